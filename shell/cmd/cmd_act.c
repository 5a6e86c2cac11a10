/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The commands that change something.  The dangerous ones want the node's
 * name, or their own, typed again, or --yes from a script.
 */

#include <errno.h>
#include <poll.h>
#include <time.h>

#include "ipc/reason.h"
#include "ipc/standby.h"
#include "shell/ui/shell.h"

#define ACT_MS	     120000 /* a fence device may take its time */
#define JOBS_POLL_MS 100
#define STOP_MS	     86400000 /* mounts write for as long as they have data */

static bool
confirmed(struct shell *sh, const char *warning, const char *node)
{
	char answer[128];

	if (sh->yes)
		return true;
	if (!sh->interactive)
		return false;
	printf("%s: %s\nType %s to go on: ", node, warning, node);
	return interrupt_or_line(answer, sizeof(answer)) &&
	    strcmp(answer, node) == 0;
}

int
shell_confirm(struct shell *sh, const struct command *cmd)
{
	const char *warning = cmd->form->warning, *word = cmd->arg;
	char syntax[128], *words[WORDS_MAX];

	/* Without a value, the word is the last one before the options. */
	strlcpy(syntax, cmd->form->syntax, sizeof(syntax));
	syntax[strcspn(syntax, "[")] = '\0';
	if (word[0] == '\0')
		word = words[grammar_split(syntax, words, WORDS_MAX) - 1];
	if (warning == NULL || confirmed(sh, warning, word))
		return EX_DONE;
	if (sh->interactive)
		return shell_error(sh, EX_UNCONFIRMED, "E_UNCONFIRMED",
		    "refused: the answer was not %s", word);
	return shell_error(sh, EX_UNCONFIRMED, "E_UNCONFIRMED",
	    "refused: this command needs --yes before its first word; "
	    "warning: %s",
	    warning);
}

static int
run_request(struct shell *sh, const struct command *cmd,
    const struct table *warnings)
{
	const char *request = cmd->what, *arg = cmd->arg;
	bool stop = cmd_is(cmd, "cluster-stop"), used = false;
	char text[1024], programs[4096];
	int error;

	if ((error = cmd_check_node(sh, cmd)) != EX_DONE)
		return error;
	if (cmd_is(cmd, "umount") && cmd->force)
		request = "umount-force";
	if (stop || cmd_is(cmd, "node-leave")) {
		error = gateway_refuses_stop(sh, arg);
		if (error != EX_DONE)
			return error;
		used = stop ?
		    cluster_has_users(sh, programs, sizeof(programs)) :
		    node_has_users(sh, arg, programs, sizeof(programs));
	}
	if (used && !cmd->force &&
	    reason_find(TOPIC_USERS, programs) == REASON_HELD_WRITES)
		return shell_error(sh, EX_UNCONFIRMED, "E_UNCONFIRMED",
		    "refused: %s; make the array accept writes, or add --force",
		    programs);
	if (used && !sh->json)
		text_line(sh->out, "%s", programs);
	if (shell_confirm(sh, cmd) != EX_DONE)
		return EX_UNCONFIRMED;
	if ((cmd->form->flags & SHOWS_CHANGES) != 0 && sh->interactive &&
	    !sh->yes && !config_agreed(sh, cmd))
		return shell_error(sh, EX_UNCONFIRMED, "E_UNCONFIRMED",
		    "refused: the answer was not yes; nothing was changed");
	do
		error = cl_command(sh->cl, request, arg, text, sizeof(text),
		    stop ? STOP_MS : ACT_MS);
	while (cmd_is(cmd, "jobs-stop") && error == EINPROGRESS &&
	    poll(NULL, 0, JOBS_POLL_MS) == 0);
	if (error == ENOENT)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT", "%s",
		    text[0] != '\0' ? text : "there is no such node");
	if (error == ENOTCONN && interrupt_seen())
		(void)shell_error(sh, EX_FAILED, "E_INTERRUPTED",
		    "the cluster may still do it; see: events");
	if (error != 0)
		return shell_cl_error(sh, error, text);
	if (sh->json) {
		fputs("{\"api\":1,\"command\":", sh->out);
		json_string(sh->out, request);
		fputs(",\"result\":", sh->out);
		json_string(sh->out, text);
		if (used) {
			fputs(",\"programs\":", sh->out);
			json_string(sh->out, programs);
		}
		if (warnings != NULL) {
			fputs(",\"warnings\":", sh->out);
			json_rows(sh->out, warnings);
		}
		fputs("}\n", sh->out);
	} else {
		/* A refused request prints nothing on the standard output. */
		if (!sh->interactive)
			config_print_warnings(sh->out, warnings);
		text_line(sh->out, "%s", text);
	}
	return EX_DONE;
}

