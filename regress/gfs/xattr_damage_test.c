/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that damaged extended attributes harm no other file.  Each kind of
 * damage (to a block of records, the indirect block, or a value pointer) is
 * tried with each call that reads it.  The call fails with EUCLEAN, the mount
 * reports the block and continues, and the neighbouring file's blocks stay
 * unchanged and allocated.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/ea.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/rgrp.h"
#include "regress/rig/gfs/volume.h"

#define BASE "base.img"
#define IMG  "vol.img"
#define NAME "user.large"

enum {
	MIB = 24,
	BSIZE = 512,
	LARGE = 1200, /* three blocks */
	SMALL = 440   /* one per block */
};

enum call {
	GET = 1 << 0,
	LIST = 1 << 1,
	REPLACE = 1 << 2,
	ADD = 1 << 3,
	REMOVE = 1 << 4,
	DELETE = 1 << 5,
	ALL = 2 * DELETE - 1,
	/* The calls that follow a value's pointers. */
	VALUE = GET | REPLACE | REMOVE | DELETE
};

enum place {
	NOWHERE,
	/* Of the damaged file. */
	DINODE,
	INDIRECT,
	RECORDS, /* the first block; NAME is its first record */
	PIECE,	 /* the first block of that value */
	/* Of the neighbouring file. */
	OTHER_DINODE,
	OTHER_INDIRECT, /* of its data, which begins with a hole */
	OTHER_DATA,
	OTHER_RECORDS,
	PLACES
};

/* Offsets in these blocks. */
enum {
	EATTR = offsetof(struct gfs2_dinode, di_eattr),
	TYPE = offsetof(struct gfs2_meta_header, mh_type),
	REC = OD_META_SIZE,
	REC_LEN = REC + offsetof(struct gfs2_ea_header, ea_rec_len),
	DATA_LEN = REC + offsetof(struct gfs2_ea_header, ea_data_len),
	KIND = REC + offsetof(struct gfs2_ea_header, ea_type),
	NUM_PTRS = REC + offsetof(struct gfs2_ea_header, ea_num_ptrs),
	PTRS = REC + sizeof(struct gfs2_ea_header) + 8
};

struct damage {
	const char *what;
	enum place in;
	unsigned off, bytes;
	enum place to; /* the value written: this block's number */
	uint64_t plus; /* ... plus this */
	unsigned calls;
};

static uint64_t blocks[PLACES];

static struct {
	enum call call;
	int error;
	char why[256];
} ctx;

static uint8_t value[LARGE];

static struct ginode *
make(struct ginode *dir, const char *name)
{
	struct gfs_cred cred = { 0, 0 };
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, S_IFREG | 0600, 0, 0, NULL, &cred, true,
		&ip));
	return ip;
}

static void
populate(void *arg)
{
	struct gfs *fs = vol_mount(BASE);
	struct ginode *root = gfs_root(fs), *ip = make(root, "f");
	size_t n;

	memset(value, 'v', sizeof(value));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, NAME, value, LARGE, 0));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, "user.small", value, SMALL, 0));
	blocks[DINODE] = ip->addr;
	gfs_iput(ip);
	ip = make(root, "other");
	ATF_REQUIRE_EQ(0,
	    gfs_write(ip, value, BSIZE, 50ull * BSIZE, false, &n));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, "user.other", value, 10, 0));
	blocks[OTHER_DINODE] = ip->addr;
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

static void
read_block(const char *image, enum place p, uint8_t *block)
{
	int fd = open(image, O_RDONLY);

	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE_EQ(BSIZE,
	    pread(fd, block, BSIZE, (off_t)(blocks[p] * BSIZE)));
	close(fd);
}

/* Records the target of a pointer; type 0 means a data block. */
static void
locate(enum place p, enum place in, unsigned off, uint32_t type)
{
	uint8_t block[BSIZE];

	read_block(BASE, in, block);
	blocks[p] = od_get64(block + off);
	read_block(BASE, p, block);
	if (type != 0)
		ATF_REQUIRE_EQ(OD_OK, meta_check(block, type));
	else
		ATF_REQUIRE(memcmp(block, value, BSIZE) == 0);
}

