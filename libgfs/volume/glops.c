/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What each type of glock does before it is given up and after it is
 * granted.
 *
 * glops.1  Before a lock leaves EX, its file data and metadata are home and
 *     stable.  Before it falls to UN or DF, no replay can write an image of its
 *     blocks any more (L7 of log.c).  In SH the images may stay in the log:
 *     the last image of each block equals its home, a replay writes no other
 *     (R2 of recovery.c), and no node gets EX before that replay (W3 of
 *     glock_work.c).  A return from SH to EX needs no write.
 * glops.2  The images stay only if another node asks for SH, and only for a
 *     file or directory that is no system file.  A recovery changes system
 *     files before the other journals are replayed.
 * glops.3  They do not stay if the file was only overwritten since its last
 *     demotion, because F5 of file.c needs a log without them.
 */

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "libgfs/ops/size_watch.h"
#include "libgfs/ops/trim.h"
#include "glops.h"

static bool
is_system_file(const struct ginode *ip)
{
	return ip != NULL && (ip->diskflags & GFS2_DIF_SYSTEM) != 0;
}

/* glops.2, glops.3 */
static bool
may_keep_images(const struct glock *gl)
{
	const struct ginode *ip = gl->object;

	/* A holder that calls ops->sync() needs a log without the lock. */
	if (!gl->demoting || gl->target != GLS_SH || !gl->remote)
		return false;
	return ip != NULL && ip->valid &&
	    (inode_is(ip, S_IFREG) || inode_is(ip, S_IFDIR)) &&
	    (ip->diskflags & GFS2_DIF_SYSTEM) == 0 && gl->owed != 0;
}

/* glops.1 */
static int
inode_sync(struct glock *gl)
{
	int error = 0;

	glock_work_waits(gl->fs, true);
	size_watch_share(gl);
	glock_work_waits(gl->fs, false);
	/* A commit writes the file data beside the log, which saves a trip. */
	if (gl->nlog > 0)
		error = log_flush(gl->fs, LHF_INODE_DEMOTE);
	if (error == 0)
		error = cache_write_data(gl);
	if (error == 0 && may_keep_images(gl))
		error = log_share_glock(gl, LHF_INODE_DEMOTE);
	else if (error == 0 && is_system_file(gl->object))
		error = log_revoke_glock(gl, LHF_INODE_DEMOTE);
	else if (error == 0)
		error = log_clean_glock(gl, LHF_INODE_DEMOTE);
	/* F5 of file.c: what another node has seen is durable all the same. */
	if (error == 0 && gl->unlogged)
		error = cache_flush_device(gl->fs);
	gl->unlogged = false;
	gl->owed = 0;
	return error;
}

void
gfs_on_loss(struct gfs *fs, const struct gfs_loss *loss, void *arg)
{
	fs->loss = loss;
	fs->loss_arg = arg;
}

static void
inode_drop(struct glock *gl, bool data_only)
{
	struct gfs *fs = gl->fs;

	glock_work_waits(fs, true);
	size_watch_before_release(gl);
	iopen_before_release(gl);
	glock_work_waits(fs, false);
	if (gl->object != NULL)
		((struct ginode *)gl->object)->kept = false; /* mmap_lease.14 */
	if (fs->loss != NULL && gl->object != NULL)
		fs->loss->lost(fs->loss_arg, gl->object);
	if (!data_only)
		inode_inval(gl);
	cache_inval(gl, data_only);
}

static bool
inode_recall(struct glock *gl)
{
	struct gfs *fs = gl->fs;

	return fs->loss != NULL && gl->object != NULL &&
	    fs->loss->recall(fs->loss_arg, gl->object);
}

static const struct glock_ops glops_inode = {
	.callback = dentry_lease_contended,
	.recall = inode_recall,
	.sync = inode_sync,
	.inval = inode_drop,
	.instantiate = inode_instantiate,
	.lvb = true,
	.hold_time = true,
};

static int
rgrp_sync(struct glock *gl)
{
	int error;

	rgrp_ahead_end(gl);
	error = log_clean_glock(gl, LHF_RGRP_DEMOTE);
	if (error == 0)
		trim_leave(gl);
	return error;
}

static void
rgrp_drop(struct glock *gl, bool data_only)
{
	rgrp_inval(gl);
	cache_inval(gl, false);
}

/* A7 of rgrp_alloc.c: the blocks are put back when they are zeroed. */
static bool
rgrp_recall(struct glock *gl)
{
	return true;
}

/*
 * The kernel gives up rgrps at once; a node that allocates keeps its rgrp for
 * the minimum time here, or two of them would write their logs for each block.
 */
static const struct glock_ops glops_rgrp = {
	.recall = rgrp_recall,
	.sync = rgrp_sync,
	.inval = rgrp_drop,
	.instantiate = rgrp_instantiate,
	.lvb = true,
	.hold_time = true,
};

static const struct glock_ops glops_iopen = {
	.callback = iopen_callback,
};

static void
meta_drop(struct glock *gl, bool data_only)
{
	cache_inval(gl, false);
}

/* The superblock is never written here, so there is nothing to sync. */
static const struct glock_ops glops_meta = {
	.inval = meta_drop,
};

static const struct glock_ops glops_sign = {
	.sync = device_check_answer,
	.lvb = true,
};

static const struct glock_ops glops_other = {
	.lvb = false,
};

const struct glock_ops *
glops_for_type(enum glock_type type)
{
	switch (type) {
	case GL_INODE:
		return &glops_inode;
	case GL_RGRP:
		return &glops_rgrp;
	case GL_IOPEN:
		return &glops_iopen;
	case GL_META:
		return &glops_meta;
	case GL_WATCH:
	case GL_APPEND:
		return &glops_watch;
	case GL_SIZE:
		return &glops_size;
	case GL_SIGN:
		return &glops_sign;
	case GL_NONDISK:
	case GL_FLOCK:
	case GL_PLOCK:
	case GL_QUOTA:
	case GL_JOURNAL:
	case GL_CLOSING:
		break;
	}
	return &glops_other;
}
