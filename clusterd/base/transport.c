/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>

#include "address.h"
#include "transport.h"

#ifndef WITHOUT_TIPC
#include <linux/tipc.h>
#endif

/*
 * "tipc:3" is a service address whose type is the port, and whose instance is
 * 3.  Addresses are compared as text, so the number has no leading zero.
 */
static bool
tipc_address(const char *text, uint16_t port, struct sockaddr_storage *ss,
    socklen_t *len)
{
	const char *p = text + strlen(TIPC_PREFIX);
	uint64_t instance = 0;

	if (*p == '0')
		return false;
	for (; *p >= '0' && *p <= '9' && instance <= UINT32_MAX; p++)
		instance = instance * 10 + (uint64_t)(*p - '0');
	if (*p != '\0' || instance == 0 || instance > UINT32_MAX)
		return false;
	memset(ss, 0, sizeof(*ss));
	*len = 0;
#ifndef WITHOUT_TIPC
	const struct sockaddr_tipc sa = { .family = AF_TIPC,
		.addrtype = TIPC_ADDR_NAME,
		.scope = TIPC_CLUSTER_SCOPE,
		.addr.name.name = { port, (uint32_t)instance } };

	memcpy(ss, &sa, sizeof(sa));
	*len = sizeof(sa);
#endif
	return true;
}

/*
 * IP never fragments our datagrams and ignores ICMP about their size, because
 * the core probes the size itself.  For UDP_GRO see engine/net.c.
 *
 * TIPC would return a datagram that it cannot deliver to its sender.  Its
 * queues are short for the default importance, and shared with other programs.
 */
static const struct transport transports[] = {
	{
	    .id = TRANSPORT_UDP4,
	    .name = "udp",
	    .family = "IPv4",
	    .domain = AF_INET,
	    .ip = true,
	    .runs = true,
	    .port_min = 1,
	    .address = net_address,
	    .options = { { IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE },
		{ IPPROTO_UDP, UDP_GRO, 1 } },
	    .dscp = { IPPROTO_IP, IP_TOS, 0 },
	},
	{
	    .id = TRANSPORT_UDP6,
	    .name = "udp",
	    .family = "IPv6",
	    .domain = AF_INET6,
	    .ip = true,
	    .runs = true,
	    .port_min = 1,
	    .address = net_address,
	    .options = { { IPPROTO_IPV6, IPV6_MTU_DISCOVER,
			     IPV6_PMTUDISC_PROBE },
		{ IPPROTO_UDP, UDP_GRO, 1 }, { IPPROTO_IPV6, IPV6_V6ONLY, 1 } },
	    .dscp = { IPPROTO_IPV6, IPV6_TCLASS, 0 },
	},
	{
	    .id = TRANSPORT_TIPC,
	    .name = "tipc",
	    .family = "TIPC",
	    .port_min = 64, /* the kernel reserves the lower types */
	    .unbound = EHOSTUNREACH,
	    .address = tipc_address,
#ifndef WITHOUT_TIPC
	    .domain = AF_TIPC,
	    .options = { { SOL_TIPC, TIPC_DEST_DROPPABLE, 1 },
		{ SOL_TIPC, TIPC_IMPORTANCE, TIPC_HIGH_IMPORTANCE } },
#endif
	},
};

const struct transport *
transport_of(const char *address)
{
	if (strncmp(address, TIPC_PREFIX, strlen(TIPC_PREFIX)) == 0)
		return &transports[TRANSPORT_TIPC];
	return &transports[strchr(address, ':') != NULL ? TRANSPORT_UDP6 :
							  TRANSPORT_UDP4];
}

const struct transport *
transport_of_domain(int domain)
{
	size_t i;

	for (i = 0; i < NITEMS(transports); i++)
		if (transports[i].domain == domain)
			return &transports[i];
	return NULL;
}

bool
transport_address_ok(const char *address)
{
	struct sockaddr_storage ss;
	socklen_t len;

	return transport_of(address)->address(address, 0, &ss, &len);
}
