/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves when a node with a lossy link goes, stays and returns (member_sick.c).
 * Machine 0 is the leader, and the lossy one.  The simulator's world "sick" has
 * the other kinds of bad links.
 */

#include "core/common/version.h"
#include "regress/rig/core/site.h"

#define TIMEOUT (700 * MS)
#define THREE	0x07
#define FIVE	0x1f

static struct site *
start(uint64_t seed, unsigned configured, unsigned running)
{
	struct site *s = site_new(seed);

	site_conf(s, configured);
	site_boot(s, running);
	SITE_REQUIRE(s, site_settle(s, running, 10 * SECOND));
	site_run(s, 5 * SECOND);
	return s;
}

static uint64_t
get_epoch(const struct site *s, unsigned at)
{
	return member_view(s->m[at].node->member)->epoch;
}

static bool
is_member(const struct site *s, unsigned at, unsigned machine)
{
	return view_find(member_view(s->m[at].node->member),
		   s->m[machine].id) != NULL;
}

/* The machine stays in the view for a minute of this loss. */
static void
expect_tolerated(struct site *s, unsigned loss)
{
	unsigned deaths = s->m[0].deaths;

	s->m[0].loss = loss;
	for (unsigned i = 0; i < 60; i++) {
		site_run(s, SECOND);
		SITE_REQUIRE(s, is_member(s, 1, 0) && s->m[0].deaths == deaths);
	}
}

/* Returns how long the machine waits for its return after the repair. */
static uint64_t
expel_and_repair(struct site *s, unsigned all, unsigned loss)
{
	uint64_t epoch, repaired;
	unsigned i;

	s->m[0].loss = loss;
	SITE_REQUIRE(s, site_settle(s, all & ~BIT(0), 30 * TIMEOUT));
	epoch = get_epoch(s, 1);
	site_run(s, 20 * SECOND);
	SITE_REQUIRE(s, get_epoch(s, 1) == epoch);
	EACH(i, all & ~BIT(0))
	SITE_REQUIRE(s, s->m[i].deaths == 0);
	s->m[0].loss = 0;
	repaired = s->now;
	SITE_REQUIRE(s, site_settle(s, all, 30 * SECOND));
	return s->now - repaired;
}

