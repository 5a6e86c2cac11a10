/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Announces a larger file size to the other nodes that have the file open.
 * Their kernels answer many calls from a cached size and send no request, so
 * those nodes must learn the size without holding the inode's glock.  Three
 * more glocks per inode do that.  The kernel's gfs2 and earlier versions do not
 * take them.
 *
 * size_watch.1  A node that has the file open holds the inode's glock, or
 *     GL_WATCH in SH.
 * size_watch.2  A node that has extended the file writes the size into the
 *     value block of GL_SIZE, and then takes GL_WATCH in EX.  It holds the
 *     inode's glock meanwhile, so there is one announcement at a time, and no
 *     node starts to watch.  If the caller is killed, a fiber keeps that glock
 *     and finishes the announcement.
 * size_watch.3  A watcher reads the size, notifies its kernel, and releases
 *     GL_WATCH.  It keeps GL_SIZE until it has GL_WATCH again, so it cannot
 *     miss the next announcement.
 * size_watch.4  A watcher never waits for the inode's glock in size_watch.3.
 * size_watch.5  An append that arrives in several requests holds GL_APPEND
 *     between them.  That lock is taken before the inode's glock.  A truncation
 *     takes it too, but waits only for a limited time.  Readers do not need it.
 * size_watch.6  If a file's glock has stayed here since its creation, no other
 *     node can have the file open, so none of these locks is taken.  Other
 *     files cache them until shortly after the last close, so they cost few
 *     messages unless a second node has the file open.
 * size_watch.7  When nodes append in turn, GL_SIZE moves without a callback.
 *     A node releases it with the inode's glock, and shares it as soon as it
 *     has written a size for a watcher.  The first answer after a node's own
 *     announcement caches GL_SIZE, so that the lock keeps its master.
 *
 * With announce=background, a buffered append may return before its
 * announcement.  A kernel cuts off writeback at its cached size, so only nodes
 * that cannot write may learn the size late.
 *
 * size_watch.8  Such a mount holds GL_WATCH in LM_CR while the file is open
 *     only for reading.  All other watchers, also those of earlier versions,
 *     hold LM_PR.  So a grant in DF proves that no watcher can write.  The
 *     prover holds GL_SIZE in EX, so no watcher is in the middle of an answer.
 * size_watch.9  The proof lasts until the inode's glock leaves EX.  An open for
 *     writing takes that glock, and the node releases it only with LM_PR.
 * size_watch.10  One fiber announces the latest size, in rounds.  It has no
 *     holder, which would block the next append.  Instead the inode's glock
 *     leaves EX only after the last round; no append starts meanwhile.  Calls
 *     that may not return early wait for the round that covers them.
 * size_watch.11  A node may fail before its last round.  So after a recovery
 *     the readers of size_watch.8 read the size from the inode.
 *
 * These locks cover no block, so they need not wait for journal replay.
 */

#include <errno.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "size_watch.h"

enum {
	POLL_US = 200,
	RETRY_US = 20000
};

struct announcement {
	struct gholder inode; /* for the fiber of size_watch.2 */
	uint64_t formal, size;
	struct glock *written; /* GL_SIZE, held for its value block */
};

static int
acquire_holder(struct gfs *fs, enum glock_type type, uint64_t number,
    enum glock_state state, unsigned flags, struct gholder **out)
{
	struct gholder *gh = malloc(sizeof(*gh));
	int error;

	*out = NULL;
	if (gh == NULL)
		return ENOMEM;
	gholder_init(gh);
	/* Under a cached EX a new watcher would look like an announcement. */
	flags |= GLF_NOEXP | GLF_EXACT;
	error = glock_lock(fs, type, number, state, flags, gh);
	if (error == 0)
		*out = gh;
	else
		free(gh);
	return error;
}

static void
release_holder(struct gholder **ghp)
{
	struct gholder *gh = *ghp;

	*ghp = NULL;
	if (gh != NULL)
		glock_release(gh);
	free(gh);
}

static struct size_watch *
watch_of(const struct glock *gl)
{
	const struct ginode *ip = gl->object;

	return ip != NULL ? ip->watch : NULL;
}

/* size_watch.8 */
static bool
may_lag(const struct size_watch *w)
{
	return w != NULL && w->background && w->writers == 0;
}

/* The field for a holder that this inode needs but lacks, or NULL. */
static struct gholder **
missing_holder(const struct glock *gl, enum glock_type type)
{
	struct size_watch *w = watch_of(gl);

	if (w == NULL)
		return NULL;
	if (type == GL_WATCH)
		return w->watching == NULL ? &w->watching : NULL;
	return w->may_append && w->appending == NULL ? &w->appending : NULL;
}

