/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Locks, conversions, unlocks and cancels.  libdlm refuses a bad request in the
 * call, whereas clusterd refuses it in the completion.  So each lock has a
 * record here, against which the arguments are checked.
 */

#include <errno.h>

#include "core/lock/dlm_mode.h"
#include "handle.h"

#define CENTISECOND_US 10000

struct lock {
	RB_ENTRY(lock) node;
	struct handle *h;
	struct cl_lock *cl;
	uint32_t lkid;
	int mode;   /* granted, or DLM_IV */
	int status; /* of the last completion */
	bool busy, unlocking;
	bool valblk;	   /* of the request under way */
	int cancel_status; /* 0: no cancel since the last request */
	/* As the program's last call gave them. */
	struct dlm_lksb *lksb;
	dlm_callback ast, bast;
	void *ast_arg, *bast_arg;
	struct waiter *waiters;
	struct waiter *adopter;
};

struct request {
	uint32_t mode, flags;
	struct dlm_lksb *lksb;
	const void *name;
	unsigned namelen;
	dlm_callback ast, bast;
	void *arg;
	const uint64_t *xid, *timeout;
};

static int
lock_cmp(const struct lock *a, const struct lock *b)
{
	return a->lkid < b->lkid ? -1 : a->lkid > b->lkid;
}

RB_GENERATE_INTERNAL(lock_tree, lock, node, lock_cmp, UNUSED static)

static struct lock *
lock_find(struct handle *h, uint32_t lkid)
{
	struct lock key = { .lkid = lkid };

	return RB_FIND(lock_tree, &h->locks, &key);
}

/* All handles share the numbers, so that one does not accept another's. */
static struct lock *
lock_new(struct handle *h)
{
	static uint32_t last_lkid;
	struct lock *l = calloc(1, sizeof(*l));

	if (l == NULL)
		return NULL;
	l->h = h;
	l->mode = DLM_IV;
	do
		l->lkid = last_lkid = last_lkid % INT32_MAX + 1;
	while (RB_INSERT(lock_tree, &h->locks, l) != NULL);
	return l;
}

static void
lock_free(struct lock *l)
{
	RB_REMOVE(lock_tree, &l->h->locks, l);
	free(l);
}

/* ---- completions ---------------------------------------------------- */

/* Queues the completion, for the waiters that it ends too. */
static struct event *
queue_completion(struct lock *l, int status, bool gone)
{
	struct event *e = handle_event(l->h);
	struct waiter *w, **link = &l->waiters;

	l->status = status;
	l->busy = l->unlocking && !gone;
	if (e == NULL)
		return NULL;
	e->fn = l->ast;
	e->arg = l->ast_arg;
	e->lksb = l->lksb;
	e->lkid = l->lkid;
	e->status = status;
	while ((w = *link) != NULL) {
		if (w->unlocks && !gone) {
			link = &w->next;
			continue;
		}
		*link = w->next;
		w->next = e->waiters;
		e->waiters = w;
	}
	return e;
}

static int
status_of(const struct lock *l, const struct cl_ast *a)
{
	if (a->status == ECANCELED)
		return l->cancel_status != 0 ? l->cancel_status : ECANCEL;
	return a->status == 0 && a->unlocked ? EUNLOCK : a->status;
}

static void
on_ast(void *arg, const struct cl_ast *a)
{
	struct lock *l = arg;
	int from = (a->sbflags & CL_SBF_DEMOTED) != 0 ? DLM_NL : l->mode;
	struct event *e;

	if (l->h->lost != 0)
		return;
	if (l->adopter != NULL) {
		l->adopter->status = a->status;
		l->adopter->done = true;
		l->adopter = NULL;
		l->busy = false;
	} else if ((e = queue_completion(l, status_of(l, a), a->unlocked)) !=
	    NULL) {
		e->sbflags = (uint8_t)a->sbflags;
		e->has_lvb = e->status == 0 && l->valblk &&
		    dlm_lvb_act(from, (int)a->mode) == LVB_READ;
		memcpy(e->lvb, a->lvb, sizeof(e->lvb));
	}
	l->mode = (int)a->mode;
	if (a->unlocked)
		lock_free(l);
}

