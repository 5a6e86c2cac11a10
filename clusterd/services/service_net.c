/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Finds, adds, removes and announces addresses; see service_net.h. */

#include <sys/socket.h>

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>

#include <linux/ip.h>
#include <linux/rtnetlink.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "host/carrier.h"
#include "service_net.h"

enum {
	DUMP_TRIES = 8,
	REPLY_MAX = 32768,
	ND_HOPS = 255,
	LOOPBACK_INDEX = 1 /* in every network namespace */
};

struct location {
	const struct conf *conf; /* may be NULL */
	struct service_address address;
	unsigned owner, owner_prefix; /* the interface that has it; 0: none */
	unsigned subnet, rank;	      /* the interface that should have it */
	unsigned own_prefix; /* of the node's own address in that network */
};

struct request {
	struct nlmsghdr header;
	struct ifaddrmsg message;
	uint8_t attributes[64];
};

static void
add_attribute(struct request *r, uint16_t type, const void *data, size_t len)
{
	const struct rtattr a = { (uint16_t)RTA_LENGTH(len), type };
	uint8_t *p = (uint8_t *)r + r->header.nlmsg_len;

	memcpy(p, &a, sizeof(a));
	memcpy(p + sizeof(a), data, len);
	r->header.nlmsg_len += RTA_SPACE(len);
}

/* No client reaches an address on the loopback device. */
static bool
has_carrier(unsigned index, char name[IF_NAMESIZE])
{
	const int fd = carrier_open();
	bool up;

	(void)strlcpy(name, "?", IF_NAMESIZE);
	up = if_indextoname(index, name) != NULL && index != LOOPBACK_INDEX &&
	    carrier_detect_interface(fd, index);
	if (fd != -1)
		close(fd);
	return up;
}

static bool
is_in_subnet(const struct service_address *a, const uint8_t *other,
    unsigned prefix)
{
	const unsigned whole = prefix / 8;

	return memcmp(a->bytes, other, whole) == 0 &&
	    (whole == a->len ||
		(a->bytes[whole] ^ other[whole]) >> (8 - prefix % 8) == 0);
}

static bool
is_of_service(const struct location *l, const uint8_t *bytes)
{
	char text[INET6_ADDRSTRLEN];
	bool found = false;

	if (l->conf == NULL ||
	    inet_ntop(l->address.family, bytes, text, sizeof(text)) == NULL)
		return false;
	for (unsigned i = 0; i < l->conf->nservices; i++)
		found |= conf_service_has_address(&l->conf->services[i], text);
	return found;
}

/*
 * With too short a prefix, several networks lie in the address's subnet.  The
 * network that contains the address is the right one, even without a carrier.
 */
static void
note_own_address(struct location *l, const struct ifaddrmsg *m,
    const uint8_t *bytes)
{
	const struct service_address *a = &l->address;
	const bool contains = is_in_subnet(a, bytes, m->ifa_prefixlen);
	char name[IF_NAMESIZE];
	unsigned rank;

	if (contains && l->own_prefix == 0)
		l->own_prefix = m->ifa_prefixlen;
	if (!is_in_subnet(a, bytes, a->prefix))
		return;
	rank = 1U + (m->ifa_prefixlen == a->prefix) +
	    2U * has_carrier(m->ifa_index, name) + 4U * contains;
	if (rank <= l->rank)
		return;
	l->rank = rank;
	l->subnet = m->ifa_index;
	l->own_prefix = m->ifa_prefixlen;
}

static void
note_address(struct location *l, struct nlmsghdr *h)
{
	struct ifaddrmsg *m = NLMSG_DATA(h);
	const uint8_t *bytes = NULL;
	size_t len = IFA_PAYLOAD(h);

	/* With a peer, IFA_ADDRESS is the peer's. */
	for (struct rtattr *a = IFA_RTA(m); RTA_OK(a, (int)len);
	     a = RTA_NEXT(a, len))
		if (a->rta_type == IFA_LOCAL ||
		    (a->rta_type == IFA_ADDRESS && bytes == NULL))
			bytes = RTA_DATA(a);
	if (bytes == NULL || m->ifa_family != l->address.family)
		return;
	if (memcmp(bytes, l->address.bytes, l->address.len) == 0) {
		l->owner = m->ifa_index;
		l->owner_prefix = m->ifa_prefixlen;
	} else if (!is_of_service(l, bytes))
		note_own_address(l, m, bytes);
}

