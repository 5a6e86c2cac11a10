/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs a fence agent to get its metadata. */

#include <errno.h>
#include <stdio.h>

#include "metadata.h"
#include "run_wait.h"

static struct run_what
make_request(const char *const *argv, const char *user, uint64_t timeout_us)
{
	static const char input[] = "action=metadata\n";

	return (struct run_what){ .argv = argv,
		.input = input,
		.len = sizeof(input) - 1,
		.timeout_us = timeout_us,
		.keep = METADATA_MAX,
		.apart = true,
		.group = true,
		.user = user };
}

struct run *
metadata_run(struct loop *loop, const char *path, const char *user,
    uint64_t timeout_us, void (*done)(void *, const struct run_result *),
    void *arg)
{
	const char *argv[] = { path, NULL };
	const struct run_what what = make_request(argv, user, timeout_us);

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

struct metadata *
metadata_ask(const char *path, const char *user, uint64_t timeout_us, char *why,
    size_t whysize)
{
	const char *argv[] = { path, NULL };
	const struct run_what what = make_request(argv, user, timeout_us);
	char *out = malloc(what.keep);
	struct metadata *md = NULL;
	struct run_result r;

	if (out == NULL)
		snprintf(why, whysize, "%s: %s", path, strerror(errno));
	else if (!run_and_wait(&what, &r, out) && r.code == -1)
		snprintf(why, whysize, "%s: %s", path, r.last);
	else
		md = metadata_result(&r, why, whysize);
	free(out);
	return md;
}
