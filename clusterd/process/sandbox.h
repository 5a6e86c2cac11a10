/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What the engine may ask of the kernel once it faces the network, and the
 * qdevice process once it reads a disk or hears a witness: a list of system
 * calls; any other ends the process at once, and the parent says so.  Other
 * processes have a list, too.
 */

#ifndef SANDBOX_H
#define SANDBOX_H

#include "base/compat.h"

/*
 * For the engine: descriptors it was given can be read, written, waited for
 * and passed; nothing can be opened, connected, executed or forked.
 * Returns 0, or -1 with errno; the caller must not go on then.
 */
int	 sandbox_engine(void);
/*
 * For the qdevice process: the same, and blocks of a file can be read, written
 * and locked; with a network, sockets of the Internet can be made, too.
 */
int	 sandbox_qdevice(bool network);
/*
 * For the process that serves metrics: as the engine, and with what libevent and
 * libclusterd do with a connection that they are given.
 */
int	 sandbox_metrics(void);
/*
 * For the parser and the log process: the descriptors that they hold can be read, and
 * this one written.  Anything else is refused.
 */
int	 sandbox_pipe(int out);
/*
 * For the state and history processes: open files can be read, written and synced, and
 * messages exchanged.  Anything else is refused.
 */
int	 sandbox_store(void);
/*
 * For the process of a mount, with all its threads: blocks can be read and
 * written, and files opened to read.  Anything else is refused and ends
 * nothing: a library that tries something new shall not cost a node's files.
 */
int	 sandbox_mount(void);
/* The same, and threads can be started, but no process. */
int	 sandbox_mount_threads(void);
/*
 * For gfs-prober: threads can be started, and files opened only with O_PATH, so
 * their attributes can be read, but no contents.  Anything else is refused.
 */
int	 sandbox_prober(void);
/*
 * For clusterd-kdlm: as the engine, and folders can be made and removed, and files
 * opened that are there.  The end of this process restarts the machine, so anything
 * else ends nothing.  It is refused as by a kernel that does not have it (ENOSYS): a C
 * library that prefers a newer call then takes the older one, which is on the list.
 * After any other error it would give up.
 */
int	 sandbox_kdlm(void);
/*
 * For clusterd-corosync: as the engine, and files can be created and removed, so call
 * it after a chroot(2).  Other calls fail with ENOSYS, because a newer libqb may try them.
 */
int	 sandbox_gateway(void);
/*
 * For clusterd-capture: what it has can be read, and only these few descriptors be
 * written to.  Anything else is refused.
 */
int	 sandbox_capture(const int *out, size_t n);

#endif /* SANDBOX_H */
