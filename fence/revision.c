/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "agents.h"
#include "prestart.h"
#include "job.h"
#include "revision.h"
#include "plug_state.h"
#include "base/log.h"
#include "process/run.h"
#include "config/conf_same.h"

#define CHECK_US  UINT64_C(500000)
#define WAITS_US  UINT64_C(5000000)   /* for a request's configuration */
#define AGENTS_US (2 * RUN_GRACE_US)  /* for old agents to exit */
#define RESUME_US UINT64_C(600000000) /* how long a victim is recent */

struct waits {
	LIST_ENTRY(waits) entry;
	struct asked a;
	uint64_t since;
};

static struct conf *conf, *next; /* next waits for the old agents */
static uint64_t revision, before;
static uint64_t until; /* us: the end of that wait */
static LIST_HEAD(, waits) waiting = LIST_HEAD_INITIALIZER(waiting);
static struct loop_timer *timer;
/* The last "off" for each node of conf. */
static struct {
	uint64_t recent_until;
	uint16_t device;
	uint32_t on_req; /* the "on" that has followed, or 0 */
} offs[CONF_NODES_MAX];

static void
drop_waiting(struct waits *w)
{
	LIST_REMOVE(w, entry);
	free(w);
}

static void
refuse_request(const struct asked *a, const char *why)
{
	const struct job_request r = { .req = a->req, .action = a->action };

	job_refuse(&r, why);
}

/* Only a broken engine names a node or device that is not configured. */
static const struct conf_node *
get_target_node(uint16_t node, uint16_t device)
{
	const struct conf_node *cn =
	    conf == NULL ? NULL : conf_node(conf, node);

	if (cn == NULL || device >= conf->ndevices)
		fatalx("engine: node %u, device %u are not configured", node,
		    device);
	return cn;
}

static void
start_request(const struct asked *a)
{
	struct job_request r = { .req = a->req,
		.action = a->action,
		.timeout_us = a->timeout_us,
		.fail_time = a->fail_time,
		.inc = a->inc,
		.outvoted = a->outvoted,
		.unkeyed = a->unkeyed,
		.conf = conf };
	ptrdiff_t i;

	r.victim = get_target_node(a->node, a->device);
	r.device = &conf->devices[a->device];
	r.cluster = conf->cluster;
	if (a->action >= FENCE_CHECK) {
		r.task = a->action;
		r.action = FENCE_TEST;
	}
	i = r.victim - conf->nodes;
	if (a->action == FENCE_OFF) {
		offs[i].recent_until = clock_boot_us() + RESUME_US;
		offs[i].device = a->device;
		offs[i].on_req = 0;
	} else if (a->action == FENCE_ON)
		offs[i].on_req = a->req;
	jobs_new(&r);
}

void
revision_note_success(uint32_t req)
{
	for (unsigned i = 0; req != 0 && i < CONF_NODES_MAX; i++)
		if (offs[i].on_req == req)
			offs[i].recent_until = 0;
}

/*
 * Another node may be fencing the same victim.  An "on" would undo that if it
 * gave back storage, or one power supply before the other is off.
 */
static bool
on_is_harmless(const struct conf_node *n, uint16_t device)
{
	const struct conf_level *l;
	const struct agent *a;
	char why[256];

	for (l = n->levels; l < n->levels + n->nlevels; l++)
		for (unsigned i = 0; l->ndevices > 1 && i < l->ndevices; i++)
			if (l->devices[i] == device)
				return false;
	a = agents_get(&conf->devices[device], why, sizeof(why));
	return a != NULL && agent_has(a, ACTION_ON) && !agent_cuts_off(a) &&
	    !agent_proves_nothing(a);
}

void
revision_resume(void)
{
	for (unsigned i = 0; conf != NULL && i < conf->nnodes; i++)
		if (clock_boot_us() < offs[i].recent_until &&
		    on_is_harmless(&conf->nodes[i], offs[i].device))
			start_request(&(struct asked){ .action = FENCE_ON,
			    .node = conf->nodes[i].id,
			    .device = offs[i].device });
}

static void
expire_waiting(void *arg)
{
	uint64_t now = clock_boot_us();
	struct waits *w, *more;

	LIST_FOREACH_SAFE(w, &waiting, entry, more) {
		if (now - w->since < WAITS_US)
			continue;
		refuse_request(&w->a,
		    "this node did not receive the new cluster.yaml in time");
		drop_waiting(w);
	}
	if (next != NULL || !LIST_EMPTY(&waiting))
		loop_timer_set(timer, CHECK_US);
}

void
revision_init(struct loop *loop)
{
	timer = loop_timer_new(loop, expire_waiting, NULL);
}

void
revision_ask(const struct asked *a)
{
	bool ours = a->revision == 0 || a->revision == revision;
	struct waits *w;

	if (ours && next == NULL) {
		start_request(a);
		return;
	}
	if (!ours && a->revision == before) { /* revision.1 */
		refuse_request(a,
		    "fencing has changed in cluster.yaml meanwhile");
		return;
	}
	w = calloc(1, sizeof(*w));
	if (w == NULL)
		fatal("request");
	w->a = *a;
	w->since = clock_boot_us();
	LIST_INSERT_HEAD(&waiting, w, entry);
	loop_timer_set(timer, CHECK_US);
}

void
revision_soon(uint16_t node, uint16_t device, uint64_t of)
{
	const struct conf_node *cn;

	if (next != NULL || (of != 0 && of != revision))
		return;
	cn = get_target_node(node, device);
	prestart_start(&conf->devices[device], cn);
}

bool
revision_cancel(uint32_t req)
{
	struct waits *w;

	LIST_FOREACH(w, &waiting, entry)
		if (w->a.req == req) {
			drop_waiting(w);
			return true;
		}
	return false;
}

void
revision_cancel_all(void)
{
	while (!LIST_EMPTY(&waiting))
		drop_waiting(LIST_FIRST(&waiting));
}

/* job_reserve.c reads the links, but their change must not restart a fence. */
static void
copy_links(struct conf *to, const struct conf *from)
{
	for (unsigned i = 0; i < to->nnodes; i++) {
		to->nodes[i].nlinks = from->nodes[i].nlinks;
		memcpy(to->nodes[i].links, from->nodes[i].links,
		    sizeof(to->nodes[i].links));
	}
}

void
revision_conf(struct conf *c)
{
	if (conf == NULL) {
		conf = c;
		revision = fencing_revision(c);
		agents_learn(c);
		return;
	}
	/* Other changes do not concern agents. */
	if (same_fencing(next != NULL ? next : conf, c)) {
		copy_links(next != NULL ? next : conf, c);
		conf_free(c);
		return;
	}
	if (next == NULL)
		jobs_refuse_all("fencing has changed in cluster.yaml");
	memset(offs, 0, sizeof(offs));
	conf_free(next);
	next = c;
	before = revision;
	revision = fencing_revision(c);
	until = clock_boot_us() + AGENTS_US;
	loop_timer_set(timer, CHECK_US);
}

void
revision_turn(void)
{
	struct waits *w, *more;

	/* revision.2 */
	if (next == NULL || (!jobs_idle() && clock_boot_us() < until))
		return;
	if (!jobs_idle())
		jobs_drop();
	prestart_stop();
	plug_state_revised(next);
	conf_free(conf);
	conf = next;
	next = NULL;
	agents_learn(conf);
	LIST_FOREACH_SAFE(w, &waiting, entry, more) {
		if (w->a.revision != 0 && w->a.revision != revision)
			continue;
		start_request(&w->a);
		drop_waiting(w);
	}
}
