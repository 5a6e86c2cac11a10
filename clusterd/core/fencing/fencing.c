/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Fencing: the replicated table of lost incarnations.
 *
 * A primary view that loses an incarnation without a goodbye puts it into the
 * table.  If it held nothing shared, and can take nothing now (view_forks()),
 * or a newer incarnation of its node is there already (which only starts once
 * the old one's mounts are gone), it is done at once.  Else an executor, a
 * function of the view and the number of the attempt, runs the devices
 * (fencing_run.c) and orders the result; what follows from a result is decided
 * by every member alike.
 *
 *   lost, unclean -> PENDING, or MANUAL if it has no device, or DONE
 *   PENDING -FM_RESULT ok->    DONE(POWER, AGENT, FABRIC, QUIET, WATCHDOG)
 *   PENDING -FM_RESULT failed-> PENDING, next attempt: each level `tries`
 *                              times, then the next level, then a pause
 *   PENDING -FM_RESULT, FABRIC, programs may run-> cut off (fencing_cut.c):
 *                              PENDING at the next level, or MANUAL
 *   PENDING, MANUAL -FM_CONFIRM-> DONE(MANUAL)
 *   PENDING, MANUAL -newer incarnation in a view-> DONE(REJOIN)
 *   DONE -FM_LIVES-> DONE, and an alarm on every member (fencing_alarm.c)
 *
 * What an operator wants fenced is not spared for a newer incarnation, unless every
 * level has failed by then (fencing_cancel.c).  Any other fence takes turns with the
 * admission of a newer incarnation (fencing_successor.c).
 *
 * Invariants:
 *   F1  the table is the same on all members with state, but for times, and for
 *	 the class that the first version gives to a node that is spared;
 *   F2  a device is started only by the executor of the attempt, in a synced
 *       primary view that the victim's incarnation is not in, and right after
 *       every member of that view has acknowledged the claim to start it;
 *   F3  at most one entry of an incarnation; a done one never changes, but an
 *	 operator's order to fence makes a new one in its place, and
 *	 fencing_cut.2 may reopen it;
 *   F4  NOTE_FENCED is said once per entry, at the same point of the order,
 *	 and before that whenever the entry becomes cut off;
 *   F5  an agent that runs for a settled entry is cancelled.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <errno.h>
#include <stdio.h>

#include "core/common/names.h"
#include "core/common/version.h"
#include "fence_history.h"
#include "fencing_internal.h"
#include "plan.h"

struct fencing *
fencing_new(const struct conf *conf, uint16_t self, uint64_t inc,
    bool (*used)(const void *, uint16_t, uint64_t),
    const char *(*relied_on)(const void *, uint16_t, uint64_t),
    bool (*may_run)(const void *, uint16_t, uint64_t), const void *arg)
{
	struct fencing *f = calloc(1, sizeof(*f));

	if (f == NULL)
		return NULL;
	f->conf = conf;
	f->self = self;
	f->inc = inc;
	f->used = used;
	f->relied_on = relied_on;
	f->may_run = may_run;
	f->used_arg = arg;
	return f;
}

void
fencing_watch_services(struct fencing *f,
    const char *(*stuck)(const void *, uint16_t, uint64_t))
{
	f->stuck = stuck;
}

void
fencing_free(struct fencing *f)
{
	free(f);
}

const char *
fencing_name(const struct fencing *f, uint16_t node, char buf[FENCING_NAME])
{
	const char *name = names_of(f->conf, node);

	if (name != NULL)
		strlcpy(buf, name, FENCING_NAME);
	else
		snprintf(buf, FENCING_NAME, "%u", node);
	return buf;
}

struct victim *
fencing_find(struct fencing *f, uint16_t node, uint64_t inc)
{
	unsigned i;

	for (i = 0; i < f->n; i++) {
		if (f->v[i].node == node && f->v[i].inc == inc)
			return &f->v[i];
	}
	return NULL;
}

void
fencing_order(struct bus *bus, const struct wbuf *w)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(bus, NOTE_ORDER, w->data, w->len);
	n->service = SVC_FENCE;
}

