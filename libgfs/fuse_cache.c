/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The kernel's caches of names, attributes and pages.
 *
 * A volume that one node has alone changes by requests of its kernel only, and
 * the kernel knows what its own requests change.  So it keeps everything, and
 * programs can share mappings.  What remains to be done here:
 *
 *  K1  set-id bits that a write ends are our doing: the kernel is told before
 *      the write is answered;
 *  K2  pages that a program has changed through a mapping come here when the
 *      program or the kernel likes.  Before we look for holes, and before the
 *      mount ends by itself, we ask for them;
 *  K3  pages are thrown away when the file is opened and its time of access is
 *      due: the kernel does not tell of reads from its memory;
 *  K4  a withdrawn volume answers with errors, so nothing stays known;
 *  K5  a dead mount refuses every path: the attributes of the root are known
 *      for a second only, and the keeper takes them back (mount_attach.c).
 *
 * On shared volumes other nodes change everything:
 *
 *  K6  the attributes of an inode are known as long as this node has its lock, by the
 *      rules of lent.c; names and pages are not kept at all.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>

#include "fuse_req.h"

#define LIFE_ALONE_S  86400.0
#define LIFE_SHARED_S 30.0 /* K5: for who has a file open */
#define LIFE_ROOT_S   1.0  /* K5 */

enum {
	AGAIN_US = 200,
	FINISH_US = 10000000 /* programs that store all the time */
};

void
fuse_cache_init(const struct fuse_host *h, struct fuse_conn_info *conn)
{
	const unsigned all = FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO |
	    FUSE_CAP_CACHE_SYMLINKS | FUSE_CAP_EXPLICIT_INVAL_DATA;

	if (h->alone)
		conn->want |= conn->capable & all;
}

/*
 * HANDLE_KILLPRIV_V2, beside what it says of requests, has the kernel remember
 * that a file has no capabilities: else it asks for them before each write(2).
 */
void
fuse_cache_answer(const struct fuse_host *h, struct iovec *iov, int count)
{
	struct fuse_init_out out;

	if (!h->alone || count != 2 ||
	    iov[1].iov_len < FUSE_COMPAT_22_INIT_OUT_SIZE)
		return;
	memset(&out, 0, sizeof(out));
	memcpy(&out, iov[1].iov_base, MIN(iov[1].iov_len, sizeof(out)));
	out.flags |= FUSE_HANDLE_KILLPRIV_V2;
	memcpy(iov[1].iov_base, &out, MIN(iov[1].iov_len, sizeof(out)));
}

double
fuse_cache_attr(const struct fuse_host *h, struct fnode *n,
    enum lent_answer answer)
{
	if (gfs_withdrawn(h->fs, NULL))
		return 0;
	/* N4 of fuse_node.c: who takes what he was offered shall ask about it. */
	if (n->task != 0)
		answer = LENT_BLIND;
	if (!h->alone && !lent_give(&n->lent, answer, gfs_steady(n->ip)))
		return 0;
	if (n == h->nodes.root)
		return LIFE_ROOT_S;
	return h->alone ? LIFE_ALONE_S : LIFE_SHARED_S;
}

double
fuse_cache_name(const struct fuse_host *h)
{
	return h->alone && !gfs_withdrawn(h->fs, NULL) ? LIFE_ALONE_S : 0;
}

void
fuse_cache_open(const struct fuse_host *h, struct fnode *n,
    struct fuse_file_info *fi)
{
	fi->direct_io = !h->alone;
	fi->keep_cache = h->alone && !gfs_atime_due(n->ip); /* K3 */
	/* Nothing was written, and the kernel's own locks need no message. */
	fi->noflush = !h->locks && (fi->flags & O_ACCMODE) == O_RDONLY;
}

void
fuse_cache_opendir(const struct fuse_host *h, const struct fnode *n,
    struct fuse_file_info *fi)
{
	fi->direct_io = 0;
	fi->cache_readdir = h->alone;
	fi->keep_cache = h->alone && !gfs_atime_due(n->ip); /* K3 */
}

struct tell {
	struct fuse_out_header h;
	struct fuse_notify_inval_inode_out o;
};

static struct tell
inval_of(uint64_t node, int64_t off)
{
	struct tell t = { { .len = sizeof(t),
			      .error = FUSE_NOTIFY_INVAL_INODE },
		{ .ino = node, .off = off } };

	return t;
}

/* A directory can have several nodes. */
static struct fnode *
owed(struct fuse_host *h, uint64_t key)
{
	struct fnode *n = NULL;

	do
		n = fnode_like(h, key, n);
	while (n != NULL && !lent_owed(&n->lent));
	return n;
}

/*
 * T4 of lent.c.  Without pages the kernel never waits here.  While we do, the nodes
 * and the inode can go.
 */
