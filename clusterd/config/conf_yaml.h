/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Between the sources that read cluster.yaml (CONF_SRCS), and its editor:
 * the text as a tree with positions (conf_yaml.c), the walk over it by the table
 * of fields (conf_schema.c), the readers of values (conf_value.c, conf_addr.c,
 * conf_fence.c, conf_qdevice.c) and the collector of errors (conf_error.c).
 */

#ifndef CONF_YAML_H
#define CONF_YAML_H

#include "conf_field.h"

#define CONF_BYTES_MAX	(1024 * 1024)
#define CONF_DEPTH_MAX	16
#define CONF_YNODES_MAX	20000
#define CONF_FOUND_MAX	256	/* kept before the first 20 are chosen */

/*
 * Collects errors in any order; report_finish() sorts them by position.
 */
struct report {
	unsigned	  n;
	unsigned	  nerrors;	/* also those not kept */
	unsigned	  nwarnings;
	unsigned	  new_spelling;	/* as in struct conf */
	struct conf_error e[CONF_FOUND_MAX];
	struct conf_error spare;	/* written when e is full */
};

/* A place in the text, from 1; endcol is behind the last character. */
struct yplace {
	unsigned line, col, endcol;
	unsigned used;	/* line of the alias that has copied the value, or 0 */
};

/*
 * Adds one error or warning; the code tells which.  The result is valid until
 * the next call, for report_fix() or report_hint().
 */
