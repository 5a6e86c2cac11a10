/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "hello.h"
#include "proto.h"

void
hello_put(struct wbuf *w, const char *program, uint32_t pid)
{
	wbuf_init(w, 256);
	wbuf_u32(w, PROTO_VERSION);
	wbuf_str(w, program);
	wbuf_u32(w, pid);
}

bool
hello_get(const void *data, size_t len, struct hello *h)
{
	struct rbuf r;

	rbuf_init(&r, data, len);
	h->version = rbuf_u32(&r);
	rbuf_str(&r, h->program, sizeof(h->program));
	h->pid = rbuf_u32(&r);
	h->options = rbuf_left(&r) >= sizeof(uint32_t) ? rbuf_u32(&r) : 0;
	return !r.err;
}
