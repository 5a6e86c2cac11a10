/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Rows of an answer to M_SHOW.
 */

#include "core/node/node_internal.h"
#include "show_row.h"

void
row_add(struct show *s, const struct cell *c, size_t n)
{
	/* Rows that are only counted need no fields. */
	for (; n > 0 && s->nrows < SHOW_ROWS_MAX; n--, c++) {
		if (s->nfields++ == 0) {
			wbuf_reset(&s->row);
			wbuf_u8(&s->row, 0);
		}
		cell_put(&s->row, c);
	}
}

void
row_end(struct show *s)
{
	if (s->nrows == SHOW_ROWS_MAX) {
		s->nleft++;
		return;
	}
	ASSERT(!s->row.err && s->nfields <= ROW_FIELDS_MAX);
	s->row.data[0] = (uint8_t)s->nfields;
	s->nfields = 0;
	if (s->sink == NULL) {
		bus_client_send(s->bus, s->client, M_ROW, s->msgid, &s->row);
	} else if (s->sink->len + 4 + s->row.len > SHOW_SINK_MAX) {
		s->nleft++;
		return;
	} else {
		wbuf_blob(s->sink, s->row.data, s->row.len);
		bus_work(s->bus, 2);
	}
	s->nrows++;
}

uint64_t
ago(const struct show *s, uint64_t then)
{
	return then == 0 || then > s->nd->now ? NONE : s->nd->now - then;
}
