/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests libgfs/volume/idle.c: a lost node's old locks stop no survivor, and
 * open files and cached data keep the locks that they need.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/log.h"
#include "libgfs/ops/plock_close.h"
#include "regress/rig/gfs/pair.h"

enum {
	GONE_S = 30,
	SMALL = 100 /* bytes, which fit into the dinode */
};

static void
pass(unsigned seconds)
{
	for (; seconds > 0; seconds--) {
		for (unsigned i = 0; i < 2; i++)
			if (pair.fs[i] != NULL)
				gfs_release_idle(pair.fs[i]);
		env_sleep(vol_env(), 1000000);
	}
}

static struct ginode *
directory(struct ginode *in, const char *name)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(in, name, S_IFDIR | 0700, 0, 0, NULL, NULL, true, &ip));
	return ip;
}

/* idle.1.  Node 1 has made an image, and has listed a directory of node 0. */
static void
lost_node_body(void)
{
	struct ginode *dir = directory(pair.root[0], "d");
	struct ginode *own = pair_file(dir, "own", SMALL, 1), *image, *ip,
		      *seen;
	struct stat st;

	gfs_iput(pair_file(pair.root[1], "image", PAIR_MAX, 1));
	seen = pair_find(pair.root[1], "d");
	ip = pair_find(seen, "own");
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	image = pair_find(pair.root[0], "image");
	ATF_REQUIRE_EQ(0, gfs_opened(image));
	ATF_REQUIRE_EQ(0, pair_write(image, PAIR_MAX, 2));
	pass(GONE_S);
	gfs_iput(ip);
	gfs_iput(seen);
	simlm_lose(pair.lm, 2);
	gfs_abort(pair.fs[1], "killed by the test");
	pair_bury(1);

	(void)env_set_refusable(true);
	ATF_CHECK_EQ(0,
	    gfs_fallocate(image, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0,
		PAIR_MAX));
	ATF_CHECK_EQ(0, pair_write(own, SMALL, 2));
	gfs_iput(pair_file(dir, "new", PAIR_MAX, 1));
	(void)env_set_refusable(false);
	simlm_fence(pair.lm, 2);
	pass(1);
	gfs_closed(image);
	gfs_iput(image);
	gfs_iput(own);
	gfs_iput(dir);
}
PAIR_CASE(lost_node)

static int
no_request(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	atf_tc_fail("a cached file needs the disk");
}

/* idle.3, idle.4: files that were written here, and files that were read. */
static void
reread_body(void)
{
	for (unsigned i = 0; i < 4; i++) {
		const char name[] = { (char)('a' + i), '\0' };
		size_t size = i % 2 ? SMALL : PAIR_MAX;
		struct ginode *path[4] = { pair.root[0] };

		path[1] = directory(path[0], name);
		path[2] = directory(path[1], name);
		path[3] = pair_file(path[0], "new", size, 1);
		ATF_REQUIRE_EQ(0, gfs_rename(path[0], "new", path[2], name, 0));
		if (i >= 2) {
			ATF_REQUIRE_EQ(0, log_clean_glock(path[3]->gl, 0));
			cache_inval(path[3]->gl, false);
			pair_expect(path[3], size, 1);
		}
		pass(50 * GONE_S); /* the number of the round wraps */
		dev_set_hook(pair.fs[0]->dev, no_request, NULL);
		pair_expect(path[3], size, 1);
		for (unsigned k = 3; k > 0; k--) {
			ATF_REQUIRE_EQ(GLS_SH, path[k]->gl->state);
			gfs_iput(pair_find(path[k - 1], name));
			gfs_iput(path[k]);
		}
		dev_set_hook(pair.fs[0]->dev, NULL, NULL);
	}
}
PAIR_CASE(reread)

/* idle.6 */
static void
calm_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "open", SMALL, 1);
	unsigned round;

	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	pass(3 * GONE_S);
	round = ip->fs->glockd->round;
	pass(3 * GONE_S);
	ATF_REQUIRE_EQ(round, ip->fs->glockd->round);
	gfs_closed(ip);
	pass(GONE_S);
	ATF_REQUIRE_EQ(GLS_SH, ip->gl->state);
	gfs_iput(ip);
}
PAIR_CASE(calm)

static uint64_t
some_holes(void *arg)
{
	return PAIR_MAX;
}

static void
save_nothing(void *arg)
{
}

/* idle.2 */
static void
in_use_body(void)
{
	static const struct gfs_mapped mapped = { .holes = some_holes,
		.save = save_nothing };
	struct ginode *ip = pair_file(pair.root[0], "f", PAIR_MAX, 1);
	const struct glock *group = rgrp_of(ip->fs, ip->goal)->gl;
	unsigned asked;

	pass(GONE_S / 2);
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	pass(2 * GONE_S);
	ATF_REQUIRE(ip->gl->state == GLS_EX && group->state == GLS_EX);
	gfs_closed(ip);
	pass(GONE_S);
	ATF_REQUIRE(ip->gl->state == GLS_SH && group->state == GLS_UN);
	ATF_REQUIRE_EQ(GLS_SH, ip->fs->rindex->gl->state);
	/* The groups of shutdown.2 stay without a break. */
	ATF_REQUIRE_EQ(0, gfs_guard_mappings(ip->fs, &mapped, NULL));
	pass(3);
	asked = pair.asked[0][GL_RGRP];
	pass(2 * GONE_S);
	ATF_REQUIRE_EQ(asked, pair.asked[0][GL_RGRP]);
	gfs_iput(ip);
}
PAIR_CASE(in_use)

/* A round takes several calls.  idle.5: the only mount keeps everything. */
static void
many_body(void)
{
	struct ginode *ip;
	char name[16];

	for (unsigned i = 0; i < 3000; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(pair.root[0], name, 0, 0));
	}
	ATF_REQUIRE(pair.fs[0]->glocks.n > 3000);
	pass(GONE_S);
	ATF_REQUIRE(pair.fs[0]->glocks.n < 100);
	pair_kill(1);
	pair_bury(1);
	ip = pair_file(pair.root[0], "f", 0, 0);
	pass(2 * GONE_S);
	ATF_REQUIRE_EQ(GLS_EX, ip->gl->state);
	gfs_iput(ip);
}
PAIR_CASE(many)

/* idle.1: one node has closed a locked file, and one was refused its lock. */
static void
closed_file_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "closed", SMALL, 1);
	struct ginode *other = pair_file(pair.root[1], "refused", SMALL, 1);

	plock_close_end(plock_close_begin(ip));
	plock_close_await(other);
	ATF_REQUIRE(glock_find(ip->fs, GL_CLOSING, ip->addr) != NULL);
	ATF_REQUIRE(plock_close_none(other));
	pass(GONE_S);
	ATF_CHECK(glock_find(ip->fs, GL_CLOSING, ip->addr) == NULL);
	ATF_CHECK(glock_find(other->fs, GL_CLOSING, other->addr) == NULL);
	gfs_iput(other);
	gfs_iput(ip);
}
PAIR_CASE(closed_file)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lost_node);
	ATF_TP_ADD_TC(tp, reread);
	ATF_TP_ADD_TC(tp, calm);
	ATF_TP_ADD_TC(tp, in_use);
	ATF_TP_ADD_TC(tp, many);
	ATF_TP_ADD_TC(tp, closed_file);
	return atf_no_error();
}
