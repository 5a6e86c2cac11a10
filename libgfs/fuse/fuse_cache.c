/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Controls the kernel's caches of directory entries, attributes and pages.
 *
 * A local volume changes only through its own kernel's requests.  So the kernel
 * caches everything, and programs can share mappings.  These cases remain:
 *
 * fuse_cache.1  If a write clears set-id bits, the attributes are invalidated
 *     before the reply.
 * fuse_cache.2  Pages dirtied through a mapping are written back at any time.
 *     We force their writeback before a search for holes, and before the mount
 *     stops on its own.
 * fuse_cache.3  An open drops the pages if atime is due for an update, because
 *     the kernel does not report reads from its cache.  If a large file has
 *     pages, the open sets atime instead.  Shared volumes do the same.
 * fuse_cache.4  A withdrawn volume must return errors, so nothing stays cached.
 * fuse_cache.5  A dead mount must fail every path lookup.  So the root's
 *     attributes have a timeout of one second, and mount.gfs invalidates
 *     them (mount_attach.c).
 *
 * On a shared volume, other nodes can change anything:
 *
 * fuse_cache.6  Attributes are cached while this node has the inode's glock
 *     (attr_lease.c).  Entries follow dentry_lease.c, and pages follow
 *     mmap_lease.c.  The target of a symbolic link never changes.
 * fuse_cache.7  A directory with several FUSE nodes gets no entry leases,
 *     because the kernel sees a change in only one of them.  For the same
 *     reason, a change of attributes invalidates all of them.
 * fuse_cache.8  read(2) and write(2) bypass the pages.  The kernel drops all
 *     pages when such a descriptor is mapped, so that of execve(2) is exempt.
 * fuse_cache.9  A reply with another size drops all pages.  Its task may be
 *     late, and has then zeroed valid bytes of the last page.
 * fuse_cache.10  With the option pagecache, some descriptors are cached: their
 *     read(2) and write(2) use the pages.  mmap_lease.c keeps any choice
 *     coherent, apart from the races that gfs(5) lists.  Those need a change by
 *     another node or by an uncached descriptor, so such files are avoided.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>

#include "fuse_caller.h"
#include "fuse_listed.h"
#include "fuse_req.h"
#include "libgfs/common/fs.h"
#include "libgfs/inode/file.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"

#include "clusterd/base/compat_linux.h"

#define TIMEOUT_LOCAL_S	 86400.0
#define TIMEOUT_SHARED_S 30.0 /* fuse_cache.5: for open files */
#define TIMEOUT_ROOT_S	 1.0  /* fuse_cache.5 */

enum {
	RETRY_US = 200,
	QUIET_S = 60,	     /* fuse_cache.10 */
	LARGE_FILE = 1 << 20 /* fuse_cache.3: bytes */
};

void
fuse_cache_init(struct fuse_host *h, struct fuse_conn_info *conn)
{
	unsigned want = FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO |
	    FUSE_CAP_CACHE_SYMLINKS;

	if (h->alone) /* fuse_cache.9 */
		want |= FUSE_CAP_EXPLICIT_INVAL_DATA;
	conn->want |= conn->capable & want;
	fuse_pages_init(h, conn);
}

/*
 * HANDLE_KILLPRIV_V2 also lets the kernel cache that a file has no
 * capabilities; otherwise it asks before each write(2).  Without that flag or
 * HANDLE_KILLPRIV, chown(2) sends a mode derived from the cached one.  Without
 * PARALLEL_DIROPS, one blocked lookup blocks all others in its directory.
 * libfuse before 3.17 does not pass these flags on.
 */
void
fuse_cache_init_reply(const struct fuse_host *h, struct fuse_init_out *out)
{
	out->flags |= FUSE_PARALLEL_DIROPS;
	if (h->alone || h->caches_writes)
		out->flags |= FUSE_HANDLE_KILLPRIV_V2;
	if (!h->alone) {
		out->flags |= FUSE_INIT_EXT | FUSE_HANDLE_KILLPRIV;
		FUSE_REPLY_FLAGS2(out) |= FUSE_FLAGS2_ALLOW_MMAP;
	}
	if (h->long_setxattr)
		out->flags |= LONG_SETXATTR;
	if (h->gets_syncfs) {
		out->flags |= FUSE_INIT_EXT;
		FUSE_REPLY_FLAGS2(out) |= FUSE_FLAGS2_HAS_SYNCFS;
	}
}

