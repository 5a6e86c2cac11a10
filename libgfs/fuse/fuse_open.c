/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The replies to OPEN and CREATE.  Without FOPEN_PARALLEL_DIRECT_WRITES the
 * kernel serializes the pwrite(2) calls on a file.  libfuse before 3.15 cannot
 * set that flag, so a reply that needs it is encoded here.  Kernels before 6.2
 * ignore the flag.
 */

#include <sys/uio.h>

#include <fcntl.h>

#include "fuse_req.h"

#include "clusterd/base/compat_linux.h"

/* The kernel honours the flag only together with FOPEN_DIRECT_IO. */
static bool
is_parallel(const struct fuse_file_info *fi)
{
	return fi->direct_io && (fi->flags & O_DIRECT) != 0 &&
	    (fi->flags & O_ACCMODE) != O_RDONLY;
}

/* entry is NULL for OPEN. */
static int
reply_parallel(fuse_req_t req, struct fuse_entry_out *entry,
    const struct fuse_file_info *fi)
{
	struct fuse_open_out out = { .fh = fi->fh,
		.open_flags = FOPEN_DIRECT_IO | FOPEN_PARALLEL_DIRECT_WRITES };
	struct iovec iov[] = { { entry, entry != NULL ? sizeof(*entry) : 0 },
		{ &out, sizeof(out) } };

	return fuse_reply_iov(req, iov, NITEMS(iov));
}

int
fuse_open_reply(fuse_req_t req, const struct fuse_file_info *fi)
{
	return is_parallel(fi) ? reply_parallel(req, NULL, fi) :
				 fuse_reply_open(req, fi);
}

static uint32_t
fraction_to_nsec(double seconds)
{
	return (uint32_t)((seconds - (double)(uint64_t)seconds) * 1e9);
}

int
fuse_create_reply(fuse_req_t req, const struct fuse_entry_param *e,
    const struct fuse_file_info *fi)
{
	const struct stat *st = &e->attr;
	struct fuse_entry_out out = { .nodeid = e->ino,
		.generation = e->generation,
		.entry_valid = (uint64_t)e->entry_timeout,
		.entry_valid_nsec = fraction_to_nsec(e->entry_timeout),
		.attr_valid = (uint64_t)e->attr_timeout,
		.attr_valid_nsec = fraction_to_nsec(e->attr_timeout),
		.attr = { .ino = st->st_ino,
		    .size = (uint64_t)st->st_size,
		    .blocks = (uint64_t)st->st_blocks,
		    .atime = (uint64_t)st->st_atim.tv_sec,
		    .mtime = (uint64_t)st->st_mtim.tv_sec,
		    .ctime = (uint64_t)st->st_ctim.tv_sec,
		    .atimensec = (uint32_t)st->st_atim.tv_nsec,
		    .mtimensec = (uint32_t)st->st_mtim.tv_nsec,
		    .ctimensec = (uint32_t)st->st_ctim.tv_nsec,
		    .mode = st->st_mode,
		    .nlink = (uint32_t)st->st_nlink,
		    .uid = st->st_uid,
		    .gid = st->st_gid,
		    .blksize = (uint32_t)st->st_blksize } };

	return is_parallel(fi) ? reply_parallel(req, &out, fi) :
				 fuse_reply_create(req, e, fi);
}
