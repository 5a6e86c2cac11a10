/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A unit or address gets or loses its guard only while it is in use nowhere.
 * Entries that have not changed refuse nothing.
 */

#include <stdio.h>

#include "base/loop.h"
#include "service_files.h"
#include "service_guest.h"
#include "service_net.h"
#include "service_program.h"
#include "service_release.h"
#include "service_reload.h"
#include "service_unit.h"

#define WARNINGS_LEN (SERVICE_TEXT - sizeof("; and 999 more"))
#define GUESTS_US    UINT64_C(8000000)

static uint64_t
sum_revisions(const struct conf *c)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < c->nservices; i++)
		sum += conf_service_revision(c, &c->services[i]);
	return sum;
}

bool
services_are_same(const struct conf *a, const struct conf *b)
{
	return sum_revisions(a) == sum_revisions(b);
}

uint64_t
services_get_revision(const struct conf *c)
{
	uint64_t sum = sum_revisions(c);

	for (unsigned i = 0; i < c->nnodes && c->nservices > 0; i++)
		sum = sum * 65537 + c->nodes[i].id;
	return sum;
}

/* Returns the first unit of the set that no service of c has, or NULL. */
static const char *
find_foreign_unit(const struct conf_service *s, uint32_t set,
    const struct conf *c)
{
	for (unsigned i = 0; i < s->nunits; i++) {
		bool known = (set >> i & 1) == 0;

		for (unsigned k = 0; k < c->nservices; k++)
			known |=
			    conf_service_has_unit(&c->services[k], s->units[i]);
		if (!known)
			return s->units[i];
	}
	return NULL;
}

static bool
is_held(const char *name)
{
	static struct service_list l;

	l.n = 0;
	return !service_read_held(&l) || service_is_listed(&l, name);
}

static void
judge_removal(const struct conf_service *s, const struct conf *now,
    const char *statedir, bool has_units, char *text)
{
	struct units_probe p = { .state = UNITS_UNKNOWN };
	struct service_wish wish;
	const char *unit;

	if (!service_read_wish(statedir, s->name, &wish) ||
	    wish.verb != WISH_STOP || (has_units && is_held(s->name))) {
		SAY(text,
		    "a removal, or another unit, address, interface or failover, needs a stop: first "
		    "type  service %s stop",
		    s->name);
		return;
	}
	if (has_units)
		units_probe(s, &p);
	if ((unit = find_foreign_unit(s, p.enabled, now)) != NULL)
		SAY(text,
		    "without its guard, %.50s would start at each boot: first "
		    "type  systemctl mask %.50s",
		    unit, unit);
}

/* This node would release the service, and so end the operator's work. */
static void
judge_eviction(const struct conf_service *s, const char *statedir, char *text)
{
	struct service_wish wish;

	if (service_read_wish(statedir, s->name, &wish) &&
	    wish.pause == PAUSE_HOLD && is_held(s->name))
		SAY(text,
		    "an operator holds it on a node that it would have to "
		    "leave: first type  service %s resume",
		    s->name);
}

/* An address that is in force keeps its length, or its service would end. */
static void
judge_prefixes(const struct conf_service *s, const struct conf_service *was,
    const struct net_survey *net, char *text)
{
	for (unsigned i = 0; i < s->naddresses; i++)
		if (net->own_prefix[i] != 0 &&
		    (was == NULL || i >= was->naddresses ||
			strcmp(was->addresses[i], s->addresses[i]) != 0))
			SAY(text,
			    "the machine's own address in that network has another "
			    "length: write %.*s/%u, or add the key interface",
			    (int)strcspn(s->addresses[i], "/"), s->addresses[i],
			    net->own_prefix[i]);
}

/* The answer has room for few warnings.  The disabled units come first. */
struct warnings {
	char disabled[WARNINGS_LEN], others[WARNINGS_LEN];
	unsigned nothers, omitted;
};

static void
add_warning(struct warnings *w, const char *name, const char *text)
{
	char line[2 * SERVICE_TEXT];

	(void)snprintf(line, sizeof(line), "%sservices.%s: %s",
	    w->nothers > 0 ? "; " : "", name, text);
	if (w->nothers == 0 ||
	    strlen(w->others) + strlen(line) < WARNINGS_LEN) {
		(void)strlcat(w->others, line, WARNINGS_LEN);
		w->nothers++;
	} else
		w->omitted++;
}

static void
add_disabled(struct warnings *w, const char *name, const char *unit)
{
	const size_t len = strlen(w->disabled);

	if (len == 0)
		(void)snprintf(w->disabled, WARNINGS_LEN,
		    "services.%.32s: an upgrade may not restart a disabled unit: "
		    "type on each node  systemctl enable %.60s",
		    name, unit);
	else if (len + 1 + strlen(unit) < WARNINGS_LEN) {
		(void)strlcat(w->disabled, " ", WARNINGS_LEN);
		(void)strlcat(w->disabled, unit, WARNINGS_LEN);
	} else
		w->omitted++;
}

