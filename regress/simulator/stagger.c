/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "stagger": the only switch reboots, and its ports return in any
 * order, up to nearly a failure timeout apart.  Without -n the seeds take turns
 * among the clusters of "cluster create": three nodes, a pair, a pair with a
 * witness, and a pair with a quorum disk.  All have reservations, mounts and
 * programs.  The quorum device has a port of its own.  A request to a witness
 * fails during the outage, and one to a disk waits.  In some seeds a node dies
 * during the outage, or the first ports return before quorum is lost.
 *
 *   RUNNING -complete cluster-> DOWN -time-> RETURNING -complete again-> OVER
 *
 * INV_LATE_PORT  If all nodes had lost quorum, no node that runs is fenced or
 *     restarts, unless a port returns too late for a watchdog.  A pair with
 *     two_node loses at most one node, unless one runs a release before 0.3.0
 *     (member_out.4).  The survivors of a dead node wait only once, and are not
 *     ended by their watchdogs for that wait.
 */

#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "ipc/watchdog_rules.h"
#include "stagger.h"

#define FORMER_WAIT (5 * SEC)	/* RETURN_MAX of member_hold.c */
#define POLL_TIME   (9 * SEC)	/* until a node asks the quorum device again */
#define START_TIME  (900 * SEC) /* a registration may fail many times */

enum cluster {
	THREE = 0,
	PAIR,
	WITNESS,
	DISK,
	CLUSTERS
};

enum stage {
	RUNNING = 0,
	DOWN,
	RETURNING,
	OVER
};

struct sim_stagger {
	enum stage stage;
	bool strict;		  /* the plan promises that no node is lost */
	bool has_old;		  /* a node has run a release before 0.3.0 */
	int dead;		  /* the node that dies in the outage, or -1 */
	uint64_t cut_at, boot_at; /* of the switch; boot_at 0: not yet known */
	uint64_t last_at;	  /* the last port returns */
	uint64_t incs[SIM_NODES_MAX];
	/* The entry after those of the nodes is the quorum device's port. */
	uint64_t port_at[SIM_NODES_MAX + 1];
	bool forwards[SIM_NODES_MAX + 1];
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_STAGGER], hi - lo + 1);
}

unsigned
stagger_draw_nodes(struct sim *s)
{
	if (s->n == 0 && s->seed % CLUSTERS == PAIR)
		s->race = true;
	return s->seed % CLUSTERS == THREE && !s->race ? 3 : 2;
}

void
stagger_draw_worlds(struct sim *s)
{
	if (!world_is(s, WORLD_STAGGER))
		return;
	s->worlds |= UINT64_C(1) << WORLD_DRIVER | UINT64_C(1) << WORLD_STORAGE;
	if (s->seed / CLUSTERS % 2 == 0)
		s->worlds |= UINT64_C(1) << WORLD_CARRIER;
	s->off[ST_OPTIONS] = s->off[ST_EDIT] = s->off[ST_ROTATE] = true;
}

/* As with "cluster create": no power switch, and mostly one of its timeouts. */
void
stagger_draw_conf(struct sim *s, struct conf *c)
{
	uint64_t kind;

	if (!world_is(s, WORLD_STAGGER))
		return;
	for (unsigned i = 0; i < c->nnodes; i++)
		c->nodes[i].nlevels = 0;
	kind = draw(s, 0, 2);
	if (kind == 0 || world_is(s, WORLD_WATCHDOG))
		return;
	c->failure_timeout_us = kind == 1 ? 5 * SEC : 30 * SEC;
	c->stall_timeout_us = MAX(c->stall_timeout_us, c->failure_timeout_us);
	c->heartbeat_us = kind == 1 ? 500 * MS : SEC;
	c->fence_on_join_delay_us = FORMER_WAIT;
}

void
stagger_draw_device(const struct sim *s, struct conf *c)
{
	if (world_is(s, WORLD_STAGGER) && c->failure_timeout_us >= 5 * SEC)
		c->qdevice.timeout_us =
		    s->seed % CLUSTERS == WITNESS ? 2 * SEC : 10 * SEC;
}

void
stagger_draw(struct sim *s)
{
	if (!world_is(s, WORLD_STAGGER))
		return;
	s->stagger = calloc(1, sizeof(*s->stagger));
	ASSERT(s->stagger != NULL);
	s->stagger->dead = -1;
	s->until = UINT64_MAX / 2; /* see end_outage() */
	memset(s->profile.weight, 0, sizeof(s->profile.weight));
	s->profile.op_every =
	    MAX(s->profile.op_every, s->conf->failure_timeout_us / 20);
	s->profile.commands = 0;
	s->net.loss = s->net.flip = s->net.spike = 0;
}

bool
stagger_is_running(const struct sim *s)
{
	return s->stagger != NULL && s->stagger->stage > RUNNING &&
	    s->stagger->stage < OVER;
}

bool
stagger_holds(const struct sim *s, unsigned node)
{
	return stagger_is_running(s) && s->stagger->dead == (int)node;
}

bool
stagger_queues(const struct sim *s)
{
	return s->stagger != NULL && s->seed % CLUSTERS != WITNESS;
}

/* Two nodes reach each other if both of their ports forward. */
static void
set_port(struct sim *s, unsigned port, bool forwards)
{
	bool *on = s->stagger->forwards;

	on[port] = forwards;
	sim_trace(s, "stagger: port %u is %s", port + 1,
	    forwards ? "up" : "down");
	for (unsigned a = 0; a < s->n; a++) {
		if (s->conf->quorum.device_votes > 0)
			disk_away(s, a, on[a] && on[s->n] ? 0 : s->until);
		for (unsigned k = 0; k < s->n * s->conf->nlinks; k++) {
			unsigned b = k % s->n, l = k / s->n;

			if (s->net.dir[a][b][l].cut)
				s->net.dir[a][b][l].healed = s->now;
			s->net.dir[a][b][l].cut = a != b && !(on[a] && on[b]);
		}
	}
}

