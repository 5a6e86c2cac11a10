/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves B4 of bmap.c: scattered writes through the cache read a cold file's
 * indirect blocks in few batches, and none ahead where that would be wasted.
 */

#include "regress/rig/gfs/pair.h"

#define BLOCK  4096UL
#define LEAF   (509 * BLOCK) /* the data below one indirect block */
#define LEAVES 499U

static unsigned reads;

static int
count_read(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	reads += op == IO_READ;
	return 0;
}

/* Writes below n different leaves.  Returns how many writes began a read. */
static unsigned
scatter(struct ginode *ip, unsigned from, unsigned n)
{
	static const uint8_t block[BLOCK];
	unsigned waits = 0;
	size_t put;

	reads = 0;
	for (unsigned i = from; i < from + n; i++) {
		const unsigned before = reads;

		ATF_REQUIRE_EQ(0,
		    gfs_write(ip, block, BLOCK, i * 193 % LEAVES * LEAF + BLOCK,
			false, &put));
		waits += reads > before;
	}
	return waits;
}

/* The first write reads the levels above the leaves, and the bitmap. */
static struct ginode *
make_cold_image(size_t cache_bytes)
{
	struct ginode *ip = pair_file(pair.root[0], "image", 0, 0);

	(void)scatter(ip, 0, LEAVES);
	gfs_iput(ip);
	pair_down();
	pair.cache_bytes = cache_bytes;
	pair_up();
	ip = pair_find(pair.root[0], "image");
	(void)scatter(ip, 0, 1);
	dev_set_hook(ip->fs->dev, count_read, NULL);
	return ip;
}

static void
batches_body(void)
{
	struct ginode *ip = make_cold_image(0);
	unsigned waits;

	(void)scatter(ip, 1, 3);
	ATF_CHECK_EQ(3, reads);
	waits = scatter(ip, 4, LEAVES - 4);
	ATF_CHECK_MSG(waits <= 16, "%u writes wait", waits);
	ATF_CHECK_MSG(reads <= LEAVES, "%u reads", reads);
	gfs_iput(ip);
}
PAIR_CASE(batches)

static void
small_cache_body(void)
{
	struct ginode *ip = make_cold_image(4 << 20);

	(void)scatter(ip, 1, 50);
	ATF_CHECK_EQ(50, reads);
	gfs_iput(ip);
}
PAIR_CASE(small_cache)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, batches);
	ATF_TP_ADD_TC(tp, small_cache);
	return atf_no_error();
}
