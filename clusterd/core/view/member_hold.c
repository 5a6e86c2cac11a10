/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Nodes that come and go.  Each loss costs the others a view, a fence and a
 * recovery, so one that is lost again and again is held back, each time for
 * twice as long.  A sick node (member_sick.c) is held back until some time
 * after it has recovered.  This file sets the times, and member_admit.c applies
 * them.
 *
 * When all links fail and come back, as with a switch that reboots, the first
 * majority would exclude the members whose ports forward later.  So it waits for
 * them, at least as long as for a silent member.  That majority may be one node
 * and the quorum device.
 *
 * Invariants:
 *   H1  nobody is held back who could be needed: only by members of a primary
 *       view, and only who is not in it.  When that view has lost its quorum
 *       nobody is held any more;
 *   H2  only a node without quorum waits, and once for each loss of quorum.
 *       A node that has reached the quorum device all along does not wait alone.
 *       A wait that counted on a silent device begins again when the votes are
 *       there;
 *   H3  the wait ends before a watchdog would end an engine (ipc/watchdog_rules.h), and
 *       before a node that does not wait passes the coordinator over;
 *   H4  the members order no message while they try to admit a node.  So after
 *       FAILED_JOINS failed attempts in a row, its session must outlast a hold,
 *       even if its return would end a fence.  All members must know this rule:
 *       one that held the node back alone could be replaced by that node.
 *
 * clusterd-protocol(7), section 6.3.
 */

#include "ipc/watchdog_rules.h"
#include "member_internal.h"

#define FREE_LOSSES  3 /* that cost nothing */
#define FAILED_JOINS 2 /* H4 */
#define DOUBLED_MOST 4 /* the longest hold is 16 failure timeouts, */
#define HOLD_MAX     UINT64_C(20000000) /* but no more than this, us */
#define FORGET	     64 /* failure timeouts without a loss: all is forgotten */

/* A majority waits longer than a failure timeout only within both limits. */
#define RETURN_MAX	UINT64_C(5000000) /* us */
#define RETURN_TIMEOUTS 7		  /* failure timeouts (H3) */

void
hold_lost(const struct member *m, struct peer *p, bool clean)
{
	bool again = p->lost_inc == p->inc &&
	    !(m->have_view && view_has(&m->view, p->node, p->inc));

	p->failed_joins += p->joining;
	p->joining = false;
	if (clean || m->now - p->up_at > FORGET * m->conf->failure_timeout_us)
		p->losses = p->failed_joins = 0;
	/* Who was lost, and ends when it hears so, costs nobody anything more. */
	if (!clean && !again)
		p->losses++;
	if (clean)
		p->held_until = p->join_after = 0;
	p->lost_inc = p->inc;
}

static uint64_t
get_hold_time(const struct member *m, unsigned doubled)
{
	return MIN(m->conf->failure_timeout_us << MIN(doubled, DOUBLED_MOST),
	    HOLD_MAX);
}

/*
 * A restart resets a node's ratings, so the absence of accusations proves no
 * recovery.  The delay begins when a path is clean, or all is forgotten.
 */
void
hold_sick(const struct member *m, struct peer *p, bool needed)
{
	bool member = view_has(&m->view, p->node, p->inc), was = p->suspect;
	bool recent = p->sick_at != 0 &&
	    m->now - p->sick_at < FORGET * m->conf->failure_timeout_us;

	p->suspect = p->sick ||
	    (recent && !member && !needed && p->quality != QUALITY_CLEAN);
	if (!recent)
		p->expulsions = 0;
	if (p->sick)
		p->sick_at = m->now;
	if (p->sick && member && p->expelled_inc != p->inc) {
		p->expelled_inc = p->inc;
		p->expulsions++;
	}
	if (p->suspect || was) {
		p->held_until = m->now + get_hold_time(m, p->expulsions);
		p->held_for = ADMIT_BAD_LINKS;
	}
	p->probation = needed && !member && p->quality != QUALITY_CLEAN &&
	    (recent || p->quality == QUALITY_POOR);
	/* The first expulsion costs no delay; see also member_sick.7. */
	if (was && needed && p->expulsions <= 1)
		p->held_until = 0;
}

void
hold_note_proposal(struct member *m, const struct node_set *proposed)
{
	for (struct peer *p = m->peers; p < m->peers + m->npeers; p++)
		p->joining |= m->view.primary &&
		    view_find(&m->view, p->node) == NULL &&
		    set_has(proposed, p->node, p->inc);
}

/* H4 */
static void
delay_join(const struct member *m, struct peer *p, struct bus *bus)
{
	if (p->failed_joins < FAILED_JOINS || !m->view.primary ||
	    (m->view.features & FEATURE_0_5) == 0)
		return;
	p->join_after = m->now + get_hold_time(m, p->failed_joins);
	bus_event(bus, EVK_NODE, EVL_WARN,
	    "%s: held back for %llu ms, because %u attempts in a row to admit "
	    "it have failed; check its network",
	    bus_name(bus, p->node),
	    (unsigned long long)((p->join_after - m->now) / 1000),
	    p->failed_joins);
}

