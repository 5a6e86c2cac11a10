/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the rules of libgfs/inode/damage.c for each kind of block.  On two
 * mounts, every call that needs the damaged block fails with EUCLEAN, journals
 * and frees nothing, and reports the file's path; other files can still be
 * written.  Extended attributes are in xattr_damage_test.c.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/dir.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"

#define BASE "base.img"

enum {
	BSIZE = 512,
	MIB = 400,	/* two groups beside those of the journals */
	NAMES = 400,	/* the hash table needs several blocks */
	BLOCKS = 100,	/* of the file: two indirect blocks */
	AT = 2 * BSIZE, /* below the first of them */
	PTRS = OD_META_SIZE
};

enum call {
	STAT = 1 << 0,
	READ = 1 << 1,
	WRITE = 1 << 2,
	CUT = 1 << 3, /* to the middle of the block at AT */
	EMPTY = 1 << 4,
	PUNCH = 1 << 5,
	LIST = 1 << 6,
	CREATE = 1 << 7, /* until one fails */
	MOVE = 1 << 8,	 /* to another directory */
	REPLACE = 1 << 9,
	REMOVE = 1 << 10,
	FIND = 1 << 11, /* every name */
	FREEING = EMPTY | PUNCH,
	DATA = READ | WRITE | CUT | FREEING,
	NAMING = MOVE | REPLACE | REMOVE
};

enum place {
	NOWHERE,
	FILE_DI,
	INDIRECT,
	DATA_BLOCK,
	FREE_BLOCK,
	LINEAR,
	HASHED,
	TABLE, /* its last block */
	LEAF,
	OTHER_LEAF, /* of another directory */
	GROUP,
	BITMAP,
	OUTSIDE, /* on the device, after the last group */
	CHANGES, /* the dinode of statfs_change1 */
	PLACES
};

struct damage {
	const char *what;
	const char *name; /* in /top */
	enum place in;
	unsigned off, bytes;
	enum place to; /* the value: this block's number, plus */
	uint64_t plus;
	unsigned calls;
	bool orphan; /* unlink works, but frees no blocks */
};

#define DI(field) offsetof(struct gfs2_dinode, field)
#define LF(field) offsetof(struct gfs2_leaf, field)

static uint64_t blocks[PLACES];

static struct ginode *
make(struct ginode *dir, const char *name, uint32_t type)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, type | 0700, 0, 0, NULL, NULL, true, &ip));
	return ip;
}

/* Adds n links to one file; returns the first error. */
static int
add_names(struct ginode *dir, char letter, unsigned n)
{
	struct ginode *ip = pair_find(dir->fs->root, "spare");
	char name[16];
	int error = 0;

	for (unsigned i = 0; i < n && error == 0; i++) {
		(void)snprintf(name, sizeof(name), "%c%u", letter, i);
		error = gfs_link(ip, dir, name);
	}
	gfs_iput(ip);
	return error;
}

static uint64_t
mapped(struct ginode *ip, uint64_t lblk)
{
	struct extent ext;

	ATF_REQUIRE_EQ(0, bmap_map(ip, lblk, 1, false, &ext));
	return ext.blkno;
}

static void
populate(void *arg)
{
	static const uint8_t bytes[BLOCKS * BSIZE];
	struct gfs *fs = vol_mount(BASE);
	struct ginode *top = make(fs->root, "top", S_IFDIR), *ip;
	size_t n;

	gfs_iput(make(fs->root, "spare", S_IFREG));
	gfs_iput(make(fs->root, "empty", S_IFDIR));
	ip = make(top, "file", S_IFREG);
	ATF_REQUIRE_EQ(0, gfs_write(ip, bytes, sizeof(bytes), 0, false, &n));
	blocks[FILE_DI] = ip->addr;
	blocks[DATA_BLOCK] = mapped(ip, 0);
	blocks[FREE_BLOCK] = ip->addr + 5000;
	blocks[GROUP] = rgrp_of(fs, ip->addr)->ri.addr;
	blocks[BITMAP] = blocks[GROUP] + 1;
	gfs_iput(ip);
	ip = make(top, "linear", S_IFDIR);
	blocks[LINEAR] = ip->addr;
	gfs_iput(ip);
	ip = make(top, "hashed", S_IFDIR);
	ATF_REQUIRE_EQ(0, add_names(ip, 'a', NAMES));
	blocks[HASHED] = ip->addr;
	blocks[TABLE] = mapped(ip, (ip->size - 1) / fs->jbsize);
	ATF_REQUIRE_EQ(0, dir_leaf_of(ip, od_crc32("..", 2), &blocks[LEAF]));
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0, add_names(top, 'a', 20));
	ATF_REQUIRE_EQ(0, dir_leaf_of(top, 0, &blocks[OTHER_LEAF]));
	gfs_iput(top);
	blocks[OUTSIDE] = (MIB * (UINT64_C(1) << 20)) / BSIZE + 10;
	ip = pair_find(fs->per_node, "statfs_change1");
	blocks[CHANGES] = ip->addr;
	gfs_iput(ip);
	vol_unmount(fs);
}

