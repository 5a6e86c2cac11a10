/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What lm_cluster needs to know: gfs_mount.lm_opts points to this.  Strings
 * must outlive the call of mount().
 */

#ifndef GFS_LOCK_CLUSTER_H
#define GFS_LOCK_CLUSTER_H

#include "base/compat.h"

/* With a volume's name, the key of its group (mmp.8). */
#define LM_GROUP_KEY	"clusterd.gfs/"
/* A feature of clusterd-protocol(7) that the first version lacks. */
#define LM_FEATURE_LATER UINT64_C(4096)

struct lm_cluster_opts {
	void		*event_base;	/* struct event_base * of the env */
	const char	*socket;	/* of clusterd; NULL: the usual one */
	const char	*dir;		/* mount point, told to clusterd */
	bool		 cached;	/* mount_cached() of the volume */
};

/* lm_ops.has_machine for a struct cl; false also if the daemon cannot tell. */
bool	 lm_view_has_machine(void *cl, uint32_t machine);

struct lm;
/* The connection to clusterd, or NULL if that does not accept M_MOUNT_LOAD. */
struct cl *lm_load_receiver(const struct lm *);
/* NULL once the mount has lost its lockspace. */
struct cl_lockspace *lm_get_lockspace(const struct lm *);
/* Has a node with a mount left the view since the last recovery? */
bool	 lm_has_lost_member(const struct lm *);

#endif /* GFS_LOCK_CLUSTER_H */
