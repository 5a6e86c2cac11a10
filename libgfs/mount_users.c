/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>

#include "mount_users.h"

struct search {
	dev_t dev;
	bool (*wanted)(const void *, uint64_t ino); /* NULL: any */
	const void *arg;
};

static dev_t
look(int dirfd, const char *path, uint64_t *ino)
{
	struct statx st;

	if (statx(dirfd, path,
		AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT | AT_EMPTY_PATH, STATX_INO,
		&st) != 0)
		return 0;
	*ino = st.stx_ino;
	return makedev(st.stx_dev_major, st.stx_dev_minor);
}

dev_t
users_device(int dirfd, const char *path)
{
	uint64_t ino;

	return look(dirfd, path, &ino);
}

static bool
has_open(const struct search *s, const char *pid)
{
	char path[64];
	struct dirent *e;
	bool found = false;
	uint64_t ino = 0;
	DIR *d;

	snprintf(path, sizeof(path), "/proc/%.16s/fd", pid);
	d = opendir(path);
	if (d == NULL)
		return false;
	while (!found && (e = readdir(d)) != NULL)
		found = e->d_name[0] != '.' &&
		    look(dirfd(d), e->d_name, &ino) == s->dev &&
		    (s->wanted == NULL || s->wanted(s->arg, ino));
	closedir(d);
	return found;
}

static bool
is_inside(const struct search *s, const char *pid)
{
	static const char *const places[] = { "cwd", "root", "exe" };
	char path[64];

	for (size_t i = 0; i < NITEMS(places); i++) {
		snprintf(path, sizeof(path), "/proc/%.16s/%s", pid, places[i]);
		if (users_device(AT_FDCWD, path) == s->dev)
			return true;
	}
	return has_open(s, pid);
}

/* The third word of a line of mountinfo is the device. */
static bool
has_mounted(const struct search *s, const char *pid)
{
	char path[64], want[32], third[32], *line = NULL;
	bool found = false;
	size_t size = 0;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%.16s/mountinfo", pid);
	snprintf(want, sizeof(want), "%u:%u", major(s->dev), minor(s->dev));
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	while (!found && getline(&line, &size, f) > 0)
		found = sscanf(line, "%*s %*s %31s", third) == 1 &&
		    strcmp(third, want) == 0;
	free(line);
	(void)fclose(f);
	return found;
}

static int
first(const struct search *s, bool (*is)(const struct search *, const char *))
{
	struct dirent *e;
	int pid = 0;
	DIR *d;

	d = s->dev == 0 ? NULL : opendir("/proc");
	if (d == NULL)
		return 0;
	while (pid == 0 && (e = readdir(d)) != NULL)
		if (e->d_name[0] >= '1' && e->d_name[0] <= '9' &&
		    is(s, e->d_name))
			pid = (int)strtol(e->d_name, NULL, 10);
	closedir(d);
	return pid;
}

int
users_file(dev_t dev, bool (*wanted)(const void *, uint64_t), const void *arg)
{
	const struct search s = { dev, wanted, arg };

	return first(&s, has_open);
}

int
users_any(dev_t dev, bool *elsewhere)
{
	const struct search s = { .dev = dev };
	int pid = first(&s, has_mounted);

	*elsewhere = pid != 0;
	return pid != 0 ? pid : first(&s, is_inside);
}