static void
forget(struct fencing *f, const struct victim *v)
{
	size_t i = (size_t)(v - f->v);

	ASSERT(v->state == FS_DONE);
	memmove(&f->v[i], &f->v[i + 1], (f->n - i - 1) * sizeof(f->v[0]));
	f->n--;
}

/* Forgets the oldest done entries; all members do so alike. */
static void
make_room(struct fencing *f)
{
	unsigned i, done = 0, oldest = FENCING_VICTIMS_MAX;

	for (i = 0; i < f->n; i++) {
		if (f->v[i].state != FS_DONE)
			continue;
		if (oldest == FENCING_VICTIMS_MAX)
			oldest = i;
		done++;
	}
	if (done < FENCING_HISTORY && f->n < FENCING_VICTIMS_MAX)
		return;
	/* At most one entry per node is not done, so there is one. */
	ASSERT(oldest < f->n);
	forget(f, &f->v[oldest]);
}

/*
 * A later life of ours waits for its fence: then we have forgotten it, and with
 * it what it held.  Only one that comes after it proves that it is over.
 */
void
fencing_outlived(const struct fencing *f, const struct victim *v,
    struct bus *bus)
{
	char why[160];
	struct note *n;

	if (v->node != f->self || v->inc <= f->inc || v->state == FS_DONE)
		return;
	snprintf(why, sizeof(why),
	    "a later incarnation of this node, %llu, still waits to be fenced: "
	    "the state file was lost while the clock was behind",
	    (unsigned long long)v->inc);
	n = bus_note(bus, NOTE_DIE, why, strlen(why) + 1);
	n->inc = v->inc;
}

struct victim *
fencing_add(struct fencing *f, uint16_t node, uint64_t inc, struct bus *bus)
{
	struct victim *v;

	make_room(f);
	v = &f->v[f->n++];
	memset(v, 0, sizeof(*v));
	v->node = node;
	v->inc = inc;
	v->state = FS_PENDING;
	v->since = v->start_at = bus->now;
	if ((f->view.features & FEATURE_REVISE) != 0)
		v->earlier = f->first;
	bus_note(bus, NOTE_STORE, NULL, 0);
	fencing_outlived(f, v, bus);
	return v;
}

void
fencing_tell(const struct victim *v, enum evidence e, struct bus *bus)
{
	struct note *n;

	n = bus_note_next(bus, NOTE_FENCED);
	n->node = v->node;
	n->inc = v->inc;
	n->fenced.evidence = e;
}

static void
tell_fenced(struct victim *v, enum evidence e, struct bus *bus)
{
	if (v->told) /* F4 */
		return;
	v->told = true;
	fencing_tell(v, e, bus);
}

/* The attempt whose level succeeded: a watchdog may finish before its turn. */
static unsigned
find_decisive_attempt(const struct fencing *f, const struct victim *v)
{
	int level = reset_level(f, v->node);

	if (v->evidence != EVID_WATCHDOG || level == -1)
		return v->attempt;
	return (unsigned)level * MAX(f->conf->fence_tries, 1u);
}

void
fencing_record_result(const struct fencing *f, const struct victim *v,
    struct bus *bus)
{
	char name[FENCING_NAME];
	struct fence_record p = { .wall = bus->wall,
		.took_us = v->done - v->since,
		.node = v->node,
		.inc = v->inc,
		.evidence = (uint8_t)v->evidence,
		.failed = v->attempt };
	struct plan_step step;
	struct wbuf w;

