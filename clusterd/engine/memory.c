/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The limits are RLIMIT_AS, RLIMIT_DATA, those of the cgroups, and the
 * machine's memory, read once.  Usage comes from /proc/self/statm, which stays
 * open.
 */

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "host/memlimit.h"
#include "heap.h"
#include "memory.h"

#define MB	 ((uint64_t)1024 * 1024)
#define CHECK_US 20000
#define TRIM_US	 5000000
/* Kept, since faulting it in again costs more. */
#define SPARE_BYTES (4 * MB)
#define TRIM_BYTES  (1 * MB)

/* The fields of statm. */
enum {
	SIZE = 0,
	RESIDENT,
	SHARED,
	TEXT,
	LIB,
	DATA,
	FIELDS
};

static struct memory {
	int statm;
	uint64_t page;
	uint64_t limits[FIELDS]; /* UINT64_MAX: none */
	uint64_t checked, trimmed;
	uint64_t idle;	  /* bytes unused since the time trimmed */
	uint64_t surplus; /* bytes still to be released */
	enum scarce scarce;
} memory = { .statm = -1 };

void
memory_open(void)
{
	struct memlimit limit = memlimit_get();
	unsigned i;

	for (i = 0; i < FIELDS; i++)
		memory.limits[i] = UINT64_MAX;
	memory.page = (uint64_t)sysconf(_SC_PAGESIZE);
	memory.limits[SIZE] = limit.size;
	memory.limits[DATA] = limit.data;
	memory.limits[RESIDENT] = limit.resident;
	memory.statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	if (memory.statm == -1)
		log_warn("/proc/self/statm: cannot limit the memory used for "
			 "clients");
}

static bool
read_statm(uint64_t bytes[FIELDS])
{
	char text[256], *at = text;
	ssize_t n;
	unsigned i;

	if (memory.statm == -1 || lseek(memory.statm, 0, SEEK_SET) == -1)
		return false;
	n = read(memory.statm, text, sizeof(text) - 1);
	if (n <= 0)
		return false;
	text[n] = '\0';
	for (i = 0; i < FIELDS; i++)
		bytes[i] = strtoull(at, &at, 10) * memory.page;
	return true;
}

/* Resident private memory that is not allocated. */
static uint64_t
count_unused(const uint64_t bytes[FIELDS], uint64_t in_use)
{
	uint64_t own = bytes[RESIDENT] - MIN(bytes[RESIDENT], bytes[SHARED]);

	return own - MIN(own, in_use);
}

/* An eighth of the limit is reserved for mounts, another for the engine. */
static enum scarce
rate_scarcity(uint64_t has, uint64_t max)
{
	if (has > max - max / 8)
		return SCARCE_ALL;
	return has > max - max / 4 ? SCARCE_PROGRAMS : SCARCE_NOT;
}

enum scarce
memory_scarce(uint64_t now)
{
	struct heap_stats heap = heap_stats();
	uint64_t bytes[FIELDS], unused;
	enum scarce worst = SCARCE_NOT;
	unsigned i;

	if (now - memory.checked < CHECK_US || !read_statm(bytes))
		return memory.scarce;
	memory.checked = now;
	for (i = 0; i < FIELDS; i++) {
		/* Free heap counts as available. */
		unused = i == RESIDENT ? count_unused(bytes, heap.used) :
					 heap.mapped - heap.used;
		worst = MAX(worst,
		    rate_scarcity(bytes[i] - MIN(bytes[i], unused),
			memory.limits[i]));
	}
	if (worst != memory.scarce)
		log_warnx("memory: %s",
		    worst == SCARCE_NOT ?
			"enough is free again" :
			"new locks and other requests of programs are refused, "
			"because the engine is near its memory limit");
	memory.scarce = worst;
	return worst;
}

/* Releases in small pieces: the pages of half a million locks take 200 ms. */
void
memory_trim(uint64_t now)
{
	uint64_t idle = heap_stats().idle;

	memory.idle = MIN(memory.idle, idle);
	if (now - memory.trimmed >= TRIM_US) {
		memory.surplus = memory.idle - MIN(memory.idle, SPARE_BYTES);
		memory.idle = idle;
		memory.trimmed = now;
	}
	if (memory.surplus > 0)
		memory.surplus -= MIN(memory.surplus,
		    heap_trim(MIN(memory.surplus, TRIM_BYTES)));
}
