/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves mmap_lease_lower.c against a model of the kernel's size and of the
 * only page of a file.  A valid page must have the file's data up to the cached
 * size.  In the model:
 *
 * - The end of a short fill, and the size in a reply to GETATTR, count only if
 *   no other event has crossed the request, and no truncation runs.  A
 *   truncation runs until its task has had the locked page.
 * - A task that takes another size from a reply waits for the locked page, and
 *   zeroes it from that size on.
 * - An append raises the cached size by its length when its task runs.  It may
 *   first wait for its page, which can be a second one, past the file's end.
 */

#include <errno.h>
#include <fcntl.h>

#include "libgfs/ops/mmap_lease_int.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/volume.h"
#include "regress/rig/sh.h"

#define IMG "vol.img"

enum {
	PAGE = 4096,
	WAY_US = 300,	    /* latency to or from the mount */
	TASK_US = 20000,    /* the longest wait for a processor */
	STALL_US = 2000000, /* less than any timeout of the mount */
	HANG_US = 30000000,
	CHANGES = 300,
	BLOCKED_DROPS = 16,
	SENDER = 1, /* tasks */
	WRITER
};

enum program {
	STATS = 1,
	APPENDS = 2,
	TRUNCATES = 4,
	READ_ONLY = 8,
	EXTENDS = 16,
	UNDOES = 32, /* a late task raises the size after the first stat(2) */
	INVALIDATES = 64,  /* an append waits for the page before it raises */
	BLOCKS = 128,	   /* late fills block many drops in a row */
	PROBE_HANGS = 256, /* only progress is checked */
	RESIZES = 512,	   /* the truncations leave some bytes */
	UNAPPLIED = 1024,
	CACHES = 2048,	   /* a cached write past the size waits for the page */
	PROBE_ENDS = 4096, /* every other descriptor ends with its prober */
	CHECKS_RAISE = 8192,
	SENDS_LATE =
	    16384,	  /* a sender locks the page long before its request */
	OUTLASTS = 32768, /* a truncation outlasts its loan of the glock */
	PAST_END = 65536  /* an append waits for the second page */
};

static struct gfs *fs[2];
static struct ginode *here, *there;
static struct mmap_lease *lease;
static struct rnd rnd;
static struct waitq wq;
static unsigned programs;
static struct raise_check raise_check;

static struct {
	uint64_t size, version;
	size_t data; /* bytes of the page */
	bool valid, locked, truncating, undoes, stop, ignores_raise;
	bool awaits_drop; /* the next fill is late */
	bool awaits_page; /* a call that discards sizes: the page is inexact */
	bool second_locked;
	enum task_state writer;
	unsigned fibers, descriptors, probes, sends, timeouts, drops;
} k;

static void
lag(unsigned us)
{
	env_sleep(vol_env(), 1 + rnd_below(&rnd, us));
}

/* A task is mostly quick. */
static void
await_processor(void)
{
	lag(rnd_below(&rnd, 4) == 0 ? TASK_US : WAY_US);
}

static void
await_clear(const bool *flag)
{
	uint64_t deadline = env_now(vol_env()) + HANG_US;

	while (*flag)
		ATF_REQUIRE_MSG(env_wait(vol_env(), &wq, deadline) == 0,
		    "a task hangs in the kernel");
}

static void
clear_flag(bool *flag)
{
	*flag = false;
	env_wake_all(vol_env(), &wq);
}

/* The zeroes of an extension are data.  Only fallocate(2) fills the page. */
static void
check_page(const char *event)
{
	ATF_REQUIRE_MSG(!k.valid || k.size <= k.data || here->size >= PAGE ||
		((programs & RESIZES) != 0 && k.size <= here->size) ||
		(programs & PROBE_HANGS) != 0 || k.awaits_page,
	    "after %s, the page has %zu bytes, and the cached size is %llu",
	    event, k.data, (unsigned long long)k.size);
}

