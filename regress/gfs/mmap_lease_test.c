/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the rules of libgfs/ops/mmap_lease*.c, size_watch.c and dentry_lease.c
 * with three simulated mounts.
 *
 * Programs on all nodes map two files through the kernel model of kernel.c, and
 * increment counters that share pages.  A value read must lie between the last
 * change that returned before the read and the last that began before its end.
 * Every call must return, and in the end the volume must have every count.
 * SEED and ROUNDS select the runs.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/ops/mmap_lease_int.h"
#include "regress/rig/gfs/kernel.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"

#define IMG "vol.img"

enum {
	NODES = 3,
	PROGRAMS = 3 * NODES,
	COUNTS = 12, /* per file; the first one counts its records */
	APART = 100, /* bytes between them */
	HEAD = COUNTS * APART,
	RECORD = 72,
	RECORDS = (KERNEL_PAGES * KERNEL_PAGE - HEAD) / RECORD,
	OPENS = 6,
	CALLS = 40, /* at most, per open */
	STUCK_US = 20000000
};

struct count {
	uint32_t begun, done;
};

static struct world {
	uint64_t seed;
	struct rnd rnd;
	struct simlm *lm;
	struct simlm_opts opts[NODES];
	struct gfs *fs[NODES];
	struct kernel kernel[NODES];
	struct count counts[KERNEL_FILES][COUNTS];
	unsigned started, running;
	uint64_t calls;
} w;

static bool background; /* announce=background */

static unsigned
draw(unsigned n)
{
	return rnd_below(&w.rnd, n);
}

/* Fails if a mount logs that pages arrived after their glock was released. */
static void
log_line(void *arg, const char *line)
{
	ATF_REQUIRE_MSG(strstr(line, "mapping") == NULL, "seed %llu: %s",
	    (unsigned long long)w.seed, line);
}

static void
up(uint64_t seed)
{
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = &lm_sim,
		.log = log_line };
	char why[256];

	w = (struct world){ .seed = seed,
		.rnd = { seed },
		.lm = simlm_new(vol_env(), seed, 200) };
	for (unsigned i = 0; i < NODES; i++) {
		w.opts[i] = (struct simlm_opts){ w.lm, i + 1 };
		gm.lm_opts = &w.opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &w.fs[i], why, sizeof(why)),
		    "mount: %s", why);
	}
}

static void
down(void)
{
	for (unsigned i = 0; i < NODES; i++)
		vol_unmount(w.fs[i]);
	simlm_free(w.lm);
}

static struct ginode *
make(struct gfs *fs, unsigned number, uint32_t type)
{
	struct ginode *root = gfs_root(fs), *ip;
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", number);
	if (gfs_lookup(root, name, &ip) != 0)
		ATF_REQUIRE_EQ(0,
		    gfs_create(root, name, type | 0700, 0, 0, NULL, NULL, true,
			&ip));
	gfs_iput(root);
	return ip;
}

static void
on_volume(void (*fn)(void *), void *arg)
{
	need_program("mkfs.gfs2");
	sh("truncate -s 64M " IMG
	   " && mkfs.gfs2 -O -q -p lock_dlm -t a:b -j %u -J 8 " IMG,
	    NODES);
	pin_journals(IMG, vol_seed(0));
	vol_run(fn, arg);
	vol_fsck(IMG);
}

static void
run_all(void (*program)(void *))
{
	uint64_t calls = UINT64_MAX;

	for (w.running = 0; w.running < PROGRAMS; w.running++)
		ATF_REQUIRE(
		    env_spawn(vol_env(), program, NULL, "program") != NULL);
	while (w.running > 0) {
		ATF_REQUIRE_MSG(w.calls != calls,
		    "seed %llu: programs are stuck",
		    (unsigned long long)w.seed);
		calls = w.calls;
		for (unsigned us = 0; us < STUCK_US && w.running > 0;
		     us += STUCK_US / 20)
			env_sleep(vol_env(), STUCK_US / 20);
	}
}

