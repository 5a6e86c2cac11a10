/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that this node has the guards of a service.
 *
 * runner_guard.1  A node with a unit of the service reports "unguarded" unless
 *     systemd has loaded the guard, and the record has it for the next boot.
 * runner_guard.2  A service is new from the moment at which this node finds its
 *     units in no record, until any node has held it.  Only a new service waits
 *     while a member is unguarded, so no failover, boot or upgrade waits.
 * runner_guard.3  A new service also waits until no member reports that wait.
 *     Otherwise the last node to load its guard would be the only spare.
 *     The last report of a runner that hangs counts for a minute.
 */

#include "runner_internal.h"

/* runner_guard.1 */
void
guard_note_probe(struct service *s, const struct units_probe *p)
{
	const bool was = s->report.unguarded;

	if (p->state != UNITS_UNKNOWN)
		s->report.unguarded = p->exposed;
	else if (!s->probed)
		s->report.unguarded = true;
	if (s->report.unguarded && !was)
		runner.guard_task.result.ok = false; /* load them again */
}

/* The report of a lost node stays in the keys. */
static bool
is_held_anywhere(const struct service *s)
{
	for (unsigned i = 0; i < runner.args.conf->nnodes; i++)
		if (s->reports[i].revision == s->report.revision &&
		    s->reports[i].state >= SERVICE_STARTING &&
		    s->reports[i].state <= SERVICE_HALTED)
			return true;
	return false;
}

/* runner_guard.2 and 3 */
void
guard_advance(struct service *s, const struct service_member *members)
{
	s->guard.was_held |= is_held_anywhere(s);
	if (s->guard.is_new && s->guard.was_held) {
		(void)service_set_new(s->entry->name, false);
		s->guard.is_new = false;
	}
	s->guard.awaited = s->guard.lags = false;
	for (unsigned i = 0; s->guard.is_new && i < runner.view.nmembers; i++) {
		const struct service_report *r = &members[i].report;
		const int at =
		    conf_node_index(runner.args.conf, members[i].node);

		if (!service_has_report(&members[i]))
			continue;
		s->guard.awaited |= r->unguarded;
		s->guard.lags |= members[i].node != runner.args.self &&
		    strcmp(r->obstacle, GUARD_AWAITED) == 0 && at != -1 &&
		    runner.now - s->heard_at[at] < SERVICE_PROOF_US;
	}
}
