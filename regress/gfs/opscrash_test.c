/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves what is left after a power cut at any write: the next mount replays
 * the journal to a tree that existed at some moment after the last sync, with
 * every operation either done or not done; what was synced is there, byte for
 * byte; no file shows what its blocks held before, nor misses what was discarded;
 * and fsck.gfs2 finds nothing.  Writes that the device had not been told to flush may be lost.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/journal/cache_int.h"
#include "libgfs/common/fs.h"
#include "regress/rig/gfs/powercut.h"
#include "regress/rig/gfs/unload.h"
#include "regress/rig/gfs/volume.h"

#define BASE "base.img"
#define IMG  "vol.img"

struct crash {
	struct model m;
	struct rnd r;
	struct plug plug;
	bool latency;
	uint64_t *digests; /* of every moment since the last sync */
	unsigned ndigests;
	unsigned compared;
	unsigned lost; /* moments that the crash undid */
};

static void
moment(struct crash *c)
{
	c->digests =
	    reallocarray(c->digests, c->ndigests + 1, sizeof(*c->digests));
	ATF_REQUIRE(c->digests != NULL);
	c->digests[c->ndigests++] = model_digest(&c->m);
}

/* Commits at any time, so that operations meet a flush in flight. */
struct syncer {
	struct gfs *fs;
	struct waitq wq;
	bool stop, ended;
};

static void
syncer_main(void *arg)
{
	struct syncer *s = arg;

	while (!s->stop && gfs_sync(s->fs) == 0)
		env_sleep(vol_env(), 500);
	s->ended = true;
	env_wake_all(vol_env(), &s->wq);
}

static void
syncer_start(struct syncer *s, struct gfs *fs)
{
	memset(s, 0, sizeof(*s));
	s->fs = fs;
	waitq_init(&s->wq);
	ATF_REQUIRE(env_spawn(vol_env(), syncer_main, s, "syncer") != NULL);
}

static void
syncer_stop(struct syncer *s)
{
	s->stop = true;
	while (!s->ended)
		env_wait(vol_env(), &s->wq, UINT64_MAX);
}

static void
until_power_cut(void *arg)
{
	struct crash *c = arg;
	struct gfs *fs = vol_mount(IMG);
	struct syncer syncer = { .ended = true };
	uint64_t trimmed;
	unsigned i;

	/* held.3: a log header is then a plain write and a flush. */
	if (c->plug.countdown % 2 == 0)
		held_enable(fs, 0);
	if (c->plug.countdown % 3 != 0)
		unload_always(fs);
	plug_in(&c->plug, fs->dev);
	if (c->latency) {
		env_sim_latency(vol_env(), 3000, c->r.s);
		syncer_start(&syncer, fs);
	}
	moment(c);
	for (i = 0; i < 3000 && !c->m.dead; i++) {
		if (rnd_below(&c->r, 40) == 0 && gfs_sync(fs) == 0) {
			c->ndigests = 0;
			model_safe(&c->m);
			moment(c);
		}
		if (rnd_below(&c->r, 4) == 0)
			model_op_datasync(&c->m, fs, &c->r);
		if (rnd_below(&c->r, 3) == 0)
			model_op_direct(&c->m, fs, &c->r);
		if (rnd_below(&c->r, 200) == 0)
			(void)gfs_trim(fs, 0, UINT64_MAX, 0, &trimmed);
		if (rnd_below(&c->r, 30) == 0)
			env_sleep(vol_env(), rnd_below(&c->r, 2000000));
		if (c->plug.dead)
			break;
		model_step(&c->m, fs, &c->r);
		moment(c);
	}
	ATF_REQUIRE(i < 100 || fs->rgrps->recent_max + fs->rgrps->unloads > 0);
	gfs_abort(fs, "power cut");
	c->plug.dead = true;
	syncer_stop(&syncer);
	(void)gfs_unmount(fs);
	env_sim_trace(vol_env(), NULL, NULL);
}

/*
 * Inodes that the cut caught between their last name and their freeing are
 * found by whoever looks for space next.
 */
static void
reap(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs), *ip;
	int error;

	error =
	    gfs_create(root, "a probe", S_IFREG, 0, 0, NULL, NULL, true, &ip);
	ATF_REQUIRE_MSG(error == 0 || error == ENOSPC, "%s", strerror(error));
	if (error == 0) {
		gfs_iput(ip);
		ATF_REQUIRE_EQ(0, gfs_unlink(root, "a probe"));
	}
	gfs_iput(root);
}

static void
after_power_cut(void *arg)
{
	struct crash *c = arg;
	struct gfs *fs = vol_mount(IMG);
	uint64_t now = tree_digest(fs);
	unsigned i;

	for (i = c->ndigests; i-- > 0 && c->digests[i] != now;)
		c->lost++;
	ATF_REQUIRE_MSG(c->lost < c->ndigests,
	    "a tree that never existed (%u moments since the last sync)",
	    c->ndigests);
	c->compared = model_check_safe(&c->m, fs);
	reap(fs);
	vol_unmount(fs);
}

/* Leaves so little space that what is freed is soon used again. */
static void
fill(void *arg)
{
	static uint8_t buf[65536];
	struct gfs *fs = vol_mount(BASE);
	struct ginode *root = gfs_root(fs), *ip;
	struct statvfs st;
	size_t put;

	memset(buf, 'f', sizeof(buf));
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "filler", S_IFREG, 0, 0, NULL, NULL, true, &ip));
	for (;;) {
		ATF_REQUIRE_EQ(0, gfs_statfs(fs, &st));
		if (st.f_bfree * st.f_bsize < 1200000)
			break;
		ATF_REQUIRE_EQ(0,
		    gfs_write(ip, buf, sizeof(buf), 0, true, &put));
	}
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

