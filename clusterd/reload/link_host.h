/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Compares the links of a configuration with this machine. */

#ifndef LINK_HOST_H
#define LINK_HOST_H

#include "config/conf.h"

/* Does this machine have one of the node's IP addresses now? */
bool	 link_host_has_address(const struct conf_node *);
/*
 * The node that has this machine's host name, with or without its domain.  NULL
 * if there is none, or if all links use IP, whose addresses identify a machine.
 */
const struct conf_node *link_host_named(const struct conf *);
/* Is this machine the node, by an address or by its name? */
bool	 link_host_is(const struct conf *, const struct conf_node *);
/* False, with cause and remedy, if this machine lacks a link's transport. */
bool	 link_host_usable(const struct conf *, char *why, size_t size);
/* Warns of a missing transport, and about TIPC's bearers. */
void	 link_host_check(const struct conf *, void (*report)(void *,
	    const struct conf_finding *), void *);

#endif /* LINK_HOST_H */
