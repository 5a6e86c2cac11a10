/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the table "Outages" of clusterd-setup(8) for guests and units, with
 * random delays in virtual time; return_test has the power cut.  The world
 * "stagger" proves which nodes keep their quorum and their keys, and this test
 * assumes that.  Each host is preferred by one guest, and by one unit with an
 * address.  ROUNDS in the environment sets the number of rounds of a cell.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <unistd.h>

#include "regress/rig/seed.h"
#include "regress/rig/services/farm.h"
#include "regress/rig/services/farm_operator.h"

#define BOTH(n, nodes)                                                         \
	"g" n ": {guest: /srv/data/" n ".xml, volumes: [data], "               \
	"failover: reservation, nodes: [" nodes "]}, "                         \
	"u" n ": {unit: u" n ", address: 10.0.0.5" n "/24, volumes: [data], "  \
	"nodes: [" nodes "]}, "
#define OF_TWO BOTH("1", "alpha, beta") BOTH("2", "beta, alpha")
#define OF_THREE                                                               \
	BOTH("1", "alpha, beta, gamma")                                        \
	BOTH("2", "beta, gamma, alpha") BOTH("3", "gamma, alpha, beta")

#define ARRAY_US (5 * MINUTE)
#define DISKS_US (15 * SECOND)
#define FENCE_US (5 * SECOND) /* the array's wait */
#define START_US (3 * SECOND) /* of a service */
#define EACH_HOST(m)                                                           \
	EACH_MACHINE(m)                                                        \
	if ((m) < farm.machines + hosts)

enum cluster {
	THREE,
	TWO_NODE,
	WITNESS,
	DISK,
	CLUSTERS
};

static enum cluster cluster;
static unsigned hosts;
static uint64_t timeout;

static uint64_t
draw_time(uint64_t us)
{
	return draw_below((unsigned)(us / MS) + 1) * MS;
}

/* The services are sorted by their names. */
static unsigned
get_guest(const struct machine *m)
{
	return (unsigned)(m - farm.machines);
}

static unsigned
get_unit(const struct machine *m)
{
	return hosts + get_guest(m);
}

static bool
runs_in_cluster(unsigned service)
{
	EACH_HOST(m)
	if (!m->lost && runs_on(service, get_guest(m)) &&
	    !m->qemus[service].is_frozen)
		return true;
	return false;
}

static unsigned
count_runs(unsigned unit)
{
	unsigned n = 0;

	EACH_HOST(m)
	EACH_UNIT(u, m)
	n += u->service == unit && !u->is_target ? u->runs : 0;
	return n;
}

static bool
is_untouched(const struct machine *m)
{
	return farm.guests[get_guest(m)].boots == 1 &&
	    m->qemus[get_guest(m)].state == QEMU_RUNS &&
	    count_runs(get_unit(m)) == 1 && m->addresses[get_unit(m)] &&
	    farm_has_work(m, get_unit(m));
}

/* The victim may be NULL. */
static void
check_cost(const struct machine *victim)
{
	farm_run(MINUTE);
	EACH_HOST(m)
	{
		REQUIRE(m == victim || is_untouched(m));
		REQUIRE(runs_in_cluster(get_guest(m)));
		REQUIRE(runs_in_cluster(get_unit(m)));
		REQUIRE(farm.guests[get_guest(m)].boots == 1U + (m == victim));
	}
}

static void
set_paths(struct machine *m, bool has_paths)
{
	m->lacks_array = m->disk_stalls = !has_paths;
	farm_wake(m);
}

/* Until the failure timeout, the view still has all nodes. */
static void
pull_cable(struct machine *m)
{
	m->unplugged = m->isolated = true;
}

static void
switch_off(struct machine *m)
{
	farm_power_off(m);
	cluster_free_locks(m);
	m->preempt_at = 0;
}

/* Its guest fails over, and its unit waits until the host is back. */
static void
fence_host(struct machine *victim)
{
	const unsigned runs = count_runs(get_unit(victim));

	victim->isolated = victim->lost = true;
	victim->preempt_at = farm.now;
	cluster_change_view();
	AWAIT(FENCE_US + START_US, runs_in_cluster(get_guest(victim)));
	farm_run(draw_time(ARRAY_US));
	REQUIRE(count_runs(get_unit(victim)) == runs);
	switch_off(victim);
	EACH_HOST(m)
	m->unplugged = false;
	set_paths(victim, true);
	farm_boot(victim);
	check_cost(victim);
}

/* Calls the function for each host, in a random order, within that time. */
static void
return_hosts(uint64_t us, void (*restore)(struct machine *))
{
	const unsigned first = draw_below(hosts);

	for (unsigned i = 0; i < hosts; i++) {
		const uint64_t pause = i == 0 ? 0 : draw_time(us);

		farm_run(pause);
		us -= pause;
		restore(&farm.machines[(first + i) % hosts]);
	}
}

static void
restore_port(struct machine *m)
{
	m->unplugged = false;
}

static void
restore_paths(struct machine *m)
{
	set_paths(m, true);
}

