/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests L12 of link.c: an incarnation below a recorded fence gets no session,
 * and is told to restart above the record.  The recorded incarnation itself,
 * and one that is proven already, keep their sessions.
 */

#include "regress/rig/core/link_world.h"

static uint64_t recorded;

static uint64_t
get_record(const void *arg, uint16_t node)
{
	return recorded;
}

static void
start_peer(struct world *w, uint64_t inc)
{
	w->told[1].outlived = 0;
	world_start(w, 1, inc, world_key);
	world_settle(w, 1);
	world_run(w, 2000000);
}

/* The first node has never met the recorded incarnation. */
static struct world *
start_with_record(uint64_t above)
{
	struct world *w = world_connected();

	recorded = w->inc[1] + above;
	link_watch_records(w->l[0], get_record, NULL);
	return w;
}

ATF_TC_WITHOUT_HEAD(below);
ATF_TC_BODY(below, tc)
{
	struct world *w = start_with_record(100);

	start_peer(w, recorded - 1);
	ATF_CHECK_EQ(1, w->told[0].up);
	ATF_CHECK_EQ(recorded, w->told[1].outlived);
	start_peer(w, recorded + 1);
	ATF_CHECK_EQ(2, w->told[0].up);
	ATF_CHECK_EQ(recorded + 1, w->told[0].inc);
	ATF_CHECK_EQ(0, w->told[1].outlived);
	world_free(w);
}

/* This session proves that a fenced machine still runs (fencing_alarm.c). */
ATF_TC_WITHOUT_HEAD(equal);
ATF_TC_BODY(equal, tc)
{
	struct world *w = start_with_record(100);

	start_peer(w, recorded);
	ATF_CHECK_EQ(2, w->told[0].up);
	ATF_CHECK_EQ(0, w->told[1].outlived);
	world_free(w);
}

ATF_TC_WITHOUT_HEAD(proven);
ATF_TC_BODY(proven, tc)
{
	struct world *w = start_with_record(100);

	world_run(w, 2000000);
	ATF_CHECK_EQ(0, w->told[0].down + w->told[0].gone);
	/* It also gets a new session after a break. */
	memset(w->cut, true, sizeof(w->cut));
	world_run(w, 2000000);
	memset(w->cut, false, sizeof(w->cut));
	world_run(w, 2000000);
	ATF_CHECK_EQ(2, w->told[0].up);
	ATF_CHECK_EQ(0, w->told[1].outlived);
	world_free(w);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, below);
	ATF_TP_ADD_TC(tp, equal);
	ATF_TP_ADD_TC(tp, proven);
	return atf_no_error();
}
