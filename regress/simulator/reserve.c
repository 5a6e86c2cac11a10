/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "reserve": shared disks with persistent reservations.  Each node
 * that may write has a registered key, and a fence removes it.  The device
 * behaves like fence_scsi:
 *
 * 	on	registers the node's key, and reserves the disk if it is free
 * 	off	uses its own key to remove another node's; fails without a
 * 		reservation
 * 	status	reports a node without a key as off
 *
 * In the world "driver" it behaves like clusterd-reserve, whose "off" always
 * needs its own key.
 *
 * Without a reservation all nodes can write.  Faults: the agent is slow, fails,
 * or outlives its node's daemon; the disks lose all keys and the reservation,
 * until an operator or the driver (forget.c) repairs that.
 *
 * With all three of "driver", "storage" and "reserve", nodes also log in to the
 * array again: some or all of their paths then refuse their key, which stays
 * listed.  Only the first node has programs, so the others can start over.
 *
 * In the world "register", an operator registers any node's key at any time,
 * and types "fence test".
 *
 * INV_STALE  A fenced incarnation that has been told that its key is gone,
 *     while it had no quorum or had a rival, starts no fence and removes no
 *     key, and no volume resumes there (chk_fork.c).  A key that is restored
 *     before the node is told is excused, with the harm to that node's victims.
 * INV_CUT_OFF  No member that uses lockspaces loses disk access through another
 *     member's key.  A node starts over only without a client in a lockspace,
 *     and not together with another member.
 * INV_KEY  A fenced incarnation that had used anything never regains its key.
 *     No mount joins if all paths have refused the key since before it began.
 */

#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "config/conf_reservation.h"
#include "reserve.h"
#include "stagger.h"

enum step {
	RS_DONE = 0, /* an agent has finished */
	RS_NOTHING,  /* it was killed earlier */
	RS_LOSE,
	RS_REPAIR,
	RS_LOGIN,
	RS_REGISTER
};

static uint64_t
between(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->reserve->rng, hi - lo + 1);
}

static bool
chance(struct sim *s, unsigned percent)
{
	return !s->calm && !stagger_is_timed(s) &&
	    rng_below(&s->reserve->rng, 100) < percent;
}

static struct sim_event *
plan(struct sim *s, enum step step, uint64_t in)
{
	struct sim_event *e = heap_add(&s->heap, s->now + in, SE_RESERVE);

	e->what = (int)step;
	return e;
}

bool
reserve_has_logins(const struct sim *s)
{
	return world_is(s, WORLD_DRIVER) && world_is(s, WORLD_STORAGE) &&
	    world_is(s, WORLD_RESERVE);
}

void
reserve_draw(struct sim *s, struct conf *c)
{
	struct conf_device *d = &c->devices[c->ndevices];
	bool alone, storage = world_is(s, WORLD_STORAGE);
	unsigned i;

	if (c->ndevices == SIM_DEVICES_MAX ||
	    (!storage &&
		(!world_is(s, WORLD_RESERVE) || s->race || s->with_mounts)))
		return;
	s->reserve = calloc(1, sizeof(*s->reserve));
	ASSERT(s->reserve != NULL);
	sim_generator(s, 15, 0, 0, &s->reserve->rng);
	s->reserve->device = (uint16_t)c->ndevices;
	alone = chance(s, 40) || world_is(s, WORLD_STAGGER);
	strlcpy(d->name, "keys", sizeof(d->name));
	if (world_is(s, WORLD_DRIVER)) {
		d->driver = DRIVER_RESERVATION;
		c->fs[c->nfs++] = (struct conf_fs){ .name = "vol",
			.device = "/dev/disk/by-id/vol",
			.mount = "/vol" };
		alone &= s->watchdogs == NULL;
		guests_draw(s, c);
	} else
		strlcpy(d->agent, "fence_scsi", sizeof(d->agent));
	d->at_once = 1;
	d->timeout_us = between(s, 1, 3) * SEC;
	d->ntargets = c->nnodes;
	for (i = 0; i < c->nnodes; i++) {
		d->targets[i].node = c->nodes[i].id;
		level_add(&c->nodes[i], (uint16_t)c->ndevices, alone);
	}
	c->ndevices++;
	coverage_draw(s, &s->reserve->coverage, d);
	if (world_is(s, WORLD_RESERVE))
		(void)plan(s, RS_LOSE, between(s, 1, 8) * SEC);
	forget_draw(s);
	if (reserve_has_logins(s) && !forget_is_on(s))
		(void)plan(s, RS_LOGIN, between(s, 1, 4) * SEC);
	if (world_is(s, WORLD_REGISTER))
		(void)plan(s, RS_REGISTER, SEC);
}

