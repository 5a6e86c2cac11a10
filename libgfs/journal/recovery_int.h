/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What recovery.c (the order of things) and replay.c (what the log says)
 * share.
 */

#ifndef GFS_RECOVERY_INT_H
#define GFS_RECOVERY_INT_H

#include "cache_int.h"
#include "journal_file.h"

/* Of two versions with the same type and id, the later one counts more. */
struct version {
	uint32_t		 type;		/* GFS2_METATYPE_*; 0: unknown */
	uint64_t		 id, count;
};

/* One image in the active log. pos counts blocks from the tail. */
struct item {
	uint64_t		 blkno;
	uint32_t		 pos;
	bool			 jdata;
	bool			 escaped;
	bool			 garbled;	/* or another of its group; R9 */
	bool			 skip;
	struct version		 version;
};

/* What the log says last about one block. */
struct lastword {
	RB_ENTRY(lastword)	 node;
	uint64_t		 blkno;
	uint32_t		 revoked;	/* position + 1; 0: never */
	uint32_t		 image;		/* position + 1; 0: none */
};

RB_HEAD(words, lastword);

struct replay {
	struct gfs		*fs;
	const struct journal	*j;
	unsigned		 jid;
	uint32_t		 tail;		/* journal block of position 0 */
	uint32_t		 len;		/* the head's position */
	uint64_t		 seq;		/* the head's number */
	struct journal_file	*file;		/* NULL: a mount replays */
	uint64_t		 latest;	/* time of any header, in ns */
	struct words		 blocks;
	struct item		*items;		/* in log order */
	uint32_t		 nitems;
	size_t			 cap;
	uint32_t		 nrevokes;
	uint32_t		 written;
	uint8_t			*win;		/* journal blocks win_first.. */
	uint32_t		 win_first, win_len;
};

/* recovery.c: position pos of the log; valid until the next call. */
int	 replay_block(struct replay *, uint32_t pos, const uint8_t **);

/* replay.c */
int	 replay_scan(struct replay *);		/* fills items and blocks */
void	 replay_resolve(struct replay *);	/* sets skip, R2 */
void	 replay_free(struct replay *);
struct version replay_decode_version(const struct gfs *, const uint8_t *block,
	    uint64_t blkno);

/* stale.c */
/* After replay_resolve().  EUCLEAN: the log must not be replayed. */
int	 stale_check(struct replay *);

#endif /* GFS_RECOVERY_INT_H */
