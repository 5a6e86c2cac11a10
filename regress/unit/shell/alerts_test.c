/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the invariants of alerts/alerts.h on three nodes in virtual time:
 * which node sends what, and when.  Also proves that odd text stays text, and
 * that a recipient or a program needs the trust of conf_trust.c.
 */

#include <atf-c.h>

#include "alerts/alerts.h"
#include "config/conf_trust.h"

enum {
	ALPHA,
	BETA,
	GAMMA,
	NODES
};

#define ALL  07u
#define WALL SECONDS(1800000000)

static const char *const names[NODES] = { "alpha", "beta", "gamma" };

static struct node {
	struct alerts *alerts;
	uint64_t started, stopping;
	bool off, cut, fails, active, mounted, down, standby;
	bool old; /* its answer is that of 0.4.0 */
	unsigned interruptions;
	unsigned mails, attempts;
	char log[65536]; /* "EVENT CODE SUBJECT;" for each delivered alert */
} nodes[NODES];

static struct {
	const char *code, *severity;
	char subject[16];
	unsigned seen_by; /* a bit for each node */
	bool accepted;
} conditions[300];

static struct table *history;
static const char *service_node, *service_state, *failed_on;
static const char *added_service, *waits_for = "";
static bool service_stopped, partial;
static uint64_t now, serial;

#define ROW(t, ...)                                                            \
	do {                                                                   \
		const struct cl_field f_[] = { __VA_ARGS__ };                  \
		ATF_REQUIRE(table_row(t, f_, NITEMS(f_)));                     \
	} while (0)

static bool
is_member(unsigned self, unsigned i)
{
	return i == self ||
	    (!nodes[i].off && !nodes[i].cut && !nodes[self].cut);
}

static void
fill_tables(unsigned self, struct health *h)
{
	unsigned members = 0;

	for (unsigned i = 0; i < NODES; i++) {
		members += is_member(self, i);
		ROW(h->a[A_NODES], text_field("node", names[i]),
		    number_field("self", i == self),
		    number_field("incarnation", is_member(self, i)),
		    text_field("standby", nodes[i].standby ? "member" : ""));
		/* The answers of a lost member are still in the survey. */
		ROW(h->a[A_ALERTS], text_field("node", names[i]),
		    text_field(nodes[i].old ? "state" : "sender",
			nodes[i].active && !nodes[i].fails ? "ok" : "paused"));
		if (nodes[i].mounted)
			ROW(h->a[A_PEER_FS], text_field("node", names[i]),
			    text_field("fs", "data"));
	}
	if (nodes[self].mounted)
		ROW(h->a[A_FS], text_field("fs", "data"),
		    number_field("size_bytes", 1));
	ROW(h->a[A_STATUS], number_field("quorate", members > 1));
	if (added_service != NULL)
		ROW(h->a[A_SERVICES], text_field("service", added_service),
		    text_field("state", "starting"), number_field("wanted", 1));
	ROW(h->a[A_SERVICES], text_field("service", "db"),
	    number_field("serial", serial), text_field("waits_for", waits_for),
	    text_field("state", service_state),
	    text_field("node", service_node),
	    text_field("failed_on", failed_on),
	    number_field("wanted", !service_stopped));
}

static void
deliver(struct node *n)
{
	struct table *t = table_new();
	const struct cl_field *f;
	unsigned k;

	if (queue_begin(&n->alerts->queue, now, WALL + now, t)) {
		n->attempts++;
		n->mails += !n->fails;
		ATF_REQUIRE(table_rows(t) <= ALERTS_BATCH);
		for (unsigned i = 0; !n->fails && i < table_rows(t); i++) {
			f = table_get(t, i, &k);
			(void)snprintf(strchr(n->log, '\0'),
			    sizeof(n->log) - strlen(n->log), "%s %s %s;",
			    field_str(f, k, "event"), field_str(f, k, "code"),
			    field_str(f, k, "subject"));
		}
		queue_end(&n->alerts->queue, now, !n->fails);
	}
	table_free(t);
}

