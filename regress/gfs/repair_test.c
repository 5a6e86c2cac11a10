/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the repairs of blocks that are well-formed but wrong, the rules of
 * check.c, and that a power cut at any write of a repair or of its undoing
 * harms nothing (undo.c).  repair_blocks_test destroys whole blocks.
 */

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/common/fs.h"
#include "libgfs/format/bitmap.h"
#include "regress/rig/gfs/powercut.h"
#include "regress/rig/gfs/wreck.h"
#include "regress/rig/sh.h"

#define FILE_(which) (wreck.sample.files[SAMPLE_##which].ino)
#define DIR_(which)  (wreck.sample.dirs[SAMPLE_D_##which])
#define ROOT	     (wreck.sb.root.addr)
#define DAMAGED	     "damaged.img"

enum {
	BSIZE = 1024, /* the root is still linear */
	FILES = 120,
	LONG_JOURNAL = 9 * 1024 /* blocks */
};

static struct dinode
dinode_at(uint64_t addr)
{
	uint8_t b[BSIZE];
	struct dinode di;

	wreck_read(addr, b);
	ATF_REQUIRE_EQ(OD_OK,
	    dinode_decode(&di, b, BSIZE, addr, GFS2_MAX_META_HEIGHT));
	return di;
}

static struct dent
entry_of(uint64_t dir, const char *name, uint8_t *b)
{
	struct dname dn;
	struct dent d;
	bool found;

	wreck_read(dir, b);
	ATF_REQUIRE_EQ(0, dname_init(&dn, name));
	ATF_REQUIRE(
	    dirent_find(b, OD_DINODE_SIZE, BSIZE, &dn, &d, &found) == OD_OK &&
	    found);
	return d;
}

static void
redirect(uint64_t dir, const char *name, uint64_t to, unsigned type)
{
	struct dinode di = dinode_at(to);
	uint8_t b[BSIZE];
	struct dent d = entry_of(dir, name, b);

	dirent_retarget(b, &d, &di.num, type);
	wreck_write(dir, b);
}

/* The header's counts follow, so that only the sums can show it. */
static void
set_state(uint64_t blkno, unsigned state)
{
	const struct rindex *g = wreck_group(blkno);
	uint32_t i = (uint32_t)(blkno - g->data0), n = 0, off = OD_RGRP_SIZE;
	struct rgrp_hdr h;
	uint8_t b[BSIZE];
	unsigned old;

	for (; i >= (BSIZE - off) * GFS2_NBBY; n++, off = OD_META_SIZE)
		i -= (BSIZE - off) * GFS2_NBBY;
	wreck_read(g->addr + n, b);
	old = bm_get(b + off, i);
	bm_set(b + off, i, state);
	wreck_write(g->addr + n, b);
	wreck_read(g->addr, b);
	ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, b));
	h.free += (state == GFS2_BLKST_FREE) - (old == GFS2_BLKST_FREE);
	h.dinodes +=
	    (state >= GFS2_BLKST_UNLINKED) - (old >= GFS2_BLKST_UNLINKED);
	rgrp_encode(&h, b);
	wreck_write(g->addr, b);
}

/* Repairs the damage, expects this text, and gets ready for the next damage. */
static void
repairs(const char *text)
{
	fprintf(stderr, "expecting: %s\n", text);
	wreck_repair();
	wreck_expect(text);
	wreck_judge();
	wreck_reset(WRECK_BASE);
}

static void
counts(void)
{
	WRECK_DINODE(FILE_(TOP), di_nlink, 1);
	repairs(": it counts 1 links; make that 2");
	WRECK_DINODE(FILE_(MID), di_nlink, 0);
	repairs("/dir/mid: it counts 0 links; make that 1");
	WRECK_DINODE(DIR_(SUB), di_nlink, 7);
	repairs("/dir/sub: the directory's count of links is wrong");
	WRECK_DINODE(FILE_(BIG), di_blocks, 3);
	repairs("/big: the dinode's count of blocks is wrong");
	WRECK_DINODE(FILE_(DEEP), di_goal_meta, 1ull << 40);
	repairs("/dir/sub/deep/file: its goal");
	WRECK_DINODE(DIR_(MANY), di_entries, 5);
	repairs("/many: block");
	wreck_set(wreck_system(NULL, "statfs"), OD_DINODE_SIZE + 8, 8, 77);
	repairs("statfs: it counts 77 free blocks");
}

