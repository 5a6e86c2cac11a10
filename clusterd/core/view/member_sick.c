/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Sick nodes: they are heard, but so badly that the other members wait for
 * them.
 *
 * A node accuses a peer in its status if all paths to that peer are poor, and a
 * path to another peer is clean (link_quality.c).  A node is sick if its
 * accusers are most of the other members, or have quorum.  The search for the
 * next view omits sick nodes, whatever their rank, and member_hold.c delays
 * their return.
 *
 * A session can break before the accusations are in, and the sick end may then
 * propose a view without the healthy end.  So a member refuses for a while to
 * omit a member that it still hears.
 *
 * These rules only choose among the views that may be proposed.  Votes, leases
 * and fences decide as they do without them.
 *
 * member_sick.1  Both rules apply only in a primary view with FEATURE_SICK.
 * member_sick.2  No node is sick unless the other members have quorum by votes.
 * member_sick.3  No node is sick if all paths are equally bad, or if only one
 *     other member is left.
 * member_sick.4  Refusals end DISPUTE_TIMEOUTS after the first proposal in a
 *     view.  Until then no coordinator omits a member for its refusals: that
 *     member may still follow a leader that it will find sick.
 * member_sick.5  A verdict follows from the current statuses, so members that
 *     hear each other well come to the same verdict.  So a node that cannot
 *     use the quorum device says that in its status, by accusing the device.
 * member_sick.6  A node with suspect links that is admitted to end its fence is
 *     on probation: it joins no lockspace, so that its next expulsion needs no
 *     fence.  Probation ends when its links are clean, when quorum needs the
 *     node, or after PROBATION_TIMEOUTS.
 * member_sick.7  No hold keeps out a node whose return ends a fence, if all
 *     members know this rule and the node knows probation.  Its probation then
 *     lasts at least for the rest of the hold, unless quorum needs the node.
 *     The exception is the hold for failed admissions (H4 of member_hold.c).
 * member_sick.8  A joiner's status may be old.  So a member that would
 *     coordinate a view with that joiner omits it too, if most others follow a
 *     proposal that has quorum without it.
 *
 * clusterd-protocol(7), section 6.15.
 */

#include "member_internal.h"

#define PROBATION_TIMEOUTS 8 /* failure timeouts */

/* Sets of nodes are masks: a bit for each peer, and then one for this node. */
static uint64_t
get_bit(unsigned i)
{
	return UINT64_C(1) << i;
}

static unsigned
count_bits(uint64_t set)
{
	unsigned n = 0;

	for (; set != 0; set &= set - 1)
		n++;
	return n;
}

static uint16_t
get_node(const struct member *m, unsigned i)
{
	return i < m->npeers ? m->peers[i].node : m->self;
}

static bool
rules_apply(const struct member *m)
{
	return m->view.primary && (m->view.features & FEATURE_SICK) != 0;
}

void
member_watch_fences(struct member *m,
    bool (*ends_fence)(const void *, uint16_t, uint64_t), const void *arg)
{
	m->ends_fence = ends_fence;
	m->ends_fence_arg = arg;
}

bool
member_has_poor_peer(const struct member *m)
{
	for (unsigned i = 0; i < m->npeers; i++) {
		if (m->peers[i].up && m->peers[i].quality == QUALITY_POOR)
			return true;
	}
	return false;
}

static bool
is_device_unusable(const struct member *m)
{
	const struct device *d = &m->device;

	return device_exists(d) && (!d->works || d->blank || d->write_failed);
}

/* A dispute must not end against a clean peer because one rating is lenient. */
static bool
backs_accuser(const struct member *m, const struct peer *accused)
{
	if (accused->quality != QUALITY_FAIR || accused->stalled ||
	    m->now < m->proposed_at + m->conf->failure_timeout_us)
		return false;
	for (const struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		if (p->up && p->disputed && p->quality == QUALITY_CLEAN &&
		    vote_has(&p->st.accused, accused->node))
			return true;
	}
	return false;
}

void
sick_list_accused(const struct member *m, struct vote_nodes *accused)
{
	const struct peer *p;
	bool clean = false, peer_accuses = false, member, poor, expelling;

	accused->n = 0;
	for (p = m->peers; p < m->peers + m->npeers; p++)
		clean |= p->up && p->quality == QUALITY_CLEAN;
	for (p = m->peers; p < m->peers + m->npeers; p++) {
		member = view_has(&m->view, p->node, p->inc);
		/* The rating of a node that is gone may be old. */
		poor = p->quality == QUALITY_POOR && (member || p->up);
		poor |= member && backs_accuser(m, p);
		/* Ratings may waver while the view changes for them. */
		expelling = p->sick && member && m->phase != PH_STEADY;
		if (expelling || (poor && clean)) /* member_sick.3 */
			vote_add(accused, p->node);
		peer_accuses |= p->up &&
		    p->st.accused.n >
			(vote_has(&p->st.accused, VOTER_DEVICE) ? 1u : 0u);
	}
	if ((accused->n > 0 || peer_accuses) && is_device_unusable(m))
		vote_add(accused, VOTER_DEVICE);
}

