/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that calls on names leave an interrupted truncation alone, because
 * they hold a directory's lock, and that the file's blocks are still freed.
 */

#include <sys/statvfs.h>

#include "libgfs/inode/inode.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"

enum {
	BLOCKS = 1024
};

/* The file is as after the first transaction of T1 of bmap_trunc.c. */
static struct ginode *
make_cut(const char *name, uint64_t size)
{
	struct ginode *ip = pair_file(pair.root[0], name, PAIR_MAX, 1);
	struct gholder gh;

	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, BLOCKS * 4096UL));
	ATF_REQUIRE_EQ(0, inode_begin(ip, &gh));
	ATF_REQUIRE_EQ(0, trans_begin(ip->fs, TR_DINODE, 0));
	ip->size = size;
	ip->diskflags |= GFS2_DIF_TRUNC_IN_PROG;
	ATF_REQUIRE_EQ(0, trans_close(ip->fs, inode_update(ip)));
	inode_end(ip, &gh);
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	return ip;
}

static uint64_t
count_free(void)
{
	struct statvfs st;

	env_sleep(vol_env(), 3000000);
	ATF_REQUIRE_EQ(0, gfs_statfs(pair.fs[0], &st));
	return st.f_bfree;
}

static void
names_body(void)
{
	struct ginode *dir = pair.root[0];
	const uint64_t before = count_free();

	for (size_t size = 0; size <= PAIR_MAX; size += PAIR_MAX) {
		struct ginode *ip[] = { make_cut("a", size),
			make_cut("b", size) };

		ATF_REQUIRE_EQ(0, gfs_link(ip[0], dir, "c"));
		ATF_REQUIRE_EQ(0, gfs_unlink(dir, "a"));
		ATF_REQUIRE_EQ(0, gfs_rename(dir, "c", dir, "b", 0));
		ATF_REQUIRE_EQ(0, gfs_unlink(dir, "b"));
		for (unsigned i = 0; i < NITEMS(ip); i++) {
			ATF_CHECK(ip[i]->blocks > BLOCKS);
			pair_expect(ip[i], size, 1);
			gfs_closed(ip[i]);
			gfs_iput(ip[i]);
		}
		ATF_CHECK_EQ(before, count_free());
	}
}
PAIR_CASE(names)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, names);
	return atf_no_error();
}
