/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Free space and number of inodes, for statfs(2).
 *
 * Every transaction that changes them adds to this node's change file, in
 * the same transaction; from time to time the change is added to the master
 * file and set to zero, both in one transaction.  So the sum of the master
 * and of all change files is exact at every commit, and no two nodes write
 * the same file in the common case.  The more a change takes of what is free, or
 * adds to it, the sooner others see it: df(1) matters on a volume that is nearly full.
 *
 * A mount holds the lock of its change file from beginning to end.  So a change file
 * whose lock is free belongs to no mount, and what is in it was left by one that died
 * or had no quorum.  Each mount moves such changes into its own file, in one
 * transaction: when it starts, and when the members have changed.
 *
 * The byte behind the counters of a change file is ours; the kernel and fsck.gfs2 do not
 * look behind the end of the file.  If it is set, a walk for orphans is owed (U4 of
 * unlinked.c).  It moves with the change.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "inode.h"
#include "quota.h"
#include "rgrp_int.h"
#include "statfs.h"
#include "unlinked.h"

#define SYNC_US 30000000
#define SOON_US 1000000 /* a hundredth of what is free */
#define NOW_US	50000	/* a tenth */

enum {
	ORPHANS_AT = OD_DINODE_SIZE + OD_STATFS_SIZE,
	HEADERS = 64, /* of rgrps, read together */
	PATIENCE_US = 1000000,
	/* A node adds its new blocks after it has released the rindex. */
	GROWN_READS = 10,
	STALE_S = 5 /* the totals are reread so long after a change */
};

struct statfs_fiber {
	struct fiber *fiber;
	bool stop, running;
	bool quota;	 /* quota_work() is due */
	bool look;	 /* at the change files of others */
	uint32_t looked; /* gfs.generation when that was done last */
	bool missed;	 /* a read or a lock failed then */
	bool orphans;	 /* as in our change file */
	uint64_t last;	 /* us: the change was added */
	uint64_t period; /* ... and is again so much later */
	uint64_t grant;	 /* of the rindex's lock, as last seen */
	unsigned reads;	 /* of the master file that are left, */
	bool read;	 /* ... and one is due */
	unsigned stale;	 /* seconds without the lock of the master file */
	struct bh *own;	 /* our change file: no transaction must read it */
	struct waitq wq, idle;
};

static void
change_of(const struct gfs *fs, struct statfs_change *sc)
{
	sc->total = fs->statfs_delta[0];
	sc->free = fs->statfs_delta[1];
	sc->dinodes = fs->statfs_delta[2];
}

/* Reads the 24 bytes of a statfs file, which is stuffed. */
static int
read_file(struct ginode *ip, int64_t v[3])
{
	struct statfs_change sc;
	struct bh *bh;
	int error;

	if (ip->height != 0 || ip->size < OD_STATFS_SIZE)
		return fs_corrupt(ip->fs, ip->addr, "statfs file: size %llu",
		    (unsigned long long)ip->size);
	error = inode_bh(ip, &bh);
	if (error != 0)
		return error;
	statfs_decode(&sc, bh->data + OD_DINODE_SIZE);
	cache_put(bh);
	v[0] = sc.total;
	v[1] = sc.free;
	v[2] = sc.dinodes;
	return 0;
}

/* In a transaction. */
static void
write_file(struct bh *bh, const struct statfs_change *sc)
{
	trans_add_meta(bh);
	statfs_encode(sc, bh->data + OD_DINODE_SIZE);
}

static uint64_t
period(const struct gfs *fs)
{
	int64_t change = llabs(fs->statfs_delta[1]);
	int64_t left = fs->statfs_total[1] + fs->statfs_delta[1];

	if (change == 0 || change < left / 100 || !fs->lmops->clustered(fs->lm))
		return SYNC_US;
	return change < left / 10 ? SOON_US : NOW_US;
}

void
statfs_change(struct gfs *fs, int64_t total, int64_t nfree, int64_t dinodes)
{
	struct statfs_fiber *sf = fs->statfs_fiber;
	struct statfs_change sc;
	struct bh *bh;

	fs->statfs_delta[0] += total;
	fs->statfs_delta[1] += nfree;
	fs->statfs_delta[2] += dinodes;
	if (fs->statfs_local == NULL)
		return;
	if (sf != NULL && period(fs) < sf->period) {
		sf->period = period(fs);
		env_wake_all(fs->env, &sf->wq);
	}
	/* A failure has withdrawn the mount. */
	if (inode_bh(fs->statfs_local, &bh) != 0)
		return;
	/* Only now: other transactions went on while the block was read. */
	change_of(fs, &sc);
	write_file(bh, &sc);
	cache_put(bh);
}

