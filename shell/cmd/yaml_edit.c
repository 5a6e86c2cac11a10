/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * See yaml_edit.h.  A change with several splices makes the last one first, so
 * that the other offsets stay valid.
 */

#include <stdarg.h>
#include <stdio.h>

#include "yaml_edit.h"

#define ENTRY_MAX 2048 /* bytes of a new entry */

/* Offsets. */

static const char *
text_at(const struct yaml_edit *e, size_t at)
{
	return (const char *)e->text.data + at;
}

/* The bytes of a line break, by libyaml's rules; 0: there is none. */
static size_t
measure_break(const char *p)
{
	static const char *const breaks[] = { "\r\n", "\r", "\n", "\xc2\x85",
		"\xe2\x80\xa8", "\xe2\x80\xa9" };

	for (size_t i = 0; i < NITEMS(breaks); i++)
		if (strncmp(p, breaks[i], strlen(breaks[i])) == 0)
			return strlen(breaks[i]);
	return 0;
}

static size_t
find_next_line(const struct yaml_edit *e, size_t at)
{
	while (at < e->text.len && measure_break(text_at(e, at)) == 0)
		at++;
	return at + measure_break(text_at(e, at));
}

/* Columns count characters. */
static size_t
find_offset(const struct yaml_edit *e, struct yplace place)
{
	size_t at = conf_bom_len(text_at(e, 0), e->text.len);

	for (unsigned line = 1; line < place.line; line++)
		at = find_next_line(e, at);
	for (unsigned col = 1; col < place.col && at < e->text.len; col++)
		while ((e->text.data[++at] & 0xc0) == 0x80)
			continue;
	return at;
}

static size_t
skip_blanks(const struct yaml_edit *e, size_t at)
{
	return at + strspn(text_at(e, at), " \t");
}

/* Do only blanks and a comment follow on this line? */
static bool
ends_line(const struct yaml_edit *e, size_t at)
{
	const char *p = text_at(e, skip_blanks(e, at));

	return *p == '\0' || *p == '#' || measure_break(p) > 0;
}

static size_t
find_token(const struct yaml_edit *e, size_t at)
{
	while (at < e->text.len && ends_line(e, at))
		at = find_next_line(e, at);
	return skip_blanks(e, at);
}

/* The number of blanks before the offset; -1 if other text is on its line. */
static int
measure_indent(const struct yaml_edit *e, size_t at)
{
	size_t line = conf_bom_len(text_at(e, 0), e->text.len);

	while (line < at && find_next_line(e, line) <= at)
		line = find_next_line(e, line);
	return skip_blanks(e, line) == at ? (int)(at - line) : -1;
}

static size_t
find_end(const struct yaml_edit *e, const struct ynode *y)
{
	return find_offset(e, y->end);
}

/* A block scalar ends at the start of a line. */
static size_t
find_line_after(const struct yaml_edit *e, const struct ynode *y)
{
	return y->end.col == 1 ? find_end(e, y) :
				 find_next_line(e, find_end(e, y));
}

/* The bracket or the first entry of a map or list, behind its anchor. */
static size_t
find_body(const struct yaml_edit *e, const struct ynode *y)
{
	size_t at = find_offset(e, y->at);

	return y->anchor == NULL ? at :
				   find_token(e, at + 1 + strlen(y->anchor));
}

/* The first token behind the previous entry: in flow style, a comma. */
static size_t
find_separator(const struct yaml_edit *e, const struct ynode *y)
{
	return y->before == NULL ? find_body(e, y->parent) :
				   find_token(e, find_end(e, y->before));
}

/* An entry begins with its key, or with "- " or "? ". */
static size_t
find_start(const struct yaml_edit *e, const struct ynode *y)
{
	size_t at = find_separator(e, y);

	return y->parent->flow ? find_token(e, at + 1) : at;
}

/* Splices. */

static void
forget_text(struct wbuf *w)
{
	if (w->data != NULL)
		explicit_bzero(w->data, w->cap);
	wbuf_free(w);
}

