/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the jobs of the fence process: which results count as proof, how jobs
 * queue for a device, that a device test switches nothing, and what agents get
 * as input.
 */

#include <sys/mman.h>
#include <sys/stat.h>

#include <atf-c.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "regress/rig/core/fence_rig.h"
#include "regress/rig/sh.h"

#define ALL_ACTIONS                                                            \
	ACTIONS("<action name=\"status\"/><action name=\"monitor\"/>"          \
		"<action name=\"list\"/>")

/* An offset for the clocks of all processes in the test; NULL: none. */
static _Atomic uint64_t *ahead;

uint64_t __real_clock_boot_us(void);
uint64_t __wrap_clock_boot_us(void);

uint64_t
__wrap_clock_boot_us(void)
{
	return __real_clock_boot_us() + (ahead == NULL ? 0 : *ahead);
}

/* Some devices report "off" late; some agents cannot query their device. */
ATF_TC(proofs);
ATF_TC_HEAD(proofs, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(proofs, tc)
{
	static const char *const agents[] = { "late", "busy", "never",
		"none trusted: true", "none", "mailbox",
		"mailbox trusted: true", "fabric" };
	static const struct {
		bool ok;
		enum fence_proof proof;
	} want[] = { { true, FENCE_PROVEN }, { true, FENCE_PROVEN },
		{ true, FENCE_UNPROVEN }, { true, FENCE_WORD },
		{ true, FENCE_UNPROVEN }, { true, FENCE_UNPROVEN },
		{ true, FENCE_WORD }, { true, FENCE_FABRIC } };
	struct answer a;
	unsigned i;

	script("late",
	    "[ $action = off ] && exit 0\n"
	    "[ -e late.asked ] && exit 2; touch late.asked; exit 0");
	script("busy",
	    "[ $action = off ] && exit 0\n"
	    "[ $action = status ] || exit 1\n"
	    "[ -e busy.asked ] && exit 2; touch busy.asked; exit 1");
	script("never",
	    ACTIONS("<action name=\"status\" />") "[ $action = off ]");
	script("none", ACTIONS("") "[ $action = off ]");
	/* Its status only reads back what the agent itself wrote. */
	script("mailbox",
	    "[ $action = metadata ] && echo '<resource-agent name=\"fence_sbd\">"
	    "<actions><action name=\"off\"/><action name=\"status\"/></actions>"
	    "</resource-agent>' && exit 0\n[ $action = off ] || exit 2");
	script("fabric", STORAGE "[ $action = off ] || exit 2");
	setup(agents, NITEMS(agents));
	for (i = 0; i < NITEMS(agents); i++)
		ask(i, 2, (uint16_t)i, 0);
	for (i = 0; i < NITEMS(agents); i++) {
		a = answer();
		ATF_REQUIRE(a.req < NITEMS(agents));
		ATF_CHECK_EQ_MSG(want[a.req].ok, a.ok, "%s", agents[a.req]);
		ATF_CHECK_EQ_MSG(want[a.req].proof, a.verified, "%s",
		    agents[a.req]);
	}
	finish();
}

/* These agents print their metadata only after they have switched off. */
#define LATE_METADATA                                                          \
	"[ $action != off ] || touch done.$(basename $0)\n"                    \
	"[ $action != metadata ] ||"                                           \
	" until [ -e done.$(basename $0) ]; do sleep 0.02; done\n"

/* On a busy machine, the verdict on an "off" must wait for the metadata. */
ATF_TC(late_metadata);
ATF_TC_HEAD(late_metadata, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(late_metadata, tc)
{
	static const char *const agents[] = { "port", "strip", "none",
		"mailbox" };
	struct answer a;
	uint32_t i;

	/* A fabric agent leaves the machine on. */
	script("port",
	    LATE_METADATA STORAGE "[ $action = off ] && exit 0; exit 2");
	/* The device has no such plug. */
	script("strip",
	    LATE_METADATA ALL_ACTIONS
	    "case $action in list) echo 1,alpha;; status) exit 2;;"
	    "off) echo 'Success: Already OFF';; esac");
	script("none", LATE_METADATA ACTIONS("") "[ $action = off ] || exit 2");
	script("mailbox",
	    LATE_METADATA
	    "[ $action = metadata ] && echo '<resource-agent name=\"fence_sbd\">"
	    "<actions><action name=\"off\"/><action name=\"status\"/></actions>"
	    "</resource-agent>' && exit 0\n[ $action = off ] || exit 2");
	setup(agents, NITEMS(agents));
	for (i = 0; i < NITEMS(agents); i++) {
		ask(i, 2, (uint16_t)i, SECOND);
		a = answer();
		ATF_CHECK_EQ(i, a.req);
		ATF_CHECK_EQ_MSG(i != 1, a.ok, "%s: %s", agents[i], a.text);
		ATF_CHECK_EQ_MSG(i == 0 ? FENCE_FABRIC : FENCE_UNPROVEN,
		    a.verified, "%s", agents[i]);
	}
	finish();
}

/* Without metadata, an agent's result proves nothing. */
ATF_TC(no_metadata);
ATF_TC_HEAD(no_metadata, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(no_metadata, tc)
{
	static const char *const agents[] = { "mute", "scsi" };
	struct answer a;
	uint32_t i;

	script("mute",
	    "[ $action != metadata ] || kill -9 $$\n"
	    "touch $action; [ $action = off ] || exit 2");
	script("scsi",
	    "[ $action != metadata ] || kill -9 $$\n"
	    "[ $action != status ] || exit 2");
	setup(agents, 2);
	/* The node may need unfencing, since the agent's kind is unknown. */
	for (i = 1; i <= 3; i++) {
		request(FENCE_UNFENCE, i, 2, 0, 0);
		a = answer();
		ATF_CHECK(a.req == i && !a.ok);
		ATF_CHECK_EQ(i < 3 ? FENCE_FABRIC : 0, a.verified);
	}
	ask(4, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 4 && a.verified == FENCE_UNPROVEN);
	ATF_CHECK_MSG(strstr(a.text, "metadata") != NULL, "%s", a.text);
	request(FENCE_TEST, 5, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 5 && !a.ok);
	ATF_CHECK_MSG(strstr(a.text, "metadata") != NULL, "%s", a.text);
	sh("[ -e off ] && [ ! -e status ] && [ ! -e on ]");
	/* fence_scsi is recognized by its name. */
	request(FENCE_UNFENCE, 6, 2, 1, 0);
	a = answer();
	ATF_CHECK(a.req == 6 && a.ok && a.verified == FENCE_FABRIC);
	request(FENCE_TEST, 7, 3, 1, 0);
	a = answer();
	ATF_CHECK(a.req == 7 && a.ok && a.verified == PLUG_CUT);
	finish();
}

/* A custom script that would treat metadata and monitor as off. */
ATF_TC(custom_script);
ATF_TC_HEAD(custom_script, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(custom_script, tc)
{
	static const char *const agents[] = { "own" };
	struct answer a;

	script("own",
	    ": metadata\necho $action >>calls\n"
	    "[ $action = status ] || touch off\n"
	    "[ $action != status ] || [ ! -e off ] || exit 2");
	setup(agents, 1);
	request(FENCE_TEST, 1, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == PLUG_ON);
	sh("[ ! -e off ]");
	ask(2, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	sh("printf 'status\noff\nstatus\n' | cmp - calls");
	finish();
}

ATF_TC(at_once);
ATF_TC_HEAD(at_once, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(at_once, tc)
{
	static const char *const agents[] = { "meet at_once: 2" };
	struct answer a, b;

	/* Each agent waits for the other, so serial execution would hang. */
	script("meet",
	    "[ $action = off ] || exit 2\n"
	    "touch here.$plug\n"
	    "until [ -e here.beta -a -e here.gamma ]; do\n"
	    "sleep 0.02; done");
	setup(agents, 1);
	ask(1, 2, 0, 50 * SECOND);
	ask(2, 3, 0, 50 * SECOND);
	a = answer();
	b = answer();
	ATF_CHECK(a.ok && a.verified);
	ATF_CHECK(b.ok && b.verified);
	ATF_CHECK_EQ(3, a.req + b.req);
	finish();
}

/* Jobs run one at a time and in order; a cancelled job never starts. */
ATF_TC(queue_order);
ATF_TC_HEAD(queue_order, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(queue_order, tc)
{
	static const char *const agents[] = { "one" };
	struct answer a;

	script("one",
	    "[ $action = off ] || exit 2\n"
	    "mkdir busy || touch two; echo $plug >>order\n"
	    "touch here.$plug; until [ -e go ]; do sleep 0.02; done\n"
	    "rmdir busy");
	setup(agents, 1);
	ask(1, 1, 0, 0);
	ask(2, 2, 0, 0);
	ask(3, 3, 0, 0);
	sh("until [ -e here.alpha ]; do sleep 0.02; done");
	/* This job times out in the queue, after twice its timeout. */
	ask(4, 2, 0, SECOND / 2);
	a = answer();
	ATF_CHECK_EQ(4, a.req);
	ATF_CHECK(!a.ok);
	ATF_CHECK_MSG(strstr(a.text, "busy with others") != NULL, "%s", a.text);
	cancel(2);
	sh("touch go");
	a = answer();
	ATF_CHECK(a.req == 1 && a.ok && a.verified == FENCE_PROVEN);
	a = answer();
	ATF_CHECK(a.req == 3 && a.ok && a.verified == FENCE_PROVEN);
	sh("[ ! -e two ] && printf 'alpha\\ngamma\\n' | cmp - order");
	finish();
}

/* Simulates 4 s of engine silence, once all requests have been read. */
static void
silence(void)
{
	struct pollfd pfd = { .fd = engine.fd, .events = POLLIN };
	struct msg m;

	ATF_REQUIRE_EQ(0, msg_send(&engine, M_FENCE_ASK, 0, NULL, 0, -1));
	ATF_REQUIRE_EQ(1, poll(&pfd, 1, 60000));
	ATF_REQUIRE_EQ(1, msg_recv(&engine, &m));
	ATF_REQUIRE_EQ(M_FENCE_HERE, m.type);
	*ahead += 4 * SECOND;
}

/*
 * The engine stalls, so the others may have fenced this node.  A queued job
 * must not start, neither during the stall nor after the engine resumes.
 */
ATF_TC(engine_stalls);
ATF_TC_HEAD(engine_stalls, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(engine_stalls, tc)
{
	static const char *const agents[] = { "one" };
	struct pollfd pfd = { .events = POLLIN };
	struct answer a;

	script("one",
	    "[ $action = off ] || exit 2\n"
	    "echo $plug >>order; echo $$ >began\n"
	    "until [ -e go ]; do sleep 0.02; done");
	ahead = mmap(NULL, sizeof(*ahead), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	ATF_REQUIRE(ahead != MAP_FAILED);
	setup(agents, 1);
	ask(1, 1, 0, 0);
	ask(2, 2, 0, 0);
	wait_pid("began");
	silence();
	sh("touch go");
	pfd.fd = engine.fd;
	ATF_REQUIRE_EQ(1, poll(&pfd, 1, 60000));
	a = answer();
	ATF_CHECK(a.req == 1 && a.ok);
	a = answer();
	ATF_CHECK(a.req == 2 && !a.ok);
	ATF_CHECK_MSG(strstr(a.text, "was stalled") != NULL, "%s", a.text);
	sh("rm go began");
	ask(3, 1, 0, 0);
	ask(4, 2, 0, 0);
	wait_pid("began");
	silence();
	a = answer();
	ATF_CHECK(a.req == 4 && !a.ok);
	sh("touch go");
	a = answer();
	ATF_CHECK(a.req == 3 && a.ok);
	/* A new request is carried out. */
	ask(5, 3, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 5 && a.ok && a.verified == FENCE_PROVEN);
	sh("printf 'alpha\\nalpha\\ngamma\\n' | cmp - order");
	finish();
}

/* A cancelled agent may clean up; the device's next job waits for it. */
ATF_TC(cleans_up);
ATF_TC_HEAD(cleans_up, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(cleans_up, tc)
{
	static const char *const agents[] = { "tidy" };
	struct answer a;

	script("tidy",
	    "[ $action = off ] || exit 2\n"
	    "[ $plug = gamma ] && { [ ! -e temporary ]; exit; }\n"
	    "trap 'sleep 0.1; rm temporary; exit 1' TERM\n"
	    "touch temporary; echo $$ >pid; while :; do sleep 0.02; done");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	(void)wait_pid("pid");
	ask(2, 3, 0, 0);
	cancel(1);
	a = answer();
	ATF_CHECK(a.req == 2 && a.ok);
	ask(3, 2, 0, 0);
	sh("until [ -e temporary ]; do sleep 0.02; done");
	finish();
	ATF_CHECK_EQ(-1, access("temporary", F_OK));
}

/* A device test switches nothing, reports its result, and yields to a fence. */
ATF_TC(tests);
ATF_TC_HEAD(tests, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(tests, tc)
{
	static const char *const agents[] = { "good", "locked", "none", "plain",
		"slow" };
	struct answer a;

	script("good",
	    ALL_ACTIONS "echo $action >>calls\n"
			"[ $action = list ] && echo 1,alpha && exit 0\n"
			"[ $plug = alpha ] || exit 2");
	script("locked", ALL_ACTIONS "echo wrong password; exit 1");
	script("none", ACTIONS("") "touch called");
	script("plain", "[ $action = status ] || touch called");
	script("slow",
	    "[ $action = status ] && echo $$ >pid && exec sleep 1000\n"
	    "kill -0 $(cat pid) && exit 1\n[ $action = off ]");
	setup(agents, 5);
	request(FENCE_TEST, 1, 1, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 1 && a.ok && a.verified == PLUG_ON);
	sh("printf 'monitor\\nstatus\\n' | cmp - calls");
	/* The status is "off" only because the plug does not exist. */
	request(FENCE_TEST, 2, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 2 && !a.ok);
	ATF_CHECK_MSG(strstr(a.text, "no plug \"beta\"") != NULL, "%s", a.text);
	request(FENCE_TEST, 3, 2, 1, 0);
	a = answer();
	ATF_CHECK(a.req == 3 && !a.ok);
	ATF_CHECK_STREQ("wrong password", a.text);
	request(FENCE_TEST, 4, 2, 2, 0);
	a = answer();
	ATF_CHECK(a.req == 4 && a.ok && a.verified == PLUG_UNKNOWN);
	request(FENCE_TEST, 5, 2, 3, 0);
	a = answer();
	ATF_CHECK(a.req == 5 && a.ok && a.verified == PLUG_ON);
	ATF_CHECK_EQ(-1, access("called", F_OK));
	request(FENCE_TEST, 6, 2, 4, 0);
	(void)wait_pid("pid");
	ask(7, 2, 4, SECOND * 20);
	a = answer();
	ATF_CHECK(a.req == 6 && !a.ok);
	ATF_CHECK_MSG(strstr(a.text, "needed for a fence") != NULL, "%s",
	    a.text);
	cancel(7);
	finish();
}

/* An agent runs as its device's user, also for a metadata request. */
ATF_TC(user);
ATF_TC_HEAD(user, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(user, tc)
{
	static const char *const agents[] = { "who user: nobody",
		"who user: nobody_at_all" };
	struct answer a;

	ATF_REQUIRE_EQ(0, chmod(".", 0777));
	script("who",
	    "[ $action = metadata ] && id -u >asked && exit 1\n"
	    "[ $action = off ] || exit 2\n"
	    "id -u >is; grep -h ^Cap /proc/self/status >caps; cat secret");
	setup(agents, 2);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK_MSG(!a.ok, "it has read the file of the password");
	sh("id -u nobody | cmp - is && cmp asked is");
	sh("! grep -E '^Cap(Inh|Prm|Eff|Amb).*[1-9a-f]' caps");
	ask(2, 2, 1, 0);
	a = answer();
	ATF_CHECK(!a.ok);
	ATF_CHECK_MSG(strstr(a.text, "user nobody_at_all: ") != NULL, "%s",
	    a.text);
	finish();
}

/* A fenced node can be switched on again, if the agent can do so from here. */
ATF_TC(power_on);
ATF_TC_HEAD(power_on, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(power_on, tc)
{
	static const char *const agents[] = { "power", "storage", "broken" };
	struct answer a;

	script("power",
	    "echo $action $plug $heard >>calls; [ $action != status ]"
	    " || exit 2");
	script("storage",
	    ACTIONS("<action name=\"on\" on_target=\"1\"/>") "touch called");
	script("broken", "echo no power; exit 1");
	setup(agents, 3);
	request(FENCE_ON, 1, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 1 && a.ok);
	request(FENCE_ON, 2, 2, 1, 0);
	a = answer();
	ATF_CHECK(a.req == 2 && !a.ok);
	ATF_CHECK_MSG(strstr(a.text, "on the node itself") != NULL, "%s",
	    a.text);
	ATF_CHECK_EQ(-1, access("called", F_OK));
	request(FENCE_ON, 3, 2, 2, 0);
	a = answer();
	ATF_CHECK(a.req == 3 && !a.ok);
	ATF_CHECK_STREQ("no power", a.text);
	sh("echo on beta | cmp - calls");
	finish();
}

/* A running "on" agent must exit before a new "off" starts. */
ATF_TC(not_on_and_off);
ATF_TC_HEAD(not_on_and_off, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(not_on_and_off, tc)
{
	static const char *const agents[] = { "slow at_once: 2" };
	struct answer a;

	script("slow",
	    "[ $action != on ] || { trap '' TERM; echo $$ >on; sleep 100; }\n"
	    "[ $action = status ] && exit 2\n"
	    "kill -0 $(cat on) && touch both; exit 0");
	setup(agents, 1);
	request(FENCE_ON, 1, 2, 0, 0);
	(void)wait_pid("on");
	cancel(1);
	ask(2, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 2 && a.ok);
	ATF_CHECK_EQ(-1, access("both", F_OK));
	finish();
}

/* Only agents that support fail_time get the time of the last contact. */
ATF_TC(fail_time);
ATF_TC_HEAD(fail_time, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(fail_time, tc)
{
	static const char *const agents[] = { "knows", "strict" };
	struct answer a;

	script("knows",
	    "[ $action = metadata ] && echo '<resource-agent><parameters>"
	    "<parameter name=\"plug\"/><parameter name=\"fail_time\"/>"
	    "</parameters></resource-agent>' && exit 0\n"
	    "echo $action $heard >>calls; [ $action = off ] || exit 2");
	script("strict", "[ -z \"$heard\" ] && [ $action = off ] || exit 2");
	setup(agents, 2);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	sh("printf 'off 1234567890\\nstatus 1234567890\\n' | cmp - calls");
	ask(2, 2, 1, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	finish();
}

/*
 * A Python agent for the status starts during the "off", but queries only
 * afterwards.  It is killed if the "off" fails.
 */
ATF_TC(ahead);
ATF_TC_HEAD(ahead, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
	atf_tc_set_md_var(tc, "require.progs", "/usr/bin/python3");
}
ATF_TC_BODY(ahead, tc)
{
	static const char *const agents[] = { "snake" };
	struct answer a;
	pid_t pid;

	sh("cat >fence_snake <<'END'\n"
	   "#!/usr/bin/python3\n"
	   "import os, sys, time\n"
	   "os.chdir(os.path.dirname(sys.argv[0]))\n"
	   "open('pids', 'a').write(str(os.getpid()) + '\\n')\n"
	   "o = dict(l.strip().split('=', 1) for l in sys.stdin)\n"
	   "if o['action'] == 'metadata':\n"
	   "    os.remove('pids')\n"
	   "    print('<resource-agent><actions><action name=\"off\"/>'\n"
	   "        '<action name=\"status\"/></actions></resource-agent>')\n"
	   "elif o['action'] == 'off':\n"
	   "    while len(open('pids').readlines()) < 2:\n"
	   "        time.sleep(0.01)\n"
	   "    if o['plug'] == 'gamma':\n"
	   "        os.rename('pids', 'both')\n"
	   "        sys.exit(1)\n"
	   "    os.mkdir('off')\n"
	   "else:\n"
	   "    sys.exit(2 if os.path.exists('off') else 1)\n"
	   "END\n"
	   "chmod 755 fence_snake");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	/* No agent was run twice. */
	sh("[ $(wc -l <pids) = 2 ] && rm -r pids off");
	ask(2, 3, 0, 0);
	ATF_CHECK(!answer().ok);
	sh("tail -n 1 both >last");
	pid = pid_in("last");
	ATF_CHECK(pid > 0 && goes_away(pid));
	finish();
}

/* Some agents report "off" for a plug that their device does not have. */
ATF_TC(no_such_plug);
ATF_TC_HEAD(no_such_plug, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(no_such_plug, tc)
{
	static const char *const agents[] = { "strip" };
	struct answer a;

	script("strip",
	    ALL_ACTIONS "case $action in\n"
			"list) echo 1,alpha; echo beta,2;;\n"
			"status) exit 2;;\n"
			"off) echo 'Success: Already OFF';; esac");
	setup(agents, 1);
	ask(1, 1, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	ask(2, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == FENCE_PROVEN);
	ask(3, 3, 0, 0);
	a = answer();
	ATF_CHECK(!a.ok);
	ATF_CHECK_MSG(strstr(a.text, "no plug \"gamma\"") != NULL, "%s",
	    a.text);
	finish();
}

/*
 * The storage has no keys, so all nodes can write, yet the agent reports each
 * as "off".  That is proof only for an incarnation that was seen "on".
 */
ATF_TC(no_key);
ATF_TC_HEAD(no_key, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(no_key, tc)
{
	static const char *const agents[] = { "keys" };
	struct answer a;

	script("keys",
	    STORAGE "case $action in\n"
		    "status) [ -e $plug ] || exit 2;;\n"
		    "off) rm $plug && exit; echo 'Success: Already OFF'; esac");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 1 && a.verified == FENCE_UNPROVEN);
	ATF_CHECK_MSG(strstr(a.text, "not seen on") != NULL, "%s", a.text);
	/* A device test that finds it off does not help. */
	request(FENCE_TEST, 2, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == PLUG_CUT);
	ask(3, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_UNPROVEN, answer().verified);
	/* The node was on until the first of these fences. */
	sh("touch beta gamma");
	ask(4, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	ask(5, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	/* Another node has fenced it since the device test. */
	request(FENCE_TEST, 6, 3, 0, 0);
	a = answer();
	ATF_CHECK(a.ok && a.verified == PLUG_ON);
	sh("rm gamma");
	ask(7, 3, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	/* The node has rebooted, and has not been unfenced. */
	incarnation = 2;
	ask(8, 3, 0, 0);
	ATF_CHECK_EQ(FENCE_UNPROVEN, answer().verified);
	finish();
}

/* A restarted disk may lose all keys, and then every node can write. */
ATF_TC(keys_lost);
ATF_TC_HEAD(keys_lost, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(keys_lost, tc)
{
	static const char *const agents[] = { "scsi" };
	char cwd[200], options[300];
	struct answer a;

	ATF_REQUIRE(getcwd(cwd, sizeof(cwd)) != NULL);
	snprintf(options, sizeof(options),
	    ", devices: disk, sg_persist_path: %s/own_tool", cwd);
	more_options = options;
	script("own_tool", "echo Key=0x1");
	script("scsi",
	    STORAGE "[ $action != on ] || exit 0\n"
		    "if [ -e lost -o -e gone.$key ]; then\n"
		    "[ $action = off ] && echo 'Success: Already OFF' && exit\n"
		    "exit 2; fi\n"
		    "[ $action != off ] || touch gone.$key");
	setup(agents, 1);
	ask(1, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	/* It is unknown whether the disks have any keys. */
	ask(2, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_UNPROVEN, answer().verified);
	request(FENCE_UNFENCE, 3, 1, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	ask(4, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	request(FENCE_TEST, 5, 3, 0, 0);
	ATF_CHECK_EQ(PLUG_ON, answer().verified);
	sh("touch lost");
	ask(6, 3, 0, 0);
	a = answer();
	ATF_CHECK_EQ(FENCE_UNPROVEN, a.verified);
	ATF_CHECK_MSG(strstr(a.text, "lost all keys") != NULL, "%s", a.text);
	finish();
}

/*
 * A rebooted node has no key, so the agent's monitor action would fail.  The
 * node checks the others' keys before it registers its own (unfence.4).
 */
ATF_TC(started_again);
ATF_TC_HEAD(started_again, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(started_again, tc)
{
	static const char *const agents[] = { "scsi" };
	struct answer a;

	script("scsi",
	    KEYS
	    "[ $action != on ] || { touch key; exit 0; }\n"
	    "[ $action != monitor ] || { [ -e key ] && touch asked; exit; }");
	setup(agents, 1);
	request(FENCE_TEST, 1, 2, 0, 0);
	a = answer();
	ATF_CHECK_MSG(a.ok && a.verified == PLUG_ON, "%s", a.text);
	ATF_CHECK_EQ(-1, access("asked", F_OK));
	request(FENCE_UNFENCE, 2, 1, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	request(FENCE_TEST, 3, 2, 0, 0);
	a = answer();
	ATF_CHECK_MSG(a.ok && a.verified == PLUG_ON, "%s", a.text);
	ATF_CHECK_EQ(0, access("asked", F_OK));
	finish();
}

/* Unfencing runs fabric agents, and skips all other devices. */
ATF_TC(unfence);
ATF_TC_HEAD(unfence, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(unfence, tc)
{
	static const char *const agents[] = { "keys", "power", "own", "scsi",
		"mpath" };
	struct answer a;
	uint32_t i;

	/* on_target agents must run on the node itself, as they do here. */
	script("keys",
	    ACTIONS(
		"<action name=\"on\" automatic=\"1\" on_target=\"1\"/>"
		"<action name=\"status\"/>") "[ $action = on ] || exit 1; echo $plug >>keys\n"
					     "[ -e disk ] || { echo 'Failed: no disk'; exit 1; }");
	script("power",
	    ACTIONS(
		"<action name=\"on\"/><action name=\"status\"/>") "touch touched");
	script("own", "touch touched");
	/* Without metadata, these agents are recognized by name. */
	script("scsi", "echo $action $key >>scsi");
	script("mpath", "echo $action $key >>mpath");
	setup(agents, NITEMS(agents));
	request(FENCE_UNFENCE, 9, 2, 0, 0);
	a = answer();
	ATF_CHECK(a.req == 9 && !a.ok && a.verified == FENCE_FABRIC);
	ATF_CHECK_STREQ("Failed: no disk", a.text);
	sh("touch disk");
	for (i = 0; i < NITEMS(agents); i++) {
		request(FENCE_UNFENCE, i, 2, (uint16_t)i, 0);
		a = answer();
		ATF_CHECK(a.req == i && a.ok);
		ATF_CHECK_EQ_MSG(i == 1 || i == 2 ? FENCE_UNPROVEN :
						    FENCE_FABRIC,
		    a.verified, "%s", agents[i]);
	}
	sh("[ ! -e touched ] && printf 'beta\\nbeta\\n' | cmp - keys");
	/* Each node has its own key, the same for every agent and action. */
	request(FENCE_TEST, 20, 2, 3, 0);
	ATF_CHECK(answer().ok);
	request(FENCE_TEST, 21, 3, 3, 0);
	ATF_CHECK(answer().ok);
	sh("set -- $(cat scsi); [ $1 = on ] && [ $4 = $2 ] && [ $6 != $2 ] &&"
	   " [ $2 = $(cut -d' ' -f2 mpath) ] && expr $2 : '[89a-f][0-9a-f]\\{7\\}$'");
	finish();
}

/* All of an agent's output is logged; the answer contains only the cause. */
ATF_TC(output);
ATF_TC_HEAD(output, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(output, tc)
{
	static const char *const agents[] = { "talks" };
	struct answer a;
	int log;

	script("talks",
	    "echo 'trying hunter2'; echo 'trying %68unter2'\n"
	    "echo \"2026-01-02 03:04:05,678 ERROR: Failed: no such user\" >&2\n"
	    "echo \"2026-01-02 03:04:05,679 ERROR: Please use '-h' for usage\" "
	    ">&2; exit 1");
	log = open("log", O_WRONLY | O_CREAT | O_APPEND, 0600);
	ATF_REQUIRE(log != -1);
	ATF_REQUIRE(dup2(log, STDERR_FILENO) != -1);
	setup(agents, 1);
	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK_STREQ("Failed: no such user", a.text);
	finish();
	sh("grep -q 'device d0: off: trying \\*\\*\\*\\*\\*\\*\\*$' log");
	sh("grep -q \"device d0: off: .*Please use '-h'\" log");
	sh("! grep -q unter2 log");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, proofs);
	ATF_TP_ADD_TC(tp, late_metadata);
	ATF_TP_ADD_TC(tp, no_metadata);
	ATF_TP_ADD_TC(tp, custom_script);
	ATF_TP_ADD_TC(tp, at_once);
	ATF_TP_ADD_TC(tp, queue_order);
	ATF_TP_ADD_TC(tp, engine_stalls);
	ATF_TP_ADD_TC(tp, cleans_up);
	ATF_TP_ADD_TC(tp, tests);
	ATF_TP_ADD_TC(tp, user);
	ATF_TP_ADD_TC(tp, power_on);
	ATF_TP_ADD_TC(tp, not_on_and_off);
	ATF_TP_ADD_TC(tp, fail_time);
	ATF_TP_ADD_TC(tp, ahead);
	ATF_TP_ADD_TC(tp, no_such_plug);
	ATF_TP_ADD_TC(tp, no_key);
	ATF_TP_ADD_TC(tp, keys_lost);
	ATF_TP_ADD_TC(tp, started_again);
	ATF_TP_ADD_TC(tp, unfence);
	ATF_TP_ADD_TC(tp, output);
	return atf_no_error();
}
