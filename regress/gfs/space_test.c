/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves with two simulated mounts that a file never grows over data that a dead mount
 * left behind its end, and that FITRIM checks its range.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>

#include "libgfs/cache_int.h"
#include "libgfs/rgrp.h"
#include "pair.h"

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

/* The survivor has reserved the blocks itself, and still has the inodes in memory. */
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
	ATF_CHECK(bytes[IO_WRITE] < 2 * size + MIB);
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

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, behind_the_end);
	ATF_TP_ADD_TC(tp, zeroed_once);
	ATF_TP_ADD_TC(tp, trim_range);
	return atf_no_error();
}
