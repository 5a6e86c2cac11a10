/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * For tests of repairs: a volume of mkfs.gfs2 with the tree of sample.h, a map
 * of its blocks, ways to damage it, and the judges.  Call all outside of
 * fibers.
 */

#ifndef REGRESS_WRECK_H
#define REGRESS_WRECK_H

#include "libgfs/check/undo.h"
#include "libgfs/check/walk.h"
#include "sample.h"
#include "volume.h"

#define WRECK_BASE	"base.img"
#define WRECK_IMG	"wreck.img"
#define WRECK_UNDO	"wreck.undo"

enum wreck_way { WRECK_ZERO, WRECK_SCRAMBLE, WRECK_MISPLACE, WRECK_WAYS };

struct wreck {
	struct sample	 sample;
	struct sb	 sb;
	struct rindex	 groups[16];
	unsigned	 ngroups;
	struct map	 owners;	/* block -> inode */
	struct map	 hit;		/* inodes that have lost a block */
	bool		 names_hit;	/* files may lose their paths */
	bool		 alone;		/* spare the time of fsck.gfs2 */
	unsigned	 journal_mb;	/* 0: 8, with pinned heads */
	struct rnd	 rnd;
	int		 fd;		/* of WRECK_IMG */
	struct check_opts opts;
	struct check_result res;	/* of the last check; has no plan */
	char		 report[16384];
};
extern struct wreck wreck;

/* Makes WRECK_BASE, and calls wreck_reset(). */
void	 wreck_make(unsigned bsize, unsigned files, unsigned bits);
/* WRECK_IMG becomes a copy of this image, and the options their defaults. */
void	 wreck_reset(const char *from);

/* In the undamaged volume: an inode by its path below the master directory; */
uint64_t wreck_system(const char *dir, const char *name);
/* block n of this kind of an inode, or 0; and the group that has a block. */
uint64_t wreck_block(uint64_t inode, enum walk_kind, unsigned n);
const struct rindex *wreck_group(uint64_t blkno);

void	 wreck_read(uint64_t blkno, uint8_t *);
void	 wreck_write(uint64_t blkno, const uint8_t *);
/* Sets a big-endian field of 1 to 8 bytes. */
void	 wreck_set(uint64_t blkno, size_t off, size_t size, uint64_t value);
#define WRECK_DINODE(addr, field, value) wreck_set(addr,		\
	offsetof(struct gfs2_dinode, field),				\
	sizeof(((struct gfs2_dinode *)NULL)->field), value)
/* Destroys n blocks, and notes their owners.  from: what is misplaced there. */
void	 wreck_destroy(enum wreck_way, uint64_t blkno, uint64_t n,
	    uint64_t from);
void	 wreck_hit(uint64_t inode);

/* Checks WRECK_IMG; returns the errno. */
int	 wreck_check(void);
/* The same, which must give a sound plan; writes it and WRECK_UNDO. */
void	 wreck_repair(void);
/* Mounts WRECK_IMG read-only; returns how many files are whole. */
unsigned wreck_survey(void);
/* Both checkers accept WRECK_IMG, and each file that was not hit is whole. */
unsigned wreck_judge(void);
/* Fails unless the last report has this text. */
void	 wreck_expect(const char *);

#endif /* REGRESS_WRECK_H */
