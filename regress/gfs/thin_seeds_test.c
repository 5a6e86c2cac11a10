/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that fills (libgfs/ops/fill.c) and unloaded bitmaps
 * (libgfs/inode/rgrp_cache.c) lose no synced sector and expose no foreign one.
 * Two nodes write thin images on a nearly full volume, beside truncation,
 * fallocate, discards, quotas, freezes, growth and the release of idle locks.
 * In some runs a node dies.  In others the array is full or the bitmaps are
 * unreadable at times, and no mount may withdraw.  SEED and ROUNDS select runs.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/cache_int.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/unload.h"

enum {
	SECTOR = 512,
	SECTORS = 12000, /* of an image */
	IMAGES = 2,
	LONGEST = 700, /* sectors in one call */
	GUESTS = 6,    /* on each node */
	STEPS = 600,
	VOLUME_MIB = 56,
	MIB = 1 << 20
};

/* Calls get ascending versions, and only one call at a time uses a sector. */
struct sector {
	uint32_t now;	 /* the version of its data; 0: zeroes */
	uint32_t synced; /* no older version may appear after a death */
	uint32_t zeroed; /* the last call that zeroed it */
	uint32_t changed;
	bool busy, unsure;
};

/* One call. */
struct call {
	unsigned node, image, from, n;
	struct ginode *ip;
	struct sector *s;
	uint32_t *buf;
};

static struct sector model[IMAGES][SECTORS];
static struct ginode *images[2][IMAGES];
static struct rights_cred user = { .uid = 1000, .gid = 1000 };
static struct rnd rnd;
static unsigned running, steps, refusals;
static uint32_t version;
static bool dead;   /* node 0 */
static bool faulty; /* this run has disk faults */
static enum {
	SOUND,
	ARRAY_FULL,
	BITMAPS_UNREADABLE
} fault;

static int
judge_request(void *arg, enum io_op op, uint64_t off, const void *p, size_t len)
{
	struct gfs *fs = arg;

	if (op == IO_READ)
		return fault == BITMAPS_UNREADABLE && off != OD_SB_OFFSET &&
			rgrp_of(fs, off >> fs->bshift) == NULL ?
		    ENODATA :
		    0;
	return fault == ARRAY_FULL && op != IO_FLUSH && op != IO_DISCARD ?
	    ENOSPC :
	    0;
}

static void
require_ok(unsigned node, int error)
{
	refusals += no_room(error);
	if (node == 0 && dead)
		return;
	ATF_REQUIRE_MSG(!pair.fs[node]->withdrawn, "node %u withdrew", node);
	ATF_REQUIRE_MSG(error == 0 || no_room(error) ||
		(faulty && error == EIO),
	    "node %u: %s", node, strerror(error));
}

static uint32_t *
words_of(const struct call *c, unsigned i)
{
	return c->buf + (size_t)i * (SECTOR / sizeof(*c->buf));
}

static uint32_t
place_of(const struct call *c, unsigned i)
{
	return c->image * SECTORS + c->from + i + 1;
}

static void
note_synced(const struct call *c)
{
	for (struct sector *s = c->s; s < c->s + c->n; s++)
		if (!s->unsure)
			s->synced = s->changed;
}

/* A call that fails may have changed any of its sectors. */
static void
note_change(const struct call *c, uint32_t v, bool zeroes, int error)
{
	require_ok(c->node, error);
	for (struct sector *s = c->s; s < c->s + c->n; s++) {
		s->now = zeroes ? 0 : v;
		s->zeroed = zeroes ? v : s->zeroed;
		s->changed = v;
		s->unsure = error != 0 || (c->node == 0 && dead);
	}
}

static bool
never_short(const struct gfs_write *w, bool extends)
{
	return false;
}

static void
write_sectors(const struct call *c)
{
	unsigned how = rnd_below(&rnd, 16);
	struct gfs_write w = { .buf = c->buf,
		.off = (uint64_t)c->from * SECTOR,
		.len = (size_t)c->n * SECTOR,
		.direct = how < 14,
		.sync = how < 3,
		.data_only = how < 2,
		.may_be_short = never_short };
	uint32_t v = ++version;
	int error;

	for (unsigned i = 0; i < c->n; i++) {
		words_of(c, i)[0] = place_of(c, i);
		words_of(c, i)[1] = v;
	}
	error = gfs_write_as(c->ip, &w);
	if (no_room(error) && !faulty) { /* write.1 */
		refusals++;
		return;
	}
	note_change(c, v, false, error);
	if (error == 0 && (w.sync || (how == 3 && gfs_fsync(c->ip, true) == 0)))
		note_synced(c);
}

