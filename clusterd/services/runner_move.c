/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Migrates a guest.  Each node writes its phase into the held file before it
 * acts on that phase or reports it, so a new runner goes on from there.
 *
 *   source                               target
 *   QUEUED    waits for its turn
 *   OFFERED   converts to PR        ->   ASKING     locks in PR
 *   SENDING   virsh copies          <-   RECEIVING  the lock is persistent
 *   COPIED    releases the guest
 *   SENT      unlocks               ->   ARRIVED    converts to EX, resumes
 *                                        DONE
 *   ABORTING  ends libvirt's job
 *   FAILED    converts to EX        ->   kills the copy, and unlocks
 *
 * runner_move.1  Both nodes have a persistent lock while two qemus may exist.
 *     So no third node starts the guest, and a lost node needs its fence.
 * runner_move.2  A node has the permit only with EX.  Otherwise an operator's
 *     start on the source could change the disk after the copy.
 * runner_move.3  The source reports SENT only if the copy is complete, by
 *     virsh's success or by guest_move.1, and a release has then emptied the
 *     slice.  An abort is only a request: a copy that completes wins.
 * runner_move.4  The copy stays paused until that report, and until EX.  The
 *     target has had its lock without a gap since its slice was empty.
 * runner_move.5  A later command aborts the migration, and takes effect on both
 *     nodes only afterwards.  No command migrates twice.
 * runner_move.6  A node sends one guest, and receives one, at a time.
 */

#include <stdio.h>

#include "base/log.h"
#include "runner_internal.h"

/* For each wait but the copy, unless another guest is the cause. */
#define WAIT_US UINT64_C(30000000)
#define POLL_US UINT64_C(100000)

/*
 * A release leads to NONE.  An early phase of the target leads to DONE only in
 * a new runner, which has found the permit beside an outdated held file.
 */
void
move_set_phase(struct service *s, enum move_phase phase)
{
	static const unsigned next[] = {
		[MOVE_NONE] = PHASE(QUEUED) | PHASE(ASKING),
		[MOVE_QUEUED] = PHASE(OFFERED) | PHASE(FAILED) | PHASE(NONE),
		[MOVE_OFFERED] = PHASE(SENDING) | PHASE(FAILED) | PHASE(NONE),
		[MOVE_SENDING] = PHASE(COPIED) | PHASE(ABORTING) | PHASE(NONE),
		[MOVE_ABORTING] = PHASE(COPIED) | PHASE(FAILED) | PHASE(NONE),
		[MOVE_COPIED] = PHASE(SENT), /* runner_move.3 */
		[MOVE_ASKING] = PHASE(RECEIVING) | PHASE(DONE) | PHASE(NONE),
		[MOVE_RECEIVING] = PHASE(ARRIVED) | PHASE(DONE) | PHASE(NONE),
		[MOVE_ARRIVED] = PHASE(DONE) | PHASE(NONE),
		[MOVE_SENT] = PHASE(NONE),
		[MOVE_FAILED] = PHASE(NONE),
		[MOVE_DONE] = PHASE(NONE),
	};
	struct service_move *m = &s->report.move;

	ASSERT(phase == m->phase || IS_IN(phase, next[m->phase]));
	m->phase = phase;
}

/* A phase that is not recorded can cost a boot, but resumes no copy. */
static bool
enter_phase(struct service *s, enum move_phase phase)
{
	struct service_move *m = &s->report.move;

	move_set_phase(s, phase);
	m->deadline = runner.now +
	    (phase == MOVE_SENDING ? s->entry->migrate_us : WAIT_US);
	s->task_at = s->asked_at = 0;
	runner.wake_at = runner.now;
	return !s->held || service_write_move(s->entry, m);
}

/* Returns another guest for which that node has such a phase, or NULL. */
static const struct service *
find_other_move(const struct service *s, uint16_t node, unsigned phases)
{
	for (const struct service *o = runner.services;
	     o < runner.services + runner.n; o++) {
		const struct service_report *r = node == runner.args.self ?
		    &o->report :
		    runner_find_report(o, node);

		if (o != s && r != NULL && IS_IN(r->move.phase, phases))
			return o;
	}
	return NULL;
}

/* NULL unless the peer is a member that has reported. */
static const struct service_report *
find_peer(const struct service *s, const struct service_member *members)
{
	for (unsigned i = 0; runner.synced && i < runner.view.nmembers; i++)
		if (members[i].node == s->report.move.peer &&
		    service_has_report(&members[i]))
			return &members[i].report;
	return NULL;
}

