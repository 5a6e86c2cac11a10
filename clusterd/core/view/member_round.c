/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The coordinator's side of a view change: one round.
 *
 *   NONE  -start->              FLUSH  PROPOSE to all we want
 *   FLUSH -FLUSH from all->     READY  decide, INSTALL to all
 *   READY -READY from all->     NONE   COMMIT to all
 *   FLUSH, READY -NACK, a member lost, time is up-> NONE, and a later try
 *
 * What is decided depends on the answers only:
 *   - the state comes from the newest primary view that an answer names; who
 *     has no part in it joins fresh;
 *   - the cut is the last position of that view's order that anybody holds,
 *     be it one who has no part in it;
 *   - the view is primary if the votes are there (member_vote.c), and
 *     wait_for_all is over once any member has been in a primary view.
 *
 * clusterd-protocol(7), sections 6.4 to 6.6.
 */

#include <stdio.h>

#include "ipc/watchdog_rules.h"
#include "member_internal.h"

/* Positions of a cluster that starts from nothing, by its first epoch. */
#define SCRATCH_SHIFT 32

#define REFUSALS 12 /* in a row, until we go on without that node */
/* Most refusals come from a node that is one message behind. */
#define QUICK_TRIES 2
#define QUICK_US    UINT64_C(10000)

uint64_t
member_step_limit(const struct conf *conf)
{
	return 2 * conf->failure_timeout_us;
}

static uint64_t
step_limit(const struct member *m)
{
	return member_step_limit(m->conf);
}

/*
 * The members renew no lease during a round, and so feed no watchdog.  Both steps
 * of a joiner, and then a round without it, must end before their engines are killed.
 */
static uint64_t
get_join_limit(const struct member *m)
{
	return wdrule_grace(m->armed) / 3;
}

/* Does the round admit a node to members that have quorum without it? */
static bool
has_spare_joiner(const struct member *m)
{
	static const struct vote_nodes none;
	const struct node_set *s = &m->round.members;
	struct vote_nodes voters = { .n = 0 };
	struct tally t;

	for (unsigned i = 0; i < s->n; i++) {
		if (view_has(&m->view, s->v[i].node, s->v[i].inc))
			vote_add(&voters, s->v[i].node);
	}
	if (!m->view.primary || voters.n == s->n)
		return false;
	if (m->view.device)
		vote_add(&voters, VOTER_DEVICE);
	return electorate_wins(&m->view.elect, &voters, &none, &t);
}

/*
 * Whose engine is stalled while its machine answers has as long in a view change
 * as outside of one; it would be fenced for a pause of a second.
 */
static void
step_begins(struct member *m, uint64_t now)
{
	m->round.deadline = now + step_limit(m);
	m->round.limit = now + MAX(step_limit(m), m->conf->stall_timeout_us);
	m->round.join_until = m->armed != 0 && has_spare_joiner(m) ?
	    now + get_join_limit(m) :
	    UINT64_MAX;
}

void
round_asks(struct member *m, uint64_t now)
{
	if (m->round.state != ROUND_NONE)
		step_begins(m, now);
}

static void
clear_round(struct round *rd)
{
	unsigned i;

	for (i = 0; i < CONF_NODES_MAX; i++) {
		free(rd->blobs[i]);
		rd->blobs[i] = NULL;
		rd->answered[i] = false;
	}
	rd->told = rd->records = false;
	rd->device_until = UINT64_MAX;
	rd->state = ROUND_NONE;
}

void
round_abort(struct member *m, uint64_t retry_after, struct bus *bus)
{
	if (m->round.state == ROUND_NONE)
		return;
	clear_round(&m->round);
	m->round.attempt++;
	m->retry_at = bus->now + retry_after;
	if (retry_after > 0)
		m->retry_at += rng_below(bus->rng, retry_after);
	m->act_at = UINT64_MAX;
}

static void
to_all(const struct round *rd, const struct wbuf *w, struct bus *bus)
{
	unsigned i;

	ASSERT(!w->err);
	for (i = 0; i < rd->members.n; i++)
		member_send(bus, rd->members.v[i].node, w);
}

/*
 * Another node may have noticed first: its status made us leave out a member
 * about whom we have seen nothing ourselves.
 */
