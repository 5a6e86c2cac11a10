/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The contract between the pure core and whatever runs it (engine.c, the
 * simulator): every input of a node is a struct event, every output a struct
 * action.  node_step() takes one and appends to the other; nothing else
 * happens.  Order of actions is meaningful; after ACT_STORE the shell holds
 * back all later actions until it has given EV_STORED.
 */

#ifndef CORE_EVENT_H
#define CORE_EVENT_H

#include "base/buf.h"

struct conf;

#define EVENT_WAIT_MAX UINT64_C(10000000)	/* us */

enum event_type {
	EV_START = 1,	/* once, first */
	EV_TIMER,	/* node_deadline() has come */
	EV_PACKET,	/* link, at, data: one datagram, as received */
	EV_CLIENT_OPEN,	/* client, rights, uid, pid; data: its group ids as
			   uint32_t, the primary first */
	EV_CLIENT_DATA,	/* client, msgtype, msgid, data */
	EV_CLIENT_CLOSE, /* client, closed */
	EV_FENCE_DONE,	/* req, ok, proof, data = text */
	EV_STORED,	/* the last ACT_STORE is durable */
	EV_STOP,	/* leave cleanly, then ACT_STOPPED */
	EV_KEYS_STORED,	/* ok, data = why not: about the last ACT_KEYS */
	EV_FLUSH,	/* flush: no event follows, so send the deferred messages */
	EV_QDEVICE,	/* req, ok, data: see ACT_QDEVICE */
	EV_CONF,	/* conf: what the file says of quorum now
			   (conf_take_quorum()); if it is another quorum device,
			   requests go there from here on */
	EV_RELOAD,	/* the file is to be read again; ACT_RELOAD follows */
	EV_CONF_EDITED, /* data: struct conf_commit_file (view/conf_commit.h) */
	EV_RELOAD_ROW,	/* client, msgid, data: M_ROW: a part of the answer */
	EV_RELOADED,	/* client, msgid, ok, data = text: ACT_RELOAD is done */
	EV_VOLUME_FAULTS,	/* data: M_VOLUME_FAULTS */
	EV_COVERAGE,	/* data: M_COVERAGE */
	EV_CLIENT_ROOM,	/* client, writable; repeated after each write while the
			   socket stays full */
	EV_MOUNT_ENDED,	/* client, pid: the process of an ACT_MOUNT_PID has
			   ended, with all its writes; or data = text: why one
			   of them may still reach the disk */
	EV_LET_GO,	/* client: a program that was closed relies on no lock
			   any more */
	EV_FENCE_TESTED, /* req, ok, plug, data = text; req 0:
			    why this node cannot answer a fence request */
	EV_PAST,	/* past, data: an entry that an ACT_PAST has stored */
	EV_UNFENCED,	 /* req, ok, proof = FENCE_FABRIC if the device needs
			   it at all, data = text */
	EV_REVISE, /* client, msgid, data = u8[32] BLAKE2b of the text that it is
			   to follow, or zeros: any; text of cluster.yaml; revise;
			   M_RESULT follows */
	EV_REVISE_CHECKED, /* req; ok: the text of that ACT_REVISE_CHECK can be gone
			   by here, and is on the disk, and conf is what it says, or
			   data = why not */
	EV_GATEWAY,	/* data: M_GATEWAY_STATUS */
	EV_ALERTS,	/* data: M_ALERTS_STATUS */
	EV_MAINT,	/* data: M_MAINT */
	EV_PROVIDER,	/* data: struct provider_report, as it is in memory */
	EV_CARRIER,	/* carrier; repeated while no peer is heard, if there is
			   a quorum device */
	EV_REVISED /* revision; ok: what that ACT_REVISE said is on the disk, or
			   data = why not */
};

/* Fences are of the whole cluster, the others of one node. */
enum past_of { PAST_FENCE, PAST_EVENT, PAST_REMOVED, PAST_OF };