static void
names(void)
{
	static const uint8_t evil[7] NONSTRING = "\033[2J\n\\\377";
	uint8_t b[BSIZE];
	struct dent d;

	redirect(DIR_(DEEP), "..", ROOT, DT_DIR);
	repairs("/dir/sub/deep: \"..\" does not lead to its parent");
	redirect(ROOT, "big", FILE_(BIG), DT_DIR);
	repairs("/big: the entry has the wrong type");
	redirect(ROOT, "symlink", DIR_(SUB), DT_DIR);
	repairs("/symlink: the directory has another name");
	redirect(ROOT, "symlink", wreck_system(NULL, "statfs"), DT_REG);
	repairs("/symlink: it leads to a system file");
	redirect(ROOT, "big", FILE_(BIG2), DT_REG);
	wreck.names_hit = true;
	repairs("/lost+found/#");
	redirect(ROOT, "dir", FILE_(DEEP), DT_REG);
	redirect(DIR_(DEEP), "file", DIR_(DIR), DT_DIR);
	redirect(DIR_(DIR), "..", DIR_(DEEP), DT_DIR);
	wreck.names_hit = true;
	repairs("the directory is its own ancestor");

	d = entry_of(ROOT, "symlink", b);
	memcpy(b + d.off + OD_DIRENT_SIZE, evil, sizeof(evil));
	d.h.hash = od_crc32(d.name, 7);
	dirent_encode(&d.h, b + d.off);
	wreck_write(ROOT, b);
	wreck_destroy(WRECK_ZERO, d.h.num.addr, 1, 0);
	repairs("/\\033[2J\\012\\134\\377: its inode is destroyed");
}

static void
owners(void)
{
	uint64_t indirect = wreck_block(FILE_(BIG), WALK_INDIRECT, 0);
	uint64_t data = wreck_block(FILE_(BIG), WALK_DATA, 0);
	uint8_t b[BSIZE];

	wreck_hit(FILE_(MID));
	wreck_set(FILE_(MID), OD_DINODE_SIZE + 8, 8, data);
	wreck_repair();
	wreck_expect("/big: 1 of its blocks");
	wreck_expect("/dir/mid: 1 of its blocks");
	wreck_judge();
	wreck_reset(WRECK_BASE);

	wreck_hit(FILE_(MID));
	wreck_set(FILE_(MID), OD_DINODE_SIZE + 8, 8, FILE_(BIG));
	repairs("another inode owns the block; make bytes 1024 to 2047 a hole");
	/* check.7: for mid, all pointers in big's indirect block are bad. */
	wreck_hit(FILE_(MID));
	WRECK_DINODE(FILE_(MID), di_height, 3);
	wreck_set(FILE_(MID), OD_DINODE_SIZE, 8, indirect);
	repairs("another inode owns the block");
	wreck_hit(FILE_(BIG));
	wreck_set(indirect, OD_META_SIZE + 16, 8, 1ull << 50);
	repairs(
	    "/big: block 1125899906842624: the block is in no resource group; "
	    "make bytes 2048 to 3071 a hole");
	wreck_hit(FILE_(BIG));
	WRECK_DINODE(FILE_(BIG), di_height, 3);
	WRECK_DINODE(FILE_(BIG), di_blocks, 3); /* or it confirms the height */
	wreck_set(indirect, OD_META_SIZE, 8, indirect);
	repairs("the inode uses the block twice");
	/* A file's data may look like metadata, as in an image of a volume. */
	wreck_hit(FILE_(BIG));
	wreck_hit(FILE_(MID));
	wreck_read(indirect, b);
	wreck_write(wreck_block(FILE_(MID), WALK_DATA, 1), b);
	wreck_set(FILE_(BIG), OD_DINODE_SIZE + 50 * 8, 8,
	    wreck_block(FILE_(MID), WALK_DATA, 1));
	wreck_repair();
	ATF_REQUIRE(strstr(wreck.report, "a hole") == NULL);
	wreck_reset(WRECK_BASE);
	wreck_hit(FILE_(MID));
	wreck_set(FILE_(MID), OD_DINODE_SIZE, 8, data + 5000);
	repairs("/dir/mid: 1 of its blocks were free in the bitmap");
	/* The lost attribute may have been an ACL. */
	wreck_destroy(WRECK_ZERO, wreck_block(FILE_(ATTR), WALK_EA, 0), 1, 0);
	wreck_repair();
	ATF_REQUIRE_EQ(S_IFREG | 0600, dinode_at(FILE_(ATTR)).mode);
	wreck_reset(WRECK_BASE);
}

