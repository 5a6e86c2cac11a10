/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, over many seeds, how quorum returns.  After a switch reboots, no
 * member exits or is fenced, and the wait for late members is bounded.  Of two
 * nodes with a quorum disk, only the last survivor may continue alone after a
 * restart.
 */

#include "regress/rig/core/site.h"

#define SEEDS 18

/* Forms a view of 3 to 5 machines, then cuts all links for a while. */
static struct site *
outage(uint64_t seed, unsigned *all, uint64_t watchdog)
{
	struct site *s = site_new(seed);
	struct conf *c;

	*all = BIT(3 + seed % 3) - 1;
	c = site_conf(s, *all);
	/*
	 * Even seeds: a reload has removed the watchdog, but one is still
	 * armed.
	 */
	if (seed % 2 == 0) {
		s->m[1].watchdog_us = watchdog;
	} else if (watchdog != 0) {
		c->devices[0].driver = DRIVER_WATCHDOG;
		c->devices[0].timeout_us = watchdog;
	}
	site_boot(s, *all);
	SITE_REQUIRE(s, site_settle(s, *all, 5 * SECOND));
	if (watchdog != 0)
		site_run(s, 100 * MS); /* until all know of the watchdog */
	site_plug(s, *all, false);
	site_run(s, 2 * SECOND + site_draw(s, watchdog != 0 ? 1 : 6 * SECOND));
	return s;
}

