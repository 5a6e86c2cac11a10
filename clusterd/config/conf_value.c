/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Single values of the file: numbers, switches, durations, words, texts.
 * Only spellings that every version of YAML reads alike are taken: no octal,
 * no yes and no, no bare number where a unit decides.
 */

#include <stdio.h>

#include "base/duration.h"
#include "base/spelling.h"
#include "conf_yaml.h"

static const char *const kinds[] = {
	[Y_SCALAR] = "a single value",
	[Y_SEQ] = "a list",
	[Y_MAP] = "a map",
};

/*
 * Empty values are a kind of their own: most come from a line whose lower
 * lines were commented out.
 */
bool
walk_kind(struct walk *w, const struct ynode *y, enum ykind kind,
    const char *needs)
{
	char path[YPATH_LEN];
	const char *is = kinds[y->kind];

	if (y->kind == kind)
		return true;
	if (y->kind == Y_SCALAR && y->plain && y->text[0] == '\0')
		is = "empty";
	report_fix(report_add(w->r, "E005", ynode_place(y), "%s is %s",
		       ynode_path(y, path, sizeof(path)), is),
	    "it needs %s", needs);
	return false;
}

/* ~ is YAML's other way to write nothing. */
const char *
walk_scalar(struct walk *w, const struct ynode *y, const char *needs)
{
	char path[YPATH_LEN];

	if (!walk_kind(w, y, Y_SCALAR, needs))
		return NULL;
	if (!y->plain || (y->text[0] != '\0' && strcmp(y->text, "~") != 0))
		return y->text;
	report_fix(report_add(w->r, "E005", ynode_place(y), "%s has no value",
		       ynode_path(y, path, sizeof(path))),
	    "it needs %s", needs);
	return NULL;
}

/*
 * The arrays of struct conf are as long as the limits: nothing is stored from
 * a map or list that is too long.
 */
bool
walk_count(struct walk *w, const struct ynode *y, unsigned max)
{
	char path[YPATH_LEN];

	if (y->nitems <= max)
		return true;
	report_add(w->r, "E007", ynode_place(y),
	    "%s has %u entries, the most is %u",
	    ynode_path(y, path, sizeof(path)), y->nitems, max);
	return false;
}

bool
walk_list(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN];

	if (!walk_kind(w, y, f->kind == F_NAMED ? Y_MAP : Y_SEQ, f->needs) ||
	    !walk_count(w, y, (unsigned)f->max))
		return false;
	if (y->nitems < f->min)
		report_fix(report_add(w->r, "E009", ynode_place(y),
			       "%s is empty: %s",
			       ynode_path(y, path, sizeof(path)), f->empty),
		    "%s", f->fill);
	if (field_reserve(f, obj, y->nitems))
		return true;
	report_add(w->r, "E010", y->at, "out of memory");
	return false;
}

/* A name is one here, and true, false or nothing to the tools around it. */
static void
mistaken(struct walk *w, const struct ynode *y)
{
	if (y->plain && conf_word_special(y->text))
		report_fix(
		    report_add(w->r, "W099", y->at,
			"other YAML parsers do not read \"%s\" as a string",
			y->text),
		    "write \"%s\", with the quotes", y->text);
}

/* So is the plug 010, which they take for 8.  Of a secret nothing is said. */
static void
misread(struct walk *w, const struct field *f, const struct ynode *y)
{
	if (y->plain && !f->secret && conf_text_octal(y->text))
		report_fix(
		    report_add(w->r, "W099", y->at,
			"other YAML parsers may read this as octal, because it "
			"begins with 0"),
		    "put it in double quotes");
}

void
walk_name(struct walk *w, const struct ynode *y, const struct field *f,
    void *obj)
{
	struct conf_error *e;

	if (f->shape->ok(y->key->text) &&
	    strlcpy((char *)obj + f->off, y->key->text, f->size) < f->size) {
		mistaken(w, y->key);
		return;
	}
	e = report_add(w->r, f->shape->code, y->key->at,
	    "\"%.*s\" cannot be %s", conf_key_shown(y->key->text, true),
	    y->key->text, f->shape->what);
	if (f->shape == &conf_node_shape && conf_full_name_ok(y->key->text))
		report_fix(e,
		    "use a short name without dots, and write this one as the node's full_name, for pacemaker and fence agents");
	else
		report_fix(e, "%s", f->shape->rule);
}

