/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the kernel's page cache of a shared volume coherent.  The kernel fills
 * pages for mappings, and never reports a store into one.  read(2) and write(2)
 * bypass the pages, unless their descriptor is cached (mmap_lease_cached.c).
 * regress/rig/gfs/kernel.c models the kernel behaviour that these rules assume.
 *
 * mmap_lease.1  From the first fill until the kernel has dropped all pages,
 *     this node keeps the file's glock (S7 of glock_state.c): in EX if the file
 *     is open for writing, else in SH.  The glock serves all local requests
 *     meanwhile, even if contended.
 * mmap_lease.2  So the first open for writing drops the pages, unless it is
 *     cached, and gets EX without a wait.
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
 * mmap_lease.11  While the volume is frozen, a file that is open for writing
 *     gets no first fill, since a store could follow (gate.3).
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
 *     closes the file, sleeps with no fill pending, or has used READER_CPU_US.
 *     Only the wait for a task that is not visible has a timeout.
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
	REFILL_MAX_US = 500000,
	READER_CPU_US = 2000, /* mmap_lease.13 */
	READER_POLL_US = 1000,
	UNSEEN_US = 2000000,
	GRACE_US = 1000, /* mmap_lease.4: first stall timeout */
	GRACE_MAX_US = 4000000,
	DEADLOCK_US = 1000000,
	RECALL_ROUNDS = 8 /* mmap_lease_lower.8 */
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

/* mmap_lease.4, mmap_lease.10: no progress since the call that set *seen? */
static bool
is_stalled(const struct mmap_lease *p, uint64_t *seen)
{
	bool still = p->writing == 0 && p->written == *seen;

	*seen = p->written;
	return still;
}

/* Dropping pages. */

/* Does the page belong to a waiting request, and hold no data? */
static bool
is_skipped(const struct mmap_lease *p, const struct span *f)
{
	return f->waits && (f != &p->cached.tail || f->off >= p->valid_end);
}

struct span
lease_next_gap(const struct mmap_lease *p, const struct span *gate,
    uint64_t off)
{
	struct span gap = { .off = off, .end = gate->end };
	const struct span *f = TAILQ_FIRST(&p->fills);

	while (f != NULL && gap.off < gate->end) {
		if (is_skipped(p, f) && f->off <= gap.off && gap.off < f->end) {
			gap.off = f->end;
			gap.end = gate->end;
			f = TAILQ_FIRST(&p->fills);
			continue;
		}
		if (is_skipped(p, f) && f->off > gap.off)
			gap.end = MIN(gap.end, f->off);
		f = TAILQ_NEXT(f, entry);
	}
	return gap;
}

static int
drop_gaps(struct mmap_lease *p, uint64_t off, uint64_t end)
{
	const struct span range = { .off = off, .end = end };
	struct span gap = lease_next_gap(p, &range, off);
	int error = 0;

	for (; error == 0 && gap.off < end;
	     gap = lease_next_gap(p, &range, gap.end)) {
		p->dropping = gap;
		p->drops++;
		env_wake_all(p->env, &p->wq);
		error = p->kernel->drop(p->arg, p->id, gap.off, gap.end);
		p->dropping.end = 0;
	}
	return error;
}

static int
drop_behind_gate(struct mmap_lease *p, const struct span *gate)
{
	const struct span last = p->cached.range; /* mmap_lease_cached.2 */
	bool whole = gate->off == 0 && gate->end == MMAP_LEASE_END;
	int error;

	p->revived_end = 0;
	if (!whole || last.end == 0)
		error = drop_gaps(p, gate->off, gate->end);
	else if ((error = drop_gaps(p, 0, last.off)) == 0 &&
	    (error = drop_gaps(p, last.end, gate->end)) == 0)
		error = drop_gaps(p, last.off, last.end);
	if (whole && error == 0)
		p->valid_end = p->revived_end; /* mmap_lease_cached.2 */
	env_wake_all(p->env, &p->wq);
	return error;
}

