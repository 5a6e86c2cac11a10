/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Stores each cluster.yaml that was active on this node, verbatim, beside the
 * state file.  A text is synced before the members decide on it, so that
 * activating it needs no space, only a rename(2).
 *
 * Each revision is a file NUMBER.EPOCH.AGREED: a comment that names the
 * requester, then the text.  The name ends in ".begun" until the configuration
 * file has the text too.
 */

#ifndef REVISIONS_H
#define REVISIONS_H

#include "base/compat.h"

#define REVISIONS_KEPT 50

struct revision_file {
	unsigned number; /* on this node, from 1 */
	uint64_t epoch;	 /* of the view that agreed on it, or 0 */
	uint32_t agreed; /* its number in the cluster */
	uint64_t when;	 /* s since 1970 */
	char who[80];
	bool begun; /* the file may still have the previous text */
};

struct revisions {
	char dir[512];
	unsigned n;
	struct revision_file v[REVISIONS_KEPT + 1]; /* newest last */
};

/* Opens the folder beside the state file; 0, or -1 with errno. */
int	 revisions_open(struct revisions *, const char *state);
/* Syncs a text to disk as the pending revision. */
int	 revisions_pend(struct revisions *, const char *who, const void *text,
    size_t len);
void	 revisions_drop(struct revisions *);
/*
 * Activates the pending revision durably.  Call revisions_written() when the
 * configuration file has it.
 */
int	 revisions_take(struct revisions *, uint64_t epoch, uint32_t agreed);
void	 revisions_written(struct revisions *);
/*
 * Writes a text to the configuration file.  The old content is saved as
 * PATH.edited, and an earlier copy gets a number.  Unless always is set,
 * content that equals one of the last two revisions is not saved.
 */
int	 revisions_to_file(const struct revisions *, const char *path,
    const char *text, size_t len, bool always);
/* Renames the newest revision after the members have agreed on it. */
int	 revisions_name(struct revisions *, uint64_t epoch, uint32_t agreed);
/* Return that revision, or the newest; NULL if there is none. */
const struct revision_file *revisions_find(const struct revisions *,
    unsigned number);
const struct revision_file *revisions_last(const struct revisions *);
/* Whether the revision, which may be NULL, has exactly this text. */
bool	 revisions_has(const struct revisions *, const struct revision_file *,
    const char *text, size_t len);
/* Returns the text, unterminated, for free(); or NULL with errno. */
char	 *revisions_text(const struct revisions *, const struct revision_file *,
    size_t *len);

#endif /* REVISIONS_H */
