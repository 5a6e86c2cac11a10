/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The state of clusterd-corosync.  The gateway sends it to the parent, and the
 * parent passes it to the engine, which shows it.
 */

#ifndef GATEWAY_STATUS_H
#define GATEWAY_STATUS_H

#include "base/buf.h"

#define GATEWAY_PROGRAM	"clusterd-corosync"	/* in clusterd's folder */
#define GATEWAY_INSTALL \
	"install the headers of libqb, then build and install clusterd again"

/* The command by which corosync.service starts and stops the gateway. */
#define GATEWAY_UNIT	"gateway-unit"

/* Exit statuses. */
#define GATEWAY_EXIT_BUSY	69	/* another program has a socket */
#define GATEWAY_EXIT_ASKED	75	/* a client has requested the exit */

enum gateway_phase {
	GATEWAY_DOWN = 0,	/* no process, or it cannot listen; see why */
	GATEWAY_ALONE,		/* a ring of one, without the engine */
	GATEWAY_FORMING,	/* waits for other gateways, or for quorum */
	GATEWAY_RING,		/* the ring is complete */
	GATEWAY_OFF,		/* corosync.service is stopped */
	GATEWAY_PHASES
};

struct gateway_status {
	enum gateway_phase phase;
	bool		 quorate;	/* as reported to its clients */
	uint64_t	 ring;		/* the number of the last ring */
	uint16_t	 nodes;		/* in that ring */
	uint32_t	 clients;	/* connections to the five sockets */
	uint32_t	 members;	/* of CPG groups, on this node */
	char		 why[200];	/* of GATEWAY_DOWN: cause and remedy */
};

#define GATEWAY_STATUS_MAX 256		/* bytes, encoded */

void	 gateway_status_put(struct wbuf *, const struct gateway_status *);
/* False: malformed; the structure is unchanged. */
bool	 gateway_status_get(const void *, size_t, struct gateway_status *);
/* True if more than the counts of clients and members differs. */
bool	 gateway_status_changed(const struct gateway_status *,
	    const struct gateway_status *);

#endif /* GATEWAY_STATUS_H */
