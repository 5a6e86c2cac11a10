/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Freeing inodes that have lost their last name.
 *
 * Removing the last name puts the dinode's block into state unlinked, in the
 * same transaction; that state is the only record of the orphan.  Whoever
 * uses it last in the cluster frees it:
 *
 * U1  the deleter holds the inode in EX, has seen the block unlinked and
 *     nlink 0 under it, and then holds iopen in EX: nobody has it open;
 * U2  a node that is asked for iopen gives it up unless the inode is open
 *     there; if it is, its last close frees the inode, and it says so by
 *     asking for the inode's lock, which ends the deleter's waiting;
 * U3  whoever frees notes the formal number in the inode's value block, so
 *     that peers do not take the block for the old inode;
 * U4  what a crash leaves over is found by the allocator, and by a walk over
 *     all rgrps after a journal was replayed.  A mount that ends before its walk
 *     does leaves a note (statfs.c), and the mount that finds the note walks.
 *     No note remains if a mount dies between a replay and its first header;
 * U5  inodes that go in quick succession, and for which no program waits, ask
 *     for their locks in waves: that wakes the lock managers once for many;
 * U6  the kernel keeps an inode as long as it remembers any name of it, also one
 *     that another node has renamed or removed.  A file that can have such names
 *     is freed shortly after its last name went, unless it is open;
 * U7  a writer that finds no room waits for what is being freed, but not for
 *     files that are open elsewhere: their writers may be waiting in the same way;
 * U8  a deleter does not wait for a lost node's fence: it leaves the inode, whole
 *     or partly freed as after a crash, in the queue.  Once it has lost its
 *     contents, no node opens it again.  A freeze and an unmount stop it in the
 *     same way (gate.6), and the unmount leaves U4's note;
 * U9  only a deleter holds iopen in EX.  Other nodes poll that lock and do not
 *     queue behind the deleter, so their unmounts and other orphans do not wait.
 *
 * One fiber tries what could not be done at once; its queue is bounded, and
 * what does not fit is left to U4.
 */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "bmap.h"
#include "dir.h"
#include "ea.h"
#include "inode.h"
#include "rgrp.h"
#include "rgrp_int.h"
#include "statfs.h"
#include "unlinked.h"

#define QUEUE_MAX   1024
#define RETRY_US    20000
#define WAVE_US	    4000
#define PATIENCE_US 1000000
#define OPENING_US  200000 /* U6: between a program's lookup and its open */
#define DRAIN_US    500000
#define DRAINS	    20	     /* after so many, a writer ignores new removals */
#define PROBE_US    200000   /* U9 */
#define POSTPONE_US 1000000  /* U8 */
#define REREAD_US   60000000 /* after a disk error */
#define REPEATS_MAX 6	     /* that pause doubles up to here: an hour */
#define HOPE	    6 /* tries; after so many it is open on another node */
#define TRIES_MAX   (HOPE + 8) /* the pause doubles up to here: 5 s */

struct orphan {
	TAILQ_ENTRY(orphan) entry;
	RB_ENTRY(orphan) node;
	uint64_t addr;
	uint64_t at; /* not before, us */
	unsigned tries;
	struct ginode *cut; /* of unlinked_adopt(), with a reference */
	uint64_t since;	    /* us */
	bool postponed;	    /* U8: for a fence */
	bool paused;	    /* U8: for a freeze or the unmount */
};

struct deleter {
	TAILQ_ENTRY(deleter) entry;
	uint64_t since; /* us */
};

struct unlinked {
	struct fiber *fiber;
	TAILQ_HEAD(, orphan) queue;
	RB_HEAD(orphans, orphan) by_addr;
	unsigned n;
	struct orphan *current; /* the fiber tries it; it stays queued */
	bool stop, running;
	bool scan;    /* a walk over the rgrps is wanted, */
	bool restart; /* from the first one */
	struct rgrp_walk walk;
	bool missed;			/* the walk could not read an rgrp */
	unsigned repeats;		/* of the walk, for that reason */
	uint64_t scan_at;		/* not before, us */
	uint64_t last;			/* us: one has begun to go */
	TAILQ_HEAD(, deleter) deleters; /* other fibers; oldest first */
	unsigned locking;		/* fibers that may wait for a writer */
	unsigned freeing;		/* deleters that have all locks */
	uint64_t freed;			/* tries so far */
	uint64_t ended;			/* removals so far, by any node */
	struct waitq wq;		/* the fiber waits here */
	struct waitq idle;		/* others wait for the fiber here */
};

