/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <unistd.h>

#include "config/conf_finding.h"
#include "config/conf_links.h"
#include "host/sockets.h"
#include "host/tipc_bearers.h"
#include "link_host.h"

enum {
	DEFAULT_TOLERANCE_MS = 1500 /* of a new bearer */
};

bool
link_host_has_address(const struct conf_node *n)
{
	unsigned i;

	for (i = 0; i < n->nlinks; i++)
		if (sock_is_local(n->links[i]))
			return true;
	return false;
}

const struct conf_node *
link_host_named(const struct conf *c)
{
	char name[CONF_FULL_NAME_MAX + 1] = "";
	const struct conf_node *n;

	if (conf_tipc_link(c) == -1 ||
	    gethostname(name, sizeof(name) - 1) == -1)
		return NULL;
	n = conf_node_byname(c, name);
	name[strcspn(name, ".")] = '\0';
	return n != NULL ? n : conf_node_byname(c, name);
}

bool
link_host_is(const struct conf *c, const struct conf_node *n)
{
	return link_host_has_address(n) || link_host_named(c) == n;
}

/* If the result is false, k has a finding that is not reported yet. */
static bool
has_transport(struct check *k, unsigned link)
{
	int domain = conf_transport(k->c, link)->domain;
	int fd = socket(domain, SOCK_DGRAM | SOCK_CLOEXEC, 0), error = errno;

	if (fd != -1) {
		close(fd);
		return true;
	}
	begin(k, "W104", "nodes.%s.links[%u]", k->c->nodes[0].name, link);
	if (domain == AF_UNSPEC) {
		text(k, "this clusterd was built without TIPC");
		fix(k, "install a build that has it, or use IP addresses");
	} else if (error == EAFNOSUPPORT) {
		text(k, "this machine's kernel has no TIPC");
		fix(k, "load it with  modprobe tipc  or use IP addresses");
	} else {
		text(k, "cannot open a TIPC socket: %s", strerror(error));
		fix(k, "check the security policy, or use IP addresses");
	}
	return false;
}

bool
link_host_usable(const struct conf *c, char *why, size_t size)
{
	struct check k = { .c = c };
	int link = conf_tipc_link(c);

	if (link == -1 || has_transport(&k, (unsigned)link))
		return true;
	(void)snprintf(why, size, "%s: %s", k.f.text, k.f.fix);
	return false;
}

/*
 * TIPC sends all datagrams of a socket over one bearer, and changes to another
 * only after 1.5 to 2 times the tolerance.  The peer is silent for that time.
 */
static void
check_tolerance(struct check *k, unsigned tolerance, bool measured)
{
	unsigned timeout = ms(k->c->failure_timeout_us);

	if (timeout / 2 >= tolerance)
		return;
	begin(k, "W106", "membership.failure_timeout");
	text(k,
	    "failure_timeout is %u ms, less than twice TIPC's %stolerance of "
	    "%u ms: a node may be fenced when one of its bearers fails",
	    timeout, measured ? "" : "default ", tolerance);
	fix(k,
	    "write  failure_timeout: %ums, or type  tipc bearer set tolerance "
	    "%u media eth device NAME  on all nodes",
	    2 * tolerance, timeout / 2);
	end(k);
}

void
link_host_check(const struct conf *c,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	struct tipc_bearers b = { .count = 0 };
	int link = conf_tipc_link(c);

	if (link == -1)
		return;
	if (!has_transport(&k, (unsigned)link)) {
		end(&k);
	} else if (tipc_bearers(&b) && b.count == 0) {
		begin(&k, "W105", "nodes.%s.links[%d]", c->nodes[0].name, link);
		text(&k,
		    "TIPC has no bearer here, so it reaches no other node");
		fix(&k, "type  tipc bearer enable media eth device NAME");
		end(&k);
	}
	check_tolerance(&k, b.count > 0 ? b.tolerance : DEFAULT_TOLERANCE_MS,
	    b.count > 0);
}