static void
groups(void)
{
	uint64_t rindex = wreck_system(NULL, "rindex");
	const struct rindex *g = wreck_group(FILE_(BIG));
	const struct rindex *last = &wreck.groups[wreck.ngroups - 1];
	size_t entry =
	    OD_DINODE_SIZE + (size_t)(g - wreck.groups) * OD_RINDEX_SIZE;

	set_state(wreck_block(FILE_(BIG), WALK_DATA, 1), GFS2_BLKST_FREE);
	set_state(g->data0 + g->data - 1, GFS2_BLKST_USED);
	repairs("that are owned but free; mark them (1)");
	set_state(g->data0 + g->data - 1, GFS2_BLKST_USED);
	repairs("that no inode owns; free them (1)");
	set_state(DIR_(SUB), GFS2_BLKST_FREE);
	set_state(FILE_(DEEP), GFS2_BLKST_USED);
	repairs("/dir/sub/deep/file: the bitmap does not list its dinode");
	set_state(FILE_(BIG), GFS2_BLKST_UNLINKED);
	repairs("/big: the bitmap says that it is deleted");
	WRECK_DINODE(rindex, di_size, (size_t)2 * OD_RINDEX_SIZE);
	repairs("rindex: it contradicts the resource groups");
	wreck_set(rindex, entry, 8, g->addr + 1);
	wreck_set(rindex, entry + 16, 8, g->data0 + 1);
	repairs("rindex: it ");
	wreck_set(rindex, entry, 8, 0);
	wreck_destroy(WRECK_SCRAMBLE, g->addr, 1, 0);
	repairs("its header is destroyed");
	wreck_destroy(WRECK_ZERO, rindex, 1, 0);
	wreck_destroy(WRECK_ZERO, last->addr, 1, 0);
	repairs("its header is destroyed");
	/* Each exact map has room for one group. */
	wreck.opts.memory = 256;
	wreck.names_hit = true;
	wreck_destroy(WRECK_ZERO, DIR_(MANY), 1, 0);
	wreck_destroy(WRECK_ZERO, wreck_system("jindex", "journal1"), 1, 0);
	wreck_destroy(WRECK_ZERO, last->addr, 1, 0);
	repairs("/many: its inode is destroyed");
}

static void
fields(bool alone)
{
	wreck.alone = alone;
	wreck_make(BSIZE, FILES, 7);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 0);
	ATF_REQUIRE_STREQ("", wreck.report);
	counts();
	names();
	owners();
	groups();
}

ATF_TC_WITHOUT_HEAD(wrong_fields);
ATF_TC_BODY(wrong_fields, tc)
{
	fields(true);
}

ATF_TC_WITHOUT_HEAD(wrong_fields_second_opinion);
ATF_TC_BODY(wrong_fields_second_opinion, tc)
{
	fields(false);
}

