/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a file system's lockspace never reuses a journal unnoticed.  An
 * exited mount's locks are released only when its process is gone and all
 * members have stopped.  Every mount learns which slot was vacated, even if it
 * has a new owner, and a node has only one mount in the lockspace.
 *
 * Also tests that a disconnected program keeps its locks until it has released
 * them, and that all nodes know which lockspaces a lost node used only for
 * mounts.  The U labels are invariants of lspace.c.
 */

#include <errno.h>

#include "regress/rig/core/lspace_world.h"
#include "core/common/version.h"

/* Mounts of "vol" on the first nodes: client 5, process 100 + node. */
static void
mounted(unsigned nodes)
{
	unsigned i;

	begin(4);
	for (i = 1; i <= nodes; i++) {
		join_as(i, 5, 100 + (int)i, 1, 32, "vol");
		settle();
	}
	for (i = 1; i <= nodes; i++) {
		ATF_CHECK_EQ(i, w.node[i].slot);
		w.node[i].said[0] = w.node[i].told[0] = '\0';
	}
}

/* U2: nothing is released until the mount has exited and the others know. */
ATF_TC_WITHOUT_HEAD(mount_exits);
ATF_TC_BODY(mount_exits, tc)
{
	mounted(3);
	client_gone(3, NOTE_CLIENT_GONE, 5, 0);
	settle();
	SAID(3, "");
	SAID(1, "");
	ATF_CHECK_EQ(LSS_RUN, stage_at(1));
	ATF_CHECK(lspace_used_by(w.node[1].l, 3, w.node[3].inc));
	/* Both the client and the pid must match. */
	client_gone(3, NOTE_MOUNT_ENDED, 6, 103);
	client_gone(3, NOTE_MOUNT_ENDED, 5, 104);
	settle();
	SAID(3, "");
	client_gone(3, NOTE_MOUNT_ENDED, 5, 103);
	SAID(3, "");
	settle();
	SAID(3, "GONE");
	SAID(1, "STOP2 dir locks RUN");
	TOLD(1, "slot:3/3 done2");
	TOLD(2, "slot:3/3 done2");
	/* The process exits first, then its connection closes. */
	client_gone(2, NOTE_MOUNT_ENDED, 5, 102);
	settle();
	SAID(2, "STOP2 dir locks RUN");
	client_gone(2, NOTE_CLIENT_GONE, 5, 0);
	settle();
	SAID(2, "GONE");
	TOLD(1, "slot:2/2 done1");
	/*
	 * A mount that asks to leave has a clean journal, and releases at once.
	 */
	leave(1, 5, 1);
	settle();
	SAID(1, "STOP1 dir locks RUN DROP GONE");
	same_state();
	end();
}

/* U3, U4: a new mount, on any node, joins before the others notice the exit. */
ATF_TC_WITHOUT_HEAD(slot_of_another);
ATF_TC_BODY(slot_of_another, tc)
{
	struct note n = { .type = NOTE_LS_STAGE, .ls_stage.done = LSS_STOP };
	struct ls_info info;

	mounted(3);
	w.node[2].vote = false;
	client_gone(3, NOTE_MOUNT_ENDED, 5, 103);
	client_gone(3, NOTE_CLIENT_GONE, 5, 0);
	settle();
	join_as(3, 6, 203, 1, 32, "vol");
	join_as(4, 5, 104, 1, 32, "vol");
	settle();
	ATF_REQUIRE(lspace_info(w.node[2].l, 0, &info));
	ATF_CHECK_EQ_MSG(2, info.nmembers,
	    "an older node 1 sees no empty slot");
	/* A program does not wait, nor does a mount of an older version. */
	client_gone(4, NOTE_CLIENT_GONE, 5, 0);
	join(4, 5, 1, 32, "vol");
	settle();
	ATF_CHECK_EQ(LSS_STOP, stage_at(1));
	TOLD(1, "");
	ATF_REQUIRE(lspace_info(w.node[2].l, 0, &info));
	ATF_CHECK_EQ_MSG(3, info.nmembers, "node 3 waits, node 4 does not");
	w.node[2].vote = true;
	n.lsid = info.lsid;
	n.ls_stage.epoch = info.epoch;
	lspace_note(w.node[2].l, &n, &w.node[2].bus);
	collect(2);
	settle();
	TOLD(1, "slot:3/3 done3 done4");
	TOLD(2, "slot:3/3 done3 done4");
	TOLD(4, "done3 prep done4");
	TOLD(3, "done4");
	ATF_CHECK_EQ_MSG(3, w.node[4].slot, "the slot has a new owner");
	ATF_CHECK_EQ(4, w.node[3].slot);
	same_state();
	end();
}

