/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests libgfs/ops/fill.c: direct writes into holes overlap, change
 * nothing without room, and never show old contents, neither to concurrent
 * readers nor after a power cut.  SEED and ROUNDS select the random runs.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/powercut.h"

#define BLOCK	4096UL
#define SECTOR	512UL
#define MIB	(1UL << 20)
#define TRIP_US 2000

static struct ginode *file;
static struct rnd rnd;
static unsigned running;

static bool
never_short(const struct gfs_write *w, bool extends)
{
	return false;
}

static int
put_as(struct gfs_write w, uint8_t value)
{
	void *buf = dev_alloc(w.len);
	int error;

	w.buf = memset(buf, value, w.len);
	w.may_be_short = never_short;
	error = gfs_write_as(file, &w);
	ATF_REQUIRE(error != 0 || w.put == w.len);
	dev_free(buf);
	return error;
}

static int
put(uint64_t off, size_t len, uint8_t value)
{
	return put_as((struct gfs_write){ .off = off,
			  .len = len,
			  .direct = true },
	    value);
}

static void
expect(uint64_t off, size_t len, uint8_t value)
{
	uint8_t *buf = dev_alloc(len);
	size_t got;

	ATF_REQUIRE_EQ(0, gfs_read_direct(file, buf, len, off, &got));
	ATF_REQUIRE(got == len && buf[0] == value);
	ATF_REQUIRE(memcmp(buf, buf + 1, len - 1) == 0);
	dev_free(buf);
}

/* Only its last block exists, so its tree has the full height. */
static void
thin_image(struct gfs *fs, uint64_t size)
{
	fs->opts.noatime = true;
	dev_set_traits(fs->dev, SECTOR, true);
	file = pair_file(fs->root, "f", 0, 0);
	ATF_REQUIRE_EQ(0, put(size - SECTOR, SECTOR, 0));
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
}

static void
start(void (*fn)(void *), unsigned n)
{
	for (running += n; n > 0; n--)
		ATF_REQUIRE(env_spawn(vol_env(), fn, NULL, "guest") != NULL);
}

static void
finish(void)
{
	while (running > 0)
		env_sleep(vol_env(), 100);
}

/* A fifth of the requests fill holes. */
static void
queue_main(void *arg)
{
	static uint64_t next;

	for (unsigned i = 0; i < 50; i++)
		if (rnd_below(&rnd, 5) == 0)
			ATF_REQUIRE_EQ(0, put(++next * 100 * BLOCK, BLOCK, 2));
		else
			expect(0, BLOCK, 1);
	running--;
}

static void
trips_body(void)
{
	uint64_t trips;

	thin_image(pair.fs[0], 2048 * MIB);
	ATF_REQUIRE_EQ(0, put(0, BLOCK, 1));
	rnd.s = vol_seed(1);
	env_sim_fixed(vol_env(), TRIP_US);
	file->gl->changed = false;
	trips = env_now(vol_env());
	start(queue_main, 32);
	finish();
	trips = (env_now(vol_env()) - trips) / TRIP_US;
	ATF_REQUIRE_MSG(trips <= 55, "%u trips", (unsigned)trips);
	ATF_REQUIRE_EQ(0, file->gl->ndirty);
	ATF_REQUIRE_MSG(file->gl->changed, "fill.5");
	gfs_iput(file);
}
PAIR_CASE(trips)

enum {
	SLOTS = 64 /* of a MiB, each with one block in its middle */
};
static struct rights_cred user = { .uid = 1000, .gid = 1000 };
static unsigned slot, refusals;
static int refusal;

static void
greedy_main(void *arg)
{
	uint64_t off;
	int error;

	env_set_caller(&user);
	while (slot < SLOTS) {
		off = slot++ * MIB;
		error = put(off, MIB, 2);
		ATF_REQUIRE_MSG(error == 0 || error == refusal, "%d", error);
		refusals += error != 0;
		expect(off, MIB / 2, error == 0 ? 2 : 0);
		expect(off + MIB / 2, BLOCK, error == 0 ? 2 : 1);
	}
	running--;
}