	if (v->evidence == EVID_HARMLESS)
		return;
	strlcpy(p.name, fencing_name(f, v->node, name), sizeof(p.name));
	if (v->evidence != EVID_REJOIN && v->evidence != EVID_MANUAL) {
		strlcpy(p.by, fencing_name(f, v->executor, name), sizeof(p.by));
		plan_step(f, v->node, find_decisive_attempt(f, v), &step);
		plan_devices(f, &step, p.devices, sizeof(p.devices));
	}
	if (v->asked_by != 0)
		snprintf(p.asked, sizeof(p.asked), "an operator on %s",
		    fencing_name(f, v->asked_by, name));
	else
		strlcpy(p.asked,
		    v->requested       ? "an operator" :
			v->why != NULL ? v->why :
					 "it was lost",
		    sizeof(p.asked));
	strlcpy(p.text, v->text, sizeof(p.text));
	wbuf_init(&w, FENCE_RECORD_BYTES);
	fence_record_put(&p, &w);
	ASSERT(!w.err);
	bus_note(bus, NOTE_FENCE_OVER, w.data, w.len);
	wbuf_free(&w);
}

void
fencing_finish(struct fencing *f, struct victim *v, enum evidence e,
    const char *text, struct bus *bus)
{
	char said[256], name[FENCING_NAME];

	ASSERT(v->state != FS_DONE); /* F3 */
	run_cancel(f, v, bus);	     /* F5 */
	v->state = FS_DONE;
	v->evidence = e;
	v->vague = (f->view.features & FEATURE_EVIDENCE) == 0;
	v->done = bus->now;
	v->rejoined = fencing_is_back(f, v);
	strlcpy(v->text, text, sizeof(v->text));
	bus_note(bus, NOTE_STORE, NULL, 0);
	tell_fenced(v, e, bus);
	if (e == EVID_HARMLESS) {
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: %s needs no fencing, because it used nothing "
		    "shared",
		    bus_name(bus, v->node));
		return;
	}
	bus_event(bus, EVK_FENCE, EVL_INFO,
	    "fence: %s %s after %llu ms (%s), because %s",
	    bus_name(bus, v->node),
	    e == EVID_REJOIN ? "needs no fencing any more" : "is fenced",
	    (unsigned long long)((v->done - v->since) / 1000), evidence_name(e),
	    text);
	alarm_reset_session(v, bus);
	snprintf(said, sizeof(said), "node %s is fenced (%s): %s",
	    fencing_name(f, v->node, name), evidence_name(e), text);
	cmd_answer(f, v->node, FM_REQUEST, 0, said, bus);
	cmd_answer(f, v->node, FM_CONFIRM, 0, said, bus);
	fencing_record_result(f, v, bus);
}

/* Its machine lives, has stopped what it had mounted, and is back in a moment. */
static bool
restarts(const struct fencing *f, const struct victim *v)
{
	int i = conf_node_index(f->conf, v->node);

	return i >= 0 && v->inc != 0 && f->restarts[i] == v->inc;
}

/* It may be on its way as others were that brought quorum. */
void
fencing_may_be_late(const struct fencing *f, struct victim *v, struct bus *bus)
{
	uint64_t until = bus->now + f->conf->fence_on_join_delay_us;

	if (v->requested || v->state != FS_PENDING)
		return;
	v->startup = true;
	if (v->start_at >= until)
		return;
	v->start_at = until;
	bus_event(bus, EVK_FENCE, EVL_INFO,
	    "fence: %s has %llu ms to join, because quorum is new "
	    "(on_join_delay)",
	    bus_name(bus, v->node),
	    (unsigned long long)f->conf->fence_on_join_delay_us / 1000);
}

const struct view_member *
fencing_turn(const struct fencing *f, uint16_t victim, unsigned attempt)
{
	const struct view_member *c[CONF_NODES_MAX];
	unsigned i, n = 0;

	for (i = 0; i < f->view.n; i++) {
		if (f->view.members[i].node != victim)
			c[n++] = &f->view.members[i];
	}
	return n == 0 ? NULL : c[attempt % n];
}

bool
fencing_appoint(const struct fencing *f, struct victim *v)
{
	const struct view_member *vm =
	    fencing_turn(f, v->node, fencing_number(v));

	successor_end_attempt(v);
	v->executor = 0;
	v->exec_inc = 0;
	if (vm == NULL || v->state != FS_PENDING)
		return false;
	v->executor = vm->node;
	v->exec_inc = vm->inc;
	return true;
}

