/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Process settings that make the simulated tests cheaper.  gfs.mk links this
 * file into every test of libgfs.
 */

#include <malloc.h>
#include <seccomp.h>
#include <stddef.h>

void tune_process(void) __attribute__((constructor));

/*
 * mkfs.gfs2 and fsck.gfs2 would wait for the real disk in fsync(2) and sync(2).
 * No test can observe those writes, so both calls return 0 at once, in the test
 * and in its children.  fdatasync(2), which env_host.c uses, still works.  If
 * the kernel refuses the filter, the tests are only slower.
 */
static void
skip_syncs(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);

	if (filter == NULL)
		return;
	/* A 32-bit test runs the machine's 64-bit programs. */
	(void)seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ALLOW);
	(void)seccomp_rule_add(filter, SCMP_ACT_ERRNO(0), SCMP_SYS(fsync), 0);
	(void)seccomp_rule_add(filter, SCMP_ACT_ERRNO(0), SCMP_SYS(sync), 0);
	(void)seccomp_load(filter);
	seccomp_release(filter);
}

void
tune_process(void)
{
	skip_syncs();
	/* Otherwise each replay takes page faults for buffers of megabytes. */
	(void)mallopt(M_MMAP_THRESHOLD, 16 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 128 << 20);
}
