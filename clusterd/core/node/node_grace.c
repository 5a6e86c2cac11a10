/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Leases for clients.  A client learns here how long it may rely on what it
 * owns (lease.c); a lost client's entries are released after that time
 * (kv_grace.c).
 */

#include "ipc/proto.h"
#include "node_internal.h"

/* Is a fence of this incarnation, or with node 0 any fence, pending? */
static bool
is_fence_pending(const struct node *n, uint16_t node, uint64_t inc)
{
	struct fencing_info fi;
	unsigned i;

	for (i = 0; fencing_info(n->fencing, i, &fi); i++) {
		if (fi.state != FS_DONE &&
		    (node == 0 || (fi.node == node && fi.inc == inc)))
			return true;
	}
	return false;
}

static bool
is_owner_awaited(const void *arg, const struct svc_client *owner)
{
	return is_fence_pending(arg, owner->node, owner->inc);
}

void
node_grant_lease(struct node *n, const struct note *request)
{
	struct lease_msg lw;
	struct wbuf w;

	lease_delegate(n->lease, n->bus.now, is_fence_pending(n, 0, 0), &lw);
	lease_msg_put(&w, &lw);
	bus_client_send(&n->bus, request->client, M_LEASE, request->msgid, &w);
	wbuf_free(&w);
}

void
node_grace_expire(struct node *n)
{
	kv_grace_expire(n->svc[SVC_KV], lease_wait(n->conf), is_owner_awaited,
	    n, &n->bus);
}

uint64_t
node_grace_deadline(const struct node *n)
{
	return kv_grace_deadline(n->svc[SVC_KV], lease_wait(n->conf));
}
