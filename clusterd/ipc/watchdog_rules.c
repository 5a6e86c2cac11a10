/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "watchdog_rules.h"

#define SECOND UINT64_C(1000000)
/* Mounts drain for one second, and are killed within another. */
#define MOUNTS_US (2 * SECOND)

enum {
	CHECKS = 16 /* checks in one timeout */
};

void
wdrule_init(struct wdrule *f, uint64_t timeout, bool clean)
{
	memset(f, 0, sizeof(*f));
	f->timeout = timeout;
	f->clean = clean;
}

void
wdrule_begin(struct wdrule *f)
{
	f->lives = true;
	f->ends = false;
	memset(&f->words, 0, sizeof(f->words));
}

void
wdrule_keepalive(struct wdrule *f, const struct keepalives *w)
{
	f->words = *w;
}

void
wdrule_ended(struct wdrule *f)
{
	f->ends = f->lives;
	f->lives = false;
}

void
wdrule_over(struct wdrule *f, bool clean)
{
	f->lives = f->ends = false;
	f->clean = clean;
}

/* watchdog_rules.1, watchdog_rules.2 */
static bool
may_feed(const struct wdrule *f, uint64_t now)
{
	if (f->lives && now < f->words.lease)
		return true;
	return f->clean && !f->ends && (!f->lives || now < f->words.clean);
}

enum wdrule_action
wdrule_check(const struct wdrule *f, uint64_t now)
{
	uint64_t until = MAX(f->words.lease, f->clean ? f->words.clean : 0);

	if (may_feed(f, now))
		return FEED_NOW;
	return f->lives && until != 0 &&
		now >= until + wdrule_grace(f->timeout) ?
	    FEED_KILL_ENGINE :
	    FEED_NOT; /* watchdog_rules.3 */
}

uint64_t
wdrule_interval(uint64_t timeout)
{
	return timeout / CHECKS;
}

uint64_t
wdrule_grace(uint64_t timeout)
{
	return timeout / 2;
}

uint64_t
wdrule_dead_after(uint64_t timeout, uint64_t failure_timeout)
{
	return (failure_timeout + 3 * timeout) / 10 * 11 + SECOND;
}

uint64_t
wdrule_min_timeout(uint64_t pause, uint64_t failure_timeout)
{
	/* Programs are killed after half a failure timeout. */
	uint64_t end = MOUNTS_US + failure_timeout / 2;
	/*
	 * The engine is killed up to one check late, and one check after a
	 * feed.
	 */
	uint64_t least = MAX(2 * pause, end * CHECKS / (CHECKS / 2 - 2) + 1);

	return (least + SECOND - 1) / SECOND * SECOND;
}