static unsigned
count_quorate(const struct sim *s)
{
	unsigned n = 0;

	for (unsigned i = 0; i < s->n; i++)
		n += node_on(s, i) && s->nodes[i].view.primary;
	return n;
}

static bool
is_complete(const struct sim *s)
{
	for (unsigned i = 0; i < s->n; i++)
		if (!node_on(s, i) || s->nodes[i].view.unsettled ||
		    s->nodes[i].run_since + 5 * SEC > s->now ||
		    !unfence_done(s->nodes[i].core->unfence) ||
		    s->nodes[i].view.device !=
			(s->conf->quorum.device_votes > 0))
			return false;
	return chk_view_settled(s) && s->fences == 0;
}

static void
begin_outage(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	g->stage = DOWN;
	g->cut_at = s->now;
	for (unsigned i = 0; i < s->n; i++)
		g->incs[i] = s->nodes[i].inc;
	for (unsigned i = 0; i <= s->n; i++)
		set_port(s, i, false);
	if (s->race || draw(s, 0, 7) == 0)
		g->boot_at = s->now + draw(s, 0, 2 * conf_loss(s->conf));
	else if (draw(s, 0, 5) == 0) {
		g->dead = (int)draw(s, 0, s->n - 1);
		node_crash(s, (unsigned)g->dead, "it dies in the outage");
	}
}

/* The time for a session and a view, after a port has returned. */
static uint64_t
get_join_time(const struct sim *s)
{
	return 3 * s->conf->heartbeat_us;
}

static void
draw_ports(struct sim *s)
{
	const struct conf_device *watchdog = conf_watchdog(s->conf, 1);
	const uint64_t most = s->conf->failure_timeout_us - get_join_time(s);
	struct sim_stagger *g = s->stagger;

	g->stage = RETURNING;
	for (unsigned i = 0; i <= s->n; i++) {
		/* Half of the ports are the first or the last. */
		g->port_at[i] = s->now +
		    (draw(s, 0, 1) == 0 ? draw(s, 0, most) :
					  most * draw(s, 0, 1));
		g->last_at = MAX(g->last_at, g->port_at[i]);
	}
	g->strict = count_quorate(s) == 0;
	/* The nodes may date their loss of quorum a conf_loss() too early. */
	if (watchdog != NULL)
		g->strict &= g->last_at + get_join_time(s) +
			conf_loss(s->conf) +
			(g->dead >= 0 && s->conf->quorum.device_votes > 0 ?
				POLL_TIME :
				0) <
		    g->cut_at + s->conf->failure_timeout_us +
			wdrule_grace(watchdog->timeout_us) / 4 * 3;
	sim_trace(s, "stagger: the plan %s all nodes that run",
	    g->strict ? "keeps" : "need not keep");
}

static bool
is_lost(const struct sim *s, unsigned i)
{
	return !node_on(s, i) || s->nodes[i].inc != s->stagger->incs[i] ||
	    reserve_is_cut(s, i);
}

static void
check_losses(struct sim *s)
{
	struct sim_stagger *g = s->stagger;
	unsigned lost = 0;

	for (unsigned i = 0; i < s->n; i++)
		g->has_old |= (s->nodes[i].build->features & FEATURE_0_3) == 0;
	for (unsigned i = 0; i < s->n; i++) {
		if ((int)i == g->dead || !is_lost(s, i))
			continue;
		if (g->strict || (s->race && !g->has_old && ++lost > 1))
			sim_fail(s, INV_LATE_PORT,
			    "the outage has cost the healthy n%u", i + 1);
	}
}

static void
end_outage(struct sim *s)
{
	s->stagger->stage = OVER;
	s->until = s->now;
}

static void
return_ports(struct sim *s)
{
	const struct sim_stagger *g = s->stagger;
	const unsigned alive = s->n - (g->dead >= 0);
	uint64_t end = g->last_at + get_join_time(s) + SEC +
	    MAX(s->conf->failure_timeout_us, FORMER_WAIT);

	for (unsigned i = 0; i <= s->n; i++)
		if (!g->forwards[i] && s->now >= g->port_at[i])
			set_port(s, i, true);
	check_losses(s);
	if (s->conf->quorum.device_votes > 0)
		end += POLL_TIME + 2 * s->conf->qdevice.timeout_us;
	if (s->now < end)
		return;
	if (g->strict && count_quorate(s) < alive)
		sim_fail(s, INV_LATE_PORT, "quorum has not returned");
	end_outage(s);
}

void
chk_stagger(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	if (g == NULL)
		return;
	if (g->stage == RUNNING && is_complete(s))
		begin_outage(s);
	else if (g->stage == RUNNING && s->now > START_TIME)
		sim_fail(s, INV_LIVE_VIEW, "the cluster does not form");
	else if (g->stage == DOWN && g->boot_at == 0 && count_quorate(s) == 0)
		g->boot_at =
		    s->now + draw(s, 0, 1) * draw(s, 0, conf_loss(s->conf));
	else if (g->stage == DOWN && g->boot_at != 0 && s->now >= g->boot_at)
		draw_ports(s);
	else if (g->stage == RETURNING)
		return_ports(s);
}