/* Pages. */

static uint64_t
record_at(uint32_t n)
{
	return HEAD + (uint64_t)n * RECORD - sizeof(uint32_t);
}

static uint32_t
see(struct kfile *f, uint64_t off, bool mapped)
{
	uint32_t v = 0;

	if (!mapped)
		return kernel_read(f, off);
	ATF_REQUIRE_MSG(kernel_load(f, off, &v), "seed %llu: SIGBUS",
	    (unsigned long long)w.seed);
	return v;
}

static void
check_count(struct kfile *f, struct count *counts, unsigned i)
{
	uint32_t from = counts[i].done, v;
	bool mapped = draw(4) != 0;

	v = see(f, (uint64_t)i * APART, mapped);
	ATF_REQUIRE_MSG(v >= from && v <= counts[i].begun,
	    "seed %llu: count %u is %u, after change %u",
	    (unsigned long long)w.seed, i, v, from);
	/* The record must be visible without a stat(2). */
	if (i == 0 && v > 0)
		ATF_REQUIRE_EQ_MSG(v, see(f, record_at(v), mapped),
		    "seed %llu: record %u is lost", (unsigned long long)w.seed,
		    v);
}

static void
put(struct kfile *f, uint64_t off, uint32_t v, bool mapped)
{
	if (mapped)
		ATF_REQUIRE_MSG(kernel_store(f, off, v), "seed %llu: SIGBUS",
		    (unsigned long long)w.seed);
	else
		kernel_write(f, off, &v, sizeof(v), 0);
}

/* A record is appended whole, or is filled in through the mapping. */
static void
add_record(struct kfile *f, uint32_t n)
{
	uint8_t record[RECORD] = { 0 };
	bool later = draw(2) == 0;

	if (!later)
		memcpy(record + RECORD - sizeof(n), &n, sizeof(n));
	kernel_write(f, 0, record, RECORD, KERNEL_APPEND);
	if (later) {
		(void)see(f, 0, true);
		put(f, record_at(n), n, true);
	}
}

static void
change(struct kfile *f, struct count *counts, unsigned i)
{
	struct count *c = &counts[i];

	if (c->begun != c->done || (i == 0 && c->done == RECORDS))
		return;
	c->begun++;
	if (i == 0)
		add_record(f, c->begun);
	put(f, (uint64_t)i * APART, c->begun, draw(3) != 0);
	c->done++;
}

static void
call(struct kfile *f, struct count *counts, bool writer)
{
	unsigned what = draw(100), i = draw(3) == 0 ? 0 : draw(COUNTS);
	uint64_t end = record_at(counts[0].done) + sizeof(uint32_t);

	/* mmap_lease.10 may leave an old size for a moment. */
	if (what < 2 && w.seed % 2 == 0)
		kernel_touch(f);
	else if (what < 5 && w.seed % 2 == 1)
		ATF_REQUIRE_MSG(kernel_end(f) >= end, "seed %llu: an old size",
		    (unsigned long long)w.seed);
	else if (what < 8)
		kernel_hold_copies(f);
	else if (what < 15)
		kernel_flush(f);
	else if (what < 50 && writer)
		change(f, counts, i);
	else
		check_count(f, counts, i);
	w.calls++;
	env_sleep(vol_env(), draw(2) == 0 ? 0 : draw(2000));
}

static void
maps(void *arg)
{
	struct kernel *k = &w.kernel[w.started++ % NODES];

	for (unsigned i = 0; i < OPENS; i++) {
		unsigned file = draw(KERNEL_FILES);
		bool writer = draw(4) <= w.seed % 3;

		kernel_open(&k->file[file], writer);
		for (unsigned n = draw(CALLS); n > 0; n--)
			call(&k->file[file], w.counts[file], writer);
		kernel_close(&k->file[file], writer);
	}
	w.running--;
}

