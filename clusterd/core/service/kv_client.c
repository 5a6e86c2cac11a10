/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What local clients ask of the key-value set, and what they are told.
 * Changes and certain reads go into the order; watches stay here.
 */

#include <errno.h>

#include "config/service_keys.h"
#include "kv_internal.h"

static void
put_entry(struct wbuf *w, const struct kv_entry *e)
{
	wbuf_u64(w, e->version);
	wbuf_u16(w, e->owner.node);
	wbuf_u64(w, e->owner.client);
	wbuf_str(w, e->key);
	wbuf_blob(w, e->data, e->len);
}

void
kv_answer(const struct svc_from *from, struct bus *bus, int error,
    const struct kv_entry *e, const char *text)
{
	struct wbuf w;

	if (!from->here)
		return;
	wbuf_init(&w, KV_VALUE_MAX + 1024);
	wbuf_u32(&w, (uint32_t)error);
	wbuf_str(&w, text);
	wbuf_u8(&w, e != NULL);
	if (e != NULL)
		put_entry(&w, e);
	bus_client_send(bus, from->who.client, M_KV_DONE, from->msgid, &w);
	wbuf_free(&w);
}

/* M_KV_ENTRY after the watcher's number of its watch. */
static void
put_news(struct wbuf *w, const struct kv_entry *e, enum kv_what what)
{
	wbuf_init(w, KV_VALUE_MAX + 1024);
	wbuf_u8(w, (uint8_t)what);
	put_entry(w, e);
}

void
kv_tell(struct kv *kv, const struct kv_entry *e, enum kv_what what,
    struct bus *bus)
{
	struct wbuf w;

	if (TAILQ_EMPTY(&kv->watches))
		return;
	put_news(&w, e, what);
	fanout_broadcast(bus->fanout, kv, e->key, M_KV_ENTRY, &w);
	wbuf_free(&w);
}

static void
unwatch(struct kv *kv, struct kv_watch *wt, struct bus *bus)
{
	fanout_unlisten(bus->fanout, wt->ear, false);
	TAILQ_REMOVE(&kv->watches, wt, entry);
	free(wt);
}

static struct bundle *
all(struct kv *kv)
{
	struct kv_entry *e;
	struct wbuf w;

	if (kv->all != NULL)
		return kv->all;
	kv->all = bundle_new(M_KV_ENTRY, kv->n);
	RB_FOREACH(e, kv_tree, &kv->entries) {
		put_news(&w, e, KV_IS);
		bundle_add(kv->all, e->key, &w);
		wbuf_free(&w);
	}
	return kv->all;
}

/* All there is, as of now; each later change comes as it happens. */
static void
tell_all(struct kv *kv, struct kv_watch *wt, struct bus *bus)
{
	struct wbuf w;

	if (kv->n > 0)
		fanout_bundle(bus->fanout, wt->client, all(kv), wt->prefix,
		    false, wt->wid);
	wbuf_init(&w, 16);
	wbuf_u32(&w, wt->wid);
	bus_client_send(bus, wt->client, M_KV_READY, 0, &w);
	wbuf_free(&w);
	if (wt->once)
		unwatch(kv, wt, bus);
	else
		wt->ear = fanout_listen(bus->fanout, wt->client, kv, wt->prefix,
		    false, wt->wid);
}

void
kv_catch_up(void *arg, struct bus *bus)
{
	struct kv *kv = arg;
	struct kv_watch *wt, *next;

	TAILQ_FOREACH_SAFE(wt, &kv->watches, entry, next) {
		if (wt->ear == NULL)
			tell_all(kv, wt, bus);
	}
}

static struct kv_watch *
find(struct kv *kv, uint64_t client, uint32_t wid, unsigned *count)
{
	struct kv_watch *wt, *found = NULL;

	*count = 0;
	TAILQ_FOREACH(wt, &kv->watches, entry) {
		if (wt->client != client)
			continue;
		++*count;
		if (wt->wid == wid)
			found = wt;
	}
	return found;
}

static void
request_watch(void *arg, const struct note *note, struct bus *bus)
{
	struct kv *kv = arg;
	char prefix[KV_KEY_MAX + 1];
	struct kv_watch *wt;
	struct rbuf r;
	uint32_t wid;
	unsigned flags, n;

	rbuf_init(&r, note->data, note->len);
	wid = rbuf_u32(&r);
	flags = rbuf_u8(&r);
	rbuf_str(&r, prefix, sizeof(prefix));
	if (!rbuf_done(&r)) {
		svc_refuse(note, bus, EINVAL, "malformed request");
		return;
	}
	if (find(kv, note->client, wid, &n) != NULL) {
		svc_refuse(note, bus, EEXIST,
		    "the number of the watch is in use");
		return;
	}
	if (n >= KV_WATCHES_MAX || (wt = calloc(1, sizeof(*wt))) == NULL) {
		svc_refuse(note, bus, ENOSPC,
		    "this program has 64 watches, which is the limit");
		return;
	}
	wt->client = note->client;
	wt->wid = wid;
	wt->once = (flags & KV_ONCE) != 0;
	strlcpy(wt->prefix, prefix, sizeof(wt->prefix));
	TAILQ_INSERT_TAIL(&kv->watches, wt, entry);
	if (kv->svc.has_state)
		tell_all(kv, wt, bus);
}

