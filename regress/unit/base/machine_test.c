/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests a machine's identity, and the detection of virtual machines. */

#include <sys/mount.h>
#include <sys/stat.h>

#include <atf-c.h>
#include <sched.h>

#include "host/machine.h"

ATF_TC_WITHOUT_HEAD(is_virtual);
ATF_TC_BODY(is_virtual, tc)
{
	static const char *const folders[] = { "m", "m/proc", "m/sys",
		"m/sys/class", "m/sys/class/dmi", "m/sys/class/dmi/id" };
	static const char *const clouds[] = { "Amazon EC2", "Google",
		"Microsoft Corporation", "Hetzner" };
	size_t i;

	/* Without any information, the machine counts as physical. */
	ATF_CHECK(!machine_is_virtual("m"));
	for (i = 0; i < NITEMS(folders); i++)
		ATF_REQUIRE_EQ(0, mkdir(folders[i], 0755));
	atf_utils_create_file("m/proc/cpuinfo", "flags\t\t: fpu vme de\n");
	atf_utils_create_file("m/sys/class/dmi/id/sys_vendor", "Dell Inc.\n");
	ATF_CHECK(!machine_is_virtual("m"));
	atf_utils_create_file("m/sys/class/dmi/id/product_name",
	    "KVM Virtual Machine\n");
	ATF_CHECK(machine_is_virtual("m"));
	atf_utils_create_file("m/sys/class/dmi/id/product_name", "R740\n");
	ATF_CHECK(!machine_is_virtual("m"));
	for (i = 0; i < NITEMS(clouds); i++) {
		atf_utils_create_file("m/sys/class/dmi/id/sys_vendor", "%s\n",
		    clouds[i]);
		ATF_CHECK_MSG(machine_is_virtual("m"), "%s", clouds[i]);
	}
	atf_utils_create_file("m/sys/class/dmi/id/sys_vendor", "Dell Inc.\n");
	atf_utils_create_file("m/proc/cpuinfo",
	    "processor\t: 0\nflags\t\t: fpu hypervisor lahf_lm\n");
	ATF_CHECK(machine_is_virtual("m"));
}

ATF_TC_WITHOUT_HEAD(first_boot);
ATF_TC_BODY(first_boot, tc)
{
	uint32_t transient, stored;

	if (unshare(CLONE_NEWNS) == -1 ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1)
		atf_tc_skip("a mount namespace needs root");
	ATF_REQUIRE_EQ(0, mount("run", "/run", "tmpfs", 0, NULL));
	ATF_REQUIRE_EQ(0, mount("etc", "/etc", "tmpfs", 0, NULL));
	transient = machine_number();
	atf_utils_create_file("/etc/machine-id", "%032d\n", 1);
	stored = machine_number();
	ATF_CHECK(stored != transient);

	atf_utils_create_file("/run/machine-id", "%032d\n", 1);
	ATF_CHECK_EQ(stored, machine_number());
	ATF_REQUIRE_EQ(0,
	    mount("/run/machine-id", "/etc/machine-id", NULL, MS_BIND, NULL));
	ATF_CHECK_EQ(transient, machine_number());
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, first_boot);
	ATF_TP_ADD_TC(tp, is_virtual);
	return atf_no_error();
}
