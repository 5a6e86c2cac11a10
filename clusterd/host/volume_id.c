/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See volume_id.h. */

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/sanitize.h"
#include "base/small_file.h"
#include "volume_id.h"

/* The superblock's place on the device, and those of its fields; in bytes. */
enum {
	SB_AT = 65536,
	SB_READ = 4096,
	SB_TABLE_AT = 160,
	SB_UUID_AT = 256
};

enum {
	PATIENCE_MS = 3000
};

static int
read_id(const char *device, struct volume_id *id)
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

static void
await_answer(int fd, const char *device)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };

	if (poll(&p, 1, PATIENCE_MS) != 0)
		return;
	dprintf(STDERR_FILENO,
	    VOLUME_WAITS "%s, which does not answer and may hold the volume: "
			 "restore its paths, or detach it\n",
	    device);
	while (poll(&p, 1, -1) == -1 && errno == EINTR)
		continue;
	dprintf(STDERR_FILENO, VOLUME_ANSWERED "%s\n", device);
}

/*
 * A read of a disk cannot be interrupted, so a child makes it.  There is no
 * timeout: the silent disk may be the original of a snapshot that answers.
 */
int
volume_read_id(const char *device, struct volume_id *id)
{
	struct {
		struct volume_id id;
		int error;
	} answer = { .error = EIO };
	int fds[2];
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) == -1)
		return read_id(device, id);
	if ((pid = fork()) == 0) {
		/* The child may outlive the caller: close its files. */
		(void)dup2(fds[1], STDOUT_FILENO);
		closefrom(STDERR_FILENO);
		answer.error = read_id(device, &answer.id);
		_exit(write(STDOUT_FILENO, &answer, sizeof(answer)) == -1);
	}
	close(fds[1]);
	if (pid == -1)
		answer.error = read_id(device, &answer.id);
	else {
		await_answer(fds[0], device);
		while (read(fds[0], &answer, sizeof(answer)) == -1 &&
		    errno == EINTR)
			continue;
		(void)waitpid(pid, NULL, 0);
	}
	close(fds[0]);
	*id = answer.id;
	return answer.error;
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

/* Reads the first line of an attribute; "" if there is none. */
static void
read_attribute(const char *dir, const char *name, char *text, size_t size)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	(void)small_file_text(path, text, size);
	text[strcspn(text, "\n")] = '\0';
}

/* udev marks a path before multipathd has built its map. */
static bool
is_marked_as_path(const char *number)
{
	char line[256];
	bool found = false;
	FILE *f;

	snprintf(line, sizeof(line), "/run/udev/data/b%s", number);
	f = fopen(line, "re");
	if (f == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), f) != NULL)
		found = strcmp(line, "E:DM_MULTIPATH_DEVICE_PATH=1\n") == 0;
	(void)fclose(f);
	return found;
}

struct sysfs_place {
	char number[32]; /* major:minor */
	char dir[64];
	char partition[16]; /* its number; "" for a whole disk */
};

static void
find_place(dev_t dev, struct sysfs_place *p)
{
	snprintf(p->number, sizeof(p->number), "%u:%u", major(dev), minor(dev));
	snprintf(p->dir, sizeof(p->dir), "/sys/dev/block/%s", p->number);
	read_attribute(p->dir, "partition", p->partition, sizeof(p->partition));
}

/* Is this a path, or a partition of a path, by udev's marks? */
static bool
awaits_map(dev_t dev)
{
	struct sysfs_place p;
	char disk[32] = "";

	find_place(dev, &p);
	if (p.partition[0] != '\0')
		read_attribute(p.dir, "../dev", disk, sizeof(disk));
	return is_marked_as_path(p.number) || is_marked_as_path(disk);
}

/*
 * Finds the name of the multipath map on this device.  For a partition of a
 * path, that is the map which kpartx has made of the same partition.
 */
static bool
find_map(const char *device, char *name, size_t size)
{
	char pattern[128], prefix[32] = "mpath-", uuid[32];
	struct sysfs_place p;
	struct stat st;
	glob_t g = { 0 };

	if (stat(device, &st) == -1 || !S_ISBLK(st.st_mode))
		return false;
	find_place(st.st_rdev, &p);
	if (p.partition[0] != '\0')
		snprintf(prefix, sizeof(prefix), "part%s-mpath-", p.partition);
	snprintf(pattern, sizeof(pattern), "%s/%sholders/*", p.dir,
	    p.partition[0] != '\0' ? "../holders/*/" : "");
	(void)glob(pattern, 0, NULL, &g);
	name[0] = '\0';
	for (size_t i = 0; i < g.gl_pathc && name[0] == '\0'; i++) {
		read_attribute(g.gl_pathv[i], "dm/uuid", uuid, sizeof(uuid));
		if (strncmp(uuid, prefix, strlen(prefix)) == 0)
			read_attribute(g.gl_pathv[i], "dm/name", name, size);
	}
	globfree(&g);
	return name[0] != '\0';
}

void
volume_use_map(char path[PATH_MAX])
{
	char name[128], map[160];

	if (!find_map(path, name, sizeof(name)))
		return;
	snprintf(map, sizeof(map), "/dev/mapper/%s", name);
	if (access(map, F_OK) == 0)
		(void)strlcpy(path, map, PATH_MAX);
}

bool
volume_is_one_path(const char *device)
{
	struct stat st;
	char name[128];

	return stat(device, &st) == 0 && S_ISBLK(st.st_mode) &&
	    (awaits_map(st.st_rdev) || find_map(device, name, sizeof(name)));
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
	if (!volume_is_tag(name)) {
		volume_use_map(path);
		return 0;
	}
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

	/* A mount may still use the path that now has a map. */
	return volume_same_device(name, device) ||
	    (volume_resolve(name, path, why) == 0 &&
		volume_same_device(path, device));
}
