/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Recovery of a lockspace after its members changed, in the stages that
 * lspace orders; each ends when every member has done its part.
 *
 *	STOP	No operation is given to a master; messages of older epochs
 *		are dropped.  The directory and an unfinished rebuild are
 *		forgotten, and that somebody who waits was answered.
 *	DIR	Each master tells its names to their directory nodes.  Where
 *		nobody went they know them already; only if there are few, some
 *		are moved to those who joined, in the next stage.
 *	LOCKS	Masters drop the locks of members that went.  Holders whose
 *		master went send their locks to the name's directory node,
 *		which becomes the master.  Nothing is committed yet: another
 *		change of members starts all over, with the old masters.
 *	RUN	Commit: new masters are masters.  Value blocks are chosen, a
 *		grant pass is made, blocking callbacks are repeated, every
 *		operation under way is given to its master again, and then
 *		the messages of those who were faster are handled.
 *
 * In an early epoch no master changes, and dlm_absent.c does stage DIR.  After a
 * leave or a fence, dlm_prune.c retains most of the directory.  No member runs
 * unless all have made the same choice (dlm_plan.c).
 *
 * What a holder says about a lock with an operation under way is the least it
 * may still rely on: the dead master may have granted the operation, and have
 * let others profit from what was given up.  So a conversion downwards or an
 * unlock counts as done, one between PR and CW leaves CR, as does one whose
 * alternate mode gives something up, and one that may be demoted leaves NL.
 *
 * A request that waits is sent again only after RUN.  By then the resource could
 * have gone with its last lock, and the request would read valid zeros in the
 * place of a lost value.  So in LOCKS it is announced to the resource's master,
 * where a lock without a mode keeps the resource until the request arrives.
 *
 * clusterd-protocol(7), section 9.4.
 */

#include "dlm_recover.h"

/* In the id of DM_END after DIR; the rest is how many names we know. */
#define END_KEPT   (UINT64_C(1) << 63) /* nobody went since it ran */
#define END_KEEPER (UINT64_C(1) << 62) /* we have a part of the directory */
#define END_CLAIMS (UINT64_C(1) << 61) /* we use second keepers */

static struct wbuf *
batch(struct dlm_ls *ls, unsigned i)
{
	return &ls->out[i].w;
}

static unsigned
member_index(const struct dlm_ls *ls, uint16_t node)
{
	unsigned i;

	for (i = 0; i < ls->nmembers; i++)
		if (ls->members[i].node == node)
			break;
	return i;
}

/* Counted, so that its receiver knows when one is missing. */
void
recover_batch_send(struct dlm_ls *ls, unsigned i)
{
	struct wbuf *w = batch(ls, i);
	struct note *n;

	if (w->len == 0)
		return;
	ASSERT(!w->err);
	n = bus_note(ls->dlm->b, NOTE_SEND, w->data, w->len);
	n->node = ls->members[i].node;
	n->chan = CHAN_DLM;
	ls->out[i].sent++;
	wbuf_reset(w);
}

/* The batch for node, begun with its header if it is empty. */
struct wbuf *
recover_batch(struct dlm_ls *ls, uint16_t node, enum dlm_msg_type type)
{
	unsigned i = member_index(ls, node);
	struct wbuf *w = batch(ls, i);
	struct dlm_msg m = { .type = type };

	ASSERT(i < ls->nmembers);
	if (w->len >= DLM_BATCH)
		recover_batch_send(ls, i);
	if (w->len == 0) {
		m.seq = ls->out[i].sent + 1;
		m.lsid = ls->lsid;
		m.epoch = ls->epoch;
		dlm_wire_put(w, &m);
	}
	return w;
}

void
recover_drop_batches(struct dlm_ls *ls)
{
	unsigned i;

	for (i = 0; i < LS_MEMBERS_MAX; i++) {
		wbuf_free(&ls->out[i].w);
		wbuf_init(&ls->out[i].w, DLM_WIRE_MAX);
		ls->out[i].sent = 0;
	}
}

/* To look at one lock costs this part of what a resource costs. */
#define LOCKS_A_UNIT 4

/* The resource in which the last call stopped, or the next one. */
struct rsb *
recover_next_rsb(struct dlm_ls *ls)
{
	return ls->walk.midway != NULL ? ls->walk.midway : rsb_after(ls);
}

