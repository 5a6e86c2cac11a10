/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `capture` runs clusterd-capture(8), a separate program with a tighter
 * sandbox, which checks its own options.
 */

#include <sys/wait.h>

#include "process/command.h"
#include "process/proc.h"
#include "shell/ui/shell.h"

int
cmd_capture(struct shell *sh, const struct command *cmd)
{
	char name[] = "capture";
	char path[PATH_MAX], json[] = "--json", *argv[WORDS_MAX + 2];
	unsigned i, k = 0;
	int error, status;
	sigset_t mask;

	argv[k++] = name;
	if (sh->json)
		argv[k++] = json;
	for (i = 0; i < cmd->nwords; i++)
		argv[k++] = cmd->words[i];
	argv[k] = NULL;
	/* Otherwise search PATH. */
	if (!proc_beside("../sbin/clusterd-capture", path))
		strlcpy(path, "clusterd-capture", sizeof(path));
	fflush(sh->out);
	error = command_run(path, argv, &status, &mask);
	sigprocmask(SIG_SETMASK, &mask, NULL);
	if (error != 0)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "clusterd-capture cannot be started: %s", strerror(error));
	return WIFEXITED(status) ? WEXITSTATUS(status) : EX_FAILED;
}
