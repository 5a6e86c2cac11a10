/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the youngest wait of each cycle of owners gets EDEADLK, and no
 * other request: through holders, queues and conversions, during changes and
 * recoveries, and in bounded steps.  Client n has owner n, except NOBODY.
 */

#include <atf-c.h>
#include <errno.h>

#include "core/common/version.h"
#include "core/lock/dlm_deadlock.h"
#include "ipc/proto.h"
#include "regress/rig/core/dlm_fixture.h"

#define NOBODY 99
#define MS     UINT64_C(1000)
#define ENOUGH (2000 * MS)

static struct fx fx;
static unsigned victims;

static void
count(struct fx *f, struct fx_lock *l)
{
	victims += l->status == EDEADLK;
}

static void
begin(void)
{
	if (fx.lastinc != 0)
		fx_free(&fx);
	fx_init(&fx, 4);
	fx.on_ast = count;
	victims = 0;
}

static void
pass(uint64_t us)
{
	for (uint64_t end = fx.now + us; fx.now < end; fx_drain(&fx))
		fx.now += 50 * MS;
}

static struct fx_lock *
ask(unsigned node, uint64_t client, unsigned res, int mode, uint32_t flags)
{
	struct fx_lock *l;

	fx_owner(&fx, node, client, client == NOBODY ? 0 : client);
	l = fx_lock(&fx, node, client, res, mode, flags);
	fx.now += MS;
	fx_drain(&fx);
	return l;
}

static void
require_victim(const struct fx_lock *l)
{
	pass(ENOUGH);
	ATF_REQUIRE_EQ(1, victims);
	ATF_REQUIRE(!l->pending && l->status == EDEADLK);
}

static void
require_none(void)
{
	pass(ENOUGH);
	ATF_REQUIRE_EQ(0, victims);
}

/* Owner 1 of node 2 and owner 2 of node 3; returns the younger wait. */
static struct fx_lock *
crosswise(uint32_t held, uint32_t wanted)
{
	(void)ask(2, 1, 0, DLM_EX, held);
	(void)ask(3, 2, 1, DLM_EX, 0);
	(void)ask(2, 1, 1, DLM_EX, wanted);
	return ask(3, 2, 0, DLM_EX, 0);
}

ATF_TC_WITHOUT_HEAD(ring);
ATF_TC_BODY(ring, tc)
{
	struct fx_lock *held[3], *wait[3];

	for (unsigned last = 0; last < 3; last++) {
		begin();
		fx_seed(&fx, last);
		for (unsigned i = 0; i < 3; i++)
			held[i] = ask(i + 1, i + 1, i, DLM_EX, 0);
		for (unsigned k = 1, i; k <= 3; k++) {
			pass(ENOUGH);
			i = (last + k) % 3;
			wait[i] = ask(i + 1, i + 1, (i + 1) % 3, DLM_PR, 0);
		}
		pass(400 * MS);
		ATF_REQUIRE_EQ(0, victims);
		require_victim(wait[last]);
		fx_unlock(&fx, held[last], 0, NULL);
		fx_drain(&fx);
		ATF_REQUIRE_EQ(DLM_PR, wait[(last + 2) % 3]->held);
	}
	ATF_REQUIRE_STREQ(
	    "lockspace space: client 3 gets EDEADLK, because of a cycle of 3: "
	    "owner 3 (node 3) wants PR on res0 -> owner 1 (node 1) wants PR on "
	    "res1 -> owner 2 (node 2) wants PR on res2",
	    fx.event);
}

/* The last request is compatible with the holder, but behind a writer. */
ATF_TC_WITHOUT_HEAD(queue_order);
ATF_TC_BODY(queue_order, tc)
{
	static const uint64_t writers[] = { 3, NOBODY };
	struct fx_lock *reader;

	for (unsigned i = 0; i < NITEMS(writers); i++) {
		begin();
		(void)ask(1, 1, 0, DLM_PR, 0);
		(void)ask(2, 2, 1, DLM_EX, 0);
		(void)ask(3, writers[i], 0, DLM_EX, 0);
		(void)ask(4, NOBODY, 0, DLM_CR, 0);
		(void)ask(1, 1, 1, DLM_EX, 0);
		reader = ask(2, 2, 0, DLM_PR, 0);
		require_victim(reader);
	}
}

