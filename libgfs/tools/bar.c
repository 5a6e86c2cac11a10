/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See bar.h. */

#include <stdio.h>

#include "bar.h"

enum {
	WIDTH = 40
};

void
bar_show(struct bar *b, const char *word, unsigned round, uint64_t done,
    uint64_t total)
{
	unsigned percent = done < total ? (unsigned)(done * 100 / total) : 100;
	char filled[WIDTH + 1] = "";

	if (b->shown == round * 101 + percent)
		return;
	b->shown = round * 101 + percent;
	memset(filled, '=', percent * WIDTH / 100);
	fprintf(stderr, "\r%s %u [%-*s] %3u%%", word, round, WIDTH, filled,
	    percent);
}

void
bar_clear(struct bar *b)
{
	if (b->shown != 0)
		fprintf(stderr, "\r%*s\r", WIDTH + 20, "");
	b->shown = 0;
}