ATF_TC_WITHOUT_HEAD(switch_reboots);
ATF_TC_BODY(switch_reboots, tc)
{
	unsigned all, down, i;
	struct site *s;
	uint64_t seed;

	for (seed = 1; seed <= SEEDS; seed++) {
		s = outage(seed, &all, 0);
		for (down = all; down != 0; down &= ~BIT(i)) {
			i = (unsigned)site_draw(s, 5);
			site_plug(s, BIT(i), true);
			if ((down & BIT(i)) != 0 && down != BIT(i))
				site_run(s,
				    site_draw(s, 1 + seed % 2 * SECOND));
		}
		SITE_REQUIRE(s, site_settle(s, all, 2 * SECOND));
		/* After the next outage, the nodes wait again. */
		site_plug(s, all, false);
		site_run(s, 6 * SECOND);
		site_plug(s, all & ~BIT(0), true);
		site_run(s, 4 * SECOND);
		site_plug(s, BIT(0), true);
		SITE_REQUIRE(s, site_settle(s, all, 2 * SECOND));
		EACH(i, all)
		SITE_REQUIRE(s, s->m[i].deaths + s->m[i].fences == 0);
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(wait_is_bounded);
ATF_TC_BODY(wait_is_bounded, tc)
{
	unsigned all, rest;
	struct site *s;
	uint64_t seed;

	for (seed = 1; seed <= SEEDS; seed++) {
		s = outage(seed, &all, 0);
		rest = all & ~BIT(site_draw(s, 3));
		site_plug(s, rest, true);
		if (seed % 2 == 0) {
			/* The links fail again, which starts no second wait. */
			site_run(s, 2 * SECOND);
			site_plug(s, all, false);
			site_run(s, 3 * SECOND);
			site_plug(s, rest, true);
		}
		SITE_REQUIRE(s,
		    site_settle(s, rest, (seed % 2 == 0 ? 2 : 6) * SECOND));
		site_free(s);
	}
}

/* With a 10 s watchdog, the engine is killed 5 s after its lease expires. */
ATF_TC_WITHOUT_HEAD(watchdog_comes_first);
ATF_TC_BODY(watchdog_comes_first, tc)
{
	struct site *s;
	uint64_t seed;
	unsigned all;

	for (seed = 1; seed <= SEEDS / 3; seed++) {
		s = outage(seed, &all, 10 * SECOND);
		site_plug(s, all & ~BIT(2), true);
		SITE_REQUIRE(s, site_settle(s, all & ~BIT(2), 3 * SECOND));
		site_free(s);
	}
}

/* No wait while another node joins, or for a member that has restarted. */
ATF_TC_WITHOUT_HEAD(no_needless_wait);
ATF_TC_BODY(no_needless_wait, tc)
{
	struct site *s;
	uint64_t seed;

	for (seed = 1; seed <= SEEDS / 3; seed++) {
		s = site_new(seed);
		(void)site_conf(s, 0x1f);
		site_boot(s, 0x0f);
		SITE_REQUIRE(s, site_settle(s, 0x0f, 5 * SECOND));
		site_off(s, BIT(3));
		site_run(s, 600 * MS + site_draw(s, 100 * MS));
		site_boot(s, BIT(4));
		SITE_REQUIRE(s, site_settle(s, 0x17, 1500 * MS));
		site_off(s, 0x14);
		site_run(s, 2 * SECOND);
		site_boot(s, 0x14);
		SITE_REQUIRE(s, site_settle(s, 0x17, 1500 * MS));
		site_free(s);
	}
}

/* A cluster with a long failure timeout.  Two machines get a quorum disk. */
static struct site *
start_patient(uint64_t seed, unsigned all, uint64_t on_join_delay)
{
	struct site *s = site_new(seed);
	struct conf *c = site_conf(s, all);

	c->heartbeat_us = 500 * MS;
	c->failure_timeout_us = c->stall_timeout_us = 30 * SECOND;
	c->fence_on_join_delay_us = on_join_delay;
	c->quorum.device_votes = all == 3;
	c->qdevice.timeout_us = 2 * SECOND;
	site_boot(s, all);
	SITE_REQUIRE(s, site_settle(s, all, 20 * SECOND));
	site_run(s, 20 * SECOND);
	return s;
}

/* The quorum disk is behind the same switch. */
static void
set_ports(struct site *s, unsigned mask, bool forward)
{
	unsigned i;

	site_plug(s, mask, forward);
	EACH(i, mask)
	s->m[i].no_disk = !forward;
}

/* Each machine is the late one in turn: 28 s late, and then for good. */
static void
check_late_port(struct site *s, unsigned all, unsigned late)
{
	unsigned i;

	set_ports(s, all, false);
	site_run(s, 150 * SECOND);
	set_ports(s, all & ~late, true);
	site_run(s, 28 * SECOND);
	set_ports(s, late, true);
	SITE_REQUIRE(s, site_settle(s, all, 5 * SECOND));
	site_run(s, 20 * SECOND);
	EACH(i, all)
	SITE_REQUIRE(s, s->m[i].deaths + s->m[i].fences == 0);
	set_ports(s, all, false);
	site_run(s, 150 * SECOND);
	set_ports(s, all & ~late, true);
	SITE_REQUIRE(s, site_settle(s, all & ~late, 40 * SECOND));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(late_port);
ATF_TC_BODY(late_port, tc)
{
	for (unsigned i = 0; i < 3; i++)
		check_late_port(start_patient(i + 1, 7, 5 * SECOND), 7, BIT(i));
}

ATF_TC_WITHOUT_HEAD(late_port_of_pair);
ATF_TC_BODY(late_port_of_pair, tc)
{
	for (unsigned i = 0; i < 2; i++)
		check_late_port(start_patient(i + 1, 3, 5 * SECOND), 3, BIT(i));
}

/* Two of three machines need the disk, and no poll has found it back yet. */
ATF_TC_WITHOUT_HEAD(unpolled_device);
ATF_TC_BODY(unpolled_device, tc)
{
	for (unsigned i = 0; i < 3; i++) {
		struct site *s = site_new(i + 1);
		struct conf *c = site_conf(s, 7);

		c->quorum.device_votes = 2;
		c->qdevice.timeout_us = SECOND;
		c->fence_on_join_delay_us = 5 * SECOND;
		site_boot(s, 7);
		SITE_REQUIRE(s, site_settle(s, 7, 10 * SECOND));
		site_run(s, 2 * SECOND);
		set_ports(s, 7, false);
		site_run(s, (20 + i) * SECOND);
		set_ports(s, 3, true);
		site_run(s, 3 * SECOND);
		SITE_REQUIRE(s, !site_primary(s, 0) && !site_primary(s, 1));
		set_ports(s, 4, true);
		SITE_REQUIRE(s, site_settle(s, 7, 3 * SECOND));
		site_free(s);
	}
}

/* Two of four machines meet long before the others.  The disk stays away. */
ATF_TC_WITHOUT_HEAD(absent_device);
ATF_TC_BODY(absent_device, tc)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, 0xf);

	c->quorum.device_votes = 1;
	c->qdevice.timeout_us = SECOND;
	c->fence_on_join_delay_us = 5 * SECOND;
	site_boot(s, 0xf);
	SITE_REQUIRE(s, site_settle(s, 0xf, 10 * SECOND));
	site_run(s, 2 * SECOND);
	set_ports(s, 0xf, false);
	site_run(s, 20 * SECOND);
	site_plug(s, 3, true);
	site_run(s, 20 * SECOND);
	site_plug(s, 4, true);
	site_run(s, 3 * SECOND);
	SITE_REQUIRE(s, !site_primary(s, 0));
	site_plug(s, 8, true);
	SITE_REQUIRE(s, site_settle(s, 0xf, 3 * SECOND));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(no_delay);
ATF_TC_BODY(no_delay, tc)
{
	struct site *s = start_patient(1, 7, 0);

	set_ports(s, 7, false);
	site_run(s, 40 * SECOND);
	set_ports(s, 3, true);
	SITE_REQUIRE(s, site_settle(s, 3, 4 * SECOND));
	site_free(s);
}

/* H2.  An earlier outage of the disk does not count. */
ATF_TC_WITHOUT_HEAD(failover_does_not_wait);
ATF_TC_BODY(failover_does_not_wait, tc)
{
	for (unsigned all = 3; all <= 7; all += 4) {
		struct site *s = start_patient(all, all, 5 * SECOND);

		set_ports(s, all, false);
		site_run(s, 60 * SECOND);
		set_ports(s, all, true);
		SITE_REQUIRE(s, site_settle(s, all, 5 * SECOND));
		site_run(s, 20 * SECOND);
		site_off(s, BIT(0));
		SITE_REQUIRE(s, site_settle(s, all & ~BIT(0), 31 * SECOND));
		site_free(s);
	}
}

/*
 * H3.  Machine 0 lets the others ask the disk first, and then finds it away.
 * That delay has used a part of the watchdog's 30 s.
 */
ATF_TC_WITHOUT_HEAD(watchdog_counts_yield);
ATF_TC_BODY(watchdog_counts_yield, tc)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, 7);

	c->heartbeat_us = 500 * MS;
	c->failure_timeout_us = c->stall_timeout_us = 6 * SECOND;
	c->fence_on_join_delay_us = 5 * SECOND;
	c->quorum.device_votes = 2;
	c->qdevice.timeout_us = SECOND;
	s->m[0].watchdog_us = 60 * SECOND;
	site_boot(s, 7);
	SITE_REQUIRE(s, site_settle(s, 7, 20 * SECOND));
	site_run(s, 20 * SECOND);
	site_off(s, 6);
	s->m[0].no_disk = true;
	site_run(s, 28 * SECOND);
	SITE_REQUIRE(s, !site_primary(s, 0));
	s->m[0].no_disk = false;
	SITE_REQUIRE(s, site_settle(s, 1, 8 * SECOND));
	site_free(s);
}

