/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests when the watchdog is fed (watchdog_rules.1 to watchdog_rules.3), and
 * the relations between its timeouts.
 */

#include <atf-c.h>

#include "ipc/watchdog_rules.h"

#define S	UINT64_C(1000000)
#define TIMEOUT (10 * S)

static void
keepalive(struct wdrule *f, uint64_t lease, uint64_t clean)
{
	const struct keepalives w = { lease, clean };

	wdrule_keepalive(f, &w);
}

ATF_TC_WITHOUT_HEAD(lease);
ATF_TC_BODY(lease, tc)
{
	struct wdrule f;

	wdrule_init(&f, TIMEOUT, true);
	ATF_CHECK_EQ(FEED_NOW, wdrule_check(&f, 101 * S));
	wdrule_begin(&f);
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 102 * S));
	keepalive(&f, 104 * S, 0);
	ATF_CHECK_EQ(FEED_NOW, wdrule_check(&f, 104 * S - 1));
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 104 * S));
	/* A brief loss of the lease is harmless. */
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 108 * S));
	keepalive(&f, 109 * S, 0);
	ATF_CHECK_EQ(FEED_NOW, wdrule_check(&f, 108 * S));
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 114 * S - 1));
	ATF_CHECK_EQ(FEED_KILL_ENGINE, wdrule_check(&f, 114 * S));
	/* The parent stalled for longer, while the engine had quorum. */
	keepalive(&f, 150 * S, 0);
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 151 * S));
}

/* After the engine exits, feeding resumes only when everything has stopped. */
ATF_TC_WITHOUT_HEAD(engine_exits);
ATF_TC_BODY(engine_exits, tc)
{
	struct wdrule f;

	wdrule_init(&f, TIMEOUT, true);
	wdrule_begin(&f);
	keepalive(&f, 200 * S, 200 * S);
	wdrule_ended(&f);
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 101 * S));
	wdrule_over(&f, true);
	ATF_CHECK_EQ(FEED_NOW, wdrule_check(&f, 102 * S));
	wdrule_begin(&f);
	/* an old keepalive */
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 103 * S));
	wdrule_ended(&f);
	wdrule_over(&f, false);
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 104 * S));
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 1000 * S));
}

/* An earlier incarnation's writes may be pending, so feeding needs a lease. */
ATF_TC_WITHOUT_HEAD(earlier_writes);
ATF_TC_BODY(earlier_writes, tc)
{
	struct wdrule f;

	wdrule_init(&f, TIMEOUT, false);
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 101 * S));
	wdrule_begin(&f);
	keepalive(&f, 0, 110 * S);
	ATF_CHECK_EQ(FEED_NOT, wdrule_check(&f, 102 * S));
	keepalive(&f, 110 * S, 0);
	ATF_CHECK_EQ(FEED_NOW, wdrule_check(&f, 102 * S));
}

/*
 * The minimum timeout leaves time for each step, even if the engine is killed
 * one check late and the last feed came one check before the last keepalive.
 */
ATF_TC_WITHOUT_HEAD(times);
ATF_TC_BODY(times, tc)
{
	/* The timers of the detection profiles fast, normal and wan. */
	static const uint64_t timers[][2] = { { 400000, 1500000 },
		{ 700000, 3000000 }, { 5 * S, 15 * S } };
	uint64_t least, end;
	struct wdrule f;
	unsigned i;

	for (i = 0; i < NITEMS(timers); i++) {
		least = wdrule_min_timeout(timers[i][1], timers[i][0]);
		end = wdrule_grace(least) + 2 * wdrule_interval(least);
		/* The last check before a pause may be a whole interval old. */
		wdrule_init(&f, least, true);
		wdrule_begin(&f);
		keepalive(&f, 100 * S, 0);
		ATF_CHECK_EQ(FEED_NOW,
		    wdrule_check(&f, 100 * S - wdrule_interval(least)));
		ATF_CHECK_EQ(FEED_NOT,
		    wdrule_check(&f, 100 * S + timers[i][1] - 1));
		ATF_CHECK(end + 2 * S + timers[i][0] / 2 <= least);
		ATF_CHECK(wdrule_dead_after(least, timers[i][0]) >
		    timers[i][0] + 3 * least);
	}
	ATF_CHECK(wdrule_min_timeout(3000000, 700000) <= TIMEOUT);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lease);
	ATF_TP_ADD_TC(tp, engine_exits);
	ATF_TP_ADD_TC(tp, earlier_writes);
	ATF_TP_ADD_TC(tp, times);
	return atf_no_error();
}
