/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads and replays one journal without a mount; jindex.c. */

#ifndef GFS_JOURNAL_FILE_H
#define GFS_JOURNAL_FILE_H

#include "libgfs/common/fs.h"

struct journal;

/* The reason for EUCLEAN. */
enum journal_fault {
	JOURNAL_FAULT_DAMAGED,
	JOURNAL_FAULT_RIVALS,	/* R7 of recovery.c */
	JOURNAL_FAULT_STALE,	/* stale.2 */
	JOURNAL_FAULT_SUSPECT	/* stale.5 */
};

/* The block whose medium error has stopped a replay. */
struct bad_block {
	uint64_t		 addr;		/* on the device; 0: none */
	const char		*role;		/* for "block N, ROLE" */
	bool			 write;
};

/* The assumptions about an image that the checker must confirm; salvage.c. */
enum guess {
	GUESS_METADATA = 1,	/* its block is no data of a file */
	GUESS_JDATA = 2,	/* the same, unless that file is journaled */
	GUESS_CONTESTED = 4,	/* its inode has GUESS_OWNER */
	GUESS_OWNER = 8,	/* no other node has changed this inode */
	GUESS_WRONG = 16
};

bool	 is_medium_error(int error);
/* That of a mount's last replay of this journal. */
struct bad_block *jindex_bad_block(struct journal *);
/* The same if that block has caused this error of the replay; else NULL. */
const struct bad_block *jindex_find_bad_block(const struct gfs *, unsigned jid,
	    int error);

struct journal_file {
	struct env		*env;
	struct dev		*dev;		/* an overlay, for a replay */
	unsigned		 bshift, jid;
	uint64_t		 inode;		/* for messages */
	const struct extent	*extents;	/* the whole file, in order */
	size_t			 nextents;
	bool			 interrupted;	/* a repair was; stale.4 */
	bool			 wary;		/* stale.6 */
	bool			 skip_spent;	/* stale.7 */
	bool			 unwritable;	/* R14 of recovery.c */
	int64_t			 made;		/* s: the time of mkfs */
	/* NULL, or called for each block that is replayed under R9. */
	void			(*garbled)(void *arg, uint64_t blkno);
	/* For a replay: this block may lack a change; salvage.c. */
	void			(*lost)(void *arg, uint64_t blkno);
	/* For a replay: false forbids this image in doubt; salvage.6. */
	bool			(*may_guess)(void *arg, uint64_t blkno,
				    unsigned guess);
	/* For a replay: erases this home if it is a leftover; salvage.8. */
	void			(*drop_leftover)(void *arg, uint64_t blkno);
	void			*arg;
	/* Results. */
	struct bad_block	 bad;		/* the first loss */
	uint32_t		 closed;	/* blocks to the new head */
	bool			 spent;		/* stale.7 */
	bool			 doubtful;	/* replayed only if not wary */
	uint64_t		 latest;	/* ns: its last header */
	uint64_t		 written;	/* the same, even if clean */
	enum journal_fault	 fault;
	bool			 disordered;	/* R7 of recovery.c */
	struct log_header	 head;		/* before any replay */
	char			 why[256];	/* on failure; may be empty */
};

/*
 * In a fiber: finds the head; with replay, also replays the journal if the head
 * is dirty.  EUCLEAN: the extents are no journal, no head exists, or the log is
 * unsound; nothing was written then.  Other errors are not damage.
 */
int	 journal_file_read(struct journal_file *, bool replay);
/* The part of that in recovery.c. */
int	 recovery_read_file(struct gfs *, const struct journal *,
	    struct journal_file *, bool replay);

#endif /* GFS_JOURNAL_FILE_H */
