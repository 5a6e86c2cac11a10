/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves iopen.5 of libgfs/inode/iopen.c.  Node 1 still knows directories that
 * node 0 has removed, and a third node's journal is created in their blocks.
 * No call of node 1 waits for the locks that the third node holds.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/inode.h"
#include "libgfs/journal/jindex.h"
#include "regress/rig/gfs/pair.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))
#define SECOND	 UINT64_C(1000000)

enum {
	DIRS = 300, /* more blocks than the change files have */
	FILES = 3   /* the journal, and its two change files */
};

struct joiner {
	struct simlm_opts opts;
	struct gfs *fs;
};

static struct ginode *dirs[DIRS]; /* of node 1 */
static struct joiner third, fourth;
static struct waitq finished;

/* Timers would keep a blocked test running for ever. */
static void
watch_deadline(void *arg)
{
	ATF_REQUIRE_MSG(env_wait(vol_env(), &finished,
			    env_now(vol_env()) + 200 * SECOND) == 0,
	    "a call does not return");
}

static void
start_deadline(void)
{
	waitq_init(&finished);
	ATF_REQUIRE(
	    env_spawn(vol_env(), watch_deadline, NULL, "deadline") != NULL);
}

static const char *
name_dir(unsigned i)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "%u", i);
	return name;
}

static void
set_goal(struct ginode *dir, uint64_t goal)
{
	struct gholder gh;

	OK(inode_lock(dir, GLS_EX, 0, &gh));
	dir->goal = goal;
	glock_release(&gh);
}

static void
remove_known_dirs(void)
{
	struct ginode *ip;
	struct stat st;

	start_deadline();
	for (unsigned i = 0; i < DIRS; i++) {
		OK(gfs_create(pair.root[0], name_dir(i), S_IFDIR | 0700, 0, 0,
		    NULL, NULL, true, &ip));
		gfs_iput(ip);
	}
	for (unsigned i = 0; i < DIRS; i++) {
		dirs[i] = pair_find(pair.root[1], name_dir(i));
		OK(gfs_getattr(dirs[i], &st));
	}
	for (unsigned i = 0; i < DIRS; i++)
		OK(gfs_rmdir(pair.root[0], name_dir(i)));
	env_sleep(vol_env(), SECOND / 10);
	OK(gfs_sync(pair.fs[0]));
	set_goal(pair.fs[0]->per_node, dirs[0]->addr);
	set_goal(pair.fs[0]->master, dirs[0]->addr);
}

static void
mount_joiner(void *arg)
{
	struct joiner *j = arg;
	struct gfs_mount gm = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &j->opts };
	struct gfs *fs;
	char why[256];

	j->opts = (struct simlm_opts){ pair.lm, j == &third ? 3 : 4 };
	ATF_REQUIRE_EQ_MSG(0, gfs_mount(vol_env(), &gm, &fs, why, sizeof(why)),
	    "mount: %s", why);
	j->fs = fs;
}

static struct ginode *
find_former_dir(uint64_t addr)
{
	unsigned i = 0;

	while (i < DIRS && dirs[i]->addr != addr)
		i++;
	ATF_REQUIRE_MSG(i < DIRS && !dirs[i]->gone,
	    "node 1 knows no inode in block %llu", (unsigned long long)addr);
	return dirs[i];
}

/* Returns the inodes of node 1 whose blocks are the third node's files now. */
static void
reuse_blocks(struct ginode **stale)
{
	remove_known_dirs();
	mount_joiner(&third);
	stale[0] = find_former_dir(jindex_inode(third.fs->journals[2]));
	stale[1] = find_former_dir(third.fs->statfs_local->addr);
	stale[2] = find_former_dir(third.fs->quota_change->addr);
}

/* Node 1 unmounts while the third node keeps its locks. */
static void
finish_case(void)
{
	for (unsigned i = 0; i < DIRS; i++)
		if (dirs[i] != NULL)
			gfs_iput(dirs[i]);
	gfs_iput(pair.root[1]);
	vol_unmount(pair.fs[1]);
	pair.fs[1] = NULL;
	if (third.fs != NULL)
		vol_unmount(third.fs);
	env_wake_all(vol_env(), &finished);
}

/* The last reference of an inode that another node has wanted to free. */
static void
released_body(void)
{
	struct ginode *stale[FILES];

	reuse_blocks(stale);
	for (unsigned i = 0; i < FILES; i++)
		ATF_REQUIRE(stale[i]->wanted);
	finish_case();
}
PAIR_CASE(released)

/* A request in the queue of the journal's lock would also stop a new mount. */
static void
calls_body(void)
{
	struct stat st = { .st_mode = 0750 };
	struct ginode *stale[FILES];

	reuse_blocks(stale);
	ATF_REQUIRE_EQ(ESTALE, gfs_setattr(stale[0], &st, GFS_SET_MODE));
	ATF_REQUIRE_EQ(ESTALE, gfs_getattr(stale[1], &st));
	ATF_REQUIRE_EQ(ESTALE, gfs_rename(stale[2], "a", pair.root[1], "b", 0));
	mount_joiner(&fourth);
	vol_unmount(fourth.fs);
	finish_case();
}
PAIR_CASE(calls)

