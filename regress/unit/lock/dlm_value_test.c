/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a resource's last lock value block survives the programs and the
 * master that knew it, and stays valid unless something failed.
 */

#include <errno.h>
#include <stdio.h>

#include <atf-c.h>

#include "regress/rig/core/dlm_fixture.h"
#include "ipc/proto.h"

#define NODES 4

static struct fx fx;
static struct fx_lock *rest[NODES + 1]; /* each node's, in NL */

/* Makes master the resource's master, and takes an NL lock on every node. */
static void
begin(unsigned master, unsigned res)
{
	unsigned i;

	fx_init(&fx, NODES);
	rest[master] = fx_lock(&fx, master, 1, res, DLM_NL, 0);
	fx_drain(&fx);
	for (i = 1; i <= NODES; i++)
		if (i != master)
			rest[i] = fx_lock(&fx, i, 1, res, DLM_NL, 0);
	fx_drain(&fx);
}

static void
write_value(unsigned node, uint8_t value)
{
	uint8_t b[DLM_LVB_MAX] = { value };

	fx_convert(&fx, rest[node], DLM_EX, DLM_F_VALBLK, b);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_EX, rest[node]->mode);
	fx_convert(&fx, rest[node], DLM_NL, DLM_F_VALBLK, b);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_NL, rest[node]->mode);
}

static void
read_value(unsigned node, uint8_t value, unsigned sbflags)
{
	uint8_t b[DLM_LVB_MAX] = { 0 };

	fx_convert(&fx, rest[node], DLM_PR, DLM_F_VALBLK, b);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_PR, rest[node]->mode);
	ATF_CHECK_EQ_MSG(value, rest[node]->lvb[0], "value %u",
	    rest[node]->lvb[0]);
	ATF_CHECK_EQ_MSG(sbflags, rest[node]->sbflags, "flags %#x",
	    rest[node]->sbflags);
	fx_convert(&fx, rest[node], DLM_NL, 0, NULL);
	fx_drain(&fx);
}

/* All nodes write in turn; then they leave, the master first. */
ATF_TC_WITHOUT_HEAD(counters);
ATF_TC_BODY(counters, tc)
{
	unsigned master, last, i;

	for (master = 1; master <= NODES; master++) {
		for (last = 1; last <= NODES; last++) {
			begin(master, last);
			for (i = 1; i <= NODES; i++)
				write_value((last + i - 1) % NODES + 1,
				    (uint8_t)i);
			fx_leave(&fx, master);
			fx_drain(&fx);
			i = master % NODES + 1;
			read_value(i, NODES, 0);
			/* One of these two is the new master. */
			fx_leave(&fx, i);
			fx_leave(&fx, i % NODES + 1);
			fx_drain(&fx);
			read_value((i + 1) % NODES + 1, NODES, 0);
			fx_free(&fx);
		}
	}
}

/* The initial zeros are a valid value. */
ATF_TC_WITHOUT_HEAD(never_written);
ATF_TC_BODY(never_written, tc)
{
	begin(1, 0);
	fx_leave(&fx, 1);
	fx_drain(&fx);
	read_value(2, 0, 0);
	fx_free(&fx);
}

/* More holders than fit into one message. */
ATF_TC_WITHOUT_HEAD(many_holders);
ATF_TC_BODY(many_holders, tc)
{
	uint8_t b[DLM_LVB_MAX] = { 9 };
	struct fx_lock *l;

	fx_init(&fx, 3);
	l = fx_lock_name(&fx, 1, 1, "crowd", 5, DLM_EX, 0);
	fx_drain(&fx);
	fx_convert(&fx, l, DLM_NL, DLM_F_VALBLK, b);
	fx_drain(&fx);
	fx.bulk = true;
	fx_crowd(&fx, 2, 2, M_LOCK, 1000, 2000, DLM_NL);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(2000, fx.bulk_asts);
	fx.bulk = false;
	fx_leave(&fx, 1);
	fx_drain(&fx);
	l = fx_lock_name(&fx, 3, 1, "crowd", 5, DLM_PR, DLM_F_VALBLK);
	fx_drain(&fx);
	ATF_REQUIRE_MSG(l->asts == 1, "the lockspace does not run");
	ATF_CHECK(l->haslvb && l->lvb[0] == 9 && l->sbflags == 0);
	fx_free(&fx);
}