struct event {
	enum event_type	 type;
	/*
	 * Others follow at once, then EV_FLUSH: what goes to other nodes may
	 * be put off until then, so that it shares datagrams.
	 */
	bool		 more;
	uint64_t	 now;		/* us, monotonic incl. suspend; never falls */
	uint64_t	 wall;		/* us since 1970, for display only */
	/*
	 * When the datagram came to this machine, by the clock of now and not
	 * after it; it may have waited for us since.  0: unknown.  One that
	 * is after now, or before it by more than EVENT_WAIT_MAX, is not
	 * believed; both count as now.
	 */
	uint64_t	 at;
	unsigned	 link;
	uint64_t	 client;	/* the shell's number, never reused */
	unsigned	 rights;	/* RIGHT_*, proto.h */
	uint32_t	 uid, pid;
	uint32_t	 msgtype, msgid;
	uint32_t	 req;		/* the action that this event answers */
	bool		 ok;		/* that action has succeeded */
	bool		 mute;		/* actions wait for EV_STORED */
	uint8_t		 proof;		/* enum fence_proof */
	uint8_t		 plug;		/* enum fence_plug */
	bool		 writable;	/* the client's socket takes more data */
	bool		 carrier;	/* some link has a carrier */
	enum past_of	 past;
	uint32_t	 revision;	/* the number of a configuration */
	const uint8_t	*data;		/* valid during the step */
	size_t		 len;
	const struct conf *conf; /* the same; that of EV_REVISE_CHECKED until
					   ACT_REVISE_DROP or, from ACT_REVISE on,
					   until there is another one in force */
	struct {
		bool	 slow;		/* hold the order back until the next flush */
		uint8_t	 scarce;	/* 1: programs get no more memory; 2: nor mounts */
		uint64_t stall;		/* us: the longest time since the last flush
					   in which the links were not read */
	}		 flush;
	struct {
		bool	 held;		/* its locks stay until EV_LET_GO */
		bool	 unaware;	/* we closed, and it may not have noticed */
	}		 closed;
	/* The pointers may be NULL; see config/conf_signature.h. */
	struct {
		bool	 apply;		/* false: the members only check the text */
		const uint8_t *sig, *meaning;
		const char *file, *advice; /* for members that need a copy */
	}		 revise;
};

enum action_type {
	ACT_SEND = 1,	/* node, link, data: one datagram; code: 0 or SEND_BACK */
	ACT_CLIENT_SEND, /* client, msgtype, msgid, data */
	ACT_CLIENT_CLOSE, /* client, data = reason: if it has asked for a
			     lockspace, and is no mount, EV_LET_GO follows */
	ACT_CLIENT_WAIT, /* client, timeout_us: what it says to many programs
			    goes on slowly for so long, if not for longer */
	ACT_STORE,	/* data: replace the durable state */
	ACT_KEYS,	/* data (keyring.h): replace the key file, and give
			   EV_KEYS_STORED; nothing is held back for it; one at
			   a time */
	ACT_FENCE_START, /* req, node, device, timeout_us; code: enum
			    fence_action; fail_time; life: of the victim;
			    outvoted */
	ACT_FENCE_CANCEL, /* req */
	ACT_EVENT,	/* data: a line for the log; code: enum ev_level */
	ACT_MOUNT_PID,	/* client, pid, data = fs NUL dir NUL: give
			   EV_MOUNT_ENDED when that process has ended */
	ACT_STOPPED,	/* left cleanly: the process may end; code, unless 0:
			   start me anew, with this as start_overs */
	ACT_LEAVE,	/* data = why: stop the mounts, then give EV_STOP */
	ACT_DIE,	/* evicted or worse: data = why; start me anew, as an
			   incarnation later than life */
	/*
	 * req, timeout_us; data: u8[16] uuid and our block, to be written to
	 * the quorum device of that uuid, or nothing.  Then all its blocks
	 * are read and given as EV_QDEVICE: u8[16] uuid; u32 count; of each
	 * written block: u16 node; u8 damaged; blob; then a struct witness_info
	 * from a witness.  After any failure, ok is false and data a text.
	 */
	ACT_QDEVICE,
	/*
	 * client, msgid, data = what NUL argument NUL who NUL: with "" read the file
	 * again, else answer a question about it; then give EV_RELOADED, or
	 * EV_REVISE; code: RELOAD_*.
	 */
	ACT_RELOAD,
	/* req, node, device, timeout_us: can it be used?  Switches nothing; then
	   EV_FENCE_TESTED. */
	ACT_FENCE_TEST,
	/* data: an entry for the disk, which promises nothing; code: enum past_of;
	   without data: give an EV_PAST for each that it has. */
	ACT_PAST,
	/* req, node: this one, device, timeout_us; code: FENCE_UNFENCE: let it write
	   to the shared disks again, if the device is one that takes away that
	   right; then EV_UNFENCED */
	ACT_UNFENCE,
	/* node, device: an ACT_FENCE_START with these may follow; until then nothing is
	   done that anybody could notice */
	ACT_FENCE_SOON,
	/* req, node: it proposes, data = signature, text of cluster.yaml; code 1: this node
	   joins.  Could it go by the text?  Then EV_REVISE_CHECKED; nothing changes yet. */
	ACT_REVISE_CHECK,
	/*
	 * code: enum revise_how; req: its number; life: the epoch in which it was agreed
	 * on; data = text.  Then EV_REVISED, unless ACT_DIE follows.
	 */
	ACT_REVISE,
	ACT_MAINT,	/* data: M_MAINT */
	/* The last one that was checked, or is being checked, will not be in force. */
	ACT_REVISE_DROP,
	/* data = lockspace NUL; code 1: it binds this machine from here on
	   (ipc/kernel_spaces.h); 0: not any more */
	ACT_BIND
};

