/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests F5 of libgfs/inode/file.c with two simulated mounts: an overwrite
 * passes to another node without a journal commit, only when that is safe, and
 * is as durable as any other write.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <unistd.h>

#include "libgfs/inode/inode.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/powercut.h"

#define NEVER_US 3600000000UL

enum {
	STUFFED = 3000,
	SECOND_US = 1000000
};

static const size_t sizes[2] = { STUFFED, PAIR_MAX };
static const char *const names[2] = { "stuffed", "blocks" };

static struct plug plug;

/* Disables periodic commits. */
#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		pair.commit_us = NEVER_US;                                     \
		pair_run(name##_body);                                         \
	}

static uint64_t
commits(struct gfs *fs)
{
	struct log_stats st;

	log_stats(fs, &st);
	return st.headers;
}

/* Returns a file of ones on node 0, with nothing in node 0's journal. */
static struct ginode *
old_file(unsigned kind)
{
	gfs_iput(pair_file(pair.root[1], names[kind], sizes[kind], 1));
	return pair_find(pair.root[0], names[kind]);
}

static void
expect_there(unsigned kind, size_t size, uint8_t value)
{
	struct ginode *ip = pair_find(pair.root[1], names[kind]);

	pair_expect(ip, size, value);
	gfs_iput(ip);
}

static int64_t
mtime_of(struct ginode *ip)
{
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	return st.st_mtim.tv_sec * 1000000000L + st.st_mtim.tv_nsec;
}

static int
change_mode(struct ginode *ip)
{
	struct stat st = { .st_mode = 0640 };

	return gfs_setattr(ip, &st, GFS_SET_MODE);
}

static void
turns_body(void)
{
	struct ginode *ip[2];
	uint64_t before;
	int64_t then;

	for (unsigned kind = 0; kind < 2; kind++) {
		ip[0] = old_file(kind);
		ip[1] = pair_find(pair.root[1], names[kind]);
		then = mtime_of(ip[0]);
		before = commits(pair.fs[0]) + commits(pair.fs[1]);
		for (uint8_t i = 2; i < 10; i++) {
			ATF_REQUIRE_EQ(0,
			    pair_write(ip[i % 2], sizes[kind], i));
			pair_expect(ip[1 - i % 2], sizes[kind], i);
			ATF_REQUIRE(mtime_of(ip[1 - i % 2]) > then);
			then = mtime_of(ip[i % 2]);
			ATF_REQUIRE_EQ(then, mtime_of(ip[1 - i % 2]));
		}
		ATF_REQUIRE_EQ(before,
		    commits(pair.fs[0]) + commits(pair.fs[1]));
		gfs_iput(ip[0]);
		gfs_iput(ip[1]);
	}
}
CASE(turns)

/* The conditions of unlogged(), one by one. */
static void
expect_logged(struct ginode *ip, size_t size)
{
	ATF_REQUIRE_EQ(0, pair_write(ip, size, 2));
	ATF_REQUIRE_MSG(!ip->gl->unlogged, "the write was not logged");
	gfs_iput(ip);
}

static void
longer_body(void)
{
	struct ginode *ip;

	expect_logged(old_file(0), STUFFED + 1);
	expect_there(0, STUFFED + 1, 2);
	gfs_iput(pair_file(pair.root[1], names[1], PAIR_MAX - 1, 1));
	ip = pair_find(pair.root[0], names[1]);
	expect_logged(ip, PAIR_MAX);
	expect_there(1, PAIR_MAX, 2);
}
CASE(longer)

static void
hole_body(void)
{
	struct ginode *ip = pair_file(pair.root[1], names[1], 0, 0);
	struct stat st = { .st_size = PAIR_MAX };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
	gfs_iput(ip);
	expect_logged(pair_find(pair.root[0], names[1]), PAIR_MAX);
	expect_there(1, PAIR_MAX, 2);
}
CASE(hole)

