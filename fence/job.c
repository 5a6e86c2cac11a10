/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The queue of fence jobs.  A job waits for its turn and for its agent's
 * metadata, and then runs:
 *
 * FENCE_OFF      off; metadata, if still missing; status, up to ASKS times:
 *   off fails or times out    -> failed
 *   status is off (2)         -> proven, if the plug exists: see job_judge.c
 *   status is on (0), unknown -> asked again; then failed if on, else
 *                                unproven, which the core counts as failed
 *   no usable status          -> unproven, unless the device is trusted
 *   a storage agent says that -> unproven if the victim may unfence itself, or
 *   it was off before            if a disk has no reservation (judge.5)
 * FENCE_ON       on, whose success is believed
 * FENCE_UNFENCE  on, if the agent revokes write access; else nothing
 * FENCE_TEST     monitor and status, if the agent has them
 *
 * A cancelled job stops its agent, and is not answered.
 *
 * Without metadata an agent may be of any kind: it may block a port and leave
 * the machine on, have no status, or report "off" for plugs that do not exist.
 * So its result proves nothing until the metadata arrives.
 */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "agents.h"
#include "facts.h"
#include "prestart.h"
#include "job_internal.h"
#include "plug_state.h"
#include "base/log.h"
#include "process/run.h"

#define SILENT_US UINT64_C(3000000) /* the engine is stalled */

enum {
	CHECKS_MAX = 2,
	JOBS_MAX = 128
};

static struct loop *loop;
static void (*answer)(const struct job_answer *);
static TAILQ_HEAD(jobs, job) jobs = TAILQ_HEAD_INITIALIZER(jobs);
static unsigned njobs;
/* The engine's last message, and its first one after a stall. */
static uint64_t heard, awake;

void
jobs_init(struct loop *l, void (*fn)(const struct job_answer *))
{
	loop = l;
	answer = fn;
	agents_init(l, jobs_serve);
	prestart_init(l);
}

bool
jobs_idle(void)
{
	return TAILQ_EMPTY(&jobs);
}

bool
jobs_runs(pid_t pid)
{
	const struct job *j;

	TAILQ_FOREACH(j, &jobs, entry)
		if (run_is(j->run, pid) || run_is(j->ahead, pid))
			return true;
	return agents_runs(pid) || prestart_runs(pid) ||
	    pid == facts_get_writer();
}

void
job_free(struct job *j)
{
	TAILQ_REMOVE(&jobs, j, entry);
	njobs--;
	run_free(j->run);
	run_free(j->ahead);
	loop_timer_free(j->timer);
	freezero(j, sizeof(*j));
	/*
	 * Kills a reaper that does not exit, and the orphans of one that died.
	 */
	run_end_strays(jobs_runs);
}

/*
 * Sends the answer, and frees the job.  A routine result is logged only in
 * verbose mode: successful tests are frequent, and the engine reports them.
 */
static void
answer_job(struct job *j, struct job_answer a, const char *result, bool routine)
{
	char line[sizeof(j->text) + 128];

	a.req = j->r.req;
	a.text = j->text;
	agent_output_hide(&j->secrets, j->text, strlen(j->text), false);
	snprintf(line, sizeof(line), "%s%s%s", result,
	    j->text[0] != '\0' ? ": " : "", j->text);
	if (routine || j->r.task != 0)
		log_debug("node %s: device %s: %s", j->r.victim->name,
		    j->r.device->name, line);
	else
		log_info("node %s: device %s: %s", j->r.victim->name,
		    j->r.device->name, line);
	answer(&a);
	job_free(j);
	jobs_serve();
}

void
job_fail(struct job *j)
{
	answer_job(j, (struct job_answer){ .ok = false }, "failed", false);
}

