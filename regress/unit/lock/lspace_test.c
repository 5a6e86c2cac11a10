/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that lockspaces go through their stages together: several instances
 * apply one list of ordered messages, views and fences, at different times,
 * and are compared; nothing is rebuilt before the lost are fenced; slots and
 * what clients are told follow the rules; a joiner's snapshot is the same
 * state; and bad bytes change nothing.
 */

#include <errno.h>
#include <stdio.h>

#include "core/common/rng.h"
#include "regress/rig/core/lspace_world.h"

ATF_TC_WITHOUT_HEAD(join_and_leave);
ATF_TC_BODY(join_and_leave, tc)
{
	begin(3);
	join(1, 5, 70, 32, "vol");
	ATF_CHECK_EQ(0, lspace_of_client(w.node[1].l, 5, 70));
	ATF_CHECK_MSG(lspace_used_by(w.node[1].l, 1, w.node[1].inc),
	    "a join in the order counts");
	settle();
	SAID(1, "STOP1 dir locks RUN");
	TOLD(1, "done1");
	ATF_CHECK_EQ(1, w.node[1].slot);
	SAID(2, "");
	ATF_CHECK(lspace_of_client(w.node[1].l, 5, 70) != 0);
	ATF_CHECK(lspace_used_by(w.node[2].l, 1, w.node[1].inc));

	join(3, 9, 71, 32, "vol");
	settle();
	SAID(1, "STOP2 dir locks RUN");
	SAID(3, "STOP2 dir locks RUN");
	TOLD(1, "prep done2");
	TOLD(3, "done2");
	ATF_CHECK_EQ(2, w.node[3].slot);

	/* A second client of a member is in at once. */
	join(3, 10, 1, 32, "vol");
	settle();
	SAID(3, "");
	TOLD(3, "done2");
	leave(3, 9, 71);
	settle();
	SAID(3, "DROP");
	TOLD(3, "left");
	ATF_CHECK_EQ(0, lspace_of_client(w.node[3].l, 9, 71));

	leave(1, 5, 70);
	settle();
	SAID(1, "DROP GONE");
	TOLD(1, "left");
	SAID(3, "STOP1 dir locks RUN");
	TOLD(3, "prep done1");
	ATF_CHECK(!lspace_used_by(w.node[2].l, 1, w.node[1].inc));
	ATF_CHECK_EQ_MSG(2, w.node[3].slot, "a slot is kept");

	/* Who leaves can join at once, also alone. */
	leave(3, 10, 1);
	join(3, 10, 2, 32, "vol");
	settle();
	TOLD(3, "left done1");
	ATF_CHECK_EQ(0, lspace_of_client(w.node[3].l, 10, 1));
	ATF_CHECK(lspace_of_client(w.node[3].l, 10, 2) != 0);
	same_state();
	end();
}

/* Two members find that their plans differ, and all begin one new epoch. */
ATF_TC_WITHOUT_HEAD(plans_differ);
ATF_TC_BODY(plans_differ, tc)
{
	struct note n = { .type = NOTE_LS_STAGE, .ls_stage.restart = true };
	struct ls_info info;

	begin(3);
	join(1, 5, 70, 32, "vol");
	settle();
	SAID(1, "STOP1 dir locks RUN");
	w.node[2].vote = false;
	join(2, 5, 70, 32, "vol");
	settle();
	SAID(1, "STOP2");
	ATF_REQUIRE(lspace_info(w.node[1].l, 0, &info));
	n.lsid = info.lsid;
	n.ls_stage.epoch = info.epoch;
	w.node[2].vote = true;
	for (unsigned node = 1; node <= 2; node++) {
		lspace_note(w.node[node].l, &n, &w.node[node].bus);
		collect(node);
	}
	settle();
	SAID(1, "STOP2 dir locks RUN");
	same_state();
	end();
}

ATF_TC_WITHOUT_HEAD(refused_joins);
ATF_TC_BODY(refused_joins, tc)
{
	char name[32];
	unsigned i;

	begin(2);
	join(1, 5, 1, 32, "vol");
	settle();
	join(2, 5, 1, 0, "vol");
	settle();
	TOLD(2, "failed");
	ATF_CHECK_EQ(EPROTO, w.node[2].errcode);
	leave(2, 5, 1);
	TOLD(2, "left");
	/* The number of another one of this client. */
	TOLD(1, "done1");
	join(1, 5, 1, 32, "other");
	TOLD(1, "result");
	for (i = 0; i < LS_MAX; i++) {
		snprintf(name, sizeof(name), "space%u", i);
		join(1, 100 + i / 32, i, 0, name);
		settle();
	}
	ATF_CHECK(strstr(w.node[1].told, "failed") != NULL);
	ATF_CHECK_EQ(ENOSPC, w.node[1].errcode);
	same_state();
	end();
}

