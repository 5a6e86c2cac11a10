/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that an unmount stops the background fibers and cleans its journal
 * while a recovery is blocked, also after those fibers have run transactions,
 * and that it leaves exact counters if the recovery is only slow.
 */

#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/inode/unlinked.h"
#include "regress/rig/gfs/pair.h"

enum {
	MINUTE_US = 60000000 /* virtual; longer than every period */
};

static void
unmount(void *arg)
{
	gfs_iput(pair.root[0]);
	vol_unmount(pair.fs[0]);
	pair.fs[0] = NULL;
}

/* Node 1 dies with a resource group, and node 0 cannot lock its journal. */
static void
block_recovery(void)
{
	gfs_iput(pair_file(pair.root[1], "theirs", PAIR_MAX, 2));
	for (unsigned i = 0; i < pair.fs[1]->rgrps->n; i++) {
		struct gholder gh;

		ATF_REQUIRE_EQ(0,
		    rgrp_lock(pair.fs[1]->rgrps->byindex[i], GLS_EX, 0, &gh));
		glock_release(&gh);
	}
	pair_delay(GL_JOURNAL, pair.fs[1]->jid);
	pair_kill(1);
	pair_bury(1);
	env_sleep(vol_env(), MINUTE_US / 60);
	ATF_REQUIRE(pair.fs[0]->recovering);
}

static void
expect_clean_journal(void)
{
	ATF_REQUIRE(env_spawn(vol_env(), unmount, NULL, "unmount") != NULL);
	env_sleep(vol_env(), MINUTE_US);
	ATF_REQUIRE_MSG(pair.fs[0]->log == NULL, "the log has not stopped");
	pair_deliver();
	env_sleep(vol_env(), MINUTE_US);
	ATF_REQUIRE_MSG(pair.fs[0] == NULL, "the unmount has not finished");
}

static void
after_statfs_sync_body(void)
{
	gfs_iput(pair_file(pair.root[0], "ours", PAIR_MAX, 1));
	ATF_REQUIRE(pair.fs[0]->statfs_delta[1] != 0);
	env_sleep(vol_env(), MINUTE_US);
	ATF_REQUIRE_EQ(0, pair.fs[0]->statfs_delta[1]);
	block_recovery();
	expect_clean_journal();
}
PAIR_CASE(after_statfs_sync)

static void
after_orphan_scan_body(void)
{
	statfs_note_orphans(pair.fs[0], true);
	unlinked_scan(pair.fs[0]);
	env_sleep(vol_env(), MINUTE_US);
	ATF_REQUIRE(!statfs_has_orphans(pair.fs[0]));
	block_recovery();
	unlinked_scan(pair.fs[0]);
	env_sleep(vol_env(), MINUTE_US / 60);
	expect_clean_journal();
}
PAIR_CASE(after_orphan_scan)

/* pair_run() ends with fsck.gfs2, which compares the statfs master file. */
static void
slow_replay_body(void)
{
	gfs_iput(pair_file(pair.root[0], "ours", PAIR_MAX, 1));
	block_recovery();
	ATF_REQUIRE(env_spawn(vol_env(), unmount, NULL, "unmount") != NULL);
	env_sleep(vol_env(), MINUTE_US / 6);
	pair_deliver();
	env_sleep(vol_env(), MINUTE_US);
	ATF_REQUIRE_MSG(pair.fs[0] == NULL, "the unmount has not finished");
}
PAIR_CASE(slow_replay)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, slow_replay);
	ATF_TP_ADD_TC(tp, after_statfs_sync);
	ATF_TP_ADD_TC(tp, after_orphan_scan);
	return atf_no_error();
}
