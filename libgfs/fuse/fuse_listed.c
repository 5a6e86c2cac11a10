/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lists the open files of a mount with the option pagecache.  A read(2) or
 * sendfile(2) from their pages reaches no process, so it would return old bytes
 * after the end of the mount.
 * The server shares the list's memory with the notifier and its parent.
 *
 * fuse_listed.1  A file is listed from the reply to its first open until its
 *     last release.  If the list is full, it gets no cached descriptor.
 * fuse_listed.2  When the server stops or exits, the notifier drops the pages
 *     of the listed files, and refuses requests meanwhile.  The server releases
 *     its locks only when the list is empty.
 * fuse_listed.3  After the server's exit, its parent drops what is still
 *     listed, and only then aborts the connection.  Until then the parent keeps
 *     the server's socket to clusterd open, so the other nodes get no lock.
 */

#include <sys/mman.h>

#include <errno.h>
#include <stdatomic.h>

#include "fuse_listed.h"

enum {
	SLOT_BITS = 18,
	SLOTS = 1 << SLOT_BITS,
	PROBES = 32 /* slots in which an id may be */
};

/* 0 marks a free slot.  Only the server sets other values. */
static _Atomic uint64_t *slots;

int
listed_init(void)
{
	void *map = mmap(NULL, SLOTS * sizeof(*slots), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (map == MAP_FAILED)
		return errno;
	slots = map;
	return 0;
}

static bool
replace_slot(uint64_t id, uint64_t old, uint64_t new)
{
	uint64_t first = id * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SLOT_BITS);

	for (unsigned i = 0; slots != NULL && i < PROBES; i++)
		if (slots[(first + i) % SLOTS] == old) {
			slots[(first + i) % SLOTS] = new;
			return true;
		}
	return false;
}

bool
listed_add(uint64_t id)
{
	return replace_slot(id, 0, id);
}

void
listed_remove(uint64_t id)
{
	(void)replace_slot(id, id, 0);
}

bool
listed_is_empty(void)
{
	for (size_t i = 0; slots != NULL && i < SLOTS; i++)
		if (slots[i] != 0)
			return false;
	return true;
}

void
listed_drain(void (*drop)(uint64_t id))
{
	uint64_t id;

	for (size_t i = 0; slots != NULL && i < SLOTS; i++)
		if ((id = slots[i]) != 0) {
			drop(id);
			slots[i] = 0;
		}
}
