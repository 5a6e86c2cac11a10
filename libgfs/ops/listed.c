/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Provides the inodes for a reply to READDIRPLUS.
 *
 * listed.1  The inodes are loaded only if the directory has not changed since
 *     its names were read.
 * listed.2  A listing does not depend on the files' glocks, which a lost node
 *     may hold.  So loading stops when no glock has arrived for WAIT_US.
 * listed.3  The glocks of the directory and the files are held until the kernel
 *     has applied the reply.  The kernel may first have to finish lookups of
 *     the same names, so these holders admit other readers (S8 of
 *     glock_state.c).
 */

#include <dirent.h>

#include "libgfs/inode/inode.h"
#include "fetch.h"
#include "listed.h"

enum {
	WAIT_US = 50000
};

void
listed_load(struct listed *l)
{
	struct fetch f = { .state = GLS_SH, .patience = WAIT_US };
	struct gholder gh;

	if (l->n == 0 || fetch_halted(l->dir->fs) ||
	    inode_lock(l->dir, GLS_SH, GLF_TRY, &gh) != 0)
		return;
	for (size_t i = 0; i < l->n && l->dir->lease.epoch == l->epoch; i++)
		if (l->with_dirs || l->v[i].de.type != DT_DIR)
			l->v[i].ip = fetch_add(&f, l->dir, &l->v[i].de, false);
	glock_release(&gh);
	fetch_run(&f);
}

/* listed.3 */
static bool
try_hold_inode(struct ginode *ip, struct gholder *gh)
{
	return ip->valid && gfs_steady(ip) &&
	    (ip->eattr == 0 || ip->ea.known) && ip->gl->instantiated &&
	    ip->gl->admitting < UINT16_MAX &&
	    glock_acquire(ip->gl, GLS_SH, GLF_TRY | GLF_ADMITS, gh) == 0;
}

bool
listed_hold_dir(struct listed *l)
{
	return l->dir->lease.epoch == l->epoch &&
	    try_hold_inode(l->dir, &l->gh);
}

bool
listed_hold(struct listed_entry *e)
{
	return e->ip != NULL && !inode_is(e->ip, S_IFDIR) &&
	    try_hold_inode(e->ip, &e->gh);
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
