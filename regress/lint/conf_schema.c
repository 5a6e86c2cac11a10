/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Prints the JSON Schema of cluster.yaml from conf_fields: make conf-schema.
 *
 * 1. The schema admits every file that clusterd accepts, whether an editor
 *    reads YAML 1.1 or 1.2.  So a text may be a number, a boolean or null.
 * 2. The schema lists only the usual spelling of a word, which editors then
 *    complete.  A pattern admits the others.
 * 3. The schema requires no key, since a merge key may supply any.  Only
 *    clusterd -n finds a missing key, or a conflict between keys.
 */

#include <ctype.h>
#include <err.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/duration.h"
#include "config/conf_field.h"

#define TEXT "\"$ref\": \"#/definitions/text\""

static int depth;
static bool needs_comma;

static void print_value(const struct field *);

/* Begins a member or an item on a new line. */
static void __attribute__((format(printf, 1, 2)))
print_line(const char *format, ...)
{
	va_list ap;

	printf("%s\n%*s", needs_comma ? "," : "", 2 * depth, "");
	va_start(ap, format);
	vprintf(format, ap);
	va_end(ap);
	needs_comma = true;
}

/* The name is NULL for an item of an array. */
static void
open_bracket(const char *name, char bracket)
{
	if (name == NULL)
		print_line("%c", bracket);
	else
		print_line("\"%s\": %c", name, bracket);
	depth++;
	needs_comma = false;
}

static void
close_bracket(char bracket)
{
	depth--;
	needs_comma = false;
	print_line("%c", bracket);
}

/* JSON Schema has no flag for patterns that ignore the case. */
static void
print_letters(const char *separator, const char *word)
{
	printf("%s", separator);
	for (const char *p = word; *p != '\0'; p++)
		if (islower((unsigned char)*p))
			printf("[%c%c]", *p, toupper((unsigned char)*p));
		else
			putchar(*p);
}

static void
print_any_case(const char *const *words, unsigned n)
{
	const char *separator = "";

	print_line("{\"type\": \"string\", \"pattern\": \"^(");
	for (unsigned i = 0; i < n; i++) {
		if (words[i] == NULL)
			continue;
		print_letters(separator, words[i]);
		separator = "|";
	}
	printf(")$\"}");
}

/* Prints two alternatives (2). */
static void
print_words(const char *const *words, unsigned n)
{
	const char *separator = "";

	print_line("{\"enum\": [");
	for (unsigned i = 0; i < n; i++) {
		if (words[i] == NULL)
			continue;
		printf("%s\"%s\"", separator, words[i]);
		separator = ", ";
	}
	printf("]}");
	print_any_case(words, n);
}

static void
print_number(const struct field *f)
{
	print_line("\"type\": [\"integer\", \"string\"]");
	print_line("\"pattern\": \"^[0-9]+$\"");
	print_line("\"minimum\": %llu", (unsigned long long)f->min);
	print_line("\"maximum\": %llu", (unsigned long long)f->max);
}

static void
print_default(const struct field *f)
{
	size_t i = NITEMS(duration_units) - 1;

	if (f->kind == F_BOOL) {
		print_line("\"default\": true");
	} else if (f->kind == F_TIME) {
		while (f->preset % duration_units[i].us != 0)
			i--;
		print_line("\"default\": \"%llu%s\"",
		    (unsigned long long)(f->preset / duration_units[i].us),
		    duration_units[i].name);
	} else {
		print_line("\"default\": %llu", (unsigned long long)f->preset);
	}
}

static void
print_properties(const struct field *rows)
{
	print_line("\"additionalProperties\": false");
	open_bracket("properties", '{');
	for (const struct field *f = rows; f->name != NULL; f++) {
		if (f->name[0] == '\0')
			continue;
		open_bracket(f->name, '{');
		if (f->preset != 0)
			print_default(f);
		print_value(f);
		close_bracket('}');
	}
	print_line("\"<<\": {\"doNotSuggest\": true}");
	close_bracket('}');
}

static void
print_keys(const struct field *rows)
{
	print_line("\"type\": \"object\"");
	print_properties(rows);
}

/* An option of a fence agent is a text, or names a file. */
static void
print_option(void)
{
	static const struct field keys[] = { { "file", .kind = F_TEXT },
		{ "hidden", .kind = F_BOOL }, { .name = NULL } };

	print_line("\"not\": {\"type\": \"array\"}");
	print_properties(keys);
}

/* A map whose keys are names that the user chooses. */
static void
print_named(const struct field *f)
{
	print_line("\"type\": %s",
	    f->min == 0 ? "[\"object\", \"null\"]" : "\"object\"");
	print_line("\"properties\": {\"<<\": {\"doNotSuggest\": true}}");
	open_bracket("additionalProperties", '{');
	if (f->form == FORM_OPTIONS)
		print_option();
	else if (f->form == FORM_LEVELS)
		print_line("\"$ref\": \"#/definitions/levels\"");
	else
		print_keys(f->sub);
	close_bracket('}');
}

