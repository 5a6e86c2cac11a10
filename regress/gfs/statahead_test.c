/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests glock prefetching with two simulated mounts: for the files of a
 * directory being traversed (libgfs/ops/statahead.c), for the next new file,
 * and keeping a glock between two calls (W6 of libgfs/glock/glock_work.c).  No
 * other glocks may be taken, even by a listing of a growing directory
 * (libgfs/ops/listing.c).
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/ops/statahead.h"
#include "libgfs/common/fs.h"
#include "libgfs/ops/listing.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"

enum {
	NODES = 2,
	TASK = 7,
	FILES = 200,
	CALL_US = 600 /* between two calls of a program */
};

static struct listings listings;

static struct world {
	struct simlm *lm;
	struct simlm_opts opts[NODES];
	struct gfs *fs[NODES];
	struct ginode *dir[NODES];
	struct statahead ahead; /* of node 1 */
	struct waitq wq;
	struct {
		char name[16];
		uint64_t ino;
	} listed[FILES];
	uint64_t last_block; /* of the newest file */
	unsigned nlisted, started, running;
	void (*body)(void);
} w;

static uint64_t
make(unsigned node, unsigned number, size_t size)
{
	static const char bytes[8192];
	struct ginode *ip;
	char name[16];
	uint64_t ino;
	size_t put;

	(void)snprintf(name, sizeof(name), "%u", number);
	ATF_REQUIRE_EQ(0,
	    gfs_create(w.dir[node], name, S_IFREG | 0600, 0, 0, NULL, NULL,
		true, &ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, bytes, size, 0, false, &put));
	ino = gfs_ino(ip);
	w.last_block = ip->goal;
	gfs_iput(ip);
	env_sleep(vol_env(), CALL_US);
	return ino;
}

static enum glock_state
state(unsigned node, uint64_t ino)
{
	struct glock *gl;
	enum glock_state st;

	ATF_REQUIRE_EQ(0, glock_get(w.fs[node], GL_INODE, ino, &gl));
	st = gl->state;
	glock_put(gl);
	return st;
}

static void
mounted(void *arg)
{
	struct gfs_mount gm = { .device = IMG, .fd = -1, .lm = &lm_sim };
	char why[256];

	w.lm = simlm_new(vol_env(), vol_seed(1), 100);
	waitq_init(&w.wq);
	w.ahead.ended = &w.wq;
	w.ahead.listings = &listings;
	for (unsigned i = 0; i < NODES; i++) {
		w.opts[i] = (struct simlm_opts){ w.lm, i + 1 };
		gm.lm_opts = &w.opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &w.fs[i], why, sizeof(why)),
		    "mount: %s", why);
		w.dir[i] = gfs_root(w.fs[i]);
	}
	w.body();
	statahead_stop(&w.ahead, vol_env());
	while (w.ahead.running > 0)
		env_wait(vol_env(), &w.wq, UINT64_MAX);
	for (unsigned i = 0; i < NODES; i++) {
		if (w.fs[i] == NULL)
			continue;
		gfs_iput(w.dir[i]);
		vol_unmount(w.fs[i]);
	}
	simlm_free(w.lm);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		on_volume(name##_body);                                        \
	}

static void
on_volume(void (*body)(void))
{
	need_program("mkfs.gfs2");
	sh("truncate -s 64M " IMG
	   " && mkfs.gfs2 -O -q -p lock_dlm -t a:b -j %u -J 8 " IMG,
	    NODES);
	pin_journals(IMG, vol_seed(0));
	w.body = body;
	vol_run(mounted, NULL);
	vol_fsck(IMG);
}

static bool
note(void *arg, const struct gfs_dirent *de)
{
	if (de->name[0] != '.') {
		strlcpy(w.listed[w.nlisted].name, de->name,
		    sizeof(w.listed[0].name));
		w.listed[w.nlisted++].ino = de->ino;
	}
	return true;
}

/* Node 0 makes the files, and node 1 lists them. */
static void
list(void)
{
	for (unsigned i = 0; i < FILES; i++)
		make(0, i, 0);
	env_sleep(vol_env(), 10000000);
	(void)statahead_list(&w.ahead, TASK, w.dir[1], 1, 0);
	ATF_REQUIRE_EQ(0, gfs_readdir(w.dir[1], 0, note, NULL));
	ATF_REQUIRE_EQ(FILES, w.nlisted);
}

