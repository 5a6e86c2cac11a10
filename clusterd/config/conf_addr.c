/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Addresses of nodes: numeric, of one machine, and in one spelling, so that
 * everything behind compares them as texts.
 */

#include <arpa/inet.h>
#include <stdio.h>

#include "base/transport.h"
#include "conf_service.h"
#include "conf_yaml.h"

/* An address as bytes; IPv4 inside IPv6 becomes IPv4. */
struct addr {
	int family; /* AF_INET, AF_INET6, or 0: none */
	uint8_t b[16];
};

/*
 * inet_pton() takes no host names, no shortened forms such as 10.1, and no
 * zone; all of these are meant to be refused.
 */
static bool
addr_parse(const char *s, struct addr *a)
{
	static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };

	memset(a, 0, sizeof(*a));
	if (inet_pton(AF_INET, s, a->b) == 1) {
		a->family = AF_INET;
		return true;
	}
	if (inet_pton(AF_INET6, s, a->b) != 1)
		return false;
	a->family = AF_INET6;
	if (memcmp(a->b, mapped, sizeof(mapped)) == 0) {
		a->family = AF_INET;
		memmove(a->b, a->b + sizeof(mapped), 4);
	}
	return true;
}

/* Why no single machine can have this address; NULL if one can. */
static const char *
addr_unfit(const struct addr *a)
{
	static const uint8_t zero[16];

	if (a->family == AF_INET) {
		if (a->b[0] == 0)
			return "not the address of a machine";
		if (a->b[0] >= 240)
			return "a broadcast or reserved address";
		return a->b[0] >= 224 ? "a multicast address" : NULL;
	}
	if (memcmp(a->b, zero, sizeof(zero)) == 0)
		return "not the address of a machine";
	if (a->b[0] == 0xff)
		return "a multicast address";
	if (a->b[0] == 0xfe && (a->b[1] & 0xc0) == 0x80)
		return "a link-local address";
	return NULL;
}

/*
 * Stores the canonical spelling: FD00:0::1 and fd00::1 are one address.  A link
 * with an error keeps its place, as "", so that the number of links and the
 * positions of the others stay right.
 */
void
set_addr(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN];
	struct addr a;
	const char *s, *why;

	s = walk_scalar(w, y, "a numeric address");
	if (s == NULL)
		return;
	ynode_path(y, path, sizeof(path));
	if (!transport_of(s)->ip && f->shape->ok(s)) {
		strlcpy((char *)obj + f->off, s, f->size);
		return;
	}
	if (strncasecmp(s, TIPC_PREFIX, strlen(TIPC_PREFIX)) == 0 &&
	    f->shape->ok(TIPC_PREFIX "1")) {
		report_fix(report_add(w->r, "E028", y->at,
			       "%s is \"%.60s\", not a TIPC address", path,
			       ynode_show(y)),
		    "write \"tipc:N\", with N from 1 to 4294967295 and no "
		    "leading zero");
		return;
	}
	if (!addr_parse(s, &a)) {
		report_fix(report_add(w->r, "E028", y->at,
			       "%s is \"%.60s\", not a numeric address", path,
			       ynode_show(y)),
		    "write an IPv4 or IPv6 address: no name service is asked "
		    "when a cluster starts");
		return;
	}
	why = addr_unfit(&a);
	if (why != NULL) {
		report_add(w->r, "E007", y->at, "%s is %s, %s", path,
		    ynode_show(y), why);
		return;
	}
	ASSERT(inet_ntop(a.family, a.b, (char *)obj + f->off,
		   (socklen_t)f->size) != NULL);
}

