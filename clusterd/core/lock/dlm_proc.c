/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The holder's side: what clients ask for, and how it ends.
 *
 * A lock has at most one operation.  It is given to the master at once, or,
 * while the lockspace recovers, when it runs again.  An unlock replaces the
 * operation under way (its number grows, so the old one's answer counts for
 * nothing); a cancel only asks for an early end.  Each M_LOCK, M_CONVERT and
 * M_UNLOCK has exactly one M_AST, except that the M_AST of an unlock also
 * ends the operation that it replaced.
 */

#include <errno.h>

#include "dlm_deadlock.h"
#include "ipc/proto.h"
#include "ipc/replies.h"

/* The one completion of an operation. */
static void
client_ast(struct dlm *d, const struct user *u, uint32_t lkid, int error,
    const struct lock *lk, uint8_t over, const uint8_t *lvb)
{
	const struct ast_msg m = { .lsid = u->lsid,
		.lkid = lkid,
		.error = error,
		.mode = lk == NULL || lk->gr < 0 ? 0 : (uint8_t)lk->gr,
		.sbflags = lk == NULL ? 0 : lk->sbflags,
		.over = over,
		.lvb = lvb };
	struct wbuf w;

	_Static_assert(DLM_LVB_MAX == (int)AST_LVB_LEN,
	    "a value block must fit");
	ast_put(&w, &m);
	bus_client_send(d->b, u->client, M_AST, 0, &w);
	wbuf_free(&w);
}

/* Callbacks cross with what the holder does meanwhile. */
void
proc_bast(struct dlm_ls *ls, struct lock *lk, int mode)
{
	struct wbuf w;

	lk->basted |= (uint8_t)(1 << mode);
	/* Told before it gave way: no longer true. */
	if (lk->user->gone || dlm_compat(lk->gr, mode))
		return;
	wbuf_init(&w, 64);
	wbuf_u32(&w, lk->user->lsid);
	wbuf_u32(&w, lk->lkid);
	wbuf_u8(&w, (uint8_t)mode);
	bus_client_send(ls->dlm->b, lk->user->client, M_BAST, 0, &w);
	wbuf_free(&w);
}

static void
op_end(struct dlm_ls *ls, struct lock *lk)
{
	if (lk->op == OP_NONE)
		return;
	if (ls->walk.nextop == lk)
		ls->walk.nextop = TAILQ_NEXT(lk, inflight);
	TAILQ_REMOVE(&ls->ops, lk, inflight);
	lk->user->nops--;
	lk->op = OP_NONE;
	if (lk->owned != NULL)
		owner_end_wait(lk->owned);
	lk->sent = lk->cancel = lk->cancelled = lk->deferred = false;
}

/* Begins an operation, or replaces the one under way. */
static void
op_begin(struct dlm_ls *ls, struct lock *lk, enum lock_op op)
{
	op_end(ls, lk);
	lk->op = (uint8_t)op;
	lk->seq++;
	lk->since = ls->dlm->b->now;
	lk->user->nops++;
	TAILQ_INSERT_TAIL(&ls->ops, lk, inflight);
	if (op != OP_UNLOCK)
		owner_assign(ls, lk);
	/* The walk that sends everything again may be at its end already. */
	if (ls->work == LW_OPS && ls->walk.nextop == NULL)
		ls->walk.nextop = lk;
}

static int
status_errno(enum dlm_status status)
{
	switch (status) {
	case DST_AGAIN:
		return EAGAIN;
	case DST_DEADLOCK:
		return EDEADLK;
	case DST_CANCELED:
		return ECANCELED;
	case DST_NOLOCK:
		return ENOENT;
	case DST_LOST:
		return EHOSTDOWN;
	default:
		return 0;
	}
}

/* Is lk's value block known to be the resource's from now on? */
static void
note_lvb(struct lock *lk, int oldgr)
{
	if (lk->lvbread || lk->lvbdirty)
		lk->lvbgood = true;
	else if (oldgr <= DLM_CR || lk->gr <= DLM_CR ||
	    (lk->sbflags & DLM_SBF_DEMOTED) != 0)
		lk->lvbgood = false;
	if (lk->lvbread || lk->lvbdirty)
		lk->lvbbad = false;
	if ((lk->sbflags & DLM_SBF_VALNOTVALID) != 0 ||
	    (oldgr >= DLM_PW && (lk->flags & DLM_F_IVVALBLK) != 0))
		lk->lvbbad = true;
	lk->lvbdirty = false;
}