void
reserve_free(struct sim *s)
{
	free(s->reserve);
	s->reserve = NULL;
}

bool
reserve_misses_mount(const struct sim *s, unsigned node)
{
	return coverage_misses(s, &s->reserve->coverage, node);
}

/* The oracles. */

static bool
uses(const struct sim *s, unsigned i)
{
	unsigned k;

	for (k = 0; k < SIM_CLIENTS; k++)
		if (s->nodes[i].clients[k].open &&
		    s->nodes[i].clients[k].joined)
			return true;
	return false;
}

static bool
knows(const struct sim *s, unsigned i, unsigned member)
{
	const struct node_view *v = &s->nodes[i].view;
	unsigned k;

	for (k = 0; k < v->n; k++)
		if (v->members[k] == s->nodes[member].id &&
		    v->incs[k] == s->nodes[member].inc)
			return true;
	return false;
}

bool
reserve_sees_mount(const struct sim *s, unsigned i, unsigned member)
{
	return node_on(s, member) && uses(s, member) && knows(s, i, member);
}

/*
 * Node i reserves the disks.  It cannot know of keys lost since its checks
 * began, and may not have heard of nodes that began to work later (unfence.4).
 */
static void
chk_cut_off(struct sim *s, unsigned i)
{
	const struct sim_reserve *r = s->reserve;
	unsigned k;

	for (k = 0; k < s->n; k++)
		if (k != i && !r->n[k].key && node_on(s, k) && uses(s, k) &&
		    (r->n[i].users >> k & 1) != 0 && knows(s, i, k) &&
		    r->lost < r->n[i].round)
			sim_fail(s, INV_CUT_OFF,
			    "n%u reserves the disks, and n%u works there without a "
			    "key",
			    s->nodes[i].id, s->nodes[k].id);
}

static void
chk_key(struct sim *s, unsigned i)
{
	const struct disk_user *u = &s->reserve->n[i];

	if (u->key && node_on(s, i) && u->fenced == s->nodes[i].inc &&
	    uses(s, i))
		sim_fail(s, INV_KEY,
		    "n%u was fenced, and the same life can write again",
		    s->nodes[i].id);
}

static void
chk_proven(struct sim *s, unsigned i)
{
	const struct sim_client *mount = &s->nodes[i].clients[0];
	const struct disk_user *u = &s->reserve->n[i];

	if (u->stale == PLUG_REFUSED && node_on(s, i) && mount->open &&
	    mount->joined && mount->id > u->last_client)
		sim_fail(s, INV_KEY, "n%u has mounted without a valid key",
		    s->nodes[i].id);
}

static bool
starts_over(const struct sim *s, unsigned i)
{
	return node_on(s, i) && s->nodes[i].core->proof.leaves;
}

void
reserve_check_close(struct sim *s, unsigned i)
{
	if (s->reserve != NULL && starts_over(s, i) && uses(s, i))
		sim_fail(s, INV_CUT_OFF, "n%u starts over while it works",
		    s->nodes[i].id);
}

void
reserve_start_over(struct sim *s, unsigned i, uint8_t count)
{
	const struct node_view *v = &s->nodes[i].view;
	struct sim_reserve *r = s->reserve;

	if (count == 0)
		return;
	for (unsigned k = 0; k < v->n; k++) {
		int at = node_index(s, v->members[k]);

		if (at >= 0 && r->n[at].left == v->incs[k])
			sim_fail(s, INV_CUT_OFF,
			    "n%u starts over together with n%u", s->nodes[i].id,
			    v->members[k]);
	}
	if (count != r->n[i].start_overs + 1 || count > 3)
		sim_fail(s, INV_CUT_OFF, "n%u starts over too often",
		    s->nodes[i].id);
	r->n[i].left = s->nodes[i].inc;
	r->n[i].start_overs = count;
}

uint8_t
reserve_get_start_overs(const struct sim *s, unsigned i)
{
	return s->reserve == NULL ? 0 : s->reserve->n[i].start_overs;
}

bool
reserve_is_cut(const struct sim *s, unsigned i)
{
	return !s->reserve->undone && !s->reserve->n[i].key &&
	    s->reserve->n[i].fenced == s->nodes[i].inc;
}

bool
reserve_is_ousted(const struct sim *s, unsigned i)
{
	return s->reserve != NULL && s->reserve->n[i].ousted == s->nodes[i].inc;
}

bool
reserve_is_undone(const struct sim *s)
{
	return s->reserve != NULL && s->reserve->undone;
}