static bool
may_show(const struct sector *s, uint32_t v)
{
	if (!s->unsure)
		return v == s->now;
	return v == 0 ? s->zeroed >= s->synced : v >= s->synced;
}

static void
verify_sectors(const struct call *c)
{
	size_t len = (size_t)c->n * SECTOR, got;
	int error = (rnd_below(&rnd, 2) ? gfs_read : gfs_read_direct)(c->ip,
	    c->buf, len, (uint64_t)c->from * SECTOR, &got);

	require_ok(c->node, error);
	if (error != 0 || (c->node == 0 && dead))
		return;
	memset((uint8_t *)c->buf + got, 0, len - got);
	for (unsigned i = 0; i < c->n; i++) {
		const uint32_t *p = words_of(c, i);

		ATF_REQUIRE_MSG(p[0] == (p[1] == 0 ? 0 : place_of(c, i)),
		    "sector %u has foreign data, %#x", c->from + i, p[0]);
		ATF_REQUIRE_MSG(may_show(&c->s[i], p[1]),
		    "sector %u has version %u, not %u", c->from + i, p[1],
		    c->s[i].now);
	}
}

static int
resize(struct ginode *ip, unsigned sectors)
{
	const struct stat st = { .st_size = (off_t)sectors * SECTOR };

	return gfs_setattr(ip, &st, GFS_SET_SIZE);
}

static void
use_sectors(const struct call *c, unsigned what)
{
	uint64_t off = (uint64_t)c->from * SECTOR, len = c->n * 1ULL * SECTOR;
	int mode = what < 6 ? FALLOC_FL_PUNCH_HOLE : FALLOC_FL_ZERO_RANGE;
	uint32_t v = ++version;

	if (what == 0) {
		note_change(c, v, true, resize(c->ip, c->from));
		require_ok(c->node, resize(c->ip, SECTORS));
	} else if (what < 7) {
		note_change(c, v, true,
		    gfs_fallocate(c->ip, mode | FALLOC_FL_KEEP_SIZE, off, len));
	} else if (what < 9) {
		require_ok(c->node, gfs_fallocate(c->ip, 0, off, len));
	} else if (what < 40) {
		write_sectors(c);
	} else {
		verify_sectors(c);
	}
}

/* False if another call uses one of the sectors. */
static bool
claim_sectors(const struct call *c, bool on)
{
	for (unsigned i = 0; on && i < c->n; i++)
		if (c->s[i].busy)
			return false;
	for (unsigned i = 0; i < c->n; i++)
		c->s[i].busy = on;
	return true;
}

/* Most calls are near one place, which moves through the images. */
static void
guest_main(void *arg)
{
	struct call c = { .node = arg != NULL,
		.buf = dev_alloc((size_t)LONGEST * SECTOR) };
	unsigned what;

	env_set_caller(&user);
	while (steps < STEPS && !(c.node == 0 && dead)) {
		what = rnd_below(&rnd, 60);
		c.image = rnd_below(&rnd, 8) == 0 ? !c.node : c.node;
		c.n = 1 + rnd_below(&rnd, rnd_below(&rnd, 4) ? 12 : LONGEST);
		c.from = rnd_below(&rnd, 2) == 0 ?
		    steps / 20 * 350 + rnd_below(&rnd, 60) :
		    rnd_below(&rnd, SECTORS - LONGEST);
		c.n = what == 0 ? SECTORS - c.from : c.n;
		c.ip = images[c.node][c.image];
		c.s = &model[c.image][c.from];
		if (!claim_sectors(&c, true)) {
			env_sleep(vol_env(), 100);
			continue;
		}
		steps++;
		use_sectors(&c, what);
		(void)claim_sectors(&c, false);
	}
	dev_free(c.buf);
	running--;
}

