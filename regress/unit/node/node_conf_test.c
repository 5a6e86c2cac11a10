/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests configuration changes with complete nodes.  A running fence restarts
 * with its node's devices under their new numbers, and earlier failures do not
 * count.  The change causes no fence, hastens none, and changes no view.  Keys
 * that cannot change in a running cluster are named in the refusal.
 */

#include <errno.h>
#include <stdio.h>

#include <atf-c.h>

#include "core/common/version.h"
#include "regress/rig/core/fixture.h"
#include "regress/rig/core/fixture_fakes.h"

#define ALL (BIT(1) | BIT(2) | BIT(3))

static unsigned cancelled;

/* Copies a configuration with space for more devices; options are shared. */
static struct conf *
copy(const struct conf *c)
{
	struct conf *n = malloc(sizeof(*n));

	ATF_REQUIRE(n != NULL);
	*n = *c;
	n->devices = calloc(c->ndevices + 2, sizeof(*n->devices));
	ATF_REQUIRE(n->devices != NULL);
	memcpy(n->devices, c->devices, c->ndevices * sizeof(*n->devices));
	return n;
}

static void
drop(struct conf *c)
{
	free(c->devices);
	free(c);
}

/* Sets the configuration for nodes that start later. */
static void
from_now_on(struct fix *fx, const struct conf *c)
{
	struct conf *first = fixture_conf(fx);

	if (first->devices != c->devices)
		free(first->devices);
	*first = *c;
}

/* Inserts a device at the front, which renumbers the others. */
static void
add_device(struct conf *c, const char *name)
{
	unsigned i, k;
	uint16_t *d;

	memmove(&c->devices[1], &c->devices[0],
	    c->ndevices++ * sizeof(*c->devices));
	memset(&c->devices[0], 0, sizeof(*c->devices));
	strlcpy(c->devices[0].name, name, sizeof(c->devices[0].name));
	c->devices[0].timeout_us = 10 * SECOND;
	for (i = 0; i < c->nnodes; i++)
		for (k = 0; k < c->nodes[i].nlevels; k++)
			for (d = c->nodes[i].levels[k].devices; *d < 1; ++*d)
				;
}

/* Applies a configuration as in a step with no ordered message in flight. */
static void
revise_one(struct fix *fx, uint16_t id, const struct conf *c)
{
	struct node *n = fixture_node(fx, id)->node;
	struct actions out;
	struct action *a;

	actions_init(&out);
	n->bus.out = &out;
	n->bus.now = fixture_now(fx);
	node_conf(n, c);
	n->bus.out = NULL;
	while ((a = actions_take(&out)) != NULL) {
		cancelled += a->type == ACT_FENCE_CANCEL;
		/*
		 * No device may start yet: the I/O layer has the old numbers.
		 */
		ATF_CHECK(a->type == ACT_FENCE_CANCEL);
		free(a);
	}
}

static void
conf_commit(struct fix *fx, const struct conf *c)
{
	unsigned i;

	cancelled = 0;
	for (i = 0; i < c->nnodes; i++)
		if (fixture_node(fx, c->nodes[i].id)->node != NULL)
			revise_one(fx, c->nodes[i].id, c);
}

/* Creates nodes that support a coordinated reload. */
static struct fix *
nodes(uint16_t n)
{
	struct fix *fx = fixture_new(n);
	uint16_t i;

	for (i = 1; i <= n; i++) {
		fixture_node(fx, i)->used = true;
		fixture_node(fx, i)->yaml = "# by hand";
	}
	return fx;
}

static struct fix *
started(void)
{
	struct fix *fx = nodes(3);

	fixture_begin(fx);
	return fx;
}

/* Returns a node's fence entry for node 3. */
static struct fencing_info
entry(struct fix *fx, uint16_t at)
{
	const struct node *n = fixture_node(fx, at)->node;
	struct fencing_info fi = { 0 };
	unsigned i;

	for (i = 0; fi.node != 3; i++)
		ATF_REQUIRE(fencing_info(n->fencing, i, &fi));
	return fi;
}

static uint64_t
epoch_at(struct fix *fx, uint16_t id)
{
	struct node_view nv;

	node_get_view(fixture_node(fx, id)->node, &nv);
	return nv.epoch;
}

static uint64_t
epoch(struct fix *fx)
{
	return epoch_at(fx, 1);
}

