/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include <atf-c.h>

#include "evidence_rig.h"

static bool
always_used(const void *arg, uint16_t node, uint64_t inc)
{
	return true;
}

static const char *
relied_on(const void *arg, uint16_t node, uint64_t inc)
{
	ATF_CHECK_EQ(UINT64_C(10) + node, inc);
	return ((const struct rig *)arg)->relied_on;
}

static bool
may_run(const void *arg, uint16_t node, uint64_t inc)
{
	const struct rig *r = arg;

	return r->relied_on != NULL || r->suspect;
}

static void take(struct rig *, uint16_t self, struct bus *);

void
send_note(struct rig *r, uint16_t self, const struct note *n)
{
	struct actions out;
	struct bus bus;

	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	bus.now = r->now;
	bus.wall = WALL * SECOND + r->now;
	/* Another ordered message is queued behind this one. */
	bus_note(&bus, NOTE_ORDERED, NULL, 0);
	if (n != NULL)
		fencing_note(r->f[self], n, &bus);
	else
		fencing_timer(r->f[self], &bus);
	take(r, self, &bus);
}

static void
take(struct rig *r, uint16_t self, struct bus *bus)
{
	struct action *act;
	struct rbuf rb;
	bool behind = false;
	struct note *n;

	fencing_check(r->f[self]);
	while ((n = bus_take(bus)) != NULL) {
		/*
		 * All nodes must record a fence at the same position in the
		 * order.
		 */
		behind |= n->type == NOTE_ORDERED;
		ATF_REQUIRE(!behind || n->type != NOTE_FENCED);
		n->node = n->type == NOTE_ORDER ? self : n->node;
		if (n->type == NOTE_EVENT) {
			strlcat(r->events, (const char *)n->data,
			    sizeof(r->events));
			strlcat(r->events, "\n", sizeof(r->events));
		}
		if (n->type == NOTE_ORDER) {
			STAILQ_INSERT_TAIL(&r->order, n, entry);
		} else if (n->type == NOTE_SNAP) {
			free(r->snap);
			r->snap = n;
		} else {
			free(n);
		}
	}
	while ((act = actions_take(bus->out)) != NULL) {
		if (act->type == ACT_FENCE_START) {
			ATF_REQUIRE(r->nasked < NITEMS(r->asked));
			r->asked[r->nasked].by = self;
			r->asked[r->nasked++].act = act;
		} else if (act->type == ACT_CLIENT_SEND) {
			rbuf_init(&rb, act->data, act->len);
			r->result = rbuf_u32(&rb);
			r->results++;
			free(act);
		} else {
			if (act->type == ACT_FENCE_CANCEL)
				r->cancelled = act->req;
			free(act);
		}
	}
}

void
deliver(struct rig *r)
{
	struct note *n;
	unsigned i;

	while ((n = STAILQ_FIRST(&r->order)) != NULL) {
		STAILQ_REMOVE_HEAD(&r->order, entry);
		n->type = NOTE_ORDERED;
		n->inc = 10 + n->node + r->incarnations[n->node];
		n->ordered.pos = ++r->pos;
		for (i = 0; i < r->view.n; i++)
			send_note(r, r->view.members[i].node, n);
		free(n);
	}
}

void
send_members(struct rig *r, const struct note *n)
{
	unsigned i;

	for (i = 0; i < r->view.n; i++)
		send_note(r, r->view.members[i].node, n);
	deliver(r);
}

void
advance(struct rig *r, uint64_t us)
{
	uint64_t step, until = r->now + us;
	unsigned i;

	while (r->now < until) {
		step = MIN(until - r->now, r->conf->heartbeat_us);
		r->now += step;
		for (i = 0; i < r->view.n; i++)
			send_note(r, r->view.members[i].node, NULL);
		deliver(r);
	}
}

void
set_heard(struct rig *r, uint16_t self, uint16_t peer, bool ok)
{
	struct note n = { .type = NOTE_PEER_HEARD,
		.node = peer,
		.peer_heard.heard = ok };

	send_note(r, self, &n);
	deliver(r);
}

