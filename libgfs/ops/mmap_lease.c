/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the kernel's page cache of a shared volume coherent.  The kernel fills
 * pages for mappings, and never reports a store into one.  read(2) and write(2)
 * bypass the pages, unless their descriptor is cached (mmap_lease_cached.c).
 * This file serves the kernel's requests; mmap_lease_drop.c drops the pages.
 * regress/rig/gfs/kernel.c models the kernel behaviour that these rules assume.
 *
 * mmap_lease.1  From the first fill until the kernel has dropped all pages,
 *     this node keeps the file's glock (S7 of glock_state.c): in EX if the file
 *     is open for writing, else in SH.  The glock serves all local requests
 *     meanwhile, even if contended.
 * mmap_lease.2  So the first open for writing drops the pages, unless it is
 *     cached, and gets EX without a wait.  So does the first that can map them.
 * mmap_lease.3  Pages are dropped behind a gate: a range in which new fills
 *     wait.  Fills that are already running finish first.  The pages of waiting
 *     fills are skipped: they hold no data yet, and the kernel would block on
 *     them.
 * mmap_lease.4  A later fill may still block the kernel's invalidation.  If
 *     that stalls, the fill is let through and the invalidation is repeated.
 *     So dropping never waits for another node.  A busy program would lock its
 *     next page before each repetition reaches the kernel.  So a repetition
 *     first waits for that request, for at most the stall timeout, and then
 *     skips its pages.  That timeout grows to the duration of the last round.
 * mmap_lease.5  Before Linux 6.16, writeback uses copies of pages.  The kernel
 *     may drop a page before it sends the copy, and holds copies back during
 *     some calls, all of which hold the kernel's inode lock.  So the glock
 *     stays until that inode lock has been free, or held by a call that holds
 *     nothing back, and all requests sent by then have been served.
 * mmap_lease.6  write(2) first drops the pages of its range, and keeps the gate
 *     until it has written.  So does a fallocate(2) that zeroes.
 * mmap_lease.7  The kernel cuts off writeback, and refuses faults, at its
 *     cached size.  That size is raised before each fill (mmap_lease_size.c).
 * mmap_lease.8  Writeback never extends the file, since the cached size may
 *     also be too large.
 * mmap_lease.9  Pages stay for at least HOLD_US, or two nodes could take them
 *     from each other before any program has used them.
 * mmap_lease.10  The holder of the inode lock in mmap_lease.5 may wait for a
 *     node that waits for this file, and the kernel does not identify the
 *     holder.  We assume that deadlock, and abandon mmap_lease.5, if a call has
 *     waited for DEADLOCK_US with no writeback or truncation of the file.
 * mmap_lease.11  While the volume freezes, a file that is open for writing gets
 *     no first fill (gate.3).  If a store could follow, that lasts until the
 *     thaw.  A write that waits for the thaw has no gate.
 * mmap_lease.12  A cached size that is too large is lowered before each fill
 *     (mmap_lease_lower.c).  If that fails, only a short fill lowers it.  The
 *     kernel ignores that if a notification has crossed the request, and then
 *     takes the zeroes after the end for data.  So short read-ahead that had to
 *     wait is refused, and the kernel asks again, page by page.  The glock
 *     stays meanwhile.  No other fill can be refused: the program would get the
 *     error.
 * mmap_lease.13  The reading task asks for those pages, applies the end of a
 *     single page, and compares its pages with the cached size, whenever it
 *     runs.  So after a short fill a recall waits until that task opens or
 *     closes the file, sleeps with no fill pending, or computes (task_watch.c).
 * mmap_lease.14  Only an open reaches the pages of a closed file, so those need
 *     no recall.  They count as filled again if the glock has stayed since the
 *     last close, and none was stored into.  Otherwise the kernel drops them in
 *     every open, until a fill proves that one such open has finished.  An open
 *     that keeps a partial last page counts as its short fill (mmap_lease.13).
 */

#include <errno.h>
#include <fcntl.h>

