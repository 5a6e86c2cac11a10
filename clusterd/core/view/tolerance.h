/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * How many nodes may fail at the same time before quorum ends, if the nodes
 * that matter most are those that fail.  The quorum device does not fail.
 */

#ifndef CORE_TOLERANCE_H
#define CORE_TOLERANCE_H

#include "vote.h"

/* present: the voters that are there now; 0 also if they lack quorum. */
unsigned tolerance_count(const struct conf *, const struct electorate *,
	    const struct vote_nodes *present);
/* The same with all voters of the file. */
unsigned tolerance_count_file(const struct conf *);

#endif /* CORE_TOLERANCE_H */
