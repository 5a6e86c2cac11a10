/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The requests of a gateway's clients form one stream of records, each a u32
 * length and a body.  The stream is cut into pieces for the engine: a piece may
 * hold many records, and a record may span many pieces.
 *
 * stream.1  A record is delivered when its last byte is, and so as a whole.
 * stream.2  While a ring forms we finish the record that we began, and start no
 *           other.  So each stream in a new ring begins with a record.
 * stream.3  A record stays in the queue until it is delivered here.
 * stream.4  The queue, and the memory for each peer, are bounded.
 *
 * clusterd-protocol(7), section 8.12.
 */

#include <errno.h>

#include "rings_internal.h"

#define PIECE_DATA   ((size_t)RINGS_PIECE_MAX - 1)
#define SHORT_PIECES 2 /* in flight; further records wait and are batched */

size_t
rings_stream_queued(const struct rings *r)
{
	return r->stream.queue.len - r->stream.head;
}

static void
update_backpressure(struct rings *r)
{
	struct rings_stream *s = &r->stream;
	bool on = rings_stream_queued(r) >
	    (s->backpressure ? RING_BACKPRESSURE / 2 : RING_BACKPRESSURE);

	if (on == s->backpressure)
		return;
	s->backpressure = on;
	r->ops->backpressure(r->ops_arg, on);
}

/* Requests. */

/* Returns the record's offset, for end_record(). */
static size_t
begin_record(struct rings *r, enum rings_record type)
{
	size_t at = r->stream.queue.len;

	wbuf_u32(&r->stream.queue, 0);
	wbuf_u8(&r->stream.queue, (uint8_t)type);
	return at;
}

static void
end_record(struct rings *r, size_t at)
{
	struct wbuf *w = &r->stream.queue;

	ASSERT(!w->err);
	wbuf_set_u32(w, at, (uint32_t)(w->len - at - 4));
	update_backpressure(r);
}

static bool
is_full(const struct rings *r)
{
	return rings_stream_queued(r) >= RING_QUEUE_MAX; /* stream.4 */
}

int
rings_join(struct rings *r, const struct ring_name *group, uint32_t pid)
{
	size_t at;

	if (r->requested == RING_LOCAL_MAX)
		return ENOSPC;
	if (is_full(r))
		return EAGAIN;
	r->requested++;
	at = begin_record(r, RR_JOIN);
	ring_member_put(&r->stream.queue, group, pid);
	end_record(r, at);
	return 0;
}

void
rings_leave(struct rings *r, const struct ring_name *group, uint32_t pid,
    enum ring_reason reason)
{
	size_t at = begin_record(r, RR_LEAVE);

	ASSERT(r->requested > 0);
	r->requested--;
	ring_member_put(&r->stream.queue, group, pid);
	wbuf_u8(&r->stream.queue, reason == RING_LEFT);
	end_record(r, at);
}

int
rings_send(struct rings *r, const struct ring_message *m)
{
	struct wbuf *w = &r->stream.queue;
	size_t at;

	if (m->len > RING_MSG_MAX)
		return EMSGSIZE;
	if (is_full(r))
		return EAGAIN;
	at = begin_record(r, RR_SEND);
	ring_member_put(w, &m->from.group, m->from.pid);
	wbuf_u8(w, m->part);
	wbuf_u32(w, m->whole);
	wbuf_blob(w, m->data, m->len);
	end_record(r, at);
	return 0;
}

int
rings_kill(struct rings *r, uint32_t node, const char *reason)
{
	char text[RING_REASON_MAX + 1];
	size_t at;

	if (!ring_has(&r->ring.nodes, node))
		return ENOENT;
	if (is_full(r))
		return EAGAIN;
	strlcpy(text, reason, sizeof(text));
	at = begin_record(r, RR_KILL);
	wbuf_u16(&r->stream.queue, (uint16_t)node);
	wbuf_u64(&r->stream.queue, r->ring.number);
	wbuf_str(&r->stream.queue, text);
	end_record(r, at);
	return 0;
}

/* Sending. */

/* The offset behind the queued record that begins at this one. */
static size_t
record_end(const struct rings_stream *s, size_t at)
{
	struct rbuf in;

	rbuf_init(&in, s->queue.data + at, s->queue.len - at);
	return at + 4 + rbuf_u32(&in);
}

void
rings_stream_send(struct rings *r)
{
	struct rings_stream *s = &r->stream;
	size_t n, end = s->queue.len;

	if (r->state != RINGS_COMPLETE) /* stream.2 */
		for (end = s->head; end < s->sent;)
			end = record_end(s, end);
	while (s->sent < end) {
		n = MIN(end - s->sent, PIECE_DATA);
		if (s->flying + n > (size_t)RINGS_WINDOW ||
		    (n < PIECE_DATA && s->pieces >= SHORT_PIECES))
			break;
		rings_broadcast(r, RM_DATA, s->queue.data + s->sent, n);
		s->sent += n;
		s->flying += n;
		s->pieces++;
	}
}

/* Delivery. */

