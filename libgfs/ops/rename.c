/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Renaming.
 *
 * Up to four inodes are locked at once, in no order that other operations
 * know, so glock_acquire_all() takes them with a time-out.  The names are
 * looked up before, under shared locks, and again when all locks are held;
 * if somebody has changed them in between it starts over.
 *
 * N1  while the rename lock is held no directory moves to another parent in
 *     the whole cluster, so the way up from a directory stays as it is and a
 *     directory cannot be moved below itself;
 * N2  a whiteout is made before, without a name, and gets the old one in the
 *     transaction that moves it: the name is never free;
 * N3  only a directory that changes its parent needs the rename lock.  If the
 *     lookup or the locked inodes show one, the rename takes that lock and
 *     starts over;
 * N4  other renames may replace a file again and again.  So after QUICK_TRIES
 *     both directories stay locked from the lookup on.  Only files are waited
 *     for under those locks, which is the order of unlink;
 * N5  the two names are looked up at different moments.  So a result that
 *     follows from both, EEXIST or the empty success, counts only if they are
 *     unchanged under the locks of both directories;
 * N6  on a slow cluster, renames between the same directories take each other's
 *     locks away in every round.  So after QUICK_ROUNDS time-outs or QUICK_TRIES
 *     a rename between directories waits its turn at the rename lock;
 * N7  a caller can keep those locks on this node from its own lookups to its
 *     rename.  They still serve all local requests (S7 of glock_state.c).
 */

#include <dirent.h>
#include <errno.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/dir.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/log.h"
#include "attr.h"

enum {
	QUICK_TRIES = 3,
	QUICK_ROUNDS = 2,
	RENAME_TRIES = 200,
	WALK_MAX = 1 << 16
};

struct rename {
	struct gfs *fs;
	struct ginode *odir, *ndir;
	struct dname oname, nname;
	struct ginode *ip;     /* that moves */
	struct ginode *target; /* that is in its way, or NULL */
	struct ginode *white;  /* that gets the old name, or NULL */
	const struct namei_seen *seen;
	bool noreplace, exchange, whiteout;
	bool outdated;		/* the caller has seen other inodes */
	bool crowded;		/* N6 */
	bool again;		/* not the first try */
	bool mistyped;		/* N3: an entry has called a directory a file */
	struct gholder moves;	/* the rename lock */
	struct gholder dirs[2]; /* N4 */
};

