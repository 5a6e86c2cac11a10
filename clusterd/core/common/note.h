/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The notes that the modules of one node exchange over the bus (bus.h).
 *
 * A note has addressing fields, bytes in `data', and at most one payload.  The
 * payload is named after the kind: NOTE_PEER_UP has `peer_up'.  Payloads share
 * their memory, so check the type before you read one.  A new note is zeroed.
 * The sender keeps the target of a pointer valid until the note is routed.
 */

#ifndef CORE_NOTE_H
#define CORE_NOTE_H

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

/* Each comment gives sender -> receiver, and the fields beside the payload. */
enum note_type {
	/* link -> member (node, inc): a session is established. */
	NOTE_PEER_UP = 1,
	/* link -> member (node, inc, data = reason): the peer is silent on
	   every link, or its session broke. */
	NOTE_PEER_DOWN,
	/* link -> member (node, inc, data = reason): the incarnation is
	   proved to have ended. */
	NOTE_PEER_GONE,
	/* link -> member (node): the peer's engine has stalled although its
	   machine answers, or runs again. */
	NOTE_PEER_RUNS,
	/* member -> client: the quorum device has chosen other nodes. */
	NOTE_OUTVOTED,
	/* link -> member (node): the quality of the best path has changed. */
	NOTE_PEER_QUALITY,
	/* member -> link (node): whether the provider lists the peer. */
	NOTE_PEER_LISTED,
	/* link -> member (node): a silent peer keeps its session because the
	   provider lists it, or is heard again. */
	NOTE_PEER_AWAITED,
	/* link, removal -> fencing (node): datagrams from the machine, even
	   from its beat process alone, have begun or ceased to arrive. */
	NOTE_PEER_HEARD,
	/* link -> removal (node): an unconfigured node has sent a datagram. */
	NOTE_STRANGER,
	/* link -> removal (node): the peer has sent a notice of removal. */
	NOTE_REMOVED,
	/* stream -> owner of the channel (node, inc, chan, data) */
	NOTE_MESSAGE,
	/* any -> stream (node, chan, data): dropped if there is no session. */
	NOTE_SEND,
	/* any -> link (node, data = reason): end the session with that reason
	   on our side, and start a new session. */
	NOTE_PEER_RESET,

	/* member -> lease, quorum, fencing, order: the old view ends; stop
	   sending in it. */
	NOTE_WEDGE,
	/* order -> member (data = flush state): the reply to NOTE_WEDGE. */
	NOTE_FLUSHED,
	/* member -> order (data = messages fetched for us): where the old view
	   ends (ragged trim). */
	NOTE_TRIM,
	/* order -> member: the reply to NOTE_TRIM.  With TRIM_DELIVER, the
	   reply follows all deliveries. */
	NOTE_TRIMMED,
	/* member -> lease: this node is about to be READY for a view. */
	NOTE_VOUCH,
	/* lease -> member: the reply to NOTE_VOUCH.  Nodes outside that view
	   can no longer rely on this node. */
	NOTE_CLEAR,
	/* member -> all, in the order of node_route.c: a view is installed. */
	NOTE_VIEW,
	/* quorum -> all: whether the view is primary. */
	NOTE_QUORUM,
	/* lease -> all: whether our view is certainly the only primary view.
	   Each NOTE_VIEW ends the lease. */
	NOTE_LEASE,

	/* service -> order (service, data): put this into the total order. */
	NOTE_ORDER,
	/* order -> service (service, node, inc, data): every member of a
	   primary view gets the same sequence. */
	NOTE_ORDERED,
	/* order -> services of the leader: send your state for joiners. */
	NOTE_SNAP_WANT,
	/* service -> order (service, data): the reply to NOTE_SNAP_WANT. */
	NOTE_SNAP,
	/* order -> service of a joiner (service, data): replace your state. */
	NOTE_SNAP_LOAD,
	/* order -> all: every member of the view has the same state now. */
	NOTE_SYNCED,

	/* fencing -> lspace, member (node, inc), in the total order: it is
	   fenced or harmless.  A second note may follow EVID_FABRIC. */
	NOTE_FENCED,
	/* fencing -> member (node, inc): a device runs against the node. */
	NOTE_FENCE_RUNS,
	/* unfence -> fencing, lspace: this node may write to the disks. */
	NOTE_UNFENCED,
	/* unfence -> lspace: whether a lost node may have removed our key. */
	NOTE_KEY_DOUBTED,
	/* unfence -> fencing, lspace: the volumes on whose disks we have yet to
	   register (config/conf_reservation.h). */
	NOTE_KEYS_DUE,
	/* member -> lspace: this node is a member, and not on probation. */
	NOTE_ADMITTED,
	/* fencing -> history (data = struct fence_record): a fence is over. */
	NOTE_FENCE_OVER,
	/* lspace -> plock, dlm (lsid): the lockspace changes its state. */
	NOTE_LS,
	/* dlm -> lspace (lsid): this node has finished a stage of recovery. */
	NOTE_LS_STAGE,
	/* dlm -> lspace (lsid): whether this node has persistent locks. */
	NOTE_LS_BOUND,

