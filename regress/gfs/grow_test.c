/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a mounted volume grows with its device, even when full, and that
 * other nodes use the new space without a notification.  A power cut at any
 * write, or the death of the growing node, must leave a volume that fsck.gfs2
 * accepts and that the next attempt grows fully.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/rig/gfs/env_sim.h"
#include "libgfs/inode/ops.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/powercut.h"

#define IMG  "vol.img"
#define BASE "base.img"

enum {
	NODES = 3
};

static struct simlm *lm;
static struct simlm_opts opts[NODES];
static struct gfs *nodes[NODES];

static void
resize(const char *img, off_t mib)
{
	ATF_REQUIRE_EQ(0, truncate(img, mib << 20));
}

static void
log_line(void *arg, const char *line)
{
	fprintf(stderr, "node %u: %s\n", ((struct simlm_opts *)arg)->node,
	    line);
}

static struct gfs *
up(unsigned i)
{
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &opts[i],
		.log = log_line,
		.log_arg = &opts[i] };
	char why[512];
	int error;

	opts[i].cluster = lm;
	opts[i].node = i + 1;
	error = gfs_mount(vol_env(), &gm, &nodes[i], why, sizeof(why));
	ATF_REQUIRE_MSG(error == 0, "node %u: %s", i + 1, why);
	return nodes[i];
}

/* Returns the bytes added; an error fails the test. */
static uint64_t
grow(struct gfs *fs)
{
	char why[256];
	uint64_t added;
	int error = gfs_grow(fs, &added, why, sizeof(why));

	ATF_REQUIRE_MSG(error == 0, "%s: %s", strerror(error), why);
	return added;
}

/* Writes max bytes, or until the volume is full; returns the bytes written. */
static uint64_t
fill(struct gfs *fs, const char *name, uint64_t max)
{
	static uint8_t buf[1 << 18];
	struct ginode *root = gfs_root(fs), *ip;
	uint64_t all = 0;
	size_t n = 0;
	int error;

	memset(buf, name[0], sizeof(buf));
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, name, S_IFREG | 0600, 0, 0, NULL, NULL, false,
		&ip));
	do {
		error = gfs_write(ip, buf, sizeof(buf), 0, true, &n);
		all += n;
	} while (error == 0 && n == sizeof(buf) && all < max);
	ATF_REQUIRE_MSG(error == 0 || error == ENOSPC, "%s", strerror(error));
	gfs_iput(ip);
	gfs_iput(root);
	return all;
}

static fsblkcnt_t
total(struct gfs *fs)
{
	struct statvfs st;

	ATF_REQUIRE_EQ(0, gfs_statfs(fs, &st));
	return st.f_blocks * st.f_bsize;
}

