/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps other nodes from freeing an inode that is in use here.  The node that
 * frees an inode has removed its last link, and holds its glock and its iopen
 * lock in EX (U1 of unlinked.c).  So any of three locks protects the inode:
 * iopen, its glock, or the glock of a directory that links to it.  This node
 * holds the last two anyway, so most files never need an iopen lock.
 *
 * iopen.1  A dinode is read only if it was found under a directory's glock that
 *          has been held ever since, and this node has removed no link to it;
 *          or if iopen is held, and either the block was known to be a dinode
 *          when iopen was granted, or the bitmap confirmed that afterwards.
 * iopen.2  An open file takes iopen before its glock is released.  No node can
 *          hold iopen in EX for long then, since no other node has the glock.
 * iopen.3  Directories and system files hold iopen from the start: their glocks
 *          move often, they are used without a lookup, and recovery cannot read
 *          bitmaps.
 * iopen.4  The most recently looked-up files take iopen before their
 *          directory's glock is released, if iopen is granted soon.  A program
 *          may be about to open such a file while another node replaces it.
 *          That node's first attempt to free the file fails, which spares the
 *          program an ESTALE.
 * iopen.5  A mount holds the glocks of its journal and its change files until
 *          it ends, and a queued request is never cancelled.  A new journal may
 *          lie in freed blocks.  So an inode without protection asks for its
 *          glock only after the files of all journals are excluded.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "dir.h"
#include "inode.h"
#include "iopen.h"
#include "ops.h"
#include "rgrp.h"
#include "unlinked.h"

enum {
	RECHECK_US = 200000, /* recheck whether iopen is still needed */
	RETRY_US = 20000,
	LATER_US = 5000000
};

void
iopen_found(struct ginode *ip, struct ginode *dir)
{
	if (dir->lease.tenure == 0)
		dir->lease.tenure = ++dir->fs->iopen.tenures;
	ip->found_in = dir->addr;
	ip->found_at = dir->lease.tenure;
}

bool
iopen_has_name(const struct ginode *ip)
{
	const struct ginode *dir;

	dir = ip->found_at != 0 ? inode_find(ip->fs, ip->found_in) : NULL;
	return dir != NULL && dir->lease.tenure == ip->found_at;
}

/* iopen.1 */
bool
iopen_safe(const struct ginode *ip)
{
	if (ip->valid || ip->iopen != NULL)
		return true;
	return iopen_has_name(ip);
}

int
iopen_get(struct gfs *fs, uint64_t addr, unsigned flags, uint64_t deadline,
    struct gholder **out)
{
	struct gholder *gh = malloc(sizeof(*gh));
	struct glock *gl;
	int error;

	*out = NULL;
	if (gh == NULL)
		return ENOMEM;
	gholder_init(gh);
	error = glock_get(fs, GL_IOPEN, addr, &gl);
	if (error == 0) {
		/* iopen covers no block, so it need not wait for a replay. */
		error = glock_acquire_until(gl, GLS_SH, flags | GLF_NOEXP,
		    deadline, gh);
		glock_put(gl);
	}
	if (error == 0)
		*out = gh;
	else
		free(gh);
	return error;
}

void
iopen_put(struct gholder **ghp)
{
	struct gholder *gh = *ghp;

	*ghp = NULL;
	if (gh != NULL)
		glock_release(gh);
	free(gh);
}

/*
 * Unlike gfs_lookup(), this needs no rights and no lock of the file.  A missing
 * or damaged entry gives the address 0.  ESTALE: the file is in ip's block.
 */
static int
exclude_file(const struct ginode *ip, struct ginode *dir, const char *stem,
    unsigned jid, uint64_t *addr)
{
	struct gfs *fs = ip->fs;
	struct dir_entry de;
	struct gholder gh;
	struct dname name;
	char text[32];
	int error;

	(void)snprintf(text, sizeof(text), "%s%u", stem, jid);
	error = dname_init(&name, dir == fs->master ? stem : text);
	if (error == 0) /* J3 of jindex.c */
		error = inode_lock(dir, GLS_SH,
		    dir == fs->jindex ? GLF_NOCACHE : 0, &gh);
	if (error != 0)
		return error;
	error = dir_search(dir, &name, &de);
	glock_release(&gh);
	*addr = error == 0 ? de.num.addr : 0;
	if (error == ENOENT || error == EUCLEAN)
		return 0;
	return *addr == ip->addr ? ESTALE : error;
}

/* The journal's file moves from the master directory to the index. */
static int
exclude_new_journal(const struct ginode *ip, unsigned jid)
{
	struct gfs *fs = ip->fs;
	uint64_t *known = &fs->iopen.new_journals[jid], addr;
	int error;

	if (*known != 0)
		return *known == ip->addr ? ESTALE : 0;
	error = exclude_file(ip, fs->master, JOURNAL_UNNAMED, jid, &addr);
	return error != 0 ? error :
			    exclude_file(ip, fs->jindex, "journal", jid, known);
}

/*
 * The change files are made before their journal (jindex_add.c), and the glock
 * of per_node stays here until then.  So most calls need no other node.
 */
int
iopen_exclude_journals(const struct ginode *ip)
{
	struct gfs *fs = ip->fs;
	uint64_t addr = 0;
	int error = 0;

	/* A system file that this mount has loaded is no stale inode. */
	if (!fs->lmops->clustered(fs->lm) || mount_has(fs, ip->addr))
		return 0;
	for (unsigned jid = 0; jid < LM_SLOTS_MAX && error == 0; jid++) {
		error =
		    exclude_file(ip, fs->per_node, "statfs_change", jid, &addr);
		if (error == 0)
			error = exclude_file(ip, fs->per_node, "quota_change",
			    jid, &addr);
		if (error != 0 || jid < fs->njournals)
			continue;
		if (addr == 0)
			break;
		error = exclude_new_journal(ip, jid);
	}
	return error;
}

