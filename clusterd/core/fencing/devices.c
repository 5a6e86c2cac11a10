/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Schedules this node's tests of fence devices.  Every node tests each pair of
 * device and target: in its first view, every `test_interval`, and on an
 * operator's request.
 *
 * Many devices allow one login at a time, so the members take turns.  The order
 * is that of the view, from a different start for each device.  A member waits
 * until those before it have reported or timed out.  For periodic tests each
 * member has its own part of the interval.
 *
 * devices.1  This node runs at most one test per device, and DEVICES_AT_ONCE in
 *            total.
 * devices.2  Only the second failure in a row counts: the device may have been
 *            busy with another login.
 * devices.3  A device has the wrong plug if it reports a member off, and does
 *            so again for the same incarnation, which is still heard after a
 *            node without power would have fallen silent.
 * devices.4  A node that was unfenced and has lost its write access reports
 *            that.  No test restores the access (unfence.5).  A node that
 *            sees a member's key disappear has all members test the device.
 * devices.5  A node that cannot acknowledge a fence request fails its own tests
 *            of disk devices at once.
 *
 *   DUE -our turn-> RUNS -ok, or failed again-> report if changed -> DUE, later
 *   RUNS -failed once-> DUE, shortly
 */

#include "config/conf_reservation.h"
#include "devices_internal.h"

#define RETRY_US UINT64_C(3000000)
#define TURN_US	 UINT64_C(15000000) /* longest turn of one member */
#define FENCE_US UINT64_C(30000000) /* retry after a fence had the device */
/* Retry after a failure; some devices lock out after too many failed logins. */
#define FAILED_US UINT64_C(600000000)

bool
devices_pairs(struct devices *d)
{
	const struct conf *c = d->conf;
	unsigned i, k, n = 0;

	for (i = 0; i < c->ndevices; i++)
		n += c->devices[i].ntargets;
	n = MIN(n, (unsigned)DEVICES_PAIRS_MAX);
	d->pairs = calloc(MAX(n, 1u), sizeof(*d->pairs));
	d->schedules = calloc(MAX(n, 1u), sizeof(*d->schedules));
	if (d->pairs == NULL || d->schedules == NULL)
		return false;
	for (i = 0; i < c->ndevices; i++) {
		for (k = 0; k < c->devices[i].ntargets && d->npairs < n; k++) {
			d->schedules[d->npairs].due = UINT64_MAX;
			d->pairs[d->npairs].device = (uint16_t)i;
			d->pairs[d->npairs++].target =
			    c->devices[i].targets[k].node;
		}
	}
	return true;
}

struct devices *
devices_new(const struct conf *conf, uint16_t self, uint64_t inc)
{
	struct devices *d = calloc(1, sizeof(*d));

	if (d == NULL)
		return NULL;
	d->conf = conf;
	d->self = self;
	d->inc = inc;
	d->next = UINT64_MAX;
	if (devices_pairs(d))
		return d;
	devices_free(d);
	return NULL;
}

void
devices_drop(struct devices *d)
{
	unsigned i;

	for (i = 0; i < CONF_NODES_MAX; i++)
		report_drop(d, i);
	for (i = 0; i < d->npairs; i++)
		result_clear(&d->schedules[i].r);
	free(d->pairs);
	free(d->schedules);
}

void
devices_free(struct devices *d)
{
	if (d == NULL)
		return;
	devices_drop(d);
	free(d);
}

bool
devices_pair_matches(const struct conf *conf, const struct pair *p,
    const char *arg)
{
	const struct conf_node *cn = conf_node(conf, p->target);

	return arg[0] == '\0' ||
	    strcmp(conf->devices[p->device].name, arg) == 0 ||
	    (cn != NULL && strcmp(cn->name, arg) == 0);
}

void
devices_wake_at(struct devices *d, uint64_t when)
{
	d->next = MIN(d->next, when);
}

/* Turns. */

/* This node's index in the view; *n is the number of members. */
static unsigned
get_own_index(const struct devices *d, unsigned *n)
{
	unsigned i;

	*n = MAX(d->view.n, 1u);
	for (i = 0; i < d->view.n; i++)
		if (d->view.members[i].node == d->self)
			return i;
	return 0;
}