/* The winner of a pair needs the array for its fence. */
static void
race_for_array(void)
{
	const unsigned winner = draw_below(hosts);

	EACH_HOST(m)
	set_paths(m, true);
	farm.machines[winner].isolated = false;
	fence_host(&farm.machines[1 - winner]);
}

static void
reboot_switch(bool has_array)
{
	EACH_HOST(m)
	{
		pull_cable(m);
		set_paths(m, !has_array);
	}
	farm_run(timeout);
	if (!has_array && (cluster == TWO_NODE || cluster == DISK)) {
		race_for_array();
		return;
	}
	cluster_change_view();
	farm_run(GUEST_GRACE_US + draw_time(2 * MINUTE));
	EACH_HOST(m)
	REQUIRE(m->qemus[get_guest(m)].is_frozen == has_array);
	if (cluster == TWO_NODE) {
		race_for_array();
		return;
	}
	return_hosts(timeout, restore_port);
	EACH_HOST(m)
	m->isolated = false;
	cluster_change_view();
	farm_run(draw_time(ARRAY_US));
	return_hosts(DISKS_US, restore_paths);
	check_cost(NULL);
}

static void
lose_switch(void)
{
	reboot_switch(false);
}

static void
lose_switch_and_array(void)
{
	reboot_switch(true);
}

static void
lose_array(void)
{
	EACH_HOST(m)
	set_paths(m, false);
	farm_run(draw_time(ARRAY_US));
	return_hosts(DISKS_US, restore_paths);
	check_cost(NULL);
}

/* A cable that returns within the failure timeout costs nothing. */
static void
lose_cable(void)
{
	struct machine *const victim = &farm.machines[draw_below(hosts)];

	pull_cable(victim);
	set_paths(victim, false);
	farm_run(timeout - SECOND);
	victim->unplugged = victim->isolated = false;
	set_paths(victim, true);
	check_cost(NULL);

	pull_cable(victim);
	set_paths(victim, false);
	farm_run(timeout);
	fence_host(victim);
}

static void
lose_paths(void)
{
	struct machine *const victim = &farm.machines[draw_below(hosts)];

	set_paths(victim, false);
	farm_run(draw_time(ARRAY_US));
	check_cost(NULL);
	fence_host(victim);
}

static bool
have_all_started(void)
{
	EACH_HOST(m)
	if (!is_untouched(m))
		return false;
	return true;
}

/* The rounds take turns between the failure timeouts of "cluster create". */
static void
run_round(unsigned number, void (*suffer)(void))
{
	farm.disturbed = true; /* a failure ends this process */
	seed_random(number);
	cluster = (enum cluster)(number % CLUSTERS);
	hosts = cluster == THREE ? 3 : 2;
	timeout = number / CLUSTERS % 2 == 0 ? 30 * SECOND : 5 * SECOND;
	farm.reserves = true;
	farm_begin(cluster == THREE ? OF_THREE : OF_TWO);
	if (hosts < MACHINES)
		switch_off(&farm.machines[GAMMA]);
	SOON(have_all_started());
	farm_run(START_US + draw_time(MINUTE));
	suffer();
}

static void
try_outage(void (*suffer)(void))
{
	const char *text = getenv("ROUNDS");
	const unsigned rounds =
	    text != NULL ? (unsigned)strtoul(text, NULL, 10) : 2;
	int status;
	pid_t pid;

	for (unsigned i = 0; i < rounds * CLUSTERS; i++) {
		ATF_REQUIRE((pid = fork()) != -1);
		if (pid == 0) {
			run_round(i, suffer);
			_exit(2);
		}
		ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
		ATF_REQUIRE_MSG(WIFEXITED(status) && WEXITSTATUS(status) == 2,
		    "round %u has the status %#x", i, status);
	}
}

CASE(switch_alone)
{
	try_outage(lose_switch);
}

CASE(switch_and_array)
{
	try_outage(lose_switch_and_array);
}

CASE(array_alone)
{
	try_outage(lose_array);
}

CASE(cable)
{
	try_outage(lose_cable);
}

CASE(paths)
{
	try_outage(lose_paths);
}

static void
begin_db(void)
{
	farm_begin(PLAIN);
	SOON(runs_on(DB, ALPHA));
	farm_run(START_US);
}

/* The spares' last reports are no reason to stop the service. */
CASE(only_cable)
{
	begin_db();
	pull_cable(alpha);
	farm_run(29 * SECOND);
	alpha->unplugged = alpha->isolated = false;
	farm_run(MINUTE);
	REQUIRE(runs_on(DB, ALPHA) && db->runs == 1);
}

/* The links have another cable, so only the clients lose the host. */
CASE(clients_cable)
{
	begin_db();
	alpha->unplugged = true;
	farm_run(9 * SECOND);
	REQUIRE(runs_on(DB, ALPHA));
	AWAIT(2 * SECOND + START_US, runs_on(DB, BETA));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, switch_alone);
	ATF_TP_ADD_TC(tp, switch_and_array);
	ATF_TP_ADD_TC(tp, array_alone);
	ATF_TP_ADD_TC(tp, cable);
	ATF_TP_ADD_TC(tp, paths);
	ATF_TP_ADD_TC(tp, only_cable);
	ATF_TP_ADD_TC(tp, clients_cable);
	return atf_no_error();
}
