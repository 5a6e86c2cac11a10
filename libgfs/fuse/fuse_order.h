/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Finds the unfinished writes that a request must await.  See fuse_order.c. */

#ifndef GFS_FUSE_ORDER_H
#define GFS_FUSE_ORDER_H

#include "libgfs/env/env.h"

struct fnode;
struct fuse_host;

/* A request's place in the order of arrival. */
struct fuse_turn {
	RB_ENTRY(fuse_turn) entry;
	struct waitq	 wq;		/* woken when it leaves the writes */
	uint64_t	 number;
	uint64_t	 arrived;	/* us */
	uint64_t	 node, fh;
	uint64_t	 off, end;	/* the bytes of a WRITE */
	uint64_t	 round;		/* fuse_order.5; or 0 */
	uint32_t	 task, process;	/* 0: unknown */
	bool		 listed;	/* among the writes */
};

/* Starts zeroed. */
struct fuse_order {
	RB_HEAD(fuse_turns, fuse_turn) writes;	/* by node and number */
	uint64_t	 arrivals;
	unsigned	 waiters;	/* fibers that await a write */
	unsigned	 holds;		/* fuse_order.3 */
	unsigned	 lingering;	/* fuse_order.5 */
};

#define ORDER_POLL_US	250000

/* The writes that count as a request's own; a mask. */
enum {
	OWN_PROCESS = 1,	/* those of its process, to any file */
	OWN_FILE = 2		/* those through its open file */
};

/* Call in the order of arrival.  msg is the raw request. */
void	 fuse_order_add(struct fuse_host *, struct fuse_turn *, const void *msg,
	    size_t len);
/* Call when the request has finished; a second call does nothing. */
void	 fuse_order_remove(struct fuse_host *, struct fuse_turn *);

/*
 * The rest is about the request of the current fiber.  A result is NULL, or
 * valid until the fiber blocks: pass it to fuse_order_wait(), and search again.
 */

/* fuse_order.1: an earlier write to these bytes of the node. */
struct fuse_turn *fuse_order_overlapping(struct fuse_host *, uint64_t node,
	    uint64_t off, uint64_t len);
/* fuse_order.2: an earlier write that is the request's own. */
struct fuse_turn *fuse_order_own(struct fuse_host *, unsigned mask);
/* Returns at the latest when the write ends, or after ORDER_POLL_US. */
void	 fuse_order_wait(struct fuse_host *, struct fuse_turn *write);
/* fuse_order.3: lists the request as a write, until fuse_order_remove(). */
struct fuse_turn *fuse_order_hold(struct fuse_host *);
/* fuse_order.5: call before a WRITE's reply.  False: the caller must wait. */
bool	 fuse_order_linger(struct fuse_host *, struct fnode *);

#endif /* GFS_FUSE_ORDER_H */
