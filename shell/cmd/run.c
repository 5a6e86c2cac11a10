/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Parses a line, and runs each command as its row in commands.c says.
 *
 * run.1  A comment begins where a command could, and ends with its line.
 * run.2  At the prompt, "|" ends a read-only command, and the rest of the line
 *     belongs to sh(1).  Elsewhere it is text.
 * run.3  If a command with "#", "|" or a quote fails, the rest of its line is
 *     skipped even with --keep-going: the writer may have meant it as text.
 */

#include <errno.h>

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

/* Other commands ask questions, or report their progress. */
static bool
only_answers(const struct command *cmd)
{
	return (cmd->form->flags & READ_ONLY) != 0 ||
	    cmd->form->run == cmd_help || cmd->form->run == cmd_explain ||
	    cmd->form->run == cmd_version;
}

static int
run_paged(struct shell *sh, const struct command *cmd)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	int ex;

	if (out == NULL)
		return shell_do(sh, cmd);
	sh->out = out;
	sh->in_place = true;
	ex = shell_do(sh, cmd);
	sh->in_place = false;
	sh->out = stdout;
	(void)fclose(out);
	pager_print(text, len);
	free(text);
	return ex;
}

static int
run_command(struct shell *sh, struct command *cmd)
{
	const char *fault = shell_check(cmd);
	bool wide = sh->wide;
	int ex;

	if (fault != NULL && cmd->at[0] != '\0')
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "@%s: %s",
		    cmd->at, fault);
	if (fault != NULL)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "%s", fault);
	if ((cmd->form->flags & LIVE) != 0 && cmd->every == 0 && !sh->json &&
	    watch_lines() > 0)
		cmd->every = 1;
	sh->wide |= cmd->wide;
	if (cmd->every != 0)
		ex = cmd_watch(sh, cmd);
	else if (sh->interactive && only_answers(cmd) && !cmd->follow &&
	    shell_columns() != 0)
		ex = run_paged(sh, cmd);
	else
		ex = shell_do(sh, cmd);
	sh->wide = wide;
	return ex;
}

/* On failure, why has the reason. */
static bool
parse_words(struct shell *sh, char *const *words, unsigned n,
    struct command *cmd, char *why, size_t size)
{
	bool valid = grammar_parse(words, n, sh->interactive, cmd, why, size);

	if (valid && (cmd->form->flags & ANY_LENGTH) != 0)
		return true;
	if (n > WORDS_MAX) {
		snprintf(why, size, "more than %d words", WORDS_MAX);
		return false;
	}
	if (n > 1 && strcmp(words[n - 1], "--wide") == 0) {
		valid = parse_words(sh, words, n - 1, cmd, why, size);
		cmd->wide = true;
		return valid;
	}
	return cmd_names_node(sh, words, n, cmd) || valid;
}

int
shell_run_words(struct shell *sh, char *const *words, unsigned n)
{
	struct command cmd;
	char why[512];

	if (!parse_words(sh, words, n, &cmd, why, sizeof(why)))
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "%s", why);
	return run_command(sh, &cmd);
}

/* Runs one command, already cut at ';'. */
static int
run_one(struct shell *sh, char *text)
{
	char *words[WORDS_MAX];
	unsigned n = grammar_split(text, words, WORDS_MAX);

	if (n == 0)
		return EX_DONE;
	if (n > WORDS_MAX)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "more than %d words", WORDS_MAX);
	return shell_run_words(sh, words, n);
}

/* run.2.  Returns -1 if the line does not begin with a pipeline. */
static int
run_pipeline(struct shell *sh, const char *line)
{
	const char *bar = line + strcspn(line, ";|");
	char *words[WORDS_MAX], why[8], *text;
	struct pipeline pipeline;
	struct command cmd;
	unsigned n;
	int ex;

	if (!sh->interactive || *bar != '|' ||
	    (text = strndup(line, (size_t)(bar - line))) == NULL)
		return -1;
	n = grammar_split(text, words, WORDS_MAX);
	if (n > WORDS_MAX ||
	    !parse_words(sh, words, n, &cmd, why, sizeof(why)) ||
	    !only_answers(&cmd))
		ex = -1;
	else if (bar[1 + strspn(bar + 1, " \t\r")] == '\0')
		ex = shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "a program must follow |, as in: events | tail");
	else if (!pipeline_open(&pipeline, bar + 1))
		ex = shell_error(sh, EX_FAILED, "E_FAILED",
		    "/bin/sh cannot be started: %s", strerror(errno));
	else {
		ex = run_command(sh, &cmd);
		if (!pipeline_close(&pipeline) && ex == EX_DONE)
			ex = EX_FAILED;
	}
	free(text);
	return ex;
}

/* Runs the first command of *rest, and moves *rest behind it. */
static int
run_next(struct shell *sh, char **rest)
{
	bool has_text;
	char *one;
	int ex = EX_DONE;

	shell_check_connection(sh);
	if ((*rest)[strspn(*rest, " \t\r")] == '#' || /* run.1 */
	    (ex = run_pipeline(sh, *rest)) != -1) {
		*rest = NULL;
		return ex;
	}
	one = strsep(rest, ";");
	has_text = strpbrk(one, "#|'\"") != NULL;
	ex = run_one(sh, one);
	if (ex != EX_DONE && has_text) /* run.3 */
		*rest = NULL;
	return ex;
}

int
shell_run(struct shell *sh, const char *text)
{
	char *copy = strdup(text), *lines = copy, *line = NULL;
	int ex, first = EX_DONE;

	if (copy == NULL)
		return EX_FAILED;
	while ((line != NULL || (line = strsep(&lines, "\n")) != NULL) &&
	    !sh->quit && !(sh->interactive && interrupt_seen())) {
		ex = run_next(sh, &line);
		if (ex != EX_DONE && first == EX_DONE)
			first = ex;
		if (ex != EX_DONE && !sh->keep_going)
			break;
	}
	free(copy);
	fflush(sh->out);
	return first;
}
