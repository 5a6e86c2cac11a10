/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * O_DIRECT covers only the top device.  A loop device accepts the flag, but
 * writes its file through the page cache unless it was set up with losetup
 * --direct-io=on.  Such a device may also be beneath a partition or a device
 * mapper target.  A file counts as direct only on a local file system: an NFS
 * client keeps writing for killed processes.
 */

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <linux/magic.h>

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "mount_cached.h"

#define XFS_MAGIC 0x58465342
#define DEPTH	  8 /* of stacked devices */

static bool
local_file(int fd)
{
	struct statfs st;

	if (fstatfs(fd, &st) == -1)
		return false;
	switch ((unsigned long)st.f_type) {
	case EXT4_SUPER_MAGIC: /* also ext2, ext3 */
	case XFS_MAGIC:
	case BTRFS_SUPER_MAGIC:
	case TMPFS_MAGIC:
		return true;
	default:
		return false;
	}
}

/* The first character of a file in dir, or 0. */
static char
read_first_char(const char *dir, const char *name)
{
	char path[PATH_MAX], c = 0;
	int fd;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return 0;
	if (read(fd, &c, 1) != 1)
		c = 0;
	close(fd);
	return c;
}

static bool
is_uncached(const char *dir)
{
	char dio = read_first_char(dir, "loop/dio");

	return dio == 0 || dio == '1';
}

static bool
walk_device_stack(const char *dir, unsigned depth)
{
	char path[PATH_MAX];
	struct dirent *e;
	bool ok = true;
	DIR *d;

	/* A partition lacks these attributes; check its disk. */
	if (read_first_char(dir, "partition") != 0) {
		snprintf(path, sizeof(path), "%s/..", dir);
		return depth < DEPTH && walk_device_stack(path, depth + 1);
	}
	if (!is_uncached(dir))
		return false;
	snprintf(path, sizeof(path), "%s/slaves", dir);
	d = opendir(path);
	if (d == NULL)
		return false;
	while (ok && (e = readdir(d)) != NULL) {
		if (e->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "%s/slaves/%s", dir, e->d_name);
		ok = depth < DEPTH && walk_device_stack(path, depth + 1);
	}
	closedir(d);
	return ok;
}

static bool
is_stack_uncached(dev_t top)
{
	char dir[64];

	/*
	 * ".." is resolved after this symlink, so it leads to a partition's
	 * disk.
	 */
	snprintf(dir, sizeof(dir), "/sys/dev/block/%u:%u", major(top),
	    minor(top));
	return walk_device_stack(dir, 0);
}

bool
mount_cached(int fd)
{
	int flags = fcntl(fd, F_GETFL);
	struct stat st;

	if (flags == -1 || (flags & O_DIRECT) == 0 || fstat(fd, &st) == -1)
		return true;
	if (S_ISREG(st.st_mode))
		return !local_file(fd);
	return !is_stack_uncached(st.st_rdev);
}
