/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The inodes in core, and their locks.  Their table is that of the glocks.
 *
 * I1  the table holds at most one inode per block; one that is gone (freed,
 *     here or by a peer) has left the table and answers ESTALE;
 * I2  valid implies that the inode's lock has been held since the dinode was
 *     read;
 * I3  an inode that is not valid may have been freed, and its block may be
 *     anything by now: it is read only when iopen.c allows it;
 * I4  a mount that has read no dinode for IDLE_US first tests its disk, before
 *     it takes back the lock of a file.  With a silent disk it would keep that
 *     lock from the file's user, such as a guest whose migration has been
 *     aborted.
 */

#include <dirent.h>
#include <errno.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/journal/log.h"
#include "bmap.h"
#include "dir.h"
#include "ea.h"
#include "inode.h"
#include "ops.h"
#include "unlinked.h"

#define IDLE_US UINT64_C(2000000)

struct ginode *
inode_find(struct gfs *fs, uint64_t addr)
{
	const struct glock *gl = glock_find(fs, GL_INODE, addr);

	return gl != NULL ? gl->object : NULL;
}

/* The last reference is gone; the locks stay cached without an object. */
static void
inode_free(struct ginode *ip)
{
	inode_forget(ip);
	iopen_put(&ip->iopen);
	if (ip->gl != NULL)
		glock_put(ip->gl);
	ea_cache_drop(ip);
	bmap_cache_drop(ip);
	free(ip);
}

static int
inode_alloc(struct gfs *fs, uint64_t addr, struct ginode **out)
{
	struct ginode *ip;
	int error;

	ip = calloc(1, sizeof(*ip));
	if (ip == NULL)
		return ENOMEM;
	ip->fs = fs;
	ip->addr = addr;
	ip->refs = 1;
	ip->gone = true; /* not in the table yet */
	error = glock_get(fs, GL_INODE, addr, &ip->gl);
	if (error != 0) {
		inode_free(ip);
		return error;
	}
	*out = ip;
	return 0;
}

/* I1 */
static void
inode_insert(struct ginode *ip)
{
	ip->gone = false;
	ASSERT(ip->gl->object == NULL);
	ip->gl->object = ip;
	ip->gl->instantiated = false;
}

void
inode_forget(struct ginode *ip)
{
	if (ip->gone)
		return;
	ip->gone = true;
	ip->valid = false;
	bmap_cache_drop(ip);
	/* It would keep a successor from being freed. */
	iopen_put(&ip->iopen);
	ip->gl->object = NULL;
	ip->gl->instantiated = false;
	glock_lend(ip->gl, GLS_UN);
}

/*
 * One that was made without a name may get one while somebody tries to free it.
 */
int
inode_await(struct ginode *ip)
{
	while (ip->deleting && !ip->gone) {
		if (env_stopped())
			return EINTR;
		env_wait(ip->fs->env, &ip->fs->verdicts, UINT64_MAX);
	}
	return ip->gone ? ESTALE : 0;
}

/*
 * Taking iopen may wait, and another fiber may bring the same inode in
 * meanwhile: what was made then is thrown away and the table decides.
 */
static int
get(struct gfs *fs, uint64_t addr, uint64_t formal, bool iopen,
    struct ginode **out)
{
	struct ginode *ip, *made = NULL;
	int error;

	for (;;) {
		ip = inode_find(fs, addr);
		if (ip != NULL && formal != 0 && ip->formal != 0 &&
		    ip->formal != formal) {
			/* A peer freed it and the block has a new owner. */
			inode_forget(ip);
			ip = NULL;
		}
		if (ip != NULL || made != NULL)
			break;
		error = inode_alloc(fs, addr, &made);
		if (error != 0)
			return error;
		if (iopen)
			error =
			    iopen_get(fs, addr, 0, UINT64_MAX, &made->iopen);
		if (error != 0) {
			inode_free(made);
			return error;
		}
	}
	if (ip == NULL) {
		ip = made;
		ip->formal = formal;
		inode_insert(ip);
	} else {
		if (made != NULL)
			inode_free(made);
		ip->refs++;
	}
	error = inode_await(ip);
	if (error != 0) {
		inode_put(ip);
		return error;
	}
	*out = ip;
	return 0;
}

