/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* FUSE requests on the data of open files: read, write, copy and sync. */

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <unistd.h>

#include "fuse_caller.h"
#include "fuse_req.h"
#include "libgfs/glock/fault_report.h"
#include "libgfs/env/dev.h"
#include "libgfs/env/env_host.h"
#include "libgfs/ops/size_watch.h"

enum {
	SEND_MIN = 256 << 10, /* bytes of a reply that is worth a thread */
	SEND_PIECES = 512,
	COPY_MAX = 16 << 20 /* bytes that one request copies */
};

/*
 * The exceptions to fuse_order.1.  A frozen volume stays readable, unless the
 * writer has exited, and so may have left a lock to the reader.  A write on a
 * shared volume waits for the writeback of its pages, which the kernel holds
 * back during a truncation.
 */
static bool
may_overtake(const struct fuse_host *h, const struct fnode *n,
    enum fuse_access access, const struct fuse_turn *write)
{
	char state;

	if (access == ACCESS_TRUNCATE)
		return mmap_lease_may_be_dirty(n->pages);
	if (access != ACCESS_READ || !gfs_frozen(h->fs))
		return false;
	state = fuse_task_state(h->proc, write->task);
	return state != 'X' && state != 'Z';
}

int
fuse_await_writes(struct fuse_host *h, const struct fnode *n,
    enum fuse_access access, uint64_t off, uint64_t len)
{
	struct fuse_turn *w;

	fuse_mode_await_quiet(h, n);
	while ((w = fuse_order_overlapping(h, n->key, off, len)) != NULL &&
	    !may_overtake(h, n, access, w)) {
		if (env_stopped())
			return EINTR;
		fuse_order_wait(h, w);
	}
	return 0;
}

static void
reply_read(fuse_req_t req, const void *buf, size_t len)
{
	host(req)->load.report.total[LOAD_READ] += len;
	fuse_reply_buf(req, buf, len);
}

static void
reply_written(fuse_req_t req, size_t len)
{
	host(req)->load.report.total[LOAD_WRITTEN] += len;
	fuse_reply_write(req, len);
}

static void
reply_shown(void *req, const struct iovec *iov, int n)
{
	struct fs_load *l = &host(req)->load.report;

	for (int i = 0; i < n; i++)
		l->total[LOAD_READ] += iov[i].iov_len;
	fuse_reply_iov(req, iov, n);
}

/*
 * Lets a thread copy a large reply while other requests wait.  That reply may
 * follow later ones, so the kernel must not cache it.
 */
static void
reply_uncached(void *req, const struct iovec *iov, int n)
{
	const struct fuse_caller *c = env_caller();
	struct fuse_host *h = host(req);
	struct fuse_out_header out = { .len = sizeof(out),
		.unique = c->unique };
	struct iovec all[SEND_PIECES];

	ASSERT(n < SEND_PIECES);
	all[0] = (struct iovec){ &out, sizeof(out) };
	for (int i = 0; i < n; i++) {
		all[i + 1] = iov[i];
		out.len += (uint32_t)iov[i].iov_len;
	}
	if (h->inflight < 2 || out.len < SEND_MIN ||
	    !env_host_send(h->env, fuse_session_fd(h->se), all,
		(size_t)n + 1)) {
		reply_shown(req, iov, n);
		return;
	}
	h->load.report.total[LOAD_READ] += out.len - sizeof(out);
	fuse_reply_none(req);
}

/* The device reads into the buffer of the reply. */
static void
read_direct(fuse_req_t req, struct fnode *n, size_t size, uint64_t off)
{
	struct fuse_buffers *pool = &host(req)->buffers;
	bool pooled = pool->nlent < fuse_buffers_limit(pool, size);
	void *buf = pooled ? fuse_buffer_get(pool) : dev_alloc(size);
	size_t got = 0;
	int error =
	    buf != NULL ? gfs_read_direct(n->ip, buf, size, off, &got) : ENOMEM;

	if (error == 0 && n->pages != NULL)
		mmap_lease_after_read(n->pages);
	if (error != 0)
		reply_error(req, error);
	else
		reply_read(req, buf, got);
	if (pooled && buf != NULL)
		fuse_buffer_put(pool, buf, size);
	else
		dev_free(buf);
}

/*
 * The kernel never reports a store, so a quota can only refuse the page.  If
 * read(2) fills pages too, the file must have had a store.
 */
static bool
may_get_stores(const struct fnode *n, const struct fuse_file_info *fi)
{
	return (fi->fh & FH_MAPPABLE) != 0 && fi->lock_owner == 0 &&
	    ((n->pages != NULL && (fi->fh & FH_CACHED) == 0) || n->written > 0);
}

