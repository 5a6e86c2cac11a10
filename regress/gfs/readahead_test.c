/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests read-ahead and write-behind of sequential I/O, that large files do not
 * flush the cache (libgfs/ops/readahead.c), and that no buffer changes while
 * the disk writes it (C7 of libgfs/journal/cache.c).
 */

#include <stdio.h>

#include "libgfs/journal/cache_int.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"
#define MIB ((uint64_t)1 << 20)

enum {
	BLOCK = 4096,
	CACHE_MIB = 32, /* a file above half of this is large */
	LARGE_MIB = 24,
	SMALL_MIB = 8,
	PIECE = 128 << 10,
	FLYING_MAX = 256
};

static struct world {
	struct gfs *fs;
	struct ginode *ip;
	uint64_t read, written; /* bytes of disk I/O */
	unsigned reads;
	struct flying {
		uint64_t id;
		const void *data; /* NULL: unused entry */
		void *was;
		size_t len;
	} flying[FLYING_MAX];
	uint8_t bytes[LARGE_MIB * MIB]; /* expected contents */
	void (*body)(void);
} w;

static void
write_begins(uint64_t id, const void *data, size_t len)
{
	struct flying *f = w.flying;

	while (f->data != NULL)
		ATF_REQUIRE(++f < w.flying + FLYING_MAX);
	*f = (struct flying){ id, data, malloc(len), len };
	ATF_REQUIRE(f->was != NULL);
	memcpy(f->was, data, len);
	w.written += len;
}

static void
write_ends(uint64_t id)
{
	for (struct flying *f = w.flying; f < w.flying + FLYING_MAX; f++) {
		if (f->data == NULL || f->id != id)
			continue;
		ATF_CHECK_MSG(memcmp(f->data, f->was, f->len) == 0,
		    "it has changed on its way to the disk");
		free(f->was);
		f->data = NULL;
	}
}

static void
trace(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	if (op == IO_WRITE && ended) {
		write_ends(id);
	} else if (op == IO_WRITE) {
		write_begins(id, data, len);
	} else if (op == IO_READ && !ended) {
		w.read += len;
		w.reads++;
	}
}

static void
begin(void)
{
	struct ginode *root;

	w.fs = vol_mount(IMG);
	w.fs->opts.cache_bytes = CACHE_MIB * MIB;
	w.fs->cache->maxbufs = CACHE_MIB * MIB / BLOCK;
	root = gfs_root(w.fs);
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "f", S_IFREG | 0600, 0, 0, NULL, NULL, false,
		&w.ip));
	gfs_iput(root);
	w.read = w.written = w.reads = 0;
}

static void
end(void)
{
	gfs_iput(w.ip);
	vol_unmount(w.fs);
}

static void
put(uint64_t off, size_t len, struct rnd *r)
{
	size_t done;

	for (size_t i = 0; i < len; i += 64)
		w.bytes[off + i] = (uint8_t)rnd_u32(r);
	ATF_REQUIRE_EQ(0,
	    gfs_write(w.ip, w.bytes + off, len, off, false, &done));
	ATF_REQUIRE_EQ(len, done);
}

/* Writes the file well within the commit interval of one second. */
static void
put_all(uint64_t size)
{
	struct rnd r = { 1 };

	for (uint64_t off = 0; off < size; off += PIECE) {
		put(off, PIECE, &r);
		env_sleep(vol_env(), 100);
	}
}

static void
get_all(uint64_t size)
{
	static uint8_t piece[PIECE];
	size_t got;

	for (uint64_t off = 0; off < size; off += PIECE) {
		ATF_REQUIRE_EQ(0, gfs_read(w.ip, piece, PIECE, off, &got));
		ATF_REQUIRE_EQ(PIECE, got);
		ATF_REQUIRE(memcmp(piece, w.bytes + off, PIECE) == 0);
		env_sleep(vol_env(), 100);
	}
}

static uint64_t
cached(void)
{
	return (uint64_t)w.fs->cache->nbufs * BLOCK;
}

static void
mounted(void *arg)
{
	env_sim_trace(vol_env(), trace, NULL);
	begin();
	w.body();
	end();
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		w.body = name##_body;                                          \
		vol_make(IMG, 64, BLOCK, 1);                                   \
		vol_run(mounted, NULL);                                        \
		vol_fsck(IMG);                                                 \
	}