void
job_finish_fence(struct job *j, enum fence_proof proof)
{
	static const char *const proofs[] = {
		[FENCE_UNPROVEN] = "reported off, but not proven",
		[FENCE_PROVEN] = "off, as its status says",
		[FENCE_WORD] = "off, as its agent reports",
		[FENCE_FABRIC] = "cut off from the storage, as its status says"
	};

	ASSERT(j->r.action == FENCE_OFF && (size_t)proof < NITEMS(proofs));
	answer_job(j,
	    (struct job_answer){ .ok = true, .verdict = (uint8_t)proof },
	    j->agent->permits ? "the other devices of its level may proceed" :
				proofs[proof],
	    false);
}

void
job_finish_test(struct job *j, enum fence_plug plug)
{
	static const char *const plugs[] = { [PLUG_UNKNOWN] = "it answers",
		[PLUG_ON] = "it answers: on",
		[PLUG_OFF] = "it answers: off",
		[PLUG_CUT] = "it answers: cut off from the storage" };

	ASSERT(j->r.action == FENCE_TEST && plug != PLUG_BUSY);
	answer_job(j,
	    (struct job_answer){ .ok = true, .verdict = (uint8_t)plug },
	    plug > PLUG_CUT ? "it answers" : plugs[plug], true);
}

void
job_fail_test(struct job *j, enum fence_plug plug)
{
	ASSERT(j->r.action == FENCE_TEST);
	answer_job(j, (struct job_answer){ .verdict = (uint8_t)plug }, "failed",
	    false);
}

void
job_fail_keyless(struct job *j)
{
	ASSERT(j->r.action == FENCE_OFF);
	answer_job(j, (struct job_answer){ .verdict = FENCE_NO_KEY }, "failed",
	    false);
}

void
job_finish_on(struct job *j)
{
	ASSERT(j->r.action == FENCE_ON);
	answer_job(j, (struct job_answer){ .ok = true }, "on", false);
}

/* In M_FENCE_DONE, FENCE_FABRIC says that the device needs unfencing. */
void
job_finish_unfence(struct job *j, enum unfence_result result)
{
	struct job_answer a = { .ok = result != UNFENCE_RETRY,
		.verdict = result == UNFENCE_NOT_NEEDED ? 0 : FENCE_FABRIC };

	ASSERT(j->r.action == FENCE_UNFENCE);
	answer_job(j, a, a.ok ? "it may write to the shared disks" : "failed",
	    result == UNFENCE_NOT_NEEDED);
}

static void
fail_job(void *arg)
{
	job_fail(arg);
}

/* The answer comes from the loop, never from inside the request. */
static void
answer_soon(struct job *j, void (*fn)(void *))
{
	j->phase = PHASE_ENDS;
	loop_timer_free(j->timer);
	j->timer = loop_timer_new(loop, fn, j);
	loop_timer_set(j->timer, 0);
}

static void
abandon_job(struct job *j)
{
	j->phase = PHASE_ENDS;
	loop_timer_free(j->timer);
	j->timer = NULL;
	if (j->runs)
		run_stop(j->run);
	else
		job_free(j);
}

void
jobs_cancel(uint32_t req)
{
	struct job *j;

	TAILQ_FOREACH(j, &jobs, entry) {
		if (j->r.req != req || (j->phase == PHASE_ENDS && j->runs))
			continue;
		log_info("node %s: device %s: given up", j->r.victim->name,
		    j->r.device->name);
		abandon_job(j);
		jobs_serve();
		return;
	}
}

void
jobs_cancel_all(void)
{
	struct job *j, *next;

	prestart_stop();
	TAILQ_FOREACH_SAFE(j, &jobs, entry, next)
		abandon_job(j);
}

void
job_refuse(const struct job_request *r, const char *why)
{
	struct job_answer a = { r->req, false, 0, why };

	if (r->action == FENCE_TEST || r->action >= FENCE_CHECK)
		a.verdict = PLUG_BUSY;
	else if (r->action == FENCE_UNFENCE)
		a.verdict = FENCE_FABRIC; /* it may need unfencing */
	answer(&a);
}

void
jobs_refuse_all(const char *why)
{
	const struct job *j;

	TAILQ_FOREACH(j, &jobs, entry)
		if (j->phase != PHASE_ENDS || !j->runs)
			job_refuse(&j->r, why);
	jobs_cancel_all();
}

