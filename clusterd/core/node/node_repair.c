/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * With driver: reservation, notices that a disk has forgotten its keys, and
 * restores them together with all other nodes.
 *
 *   IDLE -no reservation-> PREPARE -> STORE -> REGISTER -> RESERVE -> IDLE
 *
 * node_repair.1  Each member checks its disks every CHECK_US.  A check decides
 *     nothing about a fence.  It starts the device tests, which report a loss.
 * node_repair.2  A member does its part of a step only while all nodes are
 *     members, no fence is unfinished, and it is not exposed (node_key.2).
 * node_repair.3  A step begins when all members have succeeded in the one
 *     before.  A failure or the end of the view ends the round, but no job.
 *     PREPARE changes nothing, so no node registers unless all probably can.
 * node_repair.4  STORE marks all nodes.  The reservation device does not
 *     fence a marked node, because a late registration would undo that fence.
 * node_repair.5  Only a node's own report clears its mark, when the driver has
 *     found that no registration can follow (outcome.1).  A report that arrives
 *     in the step STORE is older than the round, and is ignored.
 * node_repair.6  The state file says whether any node is marked, before a
 *     member reports STORE.  A view from scratch then marks all nodes.
 * node_repair.7  No node unfences itself or starts over while a member may be
 *     registering: a listed key may still be missing on some paths.
 * node_repair.8  A sighting (node_key.1) is harmless if our registration begins
 *     after it, or runs: we were a member, and have been marked since.  After a
 *     failure we keep the mark for that, while a disk is unreserved.
 * node_repair.9  Unfencing and an operator register outside any round.  So the
 *     driver is asked after each unfencing and each check, and no mount begins
 *     until the outcome is known, or our mark is delivered.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "config/conf_reservation.h"
#include "core/common/version.h"
#include "core/fencing/fencing_msg.h"
#include "node_internal.h"

#define CHECK_US   UINT64_C(20000000)
#define BUSY_US	   UINT64_C(1000000)
#define BUSY_TRIES 30
#define REPAIR_REQ (UINT32_C(0x19) << 27) /* between proofs and polls */

/* The view, if it is primary and synced, and has not begun to end. */
static const struct view *
get_view(const struct node *n)
{
	return n->repair.synced && !n->repair.ended ? &n->repair.view : NULL;
}

static bool
can_report(const struct node *n)
{
	const struct view *v = get_view(n);

	return v != NULL && (v->features & FEATURE_0_6) != 0;
}

/* node_repair.2 */
static bool
may_repair(const struct node *n)
{
	struct fencing_info fi;

	if (!can_report(n) || unfence_doubts_key(n->unfence))
		return false;
	for (unsigned i = 0; i < n->conf->nnodes; i++)
		if (view_find(get_view(n), n->conf->nodes[i].id) == NULL)
			return false;
	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++)
		if (fi.state != FS_DONE)
			return false;
	return true;
}

static void
order_report(struct node *n, enum repair_step step, bool ok)
{
	struct wbuf w;

	if (!can_report(n))
		return;
	n->repair.in_flight++;
	wbuf_init(&w, 32);
	wbuf_u8(&w, FM_REPAIR);
	wbuf_u16(&w, 0);
	wbuf_u64(&w, 0);
	wbuf_u64(&w, n->repair.view.epoch);
	wbuf_u8(&w, (uint8_t)step);
	wbuf_u8(&w, ok);
	ASSERT(!w.err);
	bus_note(&n->bus, NOTE_ORDER, w.data, w.len)->service = SVC_FENCE;
	wbuf_free(&w);
}

/* Marks. */

static bool
mark_all(struct node *n)
{
	bool done = true;

	for (unsigned i = 0; i < n->conf->nnodes; i++)
		done &=
		    fencing_set_mark(n->fencing, n->conf->nodes[i].id, true);
	return done;
}

/*
 * Earlier releases drop a longer file, so the bit is a remainder of the lease's
 * length.  That length is otherwise 7/8 of whole milliseconds.
 */
static bool
holds_mark(const struct member_stored *s)
{
	return s->words % 125 == 1;
}

void
node_repair_store(const struct node *n, struct member_stored *s)
{
	bool marked = n->repair.unsettled;

	for (unsigned i = 0; i < n->conf->nnodes; i++)
		marked |= fencing_has_mark(n->fencing, n->conf->nodes[i].id);
	while (holds_mark(s) != marked)
		s->words++;
}