/* False: there is more of it. */
bool
recover_walk(struct dlm_ls *ls, struct rsb *r, const struct leg *legs,
    unsigned n)
{
	bool again = ls->walk.midway == r;
	unsigned i = again ? ls->walk.leg : 0;
	struct lock *lk, *next;

	ls->walk.midway = NULL;
	for (; i < n; i++) {
		lk = again ? r->unseen : TAILQ_FIRST(&r->q[legs[i].at]);
		again = false;
		for (; lk != NULL; lk = next) {
			if (++ls->walk.passed % LOCKS_A_UNIT == 0 &&
			    !dlm_spend(ls->dlm)) {
				ls->walk.midway = r;
				ls->walk.leg = i;
				r->unseen = lk;
				r->fromhead = false;
				return false;
			}
			ls->dlm->looked++;
			next = TAILQ_NEXT(lk, queue);
			legs[i].each(ls, lk);
		}
	}
	r->unseen = NULL;
	return true;
}

/* Our part of the stage is done; lspace orders that. */
static void
vote(struct dlm_ls *ls)
{
	struct note *n;

	ls->work = LW_IDLE;
	n = bus_note(ls->dlm->b, NOTE_LS_STAGE, NULL, 0);
	n->lsid = ls->lsid;
	n->ls_stage.epoch = ls->epoch;
	n->ls_stage.done = ls->stage;
}

/*
 * When members only joined, the directory stays with those who have it, unless
 * it is so small that it is soon told anew.  All come to the same result before
 * they end the stage.
 */
static void
choose_keepers(struct dlm_ls *ls)
{
	unsigned i;

	if (ls->nabsent > 0 ||
	    (ls->dir.kept && ls->dir.nnames > ls->dlm->moved))
		return;
	ls->dir.retell = ls->dir.kept;
	ls->dir.nkeepers = ls->nmembers;
	for (i = 0; i < ls->nmembers; i++)
		ls->dir.keepers[i] = ls->members[i].node;
}

/* A joiner learns of it by these words alone. */
static void
hear_keeper(struct dlm_ls *ls, uint16_t node, uint64_t id)
{
	unsigned i;

	if ((id & END_CLAIMS) != 0)
		claim_add_member(ls, node);
	for (i = 0; i < ls->dir.nkeepers && ls->dir.keepers[i] != node; i++)
		continue;
	/* dlm_plan.2 */
	if ((id & END_KEPT) != 0 ? !ls->dir.kept && !ls->plan.joins :
				   i < ls->dir.nkeepers)
		ls->plan.differs = node;
	if ((id & END_KEPT) == 0 || ls->plan.differs != 0)
		return;
	ls->dir.kept = true;
	ls->dir.nnames += id & ~(END_KEPT | END_KEEPER | END_CLAIMS);
	if ((id & END_KEEPER) != 0 && i == ls->dir.nkeepers)
		ls->dir.keepers[ls->dir.nkeepers++] = node;
}

/*
 * Our part of a stage is done when every other member's words are here.  A
 * session that broke in the middle lost some: then we never say that it is,
 * and the view that follows begins another recovery.
 */
void
recover_check_ended(struct dlm_ls *ls)
{
	unsigned k = ls->stage == LSS_DIR ? 0 : 1, i;

	if (ls->work != LW_WAIT)
		return;
	/* Then we send our locks, with what their masters knew last. */
	for (i = 0; i < ls->nleavers; i++)
		if (ls->leavers[i].awaited)
			return;
	for (i = 0; i < ls->nmembers; i++)
		if (ls->members[i].node != ls->dlm->self &&
		    ((ls->part[k].ended >> i & 1) == 0 ||
			ls->part[k].got[i] != ls->part[k].want[i]))
			return;
	if (ls->plan.differs != 0) {
		plan_restart(ls);
		return;
	}
	if (k == 0)
		choose_keepers(ls);
	vote(ls);
}

