/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Builds the history entry of a completed fence. */

#include <stdio.h>

#include "fencing_internal.h"
#include "fence_history.h"
#include "plan.h"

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
