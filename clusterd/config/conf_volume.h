/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides whether the device of an entry of filesystems holds that entry's
 * volume: device names can change at each boot.  A node records the UUID and
 * the lock table of each entry's volume in its state folder.  The first rule
 * that applies decides:
 *
 * conf_volume.1  UUID= and LABEL= name the volume itself.
 * conf_volume.2  The recorded volume is accepted.
 * conf_volume.3  Another entry's volume is refused.  That entry's tag or record
 *     identifies the volume; otherwise its name in the lock table does.
 * conf_volume.4  Any volume is accepted if there is no record for the entry's
 *     present device.
 * conf_volume.5  A successor of the recorded volume has its UUID, or the
 *     entry's name.  It is accepted unless another disk has the recorded one.
 *
 * These functions read disks, so the parent calls them only in a child.
 */

#ifndef CONF_VOLUME_H
#define CONF_VOLUME_H

#include "conf.h"
#include "host/volume_id.h"

enum volume_use {
	VOLUME_TO_MOUNT,	/* records the volume */
	VOLUME_TO_INSPECT,	/* records nothing */
	VOLUME_TO_FORMAT	/* the new volume is a successor */
};

/*
 * Sets path to the entry's device, which may hold no volume.  Returns false and
 * a message if that device cannot be read, or must not be used.
 */
bool	 conf_volume_find(const struct conf *, const struct conf_fs *,
	    const char *statedir, enum volume_use, char path[PATH_MAX],
	    char why[VOLUME_WHY]);

#endif /* CONF_VOLUME_H */
