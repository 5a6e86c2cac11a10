/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The list of a mount's faults.  An entry expires unless it is reported again
 * within the timeout of its kind.  Each kind has its own limit, so that many
 * damaged files cannot hide a blocked request.
 */

#include <stdarg.h>
#include <stdio.h>

#include "ipc/proto.h"
#include "ipc/reason.h"
#include "libgfs/journal/jindex.h"
#include "glock_work.h"

#define SECOND_US    UINT64_C(1000000)
#define STUCK_US     (10 * SECOND_US)
#define ABANDONED_US (60 * SECOND_US)
#define DISK_US	     (600 * SECOND_US)

static const struct {
	const char *fact, *remedy; /* for the log */
	uint64_t timeout;	   /* us; 0: until the next gfs_tell() */
	unsigned limit;
} kinds[] = {
	[LM_WAITS] = { "a system call is blocked",
	    "see clustershell -c health on every node", 0, 1 },
	[LM_RECOVERY] = { "recovery is blocked",
	    "see clustershell -c events on every node", 0, 1 },
	[LM_LOST] = { "writes to a mapping were lost",
	    "remove the cause, then write the file again", 3600 * SECOND_US,
	    (LM_FAULTS - 2) / 2 },
	[LM_DAMAGED] = { "damaged",
	    "unmount the volume on all nodes and run fsck.gfs", UINT64_MAX,
	    (LM_FAULTS - 2) / 2 },
	[LM_FROZEN] = { NULL, NULL, 0, 1 }, /* not logged: it was asked for */
	[LM_UNREADABLE] = { "the disk has failed a read", DISK_REMEDY, DISK_US,
	    4 },
	[LM_REFUSED] = { "the disk has refused a write", ARRAY_REMEDY, DISK_US,
	    4 },
	[LM_HELD] = { NULL, NULL, 0, 1 }, /* held.c logs it */
	[LM_UNQUEUED] = { "the disk does not wait for a lost path",
	    "see FS_NO_QUEUE in clusterd-health(7)", 0, 1 },
	[LM_INEXACT] = { "programs may get zeroes, or old sizes and modes",
	    "see clustershell -c health", 0, 1 },
};

static void
log_new(struct gfs *fs, const struct lm_fault *t)
{
	char file[32] = "";

	if (kinds[t->kind].fact == NULL)
		return;
	if (t->inode != 0)
		snprintf(file, sizeof(file),
		    "inode %llu: ", (unsigned long long)t->inode);
	gfs_log(fs, "%s%s: %s; %s", file, kinds[t->kind].fact, t->cause,
	    kinds[t->kind].remedy);
}

static void
add_fault(struct gfs *fs, const struct lm_fault *t)
{
	struct troubles *ts = &fs->state.troubles;
	uint64_t now = env_now(fs->env);
	unsigned same_kind = 0;

	for (unsigned i = 0; i < ts->n; i++) {
		if (ts->list[i].kind != t->kind)
			continue;
		same_kind++;
		if (ts->list[i].inode != t->inode && kinds[t->kind].limit > 1)
			continue;
		if (kinds[t->kind].timeout == 0)
			ts->list[i] = *t;
		else
			ts->list[i].count += t->count;
		ts->last[i] = now;
		return;
	}
	/* The first fault of each kind always has room. */
	if (same_kind == 0 ||
	    (same_kind < kinds[t->kind].limit &&
		ts->n + NITEMS(kinds) <= LM_FAULTS)) {
		ts->last[ts->n] = now;
		ts->list[ts->n++] = *t;
	} else if (now >= ts->unlogged)
		ts->unlogged = now + SECOND_US;
	else
		return;
	log_new(fs, t);
}

bool
fault_is_new(struct gfs *fs, enum lm_fault_kind kind, uint64_t inode)
{
	const struct troubles *ts = &fs->state.troubles;

	for (unsigned i = 0; i < ts->n; i++)
		if (ts->list[i].kind == kind && ts->list[i].inode == inode)
			return false;
	return env_now(fs->env) >= ts->unlogged;
}

void
fault_report(struct gfs *fs, enum lm_fault_kind kind, uint64_t inode,
    const char *fmt, ...)
{
	struct lm_fault t = { .kind = kind,
		.inode = inode,
		.since = env_now(fs->env),
		.count = kind == LM_UNREADABLE || kind == LM_REFUSED };
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(t.cause, sizeof(t.cause), fmt, ap);
	va_end(ap);
	add_fault(fs, &t);
}

void
gfs_stores_lost(struct ginode *ip, int error)
{
	fault_report(ip->fs, LM_LOST, ip->addr, "write-back failed: %s",
	    ip->fs->ending.stranded ?
		"the mount is stopping, and the cluster grants no locks" :
		strerror(error));
}

/* The glock in whose queue the fiber waits, or NULL. */
static const struct glock *
find_awaited_glock(struct gfs *fs, const struct fiber *fiber)
{
	const struct gholder *gh;
	struct glock *gl;

	RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
		TAILQ_FOREACH(gh, &gl->waiters, entry)
			if (TAILQ_FIRST(&gh->wq.fibers) == fiber)
				return gl;
	return NULL;
}

