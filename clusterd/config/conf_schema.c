/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The walk over the file, by the table of fields.  A key that is not there is an
 * error, also when a later version will know it: what is written in the
 * file is in force, or the file is refused.
 *
 * S1.  Sections are read in the order of the table, not of the file, so that
 *      fencing may name nodes and levels may name devices.
 * S2.  Names are looked up after their section is complete and sorted.
 */

#include "base/spelling.h"
#include "conf_service.h"
#include "conf_yaml.h"
#include "foreign.h"
#include "ipc/watchdog_rules.h"

/* Planned keys; * stands for a name. */
static const char *const planned[] = {
	"transport.crypto",
	"membership.per_node",
	"membership.link_retry",
	"dlm",
	"filesystems.*.on_error",
	"filesystems.*.on_quorum_loss",
	"log.to",
	"log.modules",
	"events",
};

/* * stands for one part of the path, whatever it is. */
static bool
path_matches(const char *path, const char *pattern)
{
	while (*path != '\0' && *pattern != '\0') {
		if (*pattern == '*') {
			path += strcspn(path, ".");
			pattern++;
		} else if (*path++ != *pattern++) {
			return false;
		}
	}
	return *path == *pattern;
}

/* Only keys that would be right in this place are offered first. */
static const char *
nearest_key(const struct field *f, const char *name)
{
	unsigned best = spelling_limit(name);
	const char *near = NULL;

	for (; f->name != NULL; f++) {
		if (f->name[0] != '\0' && spelling_closer(name, f->name, &best))
			near = f->name;
	}
	return near;
}

/* The row of a key, or NULL. */
static const struct field *
find_key(const struct field *f, const char *name)
{
	for (; f->name != NULL; f++) {
		if (f->name[0] != '\0' && strcmp(f->name, name) == 0)
			return f;
	}
	return NULL;
}

/* A known key in the wrong section is a common slip, often of indentation. */
static const char *
section_of(const char *name)
{
	const struct field *f;

	for (f = conf_fields; f->name != NULL; f++) {
		if (f->kind == F_MAP && find_key(f->sub, name) != NULL)
			return f->name;
	}
	return NULL;
}

/* A word of other cluster software, unless it is one of ours, too. */
static const struct foreign_word *
theirs(const struct ynode *y)
{
	const char *name = y->key->text;

	/* corosync's quorum.provider is not our membership.provider. */
	if (y->kind == Y_SCALAR && strcmp(y->text, "corosync_votequorum") == 0)
		return foreign_word(name);
	if (find_key(conf_fields, name) != NULL || section_of(name) != NULL)
		return NULL;
	return foreign_word(name);
}

/* In {mail: A, B}, YAML takes B for a key without a value. */
static bool
follows_comma(const struct ynode *y, const struct field *keys)
{
	const struct field *f, *last = NULL;
	const struct ynode *other;

	STAILQ_FOREACH(other, &y->parent->items, entry)
		if (other->index < y->index &&
		    (f = find_key(keys, other->key->text)) != NULL)
			last = other->kind == Y_SCALAR ? f : NULL;
	return last != NULL && last->kind == F_LIST && y->parent->flow &&
	    y->kind == Y_SCALAR && y->text[0] == '\0';
}

/*
 * The most helpful thing first: a key that comes later, a word from elsewhere, a
 * typing error, a key that belongs elsewhere.
 */
static void
unknown_key(struct walk *w, const struct ynode *y, const struct field *keys)
{
	char path[YPATH_LEN];
	const char *name = y->key->text, *near;
	const struct foreign_word *word = theirs(y);
	struct conf_error *e;
	size_t i;

	if (walk_bad_merge(w, y))
		return;
	ynode_path(y, path, sizeof(path));
	e = report_add(w->r, "E004", y->key->at, "unknown key \"%s\"", path);
	if (follows_comma(y, keys)) {
		report_hint(e, "write several values as a list: [A, B]");
		return;
	}
	if (conf_foreign_space(name, name + strlen(name)) > 0) {
		report_fix(e,
		    "it begins with a Unicode space: retype it; it may have "
		    "been pasted");
		return;
	}
	for (i = 0; i < NITEMS(planned); i++) {
		if (path_matches(path, planned[i])) {
			report_hint(e, "planned, not available yet");
			return;
		}
	}
	if (word != NULL) {
		report_fix(e, "%s%s", word->idle ? "leave it out: " : "",
		    word->here);
		return;
	}
	near = nearest_key(keys, name);
	if (near != NULL) {
		report_hint(e, "did you mean \"%s\"?", near);
		return;
	}
	near = section_of(name);
	if (near != NULL)
		report_hint(e, "it belongs to \"%s\"", near);
}

