/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Membership.  Nodes that hear each other tell each other what they are
 * (status); from the statuses each finds the set it wants to form a view
 * with and that set's coordinator (member_graph.c); the coordinator runs a
 * round of three exchanges (member_round.c) to which all, itself included,
 * answer as participants (member_part.c).  A failure detector that errs
 * costs a view change, never agreement.
 *
 * A proposal is named by its epoch alone: a node promises an epoch at most
 * once, so two views with one epoch have no member in common, and (epoch,
 * leader) names a view.  A view is installed only after every member could
 * install it.
 *
 * Only primary views carry state.  Whoever was in one and finds a later one
 * without it must die and come back as a new incarnation, because its locks
 * and mounts are being given away.  Views that are not primary change no
 * state: when all who were cut off meet again before anybody went on, they go
 * on together as if nothing had happened.
 *
 * A session that breaks loses messages.  Between two members of a primary
 * view that calls for a new view, even of the same members: it starts every
 * exchange anew.  Until then neither says anything else to the other.
 *
 * Invariants:
 *   M1  the epochs of the views of a node strictly grow, also across lives;
 *   M2  a node is in each of its views, in its own incarnation;
 *   M3  equal (epoch, leader) means equal members and incarnations;
 *   M4  consecutive primary views share a member that had the state;
 *   M5  a node that was in a primary view is never in a later one after
 *       missing one in between;
 *   M6  no epoch is used that is not reserved on disk;
 *   M7  what is kept of the last look, its next moment, how many are held
 *	 back and who hears whom, is what looking again would find;
 *   M8  a view has exactly the features that all of its members have;
 *   M9  a member of our primary view that has no session is torn.
 *
 * clusterd-protocol(7), section 6.
 */

#include <stdarg.h>
#include <stdio.h>

#include "member_internal.h"

/* Joins are gathered for so long, losses for so long. */
#define JOIN_DELAY_US UINT64_C(200000)
#define LOSS_DELAY_US UINT64_C(20000)

const struct view_member *
view_find(const struct view *v, uint16_t node)
{
	unsigned i;

	for (i = 0; i < v->n; i++) {
		if (v->members[i].node == node)
			return &v->members[i];
	}
	return NULL;
}

void
view_voters(const struct view *v, struct vote_nodes *voters)
{
	unsigned i;

	voters->n = 0;
	for (i = 0; i < v->n; i++)
		vote_add(voters, v->members[i].node);
	if (v->device)
		vote_add(voters, VOTER_DEVICE);
}

bool
view_has(const struct view *v, uint16_t node, uint64_t inc)
{
	const struct view_member *vm = view_find(v, node);

	return vm != NULL && vm->inc == inc;
}

bool
view_tied(const struct view *v)
{
	return v->primary && v->tally.rule == VOTE_PROVIDER;
}

bool
view_forks(const struct view *v)
{
	if (view_tied(v)) /* member_provider.6 */
		return true;
	return v->primary &&
	    (v->tally.rule == VOTE_TWO_NODE || v->tally.rule == VOTE_OVERRIDE);
}

/* Those of the file weigh the sets that could be formed (member_graph.c). */
static void
take_votes(struct member *m)
{
	unsigned i;

	m->votes = conf_node(m->conf, m->self)->votes;
	for (i = 0; i < m->npeers; i++)
		m->peers[i].votes = conf_node(m->conf, m->peers[i].node)->votes;
	m->seen.valid = false;
}

