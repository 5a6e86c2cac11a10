/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that no bad sector ends a mount.  A series of calls, each with an
 * empty cache, reads every kind of metadata.  It is repeated with each of those
 * blocks unreadable.  Calls fail only with EIO, they work when the block is
 * readable again, and the volume stays clean.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>

#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

#define BASE   "base.img"
#define IMG    "vol.img"
#define BSIZE  1024UL
#define BLOCKS (80 * 1024UL)
#define BIG    (300 * BSIZE)
#define NAMES  40

static uint8_t buf[BIG];
static bool needed[BLOCKS];
static uint64_t bad;
static struct gfs *fs;
static struct ginode *root;

static int
hook(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	if (op != IO_READ)
		return 0;
	if (bad != 0)
		return bad * BSIZE - off < len ? ENODATA : 0;
	needed[off / BSIZE] = needed[(off + len) / BSIZE - 1] = true;
	return 0;
}

/* Three such names fill a leaf. */
static const char *
long_name(unsigned i)
{
	static char name[256];

	(void)snprintf(name, sizeof(name), "%0240u", i * 7919);
	return name;
}

static int
make(struct ginode *dir, const char *name, uint32_t mode)
{
	struct ginode *ip;
	int error = gfs_create(dir, name, mode, 0, 0, NULL, NULL, true, &ip);

	if (error == 0)
		gfs_iput(ip);
	return error;
}

static void
prepare(void *arg)
{
	struct ginode *ip, *dir;
	size_t n;

	fs = vol_mount(BASE);
	root = gfs_root(fs);
	ATF_REQUIRE_EQ(0, make(root, "d", S_IFDIR | 0700));
	ATF_REQUIRE_EQ(0, make(root, "sub", S_IFDIR | 0700));
	ip = pair_file(root, "f", 1, 1);
	ATF_REQUIRE_EQ(0, gfs_write(ip, buf, BIG - 1, 0, false, &n));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, "user.a", buf, 2000, 0));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, "user.b", buf, 900, 0));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, "user.c", buf, 900, 0));
	gfs_iput(ip);
	ip = pair_file(root, "small", 1, 1);
	dir = pair_find(root, "d");
	for (unsigned i = 0; dir->height == 0; i++)
		ATF_REQUIRE_EQ(0, gfs_link(ip, dir, long_name(i)));
	gfs_iput(dir);
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

static bool
any_entry(void *arg, const struct gfs_dirent *de)
{
	return true;
}

/* Returns -1 after the last step. */
static int
file_step(struct ginode *ip, unsigned step)
{
	struct gfs_write w = { buf, 4096, 8192, .direct = true };
	struct stat st = { .st_size = BIG / 2 + 1, .st_uid = 70 };
	size_t n;

	switch (step) {
	case 0:
		return gfs_read(ip, buf, BIG, 0, &n);
	case 1:
		return gfs_write_as(ip, &w);
	case 2:
		return gfs_write(ip, buf, 5000, 100 * BIG, false, &n);
	case 3:
		return gfs_getxattr(ip, "user.a", buf, BIG, &n);
	case 4:
		return gfs_setxattr(ip, "user.a", buf, 3000, 0);
	case 5:
		return gfs_setxattr(ip, "user.d", buf, 900, 0);
	case 6:
		return gfs_fallocate(ip,
		    FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 100, BIG / 3);
	case 7:
		return gfs_fallocate(ip, 0, 0, 2 * BIG);
	case 8:
		return gfs_setattr(ip, &st, GFS_SET_SIZE | GFS_SET_UID);
	case 9:
		return gfs_unlink(root, "f");
	default:
		return -1;
	}
}

static int
dir_step(struct ginode *dir, unsigned step)
{
	struct statvfs st;

	switch (step) {
	case 0:
		return gfs_statfs(fs, &st);
	case 1:
		return gfs_readdir(dir, 0, any_entry, NULL);
	case 2:
		return gfs_rename(root, "sub", dir, "sub", 0);
	case 3:
		return gfs_rename(dir, long_name(0), root, "out", 0);
	case 4:
		return gfs_unlink(dir, long_name(1));
	default:
		return step < NAMES ?
		    make(dir, long_name(1000 + step), S_IFREG | 0600) :
		    -1;
	}
}

