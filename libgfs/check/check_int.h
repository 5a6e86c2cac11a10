/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Shared by the files of the checker.  The first error stays in check.error.
 * From then on reads return zeroes and writes do nothing, so only loops need to
 * test it.
 */

#ifndef GFS_CHECK_INT_H
#define GFS_CHECK_INT_H

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/array.h"
#include "libgfs/tools/build.h"
#include "check.h"
#include "walk_int.h"

/* A growing array; a zeroed one is empty. */
#define VEC(type)	struct { type *v; size_t n, max; }
#define PUSH(c, vec, ...) do {						\
	if (ARRAY_GROW((vec).v, (vec).max, (vec).n))			\
		(vec).v[(vec).n++] = __VA_ARGS__;			\
	else								\
		(void)check_ok(c, ENOMEM);				\
} while (0)
#define SORT(vec, cmp) do {						\
	if ((vec).n > 1)						\
		qsort((vec).v, (vec).n, sizeof(*(vec).v), cmp);		\
} while (0)

struct block {
	_Alignas(DEV_ALIGN) uint8_t b[OD_BSIZE_MAX];
};

struct addrs {
	uint64_t	*v;
	size_t		 n, max;
};

/* A sweep's results for one resource group. */
struct tally {
	uint64_t	 blocks, names;	/* check.2: 0 if all agrees */
	uint64_t	 generation;	/* of its next inode */
	uint32_t	 free, dinodes, unlinked;
	bool		 damaged;	/* its header or bitmap */
	bool		 repaired;	/* it was damaged in an earlier sweep */
	bool		 lost;		/* a part of its bitmap was */
	bool		 stale;		/* its bitmap lacked blocks in use */
	bool		 odd_blocks, odd_names;	/* it needs an exact map */
	bool		 chosen;	/* for the current exact map */
	bool		 shared;	/* it has blocks with two owners */
	uint8_t		*claims;	/* check_blocks.c */
};

struct dirinfo {
	uint64_t	 addr;
	struct inum	 parent;	/* by ".." */
};

/* An entry for the next rebuild of a directory. */
struct pending {
	uint64_t	 dir;
	struct build_entry e;		/* its name is allocated */
	unsigned	 rank;		/* of equal names the lowest stays */
};
enum { RANK_SYSTEM, RANK_DIRECTORY, RANK_FOUND };

/* The system files; each journal adds JOURNAL_FILES more. */
enum role {
	SYS_MASTER, SYS_JINDEX, SYS_PER_NODE, SYS_RINDEX, SYS_STATFS, SYS_INUM,
	SYS_QUOTA, SYS_JOURNAL, SYS_INUM_RANGE, SYS_STATFS_CHANGE,
	SYS_QUOTA_CHANGE, SYS_ROLES,
	JOURNAL_FILES = SYS_ROLES - SYS_JOURNAL
};

struct sysfile {
	enum role	 role;
	char		 name[32];
	struct inum	 num;		/* addr 0: missing */
	uint64_t	 size;
	bool		 named;		/* its directory has the entry */
	const char	*damage;	/* NULL: it can stay */
};

/* Bits of check.damaged beside those of walk.damaged. */
enum {
	DAMAGED_GOAL = 1 << 8,
	DAMAGED_TREE = 1 << WALK_BAD_POINTER | 1 << WALK_BAD_DIRECTORY
};

struct finding {
	uint64_t	 inode;
	char		*name;		/* a path from that inode on, or NULL */
	char		*text;
};

/* The state that lasts from one round to the next. */
struct check_run {
	const struct check_opts *opts;
	struct check_result *res;
	VEC(struct finding) findings;
	uint64_t	 unlisted;	/* findings beyond the limit */
	unsigned	 sweeps;
	struct map	 distrusted;	/* journals with foreign blocks */
	bool		 doubtful, wary;	/* stale.6 */
	bool		 trial;		/* wary, but the journal stays */
	bool		 files_lost;	/* the comparison has found some */
	bool		 data_logged;	/* a replay has written plain data */
	uint64_t	 latest;	/* ns: last header of the replays */
	bool		 spent, skip_spent;	/* stale.7 */
	uint64_t	 written;	/* ns: last header of all journals */
	uint64_t	 changed;	/* ns: last change of a user's inode */
	struct map	 garbled;	/* blocks; R9 of recovery.c */
	struct map	 lost;		/* blocks that may lack a change */
	struct map	 guesses;	/* by block; salvage.6 */
	struct map	 guessing;	/* journals with guesses; salvage.10 */
	struct map	 leftovers;	/* by block: generation; salvage.8 */
	struct map	 unnamed;	/* inodes of removed entries */
	uint64_t	 bad_dinodes;
	uint64_t	 leaked;	/* blocks in use without an owner */
	uint64_t	 unlisted_bytes;	/* check.4: not kept */
	uint64_t	 forgotten;	/* check.9: newer than their header */
	int64_t		 expected;	/* inodes, by statfs; -1: unknown */
};

