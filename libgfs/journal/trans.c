/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Transactions: a reservation of log space, and the buffers and revokes that
 * join the open compound.  See log.c for the numbered invariants.
 *
 * Nothing takes a transaction back: what it changed is committed with all else
 * in its compound.  So whatever may fail is done before it begins, above all
 * reading; and an operation that fails after its first change withdraws the
 * mount, which leaves all of the compound out of the journal.
 */

#include <errno.h>

#include "log_int.h"

int
revoke_cmp(const struct revoke *a, const struct revoke *b)
{
	return (a->blkno > b->blkno) - (a->blkno < b->blkno);
}

RB_GENERATE(revokes, revoke, node, revoke_cmp)

static unsigned
divide_up(unsigned n, unsigned by)
{
	return (n + by - 1) / by;
}

/* A descriptor with its addresses, and continuation blocks. */
uint32_t
log_revoke_blocks(const struct gfs *fs, unsigned n)
{
	if (n == 0)
		return 0;
	if (n <= fs->ldptrs)
		return 1;
	return 1 + divide_up(n - fs->ldptrs, fs->inptrs);
}

uint32_t
compound_need(const struct gfs *fs, const struct compound *c)
{
	return c->nmeta + divide_up(c->nmeta, fs->ldptrs) + c->njdata +
	    divide_up(c->njdata, fs->databufs) +
	    log_revoke_blocks(fs, c->nrevokes) + 1;
}

/*
 * What a transaction can add to the need of any compound: its blocks, a
 * descriptor per started group of each kind, its revokes.
 */
static unsigned
trans_cost(const struct gfs *fs, unsigned blocks, unsigned revokes)
{
	unsigned cost = 1;

	if (blocks > 0)
		cost += blocks + divide_up(blocks, fs->databufs) + 1;
	if (revokes > 0)
		cost += log_revoke_blocks(fs, revokes);
	return cost;
}

/* The calling fiber's own transaction. */
static struct trans *
current(struct gfs *fs)
{
	struct trans *tr = env_local();

	ASSERT(tr != NULL && tr->fs == fs);
	return tr;
}

bool
trans_active(struct gfs *fs)
{
	struct trans *tr;

	if (env_self() == NULL)
		return false;
	tr = env_local();
	return tr != NULL && tr->fs == fs;
}

/* Too much of the cache cannot go: let the log fiber catch up first. */
static bool
too_dirty(const struct gfs *fs)
{
	size_t max = cache_base_limit(fs->cache),
	       logged = MAX(max, (size_t)1024);

	return fs->cache->nordered > max / 2 ||
	    fs->log->open->nmeta > logged / 4 || fs->log->ail_total > logged;
}

/*
 * L9.  A full array stops all commits, but accepts direct overwrites.  So their
 * updates of the times, one dinode for each file, ignore the limit for dirty
 * data, and other transactions leave a part of the log to them.
 */
static bool
has_room(const struct logstate *ls, unsigned cost, bool times)
{
	const struct compound *c = ls->open;
	uint32_t need =
	    compound_need(ls->fs, c) + c->reserved + cost + LOG_KEEP;

	if (times)
		return need <= log_free(ls);
	return need + ls->nblocks / 32 <= log_free(ls) && !too_dirty(ls->fs);
}

/*
 * Waiters are woken by every transaction that ends and by the log fiber,
 * and look again at everything, for the compound may be another by then.  A seal
 * may wait for a transaction that waits for a held write.  An update of the
 * times passes it: L3 still holds, and such an update does not yield.
 */
static int
wait_for_room(struct logstate *ls, unsigned blocks, unsigned cost, bool times)
{
	struct gfs *fs = ls->fs;

	for (;;) {
		if (fs->withdrawn)
			return EIO;
		if (ls->stopping)
			return EROFS;
		if ((ls->sealing && !times) ||
		    (ls->frozen && blocks > 0)) { /* L11 */
			env_wait(fs->env, &ls->wq_gate, UINT64_MAX);
			continue;
		}
		if (has_room(ls, cost, times))
			return 0;
		ls->space_wanted = true;
		log_kick(ls);
		env_wait(fs->env, &ls->wq_space, UINT64_MAX);
	}
}

