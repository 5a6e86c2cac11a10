/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a direct overwrite and its fdatasync go on, with new times, while
 * the other calls of the mount wait for a full array.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"

#define SECOND UINT64_C(1000000)
#define BLOCK  4096UL

static struct gfs *fs;
static struct ginode *image;
static uint64_t mapped; /* the only block that the full array accepts */
static bool full;
static unsigned running;

static struct sim_fate
judge_request(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	bool refused =
	    full && op != IO_READ && op != IO_FLUSH && off != mapped * BLOCK;

	return (struct sim_fate){ .error = refused ? ENOSPC : 0 };
}

static void
start_call(void (*fn)(void *))
{
	running++;
	ATF_REQUIRE(env_spawn(vol_env(), fn, NULL, "call") != NULL);
	env_sleep(vol_env(), 5 * SECOND);
}

static void
overwrite_image(void *arg)
{
	static _Alignas(DEV_ALIGN) uint8_t block[BLOCK];
	struct gfs_write w = { .buf = block, .len = BLOCK, .direct = true };

	ATF_REQUIRE_EQ(0, gfs_write_as(image, &w));
	ATF_REQUIRE_EQ(0, gfs_fsync(image, true));
	running--;
}

static void
write_large_file(void *arg)
{
	static uint8_t data[64 * BLOCK];
	struct ginode *ip = pair_file(pair.root[0], "large", 1, 1);
	size_t put;

	while (full)
		ATF_REQUIRE_EQ(0,
		    gfs_write(ip, data, sizeof(data), 0, true, &put));
	gfs_iput(ip);
	running--;
}

/* Each transaction is as small as an update of the times. */
static void
change_modes(void *arg)
{
	struct ginode *ip;
	char name[16];

	for (unsigned i = 0; full; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		ip = pair_find(pair.root[0], name);
		ATF_REQUIRE_EQ(0,
		    gfs_setattr(ip, &(struct stat){ .st_mode = 0600 },
			GFS_SET_MODE));
		gfs_iput(ip);
	}
	running--;
}

/* The truncation waits for the held write inside its transaction. */
static void
truncate_held_file(void *arg)
{
	struct ginode *ip = pair_file(pair.root[0], "held", PAIR_MAX, 1);

	env_sleep(vol_env(), 2 * SECOND);
	ATF_REQUIRE_EQ(0,
	    gfs_setattr(ip, &(struct stat){ .st_size = 0 }, GFS_SET_SIZE));
	gfs_iput(ip);
	running--;
}

static void
commit_log(void *arg)
{
	ATF_REQUIRE_EQ(0, log_flush(fs, LHF_NORMAL));
	running--;
}

/* logged: the times of the image go through the log, as on a local volume. */
static void
fill_array(bool logged)
{
	struct extent ext;

	fs = pair.fs[0];
	held_enable(fs, 0);
	env_sim_disk(vol_env(), judge_request, NULL);
	image = pair_file(pair.root[0], "image", PAIR_MAX, 1);
	ATF_REQUIRE_EQ(0, bmap_map(image, 0, 1, false, &ext));
	mapped = ext.blkno;
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	if (!logged)
		ATF_REQUIRE_EQ(0, log_clean_glock(image->gl, LHF_NORMAL));
	full = true;
}

static void
expect_overwrites(void)
{
	unsigned waiting = running;
	time_t before;

	ATF_REQUIRE(waiting > 0 && fs->held.n > 0);
	for (unsigned i = 0; i < 3; i++) {
		before = image->mtime.tv_sec;
		start_call(overwrite_image);
		ATF_REQUIRE_EQ_MSG(waiting, running, "the overwrite waits");
		ATF_REQUIRE(image->mtime.tv_sec > before);
	}
	full = false;
	env_sleep(vol_env(), 10 * SECOND);
	ATF_REQUIRE_EQ(0, running);
	gfs_iput(image);
}

static void
run_dirty_limit(void)
{
	fill_array(false);
	start_call(write_large_file);
	expect_overwrites();
}

ATF_TC_WITHOUT_HEAD(dirty_limit);
ATF_TC_BODY(dirty_limit, tc)
{
	pair.cache_bytes = 4 << 20;
	pair_run(run_dirty_limit);
}

static void
full_log_body(void)
{
	char name[16];

	for (unsigned i = 0; i < pair.fs[0]->log->nblocks; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(pair.root[0], name, 1, 1));
	}
	fill_array(true);
	start_call(change_modes);
	ATF_REQUIRE(compound_need(fs, fs->log->open) + fs->log->nblocks / 16 >
	    log_free(fs->log));
	expect_overwrites();
}
PAIR_CASE(full_log)

static void
waiting_seal_body(void)
{
	fill_array(true);
	start_call(truncate_held_file);
	start_call(commit_log);
	ATF_REQUIRE(fs->log->sealing);
	expect_overwrites();
}
PAIR_CASE(waiting_seal)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, dirty_limit);
	ATF_TP_ADD_TC(tp, full_log);
	ATF_TP_ADD_TC(tp, waiting_seal);
	return atf_no_error();
}
