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
 *     between them.  That lock is taken before the inode's glock; readers do
 *     not need it.
 * size_watch.6  If a file's glock has stayed here since its creation, no other
 *     node can have the file open, so none of these locks is taken.  Other
 *     files cache them until shortly after the last close, so they cost few
 *     messages unless a second node has the file open.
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
    enum glock_state state, struct gholder **out)
{
	struct gholder *gh = malloc(sizeof(*gh));
	int error;

	*out = NULL;
	if (gh == NULL)
		return ENOMEM;
	gholder_init(gh);
	/* Under a cached EX a new watcher would look like an announcement. */
	error = glock_lock(fs, type, number, state, GLF_NOEXP | GLF_EXACT, gh);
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
	    type == GL_WATCH ? GLS_SH : GLS_EX, &gh);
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

void
size_watch_start(struct ginode *ip, struct size_watch *w)
{
	ip->watch = w;
}

/* If this node kept the locks and were lost, the next writer would wait. */
void
size_watch_stop(struct ginode *ip)
{
	struct glock *gl;

	release_holder(&ip->watch->watching);
	release_holder(&ip->watch->appending);
	ip->watch = NULL;
	for (unsigned type = GL_WATCH; type <= GL_APPEND; type++)
		if ((gl = glock_find(ip->fs, type, ip->addr)) != NULL &&
		    gl->refs == 0)
			glock_expire(gl);
}

/* size_watch.6 ends. */
void
size_watch_share(struct glock *gl)
{
	if (gl->unshared) {
		gl->unshared = false;
		supply_retry(gl, GL_APPEND);
	}
}

/* size_watch.1 */
void
size_watch_before_release(struct glock *gl)
{
	supply_retry(gl, GL_WATCH);
}

/* size_watch.2; resumable after EINTR. */
static int
announce_size(struct glock *inode, struct announcement *a)
{
	struct gfs *fs = inode->fs;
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

void
size_watch_announce(struct ginode *ip, uint64_t old_size)
{
	struct announcement now = { .formal = ip->formal, .size = ip->size },
			    *later;
	struct gfs *fs = ip->fs;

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

/* size_watch.3 */
void
size_watch_answer(struct ginode *ip, void (*fn)(struct size_watch *, uint64_t))
{
	struct size_watch *w = ip->watch;
	struct gholder gh;

	while (w->watching != NULL && w->watching->gl->demand) {
		gholder_init(&gh);
		if (glock_lock(ip->fs, GL_SIZE, ip->addr, GLS_SH,
			GLF_NOEXP | GLF_NOCACHE, &gh) == 0 &&
		    od_get64(gh.gl->lm.lvb) == ip->formal)
			fn(w, od_get64(gh.gl->lm.lvb + 8));
		release_holder(&w->watching);
		supply_retry(ip->gl, GL_WATCH);
		glock_release(&gh);
	}
}

/* size_watch.5 */
int
size_watch_append_lock(struct ginode *ip)
{
	int error;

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
