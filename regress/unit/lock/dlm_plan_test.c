/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that no name gets a second master when members have seen different
 * epochs, and so choose different kinds of recovery.  Each case takes events
 * away from one member, or changes them.
 */

#include <errno.h>

#include <atf-c.h>

#include "core/common/version.h"
#include "regress/rig/core/dlm_fixture.h"

#define NAMES 40

static struct fx fx;

/* Nodes 1 and 2 master and hold the names in turn. */
static void
begin(uint64_t features)
{
	fx_init(&fx, 2);
	fx.features = features;
	fx.claimers = ~0U;
	fx.early_runs = true;
	fx_up(&fx, 3);
	fx_drain(&fx);
	for (unsigned i = 0; i < NAMES; i++)
		fx_lock(&fx, 1 + i % 2, 1, i, DLM_EX, 0);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(0, fx.restarts);
}

/* The other node is refused each name. */
static void
finish(unsigned restarts)
{
	struct fx_lock *l;

	fx_drain(&fx);
	for (unsigned i = 0; i < NAMES; i++) {
		l = fx_lock(&fx, 2 - i % 2, 2, i, DLM_EX, DLM_F_NOQUEUE);
		fx_drain(&fx);
		ATF_REQUIRE_EQ_MSG(EAGAIN, l->status, "name %u", i);
	}
	ATF_CHECK_EQ_MSG(restarts > 0, fx.restarts > 0, "%u new epochs",
	    fx.restarts);
	fx_free(&fx);
}

static struct ls_event *
next_event(unsigned node)
{
	return &STAILQ_FIRST(&fx.node[node].events)->ev;
}

static void
drop_event(unsigned node)
{
	struct fx_event *e = STAILQ_FIRST(&fx.node[node].events);

	STAILQ_REMOVE_HEAD(&fx.node[node].events, entry);
	free(e);
}

/* One member sees the fence before a view, and the other after it. */
static void
cross_fence_and_view(unsigned late)
{
	fx_kill(&fx, 3);
	fx_drain(&fx);
	fx_fence(&fx);
	next_event(late)->early = true;
	fx_recover(&fx);
}

ATF_TC_WITHOUT_HEAD(pruned_and_full);
ATF_TC_BODY(pruned_and_full, tc)
{
	for (unsigned late = 1; late <= 2; late++) {
		begin(FEATURES);
		cross_fence_and_view(late);
		finish(1);
	}
}

/* 582bc330 prunes if the view has bit 21, and compares nothing. */
ATF_TC_WITHOUT_HEAD(earlier_release);
ATF_TC_BODY(earlier_release, tc)
{
	ATF_CHECK_EQ(0, FEATURES >> 21 & 1);
	begin(FEATURES & ~FEATURE_AGREE);
	cross_fence_and_view(2);
	finish(0);
}

/* One member misses an epoch, so that only the other has an interrupted one. */
ATF_TC_WITHOUT_HEAD(kept_and_full);
ATF_TC_BODY(kept_and_full, tc)
{
	for (unsigned run = 0; run < 6; run++) {
		begin(run < 3 ? FEATURES : FEATURES & ~FEATURE_AGREE);
		fx_recover(&fx);
		drop_event(1 + run % 3);
		fx_recover(&fx);
		finish(1);
	}
}

/* Only one member takes the lost node for fenced. */
ATF_TC_WITHOUT_HEAD(early_and_ordinary);
ATF_TC_BODY(early_and_ordinary, tc)
{
	for (unsigned node = 1; node <= 2; node++) {
		begin(FEATURES);
		fx_kill(&fx, 3);
		fx_give(&fx, node, FX_EVENT); /* the view */
		next_event(node)->early = false;
		fx_drain(&fx);
		ATF_CHECK(fx.stage != LSS_RUN);
		fx_fence(&fx);
		finish(1);
	}
}

/* An early epoch relies on the claims and the file locks of the last run. */
ATF_TC_WITHOUT_HEAD(claims_and_file_locks);
ATF_TC_BODY(claims_and_file_locks, tc)
{
	struct dlm_ls *ls;

	for (unsigned run = 0; run < 2; run++) {
		begin(FEATURES);
		ls = TAILQ_FIRST(&fx.node[1].d->spaces);
		if (run == 0)
			ls->dir.nclaimers--;
		else
			ls->plan.ordinary_run--;
		fx_kill(&fx, 3);
		fx_drain(&fx);
		ATF_CHECK(fx.stage != LSS_RUN);
		fx_fence(&fx);
		finish(1);
	}
}

ATF_TC_WITHOUT_HEAD(same_plans);
ATF_TC_BODY(same_plans, tc)
{
	for (uint64_t seed = 1; seed <= 20; seed++) {
		begin(FEATURES);
		fx_seed(&fx, seed);
		fx_move(&fx, seed % 2 * DLM_NAMES_MOVED);
		fx_up(&fx, 4);
		fx_drain(&fx);
		fx_kill(&fx, 3);
		fx_drain(&fx);
		fx_fence(&fx);
		fx_drain(&fx);
		fx_leave(&fx, 4);
		finish(0);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, pruned_and_full);
	ATF_TP_ADD_TC(tp, earlier_release);
	ATF_TP_ADD_TC(tp, kept_and_full);
	ATF_TP_ADD_TC(tp, early_and_ordinary);
	ATF_TP_ADD_TC(tp, claims_and_file_locks);
	ATF_TP_ADD_TC(tp, same_plans);
	return atf_no_error();
}
