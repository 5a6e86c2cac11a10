/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Durations as users write them: a whole number and a unit, such as 300ms. */

#ifndef BASE_DURATION_H
#define BASE_DURATION_H

#include "compat.h"

static const struct {
	const char	*name;
	uint64_t	 us;
} duration_units[] = {
	{ "us", 1 },
	{ "ms", 1000 },
	{ "s", 1000000 },
	{ "m", 60000000 },
	{ "h", 3600000000 }
};

/* The default unit is the second.  An overflow gives UINT64_MAX. */
static inline bool
duration_parse(const char *text, uint64_t *us)
{
	char *unit;
	uint64_t n = strtoull(text, &unit, 10);

	if (unit == text || strchr(text, '-') != NULL)
		return false;
	for (size_t i = 0; i < NITEMS(duration_units); i++) {
		uint64_t scale = duration_units[i].us;

		if (strcmp(*unit == '\0' ? "s" : unit,
		    duration_units[i].name) == 0) {
			*us = n > UINT64_MAX / scale ? UINT64_MAX : n * scale;
			return true;
		}
	}
	return false;
}

/* Returns 0 unless the duration is 1 to max whole seconds. */
static inline unsigned
duration_parse_seconds(const char *text, unsigned max)
{
	uint64_t us;

	if (!duration_parse(text, &us) || us % 1000000 != 0 ||
	    us / 1000000 > max)
		return 0;
	return (unsigned)(us / 1000000);
}

#endif /* BASE_DURATION_H */
