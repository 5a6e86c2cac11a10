/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves which side yields when forked views meet (member_out.c), and that a
 * node whose key was removed never goes on (unfence.6, fencing_key.1).  Between
 * equal epochs prim_cmp() prefers LOW, so most cases let HIGH win.
 */

#include "core/common/version.h"
#include "regress/rig/core/site.h"

#define LOW  0
#define HIGH 1
#define BOTH (BIT(LOW) | BIT(HIGH))

/* Each node's first level has this agent. */
static struct site *
configure_pair(const char *agent, uint64_t lacks)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, BOTH);

	c->quorum.two_node = true;
	for (unsigned i = 0; i < c->ndevices; i++)
		strlcpy(c->devices[i].agent, agent, sizeof(c->devices->agent));
	/* All nodes share one device with reservations. */
	if (conf_agent_reserves(c->devices)) {
		c->devices->targets[c->devices->ntargets++].node = 2;
		c->nodes[HIGH].levels[0].devices[0] = 0;
		c->ndevices = 1;
	}
	conf_hash(c);
	s->m[LOW].lacks = lacks;
	s->unfences = s->fences_hang = true;
	return s;
}

static void
cut_link(struct site *s)
{
	s->m[LOW].side = 1;
	site_run(s, SECOND);
	SITE_REQUIRE(s, site_primary(s, LOW) && site_primary(s, HIGH));
}

/* Both nodes have a mount, have lost each other, and run their agents. */
static void
run_race(struct site *s)
{
	site_boot(s, BOTH);
	SITE_REQUIRE(s, site_settle(s, BOTH, 10 * SECOND));
	site_join(s, LOW, "vol", true);
	site_join(s, HIGH, "vol", true);
	site_run(s, SECOND);
	cut_link(s);
	SITE_REQUIRE(s, s->m[LOW].fences == 1 && s->m[HIGH].fences == 1);
}

static struct site *
start_race(const char *agent, uint64_t lacks)
{
	struct site *s = configure_pair(agent, lacks);

	run_race(s);
	return s;
}

static void
finish_fence(struct site *s, unsigned machine)
{
	site_finish_fence(s, machine);
	site_run(s, 100 * MS);
}

static void
repair_link(struct site *s)
{
	s->m[LOW].side = 0;
	site_run(s, SECOND);
}

static bool
volume_runs(const struct site *s, unsigned i)
{
	struct ls_info ls;

	return s->m[i].node != NULL && !node_over(s->m[i].node) &&
	    lspace_info(s->m[i].node->lspace, 0, &ls) && ls.joined &&
	    ls.stage == LSS_RUN;
}

static void
expect_deaths(struct site *s, unsigned low, unsigned high)
{
	SITE_REQUIRE(s, site_settle(s, BOTH, 10 * SECOND));
	site_run(s, 5 * SECOND);
	SITE_REQUIRE(s, s->m[LOW].deaths == low);
	SITE_REQUIRE(s, s->m[HIGH].deaths == high);
}

static void
expect_winner(struct site *s, unsigned winner)
{
	expect_deaths(s, winner == HIGH, winner == LOW);
	SITE_REQUIRE(s, volume_runs(s, winner));
	site_free(s);
}

static void
forbid_low_volume(struct site *s, unsigned machine)
{
	SITE_REQUIRE(s, !volume_runs(s, LOW));
}

/* member_out.3 */
ATF_TC_WITHOUT_HEAD(fenced_side_yields);
ATF_TC_BODY(fenced_side_yields, tc)
{
	for (unsigned winner = LOW; winner <= HIGH; winner++) {
		struct site *s = start_race("fence_scsi", 0);

		finish_fence(s, winner);
		repair_link(s);
		expect_winner(s, winner);
	}
}

/* The state file remembers the fence. */
ATF_TC_WITHOUT_HEAD(winner_has_restarted);
ATF_TC_BODY(winner_has_restarted, tc)
{
	struct site *s = start_race("fence_scsi", 0);

	finish_fence(s, HIGH);
	site_boot(s, BIT(HIGH));
	site_run(s, SECOND);
	s->oracle = forbid_low_volume;
	s->key_checks_fail = true;
	repair_link(s);
	expect_deaths(s, 1, 0);
	site_free(s);
}

