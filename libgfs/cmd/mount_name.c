/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* mount.gfs NAME [DIR]; see volume_name.h. */

#include <sys/mount.h>

#include <err.h>
#include <unistd.h>

#include "ipc/hold_file.h"
#include "mount_flags.h"
#include "volume_name.h"

void
mount_by_name(int argc, char **argv, int status)
{
	const struct conf_fs *fs;
	char program[PATH_MAX];
	bool remount = false, wrong = false;
	const char **args;
	int ch, first, n = 0;

	opterr = 0;
	while ((ch = getopt(argc, argv, MOUNT_GFS_FLAGS)) != -1) {
		wrong |= ch == '?';
		remount |=
		    ch == 'o' && (mount_parse_flags(optarg) & MS_REMOUNT);
	}
	first = optind;
	optind = 0;
	opterr = 1;
	if (wrong || argc - first < 1 || argc - first > 2 ||
	    (fs = volume_named(argv[first], false)) == NULL)
		return;
	if (fs->driver == SIDE_KERNEL)
		errx(status,
		    "%s has driver: kernel: use  mount -i -t gfs2 %s %s",
		    fs->name, fs->device, fs->mount);
	args = calloc((size_t)argc + 4, sizeof(*args));
	if (args == NULL || realpath("/proc/self/exe", program) == NULL)
		err(status, "/proc/self/exe");
	args[n++] = argv[0];
	/* These come first, so that the caller's options override them. */
	if (!remount && fs->options[0] != '\0') {
		args[n++] = "-o";
		args[n++] = fs->options;
	}
	for (int i = 1; i < first; i++)
		args[n++] = argv[i];
	/* The source depends on the entry's own words (mount_source.3). */
	(void)volume_device(argv[first], VOLUME_TO_MOUNT, status);
	args[n++] = fs->device;
	args[n] = first + 1 < argc ? argv[first + 1] : fs->mount;
	execv(program, (char *const *)(uintptr_t)args);
	err(status, "%s", program);
}
