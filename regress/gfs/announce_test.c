/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves which lock requests an append needs, and that announce=background
 * delays the size only for nodes that cannot write: size_watch.7 to
 * size_watch.11.  Three simulated mounts have one file, behind the kernel model
 * of kernel.c.  The test can keep their kernels from accepting a size.
 */

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/inode.h"
#include "libgfs/ops/mmap_lease_int.h"
#include "regress/rig/gfs/kernel.h"
#include "regress/rig/gfs/lock_sim.h"

#define IMG "vol.img"

enum {
	NODES = 3,
	LINE = 10,
	QUIET_US = 1000000, /* virtual; all messages have arrived by then */
	EXPIRED_US = 10000000
};

static struct world {
	struct rnd rnd;
	struct simlm *lm;
	struct simlm_opts opts[NODES];
	struct gfs *fs[NODES];
	struct kernel kernel[NODES];
	int (*grow)(void *, uint64_t, uint64_t, unsigned);
	bool stalled;	  /* no kernel accepts a size */
	bool dead;	  /* node 0 was killed */
	unsigned running; /* programs */
	uint64_t size;	  /* of the appends that have returned */
	bool delays;	  /* the next request for GL_SIZE */
	struct lm_lock *delayed;
	unsigned delayed_flags;
	unsigned requests, size_callbacks;
	unsigned overlaps; /* of requests for GL_APPEND and for the inode */
	unsigned early;	   /* appends that returned before their announcement */
} w;

static struct kfile *
file(unsigned node)
{
	return &w.kernel[node].file[0];
}

static struct glock *
glock_of(struct lm_lock *l)
{
	return (void *)((char *)l - offsetof(struct glock, lm));
}

/* The locks of recover_ctl.c are no glocks, so the name must tell. */
static unsigned long
type_of(const struct lm_lock *l)
{
	char type[9] = { 0 };

	memcpy(type, l->name, 8);
	return strtoul(type, NULL, 16);
}

static int
count_lock(struct lm *lm, struct lm_lock *l, enum lm_mode mode, unsigned flags)
{
	const struct glock *gl = glock_of(l);

	if (type_of(l) < GL_WATCH)
		return lm_sim.lock(lm, l, mode, flags);
	w.requests++;
	if (w.delays && gl->type == GL_SIZE) {
		w.delays = false;
		w.delayed = l;
		w.delayed_flags = flags;
		return 0;
	}
	if (gl->type == GL_APPEND)
		w.overlaps += glock_find(gl->fs, GL_INODE, gl->number)->busy;
	return lm_sim.lock(lm, l, mode, flags);
}

static void
count_callback(void *fs, struct lm_lock *l, enum lm_mode wanted)
{
	w.size_callbacks += type_of(l) == GL_SIZE;
	glock_bast(fs, l, wanted);
}

static int
join_counting(struct lm **lm, const char *table, const struct lm_up *up,
    void *arg, void *opts, char *why, size_t whylen)
{
	static struct lm_up counting;

	counting = *up;
	counting.bast = count_callback;
	return lm_sim.mount(lm, table, &counting, arg, opts, why, whylen);
}

static int
grow_unless_stalled(void *arg, uint64_t id, uint64_t size, unsigned flags)
{
	while (w.stalled && arg != &w.kernel[0])
		env_sleep(vol_env(), 1000);
	return w.grow(arg, id, size, flags);
}

static void
make_files(void)
{
	struct ginode *root = gfs_root(w.fs[0]), *ip;

	for (char name[] = "0"; name[0] < '0' + KERNEL_FILES; name[0]++) {
		ATF_REQUIRE_EQ(0,
		    gfs_create(root, name, S_IFREG | 0600, 0, 0, NULL, NULL,
			true, &ip));
		gfs_iput(ip);
	}
	gfs_iput(root);
}

/* The first nodes mount with announce=background. */
static void
start(unsigned background)
{
	static struct lm_ops ops;
	struct gfs_mount gm = { .device = IMG, .fd = -1, .lm = &ops };
	char why[256];

	ops = lm_sim;
	ops.lock = count_lock;
	ops.mount = join_counting;
	w.rnd.s = vol_seed(1);
	w.lm = simlm_new(vol_env(), vol_seed(1), 200);
	for (unsigned i = 0; i < NODES; i++) {
		w.opts[i] = (struct simlm_opts){ w.lm, i + 1 };
		gm.lm_opts = &w.opts[i];
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &w.fs[i], why, sizeof(why)),
		    "mount: %s", why);
	}
	make_files();
	for (unsigned i = 0; i < NODES; i++) {
		kernel_start(&w.kernel[i], w.fs[i], &w.rnd, false);
		w.grow = w.kernel[i].ops.grow;
		w.kernel[i].ops.grow = grow_unless_stalled;
		w.kernel[i].ops.background = i < background;
	}
}