/* Digits only, without a leading zero; at most 12 of them. */
static bool
digits(const char *s, size_t n, uint64_t *v)
{
	size_t i;

	if (n == 0 || n > 12 || (n > 1 && s[0] == '0'))
		return false;
	for (*v = 0, i = 0; i < n; i++) {
		if (s[i] < '0' || s[i] > '9')
			return false;
		*v = *v * 10 + (uint64_t)(s[i] - '0');
	}
	return true;
}

/* Also refuses 010, which is eight to one YAML version and ten to the next. */
void
set_uint(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN];
	struct conf_error *e;
	const char *s;
	uint64_t v = 0;
	bool minus;

	s = walk_scalar(w, y, "a number");
	if (s == NULL)
		return;
	ynode_path(y, path, sizeof(path));
	minus = s[0] == '-';
	if (!y->plain || !digits(s + minus, strlen(s + minus), &v)) {
		e = report_add(w->r, "E005", y->at,
		    "%s is \"%.60s\", not a plain number", path, s);
		report_hint(e, "write %llu to %llu, without quotes",
		    (unsigned long long)f->min, (unsigned long long)f->max);
		return;
	}
	if (minus || v < f->min || v > f->max) {
		e = report_add(w->r, "E007", y->at, "%s is %s, out of range",
		    path, s);
		report_hint(e, "write %llu to %llu", (unsigned long long)f->min,
		    (unsigned long long)f->max);
		return;
	}
	field_set(f, obj, v);
}

/* yes, on and the like are words to YAML 1.2 and switches to YAML 1.1. */
void
set_bool(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	static const char *const yes[] = { "yes", "on", "y", "1", "True",
		"TRUE", "Yes", "On" };
	char path[YPATH_LEN];
	const char *s;
	bool v, like_yes = false;
	size_t i;

	s = walk_scalar(w, y, "true or false");
	if (s == NULL)
		return;
	v = strcmp(s, "true") == 0;
	if (y->plain && (v || strcmp(s, "false") == 0)) {
		field_set(f, obj, v);
		return;
	}
	for (i = 0; i < NITEMS(yes); i++)
		like_yes = like_yes || strcmp(s, yes[i]) == 0;
	report_hint(report_add(w->r, "E005", y->at,
			"%s is \"%.60s\", not true or false",
			ynode_path(y, path, sizeof(path)), s),
	    "write %s", v || like_yes ? "true" : "false");
}

/* For messages: the largest unit that is exact, 0s for nothing. */
static void
format_duration(char *buf, size_t size, uint64_t us)
{
	size_t i = NITEMS(duration_units) - 1;

	while (i > 0 && us % duration_units[i].us != 0)
		i--;
	if (us == 0)
		i = 2;
	(void)snprintf(buf, size, "%llu%s",
	    (unsigned long long)(us / duration_units[i].us),
	    duration_units[i].name);
}

/* A text that is no duration: say which part is missing. */
static void
no_duration(struct walk *w, const struct ynode *y, size_t ndigits)
{
	char path[YPATH_LEN];
	struct conf_error *e;

	ynode_path(y, path, sizeof(path));
	if (ndigits > 0 && ndigits <= 12 && y->text[ndigits] == '\0') {
		e = report_add(w->r, "E006", y->at, "%s needs a unit", path);
		report_hint(e, "write %sms (or %ss)", y->text, y->text);
	} else if (ndigits > 0 && y->text[ndigits] != '.') {
		e = report_add(w->r, "E006", y->at,
		    "%s is \"%.60s\", which has no known unit", path, y->text);
		report_hint(e, "the units are us, ms, s, m, h");
	} else {
		e = report_add(w->r, "E005", y->at,
		    "%s is \"%.60s\", not a duration", path, y->text);
		report_hint(e, "write a whole number and a unit, as in 300ms");
	}
}

