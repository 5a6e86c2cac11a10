/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds out whether this node's disk of a service is silent.  An idle mount
 * cannot tell, so the runner also reads a block of each disk.  An error is an
 * answer, which the mount judges.
 */

#include <fcntl.h>
#include <stdalign.h>
#include <unistd.h>

#include "host/procfs.h"
#include "runner_internal.h"

#define SILENT_US UINT64_C(5000000) /* as for a mount */

/* The entry may name a tag, or one path of a map; the mount has the device. */
static int
open_disk(const struct conf_fs *fs)
{
	struct procfs_volume v;
	const bool found =
	    procfs_find_volume(fs->mount, VOLUME_GFS | VOLUME_KERNEL, &v);

	return open(found ? v.source : fs->device,
	    O_RDONLY | O_DIRECT | O_CLOEXEC);
}

void
disk_read_blocks(const struct conf_service *entry)
{
	static alignas(4096) char block[4096];

	for (unsigned i = 0; i < entry->nvolumes; i++) {
		const struct conf_fs *fs =
		    conf_fs_byname(runner.args.conf, entry->volumes[i]);
		const int fd = fs == NULL ? -1 : open_disk(fs);

		if (fd == -1)
			continue;
		(void)!read(fd, block, sizeof(block));
		close(fd);
	}
}

static bool
has_same_volumes(const struct conf_service *a, const struct conf_service *b)
{
	for (unsigned i = 0; i < a->nvolumes; i++)
		if (!conf_service_has_volume(b, a->volumes[i]))
			return false;
	return a->nvolumes == b->nvolumes;
}

/* The first service with these volumes tests them for the later ones. */
void
disk_advance(struct service *s, bool has_volumes)
{
	const struct service *first = runner.services;
	struct disk_state *d = &s->disk;

	if (!has_volumes)
		d->silent = false;
	if (!has_volumes || !runner.ticks || s->entry->nvolumes == 0)
		return;
	while (!has_same_volumes(first->entry, s->entry))
		first++;
	if (first != s) {
		d->silent = first->disk.silent;
		return;
	}
	(void)task_take(&d->task);
	if (d->task.pid == 0 && runner.now - d->asked_at >= PROBE_US) {
		d->asked_at = runner.now;
		task_start(&d->task, TASK_DISK, s->entry);
	}
	d->silent = runner.now - d->asked_at >= SILENT_US ||
	    lock_has_silent_mount(s->entry);
}
