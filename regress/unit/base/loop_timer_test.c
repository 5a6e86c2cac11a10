/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests the timers of the event loop, which share one timerfd. */

#include <atf-c.h>

#include "base/loop.h"

static char fired[16];

static void
note(void *name)
{
	strlcat(fired, name, sizeof(fired));
}

static void
until(struct loop *l, const char *expected)
{
	while (strlen(fired) < strlen(expected))
		loop_once(l);
	ATF_REQUIRE_STREQ(expected, fired);
	fired[0] = '\0';
}

/* Timers fire once, by deadline, also before the deadline that is armed. */
ATF_TC_WITHOUT_HEAD(timers);
ATF_TC_BODY(timers, tc)
{
	static char names[][2] = { "a", "b", "c", "d" };
	const uint64_t hour = UINT64_C(3600000000);
	struct loop *l = loop_new();
	struct loop_timer *t[NITEMS(names)];

	ATF_REQUIRE(l != NULL);
	for (size_t i = 0; i < NITEMS(t); i++)
		t[i] = loop_timer_new(l, note, names[i]);
	loop_timer_set(t[0], hour);
	loop_timer_set(t[1], 0);
	until(l, "b");
	loop_timer_set(t[3], 1);
	loop_timer_set(t[2], 1000);
	loop_timer_set(t[1], 2000);
	until(l, "dcb");
	/* Postponed, stopped, freed, and brought forward. */
	for (size_t i = 1; i < NITEMS(t); i++)
		loop_timer_set(t[i], i - 1);
	loop_timer_set(t[1], hour);
	loop_timer_stop(t[2]);
	loop_timer_free(t[3]);
	loop_timer_set(t[0], 1000);
	until(l, "a");
	/* Without a timer or a descriptor the loop ends. */
	loop_timer_stop(t[1]);
	loop_run(l, NULL, NULL);
	for (size_t i = 0; i < 3; i++)
		loop_timer_free(t[i]);
	loop_free(l);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, timers);
	return atf_no_error();
}
