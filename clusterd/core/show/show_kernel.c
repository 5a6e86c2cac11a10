/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Presents the kernel's lockspaces and file systems under their usual names.
 * clusterd-kdlm joins two of our lockspaces for each (kdlm/kdlm.c); the one
 * that has the kernel's members is shown for both.
 */

#include <stdio.h>

#include "core/node/node_internal.h"
#include "show_row.h"

static bool
find_lockspace(const struct node *nd, const char *name, struct ls_info *ls)
{
	unsigned i;

	for (i = 0; lspace_info(nd->lspace, i, ls); i++)
		if (strcmp(ls->name, name) == 0)
			return true;
	return false;
}

enum show_twin
show_twin(const struct node *nd, const char *name)
{
	char other[LS_NAME_MAX + sizeof(KERNEL_SPACE)];
	size_t len = strlen(KERNEL_SPACE);
	struct ls_info ls;

	if (strncmp(name, KERNEL_SPACE, len) == 0)
		return find_lockspace(nd, name + len, &ls) ? TWIN_MEMBERS :
							     TWIN_NONE;
	snprintf(other, sizeof(other), "%s%s", KERNEL_SPACE, name);
	return find_lockspace(nd, other, &ls) ? TWIN_GUARD : TWIN_NONE;
}

const char *
show_space_name(const struct node *nd, const char *name)
{
	return show_twin(nd, name) == TWIN_MEMBERS ?
	    name + strlen(KERNEL_SPACE) :
	    name;
}

const struct conf_fs *
show_kernel_mount(const struct node *nd, unsigned i, uint64_t *since)
{
	char name[CONF_FSNAME_MAX + sizeof(KERNEL_SPACE)];
	const struct conf_fs *fs;
	struct ls_info ls;

	for (fs = nd->conf->fs; fs < nd->conf->fs + nd->conf->nfs; fs++) {
		strlcpy(name, KERNEL_SPACE, sizeof(name));
		strlcat(name, fs->name, sizeof(name));
		if (fs->driver != SIDE_KERNEL ||
		    !find_lockspace(nd, name, &ls) || !ls.joined || i-- > 0)
			continue;
		*since = ls.since;
		return fs;
	}
	return NULL;
}
