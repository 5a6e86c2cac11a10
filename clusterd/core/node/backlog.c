/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What all programs of this node together may have waiting: each has a quota of
 * its own, which ends with its connection, while what it said goes on waiting
 * for a quorum, or for a peer.
 *
 *   BL1	with BACKLOG_MAX bytes of ours without a position in the order no
 *	request adds to them, but those of groups that are joined, whose quota
 *	lasts;
 *   BL2	with BACKLOG_MAX bytes under way to a peer no datagram of a program
 *	is taken;
 *   BL3	when the engine's memory runs out, what would take more of it is refused,
 *	first to programs, then to mounts.
 *
 * clusterd-protocol(7), section 8.1.
 */

#include <errno.h>
#include <stdio.h>

#include "ipc/proto.h"
#include "node_internal.h"

#define BACKLOG_MAX (8 * 1024 * 1024)

static bool
is_ordered(uint32_t type)
{
	switch (type) {
	case M_GROUP_JOIN:
	case M_EVENT_PUBLISH:
	case M_LEVEL_REGISTER:
	case M_BARRIER_ENTER:
	case M_KV_PUT:
	case M_KV_DELETE:
	case M_LS_JOIN:
		return true;
	default:
		return false;
	}
}

static bool
is_mount(const struct node *n, uint64_t client)
{
	const struct client_mount *m;
	unsigned i, count = client_mounts(n->client, &m);

	for (i = 0; i < count; i++) {
		if (m[i].client == client)
			return true;
	}
	return false;
}

static void
refuse(struct node *n, const struct note *note, int error, const char *why)
{
	const struct refused q = { note->client, note->msgtype, note->msgid,
		note->data, note->len };

	bus_client_refuse(&n->bus, &q, error, why);
}

/* BL3. */
static bool
lacks_memory(struct node *n, const struct note *note)
{
	if (n->scarce <= is_mount(n, note->client))
		return false;
	switch (note->msgtype) {
	case M_LOCK:
	case M_EVENT_SUBSCRIBE:
	case M_KV_WATCH:
		refuse(n, note, ENOMEM,
		    "most of the memory that clusterd may have is in use");
		return true;
	default:
		return false;
	}
}

bool
backlog_refuses(struct node *n, const struct note *note)
{
	struct order_info oi;
	size_t waits = 0;
	char why[128];

	if (n->scarce > 0 && lacks_memory(n, note))
		return true;
	if (note->msgtype == M_DGRAM_SEND)
		waits = link_queued(n->link);
	else if (is_ordered(note->msgtype)) {
		order_get(n->order, &oi);
		waits = oi.waiting;
	}
	if (waits <= BACKLOG_MAX)
		return false;
	snprintf(why, sizeof(why),
	    "too much data from this node's programs is waiting: %zu bytes",
	    waits);
	refuse(n, note, EAGAIN, why);
	return true;
}
