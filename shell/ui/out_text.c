/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Rows kept as a table, and the table as text.  Columns are as wide as their
 * widest cell, and the last one takes several lines where the terminal is narrow; a
 * name that ends in _us is shown as a duration, one in _bytes as a size.
 *
 * Lines are broken between clauses where possible, else between words, and never inside a
 * word or a command.  The terminal folds a longer word or command, which can then still
 * be copied as one line.
 */

#include <ctype.h>
#include <stdarg.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/sanitize.h"
#include "shell.h"

#define ROWS_MAX  200000
#define WRAP_MIN  30 /* columns that the last one of a table needs */
#define PROSE_MIN 40 /* ... and of a short table */
#define LABEL_MAX 32 /* columns of a label, beside which a line goes on */

struct row {
	unsigned n;
	struct cl_field *fields;
};

struct table {
	unsigned n;
	size_t cap;
	struct row *rows;
};

struct table *
table_new(void)
{
	return calloc(1, sizeof(struct table));
}

void
table_free(struct table *t)
{
	unsigned i;

	if (t == NULL)
		return;
	for (i = 0; i < t->n; i++)
		free(t->rows[i].fields);
	free(t->rows);
	free(t);
}

bool
table_row(void *arg, const struct cl_field *fields, unsigned n)
{
	struct table *t = arg;
	struct cl_field *copy;

	if (t->n == ROWS_MAX || !ARRAY_GROW(t->rows, t->cap, t->n))
		return false;
	copy = calloc(n, sizeof(*copy));
	if (copy == NULL)
		return false;
	memcpy(copy, fields, n * sizeof(*copy));
	t->rows[t->n].n = n;
	t->rows[t->n].fields = copy;
	t->n++;
	return true;
}

unsigned
table_rows(const struct table *t)
{
	return t->n;
}

const struct cl_field *
table_get(const struct table *t, unsigned row, unsigned *n)
{
	*n = t->rows[row].n;
	return t->rows[row].fields;
}

struct cl_field
text_field(const char *name, const char *text)
{
	struct cl_field f = { .type = text[0] == '\0' ? CL_F_NULL : CL_F_STR };

	strlcpy(f.name, name, sizeof(f.name));
	strlcpy(f.str, text, sizeof(f.str));
	return f;
}

struct cl_field
number_field(const char *name, uint64_t num)
{
	struct cl_field f = { .type = CL_F_U64, .num = num };

	strlcpy(f.name, name, sizeof(f.name));
	return f;
}

unsigned
field_until(const struct cl_field *f, unsigned n, const char *name)
{
	const struct cl_field *x = field_find(f, n, name);

	return x == NULL ? n : (unsigned)(x - f) + 1;
}

void
text_duration(char *dst, size_t size, uint64_t us)
{
	uint64_t s = us / 1000000;

	if (us < 10000)
		snprintf(dst, size, "%.2f ms", (double)us / 1000);
	else if (us < 1000000)
		snprintf(dst, size, "%u ms", (unsigned)(us / 1000));
	else if (s < 100)
		snprintf(dst, size, "%.1f s", (double)us / 1000000);
	else if (s < 3600)
		snprintf(dst, size, "%um%02us", (unsigned)(s / 60),
		    (unsigned)(s % 60));
	else if (s < 86400)
		snprintf(dst, size, "%uh%02um", (unsigned)(s / 3600),
		    (unsigned)(s / 60 % 60));
	else
		snprintf(dst, size, "%ud%02uh", (unsigned)(s / 86400),
		    (unsigned)(s / 3600 % 24));
}

void
text_time(char *dst, size_t size, uint64_t wall_us)
{
	time_t t = (time_t)(wall_us / 1000000);
	struct tm tm;
	size_t len;

	gmtime_r(&t, &tm);
	len = strftime(dst, size, "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(dst + len, size - len, ".%03uZ",
	    (unsigned)(wall_us / 1000 % 1000));
}

static bool
ends_in(const char *s, const char *tail)
{
	size_t a = strlen(s), b = strlen(tail);

	return a > b && strcmp(s + a - b, tail) == 0;
}

unsigned
text_rune(const char *text)
{
	return sanitize_rune(text);
}

void
text_clean(char *dst, size_t size, const char *src)
{
	size_t off = 0;
	unsigned len;

	while (*src != '\0') {
		len = text_rune(src);
		if (off + MAX(len, 1u) >= size)
			break;
		if (len == 0)
			dst[off] = '?';
		else
			memcpy(dst + off, src, len);
		off += MAX(len, 1u);
		src += MAX(len, 1u);
	}
	dst[off] = '\0';
}

