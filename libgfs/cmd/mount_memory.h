/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The default size of a mount's cache.  Call these before the sandbox. */

#ifndef GFS_MOUNT_MEMORY_H
#define GFS_MOUNT_MEMORY_H

#include <stddef.h>

/* The size that every mount gets; it also limits dirty data and locks. */
size_t	 memory_base_cache(void);
/* Claims a share of the memory until the process exits; returns bytes or 0. */
size_t	 memory_claim_cache(void);

#endif /* GFS_MOUNT_MEMORY_H */
