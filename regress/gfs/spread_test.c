/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that nodes which write concurrently, each in its own directory, do not
 * contend for resource groups: on an aged volume, on a nearly full one, and on
 * one whose free space is in a single group.  A file must cost few lock
 * messages, as on a single node.  Also, every node reports a full volume, and
 * space that one node frees is available to all at once.
 */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"

enum {
	NODES = 3,
	CHUNK = 65536,
	PER_FILE = 6, /* messages; one node alone needs 4 */
	ONCE = 300    /* one-time messages to find groups */
};

struct node {
	struct simlm_opts opts;
	struct gfs *fs;
	struct ginode *dir; /* its own */
	struct ginode *old; /* shared by all nodes */
	unsigned made;
	int error;
	bool ready;
};

static struct node nodes[NODES];
static struct simlm *lm;
static uint8_t bytes[CHUNK];

/* Each node's load in a phase. */
static unsigned load_files;
static size_t load_size;

static void
up(void)
{
	struct gfs_mount gm = { .device = IMG, .fd = -1, .lm = &lm_sim };
	char why[256], name[16];
	struct node *nd;
	unsigned i;

	lm = simlm_new(vol_env(), 1, 200);
	for (i = 0; i < NODES; i++) {
		nd = &nodes[i];
		*nd = (struct node){ .opts = { lm, i + 1 } };
		gm.lm_opts = &nd->opts;
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &nd->fs, why, sizeof(why)),
		    "mount: %s", why);
		snprintf(name, sizeof(name), "d%u", i);
		ATF_REQUIRE_EQ(0,
		    gfs_create(nd->fs->root, name, S_IFDIR | 0755, 0, 0, NULL,
			NULL, true, &nd->dir));
		if (i == 0)
			ATF_REQUIRE_EQ(0,
			    gfs_create(nd->fs->root, "old", S_IFDIR | 0755, 0,
				0, NULL, NULL, true, &nd->old));
		else
			ATF_REQUIRE_EQ(0,
			    gfs_lookup(nd->fs->root, "old", &nd->old));
	}
}

static void
down(void)
{
	unsigned i;

	for (i = 0; i < NODES; i++) {
		gfs_iput(nodes[i].dir);
		gfs_iput(nodes[i].old);
		vol_unmount(nodes[i].fs);
	}
	simlm_free(lm);
}

static int
write_file(struct ginode *dir, const char *name, size_t size)
{
	struct ginode *ip;
	size_t n, off;
	int error;

	error =
	    gfs_create(dir, name, S_IFREG | 0600, 0, 0, NULL, NULL, true, &ip);
	if (error != 0)
		return error;
	for (off = 0; error == 0 && off < size; off += n) {
		n = 0;
		error = gfs_write(ip, bytes, MIN(size - off, sizeof(bytes)),
		    off, false, &n);
	}
	gfs_iput(ip);
	return error;
}

static void
load_main(void *arg)
{
	struct node *nd = arg;
	char name[32];
	unsigned i;

	for (i = 0; i < load_files && nd->error == 0; i++) {
		snprintf(name, sizeof(name), "f%u", nd->made++);
		nd->error = write_file(nd->dir, name, load_size);
	}
	nd->ready = true;
}

/* All nodes write this many files of this size at once. */
static void
side_by_side(unsigned files, size_t size)
{
	uint64_t messages = simlm_messages(lm);
	unsigned i;

	load_files = files;
	load_size = size;
	for (i = 0; i < NODES; i++) {
		nodes[i].ready = false;
		ATF_REQUIRE(
		    env_spawn(vol_env(), load_main, &nodes[i], "load") != NULL);
	}
	for (i = 0; i < NODES; i++) {
		while (!nodes[i].ready)
			env_sleep(vol_env(), 1000);
		ATF_CHECK_EQ_MSG(0, nodes[i].error, "node %u: %s", i,
		    strerror(nodes[i].error));
	}
	messages = simlm_messages(lm) - messages;
	fprintf(stderr, "%u files of %zu bytes on each node: %llu messages\n",
	    files, size, (unsigned long long)messages);
	ATF_CHECK_MSG(messages <= PER_FILE * NODES * files + ONCE,
	    "%llu messages for %u files of %zu bytes on each of %u nodes",
	    (unsigned long long)messages, files, size, NODES);
}

/*
 * Ages the volume: random nodes write files, up to this number or until it is
 * full; then random nodes remove a percentage of them.
 */
static void
age(unsigned files, unsigned removed)
{
	struct rnd rnd = { vol_seed(7) };
	char name[32];
	unsigned i;

	for (i = 0; i < files; i++) {
		snprintf(name, sizeof(name), "old%u", i);
		if (write_file(nodes[rnd_below(&rnd, NODES)].old, name,
			rnd_below(&rnd, 16 * CHUNK)) != 0)
			break;
	}
	ATF_REQUIRE(i > 100);
	while (i-- > 0) {
		if (rnd_below(&rnd, 100) >= removed)
			continue;
		snprintf(name, sizeof(name), "old%u", i);
		ATF_CHECK_EQ(0,
		    gfs_unlink(nodes[rnd_below(&rnd, NODES)].old, name));
	}
}

