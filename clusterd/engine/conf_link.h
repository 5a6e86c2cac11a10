/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The engine's messages to and from the parent about cluster.yaml. */

#ifndef CONF_LINK_H
#define CONF_LINK_H

#include "core/node/node.h"
#include "ipc/ipc.h"

/* ACT_RELOAD, ACT_REVISE_CHECK, ACT_REVISE_DROP */
void	 conf_link_send(struct ipc *parent, const struct action *);
/*
 * Turns M_RELOAD_ASKED, M_RELOAD_ROW, M_RELOADED, M_CONF_EDITED and M_REVISE
 * into events; false for other types.  input is NULL before the node starts.
 */
bool	 conf_link_message(const struct msg *, void (*input)(struct event *));

/* ACT_REVISE.  Returns the new configuration, or NULL if it is unchanged. */
struct conf *conf_link_apply(struct ipc *parent, const struct action *);
/* Supplies the active text before the node starts. */
void	 conf_link_start(struct node_config *);

#endif /* CONF_LINK_H */
