/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests the shell's commands and health conditions for services and guests. */

#include <errno.h>

#include "regress/rig/core/fake_daemon.h"
#include "regress/rig/core/site.h"
#include "regress/rig/services/shell_site.h"

ATF_TC_WITHOUT_HEAD(commands);
ATF_TC_BODY(commands, tc)
{
	const uint64_t future = UINT64_C(1) << 62;

	begin();
	expect("service", EX_DONE, "db       running  m0");
	expect("status", EX_DONE, "  services    1/1 running: db on m0\n");
	expect_health(NULL, NULL);
	expect("service db move m2", EX_DONE, "service db is running on m2\n");
	expect("service db stop", EX_DONE, "service db is stopped\n");
	ATF_CHECK_EQ(SERVICE_IDLE, models[2].report.state);
	expect("status", EX_DONE, "0/1 running: db stopped\n");
	expect_health(NULL, NULL);
	expect("service db start", EX_DONE, "running on m2\n");

	/* The clock of the last command was ahead; the start takes minutes. */
	put_wish((struct service_wish){ .serial = future,
	    .verb = WISH_STOP,
	    .node = 3 });
	models[1].delay = 1000;
	sh.json = true;
	expect("service db move 2", EX_DONE,
	    "\"command\":\"service-move\",\"result\":\"service db is running "
	    "on m1\",\"runs_on\":\"m1\"}\n");
	ATF_CHECK_EQ(future + 1, get_wish().serial);
	expect("status", EX_DONE, "\"services\":[{\"service\":\"db\"");
	expect("why service db", EX_DONE, "\"nodes\":[{\"service\":\"db\"");
}

ATF_TC_WITHOUT_HEAD(refusals);
ATF_TC_BODY(refusals, tc)
{
	begin();
	expect("service web stop", EX_NO_OBJECT, "there is no \"web\"");
	expect("why service web", EX_NO_OBJECT, "there is no \"web\"");
	expect("service db move m7", EX_NO_OBJECT, "there is no \"m7\"");
	set_obstacle(1, "no such unit");
	expect("service db move m1", EX_FAILED,
	    "m1 is not ready for service db: no such unit");
	client = OBSERVER;
	expect("service db stop", EX_DENIED, "only root and");
	client = SHELL;

	set_obstacle(1, "");
	site_join(site, 0, SERVICE_SPACE, false);
	site_join(site, 2, SERVICE_SPACE, false);
	site->fences_hang = true;
	site_off(site, BIT(2));
	SITE_REQUIRE(site, site_settle(site, 03, 10 * SECOND));
	site_run(site, SECOND);
	expect("service db move m2", EX_FAILED, "it is not a member");
	expect("service db move m1", EX_TRY_AGAIN,
	    "until m2 is known to be off");
	expect("node m0 standby", EX_UNCONFIRMED, "no other node can take");
	expect("why service db", EX_DONE, "  m2: it is not a member");

	site_off(site, BIT(1));
	site_run(site, 5 * SECOND);
	expect("service db stop", EX_NO_QUORUM, "not quorate");
	expect("service db", EX_DONE, "unknown");
	expect_health(NULL, NULL);
	ATF_CHECK_EQ(0, get_wish().serial);
}

ATF_TC_WITHOUT_HEAD(members);
ATF_TC_BODY(members, tc)
{
	uint64_t serial;

	begin();
	models[2].mute = true;
	expect("service db stop", EX_TIMEOUT,
	    "stays in force: m2 does not report");
	serial = get_wish().serial;
	expect("service db move m1", EX_TIMEOUT, "nothing was changed: m2 ");
	ATF_CHECK_EQ(serial, get_wish().serial);
	models[2].mute = false;
	models[2].report.unsaved = true;
	expect("service db start", EX_FAILED, "but m2 cannot record it");
	models[2].report.unsaved = false;
	overtake = true;
	expect("service db stop", EX_FAILED, "a later command");
}

