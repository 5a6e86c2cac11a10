/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reservations decide a fence race because the loser has no key left.  That
 * fails if the loser registers its key after the winner's fence.
 *
 * fencing_key.1  In a view that forks, a node removes a victim's key only if it
 *     had its own key while the victim was still a member.  For proof it orders
 *     FM_LIVES about itself, which the other members hold and then ignore.
 * fencing_key.2  The rule does not apply where an operator has vouched that the
 *     victim is off, or has requested the fence.
 * fencing_key.3  In a view that forks, driver: reservation fences only after
 *     the last registration of this node.  A retry of that could restore a key
 *     that the victim's next incarnation has removed, and both would write.
 * fencing_key.4  An incarnation that has lost a fence (node_key.2) fails each
 *     attempt without a device, whatever an operator has vouched for.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "fencing_internal.h"

static const char conceded[] =
    "the fencing node has lost its own key, and may have been fenced";

bool
fencing_uses_keys(const struct fencing *f)
{
	const struct conf *c = f->conf;

	for (unsigned i = 0; i < c->ndevices; i++) {
		if (conf_agent_reserves(&c->devices[i]))
			return true;
	}
	return false;
}

void
key_announce(struct fencing *f, struct bus *bus)
{
	struct wbuf w;

	if (!f->unfenced || f->keyed || !f->synced ||
	    f->keyed_in == f->view.epoch || !fencing_uses_keys(f))
		return;
	f->keyed_in = f->view.epoch;
	wbuf_init(&w, 16);
	wbuf_u8(&w, FM_LIVES);
	wbuf_u16(&w, f->self);
	wbuf_u64(&w, f->inc);
	fencing_order(bus, &w);
	wbuf_free(&w);
}

void
key_received(struct fencing *f, uint16_t node, uint64_t inc)
{
	f->keyed |= f->synced && node == f->self && inc == f->inc;
}

/* fencing_key.4 */
void
fencing_concede(struct fencing *f, struct bus *bus)
{
	f->conceded = true;
	for (struct victim *v = f->v; v < f->v + f->n; v++) {
		if (!v->run.on)
			continue;
		run_cancel(f, v, bus);
		run_result(v, false, 0, conceded, bus);
	}
}

/* fencing_key.3 */
static bool
may_register(const struct fencing *f, const struct conf_level *l)
{
	for (unsigned i = 0; i < l->ndevices; i++)
		if (f->conf->devices[l->devices[i]].driver ==
		    DRIVER_RESERVATION)
			return !f->unfenced || f->unkeyed != 0;
	return false;
}

bool
key_is_late(const struct fencing *f, struct victim *v)
{
	const struct conf_level *l =
	    &fencing_conf(f, v)->levels[fencing_level(f, v)];
	const struct conf_device *d;

	if (f->conceded) {
		strlcpy(v->run.text, conceded, sizeof(v->run.text));
		return true;
	}
	if (view_forks(&f->view) && may_register(f, l)) {
		strlcpy(v->run.text,
		    "this node has not registered its key on all disks yet",
		    sizeof(v->run.text));
		return true;
	}
	if (v->had_key || v->requested || !view_forks(&f->view) ||
	    f->view.tally.rule == VOTE_OVERRIDE) /* fencing_key.2 */
		return false;
	for (unsigned i = 0; i < l->ndevices; i++) {
		d = &f->conf->devices[l->devices[i]];
		if (!conf_agent_reserves(d))
			continue;
		snprintf(v->run.text, sizeof(v->run.text),
		    "device %s is not used: this node had no key before the "
		    "loss, and the other side may have won",
		    d->name);
		return true;
	}
	return false;
}
