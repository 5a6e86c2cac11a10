/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See trio.h. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/array.h"
#include "env_sim.h"
#include "replayable.h"
#include "trio.h"

#define NEVER_US    3600000000UL
#define DEADLINE_US 600000000UL
#define BSIZE	    4096UL

/* A block before a write that is not stable yet. */
struct unstable {
	struct trio_node *node;
	uint64_t id, blkno;
	bool ended, covered; /* by the flush in flight */
	uint8_t old[BSIZE];
};

struct request {
	struct trio_node *node;
	uint64_t id;
};

struct known {
	struct trio_node *node;
	const char *name;
	struct ginode *ip;
};

struct trio trio;

static struct unstable *cache;
static struct request *requests; /* in flight */
static struct known known[32];
static size_t ncache, cache_room, nrequests, requests_room, nknown;
static struct trio_node *submitter;
static struct lm_ops checking;
static struct waitq going_down;
static int fd;

static void
abort_dead(void *arg)
{
	for (struct trio_node *n = trio.node; n < trio.node + TRIO_NODES; n++) {
		if (n->dead && !trio.unnoticed)
			simlm_kill(trio.lm, n->opts.node);
		if (n->dead)
			gfs_abort(n->fs, "killed by the test");
	}
}

void
trio_cut(void)
{
	for (struct trio_node *n = trio.node; n < trio.node + TRIO_NODES; n++)
		n->dead |= n->mortal;
	for (size_t i = ncache; trio.loses && i-- > 0;)
		if (cache[i].node->dead)
			ATF_REQUIRE(pwrite(fd, cache[i].old, BSIZE,
					(off_t)(cache[i].blkno * BSIZE)) ==
			    (ssize_t)BSIZE);
	replayable_reread();
	trio.countdown = 0;
	ATF_REQUIRE(env_spawn(vol_env(), abort_dead, NULL, "cut") != NULL);
}

static int
judge_request(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	struct trio_node *n = arg;

	if (op != IO_READ && n->mortal && trio.countdown > 0 &&
	    --trio.countdown == 0) {
		trio.fatal_op = op;
		trio_cut();
	}
	if (n->dead)
		return EIO;
	if (data != NULL && off <= trio.unmapped * BSIZE &&
	    trio.unmapped * BSIZE < off + len)
		return trio.write_error != 0 ? trio.write_error : ENOSPC;
	submitter = n;
	return 0;
}

static void
begin_request(uint64_t id, enum io_op op, uint64_t off, size_t len)
{
	struct trio_node *n = submitter;
	struct unstable *u;

	n->trips += n->in_flight++ == 0;
	ATF_REQUIRE(ARRAY_GROW(requests, requests_room, nrequests));
	requests[nrequests++] = (struct request){ n, id };
	for (size_t i = 0; op == IO_FLUSH && i < ncache; i++)
		cache[i].covered |= cache[i].node == n && cache[i].ended;
	for (size_t at = 0; op == IO_WRITE && at < len; at += BSIZE) {
		ATF_REQUIRE(ARRAY_GROW(cache, cache_room, ncache));
		u = &cache[ncache++];
		*u = (struct unstable){ .node = n,
			.id = id,
			.blkno = (off + at) / BSIZE };
		ATF_REQUIRE(pread(fd, u->old, BSIZE, (off_t)(off + at)) ==
		    (ssize_t)BSIZE);
		n->blocks++;
	}
}

static void
end_request(uint64_t id, enum io_op op)
{
	struct trio_node *n;
	size_t i = 0, kept = 0;

	while (i < nrequests && requests[i].id != id)
		i++;
	if (i == nrequests)
		return; /* it began before trio_up() returned */
	n = requests[i].node;
	n->in_flight--;
	requests[i] = requests[--nrequests];
	for (i = 0; i < ncache; i++) {
		cache[i].ended |= cache[i].id == id;
		if (op == IO_FLUSH && cache[i].node == n && cache[i].covered)
			continue;
		if (kept++ != i)
			cache[kept - 1] = cache[i];
	}
	ncache = kept;
}

static void
trace_request(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	replayable_trace(arg, id, ended, op, off, data, len);
	if (ended)
		end_request(id, op);
	else
		begin_request(id, op, off, len);
}