static void
raise_size(uint64_t size, const char *event)
{
	k.version++;
	k.size = MAX(k.size, size);
	check_page(event);
}

static void
invalidate_page(void)
{
	await_clear(&k.locked);
	k.valid = false;
}

static void
take_size(uint64_t size, uint64_t version)
{
	bool changes;

	await_processor();
	if (k.version != version || k.truncating)
		return;
	changes = k.size != size;
	k.version++;
	k.size = size;
	check_page("a reply");
	if (k.undoes && changes && !k.valid) {
		k.undoes = false;
		raise_size(size + 1, "a late reply");
	}
	/* mmap_lease_size.5 does not cover the file's first page. */
	if (!changes || (k.sends == 0 && !k.locked))
		return;
	do {
		await_clear(&k.locked);
		await_processor();
	} while (k.locked);
	ATF_REQUIRE_MSG(here->size <= size || (programs & PROBE_HANGS) != 0,
	    "the kernel truncates the pages of a file that has grown");
	k.data = MIN(k.data, (size_t)size);
	check_page("the truncation of the page");
	k.valid = false;
}

/* Notifications and the prober. */

static int
drop_page(void *arg, uint64_t id, uint64_t off, uint64_t end)
{
	lag(WAY_US);
	k.version++;
	if (off == 0 && (programs & BLOCKS) != 0 && k.drops++ < BLOCKED_DROPS) {
		k.valid = k.awaits_drop = false;
		for (unsigned i = 0; i < 100 && !k.locked; i++)
			lag(WAY_US);
		k.awaits_drop = k.drops < BLOCKED_DROPS;
	}
	if (off == 0)
		invalidate_page();
	lag(WAY_US);
	return 0;
}

static int
grow_file(void *arg, uint64_t id, uint64_t size, unsigned flags)
{
	lag(WAY_US);
	raise_size(k.ignores_raise ? 0 : size, "a notification");
	lag(WAY_US);
	return 0;
}

static void
settle(void *arg)
{
}

static enum task_state
task_state(void *arg, uint32_t task, uint64_t *ran)
{
	*ran = 1;
	return task == WRITER ? k.writer : TASK_ASLEEP;
}

static void
pin(void *arg, uint64_t id, bool begins)
{
	k.fibers += begins ? 1U : -1U;
}

static int
open_file(void *arg, uint64_t id, int *fd)
{
	lag(10 * WAY_US);
	k.descriptors++;
	k.probes++;
	k.undoes = (programs & UNDOES) != 0;
	*fd = 0;
	return 0;
}

static int
stat_file(void *arg, int fd, bool sync, struct stat *st)
{
	uint64_t version;

	lag(WAY_US);
	if ((programs & PROBE_ENDS) != 0 && k.probes % 2 == 1)
		return ENOTCONN;
	version = k.version;
	if (sync) {
		lag(WAY_US);
		ATF_REQUIRE_EQ(0, gfs_getattr(here, st));
		take_size((uint64_t)st->st_size, version);
	}
	st->st_size = (off_t)k.size;
	if ((programs & PROBE_HANGS) == 0) {
		lag(WAY_US);
		return 0;
	}
	env_sleep(vol_env(), 5000000);
	return ETIMEDOUT;
}

static void
close_file(void *arg, int fd)
{
	lag(WAY_US);
	k.descriptors--;
}

static void
on_lost(void *arg, struct ginode *ip)
{
	k.version++;
}

static bool
on_recall(void *arg, struct ginode *ip)
{
	return mmap_lease_recall(lease);
}

static void
on_log(void *arg, const char *line)
{
	k.timeouts += strstr(line, "old size") != NULL;
}

/* The programs of this node. */

