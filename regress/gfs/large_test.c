/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that work on a large file delays no freeze and no unmount, that calls
 * wait for its space, and that each of its writes may be the last.  A small
 * cache and slow reads of indirect blocks stand for terabytes.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/powercut.h"
#include "regress/rig/sh.h"

#define OK(call) ATF_REQUIRE_EQ(0, call)
#define PUNCH	 (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)
#define MIB	 (UINT64_C(1) << 20)
#define SECOND	 UINT64_C(1000000)

enum {
	BLOCK = 4096,
	BATCH = 16, /* indirect blocks, with the small cache */
	TRIP_US = 1000
};

enum call {
	REMOVE,
	TRUNCATE,
	DISCARD, /* these free blocks */
	APPEND,
	WRITE,
	DIRECT,
	ALLOCATE,
	CREATE,
	SETXATTR,
	WRITE_BACK
};

struct job {
	enum call call;
	unsigned node;
	struct ginode *ip;
	uint64_t off;
	struct fiber *fiber; /* NULL: it has ended */
	int error;
};

static struct {
	void (*body)(void);
	int fd;
	bool slow;
	unsigned map_reads, frees;
	struct plug plug;
	enum call call;
	fsblkcnt_t empty;
} t;
static _Alignas(BLOCK) uint8_t buf[MIB];

void real_free(struct rgrp_hold *, struct ginode *, uint64_t, unsigned,
    bool) __asm__("__real_rgrp_free_blocks");
void count_free(struct rgrp_hold *, struct ginode *, uint64_t, unsigned,
    bool) __asm__("__wrap_rgrp_free_blocks");

void
count_free(struct rgrp_hold *h, struct ginode *ip, uint64_t blkno, unsigned n,
    bool meta)
{
	t.frees++;
	real_free(h, ip, blkno, n, meta);
}

static int
delay_maps(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	uint8_t head[OD_META_SIZE];

	/* The journals come first, and have copies of such blocks. */
	if (t.slow && op == IO_READ && off > 17 * MIB &&
	    pread(t.fd, head, sizeof(head), (off_t)off) > 0 &&
	    od_get32(head) == GFS2_MAGIC &&
	    od_get32(head + 4) == GFS2_METATYPE_IN) {
		t.map_reads++;
		env_sleep(vol_env(), 3 * SECOND);
	}
	return 0;
}

static void
mounted(void *arg)
{
	env_sim_fixed(vol_env(), TRIP_US);
	pair_up();
	for (unsigned i = 0; i < 2; i++)
		dev_set_hook(pair.fs[i]->dev, delay_maps, NULL);
	t.empty = vol_free(pair.fs[0]);
	t.body();
	pair_down();
}

static void
run(void (*body)(void), unsigned mib, bool small_cache)
{
	need_program("mkfs.gfs2");
	sh("truncate -s %uM " PAIR_IMG " && mkfs.gfs2 -O -K -q -p lock_nolock "
	   "-j 2 -J 8 -r 32 " PAIR_IMG,
	    mib);
	t.fd = open(PAIR_IMG, O_RDONLY | O_CLOEXEC);
	t.body = body;
	memset(buf, 'x', sizeof(buf));
	pair.cache_bytes = small_cache ? 4 * BATCH * BLOCK : 0;
	vol_run(mounted, NULL);
	vol_fsck(PAIR_IMG);
}

#define CASE(name, mib, small_cache)                                           \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body, mib, small_cache);                            \
	}

/* Links blocks without writing them, up to this size or until none is left. */
static struct ginode *
make_image(struct ginode *dir, uint64_t mib)
{
	struct ginode *ip = pair_file(dir, "image", BLOCK, 1);
	struct rgrp_hold h;
	struct gholder gh;
	struct extent ext;

	OK(inode_begin(ip, &gh));
	while (ip->size < mib * MIB && rgrp_reserve(ip->fs, ip, 4, &h) == 0) {
		OK(trans_begin(ip->fs, 16, 0));
		ip->res = &h;
		OK(bmap_map(ip, ip->size / BLOCK,
		    (mib * MIB - ip->size) / BLOCK, true, &ext));
		ip->res = NULL;
		ip->size += ext.len * BLOCK;
		OK(trans_close(ip->fs, inode_update(ip)));
		rgrp_release(&h);
	}
	OK(log_clean_glock(ip->gl, 0));
	cache_inval(ip->gl, false);
	inode_end(ip, &gh);
	t.frees = 0;
	return ip;
}

