/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides whether this incarnation has lost a fence.  A missing key does not
 * show that, since the array may have forgotten all keys.  Nor does a present
 * key refute it, since an operator may have registered the key again.
 *
 * node_key.1  A sighting is a positive report that our key is missing on a disk
 *     where this incarnation had registered before the query began.  It comes
 *     from a device test, a proof, a fence or a poll.  An error is no sighting.
 * node_key.2  The node is exposed while it has no primary view, and while
 *     unfence.6 doubts its key.  A sighting is harmless once each member has
 *     vouched for our view after it.  If the node is exposed before that, the
 *     incarnation has lost a fence, for good; node_key.5 is the exception.
 * node_key.3  The mounts of that incarnation end at once, because their cached
 *     locks would let them write with a restored key.  It runs no fence device
 *     (fencing_key.4), and ends by unfence.8.
 * node_key.4  An exposed node polls the keys of the absent nodes, and its own
 *     only if one of those is listed.  So no poll ends a mount on an array that
 *     has forgotten all keys.  Before the registration, the result of a poll
 *     changes only the advice.
 * node_key.5  Without a primary view, a sighting starts a new poll at once.  If
 *     each disk reports that no absent node has a key either, the sighting
 *     stays undecided until the next primary view, where node_key.2 applies.
 *     An error in that poll, or a listed key in any poll until then, means a
 *     lost fence, even if our key is back.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "config/conf_reservation.h"
#include "node_internal.h"

#define FIRST_US  UINT64_C(2000000) /* most fences and joins end sooner */
#define POLL_US	  UINT64_C(5000000)
#define FAILED_US UINT64_C(30000000)
#define POLL_REQ  (UINT32_C(7) << 29) /* above those of proofs */

static bool
has_primary_view(const struct node *n)
{
	const struct view *v = member_view(n->member);

	return v != NULL && v->primary;
}

static bool
is_exposed(const struct node *n)
{
	return !has_primary_view(n) || unfence_doubts_key(n->unfence);
}

static bool
is_vouched_after(const struct node *n, uint64_t time)
{
	const struct view *v = member_view(n->member);

	for (const struct view_member *m = v->members; m < v->members + v->n;
	     m++)
		if (m->node != n->self &&
		    link_vouched(n->link, m->node, m->inc, v->epoch) <= time)
			return false;
	return true;
}

/* node_key.3 */
static void
concede_fence(struct node *n)
{
	const struct client_mount *m;

	n->key.lost = true;
	n->key.seen_at = n->key.disks = 0;
	bus_event(&n->bus, EVK_FENCE, EVL_WARN,
	    "fence: the mounts here are withdrawn, and this node "
	    "fences no other, because its key is gone and another "
	    "node may have fenced it; see: status");
	unfence_concede(n->unfence, &n->bus);
	fencing_concede(n->fencing, &n->bus);
	for (unsigned i = client_mounts(n->client, &m); i-- > 0;)
		client_close(n->client, m[i].client,
		    "this node has lost its key", &n->bus);
}

void
node_key_restart(struct node *n)
{
	struct key_watch *k = &n->key;

	if (k->req != 0)
		actions_add(n->bus.out, ACT_FENCE_CANCEL, NULL, 0)->req =
		    k->req;
	k->req = k->disks = k->device = k->peer = 0;
	k->beaten &= k->lost || !has_primary_view(n);
	if (k->seen_at != 0 && (k->beaten || unfence_doubts_key(n->unfence)))
		concede_fence(n);
	k->at = n->now + (k->seen_at != 0 ? 0 : FIRST_US);
}

static void
take_sighting(struct node *n)
{
	if (n->key.lost || !unfence_done(n->unfence))
		return;
	if (n->repair.keyless) /* node_repair.8 */
		return;
	n->key.seen_at = n->key.at = n->now;
	n->key.excused = false;
	if (unfence_doubts_key(n->unfence))
		concede_fence(n);
	else if (!has_primary_view(n))
		node_key_restart(n); /* node_key.5 */
}

static void
query_key(struct node *n, uint16_t node)
{
	struct action *act = actions_add(n->bus.out, ACT_FENCE_TEST, NULL, 0);
	struct key_watch *k = &n->key;

	k->own = node == n->self;
	k->req = act->req = ++k->last | POLL_REQ |
	    (k->own && unfence_done(n->unfence) ? OWN_KEY_REQ : 0);
	act->code = FENCE_TEST;
	act->node = node;
	act->life = k->own ? n->inc : 0;
	act->device = k->device;
	act->timeout_us = n->conf->devices[act->device].timeout_us;
	if (unfence_done(n->unfence))
		act->unkeyed = unfence_list_unkeyed(n->unfence);
	/* The driver reports a key as missing if any one disk lacks it. */
	if (k->disks != 0)
		act->unkeyed = ~(k->disks & -k->disks);
	k->disks &= k->disks - 1;
}

