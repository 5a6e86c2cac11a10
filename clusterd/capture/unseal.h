/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decrypts any node's datagrams with the cluster's keys, or says why not.
 */

#ifndef CAPTURE_UNSEAL_H
#define CAPTURE_UNSEAL_H

#include "config/conf.h"
#include "core/link/seal.h"
#include "core/link/wire.h"
#include "ipc/keyring.h"

enum unsealed {
	UNSEAL_OK = 0,
	UNSEAL_FOREIGN,		/* not a clusterd datagram */
	UNSEAL_VERSION,		/* of a later version */
	UNSEAL_CLUSTER,		/* of another cluster */
	UNSEAL_KEY,		/* sealed with a key that we do not have */
	UNSEAL_CIPHER,		/* AES, which this CPU lacks */
	UNSEAL_DAMAGED,		/* its key has opened other datagrams */
	UNSEAL_MALFORMED,	/* invalid contents */
	UNSEAL_CUT,		/* truncated by the capture */
	UNSEAL_MAX
};

const char *unseal_why(enum unsealed);

/* The key of one incarnation; good: it has opened a datagram. */
struct unseal_key {
	bool		 set, good;
	uint16_t	 node;
	uint64_t	 inc;
	uint8_t		 gen;
	struct seal_key	 key;
};

struct unseal {
	const struct conf *conf;
	struct keyring	 ring;
	uint64_t	 cluster;
	/* The latest keys of each node; unknown nodes share the last entry. */
	struct unseal_key keys[CONF_NODES_MAX + 1][SEAL_ENGINE_AES + 1]
	    [KEYRING_MAX];
};

/* conf must outlive the result.  NULL: no memory. */
struct unseal *unseal_new(const struct conf *, const struct keyring *);
void	 unseal_free(struct unseal *);	/* overwrites the keys */
/* The length of the first datagram in a packet, which may be a batch. */
size_t	 unseal_first(const uint8_t *, size_t len);
/* Reads as much of the header as there is; decrypts the rest into plain. */
enum unsealed unseal_open(struct unseal *, const uint8_t *, size_t len,
	    struct wire_header *, uint8_t plain[WIRE_PLAIN_MAX]);

#endif /* CAPTURE_UNSEAL_H */
