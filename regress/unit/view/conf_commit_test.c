/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests each rule of conf_commit*.c with an execution that needs it. */

#include <stdio.h>

#include "regress/rig/core/commit_world.h"

/* Also with a text that needs several messages. */
ATF_TC_WITHOUT_HEAD(all_change_over);
ATF_TC_BODY(all_change_over, tc)
{
	static const size_t sizes[] = { 5, 300000 };
	struct world *w;
	char *text;
	unsigned i, k;

	for (k = 0; k < NITEMS(sizes); k++) {
		w = world_begin();
		text = malloc(sizes[k]);
		ATF_REQUIRE(text != NULL);
		memset(text, 'n', sizes[k]);
		world_ask(w, 2, text, sizes[k], false);
		for (i = 1; i <= N; i++) {
			ATF_CHECK_EQ(w->p[i].taken, 1);
			ATF_CHECK_EQ(w->p[i].confs, 1);
			ATF_CHECK_EQ(w->p[i].all, 1);
			ATF_CHECK_EQ(w->p[i].number, 1);
			ATF_CHECK_EQ(w->p[i].len, sizes[k]);
		}
		ATF_CHECK(world_all_same(w));
		ATF_CHECK_EQ(w->answers, 1);
		ATF_CHECK_EQ(w->error, 0);
		free(text);
		world_end(w);
	}
}

ATF_TC_WITHOUT_HEAD(one_refuses);
ATF_TC_BODY(one_refuses, tc)
{
	struct world *w = world_begin();
	unsigned i;

	w->p[3].no = "eth7 does not exist";
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK(w->error != 0);
	ATF_CHECK(strstr(w->text, "node 3: eth7 does not exist") != NULL);
	for (i = 1; i <= N; i++) {
		ATF_CHECK_EQ(w->p[i].drops, 1);
		ATF_CHECK_EQ(w->p[i].taken + w->p[i].confs, 0);
	}
	w->p[3].no = NULL;
	world_ask(w, 1, "new", 3, true);
	ATF_CHECK_EQ(w->error, 0);
	ATF_CHECK_EQ(w->p[1].taken, 0);
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK_EQ(w->error, 0);
	ATF_CHECK_EQ(w->p[1].taken, 1);
	world_end(w);
}

/* Added nodes know no view, so a majority of them could form their own. */
ATF_TC_WITHOUT_HEAD(majority_of_newcomers);
ATF_TC_BODY(majority_of_newcomers, tc)
{
	static struct conf conf;
	struct world *w = world_begin();
	uint16_t i;

	parsed = &conf;
	for (i = 0; i < 7; i++) {
		conf.nodes[i].id = (uint16_t)(i + 1);
		conf.nodes[i].votes = 1;
	}
	conf.nnodes = 7;
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK(w->error != 0);
	ATF_CHECK(strstr(w->text, "add fewer at once") != NULL);
	ATF_CHECK_EQ(0, w->p[1].taken + w->p[2].taken + w->p[3].taken);
	conf.nnodes = 6;
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK_EQ(0, w->error);
	conf.nnodes = 7;
	conf.quorum.wait_for_all = true;
	world_ask(w, 1, "newer", 5, false);
	ATF_CHECK_EQ(0, w->error);
	world_end(w);
}

/* conf_commit.6 */
ATF_TC_WITHOUT_HEAD(answered_when_on_all_disks);
ATF_TC_BODY(answered_when_on_all_disks, tc)
{
	struct event ev = { .type = EV_REVISE_CHECKED,
		.ok = true,
		.conf = &next_conf };
	struct world *w = world_begin();

	w->p[3].mute = true;
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK_EQ(w->p[1].taken, 0);
	ev.req = w->p[3].req;
	conf_commit_event(w->p[3].r, &ev, &w->p[3].bus);
	world_drain(w);
	ATF_CHECK_EQ(w->p[1].taken, 1);
	ATF_CHECK_EQ(w->answers, 0);
	ev.type = EV_REVISED;
	ev.revision = w->p[3].req;
	conf_commit_event(w->p[3].r, &ev, &w->p[3].bus);
	world_drain(w);
	ATF_CHECK_EQ(w->answers, 1);
	ATF_CHECK_EQ(w->error, 0);
	world_end(w);
}

