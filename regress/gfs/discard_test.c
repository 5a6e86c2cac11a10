/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests failed discards with two simulated mounts.  After a discard that may
 * still reach the disk, no node gets the blocks before the mount's fence,
 * whichever way the discard was sent.  A refused discard costs only the option.
 */

#include <errno.h>
#include <linux/falloc.h>

#include "libgfs/inode/rgrp_int.h"
#include "libgfs/ops/trim.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"

enum {
	BLOCK = 4096,
	LONG_US = 60000000
};

static struct {
	int error[2];	/* of the first discard, and of all later ones */
	unsigned seen;	/* discards */
	uint64_t blkno; /* where the last one began */
	bool granted;	/* node 1 has had the rgrp of that block */
} disk;

static struct sim_fate
judge(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	if (op != IO_DISCARD)
		return (struct sim_fate){ .error = 0 };
	disk.blkno = off / BLOCK;
	return (struct sim_fate){ .error = disk.error[disk.seen++ > 0] };
}

static void
fail_discards(int first, int later)
{
	disk.error[0] = first;
	disk.error[1] = later;
	disk.seen = 0;
	env_sim_disk(vol_env(), judge, NULL);
}

static void
take_rgrp(void *arg)
{
	struct rgrp *rg = rgrp_of(pair.fs[1], disk.blkno);
	struct gholder gh;

	ATF_REQUIRE_EQ(0, rgrp_lock(rg, GLS_EX, 0, &gh));
	disk.granted = true;
	glock_release(&gh);
}

static void
request_rgrp(void)
{
	disk.granted = false;
	ATF_REQUIRE_EQ(0, rgrp_fresh(pair.fs[1]));
	ATF_REQUIRE(env_spawn(vol_env(), take_rgrp, NULL, "take") != NULL);
	env_sleep(vol_env(), LONG_US);
}

static void
expect_doubt(void)
{
	struct ginode *ip;
	const char *why;

	ATF_REQUIRE(disk.seen > 0);
	ATF_REQUIRE_MSG(!disk.granted, "another node has got the blocks");
	ATF_REQUIRE(gfs_withdrawn(pair.fs[0], &why));
	ATF_REQUIRE_MSG(strstr(why, "may still reach the disk") != NULL, "%s",
	    why);
	ATF_REQUIRE_EQ(EIO, gfs_lookup(pair.root[0], "f", &ip));
	pair_kill(0);
	pair_bury(0);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE(disk.granted);
}

/* Frees two runs of blocks in one rgrp, and commits that. */
static void
punch_holes(void)
{
	const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 'f');

	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	disk.blkno = ip->addr;
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, mode, 0, BLOCK));
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, mode, 2UL * BLOCK, BLOCK));
	gfs_iput(ip);
}

static void
turn_option_on(void)
{
	pair.fs[0]->opts.discard = true;
	ATF_REQUIRE_EQ(0, trim_start(pair.fs[0]));
}

static int
trim_all(void)
{
	uint64_t trimmed;

	return gfs_trim(pair.fs[0], 0, UINT64_MAX, 0, &trimmed);
}

static void
by_fstrim_body(void)
{
	fail_discards(EIO, EIO);
	ATF_REQUIRE_EQ(EIO, trim_all());
	request_rgrp();
	expect_doubt();
}
PAIR_CASE(by_fstrim)

static void
by_option_body(void)
{
	turn_option_on();
	fail_discards(ETIMEDOUT, 0);
	punch_holes();
	env_sleep(vol_env(), LONG_US);
	request_rgrp();
	expect_doubt();
}
PAIR_CASE(by_option)

/* The other node's request causes the commit, and with it the discard. */
static void
on_demand_body(void)
{
	turn_option_on();
	fail_discards(ENOLINK, 0);
	punch_holes();
	ATF_REQUIRE_EQ(0, disk.seen);
	request_rgrp();
	expect_doubt();
}
PAIR_CASE(on_demand)

/* Both discards are in one batch. */
static void
after_refusal_body(void)
{
	turn_option_on();
	env_sim_latency(vol_env(), 0, 0);
	fail_discards(EREMOTEIO, EIO);
	punch_holes();
	request_rgrp();
	ATF_REQUIRE_EQ(2, disk.seen);
	expect_doubt();
}
PAIR_CASE(after_refusal)

static void
at_unmount_body(void)
{
	turn_option_on();
	fail_discards(EIO, EIO);
	punch_holes();
	ATF_REQUIRE_EQ(0, disk.seen);
	gfs_iput(pair.root[0]);
	ATF_CHECK_EQ(EIO, gfs_unmount(pair.fs[0]));
	ATF_CHECK(disk.seen > 0);
	pair.fs[0] = NULL;
}
PAIR_CASE(at_unmount)

static void
note_withdrawal(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	if (ended && op == IO_DISCARD)
		*(bool *)arg = gfs_withdrawn(pair.fs[0], NULL);
}

/* The mount does not wait for the batch's last answer before it withdraws. */
static void
at_once_body(void)
{
	static bool withdrawn;

	turn_option_on();
	fail_discards(EIO, EIO);
	env_sim_trace(vol_env(), note_withdrawal, &withdrawn);
	env_sim_latency(vol_env(), 100000, 1);
	punch_holes();
	request_rgrp();
	ATF_REQUIRE_EQ(2, disk.seen);
	ATF_REQUIRE(withdrawn);
	expect_doubt();
}
PAIR_CASE(at_once)

static void
refused_body(void)
{
	static const int errors[] = { EOPNOTSUPP, EREMOTEIO, EPERM, EBUSY };

	for (unsigned i = 0; i < NITEMS(errors); i++) {
		fail_discards(errors[i], errors[i]);
		ATF_REQUIRE_EQ(errors[i], trim_all());
	}
	turn_option_on();
	punch_holes();
	request_rgrp();
	ATF_CHECK(disk.granted && !pair.fs[0]->opts.discard);
	ATF_CHECK(!gfs_withdrawn(pair.fs[0], NULL));
}
PAIR_CASE(refused)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, by_fstrim);
	ATF_TP_ADD_TC(tp, by_option);
	ATF_TP_ADD_TC(tp, on_demand);
	ATF_TP_ADD_TC(tp, after_refusal);
	ATF_TP_ADD_TC(tp, at_unmount);
	ATF_TP_ADD_TC(tp, at_once);
	ATF_TP_ADD_TC(tp, refused);
	return atf_no_error();
}
