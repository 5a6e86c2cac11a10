/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* One sample of the load on the cluster's volumes, for `top` and `why fs`. */

#ifndef SHELL_LOAD_H
#define SHELL_LOAD_H

#include "shell/ui/shell.h"

/* clustershell(8) has the fields of the rows. */
struct load {
	struct table	*mounts;	/* a row for each node and volume */
	struct table	*files;		/* most moves first */
	struct table	*unknown;	/* nodes without figures */
	struct table	*causes;	/* of slowness */
};

/*
 * Asks all nodes, or that of sh->at, about one volume, or with "" about all.
 * Returns 0 or an error of libclusterd; call load_free() in both cases.
 */
int	 load_ask(struct shell *, const char *fs, int timeout_ms,
	    struct load *);
void	 load_free(struct load *);

/* For each node's answer. */
enum { LOAD_TIMEOUT_MS = 3000, LOAD_LIVE_TIMEOUT_MS = 1000 };

static inline bool
field_is(const struct cl_field *f, unsigned n, const char *name,
    const char *text)
{
	return strcmp(field_str(f, n, name), text) == 0;
}

#endif /* SHELL_LOAD_H */
