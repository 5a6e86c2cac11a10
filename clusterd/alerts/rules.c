/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Turns successive polls of the daemon into alerts; see alerts.h. */

#include "shell/health/health_check.h"
#include "alerts.h"

#define ERROR_US   SECONDS(10) /* a condition lasts this long for an alert */
#define WARNING_US SECONDS(30)
#define FORGET_US  SECONDS(30) /* a longer absence restarts that time */
#define END_US	   SECONDS(10) /* of absence, before the alert of the end */

#define FLAP_US	 SECONDS(3600) /* the most that flapping makes of END_US */
#define GRACE_US SECONDS(300)  /* after a start, and during a stop */
#define STEP_US	 SECONDS(5)    /* the most that one poll counts */

struct round {
	struct alerts *a;
	const struct alert_poll *p;
	const struct health *h;
	uint64_t step; /* us since the last poll */
	bool quorate, quiet;
};

static bool
has_word(const char *list, const char *word)
{
	for (size_t n; *list != '\0'; list += n + strspn(list + n, ", ")) {
		n = strcspn(list, ", ");
		if (n == strlen(word) && strncmp(list, word, n) == 0)
			return true;
	}
	return false;
}

static bool
has_row(const struct health *h, enum answer a, const char *node,
    const char *field, const char *value)
{
	struct row r;

	for (unsigned i = 0; row_at(h, a, i, &r); i++)
		if (is(&r, "node", node) && is(&r, field, value))
			return true;
	return false;
}

/*
 * alerts.1.  With a volume, only the members that have mounted it count.  The
 * node named by except does not count.
 */
static bool
is_responsible(const struct health *h, const char *volume, const char *except)
{
	const char *node;
	struct row r;

	for (unsigned i = 0; row_at(h, A_NODES, i, &r) && num(&r, "self") == 0;
	     i++) {
		node = str(&r, "node");
		if (num(&r, "incarnation") != 0 && strcmp(node, except) != 0 &&
		    has_row(h, A_ALERTS, node, "state", "ok") &&
		    (volume == NULL ||
			has_row(h, A_PEER_FS, node, "fs", volume)))
			return false;
	}
	return true;
}

/* Fences and failovers. */

/*
 * alerts.3.  A lower member may have missed the event, if it is the node at
 * fault, or has just returned.
 */
static void
add_event(const struct round *k, struct alert *e, const char *faulty)
{
	const bool sends =
	    k->p->now < k->a->leads_until || is_responsible(k->h, NULL, faulty);

	e->expires = sends ? 0 : k->p->now + HANDOVER_US;
	if (!queue_add(&k->a->queue, e) && sends)
		k->a->queue.omitted++;
}

/* Remembers the entry.  One from before the first poll is not new. */
static bool
is_new_fence(const struct round *k, const struct row *r)
{
	const uint64_t wall = num(r, "time_us");
	uint64_t hash = wall;

	if (wall + MIN(k->p->now - k->a->first, HANDOVER_US) < k->p->wall)
		return false;
	for (const char *s = str(r, "node"); *s != '\0'; s++)
		hash = hash * 131 + (uint8_t)*s;
	for (size_t i = 0; i < NITEMS(k->a->fences); i++)
		if (k->a->fences[i] == hash)
			return false;
	k->a->fences[k->a->nfences++ % NITEMS(k->a->fences)] = hash;
	return true;
}

static void
report_fence(const struct round *k, const struct row *r)
{
	struct alert e = { .event = ALERT_FENCE, .wall = num(r, "time_us") };
	const char *node = str(r, "node");
	const bool back = is(r, "result", "came back");

	(void)strlcpy(e.subject, node, sizeof(e.subject));
	(void)snprintf(e.text, sizeof(e.text), "%s %s%s; cause: %s", node,
	    back ? "was lost, and came back before it was fenced" :
		is(r, "result", "confirmed") ?
		   "is off, as an operator has confirmed" :
		is(r, "device", "") ? "was fenced" :
				      "was fenced by ",
	    is(r, "result", "fenced") ? str(r, "device") : "", str(r, "asked"));
	(void)snprintf(e.next, sizeof(e.next),
	    "fence history; find the fault in the log of %s%s", node,
	    back ? "" : ", and start that node if it is off");
	add_event(k, &e, node);
	for (unsigned i = 0; i < CONF_SERVICES_MAX; i++)
		if (strcmp(k->a->services[i].node, node) == 0)
			k->a->services[i].fenced = k->p->now;
}

