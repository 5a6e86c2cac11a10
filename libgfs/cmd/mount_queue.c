/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Watches for a disk beneath the volume that fails requests while it has no
 * path.  Only root may ask, so the worker's parent does, and shares the result
 * with the worker.
 */

#include <sys/mman.h>
#include <sys/stat.h>

#include <err.h>
#include <stdatomic.h>

#include "host/disk_queue.h"
#include "mount_gfs.h"

static dev_t volume;
static char first_cause[QUEUE_CAUSE];
/* A check writes the cause that the worker does not read. */
static struct {
	_Atomic unsigned checks;
	char causes[2][QUEUE_CAUSE];
} * shared;

void
queueing_check(void)
{
	if (shared == NULL)
		return;
	(void)disk_queue_find_limit(NULL, volume,
	    shared->causes[(atomic_load(&shared->checks) + 1) % 2]);
	atomic_fetch_add(&shared->checks, 1);
}

void
queueing_start(int fd)
{
	struct stat st;
	void *page;

	if (shared != NULL || fstat(fd, &st) == -1 || !S_ISBLK(st.st_mode))
		return;
	page = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (page == MAP_FAILED)
		return;
	shared = page;
	volume = st.st_rdev;
	queueing_check();
	(void)strlcpy(first_cause, queueing_get_limit(), sizeof(first_cause));
}

const char *
queueing_get_limit(void)
{
	if (shared == NULL)
		return "";
	return shared->causes[atomic_load(&shared->checks) % 2];
}

void
queueing_warn(const char *device)
{
	char remedy[QUEUE_REMEDY];

	if (first_cause[0] == '\0')
		return;
	disk_queue_advise(first_cause, remedy);
	warnx("%s: %s, so an outage of the array can end the mount: %s", device,
	    first_cause, remedy);
}
