/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "standby.h"

/* Leaves room for any number of later commands. */
#define SERIAL_MAX (UINT64_C(1) << 62)

struct standby_entry
standby_find(const struct standby_table *t, uint16_t node)
{
	for (unsigned i = 0; i < t->n; i++)
		if (t->v[i].node == node)
			return t->v[i];
	return (struct standby_entry){ .node = node };
}

bool
standby_merge(struct standby_table *t, const struct standby_entry *e)
{
	struct standby_entry old = standby_find(t, e->node);
	unsigned i = 0;

	/* Of two commands with one serial, standby wins on every node. */
	if (e->serial < old.serial || e->serial > SERIAL_MAX ||
	    (e->serial == old.serial && (old.on || !e->on)))
		return false;
	while (i < t->n && t->v[i].node != e->node)
		i++;
	if (i == STANDBY_NODES)
		return false;
	t->v[i] = *e;
	t->n = MAX(t->n, i + 1);
	return true;
}

void
standby_put(struct wbuf *w, const struct standby_table *t)
{
	wbuf_u32(w, t->n);
	for (unsigned i = 0; i < t->n; i++) {
		wbuf_u16(w, t->v[i].node);
		wbuf_u32(w, t->v[i].name);
		wbuf_u64(w, t->v[i].serial);
		wbuf_u8(w, t->v[i].on);
	}
}

void
standby_get(struct rbuf *r, struct standby_table *t)
{
	struct standby_entry e;

	t->n = 0;
	for (unsigned n = rbuf_count(r, STANDBY_NODES); n > 0; n--) {
		e.node = rbuf_u16(r);
		e.name = rbuf_u32(r);
		e.serial = rbuf_u64(r);
		e.on = rbuf_u8(r) != 0;
		(void)standby_merge(t, &e);
	}
}

void
fence_notice_put(struct wbuf *w, const struct fence_notice *f)
{
	wbuf_u16(w, f->from);
	wbuf_u64(w, f->epoch);
	wbuf_u8(w, f->acknowledged);
}

void
fence_notice_get(struct rbuf *r, struct fence_notice *f)
{
	f->from = rbuf_u16(r);
	f->epoch = rbuf_u64(r);
	f->acknowledged = rbuf_u8(r) != 0;
	if (!rbuf_done(r))
		f->from = 0;
}
