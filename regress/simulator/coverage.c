/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * In two of seven runs of the world "storage", the volume has a disk without
 * reservations: from the start, or after it has grown.  The parents report that
 * at intervals, so a mount may join before or after its verdict.
 *
 * The mount of a node that loses its key goes on with its slot and its locks,
 * so the oracles for those see a volume that is freed too early.  The exception
 * is a mount that was covered once, and whose node has not yet had its messages
 * delivered in a view with FEATURE_0_3.
 */

#include "core/common/version.h"
#include "ipc/coverage.h"
#include "coverage.h"

static void
plan_report(struct sim *s)
{
	uint64_t in = (10 + rng_below(&s->wrng[WORLD_STORAGE], 200)) * MS;

	heap_add(&s->heap, s->now + in, SE_RESERVE)->what = COVERAGE_STEP;
}

void
coverage_draw(struct sim *s, struct sim_coverage *c, struct conf_device *d)
{
	/* The first release takes any storage fence for a power switch. */
	c->on = world_is(s, WORLD_STORAGE) && !s->mixed &&
	    (s->seed % 7 == 1 || s->seed % 7 == 4);
	c->gap_at = s->seed % 7 == 1 ? 0 : (800 + s->seed % 1000) * MS;
	/* With the driver, every mount waits for a verdict. */
	if (world_is(s, WORLD_STORAGE) && d->driver == DRIVER_RESERVATION) {
		c->gap_at = c->on ? c->gap_at : UINT64_MAX;
		plan_report(s);
		return;
	}
	if (!c->on)
		return;
	d->options = calloc(1, sizeof(*d->options));
	ASSERT(d->options != NULL);
	d->noptions = 1;
	strlcpy(d->options->name, "devices", sizeof(d->options->name));
	strlcpy(d->options->value, "/dev/sda", sizeof(d->options->value));
	plan_report(s);
}

static bool
has_delivered_all(const struct sim *s, unsigned i)
{
	const struct sim_node *n = &s->nodes[i];
	struct node_load load;

	if (!n->view.synced || (n->view.features & FEATURE_0_3) == 0)
		return false;
	node_get_load(n->core, &load);
	return load.order_own == 0;
}

static void
report(struct sim *s, struct sim_coverage *c, unsigned i)
{
	uint64_t mount = s->nodes[i].clients[0].id;
	struct coverage row = { .pid = (uint32_t)mount, .fs = "vol" };
	struct event ev = { .type = EV_COVERAGE };
	struct wbuf w;

	if (c->warned[i] == mount && has_delivered_all(s, i))
		c->spread[i] = mount;
	if (s->now < c->gap_at) {
		c->judged[i] = mount;
	} else {
		row.verdict = COVERAGE_GAP;
		row.nodes = UINT64_MAX;
		c->warned[i] = mount;
	}
	wbuf_init(&w, 256);
	coverage_put(&w, &row);
	ev.data = w.data;
	ev.len = w.len;
	node_input(s, i, &ev);
	wbuf_free(&w);
}

void
coverage_event(struct sim *s, struct sim_coverage *c)
{
	for (unsigned i = 0; i < s->n; i++)
		if (node_on(s, i) && !s->nodes[i].paused)
			report(s, c, i);
	plan_report(s);
}

bool
coverage_misses(const struct sim *s, const struct sim_coverage *c,
    unsigned node)
{
	uint64_t mount = s->nodes[node].clients[0].id;

	return c->on && s->now >= c->gap_at &&
	    (c->judged[node] != mount || c->spread[node] == mount);
}
