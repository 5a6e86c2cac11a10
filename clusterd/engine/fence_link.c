/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <unistd.h>

#include "privsep/clusterd.h"
#include "fence_link.h"
#include "fence_pending.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "config/conf_same.h"

#define PING_US UINT64_C(1000000)

struct fence_link {
	struct loop *loop;
	bool (*late)(void);
	struct ipc *ipc; /* NULL while the process is not running */
	struct loop_timer *ping;
	uint64_t revision; /* of the core's configuration */
	/* Counts timer runs, not time: the engine may have been stalled. */
	unsigned unanswered;
	bool hangs;
};

static const char hangs[] = "the fence process hangs";
static const char absent[] = "the fence process is not running";

/*
 * Pings a busy process, so that another node can take over if it hangs.  A ping
 * also confirms that this node is still the executor, so a late engine sends
 * none.
 */
static void
ping_fence(void *arg)
{
	struct fence_link *l = arg;

	loop_timer_set(l->ping, PING_US);
	if (!fence_pending_any(&l->ipc) || l->ipc == NULL || l->late())
		return;
	if (l->unanswered++ == 0)
		(void)ipc_send(l->ipc, M_FENCE_ASK, 0, NULL, 0, -1);
	if (l->hangs || l->unanswered <= FENCE_HANGS_US / PING_US)
		return;
	log_warnx("fence: %s: its requests failed", hangs);
	l->hangs = true;
	fence_pending_fail_all(&l->ipc, hangs);
	while (fence_pending_flush_one())
		;
}

void
fence_link_start(struct fence_link *l, const struct action *act, bool late)
{
	struct fence_pending *p = fence_pending_add(&l->ipc, act);
	struct wbuf w;

	if (l->ipc == NULL || l->hangs) {
		fence_pending_fail(p, l->ipc == NULL ? absent : hangs);
		return;
	}
	/* Another node may be the executor by now (F2 of fencing.c). */
	if (late && act->type != ACT_FENCE_TEST && act->type != ACT_UNFENCE) {
		fence_pending_fail(p, FENCE_PENDING_LATE);
		return;
	}
	wbuf_init(&w, 64);
	wbuf_u32(&w, act->req);
	wbuf_u16(&w, act->node);
	wbuf_u16(&w, act->device);
	wbuf_u8(&w, (uint8_t)act->code);
	wbuf_u64(&w, act->timeout_us);
	wbuf_u64(&w, act->fail_time);
	wbuf_u64(&w, act->life);
	wbuf_u64(&w, l->revision);
	wbuf_u8(&w, act->outvoted);
	wbuf_u32(&w, act->unkeyed);
	if (ipc_send(l->ipc, M_FENCE_START, 0, w.data, w.len, -1) != 0)
		fence_pending_fail(p, absent);
	wbuf_free(&w);
}

void
fence_link_soon(struct fence_link *l, const struct action *act)
{
	struct wbuf w;

	/* Every message counts as a ping. */
	if (l->ipc == NULL || l->hangs || l->late())
		return;
	wbuf_init(&w, 16);
	wbuf_u16(&w, act->node);
	wbuf_u16(&w, act->device);
	wbuf_u64(&w, l->revision);
	(void)ipc_send(l->ipc, M_FENCE_SOON, 0, w.data, w.len, -1);
	wbuf_free(&w);
}

static void
on_fence_message(void *arg, const struct msg *m)
{
	struct fence_link *l = arg;

	if (m->fd != -1)
		close(m->fd);
	if (m->type == M_FENCE_HERE) {
		l->unanswered = 0;
		l->hangs = false;
		return;
	}
	if (m->type != M_FENCE_DONE)
		fatalx("fence: unexpected message %u", m->type);
	if (!fence_pending_done(&l->ipc, m))
		fatalx("fence: malformed M_FENCE_DONE");
}

static void
on_fence_lost(void *arg, int error)
{
	struct fence_link *l = arg;

	log_warnx("fence: the process is gone; its requests failed");
	ipc_free(l->ipc);
	l->ipc = NULL;
	l->unanswered = 0;
	l->hangs = false;
	fence_pending_fail_all(&l->ipc, "the fence process is gone");
	while (fence_pending_flush_one())
		;
}

static const struct ipc_ops ops = { .message = on_fence_message,
	.lost = on_fence_lost };

struct fence_link *
fence_link_new(struct loop *loop, bool (*late)(void))
{
	struct fence_link *l = calloc(1, sizeof(*l));

	if (l == NULL)
		fatal("fence");
	l->loop = loop;
	l->late = late;
	l->ping = loop_timer_new(loop, ping_fence, l);
	ping_fence(l);
	return l;
}

void
fence_link_conf(struct fence_link *l, const struct conf *conf)
{
	l->revision = fencing_revision(conf);
}

void
fence_link_peer(struct fence_link *l, int fd)
{
	if (l->ipc != NULL)
		on_fence_lost(l, 0);
	l->ipc = ipc_new(l->loop, fd, ENGINE_QUEUE, &ops, l);
}
