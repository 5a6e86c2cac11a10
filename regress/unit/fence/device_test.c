/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests a fence agent's input and output.  The agent gets only parameters that
 * it supports, under its own names, and reads the values unchanged.  The cause
 * of a failure is extracted from its output, and secrets are masked in every
 * encoding.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "fence/advice.h"
#include "fence/device.h"
#include "regress/rig/sh.h"

static struct conf_option options[4];
static struct conf_device device;
static struct conf_node victim;
static struct agent agent;
static struct device_ask ask = { &device, &agent, &victim, "demo", "off", 0,
	false, 0 };
static struct secrets secrets;
static char why[512];

static void
make_device(void)
{
	memset(options, 0, sizeof(options));
	memset(&device, 0, sizeof(device));
	memset(&victim, 0, sizeof(victim));
	strlcpy(victim.name, "beta", sizeof(victim.name));
	victim.id = 2;
	strlcpy(device.name, "pdu", sizeof(device.name));
	device.options = options;
	device.ntargets = 1;
	device.targets[0].node = 2;
}

static void
add_option(const char *name, const char *value, bool file)
{
	struct conf_option *o = &options[device.noptions++];

	strlcpy(o->name, name, sizeof(o->name));
	strlcpy(o->value, value, sizeof(o->value));
	o->file = file;
}

/* Gives the agent metadata with these "<parameter name='x'/>" elements. */
static void
set_metadata(const char *parameters)
{
	char text[1024];

	snprintf(text, sizeof(text),
	    "<resource-agent><parameters>%s</parameters></resource-agent>",
	    parameters);
	metadata_free(agent.md);
	agent.md = metadata_parse(text, strlen(text), why, sizeof(why));
	ATF_REQUIRE_MSG(agent.md != NULL, "%s", why);
}

/* Returns the agent's input, or NULL with the reason in why. */
static const char *
input(void)
{
	static char text[8192];
	struct wbuf w;
	bool ok;

	wbuf_init(&w, DEVICE_INPUT_MAX);
	ok = device_input(&ask, &w, &secrets, why, sizeof(why));
	wbuf_u8(&w, 0);
	strlcpy(text, (const char *)w.data, sizeof(text));
	wbuf_free(&w);
	return ok ? text : NULL;
}

ATF_TC_WITHOUT_HEAD(lines);
ATF_TC_BODY(lines, tc)
{
	make_device();
	strlcpy(device.targets[0].port, "12", sizeof(device.targets[0].port));
	add_option("action", "on", false);
	add_option("ip", "10.0.0.1", false);
	add_option("password", "hunter2", false);
	/* Without metadata, the agent gets plug and port, but no fail_time. */
	ask.fail_time = 1234;
	ATF_CHECK_STREQ("action=off\nnodename=beta\nplug=12\nport=12\n"
			"ip=10.0.0.1\npassword=hunter2\n",
	    input());
	ATF_CHECK_EQ(1, secrets.n);
	ATF_CHECK_STREQ("hunter2", secrets.value[0]);
}

ATF_TC_WITHOUT_HEAD(full_name);
ATF_TC_BODY(full_name, tc)
{
	make_device();
	strlcpy(victim.full_name, "b.example.com", sizeof(victim.full_name));
	ATF_CHECK_STREQ("action=off\nnodename=b.example.com\n"
			"plug=b.example.com\nport=b.example.com\n",
	    input());
	strlcpy(device.targets[0].port, "12", sizeof(device.targets[0].port));
	ATF_CHECK_STREQ(
	    "action=off\nnodename=b.example.com\nplug=12\nport=12\n", input());
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	make_device();
	add_option("ipaddr", "10.0.0.1", false);
	add_option("password", "hunter2", false);
	add_option("special", "x", false);
	ask.fail_time = 1234;
	set_metadata("<parameter name='port'/><parameter name='ip'/>"
		     "<parameter name='passwd'/>");
	ATF_CHECK_STREQ("action=off\nnodename=beta\nport=beta\n"
			"ip=10.0.0.1\npasswd=hunter2\nspecial=x\n",
	    input());
	/* If the agent has both names, the configured one is used. */
	set_metadata("<parameter name='plug' obsoletes='port'/>"
		     "<parameter name='port' deprecated='1'/>"
		     "<parameter name='ip' obsoletes='ipaddr'/>"
		     "<parameter name='ipaddr'/><parameter name='password'/>"
		     "<parameter name='fail_time'/>");
	ATF_CHECK_STREQ("action=off\nnodename=beta\nplug=beta\n"
			"fail_time=1234\nipaddr=10.0.0.1\npassword=hunter2\n"
			"special=x\n",
	    input());
	/* This agent identifies the node by name only. */
	set_metadata("<parameter name='nodename'/>");
	ATF_CHECK(strstr(input(), "plug=") == NULL);
	ATF_CHECK(strstr(input(), "port=") == NULL);
}

