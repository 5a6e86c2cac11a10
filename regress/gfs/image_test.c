/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Counts the round trips of calls on large, cold images, and those that a guest
 * waits meanwhile.  Also tests the answers of libgfs/ops/seek.c.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

#define BLOCK	UINT64_C(4096)
#define LEAF	(509 * BLOCK)
#define MIB	(UINT64_C(1) << 20)
#define GIB	(UINT64_C(1) << 30)
#define TRIP_US 2000
#define PUNCH	(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)

static _Alignas(DEV_ALIGN) uint8_t mem[MIB];
static uint64_t began;
static unsigned reads;

static void
mounted(void *arg)
{
	pair_up();
	(**(void (**)(void))arg)();
	pair_down();
}

static void
run(void (*body)(void), unsigned journal_mib)
{
	need_program("mkfs.gfs2");
	sh("truncate -s 24G %s", PAIR_IMG);
	sh("mkfs.gfs2 -OqK -p lock_nolock -r 256 -j 2 -J %u %s", journal_mib,
	    PAIR_IMG);
	vol_run(mounted, (void *)&body);
	vol_check(PAIR_IMG);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body, 8);                                           \
	}

static void
resize(struct ginode *ip, uint64_t size)
{
	const struct stat st = { .st_size = (off_t)size };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
}

/* The data blocks are not written, so the volume's file stays sparse. */
static void
make_image(const char *name, uint64_t data, uint64_t hole)
{
	struct ginode *ip = pair_file(pair.root[0], name, 0, 0);
	struct rgrp_hold h;
	struct gholder gh;
	struct extent ext;

	resize(ip, data + hole);
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_EX, 0, &gh));
	ip->res = &h;
	for (uint64_t at = 0; at < data / BLOCK; at += ext.len) {
		ATF_REQUIRE_EQ(0, rgrp_reserve(ip->fs, ip, 520, &h));
		ATF_REQUIRE_EQ(0, trans_begin(ip->fs, 20, 0));
		ATF_REQUIRE_EQ(0,
		    bmap_map(ip, at, data / BLOCK - at, true, &ext));
		ATF_REQUIRE_EQ(0, trans_close(ip->fs, inode_update(ip)));
		rgrp_release(&h);
	}
	ip->res = NULL;
	glock_release(&gh);
	gfs_iput(ip);
}

static int
count(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	reads += op == IO_READ;
	return 0;
}

static struct ginode *
cold(const char *name)
{
	pair_down();
	pair_up();
	env_sim_fixed(vol_env(), TRIP_US);
	dev_set_hook(pair.fs[0]->dev, count, NULL);
	began = env_now(vol_env());
	reads = 0;
	return pair_find(pair.root[0], name);
}

static void
at_most(const char *what, unsigned trips, unsigned max_reads)
{
	unsigned took = (unsigned)((env_now(vol_env()) - began) / TRIP_US);

	(void)printf("%s: %u trips, %u reads\n", what, took, reads);
	ATF_CHECK_MSG(took <= trips && reads <= max_reads, "%s", what);
}

static uint64_t
seek(struct ginode *ip, uint64_t off, bool data)
{
	ATF_REQUIRE_EQ(0, gfs_seek(ip, off, data, &off));
	return off;
}

static void
trips_body(void)
{
	struct ginode *ip;
	struct gholder gh;
	struct extent ext;

	make_image("full", 4 * GIB, 0);
	make_image("thin", 4 * GIB, MIB);
	ip = cold("full");
	ATF_REQUIRE_EQ(4 * GIB, seek(ip, 0, false));
	at_most("seek without a hole", 6, 6);
	gfs_iput(ip);

	ip = cold("thin");
	ATF_REQUIRE_EQ(4 * GIB, seek(ip, 0, false));
	at_most("seek", 40, 2100);
	gfs_iput(ip);

	/* As gfs map and a sequential reader do. */
	ip = cold("thin");
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_SH, 0, &gh));
	for (uint64_t at = 0; at < 4 * GIB / BLOCK; at += ext.len)
		ATF_REQUIRE_EQ(0, bmap_map(ip, at, 256, false, &ext));
	glock_release(&gh);
	at_most("map", 50, 2100);
	gfs_iput(ip);

	ip = cold("full");
	resize(ip, 0);
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	at_most("truncate", 100, 2200);
	gfs_iput(ip);

	ip = cold("thin");
	ip->fs->cache->maxbufs = 1024;
	resize(ip, 0);
	at_most("truncate beyond the cache", 100, 4400);
	gfs_iput(ip);
}
CASE(trips)

