/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a repair names and weighs what it loses (check.5, check.8,
 * check.9), and that it claims no loss where there is none.
 */

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/check/check_int.h"
#include "regress/rig/gfs/wreck.h"

#define FILE_(which) (wreck.sample.files[SAMPLE_##which].ino)
#define DIR_(which)  (wreck.sample.dirs[SAMPLE_D_##which])
#define FULL	     "full.img"

enum {
	BSIZE = 1024,
	FILES = 200,
	BELOW = (BSIZE - OD_META_SIZE) / 8 * BSIZE, /* an indirect block */
	LARGE = 60 * BELOW
};

static uint64_t large, inner;

/* Adds /new/large, which has no hole, and /new/sub/inner. */
static void
add_files(void *arg)
{
	static uint8_t data[LARGE];
	struct gfs *fs = vol_mount(WRECK_IMG);
	struct ginode *root = gfs_root(fs), *dir, *sub, *ip;
	size_t put;

	memset(data, 'x', sizeof(data));
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "new", S_IFDIR | 0755, 0, 0, NULL, NULL, true,
		&dir));
	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, "sub", S_IFDIR | 0755, 0, 0, NULL, NULL, true,
		&sub));
	ATF_REQUIRE_EQ(0,
	    gfs_create(sub, "inner", S_IFREG | 0644, 0, 0, NULL, NULL, true,
		&ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, data, 77, 0, false, &put));
	inner = gfs_ino(ip);
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, "large", S_IFREG | 0644, 0, 0, NULL, NULL, true,
		&ip));
	ATF_REQUIRE(
	    gfs_write(ip, data, LARGE, 0, false, &put) == 0 && put == LARGE);
	large = gfs_ino(ip);
	gfs_iput(ip);
	gfs_iput(sub);
	gfs_iput(dir);
	gfs_iput(root);
	vol_unmount(fs);
}

static void
make_full(void)
{
	wreck.alone = true;
	wreck_make(BSIZE, FILES, 7);
	vol_run(add_files, NULL);
	vol_copy(WRECK_IMG, FULL);
}

static uint64_t
get_number(uint64_t blkno, size_t off)
{
	uint8_t b[BSIZE];

	wreck_read(blkno, b);
	return od_get64(b + off);
}

static void
expect_loss(const char *text, uint64_t bytes, bool drastic)
{
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.sound);
	wreck_expect(text);
	ATF_REQUIRE(wreck.res.losses > 0);
	ATF_REQUIRE_MSG(wreck.res.lost_bytes == bytes, "%" PRIu64 " bytes",
	    wreck.res.lost_bytes);
	ATF_REQUIRE_EQ(drastic, wreck.res.drastic);
	wreck_reset(FULL);
}

static void
expect_no_loss(const char *text)
{
	wreck_repair();
	wreck_expect(text);
	ATF_REQUIRE(wreck.res.losses == 0 && wreck.res.lost_bytes == 0 &&
	    wreck.res.lost_inodes == 0 && !wreck.res.drastic);
}

ATF_TC_WITHOUT_HEAD(bytes);
ATF_TC_BODY(bytes, tc)
{
	uint64_t indirect;
	uint8_t b[BSIZE];

	make_full();
	indirect = get_number(large, OD_DINODE_SIZE);
	wreck_set(indirect, OD_META_SIZE + 8, 8, 0);
	expect_loss(
	    "/new/large: the repair loses up to 1024 of its 7680000 bytes",
	    BSIZE, false);
	wreck_destroy(WRECK_ZERO, indirect, 1, 0);
	expect_loss("/new/large: the repair loses up to 128000 of", BELOW,
	    false);
	/* The first sector has 35 of the 60 pointers. */
	wreck_read(large, b);
	memset(b + 512, 0, 512);
	wreck_write(large, b);
	expect_loss("/new/large: the repair loses up to 3200000 of",
	    (uint64_t)25 * BELOW, true);
	/* One inode is below 1 %, but its blocks are not. */
	wreck_destroy(WRECK_ZERO, large, 1, 0);
	expect_loss("/new/large: its inode is destroyed", LARGE + 60 * BSIZE,
	    true);
	/* The attribute may have been an ACL. */
	WRECK_DINODE(FILE_(ATTR), di_eattr, 0);
	expect_loss(
	    "/attr: it counts 2 blocks, but its pointers lead only to 1", 0,
	    false);

	WRECK_DINODE(large, di_blocks, 1ull << 40);
	expect_no_loss("/new/large: the dinode's count of blocks is wrong");
	WRECK_DINODE(DIR_(MANY), di_entries, 5000);
	expect_no_loss("rebuild the directory");
	WRECK_DINODE(FILE_(TOP), di_nlink, 3);
	expect_no_loss("it counts 3 links; make that 2");
}