static void
poll_node(unsigned self)
{
	struct node *n = &nodes[self];
	struct alert_poll p = { now, WALL + now, n->started, n->stopping,
		names[self], .partial = partial, .history = history };
	struct health *h = &p.health;

	for (unsigned a = 0; a < A_MAX; a++)
		h->a[a] = table_new();
	h->found = table_new();
	p.reports = table_new();
	for (unsigned i = 0; i < NODES; i++)
		ROW(p.reports, text_field("service", "db"),
		    text_field("node", names[i]), number_field("id", i + 1),
		    text_field("state",
			is_member(self, i) ? "idle" : "unknown"),
		    text_field("error", "it fell; restart it"),
		    number_field("interruptions",
			is_member(self, i) ? nodes[i].interruptions : 0));
	h->down = n->down ? "down" : NULL;
	if (!n->down)
		fill_tables(self, h);
	for (unsigned i = 0; i < NITEMS(conditions); i++)
		if (conditions[i].seen_by & 1u << self)
			ROW(h->found, text_field("code", conditions[i].code),
			    text_field("severity", conditions[i].severity),
			    text_field("subject", conditions[i].subject),
			    number_field("accepted", conditions[i].accepted));
	n->active = alerts_decide(n->alerts, &p);
	deliver(n);
	for (unsigned a = 0; a < A_MAX; a++)
		table_free(h->a[a]);
	table_free(h->found);
	table_free(p.reports);
}

static void
pass(unsigned seconds)
{
	for (; seconds >= 2; seconds -= 2) {
		now += SECONDS(2);
		for (unsigned i = 0; i < NODES; i++)
			if (!nodes[i].off)
				poll_node(i);
	}
}

static void
boot(unsigned i)
{
	free(nodes[i].alerts);
	nodes[i].alerts = calloc(1, sizeof(struct alerts));
	ATF_REQUIRE(nodes[i].alerts != NULL);
	nodes[i].started = now;
	nodes[i].off = false;
}

static void
set_service(const char *state, const char *node, const char *failed)
{
	service_state = state;
	service_node = node;
	failed_on = failed;
}

static void
begin(void)
{
	now = SECONDS(1000);
	history = table_new();
	set_service("down", "", "");
	for (unsigned i = 0; i < NODES; i++)
		boot(i);
	pass(4);
}

/* Entry i of the conditions, which the nodes in the mask see. */
static void
set(unsigned i, const char *code, const char *subject, unsigned seen_by)
{
	const struct condition *c = health_find_code(code);

	ATF_REQUIRE(c != NULL);
	conditions[i].code = code;
	conditions[i].severity = health_severity(c->severity);
	(void)strlcpy(conditions[i].subject, subject,
	    sizeof(conditions[i].subject));
	conditions[i].seen_by = seen_by;
}

static void
fence(const char *node)
{
	ROW(history, number_field("time_us", WALL + now),
	    number_field("incarnation", now), text_field("node", node),
	    text_field("result", "fenced"));
}

/* All that the three nodes have delivered since the last check. */
#define SENT(alpha, beta, gamma)                                               \
	do {                                                                   \
		ATF_CHECK_STREQ(alpha, nodes[ALPHA].log);                      \
		ATF_CHECK_STREQ(beta, nodes[BETA].log);                        \
		ATF_CHECK_STREQ(gamma, nodes[GAMMA].log);                      \
		nodes[ALPHA].log[0] = nodes[BETA].log[0] =                     \
		    nodes[GAMMA].log[0] = '\0';                                \
	} while (0)

#define BOTH(log) SENT(log, log, "")

static unsigned
count(unsigned node, const char *text)
{
	unsigned n = 0;

	for (const char *p = nodes[node].log; (p = strstr(p, text)) != NULL;
	     p++)
		n++;
	return n;
}

ATF_TC_WITHOUT_HEAD(appears_and_ends);
ATF_TC_BODY(appears_and_ends, tc)
{
	begin();
	set(0, "SERVICE_DOWN", "db", ALL);
	pass(8);
	conditions[0].seen_by = 0;
	pass(60);
	set(0, "SERVICE_DOWN", "db", ALL);
	set(1, "LINK_DOWN", "0", 1u << GAMMA);
	set(2, "LINK_DOWN", "0", 1u << GAMMA);
	pass(8);
	SENT("", "", "");
	pass(8);
	BOTH("appeared SERVICE_DOWN db;");
	pass(4000);
	SENT("", "", "appeared LINK_DOWN 0;");
	memset(conditions, 0, sizeof(conditions));
	pass(58);
	SENT("", "", "");
	pass(4);
	SENT("ended SERVICE_DOWN db;", "ended SERVICE_DOWN db;",
	    "ended LINK_DOWN 0;");
}

