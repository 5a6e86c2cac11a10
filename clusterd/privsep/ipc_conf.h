/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Sends an M_REVISE message (words.h), in fragments if necessary. */

#ifndef IPC_CONF_H
#define IPC_CONF_H

#include "config/conf_pipe.h"
#include "ipc/proto.h"
#include "words.h"

/* 0, or -1 with errno. */
static inline int
ipc_conf_send(struct ipc *ipc, const struct revision_msg *word)
{
	struct wbuf w;

	wbuf_init(&w, WORDS_REVISE_MAX);
	words_revise_put(&w, word);
	return conf_send(ipc, M_REVISE, &w);
}

#endif /* IPC_CONF_H */
