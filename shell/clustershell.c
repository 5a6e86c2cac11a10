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

int
shell_do(struct shell *sh, const struct command *cmd)
{
	if (cmd->at[0] != '\0')
		return cmd_at(sh, cmd);
	switch (cmd->verb) {
	case V_HELP:
		cmd_help(sh, cmd->arg);
		return EX_DONE;
	case V_VERSION:
		fprintf(sh->out, "clustershell %s\n", VERSION);
		return EX_DONE;
	case V_QUIT:
		sh->quit = true;
		return EX_DONE;
	case V_WAIT:
		return cmd_wait(sh, cmd);
	case V_HEALTH:
		return cmd_health(sh);
	case V_EXPLAIN:
		return cmd_explain(sh, cmd->arg);
	case V_IMPORT:
		return cmd_import(sh, cmd);
	case V_NEW:
		return cmd_new(sh, cmd);
	case V_COROSYNC:
		return cmd_export_corosync(sh, cmd);
	case V_GATEWAY:
		return cmd_gateway_run(sh);
	case V_LOCK:
		return cmd_lock(sh, NULL);
	default:
		break;
	}
	if (shell_connect(sh) != EX_DONE)
		return shell_unreachable(sh);
	if (sh->json)
		shell_refresh(sh);
	switch (cmd->verb) {
	case V_SHOW:
		return cmd_show(sh, cmd);
	case V_FENCES:
	case V_FENCE_TEST:
	case V_FENCE_PAST:
		return cmd_fence(sh, cmd);
	case V_FS:
		return cmd_fs(sh, cmd);
	case V_TOP:
		return cmd_top(sh, cmd);
	case V_CONFIG:
		return cmd_config(sh, cmd);
	case V_STATUS:
		return cmd_status(sh, cmd);
	case V_STANDBY:
	case V_STANDBY_FORCE:
	case V_RESUME:
		return cmd_standby(sh, cmd);
	case V_JOBS:
		return cmd_jobs(sh);
	case V_SERVICE_MOVE:
	case V_SERVICE_STOP:
	case V_SERVICE_START:
		return cmd_service(sh, cmd);
	case V_PURGE:
		return cmd_purge(sh, cmd);
	case V_WHY:
		return cmd_why(sh, cmd);
	case V_WAITING:
		return cmd_waiting(sh, cmd);
	case V_EVENTS:
	case V_LOG:
		return cmd_events(sh, cmd);
	default:
		return cmd_act(sh, cmd);
	}
}

/* Only what changes nothing is done again without a question. */
static bool
only_looks(const struct command *cmd)
{
	switch (cmd->verb) {
	case V_SHOW:
	case V_STATUS:
	case V_FENCES:
	case V_FENCE_PAST:
	case V_FS:
	case V_TOP:
	case V_CONFIG:
	case V_HEALTH:
	case V_WHY:
	case V_WAITING:
	case V_JOBS:
		return true;
	case V_EVENTS:
	case V_LOG:
		return !cmd->follow;
	default:
		return false;
	}
}

static int
run_command(struct shell *sh, const struct command *cmd)
{
	/* What is in files only the parent of that node knows. */
	if (cmd->at[0] != '\0' && (!only_looks(cmd) || cmd->verb == V_CONFIG))
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "@%s: this command cannot run remotely: run it on the node "
		    "itself",
		    cmd->at);
	if (cmd->every == 0)
		return shell_do(sh, cmd);
	if (!only_looks(cmd))
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "watch: only for read-only commands that finish by "
		    "themselves");
	return cmd_watch(sh, cmd);
}

static int
refuse_words(struct shell *sh)
{
	return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "more than %d words",
	    WORDS_MAX);
}

static int
run_words(struct shell *sh, char *const *words, unsigned n)
{
	struct command cmd;
	char why[512];
	bool wide = sh->wide;
	int ex;

	/* These commands check their own words, which may be many. */
	if (n >= 2 &&
	    grammar_parse(words, 2, sh->interactive, &cmd, why, sizeof(why))) {
		if (cmd.verb == V_CREATE || cmd.verb == V_ADD)
			return cmd_setup(sh, cmd.verb, words + 2, n - 2);
		if (cmd.verb == V_CHECK_LINKS)
			return cmd_check_links(sh, words + 2, n - 2);
	}
	if (n > WORDS_MAX)
		return refuse_words(sh);
	if (n > 1 && strcmp(words[n - 1], "--wide") == 0) {
		sh->wide = true;
		ex = run_words(sh, words, n - 1);
		sh->wide = wide;
		return ex;
	}
	if (cmd_names_node(sh, words, n, &cmd))
		return run_command(sh, &cmd);
	if (!grammar_parse(words, n, sh->interactive, &cmd, why, sizeof(why)))
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE", "%s", why);
	if (cmd.verb == V_CAPTURE && cmd.every == 0 && cmd.at[0] == '\0')
		return cmd_capture(sh, words, n);
	if (cmd.verb == V_REPORT && cmd.every == 0 && cmd.at[0] == '\0')
		return cmd_report(sh, words, n);
	if (cmd.verb == V_TOP && cmd.every == 0 && !sh->json &&
	    watch_lines() > 0)
		cmd.every = 1;
	return run_command(sh, &cmd);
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
	return run_words(sh, words, n);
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

static int
run_file(struct shell *sh, const char *path)
{
	FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	char *line = NULL;
	size_t size = 0;
	unsigned lineno = 0;
	int ex, first = EX_DONE;

	if (f == NULL)
		err(66, "%s", path);
	while (!sh->quit && getline(&line, &size, f) != -1) {
		lineno++;
		ex = shell_run(sh, line);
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
			cmd_help(&sh, "");
			return EX_DONE;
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
	if (optind != argc && strcmp(argv[optind], "lock") == 0)
		ex = cmd_lock(&sh, argv + optind);
	else if (optind != argc)
		ex = run_words(&sh, argv + optind, (unsigned)(argc - optind));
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
