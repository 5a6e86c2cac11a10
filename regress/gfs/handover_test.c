/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves glops.1 to glops.3 of libgfs/volume/glops.c and ail.1 to ail.4 of
 * libgfs/journal/ail.c: what a hand-over of a lock costs, and that the images
 * which it leaves in the log never undo another node's write.
 */

#include <errno.h>
#include <linux/fs.h>
#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/replayable.h"
#include "regress/rig/gfs/trio.h"

#define SECOND UINT64_C(1000000)

enum {
	STUFFED = 1000,
	BLOCKS = 5000,
	RECORD = 100,
	COMMIT_TRIPS = 4, /* body and data, flush, header, flush */
	HOME_TRIPS = 2,	  /* write, flush */
	HEADER_TRIPS = 2,
	SWEEP_BUFFERS = 4096
};

static struct trio_node *const a = &trio.node[0], *const b = &trio.node[1],
			       *const c = &trio.node[2];
static struct log_stats before;
static unsigned running;
static uint64_t commit_us;

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	trio_up(commit_us);
	gfs_iput(pair_file(c->root, "f", BLOCKS, 1));
	gfs_iput(pair_file(c->root, "g", BLOCKS, 1));
	gfs_iput(pair_file(c->root, "stuffed", STUFFED, 1));
	(*body)();
	trio_down();
}

static void
run(void (*body)(void))
{
	trio_make();
	vol_run(mounted, (void *)&body);
	vol_check(TRIO_IMG);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body);                                              \
	}

/* Starts to count the work of node a. */
static void
start_counting(void)
{
	env_sleep(vol_env(), SECOND / 10);
	a->trips = a->blocks = 0;
	log_stats(a->fs, &before);
}

static uint64_t
count_revokes(void)
{
	return a->fs->log->stats.revokes - before.revokes;
}

static uint64_t
count_headers(void)
{
	return a->fs->log->stats.headers - before.headers;
}

#define EXPECT_TRIPS(n) ATF_REQUIRE_EQ_MSG(n, a->trips, "%u trips", a->trips)

/* Makes the file this many records longer than it was at first. */
static void
grow(struct trio_node *n, const char *name, uint8_t records)
{
	ATF_REQUIRE_EQ(0,
	    pair_write(trio_find(n, name), BLOCKS + (size_t)records * RECORD,
		records));
}

static void
expect(struct trio_node *n, const char *name, uint8_t records)
{
	pair_expect(trio_find(n, name), BLOCKS + (size_t)records * RECORD,
	    records);
}

/* Returns a's lock of the file f, in SH and with an image in the log. */
static struct glock *
share_file(void)
{
	struct glock *gl = trio_find(a, "f")->gl;

	grow(a, "f", 2);
	expect(b, "f", 2);
	ATF_REQUIRE(gl->state == GLS_SH && replayable_has(gl->number));
	return gl;
}

static void
kill_a(void)
{
	a->mortal = trio.loses = true;
	trio_cut();
	env_sleep(vol_env(), SECOND);
}

/* b's write goes home, and leaves b's log, before a's journal is replayed. */
static void
write_and_replay(void)
{
	grow(b, "f", 3);
	grow(c, "f", 4);
	ATF_REQUIRE_EQ(0, gfs_fsync(trio_find(c, "f"), false));
	kill_a();
	expect(b, "f", 4);
}

static void
start_call(void (*fn)(void *), void *arg)
{
	running++;
	ATF_REQUIRE(env_spawn(vol_env(), fn, arg, "call") != NULL);
	env_sleep(vol_env(), 3 * SECOND);
}

static void
write_file(void *node)
{
	grow(node, "f", 3);
	running--;
}

static void
reader_body(void)
{
	(void)share_file();
	for (uint8_t i = 3; i < 6; i++) {
		start_counting();
		grow(a, "f", i);
		EXPECT_TRIPS(0);
		expect(b, "f", i);
		EXPECT_TRIPS(COMMIT_TRIPS + HOME_TRIPS);
		ATF_REQUIRE_EQ(0, count_revokes());
	}
}
CASE(reader)