/* A move, a standby and a clean stop leave neither a fence nor a failure. */
static void
follow_service(const struct round *k, struct alert_service *s,
    const struct row *r)
{
	struct alert e = { .event = ALERT_FAILOVER, .wall = k->p->wall };

	if (!is(r, "service", s->name) ||
	    (k->quorate && num(r, "wanted") == 0)) {
		memset(s, 0, sizeof(*s));
		(void)strlcpy(s->name, str(r, "service"), sizeof(s->name));
	}
	if (!is(r, "state", "running"))
		return;
	if (!is(r, "node", s->node) &&
	    (s->fenced != 0 || has_word(str(r, "failed_on"), s->node))) {
		(void)strlcpy(e.subject, s->name, sizeof(e.subject));
		(void)snprintf(e.text, sizeof(e.text),
		    "service %s has failed over from %s to %s, because %s",
		    s->name, s->node, str(r, "node"),
		    s->fenced != 0 ? "its node was lost" : "it failed there");
		(void)snprintf(e.next, sizeof(e.next),
		    "why service %s; find the fault in the log of %s", s->name,
		    s->node);
		add_event(k, &e, s->node);
	}
	/* The history was read later, so its fence may follow this row. */
	if (!is(r, "node", s->node) || s->fenced != k->p->now)
		s->fenced = 0;
	(void)strlcpy(s->node, str(r, "node"), sizeof(s->node));
}

static void
follow_events(const struct round *k)
{
	const struct table *history = k->p->history;
	struct row r;

	for (unsigned i = 0; row_at(k->h, A_NODES, i, &r); i++) {
		if (num(&r, "self") != 0 && k->quorate)
			k->a->leads_until = k->p->now + HANDOVER_US;
		if (num(&r, "incarnation") != 0)
			break;
	}
	queue_review(&k->a->queue, k->p->now, is_responsible(k->h, NULL, ""));
	for (unsigned i = 0; history != NULL && i < table_rows(history); i++) {
		r.f = table_get(history, i, &r.n);
		if (is_new_fence(k, &r))
			report_fence(k, &r);
	}
	for (unsigned i = 0;
	     i < CONF_SERVICES_MAX && row_at(k->h, A_SERVICES, i, &r); i++)
		follow_service(k, &k->a->services[i], &r);
}

/* Conditions. */

/* A condition that finds no room in the queue is tried at the next poll. */
static bool
report_condition(const struct round *k, const struct alert_condition *c,
    enum alert_event event, const char *next)
{
	struct alert e = { .event = event, .wall = k->p->wall };

	(void)strlcpy(e.code, c->code, sizeof(e.code));
	(void)strlcpy(e.severity, c->severity, sizeof(e.severity));
	(void)strlcpy(e.subject, c->subject, sizeof(e.subject));
	(void)strlcpy(e.text, c->text, sizeof(e.text));
	(void)strlcpy(e.next, next, sizeof(e.next));
	return queue_add(&k->a->queue, &e);
}

/*
 * Returns the row's entry, else a new one, else NULL.  A full table gives up an
 * entry that only remembers a past condition.
 */
static struct alert_condition *
find_condition(struct alerts *a, const struct row *r)
{
	struct alert_condition *c, *unused = NULL;

	for (c = a->conditions; c < a->conditions + ALERTS_CONDITIONS; c++) {
		if (is(r, "code", c->code) &&
		    strncmp(str(r, "subject"), c->subject,
			sizeof(c->subject) - 1) == 0)
			return c;
		if (c->code[0] == '\0' ||
		    (unused == NULL && !c->reported && c->absent_us > 0))
			unused = c;
	}
	if ((c = unused) == NULL)
		return NULL;
	memset(c, 0, sizeof(*c));
	(void)strlcpy(c->severity, str(r, "severity"), sizeof(c->severity));
	(void)strlcpy(c->subject, str(r, "subject"), sizeof(c->subject));
	(void)strlcpy(c->code, str(r, "code"), sizeof(c->code));
	return c;
}