/* One round. */
struct check {
	struct check_run *run;
	int		 error;		/* ERESTART: begin with a new overlay */
	bool		 sb_changed;
	bool		 interrupted;	/* a tool has left its mark */
	bool		 anchored;	/* by check_anchor() */
	struct walk_volume vol;
	struct builder	 builder;
	struct sb	 sb;
	uint64_t	 key[2];
	uint64_t	 changes;	/* writes */
	uint64_t	 found_before;	/* findings of earlier rounds */

	/* check_groups.c */
	struct tally	*tally;
	VEC(struct rindex) rindex;	/* the sound entries of that file */
	VEC(struct rindex) guessed;	/* groups without header and entry */
	bool		 rindex_whole, surveyed;
	struct addrs	 unlisted;	/* dinodes in lost bitmaps */
	struct addrs	 loose;		/* leaves without an owner */
	struct walk_group group;	/* of check_state() */
	uint32_t	 loaded;	/* its index + 1, or 0 */
	bool		 dirty;
	uint64_t	 goal;		/* of the allocator */

	/* check_system.c */
	VEC(struct sysfile) sys;
	struct map	 journals;	/* by inode: enum journal_state */
	struct statfs_change statfs, settled;	/* with changes, and without */
	bool		 remains;	/* of an earlier volume were seen */
	uint64_t	 ours_end;	/* of our system files, before those */
	uint64_t	 old_root;	/* if it is destroyed */

	/* Of the last sweep. */
	VEC(struct dirinfo) dirs;	/* ascending, then adopted ones */
	struct map	 damaged;	/* by inode */
	struct map	 usage;		/* by quota record + 1 */
	bool		 count_usage;
	bool		 recount, recounted;	/* the quota file: due, done */

	struct map	 shared;	/* blocks with two owners */
	VEC(struct pending) pending;
	size_t		 pending_bytes;
	bool		 adopted;	/* check.3 */
	bool		 guessed_image;	/* salvage.10 */
	bool		 misguessed;	/* an image; the plan must restart */
	bool		 misjudged;	/* a leftover; likewise */
	bool		 bitmaps_right;	/* only repairs change them now */
};

enum journal_state {
	JOURNAL_CONTIGUOUS = 1,
	JOURNAL_SCATTERED,
	JOURNAL_DISORDERED,	/* the kernel may take another head */
	JOURNAL_UNWRITABLE,	/* R14 of recovery.c */
	JOURNAL_UNSOUND		/* plus its enum journal_fault */
};

/* check_io.c */
void	 check_fail(struct check *, int error, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);
/*
 * Records an error of the device or of memory; returns true if there is none.
 */
bool	 check_ok(struct check *, int error);
/* Never NULL. */
uint64_t *check_slot(struct check *, struct map *, uint64_t key);
/* The keys in ascending order; the caller frees them. */
struct addrs check_keys(struct check *, const struct map *);
/* For arrays whose elements begin with a uint64_t. */
int	 check_by_addr(const void *, const void *);
void	 check_read(struct check *, uint64_t blkno, struct block *);
void	 check_write(struct check *, uint64_t blkno, const struct block *);
void	 check_set_pointer(struct check *, uint64_t in, unsigned off,
	    uint64_t value);
/* False if the block is no dinode. */
bool	 check_dinode(struct check *, uint64_t addr, struct dinode *);
void	 check_put_dinode(struct check *, const struct dinode *);
void	 check_set_height(struct check *, uint64_t addr, unsigned height);
uint64_t check_change_time(const struct dinode *);	/* in ns */
/* The bytes of a file without its holes, at most. */
uint64_t check_stored(const struct check *, const struct dinode *);
/* Calls fn for n blocks, until it returns true; returns that block, or 0. */
uint64_t check_scan(struct check *, uint64_t from, uint64_t n,
	    bool (*fn)(struct check *, uint64_t, const uint8_t *, void *),
	    void *);
/* Walks one inode; only the results in the struct remain usable. */
struct walk check_walk(struct check *, uint64_t addr, const struct walk_ops *,
	    void *arg);
/*
 * Calls fn for each mapped block of a file below its size, or for a stuffed
 * file's bytes with blkno 0.  Returns walk.damaged.
 */
typedef void check_data_fn(struct check *, uint64_t lblk, uint64_t blkno,
	    const uint8_t *, void *);
unsigned check_data(struct check *, uint64_t addr, check_data_fn *, void *);
/* The dinode that an entry of this name leads to; false if there is none. */
bool	 check_lookup(struct check *, uint64_t dir, const char *name,
	    struct dinode *);

/* check_report.c.  inode 0: the volume.  The text is "damage; remedy". */
void	 check_found(struct check *, uint64_t inode, const char *fmt, ...)
	    PRINTF_LIKE(3, 4);
void	 check_found_entry(struct check *, uint64_t dir, const struct dent *,
	    const char *fmt, ...) PRINTF_LIKE(4, 5);