/* The blocks of our change file and of another file, and a transaction for both. */
static int
begin_with(struct ginode *ip, struct bh **other, struct bh **local)
{
	int error;

	*other = *local = NULL;
	error = inode_bh(ip, other);
	if (error == 0)
		error = inode_bh(ip->fs->statfs_local, local);
	return error != 0 ? error : trans_begin(ip->fs, 2, 0);
}

static int
sync_locked(struct gfs *fs)
{
	struct statfs_change sc, zero = { 0, 0, 0 };
	struct bh *master, *local;
	int error;

	error = read_file(fs->statfs_master, fs->statfs_total);
	if (error != 0)
		return error;
	error = begin_with(fs->statfs_master, &master, &local);
	if (error == 0) {
		/* Nothing waits in here, or changes of others would be lost. */
		sc.total = fs->statfs_total[0] += fs->statfs_delta[0];
		sc.free = fs->statfs_total[1] += fs->statfs_delta[1];
		sc.dinodes = fs->statfs_total[2] += fs->statfs_delta[2];
		write_file(master, &sc);
		write_file(local, &zero);
		memset(fs->statfs_delta, 0, sizeof(fs->statfs_delta));
		error = trans_close(fs, 0);
	}
	cache_put(master);
	cache_put(local);
	return error;
}

/* last: who unmounts does not wait for a cluster that stands still. */
static int
sync_flags(struct gfs *fs, unsigned flags, bool last)
{
	struct gholder gh;
	int error;

	if (fs->statfs_delta[0] == 0 && fs->statfs_delta[1] == 0 &&
	    fs->statfs_delta[2] == 0)
		return 0;
	error = fs_writable(fs);
	if (error == 0)
		error = (last ? inode_lock_soon : inode_lock)(fs->statfs_master,
		    GLS_EX, flags, &gh);
	if (error != 0)
		return error;
	error = sync_locked(fs);
	glock_release(&gh);
	return error;
}

int
statfs_sync(struct gfs *fs)
{
	/* The other nodes will want it soon. */
	return sync_flags(fs, GLF_NOCACHE, false);
}

bool
statfs_has_orphans(const struct gfs *fs)
{
	return fs->statfs_fiber->orphans;
}

void
statfs_note_orphans(struct gfs *fs, bool owed)
{
	struct statfs_fiber *sf = fs->statfs_fiber;
	struct bh *bh = NULL;

	if (sf == NULL || sf->orphans == owed || !gate_try(fs))
		return;
	if (inode_bh(fs->statfs_local, &bh) == 0 &&
	    trans_begin(fs, 1, 0) == 0) {
		trans_add_meta(bh);
		bh->data[ORPHANS_AT] = sf->orphans = owed;
		(void)trans_close(fs, 0);
	}
	cache_put(bh);
	gate_leave(fs);
}

/* Numbers from the disk may be anything; these cannot make a sum overflow. */
static bool
plausible(int64_t n)
{
	return n > -(INT64_C(1) << 55) && n < INT64_C(1) << 55;
}

/* Moves what is in a locked change file into ours; *moved is set if it had a change. */
static int
take_over(struct ginode *ip, bool *moved)
{
	struct statfs_change sc, zero = { 0, 0, 0 };
	struct gfs *fs = ip->fs;
	struct bh *other, *local;
	bool changed, orphans;
	int error;

	/* Its journal is half made. */
	if (ip->height != 0 || ip->size < OD_STATFS_SIZE)
		return 0;
	error = begin_with(ip, &other, &local);
	if (error == 0) {
		statfs_decode(&sc, other->data + OD_DINODE_SIZE);
		changed = sc.total != 0 || sc.free != 0 || sc.dinodes != 0;
		orphans = other->data[ORPHANS_AT] != 0;
		if (changed || orphans)
			write_file(other, &zero);
		if (changed && plausible(sc.total) && plausible(sc.free) &&
		    plausible(sc.dinodes))
			statfs_change(fs, sc.total, sc.free, sc.dinodes);
		if (orphans) {
			trans_add_meta(local);
			other->data[ORPHANS_AT] = 0;
			local->data[ORPHANS_AT] = fs->statfs_fiber->orphans =
			    true;
			unlinked_scan(fs);
		}
		*moved |= changed;
		error = trans_close(fs, 0);
	}
	cache_put(other);
	cache_put(local);
	return error;
}

