/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * glibc's malloc(3) defers work to later calls: after half a million locks were
 * freed in random order, each call took 4 ms, and querying or trimming the heap
 * 200 ms.  jemalloc(3) purges in proportion to the free memory: 15 ms there.
 *
 * We map regions of 1 MB and divide them into runs of pages.  A run is one
 * large block, or a slab: small blocks of one size with a bitmap.  Free blocks
 * are never written.  The few blocks too large for a region get their own
 * mappings.
 *
 * heap.1  Each call, including heap_trim(), does a bounded amount of work.
 * heap.2  A region is in the bin for its longest free run.
 * heap.3  A slab is on the list for its size while it has a free block.
 * heap.4  A block that is freed was allocated, and is not free already.
 */

#include <sys/mman.h>
#include <sys/single_threaded.h>

#include <errno.h>
#include <malloc.h>
#include <pthread.h>

#include "base/compat_linux.h"
#include "heap.h"

/* The sanitizers have their own allocator. */
#ifndef SANITIZED

#define REGION	      ((size_t)1 << 20)
#define PAGE	      ((size_t)4096)
#define ALIGN	      ((size_t)16)
#define SMALL_MAX     ((size_t)4096)
#define LARGE_MAX     ((size_t)128 * PAGE)
#define OWN_UNIT      ((size_t)65536) /* the largest page size */
#define SLAB_BLOCK(s) ((uint8_t *)(s) + SLAB_HEAD)

enum {
	PAGES = REGION / PAGE,
	SLAB_PAGES = 16,
	SLAB_WORDS = 64,
	SIZES = 32,
	BINS = 9,  /* bin n: 2^(n-1) free pages or more; bin 0: none */
	SCANS = 64 /* regions per heap_trim() */
};

struct region {
	TAILQ_ENTRY(region) entry; /* in its bin */
	TAILQ_ENTRY(region) all;
	unsigned bin;
	size_t own; /* size of a single-block mapping, or 0 */
	uint64_t taken[PAGES / 64];
	uint64_t dirty[PAGES / 64]; /* may be resident and nonzero */
	uint16_t len[PAGES];	    /* of the run that starts here */
	uint8_t from[PAGES];	    /* first page of this page's run */
	bool slab[PAGES];	    /* the run is a slab */
};

struct slab {
	TAILQ_ENTRY(slab) entry;
	uint32_t kind;
	uint32_t size, n, left;
	uint32_t first; /* first word that may have a free block */
	uint64_t free[SLAB_WORDS];
};

#define SLAB_HEAD ((sizeof(struct slab) + ALIGN - 1) & ~(ALIGN - 1))

TAILQ_HEAD(region_list, region);
TAILQ_HEAD(slab_list, slab);

static struct heap {
	bool begun;
	struct region_list bins[BINS];
	struct region_list all;
	struct region *next; /* where heap_trim() continues */
	struct slab_list slabs[SIZES];
	uint8_t *lowest; /* the next region is mapped below this */
	struct heap_stats stats;
} heap;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* The daemon has no threads, but a library may start one. */
static bool
lock_heap(void)
{
	bool alone = __libc_single_threaded != 0;
	unsigned i;

	if (!alone)
		pthread_mutex_lock(&mutex);
	if (heap.begun)
		return alone;
	heap.begun = true;
	TAILQ_INIT(&heap.all);
	for (i = 0; i < BINS; i++)
		TAILQ_INIT(&heap.bins[i]);
	for (i = 0; i < SIZES; i++)
		TAILQ_INIT(&heap.slabs[i]);
	return alone;
}

static void
unlock_heap(bool alone)
{
	if (!alone)
		pthread_mutex_unlock(&mutex);
}

static bool
has_bit(const uint64_t *map, unsigned i)
{
	return (map[i / 64] >> i % 64 & 1) != 0;
}

/* The first page from i on whose bit equals want; PAGES if none. */
static unsigned
next_page(const uint64_t *taken, unsigned i, bool want)
{
	uint64_t word;

	while (i < PAGES) {
		word = (want ? taken[i / 64] : ~taken[i / 64]) >> i % 64;
		if (word != 0)
			return i + (unsigned)__builtin_ctzll(word);
		i = (i / 64 + 1) * 64;
	}
	return PAGES;
}

/* Finds the first free run of n pages, and the length of the longest. */
static unsigned
find_run(const struct region *r, unsigned n, unsigned *longest)
{
	unsigned at, end, found = PAGES;

	*longest = 0;
	for (end = 0; (at = next_page(r->taken, end, false)) < PAGES;) {
		end = next_page(r->taken, at, true);
		if (found == PAGES && end - at >= n)
			found = at;
		*longest = MAX(*longest, end - at);
	}
	return found;
}

