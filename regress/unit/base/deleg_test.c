/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests plock delegation.  A client decides about a delegated file as the
 * engine would, byte by byte.  No lock is lost or reappears if the engine
 * recalls the file between any two of the client's instructions.
 */

#include <atf-c.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "core/lock/range.h"
#include "ipc/deleg.h"

#define SPACE	7
#define FILE_NO 4711
#define BYTES	12

static struct deleg page;
static struct deleg_table *const table = &page.table[DELEG_TABLES - 1];
static const struct deleg_key key = { 2, SPACE, false, FILE_NO };
/* This file has the same slot. */
static const struct deleg_key rival = { 2, SPACE, false,
	FILE_NO + DELEG_SLOTS };

static struct deleg_range
any(unsigned owners)
{
	struct deleg_range r = { .owner = 1 + (unsigned)rand() % owners,
		.start = (unsigned)rand() % BYTES,
		.exclusive = rand() % 2 != 0,
		.pid = 5 };

	r.end = r.start + (unsigned)rand() % (BYTES - (unsigned)r.start);
	return r;
}

static struct range
as_range(const struct deleg_range *r)
{
	const struct range as = {
		.who = { .node = 1, .client = 2, .number = r->owner },
		.pid = r->pid,
		.exclusive = r->exclusive,
		.start = r->start,
		.end = r->end,
		.since = r->since
	};

	return as;
}

/* Checks that the page matches the engine's table. */
static void
compare(const struct range_file *f)
{
	struct deleg_range r[DELEG_RANGES];
	unsigned n = deleg_read(table, deleg_slot(&key), false, r), i, j;
	struct range as;

	ATF_REQUIRE_EQ(f->n, n);
	for (i = 0; i < n; i++) {
		as = as_range(&r[i]);
		for (j = 0; j < n; j++)
			if (range_same(&f->held[j].who, &as.who) &&
			    f->held[j].start == as.start &&
			    f->held[j].end == as.end &&
			    f->held[j].since == as.since &&
			    f->held[j].exclusive == as.exclusive)
				break;
		ATF_REQUIRE(j < n);
	}
}

ATF_TC_WITHOUT_HEAD(matches_engine);
ATF_TC_BODY(matches_engine, tc)
{
	struct deleg_range want, found;
	enum deleg_result lr;
	const struct range *c;
	struct range_table t;
	struct range_file *f;
	struct range as;
	unsigned i, busy = 0;

	srand(1);
	range_init(&t, sizeof(*f));
	f = range_file(&t, RANGE_FCNTL, FILE_NO, true);
	deleg_grant(table, &key, NULL, 0);
	for (i = 0; i < 100000; i++) {
		want = any(4);
		want.since = i;
		as = as_range(&want);
		switch (rand() % 4) {
		case 0:
			lr =
			    deleg_apply(table, &key, DELEG_UNLOCK, &want, NULL);
			ATF_REQUIRE_EQ(DELEG_DONE, lr);
			range_unlock(&t, f, &as);
			break;
		case 1:
			lr =
			    deleg_apply(table, &key, DELEG_TEST, &want, &found);
			c = range_conflict(f, &as);
			ATF_REQUIRE_EQ(c == NULL ? DELEG_DONE : DELEG_BUSY, lr);
			if (c == NULL)
				break;
			busy++;
			ATF_REQUIRE_EQ(c->who.number, found.owner);
			ATF_REQUIRE_EQ(c->start, found.start);
			break;
		default:
			lr =
			    deleg_apply(table, &key, DELEG_LOCK, &want, &found);
			ATF_REQUIRE_EQ(range_lock(&t, f, &as, false, 0) ==
				    RANGE_DONE ?
				DELEG_DONE :
				DELEG_BUSY,
			    lr);
		}
		compare(f);
		range_check(&t);
	}
	ATF_CHECK(busy > 1000);
	range_free(&t);
}

ATF_TC_WITHOUT_HEAD(needs_engine);
ATF_TC_BODY(needs_engine, tc)
{
	struct deleg_range want = { .owner = 1, .exclusive = true },
			   r[DELEG_RANGES];
	unsigned slot = deleg_slot(&key), i;

#define DO(what) deleg_apply(table, &key, what, &want, NULL)
	ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_LOCK));
	deleg_grant(table, &rival, NULL, 0);
	ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_LOCK));
	ATF_CHECK_EQ(0, deleg_read(table, slot, true, r));
	deleg_grant(table, &key, NULL, 0);
	/* A request that does not fit changes nothing. */
	for (i = 0; i < DELEG_RANGES; i++, want.start += 2) {
		want.end = want.start;
		ATF_REQUIRE_EQ(DELEG_DONE, DO(DELEG_LOCK));
	}
	want.end = want.start;
	ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_LOCK));
	ATF_CHECK_EQ(DELEG_RANGES, deleg_read(table, slot, false, r));
	want.start = want.end = 0;
	ATF_CHECK_EQ(DELEG_DONE, DO(DELEG_UNLOCK));
	ATF_CHECK_EQ(DELEG_RANGES - 1, deleg_read(table, slot, true, r));
	ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_UNLOCK));
	/* A restarted engine revokes all delegations. */
	deleg_grant(table, &key, r, 3);
	ATF_CHECK_EQ(DELEG_DONE, DO(DELEG_TEST));
	page.client[DELEG_TABLES - 1] = key.client;
	deleg_revoke_all(&page);
	ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_TEST));
}

