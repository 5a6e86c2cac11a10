/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The folder in /run in which the gateway creates its clients' ring
 * buffers.  It is also the gateway's root directory.
 */

#ifndef SHM_FOLDER_H
#define SHM_FOLDER_H

#include "base/compat.h"

#define SHM_FOLDER_LEN	64

/*
 * Removes the folders of gateways that have exited, and creates one that uid
 * owns.  path names it both inside and outside of a chroot(2) to it.  Fatal on
 * failure.
 */
void	 shm_folder_create(uid_t, char path[SHM_FOLDER_LEN]);

#endif /* SHM_FOLDER_H */