#include "libgfs/inode/inode.h"
#include "mmap_lease_int.h"

enum {
	HOLD_US = 3000,
	REFILL_US = 100000, /* mmap_lease.12: for each page */
	REFILL_MAX_US = 500000
};

bool
spans_overlap(const struct span *a, const struct span *b)
{
	return a->off < b->end && b->off < a->end;
}

bool
spans_overlap_any(const struct spans *list, const struct span *s,
    bool waiting_too)
{
	const struct span *other;

	TAILQ_FOREACH(other, list, entry)
		if (spans_overlap(other, s) && (waiting_too || !other->waits))
			return true;
	return false;
}

struct span
span_of(const struct mmap_lease *p, uint64_t off, uint64_t len)
{
	uint64_t mask = p->kernel->page - 1;
	struct span s = { .off = off & ~mask, .end = MMAP_LEASE_END };

	if (off < MMAP_LEASE_END - mask && len < MMAP_LEASE_END - mask - off)
		s.end = (off + len + mask) & ~mask;
	return s;
}

bool
mmap_lease_spawn(struct mmap_lease *p, void (*fn)(void *), const char *name)
{
	if (env_spawn(p->env, fn, p, name) == NULL)
		return false;
	p->kernel->pin(p->arg, p->id, true);
	return true;
}

void
mmap_lease_done(struct mmap_lease *p)
{
	env_wake_all(p->env, &p->wq);
	p->kernel->pin(p->arg, p->id, false);
}

/* mmap_lease.12: does the kernel ask again for a page that was refused? */
static bool
is_refill(const struct mmap_lease *p, const struct span *s)
{
	return p->filled && p->refill.off < p->refill.end &&
	    spans_overlap(s, &p->refill) &&
	    (p->reader.awaited || env_now(p->env) < p->hold_until);
}

/* mmap_lease.12: a recall serves such a fill first, since it would cross it. */
static bool
is_last_page(const struct mmap_lease *p, const struct span *s)
{
	return p->recalling && p->filled &&
	    s->end - s->off == p->kernel->page && s->end > p->ip->size &&
	    size_most(p) > p->ip->size &&
	    env_now(p->env) < p->hold_until + REFILL_US;
}

/*
 * For a request that has waited since before the drop.  mmap_lease.5: a write
 * under the inode lock may need any page.  mmap_lease_cached.2: a page of the
 * write that is not skipped may be locked.
 */
static bool
may_block_drop(const struct mmap_lease *p, bool writes)
{
	return p->draining ||
	    (writes && spans_overlap(&p->cached.range, &p->dropping));
}

/* mmap_lease.3, mmap_lease_cached.1 */
static bool
must_wait(const struct mmap_lease *p, const struct span *s, bool writes)
{
	return spans_overlap_any(&p->gates, s, true) ||
	    (!writes && spans_overlap(s, &p->cached.range));
}

/* mmap_lease.3.  No fill passes a gate whose pages are gone: it opens soon. */
static int
pass_gates(struct mmap_lease *p, struct span *s, bool writes)
{
	uint64_t drop = p->drops, seen = p->written, deadline = UINT64_MAX;
	bool pass = is_refill(p, s) || is_last_page(p, s);

	if (p->next_due)
		env_wake_all(p->env, &p->wq);
	p->next_due = false;
	if (spans_overlap(s, &p->dropping))
		deadline = env_now(p->env) + p->grace;
	while (must_wait(p, s, writes)) {
		pass |= p->lower.holding; /* mmap_lease_lower.2 */
		if (pass && !spans_overlap_any(&p->gates, s, false)) {
			p->passed++;
			p->write_passed |= writes;
			p->next_due = true;
			env_wake_all(p->env, &p->wq);
			break;
		}
		if (env_stopped())
			return EINTR;
		pass = false;
		if (p->drops != drop && may_block_drop(p, writes)) {
			drop = p->drops;
			deadline = env_now(p->env) + p->grace;
		}
		if (env_wait(p->env, &p->wq, deadline) != ETIMEDOUT)
			continue;
		deadline = env_now(p->env) + p->grace;
		if (p->drops != drop || p->dropping.end == 0)
			deadline = UINT64_MAX;
		else if (p->ip->gl->lent == GLS_SH)
			pass = true; /* a truncation may wait for this drop */
		else
			pass = lease_is_stalled(p, &seen); /* mmap_lease.4 */
	}
	return 0;
}

