/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The transports of a configuration's links. */

#ifndef CONF_LINKS_H
#define CONF_LINKS_H

#include "base/transport.h"
#include "conf.h"

struct check;

/* All nodes use the same transport on a link. */
const struct transport *conf_transport(const struct conf *, unsigned link);
/* The number of the first link over IP, or over TIPC; -1 if there is none. */
int	 conf_ip_link(const struct conf *);
int	 conf_tipc_link(const struct conf *);
/* Like conf_addr_ok(), and also accepts the addresses of other transports. */
bool	 conf_link_ok(const char *);
/* Part of conf_check(): the port, and the settings that need IP. */
void	 conf_check_transports(struct check *);

#endif /* CONF_LINKS_H */
