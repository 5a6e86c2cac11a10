/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves each rule for unloading bitmaps (libgfs/inode/rgrp_cache.c), and that
 * windows keep files apart and take no space (libgfs/inode/rgrp_window.c).
 */

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdio.h>

#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/unload.h"

enum {
	BLOCK = 4096,
	PIECE = 2 * BLOCK,
	FILES = 4,
	MIB = 1 << 20
};

static struct gfs *fs;
static struct ginode *root, *files[FILES];
static struct rgrp *rg; /* has the files' inodes */
static uint64_t discarded;
static unsigned reads;

static void
trace(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	reads += !ended && op == IO_READ;
	discarded += op == IO_DISCARD ? len : 0;
}

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	printf("seed %ju\n", (uintmax_t)vol_seed(1));
	env_sim_latency(vol_env(), 200, vol_seed(1));
	env_sim_trace(vol_env(), trace, NULL);
	fs = vol_mount(PAIR_IMG);
	root = gfs_root(fs);
	for (int i = 0; i < FILES; i++) {
		files[i] = pair_file(root, &"abcd"[i], PIECE, 1);
		ATF_REQUIRE_EQ(0, gfs_opened(files[i]));
	}
	rg = rgrp_of(fs, files[0]->addr);
	(*body)();
	for (int i = 0; i < FILES; i++) {
		gfs_closed(files[i]);
		gfs_iput(files[i]);
	}
	gfs_iput(root);
	vol_unmount(fs);
}

static void
run(void (*body)(void), unsigned mib, bool discard)
{
	vol_options = discard;
	vol_make(PAIR_IMG, mib, BLOCK, 1);
	vol_run(mounted, (void *)&body);
	if (!vol_damaged)
		vol_fsck(PAIR_IMG);
}

#define CASE(name, mib, discard)                                               \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body, mib, discard);                                \
	}

static int
append(struct ginode *ip)
{
	static const uint8_t piece[PIECE];
	size_t put;

	return gfs_write(ip, piece, PIECE, 0, true, &put);
}

static void
punch(struct ginode *ip, uint64_t off, uint64_t len)
{
	ATF_REQUIRE_EQ(0,
	    gfs_fallocate(ip, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, off,
		len));
}

static bool
unloads(void)
{
	unload_always(fs);
	rgrp_cache_shrink(fs->rgrps);
	return !rg->loaded;
}

static void
in_use_body(void)
{
	struct rgrp_aside aside;
	struct rgrp_hold h;

	ATF_REQUIRE_EQ(0, rgrp_hold_block(fs, rg->ri.data0, &h));
	ATF_REQUIRE(!unloads());
	ATF_REQUIRE_EQ(0, rgrp_set_aside(&h, 0, 1, 1, &aside));
	rgrp_release(&h);
	ATF_REQUIRE(!unloads());
	rgrp_put_back(&aside);
	ATF_REQUIRE(unloads());
	ATF_REQUIRE_EQ(GLS_EX, rg->gl->state);
}
CASE(in_use, 32, false)

static void
uncommitted_free_body(void)
{
	punch(files[0], 0, PIECE);
	ATF_REQUIRE(!unloads());
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	ATF_REQUIRE(!rg->loaded);
}
CASE(uncommitted_free, 32, false)

static void
pending_discard_body(void)
{
	punch(files[0], 0, PIECE);
	ATF_REQUIRE(!unloads());
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	env_sleep(vol_env(), 1000000);
	ATF_REQUIRE_EQ(PIECE, discarded);
	ATF_REQUIRE(unloads());
}
CASE(pending_discard, 32, true)

/* The bitmap is uncommitted, then only in the journal, then at home. */
static void
logged_body(void)
{
	for (unsigned stage = 0; stage < 3; stage++) {
		if (stage == 1)
			ATF_REQUIRE_EQ(0, log_flush(fs, LHF_NORMAL));
		if (stage == 2)
			ATF_REQUIRE_EQ(0, log_clean_glock(rg->gl, LHF_NORMAL));
		ATF_REQUIRE(unloads());
		reads = 0;
		ATF_REQUIRE_EQ(0, append(files[stage]));
		ATF_REQUIRE_EQ(stage == 2, reads > 0);
	}
}
CASE(logged, 32, false)

static void
lost_write_body(void)
{
	static _Alignas(BLOCK) uint8_t old[BLOCK];
	struct rgrp_hold h;

	memcpy(old, rg->bits[0].bh->data, BLOCK);
	ATF_REQUIRE_EQ(0, append(files[0]));
	ATF_REQUIRE_EQ(0, log_clean_glock(rg->gl, LHF_NORMAL));
	ATF_REQUIRE(unloads());
	ATF_REQUIRE_EQ(0, dev_write(fs->dev, rg->ri.addr * BLOCK, old, BLOCK));
	vol_damaged = true;
	ATF_REQUIRE_EQ(EUCLEAN, rgrp_hold_block(fs, rg->ri.data0, &h));
	ATF_CHECK(!rgrp_peek(fs, &(struct rgrp_walk){ .rgrp = rg->index },
	    rg->index + 1));
	rgrp_inval(rg->gl); /* as when the glock leaves */
	ATF_REQUIRE_EQ(EUCLEAN, rgrp_hold_block(fs, rg->ri.data0, &h));
}
CASE(lost_write, 32, false)

