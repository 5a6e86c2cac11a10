/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps programs from writing into the folder of a volume that is not mounted.
 *
 * systemd takes any mount on the folder for the volume, and would start the
 * services that wait for it.  So under systemd an empty folder is made
 * immutable, which outlasts an unmount and a reboot.  Other folders get a
 * cover: a FUSE mount without a server, which fails with ENOTCONN until
 * mount.gfs replaces it.  Another file system's mount is never opened or
 * flagged; it gets a cover, unless it is an automount point.
 *
 * No function sends a request to a volume, which might not answer.
 */

#ifndef COVER_H
#define COVER_H

#include <limits.h>

#include "config/conf.h"

/* The uppermost mount on a folder. */
enum cover_top {
	TOP_OTHER,	/* none, or not ours */
	TOP_COVER,
	TOP_VOLUME	/* also a dead one */
};

/* The result of the last attempt to protect a folder. */
enum cover_result {
	COVER_FAILED = -1,
	COVER_LASTING,	/* it needs no mount */
	COVER_MOUNTED	/* any program may unmount that */
};

/* Does the daemon mount this volume by itself? */
bool	 cover_wanted(const struct conf_fs *);
/* Returns the name in the mount table, which the other functions need. */
void	 cover_resolve(const char *mount, char dir[PATH_MAX]);
/* True if the path has a symbolic link not owned by root; none is followed. */
bool	 cover_untrusted(const char *mount);
enum cover_top cover_top(const char *dir);
void	 cover_make_folders(const char *mount);
/* Makes the folder and protects it.  A failure sets errno. */
enum cover_result cover_put(const struct conf_fs *, bool systemd);
/* Keeps the folder protected when its dead volume is detached; Linux 6.5. */
void	 cover_put_beneath(const char *dir);
void	 cover_remove(const char *dir, bool systemd);
/* Are there files in the folder, beneath our mounts? */
bool	 cover_hides(const char *dir);
/* Under systemd: is the folder protected after an unmount? */
bool	 cover_outlasts_unmount(const char *dir);

#endif /* COVER_H */
