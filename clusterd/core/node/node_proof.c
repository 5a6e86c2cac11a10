/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * With driver: reservation, proves this node's access to its disks before each
 * mount, and starts over if the node lacks its key.  A key belongs to one login
 * on one path, so a new login or a new path has none.  A proof is a device test
 * of this node itself, and registers nothing.
 *
 * node_proof.1  A mount joins its lockspace only when a proof of its disk has
 *     just passed.  On an idle node a proof covers all disks.  Otherwise, and
 *     after a failure, each volume gets its own, so a bad disk blocks no other.
 * node_proof.2  Only a new incarnation registers on a reserved disk again.
 *     The node leaves cleanly for that, if no mount, service or job can end, if
 *     no fence can have removed the key, and if the registration can succeed.
 * node_proof.3  A node starts over at most START_OVERS times in a row.  The
 *     count ends with an incarnation that has had access, and is STABLE_US old.
 * node_proof.4  Nodes start over one at a time, since each counts on the
 *     others' votes.  A node orders a claim, and yields to another's earlier
 *     claim.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "config/conf_reservation.h"
#include "core/common/version.h"
#include "core/fencing/fencing_msg.h"
#include "node_internal.h"

#define START_OVERS 3
#define STABLE_US   UINT64_C(600000000)
#define RETRY_US    UINT64_C(1000000)
#define RETRY_MAX   30
#define IDLE_US	    UINT64_C(5000000)
#define TURN_US	    UINT64_C(10000000)	/* above the limit of a leave */
#define PROOF_REQ   (UINT32_C(3) << 30) /* above those of device tests */

/* Is this the only side with quorum, and has no fence been left unfinished? */
static bool
is_settled(const struct node *n)
{
	const struct view *v = member_view(n->member);
	struct fencing_info fi;

	if (v == NULL || lspace_frozen(n->lspace) ||
	    (v->features & FEATURE_0_4) == 0)
		return false;
	/* A complete pair with two_node has no other side. */
	if (view_forks(v) && (v->tally.rule != VOTE_TWO_NODE || v->n < 2))
		return false;
	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++)
		if (fi.state != FS_DONE || fi.cut)
			return false;
	return unfence_is_idle(n->unfence) && !node_repair_is_busy(n);
}

/*
 * Would the other members' work survive a restart of this node?  Without quorum
 * a mount only pauses, unless a watchdog is armed.  Without another member,
 * wait_for_all would keep this node from regaining quorum.
 */
static bool
is_dispensable(const struct node *n)
{
	struct ls_info ls;

	if (member_view(n->member)->n == 1)
		return false;
	if (maint_keeps_quorum_without(n->maint, n->self))
		return true;
	for (unsigned i = 0; lspace_info(n->lspace, i, &ls); i++)
		if (conf_fs_byname(n->conf, ls.name) == NULL)
			return false;
	return !fencing_any_armed(n->fencing);
}

static unsigned
count_start_overs(const struct node *n)
{
	return n->proof.passed && n->now - n->started >= STABLE_US ?
	    0 :
	    n->proof.start_overs;
}

/* node_proof.2 and 3.  In a stop, the others may need this node's vote. */
static bool
may_start_over(const struct node *n)
{
	return count_start_overs(n) < START_OVERS && is_settled(n) &&
	    lspace_is_idle(n->lspace) && !client_any_shares(n->client) &&
	    !maint_sees_stop(n->maint) && is_dispensable(n);
}

/*
 * After a loss of all keys, unfence.4 would keep the next incarnation out of
 * every lockspace.  A test with PLUG_REFUSED has seen that member's key after
 * the loss of ours.
 */
static bool
is_only_loss(const struct node *n)
{
	const struct view *v = member_view(n->member);

	for (const struct view_member *m = v->members; m < v->members + v->n;
	     m++)
		if (m->node != n->self &&
		    lspace_used_by(n->lspace, m->node, m->inc) &&
		    devices_get_access(n->devices, m->node) != PLUG_REFUSED)
			return false;
	return devices_get_access(n->devices, n->self) == PLUG_CUT;
}

/* node_proof.4.  If the claim fails, another proof follows. */
static void
claim_turn(struct node *n, const char *why)
{
	static const uint8_t claim[11] = { FM_START_OVER }; /* node and inc 0 */
	struct access_proof *p = &n->proof;

	p->blocked = lspace_list_unproven(n->lspace);
	p->at = MAX(n->now + RETRY_US, p->yields);
	(void)strlcpy(p->why, why, sizeof(p->why));
	if (n->now >= p->yields)
		bus_note(&n->bus, NOTE_ORDER, claim, sizeof(claim))->service =
		    SVC_FENCE;
}

void
node_proof_take_claim(struct node *n, const struct note *note)
{
	struct access_proof *p = &n->proof;
	char why[384];

	if (note->len == 0 || note->data[0] != FM_START_OVER)
		return;
	if (note->node != n->self)
		p->yields = n->now + TURN_US + n->conf->failure_timeout_us / 2;
	if (note->inc != n->inc || n->now < p->yields ||
	    n->state != NODE_RUNNING || !may_start_over(n))
		return;
	p->start_overs = (uint8_t)(count_start_overs(n) + 1);
	p->leaves = true;
	(void)snprintf(why, sizeof(why),
	    "it starts over to register its key again (attempt %u of %u): %s",
	    p->start_overs, START_OVERS, p->why);
	client_defer_commands(n->client,
	    "this node starts over to register its key again, which takes a "
	    "few seconds; then repeat the command",
	    &n->bus);
	node_begin_leave(n, why);
}

static uint32_t
list_registered(const struct node *n)
{
	return conf_volumes_of(n->conf, n->self) &
	    ~unfence_list_unkeyed(n->unfence);
}

