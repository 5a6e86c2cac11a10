/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <libmount/libmount.h>
#include <stdio.h>

#include "host/procfs.h"
#include "mount_tab.h"

bool
tab_has(dev_t dev, char dir[4096])
{
	struct procfs_mount m = { 0 };

	dir[0] = '\0';
	while (procfs_next_mount(&m))
		if (m.dev == dev)
			strlcpy(dir, m.dir, 4096);
	return dir[0] != '\0';
}

/* A name with blanks is escaped in utab, and so is not found. */
bool
tab_known(const char *dir)
{
	char want[4200], line[8192];
	bool found = false;
	FILE *f = fopen("/run/mount/utab", "re");

	snprintf(want, sizeof(want), "TARGET=%s ", dir);
	while (f != NULL && !found && fgets(line, sizeof(line), f) != NULL)
		found = strstr(line, want) != NULL;
	if (f != NULL)
		fclose(f);
	return found;
}

static void
update_utab(const char *gone, struct libmnt_fs *fs)
{
	struct libmnt_update *u = mnt_new_update();

	if (u == NULL)
		return;
	/* Without utab, umount(8) falls back to umount.fuse.gfs. */
	if (mnt_update_set_fs(u, 0, gone, fs) == 0)
		(void)mnt_update_table(u, NULL);
	mnt_free_update(u);
}

void
tab_add(const char *device, const char *dir, const char *options)
{
	struct libmnt_fs *fs = mnt_new_fs();
	char list[1024];

	if (fs == NULL)
		return;
	/* Removes a stale entry of a mount that was never unmounted. */
	tab_remove(dir);
	snprintf(list, sizeof(list), "helper=gfs%s", options);
	if (mnt_fs_set_source(fs, device) == 0 &&
	    mnt_fs_set_target(fs, dir) == 0 &&
	    mnt_fs_set_fstype(fs, "fuse.gfs") == 0 &&
	    mnt_fs_set_options(fs, list) == 0)
		update_utab(NULL, fs);
	mnt_unref_fs(fs);
}

void
tab_remove(const char *dir)
{
	update_utab(dir, NULL);
}
