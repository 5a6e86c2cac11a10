/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the kernel's cached size of an open file from being too small.  The
 * kernel uses that size, without a request, for asynchronous reads, mappings,
 * sendfile(2), copy_file_range(2), RWF_APPEND and writeback, and it truncates
 * to that size when an asynchronous write fails.  The mount can raise the size
 * at any time, but only a reply can lower it (mmap_lease_lower.c).
 *
 * mmap_lease_size.1  Once a call that extended the file has returned on any
 *     node, the cached size is at least the new size.  size_watch.c delivers
 *     the size, and states the exception for announce=background.
 * mmap_lease_size.2  gfs_told.least and .most bound the cached size.  If the
 *     file is longer than least, the size is raised before the reply to an
 *     open, read, write or fill.  That covers files that were not open, and
 *     mounts that do not announce.
 * mmap_lease_size.3  The kernel applies the size in a reply to SETATTR or LINK
 *     whenever the calling task runs again, and discards the pages past it.
 *     Until a later write proves that the task has run, or LATE_US have passed,
 *     a larger size is raised repeatedly, and fills wait.  A raise that began
 *     before that proof may have been undone, whenever it ends.
 * mmap_lease_size.4  An append request has the cached size as its offset, and
 *     nothing else distinguishes it from RWF_NOAPPEND.  So struct ends holds
 *     every size that the kernel may have cached or put into a request.  A size
 *     is removed only when a call under the kernel's inode lock has replaced
 *     it, or when no descriptor can write.
 * mmap_lease_size.5  A reply with a larger size makes its task truncate the
 *     pages too, perhaps after the file has grown again.  Such a reply can
 *     overtake that to a write.  So if the file has had pages, the size is
 *     raised before any reply with attributes.
 * mmap_lease_size.6  A call of this node raises the cached size only when its
 *     task runs, so that size is merely expected.  It counts for least after
 *     the task's next request.  Until then mmap_lease_size.2 raises it for
 *     other tasks, and so does a hand-over of a readable file's glock.
 */

#include <errno.h>

#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "mmap_lease_int.h"

enum {
	REPAIR_US = 4000,
	RECALL_POLL_US = 1000,
	LATE_US = 400000
};

static bool
ends_has(const struct ends *e, uint64_t size)
{
	for (unsigned i = 0; i < e->n; i++)
		if (e->list[i] == size)
			return true;
	return e->from <= size && size <= e->to;
}

static void
ends_add(struct ends *e, uint64_t size)
{
	if (ends_has(e, size))
		return;
	if (e->n == NITEMS(e->list)) {
		e->from = MIN(e->from, e->list[0]);
		e->to = MAX(e->to, e->list[0]);
		memmove(e->list, e->list + 1, --e->n * sizeof(e->list[0]));
	}
	e->list[e->n++] = size;
}

/* Records that the cached size is at least size. */
static void
ends_raise(struct ends *e, uint64_t size)
{
	unsigned n = 0;

	for (unsigned i = 0; i < e->n; i++)
		if (e->list[i] >= size)
			e->list[n++] = e->list[i];
	e->n = n;
	if (e->to < size) {
		e->from = UINT64_MAX;
		e->to = 0;
	} else {
		e->from = MAX(e->from, size);
	}
	ends_add(e, size);
}

static uint64_t
ends_least(const struct ends *e)
{
	uint64_t least = e->from;

	for (unsigned i = 0; i < e->n; i++)
		least = MIN(least, e->list[i]);
	return least;
}

/* mmap_lease_size.4 */
bool
mmap_lease_may_be_size(const struct mmap_lease *p, uint64_t off)
{
	return ends_has(&p->ends, off);
}

void
size_reported(struct mmap_lease *p, uint64_t size)
{
	struct gfs_told *t = &p->ip->told;

	t->least = MIN(t->least, size);
	t->most = MAX(t->most, size);
	p->reported = MIN(p->reported, size);
	p->lower.raised = 0;
	p->doubted = MIN(p->doubted, size);
	p->expected = MIN(p->expected, size);
	ends_add(&p->ends, size);
}

/* mmap_lease_size.3 */
static bool
in_doubt(const struct mmap_lease *p, uint64_t size)
{
	return env_now(p->env) < p->ip->sized.said_until &&
	    size > p->ip->sized.said;
}

static bool
too_small(const struct mmap_lease *p)
{
	return p->ip->size > p->ip->told.least;
}

/* mmap_lease_size.3 */
static void
repair_size(void *arg)
{
	struct mmap_lease *p = arg;
	const struct ginode *ip = p->ip;
	uint64_t pause = REPAIR_US;

	while (p->doubted > ip->told.least && ip->opens > 0) {
		env_wait(p->env, NULL,
		    MIN(ip->sized.said_until, env_now(p->env) + pause));
		pause = MIN(4 * pause, (uint64_t)LATE_US);
		if (p->doubted > ip->told.least &&
		    size_raise(p, p->doubted, false) != 0)
			break;
	}
	p->doubted = 0;
	p->repairing = false;
	mmap_lease_done(p);
}

