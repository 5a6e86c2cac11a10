/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests calls whose caller is killed while it waits for other nodes.  The call
 * returns at once, is atomic whenever the signal comes, and leaks no lock.
 */

#include <errno.h>
#include <stdio.h>

#include "ipc/reason.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"

enum {
	NODES = 2,
	MOMENTS = 60,
	STEP_US = 150,
	LARGE = 300000
};

struct call {
	const char *name;
	int (*run)(struct gfs *);
	/* Has the call taken effect, as this mount sees it? */
	bool (*done)(struct gfs *);
};

static struct {
	struct simlm *lm;
	struct simlm_opts opts[NODES];
	struct gfs *fs[NODES];
} t;

static struct {
	const struct call *call;
	int error;
	bool ended;
} k;

static uint8_t data[LARGE];

static void
mount_node(unsigned node)
{
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &t.opts[node] };
	char why[256];

	t.opts[node].cluster = t.lm;
	t.opts[node].node = node + 1;
	ATF_REQUIRE_MSG(gfs_mount(vol_env(), &gm, &t.fs[node], why,
			    sizeof(why)) == 0,
	    "mount: %s", why);
}

static void
up(void)
{
	t.lm = simlm_new(vol_env(), 1, 500);
	for (unsigned i = 0; i < NODES; i++)
		mount_node(i);
}

static void
down(void)
{
	for (unsigned i = 0; i < NODES; i++)
		vol_unmount(t.fs[i]);
	simlm_free(t.lm);
}

static bool
blames_peer_after(uint64_t seconds)
{
	const struct lm_state *s = &t.fs[1]->state.sent;

	env_sleep(vol_env(), seconds * 1000000);
	gfs_tell(t.fs[1], IMG, 0, 0, 0);
	return s->ntroubles == 1 && s->troubles[0].kind == LM_WAITS &&
	    strstr(s->troubles[0].cause, WAIT_PEER_LOCK) != NULL;
}

static int
file(struct gfs *fs, const char *name, struct ginode **ip)
{
	struct ginode *root = gfs_root(fs);
	int error = gfs_lookup(root, name, ip);

	gfs_iput(root);
	return error;
}

static bool
is_there(struct gfs *fs, const char *name)
{
	struct ginode *ip;

	if (file(fs, name, &ip) != 0)
		return false;
	gfs_iput(ip);
	return true;
}

static off_t
size_of(struct gfs *fs, const char *name)
{
	struct ginode *ip;
	struct stat st = { 0 };

	ATF_REQUIRE_EQ(0, file(fs, name, &ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	gfs_iput(ip);
	return st.st_size;
}

static void
make(struct gfs *fs, const char *name, size_t len)
{
	struct ginode *root = gfs_root(fs), *ip;
	size_t n = 0;

	ATF_REQUIRE_EQ(0,
	    gfs_create(root, name, S_IFREG | 0600, 0, 0, NULL, NULL, true,
		&ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, data, len, 0, false, &n));
	ATF_REQUIRE_EQ(len, n);
	gfs_iput(ip);
	gfs_iput(root);
}

static int
call_create(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs), *ip;
	int error;

	error = gfs_create(root, "new", S_IFREG | 0600, 0, 0, NULL, NULL, true,
	    &ip);
	if (error == 0)
		gfs_iput(ip);
	gfs_iput(root);
	return error;
}

static bool
is_created(struct gfs *fs)
{
	return is_there(fs, "new");
}

static int
call_unlink(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs);
	int error = gfs_unlink(root, "old");

	gfs_iput(root);
	return error;
}

static bool
is_unlinked(struct gfs *fs)
{
	return !is_there(fs, "old");
}

static int
call_rename(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs);
	int error = gfs_rename(root, "old", root, "large", 0);

	gfs_iput(root);
	return error;
}

/* Exactly one of the two names has the file. */
static bool
is_renamed(struct gfs *fs)
{
	bool moved = size_of(fs, "large") == 100;

	ATF_REQUIRE_EQ(moved, !is_there(fs, "old"));
	return moved;
}

static int
call_truncate(struct gfs *fs)
{
	struct stat st = { .st_size = 5 };
	struct ginode *ip;
	int error = file(fs, "large", &ip);

	if (error != 0)
		return error;
	error = gfs_setattr(ip, &st, GFS_SET_SIZE);
	gfs_iput(ip);
	return error;
}

/* Only the size counts; the remaining blocks are freed later. */
static bool
is_truncated(struct gfs *fs)
{
	off_t size = size_of(fs, "large");

	ATF_REQUIRE(size == 5 || size == LARGE);
	return size == 5;
}

static int
call_write(struct gfs *fs)
{
	struct ginode *ip;
	size_t n = 0;
	int error = file(fs, "old", &ip);

	if (error != 0)
		return error;
	error = gfs_write(ip, data, LARGE, 0, false, &n);
	gfs_iput(ip);
	/* After a short write the size matches the returned count. */
	if (n > 0 && n < LARGE) {
		ATF_REQUIRE_EQ((off_t)n, size_of(t.fs[0], "old"));
		return EINTR;
	}
	return error;
}

static bool
is_written(struct gfs *fs)
{
	return size_of(fs, "old") == LARGE;
}

static const struct call calls[] = {
	{ "create", call_create, is_created },
	{ "unlink", call_unlink, is_unlinked },
	{ "rename", call_rename, is_renamed },
	{ "truncate", call_truncate, is_truncated },
	{ "write", call_write, is_written },
};

