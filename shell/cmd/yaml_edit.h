/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Changes a YAML text at the parser's positions, so that its comments and its
 * layout stay.  Paths are those of ynode_find(); "" is the root.
 *
 * yaml_edit.1  Each change is also made in the tree.  It succeeds only if the
 *              new text parses to that tree, so no other value has changed.
 * yaml_edit.2  That tree is expanded.  So a change fails inside a value that an
 *              alias shares or a merge has brought.  A map's own key can still
 *              override a merged one, and an alias can be replaced or dropped.
 */

#ifndef YAML_EDIT_H
#define YAML_EDIT_H

#include "config/conf_yaml.h"

struct yaml_edit {
	struct wbuf	 text;		/* a NUL follows it */
	struct ytree	 tree;		/* each change replaces its nodes */
	bool		 failed;	/* then no further change is made */
};

void	 yaml_edit_open(struct yaml_edit *, const char *text, size_t len);
void	 yaml_edit_close(struct yaml_edit *);
/* NULL if the text lacks that path. */
struct ynode *yaml_edit_find(const struct yaml_edit *, const char *fmt, ...)
	    PRINTF_LIKE(2, 3);
/*
 * Replaces the key's value, which must be a scalar.  A new key is put behind
 * the entry after, or at the end if that is NULL.  key and value are YAML in
 * flow style.
 */
void	 yaml_edit_set(struct yaml_edit *, struct ynode *map,
	    struct ynode *after, const char *key, const char *value);
/* Drops an entry, and each map or list that becomes empty.  NULL is ignored. */
void	 yaml_edit_drop(struct yaml_edit *, struct ynode *);

#endif /* YAML_EDIT_H */
