/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The simulated lock manager between the loss of a node and its fence, as a
 * client with CL_LS_FAIL_ABSENT sees the real one.  The first node that asks
 * for a resource is its master.  With two absent nodes, the master of some
 * unused names is not known either.
 */

#include <errno.h>

#include "libgfs/format/ondisk.h"
#include "lock_sim_int.h"

static struct lm *
find_absent(const struct simlm *s, unsigned node)
{
	struct lm *n;

	LIST_FOREACH(n, &s->corpses, entry)
		if (n->absent && n->node == node)
			break;
	return n;
}

bool
simlm_is_absent(const struct simlm *s, unsigned node)
{
	return find_absent(s, node) != NULL;
}

unsigned
simlm_first_master(const struct lm *n, const char *name)
{
	const struct lm *lost;

	if (n->s->absent > 1 && od_crc32(name, LM_NAME_LEN) % 3 == 0)
		LIST_FOREACH(lost, &n->s->corpses, entry)
			if (lost->absent)
				return lost->node;
	return n->node;
}

bool
simlm_barred(const struct slock *k)
{
	const struct slock *other;

	if (k->node->absent || simlm_is_absent(k->node->s, k->res->master))
		return true;
	TAILQ_FOREACH(other, &k->res->q[Q_GRANT], entry)
		if (other->node->absent &&
		    !simlm_compatible(other->granted, k->wanted))
			return true;
	return false;
}

/* Ends one waiting request that is barred.  False: there is none. */
static bool
deny_one(struct res *r)
{
	struct slock *k;

	for (enum queue q = Q_CONVERT; q <= Q_WAIT; q++)
		TAILQ_FOREACH(k, &r->q[q], entry)
			if (simlm_barred(k)) {
				simlm_deny(k, EHOSTDOWN);
				return true;
			}
	return false;
}

void
simlm_lose(struct simlm *s, unsigned node)
{
	struct res *r, *next;

	simlm_cut_off(s, node)->absent = true;
	s->absent++;
	RB_FOREACH_SAFE(r, res_tree, &s->res, next) {
		while (deny_one(r))
			continue;
		simlm_advance(s, r);
	}
}

void
simlm_fence(struct simlm *s, unsigned node)
{
	struct lm *n;

	find_absent(s, node)->fenced = true;
	LIST_FOREACH(n, &s->corpses, entry)
		if (n->absent && !n->fenced)
			return;
	s->absent = 0;
	s->frozen = false;
	LIST_FOREACH(n, &s->corpses, entry)
		if (n->absent) {
			n->absent = false;
			simlm_recover(n, 0);
		}
}
