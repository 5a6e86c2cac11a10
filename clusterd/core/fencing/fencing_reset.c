/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Fencing by the victim's own watchdog.  Each member announces its armed
 * watchdog in an ordered message.  When a primary view loses such an
 * incarnation, the executor only waits for the time proven in watchdog_rules.h.
 *
 * fencing_reset.1  The wait counts only for an incarnation that announced its
 *     watchdog itself, and was lost to a view that cannot fork (view_forks()).
 *     Otherwise the attempt fails and the next level is tried.
 * fencing_reset.2  A joiner that did not see that view begin counts from the
 *     time at which it learned of the loss.
 * fencing_reset.3  The state file preserves fencing_reset.1 across a stop of
 *     all nodes: each member's announcement, and whether each victim was lost
 *     in that way.  The leader of a view from scratch uses this for its
 *     entries, and the whole wait restarts with that view.
 * fencing_reset.4  The wait runs while earlier levels are tried, and completes
 *     the fence when it ends (fencing_run.c).  This needs a level of watchdogs
 *     only.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "core/common/version.h"
#include "fencing_internal.h"

void
fencing_arm(struct fencing *f, uint64_t us)
{
	f->watchdog = us;
}

bool
fencing_arms(const struct fencing *f)
{
	return f->watchdog != 0;
}

uint64_t
fencing_least_armed(const struct fencing *f)
{
	uint64_t us = f->watchdog;
	unsigned i;

	for (i = 0; i < f->conf->nnodes; i++)
		if (f->armed[i].us != 0 && (us == 0 || f->armed[i].us < us))
			us = f->armed[i].us;
	return us;
}

bool
fencing_any_armed(const struct fencing *f)
{
	bool any = fencing_least_armed(f) != 0;
	unsigned i;

	for (i = 0; i < f->n; i++)
		any |= f->v[i].state != FS_DONE && f->v[i].resets != 0;
	return any;
}

uint64_t
fencing_armed(const struct fencing *f, uint16_t node, uint64_t inc)
{
	int i = conf_node_index(f->conf, node);

	return i >= 0 && f->armed[i].inc == inc ? f->armed[i].us : 0;
}

void
fencing_keepalives(const struct fencing *f, uint64_t lease, bool holds,
    uint64_t now, struct keepalives *w)
{
	uint64_t most = now + f->conf->failure_timeout_us;
	bool forks = view_forks(&f->view);

	/*
	 * A sole member's lease is unlimited, and a keepalive is irrevocable.
	 */
	lease = MIN(lease, most);
	w->lease = forks || f->torn ? 0 : lease;
	w->clean = forks && !f->torn ? lease : 0;
	if (!holds)
		w->clean = most;
}

static bool
has_evidence_feature(const struct fencing *f)
{
	return (f->view.features & FEATURE_EVIDENCE) != 0;
}

/*
 * fencing_reset.3.  The state file has five bits for a time: an index into this
 * table of seconds, which must not change.  The time is the watchdog timeout
 * plus a third of the failure timeout, as wdrule_dead_after() weighs them,
 * because the failure timeout may be shorter after the restart.
 */
static const uint16_t spans[MEMBER_RESET_CODES] = { 0, 3, 4, 5, 6, 7, 8, 9, 10,
	11, 12, 13, 14, 16, 18, 21, 24, 28, 32, 37, 43, 51, 62, 76, 94, 123,
	150, 185, 245, 305, 450, 600 };

static uint64_t
decode_span(unsigned code)
{
	return spans[code] * UINT64_C(1000000);
}

/* The timeout that a code stands for; never 0, which means unproven. */
static uint64_t
timeout_of(const struct fencing *f, unsigned code)
{
	return decode_span(code) -
	    MIN(f->conf->failure_timeout_us / 3, decode_span(code) - 1);
}

