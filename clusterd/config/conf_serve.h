/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The cluster's name and the nodes' positions, as the gateway publishes them.
 * pacemaker's fence_scsi makes a node's reservation key from these two.  If a
 * key changed, a fence would remove another key or none, and report success.
 */

#ifndef CONF_SERVE_H
#define CONF_SERVE_H

#include "conf.h"

const char *conf_serve_name(const struct conf *);
/*
 * Counts from 1.  Nodes without the key get the lowest free positions, in the
 * order of their ids.
 */
unsigned conf_position(const struct conf *, const struct conf_node *);
/* True if both files serve, and a node's key differs; why has the remedy. */
bool	 conf_moves_keys(const struct conf *old, const struct conf *now,
	    char *why, size_t size);

#endif /* CONF_SERVE_H */
