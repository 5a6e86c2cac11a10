/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The replicated part of the key-value set.
 *
 * Invariants:
 *   K1  entries change by ordered messages and by views alone, so they are
 *       the same on all nodes with state at the same position;
 *   K2  the version of an entry is the position of its last change; a
 *       conditional change happens only at the version that it names, so of
 *       several that name the same one at most one happens;
 *   K3  an entry that belongs to a client is there no longer than the client, and
 *       its node is in the view; or it is left (kv_grace.c);
 *   K4  entries and their bytes are bounded;
 *   K5  the keys of services have a reserve beside the limits of programs,
 *       so a full set stops no failover.  Version 0.3.0 has no reserve, and
 *       would refuse such a snapshot, so a view with it deletes the excess.
 *
 * clusterd-protocol(7), section 8.8.
 */

#include <errno.h>
#include <stdio.h>

#include "config/service_keys.h"
#include "core/common/version.h"
#include "kv_internal.h"

/* K5.  Twice the keys of the largest file, since removed nodes leave theirs. */
#define RESERVE_ENTRIES (2 * (CONF_REPORTS_MAX + CONF_SERVICES_MAX))
#define RESERVE_BYTES                                                          \
	(RESERVE_ENTRIES * (SERVICE_KEY_LEN + SERVICE_VALUE_MAX + KV_OVERHEAD))

int
kv_cmp(const struct kv_entry *a, const struct kv_entry *b)
{
	return strcmp(a->key, b->key);
}

RB_GENERATE(kv_tree, kv_entry, entry, kv_cmp)

static size_t
cost(const char *key, size_t len)
{
	return strlen(key) + len + KV_OVERHEAD;
}

static bool
is_service_key(const char *key)
{
	return strncmp(key, SERVICE_PREFIX, strlen(SERVICE_PREFIX)) == 0;
}

static void
changed(struct kv *kv)
{
	bundle_drop(kv->all);
	kv->all = NULL;
}

static void
drop(struct kv *kv, struct kv_entry *e)
{
	RB_REMOVE(kv_tree, &kv->entries, e);
	changed(kv);
	kv->n--;
	kv_unorphan(kv, e);
	kv->bytes -= cost(e->key, e->len);
	if (is_service_key(e->key)) {
		kv->service_n--;
		kv->service_bytes -= cost(e->key, e->len);
	}
	free(e->data);
	free(e);
}

static void
clear(void *arg)
{
	struct kv *kv = arg;
	struct kv_entry *e;
	struct kv_watch *wt;

	while ((e = RB_ROOT(&kv->entries)) != NULL)
		drop(kv, e);
	while ((wt = TAILQ_FIRST(&kv->watches)) != NULL) {
		TAILQ_REMOVE(&kv->watches, wt, entry);
		free(wt);
	}
	changed(kv);
}

struct kv_entry *
kv_find(struct kv *kv, const char *key)
{
	struct kv_entry k;

	strlcpy(k.key, key, sizeof(k.key));
	return RB_FIND(kv_tree, &kv->entries, &k);
}

static bool
has_reserve(const struct kv *kv)
{
	return (kv->svc.view.features & FEATURE_0_4) != 0;
}

/* Is there room for a value in the place of old (or NULL)? */
static bool
fits(const struct kv *kv, const struct kv_entry *old, const char *key,
    size_t len)
{
	const size_t freed = old == NULL ? 0 : cost(old->key, old->len);
	const bool reserve = has_reserve(kv);
	unsigned entries = 0;
	size_t bytes = freed;

	if (!is_service_key(key))
		kv_get_usage(&kv->svc, &entries, &bytes);
	if (entries + (old == NULL) > KV_ENTRIES_MAX ||
	    bytes - freed + cost(key, len) > KV_BYTES_MAX)
		return false;
	return kv->n + (old == NULL) <=
	    KV_ENTRIES_MAX + (reserve ? RESERVE_ENTRIES : 0) &&
	    kv->bytes - freed + cost(key, len) <=
	    KV_BYTES_MAX + (reserve ? RESERVE_BYTES : 0);
}

