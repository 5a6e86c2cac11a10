/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that the newest events are kept, and that a node's next incarnation has
 * its predecessor's, in order and with increasing numbers.  No new event is
 * lost if the disk answers late, is empty, or is damaged.
 */

#include <atf-c.h>
#include <stdio.h>

#include "core/client/events.h"

static struct actions out;
static struct bus bus;

/* A mock disk that stores every entry. */
static struct entry {
	size_t len;
	uint8_t data[EVENTS_BYTES];
} disk[EVENTS_KEPT + 100];
static unsigned ndisk;
static bool asked;

static void
settle(void)
{
	struct action *act;

	while ((act = actions_take(&out)) != NULL) {
		ATF_REQUIRE_EQ(ACT_PAST, act->type);
		ATF_REQUIRE_EQ(PAST_EVENT, act->code);
		if (act->len == 0) {
			asked = true;
		} else {
			ATF_REQUIRE(ndisk < NITEMS(disk));
			ATF_REQUIRE(act->len <= EVENTS_BYTES);
			disk[ndisk].len = act->len;
			memcpy(disk[ndisk++].data, act->data, act->len);
		}
		free(act);
	}
}

static struct events *
inc(uint64_t number)
{
	struct events *ev = events_new(number);

	ATF_REQUIRE(ev != NULL);
	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	asked = false;
	events_start(ev, &bus);
	settle();
	ATF_REQUIRE(asked);
	return ev;
}

static void
happens(struct events *ev, unsigned from, unsigned n)
{
	char text[32];

	for (; n > 0; n--, from++) {
		snprintf(text, sizeof(text), "event %u", from);
		events_add(ev, EVK_NODE, EVL_INFO, text, &bus);
		settle();
	}
}

static void
disk_replies(struct events *ev, unsigned from, unsigned to)
{
	for (; from < to; from++)
		events_loaded(ev, disk[from].data, disk[from].len);
	events_loaded(ev, NULL, 0);
}

/* Checks that exactly events from..to are kept, with increasing numbers. */
static void
expect(const struct events *ev, unsigned from, unsigned to)
{
	const struct node_event *e;
	uint64_t last = 0;
	char text[32];
	unsigned i;

	for (i = 0; (e = events_at(ev, i)) != NULL; i++) {
		snprintf(text, sizeof(text), "event %u", from + i);
		ATF_CHECK_STREQ(text, e->text);
		ATF_CHECK(e->seq > last);
		ATF_CHECK(events_after(ev, last) == e);
		last = e->seq;
	}
	ATF_CHECK_EQ(to - from + 1, i);
	ATF_CHECK(events_after(ev, last) == NULL);
}

ATF_TC_WITHOUT_HEAD(newest);
ATF_TC_BODY(newest, tc)
{
	struct events *ev = inc(1);

	happens(ev, 1, EVENTS_KEPT + 10);
	expect(ev, 11, EVENTS_KEPT + 10);
	ATF_CHECK_EQ(11, events_at(ev, 0)->seq);
	events_add(ev, EVK_NODE, EVL_DEBUG, "for the log", &bus);
	settle();
	expect(ev, 11, EVENTS_KEPT + 10);
	events_free(ev);
}

ATF_TC_WITHOUT_HEAD(next_incarnation);
ATF_TC_BODY(next_incarnation, tc)
{
	struct events *ev = inc(7);
	const struct node_event *e;
	uint64_t last;

	disk_replies(ev, 0, 0);
	events_epoch(ev, 3);
	happens(ev, 1, 5);
	last = events_at(ev, 4)->seq;
	events_free(ev);

	ev = inc(8);
	/* The disk answers late, without this incarnation's events. */
	happens(ev, 6, 2);
	disk_replies(ev, 0, 5);
	happens(ev, 8, 1);
	expect(ev, 1, 8);
	e = events_at(ev, 4);
	ATF_CHECK(e->inc == 7 && e->epoch == 3 && e->kind_seq == 5);
	e = events_after(ev, last);
	ATF_CHECK(e->inc == 8 && e->kind_seq == 1);
	events_free(ev);

	/* The next incarnation has all, even those stored before the answer. */
	ev = inc(9);
	disk_replies(ev, 0, ndisk);
	happens(ev, 9, 1);
	expect(ev, 1, 9);
	events_free(ev);
}

ATF_TC_WITHOUT_HEAD(full);
ATF_TC_BODY(full, tc)
{
	struct events *ev = inc(1);

	disk_replies(ev, 0, 0);
	happens(ev, 1, EVENTS_KEPT + 2);
	events_free(ev);
	ev = inc(2);
	happens(ev, EVENTS_KEPT + 3, 3);
	disk_replies(ev, 2, EVENTS_KEPT + 2);
	expect(ev, 6, EVENTS_KEPT + 5);
	events_free(ev);
}

ATF_TC_WITHOUT_HEAD(damaged);
ATF_TC_BODY(damaged, tc)
{
	struct events *ev = inc(1);
	uint64_t last;

	disk_replies(ev, 0, 0);
	happens(ev, 1, 4);
	last = events_at(ev, 3)->seq;
	events_free(ev);
	ev = inc(2);
	events_loaded(ev, disk[0].data, disk[0].len);
	events_loaded(ev, disk[1].data, 9); /* truncated */
	events_loaded(ev, disk[3].data, disk[3].len);
	events_loaded(ev, NULL, 0);
	ATF_CHECK_STREQ("event 4", events_at(ev, 1)->text);
	ATF_CHECK_EQ(last, events_at(ev, 1)->seq);
	ATF_CHECK(events_at(ev, 2) == NULL);
	/* A repeated answer changes nothing. */
	disk_replies(ev, 0, 4);
	ATF_CHECK(events_at(ev, 2) == NULL);
	events_free(ev);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, newest);
	ATF_TP_ADD_TC(tp, next_incarnation);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, damaged);
	return atf_no_error();
}
