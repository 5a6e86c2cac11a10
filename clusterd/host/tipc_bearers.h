/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads TIPC's bearers from the kernel; this needs no privileges. */

#ifndef TIPC_BEARERS_H
#define TIPC_BEARERS_H

#include "base/compat.h"

struct tipc_bearers {
	unsigned	 count;
	/* In ms; the longest of all bearers, and of their links to peers. */
	unsigned	 tolerance;
};

/* Adds to a zeroed structure; false if the kernel does not answer. */
bool	 tipc_bearers(struct tipc_bearers *);

#endif /* TIPC_BEARERS_H */
