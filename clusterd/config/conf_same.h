/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Do two configurations say the same, in one of their parts? */

#ifndef CONF_SAME_H
#define CONF_SAME_H

#include "conf_field.h"

/* Both are overwritten and freed; one that has failed is like none. */
bool	 same_bytes(struct wbuf *, struct wbuf *);
/* In this row, of two structures that have it; secrets and all. */
bool	 same_field(const struct field *, const void *, const void *);
bool	 same_device(const struct conf_device *, const struct conf_device *);
/* In the disks of conf_pill_disks(). */
bool	 same_pill_disks(const struct conf *, const struct conf *);
/* In all that fencing goes by: devices and their numbers, levels, timers, names. */
bool	 same_fencing(const struct conf *, const struct conf *);
/*
 * The same as a number, for processes that know the secrets and others that do not:
 * where it is another one, the number of a device may mean another device.
 */
uint64_t fencing_revision(const struct conf *);

#endif /* CONF_SAME_H */