ATF_TC_WITHOUT_HEAD(volume);
ATF_TC_BODY(volume, tc)
{
	begin();
	nodes[BETA].mounted = nodes[GAMMA].mounted = true;
	set(0, "FS_FULL", "data", 1u << BETA | 1u << GAMMA);
	set(1, "FS_DAMAGED", "data", 1u << BETA);
	pass(60);
	SENT("", "appeared FS_FULL data;appeared FS_DAMAGED data;",
	    "appeared FS_FULL data;");
	/* Without the mount, beta cannot know of an end. */
	nodes[BETA].mounted = false;
	memset(conditions, 0, sizeof(conditions));
	pass(200);
	SENT("", "", "ended FS_FULL data;");
	nodes[BETA].mounted = true;
	pass(62);
	ATF_CHECK_EQ(2, count(BETA, "ended"));
}

ATF_TC_WITHOUT_HEAD(no_quorum);
ATF_TC_BODY(no_quorum, tc)
{
	begin();
	set(0, "SERVICE_DOWN", "db", ALL);
	pass(20);
	BOTH("appeared SERVICE_DOWN db;");
	nodes[ALPHA].cut = nodes[BETA].cut = true;
	set(0, "QUORUM_LOST", "", ALL);
	pass(600);
	SENT("appeared QUORUM_LOST ;", "appeared QUORUM_LOST ;",
	    "appeared QUORUM_LOST ;");
	nodes[ALPHA].cut = nodes[BETA].cut = false;
	set(0, "SERVICE_DOWN", "db", ALL);
	pass(62);
	SENT("ended QUORUM_LOST ;", "ended QUORUM_LOST ;",
	    "ended QUORUM_LOST ;");
	conditions[0].seen_by = 0;
	partial = true;
	pass(100);
	SENT("", "", "");
	nodes[ALPHA].down = true;
	set(0, "DAEMON_DOWN", "", 1u << ALPHA);
	pass(60);
	SENT("appeared DAEMON_DOWN ;", "", "");
}

ATF_TC_WITHOUT_HEAD(lowest_dies);
ATF_TC_BODY(lowest_dies, tc)
{
	begin();
	fence("gamma");
	pass(700);
	BOTH("fence  gamma;");
	fence("gamma");
	pass(2);
	nodes[ALPHA].off = true;
	set(0, "NODE_ABSENT", "alpha", ALL);
	pass(40);
	SENT("", "fence  gamma;appeared NODE_ABSENT alpha;",
	    "appeared NODE_ABSENT alpha;");
	boot(ALPHA);
	conditions[0].seen_by = 0;
	pass(700);
	SENT("", "ended NODE_ABSENT alpha;", "ended NODE_ABSENT alpha;");
	/* alpha is back before the next poll. */
	fence("alpha");
	boot(ALPHA);
	pass(12);
	SENT("", "fence  alpha;", "fence  alpha;");
	/* After a restart, the history has another node's copy. */
	ROW(history, number_field("time_us", WALL + now - SECONDS(12) + 1000),
	    number_field("incarnation", now - SECONDS(12)),
	    text_field("node", "alpha"));
	pass(60);
	SENT("", "", "");
}

ATF_TC_WITHOUT_HEAD(lowest_fails);
ATF_TC_BODY(lowest_fails, tc)
{
	begin();
	nodes[ALPHA].fails = true;
	fence("gamma");
	set(0, "ALERTS_FAILING", "alpha", ALL);
	pass(3600);
	SENT("", "fence  gamma;appeared ALERTS_FAILING alpha;",
	    "fence  gamma;appeared ALERTS_FAILING alpha;");
	ATF_CHECK(nodes[ALPHA].attempts >= 15 && nodes[ALPHA].attempts <= 20);
	nodes[ALPHA].fails = false;
	conditions[0].seen_by = 0;
	pass(302);
	SENT("fence  gamma;", "ended ALERTS_FAILING alpha;",
	    "ended ALERTS_FAILING alpha;");
}

/* A member of 0.4.0 leaves its alerts to any lower member. */
ATF_TC_WITHOUT_HEAD(old_members);
ATF_TC_BODY(old_members, tc)
{
	begin();
	nodes[ALPHA].old = nodes[BETA].old = true;
	set(0, "SERVICE_DOWN", "db", 1u << GAMMA);
	pass(16);
	SENT("", "", "appeared SERVICE_DOWN db;");
}