/* The last request waits for an idle holder, and is compatible with owner 1. */
ATF_TC_WITHOUT_HEAD(no_order);
ATF_TC_BODY(no_order, tc)
{
	begin();
	(void)ask(1, 1, 0, DLM_CR, 0);
	(void)ask(4, 4, 0, DLM_PW, 0);
	(void)ask(2, 2, 1, DLM_EX, 0);
	(void)ask(3, 3, 0, DLM_EX, 0);
	(void)ask(1, 1, 1, DLM_EX, 0);
	(void)ask(2, 2, 0, DLM_PR, DLM_F_NOORDER);
	require_none();
	(void)ask(2, 2, 0, DLM_EX, DLM_F_NOORDER | DLM_F_ALTPR);
	require_none();
	require_victim(ask(2, 2, 0, DLM_EX, DLM_F_NOORDER));
}

ATF_TC_WITHOUT_HEAD(conversions);
ATF_TC_BODY(conversions, tc)
{
	struct fx_lock *a, *b;

	begin();
	a = ask(1, 1, 0, DLM_PR, 0);
	b = ask(2, 2, 1, DLM_PR, 0);
	(void)ask(1, 1, 1, DLM_PR, 0);
	(void)ask(2, 2, 0, DLM_PR, 0);
	fx_convert(&fx, a, DLM_EX, 0, NULL);
	require_none();
	fx_convert(&fx, b, DLM_EX, 0, NULL);
	require_victim(b);
	ATF_REQUIRE(b->held == DLM_PR && a->pending);

	/* The lock's next cancel is the program's own. */
	fx_convert(&fx, b, DLM_EX, 0, NULL);
	fx_cancel(&fx, b);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(ECANCELED, b->status);
}

/* Owner 1 converts behind an idle holder, and keeps its mode meanwhile. */
ATF_TC_WITHOUT_HEAD(converting_holder);
ATF_TC_BODY(converting_holder, tc)
{
	struct fx_lock *a;

	begin();
	a = ask(1, 1, 0, DLM_PR, 0);
	(void)ask(4, 4, 0, DLM_PR, 0);
	(void)ask(2, 2, 1, DLM_EX, 0);
	fx_convert(&fx, a, DLM_EX, 0, NULL);
	(void)ask(1, 1, 1, DLM_EX, 0);
	require_victim(ask(2, 2, 0, DLM_EX, 0));
}

/* One number on two nodes is one owner, and can wait for itself. */
ATF_TC_WITHOUT_HEAD(one_owner);
ATF_TC_BODY(one_owner, tc)
{
	struct fx_lock *l;

	begin();
	(void)ask(1, 1, 0, DLM_EX, 0);
	require_victim(ask(2, 1, 0, DLM_EX, 0));

	begin();
	for (unsigned node = 1; node <= 2; node++) {
		fx_owner(&fx, node, 1, UINT64_MAX);
		(void)fx_lock(&fx, node, 1, 0, DLM_EX, 0);
		require_none();
	}
	l = fx_lock(&fx, 1, 1, 0, DLM_EX, 0);
	require_victim(l);
}

/* The youngest wait is in a cycle too, but cancelling it would end nothing. */
ATF_TC_WITHOUT_HEAD(bystander);
ATF_TC_BODY(bystander, tc)
{
	struct fx_lock *l;

	begin();
	l = crosswise(0, 0);
	(void)ask(4, 3, 0, DLM_EX, DLM_F_HEADQUE);
	fx.now += DEADLOCK_AGE;
	require_victim(l);
}