static void
default_cause(const struct member *m, char *cause, size_t size)
{
	const struct view *v = &m->view;
	unsigned i;

	for (i = 0; m->have_view && i < v->n; i++) {
		if (set_has(&m->want, v->members[i].node, v->members[i].inc))
			continue;
		snprintf(cause, size, "some members no longer hear %s",
		    node_name(m->conf, v->members[i].node));
		return;
	}
	strlcpy(cause, "nodes were heard", size);
}

/*
 * This node may be sick without knowing it.  Each promise that it takes from the
 * device would abort a round of the healthy nodes, so it asks the members first.
 */
static bool
is_doubtful_retry(struct member *m)
{
	const struct round *rd = &m->round;
	const struct peer *p;

	for (unsigned i = 0; rd->attempt > 0 && i < rd->members.n; i++) {
		p = member_peer(m, rd->members.v[i].node);
		if (p != NULL && p->quality == QUALITY_POOR)
			return true;
	}
	return false;
}

void
round_start(struct member *m, struct bus *bus)
{
	struct round *rd = &m->round;
	uint64_t epoch = MAX(m->promised, m->view.epoch);
	struct wbuf w;
	unsigned i;

	for (i = 0; i < m->npeers; i++) {
		if (m->peers[i].up && m->peers[i].known)
			epoch = MAX(epoch, m->peers[i].st.promised);
	}
	epoch = MAX(epoch, device_promised(&m->device));
	epoch = MAX(epoch, m->stored_floor) + 1;
	clear_round(rd);
	rd->state = ROUND_FLUSH;
	rd->epoch = epoch;
	rd->members = m->want;
	step_begins(m, bus->now);
	if (m->cause[0] != '\0')
		strlcpy(rd->cause, m->cause, sizeof(rd->cause));
	else
		default_cause(m, rd->cause, sizeof(rd->cause));
	m->act_at = UINT64_MAX;
	member_use_epoch(m, epoch, bus);
	wbuf_init(&w, 4096);
	wbuf_u8(&w, MM_PROPOSE);
	wbuf_u64(&w, epoch);
	put_set(&w, &rd->members);
	to_all(rd, &w, bus);
	wbuf_free(&w);
	/* An epoch can repeat, and round_flush() would take it as asked. */
	if (device_exists(&m->device) &&
	    (m->device.epoch == epoch || !is_doubtful_retry(m)))
		device_ask(&m->device, epoch, bus);
}

/* The member's index in the running round, or -1. */
static int
round_index(const struct round *rd, const struct note *note, uint64_t epoch)
{
	unsigned i;

	if (rd->state == ROUND_NONE || epoch != rd->epoch)
		return -1;
	for (i = 0; i < rd->members.n; i++) {
		if (rd->members.v[i].node == note->node)
			return rd->members.v[i].inc == note->inc ? (int)i : -1;
	}
	return -1;
}

bool
round_all_answered(const struct round *rd)
{
	unsigned i;

	for (i = 0; i < rd->members.n; i++) {
		if (!rd->answered[i])
			return false;
	}
	return true;
}

/* The newest primary view anybody was in, this life; epoch 0: none was. */
static struct prim_id
newest_prim(const struct round *rd)
{
	struct prim_id best = rd->flush[0].prim;
	unsigned i;

	for (i = 1; i < rd->members.n; i++) {
		if (prim_cmp(&rd->flush[i].prim, &best) > 0)
			best = rd->flush[i].prim;
	}
	return best;
}

static bool
follows(const struct flush *f, const struct prim_id *prim)
{
	return prim_eq(&f->prim, prim) || prims_have(&f->pends, prim);
}

/* Has any member seen that incarnation leave? */
static bool
left_clean(const struct round *rd, const struct node_inc *who)
{
	const struct node_set *s;
	bool clean = who->clean;

	for (unsigned i = 0; i < rd->members.n; i++) {
		s = &rd->flush[i].basemembers;
		for (unsigned k = 0; k < s->n; k++)
			clean |= s->v[k].clean && s->v[k].node == who->node &&
			    s->v[k].inc == who->inc;
	}
	return clean;
}

/*
 * Lists the members of the base view that are missing now.  Its victims count
 * only in a view from scratch: otherwise the fence table has them.  If several
 * memories name a node, its newest unclean incarnation is lost.
 */
