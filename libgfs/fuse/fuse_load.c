/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A call is a FUSE request.  The histograms have finished calls only.  The
 * counters of time include unfinished calls, so a blocked mount does not look
 * idle.  A report needs neither a lock nor the disk.
 */

#include <linux/fuse.h>

#include "libclusterd/cl.h"
#include "libgfs/common/fs.h"
#include "libgfs/lm/lock_cluster.h"
#include "fuse_host.h"

_Static_assert(LOAD_FILES == LM_TURNS, "a report has all of state.moved");

void
fuse_load_begin(struct fuse_host *h, struct fuse_waiting *w, uint32_t opcode)
{
	/* No program waits for a FORGET, and SETLKW waits for a program. */
	w->counted = !h->alone && opcode != FUSE_FORGET &&
	    opcode != FUSE_BATCH_FORGET && opcode != FUSE_SETLKW;
	if (!w->counted)
		return;
	w->account.disk_us = w->account.lock_us = 0;
	w->account.remote = opcode == FUSE_SETLK || opcode == FUSE_GETLK;
	env_set_account(h->env, &w->account);
}

static void
record_latency(struct load_histogram *h, uint64_t us)
{
	unsigned i = 0;

	while (us > load_bounds[i].us)
		i++;
	h->calls[i]++;
	h->sum_us += us;
}

void
fuse_load_end(struct fuse_host *h, const struct fuse_waiting *w)
{
	struct fs_load *l = &h->load.report;

	if (!w->counted)
		return;
	env_set_account(h->env, NULL);
	l->total[LOAD_CALLS]++;
	record_latency(&l->histograms[PART_CALL], env_now(h->env) - w->since);
	record_latency(&l->histograms[PART_DISK], w->account.disk_us);
	record_latency(&l->histograms[PART_LOCK], w->account.lock_us);
}

static void
update_totals(struct fuse_host *h, struct fs_load *l)
{
	const struct meter *m = env_meter(h->env);
	struct fuse_waiting *w;

	for (unsigned i = 0; i < LOAD_PARTS; i++)
		l->total[i] = l->histograms[i].sum_us;
	l->unfinished = 0;
	TAILQ_FOREACH(w, &h->waits.all, entry) {
		if (!w->counted)
			continue;
		meter_charge(m, &w->account);
		l->total[PART_CALL] += m->clocks.now - w->since;
		l->total[PART_DISK] += w->account.disk_us;
		l->total[PART_LOCK] += w->account.lock_us;
		l->unfinished++;
	}
	if (h->load.reports == 0)
		h->load.began = m->clocks.now;
	l->total[LOAD_CLOCK_US] = m->clocks.now - h->load.began;
	l->total[LOAD_REQUESTS] = m->requests;
	l->total[LOAD_REQUEST_US] = m->request_us;
	l->total[LOAD_MOVES] = h->fs->state.moves;
}

void
fuse_load_report(struct fuse_host *h, const char *dir)
{
	struct cl *cl = lm_load_receiver(h->fs->lm);
	struct fs_load *l = &h->load.report;
	uint64_t *past = h->load.past[h->load.reports % LOAD_WINDOW];
	struct wbuf w;

	if (cl == NULL)
		return;
	update_totals(h, l);
	h->load.reports++;
	for (unsigned i = 0; i < LOAD_COUNTERS; i++) {
		l->recent[i] = l->total[i] - past[i];
		past[i] = l->total[i];
	}
	for (unsigned i = 0; i < LOAD_FILES; i++) {
		l->files[i] =
		    (struct load_file){ .inode = h->fs->state.moved[i].file,
			    .rate = h->fs->state.moved[i].rate };
		fuse_path_get(h, dir, &l->files[i]);
	}
	wbuf_init(&w, LOAD_BYTES_MAX);
	fs_load_put(&w, l);
	(void)cl_send(cl, M_MOUNT_LOAD, cl_new_id(cl), &w);
}