ATF_TC_WITHOUT_HEAD(exempt);
ATF_TC_BODY(exempt, tc)
{
	begin();
	(void)crosswise(DLM_F_NODLCKBLK, 0);
	require_none();
	begin();
	(void)crosswise(0, DLM_F_NODLCKWT);
	require_none();
}

/* Owner 1 still waits on node 4.  Its orphan counts only once adopted. */
ATF_TC_WITHOUT_HEAD(orphan);
ATF_TC_BODY(orphan, tc)
{
	const uint32_t adopt = DLM_F_ORPHAN | DLM_F_PERSISTENT;
	struct fx_lock *l;

	begin();
	fx_options(&fx, 2, 1, LS_PERSISTENT);
	(void)ask(2, 1, 0, DLM_EX, DLM_F_PERSISTENT);
	(void)ask(3, 2, 1, DLM_EX, 0);
	(void)ask(4, 1, 1, DLM_EX, 0);
	l = ask(3, 2, 0, DLM_EX, 0);
	fx_client_gone(&fx, 2, 1);
	require_none();
	fx_options(&fx, 2, NOBODY, LS_PERSISTENT);
	ATF_REQUIRE_EQ(DLM_EX, ask(2, NOBODY, 0, DLM_EX, adopt)->held);
	require_none();
	fx_client_gone(&fx, 2, NOBODY);
	fx_options(&fx, 2, 1, LS_PERSISTENT);
	(void)ask(2, 1, 0, DLM_EX, adopt);
	require_victim(l);
}

/* Programs without owners, and views with an old node, cause no message. */
ATF_TC_WITHOUT_HEAD(silent);
ATF_TC_BODY(silent, tc)
{
	struct fx_lock *l;
	uint64_t messages;

	begin();
	(void)ask(2, NOBODY, 0, DLM_EX, 0);
	(void)ask(2, NOBODY, 0, DLM_EX, 0);
	ATF_REQUIRE_EQ(UINT64_MAX, dlm_deadline(fx.node[2].d));

	begin();
	fx.features &= ~FEATURE_DEADLOCK;
	fx_up(&fx, 5);
	fx_drain(&fx);
	l = crosswise(0, 0);
	messages = fx.messages;
	require_none();
	ATF_REQUIRE_EQ(messages, fx.messages);

	fx.features |= FEATURE_DEADLOCK;
	fx_kill(&fx, 5);
	fx_fence(&fx);
	require_victim(l);
}

static bool
under_way(unsigned from, unsigned to, enum search_kind kind)
{
	const struct fx_msg *m = STAILQ_FIRST(&fx.net[from][to]);

	return m != NULL && m->data[0] == DM_SEARCH && m->data[13] == kind;
}

static void
run_until(unsigned from, unsigned to, enum search_kind kind)
{
	fx.now += DEADLOCK_AGE;
	while (!under_way(from, to, kind))
		ATF_REQUIRE(fx_step(&fx));
}

/*
 * The cycle ends after node 4 has listed the queues.  Node 4 learns of that
 * only after the search, and an idle reader keeps the older request waiting.
 */
ATF_TC_WITHOUT_HEAD(ended_between_rounds);
ATF_TC_BODY(ended_between_rounds, tc)
{
	struct fx_lock *held, *older;
	struct fx_queue late;

	for (unsigned how = 0; how < 4; how++) {
		begin();
		(void)ask(4, NOBODY, 0, DLM_NL, 0);
		(void)ask(4, NOBODY, 1, DLM_PR, 0);
		(void)ask(2, 1, 0, DLM_EX, 0);
		held = ask(3, 2, 1, DLM_PR, 0);
		older = ask(2, 1, 1, DLM_EX, 0);
		(void)ask(3, 2, 0, DLM_EX, 0);
		run_until(4, 1, SK_QUEUES);
		if (how == 0)
			fx_cancel(&fx, older);
		else if (how == 1)
			fx_client_gone(&fx, 2, 1);
		else if (how == 2)
			fx_unlock(&fx, held, 0, NULL);
		else
			fx_convert(&fx, held, DLM_NL, 0, NULL);
		STAILQ_INIT(&late);
		STAILQ_CONCAT(&late, &fx.net[how < 2 ? 2 : 3][4]);
		fx_drain(&fx);
		STAILQ_CONCAT(&fx.net[how < 2 ? 2 : 3][4], &late);
		require_none();
	}
}