void
lease_await_copies(struct mmap_lease *p)
{
	uint64_t seen;

	do {
		while (p->writing > 0)
			env_wait(p->env, &p->wq, UINT64_MAX);
		seen = p->written;
		p->kernel->settle(p->arg);
	} while (p->written != seen);
}

static void
barrier_main(void *arg)
{
	struct mmap_lease *p = arg;
	uint64_t number = p->barriers;

	/* Fails only if the mount has stopped. */
	(void)p->kernel->barrier(p->arg, p->id);
	p->barrier_passed = MAX(p->barrier_passed, number);
	mmap_lease_done(p);
}

/*
 * mmap_lease.5: waits for the copies that the kernel holds back.  An append or
 * a cached write has the inode lock until its reply, so it is a barrier too.
 */
static int
drain_copies(struct mmap_lease *p, const struct span *gate)
{
	uint64_t seen = p->written, deadline = env_now(p->env) + DEADLOCK_US;

	if (!mmap_lease_spawn(p, barrier_main, "barrier"))
		return ENOMEM;
	p->barriers++;
	p->dropping = *gate;
	p->drops++;
	p->draining = true;
	env_wake_all(p->env, &p->wq);
	while (p->barrier_passed != p->barriers && p->passed == 0 &&
	    p->appends.arrived == p->appends.answered && !p->cached.arrived) {
		if (env_wait(p->env, &p->wq, deadline) != ETIMEDOUT)
			continue;
		/* A wait for mmap_lease_lower.c ends by itself. */
		if (is_stalled(p, &seen) && p->kernel->call_waits(p->arg) &&
		    env_now(p->env) >= p->lower.give_up_at + DEADLOCK_US)
			break; /* mmap_lease.10 */
		deadline = env_now(p->env) + DEADLOCK_US;
	}
	p->dropping.end = 0;
	p->draining = false;
	return 0;
}

static bool
is_busy(const struct mmap_lease *p, const struct span *gate)
{
	return spans_overlap_any(&p->fills, gate, false) || p->lower.holding ||
	    p->cached.running;
}

/* A fill may wait for another node, so a killed caller gets EINTR. */
static int
await_fills(struct mmap_lease *p, const struct span *gate)
{
	while (is_busy(p, gate)) {
		if (env_stopped())
			return EINTR;
		env_wait(p->env, &p->wq, UINT64_MAX);
	}
	return 0;
}

/* mmap_lease.4 */
static int
await_next_request(struct mmap_lease *p, const struct span *gate, uint64_t us)
{
	int error = await_fills(p, gate);
	uint64_t deadline = env_now(p->env) + us;

	while (error == 0 && p->next_due && env_now(p->env) < deadline) {
		env_wait(p->env, &p->wq, deadline);
		error = await_fills(p, gate);
	}
	p->next_due = false;
	return error;
}

/* mmap_lease.13 */
static bool
is_reading(struct mmap_lease *p)
{
	struct reader *r = &p->reader;
	uint64_t ran = 0, fills = r->fills;
	enum mmap_lease_task state = p->kernel->task(p->arg, r->task, &ran);

	if (state == TASK_RUNNABLE && ran != 0) {
		if (r->ran == 0)
			r->ran = ran;
		return ran - r->ran < READER_CPU_US;
	}
	if (state == TASK_RUNNABLE || state == TASK_UNSEEN)
		return env_now(p->env) < r->unseen_until;
	p->kernel->settle(p->arg);
	return r->fills != fills ||
	    (p->refill.off < p->refill.end &&
		spans_overlap_any(&p->fills, &p->refill, false));
}

void
mmap_lease_task_returned(struct mmap_lease *p, uint32_t task)
{
	if (p != NULL && p->reader.task == task)
		p->reader.awaited = false;
}

/* mmap_lease.9, mmap_lease.13 */
static void
await_use(struct mmap_lease *p)
{
	while (p->recalling && p->filled) {
		if (p->reader.awaited && (p->ip->opens == 0 || !is_reading(p)))
			p->reader.awaited = false;
		if (!p->reader.awaited && env_now(p->env) >= p->hold_until)
			return;
		env_wait(p->env, &p->wq,
		    p->reader.awaited ? env_now(p->env) + READER_POLL_US :
					p->hold_until);
	}
}

