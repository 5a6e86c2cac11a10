/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <ctype.h>
#include <sodium.h>
#include <stdio.h>

#include "agent_output.h"
#include "base/log.h"

enum {
	LONG_WORD = 12,
	LINES = 50 /* logged of one output */
};

/* The length of the encoding of c at the start of text, or 0. */
static size_t
match_encoded_char(const char *text, size_t len, unsigned char c)
{
	char hex[3];

	if (len > 0 && (unsigned char)text[0] == c)
		return 1;
	if (len > 1 && text[0] == '\\' && (unsigned char)text[1] == c)
		return 2;
	if (len > 0 && text[0] == '+' && c == ' ')
		return 1;
	if (len < 3 || text[0] != '%')
		return 0;
	snprintf(hex, sizeof(hex), "%02x", c);
	return tolower((unsigned char)text[1]) == hex[0] &&
		tolower((unsigned char)text[2]) == hex[1] ?
	    3 :
	    0;
}

/* The length of the secret at the start of text, in any quoting; or 0. */
static size_t
match_secret(const char *secret, const char *text, size_t len)
{
	size_t at = 0, n;

	for (; *secret != '\0'; secret++) {
		n = match_encoded_char(text + at, len - at,
		    (unsigned char)*secret);
		if (n == 0)
			return 0;
		at += n;
	}
	return at;
}

/* Maps both base64 alphabets to one; '\0' for other characters. */
static char
normalize_base64(char c)
{
	if (c == '-')
		return '+';
	if (c == '_')
		return '/';
	return isalnum((unsigned char)c) || c == '+' || c == '/' ? c : '\0';
}

/* Marks each whole base64 word that contains code. */
static void
mark_word(const char *code, const char *text, bool *marks, size_t len)
{
	size_t n = strlen(code), i, k, from, to;

	for (i = 0; i + n <= len; i++) {
		for (k = 0; k < n && normalize_base64(text[i + k]) == code[k];
		     k++)
			;
		if (k < n)
			continue;
		for (from = i;
		     from > 0 && normalize_base64(text[from - 1]) != '\0';)
			from--;
		for (to = i + n; to < len &&
		     (normalize_base64(text[to]) != '\0' || text[to] == '=');)
			to++;
		memset(marks + from, true, to - from);
	}
}

/*
 * A secret has three base64 encodings, depending on the number of bytes before
 * it, as in "user:".  Characters that also depend on its neighbours are
 * omitted.
 */
static void
mark_base64(const char *secret, const char *text, bool *marks, size_t len)
{
	char code[sodium_base64_ENCODED_LEN(CONF_PATH_LEN + 2,
	    sodium_base64_VARIANT_ORIGINAL_NO_PADDING)];
	uint8_t bytes[CONF_PATH_LEN + 2] = { 0 };
	size_t n = strlen(secret), before, first, last;

	for (before = 0; before < 3; before++) {
		memcpy(bytes + before, secret, n + 1);
		(void)sodium_bin2base64(code, sizeof(code), bytes, before + n,
		    sodium_base64_VARIANT_ORIGINAL_NO_PADDING);
		first = (before * 8 + 5) / 6;
		last = (before + n) * 8 / 6;
		if (last < first + 4)
			continue;
		code[last] = '\0';
		mark_word(code + first, text, marks, len);
	}
	explicit_bzero(code, sizeof(code));
	explicit_bzero(bytes, sizeof(bytes));
}

/*
 * Marks the end of a secret that began before the text, and a long base64 word.
 */
static void
mark_rest(const char *secret, const char *text, bool *marks, size_t len)
{
	size_t word = 0, at, here;

	while (word < len && normalize_base64(text[word]) != '\0')
		word++;
	if (word >= LONG_WORD)
		memset(marks, true, word);
	for (; *secret != '\0'; secret++)
		for (at = 0; at < MIN(len, (size_t)3); at++) {
			/* Of "%2F", "2F" or "F" may be left. */
			here = match_secret(secret, text + at, len - at);
			if (here > 0 && (at == 0 || secret[1] != '\0'))
				memset(marks, true, at + here);
		}
}

static void
mark_secret(const char *secret, const char *text, bool *marks, size_t len,
    bool cut)
{
	size_t i;

	if (secret[0] == '\0')
		return;
	for (i = 0; i < len; i++)
		memset(marks + i, true,
		    match_secret(secret, text + i, len - i));
	mark_base64(secret, text, marks, len);
	if (cut)
		mark_rest(secret, text, marks, len);
}