/* Takes up to all free blocks, and frees them. */
static void
hog_space(unsigned node)
{
	const char *name = node == 0 ? "hog0" : "hog1";
	struct ginode *ip;
	int error = gfs_create(pair.root[node], name, S_IFREG | 0600, 0, 0,
	    NULL, NULL, false, &ip);

	require_ok(node, error);
	if (error != 0)
		return;
	for (uint64_t off = 0; error == 0; off += MIB / 4)
		error = gfs_fallocate(ip, 0, off, MIB / 4);
	require_ok(node, error);
	env_sleep(vol_env(), rnd_below(&rnd, 100000));
	require_ok(node, gfs_unlink(pair.root[node], name));
	gfs_iput(ip);
}

/* idle.1 of idle.c, without its delay. */
static void
release_idle(struct gfs *fs)
{
	struct glock *gl;

	RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
		gl->used_at = gl->fair_until = 0;
	fs->glockd->round_at = 0;
	gfs_release_idle(fs);
}

static void
grow_volume(struct gfs *fs)
{
	char why[256];
	uint64_t added;

	ATF_REQUIRE_EQ(0, truncate(PAIR_IMG, (off_t)(VOLUME_MIB + 9) * MIB));
	(void)gfs_grow(fs, &added, why, sizeof(why));
}

static void
admin_main(void *arg)
{
	unsigned node = arg != NULL, what;
	struct gfs *fs = pair.fs[node];
	char why[256];
	uint64_t n;

	while (steps < STEPS && !(node == 0 && dead)) {
		what = rnd_below(&rnd, 16);
		if (what == 0)
			require_ok(node, gfs_trim(fs, 0, UINT64_MAX, 0, &n));
		else if (what == 1)
			hog_space(node);
		else if (what == 2)
			unlinked_scan(fs);
		else if (what == 3 && steps > STEPS / 2)
			grow_volume(fs);
		else if (what > 4)
			release_idle(fs);
		else if (gfs_freeze(fs, 5000000, &n, why, sizeof(why)) == 0)
			(void)gfs_thaw(fs, n, why, sizeof(why));
		env_sleep(vol_env(), rnd_below(&rnd, 20000));
	}
	running--;
}

static void
log_line(void *arg, const char *line)
{
	(void)fprintf(stderr, "gfs: %s\n", line);
}

static void
mount_node(unsigned node)
{
	static struct simlm_opts opts[2];
	const struct gfs_mount m = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &opts[node],
		.discard = rnd_below(&rnd, 2) == 0,
		.quota = GFS_QUOTA_ON,
		.log = log_line,
		.commit_us = rnd_below(&rnd, 2) ? 5000 : 0,
		.cache_bytes = rnd_below(&rnd, 2) ? MIB / 4 : 0 };
	char why[256];

	opts[node] = (struct simlm_opts){ pair.lm, node + 1 };
	ATF_REQUIRE_EQ_MSG(0,
	    gfs_mount(vol_env(), &m, &pair.fs[node], why, sizeof(why)),
	    "mount: %s", why);
	pair.root[node] = gfs_root(pair.fs[node]);
	dev_set_traits(pair.fs[node]->dev, SECTOR, true);
	dev_set_hook(pair.fs[node]->dev, judge_request, pair.fs[node]);
	held_enable(pair.fs[node], 0);
	unload_always(pair.fs[node]);
}

static void
make_images(void)
{
	const struct gfs_usage u = { .id = user.uid,
		.limit = (4ULL + rnd_below(&rnd, 12)) * MIB };
	const struct stat st = { .st_uid = user.uid };
	struct ginode *ballast = pair_file(pair.root[0], "ballast", 0, 0);
	struct gfs *fs = pair.fs[0];
	uint64_t n = (vol_free(fs) << fs->bshift) - 12ULL * MIB;

	/* The simulated disk fills discarded blocks with foreign data. */
	ATF_REQUIRE_EQ(0, gfs_fallocate(ballast, 0, 0, n));
	ATF_REQUIRE_EQ(0,
	    gfs_fallocate(ballast, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		0, 2ULL * MIB));
	gfs_iput(ballast);
	ATF_REQUIRE_EQ(0, gfs_trim(fs, 0, UINT64_MAX, 0, &n));
	ATF_REQUIRE_EQ(0, gfs_quota_set(fs, &u, GFS_QUOTA_LIMIT));
	for (unsigned i = 0; i < IMAGES; i++) {
		images[0][i] = pair_file(pair.root[0], &"ab"[i], 0, 0);
		images[1][i] = pair_find(pair.root[1], &"ab"[i]);
		ATF_REQUIRE_EQ(0, gfs_setattr(images[0][i], &st, GFS_SET_UID));
		ATF_REQUIRE_EQ(0, resize(images[0][i], SECTORS));
	}
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
}

