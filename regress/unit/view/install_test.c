/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Which views a member takes from a coordinator, and which it refuses (E4); and that a
 * node learns that it was left out (M5).
 */

#include <atf-c.h>

#include "core/view/member_internal.h"

/* Nodes 1 and 2 have a vote each, and the device three of them. */
static void
make_view(struct install *in, unsigned members)
{
	struct view *v = &in->view;
	struct electorate *e = &v->elect;
	unsigned i;

	memset(in, 0, sizeof(*in));
	v->epoch = 7;
	v->leader = 1;
	v->primary = v->scratch = true;
	v->n = members;
	for (i = 0; i < members; i++) {
		v->members[i].node = (uint16_t)(1 + i);
		v->members[i].inc = 100 + i;
		v->members[i].joined = 7;
	}
	e->n = 3;
	for (i = 0; i < e->n; i++) {
		e->v[i].node = (uint16_t)i;
		e->v[i].votes = i == VOTER_DEVICE ? 3 : 1;
		e->v[i].counts = true;
	}
	e->expected = 5;
	v->tally.rule = VOTE_MAJORITY;
}

/* Does a member take it? */
static bool
taken(const struct install *in)
{
	struct install *got;
	struct wbuf w;
	struct rbuf r;

	wbuf_init(&w, MEMBER_MSG_MAX);
	put_install(&w, in);
	ATF_REQUIRE(!w.err);
	rbuf_init(&r, w.data, w.len);
	got = get_install(&r, WIRE_FEATURES);
	if (got != NULL)
		ATF_CHECK_EQ(in->view.n, got->view.n);
	wbuf_free(&w);
	install_free(got);
	return got != NULL;
}

/* Seed 2643 of pairs: both were there, the device was not, and one was fenced. */
ATF_TC_WITHOUT_HEAD(all_nodes_are_enough);
ATF_TC_BODY(all_nodes_are_enough, tc)
{
	struct install in;

	make_view(&in, 2);
	ATF_CHECK_MSG(taken(&in), "without the votes of the device");
	in.view.device = true;
	ATF_CHECK_MSG(taken(&in), "with them");
}

ATF_TC_WITHOUT_HEAD(others_must_win);
ATF_TC_BODY(others_must_win, tc)
{
	struct install in;

	make_view(&in, 1);
	ATF_CHECK_MSG(!taken(&in), "1 of 5 votes");
	in.view.device = true;
	ATF_CHECK_MSG(taken(&in), "4 of 5 votes");
	make_view(&in, 1);
	in.view.primary = false;
	ATF_CHECK_MSG(taken(&in), "without quorum");
}

ATF_TC_WITHOUT_HEAD(the_leader_is_a_member);
ATF_TC_BODY(the_leader_is_a_member, tc)
{
	struct install in;

	make_view(&in, 2);
	in.view.leader = 3;
	ATF_CHECK(!taken(&in));
}

/* For this reason. */
static bool
dies(struct bus *bus, const char *why)
{
	bool found = false;
	struct note *n;

	while ((n = bus_take(bus)) != NULL) {
		found |= n->type == NOTE_DIE &&
		    strstr((const char *)n->data, why) != NULL;
		free(n);
	}
	return found;
}

/* The device remembers view 7, of the other node; this one was last in view 5. */
ATF_TC_WITHOUT_HEAD(left_out);
ATF_TC_BODY(left_out, tc)
{
	struct member *m = calloc(1, sizeof(*m));
	struct device_memory dm = { .base = { 7, 2 } };
	struct conf *conf = conf_new();
	struct rng rng = { 0 };
	struct bus bus;
	struct wbuf w;

	ATF_REQUIRE(m != NULL && conf != NULL);
	bus_init(&bus);
	bus.rng = &rng;
	conf->quorum.device_votes = 1;
	m->conf = m->device.conf = conf;
	m->self = 1;
	m->inc = 100;
	m->prim = (struct prim_id){ 5, 1 };
	STAILQ_INIT(&m->chain);
	m->round.state = ROUND_FLUSH;
	m->round.epoch = m->device.epoch = 9;
	set_add(&m->round.members, 1, 100);
	m->round.flush[0].prim = m->round.flush[0].base = m->prim;
	set_add(&dm.basemembers, 2, 200);
	dm.attempts.n = 1;
	dm.attempts.v[0].id = (struct prim_id){ 8, 2 };
	wbuf_init(&w, DEVICE_MEMORY_MAX);
	put_memory(&w, &dm);
	ATF_REQUIRE(!w.err);
	m->device.state = DEVICE_PROMISED;
	m->device.memory.accepted = 8;
	m->device.memory.len = w.len;
	memcpy(m->device.memory.memory, w.data, w.len);
	round_flushed(m, &bus);
	ATF_CHECK(dies(&bus, "view 7 "));
	ATF_CHECK_EQ(ROUND_NONE, m->round.state);
	wbuf_free(&w);
	conf_free(conf);
	free(m);
}

