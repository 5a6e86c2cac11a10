/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests libgfs/ops/zero.c: the device zeroes a large fallocate, other files do
 * not wait for it or lose data to it, and no crash exposes old data.
 */

#include <sys/mman.h>

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/falloc.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/powercut.h"

#define BLOCK 4096UL
#define MIB   (1UL << 20)

static uint8_t buf[MIB];

/* The device of node 0. */
static struct {
	uint64_t bytes[IO_DISCARD + 1];
	bool hold;	   /* requests to zero are blocked */
	unsigned held;	   /* so many at present */
	uint64_t off, len; /* of the last one */
	int error;	   /* their result */
} disk;

static int
hook(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	disk.bytes[op] += len;
	if (op != IO_ZERO) {
		ATF_REQUIRE_MSG(disk.held == 0 || op == IO_READ ||
			off + len <= disk.off || off >= disk.off + disk.len,
		    "request %u touches blocks that are set aside", op);
		return 0;
	}
	disk.off = off;
	disk.len = len;
	disk.held++;
	while (disk.hold)
		env_sleep(vol_env(), 1000);
	disk.held--;
	return disk.error;
}

static struct ginode *
new_file(unsigned node, const char *name)
{
	dev_set_hook(pair.fs[0]->dev, hook, NULL);
	return pair_file(pair.root[node], name, 0, 0);
}

/* Appends until the file has so many MiB, or the volume is full. */
static int
fill(struct ginode *ip, unsigned mib, uint8_t value)
{
	static uint8_t data[MIB];
	size_t put = MIB;
	int error = 0;

	memset(data, value, MIB);
	while (mib-- > 0 && error == 0)
		error = gfs_write(ip, data, MIB, 0, true, &put);
	return error;
}

static void
expect_bytes(struct ginode *ip, uint64_t off, uint64_t end, uint8_t value)
{
	size_t got;

	for (; off < end; off += got) {
		ATF_REQUIRE_EQ(0,
		    gfs_read(ip, buf, MIN(MIB, end - off), off, &got));
		ATF_REQUIRE(got > 0);
		ATF_REQUIRE_MSG(buf[0] == value &&
			memcmp(buf, buf + 1, got - 1) == 0,
		    "not all bytes from %llu on are %u",
		    (unsigned long long)off, value);
	}
}

/* A call in a fiber of its own. */
struct call {
	struct ginode *ip;
	struct fiber *fiber; /* NULL: it has returned */
	int error;
};

static void
allocate_main(void *arg)
{
	struct call *c = arg;

	c->error = gfs_fallocate(c->ip, 0, 0, 12 * MIB);
	c->fiber = NULL;
}

static void
fill_main(void *arg)
{
	struct call *c = arg;

	c->error = fill(c->ip, UINT_MAX, 'f');
	c->fiber = NULL;
}

static void
start(struct call *c, struct ginode *ip, void (*fn)(void *))
{
	c->ip = ip;
	c->fiber = env_spawn(vol_env(), fn, c, "call");
	ATF_REQUIRE(c->fiber != NULL);
	env_sleep(vol_env(), 3000000);
}

/* Starts an fallocate of 12 MiB, and blocks its first request. */
static void
start_blocked(struct call *c, const char *name)
{
	disk.hold = true;
	start(c, new_file(0, name), allocate_main);
	ATF_REQUIRE_EQ(1, disk.held);
}

static int
finish(struct call *c)
{
	disk.hold = false;
	while (c->fiber != NULL)
		env_sleep(vol_env(), 1000);
	return c->error;
}

static void
expect_nothing_aside(void)
{
	const struct rgrps *rs = pair.fs[0]->rgrps;

	for (unsigned i = 0; i < rs->n; i++)
		ATF_REQUIRE(rs->byindex[i]->naside == 0 &&
		    rs->byindex[i]->gl->lent == GLS_UN);
}

/* On a volume that was full of other data, with unaligned ranges. */
static void
by_device_body(void)
{
	const uint64_t size = 20 * MIB + 1;
	struct ginode *ip = new_file(0, "old");

	ATF_REQUIRE_EQ(ENOSPC, fill(ip, UINT_MAX, 'o'));
	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[0], "old"));
	gfs_iput(ip);
	ip = new_file(0, "f");
	ATF_REQUIRE_EQ(0, gfs_sync(ip->fs));
	memset(&disk, 0, sizeof(disk));
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, size));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	ATF_CHECK(disk.bytes[IO_ZERO] > size - MIB);
	ATF_CHECK(disk.bytes[IO_ZERO] + disk.bytes[IO_WRITE] < size + MIB);
	ATF_REQUIRE_EQ(0,
	    gfs_fallocate(ip, FALLOC_FL_KEEP_SIZE, size + 5, 8 * MIB));
	ATF_REQUIRE_EQ(size, ip->size);
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, size, 9 * MIB));
	expect_bytes(ip, 0, size + 9 * MIB, 0);
	gfs_iput(ip);
}
PAIR_CASE(by_device)

