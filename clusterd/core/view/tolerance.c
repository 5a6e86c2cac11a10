/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See tolerance.h.  electorate_wins() has the rules. */

#include "tolerance.h"

static bool
keeps_quorum(const struct conf *c, const struct electorate *e,
    const struct vote_nodes *present)
{
	static const struct vote_nodes none;
	struct tally t;

	return electorate_wins(e, present, &none, &t) ||
	    (conf_provider_ties(c) && t.votes * 2 == t.expected);
}

/* Drops the node first if it is there, else that with the most votes. */
static bool
drop_voter(const struct electorate *e, struct vote_nodes *s, uint16_t first)
{
	unsigned best = s->n, most = 0, weight;
	const struct voter *v;

	for (unsigned i = 0; i < s->n; i++) {
		v = electorate_voter(e, s->v[i]);
		if (v == NULL || v->node == VOTER_DEVICE || !v->counts)
			continue;
		weight = v->node == first ? UINT8_MAX + 1 : v->votes;
		if (weight > most) {
			most = weight;
			best = i;
		}
	}
	if (best == s->n)
		return false;
	s->v[best] = s->v[--s->n];
	return true;
}

static unsigned
count_drops(const struct conf *c, const struct electorate *e,
    struct vote_nodes left, uint16_t first)
{
	unsigned n = 0;

	while (drop_voter(e, &left, first) && keeps_quorum(c, e, &left) &&
	    left.n > vote_has(&left, VOTER_DEVICE))
		n++;
	return n;
}

/* The worst set has the largest voters, with or without the tie breaker. */
unsigned
tolerance_count(const struct conf *c, const struct electorate *e,
    const struct vote_nodes *present)
{
	unsigned by_votes = count_drops(c, e, *present, 0);
	unsigned with_tie = count_drops(c, e, *present, e->tie);

	return MIN(by_votes, with_tie);
}

unsigned
tolerance_count_file(const struct conf *c)
{
	struct vote_nodes all = { .n = 0 };
	struct electorate e;

	electorate_conf(c, &e);
	for (unsigned i = 0; i < e.n; i++)
		vote_add(&all, e.v[i].node);
	return tolerance_count(c, &e, &all);
}
