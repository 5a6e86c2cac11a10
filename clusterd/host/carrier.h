/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Asks the kernel whether a link of this node has a carrier. */

#ifndef CARRIER_H
#define CARRIER_H

#include "base/compat.h"

/* Opens the netlink socket, before the sandbox; -1 if that fails. */
int	 carrier_open(void);
/*
 * Can datagrams from our address to the peer's address leave this machine?
 * True if that is unknown, as for TIPC or with an fd of -1.
 */
bool	 carrier_detect(int fd, const char *ours, const char *theirs);

#endif /* CARRIER_H */