/* Visits n files; returns how many glocks node 1 already held in that state. */
static unsigned
go_through(unsigned n, enum glock_state wanted)
{
	struct ginode *ip;
	struct stat st;
	unsigned had = 0;

	for (unsigned i = 0; i < n; i++) {
		had += state(1, w.listed[i].ino) == wanted;
		ATF_REQUIRE_EQ(0, gfs_lookup(w.dir[1], w.listed[i].name, &ip));
		statahead_found(&w.ahead, TASK, w.dir[1], w.listed[i].name, ip);
		ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
		if (wanted == GLS_EX) {
			ATF_REQUIRE_EQ(0,
			    gfs_unlink(w.dir[1], w.listed[i].name));
			statahead_removed(&w.ahead, TASK, w.dir[1]);
		}
		gfs_iput(ip);
		env_sleep(vol_env(), CALL_US);
	}
	env_sleep(vol_env(), 1000000);
	return had;
}

static unsigned
count(unsigned node, enum glock_state st)
{
	unsigned n = 0;

	for (unsigned i = 0; i < FILES; i++)
		n += state(node, w.listed[i].ino) == st;
	return n;
}

static void
stat_after_listing_body(void)
{
	list();
	ATF_CHECK(go_through(FILES, GLS_SH) > FILES * 9 / 10);
	ATF_CHECK_EQ(FILES, count(0, GLS_SH)); /* statahead.2 */
}
CASE(stat_after_listing)

static void
removed_body(void)
{
	list();
	ATF_CHECK(go_through(FILES, GLS_EX) > FILES * 8 / 10);
}
CASE(removed)

/* statahead.1 */
static void
few_body(void)
{
	list();
	go_through(3, GLS_SH);
	ATF_CHECK(count(0, GLS_EX) > FILES * 8 / 10);
}
CASE(few)

/* statahead.5: node 1 knows the names, and lists nothing. */
static void
know(void)
{
	for (unsigned i = 0; i < FILES; i++) {
		w.listed[i].ino = make(0, i, 0);
		(void)snprintf(w.listed[i].name, sizeof(w.listed[0].name), "%u",
		    i);
	}
	env_sleep(vol_env(), 10000000);
}

static void
known_body(void)
{
	know();
	ATF_CHECK(go_through(FILES, GLS_SH) > FILES * 8 / 10);
}
CASE(known)

static void
few_known_body(void)
{
	know();
	go_through(10, GLS_SH);
	ATF_CHECK_EQ(FILES - 10, count(0, GLS_EX));
}
CASE(few_known)

static void
polled_body(void)
{
	struct ginode *ip;
	size_t put;

	know();
	ATF_REQUIRE_EQ(0, gfs_lookup(w.dir[0], "0", &ip));
	for (unsigned i = 0; i < 50; i++) {
		struct ginode *seen;
		struct stat st;

		ATF_REQUIRE_EQ(0, gfs_write(ip, "x", 1, 0, false, &put));
		ATF_REQUIRE_EQ(0, gfs_lookup(w.dir[1], "0", &seen));
		statahead_found(&w.ahead, TASK, w.dir[1], "0", seen);
		ATF_REQUIRE_EQ(0, gfs_getattr(seen, &st));
		gfs_iput(seen);
		env_sleep(vol_env(), 100000);
	}
	gfs_iput(ip);
	ATF_CHECK_EQ(FILES - 1, count(0, GLS_EX));
}
CASE(polled)

/* statahead.3: the listed blocks now hold data of other files. */
static void
replaced_body(void)
{
	unsigned fetched = 0, reused = 0;
	uint64_t inos[FILES];
	struct stat st;

	list();
	for (unsigned i = 0; i < FILES; i++)
		ATF_REQUIRE_EQ(0, gfs_unlink(w.dir[0], w.listed[i].name));
	env_sleep(vol_env(), 6000000);
	for (unsigned i = 0; i < FILES; i++)
		inos[i] = make(0, i, 8192);
	for (unsigned i = 0; i < FILES; i++)
		statahead_shown(&w.ahead, TASK, w.dir[1], 1, 1);
	env_sleep(vol_env(), 1000000);
	ATF_CHECK_EQ(GLS_EX, w.dir[0]->gl->state);
	ATF_REQUIRE_EQ(0, gfs_getattr(w.dir[1], &st));
	statahead_shown(&w.ahead, TASK, w.dir[1], 1, 1);
	env_sleep(vol_env(), 1000000);
	for (unsigned i = 0; i < FILES; i++) {
		if (state(1, inos[i]) != GLS_SH)
			continue;
		fetched++;
		for (unsigned k = 0; k < FILES; k++)
			reused += w.listed[k].ino == inos[i];
	}
	ATF_CHECK_MSG(fetched > 0, "the prefetch has not resumed");
	ATF_CHECK_MSG(count(1, GLS_SH) == reused, "locks of blocks of data");
}
CASE(replaced)

