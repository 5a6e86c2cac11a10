/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The questions of M_SHOW that mounts ask for the sake of file servers. */

#ifndef IPC_SHARES_H
#define IPC_SHARES_H

/*
 * Has the rows of "fs".  The mounts of a daemon that answers this question know
 * the common source (libgfs/cmd/mount_source.h).
 */
#define SHOW_SOURCES	"fs-sources"

#endif /* IPC_SHARES_H */
