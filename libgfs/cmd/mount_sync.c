/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See mount_sync.h. */

#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/loop.h>
#include <stdio.h>

#include "base/compat_linux.h"
#include "mount_attach.h"
#include "mount_sync.h"

enum {
	LOOP_TRIES = 100
};

static struct fuse_host *host;
static struct event *readable;
static int channel = -1;

int
mount_open_loop(void)
{
	struct loop_config c = { .info.lo_flags = LO_FLAGS_AUTOCLEAR };
	int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	int file = memfd_create("mount.gfs-sync", MFD_CLOEXEC), loop = -1, n;
	char path[32];

	c.fd = (unsigned)file;
	for (int i = 0; control != -1 && file != -1 && i < LOOP_TRIES; i++) {
		if ((n = ioctl(control, LOOP_CTL_GET_FREE)) == -1)
			break;
		snprintf(path, sizeof(path), "/dev/loop%d", n);
		loop = open(path, O_RDWR | O_CLOEXEC);
		if (loop != -1 && ioctl(loop, LOOP_CONFIGURE, &c) == 0)
			break;
		if (loop != -1)
			close(loop);
		loop = -1;
		/* Another program has taken the device first. */
		if (errno != EBUSY && errno != ENXIO)
			break;
	}
	if (file != -1)
		close(file);
	if (control != -1)
		close(control);
	return loop;
}

static void
send_reply(uint64_t unique, int error, bool init)
{
	struct {
		struct fuse_out_header h;
		struct fuse_init_out out;
	} msg = { { init ? sizeof(msg) : sizeof(msg.h), -error, unique },
		{ .major = FUSE_KERNEL_VERSION,
		    .minor = FUSE_KERNEL_MINOR_VERSION } };

	(void)!write(channel, &msg, msg.h.len);
}

/* The next request is read after this one, so it gets a commit of its own. */
static void
serve_request(void *arg)
{
	static char request[FUSE_MIN_READ_BUFFER];
	struct fuse_in_header in;
	ssize_t n;

	/* A sync(2) during an unmount waits for the server's exit. */
	if (host->ended)
		return;
	n = read(channel, request, sizeof(request));
	if (n == -1 && errno == ENODEV)
		return;
	memcpy(&in, request, sizeof(in));
	if (n > 0 && in.opcode == FUSE_SYNCFS)
		send_reply(in.unique, fuse_host_sync(host), false);
	else if (n > 0)
		send_reply(in.unique, in.opcode == FUSE_INIT ? 0 : ENOSYS,
		    in.opcode == FUSE_INIT);
	event_add(readable, NULL);
}

static void
start_fiber(evutil_socket_t fd, short what, void *arg)
{
	if (env_spawn(host->env, serve_request, NULL, "sync") == NULL)
		event_add(readable, NULL);
}

int
mount_catch_sync(struct fuse_host *h)
{
	int loop, error = 0;

	if (h->gets_syncfs || h->no_syncfs || h->minor < SYNCS_FUSEBLK)
		return 0;
	host = h;
	loop = mount_open_loop();
	if (loop == -1)
		return errno;
	channel = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (channel != -1)
		readable =
		    event_new(h->base, channel, EV_READ, start_fiber, NULL);
	/* The mount's descriptor stays open until the exit. */
	if (readable == NULL || mount_make_empty(loop, channel) == -1)
		error = errno;
	else
		event_add(readable, NULL);
	close(loop);
	return error;
}
