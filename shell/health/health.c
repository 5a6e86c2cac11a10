/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs the checks of health_table.c, and records what they find. */

#include <sys/statvfs.h>

#include <stdarg.h>

#include "health_check.h"

#define STATE_FREE_MIN UINT64_C(64000000) /* bytes */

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

/* Only a warning can be accepted. */
static bool
is_accepted(const struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_ACCEPTED, i, &r); i++)
		if (is(&r, "code", h->now->code))
			return h->now->severity == SEV_WARNING;
	return false;
}

void
health_report(struct health *h, const char *subject, uint64_t since,
    const char *next, const char *fmt, ...)
{
	struct cl_field f[7];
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
	f[6] = number_field("accepted", 1);
	f[6].type = CL_F_BOOL;
	(void)table_row(h->found, f, NITEMS(f) - !is_accepted(h));
}

/* An older daemon gives no advice, and runs beside us before each upgrade. */
const char *
health_guard_restart(const struct health *h, const char *step)
{
	struct row r;

	if (only_row(h, A_ADVICE, &r))
		return is(&r, "before_restart", "") ? step :
						      str(&r, "before_restart");
	if (only_row(h, A_QUORUM, &r) && num(&r, "quorate") != 0 &&
	    num(&r, "votes") >= num(&r, "expected"))
		return step;
	return "first bring the missing voters back; see: quorum";
}

const char *
health_table_name(enum answer a)
{
	static const char *const questions[A_MAX] = { "status", "nodes",
		"quorum", "links", "timers", "fence", "fence-devices",
		"lockspaces", "key", "fs", "fs-troubles", "gateway", "provider",
		"limits", "job-failures", "services", "tolerance", "alerts",
		"alerts-accepted", "advice", NULL, "config-check" };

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
		if (table_rows(h->found) > before && !is_accepted(h))
			worst = MAX(worst, (int)h->now->severity);
		/* Advice about the other nodes would mislead. */
		if (table_rows(h->found) > before &&
		    h->now->check == node_removed)
			break;
	}
	return worst;
}

bool
health_add_peer_mount(void *arg, const struct cl_field *f, unsigned n)
{
	const struct health_peer *p = arg;
	const struct cl_field row[] = { text_field("node", p->name),
		text_field("fs", field_str(f, n, "fs")),
		text_field("device", field_str(f, n, "device")) };

	return table_row(p->mounts, row, NITEMS(row));
}

bool
health_is_full(const char *dir)
{
	struct statvfs st;

	return statvfs(dir, &st) == 0 && st.f_bavail * 100 < st.f_blocks &&
	    (uint64_t)st.f_bavail * st.f_frsize < STATE_FREE_MIN;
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
