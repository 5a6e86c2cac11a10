/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "conf_finding.h"
#include "conf_links.h"

const struct transport *
conf_transport(const struct conf *c, unsigned link)
{
	return transport_of(c->nodes[0].links[link]);
}

int
conf_ip_link(const struct conf *c)
{
	unsigned i;

	for (i = 0; i < c->nlinks; i++)
		if (conf_transport(c, i)->ip)
			return (int)i;
	return -1;
}

int
conf_tipc_link(const struct conf *c)
{
	unsigned i;

	for (i = 0; i < c->nlinks; i++)
		if (conf_transport(c, i)->id == TRANSPORT_TIPC)
			return (int)i;
	return -1;
}

bool
conf_link_ok(const char *s)
{
	return transport_of(s)->ip ? conf_addr_ok(s) : transport_address_ok(s);
}

static void
needs_ip(struct check *k, const char *path, const char *reason)
{
	begin(k, "E025", "%s", path);
	text(k, "%s, and no link has IP addresses", reason);
	fix(k, "add an IPv4 or IPv6 address to the links of each node");
	end(k);
}

static void
check_ip(struct check *k)
{
	const struct conf *c = k->c;
	const char *dlm = "the kernel's DLM connects the nodes over TCP";
	char path[sizeof(k->f.path)];
	unsigned i;

	if (c->nlinks == 0 || conf_ip_link(c) != -1)
		return;
	if (c->serve == SERVE_COROSYNC)
		needs_ip(k, "serve",
		    "corosync's clients ask for the IP addresses of the nodes");
	if (c->lockspaces == SIDE_KERNEL)
		needs_ip(k, "lockspaces", dlm);
	for (i = 0; i < c->nfs; i++) {
		if (c->fs[i].driver != SIDE_KERNEL)
			continue;
		(void)snprintf(path, sizeof(path), "filesystems.%s.driver",
		    c->fs[i].name);
		needs_ip(k, path, dlm);
	}
}

void
conf_check_transports(struct check *k)
{
	const struct conf *c = k->c;
	const struct transport *t;
	unsigned i;

	check_ip(k);
	/* The links before nbefore use the previous file's port. */
	for (i = c->nbefore; i < c->nlinks; i++) {
		t = conf_transport(c, i);
		if (c->port == 0 || c->port >= t->port_min)
			continue;
		begin(k, "E007", "transport.port");
		text(k, "transport.port is %u, which %s reserves", c->port,
		    t->family);
		fix(k, "use a port from %u to 65535", t->port_min);
		end(k);
		return;
	}
}
