/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The next step of one service on this node; see runner_internal.h. */

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "runner_internal.h"

#define SPARE_US     UINT64_C(30000000)	 /* between probes of a ready spare */
#define UNPLUGGED_US UINT64_C(10000000)	 /* until the holder gives up */
#define ANNOUNCE_US  UINT64_C(60000000)	 /* the longest pause between two */
#define SERIES_US    UINT64_C(120000000) /* between two restarts of a series */
#define LEAVE_US     UINT64_C(5000000)	 /* for runner.7, without quorum */

#define STATE(name) (1U << SERVICE_##name)
#define HOLDING	    (STATE(STARTING) | STATE(RUNNING) | STATE(HALTED))

enum {
	RESTARTS_MAX = 5 /* in a series */
};

static bool
is_holder(const struct service *s)
{
	return IS_IN(s->state, HOLDING);
}

static bool
is_releasing(const struct service *s)
{
	return s->state == SERVICE_STOPPING || s->state == SERVICE_STUCK;
}

/* runner.8.  A wish that cannot be read may be a hold. */
static bool
is_paused(const struct service *s)
{
	return s->wish.pause != PAUSE_NONE || s->unread[0] != '\0';
}

/* runner.10 */
static bool
is_supervised(const struct service *s)
{
	return !is_paused(s) || s->pause.attempt == ATTEMPT_STARTS;
}

/* runner.2 and runner_move.2 */
static bool
may_start(const struct service *s)
{
	return s->lock != LOCK_NONE && !s->shares;
}

/* The only function that changes the state; why is NULL or the cause. */
static void
enter_state(struct service *s, enum service_state state, const char *why)
{
	static const unsigned next[] = {
		[SERVICE_IDLE] =
		    STATE(LOCKING) | STATE(STARTING) | STATE(STOPPING),
		[SERVICE_LOCKING] = STATE(IDLE) | STATE(STARTING) |
		    STATE(HALTED) | STATE(STOPPING),
		[SERVICE_STARTING] = HOLDING | STATE(STOPPING),
		[SERVICE_RUNNING] = HOLDING | STATE(STOPPING),
		[SERVICE_HALTED] = HOLDING | STATE(STOPPING),
		[SERVICE_STOPPING] = STATE(STUCK) | STATE(IDLE),
		[SERVICE_STUCK] = STATE(IDLE),
	};

	if (state == s->state)
		return;
	ASSERT(IS_IN(state, next[s->state]));
	if (state == SERVICE_STUCK)
		log_warnx("service %s: stuck, so this node keeps its lock: %s",
		    s->entry->name, why);
	else if (is_releasing(s))
		log_info("service %s: released", s->entry->name);
	else if (why != NULL)
		log_info("service %s: %s, because %s", s->entry->name,
		    service_name_state(state), why);
	s->state = state;
	s->entered_at = runner.wake_at = runner.now;
	s->pause.halted = s->steady = false;
	s->check.failures = 0;
	s->check.sickness[0] = '\0';
}

/* A probe that is cancelled awaits no answer of systemd. */
static void
cancel_task(struct service *s)
{
	task_cancel(&s->task);
	s->task_at = s->asked_at = 0;
}

static void
begin_release(struct service *s, const char *why)
{
	enter_state(s, SERVICE_STOPPING, why);
	move_end(s);
	(void)service_set_permit(s->entry->name, PERMIT_NONE);
	cancel_task(s);
	s->released = s->ran = false;
	s->pause.attempt = ATTEMPT_NONE;
	s->report.outcome = STOP_CLEAN;
	s->pause.leaves_since = 0;
	s->deadline = runner.now + s->entry->stop_us + RELEASE_LATE_US;
}

/* Tells the alerts of a release or restart that no operator has asked for. */
static const char *
note_interruption(struct service *s, const char *why)
{
	s->report.interruptions++;
	(void)strlcpy(s->report.error, why, SERVICE_TEXT);
	return s->report.error;
}

