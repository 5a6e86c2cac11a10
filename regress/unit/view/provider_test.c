/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves, with whole nodes, that a membership provider delays losses and vetoes
 * views as member_provider.c describes, and never causes a loss.
 * provider_tie_test.c has the tie rule.
 */

#include <errno.h>

#include "core/common/version.h"
#include "core/fencing/fencing_internal.h"
#include "core/link/beat.h"
#include "core/view/member_internal.h"
#include "regress/rig/core/advised.h"

#define PAIR  (BIT(0) | BIT(1))
#define THIRD BIT(2)
#define THREE (PAIR | THIRD)

static unsigned
awaited(const struct site *s, unsigned machine)
{
	struct provider_info info;

	member_provider(s->m[machine].node->member, s->now, &info);
	return info.awaited.n;
}

/* The other stack is restarted on a healthy node. */
ATF_TC_WITHOUT_HEAD(heard_peer_stays);
ATF_TC_BODY(heard_peer_stays, tc)
{
	struct site *s = advised_up(3);
	uint64_t epoch = advised_view(s, 0)->epoch;

	advised_report(s, PAIR, VERDICT_YES, PAIR);
	advised_report(s, THIRD, VERDICT_NO, THIRD);
	advised_run(s, 3 * SECOND);
	advised_report(s, THREE, VERDICT_NO, THREE);
	advised_run(s, 3 * SECOND);
	ATF_CHECK_EQ(epoch, advised_view(s, 0)->epoch);

	/* A node that restarts is no loss, so a no does not matter. */
	site_boot(s, THIRD);
	advised_settle(s, THREE, 5 * SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));
	site_free(s);
}

/* The cut outlasts stall_timeout, and a lock request waits in the stream. */
ATF_TC_WITHOUT_HEAD(cut_costs_nothing);
ATF_TC_BODY(cut_costs_nothing, tc)
{
	struct site *s = advised_up(3);
	uint64_t epoch = advised_view(s, 0)->epoch;

	advised_join(s, THREE);
	advised_lock(s, 0, "a");
	advised_run(s, 100 * MS);
	advised_split(s, THIRD);
	advised_lock(s, 2, "b");
	advised_lock(s, 2, "c");
	advised_lock(s, 2, "d");
	advised_run(s, SECOND);
	ATF_CHECK(awaited(s, 0) == 1 && awaited(s, 2) == 2);
	ATF_CHECK(lease_held(s->m[0].node->lease));
	ATF_CHECK(!lease_held(s->m[2].node->lease));
	advised_run(s, 2 * s->m[0].conf->stall_timeout_us);
	advised_split(s, 0);
	advised_run(s, 2 * SECOND);
	advised_settle(s, THREE, 0);
	ATF_CHECK_EQ(epoch, advised_view(s, 0)->epoch);
	ATF_CHECK_EQ(3, s->m[2].answers);
	ATF_CHECK_EQ(0, awaited(s, 0) + advised_damage(s));
	site_free(s);
}

static struct site *
awaiting_third(void)
{
	struct site *s = advised_up(3);

	site_off(s, THIRD);
	advised_run(s, 3 * SECOND);
	ATF_REQUIRE_EQ(1, awaited(s, 0));
	return s;
}

ATF_TC_WITHOUT_HEAD(wait_ends);
ATF_TC_BODY(wait_ends, tc)
{
	struct site *s = awaiting_third();

	advised_report(s, PAIR, VERDICT_UNDECIDED, PAIR);
	advised_settle(s, PAIR, 100 * MS);
	site_free(s);

	s = awaiting_third();
	advised_report(s, PAIR, VERDICT_NONE, 0);
	advised_settle(s, PAIR, 100 * MS);
	site_free(s);

	s = awaiting_third();
	advised_hang(PAIR);
	advised_settle(s, PAIR, PROVIDER_EXPIRY_US + 100 * MS);
	site_free(s);

	/* The provider lists a dead node for ever. */
	s = awaiting_third();
	advised_run(s, ADVISED_TIMEOUT - 4 * SECOND);
	ATF_CHECK_EQ(3, advised_view(s, 0)->n);
	advised_settle(s, PAIR, 1100 * MS);
	ATF_CHECK_EQ(0, member_session(s->m[0].node->member, 3));
	site_free(s);
}