void
proc_done(struct dlm_ls *ls, struct lock *lk, enum dlm_status status)
{
	static const uint8_t zeros[DLM_LVB_MAX];
	struct user *u = lk->user;
	const uint8_t *lvb = NULL;
	bool over =
	    status == DST_UNLOCKED || status == DST_NOLOCK || lk->gr == DLM_IV;

	if (status == DST_CANCELED && lk->owned != NULL && lk->owned->victim)
		status = DST_DEADLOCK;
	if (status == DST_GRANTED && lk->lvbread) {
		/* As the master, the resource's own; else it came with the
		   answer. */
		if (lk->at == AT_GRANTED && lk->rsb->lvb != NULL)
			memcpy(lock_lvb(lk), lk->rsb->lvb, DLM_LVB_MAX);
		else if (lk->at == AT_GRANTED)
			memcpy(lock_lvb(lk), zeros, DLM_LVB_MAX);
		lvb = lk->lvb;
	}
	if (status == DST_GRANTED)
		lk->basted = 0;
	op_end(ls, lk);
	if (lk->persistent)
		orphan_set_persistent(lk, true);
	lk->lvbdirty = false;
	if (!u->gone && ls->dlm->b != NULL)
		client_ast(ls->dlm, u, lk->lkid, status_errno(status), lk, over,
		    lvb);
	if (!over)
		return;
	lock_free(ls, lk);
	if (u->gone && u->nlocks == 0)
		user_free(ls->dlm, u);
}

/* The lock keeps the value that it writes, for the resource's next master. */
void
proc_grant_down(struct dlm_ls *ls, struct lock *lk)
{
	int8_t oldgr = lk->gr;

	lk->gr = lk->rq;
	lk->rq = DLM_IV;
	lk->lvbread = false;
	lk->lvbseq += lk->lvbdirty;
	lk->since = ls->dlm->b->now;
	note_lvb(lk, oldgr);
	proc_done(ls, lk, DST_GRANTED);
}

/* ---- giving operations to masters ----------------------------------- */

/* A write of the value block goes with the operation that makes it. */
static void
send_op(struct dlm_ls *ls, struct lock *lk)
{
	struct dlm_msg m = {
		.id = lk->id,
		.seq = lk->seq,
		.mode = lk->rq,
		.flags = lk->flags,
		.name = lk->rsb->name,
		.namelen = lk->rsb->namelen,
	};

	m.type = lk->op == OP_REQUEST ? DM_REQUEST :
	    lk->op == OP_CONVERT      ? DM_CONVERT :
					DM_UNLOCK;
	if (lk->lvbdirty) {
		m.haslvb = true;
		memcpy(m.lvb, lk->lvb, sizeof(m.lvb));
	}
	lk->sent = lk->exposed = true;
	lk->epoch = ls->epoch;
	ls_send(ls, lk->rsb->master, &m);
}

/* No answer of its own: the operation ends, one way or the other. */
static void
send_cancel(struct dlm_ls *ls, struct lock *lk)
{
	struct dlm_msg m = {
		.type = DM_CANCEL,
		.id = lk->id,
		.seq = lk->seq,
	};

	lk->cancelled = true;
	ls_send(ls, lk->rsb->master, &m);
}