static void
on_bast(void *arg, enum cl_mode mode)
{
	const struct lock *l = arg;
	struct event *e;

	if (l->bast == NULL || (e = handle_event(l->h)) == NULL)
		return;
	e->fn = l->bast;
	e->arg = l->bast_arg;
}

/* Waits for w, which was added to the waiters of a lock or of an event. */
static int
await_status(struct handle *h, struct waiter *w)
{
	int error = handle_serve(h, &w->done);

	if (error != 0 || w->status == (w->unlocks ? EUNLOCK : 0))
		return error;
	return wait_returns_status || w->status == ENOTCONN ? w->status : 0;
}

static int
wait_for_lock(struct lock *l, struct dlm_lksb *lksb, bool unlocks)
{
	struct waiter w = { l->waiters, lksb, unlocks, false, 0 };

	l->waiters = &w;
	// NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape)
	return await_status(l->h, &w);
}

/* ---- all locks of a handle ------------------------------------------ */

bool
locks_busy(struct handle *h)
{
	struct lock *l;

	RB_FOREACH(l, lock_tree, &h->locks)
		if (l->busy)
			return true;
	return false;
}

/* clusterd will complete no request any more. */
void
locks_fail(struct handle *h)
{
	struct lock *l;

	RB_FOREACH(l, lock_tree, &h->locks) {
		if (l->busy && l->adopter == NULL)
			(void)queue_completion(l, ENOTCONN, true);
		l->adopter = NULL;
	}
}

/* Unlocks them without callbacks. */
int
locks_drop(struct handle *h)
{
	struct lock *l;
	int error;

	RB_FOREACH(l, lock_tree, &h->locks) {
		error =
		    l->unlocking ? 0 : cl_unlock(l->cl, LKF_FORCEUNLOCK, NULL);
		if (error != 0)
			return error;
		l->busy = l->unlocking = true;
		l->ast = l->bast = NULL;
		l->lksb = NULL;
	}
	return 0;
}

void
locks_free(struct handle *h)
{
	while (!RB_EMPTY(&h->locks))
		lock_free(RB_ROOT(&h->locks));
}

/* ---- locks and conversions ------------------------------------------ */

static int
send_new(struct handle *h, const struct request *r, uint32_t flags,
    struct lock **out)
{
	int error = dlm_check_lock((int)r->mode,
	    flags & ~(uint32_t)(LKF_PERSISTENT | LKF_ORPHAN));
	struct lock *l;

	if (error != 0)
		return error;
	if ((*out = l = lock_new(h)) == NULL)
		return ENOMEM;
	error = cl_lock(h->ls, r->namelen > 0 ? r->name : "", r->namelen,
	    (enum cl_mode)r->mode, flags, on_ast, on_bast, l, &l->cl);
	if (error != 0)
		lock_free(l);
	return error;
}

static int
send_convert(struct handle *h, const struct request *r, uint32_t flags,
    struct lock **out)
{
	struct lock *l = *out = lock_find(h, r->lksb->sb_lkid);
	int error;

	if (l == NULL)
		return ENOENT;
	error = dlm_check_convert(l->mode, (int)r->mode,
	    flags & ~(uint32_t)LKF_PERSISTENT);
	if (error != 0 || l->busy)
		return error != 0 ? EINVAL : EBUSY;
	return cl_convert(l->cl, (enum cl_mode)r->mode, flags,
	    (flags & LKF_VALBLK) != 0 ? (uint8_t *)r->lksb->sb_lvbptr : NULL);
}

/* An adoption has no completion; its result is that of the call. */
static int
adopt_orphan(struct lock *l, const struct request *r)
{
	struct waiter w = { 0 };
	uint32_t lkid = l->lkid;
	int error;

	/* lvmlockd passes 1, since the kernel refuses a null callback. */
	if ((uintptr_t)l->ast == 1)
		l->ast = l->bast = NULL;
	l->adopter = &w;
	error = handle_await(l->h, &w.done);
	if (error == 0 && w.status == 0) {
		r->lksb->sb_lkid = lkid;
		if ((r->flags & LKF_WAIT) != 0)
			r->lksb->sb_status = 0;
	}
	// NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape)
	return error != 0 ? error : w.status;
}