/* Returns 0 or an errno; EINTR if the list has changed during the dump. */
static int
read_reply(int fd, struct location *l)
{
	static _Alignas(struct nlmsghdr) uint8_t reply[REPLY_MAX];
	struct nlmsghdr *h;
	int64_t n; /* NLMSG_OK() compares it with a uint32_t */
	int error;

	while ((n = recv(fd, reply, sizeof(reply), 0)) > 0)
		for (h = (void *)reply; NLMSG_OK(h, n); h = NLMSG_NEXT(h, n)) {
			if ((h->nlmsg_flags & NLM_F_DUMP_INTR) != 0)
				return EINTR;
			if (h->nlmsg_type == RTM_NEWADDR) {
				note_address(l, h);
				continue;
			}
			/* NLMSG_DONE and NLMSG_ERROR both begin with it. */
			memcpy(&error, NLMSG_DATA(h), sizeof(error));
			return -error;
		}
	return n == 0 ? EIO : errno;
}

static int
ask_kernel(const void *request, size_t len, struct location *l)
{
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	int error;

	if (fd == -1)
		return errno;
	error = send(fd, request, len, 0) == -1 ? errno : read_reply(fd, l);
	close(fd);
	return error;
}

static int
send_request(uint16_t type, uint16_t flags, unsigned index, unsigned prefix,
    struct location *l)
{
	/* A deprecated address is no source of this machine's connections. */
	static const struct ifa_cacheinfo deprecated = { 0, UINT32_MAX, 0, 0 };
	const struct service_address *a = &l->address;
	struct request r = { .header = { NLMSG_LENGTH(sizeof(r.message)), type,
				 (uint16_t)(NLM_F_REQUEST | flags), 1, 0 },
		.message = { (uint8_t)a->family, (uint8_t)prefix, 0, 0,
		    index } };

	if (type != RTM_GETADDR)
		add_attribute(&r, IFA_LOCAL, a->bytes, a->len);
	if (type == RTM_NEWADDR && a->family == AF_INET6) {
		r.message.ifa_flags = IFA_F_NODAD;
		add_attribute(&r, IFA_CACHEINFO, &deprecated,
		    sizeof(deprecated));
	}
	return ask_kernel(&r, r.header.nlmsg_len, l);
}

/*
 * Without promote_secondaries, the deletion of a subnet's first address also
 * deletes the others, which may include the node's own.
 */
static void
promote_secondaries(struct location *l)
{
	const struct {
		struct nlmsghdr header;
		struct ifinfomsg message;
		struct rtattr families, family, settings, setting; /* nested */
		uint32_t value;
	} r = { .header = { sizeof(r), RTM_SETLINK, NLM_F_REQUEST | NLM_F_ACK,
		    1, 0 },
		.message = { .ifi_index = (int)l->owner },
		.families = { 4 * RTA_LENGTH(0) + sizeof(r.value),
		    IFLA_AF_SPEC },
		.family = { 3 * RTA_LENGTH(0) + sizeof(r.value), AF_INET },
		.settings = { 2 * RTA_LENGTH(0) + sizeof(r.value),
		    IFLA_INET_CONF },
		.setting = { RTA_LENGTH(sizeof(r.value)),
		    IPV4_DEVCONF_PROMOTE_SECONDARIES },
		.value = 1 };

	(void)ask_kernel(&r, sizeof(r), l);
}

/* The address must go even if the promotion fails. */
static int
delete_address(struct location *l)
{
	if (l->address.family == AF_INET)
		promote_secondaries(l);
	return send_request(RTM_DELADDR, NLM_F_ACK, l->owner, l->owner_prefix,
	    l);
}

/* Returns 0 or an errno. */
static int
locate_address(const struct conf_service *s, unsigned index, struct location *l)
{
	int error = EINTR;

	if (!conf_parse_address(s->addresses[index], &l->address))
		error = EINVAL;
	for (unsigned i = 0; error == EINTR && i < DUMP_TRIES; i++) {
		l->owner = l->subnet = l->rank = l->own_prefix = 0;
		error = send_request(RTM_GETADDR, NLM_F_DUMP, 0, 0, l);
	}
	if (s->interface[0] != '\0') {
		l->subnet = if_nametoindex(s->interface);
		l->own_prefix = 0;
	}
	return error;
}

void
net_survey(const struct conf *c, const struct conf_service *s,
    struct net_survey *v)
{
	struct location l = { .conf = c };
	char name[IF_NAMESIZE];

	*v = (struct net_survey){ .known = true };
	for (unsigned i = 0; i < s->naddresses; i++) {
		if (locate_address(s, i, &l) != 0) {
			v->known = false;
			continue;
		}
		if (l.owner != 0)
			(void)strlcpy(v->present, s->addresses[i],
			    sizeof(v->present));
		if (l.own_prefix != l.address.prefix &&
		    l.own_prefix < 8 * l.address.len)
			v->own_prefix[i] = (uint8_t)l.own_prefix;
		if (l.subnet == 0 && s->interface[0] != '\0')
			(void)snprintf(v->outside, SERVICE_TEXT,
			    "the machine has no interface %s: add it, or correct "
			    "the service's interface",
			    s->interface);
		else if (l.subnet == 0)
			(void)snprintf(v->outside, SERVICE_TEXT,
			    "no interface has an address in the subnet of %s: "
			    "add one, or correct the service's address",
			    s->addresses[i]);
		else if (!has_carrier(l.owner != 0 ? l.owner : l.subnet, name))
			(void)snprintf(v->unplugged, SERVICE_TEXT,
			    "the interface %s for %s has no carrier: check its "
			    "cable",
			    name, s->addresses[i]);
	}
}

