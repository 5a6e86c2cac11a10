/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The section fencing: one word, or timers, devices and levels.  Devices name
 * nodes (targets), levels name nodes and devices; each name is looked up here
 * and kept as a node id or a device index.
 */

#include "base/spelling.h"
#include "conf_yaml.h"

static const struct field option_keys[] = {
	{ .name = "file",
	    .kind = F_TEXT,
	    MEMBER(conf_option, value),
	    .shape = &conf_path_shape },
	{ .name = "hidden", .form = FORM_HIDDEN },
	{ .name = NULL },
};

/*
 * The index of what the text names, or -1 and E060.  The list is of structures
 * that begin with their name, and complete and sorted (S2), so that an index
 * stays valid.
 */
static int
find_name(struct walk *w, const struct ynode *y, const struct ynode *word,
    const char *what, const void *list, unsigned n, size_t size)
{
	const char *name = word->text, *one = list, *near = NULL;
	char path[YPATH_LEN];
	struct conf_error *e;
	unsigned i, best = spelling_limit(name);

	for (i = 0; i < n; i++, one += size) {
		if (strcmp(one, name) == 0)
			return (int)i;
		if (spelling_closer(name, one, &best))
			near = one;
	}
	e = report_add(w->r, "E060", word->at,
	    "%s names \"%.60s\", which is not a %s",
	    ynode_path(y, path, sizeof(path)), ynode_show(word), what);
	if (near != NULL)
		report_hint(e, "did you mean \"%s\"?", near);
	return -1;
}

static int
find_node(struct walk *w, const struct ynode *y, const struct ynode *key)
{
	return find_name(w, y, key, "node", w->c->nodes, w->c->nnodes,
	    sizeof(w->c->nodes[0]));
}

static int
find_device(struct walk *w, const struct ynode *y)
{
	return find_name(w, y, y, "device", w->c->devices, w->c->ndevices,
	    sizeof(w->c->devices[0]));
}

/* What the normal form prints for a secret; it stands alone. */
void
set_hidden(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	static const struct field flag = { MEMBER(conf_option, hidden) };
	const unsigned before = w->r->nerrors;
	struct conf_option *o = obj;

	/* Every release accepts this word in quotes, too. */
	if (y->kind == Y_SCALAR && strcmp(y->text, "true") == 0)
		o->hidden = true;
	else
		set_bool(w, &flag, y, o);
	o->hidden &= ynode_get(y->parent, "file") == NULL;
	if (o->hidden || w->r->nerrors != before)
		return;
	report_fix(report_add(w->r, "E005", y->at,
		       "only {hidden: true} alone stands for a withheld value"),
	    "write {file: PATH}");
}

/* A scalar of any style is text: agents have their own types. */
static void
set_option(struct walk *w, const struct ynode *y, struct conf_option *o)
{
	struct field text = { MEMBER(conf_option, value),
		.shape = &conf_line_shape };
	char path[YPATH_LEN];

	if (y->kind != Y_MAP) {
		text.secret = conf_option_secret(y->key->text);
		set_text(w, &text, y, o);
		return;
	}
	walk_map(w, y, option_keys, o);
	o->file = ynode_get(y, "file") != NULL;
	if (o->file || ynode_get(y, "hidden") != NULL)
		return;
	report_fix(report_add(w->r, "E009", ynode_place(y),
		       "%s is a map without \"file\"",
		       ynode_path(y, path, sizeof(path))),
	    "write a value, or {file: PATH}");
}

/* C1: the order of options in the file means nothing. */
void
set_options(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	struct conf_device *d = obj;
	const struct ynode *item;
	struct conf_option *o;

	if (!walk_list(w, f, y, obj))
		return;
	STAILQ_FOREACH(item, &y->items, entry) {
		o = field_add(f, obj);
		walk_name(w, item, f->sub, o);
		set_option(w, item, o);
	}
	if (d->noptions > 0)
		qsort(d->options, d->noptions, f->size, f->order);
}

/* Ids may be 0 or equal here when nodes has errors; nothing is used then. */
void
set_targets(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	struct conf_device *d = obj;
	const struct ynode *item;
	struct conf_target *t;
	int i;

	if (!walk_list(w, f, y, obj))
		return;
	STAILQ_FOREACH(item, &y->items, entry) {
		i = find_node(w, y, item->key);
		if (i == -1)
			continue;
		t = field_add(f, obj);
		t->node = w->c->nodes[i].id;
		walk_map(w, item, f->sub, t);
	}
	qsort(d->targets, d->ntargets, f->size, f->order);
}

