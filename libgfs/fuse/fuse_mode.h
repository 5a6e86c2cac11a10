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

/* fuse_mode.3: a reply that its task may not have applied. */
struct mode_reply {
	uint64_t	 number;	/* 0: none */
	uint32_t	 task;
};

/* The state of a FUSE node. */
struct fuse_mode {
	uint64_t	 made_in;	/* its only parent so far, or 0 */
	uint64_t	 quiet_until;	/* fuse_mode.6; us */
	uint32_t	 proven;	/* gfs_told.changes at the last proof */
	uint32_t	 locked;	/* the same, at a later SETATTR */
	struct mode_reply made, set;
	uint64_t	 skip_from;	/* us: GETATTR waits no more; or 0 */
	bool		 allocating;	/* fuse_mode.6 */
	bool		 proving;
};

/*
 * Call when the attributes for a reply to GETATTR or SETATTR have been read,
 * with the result of that.  May wait, and read them again.  Returns the result.
 */
int	 fuse_mode_prepare_reply(struct fuse_host *, struct fnode *, int error,
	    struct stat *);

/* fuse_mode.6: call before a program's read or write.  May wait briefly. */
void	 fuse_mode_await_quiet(struct fuse_host *, const struct fnode *);

/* fuse_mode.6: a fallocate(2) that may change the size begins or ends. */
void	 fuse_mode_note_allocation(struct fuse_host *, struct fnode *,
	    bool begins);

/* A request has begun; a lookup or a FORGET was counted. */
void	 fuse_mode_note_request(struct fuse_host *, struct fnode *,
	    const struct fuse_caller *);
void	 fuse_mode_note_entry(struct fuse_host *, struct fnode *, bool is_new);
void	 fuse_mode_note_forget(struct fuse_host *, struct fnode *);

#endif /* GFS_FUSE_MODE_H */
