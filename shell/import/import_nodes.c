/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Converts nodes, addresses, votes and totem settings, for both formats. */

#include <arpa/inet.h>

#include <ctype.h>
#include <netdb.h>
#include <netinet/in.h>

#include "import.h"

/* Placeholder for an unknown address; clusterd rejects it. */
#define MISSING "address-of-"

/* Copies a host name, replacing invalid characters; all: keep the domain. */
static void
copy_name(char *dst, size_t size, const char *src, bool all)
{
	size_t i;

	for (i = 0; i + 1 < size && src[i] != '\0'; i++) {
		if (src[i] == '.' && !all)
			break;
		dst[i] = isalnum((unsigned char)src[i]) || src[i] == '_' ?
		    src[i] :
		    '-';
	}
	dst[i] = '\0';
	if (dst[0] == '-')
		dst[0] = 'n';
}

void
import_cluster(struct import *im, const char *name, unsigned line)
{
	char *to = im->c->cluster;
	size_t i;

	copy_name(to, sizeof(im->c->cluster), name, true);
	for (i = 0; to[i] != '\0'; i++)
		to[i] = (char)tolower((unsigned char)to[i]);
	if (to[0] == '\0') {
		(void)strlcpy(to, "demo", sizeof(im->c->cluster));
		import_note(im, NOTE_TODO, line,
		    "the file has no name for the cluster: choose one instead "
		    "of demo");
		return;
	}
	if (!islower((unsigned char)to[0]))
		to[0] = 'c';
	if (strcmp(to, name) != 0)
		import_note(im, NOTE_TODO, line,
		    "the name of the cluster is %s now; while a volume is "
		    "mounted nowhere, update it: gfs tune -o locktable=%s:NAME "
		    "DEVICE",
		    to, to);
}

static const int families[] = { AF_INET, AF_INET6 };

/* Avoids getaddrinfo(), which reads 10.1 as 10.0.0.1. */
static bool
parse_address(const char *host, char addr[CONF_ADDR_LEN])
{
	uint8_t bytes[16];
	size_t i;

	for (i = 0; i < NITEMS(families); i++)
		if (inet_pton(families[i], host, bytes) == 1)
			return inet_ntop(families[i], bytes, addr,
				   CONF_ADDR_LEN) != NULL;
	return false;
}

static bool
is_loopback(const struct sockaddr *sa)
{
	const struct sockaddr_in *in = (const void *)sa;
	const struct sockaddr_in6 *in6 = (const void *)sa;

	return sa->sa_family == AF_INET ?
	    ntohl(in->sin_addr.s_addr) >> 24 == 127 :
	    IN6_IS_ADDR_LOOPBACK(&in6->sin6_addr);
}

/*
 * Skips loopback addresses: many machines map their own name to 127.0.1.1.  A
 * mistyped numeric address is not sent to the resolver.
 */
static bool
resolve_host(const char *host, int family, char addr[CONF_ADDR_LEN])
{
	struct addrinfo hints = { .ai_family = family,
		.ai_socktype = SOCK_DGRAM };
	struct addrinfo *list, *ai;
	bool ok = false;

	if (family == 0 || host[strspn(host, "0123456789.:")] == '\0' ||
	    getaddrinfo(host, NULL, &hints, &list) != 0)
		return false;
	for (ai = list; !ok && ai != NULL; ai = ai->ai_next)
		ok = !is_loopback(ai->ai_addr) &&
		    getnameinfo(ai->ai_addr, ai->ai_addrlen, addr,
			CONF_ADDR_LEN, NULL, 0, NI_NUMERICHOST) == 0 &&
		    conf_addr_ok(addr);
	freeaddrinfo(list);
	return ok;
}

bool
import_address(const char *host, char addr[CONF_ADDR_LEN])
{
	return parse_address(host, addr) || resolve_host(host, AF_INET, addr) ||
	    resolve_host(host, AF_INET6, addr);
}