ATF_TC_WITHOUT_HEAD(failures);
ATF_TC_BODY(failures, tc)
{
	begin();
	models[1].broken = true;
	expect("service db move m1", EX_FAILED,
	    "running on m0, because m1 has failed: the unit has failed");
	expect_health("SERVICE_FAILED_OVER",
	    "failed on m1, and runs on m0: m1: the unit has failed");
	models[0].broken = models[2].broken = true;
	expect("service db move m2", EX_FAILED, "service db has failed");
	expect_health("SERVICE_FAILED ", "m0, m1, m2, and runs nowhere");
	expect("why service db", EX_DONE,
	    "  m1: failed; last error: the unit has failed\n");
	models[2].broken = false;
	expect("service db start", EX_DONE, "running on m2");

	models[2].report.state = SERVICE_HALTED;
	expect_health("SERVICE_DOWN", "another program has stopped its unit");
	models[2].report.state = SERVICE_RUNNING;
	models[2].immortal = true;
	expect("service db stop", EX_FAILED, "fence m2");
	expect_health("SERVICE_STUCK", "is stuck: m2; next: a process");
	expect("service db move m0", EX_FAILED, "refused: service db is stuck");
}

ATF_TC_WITHOUT_HEAD(standby);
ATF_TC_BODY(standby, tc)
{
	begin();
	models[1].delay = 1000;
	expect("node m0 standby", EX_DONE, "service db is running on m1\n");
	sh.json = true;
	expect("node m1 standby", EX_DONE,
	    "\"services\":[{\"service\":\"db\",\"state\":\"running\",\"node\":\"m2\"");
	sh.json = false;
	expect_health("SERVICE_NO_FAILOVER", "is not ready: it is in standby");
	expect("node 3 standby", EX_UNCONFIRMED, "take over service db");
	expect("node m2 standby --force", EX_DONE, "service db is down");
	expect_health("SERVICE_DOWN", "m0 is not ready: it is in standby");

	set_obstacle(0, "");
	settle();
	set_obstacle(1, "");
	models[1].broken = true;
	expect("node m0 standby", EX_FAILED,
	    "m0 is in standby, but service db has failed");
}

ATF_TC_WITHOUT_HEAD(hold);
ATF_TC_BODY(hold, tc)
{
	begin();
	put_wish((struct service_wish){ .serial = 1, .fenced = 3 });
	expect("service db resume", EX_FAILED, "no operator holds it");
	expect("service db hold", EX_DONE, "service db is held on m0\n");
	expect("service db start", EX_FAILED, "first type: service db resume");
	expect("service db move m1", EX_FAILED,
	    "first type: service db resume");
	expect("node m0 standby --force", EX_FAILED,
	    "first type: service db resume");
	expect("service db resume", EX_DONE, "running on m0\n");
	expect("service db hold", EX_DONE, "held on m0");
	ATF_CHECK_EQ(3, get_wish().fenced);
	expect("service db stop", EX_DONE, "service db is stopped\n");
	expect("service db hold", EX_FAILED, "a hold needs a node that has");

	/* Only a stop or a start permits another fence by on_stuck. */
	ATF_CHECK_EQ(0, get_wish().fenced);
	put_wish((struct service_wish){ get_wish().serial + 1, WISH_STOP,
	    .fenced = 3 });
	expect("service db start", EX_DONE, "running on m0\n");
	ATF_CHECK_EQ(0, get_wish().fenced);

	/* A hold can end after a member of 0.3.0 has joined. */
	expect("service db hold", EX_DONE, "held on m0");
	((struct view *)(uintptr_t)member_view(site->m[0].node->member))
	    ->features &= ~FEATURE_0_4;
	expect("service db resume", EX_DONE, "running on m0\n");
	expect("service db hold", EX_FAILED, "a member runs version 0.3.0");
}

/* In the other cases, the holder ends no pause by itself, as in 0.4.0. */
ATF_TC_WITHOUT_HEAD(resume);
ATF_TC_BODY(resume, tc)
{
	begin();
	models[0].report.resumes = models[0].broken = true;
	put_wish((struct service_wish){ 1, WISH_STOP, .pause = PAUSE_HALT,
	    .keeper = 1 });
	expect("service db start", EX_FAILED,
	    "is halted: the unit has failed; its start has failed on m0");
	expect("service db move m0", EX_FAILED, "its start has failed on m0");
	expect("service db hold", EX_DONE, "held on m0");
	expect("service db resume", EX_FAILED, "is held: the unit has failed");
	expect_health("SERVICE_DOWN", "the unit has failed");
	expect("service db hold", EX_DONE, "held on m0");
	expect_health("SERVICE_HELD", "an operator holds");
	expect("service db move m1", EX_FAILED, "an operator holds");
	models[0].broken = false;
	models[0].delay = 20;
	expect("service db resume", EX_DONE, "running on m0\n");

	expect("service db stop", EX_DONE, "stopped");
	put_wish((struct service_wish){ get_wish().serial + 1, WISH_STOP,
	    .pause = PAUSE_HOLD, .keeper = 3 });
	models[2].report.resumes = true;
	expect("service db resume", EX_TIMEOUT, "m2 has not taken the lock");
	models[2].report.resumes = false;
	expect("service db resume", EX_DONE, "running on m2\n");
}

