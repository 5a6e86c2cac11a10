/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The five abstract sockets to which corosync's libraries connect. */

#ifndef LISTENER_H
#define LISTENER_H

#include "base/loop.h"

/*
 * Listens on all five.  Call as root: clients check the user that has called
 * listen(2).  False: one is in use, which is logged.  Other errors are fatal.
 */
bool	 listener_open(void);
/* Accepts clients from now on. */
void	 listener_start(struct loop *);

#endif /* LISTENER_H */
