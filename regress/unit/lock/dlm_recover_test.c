/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that lock managers stay correct while nodes die, leave and come:
 * random operations of many clients on few resources, in random order of
 * delivery, with recoveries that overtake each other.  Checked all the time:
 * what clients may rely on is compatible; each operation has one completion;
 * a value block is never older than the last write completed before it was
 * asked for, unless it is marked.  Checked at rest: who could be granted is;
 * who stands in the way was told; in the end nothing is left.
 */

#include <errno.h>
#include <stdio.h>

#include <atf-c.h>

#include "core/lock/dlm_list.h"
#include "regress/rig/core/dlm_fixture.h"
#include "regress/rig/core/dlm_random.h"

ATF_TC_WITHOUT_HEAD(calm);
ATF_TC_BODY(calm, tc)
{
	random_runs(0, 60, RANDOM_CHANGES);
}

ATF_TC_WITHOUT_HEAD(changes);
ATF_TC_BODY(changes, tc)
{
	random_runs(30, 60, RANDOM_CHANGES);
}

ATF_TC_WITHOUT_HEAD(naps);
ATF_TC_BODY(naps, tc)
{
	random_runs(5, 60, RANDOM_NAPS);
}

ATF_TC_WITHOUT_HEAD(storm);
ATF_TC_BODY(storm, tc)
{
	random_runs(5, 60, RANDOM_CHANGES);
}

ATF_TC_WITHOUT_HEAD(leaves);
ATF_TC_BODY(leaves, tc)
{
	random_runs(8, 200, RANDOM_LEAVES);
}

/*
 * Thousands of resources lose their master, and come back in steps and in
 * batches of bounded size; a client that held thousands goes the same way.
 */
#define MANY 7000

static uint64_t
mastered(const struct fx *fx, unsigned node)
{
	struct dlm_cursor place = { .id = 0 };
	uint64_t n = 0;

	while (dlm_list_mastered(fx->node[node].d, 1, &place, MANY, &n))
		;
	return n;
}

