/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * gfs freeze and gfs thaw.  The mount keeps the time limit, so a freeze ends
 * even if this program is killed or stopped.  Nothing is printed while the
 * volume is frozen, because the output may go to a file on it.
 */

#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <unistd.h>

#include "base/duration.h"
#include "gfs_cmd.h"
#include "libgfs/fuse/ctl.h"
#include "process/command.h"

enum {
	LIMIT_S = 60,
	LIMIT_MAX_S = 24 * 60 * 60
};

static uint32_t
parse_time(const char *text)
{
	unsigned seconds = duration_parse_seconds(text, LIMIT_MAX_S);

	if (seconds == 0)
		errx(1,
		    "\"%s\" is not a time from 1s to 24h; write it like 90s or "
		    "5m",
		    text);
	return seconds;
}

static int
thaw_volume(int fd, const char *dir, uint64_t id)
{
	struct gfs_ctl_freeze f = { .id = id };

	cmd_ioctl(fd, dir, GFS_CTL_THAW, &f);
	if (f.error == 0)
		return 0;
	warnx("%s: %.*s%s", dir, (int)sizeof(f.why), f.why,
	    f.error == EBUSY ? "" : "; do not trust a copy that relies on it");
	return 1;
}

int
cmd_freeze(int argc, char **argv)
{
	struct gfs_ctl_freeze f = { .seconds = LIMIT_S };
	int ch, fd, error, status, code = 127;
	const char *dir;
	sigset_t mask;

	while ((ch = getopt(argc, argv, "+t:")) != -1) {
		if (ch != 't')
			cmd_usage();
		f.seconds = parse_time(optarg);
	}
	argc -= optind;
	argv += optind;
	if (argc != 1 && (argc < 3 || strcmp(argv[1], "--") != 0))
		cmd_usage();
	dir = argv[0];
	fd = cmd_open_mounted(dir, "freeze");
	cmd_ioctl(fd, dir, GFS_CTL_FREEZE, &f);
	if (f.error != 0)
		errx(1, "%s: not frozen: %.*s", dir, (int)sizeof(f.why), f.why);
	if (argc == 1)
		return 0;
	error = command_run(argv[2], argv + 2, &status, &mask);
	if (error == 0)
		code = WIFEXITED(status) ? WEXITSTATUS(status) :
					   128 + WTERMSIG(status);
	if (thaw_volume(fd, dir, f.id) != 0)
		code = 1;
	if (error != 0)
		warnx("%s: %s", argv[2], strerror(error));
	return code;
}

int
cmd_thaw(int argc, char **argv)
{
	if (getopt(argc, argv, "") != -1 || argc - optind != 1)
		cmd_usage();
	return thaw_volume(cmd_open_mounted(argv[optind], "thaw"), argv[optind],
	    0);
}
