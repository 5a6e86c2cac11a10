/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Provides the inodes for a reply to READDIRPLUS on a shared volume.
 *
 * listed.1  The glocks of all entries are requested at once, and several
 *     fibers read the inodes.  The glocks of the next AHEAD parts are requested
 *     too, so that the lock manager works while the program does.
 * listed.2  A listing does not depend on the files' glocks, which a lost node
 *     may hold.  So loading stops when no glock has arrived for WAIT_US.
 * listed.3  The glocks of the directory and the files are held until the kernel
 *     has applied the reply.  The kernel may first have to finish lookups of
 *     the same names, so these holders admit other readers (S8 of
 *     glock_state.c).
 */

#include <dirent.h>

#include "libgfs/inode/ops.h"
#include "listed.h"

enum {
	LOADERS = 32,
	AHEAD = 2,
	WAIT_US = 50000
};

/* A lookup reports the entries that point to the wrong inodes. */
static bool
is_file(const struct ginode *dir, const struct gfs_dirent *de)
{
	return de->type != DT_DIR && de->ino != dir->addr &&
	    de->ino != dir->fs->sb.root.addr && !mount_has(dir->fs, de->ino);
}

struct ahead {
	const struct ginode *dir;
	size_t left;
};

static bool
request_ahead(void *arg, const struct gfs_dirent *de)
{
	struct ahead *a = arg;

	if (is_file(a->dir, de))
		glock_ask(a->dir->fs, GL_INODE, de->ino, GLS_SH, 0);
	return --a->left > 0;
}

/* listed.1 */
static void
request_locks(struct listed *l)
{
	struct listed_entry *e;
	struct dir_entry de;
	struct gholder gh;

	if (inode_lock(l->dir, GLS_SH, GLF_TRY, &gh) != 0)
		return;
	for (e = l->v; e < l->v + l->n && l->dir->names.epoch == l->epoch;
	     e++) {
		de = (struct dir_entry){ .num.addr = e->de.ino,
			.num.formal = e->de.gen,
			.type = e->de.type };
		if (is_file(l->dir, &e->de) &&
		    inode_found(l->dir, &de, &e->ip) == 0)
			glock_ask(l->dir->fs, GL_INODE, e->de.ino, GLS_SH, 0);
	}
	glock_release(&gh);
}

/* listed.2 */
static void
loader(void *arg)
{
	struct listed *l = arg;
	struct env *env = l->dir->fs->env;
	struct ginode *ip;
	struct gholder gh;

	while (l->next < l->n && env_now(env) < l->deadline) {
		ip = l->v[l->next++].ip;
		gholder_init(&gh);
		if (ip == NULL ||
		    glock_acquire_until(ip->gl, GLS_SH, GLF_REFUSABLE,
			l->deadline, &gh) != 0)
			continue;
		(void)inode_locked(ip, GLS_SH);
		glock_release(&gh);
		l->deadline = env_now(env) + WAIT_US;
	}
	if (--l->loaders == 0)
		env_wake_all(env, &l->loaded);
}

void
listed_load(struct listed *l)
{
	struct env *env = l->dir->fs->env;
	struct ahead a = { l->dir, AHEAD * l->n };

	/* statahead.4 */
	if (l->n == 0 || gfs_stands(l->dir->fs))
		return;
	request_locks(l);
	(void)gfs_readdir(l->dir, l->v[l->n - 1].de.next, request_ahead, &a);
	waitq_init(&l->loaded);
	l->deadline = env_now(env) + WAIT_US;
	l->loaders = 1;
	for (size_t i = 1; i < MIN(l->n, (size_t)LOADERS); i++)
		l->loaders += env_spawn(env, loader, l, "listed") != NULL;
	loader(l);
	while (l->loaders > 0)
		(void)env_wait(env, &l->loaded, UINT64_MAX);
}

/* listed.3 */
static bool
hold(struct ginode *ip, struct gholder *gh)
{
	return ip->valid && gfs_steady(ip) &&
	    (ip->eattr == 0 || ip->ea.known) && ip->gl->instantiated &&
	    ip->gl->admitting < UINT16_MAX &&
	    glock_acquire(ip->gl, GLS_SH, GLF_TRY | GLF_ADMITS, gh) == 0;
}

bool
listed_hold_dir(struct listed *l)
{
	return l->dir->names.epoch == l->epoch && hold(l->dir, &l->gh);
}

bool
listed_hold(struct listed_entry *e)
{
	return e->ip != NULL && !inode_is(e->ip, S_IFDIR) &&
	    hold(e->ip, &e->gh);
}

void
listed_release(struct listed *l)
{
	if (l->gh.gl != NULL)
		dentry_lease_applied(l->dir);
	glock_release(&l->gh);
	for (size_t i = 0; i < l->n; i++)
		glock_release(&l->v[i].gh);
	/* The last reference may free an inode, which takes locks. */
	for (size_t i = 0; i < l->n; i++)
		if (l->v[i].ip != NULL)
			gfs_iput(l->v[i].ip);
}
