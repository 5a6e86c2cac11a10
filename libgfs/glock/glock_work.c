/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The working half of glocks: requests to the lock manager, their answers,
 * and demotion.  Upcalls arrive outside of any fiber and never block; what
 * blocks (writing back, dropping caches) is done by a few worker fibers, and
 * one timer fiber ends minimum hold times.
 *
 * Invariants, beyond those of glock_state.c:
 *  W1  A lock leaves EX only after ops->sync() returned 0.  When it fails
 *      the mount withdraws and the lock stays where it is.  The same holds
 *      for a lock that leaves SH for UN or DF while the log has images of it
 *      (glops.1), whatever the cause of that demotion.
 *  W2  A lock reaches UN (DF) only after ops->inval() dropped what it (its
 *      file data) covered.
 *  W3  While fs->recovering, a new grant serves requests flagged NOEXP only;
 *      the lock is parked until glock_thaw().  It can be given up, since
 *      the recovery of another node may need the very lock (statfs).  A
 *      conversion to EX is such a grant: a dead node's SH may cover images.
 *  W4  After a withdrawal nothing is asked for and nothing is given up.
 *  W5  UN is no lock at all, not NL: a lock manager serves conversions
 *      before new requests, so nodes that convert NL to EX in turn could
 *      keep a newcomer out for ever.
 *  W6  A program makes one call after the other, and between two of them nobody holds
 *      the lock.  So a lock that is wanted stays while it is used again and again, for
 *      its hold time at most.  Where that is in vain again and again, it is seldom tried.
 *  W7  A worker that may wait for another node does not count towards GLOCK_WORKERS.
 *      Otherwise one node that hangs could keep every lock here from all other nodes.
 */

#include <errno.h>

#include "glock_work.h"

static void start(struct glock *, enum glock_state, unsigned);
static bool request(struct glock *);
static void settle(struct glock *, int);

void
glock_fail(struct glock *gl, struct gholder *gh, int error)
{
	TAILQ_REMOVE(&gl->waiters, gh, entry);
	gh->queued = false;
	gh->error = error;
	env_wake_all(gl->fs->env, &gh->wq);
}

/* Whether something is under way, counted for glock_drop_all(). */
static void
set_state(struct glock *gl, bool busy, bool demoting)
{
	struct glockd *gd = gl->fs->glockd;

	gd->nbusy -= gl->busy || gl->demoting;
	if (gl->fs->state.troubles.abandoned == gl)
		gl->fs->state.troubles.abandoned = NULL;
	gl->busy = busy;
	gl->demoting = demoting;
	gd->nbusy += busy || demoting;
	if (gd->nbusy == 0)
		env_wake_all(gl->fs->env, &gd->idle);
}

static void
grant(struct glock *gl, struct gholder *gh)
{
	TAILQ_REMOVE(&gl->waiters, gh, entry);
	TAILQ_INSERT_TAIL(&gl->holders, gh, entry);
	gh->queued = false;
	gh->granted = true;
	gl->admitting += (gh->flags & GLF_ADMITS) != 0;
	gl->raised &= gh->state == GLS_SH;
	gl->changed |= gh->state == GLS_EX && (gh->flags & GLF_BESIDE) == 0;
	env_wake_all(gl->fs->env, &gh->wq);
}

/* Keeps the timer list sorted; new entries mostly belong at its end. */
static void
timer_arm(struct glock *gl)
{
	struct glockd *gd = gl->fs->glockd;
	struct glock *at;

	if (gl->on_timer)
		return;
	gl->on_timer = true;
	TAILQ_FOREACH_REVERSE(at, &gd->timers, glock_timers, timer)
		if (at->hold_until <= gl->hold_until)
			break;
	if (at == NULL)
		TAILQ_INSERT_HEAD(&gd->timers, gl, timer);
	else
		TAILQ_INSERT_AFTER(&gd->timers, at, gl, timer);
	env_wake_all(gl->fs->env, &gd->wq);
}

/* hold_until is the key of the list: it changes only off it. */
static void
hold_until(struct glock *gl, uint64_t until)
{
	struct gfs *fs = gl->fs;

	if (gl->on_timer)
		TAILQ_REMOVE(&fs->glockd->timers, gl, timer);
	gl->on_timer = false;
	gl->hold_until = until;
}