/* The report's timeout shortens the default, and no other provider_timeout. */
ATF_TC_WITHOUT_HEAD(reported_timeout);
ATF_TC_BODY(reported_timeout, tc)
{
	static const struct {
		uint64_t file;
		uint32_t reported_ms;
		uint64_t wait;
	} cases[] = { { CONF_PROVIDER_US, 8000, 8 * SECOND },
		{ CONF_PROVIDER_US, 0, CONF_PROVIDER_US },
		{ CONF_PROVIDER_US, INT32_MAX, CONF_PROVIDER_US },
		{ ADVISED_TIMEOUT, 8000, ADVISED_TIMEOUT } };

	for (size_t i = 0; i < NITEMS(cases); i++) {
		struct conf *c;
		struct site *s = advised_new(3, &c);

		c->provider.timeout_us = cases[i].file;
		advised_timeout(cases[i].reported_ms);
		advised_boot(s);
		advised_split(s, THIRD);
		advised_run(s, cases[i].wait - 200 * MS);
		ATF_CHECK_EQ(1, awaited(s, 0));
		advised_settle(s, PAIR, 400 * MS);
		site_free(s);
	}
}

/* Fencing would take the session for proof that the machine still runs. */
ATF_TC_WITHOUT_HEAD(view_ends_wait);
ATF_TC_BODY(view_ends_wait, tc)
{
	struct site *s = awaiting_third();

	advised_report(s, BIT(0), VERDICT_YES, PAIR);
	advised_settle(s, PAIR, 100 * MS);
	ATF_CHECK_EQ(0, member_session(s->m[1].node->member, 3));
	site_free(s);
}

/* The node without a report must not pass over the coordinator that waits. */
ATF_TC_WITHOUT_HEAD(coordinator_waits);
ATF_TC_BODY(coordinator_waits, tc)
{
	struct site *s = advised_up(5);
	unsigned rest = BIT(4) - 1;

	advised_report(s, rest & ~BIT(0), VERDICT_NONE, 0);
	advised_split(s, BIT(4));
	advised_run(s, ADVISED_TIMEOUT - 2 * SECOND);
	ATF_CHECK_EQ(5, advised_view(s, 1)->n);
	advised_split(s, 0);
	advised_settle(s, rest | BIT(4), 3 * SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));
	site_free(s);
}

static void
cut_all(struct site *s)
{
	for (unsigned i = 0; i < SITE_MACHINES; i++)
		s->m[i].side = i;
}

/* Nor must nodes that have lost their quorum meanwhile. */
ATF_TC_WITHOUT_HEAD(coordinator_waits_alone);
ATF_TC_BODY(coordinator_waits_alone, tc)
{
	struct site *s = advised_up(5);
	unsigned rest = BIT(4) - 1;

	advised_report(s, rest & ~BIT(0), VERDICT_NONE, 0);
	cut_all(s);
	site_off(s, BIT(4));
	advised_run(s, 2 * SECOND);
	advised_split(s, 0);
	advised_settle(s, rest, ADVISED_TIMEOUT);
	ATF_CHECK_EQ(0, s->m[0].deaths);
	site_free(s);
}

/* A link that works for moments must not block the cluster for ever. */
ATF_TC_WITHOUT_HEAD(waits_add_up);
ATF_TC_BODY(waits_add_up, tc)
{
	struct site *s = advised_up(3);
	uint64_t epoch = advised_view(s, 0)->epoch;
	uint64_t cut = ADVISED_TIMEOUT * 2 / 3;

	advised_split(s, THIRD);
	advised_run(s, cut);
	advised_split(s, 0);
	advised_run(s, s->m[0].conf->stall_timeout_us + 2 * SECOND);
	advised_split(s, THIRD);
	advised_run(s, cut);
	advised_split(s, 0);
	advised_run(s, SECOND);
	ATF_CHECK_EQ(epoch, advised_view(s, 0)->epoch);
	advised_split(s, THIRD);
	advised_settle(s, PAIR, cut);
	site_free(s);
}

/*
 * The coordinator fails to fence the last machine, and the next attempt hangs.
 * Returns the machine that runs it.
 */
static unsigned
hanging_fence(struct site *s, unsigned n)
{
	unsigned rest = BIT(n - 1) - 1, executor = 1;
	uint64_t until = s->now + 5 * SECOND;

	advised_join(s, rest | BIT(n - 1));
	s->fences_fail = true;
	advised_report(s, rest, VERDICT_YES, rest);
	site_off(s, BIT(n - 1));
	while (s->m[0].fences == 0 && s->now < until)
		advised_run(s, 100);
	s->fences_hang = true;
	advised_run(s, 5 * SECOND);
	while (s->m[executor].fences == 0)
		ATF_REQUIRE(++executor < n);
	return executor;
}