static void
grow_full(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	uint64_t before = total(fs), added;

	ATF_CHECK_EQ(0u, grow(fs));
	fill(fs, "first", UINT64_MAX);
	resize(IMG, 200);
	added = grow(fs);
	/* All but headers and bitmaps. */
	ATF_CHECK(added > 135u << 20 && added <= 136u << 20);
	ATF_CHECK_EQ(before + added, total(fs));
	ATF_CHECK(fill(fs, "second", UINT64_MAX) > 130u << 20);
	/* Again, by less than a usual group. */
	resize(IMG, 210);
	ATF_CHECK(grow(fs) > 9u << 20);
	ATF_CHECK(fill(fs, "third", UINT64_MAX) > 8u << 20);
	vol_unmount(fs);
	fs = vol_mount(IMG);
	ATF_CHECK(total(fs) > 180u << 20);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(a_full_volume);
ATF_TC_BODY(a_full_volume, tc)
{
	static const unsigned sizes[] = { 512, 1024, 4096 };

	for (unsigned i = 0; i < NITEMS(sizes); i++) {
		vol_make(IMG, 64, sizes[i], 1);
		vol_run(grow_full, NULL);
		vol_fsck(IMG);
	}
}

/* The rindex is unstuffed, and then gains blocks. */
static void
grow_often(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	unsigned mib;

	for (mib = 72; mib < 64 + 8 * 60; mib += 8) {
		resize(IMG, mib);
		fill(fs, "all", UINT64_MAX);
		ATF_CHECK(grow(fs) > 7u << 20);
	}
	ATF_CHECK(fs->rgrps != NULL && fs->rindex->height > 0);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(many_times);
ATF_TC_BODY(many_times, tc)
{
	vol_make(IMG, 64, 1024, 1);
	vol_run(grow_often, NULL);
	vol_fsck(IMG);
}

static void
others_use_it(void *arg)
{
	fsblkcnt_t before;
	unsigned i;

	lm = simlm_new(vol_env(), 1, 500);
	for (i = 0; i < NODES; i++)
		up(i);
	before = total(nodes[2]);
	fill(nodes[1], "first", UINT64_MAX);
	resize(IMG, 300);
	ATF_CHECK(grow(nodes[0]) > 190u << 20);
	for (i = 1; i < NODES; i++) {
		ATF_CHECK_EQ(total(nodes[0]), total(nodes[i]));
		ATF_CHECK(total(nodes[i]) > before + (190u << 20));
	}
	ATF_CHECK(fill(nodes[1], "first", 60u << 20) >= 60u << 20);
	ATF_CHECK(fill(nodes[2], "second", 60u << 20) >= 60u << 20);
	ATF_CHECK(fill(nodes[0], "third", 60u << 20) >= 60u << 20);
	for (i = 0; i < NODES; i++)
		vol_unmount(nodes[i]);
	simlm_free(lm);
}

ATF_TC_WITHOUT_HEAD(on_all_nodes);
ATF_TC_BODY(on_all_nodes, tc)
{
	vol_make(IMG, 96, 4096, NODES);
	vol_run(others_use_it, NULL);
	vol_fsck(IMG);
}

/* A member of the first version would withdraw, so growing is refused. */
static void
refused(void *arg)
{
	uint64_t added;
	char why[256];

	lm = simlm_new(vol_env(), 1, 500);
	up(0);
	simlm_old(lm);
	resize(IMG, 300);
	ATF_CHECK_EQ(EOPNOTSUPP, gfs_grow(nodes[0], &added, why, sizeof(why)));
	ATF_CHECK_MSG(strstr(why, "update it first") != NULL, "%s", why);
	vol_unmount(nodes[0]);
	simlm_free(lm);
}

ATF_TC_WITHOUT_HEAD(beside_the_first_version);
ATF_TC_BODY(beside_the_first_version, tc)
{
	vol_make(IMG, 64, 4096, 1);
	vol_run(refused, NULL);
}

static struct sim_fate
new_space_fails(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	return (struct sim_fate){
		.error = op == IO_WRITE && off >= 60 << 20 ? EIO : 0
	};
}

/* The failed write may land later, so this mount must not put a group there. */
static void
write_fails(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	uint64_t added;
	char why[256];

	resize(IMG, 300);
	env_sim_disk(vol_env(), new_space_fails, NULL);
	ATF_CHECK_EQ(EIO, gfs_grow(fs, &added, why, sizeof(why)));
	ATF_CHECK(gfs_withdrawn(fs, NULL));
	env_sim_disk(vol_env(), NULL, NULL);
	(void)gfs_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(failed_write);
ATF_TC_BODY(failed_write, tc)
{
	vol_make(IMG, 64, 4096, 1);
	vol_run(write_fails, NULL);
}

struct cut {
	struct plug plug;
	struct rnd r;
	struct gfs *fs;
	bool ended, synced;
	fsblkcnt_t left; /* total size after the cut */
	bool over;	 /* the cut came after the last write */
};

/* Flushes the log while the volume grows. */
static void
syncer(void *arg)
{
	struct cut *c = arg;

	while (!c->ended && gfs_sync(c->fs) == 0)
		env_sleep(vol_env(), 200);
	c->synced = true;
}

static void
until_cut(void *arg)
{
	struct cut *c = arg;
	uint64_t added;
	char why[256];

	c->fs = vol_mount(IMG);
	plug_in(&c->plug, c->fs->dev);
	env_sim_latency(vol_env(), 300, c->r.s);
	ATF_REQUIRE(env_spawn(vol_env(), syncer, c, "syncer") != NULL);
	(void)gfs_grow(c->fs, &added, why, sizeof(why));
	c->ended = true;
	while (!c->synced)
		env_sleep(vol_env(), 100);
	(void)gfs_unmount(c->fs);
	c->over = !c->plug.dead;
	env_sim_trace(vol_env(), NULL, NULL);
}

static void
after_cut(void *arg)
{
	struct cut *c = arg;
	struct gfs *fs = vol_mount(IMG);

	c->left = total(fs);
	vol_unmount(fs);
}

static void
to_the_end(void *arg)
{
	fsblkcnt_t *all = arg;
	struct gfs *fs = vol_mount(IMG);

	grow(fs);
	*all = total(fs);
	fill(fs, "new", 1 << 20);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(power_cut_at_any_write);
ATF_TC_BODY(power_cut_at_any_write, tc)
{
	fsblkcnt_t all, old = 0, half = 0, whole = 0;
	uint64_t seed = vol_seed(1);
	struct cut c = { .over = false };
	unsigned i;

	/* More groups than one transaction adds. */
	vol_make(BASE, 40, 4096, 1);
	for (i = 0; !c.over; i++) {
		vol_copy(BASE, IMG);
		resize(IMG, 400);
		memset(&c, 0, sizeof(c));
		c.r.s = seed + i;
		c.plug.fd = open(IMG, O_RDWR);
		c.plug.countdown = i;
		ATF_REQUIRE(c.plug.fd != -1);
		vol_run(until_cut, &c);
		plug_lose_some(&c.plug, &c.r);
		close(c.plug.fd);
		vol_run(after_cut, &c);
		vol_fsck(IMG);
		if (c.left < 40u << 20)
			old++;
		else if (c.left < 350u << 20)
			half++;
		else
			whole++;
		vol_run(to_the_end, &all);
		ATF_CHECK_MSG(all > 380u << 20, "cut at write %u: %llu", i,
		    (unsigned long long)all);
		vol_fsck(IMG);
	}
	fprintf(stderr, "%u cuts: %u old, %u half, %u whole\n", i,
	    (unsigned)old, (unsigned)half, (unsigned)whole);
	ATF_CHECK(old > 0 && half > 0 && whole > 0);
}

static void
grower(void *arg)
{
	uint64_t added;
	char why[256];
	bool *ended = arg;

	(void)gfs_grow(nodes[0], &added, why, sizeof(why));
	*ended = true;
}

static void
node_dies(void *arg)
{
	struct rnd *r = arg;
	bool ended = false;

	env_sim_latency(vol_env(), 300, r->s);
	lm = simlm_new(vol_env(), 1 + r->s, 500);
	up(0);
	up(1);
	resize(IMG, 300);
	ATF_REQUIRE(env_spawn(vol_env(), grower, &ended, "grow") != NULL);
	env_sleep(vol_env(), rnd_below(r, 1u << rnd_below(r, 18)));
	simlm_kill(lm, 1);
	gfs_abort(nodes[0], "killed by the test");
	while (!ended)
		env_sleep(vol_env(), 100);
	(void)gfs_unmount(nodes[0]);
	/* The survivor finds the dead node's groups, and adds the rest. */
	grow(nodes[1]);
	/* The counters of the dead mount are taken over in the background. */
	env_sleep(vol_env(), 1000000);
	ATF_CHECK(total(nodes[1]) > 270u << 20);
	ATF_CHECK(fill(nodes[1], "second", 70u << 20) >= 70u << 20);
	vol_unmount(nodes[1]);
	simlm_free(lm);
}

ATF_TC_WITHOUT_HEAD(node_dies_at_any_moment);
ATF_TC_BODY(node_dies_at_any_moment, tc)
{
	uint64_t from = vol_seed(1), seed;
	struct rnd r;

	vol_make(BASE, 64, 4096, 2);
	for (seed = from; seed < from + vol_rounds(15); seed++) {
		fprintf(stderr, "SEED=%llu\n", (unsigned long long)seed);
		r.s = seed;
		vol_copy(BASE, IMG);
		vol_run(node_dies, &r);
		vol_fsck(IMG);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, a_full_volume);
	ATF_TP_ADD_TC(tp, failed_write);
	ATF_TP_ADD_TC(tp, many_times);
	ATF_TP_ADD_TC(tp, on_all_nodes);
	ATF_TP_ADD_TC(tp, beside_the_first_version);
	ATF_TP_ADD_TC(tp, power_cut_at_any_write);
	ATF_TP_ADD_TC(tp, node_dies_at_any_moment);
	return atf_no_error();
}
