/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds a setting with which the kernel fails a disk's requests while the array
 * is away, instead of queueing them.  No disk can block this.
 */

#ifndef DISK_QUEUE_H
#define DISK_QUEUE_H

#include <sys/types.h>

#include "base/compat.h"

#define QUEUE_CAUSE	128
#define QUEUE_REMEDY	255

/*
 * Describes the first such setting at or beneath the device, or returns false
 * with an empty cause.  sysfs is NULL for /sys.  Only root sees multipath maps.
 */
bool	 disk_queue_find_limit(const char *sysfs, dev_t,
	    char cause[QUEUE_CAUSE]);
/* The remedy for a cause, which may come from another process or release. */
void	 disk_queue_advise(const char *cause, char remedy[QUEUE_REMEDY]);

#endif /* DISK_QUEUE_H */