static int
orphan_cmp(const struct orphan *a, const struct orphan *b)
{
	return (a->addr > b->addr) - (a->addr < b->addr);
}

RB_GENERATE_INTERNAL(orphans, orphan, node, orphan_cmp, UNUSED static)

static struct orphan *enqueue(struct gfs *, uint64_t, uint64_t);

/* Steps that may be cut short by a crash and are then taken up again. */
static int
free_parts(struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	struct rgrp_hold h;
	int error = 0;

	/* U8: a file keeps its ACL for as long as it can be opened. */
	if (ip->eattr != 0 && inode_is(ip, S_IFREG) && ip->height > 0)
		error = bmap_cut(ip, 0);
	else if (ip->eattr != 0)
		error = bmap_check_range(ip, 0, UINT64_MAX);
	if (error == 0 && inode_is(ip, S_IFDIR))
		error = dir_dealloc(ip);
	if (error == 0)
		error = ea_free(ip);
	if (error == 0 && (ip->height > 0 || ip->size > 0))
		error = bmap_truncate(ip, 0);
	if (error == 0 && ip->blocks != 1)
		error = damage_found(ip->gl, ip->addr,
		    "dinode counts %llu blocks after all were freed",
		    (unsigned long long)ip->blocks);
	if (error == 0)
		error = rgrp_hold_block(fs, ip->addr, &h);
	if (error != 0)
		return error;
	error = trans_begin(fs, rgrp_log_blocks(&h, 1), 1);
	if (error == 0) {
		rgrp_free_dinode(&h, ip);
		trans_end(fs);
		error = fs_writable(fs);
	}
	rgrp_release(&h);
	return error;
}

/* Is it an orphan?  0, or why it is not ours to free. */
static int
check_orphan(struct ginode *ip)
{
	unsigned state;
	int error;

	error = inode_check_lvb(ip);
	if (error == 0)
		error = rgrp_read_state(ip->fs, ip->addr, &state);
	if (error != 0)
		return error;
	if (state != GFS2_BLKST_UNLINKED)
		return state == GFS2_BLKST_DINODE ? EBUSY : ESTALE;
	if (!ip->valid)
		error = inode_refresh(ip);
	if (error == 0 && ip->nlink != 0)
		error = damage_found(ip->gl, ip->addr,
		    "unlinked dinode has %u links", ip->nlink);
	return error;
}

/* U5 */
static void
join_wave(struct ginode *ip, struct unlinked *ul)
{
	struct gfs *fs = ip->fs;
	uint64_t now = env_now(fs->env), last = ul->last;

	ul->last = now;
	if (ip->unhurried && now - last < WAVE_US &&
	    fs->lmops->clustered(fs->lm))
		env_sleep(fs->env, WAVE_US - now % WAVE_US);
}

void
gfs_unhurried(struct ginode *ip)
{
	ip->unhurried = ip->known && ip->nlink == 0;
}

/* U9.  A short refusal may have other causes. */
static bool
has_other_deleter(struct gfs *fs, uint64_t addr)
{
	uint64_t until = env_now(fs->env) + PROBE_US;
	struct gholder *gh;

	while (iopen_get(fs, addr, GLF_TRY | GLF_REFUSABLE, UINT64_MAX, &gh) ==
	    EAGAIN) {
		if (env_now(fs->env) >= until || env_stopped())
			return true;
		env_sleep(fs->env, RETRY_US);
	}
	iopen_put(&gh);
	return false;
}

/* U7: a holder that stays, and is no deleter, may be a writer without room. */
static int
lock_orphan(struct ginode *ip, struct gholder *gh)
{
	int error;

	while ((error = glock_acquire_until(ip->gl, GLS_EX, GLF_SKIP,
		    env_now(ip->fs->env) + PROBE_US, gh)) == ETIMEDOUT) {
		if (ip->iopen == NULL && has_other_deleter(ip->fs, ip->addr))
			return EINPROGRESS;
		if (ip->fs->gate.needy > 0)
			break;
	}
	return error;
}

