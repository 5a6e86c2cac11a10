/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Closes untrusted connections in worker processes.  Before Linux 6.16 any
 * client can send a descriptor whose close blocks indefinitely, such as a
 * socket with SO_LINGER.  Closing the connection closes queued descriptors too.
 * So we also peek at each packet before reading it.
 */

#ifndef CLOSER_H
#define CLOSER_H

#include "ipc/msg.h"

/*
 * Starts the workers as user in dir, if the kernel needs them or `always` is
 * set.  Call before entering the sandbox.  0, or -1 with errno.
 */
int	 closer_start(const char *user, const char *dir, bool always);
/* True if the next packet carries a descriptor: close, do not read. */
bool	 closer_has_fd(int fd);
/* Like close(2), but never blocks. */
void	 closer_close(int fd);
/* Both functions, for untrusted connections; NULL if not needed. */
const struct msg_guard *closer_guard(void);

#endif /* CLOSER_H */
