/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the disk of a volume, and opens its paths.
 *
 * disk.1  A reservation covers a whole disk, so the volume must fill one.
 * disk.2  A name may lead to another disk on each node, where the absence of a
 *         key would prove nothing.  So the disk must hold the volume.  A disk
 *         without a volume needs a name that is made from its WWID.
 * disk.3  Only one disk has the lock table of a tag.  The daemon relies on
 *         that, since it cannot search for a tag (reload/fence_disks.c).
 */

#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include <glob.h>
#include <linux/nvme_ioctl.h>
#include <stdio.h>

#include "base/small_file.h"
#include "host/disk_stack.h"
#include "host/volume_id.h"
#include "reserve.h"

#define ATTRIBUTE_LEN 256

/* disk.2.  The direct read also delays a fence while the whole disk stalls. */
static bool
check_volume(const struct disk *d, const char *device, const char *table)
{
	struct volume_id id;
	int error = volume_read_id(d->path, &id);

	if (error == EMEDIUMTYPE)
		return (strncmp(device, "/dev/disk/by-id/", 16) == 0 &&
			   strncmp(device + 16, "dm-name-", 8) != 0) ||
		    disk_fail(d,
			"%s holds no volume: run mkfs.gfs, or name the disk by "
			"its link in /dev/disk/by-id",
			device);
	if (error != 0)
		return disk_fail(d, "%s: %s", device, strerror(error));
	if (strcmp(id.label, table) != 0 ||
	    (volume_is_tag(device) && !volume_has_tag(&id, device)))
		return disk_fail(d,
		    "%s holds the volume %s, UUID=%s: correct the name or the "
		    "device in filesystems",
		    d->path, id.label, id.uuid);
	return true;
}

static bool
has_file(const char *dir, const char *pattern)
{
	char path[PATH_MAX];
	glob_t g = { 0 };
	bool found;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, pattern);
	found = glob(path, GLOB_NOSORT, NULL, &g) == 0;
	globfree(&g);
	return found;
}

/* disk.1 */
static bool
check_whole(struct disk *d, dev_t dev)
{
	char dir[256], path[PATH_MAX], uuid[16];

	(void)snprintf(dir, sizeof(dir), "/sys/dev/block/%u:%u", major(dev),
	    minor(dev));
	if (realpath(dir, path) != NULL)
		strlcpy(d->kernel_name, strrchr(path, '/') + 1,
		    sizeof(d->kernel_name));
	(void)snprintf(path, sizeof(path), "%s/dm/uuid", dir);
	(void)small_file_text(path, uuid, sizeof(uuid));
	d->map = strncmp(uuid, "mpath-", 6) == 0;
	if (has_file(dir, "partition") ||
	    (!d->map && has_file(dir, "slaves/*")))
		return disk_fail(d,
		    "a reservation takes a whole disk, and this is a partition "
		    "or logical volume: use a whole disk");
	if (volume_is_one_path(d->path))
		return disk_fail(d,
		    "this is one path of a multipath disk: start multipathd");
	if (has_file(dir, "*/partition") || has_file(dir, "holders/*"))
		return disk_fail(d,
		    "a reservation would cut off the partitions or logical "
		    "volumes on this disk: use a disk without them");
	return true;
}

/* Reads a file of the device in sysfs.  The text is empty after an error. */
static void
read_attribute(const char *name, const char *pattern, char text[ATTRIBUTE_LEN])
{
	char path[PATH_MAX];
	glob_t g = { 0 };

	text[0] = '\0';
	(void)snprintf(path, sizeof(path), "/sys/block/%s/%s", name, pattern);
	if (glob(path, GLOB_NOSORT, NULL, &g) == 0)
		(void)small_file_text(g.gl_pathv[0], text, ATTRIBUTE_LEN);
	globfree(&g);
}

bool
disk_omits_flushes(const char *name)
{
	char mode[ATTRIBUTE_LEN];

	read_attribute(name, "queue/write_cache", mode);
	return strcmp(mode, "write through\n") == 0;
}

/* Makes the kernel read the disk's cache mode again. */
bool
disk_rescan(const char *name)
{
	char path[PATH_MAX];
	bool done;
	int fd;

	(void)snprintf(path, sizeof(path), "/sys/block/%s/device/rescan", name);
	if ((fd = open(path, O_WRONLY | O_CLOEXEC)) == -1)
		return false;
	done = write(fd, "1", 1) == 1;
	close(fd);
	return done;
}

/* A command would wait for a path that the kernel knows to be down. */
bool
disk_is_down(const char *name)
{
	char state[ATTRIBUTE_LEN];

	read_attribute(name, "device/state", state);
	return state[0] != '\0' && strcmp(state, "running\n") != 0 &&
	    strcmp(state, "live\n") != 0;
}

static void
open_path(struct disk *d, const char *path, const char *name)
{
	struct path *p = &d->paths[d->npaths];
	char initiator[ATTRIBUTE_LEN];
	int nsid;

	/* udev would read the disk again after a close for writing. */
	if ((p->fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)) == -1)
		return;
	nsid = ioctl(p->fd, NVME_IOCTL_ID);
	p->nsid = (uint32_t)MAX(nsid, 0);
	strlcpy(p->name, name, sizeof(p->name));
	read_attribute(name, "device/../../iscsi_session/*/initiatorname",
	    initiator);
	p->initiator = pr_hash_name(initiator, strlen(initiator));
	d->npaths++;
}

/* The rules for a path that may return also need those that are down. */
static void
add_closed_path(struct disk *d, const char *name)
{
	struct path *p;

	for (p = d->paths; p < d->paths + d->npaths; p++)
		if (strcmp(p->name, name) == 0)
			return;
	if (d->npaths == DISK_PATHS_MAX)
		return;
	d->npaths++;
	strlcpy(p->name, name, sizeof(p->name));
	p->fd = -1;
	p->silent = true;
}

static bool
open_paths(struct disk *d, dev_t dev)
{
	struct disk_stack s = { .n = 0 };
	char path[64];
	unsigned up;

	(void)disk_stack_add(&s, dev);
	if (!d->map)
		open_path(d, d->path, d->kernel_name);
	for (unsigned i = 0; d->map && i < s.n; i++) {
		(void)snprintf(path, sizeof(path), "/dev/%s", s.disks[i].name);
		if (d->npaths < DISK_PATHS_MAX &&
		    !disk_is_down(s.disks[i].name))
			open_path(d, path, s.disks[i].name);
	}
	up = d->npaths;
	for (unsigned i = 0; d->map && i < s.n; i++)
		add_closed_path(d, s.disks[i].name);
	disk_stack_free(&s);
	return up > 0 ||
	    disk_fail(d, "no path of the disk can be opened: restore one%s",
		geteuid() == 0 ? "" : ", and run this as root");
}

bool
disk_open(struct disk *d, const char *device, const char *table)
{
	char why[VOLUME_WHY], label[128];
	const char *name = device;
	dev_t dev;

	if (table != NULL && volume_is_tag(device)) { /* disk.3 */
		(void)snprintf(label, sizeof(label), "LABEL=%s", table);
		name = label;
	}
	if (volume_resolve(name, d->path, why) != 0)
		return disk_fail(d, "%s", why);
	if ((dev = disk_stack_device(d->path)) == 0)
		return disk_fail(d,
		    "there is no such block device: attach the disk, or correct "
		    "its name");
	return check_whole(d, dev) && open_paths(d, dev) &&
	    (table == NULL || check_volume(d, device, table));
}
