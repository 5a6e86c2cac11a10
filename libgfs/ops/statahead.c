/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Prefetches inodes.  Programs such as du, tar and rm -r list a directory and
 * visit its entries one by one, and each visit would wait for a glock and a
 * disk read.  So each such task gets a fiber, which reads the same directories
 * and their subdirectories, and passes the entries to fetch.c.
 *
 * statahead.1  Each entry is fetched once per listing and kind of use.  A task
 *     earns credit for LEAD entries with each use of that kind.  So ls and find
 *     lock no file, whatever other tasks do.
 * statahead.2  Glocks are taken in EX only if most entries that are looked up
 *     are then removed.
 * statahead.3  Only the glocks of the entries of a task's current directory are
 *     taken from other nodes.  So a directory is read only while this node has
 *     its glock.  Elsewhere glocks are tried, and a refusal pauses the tries.
 * statahead.4  No lock is requested while locking is blocked, since a lock that
 *     is being converted is unusable.
 * statahead.5  Programs such as git and make know the names without listing
 *     them.  A directory counts as listed after consecutive cache misses on
 *     1/SHARE of its inodes, under at least MISSES names: polling one file must
 *     not trigger a prefetch.
 * statahead.6  Credit comes in steps, so that reads and lock requests form
 *     batches.
 * statahead.7  The entries that await their use are limited, or the cache would
 *     evict them first.
 */

#include <dirent.h>

#include "libgfs/inode/inode.h"
#include "fetch.h"
#include "statahead.h"

enum {
	USED_MIN = 2, /* entries used before prefetch starts */
	LEAD = 8,
	STEP = 64,     /* statahead.6: uses */
	BATCH = 256,   /* entries */
	WINDOW = 1024, /* statahead.7: entries */
	DIRS_MAX = 1024,
	MISSES = 16,
	SHARE = 64,
	PAUSE_US = 1000000,
	IDLE_US = 10000000
};

/* The kinds of use, in the order of their batches. */
enum use {
	REMOVE,
	READ,
	STAT,
	STAT_DIR,
	LIST,
	USES
};

struct cursor {
	uint64_t cookie; /* 0: nothing to fetch */
	unsigned ahead;	 /* fetched, and not used yet */
	unsigned used;
};

struct dir {
	TAILQ_ENTRY(dir) entry;
	uint64_t addr, handle;
	struct ginode *ip; /* a reference, until the task gets there */
	bool listed;
	uint64_t at;	/* us: the fetch of ip, or the last miss */
	uint64_t names; /* statahead.5: bitmap of name hashes */
	unsigned misses;
	struct cursor cursor[USES];
};

struct statahead_task {
	struct statahead *ahead;
	struct gfs *fs;
	pid_t pid;
	struct fiber *fiber;
	struct waitq wq;
	TAILQ_HEAD(dirs, dir) dirs; /* the current directory first */
	unsigned ndirs;
	struct dir *scanned;	 /* must not be evicted */
	uint64_t at, shy_until;	 /* us: the last call; statahead.3 */
	unsigned found, removed; /* statahead.2: recent files */
	bool earned;		 /* since the last round */
	struct account {
		unsigned credit;
		unsigned uses; /* since the last step */
		unsigned step;
	} account[USES];
};

struct batch {
	struct statahead_task *task;
	enum use use;
	struct ginode *dir;
	unsigned left; /* entries that the scan may still pass */
	struct fetch fetch;
};

static struct dir *
dir_find(const struct statahead_task *t, uint64_t addr)
{
	struct dir *d;

	TAILQ_FOREACH(d, &t->dirs, entry)
		if (d->addr == addr)
			break;
	return d;
}

/* Returns a record that is on no list, or NULL. */
static struct dir *
dir_new(struct statahead_task *t, uint64_t addr)
{
	struct dir *d;

	if (t->ndirs < DIRS_MAX) {
		d = malloc(sizeof(*d));
		t->ndirs += d != NULL;
	} else {
		TAILQ_FOREACH_REVERSE(d, &t->dirs, dirs, entry)
			if (d->ip == NULL && d != t->scanned)
				break;
		if (d != NULL)
			TAILQ_REMOVE(&t->dirs, d, entry);
	}
	if (d != NULL)
		*d = (struct dir){ .addr = addr, .at = env_now(t->fs->env) };
	return d;
}

/* Cookie 0 would count as an access. */
static void
dir_rewind(struct dir *d, const struct ginode *ip, uint64_t cookie)
{
	for (enum use u = 0; u < USES; u++) {
		d->cursor[u].used = 0;
		d->cursor[u].cookie = u < STAT_DIR || ip->nlink > 2 ?
		    MAX(cookie, (uint64_t)1) :
		    0;
	}
}

