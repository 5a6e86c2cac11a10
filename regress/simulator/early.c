/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "early": fences take seconds, so that lockspaces grant locks while
 * a lost member is absent.  There are more resources, clients that are cut off
 * keep their locks, and half of the clients set LS_FAIL_ABSENT.
 *
 * INV_LIVE_EARLY  Without faults, no request of an early run waits for two
 *     seconds unless a present holder is in its way, or it depends on an absent
 *     member (absent_oracle.c).  With LS_FAIL_ABSENT the latter is no reason.
 * INV_SLOT_KEPT  An M_LS_DONE has the slot of each member whose client still
 *     runs.  A mount would replay the journal of a slot that is missing.
 */

#include <stdio.h>

#include "client.h"
#include "core/node/node_internal.h"
#include "early.h"
#include "ipc/proto.h"
#include "regress/rig/core/absent_oracle.h"

#define LSID	    1
#define FENCE_DELAY (3 * SEC)
#define WAIT_MAX    (2 * SEC)

/* The present members of a lockspace that runs early. */
struct early_run {
	unsigned n;
	const struct dlm_ls *spaces[SIM_NODES_MAX];
	unsigned nodes[SIM_NODES_MAX];
};

static uint64_t
fence_delay(const struct sim *s)
{
	return world_is(s, WORLD_EARLY) ? FENCE_DELAY : 0;
}

void
early_slow_devices(const struct sim *s, struct conf *c)
{
	unsigned i;

	for (i = 0; i < c->ndevices; i++)
		c->devices[i].timeout_us += fence_delay(s);
}

void
early_draw(struct sim *s)
{
	s->profile.fence_min += fence_delay(s);
	s->profile.fence_max += fence_delay(s);
	/* Programs that are fast enough for intents (plock_intent.c). */
	if (world_is(s, WORLD_EARLY) && world_is(s, WORLD_FILES) &&
	    s->seed % 8 == 1 && s->n <= 5)
		s->profile.op_every = MS;
}

/* A third of the seeds keep the few resources, for more conflicts. */
unsigned
early_resources(const struct sim *s)
{
	if (world_is(s, WORLD_OWNERS))
		return 4;
	if (world_is(s, WORLD_INTERRUPT))
		return SIM_RESOURCES;
	return world_is(s, WORLD_EARLY) && s->seed % 3 != 0 ? SIM_RESOURCES : 4;
}

bool
early_only_locks(const struct sim *s)
{
	return world_is(s, WORLD_OWNERS) || world_is(s, WORLD_STORAGE) ||
	    (world_is(s, WORLD_EARLY) && s->seed % 11 != 0);
}

bool
early_keeps_locks(const struct sim *s, unsigned node)
{
	unsigned other, cut = 0;

	if ((!world_is(s, WORLD_EARLY) && !world_is(s, WORLD_STORAGE)) ||
	    s->calm)
		return false;
	for (other = 0; other < s->n; other++)
		cut += other != node &&
		    (s->net.dir[node][other][0].cut ||
			s->net.dir[other][node][0].cut);
	return 2 * cut >= s->n;
}

void
early_set_options(struct sim *s, unsigned node, struct sim_client *c)
{
	struct wbuf w;

	if (!world_is(s, WORLD_EARLY) || c->fail_absent || c->id / 2 % 2 == 0)
		return;
	c->fail_absent = true;
	wbuf_init(&w, 16);
	wbuf_u32(&w, LSID);
	wbuf_u32(&w, LS_FAIL_ABSENT);
	client_tell(s, node, c, M_LS_OPTIONS, 0, &w);
}

bool
early_is_patient(const struct sim *s, const struct sim_client *c)
{
	return world_is(s, WORLD_EARLY) && s->calm && c->id % 3 != 0;
}

bool
early_may_leave(struct sim *s)
{
	return !world_is(s, WORLD_EARLY) || world_is(s, WORLD_JOBS) ||
	    rng_below(&s->wrng[WORLD_EARLY], 40) == 0;
}

const char *
early_get_space_name(const struct sim *s)
{
	return world_is(s, WORLD_JOBS) && !s->with_mounts ? JOB_SPACE : "vol";
}

/* The node's lockspace "vol" if it runs early, or NULL. */
static const struct dlm_ls *
early_space(const struct sim *s, unsigned node)
{
	const struct dlm_ls *ls;

	if (!node_on(s, node) || s->nodes[node].paused)
		return NULL;
	TAILQ_FOREACH(ls, &s->nodes[node].core->dlm->spaces, entry)
		if (strcmp(ls->name, early_get_space_name(s)) == 0)
			return ls->nabsent > 0 && ls_open(ls) ? ls : NULL;
	return NULL;
}

/* False unless all members run in the same early epoch. */
static bool
find_run(const struct sim *s, struct early_run *run)
{
	const struct dlm_ls *ls;
	unsigned i;

	run->n = 0;
	for (i = 0; i < s->n; i++) {
		ls = early_space(s, i);
		if (ls == NULL)
			continue;
		if (run->n > 0 && ls->epoch != run->spaces[0]->epoch)
			return false;
		run->spaces[run->n] = ls;
		run->nodes[run->n++] = i;
	}
	return run->n > 0 && run->n == run->spaces[0]->nmembers;
}

bool
early_prolongs(const struct sim *s)
{
	return world_is(s, WORLD_EARLY) &&
	    s->now < s->hit_at + FENCE_DELAY + s->conf->failure_timeout_us;
}

