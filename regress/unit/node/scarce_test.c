/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests what is refused when the engine runs out of memory: programs' locks and
 * watches first, those of mounts last, and never a request that frees memory.
 */

#include <atf-c.h>

#include "core/node/node_internal.h"
#include "regress/rig/core/story.h"

#define MOUNT 9

static void
on_reply(uint16_t id, uint64_t client, uint32_t type, struct rbuf *r)
{
	uint32_t lkid;

	if (type != M_AST)
		return;
	(void)rbuf_u32(r);
	lkid = rbuf_u32(r);
	story_word(id, client, "lock%u:%u ", lkid, rbuf_u32(r));
}

static void
lock(struct fix *fx, uint64_t client, uint32_t lkid)
{
	struct wbuf w;

	story_ask(fx, 1, client, M_LOCK, 1,
	    story_put(&w, "wwbwd", 1, lkid, 5, 0, "r"));
}

ATF_TC_WITHOUT_HEAD(refusal_order);
ATF_TC_BODY(refusal_order, tc)
{
	struct fix *fx = story_start(1, on_reply);
	struct wbuf w;

	story_open(fx, 1, MOUNT);
	story_ask(fx, 1, MOUNT, M_MOUNT, 1,
	    story_put(&w, "wss", 4711, "demo:data", "/srv"));
	story_forget();
	fixture_node(fx, 1)->node->scarce = 1;
	lock(fx, PROGRAM, 7);
	story_expect(1, PROGRAM, "lock7:12 ");
	story_ask(fx, 1, PROGRAM, M_KV_WATCH, 2,
	    story_put(&w, "wbs", 1, 0, ""));
	story_expect(1, PROGRAM, "error(2 12) ");
	story_ask(fx, 1, PROGRAM, M_UNLOCK, 3,
	    story_put(&w, "wwwb", 1, 7, 0, 0));
	story_expect(1, PROGRAM, "error(3 2) ");
	/* This fails because the lockspace was never joined, not for memory. */
	lock(fx, MOUNT, 7);
	story_expect(1, MOUNT, "error(1 2) ");
	fixture_node(fx, 1)->node->scarce = 2;
	lock(fx, MOUNT, 8);
	story_expect(1, MOUNT, "lock8:12 ");
	fixture_node(fx, 1)->node->scarce = 0;
	lock(fx, PROGRAM, 9);
	story_expect(1, PROGRAM, "error(1 2) ");
	fixture_free(fx);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, refusal_order);
	return atf_no_error();
}
