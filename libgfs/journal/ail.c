/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Committed compounds whose buffers are on their way home.  AIL1 holds those
 * that are not home yet: the log's tail may not pass them.  AIL2 holds those
 * that are, and whose images a recovery would still replay: freeing such a
 * block, or giving its lock away, needs a revoke.
 *
 * ail.1  A demotion sweeps: it writes home the buffers of the other locks too,
 *     because the other node mostly wants those next.  Once all are home, one
 *     header releases every lock.  A system file's lock does not sweep: a node
 *     that works alone releases it after each update of statfs or quota.
 * ail.2  A sweep of more than one trip waits until the single demotions have
 *     cost as much.  It writes SWEEP_MAX buffers at most, the oldest first.
 * ail.3  A sweep waits for no held write (W5 of writeback.c), so demotions may
 *     wait for a sweep.
 * ail.4  If images stay in the log under SH (glops.1) and all are home, the log
 *     fiber's next round moves the tail.  Otherwise a later writer would need
 *     this node's disk, and a damaged journal could reach files in use.
 */

#include <errno.h>

#include "log_int.h"

enum {
	TRIP_BUFFERS = 128,		     /* that are written at one time */
	DEMOTION_BUFFERS = 4 * TRIP_BUFFERS, /* the cost of a single demotion */
	SWEEP_MAX = 32 * TRIP_BUFFERS
};

/* Home and nothing younger pinned: only then may the tail pass. */
static bool
is_home(const struct bh *bh)
{
	return !(bh->flags & (BH_DIRTY | BH_WRITING | BH_PINNED));
}

/* Each commit calls this, so it stops at the first buffer that is not home. */
struct compound *
ail_sort(struct logstate *ls)
{
	struct compound *c;
	struct bd *bd;

	TAILQ_FOREACH(c, &ls->committed, entry) {
		while ((bd = TAILQ_FIRST(&c->ail1)) != NULL) {
			if (!is_home(bd->bh))
				return c;
			TAILQ_REMOVE(&c->ail1, bd, ail_entry);
			bd->home = true;
			TAILQ_INSERT_TAIL(&c->ail2, bd, ail_entry);
		}
	}
	return NULL;
}

/* Pinned ones are left out by cache_writeback() (L5); they move later. */
static int
write_oldest(struct logstate *ls, size_t max,
    int (*writeback)(struct gfs *, struct bh **, size_t))
{
	struct compound *c;
	struct bh **v;
	struct bd *bd;
	size_t n = 0, i;
	int error;

	max = MIN(max, (size_t)ls->ail_total);
	if (max == 0)
		return 0;
	v = calloc(max, sizeof(struct bh *));
	if (v == NULL) {
		/* A mount that ends would give its locks away all the same. */
		gfs_withdraw(ls->fs, "out of memory");
		return EIO;
	}
	TAILQ_FOREACH(c, &ls->committed, entry) {
		TAILQ_FOREACH(bd, &c->ail1, ail_entry) {
			if (n == max)
				break;
			if (is_home(bd->bh))
				continue;
			cache_hold(bd->bh);
			v[n++] = bd->bh;
		}
	}
	error = writeback(ls->fs, v, n);
	for (i = 0; i < n; i++)
		cache_put(v[i]);
	free(v);
	return error;
}

int
ail_write(struct logstate *ls, size_t max)
{
	return write_oldest(ls, max, cache_writeback);
}

/* Counts the buffers that are not home, but stops above max. */
static size_t
count_unwritten(struct logstate *ls, size_t max)
{
	const struct compound *c;
	const struct bd *bd;
	size_t n = 0;

	for (c = ail_sort(ls); c != NULL; c = TAILQ_NEXT(c, entry))
		TAILQ_FOREACH(bd, &c->ail1, ail_entry)
			if (!is_home(bd->bh) && ++n > max)
				return n;
	return n;
}

int
ail_sweep(struct logstate *ls)
{
	size_t max, n;
	int error;

	while (ls->sweeping)
		env_wait(ls->fs->env, &ls->wq_flush, UINT64_MAX);
	max = MIN(TRIP_BUFFERS + ls->credit, (unsigned)SWEEP_MAX);
	n = count_unwritten(ls, max);
	if (n > max && max < SWEEP_MAX) { /* ail.2 */
		ls->credit += DEMOTION_BUFFERS;
		return 0;
	}
	ls->credit = 0;
	ls->sweeping = true;
	error = write_oldest(ls, MIN(n, max), cache_try_writeback);
	ls->sweeping = false;
	env_wake_all(ls->fs->env, &ls->wq_flush);
	return error;
}

/* Out of the log; clean and unreferenced buffers may go from the cache now. */
static void
bd_free(struct bd *bd)
{
	struct bh *bh = bd->bh;

	bd_leave_ail(bd);
	bh->bd = NULL;
	free(bd);
	cache_settle(bh);
}

/* L10: their images are behind the tail, no replay will see them. */
void
ail_release(struct logstate *ls, uint64_t number)
{
	struct compound *c;
	struct bd *bd;

	while (
	    (c = TAILQ_FIRST(&ls->committed)) != NULL && c->number < number) {
		ASSERT(TAILQ_EMPTY(&c->ail1));
		while ((bd = TAILQ_FIRST(&c->ail2)) != NULL) {
			/* Pinned again: only its old images are history. */
			if (bd->open || bd->sealed)
				bd_leave_ail(bd);
			else
				bd_free(bd);
		}
		TAILQ_REMOVE(&ls->committed, c, entry);
		free(c);
	}
}

/* One compound that will never be committed. */
static void
drop_pinned(struct compound *c)
{
	struct bd *bd;

	while ((bd = TAILQ_FIRST(&c->open)) != NULL) {
		TAILQ_REMOVE(&c->open, bd, open_entry);
		bd->open = false;
		if (bd->sealed)
			continue; /* the other compound has it, too */
		bd->gl->nlog--;
		bd->bh->flags &= ~BH_PINNED;
		bd_free(bd);
	}
	while ((bd = TAILQ_FIRST(&c->sealed)) != NULL) {
		TAILQ_REMOVE(&c->sealed, bd, sealed_entry);
		bd->sealed = false;
		if (bd->bh == NULL) {
			free(bd);
			continue;
		}
		bd->gl->nlog--;
		bd->bh->flags &= ~BH_PINNED;
		bd_free(bd);
	}
	revokes_end(&c->revokes, NULL);
	free(c->body);
	free(c);
}

/* Buffers stay dirty in the cache, but nobody will write them. */
void
ail_drop_all(struct logstate *ls)
{
	struct compound *c;
	struct bd *bd;

	drop_pinned(ls->open);
	if (ls->sealed != NULL)
		drop_pinned(ls->sealed);
	ls->open = ls->sealed = NULL;
	revokes_end(&ls->revoked, NULL);
	while ((c = TAILQ_FIRST(&ls->committed)) != NULL) {
		while ((bd = TAILQ_FIRST(&c->ail1)) != NULL)
			bd_free(bd);
		while ((bd = TAILQ_FIRST(&c->ail2)) != NULL)
			bd_free(bd);
		TAILQ_REMOVE(&ls->committed, c, entry);
		free(c);
	}
}
