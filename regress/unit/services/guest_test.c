/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Migrates guests with the real runner in virtual time.  At each step a copy of
 * the test suffers each fault of the farm and of disturb().  The oracles are in
 * regress/rig/services/farm.h, and judge() counts the boots.
 */

#include <atf-c.h>
#include <stdio.h>

#include "regress/rig/services/farm.h"

#define KEYS	   "guest: /srv/data/a.xml, volumes: data, stop_timeout: 2s, "
#define WEB_ENTRY  "web: {" KEYS "nodes: [alpha, beta, gamma]}"
#define SOON(fact) AWAIT(20 * SECOND, fact)
#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

enum {
	WEB,
	WWW
};

static struct machine *const alpha = &farm.machines[ALPHA];
static struct machine *const beta = &farm.machines[BETA];
static struct guest *const web = &farm.guests[WEB];

static const struct cl_field frozen[] = { { "fs", CL_F_STR, 0, "data" },
	{ "kind", CL_F_STR, 0, "frozen" }, { .name = "cause" } };

static unsigned boots_max = 2, copies_max = 1;
static struct machine *isolated;

static enum move_phase
get_phase(unsigned machine)
{
	return cluster_get_report(WEB, machine).move.phase;
}

/* It runs there with the only qemu and the only lock. */
static bool
rests_on(unsigned service, unsigned machine)
{
	const struct machine *holder = &farm.machines[machine];
	const struct service_report r = cluster_get_report(service, machine);

	EACH_MACHINE(m)
	if (m != holder && m->qemus[service].state != QEMU_NONE)
		return false;
	return holder->qemus[service].state == QEMU_RUNS &&
	    holder->locks[service].mode == CL_EX &&
	    r.state == SERVICE_RUNNING && !service_is_moving(&r) &&
	    r.serial == cluster_get_wish(service).serial &&
	    cluster_get_wish(service).target == 0;
}

static void
command(unsigned service, struct service_wish wish)
{
	const struct service_wish was = cluster_get_wish(service);

	wish.command = wish.serial = MAX(farm.now, was.serial + 1);
	if (wish.node == 0)
		wish.node = was.node;
	cluster_put_wish(service, &wish);
}

static void
migrate(unsigned service, unsigned to)
{
	command(service,
	    (struct service_wish){ .target = (uint16_t)(to + 1),
		.prefers = true });
}

static void
isolate(struct machine *m)
{
	isolated = m;
	m->isolated = m->lost = true;
	cluster_change_view();
}

/* The loss of a machine may cost a boot only if no other has the guest. */
static bool
disturb_machine(struct machine *m, unsigned number)
{
	/* A copy that cannot be aborted takes the guest from alpha. */
	const bool alpha_has_it =
	    alpha->qemus[WEB].state == QEMU_RUNS && !alpha->drops_virsh;

	if (m == beta ? !alpha_has_it :
			m == alpha && get_phase(ALPHA) != MOVE_SENT)
		boots_max = 2;
	switch (number) {
	case 0:
		farm_power_off(m);
		break;
	case 1:
		farm_kill_engine(m);
		break;
	case 2:
		isolate(m);
		break;
	case 3:
		m->orders.mounted = 0;
		break;
	case 4:
		(void)strlcpy(m->orders.leave, "shutdown",
		    sizeof(m->orders.leave));
		break;
	case 5:
		m->libvirt_is_down = true;
		boots_max = m == alpha ? 1 : boots_max;
		break;
	case 6:
		m->disk_silent = true;
		boots_max = 1;
		break;
	default:
		return false;
	}
	farm_wake(m);
	return true;
}

static bool
disturb(unsigned number)
{
	/* A third node would get no lock at this step. */
	REQUIRE(!cluster_is_free(WEB));
	boots_max = 1;
	switch (number) {
	case 0: /* a reload */
		EACH_MACHINE(m)
		farm_kill_runner(m);
		break;
	case 1:
		command(WEB, (struct service_wish){ .verb = WISH_STOP });
		break;
	case 2:
		command(WEB,
		    (struct service_wish){ .verb = WISH_STOP,
			.pause = PAUSE_HOLD,
			.keeper = ALPHA + 1 });
		break;
	case 3:
		migrate(WEB, GAMMA);
		copies_max = 2;
		break;
	case 4:
		beta->vacates = true;
		farm_wake(beta);
		break;
	case 5: /* the guest powers itself off, and an operator starts it */
		if (alpha->units[WEB].state == ACTIVE)
			systemd_crash(alpha, &alpha->units[WEB]);
		systemd_add_job(alpha, &alpha->units[WEB], JOB_START);
		boots_max = 3;
		break;
	default:
		return disturb_machine(&farm.machines[number % MACHINES],
		    (number - 6) / MACHINES);
	}
	return true;
}