ATF_TC_WITHOUT_HEAD(on_stuck);
ATF_TC_BODY(on_stuck, tc)
{
	struct wbuf w;

	begin();
	site->m[0].node->conf->services->on_stuck = ON_STUCK_FENCE;
	models[1].report.state = SERVICE_STUCK;
	put_wish((struct service_wish){ 1, .fenced = 3 });
	expect("why service db", EX_DONE, "its fence of m2 for service db");
	put_wish((struct service_wish){ 2, .fenced = 2,
	    .fenced_inc = models[1].report.incarnation });
	expect("why service db", EX_DONE, "remains on m1; remove that, or");

	wbuf_init(&w, 64);
	wbuf_str(&w, "fence");
	wbuf_str(&w, "m1");
	send_request(0, RUNNER,
	    &(struct msg){ .type = M_COMMAND, .data = w.data, .len = w.len });
	wbuf_free(&w);
	site_run(site, SECOND);
	expect("events", EX_DONE, "fenced, because service db is stuck there");
}

ATF_TC_WITHOUT_HEAD(evidence);
ATF_TC_BODY(evidence, tc)
{
	begin();
	models[0].report.unchecked = true;
	expect_health("SERVICE_DOWN", "it is starting on m0");
	expect("why service db", EX_DONE, "check has not succeeded yet on m0");
	models[0].report.unchecked = false;
	set_obstacle(0, "its ready program has failed: status 3");
	freeze_report(0);
	expect_health("SERVICE_DOWN", "on m0, its ready program has failed");
	expect("why service db", EX_DONE, "service db is running on m0\n");
}

ATF_TC_WITHOUT_HEAD(kills);
ATF_TC_BODY(kills, tc)
{
	begin();
	models[0].slow = models[2].slow = true;
	expect("service db move m1", EX_FAILED,
	    "running on m1, but m0 has killed service db");
	set_obstacle(0, "no such unit");
	expect("node m1 standby", EX_DONE, "running on m2");
	/* The model would carry out the old move again. */
	put_wish((struct service_wish){ .serial = get_wish().serial + 1 });
	set_obstacle(1, "");
	expect("node m2 standby", EX_FAILED, "but m2 has killed service db");
}

static void
expect_pair_advice(void)
{
	struct conf *c = (struct conf *)(uintptr_t)site->m[0].node->conf;

	c->devices[0].driver = DRIVER_RESERVATION;
	expect_health("SERVICE_NO_FAILOVER", "no address; add a later fence");
	c->quorum.two_node = true;
	expect_health("SERVICE_NO_FAILOVER", "no address; replace two_node");
	c->quorum.two_node = false;
	c->devices[0].driver = DRIVER_AGENT;
}

ATF_TC_WITHOUT_HEAD(obstacles);
ATF_TC_BODY(obstacles, tc)
{
	struct conf_node *first;

	begin();
	first = (struct conf_node *)(uintptr_t)site->m[0].node->conf->nodes;
	set_obstacle(1, "its volume is not mounted");
	models[1].report.mounting = true;
	set_obstacle(2, "no such unit; install it");
	expect_health("SERVICE_NO_FAILOVER",
	    "m2 is not ready: no such unit; install it");
	set_obstacle(2, "");
	first->nlevels = 0;
	expect_health("SERVICE_NO_FAILOVER", "only an operator can fence m0");

	first->nlevels = 1;
	expect_pair_advice();
	site_join(site, 0, SERVICE_SPACE, false);
	site_join(site, 2, SERVICE_SPACE, false);
	expect("service db move m2", EX_DONE, "running on m2");
	models[0].mute = site->fences_hang = true;
	site_off(site, BIT(2));
	SITE_REQUIRE(site, site_settle(site, 03, 10 * SECOND));
	site_run(site, SECOND);
	expect_health("SERVICE_DOWN", "it may still run on m2");
	expect("why service db", EX_DONE, "NODE_LOST");
	expect("why fence", EX_DONE, "\nEarlier events:\n  ");
	models[0].mute = false;
	models[0].report.state = SERVICE_LOCKING;
	expect("why service db", EX_DONE,
	    "  m0: waits for the service's lock until m2 is known to be off");
	models[0].report.state = SERVICE_IDLE;
	put_wish((struct service_wish){ .serial = get_wish().serial + 1,
	    .verb = WISH_STOP });
	expect_health(NULL, NULL);
	expect("service db stop", EX_TIMEOUT, "it may still run on m2");
}

