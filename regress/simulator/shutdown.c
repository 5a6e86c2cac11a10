/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "shutdown": a UPS shuts all nodes down within some seconds, and
 * each parent reports that as parent_maintenance.c does.  Some programs go on
 * working, a few for over six minutes.  The battery may run out meanwhile.
 * Then only a majority starts, and later the rest.
 *
 *   RUNNING -complete cluster-> STOPPING -all are off-> MAJORITY -a lock-> OVER
 *
 * A third of the seeds have the usual faults throughout.  Only INV_ENDS and the
 * oracles of other files apply to those, and to runs with earlier releases.
 *
 * INV_SAVES  A node has quorum until its programs have ended.
 * INV_ENDS  Every daemon ends soon after the last program.
 * INV_SPARED  The majority grants locks, and fences no node that had finished,
 *     unless that node had quorum alone.
 */

#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "ipc/standby.h"
#include "shutdown.h"

#define LONG_WORK   (365 * SEC)
#define END_CALM    (5 * SEC)
#define END_FAULTS  (90 * SEC)
#define REPORT_TIME (2 * SEC) /* from a signal until the report is stored */
#define RETURN_TIME (20 * SEC)

enum stage {
	RUNNING = 0,
	STOPPING,
	MAJORITY,
	OVER
};

struct parent {
	uint64_t begins, unmounts, signalled; /* true times */
	uint32_t grace;			      /* seconds */
	uint64_t life;			      /* of the engine that has: */
	uint64_t state;			      /* ... these flags and seconds */
	bool stays_off;
};

struct sim_shutdown {
	enum stage stage;
	bool faults, announced;
	bool strict; /* all oracles apply */
	uint64_t since, last_signal;
	uint64_t battery; /* it is empty then */
	uint64_t grants, unblock_at;
	struct electorate elect;
	bool tie_moved; /* to a node that stopped later */
	struct parent parents[SIM_NODES_MAX];
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_SHUTDOWN], hi - lo + 1);
}

void
shutdown_draw(struct sim *s)
{
	struct sim_shutdown *d;

	if (!world_is(s, WORLD_SHUTDOWN))
		return;
	d = s->shutdown = calloc(1, sizeof(*d));
	ASSERT(d != NULL);
	d->faults = shutdown_has_faults(s);
	d->since = draw(s, SEC, 4 * SEC);
	s->until = UINT64_MAX / 2; /* see end_world() */
	s->profile.op_every = MAX(s->profile.op_every, 100 * MS);
	if (d->faults)
		return;
	memset(s->profile.weight, 0, sizeof(s->profile.weight));
	s->profile.fence_late = 0;
	s->net.loss = MIN(s->net.loss, 20U);
	s->net.replay = false;
}

/* Other worlds bring faults of their own. */
bool
shutdown_has_faults(const struct sim *s)
{
	return s->seed % 3 == 0 || s->worlds != UINT64_C(1) << WORLD_SHUTDOWN ||
	    s->generated || s->race;
}

bool
shutdown_holds(const struct sim *s, unsigned node)
{
	const struct sim_shutdown *d = s->shutdown;

	return d != NULL &&
	    (d->stage == STOPPING ||
		(d->stage == MAJORITY && d->parents[node].stays_off));
}

bool
shutdown_has_operator(const struct sim *s)
{
	return s->shutdown != NULL && !s->shutdown->faults &&
	    s->shutdown->stage != OVER;
}

static void
send_state(struct sim *s, unsigned i, unsigned flags, uint32_t seconds)
{
	struct parent *p = &s->shutdown->parents[i];
	uint64_t state = (uint64_t)seconds << 8 | flags;
	struct wbuf w;

	if (p->life == s->nodes[i].life && p->state == state)
		return;
	p->life = s->nodes[i].life;
	p->state = state;
	wbuf_init(&w, 64);
	wbuf_u8(&w, MAINT_STATE);
	standby_put(&w, &(struct standby_table){ .n = 0 });
	wbuf_u8(&w, false);
	for (unsigned k = 0; k < 4; k++)
		wbuf_str(&w, "");
	wbuf_u8(&w, (uint8_t)flags);
	wbuf_str(&w, "");
	wbuf_u32(&w, seconds);
	node_input(s, i,
	    &(struct event){ .type = EV_MAINT, .data = w.data, .len = w.len });
	wbuf_free(&w);
}