/* A long row of small files must not keep the gate from closing either. */
static bool
enter_gate(struct gfs *fs)
{
	return (!gfs_frozen(fs) || !gate_defers(fs) ||
		   env_now(fs->env) < fs->gate.since + DRAIN_US) &&
	    gate_try(fs);
}

/* U1; EAGAIN: another node holds iopen; ETIMEDOUT, ERESTART, EINPROGRESS: U7 to U9. */
static int
delete_orphan(struct ginode *ip, struct unlinked *ul)
{
	struct gholder gh, iopen;
	enum gate_manner manner;
	bool halfway, refusable;
	int error;

	if (ip->gone || ip->deleting || ip->opens > 0)
		return EBUSY;
	if (!enter_gate(ip->fs))
		return ip->fs->withdrawn ? EIO : ERESTART;
	manner = gate_set_manner(GATE_DEFER);
	/* Whoever is here has done what he was asked for. */
	halfway = env_halfway(false);
	refusable = env_set_refusable(true);
	ip->deleting = true;
	ip->wanted = false;
	join_wave(ip, ul);
	gholder_init(&gh);
	gholder_init(&iopen);
	ul->locking++;
	error = ip->valid ? 0 : iopen_exclude_journals(ip); /* iopen.5 */
	/* The load of a journal forgets the old inode of its block. */
	if (error == 0 && ip->gone)
		error = ESTALE;
	ul->locking--;
	if (error == 0)
		error = lock_orphan(ip, &gh);
	if (error == 0)
		error = check_orphan(ip);
	if (error == 0) {
		/* U1: our own share first, then all of it. */
		iopen_put(&ip->iopen);
		error = glock_lock(ip->fs, GL_IOPEN, ip->addr, GLS_EX,
		    GLF_TRY_1CB | GLF_NOCACHE, &iopen);
	}
	if (error == 0) {
		ul->freeing++;
		error = ip->opens == 0 ? free_parts(ip) : EBUSY;
		ul->freeing--;
	}
	ul->freed += error == 0;
	ul->ended += error == 0 || error == ESTALE;
	/* For unlinked_emptied(). */
	ip->ceded |= error == EHOSTDOWN || error == ERESTART;
	if (error == 0)
		inode_set_lvb(ip);
	if (error == 0 || error == ESTALE)
		inode_forget(ip);
	glock_release(&iopen);
	glock_release(&gh);
	if (error == 0)
		glock_expire(ip->gl);
	ip->deleting = false;
	env_wake_all(ip->fs->env, &ip->fs->verdicts);
	(void)env_set_refusable(refusable);
	env_halfway(halfway);
	(void)gate_set_manner(manner);
	gate_leave(ip->fs);
	return error;
}

void
unlinked_delete(struct ginode *ip)
{
	struct unlinked *ul = ip->fs->unlinked;
	struct deleter d = { .since = env_now(ip->fs->env) };
	int error;

	if (ul == NULL)
		return;
	TAILQ_INSERT_TAIL(&ul->deleters, &d, entry);
	error = delete_orphan(ip, ul);
	if (error == EAGAIN || error == EINPROGRESS || error == ETIMEDOUT)
		unlinked_queue(ip->fs, ip->addr, RETRY_US);
	if ((error == EHOSTDOWN || error == EIO || error == EINTR ||
		error == ERESTART) &&
	    enqueue(ip->fs, ip->addr, error == EINTR ? RETRY_US : 0) == NULL)
		unlinked_scan(ip->fs);
	TAILQ_REMOVE(&ul->deleters, &d, entry);
	env_wake_all(ip->fs->env, &ul->idle);
}

static struct orphan *
find(struct unlinked *ul, uint64_t addr)
{
	struct orphan key = { .addr = addr };

	return RB_FIND(orphans, &ul->by_addr, &key);
}

