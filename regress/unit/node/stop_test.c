/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests which nodes are fenced at the start after `cluster stop`: exactly those
 * whose last incarnation did not report.  Also tests that a refused stop
 * changes nothing, and that nodes agree on standby.
 */

#include <atf-c.h>
#include <errno.h>

#include "regress/rig/core/fixture.h"

#define ALL (BIT(1) | BIT(2) | BIT(3))

static struct fix *
up(void)
{
	struct fix *fx = fixture_new(3);

	fixture_conf(fx)->quorum.wait_for_all = false;
	fixture_begin(fx);
	for (uint16_t id = 1; id <= 3; id++)
		fixture_node(fx, id)->norestart = true;
	return fx;
}

static bool
stops(struct fix *fx, uint16_t id)
{
	const struct fix_node *fn = fixture_node(fx, id);
	char text[256];

	return fn->stopped ||
	    (fn->node != NULL &&
		maint_stop_text(fn->node->maint, text, sizeof(text)));
}

/* Each node stays in a lockspace until mounts_end(). */
static struct fix *
stopping(void)
{
	struct fix *fx = up();

	for (uint16_t id = 1; id <= 3; id++)
		fixture_node(fx, id)->used = true;
	fixture_command(fx, 1, "cluster-stop", "");
	fixture_run(fx, SECOND);
	for (uint16_t id = 1; id <= 3; id++)
		ATF_REQUIRE(stops(fx, id));
	return fx;
}

static void
mounts_end(struct fix *fx, uint16_t id)
{
	fixture_node(fx, id)->used = false;
	fixture_run(fx, 2 * SECOND);
}

static void
power_cut(struct fix *fx)
{
	for (uint16_t id = 1; id <= 3; id++)
		if (fixture_node(fx, id)->node != NULL)
			fixture_crash(fx, id);
	fixture_run(fx, SECOND);
}

/* Starts the two other nodes, and returns whether this one is fenced. */
static bool
fenced_without(struct fix *fx, uint16_t off)
{
	unsigned before = fixture_node(fx, off)->fenced;

	for (uint16_t id = 1; id <= 3; id++)
		if (id != off)
			fixture_start(fx, id);
	fixture_settle(fx, ALL & ~BIT(off));
	fixture_run(fx, 60 * SECOND);
	return fixture_node(fx, off)->fenced > before;
}

ATF_TC_WITHOUT_HEAD(spares_each);
ATF_TC_BODY(spares_each, tc)
{
	for (uint16_t off = 1; off <= 3; off++) {
		struct fix *fx = stopping();

		mounts_end(fx, 1);
		mounts_end(fx, 2);
		fixture_run(fx, 100 * SECOND);
		/* The last mount still has its quorum. */
		ATF_REQUIRE(fixture_settled(fx, ALL));
		mounts_end(fx, 3);
		for (uint16_t id = 1; id <= 3; id++)
			ATF_REQUIRE(fixture_node(fx, id)->stopped);
		ATF_REQUIRE_MATCH("all mounts have ended",
		    fixture_node(fx, 1)->text);
		ATF_REQUIRE(!fenced_without(fx, off));
		fixture_free(fx);
	}
}

/* Only node 1 has reported. */
ATF_TC_WITHOUT_HEAD(power_cut);
ATF_TC_BODY(power_cut, tc)
{
	for (uint16_t off = 1; off <= 3; off++) {
		struct fix *fx = stopping();

		mounts_end(fx, 1);
		power_cut(fx);
		ATF_REQUIRE_EQ(off != 1, fenced_without(fx, off));
		fixture_free(fx);
	}
}

/* A report outlasts later views, and is void for the next incarnation. */
ATF_TC_WITHOUT_HEAD(started_again);
ATF_TC_BODY(started_again, tc)
{
	for (uint16_t off = 1; off <= 2; off++) {
		struct fix *fx = stopping();

		mounts_end(fx, 1);
		mounts_end(fx, 2);
		fixture_crash(fx, 2);
		fixture_start(fx, 2);
		fixture_settle(fx, ALL);
		ATF_REQUIRE(!stops(fx, 2));
		power_cut(fx);
		ATF_REQUIRE_EQ(off == 2, fenced_without(fx, off));
		fixture_free(fx);
	}
}

/* Node 1 stays off with the stop on record, while the others run and fail. */
ATF_TC_WITHOUT_HEAD(earlier_stop);
ATF_TC_BODY(earlier_stop, tc)
{
	struct fix *fx = stopping();

	for (uint16_t id = 1; id <= 3; id++)
		mounts_end(fx, id);
	ATF_REQUIRE(!fenced_without(fx, 1));
	power_cut(fx);
	ATF_REQUIRE(fenced_without(fx, 3));
	fixture_free(fx);
}

ATF_TC_WITHOUT_HEAD(newcomer);
ATF_TC_BODY(newcomer, tc)
{
	struct fix *fx = stopping();

	fixture_crash(fx, 3);
	fixture_start(fx, 3);
	fixture_settle(fx, ALL);
	mounts_end(fx, 1);
	mounts_end(fx, 2);
	ATF_REQUIRE(fixture_node(fx, 1)->stopped && !stops(fx, 3));
	ATF_REQUIRE_EQ(EIO, fixture_node(fx, 1)->result);
	fixture_free(fx);
}

