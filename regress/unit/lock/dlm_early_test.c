/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that lock managers grant before a fence exactly what does not depend
 * on the lost nodes (dlm_absent.c, dlm_claim.c).  A node that is cut off keeps
 * running here and even keeps granting, and fx_drain() checks that the locks of
 * all clients, on both sides, are compatible.
 */

#include <errno.h>

#include <atf-c.h>

#include "core/common/version.h"
#include "core/lock/dlm_list.h"
#include "regress/rig/core/dlm_fixture.h"
#include "regress/rig/core/dlm_random.h"

#define WAITER	 1 /* a client without options */
#define FAILER	 2 /* a client with LS_FAIL_ABSENT */
#define MOUNTS	 (~0U)
#define PROGRAMS 0U

static struct fx fx;

static uint64_t lacking; /* features that an earlier release does not have */

static void
start(unsigned nodes, unsigned claimers)
{
	unsigned i;

	fx_init(&fx, nodes);
	fx.features &= ~lacking;
	fx.early_runs = true;
	fx.claimers = claimers;
	fx_recover(&fx);
	fx_drain(&fx);
	for (i = 1; i <= nodes; i++)
		fx_fail_absent(&fx, i, FAILER);
}

static const struct dlm_ls *
space(unsigned node)
{
	return TAILQ_FIRST(&fx.node[node].d->spaces);
}

static uint64_t
hash_of(unsigned res)
{
	char name[16];

	fx_name(res, name);
	return dlm_hash(1, (const uint8_t *)name, strlen(name));
}

/* A resource from `from` on with this keeper and second keeper; 0 is any. */
static unsigned
find_from(unsigned from, unsigned keeper, unsigned second)
{
	const struct dlm_ls *ls = space(keeper);
	unsigned res;

	for (res = from; res < from + 1000; res++)
		if (dlm_keeper(ls, hash_of(res)) == keeper &&
		    (second == 0 ||
			dlm_second_keeper(ls, hash_of(res)) == second))
			return res;
	atf_tc_fail("no name has the keepers %u and %u", keeper, second);
}

static unsigned
kept_by(unsigned keeper, unsigned second)
{
	return find_from(0, keeper, second);
}

static struct fx_lock *
ask(unsigned node, uint64_t client, unsigned res, int mode, uint32_t flags)
{
	struct fx_lock *l = fx_lock(&fx, node, client, res, mode, flags);

	fx_drain(&fx);
	return l;
}

static struct fx_lock *
hold(unsigned node, uint64_t client, unsigned res, int mode)
{
	struct fx_lock *l = ask(node, client, res, mode, 0);

	ATF_REQUIRE_MSG(!l->pending && l->status == 0,
	    "live-early: res%u: node %u does not get %s", res, node,
	    dlm_mode_name(mode));
	return l;
}

static void
refused(unsigned node, unsigned res, int mode, uint32_t flags)
{
	struct fx_lock *l = ask(node, FAILER, res, mode, flags);

	ATF_REQUIRE_MSG(!l->pending && l->status == EHOSTDOWN && l->unlocked,
	    "res%u: node %u gets no EHOSTDOWN for %s", res, node,
	    dlm_mode_name(mode));
}

static void
release(struct fx_lock *l)
{
	fx_unlock(&fx, l, 0, NULL);
	fx_drain(&fx);
	ATF_REQUIRE_MSG(!l->used, "live-early: an unlock waits");
}

static void
cut_off(unsigned node)
{
	fx_cut_off(&fx, node);
	fx_drain(&fx);
	ATF_REQUIRE(fx.early && fx.stage == LSS_RUN);
}

static void
fence(void)
{
	fx_fence(&fx);
	fx_drain(&fx);
}

/* Delivers all messages from one node to another, and nothing else. */
static void
deliver(unsigned from, unsigned to)
{
	while (!STAILQ_EMPTY(&fx.net[from][to]))
		fx_give(&fx, to, from);
}

