/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests how a reload describes configuration changes to the operator. */

#include <atf-c.h>
#include <stdio.h>

#include "config/conf_diff.h"
#include "core/common/event.h"
#include "reload/reload.h"

#define FILE_NAME "cluster.yaml"

static const char head[] = "cluster: prod\n"
			   "nodes:\n"
			   "  alpha: {id: 1, links: [10.0.0.1]}\n"
			   "  beta: {id: 2, links: [10.0.0.2]}\n"
			   "  gamma: {id: 3, links: [10.0.0.3]}\n"
			   "fencing: manual\n";

static void
write_file(const char *quorum)
{
	FILE *f = fopen(FILE_NAME, "w");

	ATF_REQUIRE(f != NULL);
	ATF_REQUIRE(fprintf(f, "%squorum: {%s}\n", head, quorum) > 0);
	ATF_REQUIRE_EQ(0, fclose(f));
}

/* Reloads from one quorum section to another, and checks the reply. */
static void
reload(const char *from, const char *to, const char *want)
{
	struct reload_file old = { .text = NULL }, now = { .text = NULL };
	char text[512];

	write_file(from);
	ATF_REQUIRE(reload_load(FILE_NAME, &old, text, sizeof(text)));
	write_file(to);
	ATF_REQUIRE(reload_load(FILE_NAME, &now, text, sizeof(text)));
	ATF_CHECK_EQ(RELOAD_OTHER,
	    reload_judge(FILE_NAME, old.conf, now.conf, 0, text, sizeof(text)));
	ATF_CHECK_STREQ(want, text);
	reload_forget(&old);
	reload_forget(&now);
}

#define RULES                                                                  \
	"votes and options of quorum are in force when the leader of the "     \
	"view has them; "
#define OTHERS "reload on the other nodes as well"

ATF_TC_WITHOUT_HEAD(reports_changes);
ATF_TC_BODY(reports_changes, tc)
{
	reload("", "downscale: true", RULES OTHERS);
	reload("", "device: {path: /dev/q}",
	    "the quorum device of this node is the disk /dev/q now, with 1 "
	    "vote; " OTHERS);
	reload("device: {path: /dev/q}", "device: {path: /dev/q, votes: 2}",
	    "the quorum device of this node is the disk /dev/q now, with 2 "
	    "votes; " OTHERS);
	reload("device: {path: /dev/q}", "",
	    "this node has no quorum device any more; " OTHERS);
	reload("device: {path: /dev/q}", "downscale: true",
	    "this node has no quorum device any more; " RULES OTHERS);
}

/* Every change is listed by its path, in order, with secrets hidden. */
#define A                                                                      \
	"cluster: prod\n"                                                      \
	"nodes:\n"                                                             \
	"  alpha: {id: 1, links: [10.0.0.1]}\n"                                \
	"  beta: {id: 2, links: [10.0.0.2]}\n"                                 \
	"fencing:\n"                                                           \
	"  devices:\n"                                                         \
	"    ipmi: {agent: fence_x, targets: {alpha: {}, beta: {port: 2}},\n"  \
	"      options: {ip: 10.9.0.11, password: hush1, "                     \
	"passwd: {file: /a}}}\n"                                               \
	"  levels: {alpha: [[ipmi]], beta: [[ipmi]]}\n"                        \
	"filesystems: {data: {device: /dev/a, mount: /srv/data}}\n"
#define B                                                                      \
	"cluster: prod\n"                                                      \
	"nodes:\n"                                                             \
	"  alpha: {id: 1, links: [10.0.0.1], votes: 3}\n"                      \
	"  beta: {id: 2, links: [10.0.0.2]}\n"                                 \
	"transport: {links: [{name: one}]}\n"                                  \
	"quorum: {device: {path: /dev/q, heuristics: [{run: [/bin/a]}]}}\n"    \
	"fencing:\n"                                                           \
	"  devices:\n"                                                         \
	"    ipmi: {agent: fence_x, targets: {alpha: {}, beta: {port: 3}},\n"  \
	"      options: {ip: 10.9.0.12, password: hush2, "                     \
	"passwd: {file: /b}}}\n"                                               \
	"  levels: {alpha: [[ipmi]], beta: [[ipmi]]}\n"                        \
	"log: {level: debug}\n"