static bool
link_address(struct import *im, const char *host, char addr[CONF_ADDR_LEN],
    unsigned line)
{
	char other[CONF_ADDR_LEN];

	if (parse_address(host, addr))
		return true;
	if (!resolve_host(host, im->families[0], addr))
		return resolve_host(host, im->families[1], addr);
	if (im->guessed && resolve_host(host, im->families[1], other)) {
		im->guessed = false;
		import_note(im, NOTE_TODO, line,
		    "names resolve to both IPv4 and IPv6, and the file selects "
		    "neither: check that the IPv%d addresses are on the "
		    "cluster's network",
		    im->families[0] == AF_INET ? 4 : 6);
	}
	return true;
}

bool
import_path(const char *path, char copy[CONF_PATH_LEN])
{
	return conf_path_ok(path) &&
	    strlcpy(copy, path, CONF_PATH_LEN) < CONF_PATH_LEN;
}

static uint64_t
parse_number(const char *s, uint64_t max, uint64_t otherwise)
{
	const char *error;
	long long v = strtonum(s, 0, (long long)max, &error);

	return error == NULL ? (uint64_t)v : otherwise;
}

static void
keep_name(struct import *im, struct conf_node *n, const char *name,
    unsigned line)
{
	if (!conf_full_name_ok(name)) {
		import_note(im, NOTE_TODO, line,
		    "the node is renamed to %s, and its old name is not a host "
		    "name: check that its fence device knows it",
		    n->name);
		return;
	}
	(void)strlcpy(n->full_name, name, sizeof(n->full_name));
	if (!im->shortened)
		import_note(im, NOTE_INFO, line,
		    "nodes have short names here; pacemaker and fence agents "
		    "get their full_name");
	im->shortened = true;
}

struct conf_node *
import_node(struct import *im, const char *name, const char *host,
    const char *id, const char *votes, unsigned line)
{
	struct conf *c = im->c;
	struct conf_node *n = &c->nodes[c->nnodes];
	char addr[CONF_ADDR_LEN], called[CONF_NAME_MAX + 1];

	if (name[0] == '\0' && !parse_address(host, addr))
		name = host;
	if (c->nnodes == CONF_NODES_MAX) {
		import_note(im, NOTE_INFO, line,
		    "left out: a cluster has %d nodes at most", CONF_NODES_MAX);
		return NULL;
	}
	copy_name(called, sizeof(called), name, false);
	if (conf_node_byname(c, called) != NULL)
		copy_name(called, sizeof(called), name, true);
	if (name[0] == '\0' || parse_address(name, addr) ||
	    conf_node_byname(c, called) != NULL)
		(void)snprintf(called, sizeof(called), "node%u",
		    (unsigned)parse_number(id, UINT16_MAX, c->nnodes + 1));
	if (name[0] == '\0')
		import_note(im, NOTE_INFO, line,
		    "the node has no name in the source; it is named %s",
		    called);
	memset(n, 0, sizeof(*n));
	(void)strlcpy(n->name, called, sizeof(n->name));
	if (name[0] != '\0' && strcmp(called, name) != 0)
		keep_name(im, n, name, line);
	n->id = (uint16_t)parse_number(id, UINT16_MAX, 0);
	n->votes = (uint8_t)parse_number(votes, UINT8_MAX, 1);
	im->line = im->line == 0 ? line : im->line;
	c->nnodes++;
	return n;
}

void
import_link(struct import *im, struct conf_node *n, unsigned link,
    const char *host, unsigned line)
{
	if (host[0] == '\0' || link >= CONF_LINKS_MAX)
		return;
	im->links = MAX(im->links, link + 1);
	if (link_address(im, host, n->links[link], line))
		return;
	(void)strlcpy(n->links[link], MISSING, CONF_ADDR_LEN);
	(void)strlcat(n->links[link], n->name, CONF_ADDR_LEN);
	import_note(im, NOTE_REQUIRED, line,
	    "node %s: no routable address was found for link %u: write one in "
	    "place of " MISSING "%s",
	    n->name, link, n->name);
}

