/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests broadcasts to many clients.  Each step does bounded work, each client
 * gets its messages once and in order, all share one copy, and a client that
 * does not read causes backpressure only for a while.
 */

#include <atf-c.h>

#include "core/common/fanout.h"
#include "base/log.h"
#include "ipc/proto.h"

static struct fanout *fanout;
static struct bus bus;
static struct actions out;
static int channel; /* its address identifies the channel */

static void
setup(void)
{
	fanout = fanout_new();
	ATF_REQUIRE(fanout != NULL);
	bus_init(&bus);
	actions_init(&out);
	bus.out = &out;
	bus.fanout = fanout;
	bus.now = 1000000;
}

static void
cast(uint32_t number, size_t len, const char *topic)
{
	static const uint8_t zeros[32768];
	struct wbuf w;

	wbuf_init(&w, 65536);
	wbuf_u32(&w, number);
	wbuf_bytes(&w, zeros, len);
	fanout_broadcast(fanout, &channel, topic, M_EVENT, &w);
	wbuf_free(&w);
}

/* Runs one step, and returns its work. */
static unsigned
step(void)
{
	bus.work = 0;
	fanout_step(fanout, &bus);
	fanout_check(fanout);
	return bus.work;
}

/* 500 clients with 6 subscriptions each, all reading, under large events. */
ATF_TC_WITHOUT_HEAD(work_is_bounded);
ATF_TC_BODY(work_is_bounded, tc)
{
	static uint32_t next[500][6];
	unsigned client, id, steps = 0, delivered = 0, did, most = 0;
	struct share *last = NULL;
	struct action *act;
	struct rbuf r;

	setup();
	for (client = 0; client < 500; client++)
		for (id = 0; id < 6; id++)
			fanout_listen(fanout, client + 1, &channel, "", false,
			    id);
	for (id = 0; id < 20; id++)
		cast(id, 32768, "t");
	while (fanout_deadline(fanout, bus.now) == bus.now) {
		did = step();
		most = MAX(most, did);
		steps++;
		while ((act = actions_next(&out)) != NULL) {
			rbuf_init(&r, act->data, act->len);
			id = rbuf_u32(&r);
			rbuf_init(&r, act->rest->data, act->rest->len);
			client = (unsigned)act->client - 1;
			ATF_REQUIRE_EQ(next[client][id]++, rbuf_u32(&r));
			/* All recipients share one copy. */
			if (last != NULL && last->data[3] == act->rest->data[3])
				ATF_REQUIRE_EQ(last, act->rest);
			last = act->rest;
			delivered++;
			action_free(act);
		}
		last = NULL;
	}
	ATF_CHECK_EQ(20 * 500 * 6, delivered);
	ATF_CHECK_MSG(most < WORK_STEP + 200, "a step did %u", most);
	ATF_CHECK_MSG(steps > 100, "%u steps of %u", steps, most);
	fanout_free(fanout);
}

static unsigned
count(uint64_t client)
{
	struct action *act;
	unsigned n = 0;

	while ((act = actions_take(&out)) != NULL) {
		n += act->client == client;
		free(act);
	}
	return n;
}

/* A single client also gets a bounded amount per step. */
ATF_TC_WITHOUT_HEAD(one_is_not_flooded);
ATF_TC_BODY(one_is_not_flooded, tc)
{
	unsigned i;

	setup();
	for (i = 0; i < 6; i++)
		fanout_listen(fanout, 1, &channel, "", false, i);
	for (i = 0; i < 100; i++)
		cast(i, 32768, "");
	step();
	ATF_CHECK_MSG(out.n <= 12, "%u messages", out.n);
	actions_clear(&out);
	fanout_free(fanout);
}