static void
stop(void)
{
	for (unsigned i = 0; i < NODES; i++) {
		while (file(i)->opens > 0)
			kernel_close(file(i), file(i)->pages->writers > 0);
		kernel_stop(&w.kernel[i], w.fs[i]);
	}
	for (unsigned i = 0; i < NODES; i++) {
		if (i == 0 && w.dead)
			(void)gfs_unmount(w.fs[i]);
		else
			vol_unmount(w.fs[i]);
	}
	simlm_free(w.lm);
}

static void
append(unsigned node)
{
	kernel_write(file(node), 0, "a new line", LINE, KERNEL_APPEND);
	w.size += LINE;
}

static void
require_size(unsigned node, uint64_t size)
{
	ATF_REQUIRE_MSG(file(node)->size >= size,
	    "node %u has cached %llu of %llu bytes", node,
	    (unsigned long long)file(node)->size, (unsigned long long)size);
}

static void
run_program(void *arg)
{
	(*(void (**)(void))arg)();
	w.running--;
}

/* Starts the program, and returns whether it finishes. */
static bool
finishes(void (*program)(void))
{
	static void (*last)(void);
	unsigned before = w.running++;

	last = program;
	ATF_REQUIRE(env_spawn(vol_env(), run_program, (void *)&last,
			"program") != NULL);
	env_sleep(vol_env(), QUIET_US);
	return w.running == before;
}

static void
end_stall(void)
{
	w.stalled = false;
	env_sleep(vol_env(), QUIET_US);
	ATF_REQUIRE_EQ_MSG(0, w.running, "a program is stuck");
}

static void
append_once(void)
{
	append(0);
}

static void
append_often(void)
{
	for (unsigned i = 0; i < 100; i++)
		append(0);
}

/* Node 0 has appended twice, and the reader on node 1 knows neither size. */
static void
leave_pending(void)
{
	w.stalled = true;
	ATF_REQUIRE_MSG(finishes(append_once) && finishes(append_once),
	    "an append waits for a reader");
	ATF_REQUIRE(file(1)->size < w.size);
}

/* Node 0 appends beside a reader on node 1. */
static void
start_logger(unsigned background)
{
	start(background);
	kernel_open(file(0), true);
	kernel_open(file(1), false);
	append(0);
	env_sleep(vol_env(), QUIET_US);
}

static unsigned
count_held(unsigned node)
{
	const struct glock *gl;
	unsigned held = 0;

	for (unsigned type = GL_WATCH; type <= GL_APPEND; type++) {
		gl = glock_find(w.fs[node], type, file(node)->ip->addr);
		held += gl != NULL && gl->state != GLS_UN;
	}
	return held;
}

static void
together_body(void)
{
	start(0);
	kernel_open(file(0), true);
	size_watch_expect_append(file(0)->ip);
	ATF_CHECK_EQ(3, w.requests);
	append(0);
	ATF_CHECK_EQ(3, w.requests);
	stop();
}

/* The file is closed before the locks arrive. */
static void
closed_early_body(void)
{
	start(0);
	kernel_open(file(0), true);
	size_watch_expect_append(file(0)->ip);
	kernel_close(file(0), true);
	env_sleep(vol_env(), EXPIRED_US);
	ATF_CHECK_EQ(0, count_held(0));
	stop();
}

/* Another node's request cancels the expiry; the idle release remains. */
static void
closed_before_reader_body(void)
{
	struct gholder reader;

	start(0);
	kernel_open(file(0), true);
	size_watch_expect_append(file(0)->ip);
	env_sleep(vol_env(), QUIET_US);
	kernel_close(file(0), true);
	gholder_init(&reader);
	ATF_REQUIRE_EQ(0,
	    glock_lock(w.fs[1], GL_WATCH, file(1)->ip->addr, GLS_SH, 0,
		&reader));
	glock_release(&reader);
	for (unsigned i = 0; i < 40; i++) {
		gfs_release_idle(w.fs[0]);
		env_sleep(vol_env(), QUIET_US);
	}
	ATF_CHECK_EQ(0, count_held(0));
	stop();
}

