/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that new inodes seldom wait for their locks, and that the windows of
 * libgfs/inode/rgrp_ahead.c cost no space, few extents and few lock requests.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

enum {
	BLOCK = 4096,
	SMALL = 4 * BLOCK,
	MIB = 1 << 20,
	FILES = 200,
	TURNS = 20,
	SETTLE_US = 100000,
	PAUSE_US = 3000000
};

static struct ginode *dirs[2]; /* the same directory, on each node */
static unsigned names, extents;
static uint64_t zeroed; /* bytes, by the device */
static unsigned waits;	/* creates whose locks were not here yet */

static void
settle(void)
{
	env_sleep(vol_env(), SETTLE_US);
}

static bool
granted_since(const struct glock *gl, uint64_t when)
{
	return gl->fair_until > when + GLOCK_HOLD_US;
}

/* One round trip answers all requests that are under way. */
static int
create(struct ginode *dir, uint32_t type, struct ginode **ip)
{
	uint64_t before = env_now(vol_env());
	char name[16];
	int error;

	(void)snprintf(name, sizeof(name), "%u", names++);
	error = gfs_create(dir, name, type | 0700, 0, 0, NULL, NULL, true, ip);
	if (error == 0 &&
	    (granted_since((*ip)->gl, before) ||
		(type == S_IFDIR && granted_since((*ip)->iopen->gl, before)))) {
		waits++;
		env_sleep(vol_env(), 1000);
	}
	return error;
}

static void
count_extents(struct ginode *ip)
{
	struct extent ext;
	struct gholder gh;
	uint64_t end = 0;

	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_SH, 0, &gh));
	for (uint64_t i = 0; i < ip->size / BLOCK; i += ext.len) {
		ATF_REQUIRE_EQ(0, bmap_map(ip, i, MIB, false, &ext));
		/* An indirect block may lie between two runs. */
		extents += ext.blkno - end > 1;
		end = ext.blkno + ext.len;
	}
	glock_release(&gh);
}

static int
append(struct ginode *ip, size_t size)
{
	static const uint8_t bytes[MIB];
	size_t put;
	int error = 0;

	for (; error == 0 && size > 0; size -= put)
		error = gfs_write(ip, bytes, MIN(size, sizeof(bytes)), 0, true,
		    &put);
	return error;
}

/* Returns the number of the new inode. */
static uint64_t
make(struct ginode *dir, uint32_t type, size_t size)
{
	struct ginode *ip;
	uint64_t addr;

	ATF_REQUIRE_EQ(0, create(dir, type, &ip));
	ATF_REQUIRE_EQ(0, append(ip, size));
	if (size > 0)
		count_extents(ip);
	addr = ip->addr;
	gfs_iput(ip);
	return addr;
}

static uint64_t
make_many(unsigned n, uint32_t type, size_t size)
{
	uint64_t last = 0;

	while (n-- > 0)
		last = make(dirs[0], type, size);
	return last;
}

static unsigned
requests(enum glock_type type)
{
	return pair.asked[0][type] + pair.asked[1][type];
}

static void
reset_counts(void)
{
	memset(pair.asked, 0, sizeof(pair.asked));
	waits = extents = 0;
}

/* The locks of this type that node 0 holds for the free blocks of an rgrp. */
static unsigned
spare_locks(struct rgrp *rg, enum glock_type type)
{
	const struct glock *gl;
	unsigned n = 0, state;

	settle();
	for (uint64_t b = rg->ri.data0; b < rg->ri.data0 + rg->ri.data; b++) {
		gl = glock_find(pair.fs[0], type, b);
		if (gl == NULL || gl->state == GLS_UN)
			continue;
		ATF_REQUIRE_EQ(0, rgrp_read_state(pair.fs[0], b, &state));
		n += state == GFS2_BLKST_FREE;
	}
	return n;
}

static struct rgrp *
goal_rgrp(unsigned node)
{
	return rgrp_of(pair.fs[node], dirs[0]->goal);
}

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	pair_up();
	ATF_REQUIRE_EQ(0, create(pair.root[0], S_IFDIR, &dirs[0]));
	dirs[1] = pair_find(pair.root[1], "0");
	env_sleep(vol_env(), PAUSE_US);
	reset_counts();
	(*body)();
	gfs_iput(dirs[0]);
	gfs_iput(dirs[1]);
	pair_down();
}