static bool
is_filling(const struct mmap_lease *p, uint64_t off)
{
	const struct span *s;

	TAILQ_FOREACH(s, &p->fills, entry)
		if (s->off <= off && off < s->end)
			return true;
	return false;
}

int
size_raise(struct mmap_lease *p, uint64_t size, bool drop_replies)
{
	struct gfs_told *t = &p->ip->told;
	unsigned flags = drop_replies ? GROW_DROP_REPLIES : 0;
	uint64_t sure = in_doubt(p, size) ? p->ip->sized.said : size;
	int error;

	if (drop_replies && !p->filled && !is_filling(p, size - 1))
		flags |= GROW_NO_PAGES;
	if (size == 0)
		return 0;
	/* Only this raise can give the kernel that size, which then stays. */
	if (drop_replies && size > t->most && p->raising + p->writes == 0 &&
	    p->ip->sized.said_until <= env_now(p->env) && !p->lower.running)
		p->lower.raised = size;
	t->most = MAX(t->most, size);
	p->lower.most = MAX(p->lower.most, size);
	ends_add(&p->ends, size);
	if (p->raising++ == 0)
		p->reported = UINT64_MAX;
	error = p->kernel->grow(p->arg, p->id, size, flags);
	p->raising--;
	env_wake_all(p->env, &p->wq);
	if (error != 0)
		return error;
	if (in_doubt(p, size))
		sure = MIN(sure, p->ip->sized.said);
	if (sure < size) {
		p->doubted = MAX(p->doubted, MIN(size, p->reported));
		if (!p->repairing)
			p->repairing = mmap_lease_spawn(p, repair_size, "size");
	}
	t->least = MAX(t->least, MIN(sure, p->reported));
	if (p->writers == 0)
		ends_raise(&p->ends, t->least);
	lower_check_raise(p);
	return 0;
}

/* mmap_lease_size.2 */
int
mmap_lease_push_size(struct mmap_lease *p, bool force)
{
	if (!force && !too_small(p))
		return 0;
	return size_raise(p,
	    MAX(p->ip->size, MAX(p->ip->told.least, p->expected)), true);
}

void
size_push_rest(struct mmap_lease *p)
{
	if (p->ip->size > p->expected)
		(void)mmap_lease_push_size(p, false);
}

/* mmap_lease_size.6 */
void
mmap_lease_size_applied(struct mmap_lease *p)
{
	p->ip->told.least = MAX(p->ip->told.least, p->expected);
	p->ip->sized.shrunk = false; /* mmap_lease_lower.5 */
	lower_end_resize(p);
}

void
mmap_lease_open_reader(struct mmap_lease *p)
{
	p->readable = true;
}

int
size_before_fill(struct mmap_lease *p)
{
	while (too_small(p) && in_doubt(p, p->ip->size))
		env_wait(p->env, &p->wq, p->ip->sized.said_until);
	/*
	 * Keep replies valid: only a short fill lowers a size that is too
	 * large.
	 */
	return too_small(p) ? size_raise(p, p->ip->size, false) : 0;
}

/* mmap_lease_size.1 */
static void
raise_announced(struct size_watch *w, uint64_t size)
{
	struct mmap_lease *p = (struct mmap_lease *)w;

	/* mmap_lease.12: a needless notification could cross a fill. */
	if (size > p->ip->told.least)
		(void)size_raise(p, size, true);
}

static void
answer_announcement(void *arg)
{
	struct mmap_lease *p = arg;

	size_watch_answer(p->ip, raise_announced);
	p->answering = false;
	mmap_lease_done(p);
}

static void
on_size_announced(struct size_watch *w)
{
	struct mmap_lease *p = (struct mmap_lease *)w;

	if (!p->answering)
		p->answering = mmap_lease_spawn(p, answer_announcement, "size");
	if (!p->answering)
		gfs_withdraw(p->ip->fs, "out of memory");
}

static void
on_size_reported(struct size_watch *w, uint64_t size)
{
	struct mmap_lease *p = (struct mmap_lease *)w;

	p->lower.most = MAX(p->lower.most, size);
	size_reported(p, size);
}

static void
announce_rounds(void *arg)
{
	struct mmap_lease *p = arg;

	size_watch_run_rounds(p->ip);
	mmap_lease_done(p);
}

static bool
on_size_deferred(struct size_watch *w)
{
	return mmap_lease_spawn((struct mmap_lease *)w, announce_rounds,
	    "announce");
}

int
size_refresh(struct mmap_lease *p)
{
	struct gholder gh;
	int error = inode_lock(p->ip, GLS_SH, 0, &gh);

	glock_release(&gh);
	return error != 0 ? error : mmap_lease_push_size(p, false);
}

static void
refresh_main(void *arg)
{
	(void)size_refresh(arg);
	mmap_lease_done(arg);
}

/* size_watch.11 */
static void
on_size_doubted(struct size_watch *w)
{
	struct mmap_lease *p = (struct mmap_lease *)w;

	if (!p->ip->valid && p->ip->opens > 0)
		(void)mmap_lease_spawn(p, refresh_main, "size");
}