static struct kv_entry *
set(struct kv *kv, struct kv_entry *e, const char *key, const uint8_t *data,
    size_t len)
{
	changed(kv);
	if (is_service_key(key)) {
		kv->service_n += e == NULL;
		kv->service_bytes += cost(key, len);
		kv->service_bytes -= e == NULL ? 0 : cost(key, e->len);
	}
	if (e == NULL) {
		e = calloc(1, sizeof(*e));
		ASSERT(e != NULL);
		strlcpy(e->key, key, sizeof(e->key));
		RB_INSERT(kv_tree, &kv->entries, e);
		kv->n++;
	} else {
		kv->bytes -= cost(e->key, e->len);
		free(e->data);
	}
	e->data = len > 0 ? malloc(len) : NULL;
	ASSERT(len == 0 || e->data != NULL);
	if (len > 0)
		memcpy(e->data, data, len);
	e->len = len;
	kv->bytes += cost(e->key, len);
	return e;
}

/* Is a conditional change met by what is there (K2)? */
static bool
met(const struct kv_entry *e, unsigned flags, uint64_t expected)
{
	return (flags & KV_IF) == 0 || expected == (e == NULL ? 0 : e->version);
}

static void
log_migration(const char *name, uint16_t node, const struct service_report *r,
    struct bus *bus)
{
	if (r->move.phase == MOVE_SENDING)
		bus_event(bus, EVK_CLIENT, EVL_INFO,
		    "service %s: migrating to %s", name,
		    bus_name(bus, r->move.peer));
	else if (r->move.phase == MOVE_FAILED)
		bus_event(bus, EVK_CLIENT, EVL_WARN,
		    "service %s: its migration from %s has failed: %s", name,
		    bus_name(bus, node), r->error);
}

/* Each member logs the changes of services; old is the value before. */
static void
log_service(const char *key, const struct kv_entry *old, const uint8_t *data,
    size_t len, struct bus *bus)
{
	char name[CONF_NAME_MAX + 1];
	struct service_report was, now;
	uint16_t node;
	bool bad;

	if (!service_parse_key(key, name, &node) || node == 0)
		return;
	service_decode_report(old == NULL ? NULL : old->data,
	    old == NULL ? 0 : old->len, &was);
	service_decode_report(data, len, &now);
	if (now.move.phase != was.move.phase ||
	    now.move.serial != was.move.serial)
		log_migration(name, node, &now, bus);
	if (was.incarnation != now.incarnation)
		memset(&was, 0, sizeof(was));
	was.state = service_get_shown_state(&was);
	now.state = service_get_shown_state(&now);
	if (now.outcome == STOP_KILLED && was.outcome != STOP_KILLED)
		bus_event(bus, EVK_CLIENT, EVL_WARN, "service %s on %s: %s",
		    name, bus_name(bus, node), now.error);
	if (now.state == was.state ||
	    MAX(now.state, was.state) <= SERVICE_LOCKING)
		return;
	bad = now.state == SERVICE_STUCK ||
	    (now.state == SERVICE_STOPPING && now.failed);
	bus_event(bus, EVK_CLIENT, bad ? EVL_WARN : EVL_INFO,
	    "service %s: %s on %s%s%s", name,
	    now.state <= SERVICE_LOCKING ? "released" :
					   service_name_state(now.state),
	    bus_name(bus, node), bad ? ", because " : "", bad ? now.error : "");
}

static void
put(struct kv *kv, const struct svc_from *from, struct rbuf *r, struct bus *bus)
{
	unsigned flags = rbuf_u8(r);
	uint64_t expected = rbuf_u64(r);
	char key[KV_KEY_MAX + 1];
	const uint8_t *data;
	struct kv_entry *e;
	char why[160];
	size_t len;

	rbuf_str(r, key, sizeof(key));
	data = rbuf_blob(r, &len, KV_VALUE_MAX);
	if (!rbuf_done(r))
		return;
	e = kv_find(kv, key);
	if (!met(e, flags, expected)) {
		kv_answer(from, bus, ESTALE, e, "the key has another version");
		return;
	}
	if (!fits(kv, e, key, len)) { /* K4 */
		snprintf(why, sizeof(why),
		    "the set is full: it has %u keys and %zu kB, of at most %d "
		    "and %d, where each key counts %d bytes more",
		    kv->n, kv->bytes / 1024, KV_ENTRIES_MAX,
		    KV_BYTES_MAX / 1024, KV_OVERHEAD);
		kv_answer(from, bus, ENOSPC, e, why);
		return;
	}
	log_service(key, e, data, len, bus);
	e = set(kv, e, key, data, len);
	e->version = from->seq;
	e->changed_at = bus->now;
	kv->last = MAX(kv->last, e->version);
	kv_unorphan(kv, e);
	memset(&e->owner, 0, sizeof(e->owner));
	if ((flags & KV_EPHEMERAL) != 0)
		e->owner = from->who;
	kv_answer(from, bus, 0, e, "");
	kv_tell(kv, e, KV_IS, bus);
}

