/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the periodic checks of fence devices, with complete nodes.  Each node
 * checks each device in turn, and all nodes know all results.  Working devices
 * cause no traffic; failures and recoveries are events on every node.  An
 * operator's request is answered when all nodes have finished.
 */

#include <errno.h>
#include <stdio.h>

#include <atf-c.h>

#include "core/fencing/plan.h"
#include "regress/rig/core/fixture.h"

#define ALL (BIT(1) | BIT(2) | BIT(3))

/* Configures one switch for all nodes, and a BMC for node 1. */
static struct fix *
with_devices(unsigned n, uint64_t interval)
{
	struct fix *fx = fixture_new(n);
	struct conf *c = fixture_conf(fx);
	unsigned i;

	c->fence_test_us = interval;
	c->devices = reallocarray(c->devices, 2, sizeof(*c->devices));
	ATF_REQUIRE(c->devices != NULL);
	c->ndevices = 2;
	memset(&c->devices[1], 0, sizeof(c->devices[1]));
	strlcpy(c->devices[1].name, "zbmc", sizeof(c->devices[1].name));
	c->devices[1].timeout_us = 10 * SECOND;
	c->devices[1].ntargets = 1;
	c->devices[1].targets[0].node = 1;
	c->devices[0].ntargets = n;
	for (i = 0; i < n; i++)
		c->devices[0].targets[i].node = (uint16_t)(i + 1);
	return fx;
}

static struct fix *
started(unsigned n, uint64_t interval)
{
	struct fix *fx = with_devices(n, interval);

	fixture_begin(fx);
	return fx;
}

struct sum {
	unsigned rows, known, ok;
};

/* Counts the results that a node knows. */
static struct sum
known(struct fix *fx, uint16_t at, const char *arg)
{
	const struct node *nd = fixture_node(fx, at)->node;
	struct sum s = { 0 };
	struct device_test t;
	unsigned tester, i;

	for (tester = 0; tester < nd->conf->nnodes; tester++)
		for (i = 0; devices_get(nd->devices, tester, i, nd->now, &t);
		     i++) {
			if (!devices_match(nd->conf, &t, arg))
				continue;
			s.rows++;
			s.known += t.known;
			s.ok += t.ok;
		}
	return s;
}

static unsigned
tests(struct fix *fx, unsigned n)
{
	unsigned i, sum = 0;

	for (i = 1; i <= n; i++)
		sum += fixture_node(fx, (uint16_t)i)->tests;
	return sum;
}

ATF_TC_WITHOUT_HEAD(each_tests_each);
ATF_TC_BODY(each_tests_each, tc)
{
	struct fix *fx = started(3, 3600 * SECOND);
	struct sum s;
	uint16_t i;

	fixture_run(fx, 60 * SECOND);
	for (i = 1; i <= 3; i++) {
		ATF_CHECK_EQ(4, fixture_node(fx, i)->tests);
		ATF_CHECK_EQ(4, fixture_node(fx, i)->lives);
		s = known(fx, i, "");
		ATF_CHECK_EQ(12, s.rows);
		ATF_CHECK_EQ(12, s.known);
		ATF_CHECK_EQ(12, s.ok);
	}
	ATF_CHECK_EQ(0, fixture_together(fx));
	ATF_CHECK_EQ(0, fixture_told(fx, 1, "device"));
	/* The checks repeat hourly, and never overlap. */
	fixture_run(fx, 3700 * SECOND);
	ATF_CHECK_EQ(24, tests(fx, 3));
	fixture_run(fx, 3600 * SECOND);
	ATF_CHECK_EQ(36, tests(fx, 3));
	ATF_CHECK_EQ(0, fixture_together(fx));
	fixture_free(fx);
}

ATF_TC_WITHOUT_HEAD(no_periodic_tests);
ATF_TC_BODY(no_periodic_tests, tc)
{
	struct fix *fx = started(3, 0);

	fixture_run(fx, 4000 * SECOND);
	ATF_CHECK_EQ(0, tests(fx, 3));
	ATF_CHECK_EQ(0, known(fx, 1, "").known);
	fixture_free(fx);
}

