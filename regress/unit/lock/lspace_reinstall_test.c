/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a joiner restarts above the incarnation that its snapshot lists as
 * fenced, and that members report a member which has not done so.
 */

#include "regress/rig/core/lspace_world.h"

#define FENCED 1000

/* Returns the incarnation above which the joiner wants to restart, or 0. */
static uint64_t
load_snapshot(uint16_t node, uint64_t inc)
{
	struct inst *in = &w.node[1];
	struct lspace *l = lspace_new(in->l->conf, node, inc);
	uint64_t above = 0;
	struct note *n;

	ATF_REQUIRE(l != NULL);
	lspace_snap_give(in->l, &in->bus);
	n = bus_take(&in->bus);
	n->type = NOTE_SNAP_LOAD;
	lspace_note(l, n, &in->bus);
	free(n);
	while ((n = bus_take(&in->bus)) != NULL) {
		if (n->type == NOTE_DIE)
			above = n->inc;
		free(n);
	}
	lspace_free(l);
	return above;
}

ATF_TC_WITHOUT_HEAD(joiner_restarts);
ATF_TC_BODY(joiner_restarts, tc)
{
	begin(2);
	fenced(3, FENCED);
	settle();
	ATF_CHECK_EQ(FENCED, load_snapshot(3, FENCED - 1));
	ATF_CHECK_EQ(FENCED, load_snapshot(3, FENCED));
	ATF_CHECK_EQ(0, load_snapshot(3, FENCED + 1));
	ATF_CHECK_EQ(0, load_snapshot(4, FENCED - 1));
	end();
}

static unsigned
count_warnings(void)
{
	struct inst *in = &w.node[1];
	unsigned count = 0;
	struct note *n;

	lspace_view(in->l, &w.view, &in->bus);
	while ((n = bus_take(&in->bus)) != NULL) {
		count += n->type == NOTE_EVENT &&
		    strstr((const char *)n->data, "below a fenced one") != NULL;
		free(n);
	}
	return count;
}

ATF_TC_WITHOUT_HEAD(member_is_reported);
ATF_TC_BODY(member_is_reported, tc)
{
	begin(3);
	fenced(3, w.node[3].inc - 1);
	settle();
	ATF_CHECK_EQ(0, count_warnings());
	fenced(3, FENCED);
	settle();
	ATF_CHECK_EQ(1, count_warnings());
	/* A joiner has not seen its snapshot yet. */
	w.view.members[2].fresh = true;
	ATF_CHECK_EQ(0, count_warnings());
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, joiner_restarts);
	ATF_TP_ADD_TC(tp, member_is_reported);
	return atf_no_error();
}
