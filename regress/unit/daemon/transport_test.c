/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves how the daemon uses TIPC, against a mock of the kernel: its addresses,
 * socket options and sends, how it finds its node, and its warnings.
 */

#include <atf-c.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf_confirm.h"
#include "config/conf_links.h"
#include "engine/net.h"
#include "host/sockets.h"
#include "host/tipc_bearers.h"
#include "reload/link_host.h"

#ifdef WITHOUT_TIPC

ATF_TC_WITHOUT_HEAD(not_built);
ATF_TC_BODY(not_built, tc)
{
	ATF_CHECK(conf_link_ok("tipc:3"));
	ATF_CHECK_ERRNO(EAFNOSUPPORT, sock_link("tipc:3", 5600, 0) == -1);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, not_built);
	return atf_no_error();
}

#else

#include <linux/tipc.h>

static struct {
	bool absent; /* the kernel has no TIPC */
	bool bound;  /* another socket has the address */
	int send_error;
	const char *host;
	struct tipc_bearers bearers;

	unsigned binds, messages, ip_options;
	bool droppable;
	struct sockaddr_tipc last; /* of a bind or a message */
} kernel;

int __real_socket(int, int, int);
int __wrap_socket(int, int, int);
int __wrap_setsockopt(int, int, int, const void *, socklen_t);
int __wrap_bind(int, const struct sockaddr *, socklen_t);
ssize_t __wrap_sendto(int, const void *, size_t, int, const struct sockaddr *,
    socklen_t);
int __wrap_sendmmsg(int, struct mmsghdr *, unsigned, int);
int __wrap_gethostname(char *, size_t);

int
__wrap_socket(int domain, int type, int protocol)
{
	ATF_REQUIRE_EQ(AF_TIPC, domain);
	errno = EAFNOSUPPORT;
	return kernel.absent ? -1 : __real_socket(AF_UNIX, type, 0);
}

int
__wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
	if (level == SOL_TIPC && name == TIPC_DEST_DROPPABLE)
		kernel.droppable = *(const int *)value != 0;
	kernel.ip_options += level != SOL_TIPC && level != SOL_SOCKET;
	return 0;
}

int
__wrap_bind(int fd, const struct sockaddr *sa, socklen_t len)
{
	ATF_REQUIRE_EQ(sizeof(kernel.last), len);
	memcpy(&kernel.last, sa, len);
	kernel.binds++;
	return 0;
}

ssize_t
__wrap_sendto(int fd, const void *data, size_t size, int flags,
    const struct sockaddr *sa, socklen_t len)
{
	errno = EHOSTUNREACH;
	return kernel.bound ? (ssize_t)size : -1;
}

/* TIPC ignores UDP_SEGMENT, and sends all buffers as one message. */
int
__wrap_sendmmsg(int fd, struct mmsghdr *v, unsigned n, int flags)
{
	errno = kernel.send_error;
	if (errno != 0)
		return -1;
	memcpy(&kernel.last, v[0].msg_hdr.msg_name, sizeof(kernel.last));
	kernel.messages += n;
	return (int)n;
}

int
__wrap_gethostname(char *name, size_t size)
{
	strlcpy(name, kernel.host, size);
	return 0;
}

bool
tipc_bearers(struct tipc_bearers *b)
{
	*b = kernel.bearers;
	return true;
}

/* Two nodes with one link; the addresses are PREFIX and 11 or 12. */
static struct conf *
pair(const char *prefix)
{
	struct conf_errors *errors = calloc(1, sizeof(*errors));
	struct conf *c;
	char text[256];

	ATF_REQUIRE(errors != NULL);
	snprintf(text, sizeof(text),
	    "cluster: demo\nfencing: manual\nnodes:\n"
	    "  alpha: {id: 1, links: [\"%s11\"]}\n"
	    "  beta: {id: 2, links: [\"%s12\"], full_name: b.example.org}\n",
	    prefix, prefix);
	c = conf_parse(text, strlen(text), errors);
	ATF_REQUIRE_MSG(c != NULL, "%s", errors->e[0].text);
	free(errors);
	return c;
}

ATF_TC_WITHOUT_HEAD(addresses);
ATF_TC_BODY(addresses, tc)
{
	static const char *const invalid[] = { "tipc:", "tipc:0", "tipc:03",
		"tipc:-1", "tipc:+1", "tipc: 1", "tipc:1 ", "tipc:1.1.1",
		"tipc:4294967296", "tipc:18446744073709551617", "TIPC:1",
		"tipc" };
	size_t i;

	for (i = 0; i < NITEMS(invalid); i++)
		ATF_CHECK_MSG(!conf_link_ok(invalid[i]), "%s", invalid[i]);
	ATF_CHECK(conf_link_ok("tipc:4294967295"));
	ATF_CHECK(!conf_addr_ok("tipc:1"));
	ATF_CHECK_EQ(AF_INET, transport_of("10.0.0.1")->domain);
	ATF_CHECK_EQ(AF_INET6, transport_of("fd00::1")->domain);
}