void
view(struct rig *r, unsigned mask, uint16_t fresh, uint64_t features)
{
	struct view was = r->view, *v = &r->view;
	struct note n = { .type = NOTE_VIEW, .view = v };
	uint16_t i;

	memset(v, 0, sizeof(*v));
	v->epoch = was.epoch + 1;
	v->features = features;
	v->primary = true;
	v->tally.rule = r->rule;
	for (i = 1; i <= NODES; i++) {
		if ((mask >> i & 1) != 0) {
			v->members[v->n].fresh = i == fresh;
			v->members[v->n].node = i;
			v->members[v->n++].inc = 10 + i + r->incarnations[i];
		} else if (view_find(&was, i) != NULL) {
			v->lost[v->nlost].node = i;
			v->lost[v->nlost++].inc = view_find(&was, i)->inc;
		}
	}
	v->leader = v->members[0].node;
	send_members(r, &n);
	if (fresh != 0) {
		n = (struct note){ .type = NOTE_SNAP_WANT };
		send_note(r, v->leader, &n);
		ATF_REQUIRE(r->snap != NULL);
		r->snap->type = NOTE_SNAP_LOAD;
		send_note(r, fresh, r->snap);
	}
	n = (struct note){ .type = NOTE_LEASE, .lease.held = true };
	send_members(r, &n);
	n = (struct note){ .type = NOTE_SYNCED, .synced.epoch = v->epoch };
	for (i = 1; i <= NODES; i++)
		if ((mask >> i & 1) != 0 && i != r->late)
			send_note(r, i, &n);
	deliver(r);
}

struct rig *
rig_new(uint64_t features)
{
	struct rig *r = calloc(1, sizeof(*r));
	struct conf_node *cn;
	unsigned i;

	ATF_REQUIRE(r != NULL);
	STAILQ_INIT(&r->order);
	r->now = SECOND;
	r->conf = conf_new();
	r->conf->nnodes = NODES;
	r->conf->ndevices = 2;
	r->conf->devices = calloc(2, sizeof(*r->conf->devices));
	ATF_REQUIRE(r->conf->devices != NULL);
	for (i = 0; i < 2; i++) {
		snprintf(r->conf->devices[i].name,
		    sizeof(r->conf->devices[i].name), "switch%u", i + 1);
		r->conf->devices[i].timeout_us = 10 * SECOND;
	}
	r->conf->fence_tries = 1;
	for (i = 1; i <= NODES; i++) {
		cn = &r->conf->nodes[i - 1];
		snprintf(cn->name, sizeof(cn->name), "node%u", i);
		cn->id = (uint16_t)i;
		cn->votes = 1;
		cn->nlevels = 2;
		cn->levels[0].ndevices = cn->levels[1].ndevices = 1;
		cn->levels[1].devices[0] = 1;
		r->f[i] = fencing_new(r->conf, (uint16_t)i, UINT64_C(10) + i,
		    always_used, relied_on, may_run, r);
		ATF_REQUIRE(r->f[i] != NULL);
	}
	view(r, 0x1e, 0, features);
	return r;
}

void
rig_free(struct rig *r)
{
	unsigned i;

	for (i = 0; i < r->nasked; i++)
		free(r->asked[i].act);
	for (i = 1; i <= NODES; i++)
		fencing_free(r->f[i]);
	free(r->snap);
	conf_free(r->conf);
	free(r);
}

void
answer(struct rig *r, bool ok, enum fence_proof proof)
{
	const struct asked *a = &r->asked[r->nasked - 1];
	struct actions out;
	struct bus bus;

	ATF_REQUIRE(r->nasked > 0);
	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	bus.now = r->now;
	bus.wall = WALL * SECOND + r->now;
	fencing_done(r->f[a->by], a->act->req, ok, proof, "", &bus);
	take(r, a->by, &bus);
	deliver(r);
}

void
command(struct rig *r, uint16_t at, enum command_type type, uint16_t node)
{
	struct command c = { .type = type, .node = node };
	struct note n = { .type = NOTE_REQUEST,
		.client = 7,
		.request.command = &c };

	send_note(r, at, &n);
}

struct fencing_info
last(const struct rig *r, uint16_t at)
{
	struct fencing_info fi = { 0 };
	unsigned i = 0;

	while (fencing_info(r->f[at], i, &fi))
		i++;
	ATF_REQUIRE(i > 0);
	return fi;
}
