/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Applies the advice of a membership provider, whose reports may be late,
 * missing or false.  The rules apply only in views with FEATURE_PROVIDER.
 *
 *   wait  A silent member of our primary view that the report lists is not lost
 *         yet (link_await.c).  A coordinator proposes no view meanwhile, so it
 *         counts the next view with the report that dropped the peer.
 *   veto  A view that loses a node without a goodbye is not primary if the
 *         coordinator's report says no about that view.
 *   tie   A view with exactly half of the votes is primary if that report says
 *         yes, and so is each later view of the same half.
 *
 * member_provider.1  A report expires.  Without a valid one, nodes are lost and
 *     votes are counted as without a provider.
 * member_provider.2  A report never removes a peer, never ends a primary view,
 *     and is no evidence of a fence.
 * member_provider.3  A verdict is about a view only if the report lists all its
 *     members, and none of the nodes that it loses without a goodbye.
 * member_provider.4  A view that the verdict keeps from being primary is formed
 *     again when the verdict changes or expires.
 * member_provider.5  An await makes no other node time out: neither the peer in
 *     a round, nor the coordinator that waits for it.
 * member_provider.6  A half is a fork (view_forks()): it grants nothing until
 *     the nodes that it has lost are fenced, and never runs early.
 * member_provider.7  Only incarnations that are members of the base count
 *     towards a half.
 * member_provider.8  Every member of that base has entered it, or is in the
 *     half.
 * member_provider.9  No member of a half knows of an attempt after the base.
 * member_provider.10  A half has the electorate of its base, which is that of
 *     the file: every node has a vote, and no other rule decides ties.  The
 *     same holds for a new file that the half applies.
 *
 * Waiting and the veto only withhold views.  A half shares a node with every
 * majority, so the arguments of vote.c and lease.c hold between these two.
 * Only the other half can be primary beside it, if the provider says yes to
 * both.  Then both descend from one view (8, 9, 10), and consist of its
 * incarnations (7), so each must fence all of the other.  The first node
 * that is switched off ends its half for good: its next incarnation does not
 * count.
 * regress/model/tie.pml finds a wrong grant without any one of 6 to 10.
 *
 * clusterd-protocol(7), section 6.14.
 */

#include "member_internal.h"

static bool
has_provider(const struct member *m)
{
	return m->conf->provider.kind != PROVIDER_NONE;
}

static bool
has_provider_feature(const struct member *m)
{
	return m->have_view && (m->view.features & FEATURE_PROVIDER) != 0;
}

/* member_provider.1; 0: there is no report. */
static uint64_t
get_expiry(const struct member *m)
{
	if (!has_provider(m) || m->provider.report.verdict == VERDICT_NONE)
		return 0;
	return m->provider.at + PROVIDER_EXPIRY_US;
}

static bool
is_listed(const struct provider_report *r, uint16_t node)
{
	for (unsigned i = 0; i < r->n; i++)
		if (r->members[i] == node)
			return true;
	return false;
}

static bool
same_report(const struct provider_report *a, const struct provider_report *b)
{
	return a->verdict == b->verdict && a->n == b->n &&
	    memcmp(a->members, b->members, a->n * sizeof(a->members[0])) == 0;
}

void
member_provider(const struct member *m, uint64_t now,
    struct provider_info *info)
{
	info->report = &m->provider.report;
	info->valid = now < get_expiry(m);
	info->applies = has_provider_feature(m);
	info->at = m->provider.at;
	info->since = m->provider.since;
	info->awaited.n = 0;
	for (unsigned i = 0; i < m->npeers; i++)
		if (m->peers[i].awaited)
			vote_add(&info->awaited, m->peers[i].node);
}

/* The wait. */

/*
 * The session with a node that the view has lost must end: fencing takes a
 * session for proof that the machine runs.
 */
static uint64_t
listed_until(const struct member *m, const struct peer *p)
{
	if (!has_provider_feature(m) || !m->view.primary ||
	    !view_has(&m->view, p->node, p->inc) ||
	    !is_listed(&m->provider.report, p->node))
		return 0;
	return get_expiry(m);
}

static void
notify_links(struct member *m, struct bus *bus)
{
	struct note *n;
	uint64_t until;

	for (struct peer *p = m->peers; p < m->peers + m->npeers; p++) {
		until = listed_until(m, p);
		if (!p->up || until == p->listed_until)
			continue;
		n = bus_note(bus, NOTE_PEER_LISTED, NULL, 0);
		n->node = p->node;
		n->peer_listed.until = p->listed_until = until;
		n->peer_listed.timeout_ms = m->provider.report.timeout_ms;
	}
}

