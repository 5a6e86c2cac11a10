/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the rules of libgfs/ops/direct.c with two simulated mounts, whose
 * device counts requests and can hold back the transfers of the test.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/powercut.h"

#define NEVER_US 3600000000UL
#define LONG_US	 2000000UL
#define BLOCK	 4096UL
#define SECTOR	 512UL
#define MIB	 (1UL << 20)
#define LEAF	 (509 * BLOCK) /* the data below one indirect block */
#define LEAVES	 3

/* Disables periodic commits. */
#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		pair.commit_us = NEVER_US;                                     \
		pair_run(name##_body);                                         \
	}

enum how {
	BUFFERED,
	DIRECT,
	DSYNC,
	SYNC
};

static _Alignas(DEV_ALIGN) uint8_t mem[MIB + BLOCK];

static uint64_t block0; /* of the last image(), on the device */

/* The device of node 0. */
static struct {
	unsigned requests[IO_DISCARD + 1];
	unsigned in_place; /* writes straight from mem */
	bool holds;	   /* the writes from mem, and the reads of block 0 */
	bool passes;	   /* ... except for new ones */
	unsigned held;
	int error; /* of writes from mem */
} disk;

static int
on_request(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	bool ours = (uintptr_t)data - (uintptr_t)mem < sizeof(mem);

	disk.requests[op]++;
	disk.in_place += ours;
	if (disk.holds && !disk.passes &&
	    (ours || (op == IO_READ && off == block0))) {
		disk.held++;
		while (disk.holds)
			env_sleep(vol_env(), 100);
	}
	return ours ? disk.error : 0;
}

static void
expect_requests(unsigned reads, unsigned writes, unsigned fua, unsigned flushes)
{
	const unsigned *r = disk.requests;

	ATF_REQUIRE_MSG(r[IO_READ] == reads && r[IO_WRITE] == writes &&
		r[IO_WRITE_FUA] == fua && r[IO_FLUSH] == flushes,
	    "reads, writes, FUA, flushes: %u %u %u %u instead of %u %u %u %u",
	    r[IO_READ], r[IO_WRITE], r[IO_WRITE_FUA], r[IO_FLUSH], reads,
	    writes, fua, flushes);
	memset(&disk, 0, sizeof(disk));
}

static int
put(struct ginode *ip, enum how how, uint64_t off, size_t len, uint8_t value)
{
	struct gfs_write w = { .buf = mem,
		.len = len,
		.off = off,
		.direct = how != BUFFERED,
		.sync = how >= DSYNC,
		.data_only = how == DSYNC };
	int error;

	memset(mem, value, len);
	error = gfs_write_as(ip, &w);
	ATF_REQUIRE_EQ(error == 0 ? len : 0, w.put);
	return error;
}

static void
expect(struct ginode *ip, enum how how, uint64_t off, size_t len, uint8_t value)
{
	uint8_t *buf = dev_alloc(len);
	size_t got;

	memset(buf, ~value, len);
	ATF_REQUIRE_EQ(0,
	    (how == DIRECT ? gfs_read_direct : gfs_read)(ip, buf, len, off,
		&got));
	ATF_REQUIRE_EQ(len, got);
	for (size_t i = 0; i < len; i++)
		ATF_REQUIRE_MSG(buf[i] == value, "byte %zu is %u, not %u",
		    (size_t)off + i, buf[i], value);
	dev_free(buf);
}

/* A synced file of ones on node 0, with no data in the cache. */
static struct ginode *
image(const char *name, size_t size)
{
	struct ginode *ip = pair_file(pair.root[0], name, 0, 0);
	struct extent ext = { 0 };

	ip->fs->opts.noatime = true;
	ATF_REQUIRE_EQ(0, put(ip, BUFFERED, 0, size, 1));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	if (ip->height > 0)
		ATF_REQUIRE_EQ(0, bmap_map(ip, 0, 1, false, &ext));
	block0 = ext.blkno * BLOCK;
	cache_inval(ip->gl, true);
	dev_set_traits(ip->fs->dev, SECTOR, true);
	dev_set_hook(ip->fs->dev, on_request, NULL);
	memset(&disk, 0, sizeof(disk));
	return ip;
}

