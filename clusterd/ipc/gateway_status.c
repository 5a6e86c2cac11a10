/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The payload of M_GATEWAY_STATUS. */

#include "gateway_status.h"

void
gateway_status_put(struct wbuf *w, const struct gateway_status *s)
{
	wbuf_u8(w, (uint8_t)s->phase);
	wbuf_u8(w, s->quorate);
	wbuf_u64(w, s->ring);
	wbuf_u16(w, s->nodes);
	wbuf_u32(w, s->clients);
	wbuf_u32(w, s->members);
	wbuf_str(w, s->why);
}

bool
gateway_status_get(const void *data, size_t len, struct gateway_status *out)
{
	struct gateway_status s = { .phase = GATEWAY_DOWN };
	struct rbuf r;
	uint8_t phase;

	rbuf_init(&r, data, len);
	phase = rbuf_u8(&r);
	s.quorate = rbuf_u8(&r) != 0;
	s.ring = rbuf_u64(&r);
	s.nodes = rbuf_u16(&r);
	s.clients = rbuf_u32(&r);
	s.members = rbuf_u32(&r);
	rbuf_str(&r, s.why, sizeof(s.why));
	if (!rbuf_done(&r) || phase >= GATEWAY_PHASES)
		return false;
	s.phase = (enum gateway_phase)phase;
	*out = s;
	return true;
}

bool
gateway_status_changed(const struct gateway_status *a,
    const struct gateway_status *b)
{
	return a->phase != b->phase || a->quorate != b->quorate ||
	    a->ring != b->ring || strcmp(a->why, b->why) != 0;
}
