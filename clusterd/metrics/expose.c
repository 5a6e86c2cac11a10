/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Formats the tables as Prometheus text 0.0.4, or OpenMetrics 1.0.
 *
 * expose.1  Each series appears once, and a family's series are adjacent.
 * expose.2  Values that the daemon does not report are omitted.
 *
 * The two formats differ only in a counter's header and in the last line.
 */

#include <stdarg.h>
#include <stdio.h>

#include "count.h"
#include "families.h"

#define SERIES_MAX 512

struct page {
	const struct answers *a;
	bool open;
	struct count *count;
	struct wbuf *out;
	size_t family; /* where its samples begin */
};

static void put_format(struct wbuf *, const char *, ...) PRINTF_LIKE(2, 3);

static void
put_format(struct wbuf *w, const char *fmt, ...)
{
	char line[SERIES_MAX + 256];
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	if (n > 0 && (size_t)n < sizeof(line))
		wbuf_bytes(w, line, (size_t)n);
}

/* Quotes the value, and replaces bytes that are not text with '?'. */
static void
add_label(char *to, size_t size, const char *name, const char *value)
{
	char one[8];
	unsigned n;
	size_t at;

	strlcat(to, to[strlen(to) - 1] == '{' ? "" : ",", size);
	strlcat(to, name, size);
	strlcat(to, "=\"", size);
	for (; *value != '\0'; value += MAX(n, 1U)) {
		n = text_rune(value);
		at = 0;
		memset(one, 0, sizeof(one));
		if (*value == '"' || *value == '\\')
			one[at++] = '\\';
		if (n == 0)
			one[at] = '?';
		else
			memcpy(one + at, value, MIN(n, 4U));
		strlcat(to, one, size);
	}
	strlcat(to, "\"", size);
}

/* Builds the series name; false if the row lacks a label's field. */
static bool
format_series(const struct family *f, const struct cl_field *row, unsigned n,
    char series[SERIES_MAX])
{
	const struct cl_field *x;
	const struct label *l;
	char number[24];

	strlcpy(series, f->name, SERIES_MAX);
	if (f->labels[0].name == NULL)
		return true;
	strlcat(series, "{", SERIES_MAX);
	for (l = f->labels; l < f->labels + LABELS_MAX && l->name != NULL;
	     l++) {
		if (l->field == NULL) {
			add_label(series, SERIES_MAX, l->name, l->value);
			continue;
		}
		x = field_find(row, n, l->field);
		if (x == NULL || x->type == CL_F_NULL)
			return false;
		(void)snprintf(number, sizeof(number), "%llu",
		    (unsigned long long)x->num);
		add_label(series, SERIES_MAX, l->name,
		    x->type == CL_F_STR ? x->str : number);
	}
	return strlcat(series, "}", SERIES_MAX) < SERIES_MAX;
}

/* expose.1 */
static bool
has_series(const struct page *p, const char *series)
{
	char line[SERIES_MAX + 2];
	int n = snprintf(line, sizeof(line), "\n%s ", series);

	return memmem(p->out->data + p->family, p->out->len - p->family, line,
		   (size_t)n) != NULL;
}

static void
put_seconds(struct wbuf *w, const char *series, uint64_t us)
{
	put_format(w, "%s %llu.%06llu\n", series,
	    (unsigned long long)us / 1000000, (unsigned long long)us % 1000000);
}

/* labels: "{...}".  Each field after sum is a bucket, named by its bound. */
static void
put_histogram(struct page *p, const char *name, const char *labels,
    const struct cl_field *sum, const struct cl_field *last)
{
	char series[SERIES_MAX];

	if (snprintf(series, sizeof(series), "%s_sum%s", name, labels) >=
		SERIES_MAX ||
	    has_series(p, series))
		return;
	for (const struct cl_field *x = sum + 1; x <= last; x++)
		put_format(p->out, "%s_bucket%.*s,le=\"%s\"} %llu\n", name,
		    (int)strlen(labels) - 1, labels, x->name,
		    (unsigned long long)x->num);
	put_format(p->out, "%s_count%s %llu\n", name, labels,
	    (unsigned long long)last->num);
	put_seconds(p->out, series, sum->num);
}

