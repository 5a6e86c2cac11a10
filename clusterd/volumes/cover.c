/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "cover.h"
#include "host/procfs.h"

#define SOURCE "clusterd-cover"

enum {
	LINKS_MAX = 40 /* as the kernel */
};

struct stack {
	enum cover_top top;
	bool foreign; /* one of the mounts is not ours */
	bool autofs;
};

bool
cover_wanted(const struct conf_fs *fs)
{
	return fs->automatic || fs->driver == SIDE_KERNEL;
}

/* Removes repeated and trailing slashes. */
static void
normalize_path(const char *from, char dir[PATH_MAX])
{
	size_t n = 0;

	for (; *from != '\0' && n < PATH_MAX - 1; from++)
		if (from[0] != '/' || (from[1] != '/' && from[1] != '\0'))
			dir[n++] = *from;
	if (n == 0)
		dir[n++] = '/';
	dir[n] = '\0';
}

/*
 * open(2) with O_PATH, but EPERM at a symbolic link that root does not own: its
 * owner could point it at any folder.
 */
static int
open_path(const char *path)
{
	const int flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
	char todo[PATH_MAX], target[PATH_MAX], *rest = todo;
	int fd = open("/", flags), next, links = 0, error = 0;
	const char *name;
	struct stat st;
	ssize_t n;

	(void)strlcpy(todo, path, sizeof(todo));
	while (fd != -1 && (name = strsep(&rest, "/")) != NULL) {
		if (name[0] == '\0')
			continue;
		next = openat(fd, name, flags);
		if (next == -1)
			error = errno;
		else if ((n = readlinkat(next, "", target, PATH_MAX - 1)) > 0) {
			target[n] = '\0';
			(void)strlcat(target, "/", PATH_MAX);
			if (fstat(next, &st) == -1 || st.st_uid != 0)
				error = EPERM;
			else if (++links > LINKS_MAX ||
			    strlcat(target, rest != NULL ? rest : "",
				PATH_MAX) >= PATH_MAX)
				error = ELOOP;
			close(next);
			(void)strlcpy(todo, target, sizeof(todo));
			rest = todo;
			next = error != 0 ?
			    -1 :
			    openat(fd, todo[0] == '/' ? "/" : ".", flags);
		}
		close(fd);
		fd = next;
	}
	if (error != 0)
		errno = error;
	return fd;
}

bool
cover_untrusted(const char *mount)
{
	int fd = open_path(mount);

	if (fd == -1)
		return errno == EPERM;
	close(fd);
	return false;
}

void
cover_resolve(const char *mount, char dir[PATH_MAX])
{
	char link[64];
	ssize_t n = -1;
	int fd = open_path(mount);

	if (fd != -1) {
		snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
		n = readlink(link, dir, PATH_MAX - 1);
		close(fd);
	}
	if (n > 0)
		dir[n] = '\0';
	else
		normalize_path(mount, dir);
}

static struct stack
mounts_on(const char *dir)
{
	struct stack s = { .top = TOP_OTHER };
	struct procfs_mount m = { 0 };

	while (procfs_next_mount(&m)) {
		if (strcmp(m.dir, dir) != 0)
			continue;
		if (m.volume != 0)
			s.top = TOP_VOLUME;
		else if (s.top != TOP_VOLUME) {
			s.top = strcmp(m.source, SOURCE) == 0 ? TOP_COVER :
								TOP_OTHER;
			s.foreign |= s.top == TOP_OTHER;
			s.autofs |= strcmp(m.type, "autofs") == 0;
		}
	}
	return s;
}

enum cover_top
cover_top(const char *dir)
{
	return mounts_on(dir).top;
}

/* Opens the folder beneath all mounts, through a clone of the parent mount. */
static int
open_folder(const char *dir)
{
	const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
	const char *name = strrchr(dir, '/') + 1;
	const struct stack s = mounts_on(dir);
	char parent[PATH_MAX];
	int tree, fd;

	snprintf(parent, sizeof(parent), "%.*s", (int)(name - dir), dir);
	tree = open_path(parent);
	if (tree != -1 && (s.top != TOP_OTHER || s.foreign)) {
		fd = tree;
		tree = open_tree(fd, "",
		    AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
		close(fd);
	}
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

/* Changes the folder's flags, and returns them, or -1. */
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

/* Only an empty folder: the flag does not protect the contents. */
static bool
make_immutable(const char *dir)
{
	return !mounts_on(dir).foreign && !cover_hides(dir) &&
	    folder_flags(dir, FS_IMMUTABLE_FL, 0) != -1 && !cover_hides(dir);
}

bool
cover_outlasts_unmount(const char *dir)
{
	int flags = folder_flags(dir, 0, 0);

	if (mounts_on(dir).foreign || cover_hides(dir))
		return false;
	if (cover_top(dir) != TOP_OTHER)
		return flags != -1 && (flags & FS_IMMUTABLE_FL) != 0;
	return flags != -1 || access(dir, F_OK) == -1;
}

void
cover_make_folders(const char *mount)
{
	char path[PATH_MAX], *end = path;

	normalize_path(mount, path);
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

	/* mount(8) needs a mount point that responds. */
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

enum cover_result
cover_put(const struct conf_fs *fs, bool systemd)
{
	char dir[PATH_MAX];

	if (cover_untrusted(fs->mount)) {
		errno = EPERM;
		return COVER_FAILED;
	}
	cover_resolve(fs->mount, dir);
	if (mounts_on(dir).autofs)
		return COVER_LASTING;
	if (cover_top(dir) == TOP_OTHER) {
		cover_make_folders(fs->mount);
		cover_resolve(fs->mount, dir);
	}
	if (systemd && make_immutable(dir)) {
		cover_remove(dir, false);
		return COVER_LASTING;
	}
	if (cover_top(dir) == TOP_OTHER &&
	    mount_cover(dir, fs->driver == SIDE_KERNEL) == -1)
		return COVER_FAILED;
	return COVER_MOUNTED;
}

/* mount(2) can only mount on top, so a clone of that cover goes beneath. */
void
cover_put_beneath(const char *dir)
{
	int clone;

	if (cover_outlasts_unmount(dir) || mount_cover(dir, false) == -1)
		return;
	clone = open_tree(AT_FDCWD, dir,
	    AT_SYMLINK_NOFOLLOW | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	(void)umount2(dir, MNT_DETACH | UMOUNT_NOFOLLOW);
	if (clone == -1)
		return;
	(void)move_mount(clone, "", AT_FDCWD, dir,
	    MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_BENEATH);
	close(clone);
}

void
cover_remove(const char *dir, bool systemd)
{
	if (cover_top(dir) == TOP_COVER)
		(void)umount2(dir, MNT_DETACH | UMOUNT_NOFOLLOW);
	if (systemd)
		(void)folder_flags(dir, 0, FS_IMMUTABLE_FL);
}
