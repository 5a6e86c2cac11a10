/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The phases of a simulated run, and their time limits:
 *
 *	FAULTS	until -T: clients work while things go wrong
 *	SETTLE	everything is healed; all nodes must form one view in time
 *	WORK	clients work undisturbed for a second
 *	DRAIN	clients ask for nothing new; every request must be answered
 *	DEATH	one node dies for good; the others must notice in time, go on
 *		and come to rest in DRAIN once more
 *
 * Some runs then reinstall a node (reinstall.c), and repeat SETTLE to DRAIN.
 */

#include "early.h"
#include "orphans.h"
#include "reinstall.h"
#include "reserve.h"

/* Added to 16 failure timeouts, the hold-down of a node lost repeatedly. */
#define SETTLE_MAX (60 * SEC)
/*
 * Added to four failure timeouts, from when all nodes are well: nodes that meet
 * again may refuse each other's proposals for a while.  Seed 458 took 5.3 s.
 * DEVICE_PAUSE is the longest backoff between attempts with the quorum device.
 */
#define SETTLE_SLACK (10 * SEC)
#define DEVICE_PAUSE (8 * SEC)
#define WORK_LEN     (1 * SEC)
#define LONG_WORK    (4 * SEC) /* where nodes can stall */
#define DETECT_SLACK (3 * SEC)
#define DRAIN_MAX    (90 * SEC) /* fence devices back off for 30 s */

static uint64_t
work_len(const struct sim *s)
{
	if (world_is(s, WORLD_OWNERS))
		return WORK_LEN / 10;
	return s->voices ? LONG_WORK : WORK_LEN;
}

/* Some nodes reach each other only through a third node. */
static bool
any_apart(const struct sim *s)
{
	unsigned a, b;

	for (a = 0; a < s->n; a++)
		for (b = 0; b < s->n; b++)
			if (s->net.apart[a][b])
				return true;
	return false;
}

/* A node with a dead path never proves clean: see member_sick.6. */
static uint64_t
get_drain_limit(const struct sim *s)
{
	return MAX(DRAIN_MAX,
	    any_apart(s) ? 8 * s->conf->failure_timeout_us : 0);
}

void
phase_pause_node(struct sim *s)
{
	bool apart = any_apart(s);
	/* No node relays the heartbeats of a beat process. */
	uint64_t most = s->voices && !apart ? s->conf->stall_timeout_us :
					      s->conf->failure_timeout_us;
	uint64_t pause = apart ? 3 * s->conf->heartbeat_us : 0;
	unsigned i;

	most -= 3 * s->conf->heartbeat_us + 10 * MS;

	for (i = 0; i < s->n; i++)
		if (s->nodes[i].paused)
			return;
	if (s->phase != PH_WORK ||
	    s->now - s->phase_since + most >= work_len(s))
		return;
	node_pause(s, (unsigned)sim_between(s, 0, s->n - 1),
	    sim_between(s, 1 * MS, most));
	/* A relayed heartbeat must arrive between two pauses. */
	heap_add(&s->heap, s->now + most + pause + sim_between(s, 1, 100 * MS),
	    SE_NAP);
}

/* The additional time for a slow quorum device with a timeout of its own. */
static uint64_t
device_slack(const struct sim *s)
{
	const struct conf *c = s->conf;

	return c->quorum.device_votes == 0 ||
		c->qdevice.timeout_us == c->failure_timeout_us ?
	    0 :
	    4 * c->qdevice.timeout_us;
}

static uint64_t
settle_slack(const struct sim *s)
{
	return SETTLE_SLACK + device_slack(s) +
	    (s->conf->quorum.device_votes > 0 ? DEVICE_PAUSE : 0);
}

/* A pause can outlast the phase of the faults by most of SETTLE_MAX. */
static uint64_t
get_settle_deadline(const struct sim *s)
{
	return MAX(s->phase_since, s->resumed_at) + SETTLE_MAX +
	    16 * s->slowest_us;
}

static void
enter_phase(struct sim *s, enum phase phase)
{
	static const char *const names[] = { "faults", "settle", "work",
		"drain", "death" };

	s->phase = phase;
	s->phase_since = s->settled_since = s->well_since = s->now;
	s->calm = phase != PH_FAULTS;
	if (s->calm)
		disk_calm(s);
	s->calm_kills = 0;
	s->work_views = s->views - s->asked_views;
	if (phase == PH_WORK)
		heap_add(&s->heap, s->now + sim_between(s, 1, 100 * MS),
		    SE_NAP);
	sim_trace(s, "phase %s", names[phase]);
}

