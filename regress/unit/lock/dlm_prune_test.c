/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a leave or a fence sends only the names whose keeper has changed,
 * and that the directory then is exactly what a full rebuild would produce.
 */

#include <errno.h>

#include <atf-c.h>

#include "core/common/version.h"
#include "regress/rig/core/dlm_fixture.h"

#define NAMES 60

static struct fx fx;

static struct dlm_ls *
space(unsigned node)
{
	return TAILQ_FIRST(&fx.node[node].d->spaces);
}

/* Each name has a master, in turn, and a second holder on the next node. */
static void
begin(unsigned nodes, unsigned claimers)
{
	fx_init(&fx, nodes);
	fx.claimers = claimers;
	fx_recover(&fx);
	fx_drain(&fx);
	fx_small(&fx, 8);
	for (unsigned k = 0; k < 2; k++) {
		for (unsigned i = 0; i < NAMES; i++)
			fx_lock(&fx, 1 + (i + k) % nodes, 1, i, DLM_PR, 0);
		fx_drain(&fx);
	}
}

static void
require_entry(unsigned node, const struct rsb *r)
{
	const struct dir *d = dir_find(space(node), r->name, r->namelen);

	ATF_REQUIRE_MSG(d != NULL && d->master == r->master,
	    "node %u does not know the master of %.*s", node, r->namelen,
	    r->name);
}

/* Requires the entries of a master's names, and returns their number. */
static unsigned
require_entries(unsigned node)
{
	struct dlm_ls *ls = space(node);
	unsigned n = 0;
	struct rsb *r;

	RB_FOREACH(r, rsb_tree, &ls->rsbs) {
		if (r->master != node)
			continue;
		require_entry(dlm_keeper(ls, r->hash), r);
		n++;
		if (dlm_keeper(ls, r->hash) == node && ls->dir.claims) {
			require_entry(dlm_second_keeper(ls, r->hash), r);
			n++;
		}
	}
	return n;
}

/* Returns the number of entries that are older than this epoch. */
static unsigned
require_exact_directory(void)
{
	unsigned needed = 0, all = 0, retained = 0;
	struct dir *d;

	fx_drain(&fx);
	for (unsigned node = 1; node <= FX_NODES; node++) {
		if (!fx.node[node].member)
			continue;
		needed += require_entries(node);
		RB_FOREACH(d, dir_tree, &space(node)->dirs) {
			all++;
			retained += d->epoch != fx.epoch;
		}
	}
	ATF_REQUIRE_EQ_MSG(needed, all, "%u entries, not %u", all, needed);
	return retained;
}

/* The names that neither have node 3 as their keeper nor as their master. */
static unsigned
count_unaffected(void)
{
	unsigned n = 0;
	struct dir *d;

	for (unsigned node = 1; node <= 2; node++)
		RB_FOREACH(d, dir_tree, &space(node)->dirs)
			n += d->master != 3;
	ATF_REQUIRE(n > NAMES / 4);
	return n;
}

ATF_TC_WITHOUT_HEAD(leave);
ATF_TC_BODY(leave, tc)
{
	unsigned unaffected;

	begin(3, 0);
	unaffected = count_unaffected();
	fx_leave(&fx, 3);
	ATF_CHECK_EQ(unaffected, require_exact_directory());
	fx_free(&fx);
}

/* The fence may come at any step of the early recovery, or without one. */
ATF_TC_WITHOUT_HEAD(fence);
ATF_TC_BODY(fence, tc)
{
	unsigned unaffected;
	bool more = true;

	for (unsigned steps = 0; more; steps++) {
		begin(3, 0);
		unaffected = count_unaffected();
		fx.early_runs = steps > 0;
		fx_kill(&fx, 3);
		for (unsigned i = 0; i < steps; i++)
			more = fx_step(&fx);
		fx_fence(&fx);
		ATF_REQUIRE_EQ(unaffected, require_exact_directory());
		fx_free(&fx);
	}
}

/* A member without the feature discards its entries, and needs all names. */
ATF_TC_WITHOUT_HEAD(older_member);
ATF_TC_BODY(older_member, tc)
{
	begin(3, 0);
	fx.features &= ~FEATURE_AGREE;
	fx_kill(&fx, 3);
	fx_fence(&fx);
	ATF_CHECK_EQ(0, require_exact_directory());
	fx_free(&fx);
}

