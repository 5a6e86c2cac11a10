/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#include <fcntl.h>
#include <linux/openat2.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/compat_linux.h"
#include "fuse_abort.h"
#include "procfs.h"

#ifndef RESOLVE_CACHED
#define RESOLVE_CACHED 0x20 /* Linux 5.12 */
#endif

/* The root of fusectl, which need not be mounted anywhere; or -1. */
static int
open_connections(void)
{
	int fs = fsopen("fusectl", FSOPEN_CLOEXEC), root = -1;

	if (fs != -1 && fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
		root = fsmount(fs, FSMOUNT_CLOEXEC, 0);
	if (fs != -1)
		close(fs);
	return root != -1 ?
	    root :
	    open("/sys/fs/fuse/connections", O_PATH | O_CLOEXEC);
}

void
fuse_abort(dev_t dev, int channel)
{
	struct pollfd connected = { .fd = channel };
	char name[32];
	int root, fd;

	if (dev == 0 || poll(&connected, 1, 0) != 0)
		return;
	root = open_connections();
	if (root == -1)
		return;
	/* The name is the device number in the kernel's own encoding. */
	snprintf(name, sizeof(name), "%u/abort", major(dev) << 20 | minor(dev));
	fd = openat(root, name, O_WRONLY | O_CLOEXEC);
	/* The open file keeps its connection, even if the number is reused. */
	if (fd != -1 && poll(&connected, 1, 0) == 0)
		(void)!write(fd, "1", 1);
	if (fd != -1)
		close(fd);
	close(root);
}

/* Outside /dev, only cached names are used: a mount on the way may hang. */
static int
open_source(const char *volume)
{
	struct open_how how = { .flags = O_PATH | O_CLOEXEC,
		.resolve = RESOLVE_CACHED };

	if (strncmp(volume, "/dev/", strlen("/dev/")) == 0)
		return open(volume, O_PATH | O_CLOEXEC);
	return (int)syscall(SYS_openat2, AT_FDCWD, volume, &how, sizeof(how));
}

/* A file in HOLD_DIR is named after its volume's device, or its image. */
static bool
is_named_after(const char *name, const char *volume)
{
	int fd = open_source(volume), failed;
	struct statx st;
	char own[64];

	if (fd == -1)
		return false;
	failed = statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC,
	    STATX_TYPE | STATX_INO, &st);
	close(fd);
	if (failed)
		return false;
	if (S_ISBLK(st.stx_mode))
		snprintf(own, sizeof(own), "%u:%u", st.stx_rdev_major,
		    st.stx_rdev_minor);
	else
		snprintf(own, sizeof(own), "%u:%u-%llu", st.stx_dev_major,
		    st.stx_dev_minor, (unsigned long long)st.stx_ino);
	return strcmp(own, name) == 0;
}

static bool
is_mounted_as(const char *name, dev_t dev)
{
	struct procfs_mount m = { 0 };
	bool found = false;

	while (procfs_next_mount(&m))
		found |= m.volume == VOLUME_GFS && m.dev == dev &&
		    is_named_after(name, m.source);
	return found;
}

static bool
is_same_file(void *arg, const struct procfs_file *f)
{
	const struct procfs_file *hold = arg;

	return f->dev == hold->dev && f->ino == hold->ino;
}

/* The first thread of a killed process has exited, and so has no root. */
static bool
has_killed_teller(int hold)
{
	DIR *proc = opendir("/proc");
	struct procfs_file file, root;
	bool found = false;
	char path[32];
	pid_t pid;

	if (proc == NULL)
		return false;
	(void)procfs_stat(hold, "", &file);
	while (!found && (pid = procfs_next_pid(proc)) != 0) {
		snprintf(path, sizeof(path), "/proc/%d/root", (int)pid);
		found = !procfs_stat(AT_FDCWD, path, &root) &&
		    procfs_uses(pid, USES_FDS, is_same_file, &file);
	}
	closedir(proc);
	return found;
}

/* The shared lock keeps a new mount from rewriting the file meanwhile. */
static void
abort_if_killed(int dir, const char *name)
{
	int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	char line[64] = "", *p = line;
	dev_t dev = 0;

	if (fd == -1)
		return;
	if (flock(fd, LOCK_SH | LOCK_NB) == 0)
		(void)!read(fd, line, sizeof(line) - 1);
	for (unsigned i = 0; i < 4; i++) /* state, again, pid, dev */
		dev = (dev_t)strtoull(p, &p, 10);
	if (dev != 0 && (is_mounted_as(name, dev) || has_killed_teller(fd)))
		fuse_abort(dev, -1);
	close(fd);
}

void
fuse_abort_killed(const char *holds)
{
	DIR *dir = opendir(holds);
	const struct dirent *e;

	if (dir == NULL)
		return;
	while ((e = readdir(dir)) != NULL)
		if (e->d_name[0] != '.')
			abort_if_killed(dirfd(dir), e->d_name);
	closedir(dir);
}