static bool
waits(const struct sim_lock *k)
{
	return k->state == LK_ASKED || k->state == LK_CONVERTING;
}

/* A conversion that neither fails with EHOSTDOWN nor leaves the queue. */
static bool
is_queued_anyway(const struct sim_lock *k)
{
	return k->state == LK_CONVERTING &&
	    (k->mode == k->asked || dlm_middle(k->mode, k->asked));
}

static bool
needs_absent(const struct early_run *run, const struct sim_lock *k)
{
	char name[16];

	snprintf(name, sizeof(name), "r%u", k->resource);
	return oracle_needs_absent(run->spaces, run->n, name, k->asked);
}

/* Collects the locks of present clients on a resource; returns their number. */
static unsigned
locks_on(const struct sim *s, const struct early_run *run, unsigned resource,
    const struct sim_lock **locks)
{
	const struct sim_client *c;
	unsigned i, l, n = 0;

	for (i = 0; i < run->n * SIM_CLIENTS; i++) {
		c = &s->nodes[run->nodes[i / SIM_CLIENTS]]
			 .clients[i % SIM_CLIENTS];
		for (l = 0; l < SIM_LOCKS; l++)
			if (c->locks[l].state != LK_FREE &&
			    c->locks[l].resource == resource)
				locks[n++] = &c->locks[l];
	}
	return n;
}

/* A present holder blocks one of the requests that have a place in a queue. */
static bool
is_contended(const struct sim *s, const struct early_run *run,
    unsigned resource)
{
	const struct sim_lock *locks[SIM_GROUP_MAX * SIM_LOCKS];
	unsigned i, j, n = locks_on(s, run, resource, locks);

	for (i = 0; i < n; i++) {
		if (is_queued_anyway(locks[i]))
			return true;
		if (!waits(locks[i]) || needs_absent(run, locks[i]))
			continue;
		for (j = 0; j < n; j++)
			if (j != i &&
			    !chk_compatible(locks[j]->mode, locks[i]->asked))
				return true;
	}
	return false;
}

static bool
waits_needlessly(const struct sim *s, const struct early_run *run,
    const struct sim_client *c, const struct sim_lock *k)
{
	if (!waits(k))
		return k->state == LK_LEAVING;
	if (needs_absent(run, k))
		return c->fail_absent && !is_queued_anyway(k);
	return !is_contended(s, run, k->resource);
}

static void
check_client(struct sim *s, const struct early_run *run, unsigned node,
    struct sim_client *c)
{
	struct sim_lock *k;

	files_check_early(s, node, c,
	    run == NULL ? NULL : run->spaces[0]->absent,
	    run == NULL ? 0 : run->spaces[0]->nabsent);
	for (k = c->locks; k < &c->locks[SIM_LOCKS]; k++) {
		if (run == NULL || !c->joined || c->closed ||
		    !waits_needlessly(s, run, c, k))
			k->needless = 0;
		else if (k->needless == 0)
			k->needless = s->now;
		else if (s->now - k->needless > WAIT_MAX)
			sim_fail(s, INV_LIVE_EARLY,
			    "n%u client %llu lock %u on resource %u (mode %d, "
			    "asked %d) waits for the fence without a reason",
			    s->nodes[node].id, (unsigned long long)c->id,
			    k->lkid, k->resource, k->mode, k->asked);
	}
}

/* In the world "twospaces", only a node's first client is in "vol". */
void
chk_live_early(struct sim *s)
{
	unsigned i, j, n = world_is(s, WORLD_TWOSPACES) ? 1 : SIM_CLIENTS;
	struct early_run run;
	bool runs;

	if (!world_is(s, WORLD_EARLY) || !s->calm)
		return;
	runs = find_run(s, &run);
	for (i = 0; i < s->n; i++)
		for (j = 0; j < n; j++)
			check_client(s,
			    runs && early_space(s, i) != NULL ? &run : NULL, i,
			    &s->nodes[i].clients[j]);
}

void
chk_slots_kept(struct sim *s, unsigned node, const struct sim_client *c,
    struct rbuf done, uint64_t at)
{
	bool listed[SIM_NODES_MAX + 1] = { false };
	const struct sim_client *other;
	uint32_t generation, slot;
	unsigned i, n;

	(void)rbuf_u32(&done);
	generation = rbuf_u32(&done);
	for (n = rbuf_u16(&done); n > 0 && !done.err; n--) {
		(void)rbuf_u16(&done);
		slot = rbuf_u32(&done);
		listed[MIN(slot, SIM_NODES_MAX)] = true;
	}
	for (i = 0; i < s->n * SIM_CLIENTS; i++) {
		other = &s->nodes[i / SIM_CLIENTS].clients[i % SIM_CLIENTS];
		if (world_is(s, WORLD_TWOSPACES) &&
		    c != &s->nodes[node].clients[i % SIM_CLIENTS])
			continue;
		if (other->joined && other->ls_joined_at < at &&
		    other->generation <= generation && !listed[other->slot])
			sim_fail(s, INV_SLOT_KEPT,
			    "n%u client %llu: generation %u lacks slot %u, "
			    "whose client %llu still runs",
			    s->nodes[node].id, (unsigned long long)c->id,
			    generation, other->slot,
			    (unsigned long long)other->id);
	}
}
