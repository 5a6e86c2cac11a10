/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Health checks of the disks and the free space of mounted volumes. */

#include "host/disk_queue.h"
#include "ipc/reason.h"
#include "health_check.h"

#define MB	   UINT64_C(1000000)
#define ARRAY_NEXT "add space to the array, or make the disk writable"

static const char *
find_mount_device(const struct health *h, const char *mount)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_FS, i, &r); i++)
		if (is(&r, "mount", mount))
			return str(&r, "device");
	return "?";
}

/* The mount words the cause; see report_bad_block() in libgfs. */
static const char *
choose_next(const char *cause, const char *usual)
{
	switch (reason_find(TOPIC_DISK, cause)) {
	case REASON_REPLAY_WRITE:
		return "repair the disk, or unmount the volume on all nodes and copy it";
	case REASON_REPLAY_READ:
		return "unmount the volume on all nodes, then run fsck.gfs";
	default:
		return usual;
	}
}

/* "disk DEVICE FACT FILE: CAUSE" */
static void
report_row(struct health *h, const struct row *r, const char *fact,
    const char *next)
{
	char name[64];

	file_name(r, name, sizeof(name));
	health_report(h, str(r, "fs"), num(r, "since_us"), next,
	    "disk %s %s %s: %s", find_mount_device(h, str(r, "mount")), fact,
	    name, str(r, "cause"));
}

static void
report_disk(struct health *h, const char *kind, const char *fact,
    const char *next)
{
	struct row r;
	unsigned i = 0;

	while (next_fault(h, kind, &i, &r))
		report_row(h, &r, fact, choose_next(str(&r, "cause"), next));
}

void
fs_read_error(struct health *h)
{
	report_disk(h, "unreadable", "has failed reads of",
	    "check the kernel log, the disk and its paths; restore a file that "
	    "stays unreadable");
}

void
fs_write_error(struct health *h)
{
	report_disk(h, "refused", "has refused writes to", ARRAY_NEXT);
}

void
fs_writes_held(struct health *h)
{
	report_disk(h, "held", "blocks writes to", ARRAY_NEXT);
}

void
fs_no_queue(struct health *h)
{
	char next[QUEUE_REMEDY];
	struct row r;
	unsigned i = 0;

	while (next_fault(h, "unqueued", &i, &r)) {
		disk_queue_advise(str(&r, "cause"), next);
		report_row(h, &r, "does not wait for a lost path to", next);
	}
}

/* The mount words the cause; see probe_watch() in libgfs. */
static const char *
choose_exact_next(const char *cause)
{
	switch (reason_find(TOPIC_INEXACT, cause)) {
	case REASON_MOUNT_MOVED:
		return "uncover the mount, or bind the volume to that directory again";
	case REASON_PROBER_DENIED:
		return "allow CAP_DAC_READ_SEARCH, unshare and open_by_handle_at, "
		       "then mount the volume again";
	case REASON_PROBER_SILENT:
		return "continue or kill that gfs-prober; the mount restarts it";
	case REASON_KERNEL:
		return "explain FS_INEXACT";
	default:
		return "unmount it, and mount it as before";
	}
}

void
fs_inexact(struct health *h)
{
	struct row r;

	for (unsigned i = 0; next_fault(h, "inexact", &i, &r);)
		health_report(h, str(&r, "fs"), num(&r, "since_us"),
		    choose_exact_next(str(&r, "cause")),
		    "%s may show zeroes, or old sizes and modes: %s",
		    str(&r, "mount"), str(&r, "cause"));
}

void
fs_one_path(struct health *h)
{
	struct row r;

	for (unsigned i = 0; next_fault(h, "onepath", &i, &r);)
		health_report(h, str(&r, "fs"), num(&r, "since_us"),
		    "unmount the volume, run multipath, and mount it again",
		    "%s uses %s, a single path of a multipath disk",
		    str(&r, "mount"), str(&r, "cause"));
}

/* A mount that is starting has no device yet. */
void
check_fs_source(struct health *h)
{
	struct row own, peer;

	for (unsigned i = 0; row_at(h, A_FS, i, &own); i++)
		for (unsigned k = 0; row_at(h, A_PEER_FS, k, &peer); k++) {
			if (!is(&peer, "fs", str(&own, "fs")) ||
			    is(&peer, "device", str(&own, "device")) ||
			    is(&peer, "device", "") || is(&own, "device", ""))
				continue;
			health_report(h, str(&own, "fs"), 0,
			    "explain FS_SOURCE",
			    "%s has the source %s here, but %s on %s: Samba's "
			    "clients of these nodes do not exclude each other",
			    str(&own, "fs"), str(&own, "device"),
			    str(&peer, "device"), str(&peer, "node"));
			break;
		}
}

static void
report_space(struct health *h, bool full)
{
	uint64_t size, left;
	char next[255];
	struct row r;

	for (unsigned i = 0; row_at(h, A_FS, i, &r); i++) {
		size = num(&r, "size_bytes");
		left = num(&r, "free_bytes");
		/* Writes fail before the last blocks are used. */
		if (left >= size / 10 ||
		    full != (left < MIN(size / 100, 64 * MB)))
			continue;
		snprintf(next, sizeof(next),
		    "remove files, or enlarge the disk and run: gfs grow %.200s",
		    str(&r, "mount"));
		health_report(h, str(&r, "fs"), 0, next,
		    "%s is %sfull: %llu of %llu MB are free", str(&r, "mount"),
		    full ? "" : "nearly ", (unsigned long long)(left / MB),
		    (unsigned long long)(size / MB));
	}
}

void
fs_full(struct health *h)
{
	report_space(h, true);
}

void
fs_nearly_full(struct health *h)
{
	report_space(h, false);
}
