/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests when fence devices are started, with one node's fencing module alone.
 */

#include <atf-c.h>

#include "regress/rig/core/fixture.h"

static bool
always_used(const void *arg, uint16_t node, uint64_t inc)
{
	return true;
}

static bool
never_used(const void *arg, uint16_t node, uint64_t inc)
{
	return false;
}

static void
primary_view(struct view *v, uint64_t epoch, unsigned n)
{
	unsigned i;

	memset(v, 0, sizeof(*v));
	v->epoch = epoch;
	v->leader = 1;
	v->primary = true;
	v->n = n;
	for (i = 0; i < n; i++) {
		v->members[i].node = (uint16_t)(i + 1);
		v->members[i].inc = 10 + i;
	}
}

/*
 * Returns how many devices node 1 has started `later` after it lost node 3.
 * The note `before` arrives just before NOTE_SYNCED; `down` is the code of
 * NOTE_PEER_DOWN.
 */
static unsigned
started_devices(const struct conf *conf, int down, enum note_type before,
    uint64_t later)
{
	struct fencing *f =
	    fencing_new(conf, 1, 10, always_used, NULL, NULL, NULL);
	struct note n = { .type = NOTE_VIEW };
	struct actions out;
	struct action *act;
	struct note *sent;
	struct view v;
	struct bus bus;
	unsigned k = 0;

	ATF_REQUIRE(f != NULL);
	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	bus.now = SECOND;
	n.view = &v;
	primary_view(&v, 1, 3);
	fencing_note(f, &n, &bus);
	n = (struct note){ .type = NOTE_PEER_DOWN,
		.node = 3,
		.inc = 12,
		.peer_down.restarts = down };
	fencing_note(f, &n, &bus);
	n = (struct note){ .type = NOTE_VIEW, .view = &v };
	primary_view(&v, 2, 2);
	v.nlost = 1;
	v.lost[0].node = 3;
	v.lost[0].inc = 12;
	fencing_note(f, &n, &bus);
	n = (struct note){ .type = NOTE_LEASE, .lease.held = true };
	fencing_note(f, &n, &bus);
	/* The view ends, the lease expires, or nothing happens. */
	n = (struct note){ .type = before };
	fencing_note(f, &n, &bus);
	n = (struct note){ .type = NOTE_SYNCED, .synced.epoch = 2 };
	fencing_note(f, &n, &bus);
	bus.now += later;
	fencing_timer(f, &bus);
	/* Ordered messages are delivered at once. */
	while ((sent = bus_take(&bus)) != NULL) {
		if (sent->type == NOTE_ORDER) {
			sent->type = NOTE_ORDERED;
			sent->node = 1;
			sent->inc = 10;
			fencing_note(f, sent, &bus);
		}
		free(sent);
	}
	while ((act = actions_take(&out)) != NULL) {
		k += act->type == ACT_FENCE_START;
		free(act);
	}
	fencing_free(f);
	return k;
}

/*
 * The last message of a view's sync may be delivered as the view ends, and the
 * lease may expire at any time.
 */
ATF_TC_WITHOUT_HEAD(synced_too_late);
ATF_TC_BODY(synced_too_late, tc)
{
	struct fix *fx = fixture_new(3);

	ATF_CHECK_EQ(1, started_devices(fixture_conf(fx), 0, NOTE_EVENT, 0));
	ATF_CHECK_EQ(0, started_devices(fixture_conf(fx), 0, NOTE_WEDGE, 0));
	ATF_CHECK_EQ(0, started_devices(fixture_conf(fx), 0, NOTE_LEASE, 0));
	fixture_free(fx);
}

/* A node whose daemon restarts its engine gets time to rejoin. */
ATF_TC_WITHOUT_HEAD(engine_may_come_back);
ATF_TC_BODY(engine_may_come_back, tc)
{
	struct fix *fx = fixture_new(3);
	const struct conf *conf = fixture_conf(fx);
	uint64_t t = conf->failure_timeout_us;

	ATF_CHECK_EQ(0, started_devices(conf, 1, NOTE_EVENT, 0));
	ATF_CHECK_EQ(0, started_devices(conf, 1, NOTE_EVENT, t - 1));
	ATF_CHECK_EQ(1, started_devices(conf, 1, NOTE_EVENT, t));
	fixture_free(fx);
}

/* Returns how many devices node self prepares when node 3 falls silent. */
static unsigned
soon(const struct conf *conf, uint16_t self, bool others_heard, bool used)
{
	struct fencing *f = fencing_new(conf, self, 9 + self,
	    used ? always_used : never_used, NULL, NULL, NULL);
	struct note n = { .type = NOTE_VIEW };
	struct actions out;
	struct action *act;
	struct view v;
	struct bus bus;
	unsigned k = 0;
	uint16_t i;

	ATF_REQUIRE(f != NULL);
	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	bus.now = SECOND;
	n.view = &v;
	primary_view(&v, 1, 3);
	fencing_note(f, &n, &bus);
	n = (struct note){ .type = NOTE_SYNCED, .synced.epoch = 1 };
	fencing_note(f, &n, &bus);
	for (i = 1; i <= 3; i++) {
		n = (struct note){ .type = NOTE_PEER_HEARD,
			.node = i,
			.peer_heard.heard = i == 3 || others_heard };
		if (i != self)
			fencing_note(f, &n, &bus);
	}
	actions_clear(&out);
	n = (struct note){ .type = NOTE_PEER_HEARD, .node = 3 };
	fencing_note(f, &n, &bus);
	while ((act = actions_take(&out)) != NULL) {
		ATF_CHECK_EQ(ACT_FENCE_SOON, act->type);
		ATF_CHECK_EQ(3, act->node);
		k++;
		free(act);
	}
	bus_clear(&bus);
	fencing_free(f);
	return k;
}

/* Only the likely executor prepares, and only if a fence will be needed. */
ATF_TC_WITHOUT_HEAD(gets_ready);
ATF_TC_BODY(gets_ready, tc)
{
	struct fix *fx = fixture_new(3);
	struct conf *conf = fixture_conf(fx);

	ATF_CHECK_EQ(1, soon(conf, 1, true, true));
	ATF_CHECK_EQ(0, soon(conf, 2, true, true));
	ATF_CHECK_EQ(1, soon(conf, 2, false, true));
	ATF_CHECK_EQ(0, soon(conf, 1, true, false));
	conf->fence_manual = true;
	ATF_CHECK_EQ(0, soon(conf, 1, true, true));
	fixture_free(fx);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, synced_too_late);
	ATF_TP_ADD_TC(tp, engine_may_come_back);
	ATF_TP_ADD_TC(tp, gets_ready);
	return atf_no_error();
}