static void
splice_text(struct yaml_edit *e, size_t from, size_t to, const char *text)
{
	struct wbuf w;

	wbuf_init(&w, CONF_BYTES_MAX + 1);
	wbuf_bytes(&w, e->text.data, from);
	wbuf_bytes(&w, text, strlen(text));
	wbuf_bytes(&w, e->text.data + to, e->text.len + 1 - to);
	if (w.err) {
		e->failed = true;
		forget_text(&w);
		return;
	}
	forget_text(&e->text);
	e->text = w;
	e->text.len--;
}

/* Inserts a line at the start of another, or at the end of the text. */
static void
insert_line(struct yaml_edit *e, size_t at, int indent, const char *entry,
    const char *comma)
{
	const char *newline = strstr(text_at(e, 0), "\r\n") ? "\r\n" : "\n";
	bool unended =
	    at == e->text.len && strchr("\r\n", *text_at(e, at - 1)) == NULL;
	char *line;

	if (asprintf(&line, "%s%*s%s%s%s", unended ? newline : "", indent, "",
		entry, comma, newline) == -1) {
		e->failed = true;
		return;
	}
	splice_text(e, at, at, line);
	free(line);
}

/* The new entry gets a line of its own if its neighbour has one. */
static void
insert_in_flow(struct yaml_edit *e, const struct ynode *after,
    const char *entry)
{
	size_t end = find_end(e, after), next = find_token(e, end);
	int indent = measure_indent(e, find_start(e, after));
	bool comma = *text_at(e, next) == ',';
	size_t rest = comma ? next + 1 : end;

	if (indent == -1 || !ends_line(e, rest)) {
		splice_text(e, end, end, entry);
		splice_text(e, end, end, ", ");
		return;
	}
	insert_line(e, find_next_line(e, rest), indent, entry,
	    comma ? "," : "");
	if (!comma)
		splice_text(e, end, end, ",");
}

/* A comment needs a blank before it. */
static void
cut_comma(struct yaml_edit *e, size_t at)
{
	size_t next = skip_blanks(e, at + 1);

	if (*text_at(e, next) != '#')
		splice_text(e, at, next, "");
	else
		splice_text(e, at, at + 1, next == at + 1 ? " " : "");
}

/* A line that has only this entry goes with it, and so does its comment. */
static void
cut_from_flow(struct yaml_edit *e, const struct ynode *y)
{
	size_t before = find_separator(e, y), start = find_start(e, y);
	size_t end = find_end(e, y), next = find_token(e, end);
	bool comma = *text_at(e, next) == ',';
	int indent = measure_indent(e, start);

	if (comma)
		cut_comma(e, next);
	if (indent != -1 && ends_line(e, end))
		splice_text(e, start - (size_t)indent, find_next_line(e, end),
		    "");
	else
		splice_text(e, start, end, "");
	if (!comma)
		cut_comma(e, before);
}

static void
cut_from_block(struct yaml_edit *e, const struct ynode *y)
{
	size_t start = find_start(e, y), end = find_line_after(e, y);
	int indent = measure_indent(e, start);

	/* Behind ": " or "- ", the next entry takes this one's place. */
	if (indent == -1)
		splice_text(e, start, find_token(e, end), "");
	else
		splice_text(e, start - (size_t)indent, end, "");
}

/* Trees. */

static bool
load_tree(struct ytree *t, const char *text, size_t len)
{
	struct report *r = calloc(1, sizeof(*r));
	bool ok;

	*t = (struct ytree){ .root = NULL };
	ok = r != NULL && ytree_load(t, text, len, r) && r->nerrors == 0 &&
	    t->root != NULL;
	free(r);
	return ok;
}

/* yaml_edit.2: does the text of the entry stand where the tree has it? */
static bool
is_in_place(const struct ynode *y)
{
	for (; y->parent != NULL; y = y->parent)
		if (y->merged || y->parent->alias.line != 0)
			return false;
	return true;
}

