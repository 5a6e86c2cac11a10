/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the invariants of lspace_keep.c where messages cross: a join that is
 * ordered behind the rights, a view with an older node, a snapshot, and a mount
 * that wants the name of a kept lockspace.
 */

#include <errno.h>

#include "core/common/version.h"
#include "ipc/proto.h"
#include "regress/rig/core/lspace_world.h"

/* Client 5 asks for "vol" with mode 0600, as an administrator. */
static void
open_as(unsigned node, uint32_t uid, uint32_t lsid, uint8_t flags)
{
	struct note *n = calloc(1, sizeof(*n) + 64);
	struct wbuf wb;

	ATF_REQUIRE(n != NULL);
	wbuf_init(&wb, 64);
	wbuf_u32(&wb, lsid);
	wbuf_u8(&wb, 32);
	wbuf_str(&wb, "vol");
	wbuf_u8(&wb, flags);
	wbuf_u16(&wb, 0600);
	n->type = NOTE_REQUEST;
	n->msgtype = M_LS_JOIN;
	n->client = 5;
	n->uid = uid;
	n->request.admin = true;
	n->len = wb.len;
	memcpy(n->data, wb.data, wb.len);
	w.node[node].errcode = 0;
	lspace_note(w.node[node].l, n, &w.node[node].bus);
	collect(node);
	wbuf_free(&wb);
	free(n);
}

static void
view_with(uint64_t features)
{
	w.view.features = features;
	put_view(true);
	settle();
}

static struct ls_info
info_at(unsigned node)
{
	struct ls_info info;

	ATF_REQUIRE(lspace_info(w.node[node].l, 0, &info));
	return info;
}

static void
set_bound(unsigned node, bool bound)
{
	struct note n = { .type = NOTE_LS_BOUND,
		.lsid = info_at(node).lsid,
		.ls_bound.persistent = bound };

	lspace_note(w.node[node].l, &n, &w.node[node].bus);
	collect(node);
	settle();
}

/* lspace_keep.3: the joiner's node has not seen the rights when it is asked. */
ATF_TC_WITHOUT_HEAD(join_crosses_rights);
ATF_TC_BODY(join_crosses_rights, tc)
{
	begin(2);
	view_with(FEATURES);
	w.node[2].up = false;
	open_as(1, 0, 1, LS_OPEN_MODE);
	settle();
	w.node[2].up = true;
	open_as(2, 1000, 1, 0);
	settle();
	TOLD(2, "failed");
	ATF_CHECK_EQ(EACCES, w.node[2].errcode);
	ATF_CHECK_EQ(1, info_at(1).nmembers);
	/* Now it is refused before it can disturb the members. */
	w.node[1].said[0] = '\0';
	open_as(2, 1000, 2, 0);
	settle();
	ATF_CHECK_EQ(EACCES, w.node[2].errcode);
	SAID(1, "");
	same_state();
	end();
}

/* lspace_keep.2 */
ATF_TC_WITHOUT_HEAD(root_replaces);
ATF_TC_BODY(root_replaces, tc)
{
	begin(3);
	view_with(FEATURES);
	open_as(1, 1000, 1, LS_OPEN_MODE);
	open_as(2, 1001, 1, LS_OPEN_MODE);
	settle();
	for (unsigned i = 1; i <= 3; i++)
		ATF_CHECK_EQ(1000, info_at(i).rights.uid);
	open_as(3, 0, 1, LS_OPEN_MODE);
	settle();
	for (unsigned i = 1; i <= 3; i++)
		ATF_CHECK_EQ(0, info_at(i).rights.uid);
	same_state();
	end();
}

/* lspace_keep.4: the creator has left, and only node 2 remembers. */
ATF_TC_WITHOUT_HEAD(older_node);
ATF_TC_BODY(older_node, tc)
{
	struct note *snap;
	unsigned before;

	begin(3);
	view_with(FEATURES);
	open_as(1, 0, 1, LS_OPEN_MODE);
	open_as(2, 0, 1, 0);
	settle();
	leave(1, 5, 1);
	settle();
	before = w.n;
	view_with(FEATURES & ~FEATURE_RIGHTS);
	ATF_CHECK_EQ_MSG(before + 3, w.n, "the older node is sent nothing");
	open_as(2, 1000, 2, 0);
	ATF_CHECK_EQ(EACCES, w.node[2].errcode);
	view_with(FEATURES);

	/* A node that starts now has only the snapshot. */
	start(4, false);
	lspace_snap_give(w.node[3].l, &w.node[3].bus);
	snap = bus_take(&w.node[3].bus);
	ATF_REQUIRE(snap != NULL);
	send_note(4, NOTE_SNAP_LOAD, snap->data, snap->len, NULL);
	free(snap);
	open_as(4, 1000, 1, 0);
	ATF_CHECK_EQ(EACCES, w.node[4].errcode);
	end();
}

/* lspace_keep.1 */
ATF_TC_WITHOUT_HEAD(mount_waits_for_orphans);
ATF_TC_BODY(mount_waits_for_orphans, tc)
{
	begin(2);
	view_with(FEATURES);
	open_as(1, 0, 1, LS_OPEN_KEEP);
	open_as(2, 0, 1, 0);
	settle();
	set_bound(1, true);
	w.node[1].told[0] = w.node[1].said[0] = w.node[2].said[0] = '\0';
	leave(1, 5, 1);
	settle();
	TOLD(1, "left");
	SAID(1, "DROP");
	SAID(2, "");

	/* A mount ends the keeping, but not the orphans. */
	join_as(1, 6, 101, 1, 32, "vol");
	lspace_release_all(w.node[1].l, &w.node[1].bus);
	settle();
	TOLD(1, "");
	SAID(1, "");
	set_bound(1, false);
	TOLD(1, "done2");

	leave(2, 5, 1);
	open_as(2, 0, 2, LS_OPEN_KEEP);
	settle();
	leave(2, 5, 2);
	w.node[2].told[0] = '\0';
	join_as(2, 6, 102, 1, 32, "vol");
	settle();
	TOLD(2, "done2");
	same_state();
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, join_crosses_rights);
	ATF_TP_ADD_TC(tp, root_replaces);
	ATF_TP_ADD_TC(tp, older_node);
	ATF_TP_ADD_TC(tp, mount_waits_for_orphans);
	return atf_no_error();
}