/* Fences the lost nodes; then all clients exit, and nothing may remain. */
static void
finish(void)
{
	unsigned i;

	fence();
	for (i = 1; i <= FX_NODES; i++) {
		if (!fx.node[i].up)
			continue;
		ATF_CHECK_EQ_MSG(0, fx.node[i].d->nrejects, "node %u", i);
		fx_client_gone(&fx, i, WAITER);
		fx_client_gone(&fx, i, FAILER);
	}
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(absent_reader);
ATF_TC_BODY(absent_reader, tc)
{
	struct fx_lock *writer, *reader;
	unsigned res;

	start(3, MOUNTS);
	res = kept_by(1, 0);
	hold(1, WAITER, res, DLM_NL);
	hold(3, WAITER, res, DLM_PR);
	cut_off(3);
	writer = ask(2, WAITER, res, DLM_EX, 0);
	refused(1, res, DLM_EX, 0);
	refused(2, res, DLM_EX, DLM_F_ALTCW);
	reader = ask(2, FAILER, res, DLM_EX, DLM_F_ALTPR);
	ATF_CHECK(reader->status == 0 && reader->held == DLM_PR);
	release(reader);
	ATF_CHECK(writer->pending);
	ATF_CHECK_EQ(1, dlm_list_waiting_absent(fx.node[2].d, 1));
	fence();
	ATF_CHECK_EQ(DLM_EX, writer->held);
	ATF_CHECK_EQ(0, dlm_list_waiting_absent(fx.node[2].d, 1));
	finish();
}

/* An ordinary recovery would redistribute so small a directory. */
ATF_TC_WITHOUT_HEAD(keepers_stay);
ATF_TC_BODY(keepers_stay, tc)
{
	unsigned res;

	start(3, PROGRAMS);
	for (res = 0; res < 12; res++)
		hold(3, WAITER, res, DLM_EX);
	cut_off(3);
	for (res = 0; res < 12; res++)
		refused(1, res, DLM_PR, 0);
	finish();
}

/* The second view arrives after each possible number of steps. */
ATF_TC_WITHOUT_HEAD(second_view);
ATF_TC_BODY(second_view, tc)
{
	unsigned steps, i, res;
	bool more = true;

	for (steps = 0; more; steps++) {
		start(3, MOUNTS);
		for (res = 0; res < 6; res++)
			hold(3, WAITER, res, DLM_EX);
		fx_cut_off(&fx, 3);
		for (i = 0; i < steps && more; i++)
			more = fx_step(&fx);
		fx_recover(&fx);
		for (res = 0; res < 6; res++)
			refused(1, res, DLM_EX, 0);
		hold(2, WAITER, 6, DLM_EX);
		finish();
	}
}

ATF_TC_WITHOUT_HEAD(no_second_keeper);
ATF_TC_BODY(no_second_keeper, tc)
{
	unsigned res;

	start(3, MOUNTS & ~(1U << 3));
	res = kept_by(3, 1);
	cut_off(3);
	hold(3, WAITER, res, DLM_EX);
	refused(1, res, DLM_EX, 0);
	refused(2, res, DLM_EX, 0);
	hold(2, WAITER, kept_by(1, 0), DLM_EX);
	finish();
}

ATF_TC_WITHOUT_HEAD(second_keeper);
ATF_TC_BODY(second_keeper, tc)
{
	unsigned used, dropped, fresh;

	start(3, MOUNTS);
	used = kept_by(3, 1);
	dropped = find_from(used + 1, 3, 1);
	fresh = find_from(dropped + 1, 3, 1);
	hold(3, WAITER, used, DLM_EX);
	release(hold(3, WAITER, dropped, DLM_EX));
	cut_off(3);
	ATF_CHECK(ask(3, WAITER, fresh, DLM_EX, 0)->pending);
	refused(1, used, DLM_CR, 0);
	refused(2, used, DLM_CR, 0);
	hold(1, WAITER, dropped, DLM_EX);
	hold(2, WAITER, fresh, DLM_EX);
	finish();
}

/* The keeper and the master are lost, or both keepers. */
ATF_TC_WITHOUT_HEAD(two_lost);
ATF_TC_BODY(two_lost, tc)
{
	unsigned a, b;

	start(5, MOUNTS);
	a = kept_by(5, 1);
	b = kept_by(5, 4);
	hold(4, WAITER, a, DLM_EX);
	hold(5, WAITER, b, DLM_EX);
	cut_off(5);
	cut_off(4);
	refused(2, a, DLM_EX, 0);
	refused(2, b, DLM_EX, 0);
	finish();
}

/* A recovery makes the keeper the master, for a holder on each node in turn. */
ATF_TC_WITHOUT_HEAD(remastered);
ATF_TC_BODY(remastered, tc)
{
	struct fx_lock *l;
	unsigned res, holder;

	for (holder = 1; holder <= 3; holder++) {
		start(4, MOUNTS);
		res = kept_by(3, 1);
		hold(4, WAITER, res, DLM_NL);
		l = hold(holder, WAITER, res, DLM_NL);
		cut_off(4);
		fence();
		hold(3, WAITER, res, DLM_EX);
		release(l);
		cut_off(3);
		refused(2, res, DLM_EX, 0);
		finish();
	}
}

/* CLAIM, REMOVE and the first NOTED arrive; a second CLAIM does not. */
ATF_TC_WITHOUT_HEAD(late_noted);
ATF_TC_BODY(late_noted, tc)
{
	struct fx_lock *l;
	unsigned res;

	start(3, MOUNTS);
	res = kept_by(3, 1);
	fx_cancel(&fx, fx_lock(&fx, 3, WAITER, res, DLM_EX, 0));
	deliver(3, 1);
	l = fx_lock(&fx, 3, WAITER, res, DLM_EX, 0);
	deliver(1, 3);
	cut_off(3);
	hold(2, WAITER, res, DLM_EX);
	ATF_CHECK(l->pending);
	finish();
}

/* A lookup takes the name while the keeper's claim is under way. */
ATF_TC_WITHOUT_HEAD(claim_overtaken);
ATF_TC_BODY(claim_overtaken, tc)
{
	struct fx_lock *l;
	unsigned res;

	start(3, MOUNTS);
	res = kept_by(3, 1);
	l = fx_lock(&fx, 3, WAITER, res, DLM_EX, 0);
	fx_lock(&fx, 2, WAITER, res, DLM_EX, 0);
	deliver(2, 3);
	fx_drain(&fx);
	ATF_CHECK(l->pending);
	finish();
}

/* The keeper begins to claim in a recovery that keeps a large directory. */
ATF_TC_WITHOUT_HEAD(claims_begin);
ATF_TC_BODY(claims_begin, tc)
{
	unsigned res;

	start(3, PROGRAMS);
	fx_move(&fx, 0);
	res = kept_by(3, 1);
	hold(3, WAITER, res, DLM_EX);
	fx.claimers = MOUNTS;
	fx_recover(&fx);
	fx_drain(&fx);
	cut_off(3);
	refused(2, res, DLM_EX, 0);
	hold(2, WAITER, find_from(res + 1, 3, 1), DLM_EX);
	finish();
}

/* The first mount has a large directory when the second one joins. */
ATF_TC_WITHOUT_HEAD(sole_keeper);
ATF_TC_BODY(sole_keeper, tc)
{
	unsigned res;

	start(1, MOUNTS);
	fx_move(&fx, 0);
	hold(1, WAITER, 0, DLM_EX);
	fx_up(&fx, 2);
	fx_drain(&fx);
	fx_fail_absent(&fx, 2, FAILER);
	cut_off(1);
	refused(2, 0, DLM_EX, 0);
	for (res = 1; res < 8; res++)
		hold(2, WAITER, res, DLM_EX);
	finish();
}

/*
 * The master has ended the conversion in a way that lets it grant itself a mode
 * that conflicts with the old one.  Its reply is lost with it.
 */
static void
conversion_weakens(int from, int to, uint32_t flags, int other, int taken)
{
	struct fx_lock *l, *own;

	start(3, MOUNTS);
	own = hold(3, WAITER, 0, other);
	l = hold(1, FAILER, 0, from);
	if ((flags & DLM_F_CONVDEADLK) != 0)
		fx_convert(&fx, own, taken, 0, NULL);
	fx_convert(&fx, l, to, flags, NULL);
	l->held = DLM_NL;
	deliver(1, 3);
	if ((flags & DLM_F_CONVDEADLK) == 0)
		fx_convert(&fx, own, taken, 0, NULL);
	ATF_REQUIRE_EQ(taken, own->held);
	cut_off(3);
	fx_cancel(&fx, l);
	fx_drain(&fx);
	ATF_CHECK(l->pending);
	finish();
}

ATF_TC_WITHOUT_HEAD(conversions_that_wait);
ATF_TC_BODY(conversions_that_wait, tc)
{
	conversion_weakens(DLM_PR, DLM_CW, 0, DLM_CR, DLM_CW);
	conversion_weakens(DLM_PR, DLM_EX, DLM_F_ALTCW, DLM_CR, DLM_CW);
	conversion_weakens(DLM_CW, DLM_EX, DLM_F_ALTPR, DLM_CR, DLM_PR);
	conversion_weakens(DLM_PR, DLM_EX, DLM_F_CONVDEADLK, DLM_PR, DLM_EX);
}

/*
 * A rebuild has left node 1 with CR, and node 3 gets PW beside that.  Node 1
 * must learn of the demotion from the present master.
 */
ATF_TC_WITHOUT_HEAD(demotion_reported);
ATF_TC_BODY(demotion_reported, tc)
{
	struct fx_lock *l, *other;
	unsigned res;

	start(4, MOUNTS);
	res = kept_by(2, 0);
	hold(4, WAITER, res, DLM_NL);
	l = hold(1, FAILER, res, DLM_PR);
	other = hold(3, WAITER, res, DLM_CR);
	fx_convert(&fx, l, DLM_CW, 0, NULL);
	fx_freeze(&fx, 1, true);
	fx_kill(&fx, 4);
	fence();
	fx_convert(&fx, other, DLM_PW, 0, NULL);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_PW, other->held);
	cut_off(3);
	fx_thaw(&fx);
	fx_cancel(&fx, l);
	fx_drain(&fx);
	ATF_CHECK(!l->pending && l->status == ECANCELED);
	ATF_CHECK(l->held == DLM_CR && l->sbflags == DLM_SBF_DEMOTED);
	finish();
}

