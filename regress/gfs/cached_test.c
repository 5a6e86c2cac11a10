/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves mmap_lease.14 and mmap_lease_cached.c with three simulated mounts and
 * the kernel model of kernel.c.
 *
 * Each region of a file repeats one count.  Programs raise the counts by cached
 * writes, direct writes and stores.  A value read must lie between the last
 * change that returned before the read and the last that began before its end.
 * SEED and ROUNDS select the runs.
 */

#include <errno.h>
#include <linux/fs.h>
#include <stdio.h>

#include "libgfs/ops/mmap_lease_int.h"
#include "regress/rig/gfs/kernel.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"

#define IMG "vol.img"

enum {
	NODES = 3,
	PROGRAMS = 3 * NODES,
	PAGE = KERNEL_PAGE,
	WORD = sizeof(uint32_t),
	SIZE = 7 * PAGE + 100,
	OPENS = 6,
	CALLS = 30,	/* at most, per open */
	DROPS_MAX = 45, /* for one recall */
	STUCK_US = 20000000
};

/* Neighbours share pages.  A write has full pages, a tail, or both. */
static const struct region {
	unsigned off, len;
} regions[] = { { 0, WORD }, { 40, WORD }, { 100, 3 * PAGE },
	{ 3 * PAGE + 100, WORD }, { 4 * PAGE, PAGE },
	{ 5 * PAGE, 2 * PAGE + 8 }, { 7 * PAGE + 8, WORD } };

static struct world {
	uint64_t seed;
	struct rnd rnd;
	struct simlm *lm;
	struct simlm_opts opts[NODES];
	struct gfs *fs[NODES];
	struct kernel kernel[NODES];
	uint32_t begun[NITEMS(regions)], done[NITEMS(regions)];
	unsigned started, running;
	uint64_t calls;
	enum {
		BY_TURNS,
		BESIDE_READER,
		BESIDE_DIRECT,
		DESCENDING
	} pattern; /* of writes */
	bool recalled;
} w;

static bool copies; /* as before Linux 6.16 */

static unsigned
draw(unsigned n)
{
	return rnd_below(&w.rnd, n);
}

static struct kfile *
file_on(unsigned node)
{
	return &w.kernel[node].file[0];
}

static void
log_line(void *arg, const char *line)
{
	ATF_REQUIRE_MSG(strstr(line, "mapping") == NULL, "seed %llu: %s",
	    (unsigned long long)w.seed, line);
}

static void
resize_file(struct ginode *ip, off_t size)
{
	const struct stat st = { .st_size = size };

	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
}

static void
start_nodes(uint64_t seed)
{
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = &lm_sim,
		.log = log_line };
	struct ginode *root, *ip;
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
	root = gfs_root(w.fs[0]);
	for (unsigned i = 0; i < KERNEL_FILES; i++) {
		ATF_REQUIRE_EQ(0,
		    gfs_create(root, i == 0 ? "0" : "1", S_IFREG | 0600, 0, 0,
			NULL, NULL, true, &ip));
		resize_file(ip, SIZE);
		gfs_iput(ip);
	}
	gfs_iput(root);
	env_sim_latency(vol_env(), 300, seed);
	for (unsigned i = 0; i < NODES; i++) {
		kernel_start(&w.kernel[i], w.fs[i], &w.rnd, copies);
		w.kernel[i].caches = true;
	}
}

static void
run_test(void *arg)
{
	void (**test)(void) = arg;

	start_nodes(vol_seed(1));
	(*test)();
	for (unsigned i = 0; i < NODES; i++)
		kernel_stop(&w.kernel[i], w.fs[i]);
	for (unsigned i = 0; i < NODES; i++)
		vol_unmount(w.fs[i]);
	simlm_free(w.lm);
}

static void
run_on_volume(void (*test)(void))
{
	need_program("mkfs.gfs2");
	sh("rm -f " IMG " && truncate -s 64M " IMG
	   " && mkfs.gfs2 -O -q -p lock_dlm -t a:b -j %u -J 8 " IMG,
	    NODES);
	pin_journals(IMG, vol_seed(0));
	vol_run(run_test, &test);
	vol_fsck(IMG);
}

