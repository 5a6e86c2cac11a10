/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Names of nodes in messages, and the truncation of long messages.  A module
 * inserts a name when it formats a message, so users' text is never changed.
 */

#include <stdio.h>

#include "event.h"
#include "names.h"

/* A word that is longer than this is cut, too. */
#define WORD_LONG 64

/* The id after "node ", if the text here is that; 0: it is not. */
static unsigned
node_at(const char *p, size_t *len)
{
	unsigned id = 0;
	size_t i = 5;

	if (strncmp(p, "node ", 5) != 0)
		return 0;
	while (p[i] >= '0' && p[i] <= '9' && i < 10)
		id = id * 10 + (unsigned)(p[i++] - '0');
	/* "node 3x" is something else. */
	if ((p[i] >= 'a' && p[i] <= 'z') || (p[i] >= 'A' && p[i] <= 'Z'))
		return 0;
	*len = i;
	return id <= UINT16_MAX ? id : 0;
}

void
names_cut(char *text, size_t size)
{
	static const char more[] = " ...";
	size_t at = size - sizeof(more), low, i;

	ASSERT(size > sizeof(more));
	low = at > WORD_LONG ? at - WORD_LONG : 0;
	for (i = at; i > low && text[i] != ' '; i--)
		;
	if (i > low)
		at = i;
	/* Not inside of a character of several bytes. */
	while (at > 0 && ((uint8_t)text[at] & 0xc0) == 0x80)
		at--;
	memcpy(text + at, more, sizeof(more));
}

/* The last part of a text from ";" or "," on, if that part names a command; else NULL. */
static const char *
remedy(const char *text)
{
	const char *p, *last = NULL;

	for (p = text; *(p += strcspn(p, ";,")) != '\0'; p++)
		if (strstr(p, "type: ") != NULL || strstr(p, "see: ") != NULL)
			last = p;
	return last;
}

void
names_fit(const char *text, char *out, size_t size)
{
	const char *tail;

	if (strlcpy(out, text, size) < size)
		return;
	tail = remedy(text);
	if (tail == NULL || strlen(tail) > size / 2)
		tail = "";
	names_cut(out, size - strlen(tail));
	strlcat(out, tail, size);
}

void
names_list(const struct conf *conf, const uint16_t *ids, unsigned n,
    const char *between, char *text, size_t size)
{
	size_t len = 0, one;
	char word[CONF_NAME_MAX + 8];
	unsigned i;

	text[0] = '\0';
	for (i = 0; i < n && i < NAMES_SHOWN; i++) {
		one = (size_t)snprintf(word, sizeof(word), "%s%s",
		    i > 0 ? between : "", node_name(conf, ids[i]));
		if (len + one + sizeof(" and 65535 more") > size)
			break;
		memcpy(text + len, word, one + 1);
		len += one;
	}
	if (i < n)
		snprintf(text + len, size - len, "%s%u more",
		    i > 0 ? " and " : "", n - i);
}

const char *
names_of(const struct conf *conf, uint16_t node)
{
	const struct conf_node *cn = conf_node(conf, node);
	unsigned i;

	if (cn != NULL)
		return cn->name;
	for (i = 0; conf->known != NULL && i < conf->known->n; i++)
		if (conf->known->v[i].id == node)
			return conf->known->v[i].name;
	return NULL;
}

struct node_label
names_get_label(const struct conf *conf, uint16_t node)
{
	const char *name = conf != NULL ? names_of(conf, node) : NULL;
	struct node_label label;

	if (name != NULL)
		strlcpy(label.text, name, sizeof(label.text));
	else
		snprintf(label.text, sizeof(label.text), "node %u", node);
	return label;
}

uint16_t
names_id(const struct conf *conf, const char *name)
{
	const struct conf_node *cn = conf_node_byname(conf, name);
	unsigned i = conf->known == NULL ? 0 : conf->known->n;

	if (cn != NULL)
		return cn->id;
	while (i-- > 0)
		if (strcmp(conf->known->v[i].name, name) == 0)
			return conf->known->v[i].id;
	return 0;
}

void
names_translate(const struct conf *conf, const char *text, char *out,
    size_t size)
{
	const char *p = text, *known;
	size_t at = 0, len = 0, name;
	unsigned id;

	while (*p != '\0' && at + 1 < size) {
		/* Only at the beginning of a word. */
		id = p == text || p[-1] == ' ' || p[-1] == '(' ?
		    node_at(p, &len) :
		    0;
		known = id == 0 ? NULL : names_of(conf, (uint16_t)id);
		if (known == NULL) {
			out[at++] = *p++;
			continue;
		}
		name = strlcpy(out + at, known, size - at);
		if (name >= size - at) {
			at = size - 1;
			break;
		}
		at += name;
		p += len;
	}
	out[at] = '\0';
	if (*p != '\0')
		names_cut(out, size);
}

void
names_told(const struct event *ev, char *text, size_t size)
{
	size_t len = MIN(ev->len, size - 1);

	if (len > 0)
		memcpy(text, ev->data, len);
	text[len] = '\0';
}
