/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "lock_batch.h"
#include "proto.h"

bool
lock_batch_takes(uint32_t batch, uint32_t type)
{
	if (batch == M_AST_BATCH)
		return type == M_AST || type == M_BAST;
	return type == M_LOCK || type == M_CONVERT || type == M_UNLOCK;
}

void
lock_batch_put(struct wbuf *w, uint32_t type, const void *data, size_t len)
{
	wbuf_u32(w, type);
	wbuf_blob(w, data, len);
}

bool
lock_batch_open(struct rbuf *r, const struct msg *batch)
{
	bool ok = true;
	unsigned n = 0;
	struct msg m;

	rbuf_init(r, batch->data, batch->len);
	while (ok && lock_batch_next(r, &m))
		ok = ++n <= LOCK_BATCH_MAX &&
		    lock_batch_takes(batch->type, m.type);
	ok = ok && rbuf_done(r);
	rbuf_init(r, batch->data, ok ? batch->len : 0);
	return ok;
}

bool
lock_batch_next(struct rbuf *r, struct msg *m)
{
	if (rbuf_left(r) == 0)
		return false;
	*m = (struct msg){ .type = rbuf_u32(r), .fd = -1 };
	m->data = rbuf_blob(r, &m->len, MSG_MAX);
	return !r->err;
}