/*
 * The kernel lowers its size to the end of a short fill, and then ignores the
 * ends of the other fills in flight.  So the fill with the true end goes first,
 * and read-ahead past the end is refused: the kernel requests a single page if
 * it needs one.
 */
static int
fill_past_end(struct mmap_lease *p, size_t len)
{
	struct span last = span_of(p, p->ip->size, 1);

	if (len > p->kernel->page)
		return EAGAIN;
	while (spans_overlap_any(&p->fills, &last, false) && !env_stopped())
		env_wait(p->env, &p->wq, UINT64_MAX);
	return 0;
}

static bool
is_read_ahead(struct mmap_lease *p, const struct span *s)
{
	return s->end - s->off > p->kernel->page ||
	    (p->kernel->may_refuse != NULL && p->kernel->may_refuse(p->arg));
}

/* may_refuse() only guesses if the task is not visible. */
static bool
is_proven_read_ahead(struct mmap_lease *p, const struct span *s, uint32_t task)
{
	struct task_watch w = { task, .step = STEP_AWAIT_PAGE };

	return (s->end - s->off > p->kernel->page ||
		   lease_poll_task(p, &w) != TASK_UNSEEN) &&
	    is_read_ahead(p, s);
}

/* mmap_lease.12, for a short fill.  Only once, to bound other nodes' wait. */
static bool
should_refuse(struct mmap_lease *p, const struct span *s)
{
	if (size_most(p) <= p->ip->size || s->blocks_write ||
	    (p->filled && p->refill.end > 0))
		return false;
	return is_read_ahead(p, s);
}

/*
 * mmap_lease.13, before hold_pages().  A recall accepts one new reader, so it
 * terminates.  Files that are open for writing change nodes often, and wait
 * only if the cached size may be too large.
 */
static void
note_reader(struct mmap_lease *p, const struct span *s, uint32_t task,
    bool refused)
{
	struct reader *r = &p->reader;
	bool shrunk = p->ip->told.most > p->ip->size;

	if (!p->filled)
		*r = (struct reader){ 0 };
	if (!refused && !is_refill(p, s) &&
	    (s->end <= p->ip->size || (p->recalling && r->fills > 0) ||
		(p->writers > 0 && !shrunk)))
		return;
	*r = (struct reader){ .awaited = true,
		.watch = { task, STEP_COPY, .since = env_now(p->env) },
		.fills = r->fills + 1 };
	if (refused ||
	    (size_most(p) > p->ip->size && s->end - s->off == p->kernel->page))
		r->watch.step =
		    p->writers > 0 ? STEP_REFILL_WRITTEN : STEP_REFILL;
}

/*
 * mmap_lease.9, mmap_lease.12: sets how long the pages stay after this fill.
 */
static void
hold_pages(struct mmap_lease *p, const struct span *s, bool refused)
{
	struct span *refill = &p->refill;
	uint64_t now = env_now(p->env);

	if (!p->filled)
		refill->off = refill->end = 0;
	if (refused) {
		*refill = span_of(p, MAX(s->off, p->ip->size), 1);
		refill->off = s->off;
		p->refill_until = now + REFILL_MAX_US;
	} else if (is_refill(p, s)) {
		refill->off = s->end;
	} else if (p->filled) {
		return;
	}
	p->filled = true;
	p->hold_until = refill->off < refill->end ?
	    MIN(now + REFILL_US, p->refill_until) :
	    now + HOLD_US;
}