/* A parent that hangs counts as a refusal after a timeout. */
ATF_TC_WITHOUT_HEAD(timeout_is_a_refusal);
ATF_TC_BODY(timeout_is_a_refusal, tc)
{
	struct world *w = world_begin();

	w->p[2].mute = true;
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK_EQ(w->answers, 0);
	w->p[2].bus.now = conf_commit_deadline(w->p[2].r);
	conf_commit_timer(w->p[2].r, &w->p[2].bus);
	world_drain(w);
	ATF_CHECK(w->error != 0);
	ATF_CHECK(strstr(w->text, "node 2: ") != NULL);
	world_end(w);
}

/*
 * Node 1 has committed.  The others have voted yes, but receive the last vote
 * only as the view ends.
 */
static struct world *
torn(void)
{
	struct world *w = world_begin();
	unsigned i;

	w->p[2].mute = w->p[3].mute = true;
	world_ask(w, 1, "new", 3, false);
	for (i = 2; i <= N; i++) {
		struct event ev = { .type = EV_REVISE_CHECKED,
			.req = w->p[i].req,
			.ok = true,
			.conf = &next_conf };

		w->p[i].up = false;
		conf_commit_event(w->p[i].r, &ev, &w->p[i].bus);
	}
	world_drain(w);
	ATF_CHECK_EQ(w->p[1].taken, 1);
	ATF_CHECK_EQ(w->p[2].taken + w->p[3].taken, 0);
	w->p[2].up = w->p[3].up = true;
	return w;
}

/* conf_commit.x2 */
ATF_TC_WITHOUT_HEAD(view_takes_what_one_has);
ATF_TC_BODY(view_takes_what_one_has, tc)
{
	struct world *w = torn();
	unsigned i, k;

	for (i = 1; i <= N; i++)
		for (k = 1; k <= N; k++)
			if (i != k)
				world_meet(w, i, k);
	world_enter(w, 0xe, 3);
	ATF_CHECK_EQ(w->p[2].confs, 1);
	ATF_CHECK_EQ(w->p[3].confs, 1);
	ATF_CHECK(world_all_same(w));
	world_end(w);
}

/*
 * conf_commit.x1: the view lacks the node that committed, so nothing changes.
 */
ATF_TC_WITHOUT_HEAD(view_without_it_has_not);
ATF_TC_BODY(view_without_it_has_not, tc)
{
	struct world *w = torn();

	w->p[1].up = false;
	world_meet(w, 2, 3);
	world_meet(w, 3, 2);
	world_enter(w, 0xc, 3);
	ATF_CHECK_EQ(w->p[2].confs + w->p[3].confs, 0);
	ATF_CHECK_EQ(w->p[2].drops, 1);
	ATF_CHECK_EQ(w->p[3].drops, 1);
	world_end(w);
}

/* The view ends before all nodes have voted. */
ATF_TC_WITHOUT_HEAD(view_without_it_drops);
ATF_TC_BODY(view_without_it_drops, tc)
{
	struct world *w = world_begin();

	w->p[3].mute = true;
	world_ask(w, 2, "new", 3, false);
	world_enter(w, 0xc, 3);
	ATF_CHECK_EQ(w->answers, 1);
	ATF_CHECK(w->error != 0);
	ATF_CHECK_EQ(w->p[2].drops, 1);
	ATF_CHECK_EQ(w->p[3].drops, 1);
	/*
	 * conf_commit.x6: a vote on the old proposal does not count for the
	 * next.
	 */
	world_ask(w, 2, "newer", 5, false);
	ATF_CHECK_EQ(w->p[2].taken, 0);
	world_end(w);
}