static bool
never_short(const struct gfs_write *w, bool extends)
{
	return false;
}

static int
make_call(struct job *j, struct ginode *dir)
{
	struct gfs_write w = { .buf = buf,
		.len = MIB,
		.off = j->off,
		.append = j->call == APPEND,
		.direct = j->call == DIRECT,
		.may_be_short = j->call == WRITE ? NULL : never_short };
	int error;

	switch (j->call) {
	case REMOVE:
		gfs_iput(j->ip);
		return gfs_unlink(dir, "image");
	case TRUNCATE:
		return gfs_setattr(j->ip, &(struct stat){ 0 }, GFS_SET_SIZE);
	case DISCARD:
		return gfs_fallocate(j->ip, PUNCH, 0,
		    j->off != 0 ? j->off : MIB * MIB);
	case ALLOCATE:
		return gfs_fallocate(j->ip, 0, 0, 2 * MIB);
	case CREATE:
		gfs_iput(pair_file(dir, "created", 0, 0));
		return gfs_unlink(dir, "created");
	case SETXATTR:
		return gfs_setxattr(j->ip, "user.a", buf, 60000, 0);
	case WRITE_BACK:
		return gfs_write_back(j->ip, buf, MIB, 0);
	default:
		error = gfs_write_as(j->ip, &w);
		return error == 0 && w.put != MIB ? ENOSPC : error;
	}
}

static void
job_main(void *arg)
{
	struct job *j = arg;

	j->error = make_call(j, pair.root[j->node]);
	j->fiber = NULL;
}

static void
start(struct job *j)
{
	t.slow = true;
	j->fiber = env_spawn(vol_env(), job_main, j, "job");
	env_sleep(vol_env(), SECOND);
}

static void
pass_time(unsigned round)
{
	ATF_REQUIRE_MSG(round < 2000, "the work does not end");
	for (unsigned i = 0; i < 2; i++)
		if (pair.fs[i] != NULL)
			statfs_watch(pair.fs[i]);
	env_sleep(vol_env(), SECOND / 2);
}

static int
finish(const struct job *j)
{
	for (unsigned i = 0; j->fiber != NULL; i++)
		pass_time(i);
	return j->error;
}

static void
await_freeing(void)
{
	for (unsigned i = 0; t.frees == 0; i++)
		pass_time(i);
}

static void
await_empty(unsigned node)
{
	t.slow = false;
	for (unsigned i = 0; i < 4 || vol_free(pair.fs[node]) != t.empty; i++)
		pass_time(i);
}

/* Returns how many indirect blocks were read until the volume was frozen. */
static unsigned
freeze_and_thaw(unsigned asker)
{
	char why[256];
	unsigned reads;
	uint64_t id;

	t.map_reads = 0;
	ATF_REQUIRE_MSG(gfs_freeze(pair.fs[asker], 900 * SECOND, &id, why,
			    sizeof(why)) == 0,
	    "%s", why);
	reads = t.map_reads;
	printf("%u reads until the freeze\n", reads);
	env_sleep(vol_env(), 5 * SECOND);
	OK(gfs_thaw(pair.fs[asker], id, why, sizeof(why)));
	return reads;
}

static void
expect_written(struct ginode *ip, uint64_t off)
{
	static uint8_t got[MIB];
	size_t n;

	OK(gfs_read(ip, got, MIB, off, &n));
	ATF_REQUIRE(n == MIB && memcmp(got, buf, MIB) == 0);
}

