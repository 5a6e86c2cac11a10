/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "watchdog": the real ipc/watchdog_rules.h, with a parent and a
 * hardware timer on each node.
 *
 * 	parent	checks -a keepalive is valid-> feeds -interval-> checks
 * 	timer	is fed -timeout, by its own clock-> resets the machine
 *
 * Faults: a machine hangs, or only its engine; a feed is delayed, up to the
 * moment of the reset; a parent is killed, and the kernel feeds once more.
 * After an engine exits its programs run on for a while, or hang for longer
 * than the other nodes wait, and sometimes a mount's pending write lands later.
 *
 * INV_RESET  Once any node counts an incarnation as reset, none of its programs
 *            is in a lockspace, and none of its writes lands.  An operator's
 *            fence can end after the successor's admission, which resets no
 *            machine.  That fence is not counted: like each admission, it
 *            relies on the parent, which starts no engine after a failed
 *            write (writes.4).  This model omits that guard.
 */

#include "ipc/watchdog_rules.h"
#include "sim.h"

#define MOST_US (12 * SEC) /* runs are too short for longer timeouts */
#define LONG	10	   /* in timeouts; longer than the others wait */

enum step {
	DS_CHECK = 0,
	DS_FEED,
	DS_RESET,
	DS_OVER, /* an incarnation has fully stopped */
	DS_LANDS /* its pending write lands */
};

struct watchdog {
	bool armed;	    /* by this parent or an earlier one */
	bool parent;	    /* the parent that armed it runs */
	bool left;	    /* a write may land before the reset */
	uint64_t power;	    /* counts resets and power losses */
	uint64_t check_gen; /* generation of the next check or feed */
	uint64_t fed;	    /* generation of the timer */
	uint64_t reset_inc; /* newest incarnation counted as reset */
	uint64_t admitted;  /* last incarnation in a primary view */
	struct wdrule feed;
};

struct sim_watchdogs {
	uint64_t timeout;
	struct watchdog m[SIM_NODES_MAX];
	struct rng rng;
};

static uint64_t
between(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->watchdogs->rng, hi - lo + 1);
}

static bool
chance(struct sim *s, unsigned percent)
{
	return !s->calm && rng_below(&s->watchdogs->rng, 100) < percent;
}

static struct sim_event *
plan(struct sim *s, unsigned i, enum step step, uint64_t in)
{
	struct sim_event *e = heap_add(&s->heap, s->now + in, SE_WATCHDOG);

	e->node = i;
	e->what = (int)step;
	e->life = s->watchdogs->m[i].power;
	return e;
}

/* Makes the watchdog's timeout run during another level's attempts. */
static void
first_is_last(struct conf_node *cn)
{
	struct conf_level first = cn->levels[0];

	cn->levels[0] = cn->levels[cn->nlevels - 1];
	cn->levels[cn->nlevels - 1] = first;
}

void
watchdogs_draw(struct sim *s, struct conf *c)
{
	struct conf_device *d = &c->devices[c->ndevices];
	/* Like conf_watchdog_least(), without the time for stopping mounts. */
	uint64_t loss = conf_loss(c);
	uint64_t pause = s->generated ? MAX(loss, c->stall_timeout_us) : loss;
	struct rng rng;
	unsigned i;
	bool alone;

	/* A watchdog proves nothing if clocks stop with the machine. */
	if (!world_is(s, WORLD_WATCHDOG) || world_is(s, WORLD_STOPCLOCK) ||
	    s->race || c->ndevices == SIM_DEVICES_MAX)
		return;
	sim_generator(s, 14, 0, 0, &rng);
	d->timeout_us = 2 * pause + (1 + rng_below(&rng, 10)) * 200 * MS;
	if (d->timeout_us > MOST_US)
		return;
	/* The shortest timeout leaves no time to wait for a port. */
	if (world_is(s, WORLD_STAGGER))
		d->timeout_us =
		    MIN(d->timeout_us * (1 + rng_below(&rng, 4)), MOST_US);
	s->watchdogs = calloc(1, sizeof(*s->watchdogs));
	ASSERT(s->watchdogs != NULL);
	s->watchdogs->timeout = d->timeout_us;
	s->watchdogs->rng = rng;
	alone = chance(s, 50);
	strlcpy(d->name, "watchdog", sizeof(d->name));
	d->driver = DRIVER_WATCHDOG;
	d->at_once = 1;
	d->ntargets = c->nnodes;
	for (i = 0; i < c->nnodes; i++) {
		d->targets[i].node = c->nodes[i].id;
		level_add(&c->nodes[i], (uint16_t)c->ndevices, alone);
		if (d->timeout_us / (200 * MS) % 2 == 1)
			first_is_last(&c->nodes[i]);
	}
	c->ndevices++;
}

