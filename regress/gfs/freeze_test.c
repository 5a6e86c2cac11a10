/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the freeze with three simulated mounts, on which programs make every
 * kind of change.  No write may begin or end while the volume is frozen, a copy
 * must be clean and complete, and all programs must continue afterwards; also
 * if a node dies at any step.  SEED and ROUNDS select the runs.
 */

#include <linux/fs.h>

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "regress/rig/gfs/kernel.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"

#define IMG    "vol.img"
#define BASE   "base.img"
#define COPY   "copy.img"
#define SECOND UINT64_C(1000000)

enum {
	NODES = 3,
	BLOCK = 4096,
	SHARED = 3, /* files that all programs change */
	KINDS = 19  /* of changes */
};

struct node {
	struct simlm_opts opts;
	struct gfs *fs;
	struct ginode *root;
	struct kernel kernel;
	unsigned changes; /* that have returned */
	uint32_t stored;  /* the last store into a mapping */
	bool header_due;  /* its last header was that of a freeze */
};

static struct world {
	uint64_t seed;
	struct rnd rnd;
	struct simlm *lm;
	struct lm_ops ops;
	struct node node[NODES + 1];
	bool local;
	bool frozen; /* a write fails the test */
	bool stop;
	unsigned running, names;
	uint64_t id, requests;
	uint32_t stored[NODES]; /* before the freeze */
	bool copied;
	unsigned victim;
	uint64_t kill_at, steps;
	char why[256];
} w;

static _Alignas(BLOCK) uint8_t data[8 * BLOCK];

static unsigned
draw(unsigned n)
{
	return rnd_below(&w.rnd, n);
}

static void
nap(uint64_t us)
{
	env_sleep(vol_env(), us);
}

/* The oracle.  It also sees mounts that are starting, and writes that end. */
static void
trace(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *p, size_t len)
{
	w.requests++;
	ATF_REQUIRE_MSG(!w.frozen || op == IO_READ || op == IO_FLUSH,
	    "seed %llu: a write at %llu while frozen",
	    (unsigned long long)w.seed, (unsigned long long)off);
}

/* freeze.6.  Only a replay may come before the header. */
static int
hook(void *arg, enum io_op op, uint64_t off, const void *p, size_t len)
{
	struct node *n = arg;
	bool header =
	    op == IO_WRITE_FUA && meta_check(p, GFS2_METATYPE_LH) == OD_OK;
	uint32_t flags = header ? od_get32((const uint8_t *)p + 32) : 0;

	if (op == IO_READ || op == IO_FLUSH)
		return 0;
	ATF_REQUIRE_MSG(header || !n->header_due || n->fs->recovering,
	    "a write before the header");
	if (header && (flags & LHF_RECOVERY) == 0)
		n->header_due = (flags & LHF_FREEZE) != 0;
	return 0;
}

static void
log_line(void *arg, const char *line)
{
	(void)fprintf(stderr, "%llu node %u: %s\n",
	    (unsigned long long)env_now(vol_env()),
	    (unsigned)((struct node *)arg - w.node), line);
}

static int
try_up(unsigned i, bool readonly)
{
	struct node *n = &w.node[i];
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = w.local ? &lm_none : &w.ops,
		.lm_opts = &n->opts,
		.readonly = readonly,
		.strictatime = true,
		.discard = true,
		.quota = GFS_QUOTA_ON,
		.log = log_line,
		.log_arg = n };
	struct gfs *fs;
	int error;

	*n = (struct node){ .opts = { w.lm, i + 1 } };
	error = gfs_mount(vol_env(), &gm, &fs, w.why, sizeof(w.why));
	if (error != 0)
		return error;
	n->fs = fs;
	n->root = gfs_root(fs);
	dev_set_hook(fs->dev, hook, n);
	return 0;
}

static void
up(unsigned i)
{
	ATF_REQUIRE_MSG(try_up(i, false) == 0, "%s", w.why);
}

static void
down(unsigned i)
{
	struct node *n = &w.node[i];

	if (n->fs == NULL)
		return;
	gfs_iput(n->root);
	if (gfs_withdrawn(n->fs, NULL) && (w.victim >> i & 1) != 0)
		(void)gfs_unmount(n->fs);
	else
		vol_unmount(n->fs);
	n->fs = NULL;
}