/* The verdict is about an earlier conversion of the same lock. */
ATF_TC_WITHOUT_HEAD(late_verdict);
ATF_TC_BODY(late_verdict, tc)
{
	struct fx_lock *l, *held;

	begin();
	l = ask(3, 2, 0, DLM_NL, 0);
	(void)ask(2, 1, 0, DLM_EX, 0);
	held = ask(3, 2, 1, DLM_EX, 0);
	(void)ask(2, 1, 1, DLM_EX, 0);
	fx_convert(&fx, l, DLM_EX, 0, NULL);
	run_until(1, 3, SK_VICTIM);
	fx_cancel(&fx, l);
	fx_unlock(&fx, held, 0, NULL);
	fx_convert(&fx, l, DLM_EX, 0, NULL);
	require_none();
}

/* At each step of a search the coordinator, or the master, is lost. */
ATF_TC_WITHOUT_HEAD(recoveries);
ATF_TC_BODY(recoveries, tc)
{
	struct fx_lock *l;

	for (unsigned i = 0; i < 2 * 40; i++) {
		begin();
		(void)ask(4, NOBODY, 0, DLM_NL, 0);
		l = crosswise(0, 0);
		fx.now += DEADLOCK_AGE;
		for (unsigned steps = i / 2; steps > 0; steps--)
			(void)fx_step(&fx);
		fx_kill(&fx, i % 2 == 0 ? 1 : 4);
		fx_fence(&fx);
		require_victim(l);
	}
}

/* Node 2 gets the first question before the view, and answers after it. */
ATF_TC_WITHOUT_HEAD(question_before_view);
ATF_TC_BODY(question_before_view, tc)
{
	struct fx_lock *l;

	begin();
	(void)ask(1, 1, 0, DLM_EX, 0);
	l = ask(1, 1, 0, DLM_EX, 0);
	fx_kill(&fx, 4);
	fx_fence(&fx);
	fx_give(&fx, 1, FX_EVENT);
	fx.now += DEADLOCK_AGE;
	while (!under_way(1, 2, SK_ASK_NAMES))
		fx_give(&fx, 1, FX_TIMER);
	fx_give(&fx, 2, 1);
	ATF_REQUIRE(!under_way(2, 1, SK_NAMES));
	require_victim(l);
}

/* One holder's conversion needs the absent reader: refused, or deferred. */
ATF_TC_WITHOUT_HEAD(before_the_fence);
ATF_TC_BODY(before_the_fence, tc)
{
	struct fx_lock *held;

	for (unsigned fails = 0; fails < 2; fails++) {
		begin();
		fx.early_runs = true;
		(void)ask(2, 1, 0, DLM_EX, 0);
		(void)ask(4, NOBODY, 1, DLM_NL, 0);
		held = ask(3, 2, 1, DLM_PR, 0);
		(void)ask(1, 3, 1, DLM_CR, 0);
		fx_cut_off(&fx, 1);
		fx_drain(&fx);
		if (fails)
			fx_fail_absent(&fx, 3, 2);
		fx_convert(&fx, held, DLM_EX, 0, NULL);
		(void)ask(2, 1, 1, DLM_PW, 0);
		ATF_REQUIRE(fx.early && held->pending == !fails);
		require_victim(ask(3, 2, 0, DLM_EX, 0));
	}
}

