/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a process outside the initial PID namespace does not use sysrq.
 * The trigger is a regular file, and reboot(2) is never called.
 */

#include <sys/stat.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <sched.h>
#include <unistd.h>

#include "host/reboot.h"

#define TRIGGER "proc/sysrq-trigger"

ATF_TC_WITHOUT_HEAD(container);
ATF_TC_BODY(container, tc)
{
	int status = -1;

	ATF_REQUIRE_EQ(0, mkdir("proc", 0700));
	atf_utils_create_file(TRIGGER, "-");
	if (fork() == 0) {
		if (unshare(CLONE_NEWPID) == -1)
			_exit(2);
		if (fork() == 0)
			_exit(reboot_now(reboot_open("."), false));
		_exit(wait(&status) == -1 || status != 0);
	}
	ATF_REQUIRE(wait(&status) != -1);
	if (WEXITSTATUS(status) == 2)
		atf_tc_skip("a PID namespace needs CAP_SYS_ADMIN");
	ATF_CHECK_EQ(0, status);
	ATF_CHECK(atf_utils_compare_file(TRIGGER, "-"));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, container);
	return atf_no_error();
}
