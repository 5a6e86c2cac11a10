/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests space management with two simulated mounts.  A growing file never
 * exposes data that a dead mount left beyond its end.  Removed files are freed,
 * and a full volume returns ENOSPC at once.  The statfs(2) counters are exact
 * after an unmount (pair_run() runs fsck.gfs2).  A write that may not be short
 * changes nothing if it fails.  FITRIM checks its range.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/journal/cache_int.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

enum {
	BLOCK = 4096,
	MIB = 1 << 20,
	SYNCED = 100 /* bytes of a file before the crash */
};

static void
fill(struct ginode *ip, uint64_t off, size_t len)
{
	static uint8_t buf[MIB];
	size_t put;

	memset(buf, 'x', len);
	ATF_REQUIRE_EQ(0, gfs_write(ip, buf, len, off, false, &put));
	ATF_REQUIRE_EQ(len, put);
}

static void
resize(struct ginode *ip, off_t size)
{
	struct stat st = { .st_size = size };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
}

enum growth {
	BY_TRUNCATE,
	BY_WRITE,
	BY_FALLOCATE,
	BY_FALLOCATE_AT_END,
	BY_ZERO_RANGE,
	BY_STEPS,
	GROWTHS
};

/* Afterwards the file has at least end bytes; none before end was written. */
static void
grow_by(struct ginode *ip, enum growth how, uint64_t end)
{
	switch (how) {
	case BY_WRITE:
		fill(ip, end, 1);
		break;
	case BY_FALLOCATE:
		ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, end));
		break;
	case BY_FALLOCATE_AT_END:
		ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, end - 1, 1));
		break;
	case BY_ZERO_RANGE:
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip, FALLOC_FL_ZERO_RANGE, end - 10, 10));
		break;
	case BY_STEPS:
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip, FALLOC_FL_KEEP_SIZE, 0, 2 * end));
		resize(ip, 2 * BLOCK + 1);
		/* FALLTHROUGH */
	default:
		resize(ip, (off_t)end);
	}
}

static size_t
not_zero(struct ginode *ip, uint64_t off, size_t len)
{
	static uint8_t buf[MIB];
	size_t got, n = 0;

	ATF_REQUIRE_EQ(0, gfs_read(ip, buf, len, off, &got));
	ATF_REQUIRE_EQ(len, got);
	while (len-- > 0)
		n += buf[len] != 0;
	return n;
}

/* The survivor preallocated the blocks itself, and still caches the inodes. */
static void
behind_the_end_body(void)
{
	const uint64_t end = MIB / 2 + 77;
	struct ginode *ip[GROWTHS], *dying[GROWTHS];
	struct stat st;
	char name[8];

	for (unsigned i = 0; i < GROWTHS; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		ip[i] = pair_file(pair.root[0], name, SYNCED, 's');
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip[i], FALLOC_FL_KEEP_SIZE, 0, MIB));
		dying[i] = pair_find(pair.root[1], name);
		resize(dying[i], SYNCED + 1);
	}
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[1]));
	for (unsigned i = 0; i < GROWTHS; i++)
		fill(dying[i], SYNCED, MIB - SYNCED);
	ATF_REQUIRE_EQ(0, cache_write_ordered(pair.fs[1]));
	pair_kill(1);
	for (unsigned i = 0; i < GROWTHS; i++)
		gfs_iput(dying[i]);
	pair_bury(1);
	for (unsigned i = 0; i < GROWTHS; i++) {
		ATF_REQUIRE_EQ(0, gfs_getattr(ip[i], &st));
		ATF_REQUIRE_EQ(SYNCED + 1, st.st_size);
		grow_by(ip[i], (enum growth)i, end);
		ATF_CHECK_EQ_MSG(0,
		    not_zero(ip[i], SYNCED + 1, end - SYNCED - 1),
		    "growth %u shows bytes that were never committed", i);
		ATF_CHECK_EQ(SYNCED, not_zero(ip[i], 0, SYNCED));
		gfs_iput(ip[i]);
	}
}

ATF_TC_WITHOUT_HEAD(behind_the_end);
ATF_TC_BODY(behind_the_end, tc)
{
	pair.commit_us = 30000000;
	pair_run(behind_the_end_body);
}

static uint64_t bytes[IO_DISCARD + 1];

static void
count_bytes(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	bytes[op] += len;
}