static void
drop(struct unlinked *ul, struct orphan *o)
{
	TAILQ_REMOVE(&ul->queue, o, entry);
	RB_REMOVE(orphans, &ul->by_addr, o);
	ul->n--;
	free(o);
}

/* In a full queue, an inode that is open elsewhere gives up its place. */
static bool
make_room(struct unlinked *ul)
{
	struct orphan *o;

	if (ul->n < QUEUE_MAX)
		return true;
	TAILQ_FOREACH(o, &ul->queue, entry)
		if (o->tries >= HOPE && o != ul->current && o->cut == NULL) {
			drop(ul, o);
			return true;
		}
	return false;
}

/* Its entry, new or not; NULL: there is no room. */
static struct orphan *
enqueue(struct gfs *fs, uint64_t addr, uint64_t delay_us)
{
	struct unlinked *ul = fs->unlinked;
	uint64_t at = env_now(fs->env) + delay_us;
	struct orphan *o;

	if (ul == NULL || ul->stop)
		return NULL;
	o = find(ul, addr);
	if (o == NULL) {
		if (!make_room(ul) || (o = calloc(1, sizeof(*o))) == NULL)
			return NULL;
		o->addr = addr;
		o->at = at;
		o->since = env_now(fs->env);
		TAILQ_INSERT_TAIL(&ul->queue, o, entry);
		RB_INSERT(orphans, &ul->by_addr, o);
		ul->n++;
	}
	o->at = MIN(o->at, at);
	env_wake_all(fs->env, &ul->wq);
	return o;
}

void
unlinked_queue(struct gfs *fs, uint64_t addr, uint64_t delay_us)
{
	(void)enqueue(fs, addr, delay_us);
}

void
unlinked_adopt(struct ginode *ip)
{
	struct orphan *o = enqueue(ip->fs, ip->addr, 0);

	if (o != NULL && o->cut == NULL)
		o->cut = gfs_ihold(ip);
}

/* U6; the kernel opens other kinds of inodes without telling us. */
static bool
has_old_names(const struct ginode *ip)
{
	return ip->ceded && ip->fs->lmops->clustered(ip->fs->lm) &&
	    (inode_is(ip, S_IFREG) || inode_is(ip, S_IFLNK));
}

/* U8.  A file that was empty anyway looks the same. */
bool
unlinked_emptied(const struct ginode *ip)
{
	return (has_old_names(ip) ||
		   (ip->diskflags & GFS2_DIF_TRUNC_IN_PROG) != 0) &&
	    ip->opens == 0 && ip->nlink == 0 && ip->size == 0;
}

void
unlinked_nameless(struct ginode *ip)
{
	if (ip->opens == 0 && has_old_names(ip) &&
	    enqueue(ip->fs, ip->addr, OPENING_US) == NULL)
		unlinked_scan(ip->fs);
}

bool
unlinked_found(struct gfs *fs, uint64_t addr, bool walk)
{
	const struct ginode *ip = inode_find(fs, addr);
	struct unlinked *ul = fs->unlinked;
	struct orphan *o;

	if (ul == NULL || (!walk && ul->n >= QUEUE_MAX))
		return false;
	/* In use here: its last close, or its last reference, frees it. */
	if (ip != NULL &&
	    (ip->opens > 0 || ip->deleting ||
		(ip->valid && !has_old_names(ip))))
		return true;
	/* U7: an inode known to be open elsewhere stays so for the allocator. */
	if (!walk && find(ul, addr) != NULL)
		return true;
	o = enqueue(fs, addr, 0);
	if (o != NULL)
		o->tries = 0;
	return o != NULL;
}

/* U2: it is open here; the deleter notices that its lock is wanted. */
static void
poke(struct ginode *ip)
{
	struct gholder gh;

	gholder_init(&gh);
	if (glock_acquire(ip->gl, GLS_SH, GLF_TRY_1CB | GLF_SKIP, &gh) == 0)
		glock_release(&gh);
}

static int
outcome(int error)
{
	if (error == EINTR)
		return EAGAIN;
	if (error == ERESTART || error == EINPROGRESS || error == ETIMEDOUT)
		return error;
	return error == EAGAIN || error == EHOSTDOWN || error == EIO ? error :
								       0;
}

