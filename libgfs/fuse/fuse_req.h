/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Declarations shared by the handlers of FUSE requests. */

#ifndef GFS_FUSE_REQ_H
#define GFS_FUSE_REQ_H

#define FUSE_USE_VERSION 34

#include <errno.h>
#include <fuse_lowlevel.h>

#include "fuse_cache.h"
#include "fuse_pages.h"

enum {
	READ_MAX = BUFFER_DATA, /* bytes that one request reads */
	FOR_EXECVE = 0x20,	/* the kernel's own flag of open(2) */
	FUSE_RETRY_TRIES = 100	/* a damaged entry may be stale each time */
};

#define FH_UNCHECKED (UINT64_C(1) << 63) /* opendir skipped its access check */
#define FH_MAPPABLE (UINT64_C(1) << 62) /* a file opened with O_RDWR */
#define FH_NOATIME (UINT64_C(1) << 61) /* a file opened with O_NOATIME */
#define FH_CACHED (UINT64_C(1) << 60) /* fuse_cache.10 */
#define FH_NUMBER (FH_CACHED - 1) /* the mask for the number of the open */

static inline bool
is_cached_writer(uint64_t fh)
{
	return (fh & FH_CACHED) != 0 && (fh & FH_MAPPABLE) != 0;
}

static inline struct fuse_host *
host(fuse_req_t req)
{
	return fuse_req_userdata(req);
}

/* fuse_names.c: the task gets ESTALE, so the kernel retries its call. */
void	 fuse_expect_retry(struct fuse_host *, uint32_t task);

/*
 * The errno to send to this task for a handler's result.
 * A stopping mount interrupts callers that got no signal.  They must not see
 * EINTR, which the kernel turns into its internal errno 512 for a lock.
 */
static inline int
fuse_final_error(struct fuse_host *h, uint32_t task, int error)
{
	if (error == ESTALE)
		fuse_expect_retry(h, task);
	return error == EINTR && h->ended ? ENOTCONN : error;
}

/* Replaces fuse_reply_err() wherever the error can be EINTR or ESTALE. */
static inline void
reply_error(fuse_req_t req, int error)
{
	fuse_reply_err(req, fuse_final_error(host(req),
	    (uint32_t)fuse_req_ctx(req)->pid, error));
}

static inline struct ginode *
inode(fuse_req_t req, fuse_ino_t ino)
{
	return fnode_of(host(req), ino)->ip;
}

/* fuse_dir.c */
/*
 * Fills in the reply for a directory entry, and counts a lookup.  in is 0 for
 * "..", and for a file handle, which alone gives an id.  Consumes the
 * reference.  Returns NULL and sets *error on failure.
 */
struct fnode *fuse_found(fuse_req_t, fuse_ino_t in, const char *name,
	    uint64_t id, struct ginode *, bool lookup,
	    struct fuse_entry_param *, int *error);
/* Makes the access check that opendir skipped.  True: an error was sent. */
bool	 fuse_refuse_listing(fuse_req_t, fuse_ino_t,
	    const struct fuse_file_info *);
void	 fuse_op_readdir(fuse_req_t, fuse_ino_t, size_t, off_t,
	    struct fuse_file_info *);

/* fuse_dirplus.c */
void	 fuse_op_readdirplus(fuse_req_t, fuse_ino_t, size_t, off_t,
	    struct fuse_file_info *);
/* The kernel has sent FORGET for an id without a node. */
void	 fuse_dirplus_forgotten(uint64_t id);

/* fuse_file.c */
enum fuse_access {
	ACCESS_READ,
	ACCESS_WRITE,
	ACCESS_TRUNCATE
};

/* fuse_order.1: waits for earlier writes to these bytes.  0 or EINTR. */
int	 fuse_await_writes(struct fuse_host *, const struct fnode *,
	    enum fuse_access, uint64_t off, uint64_t len);