static void
send_arp(int fd, struct sockaddr_ll *link, const uint8_t *address)
{
	struct ether_arp arp = { .ea_hdr = { htons(ARPHRD_ETHER),
				     htons(ETH_P_IP), ETH_ALEN, 4,
				     htons(ARPOP_REQUEST) } };

	memcpy(arp.arp_sha, link->sll_addr, ETH_ALEN);
	memcpy(arp.arp_spa, address, sizeof(arp.arp_spa));
	memcpy(arp.arp_tpa, address, sizeof(arp.arp_tpa));
	memset(link->sll_addr, 0xff, ETH_ALEN);
	link->sll_protocol = htons(ETH_P_ARP);
	(void)sendto(fd, &arp, sizeof(arp), MSG_DONTWAIT,
	    (struct sockaddr *)link, sizeof(*link));
}

/* RFC 4861, section 7.2.6. */
static void
send_advertisement(const struct sockaddr_ll *link, const uint8_t *address)
{
	struct sockaddr_in6 from = { .sin6_family = AF_INET6 };
	struct sockaddr_in6 all = { .sin6_family = AF_INET6,
		.sin6_addr.s6_addr = { 0xff, 0x02, [15] = 1 },
		.sin6_scope_id = (uint32_t)link->sll_ifindex };
	struct {
		struct nd_neighbor_advert advert;
		struct nd_opt_hdr option;
		uint8_t hardware[ETH_ALEN];
	} na = { .option = { ND_OPT_TARGET_LINKADDR, 1 } };
	int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);
	const int hops = ND_HOPS;

	if (fd == -1)
		return;
	memcpy(&from.sin6_addr, address, sizeof(from.sin6_addr));
	na.advert.nd_na_type = ND_NEIGHBOR_ADVERT;
	na.advert.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
	na.advert.nd_na_target = from.sin6_addr;
	memcpy(na.hardware, link->sll_addr, ETH_ALEN);
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops,
	    sizeof(hops));
	/* The link-local address may still be tentative. */
	(void)!bind(fd, (struct sockaddr *)&from, sizeof(from));
	(void)sendto(fd, &na, sizeof(na), MSG_DONTWAIT, (struct sockaddr *)&all,
	    sizeof(all));
	close(fd);
}

static void
announce_address(const struct service_address *a, unsigned index)
{
	struct sockaddr_ll link = { .sll_family = AF_PACKET,
		.sll_ifindex = (int)index };
	int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(link);

	if (fd == -1)
		return;
	if (bind(fd, (struct sockaddr *)&link, len) == 0 &&
	    getsockname(fd, (struct sockaddr *)&link, &len) == 0 &&
	    link.sll_hatype == ARPHRD_ETHER) {
		if (a->family == AF_INET)
			send_arp(fd, &link, a->bytes);
		else
			send_advertisement(&link, a->bytes);
	}
	close(fd);
}

void
net_announce_addresses(const struct conf_service *s)
{
	struct location l = { .conf = NULL };

	for (unsigned i = 0; i < s->naddresses; i++)
		if (locate_address(s, i, &l) == 0 && l.owner != 0)
			announce_address(&l.address, l.owner);
}

bool
net_add_addresses(const struct conf *c, const struct conf_service *s,
    char why[SERVICE_TEXT])
{
	struct location l = { .conf = c };
	int error;

	for (unsigned i = 0; i < s->naddresses; i++) {
		error = locate_address(s, i, &l);
		if (error == 0 && l.owner != 0)
			continue;
		if (error == 0)
			error = send_request(RTM_NEWADDR,
			    NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL, l.subnet,
			    l.address.prefix, &l);
		if (error != 0) {
			(void)snprintf(why, SERVICE_TEXT,
			    "%s cannot be added: %s; see: ip address",
			    s->addresses[i], strerror(error));
			return false;
		}
		announce_address(&l.address, l.subnet);
	}
	return true;
}

bool
net_remove_addresses(const struct conf_service *s)
{
	struct location l = { .conf = NULL };
	bool absent = true;
	int error;

	for (unsigned i = 0; i < s->naddresses; i++) {
		while ((error = locate_address(s, i, &l)) == 0 &&
		    l.owner != 0 && delete_address(&l) == 0)
			continue;
		absent = absent && error == 0 && l.owner == 0;
	}
	return absent;
}