/* Tries one.  An error means: again later. */
static int
try_one(struct gfs *fs, uint64_t addr)
{
	struct ginode *ip;
	unsigned state;
	int error;

	if (fs_writable(fs) != 0)
		return 0;
	ip = inode_find(fs, addr);
	if (ip != NULL && ip->opens > 0) {
		inode_hold(ip);
		poke(ip);
		inode_put(ip);
		return 0;
	}
	error = rgrp_read_state(fs, addr, &state);
	/* The node that wanted it has freed it. */
	if (error == 0 && state < GFS2_BLKST_UNLINKED &&
	    (ip = inode_find(fs, addr)) != NULL && ip->wanted &&
	    !iopen_safe(ip))
		inode_forget(ip);
	fs->unlinked->ended += error == 0 && state != GFS2_BLKST_UNLINKED;
	if (error != 0 || state != GFS2_BLKST_UNLINKED)
		return outcome(error);
	ip = inode_find(fs, addr);
	if ((ip == NULL || (ip->iopen == NULL && ip->gl->state == GLS_UN)) &&
	    has_other_deleter(fs, addr))
		return EINPROGRESS;
	error = inode_get(fs, addr, 0, &ip);
	if (error != 0)
		return error == EHOSTDOWN ? error : EAGAIN;
	error = delete_orphan(ip, fs->unlinked);
	/* It must not be tried a second time by the put. */
	ip->wanted = false;
	if (ip->refs == 1)
		ip->known = false;
	inode_put(ip);
	return outcome(error);
}

/* try_one(), after the rest of an adopted truncation. */
static int
try_entry(struct gfs *fs, struct unlinked *ul, struct orphan *o)
{
	struct ginode *ip = o->cut;
	struct gholder gh;
	int error = ip != NULL ? ERESTART : 0;

	if (ip != NULL && enter_gate(fs)) {
		(void)gate_set_manner(GATE_DEFER);
		ul->locking++;
		error = inode_lock(ip, GLS_EX, GLF_WITHIN, &gh);
		ul->locking--;
		ul->freeing++;
		error =
		    outcome(error != 0 ? error : inode_locked(ip, GLS_EX, 0));
		ul->freeing--;
		ul->ended++;
		glock_release(&gh);
		gate_leave(fs);
		env_halfway(false);
	}
	if (ip != NULL && (error == 0 || ul->stop)) {
		o->cut = NULL;
		inode_put(ip);
	}
	return error != 0 ? error : try_one(fs, o->addr);
}

/* The tries never end: a read-only mount that has it open cannot free it. */
static void
try_queued(struct gfs *fs, struct unlinked *ul, struct orphan *o)
{
	int error;

	ul->current = o;
	o->at = UINT64_MAX;
	error = o->paused && gate_defers(fs) ? ERESTART : try_entry(fs, ul, o);
	ul->current = NULL;
	o->paused = error == ERESTART;
	if (o->paused || error == EINPROGRESS)
		o->tries = 0;
	o->postponed = error == EHOSTDOWN;
	if (o->postponed || o->paused) {
		o->at = env_now(fs->env) + POSTPONE_US;
	} else if (error == EIO) {
		o->tries = HOPE;
		o->at = env_now(fs->env) + REREAD_US;
	} else if (error != 0) {
		o->tries += error == ETIMEDOUT; /* such a try takes long */
		o->tries = MIN(o->tries + 1, (unsigned)TRIES_MAX);
		o->at = env_now(fs->env) +
		    (o->tries < HOPE ? RETRY_US / 4 * o->tries :
				       (unsigned)RETRY_US << (o->tries - HOPE));
		TAILQ_REMOVE(&ul->queue, o, entry);
		TAILQ_INSERT_TAIL(&ul->queue, o, entry);
	} else if (o->at == UINT64_MAX) {
		drop(ul, o); /* it was not queued again meanwhile */
	}
	env_wake_all(fs->env, &ul->idle);
}