static void
make_volume(unsigned mib)
{
	need_program("mkfs.gfs2");
	sh("truncate -s %uM " PAIR_IMG " && "
	   "mkfs.gfs2 -O -q -p lock_nolock -j 2 -J 8 -r 32 " PAIR_IMG,
	    mib);
}

#define CASE(name, mib)                                                        \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		void (*body)(void) = name##_body;                              \
                                                                               \
		make_volume(mib);                                              \
		vol_run(mounted, (void *)&body);                               \
		vol_fsck(PAIR_IMG);                                            \
	}

#define AT_MOST(most, n)                                                       \
	do {                                                                   \
		unsigned got = (n);                                            \
                                                                               \
		printf("%s: %u\n", #n, got);                                   \
		ATF_CHECK_MSG(got <= (most), "%s: %u", #n, got);               \
	} while (0)

static void
files_body(void)
{
	make_many(FILES, S_IFREG, SMALL);
	AT_MOST(FILES / 10, waits);
	AT_MOST(FILES, extents);
	AT_MOST(64, spare_locks(goal_rgrp(0), GL_INODE));
	AT_MOST(0, requests(GL_IOPEN));
}
CASE(files, 64)

static void
directories_body(void)
{
	make_many(FILES, S_IFDIR, 0);
	AT_MOST(FILES / 10, waits);
}
CASE(directories, 64)

/* rgrp_ahead.1: only directories cost an iopen lock. */
static void
tree_body(void)
{
	for (unsigned i = 0; i < TURNS; i++) {
		make_many(1, S_IFDIR, 0);
		make_many(10, S_IFREG, SMALL);
	}
	AT_MOST(TURNS, waits);
	AT_MOST(TURNS * 10, extents);
	AT_MOST(TURNS,
	    requests(GL_IOPEN) - spare_locks(goal_rgrp(0), GL_IOPEN));
}
CASE(tree, 64)

/* Free space consists of single blocks. */
static void
scattered_body(void)
{
	struct ginode *ip;
	uint64_t first = dirs[0]->goal;

	ATF_REQUIRE_EQ(0, create(dirs[0], S_IFREG, &ip));
	ATF_REQUIRE_EQ(0, append(ip, 4UL * FILES * BLOCK));
	for (uint64_t i = 0; i < 2UL * FILES; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip,
			FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
			2 * i * BLOCK, BLOCK));
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	gfs_iput(ip);
	reset_counts();
	AT_MOST(4 * FILES, (unsigned)(make_many(FILES, S_IFREG, 0) - first));
	AT_MOST(FILES / 8, waits);
}
CASE(scattered, 64)

/* rgrp_ahead.3 */
static void
seldom_body(void)
{
	for (unsigned i = 0; i < TURNS; i++) {
		make_many(1, S_IFREG, SMALL);
		env_sleep(vol_env(), PAUSE_US);
	}
	AT_MOST(0, spare_locks(goal_rgrp(0), GL_INODE));
}
CASE(seldom, 64)

/* The windows outlast their locks. */
static void
after_idle_body(void)
{
	make_many(FILES, S_IFREG, SMALL);
	for (unsigned i = 0; i < 30; i++) {
		env_sleep(vol_env(), 1000000);
		goal_rgrp(0)->gl->used_at = env_now(vol_env());
		gfs_release_idle(pair.fs[0]);
	}
	AT_MOST(0, spare_locks(goal_rgrp(0), GL_INODE));
	reset_counts();
	make_many(60, S_IFREG, SMALL);
	AT_MOST(6, waits);
}
CASE(after_idle, 64)

/* Node 0 takes every block; it takes the last ones as inodes, or for data. */
static void
fill(bool inodes)
{
	struct ginode *ip, *last, *dir;
	char name[16];
	int error;

	ATF_REQUIRE_EQ(0, create(pair.root[0], S_IFREG, &ip));
	make_many(FILES, S_IFREG, SMALL);
	make_many(TURNS, S_IFDIR, 0);
	while (vol_free(pair.fs[0]) > 300)
		ATF_REQUIRE_EQ(0, append(ip, 16UL * BLOCK));
	while (!inodes && append(ip, BLOCK) == 0)
		continue;
	/* A write reserves room for indirect blocks too. */
	AT_MOST(inodes ? 300 : 3 * pair.fs[0]->rgrps->n,
	    (unsigned)vol_free(pair.fs[0]));
	while ((error = gfs_tmpfile(dirs[0], S_IFREG, NULL, &last)) == 0) {
		/* So few names fit into a directory without a new block. */
		(void)snprintf(name, sizeof(name), "%u",
		    FILES + 2 + names % TURNS);
		dir = pair_find(dirs[0], name);
		(void)snprintf(name, sizeof(name), "%u", names++);
		ATF_REQUIRE_EQ(0, gfs_link(last, dir, name));
		gfs_closed(last);
		gfs_iput(last);
		gfs_iput(dir);
	}
	ATF_CHECK_EQ(ENOSPC, error);
	AT_MOST(0, (unsigned)vol_free(pair.fs[0]));
	gfs_iput(ip);
}

static void
full_of_data_body(void)
{
	fill(false);
}
CASE(full_of_data, 40)

static void
full_of_inodes_body(void)
{
	fill(true);
}
CASE(full_of_inodes, 40)

/*
 * rgrp_ahead.2.  Node 1 keeps the lock of the next block, so a create takes the
 * block behind it, which stays in the window.
 */
static uint64_t
spoil_hint(struct gholder *gh)
{
	uint64_t last = make_many(10, S_IFREG, 0);

	settle();
	ATF_REQUIRE(glock_find(pair.fs[0], GL_INODE, last + 3) != NULL);
	gholder_init(gh);
	ATF_REQUIRE_EQ(0,
	    glock_lock(pair.fs[1], GL_INODE, last + 1, GLS_EX, GLF_SKIP, gh));
	ATF_REQUIRE_EQ(last + 2, make_many(1, S_IFREG, 0));
	return last + 2;
}

static void
stale_hint_body(void)
{
	struct gholder gh;
	uint64_t used = spoil_hint(&gh);

	ATF_CHECK_EQ(used + 1, make_many(1, S_IFREG, 0));
	glock_release(&gh);
}
CASE(stale_hint, 64)

/* A4 of rgrp_alloc.c: that block is free again, but not yet on the disk. */
static void
uncommitted_free_body(void)
{
	struct gholder gh;
	uint64_t used = spoil_hint(&gh);
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", names - 1);
	ATF_REQUIRE_EQ(0, gfs_unlink(dirs[0], name));
	for (unsigned i = 0; i < 100 && goal_rgrp(0)->pending == 0; i++)
		env_sleep(vol_env(), 1000);
	ATF_REQUIRE(goal_rgrp(0)->pending > 0);
	ATF_CHECK_EQ(used + 1, make_many(1, S_IFREG, 0));
	glock_release(&gh);
}
CASE(uncommitted_free, 64)

/* rgrp_ahead.4, also if the rgrp only falls to SH. */
static void
rgrp_leaves_body(void)
{
	struct gholder gh;

	for (unsigned i = 0; i < 2; i++) {
		make_many(FILES, S_IFREG, SMALL);
		make_many(FILES, S_IFDIR, 0);
		ATF_REQUIRE(spare_locks(goal_rgrp(0), GL_IOPEN) > 0);
		ATF_REQUIRE_EQ(0,
		    rgrp_lock(goal_rgrp(1), i == 0 ? GLS_SH : GLS_EX, 0, &gh));
		glock_release(&gh);
		AT_MOST(0, goal_rgrp(0)->nwindows);
		AT_MOST(0, spare_locks(goal_rgrp(0), GL_INODE));
		AT_MOST(0, spare_locks(goal_rgrp(0), GL_IOPEN));
	}
}
CASE(rgrp_leaves, 64)

/* rgrp_ahead.4: a lock that arrives later is released too. */
static void
late_grant_body(void)
{
	uint64_t first = make_many(1, S_IFREG, 0);
	struct gholder gh;

	pair_delay(GL_INODE, first + 4);
	make_many(1, S_IFREG, 0);
	ATF_REQUIRE_EQ(0, rgrp_lock(goal_rgrp(1), GLS_EX, 0, &gh));
	glock_release(&gh);
	pair_deliver();
	AT_MOST(0, spare_locks(goal_rgrp(0), GL_INODE));
}
CASE(late_grant, 64)

/* A lookup precedes each create, as in a mount. */
static void
take_turns(unsigned turns)
{
	struct ginode *ip;

	for (unsigned i = 0; i < turns; i++) {
		struct ginode *dir = dirs[i % 2];

		ATF_REQUIRE_EQ(ENOENT, gfs_lookup(dir, "none", &ip));
		make(dir, S_IFREG, SMALL);
		env_sleep(vol_env(), 1000);
	}
}

static unsigned
all_requests(void)
{
	return requests(GL_INODE) + requests(GL_IOPEN) + requests(GL_RGRP);
}

/* Each node keeps one rgrp, and requests one lock ahead. */
static void
in_turn_body(void)
{
	take_turns(4);
	reset_counts();
	take_turns(TURNS);
	AT_MOST(0, requests(GL_RGRP));
	AT_MOST(0, waits);
	/* SH, the other node's demotion, EX, and the lock of a new inode. */
	AT_MOST(4 * TURNS, all_requests());
	make_many(1, S_IFREG, 0);
	AT_MOST(1, spare_locks(goal_rgrp(0), GL_INODE));
}
CASE(in_turn, 1024)

/* rgrp_ahead.3: node 1 takes node 0's rgrp after each few files. */
static void
shared_rgrp_body(void)
{
	static const unsigned each[] = { 1, 2, 5, 30 };
	struct gholder gh;
	unsigned wasted = 0;

	for (unsigned k = 0; k < NITEMS(each); k++) {
		for (unsigned i = 0; i < 4; i++) {
			make_many(each[k], S_IFREG, BLOCK);
			if (i > 0)
				wasted += spare_locks(goal_rgrp(0), GL_INODE);
			ATF_REQUIRE_EQ(0,
			    rgrp_lock(goal_rgrp(1), GLS_SH, 0, &gh));
			glock_release(&gh);
		}
	}
	AT_MOST(0, wasted);
}
CASE(shared_rgrp, 64)

/* Only the last files of an rgrp may have to use an ended window. */
static void
many_sizes_body(void)
{
	struct rnd rnd = { vol_seed(1) };
	unsigned files = 0;

	for (; vol_free(pair.fs[0]) > 2000; files++) {
		make_many(1, rnd_below(&rnd, 10) == 0 ? S_IFDIR : S_IFREG, 0);
		make_many(1, S_IFREG, (size_t)BLOCK << rnd_below(&rnd, 8));
	}
	AT_MOST(files + files / 100, extents);
}
CASE(many_sizes, 100)

/* rgrp_window.4: the file would fit into the rgrp, but only in two pieces. */
static void
end_of_rgrp_body(void)
{
	struct rgrp *rg = goal_rgrp(0);

	while (rg->hdr.free > 200)
		make_many(1, S_IFREG, 16UL * BLOCK);
	reset_counts();
	make_many(1, S_IFREG, (rg->hdr.free - 20UL) * BLOCK);
	AT_MOST(1, extents);
}
CASE(end_of_rgrp, 160)

static void
count_zeroed(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	zeroed += !ended && op == IO_ZERO ? len : 0;
}

/* rgrp_window.4: a zeroed run begins behind the windows of new inodes. */
static void
fallocate_body(void)
{
	struct ginode *ip;

	make_many(TURNS, S_IFREG, SMALL);
	reset_counts();
	env_sim_trace(vol_env(), count_zeroed, NULL);
	for (unsigned i = 0; i < TURNS; i++) {
		ATF_REQUIRE_EQ(0, create(dirs[0], S_IFREG, &ip));
		ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, 2UL * MIB));
		count_extents(ip);
		gfs_iput(ip);
	}
	/* Short runs go through the cache. */
	AT_MOST(2 * TURNS / 10, (unsigned)(2UL * TURNS - zeroed / MIB));
	AT_MOST(TURNS + 1, extents); /* one file crosses into the next rgrp */
	AT_MOST(6, waits);
}
CASE(fallocate, 256)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, files);
	ATF_TP_ADD_TC(tp, directories);
	ATF_TP_ADD_TC(tp, tree);
	ATF_TP_ADD_TC(tp, scattered);
	ATF_TP_ADD_TC(tp, seldom);
	ATF_TP_ADD_TC(tp, after_idle);
	ATF_TP_ADD_TC(tp, full_of_data);
	ATF_TP_ADD_TC(tp, full_of_inodes);
	ATF_TP_ADD_TC(tp, stale_hint);
	ATF_TP_ADD_TC(tp, uncommitted_free);
	ATF_TP_ADD_TC(tp, rgrp_leaves);
	ATF_TP_ADD_TC(tp, late_grant);
	ATF_TP_ADD_TC(tp, in_turn);
	ATF_TP_ADD_TC(tp, shared_rgrp);
	ATF_TP_ADD_TC(tp, many_sizes);
	ATF_TP_ADD_TC(tp, end_of_rgrp);
	ATF_TP_ADD_TC(tp, fallocate);
	return atf_no_error();
}