/* True if every node has an address on the link that no earlier link uses. */
static bool
is_link_usable(struct import *im, unsigned link)
{
	const struct conf_node *n;
	unsigned i;

	for (n = im->c->nodes; n < im->c->nodes + im->c->nnodes; n++) {
		for (i = 0; i < link; i++)
			if (strcmp(n->links[i], n->links[link]) == 0)
				break;
		if (n->links[link][0] != '\0' && i == link)
			continue;
		import_note(im, NOTE_TODO, im->line,
		    "link %u is left out, as node %s has no address of its own "
		    "there: add one for every node",
		    link, n->name);
		return false;
	}
	return true;
}

static void
join_links(struct import *im)
{
	struct conf *c = im->c;
	unsigned i, link, to = 0;

	for (link = 0; link < im->links; link++) {
		if (!is_link_usable(im, link))
			continue;
		for (i = 0; i < c->nnodes && to < link; i++)
			(void)strlcpy(c->nodes[i].links[to],
			    c->nodes[i].links[link], CONF_ADDR_LEN);
		c->links[to++] = c->links[link];
	}
	c->nlinks = to;
	for (i = 0; i < c->nnodes; i++)
		c->nodes[i].nlinks = to;
	c->nlinkinfo = 0;
	for (i = 0; i < to; i++)
		if (c->links[i].priority != c->links[0].priority)
			c->nlinkinfo = to;
}

/* Ids may be missing, or too large if they were derived from addresses. */
void
import_nodes(struct import *im, bool device)
{
	int most = device ? CONF_QDEVICE_ID_MAX : UINT16_MAX;
	struct conf *c = im->c;
	bool valid = true;
	unsigned i;

	join_links(im);
	if (c->nlinks == 0 && c->nnodes > 0)
		import_note(im, NOTE_REQUIRED, im->line,
		    "no link is left: write an address of each node into its "
		    "links");
	for (i = 0; i < c->nnodes; i++)
		valid = valid && c->nodes[i].id != 0 &&
		    c->nodes[i].id <= most &&
		    conf_node_index(c, c->nodes[i].id) == (int)i;
	for (i = 0; !valid && i < c->nnodes; i++)
		c->nodes[i].id = (uint16_t)(i + 1);
	im->renumbered = !valid;
	if (!valid)
		import_note(im, NOTE_INFO, im->line,
		    "the nodes were renumbered: each needs a unique id from 1 "
		    "to %d",
		    most);
}

static void
take_interface(struct import *im, struct foreign *f)
{
	const char *link = foreign_value(f, "linknumber");
	uint64_t i;

	if (link[0] == '\0')
		link = foreign_value(f, "ringnumber");
	i = parse_number(link, CONF_LINKS_MAX - 1, 0);
	im->c->links[i].priority =
	    (uint8_t)parse_number(foreign_value(f, "knet_link_priority"),
		UINT8_MAX, 0);
}

void
import_totem(struct import *im, struct foreign *totem)
{
	const char *mode = foreign_value(totem, "link_mode");
	struct foreign *f = NULL;

	while ((f = foreign_section(totem, "interface", f)) != NULL)
		take_interface(im, f);
	if (mode[0] == '\0')
		mode = foreign_value(totem, "rrp_mode");
	if (strcmp(mode, "active") == 0)
		im->c->mode = MODE_ACTIVE;
}

static uint64_t
parse_millis(struct import *im, const struct foreign *key, unsigned preset)
{
	uint64_t ms;

	if (key == NULL)
		return preset;
	ms = parse_number(key->value, UINT32_MAX, UINT64_MAX);
	if (ms != UINT64_MAX)
		return ms;
	import_note(im, NOTE_TODO, key->line,
	    "%s is not a number, so %u ms are assumed: check "
	    "membership.failure_timeout",
	    key->name, preset);
	return preset;
}

