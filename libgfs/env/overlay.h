/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* For dev.c: the sectors that were written to a device of dev_overlay(). */

#ifndef GFS_OVERLAY_H
#define GFS_OVERLAY_H

#include "dev.h"

struct overlay;

/* Returns NULL if memory is out. */
struct overlay *overlay_new(struct env *, struct dev *below, size_t memory);
void	 overlay_free(struct overlay *);
/* As dev_submit(), for a request that has passed its checks. */
void	 overlay_submit(struct overlay *, enum io_op, uint64_t off, void *buf,
	    size_t len, struct iobatch *);
/* dev.c: the overlay of a device of dev_overlay(). */
struct overlay *overlay_of(const struct dev *);

#endif /* GFS_OVERLAY_H */
