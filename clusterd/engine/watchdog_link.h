/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Sends the engine's keepalives to the parent, which feeds the watchdog. */

#ifndef WATCHDOG_LINK_H
#define WATCHDOG_LINK_H

#include "core/node/node.h"
#include "ipc/ipc.h"

/* Call at least once per heartbeat. */
void	 watchdog_link_send(struct ipc *parent, const struct node *);

#endif /* WATCHDOG_LINK_H */