/* A call in a fiber of its own. */
struct call {
	int (*fn)(struct ginode *);
	struct ginode *ip;
	struct fiber *fiber;
	int error;
	bool done;
};

static void
call_main(void *arg)
{
	struct call *c = arg;

	c->error = c->fn(c->ip);
	c->done = true;
}

static void
start(struct call *c, int (*fn)(struct ginode *), struct ginode *ip)
{
	*c = (struct call){ .fn = fn, .ip = ip };
	c->fiber = env_spawn(vol_env(), call_main, c, "call");
	ATF_REQUIRE(c->fiber != NULL);
}

static int
finish(const struct call *c)
{
	while (!c->done)
		env_sleep(vol_env(), 100);
	return c->error;
}

/* Returns when the device holds the call's transfer. */
static void
start_held(struct call *c, int (*fn)(struct ginode *), struct ginode *ip)
{
	unsigned before = disk.held;

	disk.holds = true;
	start(c, fn, ip);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_EQ_MSG(before + 1, disk.held, "it is not at the device");
}

static int
write_twos(struct ginode *ip)
{
	return put(ip, DIRECT, 0, BLOCK, 2);
}

static int
dsync_twos(struct ginode *ip)
{
	return put(ip, DSYNC, 0, BLOCK, 2);
}

static int
read_direct(struct ginode *ip)
{
	static _Alignas(DEV_ALIGN) uint8_t buf[BLOCK];
	size_t got;

	return gfs_read_direct(ip, buf, BLOCK, 0, &got);
}

static int
read_buffered(struct ginode *ip)
{
	uint8_t buf[BLOCK];
	size_t got;

	return gfs_read(ip, buf, BLOCK, 0, &got);
}

static void
counts_body(void)
{
	struct ginode *ip = image("f", MIB);
	size_t cached = ip->fs->cache->nbufs;

	for (size_t len = SECTOR; len <= MIB; len *= 2) {
		ATF_REQUIRE_EQ(0, put(ip, DIRECT, MIB - len, len, 2));
		ATF_REQUIRE_EQ(1, disk.in_place);
		expect_requests(0, 1, 0, 0);
		expect(ip, DIRECT, MIB - len, len, 2);
		expect_requests(1, 0, 0, 0);
	}
	ATF_REQUIRE_EQ(cached, ip->fs->cache->nbufs);
	ATF_REQUIRE_EQ(0, write_twos(ip));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, true));
	expect_requests(0, 1, 0, 1);
	ATF_REQUIRE_EQ(0, dsync_twos(ip));
	expect_requests(0, 0, 1, 0);
	dev_set_traits(ip->fs->dev, SECTOR, false);
	ATF_REQUIRE_EQ(0, dsync_twos(ip));
	expect_requests(0, 1, 0, 1);
	/* O_SYNC also commits the times. */
	ATF_REQUIRE_EQ(0, put(ip, SYNC, 0, BLOCK, 2));
	ATF_REQUIRE(disk.in_place == 1 && disk.requests[IO_WRITE_FUA] == 1);
	gfs_iput(ip);
}
CASE(counts)

/* direct.2, direct.7: without FUA the writers also share their flushes. */
static void
side_by_side_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct call c[16];

	dev_set_traits(ip->fs->dev, SECTOR, false);
	for (unsigned i = 0; i < NITEMS(c); i++)
		start_held(&c[i], i % 4 == 1 ? read_direct : dsync_twos, ip);
	disk.holds = false;
	for (unsigned i = 0; i < NITEMS(c); i++)
		ATF_REQUIRE_EQ(0, finish(&c[i]));
	ATF_REQUIRE(disk.requests[IO_FLUSH] > 0 && disk.requests[IO_FLUSH] < 8);
	gfs_iput(ip);
}
CASE(side_by_side)