/* The other nodes may take the victim back while the executor waits. */
ATF_TC_WITHOUT_HEAD(isolated_executor);
ATF_TC_BODY(isolated_executor, tc)
{
	struct site *s = advised_up(5);
	unsigned executor = hanging_fence(s, 5);

	advised_split(s, BIT((executor + 1) % 4));
	advised_run(s, 2 * SECOND);
	ATF_CHECK_EQ(0, s->m[executor].cancels);
	advised_split(s, BIT(executor));
	advised_run(s, 2 * s->m[0].conf->failure_timeout_us);
	ATF_CHECK(site_primary(s, executor));
	ATF_CHECK_EQ(1, s->m[executor].cancels);

	advised_split(s, 0);
	advised_run(s, 2 * SECOND);
	ATF_CHECK_EQ(2, s->m[executor].fences);
	site_free(s);
}

/* The executor awaits no node, but its coordinator does. */
ATF_TC_WITHOUT_HEAD(executor_without_report);
ATF_TC_BODY(executor_without_report, tc)
{
	struct site *s = advised_up(5);
	unsigned executor = hanging_fence(s, 5);

	advised_report(s, BIT(executor), VERDICT_NONE, 0);
	advised_split(s, BIT(0) | BIT(executor));
	advised_run(s, 2 * s->m[0].conf->failure_timeout_us);
	ATF_CHECK(site_primary(s, executor));
	ATF_CHECK_EQ(1, s->m[executor].cancels);
	site_free(s);
}

/* The executor still awaits a node that the next view loses. */
ATF_TC_WITHOUT_HEAD(view_change_keeps_agents);
ATF_TC_BODY(view_change_keeps_agents, tc)
{
	struct site *s = advised_up(6);
	unsigned executor = hanging_fence(s, 6);
	unsigned second = executor == 4 ? 3 : 4;
	unsigned rest = (BIT(5) - 1) & ~BIT(second);

	site_off(s, BIT(second));
	advised_run(s, 2 * SECOND);
	advised_report(s, rest & ~BIT(executor), VERDICT_YES, rest);
	advised_settle(s, rest, ADVISED_TIMEOUT);
	ATF_CHECK_EQ(0, s->m[executor].cancels);
	site_free(s);
}

/* The view change has spent the lease, so its end cannot report the cut. */
ATF_TC_WITHOUT_HEAD(cut_in_view_change);
ATF_TC_BODY(cut_in_view_change, tc)
{
	struct site *s = advised_up(7);
	unsigned executor = hanging_fence(s, 7);
	unsigned second = executor == 5 ? 4 : 5;
	unsigned rest = (BIT(6) - 1) & ~BIT(second);
	uint64_t until = s->now + 2 * SECOND;

	advised_report(s, rest, VERDICT_YES, rest);
	advised_report(s, BIT(executor), VERDICT_NONE, 0);
	site_off(s, BIT(second));
	while (lease_held(s->m[executor].node->lease) && s->now < until)
		advised_run(s, 100);
	ATF_REQUIRE(!lease_held(s->m[executor].node->lease));
	advised_split(s, BIT(0) | BIT(executor));
	advised_run(s, 2 * s->m[0].conf->failure_timeout_us);
	ATF_CHECK(site_primary(s, executor));
	ATF_CHECK_EQ(1, s->m[executor].cancels);
	site_free(s);
}

static bool
has_claimed(const struct site *s)
{
	const struct fencing *f = s->m[0].node->fencing;

	return f->n == 1 && f->v[0].start_at == UINT64_MAX;
}

/* A second claim could run the same attempt twice. */
ATF_TC_WITHOUT_HEAD(claim_survives_cut);
ATF_TC_BODY(claim_survives_cut, tc)
{
	struct site *s = advised_up(5);
	unsigned rest = BIT(4) - 1;
	uint64_t until = s->now + 5 * SECOND;

	advised_join(s, rest | BIT(4));
	advised_report(s, rest, VERDICT_YES, rest);
	site_off(s, BIT(4));
	while (!has_claimed(s) && s->now < until)
		advised_run(s, 100);
	advised_split(s, BIT(0));
	advised_run(s, 2 * s->m[0].conf->failure_timeout_us);
	ATF_CHECK(!lease_held(s->m[0].node->lease));
	ATF_CHECK(has_claimed(s));
	ATF_CHECK_EQ(0, s->m[0].fences);
	advised_split(s, 0);
	advised_run(s, 3 * SECOND);
	ATF_CHECK_EQ(1, advised_damage(s));
	site_free(s);
}

