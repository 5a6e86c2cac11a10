/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "replies.h"

void
result_put(struct wbuf *w, int error, const char *text)
{
	wbuf_init(w, strlen(text) + 16);
	wbuf_u32(w, (uint32_t)error);
	wbuf_str(w, text);
}

int
result_get(struct rbuf *r, char text[RESULT_TEXT_MAX])
{
	int error = (int)rbuf_u32(r);

	rbuf_str(r, text, RESULT_TEXT_MAX);
	return error;
}

void
ast_put(struct wbuf *w, const struct ast_msg *m)
{
	wbuf_init(w, 64);
	wbuf_u32(w, m->lsid);
	wbuf_u32(w, m->lkid);
	wbuf_u32(w, (uint32_t)m->error);
	wbuf_u8(w, m->mode);
	wbuf_u8(w, m->sbflags);
	wbuf_u8(w, m->over);
	wbuf_u8(w, m->lvb != NULL);
	if (m->lvb != NULL)
		wbuf_bytes(w, m->lvb, AST_LVB_LEN);
}

void
ast_get(struct rbuf *r, struct ast_msg *m)
{
	m->lsid = rbuf_u32(r);
	m->lkid = rbuf_u32(r);
	m->error = (int)rbuf_u32(r);
	m->mode = rbuf_u8(r);
	m->sbflags = rbuf_u8(r);
	m->over = rbuf_u8(r);
	m->lvb = rbuf_u8(r) != 0 ? rbuf_take(r, AST_LVB_LEN) : NULL;
}

void
lease_msg_put(struct wbuf *w, const struct lease_msg *m)
{
	wbuf_init(w, 32);
	wbuf_u64(w, m->left);
	wbuf_u8(w, !m->over);
	wbuf_u64(w, m->most);
}

void
lease_msg_get(struct rbuf *r, struct lease_msg *m)
{
	m->left = rbuf_u64(r);
	m->over = rbuf_u8(r) == 0;
	m->most = rbuf_u64(r);
}

void
view_msg_put(struct wbuf *w, const struct view_msg *m)
{
	wbuf_init(w, 8192);
	wbuf_u64(w, m->epoch);
	wbuf_u16(w, m->leader);
	wbuf_u8(w, m->quorate);
	wbuf_u16(w, m->n);
	for (unsigned i = 0; i < m->n; i++) {
		wbuf_u16(w, m->members[i].node);
		wbuf_u64(w, m->members[i].inc);
		wbuf_str(w, m->members[i].name);
	}
}

void
view_msg_get(struct rbuf *r, struct view_msg *m)
{
	m->epoch = rbuf_u64(r);
	m->leader = rbuf_u16(r);
	m->quorate = rbuf_u8(r) != 0;
	m->n = rbuf_u16(r);
	r->err |= m->n > VIEW_MSG_MEMBERS;
	for (unsigned i = 0; i < m->n && !r->err; i++) {
		m->members[i].node = rbuf_u16(r);
		m->members[i].inc = rbuf_u64(r);
		rbuf_str(r, m->members[i].name, sizeof(m->members[i].name));
	}
}
