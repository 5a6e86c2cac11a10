/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Checks the privileged parts of a new configuration: programs, their options
 * and plugs, users, groups, disks, mount points, services, secrets, ports,
 * addresses and the recipients of alerts.
 * A compromised engine could get any text committed, so these parts must appear
 * in a file that an administrator has installed on this machine or signed.
 */

#ifndef CONF_TRUST_H
#define CONF_TRUST_H

#include "conf.h"

/*
 * True if each privileged item of now is in one of the n configurations of own
 * (the first is the active one; NULLs are skipped).  Otherwise path names the
 * new item, such as "fencing.devices.pdu".
 */
bool	 conf_trusted(const struct conf *now, const struct conf *const *own,
    unsigned n, char *path, size_t size);
/* Do both run the same program, with the same options, as the same user? */
bool	 conf_same_program(const struct conf_device *,
	    const struct conf_device *);

#endif /* CONF_TRUST_H */
