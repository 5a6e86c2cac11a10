/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `node NAME standby` and `node NAME resume`, and the warning of `node NAME
 * leave`.  With `cluster drain --surveyed`, clusterd-setup judges the services,
 * and --force overrides only the users of the volumes.
 */

#include <errno.h>
#include <poll.h>
#include <time.h>

#include "ipc/reason.h"
#include "ipc/standby.h"
#include "cmd_service.h"

enum {
	ASK_MS = 15000,
	DRAIN_POLL_MS = 300,
	SETTLE_S = 120,
	EX_SURVEY_AGAIN = 108 /* work.1 of clusterd-setup */
};

static bool
is_unknown(int error, const char *text)
{
	return error == EINVAL && strstr(text, "unknown command") != NULL;
}

static int
report_failure(struct shell *sh, int error, const char *text)
{
	if (error == ENOENT)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT", "%s", text);
	if (is_unknown(error, text))
		text = "the clusterd of this node is an earlier version, which "
		       "has no standby: type the command on an upgraded node";
	return shell_cl_error(sh, error, text);
}

bool
node_has_users(struct shell *sh, const char *node, char *text, size_t size)
{
	int error = cl_command(sh->cl, "node-users", node, text, size, ASK_MS);

	return error == EBUSY || error == ETIME;
}

bool
cluster_has_users(struct shell *sh, char *text, size_t size)
{
	struct table *t = cmd_ask_rows(sh, "nodes");
	const struct cl_field *f;
	char one[TEXT];
	unsigned n;

	text[0] = '\0';
	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (!node_has_users(sh, field_str(f, n, "node"), one, TEXT))
			continue;
		if (text[0] != '\0')
			(void)strlcat(text, "; ", size);
		(void)strlcat(text, one, size);
	}
	table_free(t);
	return text[0] != '\0';
}

struct progress {
	const char *node; /* its name or number */
	bool settled;
	char error[TEXT]; /* of the node's last write of the standby state */
	char unwritten[TEXT]; /* volumes whose mounts have lost data */
};

static bool
note_progress(void *arg, const struct cl_field *f, unsigned n)
{
	const char *standby = field_str(f, n, "standby");
	struct progress *p = arg;
	char *end;

	if (strcmp(field_str(f, n, "node"), p->node) != 0 &&
	    (strtoull(p->node, &end, 10) != field_num(f, n, "id") ||
		*end != '\0'))
		return true;
	p->settled =
	    strcmp(standby, "entering") != 0 && strcmp(standby, "leaving") != 0;
	(void)strlcpy(p->error, field_str(f, n, "standby_error"), TEXT);
	(void)strlcpy(p->unwritten, field_str(f, n, "unwritten_fs"), TEXT);
	return true;
}

static int
report_unsaved(struct shell *sh, const char *node, const char *error)
{
	char text[3 * TEXT];

	(void)snprintf(text, sizeof(text),
	    "%s carries out the change, but cannot record it for its next "
	    "start: %s; free space there, or repair that disk: clusterd retries "
	    "the write",
	    node, error);
	return shell_cl_error(sh, EIO, text);
}

static int
report_unwritten(struct shell *sh, const char *node, const char *volumes)
{
	char text[3 * TEXT];

	(void)snprintf(text, sizeof(text),
	    "%s is in standby, but its mount of %s ended before it had written "
	    "everything; see the log there",
	    node, volumes);
	return shell_cl_error(sh, EIO, text);
}

/* Waits until the node has stored the change and, for standby, unmounted. */
static int
await_change(struct shell *sh, const char *node)
{
	const struct timespec pause = { .tv_nsec = 50000000 };
	struct progress p = { .node = node, .settled = true };
	int error;

	for (int i = 0; i < SETTLE_S * 20 && !interrupt_seen(); i++) {
		error = cl_show(sh->cl, "nodes", "", note_progress, &p);
		if (error == 0 && p.settled && p.unwritten[0] != '\0')
			return report_unwritten(sh, node, p.unwritten);
		if (error == 0 && p.settled)
			return EX_DONE;
		if (error != 0)
			return shell_cl_error(sh, error, "");
		if (p.error[0] != '\0')
			return report_unsaved(sh, node, p.error);
		(void)nanosleep(&pause, NULL);
	}
	return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT",
	    "%s has not finished the change yet: a job still ends, a mount "
	    "still writes or is busy, or the state directory is full; see: "
	    "nodes, and the log there",
	    node);
}

