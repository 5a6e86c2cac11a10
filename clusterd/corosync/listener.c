/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Any user can connect to an abstract socket.
 *
 * listener.1  No byte of a refused client is read, and no memory is shared
 *             with it.
 * listener.2  At most REFUSED_MAX refused connections are open.
 * listener.3  Refusals take a bounded share of the time and of the log.
 */

#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "channel.h"
#include "host/sockets.h"
#include "gateway.h"
#include "process/closer.h"
#include "service.h"

#define PAUSE_US 10000 /* after REFUSED_MAX refusals, or a failed accept */
#define FORCED	 "/etc/libqb/force-filesystem-sockets"

enum {
	ACCEPT_BATCH = 4, /* a client costs about a millisecond */
	REFUSED_MAX = 16
};

struct listener {
	int fd;
	struct loop_io *io;
};

/* A client reads the refusal only if it was able to send its request. */
struct refused {
	int fd, error;
	struct loop_io *io; /* NULL: the slot is free */
};

static struct {
	struct loop *loop;
	struct loop_timer *resume;
	struct listener sockets[NSERVICES];
	struct refused refused[REFUSED_MAX];
	unsigned next; /* in refused */
} me;

static void
watch_sockets(unsigned want)
{
	for (unsigned i = 0; i < NSERVICES; i++)
		loop_io_want(me.sockets[i].io, want);
}

static void
resume_accepting(void *arg)
{
	watch_sockets(LOOP_READ);
}

static void
pause_accepting(void)
{
	watch_sockets(0);
	loop_timer_set(me.resume, PAUSE_US);
}

static void
send_refusal(void *arg, unsigned what)
{
	struct refused *r = arg;

	channel_refuse(r->fd, r->error);
	loop_io_free(r->io);
	r->io = NULL;
	closer_close(r->fd);
}

static void
refuse_client(int fd, int error)
{
	struct refused *r = &me.refused[me.next];

	if (r->io != NULL)
		send_refusal(r, 0);
	r->fd = fd;
	r->error = error;
	r->io = loop_io_new(me.loop, fd, LOOP_READ, send_refusal, r);
	me.next = (me.next + 1) % REFUSED_MAX;
	if (me.next == 0)
		pause_accepting();
}

static void
accept_clients(void *arg, unsigned what)
{
	const struct listener *l = arg;
	enum service service = (enum service)(l - me.sockets);
	struct ucred cred;
	socklen_t len = sizeof(cred);
	int fd, error;

	for (unsigned i = 0; i < ACCEPT_BATCH; i++) {
		fd = accept4(l->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		if (fd == -1) {
			if (errno != EAGAIN)
				pause_accepting();
			return;
		}
		if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == -1)
			error = EACCES;
		else
			error = service_admit(&cred);
		if (error == 0)
			channel_open(fd, service, &cred);
		else
			refuse_client(fd, error);
	}
}

bool
listener_open(void)
{
	for (unsigned i = 0; i < NSERVICES; i++) {
		/* libqb's names include the trailing NULs. */
		struct sockaddr_un sun = { .sun_family = AF_UNIX };
		const char *name = service_name(i);
		int fd = socket(AF_UNIX,
		    SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

		if (fd == -1)
			fatal("gateway: socket");
		me.sockets[i].fd = fd;
		(void)sock_refuse_fds(fd);
		memcpy(sun.sun_path + 1, name, strlen(name));
		if (bind(fd, (struct sockaddr *)&sun, sizeof(sun)) == 0 &&
		    listen(fd, SOMAXCONN) == 0)
			continue;
		if (errno != EADDRINUSE)
			fatal("gateway: cannot listen on @%s", name);
		log_warnx("gateway: socket @%s is in use, probably by "
			  "corosync: stop and disable corosync; \"ss -xlp\" "
			  "shows the process",
		    name);
		return false;
	}
	if (access(FORCED, F_OK) == 0)
		log_warnx("gateway: clients will not find the sockets, because "
			  "%s exists: remove that file",
		    FORCED);
	return true;
}

void
listener_start(struct loop *loop)
{
	me.loop = loop;
	me.resume = loop_timer_new(loop, resume_accepting, NULL);
	for (unsigned i = 0; i < NSERVICES; i++)
		me.sockets[i].io = loop_io_new(loop, me.sockets[i].fd,
		    LOOP_READ, accept_clients, &me.sockets[i]);
}