static void
prepare(void)
{
	vol_make(BASE, MIB, BSIZE, 1);
	vol_run(populate, NULL);
	vol_copy(BASE, IMG);
	locate(INDIRECT, DINODE, EATTR, GFS2_METATYPE_IN);
	locate(RECORDS, INDIRECT, OD_META_SIZE, GFS2_METATYPE_EA);
	locate(PIECE, RECORDS, PTRS, GFS2_METATYPE_ED);
	locate(OTHER_INDIRECT, OTHER_DINODE, OD_DINODE_SIZE, GFS2_METATYPE_IN);
	locate(OTHER_DATA, OTHER_INDIRECT, OD_META_SIZE + 50 * 8, 0);
	locate(OTHER_RECORDS, OTHER_DINODE, EATTR, GFS2_METATYPE_EA);
}

static void
harm(const struct damage *d)
{
	uint8_t number[8];
	int fd;

	vol_damaged = true;
	vol_copy(BASE, IMG);
	od_put64(number, blocks[d->to] + d->plus);
	fd = open(IMG, O_WRONLY);
	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE_EQ((ssize_t)d->bytes,
	    pwrite(fd, number + 8 - d->bytes, d->bytes,
		(off_t)(blocks[d->in] * BSIZE + d->off)));
	close(fd);
}

static int
call(struct ginode *root, struct ginode *ip)
{
	char buf[LARGE];
	size_t len;

	switch (ctx.call) {
	case GET:
		return gfs_getxattr(ip, NAME, buf, sizeof(buf), &len);
	case LIST:
		return gfs_listxattr(ip, buf, sizeof(buf), &len);
	case REPLACE:
		return gfs_setxattr(ip, NAME, value, LARGE - 1, 0);
	case ADD:
		return gfs_setxattr(ip, "user.new", value, SMALL, 0);
	case REMOVE:
		return gfs_removexattr(ip, NAME);
	default:
		return gfs_unlink(root, "f");
	}
}

static void
use(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs), *ip;
	const struct troubles *ts = &fs->state.troubles;

	ctx.error = gfs_lookup(root, "f", &ip);
	if (ctx.error == 0) {
		ctx.error = call(root, ip);
		gfs_iput(ip);
	}
	gfs_iput(root);
	strlcpy(ctx.why, ts->n > 0 ? ts->list[0].cause : "", sizeof(ctx.why));
	vol_unmount(fs);
}

/* The mount replays what the journal may have for these blocks. */
static void
still_in_use(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	unsigned state;

	for (enum place p = OTHER_DINODE; p < PLACES; p++) {
		ATF_REQUIRE_EQ(0, rgrp_read_state(fs, blocks[p], &state));
		ATF_CHECK_MSG(state != GFS2_BLKST_FREE,
		    "%s: block %u of the other file is free", (char *)arg, p);
	}
	vol_unmount(fs);
}

static void
meet(const struct damage *d, enum call c)
{
	uint8_t before[BSIZE], after[BSIZE];
	char what[128];

	snprintf(what, sizeof(what), "%s, call %#x", d->what, c);
	harm(d);
	ctx.call = c;
	vol_run(use, NULL);
	/* The blocks of a file are freed after unlink(2) has succeeded. */
	ATF_CHECK_MSG(ctx.error == (c == DELETE ? 0 : EUCLEAN) &&
		strstr(ctx.why, "block ") != NULL,
	    "%s: %s, \"%s\"", what, strerror(ctx.error), ctx.why);
	vol_run(still_in_use, what);
	for (enum place p = OTHER_DINODE; p < PLACES; p++) {
		read_block(BASE, p, before);
		read_block(IMG, p, after);
		ATF_CHECK_MSG(memcmp(before, after, BSIZE) == 0,
		    "%s: block %u of the other file has changed", what, p);
	}
}