/* Characters in the first len bytes of clean text. */
static unsigned
width_of(const char *s, size_t len)
{
	unsigned n = 0;

	for (; len > 0; len--, s++)
		n += ((unsigned char)*s & 0xc0) != 0x80;
	return n;
}

static unsigned
width(const char *s)
{
	return width_of(s, strlen(s));
}

/* Bytes up to a space after punctuation, before a bracket, or beside another space. */
static size_t
clause(const char *s)
{
	const char *end = s[0] == '"' ? strchr(s + 1, '"') : NULL;
	size_t i;

	if (end != NULL)
		return (size_t)(end - s) + strcspn(end, " ");
	for (i = 1; s[i] != '\0'; i++)
		if (s[i] == '\'' && s[i - 1] == ' ' &&
		    (end = strchr(s + i + 1, '\'')) != NULL)
			i = (size_t)(end - s); /* a quoted path */
		else if (s[i] == ' ' &&
		    (strchr(",;:.?)", s[i - 1]) != NULL ||
			strchr(" (\"", s[i + 1]) != NULL))
			break;
	return i;
}

/* Is the clause at s, in this line, a command to type, or in quotes? */
static bool
is_command(const char *line, const char *s)
{
	static const char *const after[] = { "type: ", "see: ", "run: " };
	static const char *const begins[] = { "clusterd -", "clustershell ",
		"systemctl ", "journalctl ", "mount -", "mount /", "umount ",
		"mount.gfs ", "mkfs.gfs ", "gfs tune ", "fsck.gfs ",
		"gfs grow ", "scp " };
	size_t i, len;

	for (i = 0; i < NITEMS(after); i++) {
		len = strlen(after[i]);
		if ((size_t)(s - line) >= len &&
		    memcmp(s - len, after[i], len) == 0)
			return true;
	}
	if (*s == '"')
		return strchr(s + 1, '"') != NULL;
	s += *s == '(';
	for (i = 0; i < NITEMS(begins); i++)
		if (strncmp(s, begins[i], strlen(begins[i])) == 0)
			return true;
	return false;
}

/* Ends a line of which `at' columns are used; further lines begin at `indent'. */
static void
put_wrapped(FILE *out, enum color color, const char *line, unsigned at,
    unsigned indent, unsigned columns)
{
	const char *s = line, *end = line; /* of the clause */
	unsigned gap, w, room = columns - MIN(columns, indent);
	size_t len;

	fputs(color_begin(color), out);
	for (; s[gap = (unsigned)strspn(s, " ")] != '\0'; s += len) {
		s += gap;
		len = strcspn(s, " ");
		if (s >= end) {
			end = s + clause(s);
			w = width_of(s, (size_t)(end - s));
			/* A short label does not stay alone in its line. */
			if (is_command(line, s) ||
			    (w <= room && at > indent + room / 2))
				len = (size_t)(end - s);
		}
		w = width_of(s, len);
		if (columns != 0 && s - gap > line && at + gap + w > columns) {
			fprintf(out, "%s\n%s", color_end(color),
			    color_begin(color));
			at = 0;
			gap = w <= room ? indent :
					  MIN(2u, columns - MIN(columns, w));
		}
		fprintf(out, "%*s%.*s", (int)gap, "", (int)len, s);
		at += gap + w;
	}
	fprintf(out, "%*s%s\n", columns == 0 ? (int)gap : 0, "",
	    color_end(color));
}

/* A line goes on below the text that follows its label and two spaces. */
static unsigned
hanging(const char *line)
{
	unsigned i = (unsigned)strspn(line, " "), indent = i + 2;

	for (; i < LABEL_MAX && line[i] != '\0'; i++)
		if (line[i] == ' ' && line[i - 1] == ' ')
			indent = i + 1;
	return indent;
}

static void put_line(FILE *, enum color, const char *, va_list)
    PRINTF_LIKE(3, 0);

static void
put_line(FILE *out, enum color color, const char *fmt, va_list ap)
{
	char raw[2048], clean[2048];
	unsigned columns = shell_columns();

	vsnprintf(raw, sizeof(raw), fmt, ap);
	text_clean(clean, sizeof(clean), raw);
	/* The second line of a comment in a printed file would be no comment. */
	if (clean[0] == '#' || (out == stderr && !isatty(STDERR_FILENO)))
		columns = 0;
	put_wrapped(out, color, clean, 0, hanging(clean), columns);
}

void
text_line(FILE *out, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	put_line(out, COLOR_NONE, fmt, ap);
	va_end(ap);
}

void
text_colored(FILE *out, enum color color, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	put_line(out, color, fmt, ap);
	va_end(ap);
}

void
text_bytes(char *dst, size_t size, uint64_t bytes)
{
	static const char units[] = "BKMGTPE";
	double x = (double)bytes;
	unsigned i = 0;

	for (; x >= 1024; i++)
		x /= 1024;
	snprintf(dst, size, i > 0 && x < 10 ? "%.1f%c" : "%.0f%c", x, units[i]);
}

