/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Proves that the kernel has an inode's mode and owner.  See fuse_mode.c. */

#ifndef GFS_FUSE_MODE_H
#define GFS_FUSE_MODE_H

#include <stdbool.h>
#include <stdint.h>

struct fnode;
struct fuse_caller;
struct fuse_host;
struct stat;

/* The state of a FUSE node. */
struct fuse_mode {
	uint64_t	 made_in;	/* its only parent so far, or 0 */
	uint64_t	 quiet_until;	/* fuse_mode.6; us */
	uint32_t	 proven;	/* gfs_told.changes at the last proof */
	uint32_t	 locked;	/* the same, at a later SETATTR */
	uint32_t	 maker, setter;	/* fuse_mode.3: tasks */
	bool		 made, set;	/* their replies may be in flight */
	bool		 proving;
};

/* fuse_mode.1: may a reply for this awake node have a cache timeout? */
bool	 fuse_mode_is_proven(const struct fnode *);
/*
 * Call when the attributes for a reply to GETATTR or SETATTR have been read,
 * with the result of that.  May wait, and read them again.  Returns the result.
 */
int	 fuse_mode_prepare_reply(struct fuse_host *, struct fnode *, int error,
	    struct stat *);

/* fuse_mode.6: call before a program's read or write.  May wait briefly. */
void	 fuse_mode_await_quiet(struct fuse_host *, const struct fnode *);

/* For fuse_node.c: a request has begun; a lookup or a FORGET was counted. */
void	 fuse_mode_note_request(struct fuse_host *, struct fnode *,
	    const struct fuse_caller *);
void	 fuse_mode_note_entry(struct fuse_host *, struct fnode *, bool is_new);
void	 fuse_mode_note_forget(struct fuse_host *, struct fnode *);

#endif /* GFS_FUSE_MODE_H */
