/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads the rows of `show`, for our own programs; not installed. */

#ifndef CL_ROW_H
#define CL_ROW_H

#include "clusterd.h"

/* Decodes an M_ROW.  Returns the number of fields, or 0 if it is malformed. */
unsigned cl_row_decode(const void *data, size_t len,
	    struct cl_field[CL_FIELDS_MAX]);
/* Returns NULL if the field is missing, as it may be with an older daemon. */
const struct cl_field *field_find(const struct cl_field *, unsigned n,
	    const char *name);
/* A field that is missing or null reads as 0 or "". */
uint64_t field_num(const struct cl_field *, unsigned n, const char *name);
const char *field_str(const struct cl_field *, unsigned n, const char *name);

#endif /* CL_ROW_H */
