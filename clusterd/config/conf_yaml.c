/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The text as a tree that knows its positions.  libyaml's events are taken
 * one by one, so that depth, size, and what we do not take from YAML are
 * refused while they appear and never pile up in memory.
 *
 * Y1.  A node knows its parent, the tree knows all nodes.
 * Y2.  At most CONF_YNODES_MAX nodes, CONF_DEPTH_MAX deep, one document, and
 *      CONF_BYTES_MAX bytes in the text and in the copies together.
 * Y3.  No tags; no scalar holds a NUL.
 * Y4.  An alias becomes a copy of a complete node.  The functions that build
 *      the tree make the copy, so Y2 holds for it, and bounds the recursion.
 * Y5.  No message names an anchor: it may be a password that lacks its quotes.
 */

#include <stdio.h>
#include <yaml.h>

#include "conf_yaml.h"

enum {
	TAGS_MAX = 100 /* fewer are refused by start_document() */
};

struct load {
	struct ytree *t;
	struct report *r;
	struct ynode *top; /* the open map or list; NULL: at the root */
	struct ynode *key; /* the key whose value comes next */
	SLIST_HEAD(, ynode) anchors; /* the newest is first */
	size_t bytes;
	unsigned depth;
	unsigned documents;
	bool stop;
};

/* libyaml's words about a broken text, and ours. */
static const struct {
	const char *theirs;
	const char *ours;
	const char *fix;
	bool at_context; /* point to where it began, not where it showed */
} problems[] = {
	{ "found character that cannot start any token",
	    "a value cannot start with this character",
	    "put the text in double quotes", false },
	{ "mapping values are not allowed in this context",
	    "no \": \" may follow here: a line is indented too far, or a text "
	    "needs quotes",
	    "give all keys of a map the same indentation", false },
	{ "could not find expected ':'", "a key without \": \" after it",
	    "write KEY: VALUE, with a space after the colon", true },
	{ "did not find expected key",
	    "this line does not fit the lines above it",
	    "give all keys of a map the same indentation", false },
	{ "did not find expected '-' indicator",
	    "this line is not an entry of the list above it",
	    "start every entry of a list with \"- \", in one column", false },
	{ "did not find expected ',' or ']'", "the list is not closed",
	    "close it with ]", true },
	{ "did not find expected ',' or '}'", "the map is not closed",
	    "close it with }", true },
	{ "found unexpected end of stream", "the text is not closed",
	    "close it with the quote it started with", true },
	{ "block sequence entries are not allowed in this context",
	    "no list may start here",
	    "start the list on the next line, or write [a, b]", false },
	{ "did not find expected <document start>",
	    "there is text after the end of the document",
	    "put everything into one map of KEY: VALUE", false },
	{ "found unknown escape character", "an unknown \\ escape",
	    "write \\\\ for a backslash, or use single quotes", false },
	{ "did not find expected node content",
	    "a value is missing, or needs quotes",
	    "write \"\" for an empty text, and [\"::1\"] for an address that "
	    "starts with a colon",
	    false },
	{ "found unexpected ':'", "this \":\" needs quotes around its text",
	    "put the text in double quotes, as in [\"fd00::\"]", false },
	{ "mapping keys are not allowed in this context",
	    "\"? \" is not allowed here", "put the text in double quotes",
	    false },
	{ "found unexpected document indicator",
	    "a line starts with --- or ... inside a text",
	    "close the text with the quote it started with", true },
	{ "did not find expected alphabetic or numeric character",
	    "only letters, digits, _ and - can follow & or *",
	    "rename the anchor, or put the text in double quotes", false },
	{ "control characters are not allowed", "a control character",
	    "remove it", false },
};

/*
 * libyaml counts lines and columns from 0, in characters.  A node that ends
 * on another line is marked by its first character.
 */
static struct yplace
place(const yaml_mark_t *from, const yaml_mark_t *to)
{
	struct yplace at = { .used = 0 };

	at.line = (unsigned)from->line + 1;
	at.col = (unsigned)from->column + 1;
	at.endcol = at.col + 1;
	if (to != NULL && to->line == from->line && to->column > from->column)
		at.endcol = (unsigned)to->column + 1;
	return at;
}