/* Has this member yet to report a result for the pair's device? */
static bool
is_awaited(const struct devices *d, uint16_t node, unsigned first)
{
	int who = conf_node_index(d->conf, node);
	const struct result *r = who < 0 ? NULL : d->reported[who];
	unsigned i;

	/* The first version reports no results. */
	if (r == NULL)
		return false;
	for (i = first;
	     i < d->npairs && d->pairs[i].device == d->pairs[first].device; i++)
		if (r[i].heard < d->schedules[i].asked ||
		    (!r[i].known && d->conf->fence_test_us != 0))
			return true;
	return false;
}

static bool
is_our_turn(const struct devices *d, unsigned first, uint64_t now)
{
	const struct conf_device *dev =
	    &d->conf->devices[d->pairs[first].device];
	uint64_t since = d->began;
	uint64_t limit = MIN(dev->timeout_us + RETRY_US, TURN_US);
	unsigned i, n, me = get_own_index(d, &n);
	unsigned begin = d->pairs[first].device % n;

	if (!d->synced)
		return true;
	for (i = first;
	     i < d->npairs && d->pairs[i].device == d->pairs[first].device; i++)
		since = MAX(since, d->schedules[i].asked);
	for (i = 0; (begin + i) % n != me; i++)
		if (is_awaited(d, d->view.members[(begin + i) % n].node,
			first) &&
		    now < since + (i + 1) * limit)
			return false;
	return true;
}

/* The next time in this node's part of the interval. */
static uint64_t
next_time(const struct devices *d, uint64_t now)
{
	uint64_t every = d->conf->fence_test_us, at;
	unsigned n, me = get_own_index(d, &n);

	if (every == 0)
		return UINT64_MAX;
	at = d->began + every / n * (me + 1);
	if (at <= now + every / (2 * n))
		at += ((now + every / (2 * n) - at) / every + 1) * every;
	return at;
}

/* Tests. */

bool
devices_runs(const struct devices *d, unsigned pair)
{
	unsigned i;

	for (i = 0; i < DEVICES_AT_ONCE; i++)
		if (d->runs[i].req != 0 && d->runs[i].pair == pair)
			return true;
	return false;
}

static bool
device_runs(const struct devices *d, uint16_t device)
{
	unsigned i;

	for (i = 0; i < DEVICES_AT_ONCE; i++)
		if (d->runs[i].req != 0 &&
		    d->pairs[d->runs[i].pair].device == device)
			return true;
	return false;
}

static struct test_run *
free_run(struct devices *d)
{
	unsigned i;

	for (i = 0; i < DEVICES_AT_ONCE; i++)
		if (d->runs[i].req == 0)
			return &d->runs[i];
	return NULL;
}

void
devices_watchdogs(struct devices *d,
    uint64_t (*armed)(const void *, uint16_t, uint64_t), const void *arg)
{
	d->armed = armed;
	d->armed_arg = arg;
}

void
devices_write_access(struct devices *d, bool (*has)(const void *, unsigned),
    const void *arg)
{
	d->has_access = has;
	d->access_arg = arg;
}

/*
 * A watchdog is not queried: its member has announced that it is armed, or not.
 */
static void
test_watchdog(struct devices *d, uint32_t req, const struct view_member *m,
    struct bus *bus)
{
	bool armed = m != NULL && d->armed != NULL &&
	    d->armed(d->armed_arg, m->node, m->inc) != 0;

	devices_tested(d, req, armed,
	    armed	  ? PLUG_ON :
		m == NULL ? PLUG_BUSY :
			    PLUG_UNKNOWN,
	    "that node has not reported an armed watchdog: a new "
	    "device is armed when its daemon starts",
	    bus);
}

static bool
is_own_disk(const struct devices *d, const struct pair *p)
{
	return p->target == d->self &&
	    d->conf->devices[p->device].driver == DRIVER_DISK;
}

static bool
is_reservation(const struct devices *d, unsigned pair)
{
	return d->conf->devices[d->pairs[pair].device].driver ==
	    DRIVER_RESERVATION;
}

static const struct result *
find_access(const struct devices *d, uint16_t target)
{
	static const struct result none;

	if (conf_reservation(d->conf) != NULL)
		for (unsigned i = 0; i < d->npairs; i++)
			if (d->pairs[i].target == target &&
			    is_reservation(d, i))
				return &d->schedules[i].r;
	return &none;
}

enum fence_plug
devices_get_access(const struct devices *d, uint16_t target)
{
	return find_access(d, target)->plug;
}

bool
devices_know_loss(const struct devices *d)
{
	const struct result *r = find_access(d, d->self);

	return plug_shows_loss(r->plug, r->text == NULL ? "" : r->text);
}