static struct orphan *
due(struct unlinked *ul, uint64_t now, uint64_t *next)
{
	struct orphan *o;

	*next = UINT64_MAX;
	TAILQ_FOREACH(o, &ul->queue, entry) {
		if (o->at <= now)
			return o;
		*next = MIN(*next, o->at);
	}
	return NULL;
}

void
unlinked_scan(struct gfs *fs)
{
	struct unlinked *ul = fs->unlinked;

	if (ul == NULL)
		return;
	ul->scan = ul->restart = true;
	ul->scan_at = ul->repeats = 0;
	env_wake_all(fs->env, &ul->wq);
	/* A dead mount has also left its change of the free space. */
	statfs_look(fs);
}

/* A part of one rgrp of the walk. */
static void
scan_step(struct gfs *fs, struct unlinked *ul)
{
	int error = fs_writable(fs);

	if (error != 0) {
		ul->scan = false;
		return;
	}
	if (ul->restart)
		memset(&ul->walk, 0, sizeof(ul->walk));
	ul->missed &= !ul->restart;
	ul->restart = false;
	error = rgrp_scan(fs, &ul->walk);
	ul->missed |= error == EIO;
	if (error == ENOENT && !ul->restart && ul->missed) {
		ul->restart = true;
		ul->scan_at =
		    env_now(fs->env) + ((uint64_t)REREAD_US << ul->repeats);
		ul->repeats += ul->repeats < REPEATS_MAX;
	} else if (error == ENOENT && !ul->restart) {
		ul->scan = false;
		statfs_note_orphans(fs, false);
		env_halfway(false);
	} else if (error != 0 && error != ENOENT) {
		env_sleep(fs->env, RETRY_US);
	}
	env_yield(fs->env);
}

/*
 * Tries each entry before the unmount, and leaves failures to U4.  True if some
 * need another round: a node that only caches iopen refuses the first try too.
 */
static bool
try_last(struct gfs *fs, struct unlinked *ul)
{
	struct orphan *o, *next;
	int error;

	TAILQ_FOREACH_SAFE(o, &ul->queue, entry, next) {
		error = try_entry(fs, ul, o);
		if (error == EAGAIN && ++o->tries < HOPE && !env_stopped())
			continue;
		ul->scan |= error != 0;
		drop(ul, o);
	}
	return ul->n > 0;
}

static void
unlinked_main(void *arg)
{
	struct gfs *fs = arg;
	struct unlinked *ul = fs->unlinked;
	struct orphan *o;
	uint64_t next;

	(void)env_set_refusable(true);
	while (!ul->stop) {
		o = due(ul, env_now(fs->env), &next);
		if (o != NULL)
			try_queued(fs, ul, o);
		else if (env_now(fs->env) < ul->scan_at)
			env_wait(fs->env, &ul->wq, MIN(next, ul->scan_at));
		else if (ul->scan && make_room(ul))
			scan_step(fs, ul);
		else
			env_wait(fs->env, &ul->wq, next);
		(void)env_pace(fs->env);
	}
	for (unsigned round = 1; try_last(fs, ul); round++)
		env_sleep(fs->env, (uint64_t)RETRY_US * round);
	ul->running = false;
	env_wake_all(fs->env, &ul->idle);
}

/* Is an inode about to be freed that was known at this time? */
static bool
hopeful(const struct gfs *fs, uint64_t when)
{
	const struct unlinked *ul = fs->unlinked;
	const struct deleter *d = TAILQ_FIRST(&ul->deleters);
	const struct orphan *o;

	TAILQ_FOREACH(o, &ul->queue, entry)
		if (o->since <= when &&
		    ((o == ul->current && ul->freeing > 0) ||
			(o->tries < HOPE && !o->postponed &&
			    !(o->paused && gate_defers(fs)))))
			return true;
	return d != NULL && d->since <= when;
}

bool
unlinked_postponed(const struct gfs *fs)
{
	const struct orphan *o;

	if (fs->unlinked != NULL)
		TAILQ_FOREACH(o, &fs->unlinked->queue, entry)
			if (o->postponed)
				return true;
	return false;
}