void	 fuse_op_read(fuse_req_t, fuse_ino_t, size_t, off_t,
	    struct fuse_file_info *);
void	 fuse_op_write(fuse_req_t, fuse_ino_t, const char *, size_t, off_t,
	    struct fuse_file_info *);
void	 fuse_op_fallocate(fuse_req_t, fuse_ino_t, int mode, off_t, off_t len,
	    struct fuse_file_info *);
void	 fuse_op_copy(fuse_req_t, fuse_ino_t from, off_t,
	    struct fuse_file_info *, fuse_ino_t to, off_t,
	    struct fuse_file_info *, size_t, int flags);
void	 fuse_op_lseek(fuse_req_t, fuse_ino_t, off_t, int whence,
	    struct fuse_file_info *);
void	 fuse_op_flush(fuse_req_t, fuse_ino_t, struct fuse_file_info *);
void	 fuse_op_fsync(fuse_req_t, fuse_ino_t, int, struct fuse_file_info *);

/* fuse_direct.c: call before and after each write. */
void	 fuse_direct_begins(fuse_req_t, struct ginode *, uint64_t off);
void	 fuse_direct_ends(fuse_req_t, fuse_ino_t, uint64_t off,
	    uint64_t cached, bool ok);
/* Call when a request shows that the thread has left its last write. */
void	 fuse_direct_over(fuse_req_t, struct ginode *);
/* Call when a request may change the size. */
void	 fuse_resized(fuse_req_t, fuse_ino_t);
/* The GFS_SET_* mask for a truncation that may be the kernel's own. */
unsigned fuse_direct_size_mask(fuse_req_t, fuse_ino_t, off_t size);

/* fuse_open.c: these replace fuse_reply_open() and fuse_reply_create(). */
int	 fuse_open_reply(fuse_req_t, const struct fuse_file_info *);
int	 fuse_create_reply(fuse_req_t, const struct fuse_entry_param *,
	    const struct fuse_file_info *);

/* fuse_retry.c: replaces gfs_lookup(). */
int	 fuse_retry_lookup(fuse_req_t, struct ginode *dir, const char *name,
	    struct ginode **);
/*
 * Creates a regular file, or sets *existed and finds a file of any type.  The
 * inode is referenced and open: call gfs_closed() and gfs_iput().
 */
int	 fuse_retry_create(fuse_req_t, struct ginode *dir, const char *name,
	    uint32_t mode, bool exclusive, struct ginode **, bool *existed);

/* fuse_xattr.c */
void	 fuse_op_getxattr(fuse_req_t, fuse_ino_t, const char *, size_t);
void	 fuse_op_listxattr(fuse_req_t, fuse_ino_t, size_t);
void	 fuse_op_setxattr(fuse_req_t, fuse_ino_t, const char *name,
	    const char *value, size_t, int flags);
void	 fuse_op_removexattr(fuse_req_t, fuse_ino_t, const char *);

/* fuse_ioctl.c */
void	 fuse_op_ioctl(fuse_req_t, fuse_ino_t, int cmd, void *arg,
	    struct fuse_file_info *, unsigned flags, const void *in,
	    size_t in_size, size_t out_size);

/* fuse_locks.c */
void	 fuse_op_getlk(fuse_req_t, fuse_ino_t, struct fuse_file_info *,
	    struct flock *);
void	 fuse_op_setlk(fuse_req_t, fuse_ino_t, struct fuse_file_info *,
	    struct flock *, int sleep);
void	 fuse_op_flock(fuse_req_t, fuse_ino_t, struct fuse_file_info *, int op);
/* Serves FLUSH, and replies with error, or with EIO after a withdrawal. */
void	 fuse_locks_flush(fuse_req_t, struct fnode *,
	    const struct fuse_file_info *, int error);
/* Releases the locks of an open file after its last close. */
void	 fuse_locks_release(fuse_req_t, struct fnode *, uint64_t fh);

#endif /* GFS_FUSE_REQ_H */