struct member *
member_new(const struct conf *conf, uint16_t self, uint64_t inc,
    const struct member_stored *stored)
{
	struct member *m = calloc(1, sizeof(*m));
	unsigned i;

	if (m == NULL)
		return NULL;
	m->conf = conf;
	m->self = self;
	m->inc = inc;
	m->stored = *stored;
	/* Nothing of an earlier life is accepted again (M1). */
	m->promised = m->stored_floor = stored->epoch;
	m->need_since = m->act_at = m->look_at = UINT64_MAX;
	m->round.device_until = UINT64_MAX;
	m->features = WIRE_FEATURES;
	device_init(&m->device, conf, self);
	STAILQ_INIT(&m->chain);
	STAILQ_INIT(&m->todo);
	wbuf_init(&m->said, MEMBER_MSG_MAX);
	for (i = 0; i < conf->nnodes; i++) {
		if (conf->nodes[i].id != self)
			m->peers[m->npeers++].node = conf->nodes[i].id;
	}
	take_votes(m);
	for (i = 0; i < stored->n; i++) {
		if (stored->members[i].cut)
			member_fenced(m, stored->members[i].node,
			    stored->members[i].inc, EVID_FABRIC);
	}
	return m;
}

void
member_lack(struct member *m, uint64_t features)
{
	m->features &= ~features;
}

void
member_conf_commit(struct member *m, const struct conf_commit *r)
{
	m->conf_commit = r;
}

static void
free_installs(struct install_list *list)
{
	struct install *in;

	while ((in = STAILQ_FIRST(list)) != NULL) {
		STAILQ_REMOVE_HEAD(list, entry);
		install_free(in);
	}
}

void
member_free(struct member *m)
{
	unsigned i;

	if (m == NULL)
		return;
	free_installs(&m->chain);
	free_installs(&m->todo);
	install_free(m->next);
	for (i = 0; i < CONF_NODES_MAX; i++)
		free(m->round.blobs[i]);
	wbuf_free(&m->said);
	free(m);
}

struct peer *
member_peer(struct member *m, uint16_t node)
{
	unsigned i;

	for (i = 0; i < m->npeers; i++) {
		if (m->peers[i].node == node)
			return &m->peers[i];
	}
	return NULL;
}

void
member_send(struct bus *bus, uint16_t node, const struct wbuf *w)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(bus, NOTE_SEND, w->data, w->len);
	n->node = node;
	n->chan = CHAN_MEMBER;
}

/* Reserves a block of epochs on disk before one of it is used (M6). */
void
member_use_epoch(struct member *m, uint64_t epoch, struct bus *bus)
{
	if (epoch <= m->stored.epoch)
		return;
	m->stored.epoch = epoch + EPOCH_BLOCK;
	bus_note(bus, NOTE_STORE, NULL, 0);
}

void
member_set_cause(struct member *m, const char *fmt, ...)
{
	va_list ap;

	/* The first cause of a change is the one people ask for. */
	if (m->cause[0] != '\0')
		return;
	va_start(ap, fmt);
	vsnprintf(m->cause, sizeof(m->cause), fmt, ap);
	va_end(ap);
}

void
member_base(const struct member *m, struct node_set *s)
{
	struct node_inc *ni;
	unsigned i;

	for (i = 0; i < m->stored.n; i++) {
		ni = set_add(s, m->stored.members[i].node,
		    m->stored.members[i].inc);
		ni->clean = m->stored.members[i].clean;
		ni->victim = m->stored.members[i].victim;
		ni->left = m->stored.members[i].left;
	}
}

uint64_t
member_left(const struct member *m)
{
	unsigned i;

	for (i = 0; m->stopped && i < m->stored.n; i++) {
		if (m->stored.members[i].node == m->self &&
		    m->stored.members[i].inc == m->inc &&
		    m->stored.members[i].left)
			return m->stored.prim_epoch;
	}
	return 0;
}

/*
 * How long to gather before acting: losses hurt, joins can wait a little.  Who
 * is heard and not wanted is no loss: it may only not have heard a newcomer yet,
 * and be thrown out for a heavier one that it gets on well with in a moment.
 */
static uint64_t
gather_time(struct member *m)
{
	const struct view_member *vm;
	const struct peer *p;
	unsigned i;

	if (m->want.n == m->npeers + 1)
		return 0;
	if (m->phase == PH_WEDGED || m->phase == PH_READY)
		return LOSS_DELAY_US;
	for (i = 0; i < m->view.n; i++) {
		vm = &m->view.members[i];
		p = member_peer(m, vm->node);
		/* It should not join a lockspace first, and need a fence. */
		if (p != NULL && p->up && p->sick)
			return 0;
		if (p != NULL && (!p->up || p->inc != vm->inc))
			return LOSS_DELAY_US;
	}
	return MAX(JOIN_DELAY_US, 2 * m->conf->heartbeat_us);
}

