/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "stagger": the table "Outages" of clusterd-setup(8).  The seeds
 * take turns among its outages, and without -n among the clusters of "cluster
 * create".  All have reservations, mounts, and programs or guests.
 *
 * Ports return in any order, up to nearly a failure timeout apart; hosts up to
 * two minutes apart; the array up to five minutes late.  A witness has its own
 * port, and a request to it fails in an outage.  A quorum disk is on the
 * array, where requests wait.  In some seeds a node dies while the switch is
 * down, or the first ports return before quorum is lost.
 *
 *   RUNNING -complete cluster-> DOWN -time-> RETURNING -complete again-> OVER
 *
 * INV_LATE_PORT  If all nodes had lost quorum, no node that runs is fenced or
 *     restarts, unless a port returns too late for a watchdog.  A pair with
 *     two_node loses at most one node, unless one runs a release before 0.3.0
 *     (member_out.4).  The survivors of a dead node wait only once, and are not
 *     ended by their watchdogs for that wait.
 * INV_OUTAGE  An absent array costs no node and no quorum.  A pulled cable, or
 *     a fence after lost paths, costs only that host, whose key goes in time.
 *     After a power cut the cluster waits for all hosts, and each registers
 *     soon after its disk is back.  The cluster returns without an operator.
 * INV_PAUSE  Guests pause if their node has neither its links nor its array,
 *     and only then.
 */

#include "core/common/version.h"
#include "config/service_keys.h"
#include "core/node/node_internal.h"
#include "ipc/watchdog_rules.h"
#include "reserve.h"
#include "stagger.h"

#define FORMER_WAIT (5 * SEC)	/* RETURN_MAX of member_hold.c */
#define POLL_TIME   (9 * SEC)	/* until a node asks the quorum device again */
#define START_TIME  (900 * SEC) /* a registration may fail many times */
#define HOSTS_TIME  (120 * SEC)
#define ARRAY_TIME  (300 * SEC)
#define AGENT_TIME  (2 * SEC) /* a few jobs of the driver, if none fails */
#define RETRY_TIME  (5 * SEC) /* AGAIN_MAX of unfence.c */

enum cluster {
	THREE = 0,
	PAIR,
	WITNESS,
	DISK,
	CLUSTERS
};

enum outage {
	OUT_SWITCH = 0,
	OUT_SWITCH_ARRAY,
	OUT_POWER,
	OUT_ARRAY,
	OUT_CABLE,
	OUT_PATHS
};

enum stage {
	RUNNING = 0,
	DOWN,
	RETURNING,
	OVER
};

/* The entry after the nodes is the port of the witness or the array. */
struct host {
	uint64_t inc;
	uint64_t port_at, paths_at, power_at; /* when each returns */
	uint64_t unready_at; /* it last lacked quorum or the array */
	bool forwards, has_paths;
	bool may_pause;
};

struct sim_stagger {
	enum outage outage;
	enum stage stage;
	bool strict;  /* the plan names the nodes that are lost */
	bool has_old; /* a node has run a release before 0.3.0 */
	int dead;     /* the node that dies in the outage, or -1 */
	int victim;   /* the host without its cable or paths, or -1 */
	uint64_t cut_at, back_at; /* of the outage; back_at 0: not yet known */
	uint64_t fence_at;	  /* the operator's command; 0: none */
	uint64_t last_at;	  /* the last port or host returns */
	uint64_t array_at;	  /* the last path returns */
	struct host hosts[SIM_NODES_MAX + 1];
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_STAGGER], hi - lo + 1);
}

/* Other files give some multiples of 4 earlier releases, and so no guests. */
static enum cluster
get_cluster(const struct sim *s)
{
	return (enum cluster)((s->seed + s->seed / CLUSTERS) % CLUSTERS);
}

static enum outage
get_outage(const struct sim *s)
{
	static const enum outage turns[] = { OUT_SWITCH, OUT_SWITCH_ARRAY,
		OUT_POWER, OUT_ARRAY, OUT_CABLE, OUT_PATHS, OUT_SWITCH_ARRAY };

	return turns[s->seed % NITEMS(turns)];
}

