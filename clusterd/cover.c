/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <mntent.h>
#include <stdio.h>
#include <unistd.h>

#include "cover.h"

#define SOURCE "clusterd-cover"

bool
cover_wanted(const struct conf_fs *fs)
{
	return fs->automatic || fs->driver == SIDE_KERNEL;
}

/* Without repeated and final slashes. */
static void
tidy(const char *from, char dir[PATH_MAX])
{
	size_t n = 0;

	for (; *from != '\0' && n < PATH_MAX - 1; from++)
		if (from[0] != '/' || (from[1] != '/' && from[1] != '\0'))
			dir[n++] = *from;
	if (n == 0)
		dir[n++] = '/';
	dir[n] = '\0';
}

void
cover_resolve(const char *mount, char dir[PATH_MAX])
{
	char link[64];
	ssize_t n = -1;
	int fd = open(mount, O_PATH | O_CLOEXEC);

	if (fd != -1) {
		snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
		n = readlink(link, dir, PATH_MAX - 1);
		close(fd);
	}
	if (n > 0)
		dir[n] = '\0';
	else
		tidy(mount, dir);
}

enum cover_top
cover_top(const char *dir)
{
	FILE *f = setmntent("/proc/self/mounts", "re");
	enum cover_top top = TOP_OTHER;
	const struct mntent *m;

	if (f == NULL)
		return top;
	while ((m = getmntent(f)) != NULL) {
		if (strcmp(m->mnt_dir, dir) != 0)
			continue;
		if (strcmp(m->mnt_type, "fuse.gfs") == 0 ||
		    strcmp(m->mnt_type, "gfs2") == 0)
			top = TOP_VOLUME;
		else if (top != TOP_VOLUME)
			top = strcmp(m->mnt_fsname, SOURCE) == 0 ? TOP_COVER :
								   TOP_OTHER;
	}
	endmntent(f);
	return top;
}

/* The folder beneath our mounts, which a copy of its parent's mount shows. */
static int
open_folder(const char *dir)
{
	const int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
	const char *name = strrchr(dir, '/') + 1;
	char parent[PATH_MAX];
	int tree, fd;

	if (cover_top(dir) == TOP_OTHER)
		return open(dir, flags);
	snprintf(parent, sizeof(parent), "%.*s", (int)(name - dir), dir);
	tree = open_tree(AT_FDCWD, parent, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	if (tree == -1)
		return -1;
	fd = openat(tree, name, flags);
	close(tree);
	return fd;
}

bool
cover_hides(const char *dir)
{
	int fd = open_folder(dir);
	DIR *d = fd == -1 ? NULL : fdopendir(fd);
	const struct dirent *e;
	bool found = false;

	if (d == NULL) {
		if (fd != -1)
			close(fd);
		return false;
	}
	while (!found && (e = readdir(d)) != NULL)
		found =
		    strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
	closedir(d);
	return found;
}

/* The flags of the folder, after these changes; or -1. */
static int
folder_flags(const char *dir, int set, int clear)
{
	int fd = open_folder(dir), was = 0, flags = -1;

	if (fd == -1)
		return -1;
	if (ioctl(fd, FS_IOC_GETFLAGS, &was) == 0) {
		flags = (was | set) & ~clear;
		if (flags != was && ioctl(fd, FS_IOC_SETFLAGS, &flags) == -1)
			flags = -1;
	}
	close(fd);
	return flags;
}

/* The flag would not protect the files and folders inside. */
static bool
make_immutable(const char *dir)
{
	return !cover_hides(dir) &&
	    folder_flags(dir, FS_IMMUTABLE_FL, 0) != -1 && !cover_hides(dir);
}

bool
cover_outlasts_unmount(const char *dir)
{
	int flags = folder_flags(dir, 0, 0);

	if (cover_hides(dir))
		return false;
	if (cover_top(dir) != TOP_OTHER)
		return flags != -1 && (flags & FS_IMMUTABLE_FL) != 0;
	return flags != -1 || access(dir, F_OK) == -1;
}

static void
make_folders(const char *mount)
{
	char path[PATH_MAX], *end = path;

	tidy(mount, path);
	while ((end = strchr(end + 1, '/')) != NULL) {
		*end = '\0';
		(void)mkdir(path, 0755);
		*end = '/';
	}
	(void)mkdir(path, 0755);
}

static int
mount_cover(const char *dir, bool kernel)
{
	const unsigned long flags = MS_RDONLY | MS_NOSUID | MS_NODEV;
	char options[128];
	int fuse, rc, saved;

	/* mount(8) needs a folder that answers. */
	if (kernel)
		return mount(SOURCE, dir, "tmpfs", flags, "mode=0");
	fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	if (fuse == -1)
		return -1;
	snprintf(options, sizeof(options),
	    "fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fuse);
	rc = mount(SOURCE, dir, "fuse.cover", flags, options);
	saved = errno;
	close(fuse);
	errno = saved;
	return rc;
}

int
cover_put(const struct conf_fs *fs, bool systemd)
{
	char dir[PATH_MAX];

	cover_resolve(fs->mount, dir);
	if (cover_top(dir) == TOP_OTHER) {
		make_folders(fs->mount);
		cover_resolve(fs->mount, dir);
	}
	if (systemd && make_immutable(dir)) {
		cover_remove(dir, false);
		return 0;
	}
	if (cover_top(dir) != TOP_OTHER)
		return 0;
	return mount_cover(dir, fs->driver == SIDE_KERNEL);
}

void
cover_remove(const char *dir, bool systemd)
{
	if (cover_top(dir) == TOP_COVER)
		(void)umount2(dir, MNT_DETACH | UMOUNT_NOFOLLOW);
	if (systemd)
		(void)folder_flags(dir, 0, FS_IMMUTABLE_FL);
}
