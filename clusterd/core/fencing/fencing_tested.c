/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Applies the results of device tests to fencing.  A device that reported a
 * running member off has the wrong plug for it: its "off" proves nothing about
 * that node until a test reports "on".
 *
 * Results may be sent repeatedly.  The test that began at the latest position
 * of the order wins.
 *
 * A mark (node_repair.4) is a wrong plug of the reservation device that no test
 * can correct.  So earlier releases obey it, and their snapshots carry it.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include "config/conf_reservation.h"
#include "fencing_internal.h"

/* The plug's index, or nplugs. */
static unsigned
find_plug(const struct fencing *f, const char *device, uint16_t target)
{
	unsigned i;

	for (i = 0; i < f->nplugs; i++)
		if (f->plugs[i].target == target &&
		    strcmp(f->plugs[i].device, device) == 0)
			break;
	return i;
}

bool
plug_wrong(const struct fencing *f, unsigned device, uint16_t target)
{
	unsigned i = find_plug(f, f->conf->devices[device].name, target);

	return i < f->nplugs && f->plugs[i].off;
}

/* A full table drops its oldest corrected plug, or else its oldest. */
static struct fence_plug_test *
new_plug(struct fencing *f)
{
	unsigned i;

	if (f->nplugs == FENCING_PLUGS) {
		for (i = 0; i < f->nplugs && f->plugs[i].off; i++)
			;
		i %= f->nplugs;
		while (i < f->nplugs - 1 && f->plugs[i].off &&
		    f->plugs[i].began == UINT64_MAX)
			i++; /* a mark */
		f->nplugs--;
		memmove(&f->plugs[i], &f->plugs[i + 1],
		    (f->nplugs - i) * sizeof(f->plugs[0]));
	}
	return &f->plugs[f->nplugs++];
}

bool
fencing_has_mark(const struct fencing *f, uint16_t node)
{
	const struct conf_device *d = conf_reservation(f->conf);

	return d != NULL &&
	    plug_wrong(f, (unsigned)(d - f->conf->devices), node);
}

bool
fencing_set_mark(struct fencing *f, uint16_t node, bool marked)
{
	const char *device = conf_reservation(f->conf)->name;
	const unsigned i = find_plug(f, device, node);
	struct fence_plug_test *p;
	unsigned wrong = 0;

	for (unsigned k = 0; k < f->nplugs; k++)
		wrong += f->plugs[k].off;
	if (i == f->nplugs && (!marked || wrong == FENCING_PLUGS))
		return !marked;
	p = i < f->nplugs ? &f->plugs[i] : new_plug(f);
	*p = (struct fence_plug_test){ .target = node,
		.off = marked,
		.began = UINT64_MAX };
	strlcpy(p->device, device, sizeof(p->device));
	return true;
}

/* A failed test with "off" means that the node was a member (devices.3). */
static void
plug_tested(struct fencing *f, const struct fence_tested *t)
{
	unsigned i = find_plug(f, t->device, t->target);
	struct fence_plug_test *p = i < f->nplugs ? &f->plugs[i] : NULL;
	bool off = !t->ok && t->plug == PLUG_OFF;

	if (!off && (p == NULL || !t->ok || t->plug != PLUG_ON))
		return;
	if (p == NULL) {
		p = new_plug(f);
		memset(p, 0, sizeof(*p));
		strlcpy(p->device, t->device, sizeof(p->device));
		p->target = t->target;
	} else if (t->began < p->began || (t->began == p->began && !off)) {
		return;
	}
	p->off = off;
	p->began = t->began;
}

void
tested_received(struct fencing *f, struct rbuf *r, struct bus *bus)
{
	unsigned n = rbuf_u16(r);
	struct fence_tested t;

	for (; n > 0 && tested_get(r, &t); n--) {
		plug_tested(f, &t);
		distrust_tested(f, &t, bus);
	}
}

void
plug_put(const struct fencing *f, struct wbuf *w)
{
	unsigned i;

	wbuf_u32(w, f->nplugs);
	for (i = 0; i < f->nplugs; i++) {
		wbuf_str(w, f->plugs[i].device);
		wbuf_u16(w, f->plugs[i].target);
		wbuf_u8(w, f->plugs[i].off);
		wbuf_u64(w, f->plugs[i].began);
	}
}

void
plug_get(struct fencing *f, struct rbuf *r)
{
	struct fence_plug_test *p;
	unsigned i;

	f->nplugs = rbuf_count(r, FENCING_PLUGS);
	for (i = 0; i < f->nplugs; i++) {
		p = &f->plugs[i];
		rbuf_str(r, p->device, sizeof(p->device));
		p->target = rbuf_u16(r);
		p->off = rbuf_u8(r) != 0;
		p->began = rbuf_u64(r);
	}
}
