/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "output.h"

void
output_begin(struct output *o, enum provider_verdict verdict)
{
	o->verdict = verdict;
	o->members[0] = '\0';
}

void
output_member(struct output *o, const char *name)
{
	(void)strlcat(o->members, " ", sizeof(o->members));
	if (strlcat(o->members, name, sizeof(o->members)) >= sizeof(o->members))
		errx(1, "the names of the members do not fit into a report");
}

void
output_print(const struct output *o)
{
	static const char *const verdicts[] = { [VERDICT_UNDECIDED] = "-",
		[VERDICT_NO] = "no",
		[VERDICT_YES] = "yes" };
	char timeout[32] = "";

	if (o->verdict == VERDICT_NONE)
		return;
	if (o->timeout_ms != 0)
		(void)snprintf(timeout, sizeof(timeout),
		    " " PROVIDER_TIMEOUT_WORD "%u", o->timeout_ms);
	if (printf("%s%s%s\n", verdicts[o->verdict], timeout, o->members) < 0 ||
	    fflush(stdout) == EOF)
		err(1, "standard output");
}

bool
output_wait(int fd)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };
	int n = poll(&p, 1, (int)(PROVIDER_REPEAT_US / 1000));

	if (n == -1 && errno != EINTR)
		err(1, "poll");
	return n > 0;
}