static void
join_warnings(const struct warnings *w, char *text, size_t size)
{
	const bool both = w->disabled[0] != '\0' && w->nothers > 0;
	const bool fits =
	    !both || strlen(w->disabled) + strlen(w->others) + 2 < WARNINGS_LEN;
	const unsigned omitted = w->omitted + (fits ? 0 : w->nothers);
	char more[32] = "";

	if (omitted > 0)
		(void)snprintf(more, sizeof(more), "; and %u more", omitted);
	(void)snprintf(text, size, "%s%s%s%s", w->disabled,
	    both && fits ? "; " : "", fits ? w->others : "", more);
}

static void
collect_warnings(const struct conf_service *s, const struct units_probe *p,
    struct warnings *warning)
{
	char text[SERVICE_TEXT];

	if (p->distrust[0] != '\0')
		add_warning(warning, s->name, p->distrust);
	if (p->slow[0] != '\0' && s->stop_us == CONF_STOP_US) {
		SAY(text,
		    "%.60s allows a longer stop, but is killed after 90s: "
		    "set stop_timeout",
		    p->slow);
		add_warning(warning, s->name, text);
	}
	for (unsigned i = 0; i < s->nunits; i++)
		if ((p->disabled >> i & 1) != 0)
			add_disabled(warning, s->name, s->units[i]);
}

static bool
has_same_paths(const struct conf_service *was, const struct conf_service *s)
{
	for (unsigned i = 0; i < was->nvolumes; i++)
		if (!conf_service_has_volume(s, was->volumes[i]))
			return false;
	return strcmp(was->guest, s->guest) == 0;
}

/*
 * A node in standby cannot read the XML.  The members wait only 20 seconds for
 * this process, so it leaves the last of many guests to the runner's tests.
 */
static void
judge_guest(const struct conf *c, const struct conf_service *s, char *obstacle)
{
	static uint64_t spent_us;
	const uint64_t began = clock_boot_us();
	char why[SERVICE_TEXT];
	enum guest_status status;
	uint64_t mib;

	if (spent_us >= GUESTS_US)
		return;
	status =
	    guest_examine(c, s, GUEST_STOPPED, GUESTS_US - spent_us, why, &mib);
	spent_us += clock_boot_us() - began;
	if (!guest_is_ready(status) && status != GUEST_UNMOUNTED &&
	    status != GUEST_UNKNOWN)
		SAY(obstacle, "%s", why);
}

/* A node that may not run the service must only be free of it. */
static void
judge_entry(const struct conf_service *s, const struct conf *old,
    const struct conf *now, bool may_run, const char *machine, char *text,
    struct warnings *warning)
{
	const struct conf_service *was = conf_service_byname(old, s->name);
	struct units_probe p = { .state = UNITS_ACTIVE };
	struct conf_service probed = *s;
	struct net_survey net;
	const char *unit;

	/* The guards in force still have the earlier order. */
	probed.ordered = s->ordered && (was == NULL || !was->ordered);
	if (machine == NULL)
		units_probe(&probed, &p);
	if (may_run) {
		programs_examine(s, p.obstacle, p.distrust);
		collect_warnings(s, &p, warning);
	}
	if (may_run && machine == NULL && conf_service_is_guest(s) &&
	    (was == NULL || !has_same_paths(was, s) ||
		s->failover > was->failover))
		judge_guest(now, s, p.obstacle);
	net_survey(now, s, &net);
	if (may_run && machine != NULL)
		SAY(text, "%s", machine);
	else if (p.obstacle[0] != '\0' && (may_run || p.state == UNITS_UNKNOWN))
		SAY(text, "%s", p.obstacle);
	else if ((unit = find_foreign_unit(s, p.running, old)) != NULL)
		SAY(text, "%.60s is active: first type  systemctl stop %.60s",
		    unit, unit);
	else if (net.present[0] != '\0' &&
	    (was == NULL || !conf_service_has_address(was, net.present)))
		SAY(text,
		    "the machine already has %s: remove it, or choose another "
		    "address",
		    net.present);
	else if (may_run) {
		SAY(text, "%s", net.outside);
		judge_prefixes(s, was, &net, text);
	}
}

bool
services_may_change(const struct conf *old, const struct conf *now,
    uint16_t self, const char *rundir, const char *statedir, char *why,
    size_t size)
{
	const char *machine = service_check_machine(rundir), *name = "";
	const struct conf_service *s, *other;
	char text[SERVICE_TEXT] = "";
	struct warnings warning = { .omitted = 0 };

	for (unsigned i = 0; text[0] == '\0' && i < old->nservices; i++) {
		s = &old->services[i];
		other = conf_service_byname(now, name = s->name);
		if (other == NULL || !conf_service_same_parts(s, other))
			judge_removal(s, now, statedir, machine == NULL, text);
		else if (machine == NULL &&
		    conf_service_rank(now, other, self) == 0)
			judge_eviction(s, statedir, text);
	}
	for (unsigned i = 0; text[0] == '\0' && i < now->nservices; i++) {
		s = &now->services[i];
		other = conf_service_byname(old, name = s->name);
		if (other == NULL ||
		    conf_service_revision(old, other) !=
			conf_service_revision(now, s))
			judge_entry(s, old, now,
			    conf_service_rank(now, s, self) != 0, machine, text,
			    &warning);
	}
	if (text[0] != '\0')
		(void)snprintf(why, size, "services.%s: %s", name, text);
	else
		join_warnings(&warning, why, size);
	return text[0] == '\0';
}
