/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads /proc: mount tables, processes and the files that they use.  No
 * function here sends a request to a file system, which may be dead or blocked.
 * A pid of 0 is the caller.
 */

#ifndef PROCFS_H
#define PROCFS_H

#include <sys/types.h>

#include <dirent.h>
#include <limits.h>
#include <stdio.h>

#include "base/compat.h"

/* /proc/PID/NAME, or NULL with errno. */
FILE	*procfs_open(pid_t, const char *name);
DIR	*procfs_opendir(pid_t, const char *name);
/* The next process of /proc, or thread of "task"; 0 at the end, or for NULL. */
pid_t	 procfs_next_pid(DIR *);
/* The number after field in a file like "status" or "io", or -1. */
int64_t	 procfs_number(pid_t, const char *name, const char *field);
/* The process's name; false, and "", if there is no such process. */
bool	 procfs_command(pid_t, char *name, size_t);
/* The caller's path in the cgroup v2 hierarchy. */
bool	 procfs_cgroup(char *path, size_t);

/* Any user can mount a FUSE file system that is called fuse.gfs. */
enum {
	VOLUME_GFS = 1,		/* fuse.gfs, mounted by root */
	VOLUME_USER_GFS = 2,	/* fuse.gfs, mounted by another user */
	VOLUME_KERNEL = 4,	/* the kernel's gfs2 */
	VOLUME_FUSE = VOLUME_GFS | VOLUME_USER_GFS
};

struct procfs_mount {
	pid_t		 pid;		/* set by the caller */
	unsigned long	 id, parent;
	dev_t		 dev;
	unsigned	 volume;	/* VOLUME_*, or 0 */
	bool		 read_only;
	const char	*root, *dir, *type, *source;
	const char	*options;	/* of the file system */
	FILE		*table;
	char		*line;
	size_t		 size;
};

struct procfs_volume {
	char	 source[PATH_MAX];
	dev_t	 dev;
	bool	 read_only;
};

/*
 * Steps through the mount table of a process.  The struct starts zeroed, and
 * holds resources until this returns false.
 */
bool	 procfs_next_mount(struct procfs_mount *);
/* The last mount on dir of one of these kinds; the result may be NULL. */
bool	 procfs_find_volume(const char *dir, unsigned kinds,
	    struct procfs_volume *);

enum {
	USES_FDS = 1,
	USES_MAPS = 2,
	USES_CWD = 4,
	USES_ROOT = 8,
	USES_EXE = 16
};

struct procfs_file {
	dev_t		 dev;
	uint64_t	 ino;
	bool		 is_dir;
	const char	*link;	/* to the file, in /proc */
	const char	*info;	/* its fdinfo; NULL unless it is a descriptor */
};

typedef bool procfs_match(void *arg, const struct procfs_file *);

/* Like statx(2), but only from the kernel's cache. */
bool	 procfs_stat(int dirfd, const char *path, struct procfs_file *);
/* Whether the process uses a matching file in one of the USES_* ways. */
bool	 procfs_uses(pid_t, unsigned ways, procfs_match *, void *arg);

#endif /* PROCFS_H */
