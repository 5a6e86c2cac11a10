/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves when a lockspace runs before the fence, and what its clients are sent
 * meanwhile.  The E labels are rules of lspace.c.
 */

#include "core/common/version.h"
#include "ipc/proto.h"
#include "regress/rig/core/lspace_world.h"

#define CLIENT 5

static void
clear_output(void)
{
	unsigned i;

	for (i = 1; i <= NODES; i++)
		w.node[i].said[0] = w.node[i].told[0] = '\0';
}

static void
set_fail_absent(unsigned node)
{
	static const uint8_t body[] = { 0, 0, 0, 1, 0, 0, 0, LS_FAIL_ABSENT };
	struct note *n = calloc(1, sizeof(*n) + sizeof(body));

	ATF_REQUIRE(n != NULL);
	n->type = NOTE_REQUEST;
	n->client = CLIENT;
	n->msgtype = M_LS_OPTIONS;
	n->len = sizeof(body);
	memcpy(n->data, body, sizeof(body));
	lspace_note(w.node[node].l, n, &w.node[node].bus);
	free(n);
}

/* Nodes 1 to 3 of `nodes` are in the lockspace; mounts set LS_FAIL_ABSENT. */
static void
running(unsigned nodes, const char *name, bool mounts)
{
	unsigned i;

	begin(nodes);
	w.view.features = FEATURES;
	put_view(true);
	for (i = 1; i <= 3; i++) {
		join_as(i, CLIENT, mounts ? 100 + (int)i : 0, 1, 32, name);
		settle();
		if (mounts)
			set_fail_absent(i);
	}
	clear_output();
}

static bool
runs_early(unsigned node)
{
	struct ls_info info;

	ATF_REQUIRE(lspace_info(w.node[node].l, 0, &info));
	return info.early;
}

/* Returns the incarnation of the node. */
static uint64_t
lose_now(unsigned node)
{
	uint64_t inc = w.node[node].inc;

	lose(node, false);
	settle();
	return inc;
}

static void
fence_now(unsigned node, uint64_t inc)
{
	fenced(node, inc);
	settle();
	same_state();
}

/* E2 */
ATF_TC_WITHOUT_HEAD(clients_wait_for_fence);
ATF_TC_BODY(clients_wait_for_fence, tc)
{
	unsigned mounts;
	uint64_t inc;

	for (mounts = 0; mounts < 2; mounts++) {
		running(3, "vol", mounts);
		inc = lose_now(3);
		SAID(1, "STOP2 dir locks RUN");
		put_view(true);
		settle();
		SAID(1, "STOP2 dir locks RUN");
		TOLD(1, "");
		ATF_CHECK(runs_early(1));
		ATF_CHECK_EQ(LSS_FENCE, stage_at(1));
		ATF_CHECK(lspace_used_by(w.node[1].l, 3, inc));
		fence_now(3, inc);
		SAID(1, "STOP2 dir locks RUN");
		TOLD(1, "prep slot:3/3 done2");
		ATF_CHECK_EQ(LSS_RUN, stage_at(1));
		end();
	}
}

/* E4 */
ATF_TC_WITHOUT_HEAD(jobs);
ATF_TC_BODY(jobs, tc)
{
	uint64_t inc;

	running(4, JOB_SPACE, false);
	inc = lose_now(3);
	clear_output();
	join_as(1, CLIENT + 1, 0, 1, 32, JOB_SPACE);
	join_as(4, CLIENT, 0, 1, 32, JOB_SPACE);
	settle();
	ATF_CHECK(strstr(w.node[1].told, "done3") != NULL);
	TOLD(4, "");
	SAID(2, "");
	ATF_CHECK(runs_early(1));
	fence_now(3, inc);
	ATF_CHECK(strstr(w.node[4].told, "done3") != NULL);
	end();
}

ATF_TC_WITHOUT_HEAD(older_mount_stops);
ATF_TC_BODY(older_mount_stops, tc)
{
	running(4, "vol", true);
	join_as(4, CLIENT, 104, 1, 32, "vol");
	settle();
	clear_output();
	lose_now(3);
	TOLD(4, "prep");
	TOLD(1, "");
	ATF_CHECK(runs_early(4));
	end();
}

