/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a mount decides the locks of a delegated file without a message,
 * but neither ahead of its own requests nor long after the engine's last reply;
 * and that each mount gets a table of its own.
 */

#include <atf-c.h>
#include <errno.h>
#include <time.h>
#include <unistd.h>

#include "ipc/deleg.h"
#include "libclusterd/cl.h"
#include "regress/rig/core/fake_daemon.h"

#define SOCKET "./" FAKE_SOCKET
#define ASKS   (-1) /* the result of a request that the engine must decide */

static struct msgchan chan;
static struct deleg *page;
static struct cl *cl;
static struct cl_lockspace *space;
static struct cl_plock conflict;
static int result;
static long now_ms = 1000;

/* The test sets the time. */
int
clock_gettime(clockid_t clock_id, struct timespec *tp)
{
	tp->tv_sec = now_ms / 1000;
	tp->tv_nsec = now_ms % 1000 * 1000000;
	return 0;
}

static void
on_done(void *arg, int error, const struct cl_plock *found)
{
	result = error;
	conflict = found != NULL ? *found : (struct cl_plock){ 0 };
}

static struct cl_plock
make_lock(uint64_t owner)
{
	return (struct cl_plock){ .file = 5,
		.owner = owner,
		.pid = (uint32_t)owner + 100,
		.exclusive = true,
		.start = 3,
		.end = 4 };
}

static int
decide(enum cl_plock_what what, uint64_t owner)
{
	const struct cl_plock pl = make_lock(owner);
	bool decided;

	result = ASKS;
	decided = cl_mount_decide(space, what, &pl, on_done, NULL);
	ATF_REQUIRE_EQ(decided, result != ASKS);
	ATF_REQUIRE(!fake_readable(chan.fd));
	return result;
}

static uint32_t
ask_engine(void)
{
	const struct cl_plock pl = make_lock(1);
	struct msg m;

	ATF_REQUIRE_EQ(0,
	    cl_plock(space, CL_PLOCK_TEST, &pl, on_done, NULL, NULL));
	fake_expect(&chan, M_PLOCK, &m);
	return m.id;
}

static void
answer(uint32_t id)
{
	static const uint8_t no_conflict[27];
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_bytes(&w, no_conflict, sizeof(no_conflict));
	fake_send(&chan, M_PLOCK_DONE, id, &w);
	ATF_REQUIRE_EQ(0, cl_dispatch(cl));
}

static void
open_page(void)
{
	page = page_open(SOCKET, DELEG_FILE, sizeof(*page));
	ATF_REQUIRE(page != NULL);
}

/* The engine has just delegated the file. */
static void
begin(void)
{
	static const struct cl_lockspace_ops ops;
	struct deleg_key key = { .client = FAKE_CLIENT, .file = 5 };
	struct msg m;

	open_page();
	cl = fake_connect(&chan);
	ATF_REQUIRE_EQ(0, cl_mount_delegate(cl, SOCKET));
	ATF_REQUIRE_EQ(0, cl_lockspace_join(cl, "ls", 0, &ops, NULL, &space));
	fake_expect(&chan, M_LS_JOIN, &m);
	space->joined = true;
	ATF_REQUIRE_EQ(ASKS, decide(CL_PLOCK_TRY, 1));
	key.space = space->lsid;
	deleg_grant(&page->table[1], &key, NULL, 0);
	answer(ask_engine());
}

ATF_TC_WITHOUT_HEAD(decides);
ATF_TC_BODY(decides, tc)
{
	struct msg m;

	begin();
	ATF_CHECK_EQ(0, decide(CL_PLOCK_WAIT, 1));
	ATF_CHECK_EQ(EAGAIN, decide(CL_PLOCK_TRY, 2));
	ATF_CHECK_EQ(ASKS, decide(CL_PLOCK_WAIT, 2));
	ATF_CHECK_EQ(0, decide(CL_PLOCK_TEST, 2));
	ATF_CHECK(conflict.node == FAKE_NODE && conflict.pid == 101 &&
	    conflict.exclusive && conflict.start == 3 && conflict.end == 4);
	ATF_CHECK_EQ(0, decide(CL_PLOCK_UNLOCK, 1));
	ATF_CHECK_EQ(0, decide(CL_PLOCK_TEST, 2));
	ATF_CHECK_EQ(0, conflict.pid);
	ATF_CHECK_EQ(0, decide(CL_PLOCK_TRY, 2));
	ATF_REQUIRE_EQ(0, cl_lockspace_leave(space));
	fake_expect(&chan, M_LS_LEAVE, &m);
	ATF_CHECK_EQ(ASKS, decide(CL_PLOCK_TRY, 2));
	fake_close(cl, &chan);
}

