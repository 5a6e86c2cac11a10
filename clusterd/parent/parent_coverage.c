/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tells the engine which volumes the storage fences cover.  A mount is judged
 * by the device that its process has open, however that device was named.  The
 * report repeats, because a logical volume can grow onto another disk.
 */

#include "host/procfs.h"
#include "ipc/proto.h"
#include "reload/fence_disks.h"
#include "volumes/mounts.h"
#include "parent_internal.h"

#define REPEAT_US UINT64_C(2000000)

struct report {
	const struct conf *conf;
	struct fence_disks *disks;
	bool mounted[CONF_FS_MAX];
	struct coverage row;
	bool judged; /* a device of the row's mount */
	struct wbuf w;
};

/* A mount may have inherited other devices, so the worst verdict counts. */
static bool
judge_file(void *arg, const struct procfs_file *f)
{
	struct report *r = arg;
	struct coverage c = r->row;
	dev_t dev = disk_stack_device(f->link);

	if (dev == 0)
		return false;
	fence_disks_judge(r->disks, dev, &c);
	if (!r->judged || c.verdict > r->row.verdict)
		r->row = c;
	r->judged = true;
	return false;
}

static void
add_mount(void *arg, pid_t pid, const char *name)
{
	struct report *r = arg;
	const struct conf_fs *fs = conf_fs_byname(r->conf, name);

	if (fs != NULL)
		r->mounted[fs - r->conf->fs] = true;
	r->row.pid = (uint32_t)pid;
	strlcpy(r->row.fs, name, sizeof(r->row.fs));
	r->judged = false;
	(void)procfs_uses(pid, USES_FDS, judge_file, r);
	if (!r->judged)
		fence_disks_judge(r->disks, 0, &r->row);
	coverage_put(&r->w, &r->row);
}

/* A tag is left out, because the search for it can block. */
static void
add_unmounted(struct report *r, const struct conf_fs *fs)
{
	dev_t dev = fs->device[0] == '/' ? disk_stack_device(fs->device) : 0;
	struct coverage c = { .pid = 0 };

	if (dev == 0 || !conf_fs_on_node(fs, parent.set->self))
		return;
	strlcpy(c.fs, fs->name, sizeof(c.fs));
	fence_disks_judge(r->disks, dev, &c);
	coverage_put(&r->w, &c);
}

void
parent_report_coverage(void *arg)
{
	struct report r = { .conf = parent.set->conf };

	if (parent.state != CHILD_UP ||
	    (r.disks = fence_disks_new(r.conf)) == NULL)
		return;
	wbuf_init(&r.w, MSG_MAX);
	mounts_each(parent.mounts, add_mount, &r);
	for (unsigned i = 0; i < r.conf->nfs; i++)
		if (!r.mounted[i])
			add_unmounted(&r, &r.conf->fs[i]);
	supervise_send_buf(&parent.engine, M_COVERAGE, &r.w, -1);
	fence_disks_free(r.disks);
	loop_timer_set(parent.coverage, REPEAT_US);
}
