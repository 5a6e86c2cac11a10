/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests how the real fence process learns that a plug exists: the search of an
 * agent's list, and the known plugs across restarts, reloads and disk errors.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <stdio.h>
#include <unistd.h>

#include "base/loop.h"
#include "fence/agent_scan.h"
#include "regress/rig/core/fence_rig.h"
#include "regress/rig/sh.h"

static const char *const agents[] = { "strip" };

/* A plug is on while a file has its name.  The script "list" is the list. */
static void
write_strip(void)
{
	script("strip",
	    "case $action in\n"
	    "metadata) echo '<actions><action name=\"off\"/>"
	    "<action name=\"status\"/><action name=\"list\"/></actions>';;\n"
	    "off) echo 'Success: Already OFF';;\n"
	    "status) [ -e $plug ] || exit 2;;\n"
	    "list) . ./list;; esac");
	sh("echo 'exit 1' >list; mkdir state");
}

static void
start_process(void)
{
	statedir = "state";
	setup(agents, 1);
}

static bool
is_fenced(uint16_t node)
{
	struct answer a;

	ask(1, node, 0, 0);
	a = answer();
	return a.ok && a.verified == FENCE_PROVEN;
}

static struct answer
test_plug(uint16_t node)
{
	request(FENCE_TEST, 1, node, 0, 0);
	return answer();
}

/* Waits until the file has so many facts; two are about the metadata. */
static void
await_facts(unsigned n)
{
	sh("for i in $(seq 3000); do [ \"$(stat -c %%s state/plugs)\" != %u ] "
	   "|| exit 0; sleep 0.02; done 2>/dev/null; exit 1",
	    n * 16);
}

ATF_TC_WITHOUT_HEAD(list_forms);
ATF_TC_BODY(list_forms, tc)
{
	static const struct {
		const char *plug, *out;
		bool complete;
		enum list_result want;
	} cases[] = { { "7", "1,a\r\n7,b\r\n", true, LIST_FOUND },
		{ "web", "1,WEB", true, LIST_FOUND },
		{ "7", "1,a\n71,b\n", true, LIST_LACKS },
		{ "7", "1,a\n71,b\n", false, LIST_UNKNOWN },
		{ "7", "1,a\n7,b", false, LIST_FOUND },
		{ "7", "1,a\n7", false, LIST_UNKNOWN },	 /* of "71,b" */
		{ "web", "1,web", false, LIST_UNKNOWN }, /* of "1,web2" */
		{ "7", "1,7\n", true, LIST_UNKNOWN },
		{ "7", "", true, LIST_UNKNOWN },
		{ "7", "7 retries have failed\n", true, LIST_UNKNOWN },
		{ "7", "Usage: off, on or status\n", true, LIST_UNKNOWN },
		{ "7", "1, a\n7, b\n", true, LIST_FOUND },
		{ "7", "N/A\n", true, LIST_NONE },
		{ "7", "N/A\n", false, LIST_UNKNOWN },
		{ "7",
		    "NOTICE: List option is not working on this device yet\n",
		    true, LIST_NONE },
		{ "7", "1\n7\n", true, LIST_FOUND },
		{ "web", "web     12-ab on\n", true, LIST_FOUND },
		{ "12-ab", "web     12-ab off\n", true, LIST_FOUND },
		{ "7", "  on\n on\n", true, LIST_UNKNOWN },
		{ "1,7", "1,a\n7,b\n", true, LIST_FOUND },
		{ "1,7", "1,a\n2,b\n", true, LIST_LACKS },
		{ "1:7", "1:7,a\n", true, LIST_FOUND },
		{ "1:7", "7,a\n", true, LIST_UNKNOWN } };

	for (size_t i = 0; i < NITEMS(cases); i++) {
		struct list_scan s = { .plug = cases[i].plug,
			.separator = "," };

		scan_list(&s, cases[i].out, strlen(cases[i].out));
		ATF_CHECK_EQ_MSG(cases[i].want,
		    scan_finish_list(&s, cases[i].complete), "%s in %s",
		    cases[i].plug, cases[i].out);
	}
}

