/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that lock requests go out in batches and in their order, and one by
 * one to a daemon that knows no batches; and that no part of a batch of
 * completions is left where poll(2) does not see it.
 */

#include <atf-c.h>
#include <errno.h>
#include <poll.h>

#include "ipc/lock_batch.h"
#include "libclusterd/cl.h"
#include "regress/rig/core/fake_daemon.h"

static struct msgchan chan;
static unsigned begun;

static void
on_begun(void *arg)
{
	begun++;
}

static void
answer_probe(struct msgchan *c, void *error)
{
	struct msg m;

	fake_expect(c, M_LOCK_BATCH, &m);
	ATF_REQUIRE_EQ(0, m.len);
	fake_result(c, m.id, *(int *)error, "");
}

static struct cl *
connect_with(int error)
{
	struct cl *cl = fake_connect(&chan);
	struct fake_part *part = fake_run(&chan, answer_probe, &error);

	ATF_REQUIRE_EQ(error, cl_mount_batch(cl, on_begun, NULL));
	fake_join(part);
	return cl;
}

static void
request(struct cl *cl, uint32_t type, uint32_t number)
{
	struct wbuf w;

	wbuf_init(&w, 4);
	wbuf_u32(&w, number);
	ATF_REQUIRE_EQ(0, cl_send(cl, type, 0, &w));
}

static void
expect_batch(uint32_t type, uint32_t from, uint32_t end)
{
	struct rbuf r;
	struct msg m;

	fake_expect(&chan, M_LOCK_BATCH, &m);
	rbuf_init(&r, m.data, m.len);
	for (; from < end; from++) {
		ATF_REQUIRE_EQ(type, rbuf_u32(&r));
		ATF_REQUIRE_EQ(4, rbuf_u32(&r));
		ATF_REQUIRE_EQ(from, rbuf_u32(&r));
	}
	ATF_REQUIRE(rbuf_done(&r));
}

ATF_TC_WITHOUT_HEAD(batches);
ATF_TC_BODY(batches, tc)
{
	struct cl *cl = connect_with(0);
	struct msg m;

	for (uint32_t i = 0; i < LOCK_BATCH_MAX + 2; i++)
		request(cl, M_LOCK, i);
	expect_batch(M_LOCK, 0, LOCK_BATCH_MAX);
	ATF_REQUIRE(begun == 2 && !fake_readable(chan.fd));
	cl_mount_flush(cl);
	expect_batch(M_LOCK, LOCK_BATCH_MAX, LOCK_BATCH_MAX + 2);
	cl_mount_flush(cl);
	ATF_REQUIRE(!fake_readable(chan.fd));
	/* No other request overtakes a batch. */
	request(cl, M_UNLOCK, 0);
	request(cl, M_LS_LEAVE, 0);
	expect_batch(M_UNLOCK, 0, 1);
	fake_expect(&chan, M_LS_LEAVE, &m);
	fake_close(cl, &chan);
}

ATF_TC_WITHOUT_HEAD(earlier_daemon);
ATF_TC_BODY(earlier_daemon, tc)
{
	struct cl *cl = connect_with(EPROTONOSUPPORT);
	struct msg m;

	request(cl, M_LOCK, 0);
	fake_expect(&chan, M_LOCK, &m);
	ATF_REQUIRE_EQ(0, begun);
	fake_close(cl, &chan);
}

/* ---- programs ------------------------------------------------------- */

#define LOCKS 300

static struct cl *program;
static struct cl_lockspace *space;
static struct cl_lock *locks[LOCKS];
static unsigned granted;
static void (*react)(struct cl_lock *);

static void
on_ast(void *arg, const struct cl_ast *a)
{
	ATF_REQUIRE(arg == &locks[granted++]);
	if (react != NULL)
		react(*(struct cl_lock **)arg);
}

/* Grants the locks from first to end in one packet, without its last bytes. */
static void
grant(unsigned first, unsigned end, size_t cut)
{
	struct wbuf w, ast;

	wbuf_init(&w, MSG_MAX);
	for (; first < end; first++) {
		wbuf_init(&ast, 64);
		wbuf_u32(&ast, space->lsid);
		wbuf_u32(&ast, locks[first]->lkid);
		wbuf_u64(&ast, 0);
		lock_batch_put(&w, M_AST, ast.data, ast.len);
		wbuf_free(&ast);
	}
	w.len -= cut;
	fake_send(&chan, M_AST_BATCH, 0, &w);
}

/* Requests all locks; the daemon has accepted batches, or is an earlier one. */
static void
begin_program(bool accepts)
{
	static const struct cl_lockspace_ops ops;
	struct msg m;

	program = fake_connect(&chan);
	if (accepts)
		grant(0, 0, 0);
	ATF_REQUIRE_EQ(0, cl_dispatch(program));
	ATF_REQUIRE_EQ(0,
	    cl_lockspace_join(program, "ls", 0, &ops, NULL, &space));
	fake_expect(&chan, M_LS_JOIN, &m);
	space->joined = true;
	for (unsigned i = 0; i < LOCKS; i++) {
		ATF_REQUIRE_EQ(0,
		    cl_lock(space, "n", 1, CL_NL, 0, on_ast, NULL, &locks[i],
			&locks[i]));
		fake_expect(&chan, M_LOCK, &m);
	}
}

static void
unlock(struct cl_lock *l)
{
	ATF_REQUIRE_EQ(0, cl_unlock(l, 0, NULL));
}

