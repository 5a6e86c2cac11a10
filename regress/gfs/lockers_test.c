/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests fuse_locks.c, fuse_order.c and fuse_wait.c with request orders that a
 * kernel rarely produces.  This file has stubs for libfuse, /proc and the lock
 * manager.
 */

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>

#include "libgfs/ops/plock_close.h"
#include "libgfs/ops/size_watch.h"
#include "libgfs/fuse/fuse_caller.h"
#include "libgfs/fuse/fuse_nfs.h"
#include "libgfs/fuse/fuse_req.h"
#include "libgfs/cmd/mount_locked.h"

enum {
	OWNER = 77,
	TASK = 5,
	BYTES = 8,
	ANSWER_US = 1000,
	SECOND = 1000000
};

struct fuse_req {
	void (*op)(struct fuse_req *);
	struct fuse_file_info fi;
	struct flock lock;
	struct fuse_turn turn;
	struct fuse_caller caller;
	struct fuse_waiting waiting;
	int sleep;
	int error;
	uint32_t task; /* 0: TASK */
	bool write_back;
};

static struct fuse_host h;
static struct fnode node;
static struct {
	unsigned locked; /* a bit for each byte that OWNER holds */
	bool blocked;	 /* the lock manager is blocked */
	bool closing;	 /* the glock of plock_close.c is held */
	char state;	 /* of TASK */
	bool exiting;	 /* all tasks */
	uint64_t owner;	 /* of the last request to the lock manager */
	unsigned checks; /* checks of its signals */
	bool done;
} t;

/* Stubs. */

void *
fuse_req_userdata(fuse_req_t req)
{
	return &h;
}

const struct fuse_ctx *
fuse_req_ctx(fuse_req_t req)
{
	static const struct fuse_ctx ctx;

	return &ctx;
}

int
fuse_reply_err(fuse_req_t req, int error)
{
	req->error = error;
	return 0;
}

int
fuse_reply_lock(fuse_req_t req, const struct flock *lock)
{
	return 0;
}

struct fnode *
fnode_of(struct fuse_host *host, uint64_t id)
{
	return &node;
}

void
fuse_host_settle(struct fuse_host *host)
{
	env_yield(h.env);
}

bool
fuse_caller_killed(const struct fuse_caller *c)
{
	t.checks++;
	return false;
}

char
fuse_task_state(int proc, uint32_t task)
{
	return t.state;
}

/* Tasks 0 to 9 are threads of one process, and so on.  Task 0 is unknown. */
uint32_t
fuse_task_process(int proc, uint32_t task)
{
	return task == 0 ? 0 : task / 10 + 1;
}

bool
fuse_task_may_be_exiting(int proc, uint32_t task)
{
	return t.exiting;
}

uint64_t
fuse_task_cpu_us(int proc, uint32_t task)
{
	return 1;
}

void
fuse_expect_retry(struct fuse_host *host, uint32_t task)
{
}

uint64_t
gfs_ino(const struct ginode *ip)
{
	return 1;
}

bool
gfs_withdrawn(const struct gfs *fs, const char **why)
{
	return false;
}

uint64_t
size_watch_owed(const struct ginode *ip)
{
	return 0;
}

void
size_watch_outlast(struct ginode *ip, uint64_t round)
{
}

void
locked_add(struct locked *l, uint64_t ino)
{
}

void
locked_remove(struct locked *l, uint64_t ino)
{
}

/* The glock is always contended. */
struct plock_close *
plock_close_begin(struct ginode *ip)
{
	t.closing = true;
	return (struct plock_close *)&t;
}

void
plock_close_end(struct plock_close *c)
{
	t.closing = false;
}

bool
plock_close_contended(const struct plock_close *c)
{
	return true;
}

bool
plock_close_replaced(const struct plock_close *c)
{
	return false;
}

bool
plock_close_wait(struct plock_close *c, uint64_t deadline)
{
	return env_wait(h.env, &h.wq, deadline) == 0;
}

void
plock_close_wake(struct ginode *ip)
{
}

bool
plock_close_none(struct ginode *ip)
{
	return true;
}

void
plock_close_await(struct ginode *ip)
{
}

bool
fuse_task_is_nfsd(int proc, uint32_t task)
{
	return false;
}

void
fuse_nfs_start_probe(struct fuse_host *host, const struct lm_range *r)
{
}

