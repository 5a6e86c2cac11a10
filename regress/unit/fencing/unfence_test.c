/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests unfencing.  A node requests write access to the shared disks only after
 * it has joined a primary view, and retries until it succeeds.  Devices that
 * need no unfencing do not block it, lockspaces wait for it, and it is refused
 * if it would cut off other nodes.
 */

#include <atf-c.h>

#include "config/conf.h"
#include "core/fencing/unfence.h"
#include "core/view/member.h"
#include "regress/rig/core/lspace_world.h"

#define SECOND UINT64_C(1000000)

static struct bus bus;
static struct actions out;
static struct conf *conf;
static unsigned members;   /* each view has nodes 1 to this */
static bool is_sought;	   /* node 1 is still to be fenced */
static uint64_t in_spaces; /* bits of the nodes that use lockspaces */

static bool
used(const void *arg, uint16_t node, uint64_t inc)
{
	ATF_CHECK_EQ(node * 10, inc);
	return (in_spaces >> node & 1) != 0;
}

static bool
sought(const void *arg, uint16_t node)
{
	return is_sought;
}

/* Node 1 is a target of the first n, and nodes 2 and 3 of the first one. */
static struct unfence *
make(const char *const *agents, unsigned n)
{
	struct unfence *u;
	unsigned i;

	bus_init(&bus);
	actions_init(&out);
	bus.out = &out;
	bus.now = SECOND;
	conf = calloc(1, sizeof(*conf));
	ATF_REQUIRE(conf != NULL);
	conf->ndevices = n + 1;
	conf->devices = calloc(n + 1, sizeof(*conf->devices));
	ATF_REQUIRE(conf->devices != NULL);
	for (i = 0; i <= n; i++) {
		strlcpy(conf->devices[i].agent,
		    i < n ? agents[i] : "fence_scsi",
		    sizeof(conf->devices[i].agent));
		conf->devices[i].ntargets = 1;
		conf->devices[i].targets[0].node = i < n ? 1 : 2;
	}
	conf->devices[0].ntargets = 3;
	conf->devices[0].targets[1].node = 2;
	conf->devices[0].targets[2].node = 3;
	members = 0;
	in_spaces = 0;
	u = unfence_new(conf, 1, used, sought, NULL);
	ATF_REQUIRE(u != NULL);
	return u;
}

static void
drop(struct unfence *u)
{
	unfence_free(u);
	actions_clear(&out);
	bus_clear(&bus);
	free(conf->devices);
	free(conf);
}

static void
notify(struct unfence *u, enum note_type type, uint64_t epoch, bool primary)
{
	struct view view = { .epoch = epoch, .primary = primary, .n = members };
	struct note n = { .type = type };
	unsigned i;

	if (type == NOTE_VIEW)
		n.view = &view;
	else if (type == NOTE_SYNCED)
		n.synced.epoch = epoch;

	for (i = 0; i < members; i++) {
		view.members[i].node = (uint16_t)(i + 1);
		view.members[i].inc = (i + 1) * 10;
	}

	unfence_note(u, &n, &bus);
}

/* Expects an unfence request to this device, and returns its number. */
static uint32_t
asked(unsigned device)
{
	struct action *act = actions_take(&out);
	uint32_t req;

	ATF_REQUIRE(act != NULL);
	ATF_CHECK_EQ(ACT_UNFENCE, act->type);
	ATF_CHECK_EQ(device, act->device);
	ATF_CHECK_EQ(1, act->node);
	req = act->req;
	free(act);
	return req;
}

/* Expects and answers a check whether this node has its key. */
static void
key_of(struct unfence *u, uint16_t node, enum fence_plug plug, bool ok)
{
	struct action *act = actions_take(&out);

	ATF_REQUIRE(act != NULL);
	ATF_CHECK_EQ(ACT_FENCE_TEST, act->type);
	ATF_CHECK_EQ(node, act->node);
	ATF_CHECK_EQ(node * 10, act->life);
	ATF_CHECK(unfence_key_checked(u, act->req, ok, plug, "no disk", &bus));
	free(act);
}

/* Returns the number of NOTE_UNFENCED notes. */
static unsigned
unfenced_notes(void)
{
	unsigned n = 0;
	struct note *note;

	while ((note = bus_take(&bus)) != NULL) {
		n += note->type == NOTE_UNFENCED;
		free(note);
	}
	return n;
}