static void
caller(void *arg)
{
	k.error = k.call->run(t.fs[1]);
	k.ended = true;
}

/* Starts the call, and kills the caller after us microseconds. */
static void
kill_after(const struct call *c, uint64_t us)
{
	struct fiber *f;

	k.call = c;
	k.ended = false;
	f = env_spawn(vol_env(), caller, NULL, "caller");
	ATF_REQUIRE(f != NULL);
	if (us > 0)
		env_sleep(vol_env(), us);
	if (!k.ended)
		env_stop(vol_env(), f);
}

/*
 * The other node holds all locks; they are granted around the time of the kill.
 */
static void
any_moment(void *arg)
{
	unsigned done = 0, not = 0;

	up();
	for (unsigned c = 0; c < NITEMS(calls); c++)
		for (unsigned m = 0; m < MOMENTS; m++) {
			make(t.fs[0], "old", 100);
			make(t.fs[0], "large", LARGE);
			kill_after(&calls[c], (uint64_t)m * STEP_US);
			while (!k.ended)
				env_sleep(vol_env(), 1000);
			ATF_REQUIRE_MSG(k.error == 0 || k.error == EINTR,
			    "%s, killed after %u us: %s", calls[c].name,
			    m * STEP_US, strerror(k.error));
			/* Only truncate may take effect despite EINTR. */
			if (k.error == 0 || calls[c].run != call_truncate)
				ATF_REQUIRE_EQ_MSG(k.error == 0,
				    calls[c].done(t.fs[0]), "%s",
				    calls[c].name);
			ATF_REQUIRE_EQ(calls[c].done(t.fs[0]),
			    calls[c].done(t.fs[1]));
			done += k.error == 0;
			not += k.error != 0;
			for (unsigned i = 0; i < 3; i++) {
				static const char *const names[] = { "old",
					"large", "new" };
				struct ginode *root = gfs_root(t.fs[0]);

				if (is_there(t.fs[0], names[i]))
					ATF_REQUIRE_EQ(0,
					    gfs_unlink(root, names[i]));
				gfs_iput(root);
			}
		}
	ATF_CHECK(done > 0 && not > 0);
	down();
}

ATF_TC_WITHOUT_HEAD(whole_or_not);
ATF_TC_BODY(whole_or_not, tc)
{
	vol_make(IMG, 64, 4096, NODES);
	vol_run(any_moment, NULL);
	vol_fsck(IMG);
}

/* The other node keeps the lock: a killed caller does not wait for it. */
static void
never_granted(void *arg)
{
	struct ginode *root;
	struct gholder gh;

	up();
	make(t.fs[0], "old", 100);
	root = gfs_root(t.fs[0]);
	ATF_REQUIRE_EQ(0, inode_lock(root, GLS_EX, 0, &gh));
	for (unsigned c = 0; c < NITEMS(calls); c++) {
		kill_after(&calls[c], 200000);
		env_sleep(vol_env(), 1000);
		ATF_REQUIRE_MSG(k.ended, "%s waits on", calls[c].name);
		ATF_REQUIRE_EQ(EINTR, k.error);
	}
	/* The request outlives its callers, and so does its report. */
	ATF_REQUIRE(!blames_peer_after(1));
	ATF_REQUIRE(blames_peer_after(10));
	ATF_REQUIRE(!blames_peer_after(60));
	kill_after(&calls[0], 200000);
	ATF_REQUIRE(blames_peer_after(1));
	glock_release(&gh);
	gfs_iput(root);
	ATF_REQUIRE(!blames_peer_after(1));
	/* The next caller gets the locks that the killed ones requested. */
	ATF_REQUIRE_EQ(0, call_create(t.fs[1]));
	ATF_REQUIRE(is_created(t.fs[0]) && !is_unlinked(t.fs[0]));
	down();
}

ATF_TC_WITHOUT_HEAD(no_lock);
ATF_TC_BODY(no_lock, tc)
{
	vol_make(IMG, 64, 4096, NODES);
	vol_run(never_granted, NULL);
	vol_fsck(IMG);
}

/* The other node writes while this node's first read has no answer. */
static int
stall_read(void *ip, enum io_op op, uint64_t off, const void *buf, size_t len)
{
	const struct glock *gl = ((struct ginode *)ip)->gl;

	dev_set_hook(t.fs[1]->dev, NULL, NULL);
	ATF_REQUIRE(op == IO_READ && TAILQ_EMPTY(&gl->holders));
	ATF_REQUIRE_EQ(0, call_write(t.fs[0]));
	k.ended = true;
	return 0;
}

static void
stat_without_disk(void *arg)
{
	struct ginode *ip;
	struct stat st;

	up();
	make(t.fs[0], "old", 100);
	ATF_REQUIRE_EQ(0, file(t.fs[1], "old", &ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	ATF_REQUIRE_EQ(0, call_write(t.fs[0]));
	env_sleep(vol_env(), 3000000);
	dev_set_hook(t.fs[1]->dev, stall_read, ip);
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	ATF_REQUIRE(k.ended && st.st_size == LARGE);
	gfs_iput(ip);
	down();
}

/* I4 of inode.c */
ATF_TC_WITHOUT_HEAD(no_disk);
ATF_TC_BODY(no_disk, tc)
{
	vol_make(IMG, 64, 4096, NODES);
	vol_run(stat_without_disk, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, no_disk);
	ATF_TP_ADD_TC(tp, whole_or_not);
	ATF_TP_ADD_TC(tp, no_lock);
	return atf_no_error();
}