/* EAGAIN: a mount has that journal; ENOENT: there is no such journal. */
static int
collect_one(struct gfs *fs, unsigned jid, bool *moved)
{
	struct gholder gh;
	struct ginode *ip;
	char name[32];
	int error;

	(void)snprintf(name, sizeof(name), "statfs_change%u", jid);
	error = gfs_lookup(fs->per_node, name, &ip);
	if (error != 0)
		return error;
	error = mount_has(fs, ip->addr) ?
	    EUCLEAN :
	    inode_lock(ip, GLS_EX, GLF_TRY | GLF_NOCACHE, &gh);
	if (error == 0) {
		error = take_over(ip, moved);
		env_halfway(false);
		glock_release(&gh);
	}
	inode_put(ip);
	if (error == 0 && quota_take_over(fs, jid) == EIO)
		fs->statfs_fiber->missed = true;
	return error;
}

/* All change files that belong to no mount.  True: no other mount writes. */
static bool
collect(struct gfs *fs, bool *moved)
{
	bool alone = true;
	int error = 0;

	fs->statfs_fiber->look = fs->statfs_fiber->missed = false;
	fs->statfs_fiber->looked = fs->generation;
	for (unsigned jid = 0;
	     jid < LM_SLOTS_MAX && error != ENOENT && error != EINTR; jid++) {
		error = jid == fs->jid ? 0 : collect_one(fs, jid, moved);
		/* Without a mount in that slot, the lock was refused only now. */
		fs->statfs_fiber->missed |= error == EIO ||
		    (error == EAGAIN && (fs->slots >> jid & 1) == 0);
		alone &= error == 0 || error == ENOENT;
	}
	return alone;
}

/* The locks of a dead mount are free when its journal is replayed. */
static void
collect_if_due(struct gfs *fs, struct statfs_fiber *sf)
{
	bool moved = false;

	sf->look |= sf->looked != fs->generation;
	while (sf->look && fs->recovering && !fs->withdrawn && !env_stopped())
		(void)env_wait(fs->env, &sf->wq, env_now(fs->env) + NOW_US);
	if (sf->look && !env_stopped())
		(void)collect(fs, &moved);
	if (moved)
		sf->period = 0;
}

void
statfs_look(struct gfs *fs)
{
	if (fs->statfs_fiber == NULL)
		return;
	fs->statfs_fiber->look = true;
	env_wake_all(fs->env, &fs->statfs_fiber->wq);
}

void
statfs_wake(struct gfs *fs)
{
	if (fs->statfs_fiber == NULL)
		return;
	fs->statfs_fiber->quota = true;
	env_wake_all(fs->env, &fs->statfs_fiber->wq);
}

/* A change that stays in its file is no damage, so errors are ignored. */
void
statfs_settle(struct gfs *fs)
{
	const struct statfs_fiber *sf = fs->statfs_fiber;
	bool moved = false;

	if ((sf->look || sf->missed || sf->looked != fs->generation) &&
	    !fs->recovering)
		(void)collect(fs, &moved);
	/* The quota file may grow, which changes the free space. */
	while ((quota_sync(fs) == ETIMEDOUT ||
		   sync_flags(fs, GLF_NOCACHE, true) == ETIMEDOUT) &&
	    env_now(fs->env) < fs->gate.until)
		continue;
}

/* Adds up the headers of n rgrps as they are on the device. */
static int
add_headers(struct gfs *fs, struct rgrp *const *rg, size_t n, uint8_t *buf,
    int64_t sum[3])
{
	struct rgrp_hdr hdr;
	struct iobatch b;
	int error;

	iobatch_init(&b);
	for (size_t i = 0; i < n; i++)
		dev_submit(fs->dev, IO_READ, rg[i]->ri.addr << fs->bshift,
		    buf + (i << fs->bshift), fs->bsize, &b);
	error = env_io_wait(fs->env, &b);
	for (size_t i = 0; error == 0 && i < n; i++) {
		if (rgrp_decode(&hdr, buf + (i << fs->bshift)) != OD_OK)
			return EUCLEAN;
		sum[0] += rg[i]->ri.data;
		sum[1] += hdr.free;
		sum[2] += hdr.dinodes;
	}
	return error;
}