void
jobs_drop(void)
{
	struct job *j;

	while ((j = TAILQ_FIRST(&jobs)) != NULL)
		job_free(j);
	prestart_stop();
	agents_stop();
}

/* Scheduling. */

static unsigned
count_active_jobs(const struct job *like)
{
	const struct job *j;
	unsigned n = 0;

	TAILQ_FOREACH(j, &jobs, entry)
		n += j->r.device == like->r.device && j->phase != PHASE_WAITS &&
		    (j->r.task == FENCE_CHECK) == (like->r.task == FENCE_CHECK);
	return n;
}

/*
 * Whether an "on" for this victim runs.  A cancelled one counts too, since it
 * could act after our "off".
 */
static bool
is_switched_on(const struct job *off)
{
	const struct job *j;

	TAILQ_FOREACH(j, &jobs, entry)
		if (j->r.device == off->r.device &&
		    j->r.victim == off->r.victim && j->r.action == FENCE_ON &&
		    j->phase != PHASE_WAITS)
			return true;
	return false;
}

static void
skip_job(void *arg)
{
	struct job *j = arg;

	if (j->r.action == FENCE_TEST)
		job_finish_test(j, PLUG_UNKNOWN);
	else
		job_finish_unfence(j, UNFENCE_NOT_NEEDED);
}

/*
 * A device that may need unfencing is retried until we give up on its metadata.
 */
static void
metadata_failed(void *arg)
{
	struct job *j = arg;

	if (j->r.action == FENCE_UNFENCE && !agent_gave_up(j->agent))
		job_finish_unfence(j, UNFENCE_RETRY);
	else
		job_fail(j);
}

static enum phase
first_phase(const struct job *j)
{
	if (j->r.action == FENCE_OFF)
		return PHASE_OFF;
	if (j->r.action == FENCE_ON)
		return PHASE_ON;
	if (j->r.action == FENCE_UNFENCE)
		return agent_cuts_off(j->agent) ? PHASE_ON : PHASE_ENDS;
	/*
	 * A reservation agent's monitor needs this node's key.  A node that has
	 * registered none since its boot can still query the keys of others.
	 */
	if (job_has(j, ACTION_MONITOR) &&
	    (!j->agent->reserves || plug_state_own_node(j->r.device) != NULL))
		return PHASE_MONITOR;
	return job_has(j, ACTION_OFF) && !job_has(j, ACTION_STATUS) ?
	    PHASE_ENDS :
	    PHASE_STATUS;
}

/* Some agents run "on" only on the node itself, or never; text says which. */
static bool
can_switch_on(struct job *j)
{
	const struct metadata *md = j->agent->md;
	bool can = md == NULL || job_has(j, ACTION_ON);
	bool there = md == NULL ? j->agent->reserves : md->on_target;

	if (can && (!there || j->r.action == FENCE_UNFENCE))
		return true;
	snprintf(j->text, sizeof(j->text),
	    can ? "%s can do that on the node itself only" :
		  "%s cannot switch a node on",
	    conf_agent_name(j->r.device));
	return false;
}

static void
begin_job(struct job *j)
{
	enum phase phase = first_phase(j);

	loop_timer_free(j->timer);
	j->timer = NULL;
	j->version = j->agent->version;
	j->deadline = MIN(clock_boot_us() + j->r.timeout_us,
	    j->since + 2 * j->r.timeout_us);
	if (!agent_kind_known(j->agent) &&
	    (j->r.action == FENCE_TEST ||
		(j->r.action == FENCE_UNFENCE && !agent_cuts_off(j->agent)))) {
		job_no_metadata(j);
		answer_soon(j, metadata_failed);
	} else if (phase == PHASE_ENDS)
		answer_soon(j, skip_job);
	else if ((phase == PHASE_ON && !can_switch_on(j)) || !job_run(j, phase))
		answer_soon(j, fail_job);
	else if (phase == PHASE_OFF)
		job_prepare_status(j);
}