static void
run_programs(void (*program)(void *), unsigned count)
{
	uint64_t calls = UINT64_MAX;

	w.started = 0;
	for (w.running = 0; w.running < count; w.running++)
		ATF_REQUIRE(
		    env_spawn(vol_env(), program, NULL, "program") != NULL);
	while (w.running > 0) {
		ATF_REQUIRE_MSG(w.calls != calls,
		    "seed %llu: programs are stuck",
		    (unsigned long long)w.seed);
		calls = w.calls;
		for (unsigned i = 0; i < 20 && w.running > 0; i++)
			env_sleep(vol_env(), STUCK_US / 20);
	}
}

static uint32_t
load_word(struct kfile *f, uint64_t off)
{
	uint32_t v = 0;

	ATF_REQUIRE(kernel_load(f, off, &v));
	return v;
}

static void
check_count(struct kfile *f, unsigned i)
{
	const struct region *r = &regions[i];
	uint64_t off = r->off + (uint64_t)draw(r->len / WORD) * WORD;
	uint32_t from = w.done[i];
	uint32_t v = draw(8) != 0 ? load_word(f, off) : kernel_read(f, off);

	ATF_REQUIRE_MSG(v >= from && v <= w.begun[i],
	    "seed %llu: count %u is %u at %llu, after change %u",
	    (unsigned long long)w.seed, i, v, (unsigned long long)off, from);
}

static void
raise_count(struct kfile *f, unsigned i, bool mixes)
{
	const struct region *r = &regions[i];
	uint32_t words[SIZE / WORD];

	if (w.begun[i] != w.done[i])
		return;
	w.begun[i]++;
	for (unsigned n = 0; n < r->len / WORD; n++)
		words[n] = w.begun[i];
	if (mixes && r->len == WORD && draw(2) == 0)
		ATF_REQUIRE(kernel_store(f, r->off, words[0]));
	else if (mixes && draw(8) == 0)
		kernel_write(f, r->off, words, r->len, 0);
	else
		ATF_REQUIRE_EQ(0,
		    kernel_write_cached(f, r->off, words, r->len, false));
	w.done[i]++;
}

/* The seed decides how many nodes take part, and how many programs write. */
static void
count_up(void *arg)
{
	struct kfile *f = file_on(w.started++ % (1 + w.seed % NODES));

	for (unsigned i = 0; i < OPENS; i++) {
		bool writer = draw(4) <= w.seed / NODES % 4;

		kernel_open(f, writer);
		for (unsigned n = draw(CALLS); n > 0; n--, w.calls++) {
			unsigned what = draw(100);

			if (what < 3)
				kernel_map_direct(f);
			else if (what < 5)
				kernel_hold_copies(f);
			else if (what < 8)
				kernel_flush(f);
			else if (what < 45 && writer)
				raise_count(f, draw(NITEMS(regions)), true);
			else
				check_count(f, draw(NITEMS(regions)));
			env_sleep(vol_env(), draw(2) == 0 ? 0 : draw(2000));
		}
		kernel_close(f, writer);
		env_sleep(vol_env(), draw(2) == 0 ? 0 : draw(100000));
	}
	w.running--;
}

static void
race_counts(void)
{
	for (unsigned n = vol_rounds(48); n > 0; n--, w.seed++)
		run_programs(count_up, PROGRAMS);
}

ATF_TC_WITHOUT_HEAD(counts);
ATF_TC_BODY(counts, tc)
{
	run_on_volume(race_counts);
}

ATF_TC_WITHOUT_HEAD(with_copies);
ATF_TC_BODY(with_copies, tc)
{
	copies = true;
	run_on_volume(race_counts);
}