/* When the master leaves, only the EX holder knows the value. */
static void
writer_stays(unsigned fate)
{
	uint8_t b[DLM_LVB_MAX] = { 7 };

	begin(1, 0);
	write_value(3, 5);
	fx_convert(&fx, rest[2], DLM_EX, 0, NULL);
	fx_drain(&fx);
	fx_leave(&fx, 1);
	switch (fate) {
	case 0: /* The holder writes while there is no master. */
		fx_convert(&fx, rest[2], DLM_NL, DLM_F_VALBLK, b);
		fx_drain(&fx);
		read_value(3, 7, 0);
		break;
	case 1:
		fx_unlock(&fx, rest[2], DLM_F_VALBLK, b);
		fx_drain(&fx);
		read_value(3, 7, 0);
		break;
	case 2: /* The holder does not write. */
		fx_convert(&fx, rest[2], DLM_NL, 0, NULL);
		fx_drain(&fx);
		read_value(3, 5, 0);
		break;
	case 3:
		fx_client_gone(&fx, 2, 1);
		fx_drain(&fx);
		read_value(3, 5, DLM_SBF_VALNOTVALID);
		break;
	default:
		fx_kill(&fx, 2);
		fx_fence(&fx);
		fx_drain(&fx);
		read_value(3, 5, DLM_SBF_VALNOTVALID);
		break;
	}
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(writers);
ATF_TC_BODY(writers, tc)
{
	unsigned fate;

	for (fate = 0; fate <= 4; fate++)
		writer_stays(fate);
}

/* A value that only a failed master knew is lost. */
ATF_TC_WITHOUT_HEAD(failures);
ATF_TC_BODY(failures, tc)
{
	begin(1, 0);
	write_value(2, 5);
	fx_kill(&fx, 1);
	fx_fence(&fx);
	fx_drain(&fx);
	read_value(3, 5, DLM_SBF_VALNOTVALID);
	fx_free(&fx);

	/* The master fails during its leave; no node waits for it. */
	begin(1, 0);
	write_value(2, 5);
	fx_leave(&fx, 1);
	fx_kill(&fx, 1);
	fx_fence(&fx);
	fx_drain(&fx);
	read_value(3, 5, DLM_SBF_VALNOTVALID);
	fx_free(&fx);
}

/* A value that an unlock has written is newer than the one before it. */
ATF_TC_WITHOUT_HEAD(written_by_unlock);
ATF_TC_BODY(written_by_unlock, tc)
{
	uint8_t b[DLM_LVB_MAX] = { 6 };

	/* Each of two nodes is once the one that knows the newer value. */
	for (unsigned reader = 2; reader <= 3; reader++) {
		begin(1, 0);
		write_value(5 - reader, 5);
		fx_convert(&fx, rest[4], DLM_EX, 0, NULL);
		fx_drain(&fx);
		fx_unlock(&fx, rest[4], DLM_F_VALBLK, b);
		fx_drain(&fx);
		read_value(reader, 6, 0);
		fx_kill(&fx, 1);
		fx_fence(&fx);
		fx_drain(&fx);
		read_value(2, 6, DLM_SBF_VALNOTVALID);
		fx_free(&fx);
	}
}

/*
 * The master fails with the only current value, rejoins, and leaves cleanly
 * before recovery completes.  The incarnation that leaves was not the master.
 */
ATF_TC_WITHOUT_HEAD(failed_and_left);
ATF_TC_BODY(failed_and_left, tc)
{
	begin(1, 0);
	write_value(2, 5);
	write_value(4, 6);
	fx_leave(&fx, 4);
	fx_drain(&fx);
	fx_kill(&fx, 1);
	fx_up(&fx, 1);
	fx_drain(&fx);
	fx_leave(&fx, 1);
	fx_drain(&fx);
	fx_fence(&fx);
	fx_drain(&fx);
	read_value(3, 5, DLM_SBF_VALNOTVALID);
	fx_free(&fx);
}

/*
 * A program unlocks while its conversion is being granted.  Its earlier value
 * must not be written again.
 */
static void
gives_up(bool recovers)
{
	uint8_t b[DLM_LVB_MAX] = { 9 };
	unsigned node = recovers ? 1 : 2;

	begin(1, 0);
	write_value(node, 5);
	read_value(node, 5, 0);
	write_value(3, 6);
	fx_convert(&fx, rest[4], DLM_PR, 0, NULL);
	fx_drain(&fx);
	fx_convert(&fx, rest[node], DLM_EX, DLM_F_VALBLK, b);
	fx_drain(&fx);
	if (recovers) {
		fx_kill(&fx, 4);
		fx_drain(&fx);
	} else {
		fx_convert(&fx, rest[4], DLM_NL, 0, NULL);
		while (!STAILQ_EMPTY(&fx.net[4][1]))
			fx_give(&fx, 1, 4);
	}
	ATF_REQUIRE(rest[node]->pending);
	fx_unlock(&fx, rest[node], DLM_F_VALBLK, b);
	fx_fence(&fx);
	fx_drain(&fx);
	read_value(3, 6, 0);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(given_up);
ATF_TC_BODY(given_up, tc)
{
	gives_up(false);
	gives_up(true);
}

/* A lock demoted in a deadlock does not know what others wrote meanwhile. */
ATF_TC_WITHOUT_HEAD(demoted);
ATF_TC_BODY(demoted, tc)
{
	uint8_t b[DLM_LVB_MAX] = { 7 };

	begin(1, 0);
	write_value(4, 5);
	fx_convert(&fx, rest[2], DLM_PR, DLM_F_VALBLK, b);
	fx_convert(&fx, rest[3], DLM_PR, 0, NULL);
	fx_convert(&fx, rest[4], DLM_PR, 0, NULL);
	fx_drain(&fx);
	fx_convert(&fx, rest[2], DLM_EX, DLM_F_CONVDEADLK, NULL);
	fx_drain(&fx);
	fx_convert(&fx, rest[3], DLM_EX, DLM_F_NODLCKWT | DLM_F_HEADQUE, NULL);
	fx_drain(&fx);
	fx_convert(&fx, rest[4], DLM_NL, 0, NULL);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_EX, rest[3]->mode);
	fx_convert(&fx, rest[3], DLM_NL, DLM_F_VALBLK, b);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_EX, rest[2]->mode);
	ATF_REQUIRE((rest[2]->sbflags & DLM_SBF_DEMOTED) != 0);
	fx_kill(&fx, 1);
	fx_fence(&fx);
	fx_drain(&fx);
	fx_convert(&fx, rest[2], DLM_NL, 0, NULL);
	fx_drain(&fx);
	read_value(3, 7, DLM_SBF_VALNOTVALID);
	fx_free(&fx);
}

