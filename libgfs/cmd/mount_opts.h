/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The command line of mount.gfs, as mount(8) calls it.
 */

#ifndef GFS_MOUNT_OPTS_H
#define GFS_MOUNT_OPTS_H

#include "libgfs/common/gfs.h"

#define MOUNT_USER	"_gfs"	/* who serves a volume */
#define MOUNT_CACHE_MIN	4	/* MB */
#define MOUNT_CACHE_MAX	(SIZE_MAX > UINT32_MAX ? 1000000 : 2000)

/* The options that name a label of SELinux. */
enum mount_label {
	MOUNT_CONTEXT, MOUNT_FSCONTEXT, MOUNT_DEFCONTEXT, MOUNT_ROOTCONTEXT,
	MOUNT_LABELS
};

extern const char *const mount_label_keys[MOUNT_LABELS];

struct mount_opts {
	char		*device;	/* absolute; lives as long as we do */
	char		 dir[4096];	/* absolute */
	bool		 foreground;	/* -d */
	bool		 again;		/* -r: in the place of a dead mount */
	bool		 configured;	/* by clusterd(8), for auto: true */
	bool		 fake;		/* -f: check, mount nothing */
	bool		 verbose;
	bool		 readonly;
	bool		 spectator;	/* ... and no journal is replayed for it */
	bool		 replay;	/* only that is done, nothing is mounted */
	bool		 sync, dirsync;
	bool		 noatime, nodiratime, strictatime;
	bool		 discard;
	enum gfs_quota	 quota;
	bool		 fuseblk, no_syncfs;	/* mount_sync.h */
	bool		 no_poll;
	bool		 no_names;	/* lookupcache=none */
	bool		 caches_reads, caches_writes;	/* pagecache */
	bool		 background;	/* announce=background */
	bool		 spool;
	bool		 localflocks;	/* locks of programs hold on this node */
	char		 lockproto[64];	/* "": from the superblock */
	char		 locktable[64];
	char		 socket[108];
	char		 user[33];
	uint64_t	 commit_us;
	size_t		 cache;		/* bytes; 0: by the memory that there is */
	uint64_t	 disk_us;	/* disk_timeout; 0: none */
	char		 fuse[512];	/* options handed to the kernel */
	char		 label[MOUNT_LABELS][256]; /* fsconfig(2) takes no more */
	char		 tab[512];	/* ",x-y,_netdev": umount(8) wants them */
};

/* Sets the defaults. */
void	 mount_opts_init(struct mount_opts *);
/* Applies a list as after -o.  On failure prints a sentence. */
bool	 mount_opts_add(struct mount_opts *, const char *list);
/* Fills in o. On failure prints a sentence and returns false. */
bool	 mount_opts_parse(struct mount_opts *o, int argc, char **argv);

#endif /* GFS_MOUNT_OPTS_H */