/* runner.10 */
static void
fail_resume(struct service *s, const char *why)
{
	log_warnx("service %s: its start has failed, so it stays %s: %s",
	    s->entry->name, s->wish.pause == PAUSE_HOLD ? "held" : "halted",
	    why);
	(void)strlcpy(s->report.error, why, SERVICE_TEXT);
	s->pause.attempt = ATTEMPT_UNDOES;
	cancel_task(s);
}

/* service_keys.5 */
static void
fail_service(struct service *s, const char *why)
{
	if (s->pause.attempt == ATTEMPT_STARTS) {
		fail_resume(s, why);
		return;
	}
	s->report.failed = true;
	s->report.retries = s->ran;
	if (s->ran && s->report.crashes < UINT8_MAX)
		s->report.crashes++;
	begin_release(s, note_interruption(s, why));
}

static void
await_units(struct service *s, const char *why)
{
	enter_state(s, SERVICE_STARTING, why);
	s->check.answered = s->check.told_recovery = false;
	s->deadline = runner.now + s->entry->start_us;
}

/* runner.2.  systemd leaves the units alone that are active already. */
static void
begin_start(struct service *s, const char *cause)
{
	char why[SERVICE_TEXT] = "its permit cannot be written to " SERVICE_DIR;
	const bool is_first = !is_holder(s);

	ASSERT(
	    s->held && s->lock >= LOCK_PERSISTENT && s->lock != LOCK_UNLOCKING);
	ASSERT(!s->shares);
	cancel_task(s);
	if (is_supervised(s)) {
		s->report.starts += s->state != SERVICE_RUNNING;
		await_units(s, cause);
	} else
		enter_state(s, SERVICE_HALTED, "an operator holds it here");
	s->started = s->released = false;
	s->announce_at = s->announce_pause = 0;
	s->restarts = 0;
	if (!net_add_addresses(runner.args.conf, s->entry, why) ||
	    (is_first && !service_set_permit_time(s->entry->name)) ||
	    !service_set_permit(s->entry->name, PERMIT_GIVEN))
		fail_service(s, why);
}

