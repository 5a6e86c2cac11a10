/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Applies a new cluster.yaml to this node, at the same position of the total
 * order as on all members.
 *
 * Modules share one pointer to the configuration, and see the new one there.
 * Modules that keep indexes into it, or values from it, are notified.
 */

#include <stdio.h>

#include "config/conf_same.h"
#include "core/common/names.h"
#include "node_internal.h"

/* Also called after a process restart, when nothing has changed. */
void
node_quorum_conf(struct node *n, const struct conf *conf)
{
	bool device = !conf_qdevice_eq(&n->conf->qdevice, &conf->qdevice);

	if (conf_quorum_eq(n->conf, conf))
		return;
	conf_take_quorum(n->conf, conf);
	bus_note(&n->bus, NOTE_CONF, NULL, 0)->conf.device_changed = device;
}

/* A new quorum device needs a new process first, so keep the old quorum. */
static void
keep_quorum(struct conf *now, const struct conf *old)
{
	const struct conf_node *was;
	unsigned i;

	now->quorum = old->quorum;
	now->qdevice = old->qdevice;
	for (i = 0; i < now->nnodes; i++) {
		was = conf_node(old, now->nodes[i].id);
		if (was != NULL)
			now->nodes[i].votes = was->votes;
	}
}

/* Returns true if nodes were added or removed. */
static bool
move_nodes(struct node *n, const struct conf *old)
{
	struct node_remap p;

	if (!node_remap_changed(&p, old, n->conf))
		return false;
	link_nodes(n->link, &n->bus);
	member_nodes(n->member, &n->bus);
	node_fence_move(n, &p);
	dgrams_move(n->dgrams, &p);
	client_move(n->client, &p);
	return true;
}

void
node_conf(struct node *n, const struct conf *conf)
{
	struct conf *old;
	bool fencing;

	if (conf == NULL) {
		node_timers_all(n);
		return;
	}
	n->conf_since = n->bus.now;
	fencing = fencing_revision(n->conf) != fencing_revision(conf);
	old = malloc(sizeof(*old));
	ASSERT(old != NULL && conf_node(conf, n->self) != NULL);
	*old = *n->conf;
	if (fencing)
		node_fence_halt(n);
	node_fence_keep_links(n);
	*n->conf = *conf;
	removal_conf(n->removal, old);
	if (!conf_qdevice_eq(&old->qdevice, &conf->qdevice))
		keep_quorum(n->conf, old);
	node_timers_both(n, old);
	/* The membership's deadlines depend on the provider. */
	if (old->provider.kind != conf->provider.kind ||
	    old->provider.timeout_us != conf->provider.timeout_us)
		bus_note(&n->bus, NOTE_FITS, NULL, 0);
	if (old->nbefore > 0)
		link_moved(n->link, old);
	link_conf(n->link);
	if (move_nodes(n, old) || !conf_quorum_eq(old, n->conf))
		bus_note(&n->bus, NOTE_CONF, NULL, 0);
	if (fencing)
		node_fence_conf(n, old);
	free(old);
}

/* Would a working link to the node remain?  A relayed node is not affected. */
static bool
stays_reachable(const struct node *n, const struct conf *now, uint16_t node)
{
	struct link_info info;
	bool any = false;
	unsigned i;

	for (i = 0; i < n->conf->nlinks; i++) {
		link_get(n->link, node, i, &info);
		if (info.up && node_link_stays(n->conf, now, i))
			return true;
		any |= info.up;
	}
	return !any;
}

bool
node_conf_reachable(const struct node *n, const struct conf *now, char *why,
    size_t size)
{
	const struct view *v = member_view(n->member);
	unsigned i;

	for (i = 0; v != NULL && i < v->n; i++) {
		if (v->members[i].node == n->self ||
		    stays_reachable(n, now, v->members[i].node))
			continue;
		snprintf(why, size,
		    n->conf->nbefore > 0 ?
			"it does not hear %s over the addresses that "
			"would be left: see  links" :
			"it hears %s only over a link whose addresses "
			"change, and would lose that node if the new ones do "
			"not work: first repair the other link, or type  "
			"reload --confirm 60s",
		    node_name(n->conf, v->members[i].node));
		return false;
	}
	return true;
}

/* The new machine would be switched off, or count as the victim's restart. */
bool
node_conf_reuses(const struct node *n, const struct conf *now, char *why,
    size_t size)
{
	const struct conf_node *cn;
	struct fencing_info f;
	const char *was;
	unsigned i;

	for (i = 0; fencing_info(n->fencing, i, &f); i++) {
		cn = conf_node(now, f.node);
		was = names_of(n->conf, f.node);
		if ((f.state == FS_DONE && !f.cut) || cn == NULL ||
		    (was != NULL && strcmp(was, cn->name) == 0))
			continue;
		snprintf(why, size,
		    "%s has the id of %s, which still awaits its fence: "
		    "give %s another id, or end that fence first; see: fence",
		    cn->name, node_name(n->conf, f.node), cn->name);
		return true;
	}
	return false;
}