/* A mount with too many glocks must not drop an announced size. */
static void
trimmed_body(void)
{
	struct glock_table *table;
	unsigned max;

	start(0);
	table = &w.fs[0]->glocks;
	kernel_open(file(1), false);
	kernel_open(file(0), true);
	w.delays = true;
	size_watch_expect_append(file(0)->ip);
	TAILQ_REMOVE(&table->lru, glock_of(w.delayed), lru);
	TAILQ_INSERT_HEAD(&table->lru, glock_of(w.delayed), lru);
	max = table->max;
	table->max = 0;
	glock_trim(w.fs[0]);
	table->max = max;
	ATF_REQUIRE(!finishes(append_once));
	ATF_REQUIRE_EQ(0,
	    lm_sim.lock(w.fs[0]->lm, w.delayed, LM_EX, w.delayed_flags));
	end_stall();
	require_size(1, w.size);
	stop();
}

/* The append uses a lock that was requested before the last close. */
static void
reopened_body(void)
{
	start(0);
	kernel_open(file(1), false);
	kernel_open(file(0), true);
	w.delays = true;
	size_watch_expect_append(file(0)->ip);
	kernel_close(file(0), true);
	kernel_open(file(0), true);
	ATF_REQUIRE(!finishes(append_once));
	ATF_REQUIRE_EQ(0,
	    lm_sim.lock(w.fs[0]->lm, w.delayed, LM_EX, w.delayed_flags));
	end_stall();
	require_size(1, w.size);
	stop();
}

/* size_watch.7.  A request for GL_SIZE may overtake the other's release. */
static void
in_turn_body(void)
{
	start(0);
	kernel_open(file(0), true);
	kernel_open(file(1), true);
	for (unsigned i = 0; i < 104; i++) {
		if (i == 4)
			w.size_callbacks = w.overlaps = 0;
		append(i % 2);
		require_size(1 - i % 2, w.size);
		env_sleep(vol_env(), QUIET_US);
	}
	ATF_CHECK_EQ_MSG(100, w.overlaps, "%u", w.overlaps);
	ATF_CHECK_MSG(w.size_callbacks <= 20, "%u", w.size_callbacks);
	stop();
}

static void
idle_reader_body(void)
{
	start_logger(NODES);
	w.stalled = true;
	w.requests = 0;
	ATF_REQUIRE_MSG(finishes(append_often), "an append waits for a reader");
	end_stall();
	require_size(1, w.size);
	ATF_CHECK_MSG(w.requests <= 12, "%u requests", w.requests);
	stop();
}

static void
require_waiting_append(void)
{
	w.stalled = true;
	ATF_REQUIRE_MSG(!finishes(append_once), "the append has not waited");
	end_stall();
}

/* size_watch.8: its locks are those of an earlier version. */
static void
default_reader_body(void)
{
	start_logger(2);
	kernel_open(file(2), false);
	require_waiting_append();
	require_waiting_append();
	stop();
}

static void
default_writer_body(void)
{
	start(NODES);
	w.kernel[0].ops.background = false;
	kernel_open(file(0), true);
	kernel_open(file(1), false);
	require_waiting_append();
	require_waiting_append();
	stop();
}

/* The last step of an open; its earlier steps preceded the appends. */
static void
open_writer(void)
{
	ATF_REQUIRE_EQ(0, mmap_lease_open_writer(file(1)->pages, WRITER_MAPS));
	require_size(1, w.size);
}

/* size_watch.9 */
static void
new_writer_body(void)
{
	start_logger(NODES);
	leave_pending();
	ATF_REQUIRE(!finishes(open_writer));
	end_stall();
	require_waiting_append();
	require_waiting_append();
	/* The next announcement ends the writer's LM_PR. */
	mmap_lease_close_writer(file(1)->pages, WRITER_MAPS);
	append(0);
	env_sleep(vol_env(), QUIET_US);
	leave_pending();
	end_stall();
	stop();
}

static void
write_as(struct gfs_write gw)
{
	gw.buf = "a new line";
	gw.len = LINE;
	ATF_REQUIRE_EQ(0, gfs_write_as(file(0)->ip, &gw));
	w.size = file(0)->ip->size;
	require_size(1, w.size);
}

static void
write_direct(void)
{
	write_as((struct gfs_write){ .append = true, .direct = true });
}

static void
write_synced(void)
{
	write_as((struct gfs_write){ .append = true, .sync = true });
}

