/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The child that mounts or unmounts a volume for remount.c.  It first checks
 * that the device holds the right volume, which may block on the disk.
 */

#ifndef REMOUNT_COMMAND_H
#define REMOUNT_COMMAND_H

#include "reload/setup.h"

enum remount_action {
	REMOUNT_FIRST,		/* with mount.gfs */
	REMOUNT_AGAIN,		/* the same, in place of a dead mount */
	REMOUNT_KERNEL,
	REMOUNT_UNMOUNT
};

struct remount_command {
	const struct parent_setup *set;
	enum remount_action	 action;
	const char		*program, *options, *dir;
	const struct conf_fs	*fs;	/* NULL if it was mounted by hand */
	const char		*name, *device;	/* used if fs is NULL */
};

/* For proc_fork(); fd becomes the standard error. */
void	 remount_run_command(const void *command, int fd);

#endif /* REMOUNT_COMMAND_H */