void
node_repair_recall(struct node *n)
{
	n->repair.recalled = n->repair.unsettled =
	    conf_reservation(n->conf) != NULL &&
	    holds_mark(member_get_stored(n->member));
}

static bool
is_unsettled(const struct node *n, uint16_t node)
{
	return fencing_has_mark(n->fencing, node) ||
	    (node == n->self && n->repair.unsettled);
}

bool
node_repair_is_busy(const struct node *n)
{
	const struct view *v = get_view(n);

	for (unsigned i = 0; can_report(n) && i < v->n; i++)
		if ((n->repair.told >> i & 1) == 0 &&
		    is_unsettled(n, v->members[i].node))
			return true;
	return false;
}

/* node_repair.9.  An earlier report of ours may still clear the mark. */
bool
node_repair_bars_mounts(const struct node *n)
{
	const struct key_repair *r = &n->repair;

	return (r->view.features & FEATURE_0_6) != 0 &&
	    (!r->asked ||
		(r->unsettled &&
		    (r->in_flight > 0 ||
			!fencing_has_mark(n->fencing, n->self))));
}

uint16_t
node_repair_find_unknown(const struct node *n)
{
	const struct view *v = get_view(n);

	for (unsigned i = 0; v != NULL && i < v->n; i++)
		if (can_report(n) ?
			(n->repair.unknown >> i & 1) != 0 :
			fencing_has_mark(n->fencing, v->members[i].node))
			return v->members[i].node;
	return 0;
}

/* Jobs. */

static void
start_job(struct node *n, enum fence_action job)
{
	const struct conf_device *d = conf_reservation(n->conf);
	struct action *act = actions_add(n->bus.out, ACT_FENCE_TEST, NULL, 0);
	struct key_repair *r = &n->repair;

	r->req = act->req = ++r->last | REPAIR_REQ;
	r->job = job;
	act->code = job;
	act->node = n->self;
	act->life = n->inc;
	act->device = (uint16_t)(d - n->conf->devices);
	act->timeout_us = d->timeout_us;
	if (job == FENCE_CHECK)
		act->unkeyed = unfence_list_unkeyed(n->unfence);
	else if (job == FENCE_SETTLE)
		act->unkeyed = UINT32_MAX; /* it opens no disk */
}

static void
start_step(struct node *n)
{
	struct key_repair *r = &n->repair;

	r->due = false;
	if (r->failed || !may_repair(n)) {
		order_report(n, r->step, false);
	} else if (r->step == REPAIR_STORE) {
		node_store(n); /* node_repair.6 */
		order_report(n, r->step, true);
	} else if (r->step == REPAIR_REGISTER) {
		r->unsettled = true;
		r->keyless = unfence_done(n->unfence);
		n->key.seen_at = 0; /* node_repair.8 */
		start_job(n, FENCE_REGISTER);
	} else
		start_job(n,
		    r->step == REPAIR_PREPARE ? FENCE_PREPARE : FENCE_RESERVE);
}

static void
finish_step(struct node *n, bool ok, const char *text)
{
	struct key_repair *r = &n->repair;

	if (!ok && strcmp(r->why, text) != 0) {
		bus_event(&n->bus, EVK_FENCE, EVL_WARN,
		    "fence: the lost keys are not restored yet: %s; see: health",
		    text);
		(void)strlcpy(r->why, text, sizeof(r->why));
	}
	/* Our part of a later round is due until this job has ended. */
	if (r->step != REPAIR_IDLE && !r->due)
		order_report(n, r->step, ok);
}

/* node_repair.9.  A running query is older than the registration. */
void
node_repair_doubt_outcome(struct node *n)
{
	struct key_repair *r = &n->repair;

	if (r->job == FENCE_SETTLE)
		r->job = 0;
	r->asked = false;
	r->settle_at = n->now;
}

/* node_repair.1 */
static void
finish_check(struct node *n, enum fence_plug found)
{
	struct key_repair *r = &n->repair;

	r->check_at = n->now + CHECK_US;
	node_repair_doubt_outcome(n);
	if (found == PLUG_UNKNOWN)
		return;
	r->keyless &= found == PLUG_UNSAFE;
	if ((found != PLUG_ON) != devices_know_loss(n->devices))
		devices_test_reservation(n->devices, &n->bus);
	r->found = found;
	if (found == PLUG_UNSAFE && r->step == REPAIR_IDLE && may_repair(n))
		order_report(n, REPAIR_IDLE, true);
}