/* Checks that nodes 1, 2 and 4 agree about the fence of node 3. */
static void
same_table(struct fix *fx, unsigned seconds)
{
	for (; seconds > 0; seconds--) {
		fixture_run(fx, SECOND);
		ATF_CHECK_EQ(entry(fx, 1).attempt, entry(fx, 2).attempt);
		ATF_CHECK_EQ(entry(fx, 1).executor, entry(fx, 2).executor);
		ATF_CHECK_EQ(entry(fx, 1).attempt, entry(fx, 4).attempt);
		ATF_CHECK_EQ(entry(fx, 1).executor, entry(fx, 4).executor);
	}
}

/* Delivers the result of the attempt with this number. */
static void
result(struct fix *fx, uint16_t at, uint32_t number, bool ok)
{
	struct node *n = fixture_node(fx, at)->node;
	struct fencing_info fi = entry(fx, at);
	struct note *note;
	struct actions out;
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u8(&w, 1); /* FM_RESULT */
	wbuf_u16(&w, fi.node);
	wbuf_u64(&w, fi.inc);
	wbuf_u32(&w, number);
	wbuf_u8(&w, ok);
	wbuf_u8(&w, EVID_POWER);
	wbuf_str(&w, "off");
	note = calloc(1, sizeof(*note) + w.len);
	ATF_REQUIRE(note != NULL);
	note->type = NOTE_ORDERED;
	note->len = w.len;
	memcpy(note->data, w.data, w.len);
	actions_init(&out);
	n->bus.out = &out;
	fencing_note(n->fencing, note, &n->bus);
	n->bus.out = NULL;
	actions_clear(&out);
	free(note);
	wbuf_free(&w);
}

ATF_TC_WITHOUT_HEAD(fence_begins_anew);
ATF_TC_BODY(fence_begins_anew, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));
	uint64_t view;

	fixture_device(fx, FIX_HANG);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	fixture_run(fx, 100 * MS);
	ATF_CHECK_EQ(1, fixture_node(fx, 3)->fenced);
	ATF_CHECK_EQ(0, fixture_node(fx, 3)->device);
	add_device(c, "alarm");
	view = epoch(fx);
	conf_commit(fx, c);
	ATF_CHECK_EQ(1, cancelled);
	/* A failure of the old attempt does not count against the new one. */
	result(fx, 1, 0, false);
	result(fx, 2, 0, false);
	ATF_CHECK_EQ(FS_PENDING, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_PENDING, entry(fx, 2).state);
	ATF_CHECK_EQ(0, entry(fx, 2).attempt);
	fixture_device(fx, FIX_OFF);
	fixture_run(fx, 5 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 2).state);
	ATF_CHECK_EQ(2, fixture_node(fx, 3)->fenced);
	ATF_CHECK_EQ(1, fixture_node(fx, 3)->device);
	ATF_CHECK_EQ(0, fixture_node(fx, 1)->fenced);
	ATF_CHECK_EQ(0, fixture_node(fx, 2)->fenced);
	ATF_CHECK_EQ(view, epoch(fx));
	fixture_free(fx);
	drop(c);
}

/*
 * Some nodes learn of the change as their view ends, and apply it in the next
 * view, where all have the same table.
 */
ATF_TC_WITHOUT_HEAD(late_ones_agree);
ATF_TC_BODY(late_ones_agree, tc)
{
	struct fix *fx = nodes(5);
	struct conf *c = copy(fixture_conf(fx));
	uint64_t view;
	uint16_t i;

	fixture_begin(fx);
	fixture_device(fx, FIX_FAIL);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(4) | BIT(5));
	fixture_run(fx, 3 * SECOND);
	add_device(c, "alarm");
	revise_one(fx, 1, c);
	revise_one(fx, 4, c);
	fixture_run(fx, 5 * SECOND);
	fixture_node(fx, 5)->norestart = true;
	fixture_crash(fx, 5);
	for (view = epoch_at(fx, 2); epoch_at(fx, 2) == view;)
		ATF_REQUIRE(fixture_step(fx, fixture_now(fx) + 30 * SECOND));
	revise_one(fx, 2, c);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(4));
	same_table(fx, 10);
	/* They still agree in the view after that. */
	ATF_CHECK(entry(fx, 1).attempt > 0);
	from_now_on(fx, c);
	fixture_start(fx, 5);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(4) | BIT(5));
	same_table(fx, 10);
	fixture_device(fx, FIX_OFF);
	fixture_run(fx, 40 * SECOND);
	for (i = 1; i <= 4; i++)
		if (i != 3)
			ATF_CHECK_EQ(FS_DONE, entry(fx, i).state);
	fixture_free(fx);
	free(c);
}