/* U4: the join is ordered right behind the leave. */
ATF_TC_WITHOUT_HEAD(slot_just_left);
ATF_TC_BODY(slot_just_left, tc)
{
	mounted(3);
	client_gone(3, NOTE_MOUNT_ENDED, 5, 103);
	client_gone(3, NOTE_CLIENT_GONE, 5, 0);
	join_as(4, 5, 104, 1, 32, "vol");
	settle();
	/* The lockspace first runs with the slot empty. */
	TOLD(1, "slot:4/3 done2 done3");
	TOLD(4, "done3");
	ATF_CHECK_EQ(3, w.node[4].slot);
	/* The same, but the new mount disconnects or leaves while it waits. */
	client_gone(4, NOTE_MOUNT_ENDED, 5, 104);
	client_gone(4, NOTE_CLIENT_GONE, 5, 0);
	join_as(3, 6, 203, 1, 32, "vol");
	client_gone(3, NOTE_CLIENT_GONE, 6, 0);
	settle();
	ATF_CHECK(!lspace_used_by(w.node[3].l, 3, w.node[3].inc));
	client_gone(2, NOTE_MOUNT_ENDED, 5, 102);
	client_gone(2, NOTE_CLIENT_GONE, 5, 0);
	join_as(4, 6, 204, 1, 32, "vol");
	leave(4, 6, 1);
	settle();
	TOLD(4, "left");
	ATF_CHECK(!lspace_used_by(w.node[4].l, 4, w.node[4].inc));
	same_state();
	end();
}

/* U1 */
ATF_TC_WITHOUT_HEAD(one_mount);
ATF_TC_BODY(one_mount, tc)
{
	mounted(2);
	/* A second mount waits for the first one to exit. */
	join_as(2, 6, 202, 1, 32, "vol");
	join_as(2, 7, 302, 1, 32, "vol");
	settle();
	TOLD(2, "");
	client_gone(2, NOTE_CLIENT_GONE, 6, 0);
	client_gone(2, NOTE_CLIENT_GONE, 5, 0);
	settle();
	TOLD(2, "");
	client_gone(2, NOTE_MOUNT_ENDED, 5, 102);
	settle();
	TOLD(1, "slot:2/2 done1 done2");
	TOLD(2, "done2");
	ATF_CHECK(lspace_of_client(w.node[2].l, 7, 1) != 0);
	/* No program joins beside a mount, and a mount evicts programs. */
	join(2, 8, 1, 32, "vol");
	TOLD(2, "failed");
	ATF_CHECK_EQ(EBUSY, w.node[2].errcode);
	join(3, 8, 1, 32, "vol");
	join(3, 9, 1, 32, "vol");
	join(3, 9, 2, 32, "other");
	settle();
	w.node[3].told[0] = w.node[3].said[0] = '\0';
	join_as(3, 5, 103, 1, 32, "vol");
	settle();
	TOLD(3, "failed failed");
	SAID(3, "");
	ATF_CHECK_EQ_MSG(0, lspace_of_client(w.node[3].l, 9, 1), "it is out");
	/* Each program releases its locks when it leaves or exits. */
	leave(3, 9, 1);
	SAID(3, "DROP");
	settle();
	TOLD(3, "left");
	client_gone(3, NOTE_CLIENT_GONE, 8, 0);
	SAID(3, "DROP");
	settle();
	TOLD(3, "done3");
	ATF_CHECK(lspace_of_client(w.node[3].l, 5, 1) != 0);
	ATF_CHECK(lspace_of_client(w.node[3].l, 9, 2) != 0);
	same_state();
	end();
}

/*
 * A view change, then the node's loss, while an exited mount's locks are held.
 */
ATF_TC_WITHOUT_HEAD(mount_and_node);
ATF_TC_BODY(mount_and_node, tc)
{
	uint64_t inc;

	mounted(3);
	inc = w.node[3].inc;
	client_gone(3, NOTE_CLIENT_GONE, 5, 0);
	put_view(true);
	settle();
	ATF_CHECK_EQ(LSS_RUN, stage_at(1));
	w.node[1].told[0] = '\0';
	lose(3, false);
	settle();
	ATF_CHECK_EQ(LSS_FENCE, stage_at(1));
	fenced(3, inc);
	settle();
	TOLD(1, "prep slot:3/3 done2");
	/*
	 * A mount that disconnects before its join is delivered holds nothing.
	 */
	join_as(4, 5, 104, 1, 32, "vol");
	client_gone(4, NOTE_CLIENT_GONE, 5, 0);
	settle();
	ATF_CHECK(!lspace_used_by(w.node[1].l, 4, w.node[4].inc));
	same_state();
	end();
}

