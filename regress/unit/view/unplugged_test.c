/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves, with whole nodes, that a node without a carrier lets its peers ask
 * the quorum device first, and still wins in time if they are dead.
 */

#include "core/view/member_internal.h"
#include "regress/rig/core/site.h"

#define PAIR (BIT(0) | BIT(1))

/* n machines, of which one can go on with the device. */
static struct site *
boot_site(uint64_t seed, unsigned n, enum conf_detect detect, bool watchdog)
{
	struct site *s = site_new(seed);
	struct conf *c = site_conf(s, BIT(n) - 1);

	conf_profile(c, detect);
	c->qdevice.kind = QDEVICE_DISK;
	c->qdevice.timeout_us = 2 * SECOND;
	c->quorum.device_votes = (uint8_t)(n - 1);
	s->m[0].watchdog_us = watchdog ? 2 * conf_loss(c) : 0;
	site_boot(s, BIT(n) - 1);
	SITE_REQUIRE(s, site_settle(s, BIT(n) - 1, 30 * SECOND));
	site_run(s, 3 * c->failure_timeout_us + site_draw(s, SECOND));
	return s;
}

/* Runs for 10 ms, in which these machines find no carrier. */
static void
run_unplugged(struct site *s, unsigned mask)
{
	unsigned i;

	EACH(i, mask)
	{
		if (s->m[i].node != NULL)
			site_event(s, i, &(struct event){ .type = EV_CARRIER });
	}
	site_run(s, 10 * MS);
}

/* Returns the time until the machines in winners have a primary view. */
static uint64_t
await_view(struct site *s, unsigned winners, unsigned unplugged)
{
	uint64_t began = s->now;

	while (!site_settle(s, winners, 0)) {
		SITE_REQUIRE(s, s->now - began < 20 * SECOND);
		run_unplugged(s, unplugged);
	}
	return s->now - began;
}

ATF_TC_WITHOUT_HEAD(connected_side_wins);
ATF_TC_BODY(connected_side_wins, tc)
{
	for (unsigned seed = 0; seed < 36; seed++) {
		unsigned n = 2 + seed % 2, lost = seed / 2 % 2;
		struct site *s =
		    boot_site(seed, n, (enum conf_detect)(seed / 4 % 3), false);

		site_plug(s, BIT(lost), false);
		(void)await_view(s, (BIT(n) - 1) & ~BIT(lost), BIT(lost));
		for (unsigned i = 0; i < 500; i++)
			run_unplugged(s, BIT(lost));
		SITE_REQUIRE(s, !site_primary(s, lost));
		site_free(s);
	}
}

/* Returns how much later a node without a carrier outlives its dead peer. */
static uint64_t
measure_delay(bool watchdog)
{
	uint64_t took[2];

	for (unsigned unplugged = 0; unplugged < 2; unplugged++) {
		struct site *s = boot_site(1, 2, DETECT_NORMAL, watchdog);

		site_off(s, BIT(1));
		took[unplugged] = await_view(s, BIT(0), unplugged);
		site_free(s);
	}
	return took[1] - took[0];
}

ATF_TC_WITHOUT_HEAD(peer_is_dead);
ATF_TC_BODY(peer_is_dead, tc)
{
	uint64_t delay = measure_delay(false);

	ATF_CHECK(delay > 800 * MS && delay < 900 * MS);
}

/* The shortest watchdog leaves only half of the failure timeout. */
ATF_TC_WITHOUT_HEAD(watchdog_limits);
ATF_TC_BODY(watchdog_limits, tc)
{
	uint64_t delay = measure_delay(true);

	ATF_CHECK(delay > 300 * MS && delay <= 350 * MS);
}

ATF_TC_WITHOUT_HEAD(crossover_is_pulled);
ATF_TC_BODY(crossover_is_pulled, tc)
{
	for (unsigned seed = 0; seed < 8; seed++) {
		struct site *s = boot_site(seed, 2, DETECT_NORMAL, false);

		site_plug(s, PAIR, false);
		for (unsigned i = 0; i < 300; i++)
			run_unplugged(s, PAIR);
		SITE_REQUIRE(s, site_primary(s, 0) != site_primary(s, 1));
		site_free(s);
	}
}

/* Neither a node that has a peer nor one with an expired report waits. */
ATF_TC_WITHOUT_HEAD(no_needless_delay);
ATF_TC_BODY(no_needless_delay, tc)
{
	struct site *s = boot_site(1, 3, DETECT_NORMAL, false);

	site_off(s, BIT(2));
	ATF_CHECK(await_view(s, PAIR, PAIR) < SECOND);
	site_run(s, SECOND);
	site_off(s, BIT(1));
	ATF_CHECK(await_view(s, BIT(0), 0) < SECOND);
	site_free(s);
}

/* The switch fails, and each node asks a disk slower than a heartbeat. */
ATF_TC_WITHOUT_HEAD(slow_disk_decides);
ATF_TC_BODY(slow_disk_decides, tc)
{
	for (unsigned seed = 0; seed < 24; seed++) {
		unsigned n = 2 + seed % 3, winners = 0;
		struct site *s = boot_site(seed, n, DETECT_NORMAL, false);
		uint64_t began;

		s->disk_us = 300 * MS;
		site_plug(s, BIT(n) - 1, false);
		began = s->now;
		while (winners == 0 && s->now < began + 40 * SECOND) {
			site_run(s, 100 * MS);
			for (unsigned i = 0; i < n; i++)
				winners += site_settle(s, BIT(i), 0);
		}
		SITE_REQUIRE(s, winners == 1);
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(healing_ends_pause);
ATF_TC_BODY(healing_ends_pause, tc)
{
	struct site *s = boot_site(1, 2, DETECT_NORMAL, false);
	const struct member *m = s->m[0].node->member;
	uint64_t until = s->now + 20 * SECOND;

	s->disk_us = 1500 * MS;
	site_plug(s, PAIR, false);
	for (; m->round.outbid < 2; site_run(s, 10 * MS))
		SITE_REQUIRE(s, s->now < until);
	s->disk_us = MS;
	site_plug(s, PAIR, true);
	SITE_REQUIRE(s, site_settle(s, PAIR, 2 * SECOND));
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, healing_ends_pause);
	ATF_TP_ADD_TC(tp, slow_disk_decides);
	ATF_TP_ADD_TC(tp, connected_side_wins);
	ATF_TP_ADD_TC(tp, peer_is_dead);
	ATF_TP_ADD_TC(tp, watchdog_limits);
	ATF_TP_ADD_TC(tp, crossover_is_pulled);
	ATF_TP_ADD_TC(tp, no_needless_delay);
	return atf_no_error();
}
