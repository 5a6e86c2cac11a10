/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The service of libcmap: a sorted map of this node.  The gateway publishes the
 * configuration and the ring there, and clients may add keys of their own.
 *
 * cmap.1  No client changes a key under a prefix that the gateway publishes.
 * cmap.2  Only root changes the keys uidgid.*, which admit other users.
 * cmap.3  The keys of other users cannot exhaust the space for root's.
 */

#include <stdarg.h>
#include <stdio.h>

#include "base/log.h"
#include "config/conf_serve.h"
#include "service_internal.h"

enum {
	NAME_MIN = 3,
	NAME_SIZE = 256, /* with the NUL */
	VALUE_MAX = 16384,
	KEYS_MAX = 512, /* that clients have added */
	KEYS_USERS = 256,
	EVENT_CHANGE = 9
};

enum {
	TYPE_I8 = 1,
	TYPE_U8 = 2,
	TYPE_U32 = 6,
	TYPE_U64 = 8,
	TYPE_STRING = 11,
	TYPE_BINARY = 12
};

enum {
	TRACK_DELETE = 1,
	TRACK_MODIFY = 2,
	TRACK_ADD = 4,
	TRACK_PREFIX = 8
};

struct wire_name {
	WIDE uint16_t len;
	WIDE char text[NAME_SIZE];
};

struct key {
	RB_ENTRY(key) entry;
	char name[NAME_SIZE];
	uint64_t round; /* of cmap_publish(); 0: a client has set the key */
	uint8_t type;
	size_t len;
	uint8_t value[];
};

struct track {
	char name[NAME_SIZE];
	uint32_t events;
	uint64_t cookie;
};

struct cmap_iterator {
	char prefix[NAME_SIZE], last[NAME_SIZE];
};

static RB_HEAD(keys, key) keys;
static unsigned nclient_keys;
static uint64_t round_now;
static char reload_error[256];

static int
key_cmp(const struct key *a, const struct key *b)
{
	return strcmp(a->name, b->name);
}

RB_GENERATE_INTERNAL(keys, key, entry, key_cmp, UNUSED static)

static bool
has_prefix(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0;
}

/* The first key whose name is not less than this one, or NULL. */
static struct key *
key_lower_bound(const char *name)
{
	struct key wanted;

	(void)strlcpy(wanted.name, name, sizeof(wanted.name));
	return RB_NFIND(keys, &keys, &wanted);
}

static struct key *
key_find(const char *name)
{
	struct key *k = key_lower_bound(name);

	return k != NULL && strcmp(k->name, name) == 0 ? k : NULL;
}

static bool
is_tracked(const struct track *t, const char *name, uint32_t event)
{
	if (t == NULL || (t->events & event) == 0)
		return false;
	if (t->name[0] == '\0' || (t->events & TRACK_PREFIX) != 0)
		return has_prefix(name, t->name);
	return strcmp(name, t->name) == 0;
}

static void
put_name(struct wire_name *to, const char *name)
{
	to->len = (uint16_t)strlcpy(to->text, name, sizeof(to->text));
}

/* Either key may be NULL. */
static void
notify_trackers(const char *name, const struct key *old, const struct key *new)
{
	static uint8_t values[2 * (VALUE_MAX + 1)];
	struct client *c;
	struct {
		struct header header;
		WIDE uint64_t cookie;
		struct wire_name name;
		WIDE uint32_t event;
		WIDE uint8_t new_type;
		WIDE uint8_t old_type;
		WIDE uint64_t new_len;
		WIDE uint64_t old_len;
	} e;

	CLEAR(e);
	put_name(&e.name, name);
	e.event = TRACK_DELETE;
	if (new != NULL) {
		e.event = old == NULL ? TRACK_ADD : TRACK_MODIFY;
		e.new_type = new->type;
		e.new_len = new->len;
		memcpy(values, new->value, new->len);
	}
	if (old != NULL) {
		e.old_type = old->type;
		e.old_len = old->len;
		memcpy(values + e.new_len, old->value, old->len);
	}
	LIST_FOREACH(c, &gateway.clients[SERVICE_CMAP], entry)
		for (unsigned i = 0; i < TRACKS_MAX; i++) {
			if (!is_tracked(c->key_tracks[i], name, e.event))
				continue;
			e.cookie = c->key_tracks[i]->cookie;
			send_event(c, EVENT_CHANGE, &e, sizeof(e), values,
			    (size_t)(e.new_len + e.old_len));
		}
}

static void
key_free(struct key *k)
{
	nclient_keys -= k->round == 0;
	RB_REMOVE(keys, &keys, k);
	free(k);
}

static void
key_delete(struct key *k)
{
	notify_trackers(k->name, k, NULL);
	key_free(k);
}

