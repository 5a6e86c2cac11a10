/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A thread of the mount's root process keeps a prober running (fuse_probe.c),
 * until the server closes the socket that all of its probers use in turn.  The
 * thread reads only the mount's device number, which the server sends while it
 * is still root.
 */

#include <sys/prctl.h>
#include <sys/wait.h>

#include <poll.h>
#include <unistd.h>

#include "libgfs/fuse/fuse_probe.h"
#include "mount_gfs.h"

enum {
	KILLED_PAUSE_MS = 1000,
	FAILED_PAUSE_MS = 60000 /* each failure writes to the log */
};

static const struct mount_opts *options;
static const struct passwd *user; /* a later lookup could fail */
static struct pollfd server = { .events = POLLRDHUP };

static bool
guard_prober(void *dev)
{
	(void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0); /* see run_worker() */
	probe_set_mount(options->dir, *(dev_t *)dev);
	return mount_privdrop_prober(options, user);
}

static void *
keep_prober(void *arg)
{
	uint64_t incarnation = 0;
	int status;
	dev_t dev;

	if (read(server.fd, &dev, sizeof(dev)) != sizeof(dev))
		return NULL;
	do
		status = notifier_run_process(&notifier_prober, server.fd,
		    incarnation++, guard_prober, &dev);
	while (poll(&server, 1,
		   WIFEXITED(status) ? FAILED_PAUSE_MS : KILLED_PAUSE_MS) != 1);
	return NULL;
}

void
prober_start_keeper(const struct mount_opts *o, int fd)
{
	options = o;
	user = mount_find_user(o);
	server.fd = fd;
	notifier_start_thread(keep_prober, fd);
}
