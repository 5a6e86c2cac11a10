/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Loads the inodes of directory entries in parallel, for the prefetch
 * (statahead.c) and for READDIRPLUS (listed.c).
 *
 * fetch.1  The glocks are requested at once, so the lock manager and the other
 *     nodes wake up once per batch.  A block is read only while its entry still
 *     exists (iopen.1).
 * fetch.2  A lost node may hold a glock.  So the wait for each is limited, and
 *     a batch ends when no inode has arrived for that long.  The wait for a
 *     directory's iopen lock ends only with a refusal or env_stop().
 * fetch.3  No load starts after env_stop() of the caller, on a withdrawn mount,
 *     or while locking is blocked (statahead.4).  A freeze ends the prefetch.
 * fetch.4  fetch_add() waits for no other node, so a directory gets its iopen
 *     lock (iopen.3) from the loader, or from a lookup that comes first.
 * fetch.5  The loaders release the inodes that the caller does not need.  Else
 *     the caller would have to free, one by one, the files removed meanwhile.
 */

#include <dirent.h>

#include "libgfs/inode/dir.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/journal/cache_int.h"
#include "libgfs/journal/jindex.h"
#include "fetch.h"
#include "readahead.h"

enum {
	LOADERS = 128
};

struct loader {
	struct gfs *fs;
	struct fetch *fetch;
	struct fiber *fiber; /* NULL: not running */
};

bool
fetch_halted(const struct gfs *fs)
{
	return env_stopped() || fs->withdrawn || gfs_stands(fs) ||
	    (env_quiet() && gfs_frozen(fs));
}

bool
fetch_is_cached(const struct fetch *f, struct gfs *fs, uint64_t ino)
{
	const struct bh *bh = cache_find(fs->cache, ino);
	const struct ginode *ip;

	if (bh == NULL || bh->gl->type != GL_INODE ||
	    (bh->gl->state != GLS_EX && bh->gl->state != f->state))
		return false;
	ip = bh->gl->object;
	return !f->contents ||
	    (LIST_FIRST(&bh->gl->bufs)->flags & BH_DATA) != 0 ||
	    (ip != NULL && ip->valid && ip->height == 0);
}

struct ginode *
fetch_add(struct fetch *f, struct ginode *dir, const struct gfs_dirent *de,
    bool try)
{
	/* fetch.4: without the type. */
	struct dir_entry e = { .num.addr = de->ino, .num.formal = de->gen };
	bool is_dir = de->type == DT_DIR;
	struct gfs *fs = dir->fs;
	struct ginode *ip;

	/* A lookup reports the entries that point to the wrong blocks. */
	if (f->n == FETCH_MAX || fetch_halted(fs) || de->ino == dir->addr ||
	    (is_dir && strcmp(de->name, "..") == 0) ||
	    de->ino == fs->sb.root.addr || mount_has(fs, de->ino) ||
	    !rgrp_block_ok(fs, de->ino) || inode_found(dir, &e, &ip) != 0)
		return NULL;
	if (!try && ip->gl->state == GLS_UN)
		glock_ask(fs, GL_INODE, de->ino, f->state, 0);
	if (is_dir)
		glock_ask(fs, GL_IOPEN, de->ino, GLS_SH, 0);
	f->v[f->n++] = (struct fetch_item){ ip, is_dir, try };
	return ip;
}

static void
load_inode(struct fetch *f, const struct fetch_item *it)
{
	struct ginode *ip = it->ip;
	struct glock *gl = ip->gl;
	struct gholder gh;
	int error;

	if (ip->gone || !iopen_safe(ip) || (it->is_dir && iopen_hold(ip) != 0))
		return;
	gholder_init(&gh);
	error = glock_acquire_until(gl, f->state, it->try ? GLF_TRY : 0,
	    f->deadline, &gh);
	/* A try also fails beside a call of this node. */
	f->refused |= error == EAGAIN && !gl->busy && TAILQ_EMPTY(&gl->holders);
	if (error != 0)
		return;
	/* With GLS_EX, inode_locked() would resume a truncation. */
	if (inode_locked(ip, GLS_SH, 0) == 0) {
		if (f->state == GLS_EX)
			(void)inode_preread(ip);
		else if (f->contents && inode_is(ip, S_IFDIR))
			dir_leaves_ahead(ip, 0);
		else if (f->contents && inode_is(ip, S_IFREG))
			readahead_start(ip, FETCH_DATA);
	}
	glock_release(&gh);
	f->deadline = env_now(ip->fs->env) + f->patience;
}

/* The last reference may free the inode, which must report its errors. */
void
fetch_put(struct ginode **ip)
{
	bool quiet = env_set_quiet(false);

	if (*ip != NULL)
		gfs_iput(*ip);
	*ip = NULL;
	(void)env_set_quiet(quiet);
}

static void
loader_main(void *arg)
{
	struct loader *l = arg;
	struct fetch *f = l->fetch;
	struct gfs *fs = l->fs;
	struct fetch_item *it;

	(void)env_set_refusable(true);
	(void)env_set_quiet(f->quiet);
	while (f->next < f->n && env_now(fs->env) < f->deadline &&
	    !fetch_halted(fs)) {
		it = &f->v[f->next++];
		load_inode(f, it);
		if (f->releases)
			fetch_put(&it->ip);
	}
	l->fiber = NULL;
	if (--f->running == 0)
		env_wake_all(fs->env, &f->done);
}

void
fetch_run(struct fetch *f)
{
	struct env *env = env_self();
	struct loader v[LOADERS];
	const struct ginode *ip;
	size_t n = 0;

	waitq_init(&f->done);
	f->next = 0;
	f->quiet = env_quiet();
	f->deadline = env_now(env) + f->patience;
	/* One loader is enough for all cached inodes. */
	for (size_t i = 0; i < f->n && n < LOADERS; i++) {
		ip = f->v[i].ip;
		if (n > 0 && fetch_is_cached(f, ip->fs, ip->addr))
			continue;
		v[n].fs = ip->fs;
		v[n].fetch = f;
		v[n].fiber = env_spawn(env, loader_main, &v[n], "fetch");
		f->running += v[n++].fiber != NULL;
	}
	while (f->running > 0) {
		for (size_t i = 0; i < n && env_stopped(); i++)
			if (v[i].fiber != NULL)
				env_stop(env, v[i].fiber);
		(void)env_wait(env, &f->done, UINT64_MAX);
	}
}
