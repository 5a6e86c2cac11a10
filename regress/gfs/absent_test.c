/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a mount goes on while another is lost and not fenced: only calls
 * that need the lost node's locks wait, they block no other call, they can be
 * interrupted, and they finish after the fence.  Node 1 is the lost node.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/ops/size_watch.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

enum {
	SOON_US = 500000, /* of virtual time; shorter than any retry */
	LONG_US = 20000000,
	CHUNK = 1 << 20
};

/* An operation of node 0 in a fiber of its own. */
struct call {
	int (*fn)(void);
	struct fiber *fiber;
	bool done;
	int error;
};

static struct ginode *mine;   /* a directory of node 0 */
static struct ginode *theirs; /* in it, a file that node 1 has written last */
static struct ginode *file;   /* of the case, or NULL */

static void
call_main(void *arg)
{
	struct call *c = arg;

	c->error = c->fn();
	c->done = true;
}

static void
start(struct call *c, int (*fn)(void), uint64_t us)
{
	uint64_t end = env_now(vol_env()) + us;

	*c = (struct call){ .fn = fn };
	c->fiber = env_spawn(vol_env(), call_main, c, "call");
	ATF_REQUIRE(c->fiber != NULL);
	while (!c->done && env_now(vol_env()) < end)
		env_sleep(vol_env(), 10000);
}

static void
ended(const struct call *c, int error)
{
	ATF_REQUIRE_MSG(c->done, "a call still waits");
	ATF_REQUIRE_EQ_MSG(error, c->error, "error %d", c->error);
}

static void
goes_on(int (*fn)(void))
{
	static struct call c;

	start(&c, fn, SOON_US);
	ended(&c, 0);
}

static void
waits(struct call *c, int (*fn)(void))
{
	start(c, fn, LONG_US);
	ATF_REQUIRE_MSG(!c->done, "a call has ended with %d", c->error);
}

static void
interrupt(struct call *c)
{
	env_stop(vol_env(), c->fiber);
	env_sleep(vol_env(), 1000);
	ended(c, EINTR);
}

static void
lose(void)
{
	ATF_REQUIRE_EQ(0, gfs_sync(pair.fs[1]));
	simlm_lose(pair.lm, 2);
	gfs_abort(pair.fs[1], "killed by the test");
	pair_bury(1);
}

static void
fence(uint64_t us)
{
	simlm_fence(pair.lm, 2);
	env_sleep(vol_env(), us);
}

static int
make(struct ginode *dir, const char *name, uint32_t type)
{
	struct ginode *ip;
	int error =
	    gfs_create(dir, name, type | 0700, 0, 0, NULL, NULL, true, &ip);

	if (error == 0)
		gfs_iput(ip);
	return error;
}

/* The node takes the lock, and keeps it cached. */
static void
take(unsigned node, enum glock_type type, uint64_t number)
{
	struct gholder gh;

	gholder_init(&gh);
	ATF_REQUIRE_EQ(0,
	    glock_lock(pair.fs[node], type, number, GLS_EX, GLF_SKIP, &gh));
	glock_release(&gh);
}

static struct rgrp *
my_rgrp(void)
{
	return rgrp_of(pair.fs[0], mine->goal);
}

static void
take_other_rgrps(void)
{
	const struct rgrps *rs = pair.fs[0]->rgrps;

	for (unsigned i = 0; i < rs->n; i++)
		if (rs->byindex[i] != my_rgrp())
			take(1, GL_RGRP, rs->byindex[i]->ri.addr);
}

