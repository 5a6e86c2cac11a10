/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A lock is persistent if its latest request or conversion said so.  When its
 * client goes, a granted persistent lock stays with the departed user as an
 * orphan.  Only the holder's node knows this: masters see an ordinary lock.
 *
 * dlm_orphan.1  An orphan stays granted until it is adopted or purged, or its
 *     node is fenced.  Its conversion is cancelled.
 * dlm_orphan.2  While a lockspace has a persistent lock here, this node stays a
 *     member (lspace_keep.c).  While such a lock holds or requests more than
 *     NL, it binds the machine (ipc/kernel_spaces.h).  ACT_BIND precedes the
 *     first such request, and therefore its grant.
 *
 * clusterd-protocol(7), section 9.1.
 */

#include <errno.h>

#include "dlm_int.h"

/* Changes the numbers of persistent and of binding locks (dlm_orphan.2). */
static void
count_locks(struct user *u, int persistent, int binding)
{
	struct dlm_ls *ls = u->ls;
	bool had = ls->npersistent > 0, bound = ls->nbinding > 0;
	struct bus *b = ls->dlm->b;
	struct note *n;

	u->npersistent += (uint32_t)persistent;
	ls->npersistent += (uint64_t)persistent;
	u->nbinding += (uint32_t)binding;
	ls->nbinding += (uint64_t)binding;
	/* Without a bus the whole node is being freed. */
	if (b == NULL)
		return;
	if (bound != (ls->nbinding > 0))
		actions_add(b->out, ACT_BIND, ls->name, strlen(ls->name) + 1)
		    ->code = !bound;
	else if (had == (ls->npersistent > 0))
		return;
	n = bus_note(b, NOTE_LS_BOUND, NULL, 0);
	n->lsid = ls->lsid;
	n->ls_bound.persistent = ls->npersistent > 0;
	n->ls_bound.only_null = ls->nbinding == 0;
}

void
orphan_set_persistent(struct lock *lk, bool persistent)
{
	bool binds = persistent &&
	    (lk->gr > DLM_NL || (lk->op != OP_NONE && lk->rq > DLM_NL));

	if ((persistent || lk->persistent) && !lk->user->purged)
		count_locks(lk->user, persistent - lk->persistent,
		    binds - lk->binds);
	lk->persistent = persistent;
	lk->binds = binds;
}

int
orphan_check_flags(const struct user *u, uint32_t flags)
{
	if ((flags & DLM_F_LOCAL) == 0)
		return 0;
	if (!u->may_persist)
		return EOPNOTSUPP;
	if (!u->root)
		return EPERM;
	/* Orphans outlive the limit of their client. */
	if ((flags & DLM_F_LOCAL) == DLM_F_PERSISTENT &&
	    u->ls->npersistent >= DLM_USER_LOCKS)
		return ENOLCK;
	return 0;
}

bool
orphan_is(const struct lock *lk)
{
	return lk->persistent && lk->user->gone && !lk->user->purged &&
	    lk->op != OP_REQUEST;
}

/* Returns an idle orphan in that mode, or NULL with the closest reason. */
static struct lock *
find_orphan(const struct rsb *r, int mode, int *error)
{
	struct lock *lk;

	*error = ENOENT;
	for (unsigned at = 0; r != NULL && at < AT_MAX; at++) {
		TAILQ_FOREACH(lk, &r->q[at], queue) {
			if (!orphan_is(lk))
				continue;
			if (lk->op == OP_NONE && lk->gr == mode)
				return lk;
			if (lk->op != OP_NONE)
				*error = EBUSY;
			else if (*error == ENOENT)
				*error = EAGAIN;
		}
	}
	return NULL;
}

struct lock *
orphan_adopt(struct user *u, uint32_t lkid, const uint8_t *name, size_t namelen,
    int mode, int *error)
{
	struct lock *lk =
	    find_orphan(rsb_find(u->ls, name, namelen), mode, error);
	struct user *old;

	if (lk == NULL)
		return NULL;
	old = lk->user;
	RB_REMOVE(lock_lkids, &old->locks, lk);
	old->npersistent--;
	old->nbinding -= lk->binds;
	if (--old->nlocks == 0)
		user_free(u->ls->dlm, old);
	lk->lkid = lkid;
	lk->sbflags = 0;
	user_add(u, lk);
	u->npersistent++;
	u->nbinding += lk->binds;
	return lk;
}

/* The machine is unbound at once; proc_purge() unlocks in bounded steps. */
uint64_t
orphan_purge(struct dlm *d, uint32_t lsid, uint32_t pid, struct bus *b)
{
	struct user *u;
	uint64_t n = 0;

	dlm_enter(d, b);
	for (u = user_next(d, UINT64_MAX, 0); u != NULL;
	     u = RB_NEXT(user_tree, &d->users, u)) {
		if (u->ls->lsid != lsid || u->npersistent == 0 ||
		    (pid != 0 && u->pid != pid))
			continue;
		n += u->npersistent;
		count_locks(u, -(int)u->npersistent, -(int)u->nbinding);
		u->purged = true;
		d->ngone += u->scanned;
		u->scanned = false;
		u->scan = 0;
	}
	proc_purge(d);
	d->b = NULL;
	return n;
}

void
orphan_count(const struct dlm *d, uint32_t lsid, struct orphan_counts *c)
{
	struct user_tree users = d->users;
	struct user *u;

	memset(c, 0, sizeof(*c));
	RB_FOREACH(u, user_tree, &users) {
		if (u->ls->lsid != lsid)
			continue;
		c->persistent += u->npersistent;
		c->binding += u->nbinding;
		if (u->gone)
			c->orphans += u->npersistent;
		else
			c->live += u->nlocks;
	}
}