static void
end_programs(struct sim *s, unsigned i)
{
	for (unsigned k = 0; k < SIM_CLIENTS && node_on(s, i); k++) {
		client_kill(s, i, k);
		if (!s->nodes[i].clients[k].open)
			s->nodes[i].clients[k].next_at = UINT64_MAX;
	}
}

static void
run_parent(struct sim *s, unsigned i)
{
	const struct sim_shutdown *d = s->shutdown;
	const struct parent *p = &d->parents[i];
	unsigned flags =
	    STOP_FLAG_STOPS | (d->announced ? STOP_FLAG_ANNOUNCED : 0);

	if (d->stage != STOPPING || s->now < p->begins) {
		send_state(s, i, STOP_FLAG_BUSY, 0);
		return;
	}
	if (s->now < p->unmounts) {
		send_state(s, i, flags | STOP_FLAG_BUSY,
		    p->grace - (uint32_t)((s->now - p->begins) / SEC));
		return;
	}
	if (s->nodes[i].paused)
		return;
	/* Otherwise some programs outlive the signal. */
	if (!world_is(s, WORLD_PROGRAMS))
		end_programs(s, i);
	send_state(s, i, flags, 0);
	if (s->now >= p->signalled && node_on(s, i) && !s->nodes[i].leaving)
		node_stop(s, i);
}

static void
enter_stage(struct sim *s, enum stage stage)
{
	static const char *const names[] = { [STOPPING] = "all nodes stop",
		[MAJORITY] = "a majority starts",
		[OVER] = "all nodes start" };

	s->shutdown->stage = stage;
	s->shutdown->since = s->now;
	sim_trace(s, "shutdown: %s", names[stage]);
}

static void
begin_shutdown(struct sim *s)
{
	static const uint64_t skews[] = { 0, 50 * MS, SEC, 8 * SEC };
	struct sim_shutdown *d = s->shutdown;
	uint64_t skew, work;
	struct parent *p;

	d->announced = draw(s, 0, 2) > 0;
	skew = skews[draw(s, 0, d->announced ? 3 : 2)];
	d->strict =
	    !d->faults && (s->nodes[0].view.features & FEATURE_0_4) != 0;
	d->elect = s->nodes[0].view.elect;
	for (unsigned i = 0; i < s->n; i++) {
		p = &d->parents[i];
		work = draw(s, 0, 2) == 0 ? draw(s, 0, 4 * SEC) : 0;
		/* Long runs cost much, and so are rare and slow. */
		if (i == 0 && d->strict && s->seed % 64 == 1) {
			work += LONG_WORK + skew;
			s->profile.op_every = 5 * SEC;
		}
		p->grace = (uint32_t)(work / SEC + draw(s, 1, 600));
		p->begins = s->now + draw(s, 0, skew);
		p->signalled = p->unmounts = p->begins + work;
		if (d->announced && draw(s, 0, 2) == 0)
			p->signalled += draw(s, 0, 2 * SEC);
		d->last_signal = MAX(d->last_signal, p->signalled);
	}
	d->battery =
	    draw(s, 0, 3) == 0 ? draw(s, s->now, d->last_signal) : UINT64_MAX;
	enter_stage(s, STOPPING);
}

/* Have these nodes quorum: one alone, or all that start? */
static bool
has_quorum(const struct sim *s, int alone)
{
	struct vote_nodes voters = { .n = 0 }, none = { .n = 0 };
	struct electorate elect = s->shutdown->elect;
	struct tally t;

	if (alone < 0 && s->shutdown->tie_moved)
		elect.tie = 0;
	for (unsigned i = 0; i < s->n; i++)
		if (alone < 0 ? !s->shutdown->parents[i].stays_off :
				(int)i == alone)
			vote_add(&voters, s->nodes[i].id);
	return electorate_wins(&elect, &voters, &none, &t);
}

