/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The next step of one service on this node; see runner_internal.h. */

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "runner_internal.h"
#include "service_release.h"

#define PROBE_US     UINT64_C(2000000)	 /* while it is held or not ready */
#define SPARE_US     UINT64_C(30000000)	 /* otherwise */
#define UNPLUGGED_US UINT64_C(10000000)	 /* until the holder gives up */
#define SERIES_US    UINT64_C(120000000) /* between two restarts of a series */

enum {
	ANNOUNCEMENTS = 3,
	BUSY_SHARE = 200, /* a busy service uses 1/200 of a processor */
	CHECKS_MAX = 3,	  /* failures in a row */
	RESTARTS_MAX = 5  /* in a series */
};

static bool
is_holder(const struct service *s)
{
	return s->state >= SERVICE_STARTING && s->state <= SERVICE_HALTED;
}

static void
begin_release(struct service *s, const char *why)
{
	log_info("service %s: stopping, because %s", s->entry->name, why);
	(void)service_set_permit(s->entry->name, PERMIT_NONE);
	task_cancel(&s->task);
	s->state = SERVICE_STOPPING;
	s->released = false;
	s->probe_at = 0;
	s->deadline = runner.now + s->entry->stop_us + RELEASE_LATE_US;
}

static void
fail_service(struct service *s, const char *why)
{
	s->report.failed = true;
	(void)strlcpy(s->report.error, why, SERVICE_TEXT);
	begin_release(s, why);
}

static void
await_units(struct service *s)
{
	s->state = SERVICE_STARTING;
	s->answered = false;
	s->deadline = runner.now + s->entry->start_us;
}

/* runner.2 */
static void
begin_start(struct service *s)
{
	char why[SERVICE_TEXT] = "its permit cannot be written to " SERVICE_DIR;

	ASSERT(
	    s->held && s->lock >= LOCK_PERSISTENT && s->lock != LOCK_UNLOCKING);
	log_info("service %s: starting", s->entry->name);
	task_cancel(&s->task);
	await_units(s);
	s->started = s->released = false;
	s->probe_at = s->failed_checks = s->restarts = 0;
	s->report.starts++;
	if (!net_add_addresses(s->entry, why) ||
	    !service_set_permit(s->entry->name, PERMIT_GIVEN))
		fail_service(s, why);
}

void
service_resume(struct service *s)
{
	const enum permit_state permit = service_get_permit(s->entry->name);

	s->held = true;
	s->lock = LOCK_ORPHAN;
	await_units(s);
	s->started = permit == PERMIT_USED;
	if (s->started)
		s->state = SERVICE_RUNNING;
	s->check_at = runner.now + s->entry->check_us;
	if (s->obsolete || permit == PERMIT_NONE)
		begin_release(s,
		    s->obsolete ? "its entry has changed" :
				  "its start or stop was interrupted");
}

void
service_load_wish(struct service *s)
{
	const bool failed_before = s->unread[0] != '\0';

	s->unread[0] = '\0';
	if (service_read_wish(runner.args.statedir, s->entry->name, &s->wish))
		return;
	(void)snprintf(s->unread, SERVICE_TEXT,
	    "the last command in %.60s/service.%s cannot be read: %s; repair or "
	    "remove that file",
	    runner.args.statedir, s->entry->name,
	    errno == EBADMSG ? "it is damaged" : strerror(errno));
	if (!failed_before)
		log_warnx("service %s: %s", s->entry->name, s->unread);
}

/* runner.5 */
static void
recover_wish(struct service *s, const struct service_member *holder)
{
	if (holder != NULL && holder->report.state != SERVICE_STOPPING) {
		log_warnx("service %s: this node replaces its unreadable "
			  "command by that of the running service",
		    s->entry->name);
		s->unread[0] = '\0';
		s->report.unsaved = true;
	} else if (runner.ticks)
		service_load_wish(s);
}

/* The obstacles that end the service at once; NULL if there is none. */
static const char *
find_bar(const struct service *s)
{
	if (conf_service_rank(runner.args.conf, s->entry, runner.args.self) ==
	    0)
		return "cluster.yaml does not allow the service on this node";
	if (runner.args.orders.leave[0] != '\0')
		return runner.args.orders.leave;
	return runner.machine;
}