ATF_TC_WITHOUT_HEAD(old_state);
ATF_TC_BODY(old_state, tc)
{
	static const struct alert_queue old = { .n = 2,
		.v = { { ALERT_FENCE, .due = 1, .subject = "beta" },
		    { ALERT_FENCE, .subject = "gamma" } } };

	begin();
	set(0, "FENCE_NONE", "", ALL);
	fence("gamma");
	pass(40);
	BOTH("fence  gamma;appeared FENCE_NONE ;");
	ATF_CHECK(sizeof(long) != 8 || ALERTS_OLD_SIZE == 310600);
	memcpy((char *)nodes[ALPHA].alerts + ALERTS_OLD_SIZE - sizeof(old),
	    &old, sizeof(old));
	memset(nodes[ALPHA].alerts->fences, 1, sizeof(nodes->alerts->fences));
	alerts_upgrade(nodes[ALPHA].alerts);
	pass(100);
	SENT("fence  gamma;", "", "");
}

ATF_TC_WITHOUT_HEAD(failover);
ATF_TC_BODY(failover, tc)
{
	begin();
	set_service("running", "beta", "");
	pass(4);
	set_service("running", "gamma", "alpha"); /* a move */
	pass(40);
	SENT("", "", "");
	set_service("running", "beta", "alpha, gamma");
	pass(12);
	BOTH("failover  db;");
	set_service("running", "gamma", "");
	pass(300);
	/* The fence is in the history before the service's row shows it. */
	fence("gamma");
	pass(2);
	set_service("starting", "beta", "");
	pass(100);
	set_service("running", "beta", "");
	pass(12);
	BOTH("fence  gamma;failover  db;");
	set_service("running", "gamma", "");
	pass(300);
	/* An operator has stopped the service before the fence. */
	service_stopped = true;
	set_service("stopped", "", "");
	pass(4);
	fence("gamma");
	pass(4);
	service_stopped = false;
	set_service("running", "beta", "");
	pass(40);
	BOTH("fence  gamma;");
}

/* No poll sees the service down, and no node is marked as failed. */
ATF_TC_WITHOUT_HEAD(interruption);
ATF_TC_BODY(interruption, tc)
{
	begin();
	set_service("running", "gamma", "");
	nodes[GAMMA].interruptions++;
	pass(4);
	ATF_CHECK_STREQ(
	    "service db has started again on gamma, because it fell",
	    nodes[ALPHA].alerts->queue.v[0].text);
	pass(10);
	BOTH("interruption  db;");
	for (unsigned i = 0; i < 30; i++) {
		nodes[(GAMMA + i) % NODES].interruptions++;
		set_service("running", names[i % NODES], "");
		pass(8);
	}
	SENT("", "", "");
	pass(60);
	ATF_CHECK_EQ(30, count(ALPHA, "failover"));
	/* Old counts are no news after a split or a boot. */
	nodes[ALPHA].cut = true;
	pass(4);
	nodes[ALPHA].cut = false;
	boot(BETA);
	nodes[BETA].interruptions = 0;
	pass(400);
	ATF_CHECK(nodes[ALPHA].mails == 2 && nodes[BETA].mails == 2);
}

/* The lowest member returns while the service starts, and knows no better. */
ATF_TC_WITHOUT_HEAD(deputy);
ATF_TC_BODY(deputy, tc)
{
	begin();
	nodes[ALPHA].off = true;
	nodes[GAMMA].interruptions++;
	set_service("starting", "beta", "gamma");
	pass(4);
	boot(ALPHA);
	pass(100);
	set_service("running", "beta", "gamma");
	pass(12);
	SENT("", "failover  db;", "failover  db;");
}

/* One mail for the start, one for each day, and one for the end. */
ATF_TC_WITHOUT_HEAD(incident);
ATF_TC_BODY(incident, tc)
{
	begin();
	set(0, "NODE_LOST", "gamma", ALL);
	set(1, "QUORUM_FRAGILE", "", ALL);
	pass(10);
	set(2, "SERVICE_DOWN", "db", ALL);
	pass(100);
	for (unsigned i = 0; i < 50; i++) {
		now += SECONDS(3600);
		pass(2);
	}
	ATF_CHECK_EQ(6, count(ALPHA, "reminder"));
	for (unsigned i = 0; i < 3; i++) {
		conditions[i].seen_by = 0;
		pass(22);
	}
	ATF_CHECK_EQ(3, count(ALPHA, "ended"));
	ATF_CHECK_EQ(4, nodes[ALPHA].mails);
}