void
devices_test_reservation(struct devices *d, struct bus *bus)
{
	for (unsigned i = 0; i < d->npairs; i++)
		if (is_reservation(d, i) && !devices_runs(d, i))
			d->schedules[i].due = MIN(d->schedules[i].due,
			    bus->now + DEVICES_FIRST_US);
	devices_wake_at(d, bus->now);
}

void
devices_compare_access(struct devices *d, enum fence_plug plug, struct bus *bus)
{
	const struct result *r = find_access(d, d->self);

	if (plug != (r->known ? r->plug : PLUG_ON))
		devices_test_reservation(d, bus);
}

/* devices.5 */
void
devices_cannot_ack(struct devices *d, const char *why, struct bus *bus)
{
	unsigned i;

	strlcpy(d->no_ack, why, sizeof(d->no_ack));
	for (i = 0; why[0] != '\0' && i < d->npairs; i++)
		if (is_own_disk(d, &d->pairs[i]))
			d->schedules[i].due = bus->now;
	devices_wake_at(d, bus->now);
}

static bool
has_registered(const struct devices *d, const struct pair *p)
{
	return d->has_access != NULL && d->has_access(d->access_arg, p->device);
}

static void
start_test(struct devices *d, struct test_run *run, unsigned pair,
    struct bus *bus)
{
	const struct pair *p = &d->pairs[pair];
	const struct view_member *m = view_find(&d->view, p->target);
	struct action *act;

	/* Fence requests use the lower numbers. */
	run->req = ++d->req | UINT32_C(1) << 31;
	if (p->target == d->self && has_registered(d, p) &&
	    conf_agent_reserves(&d->conf->devices[p->device]))
		run->req |= OWN_KEY_REQ;
	run->pair = pair;
	run->began = d->pos;
	run->inc = m == NULL ? 0 : m->inc;
	d->schedules[pair].due = UINT64_MAX;
	if (d->conf->devices[p->device].driver == DRIVER_WATCHDOG) {
		test_watchdog(d, run->req, m, bus);
		return;
	}
	if (is_own_disk(d, p) && d->no_ack[0] != '\0') {
		d->schedules[pair].failed_once =
		    true; /* a retry would not help */
		devices_tested(d, run->req, false, PLUG_UNKNOWN, d->no_ack,
		    bus);
		return;
	}
	act = actions_add(bus->out, ACT_FENCE_TEST, NULL, 0);
	act->req = run->req;
	act->code = FENCE_TEST;
	act->node = p->target;
	act->device = p->device;
	act->life = m == NULL ? 0 : m->inc;
	act->timeout_us = d->conf->devices[p->device].timeout_us;
}

static void
run_due_tests(struct devices *d, struct bus *bus)
{
	struct test_run *run;
	unsigned i, first = 0;
	bool turn = false;

	for (i = 0; i < d->npairs; i++) {
		if (i == 0 || d->pairs[i].device != d->pairs[first].device) {
			first = i;
			turn = is_our_turn(d, first, bus->now);
		}
		if (d->schedules[i].due > bus->now) {
			devices_wake_at(d, d->schedules[i].due);
			continue;
		}
		run = free_run(d);
		/* The end of a running test brings us here again. */
		if (run == NULL ||
		    device_runs(d, d->pairs[i].device)) /* devices.1 */
			continue;
		if (turn)
			start_test(d, run, i, bus);
		else
			devices_wake_at(d, bus->now + DEVICES_POLL_US);
	}
}

void
devices_timer(struct devices *d, struct bus *bus)
{
	if (bus->now < d->next)
		return;
	d->next = UINT64_MAX;
	run_due_tests(d, bus);
	devices_wake_at(d, test_cmd_poll(d, bus));
}

uint64_t
devices_deadline(const struct devices *d)
{
	return d->next;
}

/* devices.4.  Each node reports only its own key. */
static bool
lost_access(const struct devices *d, const struct pair *p)
{
	return p->target == d->self && d->synced && has_registered(d, p);
}

/*
 * Returns whether a test that has found a key missing, or has a finding about
 * this node's access, has passed.  A node that has not registered has no key.
 */
static bool
judge_access(struct devices *d, unsigned pair, enum fence_plug *plug,
    struct bus *bus)
{
	const struct schedule *schedule = &d->schedules[pair];
	const struct pair *p = &d->pairs[pair];

