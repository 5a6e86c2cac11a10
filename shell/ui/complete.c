/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Completion and "?" for readline, read from the grammar; node names come
 * from the daemon.  readline calls back without an argument of ours, hence
 * the one file-local pointer.
 */

#include <readline/readline.h>

#include "shell.h"

#define MATCHES_MAX 256

static struct {
	struct shell *sh;
	unsigned n, at;
	char *words[MATCHES_MAX]; /* readline frees them */
} state;

/* Programs choose some names, and those must not add a command to the line. */
static void
keep(void *arg, const char *word)
{
	(void)arg;
	if (state.n < MATCHES_MAX && strpbrk(word, " ;|") == NULL)
		state.words[state.n++] = strdup(word);
}

static char *
generate(const char *text, int again)
{
	(void)text;
	if (!again)
		state.at = 0;
	return state.at == state.n ? NULL : state.words[state.at++];
}

/* Is the cursor in a pipeline or a comment? */
static bool
is_in_text(void)
{
	bool at_start = true;

	for (const char *p = rl_line_buffer; p < rl_line_buffer + rl_point;
	     p++) {
		if (*p == '|' || (*p == '#' && at_start))
			return true;
		at_start = *p == ';' || (at_start && *p == ' ');
	}
	return false;
}

static char **
complete(const char *text, int start, int end)
{
	struct choices next;

	(void)end;
	if (is_in_text())
		return NULL;
	shell_check_connection(state.sh);
	if (state.sh->cl == NULL && shell_connect(state.sh) == EX_DONE)
		shell_refresh(state.sh);
	candidates_at(rl_line_buffer, (size_t)start, &next);
	state.n = 0;
	/* Else readline goes on with the names of files. */
	rl_attempted_completion_over =
	    !candidates_list(state.sh, &next, text, keep, NULL);
	return rl_completion_matches(text, generate);
}

static int
explain(int count, int key)
{
	struct choices next;
	int start = rl_point;
	char begin[64];

	if (is_in_text())
		return rl_insert(count, key);
	while (start > 0 && strchr(" \t;", rl_line_buffer[start - 1]) == NULL)
		start--;
	snprintf(begin, sizeof(begin), "%.*s", rl_point - start,
	    rl_line_buffer + start);
	candidates_at(rl_line_buffer, (size_t)start, &next);
	putchar('\n');
	help_print_choices(stdout, &next, begin);
	rl_on_new_line();
	return 0;
}

void
complete_init(struct shell *sh)
{
	static char separators[] = " \t\n;"; /* not const before readline 8.2 */

	state.sh = sh;
	rl_readline_name = "clustershell";
	rl_attempted_completion_function = complete;
	rl_completer_word_break_characters = separators;
	rl_bind_key('?', explain);
}
