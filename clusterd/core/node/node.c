/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The router.  One step takes one event, gives it to the module it is for,
 * and then routes notes, first in first out, until none is left.  Every note
 * type has its receivers in one fixed order; node_route.c has that table,
 * which is what "deterministic" rests on.
 *
 * Invariants:
 *   N1  a node that is dead or stopped does nothing any more;
 *   N2  time given to the modules never falls;
 *   N3  no note outlives its step;
 *   N4  what was put off, because more events were to follow, is due at once.
 *
 *   NEW -EV_START-> RUNNING -EV_STOP-> LEAVING -lockspaces left-> STOPPED
 *   RUNNING, LEAVING -NOTE_DIE-> DEAD
 */

#include <stdio.h>

#include "core/common/names.h"
#include "ipc/proto.h"
#include "node_internal.h"

/* A goodbye takes so much along, bytes; what is queued behind it is lost. */
#define LAST_WORDS 32768

static uint64_t
old_heard(const void *arg)
{
	return link_old_heard(((const struct node *)arg)->link);
}

/* In the order in which they get their notes; the keys want more to begin. */
static const struct svc_ops *const services[SVC_MAX] = {
	[SVC_GROUP] = &group_ops,
	[SVC_EVENT] = &evchan_ops,
	[SVC_LEVEL] = &levels_ops,
	[SVC_BARRIER] = &barrier_ops,
	[SVC_KV] = &kv_ops,
};

static bool
make_services(struct node *n, const struct node_config *nc)
{
	unsigned i;

	for (i = 0; i < SVC_MAX; i++) {
		if (services[i] == NULL)
			continue;
		n->svc[i] = svc_new(services[i], n->self, n->inc);
		if (n->svc[i] == NULL)
			return false;
	}
	n->keys = keys_new(n->conf, n->self, n->inc, &nc->keys, nc->secret,
	    old_heard, n);
	n->svc[SVC_KEYS] = (struct svc *)n->keys;
	return n->keys != NULL;
}

static bool
make_modules(struct node *n, const struct node_config *nc)
{
	struct member_stored stored;

	if (nc->stored == NULL ||
	    !member_stored_decode(&stored, nc->stored, nc->storedlen))
		memset(&stored, 0, sizeof(stored));
	n->link = link_new(n->conf, n->self, n->inc, &nc->keys);
	n->member = member_new(n->conf, n->self, n->inc, &stored);
	if (n->link != NULL && n->member != NULL)
		node_reload_begin(n, nc, &stored);
	n->removal = n->link == NULL ? NULL : removal_new(n, nc->has_past);
	n->lease = lease_new(n->conf, n->self, n->inc, n->link);
	n->order = order_new(n->self, n->inc);
	n->quorum = quorum_new(n->conf, n->self);
	n->lspace = lspace_new(n->conf, n->self, n->inc);
	n->dgrams = dgrams_new(n->conf, n->self);
	n->queries = show_remote_new(n);
	n->maint = maint_new(n);
	n->plock = plock_new(n->lspace, n->self, nc->lend);
	n->dlm = dlm_new(n->self, n->inc);
	n->client = client_new(n->conf, n->self);
	n->events = events_new(n->inc);
	n->fanout = n->bus.fanout = fanout_new();
	return n->fanout != NULL && n->conf_commit != NULL &&
	    n->removal != NULL && n->member != NULL && n->lease != NULL &&
	    n->order != NULL && n->quorum != NULL && n->lspace != NULL &&
	    n->dgrams != NULL && n->queries != NULL && n->maint != NULL &&
	    n->plock != NULL && n->dlm != NULL && n->client != NULL &&
	    n->events != NULL && node_fence_new(n, nc->watchdog_us) &&
	    make_services(n, nc);
}

struct node *
node_new(const struct node_config *nc)
{
	struct node *n = calloc(1, sizeof(*n));

	if (n == NULL)
		return NULL;
	n->conf = malloc(sizeof(*n->conf));
	if (n->conf == NULL) {
		free(n);
		return NULL;
	}
	*n->conf = *nc->conf;
	n->self = nc->self;
	n->inc = nc->incarnation;
	n->machine = nc->machine;
	n->proof.start_overs = nc->start_overs;
	n->state = NODE_NEW;
	n->next = UINT64_MAX;
	n->trace = nc->trace;
	n->trace_arg = nc->trace_arg;
	rng_seed(&n->rng, nc->seed);
	bus_init(&n->bus);
	n->bus.conf = n->conf;
	n->bus.rng = &n->rng;
	if (!make_modules(n, nc)) {
		node_free(n);
		return NULL;
	}
	return n;
}

