/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Attributes of inodes, and symbolic links' targets.  A size change comes
 * first and may take several transactions; the other attributes follow in one
 * of their own, so a crash between the two leaves a smaller file with its old
 * owner, never a half-set owner.
 *
 * The kernel checks a request before it sends it, by its cached attributes.
 * It knows the caller's credentials, which /proc may hide from us.  So its
 * verdict stands, unless it may have used outdated attributes:
 *
 *  A1  permissions are then checked again (rights.c) under the lock that covers
 *      the change, for the caller that the fiber runs for;
 *  A2  after a change of mode, owner or group that the kernel has not made
 *      itself, A1 applies until the kernel is proven to have the new values.
 *      A call that starts after the change waits for that proof (fuse_mode.c),
 *      so a hidden caller keeps the kernel's verdict.  If the proof fails, A1
 *      applies to every caller, until the inode leaves memory;
 *  A3  nothing is granted that the kernel refused, since that never comes
 *      here;
 *  A4  the kernel checks ownership without refreshing its attributes, so a
 *      proof can overtake a wrong verdict.  After such a change of the owner,
 *      the group or the special bits, A1 stays for sticky directories, hard
 *      links, set-id programs and file capabilities;
 *  A5  for other changes of attributes, it stays until a SETATTR has ended
 *      after the proof: the kernel checks those under its inode lock.  The NFS
 *      server refreshes the attributes first, so it needs only the proof;
 *  A6  the NFS server lets the cached owner read and write without any check.
 *      So A1 stays for its requests in the name of a former owner.
 *
 * ACLs need no such rule: the kernel fetches them anew (attr_lease.6).
 */

#include <sys/sysmacros.h>

#include <errno.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/quota.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/log.h"
#include "attr.h"
#include "size_watch.h"
#include "xattr.h"

#define SETID	(S_ISUID | S_ISGID)
#define SEVERAL UINT32_MAX /* former owners */

void
gfs_peek(const struct ginode *ip, struct stat *st)
{
	memset(st, 0, sizeof(*st));
	st->st_ino = ip->addr;
	st->st_mode = ip->mode;
	st->st_nlink = ip->nlink;
	st->st_uid = ip->uid;
	st->st_gid = ip->gid;
	if (inode_is(ip, S_IFCHR) || inode_is(ip, S_IFBLK))
		st->st_rdev = makedev(ip->major, ip->minor);
	st->st_size = (off_t)ip->size;
	st->st_blksize = (blksize_t)ip->fs->bsize;
	st->st_blocks = (blkcnt_t)(ip->blocks << (ip->fs->bshift - 9));
	st->st_atim = ip->atime;
	st->st_mtim = ip->mtime;
	st->st_ctim = ip->ctime;
}

struct perms
perms_of(const struct ginode *ip)
{
	struct perms p = { ip->mode, ip->uid, ip->gid, ip->ea.access };

	return p;
}

/* A6.  Root needs no ownership. */
static void
add_former_owner(struct gfs_told *t, uint32_t uid)
{
	if (uid != 0)
		t->former = t->former == 0 || t->former == uid ? uid : SEVERAL;
}

/* Records in t that the kernel may still have the values of old. */
static void
note_difference(struct gfs_told *t, const struct gfs_told *old)
{
	uint32_t bits = t->mode ^ old->mode;
	bool owners = t->uid != old->uid || t->gid != old->gid;

	if (!old->any || (bits == 0 && !owners))
		return;
	t->changes++;
	t->changed = true;
	t->other |= old->guessed;
	t->new_owner |= owners;
	t->chowned |= owners || (bits & (SETID | S_ISVTX)) != 0 || old->setid;
	if (t->uid != old->uid)
		add_former_owner(t, old->uid);
}

/* The record as it would be after a reply with the current values. */
static struct gfs_told
predict_told(const struct ginode *ip)
{
	struct gfs_told t = ip->told;

	t.mode = ip->mode;
	t.uid = ip->uid;
	t.gid = ip->gid;
	note_difference(&t, &ip->told);
	return t;
}

void
attr_note_mode(struct ginode *ip)
{
	ip->told = predict_told(ip);
}

void
attr_adopt_mode(struct ginode *ip)
{
	struct gfs_told *t = &ip->told;

	if (env_caller() == NULL)
		return;
	t->changed |= predict_told(ip).changed;
	t->mode = ip->mode;
	t->uid = ip->uid;
	t->gid = ip->gid;
}

