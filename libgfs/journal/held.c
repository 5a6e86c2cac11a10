/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Holds the writes that a full or write-protected array refuses, and submits
 * them again each second.  The caller's batch stays pending, as on a slow disk,
 * so no glock moves and no later image of a block overtakes the write.
 *
 * held.1  Only ENOSPC and EREMOTEIO are retried.  The array itself has refused
 *         such a write, so no copy of it can land later.  The ENOSPC of a disk
 *         that is gone does not arrive here (H8 of env_host.c).
 * held.2  Each retry is a new request, which needs the permit and is recorded
 *         (D1, H4).  A withdrawal fails all held writes at once.
 * held.3  No flush is retried.  Without native FUA, a FUA write contains one.
 * held.4  Another error in the batch ends the wait: the caller must withdraw.
 * held.5  A write fails after the mount's disk_timeout, or ENDING_US after the
 *         request to stop.  The tools, and a mount that starts, hold nothing.
 * held.6  A mount that holds writes may be assumed dead, so mmp.7 is checked
 *         before each round of retries.
 */

#include <errno.h>

#include "mmp.h"

enum {
	RETRY_US = 1000000,
	ENDING_US = 15000000
};

struct held_write {
	struct iobatch attempt; /* first: on_attempt_done() gets its address */
	STAILQ_ENTRY(held_write) entry;
	struct gfs *fs;
	struct iobatch *batch;
	enum io_op op;
	uint64_t off, inode;
	void *buf;
	size_t len;
	uint64_t since; /* us: the first refusal, or 0 */
};

void
held_enable(struct gfs *fs, uint64_t limit_us)
{
	STAILQ_INIT(&fs->held.due);
	waitq_init(&fs->held.wq);
	fs->held.limit = limit_us;
	fs->held.enabled = true;
}

void
held_ending(struct gfs *fs)
{
	if (fs->held.deadline == 0)
		fs->held.deadline = env_now(fs->env) + ENDING_US;
}

const char *
held_reason(int error)
{
	if (error == ENOSPC)
		return "the array has no space";
	return error == EREMOTEIO ? "the array refuses writes" : NULL;
}

bool
held_allows_fua(const struct gfs *fs)
{
	return !fs->held.enabled || dev_has_fua(fs->dev);
}

/* held.2 */
static void
submit_attempt(struct held_write *w)
{
	w->attempt.error = 0;
	dev_submit(w->fs->dev, w->op, w->off, w->buf, w->len, &w->attempt);
}

/* One such fiber waits while writes are due.  Their callers keep fs alive. */
static void
retry_main(void *arg)
{
	struct held_writes due = STAILQ_HEAD_INITIALIZER(due);
	struct gfs *fs = arg;
	struct held_write *w;

	if (!fs->withdrawn)
		(void)env_wait(fs->env, &fs->held.wq,
		    env_now(fs->env) + RETRY_US);
	if (!fs->withdrawn)
		(void)mmp_check_journal(fs); /* held.6 */
	STAILQ_CONCAT(&due, &fs->held.due);
	while ((w = STAILQ_FIRST(&due)) != NULL) {
		STAILQ_REMOVE_HEAD(&due, entry);
		if (w->batch->error == 0)
			submit_attempt(w);
		else
			w->attempt.ended(&w->attempt); /* held.4 */
	}
}

/* held.1, held.4, held.5 */
static bool
may_wait(const struct held_write *w, uint64_t now)
{
	const struct held *h = &w->fs->held;

	if (held_reason(w->attempt.error) == NULL || w->batch->error != 0)
		return false;
	if (h->deadline != 0 && now >= h->deadline)
		return false;
	return h->limit == 0 || w->since == 0 || now - w->since < h->limit;
}

static void
hold_write(struct held_write *w, uint64_t now)
{
	struct held *h = &w->fs->held;

	STAILQ_INSERT_TAIL(&h->due, w, entry);
	h->error = w->attempt.error;
	if (w->since != 0)
		return;
	w->since = now;
	if (h->n == 0 || h->inode == 0)
		h->inode = w->inode;
	if (h->n++ > 0)
		return;
	h->since = now;
	gfs_log(w->fs, "writes wait, because %s: " ARRAY_REMEDY,
	    held_reason(h->error));
}

static void
on_attempt_done(struct iobatch *b)
{
	struct held_write *w = (struct held_write *)b;
	struct gfs *fs = w->fs;
	uint64_t now = env_now(fs->env);

	if (may_wait(w, now) &&
	    (!STAILQ_EMPTY(&fs->held.due) ||
		env_spawn(fs->env, retry_main, fs, "held writes") != NULL)) {
		hold_write(w, now);
		return;
	}
	if (w->since != 0 && --fs->held.n == 0 && b->error == 0)
		gfs_log(fs, "the array accepts writes again");
	env_io_done(fs->env, w->batch, b->error);
	free(w);
}

void
held_submit(struct gfs *fs, const struct glock *gl, enum io_op op,
    uint64_t blkno, void *buf, size_t n, struct iobatch *b)
{
	struct held_write *w = fs->held.enabled ? malloc(sizeof(*w)) : NULL;

	if (w == NULL) {
		dev_submit(fs->dev, op, blkno << fs->bshift, buf,
		    n << fs->bshift, b);
		return;
	}
	*w = (struct held_write){ .fs = fs,
		.batch = b,
		.op = op,
		.off = blkno << fs->bshift,
		.inode = gl != NULL && gl->type == GL_INODE ? gl->number : 0,
		.buf = buf,
		.len = n << fs->bshift };
	iobatch_init(&w->attempt);
	w->attempt.ended = on_attempt_done;
	b->pending++;
	submit_attempt(w);
}