unsigned
stagger_draw_nodes(struct sim *s)
{
	if (s->n == 0 && get_cluster(s) == PAIR)
		s->race = true;
	return get_cluster(s) == THREE && !s->race ? 3 : 2;
}

void
stagger_draw_worlds(struct sim *s)
{
	if (!world_is(s, WORLD_STAGGER))
		return;
	s->worlds |= UINT64_C(1) << WORLD_DRIVER | UINT64_C(1) << WORLD_STORAGE;
	if (s->seed / CLUSTERS / CLUSTERS % 2 == 0)
		s->worlds |= UINT64_C(1) << WORLD_CARRIER;
	if (s->seed % 5 >= 2 && !build_may_be_old(s))
		s->worlds |= UINT64_C(1) << WORLD_GUESTS;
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
	c->quorum.wait_for_all = true;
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
		    get_cluster(s) == WITNESS ? 2 * SEC : 10 * SEC;
}

void
stagger_draw(struct sim *s)
{
	if (!world_is(s, WORLD_STAGGER))
		return;
	s->stagger = calloc(1, sizeof(*s->stagger));
	ASSERT(s->stagger != NULL);
	s->stagger->outage = get_outage(s);
	s->stagger->dead = s->stagger->victim = -1;
	s->until = UINT64_MAX / 2; /* see end_outage() */
	memset(s->profile.weight, 0, sizeof(s->profile.weight));
	s->profile.op_every =
	    MAX(s->profile.op_every, s->conf->failure_timeout_us / 20);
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
	return stagger_is_running(s) &&
	    (s->stagger->dead == (int)node ||
		s->now < s->stagger->hosts[node].power_at);
}

bool
stagger_queues(const struct sim *s)
{
	return s->stagger != NULL && get_cluster(s) != WITNESS;
}

static bool
is_switch_out(const struct sim *s)
{
	return s->stagger->outage <= OUT_SWITCH_ARRAY;
}

bool
stagger_is_timed(const struct sim *s)
{
	return stagger_is_running(s) && !is_switch_out(s);
}

bool
stagger_lacks_array(const struct sim *s, unsigned node)
{
	return stagger_is_running(s) && !s->stagger->hosts[node].has_paths;
}

/* The quorum disk of a pair outlasts a switch that carries only the links. */
static bool
keeps_device(const struct sim *s)
{
	return s->stagger->outage == OUT_SWITCH && s->n == 2 &&
	    get_cluster(s) == DISK && !s->race;
}

static bool
reaches_device(const struct sim *s, unsigned i)
{
	const struct host *h = s->stagger->hosts;

	if (keeps_device(s))
		return true;
	return h[i].forwards && h[s->n].forwards &&
	    (h[i].has_paths || !stagger_queues(s));
}

