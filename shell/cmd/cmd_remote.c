/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `@NODE COMMAND` and `@all COMMAND`.  The local daemon forwards each query
 * over the cluster's links; the shell only adds the node's name to the query.
 */

#include <errno.h>
#include <stdio.h>

#include "shell/ui/shell.h"

int
shell_show(struct shell *sh, const char *what, const char *arg,
    bool (*row)(void *, const struct cl_field *, unsigned), void *rowarg)
{
	char there[128];

	/* The daemon has exited since the last query. */
	if (sh->cl == NULL)
		return ENOTCONN;
	if (sh->at[0] == '\0')
		return cl_show(sh->cl, what, arg, row, rowarg);
	snprintf(there, sizeof(there), "@%s %s", sh->at, what);
	return cl_show(sh->cl, there, arg, row, rowarg);
}

static int
run_at_node(struct shell *sh, const struct command *cmd, const char *node)
{
	struct command there = *cmd;
	int ex;

	there.at[0] = '\0';
	strlcpy(sh->at, node, sizeof(sh->at));
	ex = shell_do(sh, &there);
	sh->at[0] = '\0';
	return ex;
}

/* Prints each node's name above its answer or error. */
static int
run_at_all_nodes(struct shell *sh, const struct command *cmd,
    const struct table *nodes)
{
	bool in_place = sh->in_place;
	const struct cl_field *f;
	int ex, first = EX_DONE;
	unsigned i, n;

	sh->in_place = true;
	for (i = 0; i < table_rows(nodes) && !interrupt_seen(); i++) {
		f = table_get(nodes, i, &n);
		if (!sh->json && i > 0)
			fputc('\n', sh->out);
		if (!sh->json)
			text_line(sh->out, "%s:", field_str(f, n, "node"));
		ex = run_at_node(sh, cmd, field_str(f, n, "node"));
		if (first == EX_DONE)
			first = ex;
	}
	sh->in_place = in_place;
	return first;
}

int
cmd_at(struct shell *sh, const struct command *cmd)
{
	struct table *nodes;
	int ex;

	/* Without a daemon there is no node list; run_at_node() says so. */
	if (strcmp(cmd->at, "all") != 0 || shell_connect(sh) != EX_DONE)
		return run_at_node(sh, cmd, cmd->at);
	ex = cmd_ask(sh, "nodes", "", &nodes);
	if (ex != EX_DONE)
		return ex;
	ex = run_at_all_nodes(sh, cmd, nodes);
	table_free(nodes);
	return ex;
}
