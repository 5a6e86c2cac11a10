/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Health checks of the section alerts. */

#include "health_check.h"

/* The first row is this node's; clusterd-alerts adds those of the members. */
void
check_alerts(struct health *h)
{
	char next[255];
	struct row r;

	for (unsigned i = 0; row_at(h, A_ALERTS, i, &r); i++) {
		if (!is(&r, "state", "failing"))
			continue;
		(void)snprintf(next, sizeof(next),
		    h->local ?
			"on %s, repair that program, then type: alerts test" :
			"on %s: health",
		    str(&r, "node"));
		health_report(h, str(&r, "node"), num(&r, "since_us"), next,
		    "%s cannot send alerts, so its own alerts are waiting: %s%s%s",
		    str(&r, "node"), str(&r, "fault"),
		    is(&r, "output", "") ? "" : ": ", str(&r, "output"));
	}
}

void
check_accepted(struct health *h)
{
	const struct condition *c;
	struct row r;

	for (unsigned i = 0; row_at(h, A_ACCEPTED, i, &r); i++) {
		c = health_find_code(str(&r, "code"));
		if (c == NULL || c->severity != SEV_WARNING)
			health_report(h, str(&r, "code"), 0,
			    "correct alerts.accept in cluster.yaml, then type: "
			    "reload",
			    "alerts.accept has no effect on %s, because %s",
			    str(&r, "code"),
			    c == NULL ? "there is no such code" :
					"only a warning can be accepted");
	}
}