/* The place of a byte, which is all that libyaml's reader tells. */
static struct yplace
place_of(const char *text, size_t len, size_t off)
{
	struct yplace at = { 1, 1, 2, 0 };
	size_t i;

	for (i = 0; i < off && i < len; i++) {
		if (text[i] == '\n') {
			at.line++;
			at.col = 1;
		} else if (((uint8_t)text[i] & 0xc0) != 0x80) {
			at.col++;
		}
	}
	at.endcol = at.col + 1;
	return at;
}

/*
 * Says in our words what libyaml found.  Some errors show far behind their
 * cause; then the place where the open quote or bracket began is told.
 */
static void
broken(struct load *l, const yaml_parser_t *p, const char *text, size_t len)
{
	const char *theirs = p->problem == NULL ? "" : p->problem;
	struct conf_typed typed;
	struct conf_error *e;
	struct yplace at;
	bool secret;
	size_t i;

	/* Inside of a text that began elsewhere: what it looks like is no sign. */
	secret = p->context != NULL && strstr(p->context, "scalar") != NULL &&
	    conf_line_hidden(text, len, (unsigned)p->context_mark.line + 1);
	if (p->error == YAML_MEMORY_ERROR) {
		at = place_of(text, len, 0);
		report_add(l->r, "E010", at, "out of memory");
		return;
	}
	if (p->error == YAML_READER_ERROR)
		at = place_of(text, len, p->problem_offset);
	else
		at = place(&p->problem_mark, NULL);
	for (i = 0; i < NITEMS(problems); i++) {
		if (strcmp(theirs, problems[i].theirs) != 0)
			continue;
		if (problems[i].at_context && p->context != NULL)
			at = place(&p->context_mark, NULL);
		if (!conf_typed(text, len, at.line, &typed)) {
			typed.at = at;
			typed.what = problems[i].ours;
			typed.fix = problems[i].fix;
		}
		e = report_add(l->r, "E001", typed.at, "not YAML: %s",
		    typed.what);
		report_fix(e, "%s", typed.fix);
		e->secret = secret;
		return;
	}
	if (strcmp(theirs, "found undefined tag handle") == 0) {
		report_add(l->r, "E003", at, "tags are not allowed");
		return;
	}
	if (p->error == YAML_READER_ERROR) {
		e = report_add(l->r, "E001", at, "not YAML: this is not UTF-8");
		report_fix(e, "save the file as UTF-8");
		return;
	}
	e = report_add(l->r, "E001", at, "not YAML: %s", theirs);
	e->secret = secret;
}

/* Tabs look like indentation and are none; libyaml's words hide that. */
static bool
scan_tabs(const char *text, size_t len, struct report *r)
{
	struct yplace at = { 1, 1, 2, 0 };
	struct conf_error *e;
	size_t i;
	bool indent = true;

	for (i = 0; i < len; i++) {
		if (text[i] == '\n') {
			at.line++;
			at.col = 1;
			indent = true;
			continue;
		}
		if (indent && text[i] == '\t') {
			at.endcol = at.col + 1;
			e = report_add(r, "E001", at,
			    "not YAML: a tab in the indentation");
			report_fix(e, "indent with spaces");
			return false;
		}
		indent = indent && text[i] == ' ';
		at.col++;
	}
	return true;
}

/*
 * Y3.  libyaml compares each %TAG with all before it, and gives no event until the
 * last.  It also ends lines at a few characters beyond ASCII.
 */
static bool
scan_tags(const char *text, size_t len, struct report *r)
{
	unsigned n = 0;
	size_t i;

	for (i = 1; i + 4 <= len; i++) {
		if (memcmp(text + i, "%TAG", 4) != 0 ||
		    (text[i - 1] != '\n' && text[i - 1] != '\r' &&
			(uint8_t)text[i - 1] < 0x80) ||
		    ++n < TAGS_MAX)
			continue;
		report_fix(report_add(r, "E003", place_of(text, len, i),
			       "tags are not allowed"),
		    "remove the lines with %%TAG");
		return false;
	}
	return true;
}

/* Y2, size: counts keys, too, since they cost as much as values. */
static struct ynode *
add_node(struct load *l, enum ykind kind, struct yplace at)
{
	struct ynode *y;

	if (l->t->nnodes == CONF_YNODES_MAX) {
		report_add(l->r, "E010", at,
		    "the file has more than %d keys and values",
		    CONF_YNODES_MAX);
		l->stop = true;
		return NULL;
	}
	y = calloc(1, sizeof(*y));
	if (y == NULL) {
		report_add(l->r, "E010", at, "out of memory");
		l->stop = true;
		return NULL;
	}
	y->kind = kind;
	y->at = at;
	STAILQ_INIT(&y->items);
	STAILQ_INSERT_TAIL(&l->t->all, y, all);
	l->t->nnodes++;
	return y;
}

