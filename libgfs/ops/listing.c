/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Makes a directory listing finish while another node keeps adding entries.
 * That node can create files faster than ls -l can stat them.  POSIX lets a
 * listing omit entries added after it began, so a listing of a large, contended
 * directory is filtered through a snapshot of the cookies.
 *
 * listing.1  A listing returns every entry that existed throughout, and no
 *            removed entry.  It omits only entries that were absent at some
 *            moment after it began.
 * listing.2  Rewinding discards the snapshot.
 * listing.3  The number of snapshots is limited; without one, all entries are
 *            returned.
 * listing.4  Only a handle that has read from the start gets a snapshot,
 *            because nfsd reopens the directory for each part.
 */

#include "listing.h"
#include "libgfs/inode/ops.h"

enum {
	LARGE = 1000,
	NAMES_MAX = 1 << 20,
	IDLE_US = 60000000 /* an idle snapshot may be evicted */
};

struct pass {
	uint64_t *cookies;
	size_t n, max;
	bool more; /* more than max entries */
};

struct filter {
	struct listings *ls;
	uint64_t handle;
	bool (*fn)(void *, const struct gfs_dirent *);
	void *arg;
};

static struct listing *
find_listing(struct listings *ls, uint64_t handle)
{
	for (size_t i = 0; i < LISTINGS; i++)
		if (ls->v[i].handle == handle)
			return &ls->v[i];
	return NULL;
}

static void
drop_listing(struct listing *l)
{
	if (l == NULL)
		return;
	free(l->cookies);
	memset(l, 0, sizeof(*l));
}

/* listing.3 */
static struct listing *
free_slot(struct listings *ls, uint64_t now)
{
	for (size_t i = 0; i < LISTINGS; i++)
		if (ls->v[i].handle == 0 || now - ls->v[i].used_at > IDLE_US)
			return &ls->v[i];
	return NULL;
}

static bool
add_cookie(void *arg, const struct gfs_dirent *de)
{
	struct pass *p = arg;

	p->more = p->n == p->max;
	if (!p->more)
		p->cookies[p->n++] = de->next;
	return !p->more;
}

static void
begin_listing(struct listings *ls, uint64_t handle, const struct ginode *dir)
{
	drop_listing(find_listing(ls, handle)); /* listing.2 */
	if (dir->entries >= LARGE)
		ls->begun[ls->nbegun++ % NITEMS(ls->begun)] = handle;
}

/* listing.4 */
static bool
has_begun(const struct listings *ls, uint64_t handle)
{
	for (size_t i = 0; i < NITEMS(ls->begun); i++)
		if (ls->begun[i] == handle)
			return true;
	return false;
}

/*
 * Takes the snapshot, of the whole directory because of seekdir(3).  Reading
 * may block, so the slot is claimed first.
 */
static void
take_snapshot(struct listings *ls, uint64_t handle, struct ginode *dir)
{
	uint64_t now = env_now(dir->fs->env);
	struct listing *l = free_slot(ls, now);
	/* The directory may have grown when its glock is granted. */
	struct pass p = { .max = 2 * (size_t)dir->entries };

	if (l == NULL)
		return;
	drop_listing(l);
	*l = (struct listing){ .handle = handle, .used_at = now };
	p.cookies = calloc(p.max, sizeof(*p.cookies));
	if (p.cookies == NULL || gfs_readdir(dir, 0, add_cookie, &p) != 0 ||
	    p.more || l->handle != handle || l->cookies != NULL) {
		free(p.cookies);
		return;
	}
	l->cookies = p.cookies;
	l->n = p.n;
}

static int
by_value(const void *va, const void *vb)
{
	const uint64_t *a = va, *b = vb;

	return (*a > *b) - (*a < *b);
}

/* A cookie drops by one when a later name has the same hashes. */
static bool
in_snapshot(const struct listing *l, uint64_t cookie)
{
	uint64_t alone = cookie + 1;

	return bsearch(&cookie, l->cookies, l->n, sizeof(cookie), by_value) !=
	    NULL ||
	    bsearch(&alone, l->cookies, l->n, sizeof(alone), by_value) != NULL;
}

bool
listing_omits(struct listings *ls, uint64_t handle, const struct gfs_dirent *de)
{
	const struct listing *l = find_listing(ls, handle);

	return l != NULL && l->cookies != NULL && !in_snapshot(l, de->next);
}

/* Finds the snapshot each time: it may be evicted while the read blocks. */
static bool
filter_entry(void *arg, const struct gfs_dirent *de)
{
	const struct filter *f = arg;

	return listing_omits(f->ls, f->handle, de) || f->fn(f->arg, de);
}

int
listing_read(struct listings *ls, uint64_t handle, struct ginode *dir,
    uint64_t cookie, bool (*fn)(void *, const struct gfs_dirent *), void *arg)
{
	struct filter f = { ls, handle, fn, arg };
	struct listing *l = find_listing(ls, handle);
	uint64_t now = env_now(dir->fs->env);

	/* No snapshot on the first read: many callers read no further. */
	if (cookie != 0 && l != NULL)
		l->used_at = now;
	else if (cookie != 0 && dir->entries <= NAMES_MAX &&
	    now < dir->lease.no_leases_until && has_begun(ls, handle))
		take_snapshot(ls, handle, dir);
	else if (cookie == 0)
		begin_listing(ls, handle, dir);
	return gfs_readdir(dir, cookie, filter_entry, &f);
}

void
listing_end(struct listings *ls, uint64_t handle)
{
	drop_listing(find_listing(ls, handle));
}

void
listings_free(struct listings *ls)
{
	for (size_t i = 0; i < LISTINGS; i++)
		drop_listing(&ls->v[i]);
}
