/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Enumerates the scenarios of a test.  A scenario asks for each choice when it
 * needs one, so the choices that it never reaches cost nothing:
 *
 *	do
 *		run_scenario();
 *	while (choices_advance());
 */

#ifndef CHOICES_H
#define CHOICES_H

#include "base/compat.h"

/* Returns the scenario's next choice, below n; the first scenario gets 0. */
unsigned choices_take(unsigned n);
/* Selects the next scenario; after the last, it returns false and resets. */
bool	 choices_advance(void);

#endif /* CHOICES_H */
