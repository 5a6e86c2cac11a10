/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a process's exit is reported once, for the right client: only when
 * its last thread has exited, and also if it was already gone.
 */

#include <sys/wait.h>

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <atf-c.h>

#include "process/pidwatch.h"

static struct loop *loop;
static unsigned nended;
static uint64_t ended_client;
static uint32_t ended_pid;

static void
on_end(void *arg, uint64_t client, uint32_t pid)
{
	nended++;
	ended_client = client;
	ended_pid = pid;
	loop_stop(loop);
}

static void
too_late(void *arg)
{
	loop_stop(loop);
}

static void *
sleep_on(void *arg)
{
	pause();
	return NULL;
}

/* Forks a process whose first thread exits while a second one stays. */
static pid_t
headless(void)
{
	pthread_t t;
	pid_t pid = fork();

	ATF_REQUIRE(pid != -1);
	if (pid != 0)
		return pid;
	if (pthread_create(&t, NULL, sleep_on, NULL) != 0)
		_exit(1);
	pthread_exit(NULL);
}

ATF_TC_WITHOUT_HEAD(process_exits);
ATF_TC_BODY(process_exits, tc)
{
	struct loop_timer *timer;
	struct pidwatch *pw;
	pid_t pid;

	loop = loop_new();
	ATF_REQUIRE(loop != NULL);
	pw = pidwatch_new(loop, on_end, NULL);
	timer = loop_timer_new(loop, too_late, NULL);
	pid = headless();
	ATF_REQUIRE_EQ(0, pidwatch_add(pw, 5, (uint32_t)pid));
	loop_timer_set(timer, 100000);
	loop_run(loop, NULL, NULL);
	ATF_CHECK_EQ_MSG(0, nended, "one thread still runs");
	kill(pid, SIGKILL);
	loop_timer_set(timer, 30000000);
	loop_run(loop, NULL, NULL);
	ATF_CHECK_EQ(1, nended);
	ATF_CHECK_EQ(5, ended_client);
	ATF_CHECK_EQ((uint32_t)pid, ended_pid);
	ATF_REQUIRE_EQ(pid, waitpid(pid, NULL, 0));

	ATF_REQUIRE_EQ(0, pidwatch_add(pw, 6, (uint32_t)pid));
	ATF_CHECK_EQ_MSG(1, nended, "no callback from pidwatch_add()");
	loop_run(loop, NULL, NULL);
	ATF_CHECK_EQ(2, nended);
	ATF_CHECK_EQ(6, ended_client);
	loop_timer_free(timer);
	pidwatch_free(pw);
	loop_free(loop);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, process_exits);
	return atf_no_error();
}
