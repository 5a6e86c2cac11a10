/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that the kernel gets one answer per plock request, in the order that it
 * needs, whatever order clusterd answers in; and that a killed or interrupted
 * process keeps no lock.  A socket pair replaces the device, and clusterd is a
 * mock.
 */

#include <sys/socket.h>

#include <atf-c.h>
#include <errno.h>
#include <unistd.h>

#include <linux/dlm_plock.h>

#include "ipc/deleg.h"
#include "kdlm/plock.h"
#include "libclusterd/clusterd.h"

#define DATA   7 /* the kernel's ids of two lockspaces */
#define LOGS   8
#define CANCEL 4

/* The requests that clusterd has received. */
struct cl_lockspace {
	uint32_t number;
};

static struct {
	cl_plock_fn done;
	void *arg;
	struct cl_plock lock;
	enum cl_plock_what what;
	uint32_t cancelled;
} asked[32];
static uint32_t nasked, ncancelled;
static int full; /* the result of cl_plock() */
static int kernel;

int
cl_plock(struct cl_lockspace *ls, enum cl_plock_what what,
    const struct cl_plock *lock, cl_plock_fn done, void *arg, uint32_t *id)
{
	if (full != 0)
		return full;
	asked[nasked].what = what;
	asked[nasked].lock = *lock;
	asked[nasked].done = done;
	asked[nasked].arg = arg;
	if (id != NULL)
		*id = nasked;
	nasked++;
	return 0;
}

int
cl_plock_cancel(struct cl_lockspace *ls, uint32_t id)
{
	asked[id].cancelled++;
	ncancelled++;
	return 0;
}

static void
answer(uint32_t i, int error, const struct cl_plock *found)
{
	asked[i].done(asked[i].arg, error, found);
}

static struct cl_lockspace *
space(uint32_t number, uint32_t *lsid)
{
	static struct cl_lockspace spaces[] = { { DATA }, { LOGS } };

	*lsid = number;
	return number == DATA ? &spaces[0] : number == LOGS ? &spaces[1] : NULL;
}

static void
begin(bool cancels)
{
	int fds[2];

	ATF_REQUIRE_EQ(0,
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, fds));
	kernel = fds[0];
	plock_begin(fds[1], cancels, space);
}

/* The kernel. */

static struct dlm_plock_info
want(uint8_t optype, bool wait, uint32_t fsid, uint64_t number)
{
	struct dlm_plock_info i = { .version = { 1, 2, 0 },
		.optype = optype,
		.ex = 1,
		.wait = wait,
		.pid = 4711,
		.fsid = fsid,
		.number = number,
		.start = 10,
		.end = 14,
		.owner = 99 };

	ATF_REQUIRE_EQ(sizeof(i), write(kernel, &i, sizeof(i)));
	plock_dispatch();
	return i;
}

/* Checks that the next answer belongs to this request. */
static struct dlm_plock_info
read_answer(int rv, const struct dlm_plock_info *to)
{
	struct dlm_plock_info i;

	ATF_REQUIRE_EQ(sizeof(i), read(kernel, &i, sizeof(i)));
	ATF_CHECK_EQ_MSG(rv, i.rv, "%d", i.rv);
	ATF_CHECK_EQ(to->optype, i.optype);
	ATF_CHECK_EQ(to->fsid, i.fsid);
	ATF_CHECK_EQ(to->number, i.number);
	ATF_CHECK_EQ(to->owner, i.owner);
	ATF_CHECK_EQ(to->wait, i.wait);
	ATF_CHECK_EQ(1, i.version[0]);
	return i;
}

static void
gets_nothing(void)
{
	struct dlm_plock_info i;

	ATF_CHECK_EQ(-1, read(kernel, &i, sizeof(i)));
}

/* Test cases. */

ATF_TC_WITHOUT_HEAD(order);
ATF_TC_BODY(order, tc)
{
	struct dlm_plock_info a, b, w, u, other;

	begin(true);
	a = want(DLM_PLOCK_OP_LOCK, false, DATA, 1);
	w = want(DLM_PLOCK_OP_LOCK, true, DATA, 2);
	b = want(DLM_PLOCK_OP_LOCK, false, DATA, 3);
	u = want(DLM_PLOCK_OP_UNLOCK, false, DATA, 4);
	other = want(DLM_PLOCK_OP_LOCK, false, LOGS, 5);
	ATF_REQUIRE_EQ(5, nasked);
	ATF_CHECK_EQ(CL_PLOCK_TRY, asked[0].what);
	ATF_CHECK_EQ(CL_PLOCK_WAIT, asked[1].what);
	ATF_CHECK_EQ(CL_PLOCK_UNLOCK, asked[3].what);
	ATF_CHECK(asked[0].lock.exclusive && !asked[0].lock.whole);
	ATF_CHECK_EQ(1, asked[0].lock.file);
	ATF_CHECK_EQ(99, asked[0].lock.owner);
	ATF_CHECK_EQ(4711, asked[0].lock.pid);
	ATF_CHECK_EQ(10, asked[0].lock.start);
	ATF_CHECK_EQ(14, asked[0].lock.end);

	/* This lockspace's first request is still unanswered. */
	answer(3, 0, NULL);
	answer(2, EAGAIN, NULL);
	gets_nothing();
	answer(4, 0, NULL);
	read_answer(0, &other);
	answer(1, EDEADLK, NULL);
	read_answer(-EDEADLK, &w);
	answer(0, 0, NULL);
	read_answer(0, &a);
	read_answer(-EAGAIN, &b);
	read_answer(0, &u);
	gets_nothing();
}

