/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Discards free blocks, for thin provisioning and flash: all of them for
 * fstrim(8), or the recently freed ones with the mount option discard.
 *
 * trim.1  A block is discarded only while it is free and the transaction that
 *         freed it is on the disk, so no crash can restore its owner.
 * trim.2  The discard holds the rgrp's glock in EX, with no other local holder.
 *         So it completes before any node can reallocate the block.
 * trim.3  Discards are advisory: a refusal only turns the option off.  They are
 *         dropped if an rgrp's glock must go while the volume is frozen.
 * trim.4  A discard with any other error may still reach the disk (writes.1).
 *         The mount withdraws at once, and so keeps the glock until its fence.
 */

#include <errno.h>

#include "ipc/writes.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/log.h"
#include "trim.h"

enum {
	BATCH = 64,	   /* requests in flight together */
	PAUSE_US = 100000, /* retry delay for a busy rgrp */
	DRAINS = 20,	   /* each takes up to half a second */
	LOG_BLOCKS = 1
};

struct trimmer {
	bool pending_work; /* blocks were freed */
	bool stop, running;
	struct fiber *fiber;
	struct waitq wq, idle;
};

/* The part of one bitmap to discard, relative to the bitmap's start. */
struct range {
	const uint8_t *bits; /* NULL: where the allocator searches */
	unsigned state;
	uint32_t from, to, min;
};

/* trim.4.  The other discards of the batch may take minutes to fail. */
static int
await_discards(struct gfs *fs, struct iobatch *b)
{
	while (b->pending > 0 && write_is_over(b->error))
		(void)env_wait(fs->env, &b->done, UINT64_MAX);
	if (!write_is_over(b->error))
		gfs_withdraw_for(fs, HOLD_END_DISK,
		    "a discard failed (%s), and may still reach the disk; "
		    "check the paths to the disk",
		    strerror(b->error));
	if (env_io_wait(fs->env, b) == EBADE)
		gfs_disk_failed(fs, "discard", EBADE);
	return b->error;
}

static int
discard_runs(struct rgrp *rg, const struct rgrp_bits *bi, struct range r,
    uint64_t *done)
{
	struct gfs *fs = rg->fs;
	uint64_t first = rg->ri.data0 + bi->start;
	struct iobatch b;
	unsigned sent;
	uint32_t i = r.from, n;
	int error = 0;

	while (error == 0 && i < r.to) {
		/* A commit during the last batch may have freed the clone. */
		const uint8_t *bits =
		    r.bits != NULL ? r.bits : rgrp_search_bits(bi);

		iobatch_init(&b);
		for (sent = 0; sent < BATCH && i < r.to; i += n) {
			n = UINT32_MAX;
			i = rgrp_find_run(rg, bi, bits, r.state, i, r.to, &n);
			if (i == BM_NONE)
				break;
			if (n < r.min)
				continue;
			dev_submit(fs->dev, IO_DISCARD,
			    (first + i) << fs->bshift, NULL,
			    (size_t)n << fs->bshift, &b);
			*done += n;
			sent++;
		}
		error = await_discards(fs, &b);
	}
	return error;
}

void
trim_note(struct rgrp *rg, struct rgrp_bits *bi, uint32_t byte, uint8_t freed)
{
	struct gfs *fs = rg->fs;

	if (freed == 0 || !fs->opts.discard || fs->trimmer == NULL)
		return;
	/* If out of memory, leave the block to fstrim(8). */
	if (bi->freed == NULL)
		bi->freed = calloc(1, (bi->nblocks + 3) / 4);
	if (bi->freed == NULL)
		return;
	bi->freed[byte] |= freed;
	fs->trimmer->pending_work = true;
	env_wake_all(fs->env, &fs->trimmer->wq);
}

/* trim.2: the caller excludes all other holders. */
static void
discard_freed(struct rgrp *rg)
{
	struct gfs *fs = rg->fs;
	bool entered = gate_try(fs);
	struct rgrp_bits *bi;
	uint64_t done = 0;
	int error = 0;

	for (bi = rg->bits; bi < rg->bits + rg->nbits; bi++) {
		if (bi->freed == NULL)
			continue;
		if (fs->opts.discard && entered && !fs->withdrawn)
			error = discard_runs(rg, bi,
			    (struct range){ bi->freed, GFS2_BLKST_USED, 0,
				bi->nblocks, 1 },
			    &done);
		free(bi->freed);
		bi->freed = NULL;
		if (error != 0 && fs->opts.discard && !fs->withdrawn) {
			fs->opts.discard = false; /* trim.3 */
			gfs_log(fs,
			    "a discard failed (%s): the option discard is "
			    "turned off",
			    strerror(error));
		}
	}
	rgrp_cache_settle(rg);
	if (entered)
		gate_leave(fs);
}

void
trim_leave(struct glock *gl)
{
	struct rgrp *rg = gl->object;

	if (rg != NULL && rgrp_has_discards(rg))
		discard_freed(rg);
}

/* False if a busy rgrp was skipped. */
static bool
discard_pending(struct gfs *fs)
{
	struct gholder gh;
	struct rgrp *rg;
	bool all = true;
	unsigned i;

	for (i = 0; i < fs->rgrps->n && !fs->trimmer->stop; i++) {
		rg = fs->rgrps->byindex[i];
		if (!rgrp_has_discards(rg) || gate_await(fs, NULL) != 0)
			continue;
		if (rgrp_lock(rg, GLS_EX, GLF_TRY, &gh) != 0) {
			all = false;
			continue;
		}
		discard_freed(rg);
		glock_release(&gh);
	}
	return all;
}

