/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The alerts that wait for a delivery: batches, retries and the rate limit. */

#include "alerts.h"

#define BURST	       10
#define REFILL_US      SECONDS(180)
#define RETRY_FIRST_US SECONDS(5)
#define RETRY_LAST_US  SECONDS(300)

bool
queue_add(struct alert_queue *q, const struct alert *a)
{
	if (q->n >= ALERTS_QUEUE)
		return false;
	q->v[q->n] = *a;
	q->n++;
	return true;
}

static void
remove_alert(struct alert_queue *q, unsigned i)
{
	memmove(&q->v[i], &q->v[i + 1], (q->n - i - 1) * sizeof(q->v[0]));
	q->n--;
}

void
queue_review(struct alert_queue *q, uint64_t now, bool take_over)
{
	for (unsigned i = q->n; i-- > 0;)
		if (q->v[i].expires != 0 && now >= q->v[i].expires)
			remove_alert(q, i);
		else if (take_over)
			q->v[i].expires = 0;
}

/* Without control characters, the JSON of a batch fits into one message. */
static struct cl_field
clean_field(const char *name, const char *text)
{
	char clean[256];

	text_clean(clean, sizeof(clean), text);
	return text_field(name, clean);
}

void
alert_add_row(struct table *t, const struct alert *a)
{
	static const char *const events[] = { "appeared", "ended", "fence",
		"failover", "omitted", "test" };
	const struct cl_field f[] = { number_field("time_us", a->wall),
		text_field("event", events[a->event]),
		text_field("code", a->code),
		text_field("severity", a->severity),
		clean_field("subject", a->subject),
		clean_field("text", a->text), clean_field("next", a->next) };

	(void)table_row(t, f, NITEMS(f));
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
	if (now < q->retry || q->refilled > now + (BURST - 1) * REFILL_US)
		return false;
	add_omitted(q, wall);
	for (struct alert *a = q->v; a < q->v + q->n; a++) {
		a->sending = a->expires == 0 && table_rows(t) < ALERTS_BATCH;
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
	for (unsigned i = q->n; i-- > 0;)
		if (q->v[i].sending)
			remove_alert(q, i);
}
