/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include "all_mounts.h"

static bool
is_new_namespace(struct all_mounts *a, pid_t pid)
{
	struct stat st;
	char path[48];

	snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
	if (stat(path, &st) == -1)
		return false;
	for (unsigned i = 0; i < a->n; i++)
		if (a->seen[i] == st.st_ino)
			return false;
	if (a->n < NITEMS(a->seen))
		a->seen[a->n++] = st.st_ino;
	return true;
}

bool
all_mounts_next(struct all_mounts *a)
{
	if (a->pids == NULL && (a->pids = opendir("/proc")) == NULL)
		return false;
	if (a->m.pid != 0 && procfs_next_mount(&a->m))
		return true;
	while ((a->m.pid = procfs_next_pid(a->pids)) != 0)
		if (is_new_namespace(a, a->m.pid) && procfs_next_mount(&a->m))
			return true;
	closedir(a->pids);
	a->pids = NULL;
	return false;
}