static void
crashes(unsigned bsize, uint64_t seed, unsigned rounds)
{
	unsigned i, compared = 0, lost = 0;
	struct crash c;

	seed = vol_seed(seed);
	rounds = vol_rounds(rounds);
	vol_make_filled(BASE, 20, bsize, MODEL_STALE);
	vol_run(fill, NULL);
	for (i = 0; i < rounds; i++) {
		vol_copy(BASE, IMG);
		memset(&c, 0, sizeof(c));
		c.r.s = seed + i * 1000003u;
		model_init(&c.m);
		model_adopt(&c.m, "filler");
		c.latency = i % 2 == 1;
		vol_options = i % 4 >= 2;
		c.m.dying = true;
		c.m.enospc = true;
		c.plug.fd = open(IMG, O_RDWR);
		ATF_REQUIRE(c.plug.fd != -1);
		c.plug.countdown = rnd_below(&c.r, 1500);
		fprintf(stderr, "round %u: %u writes\n", i, c.plug.countdown);
		vol_run(until_power_cut, &c);
		plug_lose_some(&c.plug, &c.r);
		close(c.plug.fd);
		vol_check(IMG);
		vol_run(after_power_cut, &c);
		vol_fsck(IMG);
		compared += c.compared;
		lost += c.lost;
		model_free(&c.m);
		free(c.digests);
	}
	/* The test looked at something. */
	ATF_REQUIRE(compared > rounds && lost > rounds);
}

/*
 * A great file is cut while the log is flushed all the time, and then the
 * power.  The next one to lock it finishes the work: no block stays behind.
 */
#define CUT_SIZE 2000000

struct cut {
	struct plug plug;
	fsblkcnt_t empty; /* free blocks without the file */
	uint64_t seed;
	unsigned resumed;
};

static void
cut_prepare(void *arg)
{
	static uint8_t buf[CUT_SIZE];
	struct cut *c = arg;
	struct gfs *fs = vol_mount(BASE);
	struct ginode *root = gfs_root(fs), *ip;
	size_t n;

	c->empty = vol_free(fs);
	memset(buf, 'c', sizeof(buf));
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "great", S_IFREG, 0, 0, NULL, NULL, true, &ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, buf, sizeof(buf), 0, false, &n));
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

static void
cut_file(void *arg)
{
	struct cut *c = arg;
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs), *ip;
	struct stat st = { .st_size = 0 };
	struct syncer syncer;

	ATF_REQUIRE_EQ(0, gfs_lookup(root, "great", &ip));
	/* The tree is checked first; in a large cache the rest would take no time. */
	fs->cache->maxbufs = 8;
	dev_set_hook(fs->dev, plug_hook, &c->plug);
	env_sim_latency(vol_env(), 300, c->seed);
	syncer_start(&syncer, fs);
	(void)gfs_setattr(ip, &st, GFS_SET_SIZE);
	(void)gfs_sync(fs);
	gfs_abort(fs, "power cut");
	syncer_stop(&syncer);
	gfs_iput(ip);
	gfs_iput(root);
	(void)gfs_unmount(fs);
}

static void
cut_resume(void *arg)
{
	struct cut *c = arg;
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs), *ip;
	struct stat before, after;

	ATF_REQUIRE_EQ(0, gfs_lookup(root, "great", &ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &before));
	ATF_REQUIRE(before.st_size == 0 || before.st_size == CUT_SIZE);
	/* Any change takes the lock in EX. */
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &before, GFS_SET_MTIME));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &after));
	if (before.st_size == 0) {
		ATF_REQUIRE_EQ(before.st_blksize / 512, after.st_blocks);
		if (before.st_blocks > after.st_blocks)
			c->resumed++;
		ATF_REQUIRE_EQ(c->empty - 1, vol_free(fs));
	}
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0, gfs_unlink(root, "great"));
	gfs_iput(root);
	ATF_REQUIRE_EQ(c->empty, vol_free(fs));
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(cut_while_cutting);
ATF_TC_BODY(cut_while_cutting, tc)
{
	struct cut c;
	unsigned i;

	memset(&c, 0, sizeof(c));
	vol_make(BASE, 24, 512, 1);
	vol_run(cut_prepare, &c);
	for (i = 0; i < 40; i++) {
		vol_copy(BASE, IMG);
		c.plug.dead = false;
		c.plug.countdown = 5 * i;
		c.seed = i;
		vol_run(cut_file, &c);
		vol_check(IMG);
		vol_run(cut_resume, &c);
		vol_fsck(IMG);
	}
	ATF_REQUIRE_MSG(c.resumed > 2, "only %u were left half done",
	    c.resumed);
}

ATF_TC_WITHOUT_HEAD(power_cut_512);
ATF_TC_BODY(power_cut_512, tc)
{
	crashes(512, 100, 25);
}

ATF_TC_WITHOUT_HEAD(power_cut_1024);
ATF_TC_BODY(power_cut_1024, tc)
{
	crashes(1024, 200, 25);
}

ATF_TC_WITHOUT_HEAD(power_cut_4096);
ATF_TC_BODY(power_cut_4096, tc)
{
	crashes(4096, 300, 25);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, cut_while_cutting);
	ATF_TP_ADD_TC(tp, power_cut_512);
	ATF_TP_ADD_TC(tp, power_cut_1024);
	ATF_TP_ADD_TC(tp, power_cut_4096);
	return atf_no_error();
}