static void
fill_pages(fuse_req_t req, struct fnode *n, uint64_t file, char *buf,
    size_t size, uint64_t off)
{
	struct fuse_caller *c = env_caller();
	struct span span;
	size_t got = 0;
	int error;

	c->first_fill = file > n->filled_upto;
	n->filled_upto = MAX(n->filled_upto, file);
	error = mmap_lease_fill(n->pages, &span, c->task, buf, size, off, &got);
	if (error != 0)
		reply_error(req, error);
	else
		reply_read(req, buf, got);
	mmap_lease_filled(n->pages, &span);
}

void
fuse_op_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	struct fnode *n = fnode_of(host(req), ino);
	/* A program's read has a lock owner; a page fill has none. */
	bool fill = n->pages != NULL && fi->lock_owner == 0;
	size_t got = 0;
	char *buf;
	int error;

	fuse_direct_over(req, n->ip);
	size = MIN(size, (size_t)READ_MAX);
	/* Before Linux 6.6 a direct read does not write its pages back. */
	if (!fill && host(req)->no_mmap && n->cached_writers > 0)
		fuse_pages_collect(host(req), n, false);
	/* A write on a shared volume may wait for the pages of a fill. */
	error = fill ?
	    0 :
	    fuse_await_writes(host(req), n, ACCESS_READ, (uint64_t)off, size);
	if (error != 0) {
		reply_error(req, error);
		return;
	}
	if ((fi->flags & O_DIRECT) != 0 && fi->lock_owner != 0) {
		read_direct(req, n, size, (uint64_t)off);
		return;
	}
	n->had_fill = true;
	if (off == 0)
		statahead_read(&host(req)->ahead, fuse_req_ctx(req)->pid,
		    n->ip);
	/* On a local volume the kernel caches all other replies: direct.9. */
	error = n->pages == NULL ? gfs_await_direct(n->ip) : 0;
	if (error == 0 && may_get_stores(n, fi))
		error = gfs_quota_may_map(n->ip, (uint64_t)off, size);
	if (error == 0)
		error = fill ?
		    EAGAIN :
		    gfs_show(n->ip, size, (uint64_t)off,
			fi->lock_owner != 0 ? reply_uncached : reply_shown,
			req);
	if (error == 0)
		return;
	buf = error == EAGAIN ? malloc(MAX(size, (size_t)1)) : NULL;
	if (buf == NULL) {
		reply_error(req, error == EAGAIN ? ENOMEM : error);
		return;
	}
	if (fill) {
		fill_pages(req, n, fi->fh & FH_NUMBER, buf, size,
		    (uint64_t)off);
		free(buf);
		return;
	}
	error = gfs_read(n->ip, buf, size, (uint64_t)off, &got);
	if (error == 0 && n->pages != NULL)
		mmap_lease_after_read(n->pages);
	if (error != 0)
		reply_error(req, error);
	else
		reply_read(req, buf, got);
	free(buf);
}

/* Invalidates attributes after an error, cleared set-id bits, or direct.9. */
static void
invalidate_if_changed(fuse_req_t req, struct fnode *n, int error)
{
	bool overtaken = gfs_times_overtaken(n->ip);

	if (gfs_setid_ended(n->ip) || overtaken || error != 0)
		fuse_cache_changed(host(req), n);
}

/* On a local volume, the kernel's offset for an append is correct. */
static int
write_node(struct fuse_host *h, struct fnode *n, struct mmap_lease_write *pw)
{
	/* An earlier write may wait for a cached write's locked page. */
	int error = pw->cached ?
	    0 :
	    fuse_await_writes(h, n, ACCESS_WRITE, pw->w.off, pw->w.len);

	if (error != 0) {
		pw->w.append = false; /* for mmap_lease_replied() */
		return error;
	}
	if (n->pages != NULL)
		return mmap_lease_write(n->pages, pw);
	pw->w.append = false;
	return gfs_write_as(n->ip, &pw->w);
}

/* A failure loses the data: the kernel does not retry. */
static void
write_back(fuse_req_t req, struct fnode *n, const char *buf, size_t size,
    off_t off)
{
	int error =
	    fuse_pages_write_back(host(req), n, buf, size, (uint64_t)off);

	if (error == 0) {
		reply_written(req, size);
		return;
	}
	gfs_stores_lost(n->ip, error);
	n->lost = error;
	n->lost_upto = host(req)->nopened;
	reply_error(req, error);
}