/* One search ends them all. */
ATF_TC_WITHOUT_HEAD(many_cycles);
ATF_TC_BODY(many_cycles, tc)
{
	const unsigned pairs = 30;

	begin();
	for (unsigned i = 0; i < 2 * pairs; i++)
		(void)ask(1 + i % 4, 1 + i, i, DLM_EX, 0);
	for (unsigned i = 0; i < 2 * pairs; i++)
		(void)fx_lock(&fx, 1 + i % 4, 1 + i, i ^ 1, DLM_EX, 0);
	fx_drain(&fx);
	fx_small(&fx, 3);
	fx.now += DEADLOCK_AGE;
	fx_drain(&fx);
	ATF_REQUIRE_EQ(pairs, victims);
}

/* Owner 1 waits for n locks of owner 2, which then waits for owner 1. */
static void
large(unsigned n)
{
	unsigned steps = 0;

	begin();
	fx.nextlkid = n;
	(void)ask(2, 1, n, DLM_EX, 0);
	fx.bulk = true;
	fx_owner(&fx, 3, 2, 2);
	fx_bulk(&fx, 3, 2, n, DLM_EX);
	fx_drain(&fx);
	fx_bulk(&fx, 2, 1, n, DLM_EX);
	fx_drain(&fx);
	fx.bulk = false;
	fx.now += MS * MS;
	(void)fx_lock(&fx, 3, 2, n, DLM_EX, 0);
	for (unsigned round = 0; round < 2; round++, fx.now += DEADLOCK_AGE)
		for (; fx_step(&fx); steps++)
			for (unsigned i = 1; i <= 4; i++)
				ATF_REQUIRE(fx.node[i].bus.work <= WORK_STEP);
	ATF_REQUIRE(steps < n);
}

ATF_TC_WITHOUT_HEAD(limits);
ATF_TC_BODY(limits, tc)
{
	large(4000);
	ATF_REQUIRE_EQ(1, victims);
	large(4200);
	ATF_REQUIRE(victims <= 1);
	ATF_REQUIRE(fx.node[1].d->deadlock->warned);
}

/* K4: more owners than one search examines wait in no cycle. */
ATF_TC_WITHOUT_HEAD(behind_old_waits);
ATF_TC_BODY(behind_old_waits, tc)
{
	const unsigned n = 5000;

	begin();
	fx.nextlkid = n;
	fx.bulk = true;
	fx_bulk(&fx, 3, 3, n, DLM_EX);
	fx_drain(&fx);
	fx_owner(&fx, 2, 4, 4);
	fx_bulk(&fx, 2, 4, n, DLM_EX);
	fx_drain(&fx);
	fx.bulk = false;
	(void)ask(2, 1, n, DLM_EX, 0);
	(void)ask(3, 2, n + 1, DLM_EX, 0);
	(void)ask(2, 1, n + 1, DLM_EX, 0);
	(void)ask(3, 2, n, DLM_EX, 0);
	for (unsigned i = 0; i < 20 && victims == 0; i++) {
		fx.now += DEADLOCK_AGE;
		fx_drain(&fx);
	}
	ATF_REQUIRE_EQ(1, victims);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, behind_old_waits);
	ATF_TP_ADD_TC(tp, ring);
	ATF_TP_ADD_TC(tp, queue_order);
	ATF_TP_ADD_TC(tp, no_order);
	ATF_TP_ADD_TC(tp, conversions);
	ATF_TP_ADD_TC(tp, converting_holder);
	ATF_TP_ADD_TC(tp, one_owner);
	ATF_TP_ADD_TC(tp, bystander);
	ATF_TP_ADD_TC(tp, exempt);
	ATF_TP_ADD_TC(tp, orphan);
	ATF_TP_ADD_TC(tp, silent);
	ATF_TP_ADD_TC(tp, ended_between_rounds);
	ATF_TP_ADD_TC(tp, late_verdict);
	ATF_TP_ADD_TC(tp, recoveries);
	ATF_TP_ADD_TC(tp, question_before_view);
	ATF_TP_ADD_TC(tp, before_the_fence);
	ATF_TP_ADD_TC(tp, many_cycles);
	ATF_TP_ADD_TC(tp, limits);
	return atf_no_error();
}
