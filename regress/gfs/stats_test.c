/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves which files a mount reports as moving between nodes: also a file that
 * moves slowly, but not the many files that another node's scan takes once.
 */

#include <atf-c.h>

#include "libgfs/common/fs.h"

static void
one_period(void *arg)
{
	struct gfs *fs = arg;

	for (unsigned i = 0; i < 5000; i++) {
		stats_contended(fs, 1000 + i);
		if (i % 10 == 0)
			stats_contended(fs, 1);
	}
	for (unsigned i = 0; i < 3; i++)
		stats_contended(fs, 2);
	env_sleep(fs->env, 5000000);
	gfs_tell(fs, "disk", 0, 0, 0);
}

ATF_TC_WITHOUT_HEAD(moves);
ATF_TC_BODY(moves, tc)
{
	static struct gfs fs;
	bool done = false;

	fs.env = env_sim_new();
	fs.state.since = env_now(fs.env);
	ATF_REQUIRE(env_spawn(fs.env, one_period, &fs, "test") != NULL);
	env_sim_run(fs.env, &done);
	ATF_CHECK_EQ(1, fs.state.sent.nturns);
	ATF_CHECK_EQ(1, fs.state.moved[0].file);
	ATF_CHECK_EQ(100, fs.state.moved[0].rate);
	ATF_CHECK_EQ(2, fs.state.moved[1].file);
	ATF_CHECK_EQ(0, fs.state.moved[2].file);
	env_free(fs.env);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, moves);
	return atf_no_error();
}
