/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/resource.h>

#include <stdio.h>
#include <unistd.h>

#include "base/small_file.h"
#include "memlimit.h"
#include "procfs.h"

static uint64_t
read_limit(const char *path)
{
	char text[32];

	(void)small_file_text(path, text, sizeof(text));
	/* The file may also contain "max". */
	return text[0] >= '0' && text[0] <= '9' ? strtoull(text, NULL, 10) :
						  UINT64_MAX;
}

/* The lowest limit of a cgroup and its ancestors. */
static uint64_t
read_lowest(const char *tree, const char *group, const char *file)
{
	uint64_t least = UINT64_MAX, bytes;
	char path[1200];

	for (int n = (int)strlen(group); n >= 0; n--) {
		if (group[n] != '/' && group[n] != '\0')
			continue;
		snprintf(path, sizeof(path), "/sys/fs/cgroup%s%.*s/memory.%s",
		    tree, n, group, file);
		bytes = read_limit(path);
		least = MIN(least, bytes);
	}
	return least;
}

static uint64_t
read_cgroup_limit(void)
{
	FILE *f = procfs_open(0, "cgroup");
	uint64_t max = UINT64_MAX, high = UINT64_MAX, v1 = UINT64_MAX;
	char line[1100], group[1024];

	if (f == NULL)
		return UINT64_MAX;
	while (fgets(line, sizeof(line), f) != NULL) {
		if (sscanf(line, "0::%1023[^\n]", group) == 1) {
			max = read_lowest("", group, "max");
			high = read_lowest("", group, "high");
		} else if (sscanf(line, "%*[0-9]:memory:%1023[^\n]", group) ==
		    1)
			v1 = read_lowest("/memory", group, "limit_in_bytes");
	}
	(void)fclose(f);
	return MIN(MIN(max, high), v1);
}

static uint64_t
read_rlimit(int what)
{
	struct rlimit rl;

	return getrlimit(what, &rl) == 0 && rl.rlim_cur != RLIM_INFINITY ?
	    rl.rlim_cur :
	    UINT64_MAX;
}

struct memlimit
memlimit_get(void)
{
	struct memlimit r = { read_rlimit(RLIMIT_AS), read_rlimit(RLIMIT_DATA),
		read_cgroup_limit() };
	uint64_t machine =
	    (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
	int64_t huge_kb = procfs_number(0, "../meminfo", "Hugetlb:");

	/* Only programs that ask for huge pages can use that pool. */
	if (huge_kb > 0 && (uint64_t)huge_kb < machine / 1024)
		machine -= (uint64_t)huge_kb * 1024;
	r.resident = MIN(r.resident, machine);
	return r;
}
