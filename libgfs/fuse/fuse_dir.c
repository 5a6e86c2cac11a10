/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* READDIR.  See also fuse_dirplus.c. */

#include <errno.h>
#include <fcntl.h>

#include "fuse_req.h"
#include "libgfs/common/rights.h"

struct dirbuf {
	fuse_req_t req;
	struct ginode *dir;
	char *buf;
	size_t size, used;
};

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