static void
writer_body(void)
{
	grow(a, "f", 2);
	start_counting();
	grow(b, "f", 3);
	EXPECT_TRIPS(COMMIT_TRIPS + HOME_TRIPS + HEADER_TRIPS);
	ATF_REQUIRE_EQ(0, count_revokes());
	write_and_replay();
}
CASE(writer)

/* The ways out of SH. */

static void
then_writer_body(void)
{
	(void)share_file();
	start_counting();
	grow(b, "f", 3);
	EXPECT_TRIPS(HEADER_TRIPS);
	write_and_replay();
}
CASE(then_writer)

static void
then_deferred_body(void)
{
	struct glock *gl = share_file();
	struct gholder gh;

	gholder_init(&gh);
	ATF_REQUIRE_EQ(0, glock_acquire(gl, GLS_DF, 0, &gh));
	ATF_REQUIRE(gl->state == GLS_DF && !replayable_has(gl->number));
	glock_release(&gh);
	write_and_replay();
}
CASE(then_deferred)

/* b converts during a's hold time, so a's own conversion is a deadlock. */
static void
then_unwinding_body(void)
{
	struct glock *gl = share_file();

	running++;
	ATF_REQUIRE(env_spawn(vol_env(), write_file, b, "call") != NULL);
	gl->hold_until = gl->fair_until = env_now(vol_env()) + GLOCK_HOLD_US;
	gl->used_at = env_now(vol_env());
	env_sleep(vol_env(), 100);
	ATF_REQUIRE(gl->state == GLS_SH && gl->demand && !gl->demoting);
	grow(a, "f", 3);
	ATF_REQUIRE_EQ(0, running);
	write_and_replay();
}
CASE(then_unwinding)

static void
then_trimming_body(void)
{
	struct glock *gl;
	struct ginode *ip = pair_find(a->root, "f");
	uint64_t number = gfs_ino(ip);
	unsigned max = a->fs->glocks.max;

	ATF_REQUIRE_EQ(0, pair_write(ip, BLOCKS + 2 * RECORD, 2));
	expect(b, "f", 2);
	gfs_iput(ip);
	ATF_REQUIRE(replayable_has(number));
	a->fs->glocks.max = 0;
	for (unsigned i = 0; i < 20; i++)
		glock_trim(a->fs);
	a->fs->glocks.max = max;
	env_sleep(vol_env(), SECOND);
	gl = glock_find(a->fs, GL_INODE, number);
	ATF_REQUIRE(gl == NULL && !replayable_has(number));
	write_and_replay();
}
CASE(then_trimming)

static void
release_idle(void)
{
	env_sleep(vol_env(), 21 * SECOND);
	gfs_release_idle(a->fs);
	env_sleep(vol_env(), SECOND);
}

static void
then_idle_body(void)
{
	struct glock *gl = share_file();

	cache_inval(gl, true); /* idle.3 */
	for (unsigned i = 0; i < 3; i++)
		release_idle();
	ATF_REQUIRE(gl->state == GLS_UN && !replayable_has(gl->number));
	write_and_replay();
}
CASE(then_idle)

/* log_limit_glock() needs no holder, so it may revoke under SH. */
static void
then_revokes_body(void)
{
	struct ginode *ip = trio_find(a, "f");
	struct gholder gh;
	struct bh *bh;

	(void)share_file();
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_SH, 0, &gh));
	ATF_REQUIRE_EQ(0, inode_bh(ip, &bh));
	ATF_REQUIRE_EQ(0, trans_begin(a->fs, 0, 1));
	trans_add_revoke(ip->gl, bh->blkno);
	trans_end(a->fs);
	cache_put(bh);
	glock_release(&gh);
	ATF_REQUIRE(ip->gl->nail == 0 && replayable_has(ip->addr));
	write_and_replay();
}
CASE(then_revokes)

/* glops.1.  A pending revoke is committed before the lock falls to SH. */
static void
pending_revoke_body(void)
{
	struct ginode *ip = trio_find(a, "f");
	struct gholder gh;

	grow(a, "f", 2);
	ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
	ATF_REQUIRE_EQ(0, ail_sweep(a->fs->log));
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_EX, 0, &gh));
	ATF_REQUIRE_EQ(0, trans_begin(a->fs, 0, 1));
	trans_add_revoke(ip->gl, ip->addr);
	trans_end(a->fs);
	glock_release(&gh);
	ATF_REQUIRE(ip->gl->nrevokes == 1 && replayable_has(ip->addr));
	expect(b, "f", 2);
	ATF_REQUIRE(ip->gl->state == GLS_SH && !replayable_has(ip->addr));
	write_and_replay();
}
CASE(pending_revoke)

