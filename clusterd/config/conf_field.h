/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The one table of what a configuration has.  A row is a member of its
 * structure: how its key is called, what it may be, and how it is written.  The
 * reader of the file, the normal form, the bytes between processes and
 * conf_valid() all go by the rows, so a new key is a new row.
 */

#ifndef CONF_FIELD_H
#define CONF_FIELD_H

#include "conf.h"

enum field_kind {
	F_NONE = 0,	/* no member: a key that only stands in the file */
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
	F_NAMED		/* a list of structures, in the file a map by name */
};

/* What the file writes in a way of its own. */
enum field_form {
	FORM_KIND = 0,	/* as the kind says */
	FORM_SCHEMA, FORM_LINKS, FORM_DSCP, FORM_MTU, FORM_DETECT, FORM_TIE,
	FORM_QDEVICE, FORM_RUN, FORM_FENCING, FORM_OPTIONS, FORM_HIDDEN,
	FORM_TARGETS, FORM_LEVELS, FORM_MAX
};

/* What a text must be like, and what is said when it is not. */
struct shape {
	bool		(*ok)(const char *);
	const char	 *code;
	const char	 *rule;		/* "it needs ..." */
	const char	 *what;		/* of the key of a map: "cannot be ..." */
};

struct field {
	const char	 *name;		/* "": no key; NULL ends a table */
	enum field_kind	  kind;
	enum field_form	  form;
	size_t		  off;		/* of the member in its structure */
	size_t		  size;		/* of it, or of one item */
	uint64_t	  min, max;	/* of the value, or of items */
	uint64_t	  preset;	/* what it is without the key */
	const char	 *example;	/* the key is required: a line to write */
	const char	 *unless;	/* ... but not beside this key */
	/* Its preset (mostly zero) or "" is allowed, whatever the range, and
	   then the normal form has no such key.  Every key that is newer than
	   the first version is like that, or its nodes would see another
	   configuration (conf_hash()). */
	bool		  optional;
	bool		  quorum;	/* may differ between nodes: not hashed */
	bool		  secret;	/* errors do not show the value */
	bool		  owned;	/* a list that is allocated */
	unsigned	  nwords;
	const char *const *words;	/* by value, with gaps; also of numbers */
	const struct shape *shape;	/* of texts */
	const struct field *sub;	/* of a map, or of one item of a list */
	/* Lists: where the length is, and the order of the items. */
	size_t		  count;
	int		(*order)(const void *, const void *);
	const char	 *needs;	/* "it needs ..." */
	const char	 *empty, *fill;	/* with too few items: why that is wrong,
					   and what to write */
};

#define MEMBER(s, m)	.off = offsetof(struct s, m), \
			.size = sizeof(((struct s *)NULL)->m)

extern const struct field conf_fields[];	/* all of struct conf */
extern const struct field conf_quorum_fields[];
extern const struct field conf_qdevice_fields[];
extern const struct field conf_device_fields[];
extern const struct field conf_level_fields[];
extern const struct shape conf_path_shape, conf_line_shape, conf_node_shape;

uint64_t field_get(const struct field *, const void *obj);
/* The ranges keep values within their members. */
void	 field_set(const struct field *, void *obj, uint64_t);
/* The word that stands for the value, or NULL. */
const char *field_word(const struct field *, uint64_t);
/* Lists: how long one is, and an item of it. */
unsigned field_count(const struct field *, const void *obj);
const void *field_item(const struct field *, const void *obj, unsigned);
/* Empties it, with room for n items; false: out of memory. */
bool	 field_room(const struct field *, void *obj, unsigned n);
/* The first item; one more, to be filled in. */
void	*field_first(const struct field *, void *obj);
void	*field_add(const struct field *, void *obj);
/* Values as they are without any key, for one structure. */
void	 field_preset(const struct field *, void *obj);

/* conf_msg.c: one structure as bytes, by its whole table. */
void	 field_encode(const struct field *, const void *obj, bool secrets,
	    struct wbuf *);

/* Whose value is in no hash.  The first version took fewer names for secrets, and
   its nodes must find the same hash: this list never changes. */
bool	 conf_option_unhashed(const char *name);

/* conf_print.c: digits behind a 0, which some take for another number. */
bool	 conf_text_octal(const char *);
/* conf_print.c: one text as it stands in YAML, with quotes if need be. */
void	 conf_print_text(struct wbuf *, const char *);

#endif /* CONF_FIELD_H */