static void
add_device(struct walk *w, const struct ynode *y, struct conf_level *level)
{
	const char *name = walk_scalar(w, y, "the name of a device");
	const int d = name == NULL ? -1 : find_device(w, y);
	char path[YPATH_LEN];

	if (d == -1)
		return;
	for (unsigned j = 0; j < level->ndevices; j++) {
		if (level->devices[j] != (uint16_t)d)
			continue;
		report_add(w->r, "E002", y->at, "%s names \"%s\" a second time",
		    ynode_path(y, path, sizeof(path)), name);
		break;
	}
	level->devices[level->ndevices++] = (uint16_t)d;
}

/* One level: the devices that must all succeed. */
static void
set_level(struct walk *w, const struct ynode *y, struct conf_node *n)
{
	struct conf_level *level = &n->levels[n->nlevels];
	const bool single = walk_single(w, y);
	const struct ynode *item;
	char path[YPATH_LEN];

	if (!single &&
	    (!walk_kind(w, y, Y_SEQ,
		 "a list of levels, each a list: [[DEVICE, ...], ...]") ||
		!walk_count(w, y, CONF_LEVEL_DEVS_MAX)))
		return;
	if (!single && y->nitems == 0) {
		report_fix(report_add(w->r, "E009", y->at,
			       "%s is empty: a level needs a device",
			       ynode_path(y, path, sizeof(path))),
		    "remove the level, or name a device");
		return;
	}
	n->nlevels++;
	level->ndevices = 0;
	if (single)
		add_device(w, y, level);
	STAILQ_FOREACH(item, &y->items, entry)
		add_device(w, item, level);
}

/* Of two power feeds, a wrong guess would switch off only one. */
static bool
refuse_flat_levels(struct walk *w, const struct ynode *y)
{
	const struct ynode *item;
	char path[YPATH_LEN];
	unsigned names = 0;

	STAILQ_FOREACH(item, &y->items, entry)
		names += item->kind == Y_SCALAR;
	if (names > 1)
		report_fix(report_add(w->r, "E005", ynode_place(y),
			       "%s has several devices, which may be one level "
			       "or several",
			       ynode_path(y, path, sizeof(path))),
		    "write [[A, B]] if both must succeed, or [[A], [B]] to try B "
		    "after A has failed");
	return names > 1;
}

/* Devices have been read before: see the table. */
void
set_levels(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	const struct ynode *item, *level;
	struct conf_node *n;
	char path[YPATH_LEN];
	int i;

	if (!walk_kind(w, y, Y_MAP, "a map of NODE: [[DEVICE, ...], ...]"))
		return;
	STAILQ_FOREACH(item, &y->items, entry) {
		i = find_node(w, y, item->key);
		if (i == -1)
			continue;
		n = &w->c->nodes[i];
		/* A key given twice has its error already. */
		n->nlevels = 0;
		if (walk_single(w, item)) {
			set_level(w, item, n);
			continue;
		}
		if (!walk_kind(w, item, Y_SEQ,
			"a list of levels: [[DEVICE, ...], ...]") ||
		    refuse_flat_levels(w, item))
			continue;
		if (item->nitems > CONF_LEVELS_MAX) {
			report_add(w->r, "E070", ynode_place(item),
			    "%s has %u levels, the most is %d",
			    ynode_path(item, path, sizeof(path)), item->nitems,
			    CONF_LEVELS_MAX);
			continue;
		}
		STAILQ_FOREACH(level, &item->items, entry)
			set_level(w, level, n);
	}
}

/* The one word, or the map. */
void
set_fencing(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	struct conf *c = w->c;
	unsigned i;

	if (walk_word(w, y, "manual"))
		c->fence_manual = true;
	else if (walk_kind(w, y, Y_MAP, "the word manual, or a map"))
		walk_map(w, y, f->sub, obj);
	/* Devices without a timeout have that of the section, but for watchdogs. */
	for (i = 0; i < c->ndevices; i++) {
		if (c->devices[i].timeout_us == 0 &&
		    c->devices[i].driver != DRIVER_WATCHDOG)
			c->devices[i].timeout_us = c->fence_timeout_us;
	}
}