/* W6: until when it is delayed. */
static void
linger(struct glock *gl, uint64_t now)
{
	uint64_t until = gl->fair_until;

	if (!TAILQ_EMPTY(&gl->waiters)) {
		gl->lingers = false;
		gl->vain = 0;
	} else if (TAILQ_EMPTY(&gl->holders))
		until = MIN(until, gl->used_at + GLOCK_LINGER_US);
	if (until <= now && gl->lingers && until < gl->fair_until) {
		gl->hasty = gl->vain;
		gl->vain = (uint8_t)MIN(4 * gl->vain + 1, GLOCK_HASTY);
	}
	if (until <= now)
		gl->delayed = false;
	else if (until != gl->hold_until)
		hold_until(gl, until);
}

static void
dispose(struct glock *gl)
{
	struct gfs *fs = gl->fs;

	if (gl->lm.exists) {
		set_state(gl, true, false);
		gl->target = GLS_UN;
		if (fs->lmops->unlock(fs->lm, &gl->lm, 0) == 0)
			return;
		gl->lm.exists = false;
		set_state(gl, false, false);
	}
	glock_free(gl);
}

/* S7 */
static void
recall(struct glock *gl, uint64_t now)
{
	uint64_t until = gl->keep_until;

	if (gl->lent != GLS_UN && !gl->ops->recall(gl))
		until = now + GLOCK_RETRY_US;
	if (until <= now || (gl->on_timer && gl->hold_until <= until))
		return;
	gl->delayed = false;
	hold_until(gl, until);
	timer_arm(gl);
}

void
glock_lend(struct glock *gl, enum glock_state state)
{
	if (gl->lent == state || (gl->lent == GLS_EX && state == GLS_SH))
		return;
	gl->lent = state;
	glock_run(gl);
}

/*
 * Advances the lock as far as it goes without waiting.
 */
void
glock_run(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	struct gholder *gh;
	uint64_t now;

	fs->glockd->calm = 0; /* idle.6 */
	while (!fs->withdrawn && !fs->glockd->dropped) {
		now = env_now(fs->env);
		if (now >= gl->hold_until)
			gl->retry = false;
		if (gl->demand && !gl->busy && !gl->demoting &&
		    glock_demand_met(gl)) {
			gl->demand = false;
			gl->delayed = false;
			gl->expires = false;
		}
		if (gl->demand && gl->delayed && !gl->expires && !gl->retry &&
		    !gl->busy && !gl->demoting)
			linger(gl, now);
		gh = glock_first(gl);
		switch (glock_next(gl, now)) {
		case GLA_GRANT:
			grant(gl, gh);
			continue;
		case GLA_REQUEST:
			start(gl, gh->state, gh->flags);
			continue;
		case GLA_DEMOTE:
			start(gl, gl->demote, 0);
			continue;
		case GLA_UNWIND:
			gl->unwind = false;
			start(gl, GLS_UN, 0);
			continue;
		case GLA_RECALL:
			recall(gl, now);
			return;
		case GLA_DISPOSE:
			dispose(gl);
			return;
		case GLA_NONE:
			break;
		}
		if (now < gl->hold_until &&
		    (gl->retry || (gl->demand && gl->delayed)))
			timer_arm(gl);
		return;
	}
}

static void worker(void *);

/* Busy workers come back for more; the timer fiber is the last resort. */
static void
worker_start(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;

	if (gd->workers < GLOCK_WORKERS + gd->waiting &&
	    env_spawn(fs->env, worker, fs, "demote") != NULL) {
		gd->workers++;
		gd->fibers++;
	} else if (gd->workers == 0)
		env_wake_all(fs->env, &gd->wq);
}

void
glock_work_waits(struct gfs *fs, bool begins)
{
	struct glockd *gd = fs->glockd;

	gd->waiting += begins ? 1U : -1U;
	if (begins && !gd->paused && !STAILQ_EMPTY(&gd->work))
		worker_start(fs);
}

/* Writing back and dropping takes time: a fiber does it. */
static void
work_queue(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	struct glockd *gd = fs->glockd;

	set_state(gl, false, true);
	gl->on_work = true;
	STAILQ_INSERT_TAIL(&gd->work, gl, work);
	if (!gd->paused)
		worker_start(fs);
}

/* W1 */
static bool
needs_sync(const struct glock *gl)
{
	return gl->ops->sync != NULL && gl->target != GLS_EX &&
	    (gl->state == GLS_EX || glock_in_log(gl));
}