static void
print_list(const struct field *f)
{
	if (f->sub[1].name != NULL) {
		print_line("\"type\": \"array\"");
		open_bracket("items", '{');
		print_keys(f->sub);
		close_bracket('}');
	} else {
		print_line("\"$ref\": \"#/definitions/%s\"",
		    f->form == FORM_RUN ? "program" : "texts");
	}
}

/*
 * A word, or the other syntax that the key's form has.  The keys of a map stand
 * outside the alternatives, so that an editor names the unknown one.
 */
static void
print_choice(const struct field *f)
{
	static const char *const manual[] = { "manual" };
	const struct field *keys =
	    f->form == FORM_PROVIDER ? conf_provider_fields : f->sub;

	if (keys != NULL)
		print_properties(keys);
	open_bracket("anyOf", '[');
	if (f->form == FORM_FENCING)
		print_words(manual, NITEMS(manual));
	else
		print_words(f->words, f->nwords);
	if (keys != NULL) {
		print_line("{\"type\": \"object\"}");
	} else if (f->form == FORM_TIE) {
		print_line("{\"$ref\": \"#/definitions/texts\"}");
	} else if (f->kind == F_UINT) {
		open_bracket(NULL, '{');
		print_number(f);
		close_bracket('}');
	}
	close_bracket(']');
}

static void
print_value(const struct field *f)
{
	static const struct field file[] = { { "file", .kind = F_TEXT },
		{ .name = NULL } };
	static const struct field version = { .min = 1, .max = 1 };

	if (f->kind == F_BOOL)
		print_line("\"$ref\": \"#/definitions/boolean\"");
	else if (f->words != NULL || f->form == FORM_FENCING)
		print_choice(f);
	else if (f->kind == F_UINT || f->form == FORM_SCHEMA)
		print_number(f->kind == F_UINT ? f : &version);
	else if (f->kind == F_TIME)
		print_line("\"$ref\": \"#/definitions/duration\"");
	else if (f->kind == F_NAME || f->kind == F_TEXT || f->kind == F_ADDR)
		print_line(TEXT);
	else if (f->kind == F_MAP || f->kind == F_FILE)
		print_keys(f->kind == F_MAP ? f->sub : file);
	else if (f->kind == F_NAMED || f->form == FORM_LEVELS)
		print_named(f);
	else if (f->kind == F_LIST)
		print_list(f);
	else
		errx(1, "the key %s has a new syntax: add it to print_value()",
		    f->name);
}

static void
print_definitions(void)
{
	static const char *const truths[] = { "true", "false", "yes", "no",
		"on", "off", "y", "n" };

	open_bracket("definitions", '{');
	print_line("\"text\": {\"not\": {\"type\": [\"object\", \"array\"]}}");
	print_line("\"program\": {\"type\": \"array\", \"items\": {" TEXT "}}");
	print_line("\"texts\": {\"not\": {\"type\": \"object\"}, "
		   "\"items\": {" TEXT "}}");
	print_line("\"levels\": {\"not\": {\"type\": \"object\"}, "
		   "\"items\": {\"$ref\": \"#/definitions/texts\"}}");
	open_bracket("boolean", '{');
	open_bracket("anyOf", '[');
	print_line("{\"type\": \"boolean\"}");
	print_any_case(truths, NITEMS(truths));
	close_bracket(']');
	close_bracket('}');
	open_bracket("duration", '{');
	print_line("\"errorMessage\": \"Write a whole number and a unit, "
		   "as in 300ms.\"");
	print_line("\"type\": \"string\"");
	print_line("\"pattern\": \"^[0-9]+ *(");
	for (size_t i = 0; i < NITEMS(duration_units); i++)
		print_letters(i == 0 ? "" : "|", duration_units[i].name);
	printf(")$\"");
	close_bracket('}');
	close_bracket('}');
}

int
main(void)
{
	printf("{");
	depth = 1;
	print_line("\"$schema\": \"http://json-schema.org/draft-07/schema#\"");
	print_line("\"$comment\": \"Generated by make conf-schema.\"");
	print_line("\"title\": \"cluster.yaml\"");
	print_line("\"description\": \"See cluster.yaml(5).  "
		   "Only clusterd -n checks the whole file.\"");
	print_line("\"patternProperties\": {\"^x-\": {}}");
	print_keys(conf_fields);
	print_definitions();
	close_bracket('}');
	printf("\n");
	if (fflush(stdout) != 0 || ferror(stdout))
		err(1, "standard output");
	return 0;
}