/* fill.3: a write is whole or changes nothing, and all space is usable. */
static void
exhaust(void *arg)
{
	const struct gfs_usage u = { .id = user.uid, .limit = 8 * MIB };
	const struct stat st = { .st_uid = user.uid };
	struct gfs_mount m = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &lm_none,
		.quota = refusal == EDQUOT ? GFS_QUOTA_ON : GFS_QUOTA_OFF };
	uint64_t off = SLOTS * MIB;
	struct gfs *fs;
	char why[256];
	int error;

	ATF_REQUIRE_EQ(0, gfs_mount(vol_env(), &m, &fs, why, sizeof(why)));
	thin_image(fs, 2 * off);
	ATF_REQUIRE_EQ(0, gfs_setattr(file, &st, GFS_SET_UID));
	if (refusal == EDQUOT)
		ATF_REQUIRE_EQ(0, gfs_quota_set(fs, &u, GFS_QUOTA_LIMIT));
	for (unsigned i = 0; i < SLOTS; i++)
		ATF_REQUIRE_EQ(0, put(i * MIB + MIB / 2, BLOCK, 1));
	env_sim_latency(vol_env(), 200, vol_seed(1));
	slot = refusals = 0;
	start(greedy_main, 8);
	finish();
	ATF_REQUIRE(refusals > 0 && refusals < SLOTS);
	env_set_caller(&user);
	while ((error = put(off, BLOCK, 3)) == 0)
		off += BLOCK;
	env_set_caller(NULL);
	ATF_REQUIRE_EQ(refusal, error);
	ATF_REQUIRE(refusal == EDQUOT ? u.limit / BLOCK - file->blocks < 4 :
					vol_free(fs) < 8);
	gfs_iput(file);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(no_room);
ATF_TC_BODY(no_room, tc)
{
	for (unsigned i = 0; i < 2; i++) {
		refusal = i == 0 ? ENOSPC : EDQUOT;
		vol_make(PAIR_IMG, 32, BLOCK, 1);
		vol_run(exhaust, NULL);
		vol_fsck(PAIR_IMG);
	}
}

static int read_error, write_error;

static int
faulty(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	return op == IO_READ ? read_error : op == IO_WRITE ? write_error : 0;
}

static void
writer_main(void *arg)
{
	ATF_REQUIRE_EQ(0, put(BLOCK, BLOCK, 2));
	running--;
}

static void
disk_errors_body(void)
{
	const uint64_t leaf = 509 * BLOCK;

	thin_image(pair.fs[0], 2 * leaf);
	held_enable(file->fs, 0);
	dev_set_hook(file->fs->dev, faulty, NULL);
	/* The write begins in a hole, and its second leaf is unreadable. */
	ATF_REQUIRE_EQ(0, log_clean_glock(file->gl, LHF_NORMAL));
	cache_inval(file->gl, false);
	expect(0, BLOCK, 0);
	read_error = ENODATA;
	ATF_REQUIRE_EQ(EIO, put(leaf - BLOCK, 2 * BLOCK, 1));
	read_error = 0;
	expect(leaf - BLOCK, 2 * BLOCK, 0);
	/* A full array holds the write. */
	write_error = ENOSPC;
	start(writer_main, 1);
	env_sleep(vol_env(), 3000000);
	ATF_REQUIRE_EQ(1, running);
	write_error = 0;
	expect(BLOCK, BLOCK, 2);
	finish();
	/* After a failed write, the block is never linked. */
	write_error = EIO;
	ATF_REQUIRE_EQ(EIO, put(0, BLOCK, 3));
	ATF_REQUIRE(gfs_withdrawn(file->fs, NULL));
	pair_kill(0);
	gfs_iput(file);
	pair_bury(0);
	file = pair_find(pair.root[1], "f");
	expect(0, BLOCK, 0);
	gfs_iput(file);
}
PAIR_CASE(disk_errors)

/*
 * The random runs.  Write v has the byte v, and write 0 is the empty file.  A
 * sector may show any write that no later write had replaced for certain.
 */
enum {
	WRITES = 200, /* below MODEL_STALE */
	SECTORS = 4800,
	LONGEST = 40
};
static struct {
	unsigned from, end;
	unsigned began, ended; /* ticks; UINT_MAX: not yet */
	bool durable;
} writes[WRITES];
static unsigned nwrites, tick;
static struct plug plug;

static bool
covers(unsigned v, unsigned sector)
{
	return v < nwrites && writes[v].from <= sector &&
	    sector < writes[v].end;
}

/* For a read that began at this tick; 0: after the power cut. */
static void
verify(const uint8_t *p, unsigned from, unsigned n, unsigned began)
{
	for (unsigned s = from; s < from + n; s++, p += SECTOR) {
		ATF_REQUIRE_MSG(covers(*p, s) &&
			memcmp(p, p + 1, SECTOR - 1) == 0,
		    "sector %u has foreign data, %#x", s, *p);
		for (unsigned v = *p + 1U; v < nwrites; v++)
			if (covers(v, s) &&
			    writes[v].began > writes[*p].ended &&
			    (began == 0 ? writes[v].durable :
					  writes[v].ended < began))
				atf_tc_fail("sector %u has lost write %u", s,
				    v);
	}
}

