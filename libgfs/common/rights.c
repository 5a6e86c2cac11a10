/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The permission rules of Linux's local file systems, as pure functions of the
 * caller and the inode.  attr.c decides when to apply them.
 *
 * rights.1  Only one class of mode bits applies (owner, else group, else
 *           others), even if another class allows more.
 * rights.2  A capability applies to inodes whose owner and group are mapped in
 *           the caller's user namespace.
 * rights.3  Setting the mode or the times needs ownership or CAP_FOWNER.
 *           Setting both times to now needs only write permission.
 * rights.4  The owner may change a file's group to one of the owner's groups.
 *           Any other chown(2) needs CAP_CHOWN.
 * rights.5  Changing the size needs write permission, or a descriptor that is
 *           open for writing.
 * rights.6  Setting S_ISGID needs membership in the group, or CAP_FSETID.
 * rights.7  Set-id bits are cleared when the owner or group is set, and when a
 *           caller without CAP_FSETID changes the contents.  So any caller may
 *           clear them, in a request that changes nothing else.
 * rights.8  Removing an entry of a sticky directory needs ownership of the
 *           inode or of the directory, or CAP_FOWNER.
 * rights.9  A hard link needs ownership, or read and write permission on a
 *           regular file without set-id bits, as with fs.protected_hardlinks.
 * rights.10  Changing user.* attributes needs write permission; on a sticky
 *            directory it also needs ownership.
 */

#include <sys/stat.h>

#include <linux/capability.h>

#include <errno.h>

#include "libgfs/format/acl.h"
#include "gfs.h"
#include "rights.h"

#define SETID (S_ISUID | S_ISGID)
#define TIMES (GFS_SET_ATIME | GFS_SET_MTIME)
#define NOW   (GFS_SET_ATIME_NOW | GFS_SET_MTIME_NOW)

static void
load_cred(struct rights_cred *w)
{
	void (*load)(struct rights_cred *) = w->load;

	w->load = NULL;
	if (load != NULL)
		load(w);
}

enum cred_origin
rights_origin(struct rights_cred *w)
{
	load_cred(w);
	return w->origin;
}

static bool
is_mapped(const struct id_range *r, size_t n, uint32_t id)
{
	for (size_t i = 0; i < n; i++)
		if (id >= r[i].first && id - r[i].first < r[i].count)
			return true;
	return false;
}

/* rights.2 */
static bool
has_capability(struct rights_cred *w, const struct perms *p, unsigned cap)
{
	load_cred(w);
	return (w->caps >> cap & 1) != 0 &&
	    is_mapped(w->uids, w->nuids, p->uid) &&
	    (cap == CAP_FOWNER || is_mapped(w->gids, w->ngids, p->gid));
}

bool
rights_in_group(struct rights_cred *w, uint32_t gid)
{
	if (gid == w->gid)
		return true;
	load_cred(w);
	for (size_t i = 0; i < w->ngroups; i++)
		if (w->groups[i] == gid)
			return true;
	return false;
}

static bool
has_owner_rights(struct rights_cred *w, const struct perms *p)
{
	return w->uid == p->uid || has_capability(w, p, CAP_FOWNER);
}

/* rights.1 with an ACL, for a caller other than the owner. */
static bool
acl_allows(struct rights_cred *w, const struct perms *p, unsigned want)
{
	const struct acl *acl = p->acl;
	const struct acl_entry *e;
	unsigned mask = p->mode >> 3;
	bool member = false;

	for (e = acl->e; e < acl->e + acl->n; e++) {
		if (e->tag == ACL_T_USER && e->id == w->uid)
			return (want & ~(e->perm & mask)) == 0;
		if ((e->tag != ACL_T_OWNING_GROUP && e->tag != ACL_T_GROUP) ||
		    !rights_in_group(w, e->tag == ACL_T_GROUP ? e->id : p->gid))
			continue;
		member = true;
		if ((want & ~(unsigned)e->perm) == 0)
			return (want & ~mask) == 0;
	}
	return !member && (want & ~p->mode) == 0;
}

/* rights.1 */
static bool
has_permission(struct rights_cred *w, const struct perms *p, unsigned want)
{
	uint32_t bits = p->mode;

	if (w->uid == p->uid)
		bits >>= 6;
	else if (p->acl != NULL && (bits & S_IRWXG) != 0)
		return acl_allows(w, p, want);
	/* Load the caller's groups only if they affect the result. */
	else if (((bits ^ bits >> 3) & want) != 0 && rights_in_group(w, p->gid))
		bits >>= 3;
	return (want & ~bits) == 0;
}

int
rights_access(struct rights_cred *w, const struct perms *p, unsigned want)
{
	if (has_permission(w, p, want))
		return 0;
	if (S_ISDIR(p->mode) ? (want & MAY_WRITE) == 0 : want == MAY_READ)
		if (has_capability(w, p, CAP_DAC_READ_SEARCH))
			return 0;
	/* CAP_DAC_OVERRIDE cannot execute a file without any execute bit. */
	if (!S_ISDIR(p->mode) && (want & MAY_EXEC) != 0 &&
	    (p->mode & (S_IXUSR | S_IXGRP | S_IXOTH)) == 0)
		return EACCES;
	return has_capability(w, p, CAP_DAC_OVERRIDE) ? 0 : EACCES;
}