/* The order of a map does not count: its merged entries come last. */
static bool
is_same_tree(const struct ynode *a, const struct ynode *b)
{
	const struct ynode *map = b;

	if (b == NULL || a->kind != b->kind)
		return false;
	if (a->kind == Y_SCALAR)
		return a->plain == b->plain && strcmp(a->text, b->text) == 0;
	for (a = STAILQ_FIRST(&a->items), b = STAILQ_FIRST(&b->items);
	     a != NULL && b != NULL &&
	     is_same_tree(a,
		 map->kind == Y_MAP ? ynode_get(map, a->key->text) : b);
	     b = STAILQ_NEXT(b, entry))
		a = STAILQ_NEXT(a, entry);
	return a == b;
}

/* yaml_edit.1 */
static void
verify_change(struct yaml_edit *e)
{
	struct ytree now;

	if (!load_tree(&now, text_at(e, 0), e->text.len) ||
	    !is_same_tree(e->tree.root, now.root))
		e->failed = true;
	ytree_free(&e->tree);
	e->tree = now;
}

void
yaml_edit_open(struct yaml_edit *e, const char *text, size_t len)
{
	wbuf_init(&e->text, CONF_BYTES_MAX + 1);
	wbuf_bytes(&e->text, text, len);
	wbuf_u8(&e->text, '\0');
	e->text.len = len;
	e->failed = !load_tree(&e->tree, text, len) || e->text.err;
}

void
yaml_edit_close(struct yaml_edit *e)
{
	ytree_free(&e->tree);
	forget_text(&e->text);
}

struct ynode *
yaml_edit_find(const struct yaml_edit *e, const char *fmt, ...)
{
	char path[YPATH_LEN];
	struct ynode *y;
	va_list ap;
	bool exact;

	if (e->failed)
		return NULL;
	va_start(ap, fmt);
	(void)vsnprintf(path, sizeof(path), fmt, ap);
	va_end(ap);
	y = ynode_find(e->tree.root, path, &exact);
	return exact ? y : NULL;
}

static void
insert_entry(struct yaml_edit *e, const struct ynode *map,
    const struct ynode *after, const char *entry)
{
	size_t start = find_body(e, map);

	if (after == NULL || after->merged)
		after = map->last;
	if (after == NULL)
		splice_text(e, start + 1, start + 1, entry);
	else if (map->flow)
		insert_in_flow(e, after, entry);
	else
		insert_line(e, find_line_after(e, after),
		    map->anchor == NULL ? (int)map->at.col - 1 :
					  MAX(measure_indent(e, start), 0),
		    entry, "");
}

void
yaml_edit_set(struct yaml_edit *e, struct ynode *map, struct ynode *after,
    const char *key, const char *value)
{
	char entry[ENTRY_MAX];
	struct ynode *old, *y;
	struct ytree one;
	int len = snprintf(entry, sizeof(entry), "%s: %s", key, value);

	if (!load_tree(&one, entry, strlen(entry)) || len >= ENTRY_MAX ||
	    map == NULL || map->alias.line != 0 || !is_in_place(map))
		e->failed = true;
	if (!e->failed) {
		y = STAILQ_FIRST(&one.root->items);
		old = ynode_get(map, y->key->text);
		if (old == NULL || old->merged)
			insert_entry(e, map, after, entry);
		else
			splice_text(e,
			    find_offset(e,
				old->alias.line != 0 ? old->alias : old->at),
			    find_end(e, old), value);
		if (old != NULL)
			STAILQ_REMOVE(&map->items, old, ynode, entry);
		STAILQ_INSERT_TAIL(&map->items, y, entry);
		verify_change(e);
	}
	ytree_free(&one);
}

void
yaml_edit_drop(struct yaml_edit *e, struct ynode *y)
{
	if (y == NULL)
		return;
	while (y->parent->nitems == 1 && y->parent->parent != NULL)
		y = y->parent;
	if (!is_in_place(y))
		e->failed = true;
	else if (y->parent->flow)
		cut_from_flow(e, y);
	else
		cut_from_block(e, y);
	STAILQ_REMOVE(&y->parent->items, y, ynode, entry);
	verify_change(e);
}