/* Its state file has a later view than the winner's. */
ATF_TC_WITHOUT_HEAD(loser_has_rebooted);
ATF_TC_BODY(loser_has_rebooted, tc)
{
	struct site *s = start_race("fence_site", 0);

	finish_fence(s, HIGH);
	site_boot(s, BIT(LOW));
	repair_link(s);
	expect_deaths(s, 0, 0);
	SITE_REQUIRE(s, volume_runs(s, HIGH));
	site_free(s);
}

/* member_out.5 */
ATF_TC_WITHOUT_HEAD(link_returns_during_the_fence);
ATF_TC_BODY(link_returns_during_the_fence, tc)
{
	struct site *s = start_race("fence_site", 0);
	char why[256];

	repair_link(s);
	site_run(s, 10 * SECOND);
	SITE_REQUIRE(s,
	    member_explain_admission(s->m[HIGH].node->member, 1, why,
		sizeof(why)));
	ATF_CHECK(strstr(why, "a fence still runs") != NULL);
	site_finish_fence(s, HIGH);
	site_run(s, 3 * SECOND);
	SITE_REQUIRE(s, s->m[HIGH].deaths == 0 && volume_runs(s, HIGH));
	site_free(s);

	s = start_race("fence_scsi", 0);
	repair_link(s);
	finish_fence(s, HIGH);
	expect_winner(s, HIGH);
}

ATF_TC_WITHOUT_HEAD(no_fence_succeeds);
ATF_TC_BODY(no_fence_succeeds, tc)
{
	for (unsigned answers = 0; answers <= 1; answers++) {
		struct site *s = start_race("fence_site", 0);

		s->fences_fail = true;
		repair_link(s);
		SITE_REQUIRE(s, s->m[HIGH].deaths == 0);
		if (answers)
			finish_fence(s, HIGH);
		else
			site_run(s, 70 * SECOND);
		SITE_REQUIRE(s, s->m[HIGH].fences == 1);
		expect_winner(s, LOW);
	}
}

/* The later view stays, but it finds that its key is gone. */
ATF_TC_WITHOUT_HEAD(earlier_release);
ATF_TC_BODY(earlier_release, tc)
{
	struct site *s = start_race("fence_scsi", FEATURE_0_3);

	finish_fence(s, HIGH);
	s->oracle = forbid_low_volume;
	repair_link(s);
	expect_deaths(s, 1, 1);
	site_free(s);
}