/* We are the master. */
static void
submit(struct dlm_ls *ls, struct lock *lk)
{
	if (lk->sent) {
		if (lk->cancel && !lk->cancelled) {
			lk->cancelled = true;
			master_cancel(ls, lk);
		}
		return;
	}
	if (lk->cancel) {
		lk->rq = DLM_IV;
		/* Its old mode may have gone in the rebuild before this. */
		lk->sbflags = lk->demoted ? DLM_SBF_DEMOTED : 0;
		lk->demoted = false;
		proc_done(ls, lk, DST_CANCELED);
		return;
	}
	if (lk->op != OP_UNLOCK &&
	    absent_conflicts(ls, lk->rsb, lk, lk->rq, lk->flags)) {
		absent_defer(ls, lk);
		return;
	}
	lk->sent = lk->exposed = true;
	switch (lk->op) {
	case OP_REQUEST:
		master_request(ls, lk);
		break;
	case OP_CONVERT:
		master_convert(ls, lk);
		break;
	case OP_UNLOCK:
		master_unlock(ls, lk);
		break;
	default:
		break;
	}
}

/*
 * Where the operation goes depends on what we know of the master; the answer
 * to a lookup brings it back here.
 */
void
proc_push(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;

	if (lk->op == OP_NONE)
		return;
	if (absent_deferred(ls, lk) || ls_absent(ls, r->master)) {
		absent_defer(ls, lk);
		return;
	}
	lk->deferred = false;
	if (r->master == 0) {
		if (lk->sent || r->lookup != NULL)
			return;
		if (lk->op == OP_UNLOCK && !lk->exposed) {
			proc_done(ls, lk, DST_UNLOCKED);
			return;
		}
		/* Granted locks never outlive what we know of their master. */
		ASSERT(lk->gr == DLM_IV);
		if (!dir_resolve(ls, r, lk))
			return;
	}
	if (r->master == ls->dlm->self) {
		submit(ls, lk);
		return;
	}
	if (!lk->sent)
		send_op(ls, lk);
	if (lk->cancel && !lk->cancelled)
		send_cancel(ls, lk);
}

void
proc_push_all(struct dlm_ls *ls, struct rsb *r)
{
	struct lock *lk, *next;
	bool ours = r->master == ls->dlm->self;

	r->pushing = false;
	TAILQ_FOREACH_SAFE(lk, &r->q[AT_COPY], queue, next) {
		if (lk->op == OP_NONE ||
		    (absent_deferred(ls, lk) && !lk->cancel) ||
		    (lk->sent && lk->cancel == lk->cancelled && !ours))
			continue;
		/* The answer brings us back; until then no step makes progress. */
		if (r->master == 0 && !lk->deferred &&
		    (r->lookup != NULL || claim_pending(ls, r)))
			continue;
		if (!dlm_spend(ls->dlm)) {
			r->pushing = true;
			grant_later(ls, r);
			return;
		}
		/* A lookup that made us the master has to be done here. */
		if (ours)
			lk->sent = lk->cancelled = false;
		proc_push(ls, lk);
	}
}

/* Pushes if we may, and drops the resource if nothing is left on it. */
static void
push(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;

	/* After those that were there before it. */
	if (ls_open(ls) && (!r->pushing || lk->at != AT_COPY))
		proc_push(ls, lk);
	master_reap(ls, r);
}

/* ---- requests of clients -------------------------------------------- */

struct args {
	uint32_t lsid;
	uint32_t lkid;
	int mode;
	uint32_t flags;
	uint64_t owner;
	bool haslvb;
	uint8_t lvb[DLM_LVB_MAX];
	const uint8_t *name;
	size_t namelen;
};

static bool
parse(const struct note *n, struct args *a)
{
	struct rbuf r;

	memset(a, 0, sizeof(*a));
	rbuf_init(&r, n->data, n->len);
	a->lsid = rbuf_u32(&r);
	if (n->msgtype == M_LS_OWNER) {
		a->owner = rbuf_u64(&r);
		return rbuf_done(&r);
	}
	if (n->msgtype != M_LS_OPTIONS)
		a->lkid = rbuf_u32(&r);
	if (n->msgtype == M_LOCK || n->msgtype == M_CONVERT)
		a->mode = rbuf_u8(&r);
	if (n->msgtype != M_CANCEL)
		a->flags = rbuf_u32(&r);
	if (n->msgtype == M_LOCK)
		a->name = rbuf_blob(&r, &a->namelen, 4096);
	if (n->msgtype == M_CONVERT || n->msgtype == M_UNLOCK) {
		a->haslvb = rbuf_u8(&r) != 0;
		if (a->haslvb)
			rbuf_bytes(&r, a->lvb, sizeof(a->lvb));
	}
	return rbuf_done(&r);
}