static bool
has_volumes(const struct service *s)
{
	return (runner.args.orders.mounted >> (s - runner.services) & 1) != 0;
}

static void
update_readiness(struct service *s)
{
	static const char unmounted[] =
	    "a volume of the service is not mounted; see: health";
	const char *why = s->unread[0] != '\0' ? s->unread : find_bar(s);

	if (why == NULL && s->probe.obstacle[0] != '\0')
		why = s->probe.obstacle;
	if (why == NULL && s->probe.unguarded != 0)
		why =
		    "systemd has not loaded the guard of a unit, or a drop-in "
		    "overrides it; see: systemctl cat";
	if (why == NULL && s->net.outside[0] != '\0')
		why = s->net.outside;
	if (why == NULL && s->net.unplugged[0] != '\0')
		why = s->net.unplugged;
	if (why == NULL)
		why = has_volumes(s) ? "" : unmounted;
	s->report.mounting = why == unmounted;
	(void)strlcpy(s->report.obstacle, why, SERVICE_TEXT);
	s->report.serial = why == s->unread ? UINT64_MAX : s->wish.serial;
	s->report.state = s->state;
	if (s->state > SERVICE_LOCKING || s->net.present[0] == '\0')
		return;
	/* The address may be the machine's own, so it is not removed. */
	s->report.state = SERVICE_STUCK;
	(void)snprintf(s->report.error, SERVICE_TEXT,
	    "the machine has %s without the lock: remove it with ip address del",
	    s->net.present);
}

/* A wish takes effect before it is stored, and so before it is reported. */
static void
apply_wish(struct service *s, const struct service_member *members)
{
	s->wish = s->shared;
	s->report.unsaved = true;
	if (s->wish.verb == WISH_STOP)
		return;
	s->report.failed = false;
	for (unsigned i = 0; i < runner.view.nmembers; i++)
		if (s->wish.verb == WISH_MOVE && is_holder(s) &&
		    members[i].node == s->wish.node &&
		    members[i].node != runner.args.self &&
		    service_has_report(&members[i]) &&
		    members[i].report.obstacle[0] == '\0')
			begin_release(s, "an operator moves it");
	if (s->state == SERVICE_HALTED && s->lock != LOCK_NONE)
		begin_start(s);
}

static void
follow_wish(struct service *s)
{
	struct service_member members[CONF_NODES_MAX];
	const bool is_new = service_is_newer(&s->shared, &s->wish);

	if (is_new) {
		(void)runner_list_members(s, members);
		apply_wish(s, members);
	}
	if (s->wish.verb == WISH_STOP && is_holder(s))
		begin_release(s, "an operator stops it");
	if (!s->report.unsaved || (!is_new && !runner.ticks))
		return;
	s->report.unsaved =
	    !service_write_wish(runner.args.statedir, s->entry->name, &s->wish);
	if (s->report.unsaved && is_new)
		log_warn("service %s: cannot store the command in %s",
		    s->entry->name, runner.args.statedir);
}

static void
start_task(struct service *s, enum task_kind kind, uint64_t pause_us)
{
	s->probe_at = runner.now + pause_us;
	task_start(&s->task, kind, s->entry);
}

bool
service_is_clean(const struct service *s)
{
	return s->probed && s->probe.state != UNITS_UNKNOWN &&
	    (s->held || s->report.state <= SERVICE_LOCKING);
}