void
service_resume(struct service *s)
{
	const enum permit_state permit = service_get_permit(s->entry->name);

	s->held = true;
	s->lock = LOCK_ORPHAN;
	if (!s->obsolete)
		move_resume(s, permit);
	if (s->shares && service_is_receiving(&s->report)) {
		enter_state(s, SERVICE_LOCKING, NULL);
		return;
	}
	await_units(s, NULL);
	s->started = s->ran = permit == PERMIT_USED || s->shares;
	if (s->wish.pause != PAUSE_NONE)
		enter_state(s, SERVICE_HALTED, NULL);
	else if (s->started)
		enter_state(s, SERVICE_RUNNING, NULL);
	if (s->obsolete || (permit == PERMIT_NONE && !s->shares))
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
	const bool unexamined =
	    conf_service_is_guest(s->entry) && !s->guest.judged;
	const char *why = s->unread[0] != '\0' ? s->unread : find_bar(s);

	if (why == NULL && s->disk.silent && !is_holder(s)) /* runner.12 */
		why = "the disk of a volume does not answer; check that "
		      "node's paths to the disk";
	if (why == NULL)
		why = guest_find_obstacle(s);
	if (why == NULL && is_holder(s))
		why = ready_find_obstacle(s, true);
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
	if (why == NULL && s->guard.awaited)
		why = GUARD_AWAITED;
	s->report.mounting = why == NULL &&
	    (!has_volumes(s) || unexamined ||
		(s->entry->nready > 0 && !s->ready.judged));
	if (why == NULL)
		why = has_volumes(s) ? ready_find_obstacle(s, is_holder(s)) :
				       unmounted;
	if (why == NULL && unexamined && !is_holder(s))
		why = "it has not examined the guest yet";
	if (s->guest.is_unsettled && why != s->unread) {
		s->report.mounting |= why == NULL;
		why = SERVICE_UNSETTLED;
	}
	(void)strlcpy(s->report.obstacle, why == NULL ? "" : why, SERVICE_TEXT);
	s->report.reason = reason_find(TOPIC_SERVICE, s->report.obstacle);
	s->report.serial = why == s->unread ? UINT64_MAX : s->wish.serial;
	s->report.stale =
	    s->asked_at != 0 && runner.now - s->asked_at >= SERVICE_PROOF_US;
	s->report.outside = is_holder(s) && s->probe.outside;
	s->report.state = s->state;
	s->report.unchecked = s->state == SERVICE_RUNNING &&
	    (is_supervised(s) || s->wish.pause == PAUSE_HALT) &&
	    s->entry->nargs > 0 && !s->check.answered;
	if (is_holder(s) || is_releasing(s) || s->net.present[0] == '\0')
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
	const bool is_note = s->shared.command == s->wish.command;

	s->wish = s->shared;
	s->pause.attempt = ATTEMPT_NONE;
	s->report.unsaved = true;
	if (s->wish.resume != RESUME_ASKED)
		(void)service_set_started(s->entry->name, 0);
	if (is_note) /* runner.6 */
		return;
	if (!is_releasing(s))
		s->report.outcome = STOP_CLEAN;
	if (s->wish.verb == WISH_STOP)
		return;
	s->report.failed = false;
	s->report.crashes = 0;
	if (s->wish.target != 0 && is_holder(s)) {
		move_begin(s);
		return;
	}
	for (unsigned i = 0; i < runner.view.nmembers; i++)
		if (s->wish.verb == WISH_MOVE && is_holder(s) &&
		    members[i].node == s->wish.node &&
		    members[i].node != runner.args.self &&
		    service_has_report(&members[i]) &&
		    members[i].report.obstacle[0] == '\0')
			begin_release(s, "an operator moves it");
	/* The last probe may be older than a stop of the unit. */
	if (is_holder(s) && may_start(s) &&
	    (s->task.kind != TASK_START || s->task.pid == 0))
		begin_start(s, "an operator starts it");
}

static void
follow_wish(struct service *s)
{
	struct service_member members[CONF_NODES_MAX];
	const bool is_new = service_is_newer(&s->shared, &s->wish);

	/* runner_move.5 */
	if (service_is_moving(&s->report) &&
	    s->shared.command != s->report.move.serial)
		return;
	if (is_new) {
		(void)runner_list_members(s, members);
		apply_wish(s, members);
	}
	if (s->wish.verb == WISH_STOP && !is_paused(s) && is_holder(s))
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
	if (kind == TASK_PROBE && s->asked_at == 0)
		s->asked_at = runner.now;
	if (!load_take_turn(s))
		return;
	s->task_at = runner.now + pause_us;
	task_start(&s->task, kind, s->entry);
}

static void
note_probe(struct service *s, const struct units_probe *p)
{
	guard_note_probe(s, p);
	(void)strlcpy(s->report.distrust, p->distrust, SERVICE_BRIEF);
	s->probe = *p;
	s->probed = true;
	if (p->state != UNITS_UNKNOWN)
		s->asked_at = 0;
}

