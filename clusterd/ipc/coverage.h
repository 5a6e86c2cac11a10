/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Whether the storage fences cut a node off from all disks of a volume.  The
 * parent finds that out (reload/fence_disks.h), and tells the engine.
 */

#ifndef IPC_COVERAGE_H
#define IPC_COVERAGE_H

#include "base/buf.h"

/* Ascending from the best. */
enum coverage_verdict {
	COVERAGE_FULL = 0,	/* also without a storage level */
	COVERAGE_UNKNOWN,
	COVERAGE_GAP		/* a storage level lacks a disk of the volume */
};

/* The cause of every gap with driver: reservation. */
#define COVERAGE_UNLISTED "filesystems has no entry with its name and its disk"

struct coverage {
	uint32_t pid;		/* of the mount; 0: the volume is not mounted */
	uint8_t	 verdict;
	uint64_t nodes;		/* coverage_bit() of each node with a gap */
	char	 fs[65];
	char	 cause[160];
};

/* Nodes may share a bit.  The fence of each of them then frees less. */
static inline uint64_t
coverage_bit(uint16_t node)
{
	return UINT64_C(1) << (node % 64);
}

/* A row of M_COVERAGE. */
static inline void
coverage_put(struct wbuf *w, const struct coverage *c)
{
	wbuf_u32(w, c->pid);
	wbuf_u8(w, c->verdict);
	wbuf_u64(w, c->nodes);
	wbuf_str(w, c->fs);
	wbuf_str(w, c->cause);
}

static inline bool
coverage_get(struct rbuf *r, struct coverage *c)
{
	c->pid = rbuf_u32(r);
	c->verdict = rbuf_u8(r);
	c->nodes = rbuf_u64(r);
	rbuf_str(r, c->fs, sizeof(c->fs));
	rbuf_str(r, c->cause, sizeof(c->cause));
	return !r->err;
}

#endif /* IPC_COVERAGE_H */
