/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Grows an array that has n of max elements in use.  NULL is an empty array. */

#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

#include "compat.h"

/* Makes room for v[n].  False: there is no memory, and nothing has changed. */
#define ARRAY_GROW(v, max, n) array_grow((void *)&(v), &(max), n, sizeof(*(v)))

static inline bool
array_grow(void *array, size_t *max, size_t n, size_t size)
{
	size_t more = n + n / 2 + 16;
	void *v;

	if (n < *max)
		return true;
	memcpy((void *)&v, array, sizeof(v));
	v = reallocarray(v, more, size);
	if (v == NULL)
		return false;
	memcpy(array, (void *)&v, sizeof(v));
	*max = more;
	return true;
}

#endif /* BASE_ARRAY_H */