static bool
discovering(const struct member *m, uint64_t now)
{
	return !m->have_view && now < MAX(m->start_at, m->defer_until) &&
	    m->want.n < m->npeers + 1;
}

/* An engine that is stalled has its time in each step (member_round.c). */
static uint64_t
stall_limit(const struct member *m)
{
	const struct peer *p;
	unsigned i;

	for (i = 0; i < m->npeers; i++) {
		p = &m->peers[i];
		if (p->up && (p->stalled || p->runs_at > m->need_since))
			return 2 * m->conf->stall_timeout_us;
	}
	return 0;
}

/*
 * A coordinator may wait for the quorum device as long as that is given: once
 * for its memory, and once for its record.
 */
static uint64_t
coordinator_limit(const struct member *m)
{
	uint64_t t = 8 * m->conf->failure_timeout_us;

	t += stall_limit(m) + provider_delay(m);
	return device_exists(&m->device) ? t + 2 * m->conf->qdevice.timeout_us :
					   t;
}

/*
 * A coordinator that is wanted and does nothing for long is passed over:
 * it lives, but something in it, or between it and others, does not work.
 */
static void
skip_hung_coordinator(struct member *m, struct bus *bus)
{
	struct peer *p = member_peer(m, m->want_coord);

	if (p == NULL || m->need_since == UINT64_MAX ||
	    bus->now < m->need_since + coordinator_limit(m))
		return;
	if (m->mute != 0) {
		m->need_since += m->conf->heartbeat_us;
		return;
	}
	member_wait_expired(m, bus);
	bus_event(bus, EVK_VIEW, EVL_WARN,
	    "%s: passed over as coordinator, because it formed no view for "
	    "%llu ms",
	    bus_name(bus, p->node),
	    (unsigned long long)((bus->now - m->need_since) / 1000));
	p->avoid_until = bus->now + 8 * m->conf->failure_timeout_us;
	m->need_since = bus->now;
	member_survey(m, bus->now);
}

/* Starts a round if one is due; returns the reason for a delay. */
static enum admission
plan_round(struct member *m, struct bus *bus)
{
	uint64_t at;

	if (bus->now < m->quiet_until)
		return ADMIT_OLD_LEASE;
	if (discovering(m, bus->now))
		return ADMIT_DISCOVERY;
	if (!member_needs(m, bus->now)) {
		m->act_at = m->need_since = UINT64_MAX;
		m->cause[0] = '\0';
		return ADMIT_YES;
	}
	if (provider_outdated(m, bus->now))
		member_set_cause(m, "the provider's verdict has changed");
	if (hold_awaits(m, bus)) {
		m->act_at = m->need_since = UINT64_MAX;
		return ADMIT_STRAGGLER;
	}
	if (m->need_since == UINT64_MAX)
		m->need_since = bus->now;
	skip_hung_coordinator(m, bus);
	if (m->want_coord != m->self) {
		m->act_at = UINT64_MAX;
		return ADMIT_YES;
	}
	if (m->round.state != ROUND_NONE)
		return ADMIT_YES;
	if (provider_defers(m, bus->now)) {
		m->act_at = UINT64_MAX;
		return ADMIT_PROVIDER;
	}
	if (device_yields(m, bus)) {
		m->act_at = m->yield_until;
		return ADMIT_DEVICE;
	}
	at = MAX(bus->now + gather_time(m), m->retry_at);
	m->act_at = MIN(m->act_at, at);
	if (m->act_at <= bus->now)
		round_start(m, bus);
	return ADMIT_YES;
}

/* Looks at everything anew; called after whatever may have changed it. */
static void
evaluate(struct member *m, struct bus *bus)
{
	if (!m->started || m->stopped || m->phase == PH_APPLY)
		return;
	member_check_races(m, bus);
	sick_update(m, bus);
	member_survey(m, bus->now);
	m->delay = plan_round(m, bus);
}

