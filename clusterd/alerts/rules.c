/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Turns successive polls of the daemon into alerts; see alerts.h. */

#include "shell/health/health_check.h"
#include "alerts.h"

/* A condition lasts this long for an alert. */
#define ERROR_US   SECONDS(10)
#define WARNING_US SECONDS(30)
#define PLANNED_US SECONDS(3600)
#define RETURN_US  SECONDS(20) /* an error whose end was not reported */
#define YOUNG_US   SECONDS(3)  /* alerts.6 */

/* An alert then waits this long for the others of its incident. */
#define GATHER_US SECONDS(4)
#define EVENT_US  SECONDS(10)
#define ENDS_US	  SECONDS(50)

#define FORGET_US SECONDS(30) /* a longer absence restarts a condition's time */
#define END_US	  SECONDS(10) /* of absence, before a condition has ended */

#define FLAP_US	  SECONDS(3600) /* the most that flapping makes of END_US */
#define REPEAT_US SECONDS(300)	/* between two alerts of one service's faults */
#define REMIND_US SECONDS(86400)
#define GRACE_US  SECONDS(300) /* after a start, and during a stop */
#define STEP_US	  SECONDS(5)   /* the most that one poll counts */
#define NEWS_US	  SECONDS(600) /* an older fence is not reported */
#define SAME_US	  SECONDS(300) /* as in fence_history.c */

#define SENDERS 2

