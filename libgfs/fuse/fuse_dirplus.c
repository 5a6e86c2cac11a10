/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * READDIRPLUS, which saves ls -l a request per file.  On a local volume, each
 * reply has all inodes.  The rules below are for shared volumes.
 *
 * The kernel applies the entries of a reply one by one, and waits if another
 * task is looking up the same name.  Until it reaches an entry, the inode
 * cannot be invalidated, so its glock cannot be released.
 *
 * fuse_dirplus.1  A reply has inodes only if a program has looked up entries of
 *     this listing.  A plain ls takes no file's glock.
 * fuse_dirplus.2  It has only files that are new to the kernel, which have no
 *     pages and no twins.  Other entries are names without an inode.
 * fuse_dirplus.3  The glocks stay, and serve all readers, until the kernel has
 *     applied the reply (listed.3).
 * fuse_dirplus.4  The last entry is a marker: it has an unused node id and an
 *     invalid mode.  The kernel lists its name, and returns the id in a FORGET.
 * fuse_dirplus.5  No reply has inodes until this kernel has returned a marker.
 */

#include <dirent.h>
#include <errno.h>
#include <linux/fuse.h>
#include <stddef.h>

#include "base/array.h"
#include "fuse_req.h"
#include "libgfs/common/fs.h"
#include "libgfs/ops/listed.h"

enum {
	FIRST_BYTES = 4096,  /* lets the program show its intent early */
	REPLY_BYTES = 65536, /* limits the glocks that one reply needs */
	MARKER_MIN = 2,	     /* no node has an id in this range */
	MARKER_IDS = 1 << 19
};

struct reply {
	LIST_ENTRY(reply) entry;
	fuse_req_t req;
	struct listed listed;
	size_t max;	   /* entries allocated */
	size_t size, used; /* bytes */
	bool failed;
	bool held;	 /* fuse_dirplus.3 */
	uint64_t marker; /* 0: none is awaited */
};

/* Global, since a process serves one mount. */
static LIST_HEAD(, reply) awaited = LIST_HEAD_INITIALIZER(awaited);
static unsigned markers;
static bool proven; /* fuse_dirplus.5 */

static bool
keep_entry(void *arg, const struct gfs_dirent *de)
{
	size_t len = fuse_add_direntry_plus(NULL, NULL, 0, de->name, NULL, 0);
	struct reply *r = arg;
	struct listed *l = &r->listed;
	char *name;

	if (len > r->size - r->used)
		return false;
	name = ARRAY_GROW(l->v, r->max, l->n) ? strdup(de->name) : NULL;
	r->failed = name == NULL;
	if (r->failed)
		return false;
	l->v[l->n] = (struct listed_entry){ .de = *de };
	l->v[l->n++].de.name = name;
	r->used += len;
	return true;
}