/* gate.6, falloc.6.  The other node's write waits for the file meanwhile. */
static void
freeze_body(void)
{
	for (unsigned i = 0; i < 6; i++) {
		struct job j = { .call = (enum call)(i / 2),
			0,
			make_image(pair.root[0], 256) };
		struct job w = { .call = WRITE,
			1,
			pair_find(pair.root[1], "image"),
			.off = 255 * MIB };

		printf("call %u, asker %u\n", i / 2, i % 2);
		start(&j);
		ATF_REQUIRE(
		    freeze_and_thaw(i % 2) <= 2 * BATCH && t.frees == 0);
		await_freeing();
		if (j.call != REMOVE)
			start(&w);
		ATF_REQUIRE(freeze_and_thaw(i % 2) <= 2 * BATCH);
		OK(finish(&j));
		if (j.call != REMOVE) {
			OK(finish(&w));
			expect_written(j.ip, w.off);
			ATF_REQUIRE_EQ(MIB / BLOCK + 2, j.ip->blocks);
			j.call = REMOVE;
			OK(make_call(&j, pair.root[0]));
		}
		gfs_iput(w.ip);
		await_empty(0);
	}
}
CASE(freeze, 320, true)

static void
truncation_resumes_body(void)
{
	struct job j = { .call = TRUNCATE, 0, make_image(pair.root[0], 256) };

	start(&j);
	await_freeing();
	ATF_REQUIRE(freeze_and_thaw(1) <= 2 * BATCH);
	OK(finish(&j));
	ATF_REQUIRE_EQ(1, j.ip->blocks);
	gfs_iput(j.ip);
}
CASE(truncation_resumes, 320, true)

/* falloc.6: the hole ends with the file, inside a block. */
static void
append_beside_hole_body(void)
{
	struct job j = { .call = DISCARD,
		0,
		make_image(pair.root[0], 256),
		256 * MIB - 100 };
	struct job w = { .call = APPEND, 0, j.ip };

	OK(gfs_setattr(j.ip, &(struct stat){ .st_size = (off_t)j.off },
	    GFS_SET_SIZE));
	start(&j);
	start(&w);
	(void)freeze_and_thaw(1);
	ATF_REQUIRE(w.fiber == NULL && j.fiber != NULL);
	OK(finish(&j));
	expect_written(j.ip, j.off);
	gfs_iput(j.ip);
}
CASE(append_beside_hole, 320, true)

/* The caller is killed, or a writeback gets the glock at the freeze. */
static void
killed_truncation_body(void)
{
	for (unsigned i = 0; i < 2; i++) {
		struct job j = { .call = TRUNCATE,
			0,
			make_image(pair.root[0], 256) };
		struct job w = { .call = WRITE_BACK, 0, j.ip };

		start(&j);
		await_freeing();
		if (i == 0)
			env_stop(vol_env(), j.fiber);
		else
			start(&w);
		ATF_CHECK(freeze_and_thaw(1) <= 2 * BATCH);
		OK(finish(&j));
		OK(finish(&w));
		env_sleep(vol_env(), 200 * SECOND);
		ATF_CHECK_EQ(1, j.ip->blocks);
		j.call = REMOVE;
		OK(make_call(&j, pair.root[0]));
		await_empty(0);
	}
}
CASE(killed_truncation, 320, true)

/* write.3, falloc.3: the file was cut between the parts of a write. */
static void
second_part_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "file", PAIR_MAX, 7);
	size_t put = PAIR_MAX;
	struct gholder gh;

	OK(inode_begin(ip, &gh));
	ip->size = 0; /* as a crash leaves blocks past the end */
	OK(file_write_some(ip, buf, put + 1, 0, &put));
	inode_end(ip, &gh);
	pair_expect(ip, PAIR_MAX, 0);
	gfs_iput(ip);
}
CASE(second_part, 64, false)

static void
close_main(void *arg)
{
	struct job *j = arg;

	gfs_closed(j->ip);
	j->fiber = NULL;
}

