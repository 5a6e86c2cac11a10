/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs a program in the foreground, for the command-line tools. */

#ifndef COMMAND_H
#define COMMAND_H

#include <signal.h>

/*
 * Runs file, which may be in PATH, forwards terminating signals to it, and
 * waits.  Returns 0 and the status of waitpid(2), or an errno.  The signals are
 * then blocked, so that the caller can clean up; *mask is the previous mask.
 */
int	 command_run(const char *file, char *const *argv, int *status,
	    sigset_t *mask);

#endif /* COMMAND_H */
