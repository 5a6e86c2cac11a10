/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What a node shows to whoever runs it, and to the oracles of the simulator,
 * without a step: nothing here changes anything.
 */

#include "node_internal.h"

/* Two texts have different ones. */
static uint64_t
text_name(const struct node *n)
{
	uint64_t name;

	memcpy(&name, conf_commit_now(n->conf_commit)->id, sizeof(name));
	return name;
}

static void
fill_view(const struct node *n, const struct view *v, struct node_view *nv)
{
	unsigned i;

	nv->epoch = v->epoch;
	nv->leader = v->leader;
	nv->features = v->features;
	nv->text = text_name(n);
	nv->primary = v->primary;
	nv->synced = v->primary && member_synced(n->member);
	nv->lease = lease_until(n->lease);
	nv->n = v->n;
	nv->elect = v->elect;
	nv->device = v->device;
	nv->held = member_nheld(n->member);
	nv->unsettled = member_unsettled(n->member);
	nv->poor = member_has_poor_peer(n->member);
	for (i = 0; i < v->n; i++) {
		nv->members[i] = v->members[i].node;
		nv->incs[i] = v->members[i].inc;
	}
}

void
node_get_view(const struct node *n, struct node_view *nv)
{
	const struct view *v = member_view(n->member);

	memset(nv, 0, sizeof(*nv));
	if (v != NULL && n->state == NODE_STOPPED)
		nv->left = member_left(n->member);
	if (v != NULL && n->state != NODE_DEAD && n->state != NODE_STOPPED)
		fill_view(n, v, nv);
}

uint64_t
node_lease(const struct node *n)
{
	return node_over(n) ? 0 : lease_until(n->lease);
}

bool
node_keepalives(const struct node *n, struct keepalives *w)
{
	if (node_over(n) || !fencing_arms(n->fencing))
		return false;
	fencing_keepalives(n->fencing, lease_until(n->lease),
	    lspace_holds(n->lspace), n->now, w);
	return true;
}

uint64_t
node_knows_reset(const struct node *n, uint16_t node)
{
	struct fencing_info fi;
	uint64_t inc = 0;
	unsigned i;

	for (i = 0; fencing_info(n->fencing, i, &fi); i++)
		if (fi.node == node && fi.state == FS_DONE &&
		    fi.evidence == EVID_WATCHDOG)
			inc = MAX(inc, fi.inc);
	return inc;
}

bool
node_view_is(const struct node *n, const struct node_view *nv)
{
	const struct view *v = member_view(n->member);

	if (v == NULL || node_over(n))
		return nv->epoch == 0 && v == NULL;
	return nv->epoch == v->epoch && nv->leader == v->leader &&
	    nv->primary == v->primary && nv->text == text_name(n) &&
	    nv->synced == (v->primary && member_synced(n->member)) &&
	    nv->held == member_nheld(n->member) &&
	    nv->poor == member_has_poor_peer(n->member) &&
	    nv->unsettled == member_unsettled(n->member);
}

void
node_get_last_view(const struct node *n, struct node_view *nv)
{
	const struct view *v = member_view(n->member);

	memset(nv, 0, sizeof(*nv));
	if (v != NULL)
		fill_view(n, v, nv);
}

void
node_get_load(const struct node *n, struct node_load *nl)
{
	struct order_info oi;

	order_get(n->order, &oi);
	nl->order_log = oi.log;
	nl->order_own = oi.waiting;
	nl->stream = link_queued(n->link);
}

uint64_t
node_refused(const struct node *n)
{
	uint64_t sum = 0;
	int why;

	for (why = 0; why < LR_MAX; why++)
		sum += link_rejects(n->link, 0, (enum link_reject)why);
	return sum;
}

uint64_t
node_refused_key(const struct node *n, uint16_t from)
{
	return link_rejects(n->link, from, LR_KEY);
}

const struct keyring *
node_ring(const struct node *n)
{
	return keys_ring(n->keys);
}

const struct keyring *
node_agreed(const struct node *n)
{
	return keys_agreed(n->keys);
}

bool
node_over(const struct node *n)
{
	return n->state == NODE_DEAD || n->state == NODE_STOPPED;
}

uint64_t
node_skipped(const struct node *n)
{
	return link_skipped(n->link);
}
