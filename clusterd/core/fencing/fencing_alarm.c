/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Detects an incarnation that is still alive after its fence.  A device or an
 * operator was wrong, and two nodes may have written to the same data.  The
 * others have already recovered, so all that remains is an alarm on every
 * member.
 *
 * A datagram sent before the power-off may arrive late and proves nothing.  So
 * each member drops its session with the fenced incarnation and draws a new
 * nonce: a new session then proves a reply to a datagram sent after the fence.
 * A rebooted machine has a new incarnation.
 *
 * The device that reported the machine off is distrusted (fencing_distrust.c).
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "core/common/version.h"
#include "fencing_internal.h"

/*
 * Does the fence rest on a device, a timer or an operator?  The other kinds of
 * evidence prove themselves.
 */
static bool
rests_on_trust(const struct victim *v)
{
	return v->state == FS_DONE &&
	    (evidence_is_off(v->evidence) || v->evidence == EVID_MANUAL);
}

void
alarm_reset_session(const struct victim *v, struct bus *bus)
{
	static const char why[] = "this incarnation counts as fenced";
	struct note *n;

	if (!rests_on_trust(v) || v->inc == 0)
		return;
	n = bus_note(bus, NOTE_PEER_RESET, why, sizeof(why));
	n->node = v->node;
	n->inc = v->inc;
}

void
alarm_heard(struct fencing *f, uint16_t node, uint64_t inc,
    const struct bus *bus)
{
	struct victim *v = fencing_find(f, node, inc);
	int i = conf_node_index(f->conf, node);

	if (i >= 0 && inc > f->newest[i]) {
		f->newest[i] = inc;
		f->met[i] = bus->wall;
	}
	if (v != NULL && rests_on_trust(v) && !v->lives)
		v->heard = true;
}

void
alarm_downgrade(struct fencing *f)
{
	struct victim *v;
	unsigned i;

	if ((f->view.features & FEATURE_EVIDENCE) != 0)
		return;
	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		if (v->state != FS_DONE)
			continue;
		v->evidence = evidence_old(v->evidence);
		v->vague = true;
	}
	for (i = 0; i < f->view.n; i++)
		f->doubts_due |= f->view.members[i].fresh;
}

/*
 * Did the level's i-th device report the machine off?  The executor knows;
 * other members assume it of every device that could have.
 */
static bool
has_claimed_off(const struct fencing *f, const struct victim *v,
    unsigned device, unsigned i)
{
	const struct conf_device *d = &f->conf->devices[device];

	if (v->executor == f->self && v->run.n > 0)
		return (v->run.claims >> i & 1) != 0;
	return !conf_agent_permits(d) && d->driver == DRIVER_AGENT;
}

/*
 * Distrusts the devices that reported the machine off.  The executor does this
 * or, if it has left, the member that hears the machine.  Skipped if the class
 * of evidence is uncertain, or the device numbers have changed since.
 */
static void
distrust_devices(const struct fencing *f, const struct victim *v, uint16_t by,
    struct bus *bus)
{
	const struct conf_node *cn = fencing_conf(f, v);
	char why[FENCING_TEXT], name[FENCING_NAME];
	unsigned i, level, device;

	if (view_has(&f->view, v->executor, v->exec_inc))
		by = v->executor;
	if (by != f->self || v->vague || v->outdated ||
	    v->evidence == EVID_MANUAL || cn == NULL || cn->nlevels == 0)
		return;
	level = fencing_level(f, v);
	snprintf(why, sizeof(why), "node %s was heard after its fence",
	    fencing_name(f, v->node, name));
	for (i = 0; i < cn->levels[level].ndevices; i++) {
		device = cn->levels[level].devices[i];
		if (has_claimed_off(f, v, device, i))
			distrust_send(f, v, device, why, bus);
	}
}

void
alarm_send(struct fencing *f, struct bus *bus)
{
	struct victim *v;
	struct wbuf w;
	unsigned i;

	if (!f->primary || !f->synced)
		return;
	for (i = 0; i < f->n; i++) {
		v = &f->v[i];
		if (!v->heard)
			continue;
		v->heard = false;
		wbuf_init(&w, 16);
		wbuf_u8(&w, FM_LIVES);
		wbuf_u16(&w, v->node);
		wbuf_u64(&w, v->inc);
		fencing_order(bus, &w);
		wbuf_free(&w);
	}
}

/* Separate events, because clients get long events truncated. */
static void
raise_alarm(const struct victim *v, struct bus *bus)
{
	bus_event(bus, EVK_FENCE, EVL_WARN,
	    "fence: ALARM: %s LIVES, although it was reported fenced (%s: %s)",
	    bus_name(bus, v->node), evidence_name(v->evidence), v->text);
	bus_event(bus, EVK_FENCE, EVL_WARN,
	    "fence: %s: its locks were given to others, and its writes since "
	    "then may be lost, or have damaged the volume: compare its files, "
	    "check the volume with fsck.gfs, and find out why the device "
	    "reported success",
	    bus_name(bus, v->node));
	if (v->vague)
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: %s: no harm was done if its device does not "
		    "switch it off, but cuts it off from the shared disks",
		    bus_name(bus, v->node));
}

void
alarm_received(const struct fencing *f, struct victim *v, uint16_t by,
    struct bus *bus)
{
	if (!rests_on_trust(v) || v->lives)
		return;
	v->lives = true;
	raise_alarm(v, bus);
	distrust_devices(f, v, by, bus);
}

/* Raises the alarm on the victim's new incarnation, which missed it. */
void
alarm_loaded(const struct fencing *f, struct bus *bus)
{
	const struct victim *last = NULL;
	unsigned i;

	for (i = 0; i < f->n; i++)
		if (f->v[i].node == f->self && f->v[i].state == FS_DONE)
			last = &f->v[i];
	if (last != NULL && last->lives)
		raise_alarm(last, bus);
}