static void
not_committed_body(void)
{
	struct ginode *ip = old_file(0);

	ATF_REQUIRE_EQ(0, change_mode(ip));
	expect_logged(ip, STUFFED);
}
CASE(not_committed)

/* A replay must not overwrite the newer bytes. */
static void
in_the_journal_body(void)
{
	struct ginode *ip = old_file(0);

	ATF_REQUIRE_EQ(0, change_mode(ip));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	ATF_REQUIRE_EQ(0, pair_write(ip, STUFFED, 2));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	expect_there(0, STUFFED, 2);
}
CASE(in_the_journal)

static void
revoke_not_committed_body(void)
{
	struct ginode *ip = old_file(0);
	struct gholder gh;

	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_EX, 0, &gh));
	ATF_REQUIRE_EQ(0, trans_begin(ip->fs, 0, 1));
	trans_add_revoke(ip->gl, ip->addr);
	trans_end(ip->fs);
	glock_release(&gh);
	expect_logged(ip, STUFFED);
}
CASE(revoke_not_committed)

static void
journaled_data_body(void)
{
	struct ginode *ip = pair_file(pair.root[1], names[0], 0, 0);

	ATF_REQUIRE_EQ(0, gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	ATF_REQUIRE_EQ(0, pair_write(ip, STUFFED, 1));
	gfs_iput(ip);
	expect_logged(pair_find(pair.root[0], names[0]), STUFFED);
}
CASE(journaled_data)

static void
one_node_body(void)
{
	struct ginode *ip;
	struct gfs *fs;

	gfs_iput(old_file(0));
	pair_down();
	fs = vol_mount(PAIR_IMG);
	ip = pair_find(fs->root, names[0]);
	expect_logged(ip, STUFFED);
	vol_unmount(fs);
	pair_up();
}
CASE(one_node)

static void
watch(unsigned writes)
{
	plug.fd = open(PAIR_IMG, O_RDWR);
	ATF_REQUIRE(plug.fd != -1);
	plug.countdown = writes;
	plug.dead = false;
	plug_in(&plug, pair.fs[0]->dev);
	plug_in(&plug, pair.fs[1]->dev);
}

/*
 * After step() no part of an overwrite is only in the node's or the disk's
 * cache.
 */
static void
expect_durable(int (*step)(struct ginode *))
{
	struct ginode *ip[2] = { old_file(0), old_file(1) };

	watch(UINT_MAX);
	for (unsigned kind = 0; kind < 2; kind++) {
		ATF_REQUIRE_EQ(0, pair_write(ip[kind], sizes[kind], 2));
		ATF_REQUIRE_EQ(0, step(ip[kind]));
		ATF_REQUIRE_MSG(ip[kind]->gl->ndirty == 0, "it is not written");
		ATF_REQUIRE_MSG(plug.n == 0, "it is not flushed");
	}
	pair_kill(0);
	gfs_iput(ip[0]);
	gfs_iput(ip[1]);
	pair_bury(0);
	for (unsigned kind = 0; kind < 2; kind++)
		expect_there(kind, sizes[kind], 2);
}

static int
by_nothing(struct ginode *ip)
{
	return 0;
}

static int
by_fsync(struct ginode *ip)
{
	return gfs_fsync(ip, false);
}

static int
by_sync(struct ginode *ip)
{
	return gfs_sync(ip->fs);
}

static int
by_time(struct ginode *ip)
{
	env_sleep(vol_env(), 2UL * SECOND_US);
	return 0;
}

static int
by_other_node(struct ginode *ip)
{
	expect_there(ip->height, sizes[ip->height], 2);
	return 0;
}

/* The dinode is dirty as data when it is journaled. */
static int
by_commit(struct ginode *ip)
{
	int error = change_mode(ip);

	return error != 0 ? error : log_flush(ip->fs, LHF_NORMAL);
}

#define DURABLE(name, step, period, option)                                    \
	static void name##_body(void)                                          \
	{                                                                      \
		expect_durable(step);                                          \
	}                                                                      \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		pair.commit_us = (period);                                     \
		pair.sync = (option);                                          \
		pair_run(name##_body);                                         \
	}

DURABLE(after_fsync, by_fsync, NEVER_US, false)
DURABLE(after_sync, by_sync, NEVER_US, false)
DURABLE(after_hand_over, by_other_node, NEVER_US, false)
DURABLE(after_commit, by_commit, NEVER_US, false)
DURABLE(after_a_period, by_time, SECOND_US, false)
DURABLE(with_option_sync, by_nothing, NEVER_US, true)

/*
 * The first pointer of a file leads to its own dinode, which must not be
 * written.
 */
static void
pointer_to_the_dinode(void *arg)
{
	uint8_t ptr[8], before[4096], after[4096];
	struct ginode *ip;
	size_t put;
	off_t at;
	int fd = open(PAIR_IMG, O_RDWR);

	pair_up();
	ip = old_file(1);
	at = (off_t)(gfs_ino(ip) * 4096);
	gfs_iput(ip);
	pair_down();
	od_put64(ptr, (uint64_t)at / 4096);
	ATF_REQUIRE_EQ(8, pwrite(fd, ptr, 8, at + OD_DINODE_SIZE));
	ATF_REQUIRE_EQ(4096, pread(fd, before, 4096, at));
	pair_up();
	ip = pair_find(pair.root[0], names[1]);
	ATF_REQUIRE_EQ(EUCLEAN, gfs_write(ip, "damage", 6, 1000, false, &put));
	pair_kill(0);
	gfs_iput(ip);
	pair_bury(0);
	pair_down();
	ATF_REQUIRE_EQ(4096, pread(fd, after, 4096, at));
	ATF_REQUIRE(memcmp(before, after, 4096) == 0);
	(void)close(fd);
}

ATF_TC_WITHOUT_HEAD(damaged);
ATF_TC_BODY(damaged, tc)
{
	vol_make(PAIR_IMG, 64, 4096, 2);
	vol_damaged = true;
	vol_run(pointer_to_the_dinode, NULL);
}

/*
 * Power cuts.  Each write fills a file with the next value, so every byte must
 * lie between the last durable value and the last attempted one.
 */
static struct {
	unsigned writes; /* until the cut */
	uint8_t tried[2], promised[2];
	bool over, watching;
} cut;

/*
 * A digit selects the node; w, r, f, s and m are write, read, fsync, sync and
 * chmod.
 */
static const char script[] = "0w1w0wf1wsw0r1wmwfwf0wwsmsw1r0w1mw0wf1mw0rmwf1r";

static int
play(char what, struct ginode *ip, unsigned kind, unsigned *writer)
{
	unsigned node = ip->fs == pair.fs[1];
	uint8_t sure = cut.tried[kind], byte;
	size_t got;
	int error;

	switch (what) {
	case 'w':
		error = pair_write(ip, sizes[kind], ++cut.tried[kind]);
		break;
	case 'r':
		error = gfs_read(ip, &byte, 1, 0, &got);
		ATF_REQUIRE(error != 0 || byte == sure);
		break;
	case 'f':
		error = gfs_fsync(ip, false);
		break;
	case 's':
		error = gfs_sync(ip->fs);
		break;
	default:
		error = change_mode(ip);
	}
	/* Data that has passed to another node is durable too. */
	if (error == 0 && (what == 'f' || what == 's' || *writer != node))
		cut.promised[kind] = sure;
	if (what == 'w')
		*writer = node;
	return error;
}

/* Aborts both mounts at the cut, or one would wait for the other's lock. */
static void
kill_both(void *arg)
{
	while (!plug.dead && !cut.over)
		env_sleep(vol_env(), 100);
	plug.dead = true;
	for (unsigned i = 0; i < 2; i++)
		gfs_abort(pair.fs[i], "the power is off");
	cut.watching = false;
}

static void
until_cut(void *arg)
{
	struct ginode *ip[2][2];
	unsigned node = 0, writer[2] = { 0, 0 };
	int error = 0;

	env_sim_latency(vol_env(), 200, cut.writes);
	pair_up();
	for (unsigned i = 0; i < 4; i++)
		ip[i / 2][i % 2] = pair_find(pair.root[i / 2], names[i % 2]);
	for (unsigned kind = 0; kind < 2; kind++) {
		ATF_REQUIRE_EQ(0, pair_write(ip[0][kind], sizes[kind], 1));
		ATF_REQUIRE_EQ(0, gfs_fsync(ip[0][kind], false));
		cut.tried[kind] = cut.promised[kind] = 1;
	}
	watch(cut.writes);
	cut.watching = true;
	ATF_REQUIRE(env_spawn(vol_env(), kill_both, NULL, "cut") != NULL);
	for (const char *p = script; *p != '\0' && error == 0; p++) {
		if (*p == '0' || *p == '1')
			node = *p == '1';
		else
			for (unsigned k = 0; k < 2 && error == 0; k++)
				error = play(*p, ip[node][k], k, &writer[k]);
	}
	ATF_REQUIRE(error == 0 || plug.dead);
	cut.over = error == 0;
	while (cut.watching)
		env_sleep(vol_env(), 100);
	for (unsigned i = 0; i < 4; i++)
		gfs_iput(ip[i / 2][i % 2]);
	pair_bury(0);
	pair_bury(1);
	pair_down();
}

static void
after_cut(void *arg)
{
	uint8_t buf[PAIR_MAX];
	struct ginode *ip;
	size_t got;

	pair_up();
	for (unsigned kind = 0; kind < 2; kind++) {
		ip = pair_find(pair.root[0], names[kind]);
		ATF_REQUIRE_EQ(0, gfs_read(ip, buf, sizeof(buf), 0, &got));
		ATF_REQUIRE_EQ(sizes[kind], got);
		for (size_t i = 0; i < got; i++)
			ATF_REQUIRE_MSG(buf[i] >= cut.promised[kind] &&
				buf[i] <= cut.tried[kind],
			    "cut at %u: byte %zu of %s is %u, not %u to %u",
			    cut.writes, i, names[kind], buf[i],
			    cut.promised[kind], cut.tried[kind]);
		gfs_iput(ip);
	}
	pair_down();
}

static void
make_both(void)
{
	gfs_iput(old_file(0));
	gfs_iput(old_file(1));
}

ATF_TC_WITHOUT_HEAD(power_cuts);
ATF_TC_BODY(power_cuts, tc)
{
	struct rnd rnd = { vol_seed(1) };

	pair.commit_us = NEVER_US;
	pair_run(make_both);
	plug.torn = true;
	for (; !cut.over; cut.writes++) {
		vol_run(until_cut, NULL);
		plug_lose_some(&plug, &rnd);
		(void)close(plug.fd);
		vol_run(after_cut, NULL);
	}
	ATF_REQUIRE(cut.writes > 40);
	vol_fsck(PAIR_IMG);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, turns);
	ATF_TP_ADD_TC(tp, longer);
	ATF_TP_ADD_TC(tp, hole);
	ATF_TP_ADD_TC(tp, not_committed);
	ATF_TP_ADD_TC(tp, in_the_journal);
	ATF_TP_ADD_TC(tp, revoke_not_committed);
	ATF_TP_ADD_TC(tp, journaled_data);
	ATF_TP_ADD_TC(tp, one_node);
	ATF_TP_ADD_TC(tp, after_fsync);
	ATF_TP_ADD_TC(tp, after_sync);
	ATF_TP_ADD_TC(tp, after_hand_over);
	ATF_TP_ADD_TC(tp, after_commit);
	ATF_TP_ADD_TC(tp, after_a_period);
	ATF_TP_ADD_TC(tp, with_option_sync);
	ATF_TP_ADD_TC(tp, damaged);
	ATF_TP_ADD_TC(tp, power_cuts);
	return atf_no_error();
}