/* U7 */
bool
unlinked_drain(struct gfs *fs)
{
	struct unlinked *ul = fs->unlinked;
	uint64_t now = env_now(fs->env), freed;
	struct orphan *o;
	int error = 0;

	if (ul == NULL)
		return false;
	freed = ul->freed;
	/* Also what another node is freeing: trying it waits for that. */
	TAILQ_FOREACH(o, &ul->queue, entry)
		if (o->tries == 0 && o != ul->current)
			o->at = MIN(o->at, now);
	env_wake_all(fs->env, &ul->wq);
	/* A freeze drains too, and the other callers must leave then. */
	if (fs->gate.wanted)
		env_wake_all(fs->env, &ul->idle);
	while (error == 0 && ul->running && hopeful(fs, UINT64_MAX) &&
	    !env_stopped()) {
		if (gate_check(fs, GATE_LONG) != 0)
			return true;
		error = env_wait(fs->env, &ul->idle, now + DRAIN_US);
		if (fs->unlinked == NULL)
			return false;
	}
	if (error == 0 || ul->freed != freed)
		return ul->freed != freed;
	/* One try takes long, and no writer is in its way. */
	if (ul->freeing > 0 || ul->locking == 0)
		return true;
	TAILQ_FOREACH(o, &ul->queue, entry)
		o->tries = MAX(o->tries, (unsigned)HOPE);
	return false;
}

/* U9.  A file that was open on another node may have been closed since. */
static bool
find_other_deleter(struct gfs *fs)
{
	struct orphan key = { .addr = 0 }, *o;

	for (; fs->unlinked != NULL && !env_stopped() &&
	     (o = RB_NFIND(orphans, &fs->unlinked->by_addr, &key)) != NULL;
	     key.addr++) {
		key.addr = o->addr;
		if (has_other_deleter(fs, key.addr) &&
		    (o = enqueue(fs, key.addr, 0)) != NULL) {
			o->tries = 0;
			return true;
		}
	}
	return false;
}

/*
 * Later removals must not prolong the wait for ever.  The mount's own changes
 * do not wait long, since a deleter may need their system files.
 */
int
unlinked_await(struct gfs *fs, struct unlinked_wait *w)
{
	bool patient = gate_need_space(fs), halfway = env_halfway(false);
	int error;

	if (w->rounds++ < DRAINS)
		w->known = env_now(fs->env);
	w->over = !unlinked_drain(fs) && !find_other_deleter(fs);
	if (env_stopped())
		error = EINTR;
	else
		error = w->over ? 0 : gate_check(fs, GATE_LONG);
	if (!w->over && w->rounds >= DRAINS)
		w->over = !patient || !hopeful(fs, w->known);
	env_halfway(halfway);
	return error;
}

uint64_t
unlinked_count_ended(const struct gfs *fs)
{
	return fs->unlinked != NULL ? fs->unlinked->ended : 0;
}

int
unlinked_start(struct gfs *fs)
{
	struct unlinked *ul;

	ul = calloc(1, sizeof(*ul));
	if (ul == NULL)
		return ENOMEM;
	TAILQ_INIT(&ul->queue);
	TAILQ_INIT(&ul->deleters);
	RB_INIT(&ul->by_addr);
	ul->scan = statfs_has_orphans(fs);
	waitq_init(&ul->wq);
	waitq_init(&ul->idle);
	fs->unlinked = ul;
	ul->running = true;
	ul->fiber = env_spawn(fs->env, unlinked_main, fs, "unlinked");
	if (ul->fiber == NULL) {
		fs->unlinked = NULL;
		free(ul);
		return ENOMEM;
	}
	return 0;
}

void
unlinked_stop(struct gfs *fs)
{
	struct unlinked *ul = fs->unlinked;

	if (ul == NULL)
		return;
	ul->stop = true;
	env_wake_all(fs->env, &ul->wq);
	while (ul->running || !TAILQ_EMPTY(&ul->deleters))
		if (env_wait(fs->env, &ul->idle,
			env_now(fs->env) + PATIENCE_US) == ETIMEDOUT &&
		    ul->running && gfs_stands(fs))
			env_stop(fs->env, ul->fiber); /* U4 */
	if (ul->scan)
		statfs_note_orphans(fs, true);
	fs->unlinked = NULL;
	free(ul);
}