struct round {
	struct alerts *a;
	const struct alert_poll *p;
	const struct health *h;
	uint64_t step; /* us since the last poll */
	bool quorate, quiet;
	bool standby; /* of any node */
	bool lasts;   /* a reported condition does */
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
 * node named by except does not count, nor does a member of 0.4.0.
 */
static bool
is_responsible(const struct health *h, const char *volume, const char *except)
{
	unsigned senders = 0;
	const char *node;
	struct row r;

	for (unsigned i = 0; row_at(h, A_NODES, i, &r) && num(&r, "self") == 0;
	     i++) {
		node = str(&r, "node");
		if (num(&r, "incarnation") != 0 && strcmp(node, except) != 0 &&
		    has_row(h, A_ALERTS, node, "sender", "ok") &&
		    (volume == NULL ||
			has_row(h, A_PEER_FS, node, "fs", volume)))
			senders++;
	}
	return senders < SENDERS;
}

/* Fences, and faults of services. */

static void
add_event(const struct round *k, const struct alert *e)
{
	if (!queue_add(&k->a->queue, e))
		k->a->queue.omitted++;
}

/*
 * Remembers the entry.  An entry from before the first poll is not new.  Nor is
 * one from a clock that was ahead, even when its date comes.
 */
static bool
is_new_fence(const struct round *k, const struct row *r)
{
	struct alert_fence f = { num(r, "incarnation"), num(r, "time_us") };
	struct alert_fence *known = k->a->fences;

	if (f.wall + MIN(k->p->now - k->a->first, NEWS_US) < k->p->wall)
		return false;
	for (const char *s = str(r, "node"); *s != '\0'; s++)
		f.hash = f.hash * 131 + (uint8_t)*s;
	for (size_t i = 0; i < ALERTS_FENCES; i++)
		if (known[i].hash == f.hash &&
		    f.wall < known[i].wall + SAME_US &&
		    known[i].wall < f.wall + SAME_US)
			return false;
	known[k->a->nfences++ % ALERTS_FENCES] = f;
	return f.wall < k->p->wall + SAME_US;
}

/* The senders are chosen now: a member that joins later knows no cause. */
static void
note_fault(const struct round *k, struct alert_service *s, const char *node,
    const char *cause, bool ours)
{
	const int len = alert_measure_facts(cause);

	if (s->noted != 0)
		return;
	s->noted = k->p->now;
	s->ours = ours;
	(void)strlcpy(s->faulty, node, sizeof(s->faulty));
	(void)snprintf(s->cause, sizeof(s->cause), "%.*s%s", len, cause,
	    len == 0 ? "it failed there" : "");
}

/* The victim may be back, and may have missed its fence. */
static void
report_fence(const struct round *k, const struct row *r)
{
	struct alert e = { .event = ALERT_FENCE,
		.wall = num(r, "time_us"),
		.due = k->p->now + EVENT_US };
	const char *node = str(r, "node");
	const bool back = is(r, "result", "came back");
	const bool ours = is_responsible(k->h, NULL, node);

	(void)strlcpy(e.subject, node, sizeof(e.subject));
	(void)snprintf(e.text, sizeof(e.text), "%s %s%s; cause: %s", node,
	    back ? "was lost, and came back before it was fenced" :
		is(r, "result", "confirmed") ?
		   "is off, as an operator has confirmed" :
		is(r, "device", "") ? "was fenced" :
				      "was fenced by ",
	    is(r, "result", "fenced") ? str(r, "device") : "", str(r, "asked"));
	(void)snprintf(e.next, sizeof(e.next),
	    "fence history; find the fault in the log of %s", node);
	if (ours)
		add_event(k, &e);
	for (unsigned i = 0; i < CONF_SERVICES_MAX; i++)
		if (strcmp(k->a->services[i].node, node) == 0)
			note_fault(k, &k->a->services[i], node,
			    "its node was lost", ours);
}

/* A count begins anew with each incarnation of its node. */
static void
follow_counts(const struct round *k, struct alert_service *s)
{
	const struct table *t = k->p->reports;
	struct alert_count *c;
	struct row r;
	uint32_t count;

	for (unsigned i = 0, n = 0;
	     t != NULL && i < table_rows(t) && n < CONF_NODES_MAX; i++) {
		r.f = table_get(t, i, &r.n);
		if (!is(&r, "service", s->name))
			continue;
		c = &s->counts[n++];
		if (is(&r, "state", "unknown"))
			continue;
		count = (uint32_t)num(&r, "interruptions");
		if (c->id == num(&r, "id") && count != 0 &&
		    count != c->interruptions)
			note_fault(k, s, str(&r, "node"), str(&r, "error"),
			    is_responsible(k->h, NULL, ""));
		*c = (struct alert_count){ (uint32_t)num(&r, "id"), count };
	}
}

/* The service runs on that node now; "" if an operator stops or holds it. */
static void
report_service(const struct round *k, struct alert_service *s, const char *node)
{
	const bool moved = node[0] != '\0' && strcmp(node, s->faulty) != 0;
	struct alert e = { .event = moved ? ALERT_FAILOVER : ALERT_INTERRUPTION,
		.wall = k->p->wall };

	if (k->p->now >= s->due)
		s->due = MAX(k->p->now + EVENT_US,
		    s->due == 0 ? 0 : s->due + REPEAT_US);
	e.due = s->due;
	(void)strlcpy(e.subject, s->name, sizeof(e.subject));
	(void)snprintf(e.text, sizeof(e.text),
	    "service %s %s %s%s%.32s, because ", s->name,
	    moved		? "has failed over from" :
		node[0] != '\0' ? "has started again on" :
				  "has stopped on",
	    s->faulty, moved ? " to " : "", moved ? node : "");
	(void)strlcat(e.text, s->cause, sizeof(e.text));
	(void)snprintf(e.next, sizeof(e.next),
	    "why service %s; find the fault in the log of %s", s->name,
	    s->faulty);
	add_event(k, &e);
}

static bool
is_in_standby(const struct health *h, const char *node)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_NODES, i, &r); i++)
		if (is(&r, "node", node))
			return !is(&r, "standby", "");
	return false;
}

/* alerts.7.  The step is a new entry, a command, or the last node's standby. */
static void
follow_plan(const struct round *k, struct alert_service *s, const struct row *r)
{
	if (k->quiet || k->a->first == k->p->now || is(r, "state", "halted") ||
	    is(r, "state", "held") || !is(r, "waits_for", ""))
		s->planned = false;
	else if (s->name[0] == '\0' || s->serial != num(r, "serial") ||
	    is_in_standby(k->h, s->node))
		s->planned = true;
	else
		s->planned &= !is(r, "state", "running");
	s->serial = num(r, "serial");
}

