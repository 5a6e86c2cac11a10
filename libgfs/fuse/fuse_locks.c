/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * fcntl(2) locks and flock(2) on a shared volume.
 *
 * The kernel identifies an owner by a number, which stands for a process or,
 * with open file description locks, for an open file.  For flock(2) the owner
 * is our file handle, which is never reused.  The kernel sends FLUSH at each
 * close and RELEASE after the last, whether or not locks exist.  So each file
 * tracks its possible lock owners and their open files, and most closes need no
 * message to the lock manager.
 *
 * close(2) does not wait for RELEASE; plock_close.c orders requests after it.
 * The kernel may reuse an open file's number before it sends RELEASE, and does
 * not show which kind of owner a number stands for.  So RELEASE spares the
 * bytes that the same number has requested through other open files.
 *
 * A lock outlasts its owner's writes (fuse_order.2).  The call that releases it
 * waits for them too, so that the lock is free when the call returns.  But a
 * task that waits for FLUSH cannot be killed.  So if the writes stall
 * and the owner is dying, FLUSH gets its reply and the lock stays, abandoned.
 * The next process may inherit the owner's number; it then gets an alias, so
 * that the lock manager sees the conflict.
 */

#include <sys/file.h>

#include <errno.h>
#include <fcntl.h>

#include "ipc/shares.h"
#include "libgfs/ops/plock_close.h"
#include "libgfs/ops/size_watch.h"
#include "fuse_caller.h"
#include "fuse_nfs.h"
#include "fuse_req.h"
#include "fuse_task.h"
#include "locked.h"

enum {
	WAITERS_MAX = 4096, /* blocked lock requests */
	HOLDS_MAX = 256,    /* fuse_order.3; each has a fiber */
	STALL_US = 1000000, /* the age of a write that has stalled */
	PROBES_MAX = 16	    /* for waiting requests, each second */
};

/* RELEASE follows FLUSH within this time, unless the caller gets no CPU. */
#define RELEASE_US 500000

enum {
	HAD_SHARED = 1,
	HAD_EXCLUSIVE = 2
};

static bool
add_locker(const struct fuse_host *h, struct fnode *n, const struct locker *key)
{
	struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (l->owner == key->owner && l->fh == key->fh &&
		    l->whole == key->whole) {
			l->start = MIN(l->start, key->start);
			l->end = MAX(l->end, key->end);
			l->had |= key->had;
			return true;
		}
	l = malloc(sizeof(*l));
	if (l == NULL)
		return false;
	*l = *key;
	if (SLIST_EMPTY(&n->lockers))
		locked_add(h->locked, gfs_ino(n->ip));
	SLIST_INSERT_HEAD(&n->lockers, l, entry);
	return true;
}

static bool
is_abandoned(const struct fnode *n, uint64_t owner)
{
	const struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (l->abandoned && !l->whole && l->owner == owner)
			return true;
	return false;
}

/* For fcntl(2).  The kernel scrambles its numbers, so the next one is free. */
static uint64_t
find_owner(const struct fnode *n, uint64_t number)
{
	const struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (!l->released && !l->whole && l->number == number)
			return l->owner;
	while (is_abandoned(n, number))
		number++;
	return number;
}

/* fuse_order.2.  0, or EINTR if the caller was killed. */
static int
await_writes(struct fuse_host *h)
{
	struct fuse_turn *w;

	while ((w = fuse_order_own(h, OWN_PROCESS | OWN_FILE)) != NULL) {
		if (env_stopped())
			return EINTR;
		fuse_order_wait(h, w);
	}
	return 0;
}

/* Cannot be interrupted, but a stopping mount interrupts the writes. */
static void
outlast_writes(struct fuse_host *h, unsigned mask)
{
	struct fuse_turn *w;

	while ((w = fuse_order_own(h, mask)) != NULL) {
		fuse_waits_self(&h->waits)->for_program = true;
		fuse_order_wait(h, w);
	}
}

static void
interrupt_request(void *arg)
{
	gfs_plock_signal(arg);
}

