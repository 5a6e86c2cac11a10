/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Backpressure from slow clients, and the record of the engine's longest stall.
 *
 * A client that reads more slowly than others write throttles them: each
 * sender's node is asked to pause that sender.  A client that does not read
 * throttles no sender.  In both cases the backlog is limited by FANOUT_MAX.
 *
 * backpressure.1  The total order never waits for a client: fences, lockspaces
 *     and keys depend on it too.
 * backpressure.2  A pause expires by itself and is requested again while
 *     needed, so no lost message, lost node or new view can make it last.
 *
 * Members without FEATURE_PACE cannot be asked.  In views with them the order
 * is held back instead, in short bursts.
 *
 * clusterd-protocol(7), section 10.1.
 */

#include <stdio.h>

#include "core/common/version.h"
#include "node_internal.h"

#define STOP_PERIOD_US UINT64_C(300000000)
/* Without FEATURE_PACE: the longest hold, and the gap between two holds. */
#define HOLD_US UINT64_C(100000)
#define GAP_US	UINT64_C(10000)
/* The interval between requests for a pause, and the length of a pause. */
#define REQUEST_US UINT64_C(10000)
#define PAUSE_US   UINT64_C(30000)

/* Records a stall.  The maximum covers the last five to ten minutes. */
void
backpressure_stall(struct node *n, uint64_t us)
{
	if (n->now - n->stop_since > STOP_PERIOD_US) {
		n->stop_before = n->stop;
		n->stop = 0;
		n->stop_since = n->now;
	}
	n->stop = MAX(n->stop, us);
}

static bool
has_pacing(const struct node *n)
{
	const struct view *v = member_view(n->member);

	return v != NULL && (v->features & FEATURE_PACE) != 0;
}

/* With a slow client, holds and gaps alternate. */
static bool
is_held(const struct node *n)
{
	uint64_t since = n->now - n->held_at;

	if (n->slow)
		return true;
	if (has_pacing(n) ||
	    !fanout_reader_lags(n->fanout, n->now)) /* backpressure.1 */
		return false;
	return n->held ? since < HOLD_US : since >= GAP_US;
}

static void
pause_client(struct node *n, uint64_t client)
{
	struct action *act;

	if (!client_known(n->client, client))
		return;
	act = actions_add(n->bus.out, ACT_CLIENT_WAIT, NULL, 0);
	act->client = client;
	act->timeout_us = PAUSE_US;
}

static void
request_pause(struct node *n, const struct fanout_sender *sender)
{
	struct note *note;
	struct wbuf w;

	if (sender->here) {
		pause_client(n, sender->client);
		return;
	}
	wbuf_init(&w, 16);
	wbuf_u64(&w, sender->inc);
	wbuf_u64(&w, sender->client);
	note = bus_note(&n->bus, NOTE_SEND, w.data, w.len);
	note->node = sender->node;
	note->chan = CHAN_PACE;
	wbuf_free(&w);
}

/* A client id is valid only for the incarnation that the request names. */
void
backpressure_note(struct node *n, const struct note *note)
{
	uint64_t inc, client;
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	inc = rbuf_u64(&r);
	client = rbuf_u64(&r);
	if (rbuf_done(&r) && inc == n->inc)
		pause_client(n, client);
}

static void
pace_senders(struct node *n)
{
	struct fanout_sender sender[FANOUT_SENDERS];
	unsigned i, count;

	if (!has_pacing(n) || n->now < n->paced_at + REQUEST_US)
		return;
	n->paced_at = n->now;
	count = fanout_heavy_senders(n->fanout, n->now, sender);
	for (i = 0; i < count; i++)
		request_pause(n, &sender[i]);
}

void
backpressure_step(struct node *n)
{
	uint64_t worst = fanout_overflowed(n->fanout);
	bool hold = is_held(n);
	char why[192];

	if (worst != 0) {
		snprintf(why, sizeof(why),
		    "%d MB of messages wait for the programs of this node, and "
		    "this program, the furthest behind, %s",
		    FANOUT_MAX / 1024 / 1024,
		    fanout_is_reading(n->fanout, worst, n->now) ?
			"reads more slowly than others write" :
			"does not read");
		client_close(n->client, worst, why, &n->bus);
	}
	pace_senders(n);
	if (hold == n->held)
		return;
	order_hold(n->order, hold, &n->bus);
	n->held = hold;
	n->held_at = n->now;
}

uint64_t
backpressure_deadline(const struct node *n)
{
	if (n->held != is_held(n))
		return n->now;
	if (n->slow || !fanout_reader_lags(n->fanout, n->now))
		return UINT64_MAX;
	if (has_pacing(n))
		return n->paced_at + REQUEST_US;
	return n->held_at + (n->held ? HOLD_US : GAP_US);
}
