/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Notes between modules and actions for the shell.  Running out of memory
 * here would leave a step half-done, which no caller could repair: it aborts,
 * and the parent takes the node out of service.
 */

#include <stdarg.h>
#include <stdio.h>

#include "bus.h"
#include "fanout.h"
#include "ipc/proto.h"
#include "ipc/replies.h"
#include "names.h"

void
actions_init(struct actions *a)
{
	STAILQ_INIT(&a->list);
	a->n = 0;
}

struct action *
actions_add(struct actions *a, enum action_type type, const void *data,
    size_t len)
{
	struct action *act = malloc(sizeof(*act) + len);

	ASSERT(act != NULL);
	memset(act, 0, sizeof(*act));
	act->type = type;
	act->len = len;
	if (len > 0)
		memcpy(act->data, data, len);
	STAILQ_INSERT_TAIL(&a->list, act, entry);
	a->n++;
	return act;
}

void
action_free(struct action *act)
{
	share_drop(act->rest);
	free(act);
}

struct action *
actions_take(struct actions *a)
{
	struct action *act = actions_next(a), *whole;

	if (act == NULL || act->rest == NULL)
		return act;
	whole = malloc(sizeof(*whole) + act->len + act->rest->len);
	ASSERT(whole != NULL);
	memcpy(whole, act, sizeof(*act) + act->len);
	memcpy(whole->data + act->len, act->rest->data, act->rest->len);
	whole->len += act->rest->len;
	whole->rest = NULL;
	action_free(act);
	return whole;
}

struct action *
actions_next(struct actions *a)
{
	struct action *act = STAILQ_FIRST(&a->list);

	if (act != NULL) {
		STAILQ_REMOVE_HEAD(&a->list, entry);
		a->n--;
	}
	return act;
}

void
actions_clear(struct actions *a)
{
	struct action *act;

	while ((act = actions_next(a)) != NULL)
		action_free(act);
}

void
bus_init(struct bus *b)
{
	memset(b, 0, sizeof(*b));
	STAILQ_INIT(&b->notes);
	STAILQ_INIT(&b->next);
}

void
bus_clear(struct bus *b)
{
	struct note *n;

	while ((n = bus_take(b)) != NULL)
		free(n);
}

static struct note *
note_new(struct bus *b, struct note_list *list, enum note_type type,
    const void *data, size_t len)
{
	struct note *n = malloc(sizeof(*n) + len);

	ASSERT(n != NULL);
	memset(n, 0, sizeof(*n));
	n->type = type;
	n->len = len;
	if (len > 0)
		memcpy(n->data, data, len);
	STAILQ_INSERT_TAIL(list, n, entry);
	b->n++;
	return n;
}

struct note *
bus_note(struct bus *b, enum note_type type, const void *data, size_t len)
{
	return note_new(b, &b->notes, type, data, len);
}

struct note *
bus_note_next(struct bus *b, enum note_type type)
{
	return note_new(b, &b->next, type, NULL, 0);
}

struct note *
bus_take(struct bus *b)
{
	struct note_list *list = STAILQ_EMPTY(&b->next) ? &b->notes : &b->next;
	struct note *n = STAILQ_FIRST(list);

	if (n != NULL) {
		STAILQ_REMOVE_HEAD(list, entry);
		b->n--;
	}
	return n;
}

void
bus_event(struct bus *b, enum ev_kind kind, enum ev_level level,
    const char *fmt, ...)
{
	char text[512];
	struct note *n;
	va_list ap;

	va_start(ap, fmt);
	if (vsnprintf(text, sizeof(text), fmt, ap) >= (int)sizeof(text))
		names_cut(text, sizeof(text));
	va_end(ap);
	n = bus_note(b, NOTE_EVENT, text, strlen(text) + 1);
	n->event.kind = kind;
	n->event.level = level;
}

static struct action *
send_now(struct bus *b, uint64_t client, uint32_t msgtype, uint32_t msgid,
    const void *data, size_t len)
{
	struct action *act = actions_add(b->out, ACT_CLIENT_SEND, data, len);

	act->client = client;
	act->msgtype = msgtype;
	act->msgid = msgid;
	bus_work(b, 2 + len / 1024);
	return act;
}

void
bus_client_send(struct bus *b, uint64_t client, uint32_t msgtype,
    uint32_t msgid, const struct wbuf *w)
{
	ASSERT(!w->err);
	if (b->fanout != NULL && fanout_must_queue(b->fanout, client, msgtype))
		fanout_unicast(b->fanout, client, msgtype, msgid, w);
	else
		send_now(b, client, msgtype, msgid, w->data, w->len);
}

static void
add_rest(struct bus *b, struct action *act, struct share *rest)
{
	act->rest = rest;
	rest->refs++;
	bus_work(b, rest->len / 1024);
}

void
bus_client_share(struct bus *b, uint64_t client, uint32_t msgtype, uint32_t id,
    struct share *rest)
{
	uint8_t head[4];
	struct wbuf w = { .data = head, .len = sizeof(head) };

	wbuf_set_u32(&w, 0, id);
	add_rest(b, send_now(b, client, msgtype, 0, head, sizeof(head)), rest);
}

void
bus_client_body(struct bus *b, uint64_t client, uint32_t msgtype,
    uint32_t msgid, struct share *rest)
{
	add_rest(b, send_now(b, client, msgtype, msgid, NULL, 0), rest);
}

void
bus_client_result(struct bus *b, uint64_t client, uint32_t msgid, int error,
    const char *fmt, ...)
{
	char text[512];
	struct wbuf w;
	va_list ap;

	va_start(ap, fmt);
	if (vsnprintf(text, sizeof(text), fmt, ap) >= (int)sizeof(text))
		names_cut(text, sizeof(text));
	va_end(ap);
	result_put(&w, error, text);
	bus_client_send(b, client, M_RESULT, msgid, &w);
	wbuf_free(&w);
}