static void
kill_node(unsigned i)
{
	w.victim |= 1u << i;
	simlm_end(w.lm, i + 1, SIMLM_POWER, draw(2) * (uint64_t)draw(200000));
	gfs_abort(w.node[i].fs, "killed by the test");
}

/* Programs. */

static int
open_file(struct node *n, const char *name, struct ginode **ip)
{
	int error = gfs_lookup(n->root, name, ip);

	return error != ENOENT ? error :
				 gfs_create(n->root, name, S_IFREG | 0666, 0, 0,
				     NULL, NULL, false, ip);
}

static int
put_file(struct node *n, const char *name, size_t len)
{
	struct ginode *ip;
	size_t put;
	int error = open_file(n, name, &ip);

	if (error != 0)
		return error;
	error = gfs_write(ip, data, len, 0, false, &put);
	gfs_iput(ip);
	return error;
}

static int
change_file(struct gfs *fs, struct ginode *ip, unsigned kind)
{
	struct gfs_write wr = { .buf = data,
		.len = BLOCK,
		.direct = kind == 1 };
	const struct stat st = { .st_uid = draw(4),
		.st_size = 2 * BLOCK + draw(8 * BLOCK) };
	const struct gfs_usage u = { .id = draw(4), .limit = 1 << 30 };
	struct statvfs vfs;
	uint64_t n;
	size_t got;

	switch (kind) {
	case 0:
	case 1:
		return gfs_write_as(ip, &wr);
	case 2:
		return gfs_write(ip, data, sizeof(data), 0, true, &got);
	case 3:
		return gfs_setattr(ip, &st, GFS_SET_SIZE);
	case 4:
		return gfs_setattr(ip, &st, GFS_SET_UID);
	case 5:
		return gfs_setxattr(ip, "user.a", data, draw(2 * BLOCK), 0);
	case 6:
		return gfs_fallocate(ip, 0, 0, 100ul * BLOCK);
	case 7:
		return gfs_setflags(ip, draw(2) * FS_NOATIME_FL);
	case 8:
		return gfs_read(ip, data, 1, 0, &got);
	case 9:
		return gfs_fsync(ip, draw(2));
	case 10:
		return gfs_quota_set(fs, &u, GFS_QUOTA_LIMIT);
	case 11:
		return gfs_trim(fs, draw(60u << 20), 1 << 16, 0, &n);
	default:
		return gfs_statfs(fs, &vfs);
	}
}

/* The names are the program's own, so no other one keeps a removed file. */
static int
change(struct node *n, unsigned self)
{
	unsigned kind = draw(KINDS);
	struct ginode *ip = NULL;
	char a[16], b[16];
	int error;

	(void)snprintf(a, sizeof(a), "a%u", self);
	(void)snprintf(b, sizeof(b), "b%u", self);
	switch (kind) {
	case 13:
		return put_file(n, a, sizeof(data));
	case 14:
		return gfs_rename(n->root, a, n->root, b, 0);
	case 15:
		return gfs_unlink(n->root, b);
	case 16:
		error = gfs_lookup(n->root, a, &ip);
		if (error == 0)
			error = gfs_link(ip, n->root, b);
		break;
	case 17:
		error = gfs_create(n->root, b, S_IFLNK | 0777, 0, 0, "target",
		    NULL, true, &ip);
		break;
	default:
		(void)snprintf(a, sizeof(a), "s%u", draw(SHARED));
		error = open_file(n, a, &ip);
		if (error == 0)
			error = change_file(n->fs, ip, kind);
		break;
	}
	if (ip != NULL)
		gfs_iput(ip);
	return error;
}

static void
program(void *arg)
{
	unsigned self = w.names++;
	struct node *n = arg;
	int error;

	while (!w.stop) {
		error = change(n, self);
		if (gfs_withdrawn(n->fs, NULL))
			break;
		ATF_REQUIRE_MSG(error == 0 || error == ENOENT ||
			error == EEXIST,
		    "seed %llu: %s", (unsigned long long)w.seed,
		    strerror(error));
		n->changes++;
		nap(draw(20000));
	}
	w.running--;
}

