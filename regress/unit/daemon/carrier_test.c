/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves carrier_detect() on the kernel's interfaces, in a network namespace,
 * and that fences and services agree with it.  A macvlan stands for a VLAN, and
 * for a bridge's port with a cable.  Not every kernel has bonds and VLANs, so
 * the case "layers" writes the kernel's answers itself.  The case "real_layers"
 * exists only for net/kernel/carrier_kernel_test, which has such a kernel.
 */

#include <sys/ioctl.h>
#include <sys/socket.h>

#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <sched.h>
#include <unistd.h>

#include <atf-c.h>

#include "fence/job_internal.h"
#include "host/carrier.h"
#include "regress/rig/sh.h"
#include "services/service_net.h"

static int netlink;

static bool
run_shell(const char *line)
{
	return sh_status(NULL, 0, "%s", line) == 0;
}

static bool
detect(int fd, const char *ours, const char *theirs)
{
	return carrier_detect(fd, ours, theirs, CARRIER_ROUTE_NEEDED);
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
	return detect(netlink, "10.0.0.1", "10.0.0.2");
}

/*
 * The kernel enables a bridge's port, and adds the local route of an IPv6
 * address, some time after the command.
 */
static bool
await_carrier(const char *ours, const char *theirs)
{
	for (unsigned i = 0; i < 3000; i++) {
		if (detect(netlink, ours, theirs))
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
	ATF_CHECK(detect(netlink, "127.0.0.2", "127.0.0.3"));
	ATF_CHECK(detect(netlink, "tipc:1", "tipc:2"));
	ATF_CHECK(detect(-1, "10.0.0.1", "10.0.0.2"));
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
	(void)detect(ends[0], "10.0.0.1", "10.0.0.2");
	ATF_CHECK_EQ(NLMSG_LENGTH(sizeof(struct rtmsg)) + 2 * RTA_LENGTH(4),
	    recv(ends[1], request, sizeof(request), 0));
}

ATF_TC_WITHOUT_HEAD(ipv6);
ATF_TC_BODY(ipv6, tc)
{
	enter_namespace();
	if (!run_shell("ip address add fd00::1/64 dev eth nodad"))
		atf_tc_skip("needs IPv6");
	ATF_CHECK(await_carrier("fd00::1", "fd00::2"));
	ATF_REQUIRE(run_shell("ip link set cable down"));
	ATF_CHECK(!detect(netlink, "fd00::1", "fd00::2"));
	ATF_CHECK(!carrier_detect(netlink, "fd00::1", "fd01::2",
	    CARRIER_ROUTE_OPTIONAL));
	ATF_REQUIRE(run_shell("ip link set cable up"));
	ATF_CHECK(!detect(netlink, "fd00::1", "fd01::2"));
	ATF_CHECK(carrier_detect(netlink, "fd00::1", "fd01::2",
	    CARRIER_ROUTE_OPTIONAL));
	ATF_REQUIRE(run_shell("ip address flush eth && "
			      "ip -6 route add default dev cable"));
	ATF_CHECK(!detect(netlink, "fd00::1", "fd00::2"));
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
	ATF_REQUIRE(run_shell("ip link add vnet0 up master sw type veth "
			      "peer name inside && ip link set inside up && "
			      "ip address add 10.0.0.1/24 dev sw"));
	ATF_CHECK(await_carrier("10.0.0.1", "10.0.0.2"));
	ATF_CHECK(!detect_after("ip link set cable down"));
	ATF_REQUIRE(run_shell("ip link delete port"));
	ATF_CHECK(await_carrier("10.0.0.1", "10.0.0.2"));
}

/* Does a fence in a pair begin without the delay? */
static bool
fences_at_once(void)
{
	static const char text[] =
	    "cluster: demo\n"
	    "nodes: {a: {id: 1, links: [10.0.0.1]}, b: {id: 2, links: [10.0.0.2]}}\n"
	    "quorum: {two_node: true}\n"
	    "fencing:\n"
	    "  devices: {disk: {driver: reservation, targets: {a: {}, b: {}}}}\n"
	    "  levels: {a: [[disk]], b: [[disk]]}\n"
	    "filesystems: {one: {device: /none/one, mount: /one}}\n";
	static struct conf_errors errors;
	struct conf *c = conf_parse(text, sizeof(text) - 1, &errors);
	struct job j = { .r = { .conf = c, .action = FENCE_OFF } };
	struct wbuf w;
	bool found;

	ATF_REQUIRE_MSG(c != NULL, "%s", errors.e[0].text);
	jobs_set_node("/state", 1);
	j.r.victim = conf_node(c, 2);
	j.r.timeout_us = c->devices->timeout_us;
	wbuf_init(&w, 4096);
	ATF_REQUIRE(job_reserve_input(&j, "off", &w));
	found = memmem(w.data, w.len, "delay=0\n", 8) != NULL;
	wbuf_free(&w);
	conf_free(c);
	return found;
}

static bool
is_service_plugged(const char *address)
{
	struct conf_service s = { .naddresses = 1 };
	struct net_survey v;

	strlcpy(s.addresses[0], address, sizeof(s.addresses[0]));
	net_survey(NULL, &s, &v);
	ATF_REQUIRE_MSG(v.known && v.outside[0] == '\0', "%s", v.outside);
	return v.unplugged[0] == '\0';
}

/* After the command, all three users of the test come to this result. */
static void
check_users(const char *line, bool wanted)
{
	ATF_REQUIRE_MSG(run_shell(line), "%s", line);
	for (unsigned i = 0; i < 3000 && detect_after(":") != wanted; i++)
		(void)poll(NULL, 0, 10);
	ATF_CHECK_MSG(detect_after(":") == wanted, "device: %s", line);
	ATF_CHECK_MSG(fences_at_once() == wanted, "fence: %s", line);
	ATF_CHECK_MSG(is_service_plugged("10.0.0.9/24") == wanted,
	    "service: %s", line);
}

/* A guest's port keeps the bridge up throughout. */
ATF_TC_WITHOUT_HEAD(users);
ATF_TC_BODY(users, tc)
{
	enter_namespace();
	if (!run_shell("ip link add sw up type bridge && "
		       "ip link add port link eth up master sw type macvlan"))
		atf_tc_skip("needs bridge and macvlan");
	check_users("ip link add vnet0 up master sw type veth peer name in && "
		    "ip link set in up && ip address add 10.0.0.1/24 dev sw",
	    true);
	check_users("ip link set cable down", false);
	/* Of two uplinks, one is enough. */
	check_users("ip link add eth2 up type veth peer name cable2 && "
		    "ip link add port2 link eth2 up master sw type macvlan && "
		    "ip link set cable2 up",
	    true);
	/* The address is on a VLAN of the bridge. */
	check_users("ip address flush sw && "
		    "ip link add vlan link sw up type macvlan && "
		    "ip address add 10.0.0.1/24 dev vlan",
	    true);
	check_users("ip link set cable2 down", false);
	/* The bridge has only guests. */
	check_users("ip link delete port && ip link delete port2", true);
	ATF_CHECK(!is_service_plugged("127.0.0.9/8"));
}

/* The uplink is a veth, beside a dead cable and a guest. */
ATF_TC_WITHOUT_HEAD(veth_uplink);
ATF_TC_BODY(veth_uplink, tc)
{
	static const char *const guests[] = { "vnet12", "tap100i0", "fwpr100p0",
		"veth100i1", "veth3fa85c1", "tap3fa85c1d" };
	static const char *const uplinks[] = { "eth0", "host0", "veth0", "tap0",
		"tap_vpn", "veth-uplink" };
	char line[160];

	enter_namespace();
	if (!run_shell("ip link add sw up type bridge && "
		       "ip link add port link eth up master sw type macvlan"))
		atf_tc_skip("needs bridge and macvlan");
	ATF_REQUIRE(
	    run_shell("ip link add x master sw type veth peer name far && "
		      "ip link set far up && ip link set cable down && "
		      "ip address add 10.0.0.1/24 dev sw"));
	for (size_t i = 0; i < NITEMS(guests); i++) {
		const char *was = i == 0 ? "x" : guests[i - 1];

		snprintf(line, sizeof(line),
		    "ip link set %s down && ip link set %s name %s up", was,
		    was, uplinks[i]);
		check_users(line, true);
		snprintf(line, sizeof(line),
		    "ip link set %s down && ip link set %s name %s up",
		    uplinks[i], uplinks[i], guests[i]);
		ATF_REQUIRE(run_shell(line));
		/* Only a bridge that is up again proves the rule. */
		check_users("for i in $(seq 3000); do "
			    "ip link show sw | grep -q LOWER_UP && exit; "
			    "sleep 0.01; done; exit 1",
		    false);
	}
}

/* A routing daemon withdraws the route to a dead peer. */
ATF_TC_WITHOUT_HEAD(routed);
ATF_TC_BODY(routed, tc)
{
	enter_namespace();
	ATF_CHECK(detect_after("ip address add 10.0.0.1/32 dev eth && "
			       "ip route add 10.0.0.0/24 dev eth"));
	ATF_CHECK(!detect_after("ip route delete 10.0.0.0/24"));
	ATF_CHECK(fences_at_once());
	ATF_REQUIRE(run_shell("ip link set cable down"));
	ATF_CHECK(!fences_at_once());
	ATF_REQUIRE(run_shell("ip address flush eth"));
	ATF_CHECK(!fences_at_once());
	ATF_REQUIRE(run_shell("ip address add 10.0.0.1/32 dev lo && "
			      "ip route add unreachable 10.0.0.2"));
	ATF_CHECK(fences_at_once());
	ATF_REQUIRE(run_shell("ip route replace 10.0.0.2 dev eth"));
	ATF_CHECK(!fences_at_once());
}

ATF_TC_WITHOUT_HEAD(dormant);
ATF_TC_BODY(dormant, tc)
{
	enter_namespace();
	check_users("ip address add 10.0.0.1/24 dev eth", true);
	check_users("ip link set eth down && ip link set eth mode dormant && "
		    "ip link set eth up",
	    false);
}

/* As qemu or a VPN does, gives a tap a carrier while it stays open. */
static int
open_tap(const char *name)
{
	struct ifreq r = { .ifr_flags = IFF_TAP };
	const int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);

	strlcpy(r.ifr_name, name, sizeof(r.ifr_name));
	ATF_REQUIRE(ioctl(fd, TUNSETIFF, &r) == 0);
	return fd;
}