void
fencing_assign(struct fencing *f, struct victim *v, struct bus *bus)
{
	if (!fencing_appoint(f, v))
		return;
	v->start_at = bus->now + fencing_backoff(f, v);
	if (v->attempt != 0)
		return;
	if (v->startup) {
		fencing_may_be_late(f, v, bus);
	} else if (restarts(f, v) && !v->requested) {
		v->start_at = bus->now + f->conf->failure_timeout_us;
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: %s has %llu ms to come back by itself, because "
		    "its daemon restarts the engine",
		    bus_name(bus, v->node),
		    (unsigned long long)f->conf->failure_timeout_us / 1000);
	}
}

bool
fencing_is_back(const struct fencing *f, const struct victim *v)
{
	const struct view_member *vm = view_find(&f->view, v->node);

	return vm != NULL && vm->inc > v->inc;
}

/*
 * A new entry: settle it now if it can be, else find who fences.  why is NULL
 * if nothing but an operator's wish asks for a fence.
 */
static void
open_entry(struct fencing *f, struct victim *v, const char *why,
    struct bus *bus)
{
	const char *service = v->requested && f->stuck != NULL ?
	    f->stuck(f->used_arg, v->node, v->inc) :
	    NULL;

	if (!v->requested && fencing_is_back(f, v)) {
		fencing_finish(f, v, EVID_REJOIN, "a newer incarnation is back",
		    bus);
		return;
	}
	if (!v->requested && why == NULL) {
		fencing_finish(f, v, EVID_HARMLESS, "it used nothing shared",
		    bus);
		return;
	}
	v->why = why;
	if (f->conf->fence_manual || fencing_rounds(f, v) == 0) {
		v->state = FS_MANUAL;
		v->nag_at = bus->now;
		return;
	}
	if (service != NULL)
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: %s must be fenced, because service %s is stuck "
		    "there, and has on_stuck: fence",
		    bus_name(bus, v->node), service);
	else
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: %s must be fenced, because %s",
		    bus_name(bus, v->node),
		    v->requested ? "the operator requested it" : why);
	(void)run_stay_off(f, v->node, bus);
	fencing_assign(f, v, bus);
}

/* Asked before lspace forgets; after a start nobody knows.  NULL: no reason. */
static const char *
must_be_fenced(const struct fencing *f, const struct view *view, uint16_t node,
    uint64_t inc)
{
	if (view->scratch)
		return "it was in the last view before all nodes stopped, and "
		       "has not come back";
	if (f->used(f->used_arg, node, inc))
		return "it was lost while it used a lockspace";
	if (view_forks(view))
		return "it was lost, and may continue alone if it still runs";
	return NULL;
}

/*
 * Quorum was lost, and is back because somebody came: after a power failure, or
 * when links heal.  Others may be a moment behind.  Not so if votes or the quorum
 * device brought it: who was lost then is as lost as ever.
 */
static bool
comes_back(struct fencing *f, const struct view *view, bool was_primary)
{
	bool came = false;
	uint64_t inc;
	unsigned i;
	int k;

	for (i = 0; i < view->n; i++) {
		k = conf_node_index(f->conf, view->members[i].node);
		inc = k < 0 ? 0 : f->near[k];
		came |= inc != view->members[i].inc;
	}
	memset(f->near, 0, sizeof(f->near));
	for (i = 0; i < view->n && !view->primary; i++) {
		k = conf_node_index(f->conf, view->members[i].node);
		if (k >= 0)
			f->near[k] = view->members[i].inc;
	}
	return view->primary && !was_primary && came;
}

static void
view_lost(struct fencing *f, const struct view *view, bool back,
    struct bus *bus)
{
	struct victim *v;
	unsigned i;

