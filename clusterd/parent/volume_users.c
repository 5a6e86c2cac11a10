/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/vfs.h>

#include <errno.h>

#include "base/file.h"
#include "host/procfs.h"
#include "volume_users.h"

enum {
	DEVICES_MAX = 128,
	SUFFIX_MAX = 24
};

struct devices {
	const struct lock_holders
	    *holders; /* their movable jobs do not count */
	bool dead;
	size_t n;
	dev_t dev[DEVICES_MAX];
};

/* Another file system may have got the device number of a dead mount. */
static bool
is_on_device(void *arg, const struct procfs_file *f)
{
	const struct devices *v = arg;
	struct statfs fs;

	for (size_t i = 0; i < v->n; i++)
		if (v->dev[i] == f->dev)
			return !v->dead ||
			    (statfs(f->link, &fs) == -1 && errno == ENOTCONN);
	return false;
}

static void
add_device(struct devices *v, const char *dir)
{
	struct procfs_volume mount;

	if (v->n < DEVICES_MAX &&
	    procfs_find_volume(dir, VOLUME_GFS | VOLUME_KERNEL, &mount))
		v->dev[v->n++] = mount.dev;
}

static bool
is_in_movable_job(const struct devices *v, pid_t pid)
{
	for (; v->holders != NULL && pid > 1;
	     pid = (pid_t)procfs_number(pid, "status", "PPid:"))
		if (lock_holders_is_movable(v->holders, pid))
			return true;
	return false;
}

static void
list_users(struct devices *v, char *text, size_t size)
{
	const unsigned ways =
	    USES_CWD | USES_ROOT | USES_EXE | USES_FDS | USES_MAPS;
	char name[32], one[64];
	unsigned more = 0;
	pid_t pid;
	DIR *d;

	text[0] = '\0';
	d = v->n == 0 ? NULL : opendir("/proc");
	if (d == NULL)
		return;
	while ((pid = procfs_next_pid(d)) != 0) {
		if (!procfs_uses(pid, ways, is_on_device, v) ||
		    is_in_movable_job(v, pid) ||
		    !procfs_command(pid, name, sizeof(name)))
			continue;
		/* Any user can choose a name, and it reaches terminals. */
		for (char *p = name; *p != '\0'; p++)
			if (*p < ' ' || *p > '~')
				*p = '?';
		(void)snprintf(one, sizeof(one), "%s%s (%d)",
		    text[0] == '\0' ? "" : ", ", name, (int)pid);
		if (strlen(text) + strlen(one) + SUFFIX_MAX < size)
			(void)strlcat(text, one, size);
		else
			more++;
	}
	closedir(d);
	(void)snprintf(one, sizeof(one), " and %u more", more);
	if (more > 0)
		(void)strlcat(text, one, size);
}

void
volume_users(struct rbuf *r, const struct lock_holders *holders, char *text,
    size_t size)
{
	struct devices v = { .holders = holders };
	char dir[PATH_MAX];

	while (rbuf_left(r) > 0 && !r->err) {
		rbuf_str(r, dir, sizeof(dir));
		add_device(&v, dir);
	}
	list_users(&v, text, size);
}

void
volume_users_of(const char *dir, char *text, size_t size)
{
	struct devices v = { .n = 0 };

	add_device(&v, dir);
	list_users(&v, text, size);
}

void
volume_stale_users(const char *dir, const char *record, char *text, size_t size)
{
	struct devices live = { .n = 0 }, old = { .dead = true };
	FILE *f = fopen(record, "re");

	add_device(&live, dir);
	while (f != NULL && old.n < DEVICES_MAX - 1 &&
	    fread(&old.dev[old.n], sizeof(dev_t), 1, f) == 1)
		old.n += old.dev[old.n] != live.dev[0];
	if (f != NULL)
		(void)fclose(f);
	list_users(&old, text, size);
	if (text[0] == '\0')
		old.n = 0;
	old.dev[old.n] = live.dev[0];
	(void)file_replace(record, old.dev, (old.n + live.n) * sizeof(dev_t));
}