/* Two nodes and a quorum disk. */

static struct {
	uint64_t epoch;
	unsigned members;   /* of the last primary view */
	uint64_t served[2]; /* incarnations */
} pair;

/*
 * Oracle: a restarted node may run alone only if it was alone in the last view.
 */
static void
watch_pair(struct site *s, unsigned i)
{
	const struct node *n = s->m[i].node;
	const struct view *v = member_view(n->member);

	if (!site_primary(s, i))
		return;
	if (v->n == 1 && pair.served[i] != n->inc)
		SITE_REQUIRE(s, pair.members == BIT(i) && !s->m[i].no_disk);
	pair.served[i] = n->inc;
	if (v->epoch > pair.epoch) {
		pair.epoch = v->epoch;
		pair.members = v->n == 1 ? BIT(i) : 3;
	}
}

static bool
awaits_fence(const struct machine *m, uint16_t node)
{
	struct fencing_info f;
	unsigned i;

	for (i = 0; fencing_info(m->node->fencing, i, &f); i++)
		if (f.node == node && f.state != FS_DONE)
			return true;
	return false;
}

static void
pair_round(struct site *s)
{
	unsigned i = (unsigned)site_draw(s, 2), other = 1 - i;

	site_plug(s, 3, true);
	site_boot(s, 3);
	SITE_REQUIRE(s, site_settle(s, 3, 10 * SECOND));
	site_run(s, 2 * SECOND);
	site_off(s, site_draw(s, 3) == 0 ? 3 : BIT(other));
	site_run(s, 3 * SECOND);
	/*
	 * Quorum is denied to the other node, and to this one without its disk.
	 */
	site_off(s, 3);
	site_plug(s, 3, false);
	s->m[i].no_disk = true;
	site_boot(s, site_draw(s, 2) == 0 ? 3 : BIT(i));
	site_run(s, 2 * SECOND);
	site_off(s, BIT(i));
	s->m[i].no_disk = false;
	site_boot(s, BIT(i));
	if (pair.members == 3) {
		site_run(s, 3 * SECOND);
		return;
	}
	SITE_REQUIRE(s, site_settle(s, BIT(i), 5 * SECOND));
	site_boot(s, BIT(i));
	SITE_REQUIRE(s, site_settle(s, BIT(i), 5 * SECOND));
}

