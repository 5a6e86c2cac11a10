/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The commands that show fencing: pending fences, devices, tests and history.
 */

#include <errno.h>

#include "base/spelling.h"
#include "shell/ui/shell.h"

#define TEST_MS 120000 /* the daemon times out earlier */

static int
print_table(struct shell *sh, const char *what, const struct table *t)
{
	if (sh->json)
		json_table(sh->out, sh, what, t);
	else
		shell_table(sh, what, t);
	return EX_DONE;
}

/* Prints the table, and then a line for each fence in progress. */
static void
text_victims(const struct shell *sh, const struct table *t)
{
	struct table *some = table_new();
	const struct cl_field *f;
	unsigned i, n;

	for (i = 0; some != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		table_row(some, f, field_until(f, n, "text"));
	}
	if (some != NULL)
		shell_table(sh, "fence", some);
	table_free(some);
	for (i = 0; i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (field_str(f, n, "now")[0] != '\0')
			text_line(sh->out, "  %s: %s", field_str(f, n, "node"),
			    field_str(f, n, "now"));
	}
}

/*
 * Shows the victims, and the devices if the daemon is new enough to list them.
 */
int
cmd_fence(struct shell *sh, const struct command *cmd)
{
	struct table *t, *devices;
	int ex;

	ex = cmd_ask(sh, "fence", "", &t);
	if (ex != EX_DONE)
		return ex;
	devices = table_new();
	if (devices != NULL &&
	    shell_show(sh, "fence-devices", "", table_row, devices) != 0) {
		table_free(devices);
		devices = NULL;
	}
	if (sh->json)
		json_tables(sh->out, sh, "fence", t, "devices", devices);
	else {
		text_victims(sh, t);
		if (devices != NULL && table_rows(devices) > 0) {
			fputc('\n', sh->out);
			shell_table(sh, "fence-devices", devices);
		}
	}
	table_free(devices);
	table_free(t);
	return EX_DONE;
}

/* The exit status: 1 if any test has failed. */
static int
judge_tests(const struct table *t)
{
	const struct cl_field *f, *ok;
	unsigned i, n;

	for (i = 0; i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		ok = field_find(f, n, "ok");
		if (ok == NULL || ok->type != CL_F_BOOL || ok->num == 0)
			return EX_FAILED;
	}
	return EX_DONE;
}

int
cmd_fence_test(struct shell *sh, const struct command *cmd)
{
	struct table *t;
	char text[512];
	int error, ex;

	error = cl_command(sh->cl, "fence-test", cmd->arg, text, sizeof(text),
	    TEST_MS);
	if (error == ENOENT)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT", "%s", text);
	if (error != 0)
		return shell_cl_error(sh, error, text);
	ex = cmd_ask(sh, cmd->what, cmd->arg, &t);
	if (ex != EX_DONE)
		return ex;
	(void)print_table(sh, cmd->what, t);
	if (!sh->json)
		text_line(sh->out, "%s", text);
	ex = judge_tests(t);
	table_free(t);
	return ex;
}

int
cmd_fence_history(struct shell *sh, const struct command *cmd)
{
	char count[16] = "";
	struct table *t;
	int ex;

	if (cmd->number != 0)
		snprintf(count, sizeof(count), "%u", cmd->number);
	ex = cmd_ask(sh, cmd->what, count, &t);
	if (ex != EX_DONE)
		return ex;
	ex = print_table(sh, cmd->what, t);
	table_free(t);
	return ex;
}

struct wanted {
	const char *name;
	bool found;
	unsigned edits; /* from name to near */
	char near[64];
};

static bool
is_wanted(void *arg, const struct cl_field *f, unsigned n)
{
	struct wanted *w = arg;

	w->found |= strcmp(field_str(f, n, "node"), w->name) == 0;
	if (spelling_closer(w->name, field_str(f, n, "node"), &w->edits))
		strlcpy(w->near, field_str(f, n, "node"), sizeof(w->near));
	return true;
}

static bool
note_id(void *arg, const struct cl_field *f, unsigned n)
{
	*(bool *)arg = field_num(f, n, "id") != 0;
	return true;
}

/* The request itself judges an id, and any name that an earlier daemon gets. */
int
cmd_check_node(struct shell *sh, const struct command *cmd)
{
	struct wanted w = { cmd->arg, .edits = spelling_limit(cmd->arg) };
	bool fence = cmd_is(cmd, "fence");
	struct choices c = { .n = 0 };

	if ((!fence && !cmd_is(cmd, "fence-confirm") &&
		!cmd_is(cmd, "node-leave")) ||
	    w.name[strspn(w.name, "0123456789")] == '\0' ||
	    shell_show(sh, "node-id", w.name, note_id, &w.found) != 0 ||
	    w.found)
		return EX_DONE;
	(void)shell_show(sh, "nodes", "", is_wanted, &w);
	if (fence)
		grammar_next((char *[]){ (char[]){ "fence" } }, 1, &c);
	for (const struct token *t = c.t; t < c.t + c.n; t++)
		if (t->type == T_WORD &&
		    spelling_closer(w.name, t->word, &w.edits))
			strlcpy(w.near, t->word, sizeof(w.near));
	if (w.near[0] != '\0')
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "no node \"%s\" is configured; did you mean \"%s\"?",
		    w.name, w.near);
	return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
	    "no node \"%s\" is configured; %ssee: %s", w.name,
	    fence ? "for the state of the fences, " : "",
	    fence ? "fence" : "nodes");
}

/*
 * `fence NODE` is older than `fence test`, `plan` and `history`, so a node with
 * such a name takes precedence.
 */
bool
cmd_names_node(struct shell *sh, char *const *words, unsigned n,
    struct command *cmd)
{
	static const char *const later[] = { "test", "plan", "history" };
	struct wanted w = { 0 };
	char any[] = "NODE", why[8];
	unsigned i;

	if (n != 2 || strcmp(words[0], "fence") != 0)
		return false;
	for (i = 0; i < NITEMS(later) && w.name == NULL; i++)
		if (strncmp(later[i], words[1], strlen(words[1])) == 0)
			w.name = words[1];
	if (w.name == NULL || shell_connect(sh) != EX_DONE ||
	    cl_show(sh->cl, "nodes", "", is_wanted, &w) != 0 || !w.found)
		return false;
	(void)grammar_parse((char *[]){ words[0], any }, 2, false, cmd, why,
	    sizeof(why));
	strlcpy(cmd->arg, w.name, sizeof(cmd->arg));
	return true;
}
