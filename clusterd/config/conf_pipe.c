/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "conf_pipe.h"
#include "base/log.h"
#include "ipc/proto.h"

int
conf_send(struct ipc *ipc, uint32_t type, struct wbuf *w)
{
	uint8_t piece[CONF_CHUNK + 1];
	size_t off = 0, len;
	int rc = -1;

	while (!w->err) {
		len = MIN(w->len - off, (size_t)CONF_CHUNK);
		piece[0] = off + len == w->len;
		memcpy(piece + 1, w->data + off, len);
		off += len;
		rc = ipc_send(ipc, type, 0, piece, len + 1, -1);
		if (rc == -1 || off == w->len)
			break;
	}
	/* Passwords of devices may have been among these bytes. */
	explicit_bzero(piece, sizeof(piece));
	if (w->data != NULL)
		explicit_bzero(w->data, w->cap);
	wbuf_free(w);
	return rc;
}

int
conf_deliver(struct ipc *ipc, const struct conf *conf, bool secrets)
{
	struct wbuf w;

	wbuf_init(&w, CONF_PIPE_MAX);
	conf_encode(conf, secrets, &w);
	return conf_send(ipc, M_CONF, &w);
}

void
conf_take(struct wbuf *all, const struct msg *m, struct conf **conf)
{
	struct rbuf r;
	uint8_t last;

	if (*conf != NULL)
		fatalx("parent: a second configuration");
	rbuf_init(&r, m->data, m->len);
	last = rbuf_u8(&r);
	wbuf_bytes(all, r.data + r.off, rbuf_left(&r));
	if (r.err || last > 1 || all->err)
		fatalx("parent: malformed configuration");
	if (last == 0)
		return;
	*conf = conf_decode(all->data, all->len);
	if (*conf == NULL)
		fatalx("parent: malformed configuration");
	explicit_bzero(all->data, all->cap);
	wbuf_free(all);
}