/* A node of the first version neither knows nor passes on revision numbers. */
ATF_TC_WITHOUT_HEAD(older_one_comes_and_goes);
ATF_TC_BODY(older_one_comes_and_goes, tc)
{
	struct fix *fx = nodes(5);
	struct conf *c = copy(fixture_conf(fx));
	uint16_t i;

	fixture_node(fx, 5)->lacks = FEATURES & ~FEATURES_FIRST;
	fixture_node(fx, 5)->yaml = NULL;
	fixture_node(fx, 5)->used = false;
	for (i = 1; i <= 4; i++)
		fixture_start(fx, i);
	fixture_settle(fx, ALL | BIT(4));
	add_device(c, "alarm");
	conf_commit(fx, c);
	from_now_on(fx, c);
	fixture_start(fx, 5);
	fixture_settle(fx, ALL | BIT(4) | BIT(5));
	fixture_crash(fx, 2);
	fixture_start(fx, 2);
	fixture_settle(fx, ALL | BIT(4) | BIT(5));
	fixture_stop(fx, 5);
	fixture_settle(fx, ALL | BIT(4));
	fixture_device(fx, FIX_FAIL);
	fixture_node(fx, 3)->norestart = true;
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(4));
	same_table(fx, 10);
	ATF_CHECK(entry(fx, 1).attempt > 1);
	fixture_free(fx);
	free(c);
}

static size_t
table_size(struct fix *fx)
{
	struct note want = { .type = NOTE_SNAP_WANT }, *n;
	struct node *nd = fixture_node(fx, 1)->node;
	struct actions out;
	size_t len;

	actions_init(&out);
	nd->bus.out = &out;
	fencing_note(nd->fencing, &want, &nd->bus);
	n = bus_take(&nd->bus);
	ATF_REQUIRE(n != NULL && n->type == NOTE_SNAP);
	len = n->len;
	free(n);
	bus_clear(&nd->bus);
	nd->bus.out = NULL;
	actions_clear(&out);
	return len;
}

/*
 * The snapshot has three empty lists and each node's watchdog.  An older node
 * would exit if it had more.
 */
ATF_TC_WITHOUT_HEAD(old_snapshot_size);
ATF_TC_BODY(old_snapshot_size, tc)
{
	struct fix *fx = fixture_up(3);

	ATF_CHECK_EQ(3 * 4 + 3 * 16, table_size(fx));
	fixture_free(fx);
	fx = started();
	ATF_CHECK_EQ(3 * 4 + 3 * 16 + 4, table_size(fx));
	fixture_free(fx);
}

/* A success counts on all nodes, whichever configuration they have by then. */
ATF_TC_WITHOUT_HEAD(late_success_counts);
ATF_TC_BODY(late_success_counts, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));

	fixture_device(fx, FIX_HANG);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	fixture_run(fx, 100 * MS);
	add_device(c, "alarm");
	revise_one(fx, 1, c);
	result(fx, 1, 0, true);
	result(fx, 2, 0, true);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 2).state);
	fixture_free(fx);
	drop(c);
}

/* A joiner counts the attempts like all others. */
ATF_TC_WITHOUT_HEAD(joiner_counts_alike);
ATF_TC_BODY(joiner_counts_alike, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));
	unsigned i;

	fixture_device(fx, FIX_FAIL);
	fixture_node(fx, 3)->norestart = true;
	fixture_command(fx, 1, "fence", "node3");
	fixture_run(fx, 1500 * MS);
	ATF_CHECK(entry(fx, 1).attempt > 0);
	fixture_device(fx, FIX_HANG);
	fixture_run(fx, 10 * SECOND);
	add_device(c, "alarm");
	conf_commit(fx, c);
	fixture_device(fx, FIX_FAIL);
	from_now_on(fx, c);
	fixture_run(fx, 2 * SECOND);
	fixture_crash(fx, 2);
	fixture_start(fx, 2);
	fixture_settle(fx, BIT(1) | BIT(2));
	for (i = 0; i < 20; i++) {
		fixture_run(fx, SECOND);
		ATF_CHECK_EQ(entry(fx, 1).attempt, entry(fx, 2).attempt);
		ATF_CHECK_EQ(entry(fx, 1).executor, entry(fx, 2).executor);
	}
	ATF_CHECK(entry(fx, 2).attempt > 1);
	fixture_device(fx, FIX_OFF);
	fixture_run(fx, 40 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 2).state);
	fixture_free(fx);
	free(c);
}