/* Unchanged results are not sent, yet their age is known. */
ATF_TC_WITHOUT_HEAD(silence_is_success);
ATF_TC_BODY(silence_is_success, tc)
{
	struct fix *fx = started(3, 3600 * SECOND);
	const struct node *nd = fixture_node(fx, 1)->node;
	struct device_test t;
	struct order_info oi;
	uint64_t before;
	unsigned tester, i;

	fixture_run(fx, 60 * SECOND);
	order_get(nd->order, &oi);
	before = oi.delivered;
	fixture_run(fx, 5 * 3600 * SECOND);
	ATF_CHECK_EQ(6 * 12, tests(fx, 3));
	order_get(nd->order, &oi);
	ATF_CHECK_EQ(before, oi.delivered);
	for (tester = 0; tester < nd->conf->nnodes; tester++)
		for (i = 0; devices_get(nd->devices, tester, i, nd->now, &t);
		     i++)
			ATF_CHECK(nd->now - t.when <= 4500 * SECOND);
	fixture_free(fx);
}

/* Every member reports a failure once, including one that joins later. */
ATF_TC_WITHOUT_HEAD(failure_is_reported);
ATF_TC_BODY(failure_is_reported, tc)
{
	static const char fails[] =
	    "device switch cannot be used by node2 against node1: login "
	    "refused; see its password";
	struct fix *fx = with_devices(3, 3600 * SECOND);
	uint16_t i;

	fixture_node(fx, 2)->barred = true;
	fixture_begin(fx);
	fixture_run(fx, 60 * SECOND);
	for (i = 1; i <= 3; i++) {
		ATF_CHECK_EQ(1, fixture_told(fx, i, fails));
		ATF_CHECK_EQ(8, known(fx, i, "").ok);
		ATF_CHECK_EQ(12, known(fx, i, "").known);
		ATF_CHECK_EQ(0, fixture_told(fx, i, "by node3"));
	}
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	fixture_start(fx, 3);
	fixture_settle(fx, ALL);
	fixture_run(fx, 60 * SECOND);
	ATF_CHECK_EQ(1, fixture_told(fx, 3, fails));
	ATF_CHECK_EQ(1, fixture_told(fx, 1, fails));
	/* The repair is detected without an operator. */
	fixture_node(fx, 2)->barred = false;
	fixture_run(fx, 620 * SECOND);
	for (i = 1; i <= 3; i++) {
		ATF_CHECK_EQ(1,
		    fixture_told(fx, i,
			"device switch can be used by node2 again"));
		ATF_CHECK_EQ(12, known(fx, i, "").ok);
	}
	fixture_free(fx);
}

/* The results of a lost node are discarded. */
ATF_TC_WITHOUT_HEAD(lost_node_has_no_results);
ATF_TC_BODY(lost_node_has_no_results, tc)
{
	struct fix *fx = started(3, 3600 * SECOND);

	fixture_run(fx, 60 * SECOND);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	ATF_CHECK_EQ(8, known(fx, 1, "").rows);
	fixture_free(fx);
}

static uint32_t
command(struct fix *fx, uint16_t at, const char *arg)
{
	unsigned before = fixture_node(fx, at)->results;

	fixture_command(fx, at, "fence-test", arg);
	while (fixture_node(fx, at)->results == before &&
	    fixture_step(fx, fixture_now(fx) + 120 * SECOND))
		;
	ATF_REQUIRE(fixture_node(fx, at)->results > before);
	return fixture_node(fx, at)->result;
}