/* A mail about the node's own mailer would arrive when it is no longer true. */
static bool
is_ours(const struct round *k, const struct row *r)
{
	const enum scope scope = health_find_code(str(r, "code"))->scope;

	if (is(r, "code", "ALERTS_FAILING") && is(r, "subject", k->p->self))
		return false;
	if (scope == SCOPE_PLANNED)
		return is_responsible(k->h, NULL, "");
	if (scope == SCOPE_VOLUME)
		return is_responsible(k->h, str(r, "subject"), "");
	return scope != SCOPE_CLUSTER || is_responsible(k->h, NULL, "");
}

static void
note_presence(const struct round *k, const struct row *r)
{
	struct alert_condition *c = find_condition(k->a, r);

	if (c == NULL || c->seen == k->p->now)
		return;
	if (num(r, "accepted") != 0) {
		memset(c, 0, sizeof(*c));
		return;
	}
	c->seen = k->p->now;
	c->absent_us = 0;
	if (c->reported || k->quiet || !is_ours(k, r))
		return;
	c->held_us += k->step;
	(void)strlcpy(c->text, str(r, "text"), sizeof(c->text));
	if (c->held_us > (is(r, "severity", "warning") ? WARNING_US : ERROR_US))
		c->reported =
		    report_condition(k, c, ALERT_APPEARED, str(r, "next"));
}

/* Each return of a condition makes its next end wait six times as long. */
static uint64_t
measure_end(const struct alert_condition *c)
{
	uint64_t us = END_US;

	for (unsigned i = 0; i < c->ends && us < FLAP_US; i++)
		us *= 6;
	return MIN(us, FLAP_US);
}

static void
note_absence(const struct round *k, struct alert_condition *c)
{
	if (c->reported &&
	    (!k->quorate || k->quiet || k->p->partial)) /* alerts.2 */
		return;
	c->absent_us += k->step;
	if (!c->reported) {
		if (c->absent_us > FORGET_US)
			c->held_us = 0;
		if (c->absent_us > (c->ends > 0 ? FLAP_US : FORGET_US))
			memset(c, 0, sizeof(*c));
	} else if (c->absent_us > measure_end(c) &&
	    report_condition(k, c, ALERT_ENDED,
		"health, for the conditions that remain")) {
		c->reported = false;
		c->held_us = c->absent_us = 0;
		c->ends++;
	}
}

/* A start has errors until the node has quorum, its mounts and its services. */
static bool
is_quiet(struct alerts *a, const struct alert_poll *p)
{
	const struct table *found = p->health.found;
	bool errors = false;
	struct row r;

	for (unsigned i = 0; i < table_rows(found); i++) {
		r.f = table_get(found, i, &r.n);
		errors |= !is(&r, "severity", "warning");
	}
	if (!errors || p->now >= p->started + GRACE_US)
		a->settled = p->started;
	return a->settled != p->started ||
	    (p->stopping != 0 && p->now < p->stopping + GRACE_US);
}

bool
alerts_decide(struct alerts *a, const struct alert_poll *p)
{
	struct round k = { a, p, &p->health, .quiet = is_quiet(a, p) };
	struct row r;

	if (a->first == 0)
		a->first = a->last = p->now;
	k.step = MIN(p->now - a->last, STEP_US);
	a->last = p->now;
	k.quorate = only_row(k.h, A_STATUS, &r) && num(&r, "quorate") != 0;
	if (k.h->down == NULL)
		follow_events(&k);
	for (unsigned i = 0; i < table_rows(k.h->found); i++) {
		r.f = table_get(k.h->found, i, &r.n);
		note_presence(&k, &r);
	}
	for (unsigned i = 0; i < ALERTS_CONDITIONS; i++)
		if (a->conditions[i].code[0] != '\0' &&
		    a->conditions[i].seen != p->now)
			note_absence(&k, &a->conditions[i]);
	return !k.quiet;
}