static void
squat(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	struct ginode *root = gfs_root(fs), *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "lost+found", S_IFDIR | 0700, 0, 0, NULL,
		&(struct gfs_cred){ 1000, 1000 }, true, &ip));
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

/* check.4, check.5 */
ATF_TC_WITHOUT_HEAD(losses);
ATF_TC_BODY(losses, tc)
{
	const struct rindex *g;

	wreck.alone = true;
	wreck_make(BSIZE, FILES, 7);
	wreck_destroy(WRECK_ZERO, FILE_(BIG), 1, 0);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.lost_inodes == 1 &&
	    !wreck.res.drastic);
	wreck_destroy(WRECK_ZERO, FILE_(BIG2), 1, 0);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.lost_inodes == 2 &&
	    wreck.res.drastic);

	wreck_reset(WRECK_BASE);
	g = wreck_group(wreck.sample.files[FILES - 1].ino);
	wreck_destroy(WRECK_ZERO, g->addr, g->length, 0);
	wreck_destroy(WRECK_ZERO, DIR_(MANY), 1, 0);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.salvageable > 70 &&
	    wreck.res.drastic);
	wreck.opts.salvage = wreck.names_hit = true;
	wreck_repair();
	ATF_REQUIRE_EQ(1, wreck.res.lost_inodes);
	ATF_REQUIRE_EQ(FILES, wreck_judge());

	wreck_reset(WRECK_BASE);
	vol_run(squat, NULL);
	wreck_destroy(WRECK_ZERO, DIR_(DEEP), 1, 0);
	ATF_REQUIRE_EQ(0, wreck_check());
	wreck_expect("/lost+found.1/#");
}

static int
fail_read(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	unsigned *countdown = arg;

	ATF_REQUIRE_EQ(IO_READ, op);
	return (*countdown)-- == 0 ? EIO : 0;
}

static void
fail_reads(void *arg)
{
	struct check_result res;
	struct dev *dev;
	unsigned n = 0, countdown;
	int error;

	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, wreck.fd, false, &dev));
	dev_set_hook(dev, fail_read, &countdown);
	wreck.opts.line = NULL;
	for (;; n += 1 + rnd_below(&wreck.rnd, 2000 / vol_rounds(40))) {
		countdown = n;
		error = check_volume(vol_env(), dev, &wreck.opts, &res);
		if (countdown <= n)
			break;
		ATF_REQUIRE_MSG(error == EIO && res.plan == NULL, "read %u: %d",
		    n, error);
	}
	ATF_REQUIRE(error == 0 && res.sound && n > 100);
	dev_close(res.plan);
	dev_close(dev);
}

/* check.5 */
ATF_TC_WITHOUT_HEAD(not_damage);
ATF_TC_BODY(not_damage, tc)
{
	wreck_make(BSIZE, 64, 7);
	wreck_destroy(WRECK_ZERO, DIR_(SUB), 1, 0);
	vol_run(fail_reads, NULL);
	ATF_REQUIRE_EQ(0, ftruncate(wreck.fd, 119 << 20));
	ATF_REQUIRE_EQ(ENXIO, wreck_check());
	ATF_REQUIRE_EQ(0, ftruncate(wreck.fd, 10 << 20));
	ATF_REQUIRE_EQ(ENXIO, wreck_check());
}

/* A repair must not invent resource groups on top of files. */
ATF_TC_WITHOUT_HEAD(unknown_groups);
ATF_TC_BODY(unknown_groups, tc)
{
	const struct rindex *last;

	wreck_make(BSIZE, 64, 7);
	for (unsigned g = 0; g < wreck.ngroups; g++)
		wreck_set(wreck.groups[g].addr,
		    offsetof(struct gfs2_rgrp, rg_crc), 4, 0);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 0);
	wreck_destroy(WRECK_ZERO, wreck_system(NULL, "rindex"), 1, 0);
	ATF_REQUIRE(wreck_check() == EINVAL &&
	    strstr(wreck.res.why, "too old") != NULL);

	wreck_reset(WRECK_BASE);
	last = &wreck.groups[wreck.ngroups - 1];
	wreck_destroy(WRECK_ZERO, wreck_system(NULL, "rindex"), 1, 0);
	wreck_destroy(WRECK_ZERO, last->addr, last->length, 0);
	wreck_set(FILE_(MID), OD_DINODE_SIZE, 8, last->addr + 1);
	ATF_REQUIRE(wreck_check() == EINVAL &&
	    strstr(wreck.res.why, "belongs to a file") != NULL);
}