void
kv_delete(struct kv *kv, struct kv_entry *e, struct bus *bus)
{
	kv_tell(kv, e, KV_WAS, bus);
	drop(kv, e);
}

static void
ordered_delete(struct kv *kv, const struct svc_from *from, struct rbuf *r,
    struct bus *bus)
{
	unsigned flags = rbuf_u8(r);
	uint64_t expected = rbuf_u64(r);
	char key[KV_KEY_MAX + 1];
	struct kv_entry *e;

	rbuf_str(r, key, sizeof(key));
	if (!rbuf_done(r))
		return;
	e = kv_find(kv, key);
	if (e == NULL || !met(e, flags, expected)) {
		kv_answer(from, bus, e == NULL ? ENOENT : ESTALE, e,
		    e == NULL ? "no such key" : "the key has another version");
		return;
	}
	kv_answer(from, bus, 0, e, "");
	kv_delete(kv, e, bus);
}

static void
get(struct kv *kv, const struct svc_from *from, struct rbuf *r, struct bus *bus)
{
	char key[KV_KEY_MAX + 1];
	struct kv_entry *e;

	rbuf_str(r, key, sizeof(key));
	if (!rbuf_done(r))
		return;
	e = kv_find(kv, key);
	kv_answer(from, bus, e == NULL ? ENOENT : 0, e,
	    e == NULL ? "no such key" : "");
}

static void
gone(struct kv *kv, const struct svc_from *from, struct bus *bus)
{
	struct kv_entry *e, *next;

	RB_FOREACH_SAFE(e, kv_tree, &kv->entries, next) {
		if (!svc_same(&e->owner, &from->who))
			continue;
		/* Its connection was closed for it: it may not know. */
		if (from->msgid != 0 && kv_grace_enabled(kv))
			kv_orphan(kv, e, false, bus);
		else
			kv_delete(kv, e, bus);
	}
}

static void
ordered(void *arg, const struct svc_from *from, struct rbuf *r, struct bus *bus)
{
	struct kv *kv = arg;

	switch (from->type) {
	case KM_PUT:
		put(kv, from, r, bus);
		break;
	case KM_DELETE:
		ordered_delete(kv, from, r, bus);
		break;
	case KM_GET:
		get(kv, from, r, bus);
		break;
	case KM_GONE:
		gone(kv, from, bus);
		break;
	case KM_PASS:
		kv_release_orphans(kv, r, bus);
		break;
	default:
		break;
	}
}

static void
new_view(void *arg, struct bus *bus)
{
	struct kv *kv = arg;
	struct kv_entry *e, *next;

	RB_FOREACH_SAFE(e, kv_tree, &kv->entries, next) {
		if (e->left ||
		    (e->owner.node != 0 && !svc_stays(&kv->svc, &e->owner)))
			kv_lost(kv, e, bus); /* K3 */
	}
	RB_FOREACH_SAFE(e, kv_tree, &kv->entries, next) {
		if (!has_reserve(kv) && is_service_key(e->key) &&
		    (kv->n > KV_ENTRIES_MAX || kv->bytes > KV_BYTES_MAX))
			kv_delete(kv, e, bus); /* K5 */
	}
	kv->view_at = bus->now;
}

static void
put_all(void *arg, struct wbuf *w)
{
	struct kv *kv = arg;
	struct kv_entry *e;

	wbuf_u32(w, kv->n);
	RB_FOREACH(e, kv_tree, &kv->entries) {
		wbuf_str(w, e->key);
		wbuf_u64(w, e->version);
		svc_put_client(w, &e->owner);
		wbuf_blob(w, e->data, e->len);
		if (kv_grace_enabled(kv))
			wbuf_u8(w, (uint8_t)(e->left | e->fence << 1));
	}
}

static bool
get_entry(struct kv *kv, struct rbuf *r)
{
	char key[KV_KEY_MAX + 1];
	struct svc_client owner;
	const uint8_t *data;
	struct kv_entry *e;
	unsigned left = 0;
	uint64_t version;
	size_t len;

	rbuf_str(r, key, sizeof(key));
	version = rbuf_u64(r);
	svc_get_client(r, &owner);
	data = rbuf_blob(r, &len, KV_VALUE_MAX);
	if (kv_grace_enabled(kv))
		left = rbuf_u8(r);
	if (r->err || kv_find(kv, key) != NULL || !fits(kv, NULL, key, len) ||
	    version == 0)
		return false;
	if (left > 3 || left == 2 || (left != 0 && owner.node == 0))
		return false;
	if (left == 0 && owner.node != 0 && !svc_stays(&kv->svc, &owner))
		return false; /* K3 */
	e = set(kv, NULL, key, data, len);
	e->version = version;
	kv->last = MAX(kv->last, version);
	e->owner = owner;
	e->left = left != 0;
	e->fence = left == 3;
	kv->nleft += e->left;
	return true;
}