/* A string gets its NUL here. */
static void
key_set(const char *name, uint8_t type, const void *value, size_t len,
    uint64_t round)
{
	struct key *old = key_find(name), *k = calloc(1, sizeof(*k) + len + 1);

	if (k == NULL)
		fatal("gateway");
	(void)strlcpy(k->name, name, sizeof(k->name));
	k->round = round;
	k->type = type;
	memcpy(k->value, value, len);
	k->len = type == TYPE_STRING ? strlen((char *)k->value) + 1 : len;
	if (old == NULL || old->type != type || old->len != k->len ||
	    memcmp(old->value, k->value, k->len) != 0)
		notify_trackers(name, old, k);
	if (old != NULL)
		key_free(old);
	RB_INSERT(keys, &keys, k);
	nclient_keys += round == 0;
}

static void PRINTF_LIKE(4, 5) publish_key(uint8_t type, const void *value,
    size_t len, const char *format, ...)
{
	char name[NAME_SIZE];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(name, sizeof(name), format, ap);
	va_end(ap);
	key_set(name, type, value, len, round_now);
}

#define TEXT(s) TYPE_STRING, (s), strlen(s)
#define U8(n)	TYPE_U8, &(uint8_t){ n }, 1
#define U32(n)	TYPE_U32, &(uint32_t){ n }, 4
#define U64(n)	TYPE_U64, &(uint64_t){ n }, 8

/* `pcs quorum unblock` declares all other nodes fenced. */
static bool
has_joined(uint32_t node)
{
	return ring_has(gateway.votes.waits_for_all ?
		rings_get_view(gateway.rings) :
		&rings_ring(gateway.rings)->nodes,
	    node);
}

/*
 * pacemaker and dlm_controld read nodelist.node.N up to the first gap, so N
 * only follows the order of the positions.  fence_scsi takes the number from
 * the first key under nodelist that ends in NUMBER.name and names the node.
 */
static void
publish_node(const struct conf_node *node)
{
	const struct conf *c = gateway.conf;
	unsigned position = conf_position(c, node), i = 0;
	struct sockaddr_storage ss;
	const char *address;

	for (unsigned other = 0; other < c->nnodes; other++)
		i += conf_position(c, &c->nodes[other]) < position;
	if (i != position - 1)
		publish_key(TEXT(conf_full_name(node)), "nodelist.key.%u.name",
		    position - 1);
	publish_key(U32(node->id), "nodelist.node.%u.nodeid", i);
	publish_key(TEXT(conf_full_name(node)), "nodelist.node.%u.name", i);
	publish_key(U32(votes_of(node)), "nodelist.node.%u.quorum_votes", i);
	for (unsigned l = 0; (address = node_address(node, l, &ss)) != NULL;
	     l++)
		publish_key(TEXT(address), "nodelist.node.%u.ring%u_addr", i,
		    l);
	if (node->id == gateway.self)
		publish_key(U32(i), "nodelist.local_node_pos");
	publish_key(TEXT(has_joined(node->id) ? "joined" : "left"),
	    "runtime.members.%u.status", node->id);
}

void
cmap_publish(void)
{
	struct key *k, *next;

	round_now++;
	for (unsigned i = 0; i < gateway.conf->nnodes; i++)
		publish_node(&gateway.conf->nodes[i]);
	publish_key(TEXT("corosync_votequorum"), "quorum.provider");
	publish_key(U8(gateway.votes.two_node), "quorum.two_node");
	publish_key(U32(gateway.self), "runtime.votequorum.this_node_id");
	publish_key(U8(gateway.votes.two_node), "runtime.votequorum.two_node");
	publish_key(U8(gateway.votes.waits_for_all),
	    "runtime.votequorum.wait_for_all_status");
	/* sbd without a disk compares this with its watchdog's timeout. */
	if (gateway.conf->quorum.device_votes > 0) {
		publish_key(TEXT("clusterd"), "quorum.device.model");
		publish_key(U32((uint32_t)(conf_serve_timeout(gateway.conf) /
				1000)),
		    "quorum.device.sync_timeout");
	}
	publish_key(TEXT(conf_serve_name(gateway.conf)), "totem.cluster_name");
	publish_key(U64(gateway.conf_version), "totem.config_version");
	publish_key(TEXT("none"), "totem.rrp_mode");
	publish_key(TEXT("clusterd"), "totem.transport");
	if (reload_error[0] != '\0')
		publish_key(TEXT(reload_error), "config.reload_error_message");
	RB_FOREACH_SAFE(k, keys, &keys, next)
		if (k->round != 0 && k->round != round_now)
			key_delete(k);
}