static struct site *
pair_new(uint64_t seed)
{
	struct site *s = site_new(seed);
	struct conf *c = site_conf(s, 3);

	c->quorum.wait_for_all = true;
	c->quorum.device_votes = 1;
	c->qdevice.timeout_us = SECOND;
	memset(&pair, 0, sizeof(pair));
	s->oracle = watch_pair;
	s->fences_fail = true;
	return s;
}

ATF_TC_WITHOUT_HEAD(lone_survivor);
ATF_TC_BODY(lone_survivor, tc)
{
	struct site *s;
	uint64_t seed;
	unsigned k;

	for (seed = 1; seed <= SEEDS; seed++) {
		s = pair_new(seed);
		for (k = 0; k < 3; k++)
			pair_round(s);
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(pending_fence_stays);
ATF_TC_BODY(pending_fence_stays, tc)
{
	struct site *s = pair_new(1);

	site_boot(s, 3);
	SITE_REQUIRE(s, site_settle(s, 3, 10 * SECOND));
	site_run(s, 2 * SECOND);
	site_plug(s, 3, false);
	site_off(s, BIT(1));
	SITE_REQUIRE(s, site_settle(s, BIT(0), 5 * SECOND));
	(void)site_command(s, 0, "fence", "m1");
	SITE_REQUIRE(s, awaits_fence(&s->m[0], 2));
	site_boot(s, BIT(0));
	SITE_REQUIRE(s, site_settle(s, BIT(0), 5 * SECOND));
	SITE_REQUIRE(s, awaits_fence(&s->m[0], 2));
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, switch_reboots);
	ATF_TP_ADD_TC(tp, wait_is_bounded);
	ATF_TP_ADD_TC(tp, watchdog_comes_first);
	ATF_TP_ADD_TC(tp, no_needless_wait);
	ATF_TP_ADD_TC(tp, late_port);
	ATF_TP_ADD_TC(tp, late_port_of_pair);
	ATF_TP_ADD_TC(tp, unpolled_device);
	ATF_TP_ADD_TC(tp, absent_device);
	ATF_TP_ADD_TC(tp, no_delay);
	ATF_TP_ADD_TC(tp, failover_does_not_wait);
	ATF_TP_ADD_TC(tp, watchdog_counts_yield);
	ATF_TP_ADD_TC(tp, lone_survivor);
	ATF_TP_ADD_TC(tp, pending_fence_stays);
	return atf_no_error();
}