static void
send_page(void)
{
	uint64_t version = k.version;
	char page[PAGE];
	struct span s;

	if (k.valid || k.size == 0 || (k.awaits_drop && lease->recalling))
		return;
	k.locked = true;
	if ((programs & SENDS_LATE) != 0)
		env_sleep(vol_env(), STALL_US / 10);
	lag(WAY_US);
	ATF_REQUIRE_EQ(0,
	    mmap_lease_fill(lease, &s, SENDER, page, PAGE, 0, &k.data));
	if (k.version == version && !k.truncating &&
	    k.data < MIN(k.size, (uint64_t)PAGE)) {
		k.version++;
		k.size = k.data;
	}
	k.valid = true;
	k.sends++;
	check_page("a fill");
	clear_flag(&k.locked);
	mmap_lease_filled(lease, &s);
}

static void
stat_as_program(void)
{
	uint64_t version = k.version;
	struct stat st;

	lag(WAY_US);
	ATF_REQUIRE_EQ(0, mmap_lease_getattr(here, &st));
	(void)mmap_lease_size(lease);
	take_size((uint64_t)st.st_size, version);
}

static void
append_byte(void)
{
	struct mmap_lease_write pw = { .task = WRITER,
		.w = { .buf = "y", .len = 1, .off = k.size, .append = true } };

	k.writer = TASK_BUSY;
	invalidate_page();
	k.writer = TASK_ASLEEP;
	lag(WAY_US);
	ATF_REQUIRE_EQ(0, mmap_lease_write(lease, &pw));
	mmap_lease_replied(lease, &pw);
	k.writer = TASK_RUNNABLE;
	await_processor();
	if ((programs & INVALIDATES) != 0) {
		k.writer = TASK_BUSY;
		invalidate_page();
	}
	raise_size(pw.w.off + 1, "an append");
}

/* The glock may be here in SH, so that this call waits for a conversion. */
static void
truncate_here(void)
{
	struct stat st = { .st_size = 0 };

	if ((programs & RESIZES) != 0)
		st.st_size = rnd_below(&rnd, PAGE / 2);
	k.truncating = true;
	lag(WAY_US);
	ATF_REQUIRE_EQ(0, mmap_lease_truncate(lease, &st, GFS_SET_SIZE));
	lag(WAY_US); /* the reply may wait for the glock */
	ATF_REQUIRE_EQ(0, gfs_getattr(here, &st));
	mmap_lease_size_replied(here, true);
	k.writer = TASK_RUNNABLE;
	await_processor();
	k.version++;
	k.size = (uint64_t)st.st_size;
	k.writer = TASK_BUSY;
	invalidate_page();
	k.truncating = false;
}

static void
extend_here(int mode)
{
	k.truncating = true;
	lag(WAY_US);
	ATF_REQUIRE_EQ(0, mmap_lease_fallocate(lease, mode, 0, PAGE));
	k.writer = TASK_RUNNABLE;
	await_processor();
	raise_size(PAGE, "an extension");
	k.truncating = false;
}

/* One task makes these calls, as the kernel's inode lock orders them. */
static void
change_here(void)
{
	if ((programs & RESIZES) != 0 ||
	    ((programs & TRUNCATES) != 0 && rnd_below(&rnd, 8) == 0))
		truncate_here();
	else if ((programs & EXTENDS) != 0)
		extend_here(0);
	else if ((programs & APPENDS) != 0)
		append_byte();
	k.writer = TASK_ASLEEP;
}

static void
repeat_call(void *arg)
{
	void (*const *call)(void) = arg;
	uint64_t began;

	while (!k.stop) {
		began = env_now(vol_env());
		(*call)();
		ATF_REQUIRE_MSG((programs & PROBE_HANGS) != 0 ||
			env_now(vol_env()) - began < STALL_US,
		    "a call has stalled");
		lag(10 * WAY_US);
	}
	k.fibers--;
}

static void
start_program(void (**call)(void))
{
	ATF_REQUIRE(env_spawn(vol_env(), repeat_call, call, "program") != NULL);
	k.fibers++;
}