/* The master does not repeat the blocking callbacks that the orphan has had. */
static void
req_adopt(struct dlm_ls *ls, struct user *u, const struct args *a)
{
	struct lock *lk;
	int error;

	lk = orphan_adopt(u, a->lkid, a->name, a->namelen, a->mode, &error);
	if (lk == NULL) {
		client_ast(ls->dlm, u, a->lkid, error, NULL, true, NULL);
		return;
	}
	orphan_set_persistent(lk, (a->flags & DLM_F_PERSISTENT) != 0);
	lk->since = ls->dlm->b->now;
	owner_assign(ls, lk);
	client_ast(ls->dlm, u, a->lkid, 0, lk, false, NULL);
	for (int mode = DLM_EX; mode > DLM_NL; mode--)
		if ((lk->basted >> mode & 1) != 0)
			proc_bast(ls, lk, mode);
}

static void
req_lock(struct dlm_ls *ls, struct user *u, const struct args *a)
{
	struct dlm *d = ls->dlm;
	struct lock *lk;
	struct rsb *r;
	int error;

	error = dlm_check_lock(a->mode, a->flags & ~DLM_F_LOCAL);
	if (error == 0)
		error = orphan_check_flags(u, a->flags);
	if (error == 0 &&
	    (a->namelen > DLM_NAME_MAX ||
		((a->flags & DLM_F_VALBLK) && ls->lvblen == 0)))
		error = EINVAL;
	if (error == 0 &&
	    (u->nlocks >= DLM_USER_LOCKS || u->nops >= DLM_USER_OPS))
		error = EAGAIN;
	if (error != 0) {
		client_ast(d, u, a->lkid, error, NULL, true, NULL);
		return;
	}
	if ((a->flags & DLM_F_ORPHAN) != 0) {
		req_adopt(ls, u, a);
		return;
	}
	r = rsb_get(ls, a->name, a->namelen);
	lk = lock_new(ls, r, d->self, ++d->nextid);
	lk->lkid = a->lkid;
	user_add(u, lk);
	lk->flags = a->flags & ~DLM_F_LOCAL;
	lk->rq = (int8_t)a->mode;
	op_begin(ls, lk, OP_REQUEST);
	orphan_set_persistent(lk, (a->flags & DLM_F_PERSISTENT) != 0);
	push(ls, lk);
}

/* The value block comes with the operation only if it will be written. */
static void
take_lvb(struct lock *lk, const struct args *a, bool writes)
{
	if ((a->flags & DLM_F_VALBLK) == 0 || !writes)
		return;
	memcpy(lock_lvb(lk), a->lvb, DLM_LVB_MAX);
	lk->lvbdirty = true;
}

/* Refused ones change nothing, and say so at once. */
static void
req_convert(struct dlm_ls *ls, struct lock *lk, const struct args *a)
{
	int error = dlm_check_convert(lk->gr, a->mode, a->flags & ~DLM_F_LOCAL);

	if (error == 0)
		error = orphan_check_flags(lk->user, a->flags);
	if (error == 0 && (a->flags & DLM_F_ORPHAN) != 0)
		error = EINVAL;
	if (error == 0 && (a->flags & DLM_F_VALBLK) &&
	    (!a->haslvb || ls->lvblen == 0))
		error = EINVAL;
	if (error == 0 && lk->user->nops >= DLM_USER_OPS)
		error = EAGAIN;
	if (error != 0) {
		client_ast(ls->dlm, lk->user, a->lkid, error, lk, false, NULL);
		return;
	}
	lk->flags = a->flags & ~DLM_F_LOCAL;
	lk->rq = (int8_t)a->mode;
	lk->sbflags = 0;
	take_lvb(lk, a, dlm_lvb_act(lk->gr, a->mode) == LVB_WRITE);
	op_begin(ls, lk, OP_CONVERT);
	orphan_set_persistent(lk, (a->flags & DLM_F_PERSISTENT) != 0);
	push(ls, lk);
}

