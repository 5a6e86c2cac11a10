/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The one rule for programs that clusterd runs, and for cluster.yaml.  Each
 * caller decides whether a flaw is an error or a warning.
 *
 * conf_path.1  Each directory and link on the way to the file, and the file
 *     itself, belongs to root or to the user who runs it.  Neither group nor
 *     others can write to them.  So no other user can change the file, even
 *     after this test.
 * conf_path.2  The way may cross a sticky directory, but only into another
 *     directory: a user can move root's files and links there, but no directory
 *     that the user cannot write to.
 */

#ifndef CONF_PATH_H
#define CONF_PATH_H

#include <sys/stat.h>

#include <limits.h>
#include <stdbool.h>

struct path_flaw {
	char	 path[PATH_MAX];	/* without links; "" if there is none */
	struct stat st;
};

/* The first flaw of each kind on the way. */
struct path_flaws {
	struct path_flaw foreign, writable;	/* conf_path.1 */
	struct path_flaw shared;		/* conf_path.2 */
};

/* Follows an absolute path; false, with errno, if it leads to no file. */
bool	 path_find_flaws(const char *path, uid_t user, struct path_flaws *);
/* Describes one flaw; false if there is none. */
bool	 path_describe_flaw(const struct path_flaws *, char *why, size_t size);

#endif /* CONF_PATH_H */