/* Each fault of a report has its condition, which ends with the fault. */
ATF_TC_WITHOUT_HEAD(conditions);
ATF_TC_BODY(conditions, tc)
{
	struct service_report *holder = &models[0].report;
	struct service_report *spare = &models[2].report;

	begin();
	spare->unguarded = true;
	expect_health("SERVICE_UNGUARDED", "lack its guard: m2");
	expect("why service db", EX_DONE, "these nodes lack its guard: m2");
	spare->unguarded = false;
	(void)strlcpy(spare->distrust, "/opt belongs to user 7", SERVICE_BRIEF);
	expect_health("SERVICE_UNTRUSTED", "on m2, /opt belongs to user 7");
	expect("why service db", EX_DONE, "on m2, /opt belongs to user 7");
	spare->distrust[0] = '\0';
	spare->outcome = STOP_KILLED;
	(void)strlcpy(spare->error, "it was killed", SERVICE_TEXT);
	expect_health("SERVICE_KILLED", "killed on these nodes: m2");
	expect("events", EX_DONE, "service db on m2: it was killed");
	spare->outcome = STOP_CLEAN;
	holder->outside = true;
	expect_health("SERVICE_OUTSIDE", "outside its slice");
	expect("why service db", EX_DONE, "main process is outside its slice");
	holder->outside = false;
	holder->stale = true;
	expect_health("SERVICE_UNPROVEN", "systemd on m0 has not answered");
	expect("why service db", EX_DONE, "not supervised: systemd on m0");
	holder->stale = false;
	expect_health(NULL, NULL);

	holder->state = SERVICE_STARTING;
	models[0].delay = 1000;
	expect_health("SERVICE_DOWN", "it is starting on m0");
	holder->state = SERVICE_STOPPING;
	freeze_report(0);
	expect_health("SERVICE_DOWN", "it is stopping on m0");

	holder->state = SERVICE_RUNNING;
	freeze_report(0);
	put_wish((struct service_wish){ 1, WISH_STOP, .pause = PAUSE_HOLD,
	    .keeper = 1 });
	expect_health("SERVICE_HELD",
	    "holds it on m0; type: service db resume");
	holder->state = SERVICE_IDLE;
	freeze_report(0);
	expect("service db", EX_DONE, "holds it, and it runs nowhere");
	put_wish((struct service_wish){ 2, WISH_STOP, .pause = PAUSE_HALT,
	    .keeper = 1 });
	expect_health("SERVICE_DOWN", "has stopped its unit on m0");
}

/* A report expires after a minute, unless it is of version 0.3.0. */
ATF_TC_WITHOUT_HEAD(expiry);
ATF_TC_BODY(expiry, tc)
{
	struct wbuf w;

	begin();
	site_run(site, SERVICE_PROOF_US - 5 * SECOND);
	expect_health(NULL, NULL);
	models[1].report.beat = models[2].report.beat = 1;
	step_runners();
	site_run(site, 5 * SECOND);
	expect_health("SERVICE_UNPROVEN", "m0 has not reported on it");
	models[0].report.beat = 1;
	expect_health(NULL, NULL);

	service_encode_report(&w, &models[0].report);
	w.len = 100;
	put_key(0, 1, &w);
	site_run(site, SERVICE_PROOF_US);
	models[1].report.beat = models[2].report.beat = 2;
	expect_health(NULL, NULL);
	w.len = 0;
	put_key(2, 3, &w);
	site_run(site, SERVICE_PROOF_US);
	models[1].report.beat = 3;
	expect_health("SERVICE_UNPROVEN", "m2 has not reported on it");
	wbuf_free(&w);
}

