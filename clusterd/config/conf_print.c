/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The normal form: a cluster.yaml that says everything, defaults included,
 * in one fixed order and one fixed spelling.
 *
 * P1.  conf_parse() accepts it, and gives a structure with the same hash, unless
 *      a secret stood in the file under a name that conf_option_unhashed() lacks.
 * P2.  No secret is in it: a secret written inline shows as {hidden: true}.
 *
 * The brief form is a new file for people to edit.  It omits the defaults, and
 * includes the secrets.
 */

#include <stdarg.h>
#include <stdio.h>

#include "conf_field.h"

struct style {
	bool shown;		     /* for people; false: for the hash */
	const struct conf *defaults; /* set for the brief form only */
};

static void put(struct wbuf *, const char *, ...) PRINTF_LIKE(2, 3);

/* For lines of bounded length; texts from the file go through conf_print_text(). */
static void
put(struct wbuf *w, const char *fmt, ...)
{
	char line[512];
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	if (n < 0 || (size_t)n >= sizeof(line)) {
		w->err = true;
		return;
	}
	wbuf_bytes(w, line, (size_t)n);
}

bool
conf_word_special(const char *s)
{
	static const char *const words[] = { "null", "yes", "no", "on", "off",
		"y", "n" };
	char low[8] = "";
	size_t i;

	if (strlen(s) >= sizeof(low))
		return false;
	for (i = 0; s[i] != '\0'; i++)
		low[i] = s[i] >= 'A' && s[i] <= 'Z' ? (char)(s[i] + 32) : s[i];
	for (i = 0; i < NITEMS(words); i++) {
		if (strcmp(low, words[i]) == 0)
			return true;
	}
	return false;
}

bool
conf_text_octal(const char *s)
{
	return s[0] == '0' && s[1] != '\0' &&
	    s[strspn(s, "0123456789")] == '\0';
}

/* A text that every YAML reader takes as it stands needs no quotes. */
static bool
plain(const char *s)
{
	size_t i;

	for (i = 0; s[i] != '\0'; i++) {
		bool word = (s[i] >= 'a' && s[i] <= 'z') ||
		    (s[i] >= 'A' && s[i] <= 'Z') ||
		    (s[i] >= '0' && s[i] <= '9') || s[i] == '_' ||
		    s[i] == '/' || s[i] == '.';

		if (!word && (i == 0 || strchr("-+", s[i]) == NULL))
			return false;
	}
	return i > 0 && !conf_word_special(s);
}

/* For conf_text_ok() texts: in double quotes nothing else needs escaping. */
static void
conf_print_text(struct wbuf *w, const char *s)
{
	if (plain(s)) {
		wbuf_bytes(w, s, strlen(s));
		return;
	}
	wbuf_u8(w, '"');
	for (; *s != '\0'; s++) {
		if (*s == '"' || *s == '\\')
			wbuf_u8(w, '\\');
		wbuf_u8(w, (uint8_t)*s);
	}
	wbuf_u8(w, '"');
}

/* Names are compared as they stand, and shown as every YAML reader takes them. */
static void
put_name(struct wbuf *w, const char *s, bool shown)
{
	const char *quote = shown && conf_word_special(s) ? "\"" : "";

	put(w, "%s%s%s", quote, s, quote);
}

static void
put_text(struct wbuf *w, const char *s, bool shown)
{
	if (shown && conf_text_octal(s))
		put(w, "\"%s\"", s);
	else
		conf_print_text(w, s);
}

/* The largest unit that is exact, so that 700000 reads 700ms. */
static void
put_duration(struct wbuf *w, uint64_t us)
{
	if (us % 1000000 == 0)
		put(w, "%llus", (unsigned long long)(us / 1000000));
	else if (us % 1000 == 0)
		put(w, "%llums", (unsigned long long)(us / 1000));
	else
		put(w, "%lluus", (unsigned long long)us);
}

/* A single value, or a list of them: [a, b]. */
static void
put_value(const struct field *f, const void *obj, bool shown, struct wbuf *w)
{
	const char *text = (const char *)obj + f->off;
	uint64_t v;
	unsigned i;

	switch (f->kind) {
	case F_NAME:
		put_name(w, text, shown);
		return;
	case F_FILE:
		put(w, "{file: ");
		conf_print_text(w, text);
		put(w, "}");
		return;
	case F_TEXT:
	case F_ADDR:
		put_text(w, text, shown);
		return;
	case F_TIME:
		put_duration(w, field_get(f, obj));
		return;
	case F_LIST:
		for (i = 0; i < field_count(f, obj); i++) {
			put(w, i == 0 ? "[" : ", ");
			put_value(f->sub, field_item(f, obj, i), shown, w);
		}
		put(w, i == 0 ? "[]" : "]");
		return;
	default:
		v = field_get(f, obj);
		if (field_word(f, v) != NULL)
			put(w, "%s", field_word(f, v));
		else
			put(w, "%llu", (unsigned long long)v);
	}
}

