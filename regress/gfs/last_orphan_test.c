/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Clean unmounts just after a removal leave no orphan for fsck.gfs2. */

#include <atf-c.h>

#include "libgfs/inode/inode.h"
#include "libgfs/inode/iopen.h"
#include "regress/rig/gfs/pair.h"

/* Node 1 has forgotten the inode, so it would not free that orphan itself. */
static void
cached_iopen_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "file", 0, 0);
	const uint64_t addr = ip->addr;
	struct gholder *gh;

	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[0], "file"));
	ATF_REQUIRE_EQ(0, iopen_get(pair.fs[1], addr, 0, UINT64_MAX, &gh));
	gfs_iput(ip);
	iopen_put(&gh);
	ATF_REQUIRE_EQ(0, iopen_get(pair.fs[1], addr, 0, UINT64_MAX, &gh));
	iopen_put(&gh);
}
PAIR_CASE(cached_iopen)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, cached_iopen);
	return atf_no_error();
}
