/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The fields of a superblock, and log headers, as users type and read them. */

#ifndef GFS_SB_TEXT_H
#define GFS_SB_TEXT_H

#include "libgfs/format/ondisk.h"

/*
 * Each setter returns NULL, or what is wrong with the text.  The table is
 * checked against the protocol that the superblock has.
 */
const char *sb_set_proto(struct sb *, const char *);
const char *sb_set_table(struct sb *, const char *);
const char *sb_set_uuid(struct sb *, const char *);
const char *sb_set_format(struct sb *, const char *);

struct sb_text {
	char	 s[96];
};

struct sb_text sb_uuid_text(const struct sb *);
/* A string from the disk, safe for a terminal. */
struct sb_text sb_safe_text(const char *);
/* The writer and time of a header, as "machine alpha, at 2026-12-27 10:00:00". */
struct sb_text sb_writer_text(const struct log_header *);

#endif /* GFS_SB_TEXT_H */
