/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "conf_key.h"

static const char *
find_option(const struct conf_device *d, const char *name)
{
	unsigned i;

	for (i = 0; i < d->noptions; i++)
		if (strcmp(d->options[i].name, name) == 0)
			return d->options[i].value;
	return NULL;
}

uint32_t
conf_key_generate(const char *cluster, uint16_t node)
{
	uint32_t sum = 0;

	for (const char *c = cluster; *c != '\0'; c++)
		sum = (sum * 31 + (unsigned char)*c) & 0x7fff;
	/* No leading zero: agents compare the key as text with the disk's. */
	return (sum | 0x8000) << 16 | node;
}

bool
conf_key_of(const char *cluster, const struct conf_device *d, uint16_t node,
    char key[CONF_KEY_LEN])
{
	int t = conf_device_target(d, node);

	if (t == -1 || find_option(d, "key") != NULL ||
	    find_option(d, "plug") != NULL || find_option(d, "port") != NULL)
		return false;
	if (d->targets[t].port[0] != '\0') {
		(void)strlcpy(key, d->targets[t].port, CONF_KEY_LEN);
		return true;
	}
	(void)snprintf(key, CONF_KEY_LEN, "%08x",
	    conf_key_generate(cluster, node));
	return true;
}

void
conf_key_command(const struct conf *c, const struct conf_device *d,
    uint16_t node, const char *disk, char *text, size_t size)
{
	const char *disks = find_option(d, "devices");
	bool scsi = strcmp(conf_agent_name(d), "fence_scsi") == 0, one;
	char key[CONF_KEY_LEN] = "KEY";

	if (d->driver == DRIVER_RESERVATION) {
		(void)snprintf(text, size, "clusterd-reserve register %s %u %s",
		    c->cluster, node, disk);
		return;
	}
	(void)conf_key_of(c->cluster, d, node, key);
	one = disks != NULL && disks[0] != '\0' && strchr(disks, ',') == NULL;
	(void)snprintf(text, size, "%s -o -I -S %s -d %s",
	    scsi ? "sg_persist -n" : "mpathpersist", key, one ? disks : "DISK");
}
