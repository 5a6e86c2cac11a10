/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rings and CPG groups that corosync's clients expect, made from one group
 * of the engine.  This is a pure state machine: it has no I/O and no clock.
 * Times are in microseconds.
 *
 * rings_join(), rings_leave(), rings_send() and rings_kill() only queue, and
 * rings_run() does the work.  Callbacks may call those four and the getters.
 */

#ifndef RINGS_H
#define RINGS_H

#include "base/buf.h"

#define RING_NODES_MAX		64
#define RING_NAME_MAX		128		/* bytes of a group's name */
#define RING_LOCAL_MAX		256		/* memberships of one node */
#define RING_MSG_MAX		(1u << 20)	/* bytes of one message */
#define RING_REASON_MAX		255		/* bytes of a kill's reason */
#define RING_BACKPRESSURE	(4u << 20)	/* queued bytes; off at half */
#define RING_QUEUE_MAX		(16u << 20)	/* queued bytes */
#define RING_NUMBER_MAX		(UINT64_C(1) << 62)
#define RING_GATHER_US		1000000		/* a wait for gateways */

/* Any bytes.  Those after len are ignored. */
struct ring_name {
	uint32_t	 len;
	uint8_t		 bytes[RING_NAME_MAX];
};

struct ring_member {
	struct ring_name group;
	uint32_t	 node, pid;
};

/* The values are those of cpg_reason_t. */
enum ring_reason {
	RING_JOINED = 1,
	RING_LEFT,
	RING_NODE_DOWN,
	RING_NODE_UP,
	RING_PROCESS_DOWN
};

struct ring_nodes {
	unsigned	 n;
	uint32_t	 id[RING_NODES_MAX];	/* ascending */
};

/* corosync's ring id is nodes.id[0] and number. */
struct ring {
	uint64_t	 number;
	struct ring_nodes nodes;
	bool		 quorate;
};

struct ring_message {
	struct ring_member from;	/* rings_send() ignores from.node */
	/* Set if libcpg has split a message.  Both are only passed on. */
	uint8_t		 part;
	uint32_t	 whole;
	const void	*data;
	size_t		 len;
};

struct rings_conf {
	uint32_t	 self;		/* never changes */
	uint64_t	 timeout;	/* without quorum or lease */
	unsigned	 nnodes;
	struct {
		uint32_t id, votes;
	}		 nodes[RING_NODES_MAX];
	uint32_t	 device;	/* votes that the quorum device casts */
};

/*
 * For the clients; all are required.  A new ring is reported in this order:
 * nodes, quorum, changed for RING_NODE_DOWN, changed for RING_NODE_UP, ring.
 * rings_ring() is the new ring in all of them.
 */
struct rings_ops {
	/* A node that comes from another ring may be in both lists. */
	void	(*nodes)(void *, const struct ring_nodes *joined,
		    const struct ring_nodes *left);
	/* Also called alone, when a ring gains quorum. */
	void	(*quorum)(void *);
	/* Members of one group came or went; rings_members() is up to date. */
	void	(*changed)(void *, const struct ring_member *, unsigned n,
		    enum ring_reason);
	void	(*ring)(void *);
	/* The messages of all groups, also of those without a local member. */
	void	(*message)(void *, const struct ring_message *);
	/* Clients must stop sending, or may go on; also from rings_send(). */
	void	(*backpressure)(void *, bool on);
	/* A client on that node requests that this gateway exits. */
	void	(*kill)(void *, uint32_t node, const char *reason);
};

/* For the system; all are required. */
struct rings_port {
	/* Sends a request of ipc/proto.h to the engine. */
	void	(*request)(void *, uint32_t type, uint32_t id,
		    const struct wbuf *);
	/* Closes the connection; rings_connected() reports the next one. */
	void	(*close)(void *);
	/* Keeps the number for the next rings_new(), before clients see it. */
	void	(*store)(void *, uint64_t number);
	void	(*log)(void *, bool warning, const char *line);
};

enum rings_state {
	RINGS_ALONE,	/* a ring of one, outside the gateways' group */
	RINGS_FORMING,	/* the group has changed; requests are queued */
	RINGS_COMPLETE
};

struct rings_status {
	enum rings_state state;
	size_t		 queued;	/* bytes that are not delivered yet */
	unsigned	 members;	/* of this node, as requested */
	uint64_t	 invalid;	/* messages that were dropped */
};

struct rings;

/* stored: from port->store(), or 0.  NULL: out of memory. */
struct rings *rings_new(const struct rings_conf *, uint64_t stored,
	    const struct rings_ops *, void *ops_arg, const struct rings_port *,
	    void *port_arg);
void	 rings_free(struct rings *);
void	 rings_configure(struct rings *, const struct rings_conf *);

/* A new connection to the engine, each message from it, and its loss. */
void	 rings_connected(struct rings *, uint32_t pid);
void	 rings_input(struct rings *, uint64_t now, uint32_t type, uint32_t id,
	    const void *data, size_t len);
void	 rings_disconnected(struct rings *, const char *why);

/*
 * For a clean stop.  Returns false until the other gateways know of it, or
 * cannot be told.
 */
bool	 rings_stop(struct rings *);

/* Call it after any other call, and at the time that it returns. */
uint64_t rings_run(struct rings *, uint64_t now);

/*
 * Each returns 0 or an error number.  A successful rings_join() needs one
 * rings_leave(), which is never refused.  ENOSPC: RING_LOCAL_MAX is reached;
 * EMSGSIZE: RING_MSG_MAX; EAGAIN: RING_QUEUE_MAX.
 */
int	 rings_join(struct rings *, const struct ring_name *, uint32_t pid);
void	 rings_leave(struct rings *, const struct ring_name *, uint32_t pid,
	    enum ring_reason);	/* RING_LEFT or RING_PROCESS_DOWN */
int	 rings_send(struct rings *, const struct ring_message *);
/* ENOENT: the node is not in the ring.  A long reason is truncated. */
int	 rings_kill(struct rings *, uint32_t node, const char *reason);

const struct ring *rings_ring(const struct rings *);
/* The engine's view, also without quorum. */
const struct ring_nodes *rings_get_view(const struct rings *);
/*
 * The members of a group, or with NULL of all groups, sorted by group, node and
 * pid.  They are valid until the next rings_input() or rings_run().  A group
 * may have more than the 128 members that libcpg accepts.
 */
unsigned rings_members(const struct rings *, const struct ring_name *,
	    const struct ring_member **);
void	 rings_status(const struct rings *, struct rings_status *);
bool	 ring_has(const struct ring_nodes *, uint32_t node);
int	 ring_name_cmp(const struct ring_name *, const struct ring_name *);

#endif /* RINGS_H */