bool
fuse_nfs_expire_holder(struct fuse_host *host, const struct lm_range *r)
{
	return false;
}

void
gfs_plock_signal(struct gfs_plock *pl)
{
	pl->signalled = true;
}

int
gfs_plock(struct ginode *ip, enum lm_plock what, struct gfs_plock *pl)
{
	t.owner = pl->range.owner;
	for (unsigned i = 0; i < BYTES && t.owner == OWNER; i++) {
		if (i < pl->range.start || i > pl->range.end)
			continue;
		t.locked &= ~(1U << i);
		t.locked |= (unsigned)(what != LM_PLOCK_UNLOCK) << i;
	}
	do
		env_sleep(h.env, ANSWER_US);
	while (t.blocked && !env_stopped() && !pl->signalled);
	return env_stopped() || pl->signalled ? EINTR : 0;
}

/* Requests. */

static void
serve(void *arg)
{
	struct fuse_req *r = arg;

	r->caller.task = TASK;
	r->caller.turn = &r->turn;
	env_set_caller(&r->caller);
	r->waiting.caller = &r->caller;
	r->waiting.write_back = r->write_back;
	fuse_waits_add(&h.waits, &r->waiting);
	r->op(r);
	fuse_order_remove(&h, &r->turn);
	fuse_waits_remove(&h.waits, &r->waiting);
	env_wake_all(h.env, &h.wq);
}

/* WRITE and FLUSH both begin with the file handle. */
static void
arrive(struct fuse_turn *turn, uint32_t opcode, uint32_t task, uint64_t fh)
{
	struct {
		struct fuse_in_header h;
		struct fuse_write_in write;
	} in = { { .opcode = opcode, .nodeid = 1, .pid = task }, { .fh = fh } };

	fuse_order_add(&h, turn, &in, sizeof(in));
}

static void
begin(struct fuse_req *r)
{
	arrive(&r->turn, FUSE_FLUSH, r->task != 0 ? r->task : TASK, r->fi.fh);
	r->error = -1;
	r->waiting.fiber = env_spawn(h.env, serve, r, "request");
	ATF_REQUIRE(r->waiting.fiber != NULL);
}

static void
op_setlk(struct fuse_req *r)
{
	fuse_op_setlk(r, 1, &r->fi, &r->lock, r->sleep);
}

static void
op_flush(struct fuse_req *r)
{
	fuse_locks_flush(r, &node, &r->fi, 0);
}

static void
op_release(struct fuse_req *r)
{
	fuse_locks_release(r, &node, r->fi.fh);
}

static struct fuse_req
setlk(uint64_t fh, off_t start, off_t len)
{
	return (struct fuse_req){ .op = op_setlk,
		.fi = { .fh = fh, .lock_owner = OWNER },
		.lock = { .l_type = F_WRLCK, .l_start = start, .l_len = len } };
}

static struct fuse_req
release(uint64_t fh)
{
	return (struct fuse_req){ .op = op_release, .fi.fh = fh };
}

static void
call(struct fuse_req r)
{
	begin(&r);
	env_sleep(h.env, 10 * (uint64_t)ANSWER_US);
}

/* Test cases. */

/* Open files 1, 2 and 3 have the same owner number, one after the other. */
static void
late_release_body(void)
{
	struct fuse_req old = release(2), new = setlk(3, 7, 1);

	call(setlk(1, 0, 0));
	call(setlk(2, 2, 2));
	call(release(1));
	ATF_REQUIRE_EQ(0x0c, t.locked);

	/* A lock arrives between the two unlocks of a RELEASE. */
	call(setlk(3, 5, 1));
	begin(&old);
	begin(&new);
	env_sleep(h.env, SECOND);
	ATF_REQUIRE_EQ(0, new.error);
	ATF_REQUIRE_EQ(0xa0, t.locked);
	call(release(3));
	ATF_REQUIRE_EQ(0, t.locked);
}