double
fuse_cache_attr(const struct fuse_host *h, struct fnode *n,
    enum attr_lease_reply answer)
{
	if (gfs_withdrawn(h->fs, NULL) || !fuse_mode_is_proven(n))
		return 0;
	/* fuse_node.4: a task that accepts an offer must send a request. */
	if (n->task != 0)
		answer = ATTR_LEASE_OTHER;
	if (!h->alone &&
	    !attr_lease_grant(&n->lease, answer, gfs_steady(n->ip)))
		return 0;
	if (n == h->nodes.root)
		return TIMEOUT_ROOT_S;
	return h->alone ? TIMEOUT_LOCAL_S : TIMEOUT_SHARED_S;
}

double
fuse_cache_name(struct fuse_host *h, struct fnode *dir, uint32_t epoch)
{
	if (gfs_withdrawn(h->fs, NULL))
		return 0;
	if (h->alone)
		return TIMEOUT_LOCAL_S;
	if (h->no_names || fnode_has_twin(h, dir->key))
		return 0; /* fuse_cache.7 */
	return (double)gfs_name_life(dir->ip, epoch) / 1e6;
}

bool
fuse_cache_twin(struct fuse_host *h, struct fnode *n)
{
	uint64_t end = gfs_names_end(n->ip);

	if (env_now(h->env) >= end || !fnode_has_twin(h, n->key))
		return false;
	env_wait(h->env, NULL, end); /* fuse_cache.7 */
	return true;
}

/* fuse_cache.10 */
static bool
should_cache(const struct fuse_host *h, const struct fnode *n, int flags)
{
	const struct ginode *ip = n->ip;

	if (h->alone || h->ended || h->prober_error != 0 ||
	    (flags & (O_DIRECT | O_APPEND | FOR_EXECVE)) != 0 ||
	    n->writers > n->cached_writers)
		return false;
	if ((flags & O_ACCMODE) != O_RDONLY)
		return h->caches_writes && (flags & O_ACCMODE) == O_RDWR;
	return h->caches_reads &&
	    (ip->gl->state == GLS_EX || ip->kept || gfs_lent(ip) ||
		inode_now(h->fs).tv_sec - ip->ctime.tv_sec >= QUIET_S);
}

void
fuse_cache_choose(struct fuse_host *h, struct fnode *n,
    struct fuse_file_info *fi)
{
	n->users++;
	if (!n->listed && !gfs_is_dir(n->ip))
		n->listed = listed_add(n->key); /* fuse_listed.1 */
	if (n->listed && should_cache(h, n, fi->flags))
		fi->fh |= FH_CACHED;
}

void
fuse_cache_close(struct fnode *n)
{
	if (--n->users > 0 || !n->listed)
		return;
	listed_remove(n->key);
	n->listed = false;
}

/* fuse_cache.3.  False: the open must drop the pages. */
static bool
settle_atime(struct fuse_host *h, struct fnode *n, int flags)
{
	if ((flags & O_ACCMODE) == O_WRONLY || !gfs_atime_due(n->ip))
		return true;
	if (n->ip->size <= LARGE_FILE ||
	    !(h->alone ? n->had_fill : gfs_lent(n->ip)))
		return false;
	if ((flags & (O_NOATIME | O_DIRECT)) == 0) {
		inode_accessed(n->ip);
		fuse_cache_changed(h, n);
	}
	return true;
}

