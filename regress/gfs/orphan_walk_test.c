/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests U4 of unlinked.c: a mount frees the removed file that a dead node had
 * open, at whatever moment of that mount the node has died.
 */

#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/volume.h"

enum {
	REQUEST_US = 1000,
	STEP_US = 5000,
	SETTLE_US = 10000000
};

static struct {
	struct simlm_opts victim, heir;
	struct gfs *fs; /* of the victim */
	uint64_t delay;
	bool is_dead;
} t;

static struct gfs *
mount_node(struct simlm_opts *opts)
{
	const struct gfs_mount gm = { .device = "disk",
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = opts,
		.table = "demo:data" };
	char why[512] = "";
	struct gfs *fs;

	opts->node++;
	ATF_REQUIRE_MSG(gfs_mount(vol_env(), &gm, &fs, why, sizeof(why)) == 0,
	    "%s", why);
	return fs;
}

static void
kill_victim(void *arg)
{
	env_sleep(vol_env(), t.delay);
	simlm_kill(t.victim.cluster, t.victim.node);
	gfs_abort(t.fs, "killed by the test");
	t.is_dead = true;
}

static struct ginode *
open_orphan(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs), *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "f", S_IFREG | 0600, 0, 0, NULL, NULL, true, &ip));
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	ATF_REQUIRE_EQ(0, gfs_unlink(root, "f"));
	ATF_REQUIRE_EQ(0, gfs_fsync(root, false));
	gfs_iput(root);
	return ip;
}

/* Returns true if the victim has died before the end of the heir's mount. */
static bool
try_moment(void)
{
	struct ginode *ip;
	struct gfs *fs;
	uint64_t addr;
	unsigned state;
	bool is_early;

	t.fs = mount_node(&t.victim);
	ip = open_orphan(t.fs);
	addr = ip->addr;
	t.is_dead = false;
	ATF_REQUIRE(env_spawn(vol_env(), kill_victim, NULL, "killer") != NULL);
	fs = mount_node(&t.heir);
	is_early = t.is_dead;
	env_sleep(vol_env(), SETTLE_US);
	gfs_closed(ip);
	gfs_iput(ip);
	(void)gfs_unmount(t.fs);
	ATF_REQUIRE_EQ(0, rgrp_read_state(fs, addr, &state));
	ATF_CHECK_EQ_MSG(GFS2_BLKST_FREE, state, "death after %llu us",
	    (unsigned long long)t.delay);
	vol_unmount(fs);
	return is_early;
}

static void
try_moments(void *arg)
{
	t.victim.cluster = t.heir.cluster = simlm_new(vol_env(), 1, 500);
	t.heir.node = 10000;
	env_sim_fixed(vol_env(), REQUEST_US);
	while (try_moment())
		t.delay += STEP_US;
	ATF_CHECK(t.delay > STEP_US);
	simlm_free(t.victim.cluster);
}

ATF_TC_WITHOUT_HEAD(death_during_mount);
ATF_TC_BODY(death_during_mount, tc)
{
	vol_make("disk", 64, 4096, 2);
	vol_run(try_moments, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, death_during_mount);
	return atf_no_error();
}
