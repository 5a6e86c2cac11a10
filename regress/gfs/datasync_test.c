/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests F6 to F8 of libgfs/inode/file.c with two simulated mounts: fdatasync
 * after an overwrite costs one write and one flush, and a power cut loses
 * nothing that fdatasync has confirmed.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/powercut.h"

#define NEVER_US 3600000000UL
#define BLOCK	 4096UL

/* Disables periodic commits. */
#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		pair.commit_us = NEVER_US;                                     \
		pair_run(name##_body);                                         \
	}

static struct plug plug;
static unsigned requests[IO_DISCARD + 1];

static int
count(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	requests[op]++;
	return 0;
}

static void
start_counting(struct gfs *fs)
{
	memset(requests, 0, sizeof(requests));
	dev_set_hook(fs->dev, count, NULL);
}

static void
expect_requests(unsigned writes, unsigned flushes, unsigned commits)
{
	ATF_REQUIRE_MSG(requests[IO_WRITE] == writes &&
		requests[IO_FLUSH] == flushes &&
		requests[IO_WRITE_FUA] == commits,
	    "%u writes, %u flushes and %u commits instead of %u, %u and %u",
	    requests[IO_WRITE], requests[IO_FLUSH], requests[IO_WRITE_FUA],
	    writes, flushes, commits);
	memset(requests, 0, sizeof(requests));
}

static int
put_block(struct ginode *ip, uint64_t lblk, uint8_t value)
{
	uint8_t buf[BLOCK];
	size_t put;

	memset(buf, value, sizeof(buf));
	return gfs_write(ip, buf, BLOCK, lblk * BLOCK, false, &put);
}

static void
expect_cheap(struct ginode *ip)
{
	uint8_t buf[BLOCK] = { 0 };
	struct gfs_write w = { .buf = buf,
		.len = BLOCK,
		.sync = true,
		.data_only = true };

	start_counting(ip->fs);
	for (uint8_t i = 0; i < 3; i++) {
		ATF_REQUIRE_EQ(0, put_block(ip, i, i));
		ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
		expect_requests(1, 1, 0);
		ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
		expect_requests(1, 1, 0);
	}
}

/* With the dinode in the log, in place, and on a volume of one node. */
static void
one_write_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);
	struct gfs *fs;

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	/* Another file's changes are no reason for a commit. */
	gfs_iput(pair_file(pair.root[0], "other", PAIR_MAX, 1));
	expect_cheap(ip);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	ATF_REQUIRE_MSG(requests[IO_WRITE_FUA] == 1, "fsync omits the times");
	dev_set_hook(ip->fs->dev, NULL, NULL);
	gfs_iput(ip);

	ip = pair_find(pair.root[1], "f");
	expect_cheap(ip);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	expect_requests(1, 1, 0); /* the dinode */
	gfs_iput(ip);

	pair_down();
	fs = vol_mount(PAIR_IMG);
	ip = pair_find(fs->root, "f");
	expect_cheap(ip);
	gfs_iput(ip);
	vol_unmount(fs);
	pair_up();
}
CASE(one_write)

static unsigned running;

static void
spawn(void (*fn)(void *), void *arg)
{
	running++;
	ATF_REQUIRE(env_spawn(vol_env(), fn, arg, "caller") != NULL);
}

static void
join(void)
{
	while (running > 0)
		env_sleep(vol_env(), 100);
}

static void
sync_main(void *arg)
{
	struct ginode *ip = arg;

	cache_wrote_direct(ip->gl);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	running--;
}

/* The first flush began too early for the other callers; they share one. */
static void
shared_flush_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	start_counting(ip->fs);
	for (unsigned i = 0; i < 8; i++)
		spawn(sync_main, ip);
	join();
	expect_requests(0, 2, 0);
	gfs_iput(ip);
}
CASE(shared_flush)

/* F8 */
static void
clean_file_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1), *there;

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	start_counting(ip->fs);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	expect_requests(0, 0, 0);

	there = pair_find(pair.root[1], "f");
	ATF_REQUIRE_EQ(0, put_block(there, 0, 2));
	ATF_REQUIRE_EQ(0, cache_write_data(there->gl));
	ATF_REQUIRE_EQ(0, gfs_sync(ip->fs));
	pair_kill(1);
	gfs_iput(there);
	pair_bury(1);
	env_sleep(vol_env(), 5000000); /* the recovery ends */
	ATF_REQUIRE_EQ(0, log_flush(ip->fs, LHF_NORMAL));
	start_counting(ip->fs);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	expect_requests(0, 1, 0);
	gfs_iput(ip);
}
CASE(clean_file)