/* A move, a standby and a clean stop leave neither a fence nor a count. */
static void
follow_service(const struct round *k, struct alert_service *s,
    const struct row *r)
{
	const bool runs = is(r, "state", "running");
	const char *node = runs ? str(r, "node") : "";

	follow_plan(k, s, r);
	(void)strlcpy(s->name, str(r, "service"), sizeof(s->name));
	follow_counts(k, s);
	if (!runs && (!k->quorate || num(r, "wanted") != 0))
		return;
	/* A member of 0.4.0 counts nothing. */
	if (!is(r, "node", s->node) && has_word(str(r, "failed_on"), s->node))
		note_fault(k, s, s->node, "", is_responsible(k->h, NULL, ""));
	/* The fault was read later, so it may follow this row. */
	if (s->noted == k->p->now && strcmp(node, s->faulty) == 0)
		return;
	if (s->noted != 0 && s->ours)
		report_service(k, s, node);
	s->noted = 0;
	(void)strlcpy(s->node, node, sizeof(s->node));
}

/* The name "" finds an unused entry. */
static struct alert_service *
find_service(struct alerts *a, const char *name)
{
	for (unsigned i = 0; i < CONF_SERVICES_MAX; i++)
		if (strcmp(a->services[i].name, name) == 0)
			return &a->services[i];
	return NULL;
}

/* A reload may add, remove and reorder the rows. */
static void
follow_services(const struct round *k)
{
	bool listed[CONF_SERVICES_MAX] = { false };
	struct alert_service *s;
	struct row r;

	for (unsigned i = 0; row_at(k->h, A_SERVICES, i, &r); i++)
		if ((s = find_service(k->a, str(&r, "service"))) != NULL ||
		    (s = find_service(k->a, "")) != NULL) {
			follow_service(k, s, &r);
			listed[s - k->a->services] = true;
		}
	for (unsigned i = 0; i < CONF_SERVICES_MAX; i++)
		if (!listed[i])
			memset(&k->a->services[i], 0, sizeof(*s));
}

static void
follow_events(const struct round *k)
{
	const struct table *history = k->p->history;
	struct row r;

	for (unsigned i = 0; history != NULL && i < table_rows(history); i++) {
		r.f = table_get(history, i, &r.n);
		if (is_new_fence(k, &r))
			report_fence(k, &r);
	}
	follow_services(k);
}

/* Conditions. */

/* A condition that finds no room in the queue is tried at the next poll. */
static bool
report_condition(const struct round *k, const struct alert_condition *c,
    enum alert_event event, uint64_t wait_us)
{
	struct alert e = { .event = event,
		.wall = k->p->wall,
		.due = k->p->now + wait_us };