void
cmap_reload_error(const char *text)
{
	(void)strlcpy(reload_error, text == NULL ? "" : text,
	    sizeof(reload_error));
	cmap_publish();
}

static bool
is_id_admitted(const char *kind, unsigned id)
{
	char name[NAME_SIZE];
	const struct key *k;

	(void)snprintf(name, sizeof(name), "uidgid.%s.%u", kind, id);
	k = key_find(name);
	return k != NULL && k->type == TYPE_U8 && k->value[0] == 1;
}

bool
cmap_admits(const struct ucred *cred)
{
	return is_id_admitted("uid", cred->uid) ||
	    is_id_admitted("gid", cred->gid);
}

void
cmap_free(void)
{
	while (!RB_EMPTY(&keys))
		key_free(RB_ROOT(&keys));
	reload_error[0] = '\0';
}

/* libcmap sends no name that is too long. */
static bool
take_name(struct rbuf *r, char name[NAME_SIZE])
{
	struct wire_name w;

	if (!TAKE(r, w) || w.len >= NAME_SIZE)
		return false;
	memcpy(name, w.text, w.len);
	name[w.len] = '\0';
	return true;
}

static bool
may_change(const struct client *c, const char *name)
{
	static const char *const published[] = { "config.", "nodelist.",
		"quorum.", "runtime.", "totem." };

	for (unsigned i = 0; i < NITEMS(published); i++)
		if (has_prefix(name, published[i])) /* cmap.1 */
			return false;
	return c->cred.uid == 0 || !has_prefix(name, "uidgid."); /* cmap.2 */
}

static bool
name_valid(const char *name)
{
	size_t len = strspn(name,
	    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	    "0123456789._-/:");

	return len >= NAME_MIN && name[len] == '\0';
}

static bool
value_valid(uint8_t type, uint64_t len)
{
	static const uint8_t sizes[TYPE_STRING] = { 0, 1, 1, 2, 2, 4, 4, 8, 8,
		sizeof(float), sizeof(double) };

	if (type == TYPE_STRING || type == TYPE_BINARY)
		return len <= VALUE_MAX;
	return type >= TYPE_I8 && type < TYPE_STRING && len == sizes[type];
}

static enum cs_error
handle_set(struct client *c, struct rbuf *r)
{
	char name[NAME_SIZE];
	const void *value;
	struct {
		WIDE uint64_t len;
		WIDE uint8_t type;
	} q;

	if (!take_name(r, name) || !TAKE(r, q))
		return REPLY_SHORT;
	if (c->cred.uid == 0 && strcmp(name, "quorum.cancel_wait_for_all") == 0)
		return q.type == TYPE_U8 && rbuf_u8(r) != 0 &&
			gateway.votes.waits_for_all ?
		    votes_unblock(c) :
		    CS_OK;
	if (!may_change(c, name))
		return CS_ERR_ACCESS;
	if (!value_valid(q.type, q.len))
		return CS_ERR_INVALID_PARAM;
	if ((value = rbuf_take(r, (size_t)q.len)) == NULL)
		return REPLY_SHORT;
	if (!name_valid(name))
		return CS_ERR_NAME_TOO_LONG;
	if (key_find(name) == NULL && /* cmap.3 */
	    nclient_keys >= (c->cred.uid == 0 ? KEYS_MAX : KEYS_USERS))
		return CS_ERR_NO_RESOURCES;
	key_set(name, q.type, value, (size_t)q.len, 0);
	return CS_OK;
}

static enum cs_error
handle_delete(struct client *c, struct rbuf *r)
{
	char name[NAME_SIZE];
	struct key *k;

	if (!take_name(r, name))
		return REPLY_SHORT;
	if (!may_change(c, name))
		return CS_ERR_ACCESS;
	if ((k = key_find(name)) == NULL)
		return CS_ERR_NOT_EXIST;
	key_delete(k);
	return CS_OK;
}

/* A size of 0 asks only for the type and the length. */
static enum cs_error
handle_get(struct client *c, struct rbuf *r)
{
	char name[NAME_SIZE];
	const struct key *k;
	uint64_t size;
	struct {
		struct header header;
		WIDE uint64_t len;
		WIDE uint8_t type;
	} a;

	if (!take_name(r, name) || !TAKE(r, size))
		return REPLY_SHORT;
	if ((k = key_find(name)) == NULL)
		return CS_ERR_NOT_EXIST;
	if (size != 0 && size < k->len)
		return CS_ERR_INVALID_PARAM;
	CLEAR(a);
	a.len = k->len;
	a.type = k->type;
	return send_reply(c, &a, sizeof(a), k->value, size == 0 ? 0 : k->len);
}