ATF_TC_WITHOUT_HEAD(after_joining);
ATF_TC_BODY(after_joining, tc)
{
	static const char *const agents[] = { "fence_scsi" };
	struct unfence *u = make(agents, 1);
	uint32_t req;

	unfence_timer(u, &bus);
	notify(u, NOTE_VIEW, 1, false);
	notify(u, NOTE_SYNCED, 1, false);
	notify(u, NOTE_VIEW, 2, true);
	/* This belongs to the previous view. */
	notify(u, NOTE_SYNCED, 1, true);
	unfence_timer(u, &bus);
	ATF_CHECK_EQ(0, out.n);
	notify(u, NOTE_SYNCED, 2, true);
	req = asked(0);
	/* A view change does not repeat the request. */
	notify(u, NOTE_VIEW, 3, true);
	notify(u, NOTE_SYNCED, 3, true);
	ATF_CHECK_EQ(0, out.n);
	unfence_finished(u, req + 1, true, FENCE_FABRIC, "", &bus);
	ATF_CHECK(!unfence_done(u));
	ATF_CHECK_EQ(0, unfenced_notes());
	unfence_finished(u, req, true, FENCE_FABRIC, "", &bus);
	ATF_CHECK(unfence_done(u));
	ATF_CHECK_EQ(1, unfenced_notes());
	ATF_CHECK_EQ(UINT64_MAX, unfence_deadline(u));
	/* Later views do not unfence again. */
	notify(u, NOTE_VIEW, 4, true);
	notify(u, NOTE_SYNCED, 4, true);
	ATF_CHECK_EQ(0, out.n);
	drop(u);
}

/* A requested fence of an earlier incarnation would also hit this one. */
ATF_TC_WITHOUT_HEAD(after_the_fence);
ATF_TC_BODY(after_the_fence, tc)
{
	static const char *const agents[] = { "fence_scsi" };
	struct unfence *u = make(agents, 1);

	is_sought = true;
	notify(u, NOTE_VIEW, 1, true);
	notify(u, NOTE_SYNCED, 1, true);
	unfence_timer(u, &bus);
	ATF_CHECK_EQ(0, out.n);
	ATF_CHECK_EQ(UINT64_MAX, unfence_deadline(u));
	is_sought = false;
	notify(u, NOTE_FENCED, 0, false);
	unfence_finished(u, asked(0), true, FENCE_FABRIC, "", &bus);
	ATF_CHECK(unfence_done(u));
	drop(u);
}

ATF_TC_WITHOUT_HEAD(until_it_works);
ATF_TC_BODY(until_it_works, tc)
{
	static const char *const agents[] = { "fence_scsi" };
	struct unfence *u = make(agents, 1);
	const char *device;
	unsigned i;

	notify(u, NOTE_VIEW, 1, true);
	notify(u, NOTE_SYNCED, 1, true);
	for (i = 0; i < 20; i++) {
		/* The agent fails, or is missing. */
		unfence_finished(u, asked(0), false,
		    i % 2 == 0 ? FENCE_FABRIC : FENCE_UNPROVEN, "no disk",
		    &bus);
		ATF_CHECK_EQ(0, unfenced_notes());
		ATF_REQUIRE(unfence_why(u, &device) != NULL);
		ATF_CHECK_STREQ("no disk", unfence_why(u, &device));
		unfence_timer(u, &bus);
		ATF_CHECK_EQ(0, out.n);
		ATF_CHECK(unfence_deadline(u) <= bus.now + 5 * SECOND);
		bus.now = unfence_deadline(u);
		notify(u, NOTE_WEDGE, 0, false);
		unfence_timer(u, &bus);
		ATF_CHECK_EQ(0, out.n);
		notify(u, NOTE_SYNCED, 1, true);
	}
	unfence_finished(u, asked(0), true, FENCE_FABRIC, "", &bus);
	ATF_CHECK_EQ(1, unfenced_notes());
	ATF_CHECK(unfence_why(u, &device) == NULL);
	drop(u);
}