static void
peer_up(struct member *m, struct peer *p, const struct note *note,
    struct bus *bus)
{
	p->stalled = p->awaited = false;
	p->listed_until = 0;
	p->fork = FORK_NONE;
	if (p->inc != note->inc) {
		p->refusals = 0;
		p->avoid_until = p->refused_until = 0;
	}
	/* What the operator vouched for is not so. */
	m->force = FORCE_NONE;
	device_end_pause(m);
	p->up = true;
	p->known = p->told = p->hears_us = false;
	p->inc = note->inc;
	p->features = note->peer_up.features;
	memset(&p->st, 0, sizeof(p->st));
	member_heard(m);
	member_set_cause(m, "%s was heard", bus_name(bus, p->node));
	bus_event(bus, EVK_NODE, EVL_INFO,
	    "%s: heard, a session with incarnation %llu is established",
	    bus_name(bus, p->node), (unsigned long long)p->inc);
	hold_heard(m, p, bus);
}

bool
member_shares_primary(const struct member *m, uint16_t node, uint64_t inc)
{
	unsigned i;

	if (m->prim.epoch == 0)
		return false;
	for (i = 0; i < m->stored.n; i++) {
		if (m->stored.members[i].node == node)
			return m->stored.members[i].inc == inc &&
			    !m->stored.members[i].victim;
	}
	return false;
}

static void
peer_down(struct member *m, struct peer *p, const struct note *note, bool clean,
    const char *why, struct bus *bus)
{
	if (!p->up || p->inc != note->inc)
		return;
	hold_lost(m, p, clean);
	p->up = p->known = p->awaited = false;
	p->torn = member_shares_primary(m, p->node, p->inc);
	m->cause[0] = '\0';
	m->device_due = false; /* what follows is urgent */
	member_set_cause(m, "%s was lost (%s)", bus_name(bus, p->node), why);
	bus_event(bus, EVK_NODE, EVL_WARN, "%s: lost, because %s",
	    bus_name(bus, p->node), why);
	round_peer_lost(m, p->node, bus);
	vote_fail_command(m, p->node, bus);
}

static void
peer_gone(struct member *m, struct peer *p, const struct note *note,
    struct bus *bus)
{
	bool clean = note->peer_gone.goodbye;
	unsigned i;

	for (i = 0; clean && i < m->stored.n; i++) {
		if (m->stored.members[i].node == note->node &&
		    m->stored.members[i].inc == note->inc) {
			m->stored.members[i].clean = true;
			bus_note(bus, NOTE_STORE, NULL, 0);
		}
	}
	peer_down(m, p, note, clean,
	    clean ? "it announced a clean leave" :
		    "a newer incarnation of it was heard",
	    bus);
}

static void
got_status(struct member *m, const struct note *note, struct rbuf *r,
    struct bus *bus)
{
	struct peer *p = member_peer(m, note->node);
	struct status st;

	if (p == NULL || !p->up || p->inc != note->inc || !get_status(r, &st))
		return;
	/* It refused us for what it did not know: now it may know more. */
	if ((p->refusals > 0 || p->refused_until > bus->now) &&
	    !set_eq(&p->st.hears, &st.hears)) {
		p->refusals = 0;
		p->refused_until = 0;
		m->retry_at = bus->now;
	}
	member_learn(m, p, &st);
	round_peer_promised(m, p->node, st.promised, bus);
	if (st.leaving) {
		member_set_cause(m, "%s leaves", bus_name(bus, p->node));
		vote_status(m, p->node, p->inc, &st);
	}
	m->distrusted |= st.admission == ADMIT_PROBATION;
	hold_take_rest(m, st.hold_ms);
	member_check_peer(m, p, bus);
}