/* ail.4, and L13 of log.c for that header. */
static void
then_period_body(void)
{
	struct glock *gl = share_file();

	log_stats(a->fs, &before);
	env_sleep(vol_env(), 5 * commit_us);
	ATF_REQUIRE(count_headers() == 2 && !replayable_has(gl->number));
	start_counting();
	grow(b, "f", 3);
	EXPECT_TRIPS(0);
}
ATF_TC_WITHOUT_HEAD(then_period);
ATF_TC_BODY(then_period, tc)
{
	commit_us = 10 * SECOND;
	run(then_period_body);
}

/* The last demotion was refused, and has left its target behind. */
static void
journaled_data_body(void)
{
	struct ginode *ip = trio_find(a, "f");

	ATF_REQUIRE_EQ(0, gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	(void)share_file();
	grow(a, "f", 3);
	ip->gl->target = GLS_SH;
	ip->gl->remote = true;
	ATF_REQUIRE_EQ(0, gfs_setflags(ip, 0));
	grow(a, "f", 4);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	kill_a();
	expect(b, "f", 4);
}
CASE(journaled_data)

/* glops.2 */
static void
unasked_body(void)
{
	struct glock *gl = share_file();

	grow(a, "f", 3);
	release_idle();
	ATF_REQUIRE(gl->state == GLS_SH && !replayable_has(gl->number));
}
CASE(unasked)

static void
system_file_body(void)
{
	struct ginode *ip = a->fs->rindex;
	struct gholder gh;

	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_EX, 0, &gh));
	ATF_REQUIRE_EQ(0, trans_begin(a->fs, TR_DINODE, 0));
	ATF_REQUIRE_EQ(0, trans_close(a->fs, inode_update(ip)));
	glock_release(&gh);
	ATF_REQUIRE_EQ(0, inode_lock(b->fs->rindex, GLS_SH, 0, &gh));
	glock_release(&gh);
	ATF_REQUIRE(ip->gl->state == GLS_SH && !replayable_has(ip->addr));
}
CASE(system_file)

/*
 * The flush after the hand-over fails, and loses a's unflushed writes.  b reads
 * before the replay, and changes the file after it.
 */
static void
failed_flush_body(void)
{
	struct ginode *ip = trio_find(b, "f");
	struct stat st = { .st_mode = 0640 };
	struct gholder gh;

	grow(a, "f", 2);
	ATF_REQUIRE_EQ(0, gfs_fsync(trio_find(a, "f"), false));
	gholder_init(&gh);
	ATF_REQUIRE_EQ(0, glock_acquire(ip->gl, GLS_SH, GLF_SKIP, &gh));
	glock_release(&gh);
	a->mortal = trio.loses = trio.unnoticed = true;
	trio.countdown = 1;
	ATF_REQUIRE_EQ(EIO, gfs_sync(a->fs));
	expect(b, "f", 2);
	simlm_kill(trio.lm, a->opts.node);
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_MODE));
	expect(c, "f", 2);
}
CASE(failed_flush)

/* A sweep has written the dinode of g, and nothing has flushed it. */
static void
swept_body(void)
{
	grow(a, "g", 2);
	ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
	ATF_REQUIRE_EQ(0, ail_sweep(a->fs->log));
	start_counting();
	expect(b, "g", 2);
	ATF_REQUIRE(a->trips == 1 && a->blocks == 0);
}
CASE(swept)

/* A lost node's SH admits readers, and no writer before the replay. */
static void
lost_sharer_body(void)
{
	(void)share_file();
	a->mortal = trio.loses = trio.unnoticed = true;
	simlm_lose(trio.lm, a->opts.node);
	trio_cut();
	expect(b, "f", 2);
	start_call(write_file, b);
	ATF_REQUIRE_EQ(1, running);
	simlm_fence(trio.lm, a->opts.node);
	env_sleep(vol_env(), 3 * SECOND);
	ATF_REQUIRE_EQ(0, running);
	expect(c, "f", 3);
}
CASE(lost_sharer)

