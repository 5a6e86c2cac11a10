/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A signal to a forked child writes to none of that child's descriptors. */

#include <sys/wait.h>

#include <atf-c.h>
#include <signal.h>
#include <unistd.h>

#include "base/loop.h"

static void
stop_loop(void *loop)
{
	loop_stop(loop);
}

ATF_TC_WITHOUT_HEAD(forked);
ATF_TC_BODY(forked, tc)
{
	struct loop *loop = loop_new();
	int ends[2], status;
	char byte;
	pid_t pid;

	ATF_REQUIRE(loop_signal_new(loop, SIGUSR1, stop_loop, loop) != NULL);
	ATF_REQUIRE_EQ(0, pipe(ends));
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		for (int fd = 3; fd < ends[1]; fd++)
			(void)dup2(ends[1], fd);
		_exit(raise(SIGUSR1));
	}
	close(ends[1]);
	ATF_CHECK_EQ(0, read(ends[0], &byte, 1));
	ATF_CHECK(waitpid(pid, &status, 0) == pid && status == 0);

	/* The owner still gets its signal. */
	ATF_REQUIRE_EQ(0, raise(SIGUSR1));
	loop_run(loop, NULL, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, forked);
	return atf_no_error();
}
