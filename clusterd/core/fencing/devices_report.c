/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Exchanges the results of device tests between members.  A result is sent when
 * it has changed, when an operator requested the test, and when a member joins,
 * so a cluster with working devices sends nothing.
 *
 * A result takes effect on ordered delivery, on its sender too.
 */

#include <stdio.h>

#include "devices_internal.h"
#include "config/conf_reservation.h"

#define BATCH 64 /* results per message */

void
result_clear(struct result *r)
{
	free(r->text);
	memset(r, 0, sizeof(*r));
}

void
result_set(struct result *r, bool ok, enum fence_plug plug, uint64_t when,
    const char *text)
{
	uint64_t heard = r->heard;

	result_clear(r);
	r->known = true;
	r->ok = ok;
	r->plug = plug;
	r->when = when;
	r->heard = heard;
	/* A passed test keeps only a warning, or the assumption about LIO. */
	if (text[0] == '\0' ||
	    (ok && plug < PLUG_FORGETS && strstr(text, RESERVE_ON_LIO) != text))
		return;
	r->text = malloc(DEVICES_TEXT);
	if (r->text != NULL)
		strlcpy(r->text, text, DEVICES_TEXT);
}

static const char *
text_of(const struct result *r)
{
	return r->text == NULL ? "" : r->text;
}

void
report_drop(struct devices *d, unsigned tester)
{
	unsigned i;

	if (d->reported[tester] == NULL)
		return;
	for (i = 0; i < d->npairs; i++)
		result_clear(&d->reported[tester][i]);
	free(d->reported[tester]);
	d->reported[tester] = NULL;
}

struct result *
report_new_results(const struct devices *d)
{
	struct result *r = calloc(MAX(d->npairs, 1u), sizeof(*r));

	ASSERT(r != NULL);
	return r;
}

/* Sending. */

static void
begin_report(struct wbuf *w, enum fence_more type)
{
	wbuf_init(w, 16384);
	wbuf_u8(w, (uint8_t)type);
	wbuf_u16(w, 0);
	wbuf_u64(w, 0);
}

static void
order_report(struct wbuf *w, struct bus *bus)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(bus, NOTE_ORDER, w->data, w->len);
	n->service = SVC_FENCE;
	wbuf_free(w);
}

void
report_request_test(const char *what, struct bus *bus)
{
	struct wbuf w;

	begin_report(&w, FM_TEST);
	wbuf_str(&w, what);
	order_report(&w, bus);
}

static void
put_result(struct devices *d, unsigned pair, struct wbuf *w, uint64_t now)
{
	const struct pair *p = &d->pairs[pair];
	const struct result *r = &d->schedules[pair].r;

	wbuf_str(w, d->conf->devices[p->device].name);
	wbuf_u16(w, p->target);
	wbuf_u8(w, r->ok);
	wbuf_u8(w, (uint8_t)r->plug);
	wbuf_u32(w, (uint32_t)((now - r->when) / 1000000));
	wbuf_u64(w, d->schedules[pair].began);
	wbuf_str(w, text_of(r));
	d->schedules[pair].must_report = false;
	d->schedules[pair].sent = true;
}

static bool
must_send(const struct devices *d, unsigned pair)
{
	const struct schedule *schedule = &d->schedules[pair];
	int me = conf_node_index(d->conf, d->self);
	const struct result *r = &schedule->r, *reported;

	if (!r->known || schedule->sent)
		return false;
	if (schedule->must_report || me < 0 || d->reported[me] == NULL)
		return true;
	reported = &d->reported[me][pair];
	return !reported->known || reported->ok != r->ok ||
	    reported->plug != r->plug ||
	    strcmp(text_of(reported), text_of(r)) != 0;
}

void
report_result(struct devices *d, unsigned pair, struct bus *bus)
{
	struct wbuf w;

	if (!d->synced || !must_send(d, pair))
		return;
	begin_report(&w, FM_TESTED);
	wbuf_u16(&w, 1);
	put_result(d, pair, &w, bus->now);
	order_report(&w, bus);
}

/* Sends even an empty list, so that the others learn that this node tests. */
void
report_all(struct devices *d, struct bus *bus)
{
	unsigned i = 0, k, n;
	struct wbuf w;

	do {
		begin_report(&w, FM_TESTED);
		for (k = i, n = 0; k < d->npairs && n < BATCH; k++)
			n += d->schedules[k].r.known;
		wbuf_u16(&w, (uint16_t)n);
		for (; i < k; i++)
			if (d->schedules[i].r.known)
				put_result(d, i, &w, bus->now);
		order_report(&w, bus);
	} while (i < d->npairs);
}

/* Receiving. */