ATF_TC_WITHOUT_HEAD(operator_asks);
ATF_TC_BODY(operator_asks, tc)
{
	struct fix *fx = started(3, 0);
	uint64_t began;

	began = fixture_now(fx);
	ATF_CHECK_EQ(0, command(fx, 2, ""));
	ATF_CHECK_STREQ("12 tests, 0 failed", fixture_node(fx, 2)->text);
	ATF_CHECK_EQ(12, known(fx, 1, "").ok);
	ATF_CHECK_EQ(0, fixture_together(fx));
	ATF_CHECK(fixture_now(fx) - began < 20 * SECOND);

	fixture_node(fx, 3)->barred = true;
	ATF_CHECK_EQ(0, command(fx, 1, "zbmc"));
	ATF_CHECK_STREQ("3 tests, 1 failed", fixture_node(fx, 1)->text);
	ATF_CHECK_EQ(15 + 1, tests(fx, 3));
	/* Node 2 has one device, node 1 has two. */
	ATF_CHECK_EQ(0, command(fx, 1, "node2"));
	ATF_CHECK_STREQ("3 tests, 1 failed", fixture_node(fx, 1)->text);
	ATF_CHECK_EQ(0, command(fx, 1, "node1"));
	ATF_CHECK_STREQ("6 tests, 2 failed", fixture_node(fx, 1)->text);
	ATF_CHECK_EQ(ENOENT, command(fx, 1, "nothing"));
	fixture_free(fx);
}

/* A check that is already running may predate the operator's repair. */
ATF_TC_WITHOUT_HEAD(asked_while_it_runs);
ATF_TC_BODY(asked_while_it_runs, tc)
{
	struct fix *fx = started(3, 0);

	/* All nodes have announced their checks, and take turns. */
	fixture_run(fx, 5 * SECOND);
	fixture_command(fx, 1, "fence-test", "zbmc");
	while (tests(fx, 3) == 0)
		ATF_REQUIRE(fixture_step(fx, fixture_now(fx) + SECOND));
	ATF_CHECK_EQ(0, command(fx, 2, "zbmc"));
	ATF_CHECK_STREQ("3 tests, 0 failed", fixture_node(fx, 2)->text);
	ATF_CHECK_EQ(4, tests(fx, 3));
	fixture_free(fx);
}

/* Device checks work without quorum, as when a cluster is being set up. */
ATF_TC_WITHOUT_HEAD(alone);
ATF_TC_BODY(alone, tc)
{
	struct fix *fx = with_devices(3, 3600 * SECOND);

	fixture_start(fx, 1);
	fixture_run(fx, 20 * SECOND);
	ATF_CHECK_EQ(0, command(fx, 1, ""));
	ATF_CHECK_STREQ("4 tests, 0 failed", fixture_node(fx, 1)->text);
	ATF_CHECK_EQ(4, known(fx, 1, "").ok);
	fixture_free(fx);
}

/* The command is answered even if a member crashes meanwhile. */
ATF_TC_WITHOUT_HEAD(member_crashes);
ATF_TC_BODY(member_crashes, tc)
{
	struct fix *fx = started(3, 0);
	unsigned before = fixture_node(fx, 1)->results;

	fixture_command(fx, 1, "fence-test", "");
	fixture_run(fx, 300 * MS);
	fixture_crash(fx, 3);
	fixture_run(fx, 40 * SECOND);
	ATF_CHECK_EQ(before + 1, fixture_node(fx, 1)->results);
	ATF_CHECK_STREQ("8 tests, 0 failed", fixture_node(fx, 1)->text);
	fixture_free(fx);
}

static void
step_is(struct fix *fx, unsigned i, unsigned level, uint16_t device,
    uint16_t by)
{
	struct plan_step s;

	plan_step(fixture_node(fx, 2)->node->fencing, 1, i, &s);
	ATF_CHECK_EQ(level, s.level);
	ATF_REQUIRE_EQ(1, s.ndevices);
	ATF_CHECK_EQ(device, s.devices[0]);
	ATF_CHECK_EQ(by, s.by);
	/* The device's timeout, the status check, and the wait for silence. */
	ATF_CHECK_EQ(24 * SECOND + 4 * fixture_conf(fx)->heartbeat_us +
		2 * fixture_conf(fx)->failure_timeout_us,
	    s.most_us);
}

