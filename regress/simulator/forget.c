/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The jobs of clusterd-reserve for node_repair.c, and the world "forget": the
 * array loses its keys again and again, also in the middle of a repair.  A
 * quarter of the seeds with new logins (reserve.c) have this world instead.
 *
 * A registration first gives one path the key, and then the others.  It may
 * fail in between, wait in a paused node, or time out and stay in the array.
 * Its node is then often isolated, while the others restart.  A command in the
 * array outlives the daemon, but we assume that it ends with its machine.
 *
 * INV_KEY  No fence succeeds while a registration of its victim is in flight.
 *          If unfencing has sent it, that holds for a victim with a mount.
 * INV_CUT_OFF  No node reserves while a mount lacks its key on a path.
 */

#include "reserve.h"
#include "stagger.h"

enum step {
	FG_LOSE = FORGET_STEPS,
	FG_JOB,	    /* it reads the disk; link: its code */
	FG_ARRIVE,  /* a registration; req 0: its job has ended */
	FG_PATHS,   /* the other paths get the key */
	FG_TIMEOUT, /* of that job */
	FG_UNFENCE, /* a late registration of unfencing arrives */
	FG_ISOLATE,
	FG_RESTART,
	FG_NOTHING
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_FORGET], hi - lo + 1);
}

static bool
chance(struct sim *s, unsigned percent)
{
	return !s->calm && forget_is_on(s) && draw(s, 0, 99) < percent;
}

/* The new step belongs to the same job as that one. */
static struct sim_event *
plan(struct sim *s, const struct sim_event *job, enum step step, uint64_t most)
{
	struct sim_event *e =
	    heap_add(&s->heap, s->now + draw(s, most / 8, most), SE_RESERVE);

	e->what = (int)step;
	e->node = job->node;
	e->life = job->life;
	e->req = job->req;
	return e;
}

bool
forget_is_on(const struct sim *s)
{
	return world_is(s, WORLD_FORGET) ||
	    (reserve_has_logins(s) && s->seed % 4 == 3);
}

bool
forget_is_repaired(const struct sim *s)
{
	if (s->reserve == NULL || !forget_is_on(s))
		return true;
	for (unsigned i = 0; i < s->n; i++)
		if (node_on(s, i) && !s->reserve->n[i].key)
			return false;
	return s->reserve->held;
}

void
forget_draw(struct sim *s)
{
	if (forget_is_on(s))
		(void)plan(s, &(struct sim_event){ .node = 0 }, FG_LOSE,
		    4 * SEC);
}

void
forget_check_fence(struct sim *s, unsigned i)
{
	const struct sim_client *mount = &s->nodes[i].clients[0];
	const struct disk_user *u = &s->reserve->n[i];

	if (u->flying > 0 ||
	    (u->unfencing > 0 && node_on(s, i) && mount->open && mount->joined))
		sim_fail(s, INV_KEY,
		    "n%u is fenced, and its registration is in flight",
		    s->nodes[i].id);
}

static void
check_paths(struct sim *s, unsigned i, uint64_t users)
{
	for (unsigned k = 0; k < s->n; k++)
		if (s->reserve->n[k].partial && reserve_sees_mount(s, i, k) &&
		    (users >> k & 1) != 0)
			sim_fail(s, INV_CUT_OFF,
			    "n%u reserves, and n%u lacks its key on a path",
			    s->nodes[i].id, s->nodes[k].id);
}

/* unfence.4 excepts a member that begins to work while the agent runs. */
void
forget_check_paths(struct sim *s, unsigned i)
{
	check_paths(s, i, s->reserve->n[i].users);
}

void
forget_end_session(struct sim *s, unsigned i)
{
	if (s->reserve == NULL)
		return;
	s->reserve->n[i].flying = s->reserve->n[i].unfencing = 0;
	s->reserve->n[i].unanswered = false;
	for (unsigned k = 0; k < s->heap.n; k++) {
		struct sim_event *e = s->heap.v[k].e;

		if (e->type == SE_RESERVE && e->node == i &&
		    (e->what == FG_ARRIVE || e->what == FG_PATHS ||
			e->what == FG_UNFENCE))
			e->what = FG_NOTHING;
	}
}

void
forget_start_job(struct sim *s, unsigned i, const struct action *act)
{
	const struct sim_event job = { .node = i,
		.life = s->nodes[i].life,
		.req = act->req };

	plan(s, &job, FG_JOB, chance(s, 10) ? SEC : 50 * MS)->link =
	    (unsigned)act->code;
}

static bool
is_running(const struct sim *s, const struct sim_event *job)
{
	return job->req != 0 && node_on(s, job->node) &&
	    s->nodes[job->node].life == job->life;
}

static void
answer(struct sim *s, const struct sim_event *job, enum fence_plug plug)
{
	struct event ev = { .type = EV_FENCE_TESTED,
		.req = job->req,
		.ok = plug != PLUG_UNKNOWN,
		.plug = (uint8_t)plug };

	if (is_running(s, job))
		node_input(s, job->node, &ev);
}