static bool
needs_work(const struct glock *gl)
{
	if (needs_sync(gl))
		return true;
	return gl->state != GLS_UN && gl->ops->inval != NULL &&
	    (gl->target == GLS_UN || gl->target == GLS_DF);
}

static void
start(struct glock *gl, enum glock_state target, unsigned flags)
{
	gl->raised &= target == GLS_SH || gl->asked;
	gl->target = target;
	gl->req_flags = (uint16_t)flags;
	if (needs_work(gl))
		work_queue(gl);
	else
		request(gl);
}

void
glock_ask(struct gfs *fs, enum glock_type type, uint64_t number,
    enum glock_state state, unsigned flags)
{
	struct glock *gl;

	if (fs->withdrawn || fs->recovering || !fs->lmops->clustered(fs->lm) ||
	    glock_get(fs, type, number, &gl) != 0)
		return;
	if (gl->state == GLS_UN && !gl->busy && !gl->demoting && !gl->retry &&
	    TAILQ_EMPTY(&gl->waiters)) {
		gl->asked = true;
		start(gl, state, flags);
	}
	glock_put(gl);
}

bool
glock_raise(struct glock *gl)
{
	if (gl->state != GLS_SH || gl->refused != 0 || gl->busy ||
	    gl->demoting || gl->demand || gl->unwind || gl->parked ||
	    !TAILQ_EMPTY(&gl->holders) || !TAILQ_EMPTY(&gl->waiters))
		return false;
	gl->asked = gl->raised = true;
	start(gl, GLS_EX, GLF_TRY);
	return true;
}

/* Asks the lock manager for gl->target. False: answered on the spot. */
static bool
request(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	unsigned flags = 0;
	int error;

	ASSERT(
	    gl->target == GLS_SH || gl->target == GLS_EX || !glock_in_log(gl));
	set_state(gl, true, false);
	gl->changed |= gl->target == GLS_UN || gl->target == GLS_DF;
	if (gl->target == GLS_UN && !gl->lm.exists) {
		gl->lm.mode = LM_NL;
		settle(gl, 0);
		return false;
	}
	if (gl->ops->lvb)
		flags |= LM_VALBLK;
	if (gl->target == GLS_UN) {
		/* W5; on to glock_unlocked() */
		error = fs->lmops->unlock(fs->lm, &gl->lm, flags);
		if (error != 0)
			settle(gl, error);
		return error == 0;
	}
	if (gl->req_flags & (GLF_TRY | GLF_TRY_1CB))
		flags |= LM_NOQUEUE;
	if (gl->req_flags & GLF_TRY_1CB)
		flags |= LM_NOQUEUEBAST;
	if (gl->req_flags & GLF_NOEXP)
		flags |= LM_NOEXP;
	if (gl->req_flags & GLF_ANY)
		flags |= gl->target == GLS_SH ? LM_ALTCW : LM_ALTPR;
	error = fs->lmops->lock(fs->lm, &gl->lm,
	    (gl->req_flags & GLF_WEAK) != 0 ? LM_CR : glock_mode(gl->target),
	    flags);
	if (error != 0) {
		settle(gl, error);
		return false;
	}
	return true;
}

static void
granted(struct glock *gl)
{
	enum glock_state old;
	struct gholder *gh;

	if (gl->lm.sbflags & LM_VALNOTVALID)
		memset(gl->lm.lvb, 0, sizeof(gl->lm.lvb));
	old = gl->state;
	gl->state = glock_state_of(gl->lm.mode);
	if (gl->state == GLS_UN) {
		gl->instantiated = false;
		return;
	}
	gl->grant_gen++;
	/* W3; what it held before, it may go on using. */
	if (gl->fs->recovering && (old == GLS_UN || gl->state == GLS_EX)) {
		gl->parked = true;
		gl->delayed = false;
	}
	gl->fair_until = env_now(gl->fs->env) + GLOCK_HOLD_US;
	hold_until(gl, gl->fair_until);
	/* S4: those for whom we asked, before any demand. */
	while (
	    (gh = TAILQ_FIRST(&gl->waiters)) != NULL && glock_may_grant(gl, gh))
		grant(gl, gh);
}

static void
retry_later(struct glock *gl)
{
	gl->retry = true;
	hold_until(gl, env_now(gl->fs->env) + GLOCK_RETRY_US);
}