ATF_TC_WITHOUT_HEAD(fence_first);
ATF_TC_BODY(fence_first, tc)
{
	uint64_t inc;
	unsigned i;

	begin(3);
	for (i = 1; i <= 3; i++)
		join(i, 5, 1, 32, "vol");
	settle();
	for (i = 1; i <= 3; i++)
		w.node[i].said[0] = w.node[i].told[0] = '\0';
	inc = w.node[2].inc;
	lose(2, false);
	settle();
	SAID(1, "STOP2");
	TOLD(1, "prep");
	ATF_CHECK_EQ(LSS_FENCE, stage_at(1));
	ATF_CHECK(lspace_used_by(w.node[3].l, 2, inc));
	/* Another incarnation's fence is no evidence. */
	fenced(2, inc - 1);
	fenced(1, inc);
	settle();
	SAID(1, "");
	fenced(2, inc);
	settle();
	SAID(1, "dir locks RUN");
	SAID(3, "STOP2 dir locks RUN");
	TOLD(1, "slot:2/2 done2");
	TOLD(3, "prep slot:2/2 done2");
	ATF_CHECK_EQ(LSS_RUN, stage_at(1));
	ATF_CHECK(!lspace_used_by(w.node[3].l, 2, inc));
	same_state();
	end();
}

/* A fence that was complete before the view, and a clean goodbye. */
ATF_TC_WITHOUT_HEAD(no_fence_needed);
ATF_TC_BODY(no_fence_needed, tc)
{
	unsigned i;

	begin(3);
	for (i = 1; i <= 3; i++)
		join(i, 5, 1, 32, "vol");
	settle();
	fenced(2, w.node[2].inc);
	lose(2, false);
	settle();
	ATF_CHECK_EQ(LSS_RUN, stage_at(1));
	lose(3, true);
	settle();
	ATF_CHECK_EQ(LSS_RUN, stage_at(1));
	end();
}

/* A loss outlives the members that saw it: who joins later waits. */
ATF_TC_WITHOUT_HEAD(record_survives);
ATF_TC_BODY(record_survives, tc)
{
	uint64_t inc;

	begin(3);
	join(1, 5, 1, 32, "vol");
	join(2, 5, 1, 32, "vol");
	settle();
	inc = w.node[2].inc;
	lose(2, false);
	leave(1, 5, 1);
	settle();
	ATF_CHECK(lspace_used_by(w.node[1].l, 2, inc));
	w.node[1].told[0] = w.node[3].said[0] = '\0';
	join(3, 6, 1, 32, "vol");
	settle();
	SAID(3, "STOP1");
	ATF_CHECK_EQ(LSS_FENCE, stage_at(3));
	fenced(2, inc);
	settle();
	SAID(3, "dir locks RUN");
	TOLD(3, "slot:2/2 done1");
	ATF_CHECK_EQ_MSG(1, w.node[3].slot, "the unfenced one's is not free");
	same_state();
	leave(3, 6, 1);
	settle();
	/* Without members and losses there is no lockspace. */
	join(3, 6, 1, 16, "vol");
	settle();
	ATF_CHECK_EQ(LSS_RUN, stage_at(3));
	end();
}

/* The lowest free slot, but never that of one who may still write. */
ATF_TC_WITHOUT_HEAD(slots);
ATF_TC_BODY(slots, tc)
{
	uint64_t inc;

	begin(4);
	join(1, 5, 1, 32, "vol");
	join(2, 5, 1, 32, "vol");
	settle();
	inc = w.node[2].inc;
	lose(2, false);
	join(3, 5, 1, 32, "vol");
	settle();
	fenced(2, inc);
	settle();
	ATF_CHECK_EQ(3, w.node[3].slot);
	join(4, 5, 1, 32, "vol");
	settle();
	ATF_CHECK_EQ(2, w.node[4].slot);
	ATF_CHECK_EQ(1, w.node[1].slot);
	same_state();
	end();
}

