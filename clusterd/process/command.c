/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs a program in the foreground; see command.h. */

#include <sys/wait.h>

#include <errno.h>
#include <spawn.h>
#include <unistd.h>

#include "base/compat.h"
#include "command.h"

int
command_run(const char *file, char *const *argv, int *status, sigset_t *mask)
{
	static const int signals[] = { SIGCHLD, SIGHUP, SIGINT, SIGQUIT,
		SIGTERM };
	posix_spawnattr_t attr;
	sigset_t awaited;
	pid_t pid, ended;
	int error, sig;

	sigemptyset(&awaited);
	for (size_t i = 0; i < NITEMS(signals); i++)
		sigaddset(&awaited, signals[i]);
	sigprocmask(SIG_BLOCK, &awaited, mask);
	/* An inherited SIG_IGN would discard the status. */
	(void)signal(SIGCHLD, SIG_DFL);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigmask(&attr, mask);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK);
	error = posix_spawnp(&pid, file, NULL, &attr, argv, environ);
	posix_spawnattr_destroy(&attr);
	if (error != 0)
		return error;
	while ((ended = waitpid(pid, status, WNOHANG)) == 0)
		if (sigwait(&awaited, &sig) == 0 && sig != SIGCHLD)
			(void)kill(pid, sig);
	return ended == -1 ? errno : 0;
}
