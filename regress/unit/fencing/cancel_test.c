/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that an operator's fence request that no device could carry out is
 * cancelled when the node rejoins, also with members of the first version,
 * which need an explicit message.
 */

#include <errno.h>

#include <atf-c.h>

#include "regress/rig/core/evidence_rig.h"

/* An operator fences node 4; the first level fails, and the second starts. */
static struct rig *
ordered_off(uint64_t features)
{
	struct rig *r = rig_new(features);

	command(r, 1, CMD_FENCE, 4);
	deliver(r);
	view(r, 0x0e, 0, features);
	ATF_REQUIRE_EQ(1, r->nasked);
	answer(r, false, FENCE_UNPROVEN);
	ATF_REQUIRE_EQ(2, r->nasked);
	return r;
}

static void
comes_back(struct rig *r, uint64_t features)
{
	r->incarnations[4]++;
	view(r, 0x1e, 4, features);
}

static void
is_spared(struct rig *r)
{
	uint16_t i;

	for (i = 1; i <= NODES; i++) {
		ATF_CHECK_EQ(FS_DONE, last(r, i).state);
		ATF_CHECK_EQ(EVID_REJOIN, last(r, i).evidence);
	}
	ATF_CHECK(!fencing_is_pending(r->f[4], 4));
	advance(r, 60 * SECOND);
	ATF_CHECK_EQ(2, r->nasked);
}

static const uint64_t both[] = { FEATURES, OLD };

ATF_TC_WITHOUT_HEAD(back_before_the_last_try);
ATF_TC_BODY(back_before_the_last_try, tc)
{
	struct rig *r;
	unsigned i;

	for (i = 0; i < NITEMS(both); i++) {
		r = ordered_off(both[i]);
		comes_back(r, both[i]);
		ATF_CHECK_EQ(FS_PENDING, last(r, 1).state);
		ATF_CHECK(fencing_is_pending(r->f[4], 4));
		answer(r, false, FENCE_UNPROVEN);
		ATF_CHECK_EQ(EIO, r->result);
		is_spared(r);
		rig_free(r);
	}
}

ATF_TC_WITHOUT_HEAD(back_after_the_last_try);
ATF_TC_BODY(back_after_the_last_try, tc)
{
	struct rig *r;
	unsigned i;

	for (i = 0; i < NITEMS(both); i++) {
		r = ordered_off(both[i]);
		answer(r, false, FENCE_UNPROVEN);
		comes_back(r, both[i]);
		is_spared(r);
		rig_free(r);
	}
}

/* The first version would wait for the lost executor forever. */
ATF_TC_WITHOUT_HEAD(executor_has_gone);
ATF_TC_BODY(executor_has_gone, tc)
{
	struct rig *r = ordered_off(OLD);
	unsigned i;

	ATF_REQUIRE_EQ(2, last(r, 1).executor);
	comes_back(r, OLD);
	view(r, 0x1a, 0, OLD);
	ATF_CHECK(!fencing_is_pending(r->f[4], 4));
	for (i = 0; i < r->nasked; i++)
		ATF_CHECK(i < 2 || r->asked[i].act->node != 4);
	/* The operator gets an error, not a report of success. */
	ATF_CHECK_EQ(1, r->results);
	ATF_CHECK_EQ(EIO, r->result);
	rig_free(r);
}

/* Ordered delivery stalls until long after the next attempt is due. */
ATF_TC_WITHOUT_HEAD(waits_for_delivery);
ATF_TC_BODY(waits_for_delivery, tc)
{
	struct rig *r = ordered_off(OLD);
	struct note n = { .type = NOTE_VIEW, .view = &r->view };
	const struct note *o;
	unsigned messages = 0;
	uint16_t i;

	answer(r, false, FENCE_UNPROVEN);
	r->now += 60 * SECOND;
	r->view.epoch++;
	r->view.nlost = 0;
	r->view.members[r->view.n++] =
	    (struct view_member){ .node = 4, .inc = 99, .fresh = true };
	send_members(r, &n);
	n = (struct note){ .type = NOTE_SYNCED, .synced.epoch = r->view.epoch };
	for (i = 1; i < NODES; i++) {
		send_note(r, i, &n);
		send_note(r, i, NULL);
		ATF_CHECK(fencing_is_pending(r->f[i], 4));
	}
	/* Each member sends one message, and none claims the fence. */
	STAILQ_FOREACH(o, &r->order, entry)
		messages++;
	ATF_CHECK_EQ(NODES - 1, messages);
	deliver(r);
	ATF_CHECK_EQ(EVID_REJOIN, last(r, 3).evidence);
	ATF_CHECK_EQ(2, r->nasked);
	rig_free(r);
}

/* A node applies a reload that has changed fencing. */
static void
reload(struct rig *r, uint16_t at)
{
	struct actions out;
	struct note *n;
	struct bus bus;

	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	bus.now = r->now;
	fencing_revised(r->f[at], &bus);
	while ((n = bus_take(&bus)) != NULL)
		free(n);
}

/*
 * Only node 1 applies a reload before the view ends, and restarts the fence.
 * The last failure is ordered next, so the other nodes cancel the request.
 */
ATF_TC_WITHOUT_HEAD(reload_before_the_last_failure);
ATF_TC_BODY(reload_before_the_last_failure, tc)
{
	struct rig *r = ordered_off(FEATURES);

	comes_back(r, FEATURES);
	reload(r, 1);
	send_members(r, &(struct note){ .type = NOTE_WEDGE });
	answer(r, false, FENCE_UNPROVEN);
	view(r, 0x1e, 0, FEATURES);
	for (uint16_t i = 2; i <= NODES; i++)
		reload(r, i);
	is_spared(r);
	rig_free(r);
}

/* Nodes 2 and 3 see the victim return before they apply the reload. */
ATF_TC_WITHOUT_HEAD(reload_before_the_return);
ATF_TC_BODY(reload_before_the_return, tc)
{
	struct rig *r = ordered_off(FEATURES);

	answer(r, false, FENCE_UNPROVEN);
	reload(r, 1);
	comes_back(r, FEATURES);
	reload(r, 2);
	reload(r, 3);
	is_spared(r);
	rig_free(r);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, back_before_the_last_try);
	ATF_TP_ADD_TC(tp, back_after_the_last_try);
	ATF_TP_ADD_TC(tp, executor_has_gone);
	ATF_TP_ADD_TC(tp, waits_for_delivery);
	ATF_TP_ADD_TC(tp, reload_before_the_last_failure);
	ATF_TP_ADD_TC(tp, reload_before_the_return);
	return atf_no_error();
}
