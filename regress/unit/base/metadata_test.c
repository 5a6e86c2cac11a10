/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the parser of fence agent metadata on what real agents print:
 * parameters without a content type, multi-line values, aliases and leading
 * warnings.  Invalid metadata is rejected with a reason, and endless output is
 * cut off.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <stdio.h>
#include <unistd.h>

#include "process/metadata.h"
#include "process/run.h"

#define SECOND UINT64_C(1000000)

static const char xml[] =
    "<?xml version=\"1.0\" ?>\n"
    "<resource-agent name=\"fence_tin\" shortdesc=\"for &lt;tests&gt;\" >\n"
    "<symlink name=\"fence_can\" shortdesc=\"the same\"/>\n"
    "<longdesc>An <b>action</b> named\n<action name=\"status\"/></longdesc>\n"
    "<vendor-url></vendor-url>\n<parameters>\n"
    "<parameter name=\"action\" unique=\"0\" required=\"1\">\n"
    "<getopt mixed=\"-o\" /><content type=\"string\" default=\"off\"  />\n"
    "</parameter>\n"
    "<parameter name=\"ip\" required=\"1\" obsoletes=\"ipaddr\"/>\n"
    "<parameter name=\"ipaddr\" required=\"1\" deprecated=\"1\"/>\n"
    "<parameter name=\"cmd_prompt\" deprecated=\"1\">\n"
    "<content type=\"string\" default=\"[&#x27;\\n&gt;&#x27;,\n'x']\"/>\n"
    "</parameter>\n"
    "<parameter name=\"api-type\"><content type=\"select\">\n"
    "<option value=\"one\" /><option value=\"two\" /></content></parameter>\n"
    "<parameter name=\"login\"/>\n"
    "<parameter name=\"power_wait\"><content type=\"second\" default=\"0\"/>\n"
    "</parameter>\n</parameters>\n<actions>\n"
    "<action name=\"on\" on_target=\"1\" automatic=\"1\"/>\n"
    "<action name=\"off\" /><action name=\"monitor\" />\n"
    "<action name=\"validate-all\" /></actions>\n</resource-agent>\n";

static char why[256];

static struct metadata *
parse(const char *text)
{
	why[0] = '\0';
	return metadata_parse(text, strlen(text), why, sizeof(why));
}

ATF_TC_WITHOUT_HEAD(all);
ATF_TC_BODY(all, tc)
{
	const struct metadata_param *p;
	struct metadata *md = parse(xml);

	ATF_REQUIRE_MSG(md != NULL, "%s", why);
	ATF_CHECK_STREQ("fence_tin", md->name);
	/* The action inside the description is ignored. */
	ATF_CHECK_EQ(ACTION_ON | ACTION_OFF | ACTION_MONITOR, md->actions);
	ATF_CHECK(md->automatic && md->on_target && metadata_fabric(md));
	ATF_CHECK_EQ(7, md->nparams);
	p = metadata_param(md, "action");
	ATF_CHECK(p->required && !p->deprecated && p->type == PARAM_STRING);
	ATF_CHECK_STREQ("off", p->value);
	p = metadata_param(md, "ip");
	ATF_CHECK_STREQ("ipaddr", p->obsoletes);
	ATF_CHECK(p->type == PARAM_ANY && p->value == NULL);
	ATF_CHECK(metadata_param(md, "ipaddr")->deprecated);
	p = metadata_param(md, "api_type");
	ATF_CHECK(p->type == PARAM_SELECT && !p->required);
	ATF_REQUIRE_EQ(2, p->noptions);
	ATF_CHECK_STREQ("two", p->options[1]);
	ATF_CHECK_EQ(PARAM_SECOND, metadata_param(md, "power-wait")->type);
	ATF_CHECK(metadata_param(md, "plug") == NULL);
	metadata_free(md);
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	struct metadata *md = parse(xml);

	ATF_REQUIRE(md != NULL);
	ATF_CHECK_STREQ("ipaddr", metadata_name(md, "ipaddr"));
	ATF_CHECK_STREQ("login", metadata_name(md, "username"));
	ATF_CHECK_STREQ("cmd_prompt", metadata_name(md, "command_prompt"));
	ATF_CHECK_STREQ("action", metadata_name(md, "option"));
	ATF_CHECK(metadata_name(md, "plug") == NULL);
	metadata_free(md);
	md = parse("<resource-agent><parameters>"
		   "<parameter name=\"hidden\" obsoletes=\"visible\"/>"
		   "</parameters></resource-agent>");
	ATF_REQUIRE_MSG(md != NULL, "%s", why);
	ATF_CHECK_STREQ("hidden", metadata_name(md, "visible"));
	metadata_free(md);
}