/* An admission also fails if the joiner keeps its session, but does not answer. */
static void
end_joins(struct member *m, struct bus *bus)
{
	for (struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (view_find(&m->view, p->node) != NULL) {
			p->failed_joins = 0;
			p->join_after = 0;
		} else if (p->joining) {
			p->failed_joins++;
			delay_join(m, p, bus);
		}
		p->joining = false;
	}
}

void
hold_heard(struct member *m, struct peer *p, struct bus *bus)
{
	uint64_t hold;

	if (m->now - p->up_at > FORGET * m->conf->failure_timeout_us)
		p->failed_joins = 0;
	p->up_at = m->now;
	delay_join(m, p, bus);
	if (p->losses < FREE_LOSSES)
		return;
	hold = get_hold_time(m, p->losses - FREE_LOSSES);
	if (p->held_until < m->now + hold) {
		p->held_until = m->now + hold;
		p->held_for = ADMIT_FLAPS;
	}
	p->excused = sick_excuses_hold(m, p);
	if (!p->excused && admit_holds_back(admit_peer(m, p, m->now)))
		bus_event(bus, EVK_NODE, EVL_WARN,
		    "%s: held back for %llu ms, because it was lost %u times "
		    "in a row, and this view has quorum without that node",
		    bus_name(bus, p->node),
		    (unsigned long long)((p->held_until - m->now) / 1000),
		    p->losses);
}

void
hold_take_rest(struct member *m, uint32_t ms)
{
	uint64_t until = m->now + MIN(ms * UINT64_C(1000), HOLD_MAX);

	if (ms > 0 && m->probation_until == 0 && !m->may_work)
		m->held_until = MAX(m->held_until, until);
}

void
hold_entered(struct member *m, bool was_primary, struct bus *bus)
{
	if (!m->view.passing)
		end_joins(m, bus);
	if (!was_primary || m->view.primary)
		return;
	/* H3: device_yields() has noted the time before its delay. */
	if (m->yield_view != m->prim.epoch)
		m->quorum_until = provider_quorum_until(m);
	m->device_was_away = !m->device.works;
	m->return_until = 0;
}

/* Would the wanted set bring quorum back, thanks to a voter that has come? */
static bool
quorum_returns(const struct member *m, bool with_device)
{
	static const struct vote_nodes none;
	struct vote_nodes voters = { .n = 0 };
	const struct node_inc *w;
	struct tally t;
	bool came = m->device_was_away && m->device.works;

	for (w = m->want.v; w < m->want.v + m->want.n; w++) {
		came |= !view_has(&m->view, w->node, w->inc);
		vote_add(&voters, w->node);
	}
	if (with_device)
		vote_add(&voters, VOTER_DEVICE);
	return came && electorate_wins(&m->stored.elect, &voters, &none, &t);
}

/* A member of the last primary view that may still come with its state, or 0. */
static uint16_t
straggler(struct member *m)
{
	const struct member_stored *s = &m->stored;
	const struct peer *p;
	unsigned i;

	for (i = 0; i < s->n; i++) {
		p = member_peer(m, s->members[i].node);
		if (p != NULL && !s->members[i].clean &&
		    !s->members[i].victim && p->inc == s->members[i].inc &&
		    !set_has(&m->want, p->node, p->inc))
			return p->node;
	}
	return 0;
}

void
member_armed(struct member *m, uint64_t us)
{
	m->armed = us;
}

static uint64_t
return_limit(const struct member *m, uint64_t now)
{
	const struct conf *c = m->conf;
	const struct conf_device *d;
	uint64_t until = now + MIN(RETURN_MAX, c->fence_on_join_delay_us);
	uint64_t least = m->armed;
	unsigned i;

	until = MIN(until, now + RETURN_TIMEOUTS * c->failure_timeout_us);
	if (c->fence_on_join_delay_us != 0)
		until = MAX(until, now + c->failure_timeout_us);
	for (i = 0; i < m->want.n; i++) {
		d = conf_watchdog(c, m->want.v[i].node);
		if (d != NULL && (least == 0 || d->timeout_us < least))
			least = d->timeout_us;
	}
	/* The last quarter is for the view and its lease. */
	if (least != 0)
		until =
		    MIN(until, m->quorum_until + wdrule_grace(least) / 4 * 3);
	return MAX(until, now);
}

bool
hold_awaits(struct member *m, struct bus *bus)
{
	uint16_t node;
	bool sure;

	/* The round may find the device back before a poll does. */
	if (m->prim.epoch == 0 || m->view.primary || /* H2 */
	    m->force != FORCE_NONE || !quorum_returns(m, true))
		return false;
	node = straggler(m);
	if (node == 0)
		return false;
	sure = quorum_returns(m, m->device.works);
	if (sure && m->return_guessed)
		m->return_until = 0;
	if (m->return_until != 0)
		return bus->now < m->return_until;
	m->return_guessed = !sure;
	m->return_until = return_limit(m, bus->now);
	if (m->return_until == bus->now)
		return false;
	bus_event(bus, EVK_VIEW, EVL_INFO,
	    "the next view waits up to %llu ms for %s, because quorum returns "
	    "and that node was in the last view with quorum",
	    (unsigned long long)((m->return_until - bus->now) / 1000),
	    bus_name(bus, node));
	return true;
}
