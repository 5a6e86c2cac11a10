/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Keeps the gateway's last status for the query "gateway", and logs changes. */

#include "core/show/show_row.h"
#include "node_internal.h"

static void
log_change(struct node *n, const struct gateway_status *was)
{
	const struct gateway_status *s = &n->gateway;

	if (s->phase == GATEWAY_DOWN && s->why[0] != '\0')
		bus_event(&n->bus, EVK_GROUP, EVL_WARN, "gateway: down: %s",
		    s->why);
	else if (s->phase == GATEWAY_OFF)
		bus_event(&n->bus, EVK_GROUP, EVL_INFO, "gateway: off: %s",
		    s->why);
	else if (s->phase == GATEWAY_DOWN && was->phase != GATEWAY_DOWN &&
	    was->phase != GATEWAY_OFF)
		bus_event(&n->bus, EVK_GROUP, EVL_INFO, "gateway: stopped");
	else if (s->phase == GATEWAY_ALONE || s->phase == GATEWAY_RING)
		bus_event(&n->bus, EVK_GROUP, EVL_INFO,
		    "gateway: ring %llu of %u node%s, %s quorum",
		    (unsigned long long)s->ring, s->nodes,
		    s->nodes == 1 ? "" : "s", s->quorate ? "with" : "without");
}

void
node_gateway_event(struct node *n, const struct event *ev)
{
	struct gateway_status was = n->gateway;

	if (!gateway_status_get(ev->data, ev->len, &n->gateway) ||
	    !gateway_status_changed(&was, &n->gateway))
		return;
	n->gateway_since = n->now;
	log_change(n, &was);
}

/* No row without "serve". */
void
show_gateway(struct show *s)
{
	static const char *const states[GATEWAY_PHASES] = { "down", "alone",
		"forming", "ring", "off" };
	const struct node *nd = s->nd;
	const struct gateway_status *g = &nd->gateway;
	bool starts = g->phase == GATEWAY_DOWN && g->why[0] == '\0';

	if (nd->conf->serve == SERVE_NONE)
		return;
	ROW(s,
	    {
		{ "serve", STR("corosync") },
		{ "state", STR(starts ? "starting" : states[g->phase]) },
		{ "quorate", TRUTH(g->quorate) },
		{ "ring", NUM(g->ring) },
		{ "nodes", NUM(g->nodes) },
		{ "clients", NUM(g->clients) },
		{ "members", NUM(g->members) },
		{ "since_us", NUM(ago(s, nd->gateway_since)) },
		{ "why", STR(g->why) },
	    });
}