static void
resize(unsigned file, off_t size)
{
	struct ginode *ip = make(w.fs[0], file, S_IFREG);
	struct stat st = { .st_size = size };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
	gfs_iput(ip);
}

static void
is_kept(unsigned file, uint64_t off, uint32_t want)
{
	struct ginode *ip = make(w.fs[0], file, S_IFREG);
	uint32_t v = 0;
	size_t got;

	ATF_REQUIRE_EQ(0, gfs_read(ip, &v, sizeof(v), off, &got));
	ATF_REQUIRE_EQ_MSG(want, v, "seed %llu: %u at %llu, not %u",
	    (unsigned long long)w.seed, v, (unsigned long long)off, want);
	gfs_iput(ip);
}

static void
one_run(bool copies)
{
	memset(w.counts, 0, sizeof(w.counts));
	w.rnd.s = w.seed;
	for (unsigned i = 0; i < KERNEL_FILES; i++) {
		resize(i, 0);
		resize(i, HEAD);
	}
	for (unsigned i = 0; i < NODES; i++) {
		kernel_start(&w.kernel[i], w.fs[i], &w.rnd, copies);
		w.kernel[i].ops.background = background;
	}
	run_all(maps);
	for (unsigned i = 0; i < NODES; i++)
		kernel_stop(&w.kernel[i], w.fs[i]);
	for (unsigned file = 0; file < KERNEL_FILES; file++) {
		for (unsigned i = 0; i < COUNTS; i++)
			is_kept(file, (uint64_t)i * APART,
			    w.counts[file][i].done);
		for (uint32_t n = 1; n <= w.counts[file][0].done; n++)
			is_kept(file, record_at(n), n);
	}
}

static void
mapped(void *copies)
{
	unsigned rounds = vol_rounds(40);

	up(vol_seed(1));
	env_sim_latency(vol_env(), 300, w.seed);
	for (; rounds > 0; rounds--, w.seed++)
		one_run(copies != NULL);
	down();
}

ATF_TC_WITHOUT_HEAD(mappings);
ATF_TC_BODY(mappings, tc)
{
	on_volume(mapped, NULL);
}

ATF_TC_WITHOUT_HEAD(with_copies);
ATF_TC_BODY(with_copies, tc)
{
	on_volume(mapped, &w);
}

ATF_TC_WITHOUT_HEAD(in_background);
ATF_TC_BODY(in_background, tc)
{
	background = true;
	on_volume(mapped, NULL);
}

/* A SETATTR reply undoes the raise, and a write arrives before its result. */
static int
grow_undone(void *arg, uint64_t id, uint64_t size, unsigned flags)
{
	size_change_begins(w.kernel[0].file[id].pages, 0);
	return 0;
}

static void
raise_undone(void *arg)
{
	struct kernel *k = &w.kernel[0];
	struct kfile *f = &k->file[0];
	struct mmap_lease_kernel ops;

	up(1);
	for (unsigned i = 0; i < KERNEL_FILES; i++)
		resize(i, HEAD);
	kernel_start(k, w.fs[0], &w.rnd, false);
	kernel_open(f, false);
	mmap_lease_size_replied(f->ip, false);
	ops = k->ops;
	k->ops.grow = grow_undone;
	ATF_REQUIRE_EQ(0, size_raise(f->pages, HEAD + RECORD, false));
	k->ops = ops;
	env_sleep(vol_env(), STUCK_US);
	ATF_REQUIRE_EQ(HEAD + RECORD, f->size);
	kernel_close(f, false);
	kernel_stop(k, w.fs[0]);
	down();
}

/* mmap_lease_size.3 */
ATF_TC_WITHOUT_HEAD(late_size);
ATF_TC_BODY(late_size, tc)
{
	on_volume(raise_undone, NULL);
}

