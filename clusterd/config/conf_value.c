/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Single values of the file: numbers, switches, durations, words, texts.
 * The key's type decides what a text means, so quotes and case do not matter.
 * A spelling with two meanings is refused: a leading zero, or a bare number where
 * a unit decides.  Each spelling that 0.6.0 refuses calls report_spelling().
 */

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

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
	if (ynode_is_null(y))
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

bool
walk_word(struct walk *w, const struct ynode *y, const char *word)
{
	if (y->kind != Y_SCALAR || strcasecmp(y->text, word) != 0)
		return false;
	if (strcmp(y->text, word) != 0)
		report_spelling(w->r, y->at);
	return true;
}

bool
walk_bad_merge(struct walk *w, const struct ynode *y)
{
	if (strcmp(y->key->text, "<<") != 0 || !y->key->plain)
		return false;
	/* A second << has its error already. */
	if (y->kind == Y_MAP)
		return true;
	report_fix(report_add(w->r, "E003", y->at,
		       "a merge key (<<) needs a map, or a list of maps"),
	    "write <<: *NAME, where &NAME stands before a map");
	return true;
}

bool
walk_single(struct walk *w, const struct ynode *y)
{
	/* With a comma or a blank, it is a list that lacks its brackets. */
	if (y->kind != Y_SCALAR || y->text[0] == '\0' ||
	    strpbrk(y->text, ", ") != NULL)
		return false;
	report_spelling(w->r, y->at);
	return true;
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
	const char *shown = ynode_show(y->key);
	struct conf_error *e;

	if (walk_bad_merge(w, y))
		return;
	if (f->shape->ok(y->key->text) &&
	    strlcpy((char *)obj + f->off, y->key->text, f->size) < f->size) {
		mistaken(w, y->key);
		return;
	}
	e = report_add(w->r, f->shape->code, y->key->at,
	    "\"%.*s\" cannot be %s", conf_key_shown(shown, true), shown,
	    f->shape->what);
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

/* 010 is eight to one YAML version and ten to the next. */
static bool
refuse_zero(struct walk *w, const struct ynode *y)
{
	char path[YPATH_LEN];

	if (y->text[0] != '0' || !isdigit((uint8_t)y->text[1]))
		return false;
	report_hint(report_add(w->r, "E005", y->at,
			"%s has a leading zero, so it may be octal or decimal",
			ynode_path(y, path, sizeof(path))),
	    "write a decimal number without that zero");
	return true;
}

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
	if (s == NULL || refuse_zero(w, y))
		return;
	if (!y->plain)
		report_spelling(w->r, y->at);
	ynode_path(y, path, sizeof(path));
	minus = s[0] == '-';
	if (!digits(s + minus, strlen(s + minus), &v)) {
		e = report_add(w->r, "E005", y->at,
		    "%s is \"%.60s\", not a plain number", path, ynode_show(y));
		report_hint(e, "write %llu to %llu", (unsigned long long)f->min,
		    (unsigned long long)f->max);
		return;
	}
	if (minus || v < f->min || v > f->max) {
		e = report_add(w->r, "E007", y->at, "%s is %s, out of range",
		    path, ynode_show(y));
		report_hint(e, "write %llu to %llu", (unsigned long long)f->min,
		    (unsigned long long)f->max);
		return;
	}
	field_set(f, obj, v);
}

/* The words of YAML 1.1. */
void
set_bool(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	static const char *const words[] = { "false", "true", "no", "yes",
		"off", "on", "n", "y" };
	char path[YPATH_LEN];

	if (walk_scalar(w, y, "true or false") == NULL)
		return;
	for (size_t i = 0; i < NITEMS(words); i++) {
		if (!walk_word(w, y, words[i]))
			continue;
		if (i > 1 || !y->plain)
			report_spelling(w->r, y->at);
		field_set(f, obj, i % 2);
		return;
	}
	report_hint(report_add(w->r, "E005", y->at,
			"%s is \"%.60s\", not true or false",
			ynode_path(y, path, sizeof(path)), ynode_show(y)),
	    "write true or false");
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
	const char *shown = ynode_show(y);
	char path[YPATH_LEN];
	struct conf_error *e;

	ynode_path(y, path, sizeof(path));
	if (ndigits > 0 && ndigits <= 12 && y->text[ndigits] == '\0') {
		e = report_add(w->r, "E006", y->at, "%s needs a unit", path);
		report_hint(e, "write %sms (or %ss)", shown, shown);
	} else if (ndigits > 0 && y->text[ndigits] != '.') {
		e = report_add(w->r, "E006", y->at,
		    "%s is \"%.60s\", which has no known unit", path, shown);
		report_hint(e, "the units are us, ms, s, m, h");
	} else {
		e = report_add(w->r, "E005", y->at,
		    "%s is \"%.60s\", not a duration", path, shown);
		report_hint(e, "write a whole number and a unit, as in 300ms");
	}
}

/* Returns 0 if the text is no unit.  To systemd, M is a month. */
static uint64_t
read_unit(struct walk *w, const struct ynode *y, const char *text)
{
	const char *unit = text + strspn(text, " ");

	for (size_t i = 0; i < NITEMS(duration_units); i++) {
		if (strcasecmp(unit, duration_units[i].name) != 0 ||
		    strcmp(unit, "M") == 0)
			continue;
		if (strcmp(text, duration_units[i].name) != 0)
			report_spelling(w->r, y->at);
		return duration_units[i].us;
	}
	return 0;
}

/* The file needs a unit, since many of its durations are milliseconds. */
void
set_duration(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN], lo[32], hi[32];
	const char *s;
	uint64_t v = 0, unit;
	size_t n;

	s = walk_scalar(w, y, "a duration such as 300ms");
	if (s == NULL || refuse_zero(w, y))
		return;
	n = strspn(s, "0123456789");
	unit = read_unit(w, y, s + n);
	if (unit == 0 || !digits(s, n, &v)) {
		no_duration(w, y, n);
		return;
	}
	v = v > UINT64_MAX / unit ? UINT64_MAX : v * unit;
	if (v > f->max || v < f->min) {
		format_duration(lo, sizeof(lo), f->min);
		format_duration(hi, sizeof(hi), f->max);
		report_hint(report_add(w->r, "E007", y->at,
				"%s is %s, out of range",
				ynode_path(y, path, sizeof(path)),
				ynode_show(y)),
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
		if (walk_word(w, y, f->words[i])) {
			field_set(f, obj, i);
			return;
		}
		if (spelling_closer(s, f->words[i], &best))
			near = f->words[i];
		strlcat(all, i == 0 ? "" : ", ", sizeof(all));
		strlcat(all, f->words[i], sizeof(all));
	}
	e = report_add(w->r, "E008", y->at, "%s is \"%.60s\", not one of: %s",
	    ynode_path(y, path, sizeof(path)), ynode_show(y), all);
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
		    path, f->secret ? "" : "\"",
		    f->secret ? "unfit" : ynode_show(y), f->secret ? "" : "\"");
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
	if (walk_word(w, y, "auto"))
		field_set(f, obj, 0);
	else
		set_uint(w, f, y, obj);
}

/* Names as the RFCs have them, or a number. */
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
		if (f->words[i] != NULL && walk_word(w, y, f->words[i])) {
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
			ynode_path(y, path, sizeof(path)), ynode_show(y)),
	    "write cs0 to cs7, af11 to af43, va, ef, or 0 to 63");
}
