/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Prints cluster.yaml for `report`, without secrets (report.2). */

#include <errno.h>

#include "config/conf_withhold.h"
#include "config/conf_yaml.h"
#include "report.h"

static void
note_password_file(struct archive_out *a, const char *path)
{
	const char *line, *end;
	struct wbuf w;

	wbuf_init(&w, 8192);
	if (report_read(path, 4096, &w) == 0) {
		wbuf_u8(&w, 0);
		line = (const char *)w.data;
		end = w.err ? line : line + strcspn(line, "\r\n");
		if (end != line)
			report_secret(a, line, (size_t)(end - line));
	}
	wbuf_free(&w);
}

static void
note_withheld(void *arg, const char *text, bool is_path)
{
	if (is_path)
		note_password_file(arg, text);
	else
		report_secret(arg, text, strlen(text));
}

static bool
is_key(const struct field *f, const char *word, size_t len)
{
	for (; f != NULL && f->name != NULL; f++)
		if ((strlen(f->name) == len &&
			memcmp(f->name, word, len) == 0) ||
		    is_key(f->sub, word, len))
			return true;
	return false;
}

static size_t
word_length(const char *p, const char *end)
{
	const char *q = p;

	while (q < end && (*q == '\0' || strchr(" \t\r:,{}[]\"'", *q) == NULL))
		q++;
	return (size_t)(q - p);
}

/* Prints a line's structure; of one that may hold a secret, only the indent. */
static void
outline_line(struct archive_out *a, const char *p, const char *end, bool hidden,
    struct wbuf *w)
{
	size_t len;
	bool key;

	for (; p < end && (*p == ' ' || *p == '\t'); p++)
		wbuf_u8(w, (uint8_t)*p);
	if (hidden)
		report_printf(w, "# a line that may have a secret");
	for (; p < end; p += MAX(len, (size_t)1)) {
		len = word_length(p, end);
		key = p + len < end && p[len] == ':' &&
		    is_key(conf_fields, p, len);
		if (hidden && !key && !conf_sounds_secret(p, len))
			report_secret(a, p, len);
		if (hidden)
			continue;
		if (len == 0 || key || (len == 1 && (*p == '-' || *p == '#')))
			wbuf_bytes(w, p, MAX(len, (size_t)1));
		else
			wbuf_u8(w, 'x');
	}
	wbuf_u8(w, '\n');
}

/*
 * Omits the errors' texts, which may quote a password that was parsed as a key.
 */
static void
print_invalid(struct archive_out *a, const char *text, size_t len,
    const struct conf_errors *errs, struct wbuf *w)
{
	const char *line;
	size_t n;
	unsigned i;

	for (i = 1; i <= 5000 && (line = conf_line(text, len, i, &n)) != NULL;
	     i++)
		outline_line(a, line, line + n, conf_line_hidden(text, len, i),
		    w);
	report_printf(w,
	    "# The file is invalid.  All words but known keys are shown as "
	    "x.\n");
	for (i = 0; i < errs->n; i++)
		report_printf(w, "# %s at line %u, column %u\n",
		    errs->e[i].code, errs->e[i].line, errs->e[i].col);
}

void
report_conf(struct archive_out *a, const char *name, const char *path)
{
	struct conf_errors errs = { 0 };
	struct wbuf text, w;
	struct conf *c;
	int error;

	wbuf_init(&text, CONF_BYTES_MAX + 1);
	error = report_read(path, CONF_BYTES_MAX, &text);
	wbuf_u8(&text, 0);
	if (error != 0 || text.err) {
		report_missing(a, name, "%s: %s", path,
		    strerror(error != 0 ? error : ENOMEM));
		wbuf_free(&text);
		return;
	}
	wbuf_init(&w, REPORT_MEMBER_MAX);
	c = conf_parse((const char *)text.data, text.len - 1, &errs);
	if (c != NULL) {
		conf_withhold(c, note_withheld, a);
		conf_print(c, &w);
	} else {
		print_invalid(a, (const char *)text.data, text.len - 1, &errs,
		    &w);
		report_missing(a, name,
		    "its values, because the file has errors; see: clusterd "
		    "-n");
	}
	report_put(a, name, &w);
	conf_free(c);
	wbuf_free(&text);
}
