/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Replies with directory entries: a single one, or those of READDIR. */

#include <errno.h>
#include <fcntl.h>

#include "fuse_caller.h"
#include "fuse_names.h"
#include "libgfs/common/rights.h"

struct dirbuf {
	fuse_req_t req;
	struct ginode *dir;
	char *buf;
	size_t size, used;
};

struct fnode *
fuse_found(fuse_req_t req, fuse_ino_t in, const char *name, uint64_t id,
    struct ginode *ip, bool lookup, struct fuse_entry_param *e, int *error)
{
	enum attr_lease_reply answer = ATTR_LEASE_OTHER;
	struct fuse_host *h = host(req);
	struct fnode *n, *dir = in != 0 ? fnode_of(h, in) : NULL;
	uint32_t epoch = dir != NULL ? gfs_names_epoch(dir->ip) : 0;
	const struct fuse_caller *caller = env_caller();
	uint32_t task = fuse_names_is_retrying() ? 0 : caller->task;

	memset(e, 0, sizeof(*e));
	*error = fuse_pages_getattr(h, ip, &e->attr);
	if (*error == 0 && fnode_await_offer(h, ip, dir, task))
		*error = gfs_getattr(ip, &e->attr);
	if (*error != 0) {
		gfs_iput(ip);
		return NULL;
	}
	e->generation = gfs_gen(ip);
	n = id != 0 ? fnode_get_as(h, ip, id) :
		      fnode_get(h, ip, dir, name, task);
	if (n == NULL) {
		*error = id != 0 ? ESTALE : ENOMEM;
		return NULL;
	}
	e->ino = fnode_id(h, n);
	fuse_path_set(h, n, in, name);
	if (!lookup && dir != NULL)
		fuse_names_created(in);
	if (!lookup && dir != NULL && n->nlookup > 1)
		mmap_lease_size_replied(n->ip, false);
	if (!fuse_cache_twin(h, n) && lookup)
		answer = n->nlookup == 1 ? ATTR_LEASE_NEW : ATTR_LEASE_ASKED;
	e->attr_timeout = fuse_names_attr_timeout(h, n, answer);
	/* fuse_node.4: who could not take it shall look again. */
	if (dir != NULL && n->task == 0 && !caller->renamed)
		e->entry_timeout = fuse_cache_name(h, dir, epoch);
	if (e->entry_timeout > 0)
		fuse_names_cached(dir, n);
	return n;
}

static bool
add_entry(void *arg, const struct gfs_dirent *de)
{
	struct dirbuf *b = arg;
	struct stat st;
	size_t len;

	memset(&st, 0, sizeof(st));
	st.st_ino = de->ino;
	st.st_mode = (mode_t)de->type << 12;
	len = fuse_add_direntry(b->req, b->buf + b->used, b->size - b->used,
	    de->name, &st, (off_t)de->next);
	if (len > b->size - b->used)
		return false;
	b->used += len;
	return true;
}

bool
fuse_refuse_listing(fuse_req_t req, fuse_ino_t ino,
    const struct fuse_file_info *fi)
{
	int error = 0;

	if (fi->fh & FH_UNCHECKED)
		error = gfs_access(inode(req, ino), MAY_READ);
	if (error != 0)
		reply_error(req, error);
	return error != 0;
}

void
fuse_op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	struct dirbuf b = { req, inode(req, ino), NULL,
		MIN(size, (size_t)READ_MAX), 0 };
	int error;

	if (fuse_refuse_listing(req, ino, fi))
		return;
	b.buf = malloc(MAX(b.size, (size_t)1));
	if (b.buf == NULL) {
		fuse_reply_err(req, ENOMEM);
		return;
	}
	error = listing_read(&host(req)->listings, fi->fh, b.dir, (uint64_t)off,
	    add_entry, &b);
	if (b.used > 0)
		(void)statahead_list(&host(req)->ahead, fuse_req_ctx(req)->pid,
		    b.dir, fi->fh, (uint64_t)off);
	if (error != 0 && b.used == 0)
		reply_error(req, error);
	else
		fuse_reply_buf(req, b.buf, b.used);
	free(b.buf);
}
