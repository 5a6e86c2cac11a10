/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests iopen.1 to iopen.4 with two simulated mounts: a file normally needs no
 * iopen lock, yet no freed block is read as a dinode, and no open file is
 * freed.  Node 0 uses the file, and node 1 removes it.
 */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/unlinked.h"
#include "regress/rig/gfs/pair.h"

enum {
	SIZE = 5000,
	MOMENT_US = 100000,
	LONG_US =
	    /*
	     * Long enough for all attempts to free, and for value blocks to be
	     * lost.
	     */
	    10000000
};

/* A call that runs concurrently with the test. */
static struct {
	int (*fn)(struct ginode *);
	struct ginode *ip;
	int error;
	bool done;
} call;

static void
call_main(void *arg)
{
	call.error = call.fn(call.ip);
	call.done = true;
}

static void
begin(int (*fn)(struct ginode *), struct ginode *ip)
{
	call.fn = fn;
	call.ip = ip;
	call.done = false;
	ATF_REQUIRE(env_spawn(vol_env(), call_main, NULL, "call") != NULL);
	env_sleep(vol_env(), MOMENT_US);
	ATF_REQUIRE_MSG(!call.done, "it has not waited");
}

static int
end(void)
{
	for (unsigned i = 0; i < LONG_US / 1000 && !call.done; i++)
		env_sleep(vol_env(), 1000);
	ATF_REQUIRE_MSG(call.done, "it waits without end");
	return call.error;
}

static int
stat_inode(struct ginode *ip)
{
	struct stat st;

	return gfs_getattr(ip, &st);
}

static int
unlink_f(struct ginode *dir)
{
	return gfs_unlink(dir, "f");
}

/* Takes the lock of a directory, and changes nothing. */
static int
take(struct ginode *dir)
{
	return gfs_unlink(dir, "none") == ENOENT ? 0 : EIO;
}

static struct ginode *
make_dir(struct ginode *dir, const char *name)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, S_IFDIR | 0700, 0, 0, NULL, NULL, true, &ip));
	return ip;
}

/* As if node 0 had looked up many files since, so iopen.4 does not apply. */
static void
long_ago(void)
{
	memset(pair.fs[0]->iopen.recent_lookups, 0,
	    sizeof(pair.fs[0]->iopen.recent_lookups));
}

/* Node 1 creates "f"; node 0 looks it up, but does not read it. */
static struct ginode *
just_found(void)
{
	gfs_iput(pair_file(pair.root[1], "f", SIZE, 1));
	return pair_find(pair.root[0], "f");
}

static struct ginode *
found(void)
{
	struct ginode *ip = just_found();

	long_ago();
	return ip;
}

static unsigned
block_state(uint64_t ino)
{
	unsigned state;

	ATF_REQUIRE_EQ(0, rgrp_read_state(pair.fs[1], ino, &state));
	return state;
}

/* Waits until the inode is freed, then overwrites its block with garbage. */
static void
spoil(uint64_t ino)
{
	static const char rubbish[4096] = "rubbish";
	int fd = open(PAIR_IMG, O_WRONLY);

	ATF_REQUIRE(fd != -1);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_EQ(GFS2_BLKST_FREE, block_state(ino));
	ATF_REQUIRE_EQ((ssize_t)sizeof(rubbish),
	    pwrite(fd, rubbish, sizeof(rubbish), (off_t)(ino * 4096)));
	(void)close(fd);
}

static void
expect_stale(struct ginode *ip)
{
	ATF_REQUIRE_EQ(ESTALE, stat_inode(ip));
	gfs_iput(ip);
}

/* An open, unlinked file exists until it is closed, and no longer. */
static void
expect_kept(struct ginode *ip)
{
	uint64_t ino = gfs_ino(ip);

	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_EQ(GFS2_BLKST_UNLINKED, block_state(ino));
	pair_expect(ip, SIZE, 1);
	gfs_closed(ip);
	gfs_iput(ip);
	spoil(ino);
}

