/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests agents that are started early, while a node is silent.  They switch
 * nothing off without a request, even if the fence process is killed.  Only
 * agents that wait for their input are started early.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "regress/rig/core/fence_rig.h"
#include "regress/rig/sh.h"

/*
 * Writes two Python agents that record their pid in "pids" and their input in
 * read.PID.  The first imports the fencing library, here an empty file.
 */
static void
agents(void)
{
	sh("touch fencing.py\n"
	   "for a in library other; do\n"
	   "echo '#!/usr/bin/python3'\n"
	   "echo 'import os, sys'\n"
	   "echo 'os.chdir(os.path.dirname(sys.argv[0]))'\n"
	   "echo 'sys.path.append(\".\")'\n"
	   "[ $a != library ] || echo 'from fencing import *'\n"
	   "cat <<'END'\n"
	   "me = str(os.getpid())\n"
	   "open('pids', 'a').write(me + '\\n')\n"
	   "text = sys.stdin.read()\n"
	   "open('new.' + me, 'w').write(text)\n"
	   "os.rename('new.' + me, 'read.' + me)\n"
	   "o = dict(l.split('=', 1) for l in text.splitlines())\n"
	   "if o['action'] == 'metadata':\n"
	   "    print('<resource-agent><actions><action name=\"off\"/>'\n"
	   "        '<action name=\"status\"/></actions></resource-agent>')\n"
	   "elif o['action'] == 'off':\n"
	   "    os.mkdir('off')\n"
	   "    open('by', 'w').write(me + '\\n')\n"
	   "elif os.path.exists('off'):\n"
	   "    sys.exit(2)\n"
	   "END\n"
	   "done >all\n"
	   "csplit -s -z all '/^#!/' '{*}'\n"
	   "mv xx00 fence_library; mv xx01 fence_other\n"
	   "chmod 755 fence_library fence_other");
}

static void
begin(const char *const *names, uint16_t n)
{
	uint16_t i;

	agents();
	setup(names, n);
	/* A device test loads each agent's metadata. */
	for (i = 0; i < n; i++) {
		request(FENCE_TEST, 100 + i, 1, i, 0);
		ATF_CHECK(answer().ok);
	}
	sh("rm pids read.*");
}

/* Fences node 2; if early, checks that the prestarted agent did it. */
static void
fence_with(uint16_t device, bool early)
{
	struct answer a;

	soon(2, device);
	if (early)
		(void)wait_pid("pids");
	ask(device, 2, device, 0);
	a = answer();
	ATF_CHECK(a.req == device && a.ok && a.verified == FENCE_PROVEN);
	sh(early ? "head -n 1 pids | cmp - by" :
		   "[ $(head -n 1 read.$(cat by)) = action=off ]");
	/* No third agent was started. */
	sh("[ $(wc -l <pids) = 2 ] && rm -r pids by read.* off");
}

ATF_TC(switches_off);
ATF_TC_HEAD(switches_off, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
	atf_tc_set_md_var(tc, "require.progs", "/usr/bin/python3");
}
ATF_TC_BODY(switches_off, tc)
{
	static const char *const names[] = { "library", "other" };

	begin(names, 2);
	fence_with(0, true);
	fence_with(1, false);
	/* No fence follows, and no agent outlives the process. */
	soon(2, 0);
	soon(2, 0);
	(void)wait_pid("pids");
	finish();
	sh("[ $(wc -l <pids) = 1 ] && ! kill -0 $(cat pids) && [ ! -e off ]");
}

/*
 * fencing.py counts a delay from the agent's start, which rules out prestart.
 */
ATF_TC(delay);
ATF_TC_HEAD(delay, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
	atf_tc_set_md_var(tc, "require.progs", "/usr/bin/python3");
}
ATF_TC_BODY(delay, tc)
{
	static const char *const names[] = { "library", "library" };
	struct answer a;

	more_options = ", delay: 5";
	begin(names, 2);
	fence_with(1, false);
	/*
	 * An agent prestarted for a device without a delay is not used either.
	 */
	soon(2, 0);
	(void)wait_pid("pids");
	ask(5, 2, 1, 0);
	a = answer();
	ATF_CHECK(a.req == 5 && a.ok && a.verified == FENCE_PROVEN);
	sh("[ $(head -n 1 read.$(cat by)) = action=off ]");
	finish();
}

/*
 * If the fence process is killed, the agent's supervisor kills the agent.
 * Should the agent run first, its input asks only for the status.
 */
ATF_TC(killed);
ATF_TC_HEAD(killed, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
	atf_tc_set_md_var(tc, "require.progs", "/usr/bin/python3");
}
ATF_TC_BODY(killed, tc)
{
	static const char *const names[] = { "library" };
	pid_t pid;

	begin(names, 1);
	soon(2, 0);
	pid = wait_pid("pids");
	sh("ps -o ppid= -p $(cat pids) >keeper; kill -STOP $(cat keeper)");
	ATF_REQUIRE_EQ(0, kill(fence, SIGKILL));
	ATF_REQUIRE_EQ(fence, waitpid(fence, NULL, 0));
	sh("until [ -e read.* ]; do sleep 0.02; done\n"
	   "echo action=status | cmp - read.*");
	sh("kill -CONT $(cat keeper)");
	ATF_CHECK(goes_away(pid));
	ATF_CHECK_EQ(-1, access("off", F_OK));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, switches_off);
	ATF_TP_ADD_TC(tp, delay);
	ATF_TP_ADD_TC(tp, killed);
	return atf_no_error();
}