/* A loss, a join or a view interrupts the recovery at each of its steps. */
ATF_TC_WITHOUT_HEAD(interrupted);
ATF_TC_BODY(interrupted, tc)
{
	bool more = true;

	for (unsigned run = 0; more; run++) {
		begin(4, ~0U);
		fx_kill(&fx, 4);
		fx_fence(&fx);
		for (unsigned i = 0; i < run; i++)
			more = fx_step(&fx);
		if (run % 3 == 0)
			fx_kill(&fx, 2);
		else if (run % 3 == 1)
			fx_up(&fx, 4);
		else
			fx_recover(&fx);
		fx_fence(&fx);
		(void)require_exact_directory();
		fx_free(&fx);
	}
}

/* A member that joined a large directory has no part of it until then. */
ATF_TC_WITHOUT_HEAD(new_keeper);
ATF_TC_BODY(new_keeper, tc)
{
	begin(3, 0);
	fx_move(&fx, 0);
	fx_up(&fx, 4);
	fx_drain(&fx);
	ATF_REQUIRE(RB_EMPTY(&space(4)->dirs));
	fx_leave(&fx, 3);
	ATF_CHECK(require_exact_directory() > 0);
	ATF_CHECK(!RB_EMPTY(&space(4)->dirs));
	fx_free(&fx);
}

/* An early epoch neither makes nor removes the entries of second keepers. */
ATF_TC_WITHOUT_HEAD(second_keepers);
ATF_TC_BODY(second_keepers, tc)
{
	begin(4, ~0U);
	fx.early_runs = true;
	fx_cut_off(&fx, 4);
	fx_drain(&fx);
	fx_client_gone(&fx, 1, 1);
	fx_client_gone(&fx, 2, 1);
	for (unsigned i = 0; i < NAMES; i++)
		fx_lock(&fx, 1 + i % 3, 2, NAMES + i, DLM_EX, 0);
	fx_drain(&fx);
	fx_fence(&fx);
	ATF_CHECK(require_exact_directory() > 0);
	fx_free(&fx);
}

/* Node 1 drops all that it masters, and its REMOVE messages are under way. */
static void
begin_removals(void)
{
	fx_init(&fx, 3);
	for (unsigned i = 0; i < NAMES; i++)
		fx_lock(&fx, 1, 1, i, DLM_EX, 0);
	fx_drain(&fx);
	fx_client_gone(&fx, 1, 1);
	fx_give(&fx, 1, FX_TIMER);
	ATF_REQUIRE(!STAILQ_EMPTY(&fx.net[1][2]));
	fx_leave(&fx, 3);
}

ATF_TC_WITHOUT_HEAD(late_remove);
ATF_TC_BODY(late_remove, tc)
{
	begin_removals();
	fx_give(&fx, 2, FX_EVENT);
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

/* P4: the stale entries are corrected when their names are used again. */
ATF_TC_WITHOUT_HEAD(lost_remove);
ATF_TC_BODY(lost_remove, tc)
{
	struct fx_lock *first, *second;
	struct fx_msg *m;

	begin_removals();
	while ((m = STAILQ_FIRST(&fx.net[1][2])) != NULL) {
		STAILQ_REMOVE_HEAD(&fx.net[1][2], entry);
		free(m);
	}
	fx_drain(&fx);
	ATF_REQUIRE(!RB_EMPTY(&space(2)->dirs));
	for (unsigned i = 0; i < NAMES; i++) {
		first = fx_lock(&fx, 1 + i % 2, 2, i, DLM_EX, 0);
		fx_drain(&fx);
		second = fx_lock(&fx, 2 - i % 2, 2, i, DLM_EX, DLM_F_NOQUEUE);
		fx_drain(&fx);
		ATF_CHECK(first->held == DLM_EX && second->status == EAGAIN);
	}
	(void)require_exact_directory();
	fx_free(&fx);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, leave);
	ATF_TP_ADD_TC(tp, fence);
	ATF_TP_ADD_TC(tp, older_member);
	ATF_TP_ADD_TC(tp, interrupted);
	ATF_TP_ADD_TC(tp, new_keeper);
	ATF_TP_ADD_TC(tp, second_keepers);
	ATF_TP_ADD_TC(tp, late_remove);
	ATF_TP_ADD_TC(tp, lost_remove);
	return atf_no_error();
}
