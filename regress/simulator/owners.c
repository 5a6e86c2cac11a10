/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "owners": most clients name an owner, and release nothing while
 * they wait, so they deadlock.  Some owners span nodes.  The oracles see all
 * masters' queues at one instant, and take the owners from the clients.  To
 * keep runs cheap, clients only lock, and slowly; nodes have one link,
 * heartbeats are not fast, and the phase WORK is short.
 *
 * INV_VICTIM  A request that the search cancels has been in a cycle.
 * INV_LIVE_CYCLE  Without faults, no cycle lasts two seconds.
 */

#include <err.h>

#include "client.h"
#include "core/common/version.h"
#include "core/lock/dlm_deadlock.h"
#include "core/node/node_internal.h"
#include "ipc/proto.h"
#include "owners.h"

#define LSID	  1
#define CYCLE_MAX (2 * SEC)
#define SLOTS	  64 /* locks of all clients; a bit for each */

/* A client's lock, at its own node and at its master. */
struct slot {
	struct sim_lock *k;
	const struct lock *own, *master;
	uint64_t client, owner;
	uint32_t lsid;
};

static bool
chance(struct sim *s, unsigned percent)
{
	return rng_below(&s->wrng[WORLD_OWNERS], 100) < percent;
}

void
owners_draw(struct sim *s)
{
	if (!world_is(s, WORLD_OWNERS))
		return;
	if (s->n * SIM_CLIENTS * SIM_LOCKS > SLOTS)
		errx(2, "the world owners has at most %d nodes",
		    SLOTS / (SIM_CLIENTS * SIM_LOCKS));
	s->profile.op_every = 40 * MS + s->profile.op_every;
}

/* Otherwise most cycles would be those of a client that waits for itself. */
void
owners_resource(struct sim *s, const struct sim_client *c, struct sim_lock *k)
{
	if (!world_is(s, WORLD_OWNERS) || chance(s, 5))
		return;
	for (unsigned i = 0; i < SIM_LOCKS * SIM_LOCKS; i++)
		if (c->locks[i % SIM_LOCKS].state != LK_FREE &&
		    c->locks[i % SIM_LOCKS].resource == k->resource)
			k->resource = (k->resource + 1) % 4;
}

static uint64_t
owner_of(const struct sim_client *c)
{
	switch (c->id % 5) {
	case 0:
		return 0;
	case 1:
		return OWNER_CONNECTION;
	case 2:
		return 1000 + c->id;
	default:
		return 1 + c->id / 5 % 2;
	}
}

void
owners_announce(struct sim *s, unsigned node, struct sim_client *c)
{
	struct wbuf w;

	if (!world_is(s, WORLD_OWNERS) || c->owner_sent)
		return;
	c->owner_sent = true;
	wbuf_init(&w, 16);
	wbuf_u32(&w, LSID);
	wbuf_u64(&w, owner_of(c));
	client_tell(s, node, c, M_LS_OWNER, 0, &w);
}

uint32_t
owners_flags(struct sim *s)
{
	static const uint32_t rare[] = { DLM_F_NOORDER, DLM_F_HEADQUE,
		DLM_F_NODLCKWT, DLM_F_NODLCKBLK };
	uint32_t flags = 0;

	for (unsigned i = 0; i < NITEMS(rare); i++)
		if (world_is(s, WORLD_OWNERS) && chance(s, 5))
			flags |= rare[i];
	return flags;
}

/* Few timeouts strike, and none at the end: the search has to do the work. */
bool
owners_blocked(struct sim *s, unsigned node, const struct sim_client *c,
    const struct sim_lock *k)
{
	bool waits = false;

	if (!world_is(s, WORLD_OWNERS) || owner_of(c) == 0 ||
	    (s->nodes[node].view.features & FEATURE_DEADLOCK) == 0)
		return false;
	for (const struct sim_lock *o = c->locks; o < c->locks + SIM_LOCKS; o++)
		waits |= (o->state == LK_ASKED || o->state == LK_CONVERTING) &&
		    (o->flags & DLM_F_NODLCKWT) == 0;
	if (k->state == LK_HELD && (k->flags & DLM_F_NODLCKBLK) != 0)
		return false;
	return waits && (s->phase == PH_DRAIN || !chance(s, 2));
}

