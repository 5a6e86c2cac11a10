/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Guests with failover: reservation, with the real runner and freezer in
 * virtual time.  No machine has a power switch.  The oracles are in
 * regress/rig/services/farm.h.
 */

#include <atf-c.h>

#include "regress/rig/services/farm.h"

#define NODES "stop_timeout: 20s, nodes: [alpha, beta, gamma]"
#define ENTRY(keys)                                                            \
	"web: {guest: /srv/data/a.xml, volumes: [data, logs], " NODES keys "}"
#define PLAIN	   ENTRY("")
#define KEYED	   ENTRY(", failover: reservation")
#define SOON(fact) AWAIT(20 * SECOND, fact)
#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

enum {
	WEB,
	WWW
};
enum loss {
	LOSS_POWER,
	LOSS_LINKS,
	LOSS_BOTH,
	LOSS_ENGINE,
	LOSS_ARRAY,
	LOSS_DAEMON,
	LOSS_FROZEN,
	LOSSES
};

static struct machine *const alpha = &farm.machines[ALPHA];
static struct machine *const beta = &farm.machines[BETA];
static struct machine *const third = &farm.machines[GAMMA];
static struct qemu *const first = &farm.machines[ALPHA].qemus[WEB];
static struct guest *const web = &farm.guests[WEB];

static bool
runs_on(const struct machine *m)
{
	const struct service_report r =
	    cluster_get_report(WEB, (unsigned)(m - farm.machines));

	return m->qemus[WEB].state == QEMU_RUNS && !m->qemus[WEB].is_frozen &&
	    !m->lost && m->locks[WEB].mode == CL_EX &&
	    r.state == SERVICE_RUNNING && !service_is_moving(&r);
}

static void
begin(const char *services)
{
	farm.reserves = true;
	farm_begin(services);
	farm.copy_us = 1500 * MS;
	SOON(runs_on(alpha));
	farm_run(3 * SECOND);
}

static void
command(struct service_wish wish)
{
	wish.command = wish.serial = farm.now;
	cluster_put_wish(WEB, &wish);
}

static void
isolate(struct machine *m, bool isolated)
{
	m->isolated = m->lost = isolated;
	cluster_change_view();
}

/* Only the first step of the unit's ExecStopPost= ends. */
static void
kill_daemon(struct machine *m)
{
	struct machine *const here = farm.here;

	m->member = false;
	farm_kill_runner(m);
	farm.here = m;
	freezer_kill_guests(NULL);
	farm.here = here;
}

static void
lose(struct machine *m, enum loss loss)
{
	m->lacks_array = m->disk_stalls =
	    loss == LOSS_BOTH || loss == LOSS_ARRAY || loss == LOSS_FROZEN;
	m->engine_hangs = loss == LOSS_ENGINE;
	if (loss == LOSS_FROZEN)
		m->wakes_at = farm.now + 10 * SECOND;
	if (loss == LOSS_DAEMON)
		kill_daemon(m);
	if (loss == LOSS_POWER)
		farm_power_off(m);
	else if (loss != LOSS_ARRAY) {
		isolate(m, true);
		m->preempt_at = farm.now + SECOND;
	}
}

static void
expect_no_boot(void)
{
	const unsigned boots = web->boots;

	farm_run(MINUTE);
	REQUIRE(web->boots == boots);
}

/* As "fence confirm". */
static void
confirm(struct machine *m)
{
	farm_power_off(m);
	cluster_free_locks(m);
}

CASE(power_loss)
{
	begin(KEYED ", www: {unit: www, " NODES "}");
	farm_kill_runner(alpha);
	farm_run(3 * SECOND);
	lose(alpha, LOSS_POWER);
	AWAIT(6 * SECOND, runs_on(beta));
	farm_kill_runner(beta);
	farm_run(3 * SECOND);
	command((struct service_wish){ .target = GAMMA + 1 });
	SOON(runs_on(third) && web->boots == 2);
	expect_no_boot();
	REQUIRE(!farm_has_work(beta, WWW) && !farm_has_work(third, WWW));
	confirm(alpha);
	SOON(farm_has_work(beta, WWW));
}

CASE(missed_volume)
{
	begin(KEYED);
	farm.missed = "logs";
	lose(alpha, LOSS_POWER);
	expect_no_boot();
	confirm(alpha);
	SOON(runs_on(beta));
}

CASE(lost_links)
{
	begin(KEYED);
	alpha->systemd_hangs = alpha->libvirt_is_down = true;
	lose(alpha, LOSS_LINKS);
	SOON(runs_on(beta) && first->state == QEMU_NONE);
}

CASE(dead_daemon)
{
	begin(KEYED);
	lose(alpha, LOSS_DAEMON);
	SOON(runs_on(beta) && first->state == QEMU_NONE);
}

CASE(frozen_host)
{
	begin(KEYED);
	lose(alpha, LOSS_FROZEN);
	SOON(runs_on(beta) && !first->is_frozen);
	SOON(first->is_frozen);
	alpha->lacks_array = false;
	SOON(first->state == QEMU_NONE && web->boots == 2);
}

