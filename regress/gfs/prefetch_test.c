/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the prefetch of trees (statahead.c, fetch.c) and of directory
 * leaves: how often a program waits for the disk, which glocks stay where they
 * are, and when the fibers end.
 */

#include <dirent.h>
#include <stdio.h>

#include "libgfs/inode/inode.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/ops/statahead.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

enum {
	WIDTH = 8, /* entries of each directory; files are on the third level */
	DIRS = 1 + WIDTH + WIDTH * WIDTH,
	FILES = WIDTH * WIDTH * WIDTH,
	SIZE = 8192,
	TRIP_US = 20000,
	SETTLE_US = 500000
};

/* Also the id of its task. */
enum program {
	FIND,
	DU,
	TAR,
	RM
};

struct names_read {
	char v[WIDTH][2];
	unsigned n;
};

static struct listings listings;
static struct waitq ended;
static struct statahead ahead = { .ended = &ended, .listings = &listings };
static uint64_t files[FILES];
static unsigned nfiles, reads;
static bool no_files;

static void
trace(void *arg, uint64_t id, bool over, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	reads += op == IO_READ && !over;
}

static void
make(struct ginode *in, const char *name, unsigned levels)
{
	struct ginode *ip;

	if (levels == 0 && no_files)
		return;
	if (levels == 0) {
		ip = pair_file(in, name, SIZE, 1);
		files[nfiles++ % FILES] = ip->addr;
	} else {
		ATF_REQUIRE_EQ(0,
		    gfs_create(in, name, S_IFDIR | 0700, 0, 0, NULL, NULL, true,
			&ip));
		for (char s[] = "0"; s[0] < '0' + WIDTH; s[0]++)
			make(ip, s, levels - 1);
	}
	gfs_iput(ip);
}

static void
cold(void)
{
	pair_down();
	pair_up();
}

static bool
keep(void *arg, const struct gfs_dirent *de)
{
	struct names_read *r = arg;

	if (de->name[0] != '.')
		r->v[r->n++ % WIDTH][0] = de->name[0];
	return true;
}

/* Makes the calls of the FUSE handlers, for n entries of each directory. */
static void
walk(enum program p, struct ginode *in, const char *name, unsigned levels,
    unsigned n)
{
	struct names_read r = { .n = 0 };
	pid_t task = (pid_t)p;
	struct ginode *ip;

	if (levels == 0 && p == FIND)
		return;
	env_sleep(vol_env(), 10);
	ip = pair_find(in, name);
	statahead_found(&ahead, task, in, name, ip);
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &(struct stat){ 0 }));
	if (levels > 0) {
		ATF_REQUIRE_EQ(0, gfs_readdir(ip, 0, keep, &r));
		(void)statahead_list(&ahead, task, ip, 1, 0);
		for (unsigned i = 0; i < n; i++)
			walk(p, ip, r.v[i], levels - 1, n);
		ATF_REQUIRE(p != RM || gfs_rmdir(in, name) == 0);
	} else if (p == TAR) {
		statahead_read(&ahead, task, ip);
		pair_expect(ip, SIZE, 1);
	} else if (p == RM) {
		ATF_REQUIRE_EQ(0, gfs_unlink(in, name));
		statahead_removed(&ahead, task, in);
	}
	gfs_iput(ip);
}

static void
stop(void)
{
	statahead_stop(&ahead, vol_env());
	env_sleep(vol_env(), SETTLE_US);
	ATF_REQUIRE_EQ(0, ahead.running);
}

/* Counts the files whose glock the node has in this state. */
static unsigned
held(unsigned node, enum glock_state state)
{
	const struct glock *gl;
	unsigned n = 0;

	for (unsigned i = 0; i < FILES; i++) {
		gl = glock_find(pair.fs[node], GL_INODE, files[i]);
		n += gl != NULL && gl->state == state;
	}
	return n;
}