/* The phase of that report in this node's migration. */
static enum move_phase
get_phase(const struct service *s, const struct service_report *r)
{
	return r != NULL && r->move.peer == runner.args.self &&
		r->move.serial == s->report.move.serial ?
	    r->move.phase :
	    MOVE_NONE;
}

/* Does a stop or a cold move wait for the end of the migration? */
static bool
is_end_wanted(const struct service *s)
{
	return s->shared.verb == WISH_MOVE ||
	    (s->shared.verb == WISH_STOP && s->shared.pause == PAUSE_NONE);
}

/* --- the source -------------------------------------------------------- */

static void
fail_move(struct service *s, const char *why)
{
	log_warnx("service %s: its migration is aborted: %s", s->entry->name,
	    why);
	(void)strlcpy(s->report.error, why, SERVICE_TEXT);
	if (s->task.kind == TASK_SEND)
		task_cancel(&s->task);
	(void)enter_phase(s,
	    s->report.move.phase == MOVE_SENDING ? MOVE_ABORTING : MOVE_FAILED);
}

void
move_begin(struct service *s)
{
	if (s->wish.target == runner.args.self ||
	    !conf_service_is_guest(s->entry) ||
	    s->report.move.serial == s->wish.command) /* runner_move.5 */
		return;
	s->report.move = (struct service_move){ .peer = s->wish.target,
		.serial = s->wish.command };
	s->report.error[0] = '\0';
	if (!enter_phase(s, MOVE_QUEUED))
		fail_move(s, "the source cannot write to " SERVICE_DIR);
}

static const char *
explain_timeout(const struct service *s, const struct service_report *target)
{
	if (s->report.move.phase == MOVE_SENDING)
		return "the copy has not ended within migrate_timeout; raise "
		       "that, or try again when the guest is less busy";
	if (s->report.move.phase == MOVE_QUEUED)
		return "its volume or its lock is blocked; see: health";
	return target->obstacle[0] != '\0' ?
	    target->obstacle :
	    "the target has not got the lock; see the log there";
}

/* Returns the reason to abort, or NULL. */
static const char *
find_abort(const struct service *s, const struct service_report *target)
{
	const struct service_move *m = &s->report.move;

	if (runner.view.nmembers > 0 && !runner.view.quorate)
		return "the source has lost quorum";
	if (!runner.synced)
		return NULL;
	if (s->shared.command != m->serial)
		return "a later command has replaced it";
	if (s->state != SERVICE_RUNNING)
		return "the guest does not run";
	if (target == NULL)
		return "the target is not a member; see: nodes";
	if (target->obstacle[0] != '\0' && !target->mounting)
		return target->obstacle;
	if (m->phase == MOVE_QUEUED &&
	    (target->guest & GUEST_LACKS_MEMORY) != 0)
		return "the target has too little memory left: choose another node";
	if (m->phase == MOVE_SENDING && get_phase(s, target) != MOVE_RECEIVING)
		return "the target has ended its copy; see the log there";
	/* Both would keep the guest paused at the switch. */
	if (m->phase != MOVE_QUEUED && s->disk.silent)
		return "the source's disk does not answer; see: health";
	if (m->phase != MOVE_QUEUED && runner.ticks && lock_is_frozen(s->entry))
		return "a volume is frozen; repeat the command after its thaw";
	if (runner.ticks && lock_awaits_fence(s->entry))
		return "a lost node is not fenced yet; see: fence";
	return runner_is_due(m->deadline) ? explain_timeout(s, target) : NULL;
}

/* runner_move.6.  The wait has no timeout, unless that migration hangs. */
static bool
await_other(struct service *s, const struct service *other)
{
	struct service_member members[CONF_NODES_MAX];
	char why[SERVICE_TEXT];

	if (other == NULL)
		return false;
	s->report.move.deadline = runner.now + WAIT_US;
	(void)runner_list_members(other, members);
	for (const struct service_member *m = members;
	     m < members + runner.view.nmembers; m++) {
		if (m->report.state != SERVICE_STUCK &&
		    m->report.reason != REASON_ABORT_HANGS)
			continue;
		SAY(why, "the migration of %s hangs; see: health",
		    other->entry->name);
		fail_move(s, why);
	}
	return true;
}

/* A volume that is frozen would keep the guest paused at the switch. */
static void
offer_guest(struct service *s)
{
	if (await_other(s, find_other_move(s, runner.args.self, PHASES_SOURCE)))
		return;
	if (s->shares || !s->started || !runner_is_due(s->lock_at))
		return;
	if (lock_is_blocked(s->entry)) {
		s->lock_at = runner.now + POLL_US;
		return;
	}
	task_cancel(&s->task);
	s->shares = true;
	s->check.failures = 0;
	(void)enter_phase(s, MOVE_OFFERED);
}