static void
advance_spare(struct service *s, bool chosen)
{
	if (task_take(&s->task)) {
		s->probe = s->task.result.probe;
		s->probed = true;
		if (s->probe.obstacle[0] == '\0' && s->probe.unguarded == 0)
			s->probe_at = runner.now + SPARE_US;
		if (s->probe.running != 0 || service_has_processes(s->entry)) {
			begin_release(s, "it runs without its lock");
			return;
		}
		/* The choice was made by the earlier probe. */
		runner.wake_at = runner.now;
		return;
	}
	if (runner.guards_loaded && s->task.pid == 0 &&
	    runner_is_due(s->probe_at))
		start_task(s, TASK_PROBE, PROBE_US);
	s->state = chosen ? SERVICE_LOCKING : SERVICE_IDLE;
	if (!chosen)
		lock_drop(s);
	else if (s->lock != LOCK_PERSISTENT)
		lock_acquire(s);
	else if (runner_is_due(s->lock_at)) {
		s->lock_at = runner.now + RUNNER_TICK_US;
		if (!lock_is_blocked(NULL)) /* runner.4 */
			begin_start(s);
	}
}

/* A long RestartSec= never reaches systemd's own limit of starts. */
static bool
restarts_often(struct service *s, unsigned restarts)
{
	if (restarts == s->probe.restarts)
		return false;
	if (runner.now - s->restarted_at > SERIES_US || restarts < s->restarts)
		s->restarts =
		    MIN(restarts, s->probed ? s->probe.restarts : ~0U);
	s->restarted_at = runner.now;
	return restarts - s->restarts >= RESTARTS_MAX;
}

static void
judge_probe(struct service *s, const struct units_probe *p)
{
	const bool often =
	    p->state != UNITS_UNKNOWN && restarts_often(s, p->restarts);

	if (s->probe.state != UNITS_STOPPING)
		s->stopping_at = runner.now;
	s->probe = *p;
	s->probed = s->started = true;
	s->probe_at = runner.now + PROBE_US;
	if (p->state == UNITS_FAILED)
		fail_service(s, p->cause);
	else if (often)
		fail_service(s,
		    "systemd restarts its unit again and again; see: journalctl");
	else if (p->state == UNITS_STOPPING &&
	    runner.now - s->stopping_at > s->entry->stop_us)
		fail_service(s, "its unit has not stopped within stop_timeout");
	else if (p->state == UNITS_HALTED)
		s->state = SERVICE_HALTED;
	else if (p->state == UNITS_STARTING && s->state != SERVICE_STARTING)
		await_units(s);
	else if (p->state == UNITS_ACTIVE && s->state != SERVICE_RUNNING) {
		(void)service_set_permit(s->entry->name, PERMIT_USED);
		s->state = SERVICE_RUNNING;
		s->announcements = ANNOUNCEMENTS;
		s->failed_checks = 0;
		s->cpu_time = service_get_cpu_time(s->entry);
		s->check_at = runner.now + s->entry->check_us;
	}
}

/* A unit may be active while its database still replays a long log. */
static bool
is_recovering(struct service *s)
{
	const uint64_t before = s->cpu_time;

	s->cpu_time = service_get_cpu_time(s->entry);
	return !s->answered && runner.now < s->deadline &&
	    s->cpu_time > before + s->entry->check_us / BUSY_SHARE;
}

/* A volume that waits for quorum or a fence would block on any node. */
static void
judge_check(struct service *s, const struct task_result *r)
{
	char why[SERVICE_TEXT];

	s->answered |= r->ok;
	if (r->ok || is_recovering(s) || lock_is_blocked(s->entry)) {
		s->failed_checks = 0;
		return;
	}
	log_warnx("service %s: its check has failed: %s", s->entry->name,
	    r->text);
	(void)snprintf(why, sizeof(why),
	    "its check has failed %d times: %.160s", CHECKS_MAX, r->text);
	if (++s->failed_checks >= CHECKS_MAX)
		fail_service(s, why);
}

/* Returns the reason to give the service up without a failure, or NULL. */
static const char *
find_departure(const struct service *s)
{
	if (find_bar(s) != NULL)
		return find_bar(s);
	if (s->lock == LOCK_NONE)
		return "its lock is gone";
	if (!has_volumes(s))
		return "a volume is no longer mounted";
	if (runner.now - s->plugged_at > UNPLUGGED_US)
		return s->report.obstacle;
	return NULL;
}