static void
use(struct ginode *ip)
{
	ATF_REQUIRE_EQ(0, gfs_access(ip, 4));
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	pair_expect(ip, SIZE, 1);
	gfs_closed(ip);
	gfs_iput(ip);
}

static void
files_take_none_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", SIZE, 1);

	/* The closed file loses its glock; the directory keeps its own. */
	use(gfs_ihold(ip));
	use(pair_find(pair.root[1], "f"));
	use(ip);
	ip = pair_file(pair.root[0], "g", SIZE, 1);
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[0]));
	glock_expire(ip->gl);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE(!ip->valid);
	use(ip);
	ATF_REQUIRE_EQ(0, gfs_rename(pair.root[1], "g", pair.root[1], "h", 0));
	ATF_REQUIRE_EQ(0,
	    gfs_create(pair.root[0], "h", S_IFREG, 0, 0, NULL, NULL, false,
		&ip));
	use(ip);
	ATF_REQUIRE_EQ(0, pair.asked[0][GL_IOPEN] + pair.asked[1][GL_IOPEN]);
}
PAIR_CASE(files_take_none)

/* iopen.3 */
static void
directories_take_one_body(void)
{
	gfs_iput(make_dir(pair.root[0], "d"));
	ATF_REQUIRE_EQ(1, pair.asked[0][GL_IOPEN]);
	gfs_iput(pair_find(pair.root[1], "d"));
	ATF_REQUIRE_EQ(1, pair.asked[1][GL_IOPEN]);
	for (unsigned i = 0; i < 2; i++)
		ATF_REQUIRE(pair.fs[i]->statfs_master->iopen != NULL &&
		    pair.fs[i]->rindex->iopen != NULL &&
		    pair.fs[i]->quota_change->iopen != NULL);
}
PAIR_CASE(directories_take_one)

/* The following cases test iopen.1. */
static void
directory_lock_released_body(void)
{
	struct ginode *ip = found();

	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(gfs_ino(ip));
	expect_stale(ip);
}
PAIR_CASE(directory_lock_released)

static void
directory_lock_regained_body(void)
{
	struct ginode *ip;

	gfs_iput(pair_file(pair.root[1], "other", 0, 0));
	ip = found();
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(gfs_ino(ip));
	gfs_iput(pair_find(pair.root[0], "other"));
	expect_stale(ip);
}
PAIR_CASE(directory_lock_regained)

static void
directory_evicted_body(void)
{
	struct ginode *there = make_dir(pair.root[1], "d"), *here, *ip;

	gfs_iput(pair_file(there, "f", SIZE, 1));
	here = pair_find(pair.root[0], "d");
	ip = pair_find(here, "f");
	gfs_iput(here);
	ATF_REQUIRE_EQ(0, unlink_f(there));
	spoil(gfs_ino(ip));
	expect_stale(ip);
	gfs_iput(there);
}
PAIR_CASE(directory_evicted)

enum loss {
	UNLINKED,
	REPLACED,
	MOVED,
	EXCHANGED
};

/*
 * Node 0 keeps the glock of d; the last link is in the root, which node 1
 * locks.
 */
static void
lose_name(struct ginode *d, enum loss how)
{
	struct ginode *root = pair.root[0], *ip = pair_file(d, "f", SIZE, 1);

	if (how == UNLINKED || how == REPLACED)
		ATF_REQUIRE_EQ(0, gfs_link(ip, root, "f"));
	if (how == REPLACED || how == EXCHANGED)
		gfs_iput(pair_file(root, how == REPLACED ? "g" : "f", 0, 0));
	switch (how) {
	case UNLINKED:
		ATF_REQUIRE_EQ(0, unlink_f(d));
		break;
	case REPLACED:
		ATF_REQUIRE_EQ(0, gfs_rename(root, "g", d, "f", 0));
		break;
	case MOVED:
		ATF_REQUIRE_EQ(0, gfs_rename(d, "f", root, "f", 0));
		break;
	case EXCHANGED:
		ATF_REQUIRE_EQ(0,
		    gfs_rename(root, "f", d, "f", GFS_RENAME_EXCHANGE));
		break;
	}
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(gfs_ino(ip));
	expect_stale(ip);
	(void)unlink_f(d);
}