/* A request from before we shared a ring is meant for an earlier gateway. */
static void
deliver_kill(struct rings *r, uint32_t from, struct rbuf *in)
{
	char reason[RING_REASON_MAX + 1];
	uint32_t node = rbuf_u16(in);
	uint64_t number = rbuf_u64(in);

	rbuf_str(in, reason, sizeof(reason));
	if (!in->err && node == r->conf.self &&
	    number >= rings_shared_since(r, from))
		r->ops->kill(r->ops_arg, from, reason);
}

/* A later version may append fields. */
static void
deliver_record(struct rings *r, uint32_t node, struct rbuf *in)
{
	struct ring_message m = { .from.node = node };
	unsigned type = rbuf_u8(in);
	bool left;

	if (type == RR_KILL) {
		deliver_kill(r, node, in);
	} else if (type == RR_JOIN) {
		ring_member_get(in, &m.from);
		if (!in->err)
			rings_member_joined(r, &m.from);
	} else if (type == RR_LEAVE) {
		ring_member_get(in, &m.from);
		left = rbuf_u8(in) != 0;
		if (!in->err)
			rings_member_left(r, &m.from,
			    left ? RING_LEFT : RING_PROCESS_DOWN);
	} else {
		ring_member_get(in, &m.from);
		m.part = rbuf_u8(in);
		m.whole = rbuf_u32(in);
		m.data = rbuf_blob(in, &m.len, RING_MSG_MAX);
		in->err |= type != RR_SEND;
		if (!in->err)
			r->ops->message(r->ops_arg, &m);
	}
	if (in->err)
		rings_invalid(r, node, "a malformed record");
}

/* Delivers the complete records, and returns the number of bytes of them. */
static size_t
deliver_all(struct rings *r, uint32_t node, const uint8_t *data, size_t len,
    bool *broken)
{
	struct rbuf in, record;
	size_t done, size;

	rbuf_init(&in, data, len);
	for (done = 0; rbuf_left(&in) >= 4; done = in.off) {
		size = rbuf_u32(&in);
		*broken = size > RINGS_RECORD_MAX - 4; /* stream.4 */
		if (*broken || size > rbuf_left(&in))  /* stream.1 */
			break;
		rbuf_init(&record, rbuf_take(&in, size), size);
		deliver_record(r, node, &record);
	}
	return done;
}

/* Removes the first n bytes, and releases a large buffer once it is empty. */
static void
consume_bytes(struct wbuf *w, size_t n)
{
	if (n == w->len && w->cap > (size_t)2 * RINGS_WINDOW) {
		wbuf_free(w);
	} else if (n > 0) {
		memmove(w->data, w->data + n, w->len - n);
		w->len -= n;
	}
}

/* stream.3: one of our pieces is back. */
static void
acknowledge_piece(struct rings *r, size_t len)
{
	struct rings_stream *s = &r->stream;
	size_t back;

	s->flying -= MIN(s->flying, len);
	s->pieces -= s->pieces > 0;
	back = s->sent - s->flying;
	while (s->head < back && record_end(s, s->head) <= back)
		s->head = record_end(s, s->head);
	if (s->head >= s->queue.len / 2) {
		consume_bytes(&s->queue, s->head);
		s->sent -= s->head;
		s->head = 0;
	}
	update_backpressure(r);
}

void
rings_stream_receive(struct rings *r, struct rings_peer *p, struct rbuf *in)
{
	size_t done, len = rbuf_left(in);
	const uint8_t *data = rbuf_take(in, len);

	if (p->id.node == r->conf.self)
		acknowledge_piece(r, len);
	if (p->broken)
		return;
	if (p->partial.len == 0) {
		done = deliver_all(r, p->id.node, data, len, &p->broken);
		wbuf_bytes(&p->partial, data + done, len - done);
	} else {
		wbuf_bytes(&p->partial, data, len);
		done = deliver_all(r, p->id.node, p->partial.data,
		    p->partial.len, &p->broken);
		consume_bytes(&p->partial, done);
	}
	ASSERT(!p->partial.err);
	if (p->broken) {
		rings_invalid(r, p->id.node, "a record that is too long");
		wbuf_free(&p->partial);
	}
}

/* Delivers the records that end in the next len bytes of our own queue. */
static void
loop_back(struct rings *r, size_t len)
{
	struct rings_stream *s = &r->stream;
	struct wbuf copy;
	bool broken;

	if (len == 0)
		return;
	/* The callbacks may queue records, which moves the queue. */
	wbuf_init(&copy, len);
	wbuf_bytes(&copy, s->queue.data + s->head, len);
	ASSERT(!copy.err);
	len = deliver_all(r, r->conf.self, copy.data, len, &broken);
	wbuf_free(&copy);
	consume_bytes(&s->queue, s->head + len);
	s->head = s->sent = 0;
	update_backpressure(r);
}

void
rings_stream_loop_back(struct rings *r)
{
	loop_back(r, rings_stream_queued(r));
}

/* Other nodes may deliver them, and a record belongs to one ring only. */
void
rings_stream_finish(struct rings *r)
{
	r->stream.flying = 0;
	r->stream.pieces = 0;
	loop_back(r, r->stream.sent - r->stream.head);
}
