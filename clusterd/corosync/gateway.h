/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The process clusterd-corosync. */

#ifndef GATEWAY_H
#define GATEWAY_H

#include "process/proc.h"

/* Call as root, with the channel to the parent at PROC_FD. */
void	 gateway_main(const struct proc_opts *) NORETURN;

#endif /* GATEWAY_H */
