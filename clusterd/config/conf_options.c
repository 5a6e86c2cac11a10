/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Checks the options of volumes with the mount.gfs that would get them. */

#include "base/loop.h"
#include "conf_finding.h"
#include "conf_host.h"
#include "ipc/mount_check.h"
#include "process/proc.h"
#include "process/run.h"

#define CHECK_US UINT64_C(10000000)

struct question {
	struct check k;
	struct loop *loop;
	const struct conf_fs *fs;
};

static void
report_options(void *arg, const struct run_result *r)
{
	struct question *q = arg;

	loop_stop(q->loop);
	if (r->signaled || r->code != MOUNT_CHECK_BAD)
		return;
	begin(&q->k, "W108", "filesystems.%s.options", q->fs->name);
	text(&q->k, "%s cannot be mounted: %s", q->fs->name, r->last);
	fix(&q->k, "correct or remove that option");
	end(&q->k);
}

static void
check_options(struct question *q)
{
	char path[PATH_MAX], flag[sizeof(MOUNT_CHECK) + CONF_PATH_LEN];
	const char *argv[] = { path, flag, NULL };
	struct run *run;

	if (!proc_beside("mount.gfs", path) || (q->loop = loop_new()) == NULL)
		return;
	(void)snprintf(flag, sizeof(flag), MOUNT_CHECK "%s", q->fs->options);
	run = run_new(q->loop, argv, NULL, 0, CHECK_US, report_options, q);
	if (run != NULL)
		loop_run(q->loop, NULL, NULL);
	run_free(run);
	loop_free(q->loop);
}

void
conf_host_options(const struct conf *c, const struct conf *old,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct question q = { .k = { .c = c, .report = report, .arg = arg } };
	const struct conf_fs *was;

	for (q.fs = c->fs; q.fs < c->fs + c->nfs; q.fs++) {
		if (q.fs->driver != SIDE_USER || q.fs->options[0] == '\0')
			continue;
		was = old == NULL ? NULL : conf_fs_byname(old, q.fs->name);
		if (was == NULL || was->driver != SIDE_USER ||
		    strcmp(was->options, q.fs->options) != 0)
			check_options(&q);
	}
}