/* A stopped client does not affect others until its backlog is too large. */
ATF_TC_WITHOUT_HEAD(stopped_reader);
ATF_TC_BODY(stopped_reader, tc)
{
	unsigned i, n = 0;

	setup();
	fanout_listen(fanout, 1, &channel, "", false, 0);
	fanout_listen(fanout, 2, &channel, "", false, 0);
	fanout_set_writable(fanout, 1, false, bus.now);
	for (i = 0; i < FANOUT_HIGH / 32768 + 1; i++) {
		cast(i, 32768, "");
		step();
		n += count(2);
	}
	ATF_CHECK_EQ(i, n);
	/* The client may have just read, so it causes backpressure. */
	ATF_CHECK(fanout_reader_lags(fanout, bus.now));
	ATF_CHECK_EQ(bus.now + FANOUT_IDLE_US,
	    fanout_deadline(fanout, bus.now));
	/* Once it is idle, backpressure ends, but it stays connected. */
	bus.now += FANOUT_IDLE_US;
	ATF_CHECK(!fanout_reader_lags(fanout, bus.now));
	ATF_CHECK_EQ(0, fanout_overflowed(fanout));
	/* A client that reads again causes backpressure again. */
	fanout_set_writable(fanout, 1, false, bus.now);
	ATF_CHECK(fanout_reader_lags(fanout, bus.now));
	bus.now += FANOUT_IDLE_US;
	for (; i < FANOUT_MAX / 32768 + 1; i++)
		cast(i, 32768, "");
	step();
	ATF_CHECK_EQ(1, fanout_overflowed(fanout));
	/* The client resumes, and has missed nothing. */
	fanout_set_writable(fanout, 1, true, bus.now);
	for (n = 0; fanout_deadline(fanout, bus.now) == bus.now; n += count(1))
		step();
	ATF_CHECK_EQ(i, n);
	ATF_CHECK(!fanout_reader_lags(fanout, bus.now));
	fanout_free(fanout);
}

/* A bundle of initial state is stored once for all its recipients. */
ATF_TC_WITHOUT_HEAD(a_bundle_is_kept_once);
ATF_TC_BODY(a_bundle_is_kept_once, tc)
{
	struct bundle *bd;
	struct wbuf w;
	unsigned i;

	setup();
	wbuf_init(&w, 65536);
	for (i = 0; i < 8192; i++)
		wbuf_u64(&w, i);
	bd = bundle_new(M_EVENT, 64);
	for (i = 0; i < 64; i++)
		bundle_add(bd, "a", &w);
	wbuf_free(&w);
	for (i = 1; i <= FANOUT_MAX / (64 * 65536) + 2; i++)
		fanout_bundle(fanout, i, bd, "", false, 0);
	ATF_CHECK_EQ(0, fanout_overflowed(fanout));
	bundle_drop(bd);
	fanout_free(fanout);
}

/* A message to one client keeps its place among the broadcasts. */
ATF_TC_WITHOUT_HEAD(in_order);
ATF_TC_BODY(in_order, tc)
{
	static const uint32_t want[] = { M_EVENT, M_EVENT_READY, M_EVENT };
	struct listener *ln, *other;
	struct action *act;
	struct bundle *bd;
	struct wbuf w;
	unsigned i;

	setup();
	ln = fanout_listen(fanout, 1, &channel, "a", false, 0);
	other = fanout_listen(fanout, 1, &channel, "a", true, 0);
	wbuf_init(&w, 16);
	cast(1, 0, "ab");
	bus_client_send(&bus, 1, M_EVENT_READY, 7, &w);
	/* Lock completions bypass the queue. */
	bus_client_send(&bus, 1, M_AST, 0, &w);
	ATF_CHECK_EQ(1, count(1));
	cast(2, 0, "abc");
	cast(3, 0, "b");
	fanout_unlisten(fanout, ln, true);
	fanout_unlisten(fanout, other, false);
	cast(4, 0, "a");
	step();
	for (i = 0; i < NITEMS(want); i++) {
		act = actions_take(&out);
		ATF_REQUIRE(act != NULL);
		ATF_CHECK_EQ(want[i], act->msgtype);
		free(act);
	}
	ATF_CHECK_EQ(0, out.n);
	/* A bundle keeps its order too, and is filtered by topic. */
	bd = bundle_new(M_KV_ENTRY, 3);
	bundle_add(bd, "x", &w);
	bundle_add(bd, "xy", &w);
	bundle_add(bd, "z", &w);
	fanout_bundle(fanout, 2, bd, "x", false, 9);
	bundle_drop(bd);
	bus_client_send(&bus, 2, M_KV_READY, 0, &w);
	step();
	ATF_CHECK_EQ(3, count(2));
	step();
	fanout_client_gone(fanout, 1);
	fanout_free(fanout);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, work_is_bounded);
	ATF_TP_ADD_TC(tp, one_is_not_flooded);
	ATF_TP_ADD_TC(tp, stopped_reader);
	ATF_TP_ADD_TC(tp, a_bundle_is_kept_once);
	ATF_TP_ADD_TC(tp, in_order);
	return atf_no_error();
}