	for (i = 0; i < view->nlost; i++) {
		if (view->lost[i].clean)
			continue;
		v = fencing_find(f, view->lost[i].node, view->lost[i].inc);
		if (v != NULL)
			continue;
		v = fencing_add(f, view->lost[i].node, view->lost[i].inc, bus);
		v->startup = view->scratch || back;
		v->witnessed = !view->scratch;
		v->had_key = f->keyed || view->scratch;
		open_entry(f, v, must_be_fenced(f, view, v->node, v->inc), bus);
		cut_recall(f, v, bus);
	}
}

/* Entries from before: who came back, and whose executor has gone. */
static void
review(struct fencing *f, bool back, struct bus *bus)
{
	struct victim *v;
	unsigned i;

	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		v->rejoined |= v->state == FS_DONE && fencing_is_back(f, v);
		if (v->state == FS_DONE)
			continue;
		if (fencing_is_back(f, v)) {
			if (!v->requested)
				fencing_finish(f, v, EVID_REJOIN,
				    "a newer incarnation is back", bus);
			else if (!fence_cancel_now(f, v, bus))
				tell_fenced(v, EVID_REJOIN, bus);
		}
		if (v->state == FS_PENDING && !fence_cancel_due(f, v) &&
		    !view_has(&f->view, v->executor, v->exec_inc)) {
			run_cancel(f, v, bus);
			fencing_assign(f, v, bus);
		}
		if (back)
			fencing_may_be_late(f, v, bus);
	}
}

void
fencing_stop_agents(struct fencing *f, struct bus *bus)
{
	for (struct victim *v = f->v; v < f->v + f->n; v++) {
		/* Begun again later.  A claim stays valid within its view. */
		if (v->run.on || (!f->primary && v->start_at == UINT64_MAX))
			v->start_at = bus->now;
	}
	fencing_halt(f, "this node lost the quorum", bus);
}

static void
new_view(struct fencing *f, const struct view *view, struct bus *bus)
{
	const struct view_member *me = view_find(view, f->self);
	bool back = comes_back(f, view, f->primary);

	f->synced = f->wedged = false;
	f->primary = view->primary;
	alive_new_view(f, bus);
	if (!view->primary) {
		fencing_stop_agents(f, bus);
		return;
	}
	f->view = *view;
	f->has_state = !me->fresh;
	if (f->has_state) {
		alarm_downgrade(f);
		fencing_agree(f, bus);
		fencing_count_all(f, bus);
		cut_view(f, bus);
		review(f, back, bus);
		view_lost(f, view, back, bus);
	}
	reset_view(f, bus);
}

/*
 * The second flag of a result.  It may have been sent in an earlier view, and
 * all members must read the same, also those that know two classes only.
 */
static enum evidence
evidence_of(const struct fencing *f, unsigned flag)
{
	if (flag == 0)
		return EVID_AGENT;
	return (f->view.features & FEATURE_EVIDENCE) != 0 ?
	    (enum evidence)flag :
	    EVID_POWER;
}

/*
 * What an operator saw is of the view in which he said it, and of the life that
 * he was shown.
 */
static void
got_confirm(struct fencing *f, struct victim *v, uint16_t node, struct rbuf *r,
    struct bus *bus)
{
	bool all = (f->view.features & FEATURE_EVIDENCE) != 0;
	uint64_t epoch = all ? rbuf_u64(r) : 0;

	if (v == NULL || v->state == FS_DONE)
		return;
	if (!rbuf_done(r) || (all && epoch != f->view.epoch))
		cmd_answer(f, node, FM_CONFIRM, EAGAIN,
		    "nothing was confirmed, because the members of the cluster "
		    "changed at that moment: check the nodes, then try again",
		    bus);
	else if (!alive_all_reported(f, v))
		cmd_answer(f, node, FM_CONFIRM, EAGAIN,
		    "nothing was confirmed, because not every node has "
		    "reported yet whether it hears that machine: wait a "
		    "second, then try again",
		    bus);
	else if (all && v->heard_by != 0)
		cmd_answer(f, node, FM_CONFIRM, EBUSY,
		    "nothing was confirmed, because that machine is heard: "
		    "if you have just switched it off, wait a second, and "
		    "try again",
		    bus);
	else
		fencing_finish(f, v, EVID_MANUAL,
		    "the operator confirmed that it is off", bus);
}