/* Zeroes are written once, and do not pile up in the cache. */
static void
zeroed_once_body(void)
{
	const uint64_t size = 16UL * MIB;
	struct ginode *a = pair_file(pair.root[0], "a", SYNCED, 's');
	struct ginode *b = pair_file(pair.root[0], "b", 0, 0);

	env_sim_trace(vol_env(), count_bytes, NULL);
	ATF_REQUIRE_EQ(0, gfs_fallocate(a, 0, 0, size));
	ATF_CHECK(a->gl->ndirty <= 4 * MIB / BLOCK);
	ATF_REQUIRE_EQ(0, gfs_fallocate(b, FALLOC_FL_KEEP_SIZE, 0, size));
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	fill(b, size / 2, 1);
	resize(b, (off_t)size);
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	ATF_CHECK(bytes[IO_WRITE] + bytes[IO_ZERO] < 2 * size + MIB);
	gfs_iput(a);
	gfs_iput(b);
}
PAIR_CASE(zeroed_once)

static void
trim_range_body(void)
{
	static const struct {
		uint64_t start, len, min;
	} bad[] = {
		{ 65UL * MIB, UINT64_MAX, 0 },
		{ UINT64_MAX, UINT64_MAX, 0 },
		{ UINT64_MAX - BLOCK, BLOCK, 0 },
		{ 0, 0, 0 },
		{ 0, BLOCK - 1, 0 },
		{ 0, UINT64_MAX, UINT64_MAX },
		{ 0, UINT64_MAX, 64UL * MIB },
	};
	struct gfs *fs = pair.fs[0];
	const struct rindex *last = &fs->rgrps->byindex[fs->rgrps->n - 1]->ri;
	uint64_t end = (last->data0 + last->data) * BLOCK, trimmed;

	env_sim_trace(vol_env(), count_bytes, NULL);
	for (unsigned i = 0; i < NITEMS(bad); i++)
		ATF_CHECK_EQ_MSG(EINVAL,
		    gfs_trim(fs, bad[i].start, bad[i].len, bad[i].min,
			&trimmed),
		    "range %u", i);
	ATF_CHECK_EQ(0, bytes[IO_DISCARD]);
	ATF_CHECK_EQ(0, gfs_trim(fs, end - BLOCK, BLOCK, 0, &trimmed));
	ATF_CHECK_EQ(BLOCK, trimmed);
	ATF_CHECK_EQ(0, gfs_trim(fs, end - MIB, UINT64_MAX, 1, &trimmed));
	ATF_CHECK_EQ(MIB, trimmed);
}
PAIR_CASE(trim_range)

static void
pause_ms(unsigned ms)
{
	env_sleep(vol_env(), ms * UINT64_C(1000));
}

static fsfilcnt_t
inodes(struct gfs *fs)
{
	struct statvfs st;

	ATF_REQUIRE_EQ(0, gfs_statfs(fs, &st));
	return st.f_files - st.f_ffree;
}

/* The held references model the kernel's cached name. */
static void
old_name_body(void)
{
	struct ginode *const *root = pair.root;
	struct ginode *a, *b;
	struct stat st;

	for (unsigned how = 0; how < 3; how++) {
		a = pair_file(root[0], "old", PAIR_MAX, 'a');
		b = pair_find(root[1], "old");
		ATF_REQUIRE_EQ(0, gfs_getattr(b, &st));
		ATF_REQUIRE_EQ(0, gfs_link(a, root[0], "new"));
		ATF_REQUIRE_EQ(0, gfs_unlink(root[0], "old"));
		if (how == 2)
			ATF_REQUIRE_EQ(0, gfs_opened(b));
		if (how == 1) {
			gfs_iput(pair_file(root[1], "next", 0, 0));
			ATF_REQUIRE_EQ(0,
			    gfs_rename(root[1], "next", root[1], "new", 0));
		}
		ATF_REQUIRE_EQ(0, gfs_unlink(root[1], "new"));
		pause_ms(1000);
		if (how == 2) {
			pair_expect(b, PAIR_MAX, 'a');
			gfs_closed(b);
			pause_ms(1000);
		}
		ATF_CHECK_EQ_MSG(ESTALE, gfs_getattr(b, &st),
		    "way %u has not freed the file", how);
		gfs_iput(a);
		gfs_iput(b);
	}
	/* No other node has touched this one: O_PATH keeps it. */
	a = pair_file(root[0], "mine", PAIR_MAX, 'a');
	ATF_REQUIRE_EQ(0, gfs_unlink(root[0], "mine"));
	pause_ms(1000);
	pair_expect(a, PAIR_MAX, 'a');
	gfs_iput(a);
}
PAIR_CASE(old_name)

