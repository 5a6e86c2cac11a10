/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* How clusterd has mount.gfs parse the options of a volume, without a mount. */

#ifndef MOUNT_CHECK_H
#define MOUNT_CHECK_H

/* The only argument; the options follow it directly. */
#define MOUNT_CHECK	"--check-options="
/* The exit status for bad options.  No earlier mount.gfs uses it. */
#define MOUNT_CHECK_BAD	65

#endif /* MOUNT_CHECK_H */
