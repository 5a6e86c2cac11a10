/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The units and drop-ins with which the generator guards a service. */

#ifndef SERVICE_GUARD_H
#define SERVICE_GUARD_H

#include "volumes/mount_points.h"

/* Writes to the current directory.  A guard that exists already stays. */
bool	 guard_write(const struct conf_service *, const struct mount_points *);

#endif /* SERVICE_GUARD_H */
