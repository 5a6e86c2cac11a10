/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * systemd ends the processes of a login at the logout, or early in a shutdown.
 * A mount must outlast both, so it gets a scope unit of its own.
 */

#include <sys/wait.h>

#include <err.h>
#include <fnmatch.h>
#include <stdio.h>
#include <unistd.h>

#include "host/procfs.h"
#include "mount_gfs.h"

static bool
is_in_login(void)
{
	char group[PATH_MAX], init[16];

	/* A container without its own systemd may see the host's groups. */
	return procfs_command(1, init, sizeof(init)) &&
	    strcmp(init, "systemd") == 0 &&
	    procfs_cgroup(group, sizeof(group)) &&
	    (fnmatch("*/session-*.scope", group, 0) == 0 ||
		fnmatch("*/user.slice/*.scope", group, 0) == 0);
}

void
login_leave(const char *dir)
{
	char unit[32], move[128];
	pid_t pid;

	if (!is_in_login())
		return;
	/* systemd-run cannot adopt a process, so its command moves this one. */
	snprintf(unit, sizeof(unit), "gfs-mount-%d.scope", (int)getpid());
	snprintf(move, sizeof(move),
	    "echo %d >/sys/fs/cgroup/system.slice/%s/cgroup.procs",
	    (int)getpid(), unit);
	if ((pid = fork()) == 0) {
		execlp("systemd-run", "systemd-run", "--quiet", "--scope",
		    "--collect", "--no-ask-password", "--slice=system.slice",
		    "--property=DefaultDependencies=no", "--unit", unit,
		    "--description", dir, "/bin/sh", "-c", move, (char *)NULL);
		_exit(127);
	}
	if (pid != -1)
		(void)waitpid(pid, NULL, 0);
	if (is_in_login())
		warnx("%s: the mount may end with this login, because "
		      "systemd-run could not move it to a scope of its own: "
		      "mount the volume from fstab with systemctl start, or "
		      "with clustershell mount",
		    dir);
}