/* The lost master granted the alternate mode, and that mode to node 2. */
ATF_TC_WITHOUT_HEAD(alternate_rebuilt);
ATF_TC_BODY(alternate_rebuilt, tc)
{
	struct fx_lock *l, *other;

	start(3, MOUNTS);
	hold(3, WAITER, 0, DLM_CR);
	l = hold(1, WAITER, 0, DLM_PR);
	other = hold(2, WAITER, 0, DLM_NL);
	fx_convert(&fx, l, DLM_EX, DLM_F_ALTCW, NULL);
	l->held = DLM_CR;
	deliver(1, 3);
	fx_convert(&fx, other, DLM_CW, 0, NULL);
	deliver(2, 3);
	deliver(3, 2);
	ATF_REQUIRE_EQ(DLM_CW, other->held);
	cut_off(3);
	fx_cancel(&fx, l);
	fx_fence(&fx);
	while (fx_step(&fx))
		continue;
	ATF_REQUIRE(!l->pending && dlm_compat(l->held, DLM_CW));
	finish();
}

/* The only record of the absent node's lock leaves with its master. */
ATF_TC_WITHOUT_HEAD(master_leaves);
ATF_TC_BODY(master_leaves, tc)
{
	struct fx_lock *l;

	start(3, MOUNTS);
	hold(1, WAITER, 0, DLM_NL);
	hold(3, WAITER, 0, DLM_EX);
	cut_off(3);
	fx_leave(&fx, 1);
	l = ask(2, WAITER, 0, DLM_EX, 0);
	ATF_CHECK(l->pending);
	fence();
	ATF_CHECK_EQ(DLM_EX, l->held);
	finish();
}