ATF_TC_WITHOUT_HEAD(getlk);
ATF_TC_BODY(getlk, tc)
{
	struct cl_plock found = { .pid = 5, .node = 2, .start = 3, .end = 12 };
	struct dlm_plock_info g, r;

	begin(true);
	g = want(DLM_PLOCK_OP_GET, false, DATA, 1);
	ATF_CHECK_EQ(CL_PLOCK_TEST, asked[0].what);
	answer(0, 0, NULL);
	read_answer(0, &g);
	g = want(DLM_PLOCK_OP_GET, false, DATA, 1);
	answer(1, 0, &found);
	r = read_answer(1, &g);
	ATF_CHECK_EQ(0, r.ex);
	ATF_CHECK_EQ(5, r.pid);
	ATF_CHECK_EQ(2, r.nodeid);
	ATF_CHECK_EQ(3, r.start);
	ATF_CHECK_EQ(12, r.end);
}

ATF_TC_WITHOUT_HEAD(interrupted);
ATF_TC_BODY(interrupted, tc)
{
	struct dlm_plock_info w, c;

	begin(true);
	/* Cancelled in time: only the cancel request is answered. */
	(void)want(DLM_PLOCK_OP_LOCK, true, DATA, 1);
	c = want(CANCEL, false, DATA, 1);
	ATF_CHECK_EQ(1, asked[0].cancelled);
	gets_nothing();
	answer(0, ECANCELED, NULL);
	read_answer(0, &c);
	gets_nothing();
	/* The lock was granted first. */
	w = want(DLM_PLOCK_OP_LOCK, true, DATA, 1);
	c = want(CANCEL, false, DATA, 1);
	answer(1, 0, NULL);
	read_answer(0, &w);
	read_answer(-ENOENT, &c);
	/* The kernel has already received the grant. */
	c = want(CANCEL, false, DATA, 1);
	read_answer(-ENOENT, &c);
	ATF_CHECK_EQ(2, nasked);
}

ATF_TC_WITHOUT_HEAD(closed);
ATF_TC_BODY(closed, tc)
{
	struct dlm_plock_info i = { .version = { 1, 2, 0 },
		.optype = DLM_PLOCK_OP_UNLOCK,
		.flags = DLM_PLOCK_FL_CLOSE,
		.pid = 4711,
		.fsid = DATA,
		.number = 1,
		.end = INT64_MAX,
		.owner = 99 };
	struct dlm_plock_info w;

	/* An older kernel sends only this close when it kills a waiter. */
	begin(false);
	w = want(DLM_PLOCK_OP_LOCK, true, DATA, 1);
	(void)want(DLM_PLOCK_OP_LOCK, true, DATA, 2);
	full = EAGAIN;
	ATF_REQUIRE_EQ(sizeof(i), write(kernel, &i, sizeof(i)));
	plock_dispatch();
	ATF_CHECK_EQ(-1, plock_fd());
	plock_dispatch();
	full = 0;
	plock_dispatch();
	ATF_CHECK(plock_fd() != -1);
	ATF_CHECK_EQ(1, ncancelled);
	ATF_CHECK_EQ(1, asked[0].cancelled);
	ATF_REQUIRE_EQ(3, nasked);
	ATF_CHECK_EQ(CL_PLOCK_UNLOCK, asked[2].what);
	ATF_CHECK_EQ(0, asked[2].lock.start);
	ATF_CHECK_EQ(INT64_MAX, asked[2].lock.end);
	/* If the waiter is alive, another thread has closed the file. */
	answer(0, ECANCELED, NULL);
	read_answer(-EINTR, &w);
	answer(2, 0, NULL);
	gets_nothing();
}

ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	struct dlm_plock_info a, w, u;

	begin(true);
	/* No request hangs if clusterd does not know the lockspace. */
	a = want(DLM_PLOCK_OP_LOCK, false, 1, 1);
	read_answer(-ENOLCK, &a);
	w = want(DLM_PLOCK_OP_LOCK, true, 1, 1);
	read_answer(-ENOLCK, &w);
	u = want(DLM_PLOCK_OP_UNLOCK, false, 1, 1);
	read_answer(0, &u);
	a = want(9, false, DATA, 1);
	read_answer(-EOPNOTSUPP, &a);
	full = ENOENT;
	a = want(DLM_PLOCK_OP_LOCK, false, DATA, 1);
	read_answer(-ENOENT, &a);
	full = 0;
	ATF_CHECK_EQ(0, nasked);
	/* Nor if clusterd has left the lockspace. */
	a = want(DLM_PLOCK_OP_LOCK, false, DATA, 1);
	u = want(DLM_PLOCK_OP_UNLOCK, false, DATA, 2);
	w = want(DLM_PLOCK_OP_LOCK, true, DATA, 3);
	answer(1, 0, NULL);
	plock_left(LOGS);
	gets_nothing();
	plock_left(DATA);
	read_answer(-ENOLCK, &w);
	read_answer(-ENOLCK, &a);
	read_answer(0, &u);
}

