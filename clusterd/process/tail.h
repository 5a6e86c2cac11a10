/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Keeps the last bytes of a program's output, which may be unlimited. */

#ifndef TAIL_H
#define TAIL_H

#include "base/compat.h"

struct tail {
	char	*data;		/* tail_init() */
	size_t	 len, size;
	bool	 cut;		/* earlier output was dropped */
};

/* Keeps up to size bytes; false: no memory. */
bool	 tail_init(struct tail *, size_t size);
void	 tail_free(struct tail *);
void	 tail_add(struct tail *, const char *data, size_t len);
/* Copies the last line that is not empty, as printable ASCII. */
void	 tail_line(const struct tail *, char *dst, size_t size);

#endif /* TAIL_H */