/* The last cause is too long to be stored whole. */
ATF_TC_WITHOUT_HEAD(one_event);
ATF_TC_BODY(one_event, tc)
{
	static const char *const agents[] = { "fence_scsi" };
	char longest[400] = "";
	const char *const causes[] = { "no disk", "", "no disk", longest };
	struct unfence *u = make(agents, 1);
	struct note *note;

	memset(longest, 'x', sizeof(longest) - 1);
	notify(u, NOTE_VIEW, 1, true);
	notify(u, NOTE_SYNCED, 1, true);
	for (unsigned i = 0; i < 5 * NITEMS(causes); i++) {
		unsigned events = 0;

		unfence_finished(u, asked(0), false, FENCE_FABRIC,
		    causes[i / 5], &bus);
		while ((note = bus_take(&bus)) != NULL) {
			events += note->type == NOTE_EVENT;
			free(note);
		}
		ATF_CHECK_EQ(i % 5 == 0, events);
		bus.now = unfence_deadline(u);
		unfence_timer(u, &bus);
	}
	drop(u);
}

ATF_TC_WITHOUT_HEAD(power_does_not_block);
ATF_TC_BODY(power_does_not_block, tc)
{
	static const char *const agents[] = { "fence_heuristics_ping",
		"fence_ipmilan", "fence_apc", "fence_brocade" };
	struct unfence *u = make(agents, NITEMS(agents));
	uint32_t req;

	notify(u, NOTE_VIEW, 1, true);
	notify(u, NOTE_SYNCED, 1, true);
	unfence_finished(u, asked(1), true, FENCE_UNPROVEN, "", &bus);
	/* This device's agent is not installed. */
	unfence_finished(u, asked(2), false, FENCE_UNPROVEN, "none", &bus);
	/* A port of a SAN switch needs unfencing too. */
	req = asked(3);
	unfence_finished(u, req, false, FENCE_FABRIC, "no login", &bus);
	ATF_CHECK_EQ(0, unfenced_notes());
	bus.now = unfence_deadline(u);
	unfence_timer(u, &bus);
	unfence_finished(u, asked(3), true, FENCE_FABRIC, "", &bus);
	ATF_CHECK_EQ(1, unfenced_notes());
	drop(u);
	/* No device can unfence. */
	u = make(agents, 1);
	ATF_CHECK(unfence_done(u));
	drop(u);
}

/*
 * unfence.4: the disks have lost all keys, so the first node to register one
 * would cut off the others.
 */
ATF_TC_WITHOUT_HEAD(no_node_cut_off);
ATF_TC_BODY(no_node_cut_off, tc)
{
	static const char *const agents[] = { "fence_scsi" };
	struct unfence *u = make(agents, 1);
	const char *device;

	members = 4;
	/* Node 2 uses no lockspace, and node 4 is not a target. */
	in_spaces = 1 << 1 | 1 << 3 | 1 << 4;
	notify(u, NOTE_VIEW, 1, true);
	notify(u, NOTE_SYNCED, 1, true);
	key_of(u, 3, PLUG_CUT, true);
	ATF_CHECK_EQ(0, out.n);
	ATF_REQUIRE(unfence_why(u, &device) != NULL);
	ATF_CHECK_STREQ(
	    "it would cut off a node, whose key the disks have lost",
	    unfence_why(u, &device));
	bus.now = unfence_deadline(u);
	unfence_timer(u, &bus);
	key_of(u, 3, PLUG_UNKNOWN, false);
	ATF_CHECK_STREQ("no disk", unfence_why(u, &device));
	/* The keys of all lockspace users are checked, again in each view. */
	in_spaces |= 1 << 2;
	bus.now = unfence_deadline(u);
	unfence_timer(u, &bus);
	key_of(u, 2, PLUG_ON, true);
	notify(u, NOTE_VIEW, 2, true);
	free(actions_take(&out));
	ATF_CHECK_EQ(0, out.n);
	notify(u, NOTE_SYNCED, 2, true);
	key_of(u, 2, PLUG_ON, true);
	key_of(u, 3, PLUG_ON, true);
	ATF_CHECK(!unfence_has(u, 0));
	unfence_finished(u, asked(0), true, FENCE_FABRIC, "", &bus);
	ATF_CHECK(unfence_has(u, 0));
	ATF_CHECK_EQ(1, unfenced_notes());
	/* The device tests of devices.c use other request numbers. */
	ATF_CHECK(!unfence_key_checked(u, UINT32_C(1) << 31 | 1, true, PLUG_ON,
	    "", &bus));
	drop(u);
}

