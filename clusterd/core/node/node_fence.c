/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Connects the router to the fencing modules: victims, device tests, history
 * and unfencing.
 */

#include <stdio.h>

#include "core/common/version.h"
#include "config/conf_reservation.h"
#include "config/service_keys.h"
#include "core/common/names.h"
#include "core/service/kv.h"
#include "node_internal.h"

/*
 * The addresses that a victim had when this node saw its loss, or else its
 * latest ones.  Node 0 ends an array.
 */
struct victim_links {
	uint16_t node;
	uint64_t inc;
	unsigned n; /* 0: unknown */
	char links[CONF_LINKS_MAX][CONF_ADDR_LEN];
};

static uint64_t
get_armed_timeout(const void *arg, uint16_t node, uint64_t inc)
{
	return fencing_armed(arg, node, inc);
}

static bool
has_access(const void *arg, unsigned device)
{
	return unfence_has(arg, device);
}

static bool
has_used_lockspace(const void *arg, uint16_t node, uint64_t inc)
{
	return lspace_used_by(((const struct node *)arg)->lspace, node, inc);
}

/*
 * unfence.4.  A view can outlast its sessions, as in a race for a vote, and a
 * session can outlast a pause of this node.
 */
static bool
hears_all_members(const struct node *n)
{
	const struct view *v = member_view(n->member);

	for (unsigned i = 0; v != NULL && i < v->n; i++) {
		const struct view_member *m = &v->members[i];
		uint64_t at = link_vouched(n->link, m->node, m->inc, v->epoch);

		if (m->node == n->self)
			continue;
		if (!link_session(n->link, m->node, NULL))
			return false;
		/* A stopped clock clears the vouches; a new view has none. */
		if (at == 0 ? link_paused_at(n->link) != 0 :
			      at + lease_length(n->conf) <= n->now)
			return false;
	}
	return true;
}

static bool
fence_pending(const void *arg, uint16_t node)
{
	const struct node *n = arg;
	struct fencing_info fi;

	if (node != 0)
		return fencing_is_pending(n->fencing, node) ||
		    !hears_all_members(n) || node_repair_is_busy(n);
	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++) {
		if (fi.state != FS_DONE && fi.evidence != EVID_FABRIC &&
		    view_find(member_view(n->member), fi.node) == NULL)
			return true;
	}
	return false;
}

static bool
is_fencing(const void *arg)
{
	struct fencing_info fi;

	for (unsigned i = 0; fencing_info(arg, i, &fi); i++)
		if (fi.state == FS_PENDING)
			return true;
	return false;
}

static const char *
relied_on(const void *arg, uint16_t node, uint64_t inc)
{
	return lspace_relied_on(((const struct node *)arg)->lspace, node, inc);
}

static bool
may_run(const void *arg, uint16_t node, uint64_t inc)
{
	return lspace_may_run(((const struct node *)arg)->lspace, node, inc);
}

static const char *
find_missed_volume(const void *arg, uint16_t node)
{
	return lspace_find_missed(((const struct node *)arg)->lspace, node);
}

static const char *
find_stuck_service(const void *arg, uint16_t node, uint64_t inc)
{
	const struct node *n = arg;
	struct service_wish wish;

	for (unsigned i = 0; i < n->conf->nservices; i++) {
		kv_get_wish(n->svc[SVC_KV], n->conf->services[i].name, &wish);
		if (wish.fenced == node && wish.fenced_inc == inc)
			return n->conf->services[i].name;
	}
	return NULL;
}

/* Before FEATURE_0_4, a fence counts only if no device has completed it. */
static bool
return_ends_fence(const void *arg, uint16_t node, uint64_t inc)
{
	const struct node *n = arg;
	const struct view *v = member_view(n->member);
	bool any = v != NULL && (v->features & FEATURE_0_4) != 0;
	struct fencing_info fi;

	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++) {
		if (fi.node == node && fi.inc < inc && fi.blocks &&
		    !fi.requested &&
		    (any || fi.state != FS_PENDING || fi.attempt > 0))
			return true;
	}
	return false;
}