/* Hangs a node where the events have brought us: root, key, value, entry. */
static void
attach(struct load *l, struct ynode *y)
{
	struct ynode *top = l->top;

	y->parent = top;
	if (top == NULL) {
		l->t->root = y;
		return;
	}
	if (top->kind == Y_MAP && l->key == NULL) {
		l->key = y;
		return;
	}
	y->key = l->key;
	l->key = NULL;
	y->index = top->nitems++;
	y->before = top->last;
	top->last = y;
	STAILQ_INSERT_TAIL(&top->items, y, entry);
}

/* Y2, depth.  A map or list as a key is legal YAML, but no key of ours. */
static struct ynode *
open_node(struct load *l, enum ykind kind, bool flow, struct yplace at)
{
	struct ynode *y;

	if (l->top != NULL && l->top->kind == Y_MAP && l->key == NULL) {
		report_add(l->r, "E005", at, "a key must be a word, not a %s",
		    kind == Y_MAP ? "map" : "list");
		l->stop = true;
		return NULL;
	}
	if (l->depth == CONF_DEPTH_MAX) {
		report_add(l->r, "E010", at, "more than %d levels deep",
		    CONF_DEPTH_MAX);
		l->stop = true;
		return NULL;
	}
	y = add_node(l, kind, at);
	if (y == NULL)
		return NULL;
	y->flow = flow;
	attach(l, y);
	l->top = y;
	l->depth++;
	return y;
}

static char *
copy_text(struct load *l, const char *text, struct yplace at)
{
	char *copy = strdup(text);

	if (copy == NULL) {
		report_add(l->r, "E010", at, "out of memory");
		l->stop = true;
	}
	return copy;
}

/* Whether a text is plain matters: "<<" and "~" in quotes are only text. */
static struct ynode *
add_text(struct load *l, const char *text, bool plain, struct yplace at)
{
	struct ynode *y = add_node(l, Y_SCALAR, at);

	if (y == NULL || (y->text = copy_text(l, text, at)) == NULL)
		return NULL;
	y->plain = plain;
	attach(l, y);
	return y;
}

/* Y4.  Returns NULL at a limit. */
static struct ynode *
copy_node(struct load *l, const struct ynode *from, unsigned used)
{
	struct yplace at = from->at;
	const struct ynode *item;
	struct ynode *y;

	at.used = MAX(at.used, used);
	l->bytes += from->kind == Y_SCALAR ? strlen(from->text) : 0;
	if (l->bytes > CONF_BYTES_MAX) {
		report_add(l->r, "E010", at,
		    "the file is larger than 1 MiB with its aliases expanded");
		l->stop = true;
		return NULL;
	}
	y = from->kind == Y_SCALAR ? add_text(l, from->text, from->plain, at) :
				     open_node(l, from->kind, from->flow, at);
	if (y == NULL)
		return NULL;
	y->alias = from->alias;
	STAILQ_FOREACH(item, &from->items, entry)
		if ((item->key != NULL &&
			copy_node(l, item->key, used) == NULL) ||
		    copy_node(l, item, used) == NULL)
			return NULL;
	if (y->kind != Y_SCALAR) {
		l->top = y->parent;
		l->depth--;
	}
	return y;
}

/* Y4, Y5.  Without its value nothing behind an alias makes sense. */
static void
add_alias(struct load *l, const yaml_event_t *ev, struct yplace at)
{
	struct ynode *from, *y = l->top;

	SLIST_FOREACH(from, &l->anchors, anchors)
		if (strcmp(from->anchor, (char *)ev->data.alias.anchor) == 0)
			break;
	while (y != NULL && y != from)
		y = y->parent;
	if (from == NULL) {
		report_fix(report_add(l->r, "E003", at,
			       "this alias (*name) has no anchor above it"),
		    "write &name before the value, higher in the file; a text "
		    "that begins with * needs quotes");
	} else if (y != NULL) {
		report_fix(report_add(l->r, "E003", at,
			       "this alias is a cycle: it is inside the value "
			       "that it names, which begins on line %u",
			       from->at.line),
		    "remove the alias");
	} else if ((y = copy_node(l, from, at.line)) != NULL) {
		y->alias = at;
		y->end = place(&ev->end_mark, NULL);
		return;
	}
	l->stop = true;
}