static struct deleg page;
static struct deleg_table *const table = &page.table[DELEG_KERNEL];
static const struct deleg_key key = { .client = 9, .space = DATA, .file = 1 };

/* kdlm_plock.4: answers about delegated files keep their order too. */
ATF_TC_WITHOUT_HEAD(delegated);
ATF_TC_BODY(delegated, tc)
{
	const struct deleg_range other = { .owner = 5,
		.pid = 55,
		.start = 12,
		.end = 20,
		.exclusive = true };
	struct dlm_plock_info a, b, w, r;
	struct deleg_range now[DELEG_RANGES];
	unsigned place = deleg_slot(&key);

	begin(true);
	plock_use_deleg(&page, key.client, 3);
	/* An older request still waits for clusterd. */
	a = want(DLM_PLOCK_OP_LOCK, false, DATA, 2);
	ATF_REQUIRE_EQ(1, nasked);
	deleg_grant(table, &key, &other, 1);
	b = want(DLM_PLOCK_OP_LOCK, false, DATA, 1);
	gets_nothing();
	answer(0, 0, NULL);
	read_answer(0, &a);
	read_answer(-EAGAIN, &b);
	b = want(DLM_PLOCK_OP_GET, false, DATA, 1);
	r = read_answer(1, &b);
	ATF_CHECK_EQ(55, r.pid);
	ATF_CHECK_EQ(3, r.nodeid);
	ATF_CHECK_EQ(12, r.start);
	ATF_CHECK_EQ(1, r.ex);
	ATF_CHECK_EQ(1, nasked);

	/* A waiter waits in clusterd, which meanwhile decides for the file. */
	w = want(DLM_PLOCK_OP_LOCK, true, DATA, 1);
	ATF_REQUIRE_EQ(2, nasked);
	b = want(DLM_PLOCK_OP_GET, false, DATA, 1);
	ATF_REQUIRE_EQ(3, nasked);
	ATF_CHECK_EQ(1, deleg_read(table, place, true, now));
	deleg_grant(table, &key, NULL, 0);
	answer(2, 0, NULL);
	read_answer(0, &b);
	b = want(DLM_PLOCK_OP_UNLOCK, false, DATA, 1);
	ATF_REQUIRE_EQ(4, nasked);
	answer(1, 0, NULL);
	read_answer(0, &w);
	answer(3, 0, NULL);
	read_answer(0, &b);

	w = want(DLM_PLOCK_OP_LOCK, true, DATA, 1);
	read_answer(0, &w);
	ATF_CHECK_EQ(1, deleg_read(table, place, false, now));
	b = want(DLM_PLOCK_OP_UNLOCK, false, DATA, 1);
	read_answer(0, &b);
	ATF_CHECK_EQ(0, deleg_read(table, place, false, now));
	ATF_CHECK_EQ(4, nasked);
}

/* kdlm_plock.4: an unlock by close(2) is unanswered, but may be pending. */
ATF_TC_WITHOUT_HEAD(delegated_and_closed);
ATF_TC_BODY(delegated_and_closed, tc)
{
	struct dlm_plock_info i = { .version = { 1, 2, 0 },
		.optype = DLM_PLOCK_OP_UNLOCK,
		.flags = DLM_PLOCK_FL_CLOSE,
		.fsid = DATA,
		.number = 1,
		.end = INT64_MAX,
		.owner = 99 };
	unsigned place = deleg_slot(&key);
	struct deleg_range now[DELEG_RANGES];
	struct dlm_plock_info a;

	begin(true);
	plock_use_deleg(&page, key.client, 3);
	ATF_REQUIRE_EQ(sizeof(i), write(kernel, &i, sizeof(i)));
	plock_dispatch();
	ATF_REQUIRE_EQ(1, nasked);
	deleg_grant(table, &key, NULL, 0);
	a = want(DLM_PLOCK_OP_LOCK, false, DATA, 1);
	ATF_REQUIRE_EQ(2, nasked);
	answer(0, 0, NULL);
	answer(1, 0, NULL);
	read_answer(0, &a);
	a = want(DLM_PLOCK_OP_LOCK, false, DATA, 1);
	read_answer(0, &a);
	ATF_REQUIRE_EQ(sizeof(i), write(kernel, &i, sizeof(i)));
	plock_dispatch();
	gets_nothing();
	ATF_CHECK_EQ(2, nasked);
	ATF_CHECK_EQ(0, deleg_read(table, place, true, now));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, order);
	ATF_TP_ADD_TC(tp, getlk);
	ATF_TP_ADD_TC(tp, interrupted);
	ATF_TP_ADD_TC(tp, closed);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, delegated);
	ATF_TP_ADD_TC(tp, delegated_and_closed);
	return atf_no_error();
}