/* A network manager may remove an address, and an operator the files. */
static void
repair_parts(struct service *s)
{
	char why[SERVICE_TEXT];

	(void)net_add_addresses(s->entry, why);
	if (service_get_permit(s->entry->name) == PERMIT_NONE &&
	    service_write_held(s->entry))
		(void)service_set_permit(s->entry->name,
		    s->started ? PERMIT_USED : PERMIT_GIVEN);
	if (s->announcements > 0) {
		s->announcements--;
		net_announce_addresses(s->entry);
	}
}

static void
advance_holder(struct service *s)
{
	const char *departure = find_departure(s);

	if (departure != NULL) {
		begin_release(s, departure);
		return;
	}
	if (runner.ticks)
		repair_parts(s);
	if (task_take(&s->task)) {
		if (s->task.kind == TASK_CHECK)
			judge_check(s, &s->task.result);
		else
			judge_probe(s, &s->task.result.probe);
	}
	if (s->state == SERVICE_STARTING && runner_is_due(s->deadline)) {
		if (lock_is_blocked(s->entry))
			await_units(s);
		else
			fail_service(s,
			    "it has not started within start_timeout");
	}
	if (!is_holder(s) || s->task.pid != 0)
		return;
	if (runner_is_due(s->probe_at))
		start_task(s, s->started ? TASK_PROBE : TASK_START, PROBE_US);
	else if (s->state == SERVICE_RUNNING &&
	    s->probe.state != UNITS_STOPPING && s->entry->nargs > 0 &&
	    runner_is_due(s->check_at)) {
		s->check_at = runner.now + s->entry->check_us;
		task_start(&s->task, TASK_CHECK, s->entry);
	}
}

static void
advance_release(struct service *s)
{
	s->released |= task_take(&s->task);
	if (s->released) {
		lock_drop(s); /* runner.3 */
		if (s->lock != LOCK_NONE)
			return;
		log_info("service %s: released", s->entry->name);
		s->state = SERVICE_IDLE;
		s->net.present[0] = '\0';
		return;
	}
	if (s->task.pid == 0 && runner_is_due(s->probe_at))
		start_task(s, TASK_RELEASE, RUNNER_TICK_US);
	if (!runner_is_due(s->deadline))
		return;
	(void)strlcpy(s->report.error,
	    s->task.result.text[0] != '\0' ? s->task.result.text :
					     "its stop does not end",
	    SERVICE_TEXT);
	if (s->state != SERVICE_STUCK)
		log_warnx("service %s: stuck, so this node keeps its lock: %s",
		    s->entry->name, s->report.error);
	s->state = SERVICE_STUCK;
}

void
service_advance(struct service *s)
{
	struct service_member members[CONF_NODES_MAX];
	const enum service_state was = s->state;
	const struct service_member *self = NULL;
	struct service_place place = { .best = NULL };
	bool chosen = false;

	if (s->obsolete) {
		if (s->state >= SERVICE_STOPPING)
			advance_release(s);
		return;
	}
	if (runner.ticks && runner.machine == NULL)
		net_survey(s->entry, &s->net);
	if (runner.synced && s->unread[0] == '\0')
		follow_wish(s);
	update_readiness(s);
	if (runner.synced && (self = runner_list_members(s, members)) != NULL) {
		service_find_place(runner.args.conf, s->entry, &s->shared,
		    members, runner.view.nmembers, &place);
		service_expire_failure(&s->report, &place, &s->timers,
		    runner.now);
		chosen = service_is_chosen(self, &place, &s->timers, runner.now,
			     runner.now - runner.quorate_since) &&
		    runner.view.quorate && s->probed &&
		    s->wish.verb != WISH_STOP;
	}
	if (s->unread[0] != '\0')
		recover_wish(s, place.holder);
	/* After a switch's reboot, a spare may get its carrier back first. */
	if (place.best == NULL || !runner.view.quorate ||
	    (s->net.outside[0] == '\0' && s->net.unplugged[0] == '\0'))
		s->plugged_at = runner.now;
	if (is_holder(s))
		advance_holder(s);
	else if (s->state >= SERVICE_STOPPING)
		advance_release(s);
	else
		advance_spare(s, chosen);
	update_readiness(s);
	if (s->state != was)
		runner.wake_at = runner.now;
}