bool
reserve_is_loser(const struct sim *s, unsigned i)
{
	return s->reserve != NULL && s->reserve->n[i].loser == s->nodes[i].inc;
}

void
reserve_check_input(struct sim *s, unsigned i, const struct event *ev)
{
	const struct sim_node *n = &s->nodes[i];
	struct disk_user *u;

	if (s->reserve == NULL)
		return;
	u = &s->reserve->n[i];
	if (ev->type == EV_UNFENCED && unfence_done(n->core->unfence))
		u->registered = n->inc;
	if (ev->req != 0 && ev->req == u->missed && u->registered == n->inc &&
	    (ev->type == EV_FENCE_TESTED || ev->type == EV_FENCE_DONE)) {
		if (!n->view.primary)
			u->told = n->inc;
		else if (s->race && u->ousted == n->inc && !s->reserve->undone)
			u->loser = n->inc;
	}
	if (u->told == n->inc && (u->ousted == n->inc || u->fenced == n->inc))
		u->loser = n->inc;
	if (n->view.primary)
		u->told = 0;
}

/* The agent. */

static bool
off(struct sim *s, unsigned i, unsigned victim, struct event *ev)
{
	struct sim_reserve *r = s->reserve;

	if (!r->held || r->n[i].stale == PLUG_REFUSED ||
	    ((r->n[victim].key || world_is(s, WORLD_DRIVER)) && !r->n[i].key))
		return false;
	if (r->n[victim].key && node_on(s, i) && node_on(s, victim) &&
	    knows(s, i, victim) && uses(s, victim))
		sim_fail(s, INV_CUT_OFF,
		    "n%u takes away the key of n%u, which is in its view and "
		    "works",
		    s->nodes[i].id, s->nodes[victim].id);
	/*
	 * Without its own key it cannot know why the victim has none (job.c).
	 */
	ev->proof = r->n[i].key ? FENCE_FABRIC : FENCE_UNPROVEN;
	r->undone |= world_is(s, WORLD_REGISTER) && r->n[i].key &&
	    reserve_is_ousted(s, i) && !reserve_is_loser(s, i);
	if (r->n[victim].key && !knows(s, i, victim))
		r->n[victim].ousted = r->n[victim].registered;
	forget_check_fence(s, victim);
	r->n[victim].key = false;
	if (ev->proof == FENCE_FABRIC)
		r->n[victim].fenced = s->nodes[victim].inc;
	storage_cut(s, victim);
	return true;
}

/* An agent of an earlier daemon is not judged by the checks of a later one. */
static void
on(struct sim *s, unsigned i, bool is_current)
{
	struct sim_reserve *r = s->reserve;
	const bool had_key = r->n[i].key;

	r->n[i].key = true;
	r->n[i].stale = PLUG_UNKNOWN;
	r->n[i].missed = 0;
	r->n[i].partial = false;
	if (is_current || !had_key)
		chk_key(s, i);
	if (r->held)
		return;
	if (is_current)
		chk_cut_off(s, i);
	if (is_current && r->lost < r->n[i].round && r->n[i].waits)
		forget_check_paths(s, i);
	r->held = true;
	sim_trace(s, "n%u reserves the disks", s->nodes[i].id);
}

/* Requests for a node's own key have their own number range (unfence.c). */
static bool
for_key(uint32_t req)
{
	return req >> 30 == 1;
}

