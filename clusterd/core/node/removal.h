/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Nodes that were removed from cluster.yaml: the remaining nodes' record of
 * them, and a node's reaction to the notice of its own removal.
 */

#ifndef CORE_REMOVAL_H
#define CORE_REMOVAL_H

#include "config/conf.h"
#include "core/common/bus.h"

struct node;
struct removal;

/* Call after creating the link layer.  has_past: as in node_config. */
struct removal *removal_new(struct node *, bool has_past);
void	 removal_free(struct removal *);
/* Requests the stored record; removal_loaded() takes each EV_PAST of it. */
void	 removal_start(struct removal *);
void	 removal_loaded(struct removal *, const void *, size_t);
/* The configuration has changed; call before the link layer applies it. */
void	 removal_conf(struct removal *, const struct conf *old);
/* NOTE_STRANGER, NOTE_REMOVED */
void	 removal_note(struct removal *, const struct note *);
/* Call in each step. */
void	 removal_step(struct removal *);
uint64_t removal_deadline(const struct removal *);
/* If this node is kept out: the reason, and the remedy, for the operator. */
bool	 removal_why(const struct removal *, char *text, size_t size);
void	 removal_next(const struct removal *, char *text, size_t size);

#endif /* CORE_REMOVAL_H */