/* An unknown agent (for NVMe, say) is classified by its actions alone. */
ATF_TC_WITHOUT_HEAD(fabric);
ATF_TC_BODY(fabric, tc)
{
	static const struct {
		const char *on, *more;
		bool fabric;
	} agents[] = { { "on_target='1' automatic='1'", "", true },
		{ "automatic='1'", "", true },
		/* A machine that is off cannot run an agent. */
		{ "on_target='1'", "", true },
		{ "on_target='1' automatic='1'", "<action name='reboot'/>",
		    true },
		{ "automatic='1'", "<action name='reboot'/>", false },
		{ "on_target='0' automatic='0'", "", false },
		{ "", "<action name='reboot'/>", false } };
	struct metadata *md;
	char text[512];

	for (size_t i = 0; i < NITEMS(agents); i++) {
		snprintf(text, sizeof(text),
		    "<resource-agent name='fence_flash'><actions>"
		    "<action name='on' %s/><action name='off'/>"
		    "<action name='status'/>%s</actions></resource-agent>",
		    agents[i].on, agents[i].more);
		md = parse(text);
		ATF_REQUIRE_MSG(md != NULL, "%s", why);
		ATF_CHECK_EQ_MSG(agents[i].fabric, metadata_fabric(md), "%s",
		    text);
		metadata_free(md);
	}
}

ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	static const struct {
		const char *text, *why;
	} bad[] = { { "", "no metadata" },
		{ "usage: fence_tin NODE", "no metadata" },
		{ "<?xml version=\"1.0\"?><html/>", "root element" },
		{ "<resource-agent><parameters>", "line 1: no element" },
		{ "<resource-agent>\n</parameters>", "line 2: mismatched" },
		{ "<?xml version=\"1.0\"?><!DOCTYPE resource-agent [\n"
		  "<!ENTITY a \"bc\">]><resource-agent name=\"&a;\"/>",
		    "entities" },
		{ "<?xml version=\"1.0\"?><!DOCTYPE resource-agent [\n"
		  "<!ENTITY a SYSTEM \"secret\">]><resource-agent>&a;"
		  "</resource-agent>",
		    "entities" } };
	struct metadata *md;

	for (size_t i = 0; i < NITEMS(bad); i++) {
		ATF_CHECK(parse(bad[i].text) == NULL);
		ATF_CHECK_MSG(strstr(why, bad[i].why) != NULL, "%s", why);
	}
	/* The minimum that clusterd(8) requires of scripts. */
	md = parse("<actions><action name=\"off\"/></actions>\n");
	ATF_REQUIRE_MSG(md != NULL, "%s", why);
	ATF_CHECK_EQ(ACTION_OFF, md->actions);
	metadata_free(md);
	/* A plain document type and a leading warning are accepted. */
	md = parse("WARNING: old <module>\n<?xml version=\"1.0\"?>"
		   "<!DOCTYPE resource-agent SYSTEM \"no/such.dtd\">"
		   "<resource-agent/>");
	ATF_CHECK_MSG(md != NULL, "%s", why);
	metadata_free(md);
}

/* Asks an agent that consists of this shell text for its metadata. */
static struct metadata *
ask(const char *text, uint64_t timeout_us)
{
	char path[1024 + 8], cwd[1024];
	FILE *f = fopen("agent", "w");

	ATF_REQUIRE(f != NULL && getcwd(cwd, sizeof(cwd)) != NULL);
	fprintf(f, "#!/bin/sh\n%s\n", text);
	ATF_REQUIRE_EQ(0, fclose(f));
	ATF_REQUIRE_EQ(0, chmod("agent", 0755));
	snprintf(path, sizeof(path), "%s/agent", cwd);
	why[0] = '\0';
	return metadata_ask(path, "", timeout_us, why, sizeof(why));
}

ATF_TC_WITHOUT_HEAD(run_agent);
ATF_TC_BODY(run_agent, tc)
{
	struct metadata *md;

	/* Standard error is not mixed into the metadata. */
	md = ask("read -r a; [ \"$a\" = action=metadata ] || exit 1\n"
		 "printf '<resource-agent '; echo warning >&2\n"
		 "echo 'name=\"tin\"/>'",
	    60 * SECOND);
	ATF_REQUIRE_MSG(md != NULL, "%s", why);
	ATF_CHECK_STREQ("tin", md->name);
	metadata_free(md);
	ATF_CHECK(ask("echo '<resource-agent/>'; echo no module >&2; exit 1",
		      60 * SECOND) == NULL);
	ATF_CHECK_MSG(strstr(why, "no module") != NULL, "%s", why);
	ATF_CHECK(ask("exec sleep 1000", SECOND / 5) == NULL);
	ATF_CHECK_MSG(strstr(why, "timed out") != NULL, "%s", why);
	ATF_CHECK(ask("echo '<resource-agent>'\n"
		      "head -c 300000 /dev/zero | tr '\\0' x\n"
		      "echo '</resource-agent>'",
		      60 * SECOND) == NULL);
	ATF_CHECK_MSG(strstr(why, "too long") != NULL, "%s", why);
}

/* Parses the metadata of the agents that are installed on this machine. */
ATF_TC(installed);
ATF_TC_HEAD(installed, tc)
{
	atf_tc_set_md_var(tc, "require.progs", "/usr/sbin/fence_ipmilan");
}
ATF_TC_BODY(installed, tc)
{
	static const char *const names[] = { "ipmilan", "scsi", "sbd",
		"apc_snmp", "mpath", "kdump", "aws", "legacy" };
	struct metadata *md;
	char path[64];

	for (size_t i = 0; i < NITEMS(names); i++) {
		snprintf(path, sizeof(path), "/usr/sbin/fence_%s", names[i]);
		if (access(path, X_OK) == -1)
			continue;
		md = metadata_ask(path, "", 60 * SECOND, why, sizeof(why));
		/* Debian 13's fence_legacy lacks a dependency. */
		if (md == NULL && strstr(why, "ModuleNotFoundError") != NULL)
			continue;
		ATF_REQUIRE_MSG(md != NULL, "%s: %s", path, why);
		ATF_CHECK((md->actions & ACTION_OFF) != 0 && md->nparams > 2);
		ATF_CHECK_EQ_MSG(strcmp(names[i], "scsi") == 0 ||
			strcmp(names[i], "mpath") == 0,
		    metadata_fabric(md), "%s", path);
		metadata_free(md);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, all);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, fabric);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, run_agent);
	ATF_TP_ADD_TC(tp, installed);
	return atf_no_error();
}