int
inode_get(struct gfs *fs, uint64_t addr, uint64_t formal, struct ginode **out)
{
	return get(fs, addr, formal, true, out);
}

/* iopen.3 */
static bool
needs_iopen(const struct ginode *dir, bool is_dir)
{
	return is_dir || (dir->diskflags & GFS2_DIF_SYSTEM) != 0;
}

int
inode_found(struct ginode *dir, const struct dir_entry *de, struct ginode **out)
{
	bool iopen = needs_iopen(dir, de->type == DT_DIR);
	struct gfs *fs = dir->fs;
	struct ginode *ip;
	int error;

	/* iopen.3, iopen.5: a stale handle has brought that one in. */
	if ((dir->diskflags & GFS2_DIF_SYSTEM) != 0 &&
	    (ip = inode_find(fs, de->num.addr)) != NULL && ip->formal == 0 &&
	    !iopen_safe(ip))
		inode_forget(ip);
	/* Both locks are on their way at the same time. */
	if (iopen && (dir->diskflags & GFS2_DIF_SYSTEM) == 0 &&
	    inode_find(fs, de->num.addr) == NULL)
		glock_ask(fs, GL_INODE, de->num.addr, GLS_SH, 0);
	error = get(fs, de->num.addr, de->num.formal, iopen, &ip);
	if (error != 0)
		return error;
	/* fetch.4.  The directory's glock may have been away since. */
	if (iopen && !ip->known && ip->found_at != 0 &&
	    ip->found_in == dir->addr)
		iopen_found(ip, dir);
	if (iopen && !ip->known && iopen_has_name(ip) &&
	    (error = iopen_hold(ip)) != 0) {
		inode_put(ip);
		return error;
	}
	if (!iopen) {
		iopen_found(ip, dir);
		/* iopen.4 */
		if (!env_quiet())
			fs->iopen.recent_lookups[ip->addr %
			    NITEMS(fs->iopen.recent_lookups)] = ip->addr;
	}
	*out = ip;
	return 0;
}

int
inode_guess(struct gfs *fs, uint64_t addr, struct ginode **out)
{
	struct ginode *ip = inode_find(fs, addr);
	int error;

	if (ip != NULL && ip->deleting)
		return ESTALE;
	if (ip != NULL) {
		*out = gfs_ihold(ip);
		/* iopen.5: statfs.c may be trying another mount's change file. */
		error = ip->known ? 0 : iopen_exclude_journals(ip);
		if (error != 0)
			inode_put(ip);
		return error;
	}
	error = inode_alloc(fs, addr, out);
	if (error == 0)
		inode_insert(*out);
	return error;
}

int
inode_new(struct ginode *dir, uint64_t addr, bool is_dir, struct gholder *gh,
    struct ginode **out)
{
	bool iopen = needs_iopen(dir, is_dir);
	struct gfs *fs = dir->fs;
	struct ginode *ip;
	int error;

	/* The block is free: whatever we know of it is out of date. */
	ip = inode_find(fs, addr);
	if (ip != NULL)
		inode_forget(ip);
	error = inode_alloc(fs, addr, &ip);
	if (error != 0)
		return error;
	gholder_init(gh);
	if (iopen)
		glock_ask(fs, GL_IOPEN, addr, GLS_SH, GLF_TRY_1CB);
	error = glock_acquire(ip->gl, GLS_EX, GLF_TRY_1CB | GLF_SKIP, gh);
	if (error == 0 && iopen)
		error =
		    iopen_get(fs, addr, GLF_TRY_1CB, UINT64_MAX, &ip->iopen);
	if (error == 0 && inode_find(fs, addr) != NULL)
		error = EAGAIN;
	if (error != 0) {
		glock_release(gh);
		inode_free(ip);
		return error;
	}
	inode_insert(ip);
	ip->gl->unshared = true;
	*out = ip;
	return 0;
}

