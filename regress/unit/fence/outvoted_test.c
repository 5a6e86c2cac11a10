/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the core tells the fence process whether a lost member can still
 * get quorum, and with it a new key.
 */

#include "regress/rig/core/site.h"

/* Loses the second machine while it has a mount. */
static bool
is_lost_node_outvoted(unsigned machines, bool two_node)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, machines);
	bool outvoted;

	c->quorum.two_node = two_node;
	conf_hash(c);
	s->unfences = s->fences_hang = true;
	site_boot(s, machines);
	SITE_REQUIRE(s, site_settle(s, machines, 10 * SECOND));
	site_join(s, 1, "vol", true);
	site_run(s, SECOND);
	site_off(s, BIT(1));
	site_run(s, 2 * SECOND);
	SITE_REQUIRE(s, s->m[0].fences == 1);
	outvoted = s->m[0].fence->outvoted;
	site_free(s);
	return outvoted;
}

ATF_TC_WITHOUT_HEAD(lost_member);
ATF_TC_BODY(lost_member, tc)
{
	ATF_CHECK(is_lost_node_outvoted(BIT(0) | BIT(1) | BIT(2), false));
	ATF_CHECK(!is_lost_node_outvoted(BIT(0) | BIT(1), true));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lost_member);
	return atf_no_error();
}