/* The file needs a unit, since many of its durations are milliseconds. */
void
set_duration(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN], lo[32], hi[32];
	const char *s;
	uint64_t v = 0;
	size_t n;

	s = walk_scalar(w, y, "a duration such as 300ms");
	if (s == NULL)
		return;
	n = strspn(s, "0123456789");
	if (s[n] == '\0' || !digits(s, n, &v) || !duration_parse(s, &v)) {
		no_duration(w, y, n);
		return;
	}
	if (v > f->max || v < f->min) {
		format_duration(lo, sizeof(lo), f->min);
		format_duration(hi, sizeof(hi), f->max);
		report_hint(report_add(w->r, "E007", y->at,
				"%s is %s, out of range",
				ynode_path(y, path, sizeof(path)), s),
		    "write %s to %s", lo, hi);
		return;
	}
	field_set(f, obj, v);
}

/* The enum has the order of the words. */
void
set_word(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN], all[128] = "";
	const char *s, *near = NULL;
	struct conf_error *e;
	unsigned i, best;

	s = walk_scalar(w, y, "a word");
	if (s == NULL)
		return;
	best = spelling_limit(s);
	for (i = 0; i < f->nwords; i++) {
		if (strcmp(s, f->words[i]) == 0) {
			field_set(f, obj, i);
			return;
		}
		if (spelling_closer(s, f->words[i], &best))
			near = f->words[i];
		strlcat(all, i == 0 ? "" : ", ", sizeof(all));
		strlcat(all, f->words[i], sizeof(all));
	}
	e = report_add(w->r, "E008", y->at, "%s is \"%.60s\", not one of: %s",
	    ynode_path(y, path, sizeof(path)), s, all);
	if (near != NULL)
		report_hint(e, "did you mean \"%s\"?", near);
}

/* Too long is an error and never a cut: a shorter path is another path. */
void
set_text(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN];
	struct conf_error *e;
	const char *s;

	s = walk_scalar(w, y, f->shape->rule);
	if (s == NULL)
		return;
	ynode_path(y, path, sizeof(path));
	if (!f->shape->ok(s)) {
		e = report_add(w->r, f->shape->code, y->at, "%s is %s%.60s%s",
		    path, f->secret ? "" : "\"", f->secret ? "unfit" : s,
		    f->secret ? "" : "\"");
		report_fix(e, "it needs %s", f->shape->rule);
		e->secret = f->secret;
		return;
	}
	if (strlcpy((char *)obj + f->off, s, f->size) >= f->size) {
		memset((char *)obj + f->off, 0, f->size);
		e = report_add(w->r, "E007", y->at,
		    "%s has %zu characters, the most is %zu", path, strlen(s),
		    f->size - 1);
		e->secret = f->secret;
	} else if (f->kind == F_NAME)
		mistaken(w, y);
	else
		misread(w, f, y);
}

/* {file: PATH}, for what must not stand in the file itself. */
void
set_file(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	const struct field keys[] = { { .name = "file",
					  .kind = F_TEXT,
					  .off = f->off,
					  .size = f->size,
					  .shape = f->shape,
					  .example = "file: /etc/cluster/key" },
		{ .name = NULL } };

	if (walk_kind(w, y, Y_MAP, "{file: PATH}"))
		walk_map(w, y, keys, obj);
}

/* A word, or a number. */
void
set_mtu(struct walk *w, const struct field *f, const struct ynode *y, void *obj)
{
	const char *s = walk_scalar(w, y, "auto or a number");

	if (s == NULL)
		return;
	if (strcmp(s, "auto") == 0)
		field_set(f, obj, 0);
	else
		set_uint(w, f, y, obj);
}

/* Names as the RFCs have them, in small letters, or a number. */
void
set_dscp(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	const char *s = walk_scalar(w, y, "a name such as cs6, or a number");
	char path[YPATH_LEN];
	unsigned i;

	if (s == NULL)
		return;
	for (i = 0; i < f->nwords; i++) {
		if (f->words[i] != NULL && strcmp(s, f->words[i]) == 0) {
			field_set(f, obj, i);
			return;
		}
	}
	if (s[0] == '-' || (s[0] >= '0' && s[0] <= '9')) {
		set_uint(w, f, y, obj);
		return;
	}
	report_hint(report_add(w->r, "E008", y->at,
			"%s is \"%.60s\", not a DSCP",
			ynode_path(y, path, sizeof(path)), s),
	    "write cs0 to cs7, af11 to af43, va, ef, or 0 to 63");
}