/* Pulls the cables of the two cards, and puts them back. */
static void
check_cables(const char *line)
{
	check_users(line, true);
	check_users("ip link set nic1 carrier off", true);
	check_users("ip link set nic2 carrier off", false);
	check_users("ip link set nic1 carrier on", true);
	check_users("ip link set nic2 carrier on", true);
}

/* A dummy stands for a card.  The guest keeps the bridge up throughout. */
ATF_TC_WITHOUT_HEAD(real_layers);
ATF_TC_BODY(real_layers, tc)
{
	int guest, vpn;

	enter_namespace();
	guest = open_tap("vnet0");
	check_users("ip link add sw up type bridge && "
		    "ip link set vnet0 up master sw && "
		    "ip tuntap add unused mode tap && "
		    "ip link set unused up master sw && "
		    "ip address add 10.0.0.1/24 dev sw",
	    true);
	check_cables("ip link add nic1 up master sw type dummy && "
		     "ip link add nic2 up master sw type dummy");
	check_cables("ip link add bond up master sw type bond "
		     "mode active-backup miimon 100 && for i in nic1 nic2; do "
		     "ip link set $i down && ip link set $i master bond; done");
	check_cables("ip link set bond nomaster && "
		     "ip link add below link bond up master sw type vlan id 5");
	check_cables("ip address flush sw && ip link delete below && "
		     "ip link set bond master sw && "
		     "ip link add above link sw up type vlan id 6 && "
		     "ip address add 10.0.0.1/24 dev above");
	check_users("ip link set nic1 carrier off && "
		    "ip link set nic2 carrier off",
	    false);
	vpn = open_tap("tap0");
	check_users("ip link set tap0 up master sw", true);
	close(vpn);
	check_users(":", false);
	close(guest);
}