void
provider_take(struct member *m, const void *report, struct bus *bus)
{
	struct provider *pr = &m->provider;
	struct provider_report r;

	memcpy(&r, report, sizeof(r));
	if (pr->at == 0 || !same_report(&pr->report, &r))
		pr->since = bus->now;
	pr->report = r;
	pr->at = bus->now;
	notify_links(m, bus);
}

static bool
any_awaited(const struct member *m)
{
	for (unsigned i = 0; i < m->npeers; i++)
		if (m->peers[i].awaited && !m->peers[i].sick)
			return true;
	return false;
}

void
provider_entered(struct member *m, struct bus *bus)
{
	if (m->view.primary)
		m->provider.base_applies = has_provider_feature(m);
	notify_links(m, bus);
}

void
provider_awaited(struct member *m, struct peer *p, bool awaited)
{
	if (!any_awaited(m))
		m->provider.awaits_since = m->now;
	p->awaited = awaited && p->up;
	p->awaited_at = m->now;
}

/* Each await is bounded, but those of several peers can overlap without end. */
static uint64_t
defers_until(const struct member *m)
{
	if (!any_awaited(m))
		return 0;
	return m->provider.awaits_since + m->conf->provider.timeout_us;
}

bool
provider_defers(const struct member *m, uint64_t now)
{
	return now < defers_until(m);
}

/* member_provider.5.  After an await, lost data has to be sent again. */
bool
provider_excuses(const struct member *m, const struct peer *p, uint64_t now)
{
	const struct conf *c = m->conf;
	uint64_t grace = MAX(member_step_limit(c), c->stall_timeout_us);

	return p->up && p->awaited_at != 0 &&
	    (p->awaited || now < p->awaited_at + grace) &&
	    now < m->round.limit + c->provider.timeout_us;
}

/*
 * member_provider.5.  The coordinator may have a report and a primary view
 * while we have neither.
 */
uint64_t
provider_delay(const struct member *m)
{
	return has_provider(m) ? 2 * m->conf->provider.timeout_us : 0;
}

void
member_leased(struct member *m, bool held, uint64_t now)
{
	m->provider.unleased_since = held ? 0 : now;
}

uint64_t
provider_quorum_until(const struct member *m)
{
	uint64_t timeout = has_provider(m) ? m->conf->provider.timeout_us : 0;
	uint64_t detection = conf_loss(m->conf) - timeout;
	uint64_t until = m->now;

	if (has_provider(m) && m->provider.unleased_since != 0)
		until = m->provider.unleased_since;
	return until - MIN(until, detection);
}

/* The verdict. */

/* member_provider.3 */
static enum provider_verdict
get_verdict(const struct member *m, const struct vote_nodes *members,
    const struct vote_nodes *lost, uint64_t now)
{
	const struct provider_report *r = &m->provider.report;

	if (now >= get_expiry(m))
		return VERDICT_NONE;
	for (unsigned i = 0; i < members->n; i++)
		if (members->v[i] != VOTER_DEVICE &&
		    !is_listed(r, members->v[i]))
			return VERDICT_NONE;
	for (unsigned i = 0; i < lost->n; i++)
		if (is_listed(r, lost->v[i]))
			return VERDICT_NONE;
	return r->verdict;
}

/* The members of the base, as one answer remembers them; NULL: it does not. */
static const struct node_set *
base_members(const struct round *rd, unsigned i, const struct prim_id *base)
{
	if (i < rd->members.n)
		return prim_eq(&rd->flush[i].base, base) ?
		    &rd->flush[i].basemembers :
		    NULL;
	return rd->told && prim_eq(&rd->memory.base, base) ?
	    &rd->memory.basemembers :
	    NULL;
}

/* A goodbye counts if any member heard it.  The device's answer comes last. */
static void
find_lost(const struct round *rd, struct ballot *b)
{
	struct vote_nodes absent = { .n = 0 }, clean = { .n = 0 };
	const struct node_set *s;

	for (unsigned i = 0; i <= rd->members.n; i++) {
		s = base_members(rd, i, &b->base);
		for (unsigned k = 0; s != NULL && k < s->n; k++)
			if (!s->v[k].victim &&
			    !vote_has(&b->members, s->v[k].node))
				vote_add(s->v[k].clean ? &clean : &absent,
				    s->v[k].node);
	}
	for (unsigned i = 0; i < absent.n; i++)
		if (!vote_has(&clean, absent.v[i]))
			vote_add(&b->lost, absent.v[i]);
}

static bool
has_round_feature(const struct round *rd)
{
	for (unsigned i = 0; i < rd->members.n; i++)
		if ((rd->flush[i].features & FEATURE_PROVIDER) == 0)
			return false;
	return true;
}