/* An agent has finished.  A fencing agent is killed with its engine. */
static void
done(struct sim *s, const struct sim_event *e)
{
	bool same = node_on(s, e->node) && s->nodes[e->node].life == e->life;
	static const char why[] = "the disk does not answer";
	struct sim_reserve *r = s->reserve;
	struct event ev = { .req = e->req, .ok = e->ok };
	const bool is_current =
	    e->req == r->n[e->node].check && e->life == r->n[e->node].life;

	switch (e->link) {
	case FENCE_OFF:
		ev.type = EV_FENCE_DONE;
		s->fences--;
		ev.ok = e->ok && same && off(s, e->node, e->other, &ev);
		if (ev.ok && reserve_is_loser(s, e->node) &&
		    STAILQ_EMPTY(&s->nodes[e->node].held))
			sim_fail(s, INV_STALE,
			    "n%u removes a key after it has lost a fence",
			    s->nodes[e->node].id);
		break;
	case FENCE_UNFENCE:
		ev.type = EV_UNFENCED;
		ev.proof = FENCE_FABRIC;
		if (e->ok && (same || chance(s, 50)))
			on(s, e->node, is_current);
		if (same)
			forget_delay_unfencing(s, e->node);
		break;
	default:
		ev.type = EV_FENCE_TESTED;
		ev.plug = r->n[e->other].key ? PLUG_ON : PLUG_CUT;
		if (ev.plug == PLUG_ON && r->n[e->node].stale != PLUG_UNKNOWN)
			ev.plug = (uint8_t)r->n[e->node].stale;
		if (ev.plug != PLUG_CUT && !r->n[e->node].key &&
		    reserve_has_logins(s))
			ev.plug = PLUG_REFUSED;
		if (ev.plug != PLUG_CUT && !r->held &&
		    world_is(s, WORLD_DRIVER)) {
			ev.plug = PLUG_UNSAFE;
			ev.data = (const uint8_t *)RESERVE_MISSING;
			ev.len = strlen(RESERVE_MISSING);
		}
		break;
	}
	if (!ev.ok) {
		ev.proof = ev.plug = 0;
		ev.data = (const uint8_t *)why;
		ev.len = sizeof(why) - 1;
	}
	if (same && e->ok && !r->n[e->node].key) {
		if (e->link == FENCE_OFF && world_is(s, WORLD_DRIVER))
			ev.proof = FENCE_NO_KEY;
		if (ev.proof == FENCE_NO_KEY ||
		    (e->link == FENCE_TEST && e->other == e->node &&
			e->req != r->n[e->node].early))
			r->n[e->node].missed = e->req;
	}
	/* The checks continue only if the tested node has its key. */
	if (is_current &&
	    (e->link != FENCE_TEST || !ev.ok || ev.plug == PLUG_CUT))
		r->n[e->node].round = 0;
	if (same)
		node_input(s, e->node, &ev);
}

static uint64_t
list_users(const struct sim *s)
{
	uint64_t users = 0;

	for (unsigned k = 0; k < s->n; k++)
		users |= (uint64_t)uses(s, k) << k;
	return users;
}

bool
reserve_asked(struct sim *s, unsigned i, const struct action *act)
{
	struct sim_reserve *r = s->reserve;
	struct sim_event *e;
	uint64_t len;

	if (r == NULL || act->device != r->device)
		return false;
	if (act->code >= FENCE_CHECK) {
		forget_start_job(s, i, act);
		return true;
	}
	if (for_key(act->req)) {
		if (r->n[i].round == 0 ||
		    r->n[i].epoch != s->nodes[i].view.epoch) {
			r->n[i].round = s->now;
			r->n[i].users = list_users(s);
		}
		r->n[i].epoch = s->nodes[i].view.epoch;
		r->n[i].check = act->req;
		r->n[i].life = s->nodes[i].life;
	}
	/* unfence.4 excepts later users, and views with earlier releases. */
	if (act->type == ACT_UNFENCE) {
		r->n[i].users &= list_users(s);
		r->n[i].waits =
		    (s->nodes[i].core->repair.view.features & FEATURE_0_6) != 0;
	}
	len = between(s, 10 * MS, chance(s, 20) ? 2 * SEC : 300 * MS);
	e = plan(s, RS_DONE, MIN(len, act->timeout_us));
	e->node = i;
	e->other = (unsigned)node_index(s, act->node);
	e->life = s->nodes[i].life;
	e->req = act->req;
	e->gen = s->now + act->timeout_us;
	e->ok = len <= act->timeout_us && !chance(s, 10);
	e->link = act->type == ACT_FENCE_START ? FENCE_OFF :
	    act->type == ACT_UNFENCE	       ? FENCE_UNFENCE :
						 FENCE_TEST;
	if (e->link == FENCE_TEST && e->other == i &&
	    r->n[i].registered != s->nodes[i].inc)
		r->n[i].early = act->req;
	if (e->link == FENCE_OFF)
		s->fences++;
	return true;
}

/* Kills the agent, before or after it has removed the key. */
void
reserve_cancel(struct sim *s, unsigned i, uint32_t req)
{
	struct event ignored;
	struct sim_event *e;
	unsigned k;

	for (k = 0; s->reserve != NULL && k < s->heap.n; k++) {
		e = s->heap.v[k].e;
		if (e->type != SE_RESERVE || e->what != RS_DONE ||
		    e->node != i || e->req != req || e->link != FENCE_OFF ||
		    e->life != s->nodes[i].life)
			continue;
		if (e->ok && !stagger_lacks_array(s, i) && chance(s, 50))
			(void)off(s, i, e->other, &ignored);
		e->what = RS_NOTHING;
		s->fences--;
	}
}

/* The storage and its operator. */