uint64_t
node_proof_deadline(const struct node *n)
{
	const struct access_proof *p = &n->proof;
	uint32_t waiting;

	if (n->state != NODE_RUNNING || p->req != 0 ||
	    lspace_frozen(n->lspace) || node_repair_bars_mounts(n))
		return UINT64_MAX;
	waiting = lspace_list_unproven(n->lspace);
	if ((waiting & (p->singly | ~p->blocked)) != 0)
		return n->now;
	if (waiting != 0 ||
	    plug_lacks_key(devices_get_access(n->devices, n->self)))
		return p->at;
	return UINT64_MAX;
}

/* Requires two idle polls in a row, so that "node standby" gets its answer. */
static bool
poll_idle(struct node *n)
{
	struct access_proof *p = &n->proof;
	bool was_idle = p->was_idle;

	p->at = n->now + IDLE_US;
	p->was_idle = may_start_over(n);
	return was_idle && p->was_idle;
}

void
node_proof_timer(struct node *n)
{
	const struct conf_device *d = conf_reservation(n->conf);
	struct access_proof *p = &n->proof;
	struct action *act;
	uint32_t waiting;

	if (node_proof_deadline(n) > n->now)
		return;
	waiting = lspace_list_unproven(n->lspace);
	if (waiting == 0 && !poll_idle(n))
		return;
	p->singly &= waiting;
	if (p->singly == 0 && !lspace_is_idle(n->lspace))
		p->singly = waiting;
	p->whole = p->singly == 0;
	p->scope = p->whole ? list_registered(n) : p->singly & -p->singly;
	p->singly &= ~p->scope;
	act = actions_add(n->bus.out, ACT_FENCE_TEST, NULL, 0);
	p->req = act->req = ++p->last | PROOF_REQ | OWN_KEY_REQ;
	act->code = FENCE_TEST;
	act->node = n->self;
	act->life = n->inc;
	act->device = (uint16_t)(d - n->conf->devices);
	act->timeout_us = d->timeout_us;
	act->unkeyed = ~p->scope;
}

static bool
has_full_access(enum fence_plug plug)
{
	return plug == PLUG_ON || plug >= PLUG_UNFIT;
}

static void
block_mounts(struct node *n, const char *why)
{
	struct access_proof *p = &n->proof;
	const uint32_t waiting = lspace_list_unproven(n->lspace);

	p->blocked = (p->blocked | p->scope) & waiting;
	if ((p->scope & (p->scope - 1)) != 0) {
		p->singly = p->blocked;
		return;
	}
	p->at = n->now + RETRY_US * MIN(1u << MIN(p->failed, 5u), RETRY_MAX);
	p->failed++;
	if (p->blocked != 0 && strcmp(p->why, why) != 0)
		bus_event(&n->bus, EVK_FENCE, EVL_WARN,
		    "fence: a mount waits, because this node's access to its "
		    "disk is not proven: %s; see: health",
		    why);
	(void)strlcpy(p->why, why, sizeof(p->why));
}

bool
node_proof_finish(struct node *n, const struct event *ev, const char *text)
{
	const enum fence_plug plug =
	    ev->ok ? (enum fence_plug)ev->plug : PLUG_UNKNOWN;
	struct access_proof *p = &n->proof;

	if (ev->req != p->req)
		return false;
	p->req = 0;
	if (plug == PLUG_CUT)
		text = "this node has lost its key";
	else if (text[0] == '\0')
		text = RESERVE_PROGRAM " has failed";
	if (n->state != NODE_RUNNING || lspace_frozen(n->lspace))
		return true;
	if (ev->plug == PLUG_BUSY) { /* a fence has taken the device */
		p->blocked |= p->scope;
		p->at = n->now + RETRY_US;
		return true;
	}
	if (p->whole && plug_lacks_key(plug) && may_start_over(n) &&
	    (plug != PLUG_CUT || is_only_loss(n))) {
		claim_turn(n, text);
		return true;
	}
	/* The tests that is_only_loss() reads may precede a registration. */
	if (p->whole && plug == PLUG_CUT && may_start_over(n)) {
		p->awaits_tests = true;
		devices_test_reservation(n->devices, &n->bus);
	}
	p->passed |= p->whole && has_full_access(plug);
	if (p->whole || plug != PLUG_ON || (p->blocked & p->scope) != 0)
		devices_compare_access(n->devices, plug, &n->bus);
	if (!has_full_access(plug) && plug != PLUG_PATH) {
		block_mounts(n, text);
		return true;
	}
	lspace_admit_proven(n->lspace, p->scope, &n->bus);
	p->blocked &= ~p->scope;
	if (p->blocked == 0) {
		p->failed = 0;
		p->why[0] = '\0';
	}
	return true;
}

void
node_proof_observe(struct node *n)
{
	n->proof.passed |=
	    has_full_access(devices_get_access(n->devices, n->self));
	if (n->proof.awaits_tests && is_only_loss(n)) {
		n->proof.awaits_tests = false;
		n->proof.at = n->now;
	}
}

/* The numbers of the volumes may have changed. */
void
node_proof_cancel(struct node *n)
{
	struct access_proof *p = &n->proof;

	if (p->req != 0)
		actions_add(n->bus.out, ACT_FENCE_CANCEL, NULL, 0)->req =
		    p->req;
	p->req = p->blocked = p->singly = 0;
}

const char *
node_proof_why(const struct node *n)
{
	const struct access_proof *p = &n->proof;

	return p->why[0] != '\0' &&
		(p->blocked & lspace_list_unproven(n->lspace)) != 0 ?
	    p->why :
	    NULL;
}
