/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The process clusterd-corosync. */

#ifndef GATEWAY_H
#define GATEWAY_H

#include "base/loop.h"
#include "process/proc.h"

/* Call as root, with the channel to the parent at PROC_FD. */
void	 gateway_main(const struct proc_opts *) NORETURN;

/* listener.c: the five abstract sockets of corosync's libraries */

/*
 * Listens on all five.  Call as root: clients check the user that has called
 * listen(2).  False: one is in use, which is logged.  Other errors are fatal.
 */
bool	 listener_open(void);
/* Accepts clients from now on. */
void	 listener_start(struct loop *);

#endif /* GATEWAY_H */
