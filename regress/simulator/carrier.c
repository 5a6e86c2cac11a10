/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "carrier": a node that reaches no running node has no carrier, as
 * with a crossover cable.  In a third of the seeds, one node never reports a
 * carrier, although its links work.
 */

#include "sim.h"

static bool
has_carrier(const struct sim *s, unsigned node)
{
	if (s->seed % 3 == 0 && node == s->seed / 3 % s->n)
		return false;
	for (unsigned i = 0; i < s->n; i++)
		for (unsigned l = 0; l < s->conf->nlinks; l++)
			if (i != node && node_on(s, i) &&
			    !s->net.dir[node][i][l].cut)
				return true;
	return false;
}

bool
world_unplugs(const struct sim *s, unsigned node)
{
	return world_is(s, WORLD_CARRIER) && s->conf->quorum.device_votes > 0 &&
	    !has_carrier(s, node);
}
