/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a joining node causes little work however many locks exist, and
 * that a directory that is not redistributed stays correct.
 */

#include <errno.h>

#include <atf-c.h>

#include "regress/rig/core/dlm_fixture.h"

#define MANY 50000

static unsigned
drain(struct fx *fx)
{
	unsigned calls = 0;

	while (fx_step(fx))
		calls++;
	return calls;
}

/* Returns the number of directory entries on a node. */
static size_t
count_names(const struct fx *fx, unsigned node)
{
	struct dlm_ls *ls = TAILQ_FIRST(&fx->node[node].d->spaces);
	struct dir *d;
	size_t n = 0;

	RB_FOREACH(d, dir_tree, &ls->dirs)
		n++;
	return n;
}

ATF_TC_WITHOUT_HEAD(many_locks);
ATF_TC_BODY(many_locks, tc)
{
	struct fx_lock *l;
	struct fx fx;
	unsigned i;

	fx_init(&fx, 2);
	fx.bulk = true;
	fx_bulk(&fx, 1, 1, MANY, DLM_PR);
	drain(&fx);
	fx_bulk(&fx, 2, 1, MANY, DLM_PR);
	drain(&fx);
	fx.messages = 0;
	fx_up(&fx, 3);
	ATF_CHECK_MSG((i = drain(&fx)) < 50, "%u calls", i);
	ATF_CHECK_MSG(fx.messages < 50, "%llu messages",
	    (unsigned long long)fx.messages);
	fx_check(&fx);
	ATF_CHECK_EQ(0, count_names(&fx, 3));
	/* The joiner finds existing resources, and creates new ones. */
	fx.bulk = false;
	for (i = 0; i < 40; i++) {
		l = fx_lock(&fx, 3, 2, MANY - 20 + i, DLM_EX, DLM_F_NOQUEUE);
		fx_drain(&fx);
		ATF_CHECK_EQ(i < 20 ? EAGAIN : 0, l->status);
	}
	/* A node loss rebuilds the directory, and the joiner gets its share. */
	fx.bulk = true;
	fx_kill(&fx, 2);
	fx_fence(&fx);
	drain(&fx);
	fx_check(&fx);
	ATF_CHECK(count_names(&fx, 3) > MANY / 3);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(few_locks);
ATF_TC_BODY(few_locks, tc)
{
	struct fx fx;

	fx_init(&fx, 2);
	fx.bulk = true;
	fx_bulk(&fx, 1, 1, 900, DLM_PR);
	drain(&fx);
	fx_up(&fx, 3);
	drain(&fx);
	fx_check(&fx);
	ATF_CHECK_MSG(count_names(&fx, 3) > 200, "the joiner has %zu names",
	    count_names(&fx, 3));
	ATF_CHECK_EQ(900,
	    count_names(&fx, 1) + count_names(&fx, 2) + count_names(&fx, 3));
	fx_free(&fx);
}

/*
 * A master releases a resource, and its removal message is lost with a session.
 * The directory keeps naming that master until it denies it.
 */
static bool
removal_lost(unsigned res, unsigned node)
{
	struct fx_lock *l;
	struct fx_msg *m;
	struct fx fx;
	bool lost = false;

	fx_init(&fx, 3);
	fx_move(&fx, 0);
	l = fx_lock(&fx, 1, 1, res, DLM_EX, 0);
	fx_drain(&fx);
	fx_unlock(&fx, l, 0, NULL);
	while ((m = STAILQ_FIRST(&fx.net[1][2])) != NULL) {
		STAILQ_REMOVE_HEAD(&fx.net[1][2], entry);
		free(m);
		lost = true;
	}
	fx_drain(&fx);
	fx_recover(&fx);
	fx_drain(&fx);
	l = fx_lock(&fx, node, 1, res, DLM_EX, 0);
	fx_drain(&fx);
	ATF_CHECK(l->asts == 1 && l->status == 0);
	fx_unlock(&fx, l, 0, NULL);
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
	return lost;
}

ATF_TC_WITHOUT_HEAD(stale_names);
ATF_TC_BODY(stale_names, tc)
{
	unsigned res, lost = 0;

	for (res = 0; res < 30; res++)
		lost += removal_lost(res, 1 + res % 3);
	ATF_CHECK(lost > 5);
}

/* Events during a long commit. */

static struct dlm_ls *
space(struct fx *fx, unsigned node)
{
	return TAILQ_FIRST(&fx->node[node].d->spaces);
}

/* Runs until node commits; it receives nothing from deaf_to. */
static void
until_commit(struct fx *fx, unsigned node, unsigned deaf_to)
{
	unsigned i, j, n;

	do {
		for (i = 1, n = 0; i <= FX_NODES; i++) {
			if (!fx->node[i].up)
				continue;
			for (j = 0; j <= FX_TIMER; j++) {
				if (space(fx, node)->work == LW_COMMIT)
					return;
				if (i == node && j == deaf_to)
					continue;
				if (j == FX_EVENT ?
					STAILQ_EMPTY(&fx->node[i].events) :
					j == FX_TIMER ?
					dlm_deadline(fx->node[i].d) ==
					    UINT64_MAX :
					STAILQ_EMPTY(&fx->net[j][i]))
					continue;
				fx_give(fx, i, j);
				n++;
			}
		}
	} while (n > 0);
	atf_tc_fail("it never commits");
}

/* A failed master rejoins, and masters its former resources again. */
ATF_TC_WITHOUT_HEAD(freeze_in_commit);
ATF_TC_BODY(freeze_in_commit, tc)
{
	struct fx fx;

	fx_init(&fx, 3);
	fx.bulk = true;
	fx_bulk(&fx, 1, 1, 3 * DLM_STEP, DLM_PR);
	drain(&fx);
	fx_bulk(&fx, 2, 1, 3 * DLM_STEP, DLM_PR);
	drain(&fx);
	fx_kill(&fx, 1);
	fx_up(&fx, 1);
	fx_fence(&fx);
	until_commit(&fx, 2, FX_TIMER + 1);
	fx_freeze(&fx, 2, true);
	fx_freeze(&fx, 2, false);
	drain(&fx);
	fx_client_gone(&fx, 2, 1);
	drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

/* Messages of a master that has left arrive after the wait for them. */
ATF_TC_WITHOUT_HEAD(late_messages);
ATF_TC_BODY(late_messages, tc)
{
	struct fx_lock *l[40];
	struct fx fx;
	unsigned i;

	fx_init(&fx, 3);
	fx.bulk = true;
	fx_bulk(&fx, 2, 1, 3 * DLM_STEP, DLM_PR);
	drain(&fx);
	fx.bulk = false;
	for (i = 0; i < NITEMS(l); i++)
		fx_lock(&fx, 1, 2, 4 * DLM_STEP + i, DLM_NL, 0);
	fx_drain(&fx);
	for (i = 0; i < NITEMS(l); i++)
		l[i] = fx_lock(&fx, 2, 2, 4 * DLM_STEP + i, DLM_EX, 0);
	/* The locks are granted, and the replies are in flight. */
	for (i = 0; i < NITEMS(l); i++) {
		while (!STAILQ_EMPTY(&fx.net[2][3]))
			fx_give(&fx, 3, 2);
		while (!STAILQ_EMPTY(&fx.net[3][1]))
			fx_give(&fx, 1, 3);
		while (!STAILQ_EMPTY(&fx.net[2][1]))
			fx_give(&fx, 1, 2);
	}
	fx_leave(&fx, 1);
	fx_up(&fx, 4);
	until_commit(&fx, 2, 1);
	fx_drain(&fx);
	for (i = 0; i < NITEMS(l); i++)
		ATF_CHECK_MSG(l[i]->asts == 1, "lock %u waits for ever", i);
	fx_free(&fx);
}

/*
 * Runs to completion; returns the node's full steps, and its largest in most.
 */
static unsigned
steps_of(struct fx *fx, unsigned node, unsigned *most)
{
	unsigned *work = &fx->node[node].bus.work, n = 0;

	*most = *work = 0;
	for (; fx_step(fx); *work = 0) {
		*most = MAX(*most, *work);
		n += *work >= DLM_STEP;
	}
	return n;
}

/* Neither a join nor a leave during a commit causes a long step. */
static void
overtaken(bool leaves)
{
	unsigned most, steps;
	struct fx fx;

	fx_init(&fx, 3);
	fx.bulk = true;
	fx_bulk(&fx, 1, 1, 20 * DLM_STEP, DLM_PR);
	drain(&fx);
	fx_bulk(&fx, 2, 1, 20 * DLM_STEP, DLM_PR);
	drain(&fx);
	fx_kill(&fx, 1);
	fx_fence(&fx);
	until_commit(&fx, 2, FX_TIMER + 1);
	if (leaves)
		fx_leave(&fx, 2);
	else
		fx_up(&fx, 4);
	steps = steps_of(&fx, 2, &most);
	ATF_CHECK_MSG(most <= 4 * DLM_STEP, "%u things in one step", most);
	ATF_CHECK_MSG(steps > 10, "%u steps", steps);
	fx_check(&fx);
	if (!leaves)
		fx_client_gone(&fx, 2, 1);
	drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(joined_in_commit);
ATF_TC_BODY(joined_in_commit, tc)
{
	overtaken(false);
}

ATF_TC_WITHOUT_HEAD(left_in_commit);
ATF_TC_BODY(left_in_commit, tc)
{
	overtaken(true);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, many_locks);
	ATF_TP_ADD_TC(tp, few_locks);
	ATF_TP_ADD_TC(tp, stale_names);
	ATF_TP_ADD_TC(tp, freeze_in_commit);
	ATF_TP_ADD_TC(tp, late_messages);
	ATF_TP_ADD_TC(tp, joined_in_commit);
	ATF_TP_ADD_TC(tp, left_in_commit);
	return atf_no_error();
}