/* An operator registers the key before the old holder has missed it. */
CASE(listed_key)
{
	begin(KEYED);
	lose(alpha, LOSS_BOTH);
	SOON(runs_on(beta));
	alpha->preempt_at = 0;
	alpha->lacks_array = false;
	farm_kill_runner(alpha);
	expect_no_boot();
	REQUIRE(first->is_frozen);
}

CASE(switch_reboot)
{
	begin(KEYED);
	isolate(alpha, true);
	expect_no_boot();
	REQUIRE(!first->is_frozen);
	alpha->lacks_array = true;
	expect_no_boot();
	REQUIRE(first->is_frozen);
	isolate(alpha, false);
	SOON(runs_on(alpha));
	expect_no_boot();

	/* The runner does not see the mount's short absence. */
	isolate(alpha, true);
	SOON(first->is_frozen);
	alpha->orders.mounted = 0;
	(void)array_advance(alpha);
	REQUIRE(first->state == QEMU_NONE);
}

CASE(without_key)
{
	begin(PLAIN);
	lose(alpha, LOSS_BOTH);
	expect_no_boot();
	REQUIRE(first->state == QEMU_RUNS && !first->is_frozen);
}

/* beta misses the entry without the key, so its record is out of date. */
CASE(added_key)
{
	begin(KEYED);
	confirm(beta);
	farm_reload(PLAIN);
	SOON(runs_on(alpha) && web->boots == 2);
	lose(alpha, LOSS_POWER);
	farm_reload(KEYED);
	farm_boot(beta);
	expect_no_boot();
	confirm(alpha);
	SOON(runs_on(beta));
}

/* The old holder is lost before it has heard of the new entry. */
CASE(racing_reload)
{
	begin(PLAIN);
	farm_reload(KEYED);
	alpha->spawn_at = 0;
	farm_run(10 * SECOND);
	lose(alpha, LOSS_POWER);
	expect_no_boot();
}

CASE(removed_key)
{
	begin(KEYED);
	alpha->has_only_guests = true;
	isolate(alpha, true);
	farm_reload(PLAIN);
	expect_no_boot();
	lose(alpha, LOSS_BOTH);
	SOON(runs_on(beta));
}

/* service_keys.2 also holds for a node that has migrated the guest. */
CASE(slow_release)
{
	begin(KEYED);
	command((struct service_wish){ .target = BETA + 1 });
	SOON(runs_on(beta));
	beta->units[WEB].stop_us = 10 * SECOND;
	farm_reload(PLAIN);
	SOON(runs_on(alpha));
}

CASE(cold_boot)
{
	begin(KEYED);
	lose(alpha, LOSS_POWER);
	confirm(beta);
	confirm(third);
	memset(farm.keys, 0, sizeof(farm.keys));
	farm_boot(beta);
	farm_boot(third);
	SOON(runs_on(beta));
}

/*
 * Only the file of 0.6.0 says that the key has taken effect, because alpha is
 * not known to be off.  Never change those bytes.
 */
CASE(stored_record)
{
	begin(KEYED);
	lose(alpha, LOSS_POWER);
	confirm(beta);
	confirm(third);
	memset(farm.keys, 0, sizeof(farm.keys));
	for (struct machine *m = beta; m <= third; m++) {
		REQUIRE(strcmp(files_find(m, "%s/failover", STATE_DIR)->data,
			    "1\nweb\n") == 0);
		files_write(m, STATE_DIR "/failover", "1\nother\nweb\n");
		farm_boot(m);
	}
	SOON(runs_on(beta));
}

static bool
disturb(unsigned number)
{
	if (number < 2 * LOSSES)
		lose(&farm.machines[number % 2], (enum loss)(number / 2));
	return number < 2 * LOSSES;
}

static void
judge(void)
{
	AWAIT(MINUTE, farm.now > MAX(alpha->wakes_at, beta->wakes_at) + SECOND);
	AWAIT(MINUTE, runs_on(alpha) || runs_on(beta) || runs_on(third));
	REQUIRE(web->boots <= 2);
}

/* Source and target suffer each loss at each step. */
CASE(migration)
{
	begin(KEYED);
	farm.disturb = disturb;
	farm.judge = judge;
	farm_explore(true);
	command((struct service_wish){ .target = BETA + 1 });
	SOON(runs_on(beta) && web->boots == 1);
	farm_end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, power_loss);
	ATF_TP_ADD_TC(tp, missed_volume);
	ATF_TP_ADD_TC(tp, lost_links);
	ATF_TP_ADD_TC(tp, dead_daemon);
	ATF_TP_ADD_TC(tp, frozen_host);
	ATF_TP_ADD_TC(tp, listed_key);
	ATF_TP_ADD_TC(tp, switch_reboot);
	ATF_TP_ADD_TC(tp, without_key);
	ATF_TP_ADD_TC(tp, added_key);
	ATF_TP_ADD_TC(tp, racing_reload);
	ATF_TP_ADD_TC(tp, removed_key);
	ATF_TP_ADD_TC(tp, slow_release);
	ATF_TP_ADD_TC(tp, cold_boot);
	ATF_TP_ADD_TC(tp, stored_record);
	ATF_TP_ADD_TC(tp, migration);
	return atf_no_error();
}