/* U5 */
ATF_TC_WITHOUT_HEAD(program);
ATF_TC_BODY(program, tc)
{
	begin(2);
	join(1, 5, 1, 32, "vol");
	join(2, 5, 1, 32, "vol");
	join(2, 6, 1, 32, "vol");
	settle();
	w.node[2].said[0] = '\0';
	/*
	 * The daemon closed the connection, so the program may still be
	 * working.
	 */
	client_gone(2, NOTE_CLIENT_GONE, 5, 1);
	settle();
	SAID(2, "");
	ATF_CHECK_EQ(0, lspace_of_client(w.node[2].l, 5, 1));
	client_gone(2, NOTE_MOUNT_ENDED, 6, 0);
	SAID(2, "");
	client_gone(2, NOTE_MOUNT_ENDED, 5, 0);
	SAID(2, "DROP");
	settle();
	/* The program released its locks before we saw the disconnect. */
	client_gone(2, NOTE_CLIENT_GONE, 6, 1);
	SAID(2, "DROP");
	settle();
	SAID(2, "GONE");
	ATF_CHECK(!lspace_used_by(w.node[2].l, 2, w.node[2].inc));
	same_state();
	end();
}

/* Installs a view with these features. */
static void
set_features(uint64_t features)
{
	w.view.features = features;
	put_view(true);
	settle();
}

/* Checks on all nodes which lockspace incarnation inc of node 3 may rely on. */
static void
relies(uint64_t inc, const char *want)
{
	const char *name;
	unsigned i;

	for (i = 1; i <= NODES; i++) {
		if (!w.node[i].up)
			continue;
		name = lspace_relied_on(w.node[i].l, 3, inc);
		ATF_CHECK_STREQ(want, name == NULL ? "" : name);
	}
	same_state();
}

/* U6 */
ATF_TC_WITHOUT_HEAD(only_mounts);
ATF_TC_BODY(only_mounts, tc)
{
	uint64_t inc;

	begin(3);
	set_features(FEATURES);
	join_as(3, 5, 103, 1, 32, "vol");
	join(1, 5, 1, 32, "vol");
	join(1, 6, 1, 32, "jobs");
	settle();
	inc = w.node[3].inc;
	lose(3, false);
	settle();
	relies(inc, "");
	/* Another incarnation relies on nothing either. */
	relies(inc - 1, "");
	end();
}

ATF_TC_WITHOUT_HEAD(mount_and_program);
ATF_TC_BODY(mount_and_program, tc)
{
	uint64_t inc;

	begin(3);
	set_features(FEATURES);
	join_as(3, 5, 103, 1, 32, "vol");
	join(3, 6, 1, 32, "jobs");
	join_as(1, 5, 101, 1, 32, "jobs");
	settle();
	inc = w.node[3].inc;
	lose(3, false);
	settle();
	relies(inc, "jobs");
	relies(inc - 1, "");
	fenced(3, inc);
	settle();
	relies(inc, "");
	end();
}

/* A program replaces a mount, and a mount replaces a program. */
ATF_TC_WITHOUT_HEAD(one_after_the_other);
ATF_TC_BODY(one_after_the_other, tc)
{
	uint64_t inc;
	unsigned i;

	for (i = 0; i < 2; i++) {
		begin(3);
		set_features(FEATURES);
		join_as(3, 5, i == 0 ? 103 : 0, 1, 32, "vol");
		settle();
		leave(3, 5, 1);
		settle();
		join_as(3, 6, i == 0 ? 0 : 103, 1, 32, "vol");
		settle();
		inc = w.node[3].inc;
		lose(3, false);
		settle();
		relies(inc, i == 0 ? "vol" : "");
		end();
	}
}

/* The first version does not record mounts, so a program is assumed. */
ATF_TC_WITHOUT_HEAD(first_version);
ATF_TC_BODY(first_version, tc)
{
	uint64_t inc;

	begin(3);
	join_as(3, 5, 103, 1, 32, "vol");
	settle();
	/* The record is shared as soon as all members support it. */
	set_features(FEATURES);
	inc = w.node[3].inc;
	lose(3, false);
	settle();
	relies(inc, "");
	set_features(FEATURES & ~FEATURE_EVIDENCE);
	relies(inc, "vol");
	set_features(FEATURES);
	relies(inc, "vol");
	end();
}