/* A member said that it hears the machine, and the executor did not know it yet. */
static bool
refuted(const struct fencing *f, const struct victim *v, enum evidence e,
    char text[FENCING_TEXT])
{
	uint16_t who = evidence_is_off(e) ? alive_agreed_listener(f, v) : 0;
	char name[FENCING_NAME];

	if (who == 0)
		return false;
	snprintf(text, FENCING_TEXT,
	    "its device reported off, but node %s hears that machine",
	    fencing_name(f, who, name));
	return true;
}

/* Who reads of a failure must know whether something may still happen. */
static void
tell_operator(struct fencing *f, const struct victim *v, struct bus *bus)
{
	char said[FENCING_TEXT + 192], name[FENCING_NAME];

	snprintf(said, sizeof(said), "node %s is not fenced, because %s; %s",
	    fencing_name(f, v->node, name), v->text,
	    fence_cancel_due(f, v) ?
		"it is back, and is left alone" :
		v->state == FS_MANUAL ?
		"see: why fence" :
		"its devices are tried again until it is off or "
		"back: \"fence\" shows what is done");
	cmd_answer(f, v->node, FM_REQUEST, EIO, said, bus);
}

/* The attempt is over, and the entry is not done. */
static void
next_attempt(struct fencing *f, struct victim *v, bool cut, struct bus *bus)
{
	unsigned rounds = fencing_rounds(f, v);
	unsigned tries = MAX(f->conf->fence_tries, 1u);

	v->successor.delay_until = 0; /* fencing_successor.1 */
	/* A level that has succeeded needs no further tries. */
	v->attempt += cut ? tries - v->attempt % tries : 1;
	if (rounds == 0 || (cut && rounds == tries))
		v->state = FS_MANUAL;
	if (rounds == 0 || v->attempt % rounds == 0)
		v->nag_at = bus->now;
	if (rounds != 0 && v->attempt % rounds == 0)
		tell_operator(f, v, bus);
	if (!fence_cancel_now(f, v, bus))
		fencing_assign(f, v, bus);
}

static void
got_result(struct fencing *f, struct victim *v, struct rbuf *r, struct bus *bus)
{
	unsigned attempt = rbuf_u32(r);
	bool ok = rbuf_u8(r) != 0;
	unsigned flag = rbuf_u8(r);
	char text[FENCING_TEXT];
	bool late, cut;

	rbuf_str(r, text, sizeof(text));
	if (!rbuf_done(r) || v == NULL || v->state == FS_DONE)
		return;
	if (flag == EVID_REJOIN) {
		fence_cancel_received(f, v, attempt, bus);
		return;
	}
	if (flag == RESULT_CUT_ONLY) {
		ok = cut_known(f);
		flag = EVID_FABRIC;
	}
	/* Others may be at it still, and take a success (fencing_conf.c). */
	late = v->state != FS_PENDING || attempt != fencing_number(v);
	if (late && (!ok || (f->view.features & FEATURE_REVISE) == 0))
		return;
	v->run.on &= late;
	cut = ok && flag == EVID_FABRIC && cut_known(f) && cut_may_run(f, v);
	if (cut)
		cut_received(f, v, text, bus);
	else if (ok && !refuted(f, v, evidence_of(f, flag), text)) {
		fencing_finish(f, v, evidence_of(f, flag), text, bus);
		run_switch_on(f, v, bus);
		return;
	}
	if (late)
		return;
	strlcpy(v->text, text, sizeof(v->text));
	if (!cut)
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: %s: attempt %u failed, because %s",
		    bus_name(bus, v->node), v->attempt + 1, text);
	next_attempt(f, v, cut, bus);
}