/* It is in view 5, and was READY for 8; node 2 has been in 7, without it. */
static struct member *
ready_in_vain(struct conf *conf, struct install *in)
{
	struct member *m = calloc(1, sizeof(*m));
	struct peer *p;

	ATF_REQUIRE(m != NULL && conf != NULL);
	m->conf = m->device.conf = conf;
	m->self = 1;
	m->inc = 100;
	m->prim = (struct prim_id){ 5, 1 };
	m->promised = 8;
	make_view(in, 2);
	in->view.epoch = 8;
	STAILQ_INIT(&m->chain);
	STAILQ_INSERT_TAIL(&m->chain, in, entry);
	m->npeers = 2;
	p = &m->peers[0];
	p->node = 2;
	p->up = p->known = true;
	p->st.base = (struct prim_id){ 7, 2 };
	set_add(&p->st.members, 2, 200);
	return m;
}

ATF_TC_WITHOUT_HEAD(coordinator_was_ready_in_vain);
ATF_TC_BODY(coordinator_was_ready_in_vain, tc)
{
	struct conf *conf = conf_new();
	struct rng rng = { 0 };
	struct install in;
	struct member *m = ready_in_vain(conf, &in);
	struct round *rd = &m->round;
	struct bus bus;

	bus_init(&bus);
	bus.rng = &rng;
	rd->state = ROUND_FLUSH;
	rd->epoch = 9;
	set_add(&rd->members, 1, 100);
	set_add(&rd->members, 2, 201);
	rd->flush[0].prim = rd->flush[0].base = m->prim;
	part_pends(m, &rd->flush[0].pends);
	rd->flush[1].base = m->peers[0].st.base;
	rd->flush[1].basemembers = m->peers[0].st.members;
	round_flushed(m, &bus);
	ATF_CHECK(dies(&bus, ""));
	conf_free(conf);
	free(m);
}

ATF_TC_WITHOUT_HEAD(member_was_ready_in_vain);
ATF_TC_BODY(member_was_ready_in_vain, tc)
{
	struct conf *conf = conf_new();
	struct install in;
	struct member *m = ready_in_vain(conf, &in);
	struct peer *p = &m->peers[0], *other = &m->peers[1];
	struct bus bus;

	bus_init(&bus);
	p->st.epoch = 12;
	m->promised = 9;
	member_check_peers(m, &bus);
	ATF_CHECK_MSG(!dies(&bus, ""), "who has entered 8 may be heard next");
	other->up = other->known = true;
	other->st.base = (struct prim_id){ 8, 1 };
	set_add(&other->st.members, 1, 100);
	member_wait_expired(m, &bus);
	ATF_CHECK_MSG(!dies(&bus, ""), "somebody has entered 8");
	other->up = false;
	/* That peer has proposed nothing since: it does not take this node along. */
	p->st.epoch = 8;
	member_wait_expired(m, &bus);
	ATF_CHECK(dies(&bus, ""));
	conf_free(conf);
	free(m);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, all_nodes_are_enough);
	ATF_TP_ADD_TC(tp, others_must_win);
	ATF_TP_ADD_TC(tp, the_leader_is_a_member);
	ATF_TP_ADD_TC(tp, left_out);
	ATF_TP_ADD_TC(tp, coordinator_was_ready_in_vain);
	ATF_TP_ADD_TC(tp, member_was_ready_in_vain);
	return atf_no_error();
}