/* Finds all secrets before hiding any, since they may overlap. */
void
agent_output_hide(const struct secrets *s, char *text, size_t len, bool cut)
{
	bool *marks = calloc(MAX(len, (size_t)1), sizeof(*marks));

	/* Without memory, hide everything. */
	if (marks == NULL) {
		memset(text, '*', len);
		return;
	}
	for (unsigned i = 0; i < s->n; i++)
		mark_secret(s->value[i], text, marks, len, cut);
	for (size_t i = 0; i < len; i++)
		if (marks[i])
			text[i] = '*';
	free(marks);
}

/* Trims whitespace, and replaces unprintable bytes by "?". */
static const char *
clean_line(char *line)
{
	size_t len = strlen(line);

	while (len > 0 && (unsigned char)line[len - 1] <= ' ')
		line[--len] = '\0';
	while (*line != '\0' && (unsigned char)*line <= ' ')
		line++;
	for (char *p = line; *p != '\0'; p++)
		if (*p < ' ' || *p > '~')
			*p = '?';
	return line;
}

void
agent_output_lines(const struct secrets *s, const char *out, size_t len,
    bool cut, void (*fn)(void *, const char *), void *arg)
{
	char *copy = calloc(1, len + 1), *next, *line;
	const char *text;

	if (copy == NULL)
		return;
	memcpy(copy, out, len);
	agent_output_hide(s, copy, len, cut);
	for (size_t i = 0; i < len; i++)
		if (copy[i] == '\0')
			copy[i] = '?';
	for (next = copy; (line = strsep(&next, "\r\n")) != NULL;) {
		text = clean_line(line);
		if (text[0] != '\0')
			fn(arg, text);
	}
	freezero(copy, len + 1);
}

struct lines {
	const char *about;
	unsigned n, all;
};

static void
count_line(void *arg, const char *line)
{
	struct lines *l = arg;

	l->all++;
}

static void
log_line(void *arg, const char *line)
{
	struct lines *l = arg;

	if (l->n++ + LINES >= l->all)
		log_info("%s: %s", l->about, line);
}

void
agent_output_log(const struct secrets *s, const char *out, size_t len, bool cut,
    unsigned least, const char *about)
{
	struct lines l = { .about = about };

	agent_output_lines(s, out, len, cut, count_line, &l);
	if (l.all >= least)
		agent_output_lines(s, out, len, cut, log_line, &l);
}

/* Finding the cause of a failure. */

enum worth {
	WORTH_NOTHING = 0,
	WORTH_LITTLE,
	WORTH_LINE,
	WORTH_ERROR
};

struct cause {
	char *text;
	size_t size;
	enum worth worth;
	bool source; /* the next line is Python source */
};

/*
 * fencing.py prints "DATE TIME ERROR: Failed: cause", and then a usage hint.
 * Rates the line, and returns the message in it.
 */
static const char *
rate_line(const char *line, enum worth *worth)
{
	static const struct {
		const char *has;
		enum worth worth;
	} known[] = { { "Please use '-h' for usage", WORTH_NOTHING },
		{ "Ignoring unknown option", WORTH_NOTHING },
		{ "WARNING:", WORTH_LITTLE }, { "INFO:", WORTH_LITTLE },
		{ "DEBUG:", WORTH_LITTLE } };
	static const char *const errors[] = { " ERROR: ", " CRITICAL: " };
	const char *p;

	for (size_t i = 0; i < NITEMS(known); i++)
		if (strstr(line, known[i].has) != NULL) {
			*worth = known[i].worth;
			return line;
		}
	for (size_t i = 0; i < NITEMS(errors); i++) {
		p = strstr(line, errors[i]);
		if (p != NULL) {
			*worth = WORTH_ERROR;
			return p + strlen(errors[i]);
		}
	}
	*worth = WORTH_LINE;
	return line;
}

/* Prefers the first error, which caused the others; else the last line. */
static void
keep_best_cause(void *arg, const char *line)
{
	struct cause *c = arg;
	const char *warning = strstr(line, "Warning: ");
	bool source = c->source;
	enum worth worth;

	/* Python prints "FILE:5: DeprecationWarning: TEXT", and then line 5. */
	c->source = warning > line && isalpha((unsigned char)warning[-1]) != 0;
	if (source || c->source)
		return;
	line = rate_line(line, &worth);
	if (worth < c->worth || worth == WORTH_NOTHING ||
	    (worth == WORTH_ERROR && c->worth == WORTH_ERROR))
		return;
	c->worth = worth;
	(void)strlcpy(c->text, line, c->size);
}

void
agent_output_cause(const struct secrets *s, const char *out, size_t len,
    bool cut, char *text, size_t size)
{
	struct cause c = { text, size, WORTH_NOTHING, false };

	text[0] = '\0';
	agent_output_lines(s, out, len, cut, keep_best_cause, &c);
}
