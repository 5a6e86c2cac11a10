/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "base/transport.h"
#include "tipc_bearers.h"

#ifdef WITHOUT_TIPC

bool
tipc_bearers(struct tipc_bearers *b)
{
	return false;
}

#else

#include <sys/socket.h>

#include <linux/genetlink.h>
#include <linux/tipc_netlink.h>
#include <unistd.h>

/* A sequence of netlink attributes, or the value of one. */
struct span {
	const uint8_t *p;
	size_t len;
};

struct query {
	int fd;
	uint16_t family;
	struct tipc_bearers *found;
};

/* The value of the attribute; it is empty if there is no such attribute. */
static struct span
find_attribute(struct span s, unsigned type)
{
	struct nlattr a;
	size_t step;

	while (s.len >= sizeof(a)) {
		memcpy(&a, s.p, sizeof(a));
		if (a.nla_len < sizeof(a) || a.nla_len > s.len)
			break;
		if ((a.nla_type & (unsigned)NLA_TYPE_MASK) == type)
			return (struct span){ s.p + sizeof(a),
				a.nla_len - sizeof(a) };
		step = MIN((size_t)NLMSG_ALIGN(a.nla_len), s.len);
		s.p += step;
		s.len -= step;
	}
	return (struct span){ NULL, 0 };
}

static void
take_tolerance(struct query *q, struct span properties)
{
	struct span s = find_attribute(properties, TIPC_NLA_PROP_TOL);
	uint32_t tolerance;

	if (s.len != sizeof(tolerance))
		return;
	memcpy(&tolerance, s.p, sizeof(tolerance));
	q->found->tolerance = MAX(q->found->tolerance, tolerance);
}

static void
parse_reply(struct query *q, unsigned type, struct span s)
{
	struct span v;

	if (type == GENL_ID_CTRL) {
		v = find_attribute(s, CTRL_ATTR_FAMILY_ID);
		if (v.len == sizeof(q->family))
			memcpy(&q->family, v.p, sizeof(q->family));
		return;
	}
	v = find_attribute(s, TIPC_NLA_BEARER);
	q->found->count += v.len > 0;
	take_tolerance(q, find_attribute(v, TIPC_NLA_BEARER_PROP));
	v = find_attribute(s, TIPC_NLA_LINK);
	take_tolerance(q, find_attribute(v, TIPC_NLA_LINK_PROP));
}

/* The kernel answers within send() and recv(), so nothing here waits. */
static bool
ask_kernel(struct query *q, uint16_t family, uint8_t command)
{
	const size_t head = NLMSG_LENGTH(GENL_HDRLEN);
	struct {
		struct nlmsghdr h;
		struct genlmsghdr g;
		struct nlattr a;
		char name[NLMSG_ALIGN(sizeof(TIPC_GENL_V2_NAME))];
	} request = { .h = { .nlmsg_len = sizeof(request),
			  .nlmsg_type = family,
			  .nlmsg_flags = NLM_F_REQUEST },
		.g = { .cmd = command, .version = 1 },
		.a = { sizeof(request.a) + sizeof(TIPC_GENL_V2_NAME),
		    CTRL_ATTR_FAMILY_NAME },
		.name = TIPC_GENL_V2_NAME };
	uint8_t reply[32768];
	struct nlmsghdr h;
	ssize_t len;
	size_t at;

	if (family != GENL_ID_CTRL) {
		request.h.nlmsg_len = head;
		request.h.nlmsg_flags |= NLM_F_DUMP;
	}
	if (send(q->fd, &request, request.h.nlmsg_len, 0) == -1)
		return false;
	while ((len = recv(q->fd, reply, sizeof(reply), MSG_DONTWAIT)) > 0) {
		for (at = 0; at + sizeof(h) <= (size_t)len;
		     at += NLMSG_ALIGN(h.nlmsg_len)) {
			memcpy(&h, reply + at, sizeof(h));
			if (h.nlmsg_type == NLMSG_DONE)
				return true;
			if (h.nlmsg_type != family || h.nlmsg_len < head ||
			    h.nlmsg_len > (size_t)len - at)
				return false;
			parse_reply(q, family,
			    (struct span){ reply + at + head,
				h.nlmsg_len - head });
			if ((h.nlmsg_flags & NLM_F_MULTI) == 0)
				return true;
		}
	}
	return false;
}

/* A link has the longer tolerance of its two ends, so links count too. */
bool
tipc_bearers(struct tipc_bearers *b)
{
	struct query q = { .found = b };
	bool ok;

	q.fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC);
	if (q.fd == -1)
		return false;
	ok = ask_kernel(&q, GENL_ID_CTRL, CTRL_CMD_GETFAMILY) &&
	    ask_kernel(&q, q.family, TIPC_NL_BEARER_GET) &&
	    ask_kernel(&q, q.family, TIPC_NL_LINK_GET);
	close(q.fd);
	return ok;
}

#endif /* WITHOUT_TIPC */