/* seek.2: other blocks make up for the hole in the file's count. */
static void
block_count_body(void)
{
	const uint64_t size = 2 * LEAF;
	struct ginode *ip;
	char name[] = "a";

	for (; name[0] <= 'e'; name[0]++) {
		make_image(name, name[0] == 'a' ? size - BLOCK : size, 0);
		ip = pair_find(pair.root[0], name);
		ATF_REQUIRE_EQ(1, seek(ip, 1, true)); /* reads the size */
		if (name[0] <= 'b')
			ATF_REQUIRE_EQ(0,
			    gfs_fallocate(ip, FALLOC_FL_KEEP_SIZE, ip->size,
				BLOCK));
		else
			ATF_REQUIRE_EQ(0,
			    gfs_setxattr(ip, "user.a", mem,
				name[0] == 'c' ? BLOCK : 3000, 0));
		if (name[0] == 'd')
			ATF_REQUIRE_EQ(0,
			    gfs_setxattr(ip, "user.b", mem, 3000, 0));
		ATF_REQUIRE_EQ(ip->size, seek(ip, 1, false));
		for (uint64_t at = 9 * BLOCK; at > 0; at -= BLOCK) {
			ATF_REQUIRE_EQ(0, gfs_fallocate(ip, PUNCH, at, BLOCK));
			ATF_REQUIRE_EQ(at, seek(ip, 1, false));
			ATF_REQUIRE_EQ(10 * BLOCK, seek(ip, at + 1, true));
		}
		gfs_iput(ip);
	}
}
PAIR_CASE(block_count)

/* seek.3: the whole call is short, and hides no data. */
static void
brief_body(void)
{
	const uint64_t end = 6000 * LEAF;
	struct ginode *ip;
	uint64_t at;

	make_image("f", end + BLOCK, MIB);
	ip = cold("f");
	ATF_REQUIRE_EQ(0, gfs_seek_briefly(ip, 0, false, &at));
	at_most("brief SEEK_HOLE", 70, 7000);
	ATF_REQUIRE_EQ(ip->size, at);
	ATF_REQUIRE_EQ(0, gfs_seek_briefly(ip, end - 4 * GIB, false, &at));
	ATF_REQUIRE_EQ(end + BLOCK, at);
	/* Small discards leave empty indirect blocks. */
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, PUNCH, 0, BLOCK));
	for (at = BLOCK; at < end; at += LEAF)
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip, PUNCH, at, MIN(LEAF, end - at)));
	gfs_iput(ip);
	ip = cold("f");
	ATF_REQUIRE_EQ(0, gfs_seek_briefly(ip, 0, true, &at));
	at_most("brief SEEK_DATA", 70, 7000);
	ATF_REQUIRE(at > 0 && at < end);
	ATF_REQUIRE_EQ(end, seek(ip, 0, true));
	gfs_iput(ip);
}
CASE(brief)

#define DATA (20 * GIB)

static struct {
	struct ginode *ip;
	uint64_t hole, longest;
	unsigned fibers, requests;
	bool stop;
} guest;

/* In turn: an overwrite, a fill, a buffered write, a read and an fdatasync. */
static void
guest_main(void *arg)
{
	struct gfs_write w = { .buf = mem, .len = BLOCK };
	uint64_t since;
	size_t got;

	for (unsigned i = guest.requests++ % 5; !guest.stop; i = (i + 1) % 5) {
		since = env_now(vol_env());
		w.off = i == 1 ? guest.hole += BLOCK : 0;
		w.direct = i != 2;
		if (i < 3)
			ATF_REQUIRE_EQ(0, gfs_write_as(guest.ip, &w));
		else if (i == 3)
			ATF_REQUIRE_EQ(0,
			    gfs_read_direct(guest.ip, mem, BLOCK, 0, &got));
		else
			ATF_REQUIRE_EQ(0, gfs_fsync(guest.ip, true));
		guest.longest = MAX(guest.longest, env_now(vol_env()) - since);
		guest.requests++;
	}
	guest.fibers--;
}