static void
add_line(void *arg, const struct conf_change *c)
{
	struct wbuf *w = arg;
	char line[512];

	(void)snprintf(line, sizeof(line), "%s: %s -> %s%s\n", c->path, c->from,
	    c->to, c->quorum ? "" : " !");
	wbuf_bytes(w, line, strlen(line));
}

static void
check_diff(const char *from, const char *to, const char *want)
{
	struct conf_errors errs = { .n = 0 };
	struct conf *a = conf_parse(from, strlen(from), &errs);
	struct conf *b = conf_parse(to, strlen(to), &errs);
	struct wbuf w;

	ATF_REQUIRE_MSG(a != NULL && b != NULL, "%s", errs.e[0].text);
	wbuf_init(&w, 65536);
	ATF_REQUIRE(conf_diff(a, b, add_line, &w));
	wbuf_u8(&w, 0);
	ATF_CHECK_STREQ(want, (const char *)w.data);
	wbuf_free(&w);
	conf_free(a);
	conf_free(b);
}

ATF_TC_WITHOUT_HEAD(by_path);
ATF_TC_BODY(by_path, tc)
{
	check_diff(A, A, "");
	check_diff(A, B,
	    "fencing.devices.ipmi.options.ip: 10.9.0.11 -> 10.9.0.12 !\n"
	    "fencing.devices.ipmi.options.passwd: {file: /a} -> {file: /b} !\n"
	    "fencing.devices.ipmi.options.password: a secret -> another one !\n"
	    "fencing.devices.ipmi.targets.beta: {port: 2} -> {port: 3} !\n"
	    "filesystems.data.device: /dev/a ->  !\n"
	    "filesystems.data.mount: /srv/data ->  !\n"
	    "log.level: info -> debug !\n"
	    "nodes.alpha.votes: 1 -> 3\n"
	    "quorum.device.heuristics[0].interval:  -> 2s\n"
	    "quorum.device.heuristics[0].run:  -> [/bin/a]\n"
	    "quorum.device.heuristics[0].score:  -> 1\n"
	    "quorum.device.minimum:  -> 1\n"
	    "quorum.device.path:  -> /dev/q\n"
	    "quorum.device.timeout:  -> 10s\n"
	    "quorum.device.votes:  -> 1\n"
	    "transport.links[0]:  -> {name: one, priority: 0} !\n");
}

/* A refusal names as many keys as fit. */
ATF_TC_WITHOUT_HEAD(refusal_names_keys);
ATF_TC_BODY(refusal_names_keys, tc)
{
	struct reload_file old = { .text = strdup(A), .len = strlen(A) };
	struct reload_file now = { .text = strdup(B), .len = strlen(B) };
	char text[512];

	ATF_REQUIRE(reload_load("old", &old, text, sizeof(text)));
	ATF_REQUIRE(reload_load("now", &now, text, sizeof(text)));
	ATF_CHECK_EQ(RELOAD_REFUSED,
	    reload_judge(FILE_NAME, old.conf, now.conf, RELOAD_QUORATE, text,
		sizeof(text)));
	ATF_CHECK_STREQ("cluster.yaml: fencing.devices.ipmi.options.ip: "
			"10.9.0.11 -> 10.9.0.12, "
			"fencing.devices.ipmi.options.passwd: {file: /a} -> "
			"{file: /b}, fencing.devices.ipmi.options.password: a "
			"secret -> another one, "
			"fencing.devices.ipmi.targets.beta: {port: 2} -> "
			"{port: 3}, filesystems.data.device: /dev/a -> nothing "
			"and 3 more (see: reload --check): this needs a stop "
			"of clusterd on all nodes; nothing was changed",
	    text);
	reload_forget(&old);
	reload_forget(&now);
}