static int
request_lock(struct handle *h, const struct request *r)
{
	uint32_t flags = r->flags & ~(uint32_t)(LKF_WAIT | LKF_TIMEOUT);
	bool converts = (flags & LKF_CONVERT) != 0;
	bool waits = (r->flags & LKF_WAIT) != 0;
	struct lock *l;
	int error;

	if (r->lksb == NULL ||
	    ((flags & LKF_VALBLK) != 0 && r->lksb->sb_lvbptr == NULL))
		return EINVAL;
	if (!converts &&
	    (r->namelen > DLM_RESNAME_MAXLEN ||
		(r->name == NULL && r->namelen > 0)))
		return EINVAL;
	r->lksb->sb_status = EINPROG;
	if (r->ast == NULL && !waits)
		return EINVAL;
	/* The completion may have arrived without a dispatch. */
	if (converts && (l = lock_find(h, r->lksb->sb_lkid)) != NULL && l->busy)
		handle_read(h);
	error = h->lost != 0 ?
	    h->lost :
	    cl_lockspace_owner(h->ls, r->xid != NULL ? *r->xid : 0);
	if (error == 0)
		error = (converts ? send_convert : send_new)(h, r, flags, &l);
	if (error != 0)
		return error;
	l->busy = true;
	l->valblk = (flags & LKF_VALBLK) != 0;
	l->cancel_status = 0;
	l->lksb = r->lksb;
	l->ast = waits ? NULL : r->ast;
	l->bast = r->bast;
	l->ast_arg = l->bast_arg = r->arg;
	if ((flags & LKF_ORPHAN) != 0)
		return adopt_orphan(l, r);
	r->lksb->sb_lkid = l->lkid;
	if ((r->flags & LKF_TIMEOUT) != 0 && r->timeout != NULL &&
	    *r->timeout < INT64_MAX / CENTISECOND_US &&
	    cl_lock_timeout(l->cl, *r->timeout * CENTISECOND_US) != 0)
		(void)cl_cancel(l->cl);
	return waits ? wait_for_lock(l, r->lksb, false) : 0;
}

int
dlm_ls_lockx(dlm_lshandle_t ls, uint32_t mode, struct dlm_lksb *lksb,
    uint32_t flags, const void *name, unsigned namelen, uint32_t parent,
    dlm_callback ast, void *arg, dlm_callback bast, uint64_t *xid,
    uint64_t *timeout)
{
	const struct request r = { mode, flags, lksb, name, namelen, ast, bast,
		arg, xid, timeout };
	struct call c;
	int error = call_begin(&c, ls);

	return call_end(&c, error != 0 ? error : request_lock(c.h, &r));
}

int
dlm_ls_lock(dlm_lshandle_t ls, uint32_t mode, struct dlm_lksb *lksb,
    uint32_t flags, const void *name, unsigned namelen, uint32_t parent,
    dlm_callback ast, void *arg, dlm_callback bast, void *range)
{
	if (range != NULL) {
		errno = ENOSYS;
		return -1;
	}
	return dlm_ls_lockx(ls, mode, lksb, flags, name, namelen, parent, ast,
	    arg, bast, NULL, NULL);
}

int
dlm_ls_lock_wait(dlm_lshandle_t ls, uint32_t mode, struct dlm_lksb *lksb,
    uint32_t flags, const void *name, unsigned namelen, uint32_t parent,
    void *arg, dlm_callback bast, void *range)
{
	return dlm_ls_lock(ls, mode, lksb, flags | LKF_WAIT, name, namelen,
	    parent, NULL, arg, bast, range);
}

int
dlm_lock(uint32_t mode, struct dlm_lksb *lksb, uint32_t flags, const void *name,
    unsigned namelen, uint32_t parent, dlm_callback ast, void *arg,
    dlm_callback bast, void *range)
{
	dlm_lshandle_t ls = default_open();

	if (ls == NULL)
		return -1;
	return dlm_ls_lock(ls, mode, lksb, flags, name, namelen, parent, ast,
	    arg, bast, range);
}

