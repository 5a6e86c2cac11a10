/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves, with whole nodes, that a membership provider gives quorum to half of
 * the votes, that such a half grants no lock before the other half is fenced,
 * and that each safeguard of member_provider.c holds.
 */

#include <errno.h>

#include "core/common/version.h"
#include "regress/rig/core/advised.h"

#define LOW  (BIT(0) | BIT(1))
#define HIGH (BIT(2) | BIT(3))
#define FOUR (LOW | HIGH)

static void
tell_both_yes(struct site *s)
{
	advised_report(s, LOW, VERDICT_YES, LOW);
	advised_report(s, HIGH, VERDICT_YES, HIGH);
}

/* The provider chooses the high half, which fences the low one. */
static struct site *
high_half(void)
{
	struct site *s = advised_up(4);

	advised_split(s, LOW);
	advised_report(s, LOW, VERDICT_NO, LOW);
	advised_report(s, HIGH, VERDICT_YES, HIGH);
	advised_settle(s, HIGH, 2 * SECOND);
	advised_run(s, 2 * SECOND);
	ATF_REQUIRE(view_tied(advised_view(s, 3)));
	ATF_REQUIRE(s->m[0].node == NULL && s->m[1].node == NULL);
	return s;
}

ATF_TC_WITHOUT_HEAD(half_lives);
ATF_TC_BODY(half_lives, tc)
{
	struct site *s = high_half();
	uint64_t epoch = advised_view(s, 2)->epoch;

	ATF_CHECK(!member_needs_device(s->m[2].node->member));
	advised_join(s, HIGH);
	advised_lock(s, 3, "a");
	advised_run(s, SECOND);
	ATF_CHECK_EQ(1, s->m[3].answers);
	ATF_CHECK_EQ(epoch, advised_view(s, 2)->epoch);

	/* The same half needs no second yes. */
	advised_report(s, HIGH, VERDICT_NONE, 0);
	advised_split(s, BIT(2));
	advised_run(s, 2 * SECOND);
	advised_refused(s, BIT(2), ADVICE_NONE);
	advised_split(s, 0);
	advised_settle(s, HIGH, 3 * SECOND);

	site_boot(s, BIT(0));
	advised_settle(s, HIGH | BIT(0), 5 * SECOND);
	ATF_CHECK(!view_forks(advised_view(s, 2)));
	site_free(s);
}