/*
 * After a crash the sum may be wrong: fsck.gfs2 corrects the master file, and leaves
 * the change files as they are.  A mount that starts alone has the mount lock and has
 * allocated nothing, so the headers of the rgrps are current, and it counts anew.
 */
static void
recount(struct gfs *fs)
{
	const struct rgrps *rs = fs->rgrps;
	uint8_t *buf = dev_alloc((size_t)HEADERS << fs->bshift);
	int64_t sum[3] = { 0, 0, 0 };
	int error = buf == NULL ? ENOMEM : rgrp_fresh(fs);

	for (size_t i = 0; error == 0 && i < rs->n; i += HEADERS)
		error = add_headers(fs, rs->byindex + i,
		    MIN(rs->n - i, (size_t)HEADERS), buf, sum);
	dev_free(buf);
	for (unsigned i = 0; error == 0 && i < 3; i++)
		if (plausible(fs->statfs_total[i]) &&
		    plausible(fs->statfs_delta[i]))
			sum[i] -= fs->statfs_total[i] + fs->statfs_delta[i];
		else
			error = EUCLEAN;
	if (error != 0 || trans_begin(fs, TR_STATFS, 0) != 0)
		return;
	statfs_change(fs, sum[0], sum[1], sum[2]);
	(void)trans_close(fs, 0);
}

void
statfs_watch(struct gfs *fs)
{
	struct statfs_fiber *sf = fs->statfs_fiber;
	const struct glock *gl = fs->rindex->gl;

	if (sf == NULL || fs->withdrawn)
		return;
	/* A mount that has left may owe a walk for orphans. */
	if (sf->looked != fs->generation)
		statfs_look(fs);
	if (gl->state == GLS_UN || gl->grant_gen != sf->grant)
		sf->reads = GROWN_READS;
	sf->grant = gl->grant_gen;
	sf->stale = fs->statfs_master->gl->state == GLS_UN ? sf->stale + 1 : 0;
	if (sf->reads == 0 && sf->stale >= STALE_S && !gfs_stands(fs)) {
		sf->stale = 0;
		sf->reads = 1;
	}
	if (sf->reads == 0)
		return;
	sf->reads--;
	sf->read = true;
	env_wake_all(fs->env, &sf->wq);
}

/* Does the work for which the fiber was woken. */
static void
attend(struct gfs *fs, struct statfs_fiber *sf)
{
	bool quota = sf->quota;

	sf->quota = false;
	if (gate_enter(fs, NULL) != 0)
		return;
	collect_if_due(fs, sf);
	if (quota)
		quota_work(fs);
	gate_leave(fs);
}

static void
statfs_main(void *arg)
{
	struct gfs *fs = arg;
	struct statfs_fiber *sf = fs->statfs_fiber;
	uint64_t quotas = env_now(fs->env) + SYNC_US, next;

	(void)env_set_refusable(true);
	for (;;) {
		bool last = sf->stop, due;
		struct statvfs st;

		env_halfway(false);
		attend(fs, sf);
		if (last && sf->missed) {
			sf->look = true;
			attend(fs, sf);
		}
		if (last)
			break;
		if (sf->read && !sf->stop)
			(void)gfs_statfs(fs, &st);
		sf->read = false;
		next = MIN(sf->last + sf->period, quotas);
		if (sf->stop || (sf->quota && env_now(fs->env) < next) ||
		    env_wait(fs->env, &sf->wq, next) != ETIMEDOUT)
			continue;
		due = env_now(fs->env) >= quotas;
		sf->look |= due && sf->missed;
		/* What fails now is still in the change file. */
		if (gate_enter(fs, NULL) == 0) {
			(void)statfs_sync(fs);
			if (due)
				(void)quota_sync(fs);
			gate_leave(fs);
		}
		sf->last = env_now(fs->env);
		sf->period = fs->withdrawn ? SYNC_US : period(fs);
		if (due)
			quotas = sf->last + SYNC_US;
	}
	sf->running = false;
	env_wake_all(fs->env, &sf->idle);
}