/* Node 1 has read the root and the free space, and has an rgrp of its own. */
static void
prepare(void)
{
	struct ginode *dir, *ip;

	ATF_REQUIRE_EQ(0, make(pair.root[0], "mine", S_IFDIR));
	mine = pair_find(pair.root[0], "mine");
	theirs = pair_file(mine, "theirs", 1, 1);
	dir = pair_find(pair.root[1], "mine");
	ATF_REQUIRE_EQ(0, make(dir, "subdir", S_IFDIR));
	gfs_iput(pair_file(dir, "far", 1, 1));
	ip = pair_find(dir, "theirs");
	ATF_REQUIRE_EQ(0, pair_write(ip, PAIR_MAX, 2));
	gfs_iput(ip);
	gfs_iput(dir);
	ATF_REQUIRE_EQ(0, statfs_sync(pair.fs[1]));
	(void)vol_free(pair.fs[1]);
	ATF_REQUIRE_EQ(0, make(mine, "near", S_IFDIR));
}

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	env_sim_latency(vol_env(), 200, vol_seed(1));
	pair_up();
	prepare();
	(*body)();
	if (file != NULL)
		gfs_iput(file);
	gfs_iput(theirs);
	gfs_iput(mine);
	pair_down();
}

static void
run(void (*body)(void))
{
	need_program("mkfs.gfs2");
	sh("truncate -s 100M " PAIR_IMG " && "
	   "mkfs.gfs2 -O -q -p lock_nolock -j 2 -J 8 -r 32 " PAIR_IMG);
	vol_run(mounted, (void *)&body);
	vol_fsck(PAIR_IMG);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body);                                              \
	}

/* Operations. */

static int
work(void)
{
	struct ginode *dir = pair_find(pair.root[0], "mine"), *sub;
	struct ginode *ip = pair_file(dir, "a", PAIR_MAX, 3);

	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	ATF_REQUIRE_EQ(0, gfs_rename(dir, "a", dir, "b", 0));
	sub = pair_find(dir, "near");
	ATF_REQUIRE_EQ(0, gfs_rename(dir, "b", sub, "c", 0));
	pair_expect(ip, PAIR_MAX, 3);
	ATF_REQUIRE_EQ(0, gfs_unlink(sub, "c"));
	ATF_REQUIRE_EQ(0, make(sub, "d", S_IFDIR));
	ATF_REQUIRE_EQ(0, gfs_rename(sub, "d", dir, "d", 0));
	gfs_iput(ip);
	gfs_iput(sub);
	gfs_iput(dir);
	return gfs_rmdir(mine, "d");
}

static int
df(void)
{
	struct statvfs sv;
	struct stat st;
	int error = gfs_getattr(pair.root[0], &st);

	if (error == 0)
		error = gfs_statfs(pair.fs[0], &sv);
	ATF_REQUIRE(error != 0 || sv.f_bfree > 0);
	return error;
}

static int
mkdir_in_root(void)
{
	return make(pair.root[0], "new", S_IFDIR);
}

static int
read_theirs(void)
{
	uint8_t byte = 0;
	size_t got;
	int error = gfs_read(theirs, &byte, 1, 0, &got);

	ATF_REQUIRE(error != 0 || byte == 2);
	return error;
}

static int
link_theirs(void)
{
	return gfs_link(theirs, mine, "link");
}

static int
unlink_far(void)
{
	return gfs_unlink(mine, "far");
}

/* The rename lock is held when the root's lock is refused. */
static int
move_to_root(void)
{
	return gfs_rename(mine, "mover", pair.root[0], "mover", 0);
}

static int
rename_theirs(void)
{
	struct ginode *sub = pair_find(mine, "near");
	int error = gfs_rename(mine, "theirs", sub, "moved", 0);

	gfs_iput(sub);
	return error;
}

static int
find_subdir(void)
{
	gfs_iput(pair_find(mine, "subdir"));
	return 0;
}

static int
append(void)
{
	static const uint8_t zeroes[CHUNK];
	size_t put;

	return gfs_write(file, zeroes, CHUNK, 0, true, &put);
}

/* More than one rgrp holds. */
static int
fill(void)
{
	int error = 0;

	while (error == 0 && file->size < 36 * (uint64_t)CHUNK)
		error = append();
	return error;
}

