/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the writes of a lock's owner ahead of the calls of the next owner.  A
 * program can unlock, close or exit while its asynchronous writes, or those of
 * its other threads, wait in the mount.  Requests are read in the order in
 * which they were sent, but do not finish in that order.  Here a write is a
 * WRITE, a truncation, a fallocate(2) or a copy, from its arrival to its reply.
 * Writeback is no write: mmap_lease.c keeps mappings coherent.
 *
 * fuse_order.1  A request waits for earlier WRITEs to the same bytes
 *     (fuse_file.c).  This serves the locks that the kernel keeps, of which the
 *     mount learns nothing.
 * fuse_order.2  A cluster lock is released or weakened only after the earlier
 *     writes of the requesting process, to any file, and after those through
 *     the same open file (fuse_locks.c).  An unknown process may be any.  The
 *     kernel's lock owner cannot replace the process: an OFD lock has another
 *     number than the writes, and the next process often inherits the number of
 *     one that has exited.
 * fuse_order.3  An open file's locks belong to all processes that share it, but
 *     RELEASE names none.  So a FLUSH counts as a write through that open file
 *     until the writes of its process have finished.
 * fuse_order.4  Requests wait only for earlier ones, so there is no cycle.
 * fuse_order.5  A WRITE whose size is announced in the background counts as a
 *     write of no bytes until that has finished (size_watch.10).  One WRITE
 *     stands for the later ones of its process, open file and round.
 */

#include <linux/fuse.h>

#include "libgfs/ops/size_watch.h"
#include "fuse_caller.h"
#include "fuse_task.h"

enum {
	COPY_FILE_RANGE_64 = 53, /* an opcode of Linux 6.18 */
	SEARCH_MAX = 1024,  /* behind more writes, a request waits regardless */
	LINGERING_MAX = 256 /* fuse_order.5; each has a fiber */
};

/* fuse_order.5 */
struct lingering {
	struct fuse_turn turn;
	struct fuse_host *host;
	struct fnode *node;
};

static int
compare_turns(const struct fuse_turn *a, const struct fuse_turn *b)
{
	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	return (a->number > b->number) - (a->number < b->number);
}

RB_GENERATE_INTERNAL(fuse_turns, fuse_turn, entry, compare_turns, UNUSED static)

/* True for a write. */
static bool
parse_request(struct fuse_turn *t, const void *msg, size_t len)
{
	struct {
		struct fuse_in_header h;
		union {
			struct fuse_write_in write;
			struct fuse_setattr_in setattr;
			struct fuse_fallocate_in fallocate;
			struct fuse_copy_file_range_in copy;
			struct fuse_flush_in flush;
			struct fuse_release_in release;
			struct fuse_lk_in lock;
		};
	} in = { 0 };

	memcpy(&in, msg, MIN(len, sizeof(in)));
	t->node = in.h.nodeid;
	t->task = in.h.pid;
	switch (in.h.opcode) {
	case FUSE_WRITE:
		t->fh = in.write.fh;
		t->off = in.write.offset;
		t->end = t->off + in.write.size;
		return (in.write.write_flags & FUSE_WRITE_CACHE) == 0;
	case FUSE_SETATTR:
		t->fh = in.setattr.fh;
		return (in.setattr.valid & FATTR_SIZE) != 0;
	case FUSE_FALLOCATE:
		t->fh = in.fallocate.fh;
		return true;
	case FUSE_COPY_FILE_RANGE:
	case COPY_FILE_RANGE_64:
		t->node = in.copy.nodeid_out;
		t->fh = in.copy.fh_out;
		return true;
	case FUSE_FLUSH:
		t->fh = in.flush.fh;
		return false;
	case FUSE_RELEASE:
		t->fh = in.release.fh;
		return false;
	case FUSE_SETLK:
	case FUSE_SETLKW:
		t->fh = in.lock.fh;
		return false;
	default:
		return false;
	}
}

/* The process is found now, since the thread may exit before the write ends. */
static void
list_write(struct fuse_host *h, struct fuse_turn *t)
{
	if (h->locks && t->process == 0)
		t->process = task_identify(h, t->task)->process;
	t->listed = true;
	RB_INSERT(fuse_turns, &h->order.writes, t);
}