/*
 * Names every unknown key, then reads the known ones in the order of the
 * table (S1), then names what is missing.
 */
void
walk_map(struct walk *w, const struct ynode *map, const struct field *keys,
    void *obj)
{
	const struct field *f;
	const struct ynode *y;
	char path[YPATH_LEN];
	bool root = map->parent == NULL;

	if (!walk_kind(w, map, Y_MAP, "a map of KEY: VALUE"))
		return;
	STAILQ_FOREACH(y, &map->items, entry) {
		if (root && strncmp(y->key->text, "x-", 2) == 0)
			continue;
		if (find_key(keys, y->key->text) == NULL)
			unknown_key(w, y, keys);
	}
	for (f = keys; f->name != NULL; f++) {
		y = f->name[0] == '\0' ? NULL : ynode_get(map, f->name);
		if (y != NULL) {
			walk_value(w, f, y, obj);
			continue;
		}
		if (f->example == NULL ||
		    (f->unless != NULL && ynode_get(map, f->unless) != NULL))
			continue;
		ynode_path(map, path, sizeof(path));
		report_fix(report_add(w->r, "E009", ynode_place(map),
			       "%s%s%s is required", root ? "" : path,
			       root ? "" : ".", f->name),
		    "add  %s", f->example);
	}
}

/* A file for a later clusterd is told apart from a typing error. */
static void
set_schema(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	static const struct field number = { .size = sizeof(uint32_t),
		.max = UINT32_MAX };
	uint32_t v = 0;
	unsigned before = w->r->nerrors;

	set_uint(w, &number, y, &v);
	if (v == 1 || w->r->nerrors != before)
		return;
	report_fix(report_add(w->r, "E011", y->at,
		       "schema is %u, this clusterd reads schema 1", v),
	    "write schema: 1, or use the clusterd that the file is for");
}

static void
set_detect(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	set_word(w, f, y, obj);
	conf_profile(w->c, w->c->detect);
}

/* One node of the list; errors name it, and what may be written (S2). */
static void
node_item(struct walk *w, const struct ynode *y, uint16_t *ids, unsigned *count)
{
	const struct conf_node *n;
	struct conf *c = w->c;
	char path[YPATH_LEN];
	const char *s;
	unsigned i;

	s = walk_scalar(w, y, "the name of a node");
	if (s == NULL)
		return;
	ynode_path(y, path, sizeof(path));
	n = conf_node_byname(c, s);
	if (n == NULL) {
		report_add(w->r, "E054", y->at, "%s is \"%.60s\", not a node",
		    path, ynode_show(y));
		return;
	}
	for (i = 0; i < *count; i++) {
		if (ids[i] == n->id && n->id != 0) {
			report_add(w->r, "E054", y->at,
			    "%s is \"%s\", which is already in the list", path,
			    s);
			return;
		}
	}
	ids[(*count)++] = n->id;
}

static int
by_number(const void *a, const void *b)
{
	return *(const uint16_t *)a - *(const uint16_t *)b;
}