struct conf_error *report_add(struct report *, const char *code,
	    struct yplace, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* The way out: on a line of its own, or (short) behind the marker. */
void	 report_fix(struct conf_error *, const char *, ...) PRINTF_LIKE(2, 3);
void	 report_hint(struct conf_error *, const char *, ...) PRINTF_LIKE(2, 3);
/* Notes a spelling that clusterd 0.6.0 refuses. */
void	 report_spelling(struct report *, struct yplace);
void	 report_finish(struct report *, struct conf_errors *);

/*
 * The tree, with aliases and merges expanded.  Every node is owned by its tree
 * and lives as long.
 */
enum ykind { Y_SCALAR = 0, Y_SEQ, Y_MAP };

struct ynode {
	enum ykind		 kind;
	bool			 plain;	/* a scalar without quotes */
	bool			 flow;	/* a map or list in brackets */
	bool			 merged; /* into its map, by the key << */
	struct yplace		 at;	/* of a copy: that of the original */
	struct yplace		 alias;	/* of the *name that it replaces */
	struct yplace		 end;	/* behind its last character */
	char			*anchor; /* its &name, or NULL */
	char			*text;	/* scalar: NUL-terminated; else NULL */
	struct ynode		*parent;	/* NULL: the root */
	struct ynode		*key;	/* of a value in a map; else NULL */
	unsigned		 index;	/* among the items of the parent */
	unsigned		 nitems;
	STAILQ_HEAD(, ynode)	 items;	/* values of a map, entries of a list */
	/* Its last entry and the entry before it, as written: also a <<. */
	struct ynode		*last, *before;
	STAILQ_ENTRY(ynode)	 entry;
	SLIST_ENTRY(ynode)	 anchors;
	STAILQ_ENTRY(ynode)	 all;
};

struct ytree {
	struct ynode		*root;	/* NULL: no document */
	unsigned		 nnodes;
	STAILQ_HEAD(, ynode)	 all;
};

/* Reads the text; false when it is no YAML of the kind we take (reported). */
bool	 ytree_load(struct ytree *, const char *text, size_t len,
	    struct report *);
void	 ytree_free(struct ytree *);
/* The value of a key in a map, or NULL. */
struct ynode *ynode_get(const struct ynode *, const char *key);
/*
 * Follows "nodes.beta.links[1]" from the root as far as it goes; *exact says
 * whether that was to its end.
 */
struct ynode *ynode_find(struct ynode *root, const char *path, bool *exact);
/* The same path of a node, clipped to size; returns buf. */
#define YPATH_LEN	160
const char *ynode_path(const struct ynode *, char *buf, size_t size);
/* Where to point for a node: its text if it is a scalar, else its key. */
struct yplace ynode_place(const struct ynode *);
/* Has it an anchor, or did an alias copy it?  Then it may be a secret. */
bool	 ynode_is_shared(const struct ynode *);
/* The text of a scalar for a message: "..." if the scalar is shared. */
const char *ynode_show(const struct ynode *);
/* Is it an empty value, ~ or null? */
bool	 ynode_is_null(const struct ynode *);

/* conf_hide.c: a line by its number, from 1, without its end; NULL: none. */
const char *conf_line(const char *text, size_t len, unsigned line,
	    size_t *linelen);
/* conf_typed.c: what may have made a text unreadable that shows on this line. */
struct conf_typed {
	struct yplace	 at;
	const char	*what, *fix;
};
bool	 conf_typed(const char *text, size_t len, unsigned line,
	    struct conf_typed *);
/* Bytes of a space that is none to YAML; 0: it is something else. */
size_t	 conf_foreign_space(const char *p, const char *end);
/* Bytes of the mark that some editors write before a text. */
size_t	 conf_bom_len(const char *text, size_t len);
/*
 * Whether it must not be shown, and how many bytes of a key may be; strange: also
 * of one that does not look like a name.
 */
bool	 conf_line_hidden(const char *text, size_t len, unsigned line);
int	 conf_key_shown(const char *key, bool strange);

struct walk {
	struct conf	*c;
	struct report	*r;
	struct ynode	*root;
};

/* Every key in the order of the table, and what is missing or unknown. */
void	 walk_map(struct walk *, const struct ynode *, const struct field *,
	    void *obj);
/* One value, with the reader for its form or kind. */
void	 walk_value(struct walk *, const struct field *, const struct ynode *,
	    void *obj);
/* The node is of this kind, or E005 and false. */
bool	 walk_kind(struct walk *, const struct ynode *, enum ykind,
	    const char *needs);
/* Its text when it is a scalar with a value, or E005 and NULL. */
const char *walk_scalar(struct walk *, const struct ynode *,
	    const char *needs);
/* Is it this word, in any case? */
bool	 walk_word(struct walk *, const struct ynode *, const char *word);
/* Reports an entry << that could not be merged; false for any other entry. */
bool	 walk_bad_merge(struct walk *, const struct ynode *);
/* Is it a single value, which stands for a list with that item? */
bool	 walk_single(struct walk *, const struct ynode *);
/* At most max items, or E007 and false. */
bool	 walk_count(struct walk *, const struct ynode *, unsigned max);
/* A list that can be read, or an error and false.  Then there is room. */
bool	 walk_list(struct walk *, const struct field *, const struct ynode *,
	    void *obj);
/* The key of an item as its name, which the first row is about. */
void	 walk_name(struct walk *, const struct ynode *, const struct field *,
	    void *obj);

/*
 * Readers, each with the key's row, its value, and the structure that has the
 * member.
 */
#define SETTER(name) \
	void name(struct walk *, const struct field *, const struct ynode *, \
	    void *)

/* conf_value.c: by kind; dscp and mtu are numbers with names. */
SETTER(set_bool);
SETTER(set_uint);
SETTER(set_duration);
SETTER(set_word);
SETTER(set_text);
SETTER(set_file);
SETTER(set_dscp);
SETTER(set_mtu);
/* conf_addr.c: one address; W030 over all links. */
SETTER(set_addr);
SETTER(set_prefixed);
void	 addr_check(struct walk *);
/* conf_qdevice.c: `quorum.device:`. */
SETTER(set_qdevice);
SETTER(set_run);
/* conf_fence.c: `fencing:`, after the nodes. */
SETTER(set_fencing);
SETTER(set_options);
SETTER(set_hidden);
SETTER(set_targets);
SETTER(set_levels);

/* conf_schema.c: the whole file. */
void	 schema_walk(struct walk *);

#endif /* CONF_YAML_H */