/* Sends a request to the lock manager and waits; a signal may cancel it. */
static int
request_lock(struct fuse_host *h, struct fnode *n, enum lm_plock what,
    struct gfs_plock *pl)
{
	struct fuse_waiting *w = fuse_waits_self(&h->waits);
	bool waits = what == LM_PLOCK_WAIT;
	int error;

	if (waits && h->lock_waiters >= WAITERS_MAX)
		return ENOLCK;
	/* The kernel reports one signal, perhaps during an earlier wait. */
	if (waits && w->interrupted)
		return EINTR;
	w->signalled = interrupt_request;
	w->arg = pl;
	w->for_program = waits;
	h->lock_waiters += waits;
	error = gfs_plock(n->ip, what, pl);
	h->lock_waiters -= waits;
	w->for_program = false;
	w->signalled = NULL;
	return error;
}

/* Retries after a conflict, since a close(2) may be about to free the lock. */
static int
request_after_closes(struct fuse_host *h, struct fnode *n, enum lm_plock what,
    struct gfs_plock *pl)
{
	const struct lm_range range = pl->range;
	bool none = what == LM_PLOCK_WAIT || plock_close_none(n->ip);
	int error = request_lock(h, n, what, pl);

	if (none || (what == LM_PLOCK_TEST ? !pl->found : error != EAGAIN))
		return error;
	plock_close_await(n->ip);
	pl->range = range;
	return request_lock(h, n, what, pl);
}

/* Retries for as long as the conflict leads to the expiry of an NFS client. */
static int
request_after_expiry(struct fuse_host *h, struct fnode *n, enum lm_plock what,
    struct gfs_plock *pl)
{
	struct lm_range range = pl->range;
	bool may_be_nfs;
	int error;

	range.file = gfs_ino(n->ip);
	do {
		pl->range = range;
		error = request_after_closes(h, n, what, pl);
		/* Only a test names the holder. */
		may_be_nfs = error == EAGAIN ||
		    (error == 0 && what == LM_PLOCK_TEST && pl->found &&
			(pl->range.pid & PID_NFS_CLIENT) != 0);
	} while (may_be_nfs && fuse_nfs_expire_holder(h, &range));
	return error;
}

/* The waiters take turns.  A request that has just begun to wait has none. */
void
fuse_locks_probe_waiters(struct fuse_host *h)
{
	static unsigned first;
	const struct fuse_waiting *w;
	const struct gfs_plock *pl;
	unsigned n = 0;

	TAILQ_FOREACH(w, &h->waits.all, entry) {
		if (w->signalled != interrupt_request || !w->for_program ||
		    env_now(h->env) < w->since + STALL_US)
			continue;
		pl = w->arg;
		if (n >= first && n < first + PROBES_MAX)
			fuse_nfs_start_probe(h, &pl->range);
		n++;
	}
	first = first + PROBES_MAX < n ? first + PROBES_MAX : 0;
}

static void
unlock_range(struct fuse_host *h, struct fnode *n, const struct locker *key,
    uint64_t start, uint64_t end)
{
	struct gfs_plock pl = { .range = { .owner = key->owner,
				    .whole = key->whole,
				    .start = start,
				    .end = end } };

	/*
	 * ENOLCK is backpressure from the lock manager.  Any other error means
	 * that the mount has stopped or the caller was killed.
	 */
	while (request_lock(h, n, LM_PLOCK_UNLOCK, &pl) == ENOLCK)
		env_sleep(h->env, 10000);
}

static void
drop_locker(const struct fuse_host *h, struct fnode *n, struct locker *l)
{
	SLIST_REMOVE(&n->lockers, l, locker, entry);
	if (SLIST_EMPTY(&n->lockers))
		locked_remove(h->locked, gfs_ino(n->ip));
	free(l);
}

static bool
same_owner(const struct locker *a, const struct locker *b)
{
	return a->whole == b->whole && a->owner == b->owner;
}

