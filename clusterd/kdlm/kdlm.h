/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The event loop of clusterd-kdlm, for main.c. */

#ifndef KDLM_KDLM_H
#define KDLM_KDLM_H

#include <sys/socket.h>

#include "ipc/msg.h"

#define IDLE_MS 1000

/* Connects to clusterd and the kernel, and enters the sandbox. */
void	 kdlm_begin(const char *socket, struct msgchan *parent,
	    const struct sockaddr_storage *(*address)(uint32_t node));
void	 kdlm_poll(void);
/* Exits, unless the kernel still uses a lockspace. */
void	 kdlm_stop(void);

#endif /* KDLM_KDLM_H */