/* The node that has finished must not fence the one that still writes. */
ATF_TC_WITHOUT_HEAD(two_node);
ATF_TC_BODY(two_node, tc)
{
	struct fix *fx = fixture_new(2);

	fixture_conf(fx)->quorum.two_node = true;
	fixture_begin(fx);
	fixture_node(fx, 2)->used = true;
	fixture_command(fx, 1, "cluster-stop", "");
	fixture_run(fx, 2 * SECOND);
	fixture_cut(fx, 1, 2);
	fixture_run(fx, 10 * SECOND);
	ATF_REQUIRE(fixture_node(fx, 1)->stopped);
	ATF_REQUIRE_EQ(0, fixture_node(fx, 2)->fenced);
	fixture_free(fx);
}

/* The same where the provider would give that node quorum. */
ATF_TC_WITHOUT_HEAD(provider_tie);
ATF_TC_BODY(provider_tie, tc)
{
	const struct provider_report yes = { .verdict = VERDICT_YES,
		.n = 1,
		.members = { 1 } };
	struct fix *fx = fixture_new(2);
	struct node *n;

	fixture_conf(fx)->provider.kind = PROVIDER_COROSYNC;
	fixture_begin(fx);
	fixture_node(fx, 2)->used = true;
	fixture_command(fx, 1, "cluster-stop", "");
	fixture_run(fx, 2 * SECOND);
	n = fixture_node(fx, 1)->node;
	member_report(n->member, &yes, &n->bus);
	fixture_cut(fx, 1, 2);
	fixture_run(fx, 10 * SECOND);
	ATF_REQUIRE(fixture_node(fx, 1)->stopped);
	ATF_REQUIRE_EQ(0, fixture_node(fx, 2)->fenced);
	fixture_free(fx);
}

ATF_TC_WITHOUT_HEAD(nodes_fail);
ATF_TC_BODY(nodes_fail, tc)
{
	struct fix *fx = stopping();

	fixture_crash(fx, 2);
	fixture_crash(fx, 3);
	mounts_end(fx, 1);
	fixture_run(fx, 20 * SECOND);
	ATF_REQUIRE(!fixture_node(fx, 1)->stopped);
	fixture_run(fx, 20 * SECOND);
	ATF_REQUIRE(fixture_node(fx, 1)->stopped);
	ATF_REQUIRE_EQ(EIO, fixture_node(fx, 1)->result);
	ATF_REQUIRE_MATCH("did not report", fixture_node(fx, 1)->text);
	ATF_REQUIRE(fenced_without(fx, 3));
	fixture_free(fx);
}

static void
refused(struct fix *fx, uint16_t at, const char *cmd, const char *arg,
    const char *why)
{
	fixture_command(fx, at, cmd, arg);
	fixture_run(fx, SECOND);
	ATF_REQUIRE(fixture_node(fx, at)->result != 0);
	ATF_REQUIRE_MATCH(why, fixture_node(fx, at)->text);
	for (uint16_t id = 1; id <= 3; id++)
		ATF_REQUIRE(!stops(fx, id));
}

ATF_TC_WITHOUT_HEAD(wrong_time);
ATF_TC_BODY(wrong_time, tc)
{
	const struct note old = { .type = NOTE_PEER_UP, .node = 3 };
	struct fix *fx = up();

	maint_session(fixture_node(fx, 1)->node->maint, &old);
	refused(fx, 1, "cluster-stop", "", "runs an earlier clusterd");
	refused(fx, 1, "node-standby", "3", "has no standby");
	refused(fx, 1, "node-standby", "9", "is configured");
	fixture_device(fx, FIX_FAIL);
	fixture_node(fx, 3)->used = true;
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	refused(fx, 1, "cluster-stop", "", "fence of .* is pending");
	refused(fx, 1, "node-without", "2", "quorum is lost");
	fixture_crash(fx, 2);
	fixture_run(fx, 10 * SECOND);
	refused(fx, 1, "cluster-stop", "", "has no quorum");
	refused(fx, 1, "node-standby", "1", "has no quorum");
	fixture_free(fx);
}

static bool
in_standby(struct fix *fx, uint16_t at, uint16_t id)
{
	struct maint_info ui;

	maint_info(fixture_node(fx, at)->node->maint, id, &ui);
	return ui.standby;
}

/* A node that was cut off has an older table, and the later command wins. */
ATF_TC_WITHOUT_HEAD(standby);
ATF_TC_BODY(standby, tc)
{
	struct fix *fx = up();

	fixture_node(fx, 3)->norestart = false;
	fixture_command(fx, 1, "node-standby", "2");
	fixture_run(fx, SECOND);
	ATF_REQUIRE(in_standby(fx, 3, 2));
	refused(fx, 3, "node-without", "1", "is lost if .* nodes in standby");
	fixture_split(fx, BIT(3));
	fixture_settle(fx, BIT(1) | BIT(2));
	fixture_command(fx, 2, "node-resume", "2");
	fixture_command(fx, 2, "node-standby", "3");
	fixture_heal_all(fx);
	fixture_settle(fx, ALL);
	for (uint16_t at = 1; at <= 3; at++)
		ATF_REQUIRE(!in_standby(fx, at, 2) && in_standby(fx, at, 3));
	fixture_free(fx);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, spares_each);
	ATF_TP_ADD_TC(tp, power_cut);
	ATF_TP_ADD_TC(tp, started_again);
	ATF_TP_ADD_TC(tp, earlier_stop);
	ATF_TP_ADD_TC(tp, newcomer);
	ATF_TP_ADD_TC(tp, two_node);
	ATF_TP_ADD_TC(tp, provider_tie);
	ATF_TP_ADD_TC(tp, nodes_fail);
	ATF_TP_ADD_TC(tp, wrong_time);
	ATF_TP_ADD_TC(tp, standby);
	return atf_no_error();
}
