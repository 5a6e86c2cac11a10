/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that freed memory returns to the system in small steps: the memory of
 * 100,000 locks is allocated and freed repeatedly, while a later block stays
 * allocated.  Also tests the heap: blocks keep their contents and do not
 * overlap, and a double free is detected.
 */

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <atf-c.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/heap.h"
#include "engine/memory.h"

#define BLOCKS	  100000
#define BLOCK	  700
#define SECOND_US UINT64_C(1000000)
#define PIECE	  ((size_t)4 << 20) /* the most that one call releases */
#define SPARE	  ((size_t)6 << 20)

/* Returns this process's resident anonymous memory, in bytes. */
static size_t
resident(void)
{
	unsigned long all, resident, shared;
	FILE *f = fopen("/proc/self/statm", "re");

	ATF_REQUIRE(f != NULL);
	ATF_REQUIRE_EQ(3, fscanf(f, "%lu %lu %lu", &all, &resident, &shared));
	fclose(f);
	return (resident - shared) * (size_t)sysconf(_SC_PAGESIZE);
}

/* Allocates and frees many blocks; returns one more for the caller to free. */
static void *
alloc_and_free(void)
{
	static void *blocks[BLOCKS];
	void *last;
	size_t i;

	for (i = 0; i < BLOCKS; i++) {
		blocks[i] = malloc(BLOCK);
		ATF_REQUIRE(blocks[i] != NULL);
		memset(blocks[i], 1, BLOCK);
	}
	last = malloc(BLOCK);
	ATF_REQUIRE(last != NULL);
	for (i = 0; i < BLOCKS; i++)
		free(blocks[i]);
	return last;
}

/* Locks memory as the engine does, if permitted. */
static void
lock_memory(void)
{
	struct rlimit rl = { .rlim_cur = RLIM_INFINITY,
		.rlim_max = RLIM_INFINITY };

	if (setrlimit(RLIMIT_MEMLOCK, &rl) == 0)
		(void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
}

ATF_TC_WITHOUT_HEAD(memory_released);
ATF_TC_BODY(memory_released, tc)
{
	size_t before, had, has;
	uint64_t now = SECOND_US;
	void *last;
	int i, turn;

#ifdef SANITIZED
	atf_tc_skip("the sanitizer's malloc() gives nothing back");
#endif
	lock_memory();
	memory_open();
	before = resident();
	for (i = 0; i < 3; i++) {
		last = alloc_and_free();
		had = resident();
		ATF_CHECK_MSG(had > before + (size_t)BLOCKS * BLOCK / 2,
		    "free() has given it back: this test shows nothing");
		for (turn = 0; turn < 200; turn++) {
			now += SECOND_US / 10;
			memory_trim(now);
			has = resident();
			ATF_CHECK_MSG(has + PIECE > had,
			    "one call gave back %zu bytes", had - has);
			had = has;
		}
		ATF_CHECK_MSG(had < before + SPARE, "%zu bytes are still here",
		    had - before);
		free(last);
	}
}

/* The heap. */

#define HELD  2000
#define TURNS 200000

static struct {
	uint8_t *p;
	size_t size;
	uint8_t mark;
} held[HELD];

static size_t
some_size(void)
{
	long kind = random() % 1024;

	if (kind == 0)
		return (size_t)random() % 2000000;
	return (size_t)random() % (kind <= 16 ? 100000 : 5000);
}

static bool
is_all(const uint8_t *p, size_t size, uint8_t mark)
{
	return size == 0 || (p[0] == mark && memcmp(p, p + 1, size - 1) == 0);
}

static void
drop(unsigned i)
{
	ATF_REQUIRE(is_all(held[i].p, held[i].size, held[i].mark));
	free(held[i].p);
	held[i].p = NULL;
}

static void
take(unsigned i)
{
	size_t size = some_size();
	uint8_t *p;

	if (random() % 2 == 0) {
		p = calloc(1, size);
		ATF_REQUIRE(p != NULL && is_all(p, size, 0));
	} else {
		p = malloc(size);
		ATF_REQUIRE(p != NULL);
	}
	ATF_REQUIRE((uintptr_t)p % 16 == 0);
	held[i].p = p;
	held[i].size = size;
	held[i].mark = (uint8_t)random();
	memset(p, held[i].mark, size);
}

static void
resize(unsigned i)
{
	size_t size = some_size() + 1, old = held[i].size;

	held[i].p = realloc(held[i].p, size);
	ATF_REQUIRE(held[i].p != NULL);
	ATF_REQUIRE(is_all(held[i].p, MIN(size, old), held[i].mark));
	held[i].size = size;
	memset(held[i].p, held[i].mark, size);
}

static size_t kernel_page; /* 0: this machine's */

/* These two replace the C library's, as on a kernel with that page size. */
int
getpagesize(void)
{
	return (int)MAX(kernel_page, (size_t)sysconf(_SC_PAGESIZE));
}

int
madvise(void *addr, size_t len, int advice)
{
	const size_t page = (size_t)getpagesize();

	if ((uintptr_t)addr % page != 0) {
		errno = EINVAL;
		return -1;
	}
	return (int)syscall(SYS_madvise, addr, (len + page - 1) / page * page,
	    advice);
}

/* Allocates, resizes and frees at random, and checks the contents. */
static void
churn(void)
{
	size_t before = heap_stats().used;
	unsigned i, turn;

	srandom(4711);
	for (turn = 0; turn < TURNS; turn++) {
		i = (unsigned)random() % HELD;
		if (held[i].p == NULL)
			take(i);
		else if (random() % 8 == 0)
			resize(i);
		else
			drop(i);
		if (turn % 100 == 0)
			(void)heap_trim((size_t)random() % PIECE);
	}
	for (i = 0; i < HELD; i++)
		if (held[i].p != NULL)
			drop(i);
	ATF_CHECK_EQ(before, heap_stats().used);
	while (heap_trim(PIECE) > 0)
		continue;
}

ATF_TC_WITHOUT_HEAD(heap);
ATF_TC_BODY(heap, tc)
{
	churn();
	/* A larger page stays while any part of it is in use. */
	if (getpagesize() == 4096)
		ATF_CHECK_EQ(0, heap_stats().idle);
}

ATF_TC_WITHOUT_HEAD(large_pages);
ATF_TC_BODY(large_pages, tc)
{
	kernel_page = 65536;
	churn();
}

ATF_TC_WITHOUT_HEAD(aligned);
ATF_TC_BODY(aligned, tc)
{
	size_t align, size;
	void *p;

	for (align = 16; align <= 4096; align *= 2)
		for (size = 1; size < 2000000; size = size * 3 + 1) {
			p = aligned_alloc(align,
			    (size + align - 1) / align * align);
			ATF_REQUIRE(p != NULL && (uintptr_t)p % align == 0);
			memset(p, 1, size);
			free(p);
		}
}

ATF_TC_WITHOUT_HEAD(freed_twice);
ATF_TC_BODY(freed_twice, tc)
{
	void *volatile p = malloc(100);
	void *volatile q = malloc(100);

	atf_tc_expect_signal(SIGABRT, "the second one is an error of ours");
	free(p);
	free(p);
	free(q);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, memory_released);
	ATF_TP_ADD_TC(tp, heap);
	ATF_TP_ADD_TC(tp, large_pages);
	ATF_TP_ADD_TC(tp, aligned);
	ATF_TP_ADD_TC(tp, freed_twice);
	return atf_no_error();
}
