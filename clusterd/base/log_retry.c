/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "log_retry.h"
#include "log.h"

/* Back-off: a burst passes quickly, but a blocked log may last hours. */
#define FIRST_US UINT64_C(10000)
#define MOST_US	 UINT64_C(1000000)

static struct {
	struct loop_timer *again, *tend;
	uint64_t wait; /* 0: no line is queued */
} retry;

static void
retry_log(void *arg)
{
	if (log_again()) {
		retry.wait = 0;
		return;
	}
	retry.wait = MIN(2 * retry.wait, MOST_US);
	loop_timer_set(retry.again, retry.wait);
}

static void
schedule_retry(void *arg)
{
	if (retry.wait != 0)
		return;
	retry.wait = FIRST_US;
	loop_timer_set(retry.again, retry.wait);
}

static void
tend_log(void *arg)
{
	if (log_tend())
		loop_timer_set(retry.tend, MOST_US);
}

void
log_retry(struct loop *loop)
{
	retry.tend = loop_timer_new(loop, tend_log, NULL);
	tend_log(NULL);
	retry.again = loop_timer_new(loop, retry_log, NULL);
	retry.wait = 0;
	log_waits(schedule_retry, NULL);
}
