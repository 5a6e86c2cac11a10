/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The history of a round of linear.c: the calls that its programs have made,
 * with their times and results.
 */

#ifndef LINEAR_H
#define LINEAR_H

#include <stdio.h>

#include "base/compat.h"

enum {
	NODES = 3,
	PER_NODE = 3,
	PROGRAMS = NODES * PER_NODE,
	CALLS = 250,	/* of a round */
	NAMES = 4,	/* "a" to "d", in every directory */
	DEPTH = 2,	/* names in a path */
	CELL = 1024,	/* bytes; the unit of all sizes and offsets */
	CELLS = 16,	/* reads and truncations stay below this */
	PAGE_CELLS = 4,
	APPENDS = 26,	/* of a round; each writes its own letter */
	ODD_SIZE = 255	/* stands for a size that no call can have made */
};

enum kind {
	OPEN, MKDIR, SYMLINK, LINK, UNLINK, RMDIR, RENAME, CHMOD, TRUNCATE,
	APPEND,
	/* These change nothing. */
	STAT, LIST, READ, SENDFILE, SPLICE,
	KINDS
};

enum flag {
	WRITE = 1 << 0,		/* O_RDWR and O_APPEND */
	CREAT = 1 << 1,
	EXCL = 1 << 2,
	TRUNC = 1 << 3,
	DIRECTORY = 1 << 4,
	NOFOLLOW = 1 << 5,	/* of OPEN and STAT */
	NOREPLACE = 1 << 6,
	EXCHANGE = 1 << 7,
	WHITEOUT = 1 << 8,
	OFTEN = 1 << 9,		/* STAT is repeated until names are cached */
	LATE = 1 << 10		/* O_APPEND is set after the open */
};

/* The descriptors of a program.  A successful OPEN replaces one of them. */
enum slot { TOP_FD, DIR_FD, FILE_FD, SLOTS };

/* A cell of a read is the letter of an append, or one of these. */
enum { CELL_NULS = '0', CELL_MIXED = '?', CELL_PARTIAL = '~' };

/* A path without names is the descriptor itself. */
struct path {
	uint8_t		 base;		/* enum slot */
	uint8_t		 len;
	uint8_t		 name[DEPTH];
};

/* An inode, as STAT or LIST has shown it. */
struct seen {
	char		 type;		/* f, d, l or c; 0: none */
	uint64_t	 ino;
	uint8_t		 number;	/* search: a short alias of ino */
};

struct call {
	unsigned	 program;
	enum kind	 kind;
	struct path	 path;
	struct path	 to;		/* the second path, or a target */
	unsigned	 flags;
	unsigned	 value;		/* a mode, new size, offset or letter */
	unsigned	 len;		/* of an append or read */

	unsigned	 wave;		/* waves do not overlap */
	unsigned	 pause_us;	/* before the call */

	uint64_t	 start, end;	/* microseconds; no two are equal */
	int		 error;
	struct seen	 seen[NAMES];	/* STAT uses the first */
	unsigned	 mode, links, size;
	char		 data[CELLS + 2];

	uint8_t		 inode;		/* search: the one that it may create */
	uint8_t		 contended;	/* search: names that may change */
};

struct history {
	size_t		 count;
	struct call	 calls[CALLS];
};

enum verdict { ACCEPTED, REJECTED, UNDECIDED };

struct outcome {
	enum verdict	 verdict;
	size_t		 states;
	size_t		 stuck;		/* the best order's next call */
};

static inline enum slot
find_slot(const struct call *open)
{
	return open->flags & DIRECTORY ? DIR_FD : FILE_FD;
}

static inline bool
creates_inode(const struct call *c)
{
	return c->kind == MKDIR || c->kind == SYMLINK ||
	    (c->flags & (CREAT | WHITEOUT)) != 0;
}

/* linear_call.c */
void		 make_call(struct call *, int fds[SLOTS]);

/* linear_draw.c */
const char	*draw_round(struct history *, unsigned seed, const char *theme);

/* linear_known.c */
size_t		 drop_excused_calls(struct history *);

/* linear_programs.c */
void		 start_programs(char *const dirs[], size_t count, bool outside);
bool		 play_round(struct history *, unsigned seed, bool spins);
void		 remove_round(unsigned seed);
void		 stop_programs(void);

/* linear_search.c; sorts the calls by their start. */
struct outcome	 search_order(struct history *, size_t max_states);

/* linear_shrink.c */
void		 shrink_history(struct history *, size_t max_states);

/* linear_text.c */
void		 format_path(char *, size_t, const struct path *);
void		 print_call(const struct call *, const char *remark);
void		 read_history(struct history *, FILE *);

#endif /* LINEAR_H */
