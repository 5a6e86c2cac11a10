/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <syslog.h>
#include <unistd.h>

#include "base/compat.h"
#include "configfs.h"

/* False: there is no tree, or the name cannot be that of a directory. */
static bool
space_path(char path[PATH_MAX], const char *lockspace, const char *below)
{
	const char *tree = secure_getenv(CONFIGFS_VARIABLE);

	return tree != NULL && lockspace[0] != '.' &&
	    strchr(lockspace, '/') == NULL &&
	    snprintf(path, PATH_MAX, "%s/spaces/%s%s", tree, lockspace, below) <
	    PATH_MAX;
}

static bool
is_member(const char *entry, const struct cl_slot *slots, unsigned n)
{
	long long node = strtonum(entry, 1, UINT32_MAX, NULL);

	for (unsigned i = 0; i < n; i++)
		if (slots[i].node == node)
			return true;
	return false;
}

static void
remove_others(const char *nodes, const struct cl_slot *slots, unsigned n)
{
	DIR *dir = opendir(nodes);
	const struct dirent *entry;

	if (dir == NULL)
		return;
	while ((entry = readdir(dir)) != NULL)
		if (entry->d_name[0] != '.' &&
		    !is_member(entry->d_name, slots, n))
			(void)unlinkat(dirfd(dir), entry->d_name, AT_REMOVEDIR);
	closedir(dir);
}

static void
make_dir(const char *lockspace, const char *below)
{
	char path[PATH_MAX];

	if (space_path(path, lockspace, below) && mkdir(path, 0755) == -1 &&
	    errno != EEXIST)
		syslog(LOG_ERR, "libdlm: cannot create %s: %m", path);
}

/* A reader never misses a member: the new ones are added first. */
void
configfs_members(const char *lockspace, const struct cl_slot *slots, unsigned n)
{
	char nodes[PATH_MAX], node[32];

	if (!space_path(nodes, lockspace, "/nodes"))
		return;
	make_dir(lockspace, "");
	make_dir(lockspace, "/nodes");
	for (unsigned i = 0; i < n; i++) {
		snprintf(node, sizeof(node), "/nodes/%u", slots[i].node);
		make_dir(lockspace, node);
	}
	remove_others(nodes, slots, n);
}

void
configfs_remove(const char *lockspace)
{
	char path[PATH_MAX];

	if (!space_path(path, lockspace, "/nodes"))
		return;
	remove_others(path, NULL, 0);
	(void)rmdir(path);
	*strrchr(path, '/') = '\0';
	(void)rmdir(path);
}
