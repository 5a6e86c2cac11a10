/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Turns datagrams into rows, one per frame or stream message, using the
 * engine's own decoders.  Application data, cluster.yaml and keys are shown by
 * size only.
 */

#ifndef CAPTURE_DECODE_H
#define CAPTURE_DECODE_H

#include "config/conf.h"
#include "core/common/bus.h"
#include "core/link/seal.h"
#include "core/link/stream.h"
#include "core/link/wire.h"
#include "ipc/keyring.h"
#include "packet.h"
#include "row.h"

/* flow.c: reassembles one direction of a session */

struct flow {
	uint64_t	 inc;		/* of the sender */
	struct wire_preamble pre;	/* of the session; nonce 0: none yet */
	struct stream	*in;		/* owned */
	bool		 synced;	/* a message boundary was found */
	uint64_t	 base; /* the segment before the first in `in` */
	uint64_t	 next;		/* all below it were captured */
};

struct flow *flow_new(void);	/* NULL: no memory */
void	 flow_free(struct flow *);
/* Notes a datagram's session; false if that session is over. */
bool	 flow_session(struct flow *, uint64_t inc,
	    const struct wire_preamble *);
/*
 * Adds a segment; false for a duplicate.  Then call stream_next(f->in) until it
 * returns false, to get the completed messages.
 */
bool	 flow_data(struct flow *, const struct wire_data *);
/* The receiver has all segments below next; false if we missed some. */
bool	 flow_acked(struct flow *, uint64_t next);

/* unseal.c: decrypts any node's datagrams, or says why not */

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

/* decode.c */

struct decode {
	const struct conf *conf;
	struct rows	*rows;
	struct unseal	*unseal;
	const struct packet *packet;	/* the current one */
	/* By index in the configuration: sender, receiver. */
	struct flow	*flows[CONF_NODES_MAX][CONF_NODES_MAX];
	/* Filters; -1 and 0 match all. */
	int		 link;
	uint16_t	 node;
	uint64_t	 unreadable[UNSEAL_MAX];
};

/* conf and rows must outlive the result.  NULL: no memory. */
struct decode *decode_new(const struct conf *, const struct keyring *,
	    struct rows *);
void	 decode_free(struct decode *);
/* Shows a packet; false if the filters rejected all of it. */
bool	 decode_packet(struct decode *, uint64_t time, const struct packet *);
/* Applies the link and node filters, from the header alone. */
bool	 decode_wants(const struct decode *, const struct packet *);

/* Shows one stream message (messages.c). */
void	 decode_message(struct decode *, uint8_t chan, const uint8_t *,
	    size_t len);
/* A node's name, or "node 7" in buf if it is not configured. */
const char *decode_node(const struct decode *, uint16_t id, char buf[16]);

#endif /* CAPTURE_DECODE_H */