static void
trim_main(void *arg)
{
	struct gfs *fs = arg;
	struct trimmer *t = fs->trimmer;

	while (!t->stop) {
		if (!t->pending_work) {
			env_wait(fs->env, &t->wq, UINT64_MAX);
			continue;
		}
		t->pending_work = false;
		if (!discard_pending(fs)) {
			t->pending_work = true;
			(void)env_wait(fs->env, &t->wq,
			    env_now(fs->env) + PAUSE_US);
		}
	}
	t->running = false;
	env_wake_all(fs->env, &t->idle);
}

int
trim_start(struct gfs *fs)
{
	struct trimmer *t;

	if (!fs->opts.discard)
		return 0;
	t = calloc(1, sizeof(*t));
	if (t == NULL)
		return ENOMEM;
	waitq_init(&t->wq);
	waitq_init(&t->idle);
	t->running = true;
	fs->trimmer = t;
	t->fiber = env_spawn(fs->env, trim_main, fs, "discard");
	if (t->fiber != NULL)
		return 0;
	fs->trimmer = NULL;
	free(t);
	return ENOMEM;
}

/* Allocation has stopped, and no glock is released before this returns. */
void
trim_stop(struct gfs *fs)
{
	struct trimmer *t = fs->trimmer;
	unsigned i;

	if (t == NULL)
		return;
	t->stop = true;
	env_stop(fs->env, t->fiber);
	while (t->running) {
		env_wake_all(fs->env, &t->wq);
		env_wait(fs->env, &t->idle, UINT64_MAX);
	}
	for (i = 0; i < fs->rgrps->n; i++)
		if (fs->rgrps->byindex[i]->gl->state == GLS_EX)
			discard_freed(fs->rgrps->byindex[i]);
	fs->trimmer = NULL;
	free(t);
}

static bool
needs_trim(const struct rgrp *rg)
{
	return rg->hdr.free > 0 && (rg->hdr.flags & GFS2_RGF_TRIMMED) == 0;
}

/* Discards the free blocks of this rgrp between from and to. */
static int
trim_rgrp(struct rgrp *rg, uint64_t from, uint64_t to, uint32_t min,
    uint64_t *done)
{
	struct gfs *fs = rg->fs;
	struct rgrp_bits *bi;
	struct gholder gh;
	struct range r = { .state = GFS2_BLKST_FREE, .min = min };
	uint64_t start;
	bool hidden;
	int error;

	error = rgrp_lock(rg, GLS_EX, rgrp_visit(rg), &gh);
	if (error != 0)
		return error;
	if (!needs_trim(rg)) {
		glock_release(&gh);
		return 0;
	}
	/* A commit may release such blocks after the scan has passed them. */
	hidden = rg->pending + rg->naside > 0;
	for (bi = rg->bits; error == 0 && bi < rg->bits + rg->nbits; bi++) {
		start = rg->ri.data0 + bi->start;
		r.from = (uint32_t)(MIN(MAX(from, start), start + bi->nblocks) -
		    start);
		r.to = (uint32_t)(MIN(MAX(to, start), start + bi->nblocks) -
		    start);
		error = discard_runs(rg, bi, r, done);
	}
	/* The whole rgrp was discarded: skip it until a block is freed. */
	if (error == 0 && min <= 1 && from <= rg->ri.data0 &&
	    to >= rg->ri.data0 + rg->ri.data && !hidden) {
		error = trans_begin(fs, LOG_BLOCKS, 0);
		if (error == 0) {
			rgrp_set_trimmed(rg);
			error = trans_close(fs, 0);
		}
	}
	glock_release(&gh);
	return error;
}

/* Rejects the same ranges as the kernel's gfs2.  Units are blocks. */
static bool
range_valid(const struct rgrps *rs, uint64_t start, uint64_t len, uint64_t min)
{
	const struct rindex *last = &rs->byindex[rs->n - 1]->ri;
	uint32_t largest = 0;

	for (unsigned i = 0; i < rs->n; i++)
		largest = MAX(largest, rs->byindex[i]->ri.data);
	return len > 0 && min <= largest && start <= last->data0 + last->data;
}

int
gfs_trim(struct gfs *fs, uint64_t start, uint64_t len, uint64_t minlen,
    uint64_t *trimmed)
{
	uint64_t end = len > UINT64_MAX - start ? UINT64_MAX : start + len;
	uint64_t from, blocks = 0;
	struct rgrp *rg;
	uint32_t min;
	struct rgrp_walk w = { 0 };
	unsigned i, last = 0;
	int error;

	*trimmed = 0;
	error = fs_writable(fs);
	if (error == 0)
		error = rgrp_fresh(fs);
	if (error != 0)
		return error;
	if (!range_valid(fs->rgrps, start >> fs->bshift, len >> fs->bshift,
		minlen >> fs->bshift))
		return EINVAL;
	from = (start + fs->bsize - 1) >> fs->bshift;
	min = (uint32_t)((minlen + fs->bsize - 1) >> fs->bshift);
	end >>= fs->bshift;
	/* trim.1: free the recently removed files, and commit that. */
	for (i = 0; i < DRAINS && unlinked_drain(fs); i++)
		continue;
	error = log_flush(fs, LHF_NORMAL);
	while (last < fs->rgrps->n && end > fs->rgrps->byindex[last]->ri.data0)
		last++;
	for (; error == 0 && w.rgrp < last; w.rgrp++) {
		(void)env_pace(fs->env);
		rg = fs->rgrps->byindex[w.rgrp];
		if (env_stopped())
			error = EINTR;
		else if (from < rg->ri.data0 + rg->ri.data &&
		    (!rgrp_peek(fs, &w, last) || needs_trim(rg)) &&
		    (error = gate_enter(fs, NULL)) == 0) {
			error = trim_rgrp(rg, from, end, min, &blocks);
			gate_leave(fs);
		}
	}
	*trimmed = blocks << fs->bshift;
	return error;
}