static int
begin_transaction(struct gfs *fs, unsigned blocks, unsigned revokes, bool times)
{
	struct logstate *ls = fs->log;
	struct trans *tr;
	unsigned cost;
	int error;

	if (fs->withdrawn)
		return EIO;
	if (ls == NULL || fs->readonly)
		return EROFS;
	ASSERT(env_local() == NULL);
	cost = trans_cost(fs, blocks, revokes);
	/* More than half of the log would starve everybody else. */
	if (blocks > ls->nblocks / 2 || cost > ls->nblocks / 2)
		return ENOSPC;
	tr = calloc(1, sizeof(*tr));
	if (tr == NULL)
		return ENOMEM;
	/* Every long change of the volume is a loop of transactions. */
	(void)env_pace(fs->env);
	error = wait_for_room(ls, blocks, cost, times);
	if (error != 0) {
		free(tr);
		return error;
	}
	tr->fs = fs;
	tr->blocks = blocks;
	tr->revokes = revokes;
	tr->cost = cost;
	ls->open->active++;
	ls->open->reserved += cost;
	env_set_local(tr);
	env_halfway(true);
	return 0;
}

int
trans_begin(struct gfs *fs, unsigned blocks, unsigned revokes)
{
	return begin_transaction(fs, blocks, revokes, false);
}

int
trans_begin_times(struct gfs *fs)
{
	return begin_transaction(fs, 1, 0, true);
}

bool
trans_log_is_full(const struct gfs *fs)
{
	return fs->log == NULL ||
	    !has_room(fs->log, fs->log->nblocks / 32, true);
}

void
trans_end(struct gfs *fs)
{
	struct logstate *ls = fs->log;
	struct trans *tr = current(fs);
	struct compound *c = ls->open;

	/* L3: the compound that was open at the beginning still is. */
	ASSERT(c->active > 0 && c->reserved >= tr->cost);
	/* A damaged volume can make an operation do more than it counted. */
	ASSERT(fs->withdrawn ||
	    (tr->pinned <= tr->blocks && tr->revoked <= tr->revokes));
	c->active--;
	c->reserved -= tr->cost;
	env_set_local(NULL);
	free(tr);
	if (c->active == 0)
		env_wake_all(fs->env, &ls->wq_idle);
	if (ls->space_wanted)
		env_wake_all(fs->env, &ls->wq_space);
	if (compound_need(fs, c) >= ls->nblocks / 5 * 2)
		log_kick(ls);
}

void
trans_names(struct gfs *fs)
{
	current(fs)->names = true;
}

int
trans_close(struct gfs *fs, int error)
{
	const struct trans *tr = current(fs);
	bool durable = fs->opts.sync || (fs->opts.dirsync && tr->names);

	if (error != 0 && tr->changed)
		gfs_withdraw(fs, "an operation failed halfway: %s",
		    strerror(error));
	trans_end(fs);
	return error == 0 && durable ? log_flush(fs, LHF_NORMAL) : error;
}

/* The pending revoke of a block, cancelled or not. */
static struct revoke *
revoke_find(struct compound *c, uint64_t blkno)
{
	struct revoke key;

	key.blkno = blkno;
	return RB_FIND(revokes, &c->revokes, &key);
}

/*
 * The block's next image comes before the revokes of the same flush and must
 * survive them (L6).  The record stays: images in earlier flushes exist.
 */
static void
revoke_cancel(struct compound *c, uint64_t blkno)
{
	struct revoke *r = revoke_find(c, blkno);

	if (r == NULL || r->cancelled)
		return;
	r->cancelled = true;
	c->nrevokes--;
	r->gl->nrevokes--;
}

/* The lock is not free to go before this is committed, L7. */
static void
revoke_add(struct gfs *fs, struct glock *gl, uint64_t blkno)
{
	struct compound *c = fs->log->open;
	struct revoke *r = revoke_find(c, blkno);

	if (r != NULL && !r->cancelled)
		return;
	if (r == NULL) {
		r = calloc(1, sizeof(*r));
		if (r == NULL) {
			gfs_withdraw(fs, "out of memory");
			return;
		}
		r->blkno = blkno;
		RB_INSERT(revokes, &c->revokes, r);
	}
	r->gl = gl;
	r->cancelled = false;
	c->nrevokes++;
	gl->nrevokes++;
}

/* At the commit, or when the log is given up. */
void
revokes_end(struct revokes *tree, struct revokes *keep)
{
	struct revoke *r;
	bool counted;

	while ((r = RB_ROOT(tree)) != NULL) {
		RB_REMOVE(revokes, tree, r);
		counted = !r->cancelled && r->gl != NULL;
		if (counted)
			r->gl->nrevokes--;
		r->gl = NULL;
		if (counted && keep != NULL)
			RB_INSERT(revokes, keep, r);
		else
			free(r);
	}
}

/*
 * A tail that passes the revoked images is a second record too, so a header that
 * releases every lock gets no body.  A log without room soon moves its tail.
 */