static void
start_majority(struct sim *s)
{
	struct sim_shutdown *d = s->shutdown;
	unsigned first = (unsigned)draw(s, 0, s->n - 1), i;
	struct parent *p;

	for (unsigned k = 0; k < s->n; k++) {
		i = (first + k) % s->n;
		p = &d->parents[i];
		p->stays_off = d->faults ||
		    (p->signalled + REPORT_TIME < d->battery &&
			!has_quorum(s, (int)i));
		if (!has_quorum(s, -1))
			p->stays_off = false;
	}
	d->grants = s->grants;
	d->unblock_at = s->now + 4 * SEC;
	s->profile.op_every = MIN(s->profile.op_every, 100 * MS);
	enter_stage(s, MAJORITY);
}

static void
check_stopping(struct sim *s)
{
	struct sim_shutdown *d = s->shutdown;
	bool all_off = true;

	for (unsigned i = 0; i < s->n; i++) {
		if (s->now >= d->battery)
			node_crash(s, i, "the battery is empty");
		else if (d->strict && s->now < d->parents[i].unmounts &&
		    !s->nodes[i].view.primary)
			sim_fail(s, INV_SAVES,
			    "n%u has lost quorum, and its programs still work",
			    i + 1);
		if (!node_on(s, i))
			continue;
		all_off = false;
		d->tie_moved |= s->nodes[i].view.primary &&
		    s->nodes[i].view.elect.tie != d->elect.tie;
		if (s->now >
		    d->last_signal + (d->strict ? END_CALM : END_FAULTS))
			sim_fail(s, INV_ENDS, "n%u does not end", i + 1);
	}
	if (all_off)
		start_majority(s);
}

static void
check_spared(struct sim *s, unsigned i)
{
	struct fencing_info fi;

	for (unsigned v = 0; fencing_info(s->nodes[i].core->fencing, v, &fi);
	     v++)
		if (s->shutdown->parents[node_index(s, fi.node)].stays_off &&
		    fi.state != FS_DONE)
			sim_fail(s, INV_SPARED,
			    "n%u awaits the fence of n%u, which had finished",
			    i + 1, fi.node);
}

static void
end_world(struct sim *s)
{
	enter_stage(s, OVER);
	s->until = s->now;
}

static void
check_majority(struct sim *s)
{
	struct sim_shutdown *d = s->shutdown;
	const struct vote_options *q = &s->conf->quorum;

	for (unsigned i = 0; d->strict && i < s->n; i++) {
		if (!node_on(s, i))
			continue;
		check_spared(s, i);
		if (s->now < d->unblock_at ||
		    !operator_is_advised(s, i, "quorum unblock"))
			continue;
		d->unblock_at = s->now + SEC;
		operator_orders(s, i, "quorum-unblock", "");
	}
	if (s->grants == d->grants &&
	    s->now < d->since + (d->strict ? RETURN_TIME : 5 * SEC))
		return;
	/* With these options, the last nodes to stop may have all votes. */
	if (s->grants == d->grants && d->strict && !q->last_man_standing &&
	    !q->downscale)
		sim_fail(s, INV_SPARED, "the majority grants no lock");
	end_world(s);
}

static bool
is_ready(const struct sim *s)
{
	const struct sim_shutdown *d = s->shutdown;

	if (s->now < d->since || d->faults)
		return s->now >= d->since;
	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].view.unsettled ||
		    s->nodes[i].run_since + SEC > s->now)
			return false;
	return chk_view_settled(s) && s->fences == 0;
}

void
chk_shutdown(struct sim *s)
{
	const struct sim_shutdown *d = s->shutdown;

	if (d == NULL)
		return;
	for (unsigned i = 0; i < s->n; i++)
		if (node_on(s, i))
			run_parent(s, i);
	if (d->stage == STOPPING)
		check_stopping(s);
	else if (d->stage == MAJORITY)
		check_majority(s);
	else if (d->stage == RUNNING && is_ready(s))
		begin_shutdown(s);
	else if (d->stage == RUNNING && s->now > 30 * SEC)
		end_world(s); /* the other oracles say why */
}