/* The first 4 MiB are clean in the cache, and the rest is dirty. */
static void
zero_range_body(void)
{
	struct ginode *ip = new_file(0, "f");

	ATF_REQUIRE_EQ(0, fill(ip, 4, 'd'));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	ATF_REQUIRE_EQ(0, fill(ip, 2, 'd'));
	ATF_REQUIRE_EQ(0,
	    gfs_fallocate(ip, FALLOC_FL_ZERO_RANGE, 100, 6 * MIB - 200));
	ATF_CHECK(disk.bytes[IO_ZERO] > 4 * MIB);
	for (unsigned node = 0; node < 2; node++) {
		gfs_iput(ip);
		ip = pair_find(pair.root[node], "f");
		expect_bytes(ip, 0, 100, 'd');
		expect_bytes(ip, 100, 6 * MIB - 100, 0);
		expect_bytes(ip, 6 * MIB - 100, 6 * MIB, 'd');
	}
	gfs_iput(ip);
}
PAIR_CASE(zero_range)

/* All this finishes while the device holds the request. */
static void
other_files_body(void)
{
	struct ginode *ip;
	struct call c[2];
	uint64_t trimmed;

	start_blocked(&c[0], "f");
	start_blocked(&c[1], "g");
	gfs_iput(pair_file(pair.root[0], "small", PAIR_MAX, 's'));
	ATF_REQUIRE_EQ(0, gfs_trim(pair.fs[0], 0, UINT64_MAX, 0, &trimmed));
	ip = new_file(0, "other");
	ATF_REQUIRE_EQ(ENOSPC, fill(ip, UINT_MAX, 'o'));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[0], "other"));
	gfs_iput(ip);
	for (unsigned i = 0; i < 2; i++) {
		ATF_REQUIRE_EQ(0, finish(&c[i]));
		expect_bytes(c[i].ip, 0, 12 * MIB, 0);
		gfs_iput(c[i].ip);
	}
	expect_nothing_aside();
}
PAIR_CASE(other_files)

/* zero.4: the device has held the request for seconds of virtual time. */
static void
shared_device_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "image", PAIR_MAX, 'i');
	void *block = dev_alloc(BLOCK);
	struct call c;
	size_t got;

	for (unsigned direct = 0; direct < 2; direct++) {
		start_blocked(&c, direct ? "f" : "g");
		disk.bytes[IO_ZERO] = 0;
		if (direct)
			ATF_REQUIRE_EQ(0,
			    gfs_read_direct(ip, block, BLOCK, 0, &got));
		disk.hold = false;
		env_sleep(vol_env(), 50000);
		ATF_REQUIRE_EQ(direct, disk.bytes[IO_ZERO] == 0);
		ATF_REQUIRE_EQ(0, finish(&c));
		gfs_iput(c.ip);
	}
	dev_free(block);
	gfs_iput(ip);
}
PAIR_CASE(shared_device)

/* A node that needs every free block waits for the rgrp. */
static void
other_node_body(void)
{
	struct ginode *ip = new_file(1, "other");
	struct call c, filler;
	int error;

	start_blocked(&c, "f");
	dev_set_hook(pair.fs[1]->dev, hook, NULL);
	start(&filler, ip, fill_main);
	ATF_REQUIRE(filler.fiber != NULL);
	error = finish(&c);
	ATF_REQUIRE(error == 0 || error == ENOSPC);
	ATF_REQUIRE_EQ(ENOSPC, finish(&filler));
	expect_bytes(ip, 0, ip->size, 'f');
	gfs_iput(ip);
	gfs_iput(c.ip);
}
PAIR_CASE(other_node)