void
lease_note_valid(struct mmap_lease *p, const struct span *s)
{
	if (s->off == s->end)
		return;
	p->valid_end = MAX(p->valid_end, s->end);
	p->revived_end = MAX(p->revived_end, s->end);
}

void
lease_hold_written(struct mmap_lease *p, const struct span *s)
{
	if (!p->filled)
		p->reader = (struct reader){ 0 };
	hold_pages(p, s, false);
}

int
mmap_lease_lend(struct mmap_lease *p, void *buf, size_t len, uint64_t off,
    size_t *got)
{
	bool entered = p->writers > 0 && gate_try(p->ip->fs);
	int error;

	error = gfs_lend(p->ip, p->writers > 0, buf, len, off,
	    got); /* mmap_lease.1 */
	if (entered)
		gate_leave(p->ip->fs);
	return error;
}

bool
lease_awaits_thaw(const struct mmap_lease *p)
{
	const struct gfs *fs = p->ip->fs;

	return gate_blocks(fs, p->ip) &&
	    (fs->gate.state == GATE_FROZEN ? p->mappers : p->writers) > 0;
}

int
lease_admit(struct mmap_lease *p, struct span *s, bool writes)
{
	int error;

	while ((error = pass_gates(p, s, writes)) == 0 &&
	    lease_awaits_thaw(p) && (error = gate_await_change(p->ip->fs)) == 0)
		continue; /* mmap_lease.11 */
	s->waits = false;
	return error;
}

int
mmap_lease_fill(struct mmap_lease *p, struct span *s, uint32_t task, void *buf,
    size_t len, uint64_t off, size_t *got)
{
	unsigned releases = p->lower.releases;
	bool waits;
	int error;

	*s = span_of(p, off, len);
	s->waits = true;
	waits = !gfs_steady(p->ip) || spans_overlap_any(&p->gates, s, true) ||
	    (p->writers > 0 && !p->filled);
	TAILQ_INSERT_TAIL(&p->fills, s, entry);
	while ((error = lease_admit(p, s, false)) == 0 &&
	    (error = mmap_lease_lend(p, buf, len, off, got)) == 0 &&
	    lower_is_due(p) && releases == p->lower.releases &&
	    !lower_lets_pass(p, s)) {
		s->waits = waits = true; /* mmap_lease_lower.4 */
		if ((error = lower_await(p, s)) != 0)
			break;
	}
	if (error == 0 && s->blocks_write && is_proven_read_ahead(p, s, task))
		return EAGAIN; /* mmap_lease_lower.9 */
	if (error == 0 && waits && *got < len && should_refuse(p, s)) {
		note_reader(p, s, task, true);
		hold_pages(p, s, true);
		return EAGAIN; /* mmap_lease.12 */
	}
	if (error == 0 && off > p->ip->size)
		error = fill_past_end(p, len);
	if (error == 0)
		error = size_before_fill(p); /* mmap_lease.7 */
	if (error == 0 && *got < len)
		size_reported(p, off + *got);
	if (error == 0) {
		note_reader(p, s, task, false);
		hold_pages(p, s, false);
		lease_note_valid(p, s);
		cached_note_fill(p, s, task);
	}
	return error;
}

void
mmap_lease_filled(struct mmap_lease *p, struct span *s)
{
	TAILQ_REMOVE(&p->fills, s, entry);
	env_wake_all(p->env, &p->wq);
}

static void
count_write(struct mmap_lease *p, bool begins)
{
	p->writing += begins ? 1U : -1U;
	p->written++;
	env_wake_all(p->env, &p->wq);
}

int
mmap_lease_write_back(struct mmap_lease *p, const void *buf, size_t len,
    uint64_t off)
{
	int error;

	count_write(p, true);
	error = gfs_write_back(p->ip, buf, len, off); /* mmap_lease.8 */
	p->lost |= error != 0;
	count_write(p, false);
	return error;
}