/* Returns the number of fills for one open and one read. */
static unsigned
count_fills(unsigned node, bool writer, uint32_t right)
{
	struct kfile *f = file_on(node);
	unsigned before = f->fills;

	kernel_open(f, writer);
	ATF_REQUIRE_EQ(right, load_word(f, 0));
	kernel_close(f, writer);
	env_sleep(vol_env(), 100000);
	return f->fills - before;
}

static void
write_word(unsigned node, uint32_t v)
{
	size_t put;

	ATF_REQUIRE_EQ(0,
	    gfs_write(file_on(node)->ip, &v, sizeof(v), 0, false, &put));
}

static void
check_kept(void)
{
	struct kfile *f = file_on(0);

	write_word(0, 1);
	ATF_CHECK_EQ(1, count_fills(0, false, 1));
	ATF_CHECK_EQ(0, count_fills(0, false, 1));
	ATF_CHECK_EQ_MSG(0, count_fills(0, true, 1), "for a cached writer");
	ATF_CHECK(!gfs_lent(f->ip));
	ATF_CHECK_EQ(1, count_fills(1, false, 1));
	ATF_CHECK_EQ_MSG(0, count_fills(0, false, 1), "beside a reader");
	write_word(1, 2);
	ATF_CHECK_EQ(1, count_fills(0, false, 2));
	w.kernel[0].caches = false;
	ATF_CHECK_EQ_MSG(1, count_fills(0, true, 2), "for a direct writer");

	/* The kernel would keep a store past the end. */
	kernel_open(f, true);
	ATF_REQUIRE(kernel_store(f, 0, 3));
	kernel_close(f, true);
	ATF_CHECK_EQ_MSG(1, count_fills(0, false, 3), "after a store");

	/* mmap_lease.11: these pages may have been filled during a freeze. */
	kernel_open(f, false);
	ATF_REQUIRE_EQ(0, mmap_lease_open_writer(f->pages, WRITER_ONLY));
	(void)load_word(f, 0);
	ATF_CHECK_EQ_MSG(1, count_fills(0, true, 3), "for the first mapper");
	mmap_lease_close_writer(f->pages, WRITER_ONLY);
	kernel_close(f, false);
}

/* mmap_lease.14 */
ATF_TC_WITHOUT_HEAD(kept);
ATF_TC_BODY(kept, tc)
{
	run_on_volume(check_kept);
}

/* The first program writes without a pause, until the second has finished. */
static void
write_or_read(void *arg)
{
	unsigned node = w.started++, i = w.seed % NITEMS(regions);
	struct kfile *f = file_on(node);

	kernel_open(f, node == 0);
	while (node == 0 && w.running > 1) {
		(void)load_word(f, regions[i].off + regions[i].len - WORD);
		for (unsigned n = 0; n < 100000 && w.running > 1; n++)
			raise_count(f, i, false);
	}
	for (unsigned n = 0; node == 1 && n < 20; n++, w.calls++) {
		env_sleep(vol_env(), 5000);
		check_count(f, i);
	}
	kernel_close(f, node == 0);
	w.running--;
}

static void
race_busy_writer(void)
{
	for (unsigned n = 0; n < NITEMS(regions); n++, w.seed++)
		run_programs(write_or_read, 2);
}

/* mmap_lease_cached.2: a recall terminates. */
ATF_TC_WITHOUT_HEAD(busy_writer);
ATF_TC_BODY(busy_writer, tc)
{
	copies = true;
	run_on_volume(race_busy_writer);
}

/* Like an asynchronous direct write, this one lacks the inode lock. */
static void
write_unlocked(uint64_t off, uint32_t word, bool cached)
{
	struct mmap_lease_write pw = { .cached = cached,
		.w = { .buf = &word, .len = WORD, .off = off } };

	ATF_REQUIRE_EQ(0, mmap_lease_write(file_on(0)->pages, &pw));
}

