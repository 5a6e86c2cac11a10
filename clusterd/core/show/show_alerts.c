/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The queries "alerts" and "alerts-accepted". */

#include "config/conf_alerts.h"
#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "show_row.h"

#define FRESH_US UINT64_C(10000000) /* the parent reports every 2 seconds */

/*
 * No row without a recipient or a program.  A program may print a secret.  A
 * member of 0.4.0 is silent if one lower member has the state "ok", so it never
 * gets that answer.  Later versions read the field sender.
 */
void
show_alerts(struct show *s)
{
	const struct node *nd = s->nd;
	const bool fails = nd->alerts.fault[0] != '\0';
	const bool active =
	    nd->alerts.active && nd->now < nd->alerts_heard + FRESH_US;
	const char *state = fails ? "failing" : active ? "ok" : "paused";
	const struct view *v = member_view(nd->member);
	const bool mixed = v != NULL && (v->features & FEATURE_0_5) == 0;
	char output[LONG];
	const enum pending file =
	    conf_commit_pending(nd->conf_commit, nd->self);

	if (conf_find_mailer(&nd->conf->alerts) == NULL)
		return;
	(void)strlcpy(output, s->admin ? nd->alerts.output : "", LONG);
	ROW(s,
	    {
		{ "node", STR(show_name(nd, nd->self)) },
		{ "state", STR(mixed && !fails ? "paused" : state) },
		{ "since_us", NUM(ago(s, fails ? nd->alerts_since : 0)) },
		{ "fault", STR(nd->alerts.fault) },
		{ "output", STR(output) },
		{ "file",
		    STR(file == PENDING_NO	   ? "" :
			    file == PENDING_ERRORS ? "invalid" :
						     "edited") },
		{ "sender", STR(state) },
	    });
}

void
show_accepted(struct show *s)
{
	const struct conf_alerts *a = &s->nd->conf->alerts;

	for (unsigned i = 0; i < a->naccepted; i++)
		ROW(s, { { "code", STR(a->accepted[i]) } });
}
