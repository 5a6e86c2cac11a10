/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Drops a file's pages from the kernel's cache, before a write or when another
 * node wants the glock.  mmap_lease.c has the invariants.
 */

#include <errno.h>

#include "libgfs/inode/inode.h"
#include "mmap_lease_int.h"

enum {
	READER_POLL_US = 1000,
	GRACE_US = 1000, /* mmap_lease.4: first stall timeout */
	GRACE_MAX_US = 4000000,
	DEADLOCK_US = 1000000,
	RECALL_ROUNDS = 8 /* mmap_lease_lower.8 */
};

bool
lease_is_stalled(const struct mmap_lease *p, uint64_t *seen)
{
	bool still = p->writing == 0 && p->written == *seen;

	*seen = p->written;
	return still;
}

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
		if (lease_is_stalled(p, &seen) &&
		    p->kernel->call_waits(p->arg) &&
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
	uint64_t fills = r->fills;
	enum task_state state = lease_poll_task(p, &r->watch);

	if (state != TASK_ASLEEP && state != TASK_BUSY)
		return state == TASK_RUNNABLE;
	p->kernel->settle(p->arg);
	return r->fills != fills ||
	    (p->refill.off < p->refill.end &&
		spans_overlap_any(&p->fills, &p->refill, false));
}

void
mmap_lease_task_returned(struct mmap_lease *p, uint32_t task)
{
	if (p != NULL && p->reader.watch.task == task)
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

int
lease_close_gate(struct mmap_lease *p, struct span *gate, bool locked)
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

void
lease_open_gate(struct mmap_lease *p, struct span *gate)
{
	TAILQ_REMOVE(&p->gates, gate, entry);
	env_wake_all(p->env, &p->wq);
}

/* Does not yield between dropping the pages and returning. */
static int
drop_pages(struct mmap_lease *p, bool locked)
{
	struct span gate = span_of(p, 0, MMAP_LEASE_END);
	int error = lease_close_gate(p, &gate, locked);

	if (error == 0)
		p->filled = p->lost = false;
	lease_open_gate(p, &gate);
	return error;
}

int
lease_drop_file(struct mmap_lease *p, bool locked)
{
	int error = drop_pages(p, locked);

	if (error == 0)
		gfs_unlend(p->ip);
	return error;
}

int
mmap_lease_collect(struct mmap_lease *p, bool locked)
{
	return p->writers > 0 ? lease_drop_file(p, locked) : 0;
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
