/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The quorum device in a view change.  It is a voter that the coordinator asks
 * while it waits for the answers of the members: its promise and its memory
 * are a FLUSH without state, its record of the view is a READY.  So it is
 * counted like a member (vote.c E2 to E5), with one more rule, E8: on its own it
 * belongs to nobody.
 *
 * Where votes are missing without it, it is waited for as long as the
 * configuration says; where the view is formed for its sake, as long as for a
 * member, or as it has been seen to take; else for a heartbeat, so that it is
 * told what happens.
 * It is asked before it is known whether it is needed: nothing stalls for it,
 * and a device that is wanted one day has been written to since long.
 *
 * member_qdevice.1  A node lets its peers ask first if it has no carrier, or has
 *     lost several peers and has none left: it is probably the sick one.  It only
 *     starts its round later, once in a view, so it still wins if they are dead.
 * member_qdevice.2  That delay ends when a peer fits again, so no member waits
 *     for a coordinator that delays.
 * member_qdevice.3  An armed watchdog leaves time for the delay and for two
 *     requests that take the device's whole timeout.
 * member_qdevice.4  A view without quorum is outvoted if the device has recorded a
 *     later view than our last primary one, and that has none of our members.
 *     The coordinator says so in its status.  Only gateways act on it.
 * member_qdevice.5  A second refusal by the device shows a rival.  The
 *     coordinator then pauses for the two requests that the rival needs for its
 *     view.  A new session or view ends the pause, and a watchdog shortens it.
 *
 * clusterd-protocol(7), sections 6.7 and 6.11.
 */

#include "ipc/watchdog_rules.h"
#include "member_internal.h"

/* Between two views that are formed for the device's sake alone. */
#define PAUSE_MIN_US UINT64_C(500000)
#define PAUSE_MAX_US UINT64_C(8000000)
/* For a peer to store its state during a round. */
#define STORE_US UINT64_C(500000)

/* E8: somebody is here who remembers the last view that it was told. */
static bool
bound(const struct round *rd)
{
	const struct attempt_list *l = &rd->memory.attempts;
	unsigned i;

	for (i = 0; i < rd->members.n; i++) {
		if (vote_has(&rd->memory.named, rd->members.v[i].node) &&
		    vote_remembers(&rd->flush[i].since, &l->v[l->n - 1].id))
			return true;
	}
	return false;
}

bool
device_able(const struct round *rd, const struct prim_id *id)
{
	return rd->told && vote_remembers(&rd->memory.since, id) && bound(rd);
}

bool
device_names_one(const struct round *rd, const struct prim_id *base)
{
	const struct attempt_list *l = &rd->memory.attempts;
	unsigned i;

	if (!device_able(rd, base) || rd->memory.named.n != 1 ||
	    !prim_eq(&l->v[l->n - 1].id, base))
		return false;
	for (i = 0; i < rd->members.n; i++) {
		if (rd->members.v[i].node == rd->memory.named.v[0])
			return prim_eq(&rd->flush[i].base, base);
	}
	return false;
}

/* The engine repeats the report while it matters. */
void
member_carrier(struct member *m, bool found, uint64_t now)
{
	m->unplugged_until = found ? 0 : now + m->conf->failure_timeout_us;
}

static bool
hears_peer(const struct member *m)
{
	for (unsigned i = 0; i < m->npeers; i++)
		if (m->peers[i].up)
			return true;
	return false;
}

/* The device also votes for a joiner that has missed only the COMMIT. */
static const struct view *
get_contested_view(const struct member *m)
{
	const struct install *in = STAILQ_LAST(&m->chain, install, entry);

	if (!m->view.primary && in != NULL && in->view.epoch > m->view.epoch)
		return &in->view;
	return &m->view;
}

/* The other members of the view that have not said goodbye. */
static unsigned
count_rivals(const struct member *m, const struct view *v)
{
	const struct member_stored *s = &m->stored;
	unsigned n = 0;

	if (v != &m->view)
		return v->n - 1;
	for (unsigned i = 0; i < s->n; i++)
		n += s->members[i].node != m->self && !s->members[i].clean &&
		    !s->members[i].victim;
	return n;
}

/* Would this node go on alone, and does the device decide whether it does? */
static bool
races_alone(const struct member *m, const struct view *v)
{
	static const struct vote_nodes none;
	struct vote_nodes here = { .n = 0 };
	struct tally t;

	if (!v->primary || v->n == 1 || m->want.n > 1)
		return false; /* member_qdevice.2 */
	vote_add(&here, m->self);
	if (electorate_wins(&v->elect, &here, &none, &t))
		return false;
	vote_add(&here, VOTER_DEVICE);
	return electorate_wins(&v->elect, &here, &none, &t);
}

