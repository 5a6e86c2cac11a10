/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mount.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "base/log.h"
#include "host/fuse_abort.h"
#include "mount_attach.h"
#include "mount_claim.h"
#include "mount_sync.h"

static const char no_defcontext[] =
    "SELinux does not read file labels on FUSE; use context= to label all "
    "files";
static const char no_label[] =
    "SELinux is off, or its policy has no such label";

/* The per-mount options.  All others belong to the file system. */
static const struct {
	const char *name;
	unsigned set, clear;
} attributes[] = {
	{ "suid", 0, MOUNT_ATTR_NOSUID },
	{ "nosuid", MOUNT_ATTR_NOSUID, 0 },
	{ "dev", 0, MOUNT_ATTR_NODEV },
	{ "nodev", MOUNT_ATTR_NODEV, 0 },
	{ "exec", 0, MOUNT_ATTR_NOEXEC },
	{ "noexec", MOUNT_ATTR_NOEXEC, 0 },
	{ "symfollow", 0, MOUNT_ATTR_NOSYMFOLLOW },
	{ "nosymfollow", MOUNT_ATTR_NOSYMFOLLOW, 0 },
};

static bool
apply_attribute(const char *option, unsigned *attr)
{
	for (size_t i = 0; i < NITEMS(attributes); i++) {
		if (strcmp(attributes[i].name, option) != 0)
			continue;
		*attr = (*attr & ~attributes[i].clear) | attributes[i].set;
		return true;
	}
	return false;
}

static bool
set_option(int fs, const char *key, const char *value)
{
	return fsconfig(fs,
		   value == NULL ? FSCONFIG_SET_FLAG : FSCONFIG_SET_STRING, key,
		   value, 0) == 0;
}

static bool
set_channel(int fs, const char *source, int fuse)
{
	char fd[16];

	snprintf(fd, sizeof(fd), "%d", fuse);
	return set_option(fs, "source", source) && set_option(fs, "fd", fd) &&
	    set_option(fs, "rootmode", "40000") &&
	    set_option(fs, "user_id", "0") && set_option(fs, "group_id", "0");
}

/*
 * The source of a fuseblk mount must be an unclaimed block device, but tools
 * find the volume by that name.  So a child creates the superblock in a mount
 * namespace where an empty loop device covers the name.
 */
static bool
create_on_loop(int fs, const char *source)
{
	char link[32], name[32] = "";
	int loop, status;
	pid_t pid = fork();

	if (pid == 0) {
		loop = mount_open_loop();
		snprintf(link, sizeof(link), "/proc/self/fd/%d", loop);
		if (loop == -1 ||
		    readlink(link, name, sizeof(name) - 1) == -1 ||
		    unshare(CLONE_NEWNS) == -1 ||
		    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1 ||
		    mount(name, source, NULL, MS_BIND, NULL) == -1 ||
		    fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == -1)
			_exit(errno);
		_exit(0);
	}
	if (pid == -1 || waitpid(pid, &status, 0) == -1)
		return false;
	errno = WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
	return errno == 0;
}

/* Creates the FUSE superblock, and collects the per-mount options in *attr. */
static bool
create_superblock(int fs, const struct mount_opts *o, const char *source,
    int fuse, unsigned *attr)
{
	char list[sizeof(o->fuse)], *rest = list, *option;

	*attr = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV;
	if (o->readonly)
		*attr |= MOUNT_ATTR_RDONLY;
	/* The server keeps the access times; mount(8) repeats these flags. */
	if (o->noatime || o->strictatime)
		*attr |=
		    o->noatime ? MOUNT_ATTR_NOATIME : MOUNT_ATTR_STRICTATIME;
	if (o->nodiratime)
		*attr |= MOUNT_ATTR_NODIRATIME;
	if (!set_channel(fs, source, fuse) ||
	    !set_option(fs, "subtype", "gfs") ||
	    !set_option(fs, "max_read", "1048576") ||
	    (o->readonly && !set_option(fs, "ro", NULL)))
		return false;
	strlcpy(list, o->fuse, sizeof(list));
	while ((option = strsep(&rest, ",")) != NULL)
		if (!apply_attribute(option, attr) &&
		    !set_option(fs, option, NULL))
			return false;
	if (o->fuseblk)
		return create_on_loop(fs, source);
	return fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0;
}

