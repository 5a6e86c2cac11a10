/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a replay can be interrupted (R3 and R11 of recovery.c, undo.6).
 * A mount moves old files, and ends at each of its requests in turn; the disk
 * keeps its cache.  The replay then loses the power at each of its requests,
 * and the disk loses a part of its cache.  Or the disk refuses each block in
 * turn.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/faulty_disk.h"
#include "regress/rig/gfs/pair.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))
#define FILES	 4

static struct gfs *fs;
static char why[256];
static unsigned synced; /* files whose move was acknowledged */
static uint64_t wall;	/* us; each vol_run() starts the clock anew */

static void
begin_run(void)
{
	env_sleep(vol_env(), wall += 60000000);
	faulty_attach();
}

static struct ginode *
open_dir(char side, unsigned i)
{
	const char name[] = { side, (char)('0' + i), '\0' };
	struct ginode *dir;

	if (gfs_lookup(fs->root, name, &dir) == ENOENT)
		OK(gfs_create(fs->root, name, S_IFDIR | 0700, 0, 0, NULL, NULL,
		    true, &dir));
	return dir;
}

static void
make_files(void *arg)
{
	struct ginode *dir;

	fs = vol_mount(PAIR_IMG);
	for (unsigned i = 0; i < FILES; i++) {
		gfs_iput(open_dir('b', i));
		dir = open_dir('a', i);
		gfs_iput(pair_file(dir, "f", 1, (uint8_t)i));
		gfs_iput(dir);
	}
	vol_unmount(fs);
}

static void
make_volume(void)
{
	vol_make(PAIR_IMG, 32, FAULTY_BSIZE, 1);
	vol_run(make_files, NULL);
	faulty_open(PAIR_IMG);
}

/* Two commits, then an unmount.  Without FUA, a flush follows each header. */
static void
move_files(void *countdown)
{
	struct ginode *from[FILES], *to[FILES], *ip;

	begin_run();
	OK(faulty_mount(&fs, why, sizeof(why)));
	held_enable(fs, 0);
	dev_set_traits(fs->dev, FAULTY_BSIZE, false);
	for (unsigned i = 0; i < FILES; i++) {
		from[i] = open_dir('a', i);
		to[i] = open_dir('b', i);
	}
	OK(log_flush(fs, LHF_NORMAL));
	faulty.countdown = *(uint32_t *)countdown;
	synced = 0;
	for (unsigned i = 0; i < FILES; i++) {
		(void)gfs_rename(from[i], "f", to[i], "f", 0);
		if (gfs_create(to[i], "new", S_IFREG | 0600, 0, 0, NULL, NULL,
			true, &ip) == 0)
			gfs_iput(ip);
		if (i % 2 == 1 && gfs_fsync(to[i], false) == 0)
			synced = i + 1;
		gfs_iput(from[i]);
		gfs_iput(to[i]);
	}
	(void)gfs_unmount(fs);
}

static void
replay_by_mount(void *arg)
{
	begin_run();
	if (faulty_mount(&fs, why, sizeof(why)) != 0)
		return;
	gfs_abort(fs, "the power is off");
	(void)gfs_unmount(fs);
}

static void
replay_by_checker(void *arg)
{
	begin_run();
	(void)faulty_check(true);
	ATF_REQUIRE_MSG(faulty.res.findings == 0, "%s", faulty.report);
}

static unsigned
count_names(char side, unsigned i)
{
	struct ginode *dir = open_dir(side, i), *ip;
	bool found = gfs_lookup(dir, "f", &ip) == 0;

	if (found) {
		pair_expect(ip, 1, (uint8_t)i);
		gfs_iput(ip);
	}
	gfs_iput(dir);
	return found;
}

static void
verify_files(void *arg)
{
	begin_run();
	ATF_REQUIRE_MSG(faulty_mount(&fs, why, sizeof(why)) == 0, "%s", why);
	for (unsigned i = 0; i < FILES; i++) {
		ATF_REQUIRE_MSG(count_names('a', i) + count_names('b', i) == 1,
		    "file %u has not one name", i);
		ATF_REQUIRE(i >= synced || count_names('b', i) == 1);
	}
	vol_unmount(fs);
	OK(faulty_check(false));
	ATF_REQUIRE_MSG(faulty.res.findings == 0, "%s", faulty.report);
}

static void
finish_repair(void *arg)
{
	begin_run();
	OK(faulty_check(true));
	ATF_REQUIRE_MSG(faulty.res.losses == 0 && !faulty.res.drastic, "%s",
	    faulty.report);
}

/* False if the replay has ended before the cut. */
static bool
cut_replay(void (*replay)(void *), uint32_t end, uint32_t cut, unsigned percent)
{
	struct rnd r = { vol_seed(0) + (uint64_t)end * 1000 + cut };
	uint64_t before;
	bool interrupted;

	faulty_rewind();
	vol_run(move_files, &end);
	before = faulty.requests;
	faulty.countdown = cut;
	faulty.stopped = false;
	vol_run(replay, NULL);
	interrupted = faulty.stopped;
	(void)fprintf(stderr, "end %u, cut %u, %u %%\n", end, cut, percent);
	faulty_cut(before, &r, percent);
	if (replay == replay_by_checker)
		vol_run(finish_repair, NULL);
	vol_run(verify_files, NULL);
	return interrupted;
}

