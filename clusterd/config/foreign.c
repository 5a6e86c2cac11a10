/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The tree of foreign.h, and a parser for corosync's syntax:
 *
 * 	SECTION {
 * 		KEY: VALUE
 * 	}
 *
 * As in corosync, a comment takes a whole line, and a value extends to the end
 * of its line.
 */

#include <ctype.h>
#include <stdio.h>

#include "foreign.h"

enum {
	DEPTH = 8
};

struct foreign *
foreign_add(struct foreign *up, const char *name, const char *value,
    unsigned line)
{
	struct foreign *f = calloc(1, sizeof(*f));

	if (f == NULL)
		return NULL;
	STAILQ_INIT(&f->items);
	f->name = strdup(name);
	f->value = value == NULL ? NULL : strdup(value);
	f->line = line;
	f->up = up;
	if (f->name == NULL || (value != NULL && f->value == NULL)) {
		foreign_free(f);
		return NULL;
	}
	if (up != NULL)
		STAILQ_INSERT_TAIL(&up->items, f, entry);
	return f;
}

void
foreign_free(struct foreign *f)
{
	struct foreign *item;

	if (f == NULL)
		return;
	while ((item = STAILQ_FIRST(&f->items)) != NULL) {
		STAILQ_REMOVE_HEAD(&f->items, entry);
		foreign_free(item);
	}
	if (f->value != NULL)
		freezero(f->value, strlen(f->value));
	free(f->name);
	free(f);
}

void
foreign_take(struct foreign *f)
{
	struct foreign *item;

	f->taken = true;
	STAILQ_FOREACH(item, &f->items, entry)
		foreign_take(item);
}

struct foreign *
foreign_section(struct foreign *up, const char *name,
    const struct foreign *behind)
{
	struct foreign *f = behind == NULL ? STAILQ_FIRST(&up->items) :
					     STAILQ_NEXT(behind, entry);

	for (; f != NULL; f = STAILQ_NEXT(f, entry)) {
		if (f->value != NULL || strcmp(f->name, name) != 0)
			continue;
		f->taken = true;
		break;
	}
	return f;
}

const struct foreign *
foreign_key(struct foreign *up, const char *name)
{
	const struct foreign *last = NULL;
	struct foreign *f;

	STAILQ_FOREACH(f, &up->items, entry) {
		if (f->value == NULL || strcmp(f->name, name) != 0)
			continue;
		f->taken = true;
		last = f;
	}
	return last;
}

const char *
foreign_value(struct foreign *up, const char *name)
{
	const struct foreign *f = foreign_key(up, name);

	return f == NULL ? "" : f->value;
}

static char *
trim_space(char *s)
{
	char *end = s + strlen(s);

	while (end > s && isspace((unsigned char)end[-1]))
		*--end = '\0';
	return s + strspn(s, " \t");
}

/* Parses one line of the section *in; returns an error message, or NULL. */
static const char *
take_line(struct foreign **in, char *s, unsigned line, unsigned *depth)
{
	char *colon = strchr(s, ':'), *brace = strchr(s, '{');
	struct foreign *f;

	if (brace != NULL && (colon == NULL || brace < colon)) {
		*brace = '\0';
		if (++*depth > DEPTH)
			return "sections are nested too deeply";
		f = foreign_add(*in, trim_space(s), NULL, line);
		*in = f == NULL ? *in : f;
		return f == NULL ? "out of memory" : NULL;
	}
	if (colon != NULL) {
		*colon = '\0';
		f = foreign_add(*in, trim_space(s), trim_space(colon + 1),
		    line);
		return f == NULL ? "out of memory" : NULL;
	}
	if (*s != '}')
		return "neither a section { nor a key: value";
	if (*depth == 0)
		return "a } without its section {";
	--*depth;
	*in = (*in)->up;
	return NULL;
}

struct foreign *
foreign_corosync(char *text, char *why, size_t size)
{
	struct foreign *file = foreign_add(NULL, "", NULL, 0), *in = file;
	const char *wrong = file == NULL ? "out of memory" : NULL;
	unsigned line = 0, depth = 0;
	char *s;

	while (wrong == NULL && (s = strsep(&text, "\n")) != NULL) {
		line++;
		s = trim_space(s);
		if (*s != '#' && *s != '\0')
			wrong = take_line(&in, s, line, &depth);
	}
	if (wrong == NULL && depth > 0) {
		line = in->line;
		wrong = "the section that begins here has no }";
	}
	if (wrong == NULL)
		return file;
	(void)snprintf(why, size, "line %u: %s", line, wrong);
	foreign_free(file);
	return NULL;
}
