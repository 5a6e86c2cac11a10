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

static void
keep(void *arg, const char *word)
{
	(void)arg;
	if (state.n < MATCHES_MAX)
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

static char **
complete(const char *text, int start, int end)
{
	struct choices next;

	(void)end;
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
	int end = rl_point;

	(void)count;
	(void)key;
	while (end > 0 && rl_line_buffer[end - 1] != ' ')
		end--;
	candidates_at(rl_line_buffer, (size_t)end, &next);
	putchar('\n');
	help_print_choices(stdout, &next);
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
