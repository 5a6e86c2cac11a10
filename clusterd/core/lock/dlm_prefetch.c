/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The order of our trees is random in memory, so the recovery of a large
 * lockspace would mostly wait for one cache miss after the other.  These
 * functions look ahead on many paths at once, so that the misses overlap.  They
 * change no result.
 */

#include "dlm_int.h"

#define SUBTREE_MAX 128 /* resources */
#define RECORDS_MAX 32

/* Prefetches a node of a tree, which may be NULL, and yields it. */
#define FETCH(p) (__builtin_prefetch(p), (p))

/* Level by level.  Returns the size of the subtree, or 0 if it is too large. */
static unsigned
fetch_subtree(const struct dlm_ls *ls, const struct rsb *root)
{
	const struct rsb *found[SUBTREE_MAX] = { root }, *r;
	const struct lock *lk;
	unsigned i, n = 1;

	for (i = 0; i < n; i++) {
		if (n + 2 > NITEMS(found))
			return 0;
		r = found[i];
		if (RB_LEFT(r, entry) != NULL)
			found[n++] = FETCH(RB_LEFT(r, entry));
		if (RB_RIGHT(r, entry) != NULL)
			found[n++] = FETCH(RB_RIGHT(r, entry));
		__builtin_prefetch(&r->q[AT_GRANTED]);
		if (ls->work == LW_COMMIT)
			__builtin_prefetch(&r->lookup);
		else if (ls->work != LW_LOCKS || ls_gone(ls, r->master))
			__builtin_prefetch(&r->name);
	}
	for (i = 0; i < n && ls->work != LW_NAMES; i++) {
		r = found[i];
		if (ls->work != LW_ABSENT && !r->rebuilt &&
		    !ls_gone(ls, r->master))
			continue;
		lk = TAILQ_FIRST(&r->q[AT_COPY]);
		if (lk == NULL && (lk = TAILQ_FIRST(&r->q[AT_GRANTED])) == NULL)
			continue;
		__builtin_prefetch(&lk->id);
		__builtin_prefetch(&lk->queue);
		__builtin_prefetch(&lk->gr);
	}
	return n;
}

/* A walk is about to go on from r, into its right subtree. */
void
prefetch_after(struct dlm_ls *ls, const struct rsb *r)
{
	for (r = RB_RIGHT(r, entry); ls->walk.fetched == 0 && r != NULL;
	     r = RB_LEFT(r, entry))
		ls->walk.fetched = fetch_subtree(ls, r);
	if (ls->walk.fetched > 0)
		ls->walk.fetched--;
}

/* The searches that one record of a DM_LOCKS will cause. */
struct search {
	uint64_t hash, id;
	const struct rsb *r;
	const struct dir *d;
	const struct lock *lk;
};

/* Goes down one level in each tree; false if all searches have ended. */
static bool
descend_trees(struct search *s, uint16_t from)
{
	bool left;

	if (s->r != NULL)
		s->r = FETCH(s->hash < s->r->hash ? RB_LEFT(s->r, entry) :
						    RB_RIGHT(s->r, entry));
	if (s->d != NULL)
		s->d = FETCH(s->hash < s->d->hash ? RB_LEFT(s->d, entry) :
						    RB_RIGHT(s->d, entry));
	if (s->lk != NULL) {
		left = from != s->lk->node ? from < s->lk->node :
					     s->id < s->lk->id;
		s->lk =
		    FETCH(left ? RB_LEFT(s->lk, byid) : RB_RIGHT(s->lk, byid));
	}
	return s->r != NULL || s->d != NULL || s->lk != NULL;
}

unsigned
prefetch_locks(const struct dlm_ls *ls, uint16_t from, struct rbuf records)
{
	struct search all[RECORDS_MAX];
	struct dlm_msg m = { 0 };
	bool more = true;
	unsigned i, n;

	for (n = 0; n < NITEMS(all) && dlm_wire_lock(&records, &m); n++)
		all[n] = (struct search){
			.hash = dlm_hash(ls->lsid, m.name, m.namelen),
			.id = m.id,
			.r = RB_ROOT(&ls->rsbs),
			.d = RB_ROOT(&ls->dirs),
			.lk = RB_ROOT(&ls->locks),
		};
	while (more)
		for (i = 0, more = false; i < n; i++)
			more |= descend_trees(&all[i], from);
	return n;
}
