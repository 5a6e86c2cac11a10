/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a mount's lock requests go out in batches and in their order, and
 * one by one to a daemon that knows no batches.
 */

#include <atf-c.h>
#include <errno.h>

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

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, batches);
	ATF_TP_ADD_TC(tp, earlier_daemon);
	return atf_no_error();
}