/* F7: users sync one directory to save everything. */
static void
earlier_changes_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", 0, 0);

	ATF_REQUIRE_EQ(0, gfs_fsync(pair.root[0], false));
	ATF_REQUIRE_EQ(0, pair_write(ip, PAIR_MAX, 7));
	ATF_REQUIRE_EQ(0, gfs_fsync(pair.root[0], false));
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	ip = pair_find(pair.root[1], "f");
	pair_expect(ip, PAIR_MAX, 7);
	gfs_iput(ip);
}
CASE(earlier_changes)

/* F7: after its lock was idle, a file is overwritten without the log (F5). */
static void
earlier_overwrite_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	for (unsigned i = 0; i < 30; i++) {
		gfs_release_idle(ip->fs);
		env_sleep(vol_env(), 1000000);
	}
	ATF_REQUIRE_EQ(0, pair_write(ip, PAIR_MAX, 7));
	ATF_REQUIRE_EQ(0, gfs_fsync(pair.root[0], false));
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	ip = pair_find(pair.root[1], "f");
	pair_expect(ip, PAIR_MAX, 7);
	gfs_iput(ip);
}
CASE(earlier_overwrite)

static int
fail_flush(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	return op == IO_FLUSH ? EIO : 0;
}

static void
failed_flush_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	ATF_REQUIRE_EQ(0, put_block(ip, 0, 2));
	dev_set_hook(ip->fs->dev, fail_flush, NULL);
	ATF_REQUIRE_EQ(EIO, gfs_fsync(ip, true));
	dev_set_hook(ip->fs->dev, NULL, NULL);
	ATF_REQUIRE_EQ(EIO, gfs_fsync(ip, true));
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
}
CASE(failed_flush)

/* The changes that fdatasync must commit. */
enum change {
	CREATE,
	FILL_HOLE,     /* block 3 */
	GROW_IN_BLOCK, /* block 4 */
	APPEND,	       /* block 5 */
	SHRINK,
	PUNCH,
	ZERO,
	STUFFED,
	JDATA,
	CHANGES
};

enum {
	SIZE = 5 * BLOCK - 100,
	SIZE_MAX_SEEN = 8 * BLOCK
};

static void
resize(struct ginode *ip, off_t size)
{
	struct stat st = { .st_size = size };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
}

/* Block 3 is a hole. */
static struct ginode *
prepare(enum change change, const char *name)
{
	struct ginode *ip = pair_file(pair.root[0], name, 0, 0);

	if (change == JDATA)
		ATF_REQUIRE_EQ(0, gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	ATF_REQUIRE_EQ(0, pair_write(ip, change == STUFFED ? 99 : PAIR_MAX, 1));
	if (change != STUFFED) {
		ATF_REQUIRE_EQ(0, put_block(ip, 4, 1));
		resize(ip, SIZE);
	}
	if (change != CREATE)
		ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	/* After a hand-over to a writer the dinode is written in place (F5). */
	if (change == STUFFED) {
		struct ginode *there = pair_find(pair.root[1], name);

		ATF_REQUIRE_EQ(0, pair_write(there, 99, 1));
		gfs_iput(there);
		pair_expect(ip, 99, 1);
	}
	return ip;
}

static void
apply(enum change change, struct ginode *ip)
{
	int punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, error = 0;

	if (change == FILL_HOLE || change == GROW_IN_BLOCK || change == APPEND)
		error = put_block(ip, 3 + change - FILL_HOLE, 2);
	else if (change == SHRINK)
		resize(ip, 2 * BLOCK);
	else if (change == PUNCH)
		error = gfs_fallocate(ip, punch, BLOCK, BLOCK);
	else if (change == ZERO)
		error = gfs_fallocate(ip, FALLOC_FL_ZERO_RANGE, BLOCK, BLOCK);
	ATF_REQUIRE_EQ(0, error);
	/* A later overwrite must not hide the debt. */
	ATF_REQUIRE_EQ(0, pair_write(ip, 50, 3));
}

/* The events between the change and fdatasync. */
enum detour {
	NONE,
	EVICTED,
	LOCK_AWAY,
	OTHER_NODE_SYNCS,
	DETOURS
};

static void
survives(enum change change, enum detour detour)
{
	static uint8_t want[SIZE_MAX_SEEN], got[SIZE_MAX_SEEN];
	char name[3] = { (char)('a' + change), (char)('a' + detour), '\0' };
	struct ginode *ip = prepare(change, name);
	size_t nwant, ngot;

	plug_in(&plug, ip->fs->dev);
	apply(change, ip);
	ATF_REQUIRE_EQ(0, gfs_read(ip, want, sizeof(want), 0, &nwant));
	if (detour != NONE) {
		gfs_iput(ip);
		ip = pair_find(pair.root[detour != EVICTED], name);
	}
	if (detour == LOCK_AWAY) {
		ATF_REQUIRE_EQ(0, pair_write(ip, 50, 3));
		gfs_iput(ip);
		ip = pair_find(pair.root[0], name);
	}
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	ATF_REQUIRE_MSG(plug.n == 0, "%s: a write is not flushed", name);
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	ip = pair_find(pair.root[1], name);
	ATF_REQUIRE_EQ(0, gfs_read(ip, got, sizeof(got), 0, &ngot));
	ATF_REQUIRE_MSG(ngot == nwant && memcmp(want, got, ngot) == 0,
	    "change %u is lost after detour %u", change, detour);
	gfs_iput(ip);
	pair_down();
	pair_up();
}

static void
commits_body(void)
{
	plug.fd = open(PAIR_IMG, O_RDWR);
	ATF_REQUIRE(plug.fd != -1);
	plug.countdown = UINT_MAX;
	for (enum change c = 0; c < CHANGES; c++)
		for (enum detour d = 0; d < DETOURS; d++)
			survives(c, d);
}
CASE(commits)

static void
commit_main(void *fs)
{
	ATF_REQUIRE_EQ(0, log_flush(fs, LHF_NORMAL));
	running--;
}

/* A commit that has begun is not a commit yet. */
static void
commit_in_flight_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);

	start_counting(ip->fs);
	spawn(commit_main, ip->fs);
	while (requests[IO_WRITE] == 0)
		env_yield(vol_env());
	ATF_REQUIRE(log_owed(ip->gl));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	ATF_REQUIRE(!log_owed(ip->gl));
	join();
	gfs_iput(ip);
}
CASE(commit_in_flight)