static void
name_is_lost_here_body(void)
{
	struct ginode *d = make_dir(pair.root[0], "d");

	lose_name(d, UNLINKED);
	lose_name(d, REPLACED);
	lose_name(d, MOVED);
	lose_name(d, EXCHANGED);
	gfs_iput(d);
}
PAIR_CASE(name_is_lost_here)

static void
freed_while_requested_body(void)
{
	struct ginode *ip = found();

	pair_delay(GL_INODE, gfs_ino(ip));
	begin(stat_inode, ip);
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(gfs_ino(ip));
	pair_deliver();
	ATF_REQUIRE_EQ(ESTALE, end());
	gfs_iput(ip);
}
PAIR_CASE(freed_while_requested)

static void
alive_while_requested_body(void)
{
	struct ginode *ip = found();

	pair_delay(GL_INODE, gfs_ino(ip));
	begin(stat_inode, ip);
	ATF_REQUIRE_EQ(0, take(pair.root[1]));
	pair_deliver();
	ATF_REQUIRE_EQ(0, end());
	gfs_iput(ip);
}
PAIR_CASE(alive_while_requested)

/*
 * The block holds a newer inode, which the stale one must not keep from being
 * freed.
 */
static void
block_has_another_body(void)
{
	struct ginode *ip = found(), *later;
	uint64_t ino = gfs_ino(ip);

	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(ino);
	later = pair_file(pair.root[1], "f", SIZE, 1);
	ATF_REQUIRE_EQ(ino, gfs_ino(later));
	gfs_iput(later);
	ATF_REQUIRE_EQ(ESTALE, stat_inode(ip));
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(ino);
	gfs_iput(ip);
}
PAIR_CASE(block_has_another)

/* The same, discovered while the iopen request is in transit. */
static void
block_has_another_meanwhile_body(void)
{
	struct ginode *ip = found();
	uint64_t ino = gfs_ino(ip);

	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(ino);
	pair_delay(GL_IOPEN, ino);
	begin(stat_inode, ip);
	gfs_iput(found());
	pair_deliver();
	ATF_REQUIRE_EQ(ESTALE, end());
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	spoil(ino);
	gfs_iput(ip);
}
PAIR_CASE(block_has_another_meanwhile)

/*
 * The following cases test iopen.2.  Node 1 unlinks a file that is open on node
 * 0, and waits while node 0's iopen request is in transit.
 */
static struct ginode *
open_and_wanted(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", SIZE, 1);

	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	pair_delay(GL_IOPEN, gfs_ino(ip));
	begin(unlink_f, pair.root[1]);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_MSG(!call.done, "the lock has gone without iopen");
	return ip;
}

static void
lock_waits_for_iopen_body(void)
{
	struct ginode *ip = open_and_wanted();

	pair_deliver();
	ATF_REQUIRE_EQ(0, end());
	expect_kept(ip);
}
PAIR_CASE(lock_waits_for_iopen)

static void
closed_while_it_waits_body(void)
{
	struct ginode *ip = open_and_wanted();
	uint64_t ino = gfs_ino(ip);

	gfs_closed(ip);
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0, end());
	pair_deliver();
	spoil(ino);
}
PAIR_CASE(closed_while_it_waits)

/* W4 of glock_work.c */
static void
withdrawn_while_it_waits_body(void)
{
	struct ginode *ip = open_and_wanted();
	unsigned given = pair.given[0];

	gfs_abort(pair.fs[0], "stopped by the test");
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_EQ(given, pair.given[0]);
	ATF_REQUIRE(!ip->valid);
	pair_kill(0);
	gfs_closed(ip);
	gfs_iput(ip);
	pair_bury(0);
	ATF_REQUIRE_EQ(0, end());
	env_sleep(vol_env(), LONG_US);
}
PAIR_CASE(withdrawn_while_it_waits)