static bool
has_quorum(const struct member *m, uint64_t members, bool device)
{
	static const struct vote_nodes none;
	struct vote_nodes voters = { .n = 0 };
	struct tally t;

	for (unsigned i = 0; i <= m->npeers; i++) {
		if ((members & get_bit(i)) != 0)
			vote_add(&voters, get_node(m, i));
	}
	if (device)
		vote_add(&voters, VOTER_DEVICE);
	return electorate_wins(&m->view.elect, &voters, &none, &t) &&
	    t.rule != VOTE_TWO_NODE;
}

/* A lost session counts only beside an accusation: x may be dead. */
static uint64_t
find_accusers(const struct member *m, const struct vote_nodes *ours,
    uint64_t others, unsigned x)
{
	uint16_t node = get_node(m, x);
	uint64_t accusers = 0, lost = 0;
	const struct peer *p;

	if (vote_has(ours, node))
		accusers = get_bit(m->npeers);
	for (unsigned i = 0; i < m->npeers; i++) {
		p = &m->peers[i];
		/* The status of a poor peer may be old. */
		if (x < m->npeers && p->quality == QUALITY_POOR)
			continue;
		if (vote_has(&p->st.accused, node))
			accusers |= get_bit(i);
		if (x < m->npeers ? (m->hears[i] & get_bit(x)) == 0 :
				    !p->hears_us)
			lost |= get_bit(i);
	}
	if ((accusers & others) == 0)
		return 0;
	return (view_find(&m->view, node) != NULL ? accusers | lost :
						    accusers) &
	    others;
}

/* 0 if node x is not sick.  A quorum of accusers outweighs any number. */
static unsigned
weigh_accusers(const struct member *m, const struct vote_nodes *ours,
    uint64_t members, unsigned x)
{
	uint64_t others = members & ~get_bit(x);
	uint64_t accusers = find_accusers(m, ours, others, x);
	unsigned n = count_bits(accusers);

	if (n < 2) /* member_sick.3 */
		return 0;
	/* With a tie breaker or unequal votes, the accusers may be sick. */
	if (has_quorum(m, members & ~accusers, false))
		return 0;
	if (has_quorum(m, accusers, false))
		return CONF_NODES_MAX + n;
	return 2 * n > count_bits(others) ? n : 0;
}

/* The node gets one failure timeout in the view, to prove its restart. */
static bool
is_needed_for_fence(const struct member *m, const struct peer *p, uint64_t now)
{
	return p->up && m->ends_fence(m->ends_fence_arg, p->node, p->inc) &&
	    (!view_has(&m->view, p->node, p->inc) || now < m->settled_at);
}

bool
sick_excuses_hold(const struct member *m, const struct peer *p)
{
	return m->now < p->held_until && (p->features & FEATURE_0_3) != 0 &&
	    (m->view.features & FEATURE_0_4) != 0 &&
	    !view_has(&m->view, p->node, p->inc) &&
	    is_needed_for_fence(m, p, m->now);
}

/* member_sick.5 */
static bool
all_reach_device(const struct member *m, const struct vote_nodes *ours,
    uint64_t members)
{
	for (unsigned i = 0; i <= m->npeers; i++) {
		if ((members & get_bit(i)) != 0 &&
		    vote_has(i < m->npeers ? &m->peers[i].st.accused : ours,
			VOTER_DEVICE))
			return false;
	}
	return device_exists(&m->device);
}

/* Takes out the most accused node first; its own accusations then end. */
static uint64_t
find_sick(const struct member *m, uint64_t now)
{
	uint64_t members = get_bit(m->npeers), sick = 0;
	unsigned i, n, most, worst = 0;
	struct vote_nodes ours;
	const struct peer *p;

	sick_list_accused(m, &ours);
	most = ours.n;
	for (i = 0; i < m->npeers; i++) {
		p = &m->peers[i];
		if (!p->up || !p->known || p->st.leaving ||
		    !view_has(&m->view, p->node, p->inc))
			continue;
		members |= get_bit(i);
		most += p->st.accused.n;
	}
	while (most > 0) {
		most = 0;
		for (i = 0; i <= m->npeers; i++) {
			if ((sick & get_bit(i)) != 0)
				continue;
			n = weigh_accusers(m, &ours, members & ~sick, i);
			if (n == 0 ||
			    (i < m->npeers &&
				is_needed_for_fence(m, &m->peers[i], now)))
				continue;
			if (n > most ||
			    (n == most && get_node(m, i) > get_node(m, worst)))
				worst = i;
			most = MAX(most, n);
		}
		if (most > 0)
			sick |= get_bit(worst);
	}
	if (sick != 0 &&
	    !has_quorum(m, members & ~sick,
		all_reach_device(m, &ours, members & ~sick)))
		return 0; /* member_sick.2 */
	return sick;
}

static void
report_sick(uint16_t node, struct bus *bus)
{
	bus_event(bus, EVK_NODE, EVL_WARN,
	    "%s: sick, because its links to most members lose or delay too "
	    "many datagrams: it stays out of the view until they recover; "
	    "check its network",
	    bus_name(bus, node));
}