static void
empty_cache(void)
{
	env_sleep(vol_env(), 40000000);
	ATF_REQUIRE_EQ(0, log_freeze(fs));
	ATF_REQUIRE_EQ(0, log_thaw(fs));
	ATF_REQUIRE_EQ(0, fs->log->ail_total);
	while (!TAILQ_EMPTY(&fs->cache->lru))
		cache_detach(TAILQ_FIRST(&fs->cache->lru));
}

static int
attempt(const char *name, int (*fn)(struct ginode *, unsigned), unsigned step)
{
	struct ginode *ip;
	int error = gfs_lookup(root, name, &ip);

	if (error != 0)
		return error == ENOENT ? -1 : error;
	empty_cache();
	error = fn(ip, step);
	gfs_iput(ip);
	ATF_REQUIRE_MSG(!fs->withdrawn, "%s, step %u: %s", name, step,
	    fs->withdraw_why);
	return error;
}

static void
series(const char *name, int (*fn)(struct ginode *, unsigned))
{
	int error = 0;

	for (unsigned step = 0; error == 0; step++) {
		dev_set_hook(fs->dev, hook, NULL);
		error = attempt(name, fn, step);
		dev_set_hook(fs->dev, NULL, NULL);
		if (error == EIO)
			error = attempt(name, fn, step);
		ATF_REQUIRE_MSG(error <= 0, "%s, step %u: %s", name, step,
		    strerror(error));
	}
}

static void
run(void *arg)
{
	fs = vol_mount(IMG);
	root = gfs_root(fs);
	series("f", file_step);
	series("d", dir_step);
	gfs_iput(root);
	vol_unmount(fs);
}

static void
make_base(void)
{
	vol_options = true;
	need_program("mkfs.gfs2");
	sh("truncate -s %lu " BASE, BLOCKS * BSIZE);
	sh("mkfs.gfs2 -O -q -p lock_nolock -b %lu -r 32 -J 8 " BASE, BSIZE);
	pin_journals(BASE, vol_seed(0));
	vol_run(prepare, NULL);
}

ATF_TC_WITHOUT_HEAD(each_block);
ATF_TC_BODY(each_block, tc)
{
	make_base();
	for (bad = 0; bad < BLOCKS; bad++) {
		if (bad != 0 && !needed[bad])
			continue;
		(void)fprintf(stderr, "bad block %llu\n",
		    (unsigned long long)bad);
		vol_copy(BASE, IMG);
		vol_run(run, NULL);
		vol_fsck(IMG);
	}
}

static void
bad_group(void *arg)
{
	fs = vol_mount(BASE);
	root = gfs_root(fs);
	bad = rgrp_of(fs, root->goal)->ri.addr;
	dev_set_hook(fs->dev, hook, NULL);
	ATF_REQUIRE_EQ(0, make(root, "new", S_IFREG | 0600));
	ATF_REQUIRE_EQ(1, fs->state.troubles.list[0].count);
	gfs_iput(root);
	vol_unmount(fs);
}

/* The allocator reads the group once, and takes another. */
ATF_TC_WITHOUT_HEAD(resource_group);
ATF_TC_BODY(resource_group, tc)
{
	make_base();
	vol_run(bad_group, NULL);
	vol_fsck(BASE);
}

static void
bad_attributes(void *arg)
{
	static const char name[] = "security.capability";
	static const uint8_t caps[20] = { 0, 0, 0, 2 };
	struct ginode *ip;
	size_t n;

	fs = vol_mount(BASE);
	root = gfs_root(fs);
	ip = pair_find(root, "small");
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, name, caps, sizeof(caps), 0));
	empty_cache();
	inode_inval(ip->gl);
	bad = ip->eattr;
	dev_set_hook(fs->dev, hook, NULL);
	ATF_REQUIRE_EQ(EIO, pair_write(ip, 1, 2));
	dev_set_hook(fs->dev, NULL, NULL);
	ATF_REQUIRE_EQ(0, pair_write(ip, 1, 2));
	ATF_REQUIRE_EQ(ENODATA, gfs_getxattr(ip, name, NULL, 0, &n));
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

/* A failed read does not let a changed program keep its capabilities. */
ATF_TC_WITHOUT_HEAD(capabilities);
ATF_TC_BODY(capabilities, tc)
{
	make_base();
	vol_run(bad_attributes, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, each_block);
	ATF_TP_ADD_TC(tp, resource_group);
	ATF_TP_ADD_TC(tp, capabilities);
	return atf_no_error();
}
