/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves N1, N3 to N5 and N7 of libgfs/ops/rename.c with two simulated mounts:
 * only a directory's move needs the rename lock, and no order of moves makes a
 * loop.  The test holds that lock itself in place of a slow rename, or of a
 * mount of an earlier release, which takes the lock for files too.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/dir.h"
#include "libgfs/inode/inode.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"

enum {
	MOMENT_US = 100000,
	MOMENTS = 600,
	ROUNDS = 8
};

struct call {
	struct ginode *from, *to;
	const char *name, *new_name;
	unsigned flags;
	int error;
	bool done;
};

/* The directories "x" and "y" of the root, on each node. */
static struct ginode *x[2], *y[2];
static struct gholder rename_lock;

static void
make_dir(struct ginode *dir, const char *name)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, S_IFDIR | 0700, 0, 0, NULL, NULL, true, &ip));
	gfs_iput(ip);
}

static void
make_file(struct ginode *dir, const char *name)
{
	gfs_iput(pair_file(dir, name, 1, 1));
}

static void
set_up(void)
{
	make_dir(pair.root[0], "x");
	make_dir(pair.root[0], "y");
	for (unsigned i = 0; i < 2; i++) {
		x[i] = pair_find(pair.root[i], "x");
		y[i] = pair_find(pair.root[i], "y");
	}
}

static void
tear_down(void)
{
	glock_release(&rename_lock);
	for (unsigned i = 0; i < 2; i++) {
		gfs_iput(x[i]);
		gfs_iput(y[i]);
	}
}

static void
hold_rename_lock(void)
{
	struct glock *gl;

	ATF_REQUIRE_EQ(0, glock_get(pair.fs[1], GL_NONDISK, GLN_RENAME, &gl));
	ATF_REQUIRE_EQ(0,
	    glock_acquire_until(gl, GLS_EX, 0, env_now(vol_env()) + MOMENT_US,
		&rename_lock));
	glock_put(gl);
}

static void
rename_main(void *arg)
{
	struct call *c = arg;

	c->error = gfs_rename(c->from, c->name, c->to, c->new_name, c->flags);
	c->done = true;
}

/* Returns whether the call waits. */
static bool
begin(struct call *c)
{
	c->done = false;
	ATF_REQUIRE(env_spawn(vol_env(), rename_main, c, "rename") != NULL);
	env_sleep(vol_env(), MOMENT_US);
	return !c->done;
}

static int
end(struct call *c)
{
	for (unsigned i = 0; i < MOMENTS && !c->done; i++)
		env_sleep(vol_env(), MOMENT_US);
	ATF_REQUIRE_MSG(c->done, "the rename does not end");
	return c->error;
}

static void
files_body(void)
{
	static const unsigned flags[] = { 0, GFS_RENAME_WHITEOUT,
		GFS_RENAME_EXCHANGE, 0 };
	struct call c;

	set_up();
	hold_rename_lock();
	make_file(x[0], "f");
	for (unsigned i = 0; i < NITEMS(flags); i++) {
		if (i == 1)
			make_file(x[0], "f");
		c = (struct call){ x[0], y[0], "f", "f", .flags = flags[i] };
		ATF_REQUIRE_MSG(!begin(&c), "a file waits for the rename lock");
		ATF_REQUIRE_EQ(0, end(&c));
	}
	ATF_CHECK_EQ(0, pair.asked[0][GL_NONDISK]);
	tear_down();
}
PAIR_CASE(files)

/* Two moves wait for the lock, and together they would make a loop. */
static void
expect_one_refused(struct call *c, struct call *other)
{
	ATF_REQUIRE(begin(other));
	glock_release(&rename_lock);
	ATF_CHECK_EQ(EINVAL, end(c) + end(other));
}

/* Node 0 moves "x" below "y", and node 1 moves "y" below "x". */
static void
expect_no_loop(struct call *c)
{
	struct call other = { pair.root[1], x[1], "y", .new_name = "y" };

	hold_rename_lock();
	ATF_REQUIRE_MSG(begin(c), "a directory moves without the rename lock");
	expect_one_refused(c, &other);
	tear_down();
}