/* unfence.6: the sides never meet. */
ATF_TC_WITHOUT_HEAD(winner_is_confirmed_or_reinstalled);
ATF_TC_BODY(winner_is_confirmed_or_reinstalled, tc)
{
	for (unsigned confirms = 0; confirms <= 1; confirms++) {
		struct site *s = start_race("fence_scsi", 0);

		finish_fence(s, HIGH);
		finish_fence(s, LOW);
		site_off(s, BIT(HIGH));
		s->oracle = forbid_low_volume;
		s->key_checks_fail = true;
		if (confirms) {
			SITE_REQUIRE(s,
			    site_command(s, LOW, "fence-confirm", "m1") == 0);
		} else {
			site_wipe(s, BIT(HIGH));
			site_boot(s, BIT(HIGH));
			repair_link(s);
		}
		site_run(s, 5 * SECOND);
		SITE_REQUIRE(s, s->m[LOW].deaths == 0);
		s->key_checks_fail = false;
		site_run(s, 10 * SECOND);
		SITE_REQUIRE(s, s->m[LOW].deaths == 1);
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(key_is_still_there);
ATF_TC_BODY(key_is_still_there, tc)
{
	struct site *s = start_race("fence_scsi", 0);

	site_off(s, BIT(HIGH));
	SITE_REQUIRE(s, site_command(s, LOW, "fence-confirm", "m1") == 0);
	site_run(s, 100 * MS);
	SITE_REQUIRE(s, volume_runs(s, LOW));
	site_free(s);

	/* The winner's own fence is proof enough. */
	s = start_race("fence_scsi", 0);
	s->key_checks_fail = true;
	finish_fence(s, HIGH);
	SITE_REQUIRE(s, volume_runs(s, HIGH));
	site_free(s);
}

/* LOW's second level closes a port, which needs no key. */
ATF_TC_WITHOUT_HEAD(other_fabric_proves_no_key);
ATF_TC_BODY(other_fabric_proves_no_key, tc)
{
	struct site *s = configure_pair("fence_scsi", 0);
	struct conf *c = s->confs[0];
	struct conf_node *high = &c->nodes[HIGH];

	strlcpy(c->devices[1].agent, "fence_port", sizeof(c->devices->agent));
	high->levels[1].ndevices = 1;
	high->levels[high->nlevels++].devices[0] = (uint16_t)c->ndevices++;
	conf_hash(c);
	run_race(s);
	finish_fence(s, HIGH);
	s->oracle = forbid_low_volume;
	s->fences_hang = false;
	finish_fence(s, LOW);
	SITE_REQUIRE(s, s->port_fences == 1 && s->m[LOW].deaths == 1);
	site_free(s);
}

/* The rival can have granted no locks of programs. */
ATF_TC_WITHOUT_HEAD(programs_need_no_key);
ATF_TC_BODY(programs_need_no_key, tc)
{
	struct site *s = start_race("fence_scsi", 0);
	struct ls_info ls;

	site_join(s, LOW, "programs", false);
	site_off(s, BIT(HIGH));
	s->key_checks_fail = true;
	SITE_REQUIRE(s, site_command(s, LOW, "fence-confirm", "m1") == 0);
	site_run(s, SECOND);
	SITE_REQUIRE(s, !volume_runs(s, LOW));
	SITE_REQUIRE(s,
	    lspace_info(s->m[LOW].node->lspace, 1, &ls) && ls.stage == LSS_RUN);
	site_free(s);
}

/* fencing_key.1: LOW's agent registers its key after HIGH has won. */
ATF_TC_WITHOUT_HEAD(late_key_wins_no_race);
ATF_TC_BODY(late_key_wins_no_race, tc)
{
	struct site *s = configure_pair("fence_scsi", 0);
	struct event registered = { .type = EV_UNFENCED,
		.req = UINT32_C(1) << 30 | 1,
		.ok = true };

	s->unfences = s->fences_hang = false;
	site_boot(s, BOTH);
	SITE_REQUIRE(s, site_settle(s, BOTH, 10 * SECOND));
	site_event(s, HIGH, &registered);
	site_join(s, HIGH, "vol", true);
	site_run(s, SECOND);
	cut_link(s);
	SITE_REQUIRE(s, s->m[LOW].keyless && volume_runs(s, HIGH));
	s->m[LOW].keyless = false;
	site_event(s, LOW, &registered);
	site_run(s, 20 * SECOND);
	SITE_REQUIRE(s, !s->m[HIGH].keyless);
	site_free(s);
}

/* A node that was overridden must not lend its electorate to a minority. */
ATF_TC_WITHOUT_HEAD(beaten_view_has_no_votes);
ATF_TC_BODY(beaten_view_has_no_votes, tc)
{
	const unsigned five = 0x1f, alone = 4;
	struct site *s = site_new(1);

	site_conf(s, five);
	s->unfences = s->fences_hang = true;
	site_boot(s, five);
	SITE_REQUIRE(s, site_settle(s, five, 10 * SECOND));
	site_join(s, alone, "vol", true);
	s->m[alone].side = 1;
	site_run(s, 3 * SECOND);
	SITE_REQUIRE(s, site_command(s, alone, "quorum-override", "") == 0);
	SITE_REQUIRE(s, site_settle(s, BIT(alone), 5 * SECOND));
	finish_fence(s, 0);
	SITE_REQUIRE(s, s->m[alone].node == NULL);
	s->m[0].side = 1;
	site_run(s, 3 * SECOND);
	site_boot(s, BIT(alone));
	for (unsigned i = 0; i < 500 && s->m[0].deaths == 0; i++) {
		site_run(s, 10 * MS);
		SITE_REQUIRE(s,
		    !site_primary(s, 0) ||
			member_view(s->m[0].node->member)->scratch);
	}
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, fenced_side_yields);
	ATF_TP_ADD_TC(tp, winner_has_restarted);
	ATF_TP_ADD_TC(tp, loser_has_rebooted);
	ATF_TP_ADD_TC(tp, link_returns_during_the_fence);
	ATF_TP_ADD_TC(tp, no_fence_succeeds);
	ATF_TP_ADD_TC(tp, earlier_release);
	ATF_TP_ADD_TC(tp, winner_is_confirmed_or_reinstalled);
	ATF_TP_ADD_TC(tp, key_is_still_there);
	ATF_TP_ADD_TC(tp, other_fabric_proves_no_key);
	ATF_TP_ADD_TC(tp, programs_need_no_key);
	ATF_TP_ADD_TC(tp, late_key_wins_no_race);
	ATF_TP_ADD_TC(tp, beaten_view_has_no_votes);
	return atf_no_error();
}