void
node_free(struct node *n)
{
	unsigned i;

	if (n == NULL)
		return;
	fanout_free(n->fanout);
	show_remote_free(n->queries);
	free(n->maint);
	client_free(n->client);
	events_free(n->events);
	dlm_free(n->dlm);
	plock_free(n->plock);
	dgrams_free(n->dgrams);
	for (i = 0; i < SVC_MAX; i++)
		svc_free(n->svc[i]);
	lspace_free(n->lspace);
	free(n->victim_links);
	unfence_free(n->unfence);
	history_free(n->history);
	devices_free(n->devices);
	fencing_free(n->fencing);
	quorum_free(n->quorum);
	conf_commit_free(n->conf_commit);
	removal_free(n->removal);
	order_free(n->order);
	lease_free(n->lease);
	member_free(n->member);
	link_free(n->link);
	bus_clear(&n->bus);
	free(n->conf);
	free(n);
}

/*
 * Is the view we are in still to be believed in?  Looked at before anything is
 * done on its word, and after whatever may have changed it.
 */
static void
renew(struct node *n)
{
	if (n->state == NODE_DEAD || n->state == NODE_STOPPED)
		return;
	lease_renew(n->lease, &n->bus);
	removal_step(n->removal);
	node_drain(n);
	link_vouch(n->link, lease_vouches(n->lease),
	    lease_asks(n->lease, n->bus.now), n->bus.now);
}

/* Routes until no module has anything to add. */
static void
settle(struct node *n)
{
	do {
		node_drain(n);
		renew(n);
		if (n->state == NODE_RUNNING || n->state == NODE_LEAVING)
			order_flush(n->order, &n->bus);
	} while (n->bus.n > 0);
}

/*
 * A goodbye is a promise that this incarnation touches nothing shared any
 * more, so it is said only once every lockspace is left.
 */
static void
try_leave(struct node *n)
{
	bool busy = lspace_used_by(n->lspace, n->self, n->inc);
	/* Without them others mark values as not valid, and no more. */
	bool tells = dlm_tells(n->dlm) || link_queued(n->link) > LAST_WORDS;

	if (n->state != NODE_LEAVING)
		return;
	tells = tells && !maint_may_race(n->maint);
	if ((busy || tells) && n->bus.now < n->leave_deadline)
		return;
	/* The node takes part in no view while its peers store the report. */
	if (!busy && maint_report_leave(n->maint)) {
		member_stop(n->member, &n->bus);
		node_drain(n);
	}
	if (maint_awaits_peers(n->maint) && n->bus.now < n->leave_deadline)
		return;
	if (!busy) {
		link_flush(n->link, &n->bus);
		link_goodbye(n->link, &n->bus);
	}
	bus_event(&n->bus, EVK_NODE, busy ? EVL_WARN : EVL_INFO, "%s: %s",
	    bus_name(&n->bus, n->self),
	    busy ?
		"stops uncleanly, because its lockspaces could not be left in "
		"time" :
		"has left cleanly");
	node_store(n);
	actions_add(n->bus.out, ACT_STOPPED, NULL, 0)->code =
	    n->proof.leaves ? n->proof.start_overs : 0;
	n->state = NODE_STOPPED;
}

static void
start(struct node *n)
{
	uint64_t from;

	if (n->state != NODE_NEW)
		return;
	n->state = NODE_RUNNING;
	n->started = n->conf_since = n->bus.now;
	from = lease_start(n->lease, n->bus.now,
	    member_get_stored(n->member)->words);
	/* Both reserve what a later life must not use again. */
	member_start(n->member, from, &n->bus);
	link_timer(n->link, &n->bus);
	history_start(n->history, &n->bus);
	events_start(n->events, &n->bus);
	removal_start(n->removal);
}

static void
timer(struct node *n)
{
	link_timer(n->link, &n->bus);
	node_drain(n);
	if (n->state == NODE_DEAD)
		return;
	lease_timer(n->lease, &n->bus);
	member_timer(n->member, &n->bus);
	node_timers_due(n);
	node_drain(n);
	if (n->state == NODE_DEAD)
		return;
	fencing_timer(n->fencing, &n->bus);
	devices_timer(n->devices, &n->bus);
	unfence_timer(n->unfence, &n->bus);
	node_proof_timer(n);
	node_key_timer(n);
	node_guests_timer(n);
	node_repair_timer(n);
	conf_commit_timer(n->conf_commit, &n->bus);
	plock_timer(n->plock, &n->bus);
	dlm_timer(n->dlm, &n->bus);
	keys_timer(n->keys, &n->bus);
	node_grace_expire(n);
}

