/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* gfs grow: extends a mounted volume to the size of its device. */

#include <err.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/fuse/ctl.h"
#include "gfs_cmd.h"

static void
grow_volume(const char *arg)
{
	struct gfs_ctl_grow g = { 0 };
	int fd = cmd_open_mounted(arg, "grow");

	cmd_ioctl(fd, arg, GFS_CTL_GROW, &g);
	close(fd);
	if (g.added > 0)
		printf("%s: %llu MB more\n", arg,
		    (unsigned long long)(g.added >> 20));
	if (g.error != 0) {
		g.why[sizeof(g.why) - 1] = '\0';
		errx(1, "%s: %s", arg, g.why);
	}
	if (g.added == 0)
		printf("%s: the volume is as large as its device already\n",
		    arg);
}

int
cmd_grow(int argc, char **argv)
{
	/* As in gfs2-utils, gfs2_grow takes any number of volumes. */
	bool many = strcmp(getprogname(), "gfs2_grow") == 0;

	if (many ? argc < 2 || argv[1][0] == '-' : argc != 2)
		cmd_usage();
	while (*++argv != NULL)
		grow_volume(*argv);
	return 0;
}
