/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The shell's connection to the daemon, and its error messages. */

#include <errno.h>
#include <stdarg.h>

#include "shell.h"

int
shell_error(struct shell *sh, int ex, const char *code, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (sh->json && !sh->warns) {
		fputs("{\"error\":{\"code\":", sh->out);
		json_string(sh->out, code);
		fputs(",\"message\":", sh->out);
		json_string(sh->out, text);
		fprintf(sh->out, ",\"exit\":%d", ex);
		if (sh->changes != NULL) {
			fputs(",\"changes\":", sh->out);
			json_rows(sh->out, sh->changes);
		}
		fputs("}}\n", sh->out);
	}
	fflush(sh->out);
	if (!sh->json || sh->warns)
		text_line(sh->in_place ? sh->out : stderr, "clustershell: %s",
		    text);
	return ex;
}

/* Clear the pointer first, since the SIGINT handler uses it. */
void
shell_disconnect(struct shell *sh)
{
	struct cl *cl = sh->cl;

	sh->cl = NULL;
	cl_close(cl);
}

void
shell_check_connection(struct shell *sh)
{
	if (sh->cl != NULL && cl_dispatch(sh->cl) != 0)
		shell_disconnect(sh);
}

int
shell_cl_error(struct shell *sh, int error, const char *text)
{
	static const struct {
		int error, ex;
		const char *code, *text;
	} map[] = {
		{ ENOTCONN, EX_NO_DAEMON, "E_NO_DAEMON",
		    "clusterd has closed the connection" },
		{ EPERM, EX_DENIED, "E_DENIED",
		    "not permitted on this socket" },
		{ EACCES, EX_DENIED, "E_DENIED",
		    "not permitted on this socket" },
		{ EAGAIN, EX_TRY_AGAIN, "E_TRY_AGAIN",
		    "the cluster is changing; try again" },
		{ ENONET, EX_NO_QUORUM, "E_NOQUORUM",
		    "this node is not quorate" },
		{ ETIMEDOUT, EX_TIMEOUT, "E_TIMEOUT",
		    "clusterd did not answer in time" },
	};
	char copy[1024];
	unsigned i;

	if (error == ENOTCONN) {
		/* The text may belong to the connection. */
		strlcpy(copy, text, sizeof(copy));
		text = copy;
		shell_disconnect(sh);
		if (interrupt_seen())
			return EX_FAILED;
	}
	for (i = 0; i < NITEMS(map); i++) {
		if (map[i].error == error)
			return shell_error(sh, map[i].ex, map[i].code, "%s",
			    text[0] != '\0' ? text : map[i].text);
	}
	return shell_error(sh, EX_FAILED, "E_FAILED", "%s",
	    text[0] != '\0' ? text : strerror(error));
}

/* Root and the administrators may open the control socket, others observe. */
int
shell_connect(struct shell *sh)
{
	const char *path = sh->socket;
	int error;

	if (sh->cl != NULL)
		return EX_DONE;
	error = cl_open(path == NULL ? CL_SOCKET : path, &sh->cl);
	if (error == EACCES && path == NULL) {
		path = CL_OBSERVE;
		error = cl_open(path, &sh->cl);
	}
	if (error == 0)
		return EX_DONE;
	sh->cl = NULL;
	sh->error = error;
	if (!down_note_read(path == NULL ? CL_SOCKET : path, &sh->down))
		sh->down = (struct down_note){ 0 };
	return EX_NO_DAEMON;
}

int
shell_unreachable(struct shell *sh)
{
	return shell_error(sh, EX_NO_DAEMON, "E_NO_DAEMON",
	    "cannot reach clusterd at %s: %s",
	    sh->socket == NULL ? CL_SOCKET : sh->socket,
	    shell_no_daemon(sh, sh->error));
}

const char *
shell_no_daemon(const struct shell *sh, int error)
{
	if (sh->cl == NULL && sh->down.why[0] != '\0')
		return sh->down.why;
	switch (error) {
	case ENOENT:
	case ECONNREFUSED:
		return "is it running?  (systemctl start clusterd)";
	case EUSERS:
		return "clusterd has too many clients, in total or for one "
		       "user: close some clients";
	case EACCES:
		return "only root may use this socket, and the group that "
		       "cluster.yaml names for it (control)";
	case ETIMEDOUT:
		return "clusterd runs, but does not answer";
	default:
		return strerror(error);
	}
}

static bool
note_status(void *arg, const struct cl_field *f, unsigned n)
{
	struct shell *sh = arg;

	/* This may come from another node, and goes into the prompt. */
	text_clean(sh->node, sizeof(sh->node), field_str(f, n, "node"));
	sh->epoch = field_num(f, n, "epoch");
	sh->up = field_num(f, n, "nodes_up");
	sh->total = field_num(f, n, "nodes_total");
	sh->quorate = field_num(f, n, "quorate") != 0;
	return true;
}

static bool
note_node(void *arg, const struct cl_field *f, unsigned n)
{
	struct shell *sh = arg;

	if (sh->nnodes < CL_NODES_MAX) {
		strlcpy(sh->nodes[sh->nnodes].name, field_str(f, n, "node"),
		    sizeof(sh->nodes[0].name));
		sh->nodes[sh->nnodes++].up =
		    strcmp(field_str(f, n, "state"), "up") == 0 ||
		    strcmp(field_str(f, n, "standby"), "member") == 0;
	}
	return true;
}

void
shell_refresh(struct shell *sh)
{
	int error;

	if (sh->cl == NULL)
		return;
	sh->quorate = false;
	error = shell_show(sh, "status", "", note_status, sh);
	if (error == 0 && sh->interactive) {
		sh->nnodes = 0;
		error = cl_show(sh->cl, "nodes", "", note_node, sh);
	}
	if (error == ENOTCONN)
		shell_disconnect(sh);
}