/* node_repair.5 */
static bool
may_settle(const struct node *n)
{
	const struct key_repair *r = &n->repair;

	return can_report(n) && r->step != REPAIR_STORE &&
	    !(r->step == REPAIR_REGISTER && r->due);
}

static void
report_outcome(struct node *n, bool known)
{
	struct key_repair *r = &n->repair;
	const ptrdiff_t own = view_find(&r->view, n->self) - r->view.members;

	if (!may_settle(n))
		return;
	r->asked = true;
	r->settle_at = known ? UINT64_MAX : n->now + CHECK_US;
	if (known && r->keyless) /* node_repair.8 */
		return;
	if (known == r->unsettled || (r->told >> own & 1) == 0)
		order_report(n, REPAIR_OUTCOME, known);
	r->unsettled = !known;
}

/* An error usually means that another run has not ended yet. */
static void
finish_settle(struct node *n, enum fence_plug plug)
{
	struct key_repair *r = &n->repair;

	r->tries = plug == PLUG_ON || plug == PLUG_UNSAFE ? 0 : r->tries + 1;
	r->settle_at = n->now + (r->tries < BUSY_TRIES ? BUSY_US : CHECK_US);
	if (r->tries == 0 ||
	    (r->tries >= BUSY_TRIES &&
		(is_unsettled(n, n->self) ||
		    lspace_list_unproven(n->lspace) != 0)))
		report_outcome(n, plug == PLUG_ON);
}

/* An exposed node runs no check, but health needs the tests for its step. */
static void
notice_loss(struct node *n, enum fence_plug plug)
{
	if (n->repair.found <= PLUG_ON)
		n->repair.check_at = n->now;
	if (plug != PLUG_CUT && unfence_doubts_key(n->unfence) &&
	    (!devices_know_loss(n->devices) ||
		devices_get_access(n->devices, n->self) == PLUG_CUT))
		devices_test_reservation(n->devices, &n->bus);
}

void
node_repair_observe(struct node *n, const struct event *ev, const char *text)
{
	const enum fence_plug plug =
	    ev->ok ? (enum fence_plug)ev->plug : PLUG_UNKNOWN;
	struct key_repair *r = &n->repair;
	const enum fence_action job = r->job;

	if (job == 0 || ev->req != r->req) {
		if ((ev->req & OWN_KEY_REQ) != 0 && plug_shows_loss(plug, text))
			notice_loss(n, plug);
		return;
	}
	r->job = 0;
	r->keyless &= job != FENCE_REGISTER || plug != PLUG_ON;
	if (job == FENCE_CHECK)
		finish_check(n, plug);
	else if (job != FENCE_SETTLE)
		finish_step(n, plug == PLUG_ON, text);
	else
		finish_settle(n, plug);
}

uint64_t
node_repair_deadline(const struct node *n)
{
	const struct key_repair *r = &n->repair;
	uint64_t at = r->due ? n->now : UINT64_MAX;

	if (get_view(n) == NULL || r->job != 0 || n->state != NODE_RUNNING)
		return UINT64_MAX;
	if (r->step == REPAIR_IDLE && unfence_done(n->unfence) &&
	    !unfence_doubts_key(n->unfence) && !n->conf->fence_manual)
		at = r->check_at;
	return may_settle(n) ? MIN(at, r->settle_at) : at;
}

void
node_repair_timer(struct node *n)
{
	const struct key_repair *r = &n->repair;

	if (node_repair_deadline(n) > n->now)
		return;
	if (may_settle(n) && r->settle_at <= n->now) {
		if (is_unsettled(n, n->self) || !r->asked)
			start_job(n, FENCE_SETTLE);
		else
			report_outcome(n, true);
	} else if (r->due)
		start_step(n);
	else
		start_job(n, FENCE_CHECK);
}

/* Rounds. */