/* The same for a fact that is no damage. */
void	 check_note(struct check *, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* A loss of that many bytes; path is NULL, or leads on from the inode. */
void	 check_lose(struct check *, uint64_t inode, const char *path,
	    uint64_t bytes, const char *fmt, ...) PRINTF_LIKE(5, 6);
/* Allocates "dir/name" in printable form; dir may be NULL.  NULL: an error. */
char	*check_path(struct check *, const char *dir, const struct dent *);
void	 check_report(struct check *);
void	 check_forget(struct check_run *);

/* check_sweep.c.  The callbacks run in several fibers, and must not write. */
struct sweep_ops {
	void	(*group)(struct check *, uint32_t, const struct walk_group *);
	void	(*dinode)(struct walk *, uint64_t addr, const uint8_t *,
		    unsigned state);
	struct walk_ops walk;
	bool	 chosen_only;
};
/* walk.arg is the checker, and sweep_arg() returns arg. */
void	 check_sweep(struct check *, const struct sweep_ops *, void *arg);
void	*sweep_arg(struct walk *);
void	 check_pass1(struct check *);
uint64_t check_damage_of(const struct check *, uint64_t addr);
struct dirinfo *check_dir(const struct check *, uint64_t addr);

/* check_super.c */
void	 check_superblock(struct check *);

/* check_layout.c */
/* Loads the rindex, and sets the groups. */
void	 check_rindex(struct check *);
/* Sets the groups from their headers and the rindex. */
void	 check_survey(struct check *);
/* The same, before the system files are known. */
void	 check_survey_early(struct check *);
/* After that and a sweep: does this rindex agree with the sound groups? */
bool	 check_rindex_fits(struct check *, const struct dinode *);

/* A file uses this block: fails if a guessed group has its header there. */
void	 check_guess(struct check *, uint64_t blkno);

/* check_groups.c */
struct walk_group *check_group(struct check *, uint32_t);
/* Writes the group that check_group() has loaded, if it has changed. */
void	 check_flush(struct check *);
void	 check_repair_group(struct check *, uint32_t);
/* check.9: adds to check.unlisted. */
void	 check_search_stale(struct check *);
unsigned check_state(struct check *, uint64_t blkno);
void	 check_set_state(struct check *, uint64_t blkno, unsigned state);
/* check.3: the name of this dinode outranks the bitmap. */
void	 check_adopt(struct check *, uint64_t addr);
/* Frees a dinode; the next sweep frees its blocks. */
void	 check_drop(struct check *, uint64_t addr);
int	 check_take(void *check, uint64_t *n, uint64_t *blkno);
struct inum check_new_inode(struct check *);
uint64_t check_free_blocks(struct check *);

/* check_system.c */
void	 check_journals(struct check *);
void	 check_system_files(struct check *);
int64_t	 check_mkfs_time(struct check *);	/* in s; 0: unknown */
/* Reports a system file, which is then made anew. */
void	 check_unsound(struct check *, struct sysfile *, const char *damage);
/* Marks the roots and the system files in the bitmaps, or frees them. */
void	 check_anchor(struct check *);
void	 check_make_system(struct check *);
void	 check_statfs(struct check *);
/* check_quota.c */
void	 check_quota(struct check *);

/* check_blocks.c */
void	 check_bitmaps(struct check *);
void	 check_salvage(struct check *);
void	 check_unshare(struct check *);

/* check_names.c */
bool	 check_is_system(const struct check *, uint64_t addr);
void	 check_entries(struct check *);
void	 check_links(struct check *);
void	 check_loops(struct check *);

/* check_loss.c */
/* Has the overlay changed data that no sound log contains? */
bool	 check_logs_data(struct dev *, const struct walk *,
	    const struct walk_ref *);
/* The callbacks of struct journal_file. */
void	 check_note_garbled(void *check, uint64_t blkno);
void	 check_note_lost(void *check, uint64_t blkno);
bool	 check_may_guess(void *check, uint64_t blkno, unsigned guess);
void	 check_drop_leftover(void *check, uint64_t blkno);
/* salvage.10: forbids guesses about the blocks that have been replayed. */
void	 check_protect_replayed(struct check *);
/* salvage.6, salvage.9: the inode has these blocks. */
void	 check_guesses(struct check *, const struct walk *, struct walk_ref *);
/* salvage.8: the group of this dinode has not issued its generation. */
void	 check_suspect_leftover(struct check *, const struct inum *);
/* salvage.8: a name leads to this dinode, which the plan lacks. */
void	 check_keep_leftover(struct check *, const struct inum *);
void	 check_compare(struct dev *, struct check *old, struct check *plan);

/* check_repair.c */
/* Returns true if it has corrected the height.  damaged: as in struct walk. */
bool	 check_repair_height(struct check *, uint64_t addr, uint64_t damaged);
void	 check_repair_heights(struct check *);
void	 check_repair_inodes(struct check *);
/* Removes one pointer of an inode, and reports the loss. */
void	 check_cut(struct check *, const struct dinode *,
	    const struct walk_ref *, const char *why);
void	 check_add_entry(struct check *, uint64_t dir,
	    const struct build_entry *, unsigned rank);
/* A new, empty directory; parent NULL: it is its own. */
struct inum check_mkdir(struct check *, const struct inum *parent,
	    uint32_t mode, uint32_t flags);
void	 check_loose_leaves(struct check *);
void	 check_rebuild_directories(struct check *);

#endif /* GFS_CHECK_INT_H */