static void
cell(const struct cl_field *f, char *dst, size_t size)
{
	switch (f->type) {
	case CL_F_STR:
		text_clean(dst, size, f->str[0] == '\0' ? "-" : f->str);
		break;
	case CL_F_BOOL:
		strlcpy(dst, f->num != 0 ? "yes" : "no", size);
		break;
	case CL_F_U64:
		if (strcmp(f->name, "time_us") == 0)
			text_time(dst, size, f->num);
		else if (ends_in(f->name, "_us"))
			text_duration(dst, size, f->num);
		else if (ends_in(f->name, "_bytes"))
			text_bytes(dst, size, f->num);
		else
			snprintf(dst, size, "%llu", (unsigned long long)f->num);
		break;
	case CL_F_ID:
		snprintf(dst, size, "%llu", (unsigned long long)f->num);
		break;
	case CL_F_NULL:
		strlcpy(dst, "-", size);
		break;
	}
}

static void
heading(const struct cl_field *f, char *dst, size_t size)
{
	char *p;

	text_clean(dst, size, f->name);
	if (ends_in(dst, "_us"))
		dst[strlen(dst) - 3] = '\0';
	else if (ends_in(dst, "_bytes"))
		dst[strlen(dst) - 6] = '\0';
	for (p = dst; *p != '\0'; p++)
		*p = *p == '_' ? ' ' : (char)toupper((unsigned char)*p);
}

static void
widths(const struct table *t, unsigned n, unsigned *w)
{
	char text[300];
	unsigned i, j;

	for (j = 0; j < n; j++) {
		heading(&t->rows[0].fields[j], text, sizeof(text));
		w[j] = width(text);
		for (i = 0; i < t->n; i++) {
			if (j >= t->rows[i].n)
				continue;
			cell(&t->rows[i].fields[j], text, sizeof(text));
			w[j] = MAX(w[j], width(text));
		}
	}
}

static unsigned
put_cell(FILE *out, enum color color, const char *text, unsigned w)
{
	fprintf(out, "  %s%s%s%*s", color_begin(color), text, color_end(color),
	    (int)(w - MIN(w, width(text))), "");
	return w + 2;
}

/* The last cell of a line, which begins after at columns, on as many as it needs. */
static void
put_rest(FILE *out, enum color color, const char *text, unsigned at,
    unsigned columns)
{
	fputs("  ", out);
	put_wrapped(out, color, text, at + 2, at + 2, columns);
}

/* One object after the other, for terminals too narrow for its table. */
static void
blocks(FILE *out, const struct table *t, unsigned n, unsigned columns)
{
	char name[300], text[300];
	unsigned i, j, w = 0;

	for (j = 0; j < n; j++) {
		heading(&t->rows[0].fields[j], name, sizeof(name));
		w = MAX(w, width(name));
	}
	for (i = 0; i < t->n; i++) {
		if (i > 0)
			fputc('\n', out);
		for (j = 0; j < MIN(n, t->rows[i].n); j++) {
			heading(&t->rows[0].fields[j], name, sizeof(name));
			cell(&t->rows[i].fields[j], text, sizeof(text));
			put_rest(out, color_of(t->rows[0].fields[j].name, text),
			    text, put_cell(out, COLOR_NONE, name, w), columns);
		}
	}
}

void
text_table(FILE *out, const struct table *t, unsigned columns)
{
	unsigned w[CL_FIELDS_MAX], i, j, n, at, before = 2;
	char text[300];

	if (t->n == 0) {
		fputs("  none\n", out);
		return;
	}
	n = t->rows[0].n;
	widths(t, n, w);
	for (j = 0; j + 1 < n; j++)
		before += w[j] + 2;
	if (columns != 0 && before + MIN(w[n - 1], WRAP_MIN) > columns) {
		blocks(out, t, n, columns);
		return;
	}
	for (j = 0, at = 0; j + 1 < n; j++) {
		heading(&t->rows[0].fields[j], text, sizeof(text));
		at += put_cell(out, COLOR_NONE, text, w[j]);
	}
	heading(&t->rows[0].fields[j], text, sizeof(text));
	put_rest(out, COLOR_NONE, text, at, columns);
	for (i = 0; i < t->n; i++) {
		for (j = 0, at = 0; j + 1 < MIN(n, t->rows[i].n); j++) {
			cell(&t->rows[i].fields[j], text, sizeof(text));
			at += put_cell(out,
			    color_of(t->rows[0].fields[j].name, text), text,
			    w[j]);
		}
		cell(&t->rows[i].fields[j], text, sizeof(text));
		put_rest(out, color_of(t->rows[0].fields[j].name, text), text,
		    at, columns);
	}
}

