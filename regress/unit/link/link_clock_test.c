/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests L11 of link.c: a node whose clock was paused stops trusting a peer that
 * has moved on without it at the first heartbeat that it reads, whatever
 * happened to those sent meanwhile.  Mere delay or slew raises no alarm.
 */

#include "regress/rig/core/link_world.h"

#include "core/link/link_int.h"

#define VIEW 7
#define SEC  UINT64_C(1000000)

/* Node 2 vouches for the view, and node 1 has received that. */
static struct world *
begin(void)
{
	struct world *w = world_connected();

	w->nostamps = true;
	world_vouch(w, 1, VIEW);
	world_run(w, SEC);
	return w;
}

/* Returns whether node 1 still relies on node 2's grant. */
static bool
relies(const struct world *w)
{
	uint64_t len = w->conf[0]->failure_timeout_us * 7 / 8; /* lease.c */
	uint64_t since = link_vouched(w->l[0], 2, w->inc[1], VIEW);

	return since != 0 && since + len > w->bus[0].now;
}

static void
lose(struct world *w)
{
	struct datagram *d;

	while ((d = STAILQ_FIRST(&w->path)) != NULL) {
		STAILQ_REMOVE_HEAD(&w->path, entry);
		free(d);
	}
}

/* Pauses node 1 and its clock; node 2 moves on without it. */
static void
pause_node(struct world *w, uint64_t us)
{
	ATF_REQUIRE(relies(w));
	w->asleep[0] = true;
	world_run(w, w->conf[0]->failure_timeout_us);
	world_vouch(w, 1, 0);
	world_run(w, us - w->conf[0]->failure_timeout_us);
	w->behind[0] += us;
	w->asleep[0] = false;
	ATF_CHECK(relies(w));
}

/* Runs until node 1 has read a datagram, or a heartbeat is overdue. */
static void
read_one(struct world *w)
{
	uint64_t until = w->now + 2 * w->conf[0]->heartbeat_us, heard;

	heard = link_peer(w->l[0], 2)->last_heard;
	while (w->now < until && link_peer(w->l[0], 2)->last_heard == heard)
		world_run(w, 100);
}

ATF_TC_WITHOUT_HEAD(queued_heartbeats);
ATF_TC_BODY(queued_heartbeats, tc)
{
	struct world *w = begin();

	pause_node(w, 2 * SEC);
	read_one(w);
	ATF_CHECK(!relies(w));
	/* New grants count, and a second pause is detected too. */
	world_vouch(w, 1, VIEW);
	world_run(w, SEC);
	pause_node(w, 2 * SEC);
	read_one(w);
	ATF_CHECK(!relies(w));
	world_free(w);
}

/* All datagrams are lost, as in a VM migration; the next heartbeat suffices. */
ATF_TC_WITHOUT_HEAD(lost_heartbeats);
ATF_TC_BODY(lost_heartbeats, tc)
{
	struct world *w = begin();

	pause_node(w, 2 * SEC);
	lose(w);
	read_one(w);
	ATF_CHECK(!relies(w));
	ATF_CHECK_MATCH("was paused for [12]... ms", w->told[0].node);
	world_free(w);
}

/* Node 2's first datagram answers one that node 1 sent after the pause. */
ATF_TC_WITHOUT_HEAD(an_answer_comes_first);
ATF_TC_BODY(an_answer_comes_first, tc)
{
	struct world *w = begin();

	pause_node(w, 2 * SEC);
	lose(w);
	w->asleep[1] = true;
	world_run(w, 2 * w->conf[0]->heartbeat_us);
	ATF_CHECK(relies(w));
	w->asleep[1] = false;
	read_one(w);
	ATF_CHECK(!relies(w));
	world_free(w);
}

/* Heartbeats older than a minute are not echoed. */
ATF_TC_WITHOUT_HEAD(hours);
ATF_TC_BODY(hours, tc)
{
	struct world *w = begin();

	pause_node(w, 100 * SEC);
	lose(w);
	read_one(w);
	ATF_CHECK(!relies(w));
	world_free(w);
}

/* A grant from before the pause arrives after the pause was detected. */
ATF_TC_WITHOUT_HEAD(late_grant);
ATF_TC_BODY(late_grant, tc)
{
	struct world *w = begin();
	struct datagram *d, *old = NULL;

	while (old == NULL) {
		world_run(w, 100);
		STAILQ_FOREACH(d, &w->path, entry)
			if (d->to == 0)
				old = d;
	}
	STAILQ_REMOVE(&w->path, old, datagram, entry);
	pause_node(w, 2 * SEC);
	lose(w);
	read_one(w);
	ATF_CHECK(!relies(w));
	world_packet(w, 0, old->link, old->data, old->len);
	ATF_CHECK(!relies(w));
	free(old);
	world_free(w);
}

/*
 * Before a pause is detected, a grant is still void if a later heartbeat
 * without a grant has overtaken it.
 */
