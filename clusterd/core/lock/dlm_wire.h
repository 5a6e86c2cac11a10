/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The lock manager's messages between nodes as bytes.  Every message names
 * the lockspace and its epoch; a lock is named by the id its holder's node
 * gave it, and an operation on it by a sequence number of that lock.
 */

#ifndef CORE_DLM_WIRE_H
#define CORE_DLM_WIRE_H

#include "base/buf.h"

#define DLM_NAME_MAX	64	/* bytes of a resource name */
#define DLM_LVB_MAX	32	/* bytes of a value block */
#define DLM_BATCH	(32 * 1024)	/* a recovery message is sent above it */
#define DLM_WIRE_MAX	(64 * 1024)	/* no message of ours is longer */

enum dlm_msg_type {
	DM_REQUEST = 1,	/* holder -> master: a new lock */
	DM_LOOKUP,	/* holder -> directory: the same, master not known */
	DM_FORWARD,	/* directory -> master: a lookup for node */
	DM_BOUNCE,	/* master -> directory: not mine (any more) */
	DM_CONVERT,	/* holder -> master */
	DM_UNLOCK,	/* holder -> master */
	DM_CANCEL,	/* holder -> master: stop operation seq */
	DM_REPLY,	/* master -> holder: what became of operation seq */
	DM_BAST,	/* master -> holder: mode is wanted by another */
	DM_MASTER,	/* directory -> holder: you are the master of name */
	DM_REMOVE,	/* master -> directory: name is no more */
	/* recovery */
	DM_NAMES,	/* master -> directory: batch of names */
	DM_LOCKS,	/* holder -> new master: batch of locks */
	DM_END,		/* to every member: stage mode is over here, after
			   seq batches to you */
	DM_LEFT,	/* master that leaves -> holder: batch seq of locks, and
			   the values it knew last; mode CR: that was all */
	/* FEATURE_EARLY */
	DM_CLAIM,	/* keeper -> second keeper: I will master name; id */
	DM_NOTED,	/* second keeper -> keeper: claim id is on record */
	/* FEATURE_DEADLOCK */
	DM_SEARCH,	/* of no lockspace: see enum search_kind */
	DM_MAX
};

/* The messages of a recovery's stages; others wait until the lockspace runs. */
#define DM_OF_STAGE(type)	((type) >= DM_NAMES && (type) <= DM_END)

/* In the flags of a lock's record: its value is the resource's last one; */
#define DLM_LAST	0x80000000u
/* it is being unlocked, and the master that left said nothing of it. */
#define DLM_UNTOLD	0x40000000u
/* With FEATURE_AGREE: it is a request, and its holder will send it again. */
#define DLM_RETURNS	0x20000000u

/* What became of an operation. */
enum dlm_status {
	DST_GRANTED = 0,
	DST_QUEUED,		/* not the end: a second reply follows */
	DST_AGAIN,
	DST_DEADLOCK,
	DST_CANCELED,
	DST_UNLOCKED,
	DST_NOLOCK,		/* master knows no such lock */
	DST_RETRY,		/* not the master: look it up again */
	DST_LOST,		/* it depends on an absent member; not queued */
	DST_MAX
};

/*
 * A DM_SEARCH has lockspace 0 and the epoch of the coordinator's view, then
 * u8 kind, u32 number of the search, and the fields below.  REF is u32 lsid;
 * u64 the lockspace's epoch; u64 id; u32 seq.  A mode travels as mode + 1.
 */
enum search_kind {
	SK_WAKE = 1,	/* - : an owner of this node has an old wait */
	SK_ASK_NAMES,	/* u8 from the beginning */
	SK_NAMES,	/* u8 more follow; n x { u32 lsid; u16 master; name } */
	SK_ASK_QUEUES,	/* n x { u32 lsid; name } */
	SK_QUEUES,	/* for the first of those: { u64 epoch; u8 locks are left
			   out; u16 n; n x { u16 node; u64 id; u32 seq; u8 granted;
			   u8 requested; u32 flags } }, the queues first, in order */
	SK_ASK_OWNERS,	/* n x { REF; u8 granted; u8 requested } */
	SK_OWNERS,	/* for each: { u8 OWNER_*; u64 owner; u64 client;
			   u64 us: age of the wait } */
	SK_VICTIM	/* REF; str cycle */
};

#define OWNER_SAME	0x01	/* the lock is as its master reported it */
#define OWNER_WAITS	0x02	/* its owner waits for the request */
#define OWNER_HOLDS	0x04	/* its owner keeps the granted mode meanwhile */

struct dlm_msg {
	enum dlm_msg_type type;
	uint32_t	 lsid;
	uint64_t	 epoch;
	uint16_t	 node;		/* FORWARD, BOUNCE: the holder's */
	uint64_t	 id;
	uint32_t	 seq;
	uint8_t		 status;	/* REPLY */
	int8_t		 mode;
	uint8_t		 sbflags;	/* REPLY, DM_LOCKS */
	uint32_t	 flags;		/* enum dlm_flag */
	uint32_t	 lvbseq;
	bool		 haslvb;
	uint8_t		 lvb[DLM_LVB_MAX];
	const uint8_t	*name;		/* inside the message */
	uint8_t		 namelen;
};

/* Appends a whole message. */
void	 dlm_wire_put(struct wbuf *, const struct dlm_msg *);
/*
 * Reads one.  NAMES and LOCKS are read up to their records; these follow
 * with dlm_wire_name() and dlm_wire_lock() until rbuf_left() is 0.
 */
bool	 dlm_wire_get(struct rbuf *, struct dlm_msg *);
void	 dlm_wire_put_name(struct wbuf *, const uint8_t *name, size_t len);
bool	 dlm_wire_name(struct rbuf *, struct dlm_msg *);
void	 dlm_wire_put_lock(struct wbuf *, const struct dlm_msg *);
bool	 dlm_wire_lock(struct rbuf *, struct dlm_msg *);

#endif /* CORE_DLM_WIRE_H */
