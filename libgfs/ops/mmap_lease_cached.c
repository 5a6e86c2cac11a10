/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Serves a write(2) through the page cache.  The kernel copies the bytes into
 * the pages before it sends the request, for one request at a time.  Full pages
 * are then valid and unlocked.  The tail, a partial last page, is either valid
 * and unlocked, or invalid and locked until the reply.
 *
 * mmap_lease_cached.1  The write passes the gates like a fill, and its pages
 *     need the glock in EX.  From its arrival on, fills of its range wait until
 *     it has written, unless they stall a drop.
 * mmap_lease_cached.2  A drop may neither wait for a locked tail, nor skip a
 *     valid one.  A tail from valid_end on is invalid, and drops skip it.  The
 *     write's other pages are dropped last.  If that stalls, the write is let
 *     through, as in mmap_lease.4.  The rest of the file is gone by then, which
 *     lowers valid_end for the next write, so the repetitions end.  For that, a
 *     smaller gate grows to the whole file.
 * mmap_lease_cached.3  The kernel may drop a page after the copy, unseen.  A
 *     fill then fetches the old bytes, and a store would write them back later.
 *     So if a page was filled since the last write, the range is dropped before
 *     the write.  Only a write within one page is exempt, if its own task has
 *     sent all those fills.
 * mmap_lease_cached.4  The pages must not keep bytes that are not written
 *     there: after a failure, and if an append finds another end.
 */

#include <errno.h>

#include "mmap_lease_int.h"

enum {
	TAIL_US = 50000
};

/* mmap_lease_cached.3: pages share the bits, so a hit may be false. */
static bool
visit_marks(struct mmap_lease *p, const struct span *s, bool set)
{
	uint64_t *marks = p->cached.marks, any = 0, bit, *word;

	for (uint64_t i = s->off / p->kernel->page;
	     i < s->end / p->kernel->page; i++) {
		word = &marks[i / 64 % NITEMS(p->cached.marks)];
		bit = UINT64_C(1) << i % 64;
		any |= *word & bit;
		if (set)
			*word |= bit;
	}
	return any != 0;
}

void
cached_note_fill(struct mmap_lease *p, const struct span *s, uint32_t task)
{
	struct cached *c = &p->cached;

	if (p->writers == 0)
		return;
	(void)visit_marks(p, s, true);
	c->filler = c->fills++ == 0 || c->filler == task ? task : 0;
}

static bool
may_have_old_bytes(struct mmap_lease *p, const struct span *s, uint32_t task)
{
	if (task != 0 && task == p->cached.filler &&
	    s->end - s->off == p->kernel->page)
		return false;
	return visit_marks(p, s, false);
}

/*
 * Any page may be locked, by this write or by a fill that is still on its way.
 * The kernel stops at such a page, so the others then go one by one.
 */
static int
drop_unlocked_pages(struct mmap_lease *p, const struct span *s)
{
	struct span gap = lease_next_gap(p, s, s->off);
	bool singly = false;
	int error;

	while (gap.off < s->end) {
		if (singly)
			gap.end = gap.off + p->kernel->page;
		error =
		    p->kernel->drop_unlocked(p->arg, p->id, gap.off, gap.end);
		if (error != 0 && error != EAGAIN)
			return error;
		if (error == EAGAIN && gap.end - gap.off > p->kernel->page) {
			singly = true;
			gap.end = gap.off;
		}
		gap = lease_next_gap(p, s, gap.end);
	}
	return 0;
}

/* A page may also be locked for its writeback, which must come first. */
static int
drop_range(struct mmap_lease *p, const struct span *s)
{
	uint64_t seen;
	int error;

	do {
		seen = p->written;
		error = drop_unlocked_pages(p, s);
		lease_await_copies(p);
	} while (error == 0 && p->written != seen);
	return error;
}

static int
admit_write(struct mmap_lease *p, struct span *s, bool has_tail)
{
	uint64_t deadline = has_tail ? env_now(p->env) + TAIL_US : UINT64_MAX;
	int error;

	while ((error = lease_admit(p, s, true)) == 0 && p->lower.holding &&
	    env_now(p->env) < deadline) { /* mmap_lease_lower.2 */
		if (env_stopped())
			return EINTR;
		env_wait(p->env, &p->wq, deadline);
	}
	return error;
}

/* full: the range without the tail. */
static int
write_behind_gate(struct mmap_lease *p, struct mmap_lease_write *pw,
    struct span *gate, const struct span *full)
{
	struct gfs_write *w = &pw->w;
	const struct span copied = *gate;
	struct span end;
	size_t got;
	int error = mmap_lease_lend(p, NULL, 0, 0, &got);
	bool moved = w->append && w->off != p->ip->size;

	if (error != 0)
		return error;
	lease_hold_written(p, full);
	end = span_of(p, p->ip->size, w->len);
	if (moved) {
		gate->off = MIN(gate->off, end.off);
		gate->end = MAX(gate->end, end.end);
	}
	while (spans_overlap_any(&p->fills, gate, false)) {
		if (env_stopped())
			return EINTR;
		env_wait(p->env, &p->wq, UINT64_MAX);
	}
	if (moved || may_have_old_bytes(p, &copied, pw->task))
		error = drop_range(p, &copied);
	if (moved && error == 0) /* mmap_lease_cached.4 */
		error = drop_range(p, &end);
	return error != 0 ? error : gfs_write_as(p->ip, w);
}

int
cached_write(struct mmap_lease *p, struct mmap_lease_write *pw)
{
	const struct gfs_write *w = &pw->w;
	const struct span copied = span_of(p, w->off, w->len);
	struct span gate = copied, full = copied;
	struct cached *c = &p->cached;
	bool has_tail = w->off + w->len < copied.end ||
	    w->off > copied.end - p->kernel->page;
	int error;

	if (has_tail) {
		full.end -= p->kernel->page;
		c->tail = (struct span){ .off = full.end, .end = copied.end };
	}
	lease_note_valid(p, &full);
	c->range = copied;
	c->tail.waits = c->arrived = true;
	TAILQ_INSERT_TAIL(&p->fills, &c->tail, entry);
	env_wake_all(p->env, &p->wq); /* mmap_lease.5 */
	error = admit_write(p, &gate, has_tail);
	if (error == 0) {
		c->running = true;
		TAILQ_INSERT_TAIL(&p->gates, &gate, entry);
		error = write_behind_gate(p, pw, &gate, &full);
	}
	if (w->put < w->len) /* mmap_lease_cached.4 */
		(void)drop_range(p, &copied);
	if (c->running)
		TAILQ_REMOVE(&p->gates, &gate, entry);
	TAILQ_REMOVE(&p->fills, &c->tail, entry);
	*c = (struct cached){ 0 };
	env_wake_all(p->env, &p->wq);
	return error;
}