void
inode_hold(struct ginode *ip)
{
	ASSERT(ip->refs > 0);
	ip->refs++;
}

/* Worth a try: unlinked_delete() looks closely, under the locks. */
static bool
may_delete(const struct ginode *ip)
{
	return !ip->gone && !ip->deleting && ip->opens == 0 &&
	    ((ip->known && ip->nlink == 0) || ip->wanted) &&
	    fs_writable(ip->fs) == 0;
}

void
inode_put(struct ginode *ip)
{
	ASSERT(ip->refs > 0);
	if (ip->refs == 1 && may_delete(ip))
		unlinked_delete(ip);
	if (--ip->refs == 0)
		inode_free(ip);
}

void
gfs_closed(struct ginode *ip)
{
	ASSERT(ip->opens > 0);
	ip->fs->glockd->calm = 0; /* idle.6 */
	if (--ip->opens > 0 || !may_delete(ip))
		return;
	inode_hold(ip);
	unlinked_delete(ip);
	inode_put(ip);
}

int
inode_preread(struct ginode *ip)
{
	struct bh *bh = NULL;
	int error = inode_bh(ip, &bh);

	cache_put(bh);
	return error;
}

int
inode_locked(struct ginode *ip, enum glock_state state, unsigned flags)
{
	int error;

	if (ip->gone || !iopen_safe(ip))
		return ESTALE;
	error = ip->valid ? 0 : inode_refresh(ip);
	if (error == 0 && state == GLS_EX)
		error = inode_preread(ip);
	/* T1 of bmap_trunc.c */
	if (error == 0 && state == GLS_EX && (flags & GLF_WITHIN) == 0 &&
	    (ip->diskflags & GFS2_DIF_TRUNC_IN_PROG) != 0 &&
	    ip->fs->log != NULL && gate_try(ip->fs)) {
		error = bmap_resume_truncate(ip);
		gate_leave(ip->fs);
	}
	if (error == 0 && ip->eattr != 0 && !ip->ea.known)
		error = ea_cache_load(ip);
	return error;
}

/* I4.  An error is an answer, which the read of the dinode will get too. */
static void
await_disk(const struct ginode *ip, unsigned flags)
{
	struct gfs *fs = ip->fs;
	void *block;

	if (ip->valid || !ip->ceded || !inode_is(ip, S_IFREG) ||
	    (ip->diskflags & GFS2_DIF_SYSTEM) != 0 ||
	    (flags & (GLF_TRY | GLF_TRY_1CB)) != 0 || fs->withdrawn ||
	    env_now(fs->env) < fs->glockd->read_at + IDLE_US ||
	    (block = dev_alloc(DEV_ALIGN)) == NULL)
		return;
	(void)dev_read(fs->dev, OD_SB_OFFSET, block, DEV_ALIGN);
	dev_free(block);
}

int
inode_lock(struct ginode *ip, enum glock_state state, unsigned flags,
    struct gholder *gh)
{
	int error;

	gholder_init(gh);
	await_disk(ip, flags);
	for (;;) {
		if (ip->gone)
			return ESTALE;
		if (!iopen_safe(ip)) {
			error = iopen_hold(ip);
			if (error != 0)
				return error;
		}
		error = glock_acquire(ip->gl, state, flags, gh);
		if (error != 0)
			return error;
		if (ip->gone) {
			glock_release(gh);
			return ESTALE;
		}
		if (iopen_safe(ip))
			break;
		/* What kept it went while we waited. */
		glock_release(gh);
	}
	/* Only a sole holder may resume a truncation. */
	error =
	    inode_locked(ip, (flags & GLF_BESIDE) != 0 ? GLS_SH : state, flags);
	if (error != 0)
		glock_release(gh);
	return error;
}