static void
sync_file(void *node)
{
	grow(node, "f", 3);
	ATF_REQUIRE_EQ(0, gfs_fsync(trio_find(node, "f"), false));
	running--;
}

/* b's conversion to EX is granted at a's death, before the replay. */
static void
dead_sharer_body(void)
{
	(void)share_file();
	a->mortal = trio.loses = trio.unnoticed = true;
	simlm_end(trio.lm, a->opts.node, SIMLM_EXIT, 5 * SECOND);
	trio_cut();
	start_call(sync_file, b);
	ATF_REQUIRE_EQ(1, running);
	env_sleep(vol_env(), 5 * SECOND);
	ATF_REQUIRE_EQ(0, running);
	expect(c, "f", 3);
}
CASE(dead_sharer)

static void
frozen_body(void)
{
	struct glock *gl = share_file();
	char why[256];
	uint64_t id;

	ATF_REQUIRE_EQ(0,
	    gfs_freeze(c->fs, 60 * SECOND, &id, why, sizeof(why)));
	ATF_REQUIRE(!replayable_has(gl->number));
	start_counting();
	glock_demand(gl, GLS_UN);
	glock_run(gl);
	env_sleep(vol_env(), SECOND);
	ATF_REQUIRE(gl->state == GLS_UN && a->blocks == 0);
	ATF_REQUIRE_EQ(0, gfs_thaw(c->fs, id, why, sizeof(why)));
	write_and_replay();
}
CASE(frozen)

/* glops.3 */
static void
overwrite_in_turn(const char *name, size_t size, bool synced)
{
	struct ginode *ip = trio_find(a, name);

	ATF_REQUIRE_EQ(0, pair_write(ip, size, 2));
	pair_expect(trio_find(b, name), size, 2);
	ATF_REQUIRE(replayable_has(ip->addr));
	for (uint8_t i = 3; i < 6; i++) {
		start_counting();
		ATF_REQUIRE_EQ(0, pair_write(ip, size, i));
		if (synced)
			ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
		pair_expect(trio_find(b, name), size, i);
		ATF_REQUIRE(!replayable_has(ip->addr));
		ATF_REQUIRE_EQ(i == 3 ? 2 : 0, count_headers());
	}
}

static void
overwritten_body(void)
{
	overwrite_in_turn("f", BLOCKS + 1, false);
	overwrite_in_turn("f", BLOCKS + 2, true);
	overwrite_in_turn("stuffed", STUFFED + 1, false);
	overwrite_in_turn("stuffed", STUFFED + 2, true);
}
CASE(overwritten)

/* ail.1 */
static void
next_locks_body(void)
{
	(void)trio_find(a, "g");
	grow(a, "f", 2);
	grow(a, "g", 2);
	expect(b, "f", 2);
	start_counting();
	expect(b, "g", 2);
	EXPECT_TRIPS(0);
	grow(b, "f", 3);
	grow(b, "g", 3);
	EXPECT_TRIPS(HEADER_TRIPS);
	write_and_replay();
	expect(c, "g", 3);
}
CASE(next_locks)

static void
sweep_log(void *log)
{
	ATF_REQUIRE_EQ(0, ail_sweep(log));
}

/* ail.3.  A second demotion waits for the sweep, and then needs no revoke. */
static void
two_sweeps_body(void)
{
	struct logstate *ls = a->fs->log;
	char name[16];

	for (unsigned i = 0; i < 500; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(a->root, name, 1, 1));
	}
	ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
	ls->credit = SWEEP_BUFFERS; /* as after some demotions */
	ATF_REQUIRE(env_spawn(vol_env(), sweep_log, ls, "sweep") != NULL);
	env_sleep(vol_env(), 1);
	ATF_REQUIRE(ls->credit == 0 && ail_sort(ls) != NULL);
	sweep_log(ls);
	ATF_REQUIRE_MSG(ail_sort(ls) == NULL, "the first sweep still writes");
}
CASE(two_sweeps)

