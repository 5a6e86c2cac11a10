/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The configuration's schema.  Each row describes a structure member: its key,
 * valid values and syntax.  The parser, the normal form, the IPC encoding and
 * conf_valid() all use these rows, so a new key needs only a new row.
 */

#ifndef CONF_FIELD_H
#define CONF_FIELD_H

#include "conf.h"

enum field_kind {
	F_NONE = 0,	/* a key without a member */
	F_BOOL,
	F_UINT,
	F_TIME,		/* a duration, in us */
	F_WORD,		/* an enum, in the order of its words */
	F_NAME,		/* a text that needs no quotes */
	F_TEXT,
	F_FILE,		/* a text, written {file: TEXT} */
	F_ADDR,
	F_MAP,		/* a section: more rows for the same structure */
	F_LIST,
	F_NAMED		/* a list of structures; in YAML, a map by name */
};

/* Keys with a special syntax. */
enum field_form {
	FORM_KIND = 0,	/* the default syntax of the kind */
	FORM_SCHEMA, FORM_LINKS, FORM_DSCP, FORM_MTU, FORM_DETECT, FORM_TIE,
	FORM_QDEVICE, FORM_RUN, FORM_FENCING, FORM_OPTIONS, FORM_HIDDEN,
	FORM_TARGETS, FORM_LEVELS, FORM_PROVIDER, FORM_FS_NODES,
	FORM_PREFERRED, FORM_ONE_OR_MORE, FORM_UNIT, FORM_PREFIXED, FORM_MAX
};

/* A validator for strings, with its error message. */
struct shape {
	bool		(*ok)(const char *);
	const char	 *code;
	const char	 *rule;		/* "it needs ..." */
	const char	 *what;		/* for map keys: "cannot be ..." */
};

struct field {
	const char	 *name;		/* "": no key; NULL ends a table */
	enum field_kind	  kind;
	enum field_form	  form;
	size_t		  off;		/* of the member in its structure */
	size_t		  size;		/* of the member, or of one item */
	uint64_t	  min, max;	/* of the value or the item count */
	uint64_t	  preset;	/* default value */
	const char	 *example;	/* set if required: a sample line */
	const char	 *unless;	/* not required if this key is set */
	/*
	 * The default (usually zero) or "" is valid regardless of the range,
	 * and the normal form omits it.  Keys added since the first version
	 * must be optional, or old nodes would compute a different conf_hash().
	 */
	bool		  optional;
	bool		  quorum;	/* may differ by node: not hashed */
	bool		  secret;	/* errors do not show the value */
	bool		  owned;	/* the list is heap-allocated */
	unsigned	  nwords;
	const char *const *words;	/* keywords by value, with gaps */
	const struct shape *shape;	/* of texts */
	const struct field *sub;	/* rows of a map or list item */
	/* Lists: the offset of the length, and the sort order. */
	size_t		  count;
	int		(*order)(const void *, const void *);
	const char	 *needs;	/* "it needs ..." */
	/* Error and fix for a list with too few items. */
	const char	 *empty, *fill;
};

#define MEMBER(s, m)	.off = offsetof(struct s, m), \
			.size = sizeof(((struct s *)NULL)->m)

extern const struct field conf_fields[];	/* all of struct conf */
extern const struct field conf_quorum_fields[];
extern const struct field conf_qdevice_fields[];
extern const struct field conf_provider_fields[];
extern const struct field conf_device_fields[];
extern const struct field conf_level_fields[];
extern const struct field conf_service_fields[];
extern const struct shape conf_path_shape, conf_line_shape, conf_node_shape;

uint64_t field_get(const struct field *, const void *obj);
/* The value must be in the row's range, so that it fits the member. */
void	 field_set(const struct field *, void *obj, uint64_t);
/* The keyword for the value, or NULL. */
const char *field_word(const struct field *, uint64_t);
/* A list's length, and one of its items. */
unsigned field_count(const struct field *, const void *obj);
const void *field_item(const struct field *, const void *obj, unsigned);
/* Empties a list and reserves n items; false: out of memory. */
bool	 field_reserve(const struct field *, void *obj, unsigned n);
/* The first item; a newly appended item. */
void	*field_first(const struct field *, void *obj);
void	*field_add(const struct field *, void *obj);
/* Sets the defaults of one structure. */
void	 field_preset(const struct field *, void *obj);

/* conf_msg.c: encodes one structure. */
void	 field_encode(const struct field *, const void *obj, bool secrets,
	    struct wbuf *);

/*
 * Options whose values are not hashed.  This list must never change: the first
 * version knew fewer secret names, and must compute the same hash.
 */
bool	 conf_option_unhashed(const char *name);

/* conf_print.c: digits with a leading 0, which some parsers read as octal. */
bool	 conf_text_octal(const char *);

#endif /* CONF_FIELD_H */
