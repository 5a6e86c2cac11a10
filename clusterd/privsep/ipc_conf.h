/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Sends an M_REVISE message (words.h), in fragments if necessary. */

#ifndef IPC_CONF_H
#define IPC_CONF_H

#include "ipc/ipc.h"
#include "words.h"

/* 0, or -1 with errno. */
int	 ipc_conf_send(struct ipc *, const struct revision_msg *);

#endif /* IPC_CONF_H */
