/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "ending.h"
#include "fuse_ending.h"
#include "fuse_pages.h"

/* The blocks of a file include its metadata, which may hide some holes. */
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
holes(void *arg)
{
	struct fuse_ending *e = arg;
	const struct fuse_host *h = e->host;
	const struct fnode *n;
	uint64_t sum = 0;
	bool writers = false;

	if (h->ended || e->no_writers == h->nopened)
		return 0;
	TAILQ_FOREACH(n, &h->nodes.awake, lru) {
		writers |= n->writers > 0;
		if (pages_stored_to(n->pages))
			sum += holes_of(n->ip);
	}
	if (!writers)
		e->no_writers = h->nopened;
	return sum;
}

/* The list changes while a file is collected; NULL: no memory. */
static uint64_t *
mapped_ids(const struct fuse_host *h, size_t *count)
{
	uint64_t *ids = calloc(h->nodes.nawake + 1, sizeof(*ids));
	const struct fnode *n;

	*count = 0;
	TAILQ_FOREACH(n, &h->nodes.awake, lru)
		if (ids != NULL && pages_stored_to(n->pages))
			ids[(*count)++] = fnode_id(h, n);
	return ids;
}

/* It counts as parked, so that fuse_host_stop() waits for it. */
static void
save(void *arg)
{
	struct fuse_host *h = ((struct fuse_ending *)arg)->host;
	struct fnode *n;
	uint64_t *ids;
	size_t count;

	if (h->ended)
		return;
	ids = mapped_ids(h, &count);
	h->parked++;
	for (size_t i = 0; i < count && !h->ended; i++) {
		n = fnode_of(h, ids[i]);
		if (n == NULL)
			continue;
		n->pins++;
		fuse_pages_collect(h, n, false);
		fnode_unpin(h, n);
	}
	free(ids);
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

int
fuse_ending_start(struct fuse_ending *e, struct fuse_host *h)
{
	static const struct gfs_mapped mapped = { holes, save };

	e->host = h;
	return gfs_guard_mappings(h->fs, &mapped, e);
}