static void
take_attributes(struct fuse_host *h, uint64_t key)
{
	struct fnode *n;
	bool again = false;
	int rc;

	while (!h->ended && (n = owed(h, key)) != NULL) {
		rc = fuse_lowlevel_notify_inval_inode(h->se, fnode_id(h, n), -1,
		    0);
		if (lent_taken(&n->lent, rc == -ENOENT))
			continue;
		if (!again)
			fuse_host_telling(h, true);
		again = true;
		env_sleep(h->env, AGAIN_US);
	}
	if (again)
		fuse_host_telling(h, false);
	n = NULL;
	while ((n = fnode_like(h, key, n)) != NULL)
		lent_end(&n->lent);
}

static void
lost(void *arg, struct ginode *ip)
{
	take_attributes(arg, fnode_key(ip));
}

static void
to_tell(struct fuse_host *h, struct fnode *n)
{
	if (!n->untold)
		TAILQ_INSERT_TAIL(&h->untold, n, tell);
	n->untold = true;
}

/* Others may do the same at the same time. */
static void
tell_all(struct fuse_host *h)
{
	struct fnode *n;

	while (!h->ended && (n = TAILQ_FIRST(&h->untold)) != NULL) {
		if (lent_owed(&n->lent)) {
			take_attributes(h, n->key);
			continue;
		}
		TAILQ_REMOVE(&h->untold, n, tell);
		n->untold = false;
	}
}

static void
named(void *arg, struct ginode *ip)
{
	struct fuse_host *h = arg;
	struct fnode *n = owed(h, fnode_key(ip));

	if (n != NULL)
		to_tell(h, n);
}

const struct gfs_loss fuse_cache_loss = { lost, named };

void
fuse_cache_renamed(struct fuse_host *h)
{
	tell_all(h);
}

static void
tell_crossed(void *arg)
{
	tell_all(arg);
}

void
fuse_cache_crossed(struct fuse_host *h, struct fnode *n)
{
	if (h->alone || h->ended)
		return;
	lent_crossed(&n->lent);
	to_tell(h, n);
	(void)env_spawn(h->env, tell_crossed, h, "tell");
}

void
fuse_cache_changed(struct fuse_host *h, struct fnode *n)
{
	/* Alone: if it does not know the node it will ask. */
	if (h->alone)
		(void)fuse_lowlevel_notify_inval_inode(h->se, fnode_id(h, n),
		    -1, 0);
	else
		take_attributes(h, n->key);
}

/*
 * The kernel writes the pages that were changed, which are requests to us, and
 * throws all of them away; so a helper thread waits, and one at most: requests
 * need helpers, too.
 */
static void
take_pages(struct fuse_host *h, uint64_t node)
{
	struct tell t = inval_of(node, 0);
	struct iobatch batch;

	while (h->taking)
		env_wait(h->env, &h->wq, UINT64_MAX);
	h->taking = true;
	iobatch_init(&batch);
	env_submit(h->env, fuse_session_fd(h->se), IO_TELL, 0, &t, sizeof(t),
	    &batch);
	(void)env_io_wait(h->env, &batch);
	h->taking = false;
	env_wake_all(h->env, &h->wq);
}

void
fuse_cache_collect(struct fuse_host *h, struct fnode *n)
{
	/* A mapping keeps the file open, and closing it brings the pages. */
	if (!h->alone || n->writers == 0)
		return;
	/* They are requests that are still to be read. */
	fuse_host_park(h, true);
	take_pages(h, fnode_id(h, n));
	fuse_host_park(h, false);
}

/* Those of all nodes, or of all that are open for writing. */
static void
take_all(struct fuse_host *h, bool writers, uint64_t deadline)
{
	struct fuse_nodes *ns = &h->nodes;
	uint64_t *ids = calloc(ns->nawake + ns->nasleep, sizeof(*ids));
	struct fnode *n;
	size_t count = 0, i;

	if (ids == NULL)
		return;
	TAILQ_FOREACH(n, &ns->awake, lru)
		if (!writers || n->writers > 0)
			ids[count++] = fnode_id(h, n);
	TAILQ_FOREACH(n, &ns->asleep, lru)
		if (!writers)
			ids[count++] = n->key;
	/* One that is forgotten meanwhile is not known to the kernel. */
	for (i = 0; i < count && env_now(h->env) < deadline; i++)
		take_pages(h, ids[i]);
	free(ids);
}

static void
finish(void *arg)
{
	struct fuse_host *h = arg;

	take_all(h, true, env_now(h->env) + FINISH_US);
	fuse_host_end(h);
}

void
fuse_cache_finish(struct fuse_host *h)
{
	if (h->finishing)
		return;
	h->finishing = true;
	if (!h->alone || !h->live || h->ended ||
	    env_spawn(h->env, finish, h, "finish") == NULL)
		fuse_host_end(h);
}

static void
forget_all(void *arg)
{
	take_all(arg, false, UINT64_MAX);
}

void
fuse_cache_withdrawn(struct fuse_host *h)
{
	if (h->alone && h->live && !h->ended)
		(void)env_spawn(h->env, forget_all, h, "forget");
}
