/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Asks the kernel whether a link or an interface of this node has a carrier. */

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
/* The same for an interface; true if the kernel does not list that index. */
bool	 carrier_detect_interface(int fd, uint32_t index);

#endif /* CARRIER_H */
