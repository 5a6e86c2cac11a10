/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See volume_check.h. */

#include <stdio.h>

#include "libgfs/check/check.h"
#include "volume.h"

static void
print_line(void *arg, const char *line)
{
	fprintf(stderr, "fsck.gfs: %s\n", line);
}

static void
judge(void *arg)
{
	const struct check_opts opts = { .line = print_line };
	const char *const *path = arg;
	struct check_result res;
	struct dev *dev;

	ATF_REQUIRE_EQ(0, dev_open(env_self(), *path, -1, true, &dev));
	ATF_REQUIRE_MSG(check_volume(env_self(), dev, &opts, &res) == 0, "%s",
	    res.why);
	ATF_REQUIRE_MSG(res.findings == 0, "fsck.gfs finds damage in %s",
	    *path);
	dev_close(res.plan);
	dev_close(dev);
}

void
vol_check(const char *path)
{
	if (env_self() != NULL)
		judge((void *)&path);
	else
		vol_run(judge, (void *)&path);
}