int
mmap_lease_truncate(struct mmap_lease *p, const struct stat *st, unsigned mask)
{
	int error;

	count_write(p, true); /* mmap_lease.10 */
	error = truncate_between_appends(p->ip, p, st, mask);
	count_write(p, false);
	/* An older size must not reach the kernel after the reply. */
	if (error == 0)
		p->doubted = 0;
	p->lower.unanswered = error == 0;
	if (error == 0)
		lower_keep_glock(p);
	while (p->raising > 0)
		env_wait(p->env, &p->wq, UINT64_MAX);
	return error;
}

/* The lowest start of an append.  Without the glock, the size is unknown. */
static uint64_t
append_from(const struct mmap_lease *p, uint64_t off)
{
	return p->filled ? MIN(off, p->ip->size) : 0;
}

/* mmap_lease.6, mmap_lease.11.  After an error the gate is open. */
static int
close_for_change(struct mmap_lease *p, struct span *gate)
{
	int error;

	while ((error = gate_await(p->ip->fs, p->ip)) == 0 &&
	    ((error = lease_close_gate(p, gate, true)) != 0 ||
		gate_blocks(p->ip->fs, p->ip))) {
		lease_open_gate(p, gate);
		if (error != 0)
			break;
	}
	return error;
}

static int
write_gated(struct mmap_lease *p, struct gfs_write *w)
{
	struct span gate;
	int error;

	for (;;) {
		gate = w->append ?
		    span_of(p, append_from(p, w->off), MMAP_LEASE_END) :
		    span_of(p, w->off, w->len);
		if ((error = close_for_change(p, &gate)) != 0)
			return error;
		if (!w->append || gate.off <= append_from(p, w->off))
			break;
		lease_open_gate(p, &gate);
	}
	error = gfs_write_as(p->ip, w);
	lease_open_gate(p, &gate);
	return error;
}

int
mmap_lease_write(struct mmap_lease *p, struct mmap_lease_write *pw)
{
	struct gfs_write *w = &pw->w;
	bool locks;
	int error;

	w->append = w->append && mmap_lease_may_be_size(p, w->off);
	/* The holder of that lock may wait for a page that this write locks. */
	locks = w->append && !pw->cached;
	if (!locks)
		mmap_lease_call_ended(p);
	size_change_begins(p, w->off + w->len);
	p->writes++;
	error = locks ? append_begin(p, pw) : 0;
	if (error == 0)
		error = pw->cached ? cached_write(p, pw) : write_gated(p, w);
	if (w->put > 0) {
		size_change_ends(p, w->off + w->put, w->append);
		size_push_rest(p);
		p->lower.written.off = w->off;
		p->lower.written.end = w->off + w->put;
	}
	if (locks)
		append_end(p, pw);
	p->writes--;
	return error;
}

int
mmap_lease_fallocate(struct mmap_lease *p, int mode, uint64_t off, uint64_t len)
{
	bool zeroes =
	    (mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) != 0;
	struct span gate = span_of(p, off, len);
	int error;

	/* mmap_lease_lower.9: the gate waits for a running stat(2). */
	if (zeroes && (mode & FALLOC_FL_KEEP_SIZE) == 0)
		lower_begin_resize(p);
	if (zeroes && (error = close_for_change(p, &gate)) != 0)
		return error;
	lower_begin_resize(p);
	error = gfs_fallocate(p->ip, mode, off, len);
	if (zeroes)
		lease_open_gate(p, &gate);
	if (error == 0 && (mode & FALLOC_FL_KEEP_SIZE) == 0)
		size_change_ends(p, off + len, false);
	if (error == 0)
		size_push_rest(p);
	if (error == 0 && zeroes && (mode & FALLOC_FL_KEEP_SIZE) == 0)
		lower_keep_glock(p);
	return error;
}

bool
mmap_lease_has_had_pages(const struct mmap_lease *p)
{
	return p != NULL &&
	    (p->filled || p->hold_until != 0 || !TAILQ_EMPTY(&p->fills));
}

