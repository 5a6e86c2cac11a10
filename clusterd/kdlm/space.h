/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The state machine for this node's kernel lockspaces: it decides their
 * members, and when they stop and start.  Pure: events in, actions out.
 *
 * There are two input streams.  clusterd's lockspace callbacks (kd_prep,
 * kd_fenced, kd_done) may overtake the totally ordered group messages
 * (kd_receive, kd_group_left), but never lag behind them.
 */

#ifndef KDLM_SPACE_H
#define KDLM_SPACE_H

#include "base/buf.h"

#define KD_NAME_MAX   64 /* DLM_LOCKSPACE_LEN */
#define KD_NODES_MAX  64
#define KD_SPACES_MAX 64
#define KD_POLL_MS    500

/* Group messages; the sender receives them too. */
enum kd_msg_type {
	KD_STOPPED = 1, /* our kernel is stopped for this generation */
	KD_LEAVES,	/* our kernel holds no locks; all data is written */
	KD_WITHDRAWS,	/* the same, but the journal needs replay */
	/* For a volume's lockspace, in this generation: */
	KD_REPLAYED, /* the journals of all lost nodes are replayed */
	KD_NO_REPLAY  /* our kernel cannot replay journals */
};

struct kd_msg {
	enum kd_msg_type type;
	char name[KD_NAME_MAX + 1];
	uint32_t generation; /* not for KD_LEAVES and KD_WITHDRAWS */
	uint64_t inc;	     /* the sender's incarnation */
	uint64_t join;	     /* its join id, never reused */
};

#define KDLM_MESSAGE_GROUP	"kdlm"
#define KDLM_MESSAGE_LEN	(1 + 4 + 8 + 8 + 4 + KD_NAME_MAX)

void	 kdlm_message_put(const struct kd_msg *, struct wbuf *);
/* False: malformed, or unknown to this version. */
bool	 kdlm_message_get(struct kd_msg *, const void *, size_t);

enum kd_act_type {
	/* For clusterd. */
	KD_DO_JOIN = 1, /* kd_done() or kd_refused() follows */
	KD_DO_LEAVE,	/* kd_left() follows */
	KD_DO_SEND,	/* msg */
	KD_DO_FENCE,	/* node, inc; kd_fence_done() follows */
	/*
	 * Record durably, before any later action, that until KD_DO_FREE the
	 * exit of any of our processes must reset this node.
	 */
	KD_DO_BIND,
	KD_DO_FREE,
	/* For the kernel. */
	KD_DO_STOP,
	KD_DO_SPACE, /* create the lockspace's directory */
	KD_DO_COMM,  /* node, inc: set its address */
	KD_DO_UNCOMM,
	KD_DO_ADD, /* node */
	KD_DO_DEL, /* node */
	KD_DO_RECOVER, /* node: its next KD_DO_DEL is a failure; optional */
	KD_DO_START,
	KD_DO_UNSPACE,
	KD_DO_ANSWER, /* value: 0 or -errno (positive crashes the kernel) */
	KD_DO_UNBLOCK,   /* unblock the locks of the mount in progress */
	/* Reset this node: it cannot leave cleanly, or a mount would hang. */
	KD_DO_DIE,
	KD_DO_GIVE_UP
};

/* The progress of gfs2 in mounting a lockspace's volume. */
enum kd_mount {
	KD_NO_MOUNT = 0, /* or a mount that is not blocked */
	KD_ENTERS,	 /* waits for its turn to mount, or has withdrawn */
	KD_READS,   /* waits for locks before it can replay */
	KD_REPLAYS, /* mounted; journals need replay */
	KD_MOUNTED  /* mounted; nothing to replay */
};

struct kd_act {
	enum kd_act_type type;
	const char *name; /* of the lockspace, or NULL */
	uint32_t node;
	uint64_t inc, join; /* of node; join only for KD_DO_ADD */
	int value;
	const struct kd_msg *msg;
};

struct kd;

/* act returns 0 or a positive errno, and must not call back. */
struct kd *kd_new(uint32_t self, uint64_t inc,
	    int (*act)(void *arg, const struct kd_act *), void *arg);
void	 kd_free(struct kd *);

/* Kernel events; false: refused, or invalid in this state. */

/* The kernel waits to join.  join: an id that was never used before. */
bool	 kd_online(struct kd *, const char *name, uint64_t join);
bool	 kd_offline(struct kd *, const char *name, bool withdraws);
/* Call every KD_POLL_MS. */
void	 kd_poll_mount(struct kd *, const char *name, enum kd_mount);

/* Callbacks of clusterd's lockspace. */

void	 kd_prep(struct kd *, const char *name);
/* A lost member has been fenced. */
void	 kd_fenced(struct kd *, const char *name, uint32_t node);
void	 kd_done(struct kd *, const char *name, uint32_t generation,
	    const uint32_t *nodes, unsigned n);
void	 kd_refused(struct kd *, const char *name, int error);
void	 kd_left(struct kd *, const char *name);

/* Group events, in total order. */

void	 kd_receive(struct kd *, uint32_t from, const struct kd_msg *);
/* That node's clusterd-kdlm has exited, or the node has failed. */
void	 kd_group_left(struct kd *, uint32_t node);
/* KD_DO_FENCE has succeeded. */
void	 kd_fence_done(struct kd *, uint32_t node, uint64_t inc);
/* Notes an incarnation in a quorate view, which supersedes older ones. */
void	 kd_incarnation(struct kd *, uint32_t node, uint64_t inc);
bool	 kd_superseded(const struct kd *, uint32_t node, uint64_t inc);
/* The connection to clusterd is lost. */
void	 kd_disconnected(struct kd *);

/* Counts the lockspaces for which our exit would reset the node. */
unsigned kd_bound(const struct kd *);

/* Status, for dlm_tool. */

struct kd_info {
	char name[KD_NAME_MAX + 1];
	bool joins, runs, leaves;
	/* The kernel's members and their generation. */
	uint32_t runs_since;
	struct {
		uint32_t node, since;
		bool gone; /* left or fenced */
	} members[KD_NODES_MAX];
	unsigned nmembers;
	unsigned joined, removed, failed; /* in that generation */
	/* The next members; generation 0: not known yet. */
	uint32_t generation;
	uint32_t peers[KD_NODES_MAX];
	unsigned npeers;
	unsigned silent; /* peers that have not sent KD_STOPPED */
};

/* The i-th lockspace; false if there is none, or kd is NULL. */
bool	 kd_info(const struct kd *, unsigned i, struct kd_info *);

#endif /* KDLM_SPACE_H */
