/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Limits the work that many services give to systemd.
 *
 * runner_load.1  systemd sends each change of a unit to each running systemctl,
 *     so the cost of simultaneous tasks grows with their square.  Tasks begin
 *     in turn, a few at a time.  A slow one soon gives up its place, since it
 *     may wait for another service.  The wait counts against no timeout.
 * runner_load.2  One scan replaces most probes of steady services.  A scan
 *     judges nothing: each difference, and each error, leads to a probe.
 */

#include "runner_internal.h"

enum {
	SKIPPED_MAX = 15 /* probes in a row */
};

static bool
has_place(const struct service *s)
{
	return s->task.pid != 0 && !runner_is_due(s->load.turn_ends_at);
}

/* runner_load.1.  A paused guest, and a unit without lock, cannot wait. */
bool
load_take_turn(struct service *s)
{
	const bool is_urgent = service_is_moving(&s->report) ||
	    (s->state >= SERVICE_STOPPING && s->lock == LOCK_NONE);
	unsigned ahead = 0;

	if (s->load.ticket == 0)
		s->load.ticket = ++runner.tickets;
	s->load.queues = true;
	for (const struct service *o = runner.services;
	     o < runner.services + runner.n; o++)
		ahead += has_place(o) ||
		    (o->load.ticket != 0 && o->load.ticket < s->load.ticket);
	if (ahead >= SERVICE_TASKS_MAX && !is_urgent)
		return false;
	s->load.ticket = 0;
	s->load.turn_ends_at = runner.now + SERVICE_TURN_US;
	return true;
}

static bool
is_steady(const struct service *s)
{
	return s->state == SERVICE_RUNNING && s->steady && !s->shares &&
	    s->wish.pause == PAUSE_NONE && s->probe.obstacle[0] == '\0' &&
	    s->probe.distrust[0] == '\0' && !s->probe.exposed &&
	    s->pause.leaves_since == 0;
}

static unsigned
count_steady(void)
{
	unsigned n = 0;

	for (unsigned i = 0; i < runner.n; i++)
		n += is_steady(&runner.services[i]);
	return n;
}

uint64_t
load_get_probe_pause(const struct service *s)
{
	return is_steady(s) ?
	    PROBE_US * MIN(count_steady(), (unsigned)SKIPPED_MAX) :
	    PROBE_US;
}

static bool
relies_on_scan(const struct service *s)
{
	return s->state == SERVICE_RUNNING && !s->shares &&
	    s->task_at > s->load.probed_at + PROBE_US && s->asked_at == 0;
}

/* runner_load.2.  A scan that has no answer in its time has failed. */
void
load_advance(void)
{
	const bool ended = task_take(&runner.scan);
	const bool is_due = runner_is_due(runner.scan_at);
	const bool judges = ended || (is_due && runner.scans);
	const uint64_t same = ended ? runner.scan.result.unchanged : 0;
	bool wanted = false;

	for (unsigned i = 0; i < runner.n; i++) {
		struct service *s = &runner.services[i];

		if (!s->load.queues)
			s->load.ticket = 0;
		s->load.queues = false;
		if (!relies_on_scan(s))
			continue;
		if (!is_steady(s) || (judges && (same >> i & 1) == 0))
			s->task_at = 0;
		wanted = true;
	}
	runner.scans &= !judges;
	if (!is_due || !wanted)
		return;
	runner.scan_at = runner.now + PROBE_US;
	runner.scans = true;
	if (runner.scan.pid == 0)
		task_start(&runner.scan, TASK_SCAN, NULL);
}