/* No option may override the action, or a test could switch the node off. */
ATF_TC_WITHOUT_HEAD(reserved_options);
ATF_TC_BODY(reserved_options, tc)
{
	make_device();
	add_option("fail-time", "1", false);
	add_option("what", "off", false);
	ask.action = "status";
	ask.fail_time = 1234;
	set_metadata("<parameter name='plug'/><parameter name='fail_time'/>"
		     "<parameter name='action' obsoletes='what'/>");
	ATF_CHECK_STREQ("action=status\nnodename=beta\nplug=beta\n"
			"fail_time=1234\n",
	    input());
	/* An agent without metadata. */
	metadata_free(agent.md);
	agent.md = NULL;
	ATF_CHECK(strstr(input(), "time") == NULL);
}

/* Uses fencing.py itself to check how its agents parse our values. */
ATF_TC(values);
ATF_TC_HEAD(values, tc)
{
	atf_tc_set_md_var(tc, "require.files", "/usr/share/fence/fencing.py");
	atf_tc_set_md_var(tc, "require.progs", "/usr/bin/python3");
}
ATF_TC_BODY(values, tc)
{
	static const char *const value[] = { "plain", "\"quoted\"", "end ",
		" begin", "\"", "\"\"", "\" ", "a=b", "#x", "tab\t", "'", "",
		"wide\xc2\xa0", "wide\xe2\x80\x83", "\xc3\xa9", "in\"side\"" };
	FILE *f = fopen("read.py", "w");
	char name[32], out[1024], *next = out;

	ATF_REQUIRE(f != NULL);
	fputs(
	    "import sys\nsys.path.append('/usr/share/fence')\nimport fencing\n"
	    "for name in sys.argv[1:]:\n"
	    " sys.stdin = open(name, encoding=sys.__stdin__.encoding,"
	    " errors=sys.__stdin__.errors, newline='\\n')\n"
	    " o = fencing._parse_input_stdin(['passwd', 'port', 'action'])\n"
	    " sys.stdout.buffer.write(o['--password'].encode('utf-8',"
	    "'surrogateescape') + b'\\n')\n",
	    f);
	ATF_REQUIRE_EQ(0, fclose(f));
	agent.python = true;
	for (size_t i = 0; i < NITEMS(value); i++) {
		make_device();
		add_option("password", value[i], false);
		snprintf(name, sizeof(name), "input.%02zu", i);
		f = fopen(name, "w");
		ATF_REQUIRE(f != NULL);
		fputs(input(), f);
		ATF_REQUIRE_EQ(0, fclose(f));
	}
	ATF_REQUIRE_EQ(0,
	    sh_status(out, sizeof(out),
		"LC_ALL=C /usr/bin/python3 -W ignore read.py input.*"));
	for (size_t i = 0; i < NITEMS(value); i++) {
		const char *line = strsep(&next, "\n");

		ATF_REQUIRE(line != NULL);
		ATF_CHECK_STREQ(value[i], line);
	}
	/* Other agents take the value literally. */
	agent.python = false;
	make_device();
	add_option("password", "\"quoted\"", false);
	ATF_CHECK(strstr(input(), "password=\"quoted\"\n") != NULL);
}

/*
 * The agent parses all of its input before it acts, so a metadata request
 * checks our lines without contacting any host.
 */
static void
takes_one_name(const char *program)
{
	static char out[16384];
	FILE *f;

	need_program(program);
	ATF_REQUIRE_EQ(0,
	    sh_status(out, sizeof(out), "echo action=metadata | %s", program));
	agent.md = metadata_parse(out, strlen(out), why, sizeof(why));
	ATF_REQUIRE_MSG(agent.md != NULL, "%s", why);
	ATF_CHECK_STREQ(program, agent.md->name);
	ATF_CHECK((agent.md->actions & ACTION_OFF) != 0 &&
	    (agent.md->actions & ACTION_STATUS) != 0);
	ATF_CHECK(!metadata_fabric(agent.md));
	ask.action = "metadata";
	/*
	 * The guest's name comes from the target, or the option plug or port.
	 */
	for (int i = 0; i < 3; i++) {
		make_device();
		if (i == 0)
			strlcpy(device.targets[0].port, "guest2",
			    sizeof(device.targets[0].port));
		else
			add_option(i == 1 ? "plug" : "port", "guest2", false);
		f = fopen("input", "w");
		ATF_REQUIRE(f != NULL);
		fputs(input(), f);
		ATF_REQUIRE_EQ(0, fclose(f));
		sh("[ \"$(grep -E '^(plug|port)=' input | cut -d= -f2)\" = guest2 ]");
		ATF_CHECK_EQ_MSG(0,
		    sh_status(out, sizeof(out), "%s <input", program), "%s",
		    out);
		ATF_CHECK_MSG(strstr(out, "unknown option") == NULL, "%s", out);
	}
	/* Control: the agent does reject input that has both names. */
	ATF_CHECK_EQ(1,
	    sh_status(out, sizeof(out), "(cat input; echo plug=guest2) | %s",
		program));
	ATF_CHECK_MSG(strstr(out, "more than once") != NULL, "%s", out);
	/* The agent cuts a name at a blank, and would fence another guest. */
	sh("printf 'debug=3\\nplug=web 2\\naction=metadata\\n' | %s 2>&1 | "
	   "grep -q 'domain = web$'",
	    program);
	make_device();
	strlcpy(device.targets[0].port, "web 2",
	    sizeof(device.targets[0].port));
	ATF_CHECK(input() == NULL && strstr(why, "first blank") != NULL);
	make_device();
	add_option("plug", "web 2", false);
	ATF_CHECK(input() == NULL && strstr(why, "first blank") != NULL);
}