static void
full_body(void)
{
	struct ginode *ip = new_file(0, "f");
	fsblkcnt_t before = vol_free(ip->fs);

	ATF_REQUIRE_EQ(ENOSPC, gfs_fallocate(ip, 0, 0, 100 * MIB));
	ATF_REQUIRE_EQ(ENOSPC, gfs_fallocate(ip, 0, 0, before * BLOCK));
	ATF_REQUIRE(ip->size == 0 && disk.bytes[IO_ZERO] == 0);
	ATF_REQUIRE_EQ(before, vol_free(ip->fs));
	expect_nothing_aside();
	/* Nearly all of the free space can be allocated. */
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, (before - 40) * BLOCK));
	/* Only holes count. */
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, (before - 39) * BLOCK));
	gfs_iput(ip);
}
PAIR_CASE(full)

/* The counters of statfs(2) show too little space, and then too much. */
static void
stale_counters_body(void)
{
	const int64_t wrong = 100 * MIB / BLOCK;
	struct ginode *ip = new_file(0, "f");
	struct extent ext;
	uint64_t blocks;

	ip->fs->statfs_delta[1] -= wrong;
	for (unsigned i = 0; i < 2; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip, FALLOC_FL_KEEP_SIZE, 8 * MIB * i,
			4 * MIB));
	ip->fs->statfs_delta[1] += 2 * wrong;
	blocks = ip->blocks;
	ATF_REQUIRE_EQ(ENOSPC, gfs_fallocate(ip, 0, 0, 56 * MIB));
	ip->fs->statfs_delta[1] -= wrong;
	ATF_REQUIRE(disk.bytes[IO_ZERO] > 30 * MIB);
	/* The earlier reservations stay, and the last indirect block. */
	ATF_CHECK(ip->blocks == blocks || ip->blocks == blocks + 1);
	for (uint64_t at = 0; at < 16 * MIB / BLOCK; at++) {
		ATF_REQUIRE_EQ(0, bmap_map(ip, at, 1, false, &ext));
		ATF_REQUIRE_EQ(at / (4 * MIB / BLOCK) % 2 == 0, ext.blkno != 0);
	}
	expect_nothing_aside();
	gfs_iput(ip);
}
PAIR_CASE(stale_counters)

static void
interrupted_body(void)
{
	struct call c;

	start_blocked(&c, "f");
	env_stop(vol_env(), c.fiber);
	ATF_REQUIRE_EQ(EINTR, finish(&c));
	ATF_REQUIRE_EQ(0, c.ip->size);
	ATF_REQUIRE_EQ(disk.len, disk.bytes[IO_ZERO]);
	expect_nothing_aside();
	gfs_iput(c.ip);
}
PAIR_CASE(interrupted)

static void
expect_withdrawn(struct call *c)
{
	ATF_REQUIRE_EQ(EIO, finish(c));
	ATF_REQUIRE(pair.fs[0]->withdrawn);
	ATF_REQUIRE_EQ(1, c->ip->blocks);
	ATF_REQUIRE_EQ(disk.len, disk.bytes[IO_ZERO]);
	pair_kill(0);
	gfs_iput(c->ip);
	pair_bury(0);
}

static void
failed_body(void)
{
	struct call c;

	start_blocked(&c, "f");
	disk.error = ETIMEDOUT;
	expect_withdrawn(&c);
}
PAIR_CASE(failed)

static void
withdrawn_body(void)
{
	struct call c;

	start_blocked(&c, "f");
	gfs_abort(pair.fs[0], "by the test");
	expect_withdrawn(&c);
}
PAIR_CASE(withdrawn)

/* Power cuts at every write, while another fiber commits all the time. */
static struct plug plug;
static bool syncing, complete;

static void
syncer_main(void *fs)
{
	while (log_flush(fs, LHF_NORMAL) == 0)
		env_sleep(vol_env(), 100);
	syncing = false;
}

static int
workload(struct ginode *ip)
{
	struct stat st = { .st_size = MIB };
	size_t put;
	int error = gfs_setattr(ip, &st, GFS_SET_SIZE);

	memset(buf, 'd', MIB);
	if (error == 0)
		error = gfs_fallocate(ip, 0, 0, MIB / 2);
	if (error == 0)
		error = gfs_write(ip, buf, MIB / 2, MIB / 2, false, &put);
	if (error == 0)
		error = gfs_fallocate(ip, FALLOC_FL_ZERO_RANGE, 0, 2 * MIB);
	if (error == 0)
		error = gfs_fallocate(ip, FALLOC_FL_KEEP_SIZE, 0, 3 * MIB);
	return error != 0 ? error : gfs_fsync(ip, true);
}

