/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the supervisor with real processes: its invariants, its back-off, and
 * which channel errors kill a child.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <signal.h>
#include <unistd.h>

#include "ipc/proto.h"
#include "process/supervise.h"

#define SECOND UINT64_C(1000000)

static struct loop *loop;
static struct supervised child;
static struct msgchan peer; /* the child's end, which the test keeps */
static unsigned starts, messages, exits;

static void
start(void *arg)
{
	int pair[2];
	pid_t pid = fork();

	if (pid == 0)
		for (;;)
			pause();
	ATF_REQUIRE_EQ(0, proc_pair(pair));
	ATF_REQUIRE(supervise_adopt(&child, pid, pair[0]));
	msgchan_init(&peer, pair[1], 1024);
	starts++;
}

static bool
message(void *arg, const struct msg *m)
{
	messages++;
	return true;
}

static void
exited(void *arg, const char *how)
{
	exits++;
}

static struct supervise_row row = { .name = "child",
	.start = start,
	.message = message,
	.exited = exited };

static void
begin(enum supervise_channel channel)
{
	row.channel = channel;
	loop = loop_new();
	supervise_init(&child, loop, &row, NULL);
	start(NULL);
}

/* Sends SIGTERM, and returns the signal that terminated the process. */
static int
terminate(pid_t pid)
{
	siginfo_t si;

	ATF_REQUIRE_EQ(0, kill(pid, SIGTERM));
	ATF_REQUIRE_EQ(0, waitid(P_PID, (id_t)pid, &si, WEXITED | WNOWAIT));
	supervise_reap();
	return si.si_status;
}

ATF_TC_WITHOUT_HEAD(restart);
ATF_TC_BODY(restart, tc)
{
	static const unsigned seconds[] = { 1, 2, 4, 8, 16, 30, 30 };

	row.exited = NULL;
	begin(CHANNEL_PLAIN);
	terminate(child.pid);
	loop_once(loop);
	ATF_CHECK_EQ(2, starts);
	for (size_t i = 0; i < NITEMS(seconds); i++) {
		child.started = clock_boot_us();
		ATF_CHECK_EQ(seconds[i] * SECOND, supervise_backoff(&child));
	}
	child.started -= 61 * SECOND;
	ATF_CHECK_EQ(0, supervise_backoff(&child));
	supervise_kill_wait(&child);
}

ATF_TC_WITHOUT_HEAD(last_message);
ATF_TC_BODY(last_message, tc)
{
	begin(CHANNEL_VITAL);
	ATF_REQUIRE_EQ(0, msg_send(&peer, M_DYING, 0, NULL, 0, -1));
	msgchan_close(&peer);
	terminate(child.pid);
	ATF_CHECK(exits == 0 && child.running && child.pid == 0);
	while (child.running)
		loop_once(loop);
	supervise_reap();
	ATF_CHECK(messages == 1 && exits == 1);
}

ATF_TC_WITHOUT_HEAD(abandon);
ATF_TC_BODY(abandon, tc)
{
	pid_t old;

	begin(CHANNEL_PLAIN);
	old = child.pid;
	supervise_abandon(&child);
	start(NULL);
	ATF_CHECK_EQ(SIGTERM, terminate(old));
	ATF_CHECK_EQ(-1, waitpid(old, NULL, WNOHANG));
	ATF_CHECK(exits == 0 && child.running);
	supervise_kill_wait(&child);
	ATF_CHECK_EQ(-1, waitpid(-1, NULL, WNOHANG));
}

ATF_TC_WITHOUT_HEAD(errors);
ATF_TC_BODY(errors, tc)
{
	static const char large[MSG_MAX / 2];
	static const int signals[][2] = { /* on receiving, on sending */
		[CHANNEL_PLAIN] = { SIGKILL, SIGTERM },
		[CHANNEL_VITAL] = { SIGKILL, SIGKILL },
		[CHANNEL_OPTIONAL] = { SIGTERM, SIGTERM }
	};

	for (size_t i = 0; i < NITEMS(signals); i++) {
		begin((enum supervise_channel)i);
		ATF_REQUIRE_EQ(1, write(peer.fd, "x", 1));
		loop_once(loop);
		ATF_CHECK_EQ(signals[i][0], terminate(child.pid));
		start(NULL);
		while (supervise_send(&child, M_CONF, large, sizeof(large), -1))
			;
		ATF_CHECK_EQ(signals[i][1], terminate(child.pid));
		supervise_free(&child);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, restart);
	ATF_TP_ADD_TC(tp, last_message);
	ATF_TP_ADD_TC(tp, abandon);
	ATF_TP_ADD_TC(tp, errors);
	return atf_no_error();
}