bool
mmap_lease_keep(struct mmap_lease *p, uint32_t task)
{
	struct span last = span_of(p, p->ip->size, 1);

	if (!p->filled || p->lost)
		return false;
	if (p->hold_until == 0)
		p->hold_until = env_now(p->env);
	if (last.off < p->ip->size && !p->reader.awaited)
		note_reader(p, &last, task, false);
	return true;
}

int
mmap_lease_truncate_closed(struct ginode *ip, const struct stat *st,
    unsigned mask)
{
	ip->kept = false;
	return mask != 0 ? truncate_between_appends(ip, NULL, st, mask) : 0;
}

bool
mmap_lease_may_be_dirty(const struct mmap_lease *p)
{
	return p != NULL && p->filled && p->writers > 0;
}

/* mmap_lease.2.  Two nodes that waited here would wait for each other. */
static bool
lend_exclusively(struct mmap_lease *p)
{
	struct ginode *ip = p->ip;
	struct gholder gh;
	bool lent;

	if (!p->filled || gate_blocks(ip->fs, NULL) || !gate_try(ip->fs))
		return false;
	lent = inode_lock(ip, GLS_EX, GLF_TRY | GLF_WITHIN, &gh) == 0 &&
	    p->filled && !p->taken && !p->recalling;
	if (lent)
		glock_lend(ip->gl, GLS_EX);
	glock_release(&gh);
	gate_leave(ip->fs);
	return lent;
}

int
mmap_lease_open_writer(struct mmap_lease *p, enum mmap_lease_writer kind)
{
	bool keeps, cached = kind == WRITER_CACHED, maps = kind != WRITER_ONLY;
	int error = 0;

	p->watch.writers++;
	if (p->writers == 0 && p->watch.background)
		error = size_refresh(p); /* size_watch.9 */
	keeps = cached && p->writers == 0 && error == 0 && lend_exclusively(p);
	if ((maps ? p->mappers : p->writers) == 0 && error == 0 && !keeps)
		error = lease_drop_file(p, false); /* mmap_lease.2 */
	p->writers += error == 0;
	p->mappers += error == 0 && maps;
	p->cachers += error == 0 && cached;
	p->watch.writers -= error != 0;
	return error;
}

void
mmap_lease_close_writer(struct mmap_lease *p, enum mmap_lease_writer kind)
{
	/* The last close may free the inode. */
	size_watch_outlast(p->ip, size_watch_owed(p->ip));
	p->writers--;
	p->mappers -= kind != WRITER_ONLY;
	p->cachers -= kind == WRITER_CACHED;
	p->watch.writers--;
	if (gfs_frozen(p->ip->fs))
		env_wake_all(p->env, &p->ip->fs->gate.wq); /* mmap_lease.11 */
}

struct mmap_lease *
mmap_lease_new(struct env *env, struct ginode *ip,
    const struct mmap_lease_kernel *kernel, void *arg, uint64_t id)
{
	struct mmap_lease *p = calloc(1, sizeof(*p));

	if (p == NULL)
		return NULL;
	p->env = env;
	p->ip = ip;
	p->kernel = kernel;
	p->arg = arg;
	p->id = id;
	waitq_init(&p->wq);
	TAILQ_INIT(&p->fills);
	TAILQ_INIT(&p->gates);
	size_init(p);
	append_init(p);
	size_watch_start(ip, &p->watch);
	p->filled = ip->kept && gfs_steady(ip); /* mmap_lease.14 */
	if (p->filled) {
		p->valid_end = MMAP_LEASE_END;
		glock_lend(ip->gl, GLS_SH);
	}
	return p;
}

void
mmap_lease_free(struct mmap_lease *p)
{
	if (p == NULL)
		return;
	p->ip->told.most = size_most(p); /* no write is in flight */
	p->ip->told.least = MAX(p->ip->told.least, p->expected);
	p->ip->kept = p->filled && p->written == 0; /* mmap_lease.14 */
	size_watch_stop(p->ip);
	gfs_unlend(p->ip);
	free(p);
}