static void
write_past_end(void)
{
	write_as((struct gfs_write){ .off = w.size + LINE });
}

static void
allocate(void)
{
	w.size += LINE;
	ATF_REQUIRE_EQ(0, gfs_fallocate(file(0)->ip, 0, 0, w.size));
	require_size(1, w.size);
}

static void
shorten(void)
{
	struct stat st = { .st_size = (off_t)--w.size };

	ATF_REQUIRE_EQ(0, gfs_setattr(file(0)->ip, &st, GFS_SET_SIZE));
}

static void
await_size(void)
{
	ATF_REQUIRE_EQ(0, size_watch_await(file(0)->ip));
	require_size(1, w.size);
}

static void
close_writer(void)
{
	kernel_close(file(0), true);
	require_size(1, w.size);
}

static void
stat_elsewhere(void)
{
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(file(2)->ip, &st));
	ATF_REQUIRE_EQ(w.size, (uint64_t)st.st_size);
	require_size(1, w.size);
}

/* size_watch.10 */
static void
calls_that_wait_body(void)
{
	static void (*const calls[])(void) = { write_direct, write_synced,
		write_past_end, allocate, await_size, stat_elsewhere, shorten,
		close_writer };

	start_logger(NODES);
	for (unsigned i = 0; i < NITEMS(calls); i++) {
		leave_pending();
		ATF_REQUIRE_MSG(!finishes(calls[i]), "call %u has not waited",
		    i);
		end_stall();
	}
	stop();
}

static void
read_often(void *arg)
{
	struct stat st;

	for (unsigned i = 0; i < 5; i++) {
		uint64_t size = w.size;

		ATF_REQUIRE_EQ(0, gfs_getattr(file(1)->ip, &st));
		ATF_REQUIRE((uint64_t)st.st_size >= size);
		env_sleep(vol_env(), 10000);
	}
	w.running--;
}

/* size_watch.10: appends without a pause do not starve a reader. */
static void
busy_logger_body(void)
{
	size_t put;

	start_logger(NODES);
	w.running = 1;
	ATF_REQUIRE(env_spawn(vol_env(), read_often, NULL, "reader") != NULL);
	for (unsigned i = 0; w.running > 0; i++) {
		ATF_REQUIRE_MSG(i < 20000, "the reader starves");
		ATF_REQUIRE_EQ(0,
		    gfs_write(file(0)->ip, "x", 1, 0, true, &put));
		w.size++;
		env_sleep(vol_env(), 50);
	}
	stop();
}

/* size_watch.11 */
static void
writer_dies_body(void)
{
	start_logger(NODES);
	leave_pending();
	ATF_REQUIRE_EQ(0, gfs_sync(w.fs[0]));
	simlm_kill(w.lm, 1);
	gfs_abort(w.fs[0], "killed by the test");
	w.dead = true;
	end_stall();
	env_sleep(vol_env(), EXPIRED_US);
	require_size(1, w.size);
	stop();
}

static struct {
	unsigned readers, writers; /* opens that have returned */
} opened[NODES];

static void
append_and_check(unsigned node)
{
	bool awaits = rnd_below(&w.rnd, 8) == 0;
	uint64_t size;

	append(node);
	size = w.size;
	for (unsigned i = 0; i < NODES; i++)
		if (i != node && opened[i].writers > 0)
			require_size(i, size);
	w.early += size_watch_owed(file(node)->ip) != 0;
	if (!awaits)
		return;
	ATF_REQUIRE_EQ(0, size_watch_await(file(node)->ip));
	for (unsigned i = 0; i < NODES; i++)
		if (i != node && opened[i].readers > 0)
			require_size(i, size);
}

static void
open_and_use(void *arg)
{
	unsigned node = w.running++ % NODES;

	for (unsigned i = vol_rounds(300); i > 0; i--) {
		bool writer = rnd_below(&w.rnd, 4) == 0;
		unsigned *count =
		    writer ? &opened[node].writers : &opened[node].readers;

		kernel_open(file(node), writer);
		++*count;
		for (unsigned n = rnd_below(&w.rnd, 6); n > 0; n--) {
			if (writer)
				append_and_check(node);
			else
				env_sleep(vol_env(), rnd_below(&w.rnd, 20000));
		}
		--*count;
		kernel_close(file(node), writer);
	}
	w.running--;
}