/* The graph. */

static struct dlm *
dlm_of(const struct sim *s, int node)
{
	return node >= 0 && node_on(s, (unsigned)node) ?
	    s->nodes[node].core->dlm :
	    NULL;
}

/* False: the lock is not at a master, or its holder's node is ending it. */
static bool
fill_slot(struct sim *s, unsigned node, const struct sim_client *c,
    struct slot *l)
{
	struct dlm *d = dlm_of(s, (int)node);
	struct user *u = d == NULL ? NULL : user_find(d, c->id, LSID);
	const struct dlm_ls *ls;

	l->own = u == NULL ? NULL : user_lock(u, l->k->lkid);
	if (l->own == NULL || l->own->op == OP_UNLOCK)
		return false;
	l->lsid = u->ls->lsid;
	l->client = c->id;
	l->owner = owner_of(c);
	/* The master's first reply, which names it, may be under way. */
	for (unsigned i = 0; i < s->n; i++) {
		d = dlm_of(s, (int)i);
		ls = d == NULL ? NULL : ls_find(d, l->lsid);
		if (ls == NULL || ls->epoch != u->ls->epoch ||
		    (l->own->rsb->master != 0 &&
			l->own->rsb->master != d->self))
			continue;
		l->master = lock_find(ls, l->own->node, l->own->id);
		if (l->master != NULL && l->master->at != AT_COPY)
			return true;
	}
	return false;
}

/* A grant that the client has not heard of yet is new, too. */
static bool
is_old(const struct sim *s, const struct slot *l)
{
	return l->k->since + CYCLE_MAX <= s->now &&
	    (l->k->state == LK_HELD || l->master->place != NULL);
}

static unsigned
find_slots(struct sim *s, bool only_old, struct slot *slots)
{
	struct sim_client *c;
	unsigned n = 0;

	for (unsigned i = 0; i < s->n * SIM_CLIENTS; i++) {
		c = &s->nodes[i / SIM_CLIENTS].clients[i % SIM_CLIENTS];
		for (unsigned j = 0; j < SIM_LOCKS; j++) {
			slots[n].k = &c->locks[j];
			n += c->locks[j].state != LK_FREE &&
			    fill_slot(s, i / SIM_CLIENTS, c, &slots[n]) &&
			    (!only_old || is_old(s, &slots[n]));
		}
	}
	return n;
}

static bool
is_queued(const struct slot *l)
{
	return l->master->place != NULL && !l->own->cancel;
}

static bool
owner_waits(const struct slot *l)
{
	return is_queued(l) && l->owner != 0 &&
	    (l->master->flags & DLM_F_NODLCKWT) == 0;
}

static bool
same_owner(const struct slot *a, const struct slot *b)
{
	return a->client == b->client ||
	    (a->owner == b->owner && a->owner != OWNER_CONNECTION &&
		a->lsid == b->lsid);
}

static bool
is_ahead(const struct lock *a, const struct lock *b)
{
	return a->at != b->at ? a->at == AT_CONVERT :
				a->place->number < b->place->number;
}

/* The requests that must end before slot w is granted; a bit for each. */
static uint64_t
waits_for(const struct slot *slots, unsigned n, const struct slot *w)
{
	const struct lock *want = w->master, *other;
	uint64_t set = 0;

	for (unsigned i = 0; i < n; i++) {
		other = slots[i].master;
		if (other == want || other->rsb != want->rsb)
			continue;
		if (is_queued(&slots[i]) && is_ahead(other, want) &&
		    (want->flags & DLM_F_NOORDER) == 0)
			set |= UINT64_C(1) << i;
		if (other->gr == DLM_IV || chk_compatible(other->gr, want->rq))
			continue;
		if (other->place != NULL &&
		    chk_compatible(other->rq, want->rq)) {
			set |= (uint64_t)is_queued(&slots[i]) << i;
			continue;
		}
		if (slots[i].owner == 0 ||
		    (slots[i].own->flags & DLM_F_NODLCKBLK) != 0)
			continue;
		for (unsigned j = 0; j < n; j++)
			if (owner_waits(&slots[j]) &&
			    same_owner(&slots[i], &slots[j]))
				set |= UINT64_C(1) << j;
	}
	return set;
}

