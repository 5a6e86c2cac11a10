/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps the session with a silent peer while the membership provider lists that
 * peer.  The membership decides which peers count as listed
 * (member_provider.c).
 *
 *	up -silent for failure_timeout, and listed-> awaited
 *	awaited -its engine or its beat process is heard-> up
 *	awaited -not listed, or silent for provider_timeout-> down
 *
 * link_await.1  A listing only postpones a loss, and only one by silence.  An
 *     engine that has exited or hangs, or whose next incarnation is heard, is
 *     judged as without a provider.
 * link_await.2  No peer is awaited after provider_timeout of silence.  Awaits
 *     that are less than stall_timeout apart count as one silence.
 * link_await.3  The time in which a listed peer is silent does not count as
 *     time in which it refuses data, up to provider_timeout.
 *
 * The provider's report can shorten the default of provider_timeout.
 *
 * clusterd-protocol(7), section 6.14.
 */

#include "config/provider_report.h"
#include "link_int.h"

/* link_await.2 */
static uint64_t
silent_since(const struct link_layer *l, const struct peer *p)
{
	bool again = p->await_ended != 0 &&
	    p->last_heard < p->await_ended + l->conf->stall_timeout_us;

	return again ? p->await_began : p->last_heard;
}

static uint64_t
timeout_at(const struct link_layer *l, const struct peer *p)
{
	return silent_since(l, p) +
	    conf_provider_timeout(l->conf, p->listed_ms);
}

/* link_await.3 */
static bool
excuses_data(const struct link_layer *l, const struct peer *p, uint64_t now)
{
	uint64_t since = MIN(stream_waits_since(p->stream), now);

	/* The stall limit may be as short as failure_timeout. */
	return now - p->last_heard >= l->conf->failure_timeout_us / 2 &&
	    now - since < conf_provider_timeout(l->conf, p->listed_ms);
}

/* Until then its silence is no loss. */
static uint64_t
await_end(const struct link_layer *l, const struct peer *p)
{
	/* link_await.1 */
	return p->stalled ? 0 : MIN(p->listed_until, timeout_at(l, p));
}

static void
set_awaited(struct peer *p, bool awaited, struct bus *bus)
{
	struct note *n = bus_note(bus, NOTE_PEER_AWAITED, NULL, 0);

	n->node = p->id;
	n->peer_awaited = p->awaited = awaited;
}

static unsigned long long
silent_ms(const struct peer *p, const struct bus *bus)
{
	return (bus->now - p->last_heard) / 1000;
}

void
await_listed(struct link_layer *l, struct peer *p, const struct note *n,
    struct bus *bus)
{
	p->listed_until = n->peer_listed.until;
	p->listed_ms = n->peer_listed.timeout_ms;
	if (p->awaited)
		p->fail_at = MAX(bus->now, await_end(l, p));
}

static void
report_end(const struct link_layer *l, const struct peer *p, struct bus *bus)
{
	const char *why = "the provider's report has expired";

	if (bus->now >= timeout_at(l, p))
		why = "provider_timeout has passed";
	else if (p->listed_until == 0)
		why = "the provider or the view no longer lists it";
	bus_event(bus, EVK_NODE, EVL_WARN, "%s: no longer awaited, because %s",
	    bus_name(bus, p->id), why);
}

void
await_timer(struct link_layer *l, struct peer *p, struct bus *bus)
{
	uint64_t end = await_end(l, p);
	bool silent = p->fail_at <= bus->now;

	if (!p->up)
		return;
	if (end <= bus->now) {
		if (p->awaited && silent)
			report_end(l, p, bus);
		return;
	}
	if (excuses_data(l, p, bus->now))
		p->runs_since = bus->now;
	if (!silent)
		return;
	p->fail_at = end;
	if (p->awaited)
		return;
	p->await_began = silent_since(l, p);
	set_awaited(p, true, bus);
	bus_event(bus, EVK_NODE, EVL_WARN,
	    "%s: silent for %llu ms, but not lost, because the provider lists "
	    "it",
	    bus_name(bus, p->id), silent_ms(p, bus));
}

void
await_heard(struct peer *p, struct bus *bus)
{
	if (!p->up || !p->awaited)
		return;
	set_awaited(p, false, bus);
	p->fail_at = bus->now;
	p->runs_since = p->await_ended = bus->now;
	bus_event(bus, EVK_NODE, EVL_INFO,
	    "%s: heard again after %llu ms, in which the provider listed it",
	    bus_name(bus, p->id), silent_ms(p, bus));
}