static void
request_unwatch(void *arg, const struct note *note, struct bus *bus)
{
	struct kv *kv = arg;
	struct kv_watch *wt;
	struct rbuf r;
	uint32_t wid;
	unsigned n;

	rbuf_init(&r, note->data, note->len);
	wid = rbuf_u32(&r);
	if (!rbuf_done(&r)) {
		svc_refuse(note, bus, EINVAL, "malformed request");
		return;
	}
	wt = find(kv, note->client, wid, &n);
	if (wt == NULL)
		svc_refuse(note, bus, ENOENT, "no such watch");
	else
		unwatch(kv, wt, bus);
}

static void
request_change(void *arg, const struct note *note, struct bus *bus)
{
	struct kv *kv = arg;
	bool puts = note->msgtype == M_KV_PUT;
	const uint8_t *data = NULL;
	char key[KV_KEY_MAX + 1];
	uint64_t expected;
	unsigned flags;
	struct rbuf r;
	struct wbuf w;
	size_t len = 0;

	rbuf_init(&r, note->data, note->len);
	flags = rbuf_u8(&r);
	expected = rbuf_u64(&r);
	rbuf_str(&r, key, sizeof(key));
	if (puts)
		data = rbuf_blob(&r, &len, KV_VALUE_MAX);
	if (!rbuf_done(&r) || key[0] == '\0' ||
	    (flags & ~(KV_IF | (puts ? KV_EPHEMERAL : 0))) != 0) {
		svc_refuse(note, bus, EINVAL, "malformed request");
		return;
	}
	if (!note->request.admin &&
	    strncmp(key, SERVICE_PREFIX, strlen(SERVICE_PREFIX)) == 0) {
		svc_refuse(note, bus, EPERM,
		    "only root and control.admin_group may change the keys of "
		    "services");
		return;
	}
	svc_put(&w, puts ? KM_PUT : KM_DELETE, note->client, note->msgid);
	wbuf_u8(&w, (uint8_t)flags);
	wbuf_u64(&w, expected);
	wbuf_str(&w, key);
	if (puts)
		wbuf_blob(&w, data, len);
	svc_order(&kv->svc, note, &w, bus);
}

/* From the order, or, if that is wanted, from what this node knows. */
static void
request_get(void *arg, const struct note *note, struct bus *bus)
{
	struct kv *kv = arg;
	struct svc_from from = { .who.client = note->client,
		.msgid = note->msgid,
		.here = true };
	char key[KV_KEY_MAX + 1];
	struct kv_entry *e;
	struct rbuf r;
	struct wbuf w;
	bool local;

	rbuf_init(&r, note->data, note->len);
	local = (rbuf_u8(&r) & KV_LOCAL) != 0;
	rbuf_str(&r, key, sizeof(key));
	if (!rbuf_done(&r)) {
		svc_refuse(note, bus, EINVAL, "malformed request");
		return;
	}
	if (!local) {
		svc_put(&w, KM_GET, note->client, note->msgid);
		wbuf_str(&w, key);
		svc_order(&kv->svc, note, &w, bus);
		return;
	}
	if (!kv->svc.has_state) {
		svc_refuse(note, bus, ENOTCONN,
		    "this node has not been given the state yet");
		return;
	}
	e = kv_find(kv, key);
	kv_answer(&from, bus, e == NULL ? ENOENT : 0, e,
	    e == NULL ? "no such key" : "");
}

void
kv_client_gone(void *arg, uint64_t client, struct bus *bus)
{
	struct kv *kv = arg;
	struct kv_watch *wt, *next;

	TAILQ_FOREACH_SAFE(wt, &kv->watches, entry, next) {
		if (wt->client == client)
			unwatch(kv, wt, bus);
	}
}

const struct svc_request kv_requests[] = {
	{ M_KV_PUT, request_change },
	{ M_KV_DELETE, request_change },
	{ M_KV_GET, request_get },
	{ M_KV_WATCH, request_watch },
	{ M_KV_UNWATCH, request_unwatch },
	{ 0, NULL },
};
