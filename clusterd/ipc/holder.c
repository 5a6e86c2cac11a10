/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/socket.h>

#include <poll.h>

#include "holder.h"
#include "proto.h"
#include "replies.h"

bool
holder_defer(struct holder *h, const struct msg *m)
{
	if (m->type != M_LS_JOIN || h->state != HOLDER_NONE ||
	    m->len > sizeof(h->join))
		return false;
	h->state = HOLDER_ASKED;
	h->joinid = m->id;
	h->joinlen = m->len;
	memcpy(h->join, m->data, m->len);
	return true;
}

bool
holder_take_job(struct holder *h, const struct msg *m)
{
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	h->job.msgid = m->id;
	h->job.grace_ms = rbuf_u32(&r);
	h->job.movable = rbuf_u8(&r) != 0;
	return !r.err && h->state == HOLDER_NONE;
}

void
holder_resume(struct holder *h, struct holder_slot *slot, struct msg *m)
{
	h->state = HOLDER_TRACKED;
	h->slot = slot;
	*m = (struct msg){ .type = M_LS_JOIN,
		.id = h->joinid,
		.fd = -1,
		.data = h->join,
		.len = h->joinlen };
}

/* Finds or allocates the lockspace's entry; NULL if the table is full. */
static struct holder_space *
get_space(struct holder *h, uint32_t lsid)
{
	struct holder_space *sp, *free = NULL;

	for (sp = h->space; sp < h->space + HOLDER_SPACES; sp++) {
		if (sp->locks > 0 && sp->lsid == lsid)
			return sp;
		if (sp->locks == 0 && free == NULL)
			free = sp;
	}
	if (free != NULL)
		*free = (struct holder_space){ .lsid = lsid };
	return free;
}

void
holder_request(struct holder *h, const struct msg *m)
{
	bool file = m->type == M_PLOCK;
	struct holder_space *sp;
	struct rbuf r;

	if ((m->type != M_LOCK && !file) || h->slot == NULL)
		return;
	rbuf_init(&r, m->data, m->len);
	sp = get_space(h, rbuf_u32(&r));
	if (file && (rbuf_u8(&r) != PL_LOCK || (sp != NULL && sp->files)))
		return;
	/* Without an entry the lock is counted forever, which is safe. */
	if (sp != NULL) {
		sp->locks++;
		sp->files |= file;
	}
	atomic_fetch_add(&h->slot->locks, 1);
}

/* A lock's last message is M_AST; M_LS_LEFT ends all locks of a lockspace. */
void
holder_reply(struct holder *h, uint32_t type, const void *data, size_t len)
{
	struct holder_space *sp;
	struct ast_msg ast;
	uint32_t n = 1;
	struct rbuf r;

	if ((type != M_AST && type != M_LS_LEFT) || h->slot == NULL)
		return;
	rbuf_init(&r, data, len);
	sp = get_space(h, rbuf_u32(&r));
	if (sp == NULL || sp->locks == 0)
		return;
	if (type == M_LS_LEFT) {
		n = sp->locks;
	} else {
		rbuf_init(&r, data, len);
		ast_get(&r, &ast);
		if (ast.over != AST_OVER)
			return;
	}
	sp->locks -= n;
	atomic_fetch_sub(&h->slot->locks, n);
}

bool
holder_open(int fd)
{
	struct pollfd pfd = { .fd = fd };

	return poll(&pfd, 1, 0) == 0 || (pfd.revents & POLLHUP) == 0;
}

bool
holder_holds(const struct holder *h, int fd)
{
	return h->slot != NULL && atomic_load(&h->slot->locks) != 0 &&
	    holder_open(fd);
}

void
holder_close(struct holder *h, int fd)
{
	(void)shutdown(fd, SHUT_WR);
	if (h->slot == NULL)
		return;
	atomic_store(&h->slot->used, 0);
	h->slot = NULL;
}
