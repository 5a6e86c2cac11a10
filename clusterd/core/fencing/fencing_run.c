/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The executor of a fence: starts every device of the attempt's level at
 * once, waits for all of them, and orders one result.  Any device that fails
 * fails the level, and the others are cancelled: with two power supplies a
 * node is off only when both outlets are.
 *
 * A success counts only if the device itself says that the node is off, or if
 * its agent has no way to ask it.  It is made a failure here, before the
 * others hear of it: they believe what is ordered.
 *
 * A node that is only cut off from the disks runs on.  While programs there may
 * rely on locks, the result is not ok, but RESULT_CUT_ONLY (fencing_cut.c).
 *
 * And a machine that is off is silent: while somebody hears it (fencing_alive.c),
 * the success waits, and becomes a failure in the end.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "core/common/version.h"
#include "fencing_internal.h"

#define BACKOFF_US  UINT64_C(1000000)
#define BACKOFF_MAX 30

const struct conf_node *
fencing_conf(const struct fencing *f, const struct victim *v)
{
	return conf_node(f->conf, v->node);
}

/* Attempts until every level had all its tries; 0: it has no level. */
unsigned
fencing_rounds(const struct fencing *f, const struct victim *v)
{
	const struct conf_node *cn = fencing_conf(f, v);

	return cn == NULL ? 0 : cn->nlevels * MAX(f->conf->fence_tries, 1u);
}

unsigned
fencing_level(const struct fencing *f, const struct victim *v)
{
	return v->attempt / MAX(f->conf->fence_tries, 1u) %
	    fencing_conf(f, v)->nlevels;
}

/* Pause before an attempt: none within a round over all levels. */
uint64_t
fencing_backoff(const struct fencing *f, const struct victim *v)
{
	unsigned rounds = fencing_rounds(f, v);
	unsigned cycle;

	if (rounds == 0 || v->attempt == 0 || v->attempt % rounds != 0)
		return 0;
	cycle = MIN(v->attempt / rounds, 6u);
	return MIN(1u << (cycle - 1), (unsigned)BACKOFF_MAX) * BACKOFF_US;
}

/* As evidence_of() reads it, and the first version. */
static uint8_t
evidence_flag(const struct fencing *f, enum evidence e)
{
	if ((f->view.features & FEATURE_EVIDENCE) != 0)
		return (uint8_t)e;
	return evidence_old(e) == EVID_POWER;
}

void
run_result(const struct victim *v, bool ok, uint8_t flag, const char *text,
    struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, 512);
	wbuf_u8(&w, FM_RESULT);
	wbuf_u16(&w, v->node);
	wbuf_u64(&w, v->inc);
	wbuf_u32(&w, fencing_number(v));
	wbuf_u8(&w, ok);
	wbuf_u8(&w, flag);
	wbuf_str(&w, text);
	fencing_order(bus, &w);
	wbuf_free(&w);
}

static void
send_result(const struct fencing *f, struct victim *v, bool ok, struct bus *bus)
{
	run_result(v, ok, evidence_flag(f, v->run.evidence), v->run.text, bus);
}

/* Nobody is asked: reset_poll() answers. */
static bool
watchdog(const struct fencing *f, const struct victim *v, unsigned i)
{
	return f->conf->devices[v->run.device[i]].driver == DRIVER_WATCHDOG;
}

void
run_cancel(struct fencing *f, struct victim *v, struct bus *bus)
{
	struct action *act;
	unsigned i;

	if (!v->run.on)
		return;
	for (i = 0; i < v->run.n; i++) {
		if (v->run.req[i] == 0 || watchdog(f, v, i))
			continue;
		act = actions_add(bus->out, ACT_FENCE_CANCEL, NULL, 0);
		act->req = v->run.req[i];
		v->run.req[i] = 0;
	}
	v->run.on = false;
	v->run.held_until = 0;
}

static struct action *
ask_device(struct fencing *f, const struct victim *v, unsigned device,
    enum fence_action what, struct bus *bus)
{
	struct action *act = actions_add(bus->out, ACT_FENCE_START, NULL, 0);

	act->req = ++f->req;
	act->node = v->node;
	act->device = (uint16_t)device;
	act->timeout_us = f->conf->devices[device].timeout_us;
	act->code = what;
	act->life = v->inc;
	act->outvoted = !view_forks(&f->view);
	act->fail_time = alive_last_heard(f, v, bus);
	return act;
}

/*
 * Nobody is switched off by a level with a device that has lied, or that has the
 * wrong plug.
 */
