/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs the watchdog in the parent, if a fence level names one: arms it before
 * an engine starts, feeds it by ipc/watchdog_rules.h, and disarms it at a
 * clean stop.
 */

#ifndef WATCHDOG_FEED_H
#define WATCHDOG_FEED_H

#include "ipc/ipc.h"
#include "ipc/writes.h"
#include "watchdog.h"

struct watchdog_feed;

/* end is called to stop an engine whose keepalives have expired. */
struct watchdog_feed *watchdog_feed_new(struct loop *,
	    const struct watchdog_system *, const struct conf *, uint16_t self,
	    void (*end)(const char *why));
/* Whether the node's watchdog or timeout differs between the two. */
bool	 watchdog_feed_differs(const struct conf *, const struct conf *,
	    uint16_t self);
/* Applies another configuration; only between two engines. */
void	 watchdog_feed_conf(struct watchdog_feed *, struct writes_page *,
	    const struct conf *, uint16_t self);
/* Disarms it, if nothing can write any more. */
void	 watchdog_feed_free(struct watchdog_feed *, struct writes_page *);
/* The functions below do nothing without a watchdog. */
bool	 watchdog_feed_wanted(const struct watchdog_feed *);
/*
 * Arms the watchdog before an engine starts; clean: no earlier write is
 * pending.  Returns false, after logging, if no engine may start.
 */
bool	 watchdog_feed_ready(struct watchdog_feed *, struct writes_page *,
	    bool clean);
/* The timeout that is reported to other nodes, in us; 0 if not armed. */
uint64_t watchdog_feed_timeout(const struct watchdog_feed *);
/* *engine becomes NULL when the channel is freed, maybe before the exit. */
void	 watchdog_feed_begin(struct watchdog_feed *, struct ipc *const *engine);
/* Sees every message of the engine; returns true if it was a keepalive. */
bool	 watchdog_feed_message(struct watchdog_feed *, const struct msg *);
/* The engine has exited; later its mounts have too (clean: as above). */
void	 watchdog_feed_ended(struct watchdog_feed *);
void	 watchdog_feed_over(struct watchdog_feed *, bool clean);
/* Stops feeding for good, so that the machine is reset. */
void	 watchdog_feed_starve(struct watchdog_feed *);

#endif /* WATCHDOG_FEED_H */