static bool
in_use(struct gfs *fs, enum glock_type type, uint64_t number)
{
	const struct glock *gl = glock_find(fs, type, number);

	/* A caller that waits for a fence is in no queue. */
	return gl != NULL && gl->refs > 0;
}

/* The file may be closed while this function waits; only gl stays valid. */
static int
supply_holder(struct glock *gl, enum glock_type type)
{
	struct gholder *gh, **place;
	int error;

	/* A second request would block behind the first one's holder. */
	while (missing_holder(gl, type) != NULL &&
	    in_use(gl->fs, type, gl->number)) {
		if (env_stopped())
			return EINTR;
		env_sleep(gl->fs->env, POLL_US);
	}
	if (missing_holder(gl, type) == NULL)
		return 0;
	error = acquire_holder(gl->fs, type, gl->number,
	    type == GL_WATCH ? GLS_SH : GLS_EX,
	    type == GL_WATCH && may_lag(watch_of(gl)) ? GLF_WEAK : 0, &gh);
	place = missing_holder(gl, type);
	if (error != 0 || place == NULL) {
		release_holder(&gh);
		return error;
	}
	*place = gh;
	/* A blocking callback may have arrived before the holder was stored. */
	if (gh->gl->demand)
		gh->gl->ops->callback(gh->gl, LM_EX);
	return 0;
}

static void
supply_retry(struct glock *gl, enum glock_type type)
{
	while (supply_holder(gl, type) != 0 && !gl->fs->withdrawn &&
	    !gl->fs->ending.stranded)
		env_sleep(gl->fs->env, RETRY_US);
}

/* size_watch.9.  The caller's node holds the inode's glock, or GL_SIZE. */
static void
supply_watch(struct glock *gl)
{
	struct size_watch *w;

	for (;;) {
		supply_retry(gl, GL_WATCH);
		w = watch_of(gl);
		if (w == NULL || w->watching == NULL || may_lag(w) ||
		    w->watching->gl->lm.mode != LM_CR)
			return;
		w->watching->flags |= GLF_NOCACHE;
		release_holder(&w->watching);
	}
}

/*
 * Releases an unused lock, at once or after its pending request.  A new holder
 * cancels that: an announcement's value block would vanish with the lock.
 */
static void
release_unused(struct glock *gl)
{
	if (gl == NULL || gl->refs > 0 || (gl->demand && !gl->expires))
		return;
	glock_keep(gl);
	glock_demand(gl, GLS_UN);
	gl->expires = true;
	glock_run(gl);
}

void
size_watch_start(struct ginode *ip, struct size_watch *w)
{
	ip->watch = w;
}

static void
expire_unused(struct ginode *ip, enum glock_type type)
{
	struct glock *gl = glock_find(ip->fs, type, ip->addr);

	if (gl == NULL || gl->refs > 0)
		return;
	/* A lock that is still requested cannot expire. */
	if (gl->busy)
		release_unused(gl);
	else
		glock_expire(gl);
}

/* If this node kept the locks and were lost, the next writer would wait. */
void
size_watch_stop(struct ginode *ip)
{
	release_holder(&ip->watch->watching);
	release_holder(&ip->watch->appending);
	ip->watch = NULL;
	for (unsigned type = GL_WATCH; type <= GL_APPEND; type++)
		expire_unused(ip, type);
}

/*
 * These are only tries.  A queued request for GL_SIZE in EX could keep a
 * watcher from answering another node's announcement.
 */
void
size_watch_expect_append(struct ginode *ip)
{
	if (ip->gl->unshared)
		return;
	for (unsigned type = GL_WATCH; type <= GL_APPEND; type++)
		glock_ask(ip->fs, type, ip->addr, GLS_EX, GLF_TRY);
}

uint64_t
size_watch_owed(const struct ginode *ip)
{
	const struct size_watch *w = ip->watch;

	return w != NULL && w->ended < w->owed ? w->owed : 0;
}

void
size_watch_outlast(struct ginode *ip, uint64_t round)
{
	while (round != 0 && ip->watch->ended < round)
		env_wait(ip->fs->env, &ip->gl->wq, UINT64_MAX);
}

int
size_watch_await(struct ginode *ip)
{
	uint64_t round = size_watch_owed(ip);

	while (size_watch_owed(ip) != 0 && ip->watch->ended < round) {
		if (env_stopped())
			return EINTR;
		env_wait(ip->fs->env, &ip->gl->wq, UINT64_MAX);
	}
	return 0;
}

/* size_watch.6 and size_watch.9 end. */
void
size_watch_shared(struct ginode *ip)
{
	ip->watch->sharing = false;
	env_wake_all(ip->fs->env, &ip->gl->wq);
}