/* Leaves a synced file only in the journal, and a deleted file that is open. */
static void
crash(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	struct ginode *root = gfs_root(fs), *ip;

	ATF_REQUIRE_EQ(0, gfs_tmpfile(root, S_IFREG | 0600, NULL, &ip));
	ATF_REQUIRE_EQ(0, gfs_rename(root, "moved", root, "big", 0));
	ATF_REQUIRE_EQ(0, gfs_fsync(root, false));
	vol_copy(WRECK_IMG, DAMAGED);
	gfs_closed(ip);
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

static void
move_big(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	struct ginode *root = gfs_root(fs);

	ATF_REQUIRE_EQ(0, gfs_rename(root, "big", root, "moved", 0));
	gfs_iput(root);
	vol_unmount(fs);
}

/* DAMAGED is dirty: without a replay, "big" has the wrong name. */
static void
make_dirty(void)
{
	uint8_t b[BSIZE];

	wreck_make(BSIZE, 64, 7);
	vol_run(move_big, NULL);
	vol_run(crash, NULL);
	wreck_reset(DAMAGED);
	(void)entry_of(ROOT, "moved", b);
}

ATF_TC_WITHOUT_HEAD(dirty_journal);
ATF_TC_BODY(dirty_journal, tc)
{
	make_dirty();
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 0 &&
	    wreck.res.replayed == 1);
	wreck_destroy(WRECK_ZERO, wreck.sb.master.addr, 1, 0);
	wreck_destroy(WRECK_ZERO, wreck_system(NULL, "jindex"), 1, 0);
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && !wreck.res.drastic);
	wreck_judge();

	/* A wrong height is no reason to lose the log. */
	wreck.alone = true;
	for (unsigned height = 1; height <= 3; height += 2) {
		wreck_reset(DAMAGED);
		WRECK_DINODE(wreck_system("jindex", "journal0"), di_height,
		    height);
		wreck_repair();
		ATF_REQUIRE(wreck.res.replayed == 1 && !wreck.res.drastic);
		wreck_judge();
	}

	/* A journal that leads into a file must not be replayed from there. */
	wreck_reset(DAMAGED);
	wreck_set(wreck_block(wreck_system("jindex", "journal1"), WALK_INDIRECT,
		      0),
	    OD_META_SIZE, 8, wreck_block(FILE_(BIG), WALK_DATA, 0));
	wreck_repair();
	ATF_REQUIRE(wreck.res.lost_journal && wreck.res.drastic);
	wreck_judge();
}

/* Fills journal0 with clean headers; the one at "head" is the newest. */
static void
place_head(uint32_t head, uint32_t flags)
{
	uint64_t journal = wreck_system("jindex", "journal0");
	uint64_t first = wreck_block(journal, WALK_DATA, 0);
	uint32_t n = (uint32_t)(dinode_at(journal).size / BSIZE);
	uint8_t b[BSIZE];

	for (uint32_t i = 0; i < n; i++) {
		lh_encode(&(struct log_header){ .seq = i <= head ? n + i : i,
			      .flags = GFS2_LOG_HEAD_UNMOUNT |
				  (i == head ? flags : 0),
			      .tail = i,
			      .blkno = i },
		    b, BSIZE, 0);
		wreck_write(first + i, b);
	}
}