struct gfs_told
gfs_told(const struct ginode *ip)
{
	return ip->told;
}

/* more is not newer than the inode's record. */
static void
add_told(struct ginode *ip, const struct gfs_told *more)
{
	struct gfs_told *t = &ip->told;

	if (more->any && !t->any) {
		t->mode = more->mode;
		t->uid = more->uid;
		t->gid = more->gid;
		t->least = more->least;
	}
	if (more->any) {
		t->least = MIN(t->least, more->least);
		t->most = MAX(t->most, more->most);
	}
	note_difference(t, more);
	add_former_owner(t, more->former);
	t->changes += more->changes != more->proven;
	t->any |= more->any;
	t->changed |= more->changed;
	t->other |= more->other;
	t->chowned |= more->chowned;
	t->new_owner |= more->new_owner;
	t->setid |= more->setid;
}

void
gfs_told_also(struct ginode *ip, const struct gfs_told *more)
{
	add_told(ip, more);
	ip->ceded = true; /* its names may have changed */
}

struct gfs_sized *
gfs_sized(struct ginode *ip)
{
	return &ip->sized;
}

/* Whoever asks may remember it. */
static void
tell(struct ginode *ip)
{
	const struct gfs_told now = { ip->mode, ip->uid, ip->gid, .any = true,
		.setid =
		    !S_ISDIR(ip->mode) && (ip->mode & (S_ISUID | S_ISGID)) != 0,
		.least = ip->size, .most = ip->size };

	ip->told = predict_told(ip);
	add_told(ip, &now);
	if (ip->watch != NULL)
		ip->watch->reported(ip->watch, ip->size);
}

/* A6 */
static bool
may_pass_as_owner(const struct gfs_told *t, struct rights_cred *w)
{
	return S_ISREG(t->mode) && t->former != 0 && w->uid != t->uid &&
	    (t->former == w->uid || t->former == SEVERAL) &&
	    (rights_origin(w) == CRED_NFSD || rights_origin(w) == CRED_UNSEEN);
}

struct rights_cred *
attr_in_doubt(const struct ginode *ip, enum attr_check check)
{
	const struct gfs_told t = predict_told(ip);
	struct rights_cred *w = env_caller();
	bool proven = t.changes == t.proven;

	if (w == NULL || !t.any || t.other || may_pass_as_owner(&t, w))
		return w;
	if (check == CHECK_OWNER && t.chowned)
		return w; /* A4 */
	if (check == CHECK_CHANGE && t.new_owner)
		return proven && rights_origin(w) == CRED_NFSD ? NULL :
								 w; /* A5 */
	return proven || rights_origin(w) != CRED_SHOWN ? NULL : w; /* A2 */
}

int
attr_may(const struct ginode *ip, unsigned want)
{
	struct rights_cred *w = attr_in_doubt(ip, CHECK_ACCESS);
	struct perms p = perms_of(ip);

	if (w == NULL)
		return 0;
	/* A list that cannot be read allows nothing to whom it may name. */
	if (ip->ea.error != 0 && w->uid != ip->uid && (ip->mode & S_IRWXG) != 0)
		return ip->ea.error;
	return rights_access(w, &p, want);
}

int
attr_may_remove(const struct ginode *dir, const struct ginode *ip)
{
	struct rights_cred *w = attr_in_doubt(dir, CHECK_OWNER);
	struct perms d = perms_of(dir), p = perms_of(ip);

	if (w == NULL)
		w = attr_in_doubt(ip, CHECK_OWNER);
	return w == NULL ? 0 : rights_sticky(w, &d, &p);
}

int
attr_may_link(const struct ginode *ip)
{
	struct rights_cred *w = attr_in_doubt(ip, CHECK_OWNER);
	struct perms p = perms_of(ip);

	/* The NFS server does not apply fs.protected_hardlinks. */
	if (w == NULL || rights_origin(w) == CRED_NFSD)
		return 0;
	return rights_link(w, &p);
}

uint32_t
attr_new_mode(const struct ginode *dir, uint32_t mode)
{
	struct rights_cred *w = attr_in_doubt(dir, CHECK_OWNER);
	struct perms p = perms_of(dir);
	struct stat st = { .st_mode = mode };

	/* Else it gets the caller's own group. */
	if (w == NULL || S_ISDIR(mode) || (dir->mode & S_ISGID) == 0 ||
	    (mode & S_IXGRP) == 0)
		return mode;
	return (mode & S_IFMT) | rights_mode(w, &p, GFS_SET_MODE, &st);
}