ATF_TC_WITHOUT_HEAD(many);
ATF_TC_BODY(many, tc)
{
	unsigned long calls = 0;
	unsigned i;
	struct fx fx;

	fx_init(&fx, 3);
	fx.bulk = true;
	fx_bulk(&fx, 3, 1, MANY, DLM_PR);
	fx_drain(&fx);
	fx_bulk(&fx, 1, 1, MANY, DLM_PR);
	fx_bulk(&fx, 2, 1, MANY, DLM_PR);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(3 * MANY, fx.bulk_asts);
	ATF_REQUIRE_EQ(MANY, mastered(&fx, 3));

	fx.most = 0;
	fx_kill(&fx, 3);
	fx_fence(&fx);
	while (fx_step(&fx))
		calls++;
	fx_check(&fx);
	ATF_CHECK_EQ(MANY, mastered(&fx, 1) + mastered(&fx, 2));
	ATF_CHECK(mastered(&fx, 1) > MANY / 3 && mastered(&fx, 2) > MANY / 3);
	ATF_CHECK_EQ(MANY, dlm_list_locks(fx.node[1].d, 1));
	ATF_CHECK_EQ(MANY, dlm_list_locks(fx.node[2].d, 1));
	ATF_CHECK_MSG(fx.longest <= DLM_BATCH + 256, "a message of %zu bytes",
	    fx.longest);
	ATF_CHECK_MSG(fx.most <= DLM_STEP * 128, "%zu bytes in one step",
	    fx.most);
	/* Four walks over what each of two nodes has. */
	ATF_CHECK_MSG(calls >= 2 * 4 * (MANY / DLM_STEP), "%lu calls", calls);

	/* Nothing of it stays when the clients go. */
	for (i = 1; i <= 2; i++)
		fx_client_gone(&fx, i, 1);
	ATF_CHECK(dlm_deadline(fx.node[1].d) != UINT64_MAX);
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

/*
 * A master does what it is asked, and its answers are lost in a recovery.  By
 * then it has forgotten the resource, and the holder asks for all of it again:
 * a request that was cancelled, the unlock of a granted lock, and that of one
 * that waited.  Where names are kept decides in which order it learns what.
 */
static void
forgotten(unsigned res)
{
	struct fx_lock *first, *w, *x, *y;
	struct fx fx;

	fx_init(&fx, 3);
	first = fx_lock(&fx, 1, 9, res, DLM_NL, 0);
	fx_drain(&fx);
	x = fx_lock(&fx, 3, 1, res, DLM_EX, 0);
	fx_drain(&fx);
	y = fx_lock(&fx, 3, 2, res, DLM_PR, 0);
	w = fx_lock(&fx, 3, 3, res, DLM_PR, 0);
	fx_drain(&fx);
	fx_unlock(&fx, first, 0, NULL);
	fx_drain(&fx);
	ATF_REQUIRE(x->asts == 1 && x->status == 0 && y->asts == 0);
	x->asts = 0;
	fx_cancel(&fx, y);
	fx_unlock(&fx, x, 0, NULL);
	fx_unlock(&fx, w, DLM_F_FORCEUNLOCK, NULL);
	/* The lower node is served first: its answers are still on the way. */
	while (!STAILQ_EMPTY(&fx.net[3][1]))
		ATF_REQUIRE(fx_step(&fx));
	ATF_REQUIRE(x->asts == 0 && y->asts == 0 && w->asts == 0);
	fx_recover(&fx);
	fx_drain(&fx);
	ATF_CHECK(x->asts == 1 && x->unlocked);
	ATF_CHECK(w->asts == 1 && w->unlocked);
	ATF_CHECK_MSG(y->asts == 1 && y->status == ECANCELED,
	    "res%u: the request that was cancelled has %u ends", res, y->asts);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(answers_lost);
ATF_TC_BODY(answers_lost, tc)
{
	unsigned res;

	for (res = 0; res < 20; res++)
		forgotten(res);
}

/*
 * Node 2 masters a resource and gives it up when node 3 unlocks its last lock,
 * node 1 becomes its master, and node 2 dies before its answer to node 3 has
 * come.  Node 3 must not make a second master of itself, even if it is the
 * name's directory node from now on.
 */
static bool
given_up(unsigned res)
{
	struct fx_lock *first, *x, *y, *z;
	struct fx fx;
	bool late;

	fx_init(&fx, 3);
	first = fx_lock(&fx, 2, 9, res, DLM_NL, 0);
	fx_drain(&fx);
	x = fx_lock(&fx, 3, 1, res, DLM_EX, 0);
	fx_drain(&fx);
	fx_unlock(&fx, first, 0, NULL);
	fx_drain(&fx);
	ATF_REQUIRE(x->asts == 1 && x->status == 0);
	x->asts = 0;
	fx_unlock(&fx, x, 0, NULL);
	while (!STAILQ_EMPTY(&fx.net[3][2]))
		ATF_REQUIRE(fx_step(&fx));
	y = fx_lock(&fx, 1, 2, res, DLM_EX, 0);
	while (y->asts == 0)
		ATF_REQUIRE(fx_step(&fx));
	/* Where names are kept decides whether node 3 has heard. */
	late = x->asts == 0;
	fx_kill(&fx, 2);
	fx_fence(&fx);
	fx_drain(&fx);
	ATF_CHECK(x->asts == 1 && x->unlocked);
	z = fx_lock(&fx, 3, 3, res, DLM_PR, DLM_F_NOQUEUE);
	fx_drain(&fx);
	ATF_CHECK_MSG(z->asts == 1 && z->status == EAGAIN,
	    "res%u: granted by a second master", res);
	fx_free(&fx);
	return late;
}

ATF_TC_WITHOUT_HEAD(one_master);
ATF_TC_BODY(one_master, tc)
{
	unsigned res, late = 0;

	for (res = 0; res < 40; res++)
		late += given_up(res);
	ATF_CHECK(late > 10);
}

/*
 * Node 2 waits for what its lookup finds, and is without its lease for a
 * moment.  If it asked again, it would be told twice that it is the master, the
 * second time when it has given up the resource and node 1 masters it.
 */
static bool
told_twice(unsigned res)
{
	struct fx_lock *x, *y, *z;
	struct fx fx;

	fx_init(&fx, 2);
	x = fx_lock(&fx, 2, 1, res, DLM_EX, 0);
	/* Where names are kept decides whether it has to ask. */
	if (STAILQ_EMPTY(&fx.net[2][1])) {
		fx_free(&fx);
		return false;
	}
	fx_freeze(&fx, 2, true);
	fx_give(&fx, 2, FX_EVENT);
	fx_freeze(&fx, 2, false);
	fx_give(&fx, 2, FX_EVENT);
	while (dlm_deadline(fx.node[2].d) != UINT64_MAX)
		fx_give(&fx, 2, FX_TIMER);
	while (!STAILQ_EMPTY(&fx.net[2][1]))
		fx_give(&fx, 1, 2);
	while (x->asts == 0)
		fx_give(&fx, 2, 1);
	ATF_REQUIRE(x->asts == 1 && x->status == 0);
	fx_unlock(&fx, x, 0, NULL);
	while (!STAILQ_EMPTY(&fx.net[2][1]))
		fx_give(&fx, 1, 2);
	y = fx_lock(&fx, 1, 2, res, DLM_EX, 0);
	z = fx_lock(&fx, 2, 3, res, DLM_EX, DLM_F_NOQUEUE);
	fx_drain(&fx);
	ATF_CHECK(y->asts == 1 && y->status == 0);
	ATF_CHECK_MSG(z->asts == 1 && z->status == EAGAIN,
	    "res%u: granted by a second master", res);
	fx_free(&fx);
	return true;
}

ATF_TC_WITHOUT_HEAD(asked_once);
ATF_TC_BODY(asked_once, tc)
{
	unsigned res, asked = 0;

	for (res = 0; res < 40; res++)
		asked += told_twice(res);
	ATF_CHECK(asked > 10);
}

/*
 * The first write ever of a value block is under way when its writer dies,
 * and no master has heard of it: nobody may take the zeros for valid.
 */
static void
first_write_lost(unsigned writer, unsigned master)
{
	struct fx_lock *keeper, *x, *reader;
	uint8_t value[DLM_LVB_MAX] = { 1 };
	struct fx fx;

	fx_init(&fx, 4);
	keeper = fx_lock(&fx, master, 9, 0, DLM_NL, 0);
	fx_drain(&fx);
	x = fx_lock(&fx, writer, 1, 0, DLM_PW, 0);
	fx_drain(&fx);
	ATF_REQUIRE(keeper->status == 0 && x->status == 0 && x->asts == 1);
	fx_kill(&fx, 4);
	fx_drain(&fx);
	fx_convert(&fx, x, DLM_PR, DLM_F_VALBLK, value);
	fx_client_gone(&fx, writer, 1);
	fx_fence(&fx);
	fx_drain(&fx);
	reader = fx_lock(&fx, 2, 2, 0, DLM_PR, DLM_F_VALBLK);
	fx_drain(&fx);
	ATF_REQUIRE(reader->asts == 1 && reader->status == 0);
	ATF_CHECK_MSG(reader->haslvb &&
		(reader->sbflags & DLM_SBF_VALNOTVALID) != 0,
	    "writer %u, master %u: flags %#x", writer, master, reader->sbflags);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(first_write);
ATF_TC_BODY(first_write, tc)
{
	first_write_lost(1, 1);
	first_write_lost(1, 3);
}

/*
 * Node 2 waits at node 1 for a lock and does not know it, because the answer
 * was lost in a recovery.  It looks its master up again, and before that has
 * come through the directory of node 3, the lock is granted.  If node 2 heard
 * of it now and gave the lock back, the lookup would make it anew.
 */
static void
overtaken(unsigned res, bool leaves)
{
	struct fx_lock *first, *keeper, *x;
	struct fx fx;

	fx_init(&fx, 3);
	keeper = fx_lock(&fx, 1, 8, res, DLM_NL, 0);
	fx_drain(&fx);
	first = fx_lock(&fx, 1, 9, res, DLM_EX, 0);
	x = fx_lock(&fx, 2, 1, res, DLM_EX, 0);
	while (STAILQ_EMPTY(&fx.net[1][2]))
		ATF_REQUIRE(fx_step(&fx));
	fx_recover(&fx);
	if (leaves)
		fx_unlock(&fx, x, DLM_F_FORCEUNLOCK, NULL);
	/* The higher node is served last: the lookup stays on the way. */
	while (fx.stage != LSS_RUN || STAILQ_EMPTY(&fx.net[2][3]))
		ATF_REQUIRE(fx_step(&fx));
	fx_unlock(&fx, first, 0, NULL);
	while (x->asts == 0)
		ATF_REQUIRE(fx_step(&fx));
	ATF_CHECK_EQ(0, x->status);
	if (!leaves)
		fx_unlock(&fx, x, 0, NULL);
	fx_drain(&fx);
	ATF_CHECK(!x->used);
	/* Nothing else keeps the resource. */
	fx_unlock(&fx, keeper, 0, NULL);
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

/* Has node 3 of three this name in its directory? */
static bool
kept_by_last(unsigned res)
{
	const struct dlm_ls *ls;
	char name[16];
	struct fx fx;
	bool kept;

	fx_init(&fx, 3);
	fx_name(res, name);
	ls = TAILQ_FIRST(&fx.node[1].d->spaces);
	kept =
	    dlm_dirnode(ls,
		dlm_hash(ls->lsid, (const uint8_t *)name, strlen(name))) == 3;
	fx_free(&fx);
	return kept;
}

ATF_TC_WITHOUT_HEAD(lookup_overtaken);
ATF_TC_BODY(lookup_overtaken, tc)
{
	unsigned res = 0;

	while (!kept_by_last(res))
		res++;
	overtaken(res, false);
	overtaken(res, true);
}

/*
 * Two masters die while a lock converts from CW to PR.  The first recovery
 * leaves it CR; its client must still learn that after the second.
 */
static void
weakened(unsigned res)
{
	struct fx_lock *first, *other, *x;
	struct fx fx;

	fx_init(&fx, 4);
	first = fx_lock(&fx, 4, 9, res, DLM_NL, 0);
	fx_drain(&fx);
	other = fx_lock(&fx, 2, 2, res, DLM_CW, 0);
	x = fx_lock(&fx, 1, 1, res, DLM_CW, 0);
	fx_drain(&fx);
	ATF_REQUIRE(first->asts == 1 && other->asts == 1 && x->asts == 1);
	fx_convert(&fx, x, DLM_PR, 0, NULL);
	fx_drain(&fx);
	fx_kill(&fx, 4);
	fx_fence(&fx);
	fx_drain(&fx);
	fx_kill(&fx, 3);
	fx_fence(&fx);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(1, x->asts);
	fx_cancel(&fx, x);
	fx_drain(&fx);
	ATF_CHECK(x->asts == 2 && x->status == ECANCELED);
	ATF_CHECK(x->mode == DLM_CR);
	ATF_CHECK_MSG((x->sbflags & DLM_SBF_DEMOTED) != 0,
	    "res%u: nobody told the client", res);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(weakened_twice);
ATF_TC_BODY(weakened_twice, tc)
{
	unsigned res;

	for (res = 0; res < 20; res++)
		weakened(res);
}

/*
 * A lookup was sent again, and its copy reaches the master when the operation
 * has ended.  The lock that it makes is nobody's, and is given back.
 */
static void
copied(unsigned res, bool granted)
{
	struct fx_lock *first, *keeper, *x;
	struct fx_msg *m, *copy;
	struct fx fx;

	fx_init(&fx, 3);
	keeper = fx_lock(&fx, 1, 8, res, DLM_NL, 0);
	first = fx_lock(&fx, 1, 9, res, DLM_EX, 0);
	fx_drain(&fx);
	x = fx_lock(&fx, 2, 1, res, DLM_EX, 0);
	while (STAILQ_EMPTY(&fx.net[3][1]))
		ATF_REQUIRE(fx_step(&fx));
	m = STAILQ_FIRST(&fx.net[3][1]);
	copy = malloc(sizeof(*m) + m->len);
	ATF_REQUIRE(copy != NULL);
	memcpy(copy, m, sizeof(*m) + m->len);
	fx_drain(&fx);
	fx_cancel(&fx, x);
	fx_drain(&fx);
	ATF_REQUIRE(!x->used);
	if (granted)
		fx_unlock(&fx, first, 0, NULL);
	fx_drain(&fx);
	STAILQ_INSERT_TAIL(&fx.net[3][1], copy, entry);
	fx_drain(&fx);
	if (!granted)
		fx_unlock(&fx, first, 0, NULL);
	fx_unlock(&fx, keeper, 0, NULL);
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(lookup_copied);
ATF_TC_BODY(lookup_copied, tc)
{
	unsigned res = 0;

	while (!kept_by_last(res))
		res++;
	copied(res, false);
	copied(res, true);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, calm);
	ATF_TP_ADD_TC(tp, changes);
	ATF_TP_ADD_TC(tp, naps);
	ATF_TP_ADD_TC(tp, storm);
	ATF_TP_ADD_TC(tp, leaves);
	ATF_TP_ADD_TC(tp, many);
	ATF_TP_ADD_TC(tp, answers_lost);
	ATF_TP_ADD_TC(tp, one_master);
	ATF_TP_ADD_TC(tp, asked_once);
	ATF_TP_ADD_TC(tp, first_write);
	ATF_TP_ADD_TC(tp, lookup_overtaken);
	ATF_TP_ADD_TC(tp, lookup_copied);
	ATF_TP_ADD_TC(tp, weakened_twice);
	return atf_no_error();
}