void
reserve_lose_keys(struct sim *s)
{
	struct sim_reserve *r = s->reserve;
	unsigned i;

	sim_trace(s, "the shared disks have lost all keys");
	r->held = false;
	r->lost = s->now;
	for (i = 0; i < s->n; i++) {
		/* The incarnation has registered after that fence. */
		if (r->n[i].key)
			r->n[i].fenced = 0;
		r->n[i].key = r->n[i].partial = false;
	}
	if (!r->attended)
		(void)plan(s, RS_REPAIR, between(s, 1, 5) * SEC);
	r->attended = true;
}

/*
 * Nodes report lost keys: the operator registers the keys of all members, then
 * reserves.  This repeats, since an agent may have run meanwhile.
 */
static void
repair(struct sim *s)
{
	struct sim_reserve *r = s->reserve;
	unsigned i, k, at = 0;

	(void)plan(s, RS_REPAIR, 3 * SEC);
	if (forget_is_on(s) && chance(s, 70))
		return;
	if (!operator_is_advised(s, SIM_NODES_MAX, "has lost its key") &&
	    !operator_is_advised(s, SIM_NODES_MAX, RESERVE_MISSING) &&
	    !operator_is_advised(s, SIM_NODES_MAX, "key the disks have lost"))
		return;
	for (i = 1; i < s->n; i++)
		if (node_on(s, i) && s->nodes[i].view.primary &&
		    (!node_on(s, at) || !s->nodes[at].view.primary ||
			s->nodes[i].view.epoch > s->nodes[at].view.epoch))
			at = i;
	if (!node_on(s, at) || !s->nodes[at].view.primary)
		return;
	for (k = 0; k < s->n; k++)
		r->n[k].key |= node_on(s, k) && knows(s, at, k);
	r->held = true;
}

/*
 * One node logs in again, or all do.  A refused write ends the mount.  In the
 * end the operator registers the keys that the disks still list.
 */
static void
log_in(struct sim *s)
{
	unsigned chosen = (unsigned)between(s, 0, s->n - 1);
	bool all = chance(s, 30), now = chance(s, 5);

	(void)plan(s, RS_LOGIN, 200 * MS);
	for (unsigned i = 0; i < s->n; i++) {
		struct disk_user *u = &s->reserve->n[i];

		chk_proven(s, i);
		if (s->calm)
			u->stale = PLUG_UNKNOWN;
		if (!now || (i != chosen && !all) || !node_on(s, i))
			continue;
		sim_trace(s, "n%u logs in to the array again", s->nodes[i].id);
		u->stale = chance(s, 50) ? PLUG_REFUSED : PLUG_PATH;
		u->last_client = s->next_client;
		if (chance(s, 80))
			client_kill(s, i, 0);
	}
}

static void
register_any(struct sim *s)
{
	const unsigned i = (unsigned)between(s, 0, s->n - 1);

	if (s->phase != PH_FAULTS)
		return;
	(void)plan(s, RS_REGISTER, between(s, 10 * MS, 2 * SEC / s->n));
	if (chance(s, 50)) {
		sim_trace(s, "the operator registers the key of n%u",
		    s->nodes[i].id);
		s->reserve->n[i].key = true;
	} else if (node_on(s, i) && !s->nodes[i].paused)
		operator_orders(s, i, "fence-test", "");
}

/* Without the array, a job waits until its deadline, and then fails. */
static void
await_array(struct sim *s, const struct sim_event *job)
{
	struct sim_event *e = plan(s, RS_DONE, 100 * MS);

	e->node = job->node;
	e->other = job->other;
	e->link = job->link;
	e->life = job->life;
	e->req = job->req;
	e->gen = job->gen;
	e->ok = job->ok && e->at < job->gen;
}

void
reserve_event(struct sim *s, const struct sim_event *e)
{
	if (e->what == COVERAGE_STEP) {
		coverage_event(s, &s->reserve->coverage);
		return;
	}
	if (e->what >= STORAGE_STEPS) {
		storage_event(s, e);
		return;
	}
	if (e->what >= FORGET_STEPS) {
		forget_event(s, e);
		return;
	}
	switch ((enum step)e->what) {
	case RS_DONE:
		if (e->ok && stagger_lacks_array(s, e->node))
			await_array(s, e);
		else
			done(s, e);
		break;
	case RS_NOTHING:
		break;
	case RS_LOSE:
		if (chance(s, 40))
			reserve_lose_keys(s);
		break;
	case RS_REPAIR:
		repair(s);
		break;
	case RS_LOGIN:
		log_in(s);
		break;
	case RS_REGISTER:
		register_any(s);
		break;
	}
}
