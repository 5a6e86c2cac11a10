/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares the disks of a volume with the option "devices" of fence_scsi and
 * fence_mpath, as this machine resolves both.
 */

#ifndef FENCE_DISKS_H
#define FENCE_DISKS_H

#include "config/conf.h"
#include "host/disk_stack.h"
#include "ipc/coverage.h"

struct fence_disks;

/* Resolves the lists.  NULL if no fence device reserves disks. */
struct fence_disks *fence_disks_new(const struct conf *);
void	 fence_disks_free(struct fence_disks *);	/* NULL is fine */
/* Judges the volume that is named in fs, on a device; 0 is no block device. */
void	 fence_disks_judge(const struct fence_disks *, dev_t,
	    struct coverage *);
/* Does the new file take a volume out of a fence?  May read all disks. */
bool	 fence_disks_refuse(const struct conf *old, const struct conf *now,
	    uint16_t self, char *why, size_t size);

#endif /* FENCE_DISKS_H */
