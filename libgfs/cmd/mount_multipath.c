/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds a multipath map beneath the volume that fails requests while it has no
 * path.  Only root may ask, so the worker's parent does, and shares the result
 * with the worker.
 */

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <fcntl.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "mount_cached.h"
#include "mount_gfs.h"

/* A multipath map has one target. */
struct table {
	struct dm_ioctl io;
	struct dm_target_spec target;
	char parameters[16384];
};

static dev_t volume;
static _Atomic int *result;

static bool
read_table(const char *dir, struct table *t)
{
	char path[PATH_MAX];
	bool ok;
	int fd;

	snprintf(path, sizeof(path), "%s/dm/name", dir);
	if ((fd = open(path, O_RDONLY | O_CLOEXEC)) == -1)
		return false;
	ok = read(fd, t->io.name, sizeof(t->io.name) - 1) > 0;
	close(fd);
	t->io.name[strcspn(t->io.name, "\n")] = '\0';
	if (!ok || (fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC)) == -1)
		return false;
	ok = ioctl(fd, DM_TABLE_STATUS, t) == 0 &&
	    (t->io.flags & DM_BUFFER_FULL_FLAG) == 0;
	close(fd);
	return ok;
}

static bool
check_queueing(const char *dir, void *arg)
{
	struct table t = { .io = { .version = { DM_VERSION_MAJOR },
			       .data_size = sizeof(t) - 1,
			       .data_start = sizeof(t.io),
			       .flags = DM_STATUS_TABLE_FLAG |
				   DM_SECURE_DATA_FLAG } };
	int *found = arg;

	if (read_table(dir, &t) &&
	    strcmp(t.target.target_type, "multipath") == 0 &&
	    strstr(t.parameters, "queue_if_no_path") == NULL)
		*found = (int)minor(t.io.dev);
	/* The table of dm-crypt can hold its key. */
	explicit_bzero(&t, sizeof(t));
	return *found == -1;
}

void
multipath_check(void)
{
	int found = -1;

	if (result == NULL)
		return;
	(void)mount_stack_all(volume, check_queueing, &found);
	atomic_store(result, found);
}

void
multipath_start(int fd)
{
	struct stat st;
	void *page;

	if (result != NULL || fstat(fd, &st) == -1 || !S_ISBLK(st.st_mode))
		return;
	page = mmap(NULL, sizeof(*result), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (page == MAP_FAILED)
		return;
	result = page;
	volume = st.st_rdev;
	multipath_check();
}

int
multipath_unqueued(void)
{
	return result == NULL ? -1 : atomic_load(result);
}