/* Drops this owner's records for all open files.  False if it had none. */
static bool
drop_owner(const struct fuse_host *h, struct fnode *n, const struct locker *key)
{
	struct locker *l, *next;
	bool any = false;

	SLIST_FOREACH_SAFE(l, &n->lockers, entry, next)
	if (!l->released && same_owner(l, key)) {
		drop_locker(h, n, l);
		any = true;
	}
	return any;
}

/* The first record of this owner that is not released, or NULL. */
static struct locker *
find_locker(const struct fnode *n, const struct locker *key)
{
	struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (!l->released && same_owner(l, key))
			break;
	return l;
}

static struct locker *
locker_of(const struct fnode *n, uint64_t fh)
{
	struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (l->fh == fh)
			break;
	return l;
}

/* A NULL owner matches all. */
static bool
any_released(const struct fnode *n, const struct locker *key)
{
	const struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (l->released && (key == NULL || same_owner(l, key)))
			return true;
	return false;
}

/* The caller of FLUSH queues RELEASE before it sleeps or leaves the kernel. */
static void
await_caller(struct fuse_host *h, const struct fnode *n, uint64_t deadline)
{
	const struct fuse_caller *c = env_caller();
	struct task_watch w = { c->task, .step = STEP_CLOSE };

	while (!SLIST_EMPTY(&n->lockers) && env_now(h->env) < deadline &&
	    fuse_poll_task(h, &w) == TASK_RUNNABLE)
		env_sleep(h->env, TASK_POLL_US);
}

/* plock_close.1.  No RELEASE comes if the open file has another descriptor. */
static void
await_release(struct fuse_host *h, struct fnode *n, struct plock_close *c)
{
	uint64_t deadline = env_now(h->env) + RELEASE_US;

	while (!SLIST_EMPTY(&n->lockers) && !plock_close_replaced(c) &&
	    !plock_close_contended(c) && plock_close_wait(c, deadline))
		continue;
	if (SLIST_EMPTY(&n->lockers) || plock_close_replaced(c))
		return;
	if (plock_close_contended(c))
		await_caller(h, n, deadline);
	fuse_host_settle(h);
	deadline = env_now(h->env) + RELEASE_US;
	while (any_released(n, NULL) && plock_close_wait(c, deadline))
		continue;
}

/*
 * False if FLUSH must be answered before the writes have finished.  Only a
 * process that loses its own locks waits for a stalled write: the close of one
 * descriptor may not even release the locks of its open file.
 */
static bool
await_writes_in_flush(struct fuse_host *h, unsigned mask, bool owns)
{
	const struct fuse_caller *c = env_caller();
	struct fuse_turn *w;

	while ((w = fuse_order_own(h, mask)) != NULL) {
		if (env_now(h->env) >= w->arrived + STALL_US &&
		    ((!owns && h->order.holds < HOLDS_MAX) || env_stopped() ||
			fuse_task_may_be_exiting(c->proc, c->task)))
			return false;
		fuse_order_wait(h, w);
	}
	return true;
}

/* Replies to FLUSH now, and keeps the locks until the writes have finished. */
static void
flush_late(fuse_req_t req, struct fnode *n, const struct locker *key,
    unsigned mask, int error)
{
	struct fuse_host *h = host(req);
	struct fuse_turn *hold = fuse_order_hold(h);
	struct locker *l = find_locker(n, key);

	/* One record stands for all, and no RELEASE may take it. */
	if (l != NULL) {
		l->released = l->abandoned = true;
		l->fh = 0;
		(void)drop_owner(h, n, key);
	}
	reply_error(req, error);
	h->order.holds++;
	outlast_writes(h, mask);
	h->order.holds--;
	fuse_order_remove(h, hold);
	if (l != NULL) {
		unlock_range(h, n, key, 0, UINT64_MAX);
		drop_locker(h, n, l);
		plock_close_wake(n->ip);
	}
}