static void
message(struct member *m, const struct note *note, struct bus *bus)
{
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	switch (rbuf_u8(&r)) {
	case MM_STATUS:
		got_status(m, note, &r, bus);
		break;
	case MM_PROPOSE:
		part_propose(m, note, &r, bus);
		break;
	case MM_NACK:
		round_nack(m, note, &r, bus);
		break;
	case MM_FLUSH:
		round_flush(m, note, &r, bus);
		break;
	case MM_INSTALL:
		part_install(m, note, &r, bus);
		break;
	case MM_READY:
		round_ready(m, note, &r, bus);
		break;
	case MM_COMMIT:
		part_commit(m, note, &r, bus);
		break;
	case MM_FORCE:
		vote_take_command(m, note, &r, bus);
		break;
	case MM_FORCED:
		vote_take_result(m, note, &r, bus);
		break;
	default:
		/* A newer peer may say more; what we lack we do not need. */
		break;
	}
}

/* The next moment at which looking again could change something. */
static uint64_t
next_look(const struct member *m)
{
	uint64_t d = m->act_at;
	unsigned i;

	if (!m->started || m->stopped)
		return UINT64_MAX;
	if (m->quiet_until > m->now)
		d = MIN(d, m->quiet_until);
	if (m->defer_until > m->now)
		d = MIN(d, m->defer_until);
	if (m->start_at > m->now)
		d = MIN(d, m->start_at);
	if (m->round.state != ROUND_NONE) {
		d = MIN(d, MIN(m->round.deadline, m->round.device_until));
		d = MIN(d, m->round.join_until);
	}
	d = MIN(d, device_deadline(&m->device));
	d = MIN(d, provider_deadline(m));
	if (m->device_at > m->now)
		d = MIN(d, m->device_at);
	if (m->need_since != UINT64_MAX && m->want_coord != m->self)
		d = MIN(d, m->need_since + coordinator_limit(m));
	if (m->return_until > m->now)
		d = MIN(d, m->return_until);
	if (m->settled_at > m->now)
		d = MIN(d, m->settled_at);
	if (m->probation_until > m->now)
		d = MIN(d, m->probation_until);
	if (m->held_until > m->now)
		d = MIN(d, m->held_until);
	for (i = 0; i < m->npeers; i++)
		d = MIN(d, admit_get_deadline(m, &m->peers[i]));
	return d;
}

/*
 * Ends every entry that may have changed something: what each step of the
 * node asks for is computed when it changes (M7).
 */
static void
done(struct member *m, bool looked)
{
	m->look_at = next_look(m);
	m->nheld = admit_count_held(m);
	m->looked = looked;
}

/*
 * The leader forms a view at once that has the electorate of the new file; others
 * go by that, whatever their own files say.
 */
static void
new_conf(struct member *m, bool device, struct bus *bus)
{
	take_votes(m);
	if (device)
		device_other(m, bus);
	else
		bus_event(bus, EVK_QUORUM, EVL_INFO,
		    "quorum: votes and options are read again, because "
		    "cluster.yaml has changed");
	m->reelect = vote_outdated(m);
	member_set_cause(m, "quorum has changed in cluster.yaml");
}