	(void)strlcpy(e.code, c->code, sizeof(e.code));
	(void)strlcpy(e.severity, c->severity, sizeof(e.severity));
	(void)strlcpy(e.subject, c->subject, sizeof(e.subject));
	(void)strlcpy(e.text, c->text, sizeof(e.text));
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

/* The state may have a code of another version. */
static enum scope
get_scope(const struct alert_condition *c)
{
	const struct condition *row = health_find_code(c->code);

	return row != NULL ? row->scope : SCOPE_NODE;
}

/* A mail about the node's own mailer would arrive when it is no longer true. */
static bool
is_ours(const struct round *k, const struct alert_condition *c)
{
	const enum scope scope = get_scope(c);

	if (strcmp(c->code, "ALERTS_FAILING") == 0 &&
	    strcmp(c->subject, k->p->self) == 0)
		return false;
	if (scope == SCOPE_VOLUME)
		return is_responsible(k->h, c->subject, "");
	return scope == SCOPE_NODE || scope == SCOPE_MOUNT ||
	    is_responsible(k->h, NULL, "");
}

/* A standby may leave services without a spare. */
static uint64_t
measure_start(const struct round *k, const struct alert_condition *c)
{
	const struct alert_service *s = find_service(k->a, c->subject);

	if (strcmp(c->code, "SERVICE_DOWN") == 0 && s != NULL && s->planned &&
	    s->noted == 0)
		return GRACE_US;
	if (get_scope(c) == SCOPE_PLANNED ||
	    (k->standby && strcmp(c->code, "SERVICE_NO_FAILOVER") == 0))
		return PLANNED_US;
	if (queue_is_due(&k->a->queue, k->p->now))
		return YOUNG_US;
	return strcmp(c->severity, "warning") == 0 ? WARNING_US : ERROR_US;
}

static void
note_presence(struct round *k, const struct row *r)
{
	struct alert_condition *c = find_condition(k->a, r);
	bool returned;

	if (c == NULL || c->seen == k->p->now)
		return;
	if (num(r, "accepted") != 0) {
		memset(c, 0, sizeof(*c));
		return;
	}
	c->seen = k->p->now;
	c->absent_us = 0;
	k->lasts |= c->reported;
	if (k->quiet || !is_ours(k, c))
		return;
	(void)strlcpy(c->text, str(r, "text"), sizeof(c->text));
	returned = c->held_us < RETURN_US &&
	    c->held_us + k->step >= RETURN_US && !is(r, "severity", "warning");
	c->held_us += k->step;
	if (!c->reported && c->held_us > measure_start(k, c)) {
		c->reported = report_condition(k, c, ALERT_APPEARED, GATHER_US);
		c->held_us = MAX(c->held_us, RETURN_US);
	} else if (c->reported &&
	    (returned || k->p->now >= k->a->reminded + REMIND_US))
		(void)report_condition(k, c, ALERT_REMINDER, 0);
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

/* alerts.2.  A mount that is starting has no size yet. */
static bool
is_in_sight(const struct round *k, const struct alert_condition *c)
{
	struct row r;

	for (unsigned i = 0; row_at(k->h, A_FS, i, &r); i++)
		if (is(&r, "fs", c->subject) && num(&r, "size_bytes") != 0)
			return true;
	return get_scope(c) != SCOPE_VOLUME && get_scope(c) != SCOPE_MOUNT;
}

static void
note_absence(const struct round *k, struct alert_condition *c)
{
	if (c->reported && !is_in_sight(k, c)) {
		c->reported = k->p->now < c->seen + FLAP_US;
		c->held_us = 0;
		return;
	}
	if (c->reported &&
	    (!k->quorate || k->quiet || k->p->partial)) /* alerts.2 */
		return;
	c->absent_us += k->step;
	if (c->absent_us > (c->reported ? END_US : FORGET_US))
		c->held_us = 0;
	if (!c->reported) {
		if (c->absent_us > (c->ends > 0 ? FLAP_US : FORGET_US))
			memset(c, 0, sizeof(*c));
	} else if (c->absent_us > measure_end(c) &&
	    report_condition(k, c, ALERT_ENDED, ENDS_US)) {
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
		a->first = a->last = a->reminded = p->now;
	k.step = MIN(p->now - a->last, STEP_US);
	a->last = p->now;
	k.quorate = only_row(k.h, A_STATUS, &r) && num(&r, "quorate") != 0;
	for (unsigned i = 0; row_at(k.h, A_NODES, i, &r); i++)
		k.standby |= !is(&r, "standby", "");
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
	if (!k.quiet && (!k.lasts || p->now >= a->reminded + REMIND_US))
		a->reminded = p->now;
	return !k.quiet;
}

/* An old alert with a time in "due" was left to another member. */
void
alerts_upgrade(struct alerts *a)
{
	struct alert_queue *q = &a->queue;
	unsigned n = 0;

	memmove(q, (char *)a + ALERTS_OLD_SIZE - sizeof(*q), sizeof(*q));
	for (unsigned i = 0; i < q->n && i < ALERTS_QUEUE; i++)
		if (q->v[i].due == 0)
			q->v[n++] = q->v[i];
	q->n = n;
	memset(a->services, 0, sizeof(a->services));
	a->first = 0;
}