/* Clients come and go; one that comes while we leave is sent away. */
static void
client_input(struct node *n, const struct event *ev)
{
	static const char why[] = "the node leaves";
	struct action *act;

	if (ev->type == EV_CLIENT_OPEN && n->state == NODE_LEAVING) {
		act =
		    actions_add(n->bus.out, ACT_CLIENT_CLOSE, why, sizeof(why));
		act->client = ev->client;
		return;
	}
	if (ev->type != EV_CLIENT_ROOM)
		client_event(n->client, ev, &n->bus);
	else if (client_known(n->client, ev->client))
		fanout_set_writable(n->fanout, ev->client, ev->writable,
		    n->now);
}

static void
dispatch(struct node *n, const struct event *ev)
{
	switch (ev->type) {
	case EV_START:
		start(n);
		break;
	case EV_TIMER:
		timer(n);
		break;
	case EV_PACKET:
		link_packet(n->link, ev->link, ev->at, ev->data, ev->len,
		    &n->bus);
		break;
	case EV_CLIENT_OPEN:
	case EV_CLIENT_DATA:
	case EV_CLIENT_CLOSE:
	case EV_CLIENT_ROOM:
	case EV_MOUNT_ENDED:
	case EV_VOLUME_FAULTS:
	case EV_LET_GO:
		client_input(n, ev);
		break;
	case EV_PAST:
		if (ev->past == PAST_EVENT)
			events_loaded(n->events, ev->data, ev->len);
		else if (ev->past == PAST_REMOVED)
			removal_loaded(n->removal, ev->data, ev->len);
		else
			node_fence_event(n, ev);
		break;
	case EV_FENCE_DONE:
	case EV_FENCE_TESTED:
	case EV_UNFENCED:
		node_fence_event(n, ev);
		break;
	case EV_COVERAGE:
		lspace_set_covers(n->lspace, ev->data, ev->len, &n->bus);
		break;
	case EV_STORED:
		break;
	case EV_QDEVICE:
		node_device_done(n, ev);
		break;
	case EV_CONF:
		node_quorum_conf(n, ev->conf);
		break;
	case EV_RELOAD:
	case EV_RELOAD_ROW:
	case EV_CONF_EDITED:
	case EV_RELOADED:
	case EV_REVISE:
	case EV_REVISE_CHECKED:
	case EV_REVISED:
	case EV_KEYS_STORED:
		node_reload_event(n, ev);
		break;
	case EV_FLUSH:
		n->slow = ev->flush.slow;
		n->scarce = ev->flush.scarce;
		backpressure_stall(n, ev->flush.stall);
		break;
	case EV_GATEWAY:
		node_gateway_event(n, ev);
		break;
	case EV_ALERTS:
		node_note_alerts(n, ev);
		break;
	case EV_PROVIDER:
		node_provider_event(n, ev);
		break;
	case EV_CARRIER:
		member_carrier(n->member, ev->carrier, n->now);
		break;
	case EV_MAINT:
		maint_event(n->maint, ev);
		break;
	case EV_STOP:
		if (!maint_stays(n->maint))
			node_begin_leave(n, "it was asked to stop");
		break;
	}
}

/*
 * We were not run for so long that others may have given us up.  That our view
 * may be over is the lease's affair; but nobody else is to blame for it.
 */
static void
overslept(struct node *n, uint64_t late)
{
	if (late + 2 * n->conf->heartbeat_us >= n->conf->failure_timeout_us)
		member_overslept(n->member, late);
}

static void
hold_back(struct node *n, bool mute)
{
	if (mute == n->mute)
		return;
	n->mute = mute;
	link_mute(n->link, mute, n->now);
	member_mute(n->member, mute, n->now);
}

static void
send_all(struct node *n)
{
	while (n->state != NODE_STOPPED) {
		link_flush(n->link, &n->bus);
		if (n->bus.n == 0)
			break;
		settle(n);
	}
	node_drain(n);
}

/* "key drop" should succeed as soon as the witness has got the key in use. */
static void
await_witness_key(struct node *n)
{
	const struct keyring *ring = keys_ring(n->keys);

	if (ring->n == 2 && ring->use == ring->k[1].gen)
		member_await_witness_key(n->member, ring->use, n->now);
}