static void
directory_body(void)
{
	set_up();
	expect_no_loop(
	    &(struct call){ pair.root[0], y[0], "x", .new_name = "x" });
}
PAIR_CASE(directory)

static void
exchange_target_body(void)
{
	set_up();
	make_file(y[0], "f");
	expect_no_loop(&(struct call){ y[0], pair.root[0], "f", "x",
	    .flags = GFS_RENAME_EXCHANGE });
}
PAIR_CASE(exchange_target)

/*
 * Node 0 moves the file "y/f" into "x".  Between its lookup and its locks, "f"
 * becomes a directory, and node 1 then moves "x" into that directory.
 */
static void
becomes_directory(bool exchange)
{
	struct ginode *f;
	struct call c, other;

	set_up();
	make_file(y[1], "f");
	if (exchange)
		make_file(x[1], "g");
	c = exchange ? (struct call){ x[0], y[0], "g", "f",
		.flags = GFS_RENAME_EXCHANGE } :
		       (struct call){ y[0], x[0], "f", .new_name = "g" };
	/* The first request of node 0 for "x" is then its request for EX. */
	ATF_REQUIRE_EQ(ENOENT, gfs_lookup(x[0], "none", &f));
	ATF_REQUIRE(x[0]->addr < y[0]->addr);
	pair_delay(GL_INODE, x[0]->addr);
	ATF_REQUIRE(begin(&c));
	ATF_REQUIRE_EQ(0, gfs_unlink(y[1], "f"));
	make_dir(y[1], "f");
	hold_rename_lock();
	pair_deliver();
	env_sleep(vol_env(), 10UL * MOMENT_US);
	ATF_REQUIRE_MSG(!c.done, "a directory moves without the rename lock");
	f = pair_find(y[1], "f");
	other = (struct call){ pair.root[1], f, "x", .new_name = "x" };
	expect_one_refused(&c, &other);
	gfs_iput(f);
	tear_down();
}

static void
source_becomes_directory_body(void)
{
	becomes_directory(false);
}
PAIR_CASE(source_becomes_directory)

static void
target_becomes_directory_body(void)
{
	becomes_directory(true);
}
PAIR_CASE(target_becomes_directory)

/* N3: the name is gone before its directory becomes a parent of the target. */
static void
moved_while_waiting_body(void)
{
	struct call c;

	set_up();
	c = (struct call){ pair.root[0], y[0], "x", .new_name = "x" };
	hold_rename_lock();
	pair_delay(GL_NONDISK, GLN_RENAME);
	ATF_REQUIRE(begin(&c));
	glock_release(&rename_lock);
	ATF_REQUIRE_EQ(0, gfs_rename(pair.root[1], "x", pair.root[1], "z", 0));
	ATF_REQUIRE_EQ(0, gfs_rename(pair.root[1], "y", x[1], "y", 0));
	pair_deliver();
	ATF_CHECK_EQ(ENOENT, end(&c));
	tear_down();
}
PAIR_CASE(moved_while_waiting)

static void
set_entry_type(struct ginode *dir, const char *name, uint32_t type)
{
	struct ginode *ip = pair_find(dir, name);
	struct inum num = { .formal = ip->formal, .addr = ip->addr };
	struct gholder gh;
	struct dname n;

	ATF_REQUIRE_EQ(0, dname_init(&n, name));
	ATF_REQUIRE_EQ(0, inode_lock(dir, GLS_EX, 0, &gh));
	ATF_REQUIRE_EQ(0, trans_begin(dir->fs, TR_DINODE + TR_LEAF, 0));
	ATF_REQUIRE_EQ(0,
	    trans_close(dir->fs, dir_retarget(dir, &n, &num, type)));
	glock_release(&gh);
	gfs_iput(ip);
}

/* N3: the inode decides, even if its entry calls it a file. */
static void
wrong_type_body(void)
{
	struct ginode *sub;

	set_up();
	make_dir(x[0], "sub");
	sub = pair_find(x[0], "sub");
	make_file(sub, "f");
	set_entry_type(pair.root[0], "x", S_IFREG);
	ATF_REQUIRE_EQ(EINVAL, gfs_rename(pair.root[0], "x", sub, "x", 0));
	ATF_REQUIRE_EQ(EINVAL,
	    gfs_rename(sub, "f", pair.root[0], "x", GFS_RENAME_EXCHANGE));
	set_entry_type(pair.root[0], "x", S_IFDIR);
	gfs_iput(sub);
	tear_down();
}
PAIR_CASE(wrong_type)

