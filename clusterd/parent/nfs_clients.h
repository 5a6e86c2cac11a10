/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The kernel's NFS server keeps the state of a client whose lease has run out,
 * as a "courtesy", until a request conflicts with one of its locks.  The server
 * sees only conflicts in the kernel's own lists, which lack the locks of shared
 * volumes.  So mounts report their conflicts (libgfs/fuse/fuse_nfs.h).
 *
 * The server lists the files on which a client has locks, but not the bytes.
 */

#ifndef NFS_CLIENTS_H
#define NFS_CLIENTS_H

#include <sys/types.h>

#include "base/compat.h"

/*
 * Expires one courtesy client that has a lock on this file; false if there is
 * none.  Blocks until the server has closed the client's files.
 */
bool	 nfs_expire_holder(dev_t, uint64_t inode);

#endif /* NFS_CLIENTS_H */
