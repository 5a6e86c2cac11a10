/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Asks the kernel whether a link or an interface of this node has a carrier. */

#ifndef CARRIER_H
#define CARRIER_H

#include "base/compat.h"

/* The verdict on a link without a route to its peer. */
enum carrier_route {
	CARRIER_ROUTE_NEEDED,	/* it has no carrier */
	CARRIER_ROUTE_OPTIONAL	/* the interface of our address decides */
};

/* Opens the netlink socket, before the sandbox; -1 if that fails. */
int	 carrier_open(void);
/*
 * Can datagrams from our address to the peer's address leave this machine?
 * True if that is unknown, as for TIPC or with an fd of -1.
 */
bool	 carrier_detect(int fd, const char *ours, const char *theirs,
	    enum carrier_route);
/* The same for an interface; true if the kernel does not list that index. */
bool	 carrier_detect_interface(int fd, uint32_t index);

#endif /* CARRIER_H */