void
watchdogs_free(struct sim *s)
{
	free(s->watchdogs);
	s->watchdogs = NULL;
}

/* The oracle. */

static void
chk_reset(struct sim *s, unsigned i)
{
	const struct sim_node *n = &s->nodes[i];
	unsigned k;

	if (n->inc > s->watchdogs->m[i].reset_inc)
		return;
	for (k = 0; k < SIM_CLIENTS; k++)
		if (n->clients[k].open && n->clients[k].joined)
			sim_fail(s, INV_RESET,
			    "n%u counts as reset by its watchdog, and its "
			    "client %llu works on",
			    n->id, (unsigned long long)n->clients[k].id);
}

static void
write_lands(struct sim *s, const struct sim_event *e)
{
	sim_trace(s, "n%u: a write that a mount has left comes",
	    s->nodes[e->node].id);
	if (e->gen <= s->watchdogs->m[e->node].reset_inc)
		sim_fail(s, INV_RESET,
		    "n%u counts as reset by its watchdog, and a write of it "
		    "comes",
		    s->nodes[e->node].id);
}

/* The machine. */

/* A pause stops the whole machine, unless its heartbeat process still sends. */
static bool
hangs(const struct sim *s, unsigned i)
{
	const struct sim_node *n = &s->nodes[i];

	return n->paused && (n->voice == NULL || n->mute);
}

/* The timer's clock errs by up to 8 percent. */
static void
fed(struct sim *s, unsigned i)
{
	uint64_t t = s->watchdogs->timeout / 100;

	plan(s, i, DS_RESET, between(s, 92 * t, 108 * t))->gen =
	    ++s->watchdogs->m[i].fed;
}

static void
next(struct sim *s, unsigned i, enum step step, uint64_t in)
{
	plan(s, i, step, in)->gen = ++s->watchdogs->m[i].check_gen;
}

static void
check(struct sim *s, unsigned i)
{
	struct watchdog *m = &s->watchdogs->m[i];
	enum wdrule_action what = wdrule_check(&m->feed, s->now);

	if (what == FEED_NOW) {
		/* In the worlds "sick" and "stagger", only a network fails. */
		next(s, i, DS_FEED,
		    s->sick == NULL && s->stagger == NULL && chance(s, 2) ?
			between(s, 0, s->watchdogs->timeout) :
			between(s, 1, 50));
		return;
	}
	next(s, i, DS_CHECK, wdrule_interval(s->watchdogs->timeout));
	if (what == FEED_KILL_ENGINE && node_on(s, i)) {
		/* Without -g the timeout may be below a tolerated pause. */
		if (s->generated && s->phase > PH_SETTLE &&
		    s->calm_kills == 0 && m->feed.words.lease > s->phase_since)
			sim_fail(s, INV_LIVE_VIEW,
			    "n%u had no word for its watchdog for too long, "
			    "although nothing is wrong",
			    s->nodes[i].id);
		sim_trace(s, "n%u: ended before its watchdog resets it",
		    s->nodes[i].id);
		if (s->calm) /* it lost quorum before the faults ended */
			s->calm_kills++;
		node_kill(s, i);
	}
}

static void
over(struct sim *s, unsigned i)
{
	struct watchdog *m = &s->watchdogs->m[i];

	if (node_on(s, i))
		return;
	clients_dead(s, i);
	wdrule_over(&m->feed, !m->left);
}

uint64_t
watchdogs_engine_ends(struct sim *s, unsigned i)
{
	struct watchdog *m;
	uint64_t wait;

	if (s->watchdogs == NULL)
		return 0;
	m = &s->watchdogs->m[i];
	wdrule_ended(&m->feed);
	wait = between(s, 0, s->conf->failure_timeout_us / 2 + SEC);
	if (s->nodes[i].leaving || s->calm)
		wait = 0;
	else if (chance(s, 20)) {
		m->left = true;
		plan(s, i, DS_LANDS,
		    between(s, 0, LONG * s->watchdogs->timeout))
		    ->gen = s->nodes[i].inc;
	} else if (chance(s, 20))
		wait = between(s, 0, LONG * s->watchdogs->timeout);
	if (chance(s, 10)) {
		sim_trace(s, "n%u: its parent is killed", s->nodes[i].id);
		m->parent = false;
		m->check_gen++;
		fed(s, i); /* the kernel closes the device */
	}
	(void)plan(s, i, DS_OVER, wait);
	return wait;
}