static void
recall_pages(void)
{
	struct kfile *f = file_on(1);
	uint64_t drops;

	kernel_open(f, false);
	for (unsigned n = 0; n < 20; n++, w.calls++) {
		env_sleep(vol_env(), 5000);
		drops = file_on(0)->pages->drops;
		if (w.pattern == BESIDE_DIRECT) {
			/* The writer's tail then lies below a valid page. */
			(void)load_word(file_on(0), 4 * PAGE);
			write_unlocked(80, n, false);
		} else
			check_count(f, w.seed % NITEMS(regions));
		drops = file_on(0)->pages->drops - drops;
		ATF_REQUIRE_MSG(drops <= DROPS_MAX,
		    "seed %llu, pattern %d: %llu drops",
		    (unsigned long long)w.seed, w.pattern,
		    (unsigned long long)drops);
	}
	kernel_close(f, false);
	w.recalled = true;
}

/* The first program needs the pages dropped.  The others work until it ends. */
static void
outrun_drops(void *arg)
{
	static const uint8_t zeroes[PAGE + WORD];
	unsigned me = w.started++, i = w.seed % NITEMS(regions), step = 0;
	struct kfile *f = file_on(0);

	if (w.pattern == BESIDE_DIRECT)
		i %= 3;
	kernel_open(f, true);
	if (me == 0)
		recall_pages();
	while (!w.recalled) {
		if (me == 2 || w.pattern == BY_TURNS)
			(void)load_word(f, regions[i].off);
		if (me == 2)
			env_sleep(vol_env(), 5);
		else if (w.pattern != DESCENDING)
			raise_count(f, i, false);
		else
			ATF_REQUIRE_EQ(0,
			    kernel_write_cached(f,
				(uint64_t)(KERNEL_PAGES - 2 - step++ % 50) *
				    PAGE,
				zeroes, i % 2 == 0 ? WORD : PAGE + WORD,
				false));
	}
	kernel_close(f, true);
	w.running--;
}

static void
race_late_drops(void)
{
	w.kernel[0].drop_delay = 900;
	for (w.pattern = 0; w.pattern <= DESCENDING; w.pattern++)
		for (unsigned n = 0; n < NITEMS(regions); n++, w.seed++) {
			w.recalled = false;
			run_programs(outrun_drops,
			    w.pattern == BESIDE_READER ? 3 : 2);
		}
}

/* mmap_lease.4, mmap_lease_cached.2: programs lock pages before each drop. */
ATF_TC_WITHOUT_HEAD(late_drops);
ATF_TC_BODY(late_drops, tc)
{
	run_on_volume(race_late_drops);
	copies = true;
	run_on_volume(race_late_drops);
}

static void
end_other_drop(void *arg)
{
	struct mmap_lease *p = arg;

	env_sleep(vol_env(), 500000);
	ATF_REQUIRE(p->cached.arrived);
	p->taken = false;
	env_wake_all(vol_env(), &p->wq);
}

/* Writes the first page, and delays recalls as another drop would. */
static struct kfile *
open_with_slow_recall(void)
{
	const uint32_t words[PAGE / WORD] = { 0 };
	struct kfile *f = file_on(0);

	kernel_open(f, true);
	ATF_REQUIRE_EQ(0, kernel_write_cached(f, 0, words, PAGE, false));
	f->pages->taken = true;
	ATF_REQUIRE(
	    env_spawn(vol_env(), end_other_drop, f->pages, "drop") != NULL);
	return f;
}

/* Another node's write begins a recall, and a local write waits at its gate. */
static void
meet_at_gate(void *arg)
{
	const uint32_t word = 2;
	struct kfile *f = file_on(0);
	unsigned me = w.started++;

	env_sleep(vol_env(), (uint64_t)me * 100000);
	if (me == 0)
		write_word(1, 1);
	else
		ATF_REQUIRE_EQ(0,
		    kernel_write_cached(f, 8, &word, WORD, false));
	w.running--;
}

static void
check_written_tail(void)
{
	struct kfile *f = open_with_slow_recall();

	run_programs(meet_at_gate, 2);
	ATF_CHECK_EQ(1, load_word(f, 0));
	ATF_CHECK_EQ(2, load_word(f, 8));
	kernel_close(f, true);
}