/* Is there nothing to say? */
static bool
absent(const struct field *f, const void *obj)
{
	if (f->name[0] == '\0' || !f->optional)
		return f->name[0] == '\0';
	if (f->kind == F_LIST)
		return field_count(f, obj) == 0;
	return f->shape != NULL ? ((const char *)obj)[f->off] == '\0' :
				  field_get(f, obj) == f->preset;
}

/* Does the style leave this key out?  obj is c, or an item of one of its lists. */
static bool
is_omitted(const struct conf *c, const struct field *f, const void *obj,
    struct style s)
{
	const char *defaults = obj == c ? (const char *)s.defaults : NULL;

	if (absent(f, obj) || (f->quorum && !s.shown))
		return true;
	if (s.defaults == NULL || f->example != NULL)
		return false;
	switch (f->kind) {
	case F_NONE:
		return f->form == FORM_SCHEMA;
	case F_MAP:
		for (f = f->sub; f->name != NULL; f++)
			if (!is_omitted(c, f, obj, s))
				return false;
		return true;
	case F_LIST:
	case F_NAMED:
		return field_count(f, obj) == 0;
	default:
		break;
	}
	if (f->shape != NULL)
		return defaults != NULL &&
		    strcmp((const char *)obj + f->off, defaults + f->off) == 0;
	if (f->optional && f->min > 0 && field_get(f, obj) == 0)
		return true;
	return field_get(f, obj) ==
	    (defaults != NULL ? field_get(f, defaults) : f->preset);
}

/* The brief form has one line for a structure that contains no others. */
static bool
is_flow(const struct field *f, struct style s)
{
	if (s.defaults == NULL)
		return false;
	if (f->form == FORM_QDEVICE)
		return true;
	for (f = f->sub; f->name != NULL; f++)
		if (f->name[0] != '\0' && f->sub != NULL &&
		    f->sub[1].name != NULL)
			return false;
	return true;
}

/* Small structures, on one line. */
static void
put_flow(const struct conf *c, const struct field *f, const void *obj,
    struct style s, struct wbuf *w)
{
	const char *comma = "";

	put(w, "{");
	for (; f->name != NULL; f++) {
		if (is_omitted(c, f, obj, s))
			continue;
		put(w, "%s%s: ", comma, f->name);
		put_value(f, obj, s.shown, w);
		comma = ", ";
	}
	put(w, "}");
}

/* The order of a list is meaning, and kept. */
static void
print_nodes(const struct conf *c, const char *key, const uint16_t *ids,
    unsigned count, struct wbuf *w)
{
	const struct conf_node *n;

	put(w, "%s: [", key);
	for (unsigned i = 0; i < count; i++) {
		n = conf_node(c, ids[i]);
		put(w, "%s", i == 0 ? "" : ", ");
		put_name(w, n == NULL ? "?" : n->name, true);
	}
	put(w, "]\n");
}

static void
print_tie(const struct conf *c, struct wbuf *w)
{
	if (c->quorum.tie == TIE_LIST)
		print_nodes(c, "  tie_breaker", c->quorum.tie_nodes,
		    c->quorum.ntie, w);
	else
		put(w, "  tie_breaker: %s\n", conf_tie_name(c->quorum.tie));
}

/* P2.  Not even the length of a secret shows. */
static void
print_options(const struct conf_device *d, struct style s, struct wbuf *w)
{
	bool (*secret)(const char *) =
	    s.shown ? conf_option_secret : conf_option_unhashed;
	const struct conf_option *o;
	unsigned i;

	if (d->noptions > 0)
		put(w, "      options:\n");
	for (i = 0; i < d->noptions; i++) {
		o = &d->options[i];
		put(w, "        %s: ", o->name);
		if (o->file)
			put(w, "{file: ");
		if (!o->file &&
		    (o->hidden || (s.defaults == NULL && secret(o->name))))
			put(w, "{hidden: true}");
		else
			put_text(w, o->value, s.shown);
		put(w, o->file ? "}\n" : "\n");
	}
}

static void
print_targets(const struct conf *c, const struct field *f, const void *device,
    struct style s, struct wbuf *w)
{
	const bool flow = s.defaults != NULL;
	const struct conf_target *t;
	const struct conf_node *n;
	unsigned i;

	put(w, flow ? "      targets: {" : "      targets:");
	for (i = 0; i < field_count(f, device); i++) {
		t = field_item(f, device, i);
		n = conf_node(c, t->node);
		if (!flow || i > 0)
			put(w, flow ? ", " : "\n        ");
		put_name(w, n == NULL ? "?" : n->name, s.shown);
		put(w, ": ");
		put_flow(c, f->sub, t, s, w);
	}
	put(w, flow ? "}\n" : "\n");
}

/*
 * The order of levels and of devices in a level is meaning, and kept.  Nodes
 * without levels are left out; only a file with errors has those.
 */
