/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * "timers": what this node waits for, how long, and what comes then.  Those of
 * the file first, then those that follow from them.
 *
 * clusterd-protocol(7), section 4.1.
 */

#include <stdio.h>

#include "core/node/node_internal.h"
#include "show_row.h"

static void
timer(struct show *s, const char *name, uint64_t us, const char *from,
    const char *why)
{
	ROW(s,
	    {
		{ "timer", STR(name) },
		{ "us", NUM(us) },
		{ "from", STR(from) },
		{ "why", STR(why) },
	    });
}

/* Of the profile, unless the file says something else. */
static void
given(struct show *s, const char *name, uint64_t us, uint64_t profile,
    const char *why)
{
	char from[64];

	if (us == profile)
		snprintf(from, sizeof(from), "profile %s",
		    conf_detect_name(s->nd->conf->detect));
	else
		strlcpy(from, "the file", sizeof(from));
	timer(s, name, us, from, why);
}

void
show_timers(struct show *s)
{
	const struct conf *c = s->nd->conf;
	struct conf usual = { .nnodes = 0 };
	struct provider_info p;
	uint64_t wait;

	conf_profile(&usual, c->detect);
	given(s, "heartbeat", c->heartbeat_us, usual.heartbeat_us,
	    "a heartbeat is sent to each node on each link this often");
	given(s, "failure_timeout", c->failure_timeout_us,
	    usual.failure_timeout_us,
	    "a node that is silent on all links for this long is lost; time in "
	    "which this node did not run does not count");
	given(s, "stall_timeout", c->stall_timeout_us, usual.stall_timeout_us,
	    "the others wait this long, or failure_timeout if that is longer, "
	    "for an engine that does not run while its machine answers, and "
	    "for an engine that takes no data");
	member_provider(s->nd->member, s->nd->now, &p);
	wait = conf_provider_timeout(c, p.report->timeout_ms);
	if (c->provider.kind != PROVIDER_NONE)
		timer(s, "provider_timeout", wait,
		    wait == c->provider.timeout_us ? "the file" :
						     "the provider",
		    "a silent node that the provider lists is lost after this "
		    "long");
	timer(s, "link_down", link_patience(s->nd->link),
	    "heartbeat and failure_timeout",
	    "a link on which nothing came for this long is down");
	timer(s, "lease", lease_length(c), "failure_timeout",
	    "the lease of this node, and with it quorum, expires this long "
	    "after the other members were last heard");
	timer(s, "proposal", member_step_limit(c), "failure_timeout",
	    "a node that does not answer the proposal of a view for this long "
	    "is left out of the next view");
}