static void
grow_all(unsigned bytes)
{
	for (unsigned i = FILES; i < bytes / PIECE * FILES; i++)
		ATF_REQUIRE_EQ(0, append(files[i % FILES]));
}

static void
expect_reads(struct ginode *ip, unsigned most)
{
	static uint8_t buf[128 << 10];
	size_t got;

	ATF_REQUIRE_EQ(0, log_clean_glock(ip->gl, LHF_NORMAL));
	cache_inval(ip->gl, false);
	reads = 0;
	for (uint64_t off = 0; off < ip->size; off += got)
		ATF_REQUIRE_EQ(0, gfs_read(ip, buf, sizeof(buf), off, &got));
	printf("%u reads\n", reads);
	ATF_REQUIRE_MSG(reads <= most, "%u reads", reads);
}

static void
side_by_side_body(void)
{
	grow_all(16 * MIB);
	expect_reads(files[0], 60);
}
CASE(side_by_side, 160, false)

static void
among_new_files_body(void)
{
	char name[16];

	for (unsigned i = 0; i < 256; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(root, name, PIECE, 2));
		ATF_REQUIRE_EQ(0, append(files[0]));
	}
	expect_reads(files[0], 30);
}
CASE(among_new_files, 32, false)

static void
windows_yield_body(void)
{
	grow_all(MIB);
	ATF_REQUIRE(rg->nwindows > 1);
	while (append(files[0]) == 0)
		continue;
	ATF_REQUIRE(rg->hdr.free < 8);
}
CASE(windows_yield, 32, false)

static void
fallocate_in_window_body(void)
{
	struct ginode *ip = pair_file(root, "image", PIECE, 1);

	grow_all(3 * MIB);
	ATF_REQUIRE(rg->nwindows > 1);
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, PIECE, 4UL * MIB));
	gfs_iput(ip);
}
CASE(fallocate_in_window, 64, false)

/* Frees a block behind fstrim's commit, and commits while fstrim discards. */
static void
free_beside_trim(void *arg)
{
	env_sleep(vol_env(), 10000);
	punch(files[1], 0, BLOCK);
	glock_release(arg);
	while (TAILQ_EMPTY(&rg->gl->holders))
		env_sleep(vol_env(), 10);
	ATF_REQUIRE(rg->pending > 0);
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	ATF_REQUIRE(!TAILQ_EMPTY(&rg->gl->holders));
}

/* The commit frees the clone in which fstrim looks for free blocks. */
static void
commit_in_trim_body(void)
{
	struct rgrp *before = fs->rgrps->byindex[rg->index - 1];
	struct gholder gh;
	uint64_t bytes;

#ifdef M_PERTURB
	(void)mallopt(M_PERTURB, 0x100); /* freed memory reads as free blocks */
#endif
	for (unsigned i = 0; i < 2000; i++)
		ATF_REQUIRE_EQ(0, append(files[0]));
	for (uint64_t i = 0; i < 2000; i++)
		punch(files[0], i * PIECE, BLOCK);
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	gholder_init(&gh);
	ATF_REQUIRE_EQ(0, glock_acquire(before->gl, GLS_EX, GLF_SKIP, &gh));
	ATF_REQUIRE(
	    env_spawn(vol_env(), free_beside_trim, &gh, "free") != NULL);
	ATF_REQUIRE_EQ(0, gfs_trim(fs, 0, UINT64_MAX, 0, &bytes));
	ATF_REQUIRE_MSG(bytes / BLOCK <= vol_free(fs),
	    "used blocks were discarded");
	ATF_CHECK((rg->hdr.flags & GFS2_RGF_TRIMMED) == 0);
}
CASE(commit_in_trim, 32, false)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, in_use);
	ATF_TP_ADD_TC(tp, uncommitted_free);
	ATF_TP_ADD_TC(tp, pending_discard);
	ATF_TP_ADD_TC(tp, logged);
	ATF_TP_ADD_TC(tp, lost_write);
	ATF_TP_ADD_TC(tp, side_by_side);
	ATF_TP_ADD_TC(tp, among_new_files);
	ATF_TP_ADD_TC(tp, windows_yield);
	ATF_TP_ADD_TC(tp, fallocate_in_window);
	ATF_TP_ADD_TC(tp, commit_in_trim);
	return atf_no_error();
}
