/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Encodes the fields of M_ROW, in the engine and in the parent. */

#ifndef CORE_CELL_H
#define CORE_CELL_H

#include "base/buf.h"
#include "ipc/proto.h"

/* As { "name", STR(text) }.  NULL and NONE are null. */
struct cell {
	const char	*name;
	enum field_type	 type;
	const char	*str;
	uint64_t	 num;
};
#define STR(text)	FIELD_STR, .str = (text) /* a long one is cut */
#define STR_OR_NULL(text) STR((text)[0] == '\0' ? NULL : (text))
#define NUM(n)		FIELD_U64, .num = (n)
#define ID(n)		FIELD_ID, .num = (n)
#define TRUTH(b)	FIELD_BOOL, .num = (b)
#define NONE		UINT64_MAX
#define NOTHING		FIELD_NULL, .num = NONE

void	 cell_put(struct wbuf *, const struct cell *);
/* Appends a whole M_RELOAD_ROW. */
void	 cell_put_reload_row(struct wbuf *, uint64_t client, uint32_t msgid,
	    const struct cell *, size_t n);

#endif /* CORE_CELL_H */