/*
 * The kernel turns a short write into EIO if it is direct or asynchronous, but
 * virtual machines pause only on ENOSPC.  On shared volumes any write may be
 * asynchronous.  The caller of an asynchronous write that extends the file
 * sleeps uninterruptibly; other callers do not.
 */
static bool
may_be_short(const struct gfs_write *w, bool extends)
{
	const struct fuse_caller *c = env_caller();
	char state;

	if (w->direct || !extends)
		return false;
	state = fuse_task_state(c->proc, c->task);
	return state == 'S' || state == 'R';
}

void
fuse_op_write(fuse_req_t req, fuse_ino_t ino, const char *buf, size_t size,
    off_t off, struct fuse_file_info *fi)
{
	struct fnode *n = fnode_of(host(req), ino);
	struct mmap_lease_write pw = { .task = (uint32_t)fuse_req_ctx(req)->pid,
		.w = { .buf = buf,
		    .len = size,
		    .off = (uint64_t)off,
		    .append = (fi->flags & O_APPEND) != 0,
		    .direct = (fi->flags & O_DIRECT) != 0,
		    .sync = (fi->flags & O_DSYNC) != 0,
		    .data_only = (fi->flags & O_SYNC) == O_DSYNC } };
	uint64_t cached = gfs_told(n->ip).most;
	int error;

	if (fi->writepage) {
		write_back(req, n, buf, size, off);
		return;
	}
	/* fcntl(2) can set O_DIRECT later; such a write has a lock owner. */
	pw.cached = (fi->fh & FH_CACHED) != 0 && fi->lock_owner == 0;
	if (pw.w.direct || (n->pages != NULL && !pw.cached))
		pw.w.may_be_short = may_be_short;
	/*
	 * A write within the cached size may be delayed, so it proves nothing.
	 */
	if (pw.w.off + size > cached)
		fuse_resized(req, ino);
	fuse_direct_begins(req, n->ip, pw.w.off);
	error = write_node(host(req), n, &pw);
	if (pw.w.put < size)
		n->changer = 0;
	/*
	 * Newer kernels keep unwritten bytes cached; a locked page is invalid.
	 */
	if (pw.w.put < size && n->pages == NULL && !pw.w.direct)
		(void)notifier_drop_unlocked(&host(req)->teller, n->key,
		    pw.w.off + pw.w.put, pw.w.off + size);
	fuse_direct_ends(req, ino, pw.w.off, cached, pw.w.put == size);
	invalidate_if_changed(req, n, error);
	if (!fuse_order_linger(host(req), n))
		(void)size_watch_await(n->ip);
	/* After a partial write, report the count instead of the error. */
	if (error != 0 && pw.w.put == 0)
		reply_error(req, error);
	else
		reply_written(req, pw.w.put);
	if (n->pages != NULL)
		mmap_lease_replied(n->pages, &pw);
}

void
fuse_op_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t off,
    off_t len, struct fuse_file_info *fi)
{
	struct fnode *n = fnode_of(host(req), ino);
	int error;

	fuse_direct_over(req, n->ip);
	fuse_resized(req, ino);
	fuse_mode_note_allocation(host(req), n,
	    (mode & FALLOC_FL_KEEP_SIZE) == 0);
	error = fuse_await_writes(host(req), n, ACCESS_WRITE, (uint64_t)off,
	    (uint64_t)len);
	if (error == 0 && n->pages != NULL)
		error = mmap_lease_fallocate(n->pages, mode, (uint64_t)off,
		    (uint64_t)len);
	else if (error == 0)
		error =
		    gfs_fallocate(n->ip, mode, (uint64_t)off, (uint64_t)len);
	invalidate_if_changed(req, n, error);
	fuse_mode_note_allocation(host(req), n, false);
	reply_error(req, error);
}

/* Copies at most COPY_MAX bytes; the program retries for the rest. */
static int
copy_some(struct fuse_host *h, struct fnode *from, uint64_t off,
    struct fnode *to, uint64_t at, size_t len, size_t *done)
{
	struct mmap_lease_write pw = { .w.put = 1 };
	size_t got = 1;
	char *buf = malloc(READ_MAX);
	int error;

	*done = 0;
	if (buf == NULL)
		return ENOMEM;
	len = MIN(len, (size_t)COPY_MAX);
	error = fuse_await_writes(h, from, ACCESS_WRITE, off, len);
	while (error == 0 && *done < len && pw.w.put > 0) {
		error = gfs_read(from->ip, buf,
		    MIN(len - *done, (size_t)READ_MAX), off + *done, &got);
		if (error != 0 || got == 0)
			break;
		pw.w = (struct gfs_write){ .buf = buf,
			.len = got,
			.off = at + *done };
		error = write_node(h, to, &pw);
		*done += pw.w.put;
	}
	free(buf);
	(void)size_watch_await(to->ip);
	return *done > 0 ? 0 : error;
}