static bool
level_doubted(const struct fencing *f, const struct conf_node *cn,
    unsigned level, char *why, size_t len)
{
	unsigned i, device;

	for (i = 0; i < cn->levels[level].ndevices; i++) {
		device = cn->levels[level].devices[i];
		if (conf_agent_permits(&f->conf->devices[device]))
			continue;
		if (!fencing_distrusts(f, device) &&
		    !plug_wrong(f, device, cn->id))
			continue;
		snprintf(why, len,
		    fencing_distrusts(f, device) ?
			"device %s is not trusted: it reported off before, but "
			"that machine was alive" :
			f->conf->devices[device].driver == DRIVER_RESERVATION ?
			"device %s is not used: a registration of that node's "
			"key may still reach the disks" :
			"device %s is not trusted: it reported off while this "
			"node ran; is its port the right one?",
		    f->conf->devices[device].name);
		return true;
	}
	return false;
}

static void
start_run(struct fencing *f, struct victim *v, struct bus *bus)
{
	const struct conf_node *cn = fencing_conf(f, v);
	unsigned i, level = fencing_level(f, v);

	v->run.on = true;
	v->run.held_until = 0;
	v->run.off = false;
	v->run.claims = 0;
	v->run.evidence = (enum evidence)0;
	v->run.text[0] = '\0';
	v->run.n = 0;
	if (level_doubted(f, cn, level, v->run.text, sizeof(v->run.text)) ||
	    key_is_late(f, v)) {
		send_result(f, v, false, bus);
		return;
	}
	v->run.n = cn->levels[level].ndevices;
	for (i = 0; i < v->run.n; i++) {
		v->run.device[i] = cn->levels[level].devices[i];
		if (watchdog(f, v, i)) {
			v->run.req[i] = ++f->req;
			continue;
		}
		v->run.req[i] =
		    ask_device(f, v, v->run.device[i], FENCE_OFF, bus)->req;
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: %s: attempt %u, level %u, device %s is asked by %s",
		    bus_name(bus, v->node), v->attempt + 1, level + 1,
		    f->conf->devices[v->run.device[i]].name,
		    bus_name(bus, f->self));
	}
	if (v->run.n == 0) {
		strlcpy(v->run.text, "its level has no device",
		    sizeof(v->run.text));
		send_result(f, v, false, bus);
	}
}

/* Who comes back in an earlier life ends by itself (fencing_outlived()). */
static bool
in_view(const struct fencing *f, const struct victim *v)
{
	const struct view_member *vm = view_find(&f->view, v->node);

	return vm != NULL && vm->inc <= v->inc;
}

/* Who comes first in the next view, if no other member of this one is missing there. */
static uint16_t
first_heard(const struct fencing *f)
{
	unsigned i;
	int k;

	for (i = 0; i < f->view.n; i++) {
		k = conf_node_index(f->conf, f->view.members[i].node);
		if (f->view.members[i].node == f->self ||
		    (k >= 0 && f->hears[k]))
			return f->view.members[i].node;
	}
	return 0;
}

/*
 * A node is silent for longer than agents need to start.  The first attempt will most
 * likely be ours: whoever runs the devices can get ready for it.  Nothing may depend
 * on that, and nothing is switched for it.
 */
void
run_soon(const struct fencing *f, uint16_t node, struct bus *bus)
{
	const struct view_member *vm = view_find(&f->view, node);
	const struct conf_node *cn = conf_node(f->conf, node);
	struct action *act;
	unsigned i;

	if (!f->primary || !f->synced || vm == NULL || cn == NULL ||
	    cn->nlevels == 0 || f->conf->fence_manual ||
	    first_heard(f) != f->self ||
	    (!f->used(f->used_arg, node, vm->inc) && !view_forks(&f->view)))
		return;
	for (i = 0; i < cn->levels[0].ndevices; i++) {
		if (f->conf->devices[cn->levels[0].devices[i]].driver !=
		    DRIVER_AGENT)
			continue;
		act = actions_add(bus->out, ACT_FENCE_SOON, NULL, 0);
		act->node = node;
		act->device = cn->levels[0].devices[i];
	}
}

/* Ours to run? (F2) */
static bool
ours(const struct fencing *f, const struct victim *v)
{
	return v->state == FS_PENDING && !v->run.on && v->executor == f->self &&
	    v->exec_inc == f->inc && f->primary && f->synced && f->leased &&
	    !in_view(f, v) && fencing_rounds(f, v) > 0 &&
	    !fence_cancel_due(f, v);
}

void
run_announce(const struct victim *v, enum fence_msg type, struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u8(&w, (uint8_t)type);
	wbuf_u16(&w, v->node);
	wbuf_u64(&w, v->inc);
	wbuf_u32(&w, fencing_number(v));
	fencing_order(bus, &w);
	wbuf_free(&w);
}