static void
opened_without_the_lock_body(void)
{
	struct ginode *ip = found();

	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	/* iopen.1: the name proves the block valid, so no bitmap is read. */
	ATF_REQUIRE_EQ(0, pair.asked[0][GL_RGRP]);
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	expect_kept(ip);
}
PAIR_CASE(opened_without_the_lock)

/* The last moment at which the inode is valid. */
static void
open_it(void *arg, struct ginode *ip)
{
	if (ip != arg)
		return;
	gfs_on_loss(ip->fs, NULL, NULL);
	ATF_REQUIRE(ip->valid);
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
}

static void
opened_during_demotion_body(void)
{
	static const struct gfs_loss loss = { .lost = open_it };
	struct ginode *ip = pair_file(pair.root[0], "f", SIZE, 1);

	gfs_on_loss(pair.fs[0], &loss, ip);
	ATF_REQUIRE_EQ(0, unlink_f(pair.root[1]));
	expect_kept(ip);
}
PAIR_CASE(opened_during_demotion)

static void
nameless_is_kept_body(void)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0, gfs_tmpfile(pair.root[0], S_IFREG, NULL, &ip));
	ATF_REQUIRE_EQ(0, pair_write(ip, SIZE, 1));
	unlinked_scan(pair.fs[1]);
	expect_kept(ip);
}
PAIR_CASE(nameless_is_kept)

static int
move_up(struct ginode *dir)
{
	return gfs_rename(dir, "f", pair.root[0], "f", 0);
}

/* The second try does not rely on the directory. */
static void
rename_loses_directory_body(void)
{
	struct ginode *there = make_dir(pair.root[1], "d"), *here;

	gfs_iput(pair_file(there, "f", SIZE, 1));
	here = pair_find(pair.root[0], "d");
	pair.asked[0][GL_IOPEN] = 0;
	pair_delay(GL_INODE, gfs_ino(pair.root[0]));
	begin(move_up, here);
	long_ago();
	ATF_REQUIRE_EQ(0, take(there));
	pair_deliver();
	ATF_REQUIRE_EQ(0, end());
	ATF_REQUIRE_EQ(1, pair.asked[0][GL_IOPEN]);
	use(pair_find(pair.root[1], "f"));
	gfs_iput(here);
	gfs_iput(there);
}
PAIR_CASE(rename_loses_directory)

static void
rename_into_freed_directory_body(void)
{
	struct ginode *d = make_dir(pair.root[0], "d");

	gfs_iput(pair_file(pair.root[0], "f", SIZE, 1));
	ATF_REQUIRE_EQ(0, gfs_rmdir(pair.root[1], "d"));
	spoil(gfs_ino(d));
	ATF_REQUIRE_EQ(ESTALE, gfs_rename(pair.root[0], "f", d, "f", 0));
	ATF_REQUIRE_EQ(ESTALE,
	    gfs_rename(pair.root[0], "f", d, "f", GFS_RENAME_WHITEOUT));
	gfs_iput(d);
}
PAIR_CASE(rename_into_freed_directory)

static int
replace_often(struct ginode *dir)
{
	const char *name = dir == pair.root[0] ? "0" : "1";
	int error = 0;

	for (unsigned i = 0; i < 300 && error == 0; i++) {
		gfs_iput(pair_file(dir, name, SIZE, 1));
		env_sleep(vol_env(), i % 7 * 1000UL);
		error = gfs_rename(dir, name, dir, "f", 0);
	}
	return error;
}

static void
renames_contend_body(void)
{
	begin(replace_often, pair.root[1]);
	ATF_REQUIRE_EQ(0, replace_often(pair.root[0]));
	ATF_REQUIRE_EQ(0, end());
	use(pair_find(pair.root[0], "f"));
}
PAIR_CASE(renames_contend)

