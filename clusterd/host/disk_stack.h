/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the whole disks beneath block devices: through partitions, the device
 * mapper, md and loop devices.  Only sysfs is read, so no disk can block this.
 */

#ifndef DISK_STACK_H
#define DISK_STACK_H

#include <sys/types.h>

#include "base/compat.h"

struct stack_disk {
	char	 name[32];	/* the kernel's, such as sdb */
	char	 id[256];	/* WWID, or the file of a loop device; or "" */
	bool	 vague;		/* its WWID cannot be read */
	unsigned group;		/* the same for the paths of a multipath map */
};

/* Starts zeroed. */
struct disk_stack {
	const char	*sysfs;		/* NULL: /sys */
	/* Optional: gets each folder in sysfs; false skips that device. */
	bool		(*visit)(const char *dir, bool multipath, void *arg);
	void		*arg;
	bool		 partial;	/* some disks could not be found */
	bool		 vague;		/* a disk is */
	unsigned	 n;
	struct stack_disk *disks;
};

/* The block device that a path leads to, or 0. */
dev_t	 disk_stack_device(const char *path);
/* Adds the disks of a device.  Returns false if the stack is partial. */
bool	 disk_stack_add(struct disk_stack *, dev_t);
/* A disk of the first stack that none of the n others has, or NULL. */
const struct stack_disk *disk_stack_find_extra(const struct disk_stack *,
	    const struct disk_stack *const *, unsigned n);
void	 disk_stack_free(struct disk_stack *);

#endif /* DISK_STACK_H */