/* A change of the log level does not affect fencing. */
ATF_TC_WITHOUT_HEAD(other_keys_disturb_no_fence);
ATF_TC_BODY(other_keys_disturb_no_fence, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));
	uint64_t view;

	fixture_device(fx, FIX_HANG);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	fixture_run(fx, 100 * MS);
	c->log_level = CONF_LOG_DEBUG;
	c->nfs = 1;
	strlcpy(c->fs[0].name, "data", sizeof(c->fs[0].name));
	strlcpy(c->admin_group, "wheel", sizeof(c->admin_group));
	view = epoch(fx);
	conf_commit(fx, c);
	ATF_CHECK_EQ(0, cancelled);
	fixture_run(fx, 5 * SECOND);
	ATF_CHECK_EQ(1, fixture_node(fx, 3)->fenced);
	ATF_CHECK_EQ(view, epoch(fx));
	fixture_free(fx);
	drop(c);
}

/* The delay for nodes that may still join after startup is not shortened. */
ATF_TC_WITHOUT_HEAD(join_delay_is_kept);
ATF_TC_BODY(join_delay_is_kept, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));

	fixture_crash(fx, 1);
	fixture_crash(fx, 2);
	fixture_crash(fx, 3);
	fixture_run(fx, 5 * SECOND);
	fixture_start(fx, 1);
	fixture_start(fx, 2);
	fixture_settle(fx, BIT(1) | BIT(2));
	ATF_CHECK_EQ(FS_PENDING, entry(fx, 1).state);
	fixture_run(fx, SECOND);
	add_device(c, "alarm");
	conf_commit(fx, c);
	fixture_run(fx, 3 * SECOND);
	ATF_CHECK_EQ(0, fixture_node(fx, 3)->fenced);
	fixture_run(fx, 3 * SECOND);
	ATF_CHECK_EQ(1, fixture_node(fx, 3)->fenced);
	fixture_free(fx);
	drop(c);
}

/* The last device is removed, and added again. */
ATF_TC_WITHOUT_HEAD(devices_come_and_go);
ATF_TC_BODY(devices_come_and_go, tc)
{
	struct fix *fx = started();
	struct conf *none = copy(fixture_conf(fx));
	struct conf *one = copy(fixture_conf(fx));

	none->fence_manual = true;
	none->ndevices = 0;
	none->nodes[0].nlevels = none->nodes[1].nlevels = 0;
	none->nodes[2].nlevels = 0;
	fixture_device(fx, FIX_HANG);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	fixture_run(fx, 100 * MS);
	conf_commit(fx, none);
	fixture_run(fx, 10 * SECOND);
	ATF_CHECK_EQ(FS_MANUAL, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_MANUAL, entry(fx, 2).state);
	ATF_CHECK_EQ(1, fixture_node(fx, 3)->fenced);
	ATF_CHECK_EQ(1, fixture_told(fx, 1, "node3 waits for the operator"));
	fixture_device(fx, FIX_OFF);
	conf_commit(fx, one);
	fixture_run(fx, 2 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 2).state);
	ATF_CHECK_EQ(2, fixture_node(fx, 3)->fenced);
	fixture_free(fx);
	drop(none);
	drop(one);
}

static unsigned
tests(struct fix *fx)
{
	return fixture_node(fx, 1)->tests + fixture_node(fx, 2)->tests +
	    fixture_node(fx, 3)->tests;
}

/* The test results of an unchanged device are kept. */
ATF_TC_WITHOUT_HEAD(new_devices_are_tested);
ATF_TC_BODY(new_devices_are_tested, tc)
{
	struct fix *fx = fixture_new(3);
	struct conf *c = fixture_conf(fx), *now;
	struct device_test t;
	unsigned i, tester;

	c->fence_test_us = 3600 * SECOND;
	c->devices[0].ntargets = 3;
	for (i = 0; i < 3; i++)
		c->devices[0].targets[i].node = (uint16_t)(i + 1);
	fixture_begin(fx);
	fixture_run(fx, 60 * SECOND);
	ATF_CHECK_EQ(9, tests(fx));
	now = copy(c);
	add_device(now, "alarm");
	now->devices[0].ntargets = 1;
	now->devices[0].targets[0].node = 2;
	conf_commit(fx, now);
	for (tester = 0; tester < 3; tester++)
		for (i = 0; i < 4; i++) {
			ATF_REQUIRE(
			    devices_get(fixture_node(fx, 1)->node->devices,
				tester, i, fixture_now(fx), &t));
			ATF_CHECK_EQ(i > 0, t.known);
			ATF_CHECK_EQ(i > 0, t.device);
		}
	fixture_run(fx, 60 * SECOND);
	ATF_CHECK_EQ(12, tests(fx));
	ATF_CHECK_EQ(0, fixture_together(fx));
	fixture_free(fx);
	drop(now);
}

