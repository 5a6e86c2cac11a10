/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The flags of chattr(1), as the kernel's gfs2 stores them.  Each operation
 * checks the flags itself under the inode's glock, since other nodes can change
 * them.
 */

#include <linux/capability.h>
#include <linux/fs.h>

#include <errno.h>

#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "attr.h"

/* On a directory, FS_JOURNAL_DATA_FL applies to its new files. */
static const struct {
	uint32_t fsflag, disk;
} map[] = {
	{ FS_SYNC_FL, GFS2_DIF_SYNC },
	{ FS_IMMUTABLE_FL, GFS2_DIF_IMMUTABLE },
	{ FS_APPEND_FL, GFS2_DIF_APPENDONLY },
	{ FS_NOATIME_FL, GFS2_DIF_NOATIME },
	{ FS_TOPDIR_FL, GFS2_DIF_TOPDIR },
	{ FS_JOURNAL_DATA_FL, GFS2_DIF_JDATA },
};

static uint32_t
disk_flag(const struct ginode *ip, size_t i)
{
	return map[i].disk == GFS2_DIF_JDATA && inode_is(ip, S_IFDIR) ?
	    GFS2_DIF_INHERIT_JDATA :
	    map[i].disk;
}

static uint32_t
fsflags_of(const struct ginode *ip)
{
	uint32_t fsflags = 0;

	for (size_t i = 0; i < NITEMS(map); i++)
		if (ip->diskflags & disk_flag(ip, i))
			fsflags |= map[i].fsflag;
	/* Read-only: describes how the directory is stored. */
	if (ip->diskflags & GFS2_DIF_EXHASH)
		fsflags |= FS_INDEX_FL;
	return fsflags;
}

int
gfs_getflags(struct ginode *ip, uint32_t *fsflags)
{
	struct gholder gh;
	int error = inode_lock(ip, GLS_SH, 0, &gh);

	if (error != 0)
		return error;
	*fsflags = fsflags_of(ip);
	glock_release(&gh);
	return 0;
}

/* Linux before 5.13 leaves this check to us; later kernels use cached data. */
static int
may_set(const struct ginode *ip, uint32_t changed, uint32_t fsflags)
{
	const uint32_t guards = FS_IMMUTABLE_FL | FS_APPEND_FL;
	struct rights_cred *w = env_caller();
	struct perms p = perms_of(ip);

	if (w != NULL && !rights_is_owner(w, &p))
		return EPERM;
	if (w != NULL && (changed & guards) != 0 &&
	    !rights_capable(w, NULL, CAP_LINUX_IMMUTABLE))
		return EPERM;
	/* As on ext4, no other flag changes while the inode stays immutable. */
	return (fsflags_of(ip) & fsflags & FS_IMMUTABLE_FL) != 0 ? EPERM : 0;
}

/*
 * Before data journaling is switched on or off: the log must hold none of the
 * file's data, and no cached buffer may keep the old kind.
 */
static int
switch_jdata(struct ginode *ip)
{
	int error = ip->gl->ops->sync(ip->gl);

	if (error == 0)
		cache_inval(ip->gl, false);
	return error;
}

static int
set_locked(struct ginode *ip, uint32_t fsflags)
{
	uint32_t changed = fsflags ^ fsflags_of(ip), flags = ip->diskflags;
	int error;

	if ((changed & FS_INDEX_FL) != 0 ||
	    ((fsflags & FS_TOPDIR_FL) != 0 && !inode_is(ip, S_IFDIR)))
		return EOPNOTSUPP;
	if (changed == 0)
		return 0;
	error = may_set(ip, changed, fsflags);
	for (size_t i = 0; i < NITEMS(map); i++)
		if (changed & map[i].fsflag)
			flags ^= disk_flag(ip, i);
	if (error == 0 && ((flags ^ ip->diskflags) & GFS2_DIF_JDATA) != 0)
		error = switch_jdata(ip);
	if (error == 0)
		error = trans_begin(ip->fs, TR_DINODE, 0);
	if (error != 0)
		return error;
	ip->diskflags = flags;
	inode_touch(ip, false);
	return trans_close(ip->fs, inode_update(ip));
}

int
gfs_setflags(struct ginode *ip, uint32_t fsflags)
{
	struct gholder gh;
	uint32_t known = FS_INDEX_FL;
	int error;

	for (size_t i = 0; i < NITEMS(map); i++)
		known |= map[i].fsflag;
	if ((fsflags & ~known) != 0)
		return EOPNOTSUPP;
	error = inode_begin(ip, &gh);
	if (error != 0)
		return error;
	error = set_locked(ip, fsflags);
	inode_end(ip, &gh);
	return error;
}