static struct ginode *
open_removed(unsigned node)
{
	struct ginode *ip = pair_file(pair.root[node], "tmp", 1, 't');

	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[node], "tmp"));
	return ip;
}

static void
close_file(struct ginode *ip)
{
	gfs_closed(ip);
	gfs_iput(ip);
}

enum {
	ORPHANS = 1500 /* more than the queue holds */
};

static struct ginode *orphans[ORPHANS];

/* Both nodes lose power: the volume keeps its current state, unmounted. */
static void
power_cut(unsigned open)
{
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[1]));
	vol_copy(PAIR_IMG, "cut.img");
	while (open > 0)
		close_file(orphans[--open]);
	pair_down();
	ATF_REQUIRE_EQ(0, rename("cut.img", PAIR_IMG));
}

/* The mount that replays the journal is unmounted at once. */
static void
orphans_body(void)
{
	fsfilcnt_t before = inodes(pair.fs[0]);

	for (unsigned i = 0; i < ORPHANS; i++)
		orphans[i] = open_removed(1);
	power_cut(ORPHANS);
	vol_unmount(vol_mount(PAIR_IMG));
	vol_unmount(vol_mount(PAIR_IMG));
	pair_up();
	ATF_CHECK(inodes(pair.fs[0]) > before);
	/* A mount that unmounts hands the pending scan to one that stays. */
	gfs_iput(pair.root[0]);
	vol_unmount(pair.fs[0]);
	pair.fs[0] = NULL;
	pause_ms(60000);
	ATF_CHECK_EQ(before, inodes(pair.fs[1]));
}
PAIR_CASE(orphans)

static struct {
	uint64_t longest_us;
	unsigned running;
} writers;

static void
write_until_full(void *ip)
{
	static const uint8_t buf[MIB];
	unsigned refused = 0;
	uint64_t began;
	size_t put;
	int error;

	while (refused < 10) {
		began = env_now(vol_env());
		error = gfs_write(ip, buf, sizeof(buf), 0, true, &put);
		ATF_REQUIRE(error == 0 || error == ENOSPC);
		refused += error == ENOSPC;
		writers.longest_us =
		    MAX(writers.longest_us, env_now(vol_env()) - began);
	}
	writers.running--;
}

/*
 * Each node has `idle` open, unlinked files, and one file that fills the
 * volume.  Times are virtual.
 */
static void
fill_beside(unsigned idle)
{
	struct ginode *ip[2];

	for (unsigned i = 0; i < 2 * idle; i++)
		orphans[i] = open_removed(i / idle);
	for (unsigned i = 0; i < 2; i++)
		ip[i] = open_removed(i);
	for (; writers.running < 2; writers.running++)
		ATF_REQUIRE(env_spawn(vol_env(), write_until_full,
				ip[writers.running], "writer") != NULL);
	while (writers.running > 0)
		pause_ms(10);
	ATF_CHECK_MSG(writers.longest_us < 1500000, "a write took %llu ms",
	    (unsigned long long)writers.longest_us / 1000);
	for (unsigned i = 0; i < 2 * idle; i++)
		close_file(orphans[i]);
	close_file(ip[1]);
	/* The iopen locks of files open elsewhere are rarely retried. */
	pause_ms(20000);
	memset(pair.asked, 0, sizeof(pair.asked));
	pause_ms(10000);
	ATF_CHECK(pair.asked[1][GL_IOPEN] <= 10);
	close_file(ip[0]);
}

static void
full_body(void)
{
	fill_beside(0);
	fill_beside(200);
}
PAIR_CASE(full)

/* A write waits for the space of a file just removed, on either node. */
static void
waits_for_freed_space_body(void)
{
	const uint64_t size = vol_free(pair.fs[0]) / 4 * 3 * BLOCK;
	struct ginode *ip, *kept;
	struct stat st;

	for (unsigned node = 0; node < 2; node++) {
		ip = pair_file(pair.root[0], "big", 0, 0);
		kept = pair_find(pair.root[1], "big");
		ATF_REQUIRE_EQ(0, gfs_getattr(kept, &st));
		ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, size));
		gfs_iput(ip);
		ip = open_removed(node);
		ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[1], "big"));
		ATF_CHECK_EQ(0, gfs_fallocate(ip, 0, 0, size));
		close_file(ip);
		gfs_iput(kept);
	}
}
PAIR_CASE(waits_for_freed_space)

static void
churn(void *ip)
{
	for (unsigned i = 0; i < 60; i++) {
		ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, MIB / 2));
		resize(ip, 0);
	}
	gfs_iput(ip);
	writers.running--;
}