/* At the prompt, the warnings come before the question. */
int
cmd_act(struct shell *sh, const struct command *cmd)
{
	struct table *warnings = NULL;
	int ex;

	if (cmd_is(cmd, "reload") || cmd_is(cmd, "reload-confirm"))
		warnings = config_read_warnings(sh);
	if (sh->interactive && !sh->json)
		config_print_warnings(stdout, warnings);
	ex = run_request(sh, cmd, warnings);
	table_free(warnings);
	return ex;
}

struct awaited {
	const char *name; /* of a volume; "": quorum */
	bool gateway;	  /* instead of quorum */
	bool service;	  /* instead of a volume */
	bool mounted;
	bool excluded; /* the volume is for other nodes, or no such service */
	char why[512];
};

/* A mount has a row before it serves, but no size yet. */
static bool
awaited_row(void *arg, const struct cl_field *f, unsigned n)
{
	struct awaited *a = arg;

	if (strcmp(field_str(f, n, "fs"), a->name) == 0)
		a->mounted |= field_num(f, n, "size_bytes") != 0 ||
		    strcmp(field_str(f, n, "driver"), "kernel") == 0;
	return true;
}

static bool
awaited_why(void *arg, const struct cl_field *f, unsigned n)
{
	struct awaited *a = arg;
	const char *why = field_str(f, n, "mounts_text");

	if (field_num(f, n, "quorate") == 0)
		why = "this node has no quorum; see: quorum";
	else if (why[0] == '\0')
		why =
		    "clusterd is not mounting it: check the name, or mount it";
	strlcpy(a->why, why, sizeof(a->why));
	return true;
}

static bool
awaited_standby(void *arg, const struct cl_field *f, unsigned n)
{
	struct awaited *a = arg;

	if (field_num(f, n, "self") != 0 &&
	    strcmp(field_str(f, n, "standby"), "member") == 0)
		snprintf(a->why, sizeof(a->why),
		    "this node is in standby; type: node %s resume",
		    field_str(f, n, "node"));
	return true;
}

static bool
awaited_nodes(void *arg, const struct cl_field *f, unsigned n)
{
	((struct awaited *)arg)->excluded = field_num(f, n, "self") == 0;
	return true;
}

static bool
has_come(struct shell *sh, struct awaited *a)
{
	int error;

	/* This also notices a daemon that has ended. */
	shell_refresh(sh);
	if (a->gateway)
		return gateway_listens(sh, a->why, sizeof(a->why));
	if (a->service) {
		error =
		    service_check_running(sh, a->name, a->why, sizeof(a->why));
		a->excluded = error == ENOENT && sh->quorate;
		return error == 0;
	}
	if (a->name[0] == '\0')
		return sh->quorate;
	(void)shell_show(sh, "fs", "", awaited_row, a);
	if (a->mounted)
		return true;
	(void)shell_show(sh, "status", "", awaited_why, a);
	(void)shell_show(sh, "nodes", "", awaited_standby, a);
	/* Without quorum, this node may have an old revision. */
	if (sh->quorate)
		(void)shell_show(sh, "fs-nodes", a->name, awaited_nodes, a);
	return false;
}

int
cmd_wait(struct shell *sh, const struct command *cmd)
{
	struct timespec now, end, pause = { .tv_nsec = 50000000 };
	struct awaited a = { .name = cmd->arg,
		.gateway = cmd_is(cmd, "gateway"),
		.service = cmd_is(cmd, "service"),
		.why = "clusterd does not answer" };

	if (a.name[0] == '/' && !a.service)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "wait fs takes the name of a volume, not a path; see "
		    "filesystems in cluster.yaml");
	clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_sec += cmd->number == 0 ? 60 : (time_t)cmd->number;
	for (;;) {
		/* The daemon may still be starting: keep trying to connect. */
		if (shell_connect(sh) == EX_DONE && has_come(sh, &a))
			return EX_DONE;
		if (a.excluded)
			return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
			    a.service ?
				"there is no \"%.64s\"; see: service" :
				"this node is not in filesystems.%.64s.nodes",
			    a.name);
		if (interrupt_seen())
			return EX_FAILED;
		clock_gettime(CLOCK_MONOTONIC, &now);
		if (now.tv_sec > end.tv_sec ||
		    (now.tv_sec == end.tv_sec && now.tv_nsec >= end.tv_nsec))
			break;
		nanosleep(&pause, NULL);
	}
	if (sh->cl == NULL && sh->down.why[0] != '\0')
		return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT", "%s",
		    sh->down.why);
	if (a.service)
		return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT", "%s", a.why);
	if (a.gateway)
		return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT",
		    "the gateway still does not listen: %s", a.why);
	if (a.name[0] == '\0')
		return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT",
		    "still not quorate; see: quorum");
	return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT",
	    "%.64s is still not mounted: %s", a.name, a.why);
}
