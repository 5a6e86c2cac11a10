/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * parse_command [-p]: passes each line of the standard input to the parser of
 * clustershell, and runs nothing.  With -p, words may be abbreviated.  Each
 * answer is a line that begins with "refused" (by the parser), "misplaced"
 * (behind `watch` or `@NODE`), "confirm" (it needs --yes) or "ok".  The reason
 * or the command's meaning follows.
 */

#include "shell/ui/shell.h"

#define LINE_WORDS 256

int
main(int argc, char **argv)
{
	bool prefixes = argc > 1 && strcmp(argv[1], "-p") == 0;
	char line[4096], why[512], *words[LINE_WORDS];
	const char *verdict;
	struct command cmd;
	unsigned n;

	while (fgets(line, sizeof(line), stdin) != NULL) {
		n = grammar_split(line, words, LINE_WORDS);
		ASSERT(n <= LINE_WORDS);
		if (!grammar_parse(words, n, prefixes, &cmd, why,
			sizeof(why))) {
			(void)printf("refused %s\n", why);
			continue;
		}
		verdict = cmd.form->warning != NULL ? "confirm" : "ok";
		(void)printf("%s %s;%s;%s;%u;%d;%d;%u;%s\n",
		    shell_check(&cmd) != NULL ? "misplaced" : verdict,
		    cmd.form->syntax, cmd.arg, cmd.node, cmd.number, cmd.force,
		    cmd.option, cmd.every, cmd.at);
	}
	return 0;
}