/*
 * Two waits in a row delay the view without quorum.  The watchdog's grace has
 * run since the lease ended, so no time is left to wait for stragglers.
 */
ATF_TC_WITHOUT_HEAD(late_view);
ATF_TC_BODY(late_view, tc)
{
	struct site *s = advised_up(5);
	uint64_t cut = s->now;

	advised_report(s, BIT(1), VERDICT_NONE, 0);
	advised_split(s, PAIR);
	advised_run(s, ADVISED_TIMEOUT - 2 * SECOND);
	advised_report(s, BIT(1), VERDICT_NO, PAIR);
	s->m[0].side = 2;
	advised_run(s, ADVISED_TIMEOUT / 2);
	ATF_REQUIRE(site_primary(s, 1));
	advised_run(s, ADVISED_TIMEOUT);
	ATF_REQUIRE(!site_primary(s, 1));
	ATF_CHECK(s->m[1].node->member->quorum_until <= cut);
	site_free(s);
}

/* A wait that did not happen takes no time from a watchdog's grace. */
ATF_TC_WITHOUT_HEAD(switch_reboots);
ATF_TC_BODY(switch_reboots, tc)
{
	struct conf *c;
	struct site *s = advised_new(3, &c);

	c->fence_on_join_delay_us = 5 * SECOND;
	for (unsigned i = 0; i < 3; i++)
		s->m[i].watchdog_us = conf_watchdog_least(c);
	advised_boot(s);
	advised_join(s, THREE);
	advised_run(s, ADVISED_TIMEOUT);
	cut_all(s);
	advised_run(s, 2 * SECOND);
	for (unsigned i = 0; i < 3; i++)
		advised_report(s, BIT(i), VERDICT_NO, BIT(i));
	advised_run(s, 2 * SECOND);
	advised_report(s, THREE, VERDICT_YES, THREE);
	advised_split(s, THIRD);
	advised_run(s, 3 * SECOND);
	ATF_CHECK(!site_primary(s, 0));
	advised_split(s, 0);
	advised_settle(s, THREE, 3 * SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));
	site_free(s);
}

/* A proposal is under way when the peer falls silent. */
static void
cut_in_round(uint64_t us)
{
	struct site *s = advised_up(4);

	advised_join(s, THREE);
	advised_split(s, THIRD);
	site_event(s, 3, &(struct event){ .type = EV_STOP });
	advised_run(s, us);
	ATF_CHECK(member_unsettled(s->m[0].node->member));
	advised_split(s, 0);
	advised_settle(s, THREE, 3 * SECOND);
	advised_run(s, 2 * SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));
	site_free(s);
}

/* The cut ends soon after the limit of a step, and after stall_timeout. */
ATF_TC_WITHOUT_HEAD(round_waits);
ATF_TC_BODY(round_waits, tc)
{
	cut_in_round(2 * SECOND);
	cut_in_round(6 * SECOND);
	cut_in_round(12 * SECOND);
}

/* Replaces the third engine by its beat process. */
static struct beat *
only_beat(struct site *s)
{
	const struct node *n = s->m[2].node;
	struct beat *b = beat_new(s->m[2].conf, n->self, n->inc);
	struct seal_gen keys[KEYRING_MAX] = { { .set = true,
	    .gen = node_ring(n)->k[0].gen } };

	ATF_REQUIRE(b != NULL);
	seal_derive(&keys[0].key, node_ring(n)->k[0].key, SEAL_BEAT, n->self,
	    n->inc);
	beat_keys(b, keys);
	site_off(s, THIRD);
	return b;
}

static void
send_beats(struct site *s, struct actions *out)
{
	struct action *a;

	while ((a = actions_take(out)) != NULL) {
		site_event(s, a->node - 1U,
		    &(struct event){ .type = EV_PACKET,
			.data = a->data,
			.len = a->len });
		free(a);
	}
}

