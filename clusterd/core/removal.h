/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Nodes that were removed from cluster.yaml: the record of them on a node that remains,
 * and what a node does that is told of its own removal.
 */

#ifndef CORE_REMOVAL_H
#define CORE_REMOVAL_H

#include "config/conf.h"
#include "core/common/bus.h"

struct node;
struct removal;

/* After the link layer; has_past: as in node_config.  NULL when memory is out. */
struct removal *removal_new(struct node *, bool has_past);
void	 removal_free(struct removal *);
/* Asks the disk for the record; removal_loaded() takes each EV_PAST of it. */
void	 removal_start(struct removal *);
void	 removal_loaded(struct removal *, const void *, size_t);
/* The node has another configuration; the link layer does not know yet. */
void	 removal_conf(struct removal *, const struct conf *old);
/* NOTE_STRANGER, NOTE_REMOVED */
void	 removal_note(struct removal *, const struct note *);
/* In each step. */
void	 removal_look(struct removal *);
uint64_t removal_deadline(const struct removal *);
/* Is this node kept out?  Then the fact and the remedy, for people. */
bool	 removal_why(const struct removal *, char *text, size_t size);
void	 removal_next(const struct removal *, char *text, size_t size);

#endif /* CORE_REMOVAL_H */
