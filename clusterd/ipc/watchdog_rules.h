/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides when the parent may feed the watchdog, and when other nodes may rely
 * on the reset of a machine that hangs.
 *
 * watchdog_rules.1  The parent feeds only while a keepalive of the engine is
 *     valid, or when no engine runs and no incarnation can still write.
 * watchdog_rules.2  A lease keepalive is valid as long as the lease of a
 *     primary view, and at most for a failure timeout.  A clean keepalive is
 *     sent while no client is in a lockspace; it is valid for a failure
 *     timeout, and only if no earlier incarnation can write.  No client joins a
 *     lockspace without the lease.
 * watchdog_rules.3  If the engine's last keepalive expired half a watchdog
 *     timeout ago, the parent kills the engine and the mounts, and feeds again
 *     if they left no write pending.  The time counts from the expiry, not from
 *     the last check, so a parent that was delayed kills no engine that kept
 *     sending.
 * watchdog_rules.4  Other nodes count wdrule_dead_after() from the first
 *     primary view without the incarnation.
 *
 * The machine is dead by then.  The incarnation's lease expires before any node
 * enters that view (lease.c), and no later primary view includes it; so the
 * last check that finds a valid keepalive is less than a failure timeout later.
 * The feed after that check may be delayed, but by less than one watchdog
 * timeout, or the machine has been reset.  If the parent is then killed, the
 * kernel closes the device, which feeds it once more.  The reset follows one
 * timeout later.  Slewed clocks and the watchdog's clock err by less than a
 * tenth.
 *
 * This does not hold in a view that an operator or two_node made primary, since
 * the incarnation may be in another primary view.  There the other nodes do not
 * rely on the reset.  An incarnation that enters such a view from another one
 * while it uses shared resources sends no more keepalives.
 */

#ifndef WATCHDOG_RULES_H
#define WATCHDOG_RULES_H

#include "base/compat.h"

/*
 * When the engine's keepalives expire, in us on the reader's clock; 0: unset.
 */
struct keepalives {
	uint64_t	 lease;	/* valid unconditionally */
	uint64_t	 clean;	/* only if no earlier write is pending */
};

struct wdrule {
	uint64_t	 timeout; /* us */
	bool		 clean;	  /* no earlier incarnation can write */
	bool		 lives;	  /* an engine runs */
	bool		 ends;	  /* it has exited, but its mounts have not */
	struct keepalives words;
};

enum wdrule_action { FEED_NOW = 1, FEED_NOT, FEED_KILL_ENGINE };

/* clean: nothing from before this daemon's start can still write. */
void	 wdrule_init(struct wdrule *, uint64_t timeout, bool clean);
/* An engine starts; its predecessor and that one's mounts have exited. */
void	 wdrule_begin(struct wdrule *);
/* Replaces the earlier keepalives. */
void	 wdrule_keepalive(struct wdrule *, const struct keepalives *);
/*
 * The engine has exited; later its mounts have too (clean: no write is
 * pending).
 */
void	 wdrule_ended(struct wdrule *);
void	 wdrule_over(struct wdrule *, bool clean);
enum wdrule_action wdrule_check(const struct wdrule *, uint64_t now);

/* us between checks; us without a keepalive until the engine is killed. */
uint64_t wdrule_interval(uint64_t timeout);
uint64_t wdrule_grace(uint64_t timeout);
/* us from the first primary view without an incarnation until it is dead. */
uint64_t wdrule_dead_after(uint64_t timeout, uint64_t failure_timeout);
/*
 * The shortest timeout, in whole seconds, at which a pause without a lease
 * kills nothing, and mounts and clients can exit before the reset.
 */
uint64_t wdrule_min_timeout(uint64_t pause, uint64_t failure_timeout);
/* The longest timeout; other nodes rely on this bound. */
#define WDRULE_MAX_TIMEOUT	UINT64_C(600000000)

#endif /* WATCHDOG_RULES_H */
