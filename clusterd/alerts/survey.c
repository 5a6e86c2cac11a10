/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>

#include "base/log.h"
#include "libclusterd/cl.h"
#include "shell/health/health_check.h"
#include "survey.h"

#define MEMBER_US    SECONDS(2) /* between two surveys, for each member */
#define PEER_MS	     5000
#define TIMEOUTS_MAX 3 /* of one survey */

static struct table *
make_table(void)
{
	struct table *t = table_new();

	if (t == NULL)
		fatalx("no memory");
	return t;
}

/* Returns the number of timeouts.  A lower member is asked first. */
static unsigned
ask_members(struct survey *s, struct cl *cl, const struct alert_poll *p)
{
	struct health_peer peer;
	unsigned timeouts = 0;
	char what[64];
	struct row r;
	int error;

	table_free(s->alerts);
	table_free(s->mounts);
	s->alerts = make_table();
	s->mounts = peer.mounts = make_table();
	s->due = p->now;
	s->partial = false;
	for (unsigned i = 0;
	     timeouts < TIMEOUTS_MAX && row_at(&p->health, A_NODES, i, &r);
	     i++) {
		if (num(&r, "self") != 0 || num(&r, "incarnation") == 0)
			continue;
		s->due += MEMBER_US;
		peer.name = str(&r, "node");
		(void)snprintf(what, sizeof(what), "@%s alerts", peer.name);
		error =
		    cl_show_within(cl, PEER_MS, what, "", table_row, s->alerts);
		(void)snprintf(what, sizeof(what), "@%s fs", peer.name);
		if (error == 0)
			error = cl_show_within(cl, PEER_MS, what, "",
			    health_add_peer_mount, &peer);
		s->partial |= error != 0;
		timeouts += error == ETIMEDOUT;
	}
	return timeouts;
}

static void
copy_rows(struct table *to, const struct table *from)
{
	struct row r;

	for (unsigned i = 0; from != NULL && i < table_rows(from); i++) {
		r.f = table_get(from, i, &r.n);
		(void)table_row(to, r.f, r.n);
	}
}

/* An observer learns only that the file differs, and not where. */
static void
describe_file(struct health *h)
{
	const struct cl_field key = text_field("key", "at least one key");
	struct row r;

	if (!only_row(h, A_ALERTS, &r))
		return;
	if (is(&r, "file", "invalid"))
		h->file = "it has an error";
	else if (is(&r, "file", "edited"))
		(void)table_row(h->a[A_FILE], &key, 1);
}

/* A table that is missing for a moment would end its conditions. */
static int
fetch_tables(struct cl *cl, struct alert_poll *p)
{
	char last[16];
	int error = cl == NULL ? ECONNREFUSED : 0;

	for (unsigned a = 0; a < A_MAX && error == 0; a++) {
		p->health.a[a] = make_table();
		if (a != A_PEER_FS && a != A_FILE)
			error = cl_show(cl, health_table_name((enum answer)a),
			    "", table_row, p->health.a[a]);
		/* After an upgrade, an older daemon may start this program. */
		if (a == A_ADVICE && (error == ENOENT || error == EINVAL))
			error = 0;
	}
	p->reports = make_table();
	if (error == 0)
		error = cl_show(cl, "service-nodes", "", table_row, p->reports);
	if (error != 0)
		return error;
	(void)snprintf(last, sizeof(last), "%d", ALERTS_FENCES);
	p->history = make_table();
	return cl_show(cl, "fence-history", last, table_row, p->history);
}

bool
survey_fetch(struct survey *s, struct cl *cl, struct alert_poll *p)
{
	struct health *h = &p->health;
	const int error = fetch_tables(cl, p);
	unsigned timeouts = 0;
	struct row r;

	if (error == 0 && only_row(h, A_STATUS, &r)) {
		if (p->now >= s->due || num(&r, "epoch") != s->epoch)
			timeouts = ask_members(s, cl, p);
		s->epoch = num(&r, "epoch");
		p->partial = s->partial;
		describe_file(h);
		copy_rows(h->a[A_ALERTS], s->alerts);
		copy_rows(h->a[A_PEER_FS], s->mounts);
	} else {
		survey_release(p);
		(void)snprintf(h->why, sizeof(h->why),
		    "the engine of clusterd does not answer on %s: %s", p->self,
		    strerror(error));
		h->down = h->why;
	}
	h->found = make_table();
	(void)health_find(h);
	/* A late answer would stay in the connection for ever. */
	return error == 0 && timeouts == 0;
}

void
survey_release(struct alert_poll *p)
{
	for (unsigned a = 0; a < A_MAX; a++)
		table_free(p->health.a[a]);
	table_free(p->health.found);
	table_free(p->history);
	table_free(p->reports);
	memset(&p->health, 0, sizeof(p->health));
	p->history = p->reports = NULL;
}