static void
unlock(struct dlm_ls *ls, struct lock *lk, uint32_t flags)
{
	struct rsb *r = lk->rsb;

	/* A write that the replaced conversion may not have brought home. */
	if (lk->op == OP_CONVERT && lk->lvbdirty &&
	    (flags & DLM_F_IVVALBLK) == 0)
		flags |= DLM_F_VALBLK;
	orphan_set_persistent(lk, false);
	lk->flags = flags;
	/* It may stand in a queue of ours until the end of a recovery. */
	if (lk->place != NULL)
		queue_change(lk, lk->gr);
	if (lk->op == OP_REQUEST && !lk->exposed) {
		/* No master has heard of it. */
		proc_done(ls, lk, DST_UNLOCKED);
		master_reap(ls, r);
		return;
	}
	op_begin(ls, lk, OP_UNLOCK);
	push(ls, lk);
}

/* What is granted or gone meanwhile has nothing to cancel. */
void
proc_cancel(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;

	if (lk->op != OP_REQUEST && lk->op != OP_CONVERT)
		return;
	lk->cancel = true;
	if (lk->op == OP_REQUEST && !lk->exposed) {
		proc_done(ls, lk, DST_CANCELED);
		master_reap(ls, r);
		return;
	}
	push(ls, lk);
}

/* Also while another operation is under way, which it replaces. */
static void
req_unlock(struct dlm_ls *ls, struct lock *lk, const struct note *n,
    const struct args *a)
{
	int error = dlm_check_unlock(a->flags);

	if (lk->op == OP_UNLOCK)
		error = EBUSY;
	else if (error == 0 && (a->flags & DLM_F_VALBLK) &&
	    (!a->haslvb || ls->lvblen == 0))
		error = EINVAL;
	if (error != 0) {
		/* The completion of another operation must not be mistaken
		   for the answer to this one. */
		if (lk->op != OP_NONE)
			bus_client_result(ls->dlm->b, n->client, n->msgid,
			    error, "lock %u: unlock refused", a->lkid);
		else
			client_ast(ls->dlm, lk->user, a->lkid, error, lk, false,
			    NULL);
		return;
	}
	if (a->flags & DLM_F_CANCEL) {
		proc_cancel(ls, lk);
		return;
	}
	take_lvb(lk, a, lk->gr >= DLM_PW);
	unlock(ls, lk, a->flags);
}

/* A lock that is not there, or already is. */
static void
req_none(struct dlm *d, const struct user *u, const struct note *n,
    const struct args *a)
{
	if (n->msgtype == M_CANCEL || (a->flags & DLM_F_CANCEL) != 0)
		return; /* it has ended meanwhile, and its M_AST is under way */
	client_ast(d, u, a->lkid, ENOENT, NULL, AST_NONE, NULL);
}

void
proc_request(struct dlm *d, struct dlm_ls *ls, const struct note *n)
{
	struct user *u;
	struct lock *lk;
	struct args a;

	if (!parse(n, &a)) {
		bus_client_result(d->b, n->client, n->msgid, EINVAL,
		    "lock request: malformed");
		return;
	}
	u = user_get(d, ls, n->client, a.lsid);
	if (u->ls != ls) {
		bus_client_result(d->b, n->client, n->msgid, EINVAL,
		    "lockspace %u: this number is in use", a.lsid);
		return;
	}
	if (n->msgtype == M_LS_OPTIONS) {
		u->fail_absent = (a.flags & LS_FAIL_ABSENT) != 0;
		/* The locks of a mount go with its journal (U2). */
		u->may_persist =
		    (a.flags & LS_PERSISTENT) != 0 && n->request.mount_pid == 0;
		u->root = n->uid == 0;
		u->pid = n->pid;
		return;
	}
	if (n->msgtype == M_LS_OWNER) {
		u->owner = a.owner;
		return;
	}
	lk = user_lock(u, a.lkid);
	if (n->msgtype == M_LOCK && lk == NULL)
		req_lock(ls, u, &a);
	else if (n->msgtype == M_LOCK)
		bus_client_result(d->b, n->client, n->msgid, EEXIST,
		    "lock %u: this number is in use", a.lkid);
	else if (lk == NULL)
		req_none(d, u, n, &a);
	else if (n->msgtype == M_CANCEL)
		proc_cancel(ls, lk);
	else if (n->msgtype == M_UNLOCK)
		req_unlock(ls, lk, n, &a);
	else if (lk->op != OP_NONE)
		bus_client_result(d->b, n->client, n->msgid, EBUSY,
		    "lock %u: an operation is under way", a.lkid);
	else
		req_convert(ls, lk, &a);
}

