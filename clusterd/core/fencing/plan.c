/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "fencing_internal.h"
#include "plan.h"

/*
 * How far an agent may exceed its timeout (fence/job.c): a running test ends
 * first, and the device is asked for its state up to three times and for its
 * plugs.
 */
#define PROOF_US UINT64_C(14000000)
/* Extra time for the quorum disk's answer (qdevice_link.c). */
#define DISK_US UINT64_C(500000)

unsigned
plan_steps(const struct fencing *f, uint16_t node)
{
	const struct victim v = { .node = node };

	return f->conf->fence_manual ? 0 : fencing_rounds(f, &v);
}

/* A device's longest attempt.  "Off" waits for the machine to fall silent. */
static uint64_t
longest_attempt(const struct fencing *f, unsigned device)
{
	const struct conf_device *d = &f->conf->devices[device];

	if (d->driver == DRIVER_DISK)
		return d->timeout_us + DISK_US;
	return alive_timeout(f) +
	    (d->driver == DRIVER_WATCHDOG ? wdrule_dead_after(d->timeout_us,
						f->conf->failure_timeout_us) :
					    d->timeout_us + PROOF_US);
}

/* earlier: attempts made under earlier configurations. */
static void
compute_step(const struct fencing *f, uint16_t node, unsigned attempt,
    unsigned earlier, struct plan_step *s)
{
	const struct view_member *vm = fencing_turn(f, node, earlier + attempt);
	const struct conf_node *cn = conf_node(f->conf, node);
	const struct conf_level *l;
	unsigned i;

	memset(s, 0, sizeof(*s));
	if (cn == NULL || cn->nlevels == 0)
		return;
	i = attempt / MAX(f->conf->fence_tries, 1u) % cn->nlevels;
	l = &cn->levels[i];
	s->level = i + 1;
	s->beside = i > 0 && reset_level(f, node) == (int)i;
	s->ndevices = l->ndevices;
	s->devices = l->devices;
	s->by = vm == NULL ? 0 : vm->node;
	for (i = 0; i < l->ndevices; i++)
		s->most_us = MAX(s->most_us, longest_attempt(f, l->devices[i]));
}

void
plan_step(const struct fencing *f, uint16_t node, unsigned attempt,
    struct plan_step *s)
{
	compute_step(f, node, attempt, 0, s);
}

void
plan_devices(const struct fencing *f, const struct plan_step *s, char *text,
    size_t size)
{
	unsigned i;

	text[0] = '\0';
	for (i = 0; i < s->ndevices; i++) {
		strlcat(text, i == 0 ? "" : " and ", size);
		strlcat(text, f->conf->devices[s->devices[i]].name, size);
	}
}

/* "switch by alpha" */
static void
describe_step(const struct fencing *f, const struct plan_step *s, char *text,
    size_t size)
{
	char name[FENCING_NAME];

	plan_devices(f, s, text, size);
	strlcat(text, " by ", size);
	strlcat(text, s->by == 0 ? "nobody" : fencing_name(f, s->by, name),
	    size);
}

void
plan_now(const struct fencing *f, unsigned i, uint64_t now, char *text,
    size_t size)
{
	const struct victim *v = &f->v[i];
	unsigned n = plan_steps(f, v->node);
	char first[320], then[320], when[32] = "now", failed[200] = "";
	struct plan_step s;

	ASSERT(i < f->n);
	if (victim_is_cut(v) && v->state == FS_MANUAL) {
		snprintf(text, size, "no fence device can switch it off");
		return;
	}
	if (v->state != FS_PENDING || n == 0) {
		snprintf(text, size, "%s",
		    v->text[0] != '\0' ? v->text : "it has no fence device");
		return;
	}
	/* A claimed attempt is about to run. */
	if (v->start_at > now && v->start_at != UINT64_MAX)
		snprintf(when, sizeof(when), "in %llu s",
		    (unsigned long long)(v->start_at - now + 999999) / 1000000);
	if (victim_is_cut(v) && v->attempt > 0)
		snprintf(failed, sizeof(failed), "; last result: %s", v->text);
	else if (v->attempt > 0)
		snprintf(failed, sizeof(failed),
		    "; failed %u time%s, because %s", v->attempt,
		    v->attempt == 1 ? "" : "s", v->text);
	compute_step(f, v->node, v->attempt + 1, v->earlier, &s);
	describe_step(f, &s, then, sizeof(then));
	compute_step(f, v->node, v->attempt, v->earlier, &s);
	describe_step(f, &s, first, sizeof(first));
	snprintf(text, size, "%s %s (level %u)%s; then %s%s", first, when,
	    s.level, failed,
	    (v->attempt + 1) % n == 0 ? "you are asked, and after a pause " :
					"",
	    then);
}