/* While it recovers, more is lost: all over, and nothing is forgotten. */
ATF_TC_WITHOUT_HEAD(restart);
ATF_TC_BODY(restart, tc)
{
	struct ls_info before, after;
	uint64_t inc2, inc3;
	unsigned i;

	begin(4);
	for (i = 1; i <= 4; i++)
		join(i, 5, 1, 32, "vol");
	settle();
	inc2 = w.node[2].inc;
	inc3 = w.node[3].inc;
	lose(2, false);
	fenced(2, inc2);
	w.node[1].vote = false;
	settle();
	ATF_CHECK_EQ_MSG(LSS_STOP, stage_at(1), "node 1 has not done its part");
	ATF_REQUIRE(lspace_info(w.node[1].l, 0, &before));
	w.node[1].vote = true;
	w.node[1].told[0] = w.node[1].said[0] = '\0';
	lose(3, false);
	settle();
	ATF_CHECK_EQ(LSS_FENCE, stage_at(1));
	ATF_REQUIRE(lspace_info(w.node[1].l, 0, &after));
	ATF_CHECK(after.epoch > before.epoch);
	ATF_CHECK_EQ(3, after.waits_for);
	fenced(3, inc3);
	settle();
	TOLD(1, "prep slot:2/2 slot:3/3 done2");
	SAID(1, "STOP2 dir locks RUN");
	same_state();
	end();
}

/* A vote for another epoch or stage counts for nothing. */
ATF_TC_WITHOUT_HEAD(stale_votes);
ATF_TC_BODY(stale_votes, tc)
{
	struct note n = { .type = NOTE_LS_STAGE };
	struct ls_info info;

	begin(2);
	join(1, 5, 1, 32, "vol");
	settle();
	w.node[1].vote = w.node[2].vote = false;
	join(2, 5, 1, 32, "vol");
	settle();
	ATF_CHECK_EQ(LSS_STOP, stage_at(1));
	ATF_REQUIRE(lspace_info(w.node[1].l, 0, &info));
	n.lsid = info.lsid;
	n.ls_stage.epoch = info.epoch - 1;
	n.ls_stage.done = LSS_STOP;
	lspace_note(w.node[1].l, &n, &w.node[1].bus);
	n.ls_stage.epoch = info.epoch;
	lspace_note(w.node[2].l, &n, &w.node[2].bus);
	n.ls_stage.done = LSS_LOCKS;
	lspace_note(w.node[1].l, &n, &w.node[1].bus);
	collect(1);
	collect(2);
	settle();
	ATF_CHECK_EQ(LSS_STOP, stage_at(1));
	n.ls_stage.done = LSS_STOP;
	lspace_note(w.node[1].l, &n, &w.node[1].bus);
	collect(1);
	settle();
	ATF_CHECK_EQ(LSS_DIR, stage_at(1));
	same_state();
	end();
}

/* Every new primary view starts a recovery, but not of one that is alone. */
ATF_TC_WITHOUT_HEAD(views);
ATF_TC_BODY(views, tc)
{
	begin(3);
	join(1, 5, 1, 32, "vol");
	join(2, 5, 1, 32, "vol");
	join(3, 5, 2, 32, "alone");
	settle();
	w.node[1].said[0] = w.node[1].told[0] = w.node[3].said[0] = '\0';
	put_view(false);
	settle();
	SAID(1, "FREEZE");
	SAID(3, "FREEZE");
	put_view(true);
	settle();
	SAID(1, "STOP2 THAW dir locks RUN");
	SAID(3, "THAW");
	TOLD(1, "prep done2");
	same_state();
	end();
}

/* After a start from nothing, the lost may have used anything. */
ATF_TC_WITHOUT_HEAD(suspects);
ATF_TC_BODY(suspects, tc)
{
	begin(0);
	start(1, true);
	w.view.scratch = true;
	w.view.nlost = 2;
	w.view.lost[0].node = 3;
	w.view.lost[0].inc = 77;
	w.view.lost[1].node = 4;
	w.view.lost[1].inc = 78;
	w.view.lost[1].clean = true;
	put_view(true);
	join(1, 5, 1, 32, "vol");
	settle();
	ATF_CHECK_EQ(LSS_FENCE, stage_at(1));
	ATF_CHECK(lspace_used_by(w.node[1].l, 3, 77));
	ATF_CHECK(!lspace_used_by(w.node[1].l, 4, 78));
	fenced(3, 77);
	settle();
	ATF_CHECK_EQ(LSS_RUN, stage_at(1));
	end();
}

