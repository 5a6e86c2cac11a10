/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "base/usage.h"
#include "answers.h"
#include "count.h"

/* The metrics and `health` use the same rows. */
const char *
answers_question(unsigned q)
{
	switch (q) {
	case A_FILE:
		return NULL;
	case Q_FS:
		return "fs";
	case Q_HISTORY:
		return "fence-history";
	case Q_COUNTERS:
		return "fs-counters";
	case Q_LATENCY:
		return "fs-latency";
	default:
		return health_table_name((enum answer)q);
	}
}

void
answers_free(struct answers *a)
{
	unsigned i;

	for (i = 0; i < Q_MAX; i++)
		table_free(a->t[i]);
	memset(a, 0, sizeof(*a));
}

/* Parses one peer's counts: "key 3, replay 12". */
static void
split_rejected(struct table *t, const char *peer, const char *text)
{
	char copy[sizeof(((struct cl_field *)NULL)->str)], *rest = copy, *one;
	struct cl_field f[3];
	char *space, *end;

	strlcpy(copy, text, sizeof(copy));
	while ((one = strsep(&rest, ",")) != NULL) {
		one += strspn(one, " ");
		space = strchr(one, ' ');
		if (space == NULL)
			continue;
		*space = '\0';
		f[0] = text_field("peer", peer);
		f[1] = text_field("reason", one);
		f[2] = number_field("packets", strtoull(space + 1, &end, 10));
		/* Skip a truncated entry. */
		if (end != space + 1 && *end == '\0')
			(void)table_row(t, f, NITEMS(f));
	}
}

static void
add_rejected_rows(struct answers *a)
{
	const struct table *links = a->t[A_LINKS];
	const struct cl_field *f;
	unsigned i, n;

	for (i = 0; links != NULL && i < table_rows(links); i++) {
		f = table_get(links, i, &n);
		split_rejected(a->t[Q_REJECTED], field_str(f, n, "peer"),
		    field_str(f, n, "rejected"));
	}
}

/* Counts the fences of target with this result, each once. */
static void
count_fences(struct answers *a, struct count *c, const char *target,
    const char *result)
{
	const struct table *h = a->t[Q_HISTORY];
	const struct cl_field *f;
	struct cl_field row[3];
	char series[128], event[32];
	uint64_t times;
	unsigned i, n;

	(void)snprintf(series, sizeof(series), "fenced %s %s", target, result);
	times = count_once(c, series, "");
	for (i = 0; i < table_rows(h); i++) {
		f = table_get(h, i, &n);
		if (strcmp(field_str(f, n, "node"), target) != 0 ||
		    strcmp(field_str(f, n, "result"), result) != 0)
			continue;
		(void)snprintf(event, sizeof(event), "%llu %llu",
		    (unsigned long long)field_num(f, n, "incarnation"),
		    (unsigned long long)field_num(f, n, "time_us"));
		times = count_once(c, series, event);
	}
	row[0] = text_field("target", target);
	row[1] = text_field("result", result);
	row[2] = number_field("times", times);
	(void)table_row(a->t[Q_FENCED], row, NITEMS(row));
}

static void
add_fence_rows(struct answers *a, struct count *c)
{
	static const char *const results[] = { "fenced", "confirmed",
		"came back" };
	const struct table *nodes = a->t[A_NODES];
	const struct cl_field *f;
	unsigned i, k, n;

	if (nodes == NULL || a->t[Q_HISTORY] == NULL)
		return;
	for (i = 0; i < table_rows(nodes); i++) {
		f = table_get(nodes, i, &n);
		for (k = 0; k < NITEMS(results); k++)
			count_fences(a, c, field_str(f, n, "node"), results[k]);
	}
}

/* Evaluates the conditions of `health`. */
static int
evaluate_health(struct answers *a, const char *down)
{
	struct health h = { .down = down };
	unsigned i;

	for (i = 0; i < A_MAX; i++)
		h.a[i] = a->t[i];
	h.found = a->t[Q_FOUND];
	return health_find(&h);
}

void
answers_complete(struct answers *a, const char *down, struct count *c)
{
	struct cl_field f[3];
	unsigned i;

	for (i = Q_ASKED; i < Q_MAX; i++)
		a->t[i] = table_new();
	f[0] = number_field("up", down == NULL);
	f[1] = number_field("health", (uint64_t)evaluate_health(a, down));
	f[2] = text_field("version", build_version);
	(void)table_row(a->t[Q_SELF], f, NITEMS(f));
	add_rejected_rows(a);
	add_fence_rows(a, c);
}
