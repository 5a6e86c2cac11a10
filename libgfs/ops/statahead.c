/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Prefetches inodes on a shared volume.  Programs such as ls -l, find and rm -r
 * read a directory and then visit its entries one by one, and each visit would
 * wait for a glock and a disk read.  So reader fibers load both into the cache
 * for the remaining entries of the directory listed last.
 *
 * statahead.1  Each entry is fetched once, and at most LEAD entries are fetched
 *     for each one that a program has used.
 * statahead.2  Glocks are taken in EX only if most entries that are looked up
 *     are then removed.
 * statahead.3  A reader takes only the entries' glocks from other nodes.  So it
 *     runs only while this node has the directory's glock, and it resolves each
 *     name again.
 * statahead.4  No lock is requested while locking is blocked, since a lock that
 *     is being converted is unusable.
 * statahead.5  Programs such as git and make know the names without listing
 *     them.  A directory counts as listed after consecutive cache misses on
 *     1/SHARE of its inodes, under at least MISSES names: polling one file must
 *     not trigger a prefetch.
 * statahead.6  A reader requests WAVE locks at a time, so the lock manager and
 *     the other nodes wake up once per batch.
 */

#include <dirent.h>

#include "statahead.h"
#include "libgfs/inode/ops.h"

enum {
	USED_MIN = 2, /* entries used before prefetch starts */
	LEAD = 8,
	WAVE = 32,
	MISSES = 16,
	PAUSE_US = 1000000,
	SHARE = 64
};

static void
reset(struct statahead *a)
{
	free(a->list);
	a->list = NULL;
	a->dir = a->len = a->size = a->next = 0;
	a->nlisted = a->nread = a->found = a->removed = 0;
}

void
statahead_list(struct statahead *a, const struct ginode *dir, bool first)
{
	if (first || a->dir != dir->addr)
		reset(a);
	a->dir = dir->addr;
}

static bool
is_cached(struct gfs *fs, uint64_t ino, enum glock_state state)
{
	const struct ginode *ip = inode_find(fs, ino);

	return ip != NULL && ip->valid &&
	    (ip->gl->state == GLS_EX || ip->gl->state == state);
}

/* More glocks would be evicted before their use. */
static bool
full(const struct statahead *a, const struct ginode *dir)
{
	return a->nlisted >= gfs_inodes_max(dir->fs) / 2;
}

void
statahead_add(struct statahead *a, const struct ginode *dir,
    const struct gfs_dirent *de)
{
	size_t len = strlen(de->name) + 1, size = 2 * a->size + 4096;
	char *more;

	if (a->dir != dir->addr || is_cached(dir->fs, de->ino, GLS_EX) ||
	    strcmp(de->name, ".") == 0 || strcmp(de->name, "..") == 0)
		return;
	if (a->next == a->len)
		a->next = a->len = a->nlisted = 0;
	if (full(a, dir))
		return;
	if (a->len + len > a->size) {
		more = realloc(a->list, size);
		if (more == NULL)
			return;
		a->list = more;
		a->size = size;
	}
	memcpy(a->list + a->len, de->name, len);
	a->len += len;
	a->nlisted++;
}

static bool
lock_once(struct gfs *fs, enum glock_type type, uint64_t ino,
    enum glock_state state)
{
	struct gholder gh;

	gholder_init(&gh);
	if (glock_lock(fs, type, ino, state, GLF_SKIP, &gh) != 0)
		return false;
	glock_release(&gh);
	return true;
}

/* statahead.3 */
static bool
is_held(const struct glock *gl)
{
	return gl->state != GLS_UN && !gl->busy && !gl->demoting &&
	    (!gl->demand || gl->delayed);
}

/* statahead.3: resolves the name; 0 on failure. */
static uint64_t
resolve(struct ginode *dir, const char *name, struct dir_entry *de)
{
	struct gholder gh;
	struct dname n;
	int error;

	if (dname_init(&n, name) != 0 || inode_lock(dir, GLS_SH, 0, &gh) != 0)
		return 0;
	error = dir_search(dir, &n, de);
	glock_release(&gh);
	return error == 0 ? de->num.addr : 0;
}

struct target {
	char name[GFS2_FNAMESIZE + 1];
	struct dir_entry de; /* address 0: skip this entry */
};

/* statahead.6 */
static void
request_locks(struct ginode *dir, struct target *w, enum glock_state state)
{
	struct gfs *fs = dir->fs;
	uint64_t ino = is_held(dir->gl) ? resolve(dir, w->name, &w->de) : 0;

	if (ino == 0 || is_cached(fs, ino, state) || mount_has(fs, ino) ||
	    gfs_stands(fs)) {
		w->de.num.addr = 0;
		return;
	}
	glock_ask(fs, GL_INODE, ino, state, 0);
	if (w->de.type == DT_DIR)
		glock_ask(fs, GL_IOPEN, ino, GLS_SH, 0);
}