static void
list_lost(const struct round *rd, const struct node_set *base, struct view *v)
{
	const struct node_inc *who;
	unsigned k;
	bool clean;

	for (who = base->v; who < base->v + base->n; who++) {
		if (set_has(&rd->members, who->node, who->inc) ||
		    (who->victim && !v->scratch))
			continue;
		for (k = 0; k < v->nlost; k++) {
			if (v->lost[k].node == who->node)
				break;
		}
		clean = left_clean(rd, who);
		if (k == CONF_NODES_MAX ||
		    (k < v->nlost && (clean || v->lost[k].inc >= who->inc)))
			continue;
		v->nlost = MAX(v->nlost, k + 1);
		v->lost[k].node = who->node;
		v->lost[k].inc = who->inc;
		v->lost[k].clean = clean;
	}
}

/* The newest base, and of equal ones that of who had its state. */
static unsigned
best_memory(const struct round *rd, bool whole)
{
	const struct flush *f, *b;
	unsigned i, best = CONF_NODES_MAX;
	int c;

	for (i = 0; i < rd->members.n; i++) {
		f = &rd->flush[i];
		if (whole && !f->whole)
			continue;
		b = best == CONF_NODES_MAX ? NULL : &rd->flush[best];
		c = b == NULL ? 1 : prim_cmp(&f->base, &b->base);
		if (c > 0 || (c == 0 && f->whole && !b->whole))
			best = i;
	}
	return best;
}

/*
 * Nobody has state: the last one to have been in a primary view leads.  It may
 * not know every victim.  So each memory counts that is as new as the newest one
 * with the fence table.
 */
static void
decide_scratch(const struct round *rd, struct install *in)
{
	struct view *v = &in->view;
	unsigned i, best = best_memory(rd, false), knew;

	v->scratch = true;
	v->leader = rd->members.v[best].node;
	for (i = 0; i < v->n; i++) {
		v->members[i].fresh = i != best;
		v->members[i].joined = v->epoch;
	}
	list_lost(rd, &rd->flush[best].basemembers, v);
	knew = best_memory(rd, true);
	for (i = 0; i < v->n; i++) {
		if (knew == CONF_NODES_MAX ||
		    prim_cmp(&rd->flush[i].base, &rd->flush[knew].base) >= 0)
			list_lost(rd, &rd->flush[i].basemembers, v);
	}
	in->cut = v->epoch << SCRATCH_SHIFT;
}

/* Who holds most of the order of prim; CONF_NODES_MAX: nobody. */
static unsigned
longest_log(const struct round *rd, const struct prim_id *prim)
{
	unsigned i, longest = CONF_NODES_MAX;

	for (i = 0; i < rd->members.n; i++) {
		if (prim_eq(&rd->flush[i].log, prim) &&
		    (longest == CONF_NODES_MAX ||
			rd->flush[i].held > rd->flush[longest].held))
			longest = i;
	}
	return longest;
}

/* Any of those who are in prim: they have the same base. */
static const struct flush *
one_of(const struct round *rd, const struct prim_id *prim)
{
	unsigned i = 0;

	while (!prim_eq(&rd->flush[i].prim, prim))
		i++;
	return &rd->flush[i];
}

/* The SYNC of its prim is in its own log. */
static bool
holds_sync(const struct flush *f)
{
	return f->has_sync && prim_eq(&f->log, &f->prim);
}

/*
 * State goes on from prim.  The longest log is everybody's: streams are in
 * order, so what one member holds is a prefix of what another does.
 */
static void
decide_state(const struct round *rd, const struct prim_id *prim,
    struct install *in)
{
	struct view *v = &in->view;
	const struct flush *f;
	unsigned i, longest = longest_log(rd, prim), leader = CONF_NODES_MAX;
	bool all_sync = rd->flush[longest].has_sync;

	in->prev = *prim;
	in->cut = rd->flush[longest].held;
	in->blob = rd->blobs[longest];
	in->bloblen = rd->flush[longest].bloblen;
	for (i = 0; i < v->n; i++) {
		f = &rd->flush[i];
		v->members[i].fresh = !follows(f, prim) ||
		    !(f->synced || holds_sync(f) || all_sync);
		v->members[i].joined =
		    prim_eq(&f->prim, prim) ? f->joined : v->epoch;
		if (!v->members[i].fresh &&
		    (leader == CONF_NODES_MAX ||
			v->members[i].joined < v->members[leader].joined))
			leader = i;
	}
	v->leader = v->members[leader].node;
	list_lost(rd, &one_of(rd, prim)->basemembers, v);
}

