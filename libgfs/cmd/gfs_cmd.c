/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * gfs(8): the table of subcommands, and their access to a mounted volume.  They
 * send an ioctl(2) to a directory of the volume (ctl.h), and the mount does the
 * work.
 */

#include <sys/ioctl.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "host/procfs.h"
#include "process/std_fds.h"
#include "base/usage.h"
#include "host/volume_id.h"
#include "libgfs/fuse/ctl.h"
#include "gfs_cmd.h"
#include "volume_name.h"

/* A subcommand with several forms has a row for each. */
static const struct command {
	const char *name;
	int (*run)(int, char **);
	const char *arguments;
} commands[] = {
	{ "freeze", cmd_freeze, "[-t time] directory [-- command ...]" },
	{ "grow", cmd_grow, "directory | device" },
	{ "info", cmd_info, "directory | device" },
	{ "map", cmd_map, "file" },
	{ "quota", cmd_quota, "get [-n] [-u user | -g group] directory" },
	{ "quota", cmd_quota, "list [-n] directory" },
	{ "quota", cmd_quota,
	    "set -u user | -g group [-l limit] [-w level] directory" },
	{ "scrub", cmd_scrub,
	    "[-v] [-m megabytes] [-p percent] directory | device" },
	{ "sync", cmd_sync, "directory | device" },
	{ "thaw", cmd_thaw, "directory" },
	{ "tune", cmd_tune,
	    "[-l] [-L cluster:name] [-o lockproto=protocol,locktable=table]\n"
	    "                [-r format] [-U uuid] [--alone] [--socket path] device" },
};

static const char *running; /* NULL: no subcommand was recognised */

static const char *
format_synopsis(void)
{
	static char text[2048];
	size_t n = 0;

	for (size_t i = 0; i < NITEMS(commands); i++) {
		if (running != NULL && strcmp(running, commands[i].name) != 0)
			continue;
		n += (size_t)snprintf(text + n, sizeof(text) - n,
		    "%s gfs %s %s\n", n == 0 ? "usage:" : "      ",
		    commands[i].name, commands[i].arguments);
		ASSERT(n < sizeof(text));
	}
	return text;
}

void
cmd_usage(void)
{
	fputs(format_synopsis(), stderr);
	exit(1);
}

void
cmd_help(void)
{
	fputs(format_synopsis(), stdout);
	exit(fflush(stdout) == 0 ? 0 : 1);
}

const char *
cmd_resolve(const char *arg)
{
	return volume_device(arg, VOLUME_TO_INSPECT, 1);
}

/* Only root can read the disk, and so find a volume on another directory. */
static const char *
device_or_dir(const char *arg)
{
	const struct conf_fs *fs = volume_named(arg, true);

	if (fs != NULL && geteuid() != 0)
		return fs->mount;
	return fs != NULL || volume_is_tag(arg) ? cmd_resolve(arg) : arg;
}

int
cmd_open_mounted(const char *arg, const char *verb)
{
	const char *device = device_or_dir(arg);
	struct procfs_mount m = { 0 };
	char *dir = NULL;
	int fd;

	while (procfs_next_mount(&m))
		if (dir == NULL && (m.volume & VOLUME_FUSE) != 0 &&
		    volume_same_device(m.source, device))
			dir = strdup(m.dir);
	fd = open(dir != NULL ? dir : device,
	    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1 && errno == ENOTDIR)
		errx(1, "%s: not mounted here: mount the volume to %s it", arg,
		    verb);
	if (fd == -1)
		err(1, "%s", arg);
	free(dir);
	return fd;
}

void
cmd_ioctl(int fd, const char *arg, unsigned long request, void *data)
{
	if (ioctl(fd, request, data) != -1 ||
	    (request == GFS_CTL_SYNC && errno == EROFS))
		return;
	if (errno == ENOTTY || errno == EINVAL || errno == EOPNOTSUPP)
		errx(1, "%s: not mounted with this version of mount.gfs%s", arg,
		    strcmp(running, "grow") != 0 ?
			"" :
			"; for the kernel's gfs2, use gfs2_grow from gfs2-utils");
	if (errno == EPERM)
		errx(1, "%s: only root may do this", arg);
	err(1, "%s", arg);
}

int
main(int argc, char **argv)
{
	const char *name = argc > 1 ? argv[1] : "";
	int code;

	std_fds();
	handle_version(getprogname(), argc, argv);
	/* Under a name of gfs2-utils, the program is one subcommand. */
	if (strcmp(getprogname(), "gfs2_grow") == 0)
		name = "grow";
	else if (strcmp(getprogname(), "tunegfs2") == 0)
		name = "tune";
	else if (argc > 1 && name[0] != '-') {
		argc--;
		argv++;
	}
	for (size_t i = 0; i < NITEMS(commands); i++) {
		if (strcmp(name, commands[i].name) != 0)
			continue;
		running = name;
		handle_help(format_synopsis(), "gfs", argc, argv);
		code = commands[i].run(argc, argv);
		if (fflush(stdout) != 0)
			err(1, "standard output");
		return code;
	}
	handle_help(format_synopsis(), "gfs", argc, argv);
	cmd_usage();
}
