/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The commands that show cluster.yaml and its revisions. */

#include "shell/ui/shell.h"

/*
 * Shows an interactive user the changes, and asks for confirmation.  It writes
 * to stdout directly, since sh->out is buffered for the pager.
 */
bool
config_agreed(struct shell *sh, const struct command *cmd)
{
	bool back = cmd_is(cmd, "config-rollback");
	struct table *t = table_new();
	char answer[128], arg[544];
	bool some;

	if (t == NULL)
		return false;
	snprintf(arg, sizeof(arg), "0 %s", cmd->arg);
	/* The command itself reports any error. */
	some = cl_show(sh->cl, back ? "config-diff" : "config-check",
		   back ? arg : "", table_row, t) == 0 &&
	    table_rows(t) > 0;
	if (some)
		text_table(stdout, t, shell_columns());
	table_free(t);
	if (!some)
		return true;
	printf("Type yes to go on: ");
	fflush(stdout);
	if (!interrupt_or_line(answer, sizeof(answer)))
		return false;
	answer[strcspn(answer, "\r\n")] = '\0';
	return strcmp(answer, "yes") == 0;
}

int
cmd_config(struct shell *sh, const struct command *cmd)
{
	struct table *t = table_new();
	int error;

	if (t == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	error = cl_show(sh->cl, cmd->what, cmd->arg, table_row, t);
	if (error != 0) {
		table_free(t);
		return shell_cl_error(sh, error, cl_show_end(sh->cl));
	}
	if (sh->json)
		json_table(sh->out, sh, cmd->what, t);
	else {
		if (table_rows(t) > 0)
			shell_table(sh, cmd->what, t);
		text_line(sh->out, "%s", cl_show_end(sh->cl));
	}
	table_free(t);
	return EX_DONE;
}
