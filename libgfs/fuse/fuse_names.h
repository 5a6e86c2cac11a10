/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Checks the answers that the kernel acts on.  See fuse_names.c. */

#ifndef GFS_FUSE_NAMES_H
#define GFS_FUSE_NAMES_H

#include "fuse_req.h"
#include "fuse_task.h"

/* A LOOKUP in progress. */
struct fuse_lookup {
	fuse_req_t	 req;
	struct fuse_task *task;		/* NULL: nothing is checked */
	struct fuse_name name;
	const char	*text;
	uint64_t	 began;		/* us */
	uint64_t	 first_stamp;	/* dentry_lease.7: at the arrival */
	uint64_t	 stamp;		/* when the name was read */
	uint32_t	 epoch;		/* of the directory then */
	bool		 retries;	/* the call is in its second attempt */
	bool		 resumes;	/* fuse_names.8 */
	bool		 missing;	/* the retry has found no inode */
	bool		 refused;
};

/* All of these concern the task whose request the fiber serves. */

void	 fuse_names_begin(struct fuse_lookup *, fuse_req_t, fuse_ino_t parent,
	    const char *name);
/* Replaces fuse_retry_lookup(). */
int	 fuse_names_lookup(struct fuse_lookup *, struct ginode **);
/* Records the answer, a node or an error.  Returns the error to send. */
int	 fuse_names_finish(struct fuse_lookup *, struct fnode *, int error);

/* These replace gfs_unlink(), gfs_rmdir() and gfs_rename(). */
int	 fuse_names_remove(struct fuse_host *, fuse_ino_t parent,
	    const char *name, bool rmdir);
int	 fuse_names_rename(struct fuse_host *, fuse_ino_t parent,
	    const char *name, fuse_ino_t newparent, const char *newname,
	    unsigned flags);

/* The task has got the attributes of this node. */
void	 fuse_names_checked(struct fuse_host *, const struct fnode *);
/* The task opens a file or directory. */
void	 fuse_names_opened(const struct ginode *);
/* The task has created a name in this directory. */
void	 fuse_names_created(fuse_ino_t parent);
/* A reply gives the node's entry in dir a timeout. */
void	 fuse_names_cached(const struct fnode *dir, struct fnode *);
/* fuse_names.6: true if the task must get no offer. */
bool	 fuse_names_is_retrying(void);
/* Replaces fuse_cache_attr(). */
double	 fuse_names_attr_timeout(const struct fuse_host *, struct fnode *,
	    enum attr_lease_reply);

/* fuse_path.c: the node that one of the last replies had there, or NULL. */
struct fnode *fuse_path_find(struct fuse_host *, uint64_t parent, const char *);
/* Has the kernel last found the inode there?  Name NULL: any. */
bool	 fuse_path_has(struct fuse_host *, const struct ginode *,
	    uint64_t parent, const char *name);
/* Copies the name of that place, and returns its parent; 0 if there is none. */
uint64_t fuse_path_last(struct fuse_host *, const struct ginode *, char *name,
	    size_t size);

#endif /* GFS_FUSE_NAMES_H */
