/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Answers to M_SHOW: rows of named, typed fields in a stable order.  Reads
 * every module and changes none.  Field names are part of the interface: they
 * are documented in clustershell(8) and never change their meaning.
 *
 * What is short is answered at once; lists go on in the next turn (fanout.h).
 */

#include <errno.h>
#include <stdio.h>

#include "core/node/node_internal.h"
#include "ipc/proto.h"
#include "ipc/shares.h"
#include "show_row.h"

static const struct {
	const char *what;
	void (*show)(struct show *); /* or, of a list: */
	bool (*next)(struct show *);
	bool narrowed; /* an argument must match something */
} questions[] = {
	{ "status", show_status, NULL, false },
	{ "nodes", show_nodes, NULL, true },
	{ "fs-nodes", show_fs_nodes, NULL, true },
	{ "links", show_links, NULL, false },
	{ "timers", show_timers, NULL, false },
	{ "trial", show_trial, NULL, false },
	{ "limits", show_limits, NULL, false },
	{ "quorum", show_quorum, NULL, false },
	{ "quorum-options", show_options, NULL, false },
	{ "tolerance", show_tolerance, NULL, false },
	{ "advice", show_advice, NULL, false },
	{ "node-id", show_node_id, NULL, false },
	{ "known-nodes", show_known_nodes, NULL, false },
	{ "fence", show_fence, NULL, false },
	{ "fence-tests", show_fence_tests, NULL, true },
	{ "fence-devices", show_fence_devices, NULL, false },
	{ "fence-history", show_fence_history, NULL, false },
	{ "fence-plan", show_fence_plan, NULL, true },
	{ "lockspaces", NULL, show_lockspaces, false },
	{ "persistent", NULL, show_persistent, false },
	{ "locks", NULL, show_locks, false },
	{ "locks-waiting", NULL, show_locks_waiting, false },
	{ "locks-on", NULL, show_locks_on, false },
	{ "job-failures", show_job_failures, NULL, false },
	{ "services", NULL, show_services, true },
	{ "service-nodes", NULL, show_service_nodes, true },
	{ "plocks", NULL, show_plocks, false },
	{ "plocks-wanted", NULL, show_plocks_wanted, false },
	{ "fs", NULL, show_fs, true },
	{ SHOW_SOURCES, NULL, show_fs, false },
	{ "fs-files", NULL, show_fs_files, false },
	{ "fs-troubles", NULL, show_fs_faults, false },
	{ SHOW_LOAD, show_fs_load, NULL, false },
	{ SHOW_MOVES, show_fs_moves, NULL, false },
	{ "fs-counters", show_fs_counters, NULL, false },
	{ "fs-latency", show_fs_latency, NULL, false },
	{ "events", NULL, show_events, false },
	{ "groups", NULL, show_groups, false },
	{ "channels", NULL, show_channels, false },
	{ "levels", NULL, show_levels, false },
	{ "barriers", NULL, show_barriers, false },
	{ "kv", NULL, show_kv, true },
	{ "ports", NULL, show_ports, false },
	{ "gateway", show_gateway, NULL, false },
	{ "provider", show_provider, NULL, false },
	{ "alerts", show_alerts, NULL, false },
	{ "alerts-accepted", show_accepted, NULL, false },
	{ "key", show_keys, NULL, false },
};

int
show_end(const struct show *s, char *text, size_t size)
{
	char left[96] = "";

	if (s->nleft > 0)
		snprintf(left, sizeof(left),
		    "; %u more were left out: an answer has at most %d",
		    s->nleft, SHOW_ROWS_MAX);
	if (s->narrowed && s->arg[0] != '\0' && s->nrows == 0) {
		(void)snprintf(text, size, "no \"%s\" among the %s", s->arg,
		    s->what);
		return ENOENT;
	}
	(void)snprintf(text, size, "%u rows%s", s->nrows, left);
	return 0;
}

static void
finish(struct show *s)
{
	char text[256];
	int error = show_end(s, text, sizeof(text));

	bus_client_result(s->bus, s->client, s->msgid, error, "%s", text);
}

bool
show_find(struct show *s)
{
	unsigned i;

	for (i = 0; i < NITEMS(questions); i++)
		if (strcmp(questions[i].what, s->what) == 0) {
			s->whole = questions[i].show;
			s->next = questions[i].next;
			s->narrowed = questions[i].narrowed;
			return true;
		}
	return false;
}

bool
show_more(struct show *s)
{
	if (s->next != NULL)
		return s->next(s);
	s->whole(s);
	return false;
}

static void
drop(struct fanout_answer *a)
{
	struct show *s = (struct show *)(void *)a;

	wbuf_free(&s->row);
	free(s);
}

static bool
more(struct fanout_answer *a, struct bus *bus)
{
	struct show *s = (struct show *)(void *)a;

	s->bus = bus;
	if (s->next(s))
		return true;
	finish(s);
	return false;
}

/* It is given in pieces, after everything else, and as fast as it is read. */
static void
begin_list(const struct show *from, struct bus *bus)
{
	struct show *s = malloc(sizeof(*s));

	if (s != NULL) {
		*s = *from;
		s->answer.client = s->client;
		s->answer.more = more;
		s->answer.drop = drop;
		wbuf_init(&s->row, 16384);
		if (fanout_answer(bus->fanout, &s->answer))
			return;
		drop(&s->answer);
	}
	bus_client_result(bus, from->client, from->msgid, EAGAIN,
	    "too many lists are being answered: ask later");
}

void
show_request(const struct node *nd, const struct note *ask, struct bus *bus)
{
	struct show s = { .nd = nd,
		.bus = bus,
		.client = ask->client,
		.admin = ask->request.admin,
		.msgid = ask->msgid };
	char what[64];
	struct rbuf r;

	rbuf_init(&r, ask->data, ask->len);
	rbuf_str(&r, what, sizeof(what));
	rbuf_str(&r, s.arg, sizeof(s.arg));
	if (!rbuf_done(&r)) {
		bus_client_result(bus, ask->client, ask->msgid, EINVAL,
		    "malformed request");
		return;
	}
	strlcpy(s.what, what, sizeof(s.what));
	if (!show_find(&s)) {
		bus_client_result(bus, ask->client, ask->msgid, ENOENT,
		    "unknown question \"%s\"", what);
		return;
	}
	if (s.next != NULL) {
		begin_list(&s, bus);
		return;
	}
	wbuf_init(&s.row, 16384);
	s.whole(&s);
	wbuf_free(&s.row);
	finish(&s);
}