static void
meet_all(const struct damage *d, size_t n)
{
	prepare();
	for (; n > 0; n--, d++)
		for (unsigned c = GET; c <= DELETE; c *= 2)
			if (d->calls & c)
				meet(d, c);
}

/* A control: without damage all calls succeed. */
ATF_TC_WITHOUT_HEAD(unharmed);
ATF_TC_BODY(unharmed, tc)
{
	prepare();
	for (unsigned c = GET; c <= DELETE; c *= 2) {
		vol_copy(BASE, IMG);
		ctx.call = c;
		vol_run(use, NULL);
		ATF_REQUIRE_EQ(0, ctx.error);
		ATF_REQUIRE_STREQ("", ctx.why);
		vol_fsck(IMG);
	}
}

ATF_TC_WITHOUT_HEAD(records);
ATF_TC_BODY(records, tc)
{
	static const struct damage d[] = {
		{ "no magic number", RECORDS, 0, 4, NOWHERE, 0, ALL },
		{ "no length", RECORDS, REC_LEN, 4, NOWHERE, 0, ALL },
		{ "beyond the block", RECORDS, REC_LEN, 4, NOWHERE, 4096, ALL },
		{ "value too long", RECORDS, DATA_LEN, 4, NOWHERE, 9000, ALL },
		{ "unknown kind", RECORDS, KIND, 1, NOWHERE, 9, ALL },
		{ "too many pointers", RECORDS, NUM_PTRS, 1, NOWHERE, 255,
		    ALL },
	};

	meet_all(d, NITEMS(d));
}

ATF_TC_WITHOUT_HEAD(indirect);
ATF_TC_BODY(indirect, tc)
{
	static const struct damage d[] = {
		{ "another type", INDIRECT, TYPE, 4, NOWHERE, GFS2_METATYPE_LF,
		    ALL },
		{ "beyond the volume", INDIRECT, OD_META_SIZE, 8, NOWHERE,
		    1ull << 40, ALL },
		{ "to itself", INDIRECT, OD_META_SIZE, 8, INDIRECT, 0, ALL },
		{ "to foreign data", INDIRECT, OD_META_SIZE, 8, OTHER_DATA, 0,
		    ALL },
		{ "is a foreign dinode", DINODE, EATTR, 8, OTHER_DINODE, 0,
		    ALL },
		/* The block has the right type, and appears to be empty. */
		{ "is that of foreign data", DINODE, EATTR, 8, OTHER_INDIRECT,
		    0, REPLACE | ADD | DELETE },
	};

	meet_all(d, NITEMS(d));
}

ATF_TC_WITHOUT_HEAD(values);
ATF_TC_BODY(values, tc)
{
	static const struct damage d[] = {
		{ "no magic number", PIECE, 0, 4, NOWHERE, 0, VALUE },
		{ "zero", RECORDS, PTRS, 8, NOWHERE, 0, VALUE },
		{ "beyond the volume", RECORDS, PTRS, 8, NOWHERE, 1ull << 40,
		    VALUE },
		{ "to its record", RECORDS, PTRS, 8, RECORDS, 0, VALUE },
		{ "to its dinode", RECORDS, PTRS, 8, DINODE, 0, VALUE },
		{ "to foreign data", RECORDS, PTRS, 8, OTHER_DATA, 0, VALUE },
		{ "to foreign records", RECORDS, PTRS + 16, 8, OTHER_RECORDS, 0,
		    VALUE },
		{ "twice the same", RECORDS, PTRS + 8, 8, PIECE, 0, ALL },
	};

	meet_all(d, NITEMS(d));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, unharmed);
	ATF_TP_ADD_TC(tp, records);
	ATF_TP_ADD_TC(tp, indirect);
	ATF_TP_ADD_TC(tp, values);
	return atf_no_error();
}