ATF_TC_WITHOUT_HEAD(engine_judged_as_ever);
ATF_TC_BODY(engine_judged_as_ever, tc)
{
	struct site *s = advised_up(3);
	struct beat *b = only_beat(s);
	struct actions out;
	uint64_t until;

	actions_init(&out);
	beat_ended(b, WE_EXIT, 1, &out);
	send_beats(s, &out);
	advised_settle(s, PAIR, 100 * MS);
	beat_free(b);
	site_free(s);

	s = advised_up(3);
	b = only_beat(s);
	until = s->now + s->m[0].conf->stall_timeout_us;
	while (s->now < until) {
		beat_tick(b, s->now, 1, &out);
		send_beats(s, &out);
		advised_run(s, s->m[0].conf->heartbeat_us);
	}
	advised_settle(s, PAIR, SECOND);
	beat_free(b);
	site_free(s);
}

/* The provider chooses one node against two. */
static struct site *
vetoed_pair(void)
{
	struct site *s = advised_up(3);

	advised_join(s, THREE);
	advised_split(s, THIRD);
	advised_run(s, 2 * SECOND);
	/* The coordinator's report comes last. */
	advised_report(s, THIRD, VERDICT_YES, THIRD);
	advised_report(s, BIT(1), VERDICT_NO, PAIR);
	advised_run(s, SECOND);
	advised_report(s, BIT(0), VERDICT_NO, PAIR);
	advised_run(s, 3 * SECOND);
	advised_refused(s, PAIR, ADVICE_VETO);
	advised_refused(s, THIRD, ADVICE_NONE);
	ATF_REQUIRE_EQ(0, advised_damage(s));
	return s;
}