/* The owners' waits that are in a cycle, by the transitive closure. */
static uint64_t
in_cycles(const struct slot *slots, unsigned n)
{
	uint64_t reach[SLOTS], found = 0;
	unsigned i, via;

	for (i = 0; i < n; i++)
		reach[i] =
		    is_queued(&slots[i]) ? waits_for(slots, n, &slots[i]) : 0;
	for (via = 0; via < n; via++)
		for (i = 0; i < n && reach[via] != 0; i++)
			if ((reach[i] >> via & 1) != 0)
				reach[i] |= reach[via];
	for (i = 0; i < n; i++)
		if (owner_waits(&slots[i]))
			found |= reach[i] & UINT64_C(1) << i;
	return found;
}

/* The oracles. */

/* Only a cycle during a search can justify a victim. */
void
chk_owners_step(struct sim *s)
{
	struct slot slots[SLOTS + 1];
	bool searching = false;
	uint64_t found;
	unsigned i, n;

	if (!world_is(s, WORLD_OWNERS))
		return;
	for (i = 0; i < s->n; i++)
		searching |= node_on(s, i) &&
		    dlm_of(s, (int)i)->deadlock->search != NULL;
	if (!searching)
		return;
	n = find_slots(s, false, slots);
	found = in_cycles(slots, n);
	for (i = 0; i < n; i++)
		slots[i].k->in_cycle |= (found >> i & 1) != 0;
}

/* The event's first resource is the victim's. */
void
chk_owners_line(struct sim *s, unsigned node, const char *line)
{
	const struct sim_client *c = s->nodes[node].clients;
	const char *name;
	uint64_t client;
	unsigned i;

	if (!world_is(s, WORLD_OWNERS) || strstr(line, "gets EDEADLK") == NULL)
		return;
	s->victims++;
	client = strtoull(strstr(line, "client ") + 7, NULL, 10);
	name = strstr(line, " on r");
	for (i = 0; i < SIM_CLIENTS && c->id != client; i++)
		c++;
	if (i == SIM_CLIENTS || !c->joined)
		return;
	for (i = 0; i < SIM_LOCKS && name != NULL; i++)
		if (c->locks[i].in_cycle &&
		    c->locks[i].resource == strtoul(name + 5, NULL, 10))
			return;
	sim_fail(s, INV_VICTIM, "n%u: no such cycle existed: %s",
	    s->nodes[node].id, line);
}

/* Every member runs and searches, and no lockspace recovers. */
static bool
can_search(const struct sim *s)
{
	const struct dlm_ls *ls;
	const struct dlm *d;

	if (!s->calm)
		return false;
	for (unsigned i = 0; i < s->n; i++) {
		d = dlm_of(s, (int)i);
		if (d == NULL)
			continue;
		if (s->nodes[i].paused ||
		    (s->nodes[i].view.features & FEATURE_DEADLOCK) == 0)
			return false;
		TAILQ_FOREACH(ls, &d->spaces, entry)
			if (!ls_open(ls))
				return false;
	}
	return chk_view_settled(s);
}

void
chk_live_owners(struct sim *s)
{
	struct slot slots[SLOTS + 1];
	uint64_t found, limit = CYCLE_MAX;
	unsigned i, n;

	if (!world_is(s, WORLD_OWNERS))
		return;
	if (!can_search(s))
		s->searchable_since = s->now;
	/* A path that is cut for good needs a relay first. */
	for (i = 0; i < s->n * s->n; i++)
		if (s->net.apart[i / s->n][i % s->n])
			limit = CYCLE_MAX + s->conf->failure_timeout_us;
	if (s->now - s->searchable_since < limit)
		return;
	n = find_slots(s, true, slots);
	found = in_cycles(slots, n);
	for (i = 0; i < n; i++)
		if ((found >> i & 1) != 0)
			sim_fail(s, INV_LIVE_CYCLE,
			    "client %llu lock %u on resource %u has been in a "
			    "cycle for two seconds",
			    (unsigned long long)slots[i].client,
			    slots[i].k->lkid, slots[i].k->resource);
}
