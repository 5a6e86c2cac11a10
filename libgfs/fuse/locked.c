/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "locked.h"

static uint64_t *
find_slot(struct locked *l, uint64_t ino)
{
	unsigned i;

	for (i = 0; i < LOCKED_MAX; i++)
		if (l->file[i] == ino)
			return &l->file[i];
	return NULL;
}

void
locked_add(struct locked *l, uint64_t ino)
{
	uint64_t *place = l == NULL ? NULL : find_slot(l, 0);

	if (place != NULL)
		*place = ino;
	else if (l != NULL)
		l->more++;
}

void
locked_remove(struct locked *l, uint64_t ino)
{
	uint64_t *place = l == NULL ? NULL : find_slot(l, ino);

	if (place != NULL)
		*place = 0;
	else if (l != NULL && l->more > 0)
		l->more--;
}
