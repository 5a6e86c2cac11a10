/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * How the modules of one node talk.  Modules never call each other: each is
 * given notes and appends notes to the node's bus; node.c pops them one by
 * one, in order, and hands each to its receivers in one fixed order, until
 * none is left.  That router is the page to read first.
 *
 * clusterd-protocol(7), sections 5.1 and 8.1.
 */

#ifndef CORE_BUS_H
#define CORE_BUS_H

#include "base/buf.h"
#include "event.h"

/* Channels of the reliable streams between two nodes. */
enum chan {
	CHAN_MEMBER = 1, CHAN_ORDER, CHAN_DLM, CHAN_CLIENT,
	CHAN_PACE,	/* only where the view has FEATURE_PACE */
	CHAN_REVISE,	/* only where the session has FEATURE_REVISE */
	CHAN_MAX
};

/* Users of the total order; the first byte of each ordered message. */
enum service {
	SVC_FENCE = 1, SVC_LSPACE, SVC_GROUP, SVC_EVENT, SVC_LEVEL,
	SVC_BARRIER, SVC_KV, SVC_QUORUM, SVC_KEYS, SVC_MAX
};
/* A bit for each that has a snapshot for joiners. */
#define SVC_SNAPS (((1u << SVC_MAX) - 2) & ~(1u << SVC_QUORUM))

enum note_type {
	/* link/stream -> member: node, inc; data = reason for DOWN, GONE */
	NOTE_PEER_UP = 1,	/* a session with this incarnation stands; seq: its
				   features */
	NOTE_PEER_DOWN,		/* silent on every link, or its session broke;
				   code 1: its engine has ended, and its
				   daemon starts another */
	NOTE_PEER_GONE,		/* proof: it said goodbye (code 1), or a newer
				   incarnation of it was seen (code 0) */
	/* link -> member: node; ok: its engine runs again, or else it does not
	   any more, although its machine answers */
	NOTE_PEER_RUNS,
	/* member -> client: the quorum device has chosen other nodes */
	NOTE_OUTVOTED,
	/* link -> member: node; code: enum peer_quality */
	NOTE_PEER_QUALITY,
	/* member -> link: node; seq: the provider lists it until then; 0: it does
	   not; code: timeout_ms of its report */
	NOTE_PEER_LISTED,
	/* link -> member: node; ok: it is silent, and keeps its session because it
	   is listed; or else it is heard again */
	NOTE_PEER_AWAITED,
	/* link -> fencing: node, ok: something of its machine comes, be it its
	   beat process, or nothing does any more; code 1, of removal: the node is not
	   configured; code 2: a later incarnation answers, and gets its session
	   when the present one has timed out */
	NOTE_PEER_HEARD,
	/* link -> removal: node is not configured, and has sent a datagram */
	NOTE_STRANGER,
	/* link -> removal: node; ref = const struct wire_removed, which it sent */
	NOTE_REMOVED,
	/* stream -> owner of chan: node, inc, chan, data */
	NOTE_MESSAGE,
	/* any -> stream: node, chan, data; dropped when there is no session */
	NOTE_SEND,
	/* any -> link: node, data = why (text): drop the session, start a new
	   one; it ends with that reason on our side */
	NOTE_PEER_RESET,

	/* member -> lease, quorum, fencing, order: the old view ends, sends in
	   it stop */
	NOTE_WEDGE,
	/* order -> member: reply to NOTE_WEDGE, data = the flush state */
	NOTE_FLUSHED,
	/* member -> order: the old view ends at seq (ragged trim); data =
	   messages fetched for us; code: enum trim; ok: we share its past */
	NOTE_TRIM,
	/* order -> member: reply to NOTE_TRIM, code as there; with TRIM_DELIVER
	   every delivery has been said */
	NOTE_TRIMMED,
	/* member -> lease: ref = const struct view; seq: its epoch: we are about
	   to be READY for it */
	NOTE_VOUCH,
	/* lease -> member: seq as there: whoever it leaves out can rely on us
	   no more */
	NOTE_CLEAR,
	/* member -> all, in the order of node.c: ref = const struct view */
	NOTE_VIEW,
	/* quorum -> all: ok; seq = view epoch: this view is (not) primary */
	NOTE_QUORUM,
	/* lease -> all: ok; seq = view epoch: from now on our primary view may
	   (not) be believed to be the only one; not so at each NOTE_VIEW */
	NOTE_LEASE,