/* The node's highest incarnation that is fenced or waits for its fence. */
static uint64_t
find_recorded_inc(const void *arg, uint16_t node)
{
	const struct node *n = arg;
	uint64_t inc = lspace_fenced_inc(n->lspace, node);
	struct fencing_info fi;

	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++)
		if (fi.node == node)
			inc = MAX(inc, fi.inc);
	return inc;
}

bool
node_fence_new(struct node *n, uint64_t watchdog_us)
{
	member_watch_fences(n->member, return_ends_fence, n);
	n->fencing = fencing_new(n->conf, n->self, n->inc, has_used_lockspace,
	    relied_on, may_run, n);
	n->devices = devices_new(n->conf, n->self, n->inc);
	n->history = history_new(n->self);
	n->unfence =
	    unfence_new(n->conf, n->self, has_used_lockspace, fence_pending, n);
	if (n->fencing == NULL || n->devices == NULL || n->history == NULL ||
	    n->unfence == NULL)
		return false;
	lspace_bar(n->lspace, true);
	link_watch_records(n->link, find_recorded_inc, n);
	fencing_watch_gaps(n->fencing, find_missed_volume);
	fencing_watch_services(n->fencing, find_stuck_service);
	fencing_arm(n->fencing, watchdog_us);
	fencing_recall(n->fencing, member_get_stored(n->member));
	node_repair_recall(n);
	devices_watchdogs(n->devices, get_armed_timeout, n->fencing);
	devices_watch_fences(n->devices, is_fencing, n->fencing);
	devices_write_access(n->devices, has_access, n->unfence);
	return true;
}

void
node_fence_stored(const struct node *n, struct member_stored *s)
{
	struct fencing_info fi;
	unsigned i, k;

	for (i = 0; fencing_info(n->fencing, i, &fi); i++) {
		for (k = 0; k < s->n && s->members[k].node != fi.node; k++)
			;
		if ((fi.state == FS_DONE && !fi.cut) || k == CONF_NODES_MAX)
			continue;
		/* Of a node's victims, the newest one is stored. */
		if (k < s->n &&
		    (!s->members[k].victim || s->members[k].inc > fi.inc))
			continue;
		if (k == s->n || s->members[k].inc != fi.inc)
			memset(&s->members[k], 0, sizeof(s->members[k]));
		s->members[k].node = fi.node;
		s->members[k].inc = fi.inc;
		s->members[k].victim = true;
		s->members[k].cut = fi.cut;
		s->n = MAX(s->n, k + 1);
	}
	/* Until the first primary view, the codes from the state file stay. */
	for (k = 0; k < s->n; k++)
		if (s->members[k].reset == 0)
			s->members[k].reset =
			    fencing_reset_code(n->fencing, s->members[k].node,
				s->members[k].inc, s->members[k].victim);
}

/* The next FLUSH names the victims, so that the quorum device records them. */
static void
pass_victims(struct node *n)
{
	struct member_stored s = *member_get_stored(n->member);

	node_fence_stored(n, &s);
	member_victims(n->member, &s);
}

/* A joiner gets no NOTE_FENCED for the entries of its snapshot. */
static void
pass_fenced(struct node *n)
{
	struct fencing_info fi;

	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++) {
		if (fi.state == FS_DONE || fi.evidence == EVID_FABRIC)
			member_fenced(n->member, fi.node, fi.inc, fi.evidence);
	}
}

