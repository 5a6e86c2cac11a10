/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * driver: reservation.  A node's disks are those of the volumes that it may
 * mount.  A set of volumes has a bit for each index of conf.fs.
 */

#ifndef CONF_RESERVATION_H
#define CONF_RESERVATION_H

#include "conf.h"

#define RESERVE_PROGRAM "clusterd-reserve"
/* The default and the minimum of the device's key "wait". */
#define RESERVE_WAIT_SECONDS 5U
/*
 * Beside its wait, a fence needs these times without a carrier, for dead paths,
 * and for the removal and its proof.  E067 demands the margin for them.
 */
#define RESERVE_CARRIER_SECONDS	5
#define RESERVE_PATH_SECONDS	3
#define RESERVE_REMOVAL_SECONDS	1
#define RESERVE_MARGIN_SECONDS	10
/* A passed test prints this sentence; clusterd-setup knows its start too. */
#define RESERVE_ON_LIO "on LIO, "
#define RESERVE_ASSUMPTION RESERVE_ON_LIO "a fence waits %u s and assumes " \
	"that the array has finished the lost node's writes by then"
/* The test of every release has these words for a missing reservation. */
#define RESERVE_MISSING "the disk is not reserved"

_Static_assert(CONF_FS_MAX <= 32, "a set of volumes has 32 bits");
_Static_assert(RESERVE_CARRIER_SECONDS + RESERVE_PATH_SECONDS +
    RESERVE_REMOVAL_SECONDS < RESERVE_MARGIN_SECONDS,
    "every accepted timeout leaves time for a fence");

/* The device with that driver, or NULL. */
const struct conf_device *conf_reservation(const struct conf *);
/* The device's wait in whole seconds, or the default. */
unsigned conf_reservation_get_wait(const struct conf_device *);
/* "wait" or "lio" if the device sets that key, or NULL. */
const char *conf_reservation_find_key(const struct conf_device *);
/* The volumes that a node may mount; none without the driver. */
uint32_t conf_volumes_of(const struct conf *, uint16_t node);
/* The volume of that name as a set, which may be empty. */
uint32_t conf_volume_bit(const struct conf *, const char *name);
/* The volumes of now that old has in the set, with the same name and device. */
uint32_t conf_volumes_kept(const struct conf *now, const struct conf *old,
	    uint32_t set);

struct reserve_request {
	const char *action;	/* see serve_request() of that program */
	const char *statedir;	/* or NULL */
	uint16_t self, target;
	uint32_t disks;
	uint32_t registered;	/* on: the disks that must have our key */
	unsigned delay;		/* off: seconds */
	uint64_t deadline;	/* off: us of CLOCK_BOOTTIME; 0: none */
};

/* Appends the input of RESERVE_PROGRAM. */
void	 conf_reservation_put(const struct conf *,
	    const struct reserve_request *, struct wbuf *);

#endif /* CONF_RESERVATION_H */