/* Adding and removing nodes. */

/* Checks that the view has n members, and returns whether it has quorum. */
static bool
quorate(struct fix *fx, uint16_t at, unsigned n)
{
	struct node_view nv;

	fixture_run(fx, 5 * SECOND);
	node_get_view(fixture_node(fx, at)->node, &nv);
	ATF_CHECK_EQ(n, nv.n);
	return nv.primary;
}

static void
no_node_harmed(struct fix *fx)
{
	uint16_t i;

	for (i = 1; i <= 4; i++) {
		ATF_CHECK_EQ(0, fixture_node(fx, i)->fenced);
		ATF_CHECK_EQ(0, fixture_node(fx, i)->deaths);
	}
}

ATF_TC_WITHOUT_HEAD(node_comes);
ATF_TC_BODY(node_comes, tc)
{
	struct fix *fx = fixture_new(4);
	struct conf *c = fixture_conf(fx), *four = copy(c);
	uint16_t i;

	/* The new node is not the last, so others change their index. */
	c->nnodes = 3;
	c->nodes[1] = c->nodes[2];
	c->nodes[2] = c->nodes[3];
	for (i = 1; i <= 4; i++) {
		fixture_node(fx, i)->used = true;
		if (i != 2)
			fixture_start(fx, i);
	}
	fixture_settle(fx, BIT(1) | BIT(3) | BIT(4));
	conf_commit(fx, four);
	fixture_run(fx, SECOND); /* until a view has the new electorate */
	fixture_settle(fx, BIT(1) | BIT(3) | BIT(4));
	no_node_harmed(fx);
	from_now_on(fx, four);
	fixture_start(fx, 2);
	fixture_settle(fx, ALL | BIT(4));
	no_node_harmed(fx);
	/* Fencing works with the new indexes, and half is no majority. */
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(4));
	fixture_run(fx, 2 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 2).state);
	fixture_crash(fx, 4);
	ATF_CHECK(!quorate(fx, 1, 2));
	fixture_free(fx);
	free(four);
}

ATF_TC_WITHOUT_HEAD(node_goes);
ATF_TC_BODY(node_goes, tc)
{
	struct fix *fx = fixture_new(4);
	struct conf *three = copy(fixture_conf(fx));
	uint16_t i;

	for (i = 1; i <= 4; i++)
		fixture_node(fx, i)->used = true;
	fixture_begin(fx);
	fixture_node(fx, 2)->used = false;
	fixture_stop(fx, 2);
	fixture_settle(fx, BIT(1) | BIT(3) | BIT(4));
	three->nnodes = 3;
	three->nodes[1] = three->nodes[2];
	three->nodes[2] = three->nodes[3];
	conf_commit(fx, three);
	fixture_run(fx, SECOND); /* until a view has the new electorate */
	fixture_settle(fx, BIT(1) | BIT(3) | BIT(4));
	no_node_harmed(fx);
	fixture_command(fx, 1, "fence", "node2");
	ATF_CHECK_EQ(ENOENT, fixture_node(fx, 1)->result);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(4));
	fixture_run(fx, 2 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 1).state);
	ATF_CHECK_EQ(FS_DONE, entry(fx, 4).state);
	ATF_CHECK(quorate(fx, 1, 2));
	fixture_crash(fx, 4);
	ATF_CHECK(!quorate(fx, 1, 1));
	fixture_free(fx);
	drop(three);
}

/* Timers. */

/* Checks how long node 1 waits for others, and how long it relies on them. */
static void
check_timeouts(struct fix *fx, uint64_t waits, uint64_t relies)
{
	const struct node *n = fixture_node(fx, 1)->node;
	struct lease_msg w;

	lease_delegate(n->lease, fixture_now(fx), false, &w);
	ATF_CHECK_EQ(waits, n->conf->failure_timeout_us);
	ATF_CHECK_EQ(relies - relies / 8, w.most);
}

