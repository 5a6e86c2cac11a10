/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The engine's side of the qdevice process: a request goes there, and comes
 * back answered once, also when the process is not there, ends meanwhile, or hangs
 * with its disk.
 */

#ifndef QDEVICE_LINK_H
#define QDEVICE_LINK_H

#include "core/common/event.h"
#include "core/node/node.h"
#include "base/loop.h"
#include "ipc/writes.h"

struct qdevice_link;

/* input is called with each EV_QDEVICE, EV_CARRIER and EV_FENCE_TESTED, from
   the loop only.  writes: the notes of this machine's mounts, or NULL. */
struct qdevice_link *qdevice_link_new(struct loop *,
	    void (*input)(struct event *), const struct writes_page *writes);
/* The process is new; fd is consumed.  -1: there is none. */
void	 qdevice_link_peer(struct qdevice_link *, int fd);
/* ACT_QDEVICE, one at a time. */
void	 qdevice_link_request(struct qdevice_link *, const struct action *);

/*
 * ACT_FENCE_START or ACT_FENCE_TEST, if its device has the driver disk; else false.
 * late: this was decided so long ago that it fails.
 */
bool	 qdevice_link_fence(struct qdevice_link *, const struct conf *,
	    const struct node *, const struct action *, bool late);
/* Tells the process of each primary view; as often as one likes. */
void	 qdevice_link_view(struct qdevice_link *, const struct node *);
/*
 * Asks for the carrier if the view has peers, and the last datagram arrived at
 * heard_at, long enough ago for the answer to precede their loss.
 */
void	 qdevice_link_carrier(struct qdevice_link *, const struct conf *,
	    uint16_t self, uint64_t heard_at, uint64_t now);

#endif /* QDEVICE_LINK_H */
