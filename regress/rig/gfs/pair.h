/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Two mounts of one volume in vol_run(), whose lock requests are counted and
 * can be delayed.
 */

#ifndef REGRESS_PAIR_H
#define REGRESS_PAIR_H

#include "libgfs/inode/ops.h"
#include "lock_sim.h"
#include "volume.h"

#define PAIR_IMG	"vol.img"

struct pair {
	struct simlm	*lm;
	struct gfs	*fs[2];		/* NULL: the mount has died */
	struct ginode	*root[2];
	unsigned	 asked[2][GL_APPEND + 1];	/* by type */
	unsigned	 given[2];	/* unlock requests */
	bool		 sync;		/* mount option, for pair_up() */
	uint64_t	 commit_us;	/* likewise */
	size_t		 cache_bytes;	/* likewise */
};
extern struct pair pair;

/* Makes a volume, then runs pair_up(), body, pair_down() and fsck.gfs2. */
void	 pair_run(void (*body)(void));
void	 pair_up(void);
void	 pair_down(void);
/* The node loses power; call pair_bury() after releasing its inodes. */
void	 pair_kill(unsigned node);
void	 pair_bury(unsigned node);

/* Delays node 0's next request for this lock until pair_deliver(). */
void	 pair_delay(enum glock_type, uint64_t number);
void	 pair_deliver(void);

/* The array refuses the node's sweeps (ail.3), so its hand-overs revoke. */
void	 pair_refuse_sweeps(unsigned node);

/* Creates a file of size bytes, all with this value. */
struct ginode *pair_file(struct ginode *dir, const char *name, size_t size,
	    uint8_t value);
struct ginode *pair_find(struct ginode *dir, const char *name);
int	 pair_write(struct ginode *, size_t size, uint8_t value);
void	 pair_expect(struct ginode *, size_t size, uint8_t value);

#define PAIR_MAX	(3 * 4096UL)	/* largest size */

#define PAIR_CASE(name)							\
	ATF_TC_WITHOUT_HEAD(name);					\
	ATF_TC_BODY(name, tc)						\
	{								\
		pair_run(name##_body);					\
	}

#endif /* REGRESS_PAIR_H */
