/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs a program in an event loop of its own; see run_wait.h. */

#include <errno.h>
#include <signal.h>

#include "run_wait.h"

struct waiter {
	struct loop *loop;
	struct run_result *result;
	char *out;
	size_t room;
};

static void
keep_result(void *arg, const struct run_result *r)
{
	struct waiter *w = arg;

	*w->result = *r;
	w->result->out = w->out;
	w->result->outlen = MIN(r->outlen, w->room);
	if (w->result->outlen > 0)
		memcpy(w->out, r->out, w->result->outlen);
	loop_stop(w->loop);
}

bool
run_and_wait(const struct run_what *what, struct run_result *r, char *out)
{
	/* A program need not read its input. */
	void (*before)(int) = signal(SIGPIPE, SIG_IGN);
	struct waiter w = { loop_new(), r, out, out == NULL ? 0 : what->keep };
	struct run *run =
	    w.loop == NULL ? NULL : run_start(w.loop, what, keep_result, &w);

	*r = (struct run_result){ .code = -1 };
	if (run != NULL)
		loop_run(w.loop, NULL, NULL);
	else
		(void)strlcpy(r->last, strerror(errno), sizeof(r->last));
	run_free(run);
	loop_free(w.loop);
	(void)signal(SIGPIPE, before);
	return !r->timeout && !r->signaled && r->code == 0;
}
