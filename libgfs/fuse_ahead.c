/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * ls -l, find, cp -r and their like read a directory and then ask for each name in it,
 * one after the other.  On a shared volume each needs a lock from the lock manager and a
 * block from the disk, and would wait for both.  So when two of the names that were
 * listed last were looked up, fibers get the locks of the others and read them.  Nothing
 * else is done with them: who asks finds all of it here.
 *
 *  A1  Only what was in the last answer is read, and each once.
 *  A2  Where names are removed nothing is read: that needs other locks.
 *  A3  A reader counts like a request that waits for a lock (F2 of fuse_host.c), so the
 *      mount ends after it.
 */

#include "fuse_host.h"

void
fuse_ahead_begin(struct fuse_host *h, uint64_t dir)
{
	struct fuse_ahead *a = &h->ahead;

	a->dir = h->alone || dir == a->emptied ? 0 : dir;
	a->found = 0;
	a->n = a->next = 0;
	a->wanted = false;
}

void
fuse_ahead_add(struct fuse_host *h, uint64_t ino, uint64_t gen)
{
	struct fuse_ahead *a = &h->ahead;

	if (a->dir == 0 || a->n == AHEAD_MAX)
		return;
	a->v[a->n].ino = ino;
	a->v[a->n++].gen = gen;
}

static void
reader(void *arg)
{
	struct ahead_reader *r = arg;
	struct fuse_host *h = r->h;
	struct fuse_ahead *a = &h->ahead;
	struct ginode *ip;
	struct stat st;
	size_t i;

	while (a->wanted && a->next < a->n && !h->ended && !env_stopped()) {
		i = a->next++;
		if (gfs_iget(h->fs, a->v[i].ino, a->v[i].gen, &ip) != 0)
			continue;
		(void)gfs_getattr(ip, &st);
		gfs_iput(ip);
	}
	r->fiber = NULL;
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

void
fuse_ahead_found(struct fuse_host *h, uint64_t dir, uint64_t ino)
{
	struct fuse_ahead *a = &h->ahead;
	size_t i = 0;

	if (a->dir != dir || a->dir == 0 || a->wanted)
		return;
	while (i < a->n && a->v[i].ino != ino)
		i++;
	if (i == a->n)
		return;
	if (a->found == 0 || a->found == ino) {
		a->found = ino;
		return;
	}
	a->wanted = true;
	a->next = i + 1;
	for (i = 0; i < AHEAD_READERS; i++) {
		struct ahead_reader *r = &a->readers[i];

		if (r->fiber != NULL)
			continue;
		r->h = h;
		r->fiber = env_spawn(h->env, reader, r, "ahead");
		h->parked += r->fiber != NULL;
	}
}

void
fuse_ahead_removed(struct fuse_host *h, uint64_t dir)
{
	h->ahead.emptied = dir;
	if (h->ahead.dir == dir)
		h->ahead.dir = h->ahead.n = h->ahead.next = 0;
}

void
fuse_ahead_give_up(struct fuse_host *h)
{
	for (size_t i = 0; i < AHEAD_READERS; i++)
		if (h->ahead.readers[i].fiber != NULL)
			env_stop(h->env, h->ahead.readers[i].fiber);
}
