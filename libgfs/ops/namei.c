/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Names: looking them up, and making new inodes.
 *
 * A new dinode and its name appear in one transaction, so a crash leaves
 * both or neither.  For that the block is chosen before the transaction,
 * while its rgrp is held; the new inode's locks are only tried, because an
 * inode lock must not be waited for under an rgrp lock.  A block whose lock
 * somebody still has (a former inode there) is passed over.
 *
 * A file without a name is an orphan from the start (unlinked.c): it is open, so
 * nobody frees it, and a crash leaves nothing behind.
 */

#include <dirent.h>
#include <errno.h>

#include "libgfs/inode/dir.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/quota.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "attr.h"
#include "namei.h"
#include "xattr.h"

enum {
	PICKS = 4,
	CREATE_TRIES = 100,
	QUICK_TRIES = 10,
	BLOCK_WAIT_US = 1000000 /* at each later try */
};

bool
dname_is_dot(const struct dname *n)
{
	return n->s[0] == '.' &&
	    (n->len == 1 || (n->len == 2 && n->s[1] == '.'));
}

bool
namei_is_outdated(const struct namei_seen *seen, const struct ginode *ip)
{
	if (ip == NULL)
		return seen->known && seen->addr != 0;
	return seen->known &&
	    (seen->addr != ip->addr || seen->formal != ip->formal);
}

int
namei_find(struct ginode *dir, const struct dname *name, struct ginode **out,
    unsigned *type)
{
	struct dir_entry de;
	int error;

	/* The ".." of a removed directory may lead to a freed block. */
	if (dir->nlink == 0 && name->len == 2 && dname_is_dot(name))
		return ENOENT;
	/* The lock on dir keeps the name, and so the inode, where it is. */
	error = dir_search(dir, name, &de);
	if (error != 0)
		return error;
	if (de.num.addr == dir->fs->sb.root.addr) {
		/* fsck.gfs2 leaves such a name when it replaces a lost root. */
		if (!dname_is_dot(name))
			return ELOOP;
		/* A stale number must not make the mount forget its root. */
		de.num.formal = 0;
	}
	/* Its lock is held, for this or for the whole mount. */
	if ((dir->diskflags & GFS2_DIF_SYSTEM) == 0 && !dname_is_dot(name) &&
	    (de.num.addr == dir->addr || mount_has(dir->fs, de.num.addr)))
		return damage_found(dir->gl, dir->addr,
		    "directory: an entry points to inode %llu, itself or a "
		    "system file",
		    (unsigned long long)de.num.addr);
	*type = de.type;
	error = inode_found(dir, &de, out);
	if (error == 0 && !dname_is_dot(name))
		(*out)->found_in = dir->addr; /* idle.4 */
	return error;
}

static int
lookup_once(struct ginode *dir, const char *name, struct ginode **out)
{
	/* J3 of jindex.c */
	unsigned flags = dir == dir->fs->jindex ? GLF_NOEXP | GLF_NOCACHE : 0;
	struct gholder gh;
	struct dname n;
	unsigned type;
	int error;

	error = dname_init(&n, name);
	if (error == 0)
		error = inode_lock(dir, GLS_SH, flags, &gh);
	if (error != 0)
		return error;
	error = attr_may(dir, MAY_EXEC);
	if (error == 0)
		error = namei_find(dir, &n, out, &type);
	glock_release(&gh);
	return error;
}

int
gfs_lookup(struct ginode *dir, const char *name, struct ginode **out)
{
	bool nested;
	int error;

	dir->fs->namei.root_used |= dir == dir->fs->root;
	do {
		nested = env_set_refusable(true);
		error = lookup_once(dir, name, out);
	} while (glock_retry(dir->fs, nested, &error));
	return error;
}

int
gfs_iget(struct gfs *fs, uint64_t ino, uint64_t gen, struct ginode **out)
{
	struct gholder gh;
	struct ginode *ip;
	bool old;
	int error;

	/* A handle is input: any number, for any block, from long ago. */
	if (!rgrp_block_ok(fs, ino) ||
	    (ino != fs->root->addr && mount_has(fs, ino)))
		return ESTALE;
	do {
		error = inode_guess(fs, ino, &ip);
		if (error != 0)
			return error;
		old = ip->formal != 0;
		error = inode_lock(ip, GLS_SH, 0, &gh);
		if (error == 0 &&
		    ((ip->nlink == 0 && ip->opens == 0) ||
			(gen != 0 && ip->formal != gen) ||
			(ip->diskflags & GFS2_DIF_SYSTEM) != 0))
			error = ESTALE;
		glock_release(&gh);
		/* The one in the table was an earlier inode of that block. */
		old = old && ip->gone;
		/* An orphan is left to whoever has it open. */
		if (error != 0 && ip->refs == 1)
			ip->known = false;
		if (error != 0)
			inode_put(ip);
	} while (error == ESTALE && old);
	if (error == 0)
		*out = ip;
	return error;
}