/* A joiner learns of mounts from the snapshot, if its format has them. */
ATF_TC_WITHOUT_HEAD(joiner_knows_mounts);
ATF_TC_BODY(joiner_knows_mounts, tc)
{
	static const uint64_t features[] = { FEATURES, 0 };
	struct entry e = { .type = NOTE_SNAP_LOAD };
	struct note *n;
	uint64_t inc;
	unsigned i;

	for (i = 0; i < NITEMS(features); i++) {
		begin(3);
		set_features(FEATURES);
		join_as(3, 5, 103, 1, 32, "vol");
		join_as(1, 5, 101, 1, 32, "vol");
		settle();
		inc = w.node[3].inc;
		lose(3, false);
		start(4, true);
		w.view.members[w.view.n - 1].fresh = true;
		set_features(features[i]);
		lspace_snap_give(w.node[1].l, &w.node[1].bus);
		n = bus_take(&w.node[1].bus);
		send_note(4, NOTE_SNAP_LOAD, n->data, n->len, &e);
		free(n);
		w.view.members[w.view.n - 1].fresh = false;
		relies(inc, i == 0 ? "" : "vol");
		end();
	}
}

/* Checks a letter per lockspace: r if it runs, w if it waits for a fence. */
static void
stages(const char *want)
{
	struct ls_info info;
	char text[8] = "";
	unsigned i;

	for (i = 0; lspace_info(w.node[1].l, i, &info); i++)
		strlcat(text,
		    info.stage == LSS_RUN	? "r" :
			info.stage == LSS_FENCE ? "w" :
						  "?",
		    sizeof(text));
	ATF_CHECK_STREQ(want, text);
	same_state();
}

/*
 * U8: node 3 keeps running too, and its programs may join further lockspaces.
 * Its mounts are harmless once it is cut off from the disks.
 */
ATF_TC_WITHOUT_HEAD(suspects);
ATF_TC_BODY(suspects, tc)
{
	uint64_t inc;
	unsigned i;

	for (i = 0; i < 2; i++) {
		begin(3);
		set_features(FEATURES);
		join_as(1, 5, 101, 1, 32, "vol");
		join(2, 5, 1, 32, "jobs");
		settle();
		inc = w.node[3].inc;
		w.view.tally.rule = VOTE_TWO_NODE;
		lose(3, false);
		settle();
		ATF_CHECK(lspace_used_by(w.node[1].l, 3, inc));
		stages("ww");
		relies(inc, "");
		fenced(3, inc);
		w.log[w.n - 1].code = EVID_FABRIC;
		settle();
		stages("rw");
		/*
		 * A program's new lockspace waits too; another mount does not.
		 */
		join(2, 6, 2, 32, "more");
		join_as(2, 7, 102, 1, 32, "vol");
		settle();
		stages("rww");
		/* A second fabric fence would change nothing. */
		relies(inc, "jobs");
		if (i == 0) {
			fenced(3, inc);
		} else {
			w.view.tally.rule = VOTE_MAJORITY;
			start(3, true);
			w.view.members[w.view.n - 1].fresh = true;
			put_view(true);
			/* The new node has no state to compare. */
			stop(3);
		}
		settle();
		stages("rrr");
		end();
	}
}

/*
 * A node lost before the cluster started, with and without the first version.
 */
ATF_TC_WITHOUT_HEAD(old_suspects);
ATF_TC_BODY(old_suspects, tc)
{
	static const uint64_t features[] = { FEATURES, FEATURES_FIRST };
	unsigned i;

	for (i = 0; i < NITEMS(features); i++) {
		begin(0);
		start(1, true);
		w.view.scratch = true;
		w.view.nlost = 1;
		w.view.lost[0].node = 3;
		w.view.lost[0].inc = 77;
		set_features(features[i]);
		relies(77, i == 0 ? "" : "any lockspace");
		end();
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, mount_exits);
	ATF_TP_ADD_TC(tp, slot_of_another);
	ATF_TP_ADD_TC(tp, slot_just_left);
	ATF_TP_ADD_TC(tp, one_mount);
	ATF_TP_ADD_TC(tp, mount_and_node);
	ATF_TP_ADD_TC(tp, program);
	ATF_TP_ADD_TC(tp, only_mounts);
	ATF_TP_ADD_TC(tp, mount_and_program);
	ATF_TP_ADD_TC(tp, one_after_the_other);
	ATF_TP_ADD_TC(tp, first_version);
	ATF_TP_ADD_TC(tp, joiner_knows_mounts);
	ATF_TP_ADD_TC(tp, suspects);
	ATF_TP_ADD_TC(tp, old_suspects);
	return atf_no_error();
}
