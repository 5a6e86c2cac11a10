/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Detects that our clock has stopped, as that of a virtual machine may during a
 * pause or migration.  Lease grants then seem newer than they are.
 *
 * The peers' clocks kept running, and each heartbeat shows how far.  A peer
 * received one of our heartbeats at `had_at` and sent this one at `sent`, both
 * on its clock, so at least the difference has passed since we sent ours.  If
 * our clock shows less, it was stopped.
 *
 * Network delay weakens this test, but never makes it wrong.  A peer that
 * granted us a lease is READY without us only one wait after it received our
 * heartbeat (L3 of lease.c).  Its next heartbeat therefore proves that the
 * grant has expired, whatever our clock shows.
 *
 * Without FEATURE_STEADY a peer's clock may be slewed by a twelfth, so the test
 * allows a wider margin.
 *
 * clusterd-protocol(7), section 6.10.
 */

#include "link_int.h"

/* Lower bound of the real time in which the peer's clock advanced this far. */
static uint64_t
get_min_elapsed(const struct peer *p, uint64_t theirs)
{
	theirs = MIN(theirs, UINT64_MAX / LEASE_DRIFT);
	if ((p->cur.features & FEATURE_STEADY) == 0)
		return theirs - theirs / 8;
	return theirs * (LEASE_DRIFT - 1) / (LEASE_DRIFT + 1);
}

static void
clock_stopped(struct link_layer *l, const struct peer *p, uint64_t lost,
    struct bus *bus)
{
	unsigned i;

	l->stood = bus->now + 1; /* our next heartbeats report it */
	for (i = 0; i < l->npeers; i++)
		l->peers[i].vouched = l->peers[i].had = 0;
	bus_event(bus, EVK_NODE,
	    lost < l->conf->heartbeat_us ? EVL_INFO : EVL_WARN,
	    "%s: this machine was paused for %llu ms or more, because its "
	    "clock stopped while the clock of %s kept running",
	    bus_name(bus, l->self), (unsigned long long)lost / 1000,
	    bus_name(bus, p->id));
}

void
clock_compare(struct link_layer *l, struct peer *p, const struct wire_beat *b,
    struct bus *bus)
{
	uint64_t passed = 0;

	if (p->had != 0 && b->sent > p->had_at)
		passed = get_min_elapsed(p, b->sent - p->had_at);
	if (passed > bus->now - p->had)
		clock_stopped(l, p, passed - (bus->now - p->had), bus);
	if (b->life != l->inc || b->echo <= p->had || b->echo < l->stood ||
	    b->echo > bus->now || b->echo_age > b->sent)
		return;
	p->had = b->echo;
	p->had_at = b->sent - b->echo_age;
}

uint64_t
link_paused_at(const struct link_layer *l)
{
	return l->stood;
}
