/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs a fence agent to get its metadata. */

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "metadata.h"
#include "run.h"

struct run *
metadata_run(struct loop *loop, const char *path, const char *user,
    uint64_t timeout_us, void (*done)(void *, const struct run_result *),
    void *arg)
{
	static const char input[] = "action=metadata\n";
	const char *argv[] = { path, NULL };
	struct run_what what = { .argv = argv,
		.input = input,
		.len = sizeof(input) - 1,
		.timeout_us = timeout_us,
		.keep = METADATA_MAX,
		.apart = true,
		.group = true,
		.user = user };

	return run_start(loop, &what, done, arg);
}

struct metadata *
metadata_result(const struct run_result *r, char *why, size_t whysize)
{
	if (!r->timeout && !r->signaled && r->code == 0 && !r->cut)
		return metadata_parse(r->out, r->outlen, why, whysize);
	if (r->timeout)
		snprintf(why, whysize, "its metadata action timed out");
	else if (r->cut)
		snprintf(why, whysize, "its metadata is too long");
	else
		snprintf(why, whysize, "its metadata action failed: %s %d%s%s",
		    r->signaled ? "signal" : "exit status", r->code,
		    r->last[0] != '\0' ? ": " : "", r->last);
	return NULL;
}

struct asked {
	struct loop *loop;
	struct metadata *md;
	char *why;
	size_t whysize;
};

static void
on_agent_done(void *arg, const struct run_result *r)
{
	struct asked *a = arg;

	a->md = metadata_result(r, a->why, a->whysize);
	loop_stop(a->loop);
}

struct metadata *
metadata_ask(const char *path, const char *user, uint64_t timeout_us, char *why,
    size_t whysize)
{
	struct asked a = { .loop = loop_new(), .why = why, .whysize = whysize };
	/* An agent need not read its input. */
	void (*before)(int) = signal(SIGPIPE, SIG_IGN);
	struct run *run = NULL;

	if (a.loop != NULL)
		run = metadata_run(a.loop, path, user, timeout_us,
		    on_agent_done, &a);
	if (run != NULL)
		loop_run(a.loop, NULL, NULL);
	else
		snprintf(why, whysize, "%s: %s", path, strerror(errno));
	run_free(run);
	loop_free(a.loop);
	(void)signal(SIGPIPE, before);
	return a.md;
}