static enum cs_error
handle_adjust(struct client *c, struct rbuf *r)
{
	char name[NAME_SIZE];
	const struct key *k;
	int32_t step;
	union {
		uint8_t u8;
		uint16_t u16;
		uint32_t u32;
		uint64_t u64;
	} v = { .u64 = 0 };

	if (!take_name(r, name) || !TAKE(r, step))
		return REPLY_SHORT;
	if (!may_change(c, name))
		return CS_ERR_ACCESS;
	if ((k = key_find(name)) == NULL)
		return CS_ERR_NOT_EXIST;
	if (k->type > TYPE_U64)
		return CS_ERR_INVALID_PARAM;
	memcpy(&v, k->value, k->len);
	if (k->len == 1)
		v.u8 += (uint8_t)step;
	else if (k->len == 2)
		v.u16 += (uint16_t)step;
	else if (k->len == 4)
		v.u32 += (uint32_t)step;
	else
		v.u64 += (uint64_t)step;
	key_set(name, k->type, &v, k->len, 0);
	return CS_OK;
}

static enum cs_error
start_iteration(struct client *c, struct rbuf *r)
{
	struct cmap_iterator it = { .last = "" };

	if (!take_name(r, it.prefix))
		return REPLY_SHORT;
	return iterator_new(c, &it, sizeof(it));
}

static enum cs_error
iterate_next(struct client *c, struct rbuf *r)
{
	struct cmap_iterator *it = iterator_take(c, r);
	struct key *k;
	struct {
		struct header header;
		struct wire_name name;
		WIDE uint64_t len;
		WIDE uint8_t type;
	} a;

	if (it == NULL)
		return CS_ERR_BAD_HANDLE;
	k = key_lower_bound(it->last[0] == '\0' ? it->prefix : it->last);
	if (k != NULL && strcmp(k->name, it->last) == 0)
		k = RB_NEXT(keys, &keys, k);
	if (k == NULL || !has_prefix(k->name, it->prefix))
		return CS_ERR_NO_SECTIONS;
	(void)strlcpy(it->last, k->name, sizeof(it->last));
	CLEAR(a);
	put_name(&a.name, k->name);
	a.len = k->len;
	a.type = k->type;
	return send_reply(c, &a, sizeof(a), NULL, 0);
}

static enum cs_error
track_add(struct client *c, struct rbuf *r)
{
	struct track t = { .events = 0 };
	unsigned i = 0;
	struct {
		WIDE uint32_t events;
		WIDE uint64_t cookie;
	} q;

	if (!take_name(r, t.name) || !TAKE(r, q))
		return REPLY_SHORT;
	if (q.events >= 2 * TRACK_PREFIX)
		return CS_ERR_INVALID_PARAM;
	t.events = q.events;
	t.cookie = q.cookie;
	while (i < TRACKS_MAX && c->key_tracks[i] != NULL)
		i++;
	if (i == TRACKS_MAX || (c->key_tracks[i] = malloc(sizeof(t))) == NULL)
		return CS_ERR_NO_RESOURCES;
	*c->key_tracks[i] = t;
	return send_reply_u64(c, i + 1);
}

static enum cs_error
track_delete(struct client *c, struct rbuf *r)
{
	uint64_t handle, cookie;

	if (!TAKE(r, handle))
		return REPLY_SHORT;
	if (handle == 0 || handle > TRACKS_MAX ||
	    c->key_tracks[handle - 1] == NULL)
		return CS_ERR_BAD_HANDLE;
	cookie = c->key_tracks[handle - 1]->cookie;
	free(c->key_tracks[handle - 1]);
	c->key_tracks[handle - 1] = NULL;
	return send_reply_u64(c, cookie);
}

/* Map 1 would be corosync's statistics. */
static enum cs_error
select_map(struct client *c, struct rbuf *r)
{
	uint32_t map;

	if (!TAKE(r, map))
		return REPLY_SHORT;
	return map == 0 ? CS_OK : CS_ERR_NOT_SUPPORTED;
}

static void
close_client(struct client *c)
{
	for (unsigned i = 0; i < TRACKS_MAX; i++)
		free(c->key_tracks[i]);
}

static const struct handler handlers[] = {
	[0] = { handle_set, 0, false },
	[1] = { handle_delete, 1, false },
	[2] = { handle_get, 2, false },
	[3] = { handle_adjust, 3, false },
	[4] = { start_iteration, 4, false },
	[5] = { iterate_next, 5, false },
	[6] = { iterator_finalize, 6, false },
	[7] = { track_add, 7, false },
	[8] = { track_delete, 8, false },
	[9] = { select_map, 10, false },
};

const struct service_ops cmap_service = { "cmap", handlers, NITEMS(handlers),
	close_client };