/* The blocks of the statfs files are constantly evicted from the cache. */
static void
small_cache(void *arg)
{
	struct gfs_mount m = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &lm_none,
		.cache_bytes = 1 };
	struct ginode *root;
	struct gfs *fs;
	char buf[256];

	env_sim_latency(vol_env(), 200, vol_seed(1));
	ATF_REQUIRE_EQ(0, gfs_mount(vol_env(), &m, &fs, buf, sizeof(buf)));
	root = gfs_root(fs);
	for (; writers.running < 4; writers.running++) {
		(void)snprintf(buf, sizeof(buf), "%u", writers.running);
		ATF_REQUIRE(env_spawn(vol_env(), churn,
				pair_file(root, buf, 0, 0), "churn") != NULL);
	}
	while (writers.running > 0) {
		ATF_REQUIRE_EQ(0, statfs_sync(fs));
		pause_ms(3);
	}
	gfs_iput(root);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(counted_with_small_cache);
ATF_TC_BODY(counted_with_small_cache, tc)
{
	vol_make(PAIR_IMG, 64, 4096, 1);
	vol_run(small_cache, NULL);
	vol_fsck(PAIR_IMG);
}

/* The master file's lock takes more than a second. */
static void
deliver_late(void *arg)
{
	pause_ms(2500);
	pair_deliver();
}

static void
counted_with_slow_lock_body(void)
{
	gfs_iput(pair_file(pair.root[0], "f", PAIR_MAX, 'f'));
	pair_delay(GL_INODE, pair.fs[0]->statfs_master->addr);
	ATF_REQUIRE(env_spawn(vol_env(), deliver_late, NULL, "late") != NULL);
}
PAIR_CASE(counted_with_slow_lock)

/*
 * The survivor counts the dead mount's blocks, though no node takes its
 * journal.
 */
static void
counted_after_death_body(void)
{
	fsblkcnt_t before = vol_free(pair.fs[0]);

	gfs_iput(pair_file(pair.root[1], "f", PAIR_MAX, 'f'));
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[1]));
	pair_kill(1);
	pair_bury(1);
	pause_ms(1000);
	ATF_CHECK_EQ(before - 4, vol_free(pair.fs[0]));
}
PAIR_CASE(counted_after_death)

/* fsck.gfs2 corrects the master file, and leaves the change files. */
static void
counted_after_fsck_body(void)
{
	gfs_iput(pair_file(pair.root[0], "f", PAIR_MAX, 'f'));
	gfs_iput(pair_file(pair.root[1], "g", PAIR_MAX, 'g'));
	power_cut(0);
	sh("fsck.gfs2 -y " PAIR_IMG " || [ $? -eq 1 ]");
	pair_up();
}
PAIR_CASE(counted_after_fsck)

static bool
never_short(const struct gfs_write *w, bool extends)
{
	return false;
}

/* In blocks, but for the size.  The write has WHOLE blocks. */
struct layout {
	const char *what;
	unsigned size;
	unsigned data[2][2], reserved[2][2]; /* from, count */
	unsigned at, skip;		     /* block and byte of the write */
};

enum {
	WHOLE = 256,
	FREE_BLOCKS = 40, /* free blocks when the write begins */
	SPAN = 1024
};

static struct ginode *
lay_out(const struct layout *l)
{
	struct ginode *ip = pair_file(pair.root[0], l->what, 0, 0);

	for (unsigned i = 0; i < 2; i++)
		fill(ip, (uint64_t)l->data[i][0] * BLOCK,
		    MIN(l->data[i][1] * BLOCK, l->size));
	resize(ip, l->size);
	for (unsigned i = 0; i < 2 && l->reserved[i][1] > 0; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_fallocate(ip, FALLOC_FL_KEEP_SIZE,
			(uint64_t)l->reserved[i][0] * BLOCK,
			(uint64_t)l->reserved[i][1] * BLOCK));
	return ip;
}

/* A snapshot of a file's bytes and allocated blocks. */
struct picture {
	uint8_t bytes[SPAN * BLOCK];
	bool mapped[SPAN];
	size_t size;
};

static void
take_picture(struct ginode *ip, struct picture *p)
{
	struct extent ext;

	memset(p, 0, sizeof(*p));
	ATF_REQUIRE_EQ(0,
	    gfs_read(ip, p->bytes, sizeof(p->bytes), 0, &p->size));
	p->mapped[0] = ip->height == 0 && ip->size > 0;
	for (unsigned i = 0; i < SPAN && ip->height > 0; i++) {
		ATF_REQUIRE_EQ(0, bmap_map(ip, i, 1, false, &ext));
		p->mapped[i] = ext.blkno != 0;
	}
}

