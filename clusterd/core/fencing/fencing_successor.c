/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A successor is a later incarnation of a victim's node that is heard, but not
 * a member yet.  Its admission completes the fence.  But a command that a
 * device has received cannot be recalled, and would switch the new member off.
 * So admission and attempts take turns.
 *
 * These rules only delay.  A successor outside the view is never evidence, and
 * no replicated state depends on one.  An operator's fence is exempt.
 *
 * fencing_successor.1  A member delays each attempt at most once, for a fixed
 *     time.  So a successor that keeps crashing, or that is never admitted,
 *     cannot prevent an attempt.
 * fencing_successor.2  Admission waits from the claim of an attempt until its
 *     result, the loss of its executor, its FM_IDLE, or the timeout of its
 *     agents.  The drivers switch nothing off, and are not waited for.
 * fencing_successor.3  Admission waits only if all members know this rule.
 *     Otherwise the next view could take successors in place of the members
 *     that wait (member_graph.c).
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "core/common/version.h"
#include "fencing_internal.h"

/* A join takes some 200 ms even with the shortest timers. */
#define DELAY_MIN_US UINT64_C(500000)
/* A job may queue for one timeout, run for another, and then verify. */
#define VERIFY_US UINT64_C(60000000)

static bool
hears_successor(const struct fencing *f, const struct victim *v, uint64_t now)
{
	int i = conf_node_index(f->conf, v->node);

	return i >= 0 &&
	    (f->session[i] > v->inc || now < f->successor_until[i]);
}

void
successor_start_attempt(const struct fencing *f, struct victim *v,
    const struct bus *bus)
{
	const struct conf_device *d;
	const struct conf_level *l;
	uint64_t until = 0, result_by = 0;

	if (v->state != FS_PENDING || fencing_rounds(f, v) == 0)
		return;
	l = &fencing_conf(f, v)->levels[fencing_level(f, v)];
	for (unsigned i = 0; i < l->ndevices; i++) {
		d = &f->conf->devices[l->devices[i]];
		if (conf_device_runs(d)) /* fencing_successor.2 */
			until = MAX(until, bus->now + d->timeout_us);
		if (d->driver != DRIVER_WATCHDOG)
			result_by = MAX(result_by,
			    bus->now + 2 * d->timeout_us + VERIFY_US);
	}
	v->successor.claimed = true;
	v->successor.runs_until = until;
	v->successor.result_by = result_by;
}

void
successor_end_attempt(struct victim *v)
{
	v->successor.claimed = v->successor.reported = false;
	v->successor.runs_until = v->successor.result_by = 0;
}

/* Only the executor knows that its claim was void, or its agents stopped. */
static void
withdraw_claim(const struct fencing *f, struct victim *v, struct bus *bus)
{
	if (!v->successor.claimed || v->executor != f->self ||
	    v->exec_inc != f->inc || v->run.on || v->start_at == UINT64_MAX ||
	    !f->synced)
		return;
	successor_end_attempt(v);
	if ((f->view.features & FEATURE_ADMIT) != 0)
		run_announce(v, FM_IDLE, bus);
}

static void
delay_attempt(const struct fencing *f, struct victim *v, struct bus *bus)
{
	uint64_t delay = MAX(f->conf->failure_timeout_us, DELAY_MIN_US);

	if (v->successor.claimed ||
	    v->successor.delay_until != 0) /* fencing_successor.1 */
		return;
	v->successor.delay_until = bus->now + delay;
	bus_event(bus, EVK_FENCE, EVL_INFO,
	    "fence: %s has %llu ms to join, because a newer incarnation is "
	    "heard",
	    bus_name(bus, v->node), (unsigned long long)delay / 1000);
}

static void
report_wait(struct victim *v, uint64_t until, struct bus *bus)
{
	if (until <= bus->now || v->successor.reported)
		return;
	v->successor.reported = true;
	bus_event(bus, EVK_FENCE, EVL_INFO,
	    "fence: %s cannot join for up to %llu ms, because attempt %u has "
	    "started and may still switch it off",
	    bus_name(bus, v->node),
	    (unsigned long long)(until - bus->now) / 1000, v->attempt + 1);
}

void
successor_update(const struct fencing *f, struct victim *v, struct bus *bus)
{
	bool applies = v->state == FS_PENDING && !v->requested;
	struct note_fence_runs *told = &v->successor.told;
	uint64_t until = 0, result_by;
	struct note *n;

	if (applies)
		withdraw_claim(f, v, bus);
	if (applies && (f->view.features & FEATURE_ADMIT) != 0)
		until = v->successor.runs_until; /* fencing_successor.3 */
	if (applies && f->primary && hears_successor(f, v, bus->now)) {
		delay_attempt(f, v, bus);
		report_wait(v, until, bus);
	}
	result_by = v->state == FS_PENDING ? v->successor.result_by : 0;
	if (until == told->until && result_by == told->result_by)
		return;
	*told = (struct note_fence_runs){ until, result_by };
	n = bus_note(bus, NOTE_FENCE_RUNS, NULL, 0);
	n->node = v->node;
	n->inc = v->inc;
	n->fence_runs = *told;
}

uint64_t
successor_start_at(const struct victim *v)
{
	return MAX(v->start_at, v->requested ? 0 : v->successor.delay_until);
}
