/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A cluster's lock manager inside one process, for tests: several mounts in
 * one simulated environment share one volume through it.  It has the modes,
 * queues, conversions, value blocks and recovery upcalls of the real one;
 * messages between a node and the (single) master take a time drawn from a
 * seed, or are delivered in an order the test chooses.
 */

#ifndef LOCK_SIM_H
#define LOCK_SIM_H

#include "libgfs/env/env.h"
#include "libgfs/lm/lockops.h"

struct simlm;

/* gfs_mount.lm_opts; node is any number unique among the living. */
struct simlm_opts {
	struct simlm	*cluster;
	unsigned	 node;
};

extern const struct lm_ops lm_sim;

/* Messages take 1 to max_us of virtual time. */
struct simlm *simlm_new(struct env *, uint64_t seed, unsigned max_us);
/* Inside a fiber; every member has left or is dead. */
void	 simlm_free(struct simlm *);
/* How a member ends without leaving. */
enum simlm_end {
	/* Its node loses the power; us later it is known to be off. */
	SIMLM_POWER,
	/*
	 * The process of its mount ends, and the node lives.  What it held stays
	 * locked until us later its leave has stopped every member.
	 */
	SIMLM_EXIT
};

/*
 * From now on nothing it sent arrives and nothing reaches it.  After us the
 * members stop, are told of its journal, and its locks are gone.
 */
void	 simlm_end(struct simlm *, unsigned node, enum simlm_end, uint64_t us);
/*
 * The node loses power and is absent from now on: it keeps its locks and the
 * resources that it masters, and requests that need those end with EHOSTDOWN.
 */
void	 simlm_lose(struct simlm *, unsigned node);
/* The recovery begins with the fence of the last absent node. */
void	 simlm_fence(struct simlm *, unsigned node);
/* SIMLM_POWER, known at once. */
void	 simlm_kill(struct simlm *, unsigned node);
/*
 * Of a hundred requests so many are refused with EAGAIN, as by an engine whose
 * limits are reached, or answered up to fifty times as late.
 */
void	 simlm_moody(struct simlm *, unsigned refuse, unsigned slow);
/* There is a member of the first version: lm_ops.all_look. */
void	 simlm_old(struct simlm *);
/* The slot of a living node, 0: none. */
unsigned simlm_slot(const struct simlm *, unsigned node);
/* Recoveries that have not told everybody "done" yet. */
bool	 simlm_busy(const struct simlm *);
/* Which of n deliverable messages comes next: a model checker's choice. */
void	 simlm_set_chooser(struct simlm *, unsigned (*)(void *arg, unsigned n),
	    void *arg);
uint64_t simlm_messages(const struct simlm *);

#endif /* LOCK_SIM_H */