/* U9: the writer's node knows the removed file as open on the other node. */
static void
closed_later_body(void)
{
	struct job w = { .call = WRITE,
		1,
		pair_file(pair.root[1], "new", 0, 0) };
	struct ginode *ip = make_image(pair.root[0], MIB);
	struct job j = { .ip = ip };

	OK(gfs_opened(ip));
	OK(gfs_unlink(pair.root[1], "image"));
	env_sleep(vol_env(), 13 * SECOND);
	t.slow = true;
	j.fiber = env_spawn(vol_env(), close_main, &j, "close");
	env_sleep(vol_env(), SECOND / 10);
	start(&w);
	OK(finish(&w));
	OK(finish(&j));
	gfs_iput(w.ip);
	gfs_iput(ip);
}
CASE(closed_later, 320, true)

/* U7: the first orphan is locked, as by a writer that waits for space. */
static void
behind_locked_body(void)
{
	struct job w = { .call = WRITE,
		0,
		pair_file(pair.root[0], "new", 0, 0) };
	struct ginode *held = pair_file(pair.root[1], "held", 0, 0);
	struct ginode *ip = make_image(pair.root[0], MIB);
	struct gholder gh;

	OK(gfs_opened(held));
	OK(gfs_unlink(pair.root[0], "held"));
	OK(inode_lock(held, GLS_EX, 0, &gh));
	env_sleep(vol_env(), SECOND);
	ip->ceded = true; /* U6 */
	OK(gfs_unlink(pair.root[0], "image"));
	start(&w);
	OK(finish(&w));
	glock_release(&gh);
	gfs_closed(held);
	gfs_iput(held);
	gfs_iput(w.ip);
	gfs_iput(ip);
}
CASE(behind_locked, 320, true)

static void
unmount_node(unsigned node)
{
	gfs_iput(pair.root[node]);
	vol_unmount(pair.fs[node]);
	pair.fs[node] = NULL;
}

/* U8: the other node continues. */
static void
unmount_body(void)
{
	struct job j = { .call = REMOVE, 0, make_image(pair.root[0], 1500) };

	start(&j);
	await_freeing();
	t.map_reads = 0;
	gfs_ending(pair.fs[0]);
	OK(finish(&j));
	unmount_node(0);
	ATF_REQUIRE(t.map_reads <= 2 * BATCH);
	await_empty(1);
}
CASE(unmount, 1600, true)

/* U9: the other node has given up a call that waited for the space. */
static void
other_unmount_body(void)
{
	struct job w = { .call = ALLOCATE,
		1,
		pair_file(pair.root[1], "new", 0, 0) };
	struct job j = { .call = REMOVE, 0, make_image(pair.root[0], MIB) };

	start(&j);
	start(&w);
	env_stop(vol_env(), w.fiber);
	ATF_REQUIRE_EQ(EINTR, finish(&w));
	gfs_iput(w.ip);
	unmount_node(1);
	ATF_REQUIRE_EQ(0, t.frees);
	/* gate.8: fsck.gfs2 finds no orphan. */
	gfs_ending(pair.fs[0]);
	OK(finish(&j));
}
CASE(other_unmount, 320, true)

/* Takes the last blocks, or gives them back. */
static void
take_rest(bool take)
{
	static struct ginode *rest[64];
	static unsigned n;
	const struct gfs_cred cred = { 0, 0 };

	while (take && n < NITEMS(rest) &&
	    gfs_tmpfile(pair.root[0], S_IFREG, &cred, &rest[n]) == 0)
		n++;
	while (!take && n > 0) {
		gfs_closed(rest[--n]);
		gfs_iput(rest[n]);
	}
}

