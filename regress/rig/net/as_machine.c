/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Linked into clusterd in place of reboot(2) and the watchdog, so that a test
 * reaches neither.  The machine is the directory that MACHINE names:
 *
 *   proc, sys  replace /proc and /sys
 *   calls      a line for each open, feed and reboot
 *   watchdog   the bytes written to the device
 *
 * An engine does not start while the file PROGRAM.hold exists.
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "process/child.h"
#include "selffence/watchdog.h"

/* The linker's names for them. */
int no_reboot(int) __asm__("__wrap_reboot");
const struct watchdog_system *no_system(void) __asm__("__wrap_watchdog_system");
void held_engine(const struct proc_opts *) __asm__("__wrap_engine_main");
void real_engine(const struct proc_opts *) __asm__("__real_engine_main");

static const char *
folder(void)
{
	const char *name = getenv("MACHINE");

	if (name == NULL)
		errx(1, "MACHINE is not set");
	return name;
}

static int
append(const char *name)
{
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", folder(), name);
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (fd == -1)
		err(1, "%s", path);
	return fd;
}

static void
note(const char *call)
{
	int fd = append("calls");

	if (dprintf(fd, "%s\n", call) < 0)
		err(1, "calls");
	(void)close(fd);
}

int
no_reboot(int how)
{
	note("reboot");
	errno = EPERM;
	return -1;
}

void
held_engine(const struct proc_opts *o)
{
	char program[PATH_MAX], path[PATH_MAX + sizeof(".hold")];

	if (realpath("/proc/self/exe", program) == NULL)
		err(1, "/proc/self/exe");
	(void)snprintf(path, sizeof(path), "%s.hold", program);
	while (access(path, F_OK) == 0)
		(void)usleep(10000);
	real_engine(o);
}

static int
mock_open(const char *path)
{
	note("open");
	return append("watchdog");
}

static int
mock_ioctl(int fd, unsigned long what, void *arg)
{
	static int timeout;

	if (what == WDIOC_GETSUPPORT)
		((struct watchdog_info *)arg)->options = WDIOF_MAGICCLOSE;
	else if (what == WDIOC_SETTIMEOUT)
		timeout = *(int *)arg;
	else if (what == WDIOC_GETTIMEOUT)
		*(int *)arg = timeout;
	else if (what == WDIOC_KEEPALIVE)
		note("feed");
	return 0;
}

const struct watchdog_system *
no_system(void)
{
	static struct watchdog_system s = { .open = mock_open,
		.ioctl = mock_ioctl };

	s.root = folder();
	return &s;
}
