/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The checks of link.c, except those that need the receiver's state (current
 * incarnation, replay).  A datagram that fails authentication is only reported.
 * See clusterd-protocol(7), sections 2.1 to 2.3.
 */

#include "decode.h"

_Static_assert((int)WV_ENGINE == (int)SEAL_ENGINE &&
	(int)WV_BEAT == (int)SEAL_BEAT &&
	(int)WV_ENGINE_AES == (int)SEAL_ENGINE_AES,
    "each voice has the key of its number");

const char *
unseal_why(enum unsealed why)
{
	static const char *const names[UNSEAL_MAX] = { [UNSEAL_OK] = "none",
		[UNSEAL_FOREIGN] = "not clusterd",
		[UNSEAL_VERSION] = "later version",
		[UNSEAL_CLUSTER] = "other cluster",
		[UNSEAL_KEY] = "other key",
		[UNSEAL_CIPHER] = "no AES here",
		[UNSEAL_DAMAGED] = "damaged",
		[UNSEAL_MALFORMED] = "malformed",
		[UNSEAL_CUT] = "cut short" };

	return names[why];
}

struct unseal *
unseal_new(const struct conf *conf, const struct keyring *ring)
{
	struct unseal *u = calloc(1, sizeof(*u));

	if (u == NULL)
		return NULL;
	u->conf = conf;
	u->ring = *ring;
	u->cluster = wire_cluster(conf->cluster);
	return u;
}

void
unseal_free(struct unseal *u)
{
	if (u != NULL)
		freezero(u, sizeof(*u));
}

/*
 * The datagrams of a batch have one sender and receiver, so 20 bytes of their
 * headers are equal.  The rest is encrypted, and cannot match them.
 */
size_t
unseal_first(const uint8_t *data, size_t len)
{
	enum {
		SAME_AT = 8,
		SAME = 20,
		LEAST = WIRE_HEADER_LEN + WIRE_TAG_LEN
	};
	const uint8_t *next;

	if (len < 2 * LEAST)
		return len;
	next = memmem(data + LEAST + SAME_AT, len - LEAST - SAME_AT,
	    data + SAME_AT, SAME);
	return next == NULL ? len : (size_t)(next - SAME_AT - data);
}

/* NULL if we have no cluster key of this generation. */
static struct unseal_key *
get_sender_key(struct unseal *u, const struct wire_header *h)
{
	const uint8_t *cluster_key = keyring_find(&u->ring, h->keyid);
	int node = conf_node_index(u->conf, h->from);
	struct unseal_key *k;

	if (cluster_key == NULL)
		return NULL;
	k = &u->keys[node == -1 ? CONF_NODES_MAX : node][h->voice]
		    [cluster_key != u->ring.k[0].key];
	if (k->set && k->node == h->from && k->inc == h->incarnation &&
	    k->gen == h->keyid)
		return k;
	k->set = true;
	k->good = false;
	k->node = h->from;
	k->inc = h->incarnation;
	k->gen = h->keyid;
	seal_derive(&k->key, cluster_key, (enum seal_use)h->voice, h->from,
	    h->incarnation);
	return k;
}

enum unsealed
unseal_open(struct unseal *u, const uint8_t *data, size_t len,
    struct wire_header *h, uint8_t plain[WIRE_PLAIN_MAX])
{
	struct unseal_key *k;
	struct rbuf r;

	memset(h, 0, sizeof(*h));
	rbuf_init(&r, data, len);
	if (!wire_get_header(&r, h))
		return UNSEAL_FOREIGN;
	if (h->version != WIRE_HEADER_VERSION || h->voice > WV_ENGINE_AES)
		return UNSEAL_VERSION;
	if (h->cluster != u->cluster)
		return UNSEAL_CLUSTER;
	if (len < WIRE_HEADER_LEN + WIRE_TAG_LEN || len > WIRE_DATAGRAM_MAX)
		return UNSEAL_MALFORMED;
	if (h->voice == WV_ENGINE_AES && !seal_aes_works())
		return UNSEAL_CIPHER;
	k = get_sender_key(u, h);
	if (k == NULL)
		return UNSEAL_KEY;
	if (!seal_open(&k->key, h->to, h->counter, data, WIRE_HEADER_LEN,
		data + WIRE_HEADER_LEN, len - WIRE_HEADER_LEN, plain))
		return k->good ? UNSEAL_DAMAGED : UNSEAL_KEY;
	k->good = true;
	return UNSEAL_OK;
}
