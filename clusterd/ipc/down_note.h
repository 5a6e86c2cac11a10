/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A file beside the control socket that explains why no engine answers.  Its
 * first line is the cause, its second the operator's next command.  In all
 * functions, path names any file of that folder.
 */

#ifndef DOWN_NOTE_H
#define DOWN_NOTE_H

#include "base/compat.h"

struct down_note {
	char	 why[512];
	char	 next[64];
};

/* Ignores failures: the log has the cause too. */
void	 down_note_write(const char *path, const char *why, const char *next);
void	 down_note_remove(const char *path);
bool	 down_note_read(const char *path, struct down_note *);

#endif /* DOWN_NOTE_H */