static void
now_is(struct fix *fx, uint16_t at, const char *text)
{
	const struct node *nd = fixture_node(fx, at)->node;
	struct fencing_info fi;
	char now[512];
	unsigned i;

	for (i = 0; fencing_info(nd->fencing, i, &fi); i++) {
		if (fi.state == FS_DONE)
			continue;
		plan_now(nd->fencing, i, nd->now, now, sizeof(now));
		ATF_CHECK_STREQ(text, now);
		return;
	}
	atf_tc_fail("nothing is pending");
}

/* Fencing follows the displayed plan, and all nodes know its progress. */
ATF_TC_WITHOUT_HEAD(plan);
ATF_TC_BODY(plan, tc)
{
	struct fix *fx = with_devices(3, 0);
	struct conf *c = fixture_conf(fx);
	const struct fence_record *p;
	uint16_t i;

	c->fence_tries = 2;
	c->nodes[0].nlevels = 2;
	c->nodes[0].levels[1].ndevices = 1;
	c->nodes[0].levels[1].devices[0] = 1;
	for (i = 1; i <= 3; i++)
		fixture_node(fx, i)->used = true;
	fixture_begin(fx);
	ATF_CHECK_EQ(4, plan_steps(fixture_node(fx, 2)->node->fencing, 1));
	step_is(fx, 0, 1, 0, 2);
	step_is(fx, 1, 1, 0, 3);
	step_is(fx, 2, 2, 1, 2);
	step_is(fx, 3, 2, 1, 3);

	fixture_device(fx, FIX_FAIL);
	fixture_crash(fx, 1);
	fixture_settle(fx, BIT(2) | BIT(3));
	fixture_run(fx, 100 * MS);
	now_is(fx, 3, "switch by node2 now (level 1); then switch by node3");
	fixture_run(fx, 300 * MS);
	now_is(fx, 2,
	    "switch by node3 now (level 1); failed 1 time, because device "
	    "switch: failed; then zbmc by node2");
	fixture_run(fx, 600 * MS);
	now_is(fx, 2,
	    "zbmc by node3 now (level 2); failed 3 times, because device zbmc: "
	    "failed; then you are asked, and after a pause switch by node2");
	fixture_run(fx, 300 * MS);
	now_is(fx, 3,
	    "switch by node2 in 1 s (level 1); failed 4 times, because device "
	    "zbmc: failed; then switch by node3");
	fixture_device(fx, FIX_OFF);
	fixture_run(fx, 5 * SECOND);
	p = history_at(fixture_node(fx, 3)->node->history, 0);
	ATF_REQUIRE(p != NULL);
	ATF_CHECK_STREQ("switch", p->devices);
	ATF_CHECK_STREQ("node2", p->by);
	ATF_CHECK_EQ(4, p->failed);
	fixture_free(fx);
}

/* Consecutive numbers let a client detect a missed event. */
ATF_TC_WITHOUT_HEAD(events_are_counted);
ATF_TC_BODY(events_are_counted, tc)
{
	struct fix *fx = with_devices(3, 3600 * SECOND);
	const struct node_event *e;
	unsigned i, n = 0;

	fixture_node(fx, 3)->barred = true;
	fixture_begin(fx);
	fixture_run(fx, 60 * SECOND);
	for (i = 0;
	     (e = events_at(fixture_node(fx, 1)->node->events, i)) != NULL; i++)
		if (e->kind == EVK_FENCE)
			ATF_CHECK_EQ(++n, e->kind_seq);
	ATF_CHECK_EQ(2, n);
	fixture_free(fx);
}

/* A wrong plug: some devices report "off" for a plug that does not exist. */
ATF_TC_WITHOUT_HEAD(off_but_here);
ATF_TC_BODY(off_but_here, tc)
{
	struct fix *fx = with_devices(3, 3600 * SECOND);

	fixture_node(fx, 2)->misled = true;
	fixture_begin(fx);
	fixture_run(fx, 60 * SECOND);
	ATF_CHECK_EQ(8, known(fx, 1, "").ok);
	ATF_CHECK_EQ(1,
	    fixture_told(fx, 1,
		"device zbmc cannot be used by node2 against node1: the "
		"device reports the node off, but the node runs: check its "
		"port in cluster.yaml"));
	fixture_free(fx);
}

