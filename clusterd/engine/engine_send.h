/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The engine's messages to its parent and the log.  A failed send is fatal. */

#ifndef ENGINE_SEND_H
#define ENGINE_SEND_H

#include "core/node/node.h"
#include "ipc/ipc.h"

void	 engine_send_bytes(struct ipc *, uint32_t type, const void *, size_t);
void	 engine_send_text(struct ipc *, uint32_t type, const char *, size_t);
void	 engine_send_stopped(struct ipc *, const struct action *);
void	 engine_send_dying(struct ipc *, const struct action *); /* ACT_DIE */
/* ACT_MOUNT_PID */
void	 engine_send_mount(struct ipc *, const struct action *);
void	 engine_send_event(const struct action *); /* ACT_EVENT */
/* For the watchdog.  Call at least once per heartbeat. */
void	 engine_send_keepalives(struct ipc *, const struct node *);
void	 engine_send_guest_lease(struct ipc *, const struct node *);

#endif /* ENGINE_SEND_H */
