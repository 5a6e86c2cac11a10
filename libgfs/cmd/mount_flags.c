/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See mount_flags.h. */

#include <sys/mount.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <libmount/libmount.h>
#include <unistd.h>

#include "libgfs/fuse/ctl.h"
#include "mount_flags.h"

char *
mount_shown_options(const char *dir)
{
	struct libmnt_table *t =
	    mnt_new_table_from_file("/proc/self/mountinfo");
	struct libmnt_fs *fs = mnt_table_find_target(t, dir, MNT_ITER_BACKWARD);
	char *options = fs != NULL ? mnt_fs_strdup_options(fs) : NULL;

	mnt_unref_table(t);
	return options;
}

unsigned long
mount_parse_flags(const char *options)
{
	unsigned long flags = 0;

	(void)mnt_optstr_get_flags(options, &flags,
	    mnt_get_builtin_optmap(MNT_LINUX_MAP));
	return flags;
}

int
mount_commit(const char *dir)
{
	int error = 0, fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd == -1)
		return errno;
	/* An fsync(2) makes the server of an earlier version commit. */
	if (ioctl(fd, GFS_CTL_SYNC) == -1 &&
	    (errno != ENOTTY || fsync(fd) == -1))
		error = errno;
	close(fd);
	return error;
}

bool
mount_set_flags(const char *dir, unsigned long flags)
{
	int error;

	if (mount(NULL, dir, NULL, flags | MS_REMOUNT, NULL) == -1) {
		warnx("%s: %s", dir,
		    errno == EBUSY ? "files are open for writing: fuser -vm "
				     "lists the programs" :
				     strerror(errno));
		return false;
	}
	/* The commit comes second, so that no change can follow it. */
	error = (flags & MS_RDONLY) != 0 ? mount_commit(dir) : 0;
	if (error == 0 || error == EROFS)
		return true;
	warnx("%s: read-only now, but unsynced changes may be lost: %s; see "
	      "the mount's log, then unmount the volume",
	    dir, strerror(error));
	return false;
}
