/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that an unmount sends no request while it leaves the lockspace, even
 * if a shared glock expires then, or another node wants it.  clusterd would
 * refuse the request, and the mount would withdraw.
 */

#include "libgfs/glock/glock_work.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/volume.h"
#include "regress/rig/sh.h"

#define IMG "vol.img"

enum {
	LEAVE_US = 10000000,
	EXPIRING = 1, /* numbers of glocks */
	WANTED
};

static struct gfs *fs[2];
static struct lm *leaving;

static void
leave_slowly(struct lm *lm)
{
	leaving = lm;
	glock_ask(fs[1], GL_WATCH, WANTED, GLS_EX, 0);
	env_sleep(vol_env(), LEAVE_US);
	lm_sim.unmount(lm);
}

static int
check_unlock(struct lm *lm, struct lm_lock *l, unsigned flags)
{
	ATF_CHECK_MSG(lm != leaving, "an unlock follows the leave");
	return lm_sim.unlock(lm, l, flags);
}

static void
unmount_with_glocks(void *arg)
{
	struct simlm *lm = simlm_new(vol_env(), 1, 200);
	struct simlm_opts opts[] = { { lm, 1 }, { lm, 2 } };
	struct gfs_mount gm = { .device = IMG, .fd = -1 };
	struct lm_ops slow = lm_sim;
	struct gholder gh;
	char why[256];

	slow.unmount = leave_slowly;
	slow.unlock = check_unlock;
	for (unsigned i = 0; i < 2; i++) {
		gm.lm = i == 0 ? &slow : &lm_sim;
		gm.lm_opts = &opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &fs[i], why, sizeof(why)), "%s",
		    why);
	}
	for (unsigned number = EXPIRING; number <= WANTED; number++) {
		gholder_init(&gh);
		ATF_REQUIRE_EQ(0,
		    glock_lock(fs[0], GL_WATCH, number, GLS_SH, GLF_EXACT,
			&gh));
		glock_release(&gh);
	}
	glock_expire(glock_find(fs[0], GL_WATCH, EXPIRING));
	vol_unmount(fs[0]);
	vol_unmount(fs[1]);
	simlm_free(lm);
}

ATF_TC_WITHOUT_HEAD(shared_glocks);
ATF_TC_BODY(shared_glocks, tc)
{
	need_program("mkfs.gfs2");
	sh("truncate -s 64M " IMG
	   " && mkfs.gfs2 -O -q -p lock_dlm -t a:b -j 2 -J 8 " IMG);
	vol_run(unmount_with_glocks, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, shared_glocks);
	return atf_no_error();
}
