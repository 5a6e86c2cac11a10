/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Applies a configuration change to fencing.  All members switch at the same
 * position of the order.
 *
 * Devices are addressed by number, and after the change a number may switch off
 * another machine.  So running attempts are cancelled first, and each
 * unfinished fence restarts with its node's new levels.  The new attempts have
 * new numbers, so that an old claim or failure matches none of them; an old
 * success counts.
 *
 * A member whose view is ending switches only as it enters the next view, and
 * so sees the last messages differently.  All members therefore reset their
 * attempts again in that view.
 *
 * A change does not shorten the delay that a node was given to rejoin.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "config/conf_same.h"
#include "core/common/version.h"
#include "fencing_internal.h"

void
fencing_halt(struct fencing *f, const char *cause, struct bus *bus)
{
	struct victim *v;

	for (v = f->v; v < f->v + f->n; v++) {
		run_cancel(f, v, bus);
		if (run_stay_off(f, v->node, bus))
			bus_event(bus, EVK_FENCE, EVL_WARN,
			    "fence: %s may stay off, because %s while that "
			    "node was switched on again; switch it on by hand",
			    bus_name(bus, v->node), cause);
	}
}

/* Resets the replicated fields. */
static void
reset_attempts(struct fencing *f, struct victim *v)
{
	bool manual = f->conf->fence_manual || fencing_rounds(f, v) == 0;

	v->earlier = f->first;
	v->attempt = 0;
	v->text[0] = '\0';
	v->state = manual ? FS_MANUAL : FS_PENDING;
	(void)fencing_appoint(f, v);
}

static void
restart_fence(struct fencing *f, struct victim *v, struct bus *bus)
{
	bool tried = v->attempt > 0 || v->start_at == UINT64_MAX;
	bool pending = v->state == FS_PENDING;

	reset_attempts(f, v);
	if (tried)
		v->start_at = bus->now;
	if (v->state == FS_PENDING)
		v->nag_at = 0;
	else if (pending)
		v->nag_at = bus->now;
	if (v->state == FS_PENDING)
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: %s: its fence restarts, because fencing has "
		    "changed in cluster.yaml",
		    bus_name(bus, v->node));
}

void
fencing_move(struct fencing *f, const struct node_remap *p)
{
	struct victim *v;

	node_remap_move(p, f->near, sizeof(f->near[0]));
	node_remap_move(p, f->session, sizeof(f->session[0]));
	node_remap_move(p, f->hears, sizeof(f->hears[0]));
	node_remap_move(p, f->last_heard, sizeof(f->last_heard[0]));
	node_remap_move(p, f->newest, sizeof(f->newest[0]));
	node_remap_move(p, f->met, sizeof(f->met[0]));
	node_remap_move(p, f->restarts, sizeof(f->restarts[0]));
	node_remap_move(p, f->successor_until, sizeof(f->successor_until[0]));
	node_remap_move(p, f->armed, sizeof(f->armed[0]));
	for (v = f->v; v < f->v + f->n; v++) {
		v->heard_by = node_remap_bits(p, v->heard_by);
		v->lives_by = node_remap_bits(p, v->lives_by);
		v->answered = node_remap_bits(p, v->answered);
	}
}

void
fencing_revised(struct fencing *f, struct bus *bus)
{
	struct victim *v;

	/*
	 * A node that switches as a view begins already has that view's table.
	 */
	f->revised = f->synced;
	f->first = (unsigned)(fencing_revision(f->conf) >> 48) << 16;
	for (v = f->v; v < f->v + f->n; v++) {
		if (v->state != FS_DONE) {
			restart_fence(f, v, bus);
			continue;
		}
		v->outdated = true;
		v->run.n = 0;
	}
}

void
fencing_agree(struct fencing *f, struct bus *bus)
{
	struct victim *v;

	if (!f->revised)
		return;
	f->revised = false;
	for (v = f->v; v < f->v + f->n; v++) {
		if (v->state == FS_DONE)
			continue;
		reset_attempts(f, v);
		if (v->executor != f->self)
			run_cancel(f, v, bus);
		if (!v->run.on && v->start_at == UINT64_MAX)
			v->start_at = bus->now;
	}
}

void
fencing_count_all(struct fencing *f, struct bus *bus)
{
	struct victim *v;

	if ((f->view.features & FEATURE_REVISE) != 0)
		return;
	f->first = 0;
	for (v = f->v; v < f->v + f->n; v++) {
		if (v->earlier != 0 && !v->run.on && v->start_at == UINT64_MAX)
			v->start_at = bus->now;
		v->earlier = 0;
	}
}

void
numbers_put(const struct fencing *f, struct wbuf *w)
{
	unsigned i;

	if ((f->view.features & FEATURE_REVISE) == 0)
		return;
	wbuf_u32(w, f->first);
	for (i = 0; i < f->n; i++)
		wbuf_u32(w, f->v[i].earlier);
}

void
numbers_get(struct fencing *f, struct rbuf *r)
{
	unsigned i;

	f->first = 0;
	if ((f->view.features & FEATURE_REVISE) == 0)
		return;
	f->first = rbuf_u32(r);
	for (i = 0; i < f->n; i++)
		f->v[i].earlier = rbuf_u32(r);
}