/* Old and new timeouts both apply until all have had the new long enough. */
ATF_TC_WITHOUT_HEAD(timers_overlap);
ATF_TC_BODY(timers_overlap, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));
	uint64_t old = c->failure_timeout_us, now;
	unsigned i;

	for (i = 0; i < 2; i++) {
		now = i == 0 ? old / 2 : 8 * old;
		c->failure_timeout_us = now;
		check_timeouts(fx, old, old);
		conf_commit(fx, c);
		fixture_run(fx, 30 * SECOND);
		/* A node may be cut off, and not know of the change. */
		check_timeouts(fx, MAX(old, now), MIN(old, now));
		fixture_crash(fx, 3);
		from_now_on(fx, c);
		fixture_start(fx, 3);
		fixture_settle(fx, ALL);
		fixture_run(fx, MAX(old, now) / 2);
		check_timeouts(fx, MAX(old, now), MIN(old, now));
		fixture_run(fx, MAX(old, now));
		check_timeouts(fx, now, now);
		old = now;
	}
	ATF_CHECK_EQ(0, fixture_node(fx, 1)->fenced);
	fixture_free(fx);
	free(c);
}

/* This needs no view change: members report that they have the file. */
ATF_TC_WITHOUT_HEAD(timers_come_into_force);
ATF_TC_BODY(timers_come_into_force, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));
	uint64_t view = epoch(fx), old = c->failure_timeout_us;
	uint16_t i;

	c->failure_timeout_us = old / 2;
	conf_commit(fx, c);
	for (i = 1; i <= 3; i++)
		node_timers_all(fixture_node(fx, i)->node);
	fixture_run(fx, old / 2);
	check_timeouts(fx, old, old / 2);
	fixture_run(fx, old);
	check_timeouts(fx, old / 2, old / 2);
	ATF_CHECK_EQ(view, epoch(fx));
	fixture_free(fx);
	drop(c);
}

/* Reverting a change that is still settling restores the old timers. */
ATF_TC_WITHOUT_HEAD(timers_reverted);
ATF_TC_BODY(timers_reverted, tc)
{
	struct fix *fx = started();
	struct conf *c = copy(fixture_conf(fx));
	uint64_t old = c->failure_timeout_us;
	uint16_t i;

	c->failure_timeout_us = old / 2;
	conf_commit(fx, c);
	for (i = 1; i <= 3; i++)
		node_timers_all(fixture_node(fx, i)->node);
	fixture_run(fx, old / 4);
	c->failure_timeout_us = old;
	conf_commit(fx, c);
	check_timeouts(fx, old, old / 2);
	for (i = 1; i <= 3; i++)
		node_timers_all(fixture_node(fx, i)->node);
	fixture_run(fx, 2 * old);
	check_timeouts(fx, old, old);
	fixture_free(fx);
	drop(c);
}

/* Which keys may change. */

static struct conf *
parts(void)
{
	struct fix *fx = fixture_new(3);
	struct conf *c = copy(fixture_conf(fx));

	fixture_free(fx);
	return c;
}

static void
append_key(void *keys, const char *key)
{
	strlcat(keys, *(char *)keys == '\0' ? "" : ", ", 256);
	strlcat(keys, key, 256);
}

static void
refused(const char *keys, struct conf *old, struct conf *now)
{
	char why[256] = "";

	node_conf_list_fixed(old, now, append_key, why);
	ATF_CHECK_STREQ(keys, why);
	drop(now);
}

/* Addresses on one link may change if another link connects the nodes. */
ATF_TC_WITHOUT_HEAD(link_that_stays_works);
ATF_TC_BODY(link_that_stays_works, tc)
{
	struct fix *fx = fixture_new(3);
	const struct node *n;
	struct conf *c;
	char why[256];

	fixture_conf(fx)->nlinks = 2;
	fixture_begin(fx);
	n = fixture_node(fx, 1)->node;
	c = copy(fixture_conf(fx));
	fake_links = 1;
	ATF_CHECK(node_conf_reachable(n, c, why, sizeof(why)));
	strlcpy(c->nodes[1].links[0], "10.0.0.9", CONF_ADDR_LEN);
	ATF_CHECK(!node_conf_reachable(n, c, why, sizeof(why)));
	ATF_CHECK_MSG(strstr(why, "hears node2 only") != NULL, "%s", why);
	fake_links = 3;
	ATF_CHECK(node_conf_reachable(n, c, why, sizeof(why)));
	/* Relayed by a third node. */
	fake_links = 0;
	ATF_CHECK(node_conf_reachable(n, c, why, sizeof(why)));
	fixture_free(fx);
	drop(c);
}