struct ginode *
gfs_ihold(struct ginode *ip)
{
	inode_hold(ip);
	return ip;
}

void
gfs_iput(struct ginode *ip)
{
	inode_put(ip);
}

int
namei_may_change(const struct ginode *dir)
{
	if (!inode_is(dir, S_IFDIR))
		return ENOTDIR;
	if (dir->nlink == 0)
		return ENOENT;
	if (dir->entries == 0)
		return damage_found(dir->gl, dir->addr,
		    "directory counts 0 records");
	if (dir->diskflags & GFS2_DIF_IMMUTABLE)
		return EPERM;
	return attr_may(dir, MAY_WRITE | MAY_EXEC);
}

/* Everything that a new inode begins with. */
struct newinode {
	const struct dname *name; /* or NULL */
	uint32_t mode, major, minor;
	const char *target;
	size_t target_len;
	const struct gfs_cred *cred;
	bool excl;
	uint32_t asked; /* mode with the umask */
};

/* A set-group-id directory gives its own group to new inodes. */
static struct gfs_cred
new_owner(const struct ginode *dir, const struct newinode *ni)
{
	struct gfs_cred owner = { 0, 0 };

	if (ni->cred != NULL)
		owner = *ni->cred;
	if (dir->mode & S_ISGID)
		owner.gid = dir->gid;
	return owner;
}

static void
fill_inode(struct ginode *ip, const struct ginode *dir,
    const struct newinode *ni, const struct xattr_new *x)
{
	struct gfs_cred owner = new_owner(dir, ni);
	bool isdir = S_ISDIR(ni->mode);

	ip->mode = attr_new_mode(dir, ni->mode) & ~(uint32_t)ACCESSPERMS;
	ip->mode |= x->perms;
	ip->uid = owner.uid;
	ip->gid = owner.gid;
	if (isdir)
		ip->mode |= dir->mode & S_ISGID;
	ip->nlink = ni->name == NULL ? 0 : isdir ? 2 : 1;
	ip->nameless = ni->name == NULL;
	ip->major = ni->major;
	ip->minor = ni->minor;
	ip->size = ni->target_len;
	ip->blocks = 1;
	ip->goal = ip->addr;
	ip->diskflags = dir->diskflags & GFS2_DIF_SYSTEM;
	if (dir->diskflags & GFS2_DIF_INHERIT_JDATA) {
		if (isdir)
			ip->diskflags |= GFS2_DIF_INHERIT_JDATA;
		else if (S_ISREG(ni->mode))
			ip->diskflags |= GFS2_DIF_JDATA;
	}
	inode_touch(ip, true);
	ip->atime = ip->mtime;
}

/* The dinode block; inside the transaction. */
static int
write_inode(struct ginode *ip, struct ginode *dir, const struct newinode *ni,
    const struct xattr_new *x)
{
	struct inum parent = { .formal = dir->formal, .addr = dir->addr };
	struct bh *bh;
	int error;

	/* The block's former contents must not shine through: not read. */
	error = meta_new(ip, ip->addr, GFS2_METATYPE_DI, &bh);
	if (error != 0)
		return error;
	fill_inode(ip, dir, ni, x);
	if (S_ISDIR(ni->mode))
		dir_init(ip, bh, &parent);
	else if (ni->target_len > 0)
		memcpy(bh->data + OD_DINODE_SIZE, ni->target, ni->target_len);
	error = ea_new(ip, x->items, x->n);
	if (error == 0)
		error = inode_update(ip);
	cache_put(bh);
	if (error == 0) {
		ip->known = true;
		ip->valid = true;
	}
	return error;
}

static int
make(struct ginode *ip, struct ginode *dir, const struct newinode *ni,
    const struct xattr_new *x, struct rgrp_hold *h)
{
	struct gfs *fs = dir->fs;
	unsigned more = ea_new_blocks(fs->bsize, x->items, x->n);
	struct inum num = { .addr = ip->addr };
	int error;

	error = trans_begin(fs,
	    rgrp_log_blocks(h, 1 + more) + more + TR_DINODE + DIR_ADD_BLOCKS,
	    0);
	if (error != 0)
		return error;
	ip->res = h;
	error = rgrp_alloc_dinode(h, dir, &num.addr, &num.formal);
	if (error == 0) {
		ASSERT(num.addr == ip->addr);
		ip->formal = num.formal;
		ip->generation = num.formal;
		error = write_inode(ip, dir, ni, x);
		quota_charge(ip, 1);
	}
	ip->res = NULL;
	if (error == 0 && ni->name == NULL) {
		rgrp_unlink_dinode(h, ip->addr);
		ip->opens++;
	} else if (error == 0) {
		/* The next one goes behind it. */
		dir->goal = ip->addr;
		if (S_ISDIR(ni->mode))
			dir->nlink++;
		error = dir_add(dir, ni->name, &num, ni->mode);
		ip->found_in = dir->addr; /* idle.4 */
		if (!S_ISDIR(ni->mode))
			iopen_found(ip, dir);
	}
	return trans_close(fs, error);
}

