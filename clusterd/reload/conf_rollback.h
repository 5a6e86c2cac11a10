/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of `reload --confirm` (conf_confirm.h): starts a trial, and
 * proposes the rollback at its timeout.  Every node does so; the total order
 * decides.
 */

#ifndef CONF_ROLLBACK_H
#define CONF_ROLLBACK_H

#include "base/loop.h"
#include "setup.h"
#include "reload.h"
#include "revisions.h"

struct conf_rollback;

/* back proposes this text in place of the active one. */
struct conf_rollback *conf_rollback_new(struct loop *,
	    const struct parent_setup *, const struct revisions *,
	    void (*back)(void *arg, const struct reload_file *), void *arg);
void	 conf_rollback_free(struct conf_rollback *);
/* Restarts the timer; call it whenever a text is activated. */
void	 conf_rollback_arm(struct conf_rollback *);
/* This node's number of the revision before the trial; 0 if it lacks that. */
unsigned conf_rollback_find(const struct conf_rollback *);

/* The active configuration without the old links that a trial adds. */
struct conf *conf_rollback_plain(const struct parent_setup *);
/* Compares with the active text, ignoring the trial lines of both. */
bool	 conf_rollback_same(const struct parent_setup *,
	    const struct reload_file *);
/* Whether this is the text that a rollback restores. */
bool	 conf_rollback_restores(const struct parent_setup *,
	    const struct reload_file *);
/*
 * Turns the loaded file into a trial of the given length, such as "60s".
 * Returns false with the reason in why.
 */
bool	 conf_rollback_begin(const struct parent_setup *, const char *how_long,
	    struct reload_file *, char *why, size_t size);

#endif /* CONF_ROLLBACK_H */