ATF_TC_WITHOUT_HEAD(virt);
ATF_TC_BODY(virt, tc)
{
	takes_one_name("fence_virt");
}

ATF_TC_WITHOUT_HEAD(xvm);
ATF_TC_BODY(xvm, tc)
{
	takes_one_name("fence_xvm");
}

ATF_TC_WITHOUT_HEAD(file);
ATF_TC_BODY(file, tc)
{
	int fd;

	make_device();
	add_option("password", "secret", true);
	ATF_CHECK(input() == NULL);
	fd = open("secret", O_WRONLY | O_CREAT, 0600);
	ATF_REQUIRE(fd != -1);
	ATF_CHECK(input() == NULL);
	ATF_REQUIRE_EQ(9, write(fd, "open\nrest", 9));
	close(fd);
	ask.action = "status";
	/* Only the first line counts; the plug defaults to the node's name. */
	ATF_CHECK_STREQ("action=status\nnodename=beta\nplug=beta\nport=beta\n"
			"password=open\n",
	    input());
	ATF_REQUIRE_EQ(0, chmod("secret", 0640));
	ATF_CHECK(input() == NULL);
	ATF_CHECK(strstr(why, "others can read this file") != NULL);
	ATF_CHECK(strstr(why, "open") == NULL);
}

ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	make_device();
	add_option("login", "x\naction=on", false);
	ATF_CHECK(input() == NULL);
	ATF_CHECK_MSG(strstr(why, "more than one line") != NULL, "%s", why);
	make_device();
	add_option("password", "", false);
	options[0].hidden = true;
	ATF_CHECK(input() == NULL);
	make_device();
	victim.id = 3;
	ATF_CHECK(input() == NULL);
}

/* The agent's output. */

static void
hides(const char *secret, const char *text, const char *want)
{
	char copy[256];

	secrets.n = 1;
	strlcpy(secrets.value[0], secret, sizeof(secrets.value[0]));
	strlcpy(copy, text, sizeof(copy));
	agent_output_hide(&secrets, copy, strlen(copy), false);
	ATF_CHECK_STREQ(want, copy);
}

ATF_TC_WITHOUT_HEAD(hidden);
ATF_TC_BODY(hidden, tc)
{
	hides("hunter2", "with hunter2 and hunter2!",
	    "with ******* and *******!");
	hides("hu/t r&2", "p=hu%2Ft%20r%262;hu%2ft+r%262.",
	    "p=**************;************.");
	hides("it's\"so", "'it\\'s\\\"so'", "'*********'");
	/* Alone; then as "admin:hunter2", "fence:hunter2", "root:hunter2". */
	hides("hunter2", "Basic aHVudGVyMg== x", "Basic ************ x");
	hides("hunter2", "Basic YWRtaW46aHVudGVyMg== x",
	    "Basic ******************** x");
	hides("hunter2", "Basic ZmVuY2U6aHVudGVyMg== x",
	    "Basic ******************** x");
	hides("hunter2", "Basic cm9vdDpodW50ZXIy x",
	    "Basic **************** x");
	/* URL-safe base64. */
	hides("~~~???~~~", "t=fn5-Pz8_fn5-.", "t=************.");
	hides("hunter2", "nothing to hide", "nothing to hide");
}

ATF_TC_WITHOUT_HEAD(hidden_cut);
ATF_TC_BODY(hidden_cut, tc)
{
	char text[] = "nter2 was wrong, and more than that\nlast";

	secrets.n = 1;
	strlcpy(secrets.value[0], "hunter2", sizeof(secrets.value[0]));
	agent_output_hide(&secrets, text, strlen(text), true);
	ATF_CHECK_STREQ("***** was wrong, and more than that\nlast", text);
}