/*
 * A peer notices the loss up to a heartbeat later, and then writes and reads the
 * device twice.  conf_loss() includes a whole failure timeout, but the lease
 * covers more than half of that.
 */
static uint64_t
yield_time(const struct member *m, uint64_t more)
{
	const struct conf *c = m->conf;
	uint64_t us =
	    more + MIN(STORE_US + 4 * m->device.took, c->qdevice.timeout_us);
	uint64_t grace = wdrule_grace(m->armed);

	if (m->armed != 0) /* member_qdevice.3 */
		us = MIN(us, grace - MIN(grace, conf_loss(c)));
	return c->failure_timeout_us / 2 + us;
}

/* The coordinator may have told the device before its INSTALL arrives here. */
static bool
is_lone_joiner(const struct member *m)
{
	return device_exists(&m->device) && m->prim.epoch == 0 &&
	    m->phase == PH_WEDGED && m->coord != m->self && m->want.n == 1 &&
	    m->npeers > 1;
}

/* member_qdevice.1 */
bool
device_yields(struct member *m, struct bus *bus)
{
	bool unplugged = bus->now < m->unplugged_until && !hears_peer(m);
	const struct view *v = get_contested_view(m);
	bool joins = is_lone_joiner(m);
	bool several = joins || count_rivals(m, v) > 1;
	uint64_t epoch = joins ? m->promised : v->epoch;

	if (!joins && !races_alone(m, v))
		return false;
	if (m->yield_view != epoch && (unplugged || several)) {
		m->yield_view = epoch;
		if (m->view.primary)
			m->quorum_until = provider_quorum_until(m);
		m->yield_until = bus->now +
		    yield_time(m,
			unplugged ?
			    0 :
			    DISPUTE_TIMEOUTS * m->conf->failure_timeout_us);
		bus_event(bus, EVK_QUORUM, EVL_WARN,
		    "quorum device: the other nodes have %llu ms to ask first, "
		    "because %s",
		    (unsigned long long)((m->yield_until - bus->now) / 1000),
		    unplugged ? "no link of this node has a carrier" :
				"this node has lost them all at once");
	}
	return m->yield_view == epoch && bus->now < m->yield_until;
}

/* With a view that has its votes without the device everybody waits. */
static uint64_t
patience(const struct member *m)
{
	/* A request writes and reads; what it took last was a read, or both. */
	if (m->device_due)
		return MAX(member_step_limit(m->conf), 4 * m->device.took);
	return m->conf->heartbeat_us;
}

bool
device_awaited(struct member *m, struct bus *bus)
{
	struct round *rd = &m->round;
	struct ballot b;

	if (rd->state != ROUND_FLUSH || !device_pending(&m->device, rd->epoch))
		return false;
	if (rd->device_until != UINT64_MAX)
		return true;
	rd->told = false;
	/* A first view waits for all nodes anyway. */
	vote_count(m, rd, true, &b);
	rd->device_until = m->device.deadline;
	if (b.primary)
		rd->device_until =
		    MIN(rd->device_until, bus->now + patience(m));
	rd->deadline = MAX(rd->deadline, m->device.deadline + 1);
	return true;
}

void
device_told(struct member *m)
{
	struct round *rd = &m->round;
	const struct device *d = &m->device;
	struct rbuf r;

	rd->device_until = UINT64_MAX;
	rd->told = device_exists(d) && d->epoch == rd->epoch &&
	    d->state == DEVICE_PROMISED;
	memset(&rd->memory, 0, sizeof(rd->memory));
	if (!rd->told || d->memory.accepted == 0)
		return;
	rbuf_init(&r, d->memory.memory, d->memory.len);
	if (!get_memory(&r, &rd->memory)) {
		rd->told = false;
		return;
	}
	/* What came before is not sure to be known (E5). */
	if (rd->memory.since.epoch <= d->lost)
		memset(&rd->memory.since, 0, sizeof(rd->memory.since));
}

/*
 * Collects the members of the base and their victims from the nodes that report
 * that base.  If none had its state, each node that the device knew before may
 * still wait for its fence.
 */
static void
base_members(const struct round *rd, const struct prim_id *base,
    struct device_memory *dm)
{
	bool whole = false;
	unsigned i;

