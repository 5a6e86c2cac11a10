/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See remount_command.h. */

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf_volume.h"
#include "mounts.h"
#include "remount_command.h"

/* A disk that was attached again may have the name of another. */
static bool
find_device(const struct remount_command *c, char device[PATH_MAX],
    char why[VOLUME_WHY])
{
	struct volume_id id;
	const char *name;

	if (c->fs != NULL)
		return conf_volume_find(c->set->conf, c->fs, c->set->statedir,
		    VOLUME_TO_MOUNT, device, why);
	(void)strlcpy(device, c->device, PATH_MAX);
	if (strstr(c->options, "locktable=") != NULL ||
	    volume_read_id(device, &id) != 0 ||
	    (name = strchr(id.label, ':')) == NULL ||
	    strcmp(name + 1, c->name) == 0)
		return true;
	snprintf(why, VOLUME_WHY,
	    "%.128s now holds the volume %s, so the disks have changed names: "
	    "mount the right one by hand",
	    device, id.label);
	return false;
}

void
remount_run_command(const void *command, int fd)
{
	const struct remount_command *c = command;
	char device[PATH_MAX], why[VOLUME_WHY];
	const char *const argv[][9] = {
		[REMOUNT_FIRST] = { MOUNTS_PROGRAM, "-o", c->options, device,
		    c->dir },
		[REMOUNT_AGAIN] = { MOUNTS_PROGRAM, "-r", "-o", c->options,
		    device, c->dir },
		/* -i: skip the helper mount.gfs2, which may be mount.gfs. */
		[REMOUNT_KERNEL] = { "mount", "-i", "-t", "gfs2", "-o",
		    c->options, device, c->dir },
		[REMOUNT_UNMOUNT] = { "umount", c->dir },
	};
	const char *envp[] = { "PATH=/usr/sbin:/usr/bin:/sbin:/bin", NULL };
	sigset_t none;
	int null;

	null = open("/dev/null", O_RDWR);
	if (null == -1 || dup2(null, 0) == -1 || dup2(null, 1) == -1 ||
	    dup2(fd, 2) == -1)
		_exit(127);
	closefrom(3);
	(void)signal(SIGPIPE, SIG_DFL);
	(void)signal(SIGTERM, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (c->action != REMOUNT_UNMOUNT && !find_device(c, device, why)) {
		dprintf(2, "%s\n", why);
		_exit(1);
	}
	execve(c->program, (char *const *)(uintptr_t)argv[c->action],
	    (char *const *)(uintptr_t)envp);
	_exit(127);
}
