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

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++)
		if (num(&r, "wanted") != 0 &&
		    (is(&r, "state", "down") || is(&r, "state", "halted") ||
			is(&r, "state", "waiting")))
			report_service(h, &r, "is down",
			    str(&r,
				is(&r, "obstacle", "") ? "why" : "obstacle"));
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

void
check_service_failover(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_SERVICES, i, &r); i++)
		if (!is(&r, "no_failover", ""))
			report_service(h, &r, "would not fail over",
			    str(&r, "no_failover"));
}
