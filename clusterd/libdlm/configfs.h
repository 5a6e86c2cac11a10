/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * lvmlockd reads the cluster's name and the members of its lockspaces in the
 * configfs tree of the kernel's DLM.  clusterd-libdlm makes a private copy of
 * that tree, and names it in the environment; the library keeps it current.
 *
 * The library learns of new members before the grants that follow their join.
 * So the copy is at least as new as the program's last grant.
 */

#ifndef LIBDLM_CONFIGFS_H
#define LIBDLM_CONFIGFS_H

#include "libclusterd/clusterd.h"

#define CONFIGFS_VARIABLE "CLUSTERD_DLM_TREE"

/* Without the variable, these do nothing. */
void	 configfs_members(const char *lockspace, const struct cl_slot *,
	    unsigned n);
void	 configfs_remove(const char *lockspace);

#endif /* LIBDLM_CONFIGFS_H */
