/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "libgfs/common/shutdown.h"
#include "fuse_shutdown.h"
#include "fuse_pages.h"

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

	if (h->ended || h->writers == 0)
		return 0;
	TAILQ_FOREACH(n, &h->nodes.awake, lru)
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
fuse_shutdown_start(struct fuse_host *h)
{
	static const struct gfs_mapped mapped = { count_dirty_holes,
		save_pages };

	return gfs_guard_mappings(h->fs, &mapped, h);
}
