/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The gateway for corosync's clients in `status`, `wait` and before a stop, and
 * as the process of corosync.service.
 */

#include <errno.h>
#include <signal.h>
#include <time.h>

#include "ipc/gateway_status.h"
#include "process/proc.h"
#include "shell/ui/shell.h"

void
gateway_line(FILE *out, const struct table *t)
{
	unsigned n;
	const struct cl_field *f = table_get(t, 0, &n);
	const char *state = field_str(f, n, "state");
	bool quorate = field_num(f, n, "quorate") != 0;

	if (strcmp(state, "down") == 0)
		text_colored(out, COLOR_ERROR, "  gateway     DOWN: %s",
		    field_str(f, n, "why"));
	else if (strcmp(state, "off") == 0)
		text_line(out, "  gateway     off: %s", field_str(f, n, "why"));
	else if (strcmp(state, "starting") == 0)
		text_colored(out, COLOR_WARNING, "  gateway     starting");
	else
		text_colored(out, quorate ? COLOR_NONE : COLOR_ERROR,
		    "  gateway     %s: ring %llu of %llu nodes, %s, %llu "
		    "connections%s",
		    field_str(f, n, "serve"),
		    (unsigned long long)field_num(f, n, "ring"),
		    (unsigned long long)field_num(f, n, "nodes"),
		    quorate ? "quorate" : "NO quorum",
		    (unsigned long long)field_num(f, n, "clients"),
		    strcmp(state, "forming") == 0 ? "; a new ring is forming" :
						    "");
}

bool
gateway_listens(struct shell *sh, char *why, size_t size)
{
	struct table *t = cmd_ask_rows(sh, "gateway");
	const struct cl_field *f;
	bool listens = false;
	unsigned n;

	if (t == NULL) {
		strlcpy(why, "cluster.yaml does not have  serve: corosync",
		    size);
		return false;
	}
	f = table_get(t, 0, &n);
	if (strcmp(field_str(f, n, "state"), "starting") == 0)
		strlcpy(why, "it is still starting", size);
	else if (field_str(f, n, "why")[0] != '\0')
		strlcpy(why, field_str(f, n, "why"), size);
	else
		listens = true;
	table_free(t);
	return listens;
}

static bool
note_members(void *arg, const struct cl_field *f, unsigned n)
{
	*(bool *)arg = field_num(f, n, "members") > 0;
	return true;
}

/* A node that does not answer counts as unused. */
static int
refuse_if_in_use(struct shell *sh, const char *node)
{
	char question[128];
	bool used = false;

	snprintf(question, sizeof(question), "@%.64s gateway", node);
	(void)cl_show(sh->cl, question, "", note_members, &used);
	if (!used)
		return EX_DONE;
	return shell_error(sh, EX_FAILED, "E_BUSY",
	    "refused: programs on %s use its gateway, and pacemaker would fence "
	    "the node; first stop them there: systemctl stop corosync",
	    node);
}

int
gateway_refuses_stop(struct shell *sh, const char *node)
{
	struct table *t = cmd_ask_rows(sh, "gateway");
	const struct cl_field *f;
	int ex;
	unsigned n;

	if (t == NULL)
		return EX_DONE;
	table_free(t);
	ex = cmd_ask(sh, "nodes", "", &t);
	for (unsigned i = 0; ex == EX_DONE && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (node[0] == '\0' ||
		    strcmp(node, field_str(f, n, "node")) == 0 ||
		    strtonum(node, 1, UINT16_MAX, NULL) ==
			(long long)field_num(f, n, "id"))
			ex = refuse_if_in_use(sh, field_str(f, n, "node"));
	}
	table_free(t);
	return ex;
}

/*
 * Retries while the engine restarts.  An earlier daemon lacks the command, and
 * starts its gateway by itself.
 */
static int
switch_gateway(struct shell *sh, const char *how)
{
	static const struct timespec pause = { .tv_nsec = 100000000 };
	char text[256] = "";
	int error = ENOTCONN;

	for (unsigned tries = 0; tries < 50 && error == ENOTCONN; tries++) {
		if (tries > 0)
			(void)nanosleep(&pause, NULL);
		shell_refresh(sh); /* drops a dead connection */
		if (shell_connect(sh) == EX_DONE)
			error = cl_command(sh->cl, GATEWAY_UNIT, how, text,
			    sizeof(text), 30000);
	}
	return error == 0 || error == EINVAL ? EX_DONE :
					       shell_cl_error(sh, error, text);
}

static bool
note_off(void *arg, const struct cl_field *f, unsigned n)
{
	*(bool *)arg = strcmp(field_str(f, n, "state"), "off") == 0;
	return true;
}

/* Like corosync, it exits when a client has stopped the gateway. */
int
cmd_gateway_run(struct shell *sh, const struct command *cmd)
{
	static const struct command wait = { .what = "gateway" };
	static const struct timespec pause = { .tv_nsec = 250000000 };
	bool off = false;
	sigset_t stop;
	int ex;

	if (sh->interactive)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "run-gateway is for systemd; type: systemctl start corosync");
	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	(void)sigprocmask(SIG_BLOCK, &stop, NULL);
	if ((ex = switch_gateway(sh, "start")) != EX_DONE)
		return ex;
	if ((ex = cmd_wait(sh, &wait)) == EX_DONE)
		proc_notify("READY=1");
	while (ex == EX_DONE && !off && sigtimedwait(&stop, NULL, &pause) == -1)
		if (shell_connect(sh) == EX_DONE &&
		    shell_show(sh, "gateway", "", note_off, &off) != 0)
			shell_refresh(sh);
	return switch_gateway(sh, "stop") == EX_DONE ? ex : EX_FAILED;
}