/* deleg.4 */
ATF_TC_WITHOUT_HEAD(keeps_order);
ATF_TC_BODY(keeps_order, tc)
{
	uint32_t first, second;

	begin();
	first = ask_engine();
	second = ask_engine();
	answer(second);
	ATF_CHECK_EQ(ASKS, decide(CL_PLOCK_UNLOCK, 1));
	answer(first);
	ATF_CHECK_EQ(0, decide(CL_PLOCK_UNLOCK, 1));
	fake_close(cl, &chan);
}

/* cl_deleg.2 */
ATF_TC_WITHOUT_HEAD(silent_engine);
ATF_TC_BODY(silent_engine, tc)
{
	uint32_t id;

	begin();
	now_ms += 99;
	ATF_CHECK_EQ(0, decide(CL_PLOCK_TRY, 1));
	now_ms += 1;
	ATF_CHECK_EQ(ASKS, decide(CL_PLOCK_TRY, 1));
	/* Neither an old reply nor a refusal renews the trust. */
	id = ask_engine();
	now_ms += 100;
	answer(id);
	fake_result(&chan, ask_engine(), ENOENT, "");
	ATF_REQUIRE_EQ(0, cl_dispatch(cl));
	ATF_CHECK_EQ(ASKS, decide(CL_PLOCK_TRY, 1));
	answer(ask_engine());
	ATF_CHECK_EQ(0, decide(CL_PLOCK_TRY, 1));
	fake_close(cl, &chan);
}

/* cl_deleg.1 */
ATF_TC_WITHOUT_HEAD(claims);
ATF_TC_BODY(claims, tc)
{
	static struct msgchan chans[DELEG_TABLES];
	struct cl *mounts[DELEG_TABLES];

	for (unsigned i = 0; i < DELEG_TABLES; i++) {
		mounts[i] = fake_connect(&chans[i]);
		mounts[i]->client = 100 + i;
	}
	/* The daemon is of an earlier release, and then of a later one. */
	ATF_CHECK_EQ(ENOENT, cl_mount_delegate(mounts[0], SOCKET));
	open_page();
	ATF_REQUIRE_EQ(0, truncate(DELEG_FILE, sizeof(*page) + 1));
	ATF_CHECK_EQ(EPROTO, cl_mount_delegate(mounts[0], SOCKET));
	ATF_REQUIRE_EQ(0, truncate(DELEG_FILE, sizeof(*page)));
	for (unsigned i = 1; i < DELEG_TABLES; i++) {
		ATF_REQUIRE_EQ(0, cl_mount_delegate(mounts[i], SOCKET));
		ATF_CHECK_EQ(100 + i, page->client[i]);
	}
	ATF_CHECK_EQ(EAGAIN, cl_mount_delegate(mounts[0], SOCKET));
	fake_close(mounts[3], &chans[3]);
	ATF_CHECK_EQ(0, cl_mount_delegate(mounts[0], SOCKET));
	ATF_CHECK_EQ(100, page->client[3]);
	ATF_CHECK_EQ(0, page->client[DELEG_KERNEL]);
	for (unsigned i = 0; i < DELEG_TABLES; i++)
		if (i != 3)
			fake_close(mounts[i], &chans[i]);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, decides);
	ATF_TP_ADD_TC(tp, keeps_order);
	ATF_TP_ADD_TC(tp, silent_engine);
	ATF_TP_ADD_TC(tp, claims);
	return atf_no_error();
}
