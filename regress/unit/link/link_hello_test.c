/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests the log message, with node names, about an incompatible node. */

#include "core/link/link_int.h"
#include "regress/rig/core/link_world.h"

/* Version numbers must not be replaced by node names. */
ATF_TC_WITHOUT_HEAD(other_versions);
ATF_TC_BODY(other_versions, tc)
{
	struct wire_hello h = { .vmin = WIRE_VERSION + 1,
		.vmax = WIRE_VERSION + 2 };
	struct world *w = world_new();
	struct link_layer *l;

	world_start(w, 0, 100, world_key);
	world_start(w, 1, 200, world_key);
	l = w->l[1];
	memcpy(h.conf, w->conf[1]->hash, sizeof(h.conf));
	link_begin(l, &l->peers[0], 0);
	wire_put_hello(&l->plain, &h);
	link_send(l, &l->peers[0], 0, &w->bus[1]);
	world_settle(w, 1);
	world_run(w, LATENCY * 10);
	ATF_CHECK_EQ(1, link_rejects(w->l[0], 2, LR_VERSION));
	ATF_CHECK_MATCH(
	    "^node 2: refused, .* versions 2 to 3, and versions 1 to 1 ",
	    w->told[0].event);
	world_free(w);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, other_versions);
	return atf_no_error();
}