/*
 * df(1), umount(8) and programs that look through all mounts ask about the root
 * first.  They shall not stand there while the cluster does: ETIMEDOUT.
 */
static int
lock_to_look(struct ginode *ip, struct gholder *gh)
{
	int error;

	if (ip != ip->fs->root) /* GLF_LENT: mmap_lease_lower.2 */
		return inode_lock(ip, GLS_SH, GLF_ANY | GLF_LENT, gh);
	do
		error = inode_lock_soon(ip, GLS_SH, GLF_ANY, gh);
	while (error == ETIMEDOUT && !gfs_stands(ip->fs));
	return error == EHOSTDOWN ? ETIMEDOUT : error;
}

static int
judge_access(struct ginode *ip, unsigned want, struct gholder *gh)
{
	int error = attr_may(ip, want & ~(unsigned)MAY_APPEND);

	if ((want & MAY_WRITE) != 0 &&
	    ((ip->diskflags & GFS2_DIF_IMMUTABLE) != 0 ||
		((ip->diskflags & GFS2_DIF_APPENDONLY) != 0 &&
		    (want & MAY_APPEND) == 0)))
		error = EPERM;
	glock_release(gh);
	return error;
}

int
gfs_access(struct ginode *ip, unsigned want)
{
	struct gholder gh;
	int error = inode_lock(ip, GLS_SH, GLF_ANY, &gh);

	return error != 0 ? error : judge_access(ip, want, &gh);
}

int
gfs_access_soon(struct ginode *ip, unsigned want)
{
	struct gholder gh;
	int error = lock_to_look(ip, &gh);

	return error != 0 ? error : judge_access(ip, want, &gh);
}

bool
gfs_setid_doubt(const struct ginode *ip)
{
	const struct gfs_told t = predict_told(ip);

	return t.setid && (t.changed || t.other);
}

int
gfs_getattr(struct ginode *ip, struct stat *st)
{
	struct gholder gh;
	int error;

	/* DF will do: attributes are as current under it as under SH. */
	error = lock_to_look(ip, &gh);
	if (error != 0 && error != ETIMEDOUT)
		return error;
	gfs_peek(ip, st);
	tell(ip);
	ip->told.guessed = error != 0;
	ip->overtaken |= ip->direct_writers > 0; /* direct.9 */
	if (error == 0)
		glock_release(&gh);
	return 0;
}

static int
set_size(struct ginode *ip, off_t size)
{
	uint64_t old = ip->size;
	int error;

	if (inode_is(ip, S_IFDIR))
		return EISDIR;
	/* Neither devices nor links have a size to set. */
	if (!inode_is(ip, S_IFREG) || size < 0)
		return EINVAL;
	if (ip->diskflags & GFS2_DIF_APPENDONLY)
		return EPERM;
	error = bmap_truncate(ip, (uint64_t)size);
	size_watch_announce(ip, old);
	return error;
}

static void
set_fields(struct ginode *ip, const struct stat *st, unsigned mask)
{
	struct timespec now = inode_now(ip->fs);

	quota_move(ip, (mask & GFS_SET_UID) != 0 ? st->st_uid : ip->uid,
	    (mask & GFS_SET_GID) != 0 ? st->st_gid : ip->gid);
	if (mask & GFS_SET_MODE)
		ip->mode = (ip->mode & S_IFMT) | (st->st_mode & 07777);
	if (mask & GFS_SET_UID)
		ip->uid = st->st_uid;
	if (mask & GFS_SET_GID)
		ip->gid = st->st_gid;
	if (mask & GFS_SET_ATIME)
		ip->atime = st->st_atim;
	if (mask & GFS_SET_MTIME)
		ip->mtime = st->st_mtim;
	if (mask & GFS_SET_ATIME_NOW)
		ip->atime = now;
	if (mask & GFS_SET_MTIME_NOW)
		ip->mtime = now;
	/* Whatever was changed, the change itself happened now. */
	ip->ctime = now;
}

struct values {
	const struct stat *st;
	unsigned mask;
};

static void
set_values(struct ginode *ip, void *arg)
{
	const struct values *v = arg;

	set_fields(ip, v->st, v->mask);
}

/* Claims the inode's blocks for its new owner or group. */
static int
claim_blocks(struct ginode *ip, const struct stat *st, unsigned mask,
    struct quota_claim **claim)
{
	bool user = (mask & GFS_SET_UID) != 0 && st->st_uid != ip->uid;
	bool group = (mask & GFS_SET_GID) != 0 && st->st_gid != ip->gid;