static int
create_file(void)
{
	return make(mine, "created", S_IFREG);
}

static int
list_mine(void)
{
	gfs_iput(pair_find(mine, "near"));
	return 0;
}

/* Cases. */

/* absent.1: a refused conversion leaves the shared lock usable. */
static void
readers_pass_body(void)
{
	struct call change, reads[200];

	lose();
	waits(&change, mkdir_in_root);
	for (size_t i = 0; i < NITEMS(reads); i++)
		start(&reads[i], read_theirs, 1);
	goes_on(work);
	goes_on(df);
	interrupt(&reads[0]);
	fence(SOON_US);
	ended(&change, 0);
	for (size_t i = 1; i < NITEMS(reads); i++)
		ended(&reads[i], 0);
}
CASE(readers_pass)

static void
df_answers_body(void)
{
	take(1, GL_INODE, pair.fs[0]->statfs_master->addr);
	take(1, GL_INODE, pair.root[0]->addr);
	lose();
	goes_on(df);
	fence(SOON_US);
}
CASE(df_answers)

/* absent.4 */
static void
root_regained_body(void)
{
	ATF_REQUIRE_EQ(0, make(pair.root[1], "last", S_IFDIR));
	gfs_regain_locks(pair.fs[0]);
	env_sleep(vol_env(), SOON_US);
	lose();
	goes_on(work);
	fence(SOON_US);
}
CASE(root_regained)

/* absent.2 */
static void
directory_released_body(void)
{
	static int (*const fns[])(void) = { link_theirs, unlink_far,
		rename_theirs, find_subdir, move_to_root };
	struct call calls[NITEMS(fns)], killed;

	ATF_REQUIRE_EQ(0, make(mine, "mover", S_IFDIR));
	lose();
	for (size_t i = 0; i < NITEMS(fns); i++) {
		waits(&calls[i], fns[i]);
		goes_on(work);
	}
	waits(&killed, unlink_far);
	interrupt(&killed);
	fence(SOON_US);
	for (size_t i = 0; i < NITEMS(fns); i++)
		ended(&calls[i], 0);
}
CASE(directory_released)

static void
rgrp_passed_body(void)
{
	const struct rgrps *rs = pair.fs[0]->rgrps;
	struct call c;

	mine->goal = rs->byindex[rs->n - 1]->ri.data0;
	file = pair_file(mine, "large", 1, 0);
	take_other_rgrps();
	/* The search comes here last. */
	take(0, GL_RGRP, rs->byindex[my_rgrp()->index - 1]->ri.addr);
	lose();
	start(&c, fill, LONG_US);
	ended(&c, 0);
	fence(SOON_US);
}
CASE(rgrp_passed)

static void
use_last_blocks(void)
{
	for (char name[] = "a"; my_rgrp()->hdr.free > 0; name[0]++)
		ATF_REQUIRE_EQ(0, make(mine, name, S_IFREG));
}

/* The last free blocks of this node's rgrp are used before anything waits. */
static void
no_false_enospc_body(void)
{
	struct call writer, creator;

	file = pair_file(mine, "large", 1, 0);
	take_other_rgrps();
	lose();
	waits(&writer, fill);
	ATF_REQUIRE(my_rgrp()->hdr.free < 8);
	interrupt(&writer);
	waits(&writer, fill);
	use_last_blocks();
	waits(&creator, create_file);
	goes_on(list_mine);
	fence(LONG_US);
	ended(&writer, 0);
	ended(&creator, 0);
}
CASE(no_false_enospc)

/* The node takes the inode locks of the next n free blocks of node 0's rgrp. */
static void
take_free_blocks(unsigned node, unsigned n)
{
	uint64_t blkno = mine->goal;
	struct rgrp_hold h;

	ATF_REQUIRE_EQ(0, rgrp_hold_block(pair.fs[0], mine->goal, &h));
	while (n-- > 0) {
		ATF_REQUIRE_EQ(0, rgrp_pick_dinode(&h, blkno + 1, 0, &blkno));
		take(node, GL_INODE, blkno);
	}
	rgrp_release(&h);
}