/* Either reason may be NULL.  With timed_out, programs holds no list. */
static int
refuse_standby(struct shell *sh, const struct command *cmd, const char *quorum,
    const char *programs, bool timed_out)
{
	const char *remedy = "stop the programs";
	char force[TEXT] = "";

	if (cmd_is(cmd, "node-standby"))
		(void)snprintf(force, TEXT,
		    ", or type: node %.64s standby --force", cmd->arg);
	if (quorum != NULL)
		remedy = "bring more votes into service";
	else if (timed_out)
		remedy = "repeat the command when the node has recovered";
	else if (programs != NULL &&
	    reason_find(TOPIC_USERS, programs) == REASON_HELD_WRITES)
		remedy = "make the array accept writes";
	return shell_error(sh, EX_UNCONFIRMED, "E_UNCONFIRMED",
	    "refused: %s%s%s; %s%s", quorum != NULL ? quorum : "",
	    quorum != NULL && programs != NULL ? "; " : "",
	    programs != NULL ? programs : "", remedy, force);
}

/* With drain, movable jobs end first if devices or mounts may be theirs. */
static int
ask_users(struct shell *sh, const char *node, bool drain, char *text)
{
	int error;

	while (drain) {
		error =
		    cl_command(sh->cl, "node-drain", node, text, TEXT, ASK_MS);
		if (is_unknown(error, text))
			break;
		if (error != EINPROGRESS || poll(NULL, 0, DRAIN_POLL_MS) != 0)
			return error;
	}
	return cl_command(sh->cl, "node-users", node, text, TEXT, ASK_MS);
}

/* Reports what standby would cost, and refuses any cost without --force. */
static int
check_standby(struct shell *sh, const struct command *cmd, char *quorum,
    char *programs, bool prints)
{
	int lost, used;

	/* `cluster remove` ignores quorum: it takes the node's vote next. */
	lost = cmd->option ?
	    0 :
	    cl_command(sh->cl, "node-without", cmd->arg, quorum, TEXT, ASK_MS);
	if (lost != 0 && lost != EBUSY)
		return report_failure(sh, lost, quorum);
	used = ask_users(sh, cmd->arg, lost == 0 && !cmd->force, programs);
	/* For an older node the command itself reports the reason. */
	if (used == EOPNOTSUPP)
		return EX_DONE;
	if (used != 0 && used != EBUSY && used != ETIME)
		return report_failure(sh, used, programs);
	if (prints) {
		if (!cmd->option)
			text_line(sh->out, "%s", quorum);
		text_line(sh->out, "%s", programs);
		(void)fflush(sh->out);
	}
	if (cmd->force || (lost == 0 && used == 0))
		return EX_DONE;
	return refuse_standby(sh, cmd, lost != 0 ? quorum : NULL,
	    used != 0 ? programs : NULL, used == ETIME);
}

/*
 * Without --force the daemon counts the votes again, and looks for guests, if
 * its version can.
 */
static int
send_change(struct shell *sh, const struct command *cmd, const char *name,
    char *text)
{
	const char *checked =
	    cmd->option ? "node-standby-vacant" : "node-standby-checked";
	int error;

	if (cmd_is(cmd, "node-surveyed") ||
	    (cmd_is(cmd, "node-standby") && !cmd->force)) {
		error = cl_command(sh->cl,
		    cmd->cold ? "node-standby-cold" : checked, cmd->arg, text,
		    TEXT, ASK_MS);
		if (cmd->cold && is_unknown(error, text))
			error = cl_command(sh->cl, checked, cmd->arg, text,
			    TEXT, ASK_MS);
		if (!is_unknown(error, text))
			return error;
	}
	return cl_command(sh->cl, name, cmd->arg, text, TEXT, ASK_MS);
}