ATF_TC_WITHOUT_HEAD(veto);
ATF_TC_BODY(veto, tc)
{
	struct site *s = vetoed_pair();
	uint64_t epoch = advised_view(s, 0)->epoch;
	struct quorum_info q;
	char text[400];

	quorum_get(s->m[1].node->quorum, &q);
	quorum_why(NULL, &q, text, sizeof(text));
	ATF_CHECK_MSG(strstr(text, "the provider reports") != NULL, "%s", text);
	advised_run(s, 3 * SECOND);
	ATF_CHECK_EQ(epoch, advised_view(s, 0)->epoch);
	advised_split(s, 0);
	advised_settle(s, THREE, 3 * SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(veto_ends);
ATF_TC_BODY(veto_ends, tc)
{
	struct site *s = vetoed_pair();

	advised_report(s, PAIR, VERDICT_YES, PAIR);
	advised_settle(s, PAIR, SECOND);
	site_free(s);

	s = vetoed_pair();
	advised_hang(PAIR);
	advised_settle(s, PAIR, PROVIDER_EXPIRY_US + 500 * MS);
	site_free(s);

	s = vetoed_pair();
	ATF_CHECK_EQ(0, site_command(s, 0, "quorum-unblock", ""));
	advised_settle(s, PAIR, SECOND);
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(veto_needs_this_view);
ATF_TC_BODY(veto_needs_this_view, tc)
{
	struct site *s = advised_up(3);

	advised_report(s, PAIR, VERDICT_NO, BIT(0));
	site_off(s, THIRD);
	advised_settle(s, PAIR, 2 * SECOND);
	site_free(s);

	s = advised_up(3);
	advised_report(s, PAIR, VERDICT_NO, THREE);
	site_off(s, THIRD);
	advised_settle(s, PAIR, ADVISED_TIMEOUT + SECOND);
	site_free(s);

	s = advised_up(3);
	advised_report(s, PAIR, VERDICT_NO, PAIR);
	site_event(s, 2, &(struct event){ .type = EV_STOP });
	advised_settle(s, PAIR, SECOND);
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(veto_steers_device);
ATF_TC_BODY(veto_steers_device, tc)
{
	for (unsigned winner = 0; winner < 2; winner++) {
		unsigned loser = 1 - winner;
		struct conf *c;
		struct site *s = advised_new(2, &c);

		c->qdevice.kind = QDEVICE_DISK;
		c->qdevice.timeout_us = SECOND;
		c->quorum.device_votes = 1;
		advised_boot(s);
		advised_run(s, 3 * SECOND);
		advised_split(s, BIT(0));
		advised_run(s, 2 * SECOND);
		advised_report(s, BIT(loser), VERDICT_NO, BIT(loser));
		advised_run(s, 2 * SECOND);
		advised_refused(s, BIT(loser), ADVICE_VETO);
		advised_report(s, BIT(winner), VERDICT_YES, BIT(winner));
		advised_settle(s, BIT(winner), 3 * SECOND);
		ATF_CHECK(!view_forks(advised_view(s, winner)));

		/* The device's vote is gone, whatever the provider reports. */
		advised_report(s, BIT(loser), VERDICT_YES, BIT(loser));
		advised_run(s, 3 * SECOND);
		ATF_CHECK(!site_primary(s, loser));
		site_free(s);
	}
}

ATF_TC_WITHOUT_HEAD(older_member);
ATF_TC_BODY(older_member, tc)
{
	struct site *s = advised_new(3, NULL);

	s->m[1].lacks = FEATURE_PROVIDER;
	advised_boot(s);
	site_off(s, THIRD);
	advised_settle(s, PAIR, 2 * SECOND);
	site_boot(s, THIRD);
	advised_settle(s, THREE, 5 * SECOND);
	advised_report(s, PAIR, VERDICT_NO, PAIR);
	site_off(s, THIRD);
	advised_settle(s, PAIR, 2 * SECOND);
	site_free(s);
}

/* Gives the three machines a file with or without a provider. */
static const struct conf *
next_file(struct site *s, enum conf_provider_kind kind)
{
	struct conf *c = site_conf(s, THREE);

	c->provider.kind = kind;
	c->provider.timeout_us = ADVISED_TIMEOUT;
	return c;
}

ATF_TC_WITHOUT_HEAD(on_and_off);
ATF_TC_BODY(on_and_off, tc)
{
	struct conf *c;
	struct site *s = advised_new(3, &c);
	const struct conf *on;
	char why[256];

	c->provider.kind = PROVIDER_NONE;
	s->m[1].lacks = FEATURE_PROVIDER;
	advised_boot(s);
	s->m[1].lacks = 0;
	on = next_file(s, PROVIDER_HEARTBEAT);
	ATF_CHECK(!node_conf_applicable(s->m[0].node, on, why, sizeof(why)));
	ATF_CHECK_MSG(strstr(why, "membership.provider: a member runs") == why,
	    "%s", why);
	s->m[1].conf = c;
	site_boot(s, BIT(1));
	advised_settle(s, THREE, 5 * SECOND);
	ATF_CHECK(node_conf_applicable(s->m[0].node, on, why, sizeof(why)));

	s->m[1].conf = on;
	site_reload(s, THREE);
	advised_run(s, SECOND);
	advised_split(s, THIRD);
	advised_run(s, 3 * SECOND);
	advised_split(s, 0);
	advised_run(s, SECOND);
	ATF_CHECK_EQ(0, advised_damage(s));

	/* The reports go on, and are ignored. */
	(void)next_file(s, PROVIDER_NONE);
	site_reload(s, THREE);
	advised_run(s, SECOND);
	site_off(s, THIRD);
	advised_settle(s, PAIR, SECOND);
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, heard_peer_stays);
	ATF_TP_ADD_TC(tp, cut_costs_nothing);
	ATF_TP_ADD_TC(tp, wait_ends);
	ATF_TP_ADD_TC(tp, reported_timeout);
	ATF_TP_ADD_TC(tp, view_ends_wait);
	ATF_TP_ADD_TC(tp, coordinator_waits);
	ATF_TP_ADD_TC(tp, coordinator_waits_alone);
	ATF_TP_ADD_TC(tp, waits_add_up);
	ATF_TP_ADD_TC(tp, isolated_executor);
	ATF_TP_ADD_TC(tp, executor_without_report);
	ATF_TP_ADD_TC(tp, view_change_keeps_agents);
	ATF_TP_ADD_TC(tp, cut_in_view_change);
	ATF_TP_ADD_TC(tp, claim_survives_cut);
	ATF_TP_ADD_TC(tp, late_view);
	ATF_TP_ADD_TC(tp, switch_reboots);
	ATF_TP_ADD_TC(tp, round_waits);
	ATF_TP_ADD_TC(tp, engine_judged_as_ever);
	ATF_TP_ADD_TC(tp, veto);
	ATF_TP_ADD_TC(tp, veto_ends);
	ATF_TP_ADD_TC(tp, veto_needs_this_view);
	ATF_TP_ADD_TC(tp, veto_steers_device);
	ATF_TP_ADD_TC(tp, older_member);
	ATF_TP_ADD_TC(tp, on_and_off);
	return atf_no_error();
}
