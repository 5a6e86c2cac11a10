/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Writes back and drops the kernel's pages through the notifier: for
 * mmap_lease.c on shared volumes, for fuse_cache.2 and fuse_cache.4 on local
 * ones.
 */

#include <errno.h>
#include <unistd.h>

#include "fuse_caller.h"
#include "fuse_probe.h"
#include "fuse_req.h"
#include "fuse_task.h"
#include "libgfs/glock/fault_report.h"
#include "libgfs/volume/shutdown.h"

enum {
	NO_COPIES = 44, /* FUSE minor version of Linux 6.16 */
	FINISH_US = 10000000,
	FINISH_ROUNDS = 60, /* limit, if programs keep storing */
	WIDTH = 16,	    /* initial number of parallel files */
	WIDTH_MAX = 1024,   /* each needs a notifier thread */
	WIDEN_US = 100000,
	UNSENT_US = 2000000
};

/* A writeback of all mapped files. */
struct collection {
	struct fuse_host *host;
	uint64_t *ids;
	size_t begun, running;
	struct waitq wq;
	bool last; /* the mount stops afterwards */
};

static int
drop_pages(void *arg, uint64_t id, uint64_t off, uint64_t end)
{
	struct fuse_host *h = arg;

	return notifier_drop(&h->teller, id, off, end);
}

static int
drop_unlocked(void *arg, uint64_t id, uint64_t off, uint64_t end)
{
	struct fuse_host *h = arg;

	return notifier_drop_unlocked(&h->teller, id, off, end);
}

static int
grow_file(void *arg, uint64_t id, uint64_t size, unsigned flags)
{
	struct fuse_host *h = arg;

	return notifier_grow(&h->teller, id, size, flags);
}

static int
pass_barrier(void *arg, uint64_t id)
{
	struct fuse_host *h = arg;

	return notifier_barrier(&h->teller, id);
}

static int
open_probe(void *arg, uint64_t id, int *fd)
{
	return probe_open(arg, fnode_of(arg, id), fd);
}

static int
stat_probe(void *arg, int fd, bool sync, struct stat *st)
{
	return probe_stat(arg, fd, sync, st);
}

static void
close_probe(void *arg, int fd)
{
	probe_close(arg, fd);
}

static bool
call_waits(void *arg)
{
	struct fuse_host *h = arg;
	uint64_t longest;

	return fuse_waits_long(&h->waits, &longest) > 0;
}

/*
 * Read-ahead can fail, but the request does not identify it.  A task that waits
 * for a request of its own sleeps interruptibly until it has sent
 * FUSE_INTERRUPT.  A task that reads ahead sleeps uninterruptibly, or runs on.
 *
 * Without that evidence, the first fill of an open file can fail: sendfile(2)
 * begins with read-ahead, and the kernel repeats a page fault once.
 */
static bool
may_refuse(void *arg)
{
	const struct fuse_caller *c = env_caller();
	struct fuse_host *h = arg;
	struct task_watch w = { c->task, .step = STEP_AWAIT_PAGE };
	enum task_state state;

	while ((state = fuse_poll_task(h, &w)) == TASK_RUNNABLE)
		env_sleep(h->env, TASK_POLL_US);
	if (state == TASK_UNSEEN || state == TASK_COMPUTES)
		return c->first_fill;
	if (state != TASK_BUSY)
		return false;
	fuse_host_settle(h);
	return !fuse_waits_self(&h->waits)->interrupted;
}

static void
settle_host(void *arg)
{
	fuse_host_settle(arg);
}