static void
stores(void *arg)
{
	unsigned me = w.started++;
	struct kfile *f = &w.kernel[me % NODES].file[0];

	if (me < NODES) {
		kernel_open(f, true);
		for (uint32_t n = 0; n < 300; n++, w.calls++) {
			put(f, 0, n, true);
			env_sleep(vol_env(), 1000);
		}
		kernel_close(f, true);
	}
	w.running--;
}

/* mmap_lease.9, mmap_lease.8 */
static void
fought(void *arg)
{
	struct kfile *f = &w.kernel[1].file[0];
	struct stat st;

	up(1);
	for (unsigned i = 0; i < KERNEL_FILES; i++)
		resize(i, HEAD);
	for (unsigned i = 0; i < NODES; i++)
		kernel_start(&w.kernel[i], w.fs[i], &w.rnd, false);
	run_all(stores);
	for (unsigned i = 0; i < NODES; i++)
		ATF_CHECK_MSG(w.kernel[i].refilled <= 4,
		    "a page came %u times for one store", w.kernel[i].refilled);
	resize(0, APART);
	kernel_open(f, true);
	put(f, 0, 1, true);
	kernel_close(f, true);
	ATF_REQUIRE_EQ(0, gfs_getattr(f->ip, &st));
	ATF_CHECK_EQ(APART, st.st_size);
	for (unsigned i = 0; i < NODES; i++)
		kernel_stop(&w.kernel[i], w.fs[i]);
	down();
}

ATF_TC_WITHOUT_HEAD(one_page);
ATF_TC_BODY(one_page, tc)
{
	on_volume(fought, NULL);
}

/* Sizes. */

enum {
	LONG = 2 * KERNEL_PART + 100, /* bytes of a record in three parts */
	LONG_EACH = 12
};

static void
files_up(uint64_t seed, off_t size)
{
	up(seed);
	env_sim_latency(vol_env(), 300, seed);
	for (unsigned i = 0; i < KERNEL_FILES; i++)
		resize(i, size);
	for (unsigned i = 0; i < NODES; i++) {
		kernel_start(&w.kernel[i], w.fs[i], &w.rnd, false);
		kernel_open(&w.kernel[i].file[0], true);
	}
}

static void
files_down(void)
{
	for (unsigned i = 0; i < NODES; i++) {
		kernel_close(&w.kernel[i].file[0], true);
		kernel_stop(&w.kernel[i], w.fs[i]);
	}
	down();
}

/* Makes the file four bytes longer, and writes n there. */
static void
extend(struct kfile *f, uint64_t size, uint32_t n)
{
	struct stat st = { .st_size = (off_t)(size + sizeof(n)) };
	unsigned way = draw(5);

	if (way == 3)
		ATF_REQUIRE_EQ(0,
		    mmap_lease_fallocate(f->pages, 0, size, sizeof(n)));
	if (way == 4)
		ATF_REQUIRE_EQ(0,
		    mmap_lease_truncate(f->pages, &st, GFS_SET_SIZE));
	kernel_write(f, size, &n, sizeof(n),
	    way == 0	 ? KERNEL_APPEND :
		way == 1 ? KERNEL_AT_END :
			   0);
}

/*
 * mmap_lease_size.1, mmap_lease_size.2, mmap_lease_size.4: no program asks for
 * the size.
 */
static void
one_after_the_other(void *arg)
{
	uint64_t size = sizeof(uint32_t);
	struct kfile *f;

	files_up(vol_seed(1), (off_t)size);
	for (uint32_t n = 1; n <= 1000; n++) {
		f = &w.kernel[draw(NODES)].file[0];
		if (draw(8) == 0) {
			kernel_close(f, true);
			extend(&w.kernel[(f->k - w.kernel + 1) % NODES].file[0],
			    size, n);
			kernel_open(f, true);
		} else {
			extend(f, size, n);
		}
		size += sizeof(n);
		for (unsigned i = 0; i < NODES; i++)
			ATF_REQUIRE_MSG(w.kernel[i].file[0].size == size,
			    "step %u: node %u has cached %llu", n, i,
			    (unsigned long long)w.kernel[i].file[0].size);
		kernel_write(&w.kernel[draw(NODES)].file[0], 0, &n, sizeof(n),
		    KERNEL_O_APPEND);
		is_kept(0, 0, n);
	}
	for (uint32_t n = 1; n <= 1000; n++)
		is_kept(0, n * sizeof(n), n);
	files_down();
}