/* Everything that follows from the step, up to the datagrams. */
static void
finish(struct node *n)
{
	backpressure_step(n);
	settle(n);
	await_witness_key(n);
	if (maint_step(n->maint))
		node_begin_leave(n, maint_leave_reason(n->maint));
	if (n->bus.n > 0)
		settle(n);
	if (n->state == NODE_LEAVING) {
		try_leave(n);
		settle(n);
	}
	/* What was said before the end must still go out. */
	send_all(n);
	/* The shell cannot say yet that somebody has enough. */
	if (!n->mute)
		fanout_step(n->fanout, &n->bus);
	/* Another node may be given a piece of its answer, or asked for one. */
	if (n->bus.n > 0)
		send_all(n);
}

/* It asks every module about every peer: once in a step is enough. */
static uint64_t
next_deadline(const struct node *n)
{
	uint64_t d;

	if (n->state != NODE_RUNNING && n->state != NODE_LEAVING)
		return UINT64_MAX;
	if (n->put_off) /* N4 */
		return n->now;
	d = link_deadline(n->link);
	d = MIN(d, member_deadline(n->member));
	d = MIN(d, lease_deadline(n->lease));
	d = MIN(d, order_deadline(n->order));
	d = MIN(d, fencing_deadline(n->fencing));
	d = MIN(d, devices_deadline(n->devices));
	d = MIN(d, unfence_deadline(n->unfence));
	d = MIN(d, node_proof_deadline(n));
	d = MIN(d, node_key_deadline(n));
	d = MIN(d, node_guests_deadline(n));
	d = MIN(d, node_repair_deadline(n));
	d = MIN(d, conf_commit_deadline(n->conf_commit));
	d = MIN(d, removal_deadline(n->removal));
	d = MIN(d, plock_deadline(n->plock));
	d = MIN(d, dlm_deadline(n->dlm));
	d = MIN(d, keys_deadline(n->keys));
	d = MIN(d, node_grace_deadline(n));
	d = MIN(d, node_timers_deadline(n));
	if (!n->mute)
		d = MIN(d, fanout_deadline(n->fanout, n->now));
	d = MIN(d, backpressure_deadline(n));
	d = MIN(d, maint_deadline(n->maint));
	if (n->state == NODE_LEAVING)
		d = MIN(d, n->leave_deadline);
	return d;
}

void
node_step(struct node *n, const struct event *ev, struct actions *out)
{
	ASSERT(ev->now >= n->now);			       /* N2 */
	if (n->state == NODE_DEAD || n->state == NODE_STOPPED) /* N1 */
		return;
	if (n->state == NODE_NEW && ev->type != EV_START)
		return;
	n->now = ev->now;
	n->bus.now = ev->now;
	n->bus.wall = ev->wall;
	n->bus.out = out;
	n->bus.work = 0;
	if (n->state != NODE_NEW && ev->now > n->due)
		overslept(n, ev->now - n->due);
	hold_back(n, ev->mute);
	renew(n);
	dispatch(n, ev);
	n->put_off = ev->more && n->state == NODE_RUNNING;
	if (n->put_off)
		node_drain(n);
	else
		finish(n);
	ASSERT(n->bus.n == 0); /* N3 */
	node_guests_renew(n);
	/* A deadline in the past means at once. */
	n->next = next_deadline(n);
	n->due = MAX(n->next, n->now);
	n->bus.out = NULL;
}

uint64_t
node_deadline(const struct node *n)
{
	return n->next;
}

void
node_check(const struct node *n)
{
	unsigned i;

	ASSERT(n->bus.n == 0); /* N3 */
	if (n->state == NODE_DEAD || n->state == NODE_STOPPED)
		return;
	link_check(n->link);
	member_check(n->member);
	lease_check(n->lease);
	order_check(n->order);
	quorum_check(n->quorum);
	conf_commit_check(n->conf_commit);
	fencing_check(n->fencing);
	devices_check(n->devices);
	lspace_check(n->lspace);
	for (i = 0; i < SVC_MAX; i++) {
		if (n->svc[i] != NULL)
			svc_check(n->svc[i]);
	}
	dgrams_check(n->dgrams);
	show_remote_check(n->queries);
	plock_check(n->plock);
	dlm_check(n->dlm);
	client_check(n->client);
	fanout_check(n->fanout);
}
