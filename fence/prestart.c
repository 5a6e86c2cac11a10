/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "prestart.h"

/* Longer than the time from a node's silence to the request to fence it. */
#define WAITS_US UINT64_C(10000000)

enum {
	PRESTARTS_MAX = 16
};

struct prestart {
	LIST_ENTRY(prestart) entry;
	const struct agent *agent;
	/* The reason for its start; it can serve any device and node. */
	const struct conf_device *device;
	const struct conf_node *node;
	struct run *run;
	struct loop_timer *limit;
};

static struct loop *loop;
static LIST_HEAD(, prestart) all = LIST_HEAD_INITIALIZER(all);
static unsigned n;

void
prestart_init(struct loop *l)
{
	loop = l;
}

/* Also stops the run, unless a job has taken it. */
static void
free_prestart(struct prestart *e)
{
	LIST_REMOVE(e, entry);
	n--;
	run_free(e->run);
	loop_timer_free(e->limit);
	free(e);
}

static void
expire_prestart(void *arg)
{
	free_prestart(arg);
}

/* The agent exited before its input ended, so it is not the expected kind. */
static void
on_early_exit(void *arg, const struct run_result *r)
{
	free_prestart(arg);
}

/* An agent counts "delay" from its process's start, not from its input. */
static bool
has_delay_option(const struct conf_device *d)
{
	unsigned i;

	for (i = 0; i < d->noptions; i++)
		if (strcmp(d->options[i].name, "delay") == 0)
			return true;
	return false;
}

/* Without a status action, the preset input might not be harmless. */
static bool
can_wait(const struct agent *a)
{
	return a->library && a->known && a->md != NULL &&
	    (a->md->actions & ACTION_OFF) != 0 &&
	    (a->md->actions & ACTION_STATUS) != 0;
}

void
prestart_start(const struct conf_device *d, const struct conf_node *node)
{
	static const char input[] = "action=status\n"; /* prestart.2 */
	struct run_what what = { .input = input,
		.len = sizeof(input) - 1,
		.keep = AGENT_OUTPUT,
		.group = true,
		.held = true,
		.urgent = true };
	const struct agent *a;
	const char *argv[2] = { NULL, NULL };
	struct prestart *e;
	char why[256];

	LIST_FOREACH(e, &all, entry)
		if (e->device == d && e->node == node)
			return;
	a = agents_get(d, why, sizeof(why));
	if (n == PRESTARTS_MAX || a == NULL || !can_wait(a) ||
	    has_delay_option(d))
		return;
	e = calloc(1, sizeof(*e));
	if (e == NULL)
		return;
	argv[0] = a->path;
	what.argv = argv;
	what.user = a->user;
	e->agent = a;
	e->device = d;
	e->node = node;
	e->limit = loop_timer_new(loop, expire_prestart, e);
	loop_timer_set(e->limit, WAITS_US);
	LIST_INSERT_HEAD(&all, e, entry);
	n++;
	e->run = run_start(loop, &what, on_early_exit, e);
	/* The normal start will report the error. */
	if (e->run == NULL)
		free_prestart(e);
}

struct run *
prestart_take(const struct conf_device *d, const struct agent *a,
    const void *input, size_t len,
    void (*done)(void *, const struct run_result *), void *arg)
{
	struct prestart *e;
	struct run *run;

	if (has_delay_option(d))
		return NULL;
	LIST_FOREACH(e, &all, entry)
		if (e->agent == a)
			break;
	if (e == NULL || !run_give(e->run, input, len, done, arg))
		return NULL;
	run = e->run;
	e->run = NULL;
	free_prestart(e);
	return run;
}

bool
prestart_runs(pid_t pid)
{
	const struct prestart *e;

	LIST_FOREACH(e, &all, entry)
		if (run_is(e->run, pid))
			return true;
	return false;
}

void
prestart_stop(void)
{
	while (!LIST_EMPTY(&all))
		free_prestart(LIST_FIRST(&all));
}