static void
judge(void)
{
	const struct service_wish wish = cluster_get_wish(WEB);

	EACH_MACHINE(m)
	m->libvirt_is_down = m->disk_silent = false;
	if (isolated != NULL)
		farm_power_off(isolated);
	if (wish.verb == WISH_STOP && wish.pause == PAUSE_NONE)
		SOON(cluster_is_free(WEB));
	else
		AWAIT(MINUTE,
		    rests_on(WEB, ALPHA) || rests_on(WEB, BETA) ||
			rests_on(WEB, GAMMA));
	REQUIRE(web->boots <= boots_max && web->copies <= copies_max);
}

static void
begin(const char *services)
{
	farm_begin(services);
	farm.copy_us = 1500 * MS;
	farm.judge = judge;
	SOON(rests_on(WEB, ALPHA));
	farm_run(3 * SECOND);
}

/* The same qemu runs, and the failure has no other effect. */
static void
expect_failure(const char *cause)
{
	AWAIT(MINUTE, get_phase(ALPHA) == MOVE_FAILED && rests_on(WEB, ALPHA));
	REQUIRE(web->boots == 1 && cluster_get_wish(WEB).node == 0);
	for (unsigned i = 0; i < MACHINES; i++) {
		const struct service_report r = cluster_get_report(WEB, i);

		REQUIRE(!r.failed && r.interruptions == 0);
		REQUIRE(farm.disturbed || r.outcome == STOP_CLEAN);
		REQUIRE(farm.disturbed || i != ALPHA ||
		    strstr(r.error, cause) != NULL);
	}
}

CASE(migration)
{
	begin(WEB_ENTRY);
	farm.disturb = disturb;
	farm_explore(true);
	migrate(WEB, BETA);
	SOON(rests_on(WEB, BETA));
	REQUIRE(web->boots == 1 && cluster_get_wish(WEB).node == BETA + 1);
	farm_end();
}

/* The target's periodic tests fail during the copy. */
CASE(slow_target)
{
	begin(WEB_ENTRY);
	farm.copy_us = 45 * SECOND;
	migrate(WEB, BETA);
	AWAIT(MINUTE, rests_on(WEB, BETA));
	REQUIRE(web->boots == 1 && web->copies == 1);
	farm_end();
}

/* A whole copy stays beside the running source. */
CASE(lost_answer)
{
	begin(WEB_ENTRY);
	beta->loses_answer = true;
	farm.disturb = disturb;
	farm_explore(true);
	migrate(WEB, BETA);
	expect_failure("virsh has failed");
	farm_explore(false);
	farm_power_off(alpha);
	SOON(rests_on(WEB, BETA) && web->boots == 2);
	farm_end();
}

/* The source can resume only after the target has killed its copy. */
CASE(locked_image)
{
	begin(WEB_ENTRY);
	beta->loses_answer = beta->locks_image = true;
	migrate(WEB, BETA);
	SOON(alpha->qemus[WEB].state == QEMU_PAUSED);
	farm.disturb = disturb;
	farm_explore(true);
	expect_failure("virsh has failed");
	farm_end();
}

/* libvirt completes the copy after virsh has failed, despite the abort. */
CASE(dropped_virsh)
{
	begin(WEB_ENTRY);
	alpha->drops_virsh = true;
	farm.disturb = disturb;
	farm_explore(true);
	migrate(WEB, BETA);
	SOON(get_phase(ALPHA) == MOVE_ABORTING);
	SOON(rests_on(WEB, BETA));
	REQUIRE(web->boots == 1);
	farm_end();
}

static void
begin_long_copy(void)
{
	farm_run(3 * SECOND);
	farm.copy_us = 30 * SECOND;
	migrate(WEB, BETA);
	SOON(alpha->qemus[WEB].copy == COPY_RUNS);
}