void
revokes_repeat(struct logstate *ls)
{
	const struct compound *oldest = ail_sort(ls);
	struct compound *c = ls->open;
	const struct bh *bh;
	struct revoke *r;

	while (oldest != NULL && oldest->number < ls->done &&
	    compound_need(ls->fs, c) + LOG_KEEP + ls->nblocks / 32 <
		log_free(ls) &&
	    (r = RB_ROOT(&ls->revoked)) != NULL) {
		RB_REMOVE(revokes, &ls->revoked, r);
		bh = cache_find(ls->fs->cache, r->blkno);
		if ((bh == NULL || bh->bd == NULL) && /* L6 */
		    RB_INSERT(revokes, &c->revokes, r) == NULL)
			c->nrevokes++;
		else
			free(r);
	}
	revokes_end(&ls->revoked, NULL);
}

void
trans_unrevoke(struct gfs *fs, uint64_t blkno)
{
	ASSERT(trans_active(fs));
	revoke_cancel(fs->log->open, blkno);
}

static void
count(struct compound *c, bool jdata, int by)
{
	if (jdata)
		c->njdata += (unsigned)by;
	else
		c->nmeta += (unsigned)by;
}

/*
 * Pins the buffer in the open compound.  It may be sealed or on an AIL at the
 * same time: those memberships are about older images and end on their own.
 */
static void
trans_add(struct bh *bh, bool jdata)
{
	struct gfs *fs = bh->fs;
	struct compound *c = fs->log->open;
	struct trans *tr = current(fs);
	struct bd *bd = bh->bd;

	ASSERT(bh->flags & BH_UPTODATE);
	tr->changed = true;
	if ((bh->flags & BH_ORDERED) && fs->log->sealed != NULL)
		fs->log->moved_to = c->number; /* L12 */
	/* Its image will have what was changed without the log. */
	if (bh->flags & BH_UNLOGGED)
		bh->flags &= ~(BH_UNLOGGED | BH_DATA | BH_DIRTY);
	if (bh->flags & (BH_GONE | BH_DATA)) {
		gfs_withdraw_for(fs, HOLD_END_DAMAGE,
		    "block %llu is damaged: it is used twice; unmount the "
		    "volume on all nodes and run fsck.gfs",
		    (unsigned long long)bh->blkno);
		return;
	}
	/* next_logged() finds it before the file's cached data. */
	LIST_REMOVE(bh, gl_entry);
	LIST_INSERT_HEAD(&bh->gl->bufs, bh, gl_entry);
	if (bd == NULL) {
		bd = calloc(1, sizeof(*bd));
		if (bd == NULL) {
			gfs_withdraw(fs, "out of memory");
			return;
		}
		bd->bh = bh;
		bd->gl = bh->gl;
		bd->blkno = bh->blkno;
		bh->bd = bd;
	}
	revoke_cancel(c, bh->blkno);
	if (bd->open) {
		if (bd->jdata != jdata) {
			count(c, bd->jdata, -1);
			count(c, jdata, 1);
			bd->jdata = jdata;
		}
		return;
	}
	/* Counted once, however many compounds it is pinned in. */
	if (!bd->sealed)
		bd->gl->nlog++;
	bd->open = true;
	bd->jdata = jdata;
	TAILQ_INSERT_TAIL(&c->open, bd, open_entry);
	count(c, jdata, 1);
	tr->pinned++;
	bh->flags |= BH_PINNED;
	cache_settle(bh);
}

void
trans_add_times(struct bh *bh)
{
	trans_add(bh, false);
}

void
trans_add_meta(struct bh *bh)
{
	bh->gl->owed = bh->fs->log->open->number;
	trans_add(bh, false);
}

void
trans_add_jdata(struct bh *bh)
{
	bh->gl->owed = bh->fs->log->open->number;
	trans_add(bh, true);
}

bool
log_owed(const struct glock *gl)
{
	return gl->fs->log != NULL && gl->owed > gl->fs->log->done;
}

/* Off whichever AIL it is on. */
void
bd_leave_ail(struct bd *bd)
{
	if (bd->ail == NULL)
		return;
	if (bd->home)
		TAILQ_REMOVE(&bd->ail->ail2, bd, ail_entry);
	else
		TAILQ_REMOVE(&bd->ail->ail1, bd, ail_entry);
	bd->ail = NULL;
	bd->gl->nail--;
	bd->gl->fs->log->ail_total--;
}

/*
 * Takes a buffer out of the log.  Returns whether an image of it may be
 * replayed, that is, whether it needs a revoke.
 */