/* The counters and the note in our change file, then those of others, then the master. */
static int
read_all(struct gfs *fs, struct statfs_fiber *sf)
{
	const int64_t *d = fs->statfs_delta;
	bool left, alone = false;
	struct gholder gh;
	struct bh *bh;
	int error;

	error = fs->statfs_local->valid ? 0 : inode_refresh(fs->statfs_local);
	if (error == 0)
		error = read_file(fs->statfs_local, fs->statfs_delta);
	if (error == 0)
		error = inode_bh(fs->statfs_local, &bh);
	if (error != 0)
		return error;
	sf->orphans = bh->data[ORPHANS_AT] != 0;
	sf->own = bh;
	left = d[0] != 0 || d[1] != 0 || d[2] != 0;
	if (!fs->recovering)
		alone = collect(fs, &left);
	error = inode_lock(fs->statfs_master, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	error = read_file(fs->statfs_master, fs->statfs_total);
	glock_release(&gh);
	if (error == 0 && left && alone)
		recount(fs);
	sf->period = left ? NOW_US : SYNC_US;
	return error;
}

int
statfs_start(struct gfs *fs)
{
	struct statfs_fiber *sf = calloc(1, sizeof(*sf));
	int error;

	if (sf == NULL)
		return ENOMEM;
	waitq_init(&sf->wq);
	waitq_init(&sf->idle);
	sf->look = true;
	sf->quota = fs->quota != NULL;
	sf->grant = fs->rindex->gl->grant_gen;
	fs->statfs_fiber = sf;
	error = read_all(fs, sf);
	sf->running = true;
	sf->last = env_now(fs->env);
	if (error == 0)
		sf->fiber = env_spawn(fs->env, statfs_main, fs, "statfs");
	if (sf->fiber != NULL)
		return 0;
	fs->statfs_fiber = NULL;
	cache_put(sf->own);
	free(sf);
	return error != 0 ? error : ENOMEM;
}

void
statfs_stop(struct gfs *fs)
{
	struct statfs_fiber *sf = fs->statfs_fiber;
	uint64_t end = env_now(fs->env) + PATIENCE_US;

	if (sf == NULL)
		return;
	sf->stop = true;
	env_wake_all(fs->env, &sf->wq);
	while (sf->running) {
		if (gfs_inquorate(fs) ||
		    (gfs_stands(fs) && env_now(fs->env) >= end))
			env_stop(fs->env, sf->fiber);
		(void)env_wait(fs->env, &sf->idle, env_now(fs->env) + NOW_US);
	}
	fs->statfs_fiber = NULL;
	cache_put(sf->own);
	free(sf);
	(void)quota_sync(fs);
	/* The lock goes with all others, once the log is at rest. */
	while (sync_flags(fs, 0, true) == ETIMEDOUT && !gfs_stands(fs))
		continue;
}

/* Two nodes' sums may cross for a moment. */
static uint64_t
not_negative(int64_t n)
{
	return n < 0 ? 0 : (uint64_t)n;
}

int
gfs_statfs(struct gfs *fs, struct statvfs *st)
{
	struct gholder gh;
	int64_t v[3];
	int error, i;

	/* Cached until a peer adds its change. */
	error = inode_lock_soon(fs->statfs_master, GLS_SH, 0, &gh);
	if (error == 0) {
		error = read_file(fs->statfs_master, fs->statfs_total);
		glock_release(&gh);
	}
	/* Of a cluster that stands still: what was true before. */
	if (error != 0 && error != ETIMEDOUT && error != EHOSTDOWN)
		return error;
	for (i = 0; i < 3; i++)
		v[i] = fs->statfs_total[i] + fs->statfs_delta[i];
	memset(st, 0, sizeof(*st));
	st->f_bsize = fs->bsize;
	st->f_frsize = fs->bsize;
	st->f_blocks = not_negative(v[0]);
	st->f_bfree = MIN(not_negative(v[1]), st->f_blocks);
	st->f_bavail = st->f_bfree;
	/* Every free block can become an inode. */
	st->f_files = not_negative(v[2]) + st->f_bfree;
	st->f_ffree = st->f_bfree;
	st->f_favail = st->f_bfree;
	st->f_namemax = GFS2_FNAMESIZE;
	return 0;
}