	/* service -> order: service, data: put this into the total order */
	NOTE_ORDER,
	/* order -> service: service, node, inc, seq, data: the same sequence
	   on every member of a primary view */
	NOTE_ORDERED,
	/* order -> services of the leader: give your state for joiners */
	NOTE_SNAP_WANT,
	/* service -> order: service, data */
	NOTE_SNAP,
	/* order -> service of a joiner: service, data: replace your state */
	NOTE_SNAP_LOAD,
	/* order -> all: every member of this view has the same state now */
	NOTE_SYNCED,

	/* fencing -> lspace: node, inc is fenced (or proved harmless), in the
	   total order; code: enum evidence.  Another one may follow EVID_FABRIC */
	NOTE_FENCED,
	/* fencing -> member: a device runs against node, inc; seq: admit no later
	   incarnation before then; 0: the attempt is over */
	NOTE_FENCE_RUNS,
	/* unfence -> lspace: this node may write to the shared disks */
	NOTE_UNFENCED,
	/* fencing -> history: data = struct fence_record: a fence has come to its end */
	NOTE_FENCE_OVER,
	/* lspace -> dlm: ref = const struct ls_event */
	NOTE_LS,
	/* dlm -> lspace: lsid, epoch(seq), code = stage done here, or LS_RESTART */
	NOTE_LS_STAGE,
	/* dlm -> lspace: lsid; ok: this node has persistent locks there, or else it
	   has none any more; code: none of them binds the machine */
	NOTE_LS_BOUND,

	/* client.c -> module: client, msgtype, msgid, data (rights checked); uid, pid;
	   ok: an administrator asks; M_LS_JOIN, M_LS_OPTIONS: code = process of the mount
	   that this client is, or 0; ref = seq group ids (uint32_t), the primary first */
	NOTE_REQUEST,
	/* client.c -> all: client has gone; ok: its locks stay until lspace says
	   more, because it is a mount, or (code 1) a program that may still act
	   on them; seq 1: it was closed, and may not know yet */
	NOTE_CLIENT_GONE,
	/* client.c -> lspace: client, code = process: that of a mount ended; or
	   0: a program that was closed relies on no lock any more */
	NOTE_MOUNT_ENDED,
	/* member -> node: what must be durable has changed */
	NOTE_STORE,
	/* member -> node: seq = number, data = uuid and our block to be written
	   to the quorum device, or none: then read all blocks */
	NOTE_QDEVICE,
	/* node -> member: seq as there; ok: data = all blocks, else why not */
	NOTE_QDEVICE_DONE,
	/* node -> member: what the configuration says of quorum has changed;
	   ok: the quorum device, too */
	NOTE_CONF,
	/* fencing -> node: the order asks this node to leave; data = why.
	   The shell stops the mounts first: whoever uses a lock has to be
	   gone before the lock is given up. */
	NOTE_LEAVE,
	/* any -> node: we cannot go on as this incarnation; data = why; inc:
	   the next one must be later than this */
	NOTE_DIE,
	/* revise -> node: ref = const struct conf, to be gone by from here on; NULL:
	   all members of the view go by the last one */
	NOTE_REVISE,
	/* revise -> member: who can be in a view with us has changed */
	NOTE_FITS,
	/* quorum -> member: ref = const struct vote_wish, in the total order */
	NOTE_VOTE_WISH,
	/* keys -> link: ref = const struct keys_status */
	NOTE_KEYS,
	/* any -> event ring and log: code = enum ev_level, data = text;
	   kind in msgtype (enum ev_kind) */
	NOTE_EVENT
};

/* The best path to a peer, in both directions; link_quality.c. */
enum peer_quality {
	QUALITY_SILENT = 0,
	QUALITY_POOR,	/* it loses or delays too much to work over it */
	QUALITY_FAIR,
	QUALITY_CLEAN
};

enum ev_kind {
	EVK_NODE = 1, EVK_LINK, EVK_VIEW, EVK_QUORUM, EVK_FENCE,
	EVK_LOCKSPACE, EVK_GROUP, EVK_FS, EVK_CLIENT, EVK_REJECT, EVK_KEY
};