static void
beside_guest(const char *what, void (*call)(struct ginode *), unsigned node)
{
	guest.ip = cold("vm");
	guest.stop = false;
	guest.longest = guest.requests = 0;
	for (; guest.fibers < 5; guest.fibers++)
		ATF_REQUIRE(env_spawn(vol_env(), guest_main, NULL, "guest"));
	while (guest.requests < 50)
		env_sleep(vol_env(), TRIP_US);
	guest.longest = 0;
	call(pair.root[node]);
	for (guest.stop = true; guest.fibers > 0;)
		env_sleep(vol_env(), TRIP_US);
	(void)printf("%s on node %u: the guest waits %u trips\n", what, node,
	    (unsigned)(guest.longest / TRIP_US));
	ATF_CHECK_MSG(guest.longest / TRIP_US <= 70, "%s", what);
	gfs_iput(guest.ip);
}

static void
find_hole(struct ginode *root)
{
	struct ginode *ip = pair_find(root, "vm");

	ATF_REQUIRE_EQ(DATA, seek(ip, 0, false));
	gfs_iput(ip);
}

static void
back_up(struct ginode *root)
{
	struct ginode *ip = pair_find(root, "vm");
	size_t got;

	for (uint64_t i = 0; i < 256; i++)
		ATF_REQUIRE_EQ(0,
		    (i < 128 ? gfs_read : gfs_read_direct)(ip, mem, MIB / 4,
			i * MIB / 4, &got));
	gfs_iput(ip);
}

static void
readers_body(void)
{
	make_image("vm", DATA, GIB);
	guest.hole = DATA;
	for (unsigned node = 0; node < 2; node++) {
		beside_guest("seek", find_hole, node);
		beside_guest("backup", back_up, node);
	}
}
CASE(readers)

static void
remove_other(struct ginode *root)
{
	fsblkcnt_t before = vol_free(root->fs);

	ATF_REQUIRE_EQ(0, gfs_unlink(root, "other"));
	ATF_REQUIRE(vol_free(root->fs) > before + 3 * GIB / BLOCK);
}

static void
removal_body(void)
{
	make_image("vm", 4 * MIB, GIB);
	guest.hole = 4 * MIB;
	for (unsigned node = 0; node < 2; node++) {
		make_image("other", 4 * GIB, 0);
		beside_guest("removal", remove_other, node);
	}
}
CASE(removal)

/* Before the glock moves, all indirect blocks in the log must go home. */
static void
scattered_body(void)
{
	enum {
		LEAVES = 5000
	};
	struct gfs_write w = { .buf = mem, .len = BLOCK, .direct = true };
	struct ginode *ip, *other;

	make_image("vm", BLOCK, 32 * GIB);
	ip = cold("vm");
	for (; w.off < 32 * GIB; w.off += LEAF)
		ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
	began = env_now(vol_env());
	reads = w.off = 0;
	other = pair_find(pair.root[1], "vm");
	ATF_REQUIRE_EQ(BLOCK, seek(other, 0, false));
	ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
	at_most("hand-over", 70, 10);

	/* Revoked and newly logged indirect blocks survive a crash. */
	for (unsigned i = 0; i < 2 * LEAVES; i++) {
		w.off = i % LEAVES * LEAF + (1 + i / LEAVES) * BLOCK;
		ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
	}
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	for (uint64_t at = 0; at < LEAVES * LEAF; at += LEAF)
		ATF_REQUIRE_EQ(at + 3 * BLOCK, seek(other, at, false));
	gfs_iput(other);
}

ATF_TC_WITHOUT_HEAD(scattered);
ATF_TC_BODY(scattered, tc)
{
	run(scattered_body, 128);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, trips);
	ATF_TP_ADD_TC(tp, block_count);
	ATF_TP_ADD_TC(tp, brief);
	ATF_TP_ADD_TC(tp, readers);
	ATF_TP_ADD_TC(tp, removal);
	ATF_TP_ADD_TC(tp, scattered);
	return atf_no_error();
}