/* deleg.6 */
ATF_TC_WITHOUT_HEAD(other_key);
ATF_TC_BODY(other_key, tc)
{
	const struct deleg_range want = { .owner = 1 };
	struct deleg_key other[] = { key, key, key };

	other[0].client++;
	other[1].space += DELEG_SLOTS;
	other[2].whole = true;
	while (deleg_slot(&other[2]) != deleg_slot(&key))
		other[2].space++;
	for (unsigned i = 0; i < NITEMS(other); i++) {
		ATF_REQUIRE_EQ(deleg_slot(&key), deleg_slot(&other[i]));
		deleg_grant(table, &other[i], NULL, 0);
		ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_LOCK));
	}
}

/* The engine decides a refused flock(2), which releases the old lock. */
ATF_TC_WITHOUT_HEAD(whole_file);
ATF_TC_BODY(whole_file, tc)
{
	const struct deleg_key whole = { 2, SPACE, true, FILE_NO };
	struct deleg_range want = { .end = UINT64_MAX };

	deleg_grant(table, &whole, NULL, 0);
	ATF_CHECK_EQ(DELEG_ASK, DO(DELEG_LOCK));
	for (want.owner = 1; want.owner <= 2; want.owner++)
		ATF_CHECK_EQ(DELEG_DONE,
		    deleg_apply(table, &whole, DELEG_LOCK, &want, NULL));
	want.owner = 1;
	want.exclusive = true;
	ATF_CHECK_EQ(DELEG_ASK,
	    deleg_apply(table, &whole, DELEG_LOCK, &want, NULL));
}

/* Recalls at arbitrary moments. */

#define OWNERS	6
#define SIGNALS 5000

static volatile sig_atomic_t signals, wrong;

/* Signal handler: alternately recalls the file and delegates it again. */
static void
engine(int sig)
{
	const struct deleg_range other = { .owner = 99, .end = 99 };
	static struct deleg_range r[DELEG_RANGES], one[DELEG_RANGES];
	unsigned slot = deleg_slot(&key), i;
	static unsigned n;

	if (signals++ % 2 == 0) {
		deleg_grant(table, &key, r, n);
		return;
	}
	n = deleg_read(table, slot, true, r);
	for (i = 0; i < n; i++)
		wrong += r[i].start != (r[i].owner - 1) * 10 ||
		    r[i].end != r[i].start;
	/* Another file uses the slot meanwhile. */
	if (signals % 3 == 0) {
		deleg_grant(table, &rival, &other, 1);
		wrong += deleg_read(table, slot, true, one) != 1 ||
		    one[0].owner != 99;
	}
}

/* Each owner has its own byte, and relies on the results that it got. */
static void
step(unsigned i, bool has[OWNERS])
{
	struct deleg_range want = { .owner = i + 1,
		.start = 10 * i,
		.end = 10 * i,
		.exclusive = true };
	struct deleg_range tester = want;
	enum deleg_result lr;

	tester.owner = OWNERS + 1;
	lr = deleg_apply(table, &key, DELEG_TEST, &tester, NULL);
	ATF_REQUIRE(lr == DELEG_ASK || (lr == DELEG_BUSY) == has[i]);
	lr = deleg_apply(table, &key, has[i] ? DELEG_UNLOCK : DELEG_LOCK, &want,
	    NULL);
	ATF_REQUIRE(lr != DELEG_BUSY);
	if (lr == DELEG_DONE)
		has[i] = !has[i];
}

ATF_TC_WITHOUT_HEAD(recalled);
ATF_TC_BODY(recalled, tc)
{
	const struct itimerspec often = { .it_value.tv_nsec = 20000,
		.it_interval.tv_nsec = 20000 };
	const struct sigaction act = { .sa_handler = engine };
	bool has[OWNERS] = { false };
	unsigned i = 0;
	timer_t timer;

	ATF_REQUIRE_EQ(0, sigaction(SIGALRM, &act, NULL));
	ATF_REQUIRE_EQ(0, timer_create(CLOCK_MONOTONIC, NULL, &timer));
	ATF_REQUIRE_EQ(0, timer_settime(timer, 0, &often, NULL));
	while (signals < SIGNALS)
		step(i++ % OWNERS, has);
	ATF_REQUIRE_EQ(0, timer_delete(timer));
	ATF_CHECK_EQ(0, wrong);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, matches_engine);
	ATF_TP_ADD_TC(tp, needs_engine);
	ATF_TP_ADD_TC(tp, other_key);
	ATF_TP_ADD_TC(tp, whole_file);
	ATF_TP_ADD_TC(tp, recalled);
	return atf_no_error();
}