/*
 * The device may know of a later view than any of them was in, or of victims
 * that the leader of a view from scratch had not been told yet.
 */
static void
list_known(const struct round *rd, struct view *v)
{
	unsigned best = best_memory(rd, false);

	if (rd->told && v->primary &&
	    (prim_cmp(&rd->memory.base, &rd->flush[best].base) > 0 ||
		(v->scratch && !rd->flush[best].whole)))
		list_lost(rd, &rd->memory.basemembers, v);
}

/*
 * Somebody who has the state of prim, or will by the longest log; or has that of
 * a view before it, and was READY for all since.
 */
static bool
has_state(const struct round *rd, const struct prim_id *prim)
{
	const struct flush *f;
	unsigned i;

	for (i = 0; i < rd->members.n; i++) {
		f = &rd->flush[i];
		if (follows(f, prim) && (f->synced || holds_sync(f)))
			return true;
	}
	i = longest_log(rd, prim);
	return i < rd->members.n && rd->flush[i].has_sync;
}

static void
decide(struct member *m, struct bus *bus)
{
	struct round *rd = &m->round;
	struct prim_id prim = newest_prim(rd);
	struct ballot ballot;
	struct install in;
	struct wbuf w;
	unsigned i;

	memset(&in, 0, sizeof(in));
	in.view.epoch = rd->epoch;
	in.view.n = rd->members.n;
	in.view.features = UINT64_MAX;
	for (i = 0; i < rd->members.n; i++) {
		in.view.features &= rd->flush[i].features; /* M8 */
		in.view.members[i].node = rd->members.v[i].node;
		in.view.members[i].inc = rd->members.v[i].inc;
	}
	if (m->conf_commit != NULL &&
	    !conf_commit_pick(m->conf_commit, &in.view)) {
		round_abort(m, m->conf->heartbeat_us, bus);
		return;
	}
	rd->revised = conf_commit_picked(m->conf_commit, &in.view);
	vote_count(m, rd, prim.epoch != 0, &ballot);
	rd->revised = NULL;
	provider_decided(m, &ballot);
	in.view.primary = ballot.primary;
	if (prim.epoch == 0 || !has_state(rd, &prim))
		decide_scratch(rd, &in);
	else
		decide_state(rd, &prim, &in);
	list_known(rd, &in.view);
	vote_fill(m, &ballot, &in.view);
	if (!in.view.primary) {
		/* The order and its past stay as they are. */
		in.view.scratch = false;
		in.view.nlost = 0;
		in.blob = NULL;
		in.bloblen = 0;
	}
	strlcpy(in.cause, rd->cause, sizeof(in.cause));
	rd->state = ROUND_READY;
	step_begins(m, bus->now);
	memset(rd->answered, 0, sizeof(rd->answered));
	wbuf_init(&w, MEMBER_MSG_MAX);
	wbuf_u8(&w, MM_INSTALL);
	put_install(&w, &in);
	to_all(rd, &w, bus);
	wbuf_free(&w);
	device_view(m, &ballot, &in.view, bus);
}

/*
 * Did the newest primary view that anybody knows leave member i out?  One before
 * it may have done so, and have had no effect.  A view that had one was entered by
 * a majority, so a member of the next round has it, or a later one, as its base,
 * and whoever it left out was dropped there.  So the newest base vouches for those
 * who are in it, for all before it.
 */
static bool
superseded(const struct round *rd, unsigned i)
{
	const struct flush *f = &rd->flush[best_memory(rd, false)];
	const struct prim_id *base = &f->base;
	const struct node_set *members = &f->basemembers;

	if (rd->told && prim_cmp(&rd->memory.base, base) > 0) {
		base = &rd->memory.base;
		members = &rd->memory.basemembers;
	}
	return prim_cmp(base, &rd->flush[i].prim) > 0 &&
	    !set_has(members, rd->members.v[i].node, rd->members.v[i].inc);
}

/*
 * A member with the state of an older primary view than the newest cannot
 * come along.  It will see that itself (member_out.c); until then it is left out.
 */
