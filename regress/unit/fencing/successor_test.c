/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, with complete nodes in virtual time, that a fence and the admission of
 * the victim's next incarnation take turns: no device runs against a new
 * member, and no successor prevents a fence or completes it from outside the
 * view.
 */

#include "core/common/version.h"
#include "core/fencing/fencing_internal.h"
#include "ipc/hello.h"
#include "ipc/proto.h"
#include "regress/rig/core/site.h"

#define SEEDS	8
#define VICTIM	4 /* the machine; its name is m4 */
#define OTHERS	(BIT(0) | BIT(1) | BIT(2) | BIT(3))
#define RUNNING (OTHERS | BIT(VICTIM))
#define AWAY	5
#define FAILURE (700 * MS)
#define AGENT	(10 * SECOND) /* longer than a coordinator may be idle */

static void
request(struct site *s, uint32_t type, struct wbuf *w)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = 1,
		.msgtype = type,
		.data = w->data,
		.len = w->len };

	site_event(s, VICTIM, &ev);
	wbuf_free(w);
}

/* Five of six machines run, and the victim uses a lockspace. */
static struct site *
start(uint64_t seed, uint64_t one_lacks)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = 1,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ROOT };
	struct site *s = site_new(seed);
	struct conf *c = site_conf(s, RUNNING | BIT(AWAY));
	struct wbuf w;

	SITE_REQUIRE(s, c->failure_timeout_us == FAILURE);
	c->devices[VICTIM].timeout_us = AGENT;
	c->fence_tries = 3;
	conf_hash(c);
	s->m[seed % 4].lacks = one_lacks;
	s->unfences = s->fences_hang = true;
	site_boot(s, RUNNING);
	SITE_REQUIRE(s, site_settle(s, RUNNING, 5 * SECOND));
	site_event(s, VICTIM, &ev);
	hello_put(&w, "test", 1);
	request(s, M_HELLO, &w);
	wbuf_init(&w, 256);
	wbuf_u32(&w, 1);
	wbuf_u8(&w, 32);
	wbuf_str(&w, "jobs");
	request(s, M_LS_JOIN, &w);
	site_run(s, SECOND + site_draw(s, SECOND));
	return s;
}

static unsigned
count_attempts(const struct site *s)
{
	unsigned i, n = 0;

	EACH(i, OTHERS)
	n += s->m[i].fences;
	return n;
}

/* The first entry of the victim, on a machine that no test stops. */
static struct fencing_info
get_entry(const struct site *s)
{
	struct fencing_info fi;

	SITE_REQUIRE(s, fencing_info(s->m[3].node->fencing, 0, &fi));
	SITE_REQUIRE(s, fi.node == s->m[VICTIM].id);
	return fi;
}

static void
await_attempt(struct site *s, unsigned n, uint64_t limit)
{
	uint64_t until = s->now + limit;

	while (count_attempts(s) < n && s->now < until)
		site_run(s, MS);
	SITE_REQUIRE(s, count_attempts(s) == n);
}

static void
end_attempt(struct site *s, bool ok)
{
	unsigned at = get_entry(s).executor - 1U;
	struct event ev = { .type = EV_FENCE_DONE,
		.req = s->m[at].node->fencing->req,
		.ok = ok,
		.proof = FENCE_PROVEN };

	if (ok)
		site_off(s, BIT(VICTIM));
	site_event(s, at, &ev);
}

/* The victim loses power, and boots when its device has been asked. */
static struct site *
boot_during_attempt(uint64_t seed, uint64_t one_lacks)
{
	struct site *s = start(seed, one_lacks);

	site_off(s, BIT(VICTIM));
	await_attempt(s, 1, FAILURE + 200 * MS);
	site_boot(s, BIT(VICTIM));
	return s;
}

static void
require_outside(struct site *s, uint64_t us)
{
	site_run(s, us);
	SITE_REQUIRE(s, !site_primary(s, VICTIM));
	SITE_REQUIRE(s, get_entry(s).state == FS_PENDING);
}

static void
require_rejoin(struct site *s, unsigned members, uint64_t us, unsigned attempts)
{
	unsigned i;

	SITE_REQUIRE(s, site_settle(s, members, us));
	SITE_REQUIRE(s, get_entry(s).evidence == EVID_REJOIN);
	site_run(s, 2 * FAILURE);
	SITE_REQUIRE(s, count_attempts(s) == attempts);
	EACH(i, RUNNING)
	SITE_REQUIRE(s, s->m[i].deaths == 0);
	site_free(s);
}

/* One member misses the last heartbeats, and so notices the loss first. */
ATF_TC_WITHOUT_HEAD(quick_reboot);
ATF_TC_BODY(quick_reboot, tc)
{
	struct site *s;

	for (uint64_t seed = 1; seed <= 2 * SEEDS; seed++) {
		s = start(seed, seed > SEEDS ? FEATURE_ADMIT : 0);
		for (unsigned i = 0; i < 200 * (1 + seed % 3); i++) {
			site_run(s, MS / 2);
			site_drop(s, (unsigned)(seed % 4));
		}
		site_off(s, BIT(VICTIM));
		site_run(s, site_draw(s, FAILURE / 2));
		site_boot(s, BIT(VICTIM));
		site_run(s, FAILURE);
		require_rejoin(s, RUNNING, FAILURE, 0);
	}
}