static void
share_main(void *arg)
{
	struct mmap_lease *p = arg;

	(void)mmap_lease_push_size(p, false);
	size_watch_shared(p->ip);
	mmap_lease_done(p);
}

/* mmap_lease_size.6 */
static bool
on_glock_shared(struct size_watch *w)
{
	struct mmap_lease *p = (struct mmap_lease *)w;

	return p->readable && p->ip->valid && too_small(p) &&
	    mmap_lease_spawn(p, share_main, "size");
}

void
size_init(struct mmap_lease *p)
{
	p->watch.shares = on_glock_shared;
	p->watch.background = p->kernel->background;
	p->watch.deferred = on_size_deferred;
	p->watch.doubted = on_size_doubted;
	p->watch.announced = on_size_announced;
	p->watch.reported = on_size_reported;
	p->ends.from = p->ip->told.least;
	p->ends.to = p->lower.most = p->ip->told.most;
	if (p->ip->sized.said_until != 0)
		p->lower.changed_at = p->ip->sized.said_until - LATE_US;
	gfs_peek(p->ip, &p->last);
}

/*
 * mmap_lease.12: the recall of a file of one page could cross the fill that
 * follows an open.  True if the open has waited, and needs the glock again.
 */
static bool
await_recall(struct mmap_lease *p)
{
	uint64_t deadline = env_now(p->env) + LATE_US;

	if (!p->recalling || p->ip->size > p->kernel->page ||
	    size_most(p) <= p->ip->size)
		return false;
	while (env_now(p->env) < deadline &&
	    (p->recalling || (p->ip->valid && !gfs_steady(p->ip))))
		env_sleep(p->env, RECALL_POLL_US);
	return true;
}

int
mmap_lease_opened(struct mmap_lease *p)
{
	struct ginode *ip = p->ip;
	struct gholder gh;
	int error;

	/* size_watch.1: a demotion in progress would miss this open. */
	if (await_recall(p) ||
	    (p->watch.watching == NULL && (!ip->valid || ip->gl->demoting))) {
		error = inode_lock(ip, GLS_SH, 0, &gh);
		if (error != 0)
			return error;
		glock_release(&gh);
	}
	return ip->valid ? mmap_lease_push_size(p, false) : 0;
}

void
size_change_begins(struct mmap_lease *p, uint64_t end)
{
	p->lower.raised = 0;
	lower_end_resize(p);
	if (p->ip->sized.said_until != 0 && p->writes == 0) {
		p->ip->sized.said_until = 0; /* mmap_lease_size.3 */
		env_wake_all(p->env, &p->wq);
	}
	if (end > ends_least(&p->ends))
		ends_add(&p->ends, end);
}

void
size_change_ends(struct mmap_lease *p, uint64_t end, bool append)
{
	struct gfs_told *t = &p->ip->told;

	size_change_begins(p, end);
	p->lower.most = MAX(p->lower.most, end);
	p->lower.changed_at = env_now(p->env);
	/*
	 * Only a write that extends the file keeps the inode lock until its
	 * reply.
	 */
	if (append || end > t->most) {
		p->expected = MAX(p->expected, end);
		t->most = MAX(t->most, end);
		ends_raise(&p->ends, end);
	}
}

/*
 * The kernel checks permissions against the last reply that it kept, so a reply
 * with a new mode or owner must not be invalidated.
 */
static bool
has_new_rights(const struct mmap_lease *p)
{
	return p->last.st_mode != p->ip->mode || p->last.st_uid != p->ip->uid ||
	    p->last.st_gid != p->ip->gid;
}

/* mmap_lease_size.5 */
bool
size_before_reply(struct mmap_lease *p)
{
	if (!mmap_lease_has_had_pages(p) ||
	    (!too_small(p) && p->raising == 0) || has_new_rights(p))
		return false;
	(void)size_raise(p, p->ip->size, false);
	return true;
}

bool
mmap_lease_size(struct mmap_lease *p)
{
	bool new_rights = has_new_rights(p);

	gfs_peek(p->ip, &p->last);
	if (!too_small(p) || in_doubt(p, p->ip->size) || new_rights)
		return false;
	(void)mmap_lease_push_size(p, false);
	return true;
}

/*
 * mmap_lease_size.3.  The task of the previous reply has run, since both calls
 * need the inode lock.
 */
void
mmap_lease_size_replied(struct ginode *ip, bool truncated)
{
	struct mmap_lease *p = (struct mmap_lease *)ip->watch;

	ip->sized.said = ip->size;
	ip->sized.said_until = env_now(ip->fs->env) + LATE_US;
	ip->sized.shrunk = truncated && ip->told.most > ip->size;
	if (p != NULL) {
		p->lower.changed_at = env_now(p->env);
		p->lower.unanswered = false;
	}
	/*
	 * The kernel does not wait for asynchronous writes before it truncates.
	 */
	if (!truncated || (p != NULL && p->raising + p->writes > 0))
		return;
	ip->told.most = ip->size;
	if (p == NULL) {
		ip->told.least = ip->size;
		return;
	}
	p->expected = ip->size;
	p->ends = (struct ends){ .from = ip->size, .to = ip->size };
}