static void
chmod_main(void *ip)
{
	struct stat st = { .st_mode = 0600 };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_MODE));
	running--;
}

/* L12: a call logs the dinode between the seal and the writes of the data. */
static void
overtake(bool sync_directory)
{
	struct ginode *ip = prepare(STUFFED, "f");

	ATF_REQUIRE_EQ(0, pair_write(ip, 99, 2));
	ATF_REQUIRE(ip->gl->unlogged);
	gfs_iput(pair_file(pair.root[0], "other", 0, 0));
	spawn(chmod_main, ip);
	ATF_REQUIRE_EQ(0, gfs_fsync(sync_directory ? pair.root[0] : ip, false));
	join();
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	ip = pair_find(pair.root[1], "f");
	pair_expect(ip, 99, 2);
	gfs_iput(ip);
}

static void
overtaken_body(void)
{
	overtake(false);
}
CASE(overtaken)

static void
other_overtaken_body(void)
{
	overtake(true);
}
CASE(other_overtaken)

/* F7: without changes for the log, no commit comes that writes the data. */
static void
overwritten_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);
	struct extent ext;
	struct bh *bh;

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	ATF_REQUIRE_EQ(0, bmap_map(ip, 0, 1, false, &ext));
	ATF_REQUIRE_EQ(0, cache_read(ip->gl, ext.blkno, BH_DATA, &bh));
	cache_dirty_data(bh);
	cache_put(bh);
	start_counting(ip->fs);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	expect_requests(1, 1, 0);
	gfs_iput(ip);
}
CASE(overwritten)

/*
 * Power cuts.  Several callers on both nodes write blocks of the same files.
 * Each write stores the next value of its block, so every byte must lie between
 * the last value that an fdatasync has confirmed and the last attempted one.
 */
enum {
	FILES = 2,
	CALLERS = 4,
	BLOCKS = 32,
	STEPS = 60
};

static const char *const names[FILES] = { "a", "b" };

static struct {
	uint8_t tried[BLOCKS], written[BLOCKS], promised[BLOCKS];
} files[FILES];

static struct rnd rnd;
static unsigned promises;

static int
step(unsigned caller, struct ginode *ip, unsigned f)
{
	uint8_t before[BLOCKS];
	unsigned b;
	int error;

	if (rnd_below(&rnd, 5) >= 2) {
		/* Mostly overwrites, and each block has one writer. */
		b = rnd_below(&rnd, rnd_below(&rnd, 6) ? 2 : BLOCKS / CALLERS);
		b = b * CALLERS + caller;
		error = put_block(ip, b, ++files[f].tried[b]);
		if (error == 0)
			files[f].written[b] = files[f].tried[b];
		return error;
	}
	memcpy(before, files[f].written, BLOCKS);
	error = gfs_fsync(ip, true);
	for (b = 0; error == 0 && b < BLOCKS; b++) {
		promises += before[b] > files[f].promised[b];
		files[f].promised[b] = MAX(files[f].promised[b], before[b]);
	}
	return error;
}