int
inode_begin(struct ginode *ip, struct gholder *gh)
{
	int error;

	do {
		error = gate_begin(ip->fs, ip);
		if (error != 0)
			return error;
		error = inode_lock(ip, GLS_EX, 0, gh);
		if (error != 0)
			gate_leave(ip->fs);
	} while (gate_restart(ip->fs, ip, &error));
	return error;
}

void
inode_end(struct ginode *ip, struct gholder *gh)
{
	glock_release(gh);
	gate_leave(ip->fs);
}

int
inode_lock_soon(struct ginode *ip, enum glock_state state, unsigned flags,
    struct gholder *gh)
{
	uint64_t deadline =
	    env_now(ip->fs->env) + (gfs_inquorate(ip->fs) ? 100000 : 1000000);
	int error;

	gholder_init(gh);
	/* What was never read must be waited for. */
	if (ip->gone || !ip->known || ip->iopen == NULL)
		return inode_lock(ip, state, flags, gh);
	error = glock_acquire_until(ip->gl, state, flags | GLF_REFUSABLE,
	    deadline, gh);
	if (error != 0)
		return error;
	error = inode_locked(ip, state, flags);
	if (error != 0)
		glock_release(gh);
	return error;
}

int
inode_instantiate(struct glock *gl)
{
	struct ginode *ip = gl->object;

	/* I3; inode_lock() reads it when the time has come. */
	if (ip == NULL || ip->gone || ip->valid || !iopen_safe(ip))
		return 0;
	return inode_refresh(ip);
}

void
inode_inval(struct glock *gl)
{
	struct ginode *ip = gl->object;

	if (ip == NULL)
		return;
	ip->valid = false;
	ip->ceded = true;
	bmap_cache_drop(ip);
	dentry_lease_reset(ip);
}

int
inode_bh(struct ginode *ip, struct bh **out)
{
	return cache_read_meta(ip->gl, ip->addr, GFS2_METATYPE_DI, out);
}

/* The two goals of the format are one here, as in the kernel. */
static void
from_disk(struct ginode *ip, const struct dinode *di)
{
	ip->formal = di->num.formal;
	ip->mode = di->mode;
	ip->uid = di->uid;
	ip->gid = di->gid;
	ip->nlink = di->nlink;
	ip->size = di->size;
	ip->blocks = di->blocks;
	ip->atime.tv_sec = (time_t)di->atime;
	ip->atime.tv_nsec = di->atime_nsec;
	ip->mtime.tv_sec = (time_t)di->mtime;
	ip->mtime.tv_nsec = di->mtime_nsec;
	ip->ctime.tv_sec = (time_t)di->ctime;
	ip->ctime.tv_nsec = di->ctime_nsec;
	ip->major = di->major;
	ip->minor = di->minor;
	ip->goal = di->goal_data;
	ip->generation = di->generation;
	ip->diskflags = di->flags;
	ip->payload_format = di->payload_format;
	ip->height = di->height;
	ip->depth = di->depth;
	ip->entries = di->entries;
	ip->eattr = di->eattr;
	ea_cache_drop(ip);
}

static void
to_disk(const struct ginode *ip, struct dinode *di)
{
	memset(di, 0, sizeof(*di));
	di->num.formal = ip->formal;
	di->num.addr = ip->addr;
	di->mode = ip->mode;
	di->uid = ip->uid;
	di->gid = ip->gid;
	di->nlink = ip->nlink;
	di->size = ip->size;
	di->blocks = ip->blocks;
	di->atime = ip->atime.tv_sec;
	di->atime_nsec = (uint32_t)ip->atime.tv_nsec;
	di->mtime = ip->mtime.tv_sec;
	di->mtime_nsec = (uint32_t)ip->mtime.tv_nsec;
	di->ctime = ip->ctime.tv_sec;
	di->ctime_nsec = (uint32_t)ip->ctime.tv_nsec;
	di->major = ip->major;
	di->minor = ip->minor;
	di->goal_meta = ip->goal;
	di->goal_data = ip->goal;
	di->generation = ip->generation;
	di->flags = ip->diskflags;
	di->payload_format = ip->payload_format;
	di->height = ip->height;
	di->depth = ip->depth;
	di->entries = ip->entries;
	di->eattr = ip->eattr;
}

