/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* gfs sync: replaces syncfs(2), which most kernels do not pass to a mount. */

#include "libgfs/fuse/ctl.h"
#include "gfs_cmd.h"

int
cmd_sync(int argc, char **argv)
{
	if (argc != 2 || argv[1][0] == '-')
		cmd_usage();
	cmd_ioctl(cmd_open_mounted(argv[1], "sync"), argv[1], GFS_CTL_SYNC,
	    NULL);
	return 0;
}
