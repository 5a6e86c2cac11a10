/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clustershell: the administrator's way into a cluster, interactive or one
 * command at a time.  See clustershell(8).
 */

#include <err.h>
#include <errno.h>
#include <getopt.h>
#include <unistd.h>

#include "shell/ui/shell.h"
#include "base/usage.h"
#include "process/std_fds.h"

static const char synopsis[] =
    "usage: clustershell [-s socket] [--json] [--wide] [--yes] [--keep-going]\n"
    "                    [-c commands | -f file | command word ...]\n";

static void
usage(void)
{
	fputs(synopsis, stderr);
	exit(EX_BAD_USAGE);
}

static int
run_file(struct shell *sh, const char *path)
{
	FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	char *line = NULL;
	size_t size = 0;
	unsigned lineno = 0;
	ssize_t len;
	int ex, first = EX_DONE;

	if (f == NULL)
		err(66, "%s", path);
	while (!sh->quit && (len = getline(&line, &size, f)) != -1) {
		lineno++;
		ex = strlen(line) == (size_t)len ?
		    shell_run(sh, line) :
		    shell_error(sh, EX_BAD_USAGE, "E_USAGE",
			"the line has a NUL character: save the file as UTF-8");
		if (ex == EX_DONE)
			continue;
		fprintf(stderr, "%s:%u: the command above failed\n", path,
		    lineno);
		if (first == EX_DONE)
			first = ex;
		if (!sh->keep_going)
			break;
	}
	free(line);
	if (f != stdin)
		fclose(f);
	return first;
}

int
main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "json", no_argument, NULL, 'j' },
		{ "wide", no_argument, NULL, 'w' },
		{ "yes", no_argument, NULL, 'y' },
		{ "keep-going", no_argument, NULL, 'k' },
		{ "help", no_argument, NULL, 'h' },
		{ "complete", required_argument, NULL, 'C' },
		{ NULL, 0, NULL, 0 },
	};
	struct shell sh = { .out = stdout };
	const char *commands = NULL, *file = NULL;
	int ch, ex;

	std_fds();
	/* clusterd-setup prints the errors of several hosts at the same time. */
	setlinebuf(stderr);
	handle_version("clustershell", argc, argv);
	while (
	    (ch = getopt_long(argc, argv, "+c:f:hs:", options, NULL)) != -1) {
		switch (ch) {
		case 'c':
			commands = optarg;
			break;
		case 'f':
			file = optarg;
			break;
		case 's':
			sh.socket = optarg;
			break;
		case 'j':
			sh.json = true;
			break;
		case 'w':
			sh.wide = true;
			break;
		case 'h':
			printf("%s\n", synopsis);
			return shell_run(&sh, "help");
		case 'y':
			sh.yes = true;
			break;
		case 'k':
			sh.keep_going = true;
			break;
		case 'C':
			return candidates_print(&sh, optarg);
		default:
			usage();
		}
	}
	color_init();
	if ((commands != NULL) + (file != NULL) + (optind != argc) > 1)
		usage();
	sh.verbatim = optind != argc;
	if (sh.verbatim)
		ex = shell_run_words(&sh, argv + optind,
		    (unsigned)(argc - optind));
	else if (commands != NULL)
		ex = shell_run(&sh, commands);
	else if (file != NULL)
		ex = run_file(&sh, file);
	else if (isatty(STDIN_FILENO))
		ex = shell_interact(&sh);
	else
		ex = run_file(&sh, "-");
	cl_close(sh.cl);
	return ex;
}
