/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Counts the round trips of a commit, of the search for a journal's head, and
 * of a replay.  The journals are large enough for R10 of recovery.c.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

#define CASE(name, journal_mb)                                                 \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		sh("truncate -s 1G " PAIR_IMG " && %s/../../sbin/mkfs.gfs "    \
		   "-OqK -p lock_nolock -j 1 -J %d " PAIR_IMG,                 \
		    atf_tc_get_config_var(tc, "srcdir"), journal_mb);          \
		vol_run(name##_body, NULL);                                    \
	}

enum {
	TRIP_US = 100,
	SAMPLE_STEP = 2048, /* blocks */
	SAMPLE_BYTES = 64 * 1024
};

static uint64_t began;
static unsigned nfiles;

static void
start_counting(void)
{
	env_sim_fixed(vol_env(), TRIP_US);
	began = env_now(vol_env());
}

static void
expect_trips(unsigned most)
{
	unsigned trips = (unsigned)((env_now(vol_env()) - began) / TRIP_US);

	printf("%u trips\n", trips);
	ATF_REQUIRE_MSG(trips <= most, "%u trips, not %u", trips, most);
}

static const char *
name_file(unsigned i)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "%u", i);
	return name;
}

static void
commit_files(struct gfs *fs, unsigned n)
{
	for (; n > 0; n--, nfiles++)
		gfs_iput(
		    pair_file(fs->root, name_file(nfiles), 9, (uint8_t)nfiles));
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
}

/* The data beside the log's body, a flush, and the header. */
static void
commit_body(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *ip = pair_file(fs->root, "f", PAIR_MAX, 1);

	start_counting();
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	expect_trips(3);
	gfs_iput(ip);
	vol_unmount(fs);
}
CASE(commit, 8)

static void
expect_head(struct gfs *fs)
{
	struct log_header h;

	ATF_REQUIRE_EQ(0, recovery_head(fs, fs->journals[0], &h));
	ATF_REQUIRE_EQ(fs->log->seq - 1, h.seq);
}

/* The log wraps twice.  Each sample in turn shows its first contents again. */
static void
search_body(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct rnd rnd = { vol_seed(1) };
	uint8_t *stale[4], *good = dev_alloc(SAMPLE_BYTES);
	uint64_t at[4];

	for (unsigned i = 0; i < 4; i++) {
		at[i] = jindex_map(fs->journals[0], i * SAMPLE_STEP)
		    << fs->bshift;
		stale[i] = dev_alloc(SAMPLE_BYTES);
		ATF_REQUIRE_EQ(0,
		    dev_read(fs->dev, at[i], stale[i], SAMPLE_BYTES));
	}
	for (unsigned i = 0; fs->log->stats.blocks < 18000; i = (i + 1) % 4) {
		for (unsigned k = 0; k < 30; k++)
			commit_files(fs, 1 + rnd_below(&rnd, 12));
		expect_head(fs);
		if (fs->log->head % SAMPLE_STEP <= SAMPLE_BYTES / fs->bsize)
			continue;
		ATF_REQUIRE_EQ(0, dev_read(fs->dev, at[i], good, SAMPLE_BYTES));
		ATF_REQUIRE_EQ(0,
		    dev_write(fs->dev, at[i], stale[i], SAMPLE_BYTES));
		expect_head(fs);
		ATF_REQUIRE_EQ(0,
		    dev_write(fs->dev, at[i], good, SAMPLE_BYTES));
	}
	for (unsigned i = 0; i < 4; i++)
		dev_free(stale[i]);
	dev_free(good);
	vol_unmount(fs);
}
CASE(search, 32)

static int sector_error;

static int
fail_sector(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	const uint64_t *bad = arg;

	return op == IO_READ && *bad - off < len ? sector_error : 0;
}

/* The search's second read has the head, and a bad sector one MiB later. */
static void
bad_sector_body(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	uint64_t bad = jindex_map(fs->journals[0], 700) << fs->bshift;

	while (fs->log->head < 300)
		commit_files(fs, 1);
	dev_set_hook(fs->dev, fail_sector, &bad);
	sector_error = ENODATA;
	expect_head(fs);
	/* Some drivers report a bad sector as any other failure. */
	sector_error = EIO;
	expect_head(fs);
	vol_unmount(fs);
}
CASE(bad_sector, 32)

static void
replay_body(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *ip;

	while (log_used(fs->log) < fs->log->nblocks / 4 * 3)
		commit_files(fs, 3);
	start_counting();
	expect_head(fs);
	expect_trips(7);
	gfs_abort(fs, "the power is off");
	(void)gfs_unmount(fs);

	/* The figure includes the rest of the mount. */
	start_counting();
	fs = vol_mount(PAIR_IMG);
	expect_trips(150);
	for (unsigned i = 0; i < nfiles; i++) {
		ip = pair_find(fs->root, name_file(i));
		pair_expect(ip, 9, (uint8_t)i);
		gfs_iput(ip);
	}
	vol_unmount(fs);
}
CASE(replay, 128)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, commit);
	ATF_TP_ADD_TC(tp, search);
	ATF_TP_ADD_TC(tp, bad_sector);
	ATF_TP_ADD_TC(tp, replay);
	return atf_no_error();
}
