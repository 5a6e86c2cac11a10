/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See tool.h. */

#include <err.h>
#include <event2/event.h>
#include <signal.h>

#include "libgfs/env/env_host.h"
#include "tool.h"

enum {
	IO_THREADS = 8
};

struct job {
	struct tool tool;
	int (*fn)(struct tool *, void *);
	void *arg;
	int result;
};

static void
job_main(void *arg)
{
	struct job *j = arg;

	j->result = j->fn(&j->tool, j->arg);
	event_base_loopbreak(j->tool.event_base);
}

int
tool_run(int (*fn)(struct tool *, void *), void *arg, int failure)
{
	struct job j = { .fn = fn, .arg = arg, .result = failure };
	struct event_base *base = event_base_new();

	/* A closed pager or the daemon's end must not cut the work short. */
	signal(SIGPIPE, SIG_IGN);
	j.tool.event_base = base;
	j.tool.env = base != NULL ? env_host_new(base, IO_THREADS) : NULL;
	if (j.tool.env == NULL ||
	    env_spawn(j.tool.env, job_main, &j, "main") == NULL)
		errx(failure, "out of memory");
	env_host_loop(j.tool.env, 0);
	env_free(j.tool.env);
	event_base_free(base);
	return j.result;
}
