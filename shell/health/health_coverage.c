/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Health checks of volumes whose disks a storage fence may not cover. */

#include "ipc/coverage.h"
#include "health_check.h"

static void
report_volumes(struct health *h, const char *kind, const char *fact,
    const char *next)
{
	struct row r;
	unsigned i = 0;

	while (next_fault(h, kind, &i, &r))
		health_report(h, str(&r, "fs"), num(&r, "since_us"),
		    strcmp(str(&r, "cause"), COVERAGE_UNLISTED) == 0 ?
			"unmount the volume, add it to filesystems, and reload" :
			next,
		    "a storage fence %s volume %s: %s", fact, str(&r, "fs"),
		    str(&r, "cause"));
}

void
fence_misses_disk(struct health *h)
{
	report_volumes(h, "uncovered", "does not free",
	    health_guard_restart(h,
		"stop clusterd on all nodes, and add the disk to that option"));
}

void
fence_disks_unknown(struct health *h)
{
	report_volumes(h, "cover-unknown", "may not cover",
	    "explain FENCE_DISKS_UNKNOWN");
}