static void
short_file_waits_body(void)
{
	put_all(2 * MIB);
	ATF_CHECK_EQ(0, w.written);
}
CASE(short_file_waits)

static void
written_behind_body(void)
{
	put_all(LARGE_MIB * MIB);
	ATF_CHECK(w.written >= (LARGE_MIB - 4) * MIB);
	ATF_CHECK(cached() < 5 * MIB);
	get_all(LARGE_MIB * MIB);
}
CASE(written_behind)

/* Leaves 12 MiB for write-behind, before the log's fiber can run. */
static void
put_at_once(void)
{
	struct rnd r = { 1 };

	put(0, PIECE, &r);
	put(PIECE, 14 * MIB, &r);
	ATF_REQUIRE_EQ(0, w.written);
}

/* Between two passes the log's fiber checks whether a commit is due. */
static void
pass_is_short_body(void)
{
	put_at_once();
	ATF_REQUIRE_EQ(0, cache_write_behind(w.fs));
	ATF_CHECK_EQ(4 * MIB, w.written);
}
CASE(pass_is_short)

static void
passes_follow_body(void)
{
	put_at_once();
	env_sleep(vol_env(), 100000);
	ATF_CHECK(w.written >= 12 * MIB);
}
CASE(passes_follow)

static void
large_file_passes_body(void)
{
	put_all(LARGE_MIB * MIB);
	end();
	begin();
	get_all(LARGE_MIB * MIB);
	ATF_CHECK(cached() < 4 * MIB);
	ATF_CHECK(w.read < (LARGE_MIB + 1) * MIB);
	ATF_CHECK_MSG(w.reads < 6 * LARGE_MIB, "%u requests", w.reads);
}
CASE(large_file_passes)

static void
small_file_stays_body(void)
{
	put_all(SMALL_MIB * MIB);
	end();
	begin();
	get_all(SMALL_MIB * MIB);
	w.read = 0;
	get_all(SMALL_MIB * MIB);
	ATF_CHECK_EQ(0, w.read);
}
CASE(small_file_stays)

static void
far_ahead_body(void)
{
	put_all(LARGE_MIB * MIB);
	end();
	begin();
	w.fs->opts.cache_bytes = GFS_CACHE;
	get_all(4 * MIB);
	ATF_CHECK(w.read >= 8 * MIB);
}
CASE(far_ahead)

/* readahead.5: 64 readers take turns, and each stops halfway. */
static void
many_readers_body(void)
{
	const uint64_t part = LARGE_MIB * MIB / 64;
	uint8_t piece[BLOCK];
	size_t got;

	put_all(LARGE_MIB * MIB);
	end();
	begin();
	for (uint64_t off = 0; off < part / 2; off += BLOCK)
		for (uint64_t i = 0; i < 64; i++)
			ATF_REQUIRE_EQ(0,
			    gfs_read(w.ip, piece, BLOCK, i * part + off, &got));
	ATF_CHECK_MSG(w.reads < 64 * 12, "%u requests", w.reads);
	ATF_CHECK(w.read <= (LARGE_MIB / 2 + CACHE_MIB / 4) * MIB);
}
CASE(many_readers)

/* Bytes just behind the writer are changed while the disk is slow. */
static void
stable_during_write_body(void)
{
	struct rnd r = { vol_seed(7) };
	uint64_t off;

	env_sim_latency(vol_env(), 2000, r.s);
	for (off = 0; off < LARGE_MIB * MIB; off += PIECE) {
		put(off, PIECE, &r);
		env_sleep(vol_env(), 100);
		if (off > MIB && rnd_below(&r, 2) == 0)
			put(off - rnd_below(&r, MIB), 1 + rnd_below(&r, 6000),
			    &r);
	}
	end();
	begin();
	get_all(LARGE_MIB * MIB);
}
CASE(stable_during_write)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, short_file_waits);
	ATF_TP_ADD_TC(tp, written_behind);
	ATF_TP_ADD_TC(tp, pass_is_short);
	ATF_TP_ADD_TC(tp, passes_follow);
	ATF_TP_ADD_TC(tp, large_file_passes);
	ATF_TP_ADD_TC(tp, small_file_stays);
	ATF_TP_ADD_TC(tp, far_ahead);
	ATF_TP_ADD_TC(tp, many_readers);
	ATF_TP_ADD_TC(tp, stable_during_write);
	return atf_no_error();
}