/* glops.1, for the dinode. */
static void
check_demotion(struct lm_lock *l, enum lm_mode mode)
{
	const struct glock *gl =
	    (struct glock *)(void *)((char *)l - offsetof(struct glock, lm));

	if (l->name[7] != '0' + GL_INODE || gl->state == GLS_UN ||
	    mode == LM_EX)
		return;
	for (size_t i = 0; i < ncache; i++)
		ATF_REQUIRE_MSG(cache[i].blkno != gl->number ||
			cache[i].node->fs != gl->fs,
		    "the lock falls before its dinode is stable");
	ATF_REQUIRE_MSG(!replayable_differs(gl->number),
	    "the lock falls before its dinode is home");
}

static int
check_lock(struct lm *lm, struct lm_lock *l, enum lm_mode mode, unsigned flags)
{
	check_demotion(l, mode);
	return lm_sim.lock(lm, l, mode, flags);
}

static int
check_unlock(struct lm *lm, struct lm_lock *l, unsigned flags)
{
	check_demotion(l, LM_NL);
	return lm_sim.unlock(lm, l, flags);
}

static void
log_line(void *arg, const char *line)
{
	const struct trio_node *n = arg;

	(void)fprintf(stderr, "node %u: %s\n", n->opts.node, line);
}

/* Retries and timers would keep a blocked test running for ever. */
static void
watch_deadline(void *arg)
{
	ATF_REQUIRE_MSG(env_wait(vol_env(), &going_down,
			    env_now(vol_env()) + DEADLINE_US) == 0,
	    "a call does not return");
}

void
trio_make(void)
{
	vol_make(TRIO_IMG, TRIO_MIB, BSIZE, TRIO_NODES);
}

void
trio_up(uint64_t commit_us)
{
	struct gfs_mount gm = { .device = TRIO_IMG,
		.fd = -1,
		.lm = &checking,
		.commit_us = commit_us != 0 ? commit_us : NEVER_US,
		.log = log_line };
	char why[256];

	memset(&trio, 0, sizeof(trio));
	ncache = nrequests = nknown = 0;
	checking = lm_sim;
	trio.lm = simlm_new(vol_env(), vol_seed(1), 10);
	env_sim_fixed(vol_env(), 200);
	for (struct trio_node *n = trio.node; n < trio.node + TRIO_NODES; n++) {
		n->opts = (struct simlm_opts){ trio.lm,
			(unsigned)(n - trio.node) + 1 };
		gm.lm_opts = &n->opts;
		gm.log_arg = n;
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &n->fs, why, sizeof(why)),
		    "mount: %s", why);
		n->root = gfs_root(n->fs);
		held_enable(n->fs, 0);
		dev_set_hook(n->fs->dev, judge_request, n);
	}
	fd = open(TRIO_IMG, O_RDWR | O_CLOEXEC);
	ATF_REQUIRE(fd != -1);
	replayable_open(TRIO_IMG);
	replayable_learn(trio.node[0].fs);
	env_sim_trace(vol_env(), trace_request, NULL);
	waitq_init(&going_down);
	ATF_REQUIRE(
	    env_spawn(vol_env(), watch_deadline, NULL, "deadline") != NULL);
	checking.lock = check_lock;
	checking.unlock = check_unlock;
}

struct ginode *
trio_find(struct trio_node *n, const char *name)
{
	struct known *k;
	int error;

	for (k = known; k < known + nknown; k++)
		if (k->node == n && strcmp(k->name, name) == 0)
			return n->dead ? NULL : k->ip;
	ATF_REQUIRE(nknown < NITEMS(known));
	*k = (struct known){ n, name, NULL };
	error = gfs_lookup(n->root, name, &k->ip);
	ATF_REQUIRE_MSG(error == 0 || n->dead, "%s: %s", name, strerror(error));
	nknown += error == 0;
	return n->dead ? NULL : k->ip;
}

void
trio_down(void)
{
	trio.countdown = 0;
	while (nknown > 0)
		gfs_iput(known[--nknown].ip);
	for (struct trio_node *n = trio.node; n < trio.node + TRIO_NODES; n++) {
		gfs_iput(n->root);
		if (n->dead)
			(void)gfs_unmount(n->fs);
		else
			vol_unmount(n->fs);
	}
	env_wake_all(vol_env(), &going_down);
	simlm_free(trio.lm);
	env_sim_trace(vol_env(), NULL, NULL);
	(void)close(fd);
}
