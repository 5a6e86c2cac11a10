/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "dlm_int.h"
#include "dlm_list.h"

uint64_t
dlm_list_locks(const struct dlm *d, uint32_t lsid)
{
	const struct dlm_ls *ls = ls_find(d, lsid);

	return ls == NULL ? 0 : ls->nlocks;
}

uint64_t
dlm_list_resources(const struct dlm *d, uint32_t lsid)
{
	const struct dlm_ls *ls = ls_find(d, lsid);

	return ls == NULL ? 0 : ls->nrsbs;
}

/* Sums the pending operations of the lockspace's clients. */
uint64_t
dlm_list_waiting(const struct dlm *d, uint32_t lsid)
{
	struct user_tree users = d->users;
	uint64_t n = 0;
	struct user *u;

	RB_FOREACH(u, user_tree, &users)
		n += u->ls->lsid == lsid ? u->nops : 0;
	return n;
}

uint64_t
dlm_list_waiting_absent(const struct dlm *d, uint32_t lsid)
{
	const struct dlm_ls *ls = ls_find(d, lsid);
	const struct lock *lk;
	uint64_t n = 0;

	if (ls == NULL)
		return 0;
	TAILQ_FOREACH(lk, &ls->ops, inflight)
		n += absent_deferred(ls, lk);
	return n;
}

void
dlm_list_name(const uint8_t *name, unsigned len, char *text, size_t size)
{
	size_t at = 0;
	unsigned i;

	for (i = 0; i < len && at + 5 < size; i++) {
		if (name[i] == ' ' || name[i] == '\0') {
			if (at > 0 && text[at - 1] != ':')
				text[at++] = ':';
		} else if (name[i] > ' ' && name[i] < 0x7f)
			text[at++] = (char)name[i];
		else
			at += (size_t)snprintf(text + at, size - at, "\\x%02x",
			    name[i]);
	}
	while (at > 0 && text[at - 1] == ':')
		at--;
	text[at] = '\0';
}

static void
describe_lock(const struct lock *lk, uint32_t lsid, struct dlm_lock_info *info)
{
	info->lsid = lsid;
	info->name = lk->rsb->name;
	info->namelen = lk->rsb->namelen;
	info->master = lk->rsb->master;
	info->client = lk->user->gone ? 0 : lk->user->client;
	info->lkid = lk->lkid;
	info->granted = lk->gr == DLM_IV ? DLM_IV : (uint8_t)lk->gr;
	info->requested = DLM_IV;
	if (lk->op == OP_REQUEST || lk->op == OP_CONVERT)
		info->requested = (uint8_t)lk->rq;
	info->since = lk->since;
	info->persistent = lk->persistent;
	info->orphan = orphan_is(lk);
	info->left_by = info->orphan ? lk->user->pid : 0;
}

/* The lockspace with this id, or the next higher one. */
static struct dlm_ls *
find_space_from(const struct dlm *d, uint32_t lsid)
{
	struct dlm_ls *ls, *best = NULL;

	TAILQ_FOREACH(ls, &d->spaces, entry) {
		if (ls->lsid >= lsid && (best == NULL || ls->lsid < best->lsid))
			best = ls;
	}
	return best;
}

bool
dlm_list_next(const struct dlm *d, struct dlm_cursor *p,
    struct dlm_lock_info *info)
{
	struct lock key = { .node = d->self }, *lk;
	struct dlm_ls *ls;

	while ((ls = find_space_from(d, p->lsid)) != NULL) {
		if (ls->lsid != p->lsid)
			p->id = 0;
		p->lsid = ls->lsid;
		key.id = p->id + 1;
		lk = RB_NFIND(lock_ids, &ls->locks, &key);
		if (lk != NULL && lk->node == d->self && lk->user != NULL) {
			p->id = lk->id;
			describe_lock(lk, ls->lsid, info);
			info->deferred = absent_deferred(ls, lk);
			return true;
		}
		if (ls->lsid == UINT32_MAX)
			break;
		p->lsid++;
		p->id = 0;
	}
	return false;
}

bool
dlm_list_mastered(const struct dlm *d, uint32_t lsid, struct dlm_cursor *p,
    unsigned most, uint64_t *count)
{
	struct dlm_ls *ls = ls_find(d, lsid);
	struct rsb key, *r;

	if (ls == NULL)
		return false;
	key.hash = p->hash;
	key.name = p->name;
	key.namelen = p->namelen;
	r = p->begun ? RB_NFIND(rsb_tree, &ls->rsbs, &key) :
		       RB_MIN(rsb_tree, &ls->rsbs);
	for (; r != NULL && most > 0; most--) {
		*count += r->master == d->self;
		r = RB_NEXT(rsb_tree, &ls->rsbs, r);
	}
	if (r == NULL)
		return false;
	p->begun = true;
	p->hash = r->hash;
	p->namelen = r->namelen;
	memcpy(p->name, r->name, r->namelen);
	return true;
}
