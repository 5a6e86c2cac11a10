/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A socket whose file was deleted, as by a cleanup of /run, is replaced.
 */

#include <sys/stat.h>

#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <unistd.h>

#include "listen.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "rundir.h"
#include "host/sockets.h"

#define CHECK_US UINT64_C(1000000)

struct sock {
	char path[256];
	mode_t mode;
	gid_t gid;
	uint32_t type;
	struct stat st; /* of the file at its creation */
	bool fails;	/* the failure was logged */
};

struct listeners {
	void (*opened)(void *, uint32_t, int);
	void *arg;
	struct loop_timer *check;
	struct sock sock[3];
};

static void
open_socket(struct listeners *d, struct sock *sock)
{
	int fd = sock_listen(sock->path, sock->mode, sock->gid);

	if (fd == -1) {
		if (!sock->fails)
			log_warn("%s", sock->path);
		sock->fails = true;
		return;
	}
	sock->fails = false;
	(void)stat(sock->path, &sock->st);
	d->opened(d->arg, sock->type, fd);
}

/* False also if another process has replaced the file. */
static bool
has_file(const struct sock *sock)
{
	struct stat st;

	if (stat(sock->path, &st) == -1)
		return errno != ENOENT;
	return st.st_ino == sock->st.st_ino && st.st_dev == sock->st.st_dev;
}

static void
check_sockets(void *arg)
{
	struct listeners *d = arg;
	size_t i;

	rundir_repair();
	for (i = 0; i < NITEMS(d->sock); i++)
		if (!has_file(&d->sock[i]))
			open_socket(d, &d->sock[i]);
	loop_timer_set(d->check, CHECK_US);
}

static void
name_socket(struct sock *sock, const char *rundir, const char *file,
    uint32_t type)
{
	(void)snprintf(sock->path, sizeof(sock->path), "%s/%s", rundir, file);
	sock->type = type;
}

static void
set_groups(struct listeners *d, const struct parent_setup *set)
{
	const gid_t none = (gid_t)-1;

	d->sock[0].gid = set->admin;
	d->sock[0].mode = set->admin == none ? 0600 : 0660;
	d->sock[1].gid = set->observer;
	d->sock[1].mode = set->observer == none ? 0666 : 0660;
}

void
listeners_groups(struct listeners *d, const struct parent_setup *set)
{
	const gid_t admin = d->sock[0].gid, observer = d->sock[1].gid;
	struct sock *sock;

	if (admin == set->admin && observer == set->observer)
		return;
	set_groups(d, set);
	for (sock = d->sock; sock < d->sock + NITEMS(d->sock); sock++) {
		/* Never combine the old group with the new mode. */
		if (chmod(sock->path, 0600) == -1 ||
		    chown(sock->path, (uid_t)-1, sock->gid) == -1 ||
		    chmod(sock->path, sock->mode) == -1)
			log_warn("%s", sock->path);
	}
}

struct listeners *
listeners_new(struct loop *loop, const struct parent_setup *set,
    void (*opened)(void *, uint32_t, int), void *arg)
{
	struct listeners *d = calloc(1, sizeof(*d));
	const struct group *jobs = getgrnam(JOB_GROUP);

	if (d == NULL)
		fatal("sockets for clients");
	d->opened = opened;
	d->arg = arg;
	d->check = loop_timer_new(loop, check_sockets, d);
	name_socket(&d->sock[0], set->rundir, "control.sock", M_CONTROL_FD);
	name_socket(&d->sock[1], set->rundir, "observe.sock", M_OBSERVE_FD);
	name_socket(&d->sock[2], set->rundir, JOB_SOCKET, M_JOBS_FD);
	d->sock[2].gid = jobs == NULL ? (gid_t)-1 : jobs->gr_gid;
	d->sock[2].mode = jobs == NULL ? 0600 : 0660;
	set_groups(d, set);
	return d;
}

void
listeners_free(struct listeners *d)
{
	if (d == NULL)
		return;
	loop_timer_free(d->check);
	free(d);
}

void
listeners_begin(struct listeners *d)
{
	size_t i;

	rundir_repair();
	for (i = 0; i < NITEMS(d->sock); i++)
		open_socket(d, &d->sock[i]);
	loop_timer_set(d->check, CHECK_US);
}
