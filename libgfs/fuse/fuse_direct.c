/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the kernel from truncating a file after a failed asynchronous write.
 *
 * If a write from io_submit(2) or io_uring would have extended the file, the
 * kernel truncates the file to its cached size, with a SETATTR that looks like
 * ftruncate(2).  That would destroy concurrent appends by other nodes.  A short
 * write, and a split write with one failed part, count as failed.  Newer
 * kernels do this without O_DIRECT too, and no request is marked as
 * asynchronous.  So:
 *
 * fuse_direct.1  The kernel learns the file's size before the reply to any
 *     failed write.
 * fuse_direct.2  If that thread's next request on the file changes the size,
 *     the data past the size of fuse_direct.1 is kept: it was appended in
 *     between.
 * fuse_direct.3  Nor does that request undo another node's truncation.
 *
 * A real ftruncate(2) at that point gets the same result, as if it had preceded
 * the other node's change.
 */

#include "fuse_req.h"

enum {
	FAILED_MAX = 64 /* failures tracked at a time */
};

/* A thread that may still be in the kernel with a failed write. */
struct failed {
	TAILQ_ENTRY(failed) entry;
	uint64_t ino, gen;
	pid_t task;
	uint64_t off;	 /* start of the failed request */
	uint64_t size;	 /* fuse_direct.1 */
	uint64_t cached; /* fuse_direct.3: upper bound of the cached size */
};

/* Global, since a process serves one mount. */
static TAILQ_HEAD(, failed) failures = TAILQ_HEAD_INITIALIZER(failures);
static unsigned nfailures;

static struct failed *
find_failure(fuse_req_t req, struct ginode *ip)
{
	struct failed *f;

	TAILQ_FOREACH(f, &failures, entry)
		if (f->task == fuse_req_ctx(req)->pid &&
		    f->ino == gfs_ino(ip) && f->gen == gfs_gen(ip))
			return f;
	return NULL;
}

static void
drop_failure(struct failed *f)
{
	if (f == NULL)
		return;
	TAILQ_REMOVE(&failures, f, entry);
	nfailures--;
	free(f);
}

void
fuse_direct_over(fuse_req_t req, struct ginode *ip)
{
	drop_failure(find_failure(req, ip));
}

/* A request past the failed one may be the rest of the same write. */
void
fuse_direct_begins(fuse_req_t req, struct ginode *ip, uint64_t off)
{
	struct failed *f = find_failure(req, ip);

	if (f != NULL && off <= f->off)
		drop_failure(f);
}

void
fuse_direct_ends(fuse_req_t req, fuse_ino_t ino, uint64_t off, uint64_t cached,
    bool ok)
{
	struct fuse_host *h = host(req);
	struct ginode *ip = inode(req, ino);
	struct failed *f = find_failure(req, ip);
	struct stat st;

	/* On a local volume the cached size is always right. */
	if (h->alone || (ok && f == NULL) || gfs_withdrawn(h->fs, NULL))
		return;
	/* If the kernel did not get the size, it must not truncate at all. */
	if (gfs_getattr(ip, &st) != 0)
		st.st_size = 0;
	if (mmap_lease_push_size(fnode_of(h, ino)->pages, true) != 0)
		st.st_size = 0;
	f = find_failure(req, ip);
	if (f == NULL) {
		f = calloc(1, sizeof(*f));
		if (f == NULL)
			return;
		f->task = fuse_req_ctx(req)->pid;
		f->ino = gfs_ino(ip);
		f->gen = gfs_gen(ip);
		f->off = off;
		f->cached = cached;
		TAILQ_INSERT_TAIL(&failures, f, entry);
		if (++nfailures > FAILED_MAX)
			drop_failure(TAILQ_FIRST(&failures));
	}
	f->size = (uint64_t)st.st_size;
}

void
fuse_resized(fuse_req_t req, fuse_ino_t ino)
{
	fnode_of(host(req), ino)->changer = (uint32_t)fuse_req_ctx(req)->pid;
}

/*
 * Until its truncation, the kernel lets no other thread extend or truncate the
 * file.  So once another thread does, a similar request is a real ftruncate(2).
 */
static bool
may_truncate(fuse_req_t req, fuse_ino_t ino)
{
	const struct fnode *n = fnode_of(host(req), ino);

	return n->changer == 0 ||
	    n->changer == (uint32_t)fuse_req_ctx(req)->pid;
}

unsigned
fuse_direct_size_mask(fuse_req_t req, fuse_ino_t ino, off_t size)
{
	struct failed *f = find_failure(req, inode(req, ino));
	unsigned mask = GFS_SET_SIZE;

	if (f != NULL && (uint64_t)size >= f->size && may_truncate(req, ino))
		mask = (uint64_t)size <= f->cached &&
			mmap_lease_may_be_size(fnode_of(host(req), ino)->pages,
			    (uint64_t)size) ?
		    0 :
		    mask | GFS_SET_GROW;
	drop_failure(f);
	return mask;
}
