/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Our own checker as a judge of volumes, which also shows its false alarms. */

#ifndef REGRESS_VOLUME_CHECK_H
#define REGRESS_VOLUME_CHECK_H

/* Fails the test if the checker finds damage; journals may be dirty. */
void	 vol_check(const char *path);

#endif /* REGRESS_VOLUME_CHECK_H */