static void
thaws(void *arg)
{
	env_sleep(vol_env(), 200000000);
	w.fs[1]->recovering = false;
	glock_thaw(w.fs[1]);
}

/* statahead.4; also, a create waits for glocks granted during the recovery. */
static void
recovery_body(void)
{
	uint64_t last;

	list();
	/* The first create of node 1 prefetches no glock. */
	last = make(1, FILES, 8192);
	w.fs[1]->recovering = true;
	for (unsigned i = 0; i < FILES; i++)
		statahead_removed(&w.ahead, TASK, w.dir[1]);
	env_sleep(vol_env(), 1000000);
	ATF_CHECK_EQ(FILES, count(0, GLS_EX));
	w.fs[1]->recovering = false;
	/* No try locks: node 0 has requested some of them too. */
	for (unsigned i = 1; i < 20; i++)
		glock_ask(w.fs[1], GL_INODE, last + i, GLS_EX, 0);
	w.fs[1]->recovering = true;
	env_sleep(vol_env(), 10000);
	ATF_REQUIRE(env_spawn(vol_env(), thaws, NULL, "") != NULL);
	make(1, FILES + 1, 0);
	ATF_CHECK_MSG(!w.fs[1]->recovering, "it has not waited");
}
CASE(recovery)

/*
 * Node 0 has prefetched the glocks of the next free blocks, and dies unnoticed.
 */
static void
silent_body(void)
{
	uint64_t last = make(1, 0, 0);

	for (unsigned i = 1; i <= 64; i++)
		glock_ask(w.fs[0], GL_INODE, last + i, GLS_EX, 0);
	env_sleep(vol_env(), 10000);
	simlm_end(w.lm, 1, SIMLM_POWER, 3000000);
	gfs_abort(w.fs[0], "killed by the test");
	make(1, 1, 0);
	gfs_iput(w.dir[0]);
	(void)gfs_unmount(w.fs[0]);
	w.fs[0] = NULL;
	env_sleep(vol_env(), 2000000);
}
CASE(silent)

static void
next_file_body(void)
{
	unsigned had = 0;

	for (unsigned i = 0; i < FILES; i++)
		had += state(0, make(0, i, 0) + 1) == GLS_EX;
	ATF_CHECK(had > FILES * 9 / 10);
	had = 0;
	for (unsigned i = 0; i < FILES; i++) {
		make(0, FILES + i, 8192);
		had += state(0, w.last_block) == GLS_EX;
	}
	ATF_CHECK_MSG(had < FILES / 10, "locks for %u blocks of data", had);
}
CASE(next_file)

static void
creates(void *arg)
{
	unsigned node = w.started++;

	for (unsigned i = 0; i < FILES; i++)
		make(node, node * FILES + i, 0);
	w.running--;
}

/* W6 of glock_work.c */
static void
side_by_side_body(void)
{
	uint64_t before = w.dir[0]->gl->grant_gen, turns;

	for (w.running = 0; w.running < NODES; w.running++)
		ATF_REQUIRE(env_spawn(vol_env(), creates, NULL, "") != NULL);
	while (w.running > 0)
		env_sleep(vol_env(), 10000);
	turns = w.dir[0]->gl->grant_gen - before;
	ATF_CHECK_MSG(turns > 1 && turns < FILES / 10, "%llu turns",
	    (unsigned long long)turns);
}
CASE(side_by_side)

/* W6 of glock_work.c: the nodes strictly alternate. */
static void
in_turns_body(void)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < FILES; i++) {
		make(i % NODES, i, 0);
		kept += w.dir[(i + 1) % NODES]->gl->hasty == 0;
	}
	ATF_CHECK_MSG(kept < FILES / 10, "kept %u times for nobody", kept);
}
CASE(in_turns)

