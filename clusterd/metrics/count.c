/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "base/log.h"
#include "count.h"

#define NAME_MAX_ 400

/* Enough for 64 nodes with 8 links, and years of fences. */
#define SERIES_MAX 20000

struct series {
	RB_ENTRY(series) node;
	uint64_t before; /* the total from earlier engines */
	uint64_t last;	 /* the daemon's last value */
	char name[];
};

RB_HEAD(series_tree, series);

struct count {
	struct series_tree tree;
	unsigned n;
};

static int
series_cmp(const struct series *a, const struct series *b)
{
	return strcmp(a->name, b->name);
}

RB_GENERATE_INTERNAL(series_tree, series, node, series_cmp, UNUSED static)

struct count *
count_new(void)
{
	struct count *c = calloc(1, sizeof(*c));

	if (c == NULL)
		fatal("counters");
	RB_INIT(&c->tree);
	return c;
}

void
count_free(struct count *c)
{
	struct series *s;

	while ((s = RB_ROOT(&c->tree)) != NULL) {
		RB_REMOVE(series_tree, &c->tree, s);
		free(s);
	}
	free(c);
}

/* Finds or creates a series; NULL if there are too many. */
static struct series *
get_series(struct count *c, const char *name)
{
	size_t len = strlen(name) + 1;
	struct series *s = calloc(1, sizeof(*s) + len), *old;

	if (s == NULL)
		fatal("counters");
	memcpy(s->name, name, len);
	old = RB_FIND(series_tree, &c->tree, s);
	if (old != NULL || c->n == SERIES_MAX) {
		free(s);
		return old;
	}
	RB_INSERT(series_tree, &c->tree, s);
	c->n++;
	return s;
}

uint64_t
count_at(struct count *c, const char *name, uint64_t value)
{
	struct series *s = get_series(c, name);

	if (s == NULL)
		return value;
	if (value < s->last)
		s->before += s->last;
	s->last = value;
	return s->before + value;
}

uint64_t
count_once(struct count *c, const char *name, const char *event)
{
	char both[NAME_MAX_];
	struct series *s, *e;

	(void)snprintf(both, sizeof(both), "%s %s", name, event);
	s = get_series(c, name);
	e = event[0] == '\0' ? NULL : get_series(c, both);
	if (s == NULL)
		return 0;
	if (e != NULL && e->last == 0) {
		e->last = 1;
		s->last++;
	}
	return s->last;
}