/* mmap_lease_cached.2: an earlier write has made the tail valid. */
ATF_TC_WITHOUT_HEAD(written_tail);
ATF_TC_BODY(written_tail, tc)
{
	run_on_volume(check_written_tail);
}

/* A fill and then a write of the same page wait at the gate of a recall. */
static void
queue_at_gate(void *arg)
{
	struct kfile *f = file_on(0);
	unsigned me = w.started++;

	env_sleep(vol_env(), (uint64_t)me * 100000);
	if (me == 0)
		write_word(1, 1);
	else if (me == 1)
		ATF_CHECK_EQ(2, load_word(f, 6 * PAGE));
	else
		write_unlocked(6 * PAGE, 2, true);
	w.running--;
}

static void
check_fill_order(void)
{
	struct kfile *f = open_with_slow_recall();

	run_programs(queue_at_gate, 3);
	ATF_CHECK_EQ_MSG(1, f->fills, "the first fill had the old bytes");
	kernel_close(f, true);
}

/* mmap_lease_cached.1 */
ATF_TC_WITHOUT_HEAD(fill_order);
ATF_TC_BODY(fill_order, tc)
{
	run_on_volume(check_fill_order);
}

static void
check_unwritten(void)
{
	struct kfile *f = file_on(0);
	uint32_t words[PAGE / WORD];

	memset(words, 1, sizeof(words));
	kernel_open(f, true);
	ATF_REQUIRE_EQ(0, gfs_setflags(f->ip, FS_IMMUTABLE_FL));
	ATF_CHECK_EQ(EPERM, kernel_write_cached(f, 0, words, PAGE, false));
	ATF_CHECK_EQ_MSG(0, load_word(f, 0), "after a failed write");
	ATF_REQUIRE_EQ(0, gfs_setflags(f->ip, 0));

	/* The cached size stays too large, and the append lands at 8. */
	resize_file(file_on(1)->ip, 8);
	ATF_CHECK_EQ(0, load_word(f, 4));
	ATF_CHECK_EQ(0, kernel_write_cached(f, 0, words, WORD, true));
	ATF_CHECK_EQ_MSG(words[0], load_word(f, 8), "after an append");
	kernel_close(f, true);
}

/* mmap_lease_cached.4 */
ATF_TC_WITHOUT_HEAD(unwritten);
ATF_TC_BODY(unwritten, tc)
{
	run_on_volume(check_unwritten);
}

/* The copy was dropped.  One fill has come since, and another is on its way. */
static void
check_late_fill(void)
{
	struct kfile *f = file_on(0);
	uint32_t words[3 * PAGE / WORD];
	struct mmap_lease_write pw = { .cached = true,
		.w = { .buf = words, .len = sizeof(words) } };

	memset(words, 1, sizeof(words));
	kernel_open(f, true);
	(void)load_word(f, 2 * PAGE);
	f->page[0].there = f->page[0].locked = true;
	ATF_REQUIRE_EQ(0, mmap_lease_write(f->pages, &pw));
	ATF_CHECK_EQ(words[0], load_word(f, 2 * PAGE));
	f->page[0].locked = false;
	env_wake_all(vol_env(), &f->k->wq);
	kernel_close(f, true);
}

/* mmap_lease_cached.3 */
ATF_TC_WITHOUT_HEAD(late_fill);
ATF_TC_BODY(late_fill, tc)
{
	run_on_volume(check_late_fill);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, counts);
	ATF_TP_ADD_TC(tp, with_copies);
	ATF_TP_ADD_TC(tp, kept);
	ATF_TP_ADD_TC(tp, busy_writer);
	ATF_TP_ADD_TC(tp, late_drops);
	ATF_TP_ADD_TC(tp, written_tail);
	ATF_TP_ADD_TC(tp, fill_order);
	ATF_TP_ADD_TC(tp, unwritten);
	ATF_TP_ADD_TC(tp, late_fill);
	return atf_no_error();
}