/* rights.8 */
int
rights_sticky(struct rights_cred *w, const struct perms *dir,
    const struct perms *ip)
{
	if ((dir->mode & S_ISVTX) == 0 || w->uid == dir->uid)
		return 0;
	return has_owner_rights(w, ip) ? 0 : EPERM;
}

/* rights.9 */
int
rights_link(struct rights_cred *w, const struct perms *p)
{
	if (has_owner_rights(w, p))
		return 0;
	if (!S_ISREG(p->mode) || (p->mode & S_ISUID) != 0 ||
	    (p->mode & (S_ISGID | S_IXGRP)) == (S_ISGID | S_IXGRP))
		return EPERM;
	return rights_access(w, p, MAY_READ | MAY_WRITE) == 0 ? 0 : EPERM;
}

/* rights.4 */
static bool
may_chown(struct rights_cred *w, const struct perms *p, unsigned mask,
    const struct stat *st)
{
	bool own = w->uid == p->uid;

	if ((mask & GFS_SET_UID) != 0 && !(own && st->st_uid == p->uid) &&
	    !has_capability(w, p, CAP_CHOWN))
		return false;
	return (mask & GFS_SET_GID) == 0 ||
	    (own && (st->st_gid == p->gid || rights_in_group(w, st->st_gid))) ||
	    has_capability(w, p, CAP_CHOWN);
}

/* rights.7: does the request only clear set-id bits? */
static bool
only_clears_setid(const struct perms *p, unsigned mask, const struct stat *st)
{
	uint32_t old = p->mode & ALLPERMS, new = st->st_mode &ALLPERMS;

	return (mask & ~(unsigned)GFS_SET_SIZE) == GFS_SET_MODE &&
	    (new | SETID) == (old | SETID) && new != old && (new & ~old) == 0;
}

/* rights.3 */
static int
may_set_times(struct rights_cred *w, const struct perms *p, unsigned mask)
{
	if ((mask & (TIMES | NOW)) == 0 || has_owner_rights(w, p))
		return 0;
	return (mask & NOW) == NOW ? rights_access(w, p, MAY_WRITE) : EPERM;
}

int
rights_change(struct rights_cred *w, const struct perms *p, unsigned mask,
    const struct stat *st)
{
	int error = 0;

	/* rights.5 */
	if ((mask & (GFS_SET_SIZE | GFS_SET_OPEN)) == GFS_SET_SIZE)
		error = rights_access(w, p, MAY_WRITE);
	/* A truncation includes its update of mtime. */
	if ((mask & GFS_SET_SIZE) != 0 && (mask & NOW) == GFS_SET_MTIME_NOW)
		mask &= ~(unsigned)(GFS_SET_MTIME | GFS_SET_MTIME_NOW);
	if (error == 0 && !may_chown(w, p, mask, st))
		error = EPERM;
	if (error == 0 && (mask & GFS_SET_MODE) != 0 &&
	    !only_clears_setid(p, mask & ~(unsigned)GFS_SET_OPEN, st) &&
	    !has_owner_rights(w, p))
		error = EPERM;
	return error != 0 ? error : may_set_times(w, p, mask);
}

/* rights.6 */
uint32_t
rights_mode(struct rights_cred *w, const struct perms *p, unsigned mask,
    const struct stat *st)
{
	uint32_t mode = st->st_mode & ALLPERMS;
	uint32_t gid = mask & GFS_SET_GID ? st->st_gid : p->gid;

	if ((mode & S_ISGID) != 0 && !rights_in_group(w, gid) &&
	    !has_capability(w, p, CAP_FSETID))
		mode &= ~(uint32_t)S_ISGID;
	return mode;
}

/* rights.7 */
uint32_t
rights_setid_cleared(struct rights_cred *w, const struct perms *p,
    unsigned mask)
{
	uint32_t lost = p->mode & SETID;

	if (lost == 0 || S_ISDIR(p->mode) ||
	    (mask & (GFS_SET_UID | GFS_SET_GID | GFS_SET_SIZE)) == 0)
		return 0;
	if ((mask & (GFS_SET_UID | GFS_SET_GID)) == 0 &&
	    has_capability(w, p, CAP_FSETID))
		return 0;
	/* Without S_IXGRP, S_ISGID grants no privilege. */
	if ((lost & S_ISGID) != 0 && (p->mode & S_IXGRP) == 0 &&
	    (rights_in_group(w, p->gid) || has_capability(w, p, CAP_FSETID)))
		lost &= ~(uint32_t)S_ISGID;
	return lost;
}

bool
rights_is_owner(struct rights_cred *w, const struct perms *p)
{
	return has_owner_rights(w, p);
}

/* rights.10 */
int
rights_user_attr(struct rights_cred *w, const struct perms *p)
{
	if (S_ISDIR(p->mode) && (p->mode & S_ISVTX) != 0 &&
	    !has_owner_rights(w, p))
		return EPERM;
	return rights_access(w, p, MAY_WRITE);
}

bool
rights_capable(struct rights_cred *w, const struct perms *p, unsigned cap)
{
	if (p != NULL)
		return has_capability(w, p, cap);
	load_cred(w);
	return (w->caps >> cap & 1) != 0 && w->nuids == 1 &&
	    w->uids[0].first == 0 && w->uids[0].count == UINT32_MAX;
}