ATF_TC_WITHOUT_HEAD(last_fence);
ATF_TC_BODY(last_fence, tc)
{
	uint64_t second, third;

	running(3, "vol", true);
	third = lose_now(3);
	second = lose_now(2);
	clear_output();
	fence_now(3, third);
	SAID(1, "");
	ATF_CHECK(runs_early(1));
	fence_now(2, second);
	TOLD(1, "prep slot:3/3 slot:2/2 done1");
	end();
}

/* E3 */
ATF_TC_WITHOUT_HEAD(leave_ends_it);
ATF_TC_BODY(leave_ends_it, tc)
{
	uint64_t inc;

	running(3, "vol", true);
	inc = lose_now(3);
	clear_output();
	leave(2, CLIENT, 1);
	settle();
	SAID(1, "STOP1");
	TOLD(1, "prep");
	put_view(true);
	settle();
	ATF_CHECK(!runs_early(1));
	fence_now(3, inc);
	TOLD(1, "slot:3/3 slot:2/2 done1");
	end();
}

/* E3: one join is ordered behind the loss, and one is requested after it. */
ATF_TC_WITHOUT_HEAD(joins_wait);
ATF_TC_BODY(joins_wait, tc)
{
	uint64_t inc;

	running(4, "vol", false);
	inc = w.node[3].inc;
	lose(3, false);
	join(4, CLIENT, 1, 32, "vol");
	join(4, CLIENT + 1, 1, 32, "vol");
	leave(4, CLIENT + 1, 1);
	settle();
	TOLD(4, "left");
	join(1, CLIENT + 1, 1, 32, "vol");
	settle();
	ATF_CHECK(runs_early(1));
	SAID(4, "");
	TOLD(1, "");
	fence_now(3, inc);
	TOLD(4, "slot:3/3 done3");
	ATF_CHECK_EQ(LSS_RUN, stage_at(4));
	end();
}

/* An older node is in the view of the loss, or enters a later one. */
ATF_TC_WITHOUT_HEAD(older_node);
ATF_TC_BODY(older_node, tc)
{
	running(3, "vol", true);
	w.view.features &= ~FEATURE_EARLY;
	lose_now(3);
	SAID(1, "STOP2");
	TOLD(1, "prep");
	end();

	running(3, "vol", true);
	lose_now(3);
	lose_now(2);
	clear_output();
	w.view.features &= ~FEATURE_EARLY;
	put_view(true);
	settle();
	SAID(1, "STOP1");
	TOLD(1, "prep");
	end();
}

/* E1: a loss in a recovery, a forced quorum, and a kernel's lockspace. */
ATF_TC_WITHOUT_HEAD(never_early);
ATF_TC_BODY(never_early, tc)
{
	running(3, "vol", true);
	put_view(true);
	lose_now(3);
	SAID(1, "STOP3 STOP2");
	end();

	running(3, "vol", true);
	w.view.tally.rule = VOTE_OVERRIDE;
	lose_now(3);
	SAID(1, "STOP2");
	end();

	running(3, KERNEL_SPACE "vol", false);
	lose_now(3);
	SAID(1, "STOP2");
	TOLD(1, "prep");
	end();
}

ATF_TC_WITHOUT_HEAD(snapshot);
ATF_TC_BODY(snapshot, tc)
{
	struct note *n;
	uint64_t inc;

	running(3, "vol", true);
	inc = lose_now(3);
	start(4, true);
	w.view.members[w.view.n - 1].fresh = true;
	put_view(true);
	settle();
	lspace_snap_give(w.node[1].l, &w.node[1].bus);
	n = bus_take(&w.node[1].bus);
	send_note(4, NOTE_SNAP_LOAD, n->data, n->len, NULL);
	free(n);
	w.view.members[w.view.n - 1].fresh = false;
	ATF_CHECK(runs_early(4));
	fence_now(3, inc);
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, clients_wait_for_fence);
	ATF_TP_ADD_TC(tp, jobs);
	ATF_TP_ADD_TC(tp, older_mount_stops);
	ATF_TP_ADD_TC(tp, last_fence);
	ATF_TP_ADD_TC(tp, leave_ends_it);
	ATF_TP_ADD_TC(tp, joins_wait);
	ATF_TP_ADD_TC(tp, older_node);
	ATF_TP_ADD_TC(tp, never_early);
	ATF_TP_ADD_TC(tp, snapshot);
	return atf_no_error();
}