/* direct.5 */
static void
read_meanwhile_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct call writer, reader;

	block0 = 0;
	start_held(&writer, write_twos, ip);
	expect(ip, BUFFERED, 0, BLOCK, 1);
	disk.holds = false;
	ATF_REQUIRE_EQ(0, finish(&writer));
	expect(ip, BUFFERED, 0, BLOCK, 2);

	/* The device has read the old bytes, and answers after the write. */
	cache_inval(ip->gl, true);
	env_sim_latency(vol_env(), LONG_US, 1);
	start(&reader, read_buffered, ip);
	env_yield(vol_env());
	env_sim_latency(vol_env(), 10, 1);
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, SECTOR, SECTOR, 3));
	ATF_REQUIRE(!reader.done);
	ATF_REQUIRE_EQ(0, finish(&reader));
	expect(ip, BUFFERED, SECTOR, SECTOR, 3);
	gfs_iput(ip);
}
CASE(read_meanwhile)

/* direct.4 */
static void
dirty_buffers_body(void)
{
	struct ginode *ip = image("f", MIB);

	ATF_REQUIRE_EQ(0, put(ip, BUFFERED, 0, 3 * BLOCK, 2));
	expect(ip, DIRECT, 2 * BLOCK, SECTOR, 2);
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, BLOCK - SECTOR, 2 * SECTOR, 3));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	for (enum how how = BUFFERED; how <= DIRECT; how++) {
		expect(ip, how, 0, BLOCK - SECTOR, 2);
		expect(ip, how, BLOCK - SECTOR, 2 * SECTOR, 3);
		expect(ip, how, BLOCK + SECTOR, 2 * BLOCK - SECTOR, 2);
	}
	gfs_iput(ip);
}
CASE(dirty_buffers)

/* Node 0 loses power.  Returns the file as node 1 has it. */
static struct ginode *
after_crash(struct ginode *ip, struct call *c, const char *name)
{
	pair_kill(0);
	disk.error = EIO;
	disk.holds = false;
	if (c != NULL)
		ATF_REQUIRE_EQ(EIO, finish(c));
	gfs_iput(ip);
	pair_bury(0);
	return pair_find(pair.root[1], name);
}

/* direct.4: a commit overtakes the direct write to a new block. */
static void
new_block_body(void)
{
	struct ginode *ip = image("f", 0);
	struct call writer;

	ATF_REQUIRE_EQ(0, put(ip, BUFFERED, 0, 2 * BLOCK, 7));
	start_held(&writer, write_twos, ip);
	ATF_REQUIRE_EQ(0, log_flush(ip->fs, LHF_NORMAL));
	ip = after_crash(ip, &writer, "f");
	expect(ip, DIRECT, 0, 2 * BLOCK, 7);
	gfs_iput(ip);
}
CASE(new_block)

/* direct.7 */
static void
dsync_commits_body(void)
{
	struct ginode *ip;

	for (unsigned fua = 0; fua < 2; fua++) {
		ip = image(fua ? "a" : "b", 0);
		dev_set_traits(ip->fs->dev, SECTOR, fua);
		ATF_REQUIRE_EQ(0, put(ip, DIRECT, 0, 2 * BLOCK, 7));
		ATF_REQUIRE_EQ(0, dsync_twos(ip));
		ATF_REQUIRE_EQ(1, disk.in_place);
		ip = after_crash(ip, NULL, fua ? "a" : "b");
		expect(ip, DIRECT, 0, BLOCK, 2);
		gfs_iput(ip);
		pair_down();
		pair_up();
	}
}
CASE(dsync_commits)

/* direct.10 */
static void
dsync_together_body(void)
{
	struct ginode *ip = image("f", 2 * BLOCK);
	struct call slow, fast;

	dev_set_traits(ip->fs->dev, SECTOR, false);
	env_sim_fixed(vol_env(), 50);
	for (unsigned stalls = 0; stalls < 2; stalls++) {
		start_held(&slow, dsync_twos, ip);
		disk.passes = true;
		start(&fast, dsync_twos, ip);
		env_sleep(vol_env(), stalls ? LONG_US : 400);
		ATF_REQUIRE_EQ(stalls, fast.done);
		disk.holds = false;
		ATF_REQUIRE_EQ(0, finish(&fast));
		ATF_REQUIRE_EQ(1, disk.requests[IO_FLUSH]);
		ATF_REQUIRE_EQ(0, finish(&slow));
		ATF_REQUIRE_EQ(1 + stalls, disk.requests[IO_FLUSH]);
		memset(&disk, 0, sizeof(disk));
	}
	/* A write that needs no flush is not waited for. */
	start_held(&slow, write_twos, ip);
	disk.passes = true;
	start(&fast, dsync_twos, ip);
	env_sleep(vol_env(), 400);
	ATF_REQUIRE(fast.done);
	disk.holds = false;
	ATF_REQUIRE_EQ(0, finish(&slow));
	gfs_iput(ip);
}
CASE(dsync_together)

