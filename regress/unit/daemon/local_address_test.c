/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a machine has only its real addresses, also if its kernel lets
 * programs bind any address.
 */

#include <atf-c.h>
#include <sched.h>

#include "host/sockets.h"
#include "regress/rig/sh.h"

static void
check_addresses(void)
{
	ATF_CHECK(sock_is_local("10.0.0.1"));
	ATF_CHECK(sock_is_local("10.0.0.9"));
	ATF_CHECK(sock_is_local("127.0.0.2"));
	ATF_CHECK(sock_is_local("fd00::1"));
	ATF_CHECK(!sock_is_local("10.0.0.2"));
	ATF_CHECK(!sock_is_local("fd00::2"));
}

ATF_TC_WITHOUT_HEAD(nonlocal_bind);
ATF_TC_BODY(nonlocal_bind, tc)
{
	if (unshare(CLONE_NEWNET) == -1 ||
	    sh_status(NULL, 0,
		"ip link add eth up type veth peer name cable && "
		"ip link set cable up && ip link set lo up && "
		"ip address add 10.0.0.1/24 dev eth && "
		"ip address add 10.0.0.9/24 dev eth && "
		"ip address add fd00::1/64 dev eth nodad && "
		"test -w /proc/sys/net/ipv4/ip_nonlocal_bind") != 0)
		atf_tc_skip("needs root, ip(8), veth and IPv6");
	check_addresses();
	for (int version = 4; version <= 6; version += 2) {
		ATF_REQUIRE_EQ(0,
		    sh_status(NULL, 0,
			"echo 1 >/proc/sys/net/ipv%d/ip_nonlocal_bind",
			version));
		check_addresses();
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, nonlocal_bind);
	return atf_no_error();
}