ATF_TC_WITHOUT_HEAD(sizes);
ATF_TC_BODY(sizes, tc)
{
	on_volume(one_after_the_other, NULL);
}

static void
appends(void *arg)
{
	unsigned me = w.started++;
	uint8_t record[LONG];

	for (unsigned i = 0; i < LONG_EACH; i++, w.calls++) {
		memset(record, (int)(me * LONG_EACH + i), sizeof(record));
		kernel_write(&w.kernel[me % NODES].file[0], 0, record,
		    me % 2 == 0 ? LONG : 2 * KERNEL_PART, KERNEL_APPEND);
		if (draw(3) == 0)
			env_sleep(vol_env(), draw(20000));
	}
	w.running--;
}

/* mmap_lease_append.1 to mmap_lease_append.3 */
static void
all_at_once(void *arg)
{
	uint8_t record[LONG];
	uint64_t off = 0;
	size_t got, len;

	files_up(vol_seed(1), 0);
	run_all(appends);
	for (unsigned i = 0; i < PROGRAMS * LONG_EACH; i++, off += len) {
		ATF_REQUIRE_EQ(0,
		    gfs_read(w.kernel[0].file[0].ip, record, LONG, off, &got));
		len = record[0] / LONG_EACH % 2 == 0 ? LONG : 2 * KERNEL_PART;
		ATF_REQUIRE_MSG(got >= len &&
			memcmp(record, record + 1, len - 1) == 0,
		    "record %u is cut", i);
	}
	for (unsigned i = 0; i < NODES; i++)
		ATF_CHECK_EQ(off, w.kernel[i].file[0].size);
	files_down();
}