ATF_TC_WITHOUT_HEAD(link_socket);
ATF_TC_BODY(link_socket, tc)
{
	ATF_REQUIRE(sock_link("tipc:70000", 5600, 0) != -1);
	ATF_CHECK_EQ(5600, kernel.last.addr.name.name.type);
	ATF_CHECK_EQ(70000, kernel.last.addr.name.name.instance);
	ATF_CHECK(kernel.droppable);
	ATF_CHECK_EQ(0, kernel.ip_options);
	kernel.bound = true;
	ATF_CHECK_ERRNO(EADDRINUSE, sock_link("tipc:70000", 5600, 0) == -1);
	ATF_CHECK_EQ(1, kernel.binds);
}

static void
send_equal(struct net *net, unsigned count)
{
	static const uint8_t data[1000];
	struct actions out;

	actions_init(&out);
	while (count-- > 0) {
		actions_add(&out, ACT_SEND, data, sizeof(data))->node = 2;
		net_send(net, actions_take(&out));
	}
	net_flush(net);
}

/* Also after an error, and after a reload has replaced a link over UDP. */
ATF_TC_WITHOUT_HEAD(no_runs);
ATF_TC_BODY(no_runs, tc)
{
	struct conf *udp = pair("10.0.0."), *tipc = pair("tipc:");
	struct net *net = net_new(udp);

	ATF_REQUIRE(net != NULL);
	ATF_REQUIRE(net_socket(net, 0, sock_link("tipc:11", 5600, 0)));
	send_equal(net, 10);
	ATF_CHECK_EQ(1, kernel.messages);
	ATF_REQUIRE(net_conf(net, tipc));
	send_equal(net, 10);
	ATF_CHECK_EQ(11, kernel.messages);
	ATF_CHECK_EQ(12, kernel.last.addr.name.name.instance);
	kernel.send_error = EHOSTUNREACH;
	send_equal(net, 3);
	ATF_CHECK_EQ(3, net_stats(net)->unsendable);
	kernel.send_error = 0;
	send_equal(net, 10);
	ATF_CHECK_EQ(21, kernel.messages);
	net_free(net);
	conf_free(udp);
	conf_free(tipc);
}

ATF_TC_WITHOUT_HEAD(found_by_name);
ATF_TC_BODY(found_by_name, tc)
{
	struct conf *udp = pair("10.0.0."), *c = pair("tipc:");

	kernel.host = "beta";
	ATF_CHECK(!link_host_is(c, &c->nodes[0]));
	ATF_CHECK(link_host_is(c, &c->nodes[1]));
	ATF_CHECK_EQ(0, kernel.binds);
	ATF_CHECK_EQ(NULL, link_host_named(udp));
	kernel.host = "alpha.example.org";
	ATF_CHECK_EQ(&c->nodes[0], link_host_named(c));
	kernel.host = "b.example.org";
	ATF_CHECK_EQ(&c->nodes[1], link_host_named(c));
	kernel.host = "alphabet";
	ATF_CHECK_EQ(NULL, link_host_named(c));
	conf_free(udp);
	conf_free(c);
}

static void
add_code(void *codes, const struct conf_finding *f)
{
	strlcat(codes, f->code, 32);
}

static void
check_warnings(const char *want, struct conf *c, unsigned timeout_ms)
{
	char codes[32] = "";

	c->failure_timeout_us = timeout_ms * UINT64_C(1000);
	link_host_check(c, add_code, codes);
	ATF_CHECK_STREQ(want, codes);
}

ATF_TC_WITHOUT_HEAD(warnings);
ATF_TC_BODY(warnings, tc)
{
	struct conf *udp = pair("10.0.0."), *c = pair("tipc:");

	check_warnings("", udp, 200);
	check_warnings("W105W106", c, 2999);
	check_warnings("W105", c, 3000);
	kernel.bearers = (struct tipc_bearers){ .count = 2, .tolerance = 350 };
	check_warnings("W106", c, 699);
	check_warnings("", c, 700);
	kernel.absent = true;
	check_warnings("W104W106", c, 700);
	conf_free(udp);
	conf_free(c);
}

/* The trailer of an unconfirmed file keeps the previous TIPC addresses. */
ATF_TC_WITHOUT_HEAD(unconfirmed);
ATF_TC_BODY(unconfirmed, tc)
{
	struct conf *old = pair("tipc:"), *c = pair("10.0.0.");
	const uint8_t id[TRIAL_ID] = { 0 };
	struct trial t;
	struct wbuf w;

	wbuf_init(&w, 1024);
	wbuf_bytes(&w, "x\n", 2);
	trial_put(&w, 60, 1, id, old, c);
	ATF_REQUIRE(trial_find(w.data, w.len, &t));
	ATF_REQUIRE(trial_links(&t, c));
	ATF_CHECK_EQ(0, conf_tipc_link(c));
	ATF_CHECK_EQ(1, conf_ip_link(c));
	wbuf_free(&w);
	conf_free(old);
	conf_free(c);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, addresses);
	ATF_TP_ADD_TC(tp, link_socket);
	ATF_TP_ADD_TC(tp, no_runs);
	ATF_TP_ADD_TC(tp, found_by_name);
	ATF_TP_ADD_TC(tp, warnings);
	ATF_TP_ADD_TC(tp, unconfirmed);
	return atf_no_error();
}

#endif /* WITHOUT_TIPC */