/*
 * A block with its inode's locks, without waiting.  *last: the last one tried.
 * EHOSTDOWN: a lost node keeps the locks of all free blocks here.
 */
static int
pick(struct ginode *dir, bool is_dir, struct rgrp_hold *h, struct gholder *gh,
    uint64_t *last, struct ginode **out)
{
	uint64_t blkno = 0, goal = dir->goal;
	unsigned i = 0, refused = 0;
	int error = EAGAIN;

	/* A retry returns to the blocks whose locks it has asked for. */
	if (*last == 0)
		blkno = rgrp_ahead_take(h, dir, is_dir);
	if (blkno != 0) {
		error = inode_new(dir, blkno, is_dir, gh, out);
		goal = blkno + 1;
		refused = error == EHOSTDOWN;
		i = error != EHOSTDOWN;
	}
	while ((error == EAGAIN && i < PICKS) ||
	    (error == EHOSTDOWN && refused < rgrp_available(h))) {
		error = rgrp_pick_dinode(h, goal, blkno, &blkno);
		if (error == 0)
			error = inode_new(dir, blkno, is_dir, gh, out);
		goal = blkno + 1;
		refused += error == EHOSTDOWN;
		i += error != EHOSTDOWN;
	}
	*last = blkno;
	/* Space there is, but all of it is still spoken for. */
	return error == ENOSPC && i > 1 ? EAGAIN : error;
}

/* pick() in an rgrp with n free blocks.  The caller releases h in any case. */
static int
place(struct ginode *dir, bool is_dir, unsigned n, struct rgrp_hold *h,
    struct gholder *gh, uint64_t *last, struct ginode **out)
{
	int error = rgrp_reserve_claimed(dir->fs, dir, n, h);

	while (error == 0 &&
	    (error = pick(dir, is_dir, h, gh, last, out)) == EHOSTDOWN) {
		/* Asking for more than this rgrp has leads to another. */
		n = rgrp_available(h) + 1;
		rgrp_release(h);
		error = rgrp_reserve_claimed(dir->fs, dir, n, h);
		if (error == ENOSPC)
			return EHOSTDOWN;
	}
	return error;
}

static int
create_new(struct ginode *dir, const struct newinode *ni, uint64_t *last,
    struct ginode **out)
{
	struct gholder gh;
	struct rgrp_hold h = { .rg = NULL };
	struct xattr_new x;
	struct gfs_cred owner = new_owner(dir, ni);
	struct quota_claim *claim = NULL;
	struct ginode *ip = NULL;
	unsigned n = 1;
	int error;

	error = xattr_inherit(dir, ni->asked, &x);
	if (error == 0 && ni->name != NULL)
		error = dir_make_room(dir, ni->name);
	if (error == 0) {
		n += ea_new_blocks(dir->fs->bsize, x.items, x.n);
		error =
		    quota_claim(dir, owner.uid, owner.gid, n, false, &claim);
	}
	if (error == 0)
		error = place(dir, S_ISDIR(ni->mode), n, &h, &gh, last, &ip);
	if (error == 0) {
		error = make(ip, dir, ni, &x, &h);
		glock_release(&gh);
		if (error != 0) {
			/* It never was: nobody may find it. */
			inode_forget(ip);
			inode_put(ip);
		}
	}
	rgrp_release(&h);
	quota_release(claim);
	xattr_new_free(&x);
	if (error == 0)
		*out = ip;
	return error;
}

/* The name is there already: perhaps that is what was asked for. */
static int
create_found(struct ginode *dir, const struct newinode *ni,
    const struct dir_entry *de, struct ginode **out)
{
	if (ni->excl || !S_ISREG(ni->mode))
		return EEXIST;
	if (de->type == DT_DIR)
		return EISDIR;
	return inode_found(dir, de, out);
}

static int
create_once(struct ginode *dir, const struct newinode *ni, uint64_t *last,
    struct ginode **out)
{
	struct gholder gh;
	struct dir_entry de;
	int error;

