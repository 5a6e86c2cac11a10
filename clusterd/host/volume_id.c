/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See volume_id.h. */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <unistd.h>

#include "base/sanitize.h"
#include "volume_id.h"

/* The superblock's place on the device, and those of its fields; in bytes. */
enum {
	SB_AT = 65536,
	SB_READ = 4096,
	SB_TABLE_AT = 160,
	SB_UUID_AT = 256
};

int
volume_read_id(const char *device, struct volume_id *id)
{
	static const uint8_t head[] = { 0x01, 0x16, 0x19, 0x70, 0, 0, 0, 1 };
	_Alignas(SB_READ) uint8_t sb[SB_READ];
	/* O_NONBLOCK leaves the tray of a drive alone. */
	int error, fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	size_t len = 0;
	ssize_t n;

	memset(id, 0, sizeof(*id));
	if (fd == -1)
		return errno;
	/* The file system of an image may not support O_DIRECT. */
	(void)fcntl(fd, F_SETFL, O_DIRECT);
	n = pread(fd, sb, sizeof(sb), SB_AT);
	error = errno;
	close(fd);
	if (n == -1)
		return error;
	if (n != SB_READ || memcmp(sb, head, sizeof(head)) != 0)
		return EMEDIUMTYPE;
	memcpy(id->label, sb + SB_TABLE_AT, sizeof(id->label) - 1);
	sanitize_text(id->label);
	for (unsigned i = 0; i < 16; i++)
		len += (size_t)snprintf(id->uuid + len, sizeof(id->uuid) - len,
		    i == 4 || i == 6 || i == 8 || i == 10 ? "-%02x" : "%02x",
		    sb[SB_UUID_AT + i]);
	return 0;
}

bool
volume_has_tag(const struct volume_id *id, const char *tag)
{
	if (strncmp(tag, "UUID=", 5) == 0)
		return strcasecmp(tag + 5, id->uuid) == 0;
	return strncmp(tag, "LABEL=", 6) == 0 && tag[6] != '\0' &&
	    strcmp(tag + 6, id->label) == 0;
}

static bool
has_sysfs_file(dev_t dev, const char *pattern)
{
	char path[96];
	glob_t g;
	bool found;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(dev),
	    minor(dev), pattern);
	found = glob(path, GLOB_NOSORT, NULL, &g) == 0;
	globfree(&g);
	return found;
}

/* udev marks a path before multipathd has built its map. */
static bool
awaits_map(dev_t dev)
{
	char line[256];
	bool found = false;
	FILE *f;

	snprintf(line, sizeof(line), "/run/udev/data/b%u:%u", major(dev),
	    minor(dev));
	f = fopen(line, "re");
	if (f == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), f) != NULL)
		found = strcmp(line, "E:DM_MULTIPATH_DEVICE_PATH=1\n") == 0;
	(void)fclose(f);
	return found;
}

/* Is another device built on this one, or on the disk of this partition? */
static bool
is_component(dev_t dev)
{
	return has_sysfs_file(dev, "holders/*") || awaits_map(dev) ||
	    (has_sysfs_file(dev, "partition") &&
		has_sysfs_file(dev, "../holders/*"));
}

/* Of the links, only those in /dev/mapper are better names of a device. */
static bool
is_candidate(const char *path)
{
	struct stat st;

	return fstatat(AT_FDCWD, path, &st,
		   strncmp(path, "/dev/mapper/", 12) == 0 ?
		       0 :
		       AT_SYMLINK_NOFOLLOW) == 0 &&
	    S_ISBLK(st.st_mode) && !is_component(st.st_rdev);
}

int
volume_resolve(const char *name, char path[PATH_MAX], char why[VOLUME_WHY])
{
	struct volume_id id;
	int error = ENOENT;
	glob_t g = { 0 };

	(void)strlcpy(path, name, PATH_MAX);
	if (!volume_is_tag(name))
		return 0;
	snprintf(why, VOLUME_WHY, "no disk of this machine has %.80s: %s", name,
	    geteuid() != 0 ? "only root can read all disks" :
			     "attach the disk, or start multipathd if it has "
			     "several paths; blkid lists the volumes");
	(void)glob("/dev/mapper/*", 0, NULL, &g);
	(void)glob("/dev/*", GLOB_APPEND, NULL, &g);
	for (size_t i = 0; i < g.gl_pathc && error != ENOTUNIQ; i++) {
		const char *device = g.gl_pathv[i];

		if (!is_candidate(device) || volume_read_id(device, &id) != 0 ||
		    !volume_has_tag(&id, name))
			continue;
		if (error == ENOENT) {
			(void)strlcpy(path, device, PATH_MAX);
			error = 0;
		} else if (!volume_same_device(path, device)) {
			snprintf(why, VOLUME_WHY,
			    "both %.80s and %.80s have %.80s: start multipathd "
			    "if they are paths to one disk; otherwise detach "
			    "the copy, or rename it with gfs tune -U and -L",
			    path, device, name);
			error = ENOTUNIQ;
		}
	}
	globfree(&g);
	return error;
}

bool
volume_same_device(const char *a, const char *b)
{
	struct stat x, y;

	if (stat(a, &x) == -1 || stat(b, &y) == -1)
		return false;
	if (S_ISBLK(x.st_mode))
		return S_ISBLK(y.st_mode) && x.st_rdev == y.st_rdev;
	return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

bool
volume_names_device(const char *name, const char *device)
{
	char path[PATH_MAX], why[VOLUME_WHY];

	return volume_resolve(name, path, why) == 0 &&
	    volume_same_device(path, device);
}
