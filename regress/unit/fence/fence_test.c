/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the fence process, run as the daemon runs it, calls a node off
 * only when its agent says so and the device confirms it, gives up when it is told
 * to, leaves no process behind, and says no secret.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "host/cgroup.h"
#include "regress/rig/core/fence_rig.h"
#include "regress/rig/sh.h"

/* Fences beta with the first n devices at once, so that their waits overlap. */
static void
ask_all(struct answer *answers, unsigned n, const uint64_t *timeouts_us)
{
	unsigned answered = 0;
	struct answer a;

	for (unsigned i = 0; i < n; i++)
		ask(i, 2, (uint16_t)i,
		    timeouts_us == NULL ? 0 : timeouts_us[i]);
	for (unsigned i = 0; i < n; i++) {
		a = answer();
		ATF_REQUIRE(a.req < n && (answered >> a.req & 1) == 0);
		answered |= 1u << a.req;
		answers[a.req] = a;
	}
}

ATF_TC(results);
ATF_TC_HEAD(results, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(results, tc)
{
	static const char *const agents[] = { "verified", "unverified", "liar",
		"failing", "missing" };
	struct answer a[NITEMS(agents)];

	script("verified",
	    "echo $action >>calls\n"
	    "[ $action = off ] && exit 0; exit 2");
	script("unverified", "[ $action = off ] && exit 0; exit 1");
	script("liar", "exit 0");
	script("failing", "echo $action >>calls2; echo oops >&2; exit 1");
	setup(agents, 5);

	ask_all(a, NITEMS(a), NULL);
	ATF_CHECK(a[0].ok);
	ATF_CHECK(a[0].verified);
	sh("printf 'off\\nstatus\\nlist\\n' | cmp - calls");

	ATF_CHECK(a[1].ok);
	ATF_CHECK(!a[1].verified);

	ATF_CHECK(!a[2].ok);
	ATF_CHECK(strstr(a[2].text, "the node is on") != NULL);

	ATF_CHECK(!a[3].ok);
	ATF_CHECK_STREQ("oops", a[3].text);
	/* What failed is not asked for its status. */
	sh("echo off | cmp - calls2");

	ATF_CHECK(!a[4].ok);
	ATF_CHECK(strstr(a[4].text, "missing") != NULL);
	finish();
}

ATF_TC(timeouts);
ATF_TC_HEAD(timeouts, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(timeouts, tc)
{
	static const char *const agents[] = { "hang", "hang_status" };
	struct answer a[NITEMS(agents)];

	script("hang", "echo $$ >pid; while :; do sleep 1; done");
	script("hang_status",
	    "[ $action = off ] && exit 0\n"
	    "echo $$ >pid2; sleep 1000");
	setup(agents, 2);
	ask_all(a, NITEMS(a), (const uint64_t[]){ SECOND / 2, SECOND });
	ATF_CHECK(!a[0].ok);
	ATF_CHECK(strstr(a[0].text, "no answer in time") != NULL);
	ATF_CHECK(goes_away(pid_in("pid")));
	/* Its agent says off; the proof is missing. */
	ATF_CHECK(a[1].ok);
	ATF_CHECK(!a[1].verified);
	ATF_CHECK(goes_away(pid_in("pid2")));
	finish();
}

/*
 * Somebody kills the fence process and all that look after its agents: what is left
 * goes before the next one begins.  That takes control groups.
 */
ATF_TC(nobody_left);
ATF_TC_HEAD(nobody_left, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(nobody_left, tc)
{
	static const char *const agents[] = { "orphan" };
	struct group g;
	int status;

	cgroup_init();
	cgroup_new(&g);
	if (g.id == 0)
		atf_tc_skip("there is no cgroup v2 that can be written here");
	cgroup_end(&g);
	script("orphan",
	    "echo $PPID >keeper; setsid sh -c 'echo $$ >pid; exec sleep 1000' &\n"
	    "sleep 1000");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	(void)wait_pid("pid");
	ATF_REQUIRE_EQ(0, kill(fence, SIGSTOP));
	ATF_REQUIRE_EQ(0, kill(pid_in("keeper"), SIGKILL));
	ATF_REQUIRE_EQ(0, kill(fence, SIGKILL));
	ATF_REQUIRE_EQ(fence, waitpid(fence, &status, 0));
	ATF_REQUIRE_EQ(0, kill(pid_in("pid"), 0));
	setup(agents, 1);
	ATF_CHECK(goes_away(pid_in("pid")));
	finish();
}

ATF_TC(given_up);
ATF_TC_HEAD(given_up, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(given_up, tc)
{
	static const char *const agents[] = { "hang", "quick" };
	struct answer a;

	script("hang", "echo $$ >pid.$plug; sleep 1000");
	script("quick", "[ $action = off ] || exit 2");
	setup(agents, 2);
	ask(1, 2, 0, 0);
	(void)wait_pid("pid.beta");
	cancel(1);
	ATF_CHECK(goes_away(pid_in("pid.beta")));
	/* No answer to what was cancelled: the next is for the next. */
	ask(2, 2, 1, 0);
	a = answer();
	ATF_CHECK_EQ(2, a.req);

	/* A new engine: the requests of the old one are over. */
	ask(3, 3, 0, 0);
	(void)wait_pid("pid.gamma");
	connect_engine();
	ATF_CHECK(goes_away(pid_in("pid.gamma")));
	ask(4, 2, 1, 0);
	a = answer();
	ATF_CHECK_EQ(4, a.req);
	ATF_CHECK(a.ok);
	finish();
}

/* The parent hears that no agent is left when that is so, and none is begun then. */
ATF_TC(idle);
ATF_TC_HEAD(idle, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(idle, tc)
{
	static const char *const agents[] = { "hang" };
	struct pollfd pfd = { .events = POLLIN };
	struct msg m;

	script("hang",
	    "[ $plug != alpha ] || exit 1\n"
	    "trap '' TERM; echo $$ >pid.$plug; while :; do sleep 1; done");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	(void)wait_pid("pid.beta");
	/* Both wait for the process, and it reads the parent's word first or last. */
	ATF_REQUIRE_EQ(0, kill(fence, SIGSTOP));
	ask(2, 3, 0, 0);
	ATF_REQUIRE_EQ(0, msg_send(&parent, M_FENCE_IDLE, 0, NULL, 0, -1));
	ATF_REQUIRE_EQ(0, kill(fence, SIGCONT));
	pfd.fd = parent.fd;
	ATF_REQUIRE_EQ(1, poll(&pfd, 1, 30000));
	ATF_CHECK_EQ(-1, kill(pid_in("pid.beta"), 0));
	ATF_REQUIRE_EQ(1, msg_recv(&parent, &m));
	ATF_CHECK_EQ(M_FENCE_IDLE, m.type);
	/* The next engine is served. */
	connect_engine();
	ask(3, 1, 0, 0);
	ATF_CHECK_EQ(3, answer().req);
	ATF_CHECK_EQ(-1, access("pid.gamma", F_OK));
	finish();
}

ATF_TC(strays);
ATF_TC_HEAD(strays, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(strays, tc)
{
	static const char *const agents[] = { "escape" };
	struct answer a;

	script("escape",
	    "[ $action = off ] || exit 2\n"
	    "setsid sh -c 'echo $$ >pid; exec sleep 1000' "
	    ">/dev/null 2>&1 &\n"
	    "until [ -s pid ]; do sleep 0.02; done");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok);
	ATF_CHECK(goes_away(wait_pid("pid")));
	finish();
}

/* An agent that does all it can to stay, and its child in a third session. */
#define STAYS                                                                    \
	"trap '' TERM HUP INT; echo $$ >one.$plug\n"                             \
	"setsid sh -c 'trap \"\" TERM; setsid sh -c \"trap : TERM; echo \\$\\$ " \
	">new.$0; mv new.$0 two.$0; while :; do sleep 1; done\" & exit' "        \
	"$plug >/dev/null 2>&1 &\n"                                              \
	"until [ -s two.$plug ]; do sleep 0.02; done\n"

/* What has left its session goes with its attempt, while others go on. */
ATF_TC(stays);
ATF_TC_HEAD(stays, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(stays, tc)
{
	static const char *const agents[] = { "stays", "leaves" };
	struct answer a;
	int status;

	script("stays", STAYS "while :; do sleep 1; done");
	script("leaves", "[ $action = off ] || exit 2\n" STAYS "exit 0");
	setup(agents, 2);
	ask(1, 2, 0, 0);
	(void)wait_pid("two.beta");
	ask(2, 3, 1, 0);
	a = answer();
	ATF_CHECK_EQ(2, a.req);
	ATF_CHECK(a.ok);
	ATF_CHECK_EQ(-1, kill(wait_pid("two.gamma"), 0));
	ATF_CHECK_EQ(0, kill(wait_pid("two.beta"), 0));
	/* It is gone without a chance to tidy up; the next one begins anew. */
	ATF_REQUIRE_EQ(0, kill(fence, SIGKILL));
	ATF_REQUIRE_EQ(fence, waitpid(fence, &status, 0));
	ATF_CHECK(goes_away(wait_pid("one.beta")));
	ATF_CHECK(goes_away(wait_pid("two.beta")));
}

/* Somebody kills what stands between the fence process and its agent. */
ATF_TC(keeper_dies);
ATF_TC_HEAD(keeper_dies, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(keeper_dies, tc)
{
	static const char *const agents[] = { "stays" };
	struct answer a;

	script("stays", STAYS "kill -9 $PPID; while :; do sleep 1; done");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK(!a.ok);
	ATF_CHECK(goes_away(wait_pid("one.beta")));
	ATF_CHECK(goes_away(wait_pid("two.beta")));
	finish();
}

/*
 * An agent that waits for a dead disk cannot be killed; here it is its keeper that
 * does nothing more.  The attempt is over all the same, and so is the next one.
 */
ATF_TC(unkillable);
ATF_TC_HEAD(unkillable, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(unkillable, tc)
{
	static const char *const agents[] = { "stuck", "works" };
	struct answer a;

	script("stuck", "echo $$ >pid.$plug; kill -STOP $PPID; sleep 1000");
	script("works", "[ $action = off ] && exit 0; exit 2");
	setup(agents, 2);
	ask(1, 2, 0, 200000);
	a = answer();
	ATF_CHECK(!a.ok);
	ATF_CHECK(strstr(a.text, "no answer in time") != NULL);
	ask(2, 2, 1, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	ATF_CHECK(goes_away(pid_in("pid.beta")));
	finish();
}

/* For the fence process, which is stopped. */
static bool
alarm_waits(void)
{
	unsigned long long pending = 0;
	char path[64], line[256];
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/status", (int)fence);
	f = fopen(path, "r");
	ATF_REQUIRE(f != NULL);
	while (fgets(line, sizeof(line), f) != NULL)
		if (strncmp(line, "ShdPnd:", 7) == 0)
			pending = strtoull(line + 7, NULL, 16);
	fclose(f);
	return (pending >> (SIGALRM - 1) & 1) != 0;
}

/*
 * It hangs, as when the file of an agent lies on a disk that does not answer: what
 * runs ends, and what waits is never begun, since others do it meanwhile.
 */
ATF_TC(hangs);
ATF_TC_HEAD(hangs, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(hangs, tc)
{
	static const char *const agents[] = { "waits" };
	int status;

	script("waits",
	    "echo $$ >pid.$plug; trap '' TERM; while :; do sleep 1; done");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	(void)wait_pid("pid.beta");
	ATF_REQUIRE_EQ(0, kill(fence, SIGSTOP));
	ask(2, 3, 0, 0);
	ATF_CHECK(goes_away(pid_in("pid.beta")));
	while (!alarm_waits())
		usleep(10000);
	ATF_REQUIRE_EQ(0, kill(fence, SIGCONT));
	ATF_REQUIRE_EQ(fence, waitpid(fence, &status, 0));
	ATF_CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM);
	ATF_CHECK_EQ(-1, access("pid.gamma", F_OK));
}

ATF_TC(stop_kills);
ATF_TC_HEAD(stop_kills, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(stop_kills, tc)
{
	static const char *const agents[] = { "hang" };
	int status;

	script("hang", "echo $$ >pid.$plug; sleep 1000");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	(void)wait_pid("pid.beta");
	/* The parent dies: its end of the channel is closed. */
	msgchan_close(&parent);
	ATF_REQUIRE_EQ(fence, waitpid(fence, &status, 0));
	ATF_CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 1);
	ATF_CHECK(goes_away(pid_in("pid.beta")));
}

ATF_TC(secrets);
ATF_TC_HEAD(secrets, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(secrets, tc)
{
	static const char *const agents[] = { "blab" };
	struct answer a;

	script("blab", "echo cannot log in with hunter2; exit 1");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK_STREQ("cannot log in with *******", a.text);
	/* A secret that can be read by others is not used. */
	ATF_REQUIRE_EQ(0, chmod("secret", 0644));
	ask(2, 2, 0, 0);
	a = answer();
	ATF_CHECK(!a.ok);
	ATF_CHECK(strstr(a.text, "others can read this file") != NULL);
	finish();
}

/* What the engine has no business to ask ends the process: it is broken. */
ATF_TC(nonsense);
ATF_TC_HEAD(nonsense, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(nonsense, tc)
{
	static const char *const agents[] = { "never" };
	int status;

	script("never", "touch called");
	setup(agents, 1);
	ask(1, 2, 7, 0);
	ATF_REQUIRE_EQ(fence, waitpid(fence, &status, 0));
	ATF_CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 1);
	ATF_CHECK_EQ(-1, access("called", F_OK));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, results);
	ATF_TP_ADD_TC(tp, timeouts);
	ATF_TP_ADD_TC(tp, nobody_left);
	ATF_TP_ADD_TC(tp, given_up);
	ATF_TP_ADD_TC(tp, idle);
	ATF_TP_ADD_TC(tp, strays);
	ATF_TP_ADD_TC(tp, stays);
	ATF_TP_ADD_TC(tp, keeper_dies);
	ATF_TP_ADD_TC(tp, unkillable);
	ATF_TP_ADD_TC(tp, hangs);
	ATF_TP_ADD_TC(tp, stop_kills);
	ATF_TP_ADD_TC(tp, secrets);
	ATF_TP_ADD_TC(tp, nonsense);
	return atf_no_error();
}