/* With --surveyed, --force means that units outside the services stop too. */
static int
await_thaw(struct shell *sh, const struct command *cmd)
{
	const bool surveyed = cmd_is(cmd, "node-surveyed");
	bool waited = false;
	int ex = EX_DONE;

	if (surveyed || !cmd->force)
		ex = services_await_thaw(sh, cmd->arg, cmd->force ? NULL : "",
		    &waited);
	return ex == EX_DONE && surveyed && waited ? EX_SURVEY_AGAIN : ex;
}

/* Migrations take minutes, so the checks are repeated after them. */
static int
prepare_standby(struct shell *sh, const struct command *cmd,
    const struct command *services, struct evacuation *guests, char *quorum,
    char *programs)
{
	int ex = check_standby(sh, cmd, quorum, programs, !sh->json);

	if (ex != EX_DONE ||
	    (ex = guests_vacate(sh, cmd->arg, guests)) != EX_DONE ||
	    guests->moved == 0)
		return ex;
	if (cmd_is(cmd, "node-surveyed"))
		return EX_SURVEY_AGAIN;
	if ((ex = await_thaw(sh, cmd)) == EX_DONE)
		ex = services_check_standby(sh, services, NULL);
	return ex != EX_DONE ? ex :
			       check_standby(sh, cmd, quorum, programs, false);
}

/* The two tables get the node's services, before and after the change. */
static int
change_standby(struct shell *sh, const struct command *cmd, struct table *held,
    struct table *moved, struct evacuation *guests)
{
	const bool enters = !cmd_is(cmd, "node-resume");
	const char *name = enters ? "node-standby" : cmd->what;
	struct command services = *cmd;
	char quorum[TEXT] = "", programs[TEXT] = "", jobs[TEXT] = "",
	     text[TEXT];
	int ex = EX_DONE, error;

	services.force |= cmd_is(cmd, "node-surveyed");
	if (enters && (ex = await_thaw(sh, cmd)) == EX_DONE &&
	    (ex = services_check_standby(sh, &services, held)) == EX_DONE)
		ex = prepare_standby(sh, cmd, &services, guests, quorum,
		    programs);
	if (ex != EX_DONE)
		return ex;
	error = send_change(sh, cmd, name, text);
	if (error == EBUSY)
		return refuse_standby(sh, cmd, text, NULL, false);
	ex = error != 0 ? report_failure(sh, error, text) :
			  services_await_standby(sh, held, moved);
	if (ex == EX_DONE)
		ex = await_change(sh, cmd->arg);
	if (ex == EX_DONE)
		ex = services_report_standby(sh, &services, moved);
	if (ex == EX_DONE && !enters && cmd->option)
		ex = guests_return(sh, cmd->arg);
	if (ex != EX_DONE)
		return ex;
	if (enters)
		jobs_list_names(sh, cmd->arg, jobs, sizeof(jobs));
	if (!sh->json) {
		text_line(sh->out, "%s", text);
		if (jobs[0] != '\0')
			text_line(sh->out,
			    "jobs without lock --movable stay on %s: %s",
			    cmd->arg, jobs);
		return EX_DONE;
	}
	(void)fprintf(sh->out,
	    "{\"api\":1,\"command\":\"%s\",\"result\":", name);
	json_string(sh->out, text);
	if (enters) {
		(void)fputs(",\"quorum\":", sh->out);
		json_string(sh->out, quorum);
		(void)fputs(",\"programs\":", sh->out);
		json_string(sh->out, programs);
		(void)fputs(",\"jobs\":", sh->out);
		json_string(sh->out, jobs);
		(void)fputs(",\"services\":", sh->out);
		json_rows(sh->out, moved);
	}
	(void)fputs("}\n", sh->out);
	return EX_DONE;
}

int
cmd_standby(struct shell *sh, const struct command *cmd)
{
	struct table *held = table_new(), *moved = table_new();
	struct evacuation guests = { .cold = cmd->cold,
		.forced = cmd->force && cmd_is(cmd, "node-standby") };
	int ex = held == NULL || moved == NULL ?
	    shell_cl_error(sh, ENOMEM, "") :
	    change_standby(sh, cmd, held, moved, &guests);

	guests_admit(sh, &guests);
	table_free(held);
	table_free(moved);
	return ex;
}