static int
drop_once(struct mmap_lease *p, const struct span *gate, bool locked)
{
	int error = p->passed == 0 ? drop_behind_gate(p, gate) : 0;

	if (p->kernel->barrier == NULL || p->writers == 0)
		return error;
	if (error == 0 && p->passed == 0 && !locked)
		error = drain_copies(p, gate);
	if (error == 0 && p->passed == 0)
		lease_await_copies(p);
	return error;
}

static int
drop_all(struct mmap_lease *p, struct span *gate, bool locked)
{
	uint64_t grace = GRACE_US, began;
	int error;

	do {
		error = await_next_request(p, gate, grace);
		if (error != 0 || !p->filled)
			return error;
		p->passed = 0;
		p->write_passed = false;
		await_use(p);
		p->grace = grace;
		began = env_now(p->env);
		error = drop_once(p, gate, locked);
		if (p->write_passed) {
			gate->off = 0; /* mmap_lease_cached.2 */
			gate->end = MMAP_LEASE_END;
		}
		grace = MIN(MIN(2 * grace, (uint64_t)GRACE_MAX_US),
		    MAX(grace, env_now(p->env) - began + GRACE_US));
	} while (error == 0 && p->passed > 0);
	return error;
}

/*
 * Closes the gate and drops its pages.  The caller must call open_gate(), even
 * after an error.  locked: the caller holds the kernel's inode lock, so
 * drain_copies() may be waiting for the caller.
 */
static int
close_gate(struct mmap_lease *p, struct span *gate, bool locked)
{
	int error;

	TAILQ_INSERT_TAIL(&p->gates, gate, entry);
	if (!p->filled && !is_busy(p, gate))
		return 0;
	gate->waits = true;
	while (p->taken) {
		if (locked && p->draining && p->passed == 0) {
			gate->waits = false;
			lease_await_copies(p);
			return 0;
		}
		if (env_stopped())
			return EINTR;
		env_wait(p->env, &p->wq, UINT64_MAX);
	}
	p->taken = true;
	error = drop_all(p, gate, locked);
	p->taken = gate->waits = false;
	env_wake_all(p->env, &p->wq);
	return error;
}

static void
open_gate(struct mmap_lease *p, struct span *gate)
{
	TAILQ_REMOVE(&p->gates, gate, entry);
	env_wake_all(p->env, &p->wq);
}

/* Does not yield between dropping the pages and returning. */
static int
drop_pages(struct mmap_lease *p, bool locked)
{
	struct span gate = span_of(p, 0, MMAP_LEASE_END);
	int error = close_gate(p, &gate, locked);

	if (error == 0)
		p->filled = p->lost = false;
	open_gate(p, &gate);
	return error;
}

static int
drop_file(struct mmap_lease *p, bool locked)
{
	int error = drop_pages(p, locked);

	if (error == 0)
		gfs_unlend(p->ip);
	return error;
}

int
mmap_lease_collect(struct mmap_lease *p, bool locked)
{
	return p->writers > 0 ? drop_file(p, locked) : 0;
}

/* If the kernel is unreachable, the glock stays until the mount has stopped. */
static void
recall_main(void *arg)
{
	struct mmap_lease *p = arg;
	unsigned rounds = 0;
	int error;

	do {
		lower_await_resize(p); /* mmap_lease_lower.8 */
		await_use(p);
		error = drop_pages(p, false);
	} while (error == 0 && p->lower.unfinished && ++rounds < RECALL_ROUNDS);
	if (error == 0)
		gfs_unlend(p->ip);
	if (error != ENOTCONN)
		p->recalling = false;
	mmap_lease_done(p);
}

bool
mmap_lease_recall(struct mmap_lease *p)
{
	if (!p->recalling)
		p->recalling = mmap_lease_spawn(p, recall_main, "recall");
	return p->recalling;
}

/* Requests from the kernel. */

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
			pass = is_stalled(p, &seen); /* mmap_lease.4 */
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

