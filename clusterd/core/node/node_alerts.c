/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Keeps the status of this node's alerts, for show_alerts.c. */

#include "node_internal.h"

void
node_note_alerts(struct node *n, const struct event *ev)
{
	if (n->alerts.fault[0] == '\0')
		n->alerts_since = n->now;
	n->alerts_heard = n->now;
	(void)alerts_get_status(ev->data, ev->len, &n->alerts);
}
