/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The nodes' keys for SCSI-3 persistent reservations.
 */

#ifndef CONF_KEY_H
#define CONF_KEY_H

#include "conf.h"

#define CONF_KEY_LEN (CONF_NAME_MAX + 1)

/* A generated key: 16 bits for the cluster, then the node id. */
uint32_t conf_key_generate(const char *cluster, uint16_t node);
/*
 * Returns the node's unique key: the target's port if set, else a value made
 * from the cluster name and node id, as the agents do under corosync.  False if
 * a device option sets the key.
 */
bool	 conf_key_of(const char *cluster, const struct conf_device *,
	    uint16_t node, char key[CONF_KEY_LEN]);
/* Formats the command that registers the node's key; an agent has its disks. */
void	 conf_key_command(const struct conf *, const struct conf_device *,
	    uint16_t node, const char *disk, char *text, size_t size);

#endif /* CONF_KEY_H */