void
fuse_locks_flush(fuse_req_t req, struct fnode *n,
    const struct fuse_file_info *fi, int error)
{
	struct fuse_host *h = host(req);
	struct locker key = { 0 };
	struct plock_close *c;
	unsigned mask;
	bool owns;

	if (size_watch_owed(n->ip) != 0) /* fuse_order.5 */
		(void)await_writes_in_flush(h, OWN_FILE, true);
	key.owner = find_owner(n, fi->lock_owner);
	owns = find_locker(n, &key) != NULL;
	mask = OWN_PROCESS | (owns ? OWN_FILE : 0);
	if ((owns || locker_of(n, fi->fh) != NULL) &&
	    !await_writes_in_flush(h, mask, owns)) {
		flush_late(req, n, &key, mask, error);
		return;
	}
	if (drop_owner(h, n, &key))
		unlock_range(h, n, &key, 0, UINT64_MAX);
	if (locker_of(n, fi->fh) == NULL) {
		reply_error(req, gfs_withdrawn(h->fs, NULL) ? EIO : error);
		return;
	}
	c = plock_close_begin(n->ip);
	reply_error(req, gfs_withdrawn(h->fs, NULL) ? EIO : error);
	if (c != NULL) {
		await_release(h, n, c);
		plock_close_end(c);
	}
}

static void
unlock_released(struct fuse_host *h, struct fnode *n, const struct locker *key)
{
	uint64_t start = UINT64_MAX, end = 0; /* the range to spare */
	const struct locker *l;

	SLIST_FOREACH(l, &n->lockers, entry)
		if (!l->released && same_owner(l, key)) {
			start = MIN(start, l->start);
			end = MAX(end, l->end);
		}
	if (start > end) {
		unlock_range(h, n, key, 0, UINT64_MAX);
		return;
	}
	if (start > 0)
		unlock_range(h, n, key, 0, start - 1);
	if (end < INT64_MAX)
		unlock_range(h, n, key, end + 1, UINT64_MAX);
}

void
fuse_locks_release(fuse_req_t req, struct fnode *n, uint64_t fh)
{
	struct fuse_host *h = host(req);
	struct locker *l;

	if (locker_of(n, fh) != NULL && fuse_order_own(h, OWN_FILE) != NULL) {
		SLIST_FOREACH(l, &n->lockers, entry)
			if (l->fh == fh)
				l->released = l->abandoned = true;
		outlast_writes(h, OWN_FILE); /* fuse_order.3 */
	}
	while ((l = locker_of(n, fh)) != NULL) {
		l->released = true;
		unlock_released(h, n, l);
		drop_locker(h, n, l);
		plock_close_wake(n->ip);
	}
}

/* A full unlock drops the owner's records; a concurrent lock adds a new one. */
static int
release_lock(struct fuse_host *h, struct fnode *n, struct gfs_plock *pl,
    const struct locker *key)
{
	bool all = pl->range.start == 0 && pl->range.end == UINT64_MAX;
	int error;

	if (all)
		(void)drop_owner(h, n, key);
	error = request_lock(h, n, LM_PLOCK_UNLOCK, pl);
	if (error != 0)
		(void)add_locker(h, n, key);
	return error;
}

/*
 * Can the request take a lock from its owner, or weaken it?  flock(2) releases
 * the old lock in each conversion.
 */
static bool
may_release(const struct fnode *n, enum lm_plock what, const struct lm_range *r)
{
	unsigned lost = r->exclusive ? 0 : HAD_EXCLUSIVE;
	const struct locker *l;

	if (r->exclusive && r->whole)
		lost = HAD_SHARED;
	SLIST_FOREACH(l, &n->lockers, entry)
		if (l->owner == r->owner && l->whole == r->whole &&
		    l->start <= r->end && r->start <= l->end &&
		    (what == LM_PLOCK_UNLOCK || (l->had & lost) != 0))
			return true;
	return false;
}

/*
 * Records the owner both before and after the request, since another thread may
 * close the file meanwhile.  A killed process may still get the lock, and
 * closes its files afterwards.
 */