/* Adds a fetched subdirectory behind its parent and its earlier siblings. */
static void
add_subdirectory(struct statahead_task *t, struct ginode *ip)
{
	struct dir *d, *new, *after = NULL;

	if (!ip->valid || dir_find(t, ip->addr) != NULL)
		return;
	new = dir_new(t, ip->addr);
	if (new == NULL)
		return;
	new->ip = gfs_ihold(ip);
	dir_rewind(new, ip, 0);
	TAILQ_FOREACH(d, &t->dirs, entry)
		if (d->addr == ip->found_in ||
		    (d->ip != NULL && d->ip->found_in == ip->found_in))
			after = d;
	if (after != NULL)
		TAILQ_INSERT_AFTER(&t->dirs, after, new, entry);
	else
		TAILQ_INSERT_TAIL(&t->dirs, new, entry);
}

/* statahead.2 */
static bool
is_removing(const struct statahead_task *t)
{
	return t->removed > 0 && 2 * t->removed >= t->found;
}

/* statahead.3 */
static bool
is_held(const struct glock *gl)
{
	return gl->state != GLS_UN && !gl->busy && !gl->demoting &&
	    (!gl->demand || gl->delayed);
}

static bool
is_current(const struct statahead_task *t, const struct dir *d)
{
	return d == TAILQ_FIRST(&t->dirs) && d->listed;
}

/* statahead.7.  A task may visit its current directory in any order. */
static size_t
window_size(const struct gfs *fs, enum use u, bool current)
{
	size_t n =
	    MIN(fs->opts.cache_bytes / 4 / FETCH_DATA + 1, (size_t)WINDOW);

	if (u == LIST)
		return DIRS_MAX / 8;
	return current && u != READ ? gfs_inodes_max(fs) / 4 : n;
}

/* statahead.1 to statahead.3.  The current directory has a reserve. */
static bool
is_fetch_due(const struct statahead_task *t, const struct dir *d, enum use u)
{
	const struct account *a = &t->account[u];
	bool current = is_current(t, d);

	if (d->cursor[u].cookie == 0 || u == (is_removing(t) ? STAT : REMOVE) ||
	    d->cursor[u].ahead >= window_size(t->fs, u, current))
		return false;
	if (current && u != LIST)
		return a->credit > 0;
	return u != STAT_DIR && a->credit > (current ? 0 : 2 * a->step) &&
	    t->at >= t->shy_until;
}

static bool
add_entry(void *arg, const struct gfs_dirent *de)
{
	struct batch *b = arg;
	struct statahead_task *t = b->task;
	struct cursor *c = &t->scanned->cursor[b->use];
	unsigned *credit = &t->account[b->use].credit;

	c->cookie = de->next;
	if ((de->type == DT_DIR) == (b->use >= STAT_DIR) &&
	    !listing_omits(t->ahead->listings, t->scanned->handle, de) &&
	    (b->use == LIST ? dir_find(t, de->ino) == NULL :
			      !fetch_is_cached(&b->fetch, t->fs, de->ino)) &&
	    fetch_add(&b->fetch, b->dir, de,
		b->use == LIST || !is_current(t, t->scanned)) != NULL) {
		c->ahead++;
		--*credit;
	} else if (b->left == 1) {
		--*credit; /* limits the scan of a large, cached directory */
	}
	b->left = *credit > 0 ? b->left - 1 : 0;
	return b->left > 0;
}

/* Adds the next entries of d to the batch.  False: none was due. */
static bool
scan_directory(struct batch *b, struct dir *d)
{
	struct statahead_task *t = b->task;
	struct cursor *c = &d->cursor[b->use];

	if (!is_fetch_due(t, d, b->use) || fetch_halted(t->fs))
		return false;
	b->dir = inode_find(t->fs, d->addr);
	if (b->dir == NULL || !is_held(b->dir->gl))
		return false;
	t->scanned = d;
	b->left = BATCH;
	(void)gfs_readdir(gfs_ihold(b->dir), c->cookie, add_entry, b);
	if (b->left > 0)
		c->cookie = 0;
	fetch_put(&b->dir);
	t->scanned = NULL;
	return true;
}

/* Fetches for the current directory, or for all.  False: nothing was due. */
static bool
run_batch(struct batch *b, bool all)
{
	struct statahead_task *t = b->task;
	struct fetch *f = &b->fetch;
	bool scanned = false;
	size_t ahead = 0;
	struct dir *d;

	f->n = 0;
	f->refused = false;
	f->releases = b->use != LIST;
	f->state = b->use == REMOVE ? GLS_EX : GLS_SH;
	f->contents = b->use == READ || b->use == LIST;
	TAILQ_FOREACH(d, &t->dirs, entry) {
		scanned |= scan_directory(b, d);
		if (d->cursor[b->use].used == 0)
			ahead += d->cursor[b->use].ahead;
		if (!all || f->n >= BATCH ||
		    ahead >= window_size(t->fs, b->use, false))
			break;
	}
	fetch_run(f);
	if (f->refused)
		t->shy_until = env_now(t->fs->env) + PAUSE_US;
	for (size_t i = 0; i < f->n; i++) {
		if (b->use == LIST)
			add_subdirectory(t, f->v[i].ip);
		fetch_put(&f->v[i].ip);
	}
	return scanned;
}