CASE(blocked_copy)
{
	begin(WEB_ENTRY);
	begin_long_copy();
	farm.trouble = frozen;
	expect_failure("frozen");
	farm.trouble = NULL;
	for (struct machine *m = alpha; m <= beta; m++) {
		begin_long_copy();
		m->disk_stalls = true;
		expect_failure("does not answer");
		m->disk_stalls = false;
	}
}

static bool
has_finding(unsigned machine, enum guest_finding finding)
{
	return (cluster_get_report(WEB, machine).guest & finding) != 0;
}

/* libvirt saves the status, whose size differs each time. */
static void
pause_guest(enum guest_status cause)
{
	static char status[32];

	alpha->qemus[WEB].state = QEMU_PAUSED;
	alpha->qemus[WEB].pause = cause;
	(void)strlcat(status, "x", sizeof(status));
	files_write(alpha, "/run/libvirt/qemu/web.xml", status);
}

static void
expect_lasting_pause(enum guest_status cause)
{
	pause_guest(cause);
	farm_run(40 * SECOND);
	REQUIRE(alpha->qemus[WEB].state == QEMU_PAUSED);
}

CASE(paused)
{
	begin(WEB_ENTRY);
	alpha->libvirt_is_down = true;
	pause_guest(GUEST_DOWN);
	farm_run(1500 * MS);
	alpha->libvirt_is_down = false;
	AWAIT(2 * SECOND, has_finding(ALPHA, GUEST_IS_DOWN));
	expect_lasting_pause(GUEST_DOWN);

	farm.trouble = frozen;
	expect_lasting_pause(GUEST_IO_ERROR);
	farm.trouble = NULL;
	farm.fence_is_pending = true;
	expect_lasting_pause(GUEST_IO_ERROR);
	command(WEB,
	    (struct service_wish){ .verb = WISH_STOP,
		.pause = PAUSE_HOLD,
		.keeper = ALPHA + 1 });
	farm.fence_is_pending = false;
	expect_lasting_pause(GUEST_IO_ERROR);
	command(WEB, (struct service_wish){ .verb = WISH_START });
	SOON(rests_on(WEB, ALPHA) && !has_finding(ALPHA, GUEST_IS_DOWN));

	/* The source waits in PR, and the model refuses a resume then. */
	farm.machines[GAMMA].locks[WEB].queues = true;
	migrate(WEB, BETA);
	SOON(alpha->locks[WEB].mode == CL_PR);
	pause_guest(GUEST_IO_ERROR);
	expect_failure("has not got the lock");

	isolate(alpha);
	expect_lasting_pause(GUEST_IO_ERROR);
}

CASE(record)
{
	begin(WEB_ENTRY);
	web->flaw = GUEST_OUTDATED;
	files_write(alpha, "/run/clusterd/guests/web/disks", "live=overlay");
	files_write(alpha, "/run/clusterd/guests/web/unwritten", "no space");
	AWAIT(2 * SECOND, has_finding(ALPHA, GUEST_IS_OUTDATED));
	REQUIRE(!has_finding(ALPHA, GUEST_IS_UNRECORDED));
	AWAIT(5 * SECOND, has_finding(ALPHA, GUEST_IS_UNRECORDED));
	migrate(WEB, BETA);
	expect_failure("a flaw");

	web->flaw = GUEST_OK;
	files_write(alpha, "/run/clusterd/guests/web/unwritten", "");
	SOON(cluster_get_report(WEB, BETA).obstacle[0] == '\0');
	REQUIRE(cluster_get_report(WEB, ALPHA).guest == GUEST_KEEPS_RECORD);
	migrate(WEB, BETA);
	SOON(rests_on(WEB, BETA));

	/* A missing base bars a spare only while a holder lists it. */
	web->flaw = GUEST_NO_BASE;
	AWAIT(MINUTE,
	    cluster_get_report(WEB, ALPHA).obstacle[0] != '\0' &&
		cluster_get_report(WEB, GAMMA).obstacle[0] != '\0');
	farm_power_off(beta);
	SOON(rests_on(WEB, ALPHA));
}