static int
cut(struct ginode *ip)
{
	struct stat st = { .st_size = 0 };

	return gfs_setattr(ip, &st, GFS_SET_SIZE);
}

static int
punch(struct ginode *ip)
{
	return gfs_fallocate(ip, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0,
	    BLOCK);
}

static int
write_byte(struct ginode *ip)
{
	size_t n;

	return gfs_write(ip, "x", 1, 0, false, &n);
}

static int
journal(struct ginode *ip)
{
	return gfs_setflags(ip, FS_JOURNAL_DATA_FL);
}

static int
write_on_other_node(struct ginode *unused)
{
	struct ginode *ip = pair_find(pair.root[1], "f");
	int error = write_byte(ip);

	gfs_iput(ip);
	return error;
}

/* direct.3: these calls wait for a transfer, even if its caller is killed. */
static void
holder_stays_body(void)
{
	static int (*const others[])(struct ginode *) = { cut, punch,
		write_byte, journal, write_on_other_node };
	struct call transfer, other;
	struct ginode *ip;

	for (unsigned i = 0; i < 2 * NITEMS(others); i++) {
		ip = image("f", 4 * BLOCK);
		start_held(&transfer, i % 2 ? read_direct : write_twos, ip);
		env_stop(vol_env(), transfer.fiber);
		start(&other, others[i / 2], ip);
		env_sleep(vol_env(), LONG_US);
		ATF_REQUIRE_MSG(!other.done, "call %u does not wait", i);
		disk.holds = false;
		ATF_REQUIRE_EQ(0, finish(&transfer));
		ATF_REQUIRE_EQ(0, finish(&other));
		gfs_iput(ip);
		ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[0], "f"));
	}
}
CASE(holder_stays)

static bool
later(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec != b->tv_sec ? a->tv_sec > b->tv_sec :
					a->tv_nsec > b->tv_nsec;
}

/* Node 1 sees the bytes and the times, and a power cut cannot undo them. */
static void
hand_over_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct ginode *other = pair_find(pair.root[1], "f");
	struct plug plug = { .fd = open(PAIR_IMG, O_RDWR),
		.countdown = UINT_MAX };
	struct stat was, is;

	plug_in(&plug, ip->fs->dev);
	env_sim_latency(vol_env(), 10, 1);
	for (uint8_t value = 2; value < 30; value++) {
		ATF_REQUIRE_EQ(0, gfs_getattr(other, &was));
		ATF_REQUIRE_EQ(0, put(ip, DIRECT, 0, BLOCK, value));
		expect(other, value % 2 ? DIRECT : BUFFERED, 0, BLOCK, value);
		ATF_REQUIRE_EQ_MSG(0, plug.n, "a write is not flushed");
		ATF_REQUIRE_EQ(0, gfs_getattr(other, &is));
		ATF_REQUIRE(later(&is.st_mtim, &was.st_mtim));
	}
	env_sim_trace(vol_env(), NULL, NULL);
	dev_set_hook(ip->fs->dev, NULL, NULL);
	free(plug.v);
	gfs_iput(other);
	gfs_iput(ip);
}
CASE(hand_over)

/* direct.6 */
static void
times_first_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct stat was, is;
	struct call writer;
	unsigned changes = 0;

	ATF_REQUIRE_EQ(0, write_twos(ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &was));
	env_sleep(vol_env(), 4000);
	start_held(&writer, write_twos, ip);
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &is));
	ATF_REQUIRE(later(&is.st_mtim, &was.st_mtim));
	ATF_REQUIRE(later(&is.st_ctim, &was.st_ctim));
	disk.holds = false;
	ATF_REQUIRE_EQ(0, finish(&writer));
	env_sim_latency(vol_env(), 10, 1);
	for (unsigned i = 0; i < 100; i++) {
		was = is;
		ATF_REQUIRE_EQ(0, write_twos(ip));
		ATF_REQUIRE_EQ(0, gfs_getattr(ip, &is));
		changes += later(&is.st_mtim, &was.st_mtim);
	}
	ATF_REQUIRE(changes == 1 || changes == 2);
	gfs_iput(ip);
}
CASE(times_first)