/* Cancels a running test in favour of a fence; the test can be repeated. */
static void
end_test(const struct conf_device *d)
{
	struct job *j;

	TAILQ_FOREACH(j, &jobs, entry)
		if (j->r.device == d && j->r.action == FENCE_TEST &&
		    j->r.task != FENCE_CHECK && j->r.task != FENCE_REGISTER &&
		    j->phase != PHASE_WAITS && j->phase != PHASE_ENDS) {
			struct job_answer a = { j->r.req, false, PLUG_BUSY,
				"the device was needed for a fence" };

			answer(&a);
			abandon_job(j);
			return;
		}
}

/* job.5 */
static bool
is_stale_request(const struct job *j)
{
	return j->r.action == FENCE_OFF &&
	    (j->since < awake || clock_boot_us() - heard > SILENT_US);
}

static void
serve_job(struct job *j)
{
	unsigned most;

	if (j->phase == PHASE_LEARN && j->agent->known)
		loop_timer_set(j->timer, 0);
	if (j->phase != PHASE_WAITS)
		return;
	if (is_stale_request(j)) {
		snprintf(j->text, sizeof(j->text),
		    "not started: this node was stalled while the device was "
		    "busy; the cluster decides again which node fences");
		answer_soon(j, fail_job);
		return;
	}
	if ((!j->agent->known && !j->hurries) ||
	    (j->r.action == FENCE_OFF && is_switched_on(j)))
		return;
	most = j->r.task == FENCE_CHECK ? CHECKS_MAX :
					  MAX(j->r.device->at_once, 1u);
	if (j->r.action == FENCE_OFF && count_active_jobs(j) >= most)
		end_test(j->r.device);
	if (count_active_jobs(j) < most)
		begin_job(j);
}

void
jobs_serve(void)
{
	struct job *j;

	TAILQ_FOREACH(j, &jobs, entry)
		if (j->r.action == FENCE_OFF || j->r.action == FENCE_UNFENCE)
			serve_job(j);
	TAILQ_FOREACH(j, &jobs, entry)
		serve_job(j);
}

void
jobs_engine(void)
{
	uint64_t now = clock_boot_us();
	bool woke = now - heard > SILENT_US;

	heard = now;
	if (!woke)
		return;
	awake = now;
	jobs_serve();
}

/* Runs after half of the job's timeout, and when its time is up. */
static void
on_wait_timeout(void *arg)
{
	struct job *j = arg;
	uint64_t now = clock_boot_us(), end = j->since + 2 * j->r.timeout_us;

	if (now >= end) {
		snprintf(j->text, sizeof(j->text),
		    "the device was busy with others all the time; \"at_once\" "
		    "says how many it can serve");
		job_fail(j);
		return;
	}
	j->hurries = true;
	loop_timer_set(j->timer, end - now);
	jobs_serve();
}

void
jobs_new(const struct job_request *r)
{
	struct job *j = calloc(1, sizeof(*j));

	if (j == NULL)
		fatal("job");
	j->loop = loop;
	j->r = *r;
	if (j->r.timeout_us == 0)
		j->r.timeout_us = r->device->timeout_us;
	j->r.timeout_us =
	    MIN(MAX(j->r.timeout_us, UINT64_C(100000)), CONF_FENCE_MAX);
	j->since = clock_boot_us();
	TAILQ_INSERT_TAIL(&jobs, j, entry);
	if (r->action == FENCE_OFF || r->action == FENCE_ON)
		log_info("node %s: switching %s with device %s",
		    r->victim->name, r->action == FENCE_ON ? "on" : "off",
		    r->device->name);
	if (++njobs > JOBS_MAX) {
		snprintf(j->text, sizeof(j->text), "too many at once");
		answer_soon(j, fail_job);
		return;
	}
	j->agent = agents_get(r->device, j->text, sizeof(j->text));
	if (j->agent == NULL) {
		answer_soon(j, fail_job);
		return;
	}
	j->timer = loop_timer_new(loop, on_wait_timeout, j);
	loop_timer_set(j->timer, j->r.timeout_us / 2);
	jobs_serve();
}