static int
look(struct ginode *dir, const struct dname *name, struct ginode **ip,
    unsigned *type)
{
	struct gholder gh;
	int error;

	error = inode_lock(dir, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	error = namei_find(dir, name, ip, type);
	glock_release(&gh);
	return error;
}

static bool
holds_dirs(const struct rename *r)
{
	return r->dirs[0].gl != NULL;
}

static void
release_dirs(struct rename *r)
{
	glock_release(&r->dirs[0]);
	glock_release(&r->dirs[1]);
}

/* EINVAL if dir is ip or lies below it.  N1 */
static int
not_below(struct ginode *ip, struct ginode *dir)
{
	struct ginode *up;
	struct dname dotdot;
	unsigned steps, type;
	int error;

	error = dname_init(&dotdot, "..");
	inode_hold(dir);
	for (steps = 0; error == 0 && steps < WALK_MAX; steps++) {
		if (dir->addr == ip->addr)
			error = EINVAL;
		else if (dir->addr == ip->fs->sb.root.addr)
			break;
		else
			error = look(dir, &dotdot, &up, &type);
		if (error != 0)
			break;
		inode_put(dir);
		dir = up;
	}
	inode_put(dir);
	return error;
}

/* N5 */
static bool
changes_nothing(const struct rename *r)
{
	return r->ip == r->target || (r->noreplace && r->target != NULL);
}

static int
lock_moves(struct rename *r)
{
	return glock_lock(r->fs, GL_NONDISK, GLN_RENAME, GLS_EX, 0, &r->moves);
}

/* N6 */
static bool
may_queue(const struct rename *r)
{
	return r->odir != r->ndir && r->moves.gl == NULL;
}

/* Finds both ends. */
static int
find(struct rename *r)
{
	unsigned otype = 0, ntype = 0;
	int error;

	error = (holds_dirs(r) ? namei_find : look)(r->odir, &r->oname, &r->ip,
	    &otype);
	if (error != 0)
		return error;
	error = (holds_dirs(r) ? namei_find : look)(r->ndir, &r->nname,
	    &r->target, &ntype);
	if (error == ENOENT)
		error = r->exchange ? ENOENT : 0;
	if (r->mistyped)
		otype = ntype = DT_DIR;
	if (otype == DT_DIR || ntype == DT_DIR)
		release_dirs(r); /* N4 */
	if (error != 0 || r->odir == r->ndir || changes_nothing(r))
		return error;
	if ((otype == DT_DIR || (r->exchange && ntype == DT_DIR)) &&
	    r->moves.gl == NULL) {
		error = lock_moves(r);
		return error != 0 ? error : EAGAIN; /* N3 */
	}
	if (otype == DT_DIR)
		error = not_below(r->ip, r->ndir);
	if (error == 0 && r->exchange && ntype == DT_DIR)
		error = not_below(r->target, r->odir);
	return error;
}

/* Does the name still lead where it did? */
static int
same(struct ginode *dir, const struct dname *name, const struct ginode *ip)
{
	struct dir_entry de;
	int error;

	error = dir_search(dir, name, &de);
	if (error == ENOENT)
		return ip == NULL ? 0 : EAGAIN;
	if (error != 0)
		return error;
	return ip != NULL && de.num.addr == ip->addr ? 0 : EAGAIN;
}

/* The sticky bit, and writing to a directory whose ".." changes. */
static int
may_move(const struct ginode *from, const struct ginode *ip,
    const struct ginode *to)
{
	int error = attr_may_remove(from, ip);

	if (error == 0 && from != to && inode_is(ip, S_IFDIR))
		error = attr_may(ip, MAY_WRITE);
	return error;
}

/* damage.2: reparent() will need the record "..". */
static int
check_dotdot(struct ginode *ip)
{
	struct dname dotdot;
	struct dir_entry de;
	int error = dname_init(&dotdot, "..");

	if (error == 0 && inode_is(ip, S_IFDIR))
		error = dir_search(ip, &dotdot, &de);
	if (error == ENOENT)
		error =
		    damage_found(ip->gl, ip->addr, "directory has no \"..\"");
	return error;
}

static int
check(struct rename *r)
{
	struct ginode *t = r->target;
	bool dir = inode_is(r->ip, S_IFDIR);
	int error;

	error = namei_may_change(r->odir);
	if (error == 0)
		error = namei_may_change(r->ndir);
	if (error == 0)
		error = same(r->odir, &r->oname, r->ip);
	if (error == 0)
		error = same(r->ndir, &r->nname, t);
	if (error == 0 && r->odir != r->ndir && r->moves.gl == NULL &&
	    (dir || (r->exchange && inode_is(t, S_IFDIR)))) {
		r->mistyped = true;
		return EAGAIN; /* N3 */
	}
	if (error == 0)
		error = may_move(r->odir, r->ip, r->ndir);
	if (error == 0 && t != NULL)
		error = r->exchange ? may_move(r->ndir, t, r->odir) :
				      attr_may_remove(r->ndir, t);
	if (error == 0 && r->odir != r->ndir)
		error = check_dotdot(r->ip);
	if (error == 0 && r->odir != r->ndir && r->exchange)
		error = check_dotdot(t);
	if (error != 0)
		return error;
	if ((r->ip->diskflags & (GFS2_DIF_IMMUTABLE | GFS2_DIF_APPENDONLY)) ||
	    (r->odir->diskflags & GFS2_DIF_APPENDONLY))
		return EPERM;
	if (t != NULL &&
	    ((t->diskflags & (GFS2_DIF_IMMUTABLE | GFS2_DIF_APPENDONLY)) != 0 ||
		(r->ndir->diskflags & GFS2_DIF_APPENDONLY) != 0))
		return EPERM;
	if (t == NULL || r->exchange)
		return 0;
	if (dir && !inode_is(t, S_IFDIR))
		return ENOTDIR;
	if (!dir && inode_is(t, S_IFDIR))
		return EISDIR;
	if (dir && t->entries > 2)
		return ENOTEMPTY;
	if (t->nlink == 0)
		return damage_found(t->gl, t->addr, "dinode has no links left");
	return 0;
}

/* A directory's parent changed. */
static int
reparent(struct ginode *ip, struct ginode *from, struct ginode *to)
{
	struct inum num = { .formal = to->formal, .addr = to->addr };
	struct dname dotdot;
	int error;

	if (!inode_is(ip, S_IFDIR) || from == to)
		return 0;
	/* Its ".." is a link to the parent. */
	from->nlink--;
	to->nlink++;
	error = dname_init(&dotdot, "..");
	return error != 0 ? error : dir_retarget(ip, &dotdot, &num, S_IFDIR);
}

/* The inode in the way loses its name; in a transaction. */
static int
drop_target(struct rename *r, struct rgrp_hold *h)
{
	struct ginode *t = r->target;
	int error;

	if (inode_is(t, S_IFDIR)) {
		t->nlink = 0;
		if (r->ndir->nlink > 2)
			r->ndir->nlink--;
	} else {
		t->nlink--;
	}
	inode_touch(t, false);
	inode_named(t);
	error = inode_update(t);
	if (error == 0 && t->nlink == 0)
		rgrp_unlink_dinode(h, t->addr);
	return error;
}

/* N2; in a transaction. */
static int
leave_whiteout(struct rename *r, struct rgrp_hold *h)
{
	struct ginode *w = r->white;
	struct inum num = { .formal = w->formal, .addr = w->addr };
	int error;

	error = dir_retarget(r->odir, &r->oname, &num, w->mode);
	if (error != 0)
		return error;
	w->nlink = 1;
	w->nameless = false;
	rgrp_name_dinode(h, w->addr);
	return inode_update(w);
}

/* What the transaction needs of rgrps: of the one in the way, the whiteout. */
struct holds {
	struct rgrp_hold h[2];
	struct rgrp_hold *target, *white; /* perhaps the same */
};

static int
move(struct rename *r, struct holds *hs)
{
	struct inum num = { .formal = r->ip->formal, .addr = r->ip->addr };
	int error;

	if (r->target != NULL) {
		error = drop_target(r, hs->target);
		if (error == 0)
			error =
			    dir_retarget(r->ndir, &r->nname, &num, r->ip->mode);
	} else {
		error = dir_add(r->ndir, &r->nname, &num, r->ip->mode);
	}
	if (error == 0)
		error = reparent(r->ip, r->odir, r->ndir);
	if (error == 0)
		error = r->white != NULL ? leave_whiteout(r, hs->white) :
					   dir_remove(r->odir, &r->oname);
	return error;
}

static int
exchange(struct rename *r)
{
	struct inum a = { .formal = r->ip->formal, .addr = r->ip->addr };
	struct inum b = { .formal = r->target->formal,
		.addr = r->target->addr };
	int error;

	error = dir_retarget(r->odir, &r->oname, &b, r->target->mode);
	if (error == 0)
		error = dir_retarget(r->ndir, &r->nname, &a, r->ip->mode);
	if (error == 0)
		error = reparent(r->ip, r->odir, r->ndir);
	if (error == 0)
		error = reparent(r->target, r->ndir, r->odir);
	if (error == 0) {
		inode_touch(r->target, false);
		inode_named(r->target);
		error = inode_update(r->target);
	}
	return error;
}

/* What the steps above changed in the inodes and did not write. */
static int
finish(struct rename *r)
{
	int error;

	inode_touch(r->ip, false);
	inode_named(r->ip);
	dentry_lease_moved(r->odir, r->ndir);
	r->ip->found_in = r->ndir->addr; /* idle.4 */
	if (r->exchange) {
		dentry_lease_moved(r->ndir, r->odir);
		r->target->found_in = r->odir->addr;
	}
	error = inode_update(r->ip);
	if (error == 0)
		error = inode_update(r->odir);
	if (error == 0)
		error = inode_update(r->ndir);
	return error;
}

/* Does the inode in the way lose its last name? */
static bool
frees_target(const struct rename *r)
{
	const struct ginode *t = r->target;

	return t != NULL && !r->exchange &&
	    (t->nlink == 1 || inode_is(t, S_IFDIR));
}

/* Two of them in the order of their addresses; blocks: for the log. */
static int
hold_rgrps(struct rename *r, struct holds *hs, unsigned *blocks)
{
	const struct ginode *t = frees_target(r) ? r->target : NULL,
			    *w = r->white;
	const struct ginode *first, *second;
	int error;

	memset(hs, 0, sizeof(*hs));
	first = t == NULL || (w != NULL && w->addr < t->addr) ? w : t;
	second = first == w ? t : w;
	if (first == NULL)
		return 0;
	error = rgrp_hold_block(r->fs, first->addr, &hs->h[0]);
	if (error != 0)
		return error;
	*blocks += rgrp_log_blocks(&hs->h[0], 2);
	hs->target = hs->white = &hs->h[0];
	if (second == NULL || rgrp_contains(&hs->h[0], second->addr))
		return 0;
	error = rgrp_hold_block(r->fs, second->addr, &hs->h[1]);
	if (error != 0)
		return error;
	*blocks += rgrp_log_blocks(&hs->h[1], 1);
	if (second == t)
		hs->target = &hs->h[1];
	else
		hs->white = &hs->h[1];
	return 0;
}

static int
change(struct rename *r)
{
	struct holds hs;
	unsigned blocks = 4 * (TR_DINODE + TR_LEAF) + TR_DINODE;
	int error = 0;

	/* A name in the way is pointed elsewhere and needs no room. */
	if (r->target == NULL)
		error = dir_make_room(r->ndir, &r->nname);
	if (error != 0)
		return error;
	error = hold_rgrps(r, &hs, &blocks);
	if (error == 0 && frees_target(r))
		error = rgrp_expect(hs.target, r->target, r->target->addr, 1,
		    GFS2_BLKST_DINODE);
	if (error == 0)
		error = trans_begin(r->fs, blocks, 0);
	if (error == 0) {
		error = r->exchange ? exchange(r) : move(r, &hs);
		if (error == 0)
			error = finish(r);
		error = trans_close(r->fs, error);
	}
	rgrp_release(&hs.h[1]);
	rgrp_release(&hs.h[0]);
	return error;
}

/* Skips inodes that are NULL.  The caller releases gh in any case. */
static int
lock_all(struct rename *r, struct ginode **ips, struct gholder *gh, unsigned n)
{
	unsigned i;
	int error = 0;

	for (i = 0; i < n; i++) {
		gholder_init(&gh[i]);
		/* The directories' locks may go, and each time, before all are here. */
		if (ips[i] != NULL && error == 0 &&
		    ((r->again && !holds_dirs(r)) || !iopen_safe(ips[i])))
			error = iopen_hold(ips[i]);
	}
	if (error != 0)
		return error;
	for (i = 0; i < n; i++) {
		if (ips[i] == NULL)
			continue;
		glock_hold(ips[i]->gl);
		gh[i].gl = ips[i]->gl;
	}
	/* From here on the array's locks are ours to release. */
	error = glock_try_all(r->fs, gh, n, may_queue(r) ? QUICK_ROUNDS : 0);
	if (error == ETIMEDOUT) {
		r->crowded = true;
		return EAGAIN;
	}
	for (i = 0; i < n && error == 0; i++)
		if (ips[i] != NULL)
			error = inode_locked(ips[i], GLS_EX, GLF_WITHIN);
	return error;
}

static bool
note_outdated(struct rename *r)
{
	r->outdated = namei_is_outdated(&r->seen[0], r->ip) ||
	    namei_is_outdated(&r->seen[1], r->target);
	return r->outdated;
}

/* Locks all, checks all, does it. */
static int
lock_and_change(struct rename *r)
{
	struct ginode *ips[5] = { r->odir, r->ndir, r->ip, r->target,
		r->white };
	struct gholder gh[5];
	int error;

	if (holds_dirs(r))
		ips[0] = ips[1] = NULL;
	error = lock_all(r, ips, gh, NITEMS(gh));
	if (error == 0)
		error = check(r);
	if (error == 0 && !note_outdated(r))
		error = change(r);
	for (unsigned i = 0; i < NITEMS(gh); i++)
		glock_release(&gh[i]);
	return error;
}

/* N5.  Two names of one inode: nothing is done, by the standard. */
static int
confirm_names(struct rename *r)
{
	struct ginode *dirs[2] = { r->odir, r->ndir };
	int error = 0;

	if (!holds_dirs(r))
		error = lock_all(r, dirs, r->dirs, NITEMS(dirs));
	if (error == 0)
		error = same(r->odir, &r->oname, r->ip);
	if (error == 0)
		error = same(r->ndir, &r->nname, r->target);
	if (error == 0 && r->noreplace)
		return EEXIST;
	if (error == 0)
		(void)note_outdated(r);
	return error;
}

/* N2: a character device of number 0, as overlayfs knows it. */
static int
make_whiteout(struct rename *r)
{
	const struct rights_cred *w = env_caller();
	struct gfs_cred cred = { 0, 0 };

	if (w != NULL) {
		cred.uid = w->uid;
		cred.gid = w->gid;
	}
	return gfs_tmpfile(r->odir, S_IFCHR, &cred, &r->white);
}

static int
rename_once(struct rename *r, unsigned tries)
{
	struct ginode *dirs[2] = { r->odir, r->ndir };
	int error = 0;

	r->ip = NULL;
	r->target = NULL;
	if (may_queue(r) && (r->crowded || tries >= QUICK_TRIES))
		error = lock_moves(r);
	/* N4.  Making a whiteout needs the directory's lock. */
	if (error == 0 && tries >= QUICK_TRIES &&
	    r->whiteout == (r->white != NULL))
		error = lock_all(r, dirs, r->dirs, NITEMS(dirs));
	if (error == 0)
		error = find(r);
	if (error == 0 && changes_nothing(r))
		error = confirm_names(r);
	else if (error == 0) {
		if (r->whiteout && r->white == NULL)
			error = make_whiteout(r);
		if (error == 0)
			error = lock_and_change(r);
	}
	release_dirs(r);
	/* An end of it was freed meanwhile: find() says what holds now. */
	if (error == ESTALE && r->ip != NULL && !r->ndir->gone)
		error = EAGAIN;
	if (r->target != NULL)
		inode_put(r->target);
	if (r->ip != NULL)
		inode_put(r->ip);
	return error;
}

static int
try_often(struct rename *r)
{
	unsigned tries;
	int error = 0;

	for (tries = 0; error == 0 && tries < RENAME_TRIES; tries++) {
		error = rename_once(r, tries);
		if (error != EAGAIN)
			break;
		error = 0;
		r->again = true;
		env_yield(r->fs->env);
	}
	glock_release(&r->moves);
	return tries == RENAME_TRIES ? EAGAIN : error;
}

static int
rename_in_gate(struct ginode *odir, const char *oname, struct ginode *ndir,
    const char *nname, unsigned flags, const struct namei_seen seen[2])
{
	struct rename r = { .fs = odir->fs, .odir = odir, .ndir = ndir };
	bool nested;
	int error;

	r.seen = seen;
	r.noreplace = (flags & GFS_RENAME_NOREPLACE) != 0;
	r.exchange = (flags & GFS_RENAME_EXCHANGE) != 0;
	r.whiteout = (flags & GFS_RENAME_WHITEOUT) != 0;
	if (flags &
		~(unsigned)(GFS_RENAME_NOREPLACE | GFS_RENAME_EXCHANGE |
		    GFS_RENAME_WHITEOUT) ||
	    (r.exchange && flags != GFS_RENAME_EXCHANGE))
		return EINVAL;
	error = fs_writable(r.fs);
	if (error == 0)
		error = dname_init(&r.oname, oname);
	if (error == 0)
		error = dname_init(&r.nname, nname);
	if (error == 0 && (dname_is_dot(&r.oname) || dname_is_dot(&r.nname)))
		error = EBUSY;
	if (error == 0)
		error = gate_begin(r.fs, NULL);
	if (error != 0)
		return error;
	do {
		nested = env_set_refusable(true);
		error = try_often(&r);
	} while (glock_retry(r.fs, nested, &error));
	if (r.white != NULL) {
		gfs_closed(r.white);
		inode_put(r.white);
	}
	gate_leave(r.fs);
	return r.outdated ? ESTALE : error;
}

int
namei_rename(struct ginode *odir, const char *oname, struct ginode *ndir,
    const char *nname, unsigned flags, const struct namei_seen seen[2])
{
	int error;

	do
		error = rename_in_gate(odir, oname, ndir, nname, flags, seen);
	while (gate_restart(odir->fs, NULL, &error));
	return error;
}

int
gfs_rename(struct ginode *odir, const char *oname, struct ginode *ndir,
    const char *nname, unsigned flags)
{
	static const struct namei_seen any[2];

	return namei_rename(odir, oname, ndir, nname, flags, any);
}

/* N7, in the order of a rename. */
int
namei_keep(struct namei_kept *k, struct ginode *odir, struct ginode *ndir,
    bool moves, uint64_t us)
{
	struct rename r = { .fs = odir->fs, .odir = odir, .ndir = ndir };
	bool nested = env_set_refusable(true);
	int error = moves || odir != ndir ? lock_moves(&r) : 0;

	*k = (struct namei_kept){ { odir, ndir }, r.moves.gl };
	if (error == 0)
		error = lock_all(&r, k->dirs, r.dirs, NITEMS(k->dirs));
	(void)env_set_refusable(nested);
	for (unsigned i = 0; i < NITEMS(k->dirs) && error == 0; i++) {
		inode_hold(k->dirs[i]);
		k->dirs[i]->lease.keepers++;
		glock_lend(k->dirs[i]->gl, GLS_EX);
	}
	if (error == 0 && k->moves != NULL) {
		glock_hold(k->moves);
		r.fs->lease.keepers++;
		k->moves->keep_until = env_now(r.fs->env) + us;
	}
	release_dirs(&r);
	glock_release(&r.moves);
	return error;
}

void
namei_end_keep(struct namei_kept *k)
{
	if (k->moves != NULL && --k->moves->fs->lease.keepers == 0) {
		k->moves->keep_until = 0;
		glock_run(k->moves);
	}
	glock_put(k->moves);
	/* The glock of an inode that is gone may have a successor. */
	for (unsigned i = 0; i < NITEMS(k->dirs); i++)
		if (--k->dirs[i]->lease.keepers == 0 && !k->dirs[i]->gone)
			glock_lend(k->dirs[i]->gl, GLS_UN);
	for (unsigned i = 0; i < NITEMS(k->dirs); i++)
		inode_put(k->dirs[i]);
}