/* mmap_lease.12, for a short fill.  Only once, to bound other nodes' wait. */
static bool
should_refuse(struct mmap_lease *p, const struct span *s)
{
	if (size_most(p) <= p->ip->size || (p->filled && p->refill.end > 0))
		return false;
	if (s->end - s->off > p->kernel->page)
		return true;
	return p->kernel->may_refuse != NULL && p->kernel->may_refuse(p->arg);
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
		.task = task,
		.fills = r->fills + 1 };
	if (refused ||
	    (size_most(p) > p->ip->size && s->end - s->off == p->kernel->page))
		r->unseen_until =
		    env_now(p->env) + (p->writers > 0 ? REFILL_US : UNSEEN_US);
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

int
lease_admit(struct mmap_lease *p, struct span *s, bool writes)
{
	struct gfs *fs = p->ip->fs;
	int error;

	while ((error = pass_gates(p, s, writes)) == 0 && p->writers > 0 &&
	    gate_blocks(fs, p->ip) && (error = gate_await(fs, p->ip)) == 0)
		continue; /* mmap_lease.11 */
	s->waits = false;
	return error;
}

int
mmap_lease_fill(struct mmap_lease *p, struct span *s, uint32_t task, void *buf,
    size_t len, uint64_t off, size_t *got)
{
	bool waits;
	int error;

	*s = span_of(p, off, len);
	s->waits = true;
	waits = !gfs_steady(p->ip) || spans_overlap_any(&p->gates, s, true) ||
	    (p->writers > 0 && !p->filled);
	TAILQ_INSERT_TAIL(&p->fills, s, entry);
	while ((error = lease_admit(p, s, false)) == 0 &&
	    (error = mmap_lease_lend(p, buf, len, off, got)) == 0 &&
	    lower_is_due(p)) {
		s->waits = waits = true; /* mmap_lease_lower.4 */
		if ((error = lower_await(p)) != 0)
			break;
	}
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
	lower_begin_resize(p);
	error = gfs_setattr(p->ip, st, mask);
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

static int
write_gated(struct mmap_lease *p, struct gfs_write *w)
{
	struct span gate;
	int error;

	for (;;) {
		gate = w->append ?
		    span_of(p, append_from(p, w->off), MMAP_LEASE_END) :
		    span_of(p, w->off, w->len);
		error = close_gate(p, &gate, true); /* mmap_lease.6 */
		if (error != 0 || !w->append ||
		    gate.off <= append_from(p, w->off))
			break;
		open_gate(p, &gate);
	}
	if (error == 0)
		error = gfs_write_as(p->ip, w);
	open_gate(p, &gate);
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
	int error = zeroes ? close_gate(p, &gate, true) : 0; /* mmap_lease.6 */

	lower_begin_resize(p);
	if (error == 0)
		error = gfs_fallocate(p->ip, mode, off, len);
	if (zeroes)
		open_gate(p, &gate);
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

void
mmap_lease_discard(struct ginode *ip)
{
	ip->kept = false;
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
	lent = inode_lock(ip, GLS_EX, GLF_TRY, &gh) == 0 && p->filled &&
	    !p->taken && !p->recalling;
	if (lent)
		glock_lend(ip->gl, GLS_EX);
	glock_release(&gh);
	gate_leave(ip->fs);
	return lent;
}

int
mmap_lease_open_writer(struct mmap_lease *p, bool cached)
{
	bool keeps;
	int error = 0;

	p->watch.writers++;
	if (p->writers == 0 && p->watch.background)
		error = size_refresh(p); /* size_watch.9 */
	keeps = cached && p->writers == 0 && error == 0 && lend_exclusively(p);
	if (p->writers == 0 && error == 0 && !keeps)
		error = drop_file(p, false); /* mmap_lease.2 */
	p->writers += error == 0;
	p->watch.writers -= error != 0;
	return error;
}

void
mmap_lease_close_writer(struct mmap_lease *p)
{
	/* The last close may free the inode. */
	size_watch_outlast(p->ip, size_watch_owed(p->ip));
	p->writers--;
	p->watch.writers--;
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
