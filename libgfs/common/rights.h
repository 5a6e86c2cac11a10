/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Permission checks.  The rules are in rights.c.
 */

#ifndef GFS_RIGHTS_H
#define GFS_RIGHTS_H

#include "base/compat.h"

struct acl;
struct stat;

/* The inode fields that permissions depend on.  mode includes the type. */
struct perms {
	uint32_t	 mode, uid, gid;
	const struct acl *acl;		/* or NULL */
};

struct id_range {
	uint32_t	 first, count;
};

/* Only for CRED_SHOWN are the groups and capabilities more than assumed. */
enum cred_origin {
	CRED_SHOWN,
	CRED_BORROWED,	/* the task acts with other credentials than its own */
	CRED_NFSD,	/* so does a thread of the kernel's NFS server */
	CRED_UNSEEN	/* the task may be of either kind */
};

/* The credentials of a caller. */
struct rights_cred {
	uint32_t	 uid, gid;
	bool		 noatime;	/* it reads with O_NOATIME */
	bool		 keeps_setgid;	/* says the kernel, for a new ACL */
	/*
	 * Loads the fields below, at most once, when a check needs them.  NULL
	 * if they are loaded.
	 */
	void		(*load)(struct rights_cred *);
	uint32_t	*groups;	/* supplementary groups */
	size_t		 ngroups;
	uint64_t	 caps;		/* 1 << CAP_... */
	/* The ids that are mapped in the caller's user namespace. */
	struct id_range	*uids, *gids;
	size_t		 nuids, ngids;
	enum cred_origin origin;
};

#define MAY_READ	4
#define MAY_WRITE	2
#define MAY_EXEC	1	/* for a directory: search */
#define MAY_APPEND	8	/* gfs_access() only, with MAY_WRITE */

/* want is a mask of MAY_*.  Returns 0 or EACCES. */
int	 rights_access(struct rights_cred *, const struct perms *,
	    unsigned want);
/* May the caller remove ip from dir, given write permission on dir? */
int	 rights_sticky(struct rights_cred *, const struct perms *dir,
	    const struct perms *ip);
/* May the caller make a hard link to the inode?  0 or EPERM. */
int	 rights_link(struct rights_cred *, const struct perms *);
/* May the caller set these attributes (GFS_SET_*)?  0, EACCES or EPERM. */
int	 rights_change(struct rights_cred *, const struct perms *,
	    unsigned mask, const struct stat *);
/* The mode that results from a permitted chmod(2). */
uint32_t rights_mode(struct rights_cred *, const struct perms *,
	    unsigned mask, const struct stat *);
/* The set-id bits that a change clears.  For a write, pass GFS_SET_SIZE. */
uint32_t rights_setid_cleared(struct rights_cred *, const struct perms *,
	    unsigned mask);

enum cred_origin rights_origin(struct rights_cred *);
bool	 rights_in_group(struct rights_cred *, uint32_t gid);
/* Is the caller the owner, or does it have CAP_FOWNER? */
bool	 rights_is_owner(struct rights_cred *, const struct perms *);
/* May the caller change user.* attributes?  0, EACCES or EPERM. */
int	 rights_user_attr(struct rights_cred *, const struct perms *);
/* Does the caller have the capability for the inode (NULL: system-wide)? */
bool	 rights_capable(struct rights_cred *, const struct perms *,
	    unsigned cap);

#endif /* GFS_RIGHTS_H */
