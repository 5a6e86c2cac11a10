/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The test of the carrier, for fences, quorum devices and services.  A link has
 * a carrier if the machine has its address and a route to the peer, and the
 * route's interface has a carrier.  A VLAN also needs the carrier of its
 * parent, which the kernel copies up to a second late.  A dormant interface,
 * which awaits 802.1X, has no carrier.
 *
 * A bond or a bridge needs the carrier of one port, and the ports of guests do
 * not count: they would keep a bridge up without its cable.  A tun or a veth
 * can also be the uplink, so only its name makes it a guest's port.  An
 * interface with no other types of ports is judged by its own state.
 *
 * These requests wait while a driver holds the kernel's lock of the interfaces,
 * so neither the engine nor the parent makes them.
 */

#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fnmatch.h>
#include <linux/if.h>
#include <linux/rtnetlink.h>

#include "base/buf.h"
#include "carrier.h"

enum {
	INTERFACES_MAX = 8192,
	LAYERS_MAX = 6,
	ANSWER_MAX = 32768 /* the kernel's limit for a datagram of a dump */
};

struct interface {
	uint32_t index, master, parent; /* 0: none */
	bool up, guest, tun_or_veth;
};

struct answer {
	uint32_t route; /* its interface */
	bool local;	/* the route leads to this machine */
	unsigned n;
	struct interface v[INTERFACES_MAX];
};

#define HEX "[0-9a-f]"

/* The names that libvirt, Proxmox VE and managers of containers generate. */
static const char *const guest_names[] = { "vnet[0-9]*", "tap[0-9]*i[0-9]*",
	"veth[0-9]*i[0-9]*", "fwpr[0-9]*",
	"tap" HEX HEX HEX HEX HEX HEX HEX "*",
	"veth" HEX HEX HEX HEX HEX HEX HEX "*" };

static struct answer last;

int
carrier_open(void)
{
	return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
}

/* Splits the rest of a message or attribute off r, and skips its padding. */
static bool
take_body(struct rbuf *r, size_t len, size_t head, struct rbuf *body)
{
	if (r->err || len < head || len - head > rbuf_left(r))
		return false;
	rbuf_init(body, rbuf_take(r, len - head), len - head);
	(void)rbuf_take(r, MIN(RTA_ALIGN(len) - len, rbuf_left(r)));
	return true;
}

static bool
find_attribute(struct rbuf r, unsigned type, struct rbuf *value)
{
	struct rtattr a = { 0 };

	do {
		rbuf_bytes(&r, &a, sizeof(a));
		if (!take_body(&r, a.rta_len, sizeof(a), value))
			return false;
	} while ((a.rta_type & (unsigned)NLA_TYPE_MASK) != type);
	return true;
}

static uint32_t
find_index(struct rbuf r, unsigned type)
{
	uint32_t index = 0;
	struct rbuf value;

	if (find_attribute(r, type, &value))
		rbuf_bytes(&value, &index, sizeof(index));
	return index;
}

static bool
has_name_of_guest(struct rbuf r)
{
	char name[IFNAMSIZ] = "";
	struct rbuf value;

	if (find_attribute(r, IFLA_IFNAME, &value))
		rbuf_bytes(&value, name,
		    MIN(rbuf_left(&value), sizeof(name) - 1));
	for (size_t i = 0; i < NITEMS(guest_names); i++)
		if (fnmatch(guest_names[i], name, 0) == 0)
			return true;
	return false;
}

static void
take_interface(struct rbuf r, struct interface *f)
{
	struct ifinfomsg head = { 0 };
	struct rbuf info, value;
	char kind[16] = "";
	bool dormant;

	rbuf_bytes(&r, &head, sizeof(head));
	if (find_attribute(r, IFLA_LINKINFO, &info) &&
	    find_attribute(info, IFLA_INFO_KIND, &value))
		rbuf_bytes(&value, kind,
		    MIN(rbuf_left(&value), sizeof(kind) - 1));
	dormant = find_attribute(r, IFLA_OPERSTATE, &value) &&
	    rbuf_u8(&value) == IF_OPER_DORMANT;
	f->index = (uint32_t)head.ifi_index;
	f->up = (head.ifi_flags & IFF_LOWER_UP) != 0 && !dormant;
	f->tun_or_veth = strcmp(kind, "tun") == 0 || strcmp(kind, "veth") == 0;
	f->guest = f->tun_or_veth && has_name_of_guest(r);
	f->master = find_index(r, IFLA_MASTER);
	/* The link of a veth is its other end. */
	f->parent =
	    f->tun_or_veth || find_attribute(r, IFLA_LINK_NETNSID, &value) ?
	    0 :
	    find_index(r, IFLA_LINK);
}