/* All nodes count in one mapped page, and write beside it. */
static void
mapper(void *arg)
{
	struct node *n = arg;
	struct kfile *f = &n->kernel.file[0];
	uint64_t off = 4 * (uint64_t)(n - w.node);

	kernel_open(f, true);
	while (!w.stop) {
		ATF_REQUIRE(kernel_store(f, off, n->stored + 1));
		n->stored++;
		if (draw(4) == 0)
			kernel_write(f, KERNEL_PAGE, data, 4, 0);
		nap(draw(20000));
	}
	kernel_close(f, true);
	w.running--;
}

static void
spawn(void (*fn)(void *), void *arg)
{
	w.running++;
	ATF_REQUIRE(env_spawn(vol_env(), fn, arg, "program") != NULL);
}

static void
await_programs(void)
{
	w.stop = true;
	for (unsigned i = 0; w.running > 0; i++) {
		ATF_REQUIRE_MSG(i < 200, "seed %llu: programs are stuck",
		    (unsigned long long)w.seed);
		nap(SECOND / 10);
	}
	w.stop = false;
}

/* Fails unless every living node can change the volume within this time. */
static void
expect_thawed(uint64_t us)
{
	uint64_t end = env_now(vol_env()) + us;

	for (unsigned i = 0; i < NODES; i++)
		ATF_REQUIRE(w.node[i].fs == NULL ||
		    put_file(&w.node[i], "thawed", 1) == 0 ||
		    (w.victim >> i & 1) != 0);
	ATF_REQUIRE_MSG(env_now(vol_env()) < end, "seed %llu: thawed late",
	    (unsigned long long)w.seed);
}

static int
freeze(unsigned i, uint64_t limit)
{
	char why[256];
	int error = gfs_freeze(w.node[i].fs, limit, &w.id, why, sizeof(why));

	w.frozen |= error == 0 && !gfs_withdrawn(w.node[i].fs, NULL);
	(void)strlcpy(w.why, why, sizeof(w.why));
	return error;
}

static int
thaw(unsigned i)
{
	w.frozen = false;
	return gfs_thaw(w.node[i].fs, w.id, w.why, sizeof(w.why));
}

#define MUST(call)                                                             \
	ATF_REQUIRE_MSG((call) == 0, "seed %llu: %s",                          \
	    (unsigned long long)w.seed, w.why)

/* Runs. */

static void
check_copy(void *arg)
{
	struct gfs *fs = vol_mount(COPY);
	struct ginode *root = gfs_root(fs), *ip;
	uint32_t stored[NODES];
	char name[16];
	size_t got;

	for (unsigned i = 0; i < (w.local ? 1 : NODES); i++) {
		if ((w.victim >> i & 1) != 0)
			continue;
		(void)snprintf(name, sizeof(name), "last%u", i);
		ATF_REQUIRE_EQ(0, gfs_lookup(root, name, &ip));
		ATF_REQUIRE_EQ(0, gfs_read(ip, data, sizeof(data), 0, &got));
		ATF_CHECK(got == sizeof(data) && data[got - 1] == 'x');
		gfs_iput(ip);
		ATF_REQUIRE_EQ(0, gfs_lookup(root, "0", &ip));
		ATF_REQUIRE_EQ(0,
		    gfs_read(ip, stored, sizeof(stored), 0, &got));
		ATF_CHECK(got == sizeof(stored) && stored[i] >= w.stored[i]);
		gfs_iput(ip);
	}
	gfs_iput(root);
	vol_unmount(fs);
}

/* The contents that the copy must have; none of them is synced. */
static void
write_last(void)
{
	char name[16];

	data[sizeof(data) - 1] = 'x';
	for (unsigned i = 0; i < NODES && w.node[i].fs != NULL; i++) {
		(void)snprintf(name, sizeof(name), "last%u", i);
		ATF_REQUIRE_EQ(0, put_file(&w.node[i], name, sizeof(data)));
	}
	for (unsigned i = 0; i < NODES; i++)
		w.stored[i] = w.node[i].stored;
}

