/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves runner.13 in virtual time: where guests and units start after a power
 * cut, if hosts and array return with random delays, and that the wait for a
 * preferred node delays no failover.  Each host is preferred by one guest and
 * one unit.  ROUNDS in the environment sets the number of outages of a case.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <stdio.h>
#include <unistd.h>

#include "regress/rig/seed.h"
#include "regress/rig/services/farm.h"
#include "regress/rig/services/farm_operator.h"

#define GUEST(name, nodes)                                                     \
	name ": {guest: /srv/data/" name ".xml, volumes: [data], "             \
	     "failover: reservation, nodes: [" nodes "]}, "
#define UNIT(name, nodes)                                                      \
	name ": {unit: " name ", volumes: [data], nodes: [" nodes "]}, "
#define BOTH(name, nodes) GUEST("g" name, nodes) UNIT("u" name, nodes)
#define OF_ALPHA	  BOTH("a", "alpha, beta, gamma")
#define OF_TWO		  BOTH("a", "alpha, beta") BOTH("b", "beta, alpha")
#define OF_THREE                                                               \
	OF_ALPHA BOTH("b", "beta, gamma, alpha") BOTH("c", "gamma, alpha, beta")

#define WAIT_US	 (30 * SECOND)
#define START_US (2 * SECOND) /* of a runner, or of a service */
#define DISKS_US (15 * SECOND)
/* One pause of the registration and one of the mount, and their work. */
#define MOUNT_US (12 * SECOND)

/* The exit status of a round; 1 is a failure. */
enum result {
	RESULT_PREFERRED = 2,
	RESULT_DISPLACED,
	RESULT_CROWDED,
	RESULTS
};

struct cell {
	unsigned hosts, quorum;
	uint64_t hosts_us; /* so far apart */
};

static struct machine *const third = &farm.machines[GAMMA];

static uint64_t
draw_time(uint64_t us)
{
	return draw_below((unsigned)(us / MS) + 1) * MS;
}

static unsigned
find_host(unsigned service)
{
	unsigned i = 0;

	while (i < MACHINES && !(farm.machines[i].on && runs_on(service, i)))
		i++;
	return i;
}

static unsigned
count_on(unsigned host)
{
	unsigned n = 0;

	for (unsigned i = 0; i < farm.conf->nservices; i++)
		n += find_host(i) == host;
	return n;
}

static void
set_mounted(struct machine *m, bool mounted)
{
	m->orders.mounted = mounted ? UINT64_MAX : 0;
	farm_wake(m);
}

/* The model's fence of the host is complete at once. */
static void
switch_off(struct machine *m)
{
	farm_power_off(m);
	cluster_free_locks(m);
	set_mounted(m, false);
	m->preempt_at = 0;
}

static void
begin_hosts(const char *services, unsigned hosts)
{
	farm.reserves = true;
	farm_begin(services);
	if (hosts < MACHINES)
		switch_off(third);
	SOON(count_on(NOWHERE) == 0);
}

static void
cut_power(void)
{
	EACH_MACHINE(m)
	switch_off(m);
	memset(farm.keys, 0, sizeof(farm.keys));
}

static void
boot_host(struct machine *host, unsigned quorum)
{
	unsigned members = 0;

	farm_boot(host);
	EACH_MACHINE(m)
	members += m->member;
	EACH_MACHINE(m)
	m->isolated = m->member && members < quorum;
}

static uint64_t
find_quorum_time(const struct cell *c, const uint64_t *boots)
{
	uint64_t at = UINT64_MAX;

	for (unsigned i = 0; i < c->hosts; i++) {
		unsigned members = 0;

		for (unsigned k = 0; k < c->hosts; k++)
			members += boots[k] <= boots[i];
		if (members >= c->quorum)
			at = MIN(at, boots[i]);
	}
	return at;
}

/*
 * The plan promises the preferred host, since the cluster waits for all hosts.
 * Without wait_for_all, that host must be a member at the first mount.
 * The services are sorted by their names.
 */
static enum result
judge_places(const struct cell *c, const uint64_t *boots, uint64_t first)
{
	enum result result = RESULT_PREFERRED;

	for (unsigned i = 0; i < farm.conf->nservices; i++) {
		const unsigned host = find_host(i), preferred = i % c->hosts;

		REQUIRE(host != NOWHERE);
		if (host == preferred)
			continue;
		REQUIRE(c->quorum < c->hosts);
		REQUIRE(boots[preferred] + START_US > first);
		result = count_on(host) == 2 * c->hosts ? RESULT_CROWDED :
							  RESULT_DISPLACED;
	}
	return result;
}