/* The nodes of a service keep their order; that of a volume means nothing. */
static void
set_nodes(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	unsigned *count = (unsigned *)(void *)((char *)obj + f->count);
	const struct ynode *item;
	char path[YPATH_LEN];

	*count = 0;
	if (walk_single(w, y)) {
		node_item(w, y, field_first(f, obj), count);
		return;
	}
	if (!walk_kind(w, y, Y_SEQ, "a list: [NODE, ...]") ||
	    !walk_count(w, y, CONF_NODES_MAX))
		return;
	if (y->nitems == 0)
		report_fix(report_add(w->r, "E009", ynode_place(y),
			       "%s is an empty list",
			       ynode_path(y, path, sizeof(path))),
		    "name a node, or remove the key to allow all nodes");
	STAILQ_FOREACH(item, &y->items, entry)
		node_item(w, item, field_first(f, obj), count);
	if (f->form == FORM_FS_NODES)
		qsort(field_first(f, obj), *count, f->size, by_number);
}

/* As for systemctl(1), a name without a suffix means a service. */
static void
set_unit(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char *name = obj, path[YPATH_LEN];

	if (y->kind == Y_SCALAR &&
	    strlen(y->text) - strlen(conf_unit_suffix(y->text)) >
		CONF_UNIT_STEM_MAX) {
		report_fix(
		    report_add(w->r, "E008", y->at,
			"%s has more than %zu characters before its suffix",
			ynode_path(y, path, sizeof(path)), CONF_UNIT_STEM_MAX),
		    "give the unit a shorter name");
		return;
	}
	set_text(w, f, y, obj);
	if (name[0] != '\0' && conf_unit_suffix(name)[0] == '\0')
		(void)strlcat(name, ".service", f->size);
}

/* Is it the name of a node?  A word in small letters has always been the word. */
static bool
is_tie_node(struct walk *w, const struct field *f, const struct ynode *y)
{
	if (y->kind != Y_SCALAR || conf_node_byname(w->c, y->text) == NULL)
		return false;
	for (unsigned i = 0; i < f->nwords; i++) {
		if (strcmp(y->text, f->words[i]) == 0)
			return false;
		if (walk_word(w, y, f->words[i]))
			report_fix(report_add(w->r, "E008", y->at,
				       "quorum.tie_breaker is both a word and "
				       "the name of a node"),
			    "write %s, or [%s] for the node", f->words[i],
			    y->text);
	}
	return walk_single(w, y);
}

/* A word, or a list of nodes in the order of preference. */
static void
set_tie(struct walk *w, const struct field *f, const struct ynode *y, void *obj)
{
	const struct ynode *item;
	struct conf *c = w->c;

	if (is_tie_node(w, f, y)) {
		c->quorum.tie = TIE_LIST;
		node_item(w, y, c->quorum.tie_nodes, &c->quorum.ntie);
		return;
	}
	if (y->kind != Y_SEQ) {
		set_word(w, f, y, obj);
		return;
	}
	if (!walk_count(w, y, CONF_NODES_MAX))
		return;
	c->quorum.tie = TIE_LIST;
	if (y->nitems == 0)
		report_fix(report_add(w->r, "E009", ynode_place(y),
			       "quorum.tie_breaker is an empty list"),
		    "name a node, or write none, lowest or highest");
	STAILQ_FOREACH(item, &y->items, entry)
		node_item(w, item, c->quorum.tie_nodes, &c->quorum.ntie);
}

/* The name of a provider that we ship, or {run: [PROGRAM, ...]}. */
static void
set_provider(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	unsigned before = w->r->nerrors;
	const struct ynode *run;

	if (y->kind == Y_SCALAR) {
		set_word(w, f, y, obj);
		return;
	}
	if (!walk_kind(w, y, Y_MAP,
		"corosync, heartbeat, tipc or {run: [PROGRAM, ...]}"))
		return;
	w->c->provider.kind = PROVIDER_RUN;
	walk_map(w, y, conf_provider_fields, obj);
	run = ynode_get(y, "run");
	if (w->r->nerrors == before && run != NULL && run->nitems == 0)
		report_fix(report_add(w->r, "E009", ynode_place(run),
			       "membership.provider.run is empty: there is "
			       "nothing to run"),
		    "write [PROGRAM, ARGUMENT, ...]");
}

static void
set_map(struct walk *w, const struct field *f, const struct ynode *y, void *obj)
{
	walk_map(w, y, f->sub, obj);
}

