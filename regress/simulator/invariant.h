/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The rules that the oracles watch.  A failure prints the number and name. */

#ifndef SIM_INVARIANT_H
#define SIM_INVARIANT_H

enum invariant {
	INV_ASSERT = 0,		/* an assertion of the core itself */
	INV_VIEW_AGREE,		/* same view id: same members */
	INV_VIEW_ORDER,		/* epochs of a node grow; it is in its views */
	INV_PRIMARY_QUORUM,	/* a primary view holds a majority of votes */
	INV_PRIMARY_ONE,	/* one primary view at a time; see chk_view.c */
	INV_GROUP_ORDER,	/* one sequence of views and messages for all */
	INV_GROUP_SAFE,		/* ... of what is safe, also of those who die */
	INV_GROUP_FIFO,		/* each message once, in its sender's order */
	INV_LOCK_EXCLUDE,	/* no two incompatible locks at once */
	INV_LOCK_VALUE, /* a value block that is valid is the last one */
	INV_LOCK_ANSWER, /* each request has one answer, and a fitting one */
	INV_SLOTS, /* members of a lockspace have slots of their own */
	INV_FENCE_FIRST,	/* a node is recovered only when it is dead */
	INV_FENCE_QUORUM, /* only a primary view fences, and outsiders only */
	INV_NONCE,		/* no nonce is used twice */
	INV_LIVE_VIEW,		/* calm: one primary view of all, in time */
	INV_LIVE_LOCKS,		/* calm: every request is answered, in time */
	INV_LIVE_GROUPS,	/* calm: every message is delivered, in time */
	INV_VIEW_CHANGE, /* new view = old one - left + joined, with reasons */
	INV_GROUP_STATE, /* whoever takes a group's state has what all have */
	INV_SERVICE_ORDER, /* one sequence of what a service tells; chk_log.c */
	INV_LEVELS, /* stop and start level by level, on all nodes */
	INV_BARRIER,		/* a barrier opens for all of its parties */
	INV_KV, /* of several changes of one version one happens */
	INV_DGRAM, /* datagrams: in order, once, and answered truly */
	INV_LIVE_SERVICES,	/* calm: every other service answers, in time */
	INV_REFUSED, /* what is forged, foreign or replayed is refused */
	INV_GROUP_MEMBER, /* senders are members; members are in the view */
	INV_BOUND,		/* queues have bounds */
	INV_KEYS, /* members can open what members send; chk_keys.c */
	INV_NAP, /* calm: a short pause of a node changes no view */
	INV_LEASE, /* no two primary views are believed in at once */
	INV_WIRE, /* views and sessions speak what all there know */
	INV_OPTIONS, /* one set of options in a view; chk_options.c */
	INV_VIEW_ALONG, /* who goes on from a view has missed none since */
	INV_CONFIG,		/* one configuration in a view; edit.c */
	INV_JOURNAL, /* a dead mount's locks: told before given; mount.c */
	INV_QUIET, /* nothing of who is proved quiet; diskfence.c */
	INV_OUTDATED,		/* who was taken back is not ended */
	INV_BOTH,		/* of two lives not each ends the other */
	INV_REASON,		/* a fence is done, or says why not, in time */
	INV_GIVEN,		/* an order is on a majority of the disks */
	INV_RESET,		/* nothing of who counts as reset; watchdog.c */
	INV_OWNER,		/* no two programs own a key; service_own.c */
	INV_FILE_EXCLUDE,	/* locks of programs on files agree; files.c */
	INV_CUT_OFF,		/* no member loses its disks; reserve.c */
	INV_KEY,		/* no fenced life writes to them again */
	INV_KERNEL_RUNS, /* no kernels run against each other; kernel.c */
	INV_KERNEL_REPLAY,	/* ... and they know who has failed */
	INV_LIVE_EARLY,		/* before a fence, no needless wait; early.c */
	INV_SLOT_KEPT,		/* no slot vanishes unfenced */
	INV_RING_AGREE, /* same ring: same nodes, members; chk_rings.c */
	INV_RING_SAME,		/* same two rings: same deliveries */
	INV_RING_FIFO,		/* each message once, in its sender's order */
	INV_RING_ORDER,		/* the order of a gateway's callbacks */
	INV_RING_QUORUM,	/* no two quorate rings for long */
	INV_LIVE_RINGS,		/* calm: one quorate ring of all */
	INV_VICTIM,		/* EDEADLK only in a cycle; owners.c */
	INV_LIVE_CYCLE,		/* calm: no cycle of owners lasts */
	INV_ORPHAN, /* a persistent lock outlives its program; orphans.c */
	INV_RIGHTS,		/* only permitted users join a lockspace */
	INV_DIRECTORY,		/* it names every master; chk_recovery.c */
	INV_REPLICA,		/* members have the same replicated state */
	INV_HEALTHY_STAY,	/* a sick node costs no healthy one; sick.c */
	INV_HEALTHY_WORK,	/* ... and stops none for long */
	INV_NOT_SICK,		/* no other node is called sick */
	INV_WINNER,		/* the winner of a fence race stays */
	INV_STALE,		/* a node without its key does not go on */
	INV_SAVES,		/* a busy node keeps quorum; shutdown.c */
	INV_ENDS,		/* ... no daemon waits without a reason */
	INV_SPARED,		/* ... no node that had finished is fenced */
	INV_ADVICE,		/* a next step is safe to follow */
	INV_LATE_PORT,		/* an outage costs as planned; stagger.c */
	INV_OUTAGE,		/* ... also one of an array, a host or power */
	INV_PAUSE,		/* ... and guests pause as planned */
	INV_MAX
};

const char *inv_name(enum invariant);

#endif /* SIM_INVARIANT_H */