static void
get_all(void *arg, struct rbuf *r)
{
	struct kv *kv = arg;
	struct kv_entry *e;
	unsigned i, n;

	while ((e = RB_ROOT(&kv->entries)) != NULL)
		drop(kv, e);
	n = rbuf_count(r, KV_ENTRIES_MAX + RESERVE_ENTRIES);
	for (i = 0; i < n && !r->err; i++)
		r->err = !get_entry(kv, r);
}

static void
check(void *arg)
{
	struct kv *kv = arg;
	struct kv_entry *e;
	unsigned n = 0, nleft = 0;
	size_t bytes = 0;

	RB_FOREACH(e, kv_tree, &kv->entries) {
		bytes += cost(e->key, e->len);
		n++;
		nleft += e->left;
		ASSERT(!e->left || e->owner.node != 0);
		ASSERT(e->version > 0 && e->version <= kv->last); /* K2 */
		ASSERT(!kv->svc.has_state || e->owner.node == 0 || e->left ||
		    svc_stays(&kv->svc, &e->owner)); /* K3 */
	}
	ASSERT(nleft == kv->nleft);
	ASSERT(n == kv->n && bytes == kv->bytes);
	ASSERT(n <= KV_ENTRIES_MAX + RESERVE_ENTRIES); /* K4 */
	ASSERT(bytes <= KV_BYTES_MAX + RESERVE_BYTES); /* K4 */
}

static void
ready(void *arg, struct bus *bus)
{
	struct kv *kv = arg;

	kv->view_at = bus->now;
	kv_grace_restart(arg, bus);
	kv_catch_up(arg, bus);
}

static void
init(void *arg)
{
	struct kv *kv = arg;

	TAILQ_INIT(&kv->watches);
}

const struct svc_ops kv_ops = {
	.id = SVC_KV,
	.size = sizeof(struct kv),
	.name = "key-value",
	.gone = KM_GONE,
	.init = init,
	.ready = ready,
	.view = new_view,
	.ordered = ordered,
	.put = put_all,
	.get = get_all,
	.client_gone = kv_client_gone,
	.check = check,
	.clear = clear,
	.requests = kv_requests,
};

bool
kv_info_after(const struct svc *svc, const char *key, struct kv_info *info)
{
	struct kv *kv = (struct kv *)(uintptr_t)svc;
	struct kv_entry k, *e;

	strlcpy(k.key, key, sizeof(k.key));
	e = RB_NFIND(kv_tree, &kv->entries, &k);
	if (e != NULL && strcmp(e->key, key) == 0)
		e = RB_NEXT(kv_tree, &kv->entries, e);
	if (e == NULL)
		return false;
	memset(info, 0, sizeof(*info));
	strlcpy(info->key, e->key, sizeof(info->key));
	info->bytes = e->len;
	info->version = e->version;
	info->owner = e->owner;
	return true;
}

void
kv_get_usage(const struct svc *svc, unsigned *entries, size_t *bytes)
{
	const struct kv *kv = (const struct kv *)svc;

	*entries = kv->n - (has_reserve(kv) ? kv->service_n : 0);
	*bytes = kv->bytes - (has_reserve(kv) ? kv->service_bytes : 0);
}

uint64_t
kv_get_change_time(const struct svc *svc, const char *key)
{
	struct kv *kv = (struct kv *)(uintptr_t)svc;
	const struct kv_entry *e = kv_find(kv, key);

	return MAX(kv->view_at, e == NULL ? 0 : e->changed_at);
}

const void *
kv_get_value(const struct svc *svc, const char *key, size_t *len)
{
	const struct kv_entry *e = kv_find((struct kv *)(uintptr_t)svc, key);

	*len = e == NULL ? 0 : e->len;
	return e == NULL ? NULL : e->data;
}

void
kv_get_wish(const struct svc *kv, const char *service,
    struct service_wish *wish)
{
	char key[SERVICE_KEY_LEN];
	const void *data;
	size_t len;

	service_name_key(key, service, 0);
	data = kv_get_value(kv, key, &len);
	service_decode_wish(data, len, wish);
}