/* direct.9 */
static void
kernel_caches_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct call writer, fill;
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	start_held(&writer, write_twos, ip);
	ATF_REQUIRE(!gfs_times_overtaken(ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	start(&fill, gfs_await_direct, ip);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE(!fill.done);
	disk.holds = false;
	ATF_REQUIRE(finish(&fill) == 0 && writer.done);
	ATF_REQUIRE(gfs_times_overtaken(ip) && !gfs_times_overtaken(ip));
	gfs_iput(ip);
}
CASE(kernel_caches)

/* mmp.7: after a pause, no write overtakes the check of the journal. */
static void
journal_check_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct call c[4];

	ATF_REQUIRE_EQ(0, write_twos(ip));
	env_sleep(vol_env(), LONG_US);
	memset(&disk, 0, sizeof(disk));
	for (unsigned i = 0; i < NITEMS(c); i++)
		start(&c[i], write_twos, ip);
	env_yield(vol_env());
	ATF_REQUIRE(disk.requests[IO_READ] == 1 && disk.in_place == 0);
	for (unsigned i = 0; i < NITEMS(c); i++)
		ATF_REQUIRE_EQ(0, finish(&c[i]));
	expect_requests(2, NITEMS(c), 0, 0);
	gfs_iput(ip);
}
CASE(journal_check)

/* direct.8: one write fails while a read and another write are in flight. */
static void
failed_write_body(void)
{
	struct ginode *ip = image("f", MIB);
	struct call reader, writer;

	env_sim_latency(vol_env(), LONG_US, 1);
	start(&reader, read_direct, ip);
	start(&writer, write_twos, ip);
	while (disk.requests[IO_READ] + disk.requests[IO_WRITE] < 2)
		env_yield(vol_env());
	disk.error = ETIMEDOUT;
	ATF_REQUIRE_EQ(EIO, write_twos(ip));
	ATF_REQUIRE(gfs_withdrawn(ip->fs, NULL));
	ATF_REQUIRE(!reader.done && !writer.done);
	ATF_REQUIRE_EQ(EIO, finish(&reader));
	ATF_REQUIRE_EQ(EIO, finish(&writer));
	env_sim_latency(vol_env(), 10, 1);
	gfs_iput(after_crash(ip, NULL, "f"));
}
CASE(failed_write)

/* The write uses the cache, and the device has the bytes afterwards. */
static void
expect_cached(struct ginode *ip, uint64_t off, size_t len)
{
	disk.in_place = 0;
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, off, len, 5));
	ATF_REQUIRE_EQ(0, disk.in_place);
	ATF_REQUIRE_EQ(0, ip->gl->ndirty);
	expect(ip, DIRECT, off, len, 5);
}

/* readahead.4: filling a thin image leaves no data in the cache. */
static void
thin_body(void)
{
	struct ginode *ip = image("f", BLOCK);
	size_t cached = ip->fs->cache->nbufs;

	for (size_t len = BLOCK; len < MIB; len *= 2)
		expect_cached(ip, len, len);
	ATF_REQUIRE_EQ(cached, ip->fs->cache->nbufs);
	gfs_iput(ip);
}
CASE(thin)