/*
 * A node that was cut off or asleep may not know yet that the others have
 * gone on, and that the victim is back.  So the start itself goes through the
 * order, which stands still unless all members of the view take part.
 */
static void
claim(struct victim *v, struct bus *bus)
{
	v->start_at = UINT64_MAX;
	run_announce(v, FM_CLAIM, bus);
}

void
run_claimed(struct fencing *f, struct victim *v, unsigned attempt,
    struct bus *bus)
{
	/* One of before quorum was lost comes when it is back, and is void. */
	if (fencing_number(v) != attempt || v->run.on ||
	    v->start_at != UINT64_MAX)
		return;
	if (ours(f, v))
		start_run(f, v, bus);
	else
		/* Delivered as a view ended: it proves nothing any more. */
		v->start_at = bus->now;
}

static void
fail(struct fencing *f, struct victim *v, struct bus *bus)
{
	run_cancel(f, v, bus);
	send_result(f, v, false, bus);
}

/* All devices of the level said off, and somebody hears the machine yet. */
static void
contradicted(struct fencing *f, struct victim *v, const char *who,
    struct bus *bus)
{
	char why[FENCING_TEXT], name[FENCING_NAME];
	unsigned i;

	snprintf(why, sizeof(why), "node %s still hears node %s", who,
	    fencing_name(f, v->node, name));
	for (i = 0; i < v->run.n; i++)
		if ((v->run.claims >> i & 1) != 0)
			distrust_send(f, v, v->run.device[i], why, bus);
	snprintf(v->run.text, sizeof(v->run.text),
	    "device %s reported off, but node %s still hears that machine",
	    f->conf->devices[v->run.device[v->run.n - 1]].name, who);
	fail(f, v, bus);
}

/* While we did not run, nobody could tell us that it is silent. */
static void
count_sleep(const struct fencing *f, struct fence_run *r, const struct bus *bus)
{
	uint64_t next = r->seen_at + f->conf->heartbeat_us;

	if (bus->now > next)
		r->held_until += bus->now - next;
	r->seen_at = bus->now;
}

/* A mount can do no harm without its disk, a program can. */
static bool
still_relies(const struct fencing *f, struct victim *v)
{
	const char *name;

	if (v->run.evidence != EVID_FABRIC)
		return false;
	name = f->relied_on(f->used_arg, v->node, v->inc);
	if (name == NULL)
		return false;
	snprintf(v->run.text, sizeof(v->run.text),
	    "it is cut off from the disks, but a program there may rely on "
	    "locks of %s",
	    name);
	return true;
}

void
fencing_watch_gaps(struct fencing *f,
    const char *(*misses)(const void *, uint16_t))
{
	f->misses = misses;
}

/* Earlier releases cannot be told to withhold one volume (lspace_cover.5). */
static bool
misses_volume(const struct fencing *f, struct victim *v)
{
	const char *name = v->run.evidence == EVID_FABRIC && f->misses != NULL ?
	    f->misses(f->used_arg, v->node) :
	    NULL;

	if (name != NULL)
		snprintf(v->run.text, sizeof(v->run.text),
		    "its storage fence does not cover a disk of the volume %s",
		    name);
	return name != NULL;
}

/*
 * The devices of its level are done.  A machine that is off says nothing, once
 * what was on its way has come: a device may be wired to another one.  Who was
 * cut off from the disks, or is quiet, may speak.
 */
static void
judge(struct fencing *f, struct victim *v, struct bus *bus)
{
	bool off = evidence_is_off(v->run.evidence);
	char name[FENCING_NAME];
	uint16_t who;

	if (!v->run.on || v->run.held_until == 0 || (off && !f->synced))
		return;
	/* It may have been caught while it was at this one. */
	if (level_doubted(f, fencing_conf(f, v), fencing_level(f, v),
		v->run.text, sizeof(v->run.text))) {
		fail(f, v, bus);
		return;
	}
	/* Who says nothing holds up the order, too, or leaves the view. */
	if (off && !alive_all_reported(f, v)) {
		v->run.held_until = bus->now + alive_timeout(f);
		v->run.seen_at = bus->now;
		return;
	}
	count_sleep(f, &v->run, bus);
	who = off ? alive_victim_listener(f, v) : 0;
	if (who == 0) {
		v->run.on = false;
		v->run.held_until = 0;
		if (misses_volume(f, v))
			send_result(f, v, false, bus);
		else if (still_relies(f, v))
			run_result(v, false, RESULT_CUT_ONLY, v->run.text, bus);
		else
			send_result(f, v, true, bus);
		return;
	}
	fencing_name(f, who, name);
	if (v->run.held_until <= bus->now) {
		contradicted(f, v, name, bus);
		return;
	}
	if (v->run.told)
		return;
	v->run.told = true;
	bus_event(bus, EVK_FENCE, EVL_INFO,
	    "fence: %s: its device reported off, but node %s still hears that "
	    "machine: it must be silent within %llu ms",
	    bus_name(bus, v->node), name,
	    (unsigned long long)(v->run.held_until - bus->now) / 1000);
}