/* A doubt orders the spares, but bars neither a failover nor a cold move. */
CASE(doubts)
{
	begin(WEB_ENTRY);
	files_write(beta, "/proc/meminfo",
	    "MemTotal: 9999999 kB\nMemFree: 900000 kB\n"
	    "MemAvailable: 900000 kB\nCached: 8000000 kB\n");
	farm.machines[GAMMA].lacks_medium = true;
	AWAIT(2 * SECOND, has_finding(BETA, GUEST_LACKS_MEMORY));
	AWAIT(MINUTE, has_finding(GAMMA, GUEST_LACKS_MEDIUM));
	migrate(WEB, GAMMA);
	expect_failure("no medium");
	migrate(WEB, BETA);
	expect_failure("too little memory");
	farm_power_off(alpha);
	SOON(rests_on(WEB, GAMMA));
	command(WEB,
	    (struct service_wish){ .verb = WISH_MOVE, .node = BETA + 1 });
	SOON(rests_on(WEB, BETA) && !has_finding(BETA, GUEST_HAS_DOUBT));
	command(WEB,
	    (struct service_wish){ .verb = WISH_MOVE, .node = GAMMA + 1 });
	SOON(rests_on(WEB, GAMMA));
	farm_power_off(&farm.machines[GAMMA]);
	SOON(rests_on(WEB, BETA));
}

CASE(failures)
{
	begin("web: {" KEYS "nodes: [alpha, beta], migrate_timeout: 3s}");
	farm.copy_us = MINUTE;
	farm_explore(true);
	migrate(WEB, BETA);
	expect_failure("migrate_timeout");
	farm_explore(false);

	beta->is_unreachable = true;
	migrate(WEB, BETA);
	expect_failure("virsh has failed");
	beta->is_unreachable = false;

	beta->vacates = true;
	migrate(WEB, BETA);
	expect_failure(SERVICE_VACATES);
	beta->vacates = false;

	/* A node without libvirt is no spare, but keeps its guest. */
	alpha->libvirt_is_down = beta->libvirt_is_down = true;
	farm_run(2 * MINUTE);
	migrate(WEB, BETA);
	expect_failure("libvirt does not answer");
	farm_end();
}

CASE(blocked)
{
	struct lock *third = &farm.machines[GAMMA].locks[WEB];

	begin(WEB_ENTRY);
	farm.trouble = frozen;
	migrate(WEB, BETA);
	expect_failure("is blocked");
	farm.trouble = NULL;

	/* The request of a third node waits before the target's. */
	third->queues = true;
	migrate(WEB, BETA);
	expect_failure("has not got the lock");
	third->queues = false;

	farm.copy_us = MINUTE;
	migrate(WEB, BETA);
	SOON(web->copies == 1);
	isolate(&farm.machines[GAMMA]);
	SOON(get_phase(ALPHA) == MOVE_FAILED);
	farm_kill_runner(alpha);
	command(WEB, (struct service_wish){ .verb = WISH_START });
	farm_run(MINUTE);
	REQUIRE(alpha->locks[WEB].mode == CL_PR);
	farm_power_off(isolated);
	expect_failure("not fenced");
	farm_end();
}

/* The source's runner restarts before the target's has seen its report. */
CASE(late_target)
{
	begin(WEB_ENTRY);
	migrate(WEB, BETA);
	SOON(web->copies == 1);
	farm_kill_runner(beta);
	beta->spawn_at = farm.now + 10 * SECOND;
	SOON(!alpha->locks[WEB].granted);
	farm_kill_runner(alpha);
	SOON(rests_on(WEB, BETA));
	REQUIRE(web->boots == 1);
}

/* The failover boots the guest on the target, which is no move. */
CASE(lost_source)
{
	begin(WEB_ENTRY);
	migrate(WEB, BETA);
	SOON(web->copies == 1);
	farm_power_off(alpha);
	SOON(rests_on(WEB, BETA));
	REQUIRE(web->boots == 2 && cluster_get_wish(WEB).node == 0);
}

/* The copy waits for the fence of a third node, until an operator stops it. */
CASE(paused_copy)
{
	begin(WEB_ENTRY);
	migrate(WEB, BETA);
	SOON(alpha->qemus[WEB].state == QEMU_PAUSED);
	isolate(&farm.machines[GAMMA]);
	farm_run(MINUTE);
	REQUIRE(beta->qemus[WEB].state == QEMU_PAUSED);
	command(WEB, (struct service_wish){ .verb = WISH_STOP });
	SOON(cluster_is_free(WEB));
	REQUIRE(cluster_get_report(WEB, BETA).outcome == STOP_KILLED);
}

