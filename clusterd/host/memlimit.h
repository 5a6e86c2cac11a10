/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Finds the memory limits of this process. */

#ifndef MEMLIMIT_H
#define MEMLIMIT_H

#include "base/compat.h"

/* Bytes; UINT64_MAX: no limit. */
struct memlimit {
	uint64_t	 size;		/* RLIMIT_AS */
	uint64_t	 data;		/* RLIMIT_DATA */
	uint64_t	 resident;	/* cgroup limit, or usable memory */
};

/* Call this before entering the sandbox. */
struct memlimit memlimit_get(void);

#endif /* MEMLIMIT_H */