/* The other node. */
static void
rewrite_file(void)
{
	const struct stat empty = { .st_size = 0 };
	uint64_t began = env_now(vol_env());
	char data[PAGE / 2];
	size_t put;

	memset(data, 'x', sizeof(data));
	ATF_REQUIRE_EQ(0, gfs_setattr(there, &empty, GFS_SET_SIZE));
	lag(10 * WAY_US);
	ATF_REQUIRE_EQ(0,
	    gfs_write(there, data, 1 + rnd_below(&rnd, sizeof(data)), 0, true,
		&put));
	ATF_REQUIRE_MSG(env_now(vol_env()) - began <
		((programs & PROBE_HANGS) != 0 ? HANG_US : STALL_US),
	    "the other node has stalled");
	lag(TASK_US);
}

static void
race(void)
{
	static void (*calls[])(
	    void) = { send_page, stat_as_program, change_here };

	start_program(&calls[0]);
	if ((programs & STATS) != 0)
		start_program(&calls[1]);
	if ((programs & (APPENDS | TRUNCATES | EXTENDS)) != 0)
		start_program(&calls[2]);
	for (unsigned i = vol_rounds(CHANGES); i > 0; i--) {
		raise_check.due = i % 4 == 0 ? 0 : UINT64_MAX;
		rewrite_file();
		ATF_REQUIRE(!raise_check.failed);
	}
}

/* These calls get their replies, but their task does not run. */
static void
append_unapplied(void)
{
	struct mmap_lease_write pw = { .task = WRITER,
		.w = { .buf = "yy", .len = 2, .off = k.size, .append = true } };

	ATF_REQUIRE_EQ(0, mmap_lease_write(lease, &pw));
	mmap_lease_replied(lease, &pw);
	ATF_REQUIRE_MSG(k.size == pw.w.off, "a lone append costs a raise");
}

static void
truncate_unapplied(off_t size)
{
	struct stat st = { .st_size = size };

	k.truncating = true;
	ATF_REQUIRE_EQ(0, mmap_lease_truncate(lease, &st, GFS_SET_SIZE));
	ATF_REQUIRE_EQ(0, gfs_getattr(here, &st));
	mmap_lease_size_replied(here, true);
}

static void
apply_truncation(void *arg)
{
	env_sleep(vol_env(), TASK_US);
	k.size = here->size;
	k.truncating = false;
}

/* A program that has learnt a size must be able to send exactly those bytes. */
static void
observe_unapplied(void)
{
	struct stat st;

	append_unapplied();
	mmap_lease_after_read(lease);
	ATF_CHECK_EQ(2, k.size);
	append_unapplied();
	ATF_REQUIRE_EQ(0, gfs_getattr(there, &st));
	ATF_CHECK_EQ(4, k.size);
	truncate_unapplied(9);
	send_page();
	ATF_CHECK_EQ(9, k.size);
	for (off_t size = 2; size > 0; size--) {
		truncate_unapplied(size);
		ATF_REQUIRE(env_spawn(vol_env(), apply_truncation, NULL,
				"task") != NULL);
		if (size == 2)
			mmap_lease_after_read(lease);
		else
			ATF_REQUIRE_EQ(0, mmap_lease_getattr(here, &st));
		ATF_CHECK_EQ((uint64_t)size, k.size);
	}
	append_unapplied();
	ATF_REQUIRE_EQ(0, mmap_lease_getattr(here, &st));
	ATF_CHECK_EQ(3, k.size);
}

static void
resize_there(off_t size)
{
	const struct stat st = { .st_size = size };

	ATF_REQUIRE_EQ(0, gfs_setattr(there, &st, GFS_SET_SIZE));
	env_sleep(vol_env(), HANG_US);
}

/* The kernel discards all sizes until a call has had the page. */
static void
block_call(void)
{
	uint64_t began;

	resize_there(10);
	began = env_now(vol_env());
	k.truncating = k.awaits_page = true;
	send_page();
	ATF_CHECK(env_now(vol_env()) - began < STALL_US / 4);
	k.truncating = false;
	env_sleep(vol_env(), STALL_US);
	ATF_CHECK_EQ(10, k.size);
	k.awaits_page = false;
}