/* Why a lost incarnation can do no more harm; the numbers are sent. */
enum evidence {
	EVID_POWER = 1,		/* a device switched it off and verified */
	EVID_AGENT,		/* a device said so, unverified */
	EVID_REJOIN,		/* a newer incarnation came back clean */
	EVID_MANUAL,		/* the operator confirmed */
	EVID_HARMLESS,		/* it never held anything shared */
	/* Only where the view has FEATURE_EVIDENCE. */
	EVID_FABRIC,		/* it was cut off from the shared disks */
	EVID_QUIET,		/* its parent ended all that could write */
	EVID_WATCHDOG		/* its own watchdog has reset the machine */
};

enum trim {
	TRIM_HOLD = 1,	/* take what we miss, so that it cannot be lost */
	TRIM_DELIVER	/* ... and deliver it: the view is agreed */
};

struct note {
	STAILQ_ENTRY(note)	 entry;
	enum note_type		 type;
	uint16_t		 node;
	uint64_t		 inc;
	enum chan		 chan;
	enum service		 service;
	int			 code;
	bool			 ok;
	uint64_t		 seq;
	uint32_t		 lsid;
	uint64_t		 client;
	uint32_t		 msgtype, msgid;
	uint32_t		 uid, pid;
	const void		*ref;	/* owned by the sender, valid while routed */
	size_t			 len;
	uint8_t			 data[];
};

STAILQ_HEAD(note_list, note);

struct fanout;
struct rng;

/*
 * What one step may do of what can wait for the next: about so many
 * microseconds, counted by what is done.  A message costs 2, and 1 for each KiB:
 * the kernel copies it into new memory.
 */
#define WORK_STEP	4000

/* Given to every module function: where notes and actions go, and the time. */
struct bus {
	struct note_list	 notes;
	struct note_list	 next;	/* they come before the others */
	unsigned		 n;
	struct actions		*out;	/* actions of the running step */
	uint64_t		 now;	/* of the running step, us */
	uint64_t		 wall;
	struct rng		*rng;	/* the node's only randomness */
	struct fanout		*fanout;	/* of the node; NULL: nobody listens */
	unsigned		 work;	/* done in the running step */
};

void	 bus_init(struct bus *);
void	 bus_clear(struct bus *);
/* Appends a note with a copy of data; the caller fills in other fields. */
struct note *bus_note(struct bus *, enum note_type, const void *data,
	    size_t len);
/* The same, before all that waits already: what one ordered message leads to in
   several modules is over when the next one comes, however many came at once. */
struct note *bus_note_next(struct bus *, enum note_type);
struct note *bus_take(struct bus *);	/* first, or NULL; free() it */
/* A NOTE_EVENT with formatted text: "subject: what happened, because ...". */
void	 bus_event(struct bus *, enum ev_kind, enum ev_level, const char *fmt,
	    ...) PRINTF_LIKE(4, 5);
static inline void
bus_work(struct bus *b, size_t units)
{
	b->work += (unsigned)units;
}

/* What can wait has to. */
static inline bool
bus_tired(const struct bus *b)
{
	return b->work >= WORK_STEP;
}

/* An ACT_CLIENT_SEND; behind what the client still waits for (fanout.h). */
void	 bus_client_send(struct bus *, uint64_t client, uint32_t msgtype,
	    uint32_t msgid, const struct wbuf *);
/* The same at once, with bytes that others are sent, too: id, and they. */
void	 bus_client_share(struct bus *, uint64_t client, uint32_t msgtype,
	    uint32_t id, struct share *);
/* ... and without an id before them. */
void	 bus_client_body(struct bus *, uint64_t client, uint32_t msgtype,
	    uint32_t msgid, struct share *);
/* M_RESULT to a client: error 0 or errno, and a sentence. */
void	 bus_client_result(struct bus *, uint64_t client, uint32_t msgid,
	    int error, const char *fmt, ...) PRINTF_LIKE(5, 6);

/* refuse.c: a request that no module sees; what it began or ended is over. */
struct refused {
	uint64_t	 client;
	uint32_t	 type, id;
	const uint8_t	*data;
	size_t		 len;
};

void	 bus_client_refuse(struct bus *, const struct refused *, int error,
	    const char *why);

#endif /* CORE_BUS_H */
