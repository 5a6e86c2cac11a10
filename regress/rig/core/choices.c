/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See choices.h.  The choices are the digits of a counter. */

#include "choices.h"

static struct {
	unsigned value, n;
} digits[32];
static unsigned ndigits, taken;

unsigned
choices_take(unsigned n)
{
	if (taken == ndigits) {
		ASSERT(ndigits < NITEMS(digits));
		digits[ndigits].value = 0;
		digits[ndigits++].n = n;
	}
	/* The same earlier choices must lead to the same question. */
	ASSERT(digits[taken].n == n);
	return digits[taken++].value;
}

bool
choices_advance(void)
{
	taken = 0;
	for (; ndigits > 0; ndigits--)
		if (++digits[ndigits - 1].value < digits[ndigits - 1].n)
			return true;
	return false;
}