static void
block_cached_write(void)
{
	resize_there(100);
	block_call();
}

static void
begin_truncation(enum task_state state)
{
	truncate_unapplied(100);
	k.size = 100;
	k.valid = false;
	k.writer = state;
}

/* A blocked task gets the page, and then waits for a processor. */
static void
finish_truncation(void *arg)
{
	if (k.writer == TASK_BUSY) {
		invalidate_page();
		k.writer = TASK_RUNNABLE;
	}
	env_sleep(vol_env(), STALL_US / 4);
	k.truncating = false;
	k.writer = TASK_ASLEEP;
}

static void
outlast_loan(void)
{
	begin_truncation(TASK_BUSY);
	block_call();
	/* These tasks need no page, so the fill waits for the right size. */
	for (int i = 0; i < 2; i++) {
		begin_truncation(i == 0 ? TASK_ASLEEP : TASK_UNSEEN);
		resize_there(10);
		ATF_REQUIRE(
		    env_spawn(vol_env(), finish_truncation, NULL, "task"));
		send_page();
	}
}

static void
shrink_after_truncation(void *arg)
{
	const struct stat st = { .st_size = 10 };

	ATF_REQUIRE_EQ(0, gfs_setattr(there, &st, GFS_SET_SIZE));
	ATF_CHECK_MSG(!k.truncating, "the glock has left during a truncation");
}

/* The truncation waits for a page whose request the mount has not seen. */
static void
send_late(void)
{
	resize_there(50);
	send_page();
	begin_truncation(TASK_BUSY);
	ATF_REQUIRE(env_spawn(vol_env(), finish_truncation, NULL, "task"));
	ATF_REQUIRE(
	    env_spawn(vol_env(), shrink_after_truncation, NULL, "node"));
	send_page();
	env_sleep(vol_env(), HANG_US);
	send_page();
	ATF_CHECK_EQ(10, k.size);
}

/* An append at a cached size in the second page, and what its task meets. */
struct late_append {
	const bool *lock;	/* of the page that it waits for */
	uint64_t fill_from;	/* PAGE, or 0 for read-ahead of both pages */
	bool truncates, zeroes; /* the task's next call */
	uint64_t end;
};

static void
finish_append(void *arg)
{
	const struct late_append *a = arg;
	uint64_t began;

	await_clear(a->lock);
	k.writer = TASK_RUNNABLE;
	env_sleep(vol_env(), TASK_US);
	raise_size(a->end, "an append");
	k.writer = TASK_ASLEEP;
	if (!a->truncates && !a->zeroes)
		return;
	began = env_now(vol_env());
	if (a->truncates)
		truncate_here();
	else
		extend_here(FALLOC_FL_ZERO_RANGE);
	k.writer = TASK_ASLEEP;
	ATF_CHECK_MSG(env_now(vol_env()) - began < STALL_US / 4,
	    "a resize has waited for a stat(2) that waits for a fill");
}

/* Two programs get the lock of the second page before the writer does. */
static void
fill_second_page(void *arg)
{
	const struct late_append *a = arg;
	char pages[2 * PAGE];
	struct span s;
	size_t got;
	int error;

	for (int i = 0; i < 2; i++) {
		env_sleep(vol_env(), TASK_US);
		error = mmap_lease_fill(lease, &s, SENDER, pages,
		    sizeof(pages) - a->fill_from, a->fill_from, &got);
		ATF_CHECK_EQ(a->fill_from == 0 ? EAGAIN : 0, error);
		ATF_CHECK_MSG(error != 0 || k.size == here->size,
		    "the second page is valid below the cached size");
		mmap_lease_filled(lease, &s);
	}
	clear_flag(&k.second_locked);
}