static void
take_copy(void)
{
	vol_copy(IMG, COPY);
	w.copied = true;
}

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	env_sim_latency(vol_env(), 300, w.seed);
	env_sim_preempt(vol_env(), 3);
	env_sim_trace(vol_env(), trace, NULL);
	w.lm = simlm_new(vol_env(), w.seed, 300);
	for (unsigned i = 0; i < NODES; i++)
		up(i);
	memset(data, 0, sizeof(data));
	ATF_REQUIRE_EQ(0, put_file(&w.node[0], "0", 2ul * KERNEL_PAGE));
	ATF_REQUIRE_EQ(0, put_file(&w.node[0], "1", 1));
	ATF_REQUIRE_EQ(0, gfs_sync(w.node[0].fs));
	(*body)();
	await_programs();
	for (unsigned i = 0; i < NITEMS(w.node); i++)
		down(i);
	while (simlm_busy(w.lm))
		nap(SECOND / 10);
	simlm_free(w.lm);
}

static void
run(void (*body)(void), uint64_t seed, uint64_t kill_at)
{
	static bool made;

	w = (struct world){ .seed = seed,
		.rnd = { seed },
		.ops = lm_sim,
		.kill_at = kill_at };
	if (!made)
		vol_make(BASE, 64, BLOCK, NODES);
	made = true;
	vol_copy(BASE, IMG);
	vol_run(mounted, (void *)&body);
	vol_fsck(IMG);
	if (!w.copied)
		return;
	vol_fsck(COPY);
	vol_run(check_copy, NULL);
}

#define CASE(name, rounds)                                                     \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		for (unsigned i = 0; i < vol_rounds(rounds); i++)              \
			run(name##_body, vol_seed(1) + i, 0);                  \
	}

static void
read_everywhere(void)
{
	struct statvfs st;
	struct ginode *ip;
	uint8_t byte;
	size_t got;

	for (unsigned i = 0; i < NODES && w.node[i].fs != NULL; i++) {
		ATF_REQUIRE_EQ(0, gfs_statfs(w.node[i].fs, &st));
		for (unsigned k = 0; k < 2; k++) {
			ATF_REQUIRE_EQ(0,
			    gfs_lookup(w.node[i].root, k == 0 ? "0" : "last0",
				&ip));
			ATF_REQUIRE_EQ(0, gfs_read(ip, &byte, 1, 0, &got));
			ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
			gfs_iput(ip);
		}
	}
}

static void
busy_body(void)
{
	for (unsigned i = 0; i < NODES; i++) {
		kernel_start(&w.node[i].kernel, w.node[i].fs, &w.rnd,
		    w.seed % 2 == 0);
		spawn(mapper, &w.node[i]);
		spawn(program, &w.node[i]);
		spawn(program, &w.node[i]);
	}
	for (unsigned round = 0; round < 6; round++) {
		unsigned asker = draw(NODES);

		nap(draw(2) * (uint64_t)draw(SECOND / 2));
		write_last();
		MUST(freeze(asker, 60 * SECOND));
		if (round == 5)
			take_copy();
		/* Longer than every timer of a mount. */
		nap(draw(2) * (40 * SECOND));
		read_everywhere();
		MUST(thaw(asker));
		if (draw(2) == 0) {
			MUST(freeze(asker = draw(NODES), 60 * SECOND));
			MUST(thaw(asker));
		}
		expect_thawed(4 * SECOND);
	}
	await_programs();
	for (unsigned i = 0; i < NODES; i++)
		kernel_stop(&w.node[i].kernel, w.node[i].fs);
}
CASE(busy, 1)

static void
local_body(void)
{
	for (unsigned i = 0; i < NODES; i++)
		down(i);
	w.local = true;
	MUST(try_up(0, true));
	ATF_CHECK_EQ(EROFS, freeze(0, SECOND));
	down(0);
	up(0);
	for (unsigned i = 0; i < 4; i++)
		spawn(program, &w.node[0]);
	nap(SECOND / 2);
	write_last();
	MUST(freeze(0, 60 * SECOND));
	take_copy();
	nap(40 * SECOND);
	read_everywhere();
	MUST(thaw(0));
	expect_thawed(SECOND);
}
CASE(local, 1)

/* Deaths. */

static uint64_t
steps(void)
{
	return w.requests + simlm_messages(w.lm);
}

