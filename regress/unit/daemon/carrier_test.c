/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves carrier_detect() on the kernel's interfaces, in a network namespace.
 * A macvlan stands for a VLAN, and for a bridge's port with a cable.
 */

#include <sys/socket.h>

#include <linux/rtnetlink.h>
#include <poll.h>
#include <sched.h>

#include <atf-c.h>

#include "host/carrier.h"
#include "regress/rig/sh.h"

static int netlink;

static bool
run_shell(const char *line)
{
	return sh_status(NULL, 0, "%s", line) == 0;
}

/* eth has a carrier while its other end, cable, is up. */
static void
enter_namespace(void)
{
	if (unshare(CLONE_NEWNET) == -1 ||
	    !run_shell("ip link add eth up type veth peer name cable"))
		atf_tc_skip("needs root, ip(8) and veth");
	ATF_REQUIRE(run_shell("ip link set lo up && ip link set cable up"));
	netlink = carrier_open();
	ATF_REQUIRE(netlink != -1);
}

static bool
detect_after(const char *line)
{
	ATF_REQUIRE_MSG(run_shell(line), "%s", line);
	return carrier_detect(netlink, "10.0.0.1", "10.0.0.2");
}

/* The kernel enables a bridge's port some time after the command. */
static bool
await_carrier(void)
{
	for (unsigned i = 0; i < 3000; i++) {
		if (carrier_detect(netlink, "10.0.0.1", "10.0.0.2"))
			return true;
		(void)poll(NULL, 0, 10);
	}
	return false;
}

ATF_TC_WITHOUT_HEAD(plain);
ATF_TC_BODY(plain, tc)
{
	enter_namespace();
	ATF_CHECK(detect_after("ip address add 10.0.0.1/24 dev eth"));
	ATF_CHECK(!detect_after("ip link set cable down"));
	ATF_CHECK(carrier_detect(netlink, "127.0.0.2", "127.0.0.3"));
	ATF_CHECK(carrier_detect(netlink, "tipc:1", "tipc:2"));
	ATF_CHECK(carrier_detect(-1, "10.0.0.1", "10.0.0.2"));
	ATF_CHECK(detect_after("ip link set cable up"));
	ATF_CHECK(!detect_after("ip link set eth down"));
	ATF_CHECK(detect_after("ip link set eth up"));
	/* The address is gone, and another network has the default route. */
	ATF_CHECK(!detect_after("ip address flush eth && "
				"ip route add default dev cable"));
}

/* The kernel accepts an IPv4 address of 16 bytes, but logs a warning. */
ATF_TC_WITHOUT_HEAD(address_length);
ATF_TC_BODY(address_length, tc)
{
	char request[256];
	int ends[2];

	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, ends) == 0);
	(void)carrier_detect(ends[0], "10.0.0.1", "10.0.0.2");
	ATF_CHECK_EQ(NLMSG_LENGTH(sizeof(struct rtmsg)) + 2 * RTA_LENGTH(4),
	    recv(ends[1], request, sizeof(request), 0));
}

ATF_TC_WITHOUT_HEAD(ipv6);
ATF_TC_BODY(ipv6, tc)
{
	enter_namespace();
	if (!run_shell("ip address add fd00::1/64 dev eth nodad"))
		atf_tc_skip("needs IPv6");
	ATF_CHECK(carrier_detect(netlink, "fd00::1", "fd00::2"));
	ATF_REQUIRE(run_shell("ip link set cable down"));
	ATF_CHECK(!carrier_detect(netlink, "fd00::1", "fd00::2"));
}

/* The list of interfaces fills several datagrams. */
ATF_TC_WITHOUT_HEAD(bridge);
ATF_TC_BODY(bridge, tc)
{
	enter_namespace();
	if (!run_shell("for i in $(seq 30); do echo link add type veth; done | "
		       "ip -batch - && ip link add sw up type bridge && "
		       "ip link add port link eth up master sw type macvlan"))
		atf_tc_skip("needs bridge and macvlan");
	ATF_REQUIRE(run_shell("ip link add guest up master sw type veth "
			      "peer name inside && ip link set inside up && "
			      "ip address add 10.0.0.1/24 dev sw"));
	ATF_CHECK(await_carrier());
	ATF_CHECK(!detect_after("ip link set cable down"));
	ATF_REQUIRE(run_shell("ip link delete port"));
	ATF_CHECK(await_carrier());
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, plain);
	ATF_TP_ADD_TC(tp, address_length);
	ATF_TP_ADD_TC(tp, ipv6);
	ATF_TP_ADD_TC(tp, bridge);
	return atf_no_error();
}
