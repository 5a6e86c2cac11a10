/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Between fixture.c and the link layer it pretends to be. */

#ifndef FIXTURE_FAKES_H
#define FIXTURE_FAKES_H

#include "core/node/node.h"

enum fake_packet { FAKE_UP = 1, FAKE_DOWN, FAKE_GONE, FAKE_DATA,
	FAKE_RUNS };

/* By which all nodes hear each other, a bit for each. */
extern unsigned fake_links;

/* Does the node use a lockspace, as the story has it? */
bool	 fixture_used(uint16_t node);
/* Its lock manager has, or has not, more to tell of what it left. */
struct dlm;
void	 fake_tells(struct dlm *, bool);

#endif /* FIXTURE_FAKES_H */