/* iopen.1: is the block still a dinode?  iopen.5: and not that of a journal? */
static int
check_state(struct ginode *ip)
{
	unsigned state;
	int error;

	/* Only system files are read before the rgrps are loaded. */
	if (ip->fs->rgrps == NULL)
		return 0;
	error = rgrp_read_state(ip->fs, ip->addr, &state);
	if (error == 0 && state != GFS2_BLKST_DINODE &&
	    state != GFS2_BLKST_UNLINKED)
		error = ESTALE;
	return error != 0 ? error : iopen_exclude_journals(ip);
}

/*
 * Several fibers may race here, and the first holder wins.  A later request
 * could be queued behind a deleting node for as long as that node waits, so it
 * times out and rechecks.
 */
int
iopen_hold(struct ginode *ip)
{
	struct gholder *gh;
	int error;

	for (;;) {
		error = inode_await(ip);
		if (error != 0 || ip->iopen != NULL)
			return error;
		error = iopen_get(ip->fs, ip->addr, 0,
		    env_now(ip->fs->env) + RECHECK_US, &gh);
		if (error == 0 && !iopen_safe(ip))
			error = check_state(ip);
		if (error == 0 && ip->iopen == NULL && !ip->deleting &&
		    !ip->gone)
			ip->iopen = gh;
		else
			iopen_put(&gh);
		if (error == ESTALE)
			inode_forget(ip);
		if (error != 0 && error != ETIMEDOUT)
			return error;
	}
}

static struct ginode *
open_unprotected(const struct glock *gl)
{
	struct ginode *ip = gl->object;

	return ip != NULL && ip->opens > 0 && ip->iopen == NULL ? ip : NULL;
}

/* iopen.4: the inode, if it still lacks iopen and was found in dir. */
static struct ginode *
recent_lookup(const struct glock *dir, uint64_t addr)
{
	struct ginode *ip = inode_find(dir->fs, addr);

	if (ip == NULL || ip->found_at == 0 || ip->found_in != dir->number)
		return NULL;
	return ip->iopen == NULL && !ip->deleting && iopen_safe(ip) ? ip : NULL;
}

/* iopen.4; the lock requests are batched. */
static void
protect_recent(const struct glock *dir)
{
	struct gfs *fs = dir->fs;
	uint64_t deadline = env_now(fs->env) + RECHECK_US;
	struct gholder *gh;
	struct ginode *ip;

	for (size_t i = 0; i < NITEMS(fs->iopen.recent_lookups); i++)
		if (recent_lookup(dir, fs->iopen.recent_lookups[i]) != NULL)
			glock_ask(fs, GL_IOPEN, fs->iopen.recent_lookups[i],
			    GLS_SH, GLF_NOEXP);
	for (size_t i = 0; i < NITEMS(fs->iopen.recent_lookups); i++) {
		uint64_t addr = fs->iopen.recent_lookups[i];

		if (recent_lookup(dir, addr) == NULL ||
		    iopen_get(fs, addr, GLF_REFUSABLE, deadline, &gh) != 0)
			continue;
		ip = recent_lookup(dir, addr);
		if (ip != NULL)
			ip->iopen = gh;
		else
			iopen_put(&gh);
	}
}

/* iopen.2.  The inode may be closed and freed while this function waits. */
void
iopen_before_release(struct glock *gl)
{
	struct gfs *fs = gl->fs;
	struct gholder *gh;
	struct ginode *ip = gl->object;
	int error;

	if (ip != NULL && ip->lease.tenure != 0)
		protect_recent(gl);
	while (open_unprotected(gl) != NULL && !fs->withdrawn) {
		error = iopen_get(fs, gl->number, 0,
		    env_now(fs->env) + RECHECK_US, &gh);
		ip = open_unprotected(gl);
		if (ip != NULL)
			ip->iopen = gh;
		else
			iopen_put(&gh);
		if (error != 0 && error != ETIMEDOUT)
			env_sleep(fs->env, RETRY_US);
	}
}

int
gfs_opened(struct ginode *ip)
{
	struct gholder gh;
	int error = inode_await(ip);

	gholder_init(&gh);
	/* iopen.2: a demotion in progress would miss this open. */
	if (error == 0 && (!ip->valid || ip->gl->demoting))
		error = iopen_hold(ip);
	if (error == 0 && !ip->valid && ip->ceded && inode_is(ip, S_IFREG))
		error = inode_lock(ip, GLS_SH, GLF_ANY, &gh);
	if (error == 0 && unlinked_emptied(ip))
		error = ESTALE;
	if (error == 0)
		ip->opens++;
	glock_release(&gh);
	return error;
}

void
iopen_callback(struct glock *gl, enum lm_mode wanted)
{
	struct ginode *ip = inode_find(gl->fs, gl->number);

	if (ip == NULL || wanted != LM_EX || ip->iopen == NULL)
		return;
	ip->wanted = true;
	if (ip->opens > 0 || ip->deleting) {
		/* Our last close will free the inode; notify the other node. */
		unlinked_queue(ip->fs, ip->addr, 0);
		return;
	}
	iopen_put(&ip->iopen);
	/* Check later whether the other node has freed the inode. */
	unlinked_queue(ip->fs, ip->addr, LATER_US);
}
