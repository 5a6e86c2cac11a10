/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Directory entries: dir.c, dir_hash.c and dir_read.c. */

#ifndef GFS_DIR_H
#define GFS_DIR_H

#include "ops.h"

/* The caller holds the directory's lock. */
struct dir_entry {
	struct inum	 num;
	unsigned	 type;
};
int	 dir_search(struct ginode *, const struct dname *, struct dir_entry *);
/* Grows the directory until the name fits; own transactions. */
int	 dir_make_room(struct ginode *, const struct dname *);
#define DIR_ADD_BLOCKS	(TR_LEAF + TR_DINODE)
/* In a transaction, after dir_make_room(). */
int	 dir_add(struct ginode *, const struct dname *, const struct inum *,
	    uint32_t mode);
int	 dir_remove(struct ginode *, const struct dname *);
int	 dir_retarget(struct ginode *, const struct dname *,
	    const struct inum *, uint32_t mode);
/* The records "." and ".." of a new directory, in its dinode's buffer. */
void	 dir_init(struct ginode *, struct bh *, const struct inum *parent);
/*
 * If the leaf of this slot is not cached, starts to read it and the next ones.
 */
void	 dir_leaves_ahead(struct ginode *, uint32_t slot);
/* Frees leaves and hash table of a directory nobody can reach any more. */
int	 dir_dealloc(struct ginode *);

int	 dir_leaf_of(struct ginode *, uint32_t hash, uint64_t *leaf);
int	 dir_table_get(struct ginode *, uint32_t slot, uint64_t *leaf);
/* Are these slots readable, and do they all name this leaf?  0: any leaf. */
int	 dir_table_check(struct ginode *, uint32_t slot, uint32_t n,
	    uint64_t leaf);
int	 dir_table_set(struct ginode *, uint32_t slot, uint32_t n,
	    uint64_t leaf);
unsigned dir_table_blocks(const struct ginode *, uint32_t n);
int	 dir_grow(struct ginode *, uint32_t hash);
/*
 * A walk along a chain of leaves; zero the struct at the start.  dir_walk_on()
 * reports damage if a leaf repeats, and yields now and then.
 */
struct dir_walk {
	uint64_t	 mark;
	unsigned	 steps, next;
};
int	 dir_walk_on(struct ginode *, struct dir_walk *, uint64_t leaf);
int	 dir_leaf(struct ginode *, uint64_t blkno, struct bh **,
	    struct leaf_hdr *);

#endif /* GFS_DIR_H */