static const char *
cause(const char *out)
{
	static char text[256];

	secrets.n = 0;
	agent_output_cause(&secrets, out, strlen(out), false, text,
	    sizeof(text));
	return text;
}

ATF_TC_WITHOUT_HEAD(causes);
ATF_TC_BODY(causes, tc)
{
	ATF_CHECK_STREQ("Failed: You have to enter fence address",
	    cause("/usr/sbin/fence_x:5: DeprecationWarning: 'pipes' is old\n"
		  "  from pipes import quote\n"
		  "2026-01-02 03:04:05,678 ERROR: Failed: You have to enter "
		  "fence address\n\n"
		  "2026-01-02 03:04:05,679 ERROR: Please use '-h' for usage\n"
		  "\n"));
	/* Later errors are consequences of the first one. */
	ATF_CHECK_STREQ("(7, 'Failed to connect')",
	    cause("2026-01-02 03:04:05,678 ERROR: (7, 'Failed to connect')\n"
		  "2026-01-02 03:04:05,679 ERROR: Connection timed out\n"));
	ATF_CHECK_STREQ("ModuleNotFoundError: No module named 'x'",
	    cause("Traceback (most recent call last):\n  File \"a\", line 1\n"
		  "ModuleNotFoundError: No module named 'x'\n"));
	ATF_CHECK_STREQ("a?[31m??b", cause("first\na\033[31m\001\377b\n  \n"));
	ATF_CHECK_STREQ("", cause("Please use '-h' for usage\n"));
	/* The agent was killed before it printed an error. */
	ATF_CHECK_STREQ("",
	    cause("/usr/sbin/fence_x:5: DeprecationWarning: 'pipes' is old\n"
		  "  from pipes import quote\n"));
	ATF_CHECK_STREQ("Warning: no plug", cause("Warning: no plug\n"));
	ATF_CHECK_STREQ("", cause(""));
}

/* A vague message of fencing.py is replaced by advice on what to check. */
ATF_TC_WITHOUT_HEAD(advice);
ATF_TC_BODY(advice, tc)
{
	char text[128] = "Failed: Unable to obtain correct plug status or "
			 "plug is not available";

	make_device();
	ATF_CHECK(advice_vague(text));
	ATF_CHECK(!advice_vague("Failed: No plug"));
	ATF_CHECK_STREQ("the device", advice_address(&device));
	add_option("ip", "10.9.0.11", false);
	advice_put(&device, false, text, sizeof(text));
	ATF_CHECK_STREQ("no status from 10.9.0.11: check address, user, "
			"password and plug; \"fence test\" logs the cause",
	    text);
	strlcpy(text, "Connection timed out", sizeof(text));
	advice_put(&device, true, text, sizeof(text));
	ATF_CHECK_STREQ("no answer from 10.9.0.11: check address and network; "
			"the log of this node says more",
	    text);
	strlcpy(text, "Failed: No plug", sizeof(text));
	advice_put(&device, false, text, sizeof(text));
	ATF_CHECK_STREQ("Failed: No plug", text);
	ATF_CHECK_STREQ("the password is wrong",
	    advice_meaning("> RAKP 2 HMAC is invalid"));
	ATF_CHECK(advice_meaning("Loading IANA PEN Registry...") == NULL);
}

/* Verbose output is requested only if it cannot contain an unknown secret. */
ATF_TC_WITHOUT_HEAD(verbose_output);
ATF_TC_BODY(verbose_output, tc)
{
	struct wbuf w;

	make_device();
	set_metadata(
	    "<parameter name='verbose_level'/><parameter name='plug'/>");
	ATF_CHECK(!device_talks(&device, &agent));
	agent.library = true;
	ATF_CHECK(device_talks(&device, &agent));
	ask.talks = true;
	wbuf_init(&w, DEVICE_INPUT_MAX);
	ATF_REQUIRE(device_input(&ask, &w, &secrets, why, sizeof(why)));
	wbuf_u8(&w, 0);
	ATF_CHECK(strstr((const char *)w.data, "\nverbose_level=2\n") != NULL);
	wbuf_free(&w);
	ask.talks = false;
	add_option("password_script", "/bin/secret", false);
	ATF_CHECK(!device_talks(&device, &agent));
	agent.library = false;
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lines);
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, full_name);
	ATF_TP_ADD_TC(tp, reserved_options);
	ATF_TP_ADD_TC(tp, values);
	ATF_TP_ADD_TC(tp, virt);
	ATF_TP_ADD_TC(tp, xvm);
	ATF_TP_ADD_TC(tp, file);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, hidden);
	ATF_TP_ADD_TC(tp, hidden_cut);
	ATF_TP_ADD_TC(tp, causes);
	ATF_TP_ADD_TC(tp, advice);
	ATF_TP_ADD_TC(tp, verbose_output);
	return atf_no_error();
}
