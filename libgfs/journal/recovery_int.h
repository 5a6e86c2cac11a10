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

enum {
	REQUEST_BYTES = 1024 * 1024
};

/* Of two versions with the same type and id, the later one counts more. */
struct version {
	uint32_t		 type;		/* GFS2_METATYPE_*; 0: unknown */
	uint64_t		 id, count;
};

/* One image in the active log. pos counts blocks from the tail. */
struct item {
	uint64_t		 blkno;
	uint32_t		 pos;
	uint32_t		 type;		/* of metadata, else 0 */
	bool			 jdata;
	bool			 escaped;
	bool			 garbled;	/* or another of its group; R9 */
	bool			 unreadable;
	bool			 at_home;	/* salvage.1 */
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
	struct bad_block	*bad;
	/* Only the checker goes on after a loss; salvage.c. */
	uint32_t		 loss_end;	/* position of the last one */
	uint32_t		 doubt_end;	/* the same for salvage.4 */
	uint32_t		 first_doubt;	/* of the first such loss */
	bool			 revokes_lost;
	uint64_t		*homeless;	/* sums of images; salvage.2 */
	size_t			 nhomeless, homeless_cap;
	uint32_t		 committed;	/* items of ended commits */
	bool			 in_gap;	/* this commit has a loss */
};

/* journal_read.c.  The n blocks from block first on must not wrap. */
void	 journal_submit_reads(struct gfs *, const struct journal *,
	    uint32_t first, uint32_t n, uint8_t *buf, struct iobatch *);
int	 journal_read(struct gfs *, const struct journal *, uint32_t first,
	    uint32_t n, uint8_t *buf);
bool	 journal_is_unreadable(const uint8_t *block);
/*
 * R12: follows the descriptors behind this header.  The distance is that of the
 * unreadable block to which they lead, or 0.  A file, unless it is NULL, is
 * told that their images are lost.
 */
int	 journal_follow_chain(struct gfs *, const struct journal *,
	    uint32_t header, const struct journal_file *, uint32_t *distance);

/* recovery.c: position pos of the log; valid until the next call. */
int	 replay_block(struct replay *, uint32_t pos, const uint8_t **);

/* replay.c */
int	 replay_scan(struct replay *);		/* fills items and blocks */
int	 replay_resolve(struct replay *);	/* sets skip, R2 */
/* R13: this position is needed and unreadable.  Returns 0 for the checker. */
int	 replay_lose(struct replay *, uint32_t pos, const char *role);
void	 replay_report_garbled(const struct replay *);	/* R9 */
void	 replay_free(struct replay *);
struct version replay_decode_version(const struct gfs *, const uint8_t *block,
	    uint64_t blkno);

/* salvage.c: after replay_resolve(), skips the images that are not safe. */
int	 salvage_choose(struct replay *);

/* stale.c */
/* After replay_resolve().  EUCLEAN: the log must not be replayed. */
int	 stale_check(struct replay *);

#endif /* GFS_RECOVERY_INT_H */