/* The kernel skips the dots, and abandons a reply at an invalid name. */
static bool
reaches_marker(const struct listed *l)
{
	const char *name = ".";

	for (size_t i = 0; i < l->n; i++) {
		name = l->v[i].de.name;
		if (*name == '\0' || strchr(name, '/') != NULL)
			return false;
	}
	return strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

/* fuse_dirplus.2; blocks only on a local volume.  Returns the node, or NULL. */
static struct fnode *
describe_entry(struct reply *r, fuse_ino_t dir, struct listed_entry *le,
    struct fuse_entry_param *e)
{
	int error;

	if (le->ip == NULL || !le->ip->valid)
		return NULL;
	if (r->held &&
	    (fnode_next_twin(host(r->req), fnode_key(le->ip), NULL) != NULL ||
		!listed_hold(le)))
		return NULL;
	return fuse_found(r->req, dir, le->de.name, 0, gfs_ihold(le->ip), true,
	    e, &error);
}

/* Fills buf and nodes.  Returns the length. */
static size_t
encode_entries(struct reply *r, fuse_ino_t dir, char *buf, struct fnode **nodes)
{
	const size_t mode_at = offsetof(struct fuse_entry_out, attr.mode);
	struct listed *l = &r->listed;
	struct fuse_entry_param e;
	size_t used = 0, at;
	bool alone = host(r->req)->alone, last;

	for (size_t i = 0; i < l->n; i++) {
		last = !alone && i == l->n - 1;
		if (alone || (r->held && !last))
			nodes[i] = describe_entry(r, dir, &l->v[i], &e);
		if (nodes[i] == NULL)
			e = (struct fuse_entry_param){ .ino =
							   last ? r->marker : 0,
				.attr.st_ino = l->v[i].de.ino,
				.attr.st_mode = (mode_t)l->v[i].de.type << 12 };
		at = used;
		used += fuse_add_direntry_plus(r->req, buf + at, r->size - at,
		    l->v[i].de.name, &e, (off_t)l->v[i].de.next);
		if (last) /* fuse_dirplus.4 */
			memset(buf + at + mode_at, 0, sizeof(uint32_t));
	}
	return used;
}

/* fuse_dirplus.4.  The end of each request wakes h->wq. */
static void
await_marker(struct fuse_host *h, struct reply *r)
{
	LIST_INSERT_HEAD(&awaited, r, entry);
	while (r->marker != 0 && !h->ended)
		(void)env_wait(h->env, &h->wq, UINT64_MAX);
	LIST_REMOVE(r, entry);
}

void
fuse_dirplus_forgotten(uint64_t id)
{
	struct reply *r;

	proven |= id - MARKER_MIN < MARKER_IDS;
	LIST_FOREACH(r, &awaited, entry)
		if (r->marker == id)
			r->marker = 0;
}

/* ENOMEM: no reply was sent. */
static int
reply_entries(struct reply *r, fuse_ino_t dir, bool with_inodes)
{
	struct fuse_host *h = host(r->req);
	struct listed *l = &r->listed;
	struct fnode **nodes = calloc(l->n + 1, sizeof(struct fnode *));
	char *buf = malloc(r->used + 1);

	if (nodes == NULL || buf == NULL) {
		free((void *)nodes);
		free(buf);
		return ENOMEM;
	}
	/* Without a cache timeout for the names, lookups would follow. */
	r->held = with_inodes && reaches_marker(l) &&
	    fuse_cache_name(h, fnode_of(h, dir), l->epoch) > 0 &&
	    listed_hold_dir(l);
	if (r->held || (!proven && !h->alone && reaches_marker(l)))
		r->marker = MARKER_MIN + markers++ % MARKER_IDS;
	/* The kernel does not count the lookups if the caller was killed. */
	if (fuse_reply_buf(r->req, buf, encode_entries(r, dir, buf, nodes)) !=
	    0)
		for (size_t i = 0; i < l->n; i++)
			fnode_forget(h, nodes[i], 1);
	else if (r->held)
		await_marker(h, r);
	free((void *)nodes);
	free(buf);
	return 0;
}

void
fuse_op_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	struct fuse_host *h = host(req);
	struct reply r = { .req = req,
		.size = MIN(size,
		    (size_t)(off == 0 && !h->alone ? FIRST_BYTES :
						     REPLY_BYTES)) };
	struct listed *l = &r.listed;
	pid_t task = fuse_req_ctx(req)->pid;
	unsigned files = 0;
	bool with_inodes;
	int error;

	if (fuse_refuse_listing(req, ino, fi))
		return;
	l->dir = inode(req, ino);
	l->epoch = gfs_names_epoch(l->dir);
	l->with_dirs = h->alone;
	error = listing_read(&h->listings, fi->fh, l->dir, (uint64_t)off,
	    keep_entry, &r);
	/* fuse_dirplus.1 */
	with_inodes = l->n > 0 &&
	    statahead_list(&h->ahead, task, l->dir, fi->fh, (uint64_t)off) &&
	    proven && !h->alone;
	if (with_inodes || h->alone) {
		for (size_t i = 0; i < l->n; i++)
			files += l->v[i].de.type != DT_DIR;
		statahead_shown(&h->ahead, task, l->dir, (uint64_t)off, files);
		listed_load(l);
	}
	if (error == 0 && r.failed)
		error = ENOMEM;
	if (error == 0 || l->n > 0)
		error = reply_entries(&r, ino, with_inodes);
	if (error != 0)
		reply_error(req, error);
	listed_release(l);
	for (size_t i = 0; i < l->n; i++)
		free((void *)(uintptr_t)l->v[i].de.name);
	free(l->v);
}