static void
enter_step(struct node *n, enum repair_step step)
{
	struct key_repair *r = &n->repair;

	r->step = step;
	r->due = step != REPAIR_IDLE;
	r->reported = 0;
	r->failed = false;
	if (step == REPAIR_STORE) {
		r->failed = !mark_all(n); /* node_repair.4 */
		r->told = r->settle_at = 0;
	}
}

/* The tests report the loss if the round takes long. */
static void
begin_round(struct node *n)
{
	enter_step(n, REPAIR_PREPARE);
	n->repair.found = PLUG_UNSAFE;
	if (!devices_know_loss(n->devices))
		devices_test_reservation(n->devices, &n->bus);
}

static void
end_round(struct node *n)
{
	struct key_repair *r = &n->repair;

	if (!r->failed) {
		bus_event(&n->bus, EVK_FENCE, EVL_WARN,
		    "fence: all nodes have restored their keys, because a disk "
		    "of device %s had lost its reservation",
		    conf_reservation(n->conf)->name);
		r->why[0] = '\0';
		r->found = PLUG_ON;
		devices_test_reservation(n->devices, &n->bus);
	}
	r->check_at = n->now + CHECK_US;
	enter_step(n, REPAIR_IDLE);
}

/* node_repair.5 */
static void
take_outcome(struct node *n, uint16_t node, uint64_t bit, bool known)
{
	struct key_repair *r = &n->repair;

	if (r->step == REPAIR_STORE)
		return;
	if (!known && (r->unknown & bit) == 0)
		bus_event(&n->bus, EVK_FENCE, EVL_WARN,
		    "fence: no reservation can fence %s, because a registration "
		    "of its key got no answer; see: health",
		    bus_name(&n->bus, node));
	r->told |= bit;
	r->unknown = known ? r->unknown & ~bit : r->unknown | bit;
	if (fencing_has_mark(n->fencing, node) == known)
		bus_note(&n->bus, NOTE_STORE, NULL, 0);
	(void)fencing_set_mark(n->fencing, node, !known);
}

static void
take_report(struct node *n, const struct view *v, const struct note *note)
{
	const struct view_member *m = view_find(v, note->node);
	struct key_repair *r = &n->repair;
	uint64_t epoch, bit;
	unsigned type, step;
	struct rbuf in;
	bool ok;

	rbuf_init(&in, note->data, note->len);
	type = rbuf_u8(&in);
	(void)rbuf_u16(&in);
	(void)rbuf_u64(&in);
	epoch = rbuf_u64(&in);
	step = rbuf_u8(&in);
	ok = rbuf_u8(&in) != 0;
	if (type != FM_REPAIR || !rbuf_done(&in) || epoch != v->epoch ||
	    m == NULL)
		return;
	r->in_flight -= m->node == n->self && r->in_flight > 0;
	bit = UINT64_C(1) << (m - v->members);
	if (step == REPAIR_OUTCOME)
		take_outcome(n, m->node, bit, ok);
	if (step != r->step)
		return;
	if (step == REPAIR_IDLE) {
		begin_round(n);
		return;
	}
	r->reported |= bit;
	r->failed |= !ok;
	if (r->reported != UINT64_MAX >> (64 - v->n)) /* node_repair.3 */
		return;
	if (r->failed || step == REPAIR_RESERVE)
		end_round(n);
	else
		enter_step(n, r->step + 1);
}

void
node_repair_note(struct node *n, const struct note *note)
{
	struct key_repair *r = &n->repair;

	if (conf_reservation(n->conf) == NULL)
		return;
	/* Reports count until the next primary view, alike on all members. */
	if (note->type == NOTE_VIEW && note->view->primary) {
		r->view = *note->view;
		r->synced = r->ended = false;
		r->told = r->unknown = r->settle_at = r->in_flight = 0;
		enter_step(n, REPAIR_IDLE);
	} else if (note->type == NOTE_VIEW || note->type == NOTE_WEDGE) {
		r->ended = true;
	} else if (note->type == NOTE_SYNCED &&
	    note->synced.epoch == r->view.epoch) {
		r->synced = true;
		r->recalled = false;
	} else if (note->type == NOTE_ORDERED)
		take_report(n, &r->view, note);
	/* node_repair.6.  A snapshot replaces the marks. */
	if ((note->type == NOTE_VIEW || note->type == NOTE_SNAP_LOAD) &&
	    r->recalled && r->view.scratch)
		(void)mark_all(n);
}