void
size_watch_share(struct glock *gl)
{
	struct size_watch *w = watch_of(gl);

	if (w != NULL && w->shares != NULL && !w->sharing)
		w->sharing = w->shares(w);
	/* size_watch.10 */
	while ((w = watch_of(gl)) != NULL && (w->ended < w->owed || w->sharing))
		env_wait(gl->fs->env, &gl->wq, UINT64_MAX);
	if (w != NULL)
		w->only_readers = false;
	if (gl->unshared) {
		gl->unshared = false;
		supply_retry(gl, GL_APPEND);
	}
}

/* size_watch.1 */
void
size_watch_before_release(struct glock *gl)
{
	/* size_watch.7.  No announcement is running, so no size is lost. */
	if (watch_of(gl) != NULL)
		release_unused(glock_find(gl->fs, GL_SIZE, gl->number));
	supply_watch(gl);
}

/* size_watch.2; resumable after EINTR. */
static int
announce_size(struct glock *inode, struct announcement *a)
{
	struct gfs *fs = inode->fs;
	struct size_watch *w;
	struct gholder gh;
	int error;

	gholder_init(&gh);
	if (a->written == NULL) {
		error = glock_lock(fs, GL_SIZE, inode->number, GLS_EX,
		    GLF_NOEXP, &gh);
		if (error != 0)
			return error;
		a->written = gh.gl;
		glock_hold(a->written);
		od_put64(gh.gl->lm.lvb, a->formal);
		od_put64(gh.gl->lm.lvb + 8, a->size);
		if ((w = watch_of(inode)) != NULL) {
			if (w->watched) /* size_watch.7 */
				glock_demand(gh.gl, GLS_SH);
			w->watched = false;
			w->had_turn = true;
		}
		glock_release(&gh);
	}
	if (watch_of(inode) != NULL)
		release_holder(&watch_of(inode)->watching);
	error = glock_lock(fs, GL_WATCH, inode->number, GLS_EX, GLF_NOEXP, &gh);
	glock_release(&gh);
	if (error != EINTR)
		glock_put(a->written);
	return error;
}

static void
finish_announcement(void *arg)
{
	struct announcement *a = arg;
	struct gfs *fs = a->inode.gl->fs;

	(void)announce_size(a->inode.gl, a);
	glock_release(&a->inode);
	free(a);
	fs->glockd->fibers--;
	env_wake_all(fs->env, &fs->glockd->idle);
}

/* size_watch.10: the next round announces the present size. */
static void
join_round(struct ginode *ip)
{
	ip->watch->size = ip->size;
	ip->watch->owed = ip->watch->begun + 1;
}

void
size_watch_announce(struct ginode *ip, uint64_t old_size)
{
	struct announcement now = { .formal = ip->formal, .size = ip->size },
			    *later;
	struct gfs *fs = ip->fs;

	if (size_watch_owed(ip) != 0) {
		if (ip->size > old_size)
			join_round(ip);
		env_halfway(false);
		(void)size_watch_await(ip);
		return;
	}
	if (ip->size <= old_size || ip->gl->unshared ||
	    !fs->lmops->clustered(fs->lm))
		return;
	env_halfway(false);
	if (announce_size(ip->gl, &now) != EINTR)
		return;
	later = malloc(sizeof(*later));
	if (later == NULL ||
	    env_spawn(fs->env, finish_announcement, later, "announce") ==
		NULL) {
		free(later);
		env_halfway(true);
		(void)announce_size(ip->gl, &now);
		return;
	}
	*later = now;
	glock_hold_beside(ip->gl, &later->inode);
	fs->glockd->fibers++;
}

static bool
is_cached(const struct ginode *ip, enum glock_type type)
{
	const struct glock *gl = glock_find(ip->fs, type, ip->addr);

	return gl != NULL && gl->state == GLS_EX && !gl->busy;
}

/* size_watch.8.  A failed try proves nothing, so the caller then waits. */
static bool
prove_only_readers(struct ginode *ip)
{
	struct gholder size, watch;
	int error;

	gholder_init(&size);
	gholder_init(&watch);
	env_halfway(false);
	error = glock_lock(ip->fs, GL_SIZE, ip->addr, GLS_EX, GLF_NOEXP, &size);
	if (error == 0) {
		release_holder(&ip->watch->watching);
		error = glock_lock(ip->fs, GL_WATCH, ip->addr, GLS_DF,
		    GLF_NOEXP | GLF_TRY, &watch);
	}
	glock_release(&watch);
	glock_release(&size);
	return error == 0;
}