/* Looks at a note; false: it is not about us. */
static bool
take_note(struct member *m, const struct note *note, struct bus *bus)
{
	struct peer *p = member_peer(m, note->node);

	/* Until its goodbye, a node that has stopped only follows its sessions. */
	if (m->stopped && note->type != NOTE_PEER_UP &&
	    note->type != NOTE_PEER_DOWN && note->type != NOTE_PEER_GONE)
		return false;
	switch (note->type) {
	case NOTE_PEER_UP:
		if (p != NULL)
			peer_up(m, p, note, bus);
		break;
	case NOTE_PEER_DOWN:
		if (p != NULL)
			peer_down(m, p, note, false,
			    note->len > 0 ? (const char *)note->data :
					    "its session broke",
			    bus);
		break;
	case NOTE_PEER_GONE:
		if (p != NULL)
			peer_gone(m, p, note, bus);
		break;
	case NOTE_PEER_RUNS:
		if (p == NULL)
			return false;
		p->stalled = !note->peer_runs;
		p->runs_at = bus->now;
		break;
	case NOTE_FENCE_RUNS:
		/* An operator's fence of an earlier incarnation may run too. */
		if (p == NULL ||
		    (note->inc < p->fence_inc && p->fence_result_by != 0))
			return false;
		p->fence_until = note->fence_runs.until;
		p->fence_result_by = note->fence_runs.result_by;
		p->fence_inc = note->inc;
		break;
	case NOTE_FENCED:
		member_fenced(m, note->node, note->inc, note->fenced.evidence);
		break;
	case NOTE_PEER_QUALITY:
		if (p != NULL)
			p->quality = note->peer_quality;
		break;
	case NOTE_PEER_AWAITED:
		if (p != NULL)
			provider_awaited(m, p, note->peer_awaited);
		break;
	case NOTE_MESSAGE:
		message(m, note, bus);
		break;
	case NOTE_FLUSHED:
		part_flushed(m, note, bus);
		break;
	case NOTE_TRIMMED:
		part_trimmed(m, note, bus);
		break;
	case NOTE_CLEAR:
		part_clear(m, note, bus);
		break;
	case NOTE_QUORUM:
		part_quorum(m, note, bus);
		if (m->phase == PH_STEADY)
			member_check_peers(m, bus);
		break;
	case NOTE_SYNCED:
		m->synced = true;
		m->sync_epoch = note->synced.epoch;
		if (m->stored.prim_epoch == m->sync_epoch)
			part_table_says(m, bus);
		m->reelect = vote_outdated(m);
		break;
	case NOTE_VOTE_WISH:
		/* One that came as its view ended is over with it. */
		if (m->phase == PH_APPLY)
			return false;
		memcpy(&m->wish, note->vote_wish, sizeof(m->wish));
		m->reelect = vote_outdated(m);
		member_set_cause(m, "the operator changes votes");
		break;
	case NOTE_REQUEST:
		vote_command(m, note, bus);
		break;
	case NOTE_FITS:
		member_set_cause(m, "cluster.yaml has changed");
		break;
	case NOTE_QDEVICE_DONE:
		device_note(&m->device, note, bus);
		round_device(m, bus);
		device_missed(m, bus);
		break;
	case NOTE_CONF:
		new_conf(m, note->conf.device_changed, bus);
		break;
	default:
		return false;
	}
	return true;
}

void
member_note(struct member *m, const struct note *note, struct bus *bus)
{
	bool ours, outvoted = member_is_outvoted(m);

	m->now = bus->now;
	ours = take_note(m, note, bus);
	if (!outvoted && member_is_outvoted(m))
		bus_note(bus, NOTE_OUTVOTED, NULL, 0);
	if (ours)
		evaluate(m, bus);
	if (ours && m->started)
		member_publish(m, bus);
	done(m, ours && m->started);
}

void
member_report(struct member *m, const void *report, struct bus *bus)
{
	m->now = bus->now;
	provider_take(m, report, bus);
	evaluate(m, bus);
	member_publish(m, bus);
	done(m, true);
}

void
member_start(struct member *m, uint64_t from, struct bus *bus)
{
	m->started = true;
	m->now = bus->now;
	m->quiet_until = from;
	m->start_at = from + 3 * m->conf->heartbeat_us;
	if (from > bus->now)
		bus_event(bus, EVK_VIEW, EVL_WARN,
		    "this node joins no view for %llu ms, because its last run "
		    "had a longer failure_timeout, on which other nodes may "
		    "still rely",
		    (unsigned long long)((from - bus->now) / 1000));
	member_set_cause(m, "this node started");
	member_use_epoch(m, m->stored.epoch + 1, bus);
	device_expect(&m->device, m->stored.told, m->stored.asked);
	device_start(&m->device, m->stored.epoch, bus);
	evaluate(m, bus);
	done(m, false);
}

