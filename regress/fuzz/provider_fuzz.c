/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Any bytes as a line of a provider, and as the payload of M_PROVIDER.  A
 * report names only configured nodes, has a printable fault, and survives
 * encoding.  The same bytes are also read as the status of a gateway.
 */

#include <stdio.h>

#include "config/provider_report.h"
#include "fuzz.h"
#include "ipc/gateway_status.h"

static const struct conf *
configuration(void)
{
	static struct conf c;
	struct conf_node *n;

	for (; c.nnodes < CONF_NODES_MAX; c.nnodes++) {
		n = &c.nodes[c.nnodes];
		n->id = (uint16_t)(1 + 1000 * c.nnodes);
		n->nlinks = 1;
		(void)snprintf(n->name, sizeof(n->name), "n%u", c.nnodes);
		(void)snprintf(n->full_name, sizeof(n->full_name),
		    "n%u.example", c.nnodes);
		(void)snprintf(n->links[0], sizeof(n->links[0]), "10.0.0.%u",
		    c.nnodes);
	}
	return &c;
}

static void
round_trip(const struct provider_report *r)
{
	struct provider_report back;
	struct wbuf w;
	struct rbuf b;

	wbuf_init(&w, 4096);
	provider_report_put(&w, r);
	rbuf_init(&b, w.data, w.len);
	ASSERT(!w.err && provider_report_get(&b, &back));
	ASSERT(back.verdict == r->verdict && back.n == r->n &&
	    back.timeout_ms == r->timeout_ms &&
	    memcmp(back.members, r->members, sizeof(r->members)) == 0 &&
	    strcmp(back.fault, r->fault) == 0);
	wbuf_free(&w);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const struct conf *c = configuration();
	struct gateway_status status;
	struct provider_report r;
	struct rbuf b;

	provider_report_parse(c, (const char *)data, len, &r);
	for (unsigned i = 0; i < r.n; i++)
		ASSERT(conf_node(c, r.members[i]) != NULL);
	for (const char *p = r.fault; *p != '\0'; p++)
		ASSERT(*p >= ' ' && *p <= '~');
	ASSERT(r.fault[0] == '\0' || r.verdict <= VERDICT_UNDECIDED);
	ASSERT(r.verdict != VERDICT_NONE || (r.n == 0 && r.fault[0] != '\0'));
	round_trip(&r);

	rbuf_init(&b, data, len);
	if (provider_report_get(&b, &r))
		round_trip(&r);
	if (gateway_status_get(data, len, &status))
		ASSERT(status.phase < GATEWAY_PHASES &&
		    strlen(status.why) < sizeof(status.why));
	return 0;
}
