/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Storage fences, and their effect on a dead node; in conf_check_fence.c. */

#ifndef CONF_STORAGE_H
#define CONF_STORAGE_H

#include "conf.h"

/* The option "devices" of such a device; NULL if it is unset or in a file. */
const char *conf_storage_disks(const struct conf_device *);
/* Does the level fence by reservations alone? */
bool	 conf_is_storage_level(const struct conf *, const struct conf_level *);

/* The resources that other nodes take over without an operator, ascending. */
enum freed {
	FREES_NOTHING,
	FREES_VOLUMES,
	FREES_ALL	/* volumes, services and jobs */
};

/*
 * The best result of the node's levels if the node has lost power, or hangs.
 * storage_agent is an agent whose metadata has shown a storage fence, or NULL.
 */
enum freed conf_fence_frees(const struct conf *, const struct conf_node *,
	    const char *storage_agent);
/* Why a level leaves services and jobs waiting; not for FREES_ALL. */
const char *conf_explain_freed(enum freed);
/* The step that gives a node a level with FREES_ALL. */
const char *conf_advise_level(bool two_node);
/* Seconds before the node's first level starts to switch it off. */
unsigned conf_head_start(const struct conf *, const struct conf_node *);

#endif /* CONF_STORAGE_H */
