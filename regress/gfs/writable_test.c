/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the periodic count of mapped holes (shutdown.2) visits only the
 * files that are open for writing.  Stubs replace the volume.
 */

#include <atf-c.h>

#include "libgfs/fuse/fuse_host.h"
#include "libgfs/fuse/fuse_pages.h"
#include "libgfs/volume/shutdown.h"

static unsigned visits;

int count_once(struct gfs *, const struct gfs_mapped *, void *) __asm__(
    "__wrap_gfs_guard_mappings");
bool note_visit(const struct mmap_lease *) __asm__(
    "__wrap_mmap_lease_may_be_dirty");

int
count_once(struct gfs *fs, const struct gfs_mapped *mapped, void *arg)
{
	return (int)mapped->holes(arg);
}

bool
note_visit(const struct mmap_lease *p)
{
	visits++;
	return false;
}

ATF_TC_WITHOUT_HEAD(visits);
ATF_TC_BODY(visits, tc)
{
	static struct fuse_host h;
	static struct fnode n[100];

	TAILQ_INIT(&h.nodes.awake);
	for (unsigned i = 0; i < NITEMS(n); i++)
		TAILQ_INSERT_TAIL(&h.nodes.awake, &n[i], lru);
	LIST_INSERT_HEAD(&h.nodes.writable, &n[7], writable);
	ATF_REQUIRE_EQ(0, fuse_pages_guard(&h));
	ATF_REQUIRE_EQ(1, visits);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, visits);
	return atf_no_error();
}