/* U7, write.3, gate.7.  Writes have room for their first piece. */
static void
await_space(enum call call, unsigned node, bool seen)
{
	struct job w = { .call = call,
		node,
		pair_file(pair.root[node], "new", 0, 0) };
	struct stat st = { .st_size =
			       call == APPEND ? 2 * MIB - MIB / 16 : 4 * MIB };
	struct job j = { .call = REMOVE };
	struct ginode *old = NULL;

	printf("call %u on node %u\n", call, node);
	OK(gfs_setattr(w.ip, &st, GFS_SET_SIZE));
	w.off = call <= DIRECT ? 2 * MIB - MIB / 16 : 0;
	OK(gfs_fallocate(w.ip, 0, 0, BLOCK));
	j.ip = make_image(pair.root[0], MIB);
	if (call <= WRITE)
		OK(gfs_fallocate(j.ip, PUNCH, MIB, MIB / 8));
	take_rest(call == CREATE);
	if (seen) {
		old = pair_find(pair.root[1], "image");
		OK(gfs_getattr(old, &st));
	}
	start(&j);
	start(&w);
	env_sleep(vol_env(), 12 * SECOND);
	ATF_REQUIRE_MSG(w.fiber != NULL, "%s", strerror(w.error));
	ATF_REQUIRE(freeze_and_thaw(seen) <= 2 * BATCH || call == WRITE_BACK);
	OK(finish(&w));
	OK(finish(&j));
	if (call <= DIRECT || call == WRITE_BACK)
		expect_written(w.ip, w.off);
	ATF_REQUIRE(call != APPEND || w.ip->size == w.off + MIB);
	take_rest(false);
	if (seen)
		gfs_iput(old);
	gfs_iput(w.ip);
	OK(gfs_unlink(pair.root[node], "new"));
	await_empty(0);
}

static void
space_body(void)
{
	for (enum call call = APPEND; call <= WRITE_BACK; call++)
		for (unsigned i = 0; i < 4; i++)
			await_space(call, i % 2, i >= 2);
}
CASE(space, 320, true)

/* A removal is pending at all times, because the test holds its glock. */
static void
later_removals_body(void)
{
	struct job w = { .call = ALLOCATE,
		0,
		pair_file(pair.root[0], "new", 0, 0) };
	struct ginode *image = make_image(pair.root[0], MIB), *ip;
	struct gholder gh[10] = { 0 };

	OK(gfs_fallocate(image, PUNCH, 0, MIB));
	OK(gfs_sync(image->fs));
	for (unsigned i = 0; i <= NITEMS(gh) || w.fiber != NULL; i++) {
		ATF_REQUIRE_MSG(i < 200, "the call waits for ever");
		ip = pair_file(pair.root[0], "small", 0, 0);
		ip->ceded = true; /* U6 */
		OK(gfs_unlink(pair.root[0], "small"));
		glock_release(&gh[i % NITEMS(gh)]);
		OK(inode_lock(ip, GLS_EX, 0, &gh[i % NITEMS(gh)]));
		ip->known = false; /* the put leaves it to the queue */
		gfs_iput(ip);
		if (i == NITEMS(gh))
			w.fiber = env_spawn(vol_env(), job_main, &w, "job");
		env_sleep(vol_env(), SECOND / 10);
	}
	for (size_t i = 0; i < NITEMS(gh); i++)
		glock_release(&gh[i]);
	ATF_REQUIRE_EQ(ENOSPC, w.error);
	gfs_iput(w.ip);
	gfs_iput(image);
}
CASE(later_removals, 64, false)

static uint64_t
count_trips(uint64_t since)
{
	uint64_t trips = (env_now(vol_env()) - since) / TRIP_US;

	printf("%ju trips\n", (uintmax_t)trips);
	return trips;
}

/* 516 indirect blocks, in 33 groups that this node has not read. */
static void
runs_body(void)
{
	struct job j = { .call = TRUNCATE, 1 };
	uint64_t began;

	gfs_iput(make_image(pair.root[0], 1024));
	pair_down();
	pair_up();
	j.ip = pair_find(pair.root[1], "image");
	began = env_now(vol_env());
	OK(make_call(&j, NULL));
	ATF_CHECK(count_trips(began) <= 20);
	ATF_CHECK(t.frees <= 1100);
	gfs_iput(j.ip);
}
CASE(runs, 1100, false)