/*
 * After a copy the kernel drops whole pages, even if dirty outside the range.
 */
static bool
may_drop_stores(const struct fnode *to, uint64_t at)
{
	uint64_t page = at & ~((uint64_t)sysconf(_SC_PAGESIZE) - 1);
	struct stat st;

	return to->mappable > 0 &&
	    (gfs_getattr(to->ip, &st) != 0 || page < (uint64_t)st.st_size);
}

void
fuse_op_copy(fuse_req_t req, fuse_ino_t from, off_t off,
    struct fuse_file_info *fi, fuse_ino_t to, off_t at,
    struct fuse_file_info *fo, size_t len, int flags)
{
	struct fuse_caller *c = env_caller();
	size_t done;
	int error;

	/*
	 * The kernel falls back to read and write.  A copy would wait for pages
	 * like a truncation (mmap_lease_lower.8), so a fill rules copies out
	 * until the last close.
	 */
	if (may_drop_stores(fnode_of(host(req), to), (uint64_t)at) ||
	    mmap_lease_has_had_pages(fnode_of(host(req), to)->pages)) {
		fuse_reply_err(req, EOPNOTSUPP);
		return;
	}
	/* This request lacks the present flags of the source. */
	c->who.noatime = (fi->fh & FH_NOATIME) != 0;
	fuse_direct_over(req, inode(req, to));
	fuse_resized(req, to);
	gfs_sized(inode(req, to))->task = c->task; /* mmap_lease_lower.3 */
	error = copy_some(host(req), fnode_of(host(req), from), (uint64_t)off,
	    fnode_of(host(req), to), (uint64_t)at, len, &done);
	invalidate_if_changed(req, fnode_of(host(req), to), error);
	/* Data that may not be on the disk is not reported as written. */
	if (error == 0 && done > 0 && (fo->flags & O_DSYNC) != 0)
		error = gfs_fsync(inode(req, to), false);
	if (error != 0)
		reply_error(req, error);
	else
		reply_written(req, done);
}

void
fuse_op_lseek(fuse_req_t req, fuse_ino_t ino, off_t off, int whence,
    struct fuse_file_info *fi)
{
	struct fnode *n = fnode_of(host(req), ino);
	uint64_t at = 0;
	int error = EINVAL;

	fuse_direct_over(req, n->ip);
	fuse_pages_collect(host(req), n, true);
	if (whence == SEEK_DATA || whence == SEEK_HOLE)
		error = fuse_await_writes(host(req), n, ACCESS_READ,
		    (uint64_t)off, UINT64_MAX);
	if (error == 0) /* seek.3 */
		error = (n->writers > 0 ? gfs_seek_briefly : gfs_seek)(n->ip,
		    (uint64_t)off, whence == SEEK_DATA, &at);
	if (error != 0)
		reply_error(req, error);
	else
		fuse_reply_lseek(req, (off_t)at);
}

/*
 * close(2) reports lost data: after a withdrawal, and after a failed writeback,
 * which the kernel reports to only one caller, possibly a reader.
 */
void
fuse_op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct fnode *n = fnode_of(host(req), ino);
	bool lost =
	    (fi->fh & FH_MAPPABLE) != 0 && (fi->fh & FH_NUMBER) <= n->lost_upto;

	fuse_direct_over(req, n->ip);
	mmap_lease_task_returned(n->pages, (uint32_t)fuse_req_ctx(req)->pid);
	fuse_pages_drop_unsent(host(req), n, fi->fh);
	mmap_lease_await_probe(n->pages);
	fuse_locks_flush(req, n, fi, lost ? n->lost : 0);
}

void
fuse_op_fsync(fuse_req_t req, fuse_ino_t ino, int datasync,
    struct fuse_file_info *fi)
{
	struct fnode *n = fnode_of(host(req), ino);
	int error;

	fuse_direct_over(req, n->ip);
	if (n->pages != NULL)
		mmap_lease_call_ended(n->pages);
	error = spool_fsync(&host(req)->spool, fuse_req_ctx(req)->pid, n->ip,
	    datasync != 0);
	reply_error(req, error != 0 ? error : size_watch_await(n->ip));
}

/* The kernel does not await the writeback of a FUSE mount's mapped pages. */
int
fuse_host_sync(struct fuse_host *h)
{
	int error;

	h->parked++;
	fuse_pages_save(h);
	error = gfs_sync(h->fs);
	h->parked--;
	env_wake_all(h->env, &h->wq);
	return error;
}
