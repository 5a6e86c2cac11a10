/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The commands that show cluster.yaml and its revisions. */

#include "facts.h"
#include "report.h"

struct table *
facts_list_warnings(const struct facts_file *f)
{
	struct table *t = table_new();
	const struct conf_error *e;

	for (unsigned i = 0; f->conf != NULL && t != NULL && i < f->errs.n;
	     i++) {
		e = &f->errs.e[i];
		const struct cl_field row[] = { text_field("code", e->code),
			number_field("line", e->line),
			text_field("text", e->text),
			text_field("fix", e->fix) };

		(void)table_row(t, row, NITEMS(row));
	}
	return t;
}

/*
 * The daemon's answer has no room for warnings, so the shell reads the file
 * too.  The daemon reports any error.
 */
struct table *
config_read_warnings(struct shell *sh)
{
	static struct places p;
	struct facts_file f;
	struct table *t;

	find_places(sh, &p);
	f.conf = conf_load(p.conf, &f.errs, &f.text, &f.len);
	t = facts_list_warnings(&f);
	facts_close_file(&f);
	return t;
}

void
config_print_warnings(FILE *out, const struct table *t)
{
	const struct cl_field *f;
	const char *fix;
	unsigned n;

	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		fix = field_str(f, n, "fix");
		text_colored(out, COLOR_WARNING, "warning %s: %s%s%s",
		    field_str(f, n, "code"), field_str(f, n, "text"),
		    fix[0] != '\0' ? "; fix: " : "", fix);
	}
}

/* Shows an interactive user the changes, and asks for confirmation. */
bool
config_agreed(struct shell *sh, const struct command *cmd)
{
	bool back = cmd_is(cmd, "config-rollback");
	struct table *t = table_new();
	char answer[128], arg[544];
	bool some;
	int error;

	if (t == NULL)
		return false;
	snprintf(arg, sizeof(arg), "0 %s", cmd->arg);
	error = cl_show(sh->cl, back ? "config-diff" : "config-check",
	    back ? arg : "", table_row, t);
	/* Without differences, the command itself reports any error. */
	some = table_rows(t) > 0;
	if (some)
		text_table(stdout, t, shell_columns());
	table_free(t);
	if (!some)
		return true;
	/* The cause may have gone by the time of the request. */
	if (error != 0)
		text_colored(stdout, COLOR_WARNING, "the check has failed: %s",
		    cl_show_end(sh->cl)[0] != '\0' ? cl_show_end(sh->cl) :
						     strerror(error));
	printf("Type yes to go on: ");
	return interrupt_or_line(answer, sizeof(answer)) &&
	    strcmp(answer, "yes") == 0;
}

int
cmd_config(struct shell *sh, const struct command *cmd)
{
	struct table *t = table_new(), *warnings = NULL;
	int error;

	if (t == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	error = cl_show(sh->cl, cmd->what, cmd->arg, table_row, t);
	if (error != 0) {
		sh->changes = table_rows(t) > 0 ? t : NULL;
		if (sh->changes != NULL && !sh->json)
			shell_table(sh, cmd->what, t);
		error = shell_cl_error(sh, error, cl_show_end(sh->cl));
		sh->changes = NULL;
		table_free(t);
		return error;
	}
	if (cmd_is(cmd, "config-check"))
		warnings = config_read_warnings(sh);
	if (sh->json)
		json_tables(sh->out, sh, cmd->what, t, "warnings", warnings);
	else {
		config_print_warnings(sh->out, warnings);
		if (table_rows(t) > 0)
			shell_table(sh, cmd->what, t);
		text_line(sh->out, "%s", cl_show_end(sh->cl));
	}
	table_free(warnings);
	table_free(t);
	return EX_DONE;
}