static void
append_past_end(struct late_append a)
{
	struct mmap_lease_write pw = { .task = WRITER,
		.w = { .buf = "y", .len = 1, .append = true } };

	resize_there(PAGE + 100);
	resize_there(10);
	pw.w.off = k.size;
	a.end = k.size + 1;
	ATF_REQUIRE_EQ(0, mmap_lease_write(lease, &pw));
	mmap_lease_replied(lease, &pw);
	k.writer = TASK_BUSY;
	k.second_locked = a.lock == &k.second_locked;
	ATF_REQUIRE(env_spawn(vol_env(), finish_append, &a, "task"));
	if (k.second_locked)
		ATF_REQUIRE(env_spawn(vol_env(), fill_second_page, &a, "fill"));
	send_page();
	ATF_CHECK_MSG(k.awaits_page || k.writer == TASK_ASLEEP,
	    "the first page is filled before the append has raised the size");
	env_sleep(vol_env(), HANG_US);
	ATF_CHECK_EQ(a.truncates ? 0 : a.zeroes ? PAGE : 11, k.size);
}

static void
append_beside_fills(void)
{
	const bool *second = &k.second_locked;

	append_past_end((struct late_append){ second, .fill_from = 0 });
	append_past_end((struct late_append){ second, .fill_from = PAGE });
	/* These three can show zeroes, but must leave the right size. */
	k.awaits_page = true;
	append_past_end(
	    (struct late_append){ second, PAGE, .truncates = true });
	append_past_end((struct late_append){ second, PAGE, .zeroes = true });
	append_past_end((struct late_append){ .lock = &k.locked });
}

static void
check_raises(void)
{
	k.ignores_raise = true;
	resize_there(10);
	ATF_CHECK(raise_check.failed);
	k.ignores_raise = false;
	resize_there(20);
	resize_there(30);
	ATF_CHECK_EQ_MSG(2, k.probes, "one success ends the checks");
	send_page();
}

static void
use_open_file(void)
{
	static const struct mmap_lease_kernel kernel = { .drop = drop_page,
		.grow = grow_file,
		.settle = settle,
		.task = task_state,
		.pin = pin,
		.page = PAGE,
		.raise_check = &raise_check,
		.open = open_file,
		.stat = stat_file,
		.close = close_file };
	enum mmap_lease_writer kind =
	    (programs & CACHES) != 0 ? WRITER_CACHED : WRITER_MAPS;
	bool writer = (programs & READ_ONLY) == 0;
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(here, &st));
	ATF_REQUIRE_EQ(0, gfs_opened(here));
	here->sized.task = WRITER;
	k.writer = TASK_ASLEEP;
	lease = mmap_lease_new(vol_env(), here, &kernel, NULL, 0);
	ATF_REQUIRE(lease != NULL && mmap_lease_opened(lease) == 0);
	ATF_REQUIRE(!writer || mmap_lease_open_writer(lease, kind) == 0);
	mmap_lease_open_reader(lease);
	if ((programs & UNAPPLIED) != 0)
		observe_unapplied();
	else if ((programs & CACHES) != 0)
		block_cached_write();
	else if ((programs & CHECKS_RAISE) != 0)
		check_raises();
	else if ((programs & SENDS_LATE) != 0)
		send_late();
	else if ((programs & OUTLASTS) != 0)
		outlast_loan();
	else if ((programs & PAST_END) != 0)
		append_beside_fills();
	else
		race();
	k.stop = true;
	while (k.fibers > 0)
		lag(TASK_US);
	ATF_CHECK_EQ(0, k.descriptors);
	ATF_CHECK(!raise_check.failed);
	ATF_CHECK(k.sends > 0 && k.probes > 0);
	ATF_CHECK_EQ((programs & PROBE_HANGS) != 0, k.timeouts > 0);
	if (writer)
		mmap_lease_close_writer(lease, kind);
	gfs_closed(here);
	mmap_lease_free(lease);
}