/*
 * An item with errors is kept, so that others may name it and one mistake does
 * not look like three.
 */
static void
set_list(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	const struct ynode *item;
	void *p;

	/* A template's loop without items leaves services or filesystems empty. */
	if (y->parent == w->root && f->min == 0 && ynode_is_null(y)) {
		report_spelling(w->r, ynode_place(y));
		return;
	}
	if (f->kind == F_LIST && f->sub[1].name == NULL && walk_single(w, y)) {
		walk_value(w, f->sub, y, field_add(f, obj));
		return;
	}
	if (!walk_list(w, f, y, obj))
		return;
	STAILQ_FOREACH(item, &y->items, entry) {
		p = field_add(f, obj);
		field_preset(f->sub, p);
		if (f->kind == F_NAMED)
			walk_name(w, item, f->sub, p);
		if (f->sub[1].name == NULL)
			walk_value(w, f->sub, item, p);
		else
			walk_map(w, item, f->sub, p);
	}
	if (f->order != NULL && y->nitems > 0)
		qsort(field_first(f, obj), y->nitems, f->size, f->order);
}

/* For these keys, older releases accept a single value too. */
static void
set_one_or_more(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	if (y->kind == Y_SCALAR)
		walk_value(w, f->sub, y, field_add(f, obj));
	else
		set_list(w, f, y, obj);
}

void
walk_value(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	static void (*const kinds[])(struct walk *, const struct field *,
	    const struct ynode *, void *) = {
		[F_BOOL] = set_bool,
		[F_UINT] = set_uint,
		[F_TIME] = set_duration,
		[F_WORD] = set_word,
		[F_NAME] = set_text,
		[F_TEXT] = set_text,
		[F_FILE] = set_file,
		[F_ADDR] = set_addr,
		[F_MAP] = set_map,
		[F_LIST] = set_list,
		[F_NAMED] = set_list,
	};
	static void (*const forms[FORM_MAX])(struct walk *,
	    const struct field *, const struct ynode *, void *) = {
		[FORM_SCHEMA] = set_schema,
		[FORM_DSCP] = set_dscp,
		[FORM_MTU] = set_mtu,
		[FORM_DETECT] = set_detect,
		[FORM_TIE] = set_tie,
		[FORM_FS_NODES] = set_nodes,
		[FORM_PREFERRED] = set_nodes,
		[FORM_ONE_OR_MORE] = set_one_or_more,
		[FORM_UNIT] = set_unit,
		[FORM_PREFIXED] = set_prefixed,
		[FORM_QDEVICE] = set_qdevice,
		[FORM_RUN] = set_run,
		[FORM_FENCING] = set_fencing,
		[FORM_OPTIONS] = set_options,
		[FORM_HIDDEN] = set_hidden,
		[FORM_TARGETS] = set_targets,
		[FORM_LEVELS] = set_levels,
		[FORM_PROVIDER] = set_provider,
	};

	if (forms[f->form] != NULL)
		forms[f->form](w, f, y, obj);
	else
		kinds[f->kind](w, f, y, obj);
}

/* Everything below the root happens in the readers of the values. */
/* The default depends on other sections, which may come later in the file. */
static void
set_watchdog_timeouts(struct conf *c)
{
	const uint64_t least = MAX(conf_watchdog_least(c), CONF_WATCHDOG_US);

	for (unsigned i = 0; i < c->ndevices; i++)
		if (c->devices[i].driver == DRIVER_WATCHDOG &&
		    c->devices[i].timeout_us == 0)
			c->devices[i].timeout_us =
			    MIN(least, WDRULE_MAX_TIMEOUT);
}

void
schema_walk(struct walk *w)
{
	walk_map(w, w->root, conf_fields, w->c);
	set_watchdog_timeouts(w->c);
	if (w->c->nnodes > 0)
		w->c->nlinks = w->c->nodes[0].nlinks;
	for (unsigned i = 0; i < w->c->nservices; i++)
		conf_service_add_guest_unit(&w->c->services[i]);
}