static bool
drop_stale(struct member *m, struct bus *bus)
{
	struct round *rd = &m->round;
	struct prim_id prim = newest_prim(rd);
	struct peer *p;
	bool found = false;
	unsigned i;

	for (i = 0; i < rd->members.n; i++) {
		if (rd->flush[i].prim.epoch == 0 ||
		    (follows(&rd->flush[i], &prim) && !superseded(rd, i)))
			continue;
		p = member_peer(m, rd->members.v[i].node);
		if (p != NULL)
			p->avoid_until = bus->now + step_limit(m);
		else
			member_out(&rd->flush[best_memory(rd, false)].base,
			    bus);
		found = true;
	}
	return found;
}

/*
 * A restarted node may remember a later view of a fork that we have won
 * (member_out.4).  That view must neither exclude us, nor lend us its votes.
 */
static void
drop_beaten_base(const struct member *m, struct flush *f)
{
	if (m->prim.epoch == 0 || f->prim.epoch != 0 ||
	    (f->features & m->features & FEATURE_0_3) == 0 ||
	    prim_cmp(&f->base, &m->prim) <= 0 ||
	    !out_has_fenced(m, &f->basemembers))
		return;
	f->base = (struct prim_id){ 0, 0 };
	f->basemembers.n = f->elect.n = 0;
	f->whole = false;
}

void
round_flush(struct member *m, const struct note *note, struct rbuf *r,
    struct bus *bus)
{
	struct round *rd = &m->round;
	struct flush f;
	int i;

	i = round_index(rd, note, rbuf_u64(r));
	if (i < 0 || rd->state != ROUND_FLUSH || rd->answered[i] ||
	    !get_flush(r, &f))
		return;
	rd->blobs[i] = malloc(f.bloblen + 1);
	ASSERT(rd->blobs[i] != NULL);
	memcpy(rd->blobs[i], f.blob, f.bloblen);
	f.blob = rd->blobs[i];
	drop_beaten_base(m, &f);
	rd->flush[i] = f;
	rd->answered[i] = true;
	if (!round_all_answered(rd))
		return;
	if (device_exists(&m->device) && m->device.epoch != rd->epoch) {
		device_ask(&m->device, rd->epoch, bus);
		round_device(m, bus);
	} else if (!device_awaited(m, bus))
		round_flushed(m, bus);
}

void
round_flushed(struct member *m, struct bus *bus)
{
	device_told(m);
	/* Who was left out may hear of it from nobody else. */
	member_check_base(m, &m->round.memory.base,
	    &m->round.memory.basemembers, bus);
	if (drop_stale(m, bus))
		round_abort(m, m->conf->heartbeat_us, bus);
	else
		decide(m, bus);
}

void
round_nack(struct member *m, const struct note *note, struct rbuf *r,
    struct bus *bus)
{
	uint64_t epoch = rbuf_u64(r);
	uint64_t promised = rbuf_u64(r);
	unsigned why = rbuf_u8(r);
	struct peer *p = member_peer(m, note->node);

	if (!rbuf_done(r) || promised > EPOCH_MAX ||
	    round_index(&m->round, note, epoch) < 0)
		return;
	m->stored_floor = MAX(m->stored_floor, promised);
	/* The nodes that accepted the proposal grant no locks meanwhile. */
	if (m->round.attempt < QUICK_TRIES) {
		round_abort(m, MIN(QUICK_US, m->conf->heartbeat_us / 2), bus);
		return;
	}
	/*
	 * Who keeps refusing sees the world differently for longer than it
	 * takes statuses to travel: go on without it for a while.
	 */
	if (p != NULL && why != NACK_PROMISED && why != NACK_OMITS &&
	    ++p->refusals >= REFUSALS &&
	    !(view_has(&m->view, p->node, p->inc) &&
		sick_awaits_verdict(m, bus->now))) {
		p->refusals = 0;
		p->refused_until = bus->now + step_limit(m);
	}
	round_abort(m, m->conf->heartbeat_us / 2, bus);
}

void
round_ready(struct member *m, const struct note *note, struct rbuf *r,
    struct bus *bus)
{
	struct round *rd = &m->round;
	int i;

	i = round_index(rd, note, rbuf_u64(r));
	if (i < 0 || rd->state != ROUND_READY || !rbuf_done(r))
		return;
	rd->answered[i] = true;
	round_commit(m, bus);
}

