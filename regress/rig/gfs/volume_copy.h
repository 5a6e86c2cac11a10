/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Copies and compares sparse images.  An error fails the test. */

#ifndef REGRESS_VOLUME_COPY_H
#define REGRESS_VOLUME_COPY_H

#include <stdbool.h>

/* Writes only what differs, so restoring an image from its base is cheap. */
void	 vol_copy(const char *from, const char *to);
/* Do the two images have the same bytes? */
bool	 vol_same(const char *path, const char *other);

#endif /* REGRESS_VOLUME_COPY_H */