/* Two nodes reach each other if both of their ports forward. */
static void
connect_host(struct sim *s, unsigned i, bool forwards, bool has_paths)
{
	struct host *h = s->stagger->hosts;

	h[i].forwards = forwards;
	h[i].has_paths = has_paths;
	sim_trace(s, "stagger: port %u is %s, %s the array", i + 1,
	    forwards ? "up" : "down", has_paths ? "with" : "without");
	for (unsigned a = 0; a < s->n; a++) {
		if (s->conf->quorum.device_votes > 0)
			disk_away(s, a, reaches_device(s, a) ? 0 : s->until);
		for (unsigned k = 0; k < s->n * s->conf->nlinks; k++) {
			unsigned b = k % s->n, l = k / s->n;

			if (s->net.dir[a][b][l].cut)
				s->net.dir[a][b][l].healed = s->now;
			s->net.dir[a][b][l].cut =
			    a != b && !(h[a].forwards && h[b].forwards);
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

/* resume_until ends a pause, and run_until begins one. */
static bool
get_guest_lease(const struct sim *s, unsigned i, struct guest_lease *l)
{
	return world_is(s, WORLD_GUESTS) && node_on(s, i) &&
	    node_get_guest_lease(s->nodes[i].core, l);
}

static bool
is_complete(const struct sim *s)
{
	struct guest_lease l;

	for (unsigned i = 0; i < s->n; i++)
		if (!node_on(s, i) || s->nodes[i].view.unsettled ||
		    s->nodes[i].leaving ||
		    (get_guest_lease(s, i, &l) &&
			l.resume_until <= node_local(s, i)) ||
		    s->nodes[i].run_since + 5 * SEC > s->now ||
		    !unfence_done(s->nodes[i].core->unfence) ||
		    s->nodes[i].view.device !=
			(s->conf->quorum.device_votes > 0))
			return false;
	return chk_view_settled(s) && s->fences == 0;
}

/* The plan is for a working cluster; for a new key, see fencing_key.1. */
static bool
has_old_keys(struct sim *s)
{
	bool old = true;

	for (unsigned i = 0; i < s->n; i++) {
		struct host *h = &s->stagger->hosts[i];

		if (!node_on(s, i) || !unfence_done(s->nodes[i].core->unfence))
			h->unready_at = s->now;
		old &= s->now > h->unready_at + 3 * s->conf->heartbeat_us;
	}
	return old;
}

/* A run with a short failure timeout has shorter outages. */
static uint64_t
draw_delay(struct sim *s, uint64_t most)
{
	return draw(s, 0,
	    most / (5 * SEC) * MIN(s->conf->failure_timeout_us, 5 * SEC));
}

/* The time for a session and a view, after a port has returned. */
static uint64_t
get_join_time(const struct sim *s)
{
	return 3 * s->conf->heartbeat_us;
}

static void
fail_switch(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	for (unsigned i = 0; i <= s->n; i++)
		connect_host(s, i, false, g->outage == OUT_SWITCH);
	if (s->race || keeps_device(s) || draw(s, 0, 7) == 0)
		g->back_at = s->now + draw(s, 0, 2 * conf_loss(s->conf));
	else if (draw(s, 0, 5) == 0) {
		g->dead = (int)draw(s, 0, s->n - 1);
		node_crash(s, (unsigned)g->dead, "it dies in the outage");
	}
}

static void
fail_array(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	g->strict = true;
	g->back_at = s->now + draw_delay(s, ARRAY_TIME);
	for (unsigned i = 0; i < s->n; i++)
		connect_host(s, i, true, false);
	if (g->outage != OUT_POWER)
		return;
	for (unsigned i = 0; i < s->n; i++) {
		g->hosts[i].power_at = s->now + draw_delay(s, HOSTS_TIME);
		g->last_at = MAX(g->last_at, g->hosts[i].power_at);
		node_crash(s, i, "a power cut");
	}
}

/* Half of these outages last until the host has lost its key. */
static void
fail_host(struct sim *s)
{
	struct sim_stagger *g = s->stagger;
	const bool lasts = draw(s, 0, 1) == 0;

	g->victim = (int)draw(s, 0, s->n - 1);
	connect_host(s, (unsigned)g->victim, g->outage == OUT_PATHS, false);
	g->strict = lasts || g->outage == OUT_PATHS;
	if (g->outage == OUT_CABLE && !lasts)
		g->back_at = s->now + draw(s, 0, 2 * conf_loss(s->conf));
	else if (g->outage == OUT_PATHS)
		*(lasts ? &g->fence_at : &g->back_at) =
		    s->now + draw_delay(s, ARRAY_TIME);
}

static void
begin_outage(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	g->stage = DOWN;
	g->cut_at = s->now;
	for (unsigned i = 0; i <= s->n; i++)
		g->hosts[i] = (struct host){ .forwards = true,
			.has_paths = true,
			.inc = i < s->n ? s->nodes[i].inc : 0 };
	if (is_switch_out(s))
		fail_switch(s);
	else if (g->outage == OUT_POWER || g->outage == OUT_ARRAY)
		fail_array(s);
	else
		fail_host(s);
}

static void
draw_ports(struct sim *s)
{
	const struct conf_device *watchdog = conf_watchdog(s->conf, 1);
	const uint64_t most = s->conf->failure_timeout_us - get_join_time(s);
	struct sim_stagger *g = s->stagger;

	for (struct host *h = g->hosts; h <= g->hosts + s->n; h++) {
		/* Half of the ports are the first or the last. */
		h->port_at = s->now +
		    (draw(s, 0, 1) == 0 ? draw(s, 0, most) :
					  most * draw(s, 0, 1));
		g->last_at = MAX(g->last_at, h->port_at);
	}
	g->strict = count_quorate(s) == 0 && !keeps_device(s);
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

/* The survivors of a dead node may need the quorum disk, so it is not late. */
static void
draw_returns(struct sim *s)
{
	struct sim_stagger *g = s->stagger;
	const bool is_late = g->dead < 0 && draw(s, 0, 1) == 0;
	uint64_t array = s->now;

	g->stage = RETURNING;
	g->last_at = MAX(g->last_at, s->now);
	if (is_switch_out(s))
		draw_ports(s);
	if (g->outage == OUT_SWITCH_ARRAY)
		array = g->hosts[s->n].port_at +
		    (is_late ? draw_delay(s, ARRAY_TIME) : 0);
	for (struct host *h = g->hosts; h < g->hosts + s->n; h++) {
		h->paths_at = MAX(array, h->port_at) +
		    (is_late ? draw_delay(s, 15 * SEC) : 0);
		g->array_at = MAX(g->array_at, h->paths_at);
		if (h->power_at == UINT64_MAX)
			h->power_at = h->paths_at;
	}
}

static bool
is_lost(const struct sim *s, unsigned i)
{
	return !node_on(s, i) || s->nodes[i].inc != s->stagger->hosts[i].inc ||
	    reserve_is_cut(s, i);
}

/* Does the plan give that node up? */
static bool
is_doomed(const struct sim *s, unsigned i)
{
	const struct sim_stagger *g = s->stagger;

	return (int)i == g->dead ||
	    ((int)i == g->victim &&
		(g->outage == OUT_CABLE ||
		    (g->fence_at != 0 && s->now >= g->fence_at)));
}

static void
check_losses(struct sim *s)
{
	struct sim_stagger *g = s->stagger;
	const bool spares_one = !is_switch_out(s) || s->race ||
	    (keeps_device(s) && s->watchdogs == NULL);
	unsigned lost = 0;

	for (unsigned i = 0; i < s->n; i++)
		g->has_old |= (s->nodes[i].build->features & FEATURE_0_3) == 0;
	for (unsigned i = 0; i < s->n && !(s->race && g->has_old); i++) {
		if (!is_lost(s, i) || (g->strict && is_doomed(s, i)))
			continue;
		if (g->strict || (spares_one && ++lost > 1))
			sim_fail(s,
			    is_switch_out(s) ? INV_LATE_PORT : INV_OUTAGE,
			    "the outage has cost the healthy n%u", i + 1);
	}
	if ((g->outage == OUT_ARRAY ||
		(g->outage == OUT_PATHS &&
		    !is_doomed(s, (unsigned)g->victim))) &&
	    count_quorate(s) < s->n)
		sim_fail(s, INV_OUTAGE, "the absent array has cost quorum");
}

/* No node registers meanwhile (unfence.1), as when a quorum disk returns. */
static bool
is_changing_view(const struct sim_node *n)
{
	struct order_info order;

	order_get(n->core->order, &order);
	return order.wedged;
}

static void
check_boots(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	for (unsigned i = 0; i < s->n; i++) {
		const struct sim_node *n = &s->nodes[i];
		struct host *h = &g->hosts[i];

		if (s->now < h->power_at && count_quorate(s) > 0)
			sim_fail(s, INV_OUTAGE, "quorum without n%u", i + 1);
		if (!node_on(s, i) || !n->view.primary || !h->has_paths ||
		    is_changing_view(n))
			h->unready_at = s->now;
		else if (!unfence_done(n->core->unfence) &&
		    s->now > h->unready_at + RETRY_TIME + AGENT_TIME)
			sim_fail(s, INV_OUTAGE, "n%u registers late", i + 1);
	}
}

/* Without a guest, a node does not ask for its key. */
static void
check_pause(struct sim *s, unsigned i)
{
	const struct sim_stagger *g = s->stagger;
	const uint64_t due = s->conf->failure_timeout_us + GUEST_GRACE_US;
	struct host *h = &s->stagger->hosts[i];
	const bool is_alone = !h->forwards && !h->has_paths;
	struct guest_lease l;
	bool runs;

	if (!get_guest_lease(s, i, &l) || is_lost(s, i))
		return;
	runs = l.run_until > node_local(s, i);
	h->may_pause |= is_alone || is_doomed(s, i) ||
	    !lspace_is_joined(s->nodes[i].core->lspace, GUEST_SPACE);
	if (!runs && !h->may_pause)
		sim_fail(s, INV_PAUSE, "n%u pauses its guests", i + 1);
	if (runs && is_alone && s->now > g->cut_at + due + SEC)
		sim_fail(s, INV_PAUSE, "n%u does not pause its guests", i + 1);
}

/* The plan's time for a failover, from the pulled cable or the command. */
static void
await_fence(struct sim *s)
{
	struct sim_stagger *g = s->stagger;
	const unsigned victim = (unsigned)g->victim;
	uint64_t most = conf_loss(s->conf) + get_join_time(s) + AGENT_TIME;

	/* Without a carrier, as on a direct cable, the survivor yields. */
	if (world_unplugs(s, (victim + 1) % s->n))
		most += s->conf->failure_timeout_us / 2;
	if (s->now < g->fence_at)
		return;
	if (g->cut_at < g->fence_at) {
		g->cut_at = s->now;
		s->op_fenced[victim] = true;
		g->hosts[victim].power_at = UINT64_MAX; /* its mount hangs */
		operator_orders(s, (victim + 1) % s->n, "fence",
		    s->conf->nodes[victim].name);
	}
	if (!s->reserve->n[victim].key)
		g->back_at = s->now + draw(s, 0, 2 * conf_loss(s->conf));
	else if (s->now > g->cut_at + most)
		sim_fail(s, INV_OUTAGE, "n%u keeps its key", victim + 1);
}

static void
await_return(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	if (g->back_at != 0 && s->now >= g->back_at)
		draw_returns(s);
	else if (g->back_at == 0 && g->victim >= 0)
		await_fence(s);
	else if (g->back_at == 0 && count_quorate(s) == 0)
		g->back_at = s->now +
		    draw(s, 0, 1) *
			draw(s, 0, conf_loss(s->conf) + 2 * GUEST_GRACE_US);
}

static void
end_outage(struct sim *s)
{
	s->stagger->stage = OVER;
	s->until = s->now;
}

static void
return_hosts(struct sim *s)
{
	const struct sim_stagger *g = s->stagger;
	uint64_t end = g->last_at + get_join_time(s) + SEC +
	    MAX(s->conf->failure_timeout_us, FORMER_WAIT);

	for (unsigned i = 0; i <= s->n; i++) {
		const struct host *h = &g->hosts[i];
		const bool forwards = h->forwards || s->now >= h->port_at;
		const bool has_paths = h->has_paths || s->now >= h->paths_at;

		if (forwards != h->forwards || has_paths != h->has_paths)
			connect_host(s, i, forwards, has_paths);
	}
	if (s->conf->quorum.device_votes > 0)
		end += POLL_TIME + 2 * s->conf->qdevice.timeout_us;
	if (s->now < end)
		return;
	if (g->strict && is_switch_out(s) &&
	    count_quorate(s) < s->n - (g->dead >= 0))
		sim_fail(s, INV_LATE_PORT, "quorum has not returned");
	if (g->dead >= 0 || (s->now > g->array_at && is_complete(s)))
		end_outage(s);
	else if (s->now > MAX(end, g->array_at) + START_TIME)
		sim_fail(s, INV_OUTAGE, "the cluster needs an operator");
}

void
chk_stagger(struct sim *s)
{
	struct sim_stagger *g = s->stagger;

	if (g == NULL)
		return;
	/* An unfinished command of the operator would count as a cost. */
	if (g->stage == RUNNING && has_old_keys(s) && s->op_client == 0 &&
	    is_complete(s))
		begin_outage(s);
	else if (g->stage == RUNNING && s->now > START_TIME)
		sim_fail(s, INV_LIVE_VIEW, "the cluster does not form");
	else if (g->stage == DOWN)
		await_return(s);
	else if (g->stage == RETURNING)
		return_hosts(s);
	if (!stagger_is_running(s))
		return;
	if (g->outage == OUT_POWER)
		check_boots(s);
	else if (g->stage == RETURNING || !is_switch_out(s))
		check_losses(s);
	for (unsigned i = 0; i < s->n; i++)
		check_pause(s, i);
}