/* direct.1 */
static void
odd_requests_body(void)
{
	struct ginode *ip = image("f", 4 * BLOCK - SECTOR);
	struct gfs_write w = { .buf = mem + 1, .len = BLOCK, .direct = true };
	size_t got;

	expect_cached(ip, 1, BLOCK);
	expect_cached(ip, 0, BLOCK - 1);
	expect_cached(ip, 3 * BLOCK, BLOCK);
	ATF_REQUIRE_EQ(4 * BLOCK, ip->size);
	expect_cached(ip, 8 * BLOCK, BLOCK);
	expect(ip, DIRECT, 4 * BLOCK, 4 * BLOCK, 0);
	/* A block and a hole: fill.2 leaves the block to a transfer. */
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, 3 * BLOCK, 2 * BLOCK, 4));
	ATF_REQUIRE(disk.in_place > 0 && ip->gl->ndirty == 0);
	expect(ip, DIRECT, 3 * BLOCK, 2 * BLOCK, 4);
	dev_set_traits(ip->fs->dev, BLOCK, true);
	expect_cached(ip, SECTOR, SECTOR);

	/* An unaligned buffer is copied. */
	memset(mem, 6, 2 * BLOCK);
	ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
	ATF_REQUIRE_EQ(0, disk.in_place);
	expect(ip, BUFFERED, 0, BLOCK, 6);

	w = (struct gfs_write){ mem, BLOCK, .append = true, .direct = true };
	memset(mem, 7, BLOCK);
	ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
	expect(ip, DIRECT, 0, BLOCK, 6);
	expect(ip, DIRECT, 9 * BLOCK, BLOCK, 7);

	expect_cached(ip, 10 * BLOCK, 5);
	for (size_t i = 9; i < 12; i++) {
		ATF_REQUIRE_EQ(0,
		    gfs_read_direct(ip, mem, MIB, i * BLOCK, &got));
		ATF_REQUIRE_EQ(i == 11 ? 0 : (10 - i) * BLOCK + 5, got);
	}
	gfs_iput(ip);
}
CASE(odd_requests)

/* direct.1.  Node 1 makes each change, so that node 0 must lock to see it. */
static void
odd_files_body(void)
{
	static const uint8_t caps[20] = { 0, 0, 0, 2 };
	static const char name[] = "security.capability";
	struct ginode *ip = image("stuffed", 2 * SECTOR), *other;
	struct stat st = { .st_mode = S_ISUID | 0700 };
	size_t len;

	expect_cached(ip, 0, SECTOR);
	gfs_iput(ip);
	ip = image("f", 4 * BLOCK);
	other = pair_find(pair.root[1], "f");
	for (unsigned i = 0; i < 2; i++, st.st_mode = S_ISGID | 0710) {
		ATF_REQUIRE_EQ(0, gfs_setattr(other, &st, GFS_SET_MODE));
		expect_cached(ip, 0, BLOCK);
	}
	st.st_mode = 0700;
	ATF_REQUIRE_EQ(0, gfs_setattr(other, &st, GFS_SET_MODE));
	ATF_REQUIRE_EQ(0, gfs_setxattr(other, name, caps, sizeof(caps), 0));
	expect_cached(ip, 0, BLOCK);
	ATF_REQUIRE_EQ(ENODATA, gfs_getxattr(other, name, NULL, 0, &len));
	ATF_REQUIRE_EQ(0, gfs_setflags(other, FS_IMMUTABLE_FL));
	ATF_REQUIRE_EQ(EPERM, write_twos(ip));
	ATF_REQUIRE_EQ(0, gfs_setflags(other, FS_APPEND_FL));
	ATF_REQUIRE_EQ(EPERM, write_twos(ip));
	ATF_REQUIRE_EQ(0, gfs_setflags(other, FS_SYNC_FL));
	expect_cached(ip, 0, BLOCK);
	ATF_REQUIRE_EQ(0, journal(other));
	expect_cached(ip, BLOCK, BLOCK);
	/* No replay may bring the journaled blocks back. */
	ATF_REQUIRE_EQ(0, gfs_setflags(ip, 0));
	ATF_REQUIRE_EQ(0, put(ip, DSYNC, BLOCK, BLOCK, 9));
	ATF_REQUIRE_EQ(1, disk.in_place);
	gfs_iput(other);
	ip = after_crash(ip, NULL, "f");
	expect(ip, DIRECT, BLOCK, BLOCK, 9);
	gfs_iput(ip);
}
CASE(odd_files)

/* A file of ones with LEAVES full leaves, all of them in the extent cache. */
static struct ginode *
large_image(void)
{
	struct ginode *ip = image("f", MIB);

	for (uint64_t off = MIB; off < LEAVES * LEAF; off += MIB)
		ATF_REQUIRE_EQ(0, put(ip, BUFFERED, off, MIB, 1));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	for (unsigned i = 0; i < LEAVES; i++)
		expect(ip, DIRECT, i * LEAF, BLOCK, 1);
	ATF_REQUIRE(ip->nleaves >= LEAVES && ip->leaves[1] != 0);
	return ip;
}