static void
killer(void *arg)
{
	unsigned victim = (unsigned)(w.seed % NODES);
	uint64_t from = steps();

	while (!w.stop && steps() - from + 1 < w.kill_at)
		nap(20);
	if (!w.stop) {
		w.frozen &= victim != 0;
		kill_node(victim);
	}
	w.running--;
}

static void
freeze_and_die(void)
{
	uint64_t from;
	int error;

	for (unsigned i = 0; i < NODES; i++)
		spawn(program, &w.node[i]);
	nap(SECOND / 10);
	write_last();
	from = steps();
	if (w.kill_at > 0)
		spawn(killer, NULL);
	error = freeze(0, 60 * SECOND);
	if (error == 0 && (w.victim & 1) == 0) {
		take_copy();
		nap(SECOND / 2);
		error = thaw(0);
	}
	w.frozen = false;
	MUST((w.victim & 1) != 0 ? 0 : error);
	expect_thawed(4 * SECOND);
	w.steps = steps() - from;
	await_programs();
	/* The survivors replay, and free what the victim left. */
	nap(3 * SECOND);
}

/* Kills each node at so many steps of a freeze and thaw, or with 0 at all. */
static void
kill_at_steps(unsigned count)
{
	for (uint64_t seed = vol_seed(1); seed < vol_seed(1) + NODES; seed++) {
		uint64_t total, stride;

		run(freeze_and_die, seed, 0);
		total = w.steps;
		stride = count == 0 ? 1 : MAX(total / count, 1u);
		for (uint64_t at = 1 + stride / 2; at < total; at += stride) {
			(void)fprintf(stderr, "seed %llu, step %llu of %llu\n",
			    (unsigned long long)seed, (unsigned long long)at,
			    (unsigned long long)total);
			run(freeze_and_die, seed, at);
		}
	}
}

ATF_TC_WITHOUT_HEAD(deaths);
ATF_TC_BODY(deaths, tc)
{
	for (unsigned i = 0; i < NODES; i++)
		run(freeze_and_die, vol_seed(1) + i, 150);
}

ATF_TC_WITHOUT_HEAD(many_deaths);
ATF_TC_BODY(many_deaths, tc)
{
	kill_at_steps(vol_rounds(12));
}

static void
lose_node(unsigned i)
{
	w.victim |= 1u << i;
	simlm_lose(w.lm, i + 1);
	gfs_abort(w.node[i].fs, "cut off by the test");
}

static void
fence_soon(void *arg)
{
	nap(3 * SECOND);
	simlm_fence(w.lm, (unsigned)((struct node *)arg - w.node) + 1);
	w.running--;
}

/* A lost node delays a freeze until its fence, and a lost asker the thaw. */
static void
fences_body(void)
{
	unsigned lost = 1 + draw(2), other = NODES - lost;

	write_last();
	lose_node(lost);
	ATF_CHECK_EQ(ETIMEDOUT, freeze(0, SECOND));
	ATF_CHECK(strstr(w.why, "awaits its fence") != NULL);
	ATF_CHECK(!gfs_frozen(w.node[other].fs));
	spawn(fence_soon, &w.node[lost]);
	MUST(freeze(0, 60 * SECOND));
	take_copy();
	lose_node(0);
	spawn(fence_soon, &w.node[0]);
	nap(2 * SECOND);
	w.frozen = false;
	expect_thawed(4 * SECOND);
}
CASE(fences, 1)

/* A snapshot has the same heads as a volume whose nodes all died frozen. */
static void
other_cluster_body(void)
{
	MUST(freeze(0, 60 * SECOND));
	for (unsigned i = 0; i < NODES; i++)
		kill_node(i);
	w.frozen = false;
	for (unsigned i = 0; i < NODES; i++)
		down(i);
	nap(SECOND);
	mmp_machine_id++;
	ATF_REQUIRE_EQ(EBUSY, try_up(0, false));
	/* The remedy of that message. */
	w.local = true;
	up(0);
	down(0);
	w.local = false;
	up(0);
}
CASE(other_cluster, 1)

/* Time limits. */

