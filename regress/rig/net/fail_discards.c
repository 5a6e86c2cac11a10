/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * fail_discards COMMAND...: runs a command whose discards fail with EIO, as on
 * a path that has timed out.
 */

#include <linux/fs.h>

#include <err.h>
#include <errno.h>
#include <seccomp.h>
#include <unistd.h>

int
main(int argc, char **argv)
{
	scmp_filter_ctx ctx = seccomp_init(SCMP_ACT_ALLOW);

	if (argc < 2)
		errx(2, "usage: fail_discards command ...");
	if (ctx == NULL ||
	    seccomp_rule_add(ctx, SCMP_ACT_ERRNO(EIO), SCMP_SYS(ioctl), 1,
		SCMP_A1(SCMP_CMP_EQ, BLKDISCARD)) != 0 ||
	    seccomp_load(ctx) != 0)
		errx(2, "cannot load the seccomp filter");
	execvp(argv[1], argv + 1);
	err(2, "%s", argv[1]);
}
