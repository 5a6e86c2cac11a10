/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The client side of plocks: one reply per request, matched by id. */

#include <errno.h>

#include "cl.h"

int
cl_plock(struct cl_lockspace *ls, enum cl_plock_what what,
    const struct cl_plock *pl, cl_plock_fn done, void *arg, uint32_t *id)
{
	static const uint8_t types[] = { [CL_PLOCK_TRY] = PL_LOCK,
		[CL_PLOCK_WAIT] = PL_LOCK,
		[CL_PLOCK_UNLOCK] = PL_UNLOCK,
		[CL_PLOCK_TEST] = PL_TEST };
	struct cl_plock_ask *a;
	struct wbuf w;
	int error;

	if ((unsigned)what >= NITEMS(types) || pl->start > pl->end ||
	    done == NULL)
		return EINVAL;
	if (!ls->cl->dead && (ls->ending || !ls->joined))
		return ls->ending ? ENOENT : EAGAIN;
	a = malloc(sizeof(*a));
	if (a == NULL)
		return ENOMEM;
	a->id = cl_new_id(ls->cl);
	a->done = done;
	a->arg = arg;
	wbuf_init(&w, 64);
	wbuf_u32(&w, ls->lsid);
	wbuf_u8(&w, types[what]);
	wbuf_u8(&w, pl->whole ? 2 : 1);
	wbuf_u8(&w,
	    (pl->exclusive ? PL_EXCLUSIVE : 0) |
		(what == CL_PLOCK_WAIT ? PL_WAITS : 0));
	wbuf_u64(&w, pl->file);
	wbuf_u64(&w, pl->owner);
	wbuf_u32(&w, pl->pid);
	wbuf_u64(&w, pl->start);
	wbuf_u64(&w, pl->end);
	cl_deleg_begin(ls, pl, a);
	error = cl_send(ls->cl, M_PLOCK, a->id, &w);
	if (error != 0) {
		cl_deleg_end(ls->cl, a, false);
		free(a);
		return error;
	}
	LIST_INSERT_HEAD(&ls->plocks, a, entry);
	if (id != NULL)
		*id = a->id;
	return 0;
}

int
cl_plock_cancel(struct cl_lockspace *ls, uint32_t id)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u32(&w, ls->lsid);
	wbuf_u32(&w, id);
	/* Ignores the queue limit: the waiting process may have exited. */
	return cl_send_end(ls->cl, M_PLOCK_CANCEL, &w);
}

static struct cl_plock_ask *
find_request(struct cl *cl, uint32_t id)
{
	struct cl_lockspace *ls;
	struct cl_plock_ask *a;

	LIST_FOREACH(ls, &cl->lockspaces, entry)
		LIST_FOREACH(a, &ls->plocks, entry)
			if (a->id == id)
				return a;
	return NULL;
}

/* A refusal comes as M_RESULT. */
bool
cl_plock_message(struct cl *cl, const struct msg *m)
{
	struct cl_plock found = { 0 };
	struct cl_plock_ask *a;
	struct rbuf r;
	uint8_t sort;
	int error;

	if (m->type != M_PLOCK_DONE && m->type != M_RESULT)
		return false;
	a = find_request(cl, m->id);
	if (a == NULL)
		return m->type == M_PLOCK_DONE;
	rbuf_init(&r, m->data, m->len);
	error = (int)rbuf_u32(&r);
	sort = m->type == M_RESULT ? 0 : rbuf_u8(&r);
	if (m->type == M_PLOCK_DONE) {
		found.exclusive = sort == 2;
		found.node = rbuf_u16(&r);
		found.pid = rbuf_u32(&r);
		found.start = rbuf_u64(&r);
		found.end = rbuf_u64(&r);
	}
	if (r.err)
		error = EPROTO;
	/* The daemon is too old for plocks. */
	if (m->type == M_RESULT && error == EPROTONOSUPPORT)
		error = EOPNOTSUPP;
	LIST_REMOVE(a, entry);
	cl_deleg_end(cl, a, m->type == M_PLOCK_DONE);
	a->done(a->arg, error, sort == 0 ? NULL : &found);
	free(a);
	return true;
}

void
cl_plock_free_all(struct cl_lockspace *ls)
{
	struct cl_plock_ask *a;

	while ((a = LIST_FIRST(&ls->plocks)) != NULL) {
		LIST_REMOVE(a, entry);
		cl_deleg_end(ls->cl, a, false);
		free(a);
	}
}