/* conf_commit.10; scenarios conf_commit.x10 and conf_commit.x11. */
ATF_TC_WITHOUT_HEAD(confirm_or_rollback);
ATF_TC_BODY(confirm_or_rollback, tc)
{
	struct world *w = world_begin();

	world_ask_after(w, 1, "trial", 5, false, "other");
	ATF_CHECK(w->error != 0);
	ATF_CHECK_EQ(0, w->p[1].taken);
	world_ask_after(w, 1, "trial", 5, false, "old");
	ATF_CHECK_EQ(0, w->error);
	/* One node confirms; another, unaware of that, tries to roll back. */
	world_ask_after(w, 1, "kept", 4, false, "trial");
	ATF_CHECK_EQ(0, w->error);
	world_ask_after(w, 2, "old", 3, false, "trial");
	ATF_CHECK(w->error != 0);
	ATF_CHECK(strstr(w->text, "another change came first") != NULL);
	ATF_CHECK_EQ(2, w->p[3].taken);
	ATF_CHECK(world_all_same(w));
	world_end(w);
}

/* A confirmation races with a rollback; the total order decides. */
ATF_TC_WITHOUT_HEAD(confirm_races_rollback);
ATF_TC_BODY(confirm_races_rollback, tc)
{
	struct world *w = world_begin();
	unsigned i;

	world_ask(w, 1, "trial", 5, false);
	for (i = 1; i <= N; i++)
		w->p[i].up = false;
	world_ask_after(w, 1, "kept", 4, false, "trial");
	world_ask_after(w, 2, "old", 3, false, "trial");
	for (i = 1; i <= N; i++)
		w->p[i].up = true;
	world_drain(w);
	ATF_CHECK(world_all_same(w));
	for (i = 1; i <= N; i++) {
		ATF_CHECK_EQ(2, w->p[i].taken);
		ATF_CHECK_EQ(4, w->p[i].len);
	}
	world_end(w);
}

/*
 * conf_commit.x10: node 2 proposes a rollback, and is cut off before that is
 * ordered.  The others confirm the change meanwhile.  Node 2 can rejoin,
 * because it had checked that text too, and resubmits its proposal.
 */
ATF_TC_WITHOUT_HEAD(confirm_before_late_rollback);
ATF_TC_BODY(confirm_before_late_rollback, tc)
{
	struct world *w = world_begin();
	unsigned i;

	world_ask(w, 1, "trial", 5, false);
	w->p[2].late = true;
	world_ask_after(w, 2, "old", 3, false, "trial");
	world_ask_after(w, 1, "kept", 4, false, "trial");
	ATF_CHECK_EQ(1, w->p[1].taken);
	w->p[2].up = false;
	world_enter(w, 0xa, 1);
	world_ask_after(w, 1, "kept", 4, false, "trial");
	ATF_CHECK_EQ(0, w->error);
	ATF_CHECK_EQ(2, w->p[1].taken);

	w->p[2].up = true;
	w->p[2].late = false;
	w->p[2].heard = w->n;
	for (i = 1; i <= N; i += 2) {
		world_meet(w, i, 2);
		world_meet(w, 2, i);
	}
	world_enter(w, 0xe, 1);
	ATF_CHECK_EQ(2, w->p[2].taken);
	ATF_CHECK(w->nlate > 0);
	world_submit_again(w);
	world_drain(w);
	for (i = 1; i <= N; i++) {
		ATF_CHECK_EQ(2, w->p[i].taken);
		ATF_CHECK_EQ(4, w->p[i].len);
	}
	world_end(w);
}

/* conf_commit.9 */
ATF_TC_WITHOUT_HEAD(absent_node_catches_up);
ATF_TC_BODY(absent_node_catches_up, tc)
{
	static const struct revision by_hand;
	struct world *w = world_begin();
	unsigned i;

	w->p[3].up = false;
	world_enter(w, 0x6, 1);
	world_ask(w, 1, "new", 3, false);
	ATF_CHECK_EQ(w->error, 0);
	conf_commit_free(w->p[3].r);
	world_start(w, 3, "old", &by_hand, EPOCH);
	w->p[3].heard = w->n;
	w->p[3].no = "it names a program that is not in the file here";
	for (i = 1; i < N; i++) {
		world_meet(w, i, 3);
		world_meet(w, 3, i);
	}
	world_drain(w);
	ATF_CHECK(!conf_commit_compatible(w->p[1].r, 3));
	ATF_CHECK(!conf_commit_compatible(w->p[3].r, 1));
	ATF_CHECK_EQ(w->p[3].checks, 1);
	ATF_CHECK(!w->p[3].died);
	ATF_CHECK(conf_commit_trouble(w->p[3].r, w->text, sizeof(w->text)));
	ATF_CHECK(strstr(w->text, "not in the file here") != NULL);
	ATF_CHECK(conf_commit_trouble(w->p[1].r, w->text, sizeof(w->text)));
	ATF_CHECK(strstr(w->text, "node 3 runs, but stays out") != NULL);
	/* The operator has copied the file. */
	w->p[3].no = NULL;
	w->p[3].bus.now = conf_commit_deadline(w->p[3].r);
	conf_commit_timer(w->p[3].r, &w->p[3].bus);
	world_drain(w);
	ATF_CHECK(w->p[3].died && w->p[3].last);
	ATF_CHECK_EQ(w->p[3].number, 1);
	world_end(w);
}

