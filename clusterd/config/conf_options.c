/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Checks the options of volumes with the mount.gfs that would get them. */

#include "conf_finding.h"
#include "conf_host.h"
#include "ipc/mount_check.h"
#include "process/proc.h"
#include "process/run_wait.h"

#define CHECK_US UINT64_C(10000000)

static void
check_options(struct check *k, const struct conf_fs *fs)
{
	char path[PATH_MAX], flag[sizeof(MOUNT_CHECK) + CONF_PATH_LEN];
	const char *argv[] = { path, flag, NULL };
	const struct run_what what = { .argv = argv, .timeout_us = CHECK_US };
	struct run_result r;

	(void)snprintf(flag, sizeof(flag), MOUNT_CHECK "%s", fs->options);
	if (!proc_beside("mount.gfs", path) || run_and_wait(&what, &r, NULL) ||
	    r.signaled || r.code != MOUNT_CHECK_BAD)
		return;
	begin(k, "W108", "filesystems.%s.options", fs->name);
	text(k, "%s cannot be mounted: %s", fs->name, r.last);
	fix(k, "correct or remove that option");
	end(k);
}

void
conf_host_options(const struct conf *c, const struct conf *old,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	const struct conf_fs *fs, *was;

	for (fs = c->fs; fs < c->fs + c->nfs; fs++) {
		if (fs->driver != SIDE_USER || fs->options[0] == '\0')
			continue;
		was = old == NULL ? NULL : conf_fs_byname(old, fs->name);
		if (was == NULL || was->driver != SIDE_USER ||
		    strcmp(was->options, fs->options) != 0)
			check_options(&k, fs);
	}
}
