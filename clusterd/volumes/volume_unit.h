/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Controls a volume's mount unit with systemctl(1), which may block. */

#ifndef VOLUME_UNIT_H
#define VOLUME_UNIT_H

#include "base/compat.h"

#define UNIT_MAX	256

/* As systemd-escape --path --suffix=mount.  False: the name is too long. */
bool	 unit_name(const char *dir, char name[UNIT_MAX]);
/*
 * Has systemd stop the services that require the volume, unmount it, and start
 * them after its next mount.  The volume was lost age_us ago.  Only the
 * daemon waits for the unmount: systemd limits the time of ExecStopPost.  A
 * failure is printed.
 */
bool	 unit_restart(const char *dir, uint64_t age_us, bool in_daemon);
/* Names the units that systemd has refused to start in the last hour. */
bool	 unit_list_refused(const char *dir, char *text, int size);
/*
 * Before the unit is removed: its waiting services would start without it.  A
 * failure is printed.
 */
bool	 unit_cancel(const char *dir);
bool	 unit_reload_all(void);
bool	 unit_has_systemd(void);
/* Is the machine shutting down? */
bool	 unit_system_stops(void);

#endif /* VOLUME_UNIT_H */