static void
fetch(struct ginode *dir, const struct target *w, enum glock_state state)
{
	uint64_t ino = w->de.num.addr;
	struct gfs *fs = dir->fs;
	struct ginode *ip;
	struct stat st;

	if (ino == 0 || gfs_stands(fs) ||
	    !lock_once(fs, GL_INODE, ino, state) ||
	    (w->de.type == DT_DIR && !lock_once(fs, GL_IOPEN, ino, GLS_SH)))
		return;
	if (!is_held(dir->gl) || gfs_lookup(dir, w->name, &ip) != 0)
		return;
	(void)gfs_getattr(ip, &st);
	gfs_iput(ip);
}

/* statahead.1, statahead.3, statahead.4 */
static bool
due(const struct statahead *a, const struct ginode *dir)
{
	size_t used = MAX(a->found, a->removed);

	return a->dir == dir->addr && a->next < a->len && used >= USED_MIN &&
	    a->nread < LEAD * used && is_held(dir->gl) && !gfs_stands(dir->fs);
}

static void
reader(void *arg)
{
	struct statahead_reader *r = arg;
	struct statahead *a = r->ahead;
	struct target wave[WAVE];
	enum glock_state state;
	size_t n;

	(void)env_set_refusable(true);
	while (due(a, r->dir) && !env_stopped()) {
		for (n = 0; n < WAVE && due(a, r->dir); n++, a->nread++)
			a->next += strlcpy(wave[n].name, a->list + a->next,
				       sizeof(wave[n].name)) +
			    1;
		/* statahead.2 */
		state = a->removed > 0 && 2 * a->removed >= a->found ? GLS_EX :
								       GLS_SH;
		for (size_t i = 0; i < n; i++)
			request_locks(r->dir, &wave[i], state);
		for (size_t i = 0; i < n && !env_stopped(); i++)
			fetch(r->dir, &wave[i], state);
	}
	gfs_iput(r->dir);
	r->fiber = NULL;
	a->running--;
	env_wake_all(env_self(), a->ended);
}

static bool
listed(void *arg, const struct gfs_dirent *de)
{
	struct statahead_reader *r = arg;

	statahead_add(r->ahead, r->dir, de);
	return r->ahead->dir == r->dir->addr && !full(r->ahead, r->dir);
}

/* statahead.5.  Starts at cookie 1, because cookie 0 counts as an access. */
static void
lister(void *arg)
{
	struct statahead_reader *r = arg;

	if (is_held(r->dir->gl))
		(void)gfs_readdir(r->dir, 1, listed, r);
	reader(r);
}

static bool
start(struct statahead *a, struct ginode *dir, void (*fn)(void *))
{
	struct statahead_reader *r = a->readers;

	if (a->running == STATAHEAD_READERS)
		return false;
	while (r->fiber != NULL)
		r++;
	r->fiber = env_spawn(dir->fs->env, fn, r, "ahead");
	if (r->fiber == NULL)
		return false;
	r->ahead = a;
	r->dir = gfs_ihold(dir);
	a->running++;
	return true;
}

/* statahead.5: counts a miss.  True if there are enough. */
static bool
missed(struct statahead_misses *m, const struct ginode *dir, const char *name)
{
	uint64_t now = env_now(dir->fs->env);

	if (m->dir != dir->addr || now - m->at > PAUSE_US)
		*m = (struct statahead_misses){ .dir = dir->addr };
	m->at = now;
	m->names |= UINT64_C(1) << od_crc32(name, strlen(name)) % 64;
	return ++m->n >= dir->entries / SHARE &&
	    __builtin_popcountll(m->names) >= MISSES;
}

void
statahead_found(struct statahead *a, struct ginode *dir, const char *name,
    const struct ginode *ip)
{
	if (a->dir != dir->addr && !ip->valid &&
	    dir->entries <= gfs_inodes_max(dir->fs) / 2 &&
	    missed(&a->misses, dir, name)) {
		statahead_list(a, dir, true);
		a->found = a->misses.n;
		a->misses.dir = 0;
		(void)start(a, dir, lister);
	}
	statahead_used(a, dir, false);
}

void
statahead_used(struct statahead *a, struct ginode *dir, bool removed)
{
	if (a->dir != dir->addr)
		return;
	*(removed ? &a->removed : &a->found) += 1;
	if (due(a, dir))
		(void)start(a, dir, reader);
}

bool
statahead_visiting(const struct statahead *a, const struct ginode *dir)
{
	return a->dir == dir->addr && a->found >= USED_MIN && a->removed == 0;
}

void
statahead_stop(struct statahead *a, struct env *env)
{
	reset(a);
	for (size_t i = 0; i < STATAHEAD_READERS; i++)
		if (a->readers[i].fiber != NULL)
			env_stop(env, a->readers[i].fiber);
}
