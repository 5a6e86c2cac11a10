/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Inspects the device and the kernel's settings before a mount.  The warnings
 * are kept for the log, because clusterd discards the output of a mount that
 * succeeds.
 */

#include <sys/ioctl.h>
#include <sys/stat.h>

#include <blkid/blkid.h>
#include <err.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/small_file.h"
#include "libgfs/common/fs.h"
#include "mkfs_probe.h"
#include "mount_gfs.h"

enum {
	MAP_WAIT_MS = 10000,
	MAP_POLL_MS = 100
};

static char warnings[5][VOLUME_WHY];
static unsigned nwarnings;
static bool searched;

static void PRINTF_LIKE(1, 2) add_warning(const char *fmt, ...)
{
	va_list ap;

	ASSERT(nwarnings < NITEMS(warnings));
	va_start(ap, fmt);
	vsnprintf(warnings[nwarnings], sizeof(warnings[0]), fmt, ap);
	va_end(ap);
	warnx("%s", warnings[nwarnings++]);
}

void
inspect_log_warnings(struct gfs *fs)
{
	for (unsigned i = 0; i < nwarnings; i++)
		gfs_log(fs, "%s", warnings[i]);
}

/* Root could write to a file without write permission, but should not. */
static bool
file_protected(const char *path, const struct stat *st)
{
	return (st->st_mode & (S_IWUSR | S_IWGRP | S_IWOTH)) == 0 ||
	    faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) == -1;
}

/* A protected block device can be opened for writing, but refuses writes. */
static void
heed_protection(struct mount_opts *o, int fd)
{
	struct stat st;
	int ro = 0;

	if (fstat(fd, &st) == 0 &&
	    (S_ISBLK(st.st_mode) ?
		    ioctl(fd, BLKROGET, &ro) == 0 && ro != 0 :
		    o->readonly && file_protected(o->device, &st))) {
		if (!o->readonly)
			add_warning(
			    "%s is write-protected: mounting it read-only",
			    o->device);
		o->readonly = o->spectator = true;
	}
}

/* A volume beside partitions may be stale, so not even a replay may write. */
static bool
accept_table(struct mount_opts *o, bool has_volume, const char *type,
    char why[VOLUME_WHY])
{
	if (probe_is_volume_with_empty_table(o->device)) {
		add_warning(EMPTY_TABLE_TEXT, o->device);
		return true;
	}
	snprintf(why, VOLUME_WHY,
	    "%s holds a partition table (%s): name the partition, or remove a "
	    "stale table with wipefs --offset",
	    o->device, type);
	if (!has_volume || !o->readonly)
		return false;
	add_warning("%s", why);
	o->spectator = true;
	return true;
}

/* Returns false and a message if the device holds something else than GFS2. */
static bool
accept_contents(struct mount_opts *o, int fd, char why[VOLUME_WHY])
{
	blkid_probe pr = blkid_new_probe();
	const char *type = NULL, *table;
	bool ok = true;

	if (pr == NULL)
		return true;
	blkid_probe_enable_superblocks(pr, 1);
	blkid_probe_enable_partitions(pr, 1);
	if (blkid_probe_set_device(pr, fd, 0, 0) == 0 &&
	    blkid_do_safeprobe(pr) == 0) {
		if (blkid_probe_lookup_value(pr, "TYPE", &type, NULL) == 0 &&
		    strcmp(type, "gfs2") != 0) {
			snprintf(why, VOLUME_WHY, "%s holds %s, not GFS2",
			    o->device, type);
			ok = false;
		} else if (blkid_probe_lookup_value(pr, "PTTYPE", &table,
			       NULL) == 0)
			ok = accept_table(o, type != NULL, table, why);
	}
	blkid_free_probe(pr);
	return ok;
}

/* multipathd cannot build a map on a path that a mount has claimed. */
static void
await_map(char path[PATH_MAX])
{
	for (int ms = 0; ms < MAP_WAIT_MS && volume_is_one_path(path);
	     ms += MAP_POLL_MS) {
		(void)poll(NULL, 0, MAP_POLL_MS);
		volume_use_map(path);
	}
	if (volume_is_one_path(path))
		add_warning("%s is a single path of a multipath disk whose map "
			    "is missing, so the loss of that path ends the "
			    "mount: unmount, run multipath, and mount again",
		    path);
}

bool
inspect_device(struct mount_opts *o, char path[PATH_MAX], char why[VOLUME_WHY])
{
	bool ok;
	int fd;

	if (volume_resolve(o->device, path, why) != 0)
		return false;
	await_map(path);
	searched = strcmp(o->device, path) != 0;
	o->device = path;
	/* libblkid cannot use O_DIRECT.  The mount reports a failed open. */
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd == -1)
		return true;
	heed_protection(o, fd);
	ok = accept_contents(o, fd, why);
	close(fd);
	return ok;
}

bool
inspect_has_searched(void)
{
	return searched;
}

void
inspect_fuse_timeout(void)
{
	static const char *const names[] = { "max", "default" };
	char path[64], text[16];

	for (size_t i = 0; i < NITEMS(names); i++) {
		snprintf(path, sizeof(path),
		    "/proc/sys/fs/fuse/%s_request_timeout", names[i]);
		if (small_file_text(path, text, sizeof(text)) > 0 &&
		    text[0] != '0')
			add_warning(
			    "fs.fuse.%s_request_timeout is %ld, so the "
			    "kernel aborts the mount if a call waits that "
			    "many seconds, even for a file lock: set it "
			    "to 0 with sysctl, and mount again",
			    names[i], strtol(text, NULL, 10));
	}
}