void
round_commit(struct member *m, struct bus *bus)
{
	struct round *rd = &m->round;
	struct wbuf w;

	if (!round_all_answered(rd))
		return;
	if (rd->records && m->device.state != DEVICE_RECORDED)
		return;
	wbuf_init(&w, 16);
	wbuf_u8(&w, MM_COMMIT);
	wbuf_u64(&w, rd->epoch);
	to_all(rd, &w, bus);
	wbuf_free(&w);
	clear_round(rd);
	rd->attempt = 0;
	/* Our own COMMIT is still on its way to us. */
	m->retry_at = bus->now + 1;
	m->act_at = UINT64_MAX;
}

void
round_peer_lost(struct member *m, uint16_t node, struct bus *bus)
{
	const struct round *rd = &m->round;
	unsigned i;

	if (rd->state == ROUND_NONE)
		return;
	for (i = 0; i < rd->members.n; i++) {
		if (rd->members.v[i].node == node) {
			round_abort(m, 0, bus);
			return;
		}
	}
}

/* It will not answer this round any more, and is not to blame for that. */
void
round_peer_promised(struct member *m, uint16_t node, uint64_t epoch,
    struct bus *bus)
{
	const struct round *rd = &m->round;

	for (unsigned i = 0; epoch > rd->epoch && i < rd->members.n; i++) {
		if (rd->members.v[i].node == node && !rd->answered[i])
			round_abort(m, m->conf->heartbeat_us / 2, bus);
	}
}

/* All are READY; the device has as long as the configuration gives it. */
static bool
device_alone_is_late(const struct member *m)
{
	const struct round *rd = &m->round;

	return rd->state == ROUND_READY && rd->records &&
	    round_all_answered(rd) && device_pending(&m->device, rd->epoch);
}

/* It answers nothing, and there is a reason for it that may pass. */
static bool
stalls(const struct member *m, const struct peer *p, uint64_t now)
{
	uint64_t failure = m->conf->failure_timeout_us;

	if (p != NULL && provider_excuses(m, p, now))
		return true;
	return p != NULL && p->up && now < m->round.limit &&
	    (p->stalled || (p->runs_at != 0 && now < p->runs_at + failure));
}

static bool
any_stalls(struct member *m, uint64_t now)
{
	const struct round *rd = &m->round;
	unsigned i;

	for (i = 0; i < rd->members.n; i++) {
		if (!rd->answered[i] &&
		    stalls(m, member_peer(m, rd->members.v[i].node), now))
			return true;
	}
	return false;
}

/* Returns whether any node, or with only_joiners any joiner, has not answered. */
static bool
avoid_late(struct member *m, bool only_joiners, struct bus *bus)
{
	const struct round *rd = &m->round;
	uint64_t limit = only_joiners ? get_join_limit(m) : step_limit(m);
	struct peer *p;
	bool found = false;

	for (unsigned i = 0; i < rd->members.n; i++) {
		p = member_peer(m, rd->members.v[i].node);
		if (rd->answered[i] || p == NULL ||
		    (only_joiners && view_has(&m->view, p->node, p->inc)))
			continue;
		p->avoid_until = bus->now + 2 * step_limit(m);
		m->device_due = false;
		bus_event(bus, EVK_VIEW, EVL_WARN,
		    "%s: left out of the next view, because it did not answer "
		    "the proposal of view %llu within %llu ms",
		    bus_name(bus, p->node), (unsigned long long)rd->epoch,
		    (unsigned long long)(limit / 1000));
		found = true;
	}
	return found;
}

/* Those who did not answer in time are left out of the next attempt. */
void
round_timer(struct member *m, struct bus *bus)
{
	struct round *rd = &m->round;

	if (rd->state == ROUND_NONE)
		return;
	if (bus->now >= rd->device_until) {
		round_flushed(m, bus);
		return;
	}
	if (bus->now >= rd->join_until) {
		/* Our own message may still wait for the disk. */
		rd->join_until = m->mute != 0 ?
		    bus->now + m->conf->heartbeat_us :
		    UINT64_MAX;
		if (m->mute == 0 && avoid_late(m, true, bus)) {
			round_abort(m, 0, bus);
			return;
		}
	}
	if (bus->now < rd->deadline)
		return;
	if (device_alone_is_late(m)) {
		rd->deadline = m->device.deadline + 1;
		return;
	}
	if (m->mute != 0 || any_stalls(m, bus->now)) {
		rd->deadline = bus->now + m->conf->heartbeat_us;
		return;
	}
	(void)avoid_late(m, false, bus);
	round_abort(m, 0, bus);
}