/*
 * A file copied by hand takes the others' revision, although this node was in a
 * later view.
 */
ATF_TC_WITHOUT_HEAD(copied_by_hand);
ATF_TC_BODY(copied_by_hand, tc)
{
	static const struct revision by_hand,
	    agreed = { .epoch = 5, .number = 2 };
	struct world *w = calloc(1, sizeof(*w));
	unsigned i, k;

	ATF_REQUIRE(w != NULL);
	world_start(w, 1, "text", &agreed, 7);
	world_start(w, 2, "text", &agreed, 7);
	world_start(w, 3, "text", &by_hand, 9);
	for (i = 1; i <= N; i++)
		for (k = 1; k <= N; k++)
			if (i != k)
				world_meet(w, i, k);
	world_drain(w);
	ATF_CHECK(conf_commit_compatible(w->p[1].r, 3));
	ATF_CHECK(conf_commit_compatible(w->p[3].r, 1));
	ATF_CHECK(world_all_same(w));
	ATF_CHECK_EQ(1, w->p[3].named);
	ATF_CHECK(!w->p[3].died);
	world_enter(w, 0xe, 1);
	world_end(w);
}

/* The largest readable file does not fit into a message. */
ATF_TC_WITHOUT_HEAD(too_long_to_send);
ATF_TC_BODY(too_long_to_send, tc)
{
	static const struct revision by_hand;
	static char text[1024 * 1024 + 1];
	struct world *w = calloc(1, sizeof(*w));

	ATF_REQUIRE(w != NULL);
	memset(text, 't', sizeof(text) - 1);
	world_start(w, 1, text, &by_hand, 0);
	world_start(w, 2, text, &by_hand, 0);
	world_start(w, 3, "old", &by_hand, 0);
	world_meet(w, 1, 2);
	world_meet(w, 2, 1);
	world_drain(w);
	world_enter(w, 0x6, 1);
	world_meet(w, 1, 3);
	world_meet(w, 3, 1);
	world_drain(w);
	ATF_CHECK_EQ(0, w->p[3].checks);
	world_end(w);
}

/*
 * conf_commit.5: the later view wins, not the higher number; then the later
 * text.
 */
ATF_TC_WITHOUT_HEAD(precedence);
ATF_TC_BODY(precedence, tc)
{
	struct conf_status a = { .base = 8,
		.now = { .epoch = 5, .number = 2 } };
	struct conf_status b = { .base = 7,
		.now = { .epoch = 7, .number = 3 } };

	ATF_CHECK(conf_commit_follows(&b, &a));
	ATF_CHECK(!conf_commit_follows(&a, &b));
	/* The power failed during the commit. */
	a.base = 7;
	ATF_CHECK(conf_commit_follows(&a, &b));
	ATF_CHECK(!conf_commit_follows(&b, &a));
	/*
	 * A file that was edited meanwhile is not distributed without quorum.
	 */
	a.now.epoch = a.now.number = 0;
	a.base = 9;
	ATF_CHECK(!conf_commit_follows(&b, &a));
	ATF_CHECK(!conf_commit_follows(&a, &b));
	a.primary = true;
	ATF_CHECK(conf_commit_follows(&b, &a));
	/* Both sides of a split had a view 7, and the loser has reloaded. */
	a.base = 7;
	ATF_CHECK(conf_commit_follows(&b, &a));
	a.base = 6;
	ATF_CHECK(!conf_commit_follows(&b, &a));
}