/* Only administrators get the output of a check. */
ATF_TC_WITHOUT_HEAD(privacy);
ATF_TC_BODY(privacy, tc)
{
	static const char *const commands[] = { "service", "why service db",
		"health", "events" };
	struct service_report *r = &models[0].report;

	begin();
	r->failed = true;
	r->state = SERVICE_STOPPING;
	(void)strlcpy(r->error, SERVICE_CHECK_FAILED " 3 times: status 1",
	    SERVICE_TEXT);
	(void)strlcpy(r->output, "payroll", SERVICE_BRIEF);
	freeze_report(0);
	models[0].mute = false;
	settle();
	expect("service", EX_DONE, "status 1: payroll");
	expect("why service db", EX_DONE, "status 1: payroll");
	client = OBSERVER;
	for (size_t i = 0; i < 2 * NITEMS(commands); i++) {
		sh.json = i % 2 != 0;
		(void)run(commands[i / 2]);
		ATF_CHECK_MSG(strstr(output, "status 1") != NULL &&
			strstr(output, "payroll") == NULL,
		    "%s", output);
	}
}

/* A lost node that may not run the service is not named as its place. */
ATF_TC_WITHOUT_HEAD(lost_elsewhere);
ATF_TC_BODY(lost_elsewhere, tc)
{
	struct conf_service *own;

	begin();
	own = site->m[0].node->conf->services;
	own->nnodes = conf->services->nnodes = 1;
	own->nodes[0] = conf->services->nodes[0] = 1;
	for (unsigned i = 0; i < NODES; i++) {
		models[i].report.revision = conf_service_revision(conf, own);
		set_obstacle(i, i == 0 ? "" : "it is not allowed");
	}
	site_join(site, 0, SERVICE_SPACE, false);
	site_join(site, 2, SERVICE_SPACE, false);
	site->fences_hang = true;
	site_off(site, BIT(2));
	SITE_REQUIRE(site, site_settle(site, 03, 10 * SECOND));
	site_run(site, SECOND);
	models[0].report.state = SERVICE_IDLE;
	models[0].report.failed = true;
	expect("why service db", EX_DONE, "service db has failed");
	models[0].report.failed = false;
	freeze_report(0);
	expect("why service db", EX_DONE, "no service starts until m2 is");
}

ATF_TC_WITHOUT_HEAD(full_store);
ATF_TC_BODY(full_store, tc)
{
	static const uint8_t value[KV_VALUE_MAX];
	struct wbuf w;

	begin();
	for (unsigned i = 0; i < 48; i++) {
		wbuf_init(&w, 2 * sizeof(value));
		wbuf_u8(&w, 0);
		wbuf_u64(&w, 0);
		wbuf_str(&w, (const char[]){ (char)('0' + i), '\0' });
		wbuf_blob(&w, value, sizeof(value));
		send_request(1, RUNNER,
		    &(struct msg){ .type = M_KV_PUT,
			.data = w.data,
			.len = w.len });
		wbuf_free(&w);
		site_run(site, 20 * MS);
	}
	(void)run("health");
	ATF_CHECK(strstr(output, "396336 of 524288 key-value bytes") != NULL);
}

static unsigned
count_starts(void)
{
	return models[0].report.starts + models[1].report.starts +
	    models[2].report.starts;
}

static int
send_command(const char *name, const char *node)
{
	struct cl *cl = fake_connect(&chan);
	struct fake_part *part;
	char text[256];
	int error;

	passes_commands = true;
	part = fake_run(&chan, serve_shell, NULL);
	error = cl_command(cl, name, node, text, sizeof(text), 60000);
	cl_close(cl);
	fake_join(part);
	fake_close(NULL, &chan);
	passes_commands = false;
	return error;
}