/* bmap_cache.1: a request needs no indirect block. */
static void
extents_body(void)
{
	struct ginode *ip = large_image();

	ATF_REQUIRE_EQ(0, log_clean_glock(ip->gl, LHF_NORMAL));
	cache_inval(ip->gl, false);
	memset(&disk, 0, sizeof(disk));
	expect(ip, DIRECT, 2 * LEAF - BLOCK, BLOCK, 1);
	expect_requests(1, 0, 0, 0);
	/* The next leaf's indirect block lies between the two halves. */
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, 2 * LEAF - BLOCK, 2 * BLOCK, 2));
	gfs_iput(ip);
	ip = pair_find(pair.root[1], "f");
	expect(ip, BUFFERED, 2 * LEAF - 2 * BLOCK, BLOCK, 1);
	expect(ip, BUFFERED, 2 * LEAF - BLOCK, 2 * BLOCK, 2);
	expect(ip, BUFFERED, 2 * LEAF + BLOCK, BLOCK, 1);
	gfs_iput(ip);
}
CASE(extents)

/* bmap_cache.2: either node frees blocks, by a hole or by truncation. */
static void
extents_freed_body(void)
{
	const int punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
	const uint64_t at = LEAF + 7 * BLOCK;
	struct stat cut = { .st_size = at }, all = { .st_size = LEAVES * LEAF };
	struct ginode *ip, *other;

	for (unsigned way = 0; way < 4; way++) {
		ip = large_image();
		other = pair_find(pair.root[way % 2], "f");
		expect(ip, DIRECT, at, LEAF, 1);
		if (way < 2) {
			ATF_REQUIRE_EQ(0,
			    gfs_fallocate(other, punch, at, LEAF));
		} else {
			ATF_REQUIRE_EQ(0,
			    gfs_setattr(other, &cut, GFS_SET_SIZE));
			ATF_REQUIRE_EQ(0,
			    gfs_setattr(other, &all, GFS_SET_SIZE));
		}
		ATF_REQUIRE(way % 2 == 1 || ip->nleaves > 0);
		expect(ip, DIRECT, at - BLOCK, BLOCK, 1);
		expect(ip, DIRECT, at + LEAF - BLOCK, BLOCK, 0);
		expect(ip, DIRECT, at, BLOCK, 0);
		ATF_REQUIRE_EQ(0, put(ip, DIRECT, at, BLOCK, 2));
		expect(other, BUFFERED, at, BLOCK, 2);
		gfs_iput(other);
		gfs_iput(ip);
		ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[0], "f"));
	}
}
CASE(extents_freed)

/* bmap_cache.3 */
static void
extents_limit_body(void)
{
	struct ginode *ip = large_image();
	struct stat huge = { .st_size = 1LL << 55 };
	struct gfs *fs = ip->fs;

	fs->opts.cache_bytes = MIB;
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &huge, GFS_SET_SIZE));
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, 1ULL << 54, BLOCK, 2));
	expect(ip, DIRECT, 1ULL << 54, BLOCK, 2);
	expect(ip, DIRECT, LEAF, BLOCK, 1);
	ATF_REQUIRE_EQ(MIB / 4, fs->bmap_cache.nleaves * sizeof(*ip->leaves));
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0, fs->bmap_cache.nleaves);
}
CASE(extents_limit)

