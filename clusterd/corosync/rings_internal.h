/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of rings.h: for rings*.c only. */

#ifndef RINGS_INTERNAL_H
#define RINGS_INTERNAL_H

#include "rings.h"

#define RINGS_VERSION	1
#define RINGS_PIECE_MAX	49152		/* bytes of a message to the group */
#define RINGS_WINDOW	(4 * RINGS_PIECE_MAX) /* bytes sent and not back */
#define RINGS_RECORD_MAX (RING_MSG_MAX + 256)

/* The first byte of a message to the group. */
enum rings_msg { RM_HELLO = 1, RM_DATA, RM_EXCLUDE };
#define HELLO_QUORUM	0x01

/* The first byte of a record in the stream of RM_DATA. */
enum rings_record { RR_JOIN = 1, RR_LEAVE, RR_SEND, RR_KILL };

/* A member of the gateways' group. */
struct gateway_id {
	uint32_t	 node;
	uint64_t	 client;
};

struct rings_peer {
	struct gateway_id id;
	uint64_t	 since;		/* our first ring with it */
	struct wbuf	 partial;	/* the beginning of a record */
	bool		 in_ring;	/* in the group since our ring began */
	bool		 broken;	/* its stream is invalid */
	/* Its RM_HELLO for the ring that is forming. */
	bool		 greeted, quorum;
	uint64_t	 number;
	struct wbuf	 members;
};

/* The connection to the engine; all 0 without one. */
struct rings_engine {
	enum { ENGINE_NONE, ENGINE_GREETED, ENGINE_READY, ENGINE_JOINED } state;
	uint64_t	 client;
	struct ring_nodes view;		/* the last quorate one */
	struct ring_nodes latest;
	bool		 leaving;	/* after rings_stop() */
	bool		 quorate;
	bool		 asking, granted; /* the lease */
	uint64_t	 asked_at, ask_at, lease_until;
	uint64_t	 trusted_until;	/* it has quorum and the lease */
};

/* Our own records; those from head on are not delivered yet. */
struct rings_stream {
	struct wbuf	 queue;
	size_t		 head, sent;	/* offsets in queue */
	size_t		 flying;	/* bytes of pieces that are not back */
	unsigned	 pieces;	/* the number of those pieces */
	bool		 backpressure;
};

struct rings {
	struct rings_conf conf;
	const struct rings_ops *ops;
	const struct rings_port *port;
	void		*ops_arg, *port_arg;
	uint64_t	 now;
	enum rings_state state;
	struct ring	 ring;
	struct rings_engine engine;
	struct rings_stream stream;
	struct ring_nodes nodes;	/* of peers[], in the same order */
	struct rings_peer peers[RING_NODES_MAX];
	struct ring_nodes stopped;	/* have left our ring cleanly */
	uint64_t	 entered_at;	/* we left RINGS_ALONE */
	uint64_t	 gather_until, exclude_at;
	bool		 hello_flying;
	struct ring_member *members;	/* sorted */
	unsigned	 nmembers, capacity;
	unsigned	 requested;	/* joins without a leave */
	uint64_t	 invalid;
	char		 why[200];	/* of the last lost connection */
};

/* rings.c */
void	 rings_log(struct rings *, bool warning, const char *, ...)
	    PRINTF_LIKE(3, 4);
void	 rings_invalid(struct rings *, uint32_t node, const char *what);
/* The number of the first ring since which that node has stayed with us. */
uint64_t rings_shared_since(const struct rings *, uint32_t node);
/* Closes the connection, and makes a ring of one. */
void	 rings_drop(struct rings *, const char *why);
/* The members are in the order of their joins. */
void	 rings_group_view(struct rings *, const struct gateway_id *, unsigned);
/* That member leaves of its own accord; the group's view follows. */
void	 rings_group_leave(struct rings *, const struct gateway_id *);
void	 rings_group_message(struct rings *, const struct gateway_id *,
	    struct rbuf *);

/* rings_engine.c */
bool	 rings_trusted(const struct rings *);
/* Returns when it must be called again. */
uint64_t rings_engine_run(struct rings *);
/* Sends a message of this type to the group. */
void	 rings_broadcast(struct rings *, enum rings_msg, const void *, size_t);

/* rings_groups.c */
void	 ring_member_put(struct wbuf *, const struct ring_name *, uint32_t pid);
void	 ring_member_get(struct rbuf *, struct ring_member *);
void	 rings_member_joined(struct rings *, const struct ring_member *);
void	 rings_member_left(struct rings *, const struct ring_member *,
	    enum ring_reason);
/* This node's members, for RM_HELLO. */
void	 rings_members_put(const struct rings *, struct wbuf *);
void	 rings_members_skip(struct rbuf *);
/* Removes the members on these nodes; adds those of these peers. */
void	 rings_nodes_down(struct rings *, const struct ring_nodes *);
void	 rings_nodes_up(struct rings *, const struct ring_nodes *);

/* rings_stream.c */
void	 rings_stream_send(struct rings *);
void	 rings_stream_receive(struct rings *, struct rings_peer *,
	    struct rbuf *);
/* The connection is gone: delivers the records that were sent completely. */
void	 rings_stream_finish(struct rings *);
/* Delivers all queued records to this node only. */
void	 rings_stream_loop_back(struct rings *);
size_t	 rings_stream_queued(const struct rings *);

#endif /* RINGS_INTERNAL_H */