bool
watchdogs_hold(struct sim *s, unsigned i)
{
	struct watchdog *m;

	if (s->watchdogs == NULL)
		return false;
	m = &s->watchdogs->m[i];
	if (m->parent || !m->armed || !m->left) /* watchdog_feed.1 */
		return false;
	sim_trace(s, "n%u: waits for its reset", s->nodes[i].id);
	return true;
}

uint64_t
watchdogs_boot(struct sim *s, unsigned i)
{
	struct watchdog *m;

	if (s->watchdogs == NULL)
		return 0;
	if (s->watchdogs->m[i].reset_inc > s->nodes[i].inc)
		s->watchdogs->m[i].reset_inc = 0; /* it has lost its state */
	m = &s->watchdogs->m[i];
	over(s, i);
	if (!m->parent) {
		m->parent = m->armed = true;
		wdrule_init(&m->feed, s->watchdogs->timeout, !m->left);
		fed(s, i);
		next(s, i, DS_CHECK, 1);
	}
	wdrule_begin(&m->feed);
	return s->watchdogs->timeout;
}

void
watchdogs_power_off(struct sim *s, unsigned i)
{
	struct watchdog *m;

	if (s->watchdogs == NULL)
		return;
	m = &s->watchdogs->m[i];
	m->power++;
	m->armed = m->parent = m->left = false;
}

static uint64_t
true_time(const struct sim *s, unsigned i, uint64_t local)
{
	uint64_t now = node_local(s, i);

	return local > now ? s->now + (local - now) : 0;
}

void
watchdogs_stepped(struct sim *s, unsigned i)
{
	const struct sim_node *n = &s->nodes[i];
	struct keepalives w, *known;
	uint64_t life;
	unsigned k;

	if (s->watchdogs == NULL)
		return;
	if (n->view.primary)
		s->watchdogs->m[i].admitted = n->inc;
	known = &s->watchdogs->m[i].feed.words;
	if (n->build->keepalives(n->core, &w)) {
		w.lease = true_time(s, i, w.lease);
		w.clean = true_time(s, i, w.clean);
		/* As in engine_send.c, no keepalive is revoked. */
		if (w.lease > known->lease || w.clean > known->clean)
			wdrule_keepalive(&s->watchdogs->m[i].feed, &w);
	}
	for (k = 0; k < s->n && node_look(s); k++) {
		life = n->build->knows_reset(n->core, s->nodes[k].id);
		/* A higher incarnation ran before the node lost its state. */
		if (life <= s->watchdogs->m[k].reset_inc ||
		    life < s->watchdogs->m[k].admitted ||
		    life > s->nodes[k].inc)
			continue;
		s->watchdogs->m[k].reset_inc = life;
		s->resets++;
		chk_reset(s, k);
	}
	chk_reset(s, i);
}

void
watchdogs_event(struct sim *s, const struct sim_event *e)
{
	struct watchdog *m = &s->watchdogs->m[e->node];

	if (e->life != m->power)
		return;
	if (e->what <= DS_FEED && (!m->parent || e->gen != m->check_gen))
		return;
	if (e->what <= DS_FEED && hangs(s, e->node)) {
		next(s, e->node, (enum step)e->what, 5 * MS);
		return;
	}
	switch ((enum step)e->what) {
	case DS_CHECK:
		check(s, e->node);
		break;
	case DS_FEED:
		fed(s, e->node);
		next(s, e->node, DS_CHECK,
		    wdrule_interval(s->watchdogs->timeout));
		break;
	case DS_RESET:
		if (e->gen != m->fed)
			break;
		sim_trace(s, "n%u: its watchdog resets it",
		    s->nodes[e->node].id);
		if (node_on(s, e->node))
			node_crash(s, e->node, "its watchdog resets it");
		else {
			node_crash(s, e->node, "");
			node_later(s, e->node, between(s, 100 * MS, 3 * SEC));
		}
		break;
	case DS_OVER:
		over(s, e->node);
		break;
	case DS_LANDS:
		write_lands(s, e);
		break;
	}
}