static void
advance_spare(struct service *s, bool chosen)
{
	if (task_take(&s->task)) {
		note_probe(s, &s->task.result.probe);
		if (s->probe.obstacle[0] == '\0' && !s->probe.exposed &&
		    !s->probe.queued && s->probe.distrust[0] == '\0')
			s->task_at = runner.now + SPARE_US;
		if (s->probe.running != 0 || service_has_processes(s->entry)) {
			begin_release(s, "it runs without its lock");
			return;
		}
		/* The choice was made by the earlier probe. */
		runner.wake_at = runner.now;
		return;
	}
	/* libvirt starts a qemu without the unit, and so without its guard. */
	if (conf_service_is_guest(s->entry) && s->probed &&
	    (runner.ticks || chosen) && service_has_processes(s->entry)) {
		begin_release(s, "it runs without its lock");
		return;
	}
	if (chosen) {
		move_set_phase(s, MOVE_NONE);
		s->chosen_command = s->wish.command;
	}
	if (runner.guards_loaded && s->task.pid == 0 &&
	    runner_is_due(s->task_at))
		start_task(s, TASK_PROBE, PROBE_US);
	enter_state(s, chosen ? SERVICE_LOCKING : SERVICE_IDLE, NULL);
	if (!chosen)
		lock_drop(s);
	else if (s->lock != LOCK_PERSISTENT)
		lock_acquire(s);
	else if (runner_is_due(s->lock_at)) {
		s->lock_at = runner.now + RUNNER_TICK_US;
		if (!lock_bars_start(s->entry)) /* runner.4 */
			begin_start(s, "this node has its lock");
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
	if (s->probed && s->probe.state != UNITS_UNKNOWN &&
	    restarts > s->probe.restarts && !is_paused(s))
		(void)note_interruption(s,
		    "its unit has ended, and systemd has restarted it");
	s->restarted_at = runner.now;
	return restarts - s->restarts >= RESTARTS_MAX;
}

/* Returns the cause if the probe shows a failure, or NULL. */
static const char *
find_failure(struct service *s, const struct units_probe *p)
{
	const bool often =
	    p->state != UNITS_UNKNOWN && restarts_often(s, p->restarts);

	if (s->probe.state != UNITS_STOPPING)
		s->stopping_at = runner.now;
	if (s->pause.attempt == ATTEMPT_STARTS && p->state == UNITS_HALTED)
		return "another program has stopped its unit";
	if (!is_supervised(s) || s->pause.halted || p->state == UNITS_HALTED)
		return NULL;
	if (p->state == UNITS_FAILED)
		return p->cause;
	if (often)
		return "systemd restarts its unit again and again; see: journalctl";
	if (p->state == UNITS_STOPPING &&
	    runner.now - s->stopping_at > s->entry->stop_us)
		return "its unit has not stopped within stop_timeout";
	return s->check.sickness[0] != '\0' ? s->check.sickness : NULL;
}

static void
use_permit(const struct service *s)
{
	if (!s->shares)
		(void)service_set_permit(s->entry->name, PERMIT_USED);
}

/*
 * A restart may lie between two probes, and voids the success of a check.
 * Restarts of a server that never answers must not put off its failure.
 */
static void
note_run(struct service *s, const struct units_probe *p)
{
	if (p->state == UNITS_UNKNOWN)
		return;
	if (s->state == SERVICE_RUNNING && s->check.answered &&
	    s->check.run != 0 && p->run != s->check.run &&
	    (p->state == UNITS_ACTIVE || p->state == UNITS_STARTING))
		await_units(s, NULL);
	s->check.run = p->run;
}

static void
judge_probe(struct service *s, const struct units_probe *p)
{
	const char *failure;

	if (s->task.kind == TASK_UNDO)
		s->pause.attempt = ATTEMPT_NONE;
	note_run(s, p);
	failure = find_failure(s, p);
	pause_note_probe(s, p);
	note_probe(s, p);
	s->started = true;
	s->pause.examined = p->state != UNITS_UNKNOWN;
	s->load.probed_at = runner.now;
	s->task_at = runner.now + load_get_probe_pause(s);
	if (failure != NULL)
		fail_service(s, failure);
	else if (p->halt == HALT_OVER && !is_paused(s) && !s->pause.halted &&
	    may_start(s))
		begin_start(s,
		    note_interruption(s,
			"the end of another unit has stopped it"));
	else if (p->state == UNITS_HALTED || p->state == UNITS_FAILED) {
		if (s->state == SERVICE_STARTING || s->task.kind == TASK_TARGET)
			use_permit(s);
		enter_state(s, SERVICE_HALTED,
		    "another program has stopped its unit");
		s->pause.halted |= p->halt == HALT_OPERATOR;
	} else if (p->state == UNITS_STARTING && s->state != SERVICE_STARTING)
		await_units(s, NULL);
	else if (p->state == UNITS_ACTIVE && s->state != SERVICE_RUNNING) {
		if (s->state == SERVICE_HALTED)
			await_units(s, NULL);
		use_permit(s);
		enter_state(s, SERVICE_RUNNING, NULL);
		s->ran = true;
		s->announce_at = s->announce_pause = 0;
		s->check.cpu_time = service_get_cpu_time(s->entry);
		s->check.next_at = 0;
	}
}

/* Returns the reason why this node cannot have the service, or NULL. */
static const char *
find_loss(const struct service *s)
{
	if (find_bar(s) != NULL)
		return find_bar(s);
	if (s->lock == LOCK_NONE &&
	    (is_holder(s) || s->report.move.phase == MOVE_RECEIVING ||
		s->report.move.phase == MOVE_ARRIVED))
		return "its lock is gone";
	return has_volumes(s) ? NULL : "a volume is no longer mounted";
}

/* Returns the reason to give the service up without a failure, or NULL. */
static const char *
find_departure(const struct service *s)
{
	if (find_loss(s) != NULL)
		return find_loss(s);
	if (is_paused(s) || s->pause.halted)
		return NULL;
	if (s->ready.leaves)
		return s->ready.obstacle;
	if (runner.now - s->plugged_at > UNPLUGGED_US)
		return s->report.obstacle;
	return NULL;
}

/* runner.7 */
static bool
may_leave(struct service *s, const struct service_place *p)
{
	if (!s->started || (is_paused(s) && s->wish.pause != PAUSE_HALT) ||
	    s->lock == LOCK_NONE || s->entry->nunits == 0)
		return true;
	if (s->pause.leaves_since == 0) {
		s->pause.leaves_since = runner.now;
		s->pause.examined = false;
		s->task_at = 0;
		task_cancel(&s->task);
	}
	return (s->pause.examined && !note_is_halt_due(s, p) &&
		   !pause_is_over(s)) ||
	    runner_is_due(s->pause.leaves_since +
		(runner.view.quorate ? SERVICE_PROOF_US : LEAVE_US));
}

/* A network manager may remove an address, and an operator the files. */
static void
repair_parts(struct service *s)
{
	char why[SERVICE_TEXT];

	(void)net_add_addresses(runner.args.conf, s->entry, why);
	if (!s->shares && service_get_permit(s->entry->name) == PERMIT_NONE &&
	    service_write_move(s->entry, &s->report.move))
		(void)service_set_permit(s->entry->name,
		    s->started ? PERMIT_USED : PERMIT_GIVEN);
	/* A switch may drop the first broadcasts of a port that has come up. */
	if (s->net.unplugged[0] != '\0')
		s->announce_at = s->announce_pause = 0;
	else if (runner.now >= s->announce_at) {
		net_announce_addresses(s->entry);
		s->announce_pause =
		    MIN(MAX(2 * s->announce_pause, RUNNER_TICK_US),
			ANNOUNCE_US);
		s->announce_at = runner.now + s->announce_pause;
	}
}

/* runner.10.  The new round also clears the failures of version 0.4.0. */
static void
begin_resume(struct service *s, const struct service_place *p)
{
	s->pause.tried_serial = s->wish.serial;
	s->pause.attempt = ATTEMPT_STARTS;
	s->report.round = p->round + 1;
	s->report.crashes = 0;
	begin_start(s, "an operator starts it");
}

/* runner.11.  Call it once in each tick. */
static void
suspend_timeouts(struct service *s)
{
	if ((s->state == SERVICE_STARTING || s->report.unchecked ||
		s->pause.attempt == ATTEMPT_STARTS ||
		s->probe.state == UNITS_STOPPING) &&
	    lock_is_blocked(s->entry)) {
		s->deadline += RUNNER_TICK_US;
		s->stopping_at = s->blocked_at = runner.now;
	}
}

static enum task_kind
choose_task(const struct service *s)
{
	if (s->pause.attempt == ATTEMPT_UNDOES)
		return TASK_UNDO;
	if (s->started)
		return TASK_PROBE;
	return is_supervised(s) ? TASK_START : TASK_TARGET;
}

static void
advance_holder(struct service *s, const struct service_place *p)
{
	const char *departure;

	if (pause_is_resume_asked(s) &&
	    s->pause.tried_serial != s->wish.serial && may_start(s))
		begin_resume(s, p);
	/* runner.8 */
	if (!is_supervised(s)) {
		if (s->task.kind == TASK_START || s->task.kind == TASK_CHECK)
			task_cancel(&s->task);
		s->check.sickness[0] = '\0';
	}
	if (task_take(&s->task)) {
		if (s->task.kind == TASK_CHECK)
			check_judge(s, &s->task.result);
		else
			judge_probe(s, &s->task.result.probe);
	}
	if (!is_holder(s))
		return;
	if ((departure = find_departure(s)) == NULL)
		s->pause.leaves_since = 0;
	else if (may_leave(s, p)) {
		if (find_bar(s) == NULL)
			(void)note_interruption(s, departure);
		begin_release(s, departure);
		return;
	}
	if (runner.ticks) {
		repair_parts(s);
		suspend_timeouts(s);
	}
	if (s->load.ticket != 0 && !s->started) /* runner_load.1 */
		s->deadline = runner.now + s->entry->start_us;
	if (s->state == SERVICE_STARTING && runner_is_due(s->deadline)) {
		if (!is_supervised(s) || lock_is_blocked(s->entry))
			await_units(s, NULL);
		else
			fail_service(s,
			    "it has not started within start_timeout");
	}
	if (!is_holder(s) || s->task.pid != 0)
		return;
	if (runner_is_due(s->task_at))
		start_task(s, choose_task(s), PROBE_US);
	else if (s->state == SERVICE_RUNNING && is_supervised(s) &&
	    runner.synced && s->probe.state != UNITS_STOPPING &&
	    s->entry->nargs > 0 && runner_is_due(s->check.next_at))
		check_start(s);
}

/*
 * After a failure a kill is not reported, so the error keeps the cause.  The
 * kill of a guest's second copy loses nothing.
 */
static void
note_release(struct service *s, enum stop_outcome outcome)
{
	s->released = true;
	if (s->kills_guest)
		outcome = STOP_KILLED;
	s->report.outcome =
	    s->report.failed || s->is_copy ? STOP_CLEAN : outcome;
	if (s->report.outcome != STOP_KILLED)
		return;
	(void)strlcpy(s->report.error,
	    s->kills_guest ?
		"it was killed while a migration had paused it, and "
		"may have lost data" :
		"it was killed, because it had not stopped in time, and may have "
		"lost data; raise stop_timeout, or TimeoutStopSec= of its unit",
	    SERVICE_TEXT);
	log_warnx("service %s: %s", s->entry->name, s->report.error);
}

static void
advance_release(struct service *s)
{
	if (task_take(&s->task))
		note_release(s, s->task.result.outcome);
	if (s->released) {
		if (!move_commit(s))
			return;
		lock_drop(s); /* runner.3 */
		if (s->lock != LOCK_NONE)
			return;
		enter_state(s, SERVICE_IDLE, NULL);
		s->net.present[0] = '\0';
		return;
	}
	/* runner_load.1 */
	if (s->task_at == 0 && s->task.pid == 0)
		s->deadline = runner.now + s->entry->stop_us + RELEASE_LATE_US;
	if (s->task.pid == 0 && runner_is_due(s->task_at))
		start_task(s, TASK_RELEASE, RUNNER_TICK_US);
	if (!runner_is_due(s->deadline))
		return;
	(void)strlcpy(s->report.error,
	    s->task.result.text[0] != '\0' ? s->task.result.text :
					     "its stop does not end",
	    SERVICE_TEXT);
	s->report.outcome = s->task.result.outcome;
	enter_state(s, SERVICE_STUCK, s->report.error);
}

/* Takes the step of a migration; false if the ordinary step is due. */
static bool
advance_move(struct service *s, const struct service_member *members)
{
	const enum move_step step = move_advance(s, members, find_loss(s));
	const char *why = find_loss(s);

	if (step != STEP_ORDINARY && s->state == SERVICE_IDLE)
		enter_state(s, SERVICE_LOCKING, "it migrates to this node");
	if (step == STEP_START)
		begin_start(s, "it has migrated to this node");
	if (step != STEP_RELEASE)
		return step != STEP_ORDINARY;
	if (s->report.move.phase == MOVE_COPIED)
		why = "its target has the whole copy";
	else if (why == NULL)
		why = "its migration has failed";
	else if (s->report.move.phase == MOVE_ARRIVED || is_holder(s))
		(void)note_interruption(s, why);
	begin_release(s, why);
	return true;
}

static void
take_step(struct service *s, const struct service_place *p, bool chosen)
{
	if (is_holder(s))
		advance_holder(s, p);
	else if (is_releasing(s))
		advance_release(s);
	else
		advance_spare(s, chosen);
}

/* runner.13 */
static void
note_wait_start(struct service *s, const struct service_place *p)
{
	if (p->holder != NULL)
		s->waits_since = runner.quorate_since;
	else if (s->waits_since == 0 && runner.view.quorate && has_volumes(s))
		s->waits_since = runner.now;
}

/*
 * A node whose links have lost the carrier too keeps its view, and the last
 * reports of the spares, for a failure timeout.  But it cannot store a report.
 */
static bool
is_obstacle_shared(const struct service *s)
{
	return strcmp(s->report.obstacle,
		   runner_find_report(s, runner.args.self)->obstacle) == 0;
}

void
service_advance(struct service *s)
{
	struct service_member members[CONF_NODES_MAX];
	const struct service_member *self = NULL;
	struct service_place place = { .best = NULL };
	bool chosen = false;

	if (s->obsolete) {
		if (is_releasing(s))
			advance_release(s);
		return;
	}
	if (runner.ticks && runner.machine == NULL)
		net_survey(runner.args.conf, s->entry, &s->net);
	if (runner.synced && s->unread[0] == '\0')
		follow_wish(s);
	disk_advance(s, has_volumes(s));
	guest_advance(s, has_volumes(s) && find_bar(s) == NULL);
	update_readiness(s);
	if (runner.synced && (self = runner_list_members(s, members)) != NULL) {
		service_find_place(runner.args.conf, s->entry, &s->shared,
		    members, runner.view.nmembers, &place);
		guard_advance(s, members);
		failover_settle(s, &place);
		service_expire_failure(&s->report, &place, &s->timers,
		    runner.now);
		note_wait_start(s, &place);
		chosen = service_is_chosen(self, &place, &s->timers, runner.now,
		    runner.now - s->waits_since);
		if (s->wish.verb == WISH_STOP)
			chosen = pause_may_lock(s, self, &place);
		chosen &= runner.view.quorate && s->probed &&
		    !s->guard.awaited && !s->guard.lags;
	}
	ready_advance(s, members, &place);
	if (s->unread[0] != '\0')
		recover_wish(s, place.holder);
	/* After a switch's reboot, a spare may get its carrier back first. */
	if (place.best == NULL || !runner.view.quorate ||
	    !is_obstacle_shared(s) ||
	    (s->net.outside[0] == '\0' && s->net.unplugged[0] == '\0'))
		s->plugged_at = runner.now;
	if (!advance_move(s, members))
		take_step(s, &place, chosen);
	update_readiness(s);
	note_advance(s, members, &place);
}
