/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Prints both configurations in normal form, one key per line, and compares the
 * lines by key path.  New keys therefore need no code here.  The normal form
 * hides secrets, so same_secret() compares those.
 */

#include <stdio.h>

#include "conf_diff.h"

#define TEXT_MAX   (16 * 1024 * 1024)
#define DEPTH_MAX  8   /* the normal form needs 5 */
#define PATH_BYTES 160 /* four names and the keys between them */

struct line {
	char path[PATH_BYTES];
	const char *value;
};

struct lines {
	struct wbuf text;
	struct line *v; /* sorted by path */
	size_t n;
};

/* The current key path, and its length and list index at each depth. */
struct place {
	char path[PATH_BYTES];
	size_t above[DEPTH_MAX + 1];
	unsigned item[DEPTH_MAX + 1];
};

/* Sets the path's component at this depth. */
static void
extend_path(struct place *p, size_t depth, const char *dot, const char *name,
    size_t n)
{
	size_t at;

	ASSERT(depth < DEPTH_MAX);
	at = p->above[depth];
	(void)snprintf(p->path + at, sizeof(p->path) - at, "%s%.*s",
	    at == 0 ? "" : dot, (int)n, name);
	p->above[depth + 1] = strlen(p->path);
	p->item[depth + 1] = 0;
}

/* Parses one line; false if it only opens a section. */
static bool
parse_line(struct place *p, char *s, const char **value)
{
	char index[16], *colon;
	size_t depth = strspn(s, " "), n;

	s += depth;
	depth /= 2;
	if (s[0] == '-' && s[1] == ' ') {
		ASSERT(depth < DEPTH_MAX);
		n = (size_t)snprintf(index, sizeof(index), "[%u]",
		    p->item[depth]++);
		extend_path(p, depth++, "", index, n);
		s += 2;
		*value = s;
		if (s[0] == '{')
			return true;
	}
	colon = strchr(s, ':');
	ASSERT(colon != NULL);
	n = (size_t)(colon - s);
	if (s[0] == '"') {
		s++;
		n -= 2;
	}
	extend_path(p, depth, ".", s, n);
	*value = colon + 2;
	return colon[1] != '\0';
}

static int
by_path(const void *a, const void *b)
{
	return strcmp(((const struct line *)a)->path,
	    ((const struct line *)b)->path);
}

static bool
flatten_conf(const struct conf *c, struct lines *l)
{
	struct place at = { .path = "" };
	size_t i, lines = 0;
	char *s, *nl, *end;

	wbuf_init(&l->text, TEXT_MAX);
	conf_print(c, &l->text);
	for (i = 0; i < l->text.len; i++)
		lines += l->text.data[i] == '\n';
	l->v = calloc(lines + 1, sizeof(*l->v));
	if (l->text.err || l->v == NULL)
		return false;
	end = (char *)l->text.data + l->text.len;
	for (s = (char *)l->text.data; s < end; s = nl + 1) {
		nl = memchr(s, '\n', (size_t)(end - s));
		*nl = '\0';
		if (parse_line(&at, s, &l->v[l->n].value))
			strlcpy(l->v[l->n++].path, at.path, PATH_BYTES);
	}
	qsort(l->v, l->n, sizeof(*l->v), by_path);
	return true;
}

static void
lines_free(struct lines *l)
{
	free(l->v);
	wbuf_free(&l->text);
}

static bool
is_quorum_key(const char *path)
{
	const char *last = strrchr(path, '.');

	return strncmp(path, "quorum.", 7) == 0 ||
	    (strncmp(path, "nodes.", 6) == 0 && strcmp(last, ".votes") == 0);
}

static const struct conf_option *
find_option(const struct conf *c, const char *device, const char *name)
{
	const struct conf_device *d;
	unsigned i;

	for (d = c->devices; d < c->devices + c->ndevices; d++) {
		for (i = 0; strcmp(d->name, device) == 0 && i < d->noptions;
		     i++)
			if (strcmp(d->options[i].name, name) == 0)
				return &d->options[i];
	}
	return NULL;
}

/* Compares a hidden value, "fencing.devices.NAME.options.NAME". */
static bool
same_secret(const struct conf *a, const struct conf *b, const char *path)
{
	char device[CONF_NAME_MAX + 1], option[CONF_NAME_MAX + 1];
	const struct conf_option *x, *y;

	if (sscanf(path, "fencing.devices.%32[^.].options.%32s", device,
		option) != 2)
		return true;
	x = find_option(a, device, option);
	y = find_option(b, device, option);
	return x == NULL || y == NULL ||
	    (x->hidden == y->hidden && strcmp(x->value, y->value) == 0);
}

bool
conf_diff(const struct conf *from, const struct conf *to,
    void (*report)(void *, const struct conf_change *), void *arg)
{
	struct lines a = { .n = 0 }, b = { .n = 0 };
	bool ok = flatten_conf(from, &a) && flatten_conf(to, &b);
	const struct line *x = a.v, *y = b.v;
	struct conf_change c;
	int order;

	while (ok && (x < a.v + a.n || y < b.v + b.n)) {
		order = x == a.v + a.n ? 1 :
		    y == b.v + b.n     ? -1 :
					 by_path(x, y);
		c.path = order <= 0 ? x->path : y->path;
		c.from = order <= 0 ? x->value : "";
		c.to = order >= 0 ? y->value : "";
		c.quorum = is_quorum_key(c.path);
		x += order <= 0;
		y += order >= 0;
		if (strcmp(c.from, c.to) == 0) {
			if (same_secret(from, to, c.path))
				continue;
			c.from = "a secret";
			c.to = "another one";
		}
		report(arg, &c);
	}
	lines_free(&a);
	lines_free(&b);
	return ok;
}
