/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * owns SOCKET OWNER STEP...: a program that names an owner, 0 for none and -1
 * for its connection.  The step "SPACE:NAME:MODE" takes a lock or converts it,
 * waits, and prints the result; SPACE is a or b, and NAME is one letter.  The
 * step "/FILE" waits until that file exists.  The program exits after its last
 * step or a failed request.
 */

#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libclusterd/clusterd.h"

static struct cl *cl;
static int status;

static void
ast(void *arg, const struct cl_ast *a)
{
	status = a->status;
}

static void
done(void *arg, uint32_t slot, uint32_t generation, const struct cl_slot *slots,
    unsigned n)
{
	if (!*(bool *)arg)
		status = 0;
	*(bool *)arg = true;
}

static int
complete(int error)
{
	struct pollfd pfd = { .fd = cl_fd(cl), .events = POLLIN };

	status = error != 0 ? error : -1;
	while (cl_dispatch(cl) == 0 && status == -1)
		poll(&pfd, 1, -1);
	return status;
}

static int
request(struct cl_lockspace *ls, const char *step)
{
	static const char modes[] = "NL CR CW PR PW EX";
	static struct cl_lock *locks[2][256];
	struct cl_lock **l = &locks[step[0] == 'b'][(uint8_t)step[2]];
	const char *mode = strlen(step) == 6 ? strstr(modes, step + 4) : NULL;

	if (mode == NULL)
		errx(2, "%s: not a step", step);
	if (*l != NULL)
		return complete(cl_convert(*l, (mode - modes) / 3, 0, NULL));
	return complete(cl_lock(ls, step + 2, 1, (mode - modes) / 3, 0, ast,
	    NULL, NULL, l));
}

int
main(int argc, char **argv)
{
	static const struct cl_lockspace_ops ops = { .done = done };
	static bool joined[2];
	struct cl_lockspace *ls[2];

	if (argc < 3 || cl_open(argv[1], &cl) != 0)
		errx(2, "no cluster");
	for (int i = 0; i < 2; i++)
		if (complete(cl_lockspace_join(cl, i == 0 ? "a" : "b", 0, &ops,
			&joined[i], &ls[i])) != 0 ||
		    cl_lockspace_owner(ls[i], strtoull(argv[2], NULL, 10)) != 0)
			errx(2, "no lockspace");
	for (char **step = argv + 3; *step != NULL; step++) {
		while (**step == '/' && access(*step, F_OK) != 0)
			poll(NULL, 0, 20);
		if (**step == '/')
			continue;
		printf("%s %s\n", *step,
		    strerror(request(ls[**step == 'b'], *step)));
		fflush(stdout);
		if (status != 0)
			return 1;
	}
	return 0;
}