ATF_TC_WITHOUT_HEAD(leader_goes);
ATF_TC_BODY(leader_goes, tc)
{
	static const unsigned losses[] = { 500, 850, 910, 990 };
	struct site *s;
	unsigned all;

	for (unsigned i = 0; i < 4 * NITEMS(losses); i++) {
		all = i / NITEMS(losses) % 2 == 0 ? THREE : FIVE;
		s = start(i, all, all);
		expel_and_repair(s, all, losses[i % NITEMS(losses)]);
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(delay_grows);
ATF_TC_BODY(delay_grows, tc)
{
	struct site *s = start(1, THREE, THREE);
	uint64_t first = expel_and_repair(s, THREE, 600);

	expel_and_repair(s, THREE, 600);
	SITE_REQUIRE(s, expel_and_repair(s, THREE, 600) > first + 4 * TIMEOUT);
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(moderate_loss);
ATF_TC_BODY(moderate_loss, tc)
{
	struct site *s = start(1, THREE, THREE);
	uint64_t epoch = get_epoch(s, 1);
	struct link_info info;

	link_get(s->m[0].node->link, 2, 0, &info);
	ATF_CHECK_STREQ("good", info.quality);
	expect_tolerated(s, 200);
	ATF_CHECK_EQ(epoch, get_epoch(s, 1));
	link_get(s->m[0].node->link, 2, 0, &info);
	ATF_CHECK_STREQ("impaired", info.quality);
	site_free(s);
}

/*
 * link_quality.2: when a cable returns, each kernel queues datagrams for up to
 * a second, until its next ARP request.  No hold follows from those late beats.
 */
ATF_TC_WITHOUT_HEAD(cable_returns);
ATF_TC_BODY(cable_returns, tc)
{
	uint64_t own, others;
	struct site *s;

	for (unsigned i = 0; i < 25; i++) {
		s = start(i, THREE, THREE);
		site_plug(s, BIT(0), false);
		SITE_REQUIRE(s, site_settle(s, BIT(1) | BIT(2), 2 * TIMEOUT));
		site_run(s, SECOND);
		own = i % 5 * 250 * MS;
		others = i / 5 * 250 * MS;
		s->m[0].holds_output = s->now + own;
		s->m[0].holds_input = s->now + others;
		site_plug(s, BIT(0), true);
		site_run(s, MAX(own, others));
		SITE_REQUIRE(s, site_settle(s, THREE, 2 * TIMEOUT));
		site_free(s);
	}
}

/* A link that returns in one direction only is still rated poor. */
ATF_TC_WITHOUT_HEAD(half_returns);
ATF_TC_BODY(half_returns, tc)
{
	struct site *s = start(1, THREE, THREE);
	struct link_info info;

	site_plug(s, BIT(0), false);
	site_run(s, 3 * TIMEOUT);
	s->m[0].loss = 1000;
	site_plug(s, BIT(0), true);
	site_run(s, 4 * TIMEOUT);
	link_get(s->m[1].node->link, 1, 0, &info);
	ATF_CHECK_STREQ("poor", info.quality);
	site_free(s);
}

/*
 * A link holds all datagrams for 500 ms again and again, and loses none.  Each
 * stall ends like an outage, but only the first may be excused.
 */
ATF_TC_WITHOUT_HEAD(repeated_stalls);
ATF_TC_BODY(repeated_stalls, tc)
{
	struct site *s;

	for (unsigned i = 0; i < 12; i++) {
		s = start(i, THREE, THREE);
		for (unsigned n = 0; is_member(s, 1, 0); n++) {
			SITE_REQUIRE(s, n < 10);
			s->m[0].holds_output = s->now + 500 * MS;
			s->m[0].holds_input = s->now + 500 * MS;
			site_run(s, (700 + i % 3 * 100) * MS);
		}
		SITE_REQUIRE(s, is_member(s, 1, 2) && s->m[1].deaths == 0);
		site_free(s);
	}
}

/* Stalls machine 0's link periodically for a minute.  All times are in ms. */
static unsigned
measure_poor_time(uint64_t seed, unsigned loss, unsigned stall, unsigned period)
{
	struct site *s = start(seed, THREE, THREE);
	struct link_info info;
	unsigned poor = 0;

	s->m[0].loss = loss;
	for (unsigned ms = 0; ms < 60000; ms += 100) {
		if (ms % period == 0) {
			s->m[0].holds_output = s->now + stall * MS;
			s->m[0].holds_input = s->now + stall * MS;
		}
		site_run(s, 100 * MS);
		link_get(s->m[1].node->link, 1, 0, &info);
		if (info.up && strcmp(info.quality, "poor") == 0)
			poor += 100;
	}
	site_free(s);
	return poor;
}

/* A link that was not good between its stalls gets no exception either. */
ATF_TC_WITHOUT_HEAD(long_or_lossy_stalls);
ATF_TC_BODY(long_or_lossy_stalls, tc)
{
	for (unsigned i = 0; i < 4; i++) {
		ATF_CHECK(measure_poor_time(i, 0, 2500, 3000) > 10000);
		ATF_CHECK(measure_poor_time(i, 250, 500, 3500) > 10000);
	}
}

/* member_sick.2 */
ATF_TC_WITHOUT_HEAD(quorum_keeps_it);
ATF_TC_BODY(quorum_keeps_it, tc)
{
	struct site *s = start(1, FIVE, THREE);

	expect_tolerated(s, 400);
	SITE_REQUIRE(s, site_primary(s, 1));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(quorum_needs_it_back);
ATF_TC_BODY(quorum_needs_it_back, tc)
{
	struct site *s = start(1, THREE, THREE);

	s->m[0].loss = 450;
	SITE_REQUIRE(s, site_settle(s, BIT(1) | BIT(2), 20 * SECOND));
	site_run(s, 5 * SECOND);
	site_off(s, BIT(2));
	SITE_REQUIRE(s, site_settle(s, BIT(0) | BIT(1), 20 * SECOND));
	expect_tolerated(s, 400);
	site_free(s);
}

/* member_sick.1 */
ATF_TC_WITHOUT_HEAD(earlier_release);
ATF_TC_BODY(earlier_release, tc)
{
	struct site *s = site_new(1);

	site_conf(s, FIVE);
	s->m[4].lacks = FEATURE_SICK;
	site_boot(s, FIVE);
	SITE_REQUIRE(s, site_settle(s, FIVE, 10 * SECOND));
	expect_tolerated(s, 400);
	site_off(s, BIT(4));
	SITE_REQUIRE(s, site_settle(s, BIT(1) | BIT(2) | BIT(3), 20 * SECOND));
	site_free(s);
}

static bool
is_fence_open(const struct site *s)
{
	struct fencing_info fi;

	for (unsigned i = 0; fencing_info(s->m[1].node->fencing, i, &fi); i++)
		if (fi.blocks)
			return true;
	return false;
}

ATF_TC_WITHOUT_HEAD(fence_needs_it_back);
ATF_TC_BODY(fence_needs_it_back, tc)
{
	struct site *s = site_new(1);

	s->unfences = s->fences_fail = true;
	site_conf(s, THREE);
	site_boot(s, THREE);
	SITE_REQUIRE(s, site_settle(s, THREE, 10 * SECOND));
	site_join(s, 0, "vol", true);
	s->m[0].loss = 500;
	while (is_member(s, 1, 0) && s->now < 60 * SECOND)
		site_run(s, MS);
	site_off(s, BIT(0));
	site_run(s, 5 * SECOND);
	SITE_REQUIRE(s, is_fence_open(s));
	site_boot(s, BIT(0));
	site_run(s, 10 * SECOND);
	SITE_REQUIRE(s, !is_fence_open(s) && !is_member(s, 1, 0));
	site_free(s);
}

static bool
is_in_lockspace(const struct site *s, unsigned i)
{
	struct ls_info ls;

	return lspace_info(s->m[i].node->lspace, 0, &ls) && ls.joined;
}

/* Machine 0 is expelled with a mount, and returns to end its manual fence. */
static struct site *
start_probation(uint64_t seed)
{
	struct site *s = site_new(seed);
	struct conf *c = site_conf(s, THREE);
	char why[256];

	c->fence_manual = true;
	conf_hash(c);
	site_boot(s, THREE);
	SITE_REQUIRE(s, site_settle(s, THREE, 10 * SECOND));
	site_run(s, 5 * SECOND);
	site_join(s, 0, "vol", true);
	s->m[0].loss = 450;
	while (is_member(s, 1, 0) && s->now < 60 * SECOND)
		site_run(s, MS);
	SITE_REQUIRE(s, is_fence_open(s));
	site_boot(s, BIT(0));
	site_join(s, 0, "vol", true);
	while (!site_primary(s, 0) && s->now < 90 * SECOND)
		site_run(s, MS);
	SITE_REQUIRE(s,
	    member_explain_admission(s->m[0].node->member, 1, why,
		sizeof(why)));
	ATF_CHECK(strstr(why, "m0 joins no lockspace") != NULL);
	return s;
}

/* member_sick.6 */
ATF_TC_WITHOUT_HEAD(probation_spares_a_fence);
ATF_TC_BODY(probation_spares_a_fence, tc)
{
	for (unsigned seed = 1; seed <= 4; seed++) {
		struct site *s = start_probation(seed);

		while (!is_member(s, 1, 0) && s->now < 90 * SECOND)
			site_run(s, MS);
		s->m[0].loss = 600;
		for (unsigned i = 0; i < 300; i++) {
			site_run(s, 100 * MS);
			SITE_REQUIRE(s, !is_fence_open(s));
		}
		SITE_REQUIRE(s, !is_member(s, 1, 0));
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(probation_ends);
ATF_TC_BODY(probation_ends, tc)
{
	/* Clean links; links that are neither clean nor poor; quorum. */
	static const struct {
		unsigned loss, off, timeouts;
	} ends[] = { { 0, 0, 7 }, { 150, 0, 9 }, { 150, BIT(2), 4 } };

	for (unsigned i = 0; i < NITEMS(ends); i++) {
		struct site *s = start_probation(1);

		s->m[0].loss = ends[i].loss;
		site_run(s, TIMEOUT / 2);
		SITE_REQUIRE(s, !is_in_lockspace(s, 0));
		site_off(s, ends[i].off);
		site_run(s, ends[i].timeouts * TIMEOUT - TIMEOUT / 2);
		SITE_REQUIRE(s, is_in_lockspace(s, 0));
		site_free(s);
	}
}

/*
 * member_sick.7.  Machine 0 crashes with a mount until its hold is the longest.
 * No fence completes: the agents fail, or the operator would have to confirm.
 */
static struct site *
start_flapping(bool manual, unsigned old)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, THREE);
	unsigned i;

	c->fence_manual = manual;
	conf_hash(c);
	s->unfences = s->fences_fail = true;
	EACH(i, old)
	s->m[i].lacks = FEATURE_0_4;
	site_boot(s, THREE);
	for (i = 0; i < 7; i++) {
		SITE_REQUIRE(s, site_settle(s, THREE, 30 * SECOND));
		site_join(s, 0, "vol", true);
		for (unsigned k = 0; !is_in_lockspace(s, 0); k++) {
			SITE_REQUIRE(s, k < 300);
			site_run(s, 100 * MS);
		}
		site_off(s, BIT(0));
		SITE_REQUIRE(s, site_settle(s, BIT(1) | BIT(2), 10 * SECOND));
		SITE_REQUIRE(s, is_fence_open(s));
		site_boot(s, BIT(0));
	}
	site_join(s, 0, "vol", true);
	site_run(s, 2 * TIMEOUT);
	return s;
}

ATF_TC_WITHOUT_HEAD(hold_delays_only_lockspaces);
ATF_TC_BODY(hold_delays_only_lockspaces, tc)
{
	for (unsigned manual = 0; manual < 2; manual++) {
		struct site *s = start_flapping(manual, 0);

		SITE_REQUIRE(s, !is_fence_open(s));
		site_run(s, 12 * TIMEOUT);
		SITE_REQUIRE(s, is_member(s, 1, 0) && !is_in_lockspace(s, 0));
		site_run(s, 4 * TIMEOUT);
		SITE_REQUIRE(s, is_in_lockspace(s, 0));
		site_free(s);
	}
}

/* A joiner of 0.3 is admitted at once; a member of 0.3 keeps the hold. */
ATF_TC_WITHOUT_HEAD(hold_beside_0_3);
ATF_TC_BODY(hold_beside_0_3, tc)
{
	for (unsigned old = 0; old < 3; old += 2) {
		struct site *s = start_flapping(true, BIT(old));

		SITE_REQUIRE(s, is_fence_open(s) == (old == 2));
		SITE_REQUIRE(s, site_settle(s, THREE, 16 * TIMEOUT));
		SITE_REQUIRE(s, s->m[1].deaths + s->m[2].deaths == 0);
		site_free(s);
	}
}

/* Machine 0 loses its network as soon as the members stop to admit it. */
static void
break_admission(struct site *s, unsigned machine)
{
	if (machine == 1 && member_unsettled(s->m[1].node->member))
		s->m[0].unplugged = true;
}

/* Returns how long machine 0 waits to end its fence after so many failures. */
static uint64_t
fail_admissions(struct site *s, unsigned failures)
{
	uint64_t waited = 0;

	site_join(s, 0, "vol", true);
	site_run(s, 10 * TIMEOUT);
	site_off(s, BIT(0));
	SITE_REQUIRE(s, site_settle(s, BIT(1) | BIT(2), 10 * SECOND));
	site_boot(s, BIT(0));
	for (unsigned i = 0; i < failures; i++) {
		s->oracle = break_admission;
		for (unsigned k = 0; !s->m[0].unplugged; k++) {
			SITE_REQUIRE(s, k < 300);
			site_run(s, 100 * MS);
		}
		s->oracle = NULL;
		site_run(s, 2 * TIMEOUT);
		SITE_REQUIRE(s, is_fence_open(s));
		site_plug(s, BIT(0), true);
	}
	for (; is_fence_open(s) && waited < 30 * SECOND; waited += 10 * MS)
		site_run(s, 10 * MS);
	site_run(s, 20 * TIMEOUT);
	SITE_REQUIRE(s, site_settle(s, THREE, 30 * SECOND));
	return waited;
}

/* H4 of member_hold.c.  Each success resets the count. */
ATF_TC_WITHOUT_HEAD(failed_admissions);
ATF_TC_BODY(failed_admissions, tc)
{
	static const struct {
		unsigned failures, timeouts;
	} rows[] = { { 2, 4 }, { 1, 0 }, { 3, 8 } };

	/* The joiner is old, a member is old, or no machine is. */
	for (unsigned old = 0; old <= 4; old += 2) {
		struct site *s = site_new(1);
		struct conf *c = site_conf(s, THREE);

		c->fence_manual = true;
		conf_hash(c);
		s->m[old].lacks = FEATURE_0_5;
		site_boot(s, THREE);
		SITE_REQUIRE(s, site_settle(s, THREE, 10 * SECOND));
		for (unsigned i = 0; i < NITEMS(rows); i++)
			ATF_CHECK_EQ_MSG(old == 2 ? 0 : rows[i].timeouts,
			    fail_admissions(s, rows[i].failures) / TIMEOUT,
			    "old %u, row %u", old, i);
		SITE_REQUIRE(s, s->m[1].deaths + s->m[2].deaths == 0);
		site_free(s);
	}
}

/* Both ends name the reason. */
ATF_TC_WITHOUT_HEAD(hold_is_explained);
ATF_TC_BODY(hold_is_explained, tc)
{
	struct site *s = start(1, THREE, THREE);
	char why[256];

	s->m[0].loss = 500;
	SITE_REQUIRE(s, site_settle(s, BIT(1) | BIT(2), 30 * TIMEOUT));
	s->m[0].loss = 150;
	site_run(s, 4 * TIMEOUT);
	SITE_REQUIRE(s,
	    member_explain_admission(s->m[1].node->member, 1, why,
		sizeof(why)));
	ATF_CHECK_STREQ("m0 must wait to join, because its links to most "
			"members are or were bad",
	    why);
	SITE_REQUIRE(s,
	    member_explain_admission(s->m[0].node->member, 2, why,
		sizeof(why)));
	ATF_CHECK_STREQ("m1 does not admit m0, because its links to most "
			"members are or were bad",
	    why);
	ATF_CHECK(!member_explain_admission(s->m[1].node->member, 3, why,
	    sizeof(why)));
	site_free(s);
}

/* The link between two sites is lossy.  Each node has two accusers. */
ATF_TC_WITHOUT_HEAD(tie_breaker);
ATF_TC_BODY(tie_breaker, tc)
{
	const unsigned outer = BIT(0) | BIT(3), inner = BIT(1) | BIT(2);
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, outer | inner);
	unsigned i;

	c->quorum.tie = TIE_LOWEST;
	conf_hash(c);
	site_boot(s, outer | inner);
	SITE_REQUIRE(s, site_settle(s, outer | inner, 10 * SECOND));
	site_run(s, 5 * SECOND);
	EACH(i, inner)
	{
		s->m[i].loss = 450;
		s->m[i].spared = inner;
	}
	SITE_REQUIRE(s, site_settle(s, outer, 20 * SECOND));
	SITE_REQUIRE(s, s->m[0].deaths + s->m[3].deaths == 0);
	site_free(s);
}

/* Two of the three nodes have quorum only with the disk. */
static struct site *
start_with_disk(void)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, THREE);

	c->quorum.device_votes = 2;
	c->qdevice.timeout_us = SECOND;
	conf_hash(c);
	site_boot(s, THREE);
	SITE_REQUIRE(s, site_settle(s, THREE, 10 * SECOND));
	site_run(s, 10 * SECOND);
	return s;
}

/* member_sick.5: the healthy nodes agree if only one reaches the disk. */
ATF_TC_WITHOUT_HEAD(one_lacks_disk);
ATF_TC_BODY(one_lacks_disk, tc)
{
	for (unsigned roles = 0; roles < 6; roles++) {
		unsigned lossy = roles % 3, lacks = (lossy + 1 + roles / 3) % 3;
		unsigned other = 3 - lossy - lacks;
		struct site *s = start_with_disk();

		s->m[lacks].no_disk = true;
		site_run(s, 10 * SECOND);
		s->m[lossy].loss = 400;
		for (unsigned i = 0; i < 600; i++) {
			site_run(s, 100 * MS);
			SITE_REQUIRE(s,
			    s->m[lacks].deaths + s->m[other].deaths == 0);
			SITE_REQUIRE(s, is_member(s, other, lacks));
		}
		site_free(s);
	}
}

/* The first failed write shows that the disk cannot vote. */
ATF_TC_WITHOUT_HEAD(read_only_disk);
ATF_TC_BODY(read_only_disk, tc)
{
	struct site *s = start_with_disk();
	unsigned losses = 0;
	bool primary = true;

	s->disk_read_only = true;
	s->m[2].loss = 400;
	for (unsigned i = 0; i < 120000; i++) {
		site_run(s, MS);
		losses +=
		    primary && !member_view(s->m[0].node->member)->primary;
		primary = member_view(s->m[0].node->member)->primary;
	}
	ATF_CHECK_MSG(primary && losses <= 1, "%u losses of quorum", losses);
	site_free(s);
}

/* A write that failed in a past outage must not turn the rule off. */
ATF_TC_WITHOUT_HEAD(disk_is_back);
ATF_TC_BODY(disk_is_back, tc)
{
	for (unsigned lossy = 0; lossy < 3; lossy++) {
		struct site *s = start_with_disk();
		unsigned i, other = (lossy + 1) % 3;

		site_plug(s, THREE, false);
		EACH(i, THREE)
		s->m[i].no_disk = true;
		site_run(s, 10 * SECOND);
		site_plug(s, THREE, true);
		SITE_REQUIRE(s, site_settle(s, THREE, 20 * SECOND));
		EACH(i, THREE)
		s->m[i].no_disk = false;
		site_run(s, 20 * SECOND);
		s->m[lossy].loss = 400;
		for (i = 0; i < 300 && is_member(s, other, lossy); i++)
			site_run(s, 100 * MS);
		SITE_REQUIRE(s, !is_member(s, other, lossy));
		SITE_REQUIRE(s, is_member(s, other, (lossy + 2) % 3));
		site_free(s);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, leader_goes);
	ATF_TP_ADD_TC(tp, delay_grows);
	ATF_TP_ADD_TC(tp, moderate_loss);
	ATF_TP_ADD_TC(tp, cable_returns);
	ATF_TP_ADD_TC(tp, half_returns);
	ATF_TP_ADD_TC(tp, repeated_stalls);
	ATF_TP_ADD_TC(tp, long_or_lossy_stalls);
	ATF_TP_ADD_TC(tp, quorum_keeps_it);
	ATF_TP_ADD_TC(tp, quorum_needs_it_back);
	ATF_TP_ADD_TC(tp, earlier_release);
	ATF_TP_ADD_TC(tp, fence_needs_it_back);
	ATF_TP_ADD_TC(tp, probation_spares_a_fence);
	ATF_TP_ADD_TC(tp, probation_ends);
	ATF_TP_ADD_TC(tp, hold_delays_only_lockspaces);
	ATF_TP_ADD_TC(tp, hold_beside_0_3);
	ATF_TP_ADD_TC(tp, failed_admissions);
	ATF_TP_ADD_TC(tp, hold_is_explained);
	ATF_TP_ADD_TC(tp, tie_breaker);
	ATF_TP_ADD_TC(tp, one_lacks_disk);
	ATF_TP_ADD_TC(tp, read_only_disk);
	ATF_TP_ADD_TC(tp, disk_is_back);
	return atf_no_error();
}
