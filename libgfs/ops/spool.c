/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A mail server syncs a new file, renames it into a directory, opens that
 * directory and syncs it.  The kernel locks the directory during the fsync, so
 * each task would need a commit of its own.  The open holds no such lock, so
 * the tasks share a commit there.  That needs the mount option spool, because
 * spool.2 is weaker than F7 of file.c.
 *
 * spool.1  A directory is the spool once two tasks are between such an open and
 *     its fsync at one time.  That ends after CREDIT syncs of a single task, or
 *     when a task does not sync after its open.
 * spool.2  The fsync skips its commit only if the task's open has committed
 *     everything, and the task has changed nothing since.  So it omits only
 *     what other tasks have changed after the open began, and the time from the
 *     open's reply to the fsync is at most PATIENCE_MAX_US.
 * spool.3  It never omits a change of the directory.  The fsync takes the
 *     glock, so another node commits first.  The glock must have no block
 *     awaiting a commit, and no grant since the open (F8 of file.c).
 * spool.4  A rename between an open's commit and its fsync costs a commit under
 *     the kernel's lock.  Hence the first fsync of a new file, which precedes
 *     the rename, waits for those tasks, for three commits at most.
 */

#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "spool.h"

enum {
	CREDIT = 16,
	PATIENCE_MIN_US = 10000, /* a task needs a processor to go on */
	PATIENCE_MAX_US = 300000
};

static struct spool_task *
find_slot(struct spool *s, pid_t task)
{
	return &s->tasks[(uint32_t)task % NITEMS(s->tasks)];
}

/* Removes the task's entry.  Returns it if it concerns dir, or an empty one. */
static struct spool_task
take_task(struct spool *s, pid_t task, const struct ginode *dir)
{
	struct spool_task *slot = find_slot(s, task), t = *slot;

	if (t.task != task)
		return (struct spool_task){ 0 };
	*slot = (struct spool_task){ 0 };
	if (t.step == SPOOL_EARLY)
		env_wake_all(env_self(), s->wq);
	return dir != NULL && t.dir == dir->addr ? t : (struct spool_task){ 0 };
}

/* Is a task at this step or a later one in dir, and not overdue? */
static bool
has_task(const struct spool *s, enum spool_step step, uint64_t dir)
{
	uint64_t now = env_now(env_self());

	for (size_t i = 0; i < NITEMS(s->tasks); i++)
		if (s->tasks[i].step >= step && s->tasks[i].dir == dir &&
		    s->tasks[i].until > now)
			return true;
	return false;
}

void
spool_note_rename(struct spool *s, pid_t task, const struct ginode *dir)
{
	/* All threads outside our PID namespace are task 0. */
	if (task != 0)
		*find_slot(s, task) =
		    (struct spool_task){ task, SPOOL_MOVED, dir->addr, 0, 0 };
}

void
spool_forget_task(struct spool *s, pid_t task)
{
	const struct spool_task *t = find_slot(s, task);

	if (t->task == task && t->step == SPOOL_EARLY)
		s->credit = 0; /* spool.1 */
	(void)take_task(s, task, NULL);
}

void
spool_open_dir(struct spool *s, pid_t task, struct ginode *dir)
{
	struct spool_task *t = find_slot(s, task);
	struct env *env = dir->fs->env;
	uint64_t began = env_now(env);

	if (t->task != task || t->step != SPOOL_MOVED || t->dir != dir->addr) {
		spool_forget_task(s, task);
		return;
	}
	t->step = SPOOL_OPENED;
	t->until = began + PATIENCE_MAX_US;
	if (s->credit == 0 || s->dir != dir->addr)
		return;
	t->step = SPOOL_EARLY;
	t->grant = dir->gl->grant_gen;
	/* The task's fsync tries again, and reports the error. */
	if (gfs_fsync(dir, false) != 0)
		spool_forget_task(s, task);
	s->patience_us = MIN(3 * (env_now(env) - began) + PATIENCE_MIN_US,
	    (uint64_t)PATIENCE_MAX_US);
	if (t->task == task)
		t->until = env_now(env) + s->patience_us;
}

/* spool.3 */
static bool
is_committed(struct ginode *dir, uint64_t grant)
{
	struct gholder gh;
	bool committed;

	if (inode_lock(dir, GLS_SH, 0, &gh) != 0)
		return false;
	committed = !dir->fs->withdrawn && dir->gl->nlog == 0 &&
	    dir->gl->grant_gen == grant;
	glock_release(&gh);
	return committed;
}

static int
sync_dir(struct spool *s, pid_t task, struct ginode *dir, bool datasync)
{
	struct spool_task t = take_task(s, task, dir);

	if (t.step >= SPOOL_OPENED && has_task(s, SPOOL_OPENED, t.dir)) {
		s->dir = t.dir;
		s->credit = CREDIT;
	} else if (t.step == SPOOL_EARLY && s->credit > 0)
		s->credit--;
	if (t.step == SPOOL_EARLY && env_now(dir->fs->env) < t.until &&
	    is_committed(dir, t.grant))
		return 0; /* spool.2 */
	return gfs_fsync(dir, datasync);
}

int
spool_fsync(struct spool *s, pid_t task, struct ginode *ip, bool datasync)
{
	struct env *env = ip->fs->env;
	bool is_new = ip->gl->unshared && ip->gl->flushed_gen == 0;
	uint64_t deadline;
	int error;

	if (inode_is(ip, S_IFDIR))
		return sync_dir(s, task, ip, datasync);
	error = gfs_fsync(ip, datasync);
	deadline = env_now(env) + s->patience_us;
	/* spool.4 */
	while (is_new && s->credit > 0 && has_task(s, SPOOL_EARLY, s->dir) &&
	    env_now(env) < deadline)
		(void)env_wait(env, s->wq, deadline);
	return error;
}