/* The address of a service, in its canonical spelling. */
void
set_prefixed(struct walk *w, const struct field *f, const struct ynode *y,
    void *obj)
{
	char path[YPATH_LEN], host[INET6_ADDRSTRLEN];
	struct service_address given;
	const char *why;
	struct addr a;

	set_text(w, f, y, obj);
	if (!conf_parse_address(obj, &given))
		return;
	ASSERT(
	    inet_ntop(given.family, given.bytes, host, sizeof(host)) != NULL);
	(void)addr_parse(host, &a);
	why = a.family != given.family ? "an IPv4 address in IPv6 form" :
					 addr_unfit(&a);
	if (why != NULL)
		report_add(w->r, "E007", y->at, "%s is %s, %s",
		    ynode_path(y, path, sizeof(path)), host, why);
	(void)snprintf(obj, f->size, "%s/%u", host, given.prefix);
}

/*
 * The file has no prefix lengths, so a subnet is taken to be a /24 or a /64.
 * Loopback is a laboratory, where nothing is redundant anyway.
 */
static bool
same_subnet(const char *sa, const char *sb, char *net, size_t size)
{
	struct addr a, b;
	char buf[INET6_ADDRSTRLEN];
	size_t n;

	if (!transport_of(sa)->ip && !transport_of(sb)->ip) {
		strlcpy(net, "the one TIPC network", size);
		return true;
	}
	if (!addr_parse(sa, &a) || !addr_parse(sb, &b) || a.family != b.family)
		return false;
	if (a.family == AF_INET && a.b[0] == 127)
		return false;
	n = a.family == AF_INET ? 3 : 8;
	if (memcmp(a.b, b.b, n) != 0)
		return false;
	memset(a.b + n, 0, sizeof(a.b) - n);
	ASSERT(inet_ntop(a.family, a.b, buf, sizeof(buf)) != NULL);
	(void)snprintf(net, size, "%s/%zu", buf, n * 8);
	return true;
}

/* As Debian has it for a machine's own name; a laboratory has nothing else. */
static bool
loopback(const char *s)
{
	static const uint8_t one[16] = { [15] = 1 };
	struct addr a;

	return addr_parse(s, &a) &&
	    (a.family == AF_INET ? a.b[0] == 127 :
				   memcmp(a.b, one, sizeof(one)) == 0);
}

/* E029: one node's address on a link is a loopback address, another's is none. */
static void
check_loopback(struct walk *w, unsigned link)
{
	const struct conf *c = w->c;
	const struct conf_node *n, *end = c->nodes + c->nnodes, *other = NULL;
	char path[YPATH_LEN];
	bool exact;

	for (n = c->nodes; n < end; n++)
		if (n->links[link][0] != '\0' && !loopback(n->links[link]))
			other = n;
	for (n = c->nodes; n < end && other != NULL; n++) {
		if (!loopback(n->links[link]))
			continue;
		(void)snprintf(path, sizeof(path), "nodes.%.*s.links[%u]",
		    CONF_NAME_MAX, n->name, link);
		report_fix(report_add(w->r, "E029",
			       ynode_place(ynode_find(w->root, path, &exact)),
			       "%s is a loopback address: %s cannot reach %s "
			       "there",
			       n->links[link], other->name, n->name),
		    "write the address that the other nodes know; on the "
		    "machine \"ip address\" shows it");
	}
}

/* W030, once for every pair of links. */
void
addr_check(struct walk *w)
{
	const struct conf *c = w->c;
	const struct conf_node *n;
	char net[INET6_ADDRSTRLEN + 4], path[YPATH_LEN];
	struct ynode *y;
	unsigned i, j;
	bool exact;

	if (c->nnodes == 0)
		return;
	n = &c->nodes[0];
	for (j = 0; j < n->nlinks; j++)
		check_loopback(w, j);
	for (j = 1; j < n->nlinks; j++) {
		for (i = 0; i < j; i++) {
			if (strcmp(n->links[i], n->links[j]) == 0 ||
			    !same_subnet(n->links[i], n->links[j], net,
				sizeof(net)))
				continue;
			(void)snprintf(path, sizeof(path), "nodes.%s.links[%u]",
			    n->name, j);
			y = ynode_find(w->root, path, &exact);
			report_fix(report_add(w->r, "W030", ynode_place(y),
				       "links %u and %u are both in %s: no "
				       "redundancy",
				       i, j, net),
			    "give every link a network of its own");
		}
	}
}