static void
print_levels(const struct conf *c, bool shown, struct wbuf *w)
{
	const struct conf_node *n;
	const char *head = "  levels:\n";
	unsigned i, j, d;

	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		if (n->nlevels == 0)
			continue;
		put(w, "%s    ", head);
		put_name(w, n->name, shown);
		put(w, ": ");
		head = "";
		for (i = 0; i < n->nlevels; i++) {
			put(w, i == 0 ? "[" : ", ");
			for (j = 0; j < n->levels[i].ndevices; j++) {
				d = n->levels[i].devices[j];
				put(w, "%s", j == 0 ? "[" : ", ");
				put_name(w,
				    d < c->ndevices ? c->devices[d].name : "?",
				    shown);
			}
			put(w, "]");
		}
		put(w, "]\n");
	}
}

static void print_fields(const struct conf *, const struct field *,
    const void *, int, struct style, struct wbuf *);

/* One structure after the other, below its name or behind a dash. */
static void
print_items(const struct conf *c, const struct field *f, const void *obj,
    int depth, struct style s, struct wbuf *w)
{
	const bool flow = f->form == FORM_LINKS || is_flow(f, s);
	const void *item;
	size_t start;
	unsigned i;

	for (i = 0; i < field_count(f, obj); i++) {
		item = field_item(f, obj, i);
		if (f->kind == F_NAMED) {
			put(w, "%*s", depth, "");
			put_name(w, item, s.shown);
			put(w, flow ? ":" : ":\n");
		}
		start = w->len;
		if (flow) {
			put(w, "%*s", f->kind == F_NAMED ? 1 : depth + 2, "");
			put_flow(c, f->sub, item, s, w);
			put(w, "\n");
		} else {
			print_fields(c, f->sub, item, depth + 2, s, w);
		}
		if (f->kind == F_LIST && !w->err)
			w->data[start + depth] = '-';
	}
}

/* What the file writes in a way of its own; false: it is as all others. */
static bool
print_form(const struct conf *c, const struct field *f, const void *obj,
    struct style s, struct wbuf *w)
{
	switch (f->form) {
	case FORM_LINKS:
		if (s.defaults == NULL)
			return false;
		for (unsigned i = 0; i < c->nlinkinfo; i++) {
			put(w, i == 0 ? "  links: [" : ", ");
			put_flow(c, f->sub, &c->links[i],
			    (struct style){ .shown = true }, w);
		}
		put(w, "]\n");
		return true;
	case FORM_SCHEMA:
		put(w, "schema: 1\n");
		return true;
	case FORM_TIE:
		print_tie(c, w);
		return true;
	case FORM_FS_NODES:
	case FORM_PREFERRED:
		print_nodes(c, "    nodes", field_item(f, obj, 0),
		    field_count(f, obj), w);
		return true;
	case FORM_PROVIDER:
		if (c->provider.kind != PROVIDER_RUN)
			return false;
		put(w, "  provider: ");
		put_flow(c, conf_provider_fields, c, s, w);
		put(w, "\n");
		return true;
	case FORM_OPTIONS:
		print_options(obj, s, w);
		return true;
	case FORM_TARGETS:
		print_targets(c, f, obj, s, w);
		return true;
	case FORM_LEVELS:
		print_levels(c, s.shown, w);
		return true;
	case FORM_FENCING:
		if (c->fence_manual)
			put(w, "fencing: manual\n");
		return c->fence_manual;
	default:
		return false;
	}
}

/*
 * Nothing depends on anything but the structure: no time, no host name, nothing
 * that differs between nodes.  A section in which nothing stands is taken back.
 */
static void
print_fields(const struct conf *c, const struct field *f, const void *obj,
    int depth, struct style s, struct wbuf *w)
{
	size_t start, body;

	for (; f->name != NULL; f++) {
		if (is_omitted(c, f, obj, s) || print_form(c, f, obj, s, w))
			continue;
		start = w->len;
		put(w, "%*s%s:", depth, "", f->name);
		if (f->kind != F_MAP && f->kind != F_NAMED &&
		    (f->kind != F_LIST || f->sub[1].name == NULL)) {
			put(w, " ");
			put_value(f, obj, s.shown, w);
			put(w, "\n");
			continue;
		}
		if (f->kind == F_MAP && is_flow(f, s)) {
			put(w, " ");
			put_flow(c, f->sub, obj, s, w);
			put(w, "\n");
			continue;
		}
		put(w, "\n");
		body = w->len;
		if (f->kind == F_MAP)
			print_fields(c, f->sub, obj, depth + 2, s, w);
		else
			print_items(c, f, obj, depth + 2, s, w);
		if (w->len == body)
			w->len = start;
	}
}

void
conf_print(const struct conf *c, struct wbuf *w)
{
	print_fields(c, conf_fields, c, 0, (struct style){ .shown = true }, w);
}

void
conf_print_shared(const struct conf *c, struct wbuf *w)
{
	print_fields(c, conf_fields, c, 0, (struct style){ .shown = false }, w);
}

void
conf_print_brief(const struct conf *c, struct wbuf *w)
{
	struct conf *defaults = conf_new();

	if (defaults == NULL) {
		w->err = true;
		return;
	}
	defaults->quorum.device_votes = 1; /* if there is a device */
	print_fields(c, conf_fields, c, 0, (struct style){ true, defaults }, w);
	conf_free(defaults);
}