/* Keeps the node and the mount alive while a fiber of the lease runs. */
static void
pin_node(void *arg, uint64_t id, bool begins)
{
	struct fuse_host *h = arg;
	struct fnode *n = fnode_of(h, id);

	if (begins) {
		n->pins++;
		h->parked++;
		return;
	}
	fnode_unpin(h, n);
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

void
fuse_pages_init(struct fuse_host *h, struct fuse_conn_info *conn)
{
	h->kernel = (struct mmap_lease_kernel){ .drop = drop_pages,
		.drop_unlocked = drop_unlocked,
		.grow = grow_file,
		.settle = settle_host,
		.barrier = conn->proto_minor < NO_COPIES ? pass_barrier : NULL,
		.call_waits = call_waits,
		.may_refuse = may_refuse,
		.task = task_read_proc,
		.pin = pin_node,
		.open = open_probe,
		.stat = stat_probe,
		.close = close_probe,
		.raise_check = &h->raise_check,
		.background = h->background,
		.page = (size_t)sysconf(_SC_PAGESIZE) };
	/*
	 * Otherwise a few blocked requests would stall the pages of all files.
	 */
	conn->max_background = UINT16_MAX;
}

int
fuse_pages_open(struct fuse_host *h, struct fnode *n, bool writer,
    enum mmap_lease_writer kind)
{
	const struct fuse_caller *c = env_caller();
	int error;

	if (h->alone || gfs_is_dir(n->ip))
		return 0;
	if (n->pages == NULL)
		n->pages = mmap_lease_new(h->env, n->ip, &h->kernel, h, n->key);
	if (n->pages == NULL)
		return ENOMEM;
	mmap_lease_task_returned(n->pages, c->task);
	error = mmap_lease_opened(n->pages);
	if (error == 0 && writer)
		error = mmap_lease_open_writer(n->pages, kind);
	return error;
}

/*
 * A writer that is killed takes its unread request back, and newer kernels
 * leave the copied bytes in valid pages.  No request names that file.
 */
void
fuse_pages_drop_unsent(struct fuse_host *h, struct fnode *n, uint64_t fh)
{
	uint32_t cancelled;

	if (!is_cached_writer(fh))
		return;
	cancelled = fuse_host_count_cancelled(h);
	if (cancelled == n->cancelled)
		return;
	/* A page may wait for a fence or a thaw; the drop then ends later. */
	notifier_drop_file(&h->teller, n->key, env_now(h->env) + UNSENT_US);
	n->cancelled = cancelled;
}

int
fuse_pages_getattr(struct fuse_host *h, struct ginode *ip, struct stat *st)
{
	const struct fuse_caller *c = env_caller();

	if (probe_sent(h, c->task))
		return gfs_getattr(ip, st);
	return mmap_lease_getattr(ip, st);
}

bool
fuse_pages_recall(void *arg, struct ginode *ip)
{
	struct fnode *n = NULL;

	while ((n = fnode_next_twin(arg, fnode_key(ip), n)) != NULL)
		if (n->ip == ip && n->pages != NULL)
			return mmap_lease_recall(n->pages);
	return false;
}

int
fuse_pages_write_back(struct fuse_host *h, struct fnode *n, const void *buf,
    size_t len, uint64_t off)
{
	int error;

	n->writing++;
	error = n->pages != NULL ?
	    mmap_lease_write_back(n->pages, buf, len, off) :
	    gfs_write_back(n->ip, buf, len, off);
	n->writing--;
	n->written++;
	h->collected += n->collectors > 0;
	return error;
}

/* mmap_lease.5 on a local volume.  Finishing one copy may release the next. */
static void
await_copies(struct fuse_host *h, const struct fnode *n, bool locked)
{
	unsigned seen;

	if (!locked)
		(void)pass_barrier(h, n->key);
	do {
		while (n->writing > 0 && !env_stopped())
			env_wait(h->env, &h->wq, UINT64_MAX);
		seen = n->written;
		fuse_host_settle(h);
	} while ((n->writing > 0 || n->written != seen) && !env_stopped());
}

/* Only open files matter: a mapping keeps a file open, and close flushes it. */
void
fuse_pages_collect(struct fuse_host *h, struct fnode *n, bool locked)
{
	if (n->mappable == 0)
		return;
	if (n->pages != NULL) {
		(void)mmap_lease_collect(n->pages, locked);
		return;
	}
	(void)drop_pages(h, n->key, 0, MMAP_LEASE_END);
	if (h->kernel.barrier != NULL)
		await_copies(h, n, locked);
}

static bool
may_have_stores(const struct fuse_host *h, const struct fnode *n)
{
	return n->mappable > 0 &&
	    (h->alone || mmap_lease_may_be_dirty(n->pages));
}

/* The ids of all nodes, or of those that may be dirty.  NULL: no memory. */
static uint64_t *
list_node_ids(const struct fuse_host *h, bool stored, size_t *count)
{
	const struct fuse_nodes *ns = &h->nodes;
	uint64_t *ids = calloc(ns->nawake + ns->nasleep, sizeof(*ids));
	const struct fnode *n;

	*count = 0;
	if (ids == NULL)
		return NULL;
	if (stored) {
		LIST_FOREACH(n, &ns->writable, writable)
			if (may_have_stores(h, n))
				ids[(*count)++] = fnode_id(h, n);
		return ids;
	}
	TAILQ_FOREACH(n, &ns->awake, lru)
		ids[(*count)++] = fnode_id(h, n);
	TAILQ_FOREACH(n, &ns->asleep, lru)
		ids[(*count)++] = n->key;
	return ids;
}

static void
collect_next(void *arg)
{
	struct collection *c = arg;
	struct fuse_host *h = c->host;
	struct fnode *n = fnode_of(h, c->ids[c->begun++]);

	if (n != NULL && may_have_stores(h, n)) {
		n->pins++;
		n->collectors++;
		fuse_pages_collect(h, n, false);
		n->collectors--;
		if (c->last && h->ended && may_have_stores(h, n))
			fault_report(h->fs, LM_LOST, gfs_ino(n->ip),
			    "the mount stopped before the kernel could write "
			    "back any dirty pages");
		fnode_unpin(h, n);
	}
	h->collected++;
	c->running--;
	env_wake_all(h->env, &c->wq);
}

/*
 * The parallelism grows, so that files blocked by a hung node stall no others.
 */
static void
collect_all(struct fuse_host *h, bool last)
{
	struct collection c = { .host = h, .last = last };
	size_t count, width = WIDTH;

	c.ids = list_node_ids(h, true, &count);
	waitq_init(&c.wq);
	for (size_t i = 0; i < count; i++) {
		while (c.running >= width)
			if (env_wait(h->env, &c.wq,
				env_now(h->env) + WIDEN_US) == ETIMEDOUT)
				width = MIN(width + WIDTH, (size_t)WIDTH_MAX);
		c.running++;
		if (env_spawn(h->env, collect_next, &c, "collect") == NULL)
			collect_next(&c);
	}
	while (c.running > 0)
		env_wait(h->env, &c.wq, UINT64_MAX);
	free(c.ids);
}

void
fuse_pages_save(struct fuse_host *h)
{
	if (h->ended)
		return;
	h->parked++;
	collect_all(h, false);
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

static void
collect_and_end(void *arg)
{
	struct fuse_host *h = arg;

	collect_all(h, true);
	h->parked--;
	fuse_host_end(h);
	env_wake_all(h->env, &h->wq);
}

/* Waits FINISH_US.  False if the mount has stopped or writeback has stalled. */
static bool
makes_progress(struct fuse_host *h)
{
	uint64_t deadline = env_now(h->env) + FINISH_US, seen = h->collected;

	while (!h->ended && env_now(h->env) < deadline)
		env_wait(h->env, &h->wq, deadline);
	return !h->ended && h->collected != seen;
}

/*
 * Waits while writeback makes progress: a page may be blocked by a hung node.
 */
static void
finish_writeback(void *arg)
{
	struct fuse_host *h = arg;

	if (!h->ended &&
	    env_spawn(h->env, collect_and_end, h, "collect all") != NULL) {
		h->parked++;
		for (unsigned i = 0; i < FINISH_ROUNDS && makes_progress(h);
		     i++)
			continue;
	}
	fuse_host_end(h);
}

void
fuse_pages_finish(struct fuse_host *h)
{
	if (h->finishing)
		return;
	h->finishing = true;
	if (!h->live || h->ended ||
	    env_spawn(h->env, finish_writeback, h, "finish") == NULL)
		fuse_host_end(h);
}

/* fuse_cache.4.  A node that is freed meanwhile has nothing cached. */
static void
drop_all(void *arg)
{
	struct fuse_host *h = arg;
	size_t count = 0;
	uint64_t *ids = h->ended ? NULL : list_node_ids(h, false, &count);

	for (size_t i = 0; i < count && !h->ended; i++)
		(void)drop_pages(h, ids[i], 0, MMAP_LEASE_END);
	free(ids);
}

void
fuse_pages_withdrawn(struct fuse_host *h)
{
	if (h->alone && h->live && !h->ended)
		(void)env_spawn(h->env, drop_all, h, "forget");
}

/* An estimate with a margin: st_blocks includes metadata, which hides holes. */
static uint64_t
holes_of(const struct ginode *ip)
{
	uint64_t size, holes;
	struct stat st;

	gfs_peek(ip, &st);
	size = (uint64_t)st.st_size;
	holes = size - MIN((uint64_t)st.st_blocks * 512, size);
	return MIN(holes + size / 64, (uint64_t)UINT32_MAX) + 65536;
}

static uint64_t
count_dirty_holes(void *arg)
{
	const struct fuse_host *h = arg;
	const struct fnode *n;
	uint64_t sum = 0;

	if (h->ended)
		return 0;
	LIST_FOREACH(n, &h->nodes.writable, writable)
		if (mmap_lease_may_be_dirty(n->pages))
			sum += holes_of(n->ip);
	return sum;
}

static void
save_pages(void *arg)
{
	fuse_pages_save(arg);
}

int
fuse_pages_guard(struct fuse_host *h)
{
	static const struct gfs_mapped mapped = { count_dirty_holes,
		save_pages };

	return gfs_guard_mappings(h->fs, &mapped, h);
}
