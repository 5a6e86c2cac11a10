/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */
/*
 * Two simulated mounts of one volume; see pair.h.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/log_int.h"
#include "pair.h"

struct pair pair;

static struct lm_ops counting;
static struct simlm_opts opts[2];

static struct {
	bool armed;
	char name[LM_NAME_LEN];
	struct lm_lock *lock; /* or NULL */
	enum lm_mode mode;
	unsigned flags;
} late;

static unsigned
node_of(const struct lm *lm)
{
	return pair.fs[0] == NULL || lm != pair.fs[0]->lm;
}

static int
count_lock(struct lm *lm, struct lm_lock *l, enum lm_mode mode, unsigned flags)
{
	/* As glock_name() writes it. */
	unsigned type = (unsigned)(l->name[7] - '0');

	ATF_REQUIRE(type < NITEMS(pair.asked[0]));
	pair.asked[node_of(lm)][type]++;
	if (!late.armed || node_of(lm) != 0 ||
	    memcmp(l->name, late.name, LM_NAME_LEN) != 0)
		return lm_sim.lock(lm, l, mode, flags);
	late.armed = false;
	late.lock = l;
	late.mode = mode;
	late.flags = flags;
	return 0;
}

static int
count_unlock(struct lm *lm, struct lm_lock *l, unsigned flags)
{
	pair.given[node_of(lm)]++;
	return lm_sim.unlock(lm, l, flags);
}

void
pair_delay(enum glock_type type, uint64_t number)
{
	late.armed = true;
	glock_name(late.name, type, number);
}

void
pair_deliver(void)
{
	ATF_REQUIRE_MSG(late.lock != NULL, "the lock was not asked for");
	ATF_REQUIRE_EQ(0,
	    lm_sim.lock(pair.fs[0]->lm, late.lock, late.mode, late.flags));
	late.lock = NULL;
}

static int
refuse_sweep(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	const struct gfs *fs = arg;

	return op == IO_WRITE && fs->log != NULL && fs->log->sweeping ? ENOSPC :
									0;
}

void
pair_refuse_sweeps(unsigned node)
{
	dev_set_hook(pair.fs[node]->dev, refuse_sweep, pair.fs[node]);
}

static void
log_line(void *arg, const char *line)
{
	const struct simlm_opts *o = arg;

	(void)fprintf(stderr, "node %u: %s\n", o->node - 1, line);
}

void
pair_up(void)
{
	struct gfs_mount gm = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &counting,
		.commit_us = pair.commit_us,
		.sync = pair.sync,
		.cache_bytes = pair.cache_bytes,
		.log = log_line };
	char why[256];

	counting = lm_sim;
	counting.lock = count_lock;
	counting.unlock = count_unlock;
	pair.lm = simlm_new(vol_env(), vol_seed(1), 100);
	for (unsigned i = 0; i < 2; i++) {
		opts[i] = (struct simlm_opts){ pair.lm, i + 1 };
		gm.lm_opts = gm.log_arg = &opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &pair.fs[i], why, sizeof(why)),
		    "mount: %s", why);
		pair.root[i] = gfs_root(pair.fs[i]);
	}
	memset(pair.asked, 0, sizeof(pair.asked));
}

void
pair_down(void)
{
	for (unsigned i = 0; i < 2; i++) {
		if (pair.fs[i] == NULL)
			continue;
		gfs_iput(pair.root[i]);
		vol_unmount(pair.fs[i]);
		pair.fs[i] = NULL;
	}
	simlm_free(pair.lm);
}

void
pair_kill(unsigned node)
{
	simlm_kill(pair.lm, node + 1);
	gfs_abort(pair.fs[node], "killed by the test");
}

void
pair_bury(unsigned node)
{
	gfs_iput(pair.root[node]);
	(void)gfs_unmount(pair.fs[node]);
	pair.fs[node] = NULL;
}

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	env_sim_latency(vol_env(), 200, vol_seed(1));
	pair_up();
	(*body)();
	pair_down();
}

void
pair_run(void (*body)(void))
{
	vol_make(PAIR_IMG, 64, 4096, 2);
	vol_run(mounted, (void *)&body);
	vol_fsck(PAIR_IMG);
}

int
pair_write(struct ginode *ip, size_t size, uint8_t value)
{
	uint8_t buf[PAIR_MAX];
	size_t put;

	memset(buf, value, sizeof(buf));
	return gfs_write(ip, buf, size, 0, false, &put);
}

void
pair_expect(struct ginode *ip, size_t size, uint8_t value)
{
	uint8_t buf[PAIR_MAX];
	size_t got;

	ATF_REQUIRE_EQ(0, gfs_read(ip, buf, sizeof(buf), 0, &got));
	ATF_REQUIRE_EQ(size, got);
	for (size_t i = 0; i < got; i++)
		ATF_REQUIRE_MSG(buf[i] == value, "byte %zu is %u, not %u", i,
		    buf[i], value);
}

struct ginode *
pair_file(struct ginode *dir, const char *name, size_t size, uint8_t value)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, S_IFREG | 0600, 0, 0, NULL, NULL, true, &ip));
	ATF_REQUIRE_EQ(0, pair_write(ip, size, value));
	return ip;
}

struct ginode *
pair_find(struct ginode *dir, const char *name)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0, gfs_lookup(dir, name, &ip));
	return ip;
}
