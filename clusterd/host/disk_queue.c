/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See disk_queue.h. */

#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include <glob.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>

#include "base/small_file.h"
#include "disk_queue.h"
#include "disk_stack.h"

#define ENOUGH_S 3600 /* for the reboot of an array */
#define NAME	 32
/* Other releases read the names from these beginnings of a cause. */
#define ISCSI_CAUSE(session, disk) "iSCSI " session " of disk " disk
#define NVME_CAUSE(controller)	   "NVMe controller " controller
/* Queueing hides a restart of the array, in which such a cache loses writes. */
#define CACHE_FIRST "first turn off any array cache without a battery; "
#define DEBIAN_UNIT "/lib/systemd/system/open-iscsi.service"

/* A multipath map has one target. */
struct table {
	struct dm_ioctl io;
	struct dm_target_spec target;
	char parameters[16384];
};

/*
 * The least number in the matching attributes, or INT_MAX if all are absent,
 * negative or "off".  owner gets the name of that attribute's folder, or "".
 */
static int
read_limit(const char *dir, const char *pattern, char owner[NAME])
{
	char path[PATH_MAX], text[32], *end;
	int least = INT_MAX;
	glob_t found;

	owner[0] = '\0';
	(void)snprintf(path, sizeof(path), "%s/%s", dir, pattern);
	if (glob(path, GLOB_BRACE, NULL, &found) != 0)
		return least;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		long limit;

		(void)small_file_text(found.gl_pathv[i], text, sizeof(text));
		limit = strtol(text, &end, 10);
		if (end == text || limit < 0)
			limit = INT_MAX;
		if (limit > least || realpath(found.gl_pathv[i], path) == NULL)
			continue;
		least = (int)limit;
		*strrchr(path, '/') = '\0';
		(void)strlcpy(owner, strrchr(path, '/') + 1, NAME);
	}
	globfree(&found);
	return least;
}

/*
 * A restarted array refuses its first command with a unit attention.  Linux
 * does not repeat a command that is older than the timeouts of all its tries.
 */
static void
check_iscsi(const char *dir, char *cause)
{
	char session[NAME], disk[NAME];
	const int recovery = read_limit(dir,
	    "device/../../iscsi_session/*/recovery_tmo", session);
	const long long tries =
	    1LL + read_limit(dir, "device/scsi_disk/*/max_retries", disk);
	const long long age = tries * read_limit(dir, "device/timeout", disk);

	if (session[0] != '\0' && MIN(recovery, age) < ENOUGH_S)
		(void)snprintf(cause, QUEUE_CAUSE,
		    ISCSI_CAUSE("%s", "%s") " gives up after %d s (%s)",
		    session, disk, (int)MIN(recovery, age),
		    recovery <= age ? "recovery_tmo" : "max_retries");
}

/* With native multipath, the device is a subsystem with several controllers. */
static void
check_nvme(const char *dir, char *cause)
{
	char controller[NAME];
	const int limit = read_limit(dir,
	    "device/{.,nvme*}/{ctrl_loss,fast_io_fail}_tmo", controller);

	if (limit < ENOUGH_S)
		(void)snprintf(cause, QUEUE_CAUSE,
		    NVME_CAUSE("%s") " gives up after %d s (%s)", controller,
		    limit, "ctrl_loss_tmo or fast_io_fail_tmo");
}

static bool
read_table(const char *dir, struct table *t)
{
	char path[PATH_MAX];
	bool ok;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/dm/name", dir);
	if (small_file_text(path, t->io.name, sizeof(t->io.name)) <= 0)
		return false;
	t->io.name[strcspn(t->io.name, "\n")] = '\0';
	fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	if (fd == -1)
		return false;
	ok = ioctl(fd, DM_TABLE_STATUS, t) == 0 &&
	    (t->io.flags & DM_BUFFER_FULL_FLAG) == 0;
	close(fd);
	return ok;
}

/* Returns whether the device is a multipath map. */
static bool
check_map(const char *dir, char *cause)
{
	struct table t = { .io = { .version = { DM_VERSION_MAJOR },
			       .data_size = sizeof(t) - 1,
			       .data_start = sizeof(t.io),
			       .flags = DM_STATUS_TABLE_FLAG |
				   DM_SECURE_DATA_FLAG } };
	const bool map = read_table(dir, &t) &&
	    strcmp(t.target.target_type, "multipath") == 0;

	if (map && strstr(t.parameters, "queue_if_no_path") == NULL)
		(void)snprintf(cause, QUEUE_CAUSE,
		    "multipath map dm-%u lacks queue_if_no_path",
		    minor(t.io.dev));
	/* The table of dm-crypt can hold its key. */
	explicit_bzero(&t, sizeof(t));
	return map;
}

/* The paths of a map must give up early, so that the map tries another. */
static bool
check_device(const char *dir, bool multipath, void *arg)
{
	char *cause = arg;

	if (cause[0] != '\0' || check_map(dir, cause) || multipath)
		return false;
	check_iscsi(dir, cause);
	check_nvme(dir, cause);
	return true;
}

bool
disk_queue_find_limit(const char *sysfs, dev_t dev, char cause[QUEUE_CAUSE])
{
	struct disk_stack s = { .sysfs = sysfs,
		.visit = check_device,
		.arg = cause };

	cause[0] = '\0';
	(void)disk_stack_add(&s, dev);
	disk_stack_free(&s);
	return cause[0] != '\0';
}

/* Unless its unit is active, Debian does not log out, and a shutdown hangs. */
void
disk_queue_advise(const char *cause, char remedy[QUEUE_REMEDY])
{
	char name[NAME], disk[NAME] = "";

	if (sscanf(cause, ISCSI_CAUSE("%31[a-z0-9]", "%31[0-9:]"), name, disk) >
	    0) {
		(void)snprintf(remedy, QUEUE_REMEDY,
		    CACHE_FIRST
		    "run: echo off >/sys/class/iscsi_session/%s/recovery_tmo; "
		    "echo -1 >/sys/class/scsi_disk/%s/max_retries; %s",
		    name, disk,
		    access(DEBIAN_UNIT, F_OK) == 0 ?
			"systemctl start open-iscsi; " :
			"");
		/* The commands always fit; a long name cuts only this. */
		(void)strlcat(remedy,
		    "# for later logins, see clusterd-admin(7)", QUEUE_REMEDY);
	} else if (sscanf(cause, NVME_CAUSE("%31[a-z0-9]"), name) > 0)
		(void)snprintf(remedy, QUEUE_REMEDY,
		    CACHE_FIRST
		    "run: echo -1 | tee /sys/class/nvme/%s/*_tmo; # for later "
		    "connections, give nvme connect --ctrl-loss-tmo=-1",
		    name);
	else
		(void)strlcpy(remedy,
		    CACHE_FIRST
		    "set \"no_path_retry queue\" in the section overrides of "
		    "multipath.conf; then run: multipathd reconfigure",
		    QUEUE_REMEDY);
}
