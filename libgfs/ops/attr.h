/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Permission checks under the glock. */

#ifndef GFS_ATTR_H
#define GFS_ATTR_H

#include "libgfs/common/fs.h"

/* The kind of check that the kernel has made; see attr.c. */
enum attr_check {
	CHECK_ACCESS,	/* of mode bits or the ACL: A2 */
	CHECK_OWNER,	/* of ownership: A4 */
	CHECK_CHANGE	/* of ownership, under its inode lock: A5 */
};

/*
 * Checks the permissions of the caller against these locked inodes.  0,
 * EACCES or EPERM.
 */
int	 attr_may(const struct ginode *, unsigned want);	/* MAY_... */
int	 attr_may_remove(const struct ginode *dir, const struct ginode *);
int	 attr_may_link(const struct ginode *);
/* The mode of a new file: S_ISGID stays only for one of the caller's groups. */
uint32_t attr_new_mode(const struct ginode *dir, uint32_t mode);
/* The caller's credentials, if the inode needs a new check; or NULL. */
struct rights_cred *attr_in_doubt(const struct ginode *, enum attr_check);
struct perms perms_of(const struct ginode *);
/* Under the glock: records a new mode, owner or group that needs a proof. */
void	 attr_note_mode(struct ginode *);
/* The change since that call, under the same EX, needs no proof (A2). */
void	 attr_adopt_mode(struct ginode *);
/* Before a write, under the same lock in EX: clears the set-ID bits. */
int	 attr_end_setid(struct ginode *);

#endif /* GFS_ATTR_H */