/* Everything of this stage is queued: flush, and say so. */
static void
end_stage(struct dlm_ls *ls)
{
	struct dlm_msg m = {
		.type = DM_END,
		.mode = ls->stage == LSS_DIR ? 0 : 1,
	};
	unsigned i;

	if (ls->stage == LSS_DIR && ls->dir.kept) {
		m.id = END_KEPT | ls->nrsbs;
		for (i = 0; i < ls->dir.nkeepers; i++)
			if (ls->dir.keepers[i] == ls->dlm->self)
				m.id |= END_KEEPER;
		ls->dir.nnames += ls->nrsbs;
	}
	if (ls->stage == LSS_DIR && ls->dir.claims)
		m.id |= END_CLAIMS;
	if (ls->stage != LSS_DIR)
		m.id = plan_digest(ls);
	for (i = 0; i < ls->nmembers; i++) {
		if (ls->members[i].node == ls->dlm->self)
			continue;
		recover_batch_send(ls, i);
		m.seq = ls->out[i].sent;
		ls_send(ls, ls->members[i].node, &m);
	}
	recover_drop_batches(ls);
	ls->work = LW_WAIT;
	recover_check_ended(ls);
}

/* ---- stage STOP ----------------------------------------------------- */

static void
revert_one(struct dlm_ls *ls, struct lock *lk)
{
	if (lk->user == NULL)
		lock_free(ls, lk);
}

/* Forgets what an unfinished recovery built here.  False: there is more. */
static bool
revert(struct dlm_ls *ls, struct rsb *r)
{
	static const struct leg legs[] = {
		{ AT_COPY, revert_one },
		{ AT_GRANTED, revert_one },
		{ AT_CONVERT, revert_one },
		{ AT_WAIT, revert_one },
	};

	r->remaster = 0;
	if (!r->rebuilt)
		return true;
	if (!recover_walk(ls, r, legs, NITEMS(legs)))
		return false;
	r->rebuilt = false;
	if (rsb_empty(r) && !r->unfinished)
		rsb_free(ls, r);
	return true;
}

/* Messages of this epoch's recovery that were here before its stop. */
static void
unpark_recovery(struct dlm_ls *ls)
{
	struct parked *p, *next;

	TAILQ_FOREACH_SAFE(p, &ls->parked, entry, next) {
		if (p->epoch != ls->epoch || !DM_OF_STAGE(p->data[0]))
			continue;
		TAILQ_REMOVE(&ls->parked, p, entry);
		ls->parkedlen -= p->len;
		ls_dispatch(ls, p->node, p->data, p->len);
		free(p);
	}
}

/* What a directory knew may be wrong now; masters say it again.  True: done. */
static bool
forget(struct dlm_ls *ls)
{
	struct rsb *r;
	struct dir *d;

	while (dlm_spend(ls->dlm)) {
		d = RB_MIN(dir_tree, &ls->dirs);
		if (d != NULL) {
			dir_free(ls, d);
			continue;
		}
		r = recover_next_rsb(ls);
		if (r == NULL)
			return true;
		if (!revert(ls, r))
			break;
	}
	return false;
}

static void
step_clear(struct dlm_ls *ls)
{
	if (!ls->dir.kept &&
	    !(ls->dir.nformer > 0 ? prune_step(ls) : forget(ls)))
		return;
	vote(ls);
	unpark_recovery(ls);
}

/* ---- stage DIR ------------------------------------------------------ */

/* Sends a name that we master to its directory node, or to our second keeper. */
void
recover_send_name(struct dlm_ls *ls, const struct rsb *r)
{
	uint16_t node = dlm_dirnode(ls, r->hash);

	if (node == ls->dlm->self) {
		dir_set(ls, r->name, r->namelen, node);
		node = claim_needed(ls, r);
	}
	if (node != 0)
		dlm_wire_put_name(recover_batch(ls, node, DM_NAMES), r->name,
		    r->namelen);
}

/* A kept directory is sent in the next stage, if at all. */
static void
step_names(struct dlm_ls *ls)
{
	struct rsb *r;

	if (ls->dir.kept && ls->stage == LSS_DIR) {
		end_stage(ls);
		return;
	}
	while (dlm_spend(ls->dlm)) {
		r = rsb_after(ls);
		if (r == NULL) {
			end_stage(ls);
			return;
		}
		if (r->master == ls->dlm->self && prune_must_send(ls, r))
			recover_send_name(ls, r);
	}
}

/* One name has one master, so there is nothing to compare. */
static void
on_names(struct dlm_ls *ls, uint16_t from, struct rbuf *rb)
{
	struct dlm_msg m = { .type = DM_NAMES };

	while (rbuf_left(rb) > 0) {
		if (!dlm_wire_name(rb, &m) || !dir_accepts(ls, from, &m)) {
			ls->dlm->nrejects++;
			return;
		}
		dir_set(ls, m.name, m.namelen, from);
	}
}

