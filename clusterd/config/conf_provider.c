/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * membership.provider: its checks, and the conditions under which it may break
 * a tie.
 *
 * conf_provider.1  A provider can tell both halves yes, and then only fencing
 *     decides.  So it breaks ties only if agents fence every node, no watchdog
 *     is configured, and no other option of quorum decides ties.
 */

#include "conf_finding.h"
#include "provider_report.h"

const struct conf_node *
conf_provider_node(const struct conf *c, const char *name)
{
	const struct conf_node *n = conf_node_byname(c, name);

	if (n != NULL)
		return n;
	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		if (conf_same_host(name, n->name) ||
		    conf_same_host(name, conf_full_name(n)))
			return n;
		for (unsigned i = 0; i < n->nlinks; i++)
			if (strcmp(name, n->links[i]) == 0)
				return n;
	}
	return NULL;
}

bool
conf_provider_eq(const struct conf_provider *a, const struct conf_provider *b)
{
	for (unsigned i = 0; i < a->nargs && i < b->nargs; i++)
		if (strcmp(a->args[i], b->args[i]) != 0)
			return false;
	return a->kind == b->kind && a->nargs == b->nargs;
}

/* A report only shortens the default, on which conf_loss() relies. */
uint64_t
conf_provider_timeout(const struct conf *c, uint32_t reported_ms)
{
	if (reported_ms == 0 || c->provider.timeout_us != CONF_PROVIDER_US)
		return c->provider.timeout_us;
	return MIN(reported_ms * UINT64_C(1000), CONF_PROVIDER_US);
}

/* The key of the section quorum that decides ties, or NULL. */
static const char *
find_tie_rule(const struct conf *c)
{
	if (c->qdevice.kind != QDEVICE_NONE)
		return "quorum.device";
	if (c->quorum.two_node)
		return "quorum.two_node";
	if (c->quorum.tie != TIE_NONE)
		return "quorum.tie_breaker";
	if (c->quorum.last_man_standing)
		return "quorum.last_man_standing";
	return c->quorum.downscale ? "quorum.downscale" : NULL;
}

/* conf_provider.1 */
const char *
conf_provider_no_tie(const struct conf *c)
{
	if (c->provider.kind == PROVIDER_NONE)
		return "there is no provider";
	if (c->provider.kind == PROVIDER_TIPC)
		return "TIPC has no quorum";
	if (find_tie_rule(c) != NULL)
		return find_tie_rule(c);
	if (c->fence_manual)
		return "fencing is manual";
	if (c->serve != SERVE_NONE)
		return "the gateway's quorum would not wait for fences";
	for (unsigned i = 0; i < c->nnodes; i++)
		if (c->nodes[i].votes == 0)
			return "a node has no vote";
	for (unsigned i = 0; i < c->nnodes; i++)
		if (conf_watchdog(c, c->nodes[i].id) != NULL)
			return "a node is fenced by driver: watchdog";
	return NULL;
}

bool
conf_provider_ties(const struct conf *c)
{
	return conf_provider_no_tie(c) == NULL;
}

void
conf_check_provider(struct check *k)
{
	const struct conf *c = k->c;

	if (c->provider.kind == PROVIDER_NONE ||
	    c->provider.timeout_us > c->failure_timeout_us)
		return;
	begin(k, "W044", "membership.provider_timeout");
	text(k,
	    "membership.provider_timeout is %ums, not over failure_timeout, "
	    "%ums: this cluster never waits for the provider",
	    ms(c->provider.timeout_us), ms(c->failure_timeout_us));
	fix(k, "write more than the provider needs to decide after a split");
	end(k);
}
