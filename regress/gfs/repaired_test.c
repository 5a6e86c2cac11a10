/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that volumes which fsck.gfs2 calls clean are usable: after its own
 * repairs, and with the fields that gfs2_convert and older kernels leave.  Two
 * mounts read every file, remove all of them, and reuse their blocks.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/unlinked.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

enum {
	BSIZE = 4096,
	FILES = 150,
	SIZE = 10
};

static struct {
	uint64_t root, dir, leaf, rgrp, file, last_file;
} at;

static uint64_t
peek(uint64_t blkno, unsigned off)
{
	uint8_t b[8];
	int fd = open(PAIR_IMG, O_RDONLY);

	ATF_REQUIRE_EQ(8, pread(fd, b, 8, (off_t)(blkno * BSIZE + off)));
	(void)close(fd);
	return od_get64(b);
}

static void
poke(uint64_t blkno, unsigned off, unsigned bytes, uint64_t value)
{
	uint8_t b[8];
	int fd = open(PAIR_IMG, O_WRONLY);

	od_put64(b, value);
	ATF_REQUIRE_EQ((ssize_t)bytes,
	    pwrite(fd, b + 8 - bytes, bytes, (off_t)(blkno * BSIZE + off)));
	(void)close(fd);
}

static const char *
name_of(unsigned i)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "file%u", i);
	return name;
}

static struct ginode *
filled_dir(const char *name)
{
	struct ginode *dir;

	ATF_REQUIRE_EQ(0,
	    gfs_create(pair.root[0], name, S_IFDIR | 0700, 0, 0, NULL, NULL,
		true, &dir));
	for (unsigned i = 0; i < FILES; i++)
		gfs_iput(pair_file(dir, name_of(i), SIZE, 'x'));
	return dir;
}

static void
populate(void *arg)
{
	struct ginode *dir, *ip;

	pair_up();
	dir = filled_dir("d");
	ip = pair_find(dir, name_of(0));
	at.root = pair.root[0]->addr;
	at.dir = dir->addr;
	at.file = ip->addr;
	at.rgrp = rgrp_of(pair.fs[0], at.file)->ri.addr;
	gfs_iput(ip);
	ip = pair_find(dir, name_of(FILES - 1));
	at.last_file = ip->addr;
	gfs_iput(ip);
	gfs_iput(dir);
	pair_down();
}

static void
prepare(void)
{
	vol_make(PAIR_IMG, 32, BSIZE, 2);
	vol_run(populate, NULL);
	at.leaf = peek(at.dir, OD_DINODE_SIZE);
}

struct listing {
	char names[FILES + 8][32];
	unsigned n;
};

static bool
collect(void *arg, const struct gfs_dirent *de)
{
	struct listing *l = arg;

	ATF_REQUIRE(l->n < NITEMS(l->names));
	if (de->name[0] != '.')
		strlcpy(l->names[l->n++], de->name, sizeof(l->names[0]));
	return true;
}

/* Reads the files below dir, or removes them; returns their number. */
static unsigned
walk(struct ginode *dir, bool remove)
{
	struct listing l = { .n = 0 };
	struct ginode *ip;
	struct stat st;
	unsigned files = 0;
	int error;

	ATF_REQUIRE_EQ(0, gfs_readdir(dir, 0, collect, &l));
	for (unsigned i = 0; i < l.n; i++) {
		error = gfs_lookup(dir, l.names[i], &ip);
		if (error == ELOOP)
			continue;
		ATF_REQUIRE_EQ_MSG(0, error, "%s", strerror(error));
		error = gfs_getattr(ip, &st);
		ATF_REQUIRE_EQ_MSG(0, error, "%s", strerror(error));
		if (S_ISDIR(st.st_mode)) {
			files += walk(ip, remove);
		} else {
			pair_expect(ip, SIZE, 'x');
			if (remove)
				ATF_REQUIRE_EQ(0, gfs_unlink(dir, l.names[i]));
			files++;
		}
		gfs_iput(ip);
	}
	return files;
}