uint8_t
fencing_reset_code(const struct fencing *f, uint16_t node, uint64_t inc,
    bool victim)
{
	uint64_t us = victim ? 0 : fencing_armed(f, node, inc);
	const struct victim *v;
	uint8_t code;

	for (v = f->v; v < f->v + f->n; v++)
		if (v->node == node && v->inc == inc && v->out)
			us = v->resets;
	for (code = 1; us != 0 && code < NITEMS(spans); code++)
		if (decode_span(code) >= us + f->conf->failure_timeout_us / 3)
			return code;
	return 0;
}

/*
 * A node that was alone in its last view does not wait for all after a start,
 * so its records are not used: its victims may have been given a quorum
 * override while it was off.
 */
void
fencing_recall(struct fencing *f, const struct member_stored *s)
{
	unsigned i, members = 0;

	for (i = 0; i < s->n; i++) {
		f->recalled[i].node = s->members[i].node;
		f->recalled[i].inc = s->members[i].inc;
		f->recalled[i].code = s->members[i].reset;
		f->recalled[i].cut = s->members[i].cut;
		members += !s->members[i].victim;
	}
	f->nrecalled = members > 1 ? s->n : 0;
}

static uint64_t
recall_timeout(const struct fencing *f, const struct victim *v)
{
	const struct fence_recalled *r;

	for (r = f->recalled; r < f->recalled + f->nrecalled; r++)
		if (r->node == v->node && r->inc == v->inc && r->code != 0)
			return timeout_of(f, r->code);
	return 0;
}

void
reset_view(struct fencing *f, const struct bus *bus)
{
	const struct view *view = &f->view;
	bool proves =
	    !view_forks(view) && !view->scratch && has_evidence_feature(f);
	bool recalls =
	    !view_forks(view) && view->scratch && has_evidence_feature(f);
	const struct conf_node *cn;
	struct victim *v;
	unsigned i;

	f->armed_reported = false;
	if (!view_forks(view))
		f->sure = true;
	else if (f->sure && f->used(f->used_arg, f->self, f->inc))
		f->torn = true;
	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		if (!has_evidence_feature(f))
			v->resets = 0;
		if (v->out || v->inc == 0 || view_has(view, v->node, v->inc))
			continue;
		v->out = true;
		v->out_since = bus->now;
		v->resets = proves ? fencing_armed(f, v->node, v->inc) : 0;
		if (recalls)
			v->resets = recall_timeout(f, v);
	}
	f->nrecalled = 0;
	for (i = 0; i < f->conf->nnodes; i++) {
		cn = &f->conf->nodes[i];
		if (!has_evidence_feature(f) ||
		    !view_has(view, cn->id, f->armed[i].inc))
			memset(&f->armed[i], 0, sizeof(f->armed[i]));
	}
}

void
reset_announce(struct fencing *f, struct bus *bus)
{
	struct wbuf w;

	if (f->watchdog == 0 || f->armed_reported || !f->primary ||
	    !f->synced || !f->has_state || !has_evidence_feature(f) ||
	    fencing_armed(f, f->self, f->inc) == f->watchdog)
		return;
	f->armed_reported = true;
	wbuf_init(&w, 32);
	wbuf_u8(&w, FM_ARMED);
	wbuf_u16(&w, f->self);
	wbuf_u64(&w, f->inc);
	wbuf_u64(&w, f->watchdog);
	fencing_order(bus, &w);
	wbuf_free(&w);
}

/* fencing_reset.1 */
void
reset_received(struct fencing *f, const struct note *note, struct rbuf *r,
    struct bus *bus)
{
	int i = conf_node_index(f->conf, note->node);
	uint64_t us = rbuf_u64(r);

	if (!rbuf_done(r) || i < 0 || us > WDRULE_MAX_TIMEOUT ||
	    !has_evidence_feature(f) ||
	    !view_has(&f->view, note->node, note->inc))
		return;
	f->armed[i].inc = note->inc;
	f->armed[i].us = us;
	bus_note(bus, NOTE_STORE, NULL, 0); /* fencing_reset.3 */
}

