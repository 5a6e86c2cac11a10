/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A pool of buffers of the largest request's size.  The data of a buffer begins
 * at a page, so the device can transfer it in place; the header of a WRITE
 * request lies before it.  Each buffer is a mapping of its own: only the pages
 * in use take memory, and freeing returns them to the system.
 *
 * A buffer that has carried a large transfer is replaced by one in a huge page.
 * The kernel pins that faster, and a device needs one segment for it instead of
 * 256, so the block layer does not split the request.
 */

#include <sys/mman.h>

#include "fuse_buffer.h"
#include "libgfs/env/slab.h"

enum {
	/* The page behind the data is for requests with a longer header. */
	MAPPED = BUFFER_HEAD + BUFFER_DATA + BUFFER_HEAD,
	SMALL = 32 << 10, /* bytes: so little data wastes a buffer */
	SMALL_DEPTH = 34, /* a usual queue of small transfers */
	HUGE_SHARE = 8	  /* one in so many of the pool's buffers may be huge */
};

struct idle_buffer {
	SLIST_ENTRY(idle_buffer) entry;
};

static void *
take_idle(struct fuse_buffers *p)
{
	struct idle_buffer *b = SLIST_FIRST(&p->idle);

	SLIST_REMOVE_HEAD(&p->idle, entry);
	p->nidle--;
	p->unused = MIN(p->unused, p->nidle);
	return b;
}

void *
fuse_buffer_get(struct fuse_buffers *p)
{
	char *map;

	if (p->nidle > 0) {
		p->nlent++;
		return take_idle(p);
	}
	map = mmap(NULL, MAPPED, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (map == MAP_FAILED)
		return NULL;
	p->nlent++;
	return map + BUFFER_HEAD;
}

/* The first byte of the mapping; no request's header reaches it. */
static bool *
is_huge(void *data)
{
	return (bool *)((char *)data - BUFFER_HEAD);
}

static void
unmap_buffer(struct fuse_buffers *p, void *data)
{
	bool huge = *is_huge(data);

	p->nhuge -= huge;
	(void)munmap((char *)data - BUFFER_HEAD, huge ? SLAB_SIZE : MAPPED);
}

/* Returns the buffer itself if there is no memory for its replacement. */
static void *
make_huge(struct fuse_buffers *p, void *data)
{
	uint8_t *map = slab_map();

	if (map == NULL)
		return data;
	unmap_buffer(p, data);
	*is_huge(map + BUFFER_HEAD) = true;
	p->nhuge++;
	return map + BUFFER_HEAD;
}

void
fuse_buffer_put(struct fuse_buffers *p, void *data, size_t used)
{
	struct idle_buffer *b = data;

	p->nlent--;
	if (p->nidle > 0 && p->nidle + p->nlent >= p->max) {
		unmap_buffer(p, data);
		return;
	}
	if (used >= BUFFER_LARGE && !*is_huge(data) &&
	    p->nhuge < p->max / HUGE_SHARE)
		b = make_huge(p, data);
	SLIST_INSERT_HEAD(&p->idle, b, entry);
	p->nidle++;
}

unsigned
fuse_buffers_limit(const struct fuse_buffers *p, size_t len)
{
	return len > SMALL ? p->max : MIN(p->max, (unsigned)SMALL_DEPTH);
}

void
fuse_buffers_trim(struct fuse_buffers *p)
{
	for (unsigned n = p->unused; n > 0 && p->nidle > BUFFERS_KEPT; n--)
		unmap_buffer(p, take_idle(p));
	p->unused = p->nidle;
}

void
fuse_buffers_free(struct fuse_buffers *p)
{
	while (p->nidle > 0)
		unmap_buffer(p, take_idle(p));
}