void
fuse_order_add(struct fuse_host *h, struct fuse_turn *t, const void *msg,
    size_t len)
{
	*t = (struct fuse_turn){ .number = ++h->order.arrivals };
	waitq_init(&t->wq);
	if (!parse_request(t, msg, len))
		return;
	t->arrived = env_now(h->env);
	list_write(h, t);
}

void
fuse_order_remove(struct fuse_host *h, struct fuse_turn *t)
{
	if (!t->listed)
		return;
	t->listed = false;
	RB_REMOVE(fuse_turns, &h->order.writes, t);
	env_wake_all(h->env, &t->wq);
}

static struct fuse_turn *
current_turn(void)
{
	const struct fuse_caller *c = env_caller();

	return c->turn;
}

/* Returns the latest, so that a write's end wakes only the next in a chain. */
struct fuse_turn *
fuse_order_overlapping(struct fuse_host *h, uint64_t node, uint64_t off,
    uint64_t len)
{
	struct fuse_turn key = { .node = node,
		.number = current_turn()->number };
	struct fuse_turn *w = RB_NFIND(fuse_turns, &h->order.writes, &key);
	uint64_t end = off + MIN(len, UINT64_MAX - off);

	w = w != NULL ? RB_PREV(fuse_turns, &h->order.writes, w) :
			RB_MAX(fuse_turns, &h->order.writes);
	for (unsigned seen = 0; w != NULL && w->node == node; seen++) {
		if ((w->off < end && off < w->end) ||
		    (seen >= SEARCH_MAX && w->end > 0))
			return w;
		w = RB_PREV(fuse_turns, &h->order.writes, w);
	}
	return NULL;
}

/* fuse_order.2 */
static bool
may_share_process(const struct fuse_turn *a, const struct fuse_turn *b)
{
	return a->process == 0 || b->process == 0 || a->process == b->process;
}

struct fuse_turn *
fuse_order_own(struct fuse_host *h, unsigned mask)
{
	struct fuse_turn *t = current_turn(), *w;

	if (t->process == 0 && !RB_EMPTY(&h->order.writes))
		t->process = task_identify(h, t->task)->process;
	RB_FOREACH_REVERSE(w, fuse_turns, &h->order.writes) {
		if (w->number >= t->number) /* fuse_order.4 */
			continue;
		if (((mask & OWN_FILE) != 0 && w->fh == t->fh) ||
		    ((mask & OWN_PROCESS) != 0 && may_share_process(w, t)))
			return w;
	}
	return NULL;
}

void
fuse_order_wait(struct fuse_host *h, struct fuse_turn *write)
{
	h->order.waiters++;
	(void)env_wait(h->env, &write->wq, env_now(h->env) + ORDER_POLL_US);
	h->order.waiters--;
}

struct fuse_turn *
fuse_order_hold(struct fuse_host *h)
{
	struct fuse_turn *t = current_turn();

	list_write(h, t);
	return t;
}

static void
linger_main(void *arg)
{
	struct lingering *l = arg;
	struct fuse_host *h = l->host;

	size_watch_outlast(l->node->ip, l->turn.round);
	fuse_order_remove(h, &l->turn);
	h->order.lingering--;
	h->kernel.pin(h, l->node->key, false);
	free(l);
}

bool
fuse_order_linger(struct fuse_host *h, struct fnode *n)
{
	struct fuse_turn *t = current_turn(), *w = t;
	uint64_t round = size_watch_owed(n->ip);
	struct lingering *l;

	if (round == 0)
		return true;
	while ((w = RB_PREV(fuse_turns, &h->order.writes, w)) != NULL &&
	    w->node == t->node)
		if (w->round == round && w->fh == t->fh &&
		    w->process == t->process)
			return true;
	l = h->order.lingering < LINGERING_MAX ? malloc(sizeof(*l)) : NULL;
	if (l == NULL || env_spawn(h->env, linger_main, l, "linger") == NULL) {
		free(l);
		return false;
	}
	h->order.lingering++;
	h->kernel.pin(h, n->key, true);
	fuse_order_remove(h, t);
	*l = (struct lingering){ *t, h, n };
	l->turn.round = round;
	l->turn.off = l->turn.end = 0;
	waitq_init(&l->turn.wq);
	list_write(h, &l->turn);
	return true;
}