/* The lookup at each step lets the inode be evicted in between. */
static void
caller_main(void *arg)
{
	unsigned caller = *(const unsigned *)arg, f;
	struct ginode *ip;
	int error = 0;

	for (unsigned i = 0; i < STEPS && error == 0; i++) {
		f = rnd_below(&rnd, FILES);
		error = gfs_lookup(pair.root[rnd_below(&rnd, 16) == 0],
		    names[f], &ip);
		if (error != 0)
			break;
		error = step(caller, ip, f);
		gfs_iput(ip);
	}
	ATF_REQUIRE(error == 0 || plug.dead);
	running--;
}

static void
until_cut(void *arg)
{
	static unsigned ids[CALLERS] = { 0, 1, 2, 3 };

	env_sim_latency(vol_env(), 300, rnd.s);
	pair_up();
	for (unsigned f = 0; f < FILES; f++) {
		(void)gfs_unlink(pair.root[0], names[f]);
		gfs_iput(pair_file(pair.root[0], names[f], 0, 0));
	}
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	plug_in(&plug, pair.fs[0]->dev);
	plug_in(&plug, pair.fs[1]->dev);
	for (unsigned i = 0; i < CALLERS; i++)
		spawn(caller_main, &ids[i]);
	while (running > 0 && !plug.dead)
		env_sleep(vol_env(), 100);
	plug.dead = true;
	for (unsigned i = 0; i < 2; i++)
		gfs_abort(pair.fs[i], "the power is off");
	join();
	pair_bury(0);
	pair_bury(1);
	pair_down();
}

static void
after_cut(void *arg)
{
	static uint8_t buf[BLOCKS * BLOCK];
	struct ginode *ip;
	size_t got;

	pair_up();
	for (unsigned f = 0; f < FILES; f++) {
		ip = pair_find(pair.root[0], names[f]);
		memset(buf, 0, sizeof(buf));
		ATF_REQUIRE_EQ(0, gfs_read(ip, buf, sizeof(buf), 0, &got));
		for (size_t i = 0; i < sizeof(buf); i += 512)
			ATF_REQUIRE_MSG(buf[i] >=
				    files[f].promised[i / BLOCK] &&
				buf[i] <= files[f].tried[i / BLOCK],
			    "byte %zu of %s is %u, not %u to %u", i, names[f],
			    buf[i], files[f].promised[i / BLOCK],
			    files[f].tried[i / BLOCK]);
		gfs_iput(ip);
	}
	pair_down();
}

ATF_TC_WITHOUT_HEAD(power_cuts);
ATF_TC_BODY(power_cuts, tc)
{
	unsigned rounds = vol_rounds(40);

	rnd.s = vol_seed(1);
	vol_make(PAIR_IMG, 64, BLOCK, 2);
	plug.fd = open(PAIR_IMG, O_RDWR);
	ATF_REQUIRE(plug.fd != -1);
	plug.torn = true;
	for (unsigned i = 0; i < rounds; i++) {
		memset(files, 0, sizeof(files));
		pair.commit_us = i % 2 == 0 ? NEVER_US : 3000;
		plug.countdown = rnd_below(&rnd, 250);
		plug.dead = false;
		vol_run(until_cut, NULL);
		plug_lose_some(&plug, &rnd);
		vol_run(after_cut, NULL);
	}
	ATF_REQUIRE(promises > 10 * rounds);
	vol_fsck(PAIR_IMG);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, one_write);
	ATF_TP_ADD_TC(tp, shared_flush);
	ATF_TP_ADD_TC(tp, clean_file);
	ATF_TP_ADD_TC(tp, earlier_changes);
	ATF_TP_ADD_TC(tp, earlier_overwrite);
	ATF_TP_ADD_TC(tp, failed_flush);
	ATF_TP_ADD_TC(tp, commits);
	ATF_TP_ADD_TC(tp, commit_in_flight);
	ATF_TP_ADD_TC(tp, overtaken);
	ATF_TP_ADD_TC(tp, other_overtaken);
	ATF_TP_ADD_TC(tp, overwritten);
	ATF_TP_ADD_TC(tp, power_cuts);
	return atf_no_error();
}
