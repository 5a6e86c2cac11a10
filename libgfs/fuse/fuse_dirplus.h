/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* READDIRPLUS.  See fuse_dirplus.c. */

#ifndef GFS_FUSE_DIRPLUS_H
#define GFS_FUSE_DIRPLUS_H

#include "fuse_req.h"

/* Serves the request, after the access check. */
void	 fuse_dirplus(fuse_req_t, fuse_ino_t, size_t, off_t, uint64_t handle);
/* The kernel has sent FORGET for an id without a node. */
void	 fuse_dirplus_forgotten(uint64_t id);

#endif /* GFS_FUSE_DIRPLUS_H */