	if (prim_eq(&rd->memory.base, base)) {
		dm->basemembers = rd->memory.basemembers;
		dm->elect = rd->memory.elect;
	}
	for (i = 0; i < rd->members.n && !whole; i++) {
		if (!prim_eq(&rd->flush[i].base, base))
			continue;
		dm->basemembers = rd->flush[i].basemembers;
		dm->elect = rd->flush[i].elect;
		whole = rd->flush[i].whole;
	}
	for (i = 0; i < rd->members.n; i++) {
		if (prim_eq(&rd->flush[i].base, base))
			set_add_victims(&dm->basemembers,
			    &rd->flush[i].basemembers);
	}
	if (!whole)
		set_add_victims(&dm->basemembers, &rd->memory.basemembers);
}

void
device_memorize(const struct round *rd, const struct ballot *b,
    const struct view *v, struct device_memory *dm)
{
	const struct attempt_list *old = &rd->memory.attempts;
	unsigned i;

	memset(dm, 0, sizeof(*dm));
	dm->base = b->base;
	if (dm->base.epoch != 0)
		base_members(rd, &b->base, dm);
	for (i = 0; i < old->n; i++) {
		if (prim_cmp(&old->v[i].id, &b->base) > 0)
			dm->attempts.v[dm->attempts.n++] = old->v[i];
	}
	vote_add_attempt(&dm->attempts, v);
	for (i = 0; i < v->n; i++)
		vote_add(&dm->named, v->members[i].node);
	dm->since = rd->memory.since;
	if (dm->since.epoch == 0)
		dm->since = dm->attempts.v[dm->attempts.n - 1].id;
}

/* member_qdevice.4 */
static bool
has_chosen_others(const struct member *m, const struct view *v)
{
	const struct device_memory *dm = &m->round.memory;

	for (unsigned i = 0; i < v->n; i++)
		if (vote_has(&dm->named, v->members[i].node))
			return false;
	return m->round.told && dm->attempts.n > 0 &&
	    prim_cmp(&dm->attempts.v[dm->attempts.n - 1].id, &m->prim) > 0;
}

bool
member_is_outvoted(const struct member *m)
{
	if (!m->have_view || m->view.primary)
		return false;
	for (const struct peer *p = m->peers; p < m->peers + m->npeers; p++)
		if (p->st.outvoted && p->st.epoch == m->view.epoch &&
		    p->st.leader == m->view.leader)
			return true;
	return m->outvoted_epoch == m->view.epoch;
}

void
device_view(struct member *m, const struct ballot *b, const struct view *v,
    struct bus *bus)
{
	struct round *rd = &m->round;
	struct device_memory dm;
	struct wbuf w;

	if (rd->told)
		m->device_epoch = v->epoch;
	if (!v->primary && has_chosen_others(m, v))
		m->outvoted_epoch = v->epoch;
	if (!v->primary || !v->device)
		return;
	rd->records = true;
	device_memorize(rd, b, v, &dm);
	wbuf_init(&w, DEVICE_MEMORY_MAX);
	put_memory(&w, &dm);
	ASSERT(!w.err);
	device_record(&m->device, w.data, w.len, bus);
	wbuf_free(&w);
}

/* member_qdevice.5 */
void
device_end_pause(struct member *m)
{
	if (m->round.outbid > 1)
		m->retry_at = m->now;
	m->round.outbid = 0;
}

void
device_entered(struct member *m)
{
	const struct view *v = &m->view;

	device_end_pause(m);
	m->device_due = false;
	if (!v->primary || !v->device)
		return;
	/* It answers: whatever made this node wait is over. */
	m->device_pause = PAUSE_MIN_US;
	/* It has recorded this view, which our next read may show only much later. */
	m->device.blank = false;
	/* It is on the disk with the view (enter_primary()). */
	m->stored.told = v->epoch;
	/* Who has recorded it knows all that was forgotten, if it is. */
	if (m->device_epoch != v->epoch)
		device_expect(&m->device, v->epoch, 0);
}

void
device_ready(struct member *m, const struct view *v)
{
	if (!v->primary || !v->device || m->coord == m->self)
		return;
	/* It is on the disk with the attempt. */
	m->stored.asked = v->epoch;
	device_expect(&m->device, 0, v->epoch);
}

/* It was asked for this view, and has not been made anew since. */
static bool
knows_view(const struct member *m)
{
	return m->device_epoch == m->view.epoch &&
	    (!m->view.primary || !m->device.blank);
}

bool
member_needs_device(const struct member *m)
{
	static const struct vote_nodes none;
	struct vote_nodes here = { .n = 0 };
	struct tally t;
	unsigned i;

	if (!m->view.primary || view_tied(&m->view))
		return false;
	for (i = 0; i < m->view.n; i++)
		vote_add(&here, m->view.members[i].node);
	return !electorate_wins(&m->view.elect, &here, &none, &t) &&
	    !electorate_whole(&m->view.elect, &here);
}