void
fuse_cache_open(struct fuse_host *h, struct fnode *n, struct fuse_file_info *fi)
{
	const struct fuse_caller *c = env_caller();

	/* fuse_cache.8 */
	fi->direct_io = !h->alone && (fi->flags & FOR_EXECVE) == 0 &&
	    (fi->fh & FH_CACHED) == 0;
	fi->keep_cache = settle_atime(h, n, fi->flags) &&
	    (h->alone || mmap_lease_keep(n->pages, c->task));
	/* Nothing was written, and kernel-local locks need no FLUSH. */
	FUSE_SET_NOFLUSH(fi, !h->locks && (fi->flags & O_ACCMODE) == O_RDONLY);
}

void
fuse_cache_opendir(const struct fuse_host *h, const struct fnode *n,
    struct fuse_file_info *fi)
{
	fi->direct_io = 0;
	fi->cache_readdir = h->alone;
	fi->keep_cache = h->alone && !gfs_atime_due(n->ip); /* fuse_cache.3 */
}

/* The first of the inode's nodes that needs an invalidation, or NULL. */
static struct fnode *
next_outstanding(struct fuse_host *h, uint64_t key)
{
	struct fnode *n = NULL;

	do
		n = fnode_next_twin(h, key, n);
	while (n != NULL && !attr_lease_outstanding(&n->lease));
	return n;
}

/*
 * attr_lease.4.  The kernel never blocks on an invalidation without pages.
 * While we sleep, the nodes and the inode may be freed.
 */
static void
invalidate_attributes(struct fuse_host *h, uint64_t key)
{
	struct fnode *n;
	int rc;

	while (!h->ended && (n = next_outstanding(h, key)) != NULL) {
		rc = fuse_lowlevel_notify_inval_inode(h->se, fnode_id(h, n), -1,
		    0);
		if (!attr_lease_invalidated(&n->lease, rc == -ENOENT))
			env_sleep(h->env, RETRY_US);
	}
	n = NULL;
	while ((n = fnode_next_twin(h, key, n)) != NULL)
		attr_lease_end(&n->lease);
}

static void
on_glock_lost(void *arg, struct ginode *ip)
{
	invalidate_attributes(arg, fnode_key(ip));
}

static void
queue_invalidation(struct fuse_host *h, struct fnode *n)
{
	if (!n->inval_queue)
		TAILQ_INSERT_TAIL(&h->inval_queue, n, inval_entry);
	n->inval_queue = true;
}

/* Several fibers may run this concurrently. */
static void
invalidate_queued(struct fuse_host *h)
{
	struct fnode *n;

	while (!h->ended && (n = TAILQ_FIRST(&h->inval_queue)) != NULL) {
		if (attr_lease_outstanding(&n->lease)) {
			invalidate_attributes(h, n->key);
			continue;
		}
		TAILQ_REMOVE(&h->inval_queue, n, inval_entry);
		n->inval_queue = false;
	}
}

static void
on_name_changed(void *arg, struct ginode *ip)
{
	struct fuse_host *h = arg;
	struct fnode *n = next_outstanding(h, fnode_key(ip));

	if (n != NULL)
		queue_invalidation(h, n);
}

const struct gfs_loss fuse_cache_loss = { on_glock_lost, on_name_changed,
	fuse_pages_recall };

void
fuse_cache_renamed(struct fuse_host *h)
{
	invalidate_queued(h);
}

static void
invalidate_main(void *arg)
{
	invalidate_queued(arg);
}

void
fuse_cache_raced(struct fuse_host *h, struct fnode *n)
{
	if (h->alone || h->ended)
		return;
	attr_lease_raced(&n->lease);
	queue_invalidation(h, n);
	(void)env_spawn(h->env, invalidate_main, h, "tell");
}

void
fuse_cache_changed(struct fuse_host *h, struct fnode *n)
{
	/* ENOENT is harmless on a local volume: the kernel will ask. */
	if (h->alone)
		(void)fuse_lowlevel_notify_inval_inode(h->se, fnode_id(h, n),
		    -1, 0);
	else
		invalidate_attributes(h, n->key);
}

void
fuse_cache_set(struct fuse_host *h, struct fnode *n)
{
	if (!h->alone && fnode_has_twin(h, n->key))
		invalidate_attributes(h, n->key); /* fuse_cache.7 */
}