static void
await_target(struct service *s, const struct service_report *target)
{
	struct service_move *m = &s->report.move;

	if (!service_set_permit(s->entry->name,
		PERMIT_NONE) || /* runner_move.2 */
	    !lock_convert(s, CL_PR))
		return;
	if (get_phase(s, target) == MOVE_RECEIVING) /* runner_move.1 */
		(void)enter_phase(s, MOVE_SENDING);
	else
		(void)await_other(s,
		    find_other_move(s, m->peer, PHASES_TARGET));
}

/* libvirt 9 loses the target's error, whose likely cause the target reports. */
static const char *
explain_failure(const struct service *s, const struct task_result *r)
{
	const struct service_report *target =
	    runner_find_report(s, s->report.move.peer);

	return r->status == GUEST_REFUSED && target != NULL &&
		(target->guest & GUEST_LACKS_MEDIUM) != 0 ?
	    target->detail :
	    r->text;
}

static void
judge_script(struct service *s, const struct task_result *r)
{
	struct service_move *m = &s->report.move;

	if (r->status == GUEST_OK) { /* runner_move.3 */
		s->report.error[0] = '\0';
		(void)enter_phase(s, MOVE_COPIED);
	} else if (s->task.kind == TASK_ABORT && r->status == GUEST_ABORTED) {
		s->probe.state = UNITS_UNKNOWN; /* qemu may be gone */
		(void)enter_phase(s, MOVE_FAILED);
	} else if (s->task.kind == TASK_ABORT) {
		log_warnx("service %s: the abort is repeated: %s",
		    s->entry->name, r->text);
		s->task_at = runner.now + 2 * RUNNER_TICK_US;
	} else if (r->status == GUEST_COPYING)
		m->percent = (uint8_t)MIN(strtoul(r->text, NULL, 10), 100UL);
	else if (m->phase == MOVE_SENDING)
		fail_move(s, explain_failure(s, r));
}

/* An abort that hangs must not keep a guest that has to end. */
static enum move_step
follow_job(struct service *s, const char *loss)
{
	const struct service_move *m = &s->report.move;
	const bool ends = loss != NULL || is_end_wanted(s);

	if (task_take(&s->task)) {
		judge_script(s, &s->task.result);
		runner.wake_at = runner.now;
	} else if (m->phase == MOVE_ABORTING && ends &&
	    runner_is_due(m->deadline))
		return STEP_RELEASE;
	else if (s->task.pid == 0 && runner_is_due(s->task_at)) {
		s->task_at = runner.now + POLL_US;
		task_start(&s->task,
		    m->phase == MOVE_SENDING ? TASK_SEND : TASK_ABORT,
		    s->entry);
	}
	return STEP_WAIT;
}

static enum move_step
advance_source(struct service *s, const struct service_report *target,
    const char *loss)
{
	const struct service_move *m = &s->report.move;
	const char *why;

	if (IS_IN(m->phase, PHASE(QUEUED) | PHASE(OFFERED) | PHASE(SENDING)) &&
	    (why = loss != NULL ? loss : find_abort(s, target)) != NULL)
		fail_move(s, why);
	if (m->phase == MOVE_QUEUED && runner.synced)
		offer_guest(s);
	if (m->phase == MOVE_OFFERED)
		await_target(s, target);
	if (m->phase == MOVE_SENDING || m->phase == MOVE_ABORTING)
		return follow_job(s, loss);
	if (m->phase == MOVE_COPIED)
		return STEP_RELEASE;
	return m->phase == MOVE_OFFERED ? STEP_WAIT : STEP_ORDINARY;
}

/* The held file keeps COPIED, so that a new runner repeats the report. */
bool
move_commit(struct service *s)
{
	struct service_move *m = &s->report.move;
	const struct service_report *stored =
	    runner_find_report(s, runner.args.self);

	if (m->phase == MOVE_COPIED)
		move_set_phase(s, MOVE_SENT); /* runner_move.3 */
	return m->phase != MOVE_SENT || !s->held || stored == NULL ||
	    (stored->move.phase == MOVE_SENT &&
		stored->move.serial == m->serial);
}

/* --- the target -------------------------------------------------------- */