ATF_TC_WITHOUT_HEAD(reordered_grant);
ATF_TC_BODY(reordered_grant, tc)
{
	struct world *w = begin();
	struct peer *p = link_peer(w->l[0], 2);
	struct datagram *d, *old = NULL;

	while (old == NULL) {
		world_run(w, 100);
		STAILQ_FOREACH(d, &w->path, entry)
			if (d->to == 0)
				old = d;
	}
	STAILQ_REMOVE(&w->path, old, datagram, entry);
	world_vouch(w, 1, 0);
	world_run(w, 2 * w->conf[0]->heartbeat_us);
	p->vouched = 0;
	world_packet(w, 0, old->link, old->data, old->len);
	ATF_CHECK(!relies(w));
	free(old);
	world_free(w);
}

/*
 * Some heartbeats are 300 ms late, and the nodes are sometimes not scheduled.
 */
ATF_TC_WITHOUT_HEAD(late_is_no_alarm);
ATF_TC_BODY(late_is_no_alarm, tc)
{
	struct world *w = begin();
	struct datagram *d;
	unsigned i;

	for (i = 0; i < 200; i++) {
		STAILQ_FOREACH(d, &w->path, entry)
			if (i % 3 == 0)
				d->at += 300000;
		w->asleep[i % 2] = i % 7 == 0;
		world_run(w, 50000);
		w->asleep[0] = w->asleep[1] = false;
	}
	ATF_CHECK_EQ(0, link_paused_at(w->l[0]));
	ATF_CHECK_EQ(0, link_paused_at(w->l[1]));
	world_free(w);
}

/* An older version uses a clock that chrony may slew by a twelfth. */
ATF_TC_WITHOUT_HEAD(slewed_is_no_alarm);
ATF_TC_BODY(slewed_is_no_alarm, tc)
{
	struct world *w = begin();
	struct peer *p = link_peer(w->l[0], 2);

	ATF_CHECK((p->cur.features & FEATURE_STEADY) != 0);
	p->cur.features &= ~FEATURE_STEADY;
	w->fast[1] = 83;
	world_run(w, SEC);
	p->had = 0; /* its clock jumped ahead at the switch */
	world_run(w, 10 * SEC);
	ATF_CHECK(link_paused_at(w->l[0]) < SEC * 3);
	ATF_CHECK(relies(w));
	pause_node(w, 2 * SEC);
	read_one(w);
	ATF_CHECK(!relies(w));
	world_free(w);
}

/* L8 of lease.c: no other node or incarnation gets a grant. */
ATF_TC_WITHOUT_HEAD(only_members_get_grants);
ATF_TC_BODY(only_members_get_grants, tc)
{
	struct world *w = world_connected();
	struct link_view v = { VIEW, 2,
		{ { 2, w->inc[1] }, { 1, w->inc[0] - 1 } } };
	uint64_t inc, promised;

	for (; v.n > 0; v.n--, v.epoch++) {
		link_vouch(w->l[1], &v, false, w->bus[1].now);
		world_run(w, SEC);
		ATF_CHECK_EQ(0, link_vouched(w->l[0], 2, w->inc[1], v.epoch));
		ATF_CHECK_EQ(0, link_promised(w->l[1], 1, &inc));
	}
	world_vouch(w, 1, v.epoch);
	world_run(w, SEC);
	ATF_CHECK(link_vouched(w->l[0], 2, w->inc[1], v.epoch) != 0);
	promised = link_promised(w->l[1], 1, &inc);
	ATF_CHECK(promised != 0);
	/* A view without the node neither renews nor forgets that grant. */
	v.epoch++;
	link_vouch(w->l[1], &v, false, w->bus[1].now);
	world_run(w, SEC);
	ATF_CHECK_EQ(promised, link_promised(w->l[1], 1, &inc));
	world_free(w);
}

/* Loss is counted in the same way after 2^32 beats. */
ATF_TC_WITHOUT_HEAD(beat_numbers_wrap);
ATF_TC_BODY(beat_numbers_wrap, tc)
{
	struct world *w = world_connected();
	struct link_info li;

	for (unsigned i = 0; i < 4; i++) {
		w->l[1]->peers[0].paths[0].sent_seq = (i + 1) * (1U << 30) - 5;
		world_run(w, 60000000);
	}
	link_get(w->l[0], 2, 0, &li);
	ATF_CHECK_EQ(0, li.loss_permille);
	w->loss = 250;
	world_run(w, 10000000);
	link_get(w->l[0], 2, 0, &li);
	ATF_CHECK(li.loss_permille > 50 && li.loss_permille < 500);
	ATF_CHECK_EQ(0, w->told[0].down);
	world_free(w);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, only_members_get_grants);
	ATF_TP_ADD_TC(tp, queued_heartbeats);
	ATF_TP_ADD_TC(tp, lost_heartbeats);
	ATF_TP_ADD_TC(tp, an_answer_comes_first);
	ATF_TP_ADD_TC(tp, hours);
	ATF_TP_ADD_TC(tp, late_grant);
	ATF_TP_ADD_TC(tp, reordered_grant);
	ATF_TP_ADD_TC(tp, late_is_no_alarm);
	ATF_TP_ADD_TC(tp, slewed_is_no_alarm);
	ATF_TP_ADD_TC(tp, beat_numbers_wrap);
	return atf_no_error();
}
