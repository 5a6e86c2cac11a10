/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state that lock_sim.c and lock_sim_absent.c share. */

#ifndef LOCK_SIM_INT_H
#define LOCK_SIM_INT_H

#include "lock_sim.h"

enum {
	NODES_MAX = 8,
	LOCKS_MIN = 32 /* a node with fewer is never refused */
};

enum kind {
	K_LOCK,
	K_UNLOCK, /* to the master */
	K_AST,
	K_BAST,
	K_UNLOCKED,
	K_PREP,
	K_SLOT,
	K_DONE /* from it */
};

struct msg {
	TAILQ_ENTRY(msg) entry;
	enum kind kind;
	uint64_t at;
	struct lm_lock *lock;
	enum lm_mode mode;
	unsigned flags; /* LM_*, of a request; results of an answer */
	int error;
	unsigned slot;
	uint32_t generation;
	bool gone; /* a new lock that was refused */
	bool lvb_valid;
	uint8_t lvb[LM_LVB_LEN];
};
TAILQ_HEAD(msgq, msg);

enum queue {
	Q_NONE = 0,
	Q_GRANT,
	Q_CONVERT,
	Q_WAIT
};

/* A node's lock at the master. */
struct slock {
	TAILQ_ENTRY(slock) entry;
	struct res *res;
	struct lm *node;
	struct lm_lock *lock;
	enum queue queue;
	enum lm_mode granted, wanted;
	unsigned flags;
	unsigned basts; /* modes it was told since the grant */
};
TAILQ_HEAD(slockq, slock);

struct res {
	RB_ENTRY(res) entry;
	char name[LM_NAME_LEN];
	struct slockq q[Q_WAIT + 1];
	uint8_t lvb[LM_LVB_LEN];
	bool lvb_lost;
	unsigned master; /* a node; it matters only while that is absent */
};

/* A member. */
struct lm {
	LIST_ENTRY(lm) entry;
	struct simlm *s;
	unsigned node, slot;
	const struct lm_up *up;
	void *arg;
	bool dead;
	bool unknown; /* ... but not noticed yet: it still has its slot */
	bool absent, fenced;
	unsigned locks;
	struct msgq in, out; /* to the node, to the master */
	uint64_t last_in, last_out;
};

struct simlm {
	struct env *env;
	uint64_t seed;
	unsigned max_us;
	LIST_HEAD(, lm) members, corpses;
	RB_HEAD(res_tree, res) res;
	struct waitq wq;
	uint32_t generation;
	unsigned recovering;   /* recoveries announced and not done */
	unsigned ending;       /* ... and not announced yet */
	unsigned refuse, slow; /* of a hundred requests */
	unsigned absent;       /* members */
	bool frozen;	       /* a leave has stopped them until the fence */
	bool stop, running;
	bool old; /* simlm_old() */
	uint64_t messages;
	unsigned (*choose)(void *, unsigned);
	void *choose_arg;
};

RB_PROTOTYPE(res_tree, res, entry, res_cmp)

/* lock_sim.c */
bool	 simlm_compatible(enum lm_mode held, enum lm_mode wanted);
/* Ends the lock's request with this error; a new lock is freed. */
void	 simlm_deny(struct slock *, int error);
/* Grants what can be granted; the resource may be freed. */
void	 simlm_advance(struct simlm *, struct res *);
/* Takes a member out; nothing reaches it, and nothing that it sent arrives. */
struct lm *simlm_cut_off(struct simlm *, unsigned node);
/* Starts the recovery of such a member, us from now. */
void	 simlm_recover(struct lm *, uint64_t us);

/* lock_sim_absent.c */
bool	 simlm_is_absent(const struct simlm *, unsigned node);
/* The master of a resource that this member asks for first. */
unsigned simlm_first_master(const struct lm *, const char *name);
/* Does the lock's request depend on an absent node? */
bool	 simlm_barred(const struct slock *);

#endif /* LOCK_SIM_INT_H */