static void
cut_everywhere(void (*replay)(void *))
{
	uint32_t requests = FAULTY_NEVER;

	make_volume();
	vol_run(move_files, &requests);
	requests = (uint32_t)faulty.requests;
	for (uint32_t end = 0; end <= requests; end++)
		for (uint32_t cut = 0; cut_replay(replay, end, cut, 50); cut++)
			if (replay == replay_by_mount)
				(void)cut_replay(replay, end, cut, 0);
}

ATF_TC_WITHOUT_HEAD(mount);
ATF_TC_BODY(mount, tc)
{
	cut_everywhere(replay_by_mount);
}

ATF_TC_WITHOUT_HEAD(checker);
ATF_TC_BODY(checker, tc)
{
	cut_everywhere(replay_by_checker);
}

static void
expect_refusal(void *refusals)
{
	begin_run();
	*(unsigned *)refusals += faulty_check(true) == faulty.write_error;
}

static void
expect_mark(void *arg)
{
	begin_run();
	ATF_REQUIRE(faulty_mount(&fs, why, sizeof(why)) != 0);
}

static uint64_t planned[64];
static size_t nplanned;

/* The checker writes the files' blocks, statfs, and the clean header. */
static void
plan_replay(void *arg)
{
	const struct check_opts opts = { 0 };
	struct check_result res;
	struct dev *dev;
	size_t len;

	OK(dev_open(vol_env(), NULL, faulty.fd, true, &dev));
	OK(check_volume(vol_env(), dev, &opts, &res));
	for (uint64_t off = 0;
	     dev_next_change(res.plan, &off, &len, FAULTY_BSIZE); off += len) {
		ATF_REQUIRE(nplanned < NITEMS(planned));
		planned[nplanned++] = off / FAULTY_BSIZE;
	}
	dev_close(res.plan);
	dev_close(dev);
}

/* The next replay may restore only some of the files of statfs. */
static uint32_t
sum_system_files(void)
{
	uint8_t b[FAULTY_BSIZE];
	struct dinode di;
	uint32_t sum = 0;

	for (size_t i = 0; i < nplanned; i++) {
		faulty_read(planned[i], b);
		if (dinode_decode(&di, b, sizeof(b), planned[i],
			GFS2_MAX_META_HEIGHT) == OD_OK &&
		    (di.flags & GFS2_DIF_SYSTEM) != 0)
			sum += od_crc32(b, sizeof(b));
	}
	return sum;
}

ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	static const int errors[] = { ENOSPC, EREMOTEIO, ENODATA };
	uint32_t end = 8; /* two commits */
	uint32_t sum;
	unsigned refusals = 0;

	make_volume();
	vol_run(move_files, &end);
	faulty_open(PAIR_IMG);
	vol_run(plan_replay, NULL);
	sum = sum_system_files();
	for (size_t i = 0; i < nplanned; i++) {
		faulty_rewind();
		faulty.unwritable = planned[i];
		faulty.write_error = errors[i % NITEMS(errors)];
		vol_run(expect_refusal, &refusals);
		ATF_REQUIRE_EQ(sum, sum_system_files());
		faulty.unwritable = 0;
		vol_run(verify_files, NULL);
	}
	ATF_REQUIRE(synced == FILES && refusals == nplanned);

	/* A write in doubt may still land. */
	faulty_rewind();
	faulty.unwritable = planned[nplanned - 1];
	faulty.write_error = EIO;
	vol_run(expect_refusal, &refusals);
	faulty.unwritable = 0;
	vol_run(expect_mark, NULL);
}

/* The cache goes after the search for the head, and the flush succeeds. */
static void
lose_cache(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	if (op != IO_FLUSH)
		return;
	faulty_cut(faulty.requests, &(struct rnd){ 0 }, 100);
	env_sim_trace(vol_env(), NULL, NULL);
}

static void
replay_without_cache(void *arg)
{
	env_sim_trace(vol_env(), lose_cache, NULL);
	replay_by_mount(NULL);
	faulty_cut(0, arg, 50);
}

ATF_TC_WITHOUT_HEAD(lost_before_flush);
ATF_TC_BODY(lost_before_flush, tc)
{
	make_volume();
	for (uint32_t i = 0; i < 4 * 8; i++) {
		faulty_rewind();
		vol_run(move_files, &(uint32_t){ i / 4 });
		faulty.countdown = 1 + i % 4;
		vol_run(replay_without_cache, &(struct rnd){ i });
		vol_run(verify_files, NULL);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, mount);
	ATF_TP_ADD_TC(tp, checker);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, lost_before_flush);
	return atf_no_error();
}