/* listing.1 to listing.4: node 1 lists, a part at a time. */
enum {
	MANY = 1500,
	PART = 100
};

struct lister {
	uint64_t handle, cookie;
	unsigned limit;
	uint8_t seen[2 * MANY + 1];
};

static bool
take(void *arg, const struct gfs_dirent *de)
{
	struct lister *l = arg;

	if (l->limit == 0)
		return false;
	l->limit--;
	l->cookie = de->next;
	if (de->name[0] != '.')
		l->seen[strtoul(de->name, NULL, 10)]++;
	return true;
}

static void
part(struct lister *l, unsigned limit)
{
	l->limit = limit;
	ATF_REQUIRE_EQ(0,
	    listing_read(&listings, l->handle, w.dir[1], l->cookie, take, l));
}

static unsigned
seen_once(const struct lister *l, unsigned from, unsigned to)
{
	unsigned n = 0;

	for (unsigned i = from; i < to; i++)
		n += l->seen[i] == 1;
	return n;
}

static void
filled_meanwhile_body(void)
{
	static struct lister l[LISTINGS + 1], again = { .handle = 1 };
	unsigned gone = 0;
	uint64_t last;
	char name[16];

	for (unsigned i = 0; i < MANY - 1; i++)
		make(0, i, 0);
	ATF_REQUIRE_EQ(0, gfs_getattr(w.dir[1], &(struct stat){ 0 }));
	for (unsigned i = 0; i < NITEMS(l); i++) {
		l[i].handle = i + 1;
		part(&l[i], PART);
	}
	make(0, MANY - 1, 0);
	/* listing.4: as nfsd reads. */
	part(&(struct lister){ .handle = 99, .cookie = l[0].cookie }, PART);
	ATF_CHECK_EQ(0, listings.v[0].handle);
	for (unsigned i = 0; i < NITEMS(l); i++)
		part(&l[i], PART);
	for (unsigned i = MANY; i < 2 * MANY; i++)
		make(0, i, 0);
	/* The prefetch leaves the omitted files to their writer. */
	last = make(0, 2 * MANY, 0);
	ATF_REQUIRE_EQ(0, gfs_getattr(w.dir[1], &(struct stat){ 0 }));
	(void)statahead_list(&w.ahead, TASK, w.dir[1], l[0].handle, 0);
	for (unsigned i = 0; i < 2; i++) {
		statahead_shown(&w.ahead, TASK, w.dir[1], 1, MANY);
		env_sleep(vol_env(), 1000000);
	}
	ATF_CHECK_EQ(GLS_EX, state(0, last));
	while (l[0].seen[gone] != 0)
		gone++;
	(void)snprintf(name, sizeof(name), "%u", gone);
	ATF_REQUIRE_EQ(0, gfs_unlink(w.dir[0], name));
	for (unsigned i = 0; i < NITEMS(l); i++) {
		part(&l[i], 4 * MANY);
		ATF_CHECK_EQ(0, l[i].seen[gone]);
		ATF_CHECK_EQ(MANY - 2, seen_once(&l[i], 0, MANY - 1));
		ATF_CHECK_EQ(i < LISTINGS,
		    seen_once(&l[i], MANY, 2 * MANY) == 0);
	}
	part(&again, 4 * MANY);
	ATF_CHECK_EQ(2 * MANY - 1, seen_once(&again, 0, 2 * MANY));
	listings_free(&listings);
}
CASE(filled_meanwhile)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, filled_meanwhile);
	ATF_TP_ADD_TC(tp, stat_after_listing);
	ATF_TP_ADD_TC(tp, removed);
	ATF_TP_ADD_TC(tp, few);
	ATF_TP_ADD_TC(tp, known);
	ATF_TP_ADD_TC(tp, few_known);
	ATF_TP_ADD_TC(tp, polled);
	ATF_TP_ADD_TC(tp, replaced);
	ATF_TP_ADD_TC(tp, recovery);
	ATF_TP_ADD_TC(tp, silent);
	ATF_TP_ADD_TC(tp, next_file);
	ATF_TP_ADD_TC(tp, side_by_side);
	ATF_TP_ADD_TC(tp, in_turns);
	return atf_no_error();
}