/* The dinode of g is committed, not home, and pinned again. */
static void
pinned_again_body(void)
{
	(void)trio_find(a, "g");
	grow(a, "f", 2);
	grow(a, "g", 2);
	ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
	grow(a, "g", 3);
	start_counting();
	grow(b, "f", 3);
	ATF_REQUIRE(count_revokes() == 1 && count_headers() == 1);
	write_and_replay();
	expect(c, "g", 3);
}
CASE(pinned_again)

static void
sync_node(void *node)
{
	ATF_REQUIRE_EQ(0, gfs_sync(((struct trio_node *)node)->fs));
	running--;
}

/* The commit that is in flight at the demotion has the old tail. */
static void
beside_commit_body(void)
{
	(void)trio_find(b, "f");
	(void)trio_find(a, "g");
	for (uint64_t us = 0; us < 1000; us += 100) {
		grow(a, "f", 2);
		ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
		start_counting();
		grow(a, "g", 2);
		running++;
		ATF_REQUIRE(env_spawn(vol_env(), sync_node, a, "sync") != NULL);
		env_sleep(vol_env(), us);
		ATF_REQUIRE_EQ(0,
		    gfs_setattr(trio_find(b, "f"),
			&(struct stat){ .st_size = BLOCKS }, GFS_SET_SIZE));
		ATF_REQUIRE_EQ(0, running);
		ATF_REQUIRE_MSG(count_headers() <= 2, "%u headers",
		    (unsigned)count_headers());
	}
	write_and_replay();
}
CASE(beside_commit)

static void
read_other_file(void *node)
{
	expect(node, "g", 2);
	running--;
}

/* ail.3.  The array refuses the dinode of g, and later holds its write. */
static void
full_array_body(void)
{
	(void)trio_find(a, "f");
	(void)trio_find(b, "g");
	grow(a, "g", 2);
	trio.unmapped = gfs_ino(trio_find(a, "g"));
	for (unsigned held = 0; held < 2; held++) {
		(void)share_file();
		start_counting();
		start_call(write_file, b);
		ATF_REQUIRE_MSG(running == held, "the hand-over waits");
		ATF_REQUIRE(count_revokes() == 1 && a->fs->held.n == held);
		ATF_REQUIRE_EQ(0,
		    gfs_setattr(trio_find(b, "f"),
			&(struct stat){ .st_size = BLOCKS }, GFS_SET_SIZE));
		if (held == 0)
			start_call(read_other_file, b);
	}
	trio.unmapped = 0;
	env_sleep(vol_env(), 3 * SECOND);
	ATF_REQUIRE_EQ(0, running);
	write_and_replay();
}
CASE(full_array)

/* W5 of writeback.c.  Unlike a refused write, a failed one may land later. */
static void
failed_sweep_body(void)
{
	grow(a, "g", 2);
	ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
	trio.unmapped = gfs_ino(trio_find(a, "g"));
	trio.write_error = EIO;
	ATF_REQUIRE_EQ(EIO, ail_sweep(a->fs->log));
	ATF_REQUIRE(a->fs->withdrawn);
	trio.unmapped = 0;
	kill_a();
	expect(b, "g", 2);
}
CASE(failed_sweep)

/* ail.2.  b takes a's new files one by one, however slowly. */
static void
many_files_body(void)
{
	const unsigned files = 1200, single = 3;
	struct ginode *dir[2], *ip;
	char name[16];

	ATF_REQUIRE_EQ(0,
	    gfs_create(a->root, "d", S_IFDIR | 0700, 0, 0, NULL, NULL, true,
		&dir[0]));
	dir[1] = trio_find(b, "d");
	for (unsigned i = 0; i < files; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(dir[0], name, 1, 1));
	}
	gfs_iput(dir[0]);
	ATF_REQUIRE_EQ(0, gfs_sync(a->fs));
	start_counting();
	for (unsigned i = 0; i < files; i += 7) {
		(void)snprintf(name, sizeof(name), "%u", i);
		ip = pair_find(dir[1], name);
		ATF_REQUIRE_EQ(0, pair_write(ip, 1, 2));
		gfs_iput(ip);
		ATF_REQUIRE_MSG(i > 0 || a->blocks < files / 4,
		    "the first hand-over writes %u blocks", a->blocks);
		env_sleep(vol_env(), SECOND / 5);
	}
	ATF_REQUIRE_MSG(count_headers() <= single + 1, "%llu headers",
	    (unsigned long long)count_headers());
}