ATF_TC_WITHOUT_HEAD(guest_moves);
ATF_TC_BODY(guest_moves, tc)
{
	has_guest = true;
	begin();
	models[1].broken = true;
	expect("service db move m1", EX_FAILED,
	    "running on m0, because its migration to m1 has failed: no ssh");
	expect("node m0 standby", EX_FAILED, "has failed: no ssh");
	expect("cluster drain m0 --surveyed --force", EX_FAILED, "no ssh");
	expect_health(NULL, NULL);

	/* The copy outlasts the shell's timeout, beside a sick third node. */
	models[1].broken = false;
	models[0].delay = 800;
	models[2].report.stale = models[2].report.unsaved = true;
	expect("node m0 standby", EX_DONE, "40% of its memory is copied to m1");
	ATF_REQUIRE_EQ(0, get_wish().node);
	models[2].report.stale = models[2].report.unsaved = false;
	set_obstacle(0, "");
	expect("node m2 resume --return", EX_DONE, "done");
	expect("node m0 resume", EX_DONE, "done");
	ATF_REQUIRE_EQ(SERVICE_RUNNING, models[1].report.state);
	expect("node m1 standby", EX_DONE, "running on m0");
	set_obstacle(1, "");
	expect("node m1 resume --return", EX_DONE, "running on m1");
	expect("node m0 resume --return", EX_DONE, "running on m0");
	expect("cluster drain --return db m1", EX_DONE, "running on m1");
	expect("service db move m2", EX_DONE, "running on m2");
	ATF_REQUIRE(get_wish().node == 3 && count_starts() == 1);

	expect("service db move m1 --cold", EX_DONE, "running on m1");
	expect("node m1 standby --cold", EX_DONE, "db is not migrated");
	models[2].broken = true;
	expect("node m0 standby --force", EX_DONE, "db is not migrated");
	ATF_REQUIRE_EQ(4, count_starts());
}

ATF_TC_WITHOUT_HEAD(guest_in_flight);
ATF_TC_BODY(guest_in_flight, tc)
{
	has_guest = interrupts = true;
	begin();
	models[0].delay = UINT32_MAX;
	expect("node m0 standby", EX_FAILED, "may still do it");
	interrupts = interrupted = false;
	expect_health(NULL, NULL);
	expect("status", EX_DONE, "1/1 running: db migrating on m0");
	expect("node m1 standby", EX_FAILED, "db is migrating to m1");
	ATF_CHECK_EQ(EEXIST, send_command("node-standby-checked", "m0"));
	ATF_CHECK_EQ(EEXIST, send_command("node-standby-vacant", "m1"));

	set_obstacle(0, SERVICE_ABORT_HANGS);
	freeze_report(0);
	expect_health("SERVICE_DOWN", "may be paused");
	models[0].report.state = SERVICE_IDLE;
	freeze_report(0);
	expect_health("SERVICE_DOWN", "its copy on m1 is paused");
	ATF_CHECK_EQ(0, send_command("node-standby-cold", "m1"));
	ATF_CHECK_EQ(0, send_command("node-standby-vacant", "m2"));
}

ATF_TC_WITHOUT_HEAD(guest_findings);
ATF_TC_BODY(guest_findings, tc)
{
	struct service_report *holder = &models[0].report;
	struct service_report *spare = &models[1].report;

	has_guest = true;
	begin();
	(void)strlcpy(holder->detail, "a cause", SERVICE_TEXT);
	holder->guest = GUEST_KEEPS_RECORD | GUEST_IS_DOWN;
	expect_health("SERVICE_DOWN", "on m0, a cause");
	expect("why service db", EX_DONE, "it is down: on m0, a cause");
	holder->guest = GUEST_KEEPS_RECORD | GUEST_IS_UNRECORDED;
	expect_health("SERVICE_UNPROVEN", "record of its disks: a cause");
	(void)strlcpy(holder->detail, "the TPM is late", SERVICE_TEXT);
	expect_health("SERVICE_UNPROVEN", "old TPM state, because on m0 the");
	holder->detail[0] = '\0';
	holder->guest = GUEST_KEEPS_RECORD | GUEST_IS_OUTDATED;
	expect_health("SERVICE_UNPROVEN", "m2 runs 0.5.0");

	holder->guest = models[2].report.guest = GUEST_KEEPS_RECORD;
	spare->guest = GUEST_KEEPS_RECORD | GUEST_HAS_DOUBT;
	(void)strlcpy(spare->detail, "no memory", SERVICE_TEXT);
	expect_health("SERVICE_UNREADY", "m1 ranks last: no memory");
	expect("why service db", EX_DONE, "it ranks last: no memory");
	expect("node m0 standby", EX_DONE, "running on m2");
}