/* An emptied directory keeps its leaves.  A freeze comes after the first. */
static void
directory_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "file", 0, 0), *dir;
	char name[256];
	uint64_t id, leaves;

	OK(gfs_create(pair.root[0], "d", S_IFDIR | 0700, 0, 0, NULL, NULL, true,
	    &dir));
	for (unsigned i = 0; i < 6000; i++) {
		(void)snprintf(name, sizeof(name), "%250u", i % 3000);
		OK(i < 3000 ? gfs_link(ip, dir, name) : gfs_unlink(dir, name));
	}
	gfs_iput(ip);
	OK(gfs_unlink(pair.root[0], "file"));
	OK(gfs_rmdir(pair.root[0], "d"));
	leaves = dir->blocks;
	pair.fs[0]->opts.sync = true;
	unlinked_queue(dir->fs, dir->addr, 0);
	OK(gfs_freeze(pair.fs[1], 900 * SECOND, &id, name, sizeof(name)));
	ATF_CHECK(dir->blocks < leaves && dir->blocks > leaves / 2);
	vol_check(PAIR_IMG);
	OK(gfs_thaw(pair.fs[1], id, name, sizeof(name)));
	await_empty(0);
	gfs_iput(dir);
}
CASE(directory, 64, false)

/* readahead.6: the glock leaves after each 4 MiB. */
static void
backup_body(void)
{
	struct ginode *ip = make_image(pair.root[0], 32);
	struct ginode *copy = pair_find(pair.root[1], "image");
	uint64_t began = env_now(vol_env()), paused;
	size_t got;

	for (uint64_t off = 0; off < 32 * MIB; off += got) {
		paused = env_now(vol_env());
		if (off % (4 * MIB) == 0) {
			OK(pair_write(ip, BLOCK, 2));
			env_sleep(vol_env(), SECOND);
		}
		began += env_now(vol_env()) - paused;
		OK(gfs_read(copy, buf, 8192, off, &got));
	}
	ATF_CHECK(count_trips(began) <= 160);
	gfs_iput(copy);
	gfs_iput(ip);
}
CASE(backup, 128, false)

static unsigned
count_extents(const char *name, size_t each)
{
	struct ginode *ip = pair_file(pair.root[0], name, 0, 0);
	struct extent ext;
	unsigned n = 0;
	size_t put;

	while (ip->size < 4 * MIB)
		OK(gfs_write(ip, buf, each, 0, true, &put));
	for (uint64_t at = 0; at < ip->size / BLOCK; at += ext.len, n++)
		OK(bmap_map(ip, at, MIB, false, &ext));
	gfs_iput(ip);
	printf("%s: %u extents\n", name, n);
	return n;
}

/* rgrp_window.5, rgrp_window.6 */
static void
gaps_body(void)
{
	struct ginode *ip = make_image(pair.root[0], MIB);
	unsigned lacking = 0;

	for (uint64_t off = 0; off < ip->size; off += MIB / 16)
		OK(gfs_fallocate(ip, PUNCH, off, MIB / 64));
	OK(gfs_sync(ip->fs));
	ATF_CHECK(count_extents("only gaps", MIB) > 200);
	for (unsigned i = 0; i < ip->fs->rgrps->n; i++)
		lacking += rgrp_lacks_run(ip->fs->rgrps->byindex[i], 256);
	ATF_CHECK(lacking >= 3);
	OK(gfs_fallocate(ip, PUNCH, ip->size - 20 * MIB, 20 * MIB));
	OK(gfs_sync(ip->fs));
	ATF_CHECK(count_extents("large writes", MIB) <= 6);
	ATF_CHECK(count_extents("small writes", BLOCK) <= 24);
	gfs_iput(ip);
}
CASE(gaps, 128, false)