/* A later anchor with the same name hides this one. */
static void
add_anchor(struct load *l, struct ynode *y, const yaml_char_t *name)
{
	if (y == NULL || name == NULL ||
	    (y->anchor = copy_text(l, (const char *)name, y->at)) == NULL)
		return;
	SLIST_INSERT_HEAD(&l->anchors, y, anchors);
	report_spelling(l->r, y->at);
}

/* Two equal keys in one map: YAML readers differ in which one wins. */
static void
check_duplicates(const struct ynode *map, struct report *r)
{
	const struct ynode *a, *b;
	char path[YPATH_LEN];

	if (map->kind != Y_MAP)
		return;
	STAILQ_FOREACH(a, &map->items, entry) {
		b = ynode_get(map, a->key->text);
		if (b == a)
			continue;
		report_fix(report_add(r, "E002", a->key->at,
			       "\"%s\" is given twice, first on line %u, "
			       "column %u",
			       ynode_path(a, path, sizeof(path)),
			       b->key->at.line, b->key->at.col),
		    strcmp(a->key->text, "<<") == 0 ?
			"merge several maps with  <<: [*A, *B]" :
			"keep one of them");
	}
}

/*
 * Gives the open map the entries that it lacks.  They are moved, so that they
 * count once for Y2, unless a later alias can still name their map.
 */
static void
merge_map(struct load *l, struct ynode *from, bool anchored)
{
	struct ynode *y, *next;

	STAILQ_FOREACH_SAFE(y, &from->items, entry, next) {
		if (l->stop || ynode_get(l->top, y->key->text) != NULL)
			continue;
		if (!anchored) {
			STAILQ_REMOVE(&from->items, y, ynode, entry);
			attach(l, y->key);
			attach(l, y);
		} else if (copy_node(l, y->key, 0) == NULL ||
		    copy_node(l, y, 0) == NULL)
			return;
		l->top->last->merged = true;
	}
}

static bool
is_mergeable(const struct ynode *value)
{
	const struct ynode *y;

	STAILQ_FOREACH(y, &value->items, entry)
		if (value->kind == Y_SEQ && y->kind != Y_MAP)
			return false;
	return value->key->plain && value->kind != Y_SCALAR;
}

/*
 * Replaces the key << of the open map.  The map's own keys win, and then the
 * earlier maps of a list.  Any other << stays, as an error for the walk: under an
 * x- key, all releases accept it.
 */
static void
merge_entries(struct load *l)
{
	struct ynode *map = l->top, *last = map->last, *y;
	struct ynode *value = ynode_get(map, "<<");
	unsigned index = 0;

	if (value == NULL || !is_mergeable(value))
		return;
	for (y = value; y->parent->parent != NULL;)
		y = y->parent;
	if (y->key == NULL || strncmp(y->key->text, "x-", 2) != 0)
		report_spelling(l->r, value->key->at);
	STAILQ_REMOVE(&map->items, value, ynode, entry);
	if (value->kind == Y_MAP)
		merge_map(l, value, value->anchor != NULL);
	else
		STAILQ_FOREACH(y, &value->items, entry)
			merge_map(l, y,
			    value->anchor != NULL || y->anchor != NULL);
	STAILQ_FOREACH(y, &map->items, entry)
		y->index = index++;
	map->nitems = index;
	map->last = last;
}

/*
 * The events are balanced: libyaml closes nothing that it did not open.  It ends
 * a block only at the next token, behind any comments.
 */
static void
close_node(struct load *l, const yaml_event_t *ev)
{
	struct ynode *y = l->top;

	y->end = y->flow || y->last == NULL ? place(&ev->end_mark, NULL) :
					      y->last->end;
	check_duplicates(y, l->r);
	merge_entries(l);
	l->top = y->parent;
	l->depth--;
}

static struct ynode *
add_scalar(struct load *l, const yaml_event_t *ev, struct yplace at)
{
	const char *text = (const char *)ev->data.scalar.value;
	struct ynode *y;

	if (strlen(text) != ev->data.scalar.length) {
		report_add(l->r, "E001", at, "a text holds a NUL character");
		l->stop = true;
		return NULL;
	}
	y = add_text(l, text, ev->data.scalar.style == YAML_PLAIN_SCALAR_STYLE,
	    at);
	if (y != NULL)
		y->end = place(&ev->end_mark, NULL);
	return y;
}