static bool
bd_drop(struct bh *bh)
{
	struct compound *c = bh->fs->log->open;
	struct bd *bd = bh->bd;
	bool logged;

	logged =
	    bd->sealed || bd->ail != NULL || revoke_find(c, bh->blkno) != NULL;
	bd_leave_ail(bd);
	if (bd->open || bd->sealed)
		bd->gl->nlog--;
	if (bd->open) {
		TAILQ_REMOVE(&c->open, bd, open_entry);
		count(c, bd->jdata, -1);
		bd->open = false;
	}
	bh->bd = NULL;
	bh->flags &= ~(BH_PINNED | BH_DIRTY);
	bd->bh = NULL;
	/* The flush in flight still lists a sealed one, and frees it. */
	if (!bd->sealed)
		free(bd);
	return logged;
}

/* The buffer when no disk request on it is in flight, or NULL. */
static struct bh *
quiet_buffer(struct gfs *fs, uint64_t blkno)
{
	struct bh *bh;

	for (;;) {
		bh = cache_find(fs->cache, blkno);
		if (bh == NULL || !(bh->flags & (BH_READING | BH_WRITING)))
			return bh;
		env_wait(fs->env, &bh->wq, UINT64_MAX);
	}
}

void
trans_add_revoke(struct glock *gl, uint64_t blkno)
{
	struct gfs *fs = gl->fs;
	struct trans *tr = current(fs);
	struct bh *bh = quiet_buffer(fs, blkno);
	bool logged;

	tr->revoked++;
	tr->changed = true;
	/* C4: what is not cached has no image, but may have had a revoke. */
	if (bh != NULL && bh->bd != NULL)
		logged = bd_drop(bh);
	else
		logged = revoke_find(fs->log->open, blkno) != NULL;
	/*
	 * A dinode always has one: its lock tells the next holder that the
	 * inode is gone, so it must wait until that is true for ever.
	 */
	if (logged || (gl->type == GL_INODE && gl->number == blkno))
		revoke_add(fs, gl, blkno);
	if (bh != NULL)
		cache_detach(bh);
}

/*
 * File data that the flush in flight has to bring home before its header: the
 * block is free only when the next compound commits, and until then a crash
 * would show what it held before.
 */
static bool
owed(const struct gfs *fs, const struct bh *bh)
{
	return bh != NULL && (bh->flags & BH_DATA) && (bh->flags & BH_DIRTY) &&
	    fs->log != NULL && fs->log->sealed != NULL && !fs->withdrawn;
}

void
cache_forget(struct gfs *fs, uint64_t blkno)
{
	struct bh *bh = quiet_buffer(fs, blkno);

	while (owed(fs, bh)) {
		env_wait(fs->env, &fs->log->wq_flush, UINT64_MAX);
		bh = quiet_buffer(fs, blkno);
	}
	if (bh == NULL)
		return;
	if (bh->bd == NULL) {
		cache_detach(bh);
	} else if (current(fs)->revoked < current(fs)->revokes) {
		trans_add_revoke(bh->gl, blkno);
	} else {
		/* Nobody has reckoned with that for file data. */
		gfs_withdraw_for(fs, HOLD_END_DAMAGE,
		    "block %llu is damaged: it is freed as data, but is not a "
		    "data block; unmount the volume on all nodes and run "
		    "fsck.gfs",
		    (unsigned long long)blkno);
	}
}

void
log_on_commit_image(struct bh *bh, void (*fn)(struct bh *, const uint8_t *))
{
	if (bh->fs->withdrawn)
		return;
	ASSERT(bh->bd != NULL && bh->bd->open);
	bh->bd->fn_image = fn;
}

/* Iterates over the lock's buffers on an AIL; *left begins as their number. */
static struct bh *
next_logged(const struct glock *gl, struct bh *bh, unsigned *left)
{
	if ((*left)-- == 0)
		return NULL;
	do
		bh = bh == NULL ? LIST_FIRST(&gl->bufs) :
				  LIST_NEXT(bh, gl_entry);
	while (bh != NULL && (bh->bd == NULL || bh->bd->ail == NULL));
	return bh;
}

/*
 * The revokes that let a lock go: its images are home, and no replay may put
 * them over what another node writes next.
 */