static void
make_base(void *arg)
{
	struct gfs *fs = vol_mount("base.img");
	struct ginode *root = gfs_root(fs), *ip;

	t.empty = vol_free(fs);
	ip = make_image(root, 70); /* more than one bitmap block describes */
	OK(gfs_fallocate(ip, PUNCH, MIB + BLOCK, MIB / 32 + BLOCK));
	OK(gfs_setxattr(ip, "user.a", "b", 1, 0));
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

/* Commits between the transactions, and stops the call once by a freeze. */
static void
free_until_cut(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct job j = { .call = t.call };
	char why[256];
	uint64_t id;

	pair.root[0] = gfs_root(fs);
	j.ip = pair_find(pair.root[0], "image");
	plug_in(&t.plug, fs->dev);
	t.frees = 0;
	if (j.call == REMOVE) {
		OK(gfs_opened(j.ip));
		OK(gfs_unlink(pair.root[0], "image"));
	}
	j.fiber = env_spawn(vol_env(), j.call == REMOVE ? close_main : job_main,
	    &j, "job");
	for (unsigned step = 1; step < 4; step++) {
		while (j.fiber != NULL && t.frees < 8 * step)
			env_yield(vol_env());
		(void)gfs_sync(fs);
	}
	if (gfs_freeze(fs, 9 * SECOND, &id, why, sizeof(why)) == 0) {
		ATF_REQUIRE(t.frees < 70);
		if (j.call == REMOVE) /* U8, on a local volume */
			ATF_REQUIRE_EQ(ESTALE, gfs_opened(j.ip));
		(void)gfs_thaw(fs, id, why, sizeof(why));
	}
	(void)finish(&j);
	gfs_iput(j.ip);
	gfs_iput(pair.root[0]);
	(void)gfs_unmount(fs);
	env_sim_trace(vol_env(), NULL, NULL);
}

static void
free_rest(void *arg)
{
	struct gfs *fs = vol_mount(PAIR_IMG);
	struct ginode *root = gfs_root(fs);
	int error = gfs_unlink(root, "image");

	ATF_REQUIRE(error == 0 || (error == ENOENT && t.call == REMOVE));
	for (unsigned i = 0; vol_free(fs) != t.empty; i++)
		pass_time(i);
	gfs_iput(root);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(power_cuts);
ATF_TC_BODY(power_cuts, tc)
{
	struct rnd r = { vol_seed(1) };

	need_program("mkfs.gfs2");
	sh("truncate -s 96M base.img && mkfs.gfs2 -O -K -q -p lock_nolock "
	   "-J 8 -r 128 base.img");
	vol_run(make_base, NULL);
	for (unsigned cut = 0; t.call <= DISCARD; cut++) {
		printf("call %u, write %u\n", t.call, cut);
		vol_copy("base.img", PAIR_IMG);
		t.plug =
		    (struct plug){ .fd = open(PAIR_IMG, O_RDWR | O_CLOEXEC),
			    .countdown = cut };
		vol_run(free_until_cut, NULL);
		plug_lose_some(&t.plug, &r);
		close(t.plug.fd);
		vol_check(PAIR_IMG);
		vol_run(free_rest, NULL);
		vol_fsck(PAIR_IMG);
		if (!t.plug.dead) {
			t.call++;
			cut = UINT32_MAX;
		}
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, freeze);
	ATF_TP_ADD_TC(tp, truncation_resumes);
	ATF_TP_ADD_TC(tp, append_beside_hole);
	ATF_TP_ADD_TC(tp, killed_truncation);
	ATF_TP_ADD_TC(tp, second_part);
	ATF_TP_ADD_TC(tp, closed_later);
	ATF_TP_ADD_TC(tp, behind_locked);
	ATF_TP_ADD_TC(tp, unmount);
	ATF_TP_ADD_TC(tp, other_unmount);
	ATF_TP_ADD_TC(tp, space);
	ATF_TP_ADD_TC(tp, later_removals);
	ATF_TP_ADD_TC(tp, runs);
	ATF_TP_ADD_TC(tp, directory);
	ATF_TP_ADD_TC(tp, backup);
	ATF_TP_ADD_TC(tp, gaps);
	ATF_TP_ADD_TC(tp, power_cuts);
	return atf_no_error();
}
