/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Applies a configuration change to the link layer: added and removed nodes,
 * and changed links.  A removed node's datagrams are refused like those of any
 * unknown sender.
 *
 * A node id may be added again during our incarnation.  The counters used for
 * it are remembered, or one would be used twice (L2 of link.c).
 */

#include "config/conf_confirm.h"
#include "link_int.h"

void
peer_start(struct link_layer *l, struct peer *p, struct bus *bus)
{
	do
		p->nonce = rng_u64(bus->rng);
	while (p->nonce == 0);
	p->seq = l->seq_used + 1;
	p->counter = l->counter_used;
	p->beat_at = bus->now;
	p->two_way_at = bus->now;
}

bool
peer_new(struct peer *p, uint16_t id)
{
	memset(p, 0, sizeof(*p));
	p->id = id;
	p->stream = stream_new();
	return p->stream != NULL;
}

static void
drop_peer(struct link_layer *l, struct peer *p, struct bus *bus)
{
	session_drop(l, p, "it is not in cluster.yaml any more", bus);
	l->counter_used = MAX(l->counter_used, p->counter);
	l->seq_used = MAX(l->seq_used, p->seq);
	ring_forget(&p->cur);
	ring_forget(&p->cand);
	stream_free(p->stream);
}

void
link_nodes(struct link_layer *l, struct bus *bus)
{
	struct peer *old = l->peers, *p, *now;
	uint16_t id;
	unsigned i, n = 0;

	for (p = old; p < old + l->npeers; p++)
		if (conf_node(l->conf, p->id) == NULL)
			drop_peer(l, p, bus);
	now = calloc(CONF_NODES_MAX, sizeof(*now));
	ASSERT(now != NULL);
	for (i = 0; i < l->conf->nnodes; i++) {
		id = l->conf->nodes[i].id;
		if (id == l->self)
			continue;
		p = link_peer(l, id);
		if (p != NULL)
			now[n] = *p;
		else {
			ASSERT(peer_new(&now[n], id));
			if (l->started)
				peer_start(l, &now[n], bus);
		}
		n++;
	}
	explicit_bzero(old, l->npeers * sizeof(*old));
	free(old);
	l->peers = now;
	l->npeers = n;
	for (i = 0; i < n; i++)
		l->due.id[i] = now[i].id;
	l->asker = 0;
	due_touch_all(l);
}

void
link_pace(struct link_layer *l, uint64_t heartbeat)
{
	unsigned i;

	l->pace = heartbeat == UINT64_MAX ? heartbeat : MIN(l->pace, heartbeat);
	for (i = 0; i < l->npeers; i++)
		l->peers[i].beat_at = MIN(l->peers[i].beat_at, l->last_step);
	due_touch_all(l);
}

/* Clears removed links, so that a link that is added again starts afresh. */
static void
clear_removed_links(struct link_layer *l, struct peer *p)
{
	unsigned i;

	for (i = l->conf->nlinks; i < CONF_LINKS_MAX; i++)
		memset(&p->paths[i], 0, sizeof(p->paths[i]));
}

void
link_moved(struct link_layer *l, const struct conf *old)
{
	struct path was[CONF_LINKS_MAX];
	struct peer *p;
	unsigned i, k;
	int now;

	for (i = 0; i < l->npeers; i++) {
		p = &l->peers[i];
		memcpy(was, p->paths, sizeof(was));
		memset(p->paths, 0, sizeof(was));
		for (k = 0; k < old->nlinks; k++) {
			now = conf_link_in(l->conf, old, k);
			if (now != -1)
				p->paths[now] = was[k];
		}
	}
	l->moved = true;
}

void
link_settled(struct link_layer *l)
{
	l->moved = false;
}

/* Two links with the same local address and port share a socket. */
bool
link_match_socket(const struct link_layer *l, const struct wire_header *h,
    unsigned *link)
{
	const struct conf *c = l->conf;
	const struct conf_node *self;

	if (h->link == *link)
		return true;
	if (c->nbefore == 0 && !l->moved)
		return false;
	self = conf_node(c, l->self);
	if (h->link < c->nlinks &&
	    conf_port(c, h->link) == conf_port(c, *link) &&
	    strcmp(self->links[h->link], self->links[*link]) == 0)
		*link = h->link;
	return true;
}

void
link_conf(struct link_layer *l)
{
	unsigned i, k;

	policy_init(l);
	for (i = 0; i < l->npeers; i++) {
		clear_removed_links(l, &l->peers[i]);
		for (k = 0; l->mtu != l->conf->mtu && k < l->conf->nlinks; k++)
			mtu_forget(&l->peers[i], k);
	}
	l->mtu = l->conf->mtu;
	due_touch_all(l);
}