/*
 * The following cases test iopen.4: the kernel looks a name up, and opens the
 * file a moment later.
 */
static void
opened_while_replaced_body(void)
{
	struct ginode *ip;

	gfs_iput(found());
	for (unsigned read = 0; read < 2; read++) {
		gfs_iput(pair_file(pair.root[1], "new", SIZE, 1));
		ip = pair_find(pair.root[0], "f");
		if (read)
			ATF_REQUIRE_EQ(0, stat_inode(ip));
		ATF_REQUIRE_EQ(0,
		    gfs_rename(pair.root[1], "new", pair.root[1], "f", 0));
		env_sleep(vol_env(), 5000);
		ATF_REQUIRE_EQ(0, gfs_access(ip, 4));
		ATF_REQUIRE_EQ(0, gfs_opened(ip));
		expect_kept(ip);
	}
}
PAIR_CASE(opened_while_replaced)

static void
directory_waits_not_long_body(void)
{
	struct ginode *ip;

	gfs_iput(pair_file(pair.root[1], "other", 0, 0));
	ip = just_found();
	pair_delay(GL_IOPEN, gfs_ino(ip));
	begin(unlink_f, pair.root[1]);
	ATF_REQUIRE_EQ(0, end());
	spoil(gfs_ino(ip));
	pair_deliver();
	/* The iopen lock came too late to prove anything. */
	gfs_iput(pair_find(pair.root[0], "other"));
	ATF_REQUIRE_EQ(0, take(pair.root[1]));
	expect_stale(ip);
}
PAIR_CASE(directory_waits_not_long)

static void
only_its_own_files_body(void)
{
	struct ginode *there = make_dir(pair.root[1], "d");
	struct ginode *here = pair_find(pair.root[0], "d"), *ip = just_found();

	gfs_iput(pair_file(here, "g", 0, 0));
	pair.asked[0][GL_IOPEN] = 0;
	ATF_REQUIRE_EQ(0, take(there));
	ATF_REQUIRE_EQ(0, pair.asked[0][GL_IOPEN]);
	ATF_REQUIRE_EQ(0, take(pair.root[1]));
	ATF_REQUIRE_EQ(1, pair.asked[0][GL_IOPEN]);
	gfs_iput(ip);
	gfs_iput(here);
	gfs_iput(there);
}
PAIR_CASE(only_its_own_files)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, files_take_none);
	ATF_TP_ADD_TC(tp, directories_take_one);
	ATF_TP_ADD_TC(tp, directory_lock_released);
	ATF_TP_ADD_TC(tp, directory_lock_regained);
	ATF_TP_ADD_TC(tp, directory_evicted);
	ATF_TP_ADD_TC(tp, name_is_lost_here);
	ATF_TP_ADD_TC(tp, freed_while_requested);
	ATF_TP_ADD_TC(tp, alive_while_requested);
	ATF_TP_ADD_TC(tp, block_has_another);
	ATF_TP_ADD_TC(tp, block_has_another_meanwhile);
	ATF_TP_ADD_TC(tp, lock_waits_for_iopen);
	ATF_TP_ADD_TC(tp, closed_while_it_waits);
	ATF_TP_ADD_TC(tp, withdrawn_while_it_waits);
	ATF_TP_ADD_TC(tp, opened_without_the_lock);
	ATF_TP_ADD_TC(tp, opened_during_demotion);
	ATF_TP_ADD_TC(tp, nameless_is_kept);
	ATF_TP_ADD_TC(tp, rename_loses_directory);
	ATF_TP_ADD_TC(tp, rename_into_freed_directory);
	ATF_TP_ADD_TC(tp, renames_contend);
	ATF_TP_ADD_TC(tp, opened_while_replaced);
	ATF_TP_ADD_TC(tp, directory_waits_not_long);
	ATF_TP_ADD_TC(tp, only_its_own_files);
	return atf_no_error();
}
