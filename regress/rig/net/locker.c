/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * locker SOCKET STEP...: a client of the lock manager, for orphans_test.sh.  It
 * prints the outcome of each step: "ok" or the name of an errno.
 *
 *   open,LOCKSPACE,FLAGS[,MODE]	k keep, x exclusive, e existing; octal
 *   lock,NAME,MODE,FLAGS[,MS]		p persistent, o orphan, n no queue,
 *					s say "sent", d dispatch once after
 *					the timeout of MS
 *   convert,-,MODE,FLAGS[,MS]		of the last lock
 *   release,LOCKSPACE,FLAGS		f force
 *   purge,LOCKSPACE,PID
 *   unlock, leave
 *   options				a request that has no answer
 *   bast				waits for a blocking callback
 *   await,FILE			waits until it exists
 *   hold				prints "holds", and waits for a signal
 *
 * A persistent lock can restart the machine, so it needs a harmless lab node.
 */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libclusterd/clusterd.h"

#define PENDING (-1)

static struct cl *cl;
static struct cl_lockspace *ls;
static struct cl_lock *lock;
static int outcome;
static bool opening, blocks;

static void
ended(void *arg, int error, const char *why)
{
	outcome = error;
}

static void
joined(void *arg, uint32_t slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	if (opening)
		outcome = cl_lockspace_options(ls, CL_LS_PERSISTENT);
	opening = false;
}

static void
left(void *arg)
{
	outcome = 0;
}

static void
completed(void *arg, const struct cl_ast *ast)
{
	if (outcome != PENDING)
		errx(1, "a completion that nobody waits for");
	outcome = ast->status;
}

static void
blocking(void *arg, enum cl_mode mode)
{
	blocks = true;
}

static void
dispatch(void)
{
	struct pollfd p = { .fd = cl_fd(cl), .events = POLLIN };

	/* A refusal for lack of room also ends the connection. */
	if (poll(&p, 1, 60000) != 1 ||
	    (cl_dispatch(cl) != 0 && outcome != EUSERS))
		errx(1, "clusterd is silent or gone");
}

static unsigned
flag(const char *letters, char letter, unsigned value)
{
	return strchr(letters, letter) != NULL ? value : 0;
}

static int
open_space(char *const *f)
{
	static const struct cl_lockspace_ops ops = { .done = joined,
		.failed = ended,
		.left = left };

	opening = true;
	return cl_lockspace_open(cl, f[1], CL_LVB_LEN,
	    flag(f[2], 'k', CL_OPEN_KEEP) | flag(f[2], 'x', CL_OPEN_EXCL) |
		flag(f[2], 'e', CL_OPEN_EXISTING) |
		(f[3][0] != '\0' ? CL_OPEN_MODE : 0),
	    (unsigned)strtoul(f[3], NULL, 8), &ops, NULL, &ls);
}

static int
request(char *const *f)
{
	static const char modes[] = "NL CR CW PR PW EX";
	const char *at = strstr(modes, f[2]);
	enum cl_mode mode =
	    at == NULL ? CL_NL : (enum cl_mode)((at - modes) / 3);
	unsigned flags = flag(f[3], 'p', CL_LKF_PERSISTENT) |
	    flag(f[3], 'o', CL_LKF_ORPHAN) | flag(f[3], 'n', CL_LKF_NOQUEUE);
	int error;

	if ((flags & CL_LKF_PERSISTENT) != 0 &&
	    access("/run/harmless", F_OK) != 0)
		errx(1, "this is not a harmless node of the lab");
	if (strcmp(f[0], "convert") == 0)
		error = cl_convert(lock, mode, flags, NULL);
	else
		error = cl_lock(ls, f[1], strlen(f[1]), mode, flags, completed,
		    blocking, NULL, &lock);
	if (error == 0 && strchr(f[3], 's') != NULL)
		puts("sent");
	if (error == 0 && f[4][0] != '\0')
		error = cl_lock_timeout(lock, strtoull(f[4], NULL, 10) * 1000);
	if (error == 0 && strchr(f[3], 'd') != NULL) {
		(void)poll(NULL, 0, (int)strtol(f[4], NULL, 10) + 1);
		error = cl_dispatch(cl);
		puts("dispatched");
	}
	return error;
}

static int
begin(char *const *f)
{
	if (strcmp(f[0], "open") == 0)
		return open_space(f);
	if (strcmp(f[0], "lock") == 0 || strcmp(f[0], "convert") == 0)
		return request(f);
	if (strcmp(f[0], "unlock") == 0)
		return cl_unlock(lock, 0, NULL);
	if (strcmp(f[0], "leave") == 0)
		return cl_lockspace_leave(ls);
	if (strcmp(f[0], "release") == 0)
		return cl_lockspace_release(cl, f[1], f[2][0] == 'f', ended,
		    NULL);
	if (strcmp(f[0], "purge") == 0)
		return cl_lockspace_purge(cl, f[1],
		    (uint32_t)strtoul(f[2], NULL, 10), ended, NULL);
	if (strcmp(f[0], "options") == 0) {
		outcome = 0;
		return cl_lockspace_options(ls, CL_LS_PERSISTENT);
	}
	if (strcmp(f[0], "bast") == 0) {
		while (!blocks)
			dispatch();
		outcome = 0;
		return 0;
	}
	if (strcmp(f[0], "await") == 0) {
		while (access(f[1], F_OK) != 0)
			(void)poll(NULL, 0, 10);
		outcome = 0;
		return 0;
	}
	if (strcmp(f[0], "hold") != 0)
		errx(1, "no step %s", f[0]);
	puts("holds");
	for (;;)
		pause();
}

int
main(int argc, char **argv)
{
	char none[] = "", *f[5];
	int error;

	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc < 2 || cl_open(argv[1], &cl) != 0)
		errx(1, "no connection");
	for (int i = 2; i < argc; i++) {
		for (unsigned k = 0; k < 5; k++)
			f[k] = argv[i] == NULL ? none : strsep(&argv[i], ",");
		outcome = PENDING;
		error = begin(f);
		if (error != 0)
			outcome = error;
		while (outcome == PENDING)
			dispatch();
		printf("%s\n", outcome == 0 ? "ok" : strerrorname_np(outcome));
	}
	cl_close(cl);
	return 0;
}
