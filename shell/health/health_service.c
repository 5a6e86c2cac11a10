/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Health checks of services.  Without quorum their state is "unknown", which
 * raises only the condition of quorum.
 */

#include "health_check.h"

static void
report_service(struct health *h, const struct row *r, const char *fact,
    const char *detail)
{
	char next[64];

	(void)snprintf(next, sizeof(next), "why service %s", str(r, "service"));
	health_report(h, str(r, "service"), 0, next, "service %s %s: %s",
	    str(r, "service"), fact, detail);
}

/* The keys have no times, so a short wait looks like one that never ends. */
void
check_service_down(struct health *h)
{
	struct row r;
	char text[128];

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++) {
		if (num(&r, "wanted") == 0)
			continue;
		(void)snprintf(text, sizeof(text), "it is %s on %s",
		    str(&r, "state"), str(&r, "node"));
		if (is(&r, "state", "starting") || is(&r, "state", "stopping"))
			report_service(h, &r, "is down", text);
		else if (is(&r, "state", "down") || is(&r, "state", "halted") ||
		    is(&r, "state", "held") || is(&r, "state", "waiting") ||
		    ((is(&r, "state", "running") ||
			 is(&r, "state", "migrating")) &&
			!is(&r, "obstacle", "")))
			report_service(h, &r, "is down",
			    str(&r,
				is(&r, "obstacle", "") ? "why" : "obstacle"));
	}
}

static void
report_failures(struct health *h, bool runs)
{
	char fact[320];
	struct row r;

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++) {
		if (is(&r, "failed_on", "") ||
		    !is(&r, "state", runs ? "running" : "failed"))
			continue;
		(void)snprintf(fact, sizeof(fact),
		    "has failed on %s, and runs %s%s", str(&r, "failed_on"),
		    runs ? "on " : "nowhere", str(&r, "node"));
		report_service(h, &r, fact, str(&r, "error"));
	}
}

void
check_service_failed(struct health *h)
{
	report_failures(h, false);
}

void
check_service_failed_over(struct health *h)
{
	report_failures(h, true);
}

void
check_service_stuck(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++)
		if (is(&r, "state", "stuck"))
			health_report(h, str(&r, "service"), 0, str(&r, "why"),
			    "service %s is stuck: %s", str(&r, "service"),
			    str(&r, is(&r, "error", "") ? "node" : "error"));
}

/* Reports each service that has a text in the field. */
static void
report_field(struct health *h, const char *field, const char *fact)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++)
		if (!is(&r, field, "") && !is(&r, "state", "unknown"))
			report_service(h, &r, fact, str(&r, field));
}

void
check_service_failover(struct health *h)
{
	report_field(h, "no_failover", "would not fail over");
}

void
check_service_unready(struct health *h)
{
	report_field(h, "unready", "lacks a node");
}

void
check_service_unguarded(struct health *h)
{
	report_field(h, "unguarded_on",
	    "could start twice, because these nodes lack its guard");
}

void
check_service_unproven(struct health *h)
{
	report_field(h, "unproven", "is not supervised");
}

void
check_service_untrusted(struct health *h)
{
	report_field(h, "untrusted", "has a program that is not run");
}

void
check_service_killed(struct health *h)
{
	report_field(h, "killed_on",
	    "may have lost data, because it did not stop in time and was killed on these nodes");
}

void
check_service_held(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++)
		if (is(&r, "state", "held"))
			report_service(h, &r, "is not supervised",
			    str(&r, "why"));
}

void
check_service_outside(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++)
		if (num(&r, "outside") != 0 && !is(&r, "state", "unknown"))
			report_service(h, &r, "could run twice after a move",
			    "a unit's main process is outside its slice, so a "
			    "release cannot end that process");
}