/* Drops the subdirectories that were removed, or that the task has skipped. */
static void
expire_directories(struct statahead_task *t, bool all)
{
	struct dirs old = TAILQ_HEAD_INITIALIZER(old);
	uint64_t now = env_now(t->fs->env);
	struct dir *d, *next;

	TAILQ_FOREACH_SAFE(d, &t->dirs, entry, next)
		if (all ||
		    (d->ip != NULL &&
			(d->ip->nlink == 0 || now - d->at > IDLE_US))) {
			TAILQ_REMOVE(&t->dirs, d, entry);
			TAILQ_INSERT_TAIL(&old, d, entry);
			t->ndirs--;
		}
	TAILQ_FOREACH_SAFE(d, &old, entry, next) {
		fetch_put(&d->ip);
		free(d);
	}
}

static void
task_main(void *arg)
{
	struct statahead_task *t = arg;
	struct batch b = { .task = t, .fetch.patience = PAUSE_US };
	struct statahead *a = t->ahead;
	struct env *env = t->fs->env;
	uint64_t tick = t->at + PAUSE_US;
	bool more = false, all = false;

	(void)env_set_refusable(true);
	(void)env_set_quiet(true);
	while (!fetch_halted(t->fs) && env_now(env) - t->at < IDLE_US) {
		all = t->earned || (all && more); /* statahead.6 */
		t->earned = more = false;
		for (b.use = 0; b.use < USES; b.use++)
			if (t->account[b.use].credit > 0)
				more |= run_batch(&b, all);
		if (env_now(env) >= tick) {
			expire_directories(t, false);
			tick = env_now(env) + PAUSE_US;
		} else if (more) {
			(void)env_pace(env);
		} else {
			(void)env_wait(env, &t->wq, tick);
		}
	}
	for (size_t i = 0; i < NITEMS(a->tasks); i++)
		if (a->tasks[i] == t)
			a->tasks[i] = NULL;
	expire_directories(t, true);
	free(t);
	a->running--;
	env_wake_all(env, a->ended);
}

/* A new task replaces the one that was quiet the longest. */
static struct statahead_task *
task_of(struct statahead *a, struct gfs *fs, pid_t pid, bool create)
{
	struct statahead_task *t, **slot = a->tasks;

	for (size_t i = 0; i < NITEMS(a->tasks); i++) {
		t = a->tasks[i];
		if (t != NULL && t->pid == pid) {
			t->at = env_now(fs->env);
			return t;
		}
		if (*slot != NULL && (t == NULL || t->at < (*slot)->at))
			slot = &a->tasks[i];
	}
	t = create ? malloc(sizeof(*t)) : NULL;
	if (t == NULL)
		return NULL;
	*t = (struct statahead_task){ .ahead = a,
		.fs = fs,
		.pid = pid,
		.at = env_now(fs->env),
		.fiber = env_spawn(fs->env, task_main, t, "ahead") };
	if (t->fiber == NULL) {
		free(t);
		return NULL;
	}
	waitq_init(&t->wq);
	TAILQ_INIT(&t->dirs);
	if (*slot != NULL)
		env_stop(fs->env, (*slot)->fiber);
	a->running++;
	return *slot = t;
}

/* Makes a directory the current one.  NULL: it has no record. */
static struct dir *
enter_directory(struct statahead_task *t, uint64_t addr, bool create)
{
	struct dir *d = t != NULL ? dir_find(t, addr) : NULL;

	if (d != NULL)
		TAILQ_REMOVE(&t->dirs, d, entry);
	else if (t != NULL && create)
		d = dir_new(t, addr);
	if (d != NULL)
		TAILQ_INSERT_HEAD(&t->dirs, d, entry);
	return d;
}

/* statahead.1, statahead.6 */
static void
earn_credit(struct statahead_task *t, enum use u, unsigned n)
{
	struct account *a = &t->account[u];

	a->uses += n;
	if (a->uses < MAX(a->step, (unsigned)USED_MIN))
		return;
	a->credit = MIN(a->credit + LEAD * a->uses, 2U * WINDOW);
	a->step = MIN(a->step + a->uses, (unsigned)STEP);
	a->uses = 0;
	t->earned = true;
}