struct row {
	const char *kind;
	uint32_t master, link; /* the index of a row is its position, from 1 */
	bool up, dormant;
};

/*
 * Gives these interfaces as the answer to a request, and judges the first.
 * Each one that is up has the name of a guest's port, unless it is a veth.
 */
static bool
judge_rows(const struct row *rows)
{
	static uint32_t seq;
	struct {
		struct nlmsghdr head;
		struct ifinfomsg message;
		struct rtattr master;
		uint32_t master_index;
		struct rtattr link;
		uint32_t link_index;
		struct rtattr state;
		uint8_t operstate[4];
		struct rtattr label;
		char interface[16];
		struct rtattr info, kind;
		char name[16];
	} m = { .head = { sizeof(m), RTM_NEWLINK, NLM_F_MULTI, ++seq, 0 },
		.master = { RTA_LENGTH(4), IFLA_MASTER },
		.link = { RTA_LENGTH(4), IFLA_LINK },
		.state = { RTA_LENGTH(1), IFLA_OPERSTATE },
		.label = { RTA_LENGTH(16), IFLA_IFNAME },
		.info = { RTA_LENGTH(RTA_LENGTH(16)), IFLA_LINKINFO },
		.kind = { RTA_LENGTH(16), IFLA_INFO_KIND } };
	int ends[2];
	bool found;

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
	for (const struct row *r = rows; r->kind != NULL; r++) {
		m.message.ifi_index++;
		m.message.ifi_flags = r->up ? IFF_LOWER_UP : 0;
		m.master_index = r->master;
		m.link_index = r->link;
		m.operstate[0] = r->dormant ? IF_OPER_DORMANT : IF_OPER_UNKNOWN;
		strlcpy(m.interface,
		    r->up && strcmp(r->kind, "veth") != 0 ? "vnet0" : "other",
		    sizeof(m.interface));
		strlcpy(m.name, r->kind, sizeof(m.name));
		ATF_REQUIRE(write(ends[1], &m, sizeof(m)) == sizeof(m));
	}
	m.head.nlmsg_type = NLMSG_DONE;
	m.message = (struct ifinfomsg){ 0 };
	ATF_REQUIRE(write(ends[1], &m, sizeof(m)) == sizeof(m));
	found = carrier_detect_interface(ends[0], 1);
	close(ends[0]);
	close(ends[1]);
	return found;
}