static void
prepare(void)
{
	uint8_t ptr[8];
	int fd;

	vol_make(BASE, MIB, BSIZE, 2);
	vol_run(populate, NULL);
	ATF_REQUIRE_EQ(0, truncate(BASE, (off_t)(MIB + 1) << 20));
	vol_damaged = true;
	fd = open(BASE, O_RDONLY);
	ATF_REQUIRE_EQ(8,
	    pread(fd, ptr, 8, (off_t)blocks[FILE_DI] * BSIZE + OD_DINODE_SIZE));
	blocks[INDIRECT] = od_get64(ptr);
	(void)close(fd);
}

static void
harm(const struct damage *d)
{
	uint8_t number[8];
	int fd = open(PAIR_IMG, O_WRONLY);

	od_put64(number, blocks[d->to] + d->plus);
	ATF_REQUIRE_EQ((ssize_t)d->bytes,
	    pwrite(fd, number + 8 - d->bytes, d->bytes,
		(off_t)(blocks[d->in] * BSIZE + d->off)));
	(void)close(fd);
}

static bool
ignore(void *arg, const struct gfs_dirent *de)
{
	return true;
}

static int
find_names(struct ginode *dir)
{
	struct ginode *ip;
	char name[16];
	int error = 0;

	for (unsigned i = 0; i < NAMES && error == 0; i++) {
		(void)snprintf(name, sizeof(name), "a%u", i);
		error = gfs_lookup(dir, name, &ip);
		if (error == 0)
			gfs_iput(ip);
	}
	return error;
}

static int
call(enum call c, struct ginode *top, const char *name, struct ginode *ip)
{
	struct ginode *root = ip->fs->root;
	bool dir = strcmp(name, "file") != 0;
	struct stat st = { .st_size = c == CUT ? AT + 10 : 0 };
	uint8_t byte = 1;
	size_t n;

	switch (c) {
	case STAT:
		return gfs_getattr(ip, &st);
	case READ:
		return gfs_read(ip, &byte, 1, AT, &n);
	case WRITE:
		return gfs_write(ip, &byte, 1, AT, false, &n);
	case CUT:
	case EMPTY:
		return gfs_setattr(ip, &st, GFS_SET_SIZE);
	case PUNCH:
		return gfs_fallocate(ip,
		    FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0,
		    BLOCKS * BSIZE - 10);
	case LIST:
		return gfs_readdir(ip, 0, ignore, NULL);
	case FIND:
		return find_names(ip);
	case CREATE:
		return add_names(ip, ip->fs->jid == 0 ? 'b' : 'c', NAMES);
	case MOVE:
		return gfs_rename(top, name, root, "moved", 0);
	case REPLACE:
		return gfs_rename(root, dir ? "empty" : "spare", top, name, 0);
	default:
		return dir ? gfs_rmdir(top, name) : gfs_unlink(top, name);
	}
}

static uint64_t
logged(struct gfs *fs)
{
	struct log_stats ls;

	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	log_stats(fs, &ls);
	return ls.blocks;
}

static void
expect_report(const struct gfs *fs, const struct damage *d)
{
	const struct troubles *ts = &fs->state.troubles;
	char want[64] = "block ";

	if (d->in != GROUP && d->in != BITMAP)
		(void)snprintf(want, sizeof(want), "/top/%s: block ", d->name);
	ATF_REQUIRE_EQ_MSG(1, ts->n, "%s: %u reports", d->what, ts->n);
	ATF_REQUIRE_MSG(strncmp(ts->list[0].cause, want, strlen(want)) == 0,
	    "%s: \"%s\"", d->what, ts->list[0].cause);
}

/* The other mount takes the lock of the rindex, as for growing. */
static void
outdate_rindex(const struct gfs *fs)
{
	struct gholder gh;

	ATF_REQUIRE_EQ(0,
	    inode_lock(pair.fs[fs == pair.fs[0]]->rindex, GLS_EX, 0, &gh));
	glock_release(&gh);
}

static void
meet_on(struct gfs *fs, const struct damage *d)
{
	struct ginode *top = pair_find(fs->root, "top"), *ip;
	uint64_t before;
	int error;

	ATF_REQUIRE_EQ(0, gfs_lookup(top, d->name, &ip));
	for (unsigned c = STAT; c <= FIND; c *= 2) {
		if ((d->calls & c) == 0)
			continue;
		if (d->to == OUTSIDE)
			outdate_rindex(fs);
		before = logged(fs);
		error = call(c, top, d->name, ip);
		ATF_REQUIRE_EQ_MSG(EUCLEAN, error, "%s, call %#x: %s", d->what,
		    c, strerror(error));
		ATF_REQUIRE_MSG(c == CREATE || logged(fs) == before,
		    "%s, call %#x has changed the volume", d->what, c);
	}
	expect_report(fs, d);
	gfs_iput(ip);
	gfs_iput(top);
}

