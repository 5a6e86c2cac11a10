/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Parses a line, and runs each command as its row in commands.c says. */

#include "base/usage.h"
#include "shell/ui/shell.h"

int
cmd_version(struct shell *sh, const struct command *cmd)
{
	text_line(sh->out, "clustershell %s", build_version);
	return EX_DONE;
}

int
cmd_quit(struct shell *sh, const struct command *cmd)
{
	sh->quit = true;
	return EX_DONE;
}

int
shell_do(struct shell *sh, const struct command *cmd)
{
	if (cmd->at[0] != '\0')
		return cmd_at(sh, cmd);
	if ((cmd->form->flags & NO_DAEMON) == 0) {
		if (shell_connect(sh) != EX_DONE)
			return shell_unreachable(sh);
		if (sh->json)
			shell_refresh(sh);
	}
	return cmd->form->run(sh, cmd);
}

const char *
shell_check(const struct command *cmd)
{
	bool looks = (cmd->form->flags & READ_ONLY) != 0 && !cmd->follow;

	if (cmd->at[0] != '\0' && (!looks || (cmd->form->flags & LOCAL) != 0))
		return "this command cannot run remotely: run it on the node "
		       "itself";
	if (cmd->every != 0 && !looks)
		return "watch: only for read-only commands that finish by "
		       "themselves";
	return NULL;
}

static int
run_command(struct shell *sh, struct command *cmd)
{
	const char *fault = shell_check(cmd);

	if (fault != NULL && cmd->at[0] != '\0')
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "@%s: %s",
		    cmd->at, fault);
	if (fault != NULL)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "%s", fault);
	if ((cmd->form->flags & LIVE) != 0 && cmd->every == 0 && !sh->json &&
	    watch_lines() > 0)
		cmd->every = 1;
	return cmd->every == 0 ? shell_do(sh, cmd) : cmd_watch(sh, cmd);
}

static int
refuse_words(struct shell *sh)
{
	return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "more than %d words",
	    WORDS_MAX);
}

int
shell_run_words(struct shell *sh, char *const *words, unsigned n)
{
	struct command cmd;
	char why[512];
	bool wide = sh->wide;
	bool valid =
	    grammar_parse(words, n, sh->interactive, &cmd, why, sizeof(why));
	int ex;

	if (valid && (cmd.form->flags & ANY_LENGTH) != 0)
		return run_command(sh, &cmd);
	if (n > WORDS_MAX)
		return refuse_words(sh);
	if (n > 1 && strcmp(words[n - 1], "--wide") == 0) {
		sh->wide = true;
		ex = shell_run_words(sh, words, n - 1);
		sh->wide = wide;
		return ex;
	}
	if (cmd_names_node(sh, words, n, &cmd) || valid)
		return run_command(sh, &cmd);
	return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "%s", why);
}

/* One command, already cut at ';'. */
static int
run_one(struct shell *sh, char *text)
{
	char *words[WORDS_MAX];
	unsigned n = grammar_split(text, words, WORDS_MAX);

	if (n == 0 || words[0][0] == '#')
		return EX_DONE;
	if (n > WORDS_MAX)
		return refuse_words(sh);
	return shell_run_words(sh, words, n);
}

int
shell_run(struct shell *sh, const char *line)
{
	char *copy = strdup(line), *rest = copy, *one;
	int ex, first = EX_DONE;

	if (copy == NULL)
		return EX_FAILED;
	while ((one = strsep(&rest, ";\n")) != NULL && !sh->quit &&
	    !(sh->interactive && interrupt_seen())) {
		ex = run_one(sh, one);
		if (ex != EX_DONE && first == EX_DONE)
			first = ex;
		if (ex != EX_DONE && !sh->keep_going)
			break;
	}
	free(copy);
	fflush(sh->out);
	return first;
}