ATF_TC(long_list);
ATF_TC_HEAD(long_list, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(long_list, tc)
{
	write_strip();
	setup(agents, 1);
	sh("echo \"echo beta,b; seq -f '%%g,outlet' 30000\" >list");
	ATF_CHECK(!is_fenced(3));
	sh("echo 'echo gamma,not found >&2; exit 1' >>list");
	ATF_CHECK(is_fenced(2));
	ATF_CHECK(!is_fenced(3));
	finish();
}

/* The plug that the agent gets is the option, not the node's name. */
ATF_TC(plug_option);
ATF_TC_HEAD(plug_option, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(plug_option, tc)
{
	write_strip();
	more_options = ", plug: 7, separator: \";\"";
	setup(agents, 1);
	sh("echo \"echo '1;beta'\" >list");
	ATF_CHECK(!is_fenced(2));
	sh("echo \"echo '7;spare'\" >list");
	ATF_CHECK(is_fenced(2));
	finish();
}

ATF_TC(known);
ATF_TC_HEAD(known, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(known, tc)
{
	struct answer a;

	write_strip();
	start_process();
	sh("touch beta");
	ATF_CHECK(test_plug(2).ok);
	a = test_plug(3);
	ATF_CHECK(!a.ok && a.verified == PLUG_OFF);
	ATF_CHECK_MSG(strstr(a.text, "plug \"gamma\"") != NULL, "%s", a.text);
	await_facts(3);
	finish();

	sh("rm beta");
	start_process();
	ATF_CHECK(is_fenced(2));
	ATF_CHECK(!is_fenced(3));
	/* Another address is another device; another limit is not. */
	more_options = ", ip: other";
	revision = make(agents, 1);
	deliver();
	ATF_CHECK(!is_fenced(2));
	more_options = "";
	revision = make((const char *const[]){ "strip at_once: 2" }, 1);
	deliver();
	ATF_CHECK(is_fenced(2));
	sh("echo new >secret");
	ATF_CHECK(is_fenced(2));
	/* The device has lost the plug. */
	sh("echo 'echo alpha,a' >list");
	ATF_CHECK(!is_fenced(2));
	sh("echo 'exit 1' >list");
	ATF_CHECK(!is_fenced(2));
	await_facts(2);
	finish();
}

ATF_TC(bad_disk);
ATF_TC_HEAD(bad_disk, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(bad_disk, tc)
{
	struct stat st;
	uint64_t end;

	write_strip();
	sh("seq 100 | head -c 100 >state/plugs; mkdir state/plugs.new");
	start_process();
	ATF_CHECK(!is_fenced(2));
	sh("touch beta");
	ATF_CHECK(test_plug(2).ok);
	sh("rm beta");
	ATF_CHECK(is_fenced(2));
	sh("rmdir state/plugs.new; touch beta");
	/* Each test repeats the write.  Six facts are from the damaged file. */
	end = clock_boot_us() + 60 * SECOND;
	do {
		ATF_REQUIRE(test_plug(2).ok && clock_boot_us() < end);
	} while (stat("state/plugs", &st) == -1 || st.st_size != 144);
	finish();
}

/* The agent reports the group as on and as switched if one plug exists. */
ATF_TC(two_plugs);
ATF_TC_HEAD(two_plugs, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(two_plugs, tc)
{
	write_strip();
	sh("sed -i 's/echo .Success: Already OFF./rm 1,9; "
	   "echo Success: Powered OFF/' fence_strip");
	more_options = ", plug: \"1,9\"";
	setup(agents, 1);
	sh("touch 1,9; echo 'echo 1,a' >list");
	ATF_CHECK(!test_plug(2).ok);
	ATF_CHECK(!is_fenced(2));
	sh("touch 1,9; echo 'echo 9,b' >>list");
	ATF_CHECK(test_plug(2).ok);
	sh("echo 'touch listed' >list");
	ATF_CHECK(is_fenced(2));
	sh("[ ! -e listed ]");
	finish();
}

/* A status that ends during an upgrade of the agent makes no group known. */
ATF_TC(two_plugs_new_agent);
ATF_TC_HEAD(two_plugs_new_agent, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(two_plugs_new_agent, tc)
{
	pid_t status;

	write_strip();
	sh("sed -i 's/echo .Success: Already OFF./rm 1,9; "
	   "echo Success: Powered OFF/\n"
	   "s/^status)/& echo $PPID >asked; "
	   "until [ -e go ]; do sleep 0.02; done;/' fence_strip");
	more_options = ", plug: \"1,9\"";
	setup(agents, 1);
	/* Only plug 1 exists, and the list fails. */
	sh("touch 1,9");
	request(FENCE_TEST, 1, 2, 0, 0);
	status = wait_pid("asked");
	sh("sed -i 's/^metadata)/& touch telling; "
	   "until [ -e tell ]; do sleep 0.02; done;/' fence_strip");
	request(FENCE_TEST, 2, 3, 0, 0);
	sh("until [ -e telling ]; do sleep 0.02; done; touch go");
	ATF_REQUIRE(goes_away(status));
	sh("touch tell");
	ATF_CHECK_EQ(PLUG_BUSY, answer().verified);
	ATF_CHECK(!answer().ok);
	ATF_CHECK(!is_fenced(2));
	finish();
}

/* For an agent with its own words, the test runs the list, not the fence. */
ATF_TC(own_words);
ATF_TC_HEAD(own_words, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(own_words, tc)
{
	write_strip();
	sh("sed -i 's/echo .Success: Already OFF./rm $plug/; "
	   "s/^status)/& echo running;/' fence_strip");
	setup(agents, 1);
	sh("touch beta");
	ATF_CHECK(!test_plug(2).ok);
	sh("echo 'echo beta,' >list");
	ATF_CHECK(test_plug(2).ok);
	sh("echo 'touch listed' >list");
	ATF_CHECK(is_fenced(2));
	sh("[ ! -e listed ]");
	finish();
}

/* A key is a file.  A disk is a file with the tool's output. */
static void
start_with_keys(const char *agent, const char *tool)
{
	static char options[512];
	char cwd[200];

	ATF_REQUIRE(getcwd(cwd, sizeof(cwd)) != NULL);
	script(agent,
	    "case $action in on) touch $plug;; off) echo Already OFF;;\n"
	    "status) [ -e $plug ] || exit 2;; esac");
	script("own_tool", "[ \"$1 $2 $3\" = '-i -r -d' ] && cat \"$4\"");
	sh("echo '    Key=0x1' >a; echo '   Key = 0x1' >b");
	snprintf(options, sizeof(options),
	    ", devices: \"a,b\", %s: %s/own_tool", tool, cwd);
	more_options = options;
	setup(&agent, 1);
	request(FENCE_UNFENCE, 1, 1, 0, 0);
	ATF_CHECK(answer().ok);
}

/* A new incarnation without a key may still register, unless it is outvoted. */
ATF_TC(old_key);
ATF_TC_HEAD(old_key, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(old_key, tc)
{
	start_with_keys("scsi", "sg_persist_path");
	sh("touch beta");
	ATF_CHECK(test_plug(2).ok);
	sh("rm beta");
	incarnation = 2;
	ask(1, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_UNPROVEN, answer().verified);
	outvoted = true;
	ask(1, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	/* This node keeps its key when a reload changes the device's entry. */
	revision = make((const char *const[]){ "scsi at_once: 2" }, 1);
	deliver();
	ask(1, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	finish();
}

static void
expect_unproven(const char *text)
{
	struct answer a;

	ask(1, 2, 0, 0);
	a = answer();
	ATF_CHECK_MSG(a.verified == FENCE_UNPROVEN &&
		strstr(a.text, text) != NULL,
	    "not \"%s\", but %d: %s", text, a.verified, a.text);
}

/* A node without a key can write to each disk that is not reserved. */
ATF_TC(unreserved);
ATF_TC_HEAD(unreserved, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(unreserved, tc)
{
	start_with_keys("mpath", "mpathpersist-path");
	outvoted = true;
	ask(1, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_FABRIC, answer().verified);
	sh("echo 'there is NO reservation held' >b");
	expect_unproven("no reservation on b");
	sh("rm a");
	expect_unproven("no reservation on a");
	sh("rm own_tool");
	expect_unproven("own_tool: No such file");
	more_options = "";
	revision = make((const char *const[]){ "mpath" }, 1);
	deliver();
	expect_unproven("option \"devices\"");
	finish();
}

/* A new version that cannot start is not a script without metadata. */
ATF_TC(broken_upgrade);
ATF_TC_HEAD(broken_upgrade, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(broken_upgrade, tc)
{
	write_strip();
	setup(agents, 1);
	ATF_CHECK(!is_fenced(2));
	sh("sed -i 's/^metadata)/& exit 127;/' fence_strip");
	ATF_CHECK(!is_fenced(2));
	finish();
}

/* Without metadata, a refusal means that there is no list; errors do not. */
ATF_TC(refused_list);
ATF_TC_HEAD(refused_list, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(refused_list, tc)
{
	write_strip();
	sh("sed -i 's/^metadata)/& exit 1;/' fence_strip");
	setup(agents, 1);
	ATF_CHECK(is_fenced(2));
	sh("echo 'echo Unknown action >&2; exit 1' >list");
	ATF_CHECK(is_fenced(2));
	sh("echo 'echo Usage: off, on or status' >list");
	ATF_CHECK(is_fenced(2));
	sh("echo 'echo Timeout: No Response >&2; exit 1' >list");
	ask(1, 2, 0, 0);
	ATF_CHECK(strstr(answer().text, "it must print N/A") != NULL);
	sh("echo 'echo N/A' >list");
	ATF_CHECK(is_fenced(2));
	finish();
}

/* An error does not take back the status "on". */
ATF_TC(on_then_error);
ATF_TC_HEAD(on_then_error, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(on_then_error, tc)
{
	script("plain", "[ $action = off ] || mkdir asked");
	setup((const char *const[]){ "plain trusted: true" }, 1);
	ask(1, 2, 0, 0);
	ATF_CHECK(!answer().ok);
	finish();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, list_forms);
	ATF_TP_ADD_TC(tp, long_list);
	ATF_TP_ADD_TC(tp, plug_option);
	ATF_TP_ADD_TC(tp, known);
	ATF_TP_ADD_TC(tp, bad_disk);
	ATF_TP_ADD_TC(tp, two_plugs);
	ATF_TP_ADD_TC(tp, two_plugs_new_agent);
	ATF_TP_ADD_TC(tp, own_words);
	ATF_TP_ADD_TC(tp, old_key);
	ATF_TP_ADD_TC(tp, unreserved);
	ATF_TP_ADD_TC(tp, broken_upgrade);
	ATF_TP_ADD_TC(tp, refused_list);
	ATF_TP_ADD_TC(tp, on_then_error);
	return atf_no_error();
}