static const char *
cause_of(const struct gfs *fs, const struct glock *gl, uint64_t disk_us)
{
	if (disk_us >= STUCK_US / 2)
		return "the disk does not answer";
	if (fs->held.n > 0)
		return held_reason(fs->held.error);
	if (gfs_inquorate(fs))
		return "this node has no quorum";
	if (fs->recovering)
		return WAIT_PEER_RECOVERY;
	if (gfs_absent(fs))
		return "a node is lost, and keeps its locks until it is fenced";
	if (gl == NULL)
		return "it waits for the disk, the kernel or another call on "
		       "this node";
	if (!gl->busy)
		return "the lock that it needs is busy on this node";
	if (gl->type == GL_RGRP)
		return WAIT_PEER_LOCK " the lock of a resource group";
	return WAIT_PEER_LOCK " a lock that it needs";
}

void
gfs_call_waits(struct gfs *fs, const struct fiber *fiber, uint64_t inode,
    uint32_t pid, uint64_t waits_us, uint64_t disk_us)
{
	struct lm_fault t = { .kind = LM_WAITS,
		.inode = inode,
		.since = env_now(fs->env) - waits_us };
	const struct glock *gl;
	char process[32] = "";

	if (waits_us < STUCK_US || gfs_frozen(fs))
		return;
	gl = find_awaited_glock(fs, fiber);
	/* A lookup is addressed to the directory, but may wait for the file. */
	if (gl != NULL && gl->type == GL_INODE && !mount_has(fs, gl->number))
		t.inode = gl->number;
	if (pid != 0)
		snprintf(process, sizeof(process), FAULT_PID_MARK "%u)",
		    (unsigned)pid);
	snprintf(t.cause, sizeof(t.cause), "%s%s", cause_of(fs, gl, disk_us),
	    process);
	add_fault(fs, &t);
}

/* A check that is killed at its timeout never gets old enough for a report. */
static void
check_abandoned(struct gfs *fs, uint64_t now)
{
	const struct troubles *ts = &fs->state.troubles;
	const struct glock *gl = ts->abandoned;
	struct lm_fault t = { .kind = LM_WAITS, .since = ts->abandoned_first };

	if (gl == NULL || now - t.since < STUCK_US ||
	    now - ts->abandoned_last > ABANDONED_US || gfs_frozen(fs) ||
	    fs->withdrawn)
		return;
	/* The report of a living call also names its process. */
	for (unsigned i = 0; i < ts->n; i++)
		if (ts->list[i].kind == LM_WAITS && ts->last[i] > ts->collected)
			return;
	if (gl->type == GL_INODE && !mount_has(fs, gl->number))
		t.inode = gl->number;
	strlcpy(t.cause, cause_of(fs, gl, 0), sizeof(t.cause));
	add_fault(fs, &t);
}

/* Recovery cannot start without quorum, which clusterd reports itself. */
static void
check_recovery(struct gfs *fs, uint64_t now)
{
	struct lm_fault t = { .kind = LM_RECOVERY,
		.since = fs->state.troubles.recovers,
		.cause = "a node that left is not fenced yet, or no mount has "
			 "replayed its journal" };

	if (!fs->recovering || gfs_inquorate(fs))
		fs->state.troubles.recovers = 0;
	else if (t.since == 0)
		fs->state.troubles.recovers = now;
	else if (now - t.since >= STUCK_US)
		add_fault(fs, &t);
}

static void
check_frozen(struct gfs *fs, uint64_t now)
{
	const struct gate *g = &fs->gate;
	struct lm_fault t = { .kind = LM_FROZEN, .since = g->since };

	if (!gfs_frozen(fs))
		return;
	snprintf(t.cause, sizeof(t.cause),
	    "by gfs freeze on %s, for %llu s more at most", g->asker,
	    (unsigned long long)((g->until - MIN(now, g->until)) / SECOND_US) +
		1);
	add_fault(fs, &t);
}

void
fault_update_frozen(struct gfs *fs)
{
	struct troubles *ts = &fs->state.troubles;

	for (unsigned i = 0; i < ts->n; i++)
		if (ts->list[i].kind == LM_FROZEN) {
			ts->list[i] = ts->list[--ts->n];
			ts->last[i] = ts->last[ts->n];
		}
	check_frozen(fs, env_now(fs->env));
	fs->state.sent.ntroubles = ts->n;
	stats_grown(fs);
}

static void
check_held(struct gfs *fs)
{
	const struct held *h = &fs->held;
	struct lm_fault t = { .kind = LM_HELD,
		.inode = h->inode,
		.since = h->since,
		.count = h->n };

	if (h->n == 0)
		return;
	strlcpy(t.cause, held_reason(h->error), sizeof(t.cause));
	add_fault(fs, &t);
}

static bool
is_current(const struct troubles *ts, unsigned i, uint64_t now)
{
	uint64_t timeout = kinds[ts->list[i].kind].timeout;

	return timeout == 0 ? ts->last[i] > ts->collected :
			      now - ts->last[i] < timeout;
}

void
fault_collect(struct gfs *fs, struct lm_state *s)
{
	struct troubles *ts = &fs->state.troubles;
	uint64_t now = env_now(fs->env);
	unsigned n = 0;

	check_abandoned(fs, now);
	check_recovery(fs, now);
	check_frozen(fs, now);
	check_held(fs);
	for (unsigned i = 0; i < ts->n; i++)
		if (is_current(ts, i, now)) {
			ts->last[n] = ts->last[i];
			ts->list[n++] = ts->list[i];
		}
	ts->collected = env_now(fs->env);
	s->ntroubles = ts->n = n;
	s->troubles = ts->list;
}
