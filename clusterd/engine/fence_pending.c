/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "fence_pending.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "privsep/words.h"

struct fence_pending {
	TAILQ_ENTRY(fence_pending) entry;
	struct ipc **channel;
	uint32_t req;
	enum event_type answer;
	const char *why;	  /* the reason of its failure, or NULL */
	struct loop_timer *timer; /* if set, it triggers the failure */
};

static struct {
	struct loop *loop;
	void (*input)(struct event *);
	TAILQ_HEAD(, fence_pending) list;
} pending;

void
fence_pending_init(struct loop *loop, void (*fn)(struct event *))
{
	pending.loop = loop;
	pending.input = fn;
	TAILQ_INIT(&pending.list);
}

struct fence_pending *
fence_pending_add(struct ipc **channel, const struct action *act)
{
	struct fence_pending *p = calloc(1, sizeof(*p));

	if (p == NULL)
		fatal("fence");
	p->channel = channel;
	p->req = act->req;
	p->answer = act->type == ACT_FENCE_TEST ? EV_FENCE_TESTED :
	    act->type == ACT_UNFENCE		? EV_UNFENCED :
						  EV_FENCE_DONE;
	TAILQ_INSERT_TAIL(&pending.list, p, entry);
	return p;
}

bool
fence_pending_any(struct ipc **channel)
{
	struct fence_pending *p;

	TAILQ_FOREACH(p, &pending.list, entry)
		if (p->channel == channel)
			return true;
	return false;
}

static struct fence_pending *
find_request(uint32_t req)
{
	struct fence_pending *p;

	TAILQ_FOREACH(p, &pending.list, entry)
		if (p->req == req)
			break;
	return p;
}

static void
drop_request(struct fence_pending *p)
{
	TAILQ_REMOVE(&pending.list, p, entry);
	loop_timer_free(p->timer);
	free(p);
}

static void
answer_request(struct fence_pending *p, bool ok, uint8_t proof,
    const char *text)
{
	struct event ev = { .type = p->answer,
		.req = p->req,
		.ok = ok,
		.data = (const uint8_t *)text,
		.len = strlen(text) };

	if (ev.type == EV_FENCE_TESTED)
		ev.plug = proof;
	else
		ev.proof = proof;

	drop_request(p);
	pending.input(&ev);
}

bool
fence_pending_done(struct ipc **channel, const struct msg *m)
{
	struct fence_pending *p;
	struct word_fenced w;

	if (!words_fenced(m, &w))
		return false;
	p = find_request(w.req);
	if (p == NULL || p->channel != channel)
		return true;
	if (p->answer != EV_FENCE_TESTED && w.verified > FENCE_QUIET &&
	    (w.ok || w.verified != FENCE_NO_KEY))
		return false;
	answer_request(p, w.ok, (uint8_t)w.verified, w.text);
	return true;
}

static void
send_cancel(const struct fence_pending *p)
{
	struct wbuf w;

	if (*p->channel == NULL)
		return;
	wbuf_init(&w, 16);
	wbuf_u32(&w, p->req);
	(void)ipc_send(*p->channel, M_FENCE_CANCEL, 0, w.data, w.len, -1);
	wbuf_free(&w);
}

void
fence_pending_cancel(uint32_t req)
{
	struct fence_pending *p = find_request(req);

	if (p == NULL)
		return;
	send_cancel(p);
	drop_request(p);
}

static void
answer_failed(void *arg)
{
	struct fence_pending *p = arg;

	answer_request(p, false, FENCE_UNPROVEN, p->why);
}

void
fence_pending_fail(struct fence_pending *p, const char *why)
{
	p->why = why;
	if (p->timer != NULL)
		loop_timer_set(p->timer, 0);
}

void
fence_pending_timeout(struct fence_pending *p, const char *why, uint64_t us)
{
	p->why = why;
	p->timer = loop_timer_new(pending.loop, answer_failed, p);
	loop_timer_set(p->timer, us);
}

void
fence_pending_fail_all(struct ipc **channel, const char *why)
{
	struct fence_pending *p;

	TAILQ_FOREACH(p, &pending.list, entry) {
		if (p->channel != channel)
			continue;
		fence_pending_fail(p, why);
		send_cancel(p);
	}
}

bool
fence_pending_flush_one(void)
{
	struct fence_pending *p;

	TAILQ_FOREACH(p, &pending.list, entry) {
		if (p->why != NULL && p->timer == NULL) {
			answer_failed(p);
			return true;
		}
	}
	return false;
}