static void
verify_images(void)
{
	struct call c = { .node = 1, .n = SECTORS };

	c.buf = dev_alloc((size_t)SECTORS * SECTOR);
	for (; c.image < IMAGES; c.image++) {
		c.ip = images[1][c.image];
		c.s = model[c.image];
		verify_sectors(&c);
	}
	dev_free(c.buf);
}

static void
kill_node(void)
{
	dead = true;
	simlm_lose(pair.lm, 1);
	gfs_abort(pair.fs[0], "killed by the test");
	for (unsigned i = 0; i < IMAGES; i++)
		for (struct sector *s = model[i]; s < model[i] + SECTORS; s++)
			s->unsure |= s->synced != s->changed;
	/* Its last writes land before the fence. */
	env_sleep(vol_env(), 10000 + rnd_below(&rnd, 2) * 2000000);
	simlm_fence(pair.lm, 1);
}

static struct sim_fate
any_order(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	return (struct sim_fate){ .error = 0 };
}

static void
random_run(void *arg)
{
	unsigned death = faulty ? UINT_MAX : rnd_below(&rnd, 2 * STEPS);
	uint64_t until;

	env_sleep(vol_env(), 30000000); /* for release_idle() */
	env_sim_latency(vol_env(), 300, rnd.s);
	env_sim_preempt(vol_env(), 3);
	pair.lm = simlm_new(vol_env(), rnd.s, 100);
	mount_node(0);
	mount_node(1);
	make_images();
	env_sim_disk(vol_env(), any_order, NULL);
	for (running = 0; running < 2 * (GUESTS + 1); running++)
		ATF_REQUIRE(
		    env_spawn(vol_env(), running < 2 ? admin_main : guest_main,
			running % 2 ? &pair : NULL, "guest") != NULL);
	for (until = env_now(vol_env()) + 600000000; running > 0;) {
		ATF_REQUIRE_MSG(env_now(vol_env()) < until, "a call hangs");
		if (!dead && steps >= death)
			kill_node();
		if (faulty && rnd_below(&rnd, fault == SOUND ? 300 : 30) == 0)
			fault = fault == SOUND ? 1 + rnd_below(&rnd, 2) : SOUND;
		env_sleep(vol_env(), 500);
	}
	fault = SOUND;
	faulty = false;
	verify_images();
	(void)fprintf(stderr, "%u groups, %ju unloads, %u refusals%s\n",
	    pair.fs[1]->rgrps->n, (uintmax_t)pair.fs[1]->rgrps->unloads,
	    refusals, dead ? ", a death" : "");
	for (unsigned i = 0; i < 2 * IMAGES; i++)
		gfs_iput(images[i % 2][i / 2]);
	if (dead)
		pair_bury(0);
	while (simlm_busy(pair.lm))
		env_sleep(vol_env(), 1000);
	pair_down();
}

ATF_TC_WITHOUT_HEAD(seeds);
ATF_TC_BODY(seeds, tc)
{
	uint64_t seed = vol_seed(1);

	for (unsigned i = vol_rounds(6); i > 0; i--, seed++) {
		(void)fprintf(stderr, "seed %ju\n", (uintmax_t)seed);
		rnd.s = seed;
		memset(model, 0, sizeof(model));
		steps = refusals = version = 0;
		dead = false;
		faulty = seed % 3 == 0;
		vol_make(PAIR_IMG, VOLUME_MIB, seed % 2 ? 4096 : 1024, 2);
		vol_run(random_run, NULL);
		vol_fsck(PAIR_IMG);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, seeds);
	return atf_no_error();
}
