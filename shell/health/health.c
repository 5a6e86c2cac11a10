/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs the checks of health_table.c, and records what they find. */

#include <stdarg.h>

#include "health_check.h"

static struct cl_field
word_field(const char *name, const char *text)
{
	struct cl_field f = { .type = CL_F_STR };

	strlcpy(f.name, name, sizeof(f.name));
	strlcpy(f.str, text, sizeof(f.str));
	return f;
}

/* Drops whole clauses where it can, since half a command could do harm. */
static void
shorten_text(char *text, size_t size)
{
	size_t at, last = size - sizeof(" ...");

	if (strlen(text) < size)
		return;
	for (at = last; at > last / 2; at--)
		if (text[at] == ' ' && strchr(",;:", text[at - 1]) != NULL)
			break;
	if (at == last / 2)
		for (at = last; at > last / 2 && text[at] != ' '; at--)
			continue;
	strlcpy(text + at, " ...", sizeof(" ..."));
}

void
health_report(struct health *h, const char *subject, uint64_t since,
    const char *next, const char *fmt, ...)
{
	struct cl_field f[6];
	char text[sizeof(f[0].str) + 1];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	shorten_text(text, sizeof(f[0].str));
	f[0] = word_field("code", h->now->code);
	f[1] = word_field("severity", health_severity(h->now->severity));
	f[2] = word_field("subject", subject);
	f[3] = word_field("since_us", "");
	f[3].type = since == 0 ? CL_F_NULL : CL_F_U64;
	f[3].num = since;
	f[4] = word_field("text", text);
	f[5] = word_field("next", next);
	(void)table_row(h->found, f, NITEMS(f));
}

const char *
health_table_name(enum answer a)
{
	static const char *const questions[A_MAX] = { "status", "nodes",
		"quorum", "links", "timers", "fence", "fence-devices",
		"lockspaces", "key", "fs", "fs-troubles", "gateway", "provider",
		"limits", "job-failures", "services", "tolerance", NULL,
		"config-check" };

	return questions[a];
}

int
health_find(struct health *h)
{
	int worst = 0;
	unsigned i, before;

	for (i = 0; (h->now = health_condition(i)) != NULL; i++) {
		before = table_rows(h->found);
		h->now->check(h);
		if (table_rows(h->found) > before)
			worst = MAX(worst, (int)h->now->severity);
		/* Advice about the other nodes would mislead. */
		if (table_rows(h->found) > before &&
		    h->now->check == node_removed)
			break;
	}
	return worst;
}

void
health_name_add(struct names *l, const char *name)
{
	if (l->n++ >= NAMES_MAX)
		return;
	strlcat(l->text, l->n == 1 ? "" : ", ", sizeof(l->text));
	strlcat(l->text, name, sizeof(l->text));
}

void
health_names_end(struct names *l)
{
	char more[32];

	if (l->n <= NAMES_MAX)
		return;
	snprintf(more, sizeof(more), " and %u more", l->n - NAMES_MAX);
	strlcat(l->text, more, sizeof(l->text));
}