/* Y3 */
static void
refuse_tag(struct load *l, const yaml_char_t *tag, struct yplace at)
{
	if (tag != NULL)
		report_fix(report_add(l->r, "E003", at,
			       "tags (!name) are not allowed"),
		    "write the value without the tag; a text that begins with ! needs quotes");
}

/* A leading --- is harmless; only a second document is refused. */
static void
start_document(struct load *l, const yaml_event_t *ev, struct yplace at)
{
	struct conf_error *e;

	if (ev->data.document_start.tag_directives.start !=
	    ev->data.document_start.tag_directives.end)
		report_add(l->r, "E003", at, "tags are not allowed");
	if (l->documents++ == 0)
		return;
	e = report_add(l->r, "E012", at, "a second document");
	report_fix(e, "keep everything in one document, without ---");
	l->stop = true;
}

/*
 * One event.  What is refused is still added to the tree, so that one run
 * finds more than the first tag.
 */
static void
take(struct load *l, const yaml_event_t *ev)
{
	struct yplace at = place(&ev->start_mark, &ev->end_mark);
	struct ynode *y;

	switch (ev->type) {
	case YAML_DOCUMENT_START_EVENT:
		start_document(l, ev, at);
		break;
	case YAML_MAPPING_START_EVENT:
		refuse_tag(l, ev->data.mapping_start.tag, at);
		y = open_node(l, Y_MAP,
		    ev->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE,
		    at);
		add_anchor(l, y, ev->data.mapping_start.anchor);
		break;
	case YAML_SEQUENCE_START_EVENT:
		refuse_tag(l, ev->data.sequence_start.tag, at);
		y = open_node(l, Y_SEQ,
		    ev->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE,
		    at);
		add_anchor(l, y, ev->data.sequence_start.anchor);
		break;
	case YAML_MAPPING_END_EVENT:
	case YAML_SEQUENCE_END_EVENT:
		close_node(l, ev);
		break;
	case YAML_SCALAR_EVENT:
		refuse_tag(l, ev->data.scalar.tag, at);
		add_anchor(l, add_scalar(l, ev, at), ev->data.scalar.anchor);
		break;
	case YAML_ALIAS_EVENT:
		add_alias(l, ev, at);
		break;
	default:
		break;
	}
}

/*
 * Even a tree that is incomplete is checked for duplicate keys: they are
 * often what broke the rest.
 */
bool
ytree_load(struct ytree *t, const char *text, size_t len, struct report *r)
{
	size_t mark = conf_bom_len(text, len);
	struct load l;
	yaml_parser_t p;
	yaml_event_t ev;
	bool end = false;

	text += mark;
	len -= mark;
	memset(t, 0, sizeof(*t));
	STAILQ_INIT(&t->all);
	memset(&l, 0, sizeof(l));
	l.t = t;
	l.r = r;
	l.bytes = len;
	if (len > CONF_BYTES_MAX) {
		report_add(r, "E010", place_of(text, len, 0),
		    "the file is larger than 1 MiB");
		return false;
	}
	if (!scan_tabs(text, len, r) || !scan_tags(text, len, r))
		return false;
	if (!yaml_parser_initialize(&p)) {
		report_add(r, "E010", place_of(text, len, 0), "out of memory");
		return false;
	}
	yaml_parser_set_encoding(&p, YAML_UTF8_ENCODING);
	yaml_parser_set_input_string(&p, (const unsigned char *)text, len);
	while (!end && !l.stop) {
		if (!yaml_parser_parse(&p, &ev)) {
			broken(&l, &p, text, len);
			break;
		}
		end = ev.type == YAML_STREAM_END_EVENT;
		take(&l, &ev);
		yaml_event_delete(&ev);
	}
	yaml_parser_delete(&p);
	for (; l.top != NULL; l.top = l.top->parent)
		check_duplicates(l.top, r);
	return end && !l.stop;
}

/* Scalars may be passwords. */
void
ytree_free(struct ytree *t)
{
	struct ynode *y, *next;

	STAILQ_FOREACH_SAFE(y, &t->all, all, next) {
		if (y->text != NULL)
			freezero(y->text, strlen(y->text));
		if (y->anchor != NULL)
			freezero(y->anchor, strlen(y->anchor));
		free(y);
	}
	memset(t, 0, sizeof(*t));
	STAILQ_INIT(&t->all);
}
