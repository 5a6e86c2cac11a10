/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Distrusted devices.  A device that reported a machine off which was heard
 * afterwards may be wired to another machine.  No node trusts it again until an
 * operator has it tested.
 *
 * The latest record of a device wins.  Every member keeps the records on disk,
 * with the fence history.  A node may have missed records while away, so after
 * a restart each member sends those that are newer than the cluster's.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "fencing_internal.h"
#include "fence_history.h"

/* The device's index, or all->n. */
static unsigned
find_record(const struct fence_doubts *all, const char *device)
{
	unsigned i;

	for (i = 0; i < all->n; i++)
		if (strcmp(all->d[i].device, device) == 0)
			break;
	return i;
}

static bool
is_distrusted(const struct fence_doubts *all, const char *device)
{
	unsigned i = find_record(all, device);

	return i < all->n && all->d[i].why[0] != '\0';
}

/* Is d newer than the table's record of that device? */
static bool
is_later(const struct fence_doubts *all, const struct fence_doubt *d)
{
	unsigned i = find_record(all, d->device);

	return i == all->n || d->at > all->d[i].at;
}

/* A full table drops its oldest trusted device, or else its oldest. */
static void
put_record(struct fence_doubts *all, const struct fence_doubt *d)
{
	unsigned i = find_record(all, d->device);

	if (i == FENCING_DOUBTS) {
		for (i = 0; i < all->n && all->d[i].why[0] != '\0'; i++)
			;
		i %= FENCING_DOUBTS;
		all->n--;
		memmove(&all->d[i], &all->d[i + 1],
		    (all->n - i) * sizeof(all->d[0]));
		i = all->n;
	}
	all->d[i] = *d;
	all->n = MAX(all->n, i + 1);
}

bool
fencing_distrusts(const struct fencing *f, unsigned device)
{
	return is_distrusted(&f->doubts, f->conf->devices[device].name);
}

/* The disk. */

static void
save_doubts(struct fencing *f, struct bus *bus)
{
	struct fence_record p = { .node = 0 };
	const struct fence_doubt *d;
	unsigned i;

	for (i = 0; f->saved_read && i < f->doubts.n; i++) {
		d = &f->doubts.d[i];
		if (!is_later(&f->saved, d))
			continue;
		put_record(&f->saved, d);
		p.wall = d->at;
		strlcpy(p.devices, d->device, sizeof(p.devices));
		strlcpy(p.text, d->why, sizeof(p.text));
		fence_record_store(&p, bus);
	}
}

void
fencing_loaded(struct fencing *f, const void *data, size_t len, struct bus *bus)
{
	struct fence_doubt d = { .asked = 0 };
	struct fence_record p;

	if (len == 0) {
		f->saved_read = f->saved_due = true;
		distrust_resend(f, bus);
	} else if (fence_record_get(&p, data, len) && p.node == 0) {
		d.at = p.wall;
		strlcpy(d.device, p.devices, sizeof(d.device));
		strlcpy(d.why, p.text, sizeof(d.why));
		if (is_later(&f->saved, &d))
			put_record(&f->saved, &d);
	}
}

/* Between members. */

static void
distrust_order(uint16_t node, uint64_t inc, const struct fence_doubt *d,
    struct bus *bus)
{
	struct wbuf w;

	wbuf_init(&w, 512);
	wbuf_u8(&w, FM_DOUBT);
	wbuf_u16(&w, node);
	wbuf_u64(&w, inc);
	wbuf_str(&w, d->device);
	wbuf_str(&w, d->why);
	wbuf_u64(&w, d->at);
	fencing_order(bus, &w);
	wbuf_free(&w);
}

void
distrust_send(const struct fencing *f, const struct victim *v, unsigned device,
    const char *why, struct bus *bus)
{
	struct fence_doubt d = { .at = bus->wall };

	if (fencing_distrusts(f, device))
		return;
	strlcpy(d.device, f->conf->devices[device].name, sizeof(d.device));
	strlcpy(d.why, why, sizeof(d.why));
	distrust_order(v->node, v->inc, &d, bus);
}