static int
revoke_logged(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	struct bh *bh = NULL;
	unsigned left = MIN(gl->nail, fs->ldptrs * 4u), logged;
	int error;

	error = trans_begin(fs, 0, left);
	if (error != 0)
		return error;
	logged = gl->nail;
	while (left > 0 && (bh = next_logged(gl, bh, &logged)) != NULL) {
		/* Pinned again, or not home yet: the next round takes it. */
		if (bh->bd->open || bh->bd->sealed ||
		    (bh->flags & (BH_DIRTY | BH_WRITING)))
			continue;
		bd_drop(bh);
		revoke_add(fs, gl, bh->blkno);
		cache_settle(bh);
		left--;
	}
	trans_end(fs);
	return 0;
}

/* Writes home whatever of this lock the log has committed. */
static int
write_logged(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	struct bh **v, *bh = NULL;
	unsigned logged = gl->nail;
	size_t n = 0, i;
	int error;

	v = calloc(MAX(logged, 1u), sizeof(struct bh *));
	if (v == NULL)
		return ENOMEM;
	while ((bh = next_logged(gl, bh, &logged)) != NULL) {
		if (!(bh->flags & (BH_DIRTY | BH_WRITING)))
			continue;
		cache_hold(bh);
		v[n++] = bh;
	}
	error = cache_writeback(fs, v, n);
	for (i = 0; i < n; i++)
		cache_put(v[i]);
	free(v);
	return error;
}

/* Does the device show all metadata of the lock? */
static bool
is_all_home(const struct glock *gl)
{
	unsigned logged = gl->nail;
	struct bh *bh = NULL;

	while ((bh = next_logged(gl, bh, &logged)) != NULL)
		if (bh->flags & (BH_DIRTY | BH_WRITING))
			return false;
	return gl->nlog == 0;
}

int
log_write_home(struct glock *gl, bool *home)
{
	int error = gl->nail > 0 ? write_logged(gl) : 0;

	*home = is_all_home(gl);
	return error;
}

/* The revokes go with the next commit.  A failed write has withdrawn (W3). */
void
log_limit_glock(struct glock *gl)
{
	enum {
		LOGGED_MAX = 4096
	};

	if (gl->nail <= gl->nlog + LOGGED_MAX || gl->limiting ||
	    !gl->fs->lmops->clustered(gl->fs->lm))
		return;
	gl->limiting = true;
	if (write_logged(gl) == 0)
		(void)revoke_logged(gl);
	gl->limiting = false;
}

/* ail.1 */
static int
write_logged_and_sweep(struct glock *gl)
{
	int error = ail_sweep(gl->fs->log);

	return error != 0 || is_all_home(gl) ? error : write_logged(gl);
}

int
log_share_glock(struct glock *gl, uint32_t lhflags)
{
	struct gfs *fs = gl->fs;
	int error = fs->withdrawn ? EIO : 0;

	while (error == 0 && (gl->nrevokes > 0 || !is_all_home(gl)))
		error = gl->nlog > 0 || gl->nrevokes > 0 ?
		    log_flush(fs, lhflags) :
		    write_logged_and_sweep(gl);
	if (error != 0 || !glock_in_log(gl))
		return error;
	fs->log->due = fs->log->open->number; /* L13, ail.4 */
	/*
	 * The disk may lose the home writes, also those of an earlier sweep.  A
	 * reader would then keep the old blocks in its cache, past the replay.
	 */
	return cache_flush_device(fs);
}

static int
clean_glock(struct glock *gl, uint32_t lhflags, bool sweep)
{
	struct gfs *fs = gl->fs;
	bool tried = !sweep;
	int error = 0;

	if (fs->withdrawn)
		return EIO;
	if (fs->log == NULL)
		return 0;
	ASSERT(!trans_active(fs));
	/*
	 * Usually two rounds: commit; then home, and a header with a new tail.
	 * A buffer that is not home holds the tail back, so revokes are needed
	 * then.  Each round looks anew, since flushes of others may have done
	 * part of it.
	 */
	while (error == 0 && glock_in_log(gl)) {
		if (gl->nlog == 0 && gl->nail > 0) {
			error = tried ? write_logged(gl) :
					write_logged_and_sweep(gl);
			if (error == 0 && !tried && ail_sort(fs->log) == NULL)
				error = log_move_tail(gl, lhflags);
			tried = true;
			if (error == 0 && gl->nail == 0)
				continue;
			if (error == 0)
				error = revoke_logged(gl);
		}
		if (error == 0)
			error = log_flush(fs, lhflags);
	}
	return error;
}

int
log_clean_glock(struct glock *gl, uint32_t lhflags)
{
	return clean_glock(gl, lhflags, true);
}

int
log_revoke_glock(struct glock *gl, uint32_t lhflags)
{
	return clean_glock(gl, lhflags, false);
}