enum revise_how {
	REVISE_AGREED = 0, /* the last text that was checked is in force */
	REVISE_FETCHED,	   /* ... for the next incarnation; ACT_DIE follows */
	REVISE_NAME,	   /* the text that runs is a revision of this name */
	REVISE_RETURN,	   /* no text: ACT_DIE follows, then the last revision */
	REVISE_PROBE	   /* ... for a moment only; or the file again, after that */
};

/* This node has quorum by the vote of its quorum device alone, which must not be
   taken from it. */
#define RELOAD_NEEDS_DEVICE 1
/* All members of the view can change over together: EV_REVISE. */
#define RELOAD_TOGETHER 2
/* There is quorum, but with a member that cannot. */
#define RELOAD_QUORATE 4
/* As "what": a reload, if the file is the one with which the daemon started. */
#define RELOAD_STARTED "started"

/* To the address that the datagram of this step came from. */
#define SEND_BACK 1

enum ev_level { EVL_DEBUG = 0, EVL_INFO, EVL_WARN };

struct action {
	STAILQ_ENTRY(action)	 entry;
	enum action_type	 type;
	uint16_t		 node;		/* node id */
	unsigned		 link;
	uint64_t		 client;
	uint32_t		 msgtype, msgid;
	uint32_t		 req;
	uint16_t		 device;
	uint32_t		 pid;
	int			 code;
	uint64_t		 timeout_us;
	uint64_t		 life;		/* 0: any */
	uint64_t		 fail_time;	/* it was heard last, s since 1970; 0:
						   never here */
	bool			 outvoted;	/* the victim has no quorum */
	uint32_t		 unkeyed;	/* as in NOTE_KEYS_DUE */
	struct share		*rest;		/* of data; NULL: that was all */
	size_t			 len;
	uint8_t			 data[];
};

STAILQ_HEAD(action_list, action);

struct actions {
	struct action_list	 list;
	unsigned		 n;
};

void	 actions_init(struct actions *);
/* Appends a copy of data; aborts when memory is out (nothing is half-done). */
struct action *actions_add(struct actions *, enum action_type,
	    const void *data, size_t len);
/* The first, or NULL, for free(): all of its data in one piece. */
struct action *actions_take(struct actions *);
/* The same as it is, with rest, for action_free(). */
struct action *actions_next(struct actions *);
void	 action_free(struct action *);
void	 actions_clear(struct actions *);

#endif /* CORE_EVENT_H */