/*
 * An entry that is done is of the life that we knew last.  There may have been
 * another one since, which left or was never in a view: nobody knows that the
 * machine is off.
 */
static void
got_request(struct fencing *f, uint16_t node, uint16_t by, struct bus *bus)
{
	const struct view_member *vm = view_find(&f->view, node);
	static const char why[] = "the operator wants this node fenced";
	struct victim *v = NULL;
	uint64_t inc = vm == NULL ? 0 : vm->inc;
	unsigned i;

	for (i = 0; i < f->n; i++) {
		if (f->v[i].node == node && f->v[i].state != FS_DONE)
			v = &f->v[i];
		else if (f->v[i].node == node && vm == NULL)
			inc = MAX(inc, f->v[i].inc);
	}
	if (v != NULL) {
		v->requested = true;
		v->asked_by = by;
		if (cut_known(f))
			cut_resume(f, v, bus);
		/* What runs, or waits for its result, is not started twice. */
		if (v->state == FS_PENDING && v->start_at != UINT64_MAX)
			v->start_at = bus->now;
	} else {
		(void)run_stay_off(f, node, bus);
		v = fencing_find(f, node, inc);
		if (v != NULL)
			forget(f, v);
		v = fencing_add(f, node, inc, bus);
		v->requested = true;
		v->asked_by = by;
		open_entry(f, v, NULL, bus);
	}
	/* A live victim ends itself first, so that its loss is agreed. */
	if (node == f->self && vm != NULL && vm->inc == f->inc)
		bus_note(bus, NOTE_DIE, why, sizeof(why));
}

static void
got_claim(struct fencing *f, struct victim *v, unsigned type, struct rbuf *r,
    const struct note *note, struct bus *bus)
{
	unsigned attempt = rbuf_u32(r);
	bool current;

	if (!rbuf_done(r) || v == NULL)
		return;
	current = attempt == fencing_number(v) && note->node == v->executor &&
	    note->inc == v->exec_inc;
	if (current && type == FM_IDLE)
		successor_end_attempt(v);
	else if (current)
		successor_start_attempt(f, v, bus);
	if (type == FM_CLAIM && note->node == f->self && note->inc == f->inc)
		run_claimed(f, v, attempt, bus);
}

static void
ordered(struct fencing *f, const struct note *note, struct bus *bus)
{
	static const char leave[] = "the operator wants this node to leave";
	struct victim *v;
	struct rbuf r;
	unsigned type;
	uint16_t node;
	uint64_t inc;

	rbuf_init(&r, note->data, note->len);
	type = rbuf_u8(&r);
	node = rbuf_u16(&r);
	inc = rbuf_u64(&r);
	if (r.err || !f->has_state)
		return;
	v = fencing_find(f, node, inc);
	switch (type) {
	case FM_RESULT:
		got_result(f, v, &r, bus);
		break;
	case FM_REQUEST:
		if (rbuf_done(&r) && conf_node(f->conf, node) != NULL)
			got_request(f, node, note->node, bus);
		break;
	case FM_CONFIRM:
		got_confirm(f, v, node, &r, bus);
		break;
	case FM_CLAIM:
	case FM_IDLE:
		got_claim(f, v, type, &r, note, bus);
		break;
	case FM_LIVES:
		key_received(f, node, inc);
		if (rbuf_done(&r) && v != NULL && v->state == FS_DONE)
			alarm_received(f, v, note->node, bus);
		break;
	case FM_HEARD:
		if (v != NULL)
			alive_received(f, v, note->node, &r);
		break;
	case FM_DOUBT:
		distrust_received(f, node, &r, bus);
		break;
	case FM_ARMED:
		reset_received(f, note, &r, bus);
		break;
	case FM_CANCELLED:
		if (rbuf_done(&r) && v != NULL && v->state != FS_DONE &&
		    fencing_is_back(f, v))
			fence_cancel(f, v, bus);
		break;
	case FM_TEST:
		distrust_test_requested(f, &r, note->ordered.pos);
		break;
	case FM_TESTED:
		tested_received(f, &r, bus);
		break;
	case FM_LEAVE:
		if (!rbuf_done(&r))
			break;
		cmd_answer(f, node, FM_LEAVE, 0, "the node was asked to leave",
		    bus);
		if (node == f->self && inc == f->inc)
			bus_note(bus, NOTE_LEAVE, leave, sizeof(leave));
		break;
	default:
		break;
	}
}

