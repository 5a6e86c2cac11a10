/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The array with reservations; see reserve.c and forget.c. */

#ifndef SIM_RESERVE_H
#define SIM_RESERVE_H

#include "ipc/proto.h"
#include "coverage.h"
#include "storage.h"

/* Steps of SE_RESERVE from here to STORAGE_STEPS belong to forget_event(). */
#define FORGET_STEPS 20

struct disk_user {
	bool key;
	uint64_t fenced;     /* the incarnation that lost its key */
	uint64_t registered; /* the incarnation that has been told so */
	uint64_t ousted; /* the one whose key a node outside its view removed */
	uint64_t
	    told; /* the one that has missed its key, and lacks quorum since */
	uint64_t loser; /* the one that INV_STALE is about */
	uint32_t
	    early; /* a test of its key that began before the registration */
	uint32_t missed;       /* the last request that has not found its key */
	enum fence_plug stale; /* PLUG_PATH or PLUG_REFUSED, or 0 */
	uint64_t last_client;  /* of all nodes, at the last login */
	uint64_t left;	       /* the incarnation that left last */
	uint8_t start_overs;
	uint64_t round; /* start of its key checks; 0: not begun */
	uint64_t epoch; /* of the view in which it makes these checks */
	uint32_t check; /* the last of these requests */
	uint64_t life;	/* ... and the daemon that made it */
	uint64_t users; /* bit set: users then, and at its agent's start */
	/* forget.c */
	unsigned flying; /* registrations that have not reached the array */
	unsigned unfencing; /* the same, but from outside a repair */
	bool unanswered; /* one of either, since the last reboot */
	bool waits;	 /* its unfencing had to wait for a reservation */
	bool partial;	 /* the key is listed, but is missing on a path */
};

struct sim_reserve {
	uint16_t device;
	bool held;     /* the disks are reserved */
	uint64_t lost; /* time of the last key loss; 0: never */
	bool undone; /* a node has fenced with a key whose loss it never saw */
	bool attended; /* an operator looks for lost keys */
	struct disk_user n[SIM_NODES_MAX];
	struct sim_coverage coverage;
	struct rng rng;
};

/* reserve.c: the array restarts without its keys. */
void	 reserve_lose_keys(struct sim *);
/* Is that member in the view of the node, and in a lockspace? */
bool	 reserve_sees_mount(const struct sim *, unsigned node, unsigned member);

/* forget.c */
void	 forget_draw(struct sim *);
/* ACT_FENCE_TEST, with FENCE_CHECK or a later code. */
void	 forget_start_job(struct sim *, unsigned node, const struct action *);
/* At the end of an unfencing, one of its commands may stay in the array. */
void	 forget_delay_unfencing(struct sim *, unsigned node);
/* The last loss of keys is a fault until it is repaired. */
bool	 forget_is_repaired(const struct sim *);
void	 forget_event(struct sim *, const struct sim_event *);
/* The oracles for a fence of the node, and for a reservation by it. */
void	 forget_check_fence(struct sim *, unsigned node);
void	 forget_check_paths(struct sim *, unsigned node);

#endif /* SIM_RESERVE_H */