/* Returns EINPROGRESS if more messages follow. */
static int
take_message(unsigned type, struct rbuf r, struct answer *a)
{
	struct rtmsg route = { 0 };
	int error = 0;

	switch (type) {
	case RTM_NEWLINK:
		if (a->n < INTERFACES_MAX)
			take_interface(r, &a->v[a->n++]);
		return EINPROGRESS;
	case RTM_NEWROUTE:
		rbuf_bytes(&r, &route, sizeof(route));
		a->local = route.rtm_type == RTN_LOCAL;
		a->route = find_index(r, RTA_OIF);
		return 0;
	default: /* NLMSG_ERROR, NLMSG_DONE */
		rbuf_bytes(&r, &error, sizeof(error));
		return -error;
	}
}

/* Sends a request, and reads its answer; returns 0 or an error number. */
static int
ask_kernel(int fd, struct nlmsghdr *request, struct answer *a)
{
	static uint8_t bytes[ANSWER_MAX];
	static uint32_t seq;
	int error = EINPROGRESS;
	struct rbuf r, body;
	struct nlmsghdr h;
	ssize_t n;

	request->nlmsg_seq = ++seq;
	if (send(fd, request, request->nlmsg_len, 0) == -1)
		return errno;
	rbuf_init(&r, bytes, 0);
	while (error == EINPROGRESS) {
		if (rbuf_left(&r) == 0) {
			n = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT);
			if (n == -1)
				return errno;
			rbuf_init(&r, bytes, (size_t)n);
		}
		rbuf_bytes(&r, &h, sizeof(h));
		if (r.err || !take_body(&r, h.nlmsg_len, sizeof(h), &body))
			return EBADMSG;
		if (h.nlmsg_seq == seq)
			error = take_message(h.nlmsg_type, body, a);
	}
	return error;
}

static int
ask_route(int fd, const char *ours, const char *theirs, unsigned flags,
    struct answer *a)
{
	uint8_t family = strchr(ours, ':') != NULL ? AF_INET6 : AF_INET;
	uint8_t bits = family == AF_INET6 ? 128 : 32;
	const struct rtattr from = { RTA_LENGTH(bits / 8), RTA_SRC };
	const struct rtattr to = { from.rta_len, RTA_DST };
	struct {
		struct nlmsghdr head;
		struct rtmsg route;
		uint8_t attributes[2 * RTA_LENGTH(16)];
	} q = { .head = { .nlmsg_len = NLMSG_LENGTH(sizeof(q.route)) +
			from.rta_len + to.rta_len,
		    .nlmsg_type = RTM_GETROUTE,
		    .nlmsg_flags = NLM_F_REQUEST },
		.route = { .rtm_family = family,
		    .rtm_dst_len = bits,
		    .rtm_src_len = bits,
		    .rtm_flags = flags } };
	uint8_t *second = q.attributes + from.rta_len;

	memcpy(q.attributes, &from, sizeof(from));
	memcpy(second, &to, sizeof(to));
	if (inet_pton(family, ours, q.attributes + sizeof(from)) != 1 ||
	    inet_pton(family, theirs, second + sizeof(to)) != 1)
		return EAFNOSUPPORT;
	return ask_kernel(fd, &q.head, a);
}

static int
ask_interfaces(int fd, struct answer *a)
{
	struct {
		struct nlmsghdr head;
		struct ifinfomsg all;
	} q = { .head = { .nlmsg_len = sizeof(q),
		    .nlmsg_type = RTM_GETLINK,
		    .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP } };

	a->n = 0;
	return ask_kernel(fd, &q.head, a);
}

static bool
/* NOLINTNEXTLINE(misc-no-recursion): at most LAYERS_MAX deep */
has_carrier(const struct answer *a, uint32_t index, unsigned layer)
{
	const struct interface *f, *end = a->v + a->n;
	bool has_cable = false;

	for (f = a->v; f < end && f->index != index; f++)
		;
	if (f == end || layer == LAYERS_MAX)
		return true;
	if (!f->up)
		return false;
	if (f->parent != 0)
		return has_carrier(a, f->parent, layer + 1);
	for (f = a->v; f < end; f++) {
		if (f->master != index || f->guest)
			continue;
		if (has_carrier(a, f->index, layer + 1))
			return true;
		has_cable |= !f->tun_or_veth;
	}
	return !has_cable;
}

bool
carrier_detect_interface(int fd, uint32_t index)
{
	return ask_interfaces(fd, &last) != 0 || has_carrier(&last, index, 0);
}

bool
carrier_detect(int fd, const char *ours, const char *theirs,
    enum carrier_route route)
{
	/* With that flag, the answer names the interface of our address. */
	int error = ask_route(fd, ours, ours, RTM_F_FIB_MATCH, &last);
	const uint32_t own = error == 0 ? last.route : 0;

	/*
	 * A network manager removes the address when the carrier is lost.  IPv6
	 * would then still find a default route.
	 */
	if (error == 0 && !last.local)
		return false;
	error = ask_route(fd, ours, theirs, 0, &last);
	if (error == ENETUNREACH || error == EHOSTUNREACH)
		return route == CARRIER_ROUTE_OPTIONAL && own != 0 &&
		    carrier_detect_interface(fd, own);
	return error != 0 || carrier_detect_interface(fd, last.route);
}
