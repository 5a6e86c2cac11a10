/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Fits file names into columns.  The shell writes UTF-8 in every locale. */

#include <locale.h>
#include <wchar.h>

#include "shell.h"

/* The columns of a character, or -1 if a terminal must not get it. */
static int
rune_columns(const char *s)
{
	static locale_t utf8;
	unsigned len = text_rune(s);
	locale_t before;
	wchar_t c;
	int columns;

	if (len <= 1)
		return len == 1 ? 1 : -1;
	if (utf8 == NULL)
		utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
	before = uselocale(utf8);
	columns = mbtowc(&c, s, len) == (int)len ? wcwidth(c) : -1;
	uselocale(before);
	/* Such marks would reverse the rest of the line. */
	return columns == 0 && c >= 0x200e && c <= 0x2069 ? -1 : columns;
}

static const char *
next_rune(const char *s)
{
	return s + MAX(text_rune(s), 1U);
}

unsigned
text_fit(FILE *out, const char *s, unsigned columns)
{
	unsigned used = 0;

	for (const char *p = s; *p != '\0'; p = next_rune(p))
		used += (unsigned)abs(rune_columns(p));
	if (used > columns) {
		fputs("...", out);
		for (used += 3; used > columns && *s != '\0'; s = next_rune(s))
			used -= (unsigned)abs(rune_columns(s));
	}
	for (; *s != '\0'; s = next_rune(s))
		if (rune_columns(s) == -1)
			fputc('?', out);
		else
			fwrite(s, 1, text_rune(s), out);
	return used;
}