static void
meet_all(struct world *w, unsigned mask)
{
	unsigned i, k;

	for (i = 1; i <= N; i++)
		for (k = 1; k <= N; k++)
			if (i != k && (mask >> i & mask >> k & 1) != 0)
				world_meet(w, i, k);
	world_drain(w);
}

static struct member_stored stored; /* the node's state file */

/* Starts a node with this file; it last applied "old" in view 5. */
static void
start_pending(struct world *w, unsigned i, const char *text, bool far)
{
	static const struct revision none;
	struct conf_commit_file f = { .tentative = true,
		.waits = far,
		.adds = 4,
		.last.epoch = 3,
		.switch_us = far ? 3000000 : 0 };

	memset(f.last.id, 'o', REVISION_ID);
	world_start(w, i, text, &none, 5);
	conf_commit_begin(w->p[i].r, &f, &stored);
}

/* conf_commit_join.1: after a full stop. */
ATF_TC_WITHOUT_HEAD(pending_on_all);
ATF_TC_BODY(pending_on_all, tc)
{
	struct world *w = calloc(1, sizeof(*w));
	unsigned i;

	ATF_REQUIRE(w != NULL);
	for (i = 1; i <= N; i++)
		start_pending(w, i, "new", false);
	meet_all(w, 0xe);
	for (i = 1; i <= N; i++)
		ATF_CHECK(!w->p[i].died && w->p[i].named == 0);
	world_enter(w, 0xe, 1);
	for (i = 1; i <= N; i++) {
		ATF_CHECK_EQ(1, w->p[i].named);
		ATF_CHECK_EQ(EPOCH, conf_commit_now(w->p[i].r)->epoch);
	}
	world_end(w);
}

/*
 * conf_commit_join.1.  "other" has the id of "old", like a file that differs
 * only in a password.
 */
ATF_TC_WITHOUT_HEAD(pending_on_one);
ATF_TC_BODY(pending_on_one, tc)
{
	static const struct revision old = { .epoch = 3 };
	static const char *const files[] = { "new", "other" };
	struct world *w;
	unsigned k;

	for (k = 0; k < 2 * NITEMS(files); k++) {
		w = calloc(1, sizeof(*w));
		ATF_REQUIRE(w != NULL);
		start_pending(w, 1, files[k / 2], false);
		if (k % 2 == 0)
			world_start(w, 2, "old", &old, 5);
		else
			start_pending(w, 2, "third", false);
		meet_all(w, 0x6);
		ATF_CHECK(w->p[1].died);
		ATF_CHECK_EQ(REVISE_RETURN, w->p[1].how);
		ATF_CHECK_EQ(0, w->p[1].checks + w->p[2].checks);
		world_end(w);
	}
}

/* conf_commit_join.3 */
ATF_TC_WITHOUT_HEAD(pending_and_deaf);
ATF_TC_BODY(pending_and_deaf, tc)
{
	struct vote_nodes two = { 2, { 1, 2 } }, all = { 3, { 1, 2, 3 } };
	struct world *w = calloc(1, sizeof(*w));

	ATF_REQUIRE(w != NULL);
	start_pending(w, 1, "new", true);
	start_pending(w, 2, "new", true);
	meet_all(w, 0x6);
	ATF_CHECK(conf_commit_waits(w->p[1].r, &two));
	ATF_CHECK(!conf_commit_waits(w->p[1].r, &all));
	ATF_CHECK(!w->p[1].died);
	w->p[1].bus.now = conf_commit_deadline(w->p[1].r);
	conf_commit_timer(w->p[1].r, &w->p[1].bus);
	world_drain(w);
	ATF_CHECK(w->p[1].died);
	ATF_CHECK_EQ(REVISE_PROBE, w->p[1].how);
	world_end(w);
}

/* conf_commit_join.4: node 3 is new in the file. */
ATF_TC_WITHOUT_HEAD(pending_reuses_id);
ATF_TC_BODY(pending_reuses_id, tc)
{
	struct world *w;
	uint16_t victim;

	for (victim = 2; victim <= 3; victim++) {
		w = calloc(1, sizeof(*w));
		ATF_REQUIRE(w != NULL);
		stored.n = 1;
		stored.members[0].node = victim;
		stored.members[0].victim = true;
		start_pending(w, 1, "new", false);
		conf_commit_timer(w->p[1].r, &w->p[1].bus);
		world_drain(w);
		ATF_CHECK_EQ(victim == 3, w->p[1].died);
		world_end(w);
	}
}

