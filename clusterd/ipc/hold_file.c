/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <dirent.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "base/compat.h"
#include "hold_file.h"

enum {
	FRESH_S = 5
};

struct found {
	enum hold_end end;
	bool fresh;
};

static void
read_file(int dir, const char *name, pid_t worker, struct found *found)
{
	int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	unsigned long long word[5]; /* state, again, pid, dev, end */
	char line[64] = "", *p = line;
	struct stat st = { 0 };

	if (fd == -1)
		return;
	(void)!read(fd, line, sizeof(line) - 1);
	(void)fstat(fd, &st);
	close(fd);
	for (unsigned i = 0; i < NITEMS(word); i++)
		word[i] = strtoull(p, &p, 10);
	if ((pid_t)word[2] != worker || word[4] > HOLD_END_FOREIGN)
		return;
	found->end = MAX(found->end, (enum hold_end)word[4]);
	found->fresh |= llabs(time(NULL) - st.st_mtime) < FRESH_S;
}

static struct found
find_worker(pid_t worker)
{
	struct found found = { .end = HOLD_END_ASKED };
	DIR *dir = opendir(HOLD_DIR);
	const struct dirent *e;

	if (dir == NULL)
		return found;
	/* One pass can miss a file that the worker's parent renames. */
	for (unsigned pass = 0; pass < 2; pass++) {
		rewinddir(dir);
		while ((e = readdir(dir)) != NULL)
			read_file(dirfd(dir), e->d_name, worker, &found);
	}
	closedir(dir);
	return found;
}

enum hold_end
hold_end_of(pid_t worker)
{
	return find_worker(worker).end;
}

bool
hold_is_fresh(pid_t worker)
{
	return find_worker(worker).fresh;
}