static bool
agent_asked(const struct fencing *f, const struct fence_run *r)
{
	unsigned i;

	for (i = 0; i < r->n; i++)
		if (f->conf->devices[r->device[i]].driver == DRIVER_AGENT)
			return true;
	return false;
}

/* fencing_reset.4 */
static void
end_by_watchdog(struct fencing *f, struct victim *v, struct bus *bus)
{
	const struct conf_level *l;
	char text[FENCING_TEXT - CONF_NAME_MAX - 16];

	if (reset_parallel_due(f, v) > bus->now)
		return;
	l = &fencing_conf(f, v)->levels[reset_level(f, v->node)];
	/* Not "on" without a result: an agent of the storage would give back access. */
	if (f->conf->fence_power_on && agent_asked(f, &v->run))
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: %s may stay off, because its watchdog expired "
		    "before its device answered; switch it on by hand",
		    bus_name(bus, v->node));
	run_cancel(f, v, bus);
	v->run.claims = 0;
	v->run.evidence = EVID_WATCHDOG;
	reset_text(v, text, sizeof(text));
	snprintf(v->run.text, sizeof(v->run.text), "device %s: %s",
	    f->conf->devices[l->devices[0]].name, text);
	send_result(f, v, true, bus);
}

static void
nag(struct fencing *f, struct victim *v, struct bus *bus)
{
	if (v->nag_at == 0 || v->nag_at > bus->now || !f->primary)
		return;
	v->nag_at = bus->now + FENCING_NAG_US;
	bus_event(bus, EVK_FENCE, EVL_WARN,
	    "fence: %s waits for the operator, because %s; see: "
	    "why fence",
	    bus_name(bus, v->node),
	    victim_is_cut(v) ?
		"it is cut off from the disks, but its programs may run" :
		v->state == FS_MANUAL ? "it has no fence device" :
					"its devices fail");
}

void
run_start_due(struct fencing *f, struct bus *bus)
{
	unsigned i;

	for (i = 0; i < f->n; i++) {
		reset_poll(f, &f->v[i], bus);
		judge(f, &f->v[i], bus);
		end_by_watchdog(f, &f->v[i], bus);
		successor_update(f, &f->v[i], bus);
		if (successor_start_at(&f->v[i]) <= bus->now &&
		    ours(f, &f->v[i]))
			claim(&f->v[i], bus);
		if (f->v[i].state != FS_DONE)
			nag(f, &f->v[i], bus);
	}
}

void
fencing_timer(struct fencing *f, struct bus *bus)
{
	run_start_due(f, bus);
}

uint64_t
fencing_deadline(const struct fencing *f)
{
	const struct victim *v;
	uint64_t d = UINT64_MAX;
	unsigned i;

	if (!f->primary)
		return d;
	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		if (v->state == FS_DONE)
			continue;
		if (v->nag_at != 0)
			d = MIN(d, v->nag_at);
		d = MIN(d, reset_due(f, v));
		if (v->run.held_until != 0 && f->synced)
			d = MIN(d,
			    MIN(v->run.held_until,
				v->run.seen_at + f->conf->heartbeat_us));
		if (f->synced && f->leased && !v->run.on &&
		    v->state == FS_PENDING && v->executor == f->self &&
		    v->exec_inc == f->inc && !in_view(f, v) &&
		    !fence_cancel_due(f, v))
			d = MIN(d, successor_start_at(v));
	}
	return d;
}

/*
 * What a level's devices prove together: as little as the weakest of them.  One
 * that switches the machine off makes a claim that the machine can refute.
 */
static enum evidence
together(enum evidence before, enum fence_proof proof)
{
	static const enum evidence of[] = { [FENCE_UNPROVEN] = EVID_AGENT,
		[FENCE_PROVEN] = EVID_POWER,
		[FENCE_WORD] = EVID_AGENT,
		[FENCE_FABRIC] = EVID_FABRIC,
		[FENCE_QUIET] = EVID_QUIET,
		[FENCE_RESET] = EVID_WATCHDOG };
	static const enum evidence weakest[] = { EVID_AGENT, EVID_POWER,
		EVID_FABRIC, EVID_QUIET, EVID_WATCHDOG };
	enum evidence e = (unsigned)proof < NITEMS(of) ? of[proof] : EVID_AGENT;
	unsigned i;

	for (i = 0; i < NITEMS(weakest); i++)
		if (e == weakest[i] || before == weakest[i])
			return weakest[i];
	return e;
}