/* plock_close.2, with a caller that is not scheduled after the FLUSH reply. */
static void
slow_close_body(void)
{
	struct fuse_req flush = { .op = op_flush, .fi.fh = 1 };

	call(setlk(1, 0, 0));
	t.state = 'R';
	begin(&flush);
	env_sleep(h.env, SECOND / 10);
	ATF_REQUIRE(flush.error == 0 && t.closing);
	call(release(1));
	ATF_REQUIRE(t.locked == 0 && !t.closing);

	/* The caller sleeps again, so the descriptor was not the last one. */
	call(setlk(1, 0, 0));
	t.state = 'S';
	call(flush);
	ATF_REQUIRE(t.locked != 0 && !t.closing);
	call(release(1));
}

/* The next process inherits the number of an owner whose write has stalled. */
static void
inherited_body(void)
{
	struct fuse_req flush = { .op = op_flush,
		.fi = { .fh = 1, .lock_owner = OWNER } };
	struct fuse_req next = setlk(3, 0, 0);
	struct fuse_turn write;
	uint64_t alias;

	call(setlk(1, 0, 0));
	arrive(&write, FUSE_WRITE, TASK + 1, 2);
	begin(&flush);
	env_sleep(h.env, 10 * (uint64_t)SECOND);
	ATF_REQUIRE_EQ_MSG(-1, flush.error, "close(2) has not waited");
	t.exiting = true;
	env_sleep(h.env, SECOND);
	ATF_REQUIRE_EQ(0, flush.error);
	call(release(1));

	next.task = 10 * TASK;
	call(next);
	alias = t.owner;
	ATF_REQUIRE(alias != OWNER && t.locked == 0xff);
	fuse_order_remove(&h, &write);
	env_sleep(h.env, SECOND);
	ATF_REQUIRE_EQ(0, t.locked);

	/* The alias lasts as long as its locks. */
	next.op = op_flush;
	call(next);
	ATF_REQUIRE(t.owner == alias && SLIST_EMPTY(&node.lockers));
}

/* An open file's number is reused while its lock waits for a closer's write. */
static void
reopened_body(void)
{
	struct fuse_req flush = { .op = op_flush, .fi.fh = 1 };
	struct fuse_req last = release(1);
	struct fuse_turn write;

	call(setlk(1, 0, 0));
	arrive(&write, FUSE_WRITE, TASK, 2);
	begin(&flush);
	env_sleep(h.env, 2 * (uint64_t)SECOND);
	ATF_REQUIRE_EQ(0, flush.error);
	begin(&last);
	env_sleep(h.env, SECOND);
	call(setlk(3, 0, 0));
	ATF_REQUIRE(t.owner != OWNER && t.locked == 0xff);
	fuse_order_remove(&h, &write);
	env_sleep(h.env, SECOND);
	ATF_REQUIRE_EQ(0, t.locked);
	call(release(3));
	ATF_REQUIRE(SLIST_EMPTY(&node.lockers));
}

/* A write of an unknown process, to another file, may be the owner's. */
static void
unknown_body(void)
{
	struct fuse_req un = setlk(1, 0, 0);
	struct {
		struct fuse_in_header h;
		struct fuse_write_in write;
	} in = { { .opcode = FUSE_WRITE, .nodeid = 2 }, { .fh = 2 } };
	struct fuse_turn write;

	call(setlk(1, 0, 0));
	fuse_order_add(&h, &write, &in, sizeof(in));
	un.lock.l_type = F_UNLCK;
	begin(&un);
	env_sleep(h.env, SECOND);
	ATF_REQUIRE(un.error == -1 && t.locked == 0xff);
	fuse_order_remove(&h, &write);
	env_sleep(h.env, SECOND);
	ATF_REQUIRE(un.error == 0 && t.locked == 0);
}

/* A signal arrives while F_SETLKW waits for writes, before a conflict. */
static void
signalled_body(void)
{
	struct fuse_req down = setlk(1, 0, 0);
	struct fuse_turn write;

	call(setlk(1, 0, 1));
	arrive(&write, FUSE_WRITE, TASK, 1);
	down.lock.l_type = F_RDLCK;
	down.sleep = 1;
	begin(&down);
	env_sleep(h.env, SECOND);
	down.waiting.interrupted = true;
	t.blocked = true;
	fuse_order_remove(&h, &write);
	env_sleep(h.env, ANSWER_US / 2); /* before any poll of old requests */
	ATF_REQUIRE_EQ(EINTR, down.error);
	t.blocked = false;
	call(release(1));
}