static void
on_two_nodes(void *arg)
{
	static const struct gfs_loss loss = { on_lost, on_lost, on_recall };
	struct simlm *lm = simlm_new(vol_env(), rnd.s, 200);
	struct simlm_opts opts[] = { { lm, 1 }, { lm, 2 } };
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = &lm_sim,
		.log = on_log };
	struct ginode *root[2];
	char why[256];

	for (unsigned i = 0; i < 2; i++) {
		gm.lm_opts = &opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &fs[i], why, sizeof(why)), "%s",
		    why);
		root[i] = gfs_root(fs[i]);
	}
	ATF_REQUIRE_EQ(0,
	    gfs_create(root[1], "file", S_IFREG | 0600, 0, 0, NULL, NULL, true,
		&there));
	ATF_REQUIRE_EQ(0, gfs_lookup(root[0], "file", &here));
	waitq_init(&wq);
	gfs_on_loss(fs[0], &loss, NULL);
	use_open_file();
	gfs_on_loss(fs[0], NULL, NULL);
	gfs_iput(here);
	gfs_iput(there);
	for (unsigned i = 0; i < 2; i++) {
		gfs_iput(root[i]);
		vol_unmount(fs[i]);
	}
	simlm_free(lm);
}

static void
run_with(unsigned what)
{
	need_program("mkfs.gfs2");
	sh("truncate -s 64M " IMG
	   " && mkfs.gfs2 -O -q -p lock_dlm -t a:b -j 2 -J 8 " IMG);
	pin_journals(IMG, vol_seed(0));
	rnd.s = vol_seed(1);
	programs = what;
	vol_run(on_two_nodes, NULL);
}

#define CASE(name, what)                                                       \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run_with(what);                                                \
	}

CASE(sender, READ_ONLY)
CASE(beside_stat, READ_ONLY | STATS)
CASE(beside_append, STATS | APPENDS)
CASE(beside_truncate, READ_ONLY | STATS | TRUNCATES)
CASE(beside_resize, STATS | TRUNCATES | RESIZES)
CASE(resize_by_path, READ_ONLY | TRUNCATES | RESIZES | BLOCKS)
CASE(beside_fallocate, STATS | EXTENDS)
CASE(beside_all, STATS | APPENDS | TRUNCATES)
CASE(unapplied, UNAPPLIED)
CASE(size_undone, READ_ONLY | UNDOES)
CASE(late_invalidation, APPENDS | INVALIDATES)
CASE(blocked_drops, READ_ONLY | BLOCKS)
CASE(hung_prober, READ_ONLY | STATS | PROBE_HANGS)
CASE(ended_prober, READ_ONLY | STATS | PROBE_ENDS)
CASE(cached_writer, CACHES)
CASE(ignored_raise, READ_ONLY | CHECKS_RAISE)
CASE(late_request, SENDS_LATE)
CASE(blocked_truncation, OUTLASTS)
CASE(blocked_append, PAST_END)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, sender);
	ATF_TP_ADD_TC(tp, beside_stat);
	ATF_TP_ADD_TC(tp, beside_append);
	ATF_TP_ADD_TC(tp, beside_truncate);
	ATF_TP_ADD_TC(tp, beside_resize);
	ATF_TP_ADD_TC(tp, resize_by_path);
	ATF_TP_ADD_TC(tp, beside_fallocate);
	ATF_TP_ADD_TC(tp, beside_all);
	ATF_TP_ADD_TC(tp, unapplied);
	ATF_TP_ADD_TC(tp, size_undone);
	ATF_TP_ADD_TC(tp, late_invalidation);
	ATF_TP_ADD_TC(tp, blocked_drops);
	ATF_TP_ADD_TC(tp, hung_prober);
	ATF_TP_ADD_TC(tp, ended_prober);
	ATF_TP_ADD_TC(tp, cached_writer);
	ATF_TP_ADD_TC(tp, ignored_raise);
	ATF_TP_ADD_TC(tp, late_request);
	ATF_TP_ADD_TC(tp, blocked_truncation);
	ATF_TP_ADD_TC(tp, blocked_append);
	return atf_no_error();
}