static void
expect_unlocks(unsigned n)
{
	struct rbuf r;
	struct msg m;

	fake_expect(&chan, M_LOCK_BATCH, &m);
	ATF_REQUIRE(lock_batch_open(&r, &m));
	for (; n > 0; n--)
		ATF_REQUIRE(lock_batch_next(&r, &m) && m.type == M_UNLOCK);
	ATF_REQUIRE(rbuf_done(&r) && !fake_readable(chan.fd));
}

static void
unlock_all_but_tenth(struct cl_lock *l)
{
	if (granted % 10 != 0)
		unlock(l);
}

/* The request of a packet's last callback does not wait for it to return. */
static void
unlock_at_once(struct cl_lock *l)
{
	unlock(l);
	ATF_REQUIRE(fake_readable(chan.fd));
}

/* What a callback does before it blocks or exits. */
static void
unlock_and_send(struct cl_lock *l)
{
	unlock(l);
	cl_batch_begin(program);
	cl_batch_end(program);
	ATF_REQUIRE(fake_readable(chan.fd));
}

ATF_TC_WITHOUT_HEAD(callbacks);
ATF_TC_BODY(callbacks, tc)
{
	struct msg m;

	begin_program(true);
	react = unlock_all_but_tenth;
	grant(0, 10, 0);
	ATF_REQUIRE_EQ(0, cl_dispatch(program));
	expect_unlocks(9);
	grant(10, 15, 0);
	ATF_REQUIRE_EQ(0, cl_dispatch(program));
	expect_unlocks(5);
	react = unlock_at_once;
	grant(15, 16, 0);
	ATF_REQUIRE(cl_dispatch(program) == 0 && granted == 16);
	fake_expect(&chan, M_UNLOCK, &m);
	react = unlock_and_send;
	grant(16, 20, 0);
	ATF_REQUIRE(cl_dispatch(program) == 0 && granted == 20);
	fake_close(program, &chan);
}

ATF_TC_WITHOUT_HEAD(begin_and_end);
ATF_TC_BODY(begin_and_end, tc)
{
	struct msg m;

	begin_program(true);
	cl_batch_begin(program);
	cl_batch_begin(program);
	unlock(locks[0]);
	cl_batch_end(program);
	unlock(locks[1]);
	ATF_REQUIRE(!fake_readable(chan.fd));
	cl_batch_end(program);
	expect_unlocks(2);
	cl_batch_begin(program);
	unlock(locks[2]);
	cl_close(program);
	fake_expect(&chan, M_LOCK_BATCH, &m);
	msgchan_close(&chan);

	begin_program(false);
	cl_batch_begin(program);
	unlock(locks[0]);
	fake_expect(&chan, M_UNLOCK, &m);
	fake_close(program, &chan);
}

/* The limit of one dispatch falls into the last packet. */
ATF_TC_WITHOUT_HEAD(dispatch_limit);
ATF_TC_BODY(dispatch_limit, tc)
{
	begin_program(true);
	for (unsigned i = 0; i < LOCKS; i += 60)
		grant(i, i + 60, 0);
	while (fake_readable(cl_fd(program)))
		ATF_REQUIRE_EQ(0, cl_dispatch(program));
	ATF_REQUIRE_EQ(LOCKS, granted);
	fake_close(program, &chan);
}

/* The wait of a synchronous call, whose deadline has passed. */
static void
time_out(struct cl_lock *l)
{
	struct msg m;

	ATF_REQUIRE_EQ(ETIMEDOUT, cl_await(program, UINT32_MAX, 0, &m));
}

ATF_TC_WITHOUT_HEAD(synchronous_call);
ATF_TC_BODY(synchronous_call, tc)
{
	begin_program(true);
	grant(0, 10, 0);
	time_out(NULL);
	ATF_REQUIRE(rbuf_left(&program->asts) == 0);
	/* From callbacks too, in the middle of a packet. */
	react = time_out;
	grant(10, 20, 0);
	while (fake_readable(cl_fd(program)))
		ATF_REQUIRE_EQ(0, cl_dispatch(program));
	grant(20, 30, 0);
	grant(30, 40, 0);
	while (fake_readable(cl_fd(program)))
		ATF_REQUIRE_EQ(0, cl_dispatch(program));
	ATF_REQUIRE_EQ(40, granted);
	fake_close(program, &chan);
}

/* The socket stays open, because the program may still use its locks. */
ATF_TC_WITHOUT_HEAD(failures);
ATF_TC_BODY(failures, tc)
{
	struct pollfd pfd = { 0 };

	for (unsigned sending = 0; sending < 2; sending++) {
		begin_program(true);
		if (sending) {
			cl_batch_begin(program);
			unlock(locks[0]);
			program->batch.err = true; /* as without memory */
			cl_batch_end(program);
		} else {
			grant(0, 10, 1);
		}
		ATF_REQUIRE(fake_readable(cl_fd(program)));
		ATF_REQUIRE(cl_dispatch(program) == ENOTCONN && granted == 0);
		pfd.fd = chan.fd;
		ATF_REQUIRE_EQ(0, poll(&pfd, 1, 0));
		fake_close(program, &chan);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, callbacks);
	ATF_TP_ADD_TC(tp, begin_and_end);
	ATF_TP_ADD_TC(tp, dispatch_limit);
	ATF_TP_ADD_TC(tp, synchronous_call);
	ATF_TP_ADD_TC(tp, failures);
	ATF_TP_ADD_TC(tp, batches);
	ATF_TP_ADD_TC(tp, earlier_daemon);
	return atf_no_error();
}
