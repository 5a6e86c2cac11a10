/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What a small tree must look like after a sequence of operations: the model
 * against which mounts are compared.
 */

#ifndef COH_MODEL_H
#define COH_MODEL_H

#include "libgfs/common/gfs.h"

enum {
	M_DIRS = 4,	/* fixed directories d0..d3 */
	M_NAMES = 8,	/* names n0..n7 in each */
	M_FILES = 4096,	/* files ever made in one run */
	M_SIZE = 24000	/* largest file */
};

enum op_kind {
	OP_CREATE = 0, OP_MKDIR, OP_UNLINK, OP_RMDIR, OP_RENAME, OP_LINK,
	OP_WRITE, OP_APPEND, OP_TRUNCATE, OP_READ, OP_STAT, OP_READDIR,
	OP_FSYNC, OP_NAMELESS, OP_RESERVE, OP_PUNCH, OP_COPY, OP_ATTR,
	OP_KINDS
};

struct op {
	enum op_kind	 kind;
	unsigned	 mount;		/* incarnation of the mount */
	unsigned	 number;	/* from 1 */
	unsigned	 file;		/* number of who made what had the name; 0:
					   nothing had it, or it is not known */
	unsigned	 dir, name, dir2, name2;
	uint32_t	 off, len;
	uint8_t		 val;
	bool		 ended;		/* false: it was cut short by a death */
	bool		 spans_commit;	/* one has begun while it ran */
	bool		 late;		/* it ended after one: error is a clue */
	int		 error;
	bool		 failed;	/* by a fault, with error */
	uint32_t	 done;		/* bytes that were written all the same */
	uint32_t	 size;		/* not 0: its file grew only this far */
	bool		 vague;		/* its bytes may have died with its mount */
	bool		 ghost;		/* only its bytes may have survived it */
};

struct mfile {
	bool		 used, isdir;
	unsigned	 maker;		/* number of the operation */
	unsigned	 nlink;
	uint32_t	 size;
	uint8_t		*data;		/* M_SIZE bytes, or NULL while empty */
	uint8_t		 attr;		/* the bytes of its attribute, and */
	uint32_t	 attr_len;	/* ... how many */
	bool		 seen[256];	/* values ever written */
	bool		 unsure;	/* contents: only plausible */
	uint32_t	 cut;		/* not 0: bytes from here on may be zero */
};

struct model {
	int		 entry[M_DIRS][M_NAMES];	/* file, or -1 */
	struct mfile	*files;
	unsigned	 nfiles;
};

void	 model_init(struct model *);
void	 model_free(struct model *);
/* Which file that operation made, while it has a name; or -1. */
int	 model_made_by(const struct model *, unsigned number);
/* The errno the operation must end with. */
int	 model_apply(struct model *, const struct op *);
/* The same for one that a fault has ended: only done bytes are written. */
void	 model_failed(struct model *, const struct op *);
/* The size is the old one, but the rest of the last block may have been zeroed. */
void	 model_lost_truncate(struct mfile *, uint32_t size);
/* Carries it out on a mount; contents are compared with the model (reads). */
int	 op_run(struct gfs *, struct op *, const struct model *);
/* A mount has died: what is on the volume is not what the model says. */
extern bool model_unsure;
void	 op_random(struct op *, uint64_t (*rnd)(void));
void	 op_print(const struct op *);
/* Changes contents, which are no metadata: a death may take some of them. */
bool	 op_data(const struct op *);
/*
 * Compares the whole tree of a mount.  Returns false and a sentence; contents
 * that are unsure are checked for plausible bytes, and taken over.
 */
bool	 model_matches(struct model *, struct gfs *, char *why, size_t whylen);
/* The fixed directories. */
int	 model_mkfs(struct gfs *);

#endif /* COH_MODEL_H */
