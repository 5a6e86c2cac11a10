/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads a device's signatures and topology with libblkid. */

#ifndef GFS_MKFS_PROBE_H
#define GFS_MKFS_PROBE_H

#include "libgfs/env/dev.h"

struct probe {
	char		 contents[80];	/* a phrase; "": the device is blank */
	bool		 recognized;	/* the contents have a signature */
	bool		 is_file;
	/* Bytes; 0 if unknown. */
	unsigned long	 physical_sector, minimum_io, optimal_io;
};

/* Both run in a fiber, and return 0 or an errno; dev is open on the path. */
int	 probe_device(const char *path, struct dev *, struct probe *);
/* Zeroes the start of the device and all signatures, and flushes. */
int	 probe_wipe(const char *path, struct dev *);

#define EMPTY_TABLE_TEXT \
	"%s has an empty partition table beside the volume, and a new " \
	"partition would destroy the volume: remove the table with " \
	"wipefs --offset"

/* Is there a volume, a table without partitions, and no other signature? */
bool	 probe_is_volume_with_empty_table(const char *path);

#endif /* GFS_MKFS_PROBE_H */
