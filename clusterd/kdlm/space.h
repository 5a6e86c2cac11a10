/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The kernel's lockspaces of this node, as clusterd's services and the kernel tell of
 * them: who is to be a member in the kernel, when it stops, and when it may go on.
 * Pure: what happened goes in, what is to be done comes out, in order.
 *
 * Two streams come in.  What clusterd says of the lockspace (kd_prep, kd_fenced, kd_done)
 * may overtake what the members say to each other (kd_word, kd_mute), which comes in
 * one order to all; it is never later.
 */

#ifndef KDLM_SPACE_H
#define KDLM_SPACE_H

#include "base/compat.h"

#define KD_NAME_MAX   64 /* DLM_LOCKSPACE_LEN */
#define KD_NODES_MAX  64
#define KD_SPACES_MAX 64
#define KD_LOOK_MS    500

/* What members say to all members, themselves included. */
enum kd_say {
	KD_STOPPED = 1, /* our kernel grants nothing: for this generation */
	KD_LEAVES,	/* our kernel has no lock any more, and everything is written */
	KD_WITHDRAWS,	/* ... but the journal awaits replay */
	/* Of this generation, from a volume's lockspace: */
	KD_REPLAYED, /* no journal of who was lost awaits replay any more */
	KD_HELPLESS  /* our kernel can replay none */
};

struct kd_word {
	enum kd_say say;
	char name[KD_NAME_MAX + 1];
	uint32_t generation; /* not of KD_LEAVES and KD_WITHDRAWS */
	uint64_t inc;	     /* who says it: the life of its node, */
	uint64_t join;	     /* and the number of its join, never used again */
};

enum kd_act_type {
	/* For clusterd. */
	KD_DO_JOIN = 1, /* its lockspace: kd_done() or kd_refused() follows */
	KD_DO_LEAVE,	/* ...: kd_left() follows */
	KD_DO_SAY,	/* word */
	KD_DO_FENCE,	/* node, inc: until it is off; then kd_off() */
	/* On record: from here to KD_DO_FREE the end of any process is the end of this
	   node.  What follows waits until that is certain. */
	KD_DO_BIND,
	KD_DO_FREE,
	/* For the kernel. */
	KD_DO_STOP,
	KD_DO_SPACE, /* make the lockspace's folder */
	KD_DO_COMM,  /* node, inc: how to reach it */
	KD_DO_UNCOMM,
	KD_DO_ADD, /* node */
	KD_DO_DEL, /* node */
	KD_DO_RECOVER, /* node: its next KD_DO_DEL is a failure; may be refused */
	KD_DO_START,
	KD_DO_UNSPACE,
	KD_DO_ANSWER, /* value: 0 or a negative errno (a positive one is a crash) */
	KD_DO_THAW,   /* the mount under way may use its locks */
	/* This node is lost: it cannot leave softly. */
	KD_DO_DIE,
	KD_DO_GIVE_UP /* ... and this mount would hang for ever */
};

/* How far gfs2 is with the volume of a lockspace. */
enum kd_mount {
	KD_NO_MOUNT = 0, /* or one that gets on */
	KD_ENTERS,	 /* it waits for its turn, or has withdrawn */
	KD_READS,   /* ... for locks, before it can replay anything */
	KD_REPLAYS, /* mounted: journals await replay */
	KD_MOUNTED  /* none does */
};

struct kd_act {
	enum kd_act_type type;
	const char *name; /* of the lockspace, or NULL */
	uint32_t node;
	uint64_t inc, join; /* its life; of KD_DO_ADD also its join */
	int value;
	const struct kd_word *word;
};

struct kd;

/* act returns 0, or what is wrong as a positive errno; it must not call back. */
struct kd *kd_new(uint32_t self, uint64_t inc,
	    int (*act)(void *arg, const struct kd_act *), void *arg);
void	 kd_free(struct kd *);

/* ---- from the kernel; false: this cannot be ------------------------------ */

/* Somebody wants to use it and waits.  join: a number that nobody ever had. */
bool	 kd_online(struct kd *, const char *name, uint64_t join);
bool	 kd_offline(struct kd *, const char *name, bool withdraws);
/* Every KD_LOOK_MS. */
void	 kd_look(struct kd *, const char *name, enum kd_mount);

/* ---- from clusterd, of its lockspace ------------------------------------- */

void	 kd_prep(struct kd *, const char *name);
/* This member was lost, and is fenced. */
void	 kd_fenced(struct kd *, const char *name, uint32_t node);
void	 kd_done(struct kd *, const char *name, uint32_t generation,
	    const uint32_t *nodes, unsigned n);
void	 kd_refused(struct kd *, const char *name, int error);
void	 kd_left(struct kd *, const char *name);

/* ---- from clusterd, in one order for all members ------------------------- */

void	 kd_word(struct kd *, uint32_t from, const struct kd_word *);
/* The helper of that node has ended, or all of it. */
void	 kd_mute(struct kd *, uint32_t node);
/* KD_DO_FENCE has come to its end. */
void	 kd_off(struct kd *, uint32_t node, uint64_t inc);
/* That life is in a view with quorum.  And: a later one is, so this one needs no fence. */
void	 kd_life(struct kd *, uint32_t node, uint64_t inc);
bool	 kd_outlived(const struct kd *, uint32_t node, uint64_t inc);
/* clusterd has gone. */
void	 kd_alone(struct kd *);

/* Lockspaces that the end of this process would take the node with. */
unsigned kd_bound(const struct kd *);

/* ---- for people -------------------------------------------------------------- */

struct kd_info {
	char name[KD_NAME_MAX + 1];
	bool joins, runs, leaves;
	/* The kernel's members, and of which generation they are. */
	uint32_t runs_since;
	struct {
		uint32_t node, since;
		bool gone; /* it has left, or is fenced */
	} members[KD_NODES_MAX];
	unsigned nmembers;
	unsigned joined, removed, failed; /* with that generation */
	/* Who will be; 0: that is not known yet. */
	uint32_t generation;
	uint32_t peers[KD_NODES_MAX];
	unsigned npeers;
	unsigned silent; /* of them: their kernels may not have stopped */
};

/* The i-th lockspace; false: there are no more, or kd is NULL. */
bool	 kd_info(const struct kd *, unsigned i, struct kd_info *);

#endif /* KDLM_SPACE_H */
