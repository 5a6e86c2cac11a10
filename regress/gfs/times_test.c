/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves when a read of a shared volume sets the access time, which lock
 * requests that costs, and which calls may set the times of a protected file.
 */

#include <errno.h>
#include <linux/fs.h>

#include "libgfs/common/fs.h"
#include "libgfs/inode/inode.h"
#include "regress/rig/gfs/pair.h"

enum {
	SIZE = 100,
	DAY_S = 86400,
	ATIME = GFS_SET_ATIME | GFS_SET_ATIME_NOW,
	MTIME = GFS_SET_MTIME | GFS_SET_MTIME_NOW
};

/* Returns the file on node 0, which alone has its glock, in SH. */
static struct ginode *
make_aged(const char *name, time_t age)
{
	struct ginode *ip = pair_file(pair.root[1], name, SIZE, 1);
	struct stat st = { .st_atim = { inode_now(ip->fs).tv_sec - age } };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_ATIME));
	gfs_iput(ip);
	pair_down();
	pair_up();
	ip = pair_find(pair.root[0], name);
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	return ip;
}

static void
check_reads(struct ginode *ip, unsigned requests, bool sets)
{
	unsigned before = pair.asked[0][GL_INODE];
	time_t atime = ip->atime.tv_sec;

	for (unsigned i = 0; i < 5; i++)
		pair_expect(ip, SIZE, 1);
	ATF_CHECK_EQ(requests, pair.asked[0][GL_INODE] - before);
	ATF_CHECK_EQ(sets, ip->atime.tv_sec != atime);
}

static void
accessed_body(void)
{
	struct ginode *ip = make_aged("recent", DAY_S / 2), *other;
	struct gholder gh;
	struct stat st;

	check_reads(ip, 0, false);
	gfs_iput(ip);

	ip = make_aged("old", DAY_S);
	/* Another reader of this node is no refusal. */
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_SH, 0, &gh));
	check_reads(ip, 0, false);
	glock_release(&gh);
	check_reads(ip, 1, true);
	gfs_iput(ip);

	ip = make_aged("shared", DAY_S);
	other = pair_find(pair.root[1], "shared");
	ATF_REQUIRE_EQ(0, gfs_getattr(other, &st));
	check_reads(ip, 1, false);
	ATF_CHECK(gfs_steady(other));
	ATF_REQUIRE_EQ(0, inode_lock(other, GLS_SH, GLF_NOCACHE, &gh));
	glock_release(&gh);
	env_sleep(vol_env(), 10000000);
	check_reads(ip, 1, true);
	gfs_iput(other);
	gfs_iput(ip);
}
PAIR_CASE(accessed)

static void
changed_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "file", SIZE, 1);
	const struct stat st = { 0 };
	time_t before = ip->ctime.tv_sec;

	env_sleep(vol_env(), 2000000);
	ATF_CHECK_EQ(0, gfs_end_setid(ip, false));
	ATF_CHECK(ip->ctime.tv_sec > before);
	ATF_REQUIRE_EQ(0, gfs_setflags(ip, FS_APPEND_FL));
	ATF_CHECK_EQ(EPERM, gfs_setattr(ip, &st, ATIME));
	ATF_CHECK_EQ(EPERM, gfs_setattr(ip, &st, MTIME));
	ATF_CHECK_EQ(0, gfs_setattr(ip, &st, ATIME | MTIME));
	ATF_CHECK_EQ(0, gfs_end_setid(ip, false));
	ATF_REQUIRE_EQ(0, gfs_setflags(ip, FS_IMMUTABLE_FL));
	ATF_CHECK_EQ(EPERM, gfs_end_setid(ip, false));
	gfs_iput(ip);
}
PAIR_CASE(changed)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, accessed);
	ATF_TP_ADD_TC(tp, changed);
	return atf_no_error();
}