ATF_TC_WITHOUT_HEAD(planned);
ATF_TC_BODY(planned, tc)
{
	begin();
	nodes[GAMMA].standby = true;
	set(1, "RESTART_PENDING", "beta", ALL);
	set(2, "PEER_VERSION", "", ALL);
	set(3, "SERVICE_HELD", "web", ALL);
	set(4, "SERVICE_NO_FAILOVER", "db", ALL);
	pass(3526);
	SENT("", "", "");
	pass(100);
	ATF_CHECK_EQ(4, count(ALPHA, "appeared"));
}

/* db has run on gamma for long, and now has that state. */
static void
interrupt_service(const char *state)
{
	conditions[0].seen_by = 0;
	set_service("running", "gamma", "");
	pass(4000);
	nodes[ALPHA].log[0] = '\0';
	set_service(state, "", "");
	set(0, "SERVICE_DOWN", "db", ALL);
}

static bool
is_mailed_within(unsigned seconds)
{
	pass(seconds);
	return count(ALPHA, "appeared SERVICE_DOWN") > 0;
}

ATF_TC_WITHOUT_HEAD(planned_outage);
ATF_TC_BODY(planned_outage, tc)
{
	begin();
	/* The only node of db is upgraded, and db then starts slowly. */
	interrupt_service("down");
	nodes[GAMMA].standby = true;
	pass(100);
	nodes[GAMMA].standby = false;
	ATF_CHECK(!is_mailed_within(190));
	ATF_CHECK(is_mailed_within(20));

	interrupt_service("starting");
	serial++;
	ATF_CHECK(!is_mailed_within(100));
	nodes[BETA].interruptions++;
	ATF_CHECK(is_mailed_within(8));

	interrupt_service("starting");
	added_service = "web";
	set(0, "SERVICE_DOWN", "web", ALL);
	ATF_CHECK(!is_mailed_within(100));
	set(0, "SERVICE_DOWN", "db", ALL);
	ATF_CHECK(is_mailed_within(16));

	interrupt_service("down");
	nodes[BETA].standby = true;
	ATF_CHECK(is_mailed_within(16));

	interrupt_service("held");
	serial++;
	ATF_CHECK(is_mailed_within(16));

	interrupt_service("halted");
	serial++;
	ATF_CHECK(is_mailed_within(16));

	interrupt_service("waiting");
	serial++;
	waits_for = "gamma";
	ATF_CHECK(is_mailed_within(16));
}

ATF_TC_WITHOUT_HEAD(reload_in_failover);
ATF_TC_BODY(reload_in_failover, tc)
{
	begin();
	interrupt_service("starting");
	nodes[GAMMA].interruptions++;
	pass(4);
	added_service = "web";
	set_service("running", "beta", "");
	pass(20);
	ATF_CHECK_EQ(1, count(ALPHA, "failover"));
}

ATF_TC_WITHOUT_HEAD(start_and_stop);
ATF_TC_BODY(start_and_stop, tc)
{
	begin();
	set(0, "QUORUM_WAIT_ALL", "", ALL);
	for (unsigned i = 0; i < NODES; i++)
		boot(i);
	pass(200);
	conditions[0].seen_by = 0;
	pass(20);
	SENT("", "", "");

	/* An error that outlasts the start; gamma does not wait for alpha. */
	boot(ALPHA);
	set(0, "FS_MISSING", "data", 1u << ALPHA);
	set(1, "FENCE_MANUAL", "gamma", 1u << GAMMA);
	pass(290);
	SENT("", "", "appeared FENCE_MANUAL gamma;");
	pass(30);
	SENT("appeared FS_MISSING data;", "", "");

	nodes[GAMMA].stopping = now;
	set(2, "FS_STUCK", "data", 1u << GAMMA);
	pass(290);
	SENT("", "", "");
	pass(30);
	SENT("", "", "appeared FS_STUCK data;");
}

