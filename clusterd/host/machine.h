/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Identifies this machine by its machine-id and its DMI UUID.  The UUID differs
 * between clones of a virtual machine, and is the only stable part where /etc
 * is recreated at boot.  Also detects virtual machines, which can be paused.
 */

#ifndef MACHINE_H
#define MACHINE_H

#include "base/compat.h"

#define MACHINE_MAX	256

/* Returns the length of the identifier in buf, or 0 if there is none. */
size_t	 machine_identity(char buf[MACHINE_MAX]);
/* Its CRC-32, which journals record (libgfs/journal/mmp.c); 0: none. */
uint32_t machine_number(void);

/* root: "", or the folder in which a test has /proc and /sys. */
bool	 machine_is_virtual(const char *root);

#endif /* MACHINE_H */