static void
blocks_passed_body(void)
{
	take_free_blocks(1, 100);
	lose();
	goes_on(work);
	fence(SOON_US);
}
CASE(blocks_passed)

static void
all_blocks_refused_body(void)
{
	file = pair_file(mine, "large", 1, 0);
	while (my_rgrp()->hdr.free > 400)
		ATF_REQUIRE_EQ(0, append());
	take_free_blocks(1, my_rgrp()->hdr.free);
	lose();
	goes_on(create_file);
	fence(SOON_US);
}
CASE(all_blocks_refused)

/* The rgrp's only free block is one whose lock was requested ahead. */
static void
last_block_refused_body(void)
{
	struct rgrp *rg = my_rgrp();
	char name[16];

	file = pair_file(mine, "large", 1, 0);
	while (rg->hdr.free > 400)
		ATF_REQUIRE_EQ(0, append());
	while (rg->hdr.free > 1) {
		(void)snprintf(name, sizeof(name), "%u", rg->hdr.free);
		gfs_iput(pair_file(mine, name, 0, 0));
	}
	take_free_blocks(1, 1);
	lose();
	goes_on(create_file);
	fence(SOON_US);
}
CASE(last_block_refused)

/* Node 0 unlocks what it holds unused. */
static void
unlock_unused(void)
{
	struct glock *gl;

	TAILQ_FOREACH(gl, &pair.fs[0]->glocks.lru, lru)
		if (gl->type == GL_INODE)
			glock_expire(gl);
	env_sleep(vol_env(), LONG_US);
}

/* Node 1 masters these locks, and node 0 holds them. */
static void
absent_master_body(void)
{
	struct ginode *ip = pair_find(mine, "far");
	struct call c;

	take(0, GL_INODE, ip->addr);
	gfs_iput(ip);
	take_free_blocks(1, 10);
	take_free_blocks(0, 10);
	lose();
	unlock_unused();
	waits(&c, unlink_far);
	goes_on(work);
	fence(SOON_US);
	ended(&c, 0);
}
CASE(absent_master)

static int
unlink_large(void)
{
	int error = gfs_unlink(mine, "large");

	gfs_iput(file);
	file = NULL;
	return error;
}

static struct ginode *removed;

static int
close_removed(void)
{
	gfs_closed(removed);
	return 0;
}

/* U8 of unlinked.c: the end of the file lies in an rgrp of the lost node. */
static void
free_postponed_body(void)
{
	struct call writer;
	fsblkcnt_t before;

	file = pair_file(mine, "large", 1, 0);
	ATF_REQUIRE_EQ(0, gfs_setxattr(file, "user.a", "b", 1, 0));
	ATF_REQUIRE_EQ(0, fill());
	take_other_rgrps();
	lose();
	removed = gfs_ihold(file);
	ATF_REQUIRE_EQ(0, gfs_opened(removed));
	before = vol_free(pair.fs[0]);
	goes_on(unlink_large);
	goes_on(close_removed);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE(unlinked_postponed(pair.fs[0]));
	ATF_REQUIRE(removed->eattr != 0);
	gfs_iput(removed);
	file = pair_file(mine, "next", 1, 0);
	waits(&writer, fill);
	interrupt(&writer);
	fence(LONG_US);
	ATF_REQUIRE(vol_free(pair.fs[0]) > before + 8000);
}
CASE(free_postponed)