ATF_TC_WITHOUT_HEAD(accepted);
ATF_TC_BODY(accepted, tc)
{
	struct health h = { .found = table_new() };

	begin();
	set(0, "FENCE_NONE", "", ALL);
	pass(40);
	BOTH("appeared FENCE_NONE ;");
	conditions[0].accepted = true;
	pass(100);
	conditions[0].seen_by = 0;
	pass(100);
	SENT("", "", "");

	h.a[A_ACCEPTED] = table_new();
	h.a[A_QUORUM] = table_new();
	h.file = "an error";
	ROW(h.a[A_ACCEPTED], text_field("code", "CONFIG_ERROR"));
	ATF_CHECK_EQ(0, health_find(&h));
	ROW(h.a[A_ACCEPTED], text_field("code", "QUORUM_LOST"));
	ROW(h.a[A_QUORUM], number_field("quorate", 0));
	ATF_CHECK_EQ(SEV_ERROR, health_find(&h));
	table_free(h.a[A_ACCEPTED]);
	table_free(h.a[A_QUORUM]);
	table_free(h.found);
}

/* At any rhythm: some alert, few of them, and the last one is true. */
ATF_TC_WITHOUT_HEAD(flapping);
ATF_TC_BODY(flapping, tc)
{
	static const unsigned halves[] = { 4, 14, 100 };

	begin();
	nodes[GAMMA].off = nodes[ALPHA].mounted = true;
	for (size_t i = 0; i < NITEMS(halves); i++) {
		nodes[ALPHA].log[0] = '\0';
		for (unsigned t = 0; t < 3600; t += halves[i]) {
			set(0, "FS_SILENT", "data", t / halves[i] % 2 == 0);
			pass(halves[i]);
		}
		conditions[0].seen_by = 0;
		pass(4100);
		ATF_CHECK(count(ALPHA, "appeared") >= 1);
		ATF_CHECK(count(ALPHA, "appeared") <= 3);
		ATF_CHECK_EQ(count(ALPHA, "appeared"), count(ALPHA, "ended"));
	}
}

/* Each loss needs the operator, although the late ends are not reported. */
ATF_TC_WITHOUT_HEAD(returns);
ATF_TC_BODY(returns, tc)
{
	begin();
	for (unsigned i = 1; i <= 6; i++) {
		set(0, "FENCE_MANUAL", "gamma", ALL);
		pass(24);
		ATF_CHECK_EQ(i,
		    count(ALPHA, "appeared") + count(ALPHA, "reminder"));
		pass(60);
		conditions[0].seen_by = 0;
		pass(120);
	}
}

ATF_TC_WITHOUT_HEAD(flood);
ATF_TC_BODY(flood, tc)
{
	char subject[16];

	begin();
	for (unsigned i = 0; i < 30; i++) {
		fence("gamma");
		pass(10);
	}
	ATF_CHECK_EQ(11, nodes[ALPHA].mails);
	/* The limit holds up no error. */
	set(0, "FENCE_MANUAL", "gamma", ALL);
	pass(16);
	ATF_CHECK_EQ(1, count(ALPHA, "appeared FENCE_MANUAL"));
	ATF_CHECK_EQ(30, count(ALPHA, "fence"));

	/* More conditions than the queue holds, and then an event. */
	nodes[ALPHA].fails = true;
	for (unsigned i = 0; i < NITEMS(conditions); i++) {
		(void)snprintf(subject, sizeof(subject), "%u", i);
		set(i, "JOB_FAILING", subject, 1u << ALPHA);
	}
	pass(20);
	fence("gamma");
	pass(2);
	nodes[ALPHA].fails = false;
	for (unsigned i = 0; i < 30; i++) {
		now += SECONDS(60);
		pass(2);
	}
	ATF_CHECK_EQ(NITEMS(conditions), count(ALPHA, "appeared JOB"));
	ATF_CHECK_EQ(1, count(ALPHA, "omitted"));
}

/* Past conditions must not keep a new one out of the table. */
ATF_TC_WITHOUT_HEAD(full_table);
ATF_TC_BODY(full_table, tc)
{
	begin();
	for (unsigned i = 0; i < ALERTS_CONDITIONS; i++)
		nodes[ALPHA].alerts->conditions[i] =
		    (struct alert_condition){ "JOB_FAILING", .ends = 1 };
	set(0, "FS_DEAD", "data", 1u << ALPHA);
	pass(20);
	SENT("appeared FS_DEAD data;", "", "");
}