/*
 * The plug may be right: a node without power stays a member for one failure
 * timeout.
 */
ATF_TC_WITHOUT_HEAD(off_and_not_gone);
ATF_TC_BODY(off_and_not_gone, tc)
{
	struct fix *fx = with_devices(3, 0);

	fixture_conf(fx)->failure_timeout_us = 12 * SECOND;
	fixture_begin(fx);
	fixture_node(fx, 2)->misled = true;
	fixture_command(fx, 2, "fence-test", "zbmc");
	fixture_run(fx, 12 * SECOND);
	ATF_CHECK_EQ(1, fixture_node(fx, 2)->tests);
	ATF_CHECK_EQ(0, fixture_told(fx, 2, "cannot be used"));
	fixture_run(fx, 12 * SECOND);
	ATF_CHECK_EQ(2, fixture_node(fx, 2)->tests);
	ATF_CHECK_EQ(1, fixture_told(fx, 2, "cannot be used"));
	fixture_free(fx);
}

/* Node 2 has found node 1 off once, and repeats its test in 15 seconds. */
static struct fix *
start_with_one_off(void)
{
	struct fix *fx = with_devices(3, 0);

	fixture_conf(fx)->failure_timeout_us = 12 * SECOND;
	fixture_begin(fx);
	fixture_node(fx, 2)->misled = true;
	fixture_command(fx, 2, "fence-test", "zbmc");
	fixture_run(fx, 2 * SECOND);
	ATF_REQUIRE_EQ(1, fixture_node(fx, 2)->tests);
	return fx;
}

/* Each of the two tests meets another power loss. */
ATF_TC_WITHOUT_HEAD(off_twice);
ATF_TC_BODY(off_twice, tc)
{
	struct fix *fx = start_with_one_off();

	fixture_stop(fx, 1);
	fixture_settle(fx, BIT(2) | BIT(3));
	fixture_start(fx, 1);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(3));
	fixture_run(fx, 20 * SECOND);
	ATF_CHECK_EQ(2, fixture_node(fx, 2)->tests);
	ATF_CHECK_EQ(0, fixture_told(fx, 2, "cannot be used"));
	fixture_free(fx);
}

/* A provider can keep a node without power in the view for much longer. */
ATF_TC_WITHOUT_HEAD(off_and_silent);
ATF_TC_BODY(off_and_silent, tc)
{
	struct fix *fx = start_with_one_off();
	struct node *tester = fixture_node(fx, 2)->node;
	struct note note = { .type = NOTE_PEER_HEARD, .node = 1 };

	devices_note(tester->devices, &note, &tester->bus);
	fixture_run(fx, 60 * SECOND);
	ATF_CHECK_EQ(0, fixture_told(fx, 2, "cannot be used"));
	note.peer_heard.heard = true;
	devices_note(tester->devices, &note, &tester->bus);
	fixture_run(fx, 20 * SECOND);
	ATF_CHECK_EQ(1, fixture_told(fx, 2, "cannot be used"));
	fixture_free(fx);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, off_twice);
	ATF_TP_ADD_TC(tp, off_and_silent);
	ATF_TP_ADD_TC(tp, plan);
	ATF_TP_ADD_TC(tp, off_but_here);
	ATF_TP_ADD_TC(tp, off_and_not_gone);
	ATF_TP_ADD_TC(tp, asked_while_it_runs);
	ATF_TP_ADD_TC(tp, events_are_counted);
	ATF_TP_ADD_TC(tp, each_tests_each);
	ATF_TP_ADD_TC(tp, no_periodic_tests);
	ATF_TP_ADD_TC(tp, silence_is_success);
	ATF_TP_ADD_TC(tp, failure_is_reported);
	ATF_TP_ADD_TC(tp, lost_node_has_no_results);
	ATF_TP_ADD_TC(tp, operator_asks);
	ATF_TP_ADD_TC(tp, alone);
	ATF_TP_ADD_TC(tp, member_crashes);
	return atf_no_error();
}