/* Could that absent node have removed our key with this device? */
static bool
may_have_won(const struct node *n, const struct conf_device *d, uint16_t node)
{
	return conf_agent_reserves(d) && conf_device_target(d, node) != -1 &&
	    conf_device_target(d, n->self) != -1 &&
	    view_find(member_view(n->member), node) == NULL &&
	    (d->driver != DRIVER_RESERVATION ||
		(conf_volumes_of(n->conf, node) &
		    conf_volumes_of(n->conf, n->self)) != 0);
}

/* node_key.4 */
static void
poll_next(struct node *n)
{
	const struct conf *c = n->conf;
	struct key_watch *k = &n->key;

	if (k->disks != 0) {
		query_key(n, c->nodes[k->peer - 1].id);
		return;
	}
	/* NOLINTNEXTLINE(bugprone-too-small-loop-variable): devices are few */
	for (; k->device < c->ndevices; k->device++, k->peer = 0) {
		while (k->peer < c->nnodes) {
			const uint16_t node = c->nodes[k->peer++].id;

			if (!may_have_won(n, &c->devices[k->device], node))
				continue;
			if (k->seen_at != 0)
				k->disks = conf_volumes_of(c, node) &
				    conf_volumes_of(c, n->self) &
				    ~unfence_list_unkeyed(n->unfence);
			query_key(n, node);
			return;
		}
	}
	k->device = 0;
	k->excused = true;
	k->at = n->now + POLL_US;
}

static void
finish_poll(struct node *n, const struct event *ev)
{
	struct key_watch *k = &n->key;
	const bool listed =
	    ev->ok && (ev->plug == PLUG_ON || ev->plug > PLUG_CUT);
	const bool missing = ev->ok && ev->plug == PLUG_CUT;

	k->req = 0;
	if (k->seen_at != 0 && ev->plug == PLUG_BUSY) {
		node_key_restart(n);
		k->at = n->now + FIRST_US;
		return;
	}
	if (k->seen_at != 0 && (k->excused ? listed : !missing))
		concede_fence(n); /* node_key.5 */
	if (listed && !k->own) {
		query_key(n, n->self);
		return;
	}
	if (k->own)
		k->peer = CONF_NODES_MAX; /* on to the next device */
	if (!ev->ok && ev->plug != PLUG_BUSY)
		k->at = n->now + FAILED_US;
	k->beaten = k->own && missing && is_exposed(n);
}

/* node_key.1 */
static bool
is_sighting(const struct node *n, const struct event *ev)
{
	if (ev->type == EV_FENCE_DONE)
		return !ev->ok && ev->proof == FENCE_NO_KEY &&
		    unfence_list_unkeyed(n->unfence) == 0;
	return ev->type == EV_FENCE_TESTED && ev->ok && ev->plug == PLUG_CUT &&
	    (ev->req & OWN_KEY_REQ) != 0;
}

void
node_key_observe(struct node *n, const struct event *ev)
{
	if (ev->req != 0 && ev->req == n->key.req)
		finish_poll(n, ev);
	if (is_sighting(n, ev))
		take_sighting(n);
}

/* A node that has never been a member was never fenced. */
static bool
must_poll(const struct node *n)
{
	return n->key.req == 0 && !n->key.beaten && is_exposed(n) &&
	    member_view(n->member) != NULL &&
	    (unfence_done(n->unfence) || !has_primary_view(n)) &&
	    member_get_stored(n->member)->prim_epoch != 0 &&
	    fencing_uses_keys(n->fencing);
}

static bool
awaits_vouchers(const struct node *n)
{
	return n->key.seen_at != 0 && has_primary_view(n);
}

uint64_t
node_key_deadline(const struct node *n)
{
	return awaits_vouchers(n) || must_poll(n) ? n->key.at : UINT64_MAX;
}

void
node_key_timer(struct node *n)
{
	struct key_watch *k = &n->key;

	if (node_key_deadline(n) > n->now)
		return;
	if (!awaits_vouchers(n))
		poll_next(n);
	else if (is_vouched_after(n, k->seen_at)) /* node_key.2 */
		k->seen_at = 0;
	else
		k->at = n->now + n->conf->heartbeat_us;
}