/* The index of the pair, or npairs if it is not configured. */
static unsigned
find_pair(const struct devices *d, const char *device, uint16_t target)
{
	unsigned i;

	for (i = 0; i < d->npairs; i++)
		if (d->pairs[i].target == target &&
		    strcmp(d->conf->devices[d->pairs[i].device].name, device) ==
			0)
			break;
	return i;
}

/* For how many targets of the pair's device do this member's tests fail? */
static unsigned
count_failures(const struct devices *d, const struct result *reported,
    unsigned pair)
{
	unsigned i, n = 0;

	for (i = 0; i < d->npairs; i++)
		n += d->pairs[i].device == d->pairs[pair].device &&
		    reported[i].known && !reported[i].ok;
	return n;
}

/* One event per node, since each node has its own key. */
static void
log_lost_key(const struct devices *d, uint16_t by, const struct pair *p,
    struct bus *bus)
{
	bus_event(bus, EVK_FENCE, EVL_WARN,
	    "fence: %s has lost its key on the disks of device %s: if all "
	    "have, none can be cut off from them; see: health",
	    bus_name(bus, by), d->conf->devices[p->device].name);
}

/* One event per device, however many targets it has. */
static void
log_change(const struct devices *d, uint16_t by, unsigned pair, unsigned before,
    unsigned after, const struct result *r, struct bus *bus)
{
	const struct pair *p = &d->pairs[pair];
	const char *name = d->conf->devices[p->device].name;

	if (before == 0 && after > 0)
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: device %s cannot be used by %s against %s: %s; "
		    "when that is fixed, type: fence test %s",
		    name, bus_name(bus, by), bus_name(bus, p->target),
		    r->text == NULL ? "it gives no reason" : r->text, name);
	else if (before > 0 && after == 0)
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: device %s can be used by %s again", name,
		    bus_name(bus, by));
}

bool
tested_get(struct rbuf *r, struct fence_tested *t)
{
	unsigned plug;

	rbuf_str(r, t->device, sizeof(t->device));
	t->target = rbuf_u16(r);
	t->ok = rbuf_u8(r) != 0;
	plug = rbuf_u8(r);
	t->plug = plug == PLUG_BUSY || plug > PLUG_OLD_KEY ?
	    PLUG_UNKNOWN :
	    (enum fence_plug)plug;
	t->ago = rbuf_u32(r);
	t->began = rbuf_u64(r);
	rbuf_str(r, t->text, sizeof(t->text));
	return !r->err;
}

static void
store_result(struct devices *d, uint16_t by, unsigned who,
    const struct fence_tested *t, struct bus *bus)
{
	unsigned pair = find_pair(d, t->device, t->target), before;
	bool lost = t->plug == PLUG_CUT;
	uint64_t age = (uint64_t)t->ago * 1000000;
	struct result *reported = d->reported[who];

	if (pair == d->npairs)
		return;
	lost &= reported[pair].plug != PLUG_CUT;
	before = count_failures(d, reported, pair);
	result_set(&reported[pair], t->ok, t->plug,
	    bus->now - MIN(age, bus->now), t->text);
	reported[pair].heard = bus->now;
	if (t->plug != PLUG_CUT)
		log_change(d, by, pair, before,
		    count_failures(d, reported, pair), &reported[pair], bus);
	else if (lost)
		log_lost_key(d, by, &d->pairs[pair], bus);
	if (by == d->self) {
		d->schedules[pair].sent = false;
		report_result(d, pair, bus);
	}
}

static void
receive_results(struct devices *d, const struct note *note, struct rbuf *r,
    struct bus *bus)
{
	int who = conf_node_index(d->conf, note->node);
	unsigned n = rbuf_u16(r);
	struct fence_tested t;

	if (who < 0 || !view_has(&d->view, note->node, note->inc))
		return;
	if (d->reported[who] == NULL)
		d->reported[who] = report_new_results(d);
	for (; n > 0 && tested_get(r, &t); n--)
		store_result(d, note->node, (unsigned)who, &t, bus);
}

void
report_ordered(struct devices *d, const struct note *note, struct bus *bus)
{
	char what[CONF_NAME_MAX + 1];
	struct rbuf r;
	unsigned type;

	d->pos = note->ordered.pos;
	rbuf_init(&r, note->data, note->len);
	type = rbuf_u8(&r);
	(void)rbuf_u16(&r);
	(void)rbuf_u64(&r);
	if (type == FM_TESTED)
		receive_results(d, note, &r, bus);
	if (type != FM_TEST)
		return;
	rbuf_str(&r, what, sizeof(what));
	if (rbuf_done(&r))
		test_cmd_ordered(d, what,
		    note->node == d->self && note->inc == d->inc, bus);
}
