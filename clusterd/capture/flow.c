/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Message boundaries are not marked.  But a sender fills every segment except
 * its last, so a short segment ends on a boundary (clusterd-protocol(7) 5.2).
 * We synchronize after one, or at its start if it consists of whole messages.
 *
 * Acknowledged segments are never resent: if we missed one, we resynchronize.
 */

#include "decode.h"

struct flow *
flow_new(void)
{
	struct flow *f = calloc(1, sizeof(*f));

	if (f == NULL)
		return NULL;
	f->in = stream_new();
	if (f->in == NULL) {
		free(f);
		return NULL;
	}
	return f;
}

void
flow_free(struct flow *f)
{
	if (f == NULL)
		return;
	stream_free(f->in);
	free(f);
}

static void
lose_sync(struct flow *f)
{
	stream_reset(f->in);
	f->synced = false;
}

/* Starts with the segment after base. */
static void
sync_after_segment(struct flow *f, uint64_t base)
{
	stream_reset(f->in);
	f->synced = true;
	f->base = base;
	f->next = base + 1;
}

bool
flow_session(struct flow *f, uint64_t inc, const struct wire_preamble *pre)
{
	if (inc == f->inc && pre->nonce == f->pre.nonce &&
	    pre->echo == f->pre.echo)
		return true;
	if (inc < f->inc || (inc == f->inc && pre->seq < f->pre.seq))
		return false;
	f->inc = inc;
	f->pre = *pre;
	lose_sync(f);
	return true;
}

/* True if the segment is whole messages; a chance match is unlikely. */
static bool
has_whole_messages(const struct wire_data *d)
{
	struct rbuf r;

	rbuf_init(&r, d->data, d->len);
	while (!r.err && rbuf_left(&r) > 0) {
		if (rbuf_u8(&r) == 0)
			return false;
		(void)rbuf_take(&r, rbuf_u32(&r));
	}
	return !r.err;
}

bool
flow_data(struct flow *f, const struct wire_data *d)
{
	struct wire_data mine = *d;
	uint8_t sack[WIRE_SACK_MAX];
	struct wire_ack a;

	if (!f->synced) {
		if (d->segment != 1 && d->len == WIRE_SEGMENT_MAX)
			return true;
		sync_after_segment(f,
		    d->segment == 1 || has_whole_messages(d) ? d->segment - 1 :
							       d->segment);
		if (f->base == d->segment)
			return true;
	}
	if (d->segment < f->next)
		return false;
	mine.segment -= f->base;
	if (!stream_data(f->in, &mine, 0)) {
		lose_sync(f);
		return true;
	}
	stream_fill_ack(f->in, &a, sack);
	f->next = f->base + a.next;
	return true;
}

bool
flow_acked(struct flow *f, uint64_t next)
{
	if (!f->synced || next <= f->next)
		return true;
	lose_sync(f);
	return false;
}