static bool
set_labels(int fs, const struct mount_opts *o, char *why, size_t len)
{
	const char *invalid;

	for (size_t i = 0; i < MOUNT_LABELS; i++) {
		if (o->label[i][0] == '\0' ||
		    set_option(fs, mount_label_keys[i], o->label[i]))
			continue;
		invalid = i == MOUNT_DEFCONTEXT ? no_defcontext : no_label;
		snprintf(why, len, "option %s: %s", mount_label_keys[i],
		    errno == EINVAL ? invalid : strerror(errno));
		return false;
	}
	return true;
}

int
mount_channel(char *why, size_t len)
{
	int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);

	if (fuse == -1)
		snprintf(why, len, "/dev/fuse: %s%s", strerror(errno),
		    errno == ENOENT ? " (modprobe fuse)" : "");
	return fuse;
}

int
mount_make(const struct mount_opts *o, const char *source, int fuse, char *why,
    size_t len)
{
	unsigned attr;
	int fs, mount = -1;

	fs = fsopen(o->fuseblk ? "fuseblk" : "fuse", FSOPEN_CLOEXEC);
	if (fs != -1 && !set_labels(fs, o, why, len)) {
		close(fs);
		return -1;
	}
	if (fs != -1 && create_superblock(fs, o, source, fuse, &attr))
		mount = fsmount(fs, FSMOUNT_CLOEXEC, attr);
	if (mount == -1 && errno == EINVAL &&
	    o->label[MOUNT_DEFCONTEXT][0] != '\0')
		snprintf(why, len, "option defcontext: %s", no_defcontext);
	else if (mount == -1)
		snprintf(why, len, "cannot create a FUSE file system%s: %s",
		    o->fuseblk ? " on a loop device" : "", strerror(errno));
	if (fs != -1)
		close(fs);
	return mount;
}

int
mount_make_empty(int device, int fuse)
{
	int fs = fsopen("fuseblk", FSOPEN_CLOEXEC), mount = -1;
	char source[32];

	if (fs == -1)
		return -1;
	snprintf(source, sizeof(source), "/proc/self/fd/%d", device);
	if (set_channel(fs, source, fuse) &&
	    fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
		mount = fsmount(fs, FSMOUNT_CLOEXEC, 0);
	close(fs);
	return mount;
}

void
mount_dead(int channel, dev_t dev)
{
	struct {
		struct fuse_out_header h;
		struct fuse_notify_inval_inode_out o;
	} msg = { { .len = sizeof(msg), .error = FUSE_NOTIFY_INVAL_INODE },
		{ .ino = FUSE_ROOT_ID, .off = -1 } };

	/* Fails if the volume is already unmounted. */
	if (write(channel, &msg, sizeof(msg)) == -1)
		log_debug("invalidating the root of the mount: %s",
		    strerror(errno));
	if (channel != -1)
		fuse_abort(dev, channel);
	close(channel);
}

/*
 * Attaches the new mount beneath the dead one, then detaches the dead one.
 * Both steps use its descriptor, so a concurrent unmount cannot redirect them
 * to another mount.  It makes both steps fail, the second harmlessly.
 */
static int
replace_dead_mount(int mount, int dead)
{
	char path[64];

	if (move_mount(mount, "", dead, "",
		MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH |
		    MOVE_MOUNT_BENEATH) == -1)
		return move_mount(mount, "", dead, "",
		    MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", dead);
	(void)umount2(path, MNT_DETACH);
	return 0;
}

int
mount_attach(int mount, const struct mount_opts *o, char *why, size_t len)
{
	char path[64];
	int target, error = -1;

	target = open(o->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (target != -1) {
		snprintf(path, sizeof(path), "/proc/self/fd/%d", target);
		if (mount_dir_error(path) == ENOTCONN)
			error = replace_dead_mount(mount, target);
		else if (o->again)
			errno = ESTALE; /* unmounted meanwhile */
		else
			error = move_mount(mount, "", target, "",
			    MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
	}
	if (error == -1)
		snprintf(why, len, "mounting it on %s: %s", o->dir,
		    strerror(errno));
	if (target != -1)
		close(target);
	return error;
}