/* Like make_dirty(); the log begins behind this block of LONG_JOURNAL. */
static uint64_t
make_dirty_at(uint32_t head)
{
	wreck.alone = true;
	wreck.journal_mb = LONG_JOURNAL * BSIZE >> 20;
	wreck_make(BSIZE, 64, 7);
	vol_run(move_big, NULL);
	place_head(head, 0);
	vol_run(crash, NULL);
	wreck_reset(DAMAGED);
	return wreck_system("jindex", "journal0");
}

static void
replays_with_size(uint64_t journal, uint64_t size)
{
	wreck_reset(DAMAGED);
	WRECK_DINODE(journal, di_size, size);
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && !wreck.res.drastic);
	wreck_expect("journal0: its size is");
	ATF_REQUIRE_EQ((uint64_t)LONG_JOURNAL * BSIZE, dinode_at(journal).size);
	wreck_judge();
}

ATF_TC_WITHOUT_HEAD(journal_shrunk);
ATF_TC_BODY(journal_shrunk, tc)
{
	uint64_t journal = make_dirty_at(LONG_JOURNAL - 5);
	uint64_t last = wreck_block(journal, WALK_DATA, LONG_JOURNAL - 1);
	uint64_t size = (uint64_t)(LONG_JOURNAL - 1) * BSIZE;
	uint8_t b[BSIZE];

	/* The log wraps within a transaction. */
	wreck_read(last, b);
	ATF_REQUIRE(meta_check(b, GFS2_METATYPE_LH) != OD_OK);
	replays_with_size(journal, 8 << 20);
	replays_with_size(journal, size);

	/* A block past the end that no log has used is not damage. */
	place_head(5, 0);
	wreck_destroy(WRECK_ZERO, last, 1, 0);
	WRECK_DINODE(journal, di_size, size);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 0);
}

ATF_TC_WITHOUT_HEAD(journal_grown);
ATF_TC_BODY(journal_grown, tc)
{
	uint64_t journal = make_dirty_at(5);
	unsigned each = (BSIZE - OD_META_SIZE) / 8;

	replays_with_size(journal, 16 << 20);
	replays_with_size(journal, (9 << 20) + 1);
	replays_with_size(journal, 0);

	/* If the last pointer is lost, the size is right and the map is not. */
	wreck_reset(DAMAGED);
	wreck_set(wreck_block(journal, WALK_INDIRECT,
		      (LONG_JOURNAL - 1) / each),
	    OD_META_SIZE + (LONG_JOURNAL - 1) % each * 8, 8, 0);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.lost_journal);
}

ATF_TC_WITHOUT_HEAD(frozen_journal);
ATF_TC_BODY(frozen_journal, tc)
{
	wreck_make(BSIZE, 64, 7);
	place_head(5, GFS2_LOG_HEAD_FLUSH_FREEZE);
	wreck_repair();
	ATF_REQUIRE(wreck.res.findings == 0 && wreck.res.replayed == 1);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.replayed == 0);
}

static void
fill_up(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	struct ginode *root = gfs_root(fs), *ip;
	uint64_t off = 0;

	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "fill", S_IFREG | 0600, 0, 0, NULL, NULL, true,
		&ip));
	for (uint64_t len = 1 << 20; len >= BSIZE; len /= 4)
		while (gfs_fallocate(ip, 0, off, len) == 0)
			off += len;
	ATF_REQUIRE(vol_free(fs) < 20);
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(full_volume);
ATF_TC_BODY(full_volume, tc)
{
	wreck_make(BSIZE, FILES, 7);
	vol_run(fill_up, NULL);
	WRECK_DINODE(DIR_(MANY), di_entries, 5);
	wreck_destroy(WRECK_ZERO, wreck_system("jindex", "journal0"), 1, 0);
	wreck_repair();
	wreck_judge();
}

static void
grow(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	uint64_t added;
	char why[256];

	ATF_REQUIRE(gfs_grow(fs, &added, why, sizeof(why)) == 0 && added > 0);
	vol_unmount(fs);
}