static uint64_t
dead_at(const struct fencing *f, const struct victim *v)
{
	return v->out_since +
	    wdrule_dead_after(v->resets, f->conf->failure_timeout_us);
}

/* The index in the run of a watchdog that is being waited for, or run.n. */
static unsigned
find_awaited_watchdog(const struct fencing *f, const struct victim *v)
{
	const struct fence_run *r = &v->run;
	unsigned i;

	for (i = 0; i < r->n; i++)
		if (r->on && r->req[i] != 0 &&
		    f->conf->devices[r->device[i]].driver == DRIVER_WATCHDOG)
			break;
	return i;
}

int
reset_level(const struct fencing *f, uint16_t node)
{
	const struct conf_node *cn = conf_node(f->conf, node);
	const struct conf_level *l;
	unsigned i, k;

	for (i = 0; cn != NULL && i < cn->nlevels; i++) {
		l = &cn->levels[i];
		for (k = 0; k < l->ndevices &&
		     f->conf->devices[l->devices[k]].driver == DRIVER_WATCHDOG;
		     k++)
			;
		if (k > 0 && k == l->ndevices)
			return (int)i;
	}
	return -1;
}

/*
 * fencing_reset.4.  Does not apply to a healthy node that an operator wants
 * off, nor while a member may hear the incarnation: the other levels continue
 * then.
 */
uint64_t
reset_parallel_due(const struct fencing *f, const struct victim *v)
{
	int level = reset_level(f, v->node);

	if (!v->run.on || v->run.held_until != 0 || !f->synced ||
	    v->resets == 0 || level == -1 ||
	    (unsigned)level == fencing_level(f, v) ||
	    (v->requested && v->why == NULL) || !alive_all_reported(f, v) ||
	    alive_victim_listener(f, v) != 0)
		return UINT64_MAX;
	return dead_at(f, v);
}

void
reset_text(const struct victim *v, char *text, size_t size)
{
	snprintf(text, size, "its watchdog, of %llu s, has reset it if it hung",
	    (unsigned long long)v->resets / 1000000);
}

uint64_t
reset_due(const struct fencing *f, const struct victim *v)
{
	if (find_awaited_watchdog(f, v) == v->run.n)
		return reset_parallel_due(f, v);
	return v->resets == 0 ? 0 : dead_at(f, v);
}

void
reset_poll(struct fencing *f, struct victim *v, struct bus *bus)
{
	unsigned i = find_awaited_watchdog(f, v);
	char text[FENCING_TEXT];

	if (i == v->run.n)
		return;
	if (v->resets == 0) {
		fencing_done(f, v->run.req[i], false, FENCE_UNPROVEN,
		    "no watchdog is known to reset this machine", bus);
		return;
	}
	if (bus->now < dead_at(f, v))
		return;
	reset_text(v, text, sizeof(text));
	fencing_done(f, v->run.req[i], true, FENCE_RESET, text, bus);
}

void
reset_put(const struct fencing *f, struct wbuf *w)
{
	unsigned i;

	for (i = 0; i < f->n; i++) {
		wbuf_u8(w, f->v[i].out);
		wbuf_u64(w, f->v[i].resets);
	}
	for (i = 0; i < f->conf->nnodes; i++) {
		wbuf_u64(w, f->armed[i].inc);
		wbuf_u64(w, f->armed[i].us);
	}
}

/* fencing_reset.2 */
void
reset_get(struct fencing *f, struct rbuf *r, uint64_t now)
{
	unsigned i;

	for (i = 0; i < f->n; i++) {
		f->v[i].out = rbuf_u8(r) != 0;
		f->v[i].resets = rbuf_u64(r);
		f->v[i].out_since = now;
		if (f->v[i].resets > WDRULE_MAX_TIMEOUT)
			r->err = true;
	}
	for (i = 0; i < f->conf->nnodes; i++) {
		f->armed[i].inc = rbuf_u64(r);
		f->armed[i].us = rbuf_u64(r);
		if (f->armed[i].us > WDRULE_MAX_TIMEOUT)
			r->err = true;
	}
}
