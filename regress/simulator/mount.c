/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs whose lockspace belongs to a file system (-M): the first client of each
 * node is a mount, and the others hold no locks.  When a mount dies or its
 * connection is closed, its process keeps writing under its locks for a while.
 * It leaves a journal that other mounts must replay before they use the
 * resources.
 *
 * INV_LOCK_EXCLUDE  Includes the locks that such a process relies on.
 * INV_JOURNAL  A mount gets a dead mount's locks only after it was notified of
 *     the vacated slot.  A mount that joins later learns this from a value
 *     block of libgfs, which is not modelled.
 */

#include "client.h"
#include "ipc/proto.h"

#define DEAD_MAX 64 /* dead mounts remembered */

struct dead {
	uint64_t id, at;
	unsigned node;
	uint32_t slot;
	bool ended;
	struct {
		unsigned resource;
		int mode; /* -1: none */
	} locks[SIM_LOCKS];
	uint64_t heard[SIM_NODES_MAX]; /* the notified mount of each node */
};

struct sim_mounts {
	struct dead dead[DEAD_MAX];
	unsigned n; /* total so far */
};

void
mounts_init(struct sim *s)
{
	s->mounts = calloc(1, sizeof(*s->mounts));
	ASSERT(s->mounts != NULL);
}

void
mounts_free(struct sim *s)
{
	free(s->mounts);
	s->mounts = NULL;
}

bool
mount_is(const struct sim *s, unsigned node, const struct sim_client *c)
{
	return s->with_mounts && c == &s->nodes[node].clients[0];
}

/* Registers before joining, as mount.gfs does. */
void
mount_register(struct sim *s, unsigned node, struct sim_client *c)
{
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u32(&w, (uint32_t)c->id);
	wbuf_str(&w, "vol");
	wbuf_str(&w, "/mnt");
	client_tell(s, node, c, M_MOUNT, 0, &w);
}

/*
 * The mount's process has exited or soon will.  Call before clearing its locks.
 */
void
mount_dies(struct sim *s, unsigned node, const struct sim_client *c)
{
	struct dead *d = &s->mounts->dead[s->mounts->n++ % DEAD_MAX];
	struct sim_event *e;
	unsigned i;

	memset(d, 0, sizeof(*d));
	d->id = c->id;
	d->node = node;
	d->at = s->now;
	d->slot = c->slot;
	for (i = 0; i < SIM_LOCKS; i++) {
		d->locks[i].resource = c->locks[i].resource;
		d->locks[i].mode = c->joined ? c->locks[i].belief : -1;
	}
	e = heap_add(&s->heap,
	    s->now + rng_below(&s->crng, 2) * rng_below(&s->crng, 400 * MS),
	    SE_MOUNT);
	e->node = node;
	e->life = s->nodes[node].life;
	e->gen = c->id;
}

static struct dead *
find(struct sim *s, uint64_t id)
{
	unsigned i;

	for (i = 0; i < DEAD_MAX; i++)
		if (s->mounts->dead[i].id == id)
			return &s->mounts->dead[i];
	return NULL;
}

void
mount_ended(struct sim *s, unsigned node, uint64_t id)
{
	struct event ev = { .type = EV_MOUNT_ENDED,
		.client = id,
		.pid = (uint32_t)id };
	struct dead *d = find(s, id);

	sim_trace(s, "n%u: the process of client %llu has ended",
	    s->nodes[node].id, (unsigned long long)id);
	if (d != NULL)
		d->ended = true;
	node_input(s, node, &ev);
}

/* The machine is off, or its daemon has stopped all mounts. */
void
mounts_off(struct sim *s, unsigned node)
{
	unsigned i;

	for (i = 0; i < DEAD_MAX; i++)
		if (s->mounts->dead[i].node == node)
			s->mounts->dead[i].ended = true;
}

void
mount_slot_notified(struct sim *s, unsigned node, const struct sim_client *c,
    uint32_t slot)
{
	unsigned i;

	for (i = 0; i < DEAD_MAX; i++)
		if (s->mounts->dead[i].slot == slot)
			s->mounts->dead[i].heard[node] = c->id;
}

/* c relies on this lock from now on. */
void
chk_mounts(struct sim *s, const struct sim_client *c, const struct sim_lock *k)
{
	const struct dead *d;
	unsigned node, i, j;

	for (node = 0; node < s->n && !mount_is(s, node, c); node++)
		continue;
	if (node == s->n)
		return;
	for (i = 0; i < DEAD_MAX; i++) {
		d = &s->mounts->dead[i];
		for (j = 0; d->id != 0 && j < SIM_LOCKS; j++) {
			if (d->locks[j].resource != k->resource ||
			    chk_compatible(d->locks[j].mode, k->belief))
				continue;
			if (!d->ended)
				sim_fail(s, INV_LOCK_EXCLUDE,
				    "resource %u: client %llu relies on mode "
				    "%d while the process of the dead mount "
				    "%llu relies on %d",
				    k->resource, (unsigned long long)c->id,
				    k->belief, (unsigned long long)d->id,
				    d->locks[j].mode);
			if (c->ls_joined_at < d->at && d->heard[node] != c->id)
				sim_fail(s, INV_JOURNAL,
				    "resource %u: client %llu relies on mode "
				    "%d and was not told that the dead mount "
				    "%llu has left slot %u",
				    k->resource, (unsigned long long)c->id,
				    k->belief, (unsigned long long)d->id,
				    d->slot);
		}
	}
}