static void
until_cut(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *ip = pair_file(fs->root, "f", 0, 0);

	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	env_sim_latency(vol_env(), 300, plug.countdown);
	plug_in(&plug, fs->dev);
	syncing = true;
	ATF_REQUIRE(env_spawn(vol_env(), syncer_main, fs, "syncer") != NULL);
	complete = workload(ip) == 0;
	ATF_REQUIRE(complete || plug.dead);
	plug.dead = true;
	gfs_abort(fs, "power cut");
	while (syncing)
		env_sleep(vol_env(), 100);
	gfs_iput(ip);
	(void)gfs_unmount(fs);
}

/* Also past the end: the kernel's gfs2 would not zero those blocks again. */
static void
after_cut(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *ip = pair_find(fs->root, "f");
	struct extent ext;
	struct gholder gh;

	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_SH, 0, &gh));
	for (uint64_t b = 0; ip->height > 0 && b < 3 * MIB / BLOCK;
	     b += ext.len) {
		ATF_REQUIRE_EQ(0, bmap_map(ip, b, MIB / BLOCK, false, &ext));
		if (ext.blkno == 0)
			continue;
		ATF_REQUIRE(pread(plug.fd, buf, ext.len * BLOCK,
				(off_t)(ext.blkno * BLOCK)) > 0);
		ATF_REQUIRE_MSG(!memchr(buf, MODEL_STALE, ext.len * BLOCK),
		    "the file has a block with old data");
	}
	glock_release(&gh);
	if (complete)
		expect_bytes(ip, 0, 2 * MIB, 0);
	gfs_iput(ip);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(power_cuts);
ATF_TC_BODY(power_cuts, tc)
{
	struct rnd rnd = { vol_seed(1) };
	unsigned writes = 0;

	vol_make_filled("base.img", 20, BLOCK, MODEL_STALE);
	for (; !complete; writes++) {
		vol_copy("base.img", PAIR_IMG);
		plug = (struct plug){ .fd = open(PAIR_IMG, O_RDWR),
			.countdown = writes };
		ATF_REQUIRE(plug.fd != -1);
		vol_run(until_cut, NULL);
		plug_lose_some(&plug, &rnd);
		vol_run(after_cut, NULL);
		(void)close(plug.fd);
	}
	ATF_REQUIRE(writes > 8);
	vol_fsck(PAIR_IMG);
}

static void
host_main(void *arg)
{
	struct iobatch batch;

	iobatch_init(&batch);
	env_submit(env_self(), *(int *)arg, IO_ZERO, BLOCK, NULL,
	    MIB - 2 * BLOCK, &batch);
	ATF_REQUIRE_EQ(0, env_io_wait(env_self(), &batch));
}

/* The real host; a tmpfs has no ZERO_RANGE. */
ATF_TC_WITHOUT_HEAD(host);
ATF_TC_BODY(host, tc)
{
	int fd[2] = { open("file", O_RDWR | O_CREAT, 0600),
		memfd_create("file", 0) };
	struct event_base *base = event_base_new();
	struct env *env = env_host_new(base, 1);

	ATF_REQUIRE(env != NULL);
	for (unsigned i = 0; i < 2; i++) {
		memset(buf, 'o', MIB);
		ATF_REQUIRE_EQ(MIB, pwrite(fd[i], buf, MIB, 0));
		ATF_REQUIRE(env_spawn(env, host_main, &fd[i], "zero") != NULL);
		while (env_fibers(env) > 0)
			(void)event_base_loop(base, EVLOOP_ONCE);
		ATF_REQUIRE_EQ(MIB, pread(fd[i], buf, MIB, 0));
		for (size_t k = 0; k < MIB; k++)
			ATF_REQUIRE_EQ(k < BLOCK || k >= MIB - BLOCK ? 'o' : 0,
			    buf[k]);
	}
	env_free(env);
	event_base_free(base);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, by_device);
	ATF_TP_ADD_TC(tp, zero_range);
	ATF_TP_ADD_TC(tp, other_files);
	ATF_TP_ADD_TC(tp, shared_device);
	ATF_TP_ADD_TC(tp, other_node);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, stale_counters);
	ATF_TP_ADD_TC(tp, interrupted);
	ATF_TP_ADD_TC(tp, failed);
	ATF_TP_ADD_TC(tp, withdrawn);
	ATF_TP_ADD_TC(tp, power_cuts);
	ATF_TP_ADD_TC(tp, host);
	return atf_no_error();
}