void
member_stop(struct member *m, struct bus *bus)
{
	/* Nothing else was agreed to: then the next view is not our affair. */
	bool left = m->phase == PH_STEADY && m->view.primary &&
	    m->nchain == 0 && m->stored.attempts.n == 0;
	unsigned i;

	m->stopped = true;
	for (i = 0; i < m->stored.n; i++) {
		if (m->stored.members[i].node != m->self ||
		    m->stored.members[i].inc != m->inc)
			continue;
		m->stored.members[i].clean = true;
		m->stored.members[i].left = left;
	}
	/* On disk before anybody hears of it. */
	bus_note(bus, NOTE_STORE, NULL, 0);
	member_publish(m, bus);
	done(m, false);
}

/* Goes on as if the time had not passed. */
void
member_overslept(struct member *m, uint64_t late)
{
	/* The others had no chance to answer us, or to form our view. */
	m->round.deadline += late;
	m->round.limit += late;
	if (m->round.join_until != UINT64_MAX)
		m->round.join_until += late;
	if (m->need_since != UINT64_MAX)
		m->need_since += late;
	done(m, false);
}

void
member_timers(struct member *m)
{
	done(m, false);
}

void
member_mute(struct member *m, bool mute, uint64_t now)
{
	if (!mute && now - m->mute > m->conf->heartbeat_us) {
		round_asks(m, now);
		if (m->need_since != UINT64_MAX)
			m->need_since = now;
		done(m, false);
	}
	m->mute = mute ? now : 0;
}

/* The timer is that of the whole node: mostly there is nothing for us (M7). */
void
member_timer(struct member *m, struct bus *bus)
{
	if (!m->started || m->stopped)
		return;
	if (m->looked && bus->now < m->look_at)
		return;
	m->now = bus->now;
	device_timer(&m->device, bus);
	round_device(m, bus);
	round_timer(m, bus);
	device_missed(m, bus);
	evaluate(m, bus);
	member_publish(m, bus);
	done(m, true);
}

uint64_t
member_deadline(const struct member *m)
{
	return m->look_at;
}

const struct view *
member_view(const struct member *m)
{
	return m->have_view ? &m->view : NULL;
}

bool
member_synced(const struct member *m)
{
	return m->sync_epoch == m->view.epoch;
}

uint64_t
member_session(const struct member *m, uint16_t node)
{
	unsigned i;

	for (i = 0; i < m->npeers; i++) {
		if (m->peers[i].node == node)
			return m->peers[i].up ? m->peers[i].inc : 0;
	}
	return 0;
}

bool
member_whole(const struct member *m, uint16_t node)
{
	unsigned i;

	for (i = 0; i < m->npeers; i++) {
		if (m->peers[i].node == node)
			return !m->peers[i].torn;
	}
	return true;
}

const struct member_stored *
member_get_stored(const struct member *m)
{
	return &m->stored;
}

void
member_mark_clean(struct member *m, uint16_t node, uint64_t inc,
    struct bus *bus)
{
	struct member_stored *s = &m->stored;

	for (unsigned i = 0; i < s->n; i++) {
		if (s->members[i].node != node || s->members[i].inc != inc ||
		    s->members[i].clean)
			continue;
		s->members[i].clean = true;
		bus_note(bus, NOTE_STORE, NULL, 0);
	}
}

void
member_check(const struct member *m)
{
	ASSERT(m->look_at == next_look(m));	 /* M7 */
	ASSERT(m->nheld == admit_count_held(m)); /* M7 */
	graph_check(m);				 /* M7 */
	if (!m->have_view)
		return;
	ASSERT(view_has(&m->view, m->self, m->inc)); /* M2 */
	ASSERT(m->view.epoch <= m->promised);	     /* M1 */
	ASSERT(m->promised <= m->stored.epoch);	     /* M6 */
	ASSERT(m->prim.epoch <= m->view.epoch);
	ASSERT(!m->view.primary || m->prim.epoch == m->view.epoch);
	ASSERT((m->view.features & ~m->features) == 0); /* M8 */
	for (const struct peer *p = m->peers; p < m->peers + m->npeers; p++)
		ASSERT(p->up || p->torn || !m->view.primary ||
		    !view_has(&m->view, p->node, p->inc)); /* M9 */
}
