/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Oracles that read the state of several nodes, and so find a fault before a
 * client meets it.
 *
 * INV_DIRECTORY  Among the members that run in one epoch, a name has one
 *     master, and its directory node knows that master.  So does the second
 *     keeper, if the master is a keeper that claims.  Checked after each
 *     recovery.
 * INV_REPLICA  Members of a view that have delivered the same messages have
 *     the same lockspaces, fence table and services.  Checked at the start of
 *     each view, after the last messages of the view before.
 */

#include "core/fencing/fencing_internal.h"
#include "core/lock/dlm_int.h"
#include "core/lock/lspace_int.h"
#include "core/node/node_internal.h"
#include "recovery.h"

/* That node's copy of ls, if it is a member that runs in the same epoch. */
static const struct dlm_ls *
running_peer(const struct sim *s, const struct dlm_ls *ls, uint16_t id)
{
	const struct node *core = s->nodes[node_index(s, id)].core;
	const struct dlm_ls *peer;

	peer = core == NULL ? NULL : ls_find(core->dlm, ls->lsid);
	if (peer == NULL || !ls_open(peer) || peer->epoch != ls->epoch ||
	    peer->nmembers != ls->nmembers)
		return NULL;
	for (unsigned i = 0; i < ls->nmembers; i++)
		if (peer->members[i].inc != ls->members[i].inc)
			return NULL;
	return peer;
}

static void
check_entry(struct sim *s, const struct dlm_ls *ls, const struct rsb *r,
    uint16_t keeper)
{
	const struct dlm_ls *peer = running_peer(s, ls, keeper);
	const struct dir *d;

	if (peer == NULL)
		return;
	d = dir_find(peer, r->name, r->namelen);
	if (d == NULL || d->master != r->master)
		sim_fail(s, INV_DIRECTORY,
		    "epoch %llu: n%u masters %.*s, but n%u has the master %u",
		    (unsigned long long)ls->epoch, r->master, r->namelen,
		    r->name, keeper, d == NULL ? 0 : d->master);
}

static void
check_masters(struct sim *s, const struct dlm_ls *ls)
{
	struct rsb_tree rsbs = ls->rsbs;
	uint16_t keeper;
	struct rsb *r;

	RB_FOREACH(r, rsb_tree, &rsbs) {
		if (r->master != ls->dlm->self)
			continue;
		keeper = dlm_dirnode(ls, r->hash);
		check_entry(s, ls, r, keeper);
		if (keeper == r->master && claim_needed(ls, r) != 0)
			check_entry(s, ls, r, claim_needed(ls, r));
	}
}

static void
check_directories(struct sim *s, struct sim_node *n)
{
	const struct dlm_ls *ls, *peer;
	uint64_t epochs = 0;

	TAILQ_FOREACH(ls, &n->core->dlm->spaces, entry)
		epochs += ls_open(ls) ? ls->epoch : 0;
	if (epochs == n->checked.epochs)
		return;
	n->checked.epochs = epochs;
	TAILQ_FOREACH(ls, &n->core->dlm->spaces, entry)
		for (unsigned i = 0; ls_open(ls) && i < ls->nmembers; i++) {
			peer = running_peer(s, ls, ls->members[i].node);
			if (peer != NULL)
				check_masters(s, peer);
		}
}

static uint64_t
hash_lockspaces(const struct node *core)
{
	struct note *snap;
	uint64_t hash;
	struct bus bus;

	bus_init(&bus);
	lspace_snap_give(core->lspace, &bus);
	snap = bus_take(&bus);
	hash = dlm_hash(0, snap->data, snap->len);
	free(snap);
	bus_clear(&bus);
	return hash;
}

/* The snapshot of the fence table also has fields that may differ. */
static uint64_t
hash_fences(const struct fencing *f)
{
	uint64_t hash = 0;

	for (const struct victim *v = f->v; v < f->v + f->n; v++) {
		const uint64_t fields[] = { hash, v->node, v->inc, v->state,
			v->evidence, v->told, v->attempt, v->executor };

		hash = dlm_hash(0, (const uint8_t *)fields, sizeof(fields));
	}
	return hash;
}

static uint64_t
hash_services(const struct node *core)
{
	uint64_t hash;
	struct wbuf w;

	wbuf_init(&w, ORDER_SNAP_MAX);
	wbuf_u8(&w, 0);
	for (unsigned i = 0; i < SVC_MAX; i++)
		if (core->svc[i] != NULL)
			core->svc[i]->ops->put(core->svc[i], &w);
	hash = dlm_hash(0, w.data, w.len);
	wbuf_free(&w);
	return hash;
}

static void
check_replica(struct sim *s, struct sim_node *n)
{
	static const char *const names[] = { "lockspaces", "fence tables",
		"services" };
	const struct view *v = member_view(n->core->member);
	struct sim_checked *c = &n->checked;
	const struct sim_node *peer;
	struct order_info order;

	if (v == NULL || !v->primary || v->epoch == c->view ||
	    view_find(v, n->id)->fresh || node_over(n->core))
		return;
	order_get(n->core->order, &order);
	c->view = v->epoch;
	c->leader = view_find(v, v->leader)->inc + v->leader;
	c->delivered = order.delivered;
	c->hashes[0] = hash_lockspaces(n->core);
	c->hashes[1] = hash_fences(n->core->fencing);
	c->hashes[2] = hash_services(n->core);
	for (peer = s->nodes; peer < s->nodes + s->n; peer++) {
		if (peer->checked.view != c->view ||
		    peer->checked.leader != c->leader ||
		    peer->checked.delivered != c->delivered)
			continue;
		for (unsigned i = 0; i < NITEMS(names); i++)
			if (peer->checked.hashes[i] != c->hashes[i])
				sim_fail(s, INV_REPLICA,
				    "view %llu: the %s of n%u and n%u differ",
				    (unsigned long long)c->view, names[i],
				    n->id, peer->id);
	}
}

/* These oracles fail early, and must not hide the one that -o asks for. */
static bool
is_wanted(const struct sim *s, enum invariant inv)
{
	return s->want_oracle == NULL ||
	    strcmp(s->want_oracle, inv_name(inv)) == 0;
}

void
chk_recovery_step(struct sim *s, unsigned node)
{
	if (is_wanted(s, INV_DIRECTORY))
		check_directories(s, &s->nodes[node]);
	if (is_wanted(s, INV_REPLICA))
		check_replica(s, &s->nodes[node]);
}
