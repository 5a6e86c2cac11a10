/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/reboot.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "reboot.h"

#define INITIAL_PID_NS 0xeffffffcU /* its inode number, fixed by the kernel */

static bool
owns_machine(void)
{
	struct stat st;

	if (stat("/proc/self/ns/pid", &st) == 0)
		return st.st_ino == INITIAL_PID_NS;
	/* The kernel may be built without PID namespaces. */
	return errno == ENOENT && stat("/proc/self/ns", &st) == 0;
}

int
reboot_open(const char *root)
{
	char path[PATH_MAX];

	if (!owns_machine())
		return open("/dev/null", O_RDONLY | O_CLOEXEC);
	(void)snprintf(path, sizeof(path), "%s/proc/sysrq-trigger", root);
	return open(path, O_WRONLY | O_CLOEXEC);
}

bool
reboot_now(int trigger, bool fallback)
{
	if (write(trigger, "b", 1) == 1)
		return true;
	if (errno != EBADF)
		log_warn("/proc/sysrq-trigger");
	/* This comes second, since it waits for device drivers. */
	if (fallback && reboot(RB_AUTOBOOT) == -1)
		log_warn("reboot");
	return false;
}
