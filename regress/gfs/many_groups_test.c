/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that mounts, searches and walks need few round trips on a volume with
 * many resource groups, and leave the cache and the lock table to the files.
 * A trip is a disk request that begins after the one before has ended.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/cache_int.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/unload.h"
#include "regress/rig/sh.h"

enum {
	BLOCK = 4096,
	GROUPS = 4200, /* more than the smallest limit for locks */
	CACHE = 4 << 20,
	LATENCY_US = 20000,
	WALK_TRIPS = GROUPS / 20,
	FLYING = 4096
};

static struct {
	unsigned trips, reads, trip_of[FLYING];
	void (*body)(void);
} t;

static void
trace(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	if (ended)
		t.trips = MAX(t.trips, t.trip_of[id % FLYING]);
	else
		t.trip_of[id % FLYING] = t.trips + 1;
	t.reads += !ended && op == IO_READ;
}

static void
count_anew(void)
{
	t.trips = t.reads = 0;
	memset(t.trip_of, 0, sizeof(t.trip_of));
}

static void
expect_trips(const char *what, unsigned most)
{
	printf("%s: %u trips, %u reads\n", what, t.trips, t.reads);
	ATF_REQUIRE_MSG(t.trips <= most, "%s: %u trips", what, t.trips);
	count_anew();
}

static void
mounted(void *arg)
{
	printf("seed %ju\n", (uintmax_t)vol_seed(1));
	env_sim_latency(vol_env(), LATENCY_US, vol_seed(1));
	env_sim_trace(vol_env(), trace, NULL);
	pair.cache_bytes = CACHE;
	pair_up();
	count_anew();
	t.body();
	pair_down();
}

static void
run(void (*body)(void))
{
	need_program("mkfs.gfs2");
	sh("truncate -s %uM " PAIR_IMG " && mkfs.gfs2 -O -K -q -p lock_nolock "
	   "-j 2 -J 8 -r 32 " PAIR_IMG,
	    GROUPS * 32U);
	t.body = body;
	vol_run(mounted, NULL);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body);                                              \
	}

/* Fills all groups outside [from, to), which no node may have locked. */
static void
fill_except(unsigned from, unsigned to)
{
	const struct rgrps *rs = pair.fs[0]->rgrps;
	int fd = open(PAIR_IMG, O_RDWR | O_CLOEXEC);
	uint8_t block[BLOCK];
	struct rgrp_hdr h;

	for (unsigned i = 0; i < rs->n; i++) {
		const struct rindex *ri = &rs->byindex[i]->ri;
		off_t at = (off_t)ri->addr * BLOCK;

		if (i >= from && i < to)
			continue;
		ATF_REQUIRE_EQ(BLOCK, pread(fd, block, BLOCK, at));
		ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, block));
		for (unsigned k = 0; k < ri->bitbytes; k++)
			block[OD_RGRP_SIZE + k] |= 0x55;
		h.free = 0;
		rgrp_encode(&h, block);
		ATF_REQUIRE_EQ(BLOCK, pwrite(fd, block, BLOCK, at));
	}
	close(fd);
}

static unsigned
locked_groups(const struct gfs *fs)
{
	unsigned n = 0;

	for (unsigned i = 0; i < fs->rgrps->n; i++)
		n += fs->rgrps->byindex[i]->gl->state != GLS_UN;
	return n;
}

/* Asks for a block as an old file does, whose goal is in this group. */
static int
search_from(unsigned group)
{
	struct gfs *fs = pair.fs[0];
	struct ginode near = { .goal = fs->rgrps->byindex[group]->ri.data0 };
	struct rgrp_hold h;
	int error = rgrp_reserve_claimed(fs, &near, 1, &h);

	rgrp_release(&h);
	return error;
}

static void
read_index_body(void)
{
	struct gfs *fs = pair.fs[1];

	cache_inval(fs->rindex->gl, false);
	ATF_REQUIRE_EQ(0, rgrp_read_index(fs));
	expect_trips("rindex", 15);
}
CASE(read_index)

static void
files_keep_locks_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "closed", 1, 1);
	const uint64_t addr = ip->addr;

	gfs_iput(ip);
	for (char name[] = "a"; name[0] < 'k'; name[0]++)
		gfs_iput(pair_file(pair.root[0], name, 1, 1));
	env_sleep(vol_env(), 1000000);
	ATF_REQUIRE(glock_find(pair.fs[0], GL_INODE, addr) != NULL);
}
CASE(files_keep_locks)

static void
mostly_full_body(void)
{
	fill_except(GROUPS / 8 * 7, UINT32_MAX);
	ATF_REQUIRE_EQ(0, search_from(2));
	ATF_REQUIRE(t.reads <= 120);
	expect_trips("first file", 120);
	ATF_REQUIRE_EQ(0, search_from(1000));
	expect_trips("second file", 16);
}
CASE(mostly_full)

/* The only group with room belongs to the other node by preference. */
static void
last_group_body(void)
{
	fill_except(1001, 1002);
	ATF_REQUIRE_EQ(0, search_from(1002));
	expect_trips("search", 120 + WALK_TRIPS);
}
CASE(last_group)

/* The growing steps miss these groups, so a batch finds them. */
static void
leaves_room_body(void)
{
	const struct rgrps *rs = pair.fs[0]->rgrps;
	unsigned taken = 0;

	fill_except(4000, 4010);
	ATF_REQUIRE_EQ(0, search_from(2));
	ATF_REQUIRE(t.reads > 4000);
	env_sleep(vol_env(), LATENCY_US);
	for (unsigned i = 4000; i < 4010; i++)
		taken += rs->byindex[i]->gl->state != GLS_UN;
	/* The first to be read, and the first on the disk. */
	ATF_REQUIRE(taken <= 2);
}
CASE(leaves_room)

