/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Names of nodes in lines for people, and what becomes of a line that is too
 * long: nothing is left out unsaid.
 */

#ifndef CORE_NAMES_H
#define CORE_NAMES_H

#include "config/conf.h"

struct event;

enum { NAMES_SHOWN = 16 };	/* of one list */

/* The name of a node that is configured, or was; else NULL. */
const char *names_of(const struct conf *, uint16_t node);
/* The reverse; 0: there is none. */
uint16_t names_id(const struct conf *, const char *name);
/*
 * The name for a message, or "node ID" if the node is unknown or conf is NULL.  The
 * string lasts until the end of the expression.
 */
#define node_name(conf, node) (names_get_label(conf, node).text)
struct node_label {
	char	 text[CONF_NAME_MAX + 1];
};
struct node_label names_get_label(const struct conf *, uint16_t node);
/* Earlier releases send "node ID" in the cause of a view: this inserts the names. */
void	 names_translate(const struct conf *, const char *text, char *out,
	    size_t size);
/* "alpha, beta and 3 more", with as many names as fit. */
void	 names_list(const struct conf *, const uint16_t *ids, unsigned n,
	    const char *between, char *text, size_t size);
/* Copies text, as far as there is room; a command at its end is kept. */
void	 names_fit(const char *text, char *out, size_t size);
/* What an event says in words, without a NUL. */
void	 names_told(const struct event *, char *text, size_t size);
/* text, which fills all of size, goes on: it gets " ..." behind a whole word. */
void	 names_cut(char *text, size_t size);

#endif /* CORE_NAMES_H */
