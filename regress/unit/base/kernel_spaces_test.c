/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the record of the kernel's lockspaces: it survives a process but not a
 * reboot, and the node exits if the client that owns one disconnects.
 */

#include <sys/stat.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/kernel_spaces.h"

/* Returns the exit status of a process that sees this client disconnect. */
static int
exit_status(uint64_t client)
{
	int status;
	pid_t pid = fork();

	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		if (!kspaces_open("run/control.sock"))
			_exit(99);
		kspaces_closed(client);
		_exit(0);
	}
	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void
begin(void)
{
	log_init("test", true, false);
	ATF_REQUIRE(mkdir("run", 0755) == 0);
	ATF_REQUIRE(kspaces_open("run/control.sock"));
}

ATF_TC_WITHOUT_HEAD(closed);
ATF_TC_BODY(closed, tc)
{
	begin();
	ATF_CHECK_EQ(0, exit_status(7));
	ATF_CHECK_EQ(0, kspaces_add("data", 7));
	ATF_CHECK_EQ(1, exit_status(7));
	ATF_CHECK_EQ(0, exit_status(8)); /* any other program */
	kspaces_drop("data");
	ATF_CHECK_EQ(0, exit_status(7));
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	char text[64], name[16];
	unsigned i;

	begin();
	ATF_CHECK_EQ(0, kspaces_add("data", 7));
	ATF_CHECK_EQ(0, kspaces_add("home", 7));
	ATF_CHECK_EQ(2, kspaces_names(text, sizeof(text)));
	ATF_CHECK_STREQ("data, home", text);
	kspaces_drop("data");
	ATF_CHECK_EQ(1, kspaces_names(text, sizeof(text)));
	ATF_CHECK_STREQ("home", text);
	for (i = 1; i < KSPACES_MAX; i++) {
		snprintf(name, sizeof(name), "ls%u", i);
		ATF_CHECK_EQ(0, kspaces_add(name, 7));
	}
	ATF_CHECK_EQ(ENOSPC, kspaces_add("more", 7));
	ATF_CHECK_EQ(KSPACES_MAX, kspaces_names(text, sizeof(text)));
}

/* The two kinds do not see or drop each other, even under one name. */
ATF_TC_WITHOUT_HEAD(persistent);
ATF_TC_BODY(persistent, tc)
{
	char text[64];

	begin();
	kspaces_set_persistent("data", true);
	ATF_CHECK_EQ(0, kspaces_count());
	ATF_CHECK_EQ(0, kspaces_add("data", 7));
	kspaces_drop("data");
	ATF_CHECK_EQ(1, kspaces_persistent(text, sizeof(text)));
	ATF_CHECK_STREQ("data", text);
	ATF_CHECK_EQ(0, kspaces_add("data", 7));
	kspaces_set_persistent("data", false);
	ATF_CHECK_EQ(0, kspaces_persistent(NULL, 0));
	ATF_CHECK_EQ(1, kspaces_count());
}

ATF_TC_WITHOUT_HEAD(machine_restarts);
ATF_TC_BODY(machine_restarts, tc)
{
	int fd;

	begin();
	ATF_CHECK_EQ(0, kspaces_add("data", 7));
	ATF_REQUIRE(kspaces_open("run/control.sock"));
	ATF_CHECK_EQ(1, kspaces_count());
	fd = open("run/" KSPACES_FILE, O_WRONLY);
	ATF_REQUIRE_EQ(1, write(fd, "x", 1));
	close(fd);
	ATF_REQUIRE(kspaces_open("run/control.sock"));
	ATF_CHECK_EQ(0, kspaces_count());
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, closed);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, persistent);
	ATF_TP_ADD_TC(tp, machine_restarts);
	return atf_no_error();
}