/* N4: node 1 replaces the target whenever node 0 waits between two locks. */
static void
one_target_body(void)
{
	struct ginode *ip;
	struct call c;

	set_up();
	make_file(y[1], "f");
	make_file(pair.root[0], "mine");
	ATF_REQUIRE_EQ(ENOENT, gfs_lookup(pair.root[1], "none", &ip));
	c = (struct call){ pair.root[0], y[0], "mine", .new_name = "f" };
	pair_delay(GL_INODE, pair.root[0]->addr);
	ATF_REQUIRE(begin(&c));
	for (unsigned i = 0; i < ROUNDS && !c.done; i++) {
		ip = pair_file(x[1], "new", 1, 1);
		ATF_REQUIRE_EQ(0, gfs_rename(x[1], "new", y[1], "f", 0));
		pair_delay(GL_IOPEN, ip->addr);
		gfs_iput(ip);
		pair_deliver();
		env_sleep(vol_env(), MOMENT_US);
	}
	ATF_REQUIRE_MSG(c.done, "the rename starts over each time");
	ATF_CHECK_EQ(0, c.error);
	tear_down();
}
PAIR_CASE(one_target)

/* N5: node 1 makes the same rename between the two lookups of node 0. */
static void
lose_claim(unsigned flags)
{
	struct call c;

	set_up();
	make_file(x[1], "job");
	make_file(y[1], "other");
	c = (struct call){ x[0], y[0], "job", "job", .flags = flags };
	pair_delay(GL_INODE, y[0]->addr);
	ATF_REQUIRE(begin(&c));
	ATF_REQUIRE_EQ(0, gfs_rename(x[1], "job", y[1], "job", 0));
	pair_deliver();
	ATF_CHECK_EQ(ENOENT, end(&c));
	tear_down();
}

static void
claimed_body(void)
{
	lose_claim(0);
}
PAIR_CASE(claimed)

static void
claimed_noreplace_body(void)
{
	lose_claim(GFS_RENAME_NOREPLACE);
}
PAIR_CASE(claimed_noreplace)

/* N7: node 0 moves a directory while node 1 waits for the locks. */
static void
kept_body(void)
{
	struct namei_kept kept;
	struct call c, other;

	set_up();
	make_dir(x[1], "d");
	ATF_REQUIRE_EQ(0,
	    namei_keep(&kept, x[0], y[0], true, (uint64_t)MOMENTS * MOMENT_US));
	c = (struct call){ x[0], y[0], "d", .new_name = "d" };
	other = (struct call){ x[1], y[1], "d", .new_name = "e" };
	ATF_REQUIRE(begin(&other));
	ATF_REQUIRE_MSG(!begin(&c), "the kept locks do not serve their node");
	ATF_CHECK_EQ(0, c.error);
	ATF_REQUIRE(!other.done);
	namei_end_keep(&kept);
	env_sleep(vol_env(), MOMENT_US);
	ATF_REQUIRE_MSG(other.done, "a lock is still kept");
	ATF_CHECK_EQ(ENOENT, other.error);
	hold_rename_lock();
	tear_down();
}
PAIR_CASE(kept)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, files);
	ATF_TP_ADD_TC(tp, directory);
	ATF_TP_ADD_TC(tp, exchange_target);
	ATF_TP_ADD_TC(tp, source_becomes_directory);
	ATF_TP_ADD_TC(tp, target_becomes_directory);
	ATF_TP_ADD_TC(tp, moved_while_waiting);
	ATF_TP_ADD_TC(tp, wrong_type);
	ATF_TP_ADD_TC(tp, one_target);
	ATF_TP_ADD_TC(tp, claimed);
	ATF_TP_ADD_TC(tp, claimed_noreplace);
	ATF_TP_ADD_TC(tp, kept);
	return atf_no_error();
}
