/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tracks which members still hear a victim's machine.  Such a machine is not
 * off, whatever an operator confirms: its engine may hang while its mounts run,
 * and a link may fail for some members only.
 *
 * In each view, a member that hears the machine reports that, and retracts it
 * when the traffic stops.  With FEATURE_EVIDENCE members also report hearing
 * nothing, so that a decision can wait for all reports.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "core/common/version.h"
#include "fencing_internal.h"

static uint64_t
bit_of(const struct fencing *f, uint16_t node)
{
	int i = conf_node_index(f->conf, node);

	return i < 0 ? 0 : UINT64_C(1) << i;
}

/* Do all members report, even if they hear nothing? */
static bool
all_report(const struct fencing *f)
{
	return (f->view.features & FEATURE_EVIDENCE) != 0;
}

/* The node's index among the unknown senders, or the array's size. */
static unsigned
find_stranger(const struct fencing *f, uint16_t node)
{
	unsigned i;

	for (i = 0; i < NITEMS(f->strangers) && f->strangers[i] != node; i++)
		;
	return i;
}

void
alive_set_unknown(struct fencing *f, uint16_t node, bool hears)
{
	unsigned i = find_stranger(f, hears ? 0 : node);

	if (i < NITEMS(f->strangers))
		f->strangers[i] = hears ? node : 0;
}

/* Does this node hear the victim's machine? */
static bool
is_victim_heard(const struct fencing *f, const struct victim *v)
{
	int i = conf_node_index(f->conf, v->node);

	if (i < 0)
		return find_stranger(f, v->node) < NITEMS(f->strangers);
	return f->hears[i] || f->session[i] != 0;
}

/* How long the link layer waits before it reports a peer silent. */
static uint64_t
get_silence_limit(const struct fencing *f)
{
	return MIN(4 * f->conf->heartbeat_us, f->conf->failure_timeout_us);
}

void
alive_set_peer(struct fencing *f, int node, bool hears, const struct bus *bus)
{
	f->hears[node] = hears;
	if (!hears && bus->wall > get_silence_limit(f))
		f->last_heard[node] = bus->wall - get_silence_limit(f);
}

/*
 * Other fencers record whole seconds, and a fence often completes in the second
 * in which the machine was last heard.  So return a time one second earlier,
 * but not before we met the incarnation.
 */
static uint64_t
backdate_last_heard(const struct fencing *f, int node)
{
	uint64_t last = f->last_heard[node];

	return MIN(last, MAX(f->met[node], last - MIN(last, 1000000)));
}

/*
 * A fence from before this incarnation began does not count.  Only the victim's
 * clock, which may be wrong, knows when that was.  So a node that never heard
 * the incarnation uses the time at which it learned of the loss: at worst there
 * is one fence too many.
 */
uint64_t
alive_last_heard(const struct fencing *f, const struct victim *v,
    const struct bus *bus)
{
	int i = conf_node_index(f->conf, v->node);
	uint64_t ago = bus->now - v->since;
	uint64_t last = bus->wall > ago ? bus->wall - ago : 0;

	if (i >= 0 && f->hears[i])
		last = bus->wall;
	else if (i >= 0 && f->last_heard[i] != 0 && f->newest[i] >= v->inc)
		last = backdate_last_heard(f, i);
	/* Our own clock may have been set back since. */
	return MIN(last, bus->wall) / 1000000;
}

/*
 * Datagrams sent before the power-off arrive within one failure timeout, and
 * then the silence must be noticed.  The second timeout is for reporting it.
 */
uint64_t
alive_timeout(const struct fencing *f)
{
	return get_silence_limit(f) + 2 * f->conf->failure_timeout_us;
}

/*
 * The reports are replicated state, and decide on the last messages of a
 * primary view.  A node may deliver those after a view without quorum, which
 * the other members have not seen.  So only a primary view discards them.
 */
void
alive_new_view(struct fencing *f, const struct bus *bus)
{
	struct victim *v;
	unsigned i;

	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		if (f->primary)
			v->heard_by = v->lives_by = v->answered = 0;
		v->said = 0;
		if (v->run.held_until != 0) {
			v->run.held_until = bus->now + alive_timeout(f);
			v->run.seen_at = bus->now;
		}
	}
}

/*
 * A later incarnation proves that the earlier one has ended, so "off" must not
 * wait for its silence.  If an operator wants the node off, the view could
 * otherwise end, and the result be lost, each time that the node returns.
 */
static enum hears_word
own_report(const struct fencing *f, const struct victim *v)
{
	int i = conf_node_index(f->conf, v->node);
	bool later;

	if (!is_victim_heard(f, v))
		return HEARS_NOTHING;
	/* For an entry without an incarnation, any member counts as later. */
	later = v->inc == 0 ? view_find(&f->view, v->node) != NULL :
			      i >= 0 && f->newest[i] > v->inc;
	return later ? HEARS_LATER : HEARS_IT;
}

void
alive_send(struct fencing *f, struct bus *bus)
{
	struct victim *v;
	struct wbuf w;
	unsigned i, report;

	if (!f->primary || !f->synced)
		return;
	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		report = v->state == FS_DONE ? HEARS_NOTHING : own_report(f, v);
		if (v->said == 1 + report)
			continue;
		if (v->said == 0 && report == HEARS_NOTHING &&
		    (v->state == FS_DONE || !all_report(f)))
			continue;
		v->said = (uint8_t)(1 + report);
		wbuf_init(&w, 32);
		wbuf_u8(&w, FM_HEARD);
		wbuf_u16(&w, v->node);
		wbuf_u64(&w, v->inc);
		wbuf_u8(&w, (uint8_t)report);
		if (all_report(f))
			wbuf_u64(&w, f->view.epoch);
		fencing_order(bus, &w);
		wbuf_free(&w);
	}
}

/* A report from an earlier view may be delivered in this one. */
void
alive_received(const struct fencing *f, struct victim *v, uint16_t who,
    struct rbuf *r)
{
	unsigned report = rbuf_u8(r);
	uint64_t bit = bit_of(f, who);

	if ((all_report(f) && rbuf_u64(r) != f->view.epoch) || !rbuf_done(r))
		return;
	v->answered |= bit;
	v->heard_by &= ~bit;
	v->lives_by &= ~bit;
	if (report != HEARS_NOTHING)
		v->heard_by |= bit;
	if (report == HEARS_IT)
		v->lives_by |= bit;
}

static uint16_t
find_first_node(const struct fencing *f, uint64_t bits)
{
	unsigned i;

	for (i = 0; i < f->conf->nnodes; i++)
		if ((bits >> i & 1) != 0)
			return f->conf->nodes[i].id;
	return 0;
}

uint16_t
alive_any_listener(const struct fencing *f, const struct victim *v)
{
	return is_victim_heard(f, v) ? f->self :
				       find_first_node(f, v->heard_by);
}

uint16_t
alive_victim_listener(const struct fencing *f, const struct victim *v)
{
	uint64_t others = v->lives_by & ~bit_of(f, f->self);

	return own_report(f, v) == HEARS_IT ? f->self :
					      find_first_node(f, others);
}

uint16_t
alive_agreed_listener(const struct fencing *f, const struct victim *v)
{
	return all_report(f) ? find_first_node(f, v->lives_by) : 0;
}

bool
alive_all_reported(const struct fencing *f, const struct victim *v)
{
	uint64_t bit;
	unsigned i;

	for (i = 0; all_report(f) && i < f->view.n; i++) {
		bit = bit_of(f, f->view.members[i].node);
		if ((v->answered & bit) != bit)
			return false;
	}
	return true;
}
