/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "config/conf_pipe.h"
#include "ipc/proto.h"
#include "ipc_conf.h"

int
ipc_conf_send(struct ipc *ipc, const struct revision_msg *word)
{
	struct wbuf w;

	wbuf_init(&w, WORDS_REVISE_MAX);
	words_revise_put(&w, word);
	return conf_send(ipc, M_REVISE, &w);
}
