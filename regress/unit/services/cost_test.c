/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the cost of each key of a service is true.  The key changes under
 * a running unit or guest, and the real check and runner
 * decide what happens.  A key without a row fails the test.
 * net/admin/preview_test does the same for all other keys.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf_field.h"
#include "core/common/event.h"
#include "regress/rig/services/farm.h"
#include "regress/rig/services/farm_operator.h"
#include "reload/reload.h"
#include "services/service_reload.h"

#define UNIT(keys)  "db: {unit: db, address: 10.0.0.50/24, " keys "}"
#define XML(name)   "db: {guest: /srv/data/" name ".xml, "
#define GUEST(keys) XML("a") "volumes: data, nodes: [alpha, beta], " keys "}"

/* Only data is mounted. */
static const struct row {
	const char *from, *to;
} rows[] = {
	{ UNIT(""), "db: {unit: other, address: 10.0.0.50/24}" },
	{ UNIT(""), "db: {unit: db, address: 10.0.0.51/24}" },
	{ UNIT(""), "db: {unit: db}" },
	{ UNIT(""), UNIT("interface: eth0") },
	{ UNIT(""), UNIT("volumes: logs") },
	{ UNIT("volumes: data"), UNIT("") },
	{ UNIT(""), UNIT("nodes: [beta, gamma]") },
	{ UNIT("nodes: [alpha, beta]"), UNIT("nodes: [beta, gamma]") },
	{ UNIT("nodes: [alpha, beta]"), UNIT("nodes: [beta, alpha]") },
	{ UNIT("nodes: [alpha]"), UNIT("") },
	{ UNIT(""), UNIT("check: [/bin/true]") },
	{ UNIT("check: [/bin/true]"), UNIT("") },
	{ UNIT("check: [/bin/true]"),
	    UNIT("check: [/bin/true], check_user: nobody") },
	{ UNIT(""), UNIT("check_interval: 5s") },
	{ UNIT(""), UNIT("start_timeout: 1s") },
	{ UNIT(""), UNIT("stop_timeout: 1s") },
	{ UNIT(""), UNIT("ready: [/bin/true]") },
	{ UNIT(""), UNIT("ordered: true") },
	{ UNIT("ordered: true"), UNIT("") },
	{ UNIT(""), UNIT("on_stuck: fence") },
	{ UNIT(""), "" },
	{ "db: {address: 10.0.0.50/24}", "" },
	{ GUEST(""), XML("b") "volumes: data, nodes: [alpha, beta]}" },
	{ GUEST(""), XML("a") "volumes: [data, logs]}" },
	{ GUEST(""), "db: {unit: db, volumes: data}" },
	{ GUEST(""), XML("a") "volumes: data, nodes: [beta, gamma]}" },
	{ GUEST(""), GUEST("migrate_timeout: 5s") },
	{ GUEST(""), GUEST("stop_timeout: 5s") },
	{ GUEST(""), GUEST("failover: reservation") },
	{ GUEST("failover: reservation"), GUEST("") },
	{ GUEST(""), "" },
};

enum outcome {
	GOES_ON,
	STOPS,
	IS_REFUSED
};

static const struct conf *old, *new;
static enum outcome predicted;
static uint64_t changed; /* by index in conf_service_fields */
static bool accepted;

static void
note_change(void *arg, const struct conf_change *c)
{
	const char *cost =
	    reload_cost_text(reload_cost(old, new, RELOAD_TOGETHER, c));

	printf("%s: %s\n", c->path, cost);
	if (strstr(cost, "stop the service first") != NULL)
		predicted = IS_REFUSED;
	else if (strstr(cost, "service stops") != NULL)
		predicted = MAX(predicted, STOPS);
	for (unsigned i = 0; conf_service_fields[i].name != NULL; i++)
		if (strcmp(strrchr(c->path, '.') + 1,
			conf_service_fields[i].name) == 0)
			changed |= UINT64_C(1) << i;
}

static void
predict(const struct row *r)
{
	old = farm_parse(r->from);
	new = farm_parse(r->to);
	predicted = GOES_ON;
	REQUIRE(conf_diff(old, new, note_change, NULL));
}

static void
judge_file(void)
{
	char why[SERVICE_TEXT];

	accepted = services_may_change(old, new, ALPHA + 1, RUN_DIR, STATE_DIR,
	    why, sizeof(why));
	printf("%s\n", why);
	REQUIRE(accepted || strstr(why, "type  service db stop") != NULL);
}

static bool
has_all_parts(void)
{
	const struct conf_service *s = &old->services[DB];

	return (s->nunits == 0 || farm_has_work(alpha, DB)) &&
	    (s->naddresses == 0 || alpha->addresses[DB]) &&
	    (s->guest[0] == '\0' || alpha->qemus[DB].state == QEMU_RUNS);
}

static enum outcome
reload_services(const struct row *r)
{
	unsigned runs;

	farm_begin(r->from);
	SOON(is_in(DB, ALPHA, SERVICE_RUNNING) && has_all_parts());
	runs = db->runs;
	farm_call(alpha, judge_file);
	if (!accepted)
		return IS_REFUSED;
	farm_reload(r->to);
	EACH_MACHINE(m)
	if (conf_service_has_volume(&new->services[DB], "logs"))
		m->orders.mounted = 0;
	for (unsigned i = 0; i < 700; i++) {
		farm_run(100 * MS);
		if (!has_all_parts() || db->runs != runs)
			return STOPS;
	}
	return GOES_ON;
}

CASE(each_key)
{
	int status;
	pid_t pid;

	for (const struct row *r = rows; r < rows + NITEMS(rows); r++) {
		predict(r);
		ATF_REQUIRE(fflush(stdout) == 0 && (pid = fork()) != -1);
		if (pid == 0) {
			/* A failure of the farm then ends only this process. */
			farm.disturbed = true;
			status = 10 + (int)reload_services(r);
			(void)fflush(stdout);
			_exit(status);
		}
		ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
		ATF_CHECK_MSG(WEXITSTATUS(status) - 10 == (int)predicted,
		    "%s -> %s: outcome %d, but the cost means %d", r->from,
		    r->to, WEXITSTATUS(status) - 10, (int)predicted);
	}
	for (unsigned i = 1; conf_service_fields[i].name != NULL; i++)
		ATF_CHECK_MSG((changed >> i & 1) != 0, "no row changes %s",
		    conf_service_fields[i].name);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, each_key);
	return atf_no_error();
}