/* unfence.4: node 2 mounts while the key of node 3 is checked. */
ATF_TC_WITHOUT_HEAD(late_user);
ATF_TC_BODY(late_user, tc)
{
	static const char *const agents[] = { "fence_scsi" };
	struct unfence *u = make(agents, 1);

	members = 3;
	in_spaces = 1 << 3;
	notify(u, NOTE_VIEW, 1, true);
	notify(u, NOTE_SYNCED, 1, true);
	in_spaces |= 1 << 2;
	key_of(u, 3, PLUG_ON, true);
	key_of(u, 2, PLUG_CUT, true);
	ATF_CHECK_EQ(0, out.n);
	/* The next attempt relies on no earlier answer. */
	bus.now = unfence_deadline(u);
	unfence_timer(u, &bus);
	key_of(u, 2, PLUG_ON, true);
	key_of(u, 3, PLUG_ON, true);
	unfence_finished(u, asked(0), true, FENCE_FABRIC, "", &bus);
	ATF_CHECK(unfence_done(u));
	drop(u);
}

/* Joins of both mounts and programs wait for unfencing. */
ATF_TC_WITHOUT_HEAD(lockspaces_wait);
ATF_TC_BODY(lockspaces_wait, tc)
{
	begin(2);
	lspace_bar(w.node[1].l, true);
	join_as(1, 5, 101, 1, 32, "vol");
	join(1, 6, 1, 32, "jobs");
	join(1, 7, 1, 32, "others");
	join(1, 8, 1, 32, "vol2");
	settle();
	lspace_check(w.node[1].l);
	TOLD(1, "");
	ATF_CHECK_EQ(0, w.node[1].l->nspaces);
	/* One client leaves, one disconnects, and a mount displaces one. */
	leave(1, 7, 1);
	client_gone(1, NOTE_CLIENT_GONE, 6, 0);
	join_as(1, 9, 102, 1, 32, "vol2");
	settle();
	TOLD(1, "left failed");
	ATF_CHECK_EQ(0, w.node[1].l->nspaces);
	send_note(1, NOTE_UNFENCED, NULL, 0, NULL);
	settle();
	ATF_CHECK_EQ(2, w.node[1].l->nspaces);
	TOLD(1, "done1 done1");
	lspace_check(w.node[1].l);
	end();
}

/* Unfences node 1 of a pair while the fence of another node is pending. */
static bool
doubts_key(unsigned present, bool second_counts)
{
	static const char *const agents[] = { "fence_scsi" };
	struct unfence *u = make(agents, 1);
	struct view view = { .epoch = 1,
		.primary = true,
		.n = present,
		.tally = { .votes = present, .rule = VOTE_TWO_NODE },
		.elect = { .two_node = true, .n = 3 } };
	struct note n = { .type = NOTE_VIEW, .view = &view };
	bool doubts;

	for (uint16_t i = 0; i < 3; i++) {
		view.members[i].node = view.elect.v[i].node = i + 1;
		view.members[i].inc = (i + 1) * UINT64_C(10);
		view.elect.v[i].votes = i < 2;
		view.elect.v[i].counts = i != 1 || second_counts;
	}
	is_sought = false;
	unfence_note(u, &n, &bus);
	notify(u, NOTE_SYNCED, 1, true);
	is_sought = true;
	unfence_finished(u, asked(0), true, FENCE_FABRIC, "", &bus);
	doubts = unfence_doubts_key(u);
	drop(u);
	return doubts;
}

/* In a complete pair, the pending fence is that of a node without a vote. */
ATF_TC_WITHOUT_HEAD(split_pair);
ATF_TC_BODY(split_pair, tc)
{
	ATF_CHECK(doubts_key(1, true));
	ATF_CHECK(doubts_key(1, false));
	ATF_CHECK(!doubts_key(2, true));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, split_pair);
	ATF_TP_ADD_TC(tp, after_joining);
	ATF_TP_ADD_TC(tp, after_the_fence);
	ATF_TP_ADD_TC(tp, until_it_works);
	ATF_TP_ADD_TC(tp, one_event);
	ATF_TP_ADD_TC(tp, power_does_not_block);
	ATF_TP_ADD_TC(tp, no_node_cut_off);
	ATF_TP_ADD_TC(tp, late_user);
	ATF_TP_ADD_TC(tp, lockspaces_wait);
	return atf_no_error();
}