static void
full_body(void)
{
	struct gfs *fs = pair.fs[0];
	const size_t before = fs->cache->nbufs;

	fill_except(0, 0);
	ATF_REQUIRE_EQ(ENOSPC, search_from(2));
	expect_trips("search", 120 + WALK_TRIPS);
	ATF_REQUIRE(
	    fs->cache->nbufs <= before + CACHE / BLOCK / 8 + RGRP_BATCH);
	ATF_REQUIRE_EQ(ENOSPC, search_from(2));
	ATF_REQUIRE_EQ(0, t.reads);
}
CASE(full)

static void
full_on_both_body(void)
{
	struct rgrp_hold h;

	fill_except(0, 0);
	for (unsigned i = 0; i < 4; i++) {
		ATF_REQUIRE_EQ(ENOSPC,
		    rgrp_reserve_claimed(pair.fs[i % 2], NULL, 1, &h));
		expect_trips("search", i < 2 ? GROUPS / RGRP_BATCH + 30 : 2);
	}
}
CASE(full_on_both)

/* Node 0 has unloaded a group; node 1 then allocates there. */
static void
stale_count_body(void)
{
	struct rgrp *rg = pair.fs[0]->rgrps->byindex[3];
	struct gholder gh;

	ATF_REQUIRE_EQ(0, rgrp_lock(rg, GLS_EX, 0, &gh));
	glock_release(&gh);
	unload_always(pair.fs[0]);
	rgrp_cache_shrink(pair.fs[0]->rgrps);
	fill_except(3, 4);
	gfs_iput(pair_file(pair.root[1], "theirs", 1, 1));
	ATF_REQUIRE_EQ(0, search_from(3));
	ATF_REQUIRE_EQ(rg->ri.data - 1, rg->hdr.free);
}
CASE(stale_count)

static void
other_walks_body(void)
{
	struct gfs *fs = pair.fs[0];
	uint64_t bytes;

	fill_except(3000, 3001);
	ATF_REQUIRE_EQ(0, gfs_trim(fs, 0, UINT64_MAX, 0, &bytes));
	ATF_REQUIRE_EQ(fs->rgrps->byindex[3000]->ri.data, bytes / BLOCK);
	expect_trips("fstrim", WALK_TRIPS);
	ATF_REQUIRE_EQ(ENOSPC, rgrp_check_room(fs, UINT64_MAX));
	expect_trips("more than the volume", 1);
	ATF_REQUIRE_EQ(ENOSPC, rgrp_check_room(fs, vol_free(fs) + 1));
	ATF_REQUIRE(t.reads < GROUPS + RGRP_BATCH);
	expect_trips("fallocate", WALK_TRIPS);
	env_sleep(vol_env(), LATENCY_US);
	ATF_REQUIRE_EQ(0, locked_groups(fs));
}
CASE(other_walks)

/* Node 1 dies with an orphan in a late group; returns when node 0 walks. */
static struct rgrp *
leave_orphan(void)
{
	struct rgrp *const *v = pair.fs[0]->rgrps->byindex;
	struct ginode *ip;

	gfs_iput(pair_file(pair.root[1], "first", 1, 1));
	pair.root[1]->goal = v[GROUPS - 9]->ri.data0;
	ip = pair_file(pair.root[1], "orphan", PAIR_MAX, 1);
	ATF_REQUIRE(rgrp_of(pair.fs[0], ip->addr) == v[GROUPS - 9]);
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	pair.root[1]->goal = v[0]->ri.data0;
	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[1], "orphan"));
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[1]));
	pair_kill(1);
	gfs_closed(ip);
	gfs_iput(ip);
	pair_bury(1);
	while (!v[0]->seen)
		env_sleep(vol_env(), LATENCY_US / 10);
	count_anew();
	return v[GROUPS - 9];
}

static void
await_empty(const struct rgrp *rg)
{
	const struct gfs *fs = rg->fs;

	for (unsigned i = 0; rg->hdr.free != rg->ri.data; i++) {
		ATF_REQUIRE_MSG(i < GROUPS, "the orphan was not freed");
		ATF_REQUIRE(locked_groups(fs) <= 2 * RGRP_BATCH);
		ATF_REQUIRE(fs->cache->nbufs < CACHE / BLOCK / 2);
		env_sleep(vol_env(), LATENCY_US);
	}
}

static void
orphans_body(void)
{
	struct rgrp *rg = leave_orphan();

	gfs_iput(pair_file(pair.root[0], "meanwhile", PAIR_MAX, 2));
	expect_trips("a new file", 15);
	ATF_REQUIRE(!rg->seen);
	await_empty(rg);
	expect_trips("walk", WALK_TRIPS);
}
CASE(orphans)

static void
unmount_in_walk_body(void)
{
	const unsigned index = leave_orphan()->index;

	pair_down();
	ATF_REQUIRE(t.reads < 4 * RGRP_BATCH);
	expect_trips("unmount", 40);
	pair_up();
	await_empty(pair.fs[0]->rgrps->byindex[index]);
}
CASE(unmount_in_walk)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, read_index);
	ATF_TP_ADD_TC(tp, files_keep_locks);
	ATF_TP_ADD_TC(tp, mostly_full);
	ATF_TP_ADD_TC(tp, last_group);
	ATF_TP_ADD_TC(tp, leaves_room);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, full_on_both);
	ATF_TP_ADD_TC(tp, stale_count);
	ATF_TP_ADD_TC(tp, other_walks);
	ATF_TP_ADD_TC(tp, orphans);
	ATF_TP_ADD_TC(tp, unmount_in_walk);
	return atf_no_error();
}