/* A value is not final while its writer still holds EX. */
static void
ends_writing(unsigned node)
{
	uint8_t b[DLM_LVB_MAX] = { 7 };

	begin(1, 0);
	write_value(3, 5);
	fx_convert(&fx, rest[node], DLM_EX, 0, NULL);
	fx_drain(&fx);
	if (node == 1)
		fx_recover(&fx);
	else
		fx_leave(&fx, 1);
	fx_give(&fx, node, FX_EVENT);
	fx_convert(&fx, rest[node], DLM_EX, DLM_F_VALBLK, b);
	if (node == 1)
		fx_leave(&fx, 1);
	else
		fx_client_gone(&fx, node, 1);
	fx_drain(&fx);
	fx_convert(&fx, rest[3], DLM_PR, DLM_F_VALBLK, b);
	fx_drain(&fx);
	ATF_REQUIRE_EQ(DLM_PR, rest[3]->mode);
	ATF_CHECK((rest[3]->sbflags & DLM_SBF_VALNOTVALID) != 0);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(ends_in_write);
ATF_TC_BODY(ends_in_write, tc)
{
	ends_writing(1);
	ends_writing(2);
}

/* With older nodes, the newest known value is returned as invalid. */
ATF_TC_WITHOUT_HEAD(older_nodes);
ATF_TC_BODY(older_nodes, tc)
{
	begin(1, 0);
	fx.features = 0;
	fx_up(&fx, NODES + 1);
	fx_drain(&fx);
	write_value(2, 5);
	fx_leave(&fx, 1);
	fx_drain(&fx);
	read_value(3, 5, DLM_SBF_VALNOTVALID);
	fx_free(&fx);
}

/* Node 1 holds EX and has written 7.  Returns its lock. */
static struct fx_lock *
hold_value(unsigned res, unsigned master)
{
	uint8_t b[DLM_LVB_MAX] = { 7 };
	struct fx_lock *first, *writer;

	first = fx_lock(&fx, master, 9, res, DLM_NL, 0);
	fx_drain(&fx);
	writer = fx_lock(&fx, 1, 1, res, DLM_EX, 0);
	fx_drain(&fx);
	fx_convert(&fx, writer, DLM_EX, DLM_F_VALBLK, b);
	fx_unlock(&fx, first, 0, NULL);
	fx_drain(&fx);
	return writer;
}

static void
require_invalid(const struct fx_lock *l)
{
	ATF_REQUIRE_MSG(l->held == DLM_PR && l->haslvb &&
		l->sbflags == DLM_SBF_VALNOTVALID,
	    "res%u: mode %d, value %u, flags %#x", l->res, l->held, l->lvb[0],
	    l->sbflags);
}

/* The resource goes with its last lock. */
static void
end_empty(void)
{
	for (unsigned node = 2; node <= NODES; node++)
		fx_client_gone(&fx, node, 2);
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

/*
 * The only holder is lost while node 2 waits.  The runs vary the keeper, the
 * master, the early epoch, and whether the request comes before the loss.
 */
ATF_TC_WITHOUT_HEAD(waiter_after_loss);
ATF_TC_BODY(waiter_after_loss, tc)
{
	struct fx_lock *waiter, *later;
	unsigned res, master;
	bool before;

	for (unsigned run = 0; run < 8 * 8; run++) {
		res = run / 8;
		master = run & 1 ? 1 : 3;
		/* A request that no master has seen comes after the value. */
		before = (run & 2) != 0 || (run & 5) == 0;
		fx_init(&fx, NODES);
		fx_seed(&fx, run);
		fx.early_runs = run & 4;
		(void)hold_value(res, master);
		if (!before)
			fx_kill(&fx, 1);
		fx_drain(&fx);
		waiter = fx_lock(&fx, 2, 2, res, DLM_PR, DLM_F_VALBLK);
		fx_drain(&fx);
		if (before)
			fx_kill(&fx, 1);
		fx_drain(&fx);
		fx_fence(&fx);
		fx_drain(&fx);
		printf("run %u\n", run);
		require_invalid(waiter);
		later = fx_lock(&fx, 4, 2, res, DLM_PR, DLM_F_VALBLK);
		fx_drain(&fx);
		require_invalid(later);
		end_empty();
	}
}

/*
 * The request is deferred at a present master.  The fence may give the name to
 * node 5, and may interrupt a thaw or another early epoch at any step.
 */
ATF_TC_WITHOUT_HEAD(waiter_deferred);
ATF_TC_BODY(waiter_deferred, tc)
{
	struct fx_lock *waiter;

	for (unsigned run = 0; run < 24 * 16; run++) {
		fx_init(&fx, NODES);
		fx_move(&fx, 0);
		(void)hold_value(run % 24, 3);
		fx_up(&fx, 5);
		fx_drain(&fx);
		fx.early_runs = true;
		fx_kill(&fx, 1);
		fx_drain(&fx);
		waiter = fx_lock(&fx, 2, 2, run % 24, DLM_PR, DLM_F_VALBLK);
		fx_drain(&fx);
		fx_small(&fx, 1);
		if (run / 24 % 2 == 0) {
			fx_freeze(&fx, 2, true);
			fx_thaw(&fx);
		} else {
			fx_recover(&fx);
			while (fx.stage != LSS_RUN)
				ATF_REQUIRE(fx_step(&fx));
		}
		for (unsigned i = 0; i < run / 48; i++)
			(void)fx_step(&fx);
		fx_fence(&fx);
		fx_drain(&fx);
		printf("run %u\n", run);
		require_invalid(waiter);
		end_empty();
	}
}

/* Another node's short lock passes the waiter, or the waiter gives up. */
ATF_TC_WITHOUT_HEAD(waiter_is_late);
ATF_TC_BODY(waiter_is_late, tc)
{
	struct fx_lock *waiter, *first;

	for (unsigned run = 0; run < 8 * 3; run++) {
		fx_init(&fx, NODES);
		(void)hold_value(run / 3, 1);
		waiter = fx_lock(&fx, 2, 2, run / 3, DLM_PR, DLM_F_VALBLK);
		fx_drain(&fx);
		fx_kill(&fx, 1);
		fx_fence(&fx);
		fx_freeze(&fx, 2, true);
		fx_drain(&fx);
		first = fx_lock(&fx, 4, 2, run / 3, DLM_PR, DLM_F_VALBLK);
		fx_drain(&fx);
		/* Otherwise the frozen node is the new master. */
		if (!first->pending) {
			require_invalid(first);
			fx_unlock(&fx, first, 0, NULL);
			fx_drain(&fx);
		}
		if (run % 3 == 1)
			fx_cancel(&fx, waiter);
		else if (run % 3 == 2)
			fx_unlock(&fx, waiter, DLM_F_FORCEUNLOCK, NULL);
		fx_thaw(&fx);
		fx_drain(&fx);
		if (run % 3 == 0)
			require_invalid(waiter);
		end_empty();
	}
}

/* The writer is the master, and leaves: after its unlock, or holding EX. */
ATF_TC_WITHOUT_HEAD(waiter_after_leave);
ATF_TC_BODY(waiter_after_leave, tc)
{
	uint8_t b[DLM_LVB_MAX] = { 8 };
	struct fx_lock *waiter, *writer;

	for (unsigned run = 0; run < 8 * 2; run++) {
		fx_init(&fx, NODES);
		writer = hold_value(run / 2, 1);
		waiter = fx_lock(&fx, 2, 2, run / 2, DLM_PR, DLM_F_VALBLK);
		fx_drain(&fx);
		if (run % 2 == 0)
			fx_unlock(&fx, writer, DLM_F_VALBLK, b);
		fx_leave(&fx, 1);
		fx_give(&fx, 2, FX_EVENT); /* the grant comes too late */
		fx_drain(&fx);
		if (run % 2 == 0)
			ATF_REQUIRE_MSG(waiter->held == DLM_PR &&
				waiter->lvb[0] == 8 && waiter->sbflags == 0,
			    "value %u, flags %#x", waiter->lvb[0],
			    waiter->sbflags);
		else
			require_invalid(waiter);
		end_empty();
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, waiter_after_loss);
	ATF_TP_ADD_TC(tp, waiter_deferred);
	ATF_TP_ADD_TC(tp, waiter_is_late);
	ATF_TP_ADD_TC(tp, waiter_after_leave);
	ATF_TP_ADD_TC(tp, counters);
	ATF_TP_ADD_TC(tp, never_written);
	ATF_TP_ADD_TC(tp, many_holders);
	ATF_TP_ADD_TC(tp, writers);
	ATF_TP_ADD_TC(tp, failures);
	ATF_TP_ADD_TC(tp, written_by_unlock);
	ATF_TP_ADD_TC(tp, failed_and_left);
	ATF_TP_ADD_TC(tp, given_up);
	ATF_TP_ADD_TC(tp, demoted);
	ATF_TP_ADD_TC(tp, ends_in_write);
	ATF_TP_ADD_TC(tp, older_nodes);
	return atf_no_error();
}