/* --- short tables ---------------------------------------------------------------- */

struct column {
	const struct cl_field *first; /* has its name */
	unsigned width;
	bool optional; /* 0 and "no" say nothing */
	bool below;    /* no room: each row has a line for it */
};

static bool
says_something(const struct column *c, const struct cl_field *f)
{
	if (f == NULL || f->type == CL_F_NULL)
		return false;
	if (f->type == CL_F_STR)
		return f->str[0] != '\0';
	return !c->optional || f->num != 0;
}

/* Row t->n is the heading.  False: the cell says nothing. */
static bool
short_cell(const struct table *t, unsigned row, const struct column *c,
    char *text, size_t size)
{
	const struct cl_field *f;

	if (row == t->n) {
		heading(c->first, text, size);
		return false;
	}
	f = field_find(t->rows[row].fields, t->rows[row].n, c->first->name);
	strlcpy(text, "-", size);
	if (f != NULL)
		cell(f, text, size);
	return says_something(c, f);
}

/* False: the column is left out. */
static bool
measure(const struct table *t, struct column *c)
{
	bool wanted = !c->optional;
	char text[300];
	unsigned i;

	for (i = 0; i <= t->n; i++) {
		wanted |= short_cell(t, i, c, text, sizeof(text));
		c->width = MAX(c->width, width(text));
	}
	return wanted;
}

static unsigned
choose(const struct table *t, const char *names, struct column *c)
{
	const struct row *r = &t->rows[0];
	char copy[256], *rest = copy, *name;
	unsigned i, n = 0;

	for (i = 0; names == NULL && i < r->n; i++) {
		c[n] = (struct column){ .first = &r->fields[i] };
		n += measure(t, &c[n]);
	}
	strlcpy(copy, names == NULL ? "" : names, sizeof(copy));
	while (n < CL_FIELDS_MAX && (name = strsep(&rest, " ")) != NULL) {
		c[n] = (struct column){ .optional = *name == '?' };
		c[n].first = field_find(r->fields, r->n, name + c[n].optional);
		n += c[n].first != NULL && measure(t, &c[n]);
	}
	return n;
}

/*
 * Moves the widest columns below the line until the others fit; the first column stays.
 * Returns the last column of the line.
 */
static unsigned
lay_out(struct column *c, unsigned n, unsigned columns)
{
	unsigned j, last, widest, sum;

	/* A sentence at the end may take several lines. */
	if (strcmp(c[n - 1].first->name, "text") == 0)
		c[n - 1].width = MIN(c[n - 1].width, (unsigned)PROSE_MIN);
	for (;;) {
		last = widest = 0;
		sum = c[0].width + 2;
		for (j = 1; j < n; j++) {
			if (c[j].below)
				continue;
			sum += c[j].width + 2;
			last = j;
			if (widest == 0 || c[j].width >= c[widest].width)
				widest = j;
		}
		if (sum <= columns || widest == 0)
			return last;
		c[widest].below = true;
	}
}

static void
short_row(FILE *out, const struct table *t, unsigned row,
    const struct column *c, unsigned n, unsigned last, unsigned columns)
{
	char name[64], text[300], line[400], *p;
	unsigned j, at = 0;
	enum color color;

	for (j = 0; j <= last; j++) {
		(void)short_cell(t, row, &c[j], text, sizeof(text));
		color = color_of(c[j].first->name, text);
		if (j == last)
			put_rest(out, color, text, at, columns);
		else if (!c[j].below)
			at += put_cell(out, color, text, c[j].width);
	}
	for (j = 0; j < n; j++) {
		if (!c[j].below ||
		    !short_cell(t, row, &c[j], text, sizeof(text)))
			continue;
		heading(c[j].first, name, sizeof(name));
		for (p = name; *p != '\0'; p++)
			*p = (char)tolower((unsigned char)*p);
		strlcat(name, ": ", sizeof(name));
		snprintf(line, sizeof(line), "      %s%s",
		    strcmp(name, "text: ") == 0 ? "" : name, text);
		put_wrapped(out, color_of(c[j].first->name, text), line, 0, 8,
		    columns);
	}
}

void
text_short_table(FILE *out, const struct table *t, const char *names,
    unsigned columns)
{
	struct column c[CL_FIELDS_MAX];
	unsigned i, last, n = t->n == 0 ? 0 : choose(t, names, c);

	if (n == 0) {
		text_table(out, t, columns);
		return;
	}
	last = lay_out(c, n, columns);
	short_row(out, t, t->n, c, n, last, columns);
	for (i = 0; i < t->n; i++)
		short_row(out, t, i, c, n, last, columns);
}