ATF_TC_WITHOUT_HEAD(refused_keys);
ATF_TC_BODY(refused_keys, tc)
{
	struct conf *old = parts(), *c;

	c = copy(old);
	c->log_level = CONF_LOG_DEBUG;
	c->nodes[1].votes = 2;
	c->quorum.two_node = true;
	c->fence_tries = 5;
	add_device(c, "alarm");
	refused("", old, c);
	c = copy(old);
	strlcpy(c->cluster, "other", sizeof(c->cluster));
	c->port++;
	c->lockspaces = SIDE_KERNEL;
	refused("cluster, transport.port, lockspaces", old, c);
	c = copy(old);
	strlcpy(c->nodes[1].links[0], "10.0.0.2", CONF_ADDR_LEN);
	c->nodes[2].id = 4;
	refused("nodes.node2.links", old, c);
	old->nlinks = 2;
	c = copy(old);
	strlcpy(c->nodes[1].links[0], "10.0.0.2", CONF_ADDR_LEN);
	refused("", old, c);
	c = copy(old);
	strlcpy(c->nodes[1].links[0], "10.0.0.2", CONF_ADDR_LEN);
	strlcpy(c->nodes[2].links[1], "10.0.1.3", CONF_ADDR_LEN);
	refused("nodes.node2.links, nodes.node3.links", old, c);
	old->fs[0].driver = SIDE_KERNEL;
	old->nfs = 1;
	c = copy(old);
	strlcpy(c->nodes[1].links[0], "10.0.0.2", CONF_ADDR_LEN);
	c->nnodes = 2;
	refused("nodes.node3, nodes.node2.links", old, c);
	old->nfs = 0;
	old->nlinks = 1;
	c = copy(old);
	c->nnodes = 2;
	c->qdevice.kind = QDEVICE_DISK;
	refused("", old, c);
	c = copy(old);
	c->nodes[2].id = 65;
	c->qdevice.kind = QDEVICE_DISK;
	refused("nodes.node3", old, c);
	c = copy(old);
	add_device(c, "disk");
	c->devices[0].driver = DRIVER_DISK;
	refused("", old, c);
	c = copy(old);
	strlcpy(c->devices[0].agent, "fence_scsi", CONF_PATH_LEN);
	refused("fencing.devices.switch", old, c);
	c = copy(old);
	c->heartbeat_us++;
	c->failure_timeout_us++;
	c->mode = MODE_ACTIVE;
	refused("", old, c);
	old->devices[0].driver = DRIVER_DISK;
	c = copy(old);
	c->heartbeat_us++;
	refused("", old, c);
	c = copy(old);
	c->devices[0].driver = DRIVER_WATCHDOG;
	refused("", old, c);
	c = copy(old);
	c->devices[0].driver = DRIVER_WATCHDOG;
	c->failure_timeout_us++;
	refused("membership.failure_timeout", old, c);
	old->devices[0].driver = DRIVER_WATCHDOG;
	c = copy(old);
	c->devices[0].driver = DRIVER_DISK;
	c->heartbeat_us++;
	c->failure_timeout_us++;
	refused("membership.heartbeat, membership.failure_timeout", old, c);
	drop(old);
}

static void
check_applicable(const char *text, struct fix *fx, const struct conf *c)
{
	char why[256] = "";

	fixture_run(fx, SECOND);
	ATF_CHECK_EQ(text[0] == '\0',
	    node_conf_applicable(fixture_node(fx, 1)->node, c, why,
		sizeof(why)));
	ATF_CHECK_MSG(strstr(why, text) != NULL, "%s", why);
}

ATF_TC_WITHOUT_HEAD(disk_needs_new_members);
ATF_TC_BODY(disk_needs_new_members, tc)
{
	struct fix *fx = fixture_new(3);
	struct conf *c = copy(fixture_conf(fx));

	fixture_node(fx, 3)->lacks = FEATURE_REFIT;
	fixture_begin(fx);
	check_applicable("", fx, c);
	c->devices[0].driver = DRIVER_DISK;
	check_applicable("fencing.devices.switch: a member runs a version", fx,
	    c);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	check_applicable("", fx, c);
	fixture_free(fx);
	drop(c);
}

