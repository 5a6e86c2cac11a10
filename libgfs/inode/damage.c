/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Handles damaged metadata, and disk errors that affect only one call.
 *
 * damage.1  Metadata counts as damaged only if the kernel's gfs2 rejects it
 *           too, or if it would make us return, overwrite or free the wrong
 *           blocks.
 * damage.2  Damage found before a call's first change is reported, and fails
 *           the call with EUCLEAN.  So a call checks its inputs before
 *           trans_begin().
 * damage.3  Damage found in a transaction withdraws the mount, since there is
 *           no rollback.  So does damage between the transactions of one change
 *           (fs_halfway()), in system files, and in blocks needed to mount.
 * damage.4  No block is freed through a pointer before bmap_check_range() or
 *           the block's own header has confirmed it.  A damaged resource group
 *           is not loaded, so no block is allocated, freed or discarded there.
 * damage.5  A failed read fails its call with EIO, and the next call reads the
 *           block again.  For metadata in a transaction, and in fs_halfway(),
 *           it withdraws the mount.  So do EBADE and a write in doubt.
 * damage.6  A fiber that reads ahead reports nothing, and never withdraws.  The
 *           call that needs the block finds the fault again.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "ipc/writes.h"
#include "libgfs/glock/glock_work.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "ops.h"

/*
 * The daemon hides paths from observers by their place in the text, and by this
 * size: see mount_faults_hide_path().
 */
enum {
	PATH_SIZE = 64 /* half the size of a fault's cause */
};

/* The offset of the directory records in a cached block; 0 if it has none. */
static unsigned
records_at(const struct bh *bh)
{
	const struct gfs *fs = bh->fs;
	struct dinode di;

	if ((bh->flags & (BH_UPTODATE | BH_DATA | BH_JDATA)) != BH_UPTODATE)
		return 0;
	if (meta_check(bh->data, GFS2_METATYPE_LF) == OD_OK)
		return OD_LEAF_SIZE;
	if (dinode_decode(&di, bh->data, fs->bsize, bh->gl->number,
		fs->max_height) == OD_OK &&
	    S_ISDIR(di.mode) && (di.flags & GFS2_DIF_EXHASH) == 0)
		return OD_DINODE_SIZE;
	return 0;
}

static bool
find_name_in_block(const struct bh *bh, uint64_t addr, struct dname *name)
{
	unsigned start = records_at(bh);
	struct dirent_it it;
	struct dent d;

	if (start == 0)
		return false;
	dirent_it_init(&it, bh->data, start, bh->fs->bsize);
	while (dirent_it_next(&it, &d)) {
		name->s = d.name;
		name->len = d.h.name_len;
		if (d.h.num.addr == addr && !dname_is_dot(name))
			return true;
	}
	return false;
}

/* The directory that has a cached entry for the inode, or 0. */
static uint64_t
cached_name(struct gfs *fs, uint64_t addr, struct dname *name)
{
	const struct ginode *ip;
	const struct bh *bh;
	struct glock *gl;

	RB_FOREACH(gl, glock_tree, &fs->glocks.tree) {
		ip = gl->type == GL_INODE ? gl->object : NULL;
		if (ip == NULL || !inode_is(ip, S_IFDIR))
			continue;
		LIST_FOREACH(bh, &gl->bufs, gl_entry)
			if (find_name_in_block(bh, addr, name))
				return gl->number;
	}
	return 0;
}

/*
 * Returns the inode's path within the volume, or "..." and the suffix that is
 * known and fits.  Searches only the cache, which needs no lock and usually
 * holds the directories that the caller traversed.
 */
static const char *
cached_path(struct gfs *fs, uint64_t addr, char buf[PATH_SIZE])
{
	char *p = buf + PATH_SIZE - 1, *limit = buf + 3;
	struct dname name;

	*p = '\0';
	if (addr == fs->sb.root.addr)
		return "/";
	while (p > limit && (addr = cached_name(fs, addr, &name)) != 0) {
		while (name.len > 0 && p > limit) {
			*--p = name.s[--name.len];
			if ((unsigned char)*p < ' ')
				*p = '?';
		}
		if (p == limit)
			break;
		*--p = '/';
		if (addr == fs->sb.root.addr)
			return p;
	}
	return *p == '\0' ? p : memcpy(p - 3, "...", 3);
}

/* damage.3 */
static bool
is_fatal(const struct glock *gl)
{
	struct gfs *fs = gl->fs;
	bool own = gl->type == GL_INODE && mount_has(fs, gl->number);

	if (trans_active(fs))
		return true;
	/* Until its log starts, a mount reads only the blocks that it needs. */
	if (fs->locks.mount.gl != NULL || fs->quota_file == NULL)
		return own || fs->log == NULL;
	/* The mount can continue despite a damaged root or quota file. */
	return own && gl != fs->root->gl && gl != fs->quota_file->gl;
}

int
damage_found(struct glock *gl, uint64_t blkno, const char *fmt, ...)
{
	struct gfs *fs = gl->fs;
	uint64_t inode = gl->type == GL_INODE ? gl->number : 0;
	char what[128], buf[PATH_SIZE];
	const char *path = "", *colon;
	va_list ap;

	if (fs->withdrawn)
		return EIO;
	/* The search for the path is too slow for every failing call. */
	if (env_quiet() ||
	    (!is_fatal(gl) && !fault_is_new(fs, LM_DAMAGED, inode)))
		return EUCLEAN;
	va_start(ap, fmt);
	vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	if (inode != 0)
		path = cached_path(fs, inode, buf);
	colon = path[0] != '\0' ? ": " : "";
	if (is_fatal(gl) && path[0] != '\0')
		return fs_corrupt(fs, blkno, "%s: %s (inode %llu)", path, what,
		    (unsigned long long)inode);
	if (is_fatal(gl))
		return fs_corrupt(fs, blkno, "%s", what);
	fault_report(fs, LM_DAMAGED, inode, "%s%sblock %llu: %s", path, colon,
	    (unsigned long long)blkno, what);
	return EUCLEAN;
}

static void
report_disk(struct glock *gl, enum lm_fault_kind kind, uint64_t blkno,
    int error)
{
	uint64_t inode = gl->type == GL_INODE ? gl->number : 0;
	char block[32] = "", buf[PATH_SIZE];
	const char *path = "";

	if (inode != 0 && fault_is_new(gl->fs, kind, inode))
		path = cached_path(gl->fs, inode, buf);
	if (blkno != 0)
		snprintf(block, sizeof(block),
		    "block %llu: ", (unsigned long long)blkno);
	fault_report(gl->fs, kind, inode, "%s%s%s%s", path,
	    path[0] != '\0' ? ": " : "", block, disk_strerror(error));
}

int
disk_read_failed(struct glock *gl, uint64_t blkno, int error)
{
	if (env_quiet())
		return EIO;
	if (error == EBADE)
		gfs_disk_failed(gl->fs, "read from the device", error);
	if (!gl->fs->withdrawn)
		report_disk(gl, LM_UNREADABLE, blkno, error);
	return EIO;
}

int
disk_write_failed(struct glock *gl, const char *what, int error)
{
	if (error == EBADE || !write_is_over(error))
		gfs_disk_failed(gl->fs, what, error);
	if (!gl->fs->withdrawn)
		report_disk(gl, LM_REFUSED, 0, error);
	return error == ENOSPC ? ENOSPC : EIO;
}