static char *
format(unsigned nto, const struct alert *a, unsigned times)
{
	static const char *const to[] = { "a@example.org", "b" };
	const struct alert_envelope e = { "demo", "alpha", nto, to };
	struct table *t = table_new();
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	while (times-- > 0)
		alert_add_row(t, a);
	alerts_format(out, &e, WALL, t);
	ATF_REQUIRE_EQ(0, fclose(out));
	table_free(t);
	return text;
}

ATF_TC_WITHOUT_HEAD(text);
ATF_TC_BODY(text, tc)
{
	struct alert a = { .code = "JOB_FAILING",
		.severity = "error",
		.subject = "x\r\nBcc: y =?utf-8?q?\xc3\xa4?=",
		.text = "\n.\n~!id \"\\ \x1b[2J \xff \xc3\xa4",
		.next = "%s" };
	char *s = format(2, &a, 2);

	ATF_CHECK(
	    strstr(s,
		"To: a@example.org,\n b\nSubject: error: [demo] alpha: JOB_FAILING x__Bcc_ y __utf-8_q_____, and 1 more\nAuto-") ==
	    s);
	ATF_CHECK(
	    strstr(s, "\n  ?.?~!id \"\\ ?[2J ? \xc3\xa4\n  next: health\n") !=
	    NULL);
	free(s);
	s = format(0, &a, 1);
	ATF_CHECK(
	    strstr(s, "\"text\":\"?.?~!id \\\"\\\\ ?[2J ? \xc3\xa4\"") != NULL);
	ATF_CHECK_STREQ("\n", strchr(s, '\n'));
	free(s);

	/* The largest batch fits into a message to the sender. */
	a.code[0] = '\0';
	memset(a.subject, '"', sizeof(a.subject) - 1);
	memset(a.text, '\1', sizeof(a.text) - 1);
	memset(a.next, '"', sizeof(a.next) - 1);
	s = format(0, &a, ALERTS_BATCH);
	ATF_CHECK(strlen(s) + ALERTS_BATCH * sizeof(a.text) < 65000);
	free(s);
}

/* No code passes a step of health on, in its next or in its text. */
ATF_TC_WITHOUT_HEAD(no_step);
ATF_TC_BODY(no_step, tc)
{
	static const char *const texts[] = { "fact: cause; STEP",
		"an operator must switch STEP off: now",
		"fact, so restart STEP", "fact: type: fence STEP",
		"fact: \"quorum override\" STEP" };
	static const char steps[] =
	    "STEP|[Ss]witch.* off|fence confirm|quorum (override|unblock)|[Rr]estart |register";
	struct alert a = { .subject = "db", .next = "STEP" };
	const struct condition *c;
	char *s;

	for (unsigned i = 0; (c = health_condition(i)) != NULL; i++)
		for (unsigned k = 0; k < 2 * NITEMS(texts); k++) {
			(void)strlcpy(a.code, c->code, sizeof(a.code));
			(void)strlcpy(a.text, texts[k / 2], sizeof(a.text));
			s = format(k % 2, &a, 1);
			ATF_CHECK_MSG(!atf_utils_grep_string("%s", s, steps),
			    "%s", s);
			ATF_CHECK(k > 1 || strstr(s, "fact: cause") != NULL);
			free(s);
		}
}

ATF_TC_WITHOUT_HEAD(subject);
ATF_TC_BODY(subject, tc)
{
	static const struct {
		const char *code, *severity, *text;
		enum alert_event event;
	} worse[] = {
		{ "QUORUM_LOST", "error", "ended: [c] n: QUORUM_LOST ended",
		    ALERT_ENDED },
		{ "LINK_DOWN", "warning",
		    "warning: [c] n: LINK_DOWN continues,", ALERT_REMINDER },
		{ "", "", "warning: [c] n: fence,", ALERT_FENCE },
		{ "FS_STUCK", "error", "An operator is needed",
		    ALERT_APPEARED },
		{ "NODE_LOST", "error", "error: [c] n: NODE_LOST,",
		    ALERT_APPEARED },
		{ "FENCE_MANUAL", "error", "error: [c] n: FENCE_MANUAL,",
		    ALERT_APPEARED },
		{ "FS_STUCK", "error",
		    "MANUAL\n  explain FS_STUCK\n  explain LINK_DOWN\n",
		    ALERT_APPEARED },
	};
	const struct alert_envelope e = { "c", "n", 1, names };
	struct table *t = table_new();
	char text[4096];

	for (size_t i = 0; i < NITEMS(worse); i++) {
		struct alert a = { .event = worse[i].event };
		FILE *out = fmemopen(text, sizeof(text), "w");

		(void)strlcpy(a.code, worse[i].code, sizeof(a.code));
		(void)strlcpy(a.severity, worse[i].severity,
		    sizeof(a.severity));
		alert_add_row(t, &a);
		alerts_format(out, &e, WALL, t);
		ATF_REQUIRE_EQ(0, fclose(out));
		ATF_CHECK_MSG(strstr(text, worse[i].text) != NULL, "%s", text);
	}
	table_free(t);
}