int
dlm_lock_wait(uint32_t mode, struct dlm_lksb *lksb, uint32_t flags,
    const void *name, unsigned namelen, uint32_t parent, void *arg,
    dlm_callback bast, void *range)
{
	return dlm_lock(mode, lksb, flags | LKF_WAIT, name, namelen, parent,
	    NULL, arg, bast, range);
}

/* ---- unlocks and cancels -------------------------------------------- */

/* The request will end with status, unless it completes first. */
static int
cancel_request(struct lock *l, int status)
{
	int error;

	/* The kernel refuses a second cancel. */
	if (l->cancel_status != 0)
		return EINVAL;
	error = l->busy ? cl_cancel(l->cl) : 0;
	if (error == 0)
		l->cancel_status = status;
	return error;
}

/* A cancel came too late: its waiter gets the last completion's status. */
static int
wait_for_queue(const struct lock *l, struct dlm_lksb *lksb)
{
	struct waiter w = { .lksb = lksb };
	struct event *e = handle_event(l->h);

	if (e == NULL)
		return ENOMEM;
	e->lkid = l->lkid;
	e->status = l->status;
	e->waiters = &w;
	handle_wake(l->h);
	// NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape)
	return await_status(l->h, &w);
}

static int
find_to_end(struct handle *h, uint32_t lkid, uint32_t flags, struct lock **l)
{
	if (lkid == 0 || dlm_check_unlock(flags) != 0)
		return EINVAL;
	if (h->lost != 0)
		return h->lost;
	if ((*l = lock_find(h, lkid)) == NULL)
		return ENOENT;
	return (*l)->unlocking ? EBUSY : 0;
}

static int
release_lock(struct handle *h, uint32_t lkid, uint32_t flags,
    struct dlm_lksb *lksb, void *arg)
{
	bool waits = (flags & LKF_WAIT) != 0;
	bool cancels = (flags & LKF_CANCEL) != 0;
	struct lock *l;
	int error;

	if (lkid == 0 || lksb == NULL)
		return EINVAL;
	lksb->sb_status = EINPROG;
	flags &= ~(uint32_t)LKF_WAIT;
	if ((error = find_to_end(h, lkid, flags, &l)) != 0)
		return error;
	if (lksb->sb_lvbptr == NULL)
		flags &= ~(uint32_t)LKF_VALBLK;
	if (cancels)
		error = cancel_request(l, ECANCEL);
	else
		error = cl_unlock(l->cl, flags,
		    (flags & LKF_VALBLK) != 0 ? (uint8_t *)lksb->sb_lvbptr :
						NULL);
	if (error != 0)
		return error;
	if (!cancels)
		l->busy = l->unlocking = true;
	l->lksb = lksb;
	if (arg != NULL)
		l->ast_arg = arg;
	if (!waits)
		return 0;
	return l->busy ? wait_for_lock(l, lksb, !cancels) :
			 wait_for_queue(l, lksb);
}

int
dlm_ls_unlock(dlm_lshandle_t ls, uint32_t lkid, uint32_t flags,
    struct dlm_lksb *lksb, void *arg)
{
	struct call c;
	int error = call_begin(&c, ls);

	if (error == 0)
		error = release_lock(c.h, lkid, flags, lksb, arg);
	return call_end(&c, error);
}

int
dlm_ls_unlock_wait(dlm_lshandle_t ls, uint32_t lkid, uint32_t flags,
    struct dlm_lksb *lksb)
{
	return dlm_ls_unlock(ls, lkid, flags | LKF_WAIT, lksb, NULL);
}

int
dlm_unlock(uint32_t lkid, uint32_t flags, struct dlm_lksb *lksb, void *arg)
{
	return dlm_ls_unlock(default_get(), lkid, flags, lksb, arg);
}

int
dlm_unlock_wait(uint32_t lkid, uint32_t flags, struct dlm_lksb *lksb)
{
	return dlm_ls_unlock_wait(default_get(), lkid, flags, lksb);
}

int
dlm_ls_deadlock_cancel(dlm_lshandle_t ls, uint32_t lkid, uint32_t flags)
{
	struct lock *l;
	struct call c;
	int error = call_begin(&c, ls);

	if (error == 0)
		error = find_to_end(c.h, lkid, flags, &l);
	return call_end(&c, error != 0 ? error : cancel_request(l, EDEADLK));
}
