/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that the parent waits for an engine's fence agents to exit, whether the
 * fence process reports that it is idle, exits, or hangs.  The loop, the
 * channel and the process are mocks.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <signal.h>
#include <unistd.h>

#include "parent/fence_child.h"
#include "ipc/proto.h"

struct loop_timer {
	void (*fn)(void *);
	void *arg;
	bool set;
};

static struct loop_timer timers[2]; /* restart; timeout */
static unsigned ntimers, idle_requests, idle;
static struct ipc {
	const struct ipc_ops *ops;
	void *arg;
} channel;
static pid_t process;
static struct fence_child child;

uint64_t
clock_boot_us(void)
{
	return 1;
}

struct loop_timer *
loop_timer_new(struct loop *loop, void (*fn)(void *), void *arg)
{
	struct loop_timer *t = &timers[ntimers++];

	t->fn = fn;
	t->arg = arg;
	return t;
}

void
loop_timer_set(struct loop_timer *t, uint64_t us)
{
	t->set = true;
}

void
loop_timer_stop(struct loop_timer *t)
{
	t->set = false;
}

void
loop_timer_free(struct loop_timer *t)
{
}

struct ipc *
ipc_new(struct loop *loop, int fd, size_t max, const struct ipc_ops *ops,
    void *arg)
{
	channel.ops = ops;
	channel.arg = arg;
	return &channel;
}

void
ipc_free(struct ipc *c)
{
}

int
ipc_send(struct ipc *c, uint32_t type, uint32_t id, const void *data,
    size_t len, int fd)
{
	idle_requests += type == M_FENCE_IDLE;
	return 0;
}

int
conf_deliver(struct ipc *c, const struct conf *conf, bool secrets)
{
	return 0;
}

pid_t
proc_spawn(enum proc_role role, const struct proc_opts *o, int *fd)
{
	process = fork();
	ATF_REQUIRE(process != -1);
	while (process == 0)
		pause();
	*fd = 7;
	return process;
}

void
proc_ended(int status, char *how, size_t size)
{
	(void)strlcpy(how, "ended", size);
}

static void
on_idle(void *arg)
{
	ATF_CHECK(!child.busy);
	idle++;
}

static void
nothing(void *arg)
{
}

static const struct fence_child_ops ops = { nothing, nothing, on_idle };

static void
begin(void)
{
	static char statedir[] = "/nonexistent";
	static struct parent_setup set = { .statedir = statedir };

	fence_child_init(&child, NULL, &set, &ops);
	/* Without a process there is nothing to wait for. */
	fence_child_end_jobs(&child);
	ATF_CHECK(!child.busy);
	fence_child_start(&child);
	fence_child_end_jobs(&child);
	ATF_CHECK(child.busy && timers[1].set);
	ATF_CHECK_EQ(1, idle_requests);
	ATF_CHECK_EQ(0, idle);
}

/* Checks that the process was killed, and reaps it. */
static void
gone(void)
{
	siginfo_t si;

	ATF_REQUIRE_EQ(0, waitid(P_PID, (id_t)process, &si, WEXITED | WNOWAIT));
	ATF_CHECK_EQ(SIGKILL, si.si_status);
	supervise_reap();
	channel.ops->lost(channel.arg, 0);
}

ATF_TC_WITHOUT_HEAD(reports_idle);
ATF_TC_BODY(reports_idle, tc)
{
	struct msg m = { .type = M_FENCE_IDLE, .fd = -1 };

	begin();
	channel.ops->message(channel.arg, &m);
	ATF_CHECK(idle == 1 && !timers[1].set);
	/* An unsolicited message is ignored. */
	channel.ops->message(channel.arg, &m);
	ATF_CHECK_EQ(1, idle);
	fence_child_free(&child);
}

ATF_TC_WITHOUT_HEAD(exits);
ATF_TC_BODY(exits, tc)
{
	begin();
	ATF_REQUIRE_EQ(0, kill(process, SIGKILL));
	gone();
	ATF_CHECK(idle == 1 && !timers[1].set && timers[0].set);
	fence_child_free(&child);
}

ATF_TC_WITHOUT_HEAD(hangs);
ATF_TC_BODY(hangs, tc)
{
	begin();
	timers[1].fn(timers[1].arg);
	ATF_CHECK_EQ(1, idle);
	gone();
	ATF_CHECK_EQ(1, idle);
	fence_child_free(&child);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, reports_idle);
	ATF_TP_ADD_TC(tp, exits);
	ATF_TP_ADD_TC(tp, hangs);
	return atf_no_error();
}
