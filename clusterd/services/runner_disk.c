/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds out whether this node's disk of a service is silent.  An idle mount
 * cannot tell, so the runner also reads a block of each disk.  An error is an
 * answer, which the mount judges.
 */

#include "runner_internal.h"

#define SILENT_US UINT64_C(5000000) /* as for a mount */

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
