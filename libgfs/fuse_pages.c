/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Takes pages back from the kernel, through the teller: on shared volumes when pages.c says
 * so, on others for K2 and K4 of fuse_cache.c.
 */

#include <errno.h>
#include <unistd.h>

#include "fuse_caller.h"
#include "fuse_req.h"
#include "trouble.h"

enum {
	NO_COPIES = 44, /* this minor version of FUSE came with Linux 6.16 */
	FINISH_US = 10000000,
	FINISH_ROUNDS = 60 /* programs that store all the time */
};

/* The kernel waits for requests that are still to be read. */
static int
drop(void *arg, uint64_t id, uint64_t off, uint64_t end)
{
	struct fuse_host *h = arg;

	return teller_drop(&h->teller, id, off, end);
}

static int
grow(void *arg, uint64_t id, uint64_t size, unsigned flags)
{
	struct fuse_host *h = arg;

	return teller_grow(&h->teller, id, size, flags);
}

static int
barrier(void *arg, uint64_t id)
{
	struct fuse_host *h = arg;

	return teller_barrier(&h->teller, id);
}

static bool
call_waits(void *arg)
{
	struct fuse_host *h = arg;
	uint64_t longest;

	return fuse_waits_long(&h->waits, &longest) > 0;
}

static enum pages_task
look_at_task(void *arg, uint32_t task, uint64_t *ran)
{
	const struct fuse_host *h = arg;
	char state = fuse_task_state(h->proc, task);

	if (state != 'R' && state != 'D')
		return state == '\0' ? TASK_UNSEEN : TASK_ASLEEP;
	*ran = fuse_task_ran(h->proc, task);
	return TASK_BUSY;
}

static void
settle(void *arg)
{
	fuse_host_settle(arg);
}

/* The mount does not end before such a fiber has. */
static void
works(void *arg, uint64_t id, bool begins)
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
	h->kernel = (struct pages_kernel){ .drop = drop,
		.grow = grow,
		.settle = settle,
		.barrier = conn->proto_minor < NO_COPIES ? barrier : NULL,
		.call_waits = call_waits,
		.task = look_at_task,
		.works = works,
		.page = (size_t)sysconf(_SC_PAGESIZE) };
	/* Else pages that are written stand behind fills that wait for other nodes. */
	conn->max_background = UINT16_MAX;
}

int
fuse_pages_open(struct fuse_host *h, struct fnode *n, bool writer)
{
	int error;

	if (h->alone || gfs_is_dir(n->ip))
		return 0;
	if (n->pages == NULL)
		n->pages = pages_new(h->env, n->ip, &h->kernel, h, n->key);
	if (n->pages == NULL)
		return ENOMEM;
	error = pages_opened(n->pages);
	return error == 0 && writer ? pages_open_writer(n->pages) : error;
}

bool
fuse_pages_recall(void *arg, struct ginode *ip)
{
	struct fnode *n = NULL;

	while ((n = fnode_like(arg, fnode_key(ip), n)) != NULL)
		if (n->ip == ip && n->pages != NULL)
			return pages_recall(n->pages);
	return false;
}

/* A mapping keeps the file open, and closing it brings the pages. */
void
fuse_pages_collect(struct fuse_host *h, struct fnode *n, bool locked)
{
	if (n->mappable == 0)
		return;
	if (n->pages != NULL) {
		(void)pages_collect(n->pages, locked);
		return;
	}
	(void)drop(h, n->key, 0, PAGES_END);
	/* Older kernels do not wait for the copies that they have sent before. */
	fuse_host_settle(h);
}

/* Of all nodes, or of all that are open for writing; NULL: no memory. */
static uint64_t *
list(const struct fuse_host *h, bool writers, size_t *count)
{
	const struct fuse_nodes *ns = &h->nodes;
	uint64_t *ids = calloc(ns->nawake + ns->nasleep, sizeof(*ids));
	const struct fnode *n;

	*count = 0;
	if (ids == NULL)
		return NULL;
	TAILQ_FOREACH(n, &ns->awake, lru)
		if (!writers || n->writers > 0)
			ids[(*count)++] = fnode_id(h, n);
	TAILQ_FOREACH(n, &ns->asleep, lru)
		if (!writers)
			ids[(*count)++] = n->key;
	return ids;
}

static void
collect_all(void *arg)
{
	struct fuse_host *h = arg;
	size_t count;
	uint64_t *ids = list(h, true, &count);
	struct fnode *n;

	for (size_t i = 0; i < count; i++) {
		n = fnode_of(h, ids[i]);
		if (n == NULL)
			continue;
		n->pins++;
		fuse_pages_collect(h, n, false);
		if (h->ended && (h->alone || pages_stored_to(n->pages)))
			trouble_report(h->fs, LM_LOST, gfs_ino(n->ip),
			    "the mount ended before the kernel had written its changed pages, if it had any");
		fnode_unpin(h, n);
	}
	free(ids);
	h->parked--;
	fuse_host_end(h);
	env_wake_all(h->env, &h->wq);
}

/* Waits for FINISH_US.  False: the mount has ended, or the collection stands still. */
static bool
goes_on(struct fuse_host *h)
{
	uint64_t deadline = env_now(h->env) + FINISH_US;
	uint64_t came = h->waits.came, longest;

	while (!h->ended && env_now(h->env) < deadline)
		env_wait(h->env, &h->wq, deadline);
	(void)fuse_waits_long(&h->waits, &longest);
	return !h->ended && h->waits.came != came && longest < FINISH_US / 2;
}

/* Large mappings take their time, but a page may wait for a node that hangs. */
static void
finish(void *arg)
{
	struct fuse_host *h = arg;

	if (!h->ended && env_spawn(h->env, collect_all, h, "collect") != NULL) {
		h->parked++;
		for (unsigned i = 0; i < FINISH_ROUNDS && goes_on(h); i++)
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
	    env_spawn(h->env, finish, h, "finish") == NULL)
		fuse_host_end(h);
}

/* One that is forgotten meanwhile is not known to the kernel. */
static void
forget_all(void *arg)
{
	struct fuse_host *h = arg;
	size_t count = 0;
	uint64_t *ids = h->ended ? NULL : list(h, false, &count);

	for (size_t i = 0; i < count && !h->ended; i++)
		(void)drop(h, ids[i], 0, PAGES_END);
	free(ids);
}

void
fuse_pages_withdrawn(struct fuse_host *h)
{
	if (h->alone && h->live && !h->ended)
		(void)env_spawn(h->env, forget_all, h, "forget");
}
