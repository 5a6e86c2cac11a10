/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves mmap_lease.13: another node cannot change a file while the reader of
 * its last page waits for a processor, and can once that reader has run.
 */

#include <errno.h>

#include "libgfs/ops/mmap_lease_int.h"
#include "regress/rig/gfs/kernel.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"

#define IMG "vol.img"

enum {
	NODES = 2,
	HEAD = 4 * KERNEL_PAGE,
	STUCK_US = 20000000
};

static struct gfs *fs[NODES];
static struct {
	enum task_state state;
	uint64_t ran;
	bool overtaken;
} sender;

static enum task_state
sender_state(void *arg, uint32_t task, uint64_t *ran)
{
	*ran = sender.ran;
	return sender.state;
}

static void
resize(const char *name, off_t size)
{
	struct ginode *root = gfs_root(fs[0]), *ip;
	struct stat st = { .st_size = size };

	if (gfs_lookup(root, name, &ip) != 0)
		ATF_REQUIRE_EQ(0,
		    gfs_create(root, name, S_IFREG | 0600, 0, 0, NULL, NULL,
			true, &ip));
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
	gfs_iput(ip);
	gfs_iput(root);
}

static void
overtake(void *arg)
{
	resize("0", HEAD);
	sender.overtaken = true;
}

/* The sender asks for pages, and then gets no processor. */
static void
fill_and_starve(struct kfile *f, size_t first, size_t pages, int error)
{
	char buf[4 * KERNEL_PAGE];
	struct span s;
	size_t got;

	ATF_REQUIRE_EQ(error,
	    mmap_lease_fill(f->pages, &s, 0, buf, pages * KERNEL_PAGE,
		first * KERNEL_PAGE, &got));
	mmap_lease_filled(f->pages, &s);
	if (error != 0)
		ATF_REQUIRE(
		    env_spawn(vol_env(), overtake, NULL, "overtake") != NULL);
	env_sleep(vol_env(), sender.state == TASK_UNSEEN ? 1000000 : STUCK_US);
	ATF_REQUIRE_MSG(!sender.overtaken,
	    "the file changed after a fill of %zu pages at %zu", pages, first);
}

static void
starve(void)
{
	enum {
		SLEEPS,
		BLOCKS,
		COMPUTES,
		CLOSES,
		HIDES
	};
	static struct kernel k;
	struct kfile *f = &k.file[0];
	struct rnd rnd = { 1 };

	resize("0", HEAD);
	resize("1", HEAD);
	kernel_start(&k, fs[1], &rnd, false);
	k.ops.task = sender_state;
	for (int then = SLEEPS; then <= HIDES; then++) {
		sender.state = then == HIDES ? TASK_UNSEEN : TASK_RUNNABLE;
		sender.ran = 1;
		sender.overtaken = false;
		kernel_open(f, false);
		resize("0", KERNEL_PAGE + 1);
		fill_and_starve(f, 0, 4, EAGAIN);
		fill_and_starve(f, 0, 1, 0);
		fill_and_starve(f, 1, 1, 0);
		if (then == COMPUTES)
			sender.ran += 10000;
		else if (then == CLOSES)
			mmap_lease_task_returned(f->pages, 0);
		else if (then != HIDES)
			sender.state = then == SLEEPS ? TASK_ASLEEP : TASK_BUSY;
		env_sleep(vol_env(), STUCK_US);
		ATF_REQUIRE_MSG(sender.overtaken, "the glock stays in case %d",
		    then);
		kernel_close(f, false);
	}
	kernel_stop(&k, fs[1]);
}

static void
on_two_nodes(void *arg)
{
	struct simlm *lm = simlm_new(vol_env(), 1, 200);
	struct simlm_opts opts[NODES] = { { lm, 1 }, { lm, 2 } };
	struct gfs_mount gm = { .device = IMG, .fd = -1, .lm = &lm_sim };
	char why[256];

	for (unsigned i = 0; i < NODES; i++) {
		gm.lm_opts = &opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &fs[i], why, sizeof(why)), "%s",
		    why);
	}
	starve();
	for (unsigned i = 0; i < NODES; i++)
		vol_unmount(fs[i]);
	simlm_free(lm);
}

ATF_TC_WITHOUT_HEAD(starved);
ATF_TC_BODY(starved, tc)
{
	need_program("mkfs.gfs2");
	sh("truncate -s 64M " IMG
	   " && mkfs.gfs2 -O -q -p lock_dlm -t a:b -j %u -J 8 " IMG,
	    NODES);
	pin_journals(IMG, vol_seed(0));
	vol_run(on_two_nodes, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, starved);
	return atf_no_error();
}
