/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Fence devices and levels that reserve disks; in conf_check_fence.c. */

#ifndef CONF_STORAGE_H
#define CONF_STORAGE_H

#include "conf.h"

/* The option "devices" of such a device; NULL if it is unset or in a file. */
const char *conf_storage_disks(const struct conf_device *);
/* Does the level fence by reservations alone? */
bool	 conf_is_storage_level(const struct conf *, const struct conf_level *);

#endif /* CONF_STORAGE_H */