/* ---- stage LOCKS ---------------------------------------------------- */

/* The mode that a master may grant in the place of rq; rq if there is none. */
int
alternate_mode(int rq, uint32_t flags)
{
	if (rq != DLM_PR && (flags & DLM_F_ALTPR) != 0)
		return DLM_PR;
	return (flags & DLM_F_ALTCW) != 0 ? DLM_CW : rq;
}

/* What may still be relied on of a lock whose master went. */
void
recover_describe(const struct lock *lk, struct dlm_msg *m)
{
	memset(m, 0, sizeof(*m));
	m->id = lk->id;
	m->seq = lk->seq;
	m->mode = lk->gr;
	m->name = lk->rsb->name;
	m->namelen = lk->rsb->namelen;
	m->lvbseq = lk->lvbseq;
	m->sbflags = lk->lvbbad ? DLM_SBF_VALNOTVALID : 0;
	if (lk->lvb != NULL) {
		m->haslvb = true;
		memcpy(m->lvb, lk->lvb, sizeof(m->lvb));
	}
	if (lk->lvbgood || lk->lvbdirty)
		m->flags = DLM_F_VALBLK;
	if (lk->lvbdirty) {
		m->lvbseq++;
		m->sbflags = 0;
	}
	m->flags |= recover_knows_last(lk) | (lk->returns ? DLM_RETURNS : 0);
	if (lk->op == OP_UNLOCK) {
		m->mode = DLM_IV;
	} else if (lk->op == OP_CONVERT && dlm_down(lk->gr, lk->rq)) {
		m->mode = lk->rq;
	} else if (lk->op == OP_CONVERT) {
		/* It will be sent again, so it must still look new. */
		m->seq--;
		/* A recovery before this one took its mode, and the master
		   of then told only us. */
		m->sbflags |= lk->sbflags & DLM_SBF_DEMOTED;
		if (lk->flags & DLM_F_CONVDEADLK) {
			m->mode = DLM_NL;
			m->sbflags |= DLM_SBF_DEMOTED;
		} else if (dlm_middle(lk->gr, lk->rq) ||
		    !dlm_down(alternate_mode(lk->rq, lk->flags), lk->gr)) {
			m->mode = DLM_CR;
			m->sbflags |= DLM_SBF_DEMOTED;
		}
	}
}

/*
 * Drops the locks of members that went; what a writer left is not valid.  The
 * locks of a node are adjacent in their tree.  False: there is more.
 */
static bool
purge(struct dlm_ls *ls)
{
	struct lock *lk, *next;

	for (lk = lock_first(ls, 0); lk != NULL; lk = next) {
		if (lk->node == ls->dlm->self || !ls_gone(ls, lk->node)) {
			if (lk->node == UINT16_MAX)
				break;
			next = lock_first(ls, lk->node + 1);
			continue;
		}
		if (!dlm_spend(ls->dlm))
			return false;
		next = RB_NEXT(lock_ids, &ls->locks, lk);
		if (lk->gr >= DLM_PW)
			lk->rsb->notvalid = lk->rsb->unknown = true;
		lock_free(ls, lk);
		ls->npurged++;
	}
	return true;
}

/*
 * The name has a living master, as its directory node knows, and that is us:
 * the one that went had given the resource up.  Of our locks it can have left
 * us only such as were being unlocked; the rest asks the living one.
 */
static void
leave_to_living(struct dlm_ls *ls, struct lock *lk)
{
	lk->dropped = lk->op == OP_UNLOCK;
}

/* The keeper becomes the master without a claim, so the holders make it. */
static void
claim_for_keeper(struct dlm_ls *ls, const struct lock *lk)
{
	const struct rsb *r = lk->rsb;
	uint16_t second = dlm_second_keeper(ls, r->hash);
	struct dlm_msg m;

	if (second == 0 || !claim_used_by(ls, r->remaster))
		return;
	if (second == ls->dlm->self) {
		dir_set(ls, r->name, r->namelen, r->remaster);
		return;
	}
	recover_describe(lk, &m);
	dlm_wire_put_lock(recover_batch(ls, second, DM_LOCKS), &m);
}

/*
 * Is lk a request that must be announced?  There is no need if the master has
 * left, and has said that the value was never written.  An interrupted recovery
 * may have announced a request that is being unlocked now.
 */