static void
device_done(struct fencing *f, struct victim *v, unsigned k, bool ok,
    enum fence_proof proof, const char *text, struct bus *bus)
{
	const struct conf_device *d = &f->conf->devices[v->run.device[k]];
	bool unproven = ok && proof == FENCE_UNPROVEN && !conf_agent_permits(d);
	unsigned i;

	v->run.req[k] = 0;
	if (!conf_agent_permits(d)) {
		v->run.off = true;
		v->run.evidence = together(v->run.evidence, proof);
	}
	if (ok && !conf_agent_permits(d) &&
	    (proof == FENCE_PROVEN || proof == FENCE_WORD))
		v->run.claims |= (uint16_t)(1u << k);
	snprintf(v->run.text, sizeof(v->run.text), "device %s: %s%s", d->name,
	    unproven ? "reported off, but not proven: " : "",
	    text[0] != '\0' ? text :
		!ok	    ? "failed" :
		unproven    ? "it gives no status" :
			      "off");
	if (!ok || unproven) {
		fail(f, v, bus);
		return;
	}
	for (i = 0; i < v->run.n; i++) {
		if (v->run.req[i] != 0)
			return;
	}
	if (!v->run.off) {
		strlcpy(v->run.text,
		    "no device of the level can switch the "
		    "node off",
		    sizeof(v->run.text));
		fail(f, v, bus);
		return;
	}
	v->run.held_until = bus->now + alive_timeout(f);
	v->run.seen_at = bus->now;
	v->run.told = false;
	judge(f, v, bus);
}

void
run_switch_on(struct fencing *f, struct victim *v, struct bus *bus)
{
	const struct conf_node *cn = fencing_conf(f, v);
	unsigned i, level;

	if (!f->conf->fence_power_on || cn == NULL || cn->nlevels == 0 ||
	    v->executor != f->self || v->exec_inc != f->inc ||
	    (v->evidence != EVID_POWER && v->evidence != EVID_AGENT))
		return;
	level = fencing_level(f, v);
	for (i = 0; i < cn->levels[level].ndevices; i++)
		v->on_req[i] = ask_device(f, v, cn->levels[level].devices[i],
		    FENCE_ON, bus)
				   ->req;
}

/*
 * It is to be off again, or may soon be, and another node may see to that: what is still
 * switched on here could keep one of its power supplies on.
 */
bool
run_stay_off(struct fencing *f, uint16_t node, struct bus *bus)
{
	struct action *act;
	struct victim *v;
	bool any = false;
	unsigned k;

	for (v = f->v; v < f->v + f->n; v++) {
		for (k = 0; v->node == node && k < NITEMS(v->on_req); k++) {
			if (v->on_req[k] == 0)
				continue;
			act = actions_add(bus->out, ACT_FENCE_CANCEL, NULL, 0);
			act->req = v->on_req[k];
			v->on_req[k] = 0;
			any = true;
		}
	}
	return any;
}

/* It may stay off: that harms nobody. */
static void
switched_on(struct victim *v, unsigned k, bool ok, const char *text,
    struct bus *bus)
{
	v->on_req[k] = 0;
	if (ok)
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: %s was switched on again (power_on)",
		    bus_name(bus, v->node));
	else
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: %s was not switched on again, because %s; switch "
		    "it on by hand",
		    bus_name(bus, v->node),
		    text[0] != '\0' ? text : "its device failed");
}

void
fencing_done(struct fencing *f, uint32_t req, bool ok, enum fence_proof proof,
    const char *text, struct bus *bus)
{
	unsigned i, k;

	/* An answer to what was cancelled meets no run any more. */
	for (i = 0; i < f->n; i++) {
		for (k = 0; req != 0 && k < NITEMS(f->v[i].on_req); k++) {
			if (f->v[i].on_req[k] == req) {
				switched_on(&f->v[i], k, ok, text, bus);
				return;
			}
		}
		for (k = 0; f->v[i].run.on && k < f->v[i].run.n; k++) {
			if (req != 0 && f->v[i].run.req[k] == req) {
				device_done(f, &f->v[i], k, ok, proof, text,
				    bus);
				return;
			}
		}
	}
}