static void
put_sample(struct page *p, const struct family *f, const struct cl_field *row,
    unsigned n)
{
	const struct cl_field *x =
	    f->value == V_ONE ? NULL : field_find(row, n, f->field);
	char series[SERIES_MAX];
	uint64_t v;

	if ((f->value != V_ONE && (x == NULL || x->type == CL_F_NULL)) ||
	    !format_series(f, row, n, series) || has_series(p, series))
		return;
	v = x == NULL ? 1 : x->num;
	switch (f->value) {
	case V_COUNTER:
		v = count_at(p->count, series, v);
		break;
	case V_IS:
		v = strcmp(x->str, f->word) == 0;
		break;
	case V_IS_NOT:
		v = strcmp(x->str, f->word) != 0;
		break;
	case V_SECONDS:
		put_seconds(p->out, series, v);
		return;
	case V_SECONDS_TOTAL:
		put_seconds(p->out, series, count_at(p->count, series, v));
		return;
	case V_HISTOGRAM:
		put_histogram(p, f->name, series + strlen(f->name), x,
		    row + n - 1);
		return;
	case V_PERMILLE:
		put_format(p->out, "%s %llu.%03llu\n", series,
		    (unsigned long long)v / 1000, (unsigned long long)v % 1000);
		return;
	case V_ONE:
	case V_NUMBER:
		break;
	}
	put_format(p->out, "%s %llu\n", series, (unsigned long long)v);
}

static bool
is_volume(const struct answers *a, const char *lockspace)
{
	const struct table *t = a->t[Q_FS];
	const struct cl_field *f;
	unsigned i, n;

	for (i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (strcmp(field_str(f, n, "fs"), lockspace) == 0)
			return true;
	}
	return false;
}

/* Rows about this node itself are skipped. */
static bool
is_wanted(const struct page *p, const struct family *f,
    const struct cl_field *row, unsigned n)
{
	return field_num(row, n, "self") == 0 &&
	    (f->where == NULL ||
		strcmp(field_str(row, n, f->where), f->is) == 0) &&
	    (!f->volumes || is_volume(p->a, field_str(row, n, "lockspace")));
}

/* No header line starts with a series name, so has_series() matches none. */
static void
put_family_head(struct page *p, const struct family *f)
{
	bool counter = f->value == V_COUNTER || f->value == V_SECONDS_TOTAL;
	const char *type = f->value == V_HISTOGRAM ? "histogram" : "gauge";
	int n = (int)strlen(f->name);

	if (counter && p->open)
		n -= (int)strlen("_total");
	put_format(p->out, "# HELP %.*s %s\n# TYPE %.*s %s\n", n, f->name,
	    f->help, n, f->name, counter ? "counter" : type);
	p->family = p->out->len - 1;
}

void
expose_metrics(const struct answers *a, bool open, struct count *count,
    struct wbuf *out)
{
	struct page p = { .a = a, .open = open, .count = count, .out = out };
	const struct family *f, *last = NULL;
	const struct cl_field *row;
	unsigned i, k, n;

	for (i = 0; (f = family_at(i)) != NULL; last = f, i++) {
		if (last == NULL || strcmp(last->name, f->name) != 0)
			put_family_head(&p, f);
		for (k = 0;
		     a->t[f->from] != NULL && k < table_rows(a->t[f->from]);
		     k++) {
			row = table_get(a->t[f->from], k, &n);
			if (is_wanted(&p, f, row, n))
				put_sample(&p, f, row, n);
		}
	}
	if (open)
		put_format(out, "# EOF\n");
	wbuf_u8(out, '\0');
}
