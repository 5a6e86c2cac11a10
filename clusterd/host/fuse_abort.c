/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/sysmacros.h>

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/compat_linux.h"
#include "fuse_abort.h"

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