/*
 * The device was made anew, and has no vote before it has been told of a view
 * that has quorum without it.  A view that needs its vote has the one of the
 * old device, and would be given up for nothing.
 */
static bool
would_lose(const struct member *m)
{
	return m->device.blank && member_needs_device(m);
}

/*
 * The view was formed before the device had answered.  Without it votes may be
 * missing; and a device that is never told what happens has no vote (E5).  Each
 * view that comes out of this without it makes the next attempt rarer.
 */
void
device_missed(struct member *m, struct bus *bus)
{
	if (!device_exists(&m->device) || m->phase != PH_STEADY ||
	    m->want_coord != m->self || m->round.state != ROUND_NONE)
		return;
	if (knows_view(m)) {
		m->device_pause = PAUSE_MIN_US;
		return;
	}
	if (m->device_view != m->view.epoch) {
		m->device_view = m->view.epoch;
		m->device_since = bus->now;
		m->device_pause = MAX(m->device_pause, PAUSE_MIN_US);
		m->device_at = bus->now + m->device_pause;
		m->device_pause = MIN(2 * m->device_pause, PAUSE_MAX_US);
		device_poll(&m->device, m->device_at);
	}
	if (bus->now < m->device_at || !m->device.works || would_lose(m))
		return;
	/* It worked before, and may hang by now: everybody would wait for it. */
	if (m->device.answered_at < m->device_since)
		return;
	m->reelect = m->device_due = true;
	member_set_cause(m, "the quorum device can be asked");
}

/* Another device is one that was made anew: it is told of the next view. */
void
device_other(struct member *m, struct bus *bus)
{
	const struct qdevice_conf *q = &m->conf->qdevice;

	if (q->kind == QDEVICE_NONE)
		bus_event(bus, EVK_QUORUM, EVL_INFO,
		    "quorum device: removed, because cluster.yaml has changed");
	else
		bus_event(bus, EVK_QUORUM, EVL_INFO,
		    "quorum device: now the %s %s, because cluster.yaml has "
		    "changed",
		    conf_qdevice_name(q->kind),
		    q->kind == QDEVICE_DISK ? q->path : q->address);
	/* It has a vote if it is the one that the others have (V5). */
	device_expect(&m->device, m->stored.told, m->stored.asked);
	device_changed(&m->device, bus);
	m->device_epoch = m->device_view = 0;
	m->device_pause = 0;
	round_device(m, bus);
}

void
member_device(const struct member *m, struct device_info *info)
{
	const struct device *d = &m->device;

	info->answered = d->answered;
	info->works = d->works;
	info->blank = d->blank;
	info->answered_at = d->answered_at;
	strlcpy(info->why, d->why, sizeof(info->why));
	info->witness = d->witness;
}

/* An outdated witness logs a new connection for each of these reads. */
void
member_await_witness_key(struct member *m, uint8_t gen, uint64_t now)
{
	struct device *d = &m->device;
	uint64_t at = now + (d->witness.outdated ? 500000 : 100000);

	if (!d->works || !d->witness.known || d->witness.gen == gen ||
	    d->poll_at <= at)
		return;
	device_poll(d, at);
	member_timers(m);
}

/* member_qdevice.5 */
static uint64_t
get_retry_pause(const struct member *m)
{
	uint64_t us = m->round.outbid > 1 ? 2 * m->device.took : 0;

	/* A node feeds no watchdog meanwhile. */
	if (m->armed != 0)
		us = MIN(us, wdrule_grace(m->armed) / 8);
	return MAX(m->conf->heartbeat_us / 2, us);
}

void
round_device(struct member *m, struct bus *bus)
{
	struct device *d = &m->device;
	struct round *rd = &m->round;

	if (rd->state == ROUND_NONE || d->epoch != rd->epoch)
		return;
	if (d->state == DEVICE_REFUSED &&
	    (rd->state == ROUND_FLUSH || rd->records)) {
		m->stored_floor = MAX(m->stored_floor, d->floor);
		rd->outbid++;
		round_abort(m, get_retry_pause(m), bus);
	} else if (rd->state == ROUND_FLUSH && round_all_answered(rd) &&
	    !device_awaited(m, bus))
		round_flushed(m, bus);
	else if (rd->state == ROUND_READY && rd->records &&
	    d->state == DEVICE_FAILED)
		round_abort(m, 0, bus);
	else if (rd->state == ROUND_READY && d->state == DEVICE_RECORDED)
		round_commit(m, bus);
}