/* After a split the other stack repeats its old verdict for a while. */
ATF_TC_WITHOUT_HEAD(stale_yes);
ATF_TC_BODY(stale_yes, tc)
{
	struct site *s = advised_up(4);

	advised_split(s, LOW);
	advised_run(s, ADVISED_TIMEOUT + 2 * SECOND);
	advised_refused(s, LOW, ADVICE_TIE_OPEN);
	advised_refused(s, HIGH, ADVICE_TIE_OPEN);
	advised_report(s, LOW, VERDICT_YES, BIT(0));
	advised_report(s, HIGH, VERDICT_UNDECIDED, HIGH);
	advised_run(s, SECOND);
	advised_refused(s, LOW, ADVICE_TIE_OPEN);
	advised_refused(s, HIGH, ADVICE_TIE_OPEN);
	advised_report(s, LOW, VERDICT_YES, LOW);
	advised_settle(s, LOW, SECOND);
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(expired_yes);
ATF_TC_BODY(expired_yes, tc)
{
	struct site *s = advised_up(4);

	tell_both_yes(s);
	advised_hang(FOUR);
	advised_run(s, PROVIDER_EXPIRY_US);
	advised_split(s, LOW);
	advised_run(s, 2 * SECOND);
	advised_refused(s, LOW, ADVICE_TIE_OPEN);
	advised_refused(s, HIGH, ADVICE_TIE_OPEN);
	site_free(s);
}

/* clusterd stops on one of two nodes; the other stack runs on there. */
ATF_TC_WITHOUT_HEAD(goodbye);
ATF_TC_BODY(goodbye, tc)
{
	struct site *s = advised_up(2);

	site_event(s, 0, &(struct event){ .type = EV_STOP });
	advised_settle(s, BIT(1), SECOND);
	advised_run(s, 2 * SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(yes_to_both);
ATF_TC_BODY(yes_to_both, tc)
{
	struct site *s = advised_up(4);

	/* The high half uses nothing yet, and must be fenced all the same. */
	advised_join(s, LOW);
	s->fences_fail = true;
	advised_split(s, LOW);
	tell_both_yes(s);
	advised_settle(s, LOW, 2 * SECOND);
	advised_settle(s, HIGH, 2 * SECOND);
	advised_join(s, HIGH);
	advised_lock(s, 0, "a");
	advised_lock(s, 2, "a");
	advised_run(s, 5 * SECOND);
	ATF_CHECK_EQ(0, s->m[0].answers + s->m[2].answers);

	site_off(s, HIGH);
	s->fences_fail = false;
	advised_run(s, 35 * SECOND);
	ATF_CHECK_EQ(1, s->m[0].answers);
	site_free(s);
}

/* A majority runs early without machine 3; then machine 2 says goodbye. */
ATF_TC_WITHOUT_HEAD(never_early);
ATF_TC_BODY(never_early, tc)
{
	struct site *s = advised_up(4);

	advised_join(s, LOW | BIT(3));
	advised_lock(s, 0, "a");
	advised_run(s, 100 * MS);
	s->fences_fail = true;
	site_off(s, BIT(3));
	advised_report(s, FOUR, VERDICT_YES, LOW | BIT(2));
	advised_settle(s, LOW | BIT(2), 2 * SECOND);
	for (char name[2] = "b"; name[0] <= 'i'; name[0]++)
		advised_lock(s, 0, name);
	advised_run(s, SECOND);
	ATF_REQUIRE(s->m[0].answers > 1);

	site_event(s, 2, &(struct event){ .type = EV_STOP });
	advised_settle(s, LOW, 2 * SECOND);
	for (char name[2] = "j"; name[0] <= 'q'; name[0]++)
		advised_lock(s, 1, name);
	advised_run(s, SECOND);
	ATF_CHECK_EQ(0, s->m[1].answers);
	site_free(s);
}

/* The first two nodes that start, and the fenced half after its boot. */
ATF_TC_WITHOUT_HEAD(booted_half);
ATF_TC_BODY(booted_half, tc)
{
	struct site *s = advised_new(4, NULL);

	site_boot(s, LOW);
	tell_both_yes(s);
	advised_run(s, 3 * SECOND);
	advised_refused(s, LOW, ADVICE_TIE_BARRED);
	site_free(s);

	s = high_half();
	site_boot(s, LOW);
	tell_both_yes(s);
	advised_run(s, 3 * SECOND);
	advised_refused(s, LOW, ADVICE_TIE_BARRED);
	advised_settle(s, HIGH, 0);
	site_free(s);
}

/* Otherwise both halves could replace their nodes one by one, and survive. */
ATF_TC_WITHOUT_HEAD(new_incarnation);
ATF_TC_BODY(new_incarnation, tc)
{
	struct site *s = advised_up(4);

	s->fences_fail = true;
	advised_split(s, LOW);
	tell_both_yes(s);
	advised_settle(s, HIGH, 2 * SECOND);
	site_boot(s, BIT(3));
	advised_run(s, 3 * SECOND);
	advised_refused(s, HIGH, ADVICE_TIE_BARRED);
	site_free(s);
}

static void
cut_off_third(struct site *s, unsigned machine)
{
	if (machine == 0 && advised_view(s, 0)->n == 3)
		advised_split(s, LOW);
}

/* The view of three spares machine 3, which may form a half with machine 2. */
ATF_TC_WITHOUT_HEAD(incomplete_base);
ATF_TC_BODY(incomplete_base, tc)
{
	struct site *s = advised_up(4);

	s->oracle = cut_off_third;
	advised_split(s, BIT(3));
	tell_both_yes(s);
	advised_run(s, 4 * SECOND);
	ATF_REQUIRE_EQ(1, s->m[0].side);
	advised_refused(s, LOW, ADVICE_TIE_BARRED);
	site_free(s);
}

static void
split_when_ready(struct site *s, unsigned machine)
{
	if (member_get_stored(s->m[2].node->member)->attempts.n > 0 &&
	    member_get_stored(s->m[3].node->member)->attempts.n > 0)
		advised_split(s, LOW);
}

/* The low half enters a view in which it is a majority, and no fork. */
ATF_TC_WITHOUT_HEAD(known_attempt);
ATF_TC_BODY(known_attempt, tc)
{
	struct site *s = advised_up(4);

	s->oracle = split_when_ready;
	tell_both_yes(s);
	(void)site_command(s, 0, "quorum-votes", "m0 2");
	advised_settle(s, LOW, 3 * SECOND);
	advised_run(s, SECOND);
	advised_refused(s, HIGH, ADVICE_TIE_BARRED);
	site_free(s);
}

static void
require_no_tie(struct site *s, enum view_advice advice)
{
	advised_split(s, LOW);
	tell_both_yes(s);
	advised_run(s, 3 * SECOND);
	advised_refused(s, HIGH, advice);
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(other_rules);
ATF_TC_BODY(other_rules, tc)
{
	struct site *s = advised_up(4);
	struct conf *c;

	ATF_REQUIRE_EQ(0,
	    site_command(s, 0, "quorum-set", "tie_breaker lowest"));
	require_no_tie(s, ADVICE_NONE);

	s = advised_new(4, &c);
	c->nodes[1].votes = c->nodes[3].votes = 0;
	advised_boot(s);
	require_no_tie(s, ADVICE_NONE);

	s = advised_new(4, &c);
	c->fence_manual = true;
	advised_boot(s);
	require_no_tie(s, ADVICE_NONE);
}

/* The watchdog is of an earlier file. */
ATF_TC_WITHOUT_HEAD(armed_watchdog);
ATF_TC_BODY(armed_watchdog, tc)
{
	struct site *s = advised_new(4, NULL);

	s->m[3].watchdog_us = 60 * SECOND;
	advised_boot(s);
	require_no_tie(s, ADVICE_TIE_BARRED);
}

ATF_TC_WITHOUT_HEAD(older_member);
ATF_TC_BODY(older_member, tc)
{
	struct site *s = advised_new(4, NULL);

	s->m[3].lacks = FEATURE_PROVIDER;
	advised_boot(s);
	require_no_tie(s, ADVICE_NONE);

	s = advised_new(4, NULL);
	s->m[0].lacks = FEATURE_PROVIDER;
	advised_boot(s);
	require_no_tie(s, ADVICE_TIE_BARRED);
}

/* A replaced machine has no vote in its first view, which the half survives. */
ATF_TC_WITHOUT_HEAD(new_disk);
ATF_TC_BODY(new_disk, tc)
{
	struct site *s = high_half();

	advised_hang(FOUR);
	advised_split(s, 0);
	site_wipe(s, BIT(0));
	site_boot(s, BIT(0));
	advised_run(s, 3 * SECOND);
	advised_settle(s, HIGH | BIT(0), 0);
	ATF_CHECK(!view_forks(advised_view(s, 2)));
	site_free(s);
}

static void
check_refused(const struct site *s, const struct conf *c, const char *cause)
{
	char why[256];

	ATF_REQUIRE(!node_conf_applicable(s->m[2].node, c, why, sizeof(why)));
	ATF_CHECK_MSG(strstr(why, cause) != NULL &&
		strstr(why, "see override") != NULL,
	    "%s", why);
}

ATF_TC_WITHOUT_HEAD(reload_refused);
ATF_TC_BODY(reload_refused, tc)
{
	struct site *s = high_half();
	struct conf_provider provider = s->m[2].conf->provider;
	struct conf *off = site_conf(s, FOUR), *c = site_conf(s, HIGH);
	char why[256];

	check_refused(s, off, "there is no provider");
	c->provider = provider;
	check_refused(s, c, "nodes or votes change");
	c = site_conf(s, FOUR);
	c->provider = provider;
	c->provider.kind = PROVIDER_HEARTBEAT;
	ATF_CHECK(node_conf_applicable(s->m[2].node, c, why, sizeof(why)));
	c->nodes[2].votes = 3;
	check_refused(s, c, "nodes or votes change");
	ATF_CHECK_EQ(EBUSY, site_command(s, 2, "quorum-votes", "m2 3"));

	ATF_CHECK_EQ(0, site_command(s, 2, "quorum-override", ""));
	advised_run(s, SECOND);
	advised_settle(s, HIGH, 0);
	ATF_CHECK(node_conf_applicable(s->m[2].node, off, why, sizeof(why)));
	site_free(s);
}

/* The nodes accepted the file before the split, and apply it in the half. */
ATF_TC_WITHOUT_HEAD(votes_stay);
ATF_TC_BODY(votes_stay, tc)
{
	struct site *s = advised_up(4);
	struct conf_provider provider = s->m[2].conf->provider;
	struct conf *c = site_conf(s, FOUR);

	s->fences_fail = true;
	advised_split(s, LOW);
	tell_both_yes(s);
	advised_settle(s, HIGH, 2 * SECOND);
	c->provider = provider;
	c->nodes[2].votes = 3;
	site_reload(s, HIGH);
	advised_run(s, 2 * SECOND);
	advised_settle(s, HIGH, 0);
	ATF_CHECK_EQ(4, advised_view(s, 2)->elect.expected);
	site_free(s);
}

/* The file that each next view applies; the site has no transactions. */
static const struct conf *picked;

const struct conf *wrap_picked(const struct conf_commit *,
    const struct view *) __asm__("__wrap_conf_commit_picked");

const struct conf *
wrap_picked(const struct conf_commit *commit, const struct view *view)
{
	return picked;
}

/* The split interrupts a reload, which the view of the half would complete. */
ATF_TC_WITHOUT_HEAD(tie_during_reload);
ATF_TC_BODY(tie_during_reload, tc)
{
	enum {
		HARMLESS,
		OTHER_VOTES,
		NO_PROVIDER,
		KINDS
	};

	for (unsigned kind = 0; kind < KINDS; kind++) {
		struct site *s = advised_up(4);
		struct conf_provider provider = s->m[2].conf->provider;
		struct conf *c = site_conf(s, FOUR);

		if (kind != NO_PROVIDER)
			c->provider = provider;
		c->nodes[0].votes = kind == OTHER_VOTES ? 3 : 1;
		picked = c;
		s->fences_fail = true;
		advised_split(s, LOW);
		tell_both_yes(s);
		advised_run(s, 2 * SECOND);
		if (kind == HARMLESS)
			advised_settle(s, HIGH, 0);
		else
			advised_refused(s, HIGH, ADVICE_TIE_BARRED);
		picked = NULL;
		site_free(s);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, half_lives);
	ATF_TP_ADD_TC(tp, stale_yes);
	ATF_TP_ADD_TC(tp, expired_yes);
	ATF_TP_ADD_TC(tp, goodbye);
	ATF_TP_ADD_TC(tp, yes_to_both);
	ATF_TP_ADD_TC(tp, never_early);
	ATF_TP_ADD_TC(tp, booted_half);
	ATF_TP_ADD_TC(tp, new_incarnation);
	ATF_TP_ADD_TC(tp, incomplete_base);
	ATF_TP_ADD_TC(tp, known_attempt);
	ATF_TP_ADD_TC(tp, other_rules);
	ATF_TP_ADD_TC(tp, armed_watchdog);
	ATF_TP_ADD_TC(tp, older_member);
	ATF_TP_ADD_TC(tp, new_disk);
	ATF_TP_ADD_TC(tp, reload_refused);
	ATF_TP_ADD_TC(tp, votes_stay);
	ATF_TP_ADD_TC(tp, tie_during_reload);
	return atf_no_error();
}