void
node_fence_note(struct node *n, const struct note *note)
{
	if (note->type == NOTE_WEDGE)
		pass_victims(n);
	fencing_note(n->fencing, note, &n->bus);
	if (note->type == NOTE_SNAP_LOAD)
		pass_fenced(n);
	member_armed(n->member, fencing_least_armed(n->fencing));
	devices_note(n->devices, note, &n->bus);
	history_note(n->history, note, &n->bus);
	node_repair_note(n, note);
	unfence_note(n->unfence, note, &n->bus);
	if (note->type == NOTE_ORDERED)
		node_proof_take_claim(n, note);
	if (note->type == NOTE_VIEW)
		node_key_restart(n);
}

/* EV_FENCE_DONE, EV_FENCE_TESTED, EV_PAST, EV_UNFENCED */
void
node_fence_event(struct node *n, const struct event *ev)
{
	char text[256];

	if (ev->type == EV_PAST) {
		history_loaded(n->history, ev->data, ev->len, &n->bus);
		fencing_loaded(n->fencing, ev->data, ev->len, &n->bus);
		return;
	}
	if (node_guests_finish(n, ev))
		return;
	names_told(ev, text, sizeof(text));
	if (ev->type == EV_FENCE_DONE)
		fencing_done(n->fencing, ev->req, ev->ok, ev->proof, text,
		    &n->bus);
	else if (ev->type == EV_UNFENCED)
		unfence_finished(n->unfence, ev->req, ev->ok, ev->proof, text,
		    &n->bus);
	else if (ev->req == 0)
		devices_cannot_ack(n->devices, text, &n->bus);
	else if (!node_proof_finish(n, ev, text) &&
	    !unfence_key_checked(n->unfence, ev->req, ev->ok,
		(enum fence_plug)ev->plug, text, &n->bus)) {
		devices_tested(n->devices, ev->req, ev->ok,
		    (enum fence_plug)ev->plug, text, &n->bus);
		node_proof_observe(n);
	}
	node_key_observe(n, ev);
	if (ev->type == EV_FENCE_TESTED)
		node_repair_observe(n, ev, text);
	else if (ev->type == EV_UNFENCED)
		node_repair_doubt_outcome(n);
}

/* Returns false for an entry whose machine is known to be harmless. */
static bool
get_victim_links(const struct node *n, const struct fencing_info *fi,
    struct victim_links *out)
{
	const struct conf_node *cn = conf_node(n->conf, fi->node);
	const struct victim_links *kept = n->victim_links;

	if (fi->state == FS_DONE && !fi->cut)
		return false;
	if (!fi->witnessed && cn != NULL)
		kept = NULL;
	for (; kept != NULL && kept->node != 0; kept++) {
		if (kept->node == fi->node && kept->inc == fi->inc) {
			*out = *kept;
			return true;
		}
	}
	*out = (struct victim_links){ .node = fi->node, .inc = fi->inc };
	if (cn != NULL) {
		out->n = n->conf->nlinks;
		memcpy(out->links, cn->links, sizeof(out->links));
	}
	return true;
}

void
node_fence_keep_links(struct node *n)
{
	struct victim_links *all =
	    calloc(FENCING_VICTIMS_MAX + 1, sizeof(*all));
	struct fencing_info fi;
	unsigned count = 0;

	ASSERT(all != NULL);
	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++)
		if (get_victim_links(n, &fi, &all[count]) && all[count].n > 0)
			count++;
	all[count].node = 0;
	free(n->victim_links);
	n->victim_links = all;
}

/* The links that a file keeps only until it is confirmed do not count. */
static bool
has_address(const struct conf *now, uint16_t node, const char *address)
{
	const struct conf_node *cn = conf_node(now, node);

	for (unsigned i = 0; i < now->nlinks; i++) {
		if (i < now->nbefore &&
		    strcmp(now->links[i].name, "before") == 0)
			continue;
		if (strcmp(cn->links[i], address) == 0)
			return true;
	}
	return false;
}

/*
 * A start of another machine would count as the victim's rejoin, so the victim
 * keeps an address that it had at its loss.  A node that did not see the loss
 * cannot tell which addresses those are, and requires all present ones.
 */