static void
remove_file(struct gfs *fs, const struct damage *d)
{
	struct ginode *top = pair_find(fs->root, "top");
	int64_t before = fs->statfs_delta[1];

	ATF_REQUIRE_EQ(0, gfs_unlink(top, d->name));
	unlinked_drain(fs);
	ATF_REQUIRE_EQ_MSG(before, fs->statfs_delta[1], "%s: blocks were freed",
	    d->what);
	gfs_iput(top);
}

static void
meet(void *arg)
{
	const struct damage *d = arg;
	struct ginode *ip;

	pair_up();
	meet_on(pair.fs[0], d);
	meet_on(pair.fs[1], d);
	if (d->orphan)
		remove_file(pair.fs[0], d);
	gfs_iput(pair_file(pair.root[0], "new", PAIR_MAX, 'n'));
	ip = pair_find(pair.root[1], "new");
	pair_expect(ip, PAIR_MAX, 'n');
	if (d->in == GROUP || d->in == BITMAP)
		ATF_REQUIRE(
		    rgrp_of(ip->fs, ip->addr)->ri.addr != blocks[GROUP]);
	gfs_iput(ip);
	pair_down();
}

static void
meet_all(const struct damage *d, size_t n)
{
	prepare();
	for (; n > 0; n--, d++) {
		struct damage copy = *d;

		vol_copy(BASE, PAIR_IMG);
		harm(d);
		vol_run(meet, &copy);
	}
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

CASE(dinodes)
{
	static const struct damage d[] = {
		{ "no magic number", "file", FILE_DI, 0, 4, NOWHERE, 0,
		    STAT | DATA | NAMING, false },
		{ "no kind", "file", FILE_DI, DI(di_mode), 4, NOWHERE, 0,
		    STAT | DATA | NAMING, false },
		{ "negative size", "file", FILE_DI, DI(di_size), 1, NOWHERE,
		    0x80, STAT | DATA | NAMING, false },
		{ "another number", "file", FILE_DI, DI(di_num), 4, NOWHERE, 7,
		    STAT | DATA | REMOVE, false },
		{ "no links", "file", FILE_DI, DI(di_nlink), 4, NOWHERE, 0,
		    REPLACE | REMOVE, false },
		{ "another address", "linear", LINEAR, DI(di_num.no_addr), 8,
		    HASHED, 0, STAT | LIST | CREATE | NAMING, false },
	};

	meet_all(d, NITEMS(d));
}

CASE(pointers)
{
	static const struct damage d[] = {
		{ "no magic number", "file", INDIRECT, 0, 4, NOWHERE, 0, DATA,
		    true },
		{ "beyond the volume", "file", INDIRECT, PTRS + 16, 8, NOWHERE,
		    1ull << 40, DATA, true },
		{ "behind the last group", "file", INDIRECT, PTRS + 16, 8,
		    OUTSIDE, 0, WRITE | CUT | FREEING, true },
		{ "to a free block", "file", INDIRECT, PTRS + 16, 8, FREE_BLOCK,
		    0, FREEING, true },
		{ "to a dinode", "file", INDIRECT, PTRS + 16, 8, LINEAR, 0,
		    FREEING, true },
		{ "twice the same", "file", INDIRECT, PTRS + 16, 8, DATA_BLOCK,
		    0, FREEING, true },
	};

	meet_all(d, NITEMS(d));
}

CASE(directories)
{
	static const struct damage d[] = {
		{ "record without length", "linear", LINEAR,
		    OD_DINODE_SIZE + offsetof(struct gfs2_dirent, de_rec_len),
		    2, NOWHERE, 0, LIST | CREATE | MOVE, false },
		{ "no records", "linear", LINEAR, DI(di_entries), 4, NOWHERE, 0,
		    CREATE | REMOVE, false },
		{ "leaf without magic", "hashed", LEAF, 0, 4, NOWHERE, 0,
		    LIST | MOVE, false },
		{ "foreign leaf", "hashed", LEAF, LF(lf_next), 8, OTHER_LEAF, 0,
		    LIST, false },
		{ "leaf too shallow", "hashed", LEAF, LF(lf_depth), 2, NOWHERE,
		    1, CREATE, false },
		{ "empty slots", "hashed", TABLE, PTRS, 8, NOWHERE, 0, FIND,
		    false },
		{ "table without magic", "hashed", TABLE, 0, 4, NOWHERE, 0,
		    LIST | CREATE, false },
	};

	meet_all(d, NITEMS(d));
}

CASE(groups)
{
	static const struct damage d[] = {
		{ "header without magic", "file", GROUP, 0, 4, NOWHERE, 0,
		    CUT | FREEING | REPLACE | REMOVE, false },
		{ "used blocks called free", "file", GROUP, OD_RGRP_SIZE, 8,
		    NOWHERE, 0, CUT | FREEING | REPLACE | REMOVE, false },
		{ "bitmap without magic", "linear", BITMAP, 0, 4, NOWHERE, 0,
		    REPLACE | REMOVE, false },
	};

	meet_all(d, NITEMS(d));
}

/* The transaction has changed the root's dinode when it meets the damage. */
static void
meet_halfway(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *top = pair_find(fs->root, "top");
	struct ginode *ip = pair_find(top, "file");
	struct gholder root_gh, gh;
	struct extent ext;
	const char *why;

	ATF_REQUIRE_EQ(0, inode_lock(fs->root, GLS_EX, 0, &root_gh));
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_EX, 0, &gh));
	ATF_REQUIRE_EQ(0, trans_begin(fs, TR_DINODE, 0));
	ATF_REQUIRE_EQ(0, inode_update(fs->root));
	ATF_REQUIRE_EQ(EIO, bmap_map(ip, 0, 1, false, &ext));
	trans_end(fs);
	ATF_REQUIRE(gfs_withdrawn(fs, &why));
	ATF_CHECK_MSG(strstr(why, "/top/file: ") != NULL &&
		strstr(why, "fsck.gfs") != NULL,
	    "%s", why);
	glock_release(&gh);
	glock_release(&root_gh);
	gfs_iput(ip);
	gfs_iput(top);
	ATF_REQUIRE_EQ(EIO, gfs_unmount(fs));
}