	if (!plug_lacks_key(*plug))
		return *plug >= PLUG_FORGETS;
	if (*plug == PLUG_CUT ? lost_access(d, p) : has_registered(d, p))
		return false;
	/* After a request, that member tests anyway. */
	if (*plug == PLUG_CUT && p->target != d->self && d->synced &&
	    schedule->r.plug != PLUG_UNKNOWN && !schedule->must_report &&
	    view_find(&d->view, p->target) != NULL)
		report_request_test(d->conf->devices[p->device].name, bus);
	*plug = PLUG_UNKNOWN;
	return true;
}

/* devices.3, for a test that has reported "off". */
static bool
has_wrong_plug(const struct devices *d, const struct test_run *run)
{
	const struct schedule *schedule = &d->schedules[run->pair];

	return schedule->off_inc == run->inc && !schedule->silent &&
	    view_has(&d->view, d->pairs[run->pair].target, run->inc);
}

void
devices_tested(struct devices *d, uint32_t req, bool ok, enum fence_plug plug,
    const char *text, struct bus *bus)
{
	/* Some devices report "off" for an outlet that does not exist. */
	static const char wrong[] =
	    "the device reports the node off, but the node runs: check its "
	    "port in cluster.yaml";
	static const char lost[] =
	    "its key is lost; perhaps all are, and then no node can be cut "
	    "off from the disks";
	bool cut = plug_lacks_key(plug);
	struct schedule *schedule;
	unsigned i;

	for (i = 0; i < DEVICES_AT_ONCE && d->runs[i].req != req; i++)
		;
	if (req == 0 || i == DEVICES_AT_ONCE)
		return;
	d->runs[i].req = 0;
	schedule = &d->schedules[d->runs[i].pair];
	devices_wake_at(d, bus->now);
	/* Requested again while it ran: only the next test counts. */
	if (schedule->due != UINT64_MAX)
		return;
	if (plug == PLUG_OFF && d->synced && /* devices.3 */
	    view_find(&d->view, d->pairs[d->runs[i].pair].target) != NULL) {
		if (!has_wrong_plug(d, &d->runs[i])) {
			schedule->off_inc = d->runs[i].inc;
			schedule->due =
			    bus->now + RETRY_US + d->conf->failure_timeout_us;
			return;
		}
		text = ok ? wrong : text;
		ok = false;
		schedule->failed_once = true;
	} else {
		schedule->off_inc = 0;
		/* In a report, a failure with "off" means a wrong plug. */
		plug = !ok && plug == PLUG_OFF ? PLUG_UNKNOWN : plug;
	}
	if (plug == PLUG_BUSY) {
		schedule->due = bus->now + FENCE_US;
		return;
	}
	if (ok && plug >= PLUG_CUT) {
		text = plug == PLUG_CUT ? lost : text;
		ok = judge_access(d, d->runs[i].pair, &plug, bus);
	}
	if (!ok && !schedule->failed_once) { /* devices.2 */
		schedule->failed_once = true;
		schedule->due = bus->now + RETRY_US;
		return;
	}
	schedule->failed_once = false;
	schedule->due = next_time(d, bus->now);
	/* A node without a key may register soon; a fence needs to see that. */
	if ((!ok || cut) && schedule->due != UINT64_MAX)
		schedule->due = MIN(schedule->due, bus->now + FAILED_US);
	schedule->began = d->runs[i].began;
	result_set(&schedule->r, ok, plug, bus->now, text);
	report_result(d, d->runs[i].pair, bus);
}

/* Views. */

static void
new_view(struct devices *d, const struct view *view)
{
	unsigned i;

	d->synced = false;
	for (i = 0; i < view->n; i++)
		d->has_joiners |= !view_has(&d->view, view->members[i].node,
		    view->members[i].inc);
	for (i = 0; i < d->conf->nnodes; i++) {
		const struct view_member *was =
		    view_find(&d->view, d->conf->nodes[i].id);

		if (was == NULL || !view_has(view, was->node, was->inc))
			report_drop(d, i);
	}
	for (i = 0; i < d->npairs; i++) {
		d->schedules[i].must_report |= d->schedules[i].sent;
		d->schedules[i].sent = false;
	}
	d->view = *view;
}

void
devices_plan(struct devices *d, struct bus *bus)
{
	struct schedule *schedule;
	unsigned i;

	d->began = bus->now;
	for (i = 0; i < d->npairs; i++) {
		schedule = &d->schedules[i];
		report_result(d, i, bus);
		if (d->conf->fence_test_us == 0 || devices_runs(d, i))
			continue;
		if (!schedule->r.known && schedule->due == UINT64_MAX)
			schedule->due = bus->now + DEVICES_FIRST_US;
		else if (schedule->due != UINT64_MAX)
			schedule->due =
			    MIN(schedule->due, next_time(d, bus->now));
	}
	devices_wake_at(d, bus->now);
}