static void
expires_body(void)
{
	MUST(freeze(1, 2 * SECOND));
	ATF_CHECK_EQ(EBUSY, gfs_thaw(w.node[0].fs, 0, w.why, sizeof(w.why)));
	ATF_CHECK_EQ(ENOENT,
	    gfs_thaw(w.node[1].fs, w.id + 1, w.why, sizeof(w.why)));
	nap(SECOND);
	w.frozen = false;
	expect_thawed(2 * SECOND);
	ATF_CHECK_EQ(ETIME, thaw(1));
}
CASE(expires, 1)

/* The others get a limit of 1 s, as if the asker's machine were paused. */
static int
short_limit(struct lm *lm, struct lm_lock *l, enum lm_mode mode, unsigned flags)
{
	char name[LM_NAME_LEN];

	glock_name(name, GL_NONDISK, GLN_FREEZER);
	if (memcmp(name, l->name, sizeof(name)) == 0 && l->mode == LM_EX)
		od_put32(l->lvb + 8, 1000);
	return lm_sim.lock(lm, l, mode, flags);
}

static void
asker_hangs_body(void)
{
	w.ops.lock = short_limit;
	MUST(freeze(0, 60 * SECOND));
	nap(5 * SECOND);
	w.frozen = false;
	nap(2 * SECOND);
	ATF_REQUIRE(!gfs_frozen(w.node[1].fs) && !gfs_frozen(w.node[2].fs));
	ATF_CHECK_EQ(ETIME, thaw(0));
	expect_thawed(SECOND);
	MUST(freeze(2, 60 * SECOND));
	MUST(thaw(2));
}
CASE(asker_hangs, 1)

static void
stuck(void *arg)
{
	ATF_REQUIRE_EQ(0, gate_enter(arg, NULL));
	while (!w.stop)
		nap(SECOND / 10);
	gate_leave(arg);
	w.running--;
}

static void
change_hangs_body(void)
{
	for (unsigned i = 0; i < 2; i++) {
		spawn(stuck, w.node[i].fs);
		nap(1);
		ATF_CHECK_EQ(ETIMEDOUT, freeze(0, 2 * SECOND));
		expect_thawed(6 * SECOND);
		await_programs();
	}
	/* This node gives up before the asker does, and releases its lock. */
	spawn(stuck, w.node[1].fs);
	w.ops.lock = short_limit;
	ATF_CHECK_EQ(EBUSY, freeze(0, 60 * SECOND));
	ATF_CHECK(strstr(w.why, "is not clean") != NULL);
	w.frozen = false;
	await_programs();
	MUST(freeze(0, 60 * SECOND));
	MUST(thaw(0));
}
CASE(change_hangs, 1)

static void
killed_freeze(void *arg)
{
	ATF_CHECK_EQ(EINTR, freeze(0, 60 * SECOND));
	w.running--;
}

static void
killed_change(void *arg)
{
	ATF_CHECK_EQ(EINTR, put_file(&w.node[1], "never", 1));
	w.running--;
}

static void
callers_killed_body(void)
{
	struct fiber *f;

	for (uint64_t us = 1; us < 10000; us *= 3) {
		w.running++;
		f = env_spawn(vol_env(), killed_freeze, NULL, "freeze");
		nap(us);
		env_stop(vol_env(), f);
		await_programs();
		expect_thawed(SECOND);
	}
	MUST(freeze(0, 60 * SECOND));
	w.running++;
	f = env_spawn(vol_env(), killed_change, NULL, "change");
	nap(SECOND);
	env_stop(vol_env(), f);
	await_programs();
	MUST(thaw(0));
}
CASE(callers_killed, 1)

/* Other members. */

static void
rival(void *arg)
{
	unsigned i = (unsigned)((struct node *)arg - w.node);
	int error = freeze(i, 60 * SECOND);

	ATF_REQUIRE_MSG(error == 0 || error == EBUSY, "%s", w.why);
	if (error == 0) {
		w.names++;
		nap(3 * SECOND);
		w.id = 0;
		MUST(thaw(i));
	}
	w.running--;
}

static void
rivals_body(void)
{
	for (unsigned i = 0; i < 2 * NODES; i++)
		spawn(rival, &w.node[i % NODES]);
	await_programs();
	ATF_CHECK_EQ(1, w.names);
}
CASE(rivals, 1)