ATF_TC_WITHOUT_HEAD(absent_master);
ATF_TC_BODY(absent_master, tc)
{
	static const uint8_t value[DLM_LVB_MAX] = { 7 };
	struct fx_lock *up, *down, *reader;

	start(3, MOUNTS);
	hold(3, WAITER, 0, DLM_NL);
	hold(3, WAITER, 1, DLM_NL);
	up = hold(1, FAILER, 0, DLM_PR);
	down = hold(1, FAILER, 1, DLM_EX);
	fx_convert(&fx, up, DLM_EX, 0, NULL);
	cut_off(3);
	ATF_CHECK(up->status == EHOSTDOWN && up->held == DLM_PR);
	release(up);
	refused(1, 0, DLM_NL, 0);
	fx_convert(&fx, down, DLM_PR, DLM_F_VALBLK, value);
	ATF_CHECK(!down->pending && down->status == 0 && down->held == DLM_PR);
	reader = ask(2, WAITER, 1, DLM_PR, DLM_F_VALBLK);
	ATF_CHECK(reader->pending);
	fence();
	ATF_CHECK(reader->haslvb && reader->lvb[0] == 7);
	ATF_CHECK_EQ(0, reader->sbflags);
	finish();
}

/* The absent writer may have changed the value. */
ATF_TC_WITHOUT_HEAD(value_lost);
ATF_TC_BODY(value_lost, tc)
{
	struct fx_lock *l;

	start(3, MOUNTS);
	hold(1, WAITER, 0, DLM_NL);
	hold(3, WAITER, 0, DLM_EX);
	cut_off(3);
	l = ask(2, WAITER, 0, DLM_PR, DLM_F_VALBLK);
	fence();
	ATF_CHECK(!l->pending && l->sbflags == DLM_SBF_VALNOTVALID);
	finish();
}