CASE(many_files)

static unsigned
count_dirty(struct logstate *ls)
{
	const struct compound *compound;
	const struct bd *bd;
	unsigned n = 0;

	TAILQ_FOREACH(compound, &ls->committed, entry)
		TAILQ_FOREACH(bd, &compound->ail1, ail_entry)
			n += (bd->bh->flags & BH_DIRTY) != 0;
	return n;
}

static void
sweep_long_log(void *arg)
{
	struct gfs *fs = vol_mount(TRIO_IMG);
	struct ginode *root = gfs_root(fs);
	unsigned dirty;
	char name[16];

	for (unsigned i = 0; i < SWEEP_BUFFERS; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(root, name, 1, 1));
	}
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	dirty = count_dirty(fs->log);
	ATF_REQUIRE_MSG(dirty > SWEEP_BUFFERS, "only %u are dirty", dirty);
	for (unsigned i = 0; i < 100 && count_dirty(fs->log) == dirty; i++)
		ATF_REQUIRE_EQ(0, ail_sweep(fs->log));
	ATF_CHECK_EQ(dirty - SWEEP_BUFFERS, count_dirty(fs->log));
	gfs_iput(root);
	vol_unmount(fs);
}

/* ail.2.  With small blocks, the journal holds more than one sweep writes. */
ATF_TC_WITHOUT_HEAD(long_log);
ATF_TC_BODY(long_log, tc)
{
	vol_make(TRIO_IMG, TRIO_MIB, 512, 1);
	vol_run(sweep_long_log, NULL);
	vol_check(TRIO_IMG);
}

/* A large job often updates the statfs file, which releases its lock. */
static void
statfs_update_body(void)
{
	struct ginode *ip = pair_file(a->root, "large", 0, 0);
	unsigned logged;

	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, 16UL << 20));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	start_counting();
	logged = ip->gl->nail;
	ATF_REQUIRE_MSG(logged > 4, "the large file was swept while it grew");
	gfs_iput(pair_file(a->root, "small", STUFFED, 1));
	ATF_REQUIRE_EQ(0, statfs_sync(a->fs));
	env_sleep(vol_env(), SECOND / 10);
	ATF_REQUIRE_EQ(GLS_UN, a->fs->statfs_master->gl->state);
	ATF_REQUIRE(a->blocks > 0);
	ATF_REQUIRE_EQ_MSG(logged, ip->gl->nail, "the large file was swept");
	gfs_iput(ip);
}
CASE(statfs_update)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, reader);
	ATF_TP_ADD_TC(tp, writer);
	ATF_TP_ADD_TC(tp, then_writer);
	ATF_TP_ADD_TC(tp, then_deferred);
	ATF_TP_ADD_TC(tp, then_unwinding);
	ATF_TP_ADD_TC(tp, then_trimming);
	ATF_TP_ADD_TC(tp, then_idle);
	ATF_TP_ADD_TC(tp, then_revokes);
	ATF_TP_ADD_TC(tp, pending_revoke);
	ATF_TP_ADD_TC(tp, then_period);
	ATF_TP_ADD_TC(tp, journaled_data);
	ATF_TP_ADD_TC(tp, unasked);
	ATF_TP_ADD_TC(tp, system_file);
	ATF_TP_ADD_TC(tp, failed_flush);
	ATF_TP_ADD_TC(tp, swept);
	ATF_TP_ADD_TC(tp, lost_sharer);
	ATF_TP_ADD_TC(tp, dead_sharer);
	ATF_TP_ADD_TC(tp, frozen);
	ATF_TP_ADD_TC(tp, overwritten);
	ATF_TP_ADD_TC(tp, next_locks);
	ATF_TP_ADD_TC(tp, two_sweeps);
	ATF_TP_ADD_TC(tp, pinned_again);
	ATF_TP_ADD_TC(tp, beside_commit);
	ATF_TP_ADD_TC(tp, full_array);
	ATF_TP_ADD_TC(tp, failed_sweep);
	ATF_TP_ADD_TC(tp, many_files);
	ATF_TP_ADD_TC(tp, long_log);
	ATF_TP_ADD_TC(tp, statfs_update);
	return atf_no_error();
}