static void
reader(void *arg)
{
	struct kfile *f = &w.kernel[1].file[0];
	struct ginode *root = gfs_root(w.fs[1]);
	struct stat st;

	env_sleep(vol_env(), draw(20000));
	ATF_REQUIRE_EQ(0, gfs_lookup(root, arg, &f->ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(f->ip, &st));
	gfs_iput(root);
	w.running--;
}

/* size_watch.6 ends in the middle of appends. */
static void
first_reader(void)
{
	struct kfile *f = &w.kernel[0].file[0], *other = &w.kernel[1].file[0];
	struct ginode *was[] = { f->ip, other->ip };
	char name[16];

	for (uint32_t n = 10; n < 60; n++) {
		(void)snprintf(name, sizeof(name), "%u", n);
		f->ip = make(w.fs[0], n, S_IFREG);
		f->size = 0;
		gfs_getattr(f->ip, &(struct stat){ 0 });
		kernel_open(f, true);
		w.running = 1;
		ATF_REQUIRE(
		    env_spawn(vol_env(), reader, name, "reader") != NULL);
		while (w.running > 0)
			kernel_write(f, 0, &n, sizeof(n), KERNEL_APPEND);
		kernel_close(f, true);
		gfs_iput(f->ip);
		gfs_iput(other->ip);
	}
	f->ip = was[0];
	other->ip = was[1];
}

static void
is_killed(void *arg)
{
	size_t put;

	(void)gfs_write(w.kernel[0].file[0].ip, "x", 1, 0, true, &put);
	w.running--;
}

/*
 * size_watch.2: the next append follows while one watcher has answered and one
 * has not.
 */
static void
killed_announcers(void)
{
	struct fiber *writer;
	uint32_t n = 0;

	simlm_moody(w.lm, 0, 20);
	for (unsigned i = 0; i < 200; i++) {
		w.running = 1;
		writer = env_spawn(vol_env(), is_killed, NULL, "killed");
		ATF_REQUIRE(writer != NULL);
		env_sleep(vol_env(), draw(6000));
		if (w.running > 0)
			env_stop(vol_env(), writer);
		while (w.running > 0)
			env_sleep(vol_env(), 10);
		ATF_REQUIRE_EQ(0,
		    gfs_write(w.kernel[0].file[0].ip, &n, sizeof(n), 0, true,
			&(size_t){ 0 }));
	}
	simlm_moody(w.lm, 0, 0);
}

/* A new watcher does not restore a size that was announced earlier. */
static void
old_announcement(void)
{
	struct kfile *a = &w.kernel[0].file[1], *b = &w.kernel[1].file[1];
	struct stat st = { .st_size = 4 };
	uint8_t bytes[100] = { 0 };
	struct gholder gh;

	kernel_open(a, true);
	kernel_write(a, 0, bytes, sizeof(bytes), 0);
	ATF_REQUIRE_EQ(0, mmap_lease_truncate(a->pages, &st, GFS_SET_SIZE));
	mmap_lease_size_replied(a->ip, true);
	a->size = 4;
	/* A cached lock of a third node preserves the value block. */
	gholder_init(&gh);
	ATF_REQUIRE_EQ(0,
	    glock_lock(w.fs[2], GL_SIZE, a->ip->addr, GLS_SH, 0, &gh));
	glock_release(&gh);
	kernel_open(b, true);
	kernel_write(b, 0, bytes, 1, 0);
	kernel_write(a, 0, bytes, 1, 0);
	env_sleep(vol_env(), 10000);
	ATF_CHECK_EQ(4, a->size);
	kernel_close(a, true);
	kernel_close(b, true);
}

static void
limits_time(void *done)
{
	for (unsigned us = 0; !*(bool *)done; us += STUCK_US / 20) {
		ATF_REQUIRE_MSG(us < STUCK_US, "programs are stuck");
		env_sleep(vol_env(), STUCK_US / 20);
	}
}

static void
watchers_come_and_go(void *arg)
{
	static bool done;

	files_up(vol_seed(1), 0);
	ATF_REQUIRE(env_spawn(vol_env(), limits_time, &done, "limit") != NULL);
	killed_announcers();
	old_announcement();
	for (unsigned i = 0; i < NODES; i++)
		kernel_close(&w.kernel[i].file[0], true);
	first_reader();
	for (unsigned i = 0; i < NODES; i++)
		kernel_open(&w.kernel[i].file[0], true);
	done = true;
	files_down();
}

ATF_TC_WITHOUT_HEAD(watchers);
ATF_TC_BODY(watchers, tc)
{
	on_volume(watchers_come_and_go, NULL);
}

ATF_TC_WITHOUT_HEAD(whole_records);
ATF_TC_BODY(whole_records, tc)
{
	on_volume(all_at_once, NULL);
}

/* Names. */

enum {
	DIRS = 8,
	LATE_US = 390000, /* until a task sees its reply */
	WAIT_US = 100000  /* longer than a change takes by itself */
};

static struct {
	struct ginode *dir[NODES][DIRS];
	/* The kernel caches one name per pair of directories, in either one. */
	struct known {
		unsigned in;
		uint64_t until;
	} known[NODES][DIRS / 2];
	unsigned place[DIRS / 2];
	bool moving[DIRS / 2];
	unsigned leased, waited;
} n;

/* A lookup whose reply waits for the inode, so that its lease starts late. */
static void
lookup(unsigned node, unsigned pair)
{
	unsigned in = n.place[pair];
	struct ginode *dir = n.dir[node][2 * pair + in], *ip;
	struct known *k = &n.known[node][pair];
	uint32_t epoch;
	uint64_t timeout;

	if (gfs_lookup(dir, "name", &ip) != 0)
		return;
	epoch = gfs_names_epoch(dir);
	gfs_iput(ip);
	k->in = in;
	env_sleep(vol_env(), draw(4) == 0 ? draw(30000) : 0);
	timeout = gfs_name_life(dir, epoch);
	n.leased += timeout > 0;
	if (timeout > 0)
		k->until = env_now(vol_env()) + LATE_US + timeout;
}

/* Moves the name to the other directory, or renames it there and back. */
static void
move(unsigned node, unsigned pair, bool away)
{
	unsigned from = n.place[pair];
	struct ginode *here = n.dir[node][2 * pair + from];
	uint64_t began = env_now(vol_env());

	if (n.moving[pair])
		return;
	n.moving[pair] = true;
	ATF_REQUIRE_EQ(0,
	    gfs_rename(here, "name",
		away ? n.dir[node][2 * pair + !from] : here,
		away ? "name" : "other", 0));
	for (unsigned i = 0; i < NODES; i++)
		ATF_REQUIRE_MSG(i == node ||
			n.known[i][pair].until <= env_now(vol_env()),
		    "seed %llu: node %u remembers a name that has gone",
		    (unsigned long long)w.seed, i);
	n.waited += env_now(vol_env()) - began > WAIT_US;
	if (!away)
		ATF_REQUIRE_EQ(0, gfs_rename(here, "other", here, "name", 0));
	n.place[pair] = away ? !from : from;
	n.moving[pair] = false;
}

/*
 * All programs use one pair briefly, then rest until the back-off has expired.
 */
static void
uses_names(void *arg)
{
	unsigned node = w.started++ % NODES,
		 pair = (unsigned)(w.seed % (DIRS / 2));
	bool at_home = node == w.seed % NODES;

	for (unsigned i = 0; i < 150; i++, w.calls++) {
		if (i > 40 && draw(at_home ? 15 : 200) == 0)
			move(node, pair, draw(2) == 0);
		else if (at_home || w.seed % 2 == 0)
			lookup(node, pair);
		env_sleep(vol_env(), draw(8000));
	}
	w.running--;
}

static void
dirs_up(void)
{
	struct ginode *ip;

	memset(&n, 0, sizeof(n));
	up(vol_seed(1));
	for (unsigned i = 0; i < NODES * DIRS; i++)
		n.dir[i / DIRS][i % DIRS] =
		    make(w.fs[i / DIRS], i % DIRS, S_IFDIR);
	for (unsigned i = 0; i < DIRS; i += 2) {
		ATF_REQUIRE_EQ(0,
		    gfs_create(n.dir[0][i], "name", S_IFREG | 0600, 0, 0, NULL,
			NULL, true, &ip));
		gfs_iput(ip);
	}
}

static void
dirs_down(void)
{
	for (unsigned i = 0; i < NODES * DIRS; i++)
		gfs_iput(n.dir[i / DIRS][i % DIRS]);
	down();
}

static void
named(void *arg)
{
	dirs_up();
	for (unsigned rounds = vol_rounds(100); rounds > 0;
	     rounds--, w.seed++) {
		env_sleep(vol_env(), 40000000);
		run_all(uses_names);
	}
	ATF_CHECK(n.leased > 0 && n.waited > 0);
	dirs_down();
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	on_volume(named, NULL);
}

/* dentry_lease.1 */
static void
renamed_in_transit(void *arg)
{
	struct ginode *dir;
	uint32_t epoch;

	dirs_up();
	dir = n.dir[0][0];
	env_sleep(vol_env(), 200000000); /* longer than any backoff */
	for (unsigned i = 0; i < 40; i++)
		lookup(0, 0);
	epoch = gfs_names_epoch(dir);
	ATF_REQUIRE(gfs_name_life(dir, epoch) > 0);
	ATF_REQUIRE_EQ(0, gfs_rename(dir, "name", dir, "other", 0));
	ATF_CHECK_EQ(0, gfs_name_life(dir, epoch));
	dirs_down();
}

ATF_TC_WITHOUT_HEAD(late_name);
ATF_TC_BODY(late_name, tc)
{
	on_volume(renamed_in_transit, NULL);
}

/*
 * Node 1 repeatedly looks up the names in all directories, and node 0 renames
 * them.  Returns how many renames had to wait.
 */
static unsigned
waits_after(unsigned asks)
{
	n.waited = 0;
	for (unsigned pair = 0; pair < DIRS / 2; pair++) {
		for (unsigned i = 0; i < asks * DIRS / 2; i++)
			lookup(1, i % (DIRS / 2));
		move(0, pair, false);
	}
	return n.waited;
}

/* dentry_lease.4, dentry_lease.5 */
static void
polite(void *arg)
{
	dirs_up();
	env_sleep(vol_env(), 10000000);
	ATF_CHECK_EQ_MSG(0, waits_after(3), "for names that were hardly used");
	ATF_CHECK_EQ_MSG(0, waits_after(20),
	    "for directories that it has changed just now");
	env_sleep(vol_env(), 10000000);
	ATF_CHECK_EQ_MSG(1, waits_after(20), "once for all");
	env_sleep(vol_env(), 10000000);
	n.leased = 0;
	for (unsigned i = 0; i < 40; i++)
		lookup(1, 0);
	ATF_CHECK_EQ_MSG(0, n.leased, "where it has waited before");
	dirs_down();
}

ATF_TC_WITHOUT_HEAD(few_waits);
ATF_TC_BODY(few_waits, tc)
{
	on_volume(polite, NULL);
}

/*
 * Node 1 creates files in its own directory, and moves them to the directory
 * where the others create files.
 */
static void
delivers(void *arg)
{
	unsigned node = w.started++;
	struct ginode **dir = n.dir[node % NODES], *ip;
	uint64_t began;
	char name[32];

	for (unsigned i = 0; node < NODES && i < 1000; i++, w.calls++) {
		snprintf(name, sizeof(name), "%u.%u", node, i);
		began = env_now(vol_env());
		ATF_REQUIRE_EQ(0,
		    gfs_create(dir[node != 1], name, S_IFREG | 0600, 0, 0, NULL,
			NULL, true, &ip));
		gfs_iput(ip);
		ATF_REQUIRE_MSG(env_now(vol_env()) - began < 1000000,
		    "node %u is kept out", node);
		if (node == 1) {
			lookup(1, 0);
			/* The others request the glock before the rename. */
			ATF_REQUIRE_EQ(ENOENT, gfs_unlink(dir[1], name));
			env_sleep(vol_env(), 1500);
			ATF_REQUIRE_EQ(0,
			    gfs_rename(dir[0], name, dir[1], name, 0));
		}
		env_sleep(vol_env(), draw(4000));
	}
	w.running--;
}

/* dentry_lease.6 */
static void
spool(void *arg)
{
	dirs_up();
	env_sleep(vol_env(), 10000000);
	/* Node 1 has name leases before the others want the directory. */
	for (unsigned i = 0; i < 20; i++)
		lookup(1, 0);
	run_all(delivers);
	ATF_CHECK(n.leased > 0);
	dirs_down();
}

ATF_TC_WITHOUT_HEAD(no_starvation);
ATF_TC_BODY(no_starvation, tc)
{
	on_volume(spool, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, no_starvation);
	ATF_TP_ADD_TC(tp, one_page);
	ATF_TP_ADD_TC(tp, sizes);
	ATF_TP_ADD_TC(tp, watchers);
	ATF_TP_ADD_TC(tp, whole_records);
	ATF_TP_ADD_TC(tp, few_waits);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, late_name);
	ATF_TP_ADD_TC(tp, mappings);
	ATF_TP_ADD_TC(tp, with_copies);
	ATF_TP_ADD_TC(tp, in_background);
	ATF_TP_ADD_TC(tp, late_size);
	return atf_no_error();
}