static int
random_write(unsigned from, unsigned n)
{
	unsigned v = nwrites++, how = rnd_below(&rnd, 16);
	const struct gfs_write w = { .off = from * SECTOR,
		.len = n * SECTOR,
		.direct = how != 15,
		.sync = how < 3,
		.data_only = how < 2 };
	int error;

	writes[v].from = from;
	writes[v].end = from + n;
	writes[v].began = ++tick;
	writes[v].ended = UINT_MAX;
	error = put_as(w, (uint8_t)v);
	if (error == 0)
		writes[v].ended = ++tick;
	if (error == 0 && how == 3)
		error = gfs_fsync(file, true);
	writes[v].durable = error == 0 && how <= 3;
	return error;
}

/* All fibers work near one place, which moves through the file. */
static void
random_main(void *arg)
{
	uint8_t *buf = dev_alloc(LONGEST * SECTOR);
	unsigned from, n, began;
	size_t got;
	int error = 0;

	while (error == 0 && nwrites < WRITES) {
		from = nwrites / 8 * 190 + rnd_below(&rnd, 120);
		n = 1 + rnd_below(&rnd, LONGEST);
		if (rnd_below(&rnd, 2) == 0) {
			error = random_write(from, n);
			continue;
		}
		began = ++tick;
		error = (n % 2 ? gfs_read : gfs_read_direct)(file, buf,
		    n * SECTOR, from * SECTOR, &got);
		if (error == 0)
			verify(buf, from, n, began);
	}
	ATF_REQUIRE(error == 0 || plug.dead);
	dev_free(buf);
	running--;
}

static void
verify_all(unsigned began)
{
	static uint8_t all[SECTORS * SECTOR];
	size_t got;

	ATF_REQUIRE_EQ(0, gfs_read(file, all, sizeof(all), 0, &got));
	ATF_REQUIRE_EQ(sizeof(all), got);
	verify(all, 0, SECTORS, began);
}

static struct sim_fate
any_order(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	return (struct sim_fate){ .error = 0 };
}

static void
random_run(void *cuts)
{
	struct gfs *fs = vol_mount(PAIR_IMG);

	thin_image(fs, SECTORS * SECTOR);
	memset(writes, 0, sizeof(writes));
	writes[0].end = SECTORS;
	nwrites = 1;
	env_sim_latency(vol_env(), 300, rnd.s);
	env_sim_preempt(vol_env(), 3);
	if (*(bool *)cuts) {
		/* The plug cannot order a FUA write among cached ones. */
		dev_set_traits(fs->dev, SECTOR, false);
		plug_in(&plug, fs->dev);
	} else {
		env_sim_disk(vol_env(), any_order, NULL);
	}
	if (rnd_below(&rnd, 2) == 0)
		fs->cache->maxbufs = 64;
	start(random_main, 12);
	finish();
	if (*(bool *)cuts) {
		plug.dead = true;
		gfs_abort(fs, "power cut");
	} else {
		verify_all(++tick);
	}
	gfs_iput(file);
	ATF_REQUIRE(gfs_unmount(fs) == 0 || plug.dead);
}

static void
remount(void *cuts)
{
	struct gfs *fs = vol_mount(PAIR_IMG);

	file = pair_find(fs->root, "f");
	verify_all(*(bool *)cuts ? 0 : ++tick);
	gfs_iput(file);
	vol_unmount(fs);
}

static void
random_runs(bool cuts, unsigned rounds)
{
	vol_make_filled("4096.img", 20, BLOCK, MODEL_STALE);
	vol_make_filled("1024.img", 20, 1024, MODEL_STALE);
	for (uint64_t seed = vol_seed(1); rounds > 0; rounds--, seed++) {
		(void)fprintf(stderr, "seed %llu\n", (unsigned long long)seed);
		rnd.s = seed;
		vol_copy(seed % 2 ? "4096.img" : "1024.img", PAIR_IMG);
		plug = (struct plug){ .fd = open(PAIR_IMG, O_RDWR),
			.countdown = rnd_below(&rnd, 400),
			.torn = true };
		vol_run(random_run, &cuts);
		plug_lose_some(&plug, &rnd);
		(void)close(plug.fd);
		vol_run(remount, &cuts);
		vol_fsck(PAIR_IMG);
	}
}

ATF_TC_WITHOUT_HEAD(overlaps);
ATF_TC_BODY(overlaps, tc)
{
	random_runs(false, vol_rounds(10));
}

ATF_TC_WITHOUT_HEAD(power_cuts);
ATF_TC_BODY(power_cuts, tc)
{
	random_runs(true, vol_rounds(20));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, trips);
	ATF_TP_ADD_TC(tp, no_room);
	ATF_TP_ADD_TC(tp, disk_errors);
	ATF_TP_ADD_TC(tp, overlaps);
	ATF_TP_ADD_TC(tp, power_cuts);
	return atf_no_error();
}
