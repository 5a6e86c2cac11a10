/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What a configuration names that runs as root here, or lets somebody in: programs,
 * their options and plugs, users, groups, disks, mount points, secrets, ports and
 * addresses.  An engine that was taken over could have any text agreed on; so all of that
 * must stand in a file that an administrator has put on this machine, or signed.
 */

#ifndef CONF_TRUST_H
#define CONF_TRUST_H

#include "conf.h"

/* Does one of own (n of them, NULLs are left out, the first is in force) name all of it?
   Else path says what is new: "fencing.devices.pdu". */
bool	 conf_trusted(const struct conf *now, const struct conf *const *own,
    unsigned n, char *path, size_t size);
/* Do both run the same program, with the same options, as the same user? */
bool	 conf_same_program(const struct conf_device *, const struct conf_device *);

#endif /* CONF_TRUST_H */
