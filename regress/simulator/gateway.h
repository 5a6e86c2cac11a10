/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* -G: each machine runs the rings of clusterd-corosync. */

#ifndef SIM_GATEWAY_H
#define SIM_GATEWAY_H

#include "corosync/rings.h"
#include "sim.h"

#define GATEWAY_GROUPS	3
#define GATEWAY_PIDS	3

STAILQ_HEAD(packets, packet);

/*
 * A ring.  Machines lose the number with their power, so the connection of the
 * ring's first gateway is part of the key.
 */
struct ring_key {
	uint64_t	 number, client;
};

/* A gateway, as its clients have seen it. */
struct ring_seen {
	enum { SEEN_RING, SEEN_NODES, SEEN_QUORUM, SEEN_DOWN, SEEN_UP } last;
	struct ring	 ring;
	struct ring_key	 key;
	uint64_t	 hash;		/* of the deliveries in that ring */
	uint64_t	 since;		/* its quorum */
	struct ring_nodes joined, left;	/* in the change in progress */
	bool		 in[SIM_NODES_MAX][GATEWAY_GROUPS][GATEWAY_PIDS];
	uint32_t	 next[SIM_NODES_MAX];	/* message; 0: any */
};

struct gateway {
	struct sim	*sim;
	unsigned	 node;
	struct rings	*rings;		/* NULL: no process */
	uint64_t	 stored;	/* the ring number in /run */
	uint64_t	 client, life;	/* its connection, or 0; that engine */
	uint64_t	 closing;	/* a connection that it has closed */
	struct packets	 in, out;
	uint64_t	 next_at, hangs_until, runs_since, connect_at;
	bool		 knows_all;	/* it has read of the last node */
	bool		 backpressure, killed;
	bool		 stopping;	/* cleanly */
	struct ring_key	 stopped_in;	/* the last ring that it left so */
	uint64_t	 outvoted_at;	/* its engine, while it had quorum */
	bool		 asked[GATEWAY_GROUPS][GATEWAY_PIDS];
	uint32_t	 sent;		/* messages of this machine, ever */
	uint64_t	 clients[SIM_NODES_MAX]; /* the last senders */
	struct ring_seen seen;
};

struct sim_gateways {
	struct rng	 rng;
	uint64_t	 timeout;
	uint64_t	 added_at;	/* the last node is configured then */
	struct gateway	 g[SIM_NODES_MAX];
	struct ring_record *records;	/* chk_rings.c */
	size_t		 nrecords;
	struct {
		struct ring_key *ring;	/* in which each message came */
		size_t	 n;
	}		 messages[SIM_NODES_MAX];
};

/* gateway.c; without -G these do nothing. */
void	 gateways_draw(struct sim *);
void	 gateways_free(struct sim *);
void	 gateways_event(struct sim *, const struct sim_event *);
void	 gateways_power_off(struct sim *, unsigned node);
/* A message, or the end of a connection; false: it is for another client. */
bool	 gateways_deliver(struct sim *, unsigned node, const struct action *);

/* chk_rings.c */
extern const struct rings_ops chk_rings_ops;
/* The group's name, and the contents of a message. */
struct ring_name gateway_group(unsigned);
void	 gateway_text(uint32_t node, uint32_t number, uint8_t *, size_t);
/* The process has started; floor: the number that it was given. */
void	 chk_rings_start(struct gateway *, uint64_t floor);
void	 chk_rings_turn(struct gateway *);
bool	 gateways_done(struct sim *, bool over);

#endif /* SIM_GATEWAY_H */
