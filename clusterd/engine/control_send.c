/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Sends messages to clients, singly or in batches (K4 and K9 of control.c). */

#include "base/log.h"
#include "control_internal.h"
#include "ipc/ipc.h"
#include "ipc/lock_batch.h"
#include "ipc/proto.h"

static bool
has_too_much(const struct control *c, const struct client *cl)
{
	return c->queued > CONTROL_ALL_MAX &&
	    ipc_queued(cl->ipc) > CONTROL_QUEUE_HIGH;
}

/* False: the client is lost. */
static bool
send_packet(struct client *cl, const struct msg *m, struct share *rest)
{
	struct control *c = cl->control;
	size_t waits;

	if (!has_too_much(c, cl) &&
	    ipc_send_rest(cl->ipc, m->type, m->id, m->data, m->len, rest) ==
		0) {
		if (!cl->full && ipc_queued(cl->ipc) > CONTROL_ROOM_HIGH)
			control_note_room(cl, true);
		return true;
	}
	waits = ipc_queued(cl->ipc);
	if (waits <= CONTROL_QUEUE_HIGH) {
		control_client_lost(cl, NULL);
		return false;
	}
	c->stats.overflow++;
	control_client_lost(cl, "it did not read its messages");
	if (control_may_log(c))
		log_warnx("client %llu (%s, pid %u, uid %u): closed: %zu kB "
			  "wait to be read, and the client does not read",
		    (unsigned long long)cl->id, cl->program, cl->pid, cl->uid,
		    waits / 1024);
	return false;
}

void
control_send_batch(struct client *cl)
{
	struct msg m = { .type = M_AST_BATCH,
		.data = cl->batch.data,
		.len = cl->batch.len };
	struct rbuf r;

	if (cl->batched == 0)
		return;
	cl->batched = 0;
	TAILQ_REMOVE(&cl->control->batching, cl, batch_entry);
	if (cl->batch.err) {
		control_client_lost(cl, "clusterd is out of memory");
	} else if (send_packet(cl, &m, NULL)) {
		rbuf_init(&r, m.data, m.len);
		while (lock_batch_next(&r, &m)) /* holder.2 */
			holder_reply(&cl->holder, m.type, m.data, m.len);
	}
	wbuf_reset(&cl->batch);
}

void
control_send(struct control *c, const struct action *act)
{
	struct client *cl = control_find(c, act->client);
	struct msg m = { .type = act->msgtype,
		.id = act->msgid,
		.data = act->data,
		.len = act->len };

	if (cl == NULL || cl->dead || cl->place == PLACE_NONE)
		return;
	if (cl->batches && lock_batch_takes(M_AST_BATCH, m.type) &&
	    act->rest == NULL) {
		lock_batch_put(&cl->batch, m.type, m.data, m.len);
		if (++cl->batched == 1)
			TAILQ_INSERT_TAIL(&c->batching, cl, batch_entry);
		else if (cl->batched == LOCK_BATCH_MAX)
			control_send_batch(cl);
		return;
	}
	control_send_batch(cl);
	if (!cl->dead && send_packet(cl, &m, act->rest))
		holder_reply(&cl->holder, m.type, m.data, m.len);
}

void
control_flush(struct control *c)
{
	while (!TAILQ_EMPTY(&c->batching))
		control_send_batch(TAILQ_FIRST(&c->batching));
	if (!TAILQ_EMPTY(&c->dead) || !TAILQ_EMPTY(&c->room))
		loop_timer_set(c->soon, 0);
}