static struct conf *
parse(const char *alerts)
{
	static struct conf_errors errors;
	char text[256];
	struct conf *c;

	(void)snprintf(text, sizeof(text),
	    "cluster: c\nnodes: {a: {id: 1, links: [10.0.0.1]}}\n"
	    "fencing: manual\nalerts: {%s}\n",
	    alerts);
	c = conf_parse(text, strlen(text), &errors);
	ATF_REQUIRE(c != NULL);
	return c;
}

static bool
is_trusted(const char *wanted, const char *in_file)
{
	struct conf *c = parse(wanted), *own = parse(in_file);
	const struct conf *files[] = { own };
	char key[64];
	const bool ok = conf_trusted(c, files, 1, key, sizeof(key));

	conf_free(c);
	conf_free(own);
	return ok;
}

ATF_TC_WITHOUT_HEAD(trust);
ATF_TC_BODY(trust, tc)
{
	ATF_CHECK(is_trusted("mail: a, accept: FENCE_NONE", "mail: [a]"));
	ATF_CHECK(is_trusted("accept: FENCE_NONE", "mail: a"));
	ATF_CHECK(is_trusted("run: [/p, x]", "run: [/p, x]"));
	ATF_CHECK(!is_trusted("mail: b", "mail: a"));
	ATF_CHECK(!is_trusted("mail: [a, b]", "mail: a"));
	ATF_CHECK(!is_trusted("run: [/p]", "mail: a"));
	ATF_CHECK(!is_trusted("run: [/p]", "run: [/p, x]"));
	ATF_CHECK(!is_trusted("run: [/p, y]", "run: [/p, x]"));
}

/* A survivor's clock was ahead, so the history has the fence twice. */
ATF_TC_WITHOUT_HEAD(future_fence);
ATF_TC_BODY(future_fence, tc)
{
	begin();
	ROW(history, number_field("time_us", WALL + now + SECONDS(1800)),
	    number_field("incarnation", now), text_field("node", "gamma"),
	    text_field("result", "fenced"));
	fence("gamma");
	pass(40);
	BOTH("fence  gamma;");
	boot(ALPHA);
	pass(2400);
	SENT("", "", "");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, appears_and_ends);
	ATF_TP_ADD_TC(tp, volume);
	ATF_TP_ADD_TC(tp, no_quorum);
	ATF_TP_ADD_TC(tp, lowest_dies);
	ATF_TP_ADD_TC(tp, lowest_fails);
	ATF_TP_ADD_TC(tp, failover);
	ATF_TP_ADD_TC(tp, deputy);
	ATF_TP_ADD_TC(tp, start_and_stop);
	ATF_TP_ADD_TC(tp, accepted);
	ATF_TP_ADD_TC(tp, flapping);
	ATF_TP_ADD_TC(tp, returns);
	ATF_TP_ADD_TC(tp, flood);
	ATF_TP_ADD_TC(tp, full_table);
	ATF_TP_ADD_TC(tp, text);
	ATF_TP_ADD_TC(tp, old_members);
	ATF_TP_ADD_TC(tp, old_state);
	ATF_TP_ADD_TC(tp, interruption);
	ATF_TP_ADD_TC(tp, incident);
	ATF_TP_ADD_TC(tp, planned);
	ATF_TP_ADD_TC(tp, planned_outage);
	ATF_TP_ADD_TC(tp, reload_in_failover);
	ATF_TP_ADD_TC(tp, no_step);
	ATF_TP_ADD_TC(tp, subject);
	ATF_TP_ADD_TC(tp, trust);
	ATF_TP_ADD_TC(tp, future_fence);
	return atf_no_error();
}
