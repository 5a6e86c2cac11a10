/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Accepts local clients, and derives their rights from their credentials. */

#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "control_internal.h"
#include "ipc/ipc.h"
#include "ipc/proto.h"

enum {
	ACCEPT_BATCH = 16
};

#define ACCEPT_PAUSE_US 1000000 /* after running out of descriptors */

size_t
control_peer_groups(int fd, const struct ucred *cred,
    uint32_t gids[GROUPS_MAX + 1])
{
	socklen_t len = GROUPS_MAX * sizeof(gids[0]);

	gids[0] = cred->gid;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, gids + 1, &len) == -1)
		return 1;
	return 1 + len / sizeof(gids[0]);
}

static bool
in_group(int fd, const struct ucred *cred, uint32_t gid)
{
	uint32_t gids[GROUPS_MAX + 1];

	if (gid == UINT32_MAX)
		return false;
	for (size_t i = control_peer_groups(fd, cred, gids); i > 0; i--)
		if (gids[i - 1] == gid)
			return true;
	return false;
}

unsigned
control_rights(const struct control *c, const struct listener *l, int fd,
    const struct ucred *cred)
{
	if (l->kind == SOCKET_OBSERVE)
		return RIGHT_OBSERVE;
	if (l->kind == SOCKET_JOBS)
		return RIGHT_OBSERVE | RIGHT_JOBS;
	if (cred->uid == 0)
		return RIGHT_OBSERVE | RIGHT_USE | RIGHT_ADMIN | RIGHT_ROOT;
	if (in_group(fd, cred, c->admin))
		return RIGHT_OBSERVE | RIGHT_USE | RIGHT_ADMIN;
	return RIGHT_OBSERVE | RIGHT_USE;
}

/* Without a free descriptor the backlog would wake the loop continuously. */
static void
accept_pause(struct control *c)
{
	unsigned i;

	if (control_may_log(c))
		log_warn("control: cannot accept clients, retrying");
	for (i = 0; i < c->nlisteners; i++)
		loop_io_want(c->listeners[i].io, 0);
	loop_timer_set(c->again, ACCEPT_PAUSE_US);
}

void
control_accept_again(void *arg)
{
	struct control *c = arg;
	unsigned i;

	for (i = 0; i < c->nlisteners; i++)
		loop_io_want(c->listeners[i].io, LOOP_READ);
}

static void
accept_some(struct listener *l, int most)
{
	int fd, i;

	for (i = 0; i < most; i++) {
		fd = accept4(l->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		if (fd == -1) {
			if (errno == EMFILE || errno == ENFILE ||
			    errno == ENOBUFS || errno == ENOMEM)
				accept_pause(l->control);
			return;
		}
		control_client_new(l, fd);
	}
}

static void
accept_ready(void *arg, unsigned what)
{
	accept_some(arg, ACCEPT_BATCH);
}

void
control_listen(struct control *c, int fd, enum socket_kind kind)
{
	struct listener *l = c->listeners;

	while (l < &c->listeners[c->nlisteners] && l->kind != kind)
		l++;
	ASSERT(l < &c->listeners[NITEMS(c->listeners)]);
	if (l == &c->listeners[c->nlisteners])
		c->nlisteners++;
	else {
		/* The parent has replaced a deleted socket. */
		loop_io_free(l->io);
		close(l->fd);
	}
	l->control = c;
	l->fd = fd;
	l->kind = kind;
	l->io = loop_io_new(c->loop, fd, LOOP_READ, accept_ready, l);
}

static bool
is_member(const struct client *cl, uint32_t gid)
{
	struct ucred cred;
	socklen_t len = sizeof(cred);
	int fd = ipc_fd(cl->ipc);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == 0 &&
	    (cred.uid == 0 || in_group(fd, &cred, gid));
}

/* K8 of control.c */
void
control_groups(struct control *c, uint32_t admin, uint32_t observer)
{
	bool fewer = observer != c->observer && observer != UINT32_MAX;
	struct client *cl;

	/* Waiting connections came in under the socket's old group. */
	for (unsigned i = 0; i < c->nlisteners; i++)
		accept_some(&c->listeners[i], SOMAXCONN);
	c->admin = admin;
	c->observer = observer;
	RB_FOREACH(cl, client_tree, &c->clients) {
		if ((cl->rights & RIGHT_ADMIN) != 0 && !is_member(cl, admin))
			control_drop(c, cl->id,
			    "a reload has changed control.admin_group, "
			    "and this user is not in it");
		else if (cl->rights == RIGHT_OBSERVE && fewer &&
		    !is_member(cl, observer))
			control_drop(c, cl->id,
			    "a reload has changed control.observer_group, "
			    "and this user is not in it");
	}
	control_reap(c);
}