/* ---- answers of masters --------------------------------------------- */

/*
 * Node says that it is not the master.  It has nothing of ours then; unlocks
 * that were given to it again after a recovery had been done by it before.
 * False: a lock that it granted is still in use, which makes no sense.
 */
static bool
forget_master(struct dlm_ls *ls, struct rsb *r)
{
	struct lock *lk, *next;

	TAILQ_FOREACH(lk, &r->q[AT_COPY], queue)
		if (lk->gr != DLM_IV && lk->op != OP_UNLOCK)
			return false;
	r->master = 0;
	TAILQ_FOREACH_SAFE(lk, &r->q[AT_COPY], queue, next)
		if (lk->gr != DLM_IV)
			proc_done(ls, lk, DST_UNLOCKED);
	return true;
}

/* What an answer tells about the master; false: it makes no sense. */
static bool
learn_master(struct dlm_ls *ls, struct lock *lk, uint16_t node,
    enum dlm_status status)
{
	struct rsb *r = lk->rsb;

	/* One of ours that stands in a queue of ours was never sent. */
	if (lk->at != AT_COPY)
		return false;
	/* Whoever has no such lock says so, master or not, and no more. */
	if (status == DST_UNLOCKED || status == DST_NOLOCK)
		return true;
	if (r->lookup == lk)
		r->lookup = NULL;
	if (status != DST_RETRY) {
		if (r->master == ls->dlm->self)
			return false;
		if (r->master == 0)
			r->master = node;
		return r->master == node;
	}
	return r->master != node || forget_master(ls, r);
}

/* The master's word on the operation that is under way. */
static void
answer(struct dlm_ls *ls, struct lock *lk, const struct dlm_msg *m)
{
	int8_t oldgr = lk->gr;

	lk->gr = m->mode;
	lk->sbflags = m->sbflags;
	lk->lvbread = m->haslvb;
	if (m->status == DST_QUEUED)
		return;
	lk->rq = DLM_IV;
	if (m->haslvb)
		memcpy(lock_lvb(lk), m->lvb, DLM_LVB_MAX);
	lk->lvbseq = m->lvbseq;
	if (m->status == DST_GRANTED) {
		note_lvb(lk, oldgr);
		lk->since = ls->dlm->b->now;
	}
	proc_done(ls, lk, (enum dlm_status)m->status);
}

/*
 * A lookup that was sent again may reach the master when the operation has
 * ended, and makes a lock there that is nobody's.  Numbers are never used
 * again, so it is that one which the master means.
 */
static void
give_back(struct dlm_ls *ls, uint16_t node, const struct dlm_msg *in)
{
	struct dlm_msg m = {
		.type = DM_UNLOCK,
		.id = in->id,
		.seq = in->seq + 1,
		.mode = DLM_NL,
		.name = (const uint8_t *)"",
	};

	if (in->status == DST_GRANTED || in->status == DST_QUEUED)
		ls_send(ls, node, &m);
}

/*
 * The directory or the master has no record of the operation.  An unlock that
 * replaced it and was sent gets a reply of its own.
 */
static void
on_lost(struct dlm_ls *ls, struct lock *lk, uint16_t node,
    const struct dlm_msg *m)
{
	struct rsb *r = lk->rsb;
	bool looked_up = r->lookup == lk;

	if (ls->nabsent == 0 || lk->at != AT_COPY) {
		ls->dlm->nrejects++;
		return;
	}
	if (looked_up)
		r->lookup = NULL;
	/*
	 * The directory's answer holds for all waiters, until the next epoch.
	 * Without FEATURE_AGREE, a master's answer looks the same.
	 */
	if (looked_up && r->master == 0 &&
	    (m->mode == DLM_NL || ls->dlm->agrees))
		r->master = m->mode == DLM_NL ? node : ls->absent[0];
	if (lk->op == OP_UNLOCK ? looked_up && !lk->sent :
				  lk->op != OP_NONE && lk->seq == m->seq)
		absent_defer(ls, lk);
	if (looked_up)
		proc_push_all(ls, r);
	master_reap(ls, r);
}

