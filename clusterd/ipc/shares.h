/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The parts of the client protocol that mounts use for file servers. */

#ifndef IPC_SHARES_H
#define IPC_SHARES_H

/*
 * Has the rows of "fs".  The mounts of a daemon that answers this question know
 * the common source (libgfs/cmd/mount_source.h).
 */
#define SHOW_SOURCES	"fs-sources"

/* Set in the pid of a file lock that the kernel's NFS server has requested. */
#define PID_NFS_CLIENT	0x80000000U
/*
 * For administrators, with the argument "NODE INODE LOCKSPACE".  The parent of
 * the node with that id expires one NFS client that has a lock on the file and
 * has lost its lease.  Fails if there is no such client.
 */
#define SHOW_EXPIRE	"lock-expire"

#endif /* IPC_SHARES_H */
