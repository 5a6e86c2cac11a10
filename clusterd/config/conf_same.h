/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Compares parts of two configurations. */

#ifndef CONF_SAME_H
#define CONF_SAME_H

#include "conf_field.h"

/* Wipes and frees both buffers.  A buffer with an error equals nothing. */
bool	 same_bytes(struct wbuf *, struct wbuf *);
/* Compares one field of two structures, including secrets. */
bool	 same_field(const struct field *, const void *, const void *);
bool	 same_device(const struct conf_device *, const struct conf_device *);
/* Compares the disks that are used for fence requests. */
bool	 same_fence_disks(const struct conf *, const struct conf *);
/*
 * Compares all that fencing uses: devices and their order, levels, timers and
 * names.
 */
bool	 same_fencing(const struct conf *, const struct conf *);
/*
 * A hash of the same data without secrets, so that every process can compute
 * it.  Device indexes are comparable only between equal revisions.
 */
uint64_t fencing_revision(const struct conf *);

/* On a quorum disk, the block of a higher id may be another node's spare. */
#define CONF_OWN_PLACE_MAX 64
/* Why no reload can add or remove the node with this id; NULL: one can. */
const char *conf_node_needs_stop(const struct conf *old, const struct conf *now,
	    uint16_t id);

#endif /* CONF_SAME_H */