ATF_TC_WITHOUT_HEAD(admission_precedes_retry);
ATF_TC_BODY(admission_precedes_retry, tc)
{
	struct site *s;

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		s = boot_during_attempt(seed, 0);
		require_outside(s, seed * SECOND);
		end_attempt(s, false);
		require_rejoin(s, RUNNING, FAILURE, 1);
	}
}

ATF_TC_WITHOUT_HEAD(attempt_succeeds);
ATF_TC_BODY(attempt_succeeds, tc)
{
	struct site *s = boot_during_attempt(1, 0);

	require_outside(s, 2 * SECOND);
	end_attempt(s, true);
	site_run(s, 100 * MS);
	SITE_REQUIRE(s, get_entry(s).evidence == EVID_POWER);
	site_boot(s, BIT(VICTIM));
	SITE_REQUIRE(s, site_settle(s, RUNNING, 3 * FAILURE));
	site_free(s);
}

/* Another node joins meanwhile, which has not seen the claim. */
ATF_TC_WITHOUT_HEAD(wait_ends_with_timeout);
ATF_TC_BODY(wait_ends_with_timeout, tc)
{
	struct site *s = boot_during_attempt(1, 0);

	require_outside(s, SECOND);
	site_boot(s, BIT(AWAY));
	require_outside(s, AGENT - SECOND - 100 * MS);
	SITE_REQUIRE(s, site_primary(s, AWAY));
	require_rejoin(s, RUNNING | BIT(AWAY), FAILURE, 1);
}

ATF_TC_WITHOUT_HEAD(executor_is_lost);
ATF_TC_BODY(executor_is_lost, tc)
{
	struct site *s = boot_during_attempt(1, 0);

	site_boot(s, BIT(AWAY));
	require_outside(s, 2 * SECOND);
	SITE_REQUIRE(s, get_entry(s).executor == s->m[0].id);
	site_off(s, BIT(0));
	require_rejoin(s, (RUNNING | BIT(AWAY)) & ~BIT(0), 3 * FAILURE, 1);
}

ATF_TC_WITHOUT_HEAD(quorum_needs_successor);
ATF_TC_BODY(quorum_needs_successor, tc)
{
	struct site *s = boot_during_attempt(1, 0);

	require_outside(s, 2 * SECOND);
	site_off(s, BIT(1));
	/* The returning quorum first waits for the lost member. */
	require_rejoin(s, RUNNING & ~BIT(1), 9 * FAILURE, 1);
}

/* The next incarnations join no view for a minute. */
static void
store_long_leases(struct site *s)
{
	struct action *state = s->m[VICTIM].state;
	struct member_stored stored;
	struct wbuf w;

	SITE_REQUIRE(s, member_stored_decode(&stored, state->data, state->len));
	stored.words = 60 * SECOND;
	wbuf_init(&w, 8192);
	member_stored_encode(&stored, &w);
	SITE_REQUIRE(s, w.len == state->len);
	memcpy(state->data, w.data, w.len);
	wbuf_free(&w);
}

/* No successor lives long enough to join, and each attempt still starts. */
ATF_TC_WITHOUT_HEAD(successor_keeps_crashing);
ATF_TC_BODY(successor_keeps_crashing, tc)
{
	struct site *s = start(1, 0);
	uint64_t until = s->now + 2 * FAILURE + 300 * MS;

	store_long_leases(s);
	for (unsigned n = 1; n <= 3; n++) {
		while (count_attempts(s) < n) {
			SITE_REQUIRE(s, s->now < until);
			site_boot(s, BIT(VICTIM));
			site_run(s, 50 * MS);
		}
		SITE_REQUIRE(s, get_entry(s).state == FS_PENDING);
		end_attempt(s, n == 3);
		until = s->now + FAILURE + 200 * MS;
	}
	site_run(s, 100 * MS);
	SITE_REQUIRE(s, get_entry(s).evidence == EVID_POWER);
	site_free(s);
}

/* fencing_successor.3 */
ATF_TC_WITHOUT_HEAD(earlier_member);
ATF_TC_BODY(earlier_member, tc)
{
	for (uint64_t seed = 1; seed <= 4; seed++)
		require_rejoin(boot_during_attempt(seed, FEATURE_ADMIT),
		    RUNNING, FAILURE, 1);
}

/* The request ends both the delay and the wait of the successor. */
ATF_TC_WITHOUT_HEAD(operator_is_not_delayed);
ATF_TC_BODY(operator_is_not_delayed, tc)
{
	struct site *s = boot_during_attempt(1, 0);

	require_outside(s, SECOND);
	end_attempt(s, false);
	site_run(s, 20 * MS);
	(void)site_command(s, 0, "fence", "m4");
	SITE_REQUIRE(s, count_attempts(s) == 2);
	SITE_REQUIRE(s, site_settle(s, RUNNING, FAILURE));
	SITE_REQUIRE(s, get_entry(s).state == FS_PENDING);
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, quick_reboot);
	ATF_TP_ADD_TC(tp, admission_precedes_retry);
	ATF_TP_ADD_TC(tp, attempt_succeeds);
	ATF_TP_ADD_TC(tp, wait_ends_with_timeout);
	ATF_TP_ADD_TC(tp, executor_is_lost);
	ATF_TP_ADD_TC(tp, quorum_needs_successor);
	ATF_TP_ADD_TC(tp, successor_keeps_crashing);
	ATF_TP_ADD_TC(tp, earlier_member);
	ATF_TP_ADD_TC(tp, operator_is_not_delayed);
	return atf_no_error();
}
