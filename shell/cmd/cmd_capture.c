/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `capture` runs clusterd-capture(8), a separate program with a tighter
 * sandbox, which checks its own options.
 */

#include <sys/wait.h>

#include <errno.h>
#include <signal.h>
#include <spawn.h>

#include "process/proc.h"
#include "shell/ui/shell.h"

static volatile pid_t running;

/* Forwards a terminating signal to the program. */
static void
forward_signal(int sig)
{
	int saved = errno;

	(void)kill(running, sig);
	errno = saved;
}

int
cmd_capture(struct shell *sh, char *const *words, unsigned n)
{
	static const int signals[] = { SIGINT, SIGTERM, SIGHUP };
	struct sigaction sa = { .sa_handler = forward_signal },
			 old[NITEMS(signals)];
	char path[PATH_MAX], json[] = "--json", *argv[WORDS_MAX + 2];
	unsigned i, k = 0;
	pid_t pid;
	int status;

	argv[k++] = words[0];
	if (sh->json)
		argv[k++] = json;
	for (i = 1; i < n; i++)
		argv[k++] = words[i];
	argv[k] = NULL;
	/* Otherwise search PATH. */
	if (!proc_beside("../sbin/clusterd-capture", path))
		strlcpy(path, "clusterd-capture", sizeof(path));
	fflush(sh->out);
	status = posix_spawnp(&pid, path, NULL, NULL, argv, environ);
	if (status != 0)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "clusterd-capture cannot be started: %s", strerror(status));
	running = pid;
	for (i = 0; i < NITEMS(signals); i++)
		(void)sigaction(signals[i], &sa, &old[i]);
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		continue;
	for (i = 0; i < NITEMS(signals); i++)
		(void)sigaction(signals[i], &old[i], NULL);
	return WIFEXITED(status) ? WEXITSTATUS(status) : EX_FAILED;
}
