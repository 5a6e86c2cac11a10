/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See fake_loop.h. */

#include "fake_loop.h"

struct loop_timer {
	LIST_ENTRY(loop_timer) entry;
	uint64_t due; /* 0: not set */
	void (*fn)(void *);
	void *arg;
};

static LIST_HEAD(, loop_timer) timers = LIST_HEAD_INITIALIZER(timers);
static uint64_t now = UINT64_C(3600000000);

uint64_t
clock_boot_us(void)
{
	return now;
}

struct loop_timer *
loop_timer_new(struct loop *loop, void (*fn)(void *), void *arg)
{
	struct loop_timer *t = calloc(1, sizeof(*t));

	ASSERT(t != NULL);
	t->fn = fn;
	t->arg = arg;
	LIST_INSERT_HEAD(&timers, t, entry);
	return t;
}

void
loop_timer_set(struct loop_timer *t, uint64_t after_us)
{
	t->due = now + after_us;
}

void
loop_timer_stop(struct loop_timer *t)
{
	t->due = 0;
}

void
loop_timer_free(struct loop_timer *t)
{
	if (t != NULL)
		LIST_REMOVE(t, entry);
	free(t);
}

bool
fake_loop_fire(uint64_t until)
{
	struct loop_timer *t, *first = NULL;

	LIST_FOREACH(t, &timers, entry)
		if (t->due != 0 && (first == NULL || t->due < first->due))
			first = t;
	if (first == NULL || first->due > until)
		return false;
	now = MAX(now, first->due);
	first->due = 0;
	first->fn(first->arg);
	return true;
}

void
fake_loop_run(uint64_t us)
{
	uint64_t until = now + us;

	while (fake_loop_fire(until))
		;
	now = MAX(now, until);
}

void
fake_loop_skip(uint64_t us)
{
	now += us;
}

/* Objects that the tests link refer to these functions, but never call them. */

struct loop *
loop_new(void)
{
	return NULL;
}

void
loop_run(struct loop *loop, void (*after)(void *), void *arg)
{
}

void
loop_stop(struct loop *loop)
{
}

void
loop_free(struct loop *loop)
{
}
