/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "mount_users.h"

struct search {
	dev_t dev;
	unsigned ways;	     /* USES_*; 0: search the mount tables */
	procfs_match *match; /* NULL: any file */
	void *arg;
};

dev_t
users_device(int dirfd, const char *path)
{
	struct procfs_file f;

	return procfs_stat(dirfd, path, &f) ? f.dev : 0;
}

static bool
is_wanted_file(void *arg, const struct procfs_file *f)
{
	const struct search *s = arg;

	return f->dev == s->dev && (s->match == NULL || s->match(s->arg, f));
}

static bool
has_mounted(pid_t pid, dev_t dev)
{
	struct procfs_mount m = { .pid = pid };
	bool found = false;

	while (procfs_next_mount(&m))
		found |= m.dev == dev;
	return found;
}

static int
find_first_user(struct search s)
{
	DIR *d = s.dev == 0 ? NULL : opendir("/proc");
	pid_t pid;

	if (d == NULL)
		return 0;
	while ((pid = procfs_next_pid(d)) != 0)
		if (s.ways == 0 ? has_mounted(pid, s.dev) :
				  procfs_uses(pid, s.ways, is_wanted_file, &s))
			break;
	closedir(d);
	return pid;
}

/* A mapping keeps the file open, and so keeps its flock(2) lock. */
int
users_file(dev_t dev, bool mapped, procfs_match *match, void *arg)
{
	const unsigned ways = USES_FDS | (mapped ? USES_MAPS : 0);

	return find_first_user((struct search){ dev, ways, match, arg });
}

int
users_any(dev_t dev, bool *elsewhere)
{
	struct search s = { .dev = dev };
	int pid = find_first_user(s);

	*elsewhere = pid != 0;
	s.ways = USES_CWD | USES_ROOT | USES_EXE | USES_FDS;
	return pid != 0 ? pid : find_first_user(s);
}
