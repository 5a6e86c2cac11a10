/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reboots the machine at once, without syncing.  sysrq ignores namespaces, so
 * only a process in the initial PID namespace uses it.  In any other, reboot(2)
 * terminates just that namespace.
 */

#ifndef REBOOT_H
#define REBOOT_H

#include "base/compat.h"

/*
 * Opens the sysrq trigger; -1 with errno.  In a container the descriptor is a
 * substitute that refuses writes.  root is "", or a test's folder with /proc.
 */
int	 reboot_open(const char *root);
/* Uses the trigger, which may be -1, then with fallback also reboot(2). */
bool	 reboot_now(int trigger, bool fallback);

#endif /* REBOOT_H */
