/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* M_LS_PURGE and M_LS_RELEASE, which concern both lspace and dlm. */

#include <errno.h>

#include "core/lock/dlm_orphan.h"
#include "ipc/proto.h"
#include "node_internal.h"

static uint64_t
purge_orphans(struct node *n, const struct ls_info *ls, uint32_t pid,
    const struct note *note)
{
	uint64_t count = orphan_purge(n->dlm, ls->lsid, pid, &n->bus);

	if (count > 0)
		bus_event(&n->bus, EVK_LOCKSPACE, EVL_INFO,
		    "lockspace %s: %llu orphan%s unlocked, because process %u "
		    "of user %u asked for a purge",
		    ls->name, (unsigned long long)count, count == 1 ? "" : "s",
		    note->pid, note->uid);
	return count;
}

/* Even a forced release takes no lock from a program that still runs. */
static void
release_lockspace(struct node *n, const struct ls_info *ls, bool force,
    const struct note *note)
{
	struct orphan_counts c;

	orphan_count(n->dlm, ls->lsid, &c);
	if (ls->kept == 0 && c.persistent == 0) {
		bus_client_result(&n->bus, note->client, note->msgid, ENOENT,
		    "lockspace %s is not kept on this node; see: lockspaces",
		    ls->name);
		return;
	}
	if (ls->kept <= 1 && !force && c.live + c.orphans > 0) {
		bus_client_result(&n->bus, note->client, note->msgid, EBUSY,
		    "lockspace %s was not released, because this node has "
		    "locks in it: unlock or purge them; see: locks",
		    ls->name);
		return;
	}
	if (ls->kept <= 1)
		(void)purge_orphans(n, ls, 0, note);
	lspace_release(n->lspace, ls->lsid, &n->bus);
	bus_client_result(&n->bus, note->client, note->msgid, 0,
	    "lockspace %s is released%s", ls->name,
	    ls->kept > 1 ? " once, and is still kept" : "");
}

static bool
find_joined(const struct node *n, const char *name, struct ls_info *ls)
{
	for (unsigned i = 0; lspace_info(n->lspace, i, ls); i++)
		if (strcmp(ls->name, name) == 0)
			return ls->joined;
	return false;
}

void
node_orphans_request(struct node *n, const struct note *note)
{
	char name[LS_NAME_MAX + 1];
	struct ls_info ls;
	struct rbuf r;
	uint64_t count;
	uint32_t number;

	rbuf_init(&r, note->data, note->len);
	number = rbuf_u32(&r);
	rbuf_str(&r, name, sizeof(name));
	if (!rbuf_done(&r)) {
		bus_client_result(&n->bus, note->client, note->msgid, EINVAL,
		    "lockspace: malformed request");
	} else if (!find_joined(n, name, &ls)) {
		bus_client_result(&n->bus, note->client, note->msgid, ENOENT,
		    "this node is in no lockspace \"%s\"; see: lockspaces",
		    name);
	} else if (note->msgtype == M_LS_RELEASE) {
		release_lockspace(n, &ls, number != 0, note);
	} else {
		count = purge_orphans(n, &ls, number, note);
		bus_client_result(&n->bus, note->client, note->msgid, 0,
		    "%llu orphan%s purged from lockspace %s on this node",
		    (unsigned long long)count, count == 1 ? "" : "s", name);
	}
}
