/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests that demotions which wait for a hung node block no other demotion. */

#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/ops/size_watch.h"
#include "regress/rig/gfs/pair.h"

enum {
	FILES = 2 * GLOCK_WORKERS
};

struct file {
	struct ginode *ip[2];
	struct size_watch watch;
	struct gholder hung;
	bool written;
};

static void
ignore_size(struct size_watch *w, uint64_t size)
{
}

static void
make(struct file *f, unsigned number)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", number);
	f->ip[1] = pair_file(pair.root[1], name, 100, 1);
	f->ip[0] = pair_find(pair.root[0], name);
	ATF_REQUIRE_EQ(0, pair_write(f->ip[0], 100, 2));
}

static void
writer(void *arg)
{
	struct file *f = arg;

	ATF_REQUIRE_EQ(0, pair_write(f->ip[1], 100, 3));
	f->written = true;
}

/* Node 0 has the files open, and needs GL_WATCH to release their glocks. */
static void
hung_body(void)
{
	static struct file files[FILES], other;
	struct file *f;

	make(&other, FILES);
	for (unsigned i = 0; i < FILES; i++)
		make(&files[i], i);
	for (f = files; f < files + FILES; f++) {
		f->watch.reported = ignore_size;
		size_watch_start(f->ip[0], &f->watch);
		gholder_init(&f->hung);
		ATF_REQUIRE_EQ(0,
		    glock_lock(pair.fs[1], GL_WATCH, gfs_ino(f->ip[1]), GLS_EX,
			GLF_NOEXP, &f->hung));
		ATF_REQUIRE(env_spawn(vol_env(), writer, f, "writer") != NULL);
	}
	env_sleep(vol_env(), 1000000);
	ATF_REQUIRE(env_spawn(vol_env(), writer, &other, "writer") != NULL);
	env_sleep(vol_env(), 1000000);
	ATF_REQUIRE_MSG(other.written, "an unrelated lock is not given up");

	for (f = files; f < files + FILES; f++) {
		ATF_REQUIRE(!f->written);
		glock_release(&f->hung);
	}
	env_sleep(vol_env(), 1000000);
	for (f = files; f < files + FILES; f++) {
		ATF_REQUIRE(f->written);
		pair_expect(f->ip[0], 100, 3);
		size_watch_stop(f->ip[0]);
		gfs_iput(f->ip[0]);
		gfs_iput(f->ip[1]);
	}
	gfs_iput(other.ip[0]);
	gfs_iput(other.ip[1]);
}
PAIR_CASE(hung)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, hung);
	return atf_no_error();
}