	/* client -> module (client, msgtype, msgid, uid, pid, data): a request
	   whose rights have been checked. */
	NOTE_REQUEST,
	/* client -> all (client): the connection has ended. */
	NOTE_CLIENT_GONE,
	/* client -> lspace (client): a mount's process has ended, or a
	   disconnected program no longer relies on its locks. */
	NOTE_MOUNT_ENDED,
	/* member -> node: the durable state has changed. */
	NOTE_STORE,
	/* member -> node (data = uuid and our block): write to the quorum
	   device.  Without data, read all blocks. */
	NOTE_QDEVICE,
	/* node -> member (data = all blocks, or the reason for a failure) */
	NOTE_QDEVICE_DONE,
	/* node -> member: the configuration of quorum has changed. */
	NOTE_CONF,
	/* fencing -> node (data = reason): this node is asked to leave.  The
	   shell stops the mounts before their locks are released. */
	NOTE_LEAVE,
	/* any -> node (inc, data = reason): this incarnation cannot continue.
	   The next incarnation must be later than inc. */
	NOTE_DIE,
	/* conf_commit -> node: a configuration takes effect. */
	NOTE_REVISE,
	/* conf_commit -> member: the set of compatible peers has changed. */
	NOTE_FITS,
	/* quorum -> member, in the total order: a request to change votes. */
	NOTE_VOTE_WISH,
	/* keys -> link: the keys to use from now on. */
	NOTE_KEYS,
	/* any -> event ring and log (data = text) */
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

enum heard_from {
	HEARD_PEER = 0,	/* a configured node */
	HEARD_STRANGER,	/* a node that is not configured */
	HEARD_SUCCESSOR	/* a later incarnation, which gets its session when
			   the present session has timed out */
};

enum order_kind { ORDER_SAFE = 0, ORDER_AGREED };

/* The stages of a lockspace's recovery. */
enum ls_stage {
	LSS_STOP = 0,	/* members changed: grants stop, messages of the old
			   epoch are dropped */
	LSS_FENCE,	/* waiting until every lost member is fenced */
	LSS_DIR,	/* directory: names of mastered resources are told */
	LSS_LOCKS,	/* locks whose master went are rebuilt */
	LSS_RUN		/* granting */
};

struct command;
struct conf;
struct keys_status;
struct ls_event;
struct view;
struct vote_wish;
struct wire_removed;

struct note_request {
	const struct command *command;	/* M_COMMAND, once it is decoded */
	bool		 admin;		/* the client is an administrator */
	/* Only with M_LS_JOIN and M_LS_OPTIONS. */
	uint32_t	 mount_pid;	/* 0: the client is no running mount */
	unsigned	 ngroups;
	const uint32_t	*groups;	/* the primary group comes first */
};

struct note_client_gone {
	bool		 keep_locks;	/* until lspace releases them */
	bool		 may_use_locks;	/* a program may still act on them */
	bool		 unaware;	/* we closed it; it may not know yet */
};

struct note_peer_listed {
	uint64_t	 until;		/* 0: not listed */
	uint32_t	 timeout_ms;	/* of the provider's report */
};

struct note_peer_heard {
	enum heard_from	 from;
	bool		 heard;		/* unused with HEARD_SUCCESSOR */
};

struct note_trim {
	uint64_t	 cut;		/* the last position of the old view */
	enum trim	 how;
	bool		 shares_past;	/* this node has that view's history */
};

/* Both are 0 when the attempt is over. */
struct note_fence_runs {
	uint64_t	 until;		/* admit no successor before */
	uint64_t	 result_by;	/* yield to no other fork before */
};

struct note_ls_stage {
	uint64_t	 epoch;
	enum ls_stage	 done;
	bool		 restart;	/* no stage: a new epoch is needed */
};

struct note_ls_bound {
	bool		 persistent;	/* this node has persistent locks */
	bool		 only_null;	/* none of them binds the machine */
};

struct note {
	STAILQ_ENTRY(note)	 entry;
	enum note_type		 type;
	uint16_t		 node;
	uint64_t		 inc;
	enum chan		 chan;
	enum service		 service;
	uint32_t		 lsid;
	uint64_t		 client;
	uint32_t		 msgtype, msgid;
	uint32_t		 uid, pid;
	union {
		/* The largest is first, so that an initializer zeroes all. */
		struct note_request			 request;
		struct note_client_gone			 client_gone;
		/* The pid is 0 for a program. */
		struct { uint32_t pid; }		 mount_ended;

		struct { uint64_t features; }		 peer_up;
		/* The engine has ended, and its daemon starts another. */
		struct { bool restarts; }		 peer_down;
		/* Without a goodbye, a newer incarnation was seen. */
		struct { bool goodbye; }		 peer_gone;
		bool					 peer_runs;
		enum peer_quality			 peer_quality;
		struct note_peer_listed			 peer_listed;
		bool					 peer_awaited;
		struct note_peer_heard			 peer_heard;
		const struct wire_removed		*removed;

		struct note_trim			 trim;
		struct { uint64_t cut; enum trim how; }	 trimmed;
		struct { const struct view *view; }	 vouch;
		struct { uint64_t epoch; }		 clear;
		const struct view			*view;
		struct { uint64_t epoch; bool primary; } quorum;
		struct { bool held; }			 lease;

		struct { enum order_kind kind; }	 order;
		struct { uint64_t pos; }		 ordered;
		struct { uint64_t epoch; }		 synced;

		struct { enum evidence evidence; }	 fenced;
		struct note_fence_runs			 fence_runs;
		bool					 key_doubted;
		uint32_t				 unkeyed;
		const struct ls_event			*ls;
		struct note_ls_stage			 ls_stage;
		struct note_ls_bound			 ls_bound;

		struct { uint32_t req; }		 qdevice;
		struct { uint32_t req; bool ok; }	 qdevice_done;
		struct { bool device_changed; }		 conf;
		/* NULL: all members of the view use the last configuration. */
		struct { const struct conf *conf; }	 revise;
		const struct vote_wish			*vote_wish;
		const struct keys_status		*keys;
		struct { enum ev_kind kind; enum ev_level level; } event;
	};
	size_t			 len;
	uint8_t			 data[];
};

#endif /* CORE_NOTE_H */
