/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Helpers for the health checks.  A check only reads the tables that the daemon
 * has returned.  A field that an older daemon lacks raises no condition.
 */

#ifndef HEALTH_CHECK_H
#define HEALTH_CHECK_H

#include "health.h"

#define NAMES_MAX 8 /* names in one message */

struct row {
	const struct cl_field *f;
	unsigned n;
};

static inline bool
row_at(const struct health *h, enum answer a, unsigned i, struct row *r)
{
	if (h->a[a] == NULL || i >= table_rows(h->a[a]))
		return false;
	r->f = table_get(h->a[a], i, &r->n);
	return true;
}

static inline const char *
str(const struct row *r, const char *name)
{
	return field_str(r->f, r->n, name);
}

static inline uint64_t
num(const struct row *r, const char *name)
{
	return field_num(r->f, r->n, name);
}

static inline bool
is(const struct row *r, const char *name, const char *value)
{
	return strcmp(str(r, name), value) == 0;
}

/* For tables with a single row. */
static inline bool
only_row(const struct health *h, enum answer a, struct row *r)
{
	return row_at(h, a, 0, r);
}

/* health_local.c, for the rows of A_FAULTS. */
bool	 next_fault(const struct health *, const char *kind, unsigned *i,
	    struct row *);
void	 file_name(const struct row *, char *name, size_t size);

/* Returns a step that restarts something, or the step that must come first. */
const char *health_guard_restart(const struct health *, const char *step);

/* A list of up to NAMES_MAX names; n counts all of them. */
struct names {
	char text[200];
	unsigned n;
};

void	 health_name_add(struct names *, const char *name);
/* Appends " and N more" if the list has overflowed. */
void	 health_names_end(struct names *);

/*
 * Records a condition.  fmt describes the fault and next the remedy; since is
 * its age in microseconds, or 0 if unknown.
 */
void	 health_report(struct health *, const char *subject, uint64_t since,
	    const char *next, const char *fmt, ...) PRINTF_LIKE(5, 6);

#endif /* HEALTH_CHECK_H */