static void
handle_synced(struct devices *d, struct bus *bus)
{
	d->synced = true;
	if (d->has_joiners)
		report_all(d, bus);
	d->has_joiners = false;
	devices_plan(d, bus);
}

void
devices_note(struct devices *d, const struct note *note, struct bus *bus)
{
	switch (note->type) {
	case NOTE_VIEW:
		new_view(d, note->view);
		break;
	case NOTE_PEER_HEARD:
		for (unsigned i = 0;
		     note->peer_heard.from == HEARD_PEER && i < d->npairs; i++)
			if (d->pairs[i].target == note->node)
				d->schedules[i].silent =
				    !note->peer_heard.heard;
		break;
	case NOTE_WEDGE:
		d->synced = false;
		break;
	case NOTE_SYNCED:
		if (d->view.primary && note->synced.epoch == d->view.epoch)
			handle_synced(d, bus);
		break;
	case NOTE_ORDERED:
		report_ordered(d, note, bus);
		break;
	case NOTE_REQUEST:
		test_cmd_request(d, note, bus);
		break;
	case NOTE_CLIENT_GONE:
		test_cmd_client_gone(d, note->client);
		break;
	default:
		break;
	}
}

void
devices_check(const struct devices *d)
{
	unsigned i, j;

	ASSERT(d->npairs <= DEVICES_PAIRS_MAX);
	ASSERT(d->nwaiters <= DEVICES_WAITERS);
	for (i = 0; i < DEVICES_AT_ONCE; i++) /* devices.1 */
		for (j = 0; j < i; j++)
			ASSERT(d->runs[i].req == 0 || d->runs[j].req == 0 ||
			    d->pairs[d->runs[i].pair].device !=
				d->pairs[d->runs[j].pair].device);
}

/* Reports. */

bool
plug_lacks_key(enum fence_plug p)
{
	return p == PLUG_CUT || p == PLUG_REFUSED || p == PLUG_PATH;
}

bool
plug_shows_loss(enum fence_plug p, const char *text)
{
	return p == PLUG_CUT || strstr(text, RESERVE_MISSING) != NULL;
}

const char *
plug_name(enum fence_plug p)
{
	static const char *const names[] = { "unknown", "on", "off" };

	if (p > PLUG_CUT)
		p = PLUG_ON;
	return (unsigned)p < NITEMS(names) ? names[p] : names[0];
}

/*
 * Other nodes report only changes, so their last test is at most a little more
 * than one interval old.
 */
static uint64_t
get_earliest_test_time(const struct devices *d, const struct result *r,
    uint64_t now)
{
	uint64_t most = d->conf->fence_test_us / 4 * 5;

	return most == 0 || now < most ? r->when : MAX(r->when, now - most);
}

bool
devices_get(const struct devices *d, unsigned who, unsigned pair, uint64_t now,
    struct device_test *t)
{
	const struct result *r;

	memset(t, 0, sizeof(*t));
	t->by = d->conf->nodes[who].id;
	if (pair >= d->npairs || (t->by != d->self && d->reported[who] == NULL))
		return false;
	r = t->by == d->self ? &d->schedules[pair].r : &d->reported[who][pair];
	t->device = d->pairs[pair].device;
	t->target = d->pairs[pair].target;
	t->known = r->known;
	t->ok = r->ok;
	t->plug = r->plug;
	t->when = t->by == d->self || !r->known ?
	    r->when :
	    get_earliest_test_time(d, r, now);
	t->text = r->text == NULL ? "" : r->text;
	return true;
}

bool
devices_broken(const struct devices *d, uint64_t now, struct device_test *t)
{
	const struct result *reported;
	unsigned who, i;

	for (who = 0; who < d->conf->nnodes; who++) {
		reported = d->reported[who];
		for (i = 0; reported != NULL && i < d->npairs; i++)
			if (reported[i].known && !reported[i].ok &&
			    devices_get(d, who, i, now, t) && !t->ok)
				return true;
	}
	return false;
}

bool
devices_match(const struct conf *conf, const struct device_test *t,
    const char *arg)
{
	const struct pair p = { t->device, t->target };

	return devices_pair_matches(conf, &p, arg);
}