	*claim = NULL;
	if (!user && !group)
		return 0;
	return quota_claim(ip, user ? st->st_uid : QUOTA_NOBODY,
	    group ? st->st_gid : QUOTA_NOBODY, ip->blocks, false, claim);
}

static int
set_others(struct ginode *ip, const struct stat *st, unsigned mask)
{
	const unsigned owners = GFS_SET_UID | GFS_SET_GID;
	struct values v = { st, mask & ~owners };
	struct quota_claim *claim;
	int error;

	if ((mask & GFS_SET_MODE) != 0 &&
	    ((st->st_mode ^ ip->mode) & ACCESSPERMS) != 0 &&
	    (ip->ea.access != NULL || ip->ea.error != 0)) {
		error = xattr_chmod(ip, st->st_mode, set_values, &v);
		/* The set-id bits of the old owner have ended by now. */
		mask &= owners;
		if (error != 0 || mask == 0)
			return error;
	}
	error = claim_blocks(ip, st, mask, &claim);
	if (error == 0)
		error = trans_begin(ip->fs,
		    TR_DINODE + ((mask & owners) != 0 ? 2 * TR_QUOTA : 0), 0);
	if (error == 0) {
		set_fields(ip, st, mask);
		error = trans_close(ip->fs, inode_update(ip));
	}
	quota_release(claim);
	return error;
}

/* A1; and what the change does to the mode, which nobody asked for. */
static int
judge_change(const struct ginode *ip, struct stat *st, unsigned *mask)
{
	struct perms p = perms_of(ip);
	bool program = !S_ISDIR(ip->mode) && (*mask & GFS_SET_MODE) != 0 &&
	    (st->st_mode & SETID) != 0;
	struct rights_cred *w =
	    attr_in_doubt(ip, program ? CHECK_OWNER : CHECK_CHANGE);
	uint32_t lost;
	int error;

	if (w != NULL) {
		error = rights_change(w, &p, *mask, st);
		if (error != 0)
			return error;
		if (*mask & GFS_SET_MODE)
			st->st_mode = rights_mode(w, &p, *mask, st);
	}
	w = env_caller();
	lost = w == NULL ? 0 : rights_setid_cleared(w, &p, *mask);
	if (lost != 0) {
		if ((*mask & GFS_SET_MODE) == 0)
			st->st_mode = ip->mode;
		st->st_mode &= ~lost;
		*mask |= GFS_SET_MODE;
	}
	return 0;
}

/* Other than to say that it was used just now, which sets both times. */
static bool
more_than_now(unsigned mask)
{
	return (mask & (GFS_SET_MODE | GFS_SET_UID | GFS_SET_GID)) != 0 ||
	    ((mask & GFS_SET_ATIME_NOW) == 0) !=
	    ((mask & GFS_SET_MTIME_NOW) == 0) ||
	    ((mask & GFS_SET_ATIME) != 0 && (mask & GFS_SET_ATIME_NOW) == 0) ||
	    ((mask & GFS_SET_MTIME) != 0 && (mask & GFS_SET_MTIME_NOW) == 0);
}

/* *paused: all is set, but the freeing of the blocks was interrupted. */
static int
set_once(struct ginode *ip, const struct stat *values, unsigned mask,
    bool *paused)
{
	struct stat st = *values;
	struct gholder gh;
	int error;

	error = inode_begin(ip, &gh);
	if (error != 0)
		return error;
	attr_note_mode(ip);
	if ((mask & GFS_SET_GROW) != 0 && st.st_size <= (off_t)ip->size)
		mask &= ~(unsigned)(GFS_SET_SIZE | GFS_SET_OPEN);
	mask &= ~(unsigned)GFS_SET_GROW;
	if ((ip->diskflags & GFS2_DIF_IMMUTABLE) != 0 ||
	    ((ip->diskflags & GFS2_DIF_APPENDONLY) != 0 && more_than_now(mask)))
		error = EPERM;
	if (error == 0 && mask != 0)
		error = judge_change(ip, &st, &mask);
	mask &= ~(unsigned)GFS_SET_OPEN;
	if (error == 0 &&
	    (mask & (GFS_SET_SIZE | GFS_SET_UID | GFS_SET_GID)) != 0)
		error = xattr_clear_caps(ip);
	if (error == 0 && (mask & GFS_SET_SIZE) != 0) {
		error = set_size(ip, st.st_size);
		*paused = (error == ERESTART || error == EINTR) &&
		    (ip->diskflags & GFS2_DIF_TRUNC_IN_PROG) != 0;
		error = *paused ? 0 : error;
		(void)gate_set_manner(GATE_FINISH);
	}
	if (error == 0 && (mask & ~(unsigned)GFS_SET_SIZE) != 0) {
		error = set_others(ip, &st, mask);
		if ((mask & GFS_SET_SIZE) != 0)
			error = fs_halfway(ip->fs, error);
	}
	if (error == 0)
		attr_adopt_mode(ip);
	inode_end(ip, &gh);
	return error;
}