#define NODE(name, id, a, b, keys)                                             \
	name ": {id: " #id ", links: [10.0.0." #a ", 10.0.1." #b "]" keys "}, "
#define BETA	     NODE("beta", 2, 2, 2, ", full_name: b.org")
#define GAMMA	     NODE("gamma", 3, 3, 3, "")
#define BETA_FOR(id) NODE("beta", id, 2, 2, "")

static struct conf *
parse_nodes(const char *nodes, const char *rest)
{
	static struct conf_errors errs;
	char text[1024];
	struct conf *c;

	(void)snprintf(text, sizeof(text),
	    "cluster: prod\nfencing: manual\nnodes: {%s%s}\n%s\n",
	    NODE("alpha", 1, 1, 1, ""), nodes, rest);
	c = conf_parse(text, strlen(text), &errs);
	ATF_REQUIRE_MSG(c != NULL, "%s", errs.e[0].text);
	return c;
}

static void
check_need(enum reload_cost cost, const char *nodes, const char *before,
    const char *after)
{
	struct conf *old = parse_nodes(BETA GAMMA, before);
	struct conf *now = parse_nodes(nodes, after);
	char text[512];

	ATF_CHECK_EQ_MSG(cost, reload_needs(old, now), "%s", nodes);
	ATF_CHECK_EQ(cost != COST_NONE,
	    reload_judge(FILE_NAME, old, now, RELOAD_TOGETHER, text,
		sizeof(text)) == RELOAD_REFUSED);
	ATF_CHECK_MSG(strstr(text, ": :") == NULL, "%s", text);
	conf_free(old);
	conf_free(now);
}

/* R3 of reload.c */
ATF_TC_WITHOUT_HEAD(identity);
ATF_TC_BODY(identity, tc)
{
	static const char *const refused[] = {
		BETA_FOR(3) NODE("gamma", 2, 3, 3, ""),
		NODE("gamma", 2, 2, 2, "") NODE("beta", 3, 3, 3, ""),
		NODE("beta", 2, 3, 3, "") NODE("gamma", 3, 2, 2, ""),
		BETA_FOR(2) NODE("gamma", 3, 3, 3, ", full_name: b.org"),
		BETA NODE("delta", 3, 4, 4, "") NODE("gamma", 4, 3, 3, ""),
		BETA_FOR(3),
	};
	static const char *const allowed[] = {
		BETA NODE("c", 3, 3, 3, ""),
		BETA NODE("gamma", 4, 3, 3, ""),
		NODE("beta", 2, 2, 3, "") NODE("gamma", 3, 3, 2, ""),
	};

	for (unsigned i = 0; i < NITEMS(refused); i++)
		check_need(COST_REFUSED, refused[i], "", "");
	for (unsigned i = 0; i < NITEMS(allowed); i++)
		check_need(COST_NONE, allowed[i], "", "");
	check_need(COST_TRIAL, BETA NODE("delta", 3, 4, 4, ""), "", "");
}

/* No cost advises a trial that would be refused. */
ATF_TC_WITHOUT_HEAD(no_trial);
ATF_TC_BODY(no_trial, tc)
{
	check_need(COST_APART, NODE("beta", 2, 4, 4, ""), "", "");
	check_need(COST_APART, BETA NODE("gamma", 3, 4, 4, ""), "",
	    "services: {db: {unit: db}}");
	check_need(COST_STOP, BETA NODE("gamma", 3, 3, 4, ""),
	    "lockspaces: kernel", "lockspaces: kernel");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, identity);
	ATF_TP_ADD_TC(tp, no_trial);
	ATF_TP_ADD_TC(tp, by_path);
	ATF_TP_ADD_TC(tp, refusal_names_keys);
	ATF_TP_ADD_TC(tp, reports_changes);
	return atf_no_error();
}