/* Each block may be read once. */
static void
measure(enum program p, struct ginode *root, unsigned n, uint64_t most_trips,
    unsigned blocks)
{
	uint64_t began = env_now(vol_env()), trips;

	reads = 0;
	env_sim_trace(vol_env(), trace, NULL);
	env_sim_fixed(vol_env(), TRIP_US);
	walk(p, root, "t", no_files ? 5 : 3, n);
	trips = (env_now(vol_env()) - began) / TRIP_US;
	stop();
	env_sim_fixed(vol_env(), 100);
	printf("program %d: %ju trips, %u reads\n", p, (uintmax_t)trips, reads);
	ATF_CHECK(trips <= most_trips);
	ATF_CHECK(reads <= blocks + blocks / 20 + 10);
}

static void
cold_tree_body(void)
{
	make(pair.root[1], "t", 3);
	cold();
	measure(FIND, pair.root[0], WIDTH, DIRS / 4, DIRS);
	cold();
	measure(DU, pair.root[0], WIDTH, DIRS / 2, DIRS + FILES);
	cold();
	measure(TAR, pair.root[0], WIDTH, DIRS, DIRS + 2 * FILES);
	cold();
	measure(RM, pair.root[0], WIDTH, DIRS / 2, DIRS + FILES);
	/* statahead.2: a file needs one request, and a directory two. */
	ATF_CHECK(pair.asked[0][GL_INODE] < FILES + 3 * DIRS);
}
PAIR_CASE(cold_tree)

static void
alone_body(void)
{
	struct ginode *root;
	struct gfs *fs;

	make(pair.root[1], "t", 3);
	pair_down();
	fs = vol_mount(PAIR_IMG);
	root = gfs_root(fs);
	measure(DU, root, WIDTH, DIRS / 2, DIRS + FILES);
	gfs_iput(root);
	vol_unmount(fs);
	pair_up();
}
PAIR_CASE(alone)

static void
peer_body(void)
{
	make(pair.root[1], "t", 3);
	measure(DU, pair.root[0], WIDTH, 2UL * DIRS, DIRS + FILES);
	/* statahead.3: few tries are wasted. */
	ATF_CHECK(pair.asked[0][GL_INODE] < FILES + 4 * DIRS);
}
PAIR_CASE(peer)

/* statahead.1 */
static void
find_beside_du_body(void)
{
	make(pair.root[1], "other", 2);
	make(pair.root[1], "t", 3);
	cold();
	walk(DU, pair.root[0], "other", 2, WIDTH);
	walk(FIND, pair.root[0], "t", 3, WIDTH);
	stop();
	ATF_CHECK_EQ(0, held(0, GLS_SH));
}
PAIR_CASE(find_beside_du)

/* statahead.3: node 0 has all directories, and lists four with files. */
static void
writer_body(void)
{
	make(pair.root[1], "t", 3);
	walk(FIND, pair.root[0], "t", 3, WIDTH);
	walk(DU, pair.root[0], "t", 3, 2);
	env_sleep(vol_env(), SETTLE_US);
	stop();
	ATF_CHECK(held(1, GLS_EX) >= FILES - 4 * WIDTH);
}
PAIR_CASE(writer)

/* Starts the prefetch of all files of "t". */
static struct ginode *
start(void)
{
	struct ginode *dir = pair_find(pair.root[0], "t");

	ATF_REQUIRE_EQ(0, gfs_getattr(dir, &(struct stat){ 0 }));
	(void)statahead_list(&ahead, DU, dir, 1, 0);
	statahead_shown(&ahead, DU, dir, 1, WIDTH);
	env_sleep(vol_env(), 100000);
	return dir;
}

