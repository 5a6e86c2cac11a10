/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Sets access times.  With relatime, this node's read waits neither for another
 * node nor for a write to the disk.  But the update keeps the glock in EX until
 * its commit, so a silent disk here blocks the readers on other nodes.
 *
 * atime.1  A shared volume asks for the glock only for a time that is a day
 *     old, and takes it from no other node.
 * atime.2  A fiber awaits the answer, and readers keep the glock meanwhile (S9
 *     of glock_state.c).  A read lets that fiber finish first, so that stat(2)
 *     shows the new time, but only until the mount's oldest request is
 *     PROMPT_US old.  So a silent node delays a reader once, by that much.
 * atime.3  The fiber takes the glock only if it is free at the answer, so it
 *     overwrites no time that a program has set after the read.
 * atime.4  No time is due while the array refuses writes, since the glock could
 *     not leave EX.  Nor is one due while the log is full.  An update waits
 *     neither for a commit nor for dirty data.
 */

#include "libgfs/journal/log.h"
#include "atime.h"
#include "inode.h"
#include "ops.h"

enum {
	DAY_S = 24 * 60 * 60,
	ATIME_RETRY_S = 10,
	PROMPT_US = 20000,
	REQUESTS_MAX = 256 /* beyond that, a later read asks */
};

struct atime_request {
	TAILQ_ENTRY(atime_request) entry;
	struct ginode *ip;
	uint64_t began;
};

static bool
older(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec < b->tv_sec ||
	    (a->tv_sec == b->tv_sec && a->tv_nsec <= b->tv_nsec);
}

/* Without quorum, or in a recovery, a request would get no answer. */
static bool
may_try_lock(const struct ginode *ip)
{
	return env_now(ip->fs->env) / 1000000 >= ip->atime_retry &&
	    !gfs_stands(ip->fs);
}

/*
 * As the kernel's relatime and strictatime have it, but once a second at most.
 * O_NOATIME prevents the update.
 */
bool
gfs_atime_due(const struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	struct timespec now = inode_now(fs);
	const struct rights_cred *caller = env_caller();
	bool is_old = now.tv_sec - DAY_S >= ip->atime.tv_sec;

	if (caller != NULL && caller->noatime)
		return false;
	if (fs->opts.noatime ||
	    (fs->opts.nodiratime && inode_is(ip, S_IFDIR)) ||
	    fs_writable(fs) != 0 || gfs_frozen(fs) ||
	    (ip->diskflags & GFS2_DIF_NOATIME) != 0 ||
	    now.tv_sec == ip->atime.tv_sec)
		return false;
	if (fs->opts.strictatime)
		return true;
	if (fs->held.n > 0 || trans_log_is_full(fs)) /* atime.4 */
		return false;
	if (ip->gl->state != GLS_EX && fs->lmops->clustered(fs->lm))
		return is_old && may_try_lock(ip);
	return is_old || older(&ip->atime, &ip->mtime) ||
	    older(&ip->atime, &ip->ctime);
}

static void
set_time(struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	const bool strict = fs->opts.strictatime, raised = ip->gl->raised;
	/* A fill must not wait: other nodes may wait for its pages. */
	unsigned flags = strict && ip->gl->lent == GLS_UN ? 0 : GLF_TRY;
	struct gholder gh;

	if (!gate_try(fs))
		return;
	/* Another reader may have been faster.  After EAGAIN, it tries. */
	if (inode_lock(ip, GLS_EX, flags | GLF_WITHIN, &gh) == 0 &&
	    gfs_atime_due(ip) &&
	    (strict ? trans_begin(fs, TR_DINODE, 0) : trans_begin_times(fs)) ==
		0) {
		int error;

		ip->atime = inode_now(fs);
		error = inode_update_times(ip);
		if (strict || error != 0)
			(void)trans_close(fs, error);
		else
			trans_end(fs); /* atime.4, for the option sync */
	}
	if (gh.granted)
		ip->gl->raised = raised;
	glock_release(&gh);
	gate_leave(fs);
}

/* atime.2 */
static void
await_answer(void *arg)
{
	struct atime_request *r = arg;
	struct ginode *ip = r->ip;
	struct gfs *fs = ip->fs;

	while (ip->gl->asked && !fs->withdrawn && !fs->atime.stopping)
		(void)env_wait(fs->env, &ip->gl->wq, UINT64_MAX);
	if (ip->gl->state == GLS_EX && ip->gl->raised) { /* atime.3 */
		ip->atime_retry = 0;
		set_time(ip);
	}
	TAILQ_REMOVE(&fs->atime.requests, r, entry);
	free(r);
	inode_put(ip);
	fs->atime.fibers--;
	env_wake_all(fs->env, &fs->atime.ended);
}

static bool
has_request(const struct ginode *ip)
{
	const struct atime_request *r;

	TAILQ_FOREACH(r, &ip->fs->atime.requests, entry)
		if (r->ip == ip)
			return true;
	return false;
}

/* atime.1, atime.2.  Without a fiber, the next read finds the glock in EX. */
static void
request_lock(struct ginode *ip)
{
	struct env *env = ip->fs->env;
	struct atime_state *a = &ip->fs->atime;
	struct atime_request *r;
	uint64_t deadline;

	if (a->fibers == REQUESTS_MAX || !glock_raise(ip->gl))
		return;
	ip->atime_retry = (uint32_t)(env_now(env) / 1000000) + ATIME_RETRY_S;
	r = malloc(sizeof(*r));
	if (r == NULL || env_spawn(env, await_answer, r, "atime") == NULL) {
		free(r);
		return;
	}
	r->ip = gfs_ihold(ip);
	r->began = env_now(env);
	TAILQ_INSERT_TAIL(&a->requests, r, entry);
	a->fibers++;
	deadline = TAILQ_FIRST(&a->requests)->began + PROMPT_US;
	while (env_now(env) < deadline && has_request(ip))
		(void)env_wait(env, &a->ended, deadline);
}

void
inode_accessed(struct ginode *ip)
{
	struct gfs *fs = ip->fs;

	if (!gfs_atime_due(ip))
		return;
	if (fs->opts.strictatime || ip->gl->state == GLS_EX ||
	    !fs->lmops->clustered(fs->lm))
		set_time(ip);
	else
		request_lock(ip);
}

void
atime_init(struct gfs *fs)
{
	TAILQ_INIT(&fs->atime.requests);
	waitq_init(&fs->atime.ended);
}

void
atime_stop(struct gfs *fs)
{
	const struct atime_request *r;

	fs->atime.stopping = true;
	TAILQ_FOREACH(r, &fs->atime.requests, entry)
		env_wake_all(fs->env, &r->ip->gl->wq);
	while (fs->atime.fibers > 0)
		(void)env_wait(fs->env, &fs->atime.ended, UINT64_MAX);
}
