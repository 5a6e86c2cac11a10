/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides which parts of the file an error message may quote.  Messages reach
 * terminals and logs, and the file may hold passwords or be some other file.
 *
 * conf_hide.1  A line that has or continues a secret-looking key is never
 *     shown, however YAML would parse its value.
 * conf_hide.2  Nothing is shown of a file in which no line starts with one of
 *     our top-level keys.
 * conf_hide.3  A key is shown only as far as it looks like a name.
 * conf_hide.4  An alias can make a secret of any value.  So a line with an
 *     anchor, or with an alias as a key, counts as one with a secret-looking
 *     key, and no line under an x- key is shown.  Neither needs valid YAML.
 */

#include <ctype.h>

#include "conf_yaml.h"

/* Non-ASCII bytes count as letters. */
static bool
name_char(char c)
{
	return isalnum((unsigned char)c) || c == '_' || c == '-' ||
	    ((uint8_t)c & 0x80) != 0;
}

/* {file: PATH} and {hidden: true} only refer to a secret. */
static bool
is_reference(const char *p, const char *end)
{
	while (p < end && strchr("\"' \t:", *p) != NULL && *p != '\0')
		p++;
	if (p == end || *p++ != '{')
		return false;
	while (p < end && *p == ' ')
		p++;
	return (end - p > 5 && strncmp(p, "file:", 5) == 0) ||
	    (end - p > 7 && strncmp(p, "hidden:", 7) == 0);
}

/* conf_hide.4: is the word from p to q an anchor, or an alias as a key? */
static bool
is_shared(const char *line, const char *p, const char *q, const char *end)
{
	if (p == line)
		return false;
	while (q < end && (*q == ' ' || *q == '\t'))
		q++;
	return p[-1] == '&' || (p[-1] == '*' && q < end && *q == ':');
}

/* Path components, as in /etc/cluster/secrets/ipmi, are not keys. */
static bool
line_secret(const char *line, const char *end)
{
	const char *p, *q;

	for (p = line; p < end; p = q + (q == p)) {
		for (q = p; q < end && name_char(*q); q++)
			;
		if (q > p && is_shared(line, p, q, end))
			return true;
		if (q == p || (p > line && p[-1] == '/') ||
		    (q < end && *q == '/'))
			continue;
		if (conf_sounds_secret(p, (size_t)(q - p)) &&
		    !is_reference(q, end))
			return true;
	}
	return false;
}

/* True if the line starts with "name:", and so is no continuation line. */
static bool
line_begins(const char *p, const char *end)
{
	const char *q;

	while (p < end && strchr(" \t-{\"'", *p) != NULL && *p != '\0')
		p++;
	for (q = p; q < end && name_char(*q); q++)
		;
	while (p < q && q < end && (*q == '"' || *q == '\''))
		q++;
	return q > p && q < end && *q == ':' &&
	    (q + 1 == end || strchr(" \t\r", q[1]) != NULL);
}

/* A word with x- counts if it is the first of its line, or before a colon. */
static bool
has_extension(const char *line, const char *end)
{
	const char *p, *q;
	bool first = true;

	for (p = line; p < end && (!first || *p != '#'); p = q + (q == p)) {
		for (q = p; q < end && name_char(*q); q++)
			;
		if (q - p >= 2 && strncmp(p, "x-", 2) == 0 &&
		    (first || memchr(q, ':', (size_t)(end - q)) != NULL))
			return true;
		first &= q == p;
	}
	return false;
}

static bool
has_section(const char *p, const char *end)
{
	size_t n;

	p += p < end && (*p == '"' || *p == '\'');
	for (const struct field *f = conf_fields; f->name != NULL; f++) {
		n = strlen(f->name);
		if (n > 0 && (size_t)(end - p) > n &&
		    strncmp(p, f->name, n) == 0 && !name_char(p[n]))
			return true;
	}
	return false;
}

/*
 * conf_hide.4.  The indentation may be what is wrong, so an x- key ends only at
 * one of our top-level keys that is not indented further.
 */
static bool
is_under_extension(const char *text, const char *line, const char *end)
{
	size_t indent, least = SIZE_MAX;

	for (;;) {
		for (indent = 0; line + indent < end && line[indent] == ' ';)
			indent++;
		if (indent < least && has_extension(line, end))
			return true;
		if (indent < least && has_section(line + indent, end))
			least = indent;
		if (least == 0 || line == text)
			return false;
		end = line - 1;
		for (line = end; line > text && line[-1] != '\n'; line--)
			;
	}
}

/* conf_hide.2 */
static bool
is_cluster_yaml(const char *text, const char *end)
{
	static const char *const words[] = { "schema", "cluster", "nodes",
		"transport", "membership", "quorum", "fencing", "lockspaces",
		"filesystems", "log", "control" };
	const char *p = text, *nl;
	size_t i, n;

	while (p < end) {
		if (*p == '"' || *p == '\'' || *p == '{')
			p++;
		for (i = 0; i < NITEMS(words); i++) {
			n = strlen(words[i]);
			if ((size_t)(end - p) > n &&
			    strncmp(p, words[i], n) == 0 && !name_char(p[n]))
				return true;
		}
		nl = memchr(p, '\n', (size_t)(end - p));
		if (nl == NULL)
			break;
		p = nl + 1;
	}
	return false;
}

size_t
conf_bom_len(const char *text, size_t len)
{
	return len >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* Returns line number want, without its newline; *linelen is 0 if none. */
const char *
conf_line(const char *text, size_t len, unsigned want, size_t *linelen)
{
	const char *p = text, *nl, *end = text + len;
	unsigned line;

	*linelen = 0;
	if (text == NULL || want == 0)
		return NULL;
	p += conf_bom_len(text, len);
	for (line = 1; line < want; line++) {
		nl = memchr(p, '\n', (size_t)(end - p));
		if (nl == NULL)
			return NULL;
		p = nl + 1;
	}
	nl = memchr(p, '\n', (size_t)(end - p));
	*linelen = (size_t)((nl == NULL ? end : nl) - p);
	if (*linelen > 0 && p[*linelen - 1] == '\r')
		(*linelen)--;
	return p;
}

bool
conf_line_hidden(const char *text, size_t len, unsigned want)
{
	const char *line, *end;
	size_t linelen;

	line = conf_line(text, len, want, &linelen);
	if (line == NULL)
		return false;
	end = line + linelen;
	if (!is_cluster_yaml(text, text + len) || line_secret(line, end) ||
	    is_under_extension(text + conf_bom_len(text, len), line, end))
		return true;
	/* conf_hide.1: the value may have started on an earlier line. */
	while (line > text && !line_begins(line, end)) {
		end = line - 1;
		for (line = end; line > text && line[-1] != '\n'; line--)
			;
		if (line_secret(line, end))
			return true;
	}
	return false;
}

/* conf_hide.3: YAML reads "password:secret", without a space, as one key. */
int
conf_key_shown(const char *key, bool strange)
{
	size_t n = 0, len = strlen(key);

	while (name_char(key[n]) || key[n] == '.')
		n++;
	if (strcmp(key, "<<") == 0 ||
	    (strange && !conf_sounds_secret(key, len)))
		n = len;
	else if (n < len && !conf_sounds_secret(key, n))
		n = 0;
	return (int)MIN(n, 60);
}