/* corosync.conf(5): the coefficient is added for each node beyond two. */
void
import_timeout(struct import *im, const struct foreign *token,
    unsigned token_ms, const struct foreign *coefficient,
    unsigned coefficient_ms)
{
	struct conf *c = im->c;
	unsigned line = token == NULL ? im->line : token->line;
	unsigned long long usual = c->failure_timeout_us / 1000, there, here;

	there = parse_millis(im, token, token_ms) +
	    parse_millis(im, coefficient, coefficient_ms) *
		(MAX(c->nnodes, 2u) - 2);
	here = MIN(MAX(there, usual), CONF_FAILURE_MAX / 1000);
	c->failure_timeout_us = here * 1000;
	if (here != there)
		import_note(im, NOTE_INFO, line,
		    "a node counts as lost after %llu ms, not after %llu ms as "
		    "in the source: membership.failure_timeout in "
		    "cluster.yaml(5)",
		    here, there);
	else if (token == NULL)
		import_note(im, NOTE_INFO, line,
		    "a node counts as lost after %llu ms, as with a default "
		    "token of %u ms; without membership.failure_timeout, after "
		    "%llu ms",
		    here, token_ms, usual);
	else
		import_note(im, NOTE_INFO, line,
		    "a node counts as lost after %llu ms, as in the source; "
		    "without membership.failure_timeout, after %llu ms",
		    here, usual);
}

void
import_log(struct import *im, struct foreign *logging)
{
	if (strcmp(foreign_value(logging, "debug"), "on") == 0)
		im->c->log_level = CONF_LOG_DEBUG;
}

static unsigned
count_votes(const struct conf *c, unsigned *voters)
{
	unsigned i, sum = 0;

	*voters = 0;
	for (i = 0; i < c->nnodes; i++) {
		sum += c->nodes[i].votes;
		*voters += c->nodes[i].votes != 0;
	}
	return sum;
}

static void
check_two_node(struct import *im, unsigned voters, unsigned line)
{
	struct vote_options *q = &im->c->quorum;
	const char *why = voters != 2 ? "there are not two nodes with votes" :
	    im->c->qdevice.kind != QDEVICE_NONE ? "the quorum device decides" :
	    im->c->fence_manual ? "it needs fence devices for both nodes" :
				  NULL;
	bool alone =
	    why != NULL && im->c->qdevice.kind == QDEVICE_NONE && voters == 2;

	if (why != NULL) {
		q->two_node = false;
		import_note(im, alone ? NOTE_TODO : NOTE_INFO, line,
		    "two_node is left out: %s%s", why,
		    alone ? "; a quorum disk or a witness also lets one node "
			    "continue: quorum.device in cluster.yaml(5)" :
			    "");
		return;
	}
	import_note(im, NOTE_INFO, line,
	    "with two_node the faster fence decides; a quorum disk or a "
	    "witness is better: quorum.device in cluster.yaml(5)");
	if (q->last_man_standing || q->downscale || q->tie != TIE_NONE)
		import_note(im, NOTE_INFO, line,
		    "the other options of quorum are left out: two_node "
		    "excludes them");
	q->last_man_standing = q->downscale = false;
	q->tie = TIE_NONE;
	q->ntie = 0;
}

bool
import_device_fits(struct import *im, struct foreign *device)
{
	unsigned voters;

	if (count_votes(im->c, &voters) >= 2)
		return true;
	foreign_take(device);
	import_note(im, NOTE_INFO, device->line,
	    "the quorum device is left out: the nodes need two votes together "
	    "to have one");
	return false;
}

void
import_device_votes(struct import *im, const char *votes)
{
	im->c->quorum.device_votes =
	    (uint8_t)MAX(1u, parse_number(votes, UINT8_MAX, UINT8_MAX));
}

void
import_quorum(struct import *im, unsigned line)
{
	struct conf *c = im->c;
	unsigned voters, sum = count_votes(c, &voters);

	if (c->quorum.two_node)
		check_two_node(im, voters, line);
	if (c->qdevice.kind == QDEVICE_NONE || c->quorum.device_votes < sum)
		return;
	c->quorum.device_votes = (uint8_t)(sum - 1);
	import_note(im, NOTE_INFO, line,
	    "votes of the quorum device: %u, one less than all nodes together",
	    c->quorum.device_votes);
}