void
distrust_resend(struct fencing *f, struct bus *bus)
{
	unsigned i;

	if (!f->primary || !f->synced)
		return;
	for (i = 0; f->doubts_due && i < f->doubts.n; i++)
		distrust_order(0, 0, &f->doubts.d[i], bus);
	f->doubts_due = false;
	if (!f->saved_read || !f->saved_due)
		return;
	for (i = 0; i < f->saved.n; i++)
		if (is_later(&f->doubts, &f->saved.d[i]))
			distrust_order(0, 0, &f->saved.d[i], bus);
	f->saved_due = false;
	save_doubts(f, bus);
}

static void
distrust_apply(struct fencing *f, const struct fence_doubt *d, struct bus *bus)
{
	bool distrusted = is_distrusted(&f->doubts, d->device);

	if (!is_later(&f->doubts, d))
		return;
	put_record(&f->doubts, d);
	save_doubts(f, bus);
	if (!distrusted && d->why[0] != '\0')
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: ALARM: device %s is no longer trusted, because it "
		    "reported off, but %s: check its cables and the plugs in "
		    "cluster.yaml, then type: fence test %s",
		    d->device, d->why, d->device);
	else if (distrusted && d->why[0] == '\0')
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: device %s is trusted again, because an operator "
		    "had it tested",
		    d->device);
}

void
distrust_received(struct fencing *f, uint16_t node, struct rbuf *r,
    struct bus *bus)
{
	struct fence_doubt d = { .asked = 0 };
	unsigned i;

	rbuf_str(r, d.device, sizeof(d.device));
	rbuf_str(r, d.why, sizeof(d.why));
	d.at = rbuf_u64(r);
	if (!rbuf_done(r))
		return;
	i = find_record(&f->doubts, d.device);
	if (node != 0 && i < f->doubts.n) {
		if (f->doubts.d[i].why[0] != '\0')
			return; /* the first reason stays */
		/* A fresh false report wins, whatever the clocks show. */
		d.at = MAX(d.at, f->doubts.d[i].at + 1);
	}
	distrust_apply(f, &d, bus);
}

/*
 * Periodic tests do not count: they see that a plug is on, not which machine it
 * feeds.  An operator who tests this device by name, as the alarm advises, is
 * assumed to have checked the cables.
 */
void
distrust_test_requested(struct fencing *f, struct rbuf *r, uint64_t pos)
{
	char what[256];
	unsigned i;

	rbuf_str(r, what, sizeof(what));
	i = find_record(&f->doubts, what);
	if (rbuf_done(r) && i < f->doubts.n)
		f->doubts.d[i].asked = pos;
}

/* The first test that began after the operator's request decides. */
void
distrust_tested(struct fencing *f, const struct fence_tested *t,
    struct bus *bus)
{
	unsigned i = find_record(&f->doubts, t->device);
	struct fence_doubt *d = &f->doubts.d[i], trusted;

	if (i == f->doubts.n || d->asked == 0 || t->began < d->asked)
		return;
	d->asked = 0;
	if (!t->ok || d->why[0] == '\0')
		return;
	trusted = *d;
	trusted.why[0] = '\0';
	trusted.at++; /* not the time: members' clocks differ */
	distrust_apply(f, &trusted, bus);
}

void
distrust_put(const struct fencing *f, struct wbuf *w)
{
	const struct fence_doubt *d;

	wbuf_u32(w, f->doubts.n);
	for (d = f->doubts.d; d < f->doubts.d + f->doubts.n; d++) {
		wbuf_str(w, d->device);
		wbuf_str(w, d->why);
		wbuf_u64(w, d->asked);
		wbuf_u64(w, d->at);
	}
}

void
distrust_get(struct fencing *f, struct rbuf *r, struct bus *bus)
{
	unsigned i, n = rbuf_count(r, FENCING_DOUBTS);
	struct fence_doubt d;

	for (i = 0; i < n && !r->err; i++) {
		rbuf_str(r, d.device, sizeof(d.device));
		rbuf_str(r, d.why, sizeof(d.why));
		d.asked = rbuf_u64(r);
		d.at = rbuf_u64(r);
		if (!r->err)
			distrust_apply(f, &d, bus);
	}
}
