/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves how a provider's lines are parsed, when a provider may break a tie,
 * that watchdogs allow for its timeout, and that it needs the node's own file.
 */

#include <atf-c.h>
#include <stdio.h>

#include "config/conf_trust.h"
#include "config/provider_report.h"

#define AGENT                                                                  \
	"fencing: {devices: {d: {agent: fence_x, targets: {a: {}, b: {}}}}, "  \
	"levels: {a: [[d]], b: [[d]]}}\n"
#define WATCHDOG(timeout)                                                      \
	"fencing: {devices: {d: {driver: watchdog, timeout: " timeout ", "     \
	"targets: {a: {}, b: {}}}}, levels: {a: [[d]], b: [[d]]}}\n"

/* NULL if the file has an error. */
static struct conf *
parse(const char *provider, const char *rest)
{
	static struct conf_errors errors;
	char text[1024];

	memset(&errors, 0, sizeof(errors));
	(void)snprintf(text, sizeof(text),
	    "cluster: demo\n"
	    "nodes: {a: {id: 7, links: [10.0.0.1], full_name: a.example},\n"
	    "  b: {id: 3, links: [10.0.0.2]}}\n"
	    "membership: {provider: %s}\n%s",
	    provider, rest);
	return conf_parse(text, strlen(text), &errors);
}

ATF_TC_WITHOUT_HEAD(lines);
ATF_TC_BODY(lines, tc)
{
	static const struct {
		const char *line;
		enum provider_verdict verdict;
		uint16_t members[2];
		const char *fault;
		uint32_t timeout_ms;
	} cases[] = {
		{ "yes a b", VERDICT_YES, { 3, 7 }, "", 0 },
		{ " no\tA.Example a \r", VERDICT_NO, { 7 }, "", 0 },
		{ "- 10.0.0.2", VERDICT_UNDECIDED, { 3 }, "", 0 },
		{ "yes", VERDICT_YES, { 0 }, "", 0 },
		{ "yes a c d", VERDICT_UNDECIDED, { 7 }, "\"c\"", 0 },
		{ "no 7 b", VERDICT_UNDECIDED, { 3 }, "\"7\"", 0 },
		{ "yes a\033 b", VERDICT_UNDECIDED, { 3 }, "\"a?\"", 0 },
		{ "yesterday a", VERDICT_NONE, { 0 }, "\"yesterday\"", 0 },
		{ "", VERDICT_NONE, { 0 }, "not with yes", 0 },
		{ "yes timeout=8000 a", VERDICT_YES, { 7 }, "", 8000 },
		{ "no timeout=8s a", VERDICT_UNDECIDED, { 7 }, "=8s", 0 },
		{ "no timeout=4294967297", VERDICT_UNDECIDED, { 0 }, "=4", 0 },
	};
	struct conf *c = parse("corosync", AGENT);
	struct provider_report r;

	ATF_REQUIRE(c != NULL);
	for (size_t i = 0; i < NITEMS(cases); i++) {
		provider_report_parse(c, cases[i].line, strlen(cases[i].line),
		    &r);
		ATF_CHECK_MSG(r.verdict == cases[i].verdict &&
			r.timeout_ms == cases[i].timeout_ms &&
			r.members[0] == cases[i].members[0] &&
			r.members[1] == cases[i].members[1] &&
			strstr(r.fault, cases[i].fault) != NULL &&
			(r.fault[0] == '\0') == (cases[i].fault[0] == '\0'),
		    "%s: %d, %s", cases[i].line, r.verdict, r.fault);
	}
	conf_free(c);
}

static bool
ties(const char *provider, const char *rest)
{
	struct conf *c = parse(provider, rest);
	bool may;

	ATF_REQUIRE_MSG(c != NULL, "%s", rest);
	may = conf_provider_ties(c);
	conf_free(c);
	return may;
}

ATF_TC_WITHOUT_HEAD(tie_needs);
ATF_TC_BODY(tie_needs, tc)
{
	static const char *const obstacles[] = { "fencing: manual\n",
		WATCHDOG("100s"), AGENT "quorum: {two_node: true}\n",
		AGENT "quorum: {tie_breaker: lowest}\n",
		AGENT "quorum: {last_man_standing: true}\n",
		AGENT "quorum: {downscale: true}\n",
		AGENT "quorum: {device: {path: /dev/q}}\n" };

	ATF_CHECK(ties("corosync", AGENT));
	ATF_CHECK(ties("{run: [/bin/p]}", AGENT));
	ATF_CHECK(!ties("none", AGENT));
	for (size_t i = 0; i < NITEMS(obstacles); i++)
		ATF_CHECK_MSG(!ties("heartbeat", obstacles[i]), "%s",
		    obstacles[i]);
}

/* A node without a lease stops its mounts after half the watchdog's timeout. */
ATF_TC_WITHOUT_HEAD(watchdog);
ATF_TC_BODY(watchdog, tc)
{
	ATF_CHECK(parse("corosync", WATCHDOG("91s")) == NULL);
	ATF_CHECK(!ties("corosync", WATCHDOG("92s")));
	ATF_CHECK(!ties("corosync, provider_timeout: 4s", WATCHDOG("10s")));
	ATF_CHECK(!ties("none, provider_timeout: 4m", WATCHDOG("10s")));
}

/* The gateway must outlast an outage that the cluster itself survives. */
ATF_TC_WITHOUT_HEAD(gateway_timeout);
ATF_TC_BODY(gateway_timeout, tc)
{
	struct conf *c = parse("none", AGENT);

	ATF_REQUIRE(c != NULL);
	ATF_CHECK_EQ(c->stall_timeout_us, conf_serve_timeout(c));
	c->quorum.device_votes = 1;
	c->qdevice.timeout_us = c->stall_timeout_us;
	ATF_CHECK_EQ(c->failure_timeout_us + 2 * c->qdevice.timeout_us,
	    conf_serve_timeout(c));
	conf_free(c);
}

static bool
trusted(const char *provider, const char *own_provider)
{
	struct conf *now = parse(provider, AGENT);
	struct conf *own = parse(own_provider, AGENT);
	const struct conf *files[] = { own };
	char key[64] = "";
	bool ok;

	ATF_REQUIRE(now != NULL && own != NULL);
	ok = conf_trusted(now, files, 1, key, sizeof(key));
	ATF_CHECK_STREQ(ok ? "" : "membership.provider", key);
	conf_free(now);
	conf_free(own);
	return ok;
}

ATF_TC_WITHOUT_HEAD(own_file);
ATF_TC_BODY(own_file, tc)
{
	ATF_CHECK(trusted("none", "corosync"));
	ATF_CHECK(trusted("corosync, provider_timeout: 9s", "corosync"));
	ATF_CHECK(trusted("{run: [/bin/p, x]}", "{run: [/bin/p, x]}"));
	ATF_CHECK(!trusted("corosync", "none"));
	ATF_CHECK(!trusted("{run: [/bin/q]}", "{run: [/bin/p]}"));
	ATF_CHECK(!trusted("{run: [/bin/p, y]}", "{run: [/bin/p, x]}"));
	ATF_CHECK(!trusted("{run: [/bin/p]}", "{run: [/bin/p, x]}"));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lines);
	ATF_TP_ADD_TC(tp, tie_needs);
	ATF_TP_ADD_TC(tp, watchdog);
	ATF_TP_ADD_TC(tp, gateway_timeout);
	ATF_TP_ADD_TC(tp, own_file);
	return atf_no_error();
}