/* Only a waiter and the absent holder keep the resource at its master. */
static void
value_for_waiter(int held, unsigned sbflags)
{
	static const uint8_t value[DLM_LVB_MAX] = { 7 };
	struct fx_lock *first, *l;

	start(3, MOUNTS);
	first = hold(1, WAITER, 0, DLM_NL);
	fx_convert(&fx, hold(3, WAITER, 0, DLM_EX), held, DLM_F_VALBLK, value);
	l = ask(2, WAITER, 0, DLM_EX, DLM_F_VALBLK);
	release(first);
	cut_off(3);
	fence();
	ATF_CHECK(!l->pending && l->haslvb && l->lvb[0] == 7);
	ATF_CHECK_EQ(sbflags, l->sbflags);
	finish();
}

ATF_TC_WITHOUT_HEAD(value_kept);
ATF_TC_BODY(value_kept, tc)
{
	value_for_waiter(DLM_EX, DLM_SBF_VALNOTVALID);
	value_for_waiter(DLM_PR, 0);
	lacking = FEATURE_AGREE;
	value_for_waiter(DLM_EX, DLM_SBF_VALNOTVALID);
	value_for_waiter(DLM_PR, 0);
}

/* A request waits behind a lookup that was sent to the lost keeper. */
ATF_TC_WITHOUT_HEAD(stale_lookup);
ATF_TC_BODY(stale_lookup, tc)
{
	struct fx_lock *first, *l;
	unsigned res;

	start(3, MOUNTS);
	res = kept_by(3, 1);
	first = fx_lock(&fx, 1, WAITER, res, DLM_EX, 0);
	l = fx_lock(&fx, 1, WAITER, res, DLM_EX, 0);
	fx_unlock(&fx, first, 0, NULL);
	cut_off(3);
	ATF_CHECK_EQ(DLM_EX, l->held);
	finish();
}

ATF_TC_WITHOUT_HEAD(absent_waiter);
ATF_TC_BODY(absent_waiter, tc)
{
	struct fx_lock *l, *converts;

	start(3, MOUNTS);
	l = hold(1, WAITER, 0, DLM_PR);
	converts = hold(3, WAITER, 0, DLM_CR);
	fx_convert(&fx, converts, DLM_EX, 0, NULL);
	ask(3, WAITER, 0, DLM_EX, 0);
	cut_off(3);
	release(l);
	hold(2, WAITER, 0, DLM_PW);
	finish();
}

/* Writers from before and after the loss wait for the absent reader. */
ATF_TC_WITHOUT_HEAD(readers_pass);
ATF_TC_BODY(readers_pass, tc)
{
	struct fx_lock *reader, *writers[4];
	unsigned i;

	start(3, MOUNTS);
	hold(1, WAITER, 0, DLM_NL);
	hold(3, WAITER, 0, DLM_PR);
	writers[0] = hold(2, WAITER, 0, DLM_NL);
	fx_convert(&fx, writers[0], DLM_EX, 0, NULL);
	writers[1] = ask(1, WAITER, 0, DLM_EX, 0);
	writers[2] = ask(2, WAITER, 0, DLM_EX, 0);
	cut_off(3);
	reader = hold(2, WAITER, 0, DLM_PR);
	writers[3] = ask(2, WAITER, 0, DLM_EX, 0);
	ask(1, WAITER, 0, DLM_EX, 0);
	hold(1, WAITER, 0, DLM_PR);
	ATF_CHECK_EQ(0, reader->basts);
	for (i = 0; i < NITEMS(writers); i++) {
		fx_cancel(&fx, writers[i]);
		ATF_CHECK(!writers[i]->pending);
		ATF_CHECK_EQ(ECANCELED, writers[i]->status);
	}
	finish();
}