/* U8: only the dinode is left, and the lost node has read its bitmap. */
static void
emptied_body(void)
{
	struct gholder gh;

	file = pair_file(mine, "large", 1, 1);
	removed = gfs_ihold(file);
	ATF_REQUIRE_EQ(0, gfs_opened(removed));
	goes_on(unlink_large);
	gholder_init(&gh);
	ATF_REQUIRE_EQ(0,
	    glock_lock(pair.fs[1], GL_RGRP,
		rgrp_of(pair.fs[0], removed->addr)->ri.addr, GLS_SH, GLF_SKIP,
		&gh));
	glock_release(&gh);
	lose();
	goes_on(close_removed);
	ATF_REQUIRE(!removed->gone && removed->size == 0);
	ATF_REQUIRE_EQ(ESTALE, gfs_opened(removed));
	/* Like a third node, which has to read the dinode first. */
	glock_expire(removed->gl);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_EQ(ESTALE, gfs_opened(removed));
	fence(LONG_US);
	ATF_REQUIRE(removed->gone);
	gfs_iput(removed);
}
CASE(emptied)

/* The lost node may have had the removed file open; no rgrp is refused. */
static void
space_postponed_body(void)
{
	const struct rgrps *rs = pair.fs[0]->rgrps;
	struct call writer;

	gfs_iput(pair_file(mine, "small", 1, 0));
	file = pair_file(mine, "large", 1, 0);
	while (append() == 0)
		continue;
	for (unsigned i = 0; i < rs->n; i++)
		take(0, GL_RGRP, rs->byindex[i]->ri.addr);
	take(1, GL_IOPEN, file->addr);
	lose();
	goes_on(unlink_large);
	file = pair_find(mine, "small");
	waits(&writer, append);
	fence(LONG_US);
	ended(&writer, 0);
}
CASE(space_postponed)

static unsigned
count_held(struct gfs *fs, enum glock_type from, enum glock_type to)
{
	struct glock *gl;
	unsigned n = 0;

	RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
		n += gl->type >= from && gl->type <= to && gl->state != GLS_UN;
	return n;
}

/* A node keeps no lock that it needed only in passing, in case it is lost. */
static void
few_locks_kept_body(void)
{
	struct gfs *fs = pair.fs[1];
	struct ginode *dir = pair_find(pair.root[1], "mine");
	struct ginode *ip = pair_find(dir, "theirs");
	unsigned rgrps = count_held(fs, GL_RGRP, GL_RGRP);
	struct size_watch watch = { 0 };
	uint64_t trimmed;

	unlinked_scan(fs);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE(count_held(fs, GL_RGRP, GL_RGRP) <= rgrps);
	ATF_REQUIRE_EQ(0, gfs_trim(fs, 0, UINT64_MAX, 0, &trimmed));
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE(count_held(fs, GL_RGRP, GL_RGRP) <= rgrps);

	ATF_REQUIRE(count_held(fs, GL_WATCH, GL_APPEND) > 0);
	size_watch_start(ip, &watch);
	size_watch_stop(ip);
	env_sleep(vol_env(), LONG_US);
	ATF_REQUIRE_EQ(0, count_held(fs, GL_WATCH, GL_APPEND));
	gfs_iput(ip);
	gfs_iput(dir);
}
CASE(few_locks_kept)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, readers_pass);
	ATF_TP_ADD_TC(tp, df_answers);
	ATF_TP_ADD_TC(tp, root_regained);
	ATF_TP_ADD_TC(tp, directory_released);
	ATF_TP_ADD_TC(tp, rgrp_passed);
	ATF_TP_ADD_TC(tp, no_false_enospc);
	ATF_TP_ADD_TC(tp, blocks_passed);
	ATF_TP_ADD_TC(tp, all_blocks_refused);
	ATF_TP_ADD_TC(tp, last_block_refused);
	ATF_TP_ADD_TC(tp, absent_master);
	ATF_TP_ADD_TC(tp, free_postponed);
	ATF_TP_ADD_TC(tp, emptied);
	ATF_TP_ADD_TC(tp, space_postponed);
	ATF_TP_ADD_TC(tp, few_locks_kept);
	return atf_no_error();
}
