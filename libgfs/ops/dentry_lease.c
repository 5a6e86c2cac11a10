/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lets the kernel cache the directory entries of a shared volume, including
 * negative ones.  Entries cannot be invalidated: the kernel's invalidation
 * waits for kernel locks that programs hold while they wait for the cluster.
 * So entries get a short timeout, and the directory's glock outlasts it.
 *
 * dentry_lease.1  An entry gets a timeout only if we held the directory's
 *     glock, uncontended, from the read to the reply, and this node did not
 *     change the directory in between.
 * dentry_lease.2  The glock then stays for KEEP_US (S7 of glock_state.c).  That
 *     exceeds the timeout, which starts only when the calling task runs again.
 * dentry_lease.3  The kernel keeps an entry's timeout across a rename.  So the
 *     glock of the target directory stays as long.
 *
 * Another node must wait to change such a directory.  These rules keep that
 * rare:
 *
 * dentry_lease.4  Leases start only after HOT lookups under the current glock.
 * dentry_lease.5  After another node has asked to change a directory, the
 *     directory grants no leases for a while; for much longer if that node had
 *     to wait.  In that case all directories pause briefly, since the node may
 *     need each in turn.
 * dentry_lease.6  The same backoff applies when dentry_lease.3 extends a
 *     contended glock, or a program that keeps moving files there would hold it
 *     forever.
 *
 * An entry without a timeout still serves the call that has looked it up:
 *
 * dentry_lease.7  A change of a name takes the glocks of its directory and its
 *     inodes in EX.  So no other node has changed a name while the glock of the
 *     directory or of the inode has stayed here.  Stamps order those periods.
 * dentry_lease.8  The kernel does not cache a directory's attributes for
 *     WATCH_US after a LOOKUP has raced with a change, or another node has
 *     asked to change the directory during its backoff.  fuse_names.2 needs
 *     those requests.
 */

#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "dentry_lease.h"

enum {
	HOT = 16,
	TIMEOUT_US = 100000,
	KEEP_US = 500000,
	WATCH_US = 5000000,
	BACKOFF_US = 5000000,
	LONG_BACKOFF_US = 120000000,
	ALL_BACKOFF_US = 2000000
};

uint32_t
gfs_names_epoch(const struct ginode *dir)
{
	return dir->lease.epoch;
}

uint64_t
gfs_name_life(struct ginode *dir, uint32_t epoch)
{
	struct dentry_lease *ns = &dir->lease;
	uint64_t now = env_now(dir->fs->env);

	if (!gfs_steady(dir) || ns->epoch != epoch)
		return 0; /* dentry_lease.1 */
	if (ns->lookups < HOT) {
		ns->lookups++;
		return 0; /* dentry_lease.4 */
	}
	if (now < ns->no_leases_until || now < dir->fs->lease.no_leases_until)
		return 0;		     /* dentry_lease.5 */
	dir->gl->keep_until = now + KEEP_US; /* dentry_lease.2 */
	return TIMEOUT_US;
}

/* dentry_lease.2; the kernel rounds a timeout up to its next tick. */
void
dentry_lease_applied(struct ginode *dir)
{
	dir->gl->keep_until =
	    MAX(dir->gl->keep_until, env_now(dir->fs->env) + 2UL * TIMEOUT_US);
}

uint64_t
gfs_names_end(const struct ginode *dir)
{
	return dir->gl->keep_until;
}

void
dentry_lease_changed(struct ginode *dir)
{
	dir->lease.epoch++;
	trans_names(dir->fs);
}

void
dentry_lease_reset(struct ginode *dir)
{
	dir->lease.epoch++;
	dir->lease.lookups = 0;
	dir->lease.tenure = 0;
	dir->lease.stamp = 0;
	if (dir->lease.attrs_cached)
		dir->lease.attrs_ended = ++dir->fs->lease.stamps;
	dir->lease.attrs_cached = false;
}

void
dentry_lease_watch(struct ginode *dir)
{
	dir->lease.watched_until = env_now(dir->fs->env) + WATCH_US;
}

bool
dentry_lease_hid_check(const struct ginode *ip, uint64_t stamp)
{
	return ip->lease.attrs_cached || ip->lease.attrs_ended > stamp;
}

uint64_t
dentry_lease_stamp(struct ginode *ip)
{
	if (ip->valid && ip->lease.stamp == 0)
		ip->lease.stamp = ++ip->fs->lease.stamps;
	return ip->fs->lease.stamps;
}

bool
dentry_lease_stayed(const struct ginode *ip, uint64_t stamp)
{
	return ip != NULL && ip->valid && ip->lease.stamp != 0 &&
	    ip->lease.stamp <= stamp;
}

void
dentry_lease_moved(struct ginode *from, struct ginode *to)
{
	struct glock *gl = to->gl;

	if (from->gl->keep_until <= gl->keep_until)
		return;
	gl->keep_until = from->gl->keep_until; /* dentry_lease.3 */
	if (gl->demand)
		dentry_lease_contended(gl,
		    gl->demote == GLS_SH ? LM_PR : LM_EX); /* dentry_lease.6 */
}

void
dentry_lease_contended(struct glock *gl, enum lm_mode wanted)
{
	struct ginode *dir = gl->object;
	uint64_t now = env_now(gl->fs->env);
	bool waits = now < gl->keep_until;

	if (wanted == LM_PR)
		return;
	if (waits)
		gl->fs->lease.no_leases_until = now + ALL_BACKOFF_US;
	if (dir == NULL)
		return;
	if (now < dir->lease.no_leases_until && gfs_is_dir(dir))
		dentry_lease_watch(dir);
	dir->lease.peer_waited |= waits;
	dir->lease.no_leases_until =
	    now + (dir->lease.peer_waited ? LONG_BACKOFF_US : BACKOFF_US);
}