/* All nodes are in one view, and have been for so long. */
static bool
settled(struct sim *s, uint64_t len)
{
	bool stops = kernels_restless(s) || orphans_restless(s);
	bool restless = stops, idle;
	unsigned i;

	for (i = 0; i < s->n; i++) {
		/* A write that began while things went wrong may still last. */
		idle = s->nodes[i].paused ||
		    (world_is(s, WORLD_SLOWSTORE) && s->nodes[i].busy);
		restless |=
		    idle || s->nodes[i].view.unsettled || s->nodes[i].view.poor;
		if (!node_on(s, i) || idle || s->fences > 0 ||
		    s->nodes[i].view.held > 0 || s->nodes[i].view.poor || stops)
			s->well_since = s->now;
	}
	/* A new view may follow when a paused node resumes, and after a session
	   has broken for a moment. */
	if (!chk_view_settled(s) || s->fences > 0 || restless)
		s->settled_since = s->now;
	return s->now - s->settled_since > len;
}

/* Returns false, and kills no node, if the survivors might have no quorum. */
static bool
last_death(struct sim *s)
{
	unsigned who = (unsigned)sim_between(s, 0, s->n - 1);

	/* Of three nodes, the one that connects the others must survive. */
	if (s->n == 3 && fault_keeps(s, who))
		who = (who + 1) % s->n;
	/* The time of detection can be measured without quorum. */
	if (s->measure == ME_NONE && !chk_quorum_spares(s, who))
		return false;
	/* A new device may have no record yet, and an old one lacks views. */
	if (s->conf->quorum.device_votes > 0 && disk_doubted(s))
		return false;
	s->dead = (int)who;
	enter_phase(s, PH_DEATH);
	s->hit_at = s->now;
	if (s->measure == ME_CUT)
		fault_isolate(s, (unsigned)s->dead);
	else
		node_crash(s, (unsigned)s->dead, "for good");
	s->calm_kills = 0;
	return true;
}

bool
phase_advance(struct sim *s)
{
	uint64_t in = s->now - s->phase_since;
	uint64_t detect = 2 * s->conf->failure_timeout_us;

	if (reinstall_advance(s) && s->calm) {
		s->phase_since = s->settled_since = s->well_since = s->now;
		return false;
	}
	/*
	 * A device that was started while something was wrong may still hit a
	 * node that is well again; then all must settle once more.
	 */
	if (s->calm_kills > 0 && s->phase > PH_SETTLE) {
		enter_phase(s, PH_SETTLE);
		return false;
	}
	switch (s->phase) {
	case PH_FAULTS:
		if (s->now < s->until)
			return false;
		net_heal(s);
		edit_calm(s);
		fault_apart(s);
		enter_phase(s, PH_SETTLE);
		break;
	case PH_SETTLE:
		s->calm_kills = 0;
		/* A timeout that began before the healing may still expire. */
		if (settled(s, detect) && forget_is_repaired(s)) {
			s->settle_us = MAX(s->settle_us,
			    s->settled_since > s->well_since ?
				s->settled_since - s->well_since :
				0);
			if (s->settle_us > 2 * detect + settle_slack(s))
				sim_fail(s, INV_LIVE_VIEW,
				    "one view only %llu ms after all were well",
				    (unsigned long long)(s->settle_us / MS));
			if (s->measure != ME_NONE)
				(void)last_death(s);
			else
				enter_phase(s, PH_WORK);
		} else if (s->now > get_settle_deadline(s))
			chk_live_view(s);
		break;
	case PH_WORK:
		if (in < work_len(s))
			break;
		chk_nap(s);
		enter_phase(s, PH_DRAIN);
		break;
	case PH_DRAIN:
		if (!chk_live(s, in > get_drain_limit(s)))
			break;
		if (reinstall_is_last(s))
			return true;
		if (s->dead < 0 && last_death(s))
			break;
		if (!reinstall_begin_last(s))
			return true;
		enter_phase(s, PH_SETTLE);
		break;
	case PH_DEATH:
		if (s->measure != ME_NONE && s->detect_us != 0)
			return true;
		if (early_prolongs(s))
			break;
		if (in <= detect + DETECT_SLACK + device_slack(s) &&
		    !chk_view_settled(s))
			break;
		if (!chk_view_settled(s))
			chk_live_view(s);
		enter_phase(s, PH_DRAIN);
		break;
	}
	return false;
}