static void
use(void *arg)
{
	const unsigned *files = arg;
	unsigned n;

	pair_up();
	ATF_REQUIRE(gfs_gen(pair.root[0]) == peek(at.root, OD_META_SIZE));
	n = walk(pair.root[1], false);
	ATF_REQUIRE_EQ_MSG(*files, n, "%u files", n);
	ATF_REQUIRE_EQ(*files, walk(pair.root[0], true));
	unlinked_drain(pair.fs[0]);
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	gfs_iput(filled_dir("e"));
	ATF_REQUIRE_EQ(FILES, walk(pair.root[1], false));
	pair_down();
}

/* Both checkers find the volume clean, before and after its use. */
static void
usable(unsigned files)
{
	vol_fsck(PAIR_IMG);
	vol_run(use, &files);
	vol_fsck(PAIR_IMG);
}

/* The same with damage that fsck.gfs2 does not see, but our checker does. */
static void
usable_with_damage(unsigned files)
{
	sh("fsck.gfs2 -n " PAIR_IMG);
	vol_run(use, &files);
	sh("fsck.gfs2 -n " PAIR_IMG);
}

static void
repair(void)
{
	for (unsigned i = 0; i < 3; i++)
		if (sh_status(NULL, 0, "fsck.gfs2 -y " PAIR_IMG) == 0)
			break;
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

CASE(lost_leaf)
{
	prepare();
	poke(at.leaf, 0, 8, 0);
	repair();
	usable(FILES);
}

CASE(lost_root)
{
	prepare();
	sh("dd if=/dev/zero of=" PAIR_IMG " bs=%u seek=%llu count=1 "
	   "conv=notrunc",
	    BSIZE, (unsigned long long)at.root);
	repair();
	usable_with_damage(FILES); /* a name leads to the root */
}

/* The new header counts formal numbers from 0 again. */
CASE(lost_group_header)
{
	prepare();
	poke(at.rgrp, 0, 8, 0);
	repair();
	usable(FILES);
}

/* Each new inode would get the very number that its block had before. */
CASE(same_numbers)
{
	prepare();
	poke(at.rgrp, offsetof(struct gfs2_rgrp, rg_igeneration), 8,
	    peek(at.file, OD_META_SIZE));
	poke(at.rgrp, offsetof(struct gfs2_rgrp, rg_crc), 4, 0);
	usable(FILES);
}

/* Old versions of fsck.gfs2 leave the address in the first record of a leaf. */
CASE(lost_first_file)
{
	uint64_t leaf = 0, first = 0;

	prepare();
	for (unsigned slot = 0; first < at.file; slot++) {
		leaf = peek(at.dir, OD_DINODE_SIZE + slot * 8);
		first = peek(leaf, OD_LEAF_SIZE + 8);
	}
	poke(first, 0, 8, 0);
	repair();
	ATF_REQUIRE_EQ(0, peek(leaf, OD_LEAF_SIZE));
	poke(leaf, OD_LEAF_SIZE + 8, 8, first);
	usable(FILES - 1);
}

CASE(converted)
{
	prepare();
	poke(at.rgrp, offsetof(struct gfs2_rgrp, rg_data0), 8, 0);
	poke(at.rgrp, offsetof(struct gfs2_rgrp, rg_data), 4, 37);
	poke(at.rgrp, offsetof(struct gfs2_rgrp, rg_bitbytes), 8, 0);
	usable(FILES);
}

CASE(ignored_fields)
{
	prepare();
	/* The first file's block becomes a directory, which would be damage. */
	poke(at.leaf, offsetof(struct gfs2_leaf, lf_inode), 8, at.last_file);
	poke(OD_SB_OFFSET / BSIZE, offsetof(struct gfs2_sb, sb_master_dir), 8,
	    777);
	usable(FILES);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lost_leaf);
	ATF_TP_ADD_TC(tp, lost_root);
	ATF_TP_ADD_TC(tp, lost_group_header);
	ATF_TP_ADD_TC(tp, same_numbers);
	ATF_TP_ADD_TC(tp, lost_first_file);
	ATF_TP_ADD_TC(tp, converted);
	ATF_TP_ADD_TC(tp, ignored_fields);
	return atf_no_error();
}