int
inode_refresh(struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	struct dinode di;
	struct bh *bh;
	enum od_error od;
	int error;

	/* A peer that freed it has said so; the block may be another's. */
	if (inode_check_lvb(ip) != 0) {
		inode_forget(ip);
		return ESTALE;
	}
	error = inode_bh(ip, &bh);
	if (error != 0)
		return error;
	fs->glockd->read_at = env_now(fs->env);
	od = dinode_decode(&di, bh->data, fs->bsize, ip->addr, fs->max_height);
	cache_put(bh);
	if (od != OD_OK)
		return damage_found(ip->gl, ip->addr, "dinode: %s",
		    od_strerror(od));
	/* The same block, but a later inode. */
	if (ip->formal != 0 && di.num.formal != ip->formal) {
		if (iopen_has_name(ip))
			return damage_found(ip->gl, ip->addr,
			    "dinode: its formal number differs from its "
			    "directory entry");
		inode_forget(ip);
		return ESTALE;
	}
	ip->sized.grew |= ip->known && di.size > ip->size;
	from_disk(ip, &di);
	ip->known = true;
	ip->valid = true;
	return 0;
}

static int
update(struct ginode *ip, void (*add)(struct bh *))
{
	struct dinode di;
	struct bh *bh;
	int error;

	error = inode_bh(ip, &bh);
	if (error != 0)
		return error;
	add(bh);
	to_disk(ip, &di);
	dinode_encode(&di, bh->data);
	cache_put(bh);
	return 0;
}

int
inode_update(struct ginode *ip)
{
	return update(ip, trans_add_meta);
}

int
inode_update_times(struct ginode *ip)
{
	return update(ip, trans_add_times);
}

int
inode_written_over(struct ginode *ip)
{
	struct dinode di;
	struct bh *bh;
	int error;

	error = inode_bh(ip, &bh);
	if (error != 0)
		return error;
	inode_touch(ip, true);
	to_disk(ip, &di);
	dinode_encode(&di, bh->data);
	cache_dirty_unlogged(bh);
	cache_put(bh);
	return 0;
}

void
inode_named(struct ginode *ip)
{
	ip->found_at = 0; /* iopen.1 */
	if (ip->nlink == 0)
		unlinked_nameless(ip);
	if (ip->fs->loss != NULL)
		ip->fs->loss->named(ip->fs->loss_arg, ip);
}

void
inode_touch(struct ginode *ip, bool mtime)
{
	ip->ctime = inode_now(ip->fs);
	if (mtime)
		ip->mtime = ip->ctime;
}

/* The value block: magic, pad, the last formal number freed here. */
int
inode_check_lvb(const struct ginode *ip)
{
	const struct lm_lock *lm = &ip->gl->lm;

	/* A value block that lost its last write says nothing. */
	if (lm->sbflags & LM_VALNOTVALID || od_get32(lm->lvb) != GFS2_MAGIC)
		return 0;
	/* A lower number may be a later inode: see rgrp_free_dinode(). */
	if (ip->formal != 0 && od_get64(lm->lvb + 8) == ip->formal)
		return ESTALE;
	return 0;
}

void
inode_set_lvb(struct ginode *ip)
{
	uint8_t *lvb = ip->gl->lm.lvb;

	od_put32(lvb, GFS2_MAGIC);
	od_put32(lvb + 4, 0);
	od_put64(lvb + 8, ip->formal);
}

bool
gfs_steady(const struct ginode *ip)
{
	const struct glock *gl = ip->gl;

	return (gl->state == GLS_SH || gl->state == GLS_EX) && !gl->busy &&
	    !gl->demoting && !gl->demand && !gl->unwind && !gl->parked &&
	    !ip->fs->withdrawn;
}