ATF_TC_WITHOUT_HEAD(clients_go);
ATF_TC_BODY(clients_go, tc)
{
	struct note n = { .type = NOTE_CLIENT_GONE, .client = 5 };

	begin(2);
	join(2, 5, 1, 32, "vol");
	settle();
	join(1, 5, 1, 32, "vol");
	/* Gone while its join is in the order. */
	lspace_note(w.node[1].l, &n, &w.node[1].bus);
	collect(1);
	settle();
	TOLD(1, "");
	ATF_CHECK(!lspace_used_by(w.node[1].l, 1, w.node[1].inc));
	ATF_CHECK(!lspace_used_by(w.node[2].l, 1, w.node[1].inc));
	ATF_CHECK_EQ(LSS_RUN, stage_at(2));
	/* Left while its join is in the order. */
	join(1, 6, 1, 32, "vol");
	leave(1, 6, 1);
	settle();
	TOLD(1, "left");
	ATF_CHECK(!lspace_used_by(w.node[2].l, 1, w.node[1].inc));
	same_state();
	end();
}

static void
load(unsigned node, const void *data, size_t len)
{
	struct entry e = { .type = NOTE_SNAP_LOAD };

	send_note(node, NOTE_SNAP_LOAD, data, len, &e);
}

/* A joiner of the cluster gets the state, in any stage. */
ATF_TC_WITHOUT_HEAD(snapshot);
ATF_TC_BODY(snapshot, tc)
{
	struct note *n;
	uint64_t inc;
	unsigned i;

	begin(3);
	for (i = 1; i <= 3; i++)
		join(i, 5, 1, 32, "vol");
	join(1, 5, 2, 0, "other");
	settle();
	inc = w.node[2].inc;
	lose(2, false);
	settle();
	start(4, true);
	w.view.members[w.view.n - 1].fresh = true;
	put_view(true);
	settle();
	lspace_snap_give(w.node[1].l, &w.node[1].bus);
	n = bus_take(&w.node[1].bus);
	load(4, n->data, n->len);
	free(n);
	w.view.members[w.view.n - 1].fresh = false;
	same_state();
	ATF_CHECK(lspace_used_by(w.node[4].l, 2, inc));
	fenced(2, inc);
	settle();
	join(4, 5, 1, 32, "vol");
	settle();
	ATF_CHECK_EQ_MSG(2, w.node[4].slot, "the slot of the lost is free");
	same_state();
	end();
}

/* Bytes that are no message and no snapshot. */
ATF_TC_WITHOUT_HEAD(garbage);
ATF_TC_BODY(garbage, tc)
{
	static const uint64_t seed[4] = { 5, 6, 7, 8 };
	struct entry e = { .type = NOTE_ORDERED, .node = 2 };
	uint8_t bytes[64];
	struct note *n, *snap;
	struct inst *in;
	struct rng rng;
	unsigned i, k, died = 0;

	begin(2);
	in = &w.node[1];
	join(1, 5, 1, 32, "vol");
	settle();
	rng_seed(&rng, seed);
	e.inc = w.node[2].inc;
	for (i = 0; i < 20000; i++) {
		for (k = 0; k < sizeof(bytes); k++)
			bytes[k] = (uint8_t)rng_below(&rng, 4);
		send_note(1, NOTE_ORDERED, bytes,
		    rng_below(&rng, sizeof(bytes) + 1), &e);
	}
	lspace_snap_give(in->l, &in->bus);
	snap = bus_take(&in->bus);
	for (i = 0; i < snap->len; i++) {
		struct lspace *l = lspace_new(NULL, 2, 1);
		struct note *torn = calloc(1, sizeof(*torn) + snap->len);

		ATF_REQUIRE(torn != NULL);
		torn->type = NOTE_SNAP_LOAD;
		torn->service = SVC_LSPACE;
		torn->len = i;
		memcpy(torn->data, snap->data, i);
		lspace_note(l, torn, &in->bus);
		while ((n = bus_take(&in->bus)) != NULL) {
			died += n->type == NOTE_DIE;
			free(n);
		}
		lspace_check(l);
		lspace_free(l);
		free(torn);
	}
	ATF_CHECK_EQ_MSG(snap->len, died, "each torn snapshot is refused");
	free(snap);
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, join_and_leave);
	ATF_TP_ADD_TC(tp, plans_differ);
	ATF_TP_ADD_TC(tp, refused_joins);
	ATF_TP_ADD_TC(tp, fence_first);
	ATF_TP_ADD_TC(tp, no_fence_needed);
	ATF_TP_ADD_TC(tp, record_survives);
	ATF_TP_ADD_TC(tp, slots);
	ATF_TP_ADD_TC(tp, restart);
	ATF_TP_ADD_TC(tp, stale_votes);
	ATF_TP_ADD_TC(tp, views);
	ATF_TP_ADD_TC(tp, suspects);
	ATF_TP_ADD_TC(tp, clients_go);
	ATF_TP_ADD_TC(tp, snapshot);
	ATF_TP_ADD_TC(tp, garbage);
	return atf_no_error();
}
