/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Records whether a registration may still reach a disk.
 *
 * outcome.1  A file exists from before each command that can add a key until
 *            the disk has answered that command.
 * outcome.2  After a timeout, a lost path or a kill, no later answer removes
 *            the file.  Only a reboot does, as for a write (writes.h).
 * outcome.3  A run that may register holds a lock, so that a repair and a mount
 *            also wait for an operator's command.
 */

#include <sys/file.h>

#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "reserve.h"

static char base[256], file[sizeof(base) + 8];
static int lock = -1;

bool
outcome_track(const char *dir, uint64_t key)
{
	(void)snprintf(base, sizeof(base), "%s/clusterd.key-%" PRIx64, dir,
	    key);
	lock = open(base, O_RDONLY | O_CREAT | O_NOFOLLOW, 0600);
	return lock != -1 && flock(lock, LOCK_SH) == 0;
}

/* A cancelled run uses its time until SIGKILL to get the answer. */
static void
mask_termination(int how)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	(void)sigprocmask(how, &set, NULL);
}

bool
outcome_open(void)
{
	int fd;

	if (lock == -1)
		return true;
	mask_termination(SIG_BLOCK);
	(void)snprintf(file, sizeof(file), "%s.XXXXXX", base);
	return (fd = mkstemp(file)) != -1 && close(fd) == 0;
}

void
outcome_close(bool answered)
{
	if (lock != -1 && answered)
		(void)unlink(file);
	mask_termination(SIG_UNBLOCK);
}

enum proof_result
outcome_judge(void)
{
	glob_t g = { 0 };
	int result;

	if (flock(lock, LOCK_EX | LOCK_NB) == -1)
		return PROOF_UNKNOWN;
	(void)snprintf(file, sizeof(file), "%s.*", base);
	result = glob(file, GLOB_ERR, NULL, &g);
	globfree(&g);
	return result == GLOB_NOMATCH ? PROOF_PASSED : PROOF_UNSAFE;
}