/* The headers alone must lead to the groups that were added. */
ATF_TC_WITHOUT_HEAD(grown_volume);
ATF_TC_BODY(grown_volume, tc)
{
	uint64_t blocks;

	wreck.alone = true;
	wreck_make(BSIZE, 64, 7);
	ATF_REQUIRE_EQ(0, ftruncate(wreck.fd, 400 << 20));
	vol_run(grow, NULL);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 0);
	blocks = wreck.res.blocks;
	wreck_destroy(WRECK_ZERO, wreck_system(NULL, "rindex"), 1, 0);
	wreck_destroy(WRECK_ZERO, wreck_system(NULL, "statfs"), 1, 0);
	wreck_repair();
	ATF_REQUIRE_EQ(blocks, wreck.res.blocks);
	ATF_REQUIRE(strstr(wreck.report, "header") == NULL);
	wreck_judge();
}

static uint64_t
quota_field(uint64_t record, unsigned field)
{
	uint64_t off = record * 88 + (uint64_t)field * 8,
		 blkno = wreck_system(NULL, "quota");
	uint64_t lblk = off / BSIZE, span = 1,
		 inptrs = (BSIZE - OD_META_SIZE) / 8;
	unsigned height = dinode_at(blkno).height, start = OD_DINODE_SIZE;
	uint8_t b[BSIZE];

	for (unsigned h = 1; h < height; h++)
		span *= inptrs;
	for (; height-- > 0; lblk %= span, span = MAX(span / inptrs, 1u),
					   start = OD_META_SIZE) {
		wreck_read(blkno, b);
		blkno = od_get64(b + start + lblk / span * 8);
	}
	wreck_read(blkno, b);
	return od_get64(b + off % BSIZE);
}

ATF_TC_WITHOUT_HEAD(quota);
ATF_TC_BODY(quota, tc)
{
	uint64_t usage;

	wreck_make(BSIZE, 64, 7);
	usage = quota_field(2000, 2);
	ATF_REQUIRE(usage > 20);
	wreck_set(wreck_block(wreck_system(NULL, "quota"), WALK_DATA, 0), 0, 8,
	    4711);
	/* top has one block, and belonged to root. */
	WRECK_DINODE(FILE_(TOP), di_uid, 1000);
	WRECK_DINODE(FILE_(TOP), di_gid, UINT32_MAX - 1);
	wreck_set(wreck_block(wreck_system("per_node", "quota_change1"),
		      WALK_DATA, 0),
	    OD_META_SIZE, 8, 5);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 0);
	wreck_expect("the usage of 4 users and groups is wrong");
	wreck.opts.quota = true;
	wreck_repair();
	ATF_REQUIRE(wreck.res.findings == 0 && wreck.res.recounted);
	ATF_REQUIRE_EQ(usage + 1, quota_field(2000, 2));
	ATF_REQUIRE_EQ(1, quota_field(2 * (uint64_t)UINT32_MAX - 1, 2));
	ATF_REQUIRE_EQ(4711, quota_field(0, 0));
	wreck.opts.quota = false;
	ATF_REQUIRE_EQ(0, wreck_check());
	ATF_REQUIRE_STREQ("", wreck.report);
	wreck_judge();
}

static struct plug plug;

static void
repair_until_cut(void *arg)
{
	struct check_result res;
	struct dev *dev;

	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, wreck.fd, false, &dev));
	ATF_REQUIRE_EQ(0,
	    check_volume(vol_env(), dev, &(struct check_opts){ 0 }, &res));
	ATF_REQUIRE_EQ(0, undo_save(WRECK_UNDO, dev, &res));
	plug_in(&plug, dev);
	ATF_REQUIRE_EQ(undo_commit(dev, &res) != 0, plug.dead);
	dev_close(res.plan);
	dev_close(dev);
}

