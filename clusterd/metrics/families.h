/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The table of all metrics; a test compares it with clusterd-metrics(7).  A
 * released name keeps its meaning.
 */

#ifndef METRICS_FAMILIES_H
#define METRICS_FAMILIES_H

#include "answers.h"
#include "base/buf.h"

#define LABELS_MAX 3

enum value {
	V_ONE = 0,	/* 1 for each row */
	V_NUMBER,
	V_COUNTER,	/* only grows; its name ends in _total */
	V_SECONDS,	/* the field is in us */
	V_SECONDS_TOTAL, /* both of the above */
	V_HISTOGRAM,	/* the field is the sum in us; the buckets follow it */
	V_PERMILLE,	/* the field is in thousandths */
	V_IS,		/* 1 if the field equals word, else 0 */
	V_IS_NOT
};

struct label {
	const char	*name;
	const char	*field;	/* NULL: use value */
	const char	*value;
};

/* Entries with the same name are adjacent; the first one's help is used. */
struct family {
	const char	*name;
	const char	*help;
	unsigned	 from;	/* a table of answers.h */
	enum value	 value;
	const char	*field;
	const char	*word;
	struct label	 labels[LABELS_MAX];
	/* Only rows whose field `where` equals `is`. */
	const char	*where, *is;
	bool		 volumes;	/* only lockspaces of mounted volumes */
};

/* NULL past the end. */
const struct family *family_at(unsigned i);
/* expose.c */
void	 expose_metrics(const struct answers *, bool open, struct count *,
	    struct wbuf *);

#endif /* METRICS_FAMILIES_H */