ATF_TC_WITHOUT_HEAD(heights);
ATF_TC_BODY(heights, tc)
{
	const uint64_t *inodes[] = { &large, &FILE_(TOP), &FILE_(MID),
		&FILE_(BIG), &DIR_(MANY) };
	static const unsigned flips[] = { 1, 2, 3, 1 << 15 };
	const size_t at = offsetof(struct gfs2_dinode, di_height);
	uint8_t was[BSIZE], is[BSIZE];

	make_full();
	for (size_t i = 0; i < NITEMS(inodes) * NITEMS(flips); i++) {
		uint64_t inode = *inodes[i / NITEMS(flips)];

		wreck_read(inode, was);
		WRECK_DINODE(inode, di_height,
		    od_get16(was + at) ^ flips[i % NITEMS(flips)]);
		expect_no_loss("its size and its blocks confirm");
		ATF_REQUIRE_EQ(1, wreck.res.findings);
		wreck_read(inode, is);
		ATF_REQUIRE(memcmp(was, is, BSIZE) == 0);
	}
	ATF_REQUIRE_EQ(FILES, wreck_judge());

	/* With further damage, no height is confirmed. */
	WRECK_DINODE(large, di_height, 3);
	WRECK_DINODE(large, di_blocks, 1 << 20);
	expect_loss("/new/large: block", LARGE, true);
}

static void
revert_blocks(uint64_t blkno, uint64_t n)
{
	int fd = open(WRECK_BASE, O_RDONLY);
	uint8_t b[BSIZE];

	for (; n > 0; n--, blkno++) {
		ATF_REQUIRE(pread(fd, b, BSIZE, (off_t)blkno * BSIZE) == BSIZE);
		wreck_write(blkno, b);
	}
	close(fd);
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	uint8_t b[BSIZE], *name;

	make_full();
	wreck_read(DIR_(DIR), b);
	ATF_REQUIRE((name = memmem(b, BSIZE, "link", 4)) != NULL);
	*name ^= 2;
	wreck_write(DIR_(DIR), b);
	expect_loss("/top: the repair loses 1 of its 2 names", 0, false);

	/* A second name of /dir/sub/deep takes the place of "link". */
	wreck_read(DIR_(DIR), b);
	od_put64(name - OD_DIRENT_SIZE, get_number(DIR_(DEEP), OD_META_SIZE));
	od_put64(name - OD_DIRENT_SIZE + 8, DIR_(DEEP));
	wreck_write(DIR_(DIR), b);
	expect_loss("/dir/link: the repair loses this name, but keeps inode", 0,
	    false);
}

static bool faulty;
static uint64_t overwritten;

void __real_check_loops(struct check *);
void __wrap_check_loops(struct check *);

/* A stage with a bug: its result is consistent, and it counts no loss. */
void
__wrap_check_loops(struct check *c)
{
	struct dinode dir, sub;

	if (faulty && check_lookup(c, c->sb.root.addr, "new", &dir) &&
	    check_lookup(c, dir.num.addr, "sub", &sub)) {
		check_found(c, 0, "a mistake");
		check_drop(c, dir.num.addr);
		check_drop(c, sub.num.addr);
		check_drop(c, inner);
		check_write(c, overwritten, &(struct block){ 0 });
	}
	__real_check_loops(c);
}

ATF_TC_WITHOUT_HEAD(faulty_repair);
ATF_TC_BODY(faulty_repair, tc)
{
	make_full();
	overwritten = wreck_block(FILE_(MID), WALK_DATA, 1);
	faulty = true;
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.sound);
	wreck_expect("/new: the repair loses this directory");
	wreck_expect("/new/sub/inner: the repair loses this file of 77 bytes");
	wreck_expect("/new/large: the repair loses this name, but keeps inode");
	wreck_expect("/dir/mid: the repair loses up to 1024 of its 3072 bytes");
	ATF_REQUIRE_EQ(3, wreck.res.lost_inodes);
}

/* The bitmaps, statfs and the root directory are as before add_files(). */
ATF_TC_WITHOUT_HEAD(stale_bitmap);
ATF_TC_BODY(stale_bitmap, tc)
{
	const struct rindex *g;
	char text[128];

	make_full();
	for (g = wreck.groups; g < wreck.groups + wreck.ngroups; g++)
		revert_blocks(g->addr, g->length);
	revert_blocks(wreck.sb.root.addr, 1);
	/* The simulated clock is behind that of mkfs.gfs2. */
	WRECK_DINODE(wreck_system(NULL, "inum"), di_mtime, 0);
	/* A bitmap that is wrong starts the search in its group. */
	g = wreck_group(large);
	wreck_set(g->addr + g->length - 1, OD_META_SIZE, 1, 1);
	(void)snprintf(text, sizeof(text),
	    "(inode %" PRIu64
	    "): it has neither a name nor a bitmap; the repair loses its %d bytes",
	    large, LARGE);
	/* At first statfs shows the loss, and then only the generations do. */
	for (int i = 0; i < 2; i++) {
		ATF_REQUIRE(wreck_check() == 0 && wreck.res.salvageable > 0 &&
		    wreck.res.drastic);
		wreck_expect(text);
		revert_blocks(wreck_system(NULL, "statfs"), 1);
	}
	wreck.opts.salvage = true;
	wreck_repair();
	ATF_REQUIRE(wreck.res.salvageable == 0 && wreck.res.lost_bytes == 0);
	wreck_expect("/lost+found/#");
	ATF_REQUIRE_EQ(FILES, wreck_judge());
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, bytes);
	ATF_TP_ADD_TC(tp, heights);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, faulty_repair);
	ATF_TP_ADD_TC(tp, stale_bitmap);
	return atf_no_error();
}
