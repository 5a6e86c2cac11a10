/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Replaces clusterd-kdlm in tests, without a kernel.  It is controlled through
 * files in its directory:
 *
 *   space    names a lockspace that "the kernel" uses while the file exists
 *   refused  created if mount.gfs has a volume of that name
 *   reset    receives the parent's request to reboot the machine
 *   pid      our process id
 *   late     "joined" is created in place of the record; the record is written
 *            last, when clusterd is gone and this file is removed
 *   held     while it exists, the connection to clusterd outlives us, like
 *            that of a process which is stuck in the kernel
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "ipc/kernel_spaces.h"
#include "ipc/msg.h"
#include "ipc/proto.h"
#include "libclusterd/clusterd.h"
#include "process/proc.h"

static volatile sig_atomic_t asked;
static struct msgchan parent;
static struct cl *cl;
static struct cl_lockspace *ls, *members;
static char name[64];
static bool joined, late;

static void
on_term(int sig)
{
	asked = 1;
}

static void
members_done(void *arg, uint32_t slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
}

static const struct cl_lockspace_ops members_ops = { .done = members_done };

static void
done(void *arg, uint32_t slot, uint32_t generation, const struct cl_slot *slots,
    unsigned n)
{
	char twin[sizeof(name) + sizeof(KERNEL_SPACE)];

	snprintf(twin, sizeof(twin), "%s%s", KERNEL_SPACE, name);
	if (members == NULL &&
	    cl_lockspace_join(cl, twin, 0, &members_ops, NULL, &members) != 0)
		errx(1, "join");
	if (late)
		close(open("joined", O_WRONLY | O_CREAT, 0600));
	else if (!joined && kspaces_add(name, cl_client(cl)) != 0)
		errx(1, "no room");
	joined = true;
}

static void
failed(void *arg, int error, const char *why)
{
	if (error != EPROTO)
		errx(1, "lockspace: %s", why);
	close(open("refused", O_WRONLY | O_CREAT, 0600));
}

static const struct cl_lockspace_ops ops = { .done = done, .failed = failed };

/* Joins or leaves the lockspace, as the file "space" directs. */
static void
look(void)
{
	FILE *f = fopen("space", "r");

	if (f == NULL && joined) {
		kspaces_drop(name);
		joined = false;
		(void)cl_lockspace_leave(members);
		(void)cl_lockspace_leave(ls);
	}
	if (f == NULL)
		return;
	if (ls == NULL && fscanf(f, "%63s", name) == 1 &&
	    cl_lockspace_join(cl, name, 0, &ops, NULL, &ls) != 0)
		errx(1, "join");
	fclose(f);
}

/* Answers the parent's liveness check. */
static void
answer(void)
{
	struct msg m;

	while (msg_recv(&parent, &m) == 1)
		if (m.type == M_FENCE_ASK &&
		    msg_send(&parent, M_FENCE_HERE, 0, NULL, 0, -1) == -1)
			err(1, "parent");
}

static void
hold_connection(void)
{
	if (access("held", F_OK) == -1 || fork() != 0)
		return;
	while (access("held", F_OK) == 0)
		(void)poll(NULL, 0, 20);
	_exit(0);
}

static int
bind_late(void)
{
	while (access("late", F_OK) == 0)
		(void)poll(NULL, 0, 20);
	return kspaces_add(name, cl_client(cl));
}

int
main(int argc, char **argv)
{
	const char *socket = argv[argc - 1];
	char path[512];
	ssize_t n = readlink("/proc/self/exe", path, sizeof(path) - 1);
	FILE *f;

	signal(SIGTERM, on_term);
	path[n > 0 ? n : 0] = '\0';
	*strrchr(path, '/') = '\0';
	if (cl_open(socket, &cl) != 0 || !kspaces_open(socket) ||
	    chdir(path) == -1)
		err(1, "start");
	f = fopen("pid", "w");
	if (f == NULL || fprintf(f, "%d\n", (int)getpid()) < 0 ||
	    fclose(f) != 0)
		err(1, "pid");
	hold_connection();
	late = access("late", F_OK) == 0;
	msgchan_init(&parent, PROC_FD, MSG_MAX);
	if (msg_send(&parent, M_KERNEL_READY, 0, NULL, 0,
		open("reset", O_WRONLY | O_CREAT | O_APPEND, 0600)) == -1)
		err(1, "parent");
	while (!asked || kspaces_count() > 0) {
		struct pollfd p = { .fd = cl_fd(cl), .events = POLLIN };

		asked = 0;
		look();
		answer();
		if (poll(&p, 1, 20) > 0 && cl_dispatch(cl) != 0)
			return late ? bind_late() : 1;
	}
	return late ? bind_late() : 0;
}