/* Only a request that blocks, or that the cluster holds up, is interrupted. */
static void
timer_body(void)
{
	static const struct {
		int sleep;
		uint32_t answer_us;
		int error;
	} rows[] = { { 0, SECOND * 9 / 10, 0 }, { 0, 2 * SECOND, EINTR },
		{ 1, 0, EINTR } };
	struct fuse_req r;

	for (unsigned i = 0; i < NITEMS(rows); i++) {
		r = setlk(1, 0, 0);
		r.sleep = rows[i].sleep;
		t.blocked = true;
		begin(&r);
		env_sleep(h.env, ANSWER_US);
		fuse_waits_signal(&h.waits, r.waiting.unique);
		env_sleep(h.env, rows[i].answer_us);
		t.blocked = false;
		env_sleep(h.env, SECOND);
		ATF_REQUIRE_EQ_MSG(rows[i].error, r.error, "row %u", i);
		call(release(1));
	}
}

/* The last request plays a write-back. */
static void
waits_body(void)
{
	static struct fuse_req r[100];
	struct fuse_req *last = &r[NITEMS(r) - 1];
	uint64_t longest;

	t.blocked = true;
	h.parked = 100000; /* these are no lock waiters */
	for (unsigned i = 0; i < NITEMS(r); i++) {
		r[i] = setlk(1, 0, 0);
		r[i].sleep = i < 30;
		r[i].write_back = &r[i] == last;
		begin(&r[i]);
	}
	env_sleep(h.env, 2 * (uint64_t)SECOND);
	ATF_CHECK_EQ(-1, r[0].error);
	ATF_CHECK_EQ(NITEMS(r) - 30, fuse_waits_long(&h.waits, &longest));
	ATF_CHECK_MSG(t.checks > 0 && t.checks <= 8, "%u looks", t.checks);
	h.ended = true;
	fuse_waits_interrupt_all(&h.waits);
	env_sleep(h.env, SECOND);
	ATF_CHECK_EQ(ENOTCONN, r[0].error);
	t.blocked = false;
	env_sleep(h.env, SECOND);
	ATF_CHECK_EQ(0, last->error);
	call(release(1));
}

static void
main_fiber(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	ATF_REQUIRE_EQ(0, fuse_waits_start(&h.waits, h.env));
	(*body)();
	fuse_waits_stop(&h.waits);
	t.done = true;
}

static void
run(void (*body)(void))
{
	h.env = env_sim_new();
	ATF_REQUIRE(h.env != NULL);
	env_sim_preempt(h.env, 2);
	h.locks = true;
	waitq_init(&h.wq);
	ATF_REQUIRE(
	    env_spawn(h.env, main_fiber, (void *)&body, "main") != NULL);
	env_sim_run(h.env, NULL);
	ATF_REQUIRE(t.done);
	env_free(h.env);
}

ATF_TC_WITHOUT_HEAD(late_release);
ATF_TC_BODY(late_release, tc)
{
	run(late_release_body);
}

ATF_TC_WITHOUT_HEAD(slow_close);
ATF_TC_BODY(slow_close, tc)
{
	run(slow_close_body);
}

ATF_TC_WITHOUT_HEAD(inherited);
ATF_TC_BODY(inherited, tc)
{
	run(inherited_body);
}

ATF_TC_WITHOUT_HEAD(reopened);
ATF_TC_BODY(reopened, tc)
{
	run(reopened_body);
}

ATF_TC_WITHOUT_HEAD(unknown);
ATF_TC_BODY(unknown, tc)
{
	run(unknown_body);
}

ATF_TC_WITHOUT_HEAD(signalled);
ATF_TC_BODY(signalled, tc)
{
	run(signalled_body);
}

ATF_TC_WITHOUT_HEAD(timer);
ATF_TC_BODY(timer, tc)
{
	run(timer_body);
}

ATF_TC_WITHOUT_HEAD(waits);
ATF_TC_BODY(waits, tc)
{
	run(waits_body);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, late_release);
	ATF_TP_ADD_TC(tp, slow_close);
	ATF_TP_ADD_TC(tp, inherited);
	ATF_TP_ADD_TC(tp, reopened);
	ATF_TP_ADD_TC(tp, unknown);
	ATF_TP_ADD_TC(tp, signalled);
	ATF_TP_ADD_TC(tp, timer);
	ATF_TP_ADD_TC(tp, waits);
	return atf_no_error();
}
