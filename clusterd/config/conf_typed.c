/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Recognizes common typing and pasting mistakes.  It runs only after a syntax
 * error, on that line and a few above it; elsewhere such text may be valid.
 */

#include "conf_yaml.h"

#define ABOVE 2 /* non-empty lines */

size_t
conf_foreign_space(const char *p, const char *end)
{
	static const char *const spaces[] = { "\xc2\xa0", "\xe1\x9a\x80",
		"\xe2\x80\x8b", "\xe2\x80\xaf", "\xe2\x81\x9f", "\xe3\x80\x80",
		"\xef\xbb\xbf" };
	size_t n, left = (size_t)(end - p);

	for (size_t i = 0; i < NITEMS(spaces); i++) {
		n = strlen(spaces[i]);
		if (left >= n && memcmp(p, spaces[i], n) == 0)
			return n;
	}
	/* U+2000 to U+200A. */
	return left >= 3 && memcmp(p, "\xe2\x80", 2) == 0 &&
		(uint8_t)p[2] >= 0x80 && (uint8_t)p[2] <= 0x8a ?
	    3 :
	    0;
}

static bool
word_char(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	    (c >= '0' && c <= '9') || c == '_' || c == '-';
}

/* Returns the position of a mistake in the line, or NULL. */
static const char *
find_mistake(const char *line, const char *end, bool here, struct conf_typed *t)
{
	const char *p = line, *last = end;

	while (p < end && *p == ' ')
		p++;
	if (p < end &&
	    (*p == ';' || (*p == '/' && p + 1 < end && p[1] == '/'))) {
		t->what = "this is not a YAML comment";
		t->fix = "begin comments with #";
		return p;
	}
	if (end - p >= 3 && memcmp(p, "```", 3) == 0) {
		t->what = "this line is a Markdown code fence";
		t->fix = "delete it";
		return p;
	}
	if (conf_foreign_space(p, end) == 0) {
		while (p < end && word_char(*p))
			p++;
		if (p == line || p == end || *p != ':')
			return NULL;
		if (++p < end && strchr(" \t\r:", *p) == NULL &&
		    (p[0] != '/' || p + 1 == end || p[1] != '/') &&
		    conf_foreign_space(p, end) == 0) {
			t->what = "no space after the \":\"";
			t->fix = "write KEY: VALUE";
			return p - 1;
		}
	}
	if (conf_foreign_space(p, end) > 0) {
		t->what = "this is a Unicode space, not a plain space";
		t->fix = "retype it; it may have been pasted";
		return p;
	}
	while (last > p && (last[-1] == ' ' || last[-1] == '\r'))
		last--;
	if (here && last - p > 1 && last[-1] == ',' &&
	    (last[-2] == '}' || last[-2] == ']')) {
		t->what = "a comma ends this line";
		t->fix = "remove it";
		return last - 1;
	}
	return NULL;
}

bool
conf_typed(const char *text, size_t len, unsigned line, struct conf_typed *t)
{
	const char *p, *found;
	unsigned above = 0, at;
	size_t n, i;

	for (at = line; at > 0 && above <= ABOVE; at--) {
		p = conf_line(text, len, at, &n);
		if (p == NULL)
			continue;
		i = 0;
		while (i < n && p[i] == ' ')
			i++;
		if (i == n || p[i] == '#')
			continue;
		found = find_mistake(p, p + n, at == line, t);
		if (found != NULL) {
			t->at = (struct yplace){ .line = at, .col = 1 };
			for (; p < found; p++)
				t->at.col += ((uint8_t)*p & 0xc0) != 0x80;
			t->at.endcol = t->at.col + 1;
			return true;
		}
		above++;
	}
	return false;
}