static enum result
suffer_outage(const struct cell *c)
{
	uint64_t boots[MACHINES] = { 0 }, mounts[MACHINES] = { 0 };
	uint64_t array, first = UINT64_MAX, last = 0;

	begin_hosts(c->hosts == MACHINES ? OF_THREE : OF_TWO, c->hosts);
	cut_power();
	array = farm.now + draw_time(5 * MINUTE);
	for (unsigned i = 0; i < c->hosts; i++)
		boots[i] = farm.now + draw_time(c->hosts_us);
	for (unsigned i = 0; i < c->hosts; i++) {
		const uint64_t disk = array + draw_time(DISKS_US);
		const uint64_t quorum = find_quorum_time(c, boots);

		mounts[i] =
		    MAX(MAX(boots[i], quorum), disk) + draw_time(MOUNT_US);
		first = MIN(first, mounts[i]);
		last = MAX(last, mounts[i]);
	}
	while (farm.now < last + WAIT_US) {
		for (unsigned i = 0; i < c->hosts; i++) {
			struct machine *m = &farm.machines[i];

			if (!m->on && farm.now >= boots[i])
				boot_host(m, c->quorum);
			if (m->orders.mounted == 0 && farm.now >= mounts[i])
				set_mounted(m, true);
		}
		farm_run(250 * MS);
		if (farm.now > first + WAIT_US + 2 * START_US)
			REQUIRE(count_on(NOWHERE) == 0);
	}
	return judge_places(c, boots, first);
}

static void
try_cell(struct cell c)
{
	const char *text = getenv("ROUNDS");
	const unsigned rounds =
	    text != NULL ? (unsigned)strtoul(text, NULL, 10) : 2;
	unsigned counts[RESULTS] = { 0 };
	int status;
	pid_t pid;

	for (unsigned i = 0; i < rounds; i++) {
		ATF_REQUIRE((pid = fork()) != -1);
		if (pid == 0) {
			farm.disturbed = true; /* a failure ends this process */
			seed_random(i);
			_exit((int)suffer_outage(&c));
		}
		ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
		ATF_REQUIRE_MSG(WIFEXITED(status) &&
			WEXITSTATUS(status) >= RESULT_PREFERRED &&
			WEXITSTATUS(status) < RESULTS,
		    "round %u has the status %#x", i, status);
		counts[WEXITSTATUS(status)]++;
	}
	printf("hosts %u s apart: %u as preferred, %u partly, %u on one host\n",
	    (unsigned)(c.hosts_us / SECOND), counts[RESULT_PREFERRED],
	    counts[RESULT_DISPLACED], counts[RESULT_CROWDED]);
}

static void
try_cluster(unsigned hosts)
{
	try_cell((struct cell){ hosts, hosts, 0 });
	try_cell((struct cell){ hosts, hosts, 2 * MINUTE });
}

CASE(three_nodes)
{
	try_cluster(3);
}

/* With a witness or a quorum disk too, the first quorum needs both hosts. */
CASE(pair)
{
	try_cluster(2);
}

CASE(without_wait_for_all)
{
	try_cell((struct cell){ 3, 2, 2 * MINUTE });
	try_cell((struct cell){ 2, 1, 2 * MINUTE });
}

/* The array is five minutes late, and beta mounts first. */
static void
mount_beta_first(void)
{
	begin_hosts(OF_ALPHA, MACHINES);
	cut_power();
	EACH_MACHINE(m)
	farm_boot(m);
	farm_run(5 * MINUTE);
	set_mounted(beta, true);
	farm_run(DISKS_US + MOUNT_US);
	REQUIRE(count_on(NOWHERE) == 2);
}

CASE(late_array)
{
	mount_beta_first();
	set_mounted(alpha, true);
	AWAIT(START_US, count_on(ALPHA) == 2);
}

CASE(failed_mount)
{
	mount_beta_first();
	AWAIT(WAIT_US - DISKS_US - MOUNT_US + START_US, count_on(BETA) == 2);
}

/* alpha never mounts, and gamma mounts just before the failover. */
static void
fail_over_to_third(void)
{
	AWAIT(WAIT_US + START_US, count_on(BETA) == farm.conf->nservices);
	farm_run(WAIT_US);
	set_mounted(third, true);
	farm_run(START_US);
	switch_off(beta);
	AWAIT(START_US, count_on(GAMMA) == farm.conf->nservices);
}

static void
begin_on_beta(const char *services)
{
	farm.reserves = true;
	farm_begin(services);
	set_mounted(alpha, false);
	set_mounted(third, false);
}

CASE(mounted_by_hand)
{
	begin_on_beta(OF_ALPHA);
	fail_over_to_third();
}

CASE(added_later)
{
	begin_on_beta(OF_ALPHA);
	farm_reload(GUEST("ga", "alpha, beta, gamma"));
	farm_run(5 * MINUTE);
	farm_reload(OF_ALPHA);
	fail_over_to_third();
}

/* No spare has the volume when the holder is lost. */
CASE(mounted_after_loss)
{
	begin_on_beta(OF_ALPHA);
	AWAIT(WAIT_US + START_US, count_on(BETA) == 2);
	switch_off(beta);
	farm_run(MINUTE);
	set_mounted(third, true);
	AWAIT(START_US, count_on(GAMMA) == 2);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, three_nodes);
	ATF_TP_ADD_TC(tp, pair);
	ATF_TP_ADD_TC(tp, without_wait_for_all);
	ATF_TP_ADD_TC(tp, late_array);
	ATF_TP_ADD_TC(tp, failed_mount);
	ATF_TP_ADD_TC(tp, mounted_by_hand);
	ATF_TP_ADD_TC(tp, added_later);
	ATF_TP_ADD_TC(tp, mounted_after_loss);
	return atf_no_error();
}
