/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "compat.h"
#include "spelling.h"

#define WORD_LEN_MAX 32 /* longer words get no suggestion */

/* About a third of the letters may differ. */
unsigned
spelling_limit(const char *name)
{
	size_t len = strlen(name);

	return len < 3 ? 2 : (unsigned)MIN(len, 24) / 3 + 1;
}

/*
 * The number of edits (insert, delete, replace, swap) that turn a into b.  Only
 * the last three rows of the matrix are kept.
 */
static unsigned
edit_distance(const char *a, const char *b)
{
	unsigned rows[3][WORD_LEN_MAX + 1];
	unsigned *before = rows[0], *last = rows[1], *row = rows[2], *t;
	size_t i, j, n = strlen(a), m = strlen(b);

	if (n > WORD_LEN_MAX || m > WORD_LEN_MAX)
		return WORD_LEN_MAX;
	memset(rows, 0, sizeof(rows));
	for (j = 0; j <= m; j++)
		row[j] = (unsigned)j;
	for (i = 1; i <= n; i++) {
		t = before;
		before = last;
		last = row;
		row = t;
		row[0] = (unsigned)i;
		for (j = 1; j <= m; j++) {
			unsigned d = last[j - 1] + (a[i - 1] != b[j - 1]);

			d = MIN(d, MIN(last[j], row[j - 1]) + 1);
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] &&
			    a[i - 2] == b[j - 1])
				d = MIN(d, before[j - 2] + 1);
			row[j] = d;
		}
	}
	return row[m];
}

/* On a tie the earlier word wins. */
bool
spelling_closer(const char *name, const char *word, unsigned *best)
{
	unsigned d = edit_distance(name, word);

	if (d >= *best)
		return false;
	*best = d;
	return true;
}