/* heap.2.  Bins are powers of two. */
static unsigned
bin_of(unsigned pages)
{
	return pages == 0 ? 0 : 32 - (unsigned)__builtin_clz(pages);
}

static void
list_region(struct region *r, bool is_new)
{
	unsigned longest, bin;

	(void)find_run(r, PAGES, &longest);
	bin = MIN(bin_of(longest), (unsigned)BINS - 1);
	if (!is_new && bin == r->bin)
		return;
	if (!is_new)
		TAILQ_REMOVE(&heap.bins[r->bin], r, entry);
	r->bin = bin;
	TAILQ_INSERT_TAIL(&heap.bins[bin], r, entry);
}

/* Maps memory aligned to REGION; the address hint usually achieves that. */
static void *
map_aligned(size_t bytes)
{
	const int prot = PROT_READ | PROT_WRITE;
	const int flags = MAP_PRIVATE | MAP_ANONYMOUS;
	uint8_t *p, *fits;
	size_t before;

	p = mmap(heap.lowest == NULL ? NULL : heap.lowest - bytes, bytes, prot,
	    flags, -1, 0);
	if (p != MAP_FAILED && (uintptr_t)p % REGION != 0) {
		(void)munmap(p, bytes);
		p = mmap(NULL, bytes + REGION, prot, flags, -1, 0);
		if (p == MAP_FAILED)
			return NULL;
		before = (REGION - (uintptr_t)p % REGION) % REGION;
		fits = p + before;
		if (before > 0)
			(void)munmap(p, before);
		(void)munmap(fits + bytes, REGION - before);
		p = fits;
	}
	if (p == MAP_FAILED)
		return NULL;
	heap.lowest = p;
	heap.stats.mapped += bytes;
	return p;
}

static void
unmap_region(struct region *r, size_t bytes)
{
	heap.stats.mapped -= bytes;
	(void)munmap(r, bytes);
}

static struct region *
region_new(void)
{
	struct region *r = map_aligned(REGION);

	if (r == NULL)
		return NULL;
	r->taken[0] = 1; /* this structure */
	list_region(r, true);
	TAILQ_INSERT_TAIL(&heap.all, r, all);
	return r;
}

static void
region_free(struct region *r)
{
	TAILQ_REMOVE(&heap.bins[r->bin], r, entry);
	TAILQ_REMOVE(&heap.all, r, all);
	unmap_region(r, REGION);
}

/* Prefers the fullest regions, so that others become empty. */
static struct region *
region_with(unsigned pages)
{
	struct region *r = NULL;
	unsigned bin = bin_of(pages), longest;

	/* In the bin of this size, try only the first region. */
	r = TAILQ_FIRST(&heap.bins[bin]);
	if (r != NULL && find_run(r, pages, &longest) < PAGES)
		return r;
	while (++bin < BINS)
		if ((r = TAILQ_FIRST(&heap.bins[bin])) != NULL)
			return r;
	return region_new();
}

/* *dirty: the run may contain nonzero bytes. */
static void *
run_new(unsigned n, bool slab, bool *dirty)
{
	struct region *r = region_with(n);
	unsigned at, i, longest;

	if (r == NULL)
		return NULL;
	at = find_run(r, n, &longest);
	ASSERT(at < PAGES);
	*dirty = false;
	for (i = at; i < at + n; i++) {
		if (has_bit(r->dirty, i)) {
			*dirty = true;
			heap.stats.idle -= PAGE;
		}
		r->taken[i / 64] |= UINT64_C(1) << i % 64;
		r->dirty[i / 64] |= UINT64_C(1) << i % 64;
		r->from[i] = (uint8_t)at;
	}
	r->len[at] = (uint16_t)n;
	r->slab[at] = slab;
	list_region(r, false);
	return (uint8_t *)r + at * PAGE;
}

static void
run_free(struct region *r, unsigned at)
{
	unsigned i, n = r->len[at];

	for (i = at; i < at + n; i++)
		r->taken[i / 64] &= ~(UINT64_C(1) << i % 64);
	r->len[at] = 0;
	heap.stats.idle += n * PAGE;
	list_region(r, false);
}

static struct region *
region_of(const void *p)
{
	return (struct region *)((uintptr_t)p & ~(REGION - 1));
}