	error = inode_lock(dir, GLS_EX, 0, &gh);
	if (error != 0)
		return error;
	error = namei_may_change(dir);
	/* Another node may have created the name, and then changed the mode. */
	if (error == EACCES && ni->name != NULL &&
	    attr_may(dir, MAY_EXEC) == 0 &&
	    dir_search(dir, ni->name, &de) == 0) {
		error = create_found(dir, ni, &de, out);
	} else if (error == 0 && ni->name == NULL) {
		error = create_new(dir, ni, last, out);
	} else if (error == 0) {
		error = dir_search(dir, ni->name, &de);
		if (error == 0)
			error = create_found(dir, ni, &de, out);
		else if (error == ENOENT && S_ISDIR(ni->mode) &&
		    dir->nlink == UINT32_MAX)
			error = EMLINK;
		else if (error == ENOENT)
			error = create_new(dir, ni, last, out);
	}
	glock_release(&gh);
	return error;
}

static int
check_mode(const struct gfs *fs, const struct newinode *ni)
{
	switch (ni->mode & S_IFMT) {
	case S_IFLNK:
		if (ni->target_len == 0)
			return ENOENT;
		return ni->target_len < stuffed_max(fs) ? 0 : ENAMETOOLONG;
	case S_IFREG:
	case S_IFDIR:
	case S_IFIFO:
	case S_IFSOCK:
	case S_IFCHR:
	case S_IFBLK:
		return ni->target == NULL ? 0 : EINVAL;
	default:
		return EINVAL;
	}
}

/*
 * A mount that has died keeps the locks of free blocks until the cluster notices its
 * loss.  The caller holds no rgrp, so it may wait.
 */
static void
await_block(struct gfs *fs, uint64_t blkno)
{
	struct gholder gh;
	struct glock *gl;

	if (glock_get(fs, GL_INODE, blkno, &gl) != 0)
		return;
	gholder_init(&gh);
	if (glock_acquire_until(gl, GLS_EX, GLF_SKIP,
		env_now(fs->env) + BLOCK_WAIT_US, &gh) == 0)
		glock_release(&gh);
	glock_put(gl);
}

static int
create_in_gate(struct ginode *dir, const struct newinode *ni,
    struct ginode **out)
{
	uint64_t last = 0;
	unsigned tries;
	bool nested;
	int error = gate_begin(dir->fs, NULL);

	if (error != 0)
		return error;
	/* While the cluster stands, locks that were asked for ahead cannot be tried. */
	for (tries = 0; tries < CREATE_TRIES; tries += !gfs_stands(dir->fs)) {
		do {
			nested = env_set_refusable(true);
			error = create_once(dir, ni, &last, out);
		} while (glock_retry(dir->fs, nested, &error));
		if (error == EAGAIN && env_stopped())
			error = EINTR;
		if (error != EAGAIN)
			break;
		/* Somebody gives a former inode's lock back meanwhile. */
		env_sleep(dir->fs->env, 1000);
		if (tries >= QUICK_TRIES && last != 0)
			await_block(dir->fs, last);
	}
	gate_leave(dir->fs);
	return error;
}

static int
create(struct ginode *dir, const struct newinode *ni, struct ginode **out)
{
	int error;

	do
		error = create_in_gate(dir, ni, out);
	while (gate_restart(dir->fs, NULL, &error));
	return error;
}

int
gfs_tmpfile(struct ginode *dir, uint32_t mode, const struct gfs_cred *cred,
    struct ginode **out)
{
	struct newinode ni;
	int error;

	memset(&ni, 0, sizeof(ni));
	ni.mode = mode & UINT16_MAX;
	ni.asked = mode;
	ni.cred = cred;
	error = fs_writable(dir->fs);
	if (error == 0 && !S_ISREG(mode) && !S_ISCHR(mode))
		error = EINVAL;
	return error != 0 ? error : create(dir, &ni, out);
}

int
gfs_create(struct ginode *dir, const char *name, uint32_t mode,
    uint32_t rdev_major, uint32_t rdev_minor, const char *target,
    const struct gfs_cred *cred, bool excl, struct ginode **out)
{
	struct gfs *fs = dir->fs;
	struct newinode ni;
	struct dname n;
	int error;

	memset(&ni, 0, sizeof(ni));
	ni.name = &n;
	ni.mode = mode & UINT16_MAX;
	ni.asked = mode;
	if (S_ISCHR(mode) || S_ISBLK(mode)) {
		ni.major = rdev_major;
		ni.minor = rdev_minor;
	}
	ni.target = target;
	ni.target_len = target != NULL ? strlen(target) : 0;
	ni.cred = cred;
	ni.excl = excl;
	error = fs_writable(fs);
	if (error == 0)
		error = dname_init(&n, name);
	if (error == 0)
		error = check_mode(fs, &ni);
	return error != 0 ? error : create(dir, &ni, out);
}
