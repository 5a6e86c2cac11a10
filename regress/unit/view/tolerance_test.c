/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that tolerance_count_file() agrees with a trial of each set of failed
 * nodes, for all small clusters, and gives the known answers for pairs.
 */

#include <atf-c.h>

#include "core/view/tolerance.h"

#define NODES 5

/* Each node's votes are a digit of the number, in base 4. */
static void
set_nodes(struct conf *c, unsigned n, unsigned votes)
{
	c->nnodes = n;
	for (unsigned i = 0; i < n; i++, votes /= 4) {
		c->nodes[i].id = (uint16_t)(i + 1);
		c->nodes[i].votes = votes % 4;
	}
}

static unsigned
try_all_failures(const struct conf *c)
{
	static const struct vote_nodes none;
	unsigned fatal = c->nnodes;
	struct vote_nodes left;
	struct electorate e;
	struct tally t;

	electorate_conf(c, &e);
	for (unsigned alive = 1; alive < 1u << c->nnodes; alive++) {
		left.n = 0;
		vote_add(&left, VOTER_DEVICE);
		for (unsigned i = 0; i < c->nnodes; i++)
			if (alive >> i & 1)
				vote_add(&left, c->nodes[i].id);
		if (!electorate_wins(&e, &left, &none, &t))
			fatal = MIN(fatal, c->nnodes + 1 - left.n);
	}
	return MAX(fatal, 1u) - 1;
}

ATF_TC_WITHOUT_HEAD(all);
ATF_TC_BODY(all, tc)
{
	struct conf *c = conf_new();
	unsigned sum;

	for (unsigned n = 1; n <= NODES; n++)
		for (unsigned k = 0; k < 9u << 2 * n; k++) {
			set_nodes(c, n, k / 9);
			c->quorum.tie = (enum conf_tie)(k % 3);
			c->quorum.device_votes = k / 3 % 3;
			sum = 0;
			for (unsigned i = 0; i < n; i++)
				sum += c->nodes[i].votes;
			if (sum > c->quorum.device_votes)
				ATF_REQUIRE_EQ_MSG(try_all_failures(c),
				    tolerance_count_file(c), "%u, %u", n, k);
		}
	conf_free(c);
}

ATF_TC_WITHOUT_HEAD(pairs);
ATF_TC_BODY(pairs, tc)
{
	struct conf *c = conf_new();

	set_nodes(c, 2, 1 + 4);
	ATF_CHECK_EQ(0, tolerance_count_file(c));
	c->quorum.tie = TIE_HIGHEST;
	ATF_CHECK_EQ(0, tolerance_count_file(c));
	c->quorum.tie = TIE_NONE;
	c->quorum.two_node = true;
	ATF_CHECK_EQ(1, tolerance_count_file(c));
	c->quorum.two_node = false;
	c->quorum.device_votes = 1;
	ATF_CHECK_EQ(1, tolerance_count_file(c));
	conf_free(c);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, all);
	ATF_TP_ADD_TC(tp, pairs);
	return atf_no_error();
}
