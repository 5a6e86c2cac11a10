/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The model of linear.c: a local file system of Linux.  A call is a series of
 * atomic steps, and the steps of other programs may come between them.
 *
 * linear_model.1  A path walk checks the right to search, and looks up a name,
 *     in separate steps for each name.  It takes no lock.
 * linear_model.2  A call that changes names decides under the locks of their
 *     directories.  It changes the count of links first, and the names later.
 * linear_model.3  open(2) and truncate(2) check the file's mode after the walk,
 *     and truncate after that check.
 * linear_model.4  stat(2) reads each field at its own moment.
 * linear_model.5  A listing shows each name as it was at some moment.
 * linear_model.6  Appends and truncations exclude each other.  An append stores
 *     its bytes, and then raises the size page by page.  A truncation sets the
 *     size, and then discards the bytes behind it.
 * linear_model.7  A read takes no lock: each cell and the end have their own
 *     moments.  sendfile(2) and splice(2) are reads.
 * linear_model.8  A read returns NULs that the file never had in three cases.
 *     A truncation zeroes the rest of a folio while it is copied.  The read
 *     holds a page from before a truncation, and sees a size from after the
 *     next growth.  Or tmpfs finds a hole as the last page, and then sees the
 *     size of an append to that page.
 */

#ifndef LINEAR_MODEL_H
#define LINEAR_MODEL_H

#include <errno.h>

#include "linear.h"

enum { NO_INODE, TOP_INODE, INODES = 48 };

/* The owner's rights; all programs are the owner. */
enum { MAY_SEARCH = 0100, MAY_WRITE = 0200, MAY_READ = 0400 };

/* The search hashes these structs as bytes, so they have no padding. */
struct inode {
	uint16_t	 mode;
	char		 type;
	uint8_t		 links;		/* a live directory has 1 */
	uint8_t		 number;	/* 0 until a call has seen it */
	uint8_t		 lock;		/* enum lock */
	uint8_t		 size;
	uint8_t		 up;		/* the parent, or a link's target */
	union {
		uint8_t	 entry[NAMES];
		char	 cell[CELLS];
	};
};

enum lock { UNLOCKED, LOCKED, TRUNCATING };

enum phase { BEGIN, SEARCH, LOOKUP, DECIDE, CHANGE, PUBLISH };

/* The progress of a call. */
struct task {
	uint64_t	 followed;	/* symbolic links, as bits */
	uint32_t	 facts;		/* explained parts of the result */
	uint8_t		 phase;
	uint8_t		 second;	/* the walk is in the second path */
	uint8_t		 depth;
	uint8_t		 at, name;	/* the walk's inode and next name */
	uint8_t		 from, from_name; /* the same, of the first path */
	uint8_t		 goal;		/* the size after an append */
	uint32_t	 cut;		/* cells that a truncation has passed */
};

struct program {
	struct task	 task;
	uint8_t		 fd[SLOTS];
	uint8_t		 may_write;	/* to FILE_FD */
	uint32_t	 done;		/* calls that have ended */
};

struct world {
	struct program	 programs[PROGRAMS];
	uint32_t	 moving;	/* locks renames between directories */
	uint32_t	 used;		/* the later inodes are undefined */
	struct inode	 inodes[INODES];
};

enum step {
	BLOCKED,	/* not now with that result; discard the world */
	POSSIBLE,
	SURE		/* no order is lost by taking this step first */
};

/* linear_model.c; a step of LIST has NAMES choices, any other has one. */
void		 init_world(struct world *, unsigned inodes);
enum step	 take_step(struct world *, const struct call *,
		    unsigned choice);
enum step	 end_call(struct world *, const struct call *, int error);
enum step	 end_change(struct world *, const struct call *);

/* linear_names.c */
enum step	 create_inode(struct world *, const struct call *);
enum step	 step_link(struct world *, const struct call *);
enum step	 step_remove(struct world *, const struct call *);
enum step	 step_rename(struct world *, const struct call *);
enum step	 step_list(struct world *, const struct call *, unsigned name);
bool		 identify_inode(struct world *, uint8_t, const struct seen *);

/* linear_files.c */
enum step	 step_open(struct world *, const struct call *);
enum step	 step_chmod(struct world *, const struct call *);
enum step	 step_stat(struct world *, const struct call *);
enum step	 step_truncate(struct world *, const struct call *);
enum step	 step_append(struct world *, const struct call *);
enum step	 step_read(struct world *, const struct call *);

static inline struct task *
find_task(struct world *w, const struct call *c)
{
	return &w->programs[c->program].task;
}

/* The inode that the call's walk has reached. */
static inline struct inode *
find_inode(struct world *w, const struct call *c)
{
	return &w->inodes[find_task(w, c)->at];
}

/* A check of rights has passed.  A call that was refused may need this one. */
static inline enum step
pass_check(const struct call *c)
{
	return c->error == EACCES ? POSSIBLE : SURE;
}

#endif /* LINEAR_MODEL_H */