static void
say_refused(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;

	if (fs->glocks.n <= fs->glocks.max ||
	    env_now(fs->env) < gd->quiet_until)
		return;
	gd->quiet_until = env_now(fs->env) + 60000000;
	gfs_log(fs,
	    "programs are blocked, because this mount uses %u locks, which is "
	    "clusterd's limit: close some of the open files",
	    fs->glocks.n);
}

/*
 * The request in flight ended.
 */
static void
settle(struct glock *gl, int error)
{
	struct gholder *gh = TAILQ_FIRST(&gl->waiters);

	set_state(gl, false, false);
	if (gl->raised)
		env_wake_all(gl->fs->env, &gl->wq);
	if (error == EHOSTDOWN && gl->target != GLS_UN && gl->state != GLS_EX) {
		gl->asked = false;
		glock_refuse(gl);
		return;
	}
	if (gl->asked) {
		gl->asked = false;
		/* Who has come since asks for himself. */
		if (error != 0)
			return;
	}
	switch (error) {
	case 0:
		granted(gl);
		break;
	case EAGAIN:
		if (gl->req_flags & (GLF_TRY | GLF_TRY_1CB)) {
			if (gh != NULL &&
			    (gh->flags & GLF_TRY || gh->flags & GLF_TRY_1CB))
				glock_fail(gl, gh, EAGAIN);
		} else {
			retry_later(gl);
			say_refused(gl->fs);
		}
		break;
	case EDEADLK:
		if (gl->state != GLS_UN)
			gl->unwind = true;
		else
			retry_later(gl);
		break;
	case EBUSY:
	case ECANCELED:
		retry_later(gl);
		break;
	default:
		if (gl->target == GLS_UN ||
		    glock_mode(gl->target) < gl->lm.mode)
			gfs_withdraw(gl->fs,
			    "lock %u/%llx: the lock manager "
			    "refused %s: %s",
			    (unsigned)gl->type, (unsigned long long)gl->number,
			    glock_state_name(gl->target), strerror(error));
		else if (gh != NULL)
			glock_fail(gl, gh, EIO);
		/* Else whoever wanted it has given up. */
		break;
	}
}

/* W1, W2: in a worker fiber. */
static void
demote(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	int error = 0;

	if (needs_sync(gl))
		error = gl->ops->sync(gl);
	if (error != 0)
		gfs_withdraw(fs,
		    "lock %u/%llx: cannot write back before releasing it: %s",
		    (unsigned)gl->type, (unsigned long long)gl->number,
		    strerror(error));
	if (fs->withdrawn)
		return;
	if (gl->ops->inval != NULL &&
	    (gl->target == GLS_UN || gl->target == GLS_DF))
		gl->ops->inval(gl, gl->target == GLS_DF);
	if (fs->withdrawn)
		return;
	if (gl->target == GLS_UN)
		gl->instantiated = false;
	request(gl);
	glock_run(gl);
}

static void
work_drain(struct glockd *gd)
{
	struct glock *gl;

	while (!gd->paused && gd->workers <= GLOCK_WORKERS + gd->waiting &&
	    (gl = STAILQ_FIRST(&gd->work)) != NULL) {
		STAILQ_REMOVE_HEAD(&gd->work, work);
		gl->on_work = false;
		demote(gl);
	}
}

static void
worker(void *arg)
{
	struct gfs *fs = arg;
	struct glockd *gd = fs->glockd;

	work_drain(gd);
	gd->workers--;
	gd->fibers--;
	env_wake_all(fs->env, &gd->idle);
}

static void
timer_fiber(void *arg)
{
	struct gfs *fs = arg;
	struct glockd *gd = fs->glockd;
	struct glock *gl;
	uint64_t now;

	while (!gd->stop) {
		if (gd->workers == 0 && !STAILQ_EMPTY(&gd->work)) {
			gd->inline_work = true;
			work_drain(gd);
			gd->inline_work = false;
			env_wake_all(fs->env, &gd->idle);
		}
		now = env_now(fs->env);
		while ((gl = TAILQ_FIRST(&gd->timers)) != NULL &&
		    gl->hold_until <= now) {
			TAILQ_REMOVE(&gd->timers, gl, timer);
			gl->on_timer = false;
			glock_run(gl);
		}
		gl = TAILQ_FIRST(&gd->timers);
		env_wait(fs->env, &gd->wq,
		    gl == NULL ? UINT64_MAX : gl->hold_until);
	}
	gd->fibers--;
	env_wake_all(fs->env, &gd->idle);
}