/* Size classes: steps of 16 bytes up to 256, then four per doubling. */
static unsigned
size_class(size_t size, size_t *rounded)
{
	size_t step = ALIGN;
	unsigned shift = 0;

	if (size <= 256) {
		*rounded = MAX((size + ALIGN - 1) & ~(ALIGN - 1), ALIGN);
		return (unsigned)(*rounded / ALIGN) - 1;
	}
	while (size > (size_t)512 << shift)
		shift++;
	step = (size_t)64 << shift;
	*rounded = (size + step - 1) & ~(step - 1);
	return 16 + shift * 4 + (unsigned)(*rounded / step) - 5;
}

static struct slab *
slab_new(unsigned kind, size_t size)
{
	struct slab *s;
	unsigned i;
	bool dirty;

	s = run_new(SLAB_PAGES, true, &dirty);
	if (s == NULL)
		return NULL;
	s->kind = kind;
	s->size = (uint32_t)size;
	s->n = s->left = (uint32_t)((SLAB_PAGES * PAGE - SLAB_HEAD) / size);
	s->first = 0;
	memset(s->free, 0, sizeof(s->free));
	for (i = 0; i < s->n / 64; i++)
		s->free[i] = UINT64_MAX;
	if (s->n % 64 != 0)
		s->free[i] = (UINT64_C(1) << s->n % 64) - 1;
	TAILQ_INSERT_HEAD(&heap.slabs[kind], s, entry);
	return s;
}

static void *
small_new(size_t size)
{
	unsigned kind = size_class(size, &size), bit;
	struct slab *s = TAILQ_FIRST(&heap.slabs[kind]);

	if (s == NULL && (s = slab_new(kind, size)) == NULL)
		return NULL;
	while (s->free[s->first] == 0)
		s->first++;
	bit = (unsigned)__builtin_ctzll(s->free[s->first]);
	s->free[s->first] &= s->free[s->first] - 1;
	if (--s->left == 0)
		TAILQ_REMOVE(&heap.slabs[kind], s, entry); /* heap.3 */
	heap.stats.used += size;
	return SLAB_BLOCK(s) + (s->first * 64 + bit) * size;
}

static void
small_free(struct region *r, unsigned at, const void *p)
{
	struct slab *s = (struct slab *)((uint8_t *)r + at * PAGE);
	size_t off = (size_t)((const uint8_t *)p - SLAB_BLOCK(s));
	unsigned i = (unsigned)(off / s->size);

	ASSERT(off % s->size == 0 && i < s->n &&
	    !has_bit(s->free, i)); /* heap.4 */
	s->free[i / 64] |= UINT64_C(1) << i % 64;
	s->first = MIN(s->first, i / 64);
	heap.stats.used -= s->size;
	if (s->left++ == 0)
		TAILQ_INSERT_TAIL(&heap.slabs[s->kind], s, entry);
	/* Keep the last slab, or one block could make it come and go. */
	if (s->left < s->n ||
	    (TAILQ_FIRST(&heap.slabs[s->kind]) == s &&
		TAILQ_NEXT(s, entry) == NULL))
		return;
	TAILQ_REMOVE(&heap.slabs[s->kind], s, entry);
	run_free(r, at);
}

static void *
large_new(size_t size, bool *dirty)
{
	size_t bytes = (size + PAGE - 1) & ~(PAGE - 1);
	struct region *r;
	void *p;

	if (bytes < size || bytes > SIZE_MAX / 2)
		return NULL;
	if (bytes <= LARGE_MAX) {
		p = run_new((unsigned)(bytes / PAGE), false, dirty);
		if (p != NULL)
			heap.stats.used += bytes;
		return p;
	}
	bytes = (bytes + PAGE + OWN_UNIT - 1) & ~(OWN_UNIT - 1);
	r = map_aligned(bytes);
	if (r == NULL)
		return NULL;
	r->own = bytes;
	heap.stats.used += bytes - PAGE;
	*dirty = false;
	return (uint8_t *)r + PAGE;
}

static size_t
block_size(const void *p)
{
	const struct region *r = region_of(p);
	unsigned at;

	if (r->own > 0)
		return r->own - PAGE;
	at = r->from[((uintptr_t)p % REGION) / PAGE];
	if (r->slab[at])
		return ((const struct slab *)((const uint8_t *)r + at * PAGE))
		    ->size;
	return r->len[at] * PAGE;
}

static void
block_free(void *p)
{
	struct region *r = region_of(p);
	unsigned page = (unsigned)((uintptr_t)p % REGION / PAGE), at;

	if (r->own > 0) {
		heap.stats.used -= r->own - PAGE;
		unmap_region(r, r->own);
		return;
	}
	at = r->from[page];
	ASSERT(has_bit(r->taken, page) && r->len[at] > 0); /* heap.4 */
	if (r->slab[at]) {
		small_free(r, at, p);
		return;
	}
	ASSERT(at == page && (uintptr_t)p % PAGE == 0); /* heap.4 */
	heap.stats.used -= r->len[at] * PAGE;
	run_free(r, at);
}