static void
run_with(enum place in, void (*fn)(void *))
{
	const struct damage d = { .in = in, .bytes = 4 };

	vol_copy(BASE, PAIR_IMG);
	harm(&d);
	vol_run(fn, NULL);
}

CASE(in_a_transaction)
{
	prepare();
	run_with(INDIRECT, meet_halfway);
}

/* A failed request releases its blocks. */
static void
meet_full(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *ip = make(fs->root, "new", S_IFREG);
	struct rgrp_hold h;

	/*
	 * All but 1000 blocks count as freed and not committed: no call gets
	 * them.
	 */
	for (unsigned i = 0; i < fs->rgrps->n; i++) {
		struct rgrp *rg = fs->rgrps->byindex[i];

		if (rg->ri.addr == blocks[GROUP])
			continue;
		ATF_REQUIRE_EQ(0, rgrp_hold_block(fs, rg->ri.data0, &h));
		rg->pending = rg->hdr.free;
		if (rgrp_contains(&h, ip->addr))
			rg->pending -= MIN(rg->pending, 1000);
		rgrp_release(&h);
	}
	ATF_CHECK_EQ(ENOSPC, gfs_fallocate(ip, 0, 0, 1 << 20));
	ATF_CHECK_MSG(ip->blocks < 5, "%llu blocks stay",
	    (unsigned long long)ip->blocks);
	ATF_CHECK_EQ(1, fs->state.troubles.n);
	gfs_iput(ip);
	vol_unmount(fs);
}

CASE(full_beside_a_group)
{
	prepare();
	run_with(GROUP, meet_full);
}

static void
meet_mounting(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);

	ATF_CHECK_EQ(1, fs->state.troubles.n);
	gfs_iput(pair_file(fs->root, "new", PAIR_MAX, 'n'));
	vol_unmount(fs);
}

/* The orphan scan begins before the mount has released the mount lock. */
static void
meet_walking(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);

	ATF_REQUIRE_EQ(0,
	    glock_lock(fs, GL_NONDISK, GLN_MOUNT, GLS_EX, 0, &fs->locks.mount));
	unlinked_scan(fs);
	env_sleep(vol_env(), 10000000);
	glock_release(&fs->locks.mount);
	ATF_CHECK_EQ(1, fs->state.troubles.n);
	vol_unmount(fs);
}

CASE(while_mounting)
{
	prepare();
	run_with(GROUP, meet_walking);
	run_with(CHANGES, meet_mounting);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, dinodes);
	ATF_TP_ADD_TC(tp, pointers);
	ATF_TP_ADD_TC(tp, directories);
	ATF_TP_ADD_TC(tp, groups);
	ATF_TP_ADD_TC(tp, in_a_transaction);
	ATF_TP_ADD_TC(tp, full_beside_a_group);
	ATF_TP_ADD_TC(tp, while_mounting);
	return atf_no_error();
}
