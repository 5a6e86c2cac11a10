/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * 	OUR CGROUP/clusterd-NAMESPACE-PARENT/1, 2, ...
 *
 * Successive processes of one parent use the same folder, which exists while it
 * has a cgroup.  No controller is enabled, so a cgroup may contain both
 * processes and cgroups.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cgroup.h"
#include "procfs.h"

static int base = -1; /* our own cgroup */
static char top[64];
static unsigned last;

/* Opens our own cgroup; -1 if there is no writable cgroup v2. */
static int
open_own_cgroup(void)
{
	static const char *const mounts[] = { "/sys/fs/cgroup",
		"/sys/fs/cgroup/unified" };
	char group[1024], path[1100];
	int fd = -1;

	if (!procfs_cgroup(group, sizeof(group)))
		return -1;
	for (size_t i = 0; fd == -1 && i < NITEMS(mounts); i++) {
		snprintf(path, sizeof(path), "%s%s/cgroup.procs", mounts[i],
		    group);
		if (access(path, W_OK) == -1)
			continue;
		*strrchr(path, '/') = '\0';
		fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	return fd;
}

static int
open_to_write(int dir, const char *file)
{
	return openat(dir, file, O_WRONLY | O_CLOEXEC);
}

/* Kills all processes in the cgroup and its descendants. */
static void
kill_all(int dir)
{
	int fd = open_to_write(dir, "cgroup.kill");

	if (fd == -1)
		return;
	(void)!write(fd, "1", 1);
	close(fd);
}

/* Removes the cgroups that are empty. */
static void
remove_all(int dir)
{
	int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd == -1 ? NULL : fdopendir(fd);
	const struct dirent *e;

	while (d != NULL && (e = readdir(d)) != NULL)
		if (e->d_type == DT_DIR && e->d_name[0] != '.')
			(void)unlinkat(dir, e->d_name, AT_REMOVEDIR);
	if (d != NULL)
		closedir(d);
	(void)unlinkat(base, top, AT_REMOVEDIR);
}

void
cgroup_init(void)
{
	struct stat ns;
	int dir;

	base = stat("/proc/self/ns/pid", &ns) == -1 ? -1 : open_own_cgroup();
	if (base == -1)
		return;
	snprintf(top, sizeof(top), "clusterd-%llu-%d",
	    (unsigned long long)ns.st_ino, (int)getppid());
	dir = openat(base, top, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir == -1)
		return;
	kill_all(dir);
	remove_all(dir);
	close(dir);
}

/* The path of a file of the cgroup, or with "" of the cgroup. */
static const char *
build_path(unsigned id, const char *file)
{
	static char path[128];

	snprintf(path, sizeof(path), "%s/%u%s", top, id, file);
	return path;
}

void
cgroup_new(struct group *g)
{
	int rc;

	g->id = 0;
	g->procs = g->kill = -1;
	if (base == -1)
		return;
	(void)mkdirat(base, top, 0755);
	/* A cgroup with an unkillable process keeps its number. */
	do
		rc = mkdirat(base, build_path(++last, ""), 0755);
	while (rc == -1 && errno == EEXIST);
	if (rc == -1)
		return;
	g->id = last;
	g->procs = open_to_write(base, build_path(last, "/cgroup.procs"));
	g->kill = open_to_write(base, build_path(last, "/cgroup.kill"));
	if (g->procs == -1 || g->kill == -1)
		cgroup_end(g);
}

void
cgroup_end(struct group *g)
{
	if (g->id == 0)
		return;
	if (g->kill != -1) {
		(void)!write(g->kill, "1", 1);
		close(g->kill);
	}
	if (g->procs != -1)
		close(g->procs);
	(void)unlinkat(base, build_path(g->id, ""), AT_REMOVEDIR);
	(void)unlinkat(base, top, AT_REMOVEDIR);
	g->id = 0;
	g->procs = g->kill = -1;
}