static void
has_started_with(struct world *w, unsigned i, char meaning)
{
	struct conf_commit_file f = { .pending = PENDING_RELOAD };
	struct event ev = { .type = EV_CONF_EDITED,
		.data = (const uint8_t *)&f,
		.len = sizeof(f) };

	memset(f.started, meaning, REVISION_ID);
	conf_commit_event(w->p[i].r, &ev, &w->p[i].bus);
	world_drain(w);
}

/*
 * conf_commit_join.2: between the restarts comes nothing, a lost node, or a
 * refused reload.
 */
ATF_TC_WITHOUT_HEAD(restarts_commit);
ATF_TC_BODY(restarts_commit, tc)
{
	struct world *w;
	unsigned between;

	for (between = 0; between < 3; between++) {
		w = world_begin();
		w->view.leader = 1;
		has_started_with(w, 1, 'n');
		has_started_with(w, 2, 'n');
		w->view.nlost = 1;
		w->view.lost[0].clean = between != 1;
		world_enter(w, 0xe, 1);
		w->p[2].no = between == 2 ? "it is mounted" : NULL;
		world_ask(w, 1, "new", 3, between != 2);
		has_started_with(w, 3, 0); /* written, but not restarted */
		has_started_with(w, 3, 'x');
		ATF_CHECK_EQ(0, w->p[1].reloads);
		has_started_with(w, 3, 'n');
		ATF_CHECK_EQ(between == 0, w->p[1].reloads);
		ATF_CHECK_EQ(0, w->p[2].reloads + w->p[3].reloads);
		world_end(w);
	}
}

/* Two concurrent reloads of one file succeed; with two files, one fails. */
ATF_TC_WITHOUT_HEAD(reload_at_once);
ATF_TC_BODY(reload_at_once, tc)
{
	static const char *const second[] = { "new", "newer" };
	struct world *w;
	unsigned i, k;

	for (k = 0; k < NITEMS(second); k++) {
		w = world_begin();
		for (i = 1; i <= N; i++)
			w->p[i].up = false;
		world_ask(w, 1, "new", 3, false);
		world_ask(w, 3, second[k], strlen(second[k]), false);
		for (i = 1; i <= N; i++)
			w->p[i].up = true;
		world_drain(w);
		ATF_CHECK_EQ(2, w->answers);
		ATF_CHECK_EQ(k == 0, w->error == 0);
		ATF_CHECK_EQ(1, w->p[2].taken);
		world_end(w);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, all_change_over);
	ATF_TP_ADD_TC(tp, one_refuses);
	ATF_TP_ADD_TC(tp, majority_of_newcomers);
	ATF_TP_ADD_TC(tp, answered_when_on_all_disks);
	ATF_TP_ADD_TC(tp, timeout_is_a_refusal);
	ATF_TP_ADD_TC(tp, view_takes_what_one_has);
	ATF_TP_ADD_TC(tp, view_without_it_has_not);
	ATF_TP_ADD_TC(tp, view_without_it_drops);
	ATF_TP_ADD_TC(tp, confirm_or_rollback);
	ATF_TP_ADD_TC(tp, confirm_races_rollback);
	ATF_TP_ADD_TC(tp, confirm_before_late_rollback);
	ATF_TP_ADD_TC(tp, absent_node_catches_up);
	ATF_TP_ADD_TC(tp, copied_by_hand);
	ATF_TP_ADD_TC(tp, too_long_to_send);
	ATF_TP_ADD_TC(tp, precedence);
	ATF_TP_ADD_TC(tp, pending_on_all);
	ATF_TP_ADD_TC(tp, pending_on_one);
	ATF_TP_ADD_TC(tp, pending_and_deaf);
	ATF_TP_ADD_TC(tp, pending_reuses_id);
	ATF_TP_ADD_TC(tp, restarts_commit);
	ATF_TP_ADD_TC(tp, reload_at_once);
	return atf_no_error();
}