static void
old_version_body(void)
{
	struct gholder gh;

	gholder_init(&gh);
	ATF_REQUIRE_EQ(0,
	    glock_lock(w.node[1].fs, GL_NONDISK, GLN_FREEZE, GLS_SH,
		GLF_EXACT | GLF_NOCACHE, &gh));
	ATF_CHECK_EQ(EOPNOTSUPP, freeze(0, 60 * SECOND));
	w.frozen = false;
	expect_thawed(SECOND);
	glock_release(&gh);
	MUST(freeze(0, 60 * SECOND));
	MUST(thaw(0));
}
CASE(old_version, 1)

static void
joiner(void *arg)
{
	up((unsigned)((struct node *)arg - w.node));
	w.running--;
}

static void
leaver(void *arg)
{
	down((unsigned)((struct node *)arg - w.node));
	w.running--;
}

static void
grower(void *arg)
{
	uint64_t added;
	char why[256];

	sh("truncate -s +16M " IMG);
	ATF_CHECK_MSG(gfs_grow(arg, &added, why, sizeof(why)) == 0 && added > 0,
	    "%s", why);
	w.running--;
}

static void
hold_frozen(unsigned asker, void (*fn)(void *), void *arg)
{
	MUST(freeze(asker, 60 * SECOND));
	if (fn != NULL)
		spawn(fn, arg);
	nap(5 * SECOND);
	ATF_CHECK_EQ(1, w.running);
	MUST(thaw(asker));
	await_programs();
}

static void
members_body(void)
{
	hold_frozen(0, grower, w.node[1].fs);
	/* The fourth node waits for a new journal. */
	spawn(joiner, &w.node[3]);
	nap(SECOND);
	hold_frozen(1, NULL, NULL);
	hold_frozen(0, leaver, &w.node[2]);
	hold_frozen(0, joiner, &w.node[2]);
	/* A read-only mount can ask, and a tool gets no header meanwhile. */
	down(2);
	MUST(try_up(2, true));
	MUST(freeze(2, 60 * SECOND));
	glock_ask(w.node[2].fs, GL_SIGN, 0, GLS_EX, 0);
	nap(SECOND);
	/* Its unmount ends the freeze. */
	w.frozen = false;
	down(2);
	expect_thawed(SECOND);
}
CASE(members, 1)

/* Files whose last user goes while the volume is frozen are freed later. */
static void
orphans_body(void)
{
	struct ginode *ip[2];
	struct log_header h;
	fsblkcnt_t before;

	MUST(freeze(0, 60 * SECOND));
	before = vol_free(w.node[0].fs);
	MUST(thaw(0));
	for (unsigned i = 0; i < 2; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_tmpfile(w.node[i + 1].root, S_IFREG, NULL, &ip[i]));
	MUST(freeze(0, 60 * SECOND));
	kill_node(2);
	for (unsigned i = 0; i < 2; i++) {
		gfs_closed(ip[i]);
		gfs_iput(ip[i]);
	}
	nap(5 * SECOND);
	MUST(thaw(0));
	nap(40 * SECOND);
	ATF_CHECK_EQ(before, vol_free(w.node[0].fs));
	/* freeze.8 */
	ATF_REQUIRE_EQ(0,
	    recovery_head(w.node[0].fs, w.node[0].fs->journals[2], &h));
	ATF_CHECK_EQ(LHF_UNMOUNT, h.flags & (LHF_UNMOUNT | LHF_FREEZE));
}
CASE(orphans, 1)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, busy);
	ATF_TP_ADD_TC(tp, local);
	ATF_TP_ADD_TC(tp, deaths);
	ATF_TP_ADD_TC(tp, many_deaths);
	ATF_TP_ADD_TC(tp, fences);
	ATF_TP_ADD_TC(tp, other_cluster);
	ATF_TP_ADD_TC(tp, expires);
	ATF_TP_ADD_TC(tp, asker_hangs);
	ATF_TP_ADD_TC(tp, change_hangs);
	ATF_TP_ADD_TC(tp, callers_killed);
	ATF_TP_ADD_TC(tp, rivals);
	ATF_TP_ADD_TC(tp, old_version);
	ATF_TP_ADD_TC(tp, members);
	ATF_TP_ADD_TC(tp, orphans);
	return atf_no_error();
}