static void
whole_or_nothing(const struct layout *l, struct ginode *ip, struct ginode *rest)
{
	static struct picture before, after;
	static uint8_t buf[WHOLE * BLOCK];
	struct gfs_write w = { .buf = buf,
		.len = sizeof(buf),
		.off = (uint64_t)l->at * BLOCK + l->skip,
		.may_be_short = never_short };
	size_t put;

	memset(buf, 'w', sizeof(buf));
	while (gfs_write(rest, buf, sizeof(buf), 0, true, &put) == 0)
		continue;
	resize(rest, (off_t)rest->size - (off_t)FREE_BLOCKS * BLOCK);
	take_picture(ip, &before);
	ATF_CHECK_EQ_MSG(ENOSPC, gfs_write_as(ip, &w), "%s", l->what);
	ATF_CHECK_EQ(0, w.put);
	take_picture(ip, &after);
	ATF_CHECK_MSG(memcmp(before.mapped, after.mapped, SPAN) == 0,
	    "%s: the file has other blocks", l->what);
	ATF_CHECK_MSG(before.size == after.size &&
		memcmp(before.bytes, after.bytes, before.size) == 0,
	    "%s: the file has other bytes", l->what);
	/* With enough free space the same write succeeds. */
	resize(rest, (off_t)rest->size - 2L * MIB);
	ATF_REQUIRE_EQ(0, gfs_write_as(ip, &w));
	memcpy(before.bytes + w.off, buf, sizeof(buf));
	take_picture(ip, &after);
	ATF_CHECK_MSG(after.size == MAX(before.size, w.off + w.len) &&
		memcmp(before.bytes, after.bytes, sizeof(after.bytes)) == 0,
	    "%s: wrong bytes after the write", l->what);
}

static void
whole_writes_body(void)
{
	static const struct layout l[] = {
		{ "one hole", 400 * BLOCK, { { 0, 1 } }, { { 0 } }, 10, 7 },
		{ "mixed", 400 * BLOCK, { { 10, 5 }, { 20, 5 } }, { { 0 } }, 8,
		    7 },
		{ "across the end", 10 * BLOCK, { { 0, 10 } }, { { 0 } }, 5,
		    0 },
		{ "hole at the end", 10 * BLOCK + 9, { { 0 } }, { { 0 } }, 5,
		    0 },
		{ "append", BLOCK + 9, { { 0, 2 } }, { { 0 } }, 1, 9 },
		{ "empty", 0, { { 0 } }, { { 0 } }, 0, 0 },
		{ "stuffed", SYNCED, { { 0, 1 } }, { { 0 } }, 0, 50 },
		{ "reserved", 0, { { 0 } }, { { 0, 500 } }, 490, 0 },
		{ "reserved twice", BLOCK, { { 0, 1 } },
		    { { 1, 4 }, { 10, 4 } }, 1, 0 },
		{ "reserved far", BLOCK, { { 0, 1 } }, { { 600, 9 } }, 1, 0 },
		{ "reserved before", 0, { { 0 } }, { { 0, 9 } }, 20, 7 },
	};
	struct ginode *rest = pair_file(pair.root[0], "rest", 0, 0);
	struct ginode *ip[NITEMS(l)];

	for (unsigned i = 0; i < NITEMS(l); i++)
		ip[i] = lay_out(&l[i]);
	for (unsigned i = 0; i < NITEMS(l); i++) {
		whole_or_nothing(&l[i], ip[i], rest);
		gfs_iput(ip[i]);
	}
	gfs_iput(rest);
}
PAIR_CASE(whole_writes)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, old_name);
	ATF_TP_ADD_TC(tp, orphans);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, waits_for_freed_space);
	ATF_TP_ADD_TC(tp, counted_with_small_cache);
	ATF_TP_ADD_TC(tp, counted_with_slow_lock);
	ATF_TP_ADD_TC(tp, counted_after_death);
	ATF_TP_ADD_TC(tp, counted_after_fsck);
	ATF_TP_ADD_TC(tp, behind_the_end);
	ATF_TP_ADD_TC(tp, zeroed_once);
	ATF_TP_ADD_TC(tp, trim_range);
	ATF_TP_ADD_TC(tp, whole_writes);
	return atf_no_error();
}