/* A handle of NFS may be older than the mount, and name any journal's file. */
static void
handles_body(void)
{
	struct ginode *stale[FILES], *ip;

	reuse_blocks(stale);
	mount_joiner(&fourth);
	for (unsigned i = 0; i < FILES; i++) {
		ATF_REQUIRE_EQ(ESTALE,
		    gfs_iget(pair.fs[1], stale[i]->addr, stale[i]->formal,
			&ip));
		ATF_REQUIRE_EQ(ESTALE,
		    gfs_iget(fourth.fs, stale[i]->addr, stale[i]->formal, &ip));
	}
	ATF_REQUIRE_EQ(ESTALE,
	    gfs_iget(pair.fs[0], pair.fs[1]->statfs_local->addr, 0, &ip));
	vol_unmount(fourth.fs);
	finish_case();
}
PAIR_CASE(handles)

/* A mount looks the change files of others up, to try their locks. */
static void
handle_and_statfs_body(void)
{
	struct ginode *file = pair_find(pair.fs[1]->per_node, "statfs_change0");
	struct ginode *ip;

	start_deadline();
	ATF_REQUIRE_EQ(ESTALE, gfs_iget(pair.fs[1], file->addr, 1, &ip));
	gfs_iput(file);
	finish_case();
}
PAIR_CASE(handle_and_statfs)

/* A recovery loads the journal while a handle's inode is in the table. */
static void
handle_and_recovery_body(void)
{
	struct ginode *stale[FILES], *guess;
	char why[256];

	reuse_blocks(stale);
	inode_forget(stale[0]);
	OK(inode_guess(pair.fs[1], stale[0]->addr, &guess));
	ATF_REQUIRE_EQ_MSG(0, jindex_load(pair.fs[1], why, sizeof(why)), "%s",
	    why);
	ATF_REQUIRE(guess->gone);
	gfs_iput(guess);
	finish_case();
}
PAIR_CASE(handle_and_recovery)

/* An open takes only iopen, so the next call would ask for the glock. */
static void
unfinished_journal_body(void)
{
	struct gfs *creator = pair.fs[0];
	struct gholder index;
	struct ginode *ip;
	uint64_t addr;

	remove_known_dirs();
	ATF_REQUIRE(
	    env_spawn(vol_env(), mount_joiner, &third, "mount") != NULL);
	while (gfs_lookup(creator->master, JOURNAL_UNNAMED, &ip) == ENOENT)
		env_sleep(vol_env(), 1000);
	addr = ip->addr;
	gfs_iput(ip);
	/* This holder keeps the creator from naming the journal. */
	OK(inode_lock(creator->jindex, GLS_SH, GLF_NOCACHE, &index));
	ATF_REQUIRE_EQ(ESTALE, gfs_opened(find_former_dir(addr)));
	ATF_REQUIRE_EQ(2, creator->njournals);
	glock_release(&index);
	while (third.fs == NULL)
		env_sleep(vol_env(), 1000);
	finish_case();
}
PAIR_CASE(unfinished_journal)

static void
free_blocks_body(void)
{
	remove_known_dirs();
	env_sleep(vol_env(), 10 * SECOND);
	for (unsigned i = 0; i < DIRS; i++)
		ATF_REQUIRE_MSG(dirs[i]->gone, "%u is not forgotten", i);
	finish_case();
}
PAIR_CASE(free_blocks)

/* Returns the requests of node 1 for inode glocks that a new handle costs. */
static unsigned
count_requests(const char *name)
{
	struct ginode *file = pair_file(pair.root[0], name, 1, 1), *ip;
	unsigned before = pair.asked[1][GL_INODE];

	OK(gfs_iget(pair.fs[1], file->addr, file->formal, &ip));
	gfs_iput(ip);
	gfs_iput(file);
	return pair.asked[1][GL_INODE] - before;
}

/* Only the first call after a new journal asks for other locks than its own. */
static void
no_trip_body(void)
{
	struct statvfs st;

	OK(gfs_statfs(pair.fs[1], &st));
	ATF_REQUIRE_EQ(1, count_requests("a"));
	mount_joiner(&third);
	gfs_regain_locks(pair.fs[1]);
	env_sleep(vol_env(), SECOND);
	ATF_REQUIRE_EQ(GLS_SH, pair.fs[1]->per_node->gl->state);
	(void)count_requests("b");
	ATF_REQUIRE_EQ(1, count_requests("c"));
	vol_unmount(third.fs);
}
PAIR_CASE(no_trip)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, released);
	ATF_TP_ADD_TC(tp, calls);
	ATF_TP_ADD_TC(tp, handles);
	ATF_TP_ADD_TC(tp, handle_and_statfs);
	ATF_TP_ADD_TC(tp, handle_and_recovery);
	ATF_TP_ADD_TC(tp, unfinished_journal);
	ATF_TP_ADD_TC(tp, free_blocks);
	ATF_TP_ADD_TC(tp, no_trip);
	return atf_no_error();
}
