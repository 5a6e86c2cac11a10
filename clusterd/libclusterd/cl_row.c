/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "base/buf.h"
#include "cl_row.h"
#include "ipc/proto.h"

_Static_assert(CL_F_ID == (enum cl_field_type)FIELD_ID &&
	CL_FIELDS_MAX == ROW_FIELDS_MAX &&
	sizeof(((struct cl_field *)NULL)->str) == ROW_TEXT_MAX + 1,
    "the wire and the interface name the same types");

static bool
get_field(struct rbuf *r, struct cl_field *f)
{
	rbuf_str(r, f->name, sizeof(f->name));
	f->type = rbuf_u8(r);
	f->num = 0;
	f->str[0] = '\0';
	switch (f->type) {
	case CL_F_STR:
		rbuf_str(r, f->str, sizeof(f->str));
		break;
	case CL_F_U64:
	case CL_F_BOOL:
	case CL_F_ID:
		f->num = rbuf_u64(r);
		break;
	case CL_F_NULL:
		break;
	default:
		return false;
	}
	return !r->err;
}

unsigned
cl_row_decode(const void *data, size_t len,
    struct cl_field fields[CL_FIELDS_MAX])
{
	struct rbuf r;
	unsigned i, n;

	rbuf_init(&r, data, len);
	n = rbuf_u8(&r);
	if (n > CL_FIELDS_MAX)
		return 0;
	for (i = 0; i < n; i++) {
		if (!get_field(&r, &fields[i]))
			return 0;
	}
	return rbuf_done(&r) ? n : 0;
}

const struct cl_field *
field_find(const struct cl_field *f, unsigned n, const char *name)
{
	unsigned i;

	for (i = 0; i < n; i++) {
		if (strcmp(f[i].name, name) == 0)
			return &f[i];
	}
	return NULL;
}

uint64_t
field_num(const struct cl_field *f, unsigned n, const char *name)
{
	const struct cl_field *x = field_find(f, n, name);

	return x == NULL ? 0 : x->num;
}

const char *
field_str(const struct cl_field *f, unsigned n, const char *name)
{
	const struct cl_field *x = field_find(f, n, name);

	return x == NULL || x->type != CL_F_STR ? "" : x->str;
}