static void
send_registration(struct sim *s, const struct sim_event *job)
{
	struct disk_user *u = &s->reserve->n[job->node];

	u->flying++;
	if (chance(s, 10)) {
		sim_trace(s, "the array holds a registration of n%u",
		    s->nodes[job->node].id);
		u->unanswered = true;
		plan(s, job, FG_ARRIVE, 40 * SEC)->req = 0;
		(void)plan(s, job, FG_TIMEOUT, SEC);
		(void)plan(s, job, FG_ISOLATE, 6 * SEC);
	} else if (chance(s, 6)) {
		node_pause(s, job->node,
		    plan(s, job, FG_ARRIVE, 10 * SEC)->at - s->now);
		if (chance(s, 50))
			(void)plan(s, job, FG_RESTART, 400 * MS);
	} else
		(void)plan(s, job, FG_ARRIVE, 20 * MS);
	if (chance(s, 3))
		reserve_lose_keys(s);
}

void
forget_delay_unfencing(struct sim *s, unsigned i)
{
	const struct sim_event job = { .node = i };

	/* Beside an earlier release no node is marked: clusterd-fencing(7). */
	if (build_may_be_old(s) || !chance(s, 8))
		return;
	sim_trace(s, "the array holds an unfencing of n%u", s->nodes[i].id);
	s->reserve->n[i].unfencing++;
	s->reserve->n[i].unanswered = true;
	(void)plan(s, &job, FG_UNFENCE, 40 * SEC);
	(void)plan(s, &job, FG_ISOLATE, SEC);
}

static enum fence_plug
reserve_disk(struct sim *s, unsigned i)
{
	struct sim_reserve *r = s->reserve;

	if (r->held)
		return PLUG_ON;
	for (unsigned k = 0; k < s->n; k++)
		if (!r->n[k].key)
			return PLUG_UNKNOWN;
	check_paths(s, i, UINT64_MAX); /* a repair has no exception */
	sim_trace(s, "n%u reserves the disks after a repair", s->nodes[i].id);
	r->held = true;
	return PLUG_ON;
}

static void
run_job(struct sim *s, const struct sim_event *job)
{
	const struct sim_reserve *r = s->reserve;
	const struct disk_user *u = &r->n[job->node];
	enum fence_plug plug = PLUG_ON;

	if (!is_running(s, job))
		return;
	/* FENCE_SETTLE opens no disk. */
	if (chance(s, 2) ||
	    (job->link != FENCE_SETTLE && stagger_lacks_array(s, job->node)))
		plug = PLUG_UNKNOWN;
	else if (job->link == FENCE_CHECK)
		plug = !r->held ? PLUG_UNSAFE : u->key ? PLUG_ON : PLUG_CUT;
	else if (job->link == FENCE_SETTLE)
		plug = u->unanswered || u->flying > 0 ? PLUG_UNSAFE : PLUG_ON;
	else if (job->link == FENCE_RESERVE)
		plug = reserve_disk(s, job->node);
	else if (job->link == FENCE_REGISTER && !r->held) {
		send_registration(s, job);
		return;
	}
	answer(s, job, plug);
}

/* A test makes its node check the disk before the next period. */
static void
lose_keys(struct sim *s, const struct sim_event *e)
{
	const unsigned i = (unsigned)draw(s, 0, s->n - 1);

	(void)plan(s, e, FG_LOSE, 8 * SEC);
	reserve_lose_keys(s);
	if (chance(s, 80) && node_on(s, i) && !s->nodes[i].paused)
		operator_orders(s, i, "fence-test", "");
}

static void
inject_fault(struct sim *s, const struct sim_event *e)
{
	if (e->what == FG_LOSE)
		lose_keys(s, e);
	else if (e->what == FG_RESTART)
		storage_restart_survivors(s, e->node);
	else if (e->what == FG_ISOLATE) {
		fault_cut_off(s, e->node, draw(s, 2 * SEC, 8 * SEC));
		if (chance(s, 50))
			(void)plan(s, e, FG_RESTART, 2 * SEC);
	}
}

void
forget_event(struct sim *s, const struct sim_event *e)
{
	struct disk_user *u = &s->reserve->n[e->node];

	if (e->what == FG_JOB) {
		run_job(s, e);
	} else if (e->what == FG_ARRIVE) {
		u->partial |= !u->key;
		u->key = true;
		u->missed = 0;
		(void)plan(s, e, FG_PATHS, chance(s, 20) ? SEC : 20 * MS);
	} else if (e->what == FG_PATHS) {
		const bool done = is_running(s, e) && u->key && !chance(s, 5);

		u->flying--;
		u->partial &= !done;
		if (done)
			u->stale = PLUG_UNKNOWN;
		answer(s, e, done ? PLUG_ON : PLUG_UNKNOWN);
	} else if (e->what == FG_UNFENCE) {
		u->unfencing--;
		u->partial |= !u->key;
		u->key = true;
		u->missed = 0;
	} else if (e->what == FG_TIMEOUT) {
		answer(s, e, PLUG_UNKNOWN);
	} else if (s->phase == PH_FAULTS)
		inject_fault(s, e);
}