ATF_TC_WITHOUT_HEAD(tipc_needs_new_members);
ATF_TC_BODY(tipc_needs_new_members, tc)
{
	struct fix *fx = fixture_new(3);
	struct conf *c = copy(fixture_conf(fx));

	fixture_node(fx, 3)->lacks = FEATURE_TIPC;
	fixture_begin(fx);
	strlcpy(c->nodes[0].links[c->nlinks++], "tipc:1", CONF_ADDR_LEN);
	check_applicable("links over TIPC: a member runs a version", fx, c);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	check_applicable("", fx, c);
	fixture_free(fx);
	drop(c);
}

ATF_TC_WITHOUT_HEAD(tags_need_new_members);
ATF_TC_BODY(tags_need_new_members, tc)
{
	struct fix *fx = fixture_new(3);
	struct conf *c = copy(fixture_conf(fx));
	struct conf_fs *fs = &c->fs[c->nfs++];

	fixture_node(fx, 3)->lacks = FEATURE_TAGS | FEATURE_FS_NODES;
	fixture_begin(fx);
	strlcpy(fs->device, "/dev/sdb", sizeof(fs->device));
	check_applicable("", fx, c);
	strlcpy(fs->device, "LABEL=demo:data", sizeof(fs->device));
	check_applicable("LABEL= as a device: a member runs a version", fx, c);
	fs->nodes[fs->nnodes++] = 1;
	check_applicable("nodes of a volume: a member runs a version", fx, c);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	check_applicable("", fx, c);
	fixture_free(fx);
	drop(c);
}

/* The watchdog was removed from the file, but node 3 still has it armed. */
ATF_TC_WITHOUT_HEAD(timers_stay_while_armed);
ATF_TC_BODY(timers_stay_while_armed, tc)
{
	struct fix *fx = fixture_new(3);
	struct conf *c = copy(fixture_conf(fx));

	fixture_node(fx, 3)->watchdog_us = 10 * SECOND;
	fixture_node(fx, 3)->used = true;
	fixture_device(fx, FIX_HANG);
	fixture_begin(fx);
	check_applicable("", fx, c);
	c->quorum.two_node = true;
	check_applicable("quorum.two_node: a node still has its watchdog armed",
	    fx, c);
	c->quorum.two_node = false;
	c->qdevice.kind = QDEVICE_WITNESS;
	c->quorum.device_votes = 1;
	c->qdevice.timeout_us = 10 * SECOND;
	check_applicable("quorum.device.timeout: a node still has", fx, c);
	c->qdevice = fixture_conf(fx)->qdevice;
	c->quorum = fixture_conf(fx)->quorum;
	c->failure_timeout_us--;
	check_applicable("watchdog armed", fx, c);
	fixture_crash(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2));
	check_applicable("watchdog armed", fx, c);
	fixture_node(fx, 3)->watchdog_us = 0;
	fixture_start(fx, 3);
	fixture_settle(fx, BIT(1) | BIT(2) | BIT(3));
	check_applicable("", fx, c);
	fixture_free(fx);
	drop(c);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, fence_begins_anew);
	ATF_TP_ADD_TC(tp, late_ones_agree);
	ATF_TP_ADD_TC(tp, older_one_comes_and_goes);
	ATF_TP_ADD_TC(tp, old_snapshot_size);
	ATF_TP_ADD_TC(tp, late_success_counts);
	ATF_TP_ADD_TC(tp, joiner_counts_alike);
	ATF_TP_ADD_TC(tp, other_keys_disturb_no_fence);
	ATF_TP_ADD_TC(tp, join_delay_is_kept);
	ATF_TP_ADD_TC(tp, devices_come_and_go);
	ATF_TP_ADD_TC(tp, new_devices_are_tested);
	ATF_TP_ADD_TC(tp, node_comes);
	ATF_TP_ADD_TC(tp, node_goes);
	ATF_TP_ADD_TC(tp, timers_overlap);
	ATF_TP_ADD_TC(tp, timers_come_into_force);
	ATF_TP_ADD_TC(tp, timers_reverted);
	ATF_TP_ADD_TC(tp, link_that_stays_works);
	ATF_TP_ADD_TC(tp, refused_keys);
	ATF_TP_ADD_TC(tp, disk_needs_new_members);
	ATF_TP_ADD_TC(tp, tipc_needs_new_members);
	ATF_TP_ADD_TC(tp, tags_need_new_members);
	ATF_TP_ADD_TC(tp, timers_stay_while_armed);
	return atf_no_error();
}
