/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "cell.h"
#include "names.h"

void
cell_put(struct wbuf *w, const struct cell *c)
{
	bool null = c->type == FIELD_STR ? c->str == NULL : c->num == NONE;
	char text[ROW_TEXT_MAX + 1];

	wbuf_str(w, c->name);
	wbuf_u8(w, null ? FIELD_NULL : (uint8_t)c->type);
	if (null)
		return;
	if (c->type == FIELD_STR) {
		names_fit(c->str, text, sizeof(text));
		wbuf_str(w, text);
	} else
		wbuf_u64(w, c->num);
}

void
cell_put_reload_row(struct wbuf *w, uint64_t client, uint32_t msgid,
    const struct cell *c, size_t n)
{
	wbuf_u64(w, client);
	wbuf_u32(w, msgid);
	wbuf_u8(w, (uint8_t)n);
	for (size_t i = 0; i < n; i++)
		cell_put(w, &c[i]);
}