bool
node_fence_readdresses(const struct node *n, const struct conf *now, char *why,
    size_t size)
{
	const struct conf_node *cn;
	struct victim_links was;
	struct fencing_info fi;

	/* Both ends of a trial were checked when it began. */
	if (n->conf->nbefore > 0)
		return false;
	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++) {
		unsigned kept = 0;

		cn = conf_node(now, fi.node);
		if (cn == NULL || !get_victim_links(n, &fi, &was))
			continue;
		for (unsigned k = 0; k < was.n; k++)
			kept += has_address(now, fi.node, was.links[k]);
		if (kept > 0 && (fi.witnessed || kept == was.n))
			continue;
		snprintf(why, size,
		    "%s awaits its fence, and %s; see: why fence", cn->name,
		    kept == 0 && was.n > 0 ?
			"would keep none of its addresses" :
			"its old addresses are not known");
		return true;
	}
	return false;
}

static bool
awaits_fence(const struct node *n, uint16_t node)
{
	struct fencing_info fi;

	for (unsigned i = 0; fencing_info(n->fencing, i, &fi); i++)
		if (fi.node == node && (fi.state != FS_DONE || fi.cut))
			return true;
	return false;
}

/* The first registration would cut off the mounts by hand of a new volume. */
static bool
adds_mounted_volume(const struct node *n, const struct conf *now, char *why,
    size_t size)
{
	struct ls_info ls;

	for (unsigned i = 0; lspace_info(n->lspace, i, &ls); i++) {
		const char *name = ls.name;

		if (strncmp(name, KERNEL_SPACE, strlen(KERNEL_SPACE)) == 0)
			name += strlen(KERNEL_SPACE);
		if (conf_fs_byname(now, name) == NULL ||
		    conf_fs_byname(n->conf, name) != NULL)
			continue;
		snprintf(why, size,
		    "%s is in use, and its reservation would cut off a mount: "
		    "first unmount it on all nodes",
		    name);
		return true;
	}
	return false;
}

/*
 * A victim keeps the disks that it had at its loss.  And two names may lead to
 * one disk, where a node must not register again beside its mount (unfence.5).
 */
bool
node_fence_moves_disks(const struct node *n, const struct conf *now, char *why,
    size_t size)
{
	const struct conf *old = n->conf;

	if (conf_reservation(old) == NULL || conf_reservation(now) == NULL)
		return false;
	for (const struct conf_node *cn = old->nodes;
	     cn < old->nodes + old->nnodes; cn++) {
		uint32_t had = conf_volumes_of(old, cn->id);
		uint32_t has = conf_volumes_of(now, cn->id);
		bool gains = (has & ~conf_volumes_kept(now, old, had)) != 0;
		bool loses = (had & ~conf_volumes_kept(old, now, has)) != 0;

		if (conf_node(now, cn->id) == NULL || (!gains && !loses))
			continue;
		if (awaits_fence(n, cn->id))
			snprintf(why, size,
			    "%s awaits its fence, so its volumes cannot change; "
			    "see: why fence",
			    cn->name);
		else if (gains && loses)
			snprintf(why, size,
			    "%s would lose a reserved disk and get one: remove "
			    "the volume with one reload, and add it with another",
			    cn->name);
		else
			continue;
		return true;
	}
	return adds_mounted_volume(n, now, why, size);
}

void
node_fence_halt(struct node *n)
{
	fencing_halt(n->fencing, "fencing has changed in cluster.yaml",
	    &n->bus);
}

void
node_fence_move(struct node *n, const struct node_remap *p)
{
	fencing_move(n->fencing, p);
	devices_move(n->devices, p);
}

void
node_fence_conf(struct node *n, const struct conf *old)
{
	fencing_revised(n->fencing, &n->bus);
	unfence_revised(n->unfence, old, &n->bus);
	devices_revised(n->devices, old, &n->bus);
	node_proof_cancel(n);
	node_key_restart(n);
}
