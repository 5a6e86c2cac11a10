/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The `fence test` command.  All members test, or this node alone while it has
 * no quorum.  The client is answered when all results have arrived, or after a
 * timeout.
 */

#include <errno.h>
#include <stdio.h>

#include "core/view/command.h"
#include "devices_internal.h"

#define TIMEOUT_US UINT64_C(100000000) /* clusterctl waits longer */
/* A fence that keeps failing may leave its device no time for a test. */
#define FENCING_US UINT64_C(20000000)

void
devices_watch_fences(struct devices *d, bool (*is_fencing)(const void *),
    const void *arg)
{
	d->is_fencing = is_fencing;
	d->fencing_arg = arg;
}

static struct test_waiter *
new_waiter(struct devices *d, const struct note *note, const char *arg,
    uint64_t now)
{
	struct test_waiter *w = &d->waiters[d->nwaiters++];

	w->client = note->client;
	w->msgid = note->msgid;
	w->asked = 0;
	w->began = now;
	strlcpy(w->arg, arg, sizeof(w->arg));
	return w;
}

void
test_cmd_request(struct devices *d, const struct note *note, struct bus *bus)
{
	const struct command *c = note->request.command;
	unsigned i;

	for (i = 0; i < d->npairs; i++)
		if (devices_pair_matches(d->conf, &d->pairs[i], c->name))
			break;
	if (i == d->npairs) {
		bus_client_result(bus, note->client, note->msgid, ENOENT,
		    c->name[0] == '\0' ?
			"no fence device is configured" :
			"\"%s\" is neither a fence device nor a node that has "
			"one",
		    c->name);
		return;
	}
	if (d->nwaiters == DEVICES_WAITERS) {
		bus_client_result(bus, note->client, note->msgid, EAGAIN,
		    "too many tests are under way: try again in a minute");
		return;
	}
	(void)new_waiter(d, note, c->name, bus->now);
	if (d->synced)
		report_request_test(c->name, bus);
	else
		test_cmd_ordered(d, c->name, true, bus);
}

void
test_cmd_client_gone(struct devices *d, uint64_t client)
{
	unsigned i = 0;

	while (i < d->nwaiters) {
		if (d->waiters[i].client == client)
			d->waiters[i] = d->waiters[--d->nwaiters];
		else
			i++;
	}
}

void
test_cmd_ordered(struct devices *d, const char *what, bool ours,
    struct bus *bus)
{
	unsigned i;

	for (i = 0; i < d->npairs; i++) {
		if (!devices_pair_matches(d->conf, &d->pairs[i], what))
			continue;
		d->schedules[i].asked = bus->now;
		d->schedules[i].must_report = true;
		d->schedules[i].due = bus->now;
	}
	for (i = 0; ours && i < d->nwaiters; i++)
		if (d->waiters[i].asked == 0 &&
		    strcmp(d->waiters[i].arg, what) == 0)
			d->waiters[i].asked = bus->now;
	devices_wake_at(d, bus->now);
}

struct count {
	unsigned tests, failed, missing;
};

static void
count_results(const struct devices *d, const struct test_waiter *w,
    const struct result *reported, struct count *c)
{
	const struct result *r;
	uint64_t when;
	unsigned i;

	for (i = 0; i < d->npairs; i++) {
		if (!devices_pair_matches(d->conf, &d->pairs[i], w->arg))
			continue;
		r = reported != NULL ? &reported[i] : &d->schedules[i].r;
		when = reported != NULL ? r->heard : r->when;
		if (!r->known || when < w->asked)
			c->missing++;
		else {
			c->tests++;
			c->failed += !r->ok;
		}
	}
}

/* Counts only members that report tests; the first version does not. */
static void
count_all(const struct devices *d, const struct test_waiter *w, struct count *c)
{
	unsigned i;

	memset(c, 0, sizeof(*c));
	if (!d->synced) {
		count_results(d, w, NULL, c);
		return;
	}
	for (i = 0; i < d->conf->nnodes; i++)
		if (d->reported[i] != NULL)
			count_results(d, w, d->reported[i], c);
}

static void
answer_waiter(const struct test_waiter *w, const struct count *c, bool fencing,
    struct bus *bus)
{
	char rest[96] = "";

	if (c->missing > 0)
		snprintf(rest, sizeof(rest), "; %u timed out%s", c->missing,
		    fencing ?
			", because a fence uses the devices; see: why fence" :
			"");
	bus_client_result(bus, w->client, w->msgid, 0, "%u test%s, %u failed%s",
	    c->tests, c->tests == 1 ? "" : "s", c->failed, rest);
}

uint64_t
test_cmd_poll(struct devices *d, struct bus *bus)
{
	bool early = d->synced && bus->now < d->began + DEVICES_FIRST_US;
	struct count c;
	unsigned i = 0;

	while (i < d->nwaiters) {
		const bool fencing =
		    d->is_fencing != NULL && d->is_fencing(d->fencing_arg);

		count_all(d, &d->waiters[i], &c);
		if ((c.missing > 0 || d->waiters[i].asked == 0 || early) &&
		    bus->now < d->waiters[i].began +
			    (fencing ? FENCING_US : TIMEOUT_US)) {
			i++;
			continue;
		}
		answer_waiter(&d->waiters[i], &c, fencing, bus);
		d->waiters[i] = d->waiters[--d->nwaiters];
	}
	return d->nwaiters == 0 ? UINT64_MAX : bus->now + DEVICES_POLL_US;
}