ATF_TC_WITHOUT_HEAD(name_kept);
ATF_TC_BODY(name_kept, tc)
{
	struct fx_lock *l;
	unsigned res;

	start(3, PROGRAMS);
	res = kept_by(3, 1);
	l = hold(2, WAITER, res, DLM_EX);
	cut_off(3);
	release(l);
	release(hold(1, WAITER, res, DLM_EX));
	hold(2, WAITER, res, DLM_EX);
	finish();
}

ATF_TC_WITHOUT_HEAD(noqueue);
ATF_TC_BODY(noqueue, tc)
{
	struct fx_lock *l;

	start(3, MOUNTS);
	hold(1, WAITER, 0, DLM_NL);
	hold(3, WAITER, 0, DLM_EX);
	cut_off(3);
	refused(2, 0, DLM_EX, DLM_F_NOQUEUE);
	l = ask(2, WAITER, 0, DLM_EX, DLM_F_NOQUEUE);
	ATF_CHECK(l->pending);
	fence();
	ATF_CHECK(l->status == 0 && l->held == DLM_EX);
	finish();
}

/* Messages for one lock and unlock of a name that has no other lock. */
static uint64_t
pair_cost(unsigned claimers, unsigned keeper)
{
	uint64_t n;

	start(3, claimers);
	n = fx.messages;
	release(hold(1, WAITER, kept_by(keeper, 0), DLM_EX));
	n = fx.messages - n;
	finish();
	return n;
}

ATF_TC_WITHOUT_HEAD(claim_cost);
ATF_TC_BODY(claim_cost, tc)
{
	ATF_CHECK_EQ(0, pair_cost(PROGRAMS, 1));
	ATF_CHECK_EQ(3, pair_cost(PROGRAMS, 2));
	ATF_CHECK_EQ(3, pair_cost(MOUNTS, 1));
	ATF_CHECK_EQ(3, pair_cost(MOUNTS, 2));
}

ATF_TC_WITHOUT_HEAD(random_losses);
ATF_TC_BODY(random_losses, tc)
{
	random_runs(12, 60, RANDOM_EARLY);
}

/* One lookup defers all waiters; each further answer would walk them all. */
ATF_TC_WITHOUT_HEAD(many_waiters);
ATF_TC_BODY(many_waiters, tc)
{
	const unsigned n = 200;
	unsigned res, steps = 0;
	struct fx_lock *last = NULL;

	start(3, MOUNTS);
	res = kept_by(2, 1);
	hold(3, WAITER, res, DLM_EX);
	for (unsigned i = 0; i < n; i++)
		last = ask(1, WAITER, res, DLM_PR, 0);
	fx_cut_off(&fx, 3);
	while (fx_step(&fx))
		steps++;
	ATF_REQUIRE_MSG(steps < n && last->pending, "%u steps", steps);
	fence();
	ATF_CHECK_EQ(DLM_PR, last->held);
	finish();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, many_waiters);
	ATF_TP_ADD_TC(tp, absent_reader);
	ATF_TP_ADD_TC(tp, keepers_stay);
	ATF_TP_ADD_TC(tp, second_view);
	ATF_TP_ADD_TC(tp, no_second_keeper);
	ATF_TP_ADD_TC(tp, second_keeper);
	ATF_TP_ADD_TC(tp, two_lost);
	ATF_TP_ADD_TC(tp, remastered);
	ATF_TP_ADD_TC(tp, late_noted);
	ATF_TP_ADD_TC(tp, claim_overtaken);
	ATF_TP_ADD_TC(tp, claims_begin);
	ATF_TP_ADD_TC(tp, sole_keeper);
	ATF_TP_ADD_TC(tp, conversions_that_wait);
	ATF_TP_ADD_TC(tp, demotion_reported);
	ATF_TP_ADD_TC(tp, alternate_rebuilt);
	ATF_TP_ADD_TC(tp, master_leaves);
	ATF_TP_ADD_TC(tp, absent_master);
	ATF_TP_ADD_TC(tp, value_lost);
	ATF_TP_ADD_TC(tp, value_kept);
	ATF_TP_ADD_TC(tp, stale_lookup);
	ATF_TP_ADD_TC(tp, absent_waiter);
	ATF_TP_ADD_TC(tp, readers_pass);
	ATF_TP_ADD_TC(tp, name_kept);
	ATF_TP_ADD_TC(tp, noqueue);
	ATF_TP_ADD_TC(tp, claim_cost);
	ATF_TP_ADD_TC(tp, random_losses);
	return atf_no_error();
}
