/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads a coordinator's state, whose header conflicts with sim.h. */

#include "core/node/node_internal.h"
#include "core/view/member_internal.h"
#include "outbid.h"

bool
is_outbid(const struct node *n)
{
	return n->member->round.outbid > 1;
}