/* The tie. */

/* member_provider.10 */
static bool
is_tie(const struct conf *c, const struct ballot *b)
{
	struct electorate file;

	if (b->tally.rule != VOTE_NONE ||
	    2 * b->tally.votes != b->tally.expected || !conf_provider_ties(c))
		return false;
	electorate_conf(c, &file);
	file.serial = b->elect.serial;
	return electorate_same(&file, &b->elect);
}

/* member_provider.7 */
static bool
all_in_base(const struct round *rd, const struct vote_nodes *here,
    const struct node_set *base)
{
	const struct node_inc *ni;

	for (ni = rd->members.v; ni < rd->members.v + rd->members.n; ni++)
		if (vote_has(here, ni->node) &&
		    !set_has(base, ni->node, ni->inc))
			return false;
	return true;
}

/* member_provider.8 */
static bool
is_base_in_effect(const struct member *m, const struct round *rd,
    const struct node_set *base)
{
	if (m->sync_epoch == m->prim.epoch)
		return true;
	for (const struct node_inc *ni = base->v; ni < base->v + base->n; ni++)
		if (!ni->victim && !ni->left &&
		    !set_has(&rd->members, ni->node, ni->inc))
			return false;
	return true;
}

static bool
is_half(const struct electorate *e, const struct node_set *base)
{
	const struct voter *v;
	unsigned votes = 0;

	for (unsigned i = 0; i < base->n; i++) {
		v = electorate_voter(e, base->v[i].node);
		if (v != NULL && !base->v[i].victim)
			votes += v->votes;
	}
	return 2 * votes == e->expected;
}

/* In a fork an armed watchdog is not fed, and would reset the winner. */
static void
break_tie(const struct member *m, const struct round *rd,
    const struct vote_nodes *here, bool yes, struct ballot *b)
{
	struct node_set base = { .n = 0 };

	member_base(m, &base);
	if (!prim_eq(&m->prim, &b->base) || !m->provider.base_applies ||
	    m->armed != 0 || b->waits || b->disputed || /* member_provider.9 */
	    (rd->revised != NULL && !is_tie(rd->revised, b)) ||
	    !all_in_base(rd, here, &base) || !is_base_in_effect(m, rd, &base)) {
		b->advice = ADVICE_TIE_BARRED;
	} else if (yes || is_half(&b->elect, &base)) {
		b->tally.rule = VOTE_PROVIDER;
		b->primary = true;
	} else {
		b->advice = ADVICE_TIE_OPEN;
	}
}

bool
member_may_tie(const struct member *m)
{
	unsigned votes = m->votes;

	for (unsigned i = 0; i < m->npeers; i++)
		votes += m->peers[i].up ? m->peers[i].votes : 0U;
	return conf_provider_ties(m->conf) &&
	    2 * votes == m->stored.elect.expected;
}

/* The ballot. */

void
provider_advise(const struct member *m, const struct round *rd,
    const struct vote_nodes *here, struct ballot *b)
{
	enum provider_verdict says;

	if (!has_provider(m) || !has_round_feature(rd))
		return;
	find_lost(rd, b);
	says = get_verdict(m, &b->members, &b->lost, m->now);
	if (b->primary && b->lost.n > 0 && says == VERDICT_NO) {
		b->primary = false;
		b->advice = ADVICE_VETO;
	} else if (m->force != FORCE_OVERRIDE && is_tie(m->conf, b)) {
		break_tie(m, rd, here, says == VERDICT_YES, b);
	}
}

void
provider_decided(struct member *m, const struct ballot *b)
{
	m->provider.epoch = m->round.epoch;
	m->provider.lost = b->lost;
}

/* member_provider.4.  After another coordinator, count once more. */
bool
provider_outdated(const struct member *m, uint64_t now)
{
	enum view_advice advice = m->view.advice;
	enum provider_verdict says;
	struct vote_nodes members;

	if ((advice != ADVICE_VETO && advice != ADVICE_TIE_OPEN) ||
	    m->phase != PH_STEADY || m->want_coord != m->self)
		return false;
	if (m->provider.epoch != m->view.epoch)
		return true;
	view_voters(&m->view, &members);
	says = get_verdict(m, &members, &m->provider.lost, now);
	return advice == ADVICE_VETO ? says != VERDICT_NO : says == VERDICT_YES;
}

uint64_t
provider_deadline(const struct member *m)
{
	uint64_t at = m->view.advice == ADVICE_VETO ? get_expiry(m) : 0;
	uint64_t until = defers_until(m);

	return MIN(at > m->now ? at : UINT64_MAX,
	    until > m->now ? until : UINT64_MAX);
}