int
gfs_setattr(struct ginode *ip, const struct stat *values, unsigned mask)
{
	bool paused = false;
	struct gholder gh;
	int error;

	do
		error = set_once(ip, values, mask, &paused);
	while (gate_restart(ip->fs, ip, &error));
	if (!paused)
		return error;
	/* The lock resumes.  A second truncation could destroy newer data. */
	env_halfway(false);
	if (inode_begin(ip, &gh) == 0)
		inode_end(ip, &gh);
	else
		unlinked_adopt(ip);
	return error;
}

/* Needs no proof: only execve(2) gains by these bits (gfs_setid_doubt()). */
static int
clear_mode_bits(struct ginode *ip, uint32_t lost)
{
	const struct stat st = { .st_mode = ip->mode & ~lost };
	int error;

	attr_note_mode(ip);
	error = set_others(ip, &st, GFS_SET_MODE);
	attr_adopt_mode(ip);
	return error;
}

int
attr_end_setid(struct ginode *ip)
{
	struct rights_cred *w = env_caller();
	int error = xattr_clear_caps(ip);
	struct perms p = perms_of(ip);
	uint32_t lost;

	lost = w == NULL ? 0 : rights_setid_cleared(w, &p, GFS_SET_SIZE);
	if (error != 0 || lost == 0)
		return error;
	ip->ended_setid = true;
	return clear_mode_bits(ip, lost);
}

int
gfs_end_setid(struct ginode *ip, bool may_write)
{
	struct rights_cred *w = env_caller();
	struct gholder gh;
	struct perms p;
	uint32_t lost = 0;
	int error = inode_begin(ip, &gh);

	if (error != 0)
		return error;
	p = perms_of(ip);
	if ((ip->diskflags & (GFS2_DIF_IMMUTABLE | GFS2_DIF_APPENDONLY)) == 0 &&
	    w != NULL && rights_is_owner(w, &p))
		lost = rights_setid_cleared(w, &p,
		    may_write ? GFS_SET_SIZE : GFS_SET_UID);
	/* The change time is new even if no bit ends. */
	error = (ip->diskflags & GFS2_DIF_IMMUTABLE) != 0 ?
	    EPERM :
	    clear_mode_bits(ip, lost);
	inode_end(ip, &gh);
	return error;
}

bool
gfs_setid_ended(struct ginode *ip)
{
	bool ended = ip->ended_setid;

	ip->ended_setid = false;
	return ended;
}

int
gfs_readlink(struct ginode *ip, char *buf, size_t bufsize)
{
	struct gholder gh;
	size_t got;
	int error;

	error = inode_lock(ip, GLS_SH, GLF_ANY, &gh);
	if (error != 0)
		return error;
	if (!inode_is(ip, S_IFLNK))
		error = EINVAL;
	else if (ip->size == 0 || ip->size > stuffed_max(ip->fs))
		error = damage_found(ip->gl, ip->addr,
		    "symbolic link of %llu bytes",
		    (unsigned long long)ip->size);
	else if (ip->size >= bufsize)
		error = ERANGE;
	else
		error = file_read(ip, buf, bufsize - 1, 0, &got);
	if (error == 0)
		buf[got] = '\0';
	glock_release(&gh);
	if (error == 0)
		inode_accessed(ip);
	return error;
}

uint64_t
gfs_ino(const struct ginode *ip)
{
	return ip->addr;
}

uint64_t
gfs_gen(const struct ginode *ip)
{
	return ip->formal;
}

bool
gfs_is_dir(const struct ginode *ip)
{
	return inode_is(ip, S_IFDIR);
}

bool
gfs_can_leave(const struct ginode *ip)
{
	return ip->gone ||
	    (ip->nlink > 0 &&
		(inode_is(ip, S_IFREG) || inode_is(ip, S_IFDIR) ||
		    inode_is(ip, S_IFLNK)));
}