/* Every upper interface still claims a carrier, as it does for a moment. */
ATF_TC_WITHOUT_HEAD(layers);
ATF_TC_BODY(layers, tc)
{
	static const struct row guests_only[] = {
		{ "bridge", 0, 0, true, false }, { "tun", 1, 0, false, false },
		{ "tun", 1, 0, true, false }, { 0 }
	};
	static const struct row soft_uplink[] = {
		{ "bridge", 0, 0, true, false }, { "", 1, 0, false, false },
		{ "veth", 1, 0, true, false }, { 0 }
	};
	static const struct row awaits_login[] = { { "", 0, 0, true, true },
		{ 0 } };

	ATF_CHECK(judge_rows(soft_uplink));
	ATF_CHECK(judge_rows(guests_only) && !judge_rows(awaits_login));
	for (unsigned cables = 0; cables < 4; cables++) {
		const bool a = (cables & 1) != 0, b = (cables & 2) != 0;
		const struct row bond_under_bridge[] = { { "bridge", 0, 0, true,
							     false },
			{ "tun", 1, 0, true, false },
			{ "bond", 1, 0, true, false }, { "", 3, 0, a, false },
			{ "", 3, 0, b, false }, { 0 } };
		const struct row vlan_of_bond_under_bridge[] = {
			{ "bridge", 0, 0, true, false },
			{ "tun", 1, 0, true, false },
			{ "vlan", 1, 4, true, false },
			{ "bond", 0, 0, true, false }, { "", 4, 0, a, false },
			{ "", 4, 0, b, false }, { 0 }
		};
		/* The cards are ports of the datapath, not of the address. */
		const struct row open_vswitch[] = { { "openvswitch", 2, 0, true,
							false },
			{ "openvswitch", 0, 0, false, false },
			{ "", 2, 0, a, false }, { 0 } };

		ATF_CHECK_EQ(a || b, judge_rows(bond_under_bridge));
		ATF_CHECK_EQ(a || b, judge_rows(vlan_of_bond_under_bridge));
		ATF_CHECK(judge_rows(open_vswitch));
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, plain);
	ATF_TP_ADD_TC(tp, address_length);
	ATF_TP_ADD_TC(tp, ipv6);
	ATF_TP_ADD_TC(tp, bridge);
	ATF_TP_ADD_TC(tp, users);
	ATF_TP_ADD_TC(tp, veth_uplink);
	ATF_TP_ADD_TC(tp, routed);
	ATF_TP_ADD_TC(tp, dormant);
	ATF_TP_ADD_TC(tp, layers);
	if (getenv("KERNEL_HAS_BONDS") != NULL)
		ATF_TP_ADD_TC(tp, real_layers);
	return atf_no_error();
}
