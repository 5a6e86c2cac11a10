/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The alerts that wait for a delivery: batches, retries and the rate limit. */

#include "alerts.h"

#define BURST	       10
#define REFILL_US      SECONDS(180)
#define RETRY_FIRST_US SECONDS(5)
#define RETRY_LAST_US  SECONDS(300)

static bool
is_new_error(const struct alert *a)
{
	return a->event == ALERT_APPEARED &&
	    strcmp(a->severity, "warning") != 0;
}

bool
queue_add(struct alert_queue *q, const struct alert *a)
{
	if (q->n >= ALERTS_QUEUE)
		return false;
	q->v[q->n] = *a;
	q->n++;
	if (is_new_error(a))
		q->retry = 0;
	return true;
}

static void
remove_alert(struct alert_queue *q, unsigned i)
{
	memmove(&q->v[i], &q->v[i + 1], (q->n - i - 1) * sizeof(q->v[0]));
	q->n--;
}

/* alerts.5.  A full queue would keep an error out. */
bool
queue_is_due(const struct alert_queue *q, uint64_t now)
{
	const bool allowed = q->refilled <= now + (BURST - 1) * REFILL_US;
	bool due = q->n == ALERTS_QUEUE;

	for (const struct alert *a = q->v; a < q->v + q->n; a++)
		due |= now >= a->due && (allowed || is_new_error(a));
	return due && now >= q->retry;
}

static void
add_omitted(struct alert_queue *q, uint64_t wall)
{
	struct alert a = { .event = ALERT_OMITTED,
		.wall = wall,
		.next = "fence history; events" };

	(void)snprintf(a.text, sizeof(a.text),
	    "%u fences or failovers were not reported, because too many alerts "
	    "were waiting",
	    q->omitted);
	if (q->omitted > 0 && queue_add(q, &a))
		q->omitted = 0;
}

bool
queue_begin(struct alert_queue *q, uint64_t now, uint64_t wall, struct table *t)
{
	if (!queue_is_due(q, now))
		return false;
	add_omitted(q, wall);
	for (struct alert *a = q->v; a < q->v + q->n; a++) {
		a->sending = table_rows(t) < ALERTS_BATCH;
		if (a->sending)
			alert_add_row(t, a);
	}
	return table_rows(t) > 0;
}

void
queue_end(struct alert_queue *q, uint64_t now, bool delivered)
{
	if (!delivered) {
		q->retry = now +
		    MIN(RETRY_FIRST_US << MIN(q->failures, 8u), RETRY_LAST_US);
		q->failures++;
		return;
	}
	q->failures = 0;
	q->refilled = MAX(q->refilled, now) + REFILL_US;
	q->refilled = MIN(q->refilled, now + BURST * REFILL_US);
	for (unsigned i = q->n; i-- > 0;)
		if (q->v[i].sending)
			remove_alert(q, i);
}
