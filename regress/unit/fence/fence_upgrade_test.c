/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves judge.6 of fence/job_judge.c: the result of a query proves nothing if
 * the agent's file was replaced or removed meanwhile.
 */

#include <atf-c.h>

#include "regress/rig/core/fence_rig.h"
#include "regress/rig/sh.h"

/* The agent is upgraded while the old version queries the status. */
ATF_TC(new_agent);
ATF_TC_HEAD(new_agent, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(new_agent, tc)
{
	static const char *const agents[] = { "port", "port at_once: 1" };
	struct answer a;
	pid_t status;

	script("port",
	    "if [ $action = metadata ] && [ -e new ]; then\n"
	    "touch telling; until [ -e tell ]; do sleep 0.02; done; fi\n" STORAGE
	    "[ $action != off ] || exit 0\n"
	    "[ $action != list ] || touch listed; echo $PPID >asked\n"
	    "until [ -e go ]; do sleep 0.02; done; exit 2");
	setup(agents, NITEMS(agents));
	ask(1, 2, 0, 0);
	status = wait_pid("asked");
	sh("touch new; cp -p fence_port next; echo >>next; mv next fence_port");
	request(FENCE_TEST, 2, 3, 1, 0);
	sh("until [ -e telling ]; do sleep 0.02; done; touch go");
	ATF_REQUIRE(goes_away(status));
	sh("touch tell");
	a = answer();
	if (a.req == 2)
		a = answer();
	ATF_CHECK_EQ(1, a.req);
	ATF_CHECK_EQ(FENCE_FABRIC, a.verified);
	/* Neither version has a list. */
	sh("[ ! -e listed ]");
	finish();
}

/* "off" installs a version without a status, and no other request notices. */
ATF_TC(new_agent_no_status);
ATF_TC_HEAD(new_agent_no_status, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(new_agent_no_status, tc)
{
	static const char *const agents[] = { "port" };

	script("port",
	    STORAGE "[ $action = off ] || exit 2\n"
		    "sed -i 's/name=.status./name=\"reboot\"/' $0");
	setup(agents, NITEMS(agents));
	ask(1, 2, 0, 0);
	ATF_CHECK_EQ(FENCE_UNPROVEN, answer().verified);
	finish();
}

/* None of these agents has proved anything when its file changes. */
ATF_TC(changing_agents);
ATF_TC_HEAD(changing_agents, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(changing_agents, tc)
{
	static const char *const agents[] = { "removed", "restless",
		"on trusted: true", "scsi trusted: true" };
	struct answer a;

	/* A list that cannot be executed is no proof that there is none. */
	script("removed", "[ $action != status ] || { rm $0; exit 2; }");
	script("restless", "[ $action = off ] || { echo >>$0; exit 2; }");
	/* The first status is on, and the next version has no status. */
	script("on",
	    STORAGE "[ $action != off ] || exit 0\n"
		    "[ -e asked ] || { touch asked; exit 0; }\n"
		    "sed -i 's/name=.status./name=\"reboot\"/' $0");
	/* The next version is broken. */
	script("scsi",
	    KEYS "[ $action != off ] || exit 0\n"
		 "sed -i '2i exit 1' $0");
	setup(agents, NITEMS(agents));
	for (size_t i = 0; i < NITEMS(agents); i++)
		ask((uint32_t)i, 2, (uint16_t)i, 0);
	for (size_t i = 0; i < NITEMS(agents); i++) {
		a = answer();
		ATF_CHECK_MSG(!a.ok || a.verified == FENCE_UNPROVEN, "%s: %s",
		    agents[a.req], a.text);
	}
	finish();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, new_agent);
	ATF_TP_ADD_TC(tp, new_agent_no_status);
	ATF_TP_ADD_TC(tp, changing_agents);
	return atf_no_error();
}