/* Starts the fiber of size_watch.10, if that is safe and saves a wait. */
static bool
start_rounds(struct ginode *ip)
{
	struct size_watch *w = ip->watch;

	if (w == NULL || !w->background || w->writers == 0 ||
	    ip->gl->unshared ||
	    (is_cached(ip, GL_SIZE) && is_cached(ip, GL_WATCH)))
		return false;
	if (!w->only_readers && !w->watched)
		w->only_readers = prove_only_readers(ip);
	return w->only_readers && w->deferred(w);
}

void
size_watch_announce_append(struct ginode *ip, uint64_t old_size)
{
	if (ip->size <= old_size)
		return;
	if (size_watch_owed(ip) != 0 || start_rounds(ip))
		join_round(ip);
	else
		size_watch_announce(ip, old_size);
}

/* size_watch.10 */
void
size_watch_run_rounds(struct ginode *ip)
{
	struct size_watch *w = ip->watch;

	while (w->ended < w->owed) {
		struct announcement a = { .formal = ip->formal,
			.size = w->size };

		w->begun++;
		(void)announce_size(ip->gl, &a);
		w->ended++;
		env_wake_all(ip->fs->env, &ip->gl->wq);
	}
}

/* size_watch.11 */
void
size_watch_recovered(struct gfs *fs)
{
	struct glock *gl;

	RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
		if (gl->type == GL_INODE && may_lag(watch_of(gl)))
			watch_of(gl)->doubted(watch_of(gl));
}

/* size_watch.3 */
void
size_watch_answer(struct ginode *ip, void (*fn)(struct size_watch *, uint64_t))
{
	struct size_watch *w = ip->watch;
	struct gholder gh;

	while (w->watching != NULL && w->watching->gl->demand) {
		gholder_init(&gh);
		if (glock_lock(ip->fs, GL_SIZE, ip->addr, GLS_SH,
			GLF_NOEXP | (w->had_turn ? 0 : GLF_NOCACHE),
			&gh) == 0 &&
		    od_get64(gh.gl->lm.lvb) == ip->formal)
			fn(w, od_get64(gh.gl->lm.lvb + 8));
		w->had_turn = false; /* size_watch.7 */
		release_holder(&w->watching);
		supply_watch(ip->gl);
		glock_release(&gh);
	}
}

/* size_watch.5 */
int
size_watch_append_lock(struct ginode *ip)
{
	int error;

	/* The request has no holder, so it keeps the lock order. */
	if (!gfs_frozen(ip->fs))
		glock_ask(ip->fs, GL_INODE, ip->addr, GLS_EX, 0);
	ip->watch->may_append = true;
	error = ip->gl->unshared ? 0 : supply_holder(ip->gl, GL_APPEND);
	ip->watch->may_append = error == 0;
	return error;
}

void
size_watch_append_unlock(struct ginode *ip)
{
	ip->watch->may_append = false;
	release_holder(&ip->watch->appending);
}

int
size_watch_exclude_appends(struct ginode *ip, struct gholder *gh)
{
	struct gfs *fs = ip->fs;
	struct glock *gl;
	int error;

	if (ip->gl->unshared || !fs->lmops->clustered(fs->lm))
		return 0;
	if ((error = glock_get(fs, GL_APPEND, ip->addr, &gl)) != 0)
		return error;
	/* The two requests share one round trip. */
	if (!gl->busy)
		glock_ask(fs, GL_INODE, ip->addr, GLS_EX, 0);
	error = glock_acquire_until(gl, GLS_EX, GLF_NOEXP | GLF_REFUSABLE,
	    env_now(fs->env) + RETRY_US, gh);
	glock_put(gl);
	return error;
}

void
size_watch_admit_appends(struct ginode *ip, struct gholder *gh)
{
	glock_release(gh);
	if (ip->watch == NULL)
		expire_unused(ip, GL_APPEND);
}

bool
size_watch_append_contended(const struct size_watch *w)
{
	return w->appending != NULL && w->appending->gl->demand;
}

static void
on_lock_wanted(struct glock *gl, enum lm_mode mode)
{
	struct ginode *ip = inode_find(gl->fs, gl->number);
	struct size_watch *w = ip != NULL ? ip->watch : NULL;

	if (w != NULL && gl->type == GL_WATCH && mode == LM_PR)
		w->watched = true;
	if (w != NULL && gl->type == GL_WATCH && w->watching != NULL)
		w->announced(w);
	if (w != NULL && gl->type == GL_APPEND && w->appending != NULL)
		w->append_contended(w);
}

const struct glock_ops glops_watch = {
	.callback = on_lock_wanted,
};

const struct glock_ops glops_size = {
	.lvb = true,
};
