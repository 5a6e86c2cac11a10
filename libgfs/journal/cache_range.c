/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the block cache coherent with transfers that bypass it.  The caller
 * holds the file's glock, so that no fiber can dirty these blocks meanwhile.
 */

#include <errno.h>

#include "cache_int.h"

/* The first buffer from blkno on and before end, or NULL. */
static struct bh *
find_first_buffer(struct gfs *fs, uint64_t blkno, uint64_t end)
{
	struct bh *bh = NULL;

	while (bh == NULL && blkno < end)
		bh = cache_find(fs->cache, blkno++);
	return bh;
}

/* An idle buffer may remain from an earlier use of the block. */
static bool
has_other_use(const struct glock *gl, const struct bh *bh)
{
	return (bh->flags & BH_LRU) == 0 &&
	    (bh->gl != gl || (bh->flags & BH_DATA) == 0 || bh->bd != NULL);
}

int
cache_write_range(struct glock *gl, uint64_t blkno, uint64_t n)
{
	struct gfs *fs = gl->fs;
	uint64_t end = blkno + n;
	struct bh **v = NULL, *bh;
	size_t count = 0;
	int error = 0;

	while (error == 0 && (bh = find_first_buffer(fs, blkno, end)) != NULL) {
		blkno = bh->blkno + 1;
		if (has_other_use(gl, bh))
			error = EAGAIN;
		if (error != 0 || (bh->flags & BH_ORDERED) == 0)
			continue;
		if (v == NULL && (v = calloc(n, sizeof(struct bh *))) == NULL)
			return ENOMEM;
		cache_hold(bh);
		v[count++] = bh;
	}
	if (error == 0 && count > 0)
		error = cache_writeback(fs, v, count);
	while (count > 0)
		cache_put(v[--count]);
	free(v);
	return error;
}

void
cache_drop_range(struct gfs *fs, uint64_t blkno, uint64_t n)
{
	uint64_t end = blkno + n;
	struct bh *bh;

	while ((bh = find_first_buffer(fs, blkno, end)) != NULL) {
		blkno = bh->blkno + 1;
		/* A read in flight may bring the old bytes, so it goes too. */
		if (bh->bd == NULL && (bh->flags & BH_ORDERED) == 0)
			cache_detach(bh);
	}
}