static void
session(struct fencing *f, const struct note *note, struct bus *bus)
{
	int i = conf_node_index(f->conf, note->node);

	if (note->type == NOTE_PEER_HEARD &&
	    note->peer_heard.from == HEARD_STRANGER) {
		alive_set_unknown(f, note->node, note->peer_heard.heard);
		return;
	}
	if (i < 0)
		return;
	if (note->type == NOTE_PEER_HEARD &&
	    note->peer_heard.from == HEARD_SUCCESSOR) {
		f->successor_until[i] = bus->now + f->conf->failure_timeout_us;
		return;
	}
	if (note->type == NOTE_PEER_HEARD) {
		alive_set_peer(f, i, note->peer_heard.heard, bus);
		if (!note->peer_heard.heard)
			run_soon(f, note->node, bus);
		return;
	}
	if (note->type == NOTE_PEER_UP) {
		f->session[i] = note->inc;
		f->successor_until[i] = 0;
		alarm_heard(f, note->node, note->inc, bus);
	} else if (f->session[i] == note->inc)
		f->session[i] = 0;
	if (note->type == NOTE_PEER_DOWN && note->peer_down.restarts)
		f->restarts[i] = note->inc;
}

void
fencing_note(struct fencing *f, const struct note *note, struct bus *bus)
{
	switch (note->type) {
	case NOTE_VIEW:
		new_view(f, note->view, bus);
		break;
	case NOTE_WEDGE:
		f->wedged = true;
		f->synced = false;
		break;
	case NOTE_LEASE:
		f->leased = note->lease.held;
		break;
	case NOTE_UNFENCED:
		f->unfenced = true;
		break;
	case NOTE_KEYS_DUE:
		f->unkeyed = note->unkeyed;
		break;
	case NOTE_SYNCED:
		/* One that is delivered as its view ends is too late. */
		f->synced = f->primary && !f->wedged &&
		    note->synced.epoch == f->view.epoch;
		f->saved_due = true;
		break;
	case NOTE_ORDERED:
		ordered(f, note, bus);
		break;
	case NOTE_SNAP_WANT:
		fencing_give_snapshot(f, bus);
		break;
	case NOTE_SNAP_LOAD:
		fencing_load_snapshot(f, note, bus);
		break;
	case NOTE_PEER_UP:
	case NOTE_PEER_DOWN:
	case NOTE_PEER_GONE:
	case NOTE_PEER_HEARD:
		session(f, note, bus);
		break;
	case NOTE_REQUEST:
		cmd_request(f, note, bus);
		break;
	case NOTE_CLIENT_GONE:
		cmd_client_gone(f, note->client);
		break;
	default:
		break;
	}
	alarm_send(f, bus);
	distrust_resend(f, bus);
	alive_send(f, bus);
	reset_announce(f, bus);
	key_announce(f, bus);
	fence_cancel_send(f, bus);
	run_start_due(f, bus);
}

void
fencing_check(const struct fencing *f)
{
	const struct victim *v;
	unsigned i, j;

	ASSERT(f->n <= FENCING_VICTIMS_MAX);
	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		for (j = 0; j < i; j++) /* F3 */
			ASSERT(
			    f->v[j].node != v->node || f->v[j].inc != v->inc);
		if (v->state == FS_DONE)
			ASSERT(v->told && !v->run.on); /* F4, F5 */
		if (v->run.on)			       /* F2 */
			ASSERT(f->primary && v->executor == f->self &&
			    v->exec_inc == f->inc &&
			    !view_has(&f->view, v->node, v->inc));
	}
}