ATF_TC_WITHOUT_HEAD(guest_limits);
ATF_TC_BODY(guest_limits, tc)
{
	has_guest = true;
	begin();
	models[1].report.guest = GUEST_KEEPS_RECORD | GUEST_HAS_DOUBT;
	(void)strlcpy(models[1].report.detail, "a <transient/>", SERVICE_TEXT);
	expect_health("SERVICE_UNREADY", "m1 reports: a <transient/>");
	for (unsigned i = 1; i <= 2; i++)
		(void)strlcpy(models[i].report.obstacle,
		    "the guest's emulated TPM would lose its keys at each boot",
		    SERVICE_TEXT);
	expect_health("SERVICE_NO_FAILOVER", "ready: its version cannot run");
	expect_health("SERVICE_NO_FAILOVER", "a TPM cannot run on m1, m2");
}

ATF_TC_WITHOUT_HEAD(guest_beside_old);
ATF_TC_BODY(guest_beside_old, tc)
{
	char why[256] = "";

	has_guest = true;
	lacks = FEATURE_0_5;
	begin();
	ATF_CHECK(
	    !node_conf_applicable(site->m[0].node, conf, why, sizeof(why)));
	ATF_CHECK_MATCH("guest needs clusterd 0.5.0", why);
}

ATF_TC_WITHOUT_HEAD(failover_beside_old);
ATF_TC_BODY(failover_beside_old, tc)
{
	char why[256] = "";

	has_guest = true;
	lacks = FEATURE_0_6;
	begin();
	conf->services[0].failover = FAILOVER_RESERVATION;
	ATF_CHECK(
	    !node_conf_applicable(site->m[0].node, conf, why, sizeof(why)));
	ATF_CHECK_MATCH("failover needs clusterd 0.6.0", why);
}

ATF_TC_WITHOUT_HEAD(frozen);
ATF_TC_BODY(frozen, tc)
{
	static const char *const stops[] = { "service db stop",
		"service db move m1", "node m0 standby", "node 1 standby",
		"cluster drain m0 --surveyed" };

	begin();
	frozen_fs = "data";
	frozen_answers = UINT32_MAX;
	for (size_t i = 0; i < NITEMS(stops); i++)
		expect(stops[i], EX_TRY_AGAIN, "refused: service db could not");
	ATF_REQUIRE_EQ(0, get_wish().serial);
	expect("service db move m0", EX_DONE, "running on m0");
	expect("service db hold", EX_DONE, "held");
	expect("service db resume", EX_DONE, "running on m0");
	expect("node m0 standby --force", EX_DONE, "running on m1");

	frozen_fs = "other";
	expect("service db move m2", EX_DONE, "running on m2");
	expect("cluster drain m2 --surveyed --force", EX_TRY_AGAIN, "units");

	frozen_fs = "data";
	frozen_answers = 20;
	expect("cluster drain m2 --surveyed", 108, "waiting");
	frozen_answers = 20;
	expect("service db move m1", EX_DONE, "running on m1");
	ATF_REQUIRE_EQ(0, frozen_answers);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, guest_beside_old);
	ATF_TP_ADD_TC(tp, failover_beside_old);
	ATF_TP_ADD_TC(tp, guest_findings);
	ATF_TP_ADD_TC(tp, guest_limits);
	ATF_TP_ADD_TC(tp, guest_moves);
	ATF_TP_ADD_TC(tp, guest_in_flight);
	ATF_TP_ADD_TC(tp, full_store);
	ATF_TP_ADD_TC(tp, conditions);
	ATF_TP_ADD_TC(tp, expiry);
	ATF_TP_ADD_TC(tp, privacy);
	ATF_TP_ADD_TC(tp, lost_elsewhere);
	ATF_TP_ADD_TC(tp, commands);
	ATF_TP_ADD_TC(tp, refusals);
	ATF_TP_ADD_TC(tp, members);
	ATF_TP_ADD_TC(tp, failures);
	ATF_TP_ADD_TC(tp, standby);
	ATF_TP_ADD_TC(tp, hold);
	ATF_TP_ADD_TC(tp, resume);
	ATF_TP_ADD_TC(tp, evidence);
	ATF_TP_ADD_TC(tp, on_stuck);
	ATF_TP_ADD_TC(tp, kills);
	ATF_TP_ADD_TC(tp, obstacles);
	ATF_TP_ADD_TC(tp, frozen);
	return atf_no_error();
}