/* fetch.3 */
static void
ends_body(void)
{
	char why[256];
	uint64_t id;

	make(pair.root[1], "t", 1);
	cold();
	ATF_REQUIRE_EQ(0,
	    gfs_freeze(pair.fs[0], 60000000, &id, why, sizeof(why)));
	gfs_iput(start());
	ATF_CHECK_EQ(0, ahead.running + held(0, GLS_SH));
	ATF_REQUIRE_EQ(0, gfs_thaw(pair.fs[0], id, why, sizeof(why)));
	env_sleep(vol_env(), SETTLE_US);

	/* A loader waits for this glock. */
	pair_delay(GL_INODE, files[0]);
	gfs_iput(start());
	ATF_CHECK_EQ(WIDTH - 1, held(0, GLS_SH));
	ATF_CHECK(inode_find(pair.fs[0], files[1]) == NULL); /* fetch.5 */
	stop();

	gfs_iput(start());
	pair_kill(0);
	env_sleep(vol_env(), SETTLE_US);
	ATF_REQUIRE_EQ(0, ahead.running);
	pair_bury(0);
	env_sleep(vol_env(), 5000000);
}
PAIR_CASE(ends)

/* damage.6 */
static void
damaged_body(void)
{
	struct ginode *dir, *ip;

	make(pair.root[1], "t", 1);
	cold();
	sh("dd if=" PAIR_IMG " of=saved bs=4096 skip=%ju count=1",
	    (uintmax_t)files[0]);
	sh("dd if=/dev/zero of=" PAIR_IMG
	   " bs=4096 seek=%ju count=1 conv=notrunc",
	    (uintmax_t)files[0]);
	dir = start();
	stop();
	ATF_CHECK(cache_find(pair.fs[0]->cache, files[0]) != NULL);
	ATF_CHECK_EQ(0, pair.fs[0]->state.troubles.n);
	ip = pair_find(dir, "0");
	ATF_CHECK_EQ(EUCLEAN, gfs_getattr(ip, &(struct stat){ 0 }));
	ATF_CHECK_EQ(1, pair.fs[0]->state.troubles.n);
	gfs_iput(ip);
	gfs_iput(dir);
	vol_damaged = true;
	sh("dd if=saved of=" PAIR_IMG " bs=4096 seek=%ju conv=notrunc",
	    (uintmax_t)files[0]);
}
PAIR_CASE(damaged)

static void
leaves_body(void)
{
	struct ginode *dir;
	char name[256];
	unsigned blocks;

	make(pair.root[1], "t", 1);
	dir = pair_find(pair.root[1], "t");
	for (unsigned i = 0; i < 1000; i++) {
		(void)snprintf(name, sizeof(name), "%0250u", i);
		gfs_iput(pair_file(dir, name, 0, 0));
	}
	blocks = (unsigned)dir->blocks;
	gfs_iput(dir);
	cold();
	measure(FIND, pair.root[0], 0, blocks / 8, blocks);
}
PAIR_CASE(leaves)

/* More directories, and more tasks, than the prefetch remembers. */
static void
limits_body(void)
{
	const unsigned dirs = DIRS + FILES + FILES * WIDTH;

	no_files = true;
	make(pair.root[1], "t", 5);
	cold();
	for (pid_t task = 100; task < 200; task++)
		(void)statahead_list(&ahead, task, pair.root[0], 1, 0);
	env_sleep(vol_env(), SETTLE_US);
	ATF_CHECK_EQ(NITEMS(ahead.tasks), ahead.running);
	env_sleep(vol_env(), 12000000);
	ATF_REQUIRE_EQ(0, ahead.running);
	measure(FIND, pair.root[0], WIDTH, dirs / 10, dirs);
}
PAIR_CASE(limits)

ATF_TP_ADD_TCS(tp)
{
	waitq_init(&ended);
	ATF_TP_ADD_TC(tp, cold_tree);
	ATF_TP_ADD_TC(tp, alone);
	ATF_TP_ADD_TC(tp, peer);
	ATF_TP_ADD_TC(tp, find_beside_du);
	ATF_TP_ADD_TC(tp, writer);
	ATF_TP_ADD_TC(tp, ends);
	ATF_TP_ADD_TC(tp, damaged);
	ATF_TP_ADD_TC(tp, leaves);
	ATF_TP_ADD_TC(tp, limits);
	return atf_no_error();
}
