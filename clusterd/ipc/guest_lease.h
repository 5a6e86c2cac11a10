/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The engine's verdict on guests with failover: reservation (node_guests.c). */

#ifndef GUEST_LEASE_H
#define GUEST_LEASE_H

#include "base/compat.h"

/* A guest runs so long after the last evidence that its node is not fenced. */
#define GUEST_GRACE_US	UINT64_C(5000000)

/* Times are in microseconds, by the reader's clock. */
struct guest_lease {
	uint64_t	 resume_until;	/* a pause may end before this */
	uint64_t	 run_until;	/* a pause begins then */
	bool		 is_lost;	/* the guests must end */
};

#endif /* GUEST_LEASE_H */