static void
expel_member(struct member *m, uint16_t node, struct bus *bus)
{
	m->cause[0] = '\0';
	member_set_cause(m, "%s has bad links to most members",
	    bus_name(bus, node));
	round_peer_lost(m, node, bus);
}

static bool
needs_probation(const struct member *m)
{
	uint64_t others = 0;
	bool clean = m->now >= m->held_until; /* member_sick.7 */

	for (unsigned i = 0; i < m->npeers; i++) {
		if (!member_shares_primary(m, m->peers[i].node,
			m->peers[i].inc))
			continue;
		others |= get_bit(i);
		clean &= m->peers[i].quality == QUALITY_CLEAN;
	}
	/* An expulsion may ask the device, even if this view has not. */
	return m->distrusted && !clean &&
	    has_quorum(m, others, device_exists(&m->device));
}

/* member_sick.6.  A node learns of its probation before its first view. */
static void
update_probation(struct member *m, struct bus *bus)
{
	uint64_t len = PROBATION_TIMEOUTS * m->conf->failure_timeout_us;

	if (m->may_work || !m->view.primary)
		return;
	if (m->probation_until == 0 && needs_probation(m)) {
		m->probation_until = MAX(bus->now + len, m->held_until);
		bus_event(bus, EVK_NODE, EVL_WARN,
		    "%s: joins no lockspace for up to %llu ms, because its "
		    "links were bad or it was lost repeatedly; check its network",
		    bus_name(bus, m->self),
		    (unsigned long long)((m->probation_until - bus->now) /
			1000));
	}
	if (bus->now < m->probation_until && needs_probation(m))
		return;
	m->probation_until = 0;
	m->may_work = true;
	bus_note(bus, NOTE_ADMITTED, NULL, 0);
}

bool
member_may_work(const struct member *m)
{
	return m->may_work;
}

void
sick_update(struct member *m, struct bus *bus)
{
	uint64_t sick = rules_apply(m) ? find_sick(m, bus->now) : 0;
	struct peer *p;
	bool was;

	update_probation(m, bus);
	for (p = m->peers; p < m->peers + m->npeers; p++, sick >>= 1) {
		was = p->sick;
		p->probation = false;
		p->sick = (sick & 1) != 0;
		if (p->sick && !p->suspect)
			report_sick(p->node, bus);
		if (p->sick || p->sick_at != 0 || p->quality == QUALITY_POOR)
			hold_sick(m, p, is_needed_for_fence(m, p, bus->now));
		p->excused = sick_excuses_hold(m, p);
		p->probation |= p->excused;
		if (!p->sick || was || !p->up)
			continue;
		if (view_has(&m->view, p->node, p->inc))
			expel_member(m, p->node, bus);
		else
			round_peer_lost(m, p->node, bus);
	}
	if (m->sick == (sick != 0))
		return;
	m->sick = sick != 0;
	m->seen.valid = false;
	if (!m->sick)
		return;
	if (m->sick_view != m->view.epoch)
		report_sick(m->self, bus);
	m->sick_view = m->view.epoch;
	expel_member(m, m->self, bus);
}

bool
sick_awaits_verdict(const struct member *m, uint64_t now)
{
	/* A wedged node has no lease, and so feeds no watchdog. */
	uint64_t limit = m->armed != 0 ?
	    member_step_limit(m->conf) :
	    DISPUTE_TIMEOUTS * m->conf->failure_timeout_us;

	return m->proposed_at != 0 && now - m->proposed_at < limit;
}

bool
sick_disputes(struct member *m, const struct node_set *proposed, uint64_t now)
{
	struct peer *p;

	if (!rules_apply(m))
		return false;
	if (m->proposed_at == 0)
		m->proposed_at = now;
	for (p = m->peers; p < m->peers + m->npeers; p++) {
		if (set_has(proposed, p->node, p->inc) ||
		    !view_has(&m->view, p->node, p->inc) ||
		    !member_is_eligible(m, p, now) || p->stalled ||
		    p->quality < QUALITY_FAIR)
			continue;
		p->disputed = true;
		return sick_awaits_verdict(m, now); /* member_sick.4 */
	}
	return false;
}

/* member_sick.8 */
void
sick_omit_joiners(struct member *m, const struct node_set *proposed,
    uint64_t now)
{
	uint64_t members = get_bit(m->npeers);
	struct peer *p;

	for (unsigned i = 0; i < m->npeers; i++) {
		p = &m->peers[i];
		if (set_has(proposed, p->node, p->inc) &&
		    view_has(&m->view, p->node, p->inc))
			members |= get_bit(i);
	}
	if (!rules_apply(m) ||
	    !has_quorum(m, members, m->view.device && !is_device_unusable(m)))
		return;
	for (p = m->peers; p < m->peers + m->npeers; p++) {
		if (!set_has(proposed, p->node, p->inc) &&
		    !view_has(&m->view, p->node, p->inc))
			p->avoid_until = MAX(p->avoid_until,
			    now + member_step_limit(m->conf));
	}
}
