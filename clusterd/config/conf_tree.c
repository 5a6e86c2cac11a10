/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finding one's way in the tree: values by key, nodes by path and paths by
 * node.
 */

#include <stdio.h>
#include <strings.h>

#include "conf_yaml.h"

/* Of duplicate keys the first is found; the second has its error already. */
struct ynode *
ynode_get(const struct ynode *map, const char *key)
{
	struct ynode *y;

	if (map->kind != Y_MAP)
		return NULL;
	STAILQ_FOREACH(y, &map->items, entry) {
		if (strcmp(y->key->text, key) == 0)
			return y;
	}
	return NULL;
}

/* A list entry by its number; a single value is its own first entry. */
static struct ynode *
item(struct ynode *seq, unsigned index)
{
	struct ynode *y;

	if (seq->kind == Y_SCALAR && index == 0)
		return seq;
	if (seq->kind != Y_SEQ)
		return NULL;
	STAILQ_FOREACH(y, &seq->items, entry) {
		if (y->index == index)
			return y;
	}
	return NULL;
}

/*
 * A path may name a default that is not in the file; then its section, or
 * whatever exists of it, is the best place there is.
 */
struct ynode *
ynode_find(struct ynode *root, const char *path, bool *exact)
{
	struct ynode *y = root, *next;
	char word[64];
	size_t n;

	*exact = false;
	while (*path != '\0') {
		if (*path == '[') {
			next = item(y, (unsigned)strtoul(path + 1, NULL, 10));
			path += strcspn(path, "]");
			path += *path == ']';
		} else {
			path += *path == '.';
			n = strcspn(path, ".[");
			if (n >= sizeof(word))
				return y;
			memcpy(word, path, n);
			word[n] = '\0';
			next = ynode_get(y, word);
			path += n;
		}
		if (next == NULL)
			return y;
		y = next;
	}
	*exact = true;
	return y;
}

/* Keys are text from the file, of any length, and may hold a secret. */
static const char *
key_text(const struct ynode *y, char *buf, size_t size)
{
	const char *key = y->alias.line != 0 ? ynode_show(y) : y->text;
	int n = conf_key_shown(key, false);

	(void)snprintf(buf, size, "%.*s%s", MIN(n, 40), key,
	    key[n] != '\0' && n < 40 ? "..." : "");
	return buf;
}

const char *
ynode_path(const struct ynode *y, char *buf, size_t size)
{
	const struct ynode *up[CONF_DEPTH_MAX + 1];
	size_t off = 0, n = 0;
	char key[48];
	int len;

	for (; y->parent != NULL && n < NITEMS(up); y = y->parent)
		up[n++] = y;
	if (n == 0)
		strlcpy(buf, "the file", size);
	while (n-- > 0 && off < size) {
		if (up[n]->key != NULL)
			len = snprintf(buf + off, size - off, "%s%s",
			    off == 0 ? "" : ".",
			    key_text(up[n]->key, key, sizeof(key)));
		else
			len = snprintf(buf + off, size - off, "[%u]",
			    up[n]->index);
		if (len < 0)
			break;
		off += (size_t)len;
	}
	return buf;
}

/*
 * A map or list is best shown by its key, unless an alias has brought it from
 * elsewhere; an empty value has no text.
 */
struct yplace
ynode_place(const struct ynode *y)
{
	if (y->key != NULL && y->alias.line == 0 &&
	    (y->kind != Y_SCALAR || y->text[0] == '\0'))
		return y->key->at;
	return y->at;
}

bool
ynode_is_shared(const struct ynode *y)
{
	return y->anchor != NULL || y->at.used != 0;
}

const char *
ynode_show(const struct ynode *y)
{
	return ynode_is_shared(y) ? "..." : y->text;
}

bool
ynode_is_null(const struct ynode *y)
{
	return y->kind == Y_SCALAR && y->plain &&
	    (y->text[0] == '\0' || strcmp(y->text, "~") == 0 ||
		strcasecmp(y->text, "null") == 0);
}