static bool
will_return(const struct dlm_ls *ls, const struct lock *lk)
{
	if (!ls->dlm->agrees || lk->gr != DLM_IV)
		return false;
	return lk->op == OP_UNLOCK ? lk->returns :
				     lk->bequest || recover_knows_last(lk) == 0;
}

/* A request that was granted without our knowledge may have the last value. */
static void
give_to_new(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;
	struct dlm_msg m;

	if (lk->user == NULL)
		return;
	lk->returns = will_return(ls, lk);
	lk->exposed |= lk->returns;
	if (lk->gr == DLM_IV && !lk->lvblast && !lk->returns)
		return;
	if (r->remaster == 0) {
		r->remaster = dlm_dirnode(ls, r->hash);
		claim_for_keeper(ls, lk);
	}
	if (r->remaster == ls->dlm->self)
		return;
	recover_describe(lk, &m);
	/* An unlock that is asked for later has to be sent. */
	lk->dropped = m.mode == DLM_IV;
	dlm_wire_put_lock(recover_batch(ls, r->remaster, DM_LOCKS), &m);
	ls->nrebuilt++;
}

/* The master lives, but has not queued the request before the fence (A4). */
static void
announce_deferred(struct dlm_ls *ls, struct lock *lk)
{
	struct dlm_msg m;

	if (!lk->returns || !will_return(ls, lk))
		return;
	lk->exposed = true;
	recover_describe(lk, &m);
	dlm_wire_put_lock(recover_batch(ls, lk->rsb->master, DM_LOCKS), &m);
}

/* The master went, or may have: our locks go to the name's directory node. */
static bool
remaster(struct dlm_ls *ls, struct rsb *r)
{
	static const struct leg living = { AT_COPY, leave_to_living };
	static const struct leg new = { AT_COPY, give_to_new };
	const struct dir *d = NULL;

	if (dlm_dirnode(ls, r->hash) == ls->dlm->self)
		d = dir_find(ls, r->name, r->namelen);
	if (d != NULL && d->master != ls->dlm->self) {
		r->remaster = d->master;
		return recover_walk(ls, r, &living, 1);
	}
	if (!recover_walk(ls, r, &new, 1))
		return false;
	if (r->remaster == ls->dlm->self) {
		r->rebuilt = true;
		dir_set(ls, r->name, r->namelen, r->remaster);
	}
	return true;
}

static void
step_locks(struct dlm_ls *ls)
{
	static const struct leg deferred = { AT_COPY, announce_deferred };
	struct rsb *r;
	bool over;

	if (ls->dir.kept) {
		end_stage(ls);
		return;
	}
	over = purge(ls);
	while (over && dlm_spend(ls->dlm)) {
		r = recover_next_rsb(ls);
		if (r == NULL) {
			end_stage(ls);
			return;
		}
		if (r->master == ls->dlm->self)
			continue;
		if (r->master == 0 ? ls->anylost : ls_gone(ls, r->master))
			over = remaster(ls, r);
		else if (r->deferred && r->master != 0)
			over = recover_walk(ls, r, &deferred, 1);
	}
}

static bool
is_announcement(const struct dlm_msg *m)
{
	return m->mode == DLM_IV && (m->flags & DLM_RETURNS) != 0;
}

/* False unless m announces a request for a resource that we master already. */
static bool
keep_for_request(struct dlm_ls *ls, uint16_t from, const struct dlm_msg *m)
{
	struct rsb *r;

	r = is_announcement(m) ? rsb_find(ls, m->name, m->namelen) : NULL;
	if (r == NULL || r->master != ls->dlm->self)
		return false;
	if (lock_find(ls, from, m->id) == NULL)
		lock_new(ls, r, from, m->id)->returns = true;
	return true;
}

