/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The kernel acts on a reply only when the caller's task runs again, and does
 * not report that step.  The reply wakes the task.  So the step is over once
 * the task sleeps again, or has used far more processor time than it needs.
 */

#include "task_watch.h"

enum {
	BRIEF_CPU_US = 2000,
	REPLY_CPU_US = 10000,
	CALL_CPU_US = 20000,
	UNSEEN_US = 100000,
	REFILL_US = 2000000
};

static const struct limit {
	uint32_t cpu_us;
	uint32_t unseen_us; /* the wait for a task that is not visible */
	bool may_block;	    /* an uninterruptible sleep is part of the step */
	bool needs_clock;   /* a task without CPU time counts as not visible */
} limits[] = {
	[STEP_COPY] = { BRIEF_CPU_US, 0, .needs_clock = true },
	[STEP_REFILL] = { BRIEF_CPU_US, REFILL_US, .needs_clock = true },
	[STEP_REFILL_WRITTEN] = { BRIEF_CPU_US, UNSEEN_US,
	    .needs_clock = true },
	[STEP_AWAIT_PAGE] = { BRIEF_CPU_US, 0, .needs_clock = true },
	[STEP_SET_SIZE] = { BRIEF_CPU_US, UNSEEN_US, .needs_clock = true },
	[STEP_SET_MODE] = { REPLY_CPU_US, 0, .may_block = false },
	[STEP_CREATE] = { REPLY_CPU_US, 0, .may_block = true },
	[STEP_APPEND] = { REPLY_CPU_US, UNSEEN_US, .may_block = true },
	[STEP_CLOSE] = { BRIEF_CPU_US, 0, .may_block = true },
	[STEP_RETRY] = { CALL_CPU_US, 0, .may_block = true },
};

enum task_state
task_poll(struct task_watch *w, uint64_t now, task_read_fn *read_task,
    void *arg)
{
	const struct limit *l = &limits[w->step];
	uint64_t ran = 0;
	enum task_state state = read_task(arg, w->task, &ran);

	if (state == TASK_ASLEEP || (state == TASK_BUSY && !l->may_block))
		return state;
	if (state == TASK_UNSEEN || (ran == 0 && l->needs_clock))
		return now < w->since + l->unseen_us ? TASK_RUNNABLE :
						       TASK_UNSEEN;
	if (w->ran == 0)
		w->ran = ran;
	return ran < w->ran + l->cpu_us ? TASK_RUNNABLE : TASK_COMPUTES;
}