static int
set_lock(fuse_req_t req, struct fnode *n, enum lm_plock what,
    struct gfs_plock *pl, const struct fuse_file_info *fi)
{
	struct locker key = { .number = fi->lock_owner,
		.owner = pl->range.owner,
		.fh = fi->fh,
		.start = pl->range.start,
		.end = pl->range.end,
		.whole = pl->range.whole };
	struct fuse_host *h = host(req);
	int error;

	if (may_release(n, what, &pl->range) && await_writes(h) != 0)
		return EINTR;
	if (what == LM_PLOCK_UNLOCK)
		return release_lock(h, n, pl, &key);
	/*
	 * This lock must not overtake the unlock of the number's previous
	 * owner.
	 */
	while (any_released(n, &key)) {
		if (env_stopped())
			return EINTR;
		env_wait(h->env, &h->wq, UINT64_MAX);
	}
	if (!add_locker(h, n, &key))
		return ENOLCK;
	error = request_after_expiry(h, n, what, pl);
	key.had = pl->range.exclusive ? HAD_EXCLUSIVE : HAD_SHARED;
	if ((error == 0 || error == EINTR) && !add_locker(h, n, &key)) {
		unlock_range(h, n, &key, 0, UINT64_MAX);
		error = ENOLCK;
	}
	return error;
}

static void
from_flock(struct gfs_plock *pl, const struct flock *lock, uint64_t owner)
{
	memset(pl, 0, sizeof(*pl));
	pl->range.owner = owner;
	pl->range.pid = (uint32_t)lock->l_pid;
	pl->range.exclusive = lock->l_type == F_WRLCK;
	pl->range.start = (uint64_t)lock->l_start;
	pl->range.end = lock->l_len == 0 ?
	    UINT64_MAX :
	    (uint64_t)lock->l_start + (uint64_t)lock->l_len - 1;
}

/* The kernel resolves l_pid on this node, so a remote holder gets 0. */
void
fuse_op_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
    struct flock *lock)
{
	struct fnode *n = fnode_of(host(req), ino);
	struct gfs_plock pl;
	int error;

	from_flock(&pl, lock, find_owner(n, fi->lock_owner));
	error = request_after_expiry(host(req), n, LM_PLOCK_TEST, &pl);
	if (error != 0) {
		reply_error(req, error);
		return;
	}
	lock->l_type = F_UNLCK;
	if (pl.found) {
		lock->l_type = pl.range.exclusive ? F_WRLCK : F_RDLCK;
		lock->l_start = (off_t)pl.range.start;
		lock->l_len = pl.range.end >= INT64_MAX ?
		    0 :
		    (off_t)(pl.range.end - pl.range.start + 1);
		lock->l_pid =
		    pl.range.here ? (pid_t)(pl.range.pid & ~PID_NFS_CLIENT) : 0;
	}
	fuse_reply_lock(req, lock);
}

void
fuse_op_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
    struct flock *lock, int sleep)
{
	struct fnode *n = fnode_of(host(req), ino);
	struct gfs_plock pl;

	from_flock(&pl, lock, find_owner(n, fi->lock_owner));
	if (task_identify(host(req), pl.range.pid)->is_nfsd)
		pl.range.pid |= PID_NFS_CLIENT; /* fuse_nfs.h */
	reply_error(req,
	    set_lock(req, n,
		lock->l_type == F_UNLCK ? LM_PLOCK_UNLOCK :
		    sleep		? LM_PLOCK_WAIT :
					  LM_PLOCK_TRY,
		&pl, fi));
}

void
fuse_op_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op)
{
	struct fnode *n = fnode_of(host(req), ino);
	struct gfs_plock pl = { .range = { .owner = fi->fh,
				    .whole = true,
				    .pid = (uint32_t)fuse_req_ctx(req)->pid,
				    .exclusive = (op & LOCK_EX) != 0,
				    .end = UINT64_MAX } };

	reply_error(req,
	    set_lock(req, n,
		(op & LOCK_UN) != 0	? LM_PLOCK_UNLOCK :
		    (op & LOCK_NB) != 0 ? LM_PLOCK_TRY :
					  LM_PLOCK_WAIT,
		&pl, fi));
}