/* The source's libvirt dies at the switch, and does not return. */
CASE(hanging_abort)
{
	begin(WEB_ENTRY ", www: {" KEYS "nodes: [gamma, beta]}");
	migrate(WEB, BETA);
	SOON(alpha->qemus[WEB].state == QEMU_PAUSED);
	alpha->libvirt_is_down = true;
	migrate(WWW, BETA);
	AWAIT(MINUTE,
	    strcmp(cluster_get_report(WEB, ALPHA).obstacle,
		SERVICE_ABORT_HANGS) == 0);
	SOON(rests_on(WWW, GAMMA));
	command(WEB,
	    (struct service_wish){ .verb = WISH_MOVE, .node = BETA + 1 });
	SOON(rests_on(WEB, BETA) && web->boots == 2);
	farm_end();
}

/* An operator has migrated the guest with virsh, or has stopped its unit. */
CASE(by_hand)
{
	begin(WEB_ENTRY);
	beta->qemus[WEB].state = QEMU_PAUSED;
	AWAIT(1500 * MS, rests_on(WEB, ALPHA));
	farm_run(SECOND);
	migrate(WEB, BETA);
	SOON(web->copies == 1);
	systemd_add_job(alpha, &alpha->units[WEB], JOB_STOP);
	SOON(cluster_get_wish(WEB).pause == PAUSE_HALT);
	farm_run(MINUTE);
	REQUIRE(web->boots == 1);
	command(WEB, (struct service_wish){ .verb = WISH_START });
	farm_end();
}

/* The model refuses two copies from one node, and two to one node. */
CASE(one_at_a_time)
{
	begin(WEB_ENTRY ", www: {" KEYS "nodes: [alpha, beta, gamma]}");
	farm.copy_us = MINUTE;
	migrate(WEB, BETA);
	migrate(WWW, GAMMA);
	AWAIT(3 * MINUTE, rests_on(WEB, BETA) && rests_on(WWW, GAMMA));
	command(WEB, (struct service_wish){ .target = ALPHA + 1 });
	migrate(WWW, ALPHA);
	AWAIT(3 * MINUTE, rests_on(WEB, ALPHA) && rests_on(WWW, ALPHA));
	REQUIRE(cluster_get_wish(WEB).node == BETA + 1);
	REQUIRE(web->boots == 1 && farm.guests[WWW].boots == 1);
}

/* The counts pin the hash, on which all versions must agree. */
CASE(placement)
{
	const struct service_wish none = { .serial = 0 };
	unsigned counts[MACHINES] = { 0 }, best;
	struct conf_service entry;

	farm_begin("g0: {" KEYS "}");
	entry = farm.conf->services[0];
	for (unsigned i = 0; i < CONF_SERVICES_MAX; i++) {
		(void)snprintf(entry.name, sizeof(entry.name), "g%u", i);
		best = ALPHA;
		for (unsigned k = BETA; k < MACHINES; k++)
			if (service_rank_node(farm.conf, &entry, &none,
				(uint16_t)(k + 1)) <
			    service_rank_node(farm.conf, &entry, &none,
				(uint16_t)(best + 1)))
				best = k;
		counts[best]++;
		if (i == 0)
			SOON(rests_on(WEB, best));
	}
	ATF_CHECK_MSG(counts[ALPHA] == 20 && counts[BETA] == 17, "%u and %u",
	    counts[ALPHA], counts[BETA]);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, migration);
	ATF_TP_ADD_TC(tp, slow_target);
	ATF_TP_ADD_TC(tp, lost_answer);
	ATF_TP_ADD_TC(tp, dropped_virsh);
	ATF_TP_ADD_TC(tp, blocked_copy);
	ATF_TP_ADD_TC(tp, locked_image);
	ATF_TP_ADD_TC(tp, paused);
	ATF_TP_ADD_TC(tp, record);
	ATF_TP_ADD_TC(tp, doubts);
	ATF_TP_ADD_TC(tp, failures);
	ATF_TP_ADD_TC(tp, blocked);
	ATF_TP_ADD_TC(tp, late_target);
	ATF_TP_ADD_TC(tp, lost_source);
	ATF_TP_ADD_TC(tp, paused_copy);
	ATF_TP_ADD_TC(tp, hanging_abort);
	ATF_TP_ADD_TC(tp, by_hand);
	ATF_TP_ADD_TC(tp, one_at_a_time);
	ATF_TP_ADD_TC(tp, placement);
	return atf_no_error();
}