/* The task has used n entries of a directory.  False: they are not listed. */
static bool
count_uses(struct statahead_task *t, uint64_t addr, enum use u, unsigned n)
{
	struct dir *d = enter_directory(t, addr, false);

	if (d == NULL || !d->listed)
		return false;
	d->cursor[u].used += n;
	d->cursor[u].ahead -= MIN(d->cursor[u].ahead, n);
	earn_credit(t, u, n);
	if (t->earned || is_fetch_due(t, d, u))
		env_wake_all(t->fs->env, &t->wq);
	return true;
}

/* statahead.2 */
static void
count_with_decay(struct statahead_task *t, unsigned *counter)
{
	if (++*counter < STEP)
		return;
	t->found /= 2;
	t->removed /= 2;
}

bool
statahead_list(struct statahead *a, pid_t pid, struct ginode *dir,
    uint64_t handle, uint64_t cookie)
{
	struct statahead_task *t = task_of(a, dir->fs, pid, true);
	struct dir *d;

	if (t == NULL)
		return false;
	if (cookie == 0 && !count_uses(t, dir->found_in, LIST, 1))
		earn_credit(t, LIST, 1);
	d = enter_directory(t, dir->addr, true);
	if (d == NULL)
		return false;
	if (d->ip == dir) {
		gfs_iput(dir); /* the caller has another reference */
		d->ip = NULL;
	}
	if (cookie == 0 || !d->listed)
		dir_rewind(d, dir, cookie);
	d->listed = true;
	d->handle = handle;
	env_wake_all(t->fs->env, &t->wq);
	/* Another thread may have begun this listing. */
	for (size_t i = 0; i < NITEMS(a->tasks) && cookie != 0; i++) {
		d = a->tasks[i] != NULL ? TAILQ_FIRST(&a->tasks[i]->dirs) :
					  NULL;
		if (d != NULL && d->handle == handle &&
		    d->cursor[STAT].used >= USED_MIN)
			return d->cursor[REMOVE].used == 0;
	}
	return false;
}

/* The kernel asks for the attributes of each first part, even for ls. */
void
statahead_shown(struct statahead *a, pid_t pid, struct ginode *dir,
    uint64_t cookie, unsigned n)
{
	struct statahead_task *t = task_of(a, dir->fs, pid, false);

	if (t != NULL && (cookie != 0 || t->account[LIST].step > 0))
		(void)count_uses(t, dir->addr, STAT, n);
}

/* statahead.5: counts a miss.  True if there are enough. */
static bool
count_miss(struct dir *d, const struct ginode *dir, const char *name)
{
	uint64_t now = env_now(dir->fs->env);

	if (now - d->at > PAUSE_US)
		d->names = d->misses = 0;
	d->at = now;
	d->names |= UINT64_C(1) << od_crc32(name, strlen(name)) % 64;
	return ++d->misses >= dir->entries / SHARE &&
	    dir->entries <= gfs_inodes_max(dir->fs) / 2 &&
	    __builtin_popcountll(d->names) >= MISSES;
}

void
statahead_found(struct statahead *a, pid_t pid, struct ginode *dir,
    const char *name, const struct ginode *ip)
{
	struct statahead_task *t = task_of(a, dir->fs, pid, !ip->valid);
	/* iopen.3 tells the type of an inode that was never read. */
	bool is_dir = ip->known ? gfs_is_dir(ip) : ip->iopen != NULL;
	enum use u = is_dir ? STAT_DIR : STAT;
	struct dir *d;

	/* A cached directory may be just a part of a path. */
	if (t == NULL || (is_dir && ip->valid))
		return;
	if (!is_dir)
		count_with_decay(t, &t->found);
	if (count_uses(t, dir->addr, u, 1) || ip->valid)
		return;
	d = enter_directory(t, dir->addr, true);
	if (d != NULL && count_miss(d, dir, name)) {
		dir_rewind(d, dir, 0);
		d->listed = true;
		(void)count_uses(t, dir->addr, u, d->misses);
	}
}

void
statahead_read(struct statahead *a, pid_t pid, const struct ginode *ip)
{
	(void)count_uses(task_of(a, ip->fs, pid, false), ip->found_in, READ, 1);
}

void
statahead_removed(struct statahead *a, pid_t pid, const struct ginode *dir)
{
	struct statahead_task *t = task_of(a, dir->fs, pid, false);

	if (t != NULL)
		count_with_decay(t, &t->removed);
	(void)count_uses(t, dir->addr, REMOVE, 1);
}

void
statahead_stop(struct statahead *a, struct env *env)
{
	for (size_t i = 0; i < NITEMS(a->tasks); i++)
		if (a->tasks[i] != NULL)
			env_stop(env, a->tasks[i]->fiber);
}