/* Readers and writers come and go, while some messages are late or refused. */
static void
at_random_body(void)
{
	uint64_t size = UINT64_MAX;

	start(NODES);
	simlm_moody(w.lm, 2, 20);
	for (unsigned i = 0; i < 2 * NODES; i++)
		ATF_REQUIRE(
		    env_spawn(vol_env(), open_and_use, NULL, "user") != NULL);
	do {
		ATF_REQUIRE_MSG(w.size != size, "programs are stuck");
		size = w.size;
		env_sleep(vol_env(), EXPIRED_US);
	} while (w.running > 0);
	simlm_moody(w.lm, 0, 0);
	ATF_CHECK_MSG(w.early > 0, "no append has returned early");
	stop();
}

static void
run_body(void *body)
{
	env_sim_latency(vol_env(), 300, vol_seed(1));
	(*(void (**)(void))body)();
}

static void
on_volume(void (*body)(void))
{
	vol_make(IMG, 64, 4096, NODES);
	vol_run(run_body, (void *)&body);
	vol_fsck(IMG);
}

static void
empty_file(void)
{
	const struct stat st = { .st_size = 0 };
	struct kfile *f = file(1);

	ATF_REQUIRE_EQ(0,
	    f->pages != NULL ?
		mmap_lease_truncate(f->pages, &st, GFS_SET_SIZE) :
		mmap_lease_truncate_closed(f->ip, &st, GFS_SET_SIZE));
	mmap_lease_size_replied(f->ip, false);
}

/* Node 0 stays in the middle of an append.  True if the truncation ends. */
static bool
truncate_in_append(uint64_t us)
{
	struct mmap_lease_write pw = { .w = { .buf = "a",
					   .len = 1,
					   .off = file(0)->size,
					   .append = true } };
	bool ended;

	ATF_REQUIRE_EQ(0, mmap_lease_write(file(0)->pages, &pw));
	(void)finishes(empty_file);
	env_sleep(vol_env(), us);
	ended = w.running == 0;
	file(0)->size = MAX(file(0)->size, pw.w.off + 1);
	mmap_lease_replied(file(0)->pages, &pw);
	end_stall();
	return ended;
}

/* size_watch.5, by a path and by a descriptor. */
static void
truncation_body(void)
{
	start(0);
	kernel_open(file(0), true);
	ATF_CHECK(!truncate_in_append(0));
	ATF_CHECK(truncate_in_append(EXPIRED_US));
	env_sleep(vol_env(), EXPIRED_US);
	ATF_CHECK_EQ(0, count_held(1));
	kernel_open(file(1), true);
	ATF_CHECK(!truncate_in_append(0));
	append(1);
	ATF_CHECK_MSG(finishes(empty_file), "it waits for its own node");

	/* The append's recall cannot end before the truncation. */
	append(1);
	ATF_REQUIRE(kernel_store(file(1), 0, 1));
	file(1)->pages->taken = true;
	ATF_CHECK(!finishes(append_once));
	ATF_CHECK_MSG(finishes(empty_file), "the calls wait for each other");
	file(1)->pages->taken = false;
	env_wake_all(vol_env(), &file(1)->pages->wq);
	end_stall();
	stop();
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		on_volume(name##_body);                                        \
	}

CASE(together)
CASE(closed_early)
CASE(closed_before_reader)
CASE(trimmed)
CASE(reopened)
CASE(in_turn)
CASE(idle_reader)
CASE(default_reader)
CASE(default_writer)
CASE(new_writer)
CASE(calls_that_wait)
CASE(busy_logger)
CASE(writer_dies)
CASE(at_random)
CASE(truncation)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, together);
	ATF_TP_ADD_TC(tp, closed_early);
	ATF_TP_ADD_TC(tp, closed_before_reader);
	ATF_TP_ADD_TC(tp, trimmed);
	ATF_TP_ADD_TC(tp, reopened);
	ATF_TP_ADD_TC(tp, in_turn);
	ATF_TP_ADD_TC(tp, idle_reader);
	ATF_TP_ADD_TC(tp, default_reader);
	ATF_TP_ADD_TC(tp, default_writer);
	ATF_TP_ADD_TC(tp, new_writer);
	ATF_TP_ADD_TC(tp, calls_that_wait);
	ATF_TP_ADD_TC(tp, busy_logger);
	ATF_TP_ADD_TC(tp, writer_dies);
	ATF_TP_ADD_TC(tp, at_random);
	ATF_TP_ADD_TC(tp, truncation);
	return atf_no_error();
}