/* A holder's description becomes the master's copy of the lock. */
static void
on_lock(struct dlm_ls *ls, uint16_t from, const struct dlm_msg *m)
{
	struct dir *d = dir_find(ls, m->name, m->namelen);
	struct lock *lk;
	struct rsb *r;

	if (d != NULL && d->master != ls->dlm->self) {
		/* The name has a living master; only a lock that was being
		   unlocked can still name the one before. */
		if (m->mode != DLM_IV)
			ls->dlm->nrejects++;
		return;
	}
	r = rsb_get(ls, m->name, m->namelen);
	if (r->master == ls->dlm->self || lock_find(ls, from, m->id) != NULL) {
		if (m->mode != DLM_IV)
			ls->dlm->nrejects++;
		return;
	}
	dir_set(ls, m->name, m->namelen, ls->dlm->self);
	r->rebuilt = true;
	r->remaster = ls->dlm->self;
	lk = lock_new(ls, r, from, m->id);
	lk->seq = m->seq;
	lk->gr = m->mode;
	lk->lvblast = (m->flags & DLM_LAST) != 0;
	lk->untold = (m->flags & DLM_UNTOLD) != 0;
	lk->returns = is_announcement(m);
	lk->lvbgood = (m->flags & DLM_F_VALBLK) != 0;
	lk->lvbbad = (m->sbflags & DLM_SBF_VALNOTVALID) != 0;
	lk->demoted = (m->sbflags & DLM_SBF_DEMOTED) != 0;
	lk->lvbseq = m->lvbseq;
	lk->since = ls->dlm->b->now;
	if (m->haslvb)
		memcpy(lock_lvb(lk), m->lvb, DLM_LVB_MAX);
	if (lk->gr != DLM_IV)
		lock_move(lk, AT_GRANTED, false);
	ls->nrebuilt++;
}

static void
on_locks(struct dlm_ls *ls, uint16_t from, struct rbuf *rb)
{
	struct dlm_msg m;
	uint16_t keeper;
	uint64_t hash;

	for (unsigned fetched = 0; rbuf_left(rb) > 0; fetched--) {
		if (fetched == 0)
			fetched = prefetch_locks(ls, from, *rb);
		memset(&m, 0, sizeof(m));
		if (!dlm_wire_lock(rb, &m)) {
			ls->dlm->nrejects++;
			return;
		}
		if (keep_for_request(ls, from, &m))
			continue;
		hash = dlm_hash(ls->lsid, m.name, m.namelen);
		keeper = dlm_dirnode(ls, hash);
		if (keeper == ls->dlm->self) {
			on_lock(ls, from, &m);
		} else if (claim_used_by(ls, keeper) &&
		    dlm_second_keeper(ls, hash) == ls->dlm->self) {
			dir_set(ls, m.name, m.namelen, keeper);
		} else if (!is_announcement(&m)) {
			ls->dlm->nrejects++;
			return;
		}
	}
}

/* Once we run, every member has ended its part: nothing may come any more. */
void
recover_message(struct dlm_ls *ls, uint16_t node, const struct dlm_msg *m,
    struct rbuf *rb)
{
	unsigned i = member_index(ls, node), k;

	if (ls->stage == LSS_RUN || i >= ls->nmembers) {
		ls->dlm->nrejects++;
		return;
	}
	switch (m->type) {
	case DM_NAMES:
		/* Those that move to a joiner come in the next stage. */
		ls->part[ls->part[0].ended >> i & 1].got[i]++;
		on_names(ls, node, rb);
		break;
	case DM_LOCKS:
		ls->part[1].got[i]++;
		on_locks(ls, node, rb);
		break;
	case DM_END:
		k = m->mode == 0 ? 0 : 1;
		if (k == 0)
			hear_keeper(ls, node, m->id);
		else if (m->id != plan_digest(ls)) /* dlm_plan.1 */
			ls->plan.differs = node;
		ls->part[k].ended |= UINT64_C(1) << i;
		ls->part[k].want[i] = m->seq;
		recover_check_ended(ls);
		break;
	default:
		break;
	}
}

void
recover_step(struct dlm_ls *ls)
{
	if (!STAILQ_EMPTY(&ls->late)) {
		space_catch_up(ls);
		return;
	}
	if (ls->stage == LSS_RUN && ls->frozen)
		return;
	switch (ls->work) {
	case LW_OLD:
		if (!space_old_step(ls))
			break;
		ls->work = LW_CLEAR;
		/* FALLTHROUGH */
	case LW_CLEAR:
		step_clear(ls);
		break;
	case LW_NAMES:
		step_names(ls);
		break;
	case LW_ABSENT:
		if (absent_step(ls))
			end_stage(ls);
		break;
	case LW_LOCKS:
		step_locks(ls);
		break;
	case LW_COMMIT:
		commit_step_resources(ls);
		break;
	case LW_OPS:
		commit_step_ops(ls);
		break;
	case LW_PARKED:
		commit_step_parked(ls);
		break;
	case LW_IDLE:
	case LW_WAIT:
		break;
	}
}