static void
accept_offer(struct service *s, const struct service_member *members)
{
	if (s->state != SERVICE_IDLE || s->lock != LOCK_NONE || !s->probed ||
	    s->report.obstacle[0] != '\0' ||
	    s->shared.target != runner.args.self ||
	    s->report.move.serial == s->wish.command ||
	    find_other_move(s, runner.args.self, PHASES_TARGET) != NULL)
		return;
	for (unsigned i = 0; runner.synced && i < runner.view.nmembers; i++) {
		const struct service_move *offer = &members[i].report.move;

		if (!service_has_report(&members[i]) ||
		    offer->phase != MOVE_OFFERED ||
		    offer->serial != s->wish.command)
			continue;
		task_cancel(&s->task);
		s->shares = true;
		s->released = false;
		s->report.move = (struct service_move){ .peer = members[i].node,
			.serial = offer->serial };
		(void)enter_phase(s, MOVE_ASKING);
	}
}

static enum move_step
await_exclusive(struct service *s)
{
	if (is_end_wanted(s) && runner_is_due(s->report.move.deadline))
		return STEP_RELEASE;
	if (!lock_convert(s, CL_EX) || !runner_is_due(s->task_at))
		return STEP_WAIT;
	s->task_at = runner.now + POLL_US;
	if (!runner.view.quorate || lock_awaits_fence(s->entry)) /* runner.4 */
		return STEP_WAIT;
	s->shares = false;
	return STEP_START;
}

/* runner_move.4.  The report SENT also counts if its node is lost. */
static enum move_step
advance_target(struct service *s, const struct service_report *source,
    const char *loss)
{
	const struct service_move *m = &s->report.move;
	const enum move_phase phase = get_phase(s, source);

	if (loss != NULL)
		return STEP_RELEASE;
	if (m->phase == MOVE_RECEIVING &&
	    get_phase(s, runner_find_report(s, m->peer)) == MOVE_SENT)
		(void)enter_phase(s, MOVE_ARRIVED);
	if (m->phase == MOVE_ARRIVED)
		return await_exclusive(s);
	if (!runner.synced || !runner.view.quorate)
		return STEP_WAIT;
	if (!IS_IN(phase, PHASES_SOURCE))
		return STEP_RELEASE;
	if (m->phase != MOVE_ASKING)
		return STEP_WAIT;
	if (s->lock != LOCK_PERSISTENT)
		lock_acquire(s);
	else if (service_has_processes(s->entry) ||
	    !enter_phase(s, MOVE_RECEIVING))
		return STEP_RELEASE;
	return s->report.failed ? STEP_RELEASE : STEP_WAIT;
}

/* --- both -------------------------------------------------------------- */

void
move_resume(struct service *s, enum permit_state permit)
{
	struct service_move *m = &s->report.move;

	service_read_move(s->entry->name, m);
	s->is_pr = permit == PERMIT_NONE &&
	    (service_is_moving(&s->report) || m->phase == MOVE_FAILED);
	s->shares = s->is_pr || m->phase == MOVE_OFFERED;
	/* The file lacks the time that the guest has waited for others. */
	if (IS_IN(m->phase, PHASE(QUEUED) | PHASE(OFFERED)))
		m->deadline = runner.now + WAIT_US;
}

enum move_step
move_advance(struct service *s, const struct service_member *members,
    const char *loss)
{
	const struct service_move *m = &s->report.move;

	if (!conf_service_is_guest(s->entry) || s->state >= SERVICE_STOPPING)
		return STEP_ORDINARY;
	accept_offer(s, members);
	/* runner_move.2 */
	if (s->shares && (m->phase == MOVE_FAILED || m->phase == MOVE_QUEUED))
		s->shares = !lock_convert(s, CL_EX) ||
		    !service_set_permit(s->entry->name, PERMIT_USED);
	if (!service_is_moving(&s->report))
		return STEP_ORDINARY;
	if (!service_is_receiving(&s->report))
		return advance_source(s, find_peer(s, members), loss);
	if (s->shares)
		return advance_target(s, find_peer(s, members), loss);
	if (s->state != SERVICE_STARTING)
		(void)enter_phase(s, MOVE_DONE);
	return STEP_ORDINARY;
}

/* The target may not have seen SENT yet. */
void
move_end(struct service *s)
{
	const enum move_phase phase = s->report.move.phase;

	s->kills_guest = s->shares && phase == MOVE_ARRIVED;
	s->shares = false;
	s->is_copy = phase == MOVE_COPIED || phase == MOVE_RECEIVING;
	if (phase != MOVE_NONE && phase != MOVE_COPIED && phase != MOVE_SENT)
		(void)enter_phase(s, MOVE_NONE);
}