static void *
block_new(size_t size, bool *dirty)
{
	bool alone = lock_heap();
	void *p;

	*dirty = true;
	p = size <= SMALL_MAX ? small_new(size) : large_new(size, dirty);
	unlock_heap(alone);
	if (p == NULL)
		errno = ENOMEM;
	return p;
}

/* Releases locked pages too, if the kernel supports that. */
static size_t
trim_run(struct region *r, unsigned at, unsigned end)
{
	const unsigned unit = (unsigned)((size_t)getpagesize() / PAGE);
	uint8_t *p;
	size_t bytes;

	/* madvise(2) rounds up to the kernel's pages, which may have 64 KiB. */
	at = (at + unit - 1) / unit * unit;
	end = end / unit * unit;
	if (at >= end)
		return 0;
	p = (uint8_t *)r + at * PAGE;
	bytes = (end - at) * PAGE;
	if (madvise(p, bytes, MADV_DONTNEED_LOCKED) == -1 &&
	    madvise(p, bytes, MADV_DONTNEED) == -1)
		return 0;
	for (; at < end; at++)
		r->dirty[at / 64] &= ~(UINT64_C(1) << at % 64);
	heap.stats.idle -= bytes;
	return bytes;
}

static size_t
trim_region(struct region *r)
{
	unsigned at, end = 1;
	size_t bytes = 0;

	if (next_page(r->taken, 1, true) == PAGES) {
		for (at = 1; at < PAGES; at++)
			bytes += has_bit(r->dirty, at) ? PAGE : 0;
		heap.stats.idle -= bytes;
		region_free(r);
		return bytes;
	}
	while ((at = next_page(r->dirty, end, true)) < PAGES) {
		end = at + 1;
		if (has_bit(r->taken, at))
			continue;
		while (end < PAGES && has_bit(r->dirty, end) &&
		    !has_bit(r->taken, end))
			end++;
		bytes += trim_run(r, at, end);
	}
	return bytes;
}

size_t
heap_trim(size_t bytes)
{
	bool alone = lock_heap();
	struct region *r;
	size_t trimmed = 0;
	unsigned i;

	for (i = 0; i < SCANS && trimmed < bytes; i++) {
		r = heap.next != NULL ? heap.next : TAILQ_FIRST(&heap.all);
		if (r == NULL)
			break;
		heap.next = TAILQ_NEXT(r, all);
		trimmed += trim_region(r);
	}
	unlock_heap(alone);
	return trimmed;
}

struct heap_stats
heap_stats(void)
{
	return heap.stats;
}

void *
malloc(size_t size)
{
	bool dirty;

	return block_new(size, &dirty);
}

void
free(void *p)
{
	int error = errno;
	bool alone;

	if (p == NULL)
		return;
	alone = lock_heap();
	block_free(p);
	unlock_heap(alone);
	errno = error;
}

void *
calloc(size_t n, size_t size)
{
	size_t bytes;
	bool dirty;
	void *p;

	if (__builtin_mul_overflow(n, size, &bytes)) {
		errno = ENOMEM;
		return NULL;
	}
	p = block_new(bytes, &dirty);
	if (p != NULL && dirty)
		memset(p, 0, bytes);
	return p;
}

void *
realloc(void *old, size_t size)
{
	size_t has_now;
	void *p;

	if (old == NULL)
		return malloc(size);
	has_now = block_size(old);
	if (size <= has_now && size >= has_now / 2)
		return old;
	p = malloc(size);
	if (p == NULL)
		return NULL;
	memcpy(p, old, MIN(has_now, size));
	free(old);
	return p;
}

/* Large blocks are page-aligned. */
void *
aligned_alloc(size_t align, size_t size)
{
	if (align <= ALIGN)
		return malloc(size);
	if (align <= PAGE)
		return malloc(MAX(size, SMALL_MAX + 1));
	errno = ENOMEM;
	return NULL;
}

void *
memalign(size_t align, size_t size)
{
	return aligned_alloc(align, size);
}

int
posix_memalign(void **p, size_t align, size_t size)
{
	void *got = aligned_alloc(align, size);

	if (got == NULL)
		return ENOMEM;
	*p = got;
	return 0;
}

size_t
malloc_usable_size(void *p)
{
	return p == NULL ? 0 : block_size(p);
}

#else

size_t
heap_trim(size_t bytes)
{
	return 0;
}

struct heap_stats
heap_stats(void)
{
	return (struct heap_stats){ 0 };
}

#endif