/* Random requests on a file in many runs, with holes, against a copy. */
static void
scattered(void *unit_arg)
{
	static uint8_t copy[2 * MIB];
	size_t unit = *(const size_t *)unit_arg, off, len, got;
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *ip = pair_file(fs->root, "f", 0, 0);
	struct rnd r = { vol_seed(1) };
	uint8_t value;

	memset(copy, 0, sizeof(copy));
	memset(&disk, 0, sizeof(disk));
	env_sim_latency(vol_env(), 100, r.s);
	dev_set_traits(fs->dev, (unsigned)unit, true);
	dev_set_hook(fs->dev, on_request, NULL);
	ATF_REQUIRE_EQ(0, put(ip, BUFFERED, sizeof(copy) - 1, 1, 0));
	for (unsigned i = 0; i < vol_rounds(600); i++) {
		len = unit * (1 + rnd_below(&r, i % 40 == 39 ? MIB / unit : 9));
		off = unit * rnd_below(&r, (sizeof(copy) - len) / unit);
		value = (uint8_t)rnd_u32(&r);
		if (i % 3 != 0) {
			ATF_REQUIRE_EQ(0,
			    put(ip, rnd_below(&r, SYNC), off, len, value));
			memset(copy + off, value, len);
			continue;
		}
		ATF_REQUIRE_EQ(0,
		    (i % 2 ? gfs_read_direct : gfs_read)(ip, mem, len, off,
			&got));
		ATF_REQUIRE(got == len && memcmp(mem, copy + off, len) == 0);
	}
	ATF_REQUIRE(disk.in_place > 100);
	gfs_iput(ip);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(geometries);
ATF_TC_BODY(geometries, tc)
{
	/* The block size, and the unit of the device. */
	static size_t sizes[][2] = { { 512, 512 }, { 1024, 512 },
		{ 1024, 4096 }, { 4096, 512 }, { 4096, 4096 } };

	for (size_t i = 0; i < NITEMS(sizes); i++) {
		vol_make(PAIR_IMG, 32, (unsigned)sizes[i][0], 1);
		vol_run(scattered, &sizes[i][1]);
		vol_fsck(PAIR_IMG);
	}
}

/* direct.11: qcow2 zeroes each new cluster, and then writes a part of it. */
static void
zeroed_cluster_body(void)
{
	const size_t cluster = 16 * BLOCK, at = cluster + BLOCK + SECTOR;
	struct ginode *ip = image("f", cluster);

	ATF_REQUIRE_EQ(0,
	    gfs_fallocate(ip, FALLOC_FL_ZERO_RANGE, cluster, cluster));
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, at, BLOCK, 2));
	expect_requests(0, 1, 0, 0);
	ATF_REQUIRE_EQ(0, ip->gl->ndirty);
	ATF_REQUIRE_EQ(0, put(ip, DIRECT, cluster, BLOCK, 0));
	ATF_REQUIRE_EQ(1, disk.in_place);
	ATF_REQUIRE_EQ(0,
	    gfs_fallocate(ip, FALLOC_FL_ZERO_RANGE, 2 * cluster, cluster));
	ATF_REQUIRE_EQ(0, put(ip, DSYNC, at + cluster, BLOCK, 2));
	ip = after_crash(ip, NULL, "f");
	for (size_t off = 0; off <= cluster; off += cluster) {
		expect(ip, DIRECT, off + cluster, at - cluster, 0);
		expect(ip, DIRECT, off + at, BLOCK, 2);
		expect(ip, DIRECT, off + at + BLOCK, 2 * cluster - at - BLOCK,
		    0);
	}
	gfs_iput(ip);
}
CASE(zeroed_cluster)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, counts);
	ATF_TP_ADD_TC(tp, side_by_side);
	ATF_TP_ADD_TC(tp, read_meanwhile);
	ATF_TP_ADD_TC(tp, dirty_buffers);
	ATF_TP_ADD_TC(tp, new_block);
	ATF_TP_ADD_TC(tp, dsync_commits);
	ATF_TP_ADD_TC(tp, dsync_together);
	ATF_TP_ADD_TC(tp, holder_stays);
	ATF_TP_ADD_TC(tp, hand_over);
	ATF_TP_ADD_TC(tp, times_first);
	ATF_TP_ADD_TC(tp, kernel_caches);
	ATF_TP_ADD_TC(tp, journal_check);
	ATF_TP_ADD_TC(tp, failed_write);
	ATF_TP_ADD_TC(tp, thin);
	ATF_TP_ADD_TC(tp, odd_requests);
	ATF_TP_ADD_TC(tp, odd_files);
	ATF_TP_ADD_TC(tp, extents);
	ATF_TP_ADD_TC(tp, extents_freed);
	ATF_TP_ADD_TC(tp, extents_limit);
	ATF_TP_ADD_TC(tp, geometries);
	ATF_TP_ADD_TC(tp, zeroed_cluster);
	return atf_no_error();
}