void
glock_pause(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;

	gd->paused = true;
	while (gd->workers > 0 || gd->inline_work)
		env_wait(fs->env, &gd->idle, UINT64_MAX);
}

void
glock_resume(struct gfs *fs)
{
	struct glockd *gd = fs->glockd;

	gd->paused = false;
	if (!STAILQ_EMPTY(&gd->work))
		worker_start(fs);
}

int
glock_init(struct gfs *fs, const struct glock_ops *(*ops_for)(enum glock_type))
{
	size_t kept = fs->opts.cache_bytes / GLOCK_BYTES;
	struct glockd *gd;

	gd = calloc(1, sizeof(*gd));
	if (gd == NULL)
		return ENOMEM;
	gd->ops_for = ops_for;
	STAILQ_INIT(&gd->work);
	TAILQ_INIT(&gd->timers);
	waitq_init(&gd->wq);
	waitq_init(&gd->idle);
	waitq_init(&gd->fence);
	RB_INIT(&fs->glocks.tree);
	TAILQ_INIT(&fs->glocks.lru);
	fs->glocks.n = 0;
	fs->glocks.max =
	    (unsigned)MIN(MAX(kept, (size_t)GLOCK_LEAST), (size_t)GLOCK_MOST);
	fs->glockd = gd;
	if (env_spawn(fs->env, timer_fiber, fs, "glock timer") == NULL) {
		free(gd);
		fs->glockd = NULL;
		return ENOMEM;
	}
	gd->fibers = 1;
	return 0;
}

/* The answer of the lock manager. */
void
glock_ast(void *arg, struct lm_lock *lml, int error)
{
	struct glock *gl;

	gl = (struct glock *)(void *)((char *)lml - offsetof(struct glock, lm));
	if (!gl->busy)
		return;
	settle(gl, error);
	glock_run(gl);
}

void
glock_expire(struct glock *gl)
{
	if (gl->fs->withdrawn || gl->demand || gl->state == GLS_UN)
		return;
	/* With its neighbours in time, so that they share messages. */
	hold_until(gl,
	    (env_now(gl->fs->env) + GLOCK_EXPIRE_US) / GLOCK_HOLD_US *
		GLOCK_HOLD_US);
	gl->delayed = true;
	glock_demand(gl, GLS_UN);
	gl->expires = true;
	glock_run(gl);
}

void
glock_keep(struct glock *gl)
{
	if (!gl->expires)
		return;
	gl->expires = gl->demand = gl->delayed = false;
	hold_until(gl, 0);
}

/* W6 */
static bool
stays(struct glock *gl)
{
	if (gl->hasty > 0) {
		gl->hasty--;
		return false;
	}
	return !gl->parked &&
	    (!TAILQ_EMPTY(&gl->holders) || !TAILQ_EMPTY(&gl->waiters) ||
		env_now(gl->fs->env) < gl->used_at + GLOCK_LINGER_US);
}

void
glock_bast(void *arg, struct lm_lock *lml, enum lm_mode wanted)
{
	struct gfs *fs = arg;
	struct glock *gl;

	gl = (struct glock *)(void *)((char *)lml - offsetof(struct glock, lm));
	if (fs->withdrawn || (gl->state == GLS_UN && !gl->busy))
		return;
	if (gl->type == GL_INODE)
		stats_contended(fs, gl->number);
	if (gl->ops->callback != NULL)
		gl->ops->callback(gl, wanted);
	glock_keep(gl);
	if (!gl->demand)
		gl->delayed = gl->lingers = gl->ops->hold_time && stays(gl);
	glock_demand(gl, glock_bast_state(wanted));
	gl->remote = true;
	env_wake_all(fs->env, &gl->wq);
	glock_run(gl);
}

void
glock_unlocked(void *arg, struct lm_lock *lml)
{
	struct glock *gl;

	gl = (struct glock *)(void *)((char *)lml - offsetof(struct glock, lm));
	if (!gl->busy)
		return;
	lml->exists = false;
	lml->mode = LM_NL;
	settle(gl, 0);
	glock_run(gl);
}

void
glock_thaw(struct gfs *fs)
{
	struct glock *gl, *next;

	RB_FOREACH_SAFE(gl, glock_tree, &fs->glocks.tree, next) {
		if (!gl->parked)
			continue;
		gl->parked = false;
		glock_run(gl);
	}
}