/* An answer may also tell who the master is. */
static void
on_reply(struct dlm_ls *ls, uint16_t node, const struct dlm_msg *m)
{
	struct lock *lk = lock_find(ls, ls->dlm->self, m->id);
	struct rsb *r;
	bool resolved;

	if (lk == NULL) {
		give_back(ls, node, m);
		return;
	}
	if (m->status == DST_LOST) {
		on_lost(ls, lk, node, m);
		return;
	}
	r = lk->rsb;
	resolved = r->lookup == lk || m->status == DST_RETRY;
	if (!learn_master(ls, lk, node, (enum dlm_status)m->status)) {
		ls->dlm->nrejects++;
		return;
	}
	if (m->status == DST_RETRY) {
		lk->sent = lk->cancelled = lk->exposed = false;
		dir_denied(ls, node, r->name, r->namelen);
	} else if (lk->op != OP_NONE && lk->seq == m->seq)
		answer(ls, lk, m);
	if (resolved) {
		/* Those that waited for the master to be known. */
		proc_push_all(ls, r);
	} else {
		lk = lock_find(ls, ls->dlm->self, m->id);
		if (lk != NULL)
			proc_push(ls, lk);
	}
	master_reap(ls, r);
}

void
proc_message(struct dlm_ls *ls, uint16_t node, const struct dlm_msg *m)
{
	struct lock *lk;

	if (m->type == DM_REPLY) {
		on_reply(ls, node, m);
		return;
	}
	lk = lock_find(ls, ls->dlm->self, m->id);
	if (lk != NULL && m->mode != DLM_IV)
		proc_bast(ls, lk, m->mode);
}

/* ---- clients that have gone ----------------------------------------- */

/*
 * The user is found under another key from now on, so that its number may be
 * used again while its locks are still being given back.
 */
void
proc_user_gone(struct dlm *d, struct user *u)
{
	if (u->gone)
		return;
	RB_REMOVE(user_tree, &d->users, u);
	u->client = UINT64_MAX;
	u->lsid = d->nextgone++;
	RB_INSERT(user_tree, &d->users, u);
	u->gone = true;
	d->ngone++;
	if (u->nlocks == 0)
		user_free(d, u);
}

/*
 * Like an unlock with FORCEUNLOCK and IVVALBLK: what a writer had in mind
 * for the value block, nobody knows.
 */
void
proc_purge(struct dlm *d)
{
	struct user *u, *next;
	struct lock key, *lk;

	for (u = user_next(d, UINT64_MAX, 0); u != NULL; u = next) {
		next = RB_NEXT(user_tree, &d->users, u);
		/* The whole lockspace is being freed. */
		if (u->ls->dead && !u->scanned) {
			u->scanned = true;
			d->ngone--;
		}
		while (!u->scanned && d->left > 0) {
			key.lkid = (uint32_t)u->scan;
			lk = u->scan > UINT32_MAX ?
			    NULL :
			    RB_NFIND(lock_lkids, &u->locks, &key);
			if (lk == NULL) {
				u->scanned = true;
				d->ngone--;
				break;
			}
			u->scan = (uint64_t)lk->lkid + 1;
			d->left--;
			if (lk->op == OP_UNLOCK)
				continue;
			if (orphan_is(lk)) { /* dlm_orphan.1 */
				proc_cancel(u->ls, lk);
				continue;
			}
			/* The last one frees the user. */
			if (u->nlocks == 1) {
				unlock(u->ls, lk,
				    DLM_F_FORCEUNLOCK | DLM_F_IVVALBLK);
				break;
			}
			unlock(u->ls, lk, DLM_F_FORCEUNLOCK | DLM_F_IVVALBLK);
		}
	}
}