static void
undo_until_cut(void *arg)
{
	struct dev *dev, *old;
	int *error = arg;

	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, wreck.fd, false, &dev));
	if ((*error = undo_load(WRECK_UNDO, dev, &old)) == 0) {
		plug_in(&plug, dev);
		ATF_REQUIRE_EQ(undo_restore(dev, old, true) != 0, plug.dead);
	}
	dev_close(old);
	dev_close(dev);
}

/* Returns true if the power failed before fn had finished. */
static bool
cut(void (*fn)(void *), unsigned writes)
{
	int error = 0;

	plug =
	    (struct plug){ .fd = wreck.fd, .countdown = writes, .torn = true };
	vol_run(fn, &error);
	ATF_REQUIRE_EQ(0, error);
	if (plug.dead)
		plug_lose_some(&plug, &wreck.rnd);
	free(plug.v);
	return plug.dead;
}

static bool
is_as_before(void)
{
	return vol_same(DAMAGED, WRECK_IMG);
}

static void
try_mount(void *arg)
{
	struct gfs *fs;
	char why[256];

	*(int *)arg = vol_try_mount(WRECK_IMG, &fs, why, sizeof(why));
	if (*(int *)arg == 0)
		vol_unmount(fs);
}

/* undo.2 */
static void
expect_blocked(void)
{
	int error;

	if (is_as_before())
		return;
	vol_run(try_mount, &error);
	ATF_REQUIRE_MSG(error != 0, "a half-repaired volume was mounted");
}

static void
power_cuts(unsigned stride)
{
	unsigned n;
	int error;

	wreck.alone = true;
	make_dirty();
	wreck_destroy(WRECK_ZERO, DIR_(SUB), 1, 0);
	wreck_destroy(WRECK_ZERO, wreck_block(DIR_(MANY), WALK_LEAF, 1), 1, 0);
	vol_copy(WRECK_IMG, DAMAGED);
	for (n = 1; cut(repair_until_cut, n); n += stride) {
		expect_blocked();
		vol_copy(WRECK_IMG, "cut.img");
		if (cut(undo_until_cut, 1 + rnd_below(&wreck.rnd, n))) {
			expect_blocked();
			ATF_REQUIRE(!cut(undo_until_cut, UINT32_MAX));
		}
		ATF_REQUIRE(is_as_before());
		/* undo.4: the same cut, if the undo file is lost. */
		wreck_reset("cut.img");
		wreck.names_hit = true;
		wreck_repair();
		wreck_judge();
		ATF_REQUIRE(wreck.sample.files[SAMPLE_BIG].placed);
		wreck_reset(DAMAGED);
	}
	ATF_REQUIRE(n > 8);
	/* undo.3 */
	vol_run(try_mount, &error);
	ATF_REQUIRE_EQ(0, error);
	vol_run(undo_until_cut, &error);
	ATF_REQUIRE_EQ(ESTALE, error);
}

ATF_TC_WITHOUT_HEAD(power_cut);
ATF_TC_BODY(power_cut, tc)
{
	power_cuts(4);
}

ATF_TC_WITHOUT_HEAD(power_cut_everywhere);
ATF_TC_BODY(power_cut_everywhere, tc)
{
	power_cuts(1);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, wrong_fields);
	ATF_TP_ADD_TC(tp, wrong_fields_second_opinion);
	ATF_TP_ADD_TC(tp, losses);
	ATF_TP_ADD_TC(tp, not_damage);
	ATF_TP_ADD_TC(tp, unknown_groups);
	ATF_TP_ADD_TC(tp, dirty_journal);
	ATF_TP_ADD_TC(tp, journal_shrunk);
	ATF_TP_ADD_TC(tp, journal_grown);
	ATF_TP_ADD_TC(tp, frozen_journal);
	ATF_TP_ADD_TC(tp, full_volume);
	ATF_TP_ADD_TC(tp, grown_volume);
	ATF_TP_ADD_TC(tp, quota);
	ATF_TP_ADD_TC(tp, power_cut);
	ATF_TP_ADD_TC(tp, power_cut_everywhere);
	return atf_no_error();
}