/* A volume with groups of so many MiB. */
static void
on_volume(unsigned mib, unsigned group, void (*fn)(void *))
{
	need_program("mkfs.gfs2");
	sh("truncate -s %uM " IMG, mib);
	sh("mkfs.gfs2 -O -q -p lock_dlm -t a:b -j %u -J 8 -r %u " IMG, NODES,
	    group);
	pin_journals(IMG, vol_seed(0));
	vol_run(fn, NULL);
	vol_fsck(IMG);
}

static void
on_aged(void *arg)
{
	up();
	age(300, 50);
	side_by_side(4, 4 << 20);
	side_by_side(4, 4 << 20);
	side_by_side(200, 5000);
	down();
}

ATF_TC_WITHOUT_HEAD(aged);
ATF_TC_BODY(aged, tc)
{
	on_volume(300, 32, on_aged);
}

static void
on_nearly_full(void *arg)
{
	up();
	age(10000, 7);
	side_by_side(4, 1 << 20);
	side_by_side(100, 5000);
	down();
}

ATF_TC_WITHOUT_HEAD(nearly_full);
ATF_TC_BODY(nearly_full, tc)
{
	on_volume(300, 32, on_nearly_full);
}

static void
on_one_group(void *arg)
{
	up();
	side_by_side(200, 5000);
	side_by_side(4, 4 << 20);
	down();
}

ATF_TC_WITHOUT_HEAD(one_group);
ATF_TC_BODY(one_group, tc)
{
	on_volume(256, 256, on_one_group);
}

static void
fill(struct node *nd, const char *name)
{
	ATF_REQUIRE_EQ(ENOSPC, write_file(nd->old, name, SIZE_MAX));
}

static void
on_full(void *arg)
{
	struct statvfs st;

	up();
	ATF_REQUIRE_EQ(0, write_file(nodes[0].old, "some", 40 << 20));
	fill(&nodes[1], "rest");
	env_sleep(vol_env(), 200000);
	for (unsigned i = 0; i < NODES; i++) {
		ATF_REQUIRE_EQ(0, gfs_statfs(nodes[i].fs, &st));
		ATF_CHECK_MSG(st.f_bfree < st.f_blocks / 100,
		    "node %u: %llu of %llu blocks are free", i,
		    (unsigned long long)st.f_bfree,
		    (unsigned long long)st.f_blocks);
	}
	down();
}

ATF_TC_WITHOUT_HEAD(full);
ATF_TC_BODY(full, tc)
{
	on_volume(100, 32, on_full);
}

/* The writer still holds the inode, as its kernel would. */
static void
on_freed(void *arg)
{
	struct ginode *ip;

	up();
	for (unsigned i = 0; i < NODES; i++) {
		fill(&nodes[0], "all");
		ATF_REQUIRE_EQ(0, gfs_lookup(nodes[0].old, "all", &ip));
		ATF_REQUIRE_EQ(0, gfs_unlink(nodes[1].old, "all"));
		ATF_CHECK_EQ_MSG(0, write_file(nodes[i].dir, "new", 8 << 20),
		    "node %u finds no room", i);
		gfs_iput(ip);
	}
	down();
}

ATF_TC_WITHOUT_HEAD(freed);
ATF_TC_BODY(freed, tc)
{
	on_volume(100, 32, on_freed);
}

static void
keep_changing(void *arg)
{
	struct node *nd = arg;
	const struct stat st = { 0 };

	while (!nd->ready) {
		ATF_REQUIRE_EQ(0, gfs_setattr(nd->dir, &st, GFS_SET_MTIME_NOW));
		env_sleep(vol_env(), 50);
	}
	nd->ready = false;
}

/* Beside other changes, each search of the whole volume costs a commit. */
static void
on_refused(void *arg)
{
	struct node *nd = &nodes[0];
	struct log_stats before, after;
	struct ginode *ip;
	size_t put;

	up();
	fill(nd, "all");
	ATF_REQUIRE_EQ(0, gfs_lookup(nd->old, "all", &ip));
	env_sim_latency(vol_env(), 2000, 1);
	ATF_REQUIRE(env_spawn(vol_env(), keep_changing, nd, "changes") != NULL);
	env_sleep(vol_env(), 1000);
	log_stats(nd->fs, &before);
	ATF_CHECK_EQ(ENOSPC, gfs_write(ip, bytes, CHUNK, 0, true, &put));
	log_stats(nd->fs, &after);
	ATF_CHECK_EQ_MSG(2, after.flushes - before.flushes, "%llu commits",
	    (unsigned long long)(after.flushes - before.flushes));
	for (nd->ready = true; nd->ready;)
		env_sleep(vol_env(), 1000);
	gfs_iput(ip);
	down();
}

/* A write searches a full volume twice, and not for each half of its size. */
ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	on_volume(100, 32, on_refused);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, aged);
	ATF_TP_ADD_TC(tp, nearly_full);
	ATF_TP_ADD_TC(tp, one_group);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, freed);
	ATF_TP_ADD_TC(tp, refused);
	return atf_no_error();
}
